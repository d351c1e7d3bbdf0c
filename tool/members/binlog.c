/* binlog.c: `tessera binlog`, which turns the binlog on and off and shows its state (S6). */
#include "tool/members/binlog.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "tool/host/stream_nodes.h"
#include "tool/link/admin_request.h"
#include "tool/status/status_report.h"
#include "tool/tool.h"

#define LOOK_US    20000
#define EXPLAIN_US 5000000

enum { TIMEOUT_S_DEFAULT = 60, EXIT_DEGRADED = 5 };

static const char usage[] =
    "tessera binlog on [options]\n"
    "       tessera binlog off|status [--data DIR]\n"
    "\n"
    "The binlog is one MySQL binary log of the whole cluster, which any SQL daemon serves to\n"
    "replicas and to tools such as Debezium. `on` starts a stream daemon on up to two hosts, and\n"
    "waits until consumers can read. Repeat it to change the limits. `off` deletes the binlog, so\n"
    "all consumers lose their positions.";

static bool is_interrupted(void) {
    sigset_t pending; /* `tessera up` blocks these signals. */
    return sigpending(&pending) == 0 &&
           (sigismember(&pending, SIGINT) == 1 || sigismember(&pending, SIGTERM) == 1);
}

static bool binlog_await(const struct deployment *deployment, struct arena *arena) {
    const uint64_t timeout_s =
        deployment->start_timeout_s != 0 ? deployment->start_timeout_s : TIMEOUT_S_DEFAULT;
    const uint64_t until_us = clock_monotonic_us() + timeout_s * 1000000;
    uint64_t explain_us = clock_monotonic_us() + EXPLAIN_US;
    for (; clock_monotonic_us() < until_us && !is_interrupted(); usleep(LOOK_US)) {
        arena_reset(arena);
        stream_nodes_look(deployment);
        const struct json *binlog = json_get(admin_describe(deployment, arena), "binlog");
        if (json_is_text(json_get(binlog, "stage"), "running")) {
            const struct slice uuid = json_get(binlog, "uuid")->text;
            printf("the binlog is on, and its GTIDs have the UUID %.*s\n", (int)uuid.size,
                   (const char *)uuid.data);
            return true;
        }
        if (clock_monotonic_us() < explain_us) continue;
        explain_us = UINT64_MAX;
        printf("  waiting for a stream daemon, and for the transactions that were writing when the "
               "binlog was turned on\n");
        fflush(stdout);
    }
    log_error("the binlog is turned on, but has not begun yet. See `tessera binlog status`.");
    return false;
}

static bool binlog_request(const struct deployment *deployment, const struct admin *request) {
    const bool turns_on = request->command == ADMIN_BINLOG_ON;
    struct heap heap;
    struct arena arena;
    heap_open(&heap);
    arena_open(&arena, &heap.source, 0);
    const struct admin_result result = admin_request(deployment, request, &arena);
    if (result.status != STATUS_OK)
        log_error("cannot turn the binlog %s: %s", turns_on ? "on" : "off", result.reason);
    bool is_done = result.status == STATUS_OK && (!turns_on || binlog_await(deployment, &arena));
    arena_close(&arena);
    heap_close(&heap);
    return is_done;
}

bool binlog_turn_on(const struct deployment *deployment, const struct binlog_limits *limits) {
    uint8_t payload[BINLOG_LIMITS_BYTES];
    struct writer writer = writer_of(payload, sizeof payload);
    binlog_limits_write(&writer, limits);
    return binlog_request(deployment, &(struct admin){.command = ADMIN_BINLOG_ON,
                                                      .payload = writer_written(&writer)});
}

static int binlog_turn_off(const struct deployment *deployment) {
    if (!binlog_request(deployment, &(struct admin){.command = ADMIN_BINLOG_OFF})) return 1;
    printf("the binlog is off, and its files are being deleted\n");
    return 0;
}

