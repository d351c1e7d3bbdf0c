/* modify.c: UPDATE and DELETE, on one table or on a join.
 *
 * A simple change is pushed down to the shards (pushdown.c). Otherwise the SQL daemon reads the
 * rows, computes the new ones (update_row.c) and writes them back:
 *
 *     source rows --> assignments --> encoded row --> one dml_batch per table
 *
 *   (DML-MODIFY-2) All rows are read before any is written if the scan could meet a changed row
 *       again (plan_modify.moves_rows). This is the Halloween problem.
 *   (DML-MODIFY-5) All rows are also read first if foreign keys connect the targets or lead back to
 *       a target, because referential actions change rows that the scan may not have reached. Child
 *       tables are written before their parents.
 *   (DML-MODIFY-3) A join may produce a target row several times, and only the first match changes
 *       it. A table that appears under two aliases has one batch, so the second alias updates the
 *       row that the first one produced.
 *   (DML-MODIFY-4) A row whose bytes stay the same counts as matched but not as changed, and is not
 *       written.
 *   (DML-MODIFY-6) The memory of a row is freed with its batch. Writes that must wait for the end
 *       of the scan spill to a file. A join remembers the keys of its target rows in a B+ tree,
 *       which spills too. Writes that a second alias may revise wait in another one
 *       (KEEP_REVISABLE).
 *   (DML-MODIFY-7) An assignment sees the earlier assignments to its own table, and the original
 *       values of other tables. So `SET a.x = b.x, b.x = a.x` swaps the two values.
 */
#include "base/spill_tree.h"
#include "base/yielding_copy.h"
#include "cluster/counters.h"
#include "cluster/monitor/tables.h"
#include "sql/dml/foreign_key.h"

#define CLIENT_FOUND_ROWS 2

/* Records that the join has produced a target row (DML-MODIFY-3). */
struct seen_row {
    uint64_t seen;  /* Bit t is set if target t has processed the row. */
    uint64_t place; /* The number of the row's write, counted from 1. It is 0 if there is none. */
};

/* The key of one of the two rows of a write that may be revised. */
struct revisable_key {
    uint8_t place[8]; /* Big-endian, so that the writes keep their order. */
    uint8_t first_alias;
    uint8_t is_new;
};

/* Decides when rows are written: whenever a batch is full (KEEP_BATCH), or after the scan. See
 * DML-MODIFY-2, DML-MODIFY-5 and DML-MODIFY-6. */
enum keeping { KEEP_BATCH, KEEP_ALL, KEEP_REVISABLE };

struct modification {
    struct execution *execution;
    const struct plan_modify *plan;
    /* For each target, the index of the first target that names the same table. `batches`, `seen`
     * and `raises_to` are indexed by it, so that aliases of one table share an entry. */
    uint32_t *first_aliases;
    struct dml_batch *batches; /* The pending writes of each table. */
    /* For each table, a struct seen_row for each primary key. NULL if there is no join. */
    struct spill_tree *seen;
    struct buffer seen_key;      /* The primary key of the current row. */
    struct spill_tree revisable; /* The rows of the writes under KEEP_REVISABLE. */
    /* For each table, the largest value that was assigned to its AUTO_INCREMENT column. */
    uint64_t *raises_to;
    struct value *values; /* The current row, indexed by column. */
    uint64_t matched, changed;
    enum dml_null on_null;
    enum keeping keeping;
    uint32_t held_count; /* The writes in the batch whose AFTER triggers have run under a hold. */
    struct slot_image source; /* A copy of the join's current row, from before any assignment. */
};

/* ---- one row ---- */

/* Records a value assigned to the AUTO_INCREMENT column, because the table's sequence must be
 * raised above it. */
static void note_counter(struct modification *modification, uint32_t target,
                         const struct dml_update *update) {
    int32_t column = table_auto_increment_column(update->table->base->definition);
    uint64_t *raise_to = &modification->raises_to[modification->first_aliases[target]], number;
    if (column < 0 || !dml_update_assigns(update, (uint32_t)column)) return;
    const struct value *value = &update->values[column];
    bool is_positive =
        !(value->kind == VALUE_INT && value->i <= 0) && value_to_uint(value, &number) == STATUS_OK;
    if (is_positive) *raise_to = MAX(*raise_to, number);
}

