/* condition.c: condition handlers, SIGNAL, RESIGNAL and GET DIAGNOSTICS in stored programs.
 *
 * When a step raises a condition, we search its scope for a handler, and then the enclosing scopes.
 * Within one scope, a handler for the error number beats one for the SQLSTATE, which beats one for
 * a class such as SQLEXCEPTION. An error without a handler ends the program.
 *
 * If a step raises several warnings, the last one that has a handler decides. A running handler
 * keeps a copy of the diagnostics that activated it, for RESIGNAL and GET STACKED DIAGNOSTICS. No
 * handler can catch a KILL or a commit with an unknown outcome.
 */
#include "row/text/collation.h"
#include "sql/expr/operand.h"
#include "sql/query/full_disk.h"
#include "sql/routine/private.h"
#include "sql/session/user_variable.h"

/* MySQL's limits for the strings of SIGNAL. */
#define SIGNAL_MESSAGE_CHARS_MAX 128
#define SIGNAL_ITEM_CHARS_MAX    64
#define ITEM_HEADER_BYTES        3u /* See condition.items. */

/* ---- choosing a handler ---- */

static bool has_class(const struct condition *condition, const char *class) {
    return memcmp(condition->sqlstate, class, 2) == 0;
}

/* Returns how specifically a handler's condition matches: 3 for the error number, 2 for the
 * SQLSTATE, 1 for a class, and 0 for no match. */
static int fit_of(const struct ast_condition *wanted, const struct condition *condition) {
    bool is_warning = condition->level == CONDITION_WARNING;
    switch (wanted->kind) {
    case AST_CONDITION_NUMBER: return wanted->number == condition->number ? 3 : 0;
    case AST_CONDITION_STATE: return strcmp(wanted->state, condition->sqlstate) == 0 ? 2 : 0;
    case AST_CONDITION_WARNING: return is_warning || has_class(condition, "01");
    case AST_CONDITION_NOT_FOUND: return has_class(condition, "02");
    case AST_CONDITION_EXCEPTION:
        return condition->level == CONDITION_ERROR && !has_class(condition, "01") &&
               !has_class(condition, "02");
    }
    UNREACHABLE();
}

/* A handler applies only after its declaration, so not to the defaults of its block's variables. */
static uint32_t best_of_scope(const struct routine_run *run, uint32_t scope,
                              const struct condition *condition) {
    const struct ast_routine *ast = run->ast;
    uint32_t best = AST_NO_HANDLER;
    int best_fit = 0;
    for (uint32_t i = 0; i < ast->handlers.count; i++) {
        const struct ast_handler *handler = &ast->handlers.items[i];
        if (handler->scope != scope || handler->start > run->at) continue;
        for (uint32_t c = 0; c < handler->conditions.count; c++) {
            int fit = fit_of(&handler->conditions.items[c], condition);
            if (fit <= best_fit) continue;
            best_fit = fit;
            best = i;
        }
    }
    return best;
}

static uint32_t handler_of(const struct routine_run *run, const struct condition *condition) {
    const struct ast_routine *ast = run->ast;
    uint32_t scope = routine_step_now(run)->scope;
    for (;; scope = ast->scopes.items[scope].outer) {
        uint32_t handler = best_of_scope(run, scope, condition);
        waiter_count(run->session->waiter, ast->handlers.count);
        if (handler != AST_NO_HANDLER || ast->scopes.items[scope].outer == scope) return handler;
    }
}

static uint32_t handler_of_warnings(const struct routine_run *run) {
    uint32_t found = AST_NO_HANDLER;
    for (uint32_t i = run->conditions_before; i < run->diagnostics.count; i++) {
        uint32_t handler = handler_of(run, &run->diagnostics.conditions[i]);
        if (handler != AST_NO_HANDLER) found = handler;
    }
    return found;
}

/* ---- entering and leaving a handler ---- */

static void stack_diagnostics(struct routine_run *run, struct routine_handled *handled) {
    if (handled->arena == NULL)
        handled->arena = frame_add_arena(run->session);
    else
        arena_reset(handled->arena);
    diagnostics_open(&handled->diagnostics, handled->arena, run->diagnostics.count_max);
    diagnostics_join(&handled->diagnostics, &run->diagnostics);
}

