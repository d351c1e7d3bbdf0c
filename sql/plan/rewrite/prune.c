/* rewrite/prune.c: column pruning: removes the columns that no operator reads from the scans.
 *
 * A statement can name a column that the SQL daemon never needs, for example in a pushed-down
 * condition or in EXISTS (SELECT * ..). That is known only when the plan is complete. This pass
 * then collects the slots (the places of columns in the array in which operators pass rows) that
 * any expression reads, compiles the scans again with fewer outputs, and shortens the slot lists of
 * the operators.
 *
 *   (PRUNE-1) A slot that is read anywhere in the plan is kept everywhere.
 *   (PRUNE-2) A plan is not pruned if it has an operator whose expressions this pass does not
 *       visit: a window, VALUES, JSON_TABLE or a virtual table.
 *   (PRUNE-3) If the SQL daemon sorts by a DISTANCE, the scan returns that in place of the vector,
 *       even for rows that are rejected later. The column must therefore be a VECTOR(n), whose
 *       values cause no error, and must not belong to a view, which may hide rows.
 *   (PRUNE-4) If the SQL daemon reads a BLOB or TEXT only through summaries, such as LENGTH, LEFT,
 *       LIKE and IS NULL, the scan returns those in its place. A summary raises no condition, so
 *       the shards may also compute it for rows that never reach it. The summaries of a JSON
 *       document are its JSON_LENGTH and the parts that paths without wildcards select.
 */
#include "base/grow.h"
#include "row/format/local_stub.h"
#include "sql/expr/function.h"
#include "sql/expr/json/column.h"
#include "sql/expr/node.h"
#include "sql/function/function.h"
#include "sql/plan/shard_join_private.h"

#define PRUNED_NODES_MAX 512 /* larger plans are not pruned, because this pass never yields */
#define SUMMARIES_MAX    48
/* The summaries of a value should not be much larger than it, so at most one may exceed this. */
#define SUMMARY_BYTES_SHORT (16 * KIB)

struct pruning {
    struct planner *planner;
    /* bit sets of the columns that some operator reads, and of those removed from scans */
    uint64_t *read, *dropped;
    struct plan_node **nodes;
    uint32_t node_count, node_capacity;
    bool *is_listed; /* by node number, so that a shared DERIVED node is visited once */
    bool is_opaque;  /* the plan has an operator that prevents pruning (PRUNE-2) */
};

/* ---- finding the slots that are read ---- */

static void note_node(struct pruning *pruning, struct plan_node *node) {
    if (node == NULL || pruning->is_listed[node->number]) return;
    pruning->is_listed[node->number] = node->kind == PLAN_DERIVED;
    pruning->nodes = array_grow(pruning->planner->sets, pruning->nodes, pruning->node_count,
                                &pruning->node_capacity, sizeof *pruning->nodes);
    pruning->nodes[pruning->node_count++] = node;
}

static void note_exprs(struct pruning *pruning, struct expr **exprs, uint32_t count) {
    for (uint32_t i = 0; exprs != NULL && i < count; i++) expr_slots(exprs[i], pruning->read);
}

static void note_order(struct pruning *pruning, const struct bound_order *order, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) expr_slots(order[i].expr, pruning->read);
}

static void note_items(struct pruning *pruning, const struct bound_item *items, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        slots_set(pruning->read, items[i].slot);
        if (items[i].expr != NULL) expr_slots(items[i].expr, pruning->read);
    }
}

static void note_query(struct pruning *pruning, const struct plan_query *query) {
    if (query == NULL) return;
    for (uint32_t i = 0; i < query->item_count; i++) slots_set(pruning->read, query->items[i].slot);
    note_node(pruning, query->root);
}

/* Adds the columns that the bounds of an access path read to pruning->read. */
static void note_path(struct pruning *pruning, const struct access_path *path) {
    if (path == NULL) return;
    for (uint32_t i = 0; i < path->arm_count; i++) note_path(pruning, path->arms[i]);
    for (uint32_t i = 0; i < path->part_count; i++) {
        access_part_slots(&path->parts[i], pruning->read);
        for (uint32_t k = 0; k < path->parts[i].interval_count; k++) {
            const struct access_interval *interval = &path->parts[i].intervals[k];
            if (interval->search != NULL) expr_slots(interval->search, pruning->read);
        }
    }
}

