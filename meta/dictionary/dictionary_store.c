/* dictionary_store.c: loads the data dictionary from the system shard, and writes decisions to it.
 *
 *     waiting -> claiming -> reading -> marking -> ready -> writing -> copying or fencing -> ready
 *                             ^   |
 *                            creating      another revision, or a lost system shard: to claiming
 *
 *     waiting    for the configuration store to commit this controller's epoch
 *     claiming   writes the epoch into the dictionary, which ends the writes of earlier controllers
 *     reading    loads the rows in pieces
 *     creating   writes the empty dictionary of a new cluster, or a copy into a new system shard.
 *                It also suspends the accounts after a recovery from an old log (R9).
 *     marking    waits for the configuration store to record that, and for the copies (R16)
 *     writing    commits a decision
 *     copying    waits until the other node groups have the decision
 *     fencing    commits an empty write after a refused one
 *
 * This state machine is independent of the one in controller.c. The dictionary needs a primary of
 * the system shard, so the choice of that primary must never wait for the dictionary (V7).
 *
 *   (DICTIONARY-STORE-1) A write has a revision of its own, and is repeated unchanged until a
 *       primary answers. A primary that already has the revision answers OK. A failover therefore
 *       needs no reload, and no request sees an unknown outcome because of it.
 *   (DICTIONARY-STORE-2) A delayed copy of a refused write could still commit. The refusal is
 *       therefore passed on only after an empty write has taken the revision away.
 *   (DICTIONARY-STORE-3) The controller stops, and changes nothing, if the shard's dictionary has
 *       another id or a later epoch, or is missing although the configuration store records it.
 *       With etcd, a later epoch only deposes it (ELECTION-6).
 */
#include "meta/dictionary/dictionary_store.h"
#include "base/planted.h"
#include "meta/core/context.h"
#include "meta/core/mediator.h"
#include "meta/core/placement_store.h"
#include "meta/dictionary/dictionary.h"
#include "meta/dictionary/pair_set.h"
#include "meta/job/ddl_state.h"

#define FULL_US 100000
/* DDL requests wait this long for a system shard that does not answer. */
#define STALL_US         10000000
#define STALL_AGAIN_US   1000000
#define SALVAGE_AGAIN_US 100000
/* SQL daemons and shards may know later dictionary versions than a lagging copy does. */
#define VERSION_GAP (1u << 20)

enum { WAITING, CLAIMING, READING, CREATING, MARKING, READY, WRITING, COPYING, FENCING };
static const struct machine_state states[] = {
    [WAITING] = {"waiting", TO(CLAIMING)},
    [CLAIMING] = {"claiming", TO(READING)},
    [READING] = {"reading", TO(CREATING) | TO(MARKING) | TO(CLAIMING)},
    [CREATING] = {"creating", TO(READING) | TO(CLAIMING)},
    [MARKING] = {"marking", TO(READY) | TO(CLAIMING)},
    [READY] = {"ready", TO(WRITING) | TO(CLAIMING)},
    [WRITING] = {"writing", TO(COPYING) | TO(FENCING) | TO(CLAIMING)},
    [COPYING] = {"copying", TO(READY) | TO(CLAIMING)},
    [FENCING] = {"fencing", TO(READY) | TO(CLAIMING)},
};

void dictionary_store_open(struct controller *controller) {
    struct dictionary_store *store = controller->dictionary_store;
    machine_open(&store->machine, states, WAITING);
    arena_open(&store->decision_arena, controller->options.source, 0);
    slice_map_open(&store->read, controller->options.source, 0);
    store->link.shard = SHARD_SYSTEM;
    dictionary_copies_open(controller);
    dictionary_salvage_open(controller);
    dictionary_store_on_claim(controller);
}

void dictionary_store_close(struct controller *controller) {
    dictionary_salvage_close(controller);
    dictionary_copies_close(controller);
    pair_set_clear(&controller->dictionary_store->read);
    arena_close(&controller->dictionary_store->decision_arena);
}

