/* exec/loose_scan.c: the loose index scan, which reads the ends of each run of index entries with
 * an equal prefix. plan/loose_scan.c says when that is enough.
 *
 * Usually the shards make the seeks (storage/txn/participant_skip.c). One scan then returns each
 * shard's first matching row of every run, and a backward scan returns the last rows.
 *
 * Where they cannot (EXEC-SKIP-3), the scan works in rounds. A round finds some prefixes, each by a
 * seek past the one before. It then reads the first matching row of all their ranges with one
 * request to each shard, and the last rows with another.
 *
 *   NEW --> SEEKING --> FIRST_ROWS --> LAST_ROWS --> SEEKING ..
 *              +--> REST --> DONE
 *
 * If the rounds find far more prefixes than the planner estimated, the rest of the index is read in
 * full, which bounds the loss. The whole index is read where plain reads take locks (SERIALIZABLE),
 * because a prefix could otherwise be inserted between two seeks.
 *
 * A streamed scan (PLAN-LOOSE-SCAN-3) makes one pass in the plan's direction, with requests that
 * start small. If the shards cannot seek, it reads every entry until its consumer stops.
 */
#include "base/grow.h"
#include "row/format/key.h"
#include "sql/exec/execution.h"

/* The scan finds key prefixes in rounds, one seek for each prefix, and then reads their rows. The
 * first round has only this many seeks if a LIMIT may stop the scan. */
#define ROUND_SEEKS_FIRST 8
#define ROUND_SEEKS_MAX   128
/* The scan stops seeking for more key prefixes, and reads their rows, once it has collected this
 * many key ranges. */
#define ROUND_RANGES_MAX 1024
#define SEEK_RANGES_MAX  16

/* The phase of a loose index scan. In the phases LOOSE_FIRST_ROWS, LOOSE_LAST_ROWS and LOOSE_REST,
 * the open scan returns the first row of each range, the last row of each range, or all remaining
 * rows of the index. */
enum loose_state {
    LOOSE_NEW,
    LOOSE_SEEKING,
    LOOSE_FIRST_ROWS,
    LOOSE_LAST_ROWS,
    LOOSE_REST,
    LOOSE_DONE
};

struct loose_stage {
    struct stage stage;
    enum loose_state state;
    struct arena *run_arena, *round_arena;
    struct access_list rest;  /* the ranges of the path that lie after the last prefix found */
    struct buffer rest_lower; /* holds the lower bound of the first range in `rest` */
    /* the key ranges of the prefixes that the latest round of seeks has found */
    struct access_list ranges;
    uint32_t range_capacity;
    uint64_t seek_count;
    /* If the shards make the seeks, the parts of a prefix, and the packed ranges that they read
     * under each prefix. Otherwise prefix_parts is 0. */
    uint32_t prefix_parts;
    struct slice suffixes;
    struct scan *scan; /* NULL if no scan is open */
    struct scan_batch batch;
    uint32_t at;
};

/* ---- seeking ---- */

static void rest_drop(struct loose_stage *self, uint32_t count) {
    self->rest.items += count;
    self->rest.count -= count;
}

/* Removes from self->rest all keys up to the last one that begins with the prefix in `points`. */
static enum status rest_skip(struct loose_stage *self, const struct access_interval *points) {
    const struct plan_scan *plan = self->stage.node->scan;
    const uint32_t count = plan->loose->prefix_count;
    struct value *values = arena_array(self->round_arena, struct value, count);
    for (uint32_t i = 0; i < count; i++)
        values[i] = points[i].low != NULL ? points[i].low->value : value_null();
    struct buffer prefix = buffer_of(self->round_arena);
    enum status status =
        key_of_values(plan->path->table->index_keys[plan->path->index], values, count, &prefix);
    if (status != STATUS_OK) return status;
    const struct slice next = key_successor(buffer_slice(&prefix), self->round_arena);
    if (next.size == 0) rest_drop(self, self->rest.count);
    while (self->rest.count > 0 && !self->rest.items[0].has_no_upper &&
           slice_compare(self->rest.items[0].upper, next) <= 0)
        rest_drop(self, 1);
    if (self->rest.count == 0 || slice_compare(self->rest.items[0].lower, next) >= 0)
        return STATUS_OK;
    self->rest_lower.size = 0;
    buffer_append(&self->rest_lower, next);
    self->rest.items[0].lower = buffer_slice(&self->rest_lower);
    return STATUS_OK;
}

/* Appends the key ranges of `path` to self->ranges. They are not merged with adjacent ones, because
 * the scan returns only one row per range. */
