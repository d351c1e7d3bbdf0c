/* owner.c: the ledger that charges dictionary entries to accounts. owner.h states its rules. */
#include "meta/state/physical_table.h"

/* A table or other dictionary entry also costs index nodes in each daemon, and stored rows. This
 * amount also bounds the number of an account's entries, which one DROP DATABASE must be able to
 * remove in a single decision. */
#define ENTRY_OVERHEAD_BYTES 512
/* The most ownership records of dropped dictionary entries that one request deletes. Only DROP
 * DATABASE can leave more than this many. */
#define SWEEP_COUNT_MAX 4096
/* An account may have this fraction of the memory that is left (M6). That leaves a margin for old
 * heartbeats, and for entries that take more memory than they cost here. */
#define ROOM_DIVISOR 3
#define ROOM_US      2000000 /* The report of a silent node counts for this long. */
/* Every shard has a table for each partition, whatever the size of its definition. */
#define PARTITION_BYTES 1024

struct owner {
    struct slice name; /* The bytes are stored directly after the struct. */
    uint64_t bytes, record_count;
};

struct owner_record {
    /* Links the record into the ledger's `vacant` list while its dictionary entry does not exist.
     */
    struct list_link link;
    struct owner *owner;
    struct slice key; /* The bytes are stored directly after the struct. */
    enum owner_kind kind;
    uint64_t cost;
    uint64_t reserved; /* The quota that a running schema change has reserved for the table. */
};

static uint32_t kind_index(enum owner_kind kind) {
    return kind == OWNER_OF_DATABASE ? 0 : kind == OWNER_OF_TABLE ? 1 : 2;
}

static struct owner_record *record_find(const struct meta_state *state, enum owner_kind kind,
                                        struct slice key) {
    return slice_map_find(&state->ledger.records[kind_index(kind)], key);
}

/* Returns the bytes that a dictionary entry counts against its owner's quota. The key counts twice,
 * because it is stored both with the entry and with its ownership record. */
static uint64_t cost_of(struct slice key, struct slice bytes) {
    return ENTRY_OVERHEAD_BYTES + 2 * key.size + bytes.size;
}

/* Returns the bytes that a table counts against its owner's quota. A shard stores a copy of the
 * table's columns for each partition and unique index. The table costs as much as those copies, if
 * they are larger than its definition. */
uint64_t owner_table_cost(const struct meta_state *state, struct slice key, struct slice bytes) {
    struct arena scratch;
    struct table_definition *definition;
    uint64_t copies = 0;
    arena_open(&scratch, state->source, 0);
    if (table_decode(bytes, &scratch, &definition) == STATUS_OK) {
        copies = physical_bytes(definition, &scratch);
        if (definition->partitioning != NULL)
            copies += (uint64_t)definition->partitioning->count * PARTITION_BYTES;
    }
    arena_close(&scratch);
    return cost_of(key, SLICE_EMPTY) + MAX(copies, (uint64_t)bytes.size);
}

/* Returns the bytes that a dictionary entry costs its owner, or 0 if the entry does not exist. */
static uint64_t entry_cost(const struct meta_state *state, enum owner_kind kind, struct slice key) {
    const struct meta_dictionary *dictionary = &state->dictionary;
    if (kind == OWNER_OF_DATABASE) {
        const struct meta_database *database = slice_map_find(&dictionary->databases, key);
        return database == NULL ? 0 : cost_of(key, database->bytes);
    }
    if (kind == OWNER_OF_TABLE) {
        const struct meta_table *table = slice_map_find(&dictionary->by_name, key);
        return table == NULL ? 0 : owner_table_cost(state, key, table->definition_bytes);
    }
    const struct meta_object *object = slice_map_find(&dictionary->objects, key);
    return object == NULL ? 0 : cost_of(key, object->bytes);
}

/* ---- each account's use of its dictionary quota ---- */

static void record_set_cost(struct owner_ledger *ledger, struct owner_record *record,
                            uint64_t cost) {
    record->owner->bytes = record->owner->bytes - record->cost + cost;
    ledger->bytes = ledger->bytes - record->cost + cost;
    record->cost = cost;
    if (list_holds(&record->link)) list_remove(&record->link);
    if (cost == 0) list_push_last(&ledger->vacant, &record->link);
}

void owner_recount(struct meta_state *state, enum owner_kind kind, struct slice key) {
    struct owner_record *record = record_find(state, kind, key);
    if (record != NULL)
        record_set_cost(&state->ledger, record,
                        MAX(record->reserved, entry_cost(state, kind, key)));
}

void owner_reserve(struct meta_state *state, struct slice key, uint64_t bytes) {
    struct owner_record *record = record_find(state, OWNER_OF_TABLE, key);
    if (record == NULL || record->reserved == bytes) return;
    record->reserved = bytes;
    owner_recount(state, OWNER_OF_TABLE, key);
}

