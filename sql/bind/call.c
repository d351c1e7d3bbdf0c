/* call.c: binding of function calls, aggregates, and special syntax such as TRIM and EXTRACT.
 *
 * The binder looks the name up among the built-in functions and then among the stored ones
 * (ER_SP_DOES_NOT_EXIST (1305)). It binds the arguments and checks their number
 * (ER_WRONG_PARAMCOUNT_TO_NATIVE_FCT (1582)). A built-in function's resolve callback then sets the
 * result type and casts the arguments.
 *
 * An aggregate is added to its query block, and the call is replaced by a node that reads the
 * result's slot. An aggregate in the arguments of another raises ER_INVALID_GROUP_FUNC_USE (1111).
 */
#include "sql/bind/private.h"
#include "sql/function/function.h"

#include "row/type/temporal.h"
#include "sql/expr/aggregate.h"
#include "sql/expr/geometry/args.h"

static_assert((int)AST_UNIT_YEAR_MONTH == (int)INTERVAL_YEAR_MONTH,
              "the parser's units match the interval units");
static_assert((int)AST_UNIT_DAY == (int)INTERVAL_DAY,
              "the parser's units match the interval units");

/* ---- scalar functions ---- */

static enum status report_count(struct binder *binder, const struct function *function) {
    return diagnostics_error(binder->diagnostics, ER_WRONG_PARAMCOUNT_TO_NATIVE_FCT,
                             function_name(function));
}

static bool takes_count(const struct function *function, uint32_t count) {
    if (count < function->args_min) return false;
    return function->args_max == FUNCTION_ARGS_ANY || count <= function->args_max;
}

/* As in MySQL, a named lock function with constant arguments is a constant in WHERE. If GET_LOCK
 * ran for each row, the client could not know how often to release the lock. */
static bool is_constant_lock(const struct binder *binder, const struct expr *call) {
    for (uint32_t i = 0; i < call->arg_count; i++)
        if ((call->args[i]->flags & EXPR_STATEMENT_CONSTANT) == 0) return false;
    return binder->scope != NULL && binder->scope->clause == CLAUSE_WHERE &&
           expr_is_call_with(call, FUNCTION_NAMED_LOCK);
}

static void set_flags(const struct binder *binder, struct expr *expr) {
    const struct function *function = expr->function;
    if ((function->flags & FUNCTION_NOT_DETERMINISTIC) != 0 && !is_constant_lock(binder, expr))
        expr->flags |= EXPR_NOT_DETERMINISTIC;
    if ((function->flags & FUNCTION_WAITS) != 0) expr->flags |= EXPR_WAITS;
    expr_inherit(expr);
    bool is_constant = expr->arg_count == 0 && (expr->flags & EXPR_NOT_DETERMINISTIC) == 0;
    if (is_constant) expr->flags |= EXPR_STATEMENT_CONSTANT;
    if ((function->flags & FUNCTION_NEVER_NULL) != 0) expr->flags &= (uint8_t)~EXPR_NULLABLE;
    if ((function->flags & FUNCTION_ALWAYS_NULLABLE) != 0) expr->flags |= EXPR_NULLABLE;
}

/* Gives each RAND(n) call the number of its own generator state. */
static void number_state(struct binder *binder, struct expr *expr) {
    bool is_rand = expr->function->id == BUILTIN_RAND && expr->arg_count > 0;
    if (is_rand) expr->operation = (uint16_t)binder->statement->rand_state_count++;
}

/* Inside a view with SQL SECURITY DEFINER, CURRENT_USER() is the definer's name. */
static void name_definer(struct binder *binder, struct expr *call) {
    const struct bound_security *security = binder->security;
    struct buffer name = buffer_of(binder->arena);
    buffer_append(&name, security->user);
    buffer_append_byte(&name, '@');
    buffer_append(&name, security->host);
    const struct value value = value_of_string(buffer_slice(&name), call->type.collation);
    uint8_t coercibility = call->coercibility;
    *call = *expr_constant(binder->arena, value, &call->type);
    call->coercibility = coercibility;
}

/* MySQL reads a column of a merged view, or one in HAVING, through a reference that hides it. */
static bool is_set_column(const struct binder *binder, const struct expr *arg) {
    if (arg->type.kind != COLUMN_SET) return false;
    if (binder->is_stored_text) return true;
    return arg->kind == EXPR_COLUMN &&
           (binder->scope == NULL || binder->scope->clause != CLAUSE_HAVING ||
            binder->scope->aggregate_depth > 0) &&
           !bind_is_merged_in_mysql(binder, arg->table);
}

