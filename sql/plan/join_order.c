/* plan/join_order.c: in which order are tables joined, and which of them are looked up?
 *
 * Units (plan/join.h) are joined one after the other. Up to UNITS_TRIED of them the best way to
 * each set of units is found from the best ways to the sets that lack one (Selinger et al., "Access
 * path selection in a relational database", 1979); of more, the unit that costs least comes next,
 * from several beginnings.
 *
 *   (JOIN-ORDER-1) A unit that no condition connects to those that are there waits as long as there
 *       is one that is connected: no product of tables but those that the statement asks for.
 *   (JOIN-ORDER-2) The inner side of an outer join comes after all that its ON reads. Inner joins
 *       may come between: what decides about its rows is the same.
 *       So does a unit whose rows are made of others'.
 *   (JOIN-ORDER-3) A table whose rows are locked is looked up when it can be, and read as a whole
 *       late if at all: a scan would lock all of them. That includes the tables that a writing
 *       statement reads. A hash join would also lock its inner side before the outer one.
 *   (JOIN-ORDER-4) Some units may be joined by themselves and then be the inner side of the others
 *       (a bushy tree): few rows of a dimension that its own neighbours have chosen, where all of
 *       them would have to be kept. Only inner joins that wait for nobody.
 *   (JOIN-ORDER-5) Columns that are compared with a unique key are taken to refer to it: each row
 *       finds one of the key's table. So the equalities of a key of several parts count as one, and
 *       a column of whose values nothing is known has as many as the key.
 *   (JOIN-ORDER-6) Under a LIMIT the order is sought once more, with a leader first of which so
 *       much is read as gives the first rows (rewrite/first_rows.c).
 *
 * How many rows a set has: those of its units, times the share that each condition leaves. Shares
 * of several conditions are hardly independent, so only the smallest counts in full, and what is
 * equal is one class: of a.x = b.x, b.x = c.x and a.x = c.x the third says nothing new.
 */
#include <math.h>

#include "base/effort.h"
#include "sql/plan/cost.h"
#include "sql/plan/join.h"

#define UNITS_TRIED     10
#define BEGINNINGS_MAX  8
#define LOOKUPS_MAX     80 /* kept for a unit */
#define NEIGHBOURS_MAX  4  /* units that a look-up's key is made of, when there are many */
#define REFERENCES_MAX  16
#define NO_CLASS        64
#define ROWS_OF_UNKNOWN 1000.0
#define ROWS_FEW        100.0
#define ROWS_OF_EACH    10.0    /* that are made of one row */
#define ROWS_FIRST      20.0    /* of a LIMIT */
#define LEADER_COST_MIN 10000.0 /* JOIN-ORDER-6: some milliseconds */
#define LEADER_GAIN_MIN 4       /* since the rows that match may all be at the far end */

/* Every step of the search looks at all edges. Further conditions do not count for estimates. */
#define EDGES_MAX 1024

/* A condition about several units. */
struct edge {
    uint64_t units, left, right; /* left and right: of an equality's sides; or 0 */
    double share;
    uint32_t owner; /* the outer join's inner side whose ON it is; UINT32_MAX: WHERE's */
    /* Of columns that are equal; NO_CLASS: of other expressions. */
    uint32_t left_slot, right_slot, class;
};

/* (JOIN-ORDER-5) All parts of a unit's unique key are equal to columns of one other unit. */
struct reference {
    uint64_t units;   /* the two */
    uint64_t classes; /* of the parts */
    uint32_t owner;
    double share;
};

struct found_lookup {
    uint64_t units; /* that the keys are made of */
    bool is_possible;
    bool is_constant; /* an index serves, but its keys need no outer row */
    struct lookup_cost cost;
};

struct unit_facts {
    double rows, cost;   /* alone */
    uint64_t neighbours; /* units that a condition connects it with */
    struct found_lookup *lookups;
    uint32_t lookup_count;
};

struct search {
    struct planner *planner;
    const struct join_units *units;
    const struct conditions *where;
    const uint64_t *known;
    struct unit_facts *facts;
    struct edge *edges;
    uint32_t edge_count;
    struct reference references[REFERENCES_MAX];
    uint32_t reference_count;
    uint64_t leader;   /* (JOIN-ORDER-6) the unit that must come first; or 0 */
    bool needs_leader; /* FIRST-ROWS-5 */
};

