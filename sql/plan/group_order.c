/* plan/group_order.c: grouping in index order, and groups that the shards finish (T14).
 *
 *   PRIMARY KEY (order_id, number), sharded by order_id
 *   SELECT order_id, SUM(quantity) q FROM line GROUP BY order_id HAVING q > 300 ORDER BY q LIMIT 5
 *
 * If the group keys are a prefix of the scanned index, a shard aggregates one group at a time. The
 * scan merges the shards' groups by their index keys, and GROUP needs no hash table either.
 *
 * If the keys also contain the shard key, a group has all its rows in one shard. That shard then
 * runs a second program, the finisher, which applies HAVING and keeps the top-n groups
 * (row/program/ordered_groups.c).
 *
 *   (GROUP-ORDER-1) The finisher only saves work. HAVING, SORT and LIMIT stay in the plan, because
 *       some groups reach the SQL daemon unfinished, and a scan that locks finishes none.
 *   (GROUP-ORDER-2) A top-n needs all of HAVING in the finisher. It returns its groups out of index
 *       order, so GROUP hashes them.
 *   (GROUP-ORDER-3) The finisher reads an aggregate only if its partial result is the final one.
 */
#include "cluster/statistics.h"
#include "sql/expr/aggregate.h"
#include "sql/expr/node.h"
#include "sql/plan/cost.h"
#include "sql/plan/private.h"

/* A merge needs a reply from each shard of each partition at once (SCAN-8). */
#define MERGED_PARTITIONS_MAX 16

struct group_finisher {
    /* The scan's program and the number of its parameters, both without the finisher. */
    struct slice program;
    uint32_t parameter_count;
    /* Stands for the rows of groups in the finisher's expressions. Only its address is used. */
    struct bound_table table;
    struct expr **conditions; /* the conjuncts of HAVING that the finisher evaluates */
    uint32_t condition_count;
};

/* ---- the order of groups ---- */

/* The columns by which rows are grouped: the group keys, and perhaps the arguments of a DISTINCT
 * aggregate. */
struct grouping {
    struct expr *const *keys, *const *more;
    uint32_t count, more_count;
};

static const struct expr *grouping_key(const struct grouping *grouping, uint32_t place) {
    return place < grouping->count ? grouping->keys[place]
                                   : grouping->more[place - grouping->count];
}

/* Returns whether all rows of the path that are in one group have equal values in the column. */
static bool is_equal_in_group(const struct access_path *path, const struct grouping *grouping,
                              uint32_t column) {
    for (uint32_t i = 0; i < grouping->count + grouping->more_count; i++)
        if (grouping_key(grouping, i)->column == column) return true;
    return plan_path_fixes_column(path, column);
}

/* Returns whether the path returns the rows of each group one after the other. That is so if each
 * key is among the leading parts of the entries, and all of those are equal in a group. */
static bool path_has_grouping(const struct access_path *path, const struct grouping *grouping) {
    const struct table_definition *definition = path->table->definition;
    const struct index_definition *index = &definition->indexes[path->index];
    for (uint32_t i = 0; i < grouping->count + grouping->more_count; i++) {
        const struct index_part *part = NULL;
        for (uint32_t k = 0; part == NULL || part->column != grouping_key(grouping, i)->column;
             k++) {
            part = plan_entry_part(definition, index, k);
            if (part == NULL || part->prefix_chars != 0) return false;
            if (!is_equal_in_group(path, grouping, part->column)) return false;
        }
    }
    return true;
}

static bool path_has_groups(const struct access_path *path, const struct plan_group *group) {
    if (path->kind == ACCESS_POINT || path->skips || access_is_inverted(path)) return false;
    struct grouping grouping = {.keys = group->keys, .count = group->key_count};
    if (!path_has_grouping(path, &grouping)) return false;
    for (uint32_t i = 0; i < group->aggregate_count; i++) {
        if (!group->aggregates[i].is_distinct) continue;
        grouping.more = group->aggregates[i].args;
        grouping.more_count = group->aggregates[i].arg_count;
        if (!path_has_grouping(path, &grouping)) return false;
    }
    return true;
}

double plan_pushed_group_count(struct planner *planner, const struct plan_scan *scan,
                               const struct scan_push *push) {
    const struct table *table = scan->bound->base;
    const struct table_statistics *statistics = plan_statistics(planner, table);
    double count = 1;
    for (uint32_t i = 0; statistics != NULL && i < push->key_count && count < scan->path->rows; i++)
        if (push->keys[i]->kind == EXPR_COLUMN)
            count *=
                distinct_values(table, statistics, push->keys[i]->column, (double)statistics->rows);
    return MIN(count, scan->path->rows);
}

/* Returns a path through another index that has the order of the groups, or NULL. A table scan
 * reads its rows faster, so it is replaced only if a shard could not hold its groups. */
