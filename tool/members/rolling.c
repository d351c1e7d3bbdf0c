/* rolling.c: restarts the daemons one at a time, host by host.
 *
 * The command stops and starts a daemon of its own host itself, which also renews the supervisor.
 * A daemon of another host gets a RESTART message from the controller, and its supervisor starts it
 * again. `tessera upgrade` is the same procedure for a choice of daemons.
 *
 *   (ROLLING-1) A daemon is stopped only while all other daemons are live and all replicas are in
 *       sync. If that state does not return, the command fails and stops nothing more.
 *   (ROLLING-2) The command keeps no state in the cluster but a lease, which excludes a second
 *       command and expires by itself. So it may be interrupted at any time.
 *   (ROLLING-3) Unless the command is forced, a daemon is stopped only when that aborts nothing.
 */
#include "tool/members/rolling.h"

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/pause_point.h"
#include "io/memory.h"
#include "row/json/json_build.h"
#include "tool/host/start.h"
#include "tool/host/supervisor.h"
#include "tool/host/up.h"
#include "tool/link/admin_request.h"
#include "tool/link/restart_lease.h"
#include "tool/members/stop_wait.h"

#define LOOK_US 50000
/* The leader's status does not show when a SQL daemon accepts clients, or when the other nodes have
 * found a new leader. The command allows this long for both. */
#define SETTLE_US 1000000

/* An upgrade waits this long for a healthy cluster, because it may repeat an interrupted one. */
#define RESUME_US 20000000
/* A wait for the cluster is explained after the first time, and then at the second interval. */
#define EXPLAIN_US 5000000
#define REMIND_US  30000000

enum { WAIT_S_DEFAULT = 600 };

struct rolling {
    const struct deployment *deployment;
    enum rolling_patience patience;
    struct arena arena, look_arena;
    const struct json *nodes;  /* The cluster's nodes at the start of the command. */
    const struct json *leader; /* The leading controller's last status, in look_arena. */
    /* NULL if all daemons are restarted. */
    bool (*choose)(const struct deployment *, struct rolling_choice *);
    struct rolling_choice choice;
    uint32_t begun_count, chosen_count;
    struct restart_lease lease;
};

static const struct json *node_now(const struct rolling *rolling, const struct json *node) {
    const struct json *nodes = json_get(rolling->leader, "nodes");
    for (uint32_t i = 0; i < json_array_length(nodes); i++)
        if (json_get_number(&nodes->items[i], "node") == json_get_number(node, "node"))
            return &nodes->items[i];
    return NULL;
}

/* Returns whether the node belongs to the cluster, as opposed to having left it. */
static bool is_member(const struct json *node) {
    return node != NULL && !json_get_flag(node, "removed");
}

/* Fetches the leader's status. Returns why no daemon may be stopped now, or NULL (ROLLING-1). */
static const char *rolling_obstacle(struct rolling *rolling) {
    struct arena *arena = &rolling->look_arena;
    arena_reset(arena);
    rolling->leader = admin_describe(rolling->deployment, arena);
    if (rolling->leader == NULL) return "no leading controller answers";
    const struct json *nodes = json_get(rolling->leader, "nodes");
    for (uint32_t i = 0; i < json_array_length(nodes); i++)
        if (is_member(&nodes->items[i]) && !json_get_flag(&nodes->items[i], "live"))
            return arena_printf(arena, "%s is down",
                                json_get_text(&nodes->items[i], "name", arena));
    const struct json *shards = json_get(rolling->leader, "shards");
    for (uint32_t i = 0; i < json_array_length(shards); i++) {
        const struct json *shard = &shards->items[i];
        uint64_t wanted = MAX(json_get_number(rolling->leader, "replicas"), (uint64_t)2);
        if (json_get_number(shard, "primary") == 0 ||
            json_array_length(json_get(shard, "in_sync")) < wanted)
            return arena_printf(arena, "a replica of shard %lu is not in sync",
                                (unsigned long)json_get_number(shard, "shard"));
    }
    return NULL;
}

static void obstacle_explain(const char *obstacle, uint64_t *due_us) {
    if (clock_monotonic_us() < *due_us) return;
    *due_us = clock_monotonic_us() + REMIND_US;
    printf("  waiting, because %s\n", obstacle);
    fflush(stdout);
}

