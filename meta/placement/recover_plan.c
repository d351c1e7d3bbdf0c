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
 */
#include "base/hash.h"
#include "meta/core/context.h"
#include "meta/core/placement_store.h"
#include "meta/core/request.h"
#include "meta/member/registration.h"
#include "meta/placement/recover.h"
#include "wire/bucket_set.h"

struct planner {
    struct controller *controller;
    const struct placement *placement;
    struct survey *survey;
    struct arena *arena;
    struct buffer text, losses;
    bool is_needed;
};

static const struct register_node *report_of(const struct planner *planner, uint32_t index) {
    const struct pending_request *report = planner->controller->recover->reports[index];
    return report == NULL ? NULL : &report->message->register_node;
}

static struct survey_node *survey_node_of(const struct planner *planner, uint16_t node) {
    uint32_t index = node_storage_index(node);
    return index < NODES_MAX ? &planner->survey->nodes[index] : NULL;
}

/* ---- the cluster and its shape ---- */

/* Finds out which cluster is to be recovered. Returns false after saying why that is unclear. */
static bool cluster_choose(struct planner *planner) {
    uint64_t own_id = planner->placement->dictionary_id, found_id = 0;
    bool is_mixed = false;
    for (uint32_t i = 0; i < NODES_MAX; i++) {
        const struct register_node *report = report_of(planner, i);
        if (report == NULL || report->cluster_id == 0) continue;
        is_mixed |= found_id != 0 && found_id != report->cluster_id;
        if (found_id == 0 || report->cluster_id == own_id) found_id = report->cluster_id;
    }
    planner->survey->cluster_id = found_id;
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

/* Notes the numbers in a configuration, and returns it. Returns NULL if it cannot be decoded. */
static const struct cluster_configuration *configuration_note(struct planner *planner,
                                                              struct slice bytes) {
    struct survey *survey = planner->survey;
    struct cluster_configuration *found;
    if (configuration_read(bytes, planner->arena, &found) != STATUS_OK) return NULL;
    survey->revision_max = MAX(survey->revision_max, found->revision);
    for (uint32_t i = 0; i < found->node_count; i++)
        survey->incarnation_max = MAX(survey->incarnation_max, found->nodes[i].incarnation);
    for (uint32_t i = 0; i < found->shard_count; i++)
        survey->term_max = MAX(survey->term_max, found->shards[i].term);
    bool fits = found->map_count == META_MAPS && found->shard_count > 0 &&
                found->shard_id_max <= SHARDS_TOTAL_MAX && found->ended_count <= META_ENDED_MAX &&
                found->node_count < META_NODES_STORED_MAX && found->replicas_wanted > 0;
    return fits ? found : NULL;
}

static void report_note(struct planner *planner, const struct register_node *report) {
    struct survey *survey = planner->survey;
    survey->revision_max = MAX(survey->revision_max, report->seen_revision);
    survey->incarnation_max = MAX(survey->incarnation_max, report->recorded_incarnation);
    survey->timestamp_max = MAX(survey->timestamp_max, report->timestamp_max);
    survey->table_id_max = MAX(survey->table_id_max, report->table_id_max);
    struct reader stores = reader_of(report->stores);
    for (struct member_store store; registration_next_store(&stores, &store);)
        survey->term_max = MAX(survey->term_max, store.term);
    const struct cluster_configuration *found = configuration_note(planner, report->configuration);
    if (found != NULL && (survey->shape == NULL || found->revision > survey->shape->revision))
        survey->shape = found;
    if (verdict_is_ahead(planner->placement, report)) survey->is_placement_current = false;
}

/* Finds the newest configuration. Returns false after saying that there is none. */
static bool shape_find(struct planner *planner) {
    struct survey *survey = planner->survey;
    bool is_own = planner->placement->dictionary_id == survey->cluster_id;
    survey->is_placement_current = is_own;
    for (uint32_t i = 0; i < NODES_MAX; i++) {
        const struct register_node *report = report_of(planner, i);
        if (report == NULL || (report->cluster_id != survey->cluster_id)) continue;
        survey->nodes[i].report = report;
        report_note(planner, report);
    }
    if (is_own) {
        const struct cluster_configuration *stored =
            configuration_note(planner, placement_encode(planner->placement, planner->arena));
        if (survey->is_placement_current || survey->shape == NULL) survey->shape = stored;
    }
    const char *state = is_own ? "is an old copy" : "is lost";
    buffer_printf(&planner->text, "The %s %s.\n",
                  placement_store_is_shared(planner->controller) ? "placement in etcd"
                                                                 : "controller's meta.sqlite",
                  survey->is_placement_current ? "is up to date" : state);
    planner->is_needed = !survey->is_placement_current;
    if (survey->shape == NULL)
        buffer_printf(&planner->text, "No directory holds a configuration. Restore a backup.\n");
    return survey->shape != NULL;
}

/* ---- nodes ---- */

/* Returns whether the newest configuration has a later incarnation of the node in sync. */
static bool is_outlived(const struct survey *survey, const struct register_node *report) {
    for (uint32_t i = 0; i < survey->shape->shard_count; i++) {
        const struct configuration_replica *replica =
            configuration_replica_find(&survey->shape->shards[i], report->node);
        if (replica != NULL && replica->incarnation > report->recorded_incarnation) return true;
    }
    return false;
}

static const char *flaw_of(const struct planner *planner, const struct register_node *report) {
    const struct survey *survey = planner->survey;
    if (report == NULL) return "does not run";
    if (report->is_damaged) return "has a damaged directory";
    if (report->cluster_id == 0 && report->seen_revision == 0) return "has an empty directory";
    if (report->cluster_id != survey->cluster_id) return "has no directory of this cluster";
    bool is_stale =
        survey->is_placement_current
            ? verdict_classify(planner->controller, planner->placement, report) == DIRECTORY_STALE
            : is_outlived(survey, report);
    return is_stale ? "has an old copy of its directory" : NULL;
}

static void name_append(const struct planner *planner, uint16_t node, struct buffer *text) {
    const struct configuration_node *known = configuration_node_find(planner->survey->shape, node);
    if (known == NULL || known->name.size == 0)
        buffer_printf(text, "node %u", node);
    else
        buffer_append(text, known->name);
}

static void nodes_judge(struct planner *planner) {
    const struct cluster_configuration *shape = planner->survey->shape;
    for (uint32_t i = 0; i < shape->node_count; i++) {
        uint16_t number = shape->nodes[i].node;
        struct survey_node *node = survey_node_of(planner, number);
        if (node == NULL) continue;
        node->flaw = flaw_of(planner, report_of(planner, node_storage_index(number)));
        name_append(planner, number, &planner->text);
        buffer_printf(&planner->text, " %s.\n", node->flaw == NULL ? "is intact" : node->flaw);
    }
}

/* ---- shards ---- */

/* Returns the node with the newest log of the shard, or 0 if none has one. */
static uint16_t replica_choose(const struct planner *planner, uint16_t shard,
                               struct member_store *log_out) {
    uint16_t chosen = 0;
    *log_out = (struct member_store){0};
    for (uint32_t i = 0; i < NODES_MAX; i++) {
        const struct register_node *report = planner->survey->nodes[i].report;
        if (report == NULL || configuration_node_find(planner->survey->shape, report->node) == NULL)
            continue;
        if (chosen != 0 && planner->controller->options.fault == CONTROLLER_RECOVERS_FIRST) break;
        struct reader stores = reader_of(report->stores);
        for (struct member_store log; registration_next_store(&stores, &log);) {
            if (log.shard != shard || log.position == 0) continue;
            if (chosen != 0 && !member_store_is_higher(&log, log_out)) continue;
            chosen = report->node;
            *log_out = log;
        }
    }
    return chosen;
}

/* The replicas of a shard that may have commits that no other replica has (RECOVER-PLAN-1). */
struct holders {
    struct buffer flawed_names;
    uint32_t intact_count, flawed_count, absent_count;
};

static struct holders holders_of(const struct planner *planner,
                                 const struct configuration_shard *shard) {
    const struct survey *survey = planner->survey;
    struct holders holders = {.flawed_names = buffer_of(planner->arena)};
    for (uint32_t i = 0; i < survey->shape->node_count; i++) {
        uint16_t number = survey->shape->nodes[i].node;
        const struct survey_node *node = survey_node_of(planner, number);
        if (node == NULL || survey->shape->nodes[i].group != shard->group) continue;
        if (survey->is_placement_current && configuration_replica_find(shard, number) == NULL)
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

/* Says what continuing from `log` may lose, if anything. */
static void shard_judge(struct planner *planner, const struct configuration_shard *shard,
                        const struct member_store *log) {
    const struct holders holders = holders_of(planner, shard);
    bool has_member = planner->survey->is_placement_current && holders.intact_count > 0;
    bool is_sync = planner->survey->shape->durability == DURABILITY_SYNC;
    if (holders.flawed_count == 0 || (has_member && is_sync)) return;
    struct buffer *losses = &planner->losses;
    planner->is_needed |= !has_member || holders.absent_count > 0;
    buffer_printf(losses, "  shard %u: the commits after position %llu that only ", shard->shard,
                  (unsigned long long)log->position);
    buffer_append(losses, buffer_slice(&holders.flawed_names));
    buffer_printf(losses, " had. ");
    uint64_t floor = 0;
    for (uint32_t i = 0; i < shard->replica_count && planner->survey->is_placement_current; i++)
        floor = MAX(floor, log_floor_of(planner->controller, shard, &shard->replicas[i]));
    if (floor > log->position)
        buffer_printf(losses, "At least %llu log records are certainly lost.\n",
                      (unsigned long long)(floor - log->position));
    else if (has_member)
        buffer_printf(losses,
                      "These are at most the last 10 ms, and only after a power failure.\n");
    else if (planner->survey->is_placement_current)
        buffer_printf(losses, "No intact replica was in sync, so there probably are some.\n");
    else
        buffer_printf(losses, "There are some if it went on serving without the other replicas.\n");
}

/* Returns whether the shard has not got its first bucket yet, or has given its last one away. */
static bool shard_is_empty(const struct cluster_configuration *shape,
                           const struct configuration_shard *shard) {
    const struct bucket_set owned =
        bucket_set_of_shard(shape->maps[MAP_DEFAULT].shard_of_bucket, shard->shard);
    return shard->shard != SHARD_SYSTEM && shape->format_level >= FORMAT_LEVEL_ELASTIC &&
           bucket_set_is_empty(&owned);
}

/* Plans to go on without an empty shard. The map may lag behind its log (RECOVER-5), so it is only
 * certain to have no rows if it could not take any. */
static void shard_plan_removal(struct planner *planner, const struct configuration_shard *shard) {
    planner->is_needed = true;
    buffer_printf(&planner->text, "Shard %u has no replica and no buckets, and is removed.\n",
                  shard->shard);
    if (shard->is_loading || shard->is_retiring) return;
    buffer_printf(
        &planner->losses,
        "  shard %u: the rows that moved to it just before it failed, if there are any.\n",
        shard->shard);
}

/* Chooses a replica for each shard. Returns false after naming a shard that has none. */
static bool shards_plan(struct planner *planner) {
    const struct cluster_configuration *shape = planner->survey->shape;
    planner->survey->chosen = arena_array(planner->arena, uint16_t, shape->shard_count);
    for (uint32_t i = 0; i < shape->shard_count; i++) {
        const struct configuration_shard *shard = &shape->shards[i];
        struct member_store log;
        uint16_t chosen = planner->survey->chosen[i] = replica_choose(planner, shard->shard, &log);
        if (chosen == 0 && shard_is_empty(shape, shard)) {
            shard_plan_removal(planner, shard);
            continue;
        }
        if (chosen == 0) {
            buffer_printf(&planner->text,
                          "No replica of shard %u is left. Put back a directory of one of its "
                          "storage daemons, even an old copy, or restore a backup.\n",
                          shard->shard);
            return false;
        }
        buffer_printf(&planner->text, "Shard %u continues from ", shard->shard);
        name_append(planner, chosen, &planner->text);
        buffer_printf(&planner->text, ", whose log ends at position %llu of term %u.\n",
                      (unsigned long long)log.position, log.term);
        shard_judge(planner, shard, &log);
    }
    return true;
}

static enum recover_state plan_conclude(struct planner *planner) {
    struct buffer *text = &planner->text;
    if (!planner->is_needed) return RECOVER_NEEDLESS;
    if (planner->losses.size == 0) {
        buffer_printf(text, "No acknowledged commit is lost.\n");
        return RECOVER_LOSSLESS;
    }
    buffer_printf(text, "These acknowledged commits may be lost:\n");
    buffer_append(text, buffer_slice(&planner->losses));
    if (planner->survey->shape->shard_count > 1)
        buffer_printf(
            text,
            "A lost transaction may remain in other shards. A table that a lost statement has "
            "created or altered may be unusable, and must then be dropped.\n");
    if (planner->survey->shape->maps[MAP_DEFAULT].map_version > 1)
        buffer_printf(text, "A shard also loses the rows that have moved to it in that time.\n");
    buffer_printf(text,
                  "Shard 1 also holds definitions, accounts and AUTO_INCREMENT counters.\n"
                  "A daemon that is not intact is rebuilt, even if its files turn up later.\n");
    return RECOVER_LOSSY;
}

void recover_plan_make(struct controller *controller, struct arena *arena,
                       struct survey *survey_out, struct recover_plan *plan_out) {
    struct planner planner = {.controller = controller,
                              .placement = &controller->state.placement,
                              .survey = survey_out,
                              .arena = arena,
                              .text = buffer_of(arena),
                              .losses = buffer_of(arena)};
    *survey_out = (struct survey){0};
    *plan_out = (struct recover_plan){.state = RECOVER_IMPOSSIBLE};
    if (cluster_choose(&planner) && shape_find(&planner)) {
        nodes_judge(&planner);
        if (shards_plan(&planner)) plan_out->state = plan_conclude(&planner);
    }
    for (uint32_t i = 0; i < NODES_MAX; i++)
        plan_out->report_count += report_of(&planner, i) != NULL;
    plan_out->text = buffer_slice(&planner.text);
    plan_out->id = MAX((uint32_t)hash_bytes(plan_out->text), 1u); /* RECOVER-PLAN-2 */
}
