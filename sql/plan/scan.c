/* plan/scan.c: compiles the program that a scan sends to the shards.
 *
 * The access path covers some conditions through the keys that it reads. Each other condition is
 * pushed down if the shards can evaluate it and the program has room for it. The SQL daemon
 * evaluates the rest (plan_scan.filter). The program returns only the columns that the statement
 * reads, in table order.
 */
#include "cluster/statistics.h"
#include "sql/expr/aggregate.h"
#include "sql/plan/cost.h"
#include "sql/plan/shard_key.h"

bool plan_may_lock(const struct planner *planner, const struct bound_table *table) {
    const struct plan_input *input = planner->input;
    return !bound_is_temporary(table) && (table->lock_mode != LOCK_NONE || input->is_serializable ||
                                          input->bound->kind != BOUND_QUERY);
}

const uint64_t *plan_known_slots(struct planner *planner, const struct scan_goal *want) {
    if (want->known != NULL) return want->known;
    /* The conjuncts read only the table and known values, so every other slot counts as known. */
    uint64_t *known = slots_new(planner);
    slots_of_table(want->table, known);
    for (uint32_t i = 0; i < planner->slot_words; i++) known[i] = ~known[i];
    return known;
}

struct access_input plan_access_input(struct planner *planner, const struct scan_goal *want) {
    return (struct access_input){
        .arena = planner->arena,
        .sets = planner->sets,
        .table = want->table,
        .base = want->table->base,
        .conjuncts = want->conjuncts,
        .conjunct_count = want->conjunct_count,
        .known_slots = plan_known_slots(planner, want),
        .slot_words = planner->slot_words,
        .eval = planner->input->eval,
        .observed = plan_observed(planner, want->table),
        .counter = rule_is_on(planner, RULE_INDEX_DIVES) ? planner->input->counter : NULL,
        .bands = &planner->bands,
        .takes_invisible = rule_is_on(planner, RULE_INVISIBLE_INDEXES),
        .has_fixed_zone = rule_is_on(planner, RULE_TIMESTAMP_KEYS),
        .locks = plan_may_lock(planner, want->table),
        .statistics = plan_statistics(planner, want->table->base)};
}

/* Cold rows make a table scan cheaper than a long range of a secondary index. That choice is
 * risked only if the histogram shows that the range is long, and no LIMIT may end it early. */
static struct access_path *path_choose(const struct planner *planner,
                                       const struct access_input *input) {
    struct access_path *best = access_best(input);
    if (best->kind != ACCESS_FULL || best->cold_row_cost == 0) return best;
    struct table_statistics statistics = *input->statistics;
    struct access_input resident = *input;
    statistics.cold_rows = 0;
    resident.statistics = &statistics;
    resident.weighed = NULL;
    struct access_path *usual = access_best(&resident);
    cost_set_cold(usual, input);
    const bool is_long = cost_read(usual, usual->histogram_rows) > cost_read(best, best->rows);
    return is_long && !planner->has_limit ? best : usual;
}

struct access_path *plan_path_best(struct planner *planner, const struct scan_goal *want) {
    struct access_input input = plan_access_input(planner, want);
    return path_choose(planner, &input);
}

struct access_path *plan_path_recorded(struct planner *planner, const struct scan_goal *want) {
    struct access_input input = plan_access_input(planner, want);
    input.weighed = &planner->dependencies.ranges;
    return path_choose(planner, &input);
}

static void scan_columns(struct planner *planner, struct plan_scan *scan) {
    const struct bound_table *table = scan->bound;
    scan->columns = arena_array(planner->arena, struct bound_column *, table->column_count + 1);
    for (uint32_t i = 0; i < table->column_count; i++) {
        if (table->columns[i] != NULL) scan->columns[scan->column_count++] = table->columns[i];
    }
}

bool plan_is_known_constant(const struct expr *expr) {
    const uint8_t acts = EXPR_NOT_DETERMINISTIC | EXPR_WAITS | EXPR_HAS_SUBQUERY;
    return (expr->flags & (EXPR_STATEMENT_CONSTANT | acts)) == EXPR_STATEMENT_CONSTANT;
}

/* MySQL converts the literals of a query for a comparison before it reads a row, so the warning of
 * such a cast may come early. */