/* Gives each DECIMAL argument the trailing zeros with which the function sees it in MySQL. */
static void unpad_args(const struct function_call *call) {
    const struct function *function = call->expr->function;
    for (uint32_t i = 0; i < call->expr->arg_count; i++) {
        struct expr **arg = &call->expr->args[i];
        if ((*arg)->type.kind != COLUMN_DECIMAL || function->id == BUILTIN_GROUPING) continue;
        if (strncmp(function->name, "JSON_", strlen("JSON_")) == 0)
            *arg = padding_remove(call, *arg, PADDING_FOR_VALUE);
        else if (function->class != FUNCTION_SCALAR && (*arg)->places != PLACES_ALL)
            *arg = expr_rounded(call->arena, *arg);
        else if (function->class == FUNCTION_SCALAR &&
                 strchr("sb", (int)bind_signature_letter(function->signature, i)) != NULL)
            *arg = padding_remove(call, *arg, PADDING_FOR_TEXT);
    }
}

/* Gives the statement a cache if the call has an argument that is worth keeping from row to row
 * (sql/expr/in_set.h). That is a computed constant, or a geometry, which has to be decoded. */
static void note_kept_args(struct binder *binder, const struct expr *call) {
    if ((call->flags & EXPR_STATEMENT_CONSTANT) != 0 || binder->statement->in_set_count > 0) return;
    for (uint32_t i = 0; i < call->arg_count; i++) {
        const struct expr *arg = call->args[i];
        if ((arg->arg_count > 0 && (arg->flags & EXPR_STATEMENT_CONSTANT) != 0) ||
            call->function->signature[0] == SIGNATURE_GEOMETRY)
            binder->statement->in_set_count = 1;
    }
}

static enum status call_scalar(struct binder *binder, const struct function *function,
                               struct expr **args, uint32_t arg_count, struct expr **out) {
    if (!takes_count(function, arg_count)) return report_count(binder, function);
    struct expr *expr = expr_new(binder->arena, EXPR_CALL, arg_count);
    if (arg_count > 0) memcpy(expr->args, args, arg_count * sizeof *args);
    expr->function = function;
    expr->eval = function->eval;
    set_flags(binder, expr);
    const uint32_t is_volatile =
        FUNCTION_NOT_DETERMINISTIC | FUNCTION_WAITS | FUNCTION_READS_SESSION;
    if ((function->flags & is_volatile) != 0) binder->statement->has_volatile_call = 1;
    if ((expr->flags & (EXPR_NOT_DETERMINISTIC | EXPR_WAITS)) != 0 &&
        strcmp(function->name, "SYSDATE") != 0)
        binder->effects |= EFFECT_VOLATILE;
    number_state(binder, expr);
    struct function_call call = bind_call_of(binder, expr);
    call.ends_with_set_column = arg_count > 0 && is_set_column(binder, args[arg_count - 1]);
    *out = expr;
    if (function->flags & FUNCTION_IS_BOOLEAN) bind_array_search(binder, expr);
    unpad_args(&call);
    enum status status = function->resolve(&call);
    if (status == STATUS_OK && expr->kind == EXPR_CALL) note_kept_args(binder, expr);
    if (bound_has_definer(binder->security) && function->id == BUILTIN_CURRENT_USER)
        name_definer(binder, expr);
    return status;
}

enum status bind_function(struct binder *binder, const char *name, struct expr **args,
                          uint32_t arg_count, struct expr **out) {
    const struct function *function = function_find(slice_of_text(name));
    if (function == NULL) return diagnostics_unsupported(binder->diagnostics, name);
    return call_scalar(binder, function, args, arg_count, out);
}

/* ---- aggregates ---- */

static enum status report_misplaced(struct binder *binder) {
    return diagnostics_error(binder->diagnostics, ER_INVALID_GROUP_FUNC_USE);
}

/* Binds an ORDER BY key of GROUP_CONCAT. A position, as in ORDER BY 2, refers to an argument. */
static enum status bind_concat_key(struct binder *binder, struct ast_expr *ast,
                                   const struct bound_aggregate *aggregate, struct expr **out) {
    uint64_t number;
    if (!bind_ordinal(ast, &number)) return bind_rounded(binder, ast, out);
    if (number == 0 || number > aggregate->arg_count) {
        return diagnostics_error(binder->diagnostics, ER_BAD_FIELD_ERROR,
                                 arena_printf(binder->arena, "%llu", (unsigned long long)number),
                                 "order clause");
    }
    *out = aggregate->args[number - 1];
    return STATUS_OK;
}

