/* dictionary_push.c: replication of the dictionary from the controller to the SQL daemons.
 *
 * A daemon normally gets only the entries that a decision changed. It gets a transfer of the whole
 * dictionary when it registers, when it reports that it missed a change, and when a change is too
 * large for one message. The receiving side is cluster/dictionary/schema.c.
 *
 *   controller   part 0      part 1   change        part 2 (last)
 *                     \     /      \       \       /       \
 *   SQL daemon         NEXT 1       NEXT 2 (applies it)     LEARNED
 *
 *   (DICTIONARY-PUSH-1) A change names the version that it follows, so a daemon detects a gap.
 *   (DICTIONARY-PUSH-2) A transfer uses stop-and-wait flow control: the next part is sent only when
 *       the daemon asks for it. So a connection queues one part, however large the dictionary is.
 *   (DICTIONARY-PUSH-3) DDL goes on during a transfer. The transfer lists the keys when it begins,
 *       and a part has the values that its keys have when it is sent. The daemon applies the
 *       changes in between to what it has received so far. So it ends with exactly the version of
 *       the last part (V6).
 */
#include "meta/core/context.h"
#include "meta/core/mediator.h"
#include "meta/dictionary/dictionary.h"
#include "meta/dictionary/dictionary_store.h"
#include "meta/job/ddl_state.h"
#include "wire/pack.h"

/* The whole dictionary is sent in parts. A part ends with the entry that reaches this size. */
#define PUSH_PART_BYTES MIB
/* An incremental dictionary update may be this many times PUSH_PART_BYTES. A larger one is replaced
 * by a transfer of the whole dictionary. */
#define CHANGE_PARTS_MAX 48

static_assert(PUSH_PART_BYTES + DEFINITION_BYTES_MAX + MIB < MESSAGE_BYTES_MAX,
              "a dictionary part fits in one message");
static_assert((CHANGE_PARTS_MAX + 1) * PUSH_PART_BYTES < MESSAGE_BYTES_MAX,
              "a dictionary change fits in one message");

struct dictionary_push {
    /* 0 if the message is an incremental change and not part of a transfer. */
    uint64_t transfer_id;
    uint32_t from_version, version, part, entry_count;
    bool has_more;
    struct buffer entries;
};

static size_t part_bytes(const struct controller *controller) {
    uint32_t bytes = controller->options.dictionary_part_bytes;
    return bytes != 0 ? bytes : PUSH_PART_BYTES;
}

static void entry_append(struct buffer *entries, uint8_t kind, const struct slice *texts) {
    buffer_append_byte(entries, kind);
    for (uint32_t i = 0; i < 3; i++) buffer_append_sized(entries, texts[i]);
}

static void table_append(struct buffer *entries, struct slice database, struct slice name,
                         struct slice bytes) {
    struct slice texts[3] = {database, name, bytes};
    entry_append(entries, bytes.size == 0 ? DICTIONARY_DROPPED_TABLE : DICTIONARY_TABLE, texts);
}

static void object_append(struct buffer *entries, uint8_t kind, struct slice key,
                          struct slice bytes) {
    size_t zero = 0;
    while (zero < key.size && key.data[zero] != 0) zero++;
    struct slice texts[3] = {slice_part(key, 0, zero),
                             slice_part(key, MIN(zero + 1, key.size), key.size), bytes};
    entry_append(entries, kind, texts);
}

static bool key_after(struct slice key, struct slice prefix, struct slice *rest_out) {
    if (key.size < prefix.size || !slice_has_prefix(key, prefix)) return false;
    *rest_out = slice_part(key, prefix.size, key.size);
    return true;
}

static uint64_t digits_value(struct slice digits) {
    uint64_t value = 0;
    for (size_t i = 0; i < digits.size; i++) value = 10 * value + (digits.data[i] - '0');
    return value;
}

/* Appends the dictionary entry that corresponds to a key-value pair of a decision. Returns false if
 * the pair is not sent to SQL daemons. */