static bool has_raising_constant(struct planner *planner, const struct expr *expr) {
    const bool is_conversion = expr->kind == EXPR_CAST && expr->operation != CAST_EXPLICIT &&
                               planner->input->bound->kind == BOUND_QUERY;
    if (plan_is_known_constant(expr) && !is_conversion)
        return expr->arg_count > 0 && !plan_constant_is_quiet(planner, expr);
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (has_raising_constant(planner, expr->args[i])) return true;
    return false;
}

bool plan_has_raising_branch(struct planner *planner, const struct expr *expr) {
    /* A write may find no row, and then computes none of its arithmetic. */
    if (plan_is_known_constant(expr))
        return planner->input->bound->kind != BOUND_QUERY && expr->kind != EXPR_CAST &&
               has_raising_constant(planner, expr);
    const bool chooses = expr->kind == EXPR_CASE || expr->kind == EXPR_COALESCE ||
                         expr->kind == EXPR_AND || expr->kind == EXPR_OR;
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (chooses && (i > 0 || expr->kind == EXPR_CASE)
                ? has_raising_constant(planner, expr->args[i])
                : plan_has_raising_branch(planner, expr->args[i]))
            return true;
    return false;
}

/* Returns whether `compile` accepts the expression. It is compiled into a throwaway program, so
 * that a rejected one leaves no instructions in the scan's real program. */
static bool compiles(struct planner *planner, const struct bound_table *table, struct expr *expr,
                     enum status (*compile)(const struct expr *, struct expr_program *,
                                            program_operand *)) {
    if (!rule_is_on(planner, RULE_CONDITION_PUSHDOWN)) return false;
    struct program_builder builder;
    program_builder_open(&builder, planner->arena, table->base->layout->column_count);
    program_begin(&builder, SECTION_FILTER);
    struct expr_program program = {.builder = &builder,
                                   .table = table,
                                   .filled = planner->filled,
                                   .arena = planner->arena,
                                   .guards = &planner->dependencies.guards,
                                   .format_level = planner->input->format_level};
    if (planner->joins_program != NULL) program.joined = planner->joins_program->joined;
    program_operand operand;
    return compile(expr, &program, &operand) == STATUS_OK && !builder.too_large &&
           !plan_has_raising_branch(planner, expr);
}

bool plan_is_pushable(struct planner *planner, const struct bound_table *table, struct expr *expr) {
    return compiles(planner, table, expr, expr_to_condition);
}

bool plan_is_computable(struct planner *planner, const struct bound_table *table,
                        struct expr *expr) {
    return compiles(planner, table, expr, expr_to_program);
}

static bool is_covered(const struct plan_scan *scan, uint32_t conjunct) {
    return conjunct < 64 && (scan->path->covered >> conjunct & 1) != 0;
}

/* Returns whether a shard could fail while it computes the expression. */
static bool may_fail(struct planner *planner, struct expr *expr) {
    if (plan_is_known_constant(expr)) return false;
    if (expr->kind == EXPR_ARITHMETIC || expr->kind == EXPR_NEGATE || expr->kind == EXPR_SLOT)
        return !plan_value_is_leakproof(planner, expr);
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (may_fail(planner, expr->args[i])) return true;
    return false;
}

/* Returns whether the condition could raise something for a row that a key or an earlier condition
 * rejects, if it were pushed down (GUARD-1). */
static bool needs_guards(struct planner *planner, const struct plan_scan *scan,
                         struct expr *condition) {
    if (scan->filter_count > 0 && may_fail(planner, condition)) return true;
    return (scan->filter_count + scan->pushed_count > 0 || scan->path->kind != ACCESS_FULL) &&
           has_raising_constant(planner, condition);
}

static void scan_split(struct planner *planner, struct plan_scan *scan,
                       const struct scan_goal *want) {
    scan->pushed = arena_array(planner->arena, struct expr *, want->conjunct_count + 1);
    scan->filter = arena_array(planner->arena, struct expr *, want->conjunct_count + 1);
    for (uint32_t i = 0; i < want->conjunct_count; i++) {
        if (is_covered(scan, i)) continue;
        struct expr *condition = plan_guarded(planner, scan->bound, want->conjuncts[i]);
        /* The scan could not share a request with a subquery whose result it has to send. */
        const bool stays =
            (condition->flags & EXPR_HAS_SUBQUERY) != 0 && plan_reads_small_key(planner, scan);
        if (!stays && !needs_guards(planner, scan, condition) &&
            plan_is_pushable(planner, scan->bound, condition)) {
            scan->pushed[scan->pushed_count++] = condition;
        } else {
            scan->filter[scan->filter_count++] = condition;
        }
    }
}