static enum status bind_concat_order(struct binder *binder, const struct ast_call *details,
                                     struct bound_aggregate *aggregate) {
    aggregate->separator = SLICE_LITERAL(",");
    if (details == NULL) return STATUS_OK;
    if (details->has_separator) aggregate->separator = bind_copy(binder, details->separator);
    aggregate->order_count = details->order.count;
    aggregate->order = arena_array(binder->arena, struct bound_order, details->order.count);
    for (uint32_t i = 0; i < details->order.count; i++) {
        enum status status = bind_concat_key(binder, details->order.items[i].expr, aggregate,
                                             &aggregate->order[i].expr);
        if (status != STATUS_OK) return status;
        aggregate->order[i].is_descending = details->order.items[i].descending;
    }
    return STATUS_OK;
}

/* Sorts GROUP_CONCAT(DISTINCT ..) by its arguments if it has no ORDER BY. MySQL removes duplicates
 * by sorting, and applications rely on that order. */
static void concat_distinct_order(struct binder *binder, struct bound_aggregate *aggregate) {
    bool is_concat = aggregate->function->kind == AGGREGATE_KIND_GROUP_CONCAT;
    if (!is_concat || !aggregate->is_distinct || aggregate->order_count > 0) return;
    aggregate->order_count = aggregate->arg_count;
    aggregate->order = arena_array(binder->arena, struct bound_order, aggregate->arg_count);
    for (uint32_t i = 0; i < aggregate->arg_count; i++)
        aggregate->order[i].expr = aggregate->args[i];
}

/* Casts BIT arguments to numbers if GROUP_CONCAT has ORDER BY or DISTINCT. As in MySQL, the result
 * then shows them as numbers and not as bytes. */
static void concat_bits(struct binder *binder, struct bound_aggregate *aggregate) {
    bool is_sorted = aggregate->is_distinct || aggregate->order_count > 0;
    if (aggregate->function->kind != AGGREGATE_KIND_GROUP_CONCAT || !is_sorted) return;
    const struct column_type number = column_type_bigint(COLUMN_UNSIGNED);
    for (uint32_t i = 0; i < aggregate->arg_count; i++) {
        if (aggregate->args[i]->type.kind == COLUMN_BIT)
            aggregate->args[i] = coerce_cast(binder->arena, aggregate->args[i], &number);
    }
}

/* Makes GROUP_CONCAT check its dates against sql_mode. */
static enum status concat_dates(struct binder *binder, struct bound_aggregate *aggregate) {
    if (aggregate->function->kind != AGGREGATE_KIND_GROUP_CONCAT) return STATUS_OK;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < aggregate->arg_count && status == STATUS_OK; i++) {
        struct expr **arg = &aggregate->args[i];
        if (column_kind_is_temporal((*arg)->type.kind))
            status = bind_function(binder, "BUFFERED VALUE", arg, 1, arg);
    }
    return status;
}

static enum status bind_aggregate_args(struct binder *binder, const struct ast_expr *ast,
                                       struct bound_aggregate *aggregate) {
    bool is_star = ast->arg_count == 1 && ast->args[0]->kind == AST_EXPR_STAR;
    aggregate->arg_count = is_star ? 0 : ast->arg_count;
    aggregate->args = arena_array(binder->arena, struct expr *, aggregate->arg_count);
    binder->scope->aggregate_depth++;
    enum status status = bind_exprs(binder, ast->args, aggregate->arg_count, aggregate->args);
    for (uint32_t i = 0; i < aggregate->arg_count && status == STATUS_OK; i++)
        if (aggregate->is_distinct)
            aggregate->args[i] = expr_rounded(binder->arena, aggregate->args[i]);
    if (status == STATUS_OK) status = bind_concat_order(binder, ast->call.details, aggregate);
    if (status == STATUS_OK) concat_distinct_order(binder, aggregate);
    if (status == STATUS_OK) concat_bits(binder, aggregate);
    if (status == STATUS_OK) status = concat_dates(binder, aggregate);
    binder->scope->aggregate_depth--;
    return status;
}

static bool takes_aggregates(const struct binder *binder, const struct scope *scope) {
    if (scope->aggregate_depth > 0 && bind_is_in_view(binder)) return false;
    return scope->select != NULL && scope->allows_aggregates;
}

/* Returns the scope of the block that computes an aggregate, or NULL. That is the outermost block
 * that allows an aggregate here and sees all columns of the arguments, so SUM(x) over an outer
 * column belongs to the outer block. An aggregate without columns stays in its own block if it can.
 * So does one that no outer block takes, except in ANSI mode. */
