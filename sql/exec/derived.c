/* exec/derived.c: operators for derived tables, common table expressions and virtual tables.
 *
 *   DERIVED     materializes a query's rows and returns them in the table's slots
 *   CTE_WORK    in the step of a recursive CTE, returns the rows of the previous iteration
 *   CTE_REUSE   a further reference to a CTE, which reads the rows of its DERIVED node
 *   VIRTUAL     rows that the session generates, such as those of information_schema
 *
 * For a recursive CTE, DERIVED runs the seed and then repeats the step over the rows of the
 * previous iteration, until an iteration adds no row or the LIMIT is reached (semi-naive
 * evaluation). UNION DISTINCT drops the rows that were seen before.
 *
 *   (EXEC-DERIVED-1) The rows are computed at the first step. They are computed again after a
 *       rewind only if the query is correlated.
 *   (EXEC-DERIVED-2) Rows that do not fit into memory go to a spill file and are returned after the
 *       others. An iteration of a recursive CTE reads one range of that file while it appends the
 *       next.
 *   (EXEC-DERIVED-3) A virtual table's conditions are evaluated as soon as the columns that they
 *       read are known, before the rest of the row is built. So a query about one of 50,000 tables
 *       builds one row. The table may also ask for the name in a condition, and seek it.
 */
#include "sql/exec/row_set.h"

/* A position between two rows of a materialized table. */
struct derived_position {
    uint64_t row;
    uint64_t offset; /* in the spill file; 0 among the rows in memory */
};

/* The read position of one reference to a materialized table. */
struct derived_cursor {
    uint64_t at, end; /* row numbers */
    bool is_started;
    struct spill_reader reader;
};

struct derived_stage {
    struct stage stage;
    /* the root operators of the table's query and, for a recursive CTE, of its recursive part */
    struct stage *root, *step;
    struct arena *arena, *file_arena;
    struct spill *spill;   /* the rows that exceed memory, or NULL (EXEC-DERIVED-2) */
    struct row_store rows; /* the rows in memory, with the query's columns in order */
    struct row_set seen;   /* open only for a recursive CTE with UNION DISTINCT */
    struct value *items;
    /* the identity mapping 0, 1, 2, .., which makes row_store_add copy every element of `items` */
    uint32_t *places;
    /* the rows that a recursive CTE's previous iteration added, which the next one reads */
    struct derived_position round_from, round_to;
    struct derived_position start, end; /* the rows after the OFFSET */
    uint64_t rows_max, first;           /* a recursive CTE's LIMIT plus OFFSET, and its OFFSET */
    struct derived_cursor cursor;
    bool is_made;
};

/* ---- returning rows ---- */

static void give_row(const struct bound_table *table, struct execution *execution,
                     const struct value *values) {
    for (uint32_t i = 0; i < table->column_count; i++) {
        if (table->columns[i] != NULL) execution->slots[table->columns[i]->slot] = values[i];
    }
}

/* ---- materializing ---- */

/* Appends the current row to the spill file, which it creates if necessary (EXEC-DERIVED-2). */
static enum status row_to_file(struct derived_stage *self, struct execution *execution) {
    if (self->spill == NULL) {
        if (self->file_arena == NULL) self->file_arena = exec_arena_open(execution);
        arena_reset(self->file_arena);
        enum status status = spill_open(execution, self->file_arena, &self->spill);
        if (status != STATUS_OK) return status;
        if (execution->context->counts != NULL) execution->context->counts->tables_on_disk++;
    }
    const struct packed_row *row =
        row_pack(execution, execution->eval->arena, self->items, self->rows.slot_count, 0);
    return spill_add(execution, self->spill, row);
}