/* Applies the target's assignments to the encoded `row`. Returns END if the row does not change. */
static enum status update_target(struct modification *modification, uint32_t target,
                                 struct slice row, struct slice *row_out) {
    struct execution *execution = modification->execution;
    const struct bound_target *to = &modification->plan->bound->targets[target];
    struct dml_update update = {
        .table = to->table,
        .assignments = to->assignments,
        .assignment_count = to->assignment_count,
        .generated = &to->generated,
        .applies = modification->plan->applies[target],
        .old_row = row,
        .on_null = modification->on_null,
        .view = {.check = &to->view_check,
                 .applies = modification->plan->view_applies[target],
                 .table = to->table},
        .checks = &to->checks,
        .arena = modification->batches[modification->first_aliases[target]].arena};
    const struct arena_mark mark = arena_mark(update.arena);
    update.values = modification->values;
    enum status status = dml_decode(execution, to->table, row, update.values);
    if (status == STATUS_OK) status = dml_update_row(execution, &update);
    if (status != STATUS_OK) return status;
    note_counter(modification, target, &update);
    *row_out = update.is_changed ? update.row : row;
    if (!update.is_changed) arena_release(update.arena, &mark);
    return update.is_changed ? STATUS_OK : STATUS_END;
}

/* Returns bytes of the old row that stay valid until the batch is sent. If batches are sent as soon
 * as they are full (KEEP_BATCH), a long row needs no copy, because it fills the batch and is sent
 * before the next row is read. */
static struct slice keep_old_row(const struct modification *modification, struct dml_batch *batch,
                                 struct slice row) {
    if (dml_row_is_long(row.size)) {
        if (modification->keeping == KEEP_BATCH) return row;
        /* Forces the next exec_yield to check the memory budget. */
        batch->execution->since_yield += EXEC_YIELD_ROWS;
    }
    return yielding_arena_copy(batch->execution->context->waiter, batch->arena, row);
}

static struct revisable_key revisable_key_of(uint32_t first_alias, uint64_t place) {
    struct revisable_key key = {.first_alias = (uint8_t)first_alias, .is_new = 1};
    store_be64(key.place, place);
    return key;
}

/* Returns a copy of the row that an earlier alias has produced. */
static enum status revisable_get(struct modification *modification, struct revisable_key key,
                                 struct slice *row_out) {
    const struct execution *execution = modification->execution;
    const enum status status =
        spill_tree_get(&modification->revisable, slice_of(&key, sizeof key), row_out);
    if (status == STATUS_OK)
        *row_out =
            yielding_arena_copy(execution->context->waiter, execution->eval->arena, *row_out);
    return spill_report(execution->eval->diagnostics, status);
}

static enum status revisable_put(struct modification *modification, struct revisable_key key,
                                 const struct row_write *write) {
    struct spill_tree *tree = &modification->revisable;
    enum status status = spill_tree_put(tree, slice_of(&key, sizeof key), write->row);
    key.is_new = 0;
    if (status == STATUS_OK)
        status = spill_tree_put(tree, slice_of(&key, sizeof key), write->old_row);
    dml_batch_free_rows(&modification->batches[key.first_alias]);
    return spill_report(modification->execution->eval->diagnostics, status);
}

/* Moves the revisable writes to their batches, after the scan has ended. */
static enum status revisable_finish(struct modification *modification) {
    struct execution *execution = modification->execution;
    struct row_write write = {.kind = ROW_UPDATE};
    struct spill_cursor cursor;
    struct slice key_bytes, row;
    enum status status =
        spill_tree_seek(&modification->revisable, (struct spill_bound){0}, &cursor);
    while (status == STATUS_OK &&
           (status = spill_cursor_step(&cursor, SPILL_FORWARD, &key_bytes)) == STATUS_OK &&
           (status = spill_cursor_value(&cursor, &row)) == STATUS_OK) {
        const struct revisable_key *key = (const struct revisable_key *)key_bytes.data;
        struct dml_batch *batch = &modification->batches[key->first_alias];
        write.old_row = write.row;
        write.row = yielding_arena_copy(execution->context->waiter, batch->arena, row);
        if (!key->is_new) continue;
        dml_batch_add(batch, &write);
        status = dml_batch_spill(batch);
        if (status == STATUS_OK) status = exec_yield(execution);
        if (status != STATUS_OK) return status;
    }
    return status == STATUS_END ? STATUS_OK : spill_report(execution->eval->diagnostics, status);
}