/* Waits until `node` has an incarnation above `incarnation`, and nothing else is amiss. */
static bool rolling_await(struct rolling *rolling, const struct json *node, uint64_t incarnation) {
    uint64_t wait_s = rolling->deployment->start_timeout_s;
    uint64_t until_us = clock_monotonic_us() + (wait_s != 0 ? wait_s : WAIT_S_DEFAULT) * 1000000;
    for (uint64_t explain_us = clock_monotonic_us() + EXPLAIN_US;; usleep(LOOK_US)) {
        const char *obstacle = rolling_obstacle(rolling);
        const struct json *now = node_now(rolling, node); /* Its host may have left meanwhile. */
        if (obstacle == NULL && is_member(now) &&
            json_get_number(now, "incarnation") <= incarnation)
            obstacle = "the daemon has not restarted";
        if (obstacle == NULL) return true;
        obstacle_explain(obstacle, &explain_us);
        if (clock_monotonic_us() < until_us) continue;
        log_error("the rolling restart ends early, because %s. See `tessera status`.", obstacle);
        return false;
    }
}

static bool rolling_restart_local(const struct rolling *rolling,
                                  const struct deployment_node *node) {
    /* Neither an interrupt nor a lost terminal may leave the node without a supervisor. */
    sigset_t before, hangup;
    sigemptyset(&hangup);
    sigaddset(&hangup, SIGHUP);
    (void)sigprocmask(SIG_BLOCK, &hangup, &before);
    starts_hold_signals();
    bool is_stopped = supervisor_end(rolling->deployment, node, SUPERVISOR_DRAIN_NODE);
    if (!is_stopped) log_error("%s did not stop. See `tessera status`.", node->name);
    const struct inherited inherited = {{-1, -1}, PROCESS_SILENT};
    struct start start = {.node = *node};
    bool is_started =
        is_stopped && start_begin(rolling->deployment, &start, START_NODE, &inherited);
    const struct start *failed = NULL;
    bool serves =
        is_started && starts_await(rolling->deployment, &start, 1, &failed) == START_SERVES;
    if (is_started && !serves)
        log_error("the rolling restart ends early, because %s is not ready. See `tessera status`.",
                  node->name);
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    return serves;
}

static bool rolling_restart_remote(struct rolling *rolling, const char *name,
                                   uint64_t incarnation) {
    const struct admin request = {
        .command = ADMIN_RESTART, .number = incarnation, .name = slice_of_text(name)};
    const struct admin_result result =
        admin_request(rolling->deployment, &request, &rolling->arena);
    if (result.status != STATUS_OK) log_error("%s", result.reason);
    return result.status == STATUS_OK;
}

/* ROLLING-3. The wait can be long, so the other daemons are checked again after it. */
static bool rolling_prepare(struct rolling *rolling, const struct json *node, const char *name,
                            uint64_t incarnation) {
    uint64_t wait_s = rolling->deployment->start_timeout_s;
    if (rolling->patience == ROLLING_FORCES || json_get_number(node, "role") == ROLE_META ||
        json_get_number(node, "role") == ROLE_STREAM)
        return true;
    if (!stop_wait_prepare(rolling->deployment, name, incarnation,
                           wait_s != 0 ? wait_s : WAIT_S_DEFAULT))
        return false;
    const char *obstacle =
        json_get_number(node, "role") == ROLE_SQL ? NULL : rolling_obstacle(rolling);
    if (obstacle != NULL)
        log_error("the rolling restart ends early, because %s. See `tessera status`.", obstacle);
    return obstacle == NULL;
}

static bool rolling_restart_node(struct rolling *rolling, const struct json *node) {
    const char *name = json_get_text(node, "name", &rolling->arena);
    const char *host = json_get_text(node, "host", &rolling->arena);
    uint64_t incarnation = json_get_number(node_now(rolling, node), "incarnation");
    struct deployment_node local;
    printf("  restarting %s%s%s (%u of %u)\n", name, host[0] == '\0' ? "" : " on ", host,
           ++rolling->begun_count, rolling->chosen_count);
    fflush(stdout);
    bool is_local = deployment_find(rolling->deployment, name, &local);
    /* If the master key is lost, the running daemons are the last way to the data. */
    if (is_local && !up_key_check(rolling->deployment)) return false;
    if (!rolling_prepare(rolling, node, name, incarnation)) return false;
    if (!restart_lease_confirm(&rolling->lease)) return false;
    bool has_begun = is_local ? rolling_restart_local(rolling, &local)
                              : rolling_restart_remote(rolling, name, incarnation);
    if (!has_begun || !rolling_await(rolling, node, incarnation)) return false;
    while (PAUSE_POINT("rolling-restarted")) usleep(LOOK_US);
    uint64_t role = json_get_number(node, "role");
    if (role == ROLE_META || (role == ROLE_SQL && !is_local)) usleep(SETTLE_US);
    return true;
}

static bool is_chosen(const struct rolling *rolling, const struct json *node) {
    uint64_t number = json_get_number(node, "node");
    if (!is_member(node_now(rolling, node))) return false;
    return rolling->choose == NULL ||
           (number < NODE_NUMBER_END && rolling->choice.is_chosen[number]);
}

