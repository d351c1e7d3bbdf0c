/* split_hash.c: large hashes, which have a row for each field.
 *
 *     keyspace          | db | name | is_hash = 2 | value = "id fields bytes check" |   the header
 *     keyspace_hashes   | id | db | name | origin |                                the owner
 *     keyspace_fields   | id | digest | field | value |
 *
 * The fields belong to a random id, and not to the key's name. Deleting, overwriting, expiring or
 * renaming the key thus concerns one row of the keyspace, as for any other key. The digest of a
 * field's name bounds the size of the primary key, and orders the fields for HSCAN.
 *
 *   (SPLIT-HASH-1) Each change of a field also writes the header. The header's lock therefore
 *       covers all fields, and WATCH needs only the header.
 *   (SPLIT-HASH-2) Fields are read in the transaction that has read the header.
 *   (SPLIT-HASH-3) An id is never used again after its header has gone. The row in keyspace_hashes
 *       names the key that has the header, and changes in the same transaction (SWEEPER-1).
 *   (SPLIT-HASH-4) The hash in memory has only the fields that the group has named, including the
 *       absent ones. Its present_count is that of the whole hash.
 *   (SPLIT-HASH-5) SQL can put a header back after the sweeper has deleted fields. A group thus
 *       uses a hash only if its row in keyspace_hashes still names the key (SWEEPER-7).
 */
#include <inttypes.h>

#include "base/codec/digest.h"
#include "base/planted.h"
#include "sql/redis/private.h"

#define DIGEST_BYTES 16
/* A cursor is the start of a digest. Clients that keep it in a double do not round it. */
#define CURSOR_BYTES 6
/* A group deletes this much of the hashes that it drops, and leaves the others to the sweeper. */
#define DROPPED_BYTES_MAX MIB
/* The memory that the write of a field takes, with the growth of the list of writes. */
#define FIELD_WRITE_BYTES                                                                          \
    (4 * sizeof(struct key_operation) + 4 * sizeof(struct value) + DIGEST_SHA256_BYTES)

enum { HEADER_ID, HEADER_FIELDS, HEADER_BYTES, HEADER_CHECK, HEADER_WIDTH };
enum { FIELD, VALUE, DIGEST, PAGE_WIDTH };
enum { OWNER_DB, OWNER_NAME, OWNER_ORIGIN };

static const struct slice field_columns[] = {REDIS_NAME("field"), REDIS_NAME("value")};
static const struct slice owner_columns[] = {REDIS_NAME("db"), REDIS_NAME("name"),
                                             REDIS_NAME("origin")};
static const struct key_target fields_target = {.database = REDIS_NAME(REDIS_DATABASE),
                                                .table = REDIS_NAME(REDIS_FIELDS_TABLE),
                                                .columns = field_columns,
                                                .column_count = ARRAY_COUNT(field_columns),
                                                .key_count = 2},
                               owners_target = {.database = REDIS_NAME(REDIS_DATABASE),
                                                .table = REDIS_NAME(REDIS_HASHES_TABLE),
                                                .columns = owner_columns,
                                                .column_count = ARRAY_COUNT(owner_columns),
                                                .key_count = 1};

/* ---- headers ---- */

/* Ties a header to its key. If SQL copies the row, the two keys thus share no fields. */
static uint32_t header_check(uint8_t database, struct slice name) {
    uint8_t digest[DIGEST_SHA256_BYTES];
    digest_sha256((struct slice[]){slice_of(&database, 1), name}, 2, digest);
    struct reader reader = reader_of(slice_of(digest, sizeof digest));
    return reader_u32(&reader);
}

static bool header_parse(struct slice text, uint64_t numbers_out[HEADER_WIDTH]) {
    size_t at = 0;
    if (text.size > HEADER_WIDTH * TEXT_U64_BYTES_MAX) return false;
    for (uint32_t i = 0; i < HEADER_WIDTH; i++) {
        size_t end = at;
        while (end < text.size && text.data[end] != ' ') end++;
        if (end == at ||
            text_parse_u64(slice_part(text, at, end - at), &numbers_out[i]) != STATUS_OK)
            return false;
        at = end + 1;
    }
    return at > text.size && numbers_out[HEADER_FIELDS] <= UINT32_MAX;
}

