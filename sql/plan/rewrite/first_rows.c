/* rewrite/first_rows.c: applies ORDER BY .. LIMIT early, below joins and subqueries.
 *
 *   SELECT p.day, u.name, (SELECT COUNT(*) FROM reply r WHERE r.post = p.id)
 *   FROM post p LEFT JOIN user u ON u.id = p.user ORDER BY p.day DESC LIMIT 20
 *
 * An outer join removes no row of its outer side, and neither does a subquery in the select list.
 * So the first twenty posts are found first, and only they are joined and passed to the subquery:
 *
 *     LIMIT > SORT > APPLY > LEFT JOIN u > SORT, top-N > SCAN p
 *
 * An inner join removes an unknown number of rows. If an index of one table has the order, that
 * table becomes the driving table ("leader"). Its rows stream through the joins until the LIMIT is
 * filled (plan/presorted.c). Without ORDER BY it is enough to choose join methods that suit few
 * rows.
 *
 * These are the conservative and aggressive strategies of Carey and Kossmann, "On Saying 'Enough
 * Already!' in SQL", SIGMOD 1997.
 *
 *   (FIRST-ROWS-1) All conditions are evaluated below the early limit, and ORDER BY reads nothing
 *       that is computed above it.
 *   (FIRST-ROWS-2) The early limit passes at least as many rows as the query needs. The final sort
 *       and limit stay, because a join may multiply or reorder its rows.
 *   (FIRST-ROWS-3) The number of rows decides between lookups and a hash join, so the LIMIT has a
 *       size class like a key range (plan/range.c).
 *   (FIRST-ROWS-4) A streamed join reads rows in batches, and thus more than it needs. So it must
 *       call no stored routine and draw no random number. It is used only if the whole join would
 *       be expensive.
 *   (FIRST-ROWS-5) A join that locks rows begins with the ordered table whatever that costs,
 *       because it must lock nothing beyond its last row. Its batches follow the rows that the
 *       LIMIT still needs (exec_demand).
 *   (FIRST-ROWS-6) A fenced view (BARRIER-3) can drive the join if one of its tables can drive the
 *       view. It gets a second plan for that case. That plan has no limit of its own, because the
 *       joins above it remove rows too. Its first scan is streamed.
 */
#include <math.h>

#include "sql/parse/ast_query.h"
#include "sql/plan/join.h"

#define FIRST_ROWS_MAX (1u << 20) /* a LIMIT of this size or more is not applied early */

/* The size classes of LIMIT plus OFFSET, and the row count that the planner assumes for each
 * (FIRST-ROWS-3). */
static const struct limit_class {
    uint64_t below;
    double typical;
} limit_classes[] = {{128, 32},
                     {2048, 512},
                     {16384, 4096},
                     {131072, 32768},
                     {FIRST_ROWS_MAX, 262144},
                     {UINT64_MAX, INFINITY}};

uint8_t plan_limit_class(const struct expr *limit, const struct expr *offset,
                         struct eval_context *eval) {
    uint64_t sum = 0;
    const struct expr *const parts[] = {limit, offset};
    for (uint32_t i = 0; i < ARRAY_COUNT(parts); i++) {
        struct value value;
        if (parts[i] == NULL) continue;
        if (eval == NULL || expr_eval(parts[i], eval, &value) != STATUS_OK) return 0;
        bool is_count = value.kind == VALUE_UINT || (value.kind == VALUE_INT && value.i >= 0);
        sum += is_count ? MIN(value.u, (uint64_t)FIRST_ROWS_MAX) : 0;
    }
    uint8_t class = 0;
    while (sum >= limit_classes[class].below) class += 1;
    return class;
}

double plan_limit_typical(const struct expr *limit, const struct expr *offset,
                          struct eval_context *eval) {
    return limit_classes[plan_limit_class(limit, offset, eval)].typical;
}

double plan_limit_rows(struct planner *planner, const struct bound_query *query) {
    if (planner->limit == NULL && query->limit->kind != EXPR_CONSTANT) {
        planner->limit = query->limit;
        planner->offset = query->offset;
    }
    return plan_limit_typical(query->limit, query->offset, planner->input->eval);
}

/* Returns whether each row of FROM and WHERE gives exactly one result row, and whether the select
 * list has no side effects. */
static bool keeps_rows(const struct bound_select *select) {
    bool is_plain = select->from != NULL && !select->is_grouped && !select->is_distinct &&
                    select->having_count == 0 && select->window_call_count == 0;
    for (uint32_t i = 0; i < select->item_count + select->hidden_item_count && is_plain; i++)
        is_plain = (select->items[i].expr->flags & (EXPR_NOT_DETERMINISTIC | EXPR_WAITS)) == 0;
    return is_plain;
}

