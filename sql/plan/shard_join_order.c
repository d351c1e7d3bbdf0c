/* plan/shard_join_order.c: the search for a join order whose joins can all run in the shards.
 *
 * The best order for the SQL daemon usually begins with a small table and looks up the large ones.
 * The shards need the opposite: they scan one large table, the driver, and every other relation is
 * either co-located with it or small enough to be broadcast (shard_join.c). For a block that
 * aggregates, this file repeats the dynamic programming of join_order.c with each possible driver
 * and with the costs of the shards. A broadcast side may itself be a join, for which the first
 * search has found the best plan. A search for the nearest vectors counts as one group, and its
 * driver is the table that has the vectors.
 *
 *   (SHARD-JOIN-ORDER-1) The result is an ordinary join order, in which lookups stand for the
 *       co-located joins and hash joins for the broadcast ones. It is correct wherever it runs, so
 *       the checks here only predict what plan_push_joins and the execution will decide.
 *   (SHARD-JOIN-ORDER-2) The first join may give the keys by which the driver is read
 *       (shard_join_probe.c). Its table is sent in pieces, so its size does not count as broadcast.
 */
#include <math.h>

#include "row/program/broadcast_table.h"
#include "sql/expr/function.h"
#include "sql/plan/cardinality.h"
#include "sql/plan/join_order.h"
#include "sql/plan/shard_join_private.h"

/* A cheaper join takes about a millisecond, and keeps the order of rows that it has on InnoDB. */
#define ORDINARY_COST_MIN 10000.0
#define RELATIONS_MAX     10
/* The other order pays COST_KEY for a key, however many shards search for it. This order pays about
 * as much, because it would otherwise lose although it makes the same searches. */
#define PROBED_SHARDS 3

/* The estimated bytes of a broadcast row without its values, of a number, and of a string. */
#define ROW_BYTES    7.0
#define NUMBER_BYTES 10.0
#define STRING_BYTES 24.0
/* Room is left for the rows of the first join, and for errors of the estimates. */
#define BROADCAST_BYTES_PLANNED (0.75 * (double)BROADCAST_BYTES_MAX)

struct relation_facts {
    const struct bound_table *table; /* NULL unless the shards can evaluate its own conditions */
    uint64_t partners;   /* the relations whose shard keys the conditions equate with its own */
    double rows_per_key; /* a cautious estimate of its rows for the shard key of a partner */
};

/* A chain of joins above the driver. */
struct shard_path {
    double rows, cost, broadcast_bytes;
    uint64_t local; /* the relations whose rows are in the bucket of the driver's row */
    uint64_t last;  /* the inner side of the last join */
    uint32_t join_count;
};

struct shard_search {
    const struct join_orders *orders;
    struct planner *planner;
    struct plan_group group;
    struct relation_facts facts[RELATIONS_MAX];
    /* For each condition on several relations, these relations and the values that it reads. */
    struct shared_condition {
        uint64_t relations;
        const uint64_t *slots;
    } * shared;
    uint32_t shared_count;
    uint64_t *grouped_slots; /* the values that the aggregation reads */
    double *row_bytes;       /* for each set of relations, the size of a broadcast row, or 0 */
    uint32_t driver;
    bool
        has_listed_groups; /* The driver is read and grouped by listed shard keys (SHARD-JOIN-3). */
    struct shard_path *paths; /* for each set of relations; `local` is 0 if there is no path */
    double cost_max;          /* the cost of the best plan so far */
};

/* ---- what the shards can do ---- */

static const struct conditions *conditions_for(const struct shard_search *search,
                                               uint32_t relation) {
    const struct conditions *on = search->orders->relations->items[relation].on;
    return on != NULL ? on : search->orders->where;
}

/* Returns the distance by which the block is sorted and limited, or NULL. */
static const struct expr *block_distance(const struct join_orders *orders) {
    const struct bound_query *query = orders->planner->limited;
    const struct bound_select *block = orders->where->block;
    if (query == NULL || query->arms[0].select != block || query->order_count == 0) return NULL;
    return expr_find_distance(plan_order_expr(orders->planner, block, query->order[0].expr));
}

