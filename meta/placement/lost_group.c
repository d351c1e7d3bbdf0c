/* lost_group.c: plans and decides the removal of a lost node group. lost_group.h has the
 * invariants. */
#include "meta/placement/lost_group.h"

#include <stdlib.h>

#include "base/hash.h"
#include "meta/core/context.h"
#include "meta/core/request.h"
#include "meta/member/membership.h"
#include "meta/placement/binlog.h"
#include "meta/placement/bucket_map.h"

/* The list of tables ends here, so that the plan fits into a message. */
#define PLAN_BYTES_MAX (4 * MIB)
/* The shards may have tables that a lagging copy of the dictionary lacks. */
#define TABLE_ID_GAP 65536

static const struct meta_node *node_named(const struct placement *placement, struct slice name) {
    for (uint32_t i = 0; i < placement->node_count; i++)
        if (slice_equal(placement->nodes[i].name, name)) return &placement->nodes[i];
    return NULL;
}

/* Returns false only if the node's last process has reported a directory without rows, and has not
 * been given any since. */
static bool node_may_have_rows(struct controller *controller, const struct placement *placement,
                               const struct meta_node *node) {
    const struct member *member = member_of(controller, node->node);
    if (member == NULL || directory_state_of(controller, node) == DIRECTORY_UNKNOWN) return true;
    for (uint32_t i = 0; i < member->directory.store_count; i++)
        if (member->directory.stores[i].position != 0) return true;
    for (uint32_t i = 0; i < placement->shard_count; i++) {
        const struct configuration_replica *replica =
            configuration_replica_find(&placement->shards[i], node->node);
        if (replica != NULL && replica->incarnation == node->incarnation) return true;
    }
    /* It has started empty, but has been in sync since. */
    for (uint32_t i = 0; i < member->directory.floor_count; i++)
        if (member->directory.floors[i].incarnation == node->incarnation) return true;
    return false;
}

/* Returns a member that runs, and that has rows or is still reading its files, or NULL. */
static const struct meta_node *group_find_survivor(struct controller *controller,
                                                   const struct placement *placement,
                                                   uint16_t group) {
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        if (node->group != group) continue;
        const struct member *member = member_of(controller, node->node);
        if (member == NULL) return node;
        if (node->is_live ? node_may_have_rows(controller, placement, node) : member->is_connected)
            return node;
    }
    return NULL;
}

static bool group_has_system_shard(const struct placement *placement, uint16_t group) {
    return placement_shard(placement, SHARD_SYSTEM)->group == group;
}

static uint32_t group_shard_count(const struct placement *placement, uint16_t group) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < placement->shard_count; i++)
        count += placement->shards[i].group == group;
    return count;
}

/* Returns a serving shard whose replicas can also hold a new system shard, or NULL. */
static const struct configuration_shard *system_neighbor_find(const struct placement *placement) {
    for (uint32_t i = 0; i < placement->shard_count; i++) {
        const struct configuration_shard *shard = &placement->shards[i];
        if (!shard->is_loading && !shard->is_retiring && shard_has_live_primary(placement, shard) &&
            group_shard_count(placement, shard->group) < SHARDS_MAX)
            return shard;
    }
    return NULL;
}

uint16_t lost_group_check(struct controller *controller, const struct placement *placement,
                          struct pending_request *pending_request) {
    const struct admin *request = &pending_request->message->admin;
    const struct meta_node *node = node_named(placement, request->name);
    if (node == NULL || node->group == 0) {
        /* A confirmation is repeated if its reply was lost (CONTROLLER-1). */
        if (node == NULL || request->number == 0)
            admin_refuse(pending_request, STATUS_NOT_FOUND,
                         "no node group has a daemon of that name. `tessera status` lists them");
        return 0;
    }
    const struct meta_node *survivor = group_find_survivor(controller, placement, node->group);
    if (group_shard_count(placement, node->group) == placement->shard_count)
        admin_refuse(pending_request, STATUS_INVALID,
                     "this is the only node group. Put back a "
                     "directory of one of its daemons, even an old copy, and run `tessera recover` "
                     "without --give-up. Otherwise restore a backup");
    else if (survivor != NULL)
        admin_refuse(
            pending_request, STATUS_DUPLICATE,
            "%s is running, and may have the group's rows. If its shards do not serve, run "
            "`tessera recover` without --give-up",
            arena_text(&pending_request->pending_request_arena, survivor->name));
    /* A bucket in the middle of a cut-over has no owner, and would be assigned as an empty one. */
    else if (controller->bucket_orders->count > 0)
        admin_refuse(pending_request, STATUS_UNAVAILABLE,
                     "buckets are moving between other groups. `tessera scale --pause` stops that");
    else if (group_has_system_shard(placement, node->group) &&
             system_neighbor_find(placement) == NULL)
        admin_refuse(pending_request, STATUS_UNAVAILABLE,
                     "no running node group can take shard 1 as a further shard. Start all "
                     "remaining hosts, or restore a backup");
    else
        return node->group;
    return 0;
}

