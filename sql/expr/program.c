/* program.c: compiles expressions into the register programs that shards run (pushdown).
 *
 * A node can be pushed down if the program format has its operation, and its leaves are columns of
 * the one table or statement constants. A constant subtree becomes a single parameter, whatever it
 * contains. The SQL daemon evaluates the parameters once per execution.
 *
 *   - Instructions that were emitted before a STATUS_UNSUPPORTED stay in the builder as dead code.
 *     They take space, but do not change the result.
 *   (EXPR-PROGRAM-1) AND and OR short-circuit, as they do in the SQL daemon. An operand that could
 *       fail, for example by overflow, is not computed once the result is decided.
 *   (EXPR-PROGRAM-2) A subquery with several rows is an error only if a row reaches it. It is then
 *       sent as NULL, after an addition that overflows, which the SQL daemon reports as 1242.
 */
#include "sql/expr/node.h"

#include <math.h>

#include "base/grow.h"
#include "row/json/json_path.h"
#include "sql/expr/coerce.h"
#include "sql/expr/deferred.h"
#include "sql/expr/function.h"
#include "sql/expr/operand.h"

/* The longest IN list that is pushed down. A longer one would enlarge every request, so the SQL
 * daemon hashes it (in_set.c). */
#define LIST_PUSHED_MAX    256
#define MEMBERS_PUSHED_MAX 32 /* A shard tries the members of an ENUM one by one. */
/* The longest string type that a pushed-down function may scan. It is limited because a shard
 * cannot yield within a row. */
#define TEXT_BYTES_SHORT 65536
/* A new parameter is compared with only this many earlier ones to find a duplicate, because a
 * condition may have thousands. */
#define DUPLICATE_SEARCH_MAX 64u

static enum status emit(const struct expr *expr, struct expr_program *program,
                        program_operand *operand_out);

/* Returns whether the expression has one value for the whole execution, so that it can be sent to
 * the shards as a parameter of the pushed-down program. */
static bool is_parameter(const struct expr *expr, const struct expr_program *program) {
    bool is_filled = expr->kind == EXPR_SLOT && program->filled != NULL &&
                     (program->filled[expr->slot / 64] >> expr->slot % 64 & 1) != 0;
    if (is_filled) return true;
    return (expr->flags & EXPR_STATEMENT_CONSTANT) != 0 &&
           (expr->flags & (EXPR_NOT_DETERMINISTIC | EXPR_WAITS)) == 0;
}

static program_operand parameter_of(struct expr *expr, struct expr_program *program) {
    if (program->parameter_count == PROGRAM_PARAM_COUNT_MAX) {
        program->builder->too_large = true;
        return operand_param(0);
    }
    uint32_t from = program->parameter_count - MIN(program->parameter_count, DUPLICATE_SEARCH_MAX);
    for (uint32_t i = from; i < program->parameter_count; i++) {
        if (expr_equal(program->parameters[i], expr)) return operand_param(i);
    }
    program->parameters = array_grow(program->arena, program->parameters, program->parameter_count,
                                     &program->parameter_capacity, sizeof *program->parameters);
    program->parameters[program->parameter_count] = expr;
    return operand_param(program->parameter_count++);
}

/* Adds the items of an IN list as consecutive parameters, and returns the position of the first. */
static uint32_t parameters_of_list(const struct expr *expr, struct expr_program *program) {
    uint32_t first = program->parameter_count;
    for (uint32_t i = 1; i < expr->arg_count; i++) {
        struct expr *own = arena_new(program->arena, struct expr);
        *own = *expr->args[i];
        /* The flag keeps parameter_of from reusing an equal parameter, so the items stay
         * consecutive. */
        own->flags |= EXPR_NOT_DETERMINISTIC;
        parameter_of(own, program);
    }
    return first;
}

bool expr_is_joined(const struct expr *column, const struct expr_program *program) {
    if (program->joined == NULL || column->eval != expr_eval_slot || column->is_computed ||
        column->table == NULL || column->places != PLACES_OF_TYPE)
        return false;
    return (program->joined[column->slot / 64] >> column->slot % 64 & 1) != 0;
}

program_operand expr_joined_operand(const struct expr *column, struct expr_program *program) {
    for (uint32_t i = 0; i < program->parameter_count; i++) {
        const struct expr *parameter = program->parameters[i];
        if (expr_is_joined_parameter(parameter) && parameter->slot == column->slot)
            return operand_param(i);
    }
    struct expr *own = arena_new(program->arena, struct expr);
    *own = *column;
    own->eval = NULL;
    own->flags |= EXPR_NOT_DETERMINISTIC; /* It equals no other parameter. */
    return parameter_of(own, program);
}

