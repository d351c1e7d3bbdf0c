/* plan/index_merge.c: index merge union: reads an OR through several indexes.
 *
 * For `a = 1 OR b = 2`, one scan reads the rows with a = 1 through the index on a, and another
 * reads those with b = 2 through the index on b. A DISTINCT removes the rows that both find. Arms
 * that use the same index share one scan (access.c). Each scan also applies all other conditions.
 *
 *     DISTINCT > UNION ALL > SCAN by a
 *                            SCAN by b
 *
 *   (INDEX-MERGE-1) The scans also read the primary key, and DISTINCT compares only that key. Under
 *       READ UNCOMMITTED a row can change between two scans, and it must still appear only once.
 *   (INDEX-MERGE-2) The merge is chosen only if statistics show that it is cheaper. The overlap of
 *       the arms is unknown, so their rows are added up.
 *   (INDEX-MERGE-3) A statement that locks its rows uses the merge if it locks far fewer of them,
 *       whatever it costs. The rows are then sorted by primary key, which is MySQL's order.
 *   (INDEX-MERGE-4) In a join or a correlated subquery, the merge runs for each outer row. The scan
 *       of each index then serves a batch of outer rows with one request (plan/gather.c). Its few
 *       rows are sorted by primary key too.
 */
#include "sql/expr/node.h"
#include "sql/plan/cost.h"
#include "sql/plan/join.h"

#define PARTS_MAX 8
#define ARMS_MAX  256

/* The arms of the OR that use the same index, and therefore one scan. */
struct part {
    uint32_t index;
    struct expr **arms;
    uint32_t count;
    struct scan_goal want;
};
struct parts {
    struct part items[PARTS_MAX];
    uint32_t count;
};

/* Returns a copy of the scan's table and conditions, in which the OR at index `conjunct` keeps only
 * the given branches (`arms`). */
static struct scan_goal want_of(struct planner *planner, const struct scan_goal *all,
                                uint32_t conjunct, struct expr **arms, uint32_t arm_count) {
    struct scan_goal want = *all;
    want.conjuncts = NULL;
    want.conjunct_count = 0;
    expr_conjuncts(plan_make_logic(planner, EXPR_OR, arms, arm_count), planner->arena,
                   &want.conjuncts, &want.conjunct_count);
    struct expr **list =
        arena_array(planner->arena, struct expr *, want.conjunct_count + all->conjunct_count);
    memcpy(list, want.conjuncts, want.conjunct_count * sizeof *list);
    for (uint32_t i = 0; i < all->conjunct_count; i++)
        if (i != conjunct) list[want.conjunct_count++] = all->conjuncts[i];
    want.conjuncts = list;
    return want;
}

/* Assigns one arm of the OR to its best index. Returns false if no index serves the arm, or if the
 * OR would need more than PARTS_MAX indexes. */
static bool arm_place(struct planner *planner, const struct scan_goal *all, uint32_t conjunct,
                      uint32_t arm, struct parts *parts) {
    const struct expr *any = all->conjuncts[conjunct];
    const struct scan_goal want = want_of(planner, all, conjunct, &any->args[arm], 1);
    const struct access_path *path = plan_path_best(planner, &want);
    if (path->kind == ACCESS_FULL || path->match != NULL) return false;
    uint32_t at = 0;
    while (at < parts->count && parts->items[at].index != path->index) at++;
    if (at == PARTS_MAX) return false;
    struct part *part = &parts->items[at];
    if (at == parts->count) {
        parts->count++;
        *part = (struct part){.index = path->index};
        part->arms = arena_array(planner->arena, struct expr *, any->arg_count);
    }
    part->arms[part->count++] = any->args[arm];
    return true;
}

/* Groups the arms of an OR by their best index. Returns true if every arm has an index and at least
 * two indexes are used. */
static bool parts_find(struct planner *planner, const struct scan_goal *all, uint32_t conjunct,
                       struct parts *parts) {
    const struct expr *any = all->conjuncts[conjunct];
    *parts = (struct parts){0};
    if (any->kind != EXPR_OR || any->arg_count > ARMS_MAX) return false;
    for (uint32_t i = 0; i < any->arg_count; i++)
        if (!arm_place(planner, all, conjunct, i, parts)) return false;
    return parts->count > 1;
}

/* The fraction of the rows of the best single path that a merge may lock (INDEX-MERGE-3). */
#define MERGED_SELECTIVE_MAX 0.5
/* Under a LIMIT, a single path locks only the rows up to the last one that is needed. */
#define LIMITED_SELECTIVE_MAX 0.1

static bool has_limit(const struct planner *planner) {
    return planner->has_limit || (planner->modify != NULL && planner->modify->limit != NULL);
}

/* Returns whether the merge costs clearly less than reading `rows` rows through a single path
 * (INDEX-MERGE-2), or locks far fewer rows (INDEX-MERGE-3). */
