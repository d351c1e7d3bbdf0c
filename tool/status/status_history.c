/* status_history.c: says how far back the history reaches, and what it takes (H1, H6).
 *
 * A read of the past needs every shard, and only primaries serve it. So the reach is the smallest
 * among the daemons with a primary. A spare has no restore points, and must not count.
 */
#include "tool/status/status_report.h"

#define US_PER_S 1000000

bool node_serves_history(const struct node_state *node) {
    const struct json *store = json_get(node->reply, "store"), *shards = json_get(store, "shards");
    for (uint32_t i = 0; i < json_array_length(shards); i++)
        if (json_is_text(json_get(&shards->items[i], "role"), "primary"))
            return json_get(store, "history_us") != NULL;
    return false;
}

struct json report_history(const struct status_report *report, struct arena *arena) {
    uint64_t reach_s = UINT64_MAX, point_count = UINT64_MAX, window_s = UINT64_MAX, bytes = 0;
    bool is_erasing = false;
    for (const struct node_state *node = report->nodes; node < report->nodes + report->count;
         node++) {
        const struct json *window = json_get(json_get(node->reply, "sql"), "history_seconds");
        if (window != NULL && node->serves) window_s = MIN(window_s, json_as_number(window));
        bytes += node_store_number(node, "history_bytes");
        is_erasing |= json_get_flag(json_get(node->reply, "store"), "history_erasing");
        if (!node_serves_history(node)) continue;
        reach_s = MIN(reach_s, node_store_number(node, "history_us") / US_PER_S);
        point_count = MIN(point_count, node_store_number(node, "history_points"));
    }
    struct json_builder json = json_build_object(arena);
    if (point_count == UINT64_MAX) return json.value;
    /* The oldest point can be older than the window, whose start it serves. */
    json_add_number(&json, "reach_seconds", MIN(reach_s, window_s));
    json_add_number(&json, "points", point_count);
    json_add_number(&json, "bytes", bytes);
    json_add_bool(&json, "is_erasing", is_erasing);
    if (window_s != UINT64_MAX) json_add_number(&json, "window_seconds", window_s);
    return json.value;
}

static const char *reach_text(struct status_report *report, const struct json *history) {
    struct arena *arena = &report->arena;
    const struct json *window = json_get(history, "window_seconds");
    if (report_format_level(report) < FORMAT_LEVEL_0_12)
        return "none until the upgrade is finished.";
    if (window != NULL && json_as_number(window) == 0)
        return "off, because tessera_history_seconds is 0. No mistake can be undone.";
    if (json_get_number(history, "points") == 0)
        return "none at present. It begins with the next commit, unless a disk is full.";
    return arena_printf(arena, "reaches back %s%s%s, and takes about %s on all disks together.",
                        duration_text(arena, json_get_number(history, "reach_seconds")),
                        window == NULL ? "" : " of ",
                        window == NULL ? "" : duration_text(arena, json_as_number(window)),
                        size_text(arena, json_get_number(history, "bytes")));
}

const char *report_history_text(struct status_report *report) {
    const struct json history = report_history(report, &report->arena);
    if (json_get(&history, "points") == NULL) return "";
    return arena_printf(&report->arena, "%s%s", reach_text(report, &history),
                        json_get_flag(&history, "is_erasing")
                            ? "\nPURGE HISTORY is still erasing old rows from the files."
                            : "");
}