static enum status emit_column(const struct expr *expr, struct expr_program *program,
                               program_operand *operand_out) {
    if (expr_is_joined(expr, program)) {
        *operand_out = expr_joined_operand(expr, program);
        return STATUS_OK;
    }
    if (expr->table != program->table || expr->is_computed) return STATUS_UNSUPPORTED;
    /* Converting a TIMESTAMP to local time needs the session's time zone, which shards lack. */
    if (expr->eval == expr_eval_timestamp) return STATUS_UNSUPPORTED;
    *operand_out = operand_column(expr->column);
    return STATUS_OK;
}

/* Compiles an operand whose truth value is needed. Parsing a string may fail (OPERAND-2). */
static enum status emit_truth(const struct expr *expr, struct expr_program *program,
                              program_operand *operand_out) {
    return coerce_is_text(expr) ? STATUS_UNSUPPORTED : emit(expr, program, operand_out);
}

/* Compiles AND or OR with short-circuit jumps (EXPR-PROGRAM-1). A register holds the truth value so
 * far, and each further operand is skipped once that value decides the result. */
static enum status emit_logic(const struct expr *expr, struct expr_program *program,
                              program_operand *operand_out) {
    struct program_builder *builder = program->builder;
    bool is_and = expr->kind == EXPR_AND;
    uint32_t *jumps = arena_array(program->arena, uint32_t, expr->arg_count);
    program_operand result = program_new_register(builder), operand;
    enum status status = emit_truth(expr->args[0], program, &operand);
    if (status != STATUS_OK) return status;
    program_emit_move(builder, result, program_emit_logic(builder, PROGRAM_AND, operand, operand));
    for (uint32_t i = 1; i < expr->arg_count; i++) {
        jumps[i] = program_emit_jump(builder, is_and ? PROGRAM_JUMP_IF_FALSE : PROGRAM_JUMP_IF_TRUE,
                                     result);
        status = emit_truth(expr->args[i], program, &operand);
        if (status != STATUS_OK) return status;
        operand = program_emit_logic(builder, is_and ? PROGRAM_AND : PROGRAM_OR, result, operand);
        program_emit_move(builder, result, operand);
    }
    for (uint32_t i = 1; i < expr->arg_count; i++) program_patch_jump(builder, jumps[i]);
    *operand_out = result;
    return STATUS_OK;
}

/* Compiles the first two arguments of a node. */
static enum status emit_two(const struct expr *expr, struct expr_program *program,
                            program_operand operands_out[2]) {
    enum status status = emit(expr->args[0], program, &operands_out[0]);
    return status == STATUS_OK ? emit(expr->args[1], program, &operands_out[1]) : status;
}

static program_operand negated_if(const struct expr *expr, struct program_builder *builder,
                                  program_operand truth) {
    bool is_negated = (expr->flags & EXPR_IS_NEGATED) != 0;
    return is_negated ? program_emit_unary(builder, PROGRAM_NOT, truth) : truth;
}

struct jumps {
    enum program_op op;
    uint32_t *items; /* emitted jumps that will all get the same target */
    uint32_t count, capacity;
};

static void jumps_add(struct jumps *jumps, struct expr_program *program, program_operand operand) {
    jumps->items = array_grow(program->arena, jumps->items, jumps->count, &jumps->capacity,
                              sizeof *jumps->items);
    jumps->items[jumps->count++] = program_emit_jump(program->builder, jumps->op, operand);
}

static void jumps_land(const struct jumps *jumps, struct program_builder *builder) {
    for (uint32_t i = 0; i < jumps->count; i++) program_patch_jump(builder, jumps->items[i]);
}

/* Compiles argument `place` of an operator, whose value so far is in *operand_io. If it stops at
 * NULL, a jump in `nulls` skips the rest, which leaves NULL in the result's register (EVAL-2). */
static enum status emit_after(const struct expr *expr, uint32_t place, struct expr_program *program,
                              struct jumps *nulls, program_operand *operand_io) {
    const struct expr *arg = expr->args[place];
    const bool may_be_null = place > 1 || (expr->args[0]->flags & EXPR_NULLABLE) != 0;
    nulls->op = PROGRAM_JUMP_IF_NULL;
    if (may_be_null && expr_stops_at_null(expr) && arg->kind != EXPR_COLUMN &&
        (arg->flags & EXPR_STATEMENT_CONSTANT) == 0)
        jumps_add(nulls, program, *operand_io);
    return emit(arg, program, operand_io);
}

/* ---- operations that depend on the values of parameters ---- */

static bool is_zero(const struct value *value) {
    return !value_is_null(value) && operand_to_double_quiet(value) == 0;
}