static struct scope *owner_of(const struct binder *binder) {
    struct scope *own = takes_aggregates(binder, binder->scope) ? binder->scope : NULL;
    const uint64_t read = binder->uses.read & (UINT64_MAX >> (63 - binder->scope->level));
    if (read >> binder->scope->level != 0 && binder->scope->select != NULL) return own;
    if (read == 0 && own != NULL) return own;
    struct scope *owner = (binder->input->sql_mode & SQL_MODE_ANSI) != 0 ? NULL : own;
    for (struct scope *scope = binder->scope->outer; scope != NULL && read >> scope->level <= 1;
         scope = scope->outer)
        if (takes_aggregates(binder, scope)) owner = scope;
    return owner;
}

/* The lengths of a scope's lists before the arguments of an aggregate are bound. */
struct scope_mark {
    uint32_t query_slot_count, subquery_slot_count, row_subquery_count;
};

/* Returns a mark for each open scope but the outermost, from the inside out. */
static struct scope_mark *scopes_mark(struct binder *binder) {
    struct scope_mark *marks = NULL;
    uint32_t count = 0;
    for (const struct scope *scope = binder->scope; scope->parent != NULL; scope = scope->parent) {
        struct scope_mark *mark = BIND_PUSH(binder->arena, &marks, &count);
        if (scope->query != NULL) mark->query_slot_count = scope->query->outer_slot_count;
        if (scope->subquery != NULL) mark->subquery_slot_count = scope->subquery->outer_slot_count;
        if (scope->select != NULL) mark->row_subquery_count = scope->select->row_subquery_count;
    }
    return marks;
}

/* The owner of an aggregate evaluates the arguments. It therefore takes over their subqueries, and
 * the blocks inside it lose the outer references that the arguments have added. */
static void args_hand_over(struct binder *binder, const struct scope *owner,
                           const struct scope_mark *mark) {
    struct bound_select *to = owner->select;
    for (struct scope *scope = binder->scope; scope != owner; scope = scope->parent, mark++) {
        struct bound_select *from = scope->select;
        if (scope->query != NULL) scope->query->outer_slot_count = mark->query_slot_count;
        if (scope->subquery != NULL) scope->subquery->outer_slot_count = mark->subquery_slot_count;
        if (from == NULL) continue;
        for (uint32_t i = mark->row_subquery_count; i < from->row_subquery_count; i++)
            *BIND_PUSH(binder->arena, &to->row_subqueries, &to->row_subquery_count) =
                from->row_subqueries[i];
        from->row_subquery_count = mark->row_subquery_count;
    }
}

static enum status resolve_aggregate(struct binder *binder, struct scope *owner,
                                     struct bound_aggregate *aggregate, struct expr **out) {
    struct expr *node = expr_new(binder->arena, EXPR_CALL, aggregate->arg_count);
    if (aggregate->arg_count > 0) {
        memcpy(node->args, aggregate->args, aggregate->arg_count * sizeof *node->args);
    }
    node->function = aggregate->function;
    struct function_call call = bind_call_of(binder, node);
    uint16_t kind = aggregate->function->kind;
    bool refuses_geometry = kind >= AGGREGATE_KIND_SUM && kind <= AGGREGATE_KIND_MAX;
    enum status status = refuses_geometry ? spatial_refuse_args(&call) : STATUS_OK;
    /* As in MySQL, SUM and AVG with DISTINCT do not report strings that are no numbers. */
    if (aggregate->is_distinct && (kind == AGGREGATE_KIND_SUM || kind == AGGREGATE_KIND_AVG))
        node->args[0] = coerce_number_quiet(binder->arena, node->args[0]);
    unpad_args(&call);
    if (status == STATUS_OK) status = aggregate->function->resolve(&call);
    if (status != STATUS_OK) return status;
    /* DISTINCT compares floating-point numbers and not their texts, in which 0 differs from -0. */
    for (uint32_t i = 0; kind == AGGREGATE_KIND_GROUP_CONCAT && i < aggregate->arg_count; i++)
        if (aggregate->is_distinct && column_kind_is_real(aggregate->args[i]->type.kind))
            node->args[i] = aggregate->args[i];
    aggregate->args = node->args;
    aggregate->type = node->type;
    struct bound_aggregate *added = bind_add_aggregate(binder, owner, aggregate);
    struct expr *slot = expr_new(binder->arena, EXPR_SLOT, 0);
    bool never_null = (aggregate->function->flags & FUNCTION_NEVER_NULL) != 0;
    slot->slot = added->slot;
    slot->origin = node;
    slot->type = node->type;
    slot->collation = node->collation;
    slot->coercibility = node->coercibility;
    slot->flags = never_null ? 0 : EXPR_NULLABLE;
    if (owner == binder->scope) slot->flags |= EXPR_HAS_AGGREGATE;
    bind_note_outer(binder, owner, slot->slot);
    expr_inherit_places(node);
    slot->places = node->places;
    *out = slot;
    return STATUS_OK;
}