static bool pays(struct planner *planner, const struct scan_goal *all, uint32_t conjunct,
                 struct parts *parts, double rows) {
    double cost = 0, merged_rows = 0;
    for (uint32_t i = 0; i < parts->count; i++) {
        struct part *part = &parts->items[i];
        part->want = want_of(planner, all, conjunct, part->arms, part->count);
        const struct access_path *path = plan_path_best(planner, &part->want);
        if (path->kind == ACCESS_FULL) return false;
        cost += COST_REQUEST + path->weight * (COST_KEY + COST_HASH_PROBE + path->cold_row_cost);
        merged_rows += path->weight;
    }
    bool locks_fewer =
        plan_may_lock(planner, all->table) &&
        merged_rows < rows * (has_limit(planner) ? LIMITED_SELECTIVE_MAX : MERGED_SELECTIVE_MAX);
    return locks_fewer || cost * COST_MARGIN < rows;
}

/* ---- the operators ---- */

static bool is_in_primary_key(const struct bound_table *table, uint32_t column) {
    const struct index_definition *primary = table_primary(table->base->definition);
    for (uint32_t i = 0; i < primary->part_count; i++)
        if (primary->parts[i].column == column) return true;
    return false;
}

/* Appends the hidden row id of a table without a primary key, which the binder leaves out. */
static void columns_add_row_id(struct planner *planner, struct bound_table *table) {
    const uint32_t count = table->base->definition->column_count;
    if (table->column_count == count) return;
    struct bound_column **columns = arena_alloc_zeroed(planner->arena, count * sizeof *columns);
    memcpy(columns, table->columns, table->column_count * sizeof *columns);
    table->columns = columns;
    table->column_count = count;
}

/* Adds the primary key's columns to the columns that are read, so that the DISTINCT above an index
 * merge never takes two different rows for one (INDEX-MERGE-1). Returns false if the statement has
 * no slot left to hold one of them. */
static bool columns_complete(struct planner *planner, struct bound_table *table) {
    const struct table_definition *definition = table->base->definition;
    const struct index_definition *primary = table_primary(definition);
    columns_add_row_id(planner, table);
    for (uint32_t i = 0; i < primary->part_count; i++) {
        uint32_t column = primary->parts[i].column;
        if (table->columns[column] != NULL) continue;
        struct bound_column *added =
            plan_slot_new(planner, table, &definition->columns[column].type);
        if (added == NULL) return false;
        added->column = column;
        table->columns[column] = added;
    }
    return true;
}

static struct bound_item item_of(struct planner *planner, uint32_t slot,
                                 const struct column_type *type) {
    struct expr *expr = expr_new(planner->arena, EXPR_SLOT, 0);
    expr->type = *type;
    expr->collation = type->collation;
    expr->slot = slot;
    return (struct bound_item){.expr = expr, .type = *type, .slot = slot};
}

/* Builds the column list of an index merge, with one item for each value that its scans return, and
 * returns the number of items. The first *key_count_out items are the columns of the primary key.
 */
static uint32_t items_make(struct planner *planner, const struct scan_goal *all,
                           struct bound_item **items_out, uint32_t *key_count_out) {
    const struct bound_table *table = all->table;
    struct bound_item *items =
        arena_array(planner->arena, struct bound_item, table->column_count + 1);
    uint32_t count = 0;
    for (uint32_t i = 0; i < table->column_count; i++) {
        const struct bound_column *column = table->columns[i];
        if (is_in_primary_key(table, i))
            items[count++] = item_of(planner, column->slot, &column->type);
    }
    *key_count_out = count;
    for (uint32_t i = 0; i < table->column_count; i++) {
        const struct bound_column *column = table->columns[i];
        if (column != NULL && !is_in_primary_key(table, i))
            items[count++] = item_of(planner, column->slot, &column->type);
    }
    const struct column_type bytes = column_type_varchar(ROW_INLINE_BYTES_MAX, COLLATION_BINARY);
    if (all->row_slot != UINT32_MAX) items[count++] = item_of(planner, all->row_slot, &bytes);
    *items_out = items;
    return count;
}

static enum status scans_make(struct planner *planner, struct parts *parts, struct plan_node *set) {
    for (uint32_t i = 0; i < parts->count; i++) {
        struct plan_node *node = node_new(planner, PLAN_SCAN, NULL);
        node->slots = set->slots;
        node->slot_count = set->slot_count;
        enum status status = plan_scan_make(planner, &parts->items[i].want, &node->scan);
        if (status != STATUS_OK) return status;
        plan_gather(planner, node);
        node->rows = node->cost = node->scan->path->rows;
        set->rows += node->rows;
        struct plan_query *query = arena_new(planner->arena, struct plan_query);
        *query = (struct plan_query){
            .root = node, .items = set->set.items, .item_count = set->set.item_count};
        set->set.arms[i] =
            (struct plan_set_arm){.op = i == 0 ? ARM_FIRST : ARM_UNION, .is_all = 1, .plan = query};
    }
    set->cost = set->rows;
    return STATUS_OK;
}

