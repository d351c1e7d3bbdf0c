/* split.c: divides the keys or key ranges of a scan among the shards that must read them (K1).
 *
 * Rows are distributed by a hash of their shard key, and secondary index entries are stored with
 * their rows. A key or range of any index goes to one shard if it fixes the whole shard key. A
 * short range of a numeric shard key goes to the shards of its values or runs
 * (row/format/shard_key.h). If any key or range of a scan can have rows in every shard, all shards
 * get the whole list. The conditions on an NDB table may still rule out some of those shards
 * (struct partition_set).
 *
 * Each partition of a PARTITION BY table is a separate table that is spread over the same shards.
 * The split is therefore repeated for each partition that may have rows.
 *
 * When buckets have moved, the keys or ranges that a shard has refused are split again (E3a).
 */
#include "base/grow.h"
#include "base/planted.h"
#include "cluster/cluster_private.h"
#include "cluster/scan/scan.h"
#include "row/table/partition.h"

/* A range with more values or runs than this for each shard would reach nearly all shards anyway.
 */
#define BUCKETS_PER_SHARD_MAX 2
/* A range that has several shards is copied for each. If the additional copies of a scan exceed
 * this size, all shards share the whole list instead. */
#define COPIES_BYTES_MAX MIB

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

/* Reads the keys or ranges of a scan one by one, and finds the shards of each. */
struct router {
    const struct route_map *map;
    const struct split_spec *spec;
    struct arena *arena;
    struct shard_search search;
    struct reader reader;
    struct slice position; /* The current key or range, as it is packed. */
    /* The shards of the current key or range, as distinct indexes into map->shards, in ascending
     * order. */
    uint16_t *places;
    uint32_t place_count, place_capacity;
};

static uint32_t router_find_buckets(struct router *router) {
    if (router->spec->position_kind == POSITION_POINTS) {
        struct slice key = SLICE_EMPTY;
        CHECK(unpack_point(&router->reader, &key));
        if (router->spec->index != 0)
            return shard_search_key(&router->search, key, router->places) ? 1 : 0;
        /* A primary key is whole and has the shard key's bytes, so it needs no search. */
        const struct key_layout *shard_key = router->search.shard_key;
        const bool is_shard_key = shard_key->part_count == router->search.index->part_count;
        router->places[0] = (uint16_t)(is_shard_key ? shard_key_bucket(shard_key, key)
                                                    : shard_key_bucket_of_primary(shard_key, key));
        return 1;
    }
    struct pack_range packed = {0};
    CHECK(unpack_range(&router->reader, &packed));
    /* An open lower bound counts as closed, which can only add shards. */
    struct key_range range = {packed.lower, packed.upper};
    if (packed.flags & RANGE_LOWER_NONE) range.lower = SLICE_EMPTY;
    if (packed.flags & RANGE_UPPER_NONE)
        range.upper = SLICE_EMPTY;
    else if ((packed.flags & RANGE_UPPER_OPEN) == 0)
        range.upper = key_successor(packed.upper, router->arena);
    uint32_t count =
        shard_search_range(&router->search, &range, router->place_capacity, router->places);
    return PLANTED(SKIP_LAST_RUN) && count > 1 ? count - 1 : count;
}

/* Moves on to the next key or range. Returns false if it can have rows in every shard. */
static bool router_next(struct router *router) {
    const struct slice positions = router->spec->positions;
    const size_t from = positions.size - reader_left(&router->reader);
    const uint32_t bucket_count = router_find_buckets(router);
    router->position =
        slice_part(positions, from, positions.size - reader_left(&router->reader) - from);
    /* This insertion sort replaces the buckets by their shards, in the same array. */
    uint16_t *places = router->places;
    uint32_t count = 0;
    for (uint32_t i = 0; i < bucket_count; i++) {
        const uint16_t place = router->map->place_of_bucket[places[i]];
        uint32_t at = count;
        while (at > 0 && places[at - 1] > place) at--;
        if (at > 0 && places[at - 1] == place) continue;
        for (uint32_t moved = count++; moved > at; moved--) places[moved] = places[moved - 1];
        places[at] = place;
    }
    router->place_count = count;
    return count > 0;
}