static enum status bind_aggregate(struct binder *binder, const struct ast_expr *ast,
                                  const struct function *function, struct expr **out) {
    const struct ast_call *details = ast->call.details;
    const struct scope_mark *marks = scopes_mark(binder);
    const struct block_uses around = binder->uses;
    binder->uses = (struct block_uses){0};
    struct bound_aggregate aggregate = {.function = function};
    aggregate.is_distinct = details != NULL && details->is_distinct;
    bool is_count = function->kind == AGGREGATE_KIND_COUNT;
    if (!takes_count(function, ast->arg_count)) return report_count(binder, function);
    if (is_count && ast->arg_count > 1 && !aggregate.is_distinct)
        return report_count(binder, function);
    enum status status = bind_aggregate_args(binder, ast, &aggregate);
    if (status == STATUS_OK && !is_count && aggregate.arg_count == 0) {
        return report_count(binder, function);
    }
    if (status != STATUS_OK) return status;
    const struct block_uses uses = binder->uses;
    struct scope *owner = owner_of(binder);
    if (owner == NULL || owner->aggregate_depth > 0) return report_misplaced(binder);
    for (uint32_t level = owner->level; level <= binder->scope->level; level++)
        if ((uses.aggregated & BIT(level)) != 0) return report_misplaced(binder);
    args_hand_over(binder, owner, marks);
    status = resolve_aggregate(binder, owner, &aggregate, out);
    binder->uses.read = around.read | (uses.read & (BIT(owner->level) - 1));
    binder->uses.aggregated = around.aggregated | uses.aggregated | BIT(owner->level);
    return status;
}

/* ---- calls by name ---- */

static enum status report_no_function(struct binder *binder, const struct ast_expr *ast) {
    struct slice schema = ast->call.schema.size > 0 ? ast->call.schema : binder->input->database;
    if (schema.size == 0) return diagnostics_error(binder->diagnostics, ER_NO_DB_ERROR);
    const char *name = arena_printf(binder->arena, "%s.%s", bind_text(binder, schema),
                                    bind_text(binder, ast->call.name));
    return diagnostics_error(binder->diagnostics, ER_SP_DOES_NOT_EXIST, "FUNCTION", name);
}

/* Builds a call of a stored function. The call runs in the SQL daemon and is never pushed down to a
 * shard. Two calls count as equal only if the function is DETERMINISTIC. `args` has the arguments
 * if they are bound already, and is otherwise NULL. */
static enum status call_routine(struct binder *binder, const struct ast_expr *ast,
                                const struct bind_routine *routine, struct expr **args,
                                struct expr **out) {
    if (ast->arg_count != routine->parameter_count)
        return diagnostics_error(binder->diagnostics, ER_SP_WRONG_NO_OF_ARGS, "FUNCTION",
                                 bind_text(binder, ast->call.name), routine->parameter_count,
                                 ast->arg_count);
    bind_qualify_schema(binder, &ast->call.schema);
    struct expr *expr = expr_new(binder->arena, EXPR_ROUTINE, ast->arg_count);
    for (uint32_t i = 0; i < ast->arg_count; i++)
        bind_derive(binder, ast->args[i], &routine->parameter_types[i], PLACEHOLDER_STORED);
    if (args != NULL) expr->args = args;
    enum status status =
        args != NULL ? STATUS_OK : bind_exprs(binder, ast->args, ast->arg_count, expr->args);
    if (status != STATUS_OK) return status;
    for (uint32_t i = 0; i < ast->arg_count; i++)
        expr->args[i] = bind_unpadded(binder, expr->args[i], PADDING_FOR_VALUE);
    bool is_text = column_kind_is_string(routine->returns.kind) ||
                   routine->returns.member_count > 0 || routine->returns.kind == COLUMN_JSON;
    expr->name = routine->name;
    expr->security = binder->security;
    expr->type = routine->returns;
    expr->collation = routine->returns.collation;
    expr->coercibility = is_text ? COERCE_LITERAL : COERCE_NUMERIC;
    expr->eval = expr_eval_routine;
    expr->flags |= routine->is_deterministic ? EXPR_WAITS : EXPR_WAITS | EXPR_NOT_DETERMINISTIC;
    expr_inherit(expr);
    expr->flags |= EXPR_NULLABLE;
    binder->statement->has_routine = 1;
    binder->effects |= EFFECT_ROUTINE;
    binder->statement->has_table_routine |= routine->may_use_tables;
    *out = expr;
    return STATUS_OK;
}