static enum status keep_row(struct derived_stage *self, struct execution *execution) {
    enum status status = STATUS_OK;
    if (self->stage.node->is_distinct) {
        status = row_set_add(&self->seen, self->items);
        if (status != STATUS_OK || self->seen.count == self->end.row) return status;
    }
    if (self->spill != NULL || (self->rows.count > 0 && exec_is_full(execution, self->arena)))
        status = row_to_file(self, execution);
    else
        row_store_add(&self->rows, self->items, execution->context->waiter);
    if (self->spill != NULL) self->end.offset = spill_end(self->spill);
    if (++self->end.row <= self->first) self->start = self->end;
    return status;
}

/* Runs a query and stores its rows, up to self->rows_max. */
static enum status keep_rows(struct derived_stage *self, struct execution *execution,
                             struct stage *root, const struct plan_query *query) {
    enum status status = STATUS_END;
    while (self->end.row < self->rows_max && (status = stage_step(root, execution)) == STATUS_OK) {
        for (uint32_t i = 0; i < query->item_count; i++) {
            self->items[i] = execution->slots[query->items[i].slot];
        }
        status = keep_row(self, execution);
        exec_free_temporaries(execution);
        if (status == STATUS_OK) status = exec_yield(execution);
        if (status != STATUS_OK) return status;
    }
    return status == STATUS_END ? STATUS_OK : status;
}

static enum status count_rows(struct derived_stage *self, struct execution *execution) {
    const struct plan_node *node = self->stage.node;
    uint64_t limit = UINT64_MAX;
    enum status status = exec_count(execution, node->step_limit, UINT64_MAX, &limit);
    if (status == STATUS_OK) status = exec_count(execution, node->step_offset, 0, &self->first);
    self->rows_max = limit > UINT64_MAX - self->first ? UINT64_MAX : limit + self->first;
    return status;
}

static enum status open_or_rewind(struct execution *execution, const struct plan_query *query,
                                  struct stage **stage) {
    if (*stage == NULL) return stage_open(execution, query->root, stage);
    (*stage)->rewind(*stage, execution);
    return STATUS_OK;
}

static enum status make_rounds(struct derived_stage *self, struct execution *execution) {
    const struct plan_node *node = self->stage.node;
    for (uint32_t round = 0;; round++) {
        self->round_from = self->round_to;
        self->round_to = self->end;
        bool is_done = self->round_from.row == self->end.row || self->end.row >= self->rows_max;
        if (is_done) return STATUS_OK;
        if (round >= execution->context->cte_rounds_max) {
            return diagnostics_error(execution->eval->diagnostics, ER_CTE_MAX_RECURSION_DEPTH,
                                     round + 1);
        }
        enum status status = open_or_rewind(execution, node->step, &self->step);
        if (status == STATUS_OK) status = keep_rows(self, execution, self->step, node->step);
        if (status != STATUS_OK) return status;
    }
}

static enum status derived_make(struct derived_stage *self, struct execution *execution) {
    const struct plan_node *node = self->stage.node;
    uint32_t count = node->query->item_count;
    arena_reset(self->arena);
    if (self->spill != NULL) spill_close(execution, self->spill);
    self->spill = NULL;
    row_store_open(&self->rows, self->arena, self->places, count);
    if (node->is_distinct) row_set_clear(&self->seen);
    self->start = self->end = self->round_to = (struct derived_position){0};
    enum status status = count_rows(self, execution);
    if (status == STATUS_OK) status = open_or_rewind(execution, node->query, &self->root);
    if (status == STATUS_OK) status = keep_rows(self, execution, self->root, node->query);
    if (status == STATUS_OK && node->step != NULL) status = make_rounds(self, execution);
    if (status == STATUS_OK && self->spill != NULL) status = spill_flush(execution, self->spill);
    self->is_made = status == STATUS_OK;
    return status;
}

static void cursor_start(struct derived_cursor *cursor, struct execution *execution,
                         const struct derived_stage *rows, struct derived_position from,
                         struct derived_position to) {
    cursor->at = from.row;
    cursor->end = to.row;
    cursor->is_started = true;
    cursor->reader.spill = rows->spill;
    cursor->reader.arena = execution->arena;
    spill_reader_seek(&cursor->reader, from.offset, to.offset);
}

