/* rewrite/exists_materialization.c: computes a correlated EXISTS or IN once and joins with it.
 *
 *   FROM owner o WHERE EXISTS (SELECT 1 FROM post p WHERE p.owner = o.id AND <conditions on p>)
 *   FROM owner o JOIN (SELECT DISTINCT p.owner FROM post p WHERE <conditions on p>) ON .. = o.id
 *
 * Without the conditions that read the outer row, the subquery is an independent block (Kim, "On
 * Optimizing an SQL-like Nested Query", TODS 1982). Its other conditions may hold more subqueries,
 * which are planned in the same way. So a selective condition at the end of a chain of subqueries
 * can drive the whole join.
 *
 * A nested EXISTS that reads the outermost row cannot be computed independently. Its tables are
 * first joined with those of its enclosing subquery, since duplicates do not matter there.
 *
 * The subquery's distinct values can come first in the join order only if all correlated conditions
 * are equalities. Otherwise, and for NOT EXISTS, its rows are the inner side of a semi-join or an
 * anti-join.
 */
#include "sql/expr/node.h"
#include "sql/plan/cost.h"
#include "sql/plan/join.h"

#define FLATTENED_TABLES_MAX 10
/* An automatic index replaces the repeated scans of a table, and costs about this many of them. */
#define SCANS_MAX 16.0

struct materialization {
    const struct bound_subquery *subquery;
    struct bound_select *block; /* the subquery without its correlated conditions */
    struct expr **correlated;
    uint32_t correlated_count;
    struct plan_node *rows;
    /* the correlated conditions, with the columns of merged views replaced by their expressions */
    struct conditions *on;
};

/* Flattens a nested EXISTS. Returns a copy of `select` in which the EXISTS at where[place] is
 * replaced by a join with that subquery's tables and conditions. */
static const struct bound_select *block_joined(struct planner *planner,
                                               const struct bound_select *select, uint32_t place) {
    struct arena *arena = planner->arena;
    const struct bound_subquery *nested = select->where[place]->subquery;
    const struct bound_select *inner = nested->query->arms[0].select;
    struct bound_select *both = arena_new(arena, struct bound_select);
    *both = (struct bound_select){
        .from = arena_new(arena, struct bound_from),
        .tables =
            arena_array(arena, struct bound_table *, select->table_count + inner->table_count),
        .where = arena_array(arena, struct expr *, select->where_count + inner->where_count),
        .row_subqueries = arena_array(arena, struct bound_subquery *,
                                      select->row_subquery_count + inner->row_subquery_count)};
    *both->from = (struct bound_from){
        .kind = FROM_JOIN, .join = BOUND_INNER, .left = select->from, .right = inner->from};
    const struct bound_select *const blocks[] = {select, inner};
    for (uint32_t k = 0; k < ARRAY_COUNT(blocks); k++) {
        const struct bound_select *block = blocks[k];
        for (uint32_t i = 0; i < block->table_count; i++)
            both->tables[both->table_count++] = block->tables[i];
        for (uint32_t i = 0; i < block->where_count; i++)
            if (block != select || i != place) both->where[both->where_count++] = block->where[i];
        for (uint32_t i = 0; i < block->row_subquery_count; i++)
            if (block->row_subqueries[i] != nested)
                both->row_subqueries[both->row_subquery_count++] = block->row_subqueries[i];
    }
    /* An EXISTS with LIMIT 0 is false, and any other LIMIT changes nothing. So the LIMIT's value is
     * added as a condition. */
    if (nested->query->limit != NULL) both->where[both->where_count++] = nested->query->limit;
    return both;
}

static bool has_base_tables(const struct bound_select *select) {
    for (uint32_t i = 0; i < select->table_count; i++)
        if (select->tables[i]->kind != BOUND_BASE) return false;
    return true;
}

/* Replaces each nested EXISTS that reads the outermost row, whose columns are `outer`, by a join
 * with its tables. The loop ends, because each replacement adds a table and the number of tables is
 * limited. */
static const struct bound_select *
block_flattened(struct planner *planner, const struct bound_select *select, const uint64_t *outer) {
    for (uint32_t i = 0; i < select->where_count && has_base_tables(select);) {
        const struct bound_subquery *nested =
            select->where[i]->kind == EXPR_SLOT ? select->where[i]->subquery : NULL;
        bool is_wanted = nested != NULL && nested->kind == SUBQUERY_EXISTS &&
                         slots_intersect(planner, outer, plan_subquery_reads(planner, nested));
        const struct bound_select *inner = is_wanted ? join_semijoin_block(planner, nested) : NULL;
        if (inner != NULL && has_base_tables(inner) && !plan_locks_rows(planner, inner->from) &&
            select->table_count + inner->table_count <= FLATTENED_TABLES_MAX)
            select = block_joined(planner, select, i);
        else
            i++;
    }
    return select;
}