/* The state of emitting a short-circuit AND: the first condition that is not true jumps over the
 * rest. */
struct filter_code {
    struct program_builder *builder;
    /* the register for the AND's result, which is true only if the last condition is reached and is
     * true */
    program_operand result;
    uint32_t *jumps;
    uint32_t done, count;
};

static struct filter_code filter_begin(const struct expr_program *program, uint32_t count) {
    struct filter_code code = {.builder = program->builder, .count = count};
    program_begin(program->builder, SECTION_FILTER);
    if (count == 1) return code;
    code.result = program_new_register(program->builder);
    code.jumps = arena_array(program->arena, uint32_t, count);
    return code;
}

static void filter_add(struct filter_code *code, program_operand condition) {
    bool is_last = code->done + 1 == code->count;
    if (!is_last)
        code->jumps[code->done] =
            program_emit_jump(code->builder, PROGRAM_JUMP_UNLESS_TRUE, condition);
    else if (code->count == 1)
        code->result = condition;
    else
        program_emit_move(code->builder, code->result, condition);
    code->done++;
    if (!is_last) return;
    for (uint32_t i = 0; i + 1 < code->count; i++)
        program_patch_jump(code->builder, code->jumps[i]);
    program_set_filter(code->builder, code->result);
}

static void filter_add_expr(struct filter_code *code, struct expr_program *program,
                            const struct expr *expr) {
    program_operand operand;
    enum status status = expr_to_condition(expr, program, &operand);
    CHECK(status == STATUS_OK);
    filter_add(code, operand);
}

#define LIGHT_ARGS_MAX 16

/* A LIGHT condition compares a few numeric or temporal columns and constants. It is cheap and
 * cannot raise an error, so it may be evaluated first. */
enum weight { LIGHT, HEAVY };
static enum weight weight_of(const struct expr *expr) {
    bool compares =
        expr->kind == EXPR_COMPARE || expr->kind == EXPR_BETWEEN || expr->kind == EXPR_IN;
    if (!compares || expr->arg_count > LIGHT_ARGS_MAX) return HEAVY;
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        const struct expr *side = expr->args[i];
        bool is_there = side->kind == EXPR_COLUMN || (side->flags & EXPR_STATEMENT_CONSTANT) != 0;
        if (!is_there || column_kind_is_string(side->type.kind) || side->type.kind == COLUMN_JSON)
            return HEAVY;
    }
    return LIGHT;
}

static void filter_add_some(struct filter_code *code, struct expr_program *program,
                            struct expr **pushed, uint32_t count, enum weight weight) {
    for (uint32_t i = 0; i < count; i++)
        if (weight_of(pushed[i]) == weight) filter_add_expr(code, program, pushed[i]);
}

/* Emits the filter of a scan's pushed-down program. The cheap conditions come first, then the Bloom
 * filters, and then the other conditions in the order of the SQL text. */
void plan_emit_filter(struct expr_program *program, const struct plan_scan *scan) {
    uint32_t count = scan->pushed_count + scan->bloom_filter_count;
    if (count == 0) return;
    struct filter_code code = filter_begin(program, count);
    filter_add_some(&code, program, scan->pushed, scan->pushed_count, LIGHT);
    for (uint32_t i = 0; i < scan->bloom_filter_count; i++) {
        program_operand bloom_filter;
        enum status status =
            expr_to_program(scan->bloom_filters[i].bloom_filter, program, &bloom_filter);
        CHECK(status == STATUS_OK);
        filter_add(&code, program_emit_in_bloom_filter(
                              program->builder, operand_column(scan->bloom_filters[i].column),
                              bloom_filter, scan->bloom_filters[i].collation));
    }
    filter_add_some(&code, program, scan->pushed, scan->pushed_count, HEAVY);
}

static bool wants_all_columns(const struct plan_scan *scan) {
    return scan->row_slot != UINT32_MAX ||
           scan->column_count == scan->bound->base->layout->column_count;
}

