/* recover.c: rebuilds the placement from the directories of the storage nodes (R9).
 *
 *     storage nodes register -> plan -> the operator confirms its id -> one write -> normal work
 *
 * The new placement has no primaries. Each shard's only in-sync replica is the one that the plan
 * has chosen, so the usual restart (R5) does the rest.
 *
 *   (RECOVER-1) Until that write, the controller changes nothing and gives out no incarnation. A
 *       storage node that already has one must restart, so that no log grows while it is compared.
 *   (RECOVER-2) The lost placement may have given out numbers that no directory has seen. Terms,
 *       incarnations and revisions therefore continue NUMBER_GAP above the highest known one, and
 *       at least at a value from the clock. The clock separates two recoveries that start from
 *       the same directories.
 *   (RECOVER-3) Every SQL daemon's incarnation ends, including the next SQL_NODES_MAX numbers that
 *       no directory knows. The shards then resolve the transactions that those daemons left open.
 *   (RECOVER-4) Any directory of a node that the plan does without is stale from then on (N4a).
 *   (RECOVER-5) The newest configuration's bucket map is only a first guess. It may lag behind the
 *       logs, and a log may lag behind it. The shards' reports correct it (BUCKET-MAP-4), because a
 *       shard knows its buckets only when it has a primary that has applied the whole log.
 */
#include "meta/placement/recover.h"
#include "base/planted.h"
#include "meta/core/context.h"
#include "meta/core/placement_store.h"
#include "meta/core/request.h"
#include "meta/member/membership.h"
#include "meta/placement/binlog.h"
#include "row/json/json_build.h"

#define NUMBER_GAP 65536
static_assert(NUMBER_GAP > 2 * PLACEMENT_MIGRATED_FLOOR, "no directory may have seen the move");
/* A safety margin above the reported timestamps, which omit log records not yet applied. */
#define TIMESTAMP_GAP ((uint64_t)1 << 32)
#define TABLE_ID_GAP  4096

void recover_open(struct controller *controller) {
    controller->is_recovering = controller->options.is_recovering;
    controller->recover->plan.state = RECOVER_IMPOSSIBLE;
    arena_open(&controller->recover->plan_arena, controller->options.source, 0);
}

static void reports_release(struct controller *controller, struct list *to) {
    struct pending_request **reports = controller->recover->reports;
    for (uint32_t i = 0; i < NODES_MAX; i++) {
        if (reports[i] != NULL) list_push_last(to, &reports[i]->link);
        reports[i] = NULL;
    }
}

void recover_close(struct controller *controller) {
    reports_release(controller, &controller->free_pending_requests);
    arena_close(&controller->recover->plan_arena);
}

void recover_on_register(struct controller *controller, const struct message *message) {
    const struct register_node *request = &message->register_node;
    uint32_t index = node_storage_index(request->node);
    if (request->role != ROLE_STORAGE || index >= NODES_MAX) return;
    /* A running node must restart, so that its logs cannot grow while they are compared. */
    if (message->header.from_incarnation != 0) {
        controller_message(controller, MESSAGE_REGISTERED, request->node)->registered =
            (struct registered){
                .status = STATUS_INVALID,
                .nonce = request->nonce,
                .action = NODE_ACTION_RESTART,
                .reason = SLICE_LITERAL("the controller is rebuilding the placement, for which "
                                        "this daemon must start again")};
        return;
    }
    struct pending_request **report = &controller->recover->reports[index];
    if (*report != NULL) pending_request_give(controller, *report);
    *report = pending_request_take(controller, message);
    controller->is_decision_wanted = true;
}

void recover_on_load(struct controller *controller) {
    struct recover *recover = controller->recover;
    const struct meta_node *own =
        placement_node(&controller->state.placement, controller->options.node);
    if (!controller->is_recovering) return;
    if (own == NULL || own->nonce != controller->options.registration_nonce) {
        /* The placement is not rebuilt yet. Discard the nodes' reports, because another controller
         * may have let their logs grow since. They report again within a second. */
        for (uint32_t i = 0; i < NODES_MAX && placement_store_is_shared(controller); i++) {
            if (recover->reports[i] != NULL) pending_request_give(controller, recover->reports[i]);
            recover->reports[i] = NULL;
        }
        return;
    }
    controller->is_recovering = false;
    recover->plan.state = RECOVER_DONE;
    log_floors_forget(controller);
    reports_release(controller, &controller->inbox);
    effects_log(controller->out, LOG_LEVEL_WARNING,
                SLICE_LITERAL("the placement was rebuilt according to the confirmed plan"));
}

