/* exec/window_frame.c: computes the edges of a window frame for ROWS, GROUPS and RANGE.
 *
 * ROWS counts rows, and GROUPS counts groups of peers, which are rows with equal ORDER BY keys. For
 * RANGE with an offset, a limit is computed once from the current row's key, and the edge advances
 * while the rows' keys are on the wrong side of it. Edges only move forward, so each edge passes
 * each row once.
 *
 *   (WINDOW-FRAME-1) NULL is infinitely far from every other key. So in a RANGE frame with offsets,
 *       rows whose key is NULL are within the offset only of each other.
 *   (WINDOW-FRAME-2) A limit that overflows the range of dates is NULL. It counts as after all rows
 *       for FOLLOWING, and before all rows for PRECEDING.
 */
#include "sql/exec/window.h"

#include "row/type/temporal.h"

/* ---- offsets ---- */

static enum status report_illegal_frame(struct execution *execution,
                                        const struct bound_window *window) {
    return diagnostics_error(execution->eval->diagnostics, ER_WINDOW_FRAME_ILLEGAL, window->name);
}

static bool is_negative_interval(const struct bound_frame_edge *edge, const struct value *value) {
    struct interval interval;
    if (interval_of((enum interval_unit)edge->unit, value, &interval) != STATUS_OK) return true;
    return interval.months < 0 || interval.days < 0 || interval.us < 0;
}

static enum status distance_open(struct execution *execution, const struct bound_window *window,
                                 const struct bound_frame_edge *edge, uint64_t *rows_out) {
    struct value value;
    if (edge->distance == NULL) return STATUS_OK;
    enum status status = expr_eval(edge->distance, execution->eval, &value);
    if (status != STATUS_OK) return status;
    if (edge->has_unit) {
        bool is_illegal = value_is_null(&value) || is_negative_interval(edge, &value);
        return is_illegal ? report_illegal_frame(execution, window) : STATUS_OK;
    }
    const struct value zero = value_of_int(0);
    int order = -1;
    if (!value_is_number(&value) || value_compare(&value, &zero, &order) != STATUS_OK || order < 0)
        return report_illegal_frame(execution, window);
    if (window->unit == AST_FRAME_RANGE) return STATUS_OK;
    if (value.kind != VALUE_INT && value.kind != VALUE_UINT)
        return report_illegal_frame(execution, window);
    *rows_out = value.u;
    return STATUS_OK;
}

enum status window_frame_open(struct window_frame *frame, struct execution *execution,
                              struct window_rows *rows, const struct bound_window *window) {
    *frame = (struct window_frame){.window = window};
    bool looks_at_rows = window->unit != AST_FRAME_ROWS;
    bool starts_at_limit = looks_at_rows && window->start.distance != NULL;
    bool ends_at_limit = looks_at_rows && (window->end.distance != NULL ||
                                           window->end.kind == AST_BOUND_CURRENT_ROW);
    if (starts_at_limit) window_cursor_open(rows, &frame->start);
    if (ends_at_limit) window_cursor_open(rows, &frame->end);
    enum status status = distance_open(execution, window, &window->start, &frame->start_rows);
    if (status != STATUS_OK) return status;
    return distance_open(execution, window, &window->end, &frame->end_rows);
}

void window_frame_reset(struct window_frame *frame) { frame->from = frame->to = 0; }

/* ---- limits ---- */

enum side { SIDE_START, SIDE_END };

/* The limit of one edge of a RANGE frame: the current row's ORDER BY value plus or minus the
 * frame's offset. */
struct limit {
    const struct bound_window *window;
    const struct bound_frame_edge *edge;
    enum side side;
    bool is_key_null; /* the current row's key is NULL */
    /* the key plus or minus the offset is outside the range of dates (WINDOW-FRAME-2) */
    bool is_limit_null;
};