/* Adds the update or delete of one target row to the pending writes. */
static enum status write_target(struct modification *modification, uint32_t target,
                                struct slice old_row, struct seen_row *seen) {
    const uint32_t first_alias = modification->first_aliases[target];
    struct dml_batch *batch = &modification->batches[first_alias];
    const struct bound_table *table = modification->plan->bound->targets[target].table;
    const bool is_delete = modification->plan->bound->is_delete != 0;
    struct row_write write = {.kind = is_delete ? ROW_DELETE : ROW_UPDATE, .old_row = old_row};
    enum status status = STATUS_OK;
    modification->matched++;
    modification->execution->eval->diagnostics->row_number = (uint32_t)modification->matched;
    if (is_delete) {
        if (seen->place > 0) return STATUS_OK;
        status = dml_fire_write(modification->execution, table, AST_BEFORE, &write);
    } else {
        struct slice from = old_row;
        if (seen->place > 0)
            status = revisable_get(modification, revisable_key_of(first_alias, seen->place), &from);
        if (status == STATUS_OK) status = update_target(modification, target, from, &write.row);
        if (status == STATUS_END) /* The row is unchanged, but its AFTER triggers still run. */
            return dml_fire_write(modification->execution, table, AST_AFTER, &write);
    }
    if (status != STATUS_OK) return status;
    modification->changed++;
    if (seen->place == 0) seen->place = modification->matched;
    if (modification->keeping == KEEP_REVISABLE)
        return revisable_put(modification, revisable_key_of(first_alias, seen->place), &write);
    write.old_row = keep_old_row(modification, batch, old_row);
    dml_batch_add(batch, &write);
    return STATUS_OK;
}

/* Writes a row of a join, unless this target has had it before (DML-MODIFY-3). */
static enum status write_once(struct modification *modification, uint32_t target,
                              struct slice old_row) {
    const struct eval_context *eval = modification->execution->eval;
    const uint32_t first_alias = modification->first_aliases[target];
    struct spill_tree *tree = &modification->seen[first_alias];
    struct buffer *key = &modification->seen_key;
    struct seen_row seen = {0};
    struct slice found;
    key->size = 0;
    key_of_row(modification->batches[first_alias].table->index_keys[0], old_row, key);
    enum status status = spill_tree_get(tree, buffer_slice(key), &found);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND)
        return spill_report(eval->diagnostics, status);
    if (status == STATUS_OK) memcpy(&seen, found.data, sizeof seen);
    if ((seen.seen & UINT64_C(1) << target) != 0) return STATUS_OK;
    seen.seen |= UINT64_C(1) << target;
    status = write_target(modification, target, old_row, &seen);
    if (status != STATUS_OK) return status;
    return spill_report(eval->diagnostics,
                        spill_tree_put(tree, buffer_slice(key), slice_of(&seen, sizeof seen)));
}

static enum status modify_target(struct modification *modification, uint32_t target) {
    const struct value *bytes =
        &modification->execution->slots[modification->plan->row_slots[target]];
    /* The target is on the inner side of an outer join, and no row matched. */
    if (value_is_null(bytes)) return STATUS_OK;
    if (modification->seen != NULL) return write_once(modification, target, value_slice(bytes));
    return write_target(modification, target, value_slice(bytes), &(struct seen_row){0});
}

/* ---- all rows ---- */

/* Runs the AFTER triggers of the batch's first writes. */
static enum status fire_after(struct dml_batch *batch, uint32_t count) {
    const struct modification *modification = batch->context;
    const struct bound_table *table =
        modification->plan->bound->targets[batch - modification->batches].table;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        struct arena *arena = batch->execution->eval->arena;
        const struct arena_mark mark = arena_mark(arena);
        status = dml_fire_write(batch->execution, table, AST_AFTER, &batch->writes[i]);
        arena_release(arena, &mark);
    }
    return status;
}

static enum status fire_all_after(struct dml_batch *batch) {
    return fire_after(batch, batch->count);
}

/* Sends the batch and runs the AFTER triggers of its writes. No trigger runs if IGNORE skipped a
 * write, so a caller with both IGNORE and triggers must use send_each. */
static enum status send_and_fire(struct modification *modification, struct dml_batch *batch) {
    uint32_t count = batch->count;
    uint64_t ignored = batch->ignored;
    enum status status = dml_batch_send(batch, WRITE_PART);
    modification->changed -= batch->ignored - ignored;
    bool is_fired = dml_has_triggers(modification->execution) && batch->ignored == ignored &&
                    batch->unchecked == NULL;
    return status == STATUS_OK && is_fired ? fire_after(batch, count) : status;
}

/* Sends the writes one at a time. With IGNORE and triggers we must know which rows were skipped,
 * because their AFTER triggers must not run. */
