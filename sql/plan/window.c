/* plan/window.c: orders a block's window functions so that they need few sorts.
 *
 *     PROJECT (keys, arguments) > WINDOW (no order) > SORT > WINDOW > WINDOW > SORT > WINDOW
 *
 * Functions whose windows have the same PARTITION BY and ORDER BY form one "step", which becomes
 * one WINDOW operator. Steps that need no order come first. Then the rows are sorted for the step
 * with the most keys, and every step that this order also satisfies follows without a sort of its
 * own. This repeats until no step is left.
 *
 *   (PLAN-WINDOW-1) Only the order within a partition is prescribed, and not the order of the
 *       partitions. So the partition keys may be sorted in any sequence, and those that other steps
 *       share come first.
 *   (PLAN-WINDOW-2) An index that has the required order replaces the first sort.
 */
#include "sql/plan/private.h"

/* ---- steps ---- */

struct steps {
    /* One entry for each set of window functions with the same PARTITION BY and ORDER BY. An entry
     * becomes NULL once its WINDOW operator is in the plan. */
    struct plan_window **items;
    uint32_t count;
};

static bool keys_equal(const struct plan_window *step, const struct bound_window *window) {
    bool is_same = step->partition_count == window->partition_count &&
                   step->order_count == window->order_count;
    for (uint32_t i = 0; is_same && i < step->partition_count; i++) {
        is_same = expr_equal(step->partition[i], window->partition[i]);
    }
    for (uint32_t i = 0; is_same && i < step->order_count; i++) {
        is_same = step->order[i].is_descending == window->order[i].is_descending &&
                  expr_equal(step->order[i].expr, window->order[i].expr);
    }
    return is_same;
}

static struct plan_window *step_of(struct planner *planner, const struct bound_window *window,
                                   struct steps *steps, uint32_t call_count) {
    for (uint32_t i = 0; i < steps->count; i++) {
        if (keys_equal(steps->items[i], window)) return steps->items[i];
    }
    struct plan_window *step = arena_new(planner->arena, struct plan_window);
    *step = (struct plan_window){.partition = window->partition,
                                 .partition_count = window->partition_count,
                                 .order = window->order,
                                 .order_count = window->order_count};
    step->calls = arena_array(planner->arena, const struct bound_window_call *, call_count);
    steps->items[steps->count++] = step;
    return step;
}

static struct steps steps_make(struct planner *planner, const struct bound_select *select) {
    uint32_t count = select->window_call_count;
    struct steps steps = {.items = arena_array(planner->arena, struct plan_window *, count)};
    for (uint32_t i = 0; i < count; i++) {
        const struct bound_window_call *call = &select->window_calls[i];
        struct plan_window *step = step_of(planner, call->window, &steps, count);
        step->calls[step->call_count++] = call;
    }
    return steps;
}

/* ---- which sort order satisfies a step ---- */

/* The keys by which the rows are sorted. */
struct order_list {
    struct bound_order *items;
    uint32_t count;
    /* the number of leading keys that come from PARTITION BY, and so may be sorted in either
     * direction */
    uint32_t partition_count;
};

static bool is_constant(const struct expr *expr) {
    return (expr->flags & EXPR_STATEMENT_CONSTANT) != 0;
}

static bool list_has(const struct bound_order *items, uint32_t count, const struct expr *key) {
    for (uint32_t i = 0; i < count; i++) {
        if (expr_equal(items[i].expr, key)) return true;
    }
    return false;
}

static bool is_partitioned_by(const struct plan_window *step, const struct expr *key) {
    for (uint32_t i = 0; i < step->partition_count; i++) {
        if (expr_equal(step->partition[i], key)) return true;
    }
    return false;
}

/* Returns whether rows sorted by `list` are in the order that the window `step` needs: by its
 * PARTITION BY keys, in any sequence, and then by its ORDER BY. */