uint64_t redis_split_header_id(struct slice text) {
    uint64_t numbers[HEADER_WIDTH];
    return header_parse(text, numbers) ? numbers[HEADER_ID] : 0;
}

bool redis_split_parse(uint8_t database, struct slice name, struct slice text,
                       struct redis_header *header_out) {
    uint64_t numbers[HEADER_WIDTH];
    if (!header_parse(text, numbers) || numbers[HEADER_CHECK] != header_check(database, name))
        return false;
    *header_out = (struct redis_header){numbers[HEADER_ID], numbers[HEADER_BYTES],
                                        (uint32_t)numbers[HEADER_FIELDS]};
    return true;
}

struct slice redis_split_header(struct redis_group *group, const struct redis_entry *entry) {
    const struct redis_split *split = entry->hash->split;
    return slice_of_text(arena_printf(group->arena, "%" PRIu64 " %" PRIu32 " %" PRIu64 " %" PRIu32,
                                      split->id, entry->hash->present_count, split->bytes,
                                      header_check(entry->database, entry->name)));
}

static struct redis_split *attach(struct redis_group *group, struct redis_entry *entry, uint64_t id,
                                  uint64_t bytes) {
    struct redis_split *split = arena_alloc(group->arena, sizeof *split);
    *split = (struct redis_split){
        .id = id, .bytes = bytes, .hash = entry->hash, .owner = entry, .next = group->splits};
    return group->splits = entry->hash->split = split;
}

static void note_stored(struct redis_split *split) {
    split->stored_bytes = redis_split_bytes(split->bytes, split->hash->present_count);
}

void redis_split_take(struct redis_group *group, struct redis_entry *entry) {
    struct redis_header header;
    if (!redis_split_parse(entry->database, entry->name, entry->value, &header)) return;
    entry->hash = arena_new(group->arena, struct redis_hash);
    entry->hash->present_count = header.field_count;
    struct redis_split *split = attach(group, entry, header.id, header.bytes);
    split->stored_owner = entry;
    split->is_unchecked = true;
    note_stored(split);
}

/* ---- reading ---- */

static const struct value *id_value(struct redis_group *group, const struct redis_split *split) {
    struct value *id = arena_alloc(group->arena, sizeof *id);
    *id = value_of_uint(split->id);
    return id;
}

static const struct value *field_key(struct redis_group *group, uint64_t id, struct slice name) {
    struct value *key = arena_alloc(group->arena, 2 * sizeof *key);
    uint8_t *digest = arena_alloc(group->arena, DIGEST_SHA256_BYTES);
    digest_sha256_yielding(name, group->waiter, digest);
    key[0] = value_of_uint(id);
    key[1] = value_of_binary(slice_of(digest, DIGEST_BYTES));
    waiter_count(group->waiter, 8 * REDIS_ITEM_WORK);
    return key;
}

/* A group of reads has no transaction, so it must begin again with one (SPLIT-HASH-2). */
static bool has_header_transaction(struct redis_group *group) {
    if (group->error != NULL) return false;
    if (group->keeps_transaction || PLANTED(REDIS_FIELDS_APART)) return true;
    redis_fail_for(group, REDIS_KEEP_SNAPSHOT);
    return false;
}

/* The field in memory that a read fills, or the hash whose owner it checks. */
struct fetch {
    struct redis_hash *hash;
    uint32_t place;
};

struct fetches {
    struct redis_operations reads;
    struct buffer places; /* It has a struct fetch for each read. */
};

/* A call that only deletes or overwrites the key must work for a broken hash too. */
static bool needs_fields(const struct redis_definition *definition) {
    if (definition->run == redis_watch) return false;
    return (definition->columns != REDIS_NO_ROWS && definition->columns != REDIS_NO_COLUMNS) ||
           definition->run == redis_rename || definition->run == redis_renamenx ||
           definition->run == redis_move || definition->run == redis_copy;
}