static enum status key_is_null(struct execution *execution, const struct bound_window *window,
                               bool *is_null_out) {
    struct value key;
    enum status status = expr_eval(window->order[0].expr, execution->eval, &key);
    *is_null_out = status == STATUS_OK && value_is_null(&key);
    return status;
}

/* Computes the limit of a RANGE frame's edge, which is the current row's ORDER BY value plus or
 * minus the offset. A large decimal is copied to `memory`, because temporary values are freed when
 * the next row is read. */
static enum status limit_open(struct limit *limit, struct execution *execution,
                              struct decimal *memory) {
    enum status status = key_is_null(execution, limit->window, &limit->is_key_null);
    if (status != STATUS_OK || limit->is_key_null) return status;
    struct value *value = &execution->slots[limit->edge->limit_slot];
    status = expr_eval(limit->edge->limit, execution->eval, value);
    if (status != STATUS_OK) return status;
    limit->is_limit_null = value_is_null(value);
    if (value->kind != VALUE_DECIMAL || value->size == 0) return status;
    *memory = *value->decimal;
    value->decimal = memory;
    return status;
}

/* Sets *is_out to whether the loaded row lies before the frame's start or after its end, according
 * to limit->side. */
static enum status limit_leaves_out(const struct limit *limit, struct execution *execution,
                                    bool *is_out) {
    bool is_null, is_start = limit->side == SIDE_START;
    enum status status = key_is_null(execution, limit->window, &is_null);
    if (status != STATUS_OK) return status;
    /* A NULL key is within the offset only of another NULL key (WINDOW-FRAME-1). */
    if (is_null || limit->is_key_null) {
        bool nulls_are_first = !limit->window->order[0].is_descending;
        bool is_before = is_null == nulls_are_first;
        *is_out = is_null != limit->is_key_null && is_before == is_start;
        return status;
    }
    if (limit->is_limit_null) {
        *is_out = (limit->edge->kind == AST_BOUND_FOLLOWING) == is_start;
        return status;
    }
    int truth;
    status = expr_truth(limit->edge->is_outside, execution->eval, &truth);
    *is_out = status == STATUS_OK && truth > 0;
    return status;
}

/* ---- edges ---- */

/* Advances one edge of a RANGE frame with an offset. The edge's limit is the current row's ORDER BY
 * value plus or minus the offset. The start moves past the rows before its limit, and the end moves
 * past the rows up to and including its limit. */
static enum status edge_to_limit(struct window_frame *frame, struct execution *execution,
                                 struct window_rows *rows, const struct window_place *place,
                                 enum side side) {
    const struct bound_window *window = frame->window;
    bool is_start = side == SIDE_START;
    struct limit limit = {.window = window, .side = side};
    limit.edge = is_start ? &window->start : &window->end;
    struct window_cursor *cursor = is_start ? &frame->start : &frame->end;
    uint64_t *edge = is_start ? &frame->from : &frame->to;
    window_row_load(rows, execution, place->row);
    enum status status = limit_open(&limit, execution, &frame->limit);
    while (status == STATUS_OK) {
        const struct packed_row *row;
        status = window_row(rows, execution, cursor, *edge, &row);
        if (status != STATUS_OK || row == NULL) return status;
        bool is_out = false;
        window_row_load(rows, execution, row);
        status = limit_leaves_out(&limit, execution, &is_out);
        if (is_out != is_start) return status;
        ++*edge;
    }
    return status;
}

/* Advances the end of the frame past the current row's last peer, for CURRENT ROW in a RANGE or
 * GROUPS frame. */
static enum status edge_to_peers(struct window_frame *frame, struct execution *execution,
                                 struct window_rows *rows, const struct window_place *place) {
    frame->to = MAX(frame->to, place->number + 1);
    for (;;) {
        const struct packed_row *row;
        enum status status = window_row(rows, execution, &frame->end, frame->to, &row);
        if (status != STATUS_OK || row == NULL) return status;
        if (window_row_peers(row) != window_row_peers(place->row)) return status;
        frame->to++;
    }
}

