/* zone.c: `tessera zone`, which labels hosts and chooses the zone of the primaries (E8). The
 * command only records the wish. The controller then moves replicas, votes and primaries. */
#include <stdio.h>

#include "io/log.h"
#include "io/memory.h"
#include "tool/host/host.h"
#include "tool/link/admin_request.h"
#include "tool/tool.h"

static const char usage[] = "tessera zone label HOST ZONE|--none [--data DIR]\n"
                            "       tessera zone prefer ZONE|--none [--data DIR]\n"
                            "\n"
                            "A zone is a set of hosts that may fail together. `label` puts a host "
                            "into a zone. The cluster\n"
                            "spreads the replicas of each row, and the hosts that vote, over its "
                            "zones. `prefer` moves the\n"
                            "primaries to one zone, for as long as it has replicas that are in "
                            "sync. `tessera status` shows\n"
                            "the zones.";

enum { WORD_COUNT_MAX = 3 };

static bool zone_request(const struct deployment *deployment, const struct admin *request) {
    struct heap heap;
    struct arena arena;
    heap_open(&heap);
    arena_open(&arena, &heap.source, 0);
    struct admin_result result = admin_request(deployment, request, &arena);
    if (result.status != STATUS_OK) log_error("cannot set the zone: %s", result.reason);
    arena_close(&arena);
    heap_close(&heap);
    return result.status == STATUS_OK;
}

bool host_label_zone(const struct deployment *deployment, const char *host, const char *zone) {
    const struct admin request = {
        .command = ADMIN_LABEL_ZONE, .name = slice_of_text(host), .payload = slice_of_text(zone)};
    if (!zone_request(deployment, &request)) return false;
    if (zone[0] == '\0')
        printf("the host %s has no zone\n", host);
    else
        printf("the host %s is in the zone %s\n", host, zone);
    return true;
}

static bool zone_prefer(const struct deployment *deployment, const char *zone) {
    const struct admin request = {.command = ADMIN_PREFER_ZONE, .name = slice_of_text(zone)};
    if (!zone_request(deployment, &request)) return false;
    if (zone[0] == '\0')
        printf("primaries prefer no zone\n");
    else
        printf("primaries prefer the zone %s, and move there within seconds\n", zone);
    return true;
}

static bool zone_run(struct node_call *call, const char *const words[WORD_COUNT_MAX + 1],
                     const bool *is_none) {
    bool is_label = words[0] != NULL && strcmp(words[0], "label") == 0 && words[1] != NULL;
    bool is_prefer = words[0] != NULL && strcmp(words[0], "prefer") == 0;
    const char *const *zone = &words[is_label ? 2 : 1];
    if ((!is_label && !is_prefer) || (zone[0] == NULL) != *is_none || zone[1] != NULL) {
        log_error("give `label HOST ZONE` or `prefer ZONE`. See `tessera zone --help`.");
        return false;
    }
    if (!*is_none && !host_zone_check(*zone)) return false;
    if (!tool_read_cluster(call)) return false;
    const char *name = *is_none ? "" : *zone;
    return is_label ? host_label_zone(&call->deployment, words[1], name)
                    : zone_prefer(&call->deployment, name);
}

int tool_zone(int argument_count, char **arguments) {
    struct node_call call = {.name = "tessera zone"};
    const char *words[WORD_COUNT_MAX + 1] = {0};
    bool is_none = false;
    struct setting settings[] = {
        tool_data_setting(&call.directory),
        tool_flag_setting("none", &is_none, "Remove the host's label, or the preference."),
    };
    struct program_options program = {.name = call.name,
                                      .group = "node",
                                      .usage = usage,
                                      .settings = settings,
                                      .setting_count = ARRAY_COUNT(settings),
                                      .words = words,
                                      .word_count_max = WORD_COUNT_MAX};
    enum setting_outcome outcome = setting_read(&program, argument_count, arguments);
    bool is_done =
        outcome == SETTING_RUN ? zone_run(&call, words, &is_none) : outcome == SETTING_SHOWN;
    setting_close(&program);
    return is_done ? 0 : 1;
}