static void add_owner_fetch(struct redis_group *group, const struct redis_call *call,
                            struct fetches *fetches) { /* SPLIT-HASH-5 */
    if (!needs_fields(call->definition) || !redis_is_split(call->keys[0])) return;
    const struct fetch fetch = {.hash = call->keys[0]->hash};
    /* HLEN reads no field, so it needs the transaction only to confirm a mismatch. */
    if (!fetch.hash->split->is_unchecked ||
        (call->definition->run != redis_hlen && !has_header_transaction(group)))
        return;
    fetch.hash->split->is_unchecked = false;
    buffer_append(&fetches->places, slice_of(&fetch, sizeof fetch));
    *redis_add_operation(group, &fetches->reads) =
        (struct key_operation){.kind = group->locks ? KEY_READ_SHARED : KEY_READ,
                               .target = &owners_target,
                               .key = id_value(group, fetch.hash->split)};
}

static void take_owner(struct redis_group *group, const struct redis_split *split,
                       const struct key_operation *read) {
    const struct value *row = read->rows;
    if (read->row_count > 0 && row[OWNER_DB].u == split->stored_owner->database &&
        row[OWNER_NAME].kind == VALUE_STRING &&
        slice_equal(value_slice(&row[OWNER_NAME]), split->stored_owner->name))
        return;
    if (!has_header_transaction(group)) return;
    group->error = redis_own_error(
        group, "ERR this large hash may lack fields, because " REDIS_HASHES " has no row for it; "
               "wait if a load is running, and otherwise delete the key, or TRUNCATE the three "
               "tables and load them again");
}

static void take_field(struct redis_group *group, struct redis_field *field,
                       const struct key_operation *read) {
    if (read->row_count == 0) return;
    if (read->rows[VALUE].kind != VALUE_STRING) {
        group->error = redis_table_altered(group, REDIS_FIELDS);
        return;
    }
    field->value = value_slice(&read->rows[VALUE]);
    field->is_present = true;
}

static void add_fetches(struct redis_group *group, const struct redis_call *call,
                        struct fetches *fetches) {
    const enum redis_columns columns = call->definition->columns;
    if (columns != REDIS_ONE_COLUMN && columns != REDIS_LISTED_COLUMNS &&
        columns != REDIS_PAIRED_COLUMNS)
        return;
    struct redis_hash *hash = call->keys[0]->hash;
    if (hash == NULL || hash->split == NULL || !has_header_transaction(group)) return;
    const uint32_t end = columns == REDIS_ONE_COLUMN ? 3 : call->word_count;
    for (uint32_t i = 2; i < end && redis_has_room(group, 0) && redis_goes_on(group);
         i += columns == REDIS_PAIRED_COLUMNS ? 2 : 1) {
        const struct fetch fetch = {hash, hash->count};
        if (!redis_hash_add_absent(group, hash, call->words[i])) continue;
        buffer_append(&fetches->places, slice_of(&fetch, sizeof fetch));
        *redis_add_operation(group, &fetches->reads) =
            (struct key_operation){.kind = group->locks ? KEY_READ_FOR_UPDATE : KEY_READ,
                                   .target = &fields_target,
                                   .key = field_key(group, hash->split->id, call->words[i])};
    }
}

void redis_split_fetch(struct redis_group *group, const struct redis_call *calls, uint32_t count) {
    struct fetches fetches = {.places = buffer_of(group->arena)};
    for (uint32_t i = 0; i < count && group->error == NULL; i++)
        add_fetches(group, &calls[i], &fetches);
    for (uint32_t i = 0; i < count && group->error == NULL; i++)
        add_owner_fetch(group, &calls[i], &fetches);
    if (fetches.reads.count == 0 || !redis_read(group, &fetches.reads)) return;
    for (uint32_t i = 0; i < fetches.reads.count && group->error == NULL; i++) {
        const struct key_operation *read = &fetches.reads.items[i];
        struct fetch fetch;
        waiter_count(group->waiter, REDIS_ITEM_WORK);
        memcpy(&fetch, fetches.places.data + i * sizeof fetch, sizeof fetch);
        if (read->target == &owners_target)
            take_owner(group, fetch.hash->split, read);
        else
            take_field(group, &fetch.hash->fields[fetch.place], read);
    }
}

