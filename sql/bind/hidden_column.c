/* hidden_column.c: unnamed columns that the binder adds to a view or derived table.
 *
 * They give the outer query a column of a base table that the view does not show: the word list
 * that MATCH searches (BIND-MATCH-3), or an indexed generated column (BIND-GENERATED-3).
 */
#include "sql/bind/private.h"

bool bind_may_pass_on(const struct bound_table *table) {
    if (table->kind != BOUND_DERIVED || table->query->arm_count != 1) return false;
    const struct bound_select *select = table->query->arms[0].select;
    return select != NULL && !select->is_grouped && !select->is_distinct &&
           select->window_call_count == 0 && table->query->limit == NULL &&
           !table->query->is_correlated && table->query->outer_slot_count == 0;
}

/* Returns a copy of the array with a zeroed element inserted at position `at`. */
static void *with_gap(struct arena *arena, const void *list, uint32_t count, uint32_t at,
                      size_t size) {
    uint8_t *longer = arena_alloc_zeroed(arena, (count + 1) * size);
    memcpy(longer, list, at * size);
    memcpy(longer + (at + 1) * size, (const uint8_t *)list + at * size, (count - at) * size);
    return longer;
}

struct expr *bind_pass_on(struct binder *binder, struct bound_table *table, struct expr *inner) {
    struct bound_select *select = table->query->arms[0].select;
    struct arena *arena = binder->arena;
    uint32_t at = table->column_count;
    for (uint32_t i = at - table->hidden_count; i < at; i++)
        if (expr_equal(select->items[i].expr, inner)) return bind_column_of(binder, table, i);
    select->items =
        with_gap(arena, select->items, at + select->hidden_item_count, at, sizeof *select->items);
    select->items[at].expr = inner;
    bind_finish_item(binder, &select->items[at]);
    table->query->items = select->items;
    table->columns = with_gap(arena, table->columns, at, at, sizeof *table->columns);
    table->column_names = with_gap(arena, table->column_names, at, at, sizeof *table->column_names);
    table->column_count = table->query->column_count = select->item_count = at + 1;
    table->hidden_count++;
    return bind_column_of(binder, table, at);
}