void plan_first_rows_begin(struct planner *planner, const struct bound_query *query) {
    const struct bound_select *select = query->arm_count == 1 ? query->arms[0].select : NULL;
    planner->limited = NULL;
    if (query->limit == NULL || select == NULL || planner->modify != NULL) return;
    if (!rule_is_on(planner, RULE_EARLY_LIMIT) || !keeps_rows(select) ||
        plan_counts_found_rows(planner, query))
        return;
    bool is_alone = select->table_count == 1 && select->row_subquery_count == 0;
    /* With one base table and no subquery there is no later step to move the LIMIT below.
     * plan/order.c pushes it into the scan. */
    if (is_alone && select->tables[0]->kind == BOUND_BASE) return;
    if (plan_limit_rows(planner, query) < INFINITY) planner->limited = query;
}

/* Returns a sort key as an expression over the columns of FROM, or NULL if it can be computed only
 * later. */
static struct expr *order_in_from(struct planner *planner, const struct bound_select *select,
                                  struct expr *expr) {
    const uint8_t later = EXPR_HAS_SUBQUERY | EXPR_NOT_DETERMINISTIC | EXPR_WAITS;
    expr = plan_order_expr(planner, select, expr);
    return (expr->flags & later) == 0 && expr->kind != EXPR_SLOT ? expr : NULL;
}

/* Returns whether ORDER BY may read one of the columns in `set`. It returns true when in doubt. */
static bool order_reads(struct planner *planner, const uint64_t *set) {
    const struct bound_query *query = planner->limited;
    for (uint32_t i = 0; i < query->order_count; i++) {
        const struct expr *expr =
            order_in_from(planner, query->arms[0].select, query->order[i].expr);
        uint64_t *read = slots_new(planner);
        if (expr == NULL) return true;
        expr_slots(expr, read);
        if (slots_intersect(planner, read, set)) return true;
    }
    return false;
}

bool plan_is_limited_early(const struct planner *planner, const struct conditions *where) {
    return planner->limited != NULL && where->block == planner->limited->arms[0].select;
}

static bool is_of_leading_view(const struct planner *planner, const struct conditions *where) {
    return planner->limited != NULL && planner->leading_view != NULL && where->block != NULL &&
           where->block->from == planner->leading_view->from;
}

/* Returns whether the block's joins should be planned for the first rows of planner->limited. */
static bool feeds_limited(const struct planner *planner, const struct conditions *where) {
    return plan_is_limited_early(planner, where) || is_of_leading_view(planner, where);
}

static bool is_awaited(struct planner *planner, const struct join_relation *relation,
                       const struct conditions *where) {
    for (uint32_t i = 0; i < where->count; i++)
        if (!where->items[i].is_used &&
            slots_intersect(planner, where->items[i].slots, relation->slots))
            return true;
    return order_reads(planner, relation->slots);
}

/* Marks the LEFT JOINs that can run after ORDER BY .. LIMIT, for the remaining rows only. Such a
 * join is one whose columns neither WHERE nor ORDER BY reads, and which no join below the LIMIT has
 * to follow (FIRST-ROWS-1). */
void plan_first_rows_relations(struct planner *planner, const struct conditions *where,
                               struct join_relations *relations) {
    uint64_t late = 0, all = BIT(relations->count) - 1, before;
    if (!plan_is_limited_early(planner, where) || relations->is_straight) return;
    for (uint32_t i = 0; i < relations->count; i++) {
        const struct join_relation *relation = &relations->items[i];
        if (relation->kind == JOIN_LEFT && !is_awaited(planner, relation, where)) late |= BIT(i);
    }
    do {
        before = late;
        for (uint32_t i = 0; i < relations->count; i++)
            if ((late & BIT(i)) == 0) late &= ~relations->items[i].after;
    } while (late != before);
    for (uint32_t i = 0; i < relations->count; i++)
        if ((late & BIT(i)) != 0) relations->items[i].after |= all & ~late;
    relations->late = late;
}

/* ---- inner joins ---- */

/* Returns whether the conditions allow a streamed join (FIRST-ROWS-4). None may call a stored
 * function or wait, and all must be evaluated below the sort that counts the rows. A subquery runs
 * above an early sort, unless its result is among the slots `joined`. NULL stands for all slots. */