/* The cheapest way found to some set of units. */
struct way {
    double rows, cost;
    struct join_step last;
    uint64_t inner; /* (JOIN-ORDER-4) that is joined in place of `last`; or 0 */
    bool is_found;
};

/* ---- what conditions say ---- */

/* The search holds no statistics between its steps, so it may yield there. */
static void search_count(const struct search *search, uint64_t effort) {
    waiter_count(search->planner->input->waiter, effort);
}

static uint64_t units_read(const struct search *search, const uint64_t *slots) {
    uint64_t units = 0;
    search_count(search, (uint64_t)search->units->count * search->planner->slot_words);
    for (uint32_t i = 0; i < search->units->count; i++)
        if (slots_meet(search->planner, slots, search->units->items[i].slots)) units |= BIT(i);
    return units;
}

static uint64_t units_of_expr(const struct search *search, const struct expr *expr) {
    uint64_t *slots = slots_new(search->planner);
    expr_slots(expr, slots);
    return units_read(search, slots);
}

/* Values that a side of an equality may have. */
static double side_values(const struct search *search, const struct expr *side) {
    while (side->kind == EXPR_CAST) side = side->args[0];
    for (uint32_t i = 0; side->kind == EXPR_SLOT && i < search->units->count; i++) {
        const struct join_unit *unit = &search->units->items[i];
        if (unit->node != NULL && units_of_expr(search, side) == BIT(i)) return unit->node->rows;
    }
    if (side->kind != EXPR_COLUMN || side->table->kind != BOUND_BASE) return 10;
    const struct table *table = side->table->base;
    const struct table_statistics *statistics = plan_statistics(search->planner, table);
    double rows = statistics == NULL ? ROWS_SUPPOSED : (double)statistics->rows;
    return distinct_values(table, statistics, side->column, MAX(rows, 1.0));
}

/* JOIN-ORDER-5 */
static bool refers_to(const struct search *search, const struct expr *side,
                      const struct expr *key) {
    bool are_columns = side->kind == EXPR_COLUMN && side->table->kind == BOUND_BASE &&
                       key->kind == EXPR_COLUMN && key->table->kind == BOUND_BASE;
    if (!are_columns || !column_is_unique(key->table->base, key->column)) return false;
    const struct table *table = side->table->base;
    return distinct_is_open(table, plan_statistics(search->planner, table), side->column);
}

static double equality_share(const struct search *search, const struct expr *left,
                             const struct expr *right) {
    double left_values = side_values(search, left), right_values = side_values(search, right);
    if (refers_to(search, left, right)) left_values = MIN(left_values, DISTINCT_OPEN_MIN);
    if (refers_to(search, right, left)) right_values = MIN(right_values, DISTINCT_OPEN_MIN);
    return 1 / MAX(left_values, right_values);
}

static bool shares_column(const struct edge *a, const struct edge *b) {
    return a->left_slot == b->left_slot || a->left_slot == b->right_slot ||
           a->right_slot == b->left_slot || a->right_slot == b->right_slot;
}