static bool pair_append(struct controller *controller, const struct config_store_pair *pair,
                        struct buffer *entries) {
    struct slice rest;
    struct slice bytes =
        pair->value.size > 4 ? slice_part(pair->value, 4, pair->value.size) : SLICE_EMPTY;
    bool is_gone = pair->value.size == 0;
    if (key_after(pair->key, SLICE_LITERAL("database/"), &rest)) {
        struct slice texts[3] = {rest, SLICE_EMPTY, bytes};
        entry_append(entries, is_gone ? DICTIONARY_DROPPED_DATABASE : DICTIONARY_DATABASE, texts);
        return true;
    }
    if (key_after(pair->key, SLICE_LITERAL("object/"), &rest)) {
        object_append(entries, is_gone ? DICTIONARY_DROPPED_OBJECT : DICTIONARY_OBJECT, rest,
                      bytes);
        return true;
    }
    if (!key_after(pair->key, SLICE_LITERAL("table/"), &rest)) return false;
    if (is_gone) {
        const struct meta_table *table =
            map_find(&controller->state.dictionary.tables, digits_value(rest));
        if (table == NULL) return false;
        table_append(entries, table->database, table->name, SLICE_EMPTY);
        return true;
    }
    struct table_head head;
    struct slice encoded = slice_part(pair->value, 8, pair->value.size);
    enum status status = table_read_head(encoded, &head);
    CHECK(status == STATUS_OK);
    table_append(entries, head.database, head.name, encoded);
    return true;
}

static void dictionary_send(struct controller *controller, uint16_t node,
                            const struct dictionary_push *push) {
    struct message *message = controller_message(controller, MESSAGE_DICTIONARY, node);
    message->header.request_id = push->transfer_id;
    message->dictionary = (struct dictionary){.from_version = push->from_version,
                                              .version = push->version,
                                              .part = push->part,
                                              .has_more = push->has_more,
                                              .entry_count = push->entry_count,
                                              .entries = buffer_slice(&push->entries)};
}

/* Returns the controller's record of the node placement.nodes[place] if that is a registered SQL
 * daemon, and otherwise NULL. */
static struct sql_daemon *receiver_at(struct controller *controller, uint32_t place) {
    const struct meta_node *node = &controller->state.placement.nodes[place];
    if (node->role != ROLE_SQL || !controller_has_registered(controller, node->node)) return NULL;
    return sql_daemon_of(controller, node->node);
}

/* Drops are sent before other entries, because TRUNCATE drops a table and gives its name to a new
 * one. */
bool dictionary_push(struct controller *controller, const struct decision *decision) {
    struct dictionary_push push = {.from_version = controller->state.dictionary.version,
                                   .version = decision->dictionary_version};
    if (push.from_version == push.version) return true;
    push.entries = buffer_of(controller->out->arena);
    for (int pass = 0; pass < 2; pass++)
        for (uint32_t i = 0; i < decision->pair_count; i++) {
            const struct config_store_pair *pair = &decision->pairs[i];
            if ((pair->value.size == 0) != (pass == 0)) continue;
            push.entry_count += pair_append(controller, pair, &push.entries);
            if (push.entries.size > CHANGE_PARTS_MAX * part_bytes(controller)) return false;
        }
    for (uint32_t i = 0; i < controller->state.placement.node_count; i++) {
        const struct sql_daemon *daemon = receiver_at(controller, i);
        if (daemon != NULL) dictionary_send(controller, daemon->node, &push);
    }
    return true;
}

/* ---- transfers of the whole dictionary ---- */

/* Lists the keys of the whole dictionary. Each key is a u8 enum dictionary_entry, followed by a
 * name with a varint length or by the u32 id of a table. A table is listed by id because it may be
 * renamed before it is sent. */
static struct slice keys_of(const struct meta_dictionary *all, struct arena *arena) {
    struct buffer keys = buffer_of(arena);
    struct slice name;
    for (uint32_t at = 0; slice_map_next(&all->databases, &at, &name) != NULL;) {
        buffer_append_byte(&keys, DICTIONARY_DATABASE);
        buffer_append_sized(&keys, name);
    }
    for (uint64_t cursor = 0, id; map_next(&all->tables, &cursor, &id) != NULL;) {
        buffer_append_byte(&keys, DICTIONARY_TABLE);
        pack_u32(&keys, (uint32_t)id);
    }
    for (uint32_t at = 0; slice_map_next(&all->objects, &at, &name) != NULL;) {
        buffer_append_byte(&keys, DICTIONARY_OBJECT);
        buffer_append_sized(&keys, name);
    }
    return buffer_slice(&keys);
}