#define SELECT_PAGE                                                                                \
    "SELECT field, value, digest FROM " REDIS_FIELDS                                               \
    " WHERE id = ? AND digest >= ? ORDER BY digest LIMIT ?"

/* Returns rows of SELECT_PAGE, or NULL if the attempt has failed. */
static const struct key_operation *read_page(struct redis_group *group, uint64_t id,
                                             uint64_t cursor, uint64_t limit) {
    uint8_t from[CURSOR_BYTES];
    for (uint32_t i = 0; i < CURSOR_BYTES; i++)
        from[i] = (uint8_t)(cursor >> 8 * (CURSOR_BYTES - 1 - i));
    const struct value values[] = {value_of_uint(id), value_of_binary(slice_of(from, sizeof from)),
                                   value_of_uint(limit)};
    /* The snapshot of a group that locks may be older than its header. */
    const struct key_statement statement = {
        group->locks ? SLICE_LITERAL(SELECT_PAGE " FOR SHARE") : SLICE_LITERAL(SELECT_PAGE), 3};
    if (!has_header_transaction(group)) return NULL;
    const struct key_operation *read = redis_query(group, statement, values, group->arena);
    for (uint64_t i = 0; read != NULL && i < read->row_count * PAGE_WIDTH; i++) {
        const struct value *value = &read->rows[i];
        waiter_count(group->waiter, 8);
        if (value->kind == VALUE_STRING &&
            (i % PAGE_WIDTH != DIGEST || value->size == DIGEST_BYTES))
            continue;
        group->error = redis_table_altered(group, REDIS_FIELDS);
        return NULL;
    }
    return read;
}

static uint64_t cursor_of(const struct key_operation *page, uint64_t row) {
    const struct slice digest = value_slice(&page->rows[row * PAGE_WIDTH + DIGEST]);
    uint64_t cursor = 0;
    for (uint32_t i = 0; i < CURSOR_BYTES; i++) cursor = cursor << 8 | digest.data[i];
    return cursor;
}

/* Returns a hash with room for this many fields, or NULL if the attempt has failed. */
static struct redis_hash *part_open(struct redis_group *group, uint64_t capacity) {
    if (!redis_has_room(group, capacity * sizeof(struct redis_field))) return NULL;
    struct redis_hash *part = arena_new(group->arena, struct redis_hash);
    part->fields = arena_alloc(group->arena, capacity * sizeof *part->fields);
    part->capacity = (uint32_t)capacity;
    return part;
}

/* Adds the rows of the page that come before the cursor `end`. */
static void part_add(struct redis_group *group, struct redis_hash *part,
                     const struct key_operation *page, uint64_t end) {
    for (uint64_t i = 0; i < page->row_count && cursor_of(page, i) < end; i++) {
        const struct value *row = &page->rows[i * PAGE_WIDTH];
        part->fields[part->count++] = (struct redis_field){
            value_slice(&row[FIELD]), value_slice(&row[VALUE]), .is_present = true};
        waiter_count(group->waiter, REDIS_ITEM_WORK);
    }
    part->present_count = part->count;
}

