/* exec/window_fold.c: sliding-window aggregation in amortized constant time per row.
 *
 * Rows enter a frame at its end and leave at its start. An aggregate cannot subtract a row that
 * leaves, because MIN has no inverse and doubles would lose digits. So the frame is kept as partial
 * aggregates that only need to be combined:
 *
 *        from          head_to                     tail_from      to
 *   ......[ head ......)[ piece )[ piece )[ piece )[ tail .........)
 *
 *     head    for each row, the aggregate from it to head_to; a row leaves by moving to the next
 *     pieces  one aggregate for each run of PIECE_ROWS rows
 *     tail    one aggregate, to which new rows are added
 *
 * When the head is used up, the first piece becomes the head, for which its rows are read once
 * more. The "older" pieces likewise hold the aggregate from themselves to the last older piece. So
 * each row is added twice, and memory holds one piece's rows and one state for each other piece.
 * This is the Two-Stacks algorithm, applied on two levels (Tangwongsan, Hirzel and Schneider,
 * "Low-Latency Sliding-Window Aggregation in Worst-Case Constant Time", DEBS 2017).
 *
 *   (WINDOW-FOLD-1) A frame that starts at UNBOUNDED PRECEDING loses no rows, so it has only a
 *       tail.
 *   (WINDOW-FOLD-2) A sum of doubles depends on the order of addition. Small frames are added in
 *       row order, which gives the result that users expect.
 *   (WINDOW-FOLD-3) A JSON aggregate is as large as its frame, so partial results would save
 *       nothing. It is computed anew for each row of a sliding frame.
 */
#include "sql/exec/window.h"

#include "base/grow.h"

#define PIECE_ROWS   256
#define ORDERED_ROWS 32 /* doubles are added in row order up to this frame size (WINDOW-FOLD-2) */

/* A queue with the partial aggregates of the pieces in the middle of the frame. A piece is a run of
 * PIECE_ROWS rows, and has one state for each of the window's aggregates. */
struct pieces {
    struct arena *arena, *other;    /* hold the states; pieces_age swaps them */
    struct aggregate_state **items; /* the queue begins at items[first] */
    uint32_t first, count, capacity;
    /* The number of "older" pieces at the front of the queue. Each of them holds the aggregate of
     * itself and all later "older" pieces, so that it can leave without a recomputation. */
    uint32_t older;
    struct aggregate_state *rest; /* the combined aggregate of the pieces after the first `older` */
};

struct window_fold {
    struct execution *execution;
    struct window_rows *rows;
    const struct bound_aggregate **aggregates;
    uint32_t width;
    bool slides; /* the start of the frame moves (WINDOW-FOLD-1) */
    uint64_t from, to, head_first, head_to, tail_from;
    struct aggregate_state *head, *tail;
    struct pieces pieces;
    struct arena *head_arena, *tail_arena;
    /* `enter` reads the rows that enter the frame. `again` reads a row a second time, when the
     * partial aggregates at the start of the frame are rebuilt. `inside` stays at the start of the
     * frame, so that the frame's rows are not freed. */
    struct window_cursor enter, again, inside;
    /* Reads a whole frame in row order. It does not keep rows from being freed, because `inside`
     * does that. */
    struct window_cursor listing;
};

/* Returns whether the aggregate is computed by combining partial results. A JSON aggregate over a
 * sliding frame is computed anew for each row instead, because its partial results would be as
 * large as the frame (WINDOW-FOLD-3). */
static bool is_combinable(const struct window_fold *fold, const struct bound_aggregate *aggregate) {
    return !fold->slides || !aggregate_collects(aggregate);
}

static struct aggregate_state *states_new(const struct window_fold *fold, struct arena *arena) {
    return arena_array(arena, struct aggregate_state, fold->width);
}

static void states_open(const struct window_fold *fold, struct aggregate_state *states,
                        struct arena *arena) {
    for (uint32_t i = 0; i < fold->width; i++) {
        aggregate_open(fold->aggregates[i], &states[i], arena, fold->execution->context->waiter);
    }
}