static bool allow_streaming(const struct planner *planner, const struct conditions *conditions,
                            const uint64_t *joined) {
    for (uint32_t i = 0; conditions != NULL && i < conditions->count; i++) {
        const struct condition_pending *item = &conditions->items[i];
        const uint8_t flags = item->expr->flags;
        const bool is_later = (flags & EXPR_NOT_DETERMINISTIC) != 0 ||
                              ((flags & EXPR_HAS_SUBQUERY) != 0 && joined != NULL &&
                               !slots_contain(planner, joined, item->slots));
        if ((!item->is_used && is_later) || (flags & EXPR_WAITS) != 0) return false;
    }
    return true;
}

bool plan_may_stream(struct planner *planner, const struct conditions *where,
                     const struct join_relations *relations) {
    uint64_t *joined = plan_wants_first_groups(planner, where) ? NULL : slots_new(planner);
    for (uint32_t i = 0; joined != NULL && i < relations->count; i++)
        slots_add(planner, joined, relations->items[i].slots);
    for (uint32_t i = 0; i < relations->count; i++) {
        const struct bound_table *table = join_relation_table(&relations->items[i]);
        bool is_locked = table != NULL && table->lock_mode != LOCK_NONE;
        bool may_call = table == NULL && planner->input->bound->has_routine;
        if (is_locked || may_call || !allow_streaming(planner, relations->items[i].on, joined))
            return false;
    }
    return allow_streaming(planner, where, joined);
}

static bool gives_order(struct planner *planner, const struct conditions *where,
                        const uint64_t *known, struct bound_table *table) {
    const bool is_plain = feeds_limited(planner, where);
    if (is_plain && planner->limited->order_count == 0) return true;
    const struct plan_mark mark = plan_mark(planner);
    struct scan_goal want;
    const struct access_path *path = join_access_path(planner, where, table, known, &want);
    bool gives = is_plain ? plan_has_ordered_path(planner, &want, path, planner->limited)
                          : plan_leads_groups(planner, &want, path);
    plan_release(planner, &mark);
    return gives;
}

static uint64_t relations_in_order(struct planner *planner, const struct conditions *where,
                                   const uint64_t *known, const struct join_relations *relations) {
    uint64_t leaders = 0;
    for (uint32_t i = 0; i < relations->count; i++) {
        const struct join_relation *relation = &relations->items[i];
        struct bound_table *table = join_relation_table(relation);
        if (relation->on != NULL || relation->after != 0) continue;
        if (table != NULL ? gives_order(planner, where, known, table)
                          : relation->leading_node != NULL)
            leaders |= BIT(i);
    }
    return leaders;
}

double plan_first_rows_count(struct planner *planner, const struct conditions *where) {
    if (feeds_limited(planner, where)) return plan_limit_rows(planner, planner->limited);
    if (!plan_wants_first_groups(planner, where)) return INFINITY;
    return plan_limit_rows(planner, planner->first_groups->query);
}

double join_rows_wanted(struct planner *planner, const struct join_relations *relations,
                        const struct conditions *where, const uint64_t *known) {
    const double count = plan_first_rows_count(planner, where);
    if (count == INFINITY || !plan_expects_early_stop(planner)) return INFINITY;
    return relations_in_order(planner, where, known, relations) != 0 ? count : INFINITY;
}

bool plan_locks_first_rows(const struct planner *planner, const struct conditions *where,
                           const struct join_relations *relations) {
    for (uint32_t i = 0; i < relations->count && plan_is_limited_early(planner, where); i++) {
        const struct bound_table *table = join_relation_table(&relations->items[i]);
        if (table != NULL && table->lock_mode != LOCK_NONE) return true;
    }
    return false;
}

uint64_t plan_first_rows_leaders(struct planner *planner, const struct conditions *where,
                                 const uint64_t *known, const struct join_relations *relations) {
    if (plan_first_rows_count(planner, where) == INFINITY || !plan_expects_early_stop(planner))
        return 0;
    if (!plan_may_stream(planner, where, relations) &&
        !plan_locks_first_rows(planner, where, relations))
        return 0;
    return relations_in_order(planner, where, known, relations);
}

