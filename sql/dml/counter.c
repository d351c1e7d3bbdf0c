/* counter.c: assigns AUTO_INCREMENT values and hidden row ids to new rows.
 *
 * A statement draws (reserves) a range of values from the table's sequence and hands them out to
 * its rows. One VALUES list draws once, so its generated values are consecutive.
 *
 *   (DML-COUNTER-1) A generated value above the column's maximum is clamped to that maximum, and
 *       fails with ER_DUP_ENTRY (1062) if a row already has it. In strict mode, any such value
 *       after the statement's first generated value fails with ER_WARN_DATA_OUT_OF_RANGE (1264). So
 *       does the first one if auto_increment_increment would skip the maximum. A sequence that has
 *       reached 2^64 - 1 fails with ER_AUTOINC_READ_FAILED (1467).
 *   (DML-COUNTER-2) Each SQL daemon caches a range of the sequence. A client of another daemon may
 *       insert a value of that range explicitly. When a generated value turns out to be a
 *       duplicate, we therefore discard the range and give the rows new values (X11).
 *   (DML-COUNTER-3) Rows of an upsert that are undone and processed again (ON-DUPLICATE-1) get the
 *       same values. The statement remembers its ranges and reuses them before it draws more.
 *   (DML-COUNTER-4) A statement that is restarted after a lock conflict uses the values of its
 *       first run again (struct id_memo).
 */
#include "base/grow.h"
#include "cluster/counters.h"
#include "row/type/convert.h"
#include "sql/common/engine.h"
#include "sql/dml/copy.h"
#include "sql/dml/insert.h"

#define SELECT_DRAW_MAX 65535 /* As in MySQL, so that the next statement gets the same value. */
#define REDRAWS_MAX     4

/* ---- drawing values from the sequence ---- */

static bool is_zero(const struct value *value) {
    double number;
    if (value->kind == VALUE_INT || value->kind == VALUE_UINT) return value->u == 0;
    return value_is_number(value) && value_to_double(value, &number) == STATUS_OK && number == 0;
}

enum status insertion_raise_counter(struct insertion *insertion) {
    if (insertion->counter.raise_to == 0) return STATUS_OK;
    struct exec_context *context = insertion->execution->context;
    enum status status = cluster_sequence_raise(context->cluster, context->waiter, insertion->table,
                                                insertion->counter.raise_to);
    insertion->counter.raise_to = 0;
    return status == STATUS_OK ? STATUS_OK : exec_report_failure(insertion->execution, status);
}

/* In MySQL, a bulk statement leaves no gap after its rows if the table is partitioned or MyISAM's.
 * A sequence takes no value back, but an upsert such as LOAD DATA numbers its rows when their batch
 * is complete (ON-DUPLICATE-6), so it can reserve values for just those rows. */
static bool draws_by_batch(const struct insertion *insertion) {
    const struct table *table = insertion->table;
    return insertion->is_upsert &&
           (table->partitions != NULL || engine_is_replaced(table->definition));
}

/* Returns for how many rows to reserve AUTO_INCREMENT values. As in InnoDB, the first reservation
 * covers all rows of the VALUES list, including those before the current row. A later one leaves
 * out the rows since the first. INSERT .. SELECT doubles the number each time. */
static uint64_t rows_to_draw(const struct insertion *insertion) {
    const struct counter_state *counter = &insertion->counter;
    const struct dml_batch *batch = &insertion->batch;
    /* MyISAM leaves no gap for the earlier rows, which have given their own values. */
    if (insertion->plan->query == NULL && counter->has_explicit &&
        engine_is_replaced(insertion->table->definition))
        return MAX(insertion->plan->row_count - insertion->row_at, (uint64_t)1);
    if (insertion->plan->query != NULL)
        return draws_by_batch(insertion) ? batch->first_row - 1 + batch->count - insertion->row_at
                                         : counter->draw_size;
    uint64_t done = insertion->row_at - MIN(counter->first_draw_row, insertion->row_at);
    return MAX(insertion->plan->row_count - done, (uint64_t)1);
}