/* Splits a scan of one key or range. Returns NULL if all shards must read it. */
static const struct scan_split *split_one(struct router *router, struct scan_split *one,
                                          uint32_t *count_out) {
    if (!router_next(router)) return NULL;
    const uint32_t count = router->place_count;
    struct scan_split *splits =
        count == 1 ? one : arena_array(router->arena, struct scan_split, count);
    for (uint32_t i = 0; i < count; i++)
        splits[i] = (struct scan_split){.shard = router->map->shards[router->places[i]],
                                        .positions = router->position,
                                        .position_count = 1};
    *count_out = count;
    return splits;
}

/* The keys or ranges that go to one shard. */
struct split_list {
    uint32_t count;
    size_t bytes;
    struct buffer positions;
    uint32_t *ordinals;
};

/* The assignment of one key or range to one shard. */
struct assignment {
    struct slice position;
    uint32_t ordinal, place;
};
struct assignments {
    struct assignment *items;
    uint32_t count, capacity;
};

/* Assigns the keys or ranges to their shards, and counts those of each shard and their bytes.
 * Returns false if all shards must get the whole list. */
static bool lists_measure(struct router *router, struct split_list *lists,
                          struct assignments *all) {
    size_t copies_bytes = 0;
    *all = (struct assignments){.capacity = router->spec->position_count};
    all->items = arena_alloc(router->arena, all->capacity * sizeof *all->items);
    for (uint32_t i = 0; i < router->spec->position_count; i++) {
        if (!router_next(router)) return false;
        copies_bytes += (router->place_count - 1) * (router->position.size + sizeof(uint32_t));
        if (copies_bytes > COPIES_BYTES_MAX) return false;
        for (uint32_t p = 0; p < router->place_count; p++) {
            const uint32_t place = router->places[p];
            all->items = array_grow(router->arena, all->items, all->count, &all->capacity,
                                    sizeof *all->items);
            all->items[all->count++] = (struct assignment){router->position, i, place};
            lists[place].count++;
            lists[place].bytes += router->position.size;
        }
    }
    return true;
}

static void lists_fill(const struct router *router, const struct assignments *all,
                       struct split_list *lists) {
    for (uint32_t i = 0; i < router->map->shard_count; i++) {
        struct split_list *list = &lists[i];
        if (list->count == 0) continue;
        list->positions = buffer_of(router->arena);
        buffer_reserve(&list->positions, list->bytes);
        list->ordinals = arena_array(router->arena, uint32_t, list->count);
        list->count = 0;
    }
    for (uint32_t i = 0; i < all->count; i++) {
        struct split_list *list = &lists[all->items[i].place];
        buffer_append(&list->positions, all->items[i].position);
        list->ordinals[list->count++] = all->items[i].ordinal;
    }
}

/* Splits a scan of several keys or ranges. Returns NULL if all shards must get the whole list. */
static const struct scan_split *split_many(struct router *router, uint32_t *count_out) {
    const struct route_map *map = router->map;
    struct split_list *lists = arena_alloc_zeroed(router->arena, map->shard_count * sizeof *lists);
    struct assignments all;
    if (!lists_measure(router, lists, &all)) return NULL;
    lists_fill(router, &all, lists);
    uint32_t count = 0;
    for (uint32_t i = 0; i < map->shard_count; i++) count += lists[i].count > 0;
    struct scan_split *splits = arena_array(router->arena, struct scan_split, count);
    *count_out = count;
    for (uint32_t i = 0, at = 0; i < map->shard_count; i++)
        if (lists[i].count > 0)
            splits[at++] = (struct scan_split){.shard = map->shards[i],
                                               .positions = buffer_slice(&lists[i].positions),
                                               .position_count = lists[i].count,
                                               .ordinals = lists[i].ordinals};
    return splits;
}

