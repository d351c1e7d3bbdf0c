/* plan/hint.c: the optimizer hints JOIN_ORDER, JOIN_PREFIX and JOIN_SUFFIX.
 *
 * Each hint becomes a set of constraints of the form "this relation comes after those", which
 * join_order.c already obeys for outer joins. A hint is ignored if it contradicts an earlier hint
 * or an outer join, because no join order would remain.
 */
#include "sql/plan/join.h"

static uint64_t relations_of_table(struct planner *planner, struct join_relations *relations,
                                   struct bound_table *table) {
    const struct bound_from from = {.kind = FROM_TABLE, .table = table};
    uint64_t *slots = slots_new(planner), found = 0;
    join_slots_of_from(planner, &from, slots);
    for (uint32_t i = 0; i < relations->count; i++)
        if (slots_intersect(planner, slots, relations->items[i].slots)) found |= BIT(i);
    return found;
}

bool join_has_order(const struct join_relations *relations) {
    uint64_t set = 0, before;
    do {
        before = set;
        for (uint32_t i = 0; i < relations->count; i++) {
            const struct join_relation *relation = &relations->items[i];
            bool may_come = (relation->after & ~set) == 0 && (relation->on == NULL || set != 0);
            if (may_come) set |= BIT(i);
        }
    } while (set != before);
    return set == BIT(relations->count) - 1;
}

static void put_after(struct join_relations *relations, uint64_t later, uint64_t earlier) {
    for (uint32_t i = 0; i < relations->count; i++)
        if ((later >> i & 1) != 0) relations->items[i].after |= earlier & ~later;
}

static void order_apply(struct planner *planner, struct join_relations *relations,
                        const struct bound_join_order *order) {
    uint64_t named = 0, before = 0, first = 0;
    for (uint32_t i = 0; i < order->table_count; i++) {
        uint64_t own = relations_of_table(planner, relations, order->tables[i]);
        put_after(relations, own, before);
        if (i == 0) first = own;
        before = own;
        named |= own;
    }
    uint64_t others = (BIT(relations->count) - 1) & ~named;
    if (order->kind == ORDER_FIRST) put_after(relations, others, named);
    if (order->kind == ORDER_LAST) put_after(relations, first, others);
}

void join_apply_order_hints(struct planner *planner, const struct bound_select *select,
                            struct join_relations *relations) {
    uint64_t after[JOIN_RELATIONS_MAX];
    for (uint32_t i = 0; i < select->join_order_count; i++) {
        for (uint32_t k = 0; k < relations->count; k++) after[k] = relations->items[k].after;
        order_apply(planner, relations, &select->join_orders[i]);
        if (join_has_order(relations)) continue;
        for (uint32_t k = 0; k < relations->count; k++) relations->items[k].after = after[k];
    }
}
