/* rewrite/constant_table.c: reads constant tables first, and lets their values choose the plan.
 *
 *   SELECT b.id FROM bill b JOIN shop s ON s.id = b.shop WHERE s.name = ? ORDER BY b.day LIMIT 20
 *
 * A constant table is read by one whole unique key of constants, so it has at most one row. Its
 * columns are then known to the other tables, like the result of an uncorrelated scalar subquery.
 * The other tables are planned as a block of their own, which may read an index in the query's
 * order and stop at the LIMIT.
 *
 * The best plan for a shop with half of all bills differs from that for a small shop. MySQL reads
 * the shop while it plans, but that would cost a round trip and could not be cached. So the other
 * tables get one plan for each value that is frequent in the sampled rows, with that value as a
 * literal, and one plan for all other values. This is the choose-plan operator of Graefe and Ward,
 * "Dynamic Query Evaluation Plans", SIGMOD 1989. It is a UNION ALL of one-time filters:
 *
 *     lateral join --+-- shop, by its name
 *                    +-- choice --+-- if s.id = 1:   LIMIT > bill, in the order of its index on day
 *                                 +-- if s.id <> 1:  SORT, top-N > bill, by its index on shop
 *
 *   (CONSTANT-TABLE-1) Exactly one filter is true, whatever the sample was. The exception is NULL,
 *       which equals no row. All plans fill the same slots, so the choice copies no values.
 *   (CONSTANT-TABLE-2) A join that may lock rows gets this plan only for frequent values, and not
 *       under a LIMIT, which must stop its locks. The rule does not apply to the tables of a
 *       security barrier, because EXPLAIN shows the frequent values.
 *   (CONSTANT-TABLE-3) The shards cannot aggregate through the choice or the lateral join. So the
 *       rule applies only if it can save many rows. A lookup join is as good otherwise.
 */
#include "cluster/join.h"
#include "cluster/statistics.h"
#include "sql/expr/node.h"
#include "sql/plan/cost.h"
#include "sql/plan/join.h"
#include "sql/plan/shard_key.h"

#define RELATIONS_MAX  10 /* a larger join is not planned several times */
#define CONDITIONS_MAX 64
#define KEY_ROWS_FEW   (2 * COST_REQUEST) /* so few rows of one value need no special plan */
/* A frequent value has at least this many times the rows of an average one. */
#define SKEW_MIN 4
/* Below an aggregate, another path must read this many times fewer rows than the frequent value
 * has (CONSTANT-TABLE-3). */
#define GROUPED_GAIN_MIN 16

/* An equality of an indexed column with a value that is known before its table is read. */
struct constant_key {
    const struct expr *equality;
    uint32_t value_side; /* the argument of `equality` that is the known value */
    struct expr *frequent[FREQUENT_VALUES_MAX];
    uint32_t frequent_count;
    double rows; /* of the most frequent value, or else of an average one */
};

/* ---- constant tables ---- */

/* Returns whether the relation stands for an IN or EXISTS whose subquery has at most one row. */
static bool is_one_value(const struct join_relation *relation) {
    return relation->from == NULL && relation->on == NULL && relation->after == 0 &&
           plan_is_one_row(relation->node);
}

/* Returns whether each relation and each pending condition can be planned several times. */
static bool may_plan_again(struct planner *planner, const struct join_outer_side *side) {
    const struct conditions *where = side->where;
    uint64_t *have = slots_new(planner);
    slots_add(planner, have, side->known);
    for (uint32_t i = 0; i < side->relations->count; i++) {
        const struct join_relation *relation = &side->relations->items[i];
        const bool is_table = join_relation_table(relation) != NULL && relation->node == NULL;
        if ((!is_table && !is_one_value(relation)) || relation->key_conditions != NULL)
            return false;
        for (uint32_t k = 0; relation->on != NULL && k < relation->on->count; k++)
            if ((relation->on->items[k].expr->flags & EXPR_HAS_SUBQUERY) != 0) return false;
        slots_add(planner, have, relation->slots);
    }
    for (uint32_t i = 0; i < where->count; i++) {
        const struct condition_pending *item = &where->items[i];
        if (item->is_used) continue;
        if (item->is_for_whole_rows || !slots_contain(planner, have, item->slots)) return false;
    }
    return true;
}

