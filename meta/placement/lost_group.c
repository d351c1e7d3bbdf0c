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

static const struct meta_node *node_named(const struct placement *placement, struct slice name) {
    for (uint32_t i = 0; i < placement->node_count; i++)
        if (slice_equal(placement->nodes[i].name, name)) return &placement->nodes[i];
    return NULL;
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
        if (!node->is_live && !member->is_connected) continue;
        const enum directory_state state = directory_state_of(controller, node);
        if (state == DIRECTORY_UNKNOWN || !node->is_live) return node;
        for (uint32_t k = 0; k < member->directory.store_count; k++)
            if (member->directory.stores[k].position != 0) return node;
        for (uint32_t k = 0; k < placement->shard_count; k++) {
            const struct configuration_replica *replica =
                configuration_replica_find(&placement->shards[k], node->node);
            if (replica != NULL && replica->incarnation == node->incarnation) return node;
        }
        /* It has started empty, but has been in sync since. */
        for (uint32_t k = 0; k < member->directory.floor_count; k++)
            if (member->directory.floors[k].incarnation == node->incarnation) return node;
    }
    return NULL;
}

bool lost_group_check(struct controller *controller, const struct placement *placement,
                      struct pending_request *pending_request) {
    const struct admin *request = &pending_request->message->admin;
    const struct meta_node *node = node_named(placement, request->name);
    if (node == NULL || node->group == 0) {
        /* A confirmation is repeated if its reply was lost (CONTROLLER-1). */
        if (node == NULL || request->number == 0)
            admin_refuse(pending_request, STATUS_NOT_FOUND,
                         "no node group has a daemon of that name. `tessera status` lists them");
        return false;
    }
    const struct meta_node *survivor = group_find_survivor(controller, placement, node->group);
    if (node->group == placement_shard(placement, SHARD_SYSTEM)->group)
        admin_refuse(pending_request, STATUS_INVALID,
                     "this group holds shard 1 with the definitions of all tables. Put back a "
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
    else
        return true;
    return false;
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

static void plan_add_table(const struct table_definition *table, struct buffer *text) {
    if ((table->options & TABLE_HIDDEN) != 0 || table_is_in_system_shard(table)) return;
    bool has_index_table = false;
    for (uint32_t i = 1; i < table->index_count; i++)
        has_index_table |= index_has_table(&table->indexes[i]);
    buffer_printf(text, "  ");
    name_append(text, table->database);
    buffer_append_byte(text, '.');
    name_append(text, table->name);
    buffer_printf(text, "%s%s\n", has_index_table ? " (needs REPAIR TABLE)" : "",
                  table->foreign_key_count > 0 ? " (rows may lose their parents)" : "");
}

static void plan_add_tables(const struct meta_state *state, struct buffer *text) {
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
        plan_add_table(meta_table_definition(tables[listed], &scratch), text);
        arena_reset(&scratch);
    }
    arena_close(&scratch);
    if (listed < count) buffer_printf(text, "  and up to %u more\n", count - listed);
}

static struct slice plan_text(const struct decision *decision, uint16_t group) {
    const struct placement *placement = &decision->proposed;
    const uint16_t *counts = bucket_map_counts(placement, decision->arena);
    struct buffer text = buffer_of(decision->arena);
    uint32_t bucket_count = 0;
    for (uint32_t i = 0; i < placement->shard_count; i++)
        if (placement->shards[i].group == group) bucket_count += counts[placement->shards[i].shard];
    buffer_printf(&text, "No running daemon has the rows of node group %u:", group);
    for (uint32_t i = 0; i < placement->node_count; i++)
        if (placement->nodes[i].group == group)
            buffer_printf(&text, " %s", arena_text(text.arena, placement->nodes[i].name));
    buffer_printf(
        &text, ".\nThese tables lose their rows in %u of %u buckets, about %u%% of each:\n",
        bucket_count, BUCKET_COUNT, (bucket_count * 100 + BUCKET_COUNT / 2) / BUCKET_COUNT);
    plan_add_tables(decision->state, &text);
    buffer_printf(
        &text,
        "Definitions, accounts and fully replicated tables lose nothing.\n"
        "A table that needs REPAIR TABLE can be read, but refuses new rows until then.\n"
        "Open transactions are rolled back, as may be prepared ones that used the group.\n"
        "The daemons become spares. Their files are not used, even if they turn up later.\n");
    if (binlog_is_on(&placement->binlog))
        buffer_printf(&text, "The binlog begins anew, so its consumers need a new copy.\n");
    return buffer_slice(&text);
}

/* ---- the decision ---- */

/* Divides the buckets of removed shards among the others, in runs that keep the map short. */
static void buckets_reassign(struct decision *decision) {
    struct placement *proposed = &decision->proposed;
    struct configuration_map *map = &proposed->maps[MAP_DEFAULT];
    uint16_t *heirs = arena_array(decision->arena, uint16_t, proposed->shard_count);
    uint16_t *owners = arena_array(decision->arena, uint16_t, BUCKET_COUNT);
    uint16_t *wanted = arena_array(decision->arena, uint16_t, BUCKET_COUNT);
    uint32_t heir_count = 0, lost_count = 0;
    for (uint32_t i = 0; i < proposed->shard_count; i++) {
        const struct configuration_shard *shard = &proposed->shards[i];
        if (shard->shard == SHARD_SYSTEM ||
            (configuration_shard_stage(shard) == 0 && shard_has_live_primary(proposed, shard)))
            heirs[heir_count++] = shard->shard;
    }
    for (uint32_t bucket = 0; bucket < BUCKET_COUNT; bucket++)
        lost_count += placement_shard(proposed, map->shard_of_bucket[bucket]) == NULL;
    for (uint32_t bucket = 0, given = 0; bucket < BUCKET_COUNT; bucket++) {
        owners[bucket] = map->shard_of_bucket[bucket];
        if (placement_shard(proposed, owners[bucket]) == NULL)
            owners[bucket] = heirs[given++ * heir_count / MAX(lost_count, 1u)];
        /* A rebuilt placement may know of a shard that still has old rows of the bucket. */
        const bool has_claim = proposed->is_repair_due && proposed->wanted != NULL &&
                               placement_shard(proposed, proposed->wanted[bucket]) != NULL;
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

static void group_give_up(struct controller *controller, struct decision *decision,
                          uint16_t group) {
    struct placement *proposed = &decision->proposed;
    for (uint32_t i = proposed->shard_count; i-- > 0;)
        if (proposed->shards[i].group == group)
            decision_remove_shard(decision, proposed->shards[i].shard);
    buckets_reassign(decision);
    proposed->intact_table_id_min = decision->next_table_id; /* LOST-GROUP-2 */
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
                       struct pending_request *pending_request) {
    const struct admin *request = &pending_request->message->admin;
    const uint16_t group = node_named(&decision->proposed, request->name)->group;
    const struct slice text = plan_text(decision, group);
    const uint64_t id = hash_bytes(text) | 1; /* RECOVER-PLAN-2 */
    if (request->number == 0) {
        struct buffer payload = buffer_of(&pending_request->pending_request_arena);
        pack_u64(&payload, id);
        buffer_append(&payload, text);
        pending_request->payload = buffer_slice(&payload);
    } else if (request->number == id) {
        group_give_up(controller, decision, group);
    } else {
        admin_refuse(pending_request, STATUS_INVALID,
                     "the cluster has changed since the plan was made. Run the command again");
    }
}
