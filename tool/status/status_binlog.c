/* status_binlog.c: the lines about the binlog in `tessera status` and `tessera binlog status`.
 * The leading controller names the stream and its members, and each member reports its files. */
#include "tool/status/status_report.h"

const struct json *report_binlog(const struct status_report *report) {
    for (uint32_t i = 0; i < report->count; i++) {
        const struct json *meta = json_get(report->nodes[i].reply, "meta");
        if (meta != NULL && !json_is_text(json_get(meta, "state"), "standby"))
            return json_get(meta, "binlog");
    }
    return NULL;
}

/* Returns a member's own status, or NULL if it has not answered. */
static const struct json *member_status(const struct status_report *report,
                                        const struct json *member) {
    for (uint32_t i = 0; i < report->count; i++)
        if (report->deployment.is_embedded ||
            report->nodes[i].node.node == json_get_number(member, "node"))
            return json_get(report->nodes[i].reply, "stream");
    return NULL;
}

const char *report_binlog_problem(const struct status_report *report) {
    const struct json *binlog = report_binlog(report), *members = json_get(binlog, "members");
    if (binlog == NULL || json_is_text(json_get(binlog, "stage"), "off")) return NULL;
    if (json_is_text(json_get(binlog, "stage"), "starting")) return "the binlog has not begun yet";
    uint32_t serving_count = 0;
    for (uint32_t i = 0; i < json_array_length(members); i++) {
        const struct json *member = &members->items[i], *status = member_status(report, member);
        if (json_get_flag(status, "disk_is_full")) return "the disk of the binlog is nearly full";
        serving_count += json_get_flag(member, "live") && json_get_flag(member, "has_files");
    }
    if (serving_count == 0) return "no stream daemon serves the binlog";
    return serving_count < json_array_length(members) ? "only one stream daemon serves the binlog"
                                                      : NULL;
}

static const char *member_text(struct status_report *report, const struct json *member) {
    struct arena *arena = &report->arena;
    const struct json *status = member_status(report, member);
    const struct json *state = json_get(status, "state");
    if (status == NULL) return json_get_flag(member, "live") ? "does not answer" : "is down";
    if (json_is_text(state, "copying"))
        return arena_printf(arena, "is copying the files, and has %s",
                            size_text(arena, json_get_number(status, "copied_bytes")));
    if (json_is_text(state, "founding"))
        return "waits for the transactions that were writing when the binlog was turned on";
    if (json_is_text(state, "empty")) return "waits for a stream daemon from which it can copy";
    if (!json_is_text(state, "writing")) return "is recovering";
    return arena_printf(arena, "is at %s:%lu, after transaction %lu, and has %s in %lu file%s",
                        report_text(report, json_get(status, "file")),
                        (unsigned long)json_get_number(status, "position"),
                        (unsigned long)json_get_number(status, "transactions"),
                        size_text(arena, json_get_number(status, "bytes")),
                        (unsigned long)json_get_number(status, "files"),
                        json_get_number(status, "files") == 1 ? "" : "s");
}

const char *report_binlog_text(struct status_report *report) {
    struct arena *arena = &report->arena;
    const struct json *binlog = report_binlog(report), *members = json_get(binlog, "members");
    const char *problem = report_binlog_problem(report);
    struct buffer text = buffer_of(arena);
    if (binlog == NULL || json_is_text(json_get(binlog, "stage"), "off")) return "";
    buffer_printf(&text, "binlog: on, UUID %s. Files of %s are kept for %s, up to %s.\n",
                  report_text(report, json_get(binlog, "uuid")),
                  size_text(arena, json_get_number(binlog, "file_bytes")),
                  duration_text(arena, json_get_number(binlog, "keep_seconds")),
                  size_text(arena, json_get_number(binlog, "keep_bytes")));
    for (uint32_t i = 0; i < json_array_length(members); i++) {
        const struct json *member = &members->items[i];
        const char *host = report_text(report, json_get(member, "host"));
        buffer_printf(&text, "  %s%s%s %s\n", report_text(report, json_get(member, "name")),
                      host[0] == '\0' ? "" : " on ", host, member_text(report, member));
    }
    if (problem != NULL) buffer_printf(&text, "  note: %s\n", problem);
    return arena_text(arena, buffer_slice(&text));
}
