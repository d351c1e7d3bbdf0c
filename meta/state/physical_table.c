/* physical_table.c: creates, alters and drops the physical tables of a table definition.
 *
 * The shards store one physical table for each partition, and one index table for each UNIQUE or
 * GLOBAL index of each partition (row/table/table_physical.c).
 *
 *   (PHYSICAL-TABLE-1) Each physical table has its own id, which is never reused. An id that a new
 *       definition lacks is dropped, and an id that is new is created. So adding or dropping a
 *       partition does not touch the rows of the others.
 *   (PHYSICAL-TABLE-2) New physical tables are created before existing ones are altered. A shard
 *       that runs out of memory for a new table has then altered nothing.
 *   (PHYSICAL-TABLE-3) A change that only adds or drops partitions leaves the definitions of the
 *       other partitions in the shards unchanged. This works because a shard accepts requests with
 *       a later schema version than its own.
 *   (PHYSICAL-TABLE-4) The shards get a definition before it is published, and a rollback needs the
 *       values of the columns that it drops. So they get it marked as provisional, and the decision
 *       that publishes it schedules the SCHEMA_RECLAIM that removes the mark (V8).
 *   (PHYSICAL-TABLE-5) A backup or the history defers that SCHEMA_RECLAIM (B1, H5). The table's
 *       later definitions are then provisional too, and each schedules it again when published.
 */
#include <stdlib.h>

#include "meta/state/physical_table.h"
#include "row/table/partition.h"
#include "row/text/collation.h"
#include "wire/past_level.h"

/* The most bytes of definitions that a shard may hold for one table. */
#define PHYSICAL_BYTES_MAX (256 * MIB)

/* ---- assigning ids ---- */

static const struct partition_definition *partition_by_id(const struct table_definition *definition,
                                                          uint64_t table_id) {
    const struct partitioning *partitioning = definition == NULL ? NULL : definition->partitioning;
    for (uint32_t i = 0; partitioning != NULL && table_id != 0 && i < partitioning->count; i++)
        if (partitioning->items[i].table_id == table_id) return &partitioning->items[i];
    return NULL;
}

/* Returns the id of the internal table that enforces a unique index in a partition of the
 * definition `before`, or 0 if there is none. */
static uint64_t index_table_id_in(const struct table_definition *before,
                                  const struct partition_definition *partition, uint32_t index_id) {
    if (partition == NULL || partition->index_table_ids == NULL) return 0;
    for (uint32_t i = 1; i < before->index_count; i++)
        if (before->indexes[i].id == index_id) return partition->index_table_ids[i];
    return 0;
}

static void partition_assign_ids(struct decision *decision,
                                 const struct table_definition *definition,
                                 const struct table_definition *before,
                                 struct partition_definition *partition) {
    const struct partition_definition *same = partition_by_id(before, partition->table_id);
    uint64_t *index_tables = arena_array(decision->arena, uint64_t, definition->index_count);
    if (same == NULL) partition->table_id = decision_next_table_id(decision);
    for (uint32_t i = 0; i < definition->index_count; i++) {
        const struct index_definition *index = &definition->indexes[i];
        index_tables[i] = 0;
        if (!index_has_table(index)) continue;
        index_tables[i] = index_table_id_in(before, same, index->id);
        if (index_tables[i] == 0) index_tables[i] = decision_next_table_id(decision);
    }
    partition->index_table_ids = index_tables;
}

struct partition_definition *physical_own_partitions(struct table_definition *definition,
                                                     struct arena *arena) {
    struct partitioning *partitioning = arena_new(arena, struct partitioning);
    *partitioning = *definition->partitioning;
    struct partition_definition *items =
        arena_array(arena, struct partition_definition, partitioning->count);
    memcpy(items, partitioning->items, partitioning->count * sizeof *items);
    partitioning->items = items;
    definition->partitioning = partitioning;
    return items;
}

void physical_assign_ids(struct decision *decision, struct table_definition *definition,
                         const struct table_definition *before) {
    if (definition->partitioning == NULL) return;
    struct partition_definition *items = physical_own_partitions(definition, decision->arena);
    for (uint32_t i = 0; i < definition->partitioning->count; i++)
        partition_assign_ids(decision, definition, before, &items[i]);
}

