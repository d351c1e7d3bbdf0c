/* exec/join.c: in-memory hash join and nested loop join.
 *
 *     first step: inner rows --> table, hashed by their keys if there are any
 *     then:       outer row --> its matches, one per step --> remaining conditions --> row
 *
 *   (EXEC-JOIN-1) The whole inner side is read before the first outer row, so no row of this join
 *       is in the slots while the inner side runs.
 *   - While an outer row has matches left, exec_hold protects its temporary values.
 *   (EXEC-JOIN-2) A left join or anti-join returns an outer row without a match once, with NULL in
 *       the inner slots. A semi-join or anti-join stops at an outer row's first match.
 *   (EXEC-JOIN-3) If the inner rows do not fit into memory, all of them go to a spill file, and
 *       sql/exec/block_join.c performs the join.
 *   (EXEC-JOIN-4) The inner rows of an automatic index are read once for all runs of its subquery.
 */
#include "base/yielding_copy.h"
#include "row/program/bloom_filter.h"
#include "row/text/collation.h"
#include "sql/exec/block_join.h"

/* Up to this many inner rows, the matches of an outer row are returned in the order in which they
 * were read, as users expect of a small result. With more rows the last match comes first. */
#define ORDERED_ROWS_MAX 65536

struct kept_join_stage {
    struct stage stage;
    struct arena *arena;     /* holds the inner rows */
    struct value_table rows; /* the inner rows, each with its join keys and then its values */
    uint32_t key_count;      /* 0 for a nested loop join */
    /* NULL until the inner rows exceed memory; then the block nested loop join that replaces this
     * one (EXEC-JOIN-3) */
    struct block_join *block;
    /* For each key, the bits of its Bloom filter or NULL, and their size. */
    uint8_t **bloom_filters;
    struct arena *bloom_arena; /* NULL if no key has a filter */
    uint32_t bloom_filter_bytes;
    uint64_t spilled_count; /* the inner rows in the spill file */
    struct value *values;   /* scratch space for the current row */
    uint32_t match;         /* the next inner row to test */
    /* Keeps the current outer row's temporary values from being freed. NULL if there is no such
     * row. */
    struct holds *outer;
    bool is_read, has_matched;
};

static uint32_t key_count_of(const struct plan_node *node) {
    return node->kind == PLAN_HASH ? node->join->key_count : 0;
}

void exec_join_table_open(struct value_table *table, struct arena *arena,
                          const struct plan_node *node, size_t note_bytes) {
    const struct plan_join *join = node->join;
    uint32_t key_count = key_count_of(node);
    value_table_open(table, arena, join->key_collations, key_count, note_bytes);
    for (uint32_t i = 0; i < key_count; i++) {
        value_table_expect(table, &join->outer_keys[i]->type);
        value_table_expect(table, &join->inner_keys[i]->type);
    }
}

enum status exec_join_keys(struct execution *execution, const struct plan_node *node,
                           struct expr **exprs, struct value *keys, bool *is_whole_out) {
    const uint32_t count = key_count_of(node);
    *is_whole_out = true;
    for (uint32_t i = 0; i < count; i++) {
        enum status status = expr_eval(exprs[i], execution->eval, &keys[i]);
        if (status != STATUS_OK) return status;
        if (value_is_null(&keys[i]) && !node->join->is_null_safe[i]) *is_whole_out = false;
    }
    return STATUS_OK;
}

uint32_t exec_join_find(const struct value_table *table, uint64_t hash, struct value *keys_io) {
    const uint32_t row = value_table_find(table, hash, keys_io);
    for (uint32_t i = 0; row != ROW_NONE && i < table->key_count; i++)
        if (keys_io[i].size != 0) keys_io[i] = table->rows[row][i];
    return row;
}

static void inner_load(const struct kept_join_stage *self, struct execution *execution,
                       const struct value *row) {
    const struct plan_node *inner = self->stage.node->inner;
    for (uint32_t i = 0; i < inner->slot_count; i++) {
        execution->slots[inner->slots[i]] = row[self->key_count + i];
    }
}

static void inner_forget(struct kept_join_stage *self, struct execution *execution) {
    yielding_arena_reset(execution->context->waiter, self->arena);
    exec_join_table_open(&self->rows, self->arena, self->stage.node, 0);
    value_table_set_waiter(&self->rows, execution->context->waiter);
}

/* Makes empty Bloom filters for the keys that need one (sql/plan/bloom_filter.c). */
static void bloom_filters_open(struct kept_join_stage *self, uint32_t bytes) {
    const uint32_t *slots = self->stage.node->join->bloom_filter_slots;
    self->bloom_filter_bytes = bytes;
    for (uint32_t i = 0; slots != NULL && i < self->key_count; i++)
        self->bloom_filters[i] =
            slots[i] == UINT32_MAX ? NULL : arena_alloc_zeroed(self->bloom_arena, bytes);
}

