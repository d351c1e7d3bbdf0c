/* recover_plan.c: decides from which replica each shard continues, and what that may lose (R9).
 *
 * Each shard continues from the log with the highest (term, position), as in the election of Raft
 * (Ongaro and Ousterhout, USENIX ATC 2014). That log contains every acknowledged commit that any
 * other log contains, whether or not its replica was in sync.
 *
 *   (RECOVER-PLAN-1) A plan reports no loss only if that is certain. With a current placement, an
 *       intact in-sync replica suffices, and in `replicated` mode all of them. Without one, every
 *       replica must be intact, because any of them may have been the last in-sync replica.
 *   (RECOVER-PLAN-2) The id of a plan is a hash of its text. A confirmation therefore applies only
 *       to what the operator has read.
 *   (RECOVER-PLAN-3) The accounts are suspended if the system shard may lose commits, unless
 *       the current placement has an intact replica in sync. A dropped account could otherwise log
 *       in again.
 */
#include "base/hash.h"
#include "base/planted.h"
#include "meta/core/context.h"
#include "meta/core/placement_store.h"
#include "meta/core/request.h"
#include "meta/member/registration.h"
#include "meta/placement/lost_group.h"
#include "meta/placement/recover.h"
#include "wire/bucket_set.h"

struct recover_planner {
    struct controller *controller;
    const struct placement *placement;
    struct recover_inventory *inventory;
    struct arena *arena;
    struct buffer text, losses;
    bool is_needed;
};

static const struct register_node *report_of(const struct recover_planner *planner,
                                             uint32_t index) {
    const struct pending_request *report = planner->controller->recover->reports[index];
    return report == NULL ? NULL : &report->message->register_node;
}

static struct inventory_node *inventory_node_of(const struct recover_planner *planner,
                                                uint16_t node) {
    uint32_t index = node_storage_index(node);
    return index < NODES_MAX ? &planner->inventory->nodes[index] : NULL;
}

/* ---- finding the cluster's id and its newest configuration ---- */

/* Finds out which cluster is to be recovered. Returns false after saying why that is unclear. */
static bool cluster_choose(struct recover_planner *planner) {
    uint64_t own_id = planner->placement->dictionary_id, found_id = 0;
    bool is_mixed = false;
    for (uint32_t i = 0; i < NODES_MAX; i++) {
        const struct register_node *report = report_of(planner, i);
        if (report == NULL || report->cluster_id == 0) continue;
        is_mixed |= found_id != 0 && found_id != report->cluster_id;
        if (found_id == 0 || report->cluster_id == own_id) found_id = report->cluster_id;
    }
    planner->inventory->cluster_id = found_id;
    const char *obstacle = NULL;
    if (found_id == 0)
        obstacle =
            "No storage daemon has a directory that records its cluster. Put the directories "
            "back, or restore a backup.";
    else if (planner->placement->has_dictionary && found_id != own_id)
        obstacle =
            placement_store_is_shared(planner->controller)
                ? "The placement in etcd belongs to another cluster than the storage daemons. "
                  "Check "
                  "that this is the cluster's etcd, and if so delete its data first."
                : "meta.sqlite belongs to another cluster than the storage daemons. Move it and "
                  "meta.sqlite-wal away first.";
    else if (!planner->placement->has_dictionary && is_mixed)
        obstacle = "The storage daemons have directories of different clusters. Move the foreign "
                   "ones away first.";
    if (obstacle != NULL) buffer_printf(&planner->text, "%s\n", obstacle);
    return obstacle == NULL;
}

/* Decodes a configuration, and raises the highest known counters from it. NULL if it is invalid. */
static const struct cluster_configuration *configuration_note(struct recover_planner *planner,
                                                              struct slice bytes) {
    struct recover_inventory *inventory = planner->inventory;
    struct cluster_configuration *found;
    if (configuration_read(bytes, planner->arena, &found) != STATUS_OK) return NULL;
    inventory->revision_max = MAX(inventory->revision_max, found->revision);
    for (uint32_t i = 0; i < found->node_count; i++)
        inventory->incarnation_max = MAX(inventory->incarnation_max, found->nodes[i].incarnation);
    for (uint32_t i = 0; i < found->shard_count; i++)
        inventory->term_max = MAX(inventory->term_max, found->shards[i].term);
    bool fits = found->map_count == META_MAPS && found->shard_count > 0 &&
                found->shard_id_max <= SHARDS_TOTAL_MAX && found->ended_count <= META_ENDED_MAX &&
                found->node_count < META_NODES_STORED_MAX && found->replicas_wanted > 0;
    return fits ? found : NULL;
}

