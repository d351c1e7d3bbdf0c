/* sql/exec/block_join.c: block nested loop join with hashed blocks, for inputs that exceed memory.
 *
 * The inner rows are in a spill file. Outer rows are read into a block in memory, which is a hash
 * table if the join has keys. The whole file is then read, and each inner row probes the block.
 * This repeats for each block of outer rows.
 *
 *     outer --> block (memory) <-- each inner row <-- file
 *
 * At the end of the file, a left join or anti-join returns the block's rows that found no match.
 * Unlike a Grace hash join, this reads the inner rows once per block. In exchange, skewed keys and
 * joins without an equality need no special handling.
 *
 *   (BLOCK-JOIN-1) A block has at least one row, so the join ends however little memory there is.
 *   (BLOCK-JOIN-2) Outer rows with NULL keys are in the block too. An inner row has a NULL key only
 *       under <=>, so under = they never match.
 *   (BLOCK-JOIN-3) The values of both sides live in the join's own arenas, so the arena of
 *       temporary values may be reset between matches.
 *   (BLOCK-JOIN-4) Before the outer input is asked for more rows, the values of its latest row are
 *       restored, because returning matches has overwritten them.
 */
#include "sql/exec/block_join.h"

enum block_step {
    BLOCK_FILL,      /* read outer rows into the block */
    BLOCK_INNER,     /* read the next inner row from the file */
    BLOCK_MATCHES,   /* return the matches of that inner row */
    BLOCK_UNMATCHED, /* return the outer rows that found no match */
    BLOCK_END,
};

struct block_join {
    const struct plan_node *node;
    enum block_step step;
    struct arena *write_arena, *read_arena, *block_arena;
    struct spill *spill; /* inner rows */
    struct spill_reader reader;
    /* The outer input's latest row. The join overwrites these values while it returns matches, and
     * restores them before it reads the next outer row (BLOCK-JOIN-4). */
    struct slot_image left;
    /* The block of outer rows, as a hash table. Each row holds the join keys and then the outer
     * input's values. Its note, the extra bytes that a value_table keeps per row, says whether it
     * has matched. */
    struct value_table outer;
    uint32_t key_count;   /* 0 for a nested loop join */
    struct value *values; /* scratch space for the current row */
    /* the next row of the block to look at in the states BLOCK_MATCHES and BLOCK_UNMATCHED,
     * respectively */
    uint32_t match, unmatched;
    bool is_outer_over;
};

enum status block_join_open(struct execution *execution, const struct plan_node *node,
                            struct block_join **out) {
    struct block_join *join = arena_new(execution->arena, struct block_join);
    join->node = node;
    join->write_arena = exec_arena_open(execution);
    join->read_arena = exec_arena_open(execution);
    join->block_arena = exec_arena_open(execution);
    join->key_count = node->kind == PLAN_HASH ? node->join->key_count : 0;
    uint32_t slot_count = MAX(node->inner->slot_count, node->input->slot_count);
    join->values = arena_array(execution->arena, struct value, join->key_count + slot_count + 1);
    slot_image_open(&join->left, execution->arena, node->input);
    *out = join;
    return spill_open(execution, join->write_arena, &join->spill);
}

void block_join_rewind(struct block_join *join) {
    join->step = BLOCK_FILL;
    join->is_outer_over = join->left.is_taken = false;
}

void block_join_close(struct block_join *join, struct execution *execution) {
    spill_close(execution, join->spill);
    arena_close(join->write_arena);
    arena_close(join->read_arena);
    arena_close(join->block_arena);
}

enum status block_join_keep(struct block_join *join, struct execution *execution) {
    const struct plan_node *inner = join->node->inner;
    for (uint32_t i = 0; i < inner->slot_count; i++) {
        join->values[i] = execution->slots[inner->slots[i]];
    }
    const struct packed_row *row =
        row_pack(execution, execution->eval->arena, join->values, inner->slot_count, 0);
    return spill_add(execution, join->spill, row);
}

enum status block_join_begin(struct block_join *join, struct execution *execution) {
    enum status status = spill_flush(execution, join->spill);
    arena_reset(join->write_arena);
    join->step = BLOCK_FILL;
    return status;
}

/* ---- the block ---- */

static enum status block_add(struct block_join *join, struct execution *execution) {
    const struct plan_node *input = join->node->input;
    bool is_whole; /* unused: rows with NULL keys are kept too (BLOCK-JOIN-2) */
    enum status status = exec_join_keys(execution, join->node, join->node->join->outer_keys,
                                        join->values, &is_whole);
    if (status != STATUS_OK) return status;
    for (uint32_t i = 0; i < input->slot_count; i++) {
        join->values[join->key_count + i] = execution->slots[input->slots[i]];
    }
    uint64_t hash = value_table_hash(&join->outer, join->values);
    value_table_add(&join->outer, hash, join->values, join->key_count + input->slot_count);
    return STATUS_OK;
}

static void outer_load(const struct block_join *join, struct execution *execution, uint32_t outer) {
    const struct plan_node *input = join->node->input;
    for (uint32_t i = 0; i < input->slot_count; i++) {
        execution->slots[input->slots[i]] = join->outer.rows[outer][join->key_count + i];
    }
}