static bool block_may_push(const struct join_orders *orders) {
    const struct planner *planner = orders->planner;
    const struct bound_select *block = orders->where->block;
    const struct bound_statement *bound = planner->input->bound;
    if (block == NULL || bound->kind != BOUND_QUERY || bound->has_routine) return false;
    if (block->is_grouped ? !bound->is_deterministic : block_distance(orders) == NULL) return false;
    if (subqueries_wait(planner)) return false;
    if (orders->relations->count > RELATIONS_MAX || orders->relations->late != 0) return false;
    for (uint32_t i = 0; i < orders->relations->count; i++) {
        const struct join_relation *relation = &orders->relations->items[i];
        const struct bound_table *table = join_relation_table(relation);
        if (relation->reads_outer_row || (table == NULL && relation->node == NULL)) return false;
        if (table != NULL && (plan_may_lock(orders->planner, table) || table->rules_off != 0))
            return false;
    }
    return rule_is_on(planner, RULE_SHARD_JOIN_ORDER) &&
           rule_is_on(planner, RULE_AGGREGATE_PUSHDOWN) && rule_is_on(planner, RULE_HASH_TABLES);
}

/* Returns false if the shards cannot evaluate one of the conditions that read several relations. */
static bool conditions_note(struct shard_search *search, const struct conditions *conditions,
                            const struct bound_table *any_table) {
    const struct join_relations *relations = search->orders->relations;
    for (uint32_t i = 0; i < conditions->count; i++) {
        const struct condition_pending *condition = &conditions->items[i];
        if (condition->is_used) continue;
        uint64_t read = 0;
        for (uint32_t k = 0; k < relations->count; k++)
            if (slots_intersect(search->planner, condition->slots, relations->items[k].slots))
                read |= BIT(k);
        const bool is_shared = __builtin_popcountll(read) != 1;
        if (is_shared)
            search->shared[search->shared_count++] =
                (struct shared_condition){read, condition->slots};
        if (plan_is_pushable(search->planner, any_table, condition->expr)) continue;
        if (is_shared) return false;
        search->facts[__builtin_ctzll(read)].table = NULL;
    }
    return true;
}

/* Returns false if the shards cannot evaluate the joins or the aggregation in any order. */
static bool expressions_note(struct shard_search *search, const struct bound_table *any_table) {
    struct planner *planner = search->planner;
    const struct join_relations *relations = search->orders->relations;
    uint64_t *all = slots_new(planner);
    uint32_t count = search->orders->where->count;
    for (uint32_t i = 0; i < relations->count; i++) {
        slots_add(planner, all, relations->items[i].slots);
        if (relations->items[i].on != NULL) count += relations->items[i].on->count;
    }
    if (count > PLAN_KEYS_COMPARED_MAX) return false;
    search->shared = arena_array(planner->arena, struct shared_condition, count + 1);
    const struct expr_program program = {.joined = all};
    planner->joins_program = &program;
    bool may_push = (!search->orders->where->block->is_grouped ||
                     plan_may_push_joined_group(planner, any_table, &search->group)) &&
                    conditions_note(search, search->orders->where, any_table);
    for (uint32_t i = 0; i < relations->count && may_push; i++)
        may_push = relations->items[i].on == NULL ||
                   conditions_note(search, relations->items[i].on, any_table);
    planner->joins_program = NULL;
    return may_push;
}

/* Makes the relation `other` a partner of `relation` if the conditions equate their shard keys. */
static void partner_try(struct shard_search *search, uint32_t relation, uint32_t other) {
    struct relation_facts *facts = &search->facts[relation];
    const struct conditions *conditions = conditions_for(search, relation);
    const struct bound_table *inner = facts->table, *outer = search->facts[other].table;
    if (other == relation || outer == NULL || !tables_are_colocated(outer->base, inner->base))
        return;
    const struct key_layout *own = inner->base->partition_key, *key = outer->base->partition_key;
    double rows = INFINITY;
    for (uint32_t part = 0; part < own->part_count; part++) {
        const uint32_t column = own->parts[part].column;
        const struct expr *equal = NULL;
        for (uint32_t i = 0; i < conditions->count && equal == NULL; i++) {
            equal = plan_equated_column(conditions->items[i].expr, inner, column);
            if (equal != NULL &&
                (equal->table != outer || equal->column != key->parts[part].column))
                equal = NULL;
        }
        if (equal == NULL) return;
        rows = fmin(rows, plan_rows_per_value_max(search->planner, inner->base, column, equal));
    }
    /* Another reference to the same table may have a parent, which gives a better estimate. */
    if (outer->base == inner->base && search->facts[other].partners != 0)
        rows = fmin(rows, search->facts[other].rows_per_key);
    facts->rows_per_key = facts->partners == 0 ? rows : fmin(rows, facts->rows_per_key);
    facts->partners |= BIT(other);
}

static void partners_find(struct shard_search *search, uint32_t relation) {
    const struct bound_table *inner = search->facts[relation].table;
    if (inner == NULL || !plan_may_search_in_shards(search->planner, inner)) return;
    for (uint32_t i = 0; i < search->orders->relations->count; i++)
        partner_try(search, relation, i);
}