static void bloom_filters_add(struct kept_join_stage *self, struct execution *execution,
                              const struct value *keys) {
    const uint16_t *collations = self->stage.node->join->key_collations;
    for (uint32_t i = 0; i < self->key_count; i++) {
        if (self->bloom_filters[i] == NULL) continue;
        waiter_count(execution->context->waiter, keys[i].size);
        bloom_filter_add(self->bloom_filters[i], self->bloom_filter_bytes,
                         bloom_filter_hash(&keys[i], collations[i]));
    }
}

/* Completes the Bloom filters, and stores them in their slots. If there are too many rows, each is
 * an empty string, which filters nothing. */
static enum status bloom_filters_finish(struct kept_join_stage *self, struct execution *execution) {
    const uint32_t *slots = self->stage.node->join->bloom_filter_slots;
    const uint64_t count = self->rows.count + self->spilled_count;
    const uint32_t bytes = bloom_filter_bytes(count);
    enum status status = STATUS_OK;
    if (self->block == NULL) bloom_filters_open(self, bytes);
    for (uint32_t row = 0; row < self->rows.count && status == STATUS_OK; row++) {
        bloom_filters_add(self, execution, self->rows.rows[row]);
        status = exec_yield(execution);
    }
    for (uint32_t i = 0; i < self->key_count; i++) {
        if (self->bloom_filters[i] == NULL) continue;
        bloom_filter_shrink(self->bloom_filters[i], self->bloom_filter_bytes, bytes);
        execution->slots[slots[i]] = value_of_binary(
            slice_of(self->bloom_filters[i], count <= BLOOM_FILTER_KEYS_MAX ? bytes : 0));
    }
    return status;
}

/* Moves all inner rows from memory to a spill file, and switches to the block join (EXEC-JOIN-3).
 */
static enum status inner_to_file(struct kept_join_stage *self, struct execution *execution) {
    enum status status = block_join_open(execution, self->stage.node, &self->block);
    /* The number of keys is not known yet, so the filters start at their largest size. */
    bloom_filters_open(self, BLOOM_FILTER_BYTES_MAX);
    self->spilled_count = self->rows.count;
    for (uint32_t row = 0; row < self->rows.count && status == STATUS_OK; row++) {
        bloom_filters_add(self, execution, self->rows.rows[row]);
        inner_load(self, execution, self->rows.rows[row]);
        status = block_join_keep(self->block, execution,
                                 value_table_hash(&self->rows, self->rows.rows[row]));
        if (status == STATUS_OK) status = exec_yield(execution);
        exec_free_temporaries(execution);
    }
    /* The slots must not point into the freed rows, because an inner side that is itself a join
     * sets only some of them for its next row. */
    inner_load(self, execution, self->values);
    inner_forget(self, execution);
    return status;
}

/* Stores the inner row that is in the slots, unless a NULL key prevents it from matching. */
static enum status keep_inner(struct kept_join_stage *self, struct execution *execution) {
    const struct plan_node *node = self->stage.node;
    const struct plan_node *inner = node->inner;
    bool is_whole;
    enum status status =
        exec_join_keys(execution, node, node->join->inner_keys, self->values, &is_whole);
    if (status != STATUS_OK || !is_whole) return status;
    uint64_t hash = value_table_hash(&self->rows, self->values);
    if (self->block != NULL) {
        self->spilled_count++;
        bloom_filters_add(self, execution, self->values);
        return block_join_keep(self->block, execution, hash);
    }
    for (uint32_t i = 0; i < inner->slot_count; i++) {
        self->values[self->key_count + i] = execution->slots[inner->slots[i]];
    }
    value_table_add(&self->rows, hash, self->values, self->key_count + inner->slot_count);
    bool is_full = exec_is_full(execution, self->arena);
    return is_full ? inner_to_file(self, execution) : STATUS_OK;
}

/* Reads and stores the whole inner side. It then builds the Bloom filters of the join keys, which
 * the scans of the outer side send to the shards (EXEC-JOIN-1). */
static enum status read_inner(struct kept_join_stage *self, struct execution *execution) {
    enum status status;
    while ((status = stage_step(self->stage.inner, execution)) == STATUS_OK) {
        status = keep_inner(self, execution);
        exec_free_temporaries(execution);
        if (status == STATUS_OK) status = exec_yield(execution);
        if (status != STATUS_OK) return status;
    }
    if (status == STATUS_END) status = STATUS_OK;
    if (self->rows.count <= ORDERED_ROWS_MAX) value_table_reverse(&self->rows);
    if (status == STATUS_OK && self->block != NULL) {
        status = block_join_begin(self->block, execution);
    }
    if (status == STATUS_OK && self->bloom_arena != NULL)
        status = bloom_filters_finish(self, execution);
    self->is_read = status == STATUS_OK;
    return status;
}

enum status exec_hash_build(struct stage *stage, struct execution *execution,
                            const struct value_table **rows_out) {
    struct kept_join_stage *self = (struct kept_join_stage *)stage;
    const enum status status = self->is_read ? STATUS_OK : read_inner(self, execution);
    *rows_out = self->block == NULL ? &self->rows : NULL;
    return status;
}

bool exec_join_has_spilled(const struct stage *stage) {
    return ((const struct kept_join_stage *)stage)->block != NULL;
}

