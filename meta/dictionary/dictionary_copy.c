/* dictionary_copy.c: keeps a copy of the data dictionary in each node group (R16).
 *
 *     claiming -> comparing -> idle <-> writing          any refusal: back to claiming
 *
 * A new controller does not know what a copy lacks. It counts all pairs as due, and reads the
 * copy to strike out the equal ones. A write takes all due pairs in one transaction
 * (DICTIONARY-COPY-1).
 */
#include "meta/dictionary/dictionary_copy.h"

#include "base/planted.h"
#include "meta/core/context.h"
#include "meta/dictionary/dictionary_store.h"
#include "meta/dictionary/pair_set.h"
#include "row/table/dictionary_table.h"

/* The controller stops waiting for a copy that has made no progress for this long. */
#define PATIENCE_US 1000000
#define REFUSED_US  10000000
/* A copy that has missed more deletions than this is compared again, which bounds its memory. */
#define MISSED_COUNT_MAX 65536

enum { CLAIMING, COMPARING, IDLE, WRITING };
static const struct machine_state states[] = {
    [CLAIMING] = {"claiming", TO(COMPARING)},
    [COMPARING] = {"comparing", TO(IDLE) | TO(CLAIMING)},
    [IDLE] = {"idle", TO(WRITING) | TO(CLAIMING)},
    [WRITING] = {"writing", TO(IDLE) | TO(CLAIMING)},
};

struct dictionary_copy {
    struct list_link member;
    struct machine machine;
    struct dictionary_link link;
    struct arena operation_arena;
    /* The pairs of the next write and of the present one. An empty value deletes its key. */
    struct slice_map due, written;
    bool is_growth; /* The due pairs may enlarge the copy. */
    /* The copy counts as lagging from this time on, until it is current again. */
    uint64_t awaited_until_us;
};

static struct dictionary_copies *copies_of(const struct controller *controller) {
    return &controller->dictionary_store->copies;
}

static struct dictionary_copy *copy_of(struct list_link *member) {
    return CONTAINER_OF(member, struct dictionary_copy, member);
}

static bool copy_is_current(const struct dictionary_copy *copy) {
    return copy->machine.state == IDLE && copy->due.count == 0;
}

static bool copy_lags(const struct controller *controller, const struct dictionary_copy *copy) {
    const struct placement *placement = &controller->state.placement;
    if (copy_is_current(copy)) return false;
    return controller->now_us >= copy->awaited_until_us ||
           !shard_has_live_primary(placement, placement_shard(placement, copy->link.shard));
}

static void copy_await(const struct controller *controller, struct dictionary_copy *copy) {
    copy->awaited_until_us = controller->now_us + controller_scaled(controller, PATIENCE_US);
}

static void copy_claim(struct controller *controller, struct dictionary_copy *copy) {
    if (copy->machine.state != CLAIMING) machine_move(&copy->machine, CLAIMING);
    pair_set_clear(&copy->due);
    pair_set_clear(&copy->written);
    dictionary_link_claim(controller, &copy->link);
}

/* ---- the list of copies ---- */

static void copy_open(struct controller *controller, uint16_t shard) {
    struct chunk_source *source = controller->options.source;
    LIST_EACH(member, &copies_of(controller)->all) {
        if (copy_of(member)->link.shard == shard) return;
    }
    struct dictionary_copy *copy = source->take(source, sizeof *copy);
    *copy = (struct dictionary_copy){.link = {.shard = shard}};
    machine_open(&copy->machine, states, CLAIMING);
    arena_open(&copy->operation_arena, source, 0);
    slice_map_open(&copy->due, source, 0);
    slice_map_open(&copy->written, source, 0);
    list_push_last(&copies_of(controller)->all, &copy->member);
    copy_claim(controller, copy);
    copy_await(controller, copy);
}

static void copy_close(struct controller *controller, struct dictionary_copy *copy) {
    list_remove(&copy->member);
    pair_set_clear(&copy->due);
    pair_set_clear(&copy->written);
    arena_close(&copy->operation_arena);
    controller->options.source->give(controller->options.source, copy, sizeof *copy);
}

void dictionary_copies_open(struct controller *controller) {
    slice_map_open(&copies_of(controller)->image, controller->options.source, 0);
    list_open(&copies_of(controller)->all);
}

void dictionary_copies_close(struct controller *controller) {
    LIST_EACH(member, &copies_of(controller)->all) copy_close(controller, copy_of(member));
    pair_set_clear(&copies_of(controller)->image);
}

