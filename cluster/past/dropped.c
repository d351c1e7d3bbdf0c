/* dropped.c: searches the restore points that precede drops, from the newest to the oldest (H5).
 *
 * Such a point has the dictionary version just below that of its drop.
 */
#include "cluster/past/dropped.h"

#include "cluster/dictionary.h"
#include "cluster/dictionary/reader.h"
#include "cluster/table.h"
#include "row/table/dictionary_drop.h"

struct search {
    struct cluster *cluster;
    struct waiter *waiter;
    const struct past_dropped *wanted;
    struct past *newer; /* The previous point of the search, or NULL for the present. */
};

static struct slice key_numbered(const char *prefix, uint64_t id, struct arena *arena) {
    return slice_of_text(arena_printf(arena, "%s/%010llu", prefix, (unsigned long long)id));
}

/* Reads a value that begins with a version, from `source` or else from the present. Returns
 * NOT_FOUND unless that version follows the point's. */
static enum status drop_read(const struct search *search, const struct past *source,
                             struct slice key, const struct past *point, struct slice *rest_out) {
    struct slice value = SLICE_EMPTY;
    struct arena *arena = search->wanted->arena;
    struct txn *txn =
        source == NULL ? dictionary_reader_open(search->cluster, search->waiter) : NULL;
    const enum status status = txn != NULL ? dictionary_pair_read(txn, key, arena, &value)
                                           : past_pair_read(source, key, arena, &value);
    if (txn != NULL) dictionary_reader_close(txn);
    if (status != STATUS_OK) return status;
    struct reader reader = reader_of(value);
    const uint32_t version = reader_u32(&reader);
    *rest_out = reader_take(&reader, reader_left(&reader));
    return version == schema_version(past_schema(point)) + 1 ? STATUS_OK : STATUS_NOT_FOUND;
}

static enum status database_match(const struct search *search, const struct past *point) {
    struct slice name;
    if (!schema_has_database(past_schema(point), search->wanted->database)) return STATUS_NOT_FOUND;
    const enum status status =
        drop_read(search, search->newer, DICTIONARY_KEY_LAST_DROP, point, &name);
    if (status != STATUS_OK) return status;
    return slice_equal(name, search->wanted->database) ? STATUS_OK : STATUS_NOT_FOUND;
}

static enum status table_match(const struct search *search, const struct past *point) {
    const struct past_dropped *wanted = search->wanted;
    const struct table *table = schema_table(past_schema(point), wanted->database, wanted->table);
    if (table == NULL) return STATUS_NOT_FOUND;
    const struct table_definition *definition = table->definition;
    const struct schema *later =
        search->newer != NULL ? past_schema(search->newer) : wanted->present;
    /* A rebuild drops the old form of a table, and a table that stays may lose all partitions. */
    if (definition->shadow != NULL || (definition->options & TABLE_FROZEN) != 0 ||
        schema_table_by_id(later, definition->id) != NULL)
        return STATUS_NOT_FOUND;
    struct physical_table first = {0};
    struct slice rest;
    (void)table_next_physical(definition, &first);
    return drop_read(search, NULL, key_numbered("drop", first.id, wanted->arena), point, &rest);
}

enum status past_open_dropped(struct cluster *cluster, struct waiter *waiter,
                              const struct past_dropped *wanted, struct past **past_out) {
    struct search search = {cluster, waiter, wanted, NULL};
    struct past_list list;
    enum status status = past_list(cluster, waiter, wanted->arena, &list);
    if (status != STATUS_OK) return status;
    status = STATUS_NOT_FOUND;
    for (uint32_t i = list.point_count; i-- > 0 && status == STATUS_NOT_FOUND;) {
        struct past *point;
        if (!list.points[i].precedes_drop) continue;
        status = past_open(cluster, waiter, &list.points[i], &point);
        if (status != STATUS_OK) break;
        const struct arena_mark mark = arena_mark(wanted->arena);
        status =
            wanted->table.size > 0 ? table_match(&search, point) : database_match(&search, point);
        arena_release(wanted->arena, &mark);
        past_close(search.newer);
        search.newer = point;
    }
    if (status == STATUS_OK)
        *past_out = search.newer;
    else
        past_close(search.newer);
    return status == STATUS_SNAPSHOT_ENDED ? STATUS_NOT_FOUND : status;
}

enum status past_check_database(struct cluster *cluster, struct waiter *waiter,
                                const struct past *past, struct slice database,
                                struct arena *arena) {
    const struct slice key =
        slice_of_text(arena_printf(arena, "database/%s", arena_text(arena, database)));
    struct slice value = SLICE_EMPTY;
    struct txn *txn = dictionary_reader_open(cluster, waiter);
    const enum status status = dictionary_pair_read(txn, key, arena, &value);
    dictionary_reader_close(txn);
    const bool is_same = value.size >= sizeof(uint32_t) &&
                         load_le32(value.data) <= schema_version(past_schema(past));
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