static bool have_one_host(struct rolling *rolling, uint32_t a, uint32_t b) {
    return strcmp(json_get_text(&rolling->nodes->items[a], "host", &rolling->arena),
                  json_get_text(&rolling->nodes->items[b], "host", &rolling->arena)) == 0;
}

/* Restarts the nodes on the host of the node at index `first`, unless an earlier node has it. */
static bool rolling_restart_host(struct rolling *rolling, uint32_t first) {
    for (uint32_t i = 0; i < first; i++)
        if (have_one_host(rolling, i, first)) return true;
    for (uint32_t i = first; i < json_array_length(rolling->nodes); i++) {
        const struct json *node = &rolling->nodes->items[i];
        if (!have_one_host(rolling, i, first) || !is_chosen(rolling, node)) continue;
        if (!rolling_restart_node(rolling, node)) return false;
    }
    return true;
}

/* Restarts the chosen daemons, while the command holds the lease. */
static bool rolling_restart_all(struct rolling *rolling) {
    uint64_t until_us = clock_monotonic_us() + (rolling->choose != NULL ? RESUME_US : 0);
    uint64_t explain_us = clock_monotonic_us() + EXPLAIN_US;
    const char *obstacle;
    while ((obstacle = rolling_obstacle(rolling)) != NULL && clock_monotonic_us() < until_us) {
        obstacle_explain(obstacle, &explain_us);
        usleep(LOOK_US);
    }
    const struct json *leader =
        obstacle == NULL ? admin_describe(rolling->deployment, &rolling->arena) : NULL;
    if (leader == NULL) {
        log_error("nothing was restarted, because %s. See `tessera status`.",
                  obstacle != NULL ? obstacle : "no leading controller answers");
        return false;
    }
    if (rolling->choose != NULL && !rolling->choose(rolling->deployment, &rolling->choice))
        return false;
    rolling->nodes = json_get(leader, "nodes");
    for (uint32_t i = 0; i < json_array_length(rolling->nodes); i++)
        rolling->chosen_count += is_chosen(rolling, &rolling->nodes->items[i]);
    for (uint32_t i = 0; i < json_array_length(rolling->nodes); i++)
        if (!rolling_restart_host(rolling, i)) return false;
    if (rolling->choose == NULL)
        printf("all daemons have restarted, and all replicas are in sync\n");
    return true;
}

/* Returns false after printing why the cluster allows no rolling restart with these programs. */
static bool rolling_is_possible(const struct json *leader) {
    struct format_range levels = format_range_running(0);
    if (leader == NULL)
        log_error("nothing was restarted, because no leading controller answers. See `tessera "
                  "status`.");
    else if (json_get_number(leader, "format_level") < levels.lowest)
        log_error("nothing was restarted, because the cluster has format level %lu, and the "
                  "installed programs run only beside daemons at level %u or above. Either install "
                  "the release between them and finish the upgrade to it, or run `tessera down` on "
                  "all hosts, and then `tessera up` with these programs.",
                  (unsigned long)json_get_number(leader, "format_level"), levels.lowest);
    else if (json_get_number(leader, "format_level") > levels.highest)
        log_error("nothing was restarted, because the cluster has format level %lu, and the "
                  "installed programs read only the levels %u to %u. Install the release that the "
                  "daemons run.",
                  (unsigned long)json_get_number(leader, "format_level"), levels.lowest,
                  levels.highest);
    else if (json_get_number(leader, "replicas") < 2)
        log_error("this cluster keeps only one copy of each row, so it cannot serve during a "
                  "restart. Run `tessera restart` without --rolling.");
    else
        return true;
    return false;
}

static bool rolling_run(struct rolling *rolling) {
    const char *command = rolling->choose == NULL ? "tessera restart --rolling" : "tessera upgrade";
    if (!rolling_is_possible(admin_describe(rolling->deployment, &rolling->arena)) ||
        !restart_lease_take(&rolling->lease, rolling->deployment, command))
        return false;
    bool is_done = rolling_restart_all(rolling);
    restart_lease_give(&rolling->lease);
    return is_done;
}

int rolling_upgrade(const struct deployment *deployment, enum rolling_patience patience,
                    bool (*choose)(const struct deployment *, struct rolling_choice *)) {
    struct heap heap;
    struct rolling rolling = {.deployment = deployment, .patience = patience, .choose = choose};
    heap_open(&heap);
    arena_open(&rolling.arena, &heap.source, 0);
    arena_open(&rolling.look_arena, &heap.source, 0);
    bool is_done = rolling_run(&rolling);
    arena_close(&rolling.look_arena);
    arena_close(&rolling.arena);
    heap_close(&heap);
    return is_done ? 0 : 1;
}

int rolling_restart(const struct deployment *deployment, enum rolling_patience patience) {
    return rolling_upgrade(deployment, patience, NULL);
}
