/* sql/dml/insert.h: an INSERT under way, shared by dml/insert.c, dml/counter.c and
 * sql/dml/on_duplicate.c. */
#ifndef SQL_DML_INSERT_H
#define SQL_DML_INSERT_H

#include "sql/dml/conflict.h"

/* The values from `next` to `end` - 1 are drawn and not used yet. */
struct drawn_range {
    uint64_t next, end;
};

/* The AUTO_INCREMENT state of a statement. Assigning an earlier copy takes rows back. */
struct counter_state {
    struct drawn_range drawn;
    uint64_t draw_size;       /* rows to draw for, when their number is not known */
    uint32_t draws_used;      /* the first ones of insertion.draws */
    uint64_t raise_to;        /* the largest explicit value that the cluster has not heard of */
    uint64_t explicit_max;    /* the largest value that a row named */
    bool has_explicit;        /* a row names its value itself */
    uint64_t first_generated; /* of a row that was inserted; 0: none */
    uint64_t generated;       /* for the row at hand; 0: it names its value */
    uint64_t last_value;      /* of the row that was handled last, generated or not */
};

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
    bool is_row_by_row;   /* each row is written before the next one is computed */
    struct dml_view view; /* that the rows are written through */
    /* AUTO_INCREMENT and hidden row ids */
    struct value counter_given;
    struct counter_state counter;
    struct drawn_range *draws; /* DML-COUNTER-3 */
    uint32_t draw_count, draw_capacity;
    uint32_t redraw_count; /* DML-COUNTER-2 */
    struct drawn_range row_ids;
    /* ON DUPLICATE KEY UPDATE, REPLACE and IGNORE */
    bool settles; /* the statement has one of them, so the fields below are in use */
    struct conflict_search search;
    struct counter_state counter_before; /* the row at hand */
    struct dml_batch piece;              /* the writes of a piece (ON-DUPLICATE-1) */
    uint32_t piece_rows;                 /* of the next piece; 0: not decided yet */
    struct temporary_scope settling;     /* ON-DUPLICATE-5 */
    struct source_values *source;        /* NULL: no values of the query are saved */
    uint64_t deleted, updated, touched;  /* `touched` includes rows that stayed as they were */
};

/* The row at hand as bytes, which last as long as its batch. */
MUST_USE enum status insertion_encode(struct insertion *insertion, struct slice *row_out);

/* ---- AUTO_INCREMENT and hidden row ids (dml/counter.c) ---- */

/* Whether the row at hand gets a generated value. `given` is what the row names, or NULL. */
bool insertion_needs_counter(const struct insertion *insertion, const struct value *given);
/* Generates the value of the row at hand, or notes its explicit value. An explicit value raises the
 * counter (X11) at the next insertion_raise_counter. */
MUST_USE enum status insertion_fill_counter(struct insertion *insertion, const struct value *given);
MUST_USE enum status insertion_raise_counter(struct insertion *insertion);
MUST_USE enum status insertion_fill_row_id(struct insertion *insertion);
/* A batch's `redraw`. */
MUST_USE enum status insertion_redraw(struct dml_batch *batch, uint32_t at, uint32_t index);

/* Whether the generated value of the row at hand is one that no row is expected to have. */
bool insertion_counter_is_fresh(const struct insertion *insertion);
/* The row at hand was not inserted, so the counter is as it was in counter_before. */
void insertion_give_back_counter(struct insertion *insertion);
/* The generated value of the row at hand is taken (DML-COUNTER-2). Returns true if the row may get
 * another one, which will then be newly drawn. */
bool insertion_discard_counter(struct insertion *insertion);
/* No copy of the counter's state from before this call will be assigned (DML-COUNTER-3). */
void insertion_forget_draws(struct insertion *insertion);
/* `values` are those of a row that was handled, and of a row that is about to be updated. */
void insertion_note_last_counter(struct insertion *insertion, const struct value *values);
void insertion_note_updated_counter(struct insertion *insertion, const struct value *values);

/* ---- ON DUPLICATE KEY UPDATE, REPLACE and IGNORE (sql/dml/on_duplicate.c) ---- */

void insertion_settle_open(struct insertion *insertion);
/* Takes the place of dml_batch_send for the insertion's batch. */
MUST_USE enum status insertion_settle(struct insertion *insertion, enum write_extent extent);

/* ---- columns of the query that ON DUPLICATE KEY UPDATE reads (dml/source.c) ---- */

/* Leaves `source` NULL if there are none, or if each row must be settled before the next is read.
 * The other functions do nothing then. */
void insertion_source_open(struct insertion *insertion);
/* Saves the values in the slots for the write that is added to the batch next. */
void insertion_source_save(struct insertion *insertion);
/* Puts the values of the batch's write `at` into the slots. The query needs its own values again
 * afterwards: mark them before the first load, and restore them after the last. */
void insertion_source_load(struct insertion *insertion, uint32_t at);
void insertion_source_mark(struct insertion *insertion);
void insertion_source_restore(struct insertion *insertion);

#endif
