/* sql/exec/block_join.c: block nested loop join with hashed blocks, for inputs that exceed memory.
 *
 * The inner rows are in a spill file. Outer rows are read into a block in memory, which is a hash
 * table if the join has keys. The whole file is then read, and each inner row probes the block.
 * This repeats for each block of outer rows.
 *
 *     outer --> block (memory) <-- each inner row <-- file
 *
 * At the end of the file, a left join or anti-join returns the block's rows that found no match.
 *
 * That alone would be quadratic. So when many blocks are left, both sides are split by hash, and
 * each partition is joined in the same way (join_spill.c). Only a join without an equality, and a
 * key that is frequent on both sides, still need many passes over the same inner rows.
 *
 *   (BLOCK-JOIN-1) A block has at least one row, so the join ends however little memory there is.
 *   (BLOCK-JOIN-2) A left join or anti-join keeps outer rows with NULL keys. An inner row has a
 *       NULL key only under <=>, so under = they never match.
 *   (BLOCK-JOIN-3) The values of both sides live in the join's own arenas, so the arena of
 *       temporary values may be reset between matches.
 *   (BLOCK-JOIN-4) Before the outer input is asked for more rows, the values of its latest row are
 *       restored, because returning matches has overwritten them.
 *   (BLOCK-JOIN-5) A semi-join or anti-join does not visit an outer row again after its first
 *       match, and ends a pass when the whole block has matched. So frequent keys cost it little.
 */
#include "sql/exec/block_join.h"

#include "base/yielding_copy.h"
#include "sql/exec/join_spill.h"

/* The length of the outer input is unknown, so this many blocks are joined before the first split.
 * A short input, or a query with a small LIMIT, then does not pay for partitioning. */
#define PASSES_BEFORE_SPLIT 2
/* Creating the files of a split costs about as much as a pass over this many bytes. */
#define SPLIT_COST_BYTES (128 * KIB)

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
    /* file_arena has the write buffer of the inner rows, and later the buffer of outer_reader. */
    struct arena *file_arena, *block_arena;
    struct join_spill spill;
    struct spill_reader inner_reader, outer_reader;
    uint64_t pass_count;
    uint64_t block_bytes; /* about the size that the last full block would have in a file */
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
    uint32_t matched_count; /* the rows of the block that have matched */
    bool is_outer_over;     /* the current partition has no more outer rows */
};

enum status block_join_open(struct execution *execution, const struct plan_node *node,
                            struct block_join **out) {
    struct block_join *join = arena_new(execution->arena, struct block_join);
    join->node = node;
    join->file_arena = exec_arena_open(execution);
    join->spill.read_arena = exec_arena_open(execution);
    join->block_arena = exec_arena_open(execution);
    join->key_count = node->kind == PLAN_HASH ? node->join->key_count : 0;
    uint32_t slot_count = MAX(node->inner->slot_count, node->input->slot_count);
    join->values = arena_array(execution->arena, struct value, join->key_count + slot_count + 1);
    slot_image_open(&join->left, execution->arena, node->input);
    *out = join;
    return spill_open(execution, join->file_arena, &join->spill.current.inner);
}

void block_join_rewind(struct block_join *join) {
    join->step = BLOCK_FILL;
    join->is_outer_over = join->left.is_taken = false;
}

void block_join_close(struct block_join *join, struct execution *execution) {
    join_spill_close(&join->spill, execution);
    arena_close(join->file_arena);
    arena_close(join->block_arena);
}

enum status block_join_keep(struct block_join *join, struct execution *execution, uint64_t hash) {
    const struct plan_node *inner = join->node->inner;
    for (uint32_t i = 0; i < inner->slot_count; i++) {
        join->values[i] = execution->slots[inner->slots[i]];
    }
    const struct packed_row *row =
        row_pack(execution, execution->eval->arena, join->values, inner->slot_count, hash);
    return spill_add(execution, join->spill.current.inner, row);
}

enum status block_join_begin(struct block_join *join, struct execution *execution) {
    enum status status = spill_flush(execution, join->spill.current.inner);
    arena_reset(join->file_arena);
    join->step = BLOCK_FILL;
    return status;
}