static void note_scan(struct pruning *pruning, const struct plan_scan *scan) {
    note_path(pruning, scan->path);
    if (scan->partitions != NULL) {
        note_path(pruning, scan->partitions->partitions.path);
        note_path(pruning, scan->partitions->subpartitions.path);
    }
    note_exprs(pruning, scan->parameters, scan->parameter_count);
    note_exprs(pruning, scan->filter, scan->filter_count);
}

static void note_group(struct pruning *pruning, const struct plan_group *group) {
    note_exprs(pruning, group->keys, group->key_count);
    note_exprs(pruning, group->run_keys, group->run_key_count);
    for (uint32_t i = 0; i < group->aggregate_count; i++) {
        const struct bound_aggregate *aggregate = &group->aggregates[i];
        note_exprs(pruning, aggregate->args, aggregate->arg_count);
        note_order(pruning, aggregate->order, aggregate->order_count);
    }
}

static void note_apply(struct pruning *pruning, const struct plan_apply *apply) {
    const struct bound_subquery *subquery = apply->subquery;
    note_exprs(pruning, subquery->operands, subquery->column_count);
    note_exprs(pruning, subquery->inner_columns, subquery->column_count);
    note_exprs(pruning, subquery->comparisons, subquery->column_count);
    for (uint32_t i = 0; i < subquery->outer_slot_count; i++)
        slots_set(pruning->read, subquery->outer_slots[i]);
    note_exprs(pruning, apply->guards, apply->guard_count);
    if (apply->reader != NULL) expr_slots(apply->reader, pruning->read);
    note_query(pruning, apply->plan);
}

static void note_operator(struct pruning *pruning, const struct plan_node *node) {
    switch (node->kind) {
    case PLAN_SCAN: note_scan(pruning, node->scan); return;
    case PLAN_LOOKUP:
    /* A hash join's keys need no visit of their own, because they also occur in its conditions. */
    case PLAN_HASH:
    case PLAN_LOOP:
    case PLAN_LATERAL:
        note_exprs(pruning, node->join->conditions, node->join->condition_count);
        note_node(pruning, node->join->apply);
        return;
    case PLAN_FILTER:
        note_exprs(pruning, node->filter.conditions, node->filter.condition_count);
        return;
    case PLAN_APPLY:
        for (uint32_t i = 0; i < node->apply.count; i++) note_apply(pruning, &node->apply.items[i]);
        return;
    case PLAN_SET:
        for (uint32_t i = 0; i < node->set.arm_count; i++)
            note_query(pruning, node->set.arms[i].plan);
        return;
    case PLAN_GROUP: note_group(pruning, node->group); return;
    case PLAN_PROJECT:
    case PLAN_DISTINCT: note_items(pruning, node->project.items, node->project.count); return;
    case PLAN_SORT: note_order(pruning, node->sort.order, node->sort.order_count); return;
    case PLAN_CTE_REUSE: note_node(pruning, (struct plan_node *)(uintptr_t)node->owner); return;
    case PLAN_VIRTUAL:
    case PLAN_JSON:
    case PLAN_VALUES:
    case PLAN_WINDOW: pruning->is_opaque = true; return;
    case PLAN_ONCE:
    case PLAN_NEVER:
    case PLAN_DERIVED:
    case PLAN_CTE_WORK:
    case PLAN_SHARD_JOIN:
    case PLAN_LIMIT: return;
    }
}

/* Visits all nodes breadth first. The list of nodes grows during the loop. */
static struct pruning pruning_of(struct planner *planner, const struct plan_query *query) {
    struct pruning pruning = {.planner = planner,
                              .read = slots_new(planner),
                              .dropped = slots_new(planner),
                              .is_listed = arena_alloc_zeroed(planner->sets, planner->node_count)};
    note_query(&pruning, query);
    for (uint32_t i = 0; i < pruning.node_count; i++) {
        const struct plan_node *node = pruning.nodes[i];
        note_operator(&pruning, node);
        note_exprs(&pruning, node->gate.conditions, node->gate.count);
        note_node(&pruning, node->input);
        note_node(&pruning, node->inner);
        note_query(&pruning, node->query);
        note_query(&pruning, node->step);
    }
    return pruning;
}

/* ---- removing the others ---- */