/* Appends the entry of the next key. Returns false if it has been dropped meanwhile. */
static bool key_append(const struct meta_dictionary *all, struct reader *keys,
                       struct buffer *entries) {
    uint8_t kind = reader_u8(keys);
    if (kind == DICTIONARY_TABLE) {
        const struct meta_table *table = map_find(&all->tables, reader_u32(keys));
        if (table == NULL) return false;
        table_append(entries, table->database, table->name, table->definition_bytes);
    } else if (kind == DICTIONARY_OBJECT) {
        const struct meta_object *object = slice_map_find(&all->objects, reader_slice(keys));
        if (object == NULL) return false;
        object_append(entries, kind, object->key, object->bytes);
    } else {
        const struct meta_database *database = slice_map_find(&all->databases, reader_slice(keys));
        if (database == NULL) return false;
        entry_append(entries, kind, (struct slice[]){database->name, SLICE_EMPTY, database->bytes});
    }
    return true;
}

void transfer_end(struct transfer *transfer) {
    if (transfer->id != 0) arena_close(&transfer->keys_arena);
    transfer->id = 0;
}

static void transfer_send_part(struct controller *controller, struct sql_daemon *daemon) {
    const struct meta_dictionary *all = &controller->state.dictionary;
    struct transfer *transfer = &daemon->transfer;
    struct dictionary_push push = {.transfer_id = transfer->id,
                                   .version = all->version,
                                   .part = transfer->next_part++,
                                   .entries = buffer_of(controller->out->arena)};
    while (reader_left(&transfer->keys) > 0 && push.entries.size < part_bytes(controller))
        push.entry_count += key_append(all, &transfer->keys, &push.entries);
    push.has_more = reader_left(&transfer->keys) > 0;
    dictionary_send(controller, daemon->node, &push);
    if (!push.has_more) transfer_end(transfer);
}

void dictionary_push_whole(struct controller *controller, uint16_t node) {
    /* Nothing is lost by returning, because every daemon gets the dictionary once it is loaded. */
    if (!dictionary_store_is_loaded(controller)) return;
    struct sql_daemon *daemon = sql_daemon_of(controller, node);
    struct transfer *transfer = &daemon->transfer;
    transfer_end(transfer);
    /* Each start of a controller raises incarnation_last. Using it as the upper half of the
     * transfer id keeps ids unique across restarts. */
    uint64_t generation = controller->state.placement.incarnation_last;
    *transfer = (struct transfer){.id = generation << 32 | ++controller->ddl_state->transfer_count};
    arena_open(&transfer->keys_arena, controller->options.source, 0);
    transfer->keys = reader_of(keys_of(&controller->state.dictionary, &transfer->keys_arena));
    transfer_send_part(controller, daemon);
}

void dictionary_push_to_all(struct controller *controller) {
    for (uint32_t i = 0; i < controller->state.placement.node_count; i++) {
        const struct sql_daemon *daemon = receiver_at(controller, i);
        if (daemon != NULL) dictionary_push_whole(controller, daemon->node);
    }
}

/* Sends the next part when a SQL daemon requests it (DICTIONARY-PUSH-2). A repeated request, or one
 * for a replaced transfer, gets no reply. */
void dictionary_on_next(struct controller *controller, const struct message *message) {
    struct sql_daemon *daemon = sql_daemon_of(controller, message->header.from_node);
    if (daemon->transfer.id == 0) return;
    bool is_next = message->header.request_id == daemon->transfer.id &&
                   message->dictionary_next.part == daemon->transfer.next_part;
    if (is_next) transfer_send_part(controller, daemon);
}

void dictionary_on_learned(struct controller *controller, const struct message *message) {
    const struct learned *learned = &message->learned;
    struct sql_daemon *daemon = sql_daemon_of(controller, learned->node);
    const struct meta_node *node = placement_node(&controller->state.placement, learned->node);
    if (node == NULL || node->incarnation != message->header.from_incarnation) return;
    sql_daemon_on_learned(controller, daemon, learned);
    uint32_t version = controller->state.dictionary.version;
    /* A daemon that already has the newest version does not need the rest of a transfer. */
    if (learned->version >= version) transfer_end(&daemon->transfer);
    if (learned->version < version && controller_has_registered(controller, learned->node) &&
        learned->version == 0)
        dictionary_push_whole(controller, learned->node);
    controller->is_decision_wanted = true;
}
