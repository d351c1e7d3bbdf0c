/* participant_join.c: the index searches of co-located joins (row/program/pushed_join.h, K5).
 *
 *   (PARTICIPANT-JOIN-1) An inner row is read in the view of its outer row. Only a snapshot read
 *       may return an outer row unjoined, because the SQL daemon must then see the same inner rows.
 *   (PARTICIPANT-JOIN-2) The key of a search contains the shard key, so all rows that it finds are
 *       in the outer row's bucket. The check of the request's buckets thus covers them (E3a).
 *   (PARTICIPANT-JOIN-3) A prepared or cold inner row stops the scan before the outer row, as if
 *       that row itself were prepared or cold.
 *   (PARTICIPANT-JOIN-4) A request that has waited for the disk too often returns its next outer
 *       row unjoined. A join needs all its rows in one step, but a wait keeps only the blocks that
 *       the attempt has used, and no resident rows. Eviction could thus undo every attempt (L7).
 */
#include "storage/txn/participant_join.h"

#include "base/work_budget.h"
#include "row/program/pushed_join.h"
#include "storage/rows/fragment_cache.h"
#include "storage/txn/long_read.h"
#include "storage/txn/participant_fill.h"

/* A semi-join usually needs only its first candidate, so a search begins with a small batch. */
#define SEARCH_ROWS_FIRST        2
#define SEARCH_ROWS_MAX          32
#define PREFETCHED_KEY_BYTES_MAX 64
static_assert(FRAGMENT_GROUP_KEYS <= FRAGMENT_SEEKS_MAX, "one call seeks a group of keys");
/* A long read that makes progress may wait in each of its steps (PARTICIPANT-JOIN-4). */
#define DISK_WAIT_COUNT_MAX (4 * LONG_READ_STEPS_MAX)

/* One join's search for the rows with a key. */
struct index_search {
    const struct shard_table *table;
    uint32_t ordinal;
    struct buffer key;
    struct slice resume;
    struct fragment_row rows[SEARCH_ROWS_MAX];
    uint32_t row_count, row_at;
    enum scan_result result; /* It tells what follows `rows`. */
    uint32_t writer;         /* The prepared transaction, after SCAN_MUST_WAIT. */
    uint32_t seek_count;
    /* The prefetched ranges, and where each begins in the index. */
    struct buffer ranges;
    struct reader ranges_left;
    struct ordered_cursor *begins;
    uint32_t passed_count;
};

struct participant_join {
    struct pushed_join_reader reader;
    struct position_scan *scan;
    struct pushed_joins joins;
    struct pushed_join_run *run;
    struct index_search *searches;
    uint32_t *examined;                 /* For each join, the live rows that it has found. */
    const struct index_search *stopped; /* The search that has to wait, or NULL. */
    uint32_t entry_work;                /* What the work budget is charged for an index entry. */
    uint32_t outer_count;
};

/* ---- searches ---- */

static bool join_spend(const struct participant_join *join, uint32_t entry_count) {
    return work_budget_spend(program_work(join->scan->program_run),
                             (uint64_t)MAX(entry_count, 1u) * join->entry_work);
}

/* Returns the start of the search's key in the index if it has been prefetched, or else NULL. */
static const struct ordered_cursor *search_take_begin(struct index_search *search) {
    struct pack_range range;
    while (reader_left(&search->ranges_left) > 0 && unpack_range(&search->ranges_left, &range)) {
        const struct ordered_cursor *begin = &search->begins[search->passed_count++];
        if (slice_equal(range.lower, buffer_slice(&search->key))) return begin;
    }
    return NULL;
}

static enum status search_read_batch(struct participant_join *join, struct index_search *search,
                                     const struct ordered_cursor *begin, uint32_t row_capacity) {
    const struct fragment_scan scan = {.fragment = search->table->fragment,
                                       .index = search->ordinal,
                                       .direction = SCAN_FORWARD,
                                       .want = SCAN_VISIBLE,
                                       .range_flags = RANGE_UPPER_PREFIX,
                                       .lower = buffer_slice(&search->key),
                                       .upper = buffer_slice(&search->key),
                                       .view = join->scan->view,
                                       .begin = begin,
                                       .resume = search->resume};
    struct fragment_batch batch = {.rows = search->rows,
                                   .row_capacity = row_capacity,
                                   .examine_max = SEARCH_ROWS_MAX,
                                   .arena = join->scan->run->out->arena};
    search->result = fragment_scan_next(&scan, &batch);
    search->row_count = batch.row_count;
    search->row_at = 0;
    search->resume = batch.resume;
    search->writer = batch.writer;
    return join_spend(join, batch.examined + batch.chain_work) ? STATUS_OK : STATUS_BUSY;
}

