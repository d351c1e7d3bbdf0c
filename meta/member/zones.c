/* zones.c: the operator's commands for zones, the moves of controllers, and the warnings about
 * zones whose loss the cluster would not survive. zones.h has the invariants. */
#include "meta/member/zones.h"
#include "base/planted.h"
#include "meta/core/context.h"
#include "meta/core/placement_store.h"
#include "meta/core/request.h"
#include "meta/member/hosts.h"
#include "row/json/json_build.h"

/* How long etcd must look healthy before a member moves. Noticing a failure takes up to 3 s. */
#define STEADY_US 4000000
#define TICK_US   500000

bool zones_check_label(struct pending_request *pending_request, struct slice zone) {
    if (zone.size == 0) return true;
    if (!host_name_is_valid(zone))
        admin_refuse(pending_request, STATUS_INVALID,
                     "a zone's name has at most %d letters, digits and characters of . : _ -",
                     HOST_NAME_BYTES_MAX);
    return pending_request->status == STATUS_OK;
}

void zones_decide_label(struct decision *decision, struct pending_request *pending_request) {
    const struct placement *proposed = &decision->proposed;
    const struct admin *request = &pending_request->message->admin;
    if (!zones_check_label(pending_request, request->payload)) return;
    const struct host_record *host =
        host_named(proposed->hosts, proposed->host_count, request->name);
    if (host == NULL) {
        admin_refuse(pending_request, STATUS_NOT_FOUND, "%s",
                     proposed->host_count == 0
                         ? "zones are labels on hosts. Run `tessera up --address` first."
                         : "the cluster has no such host. `tessera status` lists the hosts.");
        return;
    }
    if (slice_equal(host->zone, request->payload)) return;
    struct host_record labelled = *host;
    labelled.zone = arena_copy(decision->arena, request->payload);
    decision_put_host(decision, &labelled);
}

static bool zone_has_storage(const struct placement *placement, struct slice zone) {
    for (uint32_t i = 0; i < placement->host_count; i++) {
        const struct host_record *host = &placement->hosts[i];
        if (!host->is_removed && !host->is_witness && slice_equal(host->zone, zone)) return true;
    }
    return false;
}

void zones_decide_preference(struct decision *decision, struct pending_request *pending_request) {
    struct placement *proposed = &decision->proposed;
    struct slice zone = pending_request->message->admin.name;
    if (!zones_check_label(pending_request, zone)) return;
    if (slice_equal(proposed->primary_zone, zone)) return;
    if (zone.size > 0 && !zone_has_storage(proposed, zone)) {
        admin_refuse(pending_request, STATUS_NOT_FOUND,
                     "no host with storage daemons is in that zone. `tessera status` lists the "
                     "zones of the hosts.");
        return;
    }
    proposed->primary_zone = arena_copy(decision->arena, zone);
    decision_put_primary_zone(decision);
}

/* ---- spreading the voters (hosts with a controller and etcd) over the zones ---- */

static bool host_votes(const struct host_record *host) {
    return !host->is_removed && host->nodes.controller != 0;
}

/* Returns how many hosts in this host's zone run a controller. */
static uint32_t zone_vote_count(const struct placement *placement, const struct host_record *host) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < placement->host_count; i++)
        count += host_votes(&placement->hosts[i]) && hosts_share_zone(&placement->hosts[i], host);
    return count;
}

/* Returns a host whose controller shares its zone with another and may move away (ZONES-3), or
 * NULL. It is the leader's own host only if no other qualifies. */
static const struct host_record *voter_surplus(const struct controller *controller,
                                               const struct placement *placement) {
    const struct host_record *surplus = NULL;
    for (uint32_t i = 0; i < placement->host_count; i++) {
        const struct host_record *host = &placement->hosts[i];
        if (!host_votes(host) || host->is_witness || host->serial == 1) continue;
        if (zone_vote_count(placement, host) < 2) continue;
        if (surplus == NULL || host->nodes.controller != controller->options.node) surplus = host;
    }
    return surplus;
}

static bool voters_work(const struct controller *controller, const struct placement *placement) {
    if (!placement_store_is_shared(controller) || controller->failing_members != 0) return false;
    for (uint16_t number = NODE_META_FIRST; number <= HOST_CONTROLLERS_MAX; number++) {
        const struct meta_node *node = placement_node(placement, number);
        if (node == NULL || !node->is_live || node->departure != DEPARTURE_NONE) return false;
    }
    return true;
}

const struct host_record *zones_voter_for(const struct controller *controller,
                                          const struct placement *placement,
                                          const struct host_record *new_voter) {
    if (new_voter->zone.size == 0 || zone_vote_count(placement, new_voter) > 0) return NULL;
    const struct host_record *surplus = voter_surplus(controller, placement);
    bool is_possible = surplus != NULL && surplus->nodes.controller != controller->options.node &&
                       voters_work(controller, placement);
    return is_possible ? surplus : NULL;
}

void zones_decide_voters(struct controller *controller, struct decision *decision) {
    const struct placement *proposed = &decision->proposed;
    struct zones *zones = controller->zones;
    const struct host_record *surplus = voter_surplus(controller, proposed);
    const struct host_record *new_voter = surplus == NULL ? NULL : hosts_next_voter(proposed);
    if (new_voter == NULL || zone_vote_count(proposed, new_voter) > 0 || PLANTED(KEEP_VOTERS)) {
        *zones = (struct zones){0};
        return;
    }
    if (controller->now_us >= zones->tick_us) zones->tick_us = controller->now_us + TICK_US;
    if (!voters_work(controller, proposed))
        zones->steady_since_us = 0;
    else if (zones->steady_since_us == 0)
        zones->steady_since_us = controller->now_us;
    bool is_due =
        zones->steady_since_us != 0 && controller->now_us >= zones->steady_since_us + STEADY_US;
    zones->must_abdicate = is_due && surplus->nodes.controller == controller->options.node;
    if (!is_due || zones->must_abdicate) return;
    zones->steady_since_us = 0;
    struct host_record promoted = *new_voter;
    promoted.nodes.controller = hosts_take_vote(decision, surplus, promoted.name);
    hosts_promote(decision, &promoted);
}

