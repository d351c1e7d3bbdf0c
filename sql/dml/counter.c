/* dml/counter.c: which value does a new row get in its AUTO_INCREMENT column?
 *
 *   - AUTO_INCREMENT values of one VALUES list follow each other: they are drawn at once.
 *   (DML-COUNTER-1) A generated value above the column's largest becomes that, which 1062 answers
 *       for where it is taken; behind the statement's first one it is 1264. A counter that is used
 *       up (2^64 - 1) is 1467.
 *   (DML-COUNTER-2) A generated value that is there already was taken out of this daemon's range by
 *       somebody who named it, through another daemon: the rows at hand get new ones (CORE X11).
 */
#include "row/convert.h"
#include "sql/dml/insert.h"

#define SELECT_DRAW_MAX 65536
#define REDRAWS_MAX     4

/* ---- drawing ---- */

static bool is_zero(const struct value *value) {
    double number;
    if (value->kind == VALUE_INT || value->kind == VALUE_UINT) return value->u == 0;
    return value_is_number(value) && value_to_double(value, &number) == STATUS_OK && number == 0;
}

enum status insertion_raise_counter(struct insertion *insertion) {
    if (insertion->raise_to == 0) return STATUS_OK;
    struct exec_context *context = insertion->execution->context;
    enum status status = cluster_sequence_raise(context->cluster, context->waiter, insertion->table,
                                                insertion->raise_to);
    insertion->raise_to = 0;
    return status == STATUS_OK ? STATUS_OK : exec_refused(insertion->execution, status);
}

/* Values are drawn for as many rows as are known to come, times the step between them. */
static enum status counter_draw(struct insertion *insertion) {
    struct exec_context *context = insertion->execution->context;
    uint64_t rows = insertion->plan->row_count - insertion->row_at;
    if (insertion->plan->query != NULL) rows = insertion->draw_next;
    insertion->draw_next = MIN((uint64_t)SELECT_DRAW_MAX, insertion->draw_next * 2);
    uint64_t step = MAX(context->auto_increment_increment, (uint64_t)1);
    struct sequence_draw draw = {.table = insertion->table,
                                 .kind = SEQUENCE_AUTO_INCREMENT,
                                 .count = MAX(rows, (uint64_t)1) * step};
    enum status status =
        insertion_raise_counter(insertion); /* what is drawn is above explicit values */
    if (status != STATUS_OK) return status;
    status =
        cluster_sequence_next(context->cluster, context->waiter, &draw, &insertion->drawn_next);
    if (status == STATUS_OUT_OF_RANGE)
        return diagnostics_error(insertion->execution->eval->diagnostics, ER_AUTOINC_READ_FAILED);
    if (status != STATUS_OK) return exec_refused(insertion->execution, status);
    insertion->drawn_end = insertion->drawn_next + draw.count;
    return STATUS_OK;
}

/* The next drawn value that is offset + n * increment. */
static enum status counter_next(struct insertion *insertion, uint64_t *out) {
    struct exec_context *context = insertion->execution->context;
    uint64_t step = MAX(context->auto_increment_increment, (uint64_t)1);
    uint64_t offset = context->auto_increment_offset % step;
    if (context->insert_id != 0) { /* the statement's values follow it */
        *out = insertion->first_generated == 0
                   ? context->insert_id
                   : insertion->drawn_next + (offset + step - insertion->drawn_next % step) % step;
        insertion->drawn_next = *out + 1;
        insertion->raise_to = MAX(insertion->raise_to, *out);
        return STATUS_OK;
    }
    for (;;) {
        uint64_t ahead = (offset + step - insertion->drawn_next % step) % step;
        if (insertion->drawn_next + ahead < insertion->drawn_end) {
            *out = insertion->drawn_next + ahead;
            insertion->drawn_next = *out + 1;
            return STATUS_OK;
        }
        enum status status = counter_draw(insertion);
        if (status != STATUS_OK) return status;
    }
}