static bool list_serves(const struct order_list *list, const struct plan_window *step) {
    uint32_t at = 0, wanted = 0;
    while (at < list->count && is_partitioned_by(step, list->items[at].expr)) at++;
    for (uint32_t i = 0; i < step->partition_count; i++) {
        if (is_constant(step->partition[i])) continue;
        if (!list_has(list->items, at, step->partition[i])) return false;
    }
    for (uint32_t i = 0; i < step->order_count; i++) {
        const struct bound_order *order = &step->order[i];
        if (is_constant(order->expr) || list_has(list->items, at + wanted, order->expr)) continue;
        if (at + wanted == list->count) return false;
        const struct bound_order *next = &list->items[at + wanted++];
        bool is_next =
            expr_equal(next->expr, order->expr) && next->is_descending == order->is_descending;
        if (!is_next) return false;
    }
    return true;
}

/* Counts the windows that are partitioned by `key` and are not in the plan yet. Keys with a higher
 * count are sorted first, so that more windows can share the sort (PLAN-WINDOW-1). */
static uint32_t times_wanted(const struct steps *steps, const struct expr *key) {
    uint32_t times = 0;
    for (uint32_t i = 0; i < steps->count; i++) {
        if (steps->items[i] != NULL && is_partitioned_by(steps->items[i], key)) times++;
    }
    return times;
}

static struct order_list list_for(struct planner *planner, const struct steps *steps,
                                  const struct plan_window *step) {
    struct order_list list = {.items = arena_array(planner->arena, struct bound_order,
                                                   step->partition_count + step->order_count + 1)};
    for (uint32_t i = 0; i < step->partition_count; i++) {
        struct expr *key = step->partition[i];
        if (is_constant(key) || list_has(list.items, list.count, key)) continue;
        uint32_t at = list.count++, times = times_wanted(steps, key);
        for (; at > 0 && times_wanted(steps, list.items[at - 1].expr) < times; at--) {
            list.items[at] = list.items[at - 1];
        }
        list.items[at] = (struct bound_order){.expr = key};
    }
    list.partition_count = list.count;
    for (uint32_t i = 0; i < step->order_count; i++) {
        if (is_constant(step->order[i].expr)) continue;
        if (!list_has(list.items, list.count, step->order[i].expr))
            list.items[list.count++] = step->order[i];
    }
    return list;
}

/* ---- an index that has the order (PLAN-WINDOW-2) ---- */

struct index_order {
    const struct access_path *path;
    uint32_t part; /* the next index part to compare with a sort key */
    struct order_list *list;
};

/* Returns whether the next index part matches the sort key at `at`. Partition keys may be reordered
 * to achieve that. */
static bool index_has_key(struct planner *planner, const struct bound_select *select,
                          struct index_order *order, uint32_t at) {
    struct order_list *list = order->list;
    uint32_t end = at < list->partition_count ? list->partition_count : at + 1;
    for (uint32_t i = at; i < end; i++) {
        const struct expr *column = plan_order_column(planner, select, list->items[i].expr);
        if (column == NULL || column->table->base != order->path->table) return false;
        uint32_t part = order->part;
        if (plan_path_order(order->path, column->column, &part) != PATH_ASCENDING) continue;
        order->part = part + 1;
        const struct bound_order taken = list->items[i];
        list->items[i] = list->items[at];
        list->items[at] = taken;
        return true;
    }
    return false;
}

static bool path_has_order(struct planner *planner, const struct bound_select *select,
                           const struct access_path *path, struct order_list *list) {
    struct index_order order = {.path = path, .list = list};
    for (uint32_t i = 0; i < list->count; i++) {
        bool turns = i > list->partition_count &&
                     list->items[i].is_descending != list->items[i - 1].is_descending;
        if (turns || !index_has_key(planner, select, &order, i)) return false;
    }
    return true;
}

static bool scan_take_path(struct planner *planner, const struct bound_select *select,
                           struct plan_scan *scan, struct order_list *list) {
    if (scan->path->kind == ACCESS_POINT) return false;
    if (path_has_order(planner, select, scan->path, list)) return true;
    const struct table_definition *definition = scan->bound->base->definition;
    for (uint32_t i = 0; i < definition->index_count && scan->path->kind == ACCESS_FULL; i++) {
        if (definition->indexes[i].state != INDEX_PUBLIC) continue;
        struct access_path *path = plan_path_through(planner, scan, i);
        if (!path_has_order(planner, select, path, list)) continue;
        scan->path = path;
        return true;
    }
    return false;
}