/* The entries of a full-text or multi-valued index do not have the layout of its columns. */
static bool search_open(struct shard_search *search, const struct table *table, uint32_t index,
                        struct arena *arena) {
    return !index_has_key_list(&table->definition->indexes[index]) &&
           shard_search_open(search, table->partition_key, table->index_keys[index], arena);
}

/* Returns false if no key or range of the index can be routed. */
static bool router_open(struct router *router, const struct cluster *cluster,
                        const struct split_spec *spec, struct arena *arena) {
    if (!search_open(&router->search, spec->table, spec->index, arena)) return false;
    router->map = route_map_of(&cluster->route, spec->table);
    router->spec = spec;
    router->arena = arena;
    router->reader = reader_of(spec->positions);
    router->place_capacity = spec->position_kind == POSITION_POINTS
                                 ? 1
                                 : BUCKETS_PER_SHARD_MAX * router->map->shard_count;
    router->places = arena_alloc(arena, router->place_capacity * sizeof *router->places);
    return true;
}

bool scan_split_is_everywhere(const struct split_spec *spec, struct arena *arena) {
    struct shard_search search;
    return spec->table->partitions == NULL &&
           !search_open(&search, spec->table, spec->index, arena);
}

struct scan_targets scan_targets_everywhere(struct route_map *map, const struct split_spec *spec,
                                            struct arena *arena) {
    const struct scan_split *splits =
        split_everywhere(map, spec, arena, arena_new(arena, struct scan_split));
    return (struct scan_targets){.splits = splits, .count = map->shard_count, .map = map};
}

static const struct scan_split *split_shards(struct cluster *cluster, const struct split_spec *spec,
                                             struct arena *arena, struct scan_split *one,
                                             uint32_t *count_out) {
    const struct route_map *map = route_map_of(&cluster->route, spec->table);
    const struct scan_split *splits = NULL;
    struct router router;
    if (map->shard_count > 1 && router_open(&router, cluster, spec, arena))
        splits = spec->position_count == 1 ? split_one(&router, one, count_out)
                                           : split_many(&router, count_out);
    if (splits != NULL) return splits;
    *count_out = map->shard_count;
    return split_everywhere(map, spec, arena, one);
}

/* Splits the scan of a table without partitions, and leaves out the shards that own none of the
 * buckets which pruning has left. A remaining shard still reads all of its buckets, so the split is
 * repeated like any other when they move. */
