/* plan/hint.c: JOIN_ORDER, JOIN_PREFIX and JOIN_SUFFIX as what join_order.c knows already: units
 * that come after others.
 *
 * A hint that would leave no order at all, because another hint or an outer join says the contrary,
 * has no effect.
 */
#include "sql/plan/join.h"

static uint64_t units_of_table(struct planner *planner, struct join_units *units,
                               struct bound_table *table) {
    const struct bound_from from = {.kind = FROM_TABLE, .table = table};
    uint64_t *slots = slots_new(planner), found = 0;
    join_slots_of_from(planner, &from, slots);
    for (uint32_t i = 0; i < units->count; i++)
        if (slots_meet(planner, slots, units->items[i].slots)) found |= BIT(i);
    return found;
}

bool join_has_order(const struct join_units *units) {
    uint64_t set = 0, before;
    do {
        before = set;
        for (uint32_t i = 0; i < units->count; i++) {
            const struct join_unit *unit = &units->items[i];
            bool may_come = (unit->after & ~set) == 0 && (unit->on == NULL || set != 0);
            if (may_come) set |= BIT(i);
        }
    } while (set != before);
    return set == BIT(units->count) - 1;
}

static void put_after(struct join_units *units, uint64_t later, uint64_t earlier) {
    for (uint32_t i = 0; i < units->count; i++)
        if ((later >> i & 1) != 0) units->items[i].after |= earlier & ~later;
}

static void order_apply(struct planner *planner, struct join_units *units,
                        const struct bound_join_order *order) {
    uint64_t named = 0, before = 0, first = 0;
    for (uint32_t i = 0; i < order->table_count; i++) {
        uint64_t own = units_of_table(planner, units, order->tables[i]);
        put_after(units, own, before);
        if (i == 0) first = own;
        before = own;
        named |= own;
    }
    uint64_t others = (BIT(units->count) - 1) & ~named;
    if (order->kind == ORDER_FIRST) put_after(units, others, named);
    if (order->kind == ORDER_LAST) put_after(units, first, others);
}

void join_keep_orders(struct planner *planner, const struct bound_select *select,
                      struct join_units *units) {
    uint64_t after[JOIN_UNITS_MAX];
    for (uint32_t i = 0; i < select->join_order_count; i++) {
        for (uint32_t k = 0; k < units->count; k++) after[k] = units->items[k].after;
        order_apply(planner, units, &select->join_orders[i]);
        if (join_has_order(units)) continue;
        for (uint32_t k = 0; k < units->count; k++) units->items[k].after = after[k];
    }
}
