/* sql/exec/window.h: what window functions are made of: the rows of a partition, frames that move
 * over them, and aggregates of what is in a frame.
 *
 * Rows of a partition are numbered from 0. Whoever looks at rows has a cursor, which only moves
 * forward; rows that no cursor will ask for are forgotten. So a frame of a few rows needs a few
 * rows' memory, and a partition that must be kept as a whole may lie in a file.
 */
#ifndef SQL_EXEC_WINDOW_H
#define SQL_EXEC_WINDOW_H

#include "sql/exec/spill.h"

/* ---- rows (exec/window_rows.c) ---- */

struct window_cursor {
    uint64_t
        at; /* rows before it are not asked for again; UINT64_MAX: none is, in this partition */
    struct spill_reader reader;
    struct arena *arena; /* the reader's; NULL: it has read no file yet */
    uint64_t read_to;    /* rows of the file that were read: up to this number */
    struct packed_row *row;
    struct window_cursor *next;
};

struct window_rows;
struct window_rows *window_rows_open(struct execution *execution, const struct plan_node *node,
                                     struct stage *input);
/* All cursors are made before the first row is read. */
void window_cursor_open(struct window_rows *rows, struct window_cursor *cursor);
/* Before the input is rewound. */
void window_rows_reset(struct window_rows *rows, struct execution *execution);
/* Begins with the next partition. END: there is none. */
MUST_USE enum status window_rows_next(struct window_rows *rows, struct execution *execution);
/* A row is about to be made: what was given of the partition before is not needed any more. */
MUST_USE enum status window_rows_settle(struct window_rows *rows, struct execution *execution);

/* Reads until there are more than `number` rows, or all of the partition; how many there are. */
MUST_USE enum status window_rows_reach(struct window_rows *rows, struct execution *execution,
                                       uint64_t number, uint64_t *count_out);
/* NULL: the partition has no such row. It lives until the cursor's next row, or settle. */
MUST_USE enum status window_row(struct window_rows *rows, struct execution *execution,
                                struct window_cursor *cursor, uint64_t number,
                                const struct packed_row **row_out);
/* A row that a cursor still may ask for, when it is in memory; or NULL. */
const struct packed_row *window_row_kept(const struct window_rows *rows, uint64_t number);
/* Into the slots of the input. */
void window_row_load(struct window_rows *rows, struct execution *execution,
                     const struct packed_row *row);
/* Rows of which the window's order makes no difference have the same number. */
static inline uint64_t window_row_peers(const struct packed_row *row) { return row->tag; }

/* ---- the row that a result is made for ---- */

struct window_place {
    uint64_t number;
    const struct packed_row *row;
    uint64_t first_peer;
};

/* ---- frames (exec/window_frame.c) ---- */

/* Rows [from, to) of the partition; empty when from >= to. */
struct window_frame {
    const struct bound_window *window;
    uint64_t from, to;
    uint64_t start_rows, end_rows; /* ROWS and GROUPS with a distance */
    struct decimal limit;          /* RANGE: what a large one's value points to */
    struct window_cursor start, end;
};
/* Looks at the values of distances: 3586. */
MUST_USE enum status window_frame_open(struct window_frame *frame, struct execution *execution,
                                       struct window_rows *rows, const struct bound_window *window);
void window_frame_reset(struct window_frame *frame);
/* As the row sees it; places only rise. */
MUST_USE enum status window_frame_move(struct window_frame *frame, struct execution *execution,
                                       struct window_rows *rows, const struct window_place *place);

/* ---- aggregates (exec/window_fold.c) ---- */

/* Aggregates that share a frame. */
struct window_fold;
struct window_fold *window_fold_open(struct execution *execution, struct window_rows *rows,
                                     const struct bound_window *window, uint32_t count_max);
/* The number by which window_fold_result knows it. */
uint32_t window_fold_add(struct window_fold *fold, const struct bound_aggregate *aggregate);
void window_fold_reset(struct window_fold *fold);
MUST_USE enum status window_fold_move(struct window_fold *fold, const struct window_frame *frame);
/* What the value points to lives in the arena, or until the fold moves. */
MUST_USE enum status window_fold_result(struct window_fold *fold, uint32_t number,
                                        struct arena *arena, struct value *out);

#endif