static bool may_apply(struct planner *planner, const struct join_outer_side *side) {
    const struct bound_select *block = side->where->block;
    const struct bound_statement *bound = planner->input->bound;
    if (block == NULL || !rule_is_on(planner, RULE_CONSTANT_TABLES)) return false;
    if (side->relations->count > RELATIONS_MAX || side->where->count > CONDITIONS_MAX) return false;
    if (side->relations->count == 1 && block->row_subquery_count == 0) return false;
    if (side->relations->is_straight || block->join_order_count > 0) return false;
    if (bound->definer_view_count > 0 && !planner->input->reads_view_tables)
        return false; /* CONSTANT-TABLE-2 */
    if (planner->has_limit && plan_from_may_lock(planner, block->from)) return false;
    if (bound->assigns_variables || bound->match_count > 0 || planner->gathering != NULL)
        return false;
    /* A LIMIT that cannot be applied early may still stop a scan in index order. */
    if (planner->has_limit && !plan_is_limited_early(planner, side->where)) return false;
    return may_plan_again(planner, side);
}

/* A table with many rows for each shard key is left to the bundled reads (plan/bundle.c). */
static bool is_constant(struct planner *planner, const struct conditions *where,
                        const struct join_relation *relation, const uint64_t *have) {
    struct bound_table *table = join_relation_table(relation);
    if (table == NULL) return true; /* is_one_value */
    if (relation->on != NULL || table_shares_shard_keys(table->base)) return false;
    const struct plan_mark mark = plan_mark(planner);
    struct scan_goal want;
    const struct access_path *path = join_access_path(planner, where, table, have, &want);
    bool is_one_key = path->kind == ACCESS_POINT && path->arm_count == 0;
    for (uint32_t i = 0; is_one_key && i < path->part_count; i++)
        is_one_key = access_part_is_single(path, i);
    plan_release(planner, &mark);
    return is_one_key;
}

/* Returns the set of constant tables, and adds their columns to `have`. The key of one may be a
 * column of another. */
static uint64_t constants_find(struct planner *planner, const struct join_outer_side *side,
                               uint64_t *have) {
    uint64_t constants = 0, before;
    do {
        before = constants;
        for (uint32_t i = 0; side->relations->count > 1 && i < side->relations->count; i++) {
            const struct join_relation *relation = &side->relations->items[i];
            if ((constants & BIT(i)) != 0 || !is_constant(planner, side->where, relation, have))
                continue;
            constants |= BIT(i);
            slots_add(planner, have, relation->slots);
        }
    } while (constants != before);
    return constants;
}

/* Returns a copy of the relations in `set`, which are numbered anew. */
static struct join_relations relations_of(struct planner *planner, const struct join_relations *all,
                                          uint64_t set) {
    struct join_relations part = {.items =
                                      arena_array(planner->arena, struct join_relation, all->count),
                                  .capacity = all->count};
    for (uint32_t i = 0; i < all->count; i++) {
        if ((set & BIT(i)) == 0) continue;
        struct join_relation *relation = &part.items[part.count++];
        *relation = all->items[i];
        relation->after = 0;
        for (uint64_t left = all->items[i].after & set; left != 0; left &= left - 1)
            relation->after |= BIT(__builtin_popcountll(set & ((left & -left) - 1)));
        if (relation->on == NULL) continue;
        relation->on = arena_new(planner->arena, struct conditions);
        *relation->on = conditions_clone(planner, all->items[i].on);
    }
    return part;
}

/* ---- the key ---- */

/* Returns whether the expression is `column = value`, with its value on this side, and compares the
 * two exactly. Such equalities are transitive. */