/* Returns whether a shard can follow the JSON path. It converts no character set. */
static bool is_simple_path(const struct value *value, struct arena *arena) {
    if (value->kind != VALUE_STRING) return value_is_null(value);
    const struct slice text = value_slice(value);
    struct json_path path;
    size_t bad_at;
    return text.size <= TEXT_BYTES_SHORT &&
           (collation_charset(value->collation)->id == CHARSET_UTF8MB4 ||
            charset_check(CHARSET_ASCII, text) == text.size) &&
           json_path_parse(text, arena, &path, &bad_at) == STATUS_OK && !path.is_wild;
}

bool expr_guard_fails(const struct expr *expr, struct eval_context *eval) {
    for (uint32_t i = 1; i < expr->arg_count && eval != NULL; i++) {
        struct value operand;
        if (expr_eval(expr->args[i], eval, &operand) != STATUS_OK) return false;
        if (expr->kind == EXPR_LIKE)
            return operand.kind == VALUE_STRING &&
                   collation_like_is_slow(expr->collation, value_slice(&operand), expr->operation);
        if (expr->kind == EXPR_CALL) return !is_simple_path(&operand, eval->arena);
        if (is_zero(&operand)) return true;
    }
    return false;
}

/* Returns whether a guard can read the operand. A slot is filled only while the plan runs. */
static bool is_known_early(const struct expr *operand, const struct expr_program *program) {
    return operand->kind != EXPR_SLOT && is_parameter(operand, program);
}

/* Adds the operation to the guards, and returns whether it may be pushed down now. */
static bool guard_passes(const struct expr *expr, struct expr_guards *guards) {
    bool is_known = false;
    for (uint32_t i = 0; i < guards->count; i++) is_known |= guards->items[i] == expr;
    if (!is_known && guards->count == EXPR_GUARDS_MAX) return false;
    if (!is_known) guards->items[guards->count++] = expr;
    return !expr_guard_fails(expr, guards->eval);
}

static bool is_like_pushed(const struct expr *like, const struct expr_program *program) {
    if (program->guards == NULL || column_type_bytes_max(&like->args[0]->type) <= TEXT_BYTES_SHORT)
        return true;
    return is_known_early(like->args[1], program) && guard_passes(like, program->guards);
}

/* Returns whether the node may divide by zero. Shards do not report that, but it must give a
 * warning, or an error in a strict statement. */
static bool may_divide_by_zero(const struct expr *expr, const struct expr_program *program) {
    if (expr->kind != EXPR_ARITHMETIC) return false;
    enum arithmetic_op op = (enum arithmetic_op)expr->operation;
    if (op != ARITHMETIC_DIV && op != ARITHMETIC_INT_DIV && op != ARITHMETIC_MOD) return false;
    bool needs_guard = false;
    for (uint32_t i = 1; i < expr->arg_count; i++) {
        const struct expr *divisor = expr->args[i];
        if (!is_known_early(divisor, program)) return true;
        needs_guard |= divisor->kind != EXPR_CONSTANT || is_zero(&divisor->value);
    }
    return needs_guard && program->guards != NULL && !guard_passes(expr, program->guards);
}

/* ---- other operations ---- */

/* Returns whether comparing the operand may need a tolerance (COERCE-4). */
static bool needs_tolerance(const struct expr *arg, const struct expr_program *program) {
    return coerce_is_fixed_real(arg) && arg->kind != EXPR_COLUMN && !is_parameter(arg, program);
}

/* Evaluates to half a unit of the last decimal of the node's type or of its argument, or to NULL if
 * the argument has no fixed scale. */
static enum status eval_tolerance(const struct expr *expr, struct eval_context *context,
                                  struct value *out) {
    const enum status status = expr_eval(expr->args[0], context, out);
    if (status != STATUS_OK) return status;
    const uint8_t scale = MAX(expr->type.scale, out->scale);
    *out = scale < SCALE_NOT_FIXED ? value_of_double(0.5 / pow(10, scale)) : value_null();
    return STATUS_OK;
}

/* Returns the tolerance for comparing arithmetic with a constant. Returns NULL for other operands,
 * whose scale may depend on the row. */
static struct expr *tolerance_of(const struct expr *compare, const struct expr_program *program) {
    const uint32_t place = is_known_early(compare->args[0], program) ? 0 : 1;
    struct expr *constant = compare->args[place], *computed = compare->args[1 - place];
    if (computed->kind != EXPR_ARITHMETIC || computed->type.scale >= DECIMAL_SCALE_MAX ||
        !is_known_early(constant, program) || !column_kind_is_numeric(constant->type.kind))
        return NULL;
    struct expr *tolerance = expr_new(program->arena, EXPR_CAST, 1);
    tolerance->args[0] = constant;
    tolerance->type = computed->type;
    tolerance->eval = eval_tolerance;
    tolerance->flags = constant->flags | EXPR_NOT_DETERMINISTIC; /* It equals no other parameter. */
    return tolerance;
}