/* Loads the cursor's next row into the slots of `table`. */
static enum status row_next(const struct derived_stage *rows, struct derived_cursor *cursor,
                            struct execution *execution, const struct bound_table *table) {
    if (!cursor->is_started) cursor_start(cursor, execution, rows, rows->start, rows->end);
    if (cursor->at == cursor->end) return STATUS_END;
    const uint64_t at = cursor->at++;
    if (at < rows->rows.count) {
        give_row(table, execution, rows->rows.values + at * rows->rows.slot_count);
        return STATUS_OK;
    }
    struct packed_row *row;
    enum status status = spill_read(execution, &cursor->reader, &row);
    if (status == STATUS_OK) give_row(table, execution, row->values);
    return status;
}

static enum status derived_next(struct stage *stage, struct execution *execution) {
    struct derived_stage *self = (struct derived_stage *)stage;
    enum status status = self->is_made ? STATUS_OK : derived_make(self, execution);
    if (status != STATUS_OK) return status;
    return row_next(self, &self->cursor, execution, stage->node->table);
}

/* Starts again at the first row. Only a correlated query is computed again (EXEC-DERIVED-1). */
static void derived_rewind(struct stage *stage, struct execution *execution) {
    (void)execution;
    struct derived_stage *self = (struct derived_stage *)stage;
    self->cursor.is_started = false;
    if (stage->node->is_correlated) self->is_made = false;
}

struct stage *exec_derived_open(struct execution *execution, const struct plan_node *node) {
    struct derived_stage *self = arena_new(execution->arena, struct derived_stage);
    uint32_t count = node->query->item_count;
    self->stage.next = derived_next;
    self->stage.rewind = derived_rewind;
    self->arena = exec_arena_open(execution);
    self->items = arena_array(execution->arena, struct value, count + 1);
    self->places = arena_array(execution->arena, uint32_t, count + 1);
    for (uint32_t i = 0; i < count; i++) self->places[i] = i;
    if (node->is_distinct)
        row_set_open(&self->seen, execution,
                     &(struct row_set_spec){node->collations, count, count, ROW_SET_DISTINCT});
    return &self->stage;
}

/* ---- further references to a CTE ---- */

struct cte_reuse_stage {
    struct stage stage;
    struct derived_cursor cursor;
};

/* Returns the next row for a second or later reference to a CTE. The first reference computes the
 * rows, but it may be in a part of the plan that has not run yet. So this opens and materializes it
 * if necessary. */
static enum status cte_reuse_next(struct stage *stage, struct execution *execution) {
    struct cte_reuse_stage *self = (struct cte_reuse_stage *)stage;
    struct stage **owner = &execution->stages[stage->node->owner->number], *opened;
    enum status status = STATUS_OK;
    if (*owner == NULL) status = stage_open(execution, stage->node->owner, &opened);
    /* Use the operator that computes the CTE, not `opened`. That may be a wrapper with a one-time
     * filter, which applies only to the CTE's first reference and must not hide rows from this one.
     */
    struct derived_stage *rows = (struct derived_stage *)*owner;
    if (status == STATUS_OK && !rows->is_made) status = derived_make(rows, execution);
    if (status != STATUS_OK) return status;
    return row_next(rows, &self->cursor, execution, stage->node->table);
}

static void cte_reuse_rewind(struct stage *stage, struct execution *execution) {
    (void)execution;
    ((struct cte_reuse_stage *)stage)->cursor.is_started = false;
}

struct stage *exec_cte_reuse_open(struct execution *execution, const struct plan_node *node) {
    (void)node;
    struct cte_reuse_stage *self = arena_new(execution->arena, struct cte_reuse_stage);
    self->stage.next = cte_reuse_next;
    self->stage.rewind = cte_reuse_rewind;
    return &self->stage;
}

/* ---- the rows of the previous iteration ---- */