static enum status range_draw(struct insertion *insertion, enum sequence_kind kind, uint64_t count,
                              struct drawn_range *range_out) {
    struct exec_context *context = insertion->execution->context;
    const struct sequence_draw draw = {.table = insertion->table, .kind = kind, .count = count};
    enum status status =
        cluster_sequence_next(context->cluster, context->waiter, &draw, &range_out->next);
    if (status == STATUS_OUT_OF_RANGE)
        return diagnostics_error(insertion->execution->eval->diagnostics, ER_AUTOINC_READ_FAILED);
    if (status != STATUS_OK) return exec_report_failure(insertion->execution, status);
    range_out->end = range_out->next + count;
    return STATUS_OK;
}

/* Discards the reserved AUTO_INCREMENT values up to and including one that a row has given
 * explicitly, so that later generated values are greater. */
static void skip_drawn(struct drawn_range *drawn, uint64_t explicit) {
    if (drawn->end > 0 && explicit >= drawn->next) drawn->next = MIN(explicit, drawn->end - 1) + 1;
}

/* When a statement is restarted, takes `count` of the AUTO_INCREMENT values that its first run
 * reserved for the table (DML-COUNTER-4). Returns false if no remembered range has that many left.
 */
static bool memo_take(struct id_memo *memo, uint64_t table_id, uint64_t count,
                      struct drawn_range *range_out) {
    for (uint32_t i = 0; i < memo->count; i++) {
        struct id_range *range = &memo->ranges[i];
        if (range->table_id != table_id) continue;
        if (range->end - range->next < count) {
            /* This range is too short. Discard it, because a later call would otherwise get values
             * below those that are handed out now. */
            range->next = range->end;
            continue;
        }
        *range_out = (struct drawn_range){range->next, range->next + count};
        range->next += count;
        return true;
    }
    return false;
}

static void memo_add(struct id_memo *memo, uint64_t table_id, const struct drawn_range *drawn) {
    for (uint32_t i = 0; i < memo->count; i++) {
        struct id_range *range = &memo->ranges[i];
        if (range->table_id != table_id || range->end != drawn->next) continue;
        range->end = drawn->end;
        return;
    }
    if (memo->count < ARRAY_COUNT(memo->ranges))
        memo->ranges[memo->count++] = (struct id_range){table_id, drawn->next, drawn->end};
}

static enum status counter_draw_new(struct insertion *insertion, uint64_t count) {
    struct counter_state *counter = &insertion->counter;
    struct id_memo *memo = insertion->execution->context->id_memo;
    uint64_t table_id = insertion->table->definition->id;
    if (counter->raise_to != 0 && dml_is_holding(insertion->execution))
        return dml_hold_fail(insertion->execution->context->hold); /* DML-INSERT-8 */
    /* Raise the table's sequence first, so that the new range lies above the AUTO_INCREMENT values
     * that earlier rows gave explicitly. */
    enum status status = insertion_raise_counter(insertion);
    if (status != STATUS_OK) return status;
    if (memo != NULL && memo->is_replayed && memo_take(memo, table_id, count, &counter->drawn)) {
        skip_drawn(&counter->drawn, counter->explicit_max);
        return STATUS_OK;
    }
    status = range_draw(insertion, SEQUENCE_AUTO_INCREMENT, count, &counter->drawn);
    if (status == STATUS_OK && memo != NULL && !memo->is_replayed)
        memo_add(memo, table_id, &counter->drawn);
    return status;
}

static enum status counter_draw(struct insertion *insertion) {
    struct counter_state *counter = &insertion->counter;
    uint64_t step = MAX(insertion->execution->context->auto_increment_increment, (uint64_t)1);
    if (counter->drawn.end == 0) counter->first_draw_row = insertion->row_at;
    uint64_t count = rows_to_draw(insertion) * step;
    counter->draw_size = MIN((uint64_t)SELECT_DRAW_MAX, counter->draw_size * 2);
    /* Reuse a range that was reserved for rows of an upsert which were then undone, so that those
     * rows get the same values again (DML-COUNTER-3). */
    if (counter->draws_used < insertion->draw_count) {
        counter->drawn = insertion->draws[counter->draws_used++];
        skip_drawn(&counter->drawn, counter->explicit_max);
        return STATUS_OK;
    }
    enum status status = counter_draw_new(insertion, count);
    if (status != STATUS_OK || insertion->piece_rows <= 1) return status;
    insertion->draws =
        array_grow(insertion->execution->arena, insertion->draws, insertion->draw_count,
                   &insertion->draw_capacity, sizeof *insertion->draws);
    insertion->draws[insertion->draw_count++] = counter->drawn;
    counter->draws_used++;
    return STATUS_OK;
}