static void record_remove(struct meta_state *state, struct owner_record *record) {
    struct owner_ledger *ledger = &state->ledger;
    struct owner *owner = record->owner;
    record_set_cost(ledger, record, 0);
    list_remove(&record->link);
    slice_map_remove(&ledger->records[kind_index(record->kind)], record->key);
    state->source->give(state->source, record, sizeof *record + record->key.size);
    if (--owner->record_count > 0) return;
    slice_map_remove(&ledger->owners, owner->name);
    state->source->give(state->source, owner, sizeof *owner + owner->name.size);
}

static struct owner *owner_find_or_add(struct meta_state *state, struct slice name) {
    struct owner *owner = slice_map_find(&state->ledger.owners, name);
    if (owner != NULL) return owner;
    owner = state->source->take(state->source, sizeof *owner + name.size);
    *owner = (struct owner){.name = slice_of(memcpy(owner + 1, name.data, name.size), name.size)};
    slice_map_put(&state->ledger.owners, owner->name, owner);
    return owner;
}

enum status owner_apply(struct meta_state *state, struct slice stored_key, struct slice owner) {
    if (stored_key.size < 2) return STATUS_CORRUPT;
    enum owner_kind kind = stored_key.data[0];
    if (kind != OWNER_OF_DATABASE && kind != OWNER_OF_TABLE && kind != OWNER_OF_OBJECT)
        return STATUS_CORRUPT;
    struct slice key = slice_part(stored_key, 1, stored_key.size);
    struct owner_record *record = record_find(state, kind, key);
    if (record != NULL) record_remove(state, record);
    if (owner.size == 0) return STATUS_OK;
    record = state->source->take(state->source, sizeof *record + key.size);
    *record =
        (struct owner_record){.owner = owner_find_or_add(state, owner),
                              .key = slice_of(memcpy(record + 1, key.data, key.size), key.size),
                              .kind = kind};
    record->owner->record_count++;
    slice_map_put(&state->ledger.records[kind_index(kind)], record->key, record);
    owner_recount(state, kind, key);
    return STATUS_OK;
}

void owner_ledger_open(struct meta_state *state) {
    struct owner_ledger *ledger = &state->ledger;
    for (size_t i = 0; i < ARRAY_COUNT(ledger->records); i++)
        slice_map_open(&ledger->records[i], state->source, 0);
    slice_map_open(&ledger->owners, state->source, 0);
    list_open(&ledger->vacant);
}

void owner_ledger_close(struct meta_state *state) {
    struct owner_ledger *ledger = &state->ledger;
    for (size_t i = 0; i < ARRAY_COUNT(ledger->records); i++) {
        struct owner_record *record;
        uint32_t cursor = 0;
        while ((record = slice_map_next(&ledger->records[i], &cursor, NULL)) != NULL)
            record_remove(state, record);
        slice_map_close(&ledger->records[i]);
    }
    slice_map_close(&ledger->owners);
}

void owner_list(const struct meta_state *state, struct buffer *list) {
    const struct owner *owner;
    uint32_t cursor = 0;
    while ((owner = slice_map_next(&state->ledger.owners, &cursor, NULL)) != NULL) {
        if (owner->bytes == 0 || list->size >= MESSAGE_BYTES_MAX / 2) continue;
        pack_u64(list, owner->bytes);
        pack_u16(list, (uint16_t)owner->name.size);
        buffer_append(list, owner->name);
    }
}

/* ---- charging DDL requests to their accounts ---- */

/* A dictionary entry, such as a table or view, that a DDL request creates or enlarges. */
struct growth {
    enum owner_kind kind;
    struct slice key;
    uint64_t cost; /* The bytes of quota that the entry uses after the request. */
};

/* Finds the entry that a DDL request creates or enlarges. Returns false if there is none, or if the
 * request has no owner (OWNER-1). */
static bool growth_of(const struct decision *decision, const struct ddl *ddl,
                      struct growth *growth_out) {
    switch ((enum ddl_kind)ddl->ddl_kind) {
    case DDL_CREATE_DATABASE: growth_out->kind = OWNER_OF_DATABASE; break;
    case DDL_CREATE_TABLE:
    case DDL_ALTER_TABLE:
    case DDL_REVIVE_TABLE:
    case DDL_REBUILD_TABLE: growth_out->kind = OWNER_OF_TABLE; break;
    case DDL_ADD_OBJECT:
    case DDL_PUT_OBJECT:
        growth_out->kind = ddl->name.size == 0 ? OWNER_OF_DATABASE : OWNER_OF_OBJECT;
        break;
    case DDL_LIST:
    case DDL_REQUIRE_TABLE:
    case DDL_DROP_DATABASE:
    case DDL_DROP_TABLE:
    case DDL_DROP_OBJECT:
    case DDL_RENAME_TABLE:
    case DDL_TRUNCATE_TABLE:
    case DDL_EXCHANGE_PARTITION:
    case DDL_FILLED:
    case DDL_UNFILLABLE: return false;
    }
    if (ddl->owner.size == 0 || growth_out->kind == 0) return false;
    growth_out->key = growth_out->kind == OWNER_OF_DATABASE
                          ? ddl->database
                          : object_key(decision->arena, ddl->database, ddl->name);
    growth_out->cost =
        growth_out->kind == OWNER_OF_TABLE
            ? owner_table_cost(decision->state, growth_out->key, ddl_definition_of(ddl))
            : cost_of(growth_out->key, ddl->definition);
    return growth_out->cost > entry_cost(decision->state, growth_out->kind, growth_out->key);
}

