/* split.c: divides the keys or key ranges of a scan among the shards that must read them.
 *
 * Rows are distributed by a hash of their partition key. A primary key lookup goes to a single
 * shard if the partition key is the whole primary key or a fixed-width prefix of it. Ranges and
 * lookups in secondary indexes go to every shard, because secondary index entries are stored with
 * their rows.
 *
 * Each partition of a PARTITION BY table is a separate table that is spread over the same shards.
 * The split is therefore repeated for each partition that may have rows.
 */
#include "cluster/cluster_private.h"
#include "cluster/scan/scan.h"

/* Returns how many leading bytes of a primary key form the partition key. Returns SIZE_MAX if it is
 * the whole key, and 0 if its length varies. */
static size_t partition_prefix(const struct table *table) {
    const struct table_definition *definition = table->definition;
    if (definition->partition_part_count == definition->indexes[0].part_count) return SIZE_MAX;
    return table->partition_key->fixed_bytes;
}

static struct slice partition_of(struct slice key, size_t prefix) {
    return prefix >= key.size ? key : slice_part(key, 0, prefix);
}

static const struct scan_split *split_everywhere(const struct route_map *map,
                                                 const struct split_spec *spec, struct arena *arena,
                                                 struct scan_split *one) {
    struct scan_split *splits =
        map->shard_count == 1 ? one : arena_array(arena, struct scan_split, map->shard_count);
    for (uint32_t i = 0; i < map->shard_count; i++)
        splits[i] = (struct scan_split){.shard = map->shards[i],
                                        .positions = spec->positions,
                                        .position_count = spec->position_count};
    return splits;
}

/* The number and the encoded size of the lookup keys that go to one shard. */
struct split_count {
    uint32_t points;
    size_t bytes;
};

static const struct scan_split *split_fill(const struct route_map *map,
                                           const struct split_spec *spec, const uint16_t *places,
                                           struct split_count *counts, struct arena *arena) {
    uint32_t *split_at = arena_array(arena, uint32_t, map->shard_count);
    uint32_t split_count = 0;
    for (uint32_t i = 0; i < map->shard_count; i++)
        if (counts[i].points > 0) split_at[i] = split_count++;
    struct scan_split *splits = arena_array(arena, struct scan_split, split_count);
    struct buffer *buffers = arena_array(arena, struct buffer, split_count);
    uint32_t **ordinals = arena_array(arena, uint32_t *, split_count);
    for (uint32_t i = 0; i < map->shard_count; i++) {
        if (counts[i].points == 0) continue;
        uint32_t at = split_at[i];
        buffers[at] = buffer_of(arena);
        buffer_reserve(&buffers[at], counts[i].bytes);
        ordinals[at] = arena_array(arena, uint32_t, counts[i].points);
        splits[at] = (struct scan_split){.shard = map->shards[i]};
    }
    struct reader reader = reader_of(spec->positions);
    struct slice key;
    for (uint32_t i = 0; unpack_point(&reader, &key); i++) {
        uint32_t at = split_at[places[i]];
        pack_point(&buffers[at], key);
        ordinals[at][splits[at].position_count++] = i;
    }
    for (uint32_t i = 0; i < split_count; i++) {
        splits[i].positions = buffer_slice(&buffers[i]);
        splits[i].ordinals = ordinals[i];
    }
    return splits;
}

static const struct scan_split *split_points(const struct route_map *map,
                                             const struct split_spec *spec, struct arena *arena,
                                             uint32_t *count_out) {
    size_t prefix = partition_prefix(spec->table);
    uint16_t *places = arena_array(arena, uint16_t, spec->position_count);
    struct split_count *counts = arena_array(arena, struct split_count, map->shard_count);
    memset(counts, 0, map->shard_count * sizeof *counts);
    struct reader reader = reader_of(spec->positions);
    struct slice key;
    uint32_t used = 0, count = 0;
    while (unpack_point(&reader, &key)) {
        CHECK(count < spec->position_count);
        uint32_t place = route_place(map, partition_of(key, prefix));
        if (counts[place].points++ == 0) used++;
        counts[place].bytes += varint_size(key.size) + key.size;
        places[count++] = (uint16_t)place;
    }
    CHECK(!reader.failed && count == spec->position_count);
    *count_out = used;
    return split_fill(map, spec, places, counts, arena);
}