static void report_note(struct recover_planner *planner, const struct register_node *report) {
    struct recover_inventory *inventory = planner->inventory;
    inventory->revision_max = MAX(inventory->revision_max, report->seen_revision);
    inventory->incarnation_max = MAX(inventory->incarnation_max, report->recorded_incarnation);
    inventory->timestamp_max = MAX(inventory->timestamp_max, report->timestamp_max);
    inventory->table_id_max = MAX(inventory->table_id_max, report->table_id_max);
    struct reader stores = reader_of(report->stores);
    for (struct log_end store; registration_next_store(&stores, &store);)
        inventory->term_max = MAX(inventory->term_max, store.term);
    const struct cluster_configuration *found = configuration_note(planner, report->configuration);
    if (found != NULL &&
        (inventory->newest == NULL || found->revision > inventory->newest->revision))
        inventory->newest = found;
    if (directory_is_ahead(planner->placement, report)) inventory->is_placement_current = false;
}

/* Finds the newest configuration. Returns false after saying that there is none. */
static bool newest_find(struct recover_planner *planner) {
    struct recover_inventory *inventory = planner->inventory;
    bool is_own = planner->placement->dictionary_id == inventory->cluster_id;
    inventory->is_placement_current = is_own;
    for (uint32_t i = 0; i < NODES_MAX; i++) {
        const struct register_node *report = report_of(planner, i);
        if (report == NULL || (report->cluster_id != inventory->cluster_id)) continue;
        inventory->nodes[i].report = report;
        report_note(planner, report);
    }
    if (is_own) {
        const struct cluster_configuration *stored =
            configuration_note(planner, placement_encode(planner->placement, planner->arena));
        if (inventory->is_placement_current || inventory->newest == NULL)
            inventory->newest = stored;
    }
    const char *state = is_own ? "is an old copy" : "is lost";
    buffer_printf(&planner->text, "The %s %s.\n",
                  placement_store_is_shared(planner->controller) ? "placement in etcd"
                                                                 : "controller's meta.sqlite",
                  inventory->is_placement_current ? "is up to date" : state);
    planner->is_needed = !inventory->is_placement_current;
    if (inventory->newest == NULL)
        buffer_printf(&planner->text, "No directory holds a configuration. Restore a backup.\n");
    return inventory->newest != NULL;
}

/* ---- checking each node's directory ---- */

/* Returns whether the directory is an old copy, because a later process of the node was in sync. */
static bool is_outlived(const struct recover_inventory *inventory,
                        const struct register_node *report) {
    for (uint32_t i = 0; i < inventory->newest->shard_count; i++) {
        const struct configuration_replica *replica =
            configuration_replica_find(&inventory->newest->shards[i], report->node);
        if (replica != NULL && replica->incarnation > report->recorded_incarnation) return true;
    }
    return false;
}

static const char *flaw_of(const struct recover_planner *planner,
                           const struct register_node *report) {
    const struct recover_inventory *inventory = planner->inventory;
    if (report == NULL) return "does not run";
    if (report->is_damaged) return "has a damaged directory";
    if (report->cluster_id == 0 && report->seen_revision == 0) return "has an empty directory";
    if (report->cluster_id != inventory->cluster_id) return "has no directory of this cluster";
    bool is_stale =
        inventory->is_placement_current
            ? directory_classify(planner->controller, planner->placement, report) == DIRECTORY_STALE
            : is_outlived(inventory, report);
    return is_stale ? "has an old copy of its directory" : NULL;
}

static void name_append(const struct recover_planner *planner, uint16_t node, struct buffer *text) {
    const struct configuration_node *known =
        configuration_node_find(planner->inventory->newest, node);
    if (known == NULL || known->name.size == 0)
        buffer_printf(text, "daemon %u", node);
    else
        buffer_append(text, known->name);
}

static void nodes_judge(struct recover_planner *planner) {
    const struct cluster_configuration *newest = planner->inventory->newest;
    for (uint32_t i = 0; i < newest->node_count; i++) {
        uint16_t number = newest->nodes[i].node;
        struct inventory_node *node = inventory_node_of(planner, number);
        if (node == NULL) continue;
        node->flaw = flaw_of(planner, report_of(planner, node_storage_index(number)));
        name_append(planner, number, &planner->text);
        buffer_printf(&planner->text, " %s.\n", node->flaw == NULL ? "is intact" : node->flaw);
    }
}

/* ---- choosing a replica for each shard ---- */

