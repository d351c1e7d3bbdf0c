/* dictionary_salvage.c: finds the newest copy of the data dictionary (R16).
 *
 * No shard can commit without the system shard, so the controller cannot claim a copy. It first
 * reads the head row with the epoch 0, and then all rows with the epoch and revision from there.
 * The shard refuses that read if a write intervenes. The copies are read in turn to save memory.
 */
#include "base/hash.h"
#include "base/planted.h"
#include "meta/core/context.h"
#include "meta/dictionary/dictionary_store.h"
#include "meta/dictionary/pair_set.h"
#include "row/table/salvage_mark.h"

void dictionary_salvage_open(struct controller *controller) {
    struct dictionary_salvage *salvage = &controller->dictionary_store->salvage;
    arena_open(&salvage->read_arena, controller->options.source, 0);
    slice_map_open(&salvage->read, controller->options.source, 0);
    slice_map_open(&salvage->newest, controller->options.source, 0);
}

void dictionary_salvage_close(struct controller *controller) {
    struct dictionary_salvage *salvage = &controller->dictionary_store->salvage;
    arena_close(&salvage->read_arena);
    pair_set_clear(&salvage->read);
    pair_set_clear(&salvage->newest);
}

static enum status salvage_visit(struct controller *controller, struct dictionary_link *link,
                                 const struct config_store_pair *pair) {
    if (!slice_equal(pair->key, DICTIONARY_KEY_HEAD)) {
        (void)pair_set_put(&controller->dictionary_store->salvage.read, pair->key, pair->value);
        return STATUS_OK;
    }
    struct reader head = reader_of(pair->value);
    if (reader_u64(&head) != controller->state.placement.dictionary_id) return STATUS_CORRUPT;
    link->epoch = reader_u32(&head);
    link->revision = reader_u64(&head);
    return head.failed ? STATUS_CORRUPT : STATUS_OK;
}

static bool copy_is_readable(const struct placement *placement,
                             const struct configuration_shard *shard) {
    return dictionary_copy_is_in(placement, shard) && shard_has_live_primary(placement, shard);
}

static bool copy_is_newer(const struct slice_map *copy, const struct slice_map *other) {
    return slice_compare(pair_set_value(copy, DICTIONARY_KEY_COPIED),
                         pair_set_value(other, DICTIONARY_KEY_COPIED)) > 0;
}

/* Turns to the first copy in a shard whose id is at least `shard_min`, or ends the search. */
static void salvage_seek(struct controller *controller, uint32_t shard_min) {
    const struct placement *placement = &controller->state.placement;
    struct dictionary_salvage *salvage = &controller->dictionary_store->salvage;
    struct dictionary_copies *copies = &controller->dictionary_store->copies;
    pair_set_clear(&salvage->read);
    salvage->link = (struct dictionary_link){0};
    for (uint32_t i = 0; i < placement->shard_count; i++) {
        const struct configuration_shard *shard = &placement->shards[i];
        if (shard->shard < shard_min || !copy_is_readable(placement, shard)) continue;
        salvage->link.shard = shard->shard;
        dictionary_link_read(&salvage->link, &salvage->read_arena, salvage_visit);
        return;
    }
    if (copies->image.count == 0 ||
        (copies->is_salvaged && copy_is_newer(&salvage->newest, &copies->image))) {
        pair_set_move(&copies->image, &salvage->newest);
        copies->is_salvaged = true;
    }
    pair_set_clear(&salvage->newest);
}

bool dictionary_salvage_find(struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    const struct dictionary_copies *copies = &controller->dictionary_store->copies;
    struct dictionary_salvage *salvage = &controller->dictionary_store->salvage;
    if (copies->image.count > 0 && !copies->is_salvaged) return true;
    if (salvage->link.state != LINK_IDLE) return false;
    /* A group that has started since the last search may have a newer copy. */
    uint64_t hash = 0;
    for (uint32_t i = 0; i < placement->shard_count; i++) {
        const struct configuration_shard *shard = &placement->shards[i];
        const uint32_t source[] = {shard->shard, shard->term};
        if (copy_is_readable(placement, shard))
            hash = hash_bytes_seeded(slice_of(source, sizeof source), hash);
    }
    if (copies->image.count > 0 && hash == salvage->sources_hash) return true;
    salvage->sources_hash = hash;
    salvage_seek(controller, 0);
    return false;
}