/* Estimates the size of a broadcast row of `set`, from its columns that are read outside it. */
static double row_bytes_of(struct shard_search *search, uint64_t set) {
    struct planner *planner = search->planner;
    if (search->row_bytes[set] > 0) return search->row_bytes[set];
    uint64_t *read = slots_new(planner);
    slots_add(planner, read, search->grouped_slots);
    for (uint32_t i = 0; i < search->shared_count; i++)
        if ((search->shared[i].relations & ~set) != 0)
            slots_add(planner, read, search->shared[i].slots);
    double bytes = ROW_BYTES;
    for (uint64_t left = set; left != 0; left &= left - 1) {
        const struct bound_from *from =
            search->orders->relations->items[__builtin_ctzll(left)].from;
        const struct bound_table *table = from == NULL ? NULL : from->table;
        for (uint32_t i = 0; table != NULL && i < table->column_count; i++) {
            const struct bound_column *column = table->columns[i];
            if (column == NULL || !slots_have(read, column->slot)) continue;
            bytes += column_kind_is_string(column->type.kind) ? STRING_BYTES : NUMBER_BYTES;
        }
    }
    return search->row_bytes[set] = bytes;
}

/* ---- costs ---- */

/* Returns the cost of reading the driver by the keys of `inner`, or INFINITY if it cannot be. */
static double driver_probe_cost(const struct shard_search *search, uint64_t inner, double keys) {
    struct planner *planner = search->planner;
    const struct join_relation *relations = search->orders->relations->items;
    const uint32_t first = (uint32_t)__builtin_ctzll(inner);
    const struct conditions *conditions = conditions_for(search, first);
    if (relations[first].kind != JOIN_INNER && relations[first].kind != JOIN_SEMI) return INFINITY;
    const struct plan_mark mark = plan_mark(planner);
    uint64_t *slots = slots_new(planner);
    for (uint64_t left = inner; left != 0; left &= left - 1)
        slots_add(planner, slots, relations[__builtin_ctzll(left)].slots);
    struct scan_goal equalities = {
        .table = join_relation_table(&relations[search->driver]),
        .conjuncts = arena_array(planner->arena, struct expr *, conditions->count + 1),
        .known = slots,
        .row_slot = UINT32_MAX};
    for (uint32_t i = 0; i < conditions->count; i++)
        if (plan_is_probe_key(conditions->items[i].expr, equalities.table, slots))
            equalities.conjuncts[equalities.conjunct_count++] = conditions->items[i].expr;
    struct plan_shard_probe probe = {0};
    const bool is_found =
        equalities.conjunct_count > 0 && plan_probe_find(planner, &equalities, &probe);
    const double cost = is_found ? plan_probe_cost(&probe, keys, PROBED_SHARDS) : INFINITY;
    plan_release(planner, &mark);
    return cost;
}

static void path_offer(struct shard_search *search, uint64_t set, const struct shard_path *path) {
    struct shard_path *best = &search->paths[set];
    if (path->cost < search->cost_max && (best->local == 0 || path->cost < best->cost))
        *best = *path;
}

/* Returns the path for `set` with one more join, whose cost is not yet included. Its `rows` are 0
 * if the join has no equality. */
static struct shard_path path_extend(const struct shard_search *search, uint64_t set,
                                     uint64_t inner) {
    struct shard_path next = search->paths[set];
    next.rows = join_orders_rows(search->orders, set, next.rows, inner);
    next.last = inner;
    next.join_count++;
    return next;
}

static void try_colocated(struct shard_search *search, uint64_t set, uint32_t relation) {
    const struct shard_path *path = &search->paths[set];
    const uint64_t partners = search->facts[relation].partners & path->local;
    if (partners == 0) return;
    double candidates = join_orders_lookup_rows(search->orders, relation, partners);
    if (candidates < 0) return;
    /* No statistics count the rows for a prefix of a key, so that estimate may be far too low. */
    if (candidates > 1) candidates = MAX(candidates, search->facts[relation].rows_per_key);
    struct shard_path next = path_extend(search, set, BIT(relation));
    if (candidates > (search->has_listed_groups ? SHARD_JOIN_NAMED_ROWS_PER_KEY_MAX
                                                : SHARD_JOIN_ROWS_PER_KEY_MAX) ||
        next.rows == 0)
        return;
    next.local |= BIT(relation);
    const double search_cost = candidates > 1 ? COST_SHARD_RANGE : COST_SHARD_SEARCH;
    next.cost += path->rows * (search_cost + candidates * COST_SHARD_MATCH);
    path_offer(search, set | BIT(relation), &next);
}