static bool has_named_args(const struct ast_expr *ast) {
    return ast->call.details != NULL && ast->call.details->has_names;
}

static enum status bind_stored(struct binder *binder, const struct ast_expr *ast,
                               struct expr **args, struct expr **out) {
    const struct bind_catalog *catalog = binder->input->catalog;
    struct slice schema = ast->call.schema.size > 0 ? ast->call.schema : binder->input->database;
    const struct ast_name name = {.schema = schema, .object = ast->call.name};
    struct bind_routine routine;
    /* DDL refuses a table definition that calls a stored function. This second check matters
     * because the function would run with the privileges of any account that writes a row. */
    if (binder->is_stored_text)
        return diagnostics_unsupported(binder->diagnostics,
                                       "a stored function in a table's definition");
    if (catalog->authorize_function != NULL && binder->view_depth == 0 && schema.size > 0) {
        enum status status = catalog->authorize_function(catalog, &name);
        if (status != STATUS_OK) return status;
    }
    bool is_there = catalog->find_function != NULL &&
                    catalog->find_function(catalog, &name, binder->arena, &routine) == STATUS_OK;
    if (is_there && has_named_args(ast))
        return diagnostics_error(binder->diagnostics, ER_WRONG_PARAMETERS_TO_STORED_FCT,
                                 bind_text(binder, ast->call.name));
    if (!is_there) return report_no_function(binder, ast);
    *BIND_PUSH(binder->arena, &binder->statement->calls, &binder->statement->call_count) =
        (struct bound_call){binder->security, bind_copy(binder, schema),
                            bind_copy(binder, ast->call.name)};
    return call_routine(binder, ast, &routine, args, out);
}

/* Finds a function of the sys schema. They are built in, under names that begin with "SYS.". A
 * stored function of the same name comes first (BUILT-IN-1). */
static const struct function *sys_function_of(struct binder *binder, const struct ast_expr *ast) {
    const struct bind_catalog *catalog = binder->input->catalog;
    const struct ast_name name = {.schema = ast->call.schema.size > 0 ? ast->call.schema
                                                                      : binder->input->database,
                                  .object = ast->call.name};
    struct bind_routine stored;
    if (!slice_equal(name.schema, SLICE_LITERAL("sys")) || binder->is_stored_text ||
        catalog->find_function == NULL ||
        catalog->find_function(catalog, &name, binder->arena, &stored) == STATUS_OK)
        return NULL;
    return function_find(
        slice_of_text(arena_printf(binder->arena, "SYS.%s", bind_text(binder, name.object))));
}

static bool has_stored_namesake(struct binder *binder, const struct ast_expr *ast) {
    const struct bind_catalog *catalog = binder->input->catalog;
    const struct ast_name name = {.schema = binder->input->database, .object = ast->call.name};
    struct bind_routine stored;
    return !binder->is_stored_text && name.schema.size > 0 && catalog->find_function != NULL &&
           catalog->find_function(catalog, &name, binder->arena, &stored) == STATUS_OK;
}

/* Binds a call that may also mean a stored function (function_is_of_vectors). */
static enum status bind_vector_call(struct binder *binder, const struct ast_expr *ast,
                                    const struct function *function, struct expr **out) {
    const bool is_distance =
        function_is_distance(function) && takes_count(function, ast->arg_count);
    struct expr **args = arena_array(binder->arena, struct expr *, ast->arg_count);
    binder->scope->distance_depth += is_distance;
    const enum status status = bind_exprs(binder, ast->args, ast->arg_count, args);
    binder->scope->distance_depth -= is_distance;
    if (status != STATUS_OK) return status;
    if (!function_vector_takes(function, args, ast->arg_count) && has_stored_namesake(binder, ast))
        return bind_stored(binder, ast, args, out);
    return call_scalar(binder, function, args, ast->arg_count, out);
}