static enum status ranges_append(struct loose_stage *self, struct execution *execution,
                                 const struct access_path *path) {
    struct access_list list, *ranges = &self->ranges;
    enum status status = self->prefix_parts > 0
                             ? access_find_suffixes(path, self->prefix_parts, execution->eval,
                                                    self->round_arena, &list)
                             : access_find(path, execution->eval, self->round_arena, &list);
    for (uint32_t i = 0; status == STATUS_OK && i < list.count; i++) {
        ranges->items = array_grow(self->round_arena, ranges->items, ranges->count,
                                   &self->range_capacity, sizeof *ranges->items);
        ranges->items[ranges->count++] = list.items[i];
    }
    return status;
}

/* Appends two ranges for the aggregated column, one for NULL and one for all other values. MIN
 * ignores NULLs, but a group that has only NULLs must still be returned. */
static enum status ranges_append_split(struct loose_stage *self, struct execution *execution,
                                       struct access_path *path) {
    const struct index_definition *index = &path->table->definition->indexes[path->index];
    const uint32_t part = path->part_count++;
    const bool falls = (index->parts[part].flags & INDEX_PART_DESCENDING) != 0;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < 2 && status == STATUS_OK; i++) {
        bool is_null = (i == 0) != falls;
        struct access_interval interval = {.flags = is_null ? ACCESS_IS_NULL : ACCESS_NOT_NULL};
        path->parts[part] = (struct access_part){.intervals = &interval, .interval_count = 1};
        status = ranges_append(self, execution, path);
    }
    return status;
}

/* Appends the ranges under one prefix. If `points` is NULL, their keys lack the prefix. */
static enum status ranges_add_prefix(struct loose_stage *self, struct execution *execution,
                                     struct access_interval *points) {
    const struct plan_loose_scan *loose = self->stage.node->scan->loose;
    struct access_path path = *loose->suffix;
    path.kind = ACCESS_RANGE;
    path.part_count = MAX(path.part_count, loose->prefix_count);
    path.parts = arena_array(self->round_arena, struct access_part, path.part_count + 1);
    for (uint32_t i = 0; i < path.part_count; i++) {
        path.parts[i] = loose->suffix->parts[i];
        if (i >= loose->prefix_count || points == NULL) continue;
        path.parts[i] =
            (struct access_part){.intervals = &points[i], .interval_count = 1, .is_points = 1};
    }
    return loose->splits_nulls ? ranges_append_split(self, execution, &path)
                               : ranges_append(self, execution, &path);
}

static enum status seek_prefix(struct loose_stage *self, struct execution *execution) {
    const struct plan_scan *plan = self->stage.node->scan;
    const uint32_t count = plan->loose->prefix_count;
    struct access_list first = self->rest;
    first.count = MIN(first.count, (uint32_t)SEEK_RANGES_MAX);
    struct access_interval *points = arena_array(self->round_arena, struct access_interval, count);
    const struct index_seek seek = {plan->path, &first, self->round_arena};
    enum status status = exec_index_seek(execution, &seek, count, points);
    self->seek_count++;
    if (status == STATUS_END) {
        rest_drop(self, first.count);
        return exec_yield(execution);
    }
    if (status != STATUS_OK) return status;
    if (rest_skip(self, points) == STATUS_OK) return ranges_add_prefix(self, execution, points);
    self->seek_count = UINT64_MAX; /* the prefix cannot be encoded, so read the rest in full */
    return STATUS_OK;
}

static bool may_seek(const struct loose_stage *self) {
    return self->rest.count > 0 && self->seek_count < self->stage.node->scan->loose->seeks_max;
}

/* ---- reading ---- */

static enum status read_begin(struct loose_stage *self, struct execution *execution,
                              enum loose_state state) {
    struct plan_scan plan = *self->stage.node->scan;
    struct access_list *list = state == LOOSE_REST ? &self->rest : &self->ranges;
    self->state = state;
    if (list->count == 0) return STATUS_OK;
    plan.is_whole_statement = 0;
    plan.is_one_enough = state != LOOSE_REST;
    plan.is_descending |= state == LOOSE_LAST_ROWS;
    if (plan.is_descending) access_reverse(list);
    struct access_positions positions;
    access_pack(list, self->round_arena, &positions);
    struct scan_run run = {
        .positions = &positions, .order = SCAN_INDEX_ORDER, .arena = self->round_arena};
    if (plan.is_streamed && self->stage.expected_rows > 0)
        run.first_rows = self->stage.expected_rows + EXPECTED_ROWS_MORE;
    if (self->prefix_parts > 0) {
        run.prefix_parts = (uint8_t)self->prefix_parts;
        run.suffixes = self->suffixes;
        run.reads_ahead = exec_may_read_ahead(execution, self->stage.node, plan.bound);
    }
    enum status status = exec_scan_start(execution, &plan, &run, &self->scan);
    if (status != STATUS_OK) self->scan = NULL;
    return status;
}