void owner_note_room(struct owner_ledger *ledger, uint16_t node, uint64_t bytes, uint64_t now_us) {
    const bool has_less = ledger->room_bytes != 0 && ledger->room_bytes < bytes &&
                          ledger->room_node != node && now_us < ledger->room_us + ROOM_US;
    if (bytes == 0 || has_less) return;
    ledger->room_bytes = bytes;
    ledger->room_us = now_us;
    ledger->room_node = node;
}

enum ddl_excess owner_check(const struct decision *decision, const struct ddl *ddl) {
    const struct owner_ledger *ledger = &decision->state->ledger;
    const struct owner *owner = slice_map_find(&ledger->owners, ddl->owner);
    uint64_t own_bytes = owner == NULL ? 0 : owner->bytes, all_bytes = ledger->bytes;
    struct ddl_parts parts = ddl_parts_of(ddl);
    struct ddl part;
    bool grows = false;
    while (ddl_parts_next(&parts, &part)) {
        struct growth growth = {0};
        if (!growth_of(decision, &part, &growth)) continue;
        const struct owner_record *record = record_find(decision->state, growth.kind, growth.key);
        uint64_t cost_before = record == NULL ? 0 : record->cost;
        grows = true;
        all_bytes += growth.cost - cost_before;
        own_bytes += growth.cost - (record != NULL && record->owner == owner ? cost_before : 0);
    }
    if (!grows) return DDL_EXCEEDS_NOTHING;
    if (all_bytes > ddl->all_bytes_max) return DDL_EXCEEDS_TOTAL;
    if (own_bytes > ddl->owner_bytes_max) return DDL_EXCEEDS_SHARE;
    const bool is_administrator = MIN(ddl->owner_bytes_max, ddl->all_bytes_max) >= INT64_MAX;
    const uint64_t room = is_administrator ? 0 : ledger->room_bytes;
    return room != 0 && own_bytes > room / ROOM_DIVISOR ? DDL_EXCEEDS_MEMORY : DDL_EXCEEDS_NOTHING;
}

static struct slice stored_key(struct decision *decision, enum owner_kind kind, struct slice key) {
    struct buffer stored = buffer_of(decision->arena);
    buffer_append(&stored, SLICE_LITERAL("owner/"));
    buffer_append_byte(&stored, (uint8_t)kind);
    buffer_append(&stored, key);
    return buffer_slice(&stored);
}

/* Records which account is charged for a dictionary entry. An empty `owner` deletes the record. */
static void record_put(struct decision *decision, enum owner_kind kind, struct slice key,
                       struct slice owner) {
    decision_put_owner(decision, stored_key(decision, kind, key),
                       arena_copy(decision->arena, owner));
}

/* Deletes owner records whose dictionary entries no longer exist (OWNER-3). */
static void sweep_vacant(struct decision *decision) {
    uint32_t count = 0;
    LIST_EACH(link, &decision->state->ledger.vacant) {
        const struct owner_record *record = CONTAINER_OF(link, struct owner_record, link);
        struct slice key = stored_key(decision, record->kind, record->key);
        bool is_rewritten = slice_map_find(&decision->by_key, key) != NULL;
        if (!is_rewritten) decision_put_owner(decision, key, SLICE_EMPTY);
        if (++count == SWEEP_COUNT_MAX) return;
    }
}

void owner_charge(struct decision *decision, const struct ddl *ddl) {
    struct ddl_parts parts = ddl_parts_of(ddl);
    struct ddl part;
    while (ddl_parts_next(&parts, &part)) {
        struct growth growth = {0};
        if (!growth_of(decision, &part, &growth)) continue;
        record_put(decision, growth.kind, growth.key, ddl->owner);
        decision->is_growth = true;
    }
    sweep_vacant(decision);
}

void owner_rename(struct decision *decision, enum owner_kind kind, struct slice from,
                  struct slice to) {
    const struct owner_record *record = record_find(decision->state, kind, from);
    if (record != NULL)
        record_put(decision, kind, to, record->owner->name);
    else if (record_find(decision->state, kind, to) != NULL)
        record_put(decision, kind, to, SLICE_EMPTY);
}