/* Returns the operand of a column of the scanned table or of a table that the shards join to it. */
static program_operand column_operand(const struct bound_column *column,
                                      struct expr_program *program, struct column_type *type_out) {
    if (column->table == program->table) {
        *type_out = column->table->base->layout->columns[column->column].type;
        return operand_column(column->column);
    }
    const struct expr joined = {.kind = EXPR_COLUMN,
                                .type = column->type,
                                .slot = column->slot,
                                .table = column->table,
                                .column = column->column};
    *type_out = column->type;
    type_out->flags &= ~COLUMN_NOT_NULL;
    return expr_joined_operand(&joined, program);
}

static void emit_outputs(struct plan_scan *scan, struct expr_program *program) {
    program_begin(program->builder, SECTION_OUTPUT);
    for (uint32_t i = 0; i < scan->column_count; i++) {
        struct column_type type;
        const program_operand operand = column_operand(scan->columns[i], program, &type);
        program_add_output(program->builder, operand, &type);
    }
}

/* Outputs the first column of the primary key for a scan that reads no column, as for COUNT(*). A
 * program without outputs would return whole rows. */
static void emit_non_null_marker(struct plan_scan *scan, struct program_builder *builder) {
    const struct table_definition *definition = scan->bound->base->definition;
    uint32_t column = table_primary(definition)->parts[0].column;
    program_begin(builder, SECTION_OUTPUT);
    program_add_output(builder, operand_column(column),
                       &scan->bound->base->layout->columns[column].type);
}

/* Sets up the scan to receive whole rows, so that output column i is column i of the table. */
static void columns_of_whole_rows(struct planner *planner, struct plan_scan *scan) {
    struct bound_column **columns =
        arena_array(planner->arena, struct bound_column *, scan->bound->base->layout->column_count);
    for (uint32_t i = 0; i < scan->bound->base->layout->column_count; i++) {
        columns[i] = i < scan->bound->column_count ? scan->bound->columns[i] : NULL;
    }
    scan->columns = columns;
    scan->column_count = scan->bound->base->layout->column_count;
}

/* ---- aggregates ---- */

struct bound_column *plan_slot_new(struct planner *planner, const struct bound_table *table,
                                   const struct column_type *type) {
    if (planner->slot_count == planner->slot_words * 64) return NULL;
    struct bound_column *column = arena_new(planner->arena, struct bound_column);
    *column = (struct bound_column){
        .table = table, .column = UINT32_MAX, .slot = planner->slot_count++, .type = *type};
    return column;
}

/* Returns whether the aggregate simply counts rows: COUNT(*), or COUNT of a NOT NULL column. */
static bool counts_rows(const struct bound_aggregate *aggregate, const struct plan_scan *scan) {
    if (aggregate_kind_of(aggregate) != AGGREGATE_KIND_COUNT) return false;
    if (aggregate->arg_count == 0) return true;
    const struct expr *arg = aggregate->args[0];
    return arg->kind == EXPR_COLUMN && arg->table == scan->bound &&
           !scan->bound->base->layout->columns[arg->column].is_nullable;
}

static enum aggregate_function function_of(const struct bound_aggregate *aggregate) {
    switch (aggregate_kind_of(aggregate)) {
    case AGGREGATE_KIND_COUNT: return AGGREGATE_COUNT;
    case AGGREGATE_KIND_SUM:
    case AGGREGATE_KIND_AVG: return AGGREGATE_SUM;
    case AGGREGATE_KIND_MIN: return AGGREGATE_MIN;
    case AGGREGATE_KIND_MAX: return AGGREGATE_MAX;
    default: return AGGREGATE_FIRST;
    }
}

/* Returns the type of a partial aggregate. Integers and decimals are summed as the widest DECIMAL,
 * so that the sum is exact in any order. */
static struct column_type partial_type(const struct bound_aggregate *aggregate,
                                       enum aggregate_function function) {
    if (function == AGGREGATE_COUNT || function == AGGREGATE_COUNT_ROWS) {
        return column_type_bigint(0);
    }
    struct column_type type = aggregate->args[0]->type;
    type.flags &= ~COLUMN_NOT_NULL;
    if (function != AGGREGATE_SUM) return type;
    if (aggregate->type.kind == COLUMN_DOUBLE) return column_type_double();
    return column_type_decimal(DECIMAL_PRECISION_MAX, type.kind == COLUMN_DECIMAL ? type.scale : 0);
}