enum status bind_call(struct binder *binder, const struct ast_expr *ast, struct expr **out) {
    const struct function *function =
        ast->call.schema.size > 0 ? NULL : function_find(ast->call.name);
    if (function == NULL) function = sys_function_of(binder, ast);
    bool is_hidden =
        function != NULL && (function->flags & FUNCTION_INTERNAL) != 0 && !binder->is_stored_text;
    if (function == NULL || is_hidden) return bind_stored(binder, ast, NULL, out);
    if (has_named_args(ast))
        return diagnostics_error(binder->diagnostics, ER_WRONG_PARAMETERS_TO_NATIVE_FCT,
                                 function_name(function));
    const struct ast_call *details = ast->call.details;
    bool has_window = details != NULL && details->window != NULL;
    bool may_have_window = function->class != FUNCTION_SCALAR;
    bool needs_window = function->class == FUNCTION_WINDOW;
    if (needs_window != has_window && !(has_window && may_have_window))
        return diagnostics_error_text(
            binder->diagnostics, ER_PARSE_ERROR,
            needs_window ? "%s needs an OVER clause"
                         : "%s is not a window function, so it cannot have an OVER clause",
            function_name(function));
    if (has_window) return bind_window_call(binder, ast, function, out);
    if (function->class == FUNCTION_AGGREGATE) return bind_aggregate(binder, ast, function, out);
    if (function_is_of_vectors(function)) return bind_vector_call(binder, ast, function, out);
    for (uint32_t i = 0; i < ast->arg_count && function->id == BUILTIN_NAME_CONST; i++)
        if (ast->args[i]->kind == AST_EXPR_COLUMN)
            return diagnostics_error(binder->diagnostics, ER_WRONG_ARGUMENTS, function->name);
    struct expr **args = arena_array(binder->arena, struct expr *, ast->arg_count);
    const bool is_any_value = function->id == BUILTIN_ANY_VALUE;
    binder->scope->any_value_depth += is_any_value;
    enum status status = bind_exprs(binder, ast->args, ast->arg_count, args);
    binder->scope->any_value_depth -= is_any_value;
    /* An ENUM or SET becomes a string, but not in the calls that ROLLUP adds to its keys. */
    if (status == STATUS_OK && is_any_value && ast->arg_count == 1 &&
        args[0]->type.member_count > 0)
        args[0] = coerce_text(binder->arena, args[0], args[0]->collation);
    return status == STATUS_OK ? call_scalar(binder, function, args, ast->arg_count, out) : status;
}

/* ---- functions with special syntax ---- */

static struct expr *negated_if(struct binder *binder, const struct ast_expr *ast,
                               struct expr *condition) {
    return ast->is_negated ? bind_negation_of(binder, condition) : condition;
}

static enum status charset_of(struct binder *binder, struct slice name, uint16_t *collation_out) {
    const struct charset *charset = charset_find_name(name);
    if (charset == NULL) {
        return diagnostics_error(binder->diagnostics, ER_UNKNOWN_CHARACTER_SET,
                                 bind_text(binder, name));
    }
    *collation_out = bind_collation_version(binder, charset->collation_default);
    return STATUS_OK;
}

/* Binds CONVERT(a USING x) and CHAR(.. USING x). */
static enum status bind_using(struct binder *binder, const struct ast_expr *ast, struct expr **args,
                              struct expr **out) {
    uint16_t collation = 0;
    struct expr *arg = args[0];
    enum status status = charset_of(binder, ast->name, &collation);
    if (status == STATUS_OK && ast->kind == AST_EXPR_CHAR_USING) {
        status = bind_function(binder, "CHAR", args, ast->arg_count, &arg);
    }
    if (status == STATUS_OK) status = bind_convert(binder, arg, collation, out);
    if (status == STATUS_OK && ast->kind == AST_EXPR_CHAR_USING)
        (*out)->coercibility = COERCE_LITERAL;
    return status;
}

static enum status bind_trim(struct binder *binder, const struct ast_expr *ast, struct expr **args,
                             struct expr **out) {
    static const char *const names[] = {
        [AST_TRIM_BOTH] = "TRIM", [AST_TRIM_LEADING] = "LTRIM", [AST_TRIM_TRAILING] = "RTRIM"};
    return bind_function(binder, names[ast->trim], args, ast->arg_count, out);
}

/* Binds a SOUNDS LIKE b as SOUNDEX(a) = SOUNDEX(b). */
static enum status bind_sounds_like(struct binder *binder, struct expr **args, struct expr **out) {
    struct expr *left, *right;
    enum status status = bind_function(binder, "SOUNDEX", &args[0], 1, &left);
    if (status == STATUS_OK) status = bind_function(binder, "SOUNDEX", &args[1], 1, &right);
    return status == STATUS_OK ? bind_compare(binder, PROGRAM_EQ, left, right, out) : status;
}

static enum status bind_unquote(struct binder *binder, struct expr **args, struct expr **out) {
    struct expr *json;
    enum status status = bind_function(binder, "JSON_EXTRACT", args, 2, &json);
    return status == STATUS_OK ? bind_function(binder, "JSON_UNQUOTE", &json, 1, out) : status;
}

