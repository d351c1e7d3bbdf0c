/* scan_commands.c: the commands that work on all keys of a database, by SQL statements.
 *
 *   (SCAN-COMMANDS-1) The cursor of SCAN is a position, which is the CRC-32 of a key's name. It
 *       needs no state, so any connection to any SQL daemon can continue a scan. A reply has all
 *       keys of a position or none, so a key that exists during the whole scan is returned exactly
 *       once.
 *   (SCAN-COMMANDS-2) Under a bare LIMIT, every shard would send a whole page. Positions are
 *       uniform, so a read ends at the position that is likely to fill the page, judged by the
 *       connection's earlier pages. If that falls short, it is repeated without an end.
 */
#include "row/format/key.h"
#include "row/table/expiry.h"
#include "sql/redis/private.h"

#define SCAN_KEYS_DEFAULT 10
#define PAGE_KEYS_MAX     10000
#define RANDOM_CHOICES    16
#define POSITION_END      BIT(32)

#define SELECT_KEYS(column)                                                                        \
    REDIS_STATEMENT("SELECT name, is_hash, position FROM " REDIS_KEYSPACE                          \
                    " WHERE db = ? AND " column " >= ? AND " column " < ? ORDER BY " column        \
                    " LIMIT ?",                                                                    \
                    4)

enum { NAME, IS_HASH, POSITION, WIDTH };

/* Rows of SELECT_KEYS. They are valid until the next page is read. */
struct page {
    const struct value *rows;
    uint64_t count;
};

struct filter {
    const struct slice *pattern, *type; /* Each is NULL if it was not given. */
    int64_t count;
};

/* Reads the keys from `from` to before `end`. A failure gives no rows. */
static struct page read_page(struct redis_group *group, struct key_statement statement,
                             struct value from, struct value end, uint64_t limit) {
    struct arena *scratch = &group->client->scratch;
    const struct value values[] = {value_of_uint(group->client->database), from, end,
                                   value_of_uint(limit)};
    if (group->error != NULL) return (struct page){0}; /* The error may be in `scratch`. */
    arena_reset(scratch);
    const struct key_operation *read = redis_query(group, statement, values, scratch);
    if (read == NULL) return (struct page){0};
    for (uint64_t i = 0; i < read->row_count; i++) {
        const struct value *row = &read->rows[i * WIDTH];
        if (row[NAME].kind == VALUE_STRING && row[IS_HASH].kind == VALUE_INT &&
            (row[POSITION].kind == VALUE_UINT || row[POSITION].kind == VALUE_INT))
            continue;
        group->error = redis_table_altered(group, REDIS_KEYSPACE);
        return (struct page){0};
    }
    return (struct page){read->rows, read->row_count};
}

static struct page read_positions(struct redis_group *group, uint64_t from, uint64_t end,
                                  uint64_t limit) {
    return read_page(group, SELECT_KEYS("position"), value_of_uint(from), value_of_uint(end),
                     limit);
}

static struct page read_from_position(struct redis_group *group, uint64_t from, uint64_t limit) {
    uint64_t *spacing = &group->client->key_spacing; /* SCAN-COMMANDS-2 */
    if (from >= POSITION_END) from = POSITION_END;
    const uint64_t end = *spacing == 0
                             ? POSITION_END
                             : MIN(from + *spacing * (limit + limit / 6 + 12), POSITION_END);
    struct page page = read_positions(group, from, end, limit);
    if (page.count < limit && end < POSITION_END) {
        *spacing = 0;
        page = read_positions(group, from, POSITION_END, limit);
    }
    if (page.count < limit) return page;
    const uint64_t found = (page.rows[(limit - 1) * WIDTH + POSITION].u - from) / limit + 1;
    const bool is_stale = found > 4 * *spacing || 4 * found < *spacing;
    *spacing = is_stale ? found : (3 * *spacing + found) / 4;
    return page;
}

static bool name_passes(struct redis_group *group, const struct filter *filter, struct slice name) {
    return filter->pattern == NULL || redis_glob_matches(*filter->pattern, name, group->waiter);
}

