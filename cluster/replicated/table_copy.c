/* table_copy.c: loads, validates and evicts the copies of fully replicated tables.
 *
 *     empty --> partial <--> loading --> complete
 *                               '------> too large
 *
 * A copy becomes empty again, from any state, when its table or the table's definition changes. A
 * table that was too large is tried again after a minute. table_copy.h has the invariants.
 */
#include "cluster/replicated/table_copy.h"

#include "base/machine.h"
#include "cluster/cluster_private.h"
#include "cluster/replicated/copy_rows.h"

#define COPY_BYTES_MAX (64 * MIB)
/* One scan loads at most this much of a table, which takes about 10 ms (TABLE-COPY-2). */
#define LOAD_BYTES_MAX MIB
#define LOAD_ROWS_MAX  8192
/* Loading a table again and again moves at most 8 MB per second (TABLE-COPY-4). */
#define RELOAD_BYTES_PER_US 8
/* A copy that was not used for this long is evicted for another. With a shorter time, two
 * tables that do not fit together would evict each other all the time. */
#define IDLE_US 60000000
/* The work of adding a row to an index, in the bytes that waiter_count expects. */
#define ENTRY_WORK_BYTES 256

enum copy_state { COPY_EMPTY, COPY_PARTIAL, COPY_LOADING, COPY_COMPLETE, COPY_TOO_LARGE };
static const struct machine_state copy_states[] = {
    [COPY_EMPTY] = {"empty", TO(COPY_PARTIAL)},
    [COPY_PARTIAL] = {"partial", TO(COPY_LOADING) | TO(COPY_EMPTY)},
    [COPY_LOADING] = {"loading",
                      TO(COPY_PARTIAL) | TO(COPY_COMPLETE) | TO(COPY_TOO_LARGE) | TO(COPY_EMPTY)},
    [COPY_COMPLETE] = {"complete", TO(COPY_EMPTY)},
    [COPY_TOO_LARGE] = {"too large", TO(COPY_EMPTY)},
};

struct table_copy {
    struct list_link link; /* In table_copies.used or table_copies.free. */
    struct machine machine;
    uint32_t table_id, schema_version;
    struct copy_rows *rows; /* NULL if the copy is empty or too large. */
    /* The interval of snapshots, with both ends, at which the table has these rows. An empty copy
     * is not loaded at a snapshot below valid_from, because it would be outdated at once. */
    uint64_t valid_from, valid_until;
    uint64_t used_us;
    uint64_t load_at_us; /* When the last load began. Without rows, when the next one may begin. */
};

void table_copies_open(struct table_copies *copies, struct chunk_source *source) {
    *copies = (struct table_copies){0};
    map_open(&copies->by_table, source);
    list_open(&copies->used);
    list_open(&copies->free);
    list_open(&copies->rows);
}

void table_copies_close(struct table_copies *copies) {
    LIST_EACH(link, &copies->rows) copy_rows_close(CONTAINER_OF(link, struct copy_rows, link));
    map_close(&copies->by_table);
}

static uint64_t copies_bytes_max(const struct cluster *cluster) {
    return cluster->options.copy_bytes_max != 0 ? cluster->options.copy_bytes_max : COPY_BYTES_MAX;
}

/* ---- the set of copies ---- */

static void rows_free_if_unused(struct table_copies *copies, struct copy_rows *rows) {
    if (rows->copy != NULL || rows->user_count > 0) return;
    copies->bytes -= copy_rows_bytes(rows);
    list_remove(&rows->link);
    copy_rows_close(rows);
}

void table_copy_give(struct cluster *cluster, struct copy_rows *rows) {
    CHECK(rows->user_count > 0);
    rows->user_count--;
    rows_free_if_unused(&cluster->table_copies, rows);
}

/* Takes the rows from a copy, and moves it to one of the two states without rows. */
static void copy_discard(struct table_copies *copies, struct table_copy *copy,
                         enum copy_state state) {
    struct copy_rows *rows = copy->rows;
    if (copy->machine.state != state) machine_move(&copy->machine, (uint8_t)state);
    if (rows == NULL) return;
    copy->load_at_us += copy_rows_bytes(rows) / RELOAD_BYTES_PER_US;
    copy->rows = NULL;
    rows->copy = NULL;
    rows_free_if_unused(copies, rows);
}