/* Compiles `a op b` as `a op IF(ABS(a - b) < tolerance, a, b)`, because shards compare exactly. */
static enum status emit_tolerant(const struct expr *expr, struct expr_program *program,
                                 program_operand *operand_out) {
    struct program_builder *builder = program->builder;
    struct expr *tolerance = tolerance_of(expr, program);
    program_operand operands[2];
    const enum status status =
        tolerance == NULL ? STATUS_UNSUPPORTED : emit_two(expr, program, operands);
    if (status != STATUS_OK) return status;
    const program_operand limit = parameter_of(tolerance, program);
    const program_operand right = program_new_register(builder);
    program_emit_move(builder, right, operands[1]);
    uint32_t jumps[3] = {program_emit_jump(builder, PROGRAM_JUMP_UNLESS_TRUE, limit)};
    for (uint32_t i = 0; i < 2; i++) {
        const program_operand gap =
            program_emit_arithmetic(builder, ARITHMETIC_SUB, operands[i], operands[1 - i]);
        const program_operand is_near =
            program_emit_compare(builder, PROGRAM_LT, gap, limit, expr->collation);
        jumps[i + 1] = program_emit_jump(builder, PROGRAM_JUMP_UNLESS_TRUE, is_near);
    }
    program_emit_move(builder, right, operands[0]);
    for (uint32_t i = 0; i < ARRAY_COUNT(jumps); i++) program_patch_jump(builder, jumps[i]);
    *operand_out = program_emit_compare(builder, (enum program_op)expr->operation, operands[0],
                                        right, expr->collation);
    return STATUS_OK;
}

static program_operand emit_step(const struct expr *expr, struct program_builder *builder,
                                 program_operand left, program_operand right) {
    if (expr->kind == EXPR_COMPARE)
        return program_emit_compare(builder, (enum program_op)expr->operation, left, right,
                                    expr->collation);
    if (expr->kind == EXPR_XOR) return program_emit_logic(builder, PROGRAM_XOR, left, right);
    if (expr->kind == EXPR_LIKE)
        return negated_if(
            expr, builder,
            program_emit_like(builder, left, right, expr->collation, expr->operation));
    return program_emit_arithmetic(builder, (enum arithmetic_op)expr->operation, left, right);
}

/* Compiles a binary operator, or a chain of arithmetic from left to right. */
static enum status emit_binary(const struct expr *expr, struct expr_program *program,
                               program_operand *operand_out) {
    if (may_divide_by_zero(expr, program)) return STATUS_UNSUPPORTED;
    if (expr->kind == EXPR_COMPARE &&
        (needs_tolerance(expr->args[0], program) || needs_tolerance(expr->args[1], program)))
        return emit_tolerant(expr, program, operand_out);
    /* Shards need the escape character as a constant. */
    if (expr->kind == EXPR_LIKE && expr->arg_count > 2) return STATUS_UNSUPPORTED;
    if (expr->kind == EXPR_LIKE && !is_like_pushed(expr, program)) return STATUS_UNSUPPORTED;
    struct jumps nulls = {0};
    enum status status = emit(expr->args[0], program, operand_out);
    for (uint32_t i = 1; i < expr->arg_count && status == STATUS_OK; i++) {
        const program_operand left = *operand_out;
        status = emit_after(expr, i, program, &nulls, operand_out);
        if (status == STATUS_OK)
            *operand_out = emit_step(expr, program->builder, left, *operand_out);
    }
    jumps_land(&nulls, program->builder);
    return status;
}

static enum status emit_in(const struct expr *expr, struct expr_program *program,
                           program_operand *operand_out) {
    program_operand needle;
    if (expr->arg_count > LIST_PUSHED_MAX) return STATUS_UNSUPPORTED;
    for (uint32_t i = 1; i < expr->arg_count; i++) {
        if ((expr->args[i]->flags & EXPR_STATEMENT_CONSTANT) == 0) return STATUS_UNSUPPORTED;
    }
    enum status status = emit(expr->args[0], program, &needle);
    if (status != STATUS_OK) return status;
    struct program_in_list list = {.first_param = parameters_of_list(expr, program),
                                   .count = expr->arg_count - 1,
                                   .collation = expr->collation};
    *operand_out =
        negated_if(expr, program->builder, program_emit_in(program->builder, needle, &list));
    return STATUS_OK;
}