static enum status send_each(struct modification *modification, struct dml_batch *batch) {
    struct row_write *writes = batch->writes;
    uint32_t count = batch->count;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        batch->writes = &writes[i];
        batch->count = 1;
        status = send_and_fire(modification, batch);
    }
    batch->writes = writes;
    return status;
}

static enum status raise_counter(struct modification *modification, uint32_t target) {
    struct dml_batch *batch = &modification->batches[target];
    uint64_t raise_to = modification->raises_to[target];
    struct exec_context *context = modification->execution->context;
    enum status status = STATUS_OK;
    if (raise_to > 0)
        status = cluster_sequence_raise(context->cluster, context->waiter, batch->table, raise_to);
    if (status != STATUS_OK) return exec_report_failure(modification->execution, status);
    modification->raises_to[target] = 0;
    return STATUS_OK;
}

/* Sends the writes whose AFTER triggers have run under a hold. These triggers should not have run
 * if IGNORE skips a write. */
static enum status send_held(struct dml_batch *batch) {
    struct modification *modification = batch->context;
    const uint64_t ignored = batch->ignored;
    const enum status status = dml_batch_send(batch, WRITE_PART);
    modification->held_count = 0;
    if (status != STATUS_OK) return status;
    return batch->ignored == ignored ? raise_counter(modification, 0)
                                     : dml_hold_fail(batch->execution->context->hold);
}

/* Goes on as if the current row had been written. */
static enum status hold_row(struct modification *modification, struct dml_batch *batch) {
    enum status status = STATUS_OK;
    if (modification->held_count < batch->count)
        status =
            dml_fire_write(modification->execution, modification->plan->bound->targets[0].table,
                           AST_AFTER, &batch->writes[modification->held_count++]);
    if (status == STATUS_OK && dml_batch_is_full(batch)) status = send_held(batch);
    if (batch->count == 0) dml_batch_free_rows(batch);
    return status;
}

static enum status flush_target(struct modification *modification, uint32_t target) {
    struct dml_batch *batch = &modification->batches[target];
    if (modification->held_count > 0) return send_held(batch);
    enum status status = raise_counter(modification, target);
    if (status != STATUS_OK) return status;
    bool is_each = modification->plan->bound->is_ignore && batch->count > 1 &&
                   dml_has_triggers(modification->execution) && !dml_batch_is_inseparable(batch);
    status = is_each ? send_each(modification, batch) : send_and_fire(modification, batch);
    if (status == STATUS_OK) dml_batch_free_rows(batch);
    return status;
}

static enum status after_target(struct modification *modification, uint32_t target) {
    uint32_t first_alias = modification->first_aliases[target];
    struct dml_batch *batch = &modification->batches[first_alias];
    switch (modification->keeping) {
    case KEEP_BATCH:
        if (dml_is_holding(batch->execution)) return hold_row(modification, batch);
        if (!dml_batch_is_full(batch) && !dml_target_is_observed(batch->execution))
            return STATUS_OK;
        return flush_target(modification, first_alias);
    case KEEP_ALL: return dml_batch_spill(batch);
    case KEEP_REVISABLE: return STATUS_OK;
    }
    UNREACHABLE();
}

/* Changes each target of the current source row. Assignments overwrite the slots, so we restore
 * them after each target. The next target must read the original values (DML-MODIFY-7), and a join
 * needs its outer row for the next match. */
static enum status modify_row(struct modification *modification) {
    const struct plan_modify *plan = modification->plan;
    if (modification->seen != NULL)
        slot_image_take(&modification->source, modification->execution->slots);
    for (uint32_t i = 0; i < plan->bound->target_count; i++) {
        enum status status = modify_target(modification, i);
        if (status == STATUS_OK) status = after_target(modification, i);
        if (status != STATUS_OK) return status;
        slot_image_restore(&modification->source, modification->execution->slots);
    }
    return STATUS_OK;
}

static uint32_t first_alias_of(const struct bound_modify *bound, uint32_t target) {
    uint64_t id = bound->targets[target].table->base->definition->id;
    uint32_t first_alias = 0;
    while (bound->targets[first_alias].table->base->definition->id != id) first_alias++;
    return first_alias;
}

/* Returns the index through which the plan's first scan finds the target's rows. As in MySQL, the
 * later tables of a join have none. */
