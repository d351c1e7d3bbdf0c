/* exec/window.c: the WINDOW operator, which adds the results of window functions to each row.
 *
 * The input is sorted by partition and order, and the rows are returned in that order. For each row
 * the frames move first. Each function then loads the rows that it needs into the input's slots,
 * one after the other. Finally the current row is loaded again, and the results are stored beside
 * it.
 *
 *   (EXEC-WINDOW-1) The input is read ahead only as far as a function needs. ROW_NUMBER and RANK
 *       need no later row, and NTILE needs the whole partition.
 *   (EXEC-WINDOW-2) If a frame starts at UNBOUNDED PRECEDING, its FIRST_VALUE or NTH_VALUE never
 *       changes once it is found. So the value is copied, and its row can be freed.
 */
#include "sql/exec/window.h"

#include "sql/expr/function.h"

/* A window and its frame. All aggregates over it share one window_fold, which updates them as the
 * frame moves. */
struct framed_window {
    const struct bound_window *window;
    struct window_frame frame;
    struct window_fold *fold; /* NULL if the window has no aggregate */
};

struct window_function {
    const struct bound_window_call *call;
    struct framed_window *framed; /* NULL if the function ignores the frame */
    uint32_t number;              /* for an aggregate, its index among those of framed->fold */
    uint64_t distance;            /* the argument n of NTILE, LAG, LEAD or NTH_VALUE */
    struct window_cursor cursor;  /* for the functions that read other rows */
    bool is_kept;                 /* `value` is final for this partition (EXEC-WINDOW-2) */
    struct value value;           /* the result for the current row */
};

struct window_stage {
    struct stage stage;
    struct window_rows *rows;
    struct window_cursor here, peers;
    struct window_place place;
    uint64_t peers_end; /* the row after the current row's last peer, as far as known */
    struct framed_window *framed;
    uint32_t framed_count;
    struct window_function *functions;
    struct arena *results;   /* holds the results of the current row */
    struct arena *partition; /* holds the values that are kept for a whole partition */
    bool is_open, has_partition;
};

static bool is_aggregate(const struct window_function *function) {
    return function->call->function.function->class == FUNCTION_AGGREGATE;
}

static enum window_kind kind_of(const struct window_function *function) {
    return (enum window_kind)function->call->function.function->kind;
}

/* ---- opening ---- */

/* Evaluates the argument n of NTILE, LAG, LEAD or NTH_VALUE. It must be a positive integer. For LAG
 * and LEAD it may also be 0, and it defaults to 1. */
static enum status distance_open(struct window_function *function, struct execution *execution) {
    const struct bound_aggregate *call = &function->call->function;
    enum window_kind kind = kind_of(function);
    bool is_neighbour = kind == WINDOW_KIND_LAG || kind == WINDOW_KIND_LEAD;
    uint32_t place = kind == WINDOW_KIND_NTILE ? 0 : 1;
    bool has_one = is_neighbour || kind == WINDOW_KIND_NTILE || kind == WINDOW_KIND_NTH_VALUE;
    function->distance = 1;
    if (!has_one || call->arg_count <= place) return STATUS_OK;
    struct value value;
    enum status status = expr_eval(call->args[place], execution->eval, &value);
    if (status != STATUS_OK) return status;
    bool is_legal = value.kind == VALUE_UINT || (value.kind == VALUE_INT && value.i >= 0);
    if (!is_legal || (value.u == 0 && !is_neighbour))
        return diagnostics_error(execution->eval->diagnostics, ER_WRONG_ARGUMENTS,
                                 function_lower_case(call->function, execution->arena));
    function->distance = value.u;
    return STATUS_OK;
}

static enum status framed_find(struct window_stage *self, struct execution *execution,
                               const struct bound_window *window, struct framed_window **out) {
    for (uint32_t i = 0; i < self->framed_count; i++) {
        *out = &self->framed[i];
        if ((*out)->window == window) return STATUS_OK;
    }
    *out = &self->framed[self->framed_count++];
    (*out)->window = window;
    return window_frame_open(&(*out)->frame, execution, self->rows, window);
}