void physical_follow(struct table_definition *definition, const struct table_definition *target,
                     const struct table_definition *now, struct arena *arena) {
    if (definition->partitioning == NULL) return;
    struct partition_definition *items = physical_own_partitions(definition, arena);
    for (uint32_t i = 0; i < definition->partitioning->count; i++) {
        const struct partition_definition *same = partition_by_id(now, items[i].table_id);
        uint64_t *index_tables = arena_array(arena, uint64_t, definition->index_count);
        for (uint32_t p = 0; p < definition->index_count; p++) {
            uint32_t id = definition->indexes[p].id;
            index_tables[p] =
                p == 0 ? 0 : index_table_id_in(target, &target->partitioning->items[i], id);
            if (p > 0 && index_tables[p] == 0) index_tables[p] = index_table_id_in(now, same, id);
        }
        items[i].index_table_ids = index_tables;
    }
}

void physical_clear_ids(struct table_definition *definition, struct arena *arena) {
    struct index_definition *indexes =
        arena_array(arena, struct index_definition, definition->index_count);
    for (uint32_t i = 0; i < definition->index_count; i++) {
        indexes[i] = definition->indexes[i];
        indexes[i].id = 0;
        indexes[i].index_table_id = 0;
    }
    definition->indexes = indexes;
    definition->slots = NULL; /* A new, empty table needs no layout of dropped columns. */
    if (definition->partitioning == NULL) return;
    struct partition_definition *items = physical_own_partitions(definition, arena);
    for (uint32_t i = 0; i < definition->partitioning->count; i++) items[i].table_id = 0;
}

/* ---- comparing definitions ---- */

static int id_order(const void *a, const void *b) {
    uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;
    return (left > right) - (left < right);
}

struct physical_ids physical_ids_of(const struct table_definition *definition,
                                    struct arena *arena) {
    struct physical_ids all = {0};
    struct physical_table physical = {0};
    if (definition == NULL) return all;
    all.ids = arena_array(arena, uint64_t, table_physical_count(definition));
    while (table_next_physical(definition, &physical)) all.ids[all.count++] = physical.id;
    qsort(all.ids, all.count, sizeof *all.ids, id_order);
    return all;
}

bool physical_ids_have(const struct physical_ids *all, uint64_t id) {
    return all->count > 0 && bsearch(&id, all->ids, all->count, sizeof id, id_order) != NULL;
}

static struct slice bytes_of_rows(const struct table_definition *definition, struct arena *arena) {
    const struct physical_table rows = {0};
    struct table_definition *own = table_of_physical(definition, &rows, arena);
    own->schema_version = own->creation_version = 0;
    return definition_bytes_of(own, arena);
}

bool physical_are_kept(const struct table_definition *before, const struct table_definition *after,
                       struct arena *arena) {
    return after->partitioning != NULL &&
           slice_equal(bytes_of_rows(before, arena), bytes_of_rows(after, arena));
}

static bool values_are_same(const struct partition_definition *a,
                            const struct partition_definition *b) {
    if (a->value_count != b->value_count) return false;
    for (uint32_t i = 0; i < a->value_count; i++)
        if (value_compare_total(&a->values[i], &b->values[i], COLLATION_BINARY) != 0) return false;
    return true;
}

static bool has_new_index_table(const struct table_definition *after) {
    for (uint32_t i = 1; i < after->index_count; i++)
        if (index_has_table(&after->indexes[i]) && after->indexes[i].id == 0) return true;
    return false;
}

/* Returns whether two partitioning schemes map rows to partitions in the same way. For HASH and
 * KEY, that also depends on the number of partitions. */
static bool levels_are_alike(const struct table_definition *before, const struct partitioning *old,
                             const struct table_definition *after, const struct partitioning *new) {
    if (old == NULL || new == NULL) return old == new;
    if (new->kind < PARTITION_BY_RANGE && old->count != new->count) return false;
    if (old->kind != new->kind || old->column_count != new->column_count) return false;
    for (uint32_t i = 0; i < old->column_count; i++)
        if (table_slot_of(before, old->columns[i]) != table_slot_of(after, new->columns[i]))
            return false;
    return ((old->flags ^ new->flags) & (PARTITIONING_LINEAR | PARTITIONING_NULL_IS_LEAST)) == 0;
}

bool physical_may_change(const struct table_definition *before,
                         const struct table_definition *after) {
    const struct partitioning *old = before->partitioning, *new = after->partitioning;
    if (old == NULL || new == NULL) return old == new;
    if (has_new_index_table(after)) return false;
    if (!levels_are_alike(before, old, after, new) ||
        !levels_are_alike(before, old->sub, after, new->sub))
        return false;
    for (uint32_t i = 0; i < new->count; i++) {
        const struct partition_definition *item = &new->items[i];
        const struct partition_definition *same = partition_by_id(before, item->table_id);
        if (item->table_id != 0 && (same == NULL || !values_are_same(same, item))) return false;
    }
    return true;
}