/* ---- the new placement ---- */

/* Returns a number that has never been used, given the highest known one (RECOVER-2). */
static uint64_t number_after(const struct controller *controller, uint64_t known) {
    if (PLANTED(REUSE_NUMBERS)) return known;
    return MAX(known + NUMBER_GAP, controller->options.recover_clock);
}

static bool node_is_chosen(const struct recover_inventory *inventory, uint16_t node) {
    for (uint32_t i = 0; i < inventory->newest->shard_count; i++)
        if (inventory->chosen[i] == node) return true;
    return false;
}

static void storage_rebuild(struct decision *decision, const struct recover_inventory *inventory,
                            struct meta_node *node) {
    struct placement *proposed = &decision->proposed;
    const struct inventory_node *found = &inventory->nodes[node_storage_index(node->node)];
    proposed->storage_nodes = (uint16_t)(node_storage_index(node->node) + 1);
    node->revision_max = proposed->revision;
    if (found->flaw != NULL && !node_is_chosen(inventory, node->node)) {
        /* With this high registration number, the node's old files count as stale if they turn
         * up. */
        node->incarnation = node->recorded_incarnation = proposed->incarnation_last;
        return;
    }
    node->incarnation = node->recorded_incarnation = found->report->recorded_incarnation;
    node->nonce = node->recorded_nonce = found->report->recorded_nonce;
}

/* Returns whether `host` is the newer of two records with the same number. A removal wins a tie. */
static bool host_is_later(const struct host_record *host, const struct host_record *other) {
    return host->serial == other->serial ? host->is_removed : host->serial > other->serial;
}

static void nodes_rebuild(struct decision *decision, const struct recover_inventory *inventory) {
    const struct cluster_configuration *newest = inventory->newest;
    struct placement *proposed = &decision->proposed;
    proposed->ended_count = newest->ended_count;
    for (uint32_t i = 0; i < newest->ended_count; i++) proposed->ended[i] = newest->ended[i];
    for (uint32_t i = 0; i < newest->node_count; i++) {
        const struct configuration_node *known = &newest->nodes[i];
        if (known->role == ROLE_SQL) decision_end_incarnation(decision, known->incarnation);
        if (!node_is_storage(known->node)) continue;
        struct meta_node *node = proposed_add_node(decision, known->node);
        node->role = ROLE_STORAGE;
        node->group = known->group;
        node->name = known->name;
        const struct host_record *host =
            host_of_node(newest->hosts, newest->host_count, node->node);
        /* Record the host now, so that `tessera leave` can remove a node that never returns. */
        if (host != NULL) node->host = host->name;
        storage_rebuild(decision, inventory, node);
        decision_put_node(decision, node);
    }
    /* Also declare dead the SQL daemons that may have registered without any storage node knowing,
     * so that the shards resolve their open transactions (RECOVER-3). */
    uint32_t seen = inventory->incarnation_max;
    if (newest->is_placement_shared) seen = MAX(seen, (uint32_t)PLACEMENT_MIGRATED_FLOOR);
    uint32_t last = MIN(seen + SQL_NODES_MAX, proposed->incarnation_last);
    for (uint32_t unseen = seen + 1; unseen <= last; unseen++)
        decision_end_incarnation(decision, unseen);
}

/* Keeps a shard without any log, which gets no primary, until the operator gives it up (R15). */
static void shard_keep_lost(struct decision *decision, struct configuration_shard shard,
                            uint32_t term) {
    shard.term = term;
    shard.primary = 0;
    shard.primary_incarnation = 0;
    proposed_add_shard(decision, &shard);
    decision_put_shard(decision, &shard);
}