static enum status emit_between(const struct expr *expr, struct expr_program *program,
                                program_operand *operand_out) {
    struct program_builder *builder = program->builder;
    program_operand operands[3];
    struct jumps nulls = {0};
    enum status status = emit(expr->args[0], program, &operands[0]);
    for (uint32_t i = 1; i < 3 && status == STATUS_OK; i++) {
        operands[i] = operands[0];
        status = emit_after(expr, i, program, &nulls, &operands[i]);
    }
    if (status != STATUS_OK) return status;
    program_operand low =
        program_emit_compare(builder, PROGRAM_GE, operands[0], operands[1], expr->collation);
    program_operand high =
        program_emit_compare(builder, PROGRAM_LE, operands[0], operands[2], expr->collation);
    *operand_out = negated_if(expr, builder, program_emit_logic(builder, PROGRAM_AND, low, high));
    jumps_land(&nulls, builder);
    return STATUS_OK;
}

static enum program_op unary_op(const struct expr *expr) {
    bool is_negated = (expr->flags & EXPR_IS_NEGATED) != 0;
    switch ((enum expr_kind)expr->kind) {
    case EXPR_IS_NULL: return is_negated ? PROGRAM_IS_NOT_NULL : PROGRAM_IS_NULL;
    case EXPR_IS_TRUE: return PROGRAM_IS_TRUE;
    case EXPR_IS_FALSE: return PROGRAM_IS_FALSE;
    case EXPR_NOT: return PROGRAM_NOT;
    case EXPR_NEGATE: return PROGRAM_NEGATE;
    case EXPR_BIT_NOT: return PROGRAM_BIT_NOT;
    default: break;
    }
    UNREACHABLE();
}

static enum status emit_unary(const struct expr *expr, struct expr_program *program,
                              program_operand *operand_out) {
    program_operand operand;
    enum status status = expr->kind == EXPR_IS_NULL ? emit(expr->args[0], program, &operand)
                                                    : emit_truth(expr->args[0], program, &operand);
    if (status != STATUS_OK) return status;
    operand = program_emit_unary(program->builder, unary_op(expr), operand);
    bool is_test = expr->kind == EXPR_IS_TRUE || expr->kind == EXPR_IS_FALSE;
    *operand_out = is_test ? negated_if(expr, program->builder, operand) : operand;
    return STATUS_OK;
}

/* Returns whether value_convert on a shard gives the same result as this cast in the SQL daemon. It
 * does for implicit casts of numbers to DECIMAL or DOUBLE, and between character sets. Shards know
 * neither ENUM member names nor the session's time settings. */
static bool is_cast_pushable(const struct expr *expr) {
    const struct column_type *from = &expr->args[0]->type;
    if ((expr->flags & EXPR_WARNS) != 0) return false; /* OPERAND-2 */
    if (expr->type.kind == COLUMN_DOUBLE || expr->type.kind == COLUMN_DECIMAL) {
        return column_kind_is_numeric(from->kind);
    }
    bool is_text = column_kind_is_text(expr->type.kind) && column_kind_is_text(from->kind);
    return is_text && expr->operation == CAST_QUIET;
}

/* Compiles the cast of an ENUM column to text as a choice among its names, which shards lack. */
static enum status emit_member_name(const struct expr *cast, struct expr_program *program,
                                    program_operand *operand_out) {
    struct program_builder *builder = program->builder;
    const struct column_type *type = &cast->args[0]->type;
    program_operand member;
    uint32_t jumps[MEMBERS_PUSHED_MAX + 1];
    if (type->member_count > MEMBERS_PUSHED_MAX) return STATUS_UNSUPPORTED;
    if (emit(cast->args[0], program, &member) != STATUS_OK) return STATUS_UNSUPPORTED;
    *operand_out = program_new_register(builder);
    for (struct value each = {.kind = VALUE_ENUM}; each.u <= type->member_count; each.u++) {
        struct expr *name = expr_copy(program->arena, cast);
        name->args[0] = expr_constant(program->arena, each, type);
        const program_operand number = parameter_of(name->args[0], program);
        name = expr_fold(program->arena, name);
        if (name->kind != EXPR_CONSTANT) return STATUS_UNSUPPORTED;
        program_emit_move(builder, *operand_out, parameter_of(name, program));
        const program_operand is_it =
            program_emit_compare(builder, PROGRAM_EQ, member, number, COLLATION_BINARY);
        jumps[each.u] = program_emit_jump(builder, PROGRAM_JUMP_IF_TRUE, is_it);
    }
    program_emit_move(builder, *operand_out, member); /* Only NULL equals no number. */
    for (uint32_t i = 0; i <= type->member_count; i++) program_patch_jump(builder, jumps[i]);
    return STATUS_OK;
}

