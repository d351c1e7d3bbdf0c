/* stop_wait.c: waits until a daemon may stop, and names the connections that it waits for.
 *
 * A primary knows only the number of a large transaction, or which snapshots its successor lacks.
 * The SQL daemons know the connections. The command asks all daemons and joins their answers.
 *
 *   (STOP-WAIT-1) A SQL daemon is told to stop accepting clients only after the work that was open
 *       at the start of the wait has ended. A forgotten transaction thus leaves the daemon usable,
 *       and the operator can log in to kill it.
 */
#include "tool/members/stop_wait.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "base/backoff.h"
#include "base/hash.h"
#include "tool/link/admin_request.h"
#include "tool/status/status_report.h"
#include "tool/tool.h"

#define LOOK_US_MIN 20000
#define LOOK_US_MAX 500000
#define REPORT_US   1000000
#define REMIND_US   30000000

/* Younger work is not named, because it usually ends by itself. */
enum { NAMED_AGE_MS_MIN = 1000, NAMED_MAX = 10 };
/* --force kills the sessions that block a move after this many reports in a row have found some. */
enum { FORCE_LOOK_COUNT = 2 };

struct setting stop_wait_force_setting(bool *value) {
    return tool_flag_setting(
        "force", value,
        "Wait only a few seconds for long or large transactions, and abort them instead.");
}

static uint64_t incarnation_of(const struct node_state *node) {
    return json_get_number(json_get(node->reply, node->node.role == ROLE_SQL ? "cluster" : "store"),
                           "incarnation");
}

/* ---- naming the connections ---- */

/* Returns why a hand-over of the replica waits for the work of a connection, or NULL. */
static const char *replica_waits_because(const struct json *replica, const struct json *work,
                                         uint64_t incarnation, struct arena *arena) {
    const struct json *blocker = json_get(replica, "hand_over_waits_for");
    uint64_t snapshot = json_get_number(work, "snapshot"),
             number = json_get_number(work, "transaction");
    if (snapshot != 0 && snapshot < json_get_number(blocker, "snapshot_below"))
        return arena_printf(arena, "only the primary of shard %" PRIu64 " has its snapshot",
                            json_get_number(replica, "id"));
    if (number != 0 && number == json_get_number(blocker, "transaction") &&
        incarnation == json_get_number(blocker, "incarnation"))
        return arena_printf(arena, "it is too large to move with shard %" PRIu64,
                            json_get_number(replica, "id"));
    return NULL;
}

/* Returns why the change waits for the work of a connection of `daemon`, or NULL. `stopping` is a
 * SQL daemon that is going to stop although it does not drain yet, or NULL. */
static const char *work_matters_because(struct status_report *report,
                                        const struct node_state *daemon, const struct json *work,
                                        const struct node_state *stopping) {
    if (json_get_number(work, "age_ms") < NAMED_AGE_MS_MIN) return NULL;
    if (daemon == stopping || json_is_text(json_get(daemon->reply, "state"), "stopping"))
        return "its SQL daemon has to stop";
    for (uint32_t i = 0; i < report->count; i++) {
        const struct json *shards = json_get(json_get(report->nodes[i].reply, "store"), "shards");
        for (uint32_t k = 0; k < json_array_length(shards); k++) {
            const char *reason = replica_waits_because(&shards->items[k], work,
                                                       incarnation_of(daemon), &report->arena);
            if (reason != NULL) return reason;
        }
    }
    return NULL;
}

struct naming {
    struct buffer text;
    uint64_t hash;
    uint32_t count;
};