/* Looks a whole primary key up in the hash index, which knows only resident rows. */
static enum status search_read_point(struct participant_join *join, struct index_search *search) {
    const struct fragment_key key = fragment_key_of(buffer_slice(&search->key));
    struct version_read read;
    search->row_count = search->row_at = 0;
    search->result = SCAN_END;
    switch (fragment_read(search->table->fragment, &key, &join->scan->view, &read)) {
    case VERSION_ABSENT: break;
    case VERSION_MUST_WAIT:
        search->result = SCAN_MUST_WAIT;
        search->writer = read.writer;
        break;
    case VERSION_VISIBLE: search->rows[search->row_count++].row = version_row(read.version); break;
    }
    return join_spend(join, 1) ? STATUS_OK : STATUS_BUSY;
}

static bool search_set_key(struct index_search *search, const struct value *keys, uint32_t count) {
    const struct key_layout *parts = search->table->layout->parts[search->ordinal];
    search->key.size = 0;
    return key_of_values(parts, keys, count, &search->key) == STATUS_OK &&
           search->key.size <= KEY_ENCODED_BYTES_MAX;
}

static bool search_is_point(const struct index_search *search, uint32_t key_count) {
    return search->ordinal == 0 && key_count == search->table->layout->parts[0]->part_count &&
           !fragment_has_cold_rows(search->table->fragment);
}

static enum status search_seek(struct pushed_join_reader *reader, uint32_t place,
                               const struct value *keys) {
    struct participant_join *join = CONTAINER_OF(reader, struct participant_join, reader);
    struct index_search *search = &join->searches[place];
    const uint32_t key_count = join->joins.items[place].key_count;
    search->resume = SLICE_EMPTY;
    search->seek_count++;
    if (!search_set_key(search, keys, key_count)) return STATUS_BUSY;
    if (search_is_point(search, key_count)) return search_read_point(join, search);
    const enum pushed_join_kind kind = join->joins.items[place].kind;
    const bool wants_one = kind == PUSHED_JOIN_SEMI || kind == PUSHED_JOIN_ANTI;
    return search_read_batch(join, search, search_take_begin(search),
                             wants_one ? SEARCH_ROWS_FIRST : SEARCH_ROWS_MAX);
}

/* Returns whether an inner row lacks a value that the join reads. */
static bool inner_lacks_value(const struct participant_join *join, uint32_t place,
                              struct slice row) {
    if (!row_is_local_stub(row)) return row_is_stub(row);
    const struct pushed_join *pushed = &join->joins.items[place];
    const struct stub stub = stub_open(row);
    for (uint32_t i = 0; i < pushed->column_count; i++)
        if (local_stub_has_cut(&stub, join->reader.layouts[place], pushed->columns[i].column))
            return true;
    return false;
}

static enum status search_next(struct pushed_join_reader *reader, uint32_t place,
                               struct slice *row_out) {
    struct participant_join *join = CONTAINER_OF(reader, struct participant_join, reader);
    struct index_search *search = &join->searches[place];
    const struct expiry_filter *expiry = &join->joins.items[place].index.expiry;
    enum status status = STATUS_OK;
    while (status == STATUS_OK) {
        while (search->row_at < search->row_count) {
            *row_out = search->rows[search->row_at++].row;
            if (expiry_rejects(expiry, reader->layouts[place], *row_out)) continue;
            join->examined[place]++;
            return inner_lacks_value(join, place, *row_out) ? STATUS_BUSY : STATUS_OK;
        }
        if (search->result == SCAN_END) return STATUS_END;
        if (search->result != SCAN_MORE) {
            join->stopped = search;
            return STATUS_BUSY;
        }
        status = search_read_batch(join, search, NULL, SEARCH_ROWS_MAX);
    }
    return status;
}

/* ---- group prefetching (Chen et al., ICDE 2004) ---- */