static const struct scan_split *split_pruned(struct cluster *cluster, const struct split_spec *spec,
                                             struct arena *arena, struct scan_split *one,
                                             uint32_t *count_out) {
    const struct scan_split *splits = split_shards(cluster, spec, arena, one, count_out);
    if (spec->partitions == NULL || *count_out <= 1) return splits;
    const struct route_map *map = route_map_of(&cluster->route, spec->table);
    uint8_t *is_wanted = arena_alloc_zeroed(arena, map->shard_count);
    uint32_t bucket_count = spec->partitions->bucket_count;
    if (PLANTED(PRUNE_LAST_KEY) && bucket_count > 1) bucket_count--;
    for (uint32_t i = 0; i < bucket_count; i++)
        is_wanted[map->place_of_bucket[spec->partitions->buckets[i]]] = 1;
    struct scan_split *kept = arena_array(arena, struct scan_split, *count_out);
    uint32_t count = 0;
    /* The splits are in the order of the map's shards. */
    for (uint32_t i = 0, place = 0; i < *count_out; i++) {
        while (map->shards[place] != splits[i].shard) place++;
        if (is_wanted[place]) kept[count++] = splits[i];
    }
    /* If no row can match, one shard confirms that, because a scan needs at least one. */
    *count_out = MAX(count, 1u);
    return count == 0 ? splits : kept;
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

/* Returns, for each key or range that goes to one shard, its index in the whole scan's list. The
 * split was made of a part of that list, whose own indexes are `outer`. */
static const uint32_t *ordinals_in_spec(const uint32_t *outer, const struct scan_split *split,
                                        struct arena *arena) {
    if (split->ordinals == NULL || outer == NULL) return outer != NULL ? outer : split->ordinals;
    uint32_t *ordinals = arena_array(arena, uint32_t, split->position_count);
    for (uint32_t i = 0; i < split->position_count; i++) ordinals[i] = outer[split->ordinals[i]];
    return ordinals;
}

const struct scan_split *scan_split(struct cluster *cluster, const struct split_spec *spec,
                                    struct arena *arena, struct scan_split *one,
                                    uint32_t *count_out) {
    const struct partition_rule *rule = spec->table->partitions;
    if (rule == NULL) return split_pruned(cluster, spec, arena, one, count_out);
    struct partition_set set = spec->partitions != NULL
                                   ? *spec->partitions
                                   : partition_set_of(rule->partitioning, NULL, arena);
    const struct partition_points *points =
        set.count == 1 ? NULL : points_by_partition(spec, arena);
    uint32_t shard_count = route_map_of(&cluster->route, spec->table)->shard_count, count = 0;
    struct scan_split *splits =
        arena_array(arena, struct scan_split, (size_t)set.count * shard_count);
    const struct scan_split *shards = NULL;
    uint32_t part_count = 0;
    for (uint32_t i = 0; i < set.count; i++) {
        const struct partition_points *own = points == NULL ? NULL : &points[set.places[i]];
        struct split_spec part = *spec;
        if (own != NULL && own->count == 0) continue;
        if (own != NULL) {
            part.positions = buffer_slice(&own->positions);
            part.position_count = own->count;
        }
        /* Partitions that read the same list have the same shards. */
        if (own != NULL || shards == NULL)
            shards = split_shards(cluster, &part, arena, one, &part_count);
        for (uint32_t s = 0; s < part_count; s++) {
            splits[count] = shards[s];
            if (own != NULL)
                splits[count].ordinals = ordinals_in_spec(own->ordinals, &shards[s], arena);
            splits[count++].partition = (uint16_t)(set.places[i] + 1);
        }
    }
    *count_out = count;
    return splits;
}

/* ---- splitting again (E3a) ---- */

/* Removes the buckets from the set that can have no row of the spec's keys or ranges. Returns
 * false, and leaves the set unchanged, if that cannot be told or would remove all. */
static bool buckets_narrow(const struct cluster *cluster, const struct split_spec *spec,
                           struct arena *arena, struct bucket_set *set_io) {
    const struct arena_mark mark = arena_mark(arena);
    struct bucket_set named = {0};
    struct router router;
    bool is_routed = router_open(&router, cluster, spec, arena);
    for (uint32_t i = 0; is_routed && i < spec->position_count; i++) {
        const uint32_t count = router_find_buckets(&router);
        for (uint32_t b = 0; b < count; b++) bucket_set_add(&named, router.places[b]);
        is_routed = count > 0;
    }
    arena_release(arena, &mark);
    if (!is_routed || !bucket_set_overlaps(set_io, &named)) return false;
    bucket_set_intersect(set_io, &named);
    return true;
}

const struct scan_split *scan_split_again(struct cluster *cluster, const struct split_spec *spec,
                                          const struct scan_split *refused, struct arena *arena,
                                          uint32_t *count_out) {
    struct route_map *map = route_map_of(&cluster->route, spec->table);
    struct split_spec own = *spec;
    own.positions = refused->positions;
    own.position_count = refused->position_count;
    struct bucket_set *needed = arena_new(arena, struct bucket_set);
    *needed = *refused->buckets;
    const bool is_routed = buckets_narrow(cluster, &own, arena, needed);
    struct scan_split *one = arena_new(arena, struct scan_split);
    *one = *refused;
    one->shard = map->shards[map->place_of_bucket[bucket_set_next(needed, 0)]];
    one->buckets = needed;
    *count_out = 1;
    /* A request that is refused again and again thus does not copy its keys each time. */
    if (bucket_set_contains(route_map_buckets(map, one->shard), needed)) return one;
    uint32_t shard_count = map->shard_count;
    const struct scan_split *shards = is_routed
                                          ? split_shards(cluster, &own, arena, one, &shard_count)
                                          : split_everywhere(map, &own, arena, one);
    struct scan_split *pieces = arena_array(arena, struct scan_split, shard_count);
    *count_out = 0;
    for (uint32_t i = 0; i < shard_count; i++) {
        if (!bucket_set_overlaps(route_map_buckets(map, shards[i].shard), needed)) continue;
        struct bucket_set *buckets = arena_new(arena, struct bucket_set);
        *buckets = *needed;
        bucket_set_intersect(buckets, route_map_buckets(map, shards[i].shard));
        struct scan_split *piece = &pieces[(*count_out)++];
        *piece = shards[i];
        piece->partition = refused->partition;
        piece->ordinals = ordinals_in_spec(refused->ordinals, &shards[i], arena);
        piece->buckets = buckets;
    }
    return pieces;
}

/* ---- cursors ---- */

uint32_t scan_positions_before(const uint32_t *ordinals, uint32_t count, uint32_t position) {
    if (ordinals == NULL) return MIN(position, count);
    uint32_t low = 0, high = count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (ordinals[middle] < position)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

int scan_cursor_compare(const struct scan *scan, struct scan_cursor a, struct scan_cursor b) {
    if (a.position != b.position) return a.position < b.position ? -1 : 1;
    if (a.entry.size == 0 || b.entry.size == 0) return (a.entry.size > 0) - (b.entry.size > 0);
    bool is_descending = (scan->spec.flags & READ_DESCENDING) != 0;
    return is_descending ? slice_compare(b.entry, a.entry) : slice_compare(a.entry, b.entry);
}

struct scan_cursor scan_split_cursor(const struct scan_split *split, struct slice resume) {
    if (resume.size < sizeof(uint32_t)) return (struct scan_cursor){0, SLICE_EMPTY};
    const uint32_t at = load_le32(resume.data);
    if (at >= split->position_count) return (struct scan_cursor){UINT32_MAX, SLICE_EMPTY};
    return (struct scan_cursor){split->ordinals == NULL ? at : split->ordinals[at],
                                slice_part(resume, sizeof at, resume.size)};
}

struct slice scan_split_resume(const struct scan_split *split, struct scan_cursor cursor,
                               struct arena *arena) {
    const uint32_t count = split->position_count;
    const uint32_t at = scan_positions_before(split->ordinals, count, cursor.position);
    bool has_position =
        split->ordinals == NULL || (at < count && split->ordinals[at] == cursor.position);
    struct buffer packed = buffer_of(arena);
    pack_u32(&packed, at);
    if (has_position && cursor.entry.size > 0) buffer_append(&packed, cursor.entry);
    return buffer_slice(&packed);
}

/* ---- for the executor and EXPLAIN ---- */

bool cluster_can_skip(const struct table *table) {
    return !table_is_temporary(table) && !table_is_replicated(table->definition);
}

uint32_t cluster_shard_count(const struct cluster *cluster, const struct table *table) {
    if (table_is_temporary(table) || cluster->route.configuration == NULL) return 0;
    return route_map_of(&cluster->route, table)->shard_count;
}

uint32_t scan_count_shards(struct cluster *cluster, const struct scan_spec *spec,
                           struct arena *arena) {
    const struct split_spec split = {spec->table,     spec->index,          spec->position_kind,
                                     spec->positions, spec->position_count, spec->partitions};
    struct scan_split one;
    uint32_t count = 0;
    if (spec->position_count > 0) (void)split_pruned(cluster, &split, arena, &one, &count);
    return count;
}

uint32_t table_routing_part_count(const struct table *table, uint32_t index, struct arena *arena) {
    struct shard_search search;
    return search_open(&search, table, index, arena) ? search.part_count : 0;
}
