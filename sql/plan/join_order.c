/* plan/join_order.c: cost-based choice of the join order and of each join's method.
 *
 * For up to EXHAUSTIVE_RELATIONS_MAX relations (plan/join.h) the search is dynamic programming: the
 * best plan for each set of relations is built from the best plans for its subsets (Selinger et
 * al., "Access Path Selection in a Relational Database Management System", SIGMOD 1979). Unlike
 * System R, it keeps one plan per set and no "interesting orders". For more relations a greedy
 * search adds the cheapest next relation, and is repeated from several starting relations.
 *
 *   (JOIN-ORDER-1) A relation that no condition connects to the plan so far is postponed as long as
 *       a connected one remains. This avoids Cartesian products that the statement does not
 *       require.
 *   (JOIN-ORDER-2) The inner side of an outer join comes after all relations that its ON reads.
 *       Inner joins may come in between, because they do not change which rows match. A LATERAL
 *       table likewise comes after the relations that it reads.
 *   (JOIN-ORDER-3) A table that is read with locks is looked up by key whenever possible, and
 *       otherwise scanned late, because a scan locks all of its rows. That includes the tables that
 *       a writing statement reads. A hash join would also lock its inner side before the outer one.
 *   (JOIN-ORDER-4) Some relations may first be joined with each other and then form the inner side
 *       of a hash join (a bushy tree). This pays when a dimension table is reduced to a few rows by
 *       its own neighbours. Only inner joins without ordering constraints qualify.
 *   (JOIN-ORDER-5) Columns that are compared with a unique key are assumed to be a foreign key, so
 *       each row finds one match. The equalities of a composite key therefore count as one
 *       condition, and a column without statistics is assumed to have as many values as the key.
 *   (JOIN-ORDER-6) Under a LIMIT the search is repeated with a driving table ("leader") in first
 *       place, of which only enough rows are read to fill the LIMIT (rewrite/first_rows.c).
 *   (JOIN-ORDER-7) A foreign key may use only a narrow span of its parent's keys, as a few years of
 *       sales do with a calendar of centuries. The parent's conditions may aim at that span or be
 *       independent of it. The geometric mean of both estimates has the smallest worst error.
 *   (JOIN-ORDER-8) As an exception to JOIN-ORDER-1, a plan may begin with the Cartesian product of
 *       two small relations, if their columns together are the key for lookups in a large table.
 *   (JOIN-ORDER-9) A small table is hashed by an equality instead of being read in a range for each
 *       outer row. The ranges would save at most a few round trips. They cost one for every outer
 *       row that the estimate lacks, as when the outer table was empty a moment ago.
 *   (JOIN-ORDER-10) The keys of a lookup may include a very frequent one, because the conditions on
 *       the outer rows often favour it: large tenants are those who pay. The lookup is charged the
 *       geometric mean of its rows with and without that key, as in JOIN-ORDER-7.
 *
 * The estimated size of a join is the product of its relations' sizes and its conditions'
 * selectivity. Conditions are usually correlated, so only the most selective one counts in full.
 * Equal columns form an equivalence class that counts once: after a.x = b.x and b.x = c.x, the
 * condition a.x = c.x removes no more rows. */
#include <math.h>

#include "base/work_budget.h"
#include "cluster/statistics.h"
#include "sql/plan/cardinality.h"
#include "sql/plan/join_order.h"

#define EXHAUSTIVE_RELATIONS_MAX 10
#define GREEDY_STARTS_MAX        8
/* most lookup cost estimates that the search computes and caches for one relation */
#define LOOKUPS_MAX 80
/* most relations whose columns may be combined into one lookup key */
#define NEIGHBOURS_MAX    4
#define FOREIGN_KEYS_MAX  16
#define NO_CLASS          64
#define ROWS_OF_UNKNOWN   1000.0
#define VALUES_OF_UNKNOWN 10.0
#define ROWS_FEW          100.0
#define LATERAL_ROWS      10.0   /* assumed rows of a LATERAL table per outer row */
#define STAR_COST_MIN     5000.0 /* a table that is cheaper to read needs no JOIN-ORDER-8 */
/* A hash join below this cost is always preferred to ranges (JOIN-ORDER-9). */
#define HASH_COST_SMALL (10 * COST_REQUEST)
/* Below this cost, the planner does not look for a join order that can stop early at the LIMIT. */
#define LEADER_COST_MIN 3000.0
/* A join order that can stop early at the LIMIT must be this many times cheaper than one with
 * another first table, because the matching rows may all be at the far end of its own. */
#define LEADER_GAIN_MIN 4

/* Limits the edges of the join graph, which are the conditions that read several relations, because
 * the search visits all edges for each plan that it tries. Further conditions are ignored in the
 * estimates. */
#define EDGES_MAX 1024

/* An edge of the join graph: a condition that reads several relations. */
struct edge {
    /* The relations that the condition reads, and for an equality those that each side reads
     * (otherwise 0). */
    uint64_t relations, left, right;
    double selectivity;
    uint32_t owner; /* the relation whose ON has the condition; UINT32_MAX for WHERE */
    /* For an equality of two columns, the slots that identify the columns, and the number of the
     * equivalence class of columns that they belong to. Other conditions have the class NO_CLASS.
     */
    uint32_t left_slot, right_slot, class;
};

/* An assumed foreign key: all parts of one relation's unique key are equal to columns of one other
 * relation (JOIN-ORDER-5). */
struct foreign_key {
    uint64_t relations; /* the two relations */
    uint64_t classes;   /* the equivalence classes of the key's columns */
    uint32_t owner;
    double selectivity;
};