/* ---- the plan ---- */

static int compare_tables(const void *left, const void *right) {
    return slice_compare((*(const struct meta_table *const *)left)->key,
                         (*(const struct meta_table *const *)right)->key);
}

/* Appends a name with a question mark for each control character, since it reaches a terminal. */
static void name_append(struct buffer *text, struct slice name) {
    for (size_t i = 0; i < name.size; i++)
        buffer_append_byte(text, name.data[i] < ' ' ? '?' : name.data[i]);
}

static void plan_add_table(const struct table_definition *table, uint32_t map,
                           struct buffer *text) {
    if ((table->options & TABLE_HIDDEN) != 0 ||
        table_is_in_system_shard(table) != (map == MAP_SYSTEM))
        return;
    bool has_index_table = false;
    for (uint32_t i = 1; i < table->index_count && map == MAP_DEFAULT; i++)
        has_index_table |= index_has_table(&table->indexes[i]);
    buffer_printf(text, "  ");
    name_append(text, table->database);
    buffer_append_byte(text, '.');
    name_append(text, table->name);
    buffer_printf(
        text, "%s%s\n", has_index_table ? " (needs REPAIR TABLE)" : "",
        table->foreign_key_count > 0 && map == MAP_DEFAULT ? " (rows may lose their parents)" : "");
}

/* Lists the tables that use this bucket map. */
static void plan_add_tables(const struct meta_state *state, uint32_t map, struct buffer *text) {
    const struct map *by_id = &state->dictionary.tables;
    const struct meta_table **tables =
        arena_array(text->arena, const struct meta_table *, by_id->count + 1);
    uint64_t cursor = 0;
    uint32_t count = 0, listed = 0;
    while ((tables[count] = map_next(by_id, &cursor, NULL)) != NULL) count++;
    qsort(tables, count, sizeof(const struct meta_table *), compare_tables);
    struct arena scratch;
    arena_open(&scratch, state->source, 0);
    for (; listed < count && text->size < PLAN_BYTES_MAX; listed++) {
        plan_add_table(meta_table_definition(tables[listed], &scratch), map, text);
        arena_reset(&scratch);
    }
    arena_close(&scratch);
    if (listed < count) buffer_printf(text, "  and up to %u more\n", count - listed);
}

static void plan_add_system_tables(const struct meta_state *state, struct buffer *text) {
    buffer_printf(text,
                  "The group holds shard 1, so fully replicated tables and the stored tables of "
                  "`mysql` lose ALL their rows.\n");
    plan_add_tables(state, MAP_SYSTEM, text);
    buffer_printf(
        text, "Only shard 1 stores these rows. The caches of SQL daemons cannot restore them.\n");
}

static void plan_add_system_shard(enum definitions_age age, struct buffer *text) {
    buffer_printf(
        text,
        "AUTO_INCREMENT continues after the largest surviving value of each table.\n"
        "Replication channels are stopped, and preserved one-time events are disabled.\n%s\n",
        age == DEFINITIONS_CURRENT
            ? "Definitions and accounts lose nothing."
            : "WARNING: definitions, passwords and privileges may lack the latest changes. Start "
              "all remaining hosts first.\n" SUSPENSION_TEXT);
}

/* Returns the names of the members that may still have rows, with commas between them. After
 * lost_group_check, none of these runs (LOST-GROUP-7). */
static struct slice members_unheard(struct controller *controller,
                                    const struct placement *placement, uint16_t group,
                                    struct arena *arena) {
    struct buffer names = buffer_of(arena);
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        if (node->group != group || !node_may_have_rows(controller, placement, node)) continue;
        if (names.size > 0) buffer_append_byte(&names, ',');
        buffer_append(&names, node->name);
    }
    return buffer_slice(&names);
}