static bool is_exact_equality(const struct expr *expr, uint32_t value_side) {
    if (expr->kind != EXPR_COMPARE || expr->operation != PROGRAM_EQ) return false;
    const struct expr *column = expr->args[1 - value_side], *value = expr->args[value_side];
    if (column->kind != EXPR_COLUMN || column->table->kind != BOUND_BASE) return false;
    if (column_kind_is_string(column->type.kind))
        return column_kind_is_string(value->type.kind) && expr->collation == column->type.collation;
    return column_kind_is_integer(column->type.kind) && column_kind_is_integer(value->type.kind);
}

/* Returns whether the condition is a pending exact equality whose value is read from a slot. */
static bool is_plain_equality(const struct condition_pending *item, uint32_t value_side) {
    if (item->is_used || !is_exact_equality(item->expr, value_side)) return false;
    const struct expr *column = item->expr->args[1 - value_side];
    const struct expr *value = item->expr->args[value_side];
    if (value->kind != EXPR_COLUMN && value->kind != EXPR_SLOT) return false;
    return !column_kind_is_string(column->type.kind) ||
           table_keys_are_alike(&column->type, &value->type);
}

/* Returns the first literal or parameter that the column exactly equals, or NULL. */
static const struct expr *literal_of(const struct conditions *where, const struct expr *column) {
    for (uint32_t i = 0; i < 2 * where->count; i++) {
        const struct expr *expr = where->items[i / 2].expr;
        if (is_exact_equality(expr, i % 2) && expr->args[1 - i % 2]->slot == column->slot &&
            (expr->args[i % 2]->flags &
             (EXPR_STATEMENT_CONSTANT | EXPR_HAS_SUBQUERY | EXPR_WAITS)) == EXPR_STATEMENT_CONSTANT)
            return expr->args[i % 2];
    }
    return NULL;
}

/* Returns whether both columns of the equality equal the same literal, so that it always holds. */
static bool is_implied(const struct conditions *where, const struct condition_pending *item) {
    if (!item->is_decided || !is_plain_equality(item, 0)) return false;
    const struct expr *literal = literal_of(where, item->expr->args[0]);
    return literal != NULL && literal == literal_of(where, item->expr->args[1]);
}

static bool is_indexed(const struct expr *column) {
    const struct table_definition *definition = column->table->base->definition;
    for (uint32_t i = 0; i < definition->index_count; i++)
        if (index_has_column(&definition->indexes[i], column->column)) return true;
    return false;
}

/* Estimates the rows that the table's best path reads without the key. */
static double rows_without(struct planner *planner, const struct conditions *where,
                           struct condition_pending *item, const struct expr *column,
                           const uint64_t *have) {
    struct scan_goal want;
    item->is_used = true;
    (void)join_access_path(planner, where, (struct bound_table *)(uintptr_t)column->table, have,
                           &want);
    item->is_used = false;
    return plan_path_recorded(planner, &want)->rows;
}

/* Estimates the key's rows, and returns whether the rule pays for it (CONSTANT-TABLE-3). */
static bool key_weigh(struct planner *planner, const struct join_outer_side *rest,
                      struct condition_pending *item, struct constant_key *key) {
    const struct expr *column = key->equality->args[1 - key->value_side];
    const struct table *table = column->table->base;
    const struct table_statistics *statistics = plan_statistics(planner, table);
    if (statistics == NULL || (double)statistics->rows <= ASSUMED_TABLE_ROWS) return false;
    const bool is_limited = plan_is_limited_early(planner, rest->where);
    if (item->is_decided) { /* The estimates and the plan cache already use the real value. */
        if (!is_limited || !is_implied(rest->where, item)) return false;
        key->rows = rows_without(planner, rest->where, item, column, rest->known);
        return key->rows >= KEY_ROWS_FEW;
    }
    const double rows = (double)statistics->rows;
    const double average = rows / distinct_values(table, statistics, column->column, rows);
    struct frequent_value found[FREQUENT_VALUES_MAX];
    const uint32_t count = frequent_values(table, statistics, column->column, planner->sets, found);
    key->rows = average;
    for (uint32_t i = 0; i < count; i++) {
        if (found[i].rows < MAX(ASSUMED_TABLE_ROWS, average * SKEW_MIN)) break;
        const struct value value =
            row_value(table->layout, found[i].row, column->column, planner->arena);
        key->frequent[key->frequent_count++] = expr_constant(planner->arena, value, &column->type);
        key->rows = MAX(key->rows, found[i].rows);
    }
    if (key->rows < KEY_ROWS_FEW || (!is_limited && key->frequent_count == 0)) return false;
    const double other = rows_without(planner, rest->where, item, column, rest->known);
    if (other * COST_MARGIN < average) return false; /* No plan would search by this key. */
    if (rest->where->block->is_grouped) return other * GROUPED_GAIN_MIN < key->rows;
    return is_limited || rest->relations->count > 1 || other * COST_MARGIN < key->rows;
}

