/* information.c: information functions such as USER and CHARSET, and functions that wait.
 *
 * A function such as USER or LAST_INSERT_ID has the same value for all rows of a statement, but may
 * differ between executions. It must not be folded into a constant, because plans are cached and
 * shared.
 *
 *   (FUNCTION-INFORMATION-1) The session executes the functions that wait, such as SLEEP and
 *       GET_LOCK, through context->wait_call. This file only evaluates their arguments.
 */
#include "sql/expr/coerce.h"
#include "sql/expr/function_read.h"
#include "sql/expr/node.h"
#include "sql/expr/operand.h"

#define NAME_CHARS_MAX 288 /* The maximum length of user@host. */

/* ---- information about the session and the server ---- */

static enum status resolve_name(struct function_call *call) {
    function_set_text(call, NAME_CHARS_MAX, COLLATION_UTF8MB3_GENERAL_CI, COERCE_SYSTEM);
    return STATUS_OK;
}

static enum status eval_version(const struct expr *expr, struct eval_context *context,
                                struct value *out) {
    (void)expr;
    *out = value_of_system_text(context->facts->version);
    return STATUS_OK;
}

static enum status eval_database(const struct expr *expr, struct eval_context *context,
                                 struct value *out) {
    (void)expr;
    struct slice database = context->facts->database;
    *out = database.size == 0 ? value_null() : value_of_system_text(database);
    return STATUS_OK;
}

static enum status eval_user(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    (void)expr;
    *out = value_of_system_text(context->facts->user);
    return STATUS_OK;
}

static enum status eval_current_user(const struct expr *expr, struct eval_context *context,
                                     struct value *out) {
    (void)expr;
    *out = value_of_system_text(context->facts->current_user);
    return STATUS_OK;
}

static enum status eval_role(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    (void)expr;
    struct slice role = context->facts->role;
    *out = value_of_system_text(role.size == 0 ? SLICE_LITERAL("NONE") : role);
    return STATUS_OK;
}

static enum status eval_connection_id(const struct expr *expr, struct eval_context *context,
                                      struct value *out) {
    (void)expr;
    *out = value_of_uint(context->facts->connection_id);
    return STATUS_OK;
}

static enum status eval_found_rows(const struct expr *expr, struct eval_context *context,
                                   struct value *out) {
    (void)expr;
    *out = value_of_int((int64_t)context->facts->found_rows);
    return STATUS_OK;
}

static enum status eval_row_count(const struct expr *expr, struct eval_context *context,
                                  struct value *out) {
    (void)expr;
    *out = value_of_int(context->facts->row_count);
    return STATUS_OK;
}

/* Resolves LAST_INSERT_ID. With an argument, the function returns that value and also stores it for
 * later calls and for the client's OK packet. That side effect must not be folded away. */
static enum status resolve_last_insert_id(struct function_call *call) {
    if (call->expr->arg_count == 1) call->expr->flags |= EXPR_NOT_DETERMINISTIC;
    return function_resolve_unsigned(call);
}

static enum status eval_last_insert_id(const struct expr *expr, struct eval_context *context,
                                       struct value *out) {
    if (expr->arg_count == 0) {
        uint64_t id = context->has_last_insert_id_set ? context->last_insert_id_set
                                                      : context->facts->last_insert_id;
        *out = value_of_uint(id);
        return STATUS_OK;
    }
    struct value arg;
    uint64_t id = 0;
    enum status status = expr_eval(expr->args[0], context, &arg);
    if (status != STATUS_OK) return status;
    bool is_null = value_is_null(&arg);
    if (!is_null) status = operand_to_bits(expr->args[0], context, &arg, &id);
    if (status != STATUS_OK) return status;
    context->last_insert_id_set = id;
    context->has_last_insert_id_set = 1;
    *out = is_null ? value_null() : value_of_uint(id);
    return STATUS_OK;
}

/* ---- CHARSET, COLLATION and COERCIBILITY, which become constants during binding ---- */

static enum status rewrite_as_constant(struct function_call *call, const char *name) {
    struct column_type type = coerce_text_type(64, COLLATION_UTF8MB3_GENERAL_CI);
    *call->expr = *expr_constant(call->arena, value_of_system_text(slice_of_text(name)), &type);
    call->expr->coercibility = COERCE_SYSTEM;
    return STATUS_OK;
}