static uint64_t row_before(uint64_t number, uint64_t distance) {
    return number > distance ? number - distance : 0;
}

static uint64_t row_after(uint64_t number, uint64_t distance) {
    return distance > UINT64_MAX - 1 - number ? UINT64_MAX - 1 : number + distance;
}

/* Advances one edge of a GROUPS frame with an offset to the first row of the target group, or to
 * the end of the partition. */
static enum status edge_to_group(struct window_frame *frame, struct execution *execution,
                                 struct window_rows *rows, const struct window_place *place,
                                 enum side side) {
    bool is_start = side == SIDE_START;
    uint8_t kind = is_start ? frame->window->start.kind : frame->window->end.kind;
    uint64_t distance = is_start ? frame->start_rows : frame->end_rows;
    uint64_t group = window_row_peers(place->row) + (is_start ? 0 : 1);
    group = kind == AST_BOUND_PRECEDING ? row_before(group, distance) : row_after(group, distance);
    struct window_cursor *cursor = is_start ? &frame->start : &frame->end;
    for (uint64_t *edge = is_start ? &frame->from : &frame->to;; ++*edge) {
        const struct packed_row *row;
        enum status status = window_row(rows, execution, cursor, *edge, &row);
        if (status != STATUS_OK || row == NULL || window_row_peers(row) >= group) return status;
    }
}

static enum status start_move(struct window_frame *frame, struct execution *execution,
                              struct window_rows *rows, const struct window_place *place) {
    const struct bound_window *window = frame->window;
    switch ((enum ast_bound_kind)window->start.kind) {
    case AST_BOUND_CURRENT_ROW:
        frame->from = window->unit != AST_FRAME_ROWS ? place->first_peer : place->number;
        return STATUS_OK;
    case AST_BOUND_PRECEDING:
    case AST_BOUND_FOLLOWING: break;
    default: return STATUS_OK;
    }
    if (window->unit == AST_FRAME_GROUPS)
        return edge_to_group(frame, execution, rows, place, SIDE_START);
    if (window->unit == AST_FRAME_RANGE)
        return edge_to_limit(frame, execution, rows, place, SIDE_START);
    bool is_before = window->start.kind == AST_BOUND_PRECEDING;
    frame->from = is_before ? row_before(place->number, frame->start_rows)
                            : row_after(place->number, frame->start_rows);
    return STATUS_OK;
}

static enum status end_move(struct window_frame *frame, struct execution *execution,
                            struct window_rows *rows, const struct window_place *place) {
    const struct bound_window *window = frame->window;
    uint64_t to = place->number + 1, count;
    bool has_distance = window->end.distance != NULL;
    if (window->unit == AST_FRAME_GROUPS && has_distance)
        return edge_to_group(frame, execution, rows, place, SIDE_END);
    if (window->unit == AST_FRAME_RANGE && has_distance)
        return edge_to_limit(frame, execution, rows, place, SIDE_END);
    if (window->unit != AST_FRAME_ROWS && window->end.kind == AST_BOUND_CURRENT_ROW)
        return edge_to_peers(frame, execution, rows, place);
    if (window->end.kind == AST_BOUND_PRECEDING) to = row_before(to, frame->end_rows);
    if (window->end.kind == AST_BOUND_FOLLOWING) to = row_after(to, frame->end_rows);
    if (window->end.kind == AST_BOUND_UNBOUNDED_FOLLOWING) to = UINT64_MAX;
    enum status status = to == 0 ? STATUS_OK : window_rows_reach(rows, execution, to - 1, &count);
    if (status == STATUS_OK) frame->to = to == 0 ? 0 : MIN(to, count);
    return status;
}

enum status window_frame_move(struct window_frame *frame, struct execution *execution,
                              struct window_rows *rows, const struct window_place *place) {
    enum status status = start_move(frame, execution, rows, place);
    return status == STATUS_OK ? end_move(frame, execution, rows, place) : status;
}
