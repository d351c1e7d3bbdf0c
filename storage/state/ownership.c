/* ownership.c: changes of the sets of buckets that a shard owns and hides. The invariants are in
 * ownership.h. */
#include "storage/state/ownership.h"

#include "storage/state/state.h"

struct bucket_set ownership_owned(const struct shard *shard) {
    const struct shard_ownership *ownership = &shard->ownership;
    const struct cluster_configuration *configuration = shard->store->configuration;
    if (ownership->is_logged) return ownership->owned;
    const struct configuration_shard *entry =
        configuration == NULL ? NULL : configuration_shard_find(configuration, shard->id);
    if (entry == NULL || entry->ownership_version != 0 || configuration->map_count <= MAP_DEFAULT)
        return (struct bucket_set){0}; /* the map may be ahead of this log (STATE-OWNERSHIP-2) */
    return bucket_set_of_shard(configuration->maps[MAP_DEFAULT].shard_of_bucket, shard->id);
}

static void ownership_on_change(struct shard *shard) {
    struct shard_ownership *ownership = &shard->ownership;
    bool is_quiet = !ownership->is_watched && bucket_set_is_empty(&ownership->hidden) &&
                    bucket_set_is_empty(&ownership->arriving) &&
                    bucket_set_is_empty(&ownership->unguarded);
    ownership->quiet_version = is_quiet ? ownership->version : UINT64_MAX;
    ownership->is_changed = true;
    if (shard_leads(shard)) store_want_turn_end(shard->store);
}

void ownership_set(struct shard *shard, const struct bucket_set *owned, uint32_t version) {
    struct shard_ownership *ownership = &shard->ownership;
    bucket_set_unite(&ownership->hidden, &ownership->owned);
    bucket_set_subtract(&ownership->hidden, owned);
    ownership->owned = *owned;
    ownership->version = version;
    ownership->is_logged = true;
    for (uint32_t i = 0; i < ownership->hint_count; i++)
        bucket_set_subtract(&ownership->hints[i].buckets, owned);
    ownership_on_change(shard);
}

bool ownership_has_hidden(const struct shard *shard) {
    const struct shard_ownership *ownership = &shard->ownership;
    return ownership->quiet_version == UINT64_MAX && !bucket_set_is_empty(&ownership->hidden);
}

void ownership_set_hidden(struct shard *shard, const struct bucket_set *hidden) {
    shard->ownership.hidden = *hidden;
    ownership_on_change(shard);
}

void ownership_set_arriving(struct shard *shard, const struct bucket_set *arriving) {
    shard->ownership.arriving = *arriving;
    ownership_on_change(shard);
}

void ownership_set_unguarded(struct shard *shard, const struct bucket_set *unguarded) {
    if (bucket_set_equals(&shard->ownership.unguarded, unguarded)) return;
    shard->ownership.unguarded = *unguarded;
    ownership_on_change(shard);
}

void ownership_begin_watch(struct shard *shard) {
    shard->ownership.is_watched = true;
    ownership_on_change(shard);
}

void ownership_end_watch(struct shard *shard) {
    shard->ownership.is_watched = false;
    ownership_on_change(shard);
}

void ownership_note_ceded(struct shard *shard, const struct bucket_set *buckets, uint16_t target) {
    struct shard_ownership *ownership = &shard->ownership;
    struct ownership_hint newest = {target, *buckets}, *hints = ownership->hints;
    uint32_t count = 0;
    for (uint32_t i = 0; i < ownership->hint_count; i++) {
        bucket_set_subtract(&hints[i].buckets, buckets);
        if (hints[i].shard == target)
            bucket_set_unite(&newest.buckets, &hints[i].buckets);
        else if (!bucket_set_is_empty(&hints[i].buckets))
            hints[count++] = hints[i];
    }
    if (count == OWNERSHIP_HINTS_MAX) memmove(hints, hints + 1, --count * sizeof *hints);
    hints[count] = newest;
    ownership->hint_count = count + 1;
}

struct slice ownership_encode_owners(const struct shard *shard, struct arena *arena) {
    const struct shard_ownership *ownership = &shard->ownership;
    const struct bucket_set owned = ownership_owned(shard);
    size_t size = sizeof(uint32_t) + BUCKET_SET_BYTES +
                  ownership->hint_count * (sizeof(uint16_t) + BUCKET_SET_BYTES);
    struct writer writer = writer_of(arena_alloc(arena, size), size);
    writer_u32(&writer, ownership->version);
    bucket_set_write(&writer, &owned);
    for (uint32_t i = 0; i < ownership->hint_count; i++) {
        if (bucket_set_is_empty(&ownership->hints[i].buckets)) continue;
        writer_u16(&writer, ownership->hints[i].shard);
        bucket_set_write(&writer, &ownership->hints[i].buckets);
    }
    return writer_written(&writer);
}