static enum status function_open(struct window_stage *self, struct execution *execution,
                                 struct window_function *function) {
    const struct bound_window *window = function->call->window;
    uint32_t call_count = self->stage.node->window->call_count;
    bool has_frame = is_aggregate(function) || kind_of(function) >= WINDOW_KIND_FIRST_VALUE;
    enum status status =
        has_frame ? framed_find(self, execution, window, &function->framed) : STATUS_OK;
    if (status != STATUS_OK) return status;
    if (!is_aggregate(function)) {
        bool looks_at_rows = kind_of(function) >= WINDOW_KIND_LAG;
        if (looks_at_rows) window_cursor_open(self->rows, &function->cursor);
        return distance_open(function, execution);
    }
    struct framed_window *framed = function->framed;
    if (framed->fold == NULL)
        framed->fold = window_fold_open(execution, self->rows, window, call_count);
    function->number = window_fold_add(framed->fold, &function->call->function);
    return STATUS_OK;
}

static bool wants_peers(const struct plan_window *plan) {
    for (uint32_t i = 0; i < plan->call_count; i++) {
        const struct function *function = plan->calls[i]->function.function;
        if (function->class == FUNCTION_WINDOW && function->kind == WINDOW_KIND_CUME_DIST)
            return true;
    }
    return false;
}

static enum status functions_open(struct window_stage *self, struct execution *execution) {
    const struct plan_window *plan = self->stage.node->window;
    self->rows = window_rows_open(execution, self->stage.node, self->stage.input);
    window_cursor_open(self->rows, &self->here);
    if (wants_peers(plan)) window_cursor_open(self->rows, &self->peers);
    self->framed = arena_array(execution->arena, struct framed_window, plan->call_count);
    self->functions = arena_array(execution->arena, struct window_function, plan->call_count);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < plan->call_count && status == STATUS_OK; i++) {
        self->functions[i].call = plan->calls[i];
        status = function_open(self, execution, &self->functions[i]);
    }
    self->is_open = status == STATUS_OK;
    return status;
}

/* ---- values of other rows ---- */

/* Evaluates the function's first argument for row `number`. The result is NULL if there is no such
 * row. */
static enum status value_at(struct window_stage *self, struct execution *execution,
                            struct window_function *function, uint64_t number) {
    const struct packed_row *row;
    function->value = value_null();
    enum status status = window_row(self->rows, execution, &function->cursor, number, &row);
    if (status != STATUS_OK || row == NULL) return status;
    window_row_load(self->rows, execution, row);
    return expr_eval(function->call->function.args[0], execution->eval, &function->value);
}

static enum status neighbour(struct window_stage *self, struct execution *execution,
                             struct window_function *function) {
    const struct bound_aggregate *call = &function->call->function;
    uint64_t number = self->place.number, distance = function->distance, count;
    bool is_there = number >= distance;
    enum status status = STATUS_OK;
    if (kind_of(function) == WINDOW_KIND_LEAD) {
        number = distance > UINT64_MAX - 1 - number ? UINT64_MAX - 1 : number + distance;
        status = window_rows_reach(self->rows, execution, number, &count);
        is_there = status == STATUS_OK && number < count;
    } else {
        number -= distance;
    }
    if (status != STATUS_OK) return status;
    if (is_there) return value_at(self, execution, function, number);
    function->value = value_null();
    if (call->arg_count < 3) return STATUS_OK;
    window_row_load(self->rows, execution, self->place.row);
    return expr_eval(call->args[2], execution->eval, &function->value);
}