/* Returns the node with the newest log of the shard, or 0 if none has one. */
static uint16_t replica_choose(const struct recover_planner *planner, uint16_t shard,
                               struct log_end *log_out) {
    uint16_t chosen = 0;
    *log_out = (struct log_end){0};
    for (uint32_t i = 0; i < NODES_MAX; i++) {
        const struct register_node *report = planner->inventory->nodes[i].report;
        if (report == NULL ||
            configuration_node_find(planner->inventory->newest, report->node) == NULL)
            continue;
        if (chosen != 0 && PLANTED(RECOVER_FIRST)) break;
        struct reader stores = reader_of(report->stores);
        for (struct log_end log; registration_next_store(&stores, &log);) {
            if (log.shard != shard || log.position == 0) continue;
            if (chosen != 0 && !member_store_is_higher(&log, log_out)) continue;
            chosen = report->node;
            *log_out = log;
        }
    }
    return chosen;
}

/* The replicas of a shard that may have commits that no other replica has (RECOVER-PLAN-1). */
struct commit_holders {
    struct buffer flawed_names;
    uint32_t intact_count, flawed_count, absent_count;
};

static struct commit_holders holders_of(const struct recover_planner *planner,
                                        const struct configuration_shard *shard) {
    const struct recover_inventory *inventory = planner->inventory;
    struct commit_holders holders = {.flawed_names = buffer_of(planner->arena)};
    for (uint32_t i = 0; i < inventory->newest->node_count; i++) {
        uint16_t number = inventory->newest->nodes[i].node;
        const struct inventory_node *node = inventory_node_of(planner, number);
        if (node == NULL || inventory->newest->nodes[i].group != shard->group) continue;
        if (inventory->is_placement_current && configuration_replica_find(shard, number) == NULL)
            continue;
        holders.intact_count += node->flaw == NULL;
        if (node->flaw == NULL) continue;
        const struct register_node *report = report_of(planner, node_storage_index(number));
        holders.absent_count += report == NULL || (node->report == NULL && report->cluster_id != 0);
        if (holders.flawed_count++ > 0) buffer_printf(&holders.flawed_names, " or ");
        name_append(planner, number, &holders.flawed_names);
    }
    return holders;
}

/* Tells the operator which commits may be lost if the shard continues from `log`. */
static void shard_judge(struct recover_planner *planner, const struct configuration_shard *shard,
                        const struct log_end *log) {
    const struct commit_holders holders = holders_of(planner, shard);
    bool has_member = planner->inventory->is_placement_current && holders.intact_count > 0;
    bool is_sync = planner->inventory->newest->durability == DURABILITY_SYNC;
    if (holders.flawed_count == 0 || (has_member && is_sync)) return;
    struct buffer *losses = &planner->losses;
    planner->is_needed |= !has_member || holders.absent_count > 0;
    if (shard->shard == SHARD_SYSTEM && !has_member) /* RECOVER-PLAN-3 */
        planner->inventory->rolls_dictionary_back = !PLANTED(REVIVE_ACCOUNTS);
    buffer_printf(losses, "  shard %u: the commits after position %llu that only ", shard->shard,
                  (unsigned long long)log->position);
    buffer_append(losses, buffer_slice(&holders.flawed_names));
    buffer_printf(losses, " had. ");
    uint64_t floor = 0;
    for (uint32_t i = 0; i < shard->replica_count && planner->inventory->is_placement_current; i++)
        floor = MAX(floor, log_floor_of(planner->controller, shard, &shard->replicas[i]));
    if (floor > log->position)
        buffer_printf(losses, "At least %llu log records are certainly lost.\n",
                      (unsigned long long)(floor - log->position));
    else if (has_member)
        buffer_printf(losses,
                      "These are at most the last 10 ms, and only after a power failure.\n");
    else if (planner->inventory->is_placement_current)
        buffer_printf(losses, "No intact replica was in sync, so there probably are some.\n");
    else
        buffer_printf(losses, "There are some if it went on serving without the other replicas.\n");
}

bool recover_shard_is_empty(const struct cluster_configuration *newest,
                            const struct configuration_shard *shard) {
    const struct bucket_set owned =
        bucket_set_of_shard(newest->maps[MAP_DEFAULT].shard_of_bucket, shard->shard);
    return shard->shard != SHARD_SYSTEM && bucket_set_is_empty(&owned);
}

/* Plans to remove a shard that has no replica left and no buckets. The bucket map may be outdated,
 * so the plan warns of lost rows unless the shard was in a stage that accepts none. */
static void shard_plan_removal(struct recover_planner *planner,
                               const struct configuration_shard *shard) {
    planner->is_needed = true;
    buffer_printf(&planner->text, "Shard %u has no replica and no buckets, and is removed.\n",
                  shard->shard);
    if (shard->is_loading || shard->is_retiring) return;
    buffer_printf(
        &planner->losses,
        "  shard %u: the rows that moved to it just before it failed, if there are any.\n",
        shard->shard);
}

