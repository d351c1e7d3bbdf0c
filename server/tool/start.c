/* start.c: from a keeper each to nodes that serve.
 *
 *   (START-1) Whoever has a node started, all wait for the same thing: that its daemon tells that
 *       it serves (DAEMON-1). So it does no harm when two people start a cluster, or when a keeper
 *       was faster.
 *   (START-2) A node that ends before it serves is a failure only for who started it: its keeper
 *       has words then (KEEP-1).
 *   (START-3) With --safe-mode, a SQL daemon that runs normally is restarted, because it may be the
 *       one that the administrator cannot log in to. The mode is only an argument of the keeper and
 *       the daemon, so it ends with them.
 */
#include "server/tool/start.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>

#include "server/tool/keep.h"
#include "server/tool/tool.h"

#define TIMEOUT_US 60000000
#define LOOK_NS    10000000
#define QUIET_US   2000000 /* then people want to know what goes on */

/* ---- safe mode (START-3) ---- */

struct setting tool_safe_mode_setting(bool *value) {
    return (struct setting){
        .name = "safe-mode",
        .kind = SETTING_FLAG,
        .value = value,
        .help = "(re)start the SQL daemons without events and persisted variables, for repairs"};
}

void tool_say_safe_mode(const struct plan *plan) {
    struct plan_node nodes[PLAN_NODES_MAX];
    uint32_t node_count = plan_nodes(plan, nodes), safe_count = 0;
    for (uint32_t i = 0; i < node_count; i++) {
        if (nodes[i].role != ROLE_SQL || !process_is_in_safe_mode(plan_node_pid(plan, &nodes[i])))
            continue;
        printf("%s%s", safe_count++ == 0 ? "note: in safe mode: " : ", ", nodes[i].name);
    }
    if (safe_count == 0) return;
    printf(". No events run there, and persisted variables are ignored.\n"
           "      Use RESET PERSIST, ALTER DEFINER = .. EVENT .. DISABLE or DROP EVENT as needed.\n"
           "      Then run `tessera down` and `tessera up` to leave safe mode.\n");
}

static void end_unless_in_safe_mode(const struct plan *plan, const struct plan_node *node) {
    struct keeper_view keeper;
    keeper_look(plan, node, &keeper);
    int pid = plan_node_pid(plan, node);
    if (pid == 0) pid = keeper.pid;
    if (pid == 0 || process_is_in_safe_mode(pid)) return;
    printf("  ending %s (%d), to start it in safe mode\n", node->name, pid);
    fflush(stdout);
    keeper_end(plan, node, KEEPER_END_NODE);
}

/* ---- starting ---- */

enum start_need start_need(const struct plan *plan, const struct plan_node *node) {
    struct keeper_view keeper;
    if (plan->is_safe_mode && node->role == ROLE_SQL) end_unless_in_safe_mode(plan, node);
    keeper_look(plan, node, &keeper);
    if (plan_node_pid(plan, node) != 0) return keeper.pid == 0 ? START_KEEPER : START_NOTHING;
    if (keeper.pid != 0 && keeper.words[0] == '\0') return START_NOTHING; /* START-1 */
    if (keeper.pid != 0) keeper_end(plan, node, KEEPER_END_NODE);
    return START_NODE;
}

bool start_begin(const struct plan *plan, struct start *start, enum start_need need,
                 const struct inherited *inherited) {
    start->was_running = need == START_KEEPER;
    if (need == START_NOTHING) return true;
    int pid = process_start_keeper(plan, &start->node, inherited);
    start->keeper_pid = MAX(pid, 0);
    return pid >= 0;
}

static void signals_of_people(sigset_t *set_out) {
    sigemptyset(set_out);
    sigaddset(set_out, SIGINT);
    sigaddset(set_out, SIGTERM);
}

void starts_hold_signals(void) {
    sigset_t set;
    signals_of_people(&set);
    sigprocmask(SIG_BLOCK, &set, NULL);
}

/* START_LATE: nothing is known yet. */
static enum start_outcome start_look(const struct plan *plan, struct start *start) {
    struct keeper_view keeper;
    start->serves = start->serves || plan_node_serves(plan, &start->node);
    if (start->serves) return START_SERVES;
    bool is_ours = start->keeper_pid != 0 && waitpid(start->keeper_pid, NULL, WNOHANG) == 0;
    if (!is_ours) start->keeper_pid = 0; /* START-1 */
    keeper_look(plan, &start->node, &keeper);
    bool has_ended = keeper.words[0] != '\0' && keeper.pid == start->keeper_pid;
    if (is_ours) return has_ended && !start->was_running ? START_ENDED : START_LATE; /* START-2 */
    bool is_there = keeper.pid != 0 || plan_node_pid(plan, &start->node) != 0;
    return is_there ? START_LATE : START_ENDED;
}

static enum start_outcome starts_look(const struct plan *plan, struct start *starts, uint32_t count,
                                      const struct start **failed_out) {
    enum start_outcome outcome = START_SERVES;
    for (uint32_t i = 0; i < count; i++) {
        enum start_outcome one = start_look(plan, &starts[i]);
        if (one == START_SERVES) continue;
        *failed_out = &starts[i];
        if (one == START_ENDED) return one;
        outcome = one;
    }
    return outcome;
}

enum start_outcome starts_await(const struct plan *plan, struct start *starts, uint32_t count,
                                const struct start **failed_out) {
    const struct timespec pause = {.tv_nsec = LOOK_NS};
    uint64_t began_us = clock_monotonic_us(), say_at_us = began_us + QUIET_US, said = 0;
    sigset_t set;
    signals_of_people(&set);
    for (;;) {
        enum start_outcome outcome = starts_look(plan, starts, count, failed_out);
        uint64_t now_us = clock_monotonic_us();
        if (outcome != START_LATE || now_us >= began_us + TIMEOUT_US) return outcome;
        if (now_us >= say_at_us) {
            tool_say_reasons(plan, &said);
            say_at_us = now_us + QUIET_US;
        }
        if (sigtimedwait(&set, NULL, &pause) > 0) return START_INTERRUPTED;
    }
}

void starts_undo(const struct plan *plan, const struct start *starts, uint32_t count) {
    for (uint32_t i = count; i-- > 0;)
        if (starts[i].keeper_pid != 0 && !starts[i].was_running)
            keeper_end(plan, &starts[i].node, KEEPER_KILL_NODE);
}