static void enter(struct routine_run *run, uint32_t number) {
    struct routine_handled *handled = &run->handled[number];
    const struct ast_handler *handler = &run->ast->handlers.items[number];
    const struct ast_step *step = routine_step_now(run);
    stack_diagnostics(run, handled);
    handled->resume = step->resume != 0 ? step->resume : run->next;
    if (handler->is_exit) handled->resume = handler->exit;
    /* The handler has caught the error, so only the error status is cleared. The list of conditions
     * stays until a statement clears it. */
    run->diagnostics.error = (struct condition){0};
    run->diagnostics.cause = STATUS_OK;
    run->next = handler->start;
}

void routine_end_handler(struct routine_run *run) {
    run->next = run->handled[routine_step_now(run)->number].resume;
    routine_clear_diagnostics(run);
}

/* Returns whether a handler may catch the error. In a function or trigger it may not if the outer
 * statement has to restart or has lost its transaction. */
static bool is_catchable(const struct routine_run *run, enum status status) {
    const struct session *session = run->session;
    bool is_outer_lost =
        run->is_inner && (status == STATUS_OLD_SCHEMA || status == STATUS_ABORTED ||
                          status == STATUS_DEADLOCK || session_must_restart(session));
    bool is_over = session->must_close || session->waiter->cancel != CANCEL_NOT || is_outer_lost;
    bool is_sent = run->answer.has_rows != 0; /* The client has received a part of a result set. */
    return status != STATUS_CANCELLED && status != STATUS_UNKNOWN_OUTCOME && !is_over && !is_sent;
}

enum status routine_handle(struct routine_run *run, enum status status) {
    if (status == STATUS_OK) {
        uint32_t handler = handler_of_warnings(run);
        if (handler != AST_NO_HANDLER) enter(run, handler);
        return STATUS_OK;
    }
    if (run->diagnostics.error.number == 0) {
        enum status told = diagnostics_status(&run->diagnostics, status);
        CHECK(told == status);
    }
    uint32_t handler =
        is_catchable(run, status) ? handler_of(run, &run->diagnostics.error) : AST_NO_HANDLER;
    if (handler == AST_NO_HANDLER) return status;
    full_disk_explain(run->session, &run->diagnostics);
    enter(run, handler);
    return STATUS_OK;
}

/* Returns the diagnostics that activated the innermost running handler, in this program or in its
 * callers. Returns NULL if no handler is running. */
static const struct diagnostics *handled_now(const struct routine_run *run) {
    for (; run != NULL; run = run->caller) {
        uint32_t handler = run->ast->scopes.items[routine_step_now(run)->scope].handler;
        if (handler != AST_NO_HANDLER) return &run->handled[handler].diagnostics;
    }
    return NULL;
}

/* ---- SIGNAL and RESIGNAL ---- */

static enum status evaluate(struct routine_run *run, const struct ast_fragment *fragment,
                            struct value *out) {
    const struct query query = routine_query(run->session, fragment, run->session->frame->arena);
    return routine_eval(run, fragment, &query, out);
}

static enum status refuse_value(struct routine_run *run, const char *item,
                                const struct value *value) {
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    struct slice text = value_is_null(value) ? SLICE_LITERAL("NULL") : value_text(value, memory);
    return diagnostics_error(&run->diagnostics, ER_WRONG_VALUE_FOR_VAR, item,
                             arena_text(run->session->frame->arena, text));
}

/* Consumes the next of a condition's items, and returns it with its header. */
static struct slice item_take(struct reader *items) {
    struct reader header = *items;
    (void)reader_u8(&header);
    return reader_take(items, ITEM_HEADER_BYTES + reader_u16(&header));
}

static void item_store(struct condition *condition, enum ast_condition_item item, struct slice text,
                       struct arena *arena) {
    const size_t capacity = condition->items.size + ITEM_HEADER_BYTES + text.size;
    struct writer out = writer_of(arena_alloc(arena, capacity), capacity);
    for (struct reader items = reader_of(condition->items); reader_left(&items) > 0;) {
        const struct slice other = item_take(&items);
        if (other.data[0] != item) writer_bytes(&out, other);
    }
    writer_u8(&out, (uint8_t)item);
    writer_u16(&out, (uint16_t)text.size);
    writer_bytes(&out, text);
    condition->items = writer_written(&out);
}

