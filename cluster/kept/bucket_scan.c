/* bucket_scan.c: scans of a set of buckets, by which SQL daemons share the work of a backup (B1).
 *
 * A shard passes over all rows of a table to find those of some buckets. The work is therefore
 * divided by shards and no further. A set of buckets stays valid when its buckets move (E3a).
 */
#include "cluster/cluster_private.h"
#include "cluster/scan/scan.h"
#include "cluster/temp_table/temp_table.h"

uint32_t cluster_bucket_sets(struct cluster *cluster, struct arena *arena,
                             struct slice **sets_out) {
    struct route_map *map = cluster->route.maps[MAP_DEFAULT];
    *sets_out = arena_array(arena, struct slice, map->shard_count);
    for (uint32_t i = 0; i < map->shard_count; i++)
        (*sets_out)[i] = bucket_set_encode(arena, route_map_buckets(map, map->shards[i]));
    return map->shard_count;
}

bool scan_rows_fit(const struct scan *scan, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t slot_count = load_le16(scan->rows[i].bytes.data) & (ROW_PART - 1);
        if (slot_count > scan->spec.table->layout->slot_count) return false;
    }
    return true;
}

/* Lists the shards that have some of the `wanted` buckets, or all shards if that is NULL. */
static struct scan_targets targets_of(struct route_map *map, const struct scan_split *model,
                                      const struct bucket_set *wanted, struct arena *arena) {
    struct scan_split *splits = arena_array(arena, struct scan_split, map->shard_count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < map->shard_count; i++) {
        splits[count] = *model;
        splits[count].shard = map->shards[i];
        if (wanted != NULL) {
            const struct bucket_set *owned = route_map_buckets(map, map->shards[i]);
            if (!bucket_set_overlaps(owned, wanted)) continue;
            if (!bucket_set_contains(wanted, owned)) {
                struct bucket_set *some = arena_new(arena, struct bucket_set);
                *some = *owned;
                bucket_set_intersect(some, wanted);
                splits[count].buckets = some;
            }
        }
        count++;
    }
    return (struct scan_targets){.splits = splits, .count = count, .map = map};
}

enum status scan_open_buckets(struct txn *txn, const struct bucket_scan_spec *spec,
                              struct arena *arena, struct scan **scan_out) {
    const struct table *table = spec->table;
    const struct partitioning *partitioning = table->definition->partitioning;
    if (txn->phase != TXN_PHASE_OPEN) return STATUS_ABORTED;
    if (txn->cluster->route.configuration == NULL) return STATUS_UNAVAILABLE;
    bool has_partition = partitioning == NULL
                             ? spec->partition == 0
                             : spec->partition >= 1 && spec->partition <= partitioning->count;
    if (!has_partition || table_is_temporary(table)) return STATUS_INVALID;
    struct bucket_set wanted;
    bool has_set = spec->buckets.size > 0;
    if (has_set &&
        (table->map_number != MAP_DEFAULT ||
         bucket_set_decode(spec->buckets, &wanted) != STATUS_OK || bucket_set_is_empty(&wanted)))
        return STATUS_INVALID;
    struct buffer range = buffer_of(arena);
    uint8_t lower = spec->after_key.size == 0 ? RANGE_LOWER_NONE : RANGE_LOWER_OPEN;
    pack_range(&range, &(struct pack_range){.flags = (uint8_t)(lower | RANGE_UPPER_NONE),
                                            .lower = spec->after_key});
    const struct scan_spec whole = {.table = table,
                                    .position_kind = POSITION_RANGES,
                                    .positions = buffer_slice(&range),
                                    .position_count = 1,
                                    .order = SCAN_INDEX_ORDER,
                                    .reads_ahead = 1};
    const struct scan_split model = {
        .partition = spec->partition, .positions = whole.positions, .position_count = 1};
    const struct scan_targets targets = targets_of(route_map_of(&txn->cluster->route, table),
                                                   &model, has_set ? &wanted : NULL, arena);
    return scan_open_targets(txn, &whole, &targets, arena, scan_out);
}