bool dictionary_copy_is_in(const struct placement *placement,
                           const struct configuration_shard *shard) {
    const struct configuration_shard *system = placement_shard(placement, SHARD_SYSTEM);
    if (shard == NULL || shard->is_loading) return false;
    if (shard->group == system->group && !system->is_loading) return false;
    for (const struct configuration_shard *other = shard - 1; other > system; other--)
        if (other->group == shard->group) return false;
    return true;
}

static void copies_follow_placement(struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    struct dictionary_copies *copies = copies_of(controller);
    if (copies->placement_revision == placement->revision) return;
    copies->placement_revision = placement->revision;
    LIST_EACH(member, &copies->all) {
        if (!dictionary_copy_is_in(placement,
                                   placement_shard(placement, copy_of(member)->link.shard)))
            copy_close(controller, copy_of(member));
    }
    for (uint32_t i = 0; i < placement->shard_count; i++)
        if (dictionary_copy_is_in(placement, &placement->shards[i]))
            copy_open(controller, placement->shards[i].shard);
}

/* ---- changes of the dictionary ---- */

static void image_put(struct dictionary_copies *copies, struct slice key, struct slice value) {
    /* A new system shard must not put the last statement into its binlog again. */
    if (slice_equal(key, DICTIONARY_KEY_STREAM_STATEMENT)) return;
    struct config_store_pair *pair = pair_set_put(&copies->image, key, value);
    LIST_EACH(member, &copies->all) {
        if (copy_of(member)->machine.state != CLAIMING) pair_set_share(&copy_of(member)->due, pair);
    }
    if (value.size == 0) pair_set_remove(&copies->image, key);
}

static void image_stamp(struct controller *controller) {
    const struct dictionary_link *system = &controller->dictionary_store->link;
    uint8_t age[sizeof system->epoch + sizeof system->revision];
    store_be32(age, system->epoch);
    store_be64(age + sizeof system->epoch, system->revision);
    image_put(copies_of(controller), DICTIONARY_KEY_COPIED, slice_of(age, sizeof age));
}

void dictionary_copies_on_load(struct controller *controller, struct slice_map *pairs) {
    struct dictionary_copies *copies = copies_of(controller);
    LIST_EACH(member, &copies->all) {
        copy_claim(controller, copy_of(member));
        copy_await(controller, copy_of(member));
    }
    pair_set_remove(pairs, DICTIONARY_KEY_HEAD);
    pair_set_remove(pairs, DICTIONARY_KEY_STREAM_STATEMENT);
    pair_set_move(&copies->image, pairs);
    copies->is_salvaged = false;
    image_stamp(controller);
}

void dictionary_copies_on_commit(struct controller *controller, const struct decision *decision) {
    struct dictionary_copies *copies = copies_of(controller);
    LIST_EACH(member, &copies->all) {
        struct dictionary_copy *copy = copy_of(member);
        if (copy_is_current(copy)) copy_await(controller, copy);
        if (copy->due.count > copies->image.count + MISSED_COUNT_MAX) copy_claim(controller, copy);
        copy->is_growth |= decision->is_growth;
    }
    for (uint32_t i = 0; i < decision->pair_count; i++)
        image_put(copies, decision->pairs[i].key, decision->pairs[i].value);
    image_stamp(controller);
}

/* ---- requests and replies ---- */

static enum status compare_visit(struct controller *controller, struct dictionary_link *link,
                                 const struct config_store_pair *pair) {
    struct dictionary_copy *copy = CONTAINER_OF(link, struct dictionary_copy, link);
    const struct slice wanted = pair_set_value(&copies_of(controller)->image, pair->key);
    if (slice_equal(wanted, pair->value))
        pair_set_remove(&copy->due, pair->key);
    else if (wanted.size == 0 && !slice_equal(pair->key, DICTIONARY_KEY_HEAD))
        (void)pair_set_put(&copy->due, pair->key, SLICE_EMPTY);
    return STATUS_OK;
}

static void compare_begin(struct controller *controller, struct dictionary_copy *copy) {
    uint32_t at = 0;
    for (void *pair; (pair = slice_map_next(&copies_of(controller)->image, &at, NULL)) != NULL;)
        pair_set_share(&copy->due, pair);
    copy->is_growth = true;
    machine_move(&copy->machine, COMPARING);
    dictionary_link_read(&copy->link, &copy->operation_arena, compare_visit);
}