struct found_lookup {
    uint64_t relations; /* the relations that supply the lookup keys */
    bool is_possible;
    bool is_constant; /* an index can be used, but its keys need no outer row */
    bool is_kept;     /* an automatic index replaces the lookups */
    bool is_range;    /* no column of the index is compared for equality */
    struct lookup_cost cost;
    double rows;                /* for one key */
    double frequent_rows;       /* the rows of the most frequent key, or 0 (JOIN-ORDER-10) */
    struct join_estimate merge; /* one run of an index merge; its cost is 0 if there is none */
};

struct relation_estimate {
    double rows, cost;   /* estimates for reading the relation by itself */
    double table_rows;   /* the rows before its conditions; 0 unless it is a base table */
    uint64_t neighbours; /* relations that share a condition with this one */
    struct found_lookup *lookups;
    uint32_t lookup_count;
};

struct search {
    struct planner *planner;
    const struct join_relations *relations;
    const struct conditions *where;
    const uint64_t *known;
    struct relation_estimate *facts;
    struct edge *edges;
    uint32_t edge_count;
    struct foreign_key foreign_keys[FOREIGN_KEYS_MAX];
    uint32_t foreign_key_count;
    /* The relation that must come first, so that the join can stop early at the LIMIT, as a bit. It
     * is 0 if any may come first (JOIN-ORDER-6). */
    uint64_t leader;
    /* Choose an order that stops early at the LIMIT even if it costs more, because it locks fewer
     * rows (FIRST-ROWS-5). */
    bool needs_leader;
    double first_rows;            /* the rows that the block's LIMIT needs, or INFINITY */
    const struct join_path *best; /* after an exhaustive search, the best plan for each set */
};

/* ---- the join graph ---- */

/* Counts planning work, and may yield to other fibers, which may replace table statistics. That is
 * safe, because the search holds no pointer to statistics at these calls. */
static void search_count(const struct search *search, uint64_t work_budget) {
    waiter_count(search->planner->input->waiter, work_budget);
}

static uint64_t relations_read(const struct search *search, const uint64_t *slots) {
    uint64_t relations = 0;
    search_count(search, (uint64_t)search->relations->count * search->planner->slot_words);
    for (uint32_t i = 0; i < search->relations->count; i++)
        if (slots_intersect(search->planner, slots, search->relations->items[i].slots))
            relations |= BIT(i);
    return relations;
}

static uint64_t relations_of_expr(const struct search *search, const struct expr *expr) {
    uint64_t *slots = slots_new(search->planner);
    expr_slots(expr, slots);
    return relations_read(search, slots);
}

/* Estimates the number of distinct values of one side of an equality. */
static double side_values(const struct search *search, const struct expr *side) {
    while (side->kind == EXPR_CAST) side = side->args[0];
    if (side->kind != EXPR_COLUMN && side->kind != EXPR_SLOT) return VALUES_OF_UNKNOWN;
    const uint64_t relations = relations_of_expr(search, side);
    const struct plan_node *node =
        relations == 0 ? NULL : search->relations->items[__builtin_ctzll(relations)].node;
    if (node != NULL) return cardinality_in(search->planner, node, side);
    const struct expr *origin = cardinality_origin(side);
    if (origin == NULL) return VALUES_OF_UNKNOWN;
    const double values = cardinality_of_column(search->planner, origin);
    const struct table *table = origin->table->base;
    const double key_rows = access_observed_key_rows(plan_observed(search->planner, origin->table),
                                                     table, origin->column);
    const struct table_statistics *statistics = plan_statistics(search->planner, table);
    if (key_rows == 0 || statistics == NULL) return values;
    return MIN(values, MAX(1.0, (double)statistics->rows / key_rows));
}

/* Returns whether `side` is assumed to be a foreign key to the unique column `key`, because its own
 * number of distinct values is unknown (JOIN-ORDER-5). */
static bool refers_to(const struct search *search, const struct expr *side,
                      const struct expr *key) {
    bool are_columns = side->kind == EXPR_COLUMN && side->table->kind == BOUND_BASE &&
                       key->kind == EXPR_COLUMN && key->table->kind == BOUND_BASE;
    if (!are_columns || !column_is_unique(key->table->base, key->column)) return false;
    const struct table *table = side->table->base;
    return distinct_is_unknown(table, plan_statistics(search->planner, table), side->column);
}

/* Returns the `values` of a unique column, or fewer if `side` uses few of them (JOIN-ORDER-7). */
static double values_in_use(const struct search *search, const struct expr *side,
                            const struct expr *key, double values) {
    const struct expr *origin = cardinality_origin(side);
    if (origin == NULL || key->kind != EXPR_COLUMN || key->table->kind != BOUND_BASE ||
        !column_is_unique(key->table->base, key->column))
        return values;
    const struct table *table = origin->table->base;
    const double span =
        cardinality_span(table, plan_statistics(search->planner, table), origin->column);
    const double rows = search->facts[__builtin_ctzll(relations_of_expr(search, key))].rows;
    return span * COST_MARGIN < values ? sqrt(values * MAX(span, rows)) : values;
}

static double equality_selectivity(const struct search *search, const struct expr *left,
                                   const struct expr *right) {
    double left_values = side_values(search, left), right_values = side_values(search, right);
    left_values = values_in_use(search, right, left, left_values);
    right_values = values_in_use(search, left, right, right_values);
    if (refers_to(search, left, right)) left_values = MIN(left_values, DISTINCT_UNKNOWN_MIN);
    if (refers_to(search, right, left)) right_values = MIN(right_values, DISTINCT_UNKNOWN_MIN);
    return 1 / MAX(left_values, right_values);
}

static bool have_common_column(const struct edge *a, const struct edge *b) {
    return a->left_slot == b->left_slot || a->left_slot == b->right_slot ||
           a->right_slot == b->left_slot || a->right_slot == b->right_slot;
}

/* Assigns an equivalence class to an equality of two columns, and merges the classes that these
 * columns were in. */