/* Returns the collation that CHARSET and COLLATION report for their argument. JSON is always
 * utf8mb4_bin. */
static uint16_t collation_of(const struct function_call *call) {
    const struct expr *arg = call->expr->args[0];
    if (arg->type.kind == COLUMN_JSON) return COLLATION_UTF8MB4_BIN;
    return arg->collation;
}

static enum status resolve_charset(struct function_call *call) {
    return rewrite_as_constant(call, collation_charset(collation_of(call))->name);
}

static enum status resolve_collation(struct function_call *call) {
    return rewrite_as_constant(call, collation_find(collation_of(call))->name);
}

static enum status resolve_coercibility(struct function_call *call) {
    struct value level = value_of_int(call->expr->args[0]->coercibility);
    struct column_type type = column_type_bigint(0);
    *call->expr = *expr_constant(call->arena, level, &type);
    call->expr->coercibility = COERCE_NUMERIC;
    return STATUS_OK;
}

/* ---- functions that wait (FUNCTION-INFORMATION-1) ---- */

static enum status eval_waiting(const struct expr *expr, struct eval_context *context,
                                struct value *out) {
    struct value args[4] = {0};
    CHECK(expr->arg_count <= ARRAY_COUNT(args));
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        enum status status = expr_eval(expr->args[i], context, &args[i]);
        if (status != STATUS_OK) return status;
    }
    if ((context->mode & EVAL_IGNORE) != 0 && expr_is_call_of(expr, BUILTIN_SLEEP) &&
        (value_is_null(&args[0]) || operand_to_double_quiet(&args[0]) < 0)) {
        *out = value_of_int(0);
        return expr_warn_or_fail(context, ER_WRONG_ARGUMENTS, "sleep");
    }
    struct waiting_call call = {
        .function = expr->function, .args = args, .arg_count = expr->arg_count};
    if (context->wait_call == NULL) {
        return diagnostics_unsupported(
            context->diagnostics, "a function that can wait, such as GET_LOCK, in this clause");
    }
    return context->wait_call(context->session, &call, out);
}

#define BENCHMARK_RUN_WORK 256 /* WAIT-7 */

/* BENCHMARK(n, expression) evaluates the expression n times and returns 0. */
static enum status eval_benchmark(const struct expr *expr, struct eval_context *context,
                                  struct value *out) {
    struct value count, ignored;
    int64_t times = 0;
    enum status status = expr_eval(expr->args[0], context, &count);
    if (status == STATUS_OK && !value_is_null(&count)) {
        status = operand_to_int(expr->args[0], context, &count, &times);
    }
    if (status != STATUS_OK) return status;
    *out = value_is_null(&count) || times < 0 ? value_null() : value_of_int(0);
    const struct arena_mark mark = arena_mark(context->arena);
    /* Temporaries can be freed after each evaluation, unless warnings live in the same arena. */
    bool may_forget = context->diagnostics->arena != context->arena;
    for (int64_t i = 0; i < times && status == STATUS_OK; i++) {
        if (arena_over_budget(context->arena)) break;
        status = expr_eval(expr->args[1], context, &ignored);
        if (may_forget) arena_release(context->arena, &mark);
        if (status == STATUS_OK) status = function_count(context, BENCHMARK_RUN_WORK);
    }
    return status;
}

#define FACT  (FUNCTION_READS_SESSION | FUNCTION_NEVER_NULL | FUNCTION_IN_DEFAULT)
#define WAITS (FUNCTION_WAITS | FUNCTION_TAKES_NULL | FUNCTION_NOT_DETERMINISTIC)