static void try_broadcast(struct shard_search *search, uint64_t set, uint64_t inner) {
    const struct shard_path *path = &search->paths[set];
    const struct join_path side = join_orders_inner(search->orders, inner);
    const double side_cost = side.cost + side.rows * COST_HASH_BUILD;
    /* A small driver must keep the order of its rows, which only co-located joins do. */
    if (search->has_listed_groups || !side.is_found || side.rows > SHARD_JOIN_BROADCAST_ROWS_MAX ||
        side_cost >= search->cost_max || !rule_is_on(search->planner, RULE_BROADCAST_JOINS))
        return;
    struct shard_path next = path_extend(search, set, inner);
    if (next.rows == 0) return;
    const double bytes = side.rows * row_bytes_of(search, inner);
    const double join_cost = side_cost + bytes * COST_BROADCAST_BYTE + next.rows * COST_SHARD_MATCH;
    if (set == BIT(search->driver)) { /* SHARD-JOIN-ORDER-2 */
        struct shard_path probed = next;
        probed.cost = COST_REQUEST + join_cost + driver_probe_cost(search, inner, side.rows);
        path_offer(search, set | inner, &probed);
    }
    next.cost += join_cost + path->rows * COST_SHARD_PROBE;
    next.broadcast_bytes += bytes;
    if (next.broadcast_bytes <= BROADCAST_BYTES_PLANNED) path_offer(search, set | inner, &next);
}

/* ---- the search ---- */

static bool groups_by_shard_key(const struct shard_search *search, const struct table *driver) {
    const uint32_t last = driver->partition_key->part_count - 1;
    for (uint32_t i = 0; i < search->group.key_count; i++) {
        const struct expr *key = plan_base_column(search->group.keys[i]);
        if (key != NULL && tables_are_colocated(driver, key->table->base) &&
            key->table->base->partition_key->parts[last].column == key->column)
            return true;
    }
    return false;
}

/* Returns the path that only scans the driver. Its `local` is 0 if the relation cannot drive. */
static struct shard_path path_begin(struct shard_search *search) {
    const struct join_orders *orders = search->orders;
    struct bound_table *table = join_relation_table(&orders->relations->items[search->driver]);
    if (search->facts[search->driver].table == NULL || !plan_table_is_in_shards(table->base) ||
        (join_orders_next(orders, 0) & BIT(search->driver)) == 0)
        return (struct shard_path){0};
    struct scan_goal want;
    const struct access_path *path =
        join_access_path(search->planner, orders->where, table, orders->known, &want);
    const bool is_small = path->rows <= SHARD_JOIN_ORDERED_ROWS_MAX;
    search->has_listed_groups = is_small &&
                                plan_path_keys(path, search->planner->sets) == KEYS_LIST &&
                                groups_by_shard_key(search, table->base);
    if (is_small && !search->has_listed_groups) return (struct shard_path){0};
    return (struct shard_path){.rows = orders->best[BIT(search->driver)].rows,
                               .cost = COST_REQUEST + plan_scan_cost_in_shards(path),
                               .local = BIT(search->driver)};
}

static void search_driver(struct shard_search *search, uint64_t all) {
    const struct join_orders *orders = search->orders;
    memset(search->paths, 0, (all + 1) * sizeof *search->paths);
    const struct expr *distance = block_distance(orders);
    const uint64_t *own = orders->relations->items[search->driver].slots;
    if (distance != NULL && !slots_are_read_by(search->planner, distance, own)) return;
    search->paths[BIT(search->driver)] = path_begin(search);
    for (uint64_t set = 1; set < all; set++) {
        const struct shard_path *path = &search->paths[set];
        if (path->local == 0 || path->join_count == PUSHED_JOIN_COUNT_MAX) continue;
        for (uint64_t next = join_orders_next(orders, set); next != 0; next &= next - 1) {
            try_colocated(search, set, (uint32_t)__builtin_ctzll(next));
            try_broadcast(search, set, next & -next);
        }
        const uint64_t rest = orders->bushy & ~set;
        for (uint64_t inner = rest; inner != 0; inner = (inner - 1) & rest)
            if ((inner & (inner - 1)) != 0) try_broadcast(search, set, inner);
    }
}

