/* replan.c: gives a running query another plan when its first one does far too much work.
 *
 *     execute --budget exceeded--> review --no better plan--> raise the budget, go on
 *                                       \--better plan-----> give up, switch, execute again
 *
 * A review plans the statement again, with its own values, with fresh statistics, and with what the
 * execution has shown. It switches only when the old plan has already cost as much as the whole new
 * one should. As in the ski rental problem, the statement then costs at most about twice as much as
 * with the better plan from the start (Karlin et al., "Competitive Snoopy Caching", 1988). Compare
 * Markl et al., "Robust Query Processing through Progressive Optimization", SIGMOD 2004.
 *
 *   (REPLAN-1) The client notices nothing. The query has no side effects (BUDGET-1), the executor
 *       withholds its first rows, and both executions belong to one statement with one snapshot.
 *   (REPLAN-2) An estimate that has just proved wrong makes the next one doubtful. The new plan
 *       must therefore be much cheaper, unless it only drops the hope of an early stop (BUDGET-2).
 *   (REPLAN-3) A review that finds nothing better raises the budget of the cached plan, so that a
 *       statement which repeats is not reviewed each time.
 *   (REPLAN-4) If the tables have changed in size, the cached plan is dropped. Otherwise the new
 *       one is cached only for the same values, because one unusual value must not slow the others
 *       down. It has no budget, and expires because the data may change.
 */
#include "sql/query/private.h"

#include "cluster/statistics.h"

#define BUDGET_FACTOR 4 /* the budget, as a multiple of the estimated work */
/* The least budget for each table of the statement, so that planning costs little in comparison. */
#define TABLE_WORK_MIN 2000
#define DOUBT_FACTOR   4 /* REPLAN-2 */
#define WORK_MAX       1e18
#define EXCEPTION_US   60000000

static uint64_t work_of(double estimate) { return (uint64_t)MIN(estimate, WORK_MAX); }

/* Fetches the statistics of the tables that the work so far could exceed many times over. Another
 * SQL daemon may just have filled them. */
static void statistics_renew(struct session *session, const struct plan *plan, uint64_t work) {
    struct cluster *cluster = session_cluster(session);
    for (uint32_t i = 0; i < plan->size_count; i++)
        if (plan->sizes[i].rows * BUDGET_FACTOR <= work)
            cluster_statistics_expire(cluster, plan->sizes[i].table);
    for (uint32_t i = 0; i < plan->size_count; i++)
        (void)cluster_statistics_first(cluster, session->waiter, plan->sizes[i].table);
}

/* Returns the estimate for a new plan, whose work is 0 if planning fails. */
static struct plan_estimate estimate_again(const struct replan *replan) {
    struct session *session = replan->session;
    struct frame *frame = frame_push(session);
    struct diagnostics ignored;
    struct plan_estimate estimate = {0};
    struct plan_entry *entry;
    bool is_cacheable;
    frame_take_arena(session);
    diagnostics_open(&ignored, frame->arena, 0);
    frame->diagnostics = &ignored;
    if (entry_plan_again(session, replan->query, &replan->feedback, &entry, &is_cacheable) ==
        STATUS_OK) {
        estimate = entry->plan->estimate;
        plan_cache_release(session->server->plans, entry);
    }
    frame_pop(session);
    return estimate;
}

static void review(struct exec_budget *budget, uint64_t work) {
    struct replan *replan = CONTAINER_OF(budget, struct replan, budget);
    struct plan_entry *entry = replan->session->frame->entry;
    const struct plan_estimate *old = &entry->plan->estimate;
    if (!replan->has_new_statistics) statistics_renew(replan->session, entry->plan, work);
    replan->has_new_statistics = true;
    const bool has_old_sizes = entry_has_old_sizes(replan->session, entry);
    replan->feedback.expects_late_rows = old->stops_early && !has_old_sizes;
    const struct plan_estimate new = estimate_again(replan);
    const bool is_other = new.work > 0 && new.shape != old->shape;
    const uint64_t needed =
        work_of(new.work *(old->stops_early || has_old_sizes ? 1 : DOUBT_FACTOR));
    budget->is_exhausted = is_other && work >= needed;
    if (budget->is_exhausted) return;
    budget->work_max = is_other ? needed : work * BUDGET_FACTOR;
    entry->reviewed_work = MAX(entry->reviewed_work, budget->work_max);
}

struct exec_budget *replan_begin(struct replan *replan) {
    const struct session *session = replan->session;
    const struct plan_entry *entry = session->frame->entry;
    const double estimate = entry->plan->estimate.work;
    if (!entry->plan->estimate.has_budget || entry->expires_us != 0) return NULL;
    const uint64_t least =
        MAX(entry->reviewed_work, entry->bound->table_count * (uint64_t)TABLE_WORK_MIN);
    struct access_observation *observations =
        arena_alloc_zeroed(session->frame->arena, entry->bound->table_count * sizeof *observations);
    replan->diagnostics_before = *session->frame->diagnostics;
    replan->feedback.observations = observations;
    replan->feedback.observation_count = entry->bound->table_count;
    replan->budget = (struct exec_budget){.shard_work = session->work,
                                          .work_max = MAX(least, work_of(estimate * BUDGET_FACTOR)),
                                          .observations = observations,
                                          .review = review};
    replan->budget.work_before = exec_budget_work(&replan->budget);
    return &replan->budget;
}

enum status replan_switch(struct replan *replan) {
    struct session *session = replan->session;
    struct plan_cache *cache = session->server->plans;
    struct plan_entry *old = session->frame->entry, *entry;
    bool is_cacheable;
    /* The first binding has already raised the statement's warnings. */
    struct diagnostics repeated;
    diagnostics_open(&repeated, session->frame->arena, 1);
    *session->frame->diagnostics = replan->diagnostics_before;
    /* The lower frame keeps the old entry (FRAME-2). */
    frame_push(session)->diagnostics = &repeated;
    const enum status status =
        entry_plan_again(session, replan->query, &replan->feedback, &entry, &is_cacheable);
    frame_pop(session);
    if (repeated.error.number != 0) diagnostics_raise(session->frame->diagnostics, &repeated.error);
    if (status != STATUS_OK) return status;
    entry->replaced_work = exec_budget_work(&replan->budget);
    session->counts.executed.replans++;
    session->frame->entry = entry;
    if (entry_has_old_sizes(session, old) && old->replaced_work == 0) { /* REPLAN-4 */
        plan_cache_drop(cache, old);
        return STATUS_OK;
    }
    entry->expires_us = session->server->wall_us + EXCEPTION_US;
    const struct slice key = entry_exception_key(session, replan->query, old);
    if (is_cacheable && old->is_cached && key.size > 0) {
        plan_cache_insert(cache, entry, key);
        old->has_exceptions = true;
    }
    plan_cache_release(cache, old);
    return STATUS_OK;
}
