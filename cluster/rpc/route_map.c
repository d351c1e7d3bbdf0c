/* route_map.c: builds bucket maps from configurations, and from the hints in refusals.
 *
 * The configuration follows a move only after the shards have reported it to the controller. A
 * shard that refuses a request tells what it owns and to which shards it has ceded buckets, so the
 * daemon can find the new owner at once, even while no controller runs. The invariants are in
 * route_map.h.
 */
#include "cluster/rpc/route_map.h"

void route_maps_open(struct route_maps *maps, struct chunk_source *source) {
    *maps = (struct route_maps){.source = source};
    list_open(&maps->all);
}

void route_map_free(struct route_map *map) {
    struct arena arena = map->map_arena; /* The map is allocated in this arena. */
    list_remove(&map->link);
    arena_close(&arena);
}

void route_maps_close(struct route_maps *maps) {
    LIST_EACH(link, &maps->all) route_map_free(CONTAINER_OF(link, struct route_map, link));
}

/* ---- looking up ---- */

/* Returns the place of the shard, or shard_count if it has no buckets. */
static uint32_t map_place_of_shard(const struct route_map *map, uint16_t shard) {
    uint32_t low = 0, high = map->shard_count;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (map->shards[middle] == shard) return middle;
        if (map->shards[middle] < shard)
            low = middle + 1;
        else
            high = middle;
    }
    return map->shard_count;
}

static uint16_t map_shard_of_bucket(const struct route_map *map, uint32_t bucket) {
    return map->shards[map->place_of_bucket[bucket]];
}

bool route_map_has_shard(const struct route_map *map, uint16_t shard) {
    return map_place_of_shard(map, shard) < map->shard_count;
}

uint32_t route_map_version(const struct route_map *map, uint16_t shard) {
    if (!map->has_moved) return 0;
    const uint32_t place = map_place_of_shard(map, shard);
    CHECK(place < map->shard_count);
    return map->versions[place];
}

const struct bucket_set *route_map_buckets(struct route_map *map, uint16_t shard) {
    const uint32_t place = map_place_of_shard(map, shard);
    CHECK(place < map->shard_count);
    if (map->sets[place] == NULL) {
        map->sets[place] = arena_new(&map->map_arena, struct bucket_set);
        *map->sets[place] = bucket_set_of_shard(map->place_of_bucket, (uint16_t)place);
    }
    return map->sets[place];
}

struct slice route_map_name_buckets(struct route_map *map, const struct bucket_set *buckets,
                                    struct message_header *header, struct arena *arena) {
    if (header->shard == 0) return SLICE_EMPTY; /* The request is lost before it is sent. */
    header->map_version =
        buckets != NULL ? OWNERSHIP_UNSURE : route_map_version(map, header->shard);
    if (header->map_version != OWNERSHIP_UNSURE) return SLICE_EMPTY;
    return bucket_set_encode(arena,
                             buckets != NULL ? buckets : route_map_buckets(map, header->shard));
}

bool route_map_equals(const struct route_map *map, const struct route_map *other) {
    const size_t count = map->shard_count;
    return count == other->shard_count &&
           memcmp(map->shards, other->shards, count * sizeof *map->shards) == 0 &&
           memcmp(map->versions, other->versions, count * sizeof *map->versions) == 0 &&
           memcmp(map->place_of_bucket, other->place_of_bucket,
                  BUCKET_COUNT * sizeof *map->place_of_bucket) == 0;
}

/* ---- building ---- */

/* Creates a map in which all ownership versions are 0. */
static struct route_map *map_create(struct route_maps *maps, const uint16_t *shard_of_bucket,
                                    struct arena *scratch) {
    uint32_t shard_max = 0, count = 0;
    for (uint32_t i = 0; i < BUCKET_COUNT; i++)
        shard_max = MAX(shard_max, (uint32_t)shard_of_bucket[i]);
    uint16_t *place_of_shard = arena_array(scratch, uint16_t, shard_max + 1);
    for (uint32_t i = 0; i < BUCKET_COUNT; i++) {
        count += place_of_shard[shard_of_bucket[i]] == 0;
        place_of_shard[shard_of_bucket[i]] = 1;
    }
    struct arena arena;
    arena_open(&arena, maps->source, 0);
    struct route_map *map = arena_new(&arena, struct route_map);
    uint16_t *shards = arena_array(&arena, uint16_t, count);
    uint16_t *places = arena_array(&arena, uint16_t, BUCKET_COUNT);
    for (uint32_t shard = 0; shard <= shard_max; shard++) {
        if (place_of_shard[shard] == 0) continue;
        place_of_shard[shard] = (uint16_t)map->shard_count;
        shards[map->shard_count++] = (uint16_t)shard;
    }
    for (uint32_t i = 0; i < BUCKET_COUNT; i++) places[i] = place_of_shard[shard_of_bucket[i]];
    map->shards = shards;
    map->place_of_bucket = places;
    map->versions = arena_array(&arena, uint32_t, count);
    map->sets = arena_array(&arena, struct bucket_set *, count);
    map->serial = ++maps->serial_last;
    map->map_arena = arena;
    list_push_last(&maps->all, &map->link);
    return route_map_hold(map);
}