static void edge_class(struct search *search, struct edge *edge, const struct expr *equality) {
    uint32_t class = NO_CLASS, place = (uint32_t)(edge - search->edges);
    edge->left_slot = equality->args[0]->slot;
    edge->right_slot = equality->args[1]->slot;
    for (uint32_t i = 0; i < place; i++) {
        const struct edge *other = &search->edges[i];
        if (other->class == NO_CLASS || !have_common_column(edge, other) || other->class == class)
            continue;
        uint32_t old = other->class;
        if (class == NO_CLASS) class = old;
        for (uint32_t k = 0; k < place; k++)
            if (search->edges[k].class == old) search->edges[k].class = class;
    }
    edge->class = class != NO_CLASS ? class : MIN(place, (uint32_t)NO_CLASS);
}

static void edge_add(struct search *search, const struct condition_pending *condition,
                     uint32_t owner) {
    const struct expr *expr = condition->expr;
    if (condition->is_used || condition->is_for_whole_rows) return;
    /* The statement was killed, so the plan will not be used. */
    if (waiter_must_stop(search->planner->input->waiter)) return;
    uint64_t relations = relations_read(search, condition->slots);
    if ((relations & (relations - 1)) == 0) return;
    for (uint32_t i = 0; i < search->relations->count; i++)
        if ((relations & BIT(i)) != 0) search->facts[i].neighbours |= relations & ~BIT(i);
    if (search->edge_count == EDGES_MAX) return;
    struct edge *edge = &search->edges[search->edge_count++];
    *edge = (struct edge){.relations = relations,
                          .selectivity = selectivity_guess(expr),
                          .owner = owner,
                          .class = NO_CLASS};
    if (!join_is_equality(expr)) return;
    uint64_t left = relations_of_expr(search, expr->args[0]);
    uint64_t right = relations_of_expr(search, expr->args[1]);
    if (left == 0 || right == 0 || (left & right) != 0) return;
    edge->left = left;
    edge->right = right;
    edge->selectivity = equality_selectivity(search, expr->args[0], expr->args[1]);
    if (condition->is_decided) edge->selectivity = 1;
    if (expr->operation == PROGRAM_EQ && expr->args[0]->kind == EXPR_COLUMN &&
        expr->args[1]->kind == EXPR_COLUMN)
        edge_class(search, edge, expr);
}

static void edges_find(struct search *search) {
    uint32_t count = search->where->count;
    for (uint32_t i = 0; i < search->relations->count; i++)
        if (search->relations->items[i].on != NULL) count += search->relations->items[i].on->count;
    search->edges =
        arena_array(search->planner->arena, struct edge, MIN(count, (uint32_t)EDGES_MAX) + 1);
    for (uint32_t i = 0; i < search->where->count; i++)
        edge_add(search, &search->where->items[i], UINT32_MAX);
    for (uint32_t i = 0; i < search->relations->count; i++) {
        const struct conditions *on = search->relations->items[i].on;
        for (uint32_t k = 0; on != NULL && k < on->count; k++) edge_add(search, &on->items[k], i);
    }
}

/* Returns the equality on `column` between the two given relations, or NULL. */
static const struct edge *edge_about(const struct search *search, uint64_t relations,
                                     const struct bound_column *column) {
    for (uint32_t i = 0; column != NULL && i < search->edge_count; i++) {
        const struct edge *edge = &search->edges[i];
        if (edge->relations != relations || edge->class == NO_CLASS) continue;
        if (edge->left_slot == column->slot || edge->right_slot == column->slot) return edge;
    }
    return NULL;
}

static void foreign_key_try(struct search *search, uint64_t relations,
                            const struct bound_table *table, const struct index_definition *key) {
    const struct table_statistics *statistics = plan_statistics(search->planner, table->base);
    if (statistics == NULL || search->foreign_key_count == FOREIGN_KEYS_MAX) return;
    struct foreign_key foreign_key = {.relations = relations,
                                      .selectivity = 1 / MAX(1.0, (double)statistics->rows)};
    for (uint32_t i = 0; i < key->part_count; i++) {
        uint32_t column = key->parts[i].column;
        const struct edge *edge = column < table->column_count
                                      ? edge_about(search, relations, table->columns[column])
                                      : NULL;
        if (edge == NULL || edge->selectivity == 1) return;
        foreign_key.classes |= BIT(edge->class);
        foreign_key.owner = edge->owner;
    }
    search->foreign_keys[search->foreign_key_count++] = foreign_key;
}

/* Finds the composite unique keys of a relation whose columns are all joined to one other relation
 * (JOIN-ORDER-5). */
static void foreign_keys_find(struct search *search, uint32_t relation) {
    const struct bound_table *table = join_relation_table(&search->relations->items[relation]);
    for (uint32_t i = 0; table != NULL && i < table->base->definition->index_count; i++) {
        const struct index_definition *key = &table->base->definition->indexes[i];
        if (key->part_count < 2 || (i > 0 && key->kind != INDEX_UNIQUE)) continue;
        for (uint64_t left = search->facts[relation].neighbours; left != 0; left &= left - 1)
            foreign_key_try(search, BIT(relation) | (left & -left), table, key);
    }
}

/* ---- the cost of one relation ---- */

static const struct conditions *conditions_of(const struct search *search, uint32_t relation) {
    const struct conditions *on = search->relations->items[relation].on;
    return on != NULL ? on : search->where;
}

