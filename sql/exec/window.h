/* sql/exec/window.h: the parts of the WINDOW operator: partition buffer, frames and aggregates.
 *
 * The rows of a partition are numbered from 0. Every reader of rows has a cursor, which only moves
 * forward, and rows before all cursors are freed. So a frame of a few rows needs memory for only a
 * few rows. A partition that must be kept whole can spill to a file.
 */
#ifndef SQL_EXEC_WINDOW_H
#define SQL_EXEC_WINDOW_H

#include "sql/exec/spill.h"

/* ---- rows (exec/window_rows.c) ---- */

struct window_cursor {
    /* The first row that this cursor may still read. UINT64_MAX means that it reads no more rows of
     * this partition. */
    uint64_t at;
    struct spill_reader reader;
    struct arena *arena; /* holds the reader's buffer; NULL until a file is read */
    uint64_t read_to;    /* the number of the row after the last one read from the file */
    struct packed_row *row;
    struct window_cursor *next;
};

struct window_rows;
struct window_rows *window_rows_open(struct execution *execution, const struct plan_node *node,
                                     struct stage *input);
/* Registers a cursor. All cursors must be opened before the first row is read. */
void window_cursor_open(struct window_rows *rows, struct window_cursor *cursor);
/* Discards all rows. Call it before the input is rewound. */
void window_rows_reset(struct window_rows *rows, struct execution *execution);
/* Moves to the next partition. Returns STATUS_END if there is none. */
MUST_USE enum status window_rows_next(struct window_rows *rows, struct execution *execution);
/* Frees the rows before all cursors, if that is worthwhile. It may move the others, so it
 * invalidates all row pointers. */
MUST_USE enum status window_rows_trim(struct window_rows *rows, struct execution *execution);

/* Reads the input until the partition has more than `number` rows or ends. Sets *count_out to the
 * number of rows read so far. */
MUST_USE enum status window_rows_reach(struct window_rows *rows, struct execution *execution,
                                       uint64_t number, uint64_t *count_out);
/* Moves the cursor to row `number` and returns that row, or NULL if the partition is shorter. The
 * row is valid until the cursor moves or window_rows_trim is called. */
MUST_USE enum status window_row(struct window_rows *rows, struct execution *execution,
                                struct window_cursor *cursor, uint64_t number,
                                const struct packed_row **row_out);
/* Returns row `number` if it is in memory, or else NULL. */
const struct packed_row *window_row_kept(const struct window_rows *rows, uint64_t number);
/* Loads a row into the slots of the operator's input. */
void window_row_load(struct window_rows *rows, struct execution *execution,
                     const struct packed_row *row);
/* Returns the number of the row's peer group. Peers are rows that are equal in the window's ORDER
 * BY. */
static inline uint64_t window_row_peers(const struct packed_row *row) { return row->tag; }

/* ---- the current row ---- */

struct window_place {
    uint64_t number;
    const struct packed_row *row;
    uint64_t first_peer;
};

/* ---- frames (exec/window_frame.c) ---- */

/* A window frame: the rows [from, to) of the partition. It is empty if from >= to. */
struct window_frame {
    const struct bound_window *window;
    uint64_t from, to;
    uint64_t start_rows, end_rows; /* the offsets of a ROWS or GROUPS frame */
    /* For a RANGE frame with an offset, the ORDER BY value at the frame's edge is stored here if it
     * is a large decimal. */
    struct decimal limit;
    struct window_cursor start, end;
};
/* Opens a frame and evaluates its offsets. Fails with ER_WINDOW_FRAME_ILLEGAL (3586) if one is
 * negative, NULL or of the wrong type. */
MUST_USE enum status window_frame_open(struct window_frame *frame, struct execution *execution,
                                       struct window_rows *rows, const struct bound_window *window);
void window_frame_reset(struct window_frame *frame);
/* Moves the frame to that of the row at `place`. The rows must be visited in ascending order. */
MUST_USE enum status window_frame_move(struct window_frame *frame, struct execution *execution,
                                       struct window_rows *rows, const struct window_place *place);

/* ---- aggregates (exec/window_fold.c) ---- */

/* The sliding state of all aggregates that share one frame. */
struct window_fold;
struct window_fold *window_fold_open(struct execution *execution, struct window_rows *rows,
                                     const struct bound_window *window, uint32_t count_max);
/* Adds an aggregate, and returns the number to pass to window_fold_result. */
uint32_t window_fold_add(struct window_fold *fold, const struct bound_aggregate *aggregate);
void window_fold_reset(struct window_fold *fold);
MUST_USE enum status window_fold_move(struct window_fold *fold, const struct window_frame *frame);
/* Returns an aggregate's result for the current frame. Its bytes are valid until `arena` is reset
 * or the frame moves. */
MUST_USE enum status window_fold_result(struct window_fold *fold, uint32_t number,
                                        struct arena *arena, struct value *out);

#endif