void insertion_forget_draws(struct insertion *insertion) {
    if (insertion->counter.draws_used == insertion->draw_count)
        insertion->counter.draws_used = insertion->draw_count = 0;
}

enum status insertion_fill_row_id(struct insertion *insertion) {
    struct drawn_range *ids = &insertion->row_ids;
    if (insertion->row_id_column < 0) return STATUS_OK;
    if (insertion->joins_hold) ids->end++; /* The row gets its real id when it is sent (HOLD-4). */
    if (ids->next == ids->end) {
        uint64_t count = insertion->plan->query != NULL
                             ? MIN(insertion->row_at + 1, (uint64_t)SELECT_DRAW_MAX)
                             : insertion->plan->row_count - insertion->row_at;
        enum status status = range_draw(insertion, SEQUENCE_ROW_ID, count, ids);
        if (status != STATUS_OK) return status;
    }
    insertion->values[insertion->row_id_column] = value_of_uint(ids->next++);
    return STATUS_OK;
}

/* Finds the first value of the form auto_increment_offset + n * auto_increment_increment that is
 * greater than `used`. */
static enum status value_after(struct insertion *insertion, uint64_t used, uint64_t *out) {
    const struct exec_context *context = insertion->execution->context;
    const uint64_t step = MAX(context->auto_increment_increment, (uint64_t)1), lowest = used + 1;
    const uint64_t offset =
        context->auto_increment_offset > step ? 0 : context->auto_increment_offset % step;
    *out = lowest + (offset + step - lowest % step) % step;
    if (*out <= used || *out == UINT64_MAX)
        return diagnostics_error(insertion->execution->eval->diagnostics, ER_AUTOINC_READ_FAILED);
    insertion->counter.raise_to = MAX(insertion->counter.raise_to, *out);
    return STATUS_OK;
}

static enum status group_next(struct insertion *insertion, uint64_t *out) {
    uint64_t largest;
    enum status status = insertion_group_read(insertion, &largest);
    if (status == STATUS_OK) status = value_after(insertion, largest, out);
    if (status == STATUS_OK) insertion->group.largest = *out;
    return status;
}

/* Takes the next reserved AUTO_INCREMENT value of the form auto_increment_offset + n *
 * auto_increment_increment, and reserves a new range from the table's sequence if necessary. */
static enum status counter_next(struct insertion *insertion, uint64_t *out) {
    struct exec_context *context = insertion->execution->context;
    uint64_t step = MAX(context->auto_increment_increment, (uint64_t)1);
    uint64_t offset = context->auto_increment_offset % step;
    if (context->copy != NULL) context->copy->has_numbered = true;
    if (insertion->group.index >= 0 && context->insert_id == 0) return group_next(insertion, out);
    if (context->copy != NULL) {
        const enum status status = value_after(insertion, context->copy->next_number - 1, out);
        context->copy->next_number = *out + 1;
        return status;
    }
    /* After SET insert_id, the values count up from that number and none are taken from the table's
     * sequence. */
    if (context->insert_id != 0) {
        *out = insertion->counter.first_generated == 0
                   ? context->insert_id
                   : insertion->counter.drawn.next +
                         (offset + step - insertion->counter.drawn.next % step) % step;
        insertion->counter.drawn.next = *out + 1;
        insertion->counter.raise_to = MAX(insertion->counter.raise_to, *out);
        return STATUS_OK;
    }
    for (;;) {
        uint64_t ahead = (offset + step - insertion->counter.drawn.next % step) % step;
        if (insertion->counter.drawn.next + ahead < insertion->counter.drawn.end) {
            *out = insertion->counter.drawn.next + ahead;
            insertion->counter.drawn.next = *out + 1;
            return STATUS_OK;
        }
        enum status status = counter_draw(insertion);
        if (status != STATUS_OK) return status;
    }
}