static void connections_name(struct naming *naming, struct status_report *report,
                             const struct node_state *daemon, const struct node_state *stopping) {
    const struct json *list = json_get(daemon->reply, "open_work");
    for (uint32_t i = 0; i < json_array_length(list) && naming->count < NAMED_MAX; i++) {
        const struct json *work = &list->items[i];
        const char *reason = work_matters_because(report, daemon, work, stopping);
        if (reason == NULL) continue;
        naming->count++;
        naming->hash = hash_bytes_seeded(slice_of_text(reason), naming->hash) +
                       json_get_number(work, "connection");
        buffer_printf(&naming->text,
                      "  waiting for connection %" PRIu64 " (%s@%s) of %s%s%s, which has had %s "
                      "open for %" PRIu64 " s: %s\n",
                      json_get_number(work, "connection"),
                      report_text(report, json_get(work, "user")),
                      report_text(report, json_get(work, "client")), daemon->name,
                      daemon->host[0] == '\0' ? "" : " on ", daemon->host,
                      report_text(report, json_get(work, "kind")),
                      json_get_number(work, "age_ms") / 1000, reason);
    }
}

/* Describes the blocked hand-overs, for a cause such as a prepared XA branch, which has no
 * connection. */
static void shards_name(struct naming *naming, struct status_report *report,
                        const struct node_state *node) {
    const struct json *shards = json_get(json_get(node->reply, "store"), "shards");
    for (uint32_t i = 0; i < json_array_length(shards); i++) {
        const struct json *replica = &shards->items[i];
        if (json_get(replica, "hand_over_waits_for") == NULL) continue;
        const char *reason = report_text(report, json_get(replica, "hand_over_waits_because"));
        naming->hash =
            hash_bytes_seeded(slice_of_text(reason), naming->hash) + json_get_number(replica, "id");
        buffer_printf(&naming->text, "  shard %" PRIu64 " cannot leave %s yet, because %s\n",
                      json_get_number(replica, "id"), node->name, reason);
    }
}

static void wait_print(struct stop_wait *wait, struct status_report *report,
                       const struct node_state *stopping) {
    struct naming naming = {.text = buffer_of(&report->arena)};
    uint64_t now_us = clock_monotonic_us();
    for (uint32_t i = 0; i < report->count; i++)
        connections_name(&naming, report, &report->nodes[i], stopping);
    for (uint32_t i = 0; i < report->count && naming.count == 0; i++)
        shards_name(&naming, report, &report->nodes[i]);
    bool is_known = naming.hash == wait->printed_hash && now_us < wait->printed_us + REMIND_US;
    if (naming.text.size == 0 || is_known) return;
    printf("%s", arena_text(&report->arena, buffer_slice(&naming.text)));
    if (wait->printed_us == 0)
        printf("  To go on sooner, %s, or run this command again with --force.\n",
               naming.count > 0 ? "use KILL" : "end the branches that XA RECOVER lists");
    fflush(stdout);
    wait->printed_hash = naming.hash;
    wait->printed_us = now_us;
}

/* Returns whether it is time for a report. The first one is due a while after the first call. */
static bool wait_is_due(struct stop_wait *wait) {
    uint64_t now_us = clock_monotonic_us();
    if (wait->looked_us == 0) wait->looked_us = now_us;
    if (now_us < wait->looked_us + REPORT_US) return false;
    wait->looked_us = now_us;
    return true;
}

/* Prints the sessions and XA branches for which moves of buckets wait, if they are news. */
static void blockers_print(struct stop_wait *wait, struct status_report *report) {
    const struct blockers blockers = report_blockers(report, BLOCKERS_NAME);
    const uint64_t hash = hash_bytes(slice_of_text(blockers.text)), now_us = clock_monotonic_us();
    wait->blocked_count = blockers.has_sessions ? wait->blocked_count + 1 : 0;
    if (blockers.text[0] == '\0') return;
    if (hash == wait->blockers_hash && now_us < wait->blockers_us + REMIND_US) return;
    printf("%s", blockers.text);
    if (blockers.has_sessions && !wait->is_forced && wait->blockers_us == 0)
        printf("  To go on sooner, use KILL, or run this command again with --force.\n");
    fflush(stdout);
    wait->blockers_hash = hash;
    wait->blockers_us = now_us;
}