static bool scan_prune(struct pruning *pruning, struct plan_scan *scan,
                       const struct scan_push *push) {
    const bool sorts = push != NULL && push->order_count > 0;
    if (scan->is_grouped || scan->is_top != sorts || scan->row_slot != UINT32_MAX) return false;
    struct plan_scan pruned = *scan;
    pruned.columns =
        arena_array(pruning->planner->arena, struct bound_column *, scan->column_count + 1);
    pruned.column_count = 0;
    for (uint32_t i = 0; i < scan->column_count; i++) {
        struct bound_column *column = scan->columns[i];
        if (column == NULL) continue;
        if (column->is_input || slots_have(pruning->read, column->slot))
            pruned.columns[pruned.column_count++] = column;
    }
    if (pruned.column_count == scan->column_count) return false;
    if (plan_scan_push(pruning->planner, &pruned, push) != STATUS_OK) return false;
    for (uint32_t i = 0; i < scan->column_count; i++) {
        const struct bound_column *column = scan->columns[i];
        if (column != NULL && !column->is_input && !slots_have(pruning->read, column->slot))
            slots_set(pruning->dropped, column->slot);
    }
    *scan = pruned;
    return true;
}

/* Removes the pruned columns from a node's list of slots. It allocates a new list, because nodes
 * share their lists. */
static void node_prune(const struct pruning *pruning, struct plan_node *node) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < node->slot_count; i++)
        count += !slots_have(pruning->dropped, node->slots[i]);
    if (count == node->slot_count) return;
    uint32_t *slots = arena_array(pruning->planner->arena, uint32_t, count + 1);
    for (uint32_t i = 0, at = 0; i < node->slot_count; i++)
        if (!slots_have(pruning->dropped, node->slots[i])) slots[at++] = node->slots[i];
    node->slots = slots;
    node->slot_count = count;
}

void plan_prune(struct planner *planner, const struct plan_query *query) {
    if (planner->scan_count < 2 || planner->node_count > PRUNED_NODES_MAX ||
        !rule_is_on(planner, RULE_COLUMN_PRUNING))
        return;
    struct pruning pruning = pruning_of(planner, query);
    if (pruning.is_opaque) return;
    for (uint32_t i = 0; i < pruning.node_count; i++)
        if (pruning.nodes[i]->kind == PLAN_SCAN) scan_prune(&pruning, pruning.nodes[i]->scan, NULL);
    for (uint32_t i = 0; i < pruning.node_count; i++) node_prune(&pruning, pruning.nodes[i]);
}

/* ---- values that the shards compute in place of a column ---- */

/* Placeholders stand for the values, to find out whether their columns have other readers. Each
 * later becomes a slot, or else its `origin` again. */
struct placeholders {
    struct planner *planner;
    struct expr *items[SUMMARIES_MAX];
    uint32_t count;
    /* If this is set, each summary of a column in the rows of this node gets a placeholder. */
    const struct plan_node *rows;
};

static struct expr *placeholder_add(struct placeholders *all, const struct expr *origin) {
    struct expr *value = expr_new(all->planner->arena, EXPR_CONSTANT, 0);
    value->origin = origin;
    return all->items[all->count++] = value;
}

static bool node_has_slot(const struct plan_node *node, uint32_t slot) {
    for (uint32_t i = 0; i < node->slot_count; i++)
        if (node->slots[i] == slot) return true;
    return false;
}

/* The parts of a JSON document do not count, because they seldom overlap. */
static bool is_long_summary(const struct expr *expr) {
    return expr->type.kind != COLUMN_JSON &&
           column_type_bytes_max(&expr->type) > SUMMARY_BYTES_SHORT;
}

/* Returns whether the expression is a summary of its first argument (PRUNE-4). */
static bool is_summary(struct planner *planner, struct expr *expr) {
    const bool is_scalar = expr->kind == EXPR_CALL && expr->function->class == FUNCTION_SCALAR;
    const uint16_t op = is_scalar ? expr->function->kind : 0;
    if (expr->kind != EXPR_IS_NULL && expr->kind != EXPR_LIKE && op != PROGRAM_LENGTH &&
        op != PROGRAM_JSON && (op < PROGRAM_LEFT || op > PROGRAM_SUBSTRING))
        return false;
    const struct expr *column = expr->args[0];
    if (column->kind != EXPR_COLUMN || column->table == NULL || column->table->kind != BOUND_BASE ||
        !local_stub_may_cut(&column->type))
        return false;
    for (uint32_t i = 1; i < expr->arg_count; i++)
        if (!plan_is_known_constant(expr->args[i]) ||
            (expr->args[i]->arg_count > 0 && !plan_constant_is_quiet(planner, expr->args[i])))
            return false;
    return plan_is_computable(planner, column->table, expr);
}