static void facts_of_table(struct search *search, uint32_t relation, struct bound_table *table) {
    struct relation_estimate *facts = &search->facts[relation];
    struct scan_goal want;
    search_count(search, (uint64_t)conditions_of(search, relation)->count * WORK_PER_ITEM);
    const struct access_path *path = join_access_path(
        search->planner, conditions_of(search, relation), table, search->known, &want);
    facts->rows = path->rows;
    /* A full scan costs at least ROWS_FEW. This favours lookups even in a tiny table, which may
     * grow before the statement is planned again. */
    facts->cost =
        cost_read(path, path->kind == ACCESS_FULL ? MAX(path->rows, ROWS_FEW) : path->rows);
    bool locks_all = (path->kind == ACCESS_FULL || path->is_broad) && table->lock_mode != LOCK_NONE;
    if (locks_all) facts->cost *= COST_LOCKED; /* a locking scan blocks others (JOIN-ORDER-3) */
    facts->rows = plan_matching_rows(search->planner, &want, path);
    const struct table_statistics *statistics = plan_statistics(search->planner, table->base);
    facts->table_rows =
        statistics != NULL ? MAX(1.0, (double)statistics->rows) : ASSUMED_TABLE_ROWS;
}

static void facts_find(struct search *search) {
    for (uint32_t i = 0; i < search->relations->count; i++) {
        const struct join_relation *relation = &search->relations->items[i];
        struct relation_estimate *facts = &search->facts[i];
        struct bound_table *table = join_relation_table(relation);
        if (table != NULL)
            facts_of_table(search, i, table);
        else if (relation->reads_outer_row)
            *facts = (struct relation_estimate){
                .rows = LATERAL_ROWS, .cost = LATERAL_ROWS, .neighbours = relation->after};
        else if (relation->node != NULL)
            *facts = (struct relation_estimate){.rows = relation->node->rows,
                                                .cost = relation->node->cost};
        else
            *facts = (struct relation_estimate){.rows = ROWS_OF_UNKNOWN, .cost = ROWS_OF_UNKNOWN};
    }
}

/* Finds out whether the relation can be looked up with keys from `relations`, and at what cost. */
static struct found_lookup lookup_try(struct search *search, uint32_t relation,
                                      uint64_t relations) {
    struct planner *planner = search->planner;
    struct bound_table *table = join_relation_table(&search->relations->items[relation]);
    struct found_lookup found = {.relations = relations};
    if (table == NULL || relations == 0) return found;
    struct plan_mark mark = plan_mark(planner);
    uint64_t *outer = slots_new(planner), *have = slots_new(planner);
    for (uint32_t i = 0; i < search->relations->count; i++)
        if ((relations & BIT(i)) != 0) slots_add(planner, outer, search->relations->items[i].slots);
    slots_add(planner, have, outer);
    slots_add(planner, have, search->known);
    struct scan_goal want;
    struct access_path *path =
        join_access_path(planner, conditions_of(search, relation), table, have, &want);
    const struct table_statistics *statistics = plan_statistics(planner, table->base);
    cost_discount_skew(path, statistics);
    found.is_possible =
        path->kind != ACCESS_FULL && slots_intersect(planner, path_slots(planner, path), outer);
    found.is_constant = path->kind != ACCESS_FULL && !found.is_possible;
    if (!found.is_possible || table->lock_mode == LOCK_NONE)
        found.merge = join_index_merge(planner, &want, outer);
    found.is_kept = found.is_possible && join_keeps_tiny_table(planner, &want, path);
    /* The estimate of a range is a guess, so a small table is rather read once. */
    const struct access_input input = plan_access_input(planner, &want);
    const uint32_t batch_rows =
        access_scan_is_costly(&input) ? plan_range_batch_rows(planner, path) : 1;
    if (path->kind != ACCESS_FULL) found.cost = cost_lookup(path, batch_rows);
    found.is_range = path->arm_count == 0 && path->used_columns == 0;
    found.rows = path->rows;
    const enum plan_join_kind kind = search->relations->items[relation].kind;
    bool needs_one = (kind == JOIN_SEMI || kind == JOIN_ANTI) && table->lock_mode == LOCK_NONE &&
                     (uint32_t)__builtin_popcountll(path->covered) == want.conjunct_count;
    if (needs_one)
        found.cost.each -= MAX(0.0, path->rows - FIRST_MATCH_ROWS) * (1 + path->cold_row_cost);
    else if (found.is_possible && !plan_statement_may_lock(planner))
        found.frequent_rows = cost_frequent_rows(path, statistics, planner->sets);
    plan_release(planner, &mark);
    return found;
}

static const struct found_lookup *lookup_by(struct search *search, uint32_t relation,
                                            uint64_t relations) {
    static const struct found_lookup none = {.is_possible = false};
    struct relation_estimate *facts = &search->facts[relation];
    for (uint32_t i = 0; i < facts->lookup_count; i++)
        if (facts->lookups[i].relations == relations) return &facts->lookups[i];
    search_count(search, (uint64_t)conditions_of(search, relation)->count * WORK_PER_ITEM);
    if (facts->lookup_count == LOOKUPS_MAX || waiter_must_stop(search->planner->input->waiter))
        return &none;
    if (facts->lookups == NULL)
        facts->lookups = arena_array(search->planner->arena, struct found_lookup, LOOKUPS_MAX);
    struct found_lookup *found = &facts->lookups[facts->lookup_count++];
    *found = lookup_try(search, relation, relations);
    return found;
}

/* Returns the cheapest index lookup of a relation with keys from the relations in `set`, which are
 * already joined. If more than NEIGHBOURS_MAX of those share a condition with it, each is tried
 * alone, so keys that combine columns of several are missed. */
static const struct found_lookup *lookup_find(struct search *search, uint32_t relation,
                                              uint64_t set) {
    uint64_t relations = set & search->facts[relation].neighbours;
    if (__builtin_popcountll(relations) <= NEIGHBOURS_MAX)
        return lookup_by(search, relation, relations);
    const struct found_lookup *best = NULL;
    for (uint64_t left = relations; left != 0; left &= left - 1) {
        const struct found_lookup *found = lookup_by(search, relation, left & -left);
        bool is_better =
            best == NULL ||
            (found->is_possible && (!best->is_possible || found->cost.each < best->cost.each));
        if (is_better) best = found;
    }
    return best;
}