/* Separates the subquery's correlated conditions from the rest of its block. Returns false if
 * anything other than a plain condition of WHERE reads the outer row. */
static bool conditions_divide(struct planner *planner, const uint64_t *known,
                              struct materialization *own) {
    const struct bound_subquery *subquery = own->subquery;
    const struct bound_select *written = subquery->query->arms[0].select;
    uint64_t *outer = plan_subquery_reads(planner, subquery);
    for (uint32_t i = 0; i < planner->slot_words; i++) outer[i] &= ~known[i];
    const struct bound_select *select = block_flattened(planner, written, outer);
    if (join_on_reads(planner, select->from, outer)) return false;
    for (uint32_t i = 0; i < select->row_subquery_count; i++)
        if (slots_intersect(planner, outer,
                            plan_subquery_reads(planner, select->row_subqueries[i])))
            return false;
    struct bound_select *block = own->block = arena_new(planner->arena, struct bound_select);
    *block = *select;
    block->is_distinct = false; /* The join reads other columns than the select list. */
    block->where = arena_array(planner->arena, struct expr *, select->where_count + 1);
    block->where_count = 0;
    own->correlated =
        arena_array(planner->arena, struct expr *, select->where_count + subquery->column_count);
    for (uint32_t i = 0; i < select->where_count; i++) {
        struct expr *condition = select->where[i];
        if ((condition->flags & EXPR_NOT_DETERMINISTIC) != 0) return false;
        if (!slots_are_read_by(planner, condition, outer))
            block->where[block->where_count++] = condition;
        else if ((condition->flags & EXPR_HAS_SUBQUERY) == 0)
            own->correlated[own->correlated_count++] = condition;
        else
            return false;
    }
    /* An EXISTS with LIMIT 0 is false, and any other LIMIT changes nothing. So the LIMIT's value is
     * added as a condition. */
    if (subquery->query->limit != NULL) block->where[block->where_count++] = subquery->query->limit;
    for (uint32_t i = 0; subquery->kind == SUBQUERY_IN && i < subquery->column_count; i++) {
        if ((written->items[i].expr->flags & (EXPR_HAS_SUBQUERY | EXPR_NOT_DETERMINISTIC)) != 0 ||
            (subquery->comparisons[i]->flags & EXPR_NOT_DETERMINISTIC) != 0)
            return false;
        own->correlated[own->correlated_count++] =
            join_compared(planner, written, subquery->comparisons[i]);
    }
    return own->correlated_count > 0;
}

static enum status rows_plan(struct planner *planner, const uint64_t *known,
                             struct materialization *own) {
    const bool wants_first_rows = planner->wants_first_rows, has_order = planner->has_order;
    planner->wants_first_rows = planner->has_order = false;
    enum status status = plan_rows(planner, own->block, known, &own->rows);
    planner->wants_first_rows = wants_first_rows;
    planner->has_order = has_order;
    own->on = arena_new(planner->arena, struct conditions);
    for (uint32_t i = 0; i < own->correlated_count; i++)
        conditions_add(planner, own->on, own->correlated[i]);
    return status;
}

/* If the condition equates a column of the subquery with an outer expression, and at most one
 * distinct value of the column can satisfy it, returns that column. Returns NULL for any other
 * condition. */
static struct expr *key_of(struct planner *planner, const struct expr *condition,
                           const uint64_t *inner) {
    if (condition->kind != EXPR_COMPARE || condition->operation != PROGRAM_EQ) return NULL;
    for (uint32_t i = 0; i < 2; i++) {
        struct expr *key = condition->args[i], *other = condition->args[1 - i];
        /* Two moments can have the same local time, unless the zone has a fixed offset. */
        bool is_ambiguous =
            key->type.kind == COLUMN_TIMESTAMP && !rule_is_on(planner, RULE_TIMESTAMP_KEYS);
        bool is_key =
            key->kind == EXPR_COLUMN && !is_ambiguous && slots_are_read_by(planner, key, inner) &&
            !slots_are_read_by(planner, other, inner) && join_equals_one(condition, key, other);
        if (is_key) return key;
    }
    return NULL;
}

/* Returns the subquery's column of each correlated condition, if all of them are equalities that at
 * most one distinct value can satisfy. Otherwise returns NULL. */