/* ---- creating and dropping physical tables ---- */

struct table_definition physical_for_shards(const struct table_definition *definition,
                                            struct arena *arena) {
    struct table_definition shown = *definition;
    struct index_definition *indexes =
        arena_array(arena, struct index_definition, definition->index_count);
    for (uint32_t i = 0; i < definition->index_count; i++) {
        indexes[i] = definition->indexes[i];
        if (indexes[i].state == INDEX_BUILT) indexes[i].state = INDEX_PUBLIC;
        if (indexes[i].state == INDEX_LOADING) indexes[i].state = INDEX_DELETE_ONLY;
    }
    shown.indexes = indexes;
    return shown;
}

/* Every partition and every unique index repeats columns of the definition, so a small request can
 * expand to gigabytes. Partitions differ only in their names and ids, so the size of one is
 * multiplied by their number. */
uint64_t physical_bytes(const struct table_definition *definition, struct arena *arena) {
    uint64_t count = definition->partitioning == NULL ? 1 : definition->partitioning->count;
    struct table_definition own = *definition;
    own.partitioning = NULL;
    uint64_t bytes = definition_bytes_of(&own, arena).size;
    for (uint32_t i = 1; i < own.index_count && bytes * count <= PHYSICAL_BYTES_MAX; i++) {
        const uint16_t *columns;
        if (!index_has_table(&own.indexes[i])) continue;
        bytes += definition_bytes_of(table_of_index(&own, i, arena, &columns), arena).size;
    }
    return bytes * count;
}

bool physical_fit(const struct table_definition *definition, struct arena *arena) {
    return physical_bytes(definition, arena) <= PHYSICAL_BYTES_MAX;
}

bool physical_begins_row_version(const struct table_definition *before,
                                 const struct table_definition *after) {
    return before != NULL && after != NULL && table_row_version(after) > table_row_version(before);
}

bool drop_is_released(const struct meta_state *state, const struct meta_drop *drop) {
    return !past_level_has_history(state->placement.format_level) || drop->was_hidden ||
           drop->version <= state->dictionary.released_version;
}

const struct meta_drop *physical_reclaim_find(const struct meta_state *state, uint64_t table_id) {
    const struct meta_drop *drop = map_find(&state->dictionary.drops, table_id);
    return drop != NULL && drop->is_of_columns ? drop : NULL;
}

/* Schedules the drop of the physical tables that `before` has and `after` lacks. One drop record
 * covers a table or partition together with the internal tables of its unique indexes. Such an
 * internal table gets its own record if it is dropped alone. A table that only loses columns gets a
 * record that frees their space (PHYSICAL-TABLE-4). */
void physical_drop(struct decision *decision, const struct table_definition *before,
                   const struct table_definition *after) {
    /* The current table or partition. Its table_id is 0 unless it is dropped. */
    struct meta_drop rows = {.was_hidden = (before->options & TABLE_HIDDEN) != 0};
    const struct physical_ids kept = physical_ids_of(after, decision->arena);
    bool loses_columns = physical_begins_row_version(before, after);
    struct physical_table physical = {0};
    while (table_next_physical(before, &physical)) {
        bool is_gone = !physical_ids_have(&kept, physical.id);
        if (physical.index == 0) {
            if (rows.table_id != 0) decision_put_drop(decision, &rows);
            bool is_due =
                loses_columns || physical_reclaim_find(decision->state, physical.id) != NULL;
            if (!is_gone && is_due) decision_put_reclaim(decision, (uint32_t)physical.id);
            rows.table_id = is_gone ? (uint32_t)physical.id : 0;
            rows.index_table_count = 0;
        } else if (is_gone && rows.table_id != 0) {
            rows.index_tables[rows.index_table_count++] = (uint32_t)physical.id;
        } else if (is_gone) {
            decision_put_drop(decision, &(struct meta_drop){.table_id = (uint32_t)physical.id});
        }
    }
    if (rows.table_id != 0) decision_put_drop(decision, &rows);
}

bool physical_drops_partition(const struct table_definition *before,
                              const struct table_definition *after) {
    const struct partitioning *partitioning = before->partitioning;
    for (uint32_t i = 0; partitioning != NULL && i < partitioning->count; i++)
        if (partition_by_id(after, partitioning->items[i].table_id) == NULL) return true;
    return false;
}