/* Returns the placeholder for an expression, or NULL if it gets none. */
static struct expr *placeholder_of(struct placeholders *all, struct expr *expr) {
    if (expr->arg_count == 0) return NULL;
    const struct expr *column = expr->args[0];
    if (all->rows != NULL && (column->kind != EXPR_COLUMN || !local_stub_may_cut(&column->type) ||
                              !node_has_slot(all->rows, column->slot)))
        return NULL;
    for (uint32_t i = 0; i < all->count; i++)
        if (expr_equal(expr, all->items[i]->origin)) return all->items[i];
    if (all->rows == NULL || all->count == SUMMARIES_MAX || !is_summary(all->planner, expr))
        return NULL;
    for (uint32_t i = 0; i < all->count && is_long_summary(expr); i++) {
        const struct expr *other = all->items[i]->origin;
        if (other->args[0]->slot == column->slot && is_long_summary(other)) return NULL;
    }
    return placeholder_add(all, expr);
}

/* Turns a call such as JSON_KEYS(j, path) into JSON_KEYS(j->path), if that part is a summary. */
static struct expr *with_json_part(struct placeholders *all, struct expr *call) {
    struct arena *arena = all->planner->arena;
    /* A missing part is NULL, which JSON_VALUE cannot tell from a NULL document. */
    const bool is_value = expr_is_call_of(call, BUILTIN_JSON_VALUE) &&
                          call->json_column->on_empty == JSON_RESPONSE_NULL;
    if (!is_value && !(expr_is_call_of(call, BUILTIN_JSON_KEYS) && call->arg_count == 2) &&
        !(expr_is_call_of(call, BUILTIN_JSON_CONTAINS) && call->arg_count == 3))
        return call;
    struct expr *part = expr_new(arena, EXPR_CALL, 2);
    part->function = function_find(SLICE_LITERAL("JSON_EXTRACT"));
    part->eval = part->function->eval;
    part->args[0] = call->args[0];
    part->args[1] = call->args[call->arg_count - 1];
    part->type = (struct column_type){.kind = COLUMN_JSON, .collation = COLLATION_UTF8MB4_BIN};
    part->collation = COLLATION_UTF8MB4_BIN;
    part->flags = EXPR_NULLABLE;
    if ((part = placeholder_of(all, part)) == NULL) return call;
    struct expr *copy = expr_copy(arena, call);
    copy->args[0] = part;
    copy->arg_count--;
    copy->origin = call;
    if (is_value) {
        struct json_column *column = arena_new(arena, struct json_column);
        *column = *call->json_column;
        column->path.count = 0;
        copy->json_column = column;
    }
    return copy;
}

/* Returns the expression with placeholders. It copies each node that it has to change. */
static struct expr *replaced(struct placeholders *all, struct expr *expr) {
    struct expr *copy = placeholder_of(all, expr);
    if (copy != NULL) return copy;
    copy = expr = with_json_part(all, expr);
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        struct expr *arg = replaced(all, expr->args[i]);
        if (arg == expr->args[i]) continue;
        if (copy == expr) copy = expr_copy(all->planner->arena, expr);
        copy->args[i] = arg;
    }
    return copy;
}

static struct expr **list_replaced(struct placeholders *all, struct expr **list, uint32_t count) {
    return replaced(all, &(struct expr){.kind = EXPR_ROW, .args = list, .arg_count = count})->args;
}

/* Calls `replaced` on copies of the node's lists, which may belong to the bound statement. */
static void node_replace(struct placeholders *all, struct plan_node *node) {
    struct arena *arena = all->planner->arena;
    if (node->kind == PLAN_PROJECT || node->kind == PLAN_DISTINCT) {
        const uint32_t count = node->project.count + node->project.hidden_count;
        struct bound_item *items = arena_array(arena, struct bound_item, count);
        for (uint32_t i = 0; i < count; i++) {
            items[i] = node->project.items[i];
            if (items[i].expr != NULL) items[i].expr = replaced(all, items[i].expr);
        }
        node->project.items = items;
    } else if (node->kind == PLAN_FILTER) {
        node->filter.conditions =
            list_replaced(all, node->filter.conditions, node->filter.condition_count);
    } else if (node->kind == PLAN_SCAN) {
        node->scan->filter = list_replaced(all, node->scan->filter, node->scan->filter_count);
    } else if (node->kind == PLAN_GROUP && node->group->partials == NULL) {
        struct plan_group *group = node->group;
        struct bound_aggregate *aggregates =
            arena_array(arena, struct bound_aggregate, group->aggregate_count);
        for (uint32_t i = 0; i < group->aggregate_count; i++) {
            aggregates[i] = group->aggregates[i];
            aggregates[i].args = list_replaced(all, aggregates[i].args, aggregates[i].arg_count);
        }
        group->aggregates = aggregates;
        group->keys = list_replaced(all, group->keys, group->key_count);
    }
}