/* ---- the outer rows ---- */

/* Loads the next outer row of the current partition into the slots, and its keys into
 * join->values. Skips rows that a NULL key excludes from the result (BLOCK-JOIN-2). */
static enum status outer_next(struct block_join *join, struct execution *execution,
                              struct stage *outer, uint64_t *hash_out) {
    const struct plan_node *node = join->node;
    struct packed_row *row = NULL;
    bool is_whole;
    do {
        exec_free_temporaries(execution);
        enum status status = join->spill.current.outer == NULL
                                 ? stage_step(outer, execution)
                                 : spill_read(execution, &join->outer_reader, &row);
        if (status == STATUS_END) join->is_outer_over = true;
        if (status != STATUS_OK) return status;
        for (uint32_t i = 0; row != NULL && i < node->input->slot_count; i++)
            execution->slots[node->input->slots[i]] = row->values[i];
        status = exec_join_keys(execution, node, node->join->outer_keys, join->values, &is_whole);
        if (status == STATUS_OK) status = exec_yield(execution);
        if (status != STATUS_OK) return status;
    } while (!is_whole && !exec_join_returns_unmatched(node->join));
    *hash_out = row != NULL ? row->tag : value_table_hash(&join->outer, join->values);
    return STATUS_OK;
}

static uint64_t outer_bytes_left(const struct block_join *join) {
    const struct spill_reader *reader = &join->outer_reader;
    return reader->end - reader->at + reader->to - reader->from;
}

/* ---- partitions ---- */

/* Returns whether copying the rest of the current partition costs less than the passes it saves. */
static bool split_pays(const struct block_join *join) {
    const struct join_partition *current = &join->spill.current;
    if (join->key_count == 0 || plan_is_automatic_index(join->node)) return false;
    if (current->inner == NULL || current->level == PARTITION_LEVEL_MAX) return false;
    const uint64_t inner_bytes = current->inner->size;
    if (current->outer == NULL)
        return join->pass_count >= PASSES_BEFORE_SPLIT && inner_bytes > join->block_bytes &&
               join->pass_count > SPLIT_COST_BYTES / inner_bytes;
    const uint64_t outer_bytes = outer_bytes_left(join);
    return outer_bytes / join->block_bytes >
           (inner_bytes + outer_bytes + SPLIT_COST_BYTES) / inner_bytes;
}

static enum status partition_split(struct block_join *join, struct execution *execution,
                                   struct stage *outer) {
    struct join_spill *spill = &join->spill;
    uint64_t hash = 0;
    enum status status = join_spill_begin_split(spill, execution);
    while (status == STATUS_OK && (status = outer_next(join, execution, outer, &hash)) == STATUS_OK)
        if (exec_join_returns_unmatched(join->node->join) || join_spill_may_match(spill, hash))
            status = partitions_add_slots(&spill->writer, execution, join->node->input, hash);
    return status == STATUS_END ? join_spill_end_split(spill, execution) : status;
}

static void partition_next(struct block_join *join, struct execution *execution) {
    if (!join_spill_next(&join->spill, execution)) {
        join->step = BLOCK_END;
        return;
    }
    arena_reset(join->file_arena);
    spill_reader_open(&join->outer_reader, join->spill.current.outer, join->file_arena);
    join->is_outer_over = false;
}

/* ---- the block ---- */

static void outer_load(const struct block_join *join, struct execution *execution, uint32_t outer) {
    const struct plan_node *input = join->node->input;
    for (uint32_t i = 0; i < input->slot_count; i++) {
        execution->slots[input->slots[i]] = join->outer.rows[outer][join->key_count + i];
    }
}

static bool *has_matched(const struct block_join *join, uint32_t outer) {
    return value_table_note(&join->outer, outer);
}

/* Starts to read the inner rows that may match the block. `hash` is that of the block's last row,
 * which in an automatic index is the only one. */
