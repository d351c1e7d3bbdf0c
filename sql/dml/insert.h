/* insert.h: the state of a running INSERT or REPLACE, shared by insert.c, counter.c, source.c,
 * on_duplicate.c and blind_upsert.c. */
#ifndef SQL_DML_INSERT_H
#define SQL_DML_INSERT_H

#include "sql/dml/conflict.h"

/* Values in [next, end) that the statement has reserved from the table's sequence, for
 * AUTO_INCREMENT or hidden row ids, and has not used yet. */
struct drawn_range {
    uint64_t next, end;
};

/* The AUTO_INCREMENT state of a statement. Restoring an earlier copy of it makes the values that
 * were used since then available again. */
struct counter_state {
    struct drawn_range drawn;
    uint64_t draw_size;      /* For how many rows INSERT .. SELECT reserves values next time. */
    uint64_t first_draw_row; /* The row of a VALUES list that first reserved values. */
    uint32_t draws_used;     /* How many ranges of insertion.draws have been used. */
    /* The largest explicit value that the table's sequence has not been raised to yet, or 0. */
    uint64_t raise_to;
    uint64_t explicit_max;    /* The largest explicit value of any row so far. */
    bool has_explicit;        /* At least one row has an explicit value. */
    uint64_t first_generated; /* The first generated value of a row that was inserted, or 0. */
    /* The value generated for the current row, or 0 if its value is explicit. */
    uint64_t generated;
    uint64_t last_value; /* The value of the last row processed, generated or explicit. */
};

/* The state of a counter that counts within groups (group_counter.c). */
struct counter_group {
    int32_t index;     /* The index whose leading columns form the groups, or -1 for no groups. */
    uint32_t part;     /* The position of the AUTO_INCREMENT column in that index. */
    struct buffer key; /* The group of the previous row, if `largest` is not 0. */
    uint64_t largest;  /* The value that was generated for that row, or else 0. */
};

struct insertion {
    struct execution *execution;
    const struct bound_insert *plan;
    const struct table *table;
    struct value *values; /* The current row, indexed by column. */
    uint8_t *is_given;    /* For each column, whether the statement lists it or it is generated. */
    /* The AUTO_INCREMENT column and the hidden row id column. Each is -1 if the table has none. */
    int32_t counter_column, row_id_column;
    enum dml_null on_null;
    uint64_t row_at;
    struct dml_batch batch;
    bool is_row_by_row;   /* Each row is written before the next one is computed. */
    bool joins_hold;      /* The only row goes into the hold of a calling statement or procedure. */
    struct dml_view view; /* The view that the statement inserts through, if any. */
    /* These fields serve AUTO_INCREMENT and hidden row ids. */
    struct value counter_given;
    const struct expr *expiry_given; /* The current row's expression for the TTL column, or NULL. */
    struct counter_state counter;
    struct counter_group group;
    /* Reserved ranges, kept so that rows which an upsert undoes and processes again get the same
     * values (DML-COUNTER-3). */
    struct drawn_range *draws;
    uint32_t draw_count, draw_capacity;
    /* How often the statement has reserved new values because a generated one existed already
     * (DML-COUNTER-2). */
    uint32_t redraw_count;
    struct drawn_range row_ids;
    /* These fields serve ON DUPLICATE KEY UPDATE, REPLACE and IGNORE. */
    /* The rows go through on_duplicate.c. Only then are the fields below in use. */
    bool is_upsert;
    enum upsert_mode blind_mode; /* That of the plan, until a shard has refused it. */
    struct conflict_search search;
    struct counter_state counter_before; /* The state of `counter` before the current row. */
    /* The writes of the current piece, a run of rows that is processed speculatively and written
     * together (ON-DUPLICATE-1). */
    struct dml_batch piece;
    /* How many rows to process together next time, or 0 before the first batch of several rows. */
    uint32_t piece_rows;
    /* Temporary memory that is freed after each row (ON-DUPLICATE-5). */
    struct temporary_scope row_scope;
    /* The columns of the SELECT that ON DUPLICATE KEY UPDATE reads, saved for each row. NULL if
     * none are saved. */
    struct source_values *source;
    /* Row counts. `touched` counts the rows that ON DUPLICATE KEY UPDATE found, changed or not. */
    uint64_t deleted, updated, touched;
};

/* Makes an encoded row the current row again. */
MUST_USE enum status insertion_decode(struct insertion *insertion, struct slice row);
/* Encodes the current row. The bytes live as long as the batch's writes. */
MUST_USE enum status insertion_encode(struct insertion *insertion, struct slice *row_out);

/* ---- AUTO_INCREMENT and hidden row ids (dml/counter.c) ---- */

/* Returns the value as an unsigned integer. Returns 0 if it is not positive, because such a value
 * never raises the sequence. */
uint64_t insertion_counter_number(const struct value *value);
/* Returns whether the current row has 0 in its AUTO_INCREMENT column. */
bool insertion_counter_is_zero(const struct insertion *insertion);
/* Returns whether the current row needs a generated AUTO_INCREMENT value. `given` is the value that
 * the statement supplies, or NULL if it supplies none. */