static enum status work_next(struct stage *stage, struct execution *execution) {
    struct derived_cursor *cursor = &((struct cte_reuse_stage *)stage)->cursor;
    const struct derived_stage *owner =
        (const struct derived_stage *)execution->stages[stage->node->owner->number];
    if (!cursor->is_started)
        cursor_start(cursor, execution, owner, owner->round_from, owner->round_to);
    return row_next(owner, cursor, execution, stage->node->table);
}

struct stage *exec_cte_work_open(struct execution *execution, const struct plan_node *node) {
    struct stage *stage = exec_cte_reuse_open(execution, node);
    stage->next = work_next;
    return stage;
}

/* ---- virtual tables ---- */

struct virtual_stage {
    struct stage stage;
    struct row_store rows; /* the columns that the statement reads */
    /* the current row, for a virtual table that is read once and whose rows are not stored */
    struct value *row;
    uint64_t at;
    bool is_made;
};

struct virtual_target {
    struct virtual_stage *stage;
    struct execution *execution;
};

static enum status virtual_emit(void *to, const struct value *values) {
    struct virtual_target *target = to;
    const struct bound_table *table = target->stage->stage.node->table;
    struct execution *execution = target->execution;
    for (uint32_t i = 0; i < table->column_count; i++) {
        if (table->columns[i] != NULL) execution->slots[table->columns[i]->slot] = values[i];
    }
    /* Copy without yielding, because the values may point into the memory of another session, which
     * could free it meanwhile. */
    row_store_add(&target->stage->rows, execution->slots, NULL);
    return exec_yield(execution);
}

/* Returns whether the expression reads only constants and those columns of the table whose bits are
 * set in `known`. */
static bool is_about(const struct expr *expr, const struct bound_table *table, uint64_t known) {
    bool is_leaf = expr->kind == EXPR_SLOT || expr->kind == EXPR_VALUES;
    bool is_active = expr->kind == EXPR_ROUTINE || expr->kind == EXPR_VARIABLE ||
                     (expr->flags & (EXPR_NOT_DETERMINISTIC | EXPR_WAITS)) != 0;
    if (is_leaf || is_active) return false;
    if (expr->kind == EXPR_COLUMN)
        return expr->table == table && expr->column < 64 && (known >> expr->column & 1) != 0;
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (!is_about(expr->args[i], table, known)) return false;
    return true;
}

/* Returns false if a condition on the columns known so far rejects the row (EXEC-DERIVED-3). Errors
 * and warnings are discarded here, because the filter above evaluates the conditions again. */
static bool virtual_wants(void *to, const struct value *values, uint64_t known) {
    const struct virtual_target *target = to;
    const struct plan_node *node = target->stage->stage.node;
    struct execution *execution = target->execution;
    struct diagnostics *original = execution->eval->diagnostics, discarded;
    bool is_wanted = true;
    for (uint32_t i = 0; i < MIN(node->table->column_count, 64u); i++)
        if (node->table->columns[i] != NULL && (known >> i & 1) != 0)
            execution->slots[node->table->columns[i]->slot] = values[i];
    diagnostics_open(&discarded, execution->arena, 0);
    execution->eval->diagnostics = &discarded;
    for (uint32_t i = 0; i < node->above->filter.condition_count && is_wanted; i++) {
        const struct expr *condition = node->above->filter.conditions[i];
        int truth;
        if (!is_about(condition, node->table, known)) continue;
        is_wanted = expr_truth(condition, execution->eval, &truth) != STATUS_OK || truth > 0;
    }
    execution->eval->diagnostics = original;
    return is_wanted;
}