static void shards_rebuild(struct decision *decision, const struct recover_inventory *inventory,
                           uint32_t term) {
    for (uint32_t i = 0; i < inventory->newest->shard_count; i++) {
        const struct configuration_shard *known = &inventory->newest->shards[i];
        struct meta_node *node = proposed_node(decision, inventory->chosen[i]);
        if (node == NULL) {
            if (!recover_shard_is_empty(inventory->newest, known))
                shard_keep_lost(decision, *known, term);
            continue;
        }
        /* The newest log may be on a node that has left the group and not erased its files (E1). */
        node->group = known->group;
        decision_put_node(decision, node);
        struct configuration_shard shard = {
            .shard = known->shard,
            .group = known->group,
            .term = term,
            .version = 1,
            .durability = DURABILITY_SYNC,
            .replica_count = 1,
            .replicas = {{node->node, node->incarnation}},
            .ownership_version = known->ownership_version == 0 ? 0 : OWNERSHIP_UNSURE};
        (void)configuration_shard_set_stage(&shard, configuration_shard_stage(known));
        proposed_add_shard(decision, &shard);
        decision_put_shard(decision, &shard);
    }
    for (uint32_t i = 0; i < META_MAPS; i++) {
        decision->proposed.maps[i] = inventory->newest->maps[i];
        decision_put_map(decision, i);
    }
}

/* Unassigns the storage nodes of each replica group that has no shard left. */
static void groups_rebuild(struct decision *decision) {
    struct placement *proposed = &decision->proposed;
    bool *has_shard = arena_array(decision->arena, bool, UINT16_MAX + 1);
    for (uint32_t i = 0; i < proposed->shard_count; i++)
        has_shard[proposed->shards[i].group] = true;
    for (uint32_t i = 0; i < proposed->node_count; i++) {
        struct meta_node *node = &proposed->nodes[i];
        if (node->group == 0 || has_shard[node->group]) continue;
        node->group = 0;
        decision_put_node(decision, node);
    }
}

/* Assigns a shard its original buckets in `wanted`, if its surviving directory predates its first
 * bucket move. Such a log lists no buckets, so the shard would report none and lose its rows. The
 * configuration that was saved in that directory says which buckets it had. */
static void orphans_note(struct decision *decision, const struct register_node *report,
                         uint16_t shard, uint16_t *wanted) {
    struct cluster_configuration *own;
    struct arena scratch;
    arena_open(&scratch, decision->state->source, 0);
    const struct configuration_shard *entry =
        configuration_read(report->configuration, &scratch, &own) == STATUS_OK && own->map_count > 0
            ? configuration_shard_find(own, shard)
            : NULL;
    for (uint32_t bucket = 0; bucket < BUCKET_COUNT && entry != NULL; bucket++)
        if (entry->ownership_version == 0 &&
            own->maps[MAP_DEFAULT].shard_of_bucket[bucket] == shard)
            wanted[bucket] = shard;
    arena_close(&scratch);
}

/* Schedules a repair of the bucket map from the shards' reports, since it may be outdated. */
static void buckets_rebuild(struct decision *decision, const struct recover_inventory *inventory) {
    struct placement *proposed = &decision->proposed;
    const struct cluster_configuration *newest = inventory->newest;
    uint16_t *wanted = arena_array(decision->arena, uint16_t, BUCKET_COUNT);
    memcpy(wanted, newest->maps[MAP_DEFAULT].shard_of_bucket, BUCKET_COUNT * sizeof *wanted);
    for (uint32_t i = 0; i < newest->shard_count; i++) {
        const struct configuration_shard *shard = &newest->shards[i];
        proposed->is_plan_due |=
            shard->ownership_version != 0 || configuration_shard_stage(shard) != 0;
        if (inventory->chosen[i] != 0 && shard->ownership_version != 0)
            orphans_note(decision,
                         inventory->nodes[node_storage_index(inventory->chosen[i])].report,
                         shard->shard, wanted);
    }
    proposed->wanted = wanted;
    proposed->shard_id_max = MAX(proposed->shard_id_max, newest->shard_id_max);
    proposed->intact_table_id_min = MAX(proposed->intact_table_id_min, newest->intact_table_id_min);
    proposed->is_repair_due = true;
    decision_put_wanted(decision);
    decision_put_rebalance(decision);
}