const struct redis_hash *redis_split_scan(struct redis_group *group, const struct redis_hash *hash,
                                          uint64_t count, uint64_t *cursor_io) {
    const uint64_t cursor = *cursor_io;
    *cursor_io = 0;
    if (cursor >= BIT(8 * CURSOR_BYTES)) return part_open(group, 0);
    for (;; count *= 2) {
        const struct key_operation *page = read_page(group, hash->split->id, cursor, count + 1);
        if (page == NULL) return NULL;
        const bool is_last = page->row_count <= count;
        /* A reply has all fields of a cursor or none, so the page must reach a later cursor. */
        if (!is_last && cursor_of(page, count) == cursor) continue;
        if (!is_last) *cursor_io = cursor_of(page, count);
        struct redis_hash *part = part_open(group, page->row_count);
        if (part != NULL) part_add(group, part, page, is_last ? UINT64_MAX : *cursor_io);
        return part;
    }
}

const struct redis_hash *redis_split_sample(struct redis_group *group,
                                            const struct redis_hash *hash, uint64_t count) {
    const uint64_t id = hash->split->id;
    const uint64_t cursor = count >= hash->present_count
                                ? 0
                                : random_below(&group->session->random, BIT(8 * CURSOR_BYTES));
    const struct key_operation *first = read_page(group, id, cursor, count), *rest = NULL;
    if (first == NULL) return NULL;
    if (cursor > 0 && first->row_count < count)
        rest = read_page(group, id, 0, count - first->row_count);
    struct redis_hash *part =
        part_open(group, first->row_count + (rest == NULL ? 0 : rest->row_count));
    if (group->error != NULL) return NULL;
    part_add(group, part, first, UINT64_MAX);
    if (rest != NULL) part_add(group, part, rest, cursor);
    return part;
}

/* ---- making a split hash ---- */

static uint64_t draw_id(struct redis_group *group) {
    return random_range(&group->session->random, 1, INT64_MAX);
}

static bool may_write_tables(struct session *session) {
    return redis_may(session, REDIS_WRITE_PRIVILEGES, REDIS_FIELDS_TABLE) &&
           redis_may(session, REDIS_WRITE_PRIVILEGES, REDIS_HASHES_TABLE);
}

static bool has_tables(struct session *session) {
    return redis_find_table(session->server, REDIS_FIELDS_TABLE) != NULL &&
           redis_find_table(session->server, REDIS_HASHES_TABLE) != NULL;
}

void redis_split_if_large(struct redis_group *group, struct redis_entry *entry) {
    struct redis_hash *hash = entry->hash;
    if (hash == NULL || hash->split != NULL || entry->value.size <= REDIS_PACKED_BYTES_MAX) return;
    /* The hash stays packed rather than making a write fail that could succeed. */
    if (!may_write_tables(group->session) ||
        !arena_has_room(group->arena, hash->present_count * FIELD_WRITE_BYTES))
        return;
    if (!has_tables(group->session)) {
        redis_fail_for(group, REDIS_SUPPLY_SPLIT_TABLES);
        return;
    }
    attach(group, entry, draw_id(group), entry->value.size);
    for (uint32_t i = 0; i < hash->count; i++)
        hash->fields[i].is_changed = hash->fields[i].is_present;
    waiter_count(group->waiter, hash->count);
    hash->is_changed = true;
}

void redis_split_copy(struct redis_group *group, const struct redis_hash *from,
                      struct redis_entry *to) {
    const struct key_statement statement = {
        SLICE_LITERAL("INSERT " REDIS_FIELDS " (id, digest, field, value) SELECT ?, digest, field, "
                      "value FROM " REDIS_FIELDS " WHERE id = ? FOR SHARE"),
        2};
    const uint64_t id = draw_id(group);
    const struct value values[] = {value_of_uint(id), value_of_uint(from->split->id)};
    group->write_bytes += redis_split_bytes(from->split->bytes, from->present_count);
    if (redis_query(group, statement, values, group->arena) == NULL) return;
    to->type = REDIS_HASH_TYPE;
    to->is_dirty = true;
    to->hash = arena_new(group->arena, struct redis_hash);
    to->hash->present_count = from->present_count;
    note_stored(attach(group, to, id, from->split->bytes));
}

/* ---- writing ---- */

