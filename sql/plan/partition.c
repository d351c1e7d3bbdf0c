/* plan/partition.c: partition pruning.
 *
 * The planner makes up an index on the partitioning columns and builds an access path through it.
 * Each execution evaluates that path with its own values and reads only the partitions that can
 * hold the resulting keys (exec/partition_choice.c). Subpartitions get a second such path.
 *
 *     RANGE (id), id = 5 AND ..         keys of the made-up index
 *     RANGE (YEAR(d)), YEAR(d) = 2024   the same, because the binder knows the hidden column
 *     RANGE (YEAR(d)), d >= '2024-..'   keys of an index on d, because YEAR is monotonic
 *
 * An NDB table is pruned in the same way by its shard key, which leaves shards instead of
 * partitions.
 */
#include "row/table/partition.h"
#include "sql/function/function.h"
#include "sql/parse/parse.h"
#include "sql/plan/shard_key.h"

static struct access_path *path_of(const struct access_input *input) {
    struct access_path *path = access_of_index(input, 0);
    return path->kind == ACCESS_FULL ? NULL : path;
}

static bool is_call_of(const struct ast_expr *expr, enum builtin id) {
    return expr->kind == AST_EXPR_CALL && expr->arg_count == 1 &&
           function_id_of(expr->call.name) == id;
}

/* Returns which monotonic function the call is for a column of this kind, or MONOTONE_NOT. */
static enum plan_monotone monotone_of(const struct ast_expr *call, uint8_t kind) {
    if (kind == COLUMN_TIMESTAMP && is_call_of(call, BUILTIN_UNIX_TIMESTAMP)) return MONOTONE_EPOCH;
    if (kind != COLUMN_DATE && kind != COLUMN_DATETIME) return MONOTONE_NOT;
    if (is_call_of(call, BUILTIN_YEAR)) return MONOTONE_YEAR;
    if (is_call_of(call, BUILTIN_TO_DAYS)) return MONOTONE_DAYS;
    return is_call_of(call, BUILTIN_TO_SECONDS) ? MONOTONE_SECONDS : MONOTONE_NOT;
}

/* Returns which monotonic function the partitioning expression is, and sets *column_out to its
 * argument. Returns MONOTONE_NOT for any other expression. */
static enum plan_monotone rising_function(const struct table_definition *definition,
                                          const struct partitioning *level, struct arena *arena,
                                          uint16_t *column_out) {
    const struct column_definition *chooser = &definition->columns[level->columns[0]];
    struct parse_input input = {.text = chooser->default_text, .mode = PARSE_NO_PARAMETERS};
    struct parse_result result;
    if ((chooser->options & COLUMN_HIDDEN) == 0) return MONOTONE_NOT;
    if (parse_expression(arena, &input, &result) != STATUS_OK) return MONOTONE_NOT;
    const struct ast_expr *call = result.expr;
    /* A TIMESTAMP with fractional seconds is partitioned by FLOOR(UNIX_TIMESTAMP(c)), which is
     * monotonic too. */
    if (is_call_of(call, BUILTIN_FLOOR)) call = call->args[0];
    if (call->arg_count != 1 || call->args[0]->kind != AST_EXPR_COLUMN) return MONOTONE_NOT;
    int32_t column = table_find_column(definition, call->args[0]->column.column);
    if (column < 0) return MONOTONE_NOT;
    *column_out = (uint16_t)column;
    return monotone_of(call, definition->columns[column].type.kind);
}

/* Returns a copy of the table whose only index has the given key. Partition pruning uses this
 * made-up index to turn conditions into key ranges. */
static const struct table *index_on(const struct table *base, const struct key_layout *key,
                                    struct arena *arena) {
    struct table *own = arena_new(arena, struct table);
    struct table_definition *definition = arena_new(arena, struct table_definition);
    struct index_definition *index = arena_new(arena, struct index_definition);
    struct index_part *parts = arena_array(arena, struct index_part, key->part_count);
    const struct key_layout **keys = arena_array(arena, const struct key_layout *, 1);
    for (uint32_t i = 0; i < key->part_count; i++)
        parts[i] =
            (struct index_part){.column = key->parts[i].column, .flags = key->parts[i].flags};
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

static struct access_input input_on(struct planner *planner, const struct scan_goal *want,
                                    const struct key_layout *key) {
    struct access_input input = plan_access_input(planner, want);
    input.base = index_on(want->table->base, key, planner->arena);
    /* The partitions are chosen once for a whole batch of lookups, so the bounds may not read outer
     * rows. */
    input.known_slots = slots_new(planner);
    input.statistics = NULL;
    input.locks = 0;
    return input;
}

static struct plan_pruning pruning_of(struct planner *planner, const struct scan_goal *want,
                                      const struct partition_rule *rule) {
    const struct table *base = want->table->base;
    struct arena *arena = planner->arena;
    struct access_input input = input_on(planner, want, rule->key);
    struct plan_pruning pruning = {.path = path_of(&input)};
    if (pruning.path != NULL) return pruning;
    struct key_part part = {0};
    pruning.monotone = rising_function(base->definition, rule->partitioning, arena, &part.column);
    if (pruning.monotone == MONOTONE_NOT) return pruning;
    input.base = index_on(base, key_layout_of_parts(base->layout, &part, 1, arena), arena);
    pruning.path = path_of(&input);
    return pruning;
}

static const struct plan_partitions *
shards_of(struct planner *planner, const struct access_path *path, const struct scan_goal *want) {
    if (plan_path_keys(path, planner->arena) != KEYS_UNNAMED) return NULL;
    const struct access_input input = input_on(planner, want, want->table->base->partition_key);
    const struct access_path *keys = path_of(&input);
    if (keys == NULL || keys->kind != ACCESS_POINT) return NULL;
    struct plan_partitions *plan = arena_new(planner->arena, struct plan_partitions);
    plan->partitions.path = keys;
    return plan;
}

static bool names_shard_key(const struct table *table) {
    const struct shard_clause *clause = table->definition->shard_clause;
    return (table->definition->names_shard_key && !table_is_temporary(table)) ||
           (clause != NULL && clause->column_count > 0);
}

const struct plan_partitions *plan_partitions_of(struct planner *planner,
                                                 const struct access_path *path,
                                                 const struct scan_goal *want) {
    const struct partition_rule *rule = want->table->base->partitions;
    if (rule == NULL)
        return names_shard_key(want->table->base) ? shards_of(planner, path, want) : NULL;
    struct plan_partitions *plan = arena_new(planner->arena, struct plan_partitions);
    plan->partitions = pruning_of(planner, want, rule);
    if (rule->sub != NULL) plan->subpartitions = pruning_of(planner, want, rule->sub);
    return plan->partitions.path == NULL && plan->subpartitions.path == NULL ? NULL : plan;
}
