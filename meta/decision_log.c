/* decision_log.c: the log lines and events for the controller's decisions.
 *
 * A decision is logged after the store has committed it and before it is applied. At that moment,
 * both the old placement and the new one are in memory and can be compared.
 */
#include "meta/decision_log.h"
#include "meta/core/context.h"
#include "meta/core/event_log.h"
#include "meta/member/membership.h"
#include "meta/placement/rebalance.h"
#include "meta/placement/replica_move.h"

struct report {
    struct controller *controller;
    const struct placement *before, *after;
};

static struct buffer line_begin(const struct report *report) {
    return buffer_of(report->controller->out->arena);
}
static void line_end(const struct report *report, enum cluster_event_kind kind,
                     enum log_level level, const struct buffer *text) {
    event_log_print(report->controller, kind, level, arena_text(text->arena, buffer_slice(text)));
}

static void append_node(const struct report *report, uint16_t number, struct buffer *text) {
    const struct meta_node *node = placement_node(report->after, number);
    if (node == NULL || node->name.size == 0)
        buffer_printf(text, "daemon %u", number);
    else
        buffer_append(text, node->name);
}

/* Returns whether the controller has told the node to erase its files or to exit (E1). */
static bool node_was_told_to_end(const struct meta_node *node) {
    return node->left_group != 0 || node->departure >= DEPARTURE_EXITING;
}

static void log_node(const struct report *report, const struct meta_node *node) {
    const struct meta_node *before = placement_node(report->before, node->node);
    replica_moves_log(report->controller, before, node);
    bool is_new = before == NULL || before->incarnation != node->incarnation;
    if (!is_new && before->is_live == node->is_live) return;
    /* A binlog node is listed before its process first starts, which is not worth a log line. */
    if (node->role == ROLE_STREAM && node->incarnation == 0) return;
    struct buffer text = line_begin(report);
    append_node(report, node->node, &text);
    if (is_new)
        buffer_printf(&text, " has registered as incarnation %u", node->incarnation);
    else if (node->is_live)
        buffer_printf(&text, " is reachable again");
    else
        buffer_printf(&text, " is declared dead: %s", member_evidence(report->controller, node));
    bool is_expected = is_new || node->is_live || node_was_told_to_end(node);
    line_end(report, CLUSTER_EVENT_NODE, is_expected ? LOG_LEVEL_INFO : LOG_LEVEL_WARNING, &text);
}

static bool is_same_shard(const struct configuration_shard *a,
                          const struct configuration_shard *b) {
    if (a->term != b->term || a->primary != b->primary || a->durability != b->durability)
        return false;
    if (a->replica_count != b->replica_count) return false;
    for (uint32_t i = 0; i < a->replica_count; i++)
        if (a->replicas[i].node != b->replicas[i].node) return false;
    return true;
}

/* Records a change of primary. It counts as a failover unless the old primary stays in sync. */
static void note_primary(const struct report *report, const struct configuration_shard *before,
                         const struct configuration_shard *after) {
    if (before->primary == after->primary) return;
    const bool has_failed =
        before->primary != 0 &&
        (after->primary == 0 || configuration_replica_find(after, before->primary) == NULL);
    struct buffer text = line_begin(report);
    if (after->primary == 0) {
        buffer_printf(&text, "there is no primary");
    } else {
        append_node(report, after->primary, &text);
        buffer_printf(&text, " becomes the primary");
    }
    if (before->primary != 0) {
        buffer_printf(&text, has_failed ? " after the failure of " : " in place of ");
        append_node(report, before->primary, &text);
    }
    event_log_add_shard(report->controller,
                        has_failed ? CLUSTER_EVENT_FAILOVER : CLUSTER_EVENT_SHARD,
                        has_failed ? LOG_LEVEL_WARNING : LOG_LEVEL_INFO, after->shard,
                        arena_text(text.arena, buffer_slice(&text)));
}

/* Records an event for each in-sync replica that `shard` has and `other` lacks. */
static void note_replicas(const struct report *report, const struct configuration_shard *shard,
                          const struct configuration_shard *other, const char *change,
                          enum log_level level) {
    for (uint32_t i = 0; i < shard->replica_count; i++) {
        if (configuration_replica_find(other, shard->replicas[i].node) != NULL) continue;
        struct buffer text = line_begin(report);
        append_node(report, shard->replicas[i].node, &text);
        buffer_printf(&text, " %s", change);
        event_log_add_shard(report->controller, CLUSTER_EVENT_SHARD, level, shard->shard,
                            arena_text(text.arena, buffer_slice(&text)));
    }
}

