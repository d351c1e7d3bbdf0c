/* point.c: opens a restore point, with the dictionary that it contains (H3).
 *
 * The dictionary is a table of the system shard (V7), so it has a history like any other table.
 * Most points have the present version, and then cost one lookup.
 */
#include "cluster/cluster_private.h"
#include "cluster/dictionary/reader.h"
#include "cluster/past/dropped.h"
#include "cluster/past/table_past.h"
#include "cluster/txn/txn.h"
#include "row/table/dictionary_table.h"

/* It lives in the arena of its transaction, which reports the point as being read. */
struct past {
    struct txn *txn;
    struct past_point point;
    struct schema *schema;
};

/* ---- tables ---- */

/* Returns a definition in which the planner sees only the indexes that the shards still have. */
static const struct table_definition *without_lost_indexes(const struct table_definition *then,
                                                           const struct table *now,
                                                           struct arena *arena) {
    struct table_definition *copy = arena_new(arena, struct table_definition);
    struct index_definition *indexes =
        arena_array(arena, struct index_definition, then->index_count);
    *copy = *then;
    copy->indexes = memcpy(indexes, then->indexes, then->index_count * sizeof *indexes);
    for (uint32_t i = 1; i < then->index_count; i++) {
        const struct index_definition *kept =
            now == NULL ? NULL : table_secondary_index(now->definition, indexes[i].id);
        if (kept == NULL || kept->state != INDEX_PUBLIC) indexes[i].is_invisible = true;
    }
    return copy;
}

const struct table *past_table_changed_by(const struct past *past, const struct table *table,
                                          struct past_commit commit, struct arena *arena) {
    const struct table_definition *then = table->definition;
    const struct table *now = schema_table_by_id(past->txn->cluster->schemas.newest, then->id);
    struct table_past *view = arena_new(arena, struct table_past);
    *view = (struct table_past){.snapshot = past->point.timestamp,
                                .fence = past->txn->fence,
                                .time_us = past->point.time_us,
                                .is_altered = now == NULL || now->definition->schema_version !=
                                                                 then->schema_version,
                                .changed_by = commit};
    struct schema_table *copy = arena_new(arena, struct schema_table);
    *copy = (struct schema_table){.table = *table,
                                  .index_tables = schema_table_of(table)->index_tables};
    copy->table.past = view;
    if (view->is_altered) copy->table.definition = without_lost_indexes(then, now, arena);
    return &copy->table;
}

const struct table *past_table(const struct past *past, const struct table *table,
                               struct arena *arena) {
    return past_table_changed_by(past, table, (struct past_commit){0}, arena);
}

void table_past_fill_read(const struct table_past *past, struct message *message) {
    struct read *read = &message->read;
    message->header.fence = past->fence;
    read->snapshot = past->snapshot;
    read->is_past = true;
    read->is_dirty = false;
    if (past->is_altered) read->expiry_kind = EXPIRY_ALL_ROWS;
    read->changed_at = past->changed_by.timestamp;
    for (uint32_t i = 0; i < past->changed_by.position_count; i++)
        if (past->changed_by.positions[i].shard == message->header.shard)
            read->changed_position = past->changed_by.positions[i].position;
}

/* ---- the dictionary ---- */

static enum status schema_take_pair(void *schema, struct slice key, struct slice value) {
    return schema_add_pair(schema, key, value);
}

static enum status version_take_pair(void *version_out, struct slice key, struct slice value) {
    struct reader counters = reader_of(value);
    if (slice_equal(key, DICTIONARY_KEY_COUNTERS)) *(uint32_t *)version_out = reader_u32(&counters);
    return STATUS_OK;
}

static enum status past_load_schema(struct past *past, struct arena *arena) {
    const struct slice prefixes[] = {SLICE_LITERAL("database/"), SLICE_LITERAL("table/"),
                                     SLICE_LITERAL("object/")};
    struct schemas *schemas = &past->txn->cluster->schemas;
    const struct table *table =
        past_table(past, schema_table_by_id(schemas->newest, DICTIONARY_TABLE_ID), arena);
    struct schema *held = schema_share(schemas->newest); /* `table` points into it. */
    uint32_t version = 0;
    enum status status =
        dictionary_pairs_visit(past->txn, DICTIONARY_KEY_COUNTERS,
                               &(struct pair_search){table, arena, version_take_pair, &version});
    if (status == STATUS_OK && version == 0) status = STATUS_SNAPSHOT_ENDED;
    if (status == STATUS_OK) past->schema = schemas_share_version(schemas, version);
    if (status == STATUS_OK && past->schema == NULL) {
        past->schema = schemas_begin_old(schemas);
        for (size_t i = 0; i < ARRAY_COUNT(prefixes) && status == STATUS_OK; i++)
            status = dictionary_pairs_visit(
                past->txn, prefixes[i],
                &(struct pair_search){table, arena, schema_take_pair, past->schema});
        if (status == STATUS_OK) schemas_end_old(past->schema, version);
    }
    schema_release(past->txn->cluster, held);
    return status;
}

struct wanted_pair {
    struct slice key;
    struct buffer value;
};

static enum status wanted_take_pair(void *context, struct slice key, struct slice value) {
    struct wanted_pair *wanted = context;
    if (slice_equal(key, wanted->key)) buffer_append(&wanted->value, value);
    return STATUS_OK;
}

enum status past_pair_read(const struct past *past, struct slice key, struct arena *arena,
                           struct slice *value_out) {
    const struct table *table =
        schema_table_decode(past->txn->cluster->schemas.newest,
                            dictionary_table_encoded(DICTIONARY_TABLE_ID, arena), arena);
    struct wanted_pair wanted = {key, buffer_of(arena)};
    const enum status status = dictionary_pairs_visit(
        past->txn, key,
        &(struct pair_search){past_table(past, table, arena), arena, wanted_take_pair, &wanted});
    *value_out = buffer_slice(&wanted.value);
    return status;
}

/* ---- opening and closing ---- */

enum status past_open_pairs(struct cluster *cluster, struct waiter *waiter,
                            const struct past_point *point, struct past **past_out) {
    struct txn *txn = dictionary_reader_open(cluster, waiter);
    *past_out = NULL;
    /* The reads need the fence of a fresh snapshot, as those of a backup do (LEASE-2). */
    enum status status = txn_need_snapshot(txn);
    if (status == STATUS_OK && point->timestamp > txn->snapshot) status = STATUS_SNAPSHOT_ENDED;
    if (status != STATUS_OK) {
        dictionary_reader_close(txn);
        return status;
    }
    snapshot_go_back(txn, point->timestamp);
    *past_out = arena_new(&txn->txn_arena, struct past);
    **past_out = (struct past){.txn = txn, .point = *point};
    return STATUS_OK;
}

enum status past_open(struct cluster *cluster, struct waiter *waiter,
                      const struct past_point *point, struct past **past_out) {
    enum status status = past_open_pairs(cluster, waiter, point, past_out);
    if (status != STATUS_OK) return status;
    struct call_arena *call = call_arena_take(cluster);
    status = past_load_schema(*past_out, &call->arena);
    call_arena_give(cluster, call);
    if (status != STATUS_OK) {
        past_close(*past_out);
        *past_out = NULL;
    }
    return status;
}

void past_close(struct past *past) {
    if (past == NULL) return;
    struct txn *txn = past->txn;
    if (past->schema != NULL) schema_release(txn->cluster, past->schema);
    arena_reset(&txn->txn_arena);
    dictionary_reader_close(txn);
}

const struct past_point *past_point_of(const struct past *past) { return &past->point; }

const struct schema *past_schema(const struct past *past) { return past->schema; }