static enum status round_begin(struct loose_stage *self, struct execution *execution) {
    arena_reset(self->round_arena);
    if (!may_seek(self)) return read_begin(self, execution, LOOSE_REST);
    self->ranges = (struct access_list){.kind = ACCESS_RANGE};
    self->range_capacity = 0;
    bool is_short = self->seek_count == 0 && self->stage.node->may_stop_early;
    for (uint32_t left = is_short ? ROUND_SEEKS_FIRST : ROUND_SEEKS_MAX;
         left > 0 && may_seek(self) && self->ranges.count < ROUND_RANGES_MAX; left--) {
        enum status status = seek_prefix(self, execution);
        if (status != STATUS_OK) return status;
    }
    return read_begin(self, execution, LOOSE_FIRST_ROWS);
}

/* Reads all of self->rest in one round, in which the shards find the prefixes. */
static enum status round_begin_in_shards(struct loose_stage *self, struct execution *execution) {
    arena_reset(self->round_arena);
    self->ranges = (struct access_list){.kind = ACCESS_RANGE};
    self->range_capacity = 0;
    const enum status status = ranges_add_prefix(self, execution, NULL);
    if (status != STATUS_OK) return status;
    struct access_positions suffixes;
    access_pack(&self->ranges, self->round_arena, &suffixes);
    self->suffixes = suffixes.packed;
    if (suffixes.count > 0) self->ranges = self->rest;
    self->rest.count = 0;
    return read_begin(self, execution, LOOSE_FIRST_ROWS);
}

static enum status run_begin(struct loose_stage *self, struct execution *execution) {
    const struct plan_scan *plan = self->stage.node->scan;
    arena_reset(self->run_arena);
    self->rest_lower = buffer_of(self->run_arena);
    self->seek_count =
        plan->is_streamed || txn_reads_lock(execution->context->txn) ? UINT64_MAX : 0;
    self->state = LOOSE_SEEKING;
    self->prefix_parts = exec_shards_skip(execution, plan) ? plan->loose->prefix_count : 0;
    const enum status status =
        access_find(plan->path, execution->eval, self->run_arena, &self->rest);
    if (status != STATUS_OK || self->prefix_parts == 0) return status;
    return round_begin_in_shards(self, execution);
}

/* Moves to the next state after a scan has ended. Returns STATUS_END when the whole index has been
 * covered. */
static enum status advance(struct loose_stage *self, struct execution *execution) {
    switch (self->state) {
    case LOOSE_NEW: return run_begin(self, execution);
    case LOOSE_FIRST_ROWS:
        if (self->stage.node->scan->loose->reads_last)
            return read_begin(self, execution, LOOSE_LAST_ROWS);
        return round_begin(self, execution);
    case LOOSE_SEEKING:
    case LOOSE_LAST_ROWS: return round_begin(self, execution);
    case LOOSE_REST:
    case LOOSE_DONE: self->state = LOOSE_DONE; return STATUS_END;
    }
    UNREACHABLE();
}

static void loose_close(struct stage *stage, struct execution *execution) {
    (void)execution;
    struct loose_stage *self = (struct loose_stage *)stage;
    if (self->scan != NULL) scan_close(self->scan);
    self->scan = NULL;
    self->at = self->batch.count = 0;
}

static enum status batch_fetch(struct loose_stage *self, struct execution *execution) {
    if (self->scan == NULL) return advance(self, execution);
    self->at = self->batch.count = 0;
    enum status status = scan_poll(self->scan, &self->batch);
    if (status == STATUS_OK)
        return self->stage.node->scan->is_streamed ? exec_check_budget(execution) : STATUS_OK;
    loose_close(&self->stage, execution);
    return status == STATUS_END ? STATUS_OK : exec_report_failure(execution, status);
}

static enum status loose_next(struct stage *stage, struct execution *execution) {
    struct loose_stage *self = (struct loose_stage *)stage;
    const struct plan_scan *plan = stage->node->scan;
    enum status status = STATUS_OK;
    while (status == STATUS_OK) {
        if (self->at == self->batch.count) {
            status = batch_fetch(self, execution);
            continue;
        }
        bool passes;
        status = exec_load_row(execution, plan, self->batch.rows[self->at++].bytes, &passes);
        if (status != STATUS_OK || passes) return status;
        status = exec_yield(execution);
    }
    return status;
}

static void loose_rewind(struct stage *stage, struct execution *execution) {
    loose_close(stage, execution);
    ((struct loose_stage *)stage)->state = LOOSE_NEW;
}

struct stage *exec_loose_scan_open(struct execution *execution, const struct plan_node *node) {
    struct loose_stage *self = arena_new(execution->arena, struct loose_stage);
    self->stage = (struct stage){
        .node = node, .next = loose_next, .rewind = loose_rewind, .close = loose_close};
    self->run_arena = exec_arena_open(execution);
    self->round_arena = exec_arena_open(execution);
    return &self->stage;
}