/* Finds the key with the most rows among those that compare one of the other tables with a slot of
 * `values`. Its equality is NULL if none pays. */
static struct constant_key key_find(struct planner *planner, const struct join_outer_side *rest,
                                    const uint64_t *values) {
    struct constant_key best = {0};
    for (uint32_t i = 0; i < 2 * rest->where->count; i++) {
        struct condition_pending *item = &rest->where->items[i / 2];
        struct constant_key key = {.equality = item->expr, .value_side = i % 2};
        if (!is_plain_equality(item, key.value_side)) continue;
        const struct expr *column = item->expr->args[1 - key.value_side];
        if (!slots_have(values, item->expr->args[key.value_side]->slot) ||
            slots_have(rest->known, column->slot) || !is_indexed(column))
            continue;
        if (key_weigh(planner, rest, item, &key) && key.rows > best.rows) best = key;
    }
    return best;
}

/* ---- the plans ---- */

/* Returns a copy of the comparison with another argument on one side. */
static struct expr *with_side(struct planner *planner, const struct expr *comparison, uint32_t side,
                              struct expr *argument) {
    struct expr *copy = expr_copy(planner->arena, comparison);
    copy->args[side] = argument;
    copy->flags &= (uint8_t)~EXPR_HAS_SUBQUERY;
    expr_inherit(copy);
    return copy;
}

/* Puts the literal in place of the key's value in every equality with a column. */
static void conditions_assume(struct planner *planner, struct conditions *where,
                              const struct constant_key *key, struct expr *literal) {
    const struct expr *value = key->equality->args[key->value_side];
    for (uint32_t i = 0; i < 2 * where->count; i++) {
        struct condition_pending *item = &where->items[i / 2];
        if (!is_plain_equality(item, i % 2) || item->expr->args[i % 2]->slot != value->slot ||
            item->expr->collation != key->equality->collation)
            continue;
        item->expr = with_side(planner, item->expr, i % 2, literal);
        item->slots = slots_new(planner);
        expr_slots(item->expr, item->slots);
    }
    join_propagate_equalities(planner, where);
}

/* Returns the one-time filter of the plan for frequent value number `place`. The plan after the
 * last of them serves all other values (CONSTANT-TABLE-1). */
static struct plan_gate gate_of(struct planner *planner, const struct constant_key *key,
                                uint32_t place) {
    struct plan_gate gate = {.conditions = arena_array(planner->arena, struct expr *, place + 1)};
    for (uint32_t i = 0; i <= place && i < key->frequent_count; i++) {
        /* The earlier values are excluded too, because 'a' and 'A' may both be frequent. */
        struct expr *test =
            with_side(planner, key->equality, 1 - key->value_side, key->frequent[i]);
        if (i < place) test->operation = PROGRAM_NE;
        gate.conditions[gate.count++] = test;
    }
    return gate;
}