void dictionary_store_on_claim(struct controller *controller) {
    controller->dictionary_store->stalled_at_us =
        controller->now_us + controller_scaled(controller, STALL_US);
}

bool dictionary_store_is_loaded(const struct controller *controller) {
    return controller->dictionary_store->machine.state >= READY;
}

bool dictionary_store_knows_empty(const struct controller *controller, uint16_t shard) {
    if (dictionary_store_is_loaded(controller))
        return shard != SHARD_SYSTEM && controller->state.dictionary.next_table_id == 1;
    return !controller->state.placement.has_dictionary;
}

static void store_log(struct controller *controller, enum log_level level, const char *text) {
    effects_log(controller->out, level, slice_of_text(text));
}

static void write_begin(struct controller *controller, uint8_t state, struct link_write write) {
    machine_move(&controller->dictionary_store->machine, state);
    dictionary_link_write(&controller->dictionary_store->link, write);
}

void dictionary_store_on_peer(struct controller *controller, const struct peer *peer) {
    dictionary_link_on_peer(controller, &controller->dictionary_store->link, peer);
    dictionary_copies_on_peer(controller, peer);
}

/* ---- a new cluster ---- */

/* Creates an empty dictionary, whose version and next table id are both 1. */
static void create_begin(struct controller *controller) {
    static const uint8_t counters[8] = {1, 0, 0, 0, 1, 0, 0, 0};
    struct config_store_pair *pair =
        arena_new(&controller->dictionary_store->decision_arena, struct config_store_pair);
    *pair = (struct config_store_pair){STATE_KEY_DICTIONARY, slice_of(counters, sizeof counters),
                                       REVISION_ANY};
    write_begin(controller, CREATING, (struct link_write){.pairs = pair, .pair_count = 1});
}

void dictionary_store_decide_placement(struct controller *controller, struct decision *decision) {
    const struct dictionary_store *store = controller->dictionary_store;
    struct placement *proposed = &decision->proposed;
    if (proposed->dictionary_id == 0) {
        proposed->dictionary_id = MAX(controller->options.registration_nonce, (uint64_t)1);
        decision->is_placement_changed = true;
    }
    if (store->machine.state >= MARKING) dictionary_copies_decide_placement(controller, decision);
    if (store->machine.state != MARKING) return;
    if (proposed->is_dictionary_rolled_back) {
        proposed->is_dictionary_rolled_back = false;
        decision_put_copies(decision);
    }
    if (!proposed->has_dictionary) proposed->has_dictionary = decision->is_placement_changed = true;
}

/* ---- loading ---- */

static void claim_begin(struct controller *controller) {
    struct dictionary_store *store = controller->dictionary_store;
    uint64_t cursor = 0;
    for (struct sql_daemon *daemon;
         (daemon = map_next(&controller->ddl_state->daemons, &cursor, NULL)) != NULL;)
        transfer_end(&daemon->transfer);
    if (store->machine.state != CLAIMING) machine_move(&store->machine, CLAIMING);
    dictionary_link_claim(controller, &store->link);
}

static enum status read_visit(struct controller *controller, struct dictionary_link *link,
                              const struct config_store_pair *pair) {
    (void)pair_set_put(&CONTAINER_OF(link, struct dictionary_store, link)->read, pair->key,
                       pair->value);
    return state_apply(&controller->state, pair);
}

static void read_begin(struct controller *controller) {
    struct dictionary_store *store = controller->dictionary_store;
    state_clear_dictionary(&controller->state);
    pair_set_clear(&store->read);
    machine_move(&store->machine, READING);
    dictionary_link_read(&store->link, &store->decision_arena, read_visit);
}

bool dictionary_store_salvage(struct controller *controller) {
    struct dictionary_store *store = controller->dictionary_store;
    if (store->machine.state == WAITING) return false;
    claim_begin(controller);
    if (!dictionary_salvage_find(controller)) return false;
    state_clear_dictionary(&controller->state);
    uint32_t at = 0;
    for (const void *pair; (pair = slice_map_next(&store->copies.image, &at, NULL)) != NULL;)
        if (state_apply(&controller->state, pair) != STATUS_OK) return false;
    return true;
}

