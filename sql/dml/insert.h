/* sql/dml/insert.h: an INSERT under way, shared by dml/insert.c, dml/counter.c and dml/settle.c.
 */
#ifndef SQL_DML_INSERT_H
#define SQL_DML_INSERT_H

#include "sql/dml/private.h"

struct insertion {
    struct execution *execution;
    const struct bound_insert *plan;
    const struct table *table;
    struct value *values;                  /* of the row at hand, by column */
    uint8_t *is_given;                     /* by column: the statement names it */
    int32_t counter_column, row_id_column; /* -1: none */
    enum dml_null on_null;
    uint64_t row_at;
    struct dml_batch batch;
    bool reads_target;
    struct dml_view view; /* that the rows are written through */
    /* AUTO_INCREMENT */
    struct value counter_given;
    uint64_t drawn_next, drawn_end; /* drawn and not used yet */
    uint64_t draw_next;             /* rows to draw for, when their number is not known */
    uint64_t raise_to;              /* largest explicit value of the batch */
    uint64_t first_generated, last_counter;
    uint64_t explicit_max; /* that a row named */
    bool has_explicit;     /* a row names its value itself */
    uint32_t redraw_count; /* DML-COUNTER-2 */
    struct aside settling; /* DML-SETTLE-5 */
    /* counts of settled duplicates */
    uint64_t replaced, deleted, updated, touched;
};

/* The row at hand as bytes, which last as long as its batch. */
MUST_USE enum status insertion_encode(struct insertion *insertion, struct slice *row_out);

/* AUTO_INCREMENT (dml/counter.c). `given` is what the row names, or NULL. SQL's NULL and 0 ask for
 * a value; any other one raises the counter (X11 of CORE), which the cluster hears of next. */
MUST_USE enum status insertion_fill_counter(struct insertion *insertion, const struct value *given);
MUST_USE enum status insertion_raise_counter(struct insertion *insertion);
/* A batch's `redraw`. */
MUST_USE enum status insertion_redraw(struct dml_batch *batch, uint32_t at, uint32_t index);

/* What duplicates are to the statement (dml/settle.c). */
enum dml_duplicate insertion_on_duplicate(const struct bound_insert *plan);
MUST_USE enum status insertion_settle(struct dml_batch *batch, uint32_t at, uint32_t index);
/* Runs the subqueries of VALUES and ON DUPLICATE KEY UPDATE. */
MUST_USE enum status insertion_subqueries(struct insertion *insertion);

#endif
