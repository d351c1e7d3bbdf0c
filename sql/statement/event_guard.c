/* statement/event_guard.c: a circuit breaker for events that crash daemons.
 *
 * An event survives a restart. If its statement crashes a daemon, it would crash every daemon in
 * turn, for ever. So each run records an attempt in mysql.event_attempt before it begins, and
 * removes it when it ends. An attempt counts as a death
 *
 *   - if its SQL daemon's incarnation has ended, or
 *   - if the run failed while a storage daemon or the controller died.
 *
 *   (EVENT-GUARD-1) An event with DEATHS_MAX different deaths is disabled instead of being run.
 *   (EVENT-GUARD-2) A run that ends without a death removes the deaths of its event. So only deaths
 *       in a row count. A daemon that is told to stop ends its runs first (server/front/events.c).
 *   (EVENT-GUARD-3) Events that have a death already start one after the other. Otherwise a short,
 *       harmless event that is due at the same moments as a harmful one would share its deaths.
 *
 * A run whose attempt cannot be recorded still begins. For example, the stores may be full, and the
 * event may be the one that deletes old rows.
 */
#include "sql/statement/event_guard.h"

#include "cluster/cluster.h"
#include "cluster/dictionary.h"
#include "cluster/topology.h"
#include "sql/catalog/system_table.h"

#define DEATHS_MAX 3
#define TRIES_MAX  3 /* Tries of one transaction on mysql.event_attempt. */
/* An event during which a daemon has died delays the start of the next such event by at most this
 * long (EVENT-GUARD-3). */
#define ALONE_US      1000000
#define ALONE_LOOK_US 10000

static struct cluster *cluster_of(const struct event_guard *guard) {
    return guard->server->options.cluster;
}

enum attempt_step { ATTEMPT_COUNT, ATTEMPT_BEGIN, ATTEMPT_END };

/* Runs one transaction on mysql.event_attempt: it counts the event's crashes, or records that a run
 * begins or ends. After TRIES_MAX failures it gives up without an error. */
static void run_step(struct event_guard *guard, enum attempt_step step) {
    enum status status = STATUS_UNAVAILABLE;
    for (uint32_t i = 0; i < TRIES_MAX && status != STATUS_OK; i++) {
        struct schema *schema = schema_hold(cluster_of(guard));
        const struct event_runs runs = {cluster_of(guard), guard->waiter,
                                        system_table_find(schema, SYSTEM_EVENT_ATTEMPT),
                                        guard->arena};
        /* A KILL of the event's body must not cancel the record of its end. */
        if (step == ATTEMPT_END) waiter_clear_cancel(guard->waiter);
        if (runs.table == NULL)
            status = STATUS_OK;
        else if (step == ATTEMPT_COUNT)
            status = event_attempt_deaths(&runs, guard->attempt.event, &guard->death_count);
        else if (step == ATTEMPT_BEGIN)
            status = event_attempt_begin(&runs, &guard->attempt);
        else
            status = event_attempt_end(&runs, &guard->attempt);
        schema_release(cluster_of(guard), schema);
    }
}

/* ---- storage daemons and the controller ---- */

static void note_live_nodes(struct event_guard *guard) {
    const struct cluster_configuration *configuration = cluster_configuration(cluster_of(guard));
    guard->nodes = arena_array(guard->arena, struct event_guard_node, configuration->node_count);
    for (uint32_t i = 0; i < configuration->node_count; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        if (node->role != ROLE_SQL && node->is_live)
            guard->nodes[guard->node_count++] =
                (struct event_guard_node){node->node, node->incarnation};
    }
}

/* Returns the incarnation of a node that has died since the run began, or 0 if none has. */
static uint32_t dead_incarnation(const struct event_guard *guard) {
    for (uint32_t i = 0; i < guard->node_count; i++) {
        const struct event_guard_node *then = &guard->nodes[i];
        if (cluster_node_has_died(cluster_of(guard), then->node, then->incarnation))
            return then->incarnation;
    }
    return 0;
}

/* ---- a run ---- */

/* Disables an event during whose runs daemons have died too often (EVENT-GUARD-1), unless it was
 * altered meanwhile. If the change fails, the event's next run tries it again. */
static void disable(struct event_guard *guard, struct slice database,
                    const struct stored_routine *event) {
    struct schema *schema = schema_hold(cluster_of(guard));
    const struct event_change how = {guard->server, guard->waiter, schema, guard->arena, 0};
    struct slice bytes = SLICE_EMPTY;
    struct stored_routine now;
    (void)schema_object(schema, database, routine_key(guard->arena, AST_EVENT, event->name),
                        &bytes);
    struct reader reader = reader_of(bytes);
    bool is_same = routine_decode(&reader, guard->arena, &now) &&
                   now.schedule.id == event->schedule.id && now.altered_us == event->altered_us &&
                   now.schedule.status == AST_EVENT_ENABLED;
    if (!is_same) {
        schema_release(cluster_of(guard), schema);
        return;
    }
    const char *reason = arena_printf(
        guard->arena, "a daemon died during its runs %u times in a row", guard->death_count);
    (void)!event_disable(&how, database, &now, reason);
}

/* Is called for an event during which a daemon has died before. Waits until no other such event has
 * just started on this SQL daemon, so that a further crash is blamed on the right one
 * (EVENT-GUARD-3). */
static void wait_for_turn(struct event_guard *guard) {
    struct waiter *waiter = guard->waiter;
    enum status status = STATUS_OK;
    while (status == STATUS_OK && waiter->now_us < guard->turn->until_us)
        status = cluster_wait_change(cluster_of(guard), waiter, WAIT_THROTTLE,
                                     waiter->now_us + ALONE_LOOK_US);
    *guard->turn = (struct event_turn){guard->attempt.token, waiter->now_us + ALONE_US};
}

bool event_guard_begin(struct event_guard *guard, struct slice database,
                       const struct stored_routine *event) {
    guard->attempt = (struct event_attempt){.event = event->schedule.id,
                                            .token = random_u64(&guard->server->random) | 1};
    run_step(guard, ATTEMPT_COUNT);
    if (guard->death_count >= DEATHS_MAX) {
        disable(guard, database, event);
        return false;
    }
    if (guard->death_count > 0) wait_for_turn(guard);
    guard->attempt.incarnation = cluster_incarnation(cluster_of(guard));
    run_step(guard, ATTEMPT_BEGIN);
    note_live_nodes(guard);
    return true;
}

void event_guard_end(struct event_guard *guard, enum status outcome) {
    uint32_t dead = outcome == STATUS_OK ? 0 : dead_incarnation(guard);
    guard->attempt.has_died = dead != 0;
    if (dead != 0) guard->attempt.incarnation = dead;
    run_step(guard, ATTEMPT_END);
    if (guard->turn->token == guard->attempt.token) guard->turn->until_us = 0;
}