/* Makes an outdated dictionary continue above the versions and table ids that may have been used.
 * */
static void counters_raise(struct controller *controller, struct slice_map *pairs) {
    struct reader old = reader_of(pair_set_value(pairs, STATE_KEY_DICTIONARY));
    struct buffer counters = buffer_of(&controller->dictionary_store->decision_arena);
    pack_u32(&counters, reader_u32(&old) + VERSION_GAP);
    const uint32_t next_table_id = reader_u32(&old);
    pack_u32(&counters, MAX(next_table_id, controller->state.placement.table_id_floor + 1));
    (void)pair_set_put(pairs, STATE_KEY_DICTIONARY, buffer_slice(&counters));
}

static void log_suspension(struct controller *controller) {
    store_log(controller, LOG_LEVEL_WARNING,
              "all accounts are suspended, because their surviving copy may be outdated. Run "
              "`tessera reset-root`, and then check and unlock the others.");
}

/* Writes the salvaged dictionary into a new system shard (R16). */
static void seed_begin(struct controller *controller) {
    struct dictionary_store *store = controller->dictionary_store;
    struct slice_map *image = &store->copies.image;
    if (!dictionary_salvage_find(controller)) {
        claim_begin(controller);
        store->link.again_us = controller->now_us + SALVAGE_AGAIN_US;
        return;
    }
    if (dictionary_salvage_may_lag(controller)) log_suspension(controller);
    counters_raise(controller, image);
    write_begin(
        controller, CREATING,
        (struct link_write){.pairs = dictionary_salvage_list(controller, &store->decision_arena),
                            .pair_count = image->count});
}

/* No statement can unlock an account before the placement has recorded this write, so a later claim
 * may simply repeat it. */
static void suspension_begin(struct controller *controller) {
    struct dictionary_store *store = controller->dictionary_store;
    log_suspension(controller);
    counters_raise(controller, &store->read);
    write_begin(controller, CREATING,
                dictionary_salvage_marks(&store->read, &store->decision_arena));
    store->suspension_revision = store->link.write.revision;
}

static void read_end(struct controller *controller) {
    struct dictionary_store *store = controller->dictionary_store;
    const bool exists = slice_map_find(&store->read, STATE_KEY_DICTIONARY) != NULL;
    if (exists && controller->state.placement.is_dictionary_rolled_back &&
        store->link.revision != store->suspension_revision) {
        suspension_begin(controller);
    } else if (exists) {
        dictionary_copies_on_load(controller, &store->read);
        machine_move(&store->machine, MARKING);
        controller->is_decision_wanted = true;
    } else if (placement_replaces_system_shard(&controller->state.placement)) {
        seed_begin(controller);
    } else if (controller->state.placement.has_dictionary) {
        effects_stop_as(
            controller->out, STOP_REFUSED,
            "the system shard has no data dictionary, although the placement says that it "
            "had one. Its files are older than the placement or from another cluster. "
            "Restore all files of the cluster from the same backup.");
    } else {
        create_begin(controller);
    }
}

/* Starts serving DDL, once the placement records that the system shard has the dictionary. */
static void load_finish(struct controller *controller) {
    struct dictionary_store *store = controller->dictionary_store;
    if (PLANTED(FORGET_ENTRY_OWNERS)) {
        owner_ledger_close(&controller->state);
        owner_ledger_open(&controller->state);
    }
    /* After `tessera recover`, skip table ids that the system shard lost but other shards may
     * use. */
    uint32_t *next_table_id = &controller->state.dictionary.next_table_id;
    *next_table_id = MAX(*next_table_id, controller->state.placement.table_id_floor + 1);
    machine_move(&store->machine, READY);
    store->again_us = controller->now_us;
    controller->is_decision_wanted = true;
    controller_on_dictionary_loaded(controller);
    dictionary_on_load(controller);
}