static void plan_add_members(struct controller *controller, const struct placement *placement,
                             uint16_t group, struct buffer *text) {
    buffer_printf(text, "No running daemon has the rows of node group %u.\n", group);
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        if (node->group != group) continue;
        buffer_append(text, node->name);
        if (node->host.size > 0)
            buffer_printf(text, " on the host %s", arena_text(text->arena, node->host));
        const char *state = "has started without them";
        if (node_may_have_rows(controller, placement, node))
            state = "does not run, so ITS FILES MAY BE INTACT";
        else if (directory_state_of(controller, node) == DIRECTORY_DAMAGED)
            state = "has a damaged directory, whose other FILES MAY BE INTACT";
        buffer_printf(text, " %s.\n", state);
    }
}

static struct slice plan_text(struct controller *controller, const struct decision *decision,
                              uint16_t group, enum definitions_age age) {
    const struct placement *placement = &decision->proposed;
    const uint16_t *counts = bucket_map_counts(placement, decision->arena);
    struct buffer text = buffer_of(decision->arena);
    uint32_t bucket_count = 0;
    for (uint32_t i = 0; i < placement->shard_count; i++)
        if (placement->shards[i].group == group) bucket_count += counts[placement->shards[i].shard];
    plan_add_members(controller, placement, group, &text);
    /* This list comes first, so that the limit on the plan's size cannot hide a total loss. */
    if (group_has_system_shard(placement, group)) plan_add_system_tables(decision->state, &text);
    buffer_printf(&text, "These tables lose their rows in %u of %u buckets, about %u%% of each:\n",
                  bucket_count, BUCKET_COUNT,
                  (bucket_count * 100 + BUCKET_COUNT / 2) / BUCKET_COUNT);
    plan_add_tables(decision->state, MAP_DEFAULT, &text);
    if (group_has_system_shard(placement, group))
        plan_add_system_shard(age, &text);
    else
        buffer_printf(&text, "Definitions, accounts and fully replicated tables lose nothing.\n");
    buffer_printf(
        &text,
        "A table that needs REPAIR TABLE can be read, but refuses new rows until then.\n"
        "Open transactions are rolled back, as may be prepared ones that used the group.\n"
        "The daemons become spares. Their files are not used, even if they turn up later.\n");
    if (binlog_is_on(&placement->binlog))
        buffer_printf(&text, "The binlog begins anew, so its consumers need a new copy. Its "
                             "present files are deleted, although they may have lost rows.\n");
    return buffer_slice(&text);
}

/* ---- the decision ---- */

static bool shard_may_own(const struct placement *placement, uint16_t id) {
    const struct configuration_shard *shard = placement_shard(placement, id);
    return shard != NULL && !shard->is_loading;
}

/* Divides the buckets of lost shards among the others, in runs that keep the map short. */
static void buckets_reassign(struct decision *decision) {
    struct placement *proposed = &decision->proposed;
    struct configuration_map *map = &proposed->maps[MAP_DEFAULT];
    uint16_t *heirs = arena_array(decision->arena, uint16_t, proposed->shard_count);
    uint16_t *owners = arena_array(decision->arena, uint16_t, BUCKET_COUNT);
    uint16_t *wanted = arena_array(decision->arena, uint16_t, BUCKET_COUNT);
    uint32_t heir_count = 0, lost_count = 0;
    for (uint32_t i = 0; i < proposed->shard_count; i++) {
        const struct configuration_shard *shard = &proposed->shards[i];
        if (configuration_shard_stage(shard) == 0 &&
            (group_has_system_shard(proposed, shard->group) ||
             shard_has_live_primary(proposed, shard)))
            heirs[heir_count++] = shard->shard;
    }
    for (uint32_t bucket = 0; bucket < BUCKET_COUNT; bucket++)
        lost_count += !shard_may_own(proposed, map->shard_of_bucket[bucket]);
    for (uint32_t bucket = 0, given = 0; bucket < BUCKET_COUNT; bucket++) {
        owners[bucket] = map->shard_of_bucket[bucket];
        if (!shard_may_own(proposed, owners[bucket]))
            owners[bucket] = heirs[given++ * heir_count / MAX(lost_count, 1u)];
        /* A rebuilt placement may know of a shard that still has old rows of the bucket. */
        const bool has_claim = proposed->is_repair_due && proposed->wanted != NULL &&
                               shard_may_own(proposed, proposed->wanted[bucket]);
        wanted[bucket] = has_claim ? proposed->wanted[bucket] : owners[bucket];
    }
    for (uint32_t i = 0; i < heir_count; i++) {
        struct configuration_shard *heir = proposed_shard(decision, heirs[i]);
        heir->ownership_version = OWNERSHIP_UNSURE; /* BUCKET-MAP-1 */
        decision_put_shard(decision, heir);
    }
    *map = (struct configuration_map){map->map_version + 1, owners};
    proposed->wanted = wanted;
    proposed->is_repair_due = proposed->is_plan_due = true;
    decision_put_map(decision, MAP_DEFAULT);
    decision_put_wanted(decision);
}