/* Appends a column for a partial aggregate or a computed key to the scan's output, and gives it a
 * new slot. */
static enum status add_partial(struct planner *planner, struct plan_scan *scan,
                               const struct column_type *type, uint32_t *slot_out) {
    struct bound_column *column = plan_slot_new(planner, scan->bound, type);
    if (column == NULL) return STATUS_UNSUPPORTED;
    scan->columns[scan->column_count++] = column;
    *slot_out = column->slot;
    return STATUS_OK;
}

static enum status operand_of(const struct bound_aggregate *aggregate, struct expr_program *program,
                              program_operand *out) {
    const struct expr *arg = aggregate->args[0];
    if (arg->kind != EXPR_COLUMN) return expr_to_program(arg, program, out);
    *out = arg->table == program->table ? operand_column(arg->column)
                                        : expr_joined_operand(arg, program);
    return STATUS_OK;
}

static enum status emit_aggregate(struct planner *planner, struct plan_scan *scan,
                                  const struct bound_aggregate *aggregate,
                                  struct expr_program *program, struct plan_partial *partial) {
    enum aggregate_function function =
        counts_rows(aggregate, scan) ? AGGREGATE_COUNT_ROWS : function_of(aggregate);
    program_operand operand = OPERAND_NONE;
    enum status status =
        function == AGGREGATE_COUNT_ROWS ? STATUS_OK : operand_of(aggregate, program, &operand);
    if (status != STATUS_OK) return status;
    struct column_type type = partial_type(aggregate, function), count = column_type_bigint(0);
    program_add_aggregate(program->builder, function, operand, &type);
    status = add_partial(planner, scan, &type, &partial->slot);
    partial->count_slot = UINT32_MAX;
    if (status != STATUS_OK || aggregate_kind_of(aggregate) != AGGREGATE_KIND_AVG) return status;
    program_add_aggregate(program->builder, AGGREGATE_COUNT, operand, &count);
    return add_partial(planner, scan, &count, &partial->count_slot);
}

/* Returns the type in which the shards send a computed group key. It is the widest of its kind,
 * because a cached plan also runs with longer literals than those that gave the key its type. */
static struct column_type computed_key_type(const struct column_type *type) {
    if (column_kind_is_integer(type->kind))
        return column_type_bigint(column_type_is_unsigned(type) ? COLUMN_UNSIGNED : 0);
    if (type->kind == COLUMN_DECIMAL)
        return column_type_decimal(DECIMAL_PRECISION_MAX, type->scale);
    struct column_type wide = {
        .kind = type->kind, .scale = type->scale, .collation = type->collation};
    if (!column_kind_is_string(type->kind)) return wide;
    wide.kind = column_kind_is_text(type->kind) ? COLUMN_LONGTEXT : COLUMN_LONGBLOB;
    wide.scale = 0;
    return wide;
}

static enum status emit_key(struct planner *planner, struct plan_scan *scan, const struct expr *key,
                            struct expr_program *program) {
    if (key->kind == EXPR_COLUMN) {
        struct bound_column *column = key->table->columns[key->column];
        struct column_type stored;
        const program_operand read = column_operand(column, program, &stored);
        scan->columns[scan->column_count++] = column;
        program_add_group(program->builder, read, &stored);
        return STATUS_OK;
    }
    program_operand operand;
    uint32_t slot;
    const struct column_type type = computed_key_type(&key->type);
    const enum status status = expr_to_program(key, program, &operand);
    if (status != STATUS_OK) return status;
    program_add_group(program->builder, operand, &type);
    return add_partial(planner, scan, &type, &slot);
}

static enum status emit_groups(struct planner *planner, struct plan_scan *scan,
                               const struct scan_push *push, struct expr_program *program) {
    const struct plan_group *group = push->group;
    program->builder->has_ordered_groups = push->has_ordered_groups;
    program_begin(program->builder, SECTION_OUTPUT);
    scan->columns = arena_array(planner->arena, struct bound_column *,
                                push->key_count + 2 * group->aggregate_count + 1);
    scan->column_count = 0;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < push->key_count && status == STATUS_OK; i++)
        status = emit_key(planner, scan, push->keys[i], program);
    struct plan_partial *partials = (struct plan_partial *)(uintptr_t)group->partials;
    for (uint32_t i = 0; i < group->aggregate_count && status == STATUS_OK; i++)
        if (!group->aggregates[i].is_distinct)
            status = emit_aggregate(planner, scan, &group->aggregates[i], program, &partials[i]);
    return status;
}