/* Sets the key for a row of the batch. Returns false unless it consists of short outer values. */
static bool search_set_outer_key(struct index_search *search, const struct pushed_join *pushed,
                                 struct program_batch *batch, uint64_t rows) {
    struct value keys[PUSHED_JOIN_KEY_COUNT_MAX];
    for (uint32_t i = 0; i < pushed->key_count; i++) {
        if (pushed->keys[i] < OPERAND_COLUMN) return false;
        keys[i] = program_batch_values(batch, pushed->keys[i], rows)[rows_first(rows)];
        if (value_is_null(&keys[i]) || keys[i].size > PREFETCHED_KEY_BYTES_MAX) return false;
    }
    return search_set_key(search, keys, pushed->key_count);
}

static void search_prefetch(struct index_search *search, const struct pushed_join *pushed,
                            struct program_batch *batch, uint64_t rows) {
    const struct fragment *fragment = search->table->fragment;
    const bool is_point = search_is_point(search, pushed->key_count);
    search->ranges.size = search->passed_count = 0;
    for (struct ordered_cursor *begins = search->begins; rows != 0;) {
        uint64_t hashes[FRAGMENT_GROUP_KEYS];
        const size_t from = search->ranges.size;
        uint32_t count = 0;
        for (; rows != 0 && count < ARRAY_COUNT(hashes); rows &= rows - 1) {
            if (!search_set_outer_key(search, pushed, batch, rows)) continue;
            const struct slice key = buffer_slice(&search->key);
            hashes[count++] = is_point ? fragment_key_of(key).hash : 0;
            if (!is_point)
                pack_range(&search->ranges, &(struct pack_range){RANGE_UPPER_PREFIX, key, key});
        }
        if (is_point) fragment_read_group_ahead(fragment, hashes, count);
        if (is_point || count == 0) continue;
        const struct slice ranges = buffer_slice(&search->ranges);
        struct fragment_seeks seeks;
        fragment_seek(fragment, search->ordinal, reader_of(slice_part(ranges, from, ranges.size)),
                      &seeks);
        for (uint32_t i = 0; i < count; i++) *begins++ = seeks.begins[i];
    }
    search->ranges_left = reader_of(buffer_slice(&search->ranges));
}

void participant_join_prefetch(struct participant_join *join, uint64_t rows) {
    for (uint32_t i = 0; i < join->joins.count; i++) {
        struct index_search *search = &join->searches[i];
        /* It does not pay if earlier joins drop most of the outer rows. */
        if (search->table != NULL && search->seek_count >= join->outer_count / 3 &&
            !fragment_has_cold_rows(search->table->fragment))
            search_prefetch(search, &join->joins.items[i], join->scan->batch, rows);
    }
}

/* ---- requests ---- */

static enum status search_open(struct participant_join *join, uint32_t place) {
    const struct pushed_join *pushed = &join->joins.items[place];
    const struct pushed_join_index *index = &pushed->index;
    struct index_search *search = &join->searches[place];
    const struct run *run = join->scan->run;
    struct shard_table *table;
    enum status status =
        schema_use(&run->shard->schema, index->table_id, index->schema_version, &table);
    if (status == STATUS_DAMAGED) request_explain_damage(run->shard, run->message, run->out);
    if (status != STATUS_OK) return status;
    *search = (struct index_search){.table = table, .key = buffer_of(run->out->arena)};
    search->ranges = buffer_of(run->out->arena);
    search->begins = arena_alloc(run->out->arena, PROGRAM_BATCH_ROWS * sizeof *search->begins);
    status = table_index_ordinal(table, index->schema_version, index->index_id, &search->ordinal);
    const struct fragment_schema *layout = table->layout;
    const struct key_layout *parts = layout->parts[search->ordinal];
    join->reader.layouts[place] = layout->row;
    if (status == STATUS_OK && parts != NULL && pushed->key_count <= parts->part_count &&
        !layout->is_index_table && expiry_filter_fits(&index->expiry, layout->row))
        return STATUS_OK;
    return table->version > index->schema_version ? STATUS_OLD_SCHEMA : STATUS_INVALID;
}