static void copy_remove(struct table_copies *copies, struct table_copy *copy) {
    copy_discard(copies, copy, COPY_EMPTY);
    list_remove(&copy->link);
    list_push_first(&copies->free, &copy->link);
    map_remove(&copies->by_table, copy->table_id);
}

/* Removes the least recently used copy if it is idle, and returns whether it did. */
static bool copies_evict(struct cluster *cluster) {
    struct table_copies *copies = &cluster->table_copies;
    struct list_link *link = list_last(&copies->used);
    if (link == NULL) return false;
    struct table_copy *copy = CONTAINER_OF(link, struct table_copy, link);
    if (cluster->now_us < copy->used_us + IDLE_US) return false;
    copy_remove(copies, copy);
    return true;
}

/* Adds an empty copy. Returns NULL if SNAPSHOT_COPIES_MAX others are in use. */
static struct table_copy *copy_add(struct cluster *cluster, const struct table_definition *table) {
    struct table_copies *copies = &cluster->table_copies;
    if (copies->by_table.count == SNAPSHOT_COPIES_MAX && !copies_evict(cluster)) return NULL;
    struct list_link *link = list_pop_first(&copies->free);
    struct table_copy *copy = link != NULL ? CONTAINER_OF(link, struct table_copy, link)
                                           : arena_new(&cluster->cluster_arena, struct table_copy);
    *copy = (struct table_copy){.table_id = (uint32_t)table->id,
                                .schema_version = (uint32_t)table->schema_version};
    machine_open(&copy->machine, copy_states, COPY_EMPTY);
    list_push_first(&copies->used, &copy->link);
    map_put(&copies->by_table, copy->table_id, copy);
    return copy;
}

/* Returns the copy for this definition of a table, which may be new, and marks it as used. Returns
 * NULL if there can be none, for example because another statement has a newer definition. */
static struct table_copy *copy_use(struct cluster *cluster, const struct table_definition *table) {
    struct table_copies *copies = &cluster->table_copies;
    struct table_copy *copy = map_find(&copies->by_table, table->id);
    if (copy != NULL && copy->schema_version < table->schema_version) {
        copy_remove(copies, copy);
        copy = NULL;
    }
    if (copy == NULL) copy = copy_add(cluster, table);
    if (copy == NULL || copy->schema_version != table->schema_version) return NULL;
    copy->used_us = cluster->now_us;
    list_remove(&copy->link);
    list_push_first(&copies->used, &copy->link);
    return copy;
}

/* ---- validity ---- */

static bool copy_covers(const struct table_copy *copy, uint64_t snapshot) {
    return snapshot >= copy->valid_from && snapshot <= copy->valid_until;
}

struct slice table_copies_list(struct cluster *cluster) {
    struct buffer list = buffer_of(cluster->out->arena);
    LIST_EACH(link, &cluster->table_copies.used) {
        const struct table_copy *copy = CONTAINER_OF(link, struct table_copy, link);
        if (copy->rows == NULL) continue;
        pack_u32(&list, copy->table_id);
        pack_u32(&list, copy->schema_version);
    }
    return buffer_slice(&list);
}

/* Handles the news that the table has the same rows from changed_at up to `snapshot`. If that
 * interval overlaps the copy's, the copy is valid in both. */
static void copy_on_report(struct table_copies *copies, struct table_copy *copy,
                           uint64_t changed_at, uint64_t snapshot) {
    if (changed_at == TABLE_GONE) {
        copy_remove(copies, copy);
    } else if (changed_at > copy->valid_until) {
        copy_discard(copies, copy, COPY_EMPTY);
        copy->valid_from = changed_at;
    } else if (snapshot >= copy->valid_from) {
        copy->valid_from = MIN(copy->valid_from, changed_at);
        copy->valid_until = MAX(copy->valid_until, snapshot);
    }
}

