/* status_backups.c: what `tessera status` says about the backup schedule (B3).
 *
 * The facts come from the report of this host's archiver, so the command never waits for the backup
 * store. It judges them by its own clock, and thus also warns if the archiver hangs or is down.
 */
#include <time.h>

#include "tool/backup/schedule.h"
#include "tool/status/status_report.h"

/* The span may lag by three uploads and by this much. */
#define LAG_S_MAX 10

const char *moment_text(uint64_t wall_us, struct arena *arena) {
    char text[32];
    struct tm parts;
    time_t seconds = (time_t)(wall_us / 1000000);
    strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S", gmtime_r(&seconds, &parts));
    return arena_printf(arena, "%s.%06uZ", text, (unsigned)(wall_us % 1000000));
}

static const char *text_of(const struct json *value, struct arena *arena) {
    return value != NULL && value->kind == JSON_STRING ? arena_text(arena, value->text) : "";
}

static uint64_t age_s(uint64_t wall_us) {
    uint64_t now_us = clock_wall_us();
    return wall_us >= now_us ? 0 : (now_us - wall_us) / 1000000;
}

static struct json warnings_of(const struct deployment *deployment,
                               const struct backup_schedule *schedule, const struct json *report,
                               struct arena *arena) {
    const struct deployment_node node = DEPLOYMENT_ARCHIVER;
    struct json_builder list = json_build_array(arena);
    uint64_t latest_us = json_get_number(report, "latest_us"),
             backup_us = json_get_number(report, "backup_us");
    if (deployment_node_pid(deployment, &node) == 0)
        json_add_text(&list, NULL, "this host's archiver is not running. Run `tessera start`.");
    if (latest_us != 0 && age_s(latest_us) > 3 * schedule->upload_s + LAG_S_MAX)
        json_add_text(&list, NULL,
                      arena_printf(arena, "the restorable span has not advanced for %s.",
                                   duration_text(arena, age_s(latest_us))));
    if (backup_us != 0 && age_s(backup_us) > 2 * schedule->every_s + LAG_S_MAX)
        json_add_text(&list, NULL,
                      arena_printf(arena, "the last scheduled backup is %s old.",
                                   duration_text(arena, age_s(backup_us))));
    const uint64_t rehearsed_us = json_get_number(report, "rehearsal_succeeded_us");
    if (rehearsed_us < json_get_number(report, "rehearsal_ended_us"))
        json_add_text(&list, NULL,
                      "the last rehearsal of a restore has failed. `tessera logs archiver` on the "
                      "host of the active archiver shows why.");
    else if (rehearsed_us != 0 && age_s(rehearsed_us) > 3 * schedule->rehearse_s + LAG_S_MAX)
        json_add_text(&list, NULL,
                      arena_printf(arena, "no restore has been rehearsed for %s.",
                                   duration_text(arena, age_s(rehearsed_us))));
    const char *problem = text_of(json_get(report, "problem"), arena);
    if (problem[0] != '\0') json_add_text(&list, NULL, problem);
    return list.value;
}

/* Adds a time as text under `key`, and as a number under KEY_us. */
static void moment_add(struct json_builder *json, const char *key, uint64_t wall_us) {
    if (wall_us == 0) return;
    json_add_text(json, key, moment_text(wall_us, json->arena));
    json_add_number(json, arena_printf(json->arena, "%s_us", key), wall_us);
}

const struct json *backups_describe(const struct deployment *deployment, struct arena *arena) {
    struct backup_schedule schedule;
    if (!schedule_read(deployment, arena, &schedule)) return NULL;
    const struct json *report = schedule_file_read(deployment, SCHEDULE_REPORT_FILE, arena);
    const struct json warnings = warnings_of(deployment, &schedule, report, arena);
    struct json_builder *json = arena_new(arena, struct json_builder);
    *json = json_build_object(arena);
    json_add_text(json, "location", schedule.location);
    json_add_number(json, "every_seconds", schedule.every_s);
    json_add_number(json, "keep_seconds", schedule.keep_s);
    json_add_text(json, "archiver",
                  report == NULL ? "starting" : text_of(json_get(report, "role"), arena));
    json_add_text(json, "binlog", text_of(json_get(report, "stream"), arena));
    moment_add(json, "last_backup", json_get_number(report, "backup_us"));
    moment_add(json, "last_rehearsal", json_get_number(report, "rehearsal_succeeded_us"));
    moment_add(json, "earliest", json_get_number(report, "earliest_us"));
    moment_add(json, "latest", json_get_number(report, "latest_us"));
    json_add(json, "warnings", &warnings);
    return &json->value;
}

const char *backups_text(const struct json *backups, struct arena *arena) {
    const struct json *warnings = json_get(backups, "warnings");
    const char *last = text_of(json_get(backups, "last_backup"), arena);
    struct buffer out = buffer_of(arena);
    buffer_printf(&out, "backups: every %s to %s, kept for %s. This host's archiver is %s.\n",
                  duration_text(arena, json_get_number(backups, "every_seconds")),
                  text_of(json_get(backups, "location"), arena),
                  duration_text(arena, json_get_number(backups, "keep_seconds")),
                  text_of(json_get(backups, "archiver"), arena));
    if (json_get(backups, "earliest") != NULL)
        buffer_printf(&out, "  restorable: any moment from %s to %s\n",
                      text_of(json_get(backups, "earliest"), arena),
                      text_of(json_get(backups, "latest"), arena));
    else if (last[0] == '\0')
        buffer_printf(&out, "  restorable: no scheduled backup is known to be complete\n");
    else
        buffer_printf(&out, "  restorable: only the backups themselves, the last from %s%s\n", last,
                      json_is_text(json_get(backups, "binlog"), "") ? ". The binlog is off." : "");
    if (json_get(backups, "last_rehearsal") != NULL)
        buffer_printf(&out, "  rehearsed: the last successful restore ended at %s\n",
                      text_of(json_get(backups, "last_rehearsal"), arena));
    for (uint32_t i = 0; i < json_array_length(warnings); i++)
        buffer_printf(&out, "  warning: %s\n", text_of(&warnings->items[i], arena));
    return arena_text(arena, buffer_slice(&out));
}