struct window_fold *window_fold_open(struct execution *execution, struct window_rows *rows,
                                     const struct bound_window *window, uint32_t count_max) {
    struct window_fold *fold = arena_new(execution->arena, struct window_fold);
    fold->execution = execution;
    fold->rows = rows;
    fold->aggregates = arena_array(execution->arena, const struct bound_aggregate *, count_max);
    fold->tail = arena_array(execution->arena, struct aggregate_state, count_max);
    fold->tail_arena = exec_arena_open(execution);
    fold->slides = window->start.kind != AST_BOUND_UNBOUNDED_PRECEDING;
    window_cursor_open(rows, &fold->enter);
    if (!fold->slides) return fold;
    window_cursor_open(rows, &fold->again);
    window_cursor_open(rows, &fold->inside);
    fold->head_arena = exec_arena_open(execution);
    fold->pieces.arena = exec_arena_open(execution);
    fold->pieces.other = exec_arena_open(execution);
    fold->pieces.rest = arena_array(execution->arena, struct aggregate_state, count_max);
    return fold;
}

uint32_t window_fold_add(struct window_fold *fold, const struct bound_aggregate *aggregate) {
    fold->aggregates[fold->width] = aggregate;
    return fold->width++;
}

static void tail_forget(struct window_fold *fold, uint64_t from) {
    arena_reset(fold->tail_arena);
    states_open(fold, fold->tail, fold->tail_arena);
    fold->tail_from = from;
}

static void pieces_forget(struct window_fold *fold) {
    struct pieces *pieces = &fold->pieces;
    pieces->first = pieces->count = pieces->older = 0;
    arena_reset(pieces->arena);
    states_open(fold, pieces->rest, pieces->arena);
}

/* Empties the frame and restarts it at row `at`. */
static void fold_empty(struct window_fold *fold, uint64_t at) {
    fold->from = fold->to = fold->head_first = fold->head_to = at;
    fold->enter.at = fold->again.at = fold->inside.at = at;
    tail_forget(fold, at);
    if (fold->slides) pieces_forget(fold);
}

void window_fold_reset(struct window_fold *fold) { fold_empty(fold, 0); }

/* ---- adding and combining ---- */

static enum status row_add(struct window_fold *fold, struct window_cursor *cursor, uint64_t number,
                           struct aggregate_state *states) {
    struct execution *execution = fold->execution;
    const struct packed_row *row;
    enum status status = window_row(fold->rows, execution, cursor, number, &row);
    if (status != STATUS_OK) return status;
    CHECK(row != NULL);
    window_row_load(fold->rows, execution, row);
    for (uint32_t i = 0; i < fold->width && status == STATUS_OK; i++) {
        if (is_combinable(fold, fold->aggregates[i]))
            status = aggregate_add(fold->aggregates[i], &states[i], execution->eval);
    }
    exec_free_temporaries(execution);
    return status;
}

static enum status states_combine(const struct window_fold *fold, struct aggregate_state *states,
                                  const struct aggregate_state *more) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < fold->width && status == STATUS_OK; i++) {
        status =
            aggregate_combine(fold->aggregates[i], &states[i], &more[i], fold->execution->eval);
    }
    return status;
}

/* ---- pieces ---- */

static struct aggregate_state *states_copy(const struct window_fold *fold,
                                           const struct aggregate_state *states,
                                           struct arena *arena) {
    struct aggregate_state *copy = states_new(fold, arena);
    for (uint32_t i = 0; i < fold->width; i++) {
        copy[i] = states[i];
        copy[i].arena = arena;
        copy[i].value = value_copy_yielding(&states[i].value, arena, states[i].waiter);
        copy[i].room = 0;
    }
    return copy;
}

/* Moves the tail, the partial aggregate of the frame's newest rows, to the end of the queue of
 * pieces. It is called when the tail has PIECE_ROWS rows. */