enum status plan_first_rows_view(struct planner *planner, const struct conditions *where,
                                 const uint64_t *known, struct join_relation *view) {
    const struct bound_select *fenced = plan_merged_select(planner, view->from->table);
    if (fenced == NULL || !feeds_limited(planner, where) || plan_locks_rows(planner, view->from) ||
        !plan_may_try_alternative(planner))
        return STATUS_OK;
    struct leading_view own = {.from = fenced->from}, *outer = planner->leading_view;
    struct conditions conditions = conditions_clone(planner, where);
    const uint64_t rules_used = planner->rules_used;
    struct plan_node *node;
    planner->leading_view = &own;
    const enum status status = plan_table(planner, view->from->table, &conditions, known, &node);
    planner->leading_view = outer;
    planner->rules_used = rules_used;
    if (status == STATUS_OK && own.has_leader && plan_leading_scan(node) != NULL)
        view->leading_node = node;
    return status;
}

void plan_first_rows_note_leader(struct planner *planner, const struct conditions *where) {
    if (is_of_leading_view(planner, where)) planner->leading_view->has_leader = where->has_leader;
}

/* ---- placing the early limit ---- */

static struct plan_node *limit_make(struct planner *planner, struct plan_node *node,
                                    const struct bound_query *query) {
    struct plan_node *limit = node_new(planner, PLAN_LIMIT, node);
    limit->limit.limit = query->limit;
    limit->limit.offset = query->offset;
    limit->limit.keeps_offset = 1;
    plan_mark_may_stop_early(limit);
    bool is_pushed =
        node->kind == PLAN_SCAN && !node->scan->is_gathered && node->scan->filter_count == 0;
    if (!is_pushed) return limit;
    node->scan->limit = query->limit;
    node->scan->offset_in_limit = query->offset;
    return limit;
}

static struct plan_node *sort_make(struct planner *planner, struct plan_node *node,
                                   const struct bound_query *query) {
    const struct bound_select *select = query->arms[0].select;
    struct plan_node *sort = node_new(planner, PLAN_SORT, node);
    struct bound_order *order = arena_array(planner->arena, struct bound_order, query->order_count);
    for (uint32_t i = 0; i < query->order_count; i++)
        order[i] = (struct bound_order){order_in_from(planner, select, query->order[i].expr),
                                        query->order[i].is_descending};
    sort->sort.order = order;
    sort->sort.order_count = query->order_count;
    sort->sort.limit = query->limit;
    sort->sort.offset = query->offset;
    sort->sort.presorted_count = plan_presort(node, query);
    plan_push_top(planner, sort, select);
    return sort;
}

/* Makes the lookup joins of a locking read keep the order of their first table (FIRST-ROWS-5).
 * Returns false if the joins cannot return their rows in the query's order. */
static bool joins_keep_order(struct planner *planner, struct plan_node *node,
                             const struct bound_query *query) {
    struct plan_node *first = node;
    while (first->kind == PLAN_FILTER || first->kind == PLAN_LOOKUP) first = first->input;
    if (first->kind != PLAN_SCAN || first->scan->is_gathered) return false;
    bool is_ordered = plan_scan_in_order(planner, first->scan, query, query->arms[0].select);
    if (!is_ordered || first->scan->order != SCAN_INDEX_ORDER) return false;
    for (; node != first; node = node->input)
        if (node->kind == PLAN_LOOKUP) node->join->keeps_order = 1;
    return true;
}

struct plan_node *plan_first_rows(struct planner *planner, struct plan_node *node,
                                  const struct conditions *where) {
    if (!plan_is_limited_early(planner, where)) return node;
    /* The LIMIT can be applied here only if no condition is left that could still remove rows
     * (FIRST-ROWS-1). */
    for (uint32_t i = 0; i < where->count; i++)
        if (!where->items[i].is_used) return node;
    const struct bound_query *query = planner->limited;
    uint64_t *others = slots_new(planner), *own = node_slots(planner, node);
    for (uint32_t i = 0; i < planner->slot_words; i++) others[i] = ~own[i];
    if (order_reads(planner, others)) return node;
    planner->limited = NULL;
    rule_fired(planner, RULE_EARLY_LIMIT);
    bool is_ordered = query->order_count == 0 ||
                      (node->kind == PLAN_SCAN &&
                       plan_scan_in_order(planner, node->scan, query, query->arms[0].select));
    if (!is_ordered && planner->locks_rows) is_ordered = joins_keep_order(planner, node, query);
    if (!is_ordered && where->has_leader && !planner->locks_rows)
        plan_stream_scan(planner, node, query);
    struct plan_node *first =
        is_ordered ? limit_make(planner, node, query) : sort_make(planner, node, query);
    if (!planner->locks_rows) {
        first->sorted_by = query->order;
        first->sorted_count = query->order_count;
    }
    first->rows = MIN(first->rows, plan_limit_rows(planner, query));
    return first;
}