static const struct function functions[] = {
    SCALAR_FUNCTION("BENCHMARK", 2, 2, "is", FUNCTION_TAKES_NULL | FUNCTION_NOT_DETERMINISTIC,
                    function_resolve_bool, eval_benchmark),
    PURE_FUNCTION("CHARSET", 1, 1, "s", FUNCTION_TAKES_NULL, resolve_charset, NULL),
    PURE_FUNCTION("COERCIBILITY", 1, 1, "s", FUNCTION_TAKES_NULL, resolve_coercibility, NULL),
    PURE_FUNCTION("COLLATION", 1, 1, "s", FUNCTION_TAKES_NULL, resolve_collation, NULL),
    SCALAR_FUNCTION("CONNECTION_ID", 0, 0, "", FACT, function_resolve_unsigned, eval_connection_id),
    SCALAR_FUNCTION("CURRENT_ROLE", 0, 0, "", FACT, resolve_name, eval_role),
    SCALAR_FUNCTION("CURRENT_USER", 0, 0, "", FACT, resolve_name, eval_current_user,
                    .id = BUILTIN_CURRENT_USER),
    SCALAR_FUNCTION("DATABASE", 0, 0, "",
                    FUNCTION_READS_SESSION | FUNCTION_ALWAYS_NULLABLE | FUNCTION_IN_DEFAULT,
                    resolve_name, eval_database),
    SCALAR_FUNCTION("FOUND_ROWS", 0, 0, "", FACT, function_resolve_int, eval_found_rows),
    SCALAR_FUNCTION("GET_LOCK", 2, 2, "si", WAITS | FUNCTION_ALWAYS_NULLABLE | FUNCTION_NAMED_LOCK,
                    function_resolve_bool, eval_waiting, .id = BUILTIN_GET_LOCK),
    SCALAR_FUNCTION("IS_FREE_LOCK", 1, 1, "s",
                    WAITS | FUNCTION_ALWAYS_NULLABLE | FUNCTION_NAMED_LOCK, function_resolve_bool,
                    eval_waiting, .id = BUILTIN_IS_FREE_LOCK),
    SCALAR_FUNCTION("IS_USED_LOCK", 1, 1, "s",
                    WAITS | FUNCTION_ALWAYS_NULLABLE | FUNCTION_NAMED_LOCK,
                    function_resolve_unsigned, eval_waiting, .id = BUILTIN_IS_USED_LOCK),
    SCALAR_FUNCTION("LAST_INSERT_ID", 0, 1, "i", FUNCTION_READS_SESSION | FUNCTION_TAKES_NULL,
                    resolve_last_insert_id, eval_last_insert_id),
    SCALAR_FUNCTION("MASTER_POS_WAIT", 2, 4, "siis", WAITS | FUNCTION_ALWAYS_NULLABLE,
                    function_resolve_int, eval_waiting, .id = BUILTIN_SOURCE_POS_WAIT),
    SCALAR_FUNCTION("RELEASE_ALL_LOCKS", 0, 0, "", WAITS | FUNCTION_NAMED_LOCK,
                    function_resolve_unsigned, eval_waiting, .id = BUILTIN_RELEASE_ALL_LOCKS),
    SCALAR_FUNCTION("RELEASE_LOCK", 1, 1, "s",
                    WAITS | FUNCTION_ALWAYS_NULLABLE | FUNCTION_NAMED_LOCK, function_resolve_bool,
                    eval_waiting, .id = BUILTIN_RELEASE_LOCK),
    SCALAR_FUNCTION("ROW_COUNT", 0, 0, "", FACT, function_resolve_int, eval_row_count),
    SCALAR_FUNCTION("SCHEMA", 0, 0, "",
                    FUNCTION_READS_SESSION | FUNCTION_ALWAYS_NULLABLE | FUNCTION_IN_DEFAULT,
                    resolve_name, eval_database),
    SCALAR_FUNCTION("SESSION_USER", 0, 0, "", FACT, resolve_name, eval_user),
    SCALAR_FUNCTION("SLEEP", 1, 1, "f", WAITS, function_resolve_bool, eval_waiting,
                    .id = BUILTIN_SLEEP),
    SCALAR_FUNCTION("SOURCE_POS_WAIT", 2, 4, "siis", WAITS | FUNCTION_ALWAYS_NULLABLE,
                    function_resolve_int, eval_waiting, .id = BUILTIN_SOURCE_POS_WAIT),
    SCALAR_FUNCTION("SYSTEM_USER", 0, 0, "", FACT, resolve_name, eval_user),
    SCALAR_FUNCTION("USER", 0, 0, "", FACT, resolve_name, eval_user),
    SCALAR_FUNCTION("VERSION", 0, 0, "", FACT, resolve_name, eval_version),
    SCALAR_FUNCTION("WAIT_FOR_EXECUTED_GTID_SET", 1, 2, "sf", WAITS | FUNCTION_ALWAYS_NULLABLE,
                    function_resolve_bool, eval_waiting, .id = BUILTIN_WAIT_FOR_EXECUTED_GTID_SET),
};
const struct function_list function_information = {functions, ARRAY_COUNT(functions)};