static const struct scan_split *split_shards(struct cluster *cluster, const struct split_spec *spec,
                                             struct arena *arena, struct scan_split *one,
                                             uint32_t *count_out) {
    const struct route_map *map = route_map_of(&cluster->route, spec->table);
    bool is_hashed = spec->position_kind == POSITION_POINTS && spec->index == 0 &&
                     partition_prefix(spec->table) != 0;
    if (map->shard_count == 1 || !is_hashed) {
        *count_out = map->shard_count;
        return split_everywhere(map, spec, arena, one);
    }
    if (spec->position_count != 1) return split_points(map, spec, arena, count_out);
    struct reader reader = reader_of(spec->positions);
    struct slice key = SLICE_EMPTY;
    CHECK(unpack_point(&reader, &key));
    uint32_t place = route_place(map, partition_of(key, partition_prefix(spec->table)));
    *one = (struct scan_split){
        .shard = map->shards[place], .positions = spec->positions, .position_count = 1};
    *count_out = 1;
    return one;
}

/* ---- partitions ---- */

/* The lookup keys of a scan that belong to one partition. */
struct partition_points {
    struct buffer positions;
    uint32_t *ordinals; /* For each of these keys, its index in the whole scan's list of keys. */
    uint32_t count;
};

/* Groups the scan's lookup keys by partition, and returns one group for each partition. Returns
 * NULL if the scan's keys or ranges do not determine their partitions. */
static struct partition_points *points_by_partition(const struct split_spec *spec,
                                                    struct arena *arena) {
    const struct partition_rule *rule = spec->table->partitions;
    struct partition_pieces pieces;
    bool is_told = spec->position_kind == POSITION_POINTS && spec->index == 0 &&
                   partition_pieces_of(rule, spec->table->index_keys[0], &pieces);
    if (!is_told) return NULL;
    uint32_t partition_count = rule->partitioning->count;
    struct partition_points *points = arena_alloc_zeroed(arena, partition_count * sizeof *points);
    int32_t *places = arena_array(arena, int32_t, spec->position_count);
    struct reader reader = reader_of(spec->positions);
    struct slice key;
    for (uint32_t i = 0; unpack_point(&reader, &key); i++) {
        places[i] = partition_of_index_key(rule, &pieces, key, arena);
        /* A key without a partition cannot match a row. */
        if (places[i] != PARTITION_NONE) points[places[i]].count++;
    }
    for (uint32_t i = 0; i < partition_count; i++) {
        points[i].positions = buffer_of(arena);
        points[i].ordinals = arena_array(arena, uint32_t, points[i].count);
        points[i].count = 0;
    }
    reader = reader_of(spec->positions);
    for (uint32_t i = 0; unpack_point(&reader, &key); i++) {
        if (places[i] == PARTITION_NONE) continue;
        struct partition_points *own = &points[places[i]];
        pack_point(&own->positions, key);
        own->ordinals[own->count++] = i;
    }
    return points;
}

/* Returns, for each lookup key that goes to one shard, its index in the whole scan's list of keys.
 * split->ordinals only has its index among the keys of one partition. */
static const uint32_t *ordinals_in_spec(const struct partition_points *points,
                                        const struct scan_split *split, struct arena *arena) {
    if (split->ordinals == NULL) return points->ordinals;
    uint32_t *ordinals = arena_array(arena, uint32_t, split->position_count);
    for (uint32_t i = 0; i < split->position_count; i++)
        ordinals[i] = points->ordinals[split->ordinals[i]];
    return ordinals;
}

const struct scan_split *scan_split(struct cluster *cluster, const struct split_spec *spec,
                                    struct arena *arena, struct scan_split *one,
                                    uint32_t *count_out) {
    const struct partition_rule *rule = spec->table->partitions;
    if (rule == NULL) return split_shards(cluster, spec, arena, one, count_out);
    struct partition_set set = spec->partitions != NULL
                                   ? *spec->partitions
                                   : partition_set_of(rule->partitioning, NULL, arena);
    const struct partition_points *points =
        set.count == 1 ? NULL : points_by_partition(spec, arena);
    uint32_t shard_count = route_map_of(&cluster->route, spec->table)->shard_count, count = 0;
    struct scan_split *splits =
        arena_array(arena, struct scan_split, (size_t)set.count * shard_count);
    for (uint32_t i = 0; i < set.count; i++) {
        const struct partition_points *own = points == NULL ? NULL : &points[set.places[i]];
        struct split_spec part = *spec;
        uint32_t part_count;
        if (own != NULL && own->count == 0) continue;
        if (own != NULL) {
            part.positions = buffer_slice(&own->positions);
            part.position_count = own->count;
        }
        const struct scan_split *shards = split_shards(cluster, &part, arena, one, &part_count);
        for (uint32_t s = 0; s < part_count; s++) {
            splits[count] = shards[s];
            if (own != NULL) splits[count].ordinals = ordinals_in_spec(own, &shards[s], arena);
            splits[count++].partition = (uint16_t)(set.places[i] + 1);
        }
    }
    *count_out = count;
    return splits;
}