static void steps_write(const struct shard_search *search, uint64_t set, struct join_step *steps) {
    uint32_t end = search->orders->relations->count;
    for (; set != BIT(search->driver); set &= ~search->paths[set].last) {
        const struct shard_path *path = &search->paths[set];
        const uint32_t count = (uint32_t)__builtin_popcountll(path->last);
        if (count > 1) {
            end = join_orders_fill(search->orders, path->last, steps, end);
            steps[end].inner_count = (uint8_t)count;
        } else {
            steps[--end] = (struct join_step){.relation = (uint8_t)__builtin_ctzll(path->last),
                                              .is_lookup = (path->local & path->last) != 0};
        }
        steps[end].rows = path->rows;
    }
    steps[0] =
        (struct join_step){.relation = (uint8_t)search->driver, .rows = search->paths[set].rows};
}

/* Collects the facts that do not depend on the driver. Returns false if there can be no driver. */
static bool search_open(struct shard_search *search) {
    struct planner *planner = search->planner;
    const struct join_relations *relations = search->orders->relations;
    const struct bound_table *any_table = NULL;
    for (uint32_t i = 0; i < relations->count; i++) {
        const struct bound_table *table = join_relation_table(&relations->items[i]);
        if (table != NULL && table->virtuals == NULL) any_table = search->facts[i].table = table;
    }
    search->group = plan_group_of(planner, search->orders->where->block);
    if (any_table == NULL || !expressions_note(search, any_table)) return false;
    for (uint32_t i = 0; i < relations->count; i++) partners_find(search, i);
    search->grouped_slots = slots_new(planner);
    for (uint32_t i = 0; i < search->group.key_count; i++)
        expr_slots(search->group.keys[i], search->grouped_slots);
    for (uint32_t i = 0; i < search->group.aggregate_count; i++)
        for (uint32_t k = 0; k < search->group.aggregates[i].arg_count; k++)
            expr_slots(search->group.aggregates[i].args[k], search->grouped_slots);
    search->paths = arena_array(planner->arena, struct shard_path, BIT(relations->count));
    search->row_bytes = arena_alloc_zeroed(planner->arena, BIT(relations->count) * sizeof(double));
    return true;
}

/* Returns the cost of the partial groups. With one for each row, pushdown saves little. */
static double groups_cost(const struct shard_search *search, double rows) {
    double groups = 1;
    for (uint32_t i = 0; i < search->group.key_count; i++) {
        const struct expr *column = cardinality_origin(search->group.keys[i]);
        if (column != NULL) groups = fmax(groups, cardinality_of_column(search->planner, column));
    }
    return fmin(rows, groups * SHARDS_ASSUMED) * COST_SHARD_GROUP;
}

/* Returns the cost of reading a frequent shard key that the first lookup of the ordinary order
 * finds for a single outer row. That order has assumed a key of average size. */
static double frequent_key_cost(const struct join_orders *orders, const struct join_step *steps) {
    const struct join_relation *relations = orders->relations->items;
    if (orders->relations->count < 2 || !steps[1].is_lookup ||
        orders->best[BIT(steps[0].relation)].rows > 1)
        return 0;
    struct bound_table *table = join_relation_table(&relations[steps[1].relation]);
    if (!table_shares_shard_keys(table->base)) return 0;
    struct scan_goal want;
    const struct access_path *own =
        join_access_path(orders->planner, orders->where, table, orders->known, &want);
    const struct access_path *joined = join_access_path(orders->planner, orders->where, table,
                                                        relations[steps[0].relation].slots, &want);
    const bool is_same = plan_path_keys(own, orders->planner->sets) == KEYS_ONE &&
                         plan_path_keys(joined, orders->planner->sets) == KEYS_ONE &&
                         joined->part_count <= own->part_count;
    return is_same ? own->histogram_rows * COST_KEY : 0;
}

bool join_order_for_shards(const struct join_orders *orders, struct join_step *steps_io) {
    const uint64_t all = BIT(orders->relations->count) - 1;
    const struct join_path *ordinary = &orders->best[all];
    struct shard_search search = {.orders = orders, .planner = orders->planner};
    if (!block_may_push(orders)) return false;
    const double cost = fmax(ordinary->cost, frequent_key_cost(orders, steps_io));
    if (cost < ORDINARY_COST_MIN || !search_open(&search)) return false;
    const double cost_to_beat = cost - groups_cost(&search, ordinary->rows);
    search.cost_max = cost_to_beat;
    for (search.driver = 0; search.driver < orders->relations->count; search.driver++) {
        search_driver(&search, all);
        if (search.paths[all].local == 0) continue;
        search.cost_max = search.paths[all].cost;
        steps_write(&search, all, steps_io);
        if (search.has_listed_groups) break; /* It needs only one request for each shard. */
    }
    return search.cost_max < cost_to_beat;
}