static void write_begin(struct dictionary_copy *copy) {
    arena_reset(&copy->operation_arena);
    pair_set_move(&copy->written, &copy->due);
    machine_move(&copy->machine, WRITING);
    dictionary_link_write(
        &copy->link,
        (struct link_write){.pairs = pair_set_list(&copy->written, &copy->operation_arena),
                            .pair_count = copy->written.count,
                            .is_growth = copy->is_growth});
    copy->is_growth = false;
}

static void copy_on_refused(struct controller *controller, struct dictionary_copy *copy,
                            enum status status) {
    copy_claim(controller, copy);
    if (status == STATUS_OLD_SCHEMA) return;
    copy->awaited_until_us = 0;
    copy->link.again_us = controller->now_us + REFUSED_US;
    if (status != STATUS_FULL) return;
    effects_log(
        controller->out, LOG_LEVEL_WARNING,
        slice_of_text(arena_printf(controller->out->arena,
                                   "shard %u has no memory for its copy of the data dictionary. "
                                   "Start its storage daemons with a larger --memory.",
                                   copy->link.shard)));
}

static void copy_on_reply(struct controller *controller, struct dictionary_copy *copy,
                          enum status status) {
    if (status == STATUS_BUSY) return;
    if (!copy_lags(controller, copy)) copy_await(controller, copy);
    if (status == STATUS_END) return;
    if (status != STATUS_OK) {
        copy_on_refused(controller, copy, status);
    } else if (copy->machine.state == CLAIMING) {
        compare_begin(controller, copy);
    } else {
        pair_set_clear(&copy->written);
        machine_move(&copy->machine, IDLE);
        copy_await(controller, copy);
    }
}

bool dictionary_copies_on_reply(struct controller *controller, const struct message *message) {
    LIST_EACH(member, &copies_of(controller)->all) {
        const enum status status =
            dictionary_link_on_reply(controller, &copy_of(member)->link, message);
        if (status == STATUS_NOT_FOUND) continue;
        copy_on_reply(controller, copy_of(member), status);
        return true;
    }
    return false;
}

void dictionary_copies_on_peer(struct controller *controller, const struct peer *peer) {
    LIST_EACH(member, &copies_of(controller)->all)
    dictionary_link_on_peer(controller, &copy_of(member)->link, peer);
}

/* Returns the value that has_lagging_copy should have, given its present one. */
static bool lag_wanted(const struct controller *controller, const struct placement *placement) {
    LIST_EACH(member, &copies_of(controller)->all) {
        if (copy_lags(controller, copy_of(member))) return true;
        if (placement->has_lagging_copy && !copy_is_current(copy_of(member))) return true;
    }
    return false;
}

void dictionary_copies_decide_placement(struct controller *controller, struct decision *decision) {
    const bool lags = copies_of(controller)->is_lag_proposed =
        lag_wanted(controller, &decision->proposed);
    if (lags == decision->proposed.has_lagging_copy) return;
    decision->proposed.has_lagging_copy = lags;
    decision_put_copies(decision);
}

bool dictionary_copies_work(struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    struct dictionary_copies *copies = copies_of(controller);
    const bool is_lag_stored = placement->has_lagging_copy && copies->is_lag_proposed;
    bool may_go_on = true;
    copies_follow_placement(controller);
    LIST_EACH(member, &copies->all) {
        struct dictionary_copy *copy = copy_of(member);
        if (copy->machine.state == IDLE && copy->due.count > 0) write_begin(copy);
        dictionary_link_work(controller, &copy->link);
        may_go_on &= copy_is_current(copy) || (is_lag_stored && copy_lags(controller, copy));
    }
    if (lag_wanted(controller, placement) != copies->is_lag_proposed)
        controller->is_placement_due = true;
    return may_go_on || PLANTED(COPY_LATER);
}

uint64_t dictionary_copies_deadline(const struct controller *controller) {
    uint64_t at_us = UINT64_MAX;
    LIST_EACH(member, &copies_of(controller)->all) {
        const struct dictionary_copy *copy = copy_of(member);
        at_us = MIN(at_us, dictionary_link_deadline(controller, &copy->link));
        if (!copy_is_current(copy) && !copy_lags(controller, copy))
            at_us = MIN(at_us, copy->awaited_until_us);
    }
    return at_us;
}
