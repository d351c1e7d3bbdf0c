/* dropped.c: searches the restore points that precede drops, from the newest to the oldest (H5).
 *
 * Such a point has the dictionary version just below that of its drop. Loading a point's whole
 * dictionary takes long if there are many tables, so a few pairs rule most points out first.
 */
#include "cluster/past/dropped.h"

#include "base/grow.h"
#include "cluster/cluster_private.h"
#include "cluster/dictionary.h"
#include "cluster/dictionary/reader.h"
#include "cluster/table.h"
#include "row/table/dictionary_drop.h"
#include "row/table/dictionary_table.h"

/* A change that has dropped more tables is examined in its whole dictionary. */
#define LOOKUPS_MAX 32

struct drop {
    uint32_t table_id, version;
};

struct search {
    struct cluster *cluster;
    struct waiter *waiter;
    const struct past_dropped *wanted;
    struct past_list list;
    struct drop *drops; /* The dropped tables that the shards still keep. */
    uint32_t drop_count, drop_capacity;
};

static struct slice key_numbered(const char *prefix, uint64_t id, struct arena *arena) {
    return slice_of_text(arena_printf(arena, "%s/%010llu", prefix, (unsigned long long)id));
}

/* Reads a value of the dictionary at a point, or in the present if `point` is NULL. */
static enum status pair_read(const struct search *search, const struct past_point *point,
                             struct slice key, struct slice *value_out) {
    struct arena *arena = search->wanted->arena;
    enum status status;
    *value_out = SLICE_EMPTY;
    if (point == NULL) {
        struct txn *txn = dictionary_reader_open(search->cluster, search->waiter);
        status = dictionary_pair_read(txn, key, arena, value_out);
        dictionary_reader_close(txn);
        return status;
    }
    struct past *past;
    status = past_open_pairs(search->cluster, search->waiter, point, &past);
    if (status == STATUS_OK) status = past_pair_read(past, key, arena, value_out);
    past_close(past);
    return status;
}

/* ---- databases ---- */

static bool has_finished_table(const struct past_dropped *wanted, const struct schema *schema) {
    struct slice name;
    for (struct schema_cursor at = {0}; schema_next_table(schema, wanted->database, &at, &name);)
        if (!slice_has_prefix(name, wanted->staging_prefix)) return true;
    return false;
}

/* Goes back through the dropped databases, by the past values of DICTIONARY_KEY_LAST_DROP. */
static enum status database_search(const struct search *search, struct past **past_out) {
    const struct past_point *tableless = NULL;
    struct slice last;
    enum status status = pair_read(search, NULL, DICTIONARY_KEY_LAST_DROP, &last);
    for (uint32_t i = search->list.point_count; i-- > 0 && status == STATUS_OK && last.size > 0;) {
        const struct past_point *point = &search->list.points[i];
        struct reader reader = reader_of(last);
        const uint32_t version = reader_u32(&reader);
        if (!point->precedes_drop || point->version >= version) continue;
        if (point->version + 1 == version &&
            slice_equal(reader_take(&reader, reader_left(&reader)), search->wanted->database)) {
            status = past_open(search->cluster, search->waiter, point, past_out);
            if (status != STATUS_OK) break;
            if (has_finished_table(search->wanted, past_schema(*past_out))) return STATUS_OK;
            past_close(*past_out);
            if (tableless == NULL) tableless = point;
        }
        status = pair_read(search, point, DICTIONARY_KEY_LAST_DROP, &last);
    }
    if (tableless != NULL && (status == STATUS_OK || status == STATUS_SNAPSHOT_ENDED))
        return past_open(search->cluster, search->waiter, tableless, past_out);
    return status == STATUS_OK ? STATUS_NOT_FOUND : status;
}

/* ---- tables ---- */

/* The value of a dropped column, or of a table that was never visible, ends with a further byte. */
static enum status drop_take(void *context, struct slice key, struct slice value) {
    struct search *search = context;
    if (value.size == 0 || value.size % sizeof(uint32_t) != 0) return STATUS_OK;
    search->drops = array_grow(search->wanted->arena, search->drops, search->drop_count,
                               &search->drop_capacity, sizeof *search->drops);
    search->drops[search->drop_count++] =
        (struct drop){(uint32_t)dictionary_key_number(key), load_le32(value.data)};
    return STATUS_OK;
}

static enum status drops_read(struct search *search) {
    struct arena *arena = search->wanted->arena;
    const struct table *table =
        schema_table_decode(search->cluster->schemas.newest,
                            dictionary_table_encoded(DICTIONARY_TABLE_ID, arena), arena);
    struct txn *txn = dictionary_reader_open(search->cluster, search->waiter);
    const enum status status = dictionary_pairs_visit(
        txn, DICTIONARY_DROP_PREFIX, &(struct pair_search){table, arena, drop_take, search});
    dictionary_reader_close(txn);
    return status;
}