/* Applies one item of SIGNAL's SET clause. If it cuts the string, it sets the item's bit. */
static enum status set_item(struct routine_run *run, const struct ast_diagnostics_item *item,
                            struct condition *condition, uint32_t *cut_items_io) {
    struct value value;
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    enum status status = evaluate(run, &item->value, &value);
    if (status != STATUS_OK) return status;
    if (item->item == AST_ITEM_MYSQL_ERRNO) {
        uint64_t number = 0;
        bool is_legal = operand_is_uint(&value, &number) && number > 0 && number <= UINT16_MAX;
        if (!is_legal) return refuse_value(run, "MYSQL_ERRNO", &value);
        condition->number = (uint16_t)number;
        return STATUS_OK;
    }
    const char *name = ast_condition_item_name(item->item);
    if (value_is_null(&value)) return refuse_value(run, name, &value);
    struct arena *arena = run->session->frame->arena;
    const bool is_message = item->item == AST_ITEM_MESSAGE_TEXT;
    const struct slice whole = value_text(&value, memory);
    const struct slice text =
        slice_part(whole, 0,
                   charset_offset(CHARSET_UTF8MB4, whole,
                                  is_message ? SIGNAL_MESSAGE_CHARS_MAX : SIGNAL_ITEM_CHARS_MAX));
    if (text.size < whole.size && (run->session->settings->eval_mode & EVAL_STRICT) != 0)
        return diagnostics_error(&run->diagnostics, ER_COND_ITEM_TOO_LONG, name);
    if (text.size < whole.size) *cut_items_io |= 1u << item->item;
    if (is_message)
        condition->message = arena_copy(arena, text);
    else
        item_store(condition, item->item, text, arena);
    return STATUS_OK;
}

static struct condition signalled(const char *state) {
    static const struct {
        const char *class;
        enum condition_level level;
        enum mysql_error number;
    } classes[] = {{"01", CONDITION_WARNING, ER_SIGNAL_WARN},
                   {"02", CONDITION_ERROR, ER_SIGNAL_NOT_FOUND},
                   {"", CONDITION_ERROR, ER_SIGNAL_EXCEPTION}};
    size_t at = 0;
    while (classes[at].class[0] != 0 && memcmp(state, classes[at].class, 2) != 0) at++;
    struct condition condition = {.level = classes[at].level,
                                  .number = (uint16_t)classes[at].number,
                                  .message = slice_of_text(mysql_error_format(classes[at].number))};
    memcpy(condition.sqlstate, state, sizeof condition.sqlstate);
    return condition;
}

/* Builds the condition to raise, before the SET clause is applied. RESIGNAL starts from the
 * condition that the running handler caught. */
static enum status begin_condition(struct routine_run *run, struct condition *condition) {
    const struct ast_step *step = routine_step_now(run);
    bool is_resignal = step->kind == AST_STEP_RESIGNAL;
    const struct diagnostics *handled = is_resignal ? handled_now(run) : NULL;
    if (is_resignal && handled == NULL)
        return diagnostics_error(&run->diagnostics, ER_RESIGNAL_WITHOUT_ACTIVE_HANDLER);
    if (!is_resignal) {
        *condition = signalled(step->condition->state);
        return STATUS_OK;
    }
    if (handled->error.number != 0) {
        *condition = handled->error;
    } else {
        CHECK(handled->count > 0);
        *condition = handled->conditions[handled->count - 1];
    }
    if (step->condition == NULL) return STATUS_OK;
    struct condition given = signalled(step->condition->state);
    given.message = condition->message;
    *condition = given;
    return STATUS_OK;
}

/* Restores, for RESIGNAL, the conditions that the running handler caught. RESIGNAL with a SQLSTATE
 * adds a new condition after them. RESIGNAL without one replaces the last condition, which is then
 * not restored. */
static void keep_handled(struct routine_run *run) {
    struct diagnostics kept = *handled_now(run);
    kept.error = (struct condition){0};
    if (routine_step_now(run)->condition == NULL && kept.count > 0) {
        kept.count--;
        kept.warning_count--;
    }
    diagnostics_join(&run->diagnostics, &kept);
    run->diagnostics.cause = STATUS_OK;
    run->conditions_before = run->diagnostics.count;
}