/* Stores a generated value in the AUTO_INCREMENT column, clamped to its type (DML-COUNTER-1). */
static enum status fit_generated(struct insertion *insertion, uint64_t generated) {
    struct execution *execution = insertion->execution;
    const struct column_definition *column =
        &insertion->table->definition->columns[insertion->counter_column];
    struct value value = value_of_uint(generated);
    struct convert_options options = {0};
    enum status status = value_convert(&value, &column->type, &options, execution->eval->arena,
                                       &insertion->values[insertion->counter_column]);
    /* Within groups, no unique key need refuse a clamped value. */
    bool is_first = insertion->counter.first_generated == 0 && insertion->group.index < 0;
    bool is_strict =
        (execution->eval->mode & EVAL_STRICT) != 0 && (execution->eval->mode & EVAL_IGNORE) == 0;
    if (status == STATUS_OK || !is_strict) return STATUS_OK;
    const uint64_t excess =
        generated - insertion_counter_number(&insertion->values[insertion->counter_column]);
    if (is_first && excess % MAX(execution->context->auto_increment_increment, (uint64_t)1) == 0)
        return STATUS_OK;
    return diagnostics_error(execution->eval->diagnostics, ER_WARN_DATA_OUT_OF_RANGE,
                             arena_text(execution->arena, column->name),
                             (long)insertion->row_at + 1);
}

uint64_t insertion_counter_number(const struct value *value) {
    uint64_t number;
    if (value->kind == VALUE_INT && value->i <= 0) return 0;
    return value_to_uint(value, &number) == STATUS_OK ? number : 0;
}

static enum status fill_generated(struct insertion *insertion) {
    uint64_t generated;
    enum status status = counter_next(insertion, &generated);
    if (status == STATUS_OK) status = fit_generated(insertion, generated);
    if (status != STATUS_OK) return status;
    /* The value is read back from the column, because it may have been clamped. */
    if (insertion->counter.first_generated == 0)
        insertion->counter.first_generated =
            insertion_counter_number(&insertion->values[insertion->counter_column]);
    insertion->counter.generated = generated;
    return STATUS_OK;
}

bool insertion_counter_is_zero(const struct insertion *insertion) {
    return is_zero(&insertion->values[insertion->counter_column]);
}

bool insertion_needs_counter(const struct insertion *insertion, const struct value *given) {
    if (insertion->counter_column < 0) return false;
    bool keeps_zero = insertion->execution->context->no_auto_value_on_zero;
    return given == NULL || value_is_null(given) ||
           (insertion_counter_is_zero(insertion) && !keeps_zero);
}

void insertion_note_last_counter(struct insertion *insertion, const struct value *values) {
    if (insertion->counter_column < 0) return;
    const struct value *own = &values[insertion->counter_column];
    insertion->counter.last_value = own->kind == VALUE_INT ? own->u : insertion_counter_number(own);
}

static void note_explicit(struct counter_state *counter, uint64_t number) {
    counter->explicit_max = MAX(counter->explicit_max, number);
    counter->raise_to = MAX(counter->raise_to, number);
    skip_drawn(&counter->drawn, number);
}

enum status insertion_fill_counter(struct insertion *insertion, const struct value *given) {
    if (insertion->counter_column < 0) return STATUS_OK;
    enum status status = STATUS_OK;
    if (insertion_needs_counter(insertion, given)) {
        status = fill_generated(insertion);
    } else {
        insertion->counter.has_explicit = true;
        insertion->counter.generated = insertion->group.largest = 0;
        note_explicit(&insertion->counter,
                      insertion_counter_number(&insertion->values[insertion->counter_column]));
        struct exec_copy *copy = insertion->execution->context->copy;
        if (copy != NULL)
            copy->next_number = MAX(copy->next_number, insertion->counter.explicit_max + 1);
    }
    if (status == STATUS_OK) insertion_note_last_counter(insertion, insertion->values);
    return status;
}

/* ---- rows that meet a duplicate (ON-DUPLICATE-6) ---- */

bool insertion_counter_is_fresh(const struct insertion *insertion) {
    const struct column_type *type =
        &insertion->table->definition->columns[insertion->counter_column].type;
    if (insertion->execution->context->insert_id != 0 || insertion->group.index >= 0) return false;
    /* A value at the column's maximum may be a greater value that was clamped, so another row may
     * already have it (DML-COUNTER-1). */
    return !column_kind_is_integer(type->kind) ||
           insertion->counter.generated < column_type_int_max(type);
}