static enum status emit_cast(const struct expr *expr, struct expr_program *program,
                             program_operand *operand_out) {
    if (expr->args[0]->kind == EXPR_COLUMN && expr->args[0]->type.kind == COLUMN_ENUM &&
        expr->operation == CAST_QUIET && column_kind_is_text(expr->type.kind))
        return emit_member_name(expr, program, operand_out);
    if (expr->operation >= CAST_STORED || !is_cast_pushable(expr)) return STATUS_UNSUPPORTED;
    program_operand operand;
    enum status status = emit(expr->args[0], program, &operand);
    const struct column_type type = expr_cast_target(expr);
    if (status == STATUS_OK) *operand_out = program_emit_cast(program->builder, operand, &type);
    return status;
}

/* Compiles COALESCE: each argument is moved into the result register, and a non-NULL result jumps
 * to the end. */
static enum status emit_coalesce(const struct expr *expr, struct expr_program *program,
                                 program_operand *operand_out) {
    struct program_builder *builder = program->builder;
    uint32_t *jumps = arena_array(program->arena, uint32_t, expr->arg_count);
    program_operand result = program_new_register(builder), operand;
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        if (i > 0) jumps[i] = program_emit_jump(builder, PROGRAM_JUMP_IF_NOT_NULL, result);
        enum status status = emit(expr->args[i], program, &operand);
        if (status != STATUS_OK) return status;
        program_emit_move(builder, result, operand);
    }
    for (uint32_t i = 1; i < expr->arg_count; i++) program_patch_jump(builder, jumps[i]);
    *operand_out = result;
    return STATUS_OK;
}

static enum status emit_choice(const struct expr *expr, struct expr_program *program,
                               program_operand result) {
    program_operand operand;
    enum status status = emit(expr, program, &operand);
    if (status == STATUS_OK) program_emit_move(program->builder, result, operand);
    return status;
}

/* Compiles CASE: a WHEN that is not true jumps to the next one, and each THEN sets the result
 * register and jumps to the end. */
static enum status emit_case(const struct expr *expr, struct expr_program *program,
                             program_operand *operand_out) {
    struct program_builder *builder = program->builder;
    uint32_t *done = arena_array(program->arena, uint32_t, expr->arg_count);
    program_operand result = program_new_register(builder), when;
    uint32_t branch_count = expr->arg_count / 2;
    enum status status;
    CHECK(expr->arg_count % 2 == 1); /* The binder gives every CASE an ELSE. */
    for (uint32_t i = 0; i < branch_count; i++) {
        status = expr->eval == expr_eval_if ? expr_to_condition(expr->args[0], program, &when)
                                            : emit_truth(expr->args[2 * i], program, &when);
        if (status != STATUS_OK) return status;
        uint32_t next = program_emit_jump(builder, PROGRAM_JUMP_UNLESS_TRUE, when);
        status = emit_choice(expr->args[2 * i + 1], program, result);
        if (status != STATUS_OK) return status;
        done[i] = program_emit_jump(builder, PROGRAM_JUMP, OPERAND_NONE);
        program_patch_jump(builder, next);
    }
    status = emit_choice(expr->args[expr->arg_count - 1], program, result);
    for (uint32_t i = 0; i < branch_count; i++) program_patch_jump(builder, done[i]);
    *operand_out = result;
    return status;
}

/* Compiles a string function such as LEFT or UPPER. A change of case needs a short type, because it
 * always reads the whole string, and a shard cannot yield within a row. */
static enum status emit_text(const struct expr *expr, struct expr_program *program,
                             program_operand *operand_out) {
    const enum program_op op = (enum program_op)expr->function->kind;
    const struct column_type *type = &expr->args[0]->type;
    const bool changes_case = op == PROGRAM_LOWER || op == PROGRAM_UPPER;
    if (!column_kind_is_string(type->kind) || expr->arg_count > 3 ||
        (changes_case && column_type_bytes_max(type) > TEXT_BYTES_SHORT))
        return STATUS_UNSUPPORTED;
    uint16_t collation = op == PROGRAM_LENGTH ? expr->collation : expr->type.collation;
    if (op == PROGRAM_LENGTH && program->format_level < FORMAT_LEVEL_0_12)
        return STATUS_UNSUPPORTED;
    if (op == PROGRAM_LENGTH && expr->function->variant == LENGTH_IN_BYTES) {
        if (charset_is_recoded(collation_charset(collation)->id)) return STATUS_UNSUPPORTED;
        collation = COLLATION_BINARY;
    }
    program_operand operands[3] = {OPERAND_NONE, OPERAND_NONE, OPERAND_NONE};
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        bool is_read = i == 0 || column_kind_is_integer(expr->args[i]->type.kind);
        enum status status =
            is_read ? emit(expr->args[i], program, &operands[i]) : STATUS_UNSUPPORTED;
        if (status != STATUS_OK) return status;
    }
    const struct program_text text = {op, operands[0], operands[1], operands[2], collation};
    *operand_out = program_emit_text(program->builder, &text);
    return STATUS_OK;
}