/* ---- writing a change of the dictionary ---- */

static void decision_begin(struct controller *controller) {
    struct dictionary_store *store = controller->dictionary_store;
    struct decision *decision = &store->decision;
    controller->is_dictionary_due = false;
    arena_reset(&store->decision_arena);
    decision_open(decision, &controller->state, &store->decision_arena);
    dictionary_decide(controller, decision);
    CHECK(!decision->is_placement_changed);
    if (!decision_finish(decision)) return;
    store->stalled_at_us = controller->now_us + controller_scaled(controller, STALL_US);
    write_begin(controller, WRITING,
                (struct link_write){.pairs = decision->pairs,
                                    .pair_count = decision->pair_count,
                                    .history = buffer_slice(&decision->history),
                                    .is_growth = decision->is_growth});
}

/* Logs when the system shard runs out of memory for the dictionary, and when it has some again. */
static void log_full(struct controller *controller, enum status status) {
    struct dictionary_store *store = controller->dictionary_store;
    if (store->is_full == (status == STATUS_FULL)) return;
    store->is_full = !store->is_full;
    if (store->is_full)
        store_log(controller, LOG_LEVEL_ERROR,
                  "the system shard has no memory for a change of the data dictionary. Drop "
                  "tables, or start its storage daemons with a larger --memory.");
    else
        store_log(controller, LOG_LEVEL_INFO, "the data dictionary is writable again");
}

static void decision_apply(struct controller *controller) {
    struct dictionary_store *store = controller->dictionary_store;
    const struct decision *decision = &store->decision;
    log_full(controller, STATUS_OK);
    bool is_pushed = dictionary_push(controller, decision);
    for (uint32_t i = 0; i < decision->pair_count; i++) {
        enum status status = state_apply(&controller->state, &decision->pairs[i]);
        CHECK(status == STATUS_OK); /* Decoding cannot fail: we encoded this pair. */
    }
    if (!is_pushed) dictionary_push_to_all(controller);
    machine_move(&store->machine, READY);
    controller->is_decision_wanted = true;
    dictionary_on_decided(controller);
}

/* Fails the DDL requests of a refused dictionary write, and pauses before a job retries. */
static void decision_discard(struct controller *controller) {
    struct dictionary_store *store = controller->dictionary_store;
    machine_move(&store->machine, READY);
    controller->is_decision_wanted = true;
    if (!dictionary_on_refused(controller, store->refusal))
        store->again_us = controller->now_us + FULL_US;
}

/* ---- replies of the system shard ---- */

static void on_complete(struct controller *controller) {
    struct dictionary_store *store = controller->dictionary_store;
    uint8_t state = store->machine.state;
    if (state == WRITING) {
        dictionary_copies_on_commit(controller, &store->decision);
        machine_move(&store->machine, COPYING);
    } else if (state == FENCING) {
        decision_discard(controller);
    } else if (state == READING) {
        read_end(controller);
    } else {
        read_begin(controller);
    }
}

/* Handles a refusal that a repetition of the same request would get again. */
static void on_refused(struct controller *controller, enum status status) {
    struct dictionary_store *store = controller->dictionary_store;
    if (status == STATUS_FULL) log_full(controller, status);
    if (store->machine.state == WRITING) {
        store->refusal = status;
        /* Commit an empty write first, so that a delayed copy of the refused one can never
         * commit. */
        write_begin(controller, FENCING, (struct link_write){0});
    } else if (status == STATUS_FULL) {
        store->link.again_us = controller->now_us + FULL_US;
    } else if (store->machine.state == READING) {
        effects_stop_as(controller->out, STOP_REFUSED,
                        "the data dictionary is damaged, or a newer release wrote it. Run that "
                        "release, or restore the cluster from a backup.");
    } else {
        effects_stop_as(controller->out, STOP_REFUSED,
                        "the system shard refuses the first write of the data dictionary, so its "
                        "files are probably damaged. Restore the cluster from a backup.");
    }
}

