/* plan/shard_join_probe.c: lets the scan below pushed-down joins look up the keys of a hash table.
 *
 *     SELECT SUM(l.price) FROM part p JOIN line l ON l.part = p.id WHERE p.size = 15
 *
 * The shards can join and aggregate only around a table that they scan, which is `line` here. If
 * few parts qualify, they should read only the lines of those parts, through an index on `part`.
 * This is a semi-join reduction (Bernstein and Chiu, "Using Semi-Joins to Solve Relational
 * Queries", JACM 1981). The plan keeps both paths, and the execution chooses between them when it
 * knows the number of keys (sql/exec/shard_join.c).
 *
 *   (SHARD-JOIN-PROBE-1) The keys come from an inner join or a semi-join, and are compared with
 *       columns of the scanned table. A row with another key could reach no result.
 *   (SHARD-JOIN-PROBE-2) Each inner row gives at most one key, and two keys are equal or disjoint.
 *       The keys can thus be divided into passes, each of which broadcasts only its own rows.
 *   (SHARD-JOIN-PROBE-3) The programs evaluate all conditions on the table, because the lookups
 *       replace the key ranges that enforced some of them.
 */
#include "sql/plan/cost.h"
#include "sql/plan/shard_join_private.h"

/* The lookups are planned even if they seem to cost this much more than the scan, because the keys
 * may be fewer than estimated. */
#define ESTIMATE_ERROR_MAX 8.0

double plan_scan_cost_in_shards(const struct access_path *path) {
    const double each = path->index == 0 ? COST_SHARD_ROW : COST_SHARD_INDEXED_ROW;
    return path->rows * (each + path->cold_row_cost);
}

double plan_probe_cost(const struct plan_shard_probe *probe, double key_count,
                       uint32_t shard_count) {
    const struct access_path *path = probe->scan.path;
    const double searches = probe->asks_all_shards ? shard_count : 1;
    return cost_of_skew(key_count * path->rows, probe->frequent_rows) +
           key_count * (searches * (COST_SHARD_SEARCH + path->cold_key_cost) +
                        plan_scan_cost_in_shards(path));
}

bool plan_probe_find(struct planner *planner, const struct scan_goal *equalities,
                     struct plan_shard_probe *probe_io) {
    struct access_path *path = plan_path_best(planner, equalities);
    const bool is_unique_key = path->kind == ACCESS_POINT && path->index != 0; /* SCAN-14 */
    if (!rule_is_on(planner, RULE_JOIN_KEY_LOOKUPS) || path->kind == ACCESS_FULL || is_unique_key ||
        !access_is_batched(path) || access_is_inverted(path) || access_is_null_safe_key(path) ||
        !slots_intersect(planner, path_slots(planner, path), equalities->known))
        return false;
    const uint32_t routing = table_routing_part_count(path->table, path->index, planner->arena);
    probe_io->scan.path = path;
    probe_io->frequent_rows =
        cost_frequent_rows(path, plan_statistics(planner, path->table), planner->sets);
    probe_io->asks_all_shards = routing == 0 || routing > path->part_count;
    return true;
}

/* Returns whether the table has an index for the keys of the join at `place`. */
static bool step_has_probe(const struct join_chain *chain, uint32_t place,
                           struct plan_shard_probe *probe_out) {
    struct planner *planner = chain->planner;
    const struct plan_shard_step *step = &chain->plan->steps[place];
    const struct plan_join *join = step->node->join;
    const struct plan_scan *scan = chain->plan->outer->scan;
    if (step->inner.table != NULL || (join->kind != JOIN_INNER && join->kind != JOIN_SEMI))
        return false;
    struct scan_goal equalities = {
        .table = scan->want->table,
        .conjuncts = arena_array(planner->arena, struct expr *, join->condition_count + 1),
        .known = chain->step_slots[place],
        .row_slot = UINT32_MAX};
    for (uint32_t i = 0; i < join->condition_count; i++)
        if (plan_is_probe_key(join->conditions[i], scan->bound, equalities.known))
            equalities.conjuncts[equalities.conjunct_count++] = join->conditions[i];
    *probe_out = (struct plan_shard_probe){.scan = *scan, .place = place};
    return equalities.conjunct_count > 0 && plan_probe_find(planner, &equalities, probe_out);
}

bool plan_is_probe_key(const struct expr *condition, const struct bound_table *table,
                       const uint64_t *inner_slots) {
    if (condition->kind != EXPR_COMPARE || condition->operation != PROGRAM_EQ) return false;
    const bool is_first = condition->args[0]->table == table;
    const struct expr *own = condition->args[!is_first], *other = condition->args[is_first];
    return own->kind == EXPR_COLUMN && own->table == table && other->kind == EXPR_COLUMN &&
           slots_have(inner_slots, other->slot);
}

/* Compiles the probe's program, with all conditions on the table (SHARD-JOIN-PROBE-3). */
static bool probe_compile(struct planner *planner, struct plan_scan *scan) {
    for (uint32_t i = 0; i < scan->want->conjunct_count; i++)
        if (!plan_is_pushable(planner, scan->bound, scan->want->conjuncts[i])) return false;
    scan->pushed = scan->want->conjuncts;
    scan->pushed_count = scan->want->conjunct_count;
    return plan_scan_push(planner, scan, NULL) == STATUS_OK;
}

void join_chain_add_probe(struct join_chain *chain) {
    struct planner *planner = chain->planner;
    struct plan_shard_join *plan = chain->plan;
    const struct plan_scan *scan = plan->outer->scan;
    if (scan_path_is_final(scan) || scan->path->rows <= SHARD_JOIN_ORDERED_ROWS_MAX) return;
    struct plan_shard_probe best = {0}, probe;
    double best_cost = ESTIMATE_ERROR_MAX * plan_scan_cost_in_shards(scan->path);
    for (uint32_t i = 0; i < plan->step_count; i++) {
        if (!step_has_probe(chain, i, &probe)) continue;
        const double cost =
            plan_probe_cost(&probe, plan->steps[i].node->inner->rows, SHARDS_ASSUMED);
        if (cost >= best_cost) continue;
        best = probe;
        best_cost = cost;
    }
    if (best.scan.path == NULL || !probe_compile(planner, &best.scan)) return;
    plan->probe = arena_new(planner->arena, struct plan_shard_probe);
    *plan->probe = best;
    plan->joined.pushed = best.scan.pushed;
    plan->joined.pushed_count = best.scan.pushed_count;
}