/* Returns the node below `node` at which the slot enters its rows. That is the lookup join that
 * fetches it, or else the first input. */
static struct plan_node *slot_source(struct planner *planner, struct plan_node *node,
                                     uint32_t slot) {
    for (; node->kind == PLAN_PROJECT || node->kind == PLAN_FILTER || node->kind == PLAN_APPLY ||
           node->kind == PLAN_HASH || node->kind == PLAN_LOOKUP;
         node = node->input)
        if (node->kind == PLAN_LOOKUP && node->join->kind == JOIN_INNER &&
            slots_have(node_slots(planner, node->inner), slot))
            break;
    return node;
}

static void node_replace_slot(struct plan_node *node, uint32_t old_slot, uint32_t new_slot) {
    for (uint32_t i = 0; i < node->slot_count; i++)
        if (node->slots[i] == old_slot) node->slots[i] = new_slot;
}

static void vector_prune(struct planner *planner, const struct plan_query *query,
                         struct plan_node *project, struct expr *key) {
    struct expr *distance = expr_find_distance(key);
    if (distance == NULL) return;
    const uint32_t side = distance->args[0]->kind != EXPR_COLUMN;
    const struct expr *vector = distance->args[side];
    if (vector->kind != EXPR_COLUMN) return;
    struct plan_node *source = slot_source(planner, project, vector->slot);
    struct plan_node *node = source->kind == PLAN_LOOKUP ? source->inner : source;
    if (node->kind != PLAN_SCAN || node->scan->is_gathered ||
        node->scan->path->kind == ACCESS_POINT || !column_type_is_vector(&vector->type) ||
        vector->type.length == 0 ||
        slots_are_read_by(planner, distance->args[!side], node_slots(planner, source)) ||
        slots_are_read_by(planner, distance->args[2], node_slots(planner, source)) ||
        !plan_is_computable(planner, node->scan->bound, distance))
        return;
    struct placeholders all = {.planner = planner};
    struct expr *value = placeholder_add(&all, distance);
    for (struct plan_node *user = project; user != source; user = user->input)
        node_replace(&all, user);
    struct pruning pruning = pruning_of(planner, query);
    *value = *distance;
    const struct scan_push push = {.values = &distance, .value_count = 1};
    if (pruning.is_opaque || slots_have(pruning.read, vector->slot) ||
        !scan_prune(&pruning, node->scan, &push))
        return;
    *value = *plan_pushed_key(planner, node->scan, node->scan->column_count - 1, distance);
    node_replace_slot(node, vector->slot, value->slot);
    for (node = project; node != NULL; node = node->input)
        node_replace_slot(node, vector->slot, value->slot);
    for (uint32_t i = 0; i < pruning.node_count; i++) node_prune(&pruning, pruning.nodes[i]);
}

void plan_prune_vectors(struct planner *planner, const struct plan_query *query) {
    struct node_queue all;
    if (!rule_is_on(planner, RULE_COLUMN_PRUNING) || !plan_list_nodes(planner, query, &all)) return;
    for (uint32_t i = 0; i < all.count; i++) {
        struct plan_node *sort = all.nodes[i], *input = sort->input;
        if (sort->kind != PLAN_SORT || sort->sort.limit == NULL || input->kind != PLAN_PROJECT)
            continue;
        const struct expr *key = sort->sort.order[0].expr;
        for (uint32_t k = 0; key->kind == EXPR_SLOT && k < input->project.count; k++)
            if (input->project.items[k].slot == key->slot)
                vector_prune(planner, query, input, input->project.items[k].expr);
    }
}

/* An outer join makes the slot of IS NULL or IS NOT NULL null, as it would have made the column. */
static enum status eval_null_test(const struct expr *expr, struct eval_context *context,
                                  struct value *out) {
    *out = context->slots[expr->slot];
    if (value_is_null(out)) *out = value_of_int((expr->origin->flags & EXPR_IS_NEGATED) == 0);
    return STATUS_OK;
}