void stop_wait_report(struct stop_wait *wait, const struct deployment *deployment) {
    if (!wait_is_due(wait)) return;
    struct status_report *report = report_survey_directory(deployment);
    if (!wait->is_forced) wait_print(wait, report, NULL);
    if (wait->is_forced && wait->blocked_count == FORCE_LOOK_COUNT) {
        printf("%s", report_blockers(report, BLOCKERS_KILL).text);
        fflush(stdout);
        wait->blocked_count = 0;
    } else {
        blockers_print(wait, report);
    }
    report_free(report);
}

/* ---- preparing a daemon for its restart ---- */

struct preparation {
    struct stop_wait wait;
    struct admin request;
    uint64_t began_us;
    bool is_asked;
    bool is_silent; /* The daemon has not answered the last look. */
};

static bool node_may_stop(const struct node_state *node, uint64_t incarnation) {
    const struct json *may_stop = json_get(
        node->node.role == ROLE_SQL ? node->reply : json_get(node->reply, "store"), "may_stop");
    return (may_stop != NULL && may_stop->kind == JSON_TRUE) || incarnation_of(node) > incarnation;
}

/* STOP-WAIT-1 */
static bool node_has_older_work(const struct node_state *node, uint64_t since_us) {
    const struct json *list = json_get(node->reply, "open_work");
    return json_array_length(list) > 0 &&
           json_get_number(&list->items[0], "age_ms") > (clock_monotonic_us() - since_us) / 1000;
}

/* Looks at the daemon once, and repeats the request to prepare. Returns whether it may stop. */
static bool preparation_step(struct preparation *preparation, struct status_report *report) {
    const struct node_state *node = NULL;
    for (uint32_t i = 0; i < report->count; i++)
        if (slice_equal(slice_of_text(report->nodes[i].name), preparation->request.name))
            node = &report->nodes[i];
    /* The tool does not manage such a daemon, and cannot ask it. */
    if (node == NULL && report->newest != NULL) return true;
    bool was_silent = preparation->is_silent;
    preparation->is_silent = node == NULL || node->reply == NULL;
    if (preparation->is_silent && !was_silent) {
        printf("  waiting, because %s does not answer\n",
               arena_text(&report->arena, preparation->request.name));
        fflush(stdout);
    }
    if (node == NULL || node->reply == NULL) return false;
    preparation->is_asked |= !node_has_older_work(node, preparation->began_us);
    if (preparation->is_asked)
        (void)admin_request(&report->deployment, &preparation->request, &report->arena);
    if (node_may_stop(node, preparation->request.number)) return true;
    if (wait_is_due(&preparation->wait)) wait_print(&preparation->wait, report, node);
    return false;
}

bool stop_wait_prepare(const struct deployment *deployment, const char *name, uint64_t incarnation,
                       uint64_t timeout_s) {
    struct preparation preparation = {.request = {.command = ADMIN_PREPARE_RESTART,
                                                  .number = incarnation,
                                                  .name = slice_of_text(name)},
                                      .began_us = clock_monotonic_us()};
    for (uint32_t pause_us = LOOK_US_MIN;;
         pause_us = (uint32_t)backoff_next(pause_us, LOOK_US_MIN, LOOK_US_MAX)) {
        struct status_report *report = report_survey_directory(deployment);
        bool may_stop = preparation_step(&preparation, report);
        report_free(report);
        if (may_stop) return true;
        if (clock_monotonic_us() >= preparation.began_us + timeout_s * 1000000) break;
        usleep(pause_us);
    }
    if (preparation.is_silent) {
        log_error("%s was not restarted, because it does not answer. See `tessera status`.", name);
        return false;
    }
    log_error("%s was not restarted, because that would still abort transactions after %" PRIu64
              " s. End them, or run this command again with a longer --timeout or with --force.",
              name, timeout_s);
    return false;
}