static struct access_path *path_for_many_groups(struct planner *planner,
                                                const struct plan_scan *scan,
                                                const struct scan_push *push) {
    if (scan->path->kind != ACCESS_FULL || scan->path->rows <= SHARD_GROUPS_MAX ||
        !plan_scan_may_change(planner, scan))
        return NULL;
    const struct access_input input = plan_access_input(planner, scan->want);
    struct access_path *best = NULL;
    for (uint32_t i = 0; i < input.base->definition->index_count; i++) {
        if (!access_allows_index(&input, i)) continue;
        const bool suffices = i == 0 || cost_index_suffices(scan->bound, i);
        /* Each cold row would need a random read. */
        if (!suffices && (best != NULL || cost_cold_share(input.statistics) > 0)) continue;
        struct access_path *path = access_of_index(&input, i);
        if (!path_has_groups(path, push->group)) continue;
        best = path;
        if (suffices) break;
    }
    return best != NULL && plan_pushed_group_count(planner, scan, push) > SHARD_GROUPS_MAX ? best
                                                                                           : NULL;
}

struct access_path *plan_group_path(struct planner *planner, const struct plan_scan *scan,
                                    const struct scan_push *push) {
    /* GROUP returns rows while it reads, so the statement must not write meanwhile. */
    const struct bound_statement *bound = planner->input->bound;
    if (!rule_is_on(planner, RULE_ORDERED_GROUPING) || bound->kind != BOUND_QUERY ||
        bound->has_routine || push->key_count == 0 || push->key_count > 2 * INDEX_PART_COUNT_MAX)
        return NULL;
    for (uint32_t i = 0; i < push->key_count; i++) {
        if (push->keys[i]->kind != EXPR_COLUMN) return NULL;
        /* DISTINCT compares local times, and two that are equal may be apart in the index. */
        if (i >= push->group->key_count && push->keys[i]->type.kind == COLUMN_TIMESTAMP)
            return NULL;
    }
    if (path_has_groups(scan->path, push->group)) return scan->path;
    return path_for_many_groups(planner, scan, push);
}

/* Returns whether all rows of a group are in one bucket of one partition. */
static bool group_is_in_one_shard(const struct access_path *path, const struct plan_group *group) {
    const struct table_definition *definition = path->table->definition;
    const struct grouping grouping = {.keys = group->keys, .count = group->key_count};
    for (uint32_t i = 0; i < definition->partition_part_count; i++) {
        const struct index_part *part = table_shard_key_part(definition, i);
        if (part->prefix_chars != 0 || !is_equal_in_group(path, &grouping, part->column))
            return false;
    }
    for (const struct partitioning *level = definition->partitioning; level != NULL;
         level = level->sub)
        for (uint32_t i = 0; i < level->column_count; i++)
            if (!is_equal_in_group(path, &grouping, level->columns[i])) return false;
    return true;
}

void plan_group_in_order(struct planner *planner, struct plan_node *grouped,
                         struct access_path *path, const struct scan_push *push) {
    struct plan_group *group = grouped->group;
    struct plan_scan *scan = grouped->input->scan;
    const struct partitioning *partitioning = path->table->definition->partitioning;
    rule_fired(planner, RULE_ORDERED_GROUPING);
    scan->path = path;
    group->is_ordered = partitioning == NULL || partitioning->count <= MERGED_PARTITIONS_MAX;
    if (group->is_ordered) scan->order = SCAN_INDEX_ORDER;
    /* With DISTINCT arguments among their keys, the shards see only parts of each group. */
    if (push->key_count > group->key_count || !group_is_in_one_shard(path, group) ||
        !rule_is_on(planner, RULE_FINISHED_GROUPS))
        return;
    group->finisher = arena_new(planner->arena, struct group_finisher);
    group->finisher->program = scan->program;
    group->finisher->parameter_count = scan->parameter_count;
}

/* ---- the finisher ---- */

#define COLUMN_NONE UINT32_MAX

/* Returns whether the shards compare values of the type as the SQL daemon does. A fixed number of
 * decimals makes a DOUBLE compare with a tolerance (COERCE-4). */
static bool is_compared_alike(const struct column_type *type) {
    if (column_kind_is_real(type->kind)) return type->scale >= SCALE_NOT_FIXED;
    return column_kind_is_numeric(type->kind) || column_kind_is_string(type->kind) ||
           type->kind == COLUMN_DATE || type->kind == COLUMN_DATETIME || type->kind == COLUMN_TIME;
}

/* Returns the column of the scan's output that has the value of a group key or an aggregate, or
 * COLUMN_NONE (GROUP-ORDER-3). */