static uint32_t index_of_target(const struct plan_modify *plan, uint32_t target) {
    const struct plan_node *node = plan->source;
    while (node != NULL && node->kind != PLAN_SCAN) node = node->input;
    const bool is_first = node != NULL && node->scan->bound == plan->bound->targets[target].table;
    return is_first ? node->scan->path->index : IO_NO_INDEX;
}

static enum status target_open(struct modification *modification, uint32_t target) {
    struct execution *execution = modification->execution;
    const struct bound_modify *bound = modification->plan->bound;
    const struct table *table = bound->targets[target].table->base;
    struct dml_batch *batch = &modification->batches[target];
    uint32_t first_alias = modification->first_aliases[target] = first_alias_of(bound, target);
    dml_batch_open(batch, execution, table);
    batch->context = modification;
    batch->found_by = index_of_target(modification->plan, target);
    batch->arena = exec_arena_open(execution);
    batch->foreign_keys = dml_foreign_keys_open(execution, table, NULL);
    if (bound->is_ignore) batch->on_duplicate = DUPLICATE_IGNORE;
    enum status status = STATUS_OK;
    if (modification->plan->takes_keys || dml_has_triggers(execution))
        status = dml_foreign_keys_find_cycle(batch->foreign_keys, &batch->is_one_change);
    if (first_alias != target && !bound->is_delete)
        modification->keeping = KEEP_REVISABLE;
    else if (batch->is_one_change || (bound->target_count > 1 && batch->foreign_keys != NULL))
        modification->keeping = MAX(modification->keeping, (enum keeping)KEEP_ALL);
    return status;
}

static void join_open(struct modification *modification) {
    struct execution *execution = modification->execution;
    uint32_t count = modification->plan->bound->target_count;
    slot_image_open(&modification->source, execution->arena, modification->plan->source);
    struct spill_pages *pages = exec_pages_open(execution);
    modification->seen = arena_array(execution->arena, struct spill_tree, count);
    for (uint32_t i = 0; i < count; i++) modification->seen[i] = spill_tree_of(pages);
    modification->seen_key = buffer_of(execution->arena);
    modification->revisable = spill_tree_of(pages);
}

static enum status targets_open(struct modification *modification) {
    struct execution *execution = modification->execution;
    const struct bound_modify *bound = modification->plan->bound;
    uint32_t count = bound->target_count, width = 0;
    CHECK(count <= 64);
    modification->on_null = dml_null_of(execution, 2);
    modification->keeping = modification->plan->moves_rows ? KEEP_ALL : KEEP_BATCH;
    modification->first_aliases = arena_array(execution->arena, uint32_t, count);
    modification->batches = arena_array(execution->arena, struct dml_batch, count);
    modification->raises_to = arena_alloc_zeroed(execution->arena, count * sizeof(uint64_t));
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        width = MAX(width, (uint32_t)bound->targets[i].table->base->layout->column_count);
        status = target_open(modification, i);
    }
    modification->values = arena_array(execution->arena, struct value, width);
    if (bound->source->table_count > 1) join_open(modification);
    if (count == 1) dml_hold_attach(modification->batches);
    return status;
}

/* Returns whether a child table of the target still has pending writes (DML-MODIFY-5). */
static bool has_pending_children(const struct modification *modification, uint32_t target) {
    const struct dml_batch *batches = modification->batches;
    for (uint32_t i = 0; i < modification->plan->bound->target_count; i++)
        if (!dml_batch_is_empty(&batches[i]) &&
            dml_is_child_of(batches[i].foreign_keys, batches[target].table))
            return true;
    return false;
}

/* Sends all pending writes of the target, including those that were spilled to a file. */
static enum status flush_kept(struct modification *modification, uint32_t target) {
    struct dml_batch *batch = &modification->batches[target];
    enum status status;
    do {
        exec_free_temporaries(modification->execution);
        status = flush_target(modification, target);
    } while (status == STATUS_OK && (status = dml_batch_read_spilled(batch)) == STATUS_OK);
    if (status != STATUS_END) return status;
    if (batch->unchecked == NULL) return STATUS_OK;
    status = dml_foreign_keys_catch_up(batch);
    if (status == STATUS_OK && dml_has_triggers(batch->execution))
        status = dml_batch_revisit(batch, batch->unchecked, fire_all_after);
    spill_close(batch->execution, batch->unchecked);
    batch->unchecked = NULL;
    return status;
}

/* Sends the pending writes of all targets, child tables before their parents. The last pass over
 * the targets ignores that order, because foreign keys may form a cycle. */