void dictionary_salvage_work(struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    struct dictionary_link *link = &controller->dictionary_store->salvage.link;
    if (link->state == LINK_IDLE) return;
    if (!shard_has_live_primary(placement, placement_shard(placement, link->shard)))
        salvage_seek(controller, link->shard + 1u);
    dictionary_link_work(controller, link);
}

bool dictionary_salvage_on_reply(struct controller *controller, const struct message *message) {
    struct dictionary_salvage *salvage = &controller->dictionary_store->salvage;
    struct dictionary_link *link = &salvage->link;
    const bool had_head = link->epoch != 0;
    const enum status status = dictionary_link_on_reply(controller, link, message);
    if (status == STATUS_NOT_FOUND) return false;
    if (status == STATUS_BUSY || status == STATUS_END) return true;
    if (status == STATUS_OK && !had_head && link->epoch != 0) {
        dictionary_link_read(link, &salvage->read_arena, salvage_visit);
        return true;
    }
    if (status == STATUS_OK && copy_is_newer(&salvage->read, &salvage->newest))
        pair_set_move(&salvage->newest, &salvage->read);
    const bool has_changed = status == STATUS_OLD_SCHEMA && had_head;
    salvage_seek(controller, has_changed ? link->shard : link->shard + 1u);
    return true;
}

/* ---- the dictionary of a new system shard ---- */

bool dictionary_salvage_may_lag(const struct controller *controller) {
    return controller->dictionary_store->copies.is_salvaged &&
           controller->state.placement.has_lagging_copy;
}

static bool key_is_of_account(struct slice key) {
    return slice_has_prefix(key, SLICE_LITERAL("object/mysql\0account/"));
}

/* Returns whether the object keeps its progress in the system shard. */
static bool key_is_of_channel_or_event(struct slice key) {
    if (slice_has_prefix(key, SLICE_LITERAL("object/mysql\0replica/"))) return true;
    if (!slice_has_prefix(key, SLICE_LITERAL("object/"))) return false;
    const size_t name_at = strnlen((const char *)key.data, key.size);
    return slice_has_prefix(slice_part(key, name_at, key.size), SLICE_LITERAL("\0event/"));
}

static void pair_mark(struct config_store_pair *pair, struct arena *arena) {
    struct buffer marked = buffer_of(arena);
    buffer_append(&marked, pair->value);
    buffer_append_byte(&marked, SALVAGE_MARK);
    pair->value = buffer_slice(&marked);
}

struct config_store_pair *dictionary_salvage_list(struct controller *controller,
                                                  struct arena *arena) {
    const struct slice_map *image = &controller->dictionary_store->copies.image;
    const bool suspends = dictionary_salvage_may_lag(controller) && !PLANTED(TRUST_OLD_ACCOUNTS);
    struct config_store_pair *pairs = pair_set_list(image, arena);
    for (uint32_t i = 0; i < image->count; i++)
        if (key_is_of_account(pairs[i].key) ? suspends : key_is_of_channel_or_event(pairs[i].key))
            pair_mark(&pairs[i], arena);
    return pairs;
}

struct link_write dictionary_salvage_marks(const struct slice_map *loaded, struct arena *arena) {
    struct config_store_pair *pairs = pair_set_list(loaded, arena);
    uint32_t count = 0;
    for (uint32_t i = 0; i < loaded->count; i++) {
        if (key_is_of_account(pairs[i].key) || key_is_of_channel_or_event(pairs[i].key))
            pair_mark(&pairs[i], arena);
        else if (!slice_equal(pairs[i].key, STATE_KEY_DICTIONARY))
            continue;
        pairs[count++] = pairs[i];
    }
    return (struct link_write){.pairs = pairs, .pair_count = count};
}