/* ---- one step ---- */

struct pairing {
    double selectivity;
    bool has_key;
};

struct predicates {
    double most_selective, others_product;
    uint64_t classes; /* equivalence classes that are already counted */
};

static void predicates_add(struct predicates *predicates, double selectivity, uint64_t classes) {
    if ((predicates->classes & classes) != 0) return;
    predicates->classes |= classes;
    predicates->others_product *= MAX(selectivity, predicates->most_selective);
    predicates->most_selective = MIN(selectivity, predicates->most_selective);
}

/* Estimates the selectivity of the conditions between two sets of relations, and notes whether one
 * of them can be a hash key. Only the conditions in the ON of relation `owner` count, or those of
 * WHERE if `owner` is UINT32_MAX. */
static struct pairing pairing_of(const struct search *search, uint64_t outer, uint64_t inner,
                                 uint32_t owner) {
    struct predicates predicates = {1, 1, 0};
    struct pairing pairing = {0};
    search_count(search, search->edge_count);
    for (uint32_t i = 0; i < search->foreign_key_count; i++) {
        const struct foreign_key *foreign_key = &search->foreign_keys[i];
        bool is_new =
            (foreign_key->relations & inner) != 0 && (foreign_key->relations & outer) != 0;
        if (is_new && foreign_key->owner == owner)
            predicates_add(&predicates, foreign_key->selectivity, foreign_key->classes);
    }
    for (uint32_t i = 0; i < search->edge_count; i++) {
        const struct edge *edge = &search->edges[i];
        bool is_new = (edge->relations & inner) != 0 && (edge->relations & outer) != 0 &&
                      (edge->relations & ~(outer | inner)) == 0;
        if (edge->owner != owner || !is_new) continue;
        pairing.has_key |= edge->left != 0 &&
                           ((edge->left & ~inner) == 0 || (edge->right & ~inner) == 0) &&
                           ((edge->left & ~outer) == 0 || (edge->right & ~outer) == 0);
        predicates_add(&predicates, edge->selectivity,
                       edge->class < NO_CLASS ? BIT(edge->class) : 0);
    }
    /* Join predicates are usually correlated, so their product would underestimate the rows. Apply
     * the most selective one fully and damp the others. */
    pairing.selectivity = predicates.most_selective * sqrt(predicates.others_product);
    return pairing;
}

static bool is_locked(const struct search *search, uint32_t relation) {
    const struct bound_table *table = join_relation_table(&search->relations->items[relation]);
    bool writes = search->planner->input->bound->kind != BOUND_QUERY;
    return table != NULL &&
           (table->lock_mode != LOCK_NONE || (writes && !bound_is_temporary(table)));
}

/* Estimates the rows that a join of this kind returns, from its outer rows and its matching pairs.
 */
static double rows_left(enum plan_join_kind kind, double outer, double pairs) {
    switch (kind) {
    case JOIN_INNER: return pairs;
    case JOIN_LEFT: return MAX(outer, pairs);
    case JOIN_SEMI: return MIN(outer, pairs);
    case JOIN_ANTI: return MAX(1.0, outer / 2);
    }
    UNREACHABLE();
}

static struct join_path join_path_extend(struct search *search, uint64_t set,
                                         const struct join_path *join_path, uint32_t relation) {
    const struct relation_estimate *facts = &search->facts[relation];
    uint32_t owner = search->relations->items[relation].on != NULL ? relation : UINT32_MAX;
    struct pairing pairing = pairing_of(search, set, BIT(relation), owner);
    const uint64_t first = set & -set;
    /* The two sides of a Cartesian product are independent, so neither condition is damped. */
    if (__builtin_popcountll(set) == 2 &&
        (search->facts[__builtin_ctzll(set)].neighbours & set) == 0)
        pairing.selectivity = pairing_of(search, first, BIT(relation), owner).selectivity *
                              pairing_of(search, set - first, BIT(relation), owner).selectivity;
    struct join_path next = {.last = {.relation = (uint8_t)relation}, .is_found = true};
    bool is_late = (search->relations->late & BIT(relation)) != 0;
    double outer_rows = is_late ? MIN(search->first_rows, join_path->rows) : join_path->rows;
    next.rows = MAX(1.0, outer_rows * facts->rows * pairing.selectivity);
    const struct found_lookup *lookup = lookup_find(search, relation, set);
    /* The guess for a range of an index is better than that for an arbitrary condition. */
    if (lookup->is_possible && lookup->is_range)
        next.rows = MIN(next.rows, MAX(1.0, outer_rows * lookup->rows));
    const bool has_merge = lookup->merge.cost > 0;
    const bool merge_locks = has_merge && is_locked(search, relation);
    if (has_merge && !merge_locks) next.rows = MIN(next.rows, outer_rows * lookup->merge.rows);
    next.rows = rows_left(search->relations->items[relation].kind, outer_rows, next.rows);
    pairing.has_key &= rule_is_on(search->planner, RULE_HASH_TABLES) &&
                       !join_relation_forbids_hash(&search->relations->items[relation]);
    double cost = pairing.has_key ? cost_hash(outer_rows, facts->rows, facts->cost)
                                  : cost_loop(outer_rows, facts->rows, facts->cost);
    bool follows_one_row =
        lookup->is_constant && join_path->rows <= 1 && is_locked(search, relation);
    const bool is_kept = lookup->is_kept && pairing.has_key && outer_rows * COST_KEY < COST_REQUEST;
    const double merge_cost = COST_REQUEST + outer_rows * lookup->merge.cost;
    next.last.is_index_merge = merge_locks || (has_merge && merge_cost < cost);
    next.last.is_lateral = next.last.is_index_merge || is_kept;
    if (is_kept) {
        cost = outer_rows * COST_KEY;
    } else if (next.last.is_index_merge) {
        cost = merge_locks ? MIN(cost, outer_rows * COST_REQUEST) : merge_cost;
    } else if (lookup->is_possible || follows_one_row) {
        double other = lookup->cost.once + outer_rows * lookup->cost.each;
        other += cost_of_skew(outer_rows * lookup->rows, lookup->frequent_rows);
        const bool is_risky = lookup->is_range && pairing.has_key && cost < HASH_COST_SMALL;
        /* A locking read can stop at its LIMIT only through lookup joins. */
        const bool must_stop = search->needs_leader && search->leader != 0;
        next.last.is_lookup =
            (other < cost && !is_risky) || is_locked(search, relation) || must_stop;
        if (next.last.is_lookup) cost = other;
    }
    next.cost = join_path->cost + cost + next.rows;
    return next;
}