/* ---- programs ---- */

/* Moves the second half of the pushed-down conditions back to the SQL daemon, because the program
 * was too large. */
static void scan_take_back(struct plan_scan *scan) {
    uint32_t kept = scan->pushed_count / 2;
    for (uint32_t i = kept; i < scan->pushed_count; i++)
        scan->filter[scan->filter_count++] = scan->pushed[i];
    scan->pushed_count = kept;
}

/* Returns the position of a table column in the scan's output, or UINT32_MAX. */
static uint32_t output_of_column(const struct plan_scan *scan, const struct expr *column) {
    for (uint32_t i = 0; i < scan->column_count; i++) {
        if (scan->columns[i] != NULL && scan->columns[i]->slot == column->slot) return i;
    }
    return UINT32_MAX;
}

/* Adds an output column for a computed value or sort key. */
static enum status emit_computed(struct planner *planner, struct plan_scan *scan,
                                 const struct expr *expr, struct expr_program *program,
                                 uint32_t *place_out) {
    program_operand operand;
    struct column_type type =
        column_kind_is_string(expr->type.kind) ? computed_key_type(&expr->type) : expr->type;
    type.flags &= ~COLUMN_NOT_NULL;
    *place_out = scan->column_count;
    enum status status = expr_to_program(expr, program, &operand);
    if (status != STATUS_OK) return status;
    program_add_output(program->builder, operand, &type);
    struct bound_column *column = plan_slot_new(planner, scan->bound, &type);
    if (column == NULL) return STATUS_UNSUPPORTED;
    scan->columns[scan->column_count++] = column;
    return STATUS_OK;
}

/* Emits the sort keys and the limit of a top-N scan. The limit is the program's last parameter. */
static enum status emit_top(struct planner *planner, struct plan_scan *scan,
                            const struct scan_push *push, struct expr_program *program) {
    for (uint32_t i = 0; i < push->order_count; i++) {
        const struct expr *expr = push->order_exprs[i];
        uint32_t place;
        enum status status = STATUS_OK;
        if (expr->kind == EXPR_COLUMN)
            place = output_of_column(scan, expr);
        else
            status = emit_computed(planner, scan, expr, program, &place);
        if (status != STATUS_OK || place == UINT32_MAX) return STATUS_UNSUPPORTED;
        uint16_t flags = push->orders[i].is_descending ? INDEX_PART_DESCENDING : 0;
        program_add_order(program->builder, place, flags);
    }
    if (program->parameter_count == PROGRAM_PARAM_COUNT_MAX) return STATUS_UNSUPPORTED;
    program_set_limit(program->builder, operand_param(program->parameter_count));
    return STATUS_OK;
}

static bool has_computed(const struct scan_push *push) {
    for (uint32_t i = 0; i < push->order_count; i++)
        if (push->order_exprs[i]->kind != EXPR_COLUMN) return true;
    return false;
}

static void columns_with_room(struct planner *planner, struct plan_scan *scan, uint32_t more) {
    struct bound_column **columns =
        arena_array(planner->arena, struct bound_column *, scan->column_count + more + 1);
    if (scan->column_count > 0)
        memcpy(columns, scan->columns, scan->column_count * sizeof *columns);
    scan->columns = columns;
}

static enum status emit_columns(struct planner *planner, struct plan_scan *scan,
                                const struct scan_push *push, struct expr_program *program) {
    if (push != NULL && push->group != NULL) {
        return emit_groups(planner, scan, push, program);
    }
    const uint32_t value_count = push == NULL ? 0 : push->value_count;
    const bool is_computed = push != NULL && (value_count > 0 || has_computed(push));
    if (is_computed && scan->column_count + value_count == 0) return STATUS_UNSUPPORTED;
    if (is_computed) columns_with_room(planner, scan, value_count + push->order_count);
    if (!is_computed && program->joined == NULL && wants_all_columns(scan))
        columns_of_whole_rows(planner, scan);
    else if (scan->column_count + value_count > 0)
        emit_outputs(scan, program);
    else
        emit_non_null_marker(scan, program->builder);
    for (uint32_t i = 0, place; i < value_count; i++)
        if (emit_computed(planner, scan, push->values[i], program, &place) != STATUS_OK)
            return STATUS_UNSUPPORTED;
    if (push == NULL || push->order_count == 0) return STATUS_OK;
    scan->top = memcpy(arena_new(planner->arena, struct scan_push), push, sizeof *push);
    return emit_top(planner, scan, push, program);
}