static int binlog_show(const struct deployment *deployment) {
    struct status_report *report = report_survey_directory(deployment);
    const struct json *binlog = report_binlog(report);
    const char *problem = report_binlog_problem(report);
    if (binlog == NULL)
        log_error("no leading controller answers. See `tessera status`.");
    else if (json_is_text(json_get(binlog, "stage"), "off"))
        printf("binlog: off. `tessera binlog on` turns it on.\n");
    else
        printf("%s", report_binlog_text(report));
    report_free(report);
    return binlog == NULL ? 1 : problem != NULL ? EXIT_DEGRADED : 0;
}

bool duration_option(const char *name, const char *text, uint64_t otherwise_s,
                     uint64_t *seconds_out) {
    static const char units[] = "smhd";
    static const uint64_t seconds[] = {1, 60, 3600, 86400};
    *seconds_out = text == NULL ? otherwise_s : 0;
    if (text == NULL) return true;
    const size_t digits = strspn(text, "0123456789");
    const char *unit = text[digits] == '\0' ? NULL : strchr(units, text[digits]);
    if (digits > 0 && digits <= 9 && unit != NULL && text[digits + 1] == '\0')
        *seconds_out = strtoul(text, NULL, 10) * seconds[unit - units];
    if (*seconds_out == 0) log_error("--%s must be a time such as 90s, 30m, 12h or 7d", name);
    return *seconds_out != 0;
}

static struct setting size_setting(const char *name, uint64_t *value, uint64_t greatest,
                                   const char *help) {
    return (struct setting){.name = name,
                            .kind = SETTING_SIZE,
                            .value = value,
                            .least = BINLOG_FILE_BYTES_MIN,
                            .greatest = greatest,
                            .what = "SIZE",
                            .help = help};
}

int tool_binlog(int argument_count, char **arguments) {
    struct binlog_limits limits = {0};
    char *keep = NULL;
    uint64_t timeout_s = 0;
    struct node_call call = {
        .name = "tessera binlog",
        .usage = usage,
        .takes = CALL_WITH_ANY_NODE,
        .own = {{.name = "keep",
                 .kind = SETTING_TEXT,
                 .value = &keep,
                 .what = "TIME",
                 .help = "Purge the files that are older than this, such as 12h. Default: 30d."},
                size_setting("keep-size", &limits.keep_bytes, UINT64_MAX,
                             "Purge the oldest files while all are larger. Default: 16G."),
                size_setting("file-size", &limits.file_bytes, BINLOG_FILE_BYTES_MAX,
                             "Begin a new file at this size. It is fixed while the binlog is on. "
                             "Default: 128M."),
                size_setting("redo-size", &limits.log_bytes, UINT64_MAX,
                             "The most redo log that each storage daemon keeps for stream daemons "
                             "that are down or slow. Default: 8G."),
                tool_timeout_setting(&timeout_s)}};
    if (!tool_read_options(&call, argument_count, arguments)) return call.exit_status;
    const char *word = call.node_name == NULL ? "" : call.node_name;
    const bool is_on = strcmp(word, "on") == 0, is_off = strcmp(word, "off") == 0;
    const bool has_limits =
        keep != NULL || (limits.keep_bytes | limits.file_bytes | limits.log_bytes) != 0;
    call.node_name = NULL;
    if (!is_on && (has_limits || (!is_off && strcmp(word, "status") != 0))) {
        log_error("give `on`, `off` or `status`, and limits only with `on`. See `tessera binlog "
                  "--help`.");
        return 1;
    }
    if (!duration_option("keep", keep, 0, &limits.keep_s)) return 1;
    if (!tool_read_cluster(&call)) return call.exit_status;
    call.deployment.start_timeout_s = timeout_s;
    if (is_on) return binlog_turn_on(&call.deployment, &limits) ? 0 : 1;
    return is_off ? binlog_turn_off(&call.deployment) : binlog_show(&call.deployment);
}