static bool *has_matched(const struct block_join *join, uint32_t outer) {
    return value_table_note(&join->outer, outer);
}

/* Reads outer rows into a new block until memory is full, but at least one (BLOCK-JOIN-1). Then
 * starts to read the file from its beginning. */
static enum status block_fill(struct block_join *join, struct execution *execution,
                              struct stage *outer) {
    arena_reset(join->block_arena);
    exec_join_table_open(&join->outer, join->block_arena, join->node, sizeof(bool));
    value_table_set_waiter(&join->outer, execution->context->waiter);
    enum status status = STATUS_OK;
    slot_image_restore(&join->left, execution->slots);
    while (!join->is_outer_over &&
           (join->outer.count == 0 || !exec_is_full(execution, join->block_arena))) {
        status = stage_step(outer, execution);
        if (status == STATUS_END) join->is_outer_over = true;
        if (status == STATUS_OK) status = block_add(join, execution);
        if (status == STATUS_OK) status = exec_yield(execution);
        if (status != STATUS_OK) break;
        exec_free_temporaries(execution);
    }
    if (status != STATUS_OK && status != STATUS_END) return status;
    slot_image_take(&join->left, execution->slots);
    arena_reset(join->read_arena);
    spill_reader_open(&join->reader, join->spill, join->read_arena);
    join->step = join->outer.count > 0 ? BLOCK_INNER : BLOCK_END;
    return STATUS_OK;
}

/* ---- matches ---- */

static enum status inner_take(struct block_join *join, struct execution *execution) {
    const struct plan_node *inner = join->node->inner;
    const struct plan_join *plan = join->node->join;
    struct packed_row *row;
    enum status status = spill_read(execution, &join->reader, &row);
    if (status == STATUS_END) {
        join->step = BLOCK_UNMATCHED;
        join->unmatched = 0;
        return STATUS_OK;
    }
    if (status != STATUS_OK) return status;
    for (uint32_t i = 0; i < inner->slot_count; i++) {
        execution->slots[inner->slots[i]] = row->values[i];
    }
    join->match = 0;
    join->step = BLOCK_MATCHES;
    if (join->key_count == 0) return STATUS_OK;
    bool is_whole;
    status = exec_join_keys(execution, join->node, plan->inner_keys, join->values, &is_whole);
    if (status != STATUS_OK) return status;
    uint64_t hash = value_table_hash(&join->outer, join->values);
    join->match = value_table_find(&join->outer, hash, join->values);
    return STATUS_OK;
}

/* Loads the next outer row that matches the current inner row. Returns STATUS_END if there is none.
 */
static enum status match_next(struct block_join *join, struct execution *execution) {
    const struct plan_join *plan = join->node->join;
    while (join->match != ROW_NONE && join->match < join->outer.count) {
        uint32_t outer = join->match;
        join->match = join->key_count > 0
                          ? value_table_find_older(&join->outer, outer, join->values)
                          : outer + 1;
        if (*has_matched(join, outer) && exec_join_is_semi_or_anti(plan)) continue;
        outer_load(join, execution, outer);
        bool passes;
        enum status status = exec_join_passes(execution, join->node, &passes);
        if (status == STATUS_OK && !passes) status = exec_yield(execution);
        if (status != STATUS_OK) return status;
        if (!passes) continue;
        *has_matched(join, outer) = true;
        if (plan->kind != JOIN_ANTI) return STATUS_OK;
    }
    join->step = BLOCK_INNER;
    /* This is safe, because the values of both sides live in the join's own arenas (BLOCK-JOIN-3).
     */
    exec_free_temporaries(execution);
    enum status status = exec_yield(execution);
    return status == STATUS_OK ? STATUS_END : status;
}

/* Loads the block's next unmatched row, with NULL in the inner slots. Returns STATUS_END when the
 * block is finished. */
static enum status unmatched_next(struct block_join *join, struct execution *execution) {
    while (exec_join_returns_unmatched(join->node->join) && join->unmatched < join->outer.count) {
        uint32_t outer = join->unmatched++;
        if (*has_matched(join, outer)) continue;
        outer_load(join, execution, outer);
        exec_null_slots(execution, join->node->inner);
        return STATUS_OK;
    }
    join->step = join->is_outer_over ? BLOCK_END : BLOCK_FILL;
    return STATUS_END;
}

enum status block_join_next(struct block_join *join, struct execution *execution,
                            struct stage *outer) {
    for (;;) {
        enum status status = STATUS_END;
        switch (join->step) {
        case BLOCK_FILL:
            status = block_fill(join, execution, outer);
            if (status != STATUS_OK) return status;
            break;
        case BLOCK_INNER:
            status = inner_take(join, execution);
            if (status != STATUS_OK) return status;
            break;
        case BLOCK_MATCHES:
            status = match_next(join, execution);
            if (status != STATUS_END) return status;
            break;
        case BLOCK_UNMATCHED:
            status = unmatched_next(join, execution);
            if (status != STATUS_END) return status;
            break;
        case BLOCK_END: return STATUS_END;
        }
    }
}