static bool order_by_index(struct planner *planner, const struct bound_select *select,
                           struct plan_node *node, struct order_list *list) {
    struct plan_scan *scan = plan_ordering_scan(node, select);
    if (scan == NULL || !scan_take_path(planner, select, scan, list)) return false;
    bool is_descending =
        list->count > list->partition_count && list->items[list->partition_count].is_descending;
    for (uint32_t i = 0; i < list->partition_count; i++) {
        list->items[i].is_descending = is_descending;
    }
    scan->order = SCAN_INDEX_ORDER;
    scan->is_descending = is_descending;
    return true;
}

/* ---- nodes ---- */

static void add_window(struct planner *planner, struct plan_window *step, struct plan_node **node) {
    struct plan_node *window = node_new(planner, PLAN_WINDOW, *node);
    window->window = step;
    uint64_t *slots = node_slots(planner, *node);
    for (uint32_t i = 0; i < step->call_count; i++) {
        slots_set(slots, step->calls[i]->function.slot);
    }
    node_set_slots(planner, window, slots);
    *node = window;
}

static void add_served(struct planner *planner, struct steps *steps, const struct order_list *list,
                       struct plan_node **node) {
    for (uint32_t i = 0; i < steps->count; i++) {
        if (steps->items[i] == NULL || !list_serves(list, steps->items[i])) continue;
        add_window(planner, steps->items[i], node);
        steps->items[i] = NULL;
    }
}

static const struct plan_window *largest_step(const struct steps *steps) {
    const struct plan_window *largest = NULL;
    for (uint32_t i = 0; i < steps->count; i++) {
        const struct plan_window *step = steps->items[i];
        bool is_larger = step != NULL &&
                         (largest == NULL || step->partition_count + step->order_count >
                                                 largest->partition_count + largest->order_count);
        if (is_larger) largest = step;
    }
    return largest;
}

void plan_early_items(struct planner *planner, struct bound_item *items, uint32_t count,
                      struct plan_node **node) {
    if (count == 0) return;
    struct plan_node *project = node_new(planner, PLAN_PROJECT, *node);
    project->project.items = items;
    project->project.count = count;
    uint64_t *slots = node_slots(planner, *node);
    for (uint32_t i = 0; i < count; i++) slots_set(slots, items[i].slot);
    node_set_slots(planner, project, slots);
    *node = project;
}

void plan_windows(struct planner *planner, const struct bound_select *select,
                  struct plan_node **node) {
    if (select->window_call_count == 0) return;
    plan_early_items(planner, select->window_items, select->window_item_count, node);
    struct steps steps = steps_make(planner, select);
    const struct order_list none = {0};
    add_served(planner, &steps, &none, node);
    const struct plan_window *step;
    while ((step = largest_step(&steps)) != NULL) {
        struct order_list list = list_for(planner, &steps, step);
        if (!order_by_index(planner, select, *node, &list)) {
            struct plan_node *sort = node_new(planner, PLAN_SORT, *node);
            sort->sort.order = list.items;
            sort->sort.order_count = list.count;
            *node = sort;
        }
        add_served(planner, &steps, &list, node);
    }
}

/* ---- the query's own order ---- */

static const struct expr *item_expr(const struct bound_select *select, const struct expr *slot) {
    for (uint32_t i = 0; i < select->item_count + select->hidden_item_count; i++) {
        if (select->items[i].slot == slot->slot) return select->items[i].expr;
    }
    return slot;
}

bool plan_windows_order(const struct plan_node *root, const struct bound_query *query,
                        const struct bound_select *select) {
    if (select == NULL || select->window_call_count == 0 || root->kind != PLAN_PROJECT)
        return false;
    const struct plan_node *node = root->input;
    while (node->kind == PLAN_WINDOW) node = node->input;
    bool is_sorted = node->kind == PLAN_SORT && node->sort.order_count >= query->order_count;
    for (uint32_t i = 0; i < query->order_count && is_sorted; i++) {
        const struct bound_order *have = &node->sort.order[i], *want = &query->order[i];
        is_sorted = have->is_descending == want->is_descending &&
                    expr_equal(have->expr, item_expr(select, want->expr));
    }
    return is_sorted;
}