static enum status run_signal(struct routine_run *run) {
    const struct ast_step *step = routine_step_now(run);
    struct condition condition = {0};
    uint32_t cut_items = 0;
    enum status status = begin_condition(run, &condition);
    for (uint32_t i = 0; i < step->items.count && status == STATUS_OK; i++)
        status = set_item(run, &step->items.items[i], &condition, &cut_items);
    if (status != STATUS_OK) return status;
    routine_clear_diagnostics(run);
    if (step->kind == AST_STEP_RESIGNAL) keep_handled(run);
    for (uint32_t item = 0; item <= AST_ITEM_MESSAGE_TEXT; item++)
        if ((cut_items >> item & 1) != 0)
            diagnostics_warn(&run->diagnostics, CONDITION_WARNING, WARN_COND_ITEM_TRUNCATED,
                             ast_condition_item_name((enum ast_condition_item)item));
    diagnostics_raise(&run->diagnostics, &condition);
    if (condition.level == CONDITION_ERROR) return STATUS_INVALID;
    if (step->kind != AST_STEP_RESIGNAL || run->diagnostics.count == 0) return STATUS_OK;
    /* The handler goes on, and GET STACKED DIAGNOSTICS sees the changed condition. */
    const uint32_t handler = run->ast->scopes.items[step->scope].handler;
    if (handler != AST_NO_HANDLER) stack_diagnostics(run, &run->handled[handler]);
    return STATUS_OK;
}

/* ---- GET DIAGNOSTICS ---- */

/* The items are utf8mb3, but a message may quote any bytes. Those that do not fit become '?'. */
static struct value text_value(struct arena *arena, struct slice text) {
    struct slice fitted;
    (void)!charset_convert(CHARSET_UTF8MB4, CHARSET_UTF8MB3, text, arena, &fitted);
    return value_of_system_text(fitted);
}

static struct value item_value(struct arena *arena, const struct condition *condition,
                               enum ast_condition_item item) {
    for (struct reader items = reader_of(condition->items); reader_left(&items) > 0;) {
        const struct slice stored = item_take(&items);
        if (stored.data[0] == item)
            return text_value(arena, slice_part(stored, ITEM_HEADER_BYTES, stored.size));
    }
    bool is_ours = condition->number >= ER_NO;
    switch ((int)item) {
    case AST_ITEM_MESSAGE_TEXT: return text_value(arena, condition->message);
    case AST_ITEM_MYSQL_ERRNO: return value_of_uint(condition->number);
    case AST_ITEM_RETURNED_SQLSTATE:
        return text_value(arena, slice_of((const uint8_t *)condition->sqlstate, 5));
    case AST_ITEM_CLASS_ORIGIN:
    case AST_ITEM_SUBCLASS_ORIGIN:
        return text_value(arena, is_ours ? SLICE_LITERAL("ISO 9075") : SLICE_EMPTY);
    }
    return text_value(arena, SLICE_EMPTY);
}

/* Finds the condition that GET DIAGNOSTICS CONDITION n refers to. If there is none, it sets *out to
 * NULL and adds ER_DA_INVALID_CONDITION_NUMBER (1758) to the list, but the statement succeeds. */
static enum status wanted_condition(struct routine_run *run, const struct diagnostics *from,
                                    const struct condition **out) {
    struct value value;
    uint64_t number = 0;
    enum status status = evaluate(run, &routine_step_now(run)->fragment, &value);
    if (status != STATUS_OK) return status;
    bool is_there = operand_is_uint(&value, &number) && number >= 1 && number <= from->count;
    *out = is_there ? &from->conditions[number - 1] : NULL;
    if (!is_there)
        diagnostics_warn(&run->diagnostics, CONDITION_ERROR, ER_DA_INVALID_CONDITION_NUMBER);
    return STATUS_OK;
}

static enum status run_diagnostics(struct routine_run *run) {
    const struct ast_step *step = routine_step_now(run);
    const struct diagnostics *from = step->is_stacked ? handled_now(run) : &run->diagnostics;
    const struct condition *condition = NULL;
    struct arena *arena = run->session->frame->arena;
    enum status status = STATUS_OK;
    if (from == NULL)
        return diagnostics_error(&run->diagnostics, ER_GET_STACKED_DA_WITHOUT_ACTIVE_HANDLER);
    if (step->fragment.expr != NULL) {
        status = wanted_condition(run, from, &condition);
        if (status != STATUS_OK || condition == NULL) return status;
    }
    for (uint32_t i = 0; i < step->items.count && status == STATUS_OK; i++) {
        const struct ast_diagnostics_item *item = &step->items.items[i];
        struct value value = condition != NULL ? item_value(arena, condition, item->item)
                             : item->item == AST_ITEM_NUMBER
                                 ? value_of_uint(from->count)
                                 : value_of_int(run->session->frame->recall->row_count);
        status = routine_assign_target(run, &item->target, &value);
    }
    return status;
}

enum status routine_condition_step(struct routine_run *run) {
    return routine_step_now(run)->kind == AST_STEP_DIAGNOSTICS ? run_diagnostics(run)
                                                               : run_signal(run);
}