static struct bound_item *keys_of(struct planner *planner, const struct materialization *own) {
    const uint64_t *inner = node_slots(planner, own->rows);
    struct bound_item *items = arena_array(planner->arena, struct bound_item, own->on->count);
    for (uint32_t i = 0; i < own->on->count; i++) {
        struct expr *key = key_of(planner, own->on->items[i].expr, inner);
        if (key == NULL) return NULL;
        if (key->eval == expr_eval_timestamp) { /* The slot must keep its value in UTC. */
            key = expr_copy(planner->arena, key);
            key->eval = expr_eval_slot;
        }
        items[i] = (struct bound_item){.expr = key, .type = key->type, .slot = key->slot};
    }
    return items;
}

/* Returns whether the condition equates a column of the subquery with an outer string, perhaps
 * after a conversion, such as that of an ENUM to its name. */
static bool equates_strings(struct planner *planner, const struct expr *condition,
                            const uint64_t *inner) {
    if (condition->kind != EXPR_COMPARE || condition->operation != PROGRAM_EQ) return false;
    const uint32_t side = slots_are_read_by(planner, condition->args[1], inner);
    const struct expr *key = condition->args[side], *other = condition->args[1 - side];
    if (!column_kind_is_string(key->type.kind) || !column_kind_is_string(other->type.kind))
        return false;
    while (key->kind == EXPR_CAST) key = key->args[0];
    return key->kind == EXPR_COLUMN && slots_are_read_by(planner, key, inner) &&
           !slots_are_read_by(planner, other, inner);
}

/* Returns the subquery's distinct values after a conversion (IN-TO-SEMIJOIN-2), or NULL. */
static struct plan_node *converted_values_of(struct planner *planner,
                                             const struct materialization *own,
                                             struct conditions *where) {
    const uint64_t *inner = node_slots(planner, own->rows);
    struct expr **equalities = arena_array(planner->arena, struct expr *, own->on->count);
    for (uint32_t i = 0; i < own->on->count; i++) {
        struct expr *condition = equalities[i] = own->on->items[i].expr;
        if (key_of(planner, condition, inner) == NULL &&
            !equates_strings(planner, condition, inner))
            return NULL;
    }
    return join_converted_values(planner, own->rows, equalities, own->on->count, where);
}

/* Returns the subquery's distinct values, and adds the correlated conditions to `where`. Returns
 * NULL if several of the values could match one outer row. */
static struct plan_node *values_of(struct planner *planner, const struct materialization *own,
                                   struct conditions *where) {
    const struct bound_item *keys = keys_of(planner, own);
    if (keys == NULL) return converted_values_of(planner, own, where);
    for (uint32_t i = 0; i < own->on->count; i++)
        conditions_add(planner, where, own->on->items[i].expr);
    return join_distinct_values(planner, own->rows, keys, own->on->count);
}

static enum status join_as_values(struct planner *planner, const struct join_outer_side *side,
                                  struct plan_node *values) {
    const struct join_relation relation = {.node = values, .slots = node_slots(planner, values)};
    return join_relation_add(planner, side->relations, &relation);
}

static enum status join_as_inner_side(struct planner *planner, const struct join_outer_side *side,
                                      const struct materialization *own, enum plan_join_kind kind) {
    const struct join_relation relation = {
        .node = own->rows,
        .kind = kind,
        .on = own->on,
        .slots = node_slots(planner, own->rows),
        .after = join_relations_read(planner, side->relations, own->on)};
    return join_relation_add(planner, side->relations, &relation);
}

static bool has_equality(const struct conditions *on) {
    for (uint32_t i = 0; i < on->count; i++)
        if (join_is_equality(on->items[i].expr)) return true;
    return false;
}

/* Returns the rows that each run of the subquery would scan, because no index finds those that
 * match the outer row. Returns 0 if one does, or if a table is no base table. */
static double rows_without_index(struct planner *planner, const struct materialization *own) {
    if (!has_base_tables(own->block)) return 0;
    const uint64_t *outer = plan_subquery_reads(planner, own->subquery);
    struct conditions all = {0};
    for (uint32_t i = 0; i < own->correlated_count; i++)
        conditions_add(planner, &all, own->correlated[i]);
    uint64_t *correlated = slots_new(planner);
    for (uint32_t i = 0; i < all.count; i++) slots_add(planner, correlated, all.items[i].slots);
    for (uint32_t i = 0; i < own->block->where_count; i++)
        conditions_add(planner, &all, own->block->where[i]);
    double rows = 0;
    for (uint32_t i = 0; i < own->block->table_count; i++) {
        struct bound_table *table = own->block->tables[i];
        uint64_t *slots = slots_new(planner);
        slots_of_table(table, slots);
        if (!slots_intersect(planner, slots, correlated)) continue;
        struct scan_goal goal;
        const struct access_path *path = join_access_path(planner, &all, table, outer, &goal);
        if (slots_intersect(planner, path_slots(planner, path), outer)) return 0;
        rows = rows == 0 ? path->rows : MIN(rows, path->rows);
    }
    return rows;
}

