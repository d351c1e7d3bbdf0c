/* journal.c: derives events from consecutive surveys.
 *
 * The controller keeps the cluster's own events, but they are out of reach in an outage. These are
 * coarser: an event has the time of the survey that saw it, and a state that came and went between
 * two surveys shows only as a restart or a new primary. They name only daemons, hosts and shards,
 * so the reduced Health page may show them.
 */
#include "tool/console/journal.h"

#include <stdarg.h>
#include <stdio.h>

static void PRINTF_LIKE(4, 5)
    journal_add(struct journal *journal, const struct console_survey *survey, const char *level,
                const char *format, ...) {
    struct journal_entry *entry = &journal->entries[journal->entry_count++ % JOURNAL_ENTRIES_MAX];
    va_list list;
    entry->wall_us = survey->wall_us;
    entry->level = level;
    va_start(list, format);
    vsnprintf(entry->text, sizeof entry->text, format, list);
    va_end(list);
}

static const struct node_state *node_named(const struct status_report *report, const char *name) {
    for (uint32_t i = 0; i < report->count; i++)
        if (strcmp(report->nodes[i].name, name) == 0) return &report->nodes[i];
    return NULL;
}

static void compare_node(struct journal *journal, const struct console_survey *survey,
                         const struct node_state *old, const struct node_state *node) {
    const uint64_t started_us = node_number(node, "started_wall_us");
    const uint64_t old_started_us = node_number(old, "started_wall_us");
    const bool is_good = strcmp(node->state, "serving") == 0 || strcmp(node->state, "spare") == 0;
    if (started_us != 0 && old_started_us != 0 && started_us != old_started_us)
        journal_add(journal, survey, "warning", "%s has restarted", node->name);
    if (strcmp(old->state, node->state) == 0) return;
    if (strcmp(node->state, "no-reply") == 0)
        journal_add(journal, survey, "warning", "%s does not answer", node->name);
    else
        journal_add(journal, survey, is_good ? "info" : "warning", "%s %s %s", node->name,
                    strcmp(node->state, "exited") == 0 ? "has" : "is", node->state);
}

static void compare_primaries(struct journal *journal, const struct status_report *old,
                              const struct console_survey *survey) {
    const struct json *shards = survey->report->shards;
    for (uint32_t i = 0; i < json_array_length(shards); i++) {
        const uint64_t id = json_get_number(&shards->items[i], "shard");
        const uint64_t number = json_get_number(&shards->items[i], "primary");
        const struct node_state *primary = report_find(survey->report, number);
        for (uint32_t k = 0; k < json_array_length(old->shards) && primary != NULL; k++) {
            const struct json *shard = &old->shards->items[k];
            if (json_get_number(shard, "shard") == id &&
                json_get_number(shard, "primary") != number)
                journal_add(journal, survey, "info", "%s is now the primary of shard %lu",
                            primary->name, (unsigned long)id);
        }
    }
}

void journal_compare(struct journal *journal, const struct console_survey *before,
                     const struct console_survey *now) {
    static const char *const levels[] = {[HEALTH_HEALTHY] = "info",
                                         [HEALTH_DEGRADED] = "warning",
                                         [HEALTH_UNAVAILABLE] = "error",
                                         [HEALTH_UNKNOWN] = "warning"};
    const struct verdict *verdict = &now->reduced_verdict;
    for (uint32_t i = 0; before != NULL && i < now->report->count; i++) {
        const struct node_state *node = &now->report->nodes[i];
        const struct node_state *old = node_named(before->report, node->name);
        if (old != NULL) compare_node(journal, now, old, node);
    }
    if (before != NULL) compare_primaries(journal, before->report, now);
    if (before == NULL || before->verdict.health != verdict->health)
        journal_add(journal, now, levels[verdict->health], "the cluster%s: %s",
                    health_phrase(verdict->health), verdict->reason);
}

struct json journal_describe(const struct journal *journal, struct arena *arena) {
    struct json_builder list = json_build_array(arena);
    for (uint64_t age = 1; age <= MIN(journal->entry_count, (uint64_t)JOURNAL_ENTRIES_MAX); age++) {
        const struct journal_entry *entry =
            &journal->entries[(journal->entry_count - age) % JOURNAL_ENTRIES_MAX];
        struct json_builder json = json_build_object(arena);
        json_add_number(&json, "time_ms", entry->wall_us / 1000);
        json_add_text(&json, "level", entry->level);
        json_add_text(&json, "text", entry->text);
        json_add(&list, NULL, &json.value);
    }
    return list.value;
}