static enum status piece_add(struct window_fold *fold) {
    struct pieces *pieces = &fold->pieces;
    if (pieces->first > 0 && pieces->first + pieces->count == pieces->capacity) {
        memmove(pieces->items, pieces->items + pieces->first,
                pieces->count * sizeof *pieces->items);
        pieces->first = 0;
    }
    pieces->items = array_grow(fold->execution->arena, pieces->items, pieces->first + pieces->count,
                               &pieces->capacity, sizeof *pieces->items);
    struct aggregate_state *piece = states_copy(fold, fold->tail, pieces->arena);
    pieces->items[pieces->first + pieces->count++] = piece;
    tail_forget(fold, fold->to);
    return states_combine(fold, pieces->rest, piece);
}

/* Turns each queued piece (the aggregate of PIECE_ROWS rows) into the aggregate of itself and all
 * later pieces, working from last to first. This is the flip step of the Two-Stacks algorithm. */
static enum status pieces_age(struct window_fold *fold) {
    struct pieces *pieces = &fold->pieces;
    struct arena *emptied = pieces->arena;
    struct aggregate_state **items = pieces->items + pieces->first;
    enum status status = STATUS_OK;
    for (uint32_t i = pieces->count; i > 0 && status == STATUS_OK; i--) {
        items[i - 1] = states_copy(fold, items[i - 1], pieces->other);
        if (i < pieces->count) status = states_combine(fold, items[i - 1], items[i]);
        if (status == STATUS_OK) status = exec_yield(fold->execution);
    }
    pieces->arena = pieces->other;
    pieces->other = emptied;
    arena_reset(emptied);
    states_open(fold, pieces->rest, pieces->arena);
    pieces->older = pieces->count;
    return status;
}

/* ---- the head ---- */

static struct aggregate_state *head_at(const struct window_fold *fold, uint64_t number) {
    return fold->head + (number - fold->head_first) * fold->width;
}

/* Rebuilds the head, the partial aggregates at the start of the frame, for the rows from the end of
 * the old head up to `to`. Each row gets the aggregate from itself to `to`, so that a row can leave
 * the frame without a recomputation. */
static enum status head_make(struct window_fold *fold, uint64_t to) {
    if (fold->head == NULL)
        fold->head = arena_array(fold->execution->arena, struct aggregate_state,
                                 (size_t)PIECE_ROWS * fold->width);
    arena_reset(fold->head_arena);
    fold->head_first = fold->head_to;
    fold->head_to = to;
    enum status status = STATUS_OK;
    for (uint64_t row = fold->head_first; row < to && status == STATUS_OK; row++) {
        struct aggregate_state *states = head_at(fold, row);
        states_open(fold, states, fold->head_arena);
        status = row_add(fold, &fold->again, row, states);
    }
    for (uint64_t row = to - 1; row > fold->head_first && status == STATUS_OK; row--) {
        status = states_combine(fold, head_at(fold, row - 1), head_at(fold, row));
    }
    return status;
}

/* Refills the head, the per-row partial aggregates at the start of the frame, after all its rows
 * have left. It takes the rows of the first queued piece, or the frame's newest rows (the tail) if
 * no piece is queued. */
static enum status head_refill(struct window_fold *fold) {
    struct pieces *pieces = &fold->pieces;
    if (pieces->count == 0) {
        tail_forget(fold, fold->to);
        return head_make(fold, fold->to);
    }
    enum status status = pieces->older == 0 ? pieces_age(fold) : STATUS_OK;
    if (status != STATUS_OK) return status;
    pieces->first++;
    pieces->count--;
    pieces->older--;
    return head_make(fold, fold->head_to + PIECE_ROWS);
}

/* ---- moving ---- */