/* Returns whether the subquery may come first in the join order of a statement that locks its outer
 * rows. The statement then locks only the rows that match, as MySQL's semi-join does. Under a LIMIT
 * the outer table must come first instead, so that no row beyond the LIMIT is locked
 * (FIRST-ROWS-5). */
static bool may_lead_locks(const struct planner *planner, const struct bound_select *select) {
    if (planner->has_limit || !has_base_tables(select)) return false;
    for (uint32_t i = 0; i < select->table_count; i++)
        if (select->tables[i]->lock_mode != LOCK_NONE) return false;
    return true;
}

/* Returns whether the statement may lock outer rows, with or without a locking clause. The source
 * of INSERT .. SELECT has none. */
static bool may_lock_outer(const struct planner *planner, const struct join_relations *relations) {
    for (uint32_t i = 0; i < relations->count; i++) {
        const struct bound_table *table = join_relation_table(&relations->items[i]);
        if (table != NULL && plan_may_lock(planner, table)) return true;
    }
    return false;
}

enum status join_materialized(struct planner *planner, const struct join_outer_side *side,
                              const struct bound_subquery *subquery, enum plan_join_kind kind,
                              bool *is_joined_out) {
    const struct bound_select *select = subquery->query->arms[0].select;
    const bool locks = plan_locks_rows(planner, select->from) ||
                       plan_locks_rows(planner, side->where->block->from);
    bool is_allowed = rule_is_on(planner, RULE_MATERIALIZATION) && !side->relations->is_straight &&
                      (select->semijoins_off & SEMIJOIN_MATERIALIZATION) == 0 &&
                      (!locks || may_lead_locks(planner, select));
    if (!is_allowed) return STATUS_OK;
    /* A semi-join with one table looks up many outer rows in one request. Any other subquery needs
     * a request for each outer row. */
    const bool is_batched = select->from->kind == FROM_TABLE && select->row_subquery_count == 0;
    const struct join_estimate outer =
        join_estimate(planner, side->relations, side->where, side->known);
    const bool saves_locks = outer.rows > COST_MARGIN && may_lead_locks(planner, select) &&
                             may_lock_outer(planner, side->relations);
    const bool may_lead =
        kind == JOIN_SEMI && (saves_locks || outer.cost > COST_REQUEST + ASSUMED_TABLE_ROWS);
    struct materialization own = {.subquery = subquery};
    if (!may_lead && (locks || is_batched || outer.rows <= COST_MARGIN)) return STATUS_OK;
    if (!conditions_divide(planner, side->known, &own) || !plan_may_try_alternative(planner))
        return STATUS_OK;
    const uint64_t rules_used = planner->rules_used;
    enum status status = rows_plan(planner, side->known, &own);
    if (status != STATUS_OK) return status;
    double wanted = join_rows_wanted(planner, side->relations, side->where, side->known);
    double selectivity = MIN(1.0, wanted / MAX(1.0, MIN(outer.rows, own.rows->rows)));
    double asking = selectivity * outer.rows * (is_batched ? COST_KEY : COST_REQUEST);
    if (!is_batched && !locks)
        asking += MIN(selectivity * outer.rows, SCANS_MAX) * rows_without_index(planner, &own);
    double making = COST_REQUEST + own.rows->cost + own.rows->rows * COST_HASH_BUILD;
    bool is_cheaper =
        COST_MARGIN * (making + own.rows->rows * COST_KEY) < selectivity * outer.cost + asking;
    bool locks_fewer = saves_locks && own.rows->cost < ACCESS_SELECTIVE_MAX * outer.rows;
    struct plan_node *values =
        may_lead && (is_cheaper || locks_fewer) ? values_of(planner, &own, side->where) : NULL;
    const bool leads = values != NULL;
    *is_joined_out = leads || (!locks && !is_batched && making < asking && has_equality(own.on));
    if (!*is_joined_out) {
        planner->rules_used = rules_used;
        return STATUS_OK;
    }
    rule_fired(planner, RULE_MATERIALIZATION);
    return leads ? join_as_values(planner, side, values)
                 : join_as_inner_side(planner, side, &own, kind);
}