void table_copies_on_snapshot(struct cluster *cluster, const struct snapshot_reply *reply) {
    struct table_copies *copies = &cluster->table_copies;
    struct reader reader = reader_of(reply->changes);
    while (reader_left(&reader) > 0) {
        const uint32_t table_id = reader_u32(&reader);
        const uint64_t changed_at = reader_u64(&reader);
        if (reader.failed) return;
        struct table_copy *copy = map_find(&copies->by_table, table_id);
        if (copy != NULL && copy->rows != NULL)
            copy_on_report(copies, copy, changed_at, reply->snapshot);
    }
}

/* ---- loading ---- */

/* The part of a load that one scan performs. */
struct copy_load {
    struct txn *txn;
    struct copy_builder builder;
    uint64_t bytes_left;
    uint32_t rows_left;
};

/* Adds a row to the copy. Returns FULL if the copies have no memory for it. */
static enum status load_row(struct copy_load *load, struct slice row) {
    struct cluster *cluster = load->txn->cluster;
    struct table_copies *copies = &cluster->table_copies;
    const struct copy_rows *rows = load->builder.rows;
    while (copies->bytes + row.size > copies_bytes_max(cluster))
        if (!copies_evict(cluster)) return STATUS_FULL;
    const uint64_t bytes_before = copy_rows_bytes(rows);
    copy_builder_add(&load->builder, row);
    copies->bytes += copy_rows_bytes(rows) - bytes_before;
    load->bytes_left -= MIN(load->bytes_left, row.size);
    load->rows_left -= MIN(load->rows_left, 1u);
    waiter_count(load->txn->waiter, row.size + ENTRY_WORK_BYTES * load->builder.index_count);
    return STATUS_OK;
}

/* Adds the rows of an open scan. Returns END after the last row of the table, and OK if the load
 * stops before it. */
static enum status load_batches(struct copy_load *load, struct scan *scan) {
    enum status status = STATUS_OK;
    while (status == STATUS_OK && load->builder.rows->copy != NULL) {
        struct scan_batch batch;
        status = scan_next(scan, &batch);
        if (status != STATUS_OK || load->bytes_left == 0 || load->rows_left == 0) break;
        for (uint32_t i = 0; i < batch.count && status == STATUS_OK; i++)
            status = load_row(load, batch.rows[i].bytes);
    }
    return status;
}

/* Reads the next part of the table into `rows`. */
static enum status load_part(struct txn *txn, const struct table *table, struct copy_rows *rows) {
    struct call_arena *call = call_arena_take(txn->cluster);
    struct copy_load load = {txn, copy_builder_of(rows, table, &call->arena), LOAD_BYTES_MAX,
                             cluster_batch_rows(txn->cluster, LOAD_ROWS_MAX)};
    /* The copy serves transactions of other times too, and each scan of it has its own filter. */
    const struct expiry_filter all_rows = {.kind = EXPIRY_ALL_ROWS};
    const struct scan_spec spec = {.table = table,
                                   .expiry = &all_rows,
                                   .position_kind = POSITION_RANGES,
                                   .positions = copy_rows_rest(rows, &call->arena),
                                   .position_count = 1,
                                   .order = SCAN_INDEX_ORDER};
    struct scan *scan;
    enum status status = scan_open_in_shards(txn, &spec, &call->arena, &scan);
    if (status == STATUS_OK) {
        status = load_batches(&load, scan);
        scan_close(scan);
    }
    call_arena_give(txn->cluster, call);
    return status;
}

/* Continues to load a partial copy, and returns the error of the read if it has failed. The copy
 * may be discarded or removed while the fiber waits, which rows->copy then shows. */
static enum status copy_load(struct txn *txn, const struct table *table, struct copy_rows *rows) {
    struct cluster *cluster = txn->cluster;
    machine_move(&rows->copy->machine, COPY_LOADING);
    const enum status status = load_part(txn, table, rows);
    struct table_copy *copy = rows->copy;
    if (copy != NULL && status == STATUS_FULL) {
        copy_discard(&cluster->table_copies, copy, COPY_TOO_LARGE);
        copy->load_at_us = cluster->now_us + IDLE_US;
    } else if (copy != NULL) {
        machine_move(&copy->machine, status == STATUS_END ? COPY_COMPLETE : COPY_PARTIAL);
    }
    return status == STATUS_END || status == STATUS_FULL ? STATUS_OK : status;
}