/* ---- the order ---- */

/* Returns the relations that may be joined after those in `set`. Relations that share a condition
 * with the set are preferred, to avoid Cartesian products (JOIN-ORDER-1). A relation that must
 * follow others, such as the inner side of an outer join, waits for them (JOIN-ORDER-2). */
static uint64_t candidates(const struct search *search, uint64_t set) {
    uint64_t free = 0, connected = 0;
    if (set == 0 && search->leader != 0) return search->leader;
    for (uint32_t i = 0; i < search->relations->count; i++) {
        const struct join_relation *relation = &search->relations->items[i];
        if ((set & BIT(i)) != 0 || (relation->after & ~set) != 0) continue;
        if (relation->on != NULL && set == 0) continue;
        free |= BIT(i);
        if (relation->on != NULL || (search->facts[i].neighbours & set) != 0) connected |= BIT(i);
    }
    return connected != 0 ? connected : free;
}

static struct join_path join_path_begin(const struct search *search, uint32_t relation) {
    const struct relation_estimate *facts = &search->facts[relation];
    return (struct join_path){.rows = facts->rows,
                              .cost = COST_REQUEST + facts->cost,
                              .last = {.relation = (uint8_t)relation},
                              .is_found = true};
}

/* Returns the relations that may be part of the inner side of a bushy join. */
static uint64_t relations_for_bushy_join(const struct search *search) {
    if (!rule_is_on(search->planner, RULE_HASH_TABLES)) return 0;
    uint64_t apart = 0;
    for (uint32_t i = 0; i < search->relations->count; i++) {
        const struct join_relation *relation = &search->relations->items[i];
        if (relation->on == NULL && !relation->reads_outer_row && relation->after == 0)
            apart |= BIT(i);
    }
    return rule_is_on(search->planner, RULE_BUSHY_JOINS) ? apart : 0;
}

/* Returns whether lookups in `center` with keys from both relations cost much less than reading it,
 * and much less for each key than with one of them (JOIN-ORDER-8). */
static bool is_star(struct search *search, uint32_t center, uint32_t first, uint32_t second) {
    const double pairs = search->facts[first].rows * search->facts[second].rows;
    const double scan_cost = search->facts[center].cost;
    if (scan_cost < STAR_COST_MIN || pairs * COST_KEY * COST_MARGIN > scan_cost ||
        is_locked(search, center) || is_locked(search, first) || is_locked(search, second))
        return false;
    const struct found_lookup *both = lookup_by(search, center, BIT(first) | BIT(second));
    const struct found_lookup *alone[] = {lookup_by(search, center, BIT(first)),
                                          lookup_by(search, center, BIT(second))};
    for (uint32_t i = 0; i < ARRAY_COUNT(alone); i++)
        if (alone[i]->is_possible && alone[i]->cost.each < both->cost.each * COST_MARGIN)
            return false;
    return both->is_possible && pairs * both->cost.each * COST_MARGIN < scan_cost;
}

/* Returns the relations of `apart` whose product with `set` may begin a plan (JOIN-ORDER-8). */
static uint64_t star_partners(struct search *search, uint64_t set, uint64_t apart) {
    if ((set & (set - 1)) != 0 || (set & apart) == 0) return 0;
    const uint32_t first = (uint32_t)__builtin_ctzll(set);
    const uint64_t neighbours = search->facts[first].neighbours;
    uint64_t partners = 0;
    for (uint64_t centers = neighbours & apart; centers != 0; centers &= centers - 1) {
        const uint32_t center = (uint32_t)__builtin_ctzll(centers);
        uint64_t others = search->facts[center].neighbours & apart & ~set & ~neighbours;
        for (; others != 0; others &= others - 1)
            if (is_star(search, center, first, (uint32_t)__builtin_ctzll(others)))
                partners |= others & -others;
    }
    return partners;
}

/* Tries the bushy plans for `set`, which hash join the best plans of two disjoint subsets
 * (JOIN-ORDER-4). */
static void join_paths_of_halves(const struct search *search, uint64_t set, uint64_t apart,
                                 struct join_path *join_paths) {
    struct join_path *best = &join_paths[set];
    uint64_t inside = set & apart;
    for (uint64_t inner = inside; inner != 0; inner = (inner - 1) & inside) {
        uint64_t outer = set & ~inner;
        const struct join_path *left = &join_paths[outer], *right = &join_paths[inner];
        bool is_tree =
            (inner & (inner - 1)) != 0 && outer != 0 && left->is_found && right->is_found;
        if (!is_tree) continue;
        double cost = left->cost + cost_hash(left->rows, right->rows, right->cost);
        cost += right->rows * COST_WIDER * (__builtin_popcountll(inner) - 1);
        if (best->is_found && cost >= best->cost) continue;
        struct pairing pairing = pairing_of(search, outer, inner, UINT32_MAX);
        double rows = MAX(1.0, left->rows * right->rows * pairing.selectivity);
        if (!pairing.has_key || (best->is_found && cost + rows >= best->cost)) continue;
        *best =
            (struct join_path){.rows = rows, .cost = cost + rows, .inner = inner, .is_found = true};
    }
}