static uint32_t output_of(const struct plan_node *grouped, const struct expr *expr) {
    const struct plan_group *group = grouped->group;
    const struct plan_scan *scan = grouped->input->scan;
    const bool reads_slot = expr->kind == EXPR_SLOT || expr->kind == EXPR_COLUMN;
    if (!reads_slot || !is_compared_alike(&expr->type)) return COLUMN_NONE;
    for (uint32_t i = 0; i < group->key_count; i++)
        if (group->key_slots[i] == expr->slot) return i;
    for (uint32_t i = 0; i < group->aggregate_count; i++) {
        const struct bound_aggregate *aggregate = &group->aggregates[i];
        if (aggregate->slot != expr->slot) continue;
        if (aggregate->is_distinct || aggregate_kind_of(aggregate) == AGGREGATE_KIND_AVG) break;
        if (aggregate->arg_count > 0 && aggregate->args[0]->type.kind == COLUMN_TIMESTAMP &&
            aggregate_kind_of(aggregate) != AGGREGATE_KIND_COUNT)
            break; /* The partial result is in UTC. */
        for (uint32_t column = group->key_count; column < scan->column_count; column++)
            if (scan->columns[column]->slot == group->partials[i].slot) return column;
    }
    return COLUMN_NONE;
}

/* Returns a copy of the expression that reads the row of a group instead of the slots of GROUP. */
static struct expr *over_group_row(struct planner *planner, const struct plan_node *grouped,
                                   struct expr *expr) {
    const uint32_t column = output_of(grouped, expr);
    if (column == COLUMN_NONE && (expr->arg_count == 0 || (expr->flags & EXPR_STATEMENT_CONSTANT)))
        return expr;
    struct expr *copy = expr_copy(planner->arena, expr);
    for (uint32_t i = 0; i < expr->arg_count; i++)
        copy->args[i] = over_group_row(planner, grouped, expr->args[i]);
    if (column == COLUMN_NONE) return copy;
    copy->kind = EXPR_COLUMN;
    copy->table = &grouped->group->finisher->table;
    copy->column = column;
    copy->is_computed = false;
    return copy;
}

static struct expr_program finisher_begin(struct planner *planner, const struct plan_node *grouped,
                                          struct program_builder *builder) {
    const struct group_finisher *finisher = grouped->group->finisher;
    const struct plan_scan *scan = grouped->input->scan;
    program_builder_open(builder, planner->arena, scan->column_count);
    /* The list has no spare capacity, so a further parameter makes a copy of it. */
    return (struct expr_program){.builder = builder,
                                 .table = &finisher->table,
                                 .parameters = scan->parameters,
                                 .parameter_count = finisher->parameter_count,
                                 .parameter_capacity = finisher->parameter_count,
                                 .filled = planner->filled,
                                 .arena = planner->arena};
}

static bool finisher_accepts(struct planner *planner, const struct plan_node *grouped,
                             const struct expr *condition) {
    struct program_builder builder;
    struct expr_program program = finisher_begin(planner, grouped, &builder);
    program_operand operand;
    program.guards = &planner->dependencies.guards;
    program_begin(&builder, SECTION_FILTER);
    return expr_to_condition(condition, &program, &operand) == STATUS_OK && !builder.too_large;
}

static void finisher_emit_filter(struct expr_program *program,
                                 const struct group_finisher *finisher) {
    const struct plan_scan filter = {.pushed = finisher->conditions,
                                     .pushed_count = finisher->condition_count};
    plan_emit_filter(program, &filter);
}

/* Appends the finisher to the scan's program. Returns false, and changes nothing, if it is too
 * large. */
static bool finisher_attach(struct planner *planner, const struct plan_node *grouped,
                            const struct expr_program *program) {
    struct plan_scan *scan = grouped->input->scan;
    struct buffer bytes = buffer_of(planner->arena);
    buffer_append(&bytes, grouped->group->finisher->program);
    if (program_builder_finish(program->builder, &bytes) != STATUS_OK ||
        bytes.size > PROGRAM_BYTES_MAX)
        return false;
    scan->program = buffer_slice(&bytes);
    scan->parameters = program->parameters;
    scan->parameter_count = program->parameter_count;
    rule_fired(planner, RULE_FINISHED_GROUPS);
    return true;
}

/* Returns whether the block evaluates something for each group whose effect outlasts the group. */
static bool groups_have_effects(const struct planner *planner, const struct bound_select *select) {
    for (uint32_t i = 0; i < select->having_count; i++)
        if ((select->having[i]->flags & (EXPR_NOT_DETERMINISTIC | EXPR_WAITS)) != 0) return true;
    return select->having_item_count > 0 || planner->input->bound->assigns_variables;
}