static enum status value_in_frame(struct window_stage *self, struct execution *execution,
                                  struct window_function *function) {
    const struct window_frame *frame = &function->framed->frame;
    enum window_kind kind = kind_of(function);
    if (function->is_kept) return STATUS_OK;
    function->value = value_null();
    if (frame->from >= frame->to) return STATUS_OK;
    if (kind == WINDOW_KIND_LAST_VALUE) return value_at(self, execution, function, frame->to - 1);
    uint64_t skipped = kind == WINDOW_KIND_NTH_VALUE ? function->distance - 1 : 0;
    if (skipped >= frame->to - frame->from) return STATUS_OK;
    enum status status = value_at(self, execution, function, frame->from + skipped);
    bool is_fixed = frame->window->start.kind == AST_BOUND_UNBOUNDED_PRECEDING;
    if (status != STATUS_OK || !is_fixed) return status;
    function->value =
        value_copy_yielding(&function->value, self->partition, execution->context->waiter);
    function->is_kept = true;
    function->cursor.at = UINT64_MAX;
    return status;
}

/* ---- ranks ---- */

/* Returns the NTILE of row `number` when `count` rows are divided into `tiles` groups. If they do
 * not divide evenly, the first groups get one more row. */
static uint64_t tile_of(uint64_t number, uint64_t count, uint64_t tiles) {
    uint64_t rows = count / tiles, larger = count % tiles;
    uint64_t in_larger = larger * (rows + 1);
    if (number < in_larger) return number / (rows + 1) + 1;
    return larger + (number - in_larger) / rows + 1;
}

static enum status peers_look(struct window_stage *self, struct execution *execution) {
    self->peers_end = MAX(self->peers_end, self->place.number + 1);
    for (;;) {
        const struct packed_row *row;
        enum status status = window_row(self->rows, execution, &self->peers, self->peers_end, &row);
        if (status != STATUS_OK || row == NULL) return status;
        if (window_row_peers(row) != window_row_peers(self->place.row)) return status;
        self->peers_end++;
    }
}

/* Computes NTILE, CUME_DIST or PERCENT_RANK, which need the size of the whole partition. */
static enum status compute_from_count(struct window_stage *self, struct execution *execution,
                                      struct window_function *function) {
    uint64_t count;
    enum status status = STATUS_OK;
    if (kind_of(function) == WINDOW_KIND_CUME_DIST) status = peers_look(self, execution);
    if (status == STATUS_OK)
        status = window_rows_reach(self->rows, execution, UINT64_MAX - 1, &count);
    if (status != STATUS_OK) return status;
    const struct window_place *place = &self->place;
    if (kind_of(function) == WINDOW_KIND_NTILE) {
        function->value = value_of_uint(tile_of(place->number, count, function->distance));
    } else if (kind_of(function) == WINDOW_KIND_CUME_DIST) {
        function->value = value_of_double((double)self->peers_end / (double)count);
    } else {
        double others = (double)count - 1;
        function->value = value_of_double(count > 1 ? (double)place->first_peer / others : 0);
    }
    return STATUS_OK;
}

/* ---- one row ---- */

static enum status function_compute(struct window_stage *self, struct execution *execution,
                                    struct window_function *function) {
    const struct window_place *place = &self->place;
    if (is_aggregate(function))
        return window_fold_result(function->framed->fold, function->number, self->results,
                                  &function->value);
    switch (kind_of(function)) {
    case WINDOW_KIND_ROW_NUMBER: function->value = value_of_uint(place->number + 1); break;
    case WINDOW_KIND_RANK: function->value = value_of_uint(place->first_peer + 1); break;
    case WINDOW_KIND_DENSE_RANK:
        function->value = value_of_uint(window_row_peers(place->row) + 1);
        break;
    case WINDOW_KIND_PERCENT_RANK:
    case WINDOW_KIND_CUME_DIST:
    case WINDOW_KIND_NTILE: return compute_from_count(self, execution, function);
    case WINDOW_KIND_LAG:
    case WINDOW_KIND_LEAD: return neighbour(self, execution, function);
    case WINDOW_KIND_FIRST_VALUE:
    case WINDOW_KIND_LAST_VALUE:
    case WINDOW_KIND_NTH_VALUE: return value_in_frame(self, execution, function);
    }
    return STATUS_OK;
}