/* Compiles a function such as YEAR on a DATE or DATETIME. A string argument is not pushed down,
 * because parsing it depends on the session. */
static enum status emit_date_part(const struct expr *expr, struct expr_program *program,
                                  program_operand *operand_out) {
    uint8_t kind = expr->args[0]->type.kind;
    if (kind != COLUMN_DATE && kind != COLUMN_DATETIME) return STATUS_UNSUPPORTED;
    program_operand date;
    enum status status = emit(expr->args[0], program, &date);
    if (status != STATUS_OK) return status;
    *operand_out =
        program_emit_unary(program->builder, (enum program_op)expr->function->kind, date);
    return STATUS_OK;
}

static enum status emit_distance(const struct expr *expr, struct expr_program *program,
                                 program_operand *operand_out) {
    program_operand vectors[2], metric;
    enum status status = emit_two(expr, program, vectors);
    if (status == STATUS_OK) status = emit(expr->args[2], program, &metric);
    if (status == STATUS_OK)
        *operand_out = program_emit_distance(program->builder, vectors[0], vectors[1], metric);
    return status;
}

static bool is_path_pushed(const struct expr *call, const struct expr_program *program) {
    const struct expr *path = call->args[1];
    if (path->kind == EXPR_CONSTANT) return is_simple_path(&path->value, program->arena);
    return path->kind == EXPR_PARAMETER && is_parameter(path, program) &&
           (program->guards == NULL || guard_passes(call, program->guards));
}

/* Compiles JSON_EXTRACT, JSON_UNQUOTE or JSON_LENGTH of a JSON column or of a part of one. */
static enum status emit_json(const struct expr *expr, struct expr_program *program,
                             program_operand *operand_out) {
    const enum program_json result = (enum program_json)expr->function->variant;
    if (result == PROGRAM_JSON_TEXT && expr_is_call_of(expr->args[0], BUILTIN_JSON_EXTRACT))
        expr = expr->args[0];
    const struct expr *document = expr->args[0];
    /* The planner checks no guards for assignments. */
    if (program->builder->section == SECTION_ASSIGN || program->format_level < FORMAT_LEVEL_0_12 ||
        document->type.kind != COLUMN_JSON || expr->arg_count > 2 ||
        (document->kind != EXPR_COLUMN && document->kind != EXPR_CALL) ||
        (expr->arg_count == 2 && !is_path_pushed(expr, program)))
        return STATUS_UNSUPPORTED;
    const enum status status = emit(document, program, operand_out);
    if (status != STATUS_OK) return status;
    const program_operand path =
        expr->arg_count == 2 ? parameter_of(expr->args[1], program) : OPERAND_NONE;
    *operand_out = program_emit_json(program->builder, result, *operand_out, path);
    return STATUS_OK;
}

static enum status emit_call(const struct expr *expr, struct expr_program *program,
                             program_operand *operand_out) {
    bool is_known = expr->function->class == FUNCTION_SCALAR && expr->function->kind != 0;
    if (!is_known) return STATUS_UNSUPPORTED;
    if (function_is_distance(expr->function)) return emit_distance(expr, program, operand_out);
    if (expr->function->kind == PROGRAM_JSON) return emit_json(expr, program, operand_out);
    const bool is_date_part =
        expr->function->kind >= PROGRAM_YEAR && expr->function->kind <= PROGRAM_DATE;
    return is_date_part ? emit_date_part(expr, program, operand_out)
                        : emit_text(expr, program, operand_out);
}

static enum status emit_operation(const struct expr *expr, struct expr_program *program,
                                  program_operand *operand_out) {
    bool is_of_bytes = (expr->kind == EXPR_ARITHMETIC || expr->kind == EXPR_BIT_NOT) &&
                       column_kind_is_string(expr->type.kind);
    if (is_of_bytes || expr->places != PLACES_OF_TYPE) return STATUS_UNSUPPORTED;
    switch ((enum expr_kind)expr->kind) {
    case EXPR_COLUMN: return emit_column(expr, program, operand_out);
    case EXPR_AND:
    case EXPR_OR: return emit_logic(expr, program, operand_out);
    case EXPR_XOR:
        if (expr->arg_count != 2 || coerce_is_text(expr->args[0]) || coerce_is_text(expr->args[1]))
            return STATUS_UNSUPPORTED;
        return emit_binary(expr, program, operand_out);
    case EXPR_COMPARE:
    case EXPR_LIKE:
    case EXPR_ARITHMETIC: return emit_binary(expr, program, operand_out);
    case EXPR_IN: return emit_in(expr, program, operand_out);
    case EXPR_BETWEEN: return emit_between(expr, program, operand_out);
    case EXPR_IS_NULL:
    case EXPR_IS_TRUE:
    case EXPR_IS_FALSE:
    case EXPR_NOT:
    case EXPR_NEGATE:
    case EXPR_BIT_NOT: return emit_unary(expr, program, operand_out);
    case EXPR_CAST: return emit_cast(expr, program, operand_out);
    case EXPR_CASE: return emit_case(expr, program, operand_out);
    case EXPR_CALL: return emit_call(expr, program, operand_out);
    case EXPR_COALESCE: return emit_coalesce(expr, program, operand_out);
    default: return STATUS_UNSUPPORTED;
    }
}