static void log_shard(const struct report *report, const struct configuration_shard *shard) {
    const struct configuration_shard *before = placement_shard(report->before, shard->shard);
    if (before != NULL && is_same_shard(before, shard)) return;
    struct buffer text = line_begin(report);
    buffer_printf(&text, "shard %u, term %u: ", shard->shard, shard->term);
    buffer_printf(&text, shard->primary == 0 ? "there is no primary" : "the primary is ");
    if (shard->primary != 0) append_node(report, shard->primary, &text);
    if (shard->replica_count > 0) buffer_printf(&text, ", in sync:");
    for (uint32_t i = 0; i < shard->replica_count; i++) {
        buffer_append_byte(&text, ' ');
        append_node(report, shard->replicas[i].node, &text);
    }
    bool is_degraded =
        before != NULL &&
        (shard->primary == 0 ||
         shard->replica_count < MIN(before->replica_count, report->after->replicas_wanted));
    effects_log(report->controller->out, is_degraded ? LOG_LEVEL_WARNING : LOG_LEVEL_INFO,
                buffer_slice(&text));
    if (before == NULL) return;
    note_primary(report, before, shard);
    note_replicas(report, before, shard, "is no longer in sync", LOG_LEVEL_WARNING);
    note_replicas(report, shard, before, "is in sync", LOG_LEVEL_INFO);
}

static uint32_t live_on_host(const struct placement *placement, struct slice host) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        count += node->role == ROLE_STORAGE && node->is_live && slice_equal(node->host, host);
    }
    return count;
}

/* Logs that a host is down if `node` has just died and no storage node of its host is left alive.
 * Only the host's highest-numbered storage node logs this, so that the line appears once. Nothing
 * is logged for a host without a name. */
static void log_host(const struct report *report, const struct meta_node *node) {
    const struct meta_node *before = placement_node(report->before, node->node);
    bool has_died = node->role == ROLE_STORAGE && !node->is_live && before != NULL &&
                    before->is_live && node->host.size > 0 && !node_was_told_to_end(node);
    if (!has_died || live_on_host(report->after, node->host) > 0) return;
    for (const struct meta_node *next = node + 1;
         next < report->after->nodes + report->after->node_count; next++)
        if (next->role == ROLE_STORAGE && slice_equal(next->host, node->host)) return;
    struct buffer text = line_begin(report);
    buffer_printf(&text, "host %.*s is down: its last %u storage daemons are declared dead",
                  (int)node->host.size, (const char *)node->host.data,
                  live_on_host(report->before, node->host));
    line_end(report, CLUSTER_EVENT_HOST, LOG_LEVEL_WARNING, &text);
}

static void log_host_record(const struct report *report, const struct host_record *host) {
    bool is_new = host->number > report->before->host_count;
    const struct host_record *before = is_new ? NULL : &report->before->hosts[host->number - 1];
    bool stays = before != NULL && before->is_removed == host->is_removed;
    if (stays && before->nodes.controller == host->nodes.controller) return;
    const char *change = host->is_removed ? "is removed from" : "is admitted to";
    if (stays) change = host->nodes.controller != 0 ? "becomes a voter of" : "loses its vote in";
    struct buffer text = line_begin(report);
    buffer_printf(&text, "host %.*s at %.*s %s the cluster", (int)host->name.size,
                  (const char *)host->name.data, (int)host->address.size,
                  (const char *)host->address.data, change);
    line_end(report, CLUSTER_EVENT_HOST, LOG_LEVEL_INFO, &text);
}

void decision_log(struct controller *controller, const struct decision *decision) {
    if (!decision->is_placement_changed) return;
    const struct report report = {controller, &controller->state.placement, &decision->proposed};
    for (uint32_t i = 0; i < report.after->host_count; i++)
        log_host_record(&report, &report.after->hosts[i]);
    for (uint32_t i = 0; i < report.after->node_count; i++)
        log_node(&report, &report.after->nodes[i]);
    for (uint32_t i = 0; i < report.after->node_count; i++)
        log_host(&report, &report.after->nodes[i]);
    for (uint32_t i = 0; i < report.after->shard_count; i++)
        log_shard(&report, &report.after->shards[i]);
    rebalance_log(controller, report.after);
    if (!report.before->is_formed || report.before->format_level == report.after->format_level)
        return;
    struct buffer text = line_begin(&report);
    buffer_printf(&text, "the format level is raised to %u", report.after->format_level);
    line_end(&report, CLUSTER_EVENT_UPGRADE, LOG_LEVEL_INFO, &text);
}