static enum status flush_all(struct modification *modification) {
    uint32_t count = modification->plan->bound->target_count;
    enum status status = STATUS_OK;
    if (modification->keeping == KEEP_REVISABLE) status = revisable_finish(modification);
    if (modification->seen != NULL) spill_pages_clear(modification->seen->pages);
    for (uint32_t round = 0; round < count; round++)
        for (uint32_t i = 0; i < count && status == STATUS_OK; i++)
            if (round + 1 == count || !has_pending_children(modification, i))
                status = flush_kept(modification, i);
    return status;
}

static enum status modify_rows(struct modification *modification) {
    struct execution *execution = modification->execution;
    struct stage *root;
    enum status status = targets_open(modification);
    if (status == STATUS_OK) status = stage_open(execution, modification->plan->source, &root);
    while (status == STATUS_OK && (status = stage_step(root, execution)) == STATUS_OK) {
        if (modification->matched == 1) dml_hold_begin(execution);
        status = modify_row(modification);
        if (status == STATUS_OK) status = exec_yield(execution);
        exec_free_temporaries(execution);
    }
    return dml_hold_end(execution, status == STATUS_END ? flush_all(modification) : status);
}

/* ---- the statement ---- */

/* The text in the reply to an UPDATE has three labels of at most 16 bytes, each with a number. */
#define INFO_BYTES_MAX (3 * (16 + INTEGER_TEXT_BYTES_MAX))

static inline uint8_t *info_put(uint8_t *to, struct slice label, uint64_t count) {
    memcpy(to, label.data, label.size);
    return to + label.size + uint_to_text(count, to + label.size);
}

static void modification_result(const struct modification *modification,
                                struct exec_result *result) {
    struct execution *execution = modification->execution;
    if (modification->plan->bound->is_delete) {
        result->affected_rows = modification->changed;
        return;
    }
    bool counts_found = (execution->context->capabilities & CLIENT_FOUND_ROWS) != 0;
    result->affected_rows = counts_found ? modification->matched : modification->changed;
    result->found_rows = modification->matched;
    /* printf would take a tenth of the instructions of an UPDATE by key. */
    uint8_t *const info = arena_alloc(execution->arena, INFO_BYTES_MAX), *end = info;
    end = info_put(end, SLICE_LITERAL("Rows matched: "), modification->matched);
    end = info_put(end, SLICE_LITERAL("  Changed: "), modification->changed);
    end = info_put(end, SLICE_LITERAL("  Warnings: "), execution->eval->diagnostics->warning_count);
    result->info = slice_of(info, (size_t)(end - info));
}

/* Returns whether the plan scans the whole table of a target. */
static bool reads_all_of(const struct plan_node *node, const struct bound_modify *bound) {
    if (node == NULL) return false;
    if (node->kind == PLAN_SCAN && node->scan->path->kind == ACCESS_FULL) {
        for (uint32_t i = 0; i < bound->target_count; i++)
            if (bound->targets[i].table == node->scan->bound) return true;
    }
    return reads_all_of(node->input, bound) || reads_all_of(node->inner, bound);
}

/* Enforces sql_safe_updates: a statement that scans a whole target table must have a LIMIT. */
static enum status check_safe(const struct execution *execution) {
    const struct plan_modify *plan = execution->context->plan->modify;
    if (execution->context->safe_updates == 0 || plan->bound->limit != NULL) return STATUS_OK;
    bool is_unsafe = plan->change != NULL ? plan->change->path->kind == ACCESS_FULL
                                          : reads_all_of(plan->source, plan->bound);
    if (!is_unsafe) return STATUS_OK;
    return diagnostics_error(execution->eval->diagnostics, ER_UPDATE_WITHOUT_KEY_IN_SAFE_MODE, "");
}

enum status dml_modify(struct execution *execution, struct exec_result *result) {
    struct modification modification = {.execution = execution,
                                        .plan = execution->context->plan->modify};
    enum status safe = check_safe(execution);
    if (safe != STATUS_OK) return safe;
    if (execution->context->plan->modify->bound->is_ignore) execution->eval->mode |= EVAL_IGNORE;
    struct change_result pushed = {0};
    enum status status = dml_push_down(execution, &pushed);
    modification.matched = pushed.matched;
    modification.changed = pushed.changed;
    if (status == STATUS_UNSUPPORTED) {
        exec_free_temporaries(execution); /* Frees the evaluated parameters, which may be long. */
        status = modify_rows(&modification);
    }
    if (status == STATUS_OK) modification_result(&modification, result);
    return status;
}
