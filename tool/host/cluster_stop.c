/* cluster_stop.c: stops all hosts so that the cluster can start without any one of them (E16).
 *
 *     wait for all replicas -> seal their logs -> stop the other hosts -> stop this one
 *
 * The command tells each host directly, because the controllers lose their quorum halfway. This
 * host is the last, since the command may run in a container that ends with the foreground process.
 */
#include "tool/host/cluster_stop.h"

#include <stdio.h>
#include <unistd.h>

#include "base/timeout.h"
#include "io/log.h"
#include "io/memory.h"
#include "tool/link/admin_request.h"
#include "tool/link/roster.h"

#define LOOK_US    100000
#define EXPLAIN_US 5000000
/* A supervisor that has adopted its daemon does not learn the exit status, and restarts it. */
#define REPEAT_US 5000000

/* The waits for the seals and for the hosts must both end before the storage daemons restart. */
static uint64_t step_us(const struct deployment *deployment) {
    return timeout_scaled(deployment->clients.timeout_scale, RESTART_SEALED_US / 3);
}

/* Repeats ADMIN_SEAL until the logs are sealed. Returns false after printing a message. */
static bool logs_seal(const struct deployment *deployment,
                      const struct cluster_stop_options *options, struct arena *arena) {
    const struct admin request = {.command = ADMIN_SEAL, .number = options->is_forced};
    uint64_t until_us = clock_monotonic_us() + options->wait_s * 1000000;
    uint64_t explain_us = clock_monotonic_us() + EXPLAIN_US;
    for (bool has_begun = false;; usleep(LOOK_US)) {
        const struct arena_mark mark = arena_mark(arena);
        const struct admin_result result = admin_request(deployment, &request, arena);
        const uint64_t now_us = clock_monotonic_us();
        if (result.status == STATUS_OK) return true;
        if (result.status == STATUS_TIMEOUT && !has_begun) until_us = now_us + step_us(deployment);
        has_begun |= result.status == STATUS_TIMEOUT;
        if (now_us >= until_us || result.status == STATUS_DENIED) {
            log_error("no host was stopped, because %s. %s", result.reason,
                      has_begun ? "Daemons that have stopped serving restart by themselves."
                                : "See `tessera status`, or add --force.");
            return false;
        }
        if (now_us >= explain_us) {
            printf("  waiting, because %s\n", result.reason);
            fflush(stdout);
            explain_us = now_us + 6 * EXPLAIN_US;
        }
        arena_release(arena, &mark);
    }
}

/* Returns a daemon of the host that answers, or NULL. It drops those that do not from the list. */
static const struct roster_daemon *host_find_running(const struct roster *roster,
                                                     struct roster_host *host) {
    for (; host->daemon_count > 0; host->daemon_count--) {
        const struct roster_daemon *daemon = &host->daemons[host->daemon_count - 1];
        if (daemon->is_live && roster_reaches(roster, daemon)) return daemon;
    }
    return NULL;
}

/* Returns false after naming a host that still runs. */
static bool others_stop(struct roster *roster) {
    const struct admin order = {.command = ADMIN_STOP_HOST};
    const uint64_t until_us = clock_monotonic_us() + step_us(roster->deployment);
    for (uint64_t order_us = 0;; usleep(LOOK_US)) {
        const bool is_due = clock_monotonic_us() >= order_us;
        const char *running = NULL;
        for (uint32_t i = 0; i < roster->host_count; i++) {
            struct roster_host *host = &roster->hosts[i];
            if (host->is_own) continue;
            const struct roster_daemon *daemon = host_find_running(roster, host);
            if (order_us == 0)
                printf(daemon != NULL
                           ? "  stopping the host %s\n"
                           : "  the host %s does not answer. If it runs, stop it there.\n",
                       host->name);
            if (daemon == NULL) continue;
            running = host->name;
            if (is_due) (void)!roster_command(roster, daemon, &order);
        }
        fflush(stdout);
        if (running == NULL) return true;
        if (is_due) order_us = clock_monotonic_us() + REPEAT_US;
        if (clock_monotonic_us() < until_us) continue;
        log_error("the host %s has not stopped. Run `tessera down` there.", running);
        return false;
    }
}

static bool hosts_stop(const struct deployment *deployment,
                       const struct cluster_stop_options *options, struct arena *arena) {
    struct roster roster;
    /* The list is fetched again, because daemons may have started during the wait. */
    if (!roster_fetch(deployment, arena, &roster) || !logs_seal(deployment, options, arena) ||
        !roster_fetch(deployment, arena, &roster))
        return false;
    printf("  all %sreplicas have every commit on disk\n",
           options->is_forced ? "running in-sync " : "");
    const bool have_others_stopped = others_stop(&roster);
    if (cluster_stop_own_host(deployment)) return have_others_stopped;
    log_error("some daemons did not stop. `tessera status` shows which.");
    return false;
}

bool cluster_stop(const struct deployment *deployment, const struct cluster_stop_options *options) {
    struct heap heap;
    struct arena arena;
    heap_open(&heap);
    arena_open(&arena, &heap.source, 0);
    const bool is_down = hosts_stop(deployment, options, &arena);
    if (is_down) printf("the cluster is down. Start its hosts in any order.\n");
    arena_close(&arena);
    heap_close(&heap);
    return is_down;
}
