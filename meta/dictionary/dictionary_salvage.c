/* dictionary_salvage.c: finds the newest copy of the data dictionary (R16).
 *
 * No shard can commit without the system shard, so the controller cannot claim a copy. It first
 * reads the head row with the epoch 0, and then all rows with the epoch and revision from there.
 * The shard refuses that read if a write intervenes. The copies are read in turn to save memory.
 */
#include "meta/core/context.h"
#include "meta/dictionary/dictionary_store.h"
#include "meta/dictionary/pair_set.h"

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

/* Turns to the first copy in a shard whose id is at least `shard_min`, or ends the search. */
static void salvage_seek(struct controller *controller, uint32_t shard_min) {
    const struct placement *placement = &controller->state.placement;
    struct dictionary_salvage *salvage = &controller->dictionary_store->salvage;
    struct dictionary_copies *copies = &controller->dictionary_store->copies;
    pair_set_clear(&salvage->read);
    salvage->link = (struct dictionary_link){0};
    for (uint32_t i = 0; i < placement->shard_count; i++) {
        const struct configuration_shard *shard = &placement->shards[i];
        if (shard->shard < shard_min || !dictionary_copy_is_in(placement, shard) ||
            !shard_has_live_primary(placement, shard))
            continue;
        salvage->link.shard = shard->shard;
        dictionary_link_read(&salvage->link, &salvage->read_arena, salvage_visit);
        return;
    }
    if (copies->image.count == 0) {
        pair_set_move(&copies->image, &salvage->newest);
        copies->is_salvaged = true;
    }
    pair_set_clear(&salvage->newest);
}

void dictionary_salvage_begin(struct controller *controller) {
    if (controller->dictionary_store->salvage.link.state == LINK_IDLE) salvage_seek(controller, 0);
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
    if (status == STATUS_OK &&
        slice_compare(pair_set_value(&salvage->read, DICTIONARY_KEY_COPIED),
                      pair_set_value(&salvage->newest, DICTIONARY_KEY_COPIED)) > 0)
        pair_set_move(&salvage->newest, &salvage->read);
    const bool has_changed = status == STATUS_OLD_SCHEMA && had_head;
    salvage_seek(controller, has_changed ? link->shard : link->shard + 1u);
    return true;
}
