/* steps/signal.c: parses condition values, SIGNAL, RESIGNAL and GET DIAGNOSTICS. */
#include "sql/parse/grammar.h"
#include "sql/parse/steps/steps.h"

/* ---- conditions ---- */

static void take_state(struct steps_parser *r, struct ast_condition *condition) {
    steps_take(r, "VALUE");
    struct slice state = steps_take_text(r);
    if (steps_is_failed(r)) return;
    bool is_legal = state.size == 5 && memcmp(state.data, "00", 2) != 0;
    for (size_t i = 0; i < state.size; i++) {
        uint8_t byte = state.data[i];
        is_legal &= (byte >= '0' && byte <= '9') || (byte >= 'A' && byte <= 'Z');
    }
    if (!is_legal) {
        build_mysql_error(r->p, ER_SP_BAD_SQLSTATE, arena_text(r->p->arena, state));
        return;
    }
    condition->kind = AST_CONDITION_STATE;
    memcpy(condition->state, state.data, 5);
}

static void take_named(struct steps_parser *r, struct ast_condition *condition) {
    struct slice name = steps_take_name(r);
    uint32_t number = steps_find(&r->conditions, name);
    if (number != STEPS_NONE)
        *condition = r->declared_conditions.items[number];
    else if (!steps_is_failed(r))
        build_mysql_error(r->p, ER_SP_COND_MISMATCH, arena_text(r->p->arena, name));
}

static bool take_class(struct steps_parser *r, struct ast_condition *condition) {
    if (steps_take(r, "SQLWARNING")) {
        condition->kind = AST_CONDITION_WARNING;
    } else if (steps_take(r, "SQLEXCEPTION")) {
        condition->kind = AST_CONDITION_EXCEPTION;
    } else if (steps_take(r, "NOT")) {
        steps_expect(r, "FOUND");
        condition->kind = AST_CONDITION_NOT_FOUND;
    } else {
        return false;
    }
    return true;
}

struct ast_condition steps_condition_take(struct steps_parser *r, enum condition_form form) {
    struct ast_condition condition = {.kind = AST_CONDITION_NUMBER};
    if (steps_take(r, "SQLSTATE")) {
        take_state(r, &condition);
    } else if (form == CONDITION_OF_HANDLER && r->token.kind == TOKEN_INTEGER_NUMBER) {
        condition.number = (uint32_t)MIN(token_integer(&r->token), (uint64_t)UINT32_MAX);
        if (condition.number == 0) build_mysql_error(r->p, ER_WRONG_VALUE, "CONDITION", "0");
        steps_next(r);
    } else if (form == CONDITION_OF_SIGNAL || !take_class(r, &condition)) {
        take_named(r, &condition);
        if (form == CONDITION_OF_SIGNAL && condition.kind != AST_CONDITION_STATE)
            build_mysql_error(r->p, ER_SIGNAL_BAD_CONDITION_TYPE);
    }
    return condition;
}

/* ---- SIGNAL and its items ---- */

static const char *const item_names[] = {
    [AST_ITEM_CLASS_ORIGIN] = "CLASS_ORIGIN",
    [AST_ITEM_SUBCLASS_ORIGIN] = "SUBCLASS_ORIGIN",
    [AST_ITEM_CONSTRAINT_CATALOG] = "CONSTRAINT_CATALOG",
    [AST_ITEM_CONSTRAINT_SCHEMA] = "CONSTRAINT_SCHEMA",
    [AST_ITEM_CONSTRAINT_NAME] = "CONSTRAINT_NAME",
    [AST_ITEM_CATALOG_NAME] = "CATALOG_NAME",
    [AST_ITEM_SCHEMA_NAME] = "SCHEMA_NAME",
    [AST_ITEM_TABLE_NAME] = "TABLE_NAME",
    [AST_ITEM_COLUMN_NAME] = "COLUMN_NAME",
    [AST_ITEM_CURSOR_NAME] = "CURSOR_NAME",
    [AST_ITEM_MESSAGE_TEXT] = "MESSAGE_TEXT",
    [AST_ITEM_MYSQL_ERRNO] = "MYSQL_ERRNO",
    [AST_ITEM_RETURNED_SQLSTATE] = "RETURNED_SQLSTATE",
    [AST_ITEM_NUMBER] = "NUMBER",
    [AST_ITEM_ROW_COUNT] = "ROW_COUNT",
};

const char *ast_condition_item_name(enum ast_condition_item item) { return item_names[item]; }

/* Consumes the name of a diagnostics item between `from` and `to` inclusive, and returns the item.
 * Any other token is a syntax error. */
static enum ast_condition_item take_item(struct steps_parser *r, enum ast_condition_item from,
                                         enum ast_condition_item to) {
    for (uint32_t item = from; item <= (uint32_t)to; item++)
        if (steps_take(r, item_names[item])) return (enum ast_condition_item)item;
    steps_syntax_error(r);
    return from;
}

static void take_signal_items(struct steps_parser *r, struct ast_diagnostics_items *items) {
    static const char *const none[] = {NULL};
    do {
        struct ast_diagnostics_item item = {
            .item = take_item(r, AST_ITEM_CLASS_ORIGIN, AST_ITEM_MYSQL_ERRNO)};
        steps_expect(r, "=");
        if (steps_is_failed(r)) return;
        item.value = steps_expression(r, none);
        for (uint32_t i = 0; i < items->count; i++)
            if (items->items[i].item == item.item)
                build_mysql_error(r->p, ER_DUP_SIGNAL_SET, item_names[item.item]);
        *(struct ast_diagnostics_item *)build_push(r->p, items, sizeof item) = item;
    } while (steps_take(r, ","));
}

void steps_signal(struct steps_parser *r, enum ast_step_kind kind) {
    struct ast_condition *condition = NULL;
    struct ast_diagnostics_items items = {0};
    bool is_bare =
        kind == AST_STEP_RESIGNAL && (steps_is(r, "SET") || r->token.kind == TOKEN_SEMICOLON ||
                                      r->token.kind == TOKEN_END_OF_INPUT);
    if (!is_bare) {
        condition = build_new(r->p, struct ast_condition);
        *condition = steps_condition_take(r, CONDITION_OF_SIGNAL);
    }
    if (steps_take(r, "SET")) take_signal_items(r, &items);
    if (steps_is_failed(r)) return;
    struct ast_step *step = steps_step(r, kind);
    step->condition = condition;
    step->items = items;
}

/* ---- GET DIAGNOSTICS ---- */

void steps_diagnostics(struct steps_parser *r) {
    bool is_stacked = steps_take(r, "STACKED");
    if (!is_stacked) steps_take(r, "CURRENT");
    steps_expect(r, "DIAGNOSTICS");
    struct ast_fragment condition = {0};
    struct ast_diagnostics_items items = {0};
    bool is_of_condition = steps_take(r, "CONDITION");
    if (is_of_condition) condition = steps_simple_value(r);
    do {
        struct ast_diagnostics_item item = {.target = steps_target(r)};
        steps_expect(r, "=");
        item.item = is_of_condition
                        ? take_item(r, AST_ITEM_CLASS_ORIGIN, AST_ITEM_RETURNED_SQLSTATE)
                        : take_item(r, AST_ITEM_NUMBER, AST_ITEM_ROW_COUNT);
        *(struct ast_diagnostics_item *)build_push(r->p, &items, sizeof item) = item;
    } while (steps_take(r, ","));
    if (steps_is_failed(r)) return;
    struct ast_step *step = steps_step(r, AST_STEP_DIAGNOSTICS);
    step->fragment = condition;
    step->items = items;
    step->is_stacked = is_stacked;
}
