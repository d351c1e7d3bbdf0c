/* plan/ordered_path.c: the choice of an index for its order instead of its selectivity.
 *
 *   KEY (state), KEY (created)      WHERE state = 'open' ORDER BY created DESC LIMIT 20
 *
 * A scan first gets the path that reads the fewest rows. If only the first rows of some order are
 * needed, a path in that order can stop early although it is longer. The estimate assumes that the
 * matching rows are spread evenly over it. They may all be at its far end, so the estimated gain
 * must be large. If they are, the statement exceeds its budget and is planned again (budget.c).
 *
 * A locking read takes no longer path, because it would lock more (prefer_ordered_locking_path).
 */
#include <math.h>

#include "sql/plan/cost.h"
#include "sql/plan/private.h"

/* Each shard looks for a whole LIMIT of matches, so the gain must be that of many shards. In a
 * join, the other path also pays COST_KEY for joining each of its rows. */
#define GAIN_MIN        8
#define JOINED_GAIN_MIN 1
/* A statement that locks has no budget, so it takes a smaller risk. */
#define LOCKING_JOINED_GAIN_MIN 2

static bool is_plain_read(const struct planner *planner, const struct scan_goal *want) {
    return planner->modify == NULL && want->table->lock_mode == LOCK_NONE;
}

struct access_path *plan_path_through(struct planner *planner, const struct plan_scan *scan,
                                      uint32_t index) {
    struct access_path *path = arena_new(planner->arena, struct access_path);
    *path = *scan->path;
    path->index = index;
    if (scan_path_is_final(scan) || access_is_inverted(path)) return path;
    const struct access_input input = plan_access_input(planner, scan->want);
    struct access_path *bounded = access_of_index(&input, index);
    if (bounded->kind != ACCESS_RANGE) return path;
    bounded->covered = 0; /* The scan's program still evaluates all conditions. */
    return bounded;
}

bool plan_scan_may_change(const struct planner *planner, const struct plan_scan *scan) {
    return !scan_path_is_final(scan) && is_plain_read(planner, scan->want) && !scan->is_gathered &&
           !scan->is_streamed && scan->limit == NULL && !scan->is_top && scan->path->match == NULL;
}

bool plan_scan_change(struct planner *planner, struct plan_scan *scan, struct access_path *path) {
    struct plan_scan *other;
    planner->scan_count--;
    enum status status = plan_scan_with(planner, scan->want, path, &other);
    planner->last_scan = scan;
    if (status != STATUS_OK) return false;
    other->want = scan->want;
    other->matching_rows = scan->matching_rows;
    other->bloom_filters = scan->bloom_filters;
    other->bloom_filter_count = scan->bloom_filter_count;
    if (other->bloom_filter_count > 0 && plan_scan_push(planner, other, NULL) != STATUS_OK)
        return false;
    *scan = *other;
    return true;
}

static bool decides_all(const struct scan_goal *want, const struct access_path *path) {
    return want->conjunct_count < 64 && path->covered == BIT(want->conjunct_count) - 1;
}

static bool gives_order(struct planner *planner, const struct scan_goal *want,
                        struct access_path *path, const struct bound_query *query) {
    const struct plan_scan scan = {.bound = want->table, .path = path};
    bool goes_back = false;
    return path->kind != ACCESS_POINT &&
           plan_path_has_order(planner, &scan, query, query->arms[0].select, &goes_back);
}

static double gain_needed(const struct planner *planner, const struct bound_query *query) {
    const struct bound_select *select = query->arms[0].select;
    if (query->limit == NULL) return GAIN_MIN;
    if (plan_statement_may_lock(planner))
        return select->table_count > 1 ? LOCKING_JOINED_GAIN_MIN : GAIN_MIN;
    bool joins = select->table_count > 1;
    for (uint32_t i = 0; i < select->row_subquery_count; i++) {
        const enum bound_subquery_kind kind = select->row_subqueries[i]->kind;
        joins |= kind == SUBQUERY_EXISTS || kind == SUBQUERY_IN;
    }
    return joins ? JOINED_GAIN_MIN : GAIN_MIN;
}

/* Returns a path in the query's order that is expected to find the first rows at much less cost
 * than `best`, or NULL. A query without LIMIT stands for MIN or MAX, which need one row. */
struct access_path *plan_ordered_path(struct planner *planner, const struct scan_goal *want,
                                      const struct access_path *best,
                                      const struct bound_query *query) {
    const struct access_input input = plan_access_input(planner, want);
    const double gain = gain_needed(planner, query);
    struct access_path *found = NULL;
    /* `selectivity` is the fraction of a path that is read before the LIMIT is reached. It is 0
     * until it has been estimated. */
    double found_cost = INFINITY, selectivity = 0;
    for (uint32_t i = 0; i < input.base->definition->index_count; i++) {
        if (!access_allows_index(&input, i)) continue;
        struct access_path *path = access_of_index(&input, i);
        if (!gives_order(planner, want, path, query)) continue;
        if (selectivity == 0) {
            double wanted = query->limit != NULL ? plan_limit_rows(planner, query) : 1;
            double matching = plan_matching_rows(planner, want, best);
            selectivity = plan_expects_early_stop(planner) ? MIN(1.0, wanted / matching) : 1;
            planner->depends_on_ranges = true;
        }
        /* The path's ranges enforce all conditions, so it reads only matching rows and no other
         * path reads fewer. */
        bool is_exact = decides_all(want, path);
        double cost = is_exact ? 0 : cost_read(path, path->rows * selectivity);
        if (cost * gain + (is_exact ? 0 : COST_REQUEST) > cost_read(best, best->rows) ||
            cost >= found_cost)
            continue;
        found = path;
        found_cost = cost;
    }
    return found;
}

bool plan_has_ordered_path(struct planner *planner, const struct scan_goal *want,
                           const struct access_path *best, const struct bound_query *query) {
    if (best->kind == ACCESS_POINT) return false;
    const uint64_t rules_used = planner->rules_used;
    struct access_path path = *best;
    struct plan_scan scan = {.bound = want->table, .path = &path};
    bool has = plan_scan_in_order(planner, &scan, query, query->arms[0].select);
    planner->rules_used = rules_used;
    if (has || best->match != NULL || !is_plain_read(planner, want)) return has;
    return rule_is_on(planner, RULE_ORDERING_INDEX) &&
           plan_ordered_path(planner, want, best, query) != NULL;
}