static enum status alternative_plan(struct planner *planner, const struct join_outer_side *rest,
                                    const struct constant_key *key, uint32_t place,
                                    struct plan_node **out) {
    const struct bound_query *limited = planner->limited;
    struct conditions where = conditions_clone(planner, rest->where);
    struct join_relations relations = relations_of(planner, rest->relations, UINT64_MAX);
    for (uint32_t i = 0; i < where.count; i++)
        where.items[i].is_used |= is_implied(&where, &where.items[i]);
    if (place < key->frequent_count) conditions_assume(planner, &where, key, key->frequent[place]);
    const enum status status = join_relations_build(planner, &relations, &where, rest->known, out);
    if (status != STATUS_OK) return status;
    for (uint32_t i = 0; i < where.count; i++) CHECK(where.items[i].is_used);
    *out = plan_first_rows(planner, *out, &where);
    (*out)->gate = gate_of(planner, key, place);
    planner->limited = limited;
    return STATUS_OK;
}

static enum status choice_plan(struct planner *planner, const struct join_outer_side *rest,
                               const struct constant_key *key, struct plan_node **out) {
    if (key->frequent_count == 0) return alternative_plan(planner, rest, key, 0, out);
    struct plan_node *choice = *out = node_new(planner, PLAN_SET, NULL);
    choice->set.is_of_one_table = choice->set.is_choice = 1;
    choice->set.arm_count = key->frequent_count + 1;
    choice->set.arms = arena_array(planner->arena, struct plan_set_arm, choice->set.arm_count);
    for (uint32_t i = 0; i < choice->set.arm_count; i++) {
        struct plan_query *query = arena_new(planner->arena, struct plan_query);
        const enum status status = alternative_plan(planner, rest, key, i, &query->root);
        if (status != STATUS_OK) return status;
        choice->set.arms[i] =
            (struct plan_set_arm){.op = i == 0 ? ARM_FIRST : ARM_UNION, .is_all = 1, .plan = query};
        choice->rows = MAX(choice->rows, query->root->rows);
        choice->cost = MAX(choice->cost, query->root->cost);
    }
    /* A later plan may fill more slots, because an index merge adds the primary key to a table. */
    node_set_slots(planner, choice, node_slots(planner, choice->set.arms[0].plan->root));
    return STATUS_OK;
}

/* Returns whether a join order can begin with one of the relations. An outer join cannot. */
static bool has_first_relation(const struct join_relations *relations) {
    for (uint32_t i = 0; i < relations->count; i++)
        if (relations->items[i].on == NULL && relations->items[i].after == 0) return true;
    return false;
}

enum status join_constant_tables(struct planner *planner, const struct join_outer_side *side,
                                 struct plan_node **out) {
    *out = NULL;
    if (!may_apply(planner, side)) return STATUS_OK;
    uint64_t *values = slots_new(planner), *have = slots_new(planner);
    slots_add(planner, have, side->known);
    const uint64_t constants = constants_find(planner, side, have);
    for (uint32_t i = 0; i < planner->slot_words; i++)
        values[i] = have[i] & (planner->filled[i] | ~side->known[i]);
    struct join_relations others = relations_of(planner, side->relations, ~constants);
    if (!has_first_relation(&others)) return STATUS_OK;
    const struct join_outer_side rest = {side->where, have, &others};
    const struct constant_key key = key_find(planner, &rest, values);
    const bool needs_choice =
        constants == 0 || plan_from_may_lock(planner, side->where->block->from);
    if (key.equality == NULL || (needs_choice && key.frequent_count == 0)) return STATUS_OK;
    if (!plan_may_try_alternative(planner)) return STATUS_OK;
    rule_fired(planner, RULE_CONSTANT_TABLES);
    struct join_relations first = relations_of(planner, side->relations, constants);
    struct plan_node *row = NULL;
    enum status status = STATUS_OK;
    if (constants != 0)
        status = join_relations_build(planner, &first, side->where, side->known, &row);
    if (status == STATUS_OK) status = choice_plan(planner, &rest, &key, out);
    if (status != STATUS_OK) return status;
    for (uint32_t i = 0; i < side->where->count; i++) side->where->items[i].is_used = true;
    if (row == NULL) return STATUS_OK;
    *out = join_lateral(planner, row, *out, join_new(planner, JOIN_INNER));
    (*out)->join->has_constant_input = 1;
    return STATUS_OK;
}