/* The two parameters of a subquery differ in `operation` (EXPR-PROGRAM-2). */
enum { SUBQUERY_VALUE = 2, SUBQUERY_ADDEND };

static enum status eval_subquery_parameter(const struct expr *expr, struct eval_context *context,
                                           struct value *out) {
    *out = context->slots[expr->slot];
    const enum status status =
        value_is_deferred(out) ? context->read_deferred(context->executor, expr, out) : STATUS_OK;
    const bool has_several = status == STATUS_TOO_LARGE && context->diagnostics->error.number == 0;
    if (has_several) *out = value_null();
    if (expr->operation == SUBQUERY_ADDEND) *out = value_of_int(has_several ? INT64_MAX : 0);
    return has_several ? STATUS_OK : status;
}

static program_operand subquery_parameter(const struct expr *result, struct expr_program *program,
                                          uint16_t operation) {
    struct expr *parameter = expr_copy(program->arena, result);
    parameter->operation = operation;
    parameter->eval = eval_subquery_parameter;
    return parameter_of(parameter, program);
}

static enum status emit(const struct expr *expr, struct expr_program *program,
                        program_operand *operand_out) {
    if (!is_parameter(expr, program)) return emit_operation(expr, program, operand_out);
    if (expr->kind != EXPR_SLOT || expr->subquery == NULL) {
        *operand_out = parameter_of((struct expr *)expr, program);
        return STATUS_OK;
    }
    const program_operand addend = subquery_parameter(expr, program, SUBQUERY_ADDEND);
    program_emit_arithmetic(program->builder, ARITHMETIC_ADD, addend, addend);
    *operand_out = subquery_parameter(expr, program, SUBQUERY_VALUE);
    return STATUS_OK;
}

enum status expr_to_program(const struct expr *expr, struct expr_program *program,
                            program_operand *operand_out) {
    CHECK(program->builder != NULL && program->arena != NULL);
    return emit(expr, program, operand_out);
}

/* ---- filters: false and NULL both reject a row, so AND and OR compile to jumps alone ---- */

static bool is_branched(const struct expr *expr, const struct expr_program *program) {
    return (expr->kind == EXPR_AND || expr->kind == EXPR_OR) && !is_parameter(expr, program);
}

/* Compiles a condition into jumps that are added to `jumps`. They are taken if the condition is
 * true, or unless it is true, as jumps->op says. Otherwise the code falls through. */
static enum status emit_jumps(const struct expr *expr, struct expr_program *program,
                              struct jumps *jumps) {
    enum status status = STATUS_OK;
    if (!is_branched(expr, program)) {
        program_operand operand;
        status = emit_truth(expr, program, &operand);
        if (status == STATUS_OK) jumps_add(jumps, program, operand);
        return status;
    }
    struct jumps decided = {.op = expr->kind == EXPR_OR ? PROGRAM_JUMP_IF_TRUE
                                                        : PROGRAM_JUMP_UNLESS_TRUE};
    for (uint32_t i = 0; i < expr->arg_count && status == STATUS_OK; i++) {
        bool leaves = decided.op == jumps->op || i + 1 == expr->arg_count;
        status = emit_jumps(expr->args[i], program, leaves ? jumps : &decided);
    }
    jumps_land(&decided, program->builder);
    return status;
}

enum status expr_to_condition(const struct expr *expr, struct expr_program *program,
                              program_operand *operand_out) {
    struct program_builder *builder = program->builder;
    if (!is_branched(expr, program)) return emit_truth(expr, program, operand_out);
    struct jumps refused = {.op = PROGRAM_JUMP_UNLESS_TRUE};
    enum status status = emit_jumps(expr, program, &refused);
    /* The filter's result is `x IS NULL` for a register x that is never written and so holds NULL.
     * If no condition has failed, this instruction runs and gives true. A failed condition jumps
     * over it, so the result register stays NULL and the row is rejected. */
    *operand_out = program_emit_unary(builder, PROGRAM_IS_NULL, program_new_register(builder));
    jumps_land(&refused, builder);
    return status;
}