/* Adds the names that pass the filter to the array whose header is at `array`. */
static void reply_names(struct redis_group *group, struct page page, const struct filter *filter,
                        uint32_t array) {
    for (uint64_t i = 0; i < page.count; i++) {
        const struct value *row = &page.rows[i * WIDTH];
        const struct slice name = value_slice(&row[NAME]);
        const enum redis_type type = row[IS_HASH].i != 0 ? REDIS_HASH_TYPE : REDIS_STRING_TYPE;
        waiter_count(group->waiter, REDIS_ITEM_WORK + name.size);
        if (!name_passes(group, filter, name) ||
            (filter->type != NULL && !slice_is_word(*filter->type, redis_type_name(type))))
            continue;
        redis_reply_string(group, arena_copy(group->arena, name));
        group->items[array].number++;
    }
    if (redis_goes_on(group)) redis_has_room(group, 0);
}

/* ---- SCAN and HSCAN ---- */

static bool take_cursor(struct redis_group *group, struct slice word, uint64_t *cursor_out) {
    if (text_parse_u64(word, cursor_out) == STATUS_OK) return true;
    redis_reply_error(group, "ERR invalid cursor");
    return false;
}

static bool take_filter(struct redis_group *group, const struct redis_call *call,
                        struct filter *filter_out) {
    *filter_out = (struct filter){.count = SCAN_KEYS_DEFAULT};
    for (uint32_t i = 2 + call->key_count; i < call->word_count; i += 2) {
        const struct slice option = i + 1 < call->word_count ? call->words[i] : SLICE_EMPTY;
        bool is_valid = true;
        if (slice_is_word(option, "count")) {
            if (!redis_take_integer(group, call->words[i + 1], &filter_out->count)) return false;
            is_valid = filter_out->count > 0;
        } else if (slice_is_word(option, "match")) {
            filter_out->pattern = &call->words[i + 1];
        } else {
            is_valid = slice_is_word(option, "type") && call->key_count == 0;
            filter_out->type = &call->words[i + 1];
        }
        if (is_valid) continue;
        redis_reply_error(group, REDIS_SYNTAX_ERROR);
        return false;
    }
    return true;
}

/* Replies with the next cursor, and returns the place of the header of an empty array. */
static uint32_t reply_cursor(struct redis_group *group, uint64_t cursor) {
    redis_reply_count(group, REDIS_ARRAY, 2);
    redis_reply_string(group, redis_integer_text(group, (int64_t)cursor));
    return redis_reply_count(group, REDIS_ARRAY, 0);
}

void redis_scan(struct redis_group *group, const struct redis_call *call) {
    struct filter filter;
    uint64_t cursor, next = 0;
    if (!take_cursor(group, call->words[1], &cursor) || !take_filter(group, call, &filter)) return;
    const uint64_t count = (uint64_t)MIN(filter.count, PAGE_KEYS_MAX);
    struct page page = read_from_position(group, cursor, count + 1);
    if (page.count > count) { /* SCAN-COMMANDS-1 */
        next = page.rows[count * WIDTH + POSITION].u;
        while (page.count > 0 && page.rows[(page.count - 1) * WIDTH + POSITION].u == next)
            page.count--;
        if (page.count == 0) {
            page = read_positions(group, next, next + 1, INT64_MAX);
            next++;
        }
    }
    reply_names(group, page, &filter, reply_cursor(group, next));
}

/* The first call returns all of a packed hash, as Redis does for a small one. */
void redis_hscan(struct redis_group *group, const struct redis_call *call) {
    struct filter filter = {0};
    uint64_t cursor;
    if (!take_cursor(group, call->words[2], &cursor)) return;
    const struct redis_hash *hash = redis_hash_of(group, call->keys[0]);
    if (hash == NULL || (hash->present_count > 0 && !take_filter(group, call, &filter))) return;
    if (hash->split != NULL)
        hash = redis_split_scan(group, hash, (uint64_t)MAX(MIN(filter.count, PAGE_KEYS_MAX), 1),
                                &cursor);
    else
        cursor = 0;
    if (hash == NULL) return;
    const uint32_t array = reply_cursor(group, cursor);
    for (uint32_t i = 0; i < hash->count; i++) {
        const struct redis_field *field = &hash->fields[i];
        waiter_count(group->waiter, REDIS_ITEM_WORK);
        if (!field->is_present || !name_passes(group, &filter, field->name)) continue;
        redis_reply_string(group, field->name);
        redis_reply_string(group, field->value);
        group->items[array].number += 2;
    }
    redis_goes_on(group);
}

