/* plan/partition.c: which partitions of a table do conditions leave?
 *
 * The columns that choose a partition are an index to the planner, which no table has: what
 * conditions say about it is evaluated with the values of each execution, and the partitions that
 * have such keys are read (exec/partition_choice.c). Subpartitions have another one.
 *
 *   RANGE (id), a = 5 AND ..          keys of the index
 *   RANGE (YEAR(d)), YEAR(d) = 2024   the same: the binder knows the hidden column
 *   RANGE (YEAR(d)), d >= '2024-..'   keys of an index on d: the year never falls when d rises
 */
#include "sql/parse/parse.h"
#include "sql/plan/private.h"

static struct access_path *path_of(const struct access_input *input) {
    struct access_path *path = access_of_index(input, 0);
    return path->kind == ACCESS_FULL ? NULL : path;
}

static bool is_call_of(const struct ast_expr *expr, const char *name) {
    return expr->kind == AST_EXPR_CALL && expr->arg_count == 1 &&
           slice_equal_nocase(expr->call.name, slice_of_text(name));
}

/* Which rising function the call is, of a column of this kind. */
static enum plan_monotone monotone_of(const struct ast_expr *call, uint8_t kind) {
    if (kind == COLUMN_TIMESTAMP && is_call_of(call, "UNIX_TIMESTAMP")) return MONOTONE_EPOCH;
    if (kind != COLUMN_DATE && kind != COLUMN_DATETIME) return MONOTONE_NOT;
    if (is_call_of(call, "YEAR")) return MONOTONE_YEAR;
    if (is_call_of(call, "TO_DAYS")) return MONOTONE_DAYS;
    return is_call_of(call, "TO_SECONDS") ? MONOTONE_SECONDS : MONOTONE_NOT;
}

/* Is the expression that chooses a rising function of a column? */
static enum plan_monotone rising_function(const struct table_definition *definition,
                                          const struct partitioning *level, struct arena *arena,
                                          uint16_t *column_out) {
    const struct column_definition *chooser = &definition->columns[level->columns[0]];
    struct parse_input input = {.text = chooser->default_text, .mode = PARSE_NO_PARAMETERS};
    struct parse_result result;
    if ((chooser->options & COLUMN_HIDDEN) == 0) return MONOTONE_NOT;
    if (parse_expression(arena, &input, &result) != STATUS_OK) return MONOTONE_NOT;
    const struct ast_expr *call = result.expr;
    if (is_call_of(call, "FLOOR")) call = call->args[0]; /* a TIMESTAMP with fractions needs it */
    if (call->arg_count != 1 || call->args[0]->kind != AST_EXPR_COLUMN) return MONOTONE_NOT;
    int32_t column = table_find_column(definition, call->args[0]->column.column);
    if (column < 0) return MONOTONE_NOT;
    *column_out = (uint16_t)column;
    return monotone_of(call, definition->columns[column].type.kind);
}

/* The table with this key as its only index. */
static const struct table *index_on(const struct table *base, const struct key_layout *key,
                                    struct arena *arena) {
    struct table *own = arena_new(arena, struct table);
    struct table_definition *definition = arena_new(arena, struct table_definition);
    struct index_definition *index = arena_new(arena, struct index_definition);
    struct index_part *parts = arena_array(arena, struct index_part, key->part_count);
    const struct key_layout **keys = arena_array(arena, const struct key_layout *, 1);
    for (uint32_t i = 0; i < key->part_count; i++)
        parts[i] = (struct index_part){.column = key->parts[i].column};
    *index = (struct index_definition){
        .kind = INDEX_UNIQUE, .part_count = (uint16_t)key->part_count, .parts = parts};
    *definition = *base->definition;
    definition->indexes = index;
    definition->index_count = 1;
    keys[0] = key;
    *own = *base;
    own->definition = definition;
    own->index_keys = keys;
    return own;
}

static struct plan_pruning pruning_of(struct planner *planner, const struct scan_goal *want,
                                      const struct partition_rule *rule) {
    const struct table *base = want->table->base;
    struct arena *arena = planner->arena;
    struct access_input input = plan_access_input(planner, want);
    input.base = index_on(base, rule->key, arena);
    input.known_slots = slots_new(planner); /* one choice for all that a scan asks for */
    input.statistics = NULL;
    struct plan_pruning pruning = {.path = path_of(&input)};
    if (pruning.path != NULL) return pruning;
    struct key_part part = {0};
    pruning.monotone = rising_function(base->definition, rule->partitioning, arena, &part.column);
    if (pruning.monotone == MONOTONE_NOT) return pruning;
    input.base = index_on(base, key_layout_of_parts(base->layout, &part, 1, arena), arena);
    pruning.path = path_of(&input);
    return pruning;
}

const struct plan_partitions *plan_partitions_of(struct planner *planner,
                                                 const struct scan_goal *want) {
    const struct partition_rule *rule = want->table->base->partitions;
    if (rule == NULL) return NULL;
    struct plan_partitions *plan = arena_new(planner->arena, struct plan_partitions);
    plan->partitions = pruning_of(planner, want, rule);
    if (rule->sub != NULL) plan->subpartitions = pruning_of(planner, want, rule->sub);
    return plan->partitions.path == NULL && plan->subpartitions.path == NULL ? NULL : plan;
}