uint64_t zones_deadline(const struct controller *controller) {
    return controller->zones->tick_us == 0 ? UINT64_MAX : controller->zones->tick_us;
}

/* ---- warnings ---- */

/* A summary of the zones of the present hosts. */
struct zone_summary {
    uint32_t zone_count, storage_zone_count, labelled_count;
    const struct host_record *unlabelled; /* A host that has no zone, or NULL. */
};

static struct zone_summary zones_summarize(const struct placement *placement) {
    struct zone_summary summary = {0};
    for (uint32_t i = 0; i < placement->host_count; i++) {
        const struct host_record *host = &placement->hosts[i];
        if (host->is_removed) continue;
        bool is_first = true, is_first_with_storage = !host->is_witness;
        for (const struct host_record *other = placement->hosts; other < host; other++) {
            if (other->is_removed || !hosts_share_zone(other, host)) continue;
            is_first = false;
            is_first_with_storage &= other->is_witness;
        }
        summary.zone_count += is_first;
        summary.storage_zone_count += is_first_with_storage;
        summary.labelled_count += host->zone.size > 0;
        if (host->zone.size == 0) summary.unlabelled = host;
    }
    return summary;
}

/* The distinct zones of one node group's members, each represented by its first member. */
struct group_zones {
    const struct meta_node *first_in_zone[GROUP_NODES_MAX];
    uint32_t zone_count;
};

static void group_zones_add(struct group_zones *group, const struct meta_node *node) {
    for (uint32_t i = 0; i < group->zone_count; i++)
        if (meta_nodes_share_zone(group->first_in_zone[i], node)) return;
    if (group->zone_count < GROUP_NODES_MAX) group->first_in_zone[group->zone_count++] = node;
}

static const char *groups_text(uint32_t first, uint32_t count, struct arena *arena) {
    if (count == 1) return arena_printf(arena, "group %u", first);
    return arena_printf(arena, "group %u and %u more", first, count - 1);
}

static void groups_warn(const struct placement *placement, const struct zone_summary *summary,
                        struct json_builder *warnings) {
    struct arena *arena = warnings->arena;
    struct group_zones *groups = arena_array(arena, struct group_zones, NODE_GROUPS_MAX + 1);
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        if (node->group != 0 && node->group <= NODE_GROUPS_MAX)
            group_zones_add(&groups[node->group], node);
    }
    uint32_t possible = MIN((uint32_t)placement->replicas_wanted, summary->storage_zone_count);
    uint32_t single_count = 0, single_first = 0, uneven_count = 0, uneven_first = 0;
    for (uint32_t group = 1; group <= NODE_GROUPS_MAX; group++) {
        uint32_t count = groups[group].zone_count;
        if (count == 1 && single_count++ == 0) single_first = group;
        if (count > 1 && count < possible && uneven_count++ == 0) uneven_first = group;
    }
    if (single_count > 0)
        json_add_text(warnings, NULL,
                      arena_printf(arena,
                                   "all replicas of %s are in one zone, so its loss loses rows. "
                                   "A group needs two replicas, and a spare in another zone.",
                                   groups_text(single_first, single_count, arena)));
    if (uneven_count > 0)
        json_add_text(warnings, NULL,
                      arena_printf(arena,
                                   "the replicas of %s are in fewer than %u zones. A replica moves "
                                   "when a zone without one has a spare storage daemon.",
                                   groups_text(uneven_first, uneven_count, arena), possible));
}

static void voters_warn(const struct placement *placement, struct json_builder *warnings) {
    for (uint32_t i = 0; i < placement->host_count; i++) {
        const struct host_record *host = &placement->hosts[i];
        uint32_t count = host_votes(host) ? zone_vote_count(placement, host) : 0;
        if (count < 2) continue;
        json_add_text(warnings, NULL,
                      arena_printf(warnings->arena,
                                   "%u voting hosts are in the zone %s, so its loss stops all "
                                   "failovers. Controllers and etcd need hosts in three zones.",
                                   count, arena_text(warnings->arena, host->zone)));
        return;
    }
}

void zones_describe(const struct placement *placement, struct json_builder *json) {
    struct arena *arena = json->arena;
    struct json_builder zones = json_build_object(arena), warnings = json_build_array(arena);
    const struct zone_summary summary = zones_summarize(placement);
    if (summary.labelled_count > 0 && summary.unlabelled != NULL)
        json_add_text(&warnings, NULL,
                      arena_printf(arena,
                                   "the host %s has no zone, so it counts as a zone of its own. "
                                   "`tessera zone label` gives it one.",
                                   arena_text(arena, summary.unlabelled->name)));
    if (summary.labelled_count > 0 && summary.zone_count > 1) {
        groups_warn(placement, &summary, &warnings);
        voters_warn(placement, &warnings);
    }
    if (placement->primary_zone.size > 0 && !zone_has_storage(placement, placement->primary_zone))
        json_add_text(&warnings, NULL,
                      "the zone that primaries prefer has no storage daemon. `tessera zone prefer` "
                      "chooses another.");
    json_add_slice(&zones, "preferred", placement->primary_zone);
    json_add(&zones, "warnings", &warnings.value);
    json_add(json, "zones", &zones.value);
}