/* DML-COUNTER-1 */
static enum status fit_generated(struct insertion *insertion, uint64_t generated) {
    struct execution *execution = insertion->execution;
    const struct column_definition *column =
        &insertion->table->definition->columns[insertion->counter_column];
    struct value value = value_of_uint(generated);
    struct convert_options options = {0};
    enum status status = value_convert(&value, &column->type, &options, execution->eval->arena,
                                       &insertion->values[insertion->counter_column]);
    bool is_first = insertion->first_generated == 0;
    bool is_strict =
        (execution->eval->mode & EVAL_STRICT) != 0 && (execution->eval->mode & EVAL_IGNORE) == 0;
    if (status == STATUS_OK || is_first || !is_strict) return STATUS_OK;
    return diagnostics_error(execution->eval->diagnostics, ER_WARN_DATA_OUT_OF_RANGE,
                             arena_text(execution->arena, column->name),
                             (long)insertion->row_at + 1);
}

static enum status fill_generated(struct insertion *insertion) {
    uint64_t generated;
    enum status status = counter_next(insertion, &generated);
    if (status == STATUS_OK) status = fit_generated(insertion, generated);
    if (status != STATUS_OK) return status;
    if (insertion->first_generated == 0) insertion->first_generated = generated;
    return STATUS_OK;
}

enum status insertion_fill_counter(struct insertion *insertion, const struct value *given) {
    if (insertion->counter_column < 0) return STATUS_OK;
    bool keeps_zero = insertion->execution->context->no_auto_value_on_zero;
    struct value *own = &insertion->values[insertion->counter_column];
    bool is_asked = given == NULL || value_is_null(given) || (is_zero(own) && !keeps_zero);
    if (is_asked) return fill_generated(insertion);
    uint64_t number;
    bool is_positive =
        !(own->kind == VALUE_INT && own->i <= 0) && value_to_uint(own, &number) == STATUS_OK;
    insertion->has_explicit = true;
    if (!is_positive) return STATUS_OK;
    insertion->explicit_max = MAX(insertion->explicit_max, number);
    insertion->raise_to = MAX(insertion->raise_to, number);
    if (number >= insertion->drawn_next &&
        insertion->drawn_end > 0) { /* drawn ones below it are not used any more */
        insertion->drawn_next = MIN(number, insertion->drawn_end - 1) + 1;
    }
    return STATUS_OK;
}

/* ---- generated values that are taken (DML-COUNTER-2) ---- */

static bool may_redraw(const struct insertion *insertion, uint32_t index) {
    const struct index_definition *key = &insertion->table->definition->indexes[index];
    bool is_of_counter =
        key->part_count == 1 && (int32_t)key->parts[0].column == insertion->counter_column;
    return is_of_counter && !insertion->has_explicit && insertion->redraw_count < REDRAWS_MAX &&
           insertion->execution->context->insert_id == 0;
}

/* Whether the column takes it as it is: DML-COUNTER-1. */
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
    row_values(insertion->table->layout, write->row, insertion->execution->eval->arena,
               insertion->values);
    enum status status = counter_next(insertion, &generated);
    if (status == STATUS_OK) status = fit_generated(insertion, generated);
    if (status != STATUS_OK) return status;
    insertion->last_counter = generated;
    return insertion_encode(insertion, &write->row);
}

/* They follow each other, as those of before did. */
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
    enum status status =
        cluster_sequence_next(context->cluster, context->waiter, &draw, &insertion->drawn_next);
    if (status == STATUS_OUT_OF_RANGE) return STATUS_END;
    if (status != STATUS_OK) return exec_refused(insertion->execution, status);
    insertion->drawn_end = insertion->drawn_next + draw.count;
    if (!generated_fits(insertion, insertion->drawn_end - 1)) return STATUS_END;
    bool has_first = at == 0 && batch->first_row == 1;
    for (uint32_t i = at; i < batch->count && status == STATUS_OK; i++) {
        status = redraw_row(insertion, &batch->writes[i]);
        if (has_first && i == 0) insertion->first_generated = insertion->last_counter;
    }
    return status;
}