static enum status pass_begin(struct block_join *join, struct execution *execution, uint64_t hash) {
    struct join_spill *spill = &join->spill;
    if (join->pass_count++ == PASSES_BEFORE_SPLIT && plan_is_automatic_index(join->node)) {
        enum status status = join_spill_cluster(spill, execution);
        if (status != STATUS_OK) return status;
    }
    join->unmatched = join->matched_count = 0;
    join->step = spill->current.inner == NULL ? BLOCK_UNMATCHED : BLOCK_INNER;
    if (spill->current.inner == NULL) return STATUS_OK;
    arena_reset(spill->read_arena);
    spill_reader_open(&join->inner_reader, spill->current.inner, spill->read_arena);
    if (spill->directory == NULL) return STATUS_OK;
    CHECK(join->outer.count == 1);
    join_spill_seek(spill, hash, &join->inner_reader);
    return STATUS_OK;
}

/* Reads outer rows into the block until memory is full, but at least one (BLOCK-JOIN-1). */
static enum status block_fill(struct block_join *join, struct execution *execution,
                              struct stage *outer) {
    const struct plan_node *input = join->node->input;
    const uint64_t bytes_before = outer_bytes_left(join);
    uint64_t hash = 0;
    enum status status;
    while ((status = outer_next(join, execution, outer, &hash)) == STATUS_OK) {
        for (uint32_t i = 0; i < input->slot_count; i++)
            join->values[join->key_count + i] = execution->slots[input->slots[i]];
        value_table_add(&join->outer, hash, join->values, join->key_count + input->slot_count);
        if (!exec_is_full(execution, join->block_arena)) continue;
        join->block_bytes = join->spill.current.outer == NULL
                                ? join->block_arena->used_bytes
                                : bytes_before - outer_bytes_left(join);
        break;
    }
    if (status != STATUS_OK && status != STATUS_END) return status;
    slot_image_take(&join->left, execution->slots);
    return join->outer.count > 0 ? pass_begin(join, execution, hash) : STATUS_OK;
}

/* Frees the last block, and then fills a new one, splits the partition, or goes to the next. */
static enum status block_next(struct block_join *join, struct execution *execution,
                              struct stage *outer) {
    yielding_arena_reset(execution->context->waiter, join->block_arena);
    exec_join_table_open(&join->outer, join->block_arena, join->node, sizeof(bool));
    value_table_set_waiter(&join->outer, execution->context->waiter);
    if (join->is_outer_over) {
        partition_next(join, execution);
        return STATUS_OK;
    }
    slot_image_restore(&join->left, execution->slots);
    return split_pays(join) ? partition_split(join, execution, outer)
                            : block_fill(join, execution, outer);
}

/* ---- matches ---- */

static enum status inner_take(struct block_join *join, struct execution *execution) {
    const struct plan_node *inner = join->node->inner;
    const struct plan_join *plan = join->node->join;
    struct packed_row *row = NULL;
    const bool is_decided =
        exec_join_is_semi_or_anti(plan) && join->matched_count == join->outer.count;
    enum status status = is_decided ? STATUS_END : spill_read(execution, &join->inner_reader, &row);
    if (status == STATUS_END) {
        join->step = BLOCK_UNMATCHED;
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
    join->match = exec_join_find(&join->outer, row->tag, join->values);
    return STATUS_OK;
}

/* Unlinks the matched rows that follow `outer` in its hash chain (BLOCK-JOIN-5). */
static void chain_shorten(struct block_join *join, uint32_t outer) {
    uint32_t *older = join->outer.older;
    while (older[outer] != ROW_NONE && *has_matched(join, older[outer]))
        older[outer] = older[older[outer]];
}

/* Loads the next outer row that matches the current inner row. Returns STATUS_END if there is none.
 */
static enum status match_next(struct block_join *join, struct execution *execution) {
    const struct plan_join *plan = join->node->join;
    while (join->match != ROW_NONE && join->match < join->outer.count) {
        uint32_t outer = join->match;
        if (join->key_count > 0 && exec_join_is_semi_or_anti(plan)) chain_shorten(join, outer);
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
        join->matched_count += !*has_matched(join, outer);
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
    join->step = BLOCK_FILL;
    return STATUS_END;
}

enum status block_join_next(struct block_join *join, struct execution *execution,
                            struct stage *outer) {
    for (;;) {
        enum status status = STATUS_END;
        switch (join->step) {
        case BLOCK_FILL:
            status = block_next(join, execution, outer);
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