static enum status next_outer(struct kept_join_stage *self, struct execution *execution) {
    const struct plan_join *join = self->stage.node->join;
    enum status status = stage_step(self->stage.input, execution);
    if (status != STATUS_OK) return status;
    self->has_matched = false;
    exec_hold(execution, &self->outer);
    self->match = 0;
    if (self->key_count == 0) return STATUS_OK;
    bool is_whole;
    status = exec_join_keys(execution, self->stage.node, join->outer_keys, self->values, &is_whole);
    if (status != STATUS_OK) return status;
    uint64_t hash = value_table_hash(&self->rows, self->values);
    self->match = is_whole ? exec_join_find(&self->rows, hash, self->values) : ROW_NONE;
    return STATUS_OK;
}

static void advance(struct kept_join_stage *self) {
    self->match = self->key_count > 0
                      ? value_table_find_older(&self->rows, self->match, self->values)
                      : self->match + 1;
}

void exec_null_slots(struct execution *execution, const struct plan_node *node) {
    for (uint32_t i = 0; i < node->slot_count; i++) {
        execution->slots[node->slots[i]] = value_null();
    }
}

/* Loads the current outer row's next match. Returns STATUS_END if there is none. */
static enum status next_match(struct kept_join_stage *self, struct execution *execution) {
    const struct plan_join *join = self->stage.node->join;
    while (self->match != ROW_NONE && self->match < self->rows.count) {
        inner_load(self, execution, self->rows.rows[self->match]);
        advance(self);
        bool passes;
        enum status status = exec_join_passes(execution, self->stage.node, &passes);
        if (status == STATUS_OK && !passes) status = exec_yield(execution);
        if (status != STATUS_OK) return status;
        if (!passes) continue;
        self->has_matched = true;
        if (exec_join_is_semi_or_anti(join)) self->match = ROW_NONE;
        if (join->kind != JOIN_ANTI) return STATUS_OK;
    }
    return STATUS_END;
}

/* Returns whether a nested loop join has no rows, and need not read its outer side for any other
 * reason. A hash join has Bloom filters for this purpose. */
static bool can_skip_outer(const struct kept_join_stage *self, const struct plan *plan) {
    return self->rows.count == 0 && self->key_count == 0 &&
           !exec_join_returns_unmatched(self->stage.node->join) && !plan->locks_rows &&
           !plan->bound->assigns_variables;
}

static enum status kept_join_next(struct stage *stage, struct execution *execution) {
    struct kept_join_stage *self = (struct kept_join_stage *)stage;
    if (!self->is_read) {
        enum status status = read_inner(self, execution);
        if (status != STATUS_OK) return status;
    }
    if (self->block != NULL) return block_join_next(self->block, execution, stage->input);
    if (can_skip_outer(self, execution->context->plan)) return STATUS_END;
    for (;;) {
        if (self->outer == NULL) {
            enum status status = next_outer(self, execution);
            if (status != STATUS_OK) return status;
        }
        enum status status = next_match(self, execution);
        if (status != STATUS_END) return status;
        exec_release_hold(&self->outer);
        if (!self->has_matched && exec_join_returns_unmatched(stage->node->join)) {
            exec_null_slots(execution, stage->node->inner);
            return STATUS_OK;
        }
        exec_free_temporaries(execution);
        status = exec_yield(execution);
        if (status != STATUS_OK) return status;
    }
}

static void kept_join_rewind(struct stage *stage, struct execution *execution) {
    struct kept_join_stage *self = (struct kept_join_stage *)stage;
    exec_release_hold(&self->outer);
    stage->input->rewind(stage->input, execution);
    /* An automatic index, the hash table that a correlated subquery builds of its table, serves all
     * runs of the subquery. So the inner rows are kept. */
    if (plan_is_automatic_index(stage->node) && self->is_read) {
        if (self->block != NULL) block_join_rewind(self->block);
        return;
    }
    if (self->block != NULL) block_join_close(self->block, execution);
    self->block = NULL;
    self->spilled_count = 0;
    if (self->bloom_arena != NULL) arena_reset(self->bloom_arena);
    inner_forget(self, execution);
    self->is_read = false;
    stage->inner->rewind(stage->inner, execution);
}

struct stage *exec_hash_open(struct execution *execution, const struct plan_node *node) {
    struct kept_join_stage *self = arena_new(execution->arena, struct kept_join_stage);
    self->stage.next = kept_join_next;
    self->stage.rewind = kept_join_rewind;
    self->arena = exec_arena_open(execution);
    self->key_count = key_count_of(node);
    self->values =
        arena_array(execution->arena, struct value, self->key_count + node->inner->slot_count + 1);
    self->bloom_filters =
        arena_alloc_zeroed(execution->arena, (self->key_count + 1) * sizeof *self->bloom_filters);
    if (plan_join_has_bloom_filter(node->join)) self->bloom_arena = exec_arena_open(execution);
    self->stage.node = node;
    inner_forget(self, execution);
    return &self->stage;
}

struct stage *exec_loop_open(struct execution *execution, const struct plan_node *node) {
    return exec_hash_open(execution, node);
}