void insertion_give_back_counter(struct insertion *insertion) {
    struct counter_state *counter = &insertion->counter;
    const struct counter_state *before = &insertion->counter_before;
    counter->first_generated = before->first_generated;
    if (counter->generated != 0) {
        counter->drawn.next = counter->generated;
        return;
    }
    counter->drawn = before->drawn;
    counter->explicit_max = before->explicit_max;
    /* The row was not inserted, so its explicit value does not raise the table's sequence. INSERT
     * .. SELECT is the exception, because InnoDB raises its counter there anyway. */
    if (insertion->plan->query == NULL || insertion->plan->is_load)
        counter->raise_to = before->raise_to;
}

void insertion_note_updated_counter(struct insertion *insertion, const struct value *values) {
    struct counter_state *counter = &insertion->counter;
    for (uint32_t i = 0; i < insertion->plan->on_duplicate_count; i++) {
        if ((int32_t)insertion->plan->on_duplicate[i].column != insertion->counter_column) continue;
        uint64_t number = insertion_counter_number(&values[insertion->counter_column]);
        counter->raise_to = MAX(counter->raise_to, number);
        if (number < counter->drawn.end) skip_drawn(&counter->drawn, number);
    }
}

bool insertion_discard_counter(struct insertion *insertion) {
    struct counter_state *counter = &insertion->counter;
    if (insertion->redraw_count == REDRAWS_MAX) return false;
    insertion->redraw_count++;
    cluster_sequence_forget(insertion->execution->context->cluster, insertion->table);
    counter->first_generated = insertion->counter_before.first_generated;
    counter->drawn.next = counter->drawn.end;
    counter->draws_used = insertion->draw_count;
    return true;
}

/* ---- generated values that already exist (DML-COUNTER-2) ---- */

static bool may_redraw(const struct insertion *insertion, uint32_t index) {
    const struct index_definition *key = &insertion->table->definition->indexes[index];
    bool is_of_counter =
        key->part_count == 1 && (int32_t)key->parts[0].column == insertion->counter_column;
    return is_of_counter && !insertion->counter.has_explicit &&
           insertion->redraw_count < REDRAWS_MAX && insertion->execution->context->insert_id == 0;
}

/* Returns whether the column can store the value without clamping it (DML-COUNTER-1). */
static bool generated_fits(const struct insertion *insertion, uint64_t generated) {
    const struct column_definition *column =
        &insertion->table->definition->columns[insertion->counter_column];
    struct value value = value_of_uint(generated), converted;
    struct convert_options options = {0};
    return value_convert(&value, &column->type, &options, insertion->execution->eval->arena,
                         &converted) == STATUS_OK;
}

static enum status redraw_row(struct insertion *insertion, struct row_write *write) {
    uint64_t generated;
    enum status status = insertion_decode(insertion, write->row);
    if (status == STATUS_OK) status = counter_next(insertion, &generated);
    if (status == STATUS_OK) status = fit_generated(insertion, generated);
    if (status != STATUS_OK) return status;
    insertion->counter.last_value = generated;
    return insertion_encode(insertion, &write->row);
}

/* Gives the rows of the batch from `at` on new AUTO_INCREMENT values, after a generated value
 * turned out to exist already. The values come from one new range, so that they stay consecutive.
 */
enum status insertion_redraw(struct dml_batch *batch, uint32_t at, uint32_t index) {
    struct insertion *insertion = batch->context;
    struct exec_context *context = insertion->execution->context;
    if (!may_redraw(insertion, index)) return STATUS_END;
    insertion->redraw_count++;
    cluster_sequence_forget(context->cluster, insertion->table);
    uint64_t step = MAX(context->auto_increment_increment, (uint64_t)1);
    struct sequence_draw draw = {.table = insertion->table,
                                 .kind = SEQUENCE_AUTO_INCREMENT,
                                 .count = (batch->count - at) * step};
    enum status status = cluster_sequence_next(context->cluster, context->waiter, &draw,
                                               &insertion->counter.drawn.next);
    if (status == STATUS_OUT_OF_RANGE) return STATUS_END;
    if (status != STATUS_OK) return exec_report_failure(insertion->execution, status);
    insertion->counter.drawn.end = insertion->counter.drawn.next + draw.count;
    if (!generated_fits(insertion, insertion->counter.drawn.end - 1)) return STATUS_END;
    bool has_first = at == 0 && batch->first_row == 1;
    for (uint32_t i = at; i < batch->count && status == STATUS_OK; i++) {
        status = redraw_row(insertion, &batch->writes[i]);
        if (has_first && i == 0) insertion->counter.first_generated = insertion->counter.last_value;
    }
    return status;
}