enum status participant_join_open(struct position_scan *scan, uint32_t *examined_io,
                                  struct participant_join **out) {
    const struct read *read = &scan->run->message->read;
    const struct store_options *options = &scan->run->shard->store->options;
    struct arena *arena = scan->run->out->arena;
    if (read->lock_mode != LOCK_NONE || scan->program == NULL ||
        scan->table->layout->is_index_table)
        return STATUS_INVALID; /* PARTICIPANT-JOIN-1 */
    struct participant_join *join = arena_new(arena, struct participant_join);
    join->reader.seek = search_seek;
    join->reader.next = search_next;
    join->scan = scan;
    join->examined = examined_io;
    join->entry_work = MAX(options->step_work / STEP_ROWS_MAX, 1u);
    enum status status = pushed_joins_decode(read->joins, arena, &join->joins);
    if (status != STATUS_OK) return status;
    join->searches = arena_array(arena, struct index_search, join->joins.count);
    for (uint32_t i = 0; i < join->joins.count && status == STATUS_OK; i++)
        if (join->joins.items[i].hash_table.size == 0) status = search_open(join, i);
    if (status != STATUS_OK) return status;
    *out = join;
    return pushed_join_start(&join->joins, scan->program_run, &join->reader, arena, &join->run);
}

/* Stops the scan before the current outer row (PARTICIPANT-JOIN-3). */
static enum scan_stop join_wait(const struct participant_join *join) {
    const enum scan_result result = join->stopped->result;
    if (result != SCAN_MUST_WAIT)
        return position_scan_miss(join->scan,
                                  result == SCAN_DAMAGED ? STATUS_DAMAGED : STATUS_NOT_CACHED);
    join->scan->waits_for = join->stopped->writer;
    return SCAN_STOP_OUTCOME;
}

static bool join_is_starved(const struct participant_join *join) {
    const struct request *request = join->scan->run->request;
    return request != NULL && request->disk_wait_count >= DISK_WAIT_COUNT_MAX &&
           !join->scan->has_progress;
}

/* Returns the cuts that the joins and the outputs need of an outer row that is a local stub. */
static uint64_t outer_cuts(const struct participant_join *join, struct slice row) {
    const struct row_layout *layout = join->scan->table->layout->row;
    const struct stub stub = stub_open(row);
    uint64_t cuts = fill_accept_cuts(join->scan, row);
    for (uint32_t i = 0; i < stub.cut_count; i++) {
        const uint32_t column = layout->slot_columns[stub_cut_at(&stub, i).slot];
        /* The joins change the parameters, so the outputs may read any part of a value. */
        if (column != ROW_NO_COLUMN &&
            (pushed_join_uses_value(join->run, column) ||
             program_uses_value(join->scan->program, SECTION_OUTPUT, column)))
            cuts |= local_cut_bit(i);
    }
    return cuts;
}

enum scan_stop participant_join_collect(struct participant_join *join, struct slice key,
                                        struct slice row, bool *is_unjoined_out) {
    *is_unjoined_out = row_needs_fetch(row);
    const enum scan_stop stop = row_is_local_stub(row)
                                    ? fill_scanned_row(join->scan, key, outer_cuts(join, row), &row)
                                    : SCAN_STOP_NONE;
    if (*is_unjoined_out || stop != SCAN_STOP_NONE) return stop;
    join->stopped = NULL;
    join->outer_count++;
    const enum status status = pushed_join_collect(join->run, row);
    if (join->stopped != NULL && join->stopped->result == SCAN_MUST_READ && join_is_starved(join))
        join->stopped = NULL; /* PARTICIPANT-JOIN-4 */
    *is_unjoined_out = status == STATUS_BUSY && join->stopped == NULL;
    if (join->stopped != NULL) return join_wait(join);
    if (status == STATUS_OK || status == STATUS_BUSY) return SCAN_STOP_NONE;
    join->scan->status = status;
    return SCAN_STOP_FAILED;
}

struct slice participant_join_examined(const struct participant_join *join) {
    struct buffer counts = buffer_of(join->scan->run->out->arena);
    for (uint32_t i = 0; i < join->joins.count; i++) buffer_append_le32(&counts, join->examined[i]);
    return buffer_slice(&counts);
}

bool participant_join_has_tables(const struct shard *shard, const struct read *read,
                                 struct arena *scratch) {
    struct pushed_joins joins;
    if (read->joins.size == 0) return true;
    if (pushed_joins_decode(read->joins, scratch, &joins) != STATUS_OK) return false;
    for (uint32_t i = 0; i < joins.count; i++) {
        const struct pushed_join_index *index = &joins.items[i].index;
        if (joins.items[i].hash_table.size > 0) continue;
        const struct shard_table *table = schema_peek(&shard->schema, index->table_id);
        if (table == NULL || table->version < index->schema_version) return false;
    }
    return true;
}