static enum status frames_move(struct window_stage *self, struct execution *execution) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < self->framed_count && status == STATUS_OK; i++) {
        struct framed_window *framed = &self->framed[i];
        status = window_frame_move(&framed->frame, execution, self->rows, &self->place);
        if (status == STATUS_OK && framed->fold != NULL)
            status = window_fold_move(framed->fold, &framed->frame);
    }
    return status;
}

static enum status row_compute(struct window_stage *self, struct execution *execution) {
    const struct plan_window *plan = self->stage.node->window;
    enum status status = frames_move(self, execution);
    for (uint32_t i = 0; i < plan->call_count && status == STATUS_OK; i++) {
        status = function_compute(self, execution, &self->functions[i]);
    }
    if (status != STATUS_OK) return status;
    window_row_load(self->rows, execution, self->place.row);
    for (uint32_t i = 0; i < plan->call_count; i++) {
        execution->slots[plan->calls[i]->function.slot] = self->functions[i].value;
    }
    return status;
}

/* ---- partitions ---- */

static enum status partition_begin(struct window_stage *self, struct execution *execution) {
    enum status status = window_rows_next(self->rows, execution);
    self->has_partition = status == STATUS_OK;
    if (status != STATUS_OK) return status;
    arena_reset(self->partition);
    self->place = (struct window_place){0};
    self->peers_end = 0;
    for (uint32_t i = 0; i < self->framed_count; i++) {
        window_frame_reset(&self->framed[i].frame);
        if (self->framed[i].fold != NULL) window_fold_reset(self->framed[i].fold);
    }
    for (uint32_t i = 0; i < self->stage.node->window->call_count; i++) {
        self->functions[i].is_kept = false;
    }
    return window_row(self->rows, execution, &self->here, 0, &self->place.row);
}

/* Advances to the next row of the partition. Sets self->place.row to NULL if there is none. */
static enum status place_move(struct window_stage *self, struct execution *execution) {
    struct window_place *place = &self->place;
    uint64_t peers = window_row_peers(place->row);
    enum status status = window_rows_trim(self->rows, execution);
    if (status == STATUS_OK)
        status = window_row(self->rows, execution, &self->here, ++place->number, &place->row);
    bool is_first =
        status == STATUS_OK && place->row != NULL && window_row_peers(place->row) != peers;
    if (is_first) place->first_peer = place->number;
    return status;
}

static enum status window_next(struct stage *stage, struct execution *execution) {
    struct window_stage *self = (struct window_stage *)stage;
    enum status status = self->is_open ? STATUS_OK : functions_open(self, execution);
    if (status != STATUS_OK) return status;
    arena_reset(self->results);
    if (self->has_partition) status = place_move(self, execution);
    bool needs_partition = !self->has_partition || self->place.row == NULL;
    if (status == STATUS_OK && needs_partition) status = partition_begin(self, execution);
    return status == STATUS_OK ? row_compute(self, execution) : status;
}

static void window_rewind(struct stage *stage, struct execution *execution) {
    struct window_stage *self = (struct window_stage *)stage;
    if (self->is_open) window_rows_reset(self->rows, execution);
    self->has_partition = false;
    stage->input->rewind(stage->input, execution);
}

struct stage *exec_window_open(struct execution *execution, const struct plan_node *node) {
    (void)node;
    struct window_stage *self = arena_new(execution->arena, struct window_stage);
    self->stage.next = window_next;
    self->stage.rewind = window_rewind;
    self->results = exec_arena_open(execution);
    self->partition = exec_arena_open(execution);
    return &self->stage;
}