static bool has_other_group(const struct cluster_configuration *configuration, uint16_t group) {
    for (uint32_t i = 0; i < configuration->shard_count; i++)
        if (configuration->shards[i].group != group) return true;
    return false;
}

/* Tells the operator what can be done about a shard that has buckets, but no replica. */
static void shard_plan_lost(struct recover_planner *planner,
                            const struct configuration_shard *shard) {
    buffer_printf(&planner->text,
                  "No replica of shard %u is left. Put back a directory of one of its storage "
                  "daemons, even an old copy, or restore a backup.\n",
                  shard->shard);
    if (!has_other_group(planner->inventory->newest, shard->group)) return;
    buffer_printf(&planner->text, "  To go on without its rows, run `tessera recover --give-up ");
    name_append(planner, shard->replicas[0].node, &planner->text);
    buffer_printf(&planner->text, "` next.\n");
    buffer_printf(&planner->losses, "  shard %u: all of them. It will not serve.\n", shard->shard);
}

/* Chooses a replica for each shard. Returns false if shards have none, and the plan would not help
 * the others. */
static bool shards_plan(struct recover_planner *planner) {
    const struct cluster_configuration *newest = planner->inventory->newest;
    planner->inventory->chosen = arena_array(planner->arena, uint16_t, newest->shard_count);
    bool is_any_lost = false;
    for (uint32_t i = 0; i < newest->shard_count; i++) {
        const struct configuration_shard *shard = &newest->shards[i];
        struct log_end log;
        uint16_t chosen = planner->inventory->chosen[i] =
            replica_choose(planner, shard->shard, &log);
        if (chosen == 0 && recover_shard_is_empty(newest, shard)) {
            shard_plan_removal(planner, shard);
            continue;
        }
        if (chosen == 0) {
            shard_plan_lost(planner, shard);
            if (!has_other_group(newest, shard->group)) return false;
            is_any_lost = true;
            continue;
        }
        buffer_printf(&planner->text, "Shard %u continues from ", shard->shard);
        name_append(planner, chosen, &planner->text);
        buffer_printf(&planner->text, ", whose log ends at position %llu of term %u.\n",
                      (unsigned long long)log.position, log.term);
        shard_judge(planner, shard, &log);
    }
    return !is_any_lost || planner->is_needed;
}

static enum recover_state plan_conclude(struct recover_planner *planner) {
    struct buffer *text = &planner->text;
    if (!planner->is_needed) return RECOVER_NEEDLESS;
    if (planner->losses.size == 0) {
        buffer_printf(text, "No acknowledged commit is lost.\n");
        return RECOVER_LOSSLESS;
    }
    buffer_printf(text, "These acknowledged commits may be lost:\n");
    buffer_append(text, buffer_slice(&planner->losses));
    if (planner->inventory->newest->shard_count > 1)
        buffer_printf(
            text,
            "A lost transaction may remain in other shards. A table that a lost statement has "
            "created or altered may be unusable, and must then be dropped.\n");
    if (planner->inventory->newest->maps[MAP_DEFAULT].map_version > 1)
        buffer_printf(text, "A shard also loses the rows that have moved to it in that time.\n");
    buffer_printf(text,
                  "Shard 1 also holds definitions, accounts and AUTO_INCREMENT counters.\n"
                  "A daemon that is not intact is rebuilt, even if its files turn up later.\n");
    if (planner->inventory->rolls_dictionary_back)
        buffer_printf(text, SUSPENSION_TEXT "\nReplication channels are stopped, and preserved "
                                            "one-time events are disabled.\n");
    return RECOVER_LOSSY;
}

void recover_plan_make(struct controller *controller, struct arena *arena,
                       struct recover_inventory *inventory_out, struct recover_plan *plan_out) {
    struct recover_planner planner = {.controller = controller,
                                      .placement = &controller->state.placement,
                                      .inventory = inventory_out,
                                      .arena = arena,
                                      .text = buffer_of(arena),
                                      .losses = buffer_of(arena)};
    *inventory_out = (struct recover_inventory){0};
    *plan_out = (struct recover_plan){.state = RECOVER_IMPOSSIBLE};
    if (cluster_choose(&planner) && newest_find(&planner)) {
        nodes_judge(&planner);
        if (shards_plan(&planner)) plan_out->state = plan_conclude(&planner);
    }
    for (uint32_t i = 0; i < NODES_MAX; i++)
        plan_out->report_count += report_of(&planner, i) != NULL;
    plan_out->text = buffer_slice(&planner.text);
    /* The id is a hash of the text, so a confirmation applies only to what the operator has
     * read. */
    plan_out->id = MAX((uint32_t)hash_bytes(plan_out->text), 1u);
}