void plan_push_having(struct planner *planner, struct plan_node *grouped,
                      const struct bound_select *select) {
    struct group_finisher *finisher = grouped->group->finisher;
    if (finisher == NULL) return;
    if (groups_have_effects(planner, select) || select->having_count > PLAN_KEYS_COMPARED_MAX) {
        grouped->group->finisher = NULL;
        return;
    }
    finisher->conditions = arena_array(planner->arena, struct expr *, select->having_count);
    for (uint32_t i = 0; i < select->having_count; i++) {
        struct expr *condition = over_group_row(planner, grouped, select->having[i]);
        if (finisher_accepts(planner, grouped, condition))
            finisher->conditions[finisher->condition_count++] = condition;
    }
    if (finisher->condition_count == 0) return;
    struct program_builder builder;
    struct expr_program program = finisher_begin(planner, grouped, &builder);
    finisher_emit_filter(&program, finisher);
    if (!finisher_attach(planner, grouped, &program)) grouped->group->finisher = NULL;
}

/* Returns the GROUP below the sort if only the finisher's conditions remove rows between the two
 * (GROUP-ORDER-2), and otherwise NULL. */
static const struct plan_node *finished_below(const struct plan_node *sort,
                                              const struct bound_select *select) {
    const struct plan_node *node = sort->input;
    while (node->kind == PLAN_PROJECT) node = node->input;
    if (node->kind == PLAN_FILTER && node->filter.conditions == select->having) node = node->input;
    if (node->kind != PLAN_GROUP || node->group->finisher == NULL) return NULL;
    return node->group->finisher->condition_count == select->having_count ? node : NULL;
}

void plan_push_top_groups(struct planner *planner, const struct plan_node *sort,
                          const struct bound_select *select) {
    if (sort->sort.limit == NULL || select == NULL || !select->is_grouped) return;
    const struct plan_node *grouped = finished_below(sort, select);
    if (grouped == NULL || sort->sort.order_count > PLAN_KEYS_COMPARED_MAX) return;
    struct program_builder builder;
    struct expr_program program = finisher_begin(planner, grouped, &builder);
    finisher_emit_filter(&program, grouped->group->finisher);
    for (uint32_t i = 0; i < sort->sort.order_count; i++) {
        const struct bound_order *order = &sort->sort.order[i];
        const uint32_t column = output_of(grouped, plan_order_expr(planner, select, order->expr));
        if (column == COLUMN_NONE) return;
        program_add_order(&builder, column, order->is_descending ? INDEX_PART_DESCENDING : 0);
    }
    /* The keys break ties, so that the pages of a result neither skip nor repeat a group. */
    for (uint32_t i = 0; i < grouped->group->key_count; i++) program_add_order(&builder, i, 0);
    if (program.parameter_count == PROGRAM_PARAM_COUNT_MAX) return;
    program_set_limit(&builder, operand_param(program.parameter_count));
    if (!finisher_attach(planner, grouped, &program)) return;
    struct plan_scan *scan = grouped->input->scan;
    scan->is_top = 1;
    scan->top_limit = sort->sort.limit;
    scan->top_offset = sort->sort.offset;
    scan->order = SCAN_ANY_ORDER;
    grouped->group->is_ordered = 0;
}

/* ---- ORDER BY ---- */

/* Returns the group key whose value the expression reads, or NULL. */
static const struct expr *key_read_by(const struct plan_node *grouped, const struct expr *expr) {
    const uint32_t place = output_of(grouped, expr);
    if (place >= grouped->group->key_count) return NULL;
    const struct expr *key = grouped->group->keys[place];
    return expr->type.collation == key->type.collation ? key : NULL;
}

bool plan_groups_are_sorted(struct planner *planner, const struct plan_node *sort,
                            const struct bound_select *select) {
    if (select == NULL || !select->is_grouped || sort->sort.limit != NULL ||
        sort->sort.order_count > PLAN_KEYS_COMPARED_MAX ||
        !rule_is_on(planner, RULE_NEEDLESS_ORDER))
        return false;
    const struct plan_node *node = sort->input;
    while (node->kind == PLAN_PROJECT || node->kind == PLAN_FILTER) node = node->input;
    if (node->kind != PLAN_GROUP || !node->group->is_ordered) return false;
    const struct plan_scan *scan = node->input->scan;
    if (plan_may_lock(planner, scan->bound)) return false;
    for (uint32_t i = 0, part = 0; i < sort->sort.order_count; i++) {
        const struct bound_order *order = &sort->sort.order[i];
        const struct expr *key = key_read_by(node, plan_order_expr(planner, select, order->expr));
        if (key == NULL) return false;
        if (plan_path_fixes_column(scan->path, key->column)) continue;
        const enum path_order wanted = order->is_descending ? PATH_DESCENDING : PATH_ASCENDING;
        if (plan_path_order(scan->path, key->column, &part) != wanted) return false;
        part++;
    }
    rule_fired(planner, RULE_NEEDLESS_ORDER);
    return true;
}
