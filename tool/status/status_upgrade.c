/* status_upgrade.c: compares the programs that the daemons run with each other, with the
 * installed ones, and with the cluster's format level (E7). */
#include "base/format_level.h"
#include "base/version.h"
#include "server/process/program.h"
#include "tool/status/status_report.h"

/* Returns whether a daemon of this host was started from another directory than this command. */
static bool node_runs_elsewhere(const struct node_state *node) {
    char directory[PATH_MAX];
    const struct json *program = json_get(node->reply, "program");
    if (node->is_remote || program == NULL || program->kind != JSON_STRING) return false;
    program_path("tessera-", directory);
    struct slice start = slice_of_text(directory);
    return !slice_has_prefix(program->text, start);
}

static bool node_is_replaced(const struct node_state *node) {
    return json_get_flag(node->reply, "program_is_replaced");
}

bool node_needs_upgrade(const struct node_state *node) {
    return node_is_replaced(node) || node_runs_elsewhere(node);
}

bool node_has_other_release(const struct node_state *node) {
    return node->reply != NULL &&
           (!json_is_text(json_get(node->reply, "version"), TESSERA_VERSION) ||
            node_number(node, "format_level_highest") != format_range_of_program().highest);
}

const char *report_names(struct status_report *report,
                         bool (*is_meant)(const struct node_state *node)) {
    struct buffer text = buffer_of(&report->arena);
    for (uint32_t i = 0; i < report->count; i++)
        if (is_meant(&report->nodes[i]))
            buffer_printf(&text, "%s%s", text.size == 0 ? "" : ", ", report->nodes[i].name);
    return arena_text(&report->arena, buffer_slice(&text));
}

uint64_t report_format_level(const struct status_report *report) {
    return json_get_number(report->newest, "format_level");
}

const char *report_upgrade_note(struct status_report *report) {
    struct arena *arena = &report->arena;
    const char *replaced = report_names(report, node_is_replaced);
    const char *others = report_names(report, node_has_other_release);
    unsigned highest = format_range_of_program().highest;
    uint64_t level = report_format_level(report);
    if (level > highest)
        return arena_printf(arena,
                            "The programs on this host read only the levels up to %u, so they "
                            "cannot start a daemon. Install the newer release again.",
                            highest);
    if (replaced[0] != '\0')
        return arena_printf(arena,
                            "An upgrade is unfinished: other programs are installed than these "
                            "daemons run: %s. Run `tessera upgrade`.",
                            replaced);
    if (others[0] != '\0')
        return arena_printf(arena,
                            "An upgrade is unfinished: these daemons run another release than this "
                            "command: %s. Install the same programs on all hosts, and run `tessera "
                            "upgrade` there.",
                            others);
    if (level == 0 || level == highest) return "";
    return arena_printf(arena,
                        "An upgrade is unfinished: the previous release can still be put back. "
                        "`tessera upgrade --finish` ends that, and raises the format level to %u.",
                        highest);
}