/* Binds WEIGHT_STRING. AS CHAR(n) first truncates or pads the argument to n characters with spaces,
 * and AS BINARY(n) to n bytes with zeros. */
static enum status bind_weight_string(struct binder *binder, const struct ast_expr *ast,
                                      struct expr **args, struct expr **out) {
    const struct ast_type *type = ast->cast.type;
    enum status status = STATUS_OK;
    struct expr *text = args[0];
    if (type != NULL && type->kind == AST_TYPE_BINARY) {
        status = bind_convert(binder, args[0], COLLATION_BINARY, &text);
        struct expr *padded[3] = {text, bind_constant_int(binder, (int64_t)type->length),
                                  bind_constant_int(binder, 0)};
        if (status == STATUS_OK) status = bind_function(binder, "CHAR", &padded[2], 1, &padded[2]);
        if (status == STATUS_OK) status = bind_function(binder, "RPAD", padded, 3, &text);
    } else if (type != NULL) {
        struct expr *all[4] = {text, bind_constant_int(binder, 0),
                               bind_constant_int(binder, (int64_t)type->length),
                               bind_constant_int(binder, 0)};
        return bind_function(binder, "WEIGHT_STRING", all, 4, out);
    }
    return status == STATUS_OK ? bind_function(binder, "WEIGHT_STRING", &text, 1, out) : status;
}

/* Binds date arithmetic and EXTRACT as calls that take the time unit as an integer argument. */
static enum status bind_with_unit(struct binder *binder, const struct ast_expr *ast,
                                  struct expr **args, struct expr **out) {
    struct expr *unit = bind_constant_int(binder, ast->unit), *all[3] = {unit, args[0], NULL};
    switch ((enum ast_expr_kind)ast->kind) {
    case AST_EXPR_EXTRACT: return bind_function(binder, "EXTRACT", all, 2, out);
    case AST_EXPR_TIMESTAMP_ADD:
        all[2] = args[1];
        return bind_function(binder, "TIMESTAMPADD", all, 3, out);
    case AST_EXPR_TIMESTAMP_DIFF:
        all[2] = args[1];
        return bind_function(binder, "TIMESTAMPDIFF", all, 3, out);
    default: break;
    }
    bool adds = ast->kind == AST_EXPR_ADD_INTERVAL;
    struct expr *date[3] = {args[0], args[1], unit};
    return bind_function(binder, adds ? "DATE_ADD" : "DATE_SUB", date, 3, out);
}

enum status bind_call_syntax(struct binder *binder, const struct ast_expr *ast, struct expr **out) {
    struct expr **args = arena_array(binder->arena, struct expr *, ast->arg_count + 1);
    enum status status = bind_exprs(binder, ast->args, ast->arg_count, args);
    if (status != STATUS_OK) return status;
    switch ((enum ast_expr_kind)ast->kind) {
    case AST_EXPR_ADD_INTERVAL:
    case AST_EXPR_SUBTRACT_INTERVAL:
    case AST_EXPR_EXTRACT:
    case AST_EXPR_TIMESTAMP_ADD:
    case AST_EXPR_TIMESTAMP_DIFF: return bind_with_unit(binder, ast, args, out);
    case AST_EXPR_CONVERT_USING:
    case AST_EXPR_CHAR_USING: return bind_using(binder, ast, args, out);
    case AST_EXPR_TRIM: return bind_trim(binder, ast, args, out);
    case AST_EXPR_POSITION: return bind_function(binder, "LOCATE", args, 2, out);
    case AST_EXPR_GET_FORMAT:
        args[1] = args[0];
        args[0] = bind_constant_text(binder, bind_text(binder, ast->name));
        return bind_function(binder, "GET_FORMAT", args, 2, out);
    case AST_EXPR_WEIGHT_STRING: return bind_weight_string(binder, ast, args, out);
    case AST_EXPR_JSON_EXTRACT: return bind_function(binder, "JSON_EXTRACT", args, 2, out);
    case AST_EXPR_JSON_UNQUOTE: return bind_unquote(binder, args, out);
    case AST_EXPR_MEMBER_OF: return bind_function(binder, "MEMBER OF", args, 2, out);
    case AST_EXPR_CONCAT: return bind_function(binder, "CONCAT", args, ast->arg_count, out);
    case AST_EXPR_REGEXP:
        status = bind_function(binder, "REGEXP_LIKE", args, 2, out);
        if (status == STATUS_OK) *out = negated_if(binder, ast, *out);
        return status;
    case AST_EXPR_SOUNDS_LIKE: return bind_sounds_like(binder, args, out);
    default: break;
    }
    UNREACHABLE();
}