static void map_set_version(struct route_map *map, uint16_t shard, uint32_t version) {
    const uint32_t place = map_place_of_shard(map, shard);
    if (place == map->shard_count) return;
    map->versions[place] = version;
    map->has_moved |= version != 0;
}

struct route_map *route_map_of_configuration(struct route_maps *maps,
                                             const struct cluster_configuration *configuration,
                                             uint32_t number) {
    struct arena scratch;
    arena_open(&scratch, maps->source, 0);
    struct route_map *map = map_create(maps, configuration->maps[number].shard_of_bucket, &scratch);
    arena_close(&scratch);
    for (uint32_t i = 0; number == MAP_DEFAULT && i < configuration->shard_count; i++)
        map_set_version(map, configuration->shards[i].shard,
                        configuration->shards[i].ownership_version);
    return map;
}

/* ---- hints ---- */

/* A map that is being changed by a hint. */
struct map_edit {
    const struct route_map *before;
    const struct cluster_configuration *configuration;
    uint16_t shard;   /* The shard that has sent the hint. */
    uint32_t version; /* Its ownership version. */
    struct bucket_set owned;
    /* The buckets that `before` gives the shard, that it does not own, and whose owner is
     * unknown. */
    struct bucket_set lost;
    uint16_t *shard_of_bucket;
};

static void edit_assign(struct map_edit *edit, const struct bucket_set *set, uint16_t shard) {
    for (uint32_t bucket = bucket_set_next(set, 0); bucket < BUCKET_COUNT;
         bucket = bucket_set_next(set, bucket + 1))
        edit->shard_of_bucket[bucket] = shard;
}

/* Gives the lost buckets to the shards to which they were ceded. A shard that the configuration
 * does not list yet cannot be addressed, so its buckets stay lost. */
static void edit_follow_ceded(struct map_edit *edit, struct reader *reader) {
    while (reader_left(reader) > 0 && !reader->failed) {
        const uint16_t target = reader_u16(reader);
        struct bucket_set ceded = {0};
        bucket_set_read(reader, &ceded);
        if (target == edit->shard || configuration_shard_find(edit->configuration, target) == NULL)
            continue;
        bucket_set_intersect(&ceded, &edit->lost);
        edit_assign(edit, &ceded, target);
        bucket_set_subtract(&edit->lost, &ceded);
    }
}

/* Sets the versions of the edited map. The hint says nothing about the versions of the other shards
 * that have gained or lost a bucket (ROUTE-MAP-2). */
static void edit_set_versions(const struct map_edit *edit, struct route_map *map) {
    const struct route_map *before = edit->before;
    for (uint32_t i = 0; i < before->shard_count; i++)
        map_set_version(map, before->shards[i], before->versions[i]);
    for (uint32_t bucket = 0; bucket < BUCKET_COUNT; bucket++) {
        if (edit->shard_of_bucket[bucket] == map_shard_of_bucket(before, bucket)) continue;
        map_set_version(map, edit->shard_of_bucket[bucket], OWNERSHIP_UNSURE);
        map_set_version(map, map_shard_of_bucket(before, bucket), OWNERSHIP_UNSURE);
    }
    map_set_version(map, edit->shard,
                    bucket_set_is_empty(&edit->lost) ? edit->version : OWNERSHIP_UNSURE);
}

/* Returns whether the hint may tell more than the map and the configuration do. A cut-over makes a
 * shard refuse all requests in flight, and only the first of these refusals needs a new map. */
static bool edit_is_news(const struct map_edit *edit) {
    const struct configuration_shard *shard =
        configuration_shard_find(edit->configuration, edit->shard);
    if (shard == NULL) return false;
    if (shard->ownership_version != OWNERSHIP_UNSURE && edit->version <= shard->ownership_version)
        return false;
    if (!route_map_has_shard(edit->before, edit->shard)) return !bucket_set_is_empty(&edit->owned);
    return route_map_version(edit->before, edit->shard) != edit->version ||
           edit->version == OWNERSHIP_UNSURE;
}

struct route_map *route_map_with_hint(struct route_maps *maps, const struct route_map *map,
                                      const struct cluster_configuration *configuration,
                                      const struct route_hint *hint) {
    struct reader reader = reader_of(hint->owners);
    struct map_edit edit = {.before = map, .configuration = configuration, .shard = hint->shard};
    edit.version = reader_u32(&reader);
    bucket_set_read(&reader, &edit.owned);
    if (reader.failed || !edit_is_news(&edit)) return NULL;
    struct arena scratch;
    arena_open(&scratch, maps->source, 0);
    edit.shard_of_bucket = arena_array(&scratch, uint16_t, BUCKET_COUNT);
    for (uint32_t i = 0; i < BUCKET_COUNT; i++)
        edit.shard_of_bucket[i] = map_shard_of_bucket(map, i);
    edit.lost = bucket_set_of_shard(edit.shard_of_bucket, edit.shard);
    bucket_set_subtract(&edit.lost, &edit.owned);
    edit_assign(&edit, &edit.owned, edit.shard);
    edit_follow_ceded(&edit, &reader);
    struct route_map *edited = map_create(maps, edit.shard_of_bucket, &scratch);
    edit_set_versions(&edit, edited);
    arena_close(&scratch);
    if (!reader.failed && !route_map_equals(edited, map)) return edited;
    route_map_release(edited);
    return NULL;
}