/* The edge joins the classes that its columns are in. */
static void edge_class(struct search *search, struct edge *edge, const struct expr *equality) {
    uint32_t class = NO_CLASS, place = (uint32_t)(edge - search->edges);
    edge->left_slot = equality->args[0]->slot;
    edge->right_slot = equality->args[1]->slot;
    for (uint32_t i = 0; i < place; i++) {
        const struct edge *other = &search->edges[i];
        if (other->class == NO_CLASS || !shares_column(edge, other) || other->class == class)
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
    if (waiter_must_stop(search->planner->input->waiter)) return; /* The plan will not be used. */
    uint64_t units = units_read(search, condition->slots);
    if ((units & (units - 1)) == 0) return;
    for (uint32_t i = 0; i < search->units->count; i++)
        if ((units & BIT(i)) != 0) search->facts[i].neighbours |= units & ~BIT(i);
    if (search->edge_count == EDGES_MAX) return;
    struct edge *edge = &search->edges[search->edge_count++];
    *edge = (struct edge){
        .units = units, .share = selectivity_guess(expr), .owner = owner, .class = NO_CLASS};
    if (!join_is_equality(expr)) return;
    uint64_t left = units_of_expr(search, expr->args[0]);
    uint64_t right = units_of_expr(search, expr->args[1]);
    if (left == 0 || right == 0 || (left & right) != 0) return;
    edge->left = left;
    edge->right = right;
    edge->share = equality_share(search, expr->args[0], expr->args[1]);
    if (condition->is_decided) edge->share = 1;
    if (expr->operation == PROGRAM_EQ && expr->args[0]->kind == EXPR_COLUMN &&
        expr->args[1]->kind == EXPR_COLUMN)
        edge_class(search, edge, expr);
}

static void edges_find(struct search *search) {
    uint32_t count = search->where->count;
    for (uint32_t i = 0; i < search->units->count; i++)
        if (search->units->items[i].on != NULL) count += search->units->items[i].on->count;
    search->edges =
        arena_array(search->planner->arena, struct edge, MIN(count, (uint32_t)EDGES_MAX) + 1);
    for (uint32_t i = 0; i < search->where->count; i++)
        edge_add(search, &search->where->items[i], UINT32_MAX);
    for (uint32_t i = 0; i < search->units->count; i++) {
        const struct conditions *on = search->units->items[i].on;
        for (uint32_t k = 0; on != NULL && k < on->count; k++) edge_add(search, &on->items[k], i);
    }
}

/* The equality between the two units that is about the column; or NULL. */
static const struct edge *edge_about(const struct search *search, uint64_t units,
                                     const struct bound_column *column) {
    for (uint32_t i = 0; column != NULL && i < search->edge_count; i++) {
        const struct edge *edge = &search->edges[i];
        if (edge->units != units || edge->class == NO_CLASS) continue;
        if (edge->left_slot == column->slot || edge->right_slot == column->slot) return edge;
    }
    return NULL;
}

static void reference_try(struct search *search, uint64_t units, const struct bound_table *table,
                          const struct index_definition *key) {
    const struct table_statistics *statistics = plan_statistics(search->planner, table->base);
    if (statistics == NULL || search->reference_count == REFERENCES_MAX) return;
    struct reference reference = {.units = units, .share = 1 / MAX(1.0, (double)statistics->rows)};
    for (uint32_t i = 0; i < key->part_count; i++) {
        uint32_t column = key->parts[i].column;
        const struct edge *edge =
            column < table->column_count ? edge_about(search, units, table->columns[column]) : NULL;
        if (edge == NULL || edge->share == 1) return;
        reference.classes |= BIT(edge->class);
        reference.owner = edge->owner;
    }
    search->references[search->reference_count++] = reference;
}

/* JOIN-ORDER-5 */
static void references_find(struct search *search, uint32_t unit) {
    const struct bound_table *table = join_unit_table(&search->units->items[unit]);
    for (uint32_t i = 0; table != NULL && i < table->base->definition->index_count; i++) {
        const struct index_definition *key = &table->base->definition->indexes[i];
        if (key->part_count < 2 || (i > 0 && key->kind != INDEX_UNIQUE)) continue;
        for (uint64_t left = search->facts[unit].neighbours; left != 0; left &= left - 1)
            reference_try(search, BIT(unit) | (left & -left), table, key);
    }
}

/* ---- what a unit costs ---- */

static const struct conditions *conditions_of(const struct search *search, uint32_t unit) {
    const struct conditions *on = search->units->items[unit].on;
    return on != NULL ? on : search->where;
}

static void facts_of_table(struct search *search, uint32_t unit, struct bound_table *table) {
    struct unit_facts *facts = &search->facts[unit];
    struct scan_want want;
    search_count(search, (uint64_t)conditions_of(search, unit)->count * EFFORT_ITEM);
    const struct access_path *path =
        join_path(search->planner, conditions_of(search, unit), table, search->known, &want);
    facts->rows = path->rows;
    /* Who may look up does so while a table is small: it may grow before the plan is made anew. */
    facts->cost = path->kind == ACCESS_FULL ? MAX(path->rows, ROWS_FEW) : path->rows;
    bool locks_all = path->kind == ACCESS_FULL && table->lock_mode != LOCK_NONE;
    if (locks_all) facts->cost *= COST_LOCKED; /* JOIN-ORDER-3 */
    facts->rows = MAX(1.0, facts->rows * plan_share_left(search->planner, &want, path->covered));
}

static void facts_find(struct search *search) {
    for (uint32_t i = 0; i < search->units->count; i++) {
        const struct join_unit *unit = &search->units->items[i];
        struct unit_facts *facts = &search->facts[i];
        struct bound_table *table = join_unit_table(unit);
        if (table != NULL)
            facts_of_table(search, i, table);
        else if (unit->is_of_each)
            *facts = (struct unit_facts){
                .rows = ROWS_OF_EACH, .cost = ROWS_OF_EACH, .neighbours = unit->after};
        else if (unit->node != NULL)
            *facts = (struct unit_facts){.rows = unit->node->rows, .cost = unit->node->cost};
        else
            *facts = (struct unit_facts){.rows = ROWS_OF_UNKNOWN, .cost = ROWS_OF_UNKNOWN};
    }
}

/* Can the unit be looked up by what these units bring? */
static struct found_lookup lookup_try(struct search *search, uint32_t unit, uint64_t units) {
    struct planner *planner = search->planner;
    struct bound_table *table = join_unit_table(&search->units->items[unit]);
    struct found_lookup found = {.units = units};
    if (table == NULL || units == 0) return found;
    struct plan_mark mark = plan_mark(planner);
    uint64_t *outer = slots_new(planner), *have = slots_new(planner);
    for (uint32_t i = 0; i < search->units->count; i++)
        if ((units & BIT(i)) != 0) slots_add(planner, outer, search->units->items[i].slots);
    slots_add(planner, have, outer);
    slots_add(planner, have, search->known);
    struct scan_want want;
    const struct access_path *path =
        join_path(planner, conditions_of(search, unit), table, have, &want);
    found.is_possible = path->kind != ACCESS_FULL && slots_meet(planner, path->slots, outer);
    found.is_constant = path->kind != ACCESS_FULL && !found.is_possible;
    if (path->kind != ACCESS_FULL) found.cost = cost_lookup(path);
    const enum plan_join_kind kind = search->units->items[unit].kind;
    bool needs_one = (kind == JOIN_SEMI || kind == JOIN_ANTI) && table->lock_mode == LOCK_NONE &&
                     (uint32_t)__builtin_popcountll(path->covered) == want.conjunct_count;
    if (needs_one) found.cost.each -= MAX(0.0, path->rows - FIRST_MATCH_ROWS);
    plan_release(planner, &mark);
    return found;
}

static const struct found_lookup *lookup_by(struct search *search, uint32_t unit, uint64_t units) {
    static const struct found_lookup none = {.is_possible = false};
    struct unit_facts *facts = &search->facts[unit];
    for (uint32_t i = 0; i < facts->lookup_count; i++)
        if (facts->lookups[i].units == units) return &facts->lookups[i];
    search_count(search, (uint64_t)conditions_of(search, unit)->count * EFFORT_ITEM);
    if (facts->lookup_count == LOOKUPS_MAX || waiter_must_stop(search->planner->input->waiter))
        return &none;
    if (facts->lookups == NULL)
        facts->lookups = arena_array(search->planner->arena, struct found_lookup, LOOKUPS_MAX);
    struct found_lookup *found = &facts->lookups[facts->lookup_count++];
    *found = lookup_try(search, unit, units);
    return found;
}

/* The best look-up when `set` is there. Of many neighbours each is tried alone: what is forgotten
 * is a key of parts from several of them. */
static const struct found_lookup *lookup_find(struct search *search, uint32_t unit, uint64_t set) {
    uint64_t units = set & search->facts[unit].neighbours;
    if (__builtin_popcountll(units) <= NEIGHBOURS_MAX) return lookup_by(search, unit, units);
    const struct found_lookup *best = NULL;
    for (uint64_t left = units; left != 0; left &= left - 1) {
        const struct found_lookup *found = lookup_by(search, unit, left & -left);
        bool is_better =
            best == NULL ||
            (found->is_possible && (!best->is_possible || found->cost.each < best->cost.each));
        if (is_better) best = found;
    }
    return best;
}

/* ---- one step ---- */

struct pairing {
    double share;
    bool has_key;
};

struct shares {
    double smallest, others;
    uint64_t classes; /* that are counted */
};

static void shares_add(struct shares *shares, double share, uint64_t classes) {
    if ((shares->classes & classes) != 0) return;
    shares->classes |= classes;
    shares->others *= MAX(share, shares->smallest);
    shares->smallest = MIN(share, shares->smallest);
}

/* What the conditions leave of the pairs of rows of two sets. `owner`: see edge. */
static struct pairing pairing_of(const struct search *search, uint64_t outer, uint64_t inner,
                                 uint32_t owner) {
    struct shares shares = {1, 1, 0};
    struct pairing pairing = {0};
    search_count(search, search->edge_count);
    for (uint32_t i = 0; i < search->reference_count; i++) {
        const struct reference *reference = &search->references[i];
        bool is_new = (reference->units & inner) != 0 && (reference->units & outer) != 0;
        if (is_new && reference->owner == owner)
            shares_add(&shares, reference->share, reference->classes);
    }
    for (uint32_t i = 0; i < search->edge_count; i++) {
        const struct edge *edge = &search->edges[i];
        bool is_new = (edge->units & inner) != 0 && (edge->units & outer) != 0 &&
                      (edge->units & ~(outer | inner)) == 0;
        if (edge->owner != owner || !is_new) continue;
        pairing.has_key |= edge->left != 0 &&
                           ((edge->left & ~inner) == 0 || (edge->right & ~inner) == 0) &&
                           ((edge->left & ~outer) == 0 || (edge->right & ~outer) == 0);
        shares_add(&shares, edge->share, edge->class < NO_CLASS ? BIT(edge->class) : 0);
    }
    pairing.share = shares.smallest * sqrt(shares.others);
    return pairing;
}

static bool is_locked(const struct search *search, uint32_t unit) {
    const struct bound_table *table = join_unit_table(&search->units->items[unit]);
    bool writes = search->planner->input->bound->kind != BOUND_QUERY;
    return table != NULL &&
           (table->lock_mode != LOCK_NONE || (writes && !bound_is_temporary(table)));
}

/* Rows that remain of the outer ones when they have so many pairs. */
static double rows_left(enum plan_join_kind kind, double outer, double pairs) {
    switch (kind) {
    case JOIN_INNER: return pairs;
    case JOIN_LEFT: return MAX(outer, pairs);
    case JOIN_SEMI: return MIN(outer, pairs);
    case JOIN_ANTI: return MAX(1.0, outer / 2);
    }
    UNREACHABLE();
}

static struct way way_on(struct search *search, uint64_t set, const struct way *way,
                         uint32_t unit) {
    const struct unit_facts *facts = &search->facts[unit];
    uint32_t owner = search->units->items[unit].on != NULL ? unit : UINT32_MAX;
    struct pairing pairing = pairing_of(search, set, BIT(unit), owner);
    struct way next = {.last = {.unit = (uint8_t)unit}, .is_found = true};
    bool is_late = (search->units->late & BIT(unit)) != 0;
    double outer_rows = is_late ? MIN(ROWS_FIRST, way->rows) : way->rows;
    next.rows = MAX(1.0, outer_rows * facts->rows * pairing.share);
    next.rows = rows_left(search->units->items[unit].kind, outer_rows, next.rows);
    double cost = pairing.has_key ? cost_hash(outer_rows, facts->rows, facts->cost)
                                  : cost_loop(outer_rows, facts->rows, facts->cost);
    const struct found_lookup *lookup = lookup_find(search, unit, set);
    bool follows_one_row = lookup->is_constant && way->rows <= 1 && is_locked(search, unit);
    if (lookup->is_possible || follows_one_row) {
        double other = lookup->cost.once + outer_rows * lookup->cost.each;
        next.last.is_lookup = other < cost || is_locked(search, unit);
        if (next.last.is_lookup) cost = other;
    }
    next.cost = way->cost + cost + next.rows;
    return next;
}

/* ---- the order ---- */

/* Units that may come next (JOIN-ORDER-1, JOIN-ORDER-2). */
static uint64_t candidates(const struct search *search, uint64_t set) {
    uint64_t free = 0, connected = 0;
    if (set == 0 && search->leader != 0) return search->leader;
    for (uint32_t i = 0; i < search->units->count; i++) {
        const struct join_unit *unit = &search->units->items[i];
        if ((set & BIT(i)) != 0 || (unit->after & ~set) != 0) continue;
        if (unit->on != NULL && set == 0) continue;
        free |= BIT(i);
        if (unit->on != NULL || (search->facts[i].neighbours & set) != 0) connected |= BIT(i);
    }
    return connected != 0 ? connected : free;
}

static struct way way_begin(const struct search *search, uint32_t unit) {
    const struct unit_facts *facts = &search->facts[unit];
    return (struct way){.rows = facts->rows,
                        .cost = COST_REQUEST + facts->cost,
                        .last = {.unit = (uint8_t)unit},
                        .is_found = true};
}

/* Which of the units may stand in a set that is joined by itself? */
static uint64_t units_apart(const struct search *search) {
    uint64_t apart = 0;
    for (uint32_t i = 0; i < search->units->count; i++) {
        const struct join_unit *unit = &search->units->items[i];
        if (unit->on == NULL && !unit->is_of_each && unit->after == 0) apart |= BIT(i);
    }
    return rule_is_on(search->planner, RULE_BUSHY_JOINS) ? apart : 0;
}

/* (JOIN-ORDER-4) Ways to the set that end with joining some of its units, joined already, to the
 * others. */
static void ways_of_halves(const struct search *search, uint64_t set, uint64_t apart,
                           struct way *ways) {
    struct way *best = &ways[set];
    uint64_t inside = set & apart;
    for (uint64_t inner = inside; inner != 0; inner = (inner - 1) & inside) {
        uint64_t outer = set & ~inner;
        const struct way *left = &ways[outer], *right = &ways[inner];
        bool is_tree =
            (inner & (inner - 1)) != 0 && outer != 0 && left->is_found && right->is_found;
        if (!is_tree) continue;
        double cost = left->cost + cost_hash(left->rows, right->rows, right->cost);
        cost += right->rows * COST_WIDER * (__builtin_popcountll(inner) - 1);
        if (best->is_found && cost >= best->cost) continue;
        struct pairing pairing = pairing_of(search, outer, inner, UINT32_MAX);
        double rows = MAX(1.0, left->rows * right->rows * pairing.share);
        if (!pairing.has_key || (best->is_found && cost + rows >= best->cost)) continue;
        *best = (struct way){.rows = rows, .cost = cost + rows, .inner = inner, .is_found = true};
    }
}

/* The steps to the set, the last one before `end`; the first one's place. */
static uint32_t steps_fill(const struct way *ways, uint64_t set, struct join_step *steps,
                           uint32_t end) {
    while (set != 0) {
        const struct way *way = &ways[set];
        CHECK(way->is_found);
        if (way->inner == 0) {
            steps[--end] = way->last;
            steps[end].rows = way->rows;
            set &= ~BIT(way->last.unit);
            continue;
        }
        uint32_t begin = steps_fill(ways, way->inner, steps, end);
        steps[begin].inner_count = (uint8_t)(end - begin);
        steps[begin].rows = way->rows;
        end = begin;
        set &= ~way->inner;
    }
    return end;
}

static struct way search_all(struct search *search, struct join_step *steps) {
    uint32_t count = search->units->count;
    uint64_t all = BIT(count) - 1, apart = units_apart(search);
    struct way *ways = arena_alloc_zeroed(search->planner->arena, (all + 1) * sizeof *ways);
    for (uint64_t next = candidates(search, 0); next != 0; next &= next - 1)
        ways[next & -next] = way_begin(search, (uint32_t)__builtin_ctzll(next));
    for (uint64_t set = 1; set <= all; set++) {
        if (apart != 0) ways_of_halves(search, set, apart, ways);
        if (!ways[set].is_found) continue;
        for (uint64_t next = candidates(search, set); next != 0; next &= next - 1) {
            struct way way = way_on(search, set, &ways[set], (uint32_t)__builtin_ctzll(next));
            struct way *best = &ways[set | (next & -next)];
            if (!best->is_found || way.cost < best->cost) *best = way;
        }
    }
    (void)steps_fill(ways, all, steps, count);
    return ways[all];
}

/* Always the cheapest next unit. */
static struct way search_from(struct search *search, uint32_t first, struct join_step *steps) {
    struct way way = way_begin(search, first);
    uint64_t set = BIT(first);
    steps[0] = way.last;
    steps[0].rows = way.rows;
    for (uint32_t at = 1; at < search->units->count; at++) {
        struct way best = {0};
        for (uint64_t next = candidates(search, set); next != 0; next &= next - 1) {
            struct way found = way_on(search, set, &way, (uint32_t)__builtin_ctzll(next));
            if (!best.is_found || found.cost < best.cost) best = found;
        }
        way = best;
        steps[at] = way.last;
        steps[at].rows = way.rows;
        set |= BIT(way.last.unit);
    }
    return way;
}

/* The unit with the fewest rows of those left. */
static uint64_t fewest_rows(const struct search *search, uint64_t units) {
    uint64_t best = 0;
    for (; units != 0; units &= units - 1) {
        uint64_t bit = units & -units;
        bool is_less = best == 0 || search->facts[__builtin_ctzll(bit)].rows <
                                        search->facts[__builtin_ctzll(best)].rows;
        if (is_less) best = bit;
    }
    return best;
}

static struct way search_some(struct search *search, struct join_step *steps) {
    uint64_t beginnings = candidates(search, 0);
    struct join_step tried[JOIN_UNITS_MAX];
    struct way best = {.cost = INFINITY};
    for (uint32_t i = 0; i < BEGINNINGS_MAX && beginnings != 0; i++) {
        uint64_t first = fewest_rows(search, beginnings);
        beginnings &= ~first;
        struct way way = search_from(search, (uint32_t)__builtin_ctzll(first), tried);
        if (way.cost >= best.cost) continue;
        best = way;
        memcpy(steps, tried, search->units->count * sizeof *steps);
    }
    return best;
}

/* STRAIGHT_JOIN: only the ways are chosen. */
static struct way search_none(struct search *search, struct join_step *steps) {
    struct way way = way_begin(search, 0);
    steps[0] = way.last;
    steps[0].rows = way.rows;
    for (uint32_t i = 1; i < search->units->count; i++) {
        way = way_on(search, BIT(i) - 1, &way, i);
        steps[i] = way.last;
        steps[i].rows = way.rows;
    }
    return way;
}

static struct search search_open(struct planner *planner, const struct join_units *units,
                                 const struct conditions *where, const uint64_t *known) {
    struct search search = {.planner = planner, .units = units, .where = where, .known = known};
    search.facts = arena_alloc_zeroed(planner->arena, units->count * sizeof *search.facts);
    facts_find(&search);
    edges_find(&search);
    for (uint32_t i = 0; i < units->count; i++) references_find(&search, i);
    return search;
}

static struct way search_best(struct search *search, struct join_step *steps) {
    if (search->units->is_straight) return search_none(search, steps);
    return search->units->count <= UNITS_TRIED ? search_all(search, steps)
                                               : search_some(search, steps);
}

/* (JOIN-ORDER-6) True: `steps` are other ones now. */
static bool search_led(struct search *search, uint64_t leaders, const struct way *whole,
                       struct join_step *steps) {
    uint32_t leader =
        (leaders & BIT(steps[0].unit)) != 0 ? steps[0].unit : (uint32_t)__builtin_ctzll(leaders);
    if (search->units->is_straight && leader != 0) return false;
    struct unit_facts *facts = &search->facts[leader];
    const double share = MIN(1.0, ROWS_FIRST / whole->rows);
    facts->rows = MAX(1.0, facts->rows * share);
    facts->cost *= share;
    search->leader = BIT(leader);
    struct join_step led[JOIN_UNITS_MAX];
    bool is_dearer = search_best(search, led).cost * LEADER_GAIN_MIN > whole->cost;
    if (is_dearer && !search->needs_leader) return false;
    memcpy(steps, led, search->units->count * sizeof *steps);
    return true;
}

void join_order_find(struct planner *planner, const struct join_units *units,
                     struct conditions *where, const uint64_t *known, struct join_step *steps_out) {
    steps_out[0] = (struct join_step){0};
    if (units->count == 1) return;
    struct plan_mark mark = plan_mark(planner);
    struct search search = search_open(planner, units, where, known);
    const struct way whole = search_best(&search, steps_out);
    search.needs_leader = plan_locks_first_rows(planner, where, units);
    bool is_much = (whole.cost > LEADER_COST_MIN || search.needs_leader) &&
                   (BIT(units->count) - 1 - units->late) != BIT(steps_out[0].unit);
    uint64_t leaders = is_much ? plan_first_rows_leaders(planner, where, known, units) : 0;
    where->has_leader = leaders != 0 && search_led(&search, leaders, &whole, steps_out);
    if (where->has_leader) rule_fired(planner, RULE_EARLY_LIMIT);
    plan_release(planner, &mark);
}

struct join_estimate join_estimate(struct planner *planner, const struct join_units *units,
                                   const struct conditions *where, const uint64_t *known) {
    struct join_step steps[JOIN_UNITS_MAX];
    struct plan_mark mark = plan_mark(planner);
    struct search search = search_open(planner, units, where, known);
    const struct way way = search_best(&search, steps);
    plan_release(planner, &mark);
    return (struct join_estimate){way.rows, way.cost};
}