/* Gives a copy without rows its first, empty part, if a load may begin at this snapshot. */
static void copy_begin(struct cluster *cluster, struct table_copy *copy, const struct table *table,
                       uint64_t snapshot) {
    struct table_copies *copies = &cluster->table_copies;
    if (cluster->now_us < copy->load_at_us || snapshot < copy->valid_from) return;
    if (copy->machine.state == COPY_TOO_LARGE) machine_move(&copy->machine, COPY_EMPTY);
    machine_move(&copy->machine, COPY_PARTIAL);
    copy->rows = copy_rows_open(table, cluster->options.source);
    copy->rows->copy = copy;
    copy->valid_from = copy->valid_until = snapshot;
    copy->load_at_us = cluster->now_us;
    list_push_last(&copies->rows, &copy->rows->link);
    copies->bytes += copy_rows_bytes(copy->rows);
    copies->load_count++;
}

/* ---- scans ---- */

enum copy_use cluster_copy_use(struct cluster *cluster, const struct table *table, uint32_t index) {
    const struct table_definition *definition = table->definition;
    if (!table_is_replicated(definition) || (definition->options & TABLE_HIDDEN) != 0 ||
        table->past != NULL || !copy_has_index(&definition->indexes[index]))
        return COPY_USE_NONE;
    const struct table_copy *copy = map_find(&cluster->table_copies.by_table, definition->id);
    if (copy != NULL && copy->machine.state == COPY_COMPLETE) return COPY_USE_LOCAL;
    if (copy != NULL && copy->machine.state == COPY_TOO_LARGE && cluster->now_us < copy->load_at_us)
        return COPY_USE_TOO_LARGE;
    /* A table needs about as much memory here as in the shard, so a hopeless load never begins. */
    const struct table_statistics *statistics = cluster_statistics(cluster, table);
    const bool is_too_large = statistics != NULL && statistics->bytes > copies_bytes_max(cluster);
    return is_too_large ? COPY_USE_TOO_LARGE : COPY_USE_LOCAL;
}

/* Returns whether a scan sees exactly the rows of its snapshot. Locks, dirty reads and the
 * transaction's own writes exist only in the shard. */
static bool scan_reads_snapshot(struct txn *txn, const struct scan_spec *spec) {
    const struct txn_shard *system = txn_shard_find(txn, SHARD_SYSTEM);
    return spec->lock_mode == LOCK_NONE && !txn_reads_lock(txn) && !txn_reads_dirty(txn) &&
           !txn->omits_lost &&
           (system == NULL || (system->written_tables & txn_table_bit(spec->table)) == 0);
}

enum status table_copy_take(struct txn *txn, const struct scan_spec *spec,
                            struct copy_rows **rows_out) {
    struct cluster *cluster = txn->cluster;
    const struct table_definition *definition = spec->table->definition;
    *rows_out = NULL;
    if (!scan_reads_snapshot(txn, spec) ||
        cluster_copy_use(cluster, spec->table, spec->index) != COPY_USE_LOCAL)
        return STATUS_OK;
    enum status status = txn_need_snapshot(txn);
    if (status != STATUS_OK) return status;
    if (txn->snapshot_schema < definition->creation_version) return STATUS_OLD_SNAPSHOT;
    struct table_copy *copy = copy_use(cluster, definition);
    if (copy == NULL) return STATUS_OK;
    if (copy->rows == NULL) copy_begin(cluster, copy, spec->table, txn->snapshot);
    struct copy_rows *rows = copy->rows;
    if (rows == NULL || !copy_covers(copy, txn->snapshot)) return STATUS_OK;
    rows->user_count++;
    if (copy->machine.state == COPY_PARTIAL) status = copy_load(txn, spec->table, rows);
    if (rows->copy != NULL && rows->copy->machine.state == COPY_COMPLETE)
        *rows_out = rows;
    else
        table_copy_give(cluster, rows);
    return status;
}