bool insertion_needs_counter(const struct insertion *insertion, const struct value *given);
/* Generates the AUTO_INCREMENT value of the current row, or records its explicit value. */
MUST_USE enum status insertion_fill_counter(struct insertion *insertion, const struct value *given);
/* Raises the table's sequence above the explicit values recorded since the last call (X11). */
MUST_USE enum status insertion_raise_counter(struct insertion *insertion);
/* Gives the current row a hidden row id, if the table has no primary key. */
MUST_USE enum status insertion_fill_row_id(struct insertion *insertion);
/* Implements dml_batch.redraw: gives the writes from `at` on new AUTO_INCREMENT values after a
 * duplicate in `index` (DML-COUNTER-2). Returns END if the duplicate is a real one. */
MUST_USE enum status insertion_redraw(struct dml_batch *batch, uint32_t at, uint32_t index);

/* Returns whether we can assume that no stored row has the current row's generated AUTO_INCREMENT
 * value. We cannot after SET insert_id, within groups, or if the value is the column's maximum.
 */
bool insertion_counter_is_fresh(const struct insertion *insertion);
/* Takes back the AUTO_INCREMENT value of a row that was not inserted, so that the next row gets it.
 */
void insertion_give_back_counter(struct insertion *insertion);
/* Discards the reserved AUTO_INCREMENT values, because a stored row already has the one that was
 * generated for the current row (DML-COUNTER-2). Returns false, and discards nothing, if the
 * statement has done this too often. */
bool insertion_discard_counter(struct insertion *insertion);
/* Forgets the AUTO_INCREMENT ranges that were kept for processing undone rows again, provided that
 * all have been used. The caller must not restore an earlier counter_state afterwards, because that
 * would refer to them (DML-COUNTER-3). */
void insertion_forget_draws(struct insertion *insertion);
/* Records the AUTO_INCREMENT value in `values` as that of the last row processed. */
void insertion_note_last_counter(struct insertion *insertion, const struct value *values);
/* Records a value that ON DUPLICATE KEY UPDATE assigns to the AUTO_INCREMENT column, so that the
 * sequence is raised above it. */
void insertion_note_updated_counter(struct insertion *insertion, const struct value *values);

/* ---- AUTO_INCREMENT within groups (dml/group_counter.c) ---- */

/* Sets up insertion->group. If the table has groups, it waits for the table's other inserters. */
MUST_USE enum status insertion_group_open(struct insertion *insertion);
/* Returns whether the current row's value can be generated only after the batch has been sent. */
bool insertion_group_needs_flush(struct insertion *insertion);
/* Sets *largest_out to the largest value in the current row's group, or to 0 if none is positive.
 * The caller then stores the value that it generates in insertion->group.largest. */
MUST_USE enum status insertion_group_read(struct insertion *insertion, uint64_t *largest_out);

/* ---- ON DUPLICATE KEY UPDATE, REPLACE and IGNORE (sql/dml/on_duplicate.c) ---- */

void insertion_upsert_open(struct insertion *insertion);
/* Inserts, updates, replaces or skips each row of the insertion's batch, and empties the batch. An
 * upsert calls this instead of dml_batch_send. */
MUST_USE enum status insertion_upsert(struct insertion *insertion, enum write_extent extent);
/* A quota refuses a row before its keys are checked. If the refused row is a duplicate, this
 * replaces the error with ER_DUP_ENTRY (1062), because the application may then update the row
 * without needing room. Otherwise it returns DISK_FULL. */
MUST_USE enum status insertion_prefer_duplicate(struct insertion *insertion, struct slice row);

/* Writes the insertion's batch without reading the old rows, and counts them (dml/blind_upsert.c).
 * Returns UNSUPPORTED, with nothing written or reported, if the rows must be read. */
MUST_USE enum status insertion_upsert_blindly(struct insertion *insertion,
                                              enum write_extent extent);

/* ---- columns of the query that ON DUPLICATE KEY UPDATE reads (dml/source.c) ---- */

/* Prepares to save, with each row of an INSERT .. SELECT, the SELECT's columns that ON DUPLICATE
 * KEY UPDATE reads. Leaves insertion->source NULL if it reads none, or if each row must be written
 * before the next is read. The other insertion_source_ functions then do nothing. */
void insertion_source_open(struct insertion *insertion);
/* Saves the SELECT's current values for the write that is added to the batch next. */
void insertion_source_save(struct insertion *insertion);
/* Loads the values that were saved for write `at` into the slots. This overwrites the SELECT's
 * current row, so call insertion_source_mark before the first load and insertion_source_restore
 * after the last. */
void insertion_source_load(struct insertion *insertion, uint32_t at);
void insertion_source_mark(struct insertion *insertion);
void insertion_source_restore(struct insertion *insertion);

/* Inserts held rows, as many as the plan says. The caller raises the sequence (HOLD-4). */
MUST_USE enum status dml_insert_held(struct execution *execution, const struct row_write *writes,
                                     struct counter_state *counter_out);

#endif