static void placement_rebuild(struct controller *controller, struct decision *decision,
                              const struct recover_inventory *inventory) {
    struct placement *proposed = &decision->proposed;
    uint64_t term = number_after(controller, inventory->term_max);
    uint64_t incarnation = number_after(controller, inventory->incarnation_max);
    if (MAX(term, incarnation) > UINT32_MAX - NUMBER_GAP) {
        controller->stop_reason = "the cluster has used up its terms or incarnations, so it cannot "
                                  "be recovered. Restore a dump into a new cluster.";
        return;
    }
    decision_clear_placement(decision);
    proposed->is_formed = true;
    proposed->durability = inventory->newest->durability;
    proposed->replicas_wanted = inventory->newest->replicas_wanted;
    proposed->incarnation_last = (uint32_t)incarnation;
    proposed->revision = number_after(controller, inventory->revision_max);
    /* Assume that a dictionary existed, so that its loss is an error and no empty one is
     * created. */
    proposed->has_dictionary |= !inventory->is_placement_current;
    /* A shard that loses commits may lose those of its copy of the dictionary too (R16). */
    proposed->has_lagging_copy |=
        !inventory->is_placement_current || controller->recover->plan.state == RECOVER_LOSSY;
    proposed->is_dictionary_rolled_back |= inventory->rolls_dictionary_back;
    decision_put_copies(decision);
    proposed->dictionary_id = inventory->cluster_id;
    /* If the system shard has lost commits, the other shards may be ahead of its counters. */
    proposed->timestamp_floor = inventory->timestamp_max + TIMESTAMP_GAP;
    proposed->table_id_floor =
        inventory->table_id_max +
        (controller->recover->plan.state == RECOVER_LOSSY ? TABLE_ID_GAP : 0);
    for (uint32_t i = 0; i < inventory->newest->host_count; i++)
        if (i >= proposed->host_count ||
            !host_is_later(&proposed->hosts[i], &inventory->newest->hosts[i]))
            decision_put_host(decision, &inventory->newest->hosts[i]);
    upgrade_rebuild(decision, inventory->newest->format_level);
    nodes_rebuild(decision, inventory);
    shards_rebuild(decision, inventory, (uint32_t)term);
    groups_rebuild(decision);
    buckets_rebuild(decision, inventory);
    binlog_rebuild(controller, decision, &inventory->newest->binlog);
    registration_decide_own(controller, decision);
}

/* ---- showing and confirming the recovery plan ---- */

static bool plan_can_be_confirmed(const struct recover_plan *plan) {
    return plan->state == RECOVER_LOSSLESS || plan->state == RECOVER_LOSSY;
}

static void plan_log(struct controller *controller, const struct recover_plan *plan) {
    struct arena *arena = controller->out->arena;
    const char *head = plan_can_be_confirmed(plan)
                           ? arena_printf(arena, "the recovery plan has the id %u:", plan->id)
                           : "there is nothing to recover so far:";
    effects_log(controller->out, LOG_LEVEL_INFO, slice_of_text(head));
    for (struct slice rest = arena_copy(arena, plan->text); rest.size > 0;) {
        size_t size = (size_t)((const uint8_t *)memchr(rest.data, '\n', rest.size) - rest.data);
        effects_log(controller->out, LOG_LEVEL_INFO, slice_part(rest, 0, size));
        rest = slice_part(rest, size + 1, rest.size);
    }
}

void recover_decide(struct controller *controller, struct decision *decision) {
    struct recover *recover = controller->recover;
    struct recover_inventory *inventory = arena_new(decision->arena, struct recover_inventory);
    struct recover_plan plan;
    recover_plan_make(controller, decision->arena, inventory, &plan);
    if (plan.id != recover->plan.id && plan.report_count > 0) plan_log(controller, &plan);
    arena_reset(&recover->plan_arena);
    recover->plan = plan;
    recover->plan.text = arena_copy(&recover->plan_arena, plan.text);
    if (plan_can_be_confirmed(&plan) && plan.id == controller->options.recover_plan_id)
        placement_rebuild(controller, decision, inventory);
}

const struct recover_plan *controller_recover_plan(const struct controller *controller) {
    return &controller->recover->plan;
}

/* Returns a connected storage node that is still reading its files and has not reported, or 0. */
static uint16_t awaited_find(const struct controller *controller) {
    for (uint32_t i = 0; i < controller->member_count && controller->is_recovering; i++) {
        const struct member *member = &controller->members[i];
        uint32_t index = node_storage_index(member->node);
        if (index < NODES_MAX && member->is_connected &&
            controller->recover->reports[index] == NULL)
            return member->node;
    }
    return 0;
}

void recover_describe(const struct controller *controller, struct json_builder *json) {
    const struct recover *recover = controller->recover;
    if (!controller->options.is_recovering) return;
    struct json_builder plan = json_build_object(json->arena);
    json_add_number(&plan, "state", recover->plan.state);
    json_add_number(&plan, "id", recover->plan.id);
    json_add_number(&plan, "report_count", recover->plan.report_count);
    json_add_number(&plan, "awaited", awaited_find(controller));
    json_add_slice(&plan, "text", recover->plan.text);
    json_add(json, "recover", &plan.value);
}