/* Writes the join order of the best plan for `set` into `steps`, from the last relation to the
 * first, ending just before steps[end]. Returns the index of the first step. */
static uint32_t steps_fill(const struct join_path *join_paths, uint64_t set,
                           struct join_step *steps, uint32_t end) {
    while (set != 0) {
        const struct join_path *join_path = &join_paths[set];
        CHECK(join_path->is_found);
        if (join_path->inner == 0) {
            steps[--end] = join_path->last;
            steps[end].rows = join_path->rows;
            set &= ~BIT(join_path->last.relation);
            continue;
        }
        uint32_t begin = steps_fill(join_paths, join_path->inner, steps, end);
        steps[begin].inner_count = (uint8_t)(end - begin);
        steps[begin].rows = join_path->rows;
        end = begin;
        set &= ~join_path->inner;
    }
    return end;
}

/* Finds the best join order by dynamic programming over all subsets of the relations. */
static struct join_path search_exhaustive(struct search *search, struct join_step *steps) {
    uint32_t count = search->relations->count;
    uint64_t all = BIT(count) - 1, apart = relations_for_bushy_join(search);
    struct join_path *join_paths =
        arena_alloc_zeroed(search->planner->arena, (all + 1) * sizeof *join_paths);
    for (uint64_t next = candidates(search, 0); next != 0; next &= next - 1)
        join_paths[next & -next] = join_path_begin(search, (uint32_t)__builtin_ctzll(next));
    for (uint64_t set = 1; set <= all; set++) {
        if (apart != 0) join_paths_of_halves(search, set, apart, join_paths);
        if (!join_paths[set].is_found) continue;
        const uint64_t partners = star_partners(search, set, apart);
        for (uint64_t next = candidates(search, set) | partners; next != 0; next &= next - 1) {
            struct join_path join_path =
                join_path_extend(search, set, &join_paths[set], (uint32_t)__builtin_ctzll(next));
            struct join_path *best = &join_paths[set | (next & -next)];
            if (!best->is_found || join_path.cost < best->cost) *best = join_path;
        }
    }
    search->best = join_paths;
    (void)steps_fill(join_paths, all, steps, count);
    return join_paths[all];
}

/* Builds a join order greedily: starts with relation `first` and always adds the cheapest next one.
 */
static struct join_path search_from(struct search *search, uint32_t first,
                                    struct join_step *steps) {
    struct join_path join_path = join_path_begin(search, first);
    uint64_t set = BIT(first);
    steps[0] = join_path.last;
    steps[0].rows = join_path.rows;
    for (uint32_t at = 1; at < search->relations->count; at++) {
        struct join_path best = {0};
        for (uint64_t next = candidates(search, set); next != 0; next &= next - 1) {
            struct join_path found =
                join_path_extend(search, set, &join_path, (uint32_t)__builtin_ctzll(next));
            if (!best.is_found || found.cost < best.cost) best = found;
        }
        join_path = best;
        steps[at] = join_path.last;
        steps[at].rows = join_path.rows;
        set |= BIT(join_path.last.relation);
    }
    return join_path;
}

/* Returns the bit of the relation with the fewest estimated rows among `relations`. */
static uint64_t fewest_rows(const struct search *search, uint64_t relations) {
    uint64_t best = 0;
    for (; relations != 0; relations &= relations - 1) {
        uint64_t bit = relations & -relations;
        bool is_less = best == 0 || search->facts[__builtin_ctzll(bit)].rows <
                                        search->facts[__builtin_ctzll(best)].rows;
        if (is_less) best = bit;
    }
    return best;
}

static struct join_path search_greedy(struct search *search, struct join_step *steps) {
    uint64_t beginnings = candidates(search, 0);
    struct join_step tried[JOIN_RELATIONS_MAX];
    struct join_path best = {.cost = INFINITY};
    for (uint32_t i = 0; i < GREEDY_STARTS_MAX && beginnings != 0; i++) {
        uint64_t first = fewest_rows(search, beginnings);
        beginnings &= ~first;
        struct join_path join_path = search_from(search, (uint32_t)__builtin_ctzll(first), tried);
        if (join_path.cost >= best.cost) continue;
        best = join_path;
        memcpy(steps, tried, search->relations->count * sizeof *steps);
    }
    return best;
}

/* Keeps the order of the SQL text, for STRAIGHT_JOIN, and chooses only the join methods. */
static struct join_path search_straight(struct search *search, struct join_step *steps) {
    struct join_path join_path = join_path_begin(search, 0);
    steps[0] = join_path.last;
    steps[0].rows = join_path.rows;
    for (uint32_t i = 1; i < search->relations->count; i++) {
        join_path = join_path_extend(search, BIT(i) - 1, &join_path, i);
        steps[i] = join_path.last;
        steps[i].rows = join_path.rows;
    }
    return join_path;
}

static struct search search_open(struct planner *planner, const struct join_relations *relations,
                                 const struct conditions *where, const uint64_t *known) {
    struct search search = {
        .planner = planner, .relations = relations, .where = where, .known = known};
    search.facts = arena_alloc_zeroed(planner->arena, relations->count * sizeof *search.facts);
    search.first_rows = plan_first_rows_count(planner, where);
    facts_find(&search);
    edges_find(&search);
    for (uint32_t i = 0; i < relations->count; i++) foreign_keys_find(&search, i);
    return search;
}

static struct join_path search_best(struct search *search, struct join_step *steps) {
    if (search->relations->is_straight) return search_straight(search, steps);
    return search->relations->count <= EXHAUSTIVE_RELATIONS_MAX ? search_exhaustive(search, steps)
                                                                : search_greedy(search, steps);
}