static void scan_set_output(struct planner *planner, struct plan_scan *scan,
                            const struct row_layout *layout) {
    uint32_t *slots = arena_array(planner->arena, uint32_t, layout->column_count);
    for (uint32_t i = 0; i < layout->column_count; i++) {
        bool is_read = i < scan->column_count && scan->columns[i] != NULL;
        slots[i] = is_read ? scan->columns[i]->slot : UINT32_MAX;
    }
    scan->output = layout;
    scan->output_slots = slots;
}

static enum status scan_program(struct planner *planner, struct plan_scan *scan,
                                const struct scan_push *push) {
    const struct row_layout *layout = scan->bound->base->layout;
    struct program_builder builder;
    program_builder_open(&builder, planner->arena, layout->column_count);
    struct expr_program program = {.builder = &builder,
                                   .table = scan->bound,
                                   .filled = planner->filled,
                                   .arena = planner->arena,
                                   .format_level = planner->input->format_level};
    if (planner->joins_program != NULL) { /* The parameters of the joins come first. */
        program = *planner->joins_program;
        program.builder = &builder;
        builder.param_count = program.parameter_count;
    }
    plan_emit_filter(&program, scan);
    bool is_plain = push == NULL && wants_all_columns(scan) &&
                    scan->pushed_count + scan->bloom_filter_count == 0;
    enum status status = emit_columns(planner, scan, push, &program);
    if (status != STATUS_OK) return status;
    scan->parameters = program.parameters;
    scan->parameter_count = program.parameter_count;
    if (is_plain) {
        scan_set_output(planner, scan, layout);
        return STATUS_OK;
    }
    struct buffer bytes = buffer_of(planner->arena);
    status = program_builder_finish(&builder, &bytes);
    if (status != STATUS_OK) return status;
    scan->program = buffer_slice(&bytes);
    struct program *opened;
    status = program_open(scan->program, layout, planner->arena, &opened);
    if (status == STATUS_OK) scan_set_output(planner, scan, program_output_layout(opened));
    return status;
}

enum status plan_scan_push(struct planner *planner, struct plan_scan *scan,
                           const struct scan_push *push) {
    struct plan_scan before = *scan;
    uint32_t slot_count = planner->slot_count;
    enum status status = scan_program(planner, scan, push);
    if (status == STATUS_OK) return STATUS_OK;
    *scan = before;
    planner->slot_count = slot_count;
    return STATUS_UNSUPPORTED;
}

enum status plan_scan_with(struct planner *planner, const struct scan_goal *want,
                           struct access_path *path, struct plan_scan **out) {
    struct plan_scan *scan = arena_new(planner->arena, struct plan_scan);
    scan->bound = want->table;
    scan->path = path;
    scan->partitions = plan_partitions_of(planner, path, want);
    scan->row_slot = want->row_slot;
    scan->has_long_reads = rule_is_on(planner, RULE_LONG_READS);
    scan_columns(planner, scan);
    scan_split(planner, scan, want);
    planner->scan_count++;
    planner->locks_rows |= want->table->lock_mode != LOCK_NONE;
    planner->last_scan = scan;
    planner->has_choice |= path->kind != ACCESS_POINT || planner->scan_count > 1;
    *out = scan;
    enum status status = scan_program(planner, scan, NULL);
    while (status == STATUS_TOO_LARGE && scan->pushed_count > 0) {
        scan_take_back(scan);
        status = scan_program(planner, scan, NULL);
    }
    if (status == STATUS_OK) return status;
    return diagnostics_status(planner->input->diagnostics, status);
}

enum status plan_scan_make(struct planner *planner, const struct scan_goal *want,
                           struct plan_scan **out) {
    struct access_path *path = plan_path_recorded(planner, want);
    struct access_path *skipping = plan_skip(planner, want, path);
    return plan_scan_with(planner, want, skipping != NULL ? skipping : path, out);
}
