/* status_roles.c: compares the roles that replicas report with those that they should have.
 *
 * A survey is no snapshot. While a primary hands over (E2), one daemon can answer before the change
 * and another after it, and for some milliseconds the shard has no primary at all. Clients only
 * wait during that time, so it is no outage. The survey therefore asks such replicas again.
 *
 *   (STATUS-ROLES-1) A replica in another role counts as working only if the same survey has also
 *       seen its shard settled. A successor that never begins to serve is thus reported.
 *   (STATUS-ROLES-2) A survey does not wait if any primary is silent or starting, because the
 *       cluster is then not known to serve, whatever the other shards do.
 */
#include "tool/status/status_report.h"

enum replica_state {
    REPLICA_ABSENT,   /* Its daemon is silent, or has not served since it started. */
    REPLICA_CHANGING, /* Its daemon serves, but the replica has another role. */
    REPLICA_SETTLED,
};

static enum replica_state replica_state_of(const struct status_report *report,
                                           const struct json *shard, uint64_t number) {
    const struct node_state *node = report_find(report, number);
    const char *role = number == json_get_number(shard, "primary") ? "primary" : "backup";
    if (node == NULL) return REPLICA_ABSENT;
    if (json_is_text(json_get(node_replica(node, shard), "role"), role)) return REPLICA_SETTLED;
    return json_get_flag(node->reply, "ready") ? REPLICA_CHANGING : REPLICA_ABSENT;
}

static uint32_t shard_index_of(const struct json *shard) {
    return (uint32_t)MIN(json_get_number(shard, "shard"), (uint64_t)SHARDS_TOTAL_MAX);
}

static bool shard_is_changing(const struct status_report *report, const struct json *shard) {
    const struct json *in_sync = json_get(shard, "in_sync");
    for (uint32_t i = 0; i < json_array_length(in_sync); i++)
        if (replica_state_of(report, shard, json_as_number(&in_sync->items[i])) == REPLICA_CHANGING)
            return true;
    return false;
}

bool report_review_roles(struct status_report *report, bool *is_due_out) {
    bool is_any_due = false;
    memset(is_due_out, 0, report->count * sizeof *is_due_out);
    for (uint32_t i = 0; i < json_array_length(report->shards); i++) {
        const struct json *shard = &report->shards->items[i], *in_sync = json_get(shard, "in_sync");
        if (json_get_flag(shard, "is_empty")) continue;
        if (replica_state_of(report, shard, json_get_number(shard, "primary")) == REPLICA_ABSENT)
            return false; /* STATUS-ROLES-2 */
        report->was_settled[shard_index_of(shard)] |= !shard_is_changing(report, shard);
        if (report->was_settled[shard_index_of(shard)]) continue;
        for (uint32_t k = 0; k < json_array_length(in_sync); k++) {
            const struct node_state *node = report_find(report, json_as_number(&in_sync->items[k]));
            if (node != NULL && node->reply != NULL)
                is_any_due = is_due_out[node - report->nodes] = true;
        }
    }
    return is_any_due;
}

bool replica_is_working(const struct status_report *report, const struct json *shard,
                        uint64_t number) {
    const struct node_state *node = report_find(report, number);
    if (node != NULL && node->is_out_of_reach) return true;
    switch (replica_state_of(report, shard, number)) {
    case REPLICA_ABSENT: return false;
    case REPLICA_CHANGING: return report->was_settled[shard_index_of(shard)]; /* STATUS-ROLES-1 */
    case REPLICA_SETTLED: return true;
    }
    UNREACHABLE();
}