/* Returns NOT_FOUND if the change after the point has certainly dropped only other tables. A
 * partition has no pair of its own, so its name is unknown here. */
static enum status names_match(const struct search *search, const struct past_point *point) {
    const struct past_dropped *wanted = search->wanted;
    for (uint32_t i = 0, lookup_count = 0; i < search->drop_count; i++) {
        struct slice value;
        struct table_head head;
        if (search->drops[i].version != point->version + 1) continue;
        if (++lookup_count > LOOKUPS_MAX) return STATUS_OK;
        enum status status = pair_read(
            search, point, key_numbered("table", search->drops[i].table_id, wanted->arena), &value);
        if (status != STATUS_OK || value.size <= TABLE_VALUE_HEAD_BYTES) return status;
        status = table_read_head(slice_part(value, TABLE_VALUE_HEAD_BYTES, value.size), &head);
        if (status != STATUS_OK ||
            (slice_equal(head.database, wanted->database) && slice_equal(head.name, wanted->table)))
            return status;
    }
    return STATUS_NOT_FOUND;
}

/* `newer` is the next point before a drop, or NULL for the present. */
static enum status table_match(const struct search *search, const struct past *past,
                               const struct past_point *newer) {
    const struct past_dropped *wanted = search->wanted;
    const struct table *table = schema_table(past_schema(past), wanted->database, wanted->table);
    /* A rebuild drops the old form of a table. */
    if (table == NULL || table->definition->shadow != NULL ||
        (table->definition->options & TABLE_FROZEN) != 0)
        return STATUS_NOT_FOUND;
    struct physical_table first = {0};
    bool is_dropped = false;
    (void)table_next_physical(table->definition, &first);
    for (uint32_t i = 0; i < search->drop_count; i++)
        is_dropped |= search->drops[i].table_id == first.id &&
                      search->drops[i].version == schema_version(past_schema(past)) + 1;
    if (!is_dropped) return STATUS_NOT_FOUND;
    /* A table that stays may lose all its partitions. */
    struct slice later;
    const enum status status = pair_read(
        search, newer, key_numbered("table", table->definition->id, wanted->arena), &later);
    return status == STATUS_OK && later.size > 0 ? STATUS_NOT_FOUND : status;
}

static enum status table_search(struct search *search, struct past **past_out) {
    const struct past_point *newer = NULL;
    enum status status = drops_read(search);
    if (status != STATUS_OK) return status;
    status = STATUS_NOT_FOUND;
    for (uint32_t i = search->list.point_count; i-- > 0 && status == STATUS_NOT_FOUND;) {
        const struct past_point *point = &search->list.points[i];
        if (!point->precedes_drop) continue;
        const struct arena_mark mark = arena_mark(search->wanted->arena);
        *past_out = NULL;
        status = names_match(search, point);
        if (status == STATUS_OK)
            status = past_open(search->cluster, search->waiter, point, past_out);
        if (status == STATUS_OK) status = table_match(search, *past_out, newer);
        if (status != STATUS_OK) past_close(*past_out);
        arena_release(search->wanted->arena, &mark);
        newer = point;
    }
    return status;
}

enum status past_open_dropped(struct cluster *cluster, struct waiter *waiter,
                              const struct past_dropped *wanted, struct past **past_out) {
    struct search search = {.cluster = cluster, .waiter = waiter, .wanted = wanted};
    enum status status = past_list(cluster, waiter, wanted->arena, &search.list);
    if (status == STATUS_OK)
        status = wanted->table.size > 0 ? table_search(&search, past_out)
                                        : database_search(&search, past_out);
    return status == STATUS_SNAPSHOT_ENDED ? STATUS_NOT_FOUND : status;
}

/* ---- single pairs ---- */

enum status past_check_database(struct cluster *cluster, struct waiter *waiter, uint32_t version,
                                struct slice database, struct arena *arena) {
    const struct search search = {
        .cluster = cluster, .waiter = waiter, .wanted = &(struct past_dropped){.arena = arena}};
    const struct slice key =
        slice_of_text(arena_printf(arena, "database/%s", arena_text(arena, database)));
    struct slice value;
    const enum status status = pair_read(&search, NULL, key, &value);
    const bool is_same = value.size >= sizeof(uint32_t) && load_le32(value.data) <= version;
    return status == STATUS_OK && !is_same ? STATUS_NOT_FOUND : status;
}

enum status past_next_index_id(const struct past *past, const struct table *table,
                               struct arena *arena, uint32_t *id_out) {
    struct slice value = SLICE_EMPTY;
    const enum status status =
        past_pair_read(past, key_numbered("table", table->definition->id, arena), arena, &value);
    struct reader reader = reader_of(value);
    (void)reader_u32(&reader); /* The version. */
    *id_out = reader_u32(&reader);
    return status == STATUS_OK && reader.failed ? STATUS_SNAPSHOT_ENDED : status;
}