static void write_owner(struct redis_group *group, struct redis_split *split) { /* SPLIT-HASH-3 */
    struct value *values = arena_alloc(group->arena, ARRAY_COUNT(owner_columns) * sizeof *values);
    if (PLANTED(FORGET_REDIS_RENAME) && split->stored_owner != NULL) return;
    values[OWNER_DB] = value_of_uint(split->owner->database);
    values[OWNER_NAME] = value_of_binary(split->owner->name);
    values[OWNER_ORIGIN] = value_of_uint(redis_tables_origin(group->session->server));
    *redis_add_operation(group, &group->writes) =
        (struct key_operation){.kind = KEY_UPSERT,
                               .target = &owners_target,
                               .key = id_value(group, split),
                               .values = values};
    split->stored_owner = split->owner;
}

/* Adds the writes of one kind, which thus share statements. */
static void write_fields(struct redis_group *group, const struct redis_split *split,
                         enum key_operation_kind kind) {
    for (uint32_t i = 0; i < split->hash->count; i++) {
        struct redis_field *field = &split->hash->fields[i];
        waiter_count(group->waiter, 8);
        if (!field->is_changed || field->is_present != (kind == KEY_UPSERT)) continue;
        if (!redis_has_room(group, 0) || !redis_goes_on(group)) return;
        struct value *values = arena_alloc(group->arena, 2 * sizeof *values);
        values[FIELD] = value_of_binary(field->name);
        values[VALUE] = value_of_binary(field->value);
        *redis_add_operation(group, &group->writes) =
            (struct key_operation){.kind = kind,
                                   .target = &fields_target,
                                   .key = field_key(group, split->id, field->name),
                                   .values = values};
        field->is_changed = false;
        if (kind == KEY_UPSERT)
            group->write_bytes += redis_split_bytes(field->name.size + field->value.size, 1);
    }
}

/* Deletes the rows of a hash whose header the group removes, if that is little work. */
static void drop(struct redis_group *group, const struct redis_split *split) {
    static const struct key_statement deletion = {
        REDIS_NAME("DELETE FROM " REDIS_FIELDS " WHERE id = ?"), 1};
    static const struct key_statement adoption = {
        REDIS_NAME("UPDATE " REDIS_HASHES " SET origin = ? WHERE id = ?"), 2};
    if (!has_tables(group->session) || !may_write_tables(group->session)) return;
    const struct value *id = id_value(group, split);
    if (split->stored_bytes > DROPPED_BYTES_MAX - group->dropped_bytes) {
        /* The hash may be a copy, which the sweeper would never delete (SWEEPER-5). */
        struct value *values = arena_alloc(group->arena, 2 * sizeof *values);
        values[0] = value_of_uint(redis_tables_origin(group->session->server));
        values[1] = *id;
        *redis_add_operation(group, &group->writes) =
            (struct key_operation){.kind = KEY_STATEMENT, .statement = &adoption, .values = values};
        return;
    }
    group->dropped_bytes += split->stored_bytes;
    *redis_add_operation(group, &group->writes) =
        (struct key_operation){.kind = KEY_STATEMENT, .statement = &deletion, .values = id};
    *redis_add_operation(group, &group->writes) =
        (struct key_operation){.kind = KEY_DELETE, .target = &owners_target, .key = id};
}

void redis_split_write_all(struct redis_group *group) {
    for (struct redis_split **link = &group->splits; *link != NULL && group->error == NULL;) {
        struct redis_split *split = *link;
        const bool is_dropped = split->owner->hash != split->hash;
        waiter_count(group->waiter, REDIS_ITEM_WORK);
        /* The sweeper finds the fields of a new copy only through that row. */
        if (split->stored_owner != split->owner) write_owner(group, split);
        if (is_dropped) {
            drop(group, split);
            *link = split->next;
            continue;
        }
        link = &split->next;
        if (!split->hash->is_changed) continue;
        write_fields(group, split, KEY_UPSERT);
        write_fields(group, split, KEY_DELETE);
        split->hash->is_changed = false;
        note_stored(split);
    }
}