static void member_release(struct controller *controller, struct decision *decision,
                           struct meta_node *node) {
    node->group = 0;
    node->is_displaced = false;
    if (!node->is_live) { /* LOST-GROUP-4 */
        node->incarnation = node->recorded_incarnation = ++decision->proposed.incarnation_last;
        node->nonce = node->recorded_nonce = 0;
    }
    decision_put_node(decision, node);
    log_floors_forget_node(controller, node->node);
}

/* LOST-GROUP-6 */
static void system_shard_replace(struct controller *controller, struct decision *decision) {
    struct placement *proposed = &decision->proposed;
    struct configuration_shard *system = proposed_shard(decision, SHARD_SYSTEM);
    const uint32_t term = system->term + 1;
    *system = *system_neighbor_find(proposed);
    system->shard = SHARD_SYSTEM;
    system->term = term;
    system->ownership_version = OWNERSHIP_UNSURE;
    system->is_loading = 1;
    for (uint32_t i = 0; i < proposed->shard_count; i++) {
        if (proposed->shards[i].group != system->group) continue;
        proposed->shards[i].is_draining = 0; /* The system shard's group is never dissolved. */
        decision_put_shard(decision, &proposed->shards[i]);
    }
    log_floors_forget_shard(controller, SHARD_SYSTEM);
    bucket_map_forget_report(controller, SHARD_SYSTEM);
    proposed->table_id_floor =
        MAX(proposed->table_id_floor, proposed->intact_table_id_min) + TABLE_ID_GAP;
    proposed->intact_table_id_min = proposed->table_id_floor + 1;
}

static void group_give_up(struct controller *controller, struct decision *decision,
                          uint16_t group) {
    struct placement *proposed = &decision->proposed;
    proposed->intact_table_id_min = controller->state.dictionary.next_table_id; /* LOST-GROUP-2 */
    if (group_has_system_shard(proposed, group)) system_shard_replace(controller, decision);
    for (uint32_t i = proposed->shard_count; i-- > 0;)
        if (proposed->shards[i].group == group)
            decision_remove_shard(decision, proposed->shards[i].shard);
    buckets_reassign(decision);
    decision_put_rebalance(decision);
    for (uint32_t i = 0; i < proposed->node_count; i++) {
        struct meta_node *node = &proposed->nodes[i];
        if (node->group == group) member_release(controller, decision, node);
        if (node->role != ROLE_SQL || !node->is_live) continue;
        node->is_live = false; /* LOST-GROUP-3 */
        decision_put_node(decision, node);
        decision_end_incarnation(decision, node->incarnation);
    }
    binlog_rebuild(controller, decision, &proposed->binlog);
}

void lost_group_decide(struct controller *controller, struct decision *decision,
                       struct pending_request *pending_request, enum definitions_age age) {
    const struct admin *request = &pending_request->message->admin;
    const uint16_t group = node_named(&decision->proposed, request->name)->group;
    const struct slice text = plan_text(controller, decision, group, age);
    const uint64_t id = hash_bytes(text) | 1; /* RECOVER-PLAN-2 */
    if (request->number == 0) {
        struct buffer payload = buffer_of(&pending_request->pending_request_arena);
        pack_u64(&payload, id);
        const struct slice unheard =
            members_unheard(controller, &decision->proposed, group, decision->arena);
        pack_u32(&payload, (uint32_t)unheard.size);
        buffer_append(&payload, unheard);
        buffer_append(&payload, text);
        pending_request->payload = buffer_slice(&payload);
    } else if (request->number == id) {
        group_give_up(controller, decision, group);
    } else {
        admin_refuse(pending_request, STATUS_INVALID,
                     "the cluster has changed since the plan was made. Run the command again");
    }
}