/* ---- KEYS, RANDOMKEY and DBSIZE ---- */

/* Returns the bytes with which every name that matches the pattern begins. */
static struct slice literal_prefix(struct slice pattern) {
    size_t size = 0;
    while (size < MIN(pattern.size, (size_t)REDIS_KEY_BYTES_MAX) &&
           memchr("*?[\\", pattern.data[size], 4) == NULL)
        size++;
    return slice_part(pattern, 0, size);
}

void redis_keys(struct redis_group *group, const struct redis_call *call) {
    const struct filter filter = {.pattern = &call->words[1]};
    const struct slice prefix = literal_prefix(call->words[1]);
    const uint32_t array = redis_reply_count(group, REDIS_ARRAY, 0);
    struct slice from = prefix, end = key_successor(prefix, group->arena);
    if (end.size == 0) {
        end.size = REDIS_KEY_BYTES_MAX + 1;
        end.data = memset(arena_alloc(group->arena, end.size), 0xff, end.size);
    }
    for (uint64_t limit = 1000;; limit = MIN(4 * limit, (uint64_t)PAGE_KEYS_MAX)) {
        struct page page = read_page(group, SELECT_KEYS("name"), value_of_binary(from),
                                     value_of_binary(end), limit + 1);
        reply_names(group, (struct page){page.rows, MIN(page.count, limit)}, &filter, array);
        if (page.count <= limit) return;
        from = arena_copy(group->arena, value_slice(&page.rows[limit * WIDTH + NAME]));
    }
}

/* The first key after a random position would favour keys after large gaps, so it draws among
 * several. */
void redis_randomkey(struct redis_group *group, const struct redis_call *call) {
    struct random *random = &group->session->random;
    (void)call;
    struct page page =
        read_from_position(group, random_below(random, POSITION_END), RANDOM_CHOICES);
    if (page.count == 0) page = read_from_position(group, 0, RANDOM_CHOICES);
    if (page.count == 0) {
        redis_reply_null(group);
        return;
    }
    const struct value *row = &page.rows[random_below(random, page.count) * WIDTH];
    redis_reply_string(group, arena_copy(group->arena, value_slice(&row[NAME])));
}

void redis_dbsize(struct redis_group *group, const struct redis_call *call) {
    const uint8_t database = group->client->database;
    const struct group_tally *tallies = redis_keyspace_tally(group, database, database);
    (void)call;
    if (tallies != NULL) redis_reply_integer(group, (int64_t)tallies[database].row_count);
}

/* ---- FLUSHDB and FLUSHALL ---- */

static void flush(struct redis_group *group, const struct redis_call *call, uint8_t first,
                  uint8_t last) {
    const struct value values[] = {value_of_uint(first), value_of_uint(last),
                                   value_of_uint(PAGE_KEYS_MAX)};
    const struct key_statement statement =
        REDIS_STATEMENT("DELETE FROM " REDIS_KEYSPACE " WHERE db >= ? AND db <= ? LIMIT ?", 3);
    if (call->word_count > 2 || (call->word_count == 2 && !slice_is_word(call->words[1], "sync") &&
                                 !slice_is_word(call->words[1], "async"))) {
        redis_reply_error(group, REDIS_SYNTAX_ERROR);
        return;
    }
    for (uint64_t count = PAGE_KEYS_MAX; count == PAGE_KEYS_MAX;) {
        arena_reset(&group->client->scratch);
        const struct key_operation *deletion =
            redis_query(group, statement, values, &group->client->scratch);
        if (deletion == NULL) return;
        count = deletion->row_count;
    }
    for (uint32_t i = 0; i < group->entry_count; i++) {
        struct redis_entry *entry = group->entries[i];
        if (entry->row != NULL || entry->database < first || entry->database > last) continue;
        redis_entry_delete(entry);
        entry->is_dirty = entry->is_stored = false;
    }
    redis_reply_status(group, "OK");
}

void redis_flushdb(struct redis_group *group, const struct redis_call *call) {
    flush(group, call, group->client->database, group->client->database);
}

void redis_flushall(struct redis_group *group, const struct redis_call *call) {
    flush(group, call, 0, REDIS_DATABASE_COUNT - 1);
}