/* Lets a placeholder read an output of the scan, which passes through the nodes like its column. */
static void summary_read(const struct pruning *pruning, const struct plan_scan *scan,
                         uint32_t place, struct expr *summary, struct expr *value) {
    struct planner *planner = pruning->planner;
    *value = *plan_pushed_key(planner, scan, place, summary);
    value->coercibility = summary->coercibility;
    value->operation = expr_is_boolean(summary);
    if (summary->kind == EXPR_IS_NULL) value->eval = eval_null_test;
    for (uint32_t i = 0; i < pruning->node_count; i++) {
        struct plan_node *node = pruning->nodes[i];
        if (!node_has_slot(node, summary->args[0]->slot)) continue;
        uint64_t *slots = node_slots(planner, node);
        slots_set(slots, value->slot);
        node_set_slots(planner, node, slots);
    }
}

static bool has_long_column(const struct plan_node *node) {
    for (uint32_t i = 0; node->kind == PLAN_SCAN && i < node->scan->column_count; i++) {
        const struct bound_column *column = node->scan->columns[i];
        if (column != NULL && local_stub_may_cut(&column->type)) return true;
    }
    return false;
}

/* Returns whether the scan's program can be compiled again, and no other scan fills its slots. */
static bool scan_may_summarize(const struct pruning *pruning, const struct plan_scan *scan) {
    for (uint32_t i = 0; i < scan->column_count; i++) {
        const struct bound_column *column = scan->columns[i];
        if (column != NULL && column->column == UINT32_MAX &&
            slots_have(pruning->read, column->slot))
            return false;
    }
    for (uint32_t i = 0; i < pruning->node_count; i++) {
        const struct plan_node *other = pruning->nodes[i];
        if (other->kind == PLAN_SHARD_JOIN) return false;
        if (has_long_column(other) && other->scan != scan && other->scan->bound == scan->bound)
            return false;
    }
    return scan->loose == NULL && scan->bound->virtuals == NULL;
}

static void scan_summarize(struct pruning *pruning, struct plan_scan *scan,
                           struct expr *const *placeholders, struct expr **summaries,
                           uint32_t count) {
    struct scan_push push = scan->is_top && !scan->is_grouped ? *scan->top : (struct scan_push){0};
    struct expr *values[SUMMARIES_MAX];
    push.values = arena_array(pruning->planner->arena, struct expr *, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct expr *column = summaries[i]->args[0];
        if (column->table != scan->bound || slots_have(pruning->read, column->slot)) continue;
        values[push.value_count] = placeholders[i];
        push.values[push.value_count++] = summaries[i];
    }
    if (!scan_prune(pruning, scan, &push)) return;
    uint32_t first = 0;
    while (push.value_count > 0 && scan->columns[first]->column != UINT32_MAX) first++;
    for (uint32_t i = 0; i < push.value_count; i++)
        summary_read(pruning, scan, first + i, push.values[i], values[i]);
}

void plan_prune_long_values(struct planner *planner, const struct plan_query *query) {
    if (planner->node_count > PRUNED_NODES_MAX || !rule_is_on(planner, RULE_COLUMN_PRUNING)) return;
    struct pruning pruning = pruning_of(planner, query);
    bool has_long = false;
    for (uint32_t i = 0; i < pruning.node_count; i++) has_long |= has_long_column(pruning.nodes[i]);
    if (pruning.is_opaque || !has_long) return;
    struct placeholders all = {.planner = planner};
    for (uint32_t i = 0; i < pruning.node_count; i++) {
        struct plan_node *node = pruning.nodes[i];
        all.rows = node->input != NULL ? node->input : node;
        node_replace(&all, node);
    }
    pruning = pruning_of(planner, query);
    struct expr *summaries[SUMMARIES_MAX];
    for (uint32_t i = 0; i < all.count; i++) {
        summaries[i] = (struct expr *)(uintptr_t)all.items[i]->origin;
        *all.items[i] = *summaries[i];
    }
    for (uint32_t i = 0; i < pruning.node_count; i++)
        if (has_long_column(pruning.nodes[i]) &&
            scan_may_summarize(&pruning, pruning.nodes[i]->scan))
            scan_summarize(&pruning, pruning.nodes[i]->scan, all.items, summaries, all.count);
    for (uint32_t i = 0; i < pruning.node_count; i++) node_prune(&pruning, pruning.nodes[i]);
}
