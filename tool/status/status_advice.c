/* status_advice.c: advises `tessera zone prefer` when nearly all writes come from one zone.
 *
 * Each SQL daemon reports its writing transactions of the last ten minutes. The advice is no part
 * of the verdict, because only the operator knows whether that load is the usual one.
 */
#include "tool/status/status_report.h"

enum { COMMIT_COUNT_MIN = 1000, ZONE_PERCENT_MIN = 90 };

static const struct json *recent_commits_of(const struct node_state *node) {
    return json_get(json_get(node->reply, "cluster"), "recent_write_commits");
}

/* Returns the label of the node's zone, or "". */
static const char *zone_of(struct status_report *report, const struct node_state *node) {
    const struct json *hosts = json_get(report->newest, "hosts");
    for (uint32_t i = 0; i < json_array_length(hosts); i++) {
        const struct json *name = json_get(&hosts->items[i], "name");
        if (json_is_text(name, node->host))
            return report_text(report, json_get(&hosts->items[i], "zone"));
    }
    return "";
}

/* A host without a label is a zone of its own. `other` may be NULL. */
static bool share_zone(struct status_report *report, const struct node_state *node,
                       const struct node_state *other) {
    if (other == NULL) return false;
    if (strcmp(node->host, other->host) == 0) return true;
    const char *zone = zone_of(report, node);
    return zone[0] != '\0' && strcmp(zone, zone_of(report, other)) == 0;
}

/* Returns a SQL daemon of the zone that has more than half of the commits, if there is such a zone.
 * This is the majority vote of Boyer and Moore ("MJRTY", 1991), with weights. Returns NULL if a SQL
 * daemon has not reported its commits, because they could be the majority. */
static const struct node_state *busiest_zone_find(struct status_report *report) {
    const struct node_state *leader = NULL;
    uint64_t lead = 0;
    for (const struct node_state *node = report->nodes; node < report->nodes + report->count;
         node++) {
        if (node->node.role != ROLE_SQL) continue;
        if (recent_commits_of(node) == NULL) return NULL;
        const uint64_t count = json_as_number(recent_commits_of(node));
        if (share_zone(report, node, leader)) {
            lead += count;
        } else if (count > lead) {
            leader = node;
            lead = count - lead;
        } else {
            lead -= count;
        }
    }
    return leader;
}

/* Returns whether a shard has its primary outside the node's zone, and an in-sync replica in it. */
static bool primary_could_move(struct status_report *report, const struct node_state *node) {
    for (uint32_t i = 0; i < json_array_length(report->shards); i++) {
        const struct json *shard = &report->shards->items[i], *in_sync = json_get(shard, "in_sync");
        const struct node_state *primary = report_find(report, json_get_number(shard, "primary"));
        if (primary == NULL || share_zone(report, node, primary)) continue;
        for (uint32_t k = 0; k < json_array_length(in_sync); k++)
            if (share_zone(report, node, report_find(report, json_as_number(&in_sync->items[k]))))
                return true;
    }
    return false;
}

const char *report_zone_advice(struct status_report *report) {
    /* Without host records, a cluster has no zones. */
    if (report_zones(report) == NULL || json_array_length(json_get(report->newest, "hosts")) < 2)
        return "";
    const struct node_state *writer = busiest_zone_find(report);
    if (writer == NULL) return "";
    uint64_t total = 0, in_zone = 0;
    for (uint32_t i = 0; i < report->count; i++) {
        const uint64_t count = json_as_number(recent_commits_of(&report->nodes[i]));
        total += count;
        if (count > 0 && share_zone(report, writer, &report->nodes[i])) in_zone += count;
    }
    if (total < COMMIT_COUNT_MIN || 100 * in_zone < ZONE_PERCENT_MIN * total) return "";
    const char *zone = zone_of(report, writer);
    const char *preferred = report_text(report, json_get(report_zones(report), "preferred"));
    if (zone[0] != '\0' && strcmp(zone, preferred) == 0) return "";
    if (!primary_could_move(report, writer)) return "";
    const unsigned percent = (unsigned)(100 * in_zone / total);
    if (zone[0] == '\0')
        return arena_printf(&report->arena,
                            "%u%% of the recent writes come from the host %s. To save them round "
                            "trips, give each host a zone with `tessera zone label`, and then run "
                            "`tessera zone prefer` with the zone of that host.",
                            percent, writer->host);
    return arena_printf(&report->arena,
                        "%u%% of the recent writes come from the zone %s. `tessera zone prefer %s` "
                        "moves the primaries there, which saves those writes round trips.",
                        percent, zone, zone);
}