/* Finds the string with which an equality or a LIKE compares the column. */
static bool text_of(const struct expr *condition, const struct virtual_target *target,
                    uint32_t column, struct virtual_text *out) {
    const struct bound_table *table = target->stage->stage.node->table;
    struct execution *execution = target->execution;
    const bool is_equality = condition->kind == EXPR_COMPARE && condition->operation == PROGRAM_EQ;
    const bool is_like =
        condition->kind == EXPR_LIKE && condition->arg_count == 2 && condition->operation == '\\';
    if (!is_equality && !is_like) return false;
    const uint32_t place = is_equality && condition->args[1]->kind == EXPR_COLUMN;
    const struct expr *subject = condition->args[place], *other = condition->args[1 - place];
    struct value value;
    if ((condition->flags & EXPR_IS_NEGATED) != 0 || subject->kind != EXPR_COLUMN ||
        !is_about(subject, table, BIT(column)) || condition->collation != subject->type.collation ||
        !is_about(other, table, 0) || expr_eval(other, execution->eval, &value) != STATUS_OK ||
        value.kind != VALUE_STRING)
        return false;
    *out = (struct virtual_text){value_slice(&value), is_like};
    return true;
}

/* Like virtual_wants, this discards errors and warnings. */
static bool virtual_limits(void *to, uint32_t column, struct virtual_text *text_out) {
    const struct virtual_target *target = to;
    const struct plan_node *above = target->stage->stage.node->above;
    struct eval_context *eval = target->execution->eval;
    struct diagnostics *original = eval->diagnostics, discarded;
    bool is_limited = false;
    diagnostics_open(&discarded, target->execution->arena, 0);
    eval->diagnostics = &discarded;
    for (uint32_t i = 0; i < above->filter.condition_count && !is_limited; i++)
        is_limited = text_of(above->filter.conditions[i], target, column, text_out);
    eval->diagnostics = original;
    return is_limited;
}

static enum status virtual_next(struct stage *stage, struct execution *execution) {
    struct virtual_stage *self = (struct virtual_stage *)stage;
    const struct plan_node *node = stage->node;
    if (!self->is_made) {
        const struct virtual_table *table = node->table->virtual_table;
        struct virtual_target target = {self, execution};
        row_store_open(&self->rows, execution->arena, node->slots, node->slot_count);
        struct virtual_reader reader = {.session = execution->eval->session,
                                        .emit = virtual_emit,
                                        .to = &target,
                                        .wants = node->above != NULL ? virtual_wants : NULL,
                                        .limits = node->above != NULL ? virtual_limits : NULL};
        for (uint32_t i = 0; i < MIN(node->table->column_count, 64u); i++)
            if (node->table->columns[i] != NULL) reader.columns |= (uint64_t)1 << i;
        enum status status = table->rows(table, &reader);
        if (status != STATUS_OK) return exec_report_failure(execution, status);
        self->is_made = true;
    }
    if (self->at == self->rows.count) return STATUS_END;
    row_store_load(&self->rows, self->at++, execution->slots);
    return STATUS_OK;
}

/* Returns the next row of a virtual table that can be read only once. Its rows are not stored. */
static enum status stream_next(struct stage *stage, struct execution *execution) {
    const struct bound_table *bound = stage->node->table;
    const struct virtual_table *table = bound->virtual_table;
    struct virtual_stage *self = (struct virtual_stage *)stage;
    if (self->row == NULL)
        self->row = arena_array(execution->arena, struct value, bound->column_count);
    enum status status = table->next(table, execution->eval->session, self->row);
    if (status == STATUS_END) return status;
    if (status != STATUS_OK) return exec_report_failure(execution, status);
    for (uint32_t i = 0; i < bound->column_count; i++) {
        if (bound->columns[i] != NULL) execution->slots[bound->columns[i]->slot] = self->row[i];
    }
    return STATUS_OK;
}

static void virtual_rewind(struct stage *stage, struct execution *execution) {
    (void)execution;
    ((struct virtual_stage *)stage)->at = 0;
}

struct stage *exec_virtual_open(struct execution *execution, const struct plan_node *node) {
    struct virtual_stage *self = arena_new(execution->arena, struct virtual_stage);
    bool is_stream = node->table->virtual_table->next != NULL;
    self->stage.next = is_stream ? stream_next : virtual_next;
    self->stage.rewind = virtual_rewind;
    return &self->stage;
}