/* Chooses the driving table. If any order will do, it is the table whose conditions reject the most
 * rows, because the joins then discard few. Among tables without conditions it is the largest,
 * whose rows have few matches each. */
static uint32_t leader_choose(const struct search *search, uint64_t leaders, uint32_t first) {
    uint32_t best = (leaders & BIT(first)) != 0 ? first : (uint32_t)__builtin_ctzll(leaders);
    if (search->planner->has_order || search->needs_leader || search->relations->is_straight)
        return best;
    for (; leaders != 0; leaders &= leaders - 1) {
        const struct relation_estimate *old = &search->facts[best];
        const struct relation_estimate *new = &search->facts[__builtin_ctzll(leaders)];
        if (new->table_rows == 0 || old->table_rows == 0) continue;
        const double ratio = (new->rows / new->table_rows) / (old->rows / old->table_rows);
        if (ratio < 1 || (ratio == 1 && new->table_rows > old->table_rows))
            best = (uint32_t)__builtin_ctzll(leaders);
    }
    return best;
}

/* Searches again with one of the relations in `leaders` in first place, assuming that only enough
 * of its rows are read to fill the LIMIT (JOIN-ORDER-6). Returns true if it replaced `steps` with
 * that join order. */
static bool search_with_leader(struct search *search, uint64_t leaders,
                               const struct join_path *whole, struct join_step *steps) {
    const uint32_t leader = leader_choose(search, leaders, steps[0].relation);
    if (search->relations->is_straight && leader != 0) return false;
    struct relation_estimate *facts = &search->facts[leader];
    const double selectivity = MIN(1.0, search->first_rows / whole->rows);
    facts->rows = MAX(1.0, facts->rows * selectivity);
    facts->cost *= selectivity;
    search->leader = BIT(leader);
    struct join_step led[JOIN_RELATIONS_MAX];
    const double gain = leader == steps[0].relation ? 1 : LEADER_GAIN_MIN;
    bool is_dearer = search_best(search, led).cost * gain > whole->cost;
    if (is_dearer && !search->needs_leader) return false;
    memcpy(steps, led, search->relations->count * sizeof *steps);
    return true;
}

/* ---- for the search of shard_join_order.c ---- */

struct join_path join_orders_inner(const struct join_orders *orders, uint64_t set) {
    if ((set & (set - 1)) != 0) return orders->best[set];
    return join_path_begin(orders->search, (uint32_t)__builtin_ctzll(set));
}

uint64_t join_orders_next(const struct join_orders *orders, uint64_t set) {
    return candidates(orders->search, set);
}

double join_orders_rows(const struct join_orders *orders, uint64_t outer, double outer_rows,
                        uint64_t inner) {
    const uint32_t first = (uint32_t)__builtin_ctzll(inner);
    const struct join_relation *relation = &orders->relations->items[first];
    const struct pairing pairing =
        pairing_of(orders->search, outer, inner, relation->on != NULL ? first : UINT32_MAX);
    const double pairs = outer_rows * join_orders_inner(orders, inner).rows * pairing.selectivity;
    return pairing.has_key ? rows_left(relation->kind, outer_rows, MAX(1.0, pairs)) : 0;
}

double join_orders_lookup_rows(const struct join_orders *orders, uint32_t relation, uint64_t set) {
    const struct found_lookup *lookup = lookup_find(orders->search, relation, set);
    return lookup->is_possible ? lookup->rows : -1;
}

uint32_t join_orders_fill(const struct join_orders *orders, uint64_t set, struct join_step *steps,
                          uint32_t end) {
    return steps_fill(orders->best, set, steps, end);
}

static void search_for_shards(struct search *search, struct join_step *steps) {
    const struct join_orders orders = {.planner = search->planner,
                                       .relations = search->relations,
                                       .where = search->where,
                                       .known = search->known,
                                       .search = search,
                                       .best = search->best,
                                       .bushy = relations_for_bushy_join(search)};
    if (search->best != NULL && join_order_for_shards(&orders, steps))
        rule_fired(search->planner, RULE_SHARD_JOIN_ORDER);
}

void join_order_find(struct planner *planner, const struct join_relations *relations,
                     struct conditions *where, const uint64_t *known, struct join_step *steps_out) {
    steps_out[0] = (struct join_step){0};
    if (relations->count == 1 && relations->items[0].leading_node == NULL) return;
    struct plan_mark mark = plan_mark(planner);
    struct search search = search_open(planner, relations, where, known);
    const struct join_path whole = search_best(&search, steps_out);
    search.needs_leader = plan_locks_first_rows(planner, where, relations);
    const uint32_t first = steps_out[0].relation;
    const bool has_early_join = (BIT(relations->count) - 1 - relations->late) != BIT(first) ||
                                relations->items[first].leading_node != NULL;
    bool is_much = (whole.cost > LEADER_COST_MIN || search.needs_leader) && has_early_join;
    uint64_t leaders = is_much ? plan_first_rows_leaders(planner, where, known, relations) : 0;
    where->has_leader = leaders != 0 && search_with_leader(&search, leaders, &whole, steps_out);
    if (where->has_leader) rule_fired(planner, RULE_EARLY_LIMIT);
    if (leaders == 0) search_for_shards(&search, steps_out);
    plan_release(planner, &mark);
}

struct join_estimate join_estimate(struct planner *planner, const struct join_relations *relations,
                                   const struct conditions *where, const uint64_t *known) {
    struct join_step steps[JOIN_RELATIONS_MAX];
    struct plan_mark mark = plan_mark(planner);
    struct search search = search_open(planner, relations, where, known);
    const struct join_path join_path = search_best(&search, steps);
    plan_release(planner, &mark);
    return (struct join_estimate){join_path.rows, join_path.cost};
}