static struct plan_node *sort_by_primary_key(struct planner *planner,
                                             const struct bound_table *table,
                                             struct plan_node *input) {
    const struct index_definition *primary = table_primary(table->base->definition);
    struct bound_order *order =
        arena_array(planner->arena, struct bound_order, primary->part_count);
    for (uint32_t i = 0; i < primary->part_count; i++) {
        const struct bound_column *column = table->columns[primary->parts[i].column];
        order[i] = (struct bound_order){.expr = item_of(planner, column->slot, &column->type).expr,
                                        .is_descending =
                                            (primary->parts[i].flags & INDEX_PART_DESCENDING) != 0};
    }
    struct plan_node *sort = node_new(planner, PLAN_SORT, input);
    sort->sort.order = order;
    sort->sort.order_count = primary->part_count;
    return sort;
}

static enum status merge_make(struct planner *planner, const struct scan_goal *all,
                              struct parts *parts, struct plan_node **out) {
    struct plan_node *set = node_new(planner, PLAN_SET, NULL);
    struct bound_item *items;
    uint64_t *slots = slots_new(planner);
    slots_of_scan(planner, all->table, slots);
    node_set_slots(planner, set, slots);
    uint32_t key_count;
    set->set.item_count = items_make(planner, all, &items, &key_count);
    set->set.items = items;
    set->set.is_of_one_table = 1;
    set->set.arm_count = parts->count;
    set->set.arms = arena_array(planner->arena, struct plan_set_arm, parts->count);
    enum status status = scans_make(planner, parts, set);
    struct plan_node *distinct = node_new(planner, PLAN_DISTINCT, set);
    distinct->project.items = items;
    distinct->project.count = key_count;
    distinct->project.hidden_count = set->set.item_count - key_count;
    rule_fired(planner, RULE_INDEX_MERGE);
    uint32_t gathered_count = 0;
    for (uint32_t i = 0; i < parts->count && status == STATUS_OK; i++)
        gathered_count += set->set.arms[i].plan->root->scan->is_gathered;
    /* Under a LIMIT, a sort would lock or read rows that the statement does not need. */
    bool is_sorted = plan_may_lock(planner, all->table)
                         ? !has_limit(planner)
                         : gathered_count >= (has_limit(planner) ? parts->count : 1);
    *out = is_sorted ? sort_by_primary_key(planner, all->table, distinct) : distinct;
    return status;
}

/* Finds an OR among the conditions that is best read by a merge, and fills `parts` for it. */
static bool merge_find(struct planner *planner, const struct scan_goal *all, struct parts *parts) {
    const struct access_input input = plan_access_input(planner, all);
    bool is_on = rule_is_on(planner, RULE_INDEX_MERGE) &&
                 (all->table->rules_off & HINT_RULE_INDEX_MERGE) == 0;
    if (!access_scan_is_costly(&input) || !is_on) return false;
    /* The row from which VIRTUAL columns are computed has no place for a hidden row id. */
    if (all->table->virtuals != NULL && table_row_id_column(input.base->definition) >= 0)
        return false;
    const struct access_path *best = NULL;
    for (uint32_t i = 0; i < all->conjunct_count; i++) {
        if (all->conjuncts[i]->kind != EXPR_OR) continue;
        if (best == NULL) best = plan_path_best(planner, all);
        if (best->kind == ACCESS_POINT ||
            (!input.locks && best->weight < 2 * COST_REQUEST * COST_MARGIN))
            return false;
        if (parts_find(planner, all, i, parts) && pays(planner, all, i, parts, best->weight))
            return true;
    }
    return false;
}

enum status plan_index_merge(struct planner *planner, const struct scan_goal *all,
                             struct plan_node **out) {
    struct parts parts;
    *out = NULL;
    if (!merge_find(planner, all, &parts) || !columns_complete(planner, all->table))
        return STATUS_OK;
    return merge_make(planner, all, &parts, out);
}

struct join_estimate join_index_merge(struct planner *planner, const struct scan_goal *all,
                                      const uint64_t *outer) {
    struct join_estimate run = {0};
    struct parts parts;
    bool reads_outer = false;
    const bool is_allowed = all->table->lock_mode != LOCK_NONE || plan_may_batch_freely(planner);
    if (!is_allowed || !merge_find(planner, all, &parts)) return run;
    for (uint32_t i = 0; i < parts.count; i++) {
        const struct access_path *path = plan_path_best(planner, &parts.items[i].want);
        const bool has_outer_key = slots_intersect(planner, path_slots(planner, path), outer);
        const bool is_gathered = has_outer_key && plan_path_is_gathered(planner, path) &&
                                 rule_is_on(planner, RULE_GATHERED_KEYS);
        reads_outer |= has_outer_key;
        run.rows += path->rows;
        run.cost +=
            (is_gathered ? COST_KEY + COST_RUN : COST_REQUEST) + cost_read(path, path->rows);
    }
    return reads_outer ? run : (struct join_estimate){0};
}