enum status window_fold_move(struct window_fold *fold, const struct window_frame *frame) {
    enum status status = STATUS_OK;
    if (fold->slides && frame->from >= fold->to) fold_empty(fold, frame->from);
    while (fold->from < frame->from && status == STATUS_OK) {
        if (fold->from == fold->head_to) status = head_refill(fold);
        fold->from = MIN(frame->from, fold->head_to);
    }
    while (fold->to < frame->to && status == STATUS_OK) {
        status = row_add(fold, &fold->enter, fold->to, fold->tail);
        fold->to++;
        bool is_piece = fold->slides && fold->to - fold->tail_from == PIECE_ROWS;
        if (is_piece && status == STATUS_OK) status = piece_add(fold);
    }
    if (fold->slides) fold->inside.at = fold->from;
    return status;
}

/* ---- results ---- */

/* Returns a row of the frame from memory, or else from the spill file, which is read from its
 * beginning for each result. */
static enum status row_inside(struct window_fold *fold, uint64_t number,
                              const struct packed_row **row_out) {
    *row_out = window_row_kept(fold->rows, number);
    if (*row_out != NULL) return STATUS_OK;
    return window_row(fold->rows, fold->execution, &fold->listing, number, row_out);
}

/* Computes an aggregate by adding the frame's rows in order, without partial results. This serves
 * JSON aggregates, and sums of doubles over small frames, whose rounding depends on the order
 * (WINDOW-FOLD-2, WINDOW-FOLD-3). */
static enum status add_in_order(struct window_fold *fold, const struct bound_aggregate *aggregate,
                                struct aggregate_state *state) {
    struct execution *execution = fold->execution;
    enum status status = STATUS_OK;
    fold->listing.at = fold->listing.read_to = 0;
    for (uint64_t i = fold->from; i < fold->to && status == STATUS_OK; i++) {
        const struct packed_row *row;
        status = row_inside(fold, i, &row);
        if (status != STATUS_OK) return status;
        window_row_load(fold->rows, execution, row);
        status = aggregate_add(aggregate, state, execution->eval);
        if (status == STATUS_OK) status = exec_yield(execution);
    }
    return status;
}

static bool is_added_in_order(const struct window_fold *fold,
                              const struct bound_aggregate *aggregate) {
    if (!is_combinable(fold, aggregate)) return true;
    bool is_small = fold->slides && fold->to - fold->from <= ORDERED_ROWS;
    return is_small && aggregate->type.kind == COLUMN_DOUBLE && fold->from < fold->to &&
           window_row_kept(fold->rows, fold->from) != NULL &&
           window_row_kept(fold->rows, fold->to - 1) != NULL;
}

static enum status sum_of_parts(const struct window_fold *fold, uint32_t number,
                                struct aggregate_state *state) {
    const struct bound_aggregate *aggregate = fold->aggregates[number];
    const struct pieces *pieces = &fold->pieces;
    const struct aggregate_state *parts[4];
    uint32_t count = 0;
    if (fold->from < fold->head_to) parts[count++] = head_at(fold, fold->from);
    if (pieces->older > 0) parts[count++] = pieces->items[pieces->first];
    if (pieces->count > pieces->older) parts[count++] = pieces->rest;
    parts[count++] = fold->tail;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        status = aggregate_combine(aggregate, state, &parts[i][number], fold->execution->eval);
    }
    return status;
}

enum status window_fold_result(struct window_fold *fold, uint32_t number, struct arena *arena,
                               struct value *out) {
    const struct bound_aggregate *aggregate = fold->aggregates[number];
    struct aggregate_state state;
    aggregate_open(aggregate, &state, arena, fold->execution->context->waiter);
    enum status status = is_added_in_order(fold, aggregate) ? add_in_order(fold, aggregate, &state)
                                                            : sum_of_parts(fold, number, &state);
    if (status == STATUS_OK)
        status = aggregate_result(aggregate, &state, fold->execution->eval, out);
    /* Copy a JSON result, because it was built in the arena of temporary values, which is reset
     * when the next row is read. */
    if (status == STATUS_OK && out->kind == VALUE_JSON) *out = value_copy(out, arena);
    return status;
}