static void on_done(struct controller *controller, enum status status) {
    if (status == STATUS_OK)
        on_complete(controller);
    else if (status == STATUS_OLD_SCHEMA)
        claim_begin(controller);
    else if (status == STATUS_DENIED) /* The shard's dictionary has another cluster's id. */
        effects_stop_as(
            controller->out, STOP_REFUSED,
            arena_printf(&controller->controller_arena,
                         "%s does not belong to the data dictionary in the system shard. It "
                         "is from another cluster, or an old copy. Put back this cluster's files.",
                         placement_store_name(controller)));
    else if (status == STATUS_OUT_OF_RANGE && placement_store_is_shared(controller))
        controller_on_fenced(controller);
    else if (status == STATUS_OUT_OF_RANGE)
        effects_stop_as(controller->out, STOP_REFUSED,
                        "a later controller has written the data dictionary. Check that no second "
                        "controller runs, and that meta.sqlite was not restored from an old copy.");
    else if (status == STATUS_FULL || status == STATUS_TOO_LARGE || status == STATUS_CORRUPT)
        on_refused(controller, status);
}

bool dictionary_store_on_reply(struct controller *controller, const struct message *message) {
    struct dictionary_store *store = controller->dictionary_store;
    const enum status status = dictionary_link_on_reply(controller, &store->link, message);
    if (status == STATUS_NOT_FOUND)
        return dictionary_copies_on_reply(controller, message) ||
               dictionary_salvage_on_reply(controller, message);
    if (status == STATUS_OK || status == STATUS_END)
        store->stalled_at_us = controller->now_us + controller_scaled(controller, STALL_US);
    on_done(controller, status);
    return true;
}

/* ---- entry points for controller.c ---- */

static void epoch_await(struct controller *controller) {
    if (controller_epoch(controller) == 0 || controller->state.placement.dictionary_id == 0) return;
    claim_begin(controller);
}

void dictionary_store_work(struct controller *controller) {
    struct dictionary_store *store = controller->dictionary_store;
    const struct placement *placement = &controller->state.placement;
    if (store->machine.state == WAITING) epoch_await(controller);
    dictionary_salvage_work(controller);
    const bool is_copied = store->machine.state >= MARKING && dictionary_copies_work(controller);
    if (is_copied && store->machine.state == COPYING) decision_apply(controller);
    if (is_copied && store->machine.state == MARKING && placement->has_dictionary &&
        !placement->is_dictionary_rolled_back)
        load_finish(controller);
    if (store->machine.state == READY) dictionary_work(controller);
    controller_schedule_decisions(controller);
    if (store->machine.state == READY && controller->is_dictionary_due &&
        store->again_us <= controller->now_us) {
        decision_begin(controller);
        /* Even if nothing was written, there may be schema changes or replies to send. */
        if (store->machine.state == READY) dictionary_work(controller);
    }
    dictionary_link_work(controller, &store->link);
    if (store->machine.state == READY || controller->now_us < store->stalled_at_us) return;
    store->stalled_at_us = controller->now_us + STALL_AGAIN_US;
    dictionary_on_stalled(controller, controller->now_us - controller_scaled(controller, STALL_US));
}

uint64_t dictionary_store_deadline(const struct controller *controller) {
    const struct dictionary_store *store = controller->dictionary_store;
    uint64_t at_us = MIN(dictionary_link_deadline(controller, &store->link),
                         dictionary_link_deadline(controller, &store->salvage.link));
    if (store->machine.state >= MARKING) at_us = MIN(at_us, dictionary_copies_deadline(controller));
    if (store->machine.state != READY) return MIN(at_us, store->stalled_at_us);
    if (controller->is_dictionary_due) at_us = MIN(at_us, store->again_us);
    return MIN(at_us, dictionary_deadline(controller));
}
