/* dictionary_store.c: loads the data dictionary from the system shard, and writes decisions to it.
 *
 *     waiting -> claiming -> reading -> marking -> ready <-> writing -> fencing -> ready
 *                             ^   |
 *                            creating           a write that finds another revision: to claiming
 *
 *     waiting    for the configuration store to commit this controller's epoch
 *     claiming   writes the epoch into the dictionary, which ends the writes of earlier controllers
 *     reading    loads the rows in pieces
 *     creating   writes the empty dictionary of a new cluster
 *     marking    waits for the configuration store to record that the system shard has it
 *     writing    commits a decision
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
#include "meta/job/ddl_state.h"
#include "row/table/dictionary_table.h"

#define BUSY_US  2000
#define AGAIN_US 1000000
#define FULL_US  100000
/* DDL requests wait this long for a system shard that does not answer. */
#define STALL_US       10000000
#define STALL_AGAIN_US 1000000
/* The most rows and bytes in one message of a dictionary write, to bound the shard's work. */
#define PART_PIECES_MAX (STEP_ROWS_MAX / 4)
#define PART_BYTES_MAX  (256 * KIB)

enum { WAITING, CLAIMING, READING, CREATING, MARKING, READY, WRITING, FENCING };
static const struct machine_state states[] = {
    [WAITING] = {"waiting", TO(CLAIMING)},
    [CLAIMING] = {"claiming", TO(READING)},
    [READING] = {"reading", TO(CREATING) | TO(MARKING) | TO(CLAIMING)},
    [CREATING] = {"creating", TO(READING) | TO(CLAIMING)},
    [MARKING] = {"marking", TO(READY)},
    [READY] = {"ready", TO(WRITING)},
    [WRITING] = {"writing", TO(READY) | TO(FENCING) | TO(CLAIMING)},
    [FENCING] = {"fencing", TO(READY) | TO(CLAIMING)},
};

void dictionary_store_open(struct controller *controller) {
    struct dictionary_store *store = controller->dictionary_store;
    machine_open(&store->machine, states, WAITING);
    arena_open(&store->decision_arena, controller->options.source, 0);
    dictionary_store_on_claim(controller);
}

void dictionary_store_close(struct controller *controller) {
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

/* ---- requests to the system shard ---- */

static const struct configuration_shard *system_shard(const struct controller *controller) {
    const struct configuration_shard *shard =
        placement_shard(&controller->state.placement, SHARD_SYSTEM);
    return shard == NULL || shard->primary == 0 ? NULL : shard;
}

static bool has_request(const struct dictionary_store *store) {
    uint8_t state = store->machine.state;
    return state != WAITING && state != MARKING && state != READY;
}

/* Enters `state`, and schedules its request to the system shard to be sent at once. */
static void request_begin(struct controller *controller, uint8_t state) {
    struct dictionary_store *store = controller->dictionary_store;
    if (store->machine.state != state) machine_move(&store->machine, state);
    store->request_id = 0;
    store->again_us = controller->now_us;
}

static void write_begin(struct controller *controller, uint8_t state, struct store_write write) {
    struct dictionary_store *store = controller->dictionary_store;
    store->write = write;
    store->write.revision = ++store->revision_last;
    request_begin(controller, state);
}

/* Encodes the next message of a write, from write->sent on, and stores its end in write->next. */
static struct slice write_pack_part(struct store_write *write, struct arena *arena) {
    struct buffer pieces = buffer_of(arena);
    struct write_cursor at = write->sent;
    for (uint32_t count = 0; count < PART_PIECES_MAX; count++) {
        if (at.pair == write->pair_count || pieces.size >= PART_BYTES_MAX) break;
        const struct config_store_pair *pair = &write->pairs[at.pair];
        size_t offset = (size_t)at.piece * DICTIONARY_PIECE_BYTES;
        struct slice bytes = slice_part(pair->value, offset, DICTIONARY_PIECE_BYTES);
        pack_piece(&pieces, &(struct pack_piece){pair->key, at.piece++, bytes});
        if (bytes.size < DICTIONARY_PIECE_BYTES)
            at = (struct write_cursor){at.part, at.pair + 1, 0};
    }
    at.part++;
    write->next = at;
    return buffer_slice(&pieces);
}

static struct dictionary_write write_message(struct controller *controller) {
    struct dictionary_store *store = controller->dictionary_store;
    struct store_write *write = &store->write;
    struct arena *arena = controller->out->arena;
    struct slice pieces = write_pack_part(write, arena);
    bool has_more = write->next.pair < write->pair_count;
    return (struct dictionary_write){
        .dictionary_id = controller->state.placement.dictionary_id,
        .epoch = store->epoch,
        .revision = write->revision,
        .based_on = store->machine.state == CLAIMING ? 0 : store->revision,
        .part = write->sent.part,
        .has_more = has_more,
        .is_growth = write->is_growth,
        .pieces = pieces,
        .history = has_more ? SLICE_EMPTY : arena_copy(arena, write->history)};
}

static void request_send(struct controller *controller) {
    struct dictionary_store *store = controller->dictionary_store;
    const struct configuration_shard *shard = system_shard(controller);
    if (!has_request(store) || shard == NULL) return;
    if (store->again_us > controller->now_us && store->term == shard->term) return;
    bool is_read = store->machine.state == READING;
    struct message *message = controller_message_to_shard(
        controller, is_read ? MESSAGE_DICTIONARY_READ : MESSAGE_DICTIONARY_WRITE, shard);
    /* Include our election term, so a reply to an earlier controller is not taken for ours. */
    store->request_id = BIT(63) | (uint64_t)store->epoch << 31 |
                        (++controller->ddl_state->request_sequence & INT32_MAX);
    store->term = shard->term;
    store->again_us = controller->now_us + AGAIN_US;
    message->header.request_id = store->request_id;
    if (is_read)
        message->dictionary_read = (struct dictionary_read){
            store->epoch, store->revision,
            arena_copy(controller->out->arena, buffer_slice(&store->read.resume))};
    else
        message->dictionary_write = write_message(controller);
}

void dictionary_store_on_peer(struct controller *controller, const struct peer *peer) {
    struct dictionary_store *store = controller->dictionary_store;
    const struct configuration_shard *shard = system_shard(controller);
    if (peer->peer_state == PEER_OPEN && shard != NULL && shard->primary == peer->node)
        store->again_us = controller->now_us;
}

/* ---- a new cluster ---- */

/* Creates an empty dictionary, whose version and next table id are both 1. */
static void create_begin(struct controller *controller) {
    static const uint8_t counters[8] = {1, 0, 0, 0, 1, 0, 0, 0};
    struct config_store_pair *pair =
        arena_new(&controller->dictionary_store->decision_arena, struct config_store_pair);
    *pair = (struct config_store_pair){STATE_KEY_DICTIONARY, slice_of(counters, sizeof counters),
                                       REVISION_ANY};
    write_begin(controller, CREATING, (struct store_write){.pairs = pair, .pair_count = 1});
}

void dictionary_store_decide_placement(struct controller *controller, struct decision *decision) {
    const struct dictionary_store *store = controller->dictionary_store;
    struct placement *proposed = &decision->proposed;
    if (proposed->dictionary_id == 0) {
        proposed->dictionary_id = MAX(controller->options.registration_nonce, (uint64_t)1);
        decision->is_placement_changed = true;
    }
    if (store->machine.state != MARKING || proposed->has_dictionary) return;
    proposed->has_dictionary = decision->is_placement_changed = true;
}

/* ---- loading ---- */

static void claim_begin(struct controller *controller) {
    uint64_t cursor = 0;
    for (struct sql_daemon *daemon;
         (daemon = map_next(&controller->ddl_state->daemons, &cursor, NULL)) != NULL;)
        transfer_end(&daemon->transfer);
    write_begin(controller, CLAIMING, (struct store_write){0});
}

static void read_begin(struct controller *controller) {
    struct dictionary_store *store = controller->dictionary_store;
    struct arena *arena = &store->decision_arena;
    arena_reset(arena);
    store->read = (struct store_read){buffer_of(arena), buffer_of(arena), buffer_of(arena), false};
    state_clear_dictionary(&controller->state);
    request_begin(controller, READING);
}

/* Applies the key-value pair that has been reassembled from the shard's replies, if any. */
static enum status read_apply(struct controller *controller) {
    struct store_read *read = &controller->dictionary_store->read;
    const struct config_store_pair pair = {buffer_slice(&read->name), buffer_slice(&read->value),
                                           0};
    read->name.size = read->value.size = 0;
    if (pair.value.size == 0) return STATUS_OK;
    read->is_complete |= slice_equal(pair.key, STATE_KEY_DICTIONARY);
    if (state_key_is_placement(pair.key)) return STATUS_CORRUPT;
    return state_apply(&controller->state, &pair);
}

static void read_end(struct controller *controller) {
    struct dictionary_store *store = controller->dictionary_store;
    if (store->read.is_complete) {
        machine_move(&store->machine, MARKING);
        controller->is_decision_wanted = true;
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

static void on_dictionary_rows(struct controller *controller, const struct dictionary_rows *rows) {
    struct store_read *read = &controller->dictionary_store->read;
    struct reader pieces = reader_of(rows->pieces);
    enum status status = STATUS_OK;
    for (struct pack_piece piece; status == STATUS_OK && unpack_piece(&pieces, &piece);) {
        if (piece.number == 0) status = read_apply(controller);
        if (piece.number == 0) buffer_append(&read->name, piece.name);
        buffer_append(&read->value, piece.bytes);
    }
    read->resume.size = 0;
    buffer_append(&read->resume, rows->resume);
    if (status == STATUS_OK && !rows->has_more) status = read_apply(controller);
    if (status != STATUS_OK || pieces.failed)
        effects_stop_as(controller->out, STOP_REFUSED,
                        "the data dictionary is damaged, or a newer release wrote it. Run that "
                        "release, or restore the cluster from a backup.");
    else if (!rows->has_more)
        read_end(controller);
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
                (struct store_write){.pairs = decision->pairs,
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

static void on_committed(struct controller *controller) {
    struct dictionary_store *store = controller->dictionary_store;
    store->revision = store->write.revision;
    uint8_t state = store->machine.state;
    if (state == WRITING)
        decision_apply(controller);
    else if (state == FENCING)
        decision_discard(controller);
    else
        read_begin(controller);
}

/* Handles a refusal that a repetition of the same request would get again. */
static void on_refused(struct controller *controller, enum status status) {
    struct dictionary_store *store = controller->dictionary_store;
    if (status == STATUS_FULL) log_full(controller, status);
    if (store->machine.state == WRITING) {
        store->refusal = status;
        /* Commit an empty write first, so that a delayed copy of the refused one can never
         * commit. */
        write_begin(controller, FENCING, (struct store_write){0});
    } else if (status == STATUS_FULL) {
        store->again_us = controller->now_us + FULL_US;
    } else {
        effects_stop_as(controller->out, STOP_REFUSED,
                        "the system shard refuses the first write of the data dictionary, so its "
                        "files are probably damaged. Restore the cluster from a backup.");
    }
}

static void on_done(struct controller *controller, enum status status) {
    struct dictionary_store *store = controller->dictionary_store;
    /* STATUS_END asks for the write's next message. After any other reply, start from its first. */
    store->write.sent = status == STATUS_END ? store->write.next : (struct write_cursor){0};
    if (status == STATUS_OK)
        on_committed(controller);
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
    else if (status != STATUS_END)
        store->again_us = controller->now_us + BUSY_US;
}

bool dictionary_store_on_reply(struct controller *controller, const struct message *message) {
    struct dictionary_store *store = controller->dictionary_store;
    if (store->request_id == 0 || message->header.request_id != store->request_id) return false;
    store->request_id = 0;
    store->again_us = controller->now_us;
    bool is_rows = message->header.kind == MESSAGE_DICTIONARY_ROWS;
    enum status status = is_rows ? STATUS_END : (enum status)message->done.status;
    if (status == STATUS_OK || status == STATUS_END)
        store->stalled_at_us = controller->now_us + controller_scaled(controller, STALL_US);
    if (is_rows)
        on_dictionary_rows(controller, &message->dictionary_rows);
    else
        on_done(controller, status);
    return true;
}

/* ---- entry points for controller.c ---- */

static void epoch_await(struct controller *controller) {
    if (controller_epoch(controller) == 0 || controller->state.placement.dictionary_id == 0) return;
    controller->dictionary_store->epoch = controller_epoch(controller);
    claim_begin(controller);
}

void dictionary_store_work(struct controller *controller) {
    struct dictionary_store *store = controller->dictionary_store;
    if (store->machine.state == WAITING) epoch_await(controller);
    if (store->machine.state == MARKING && controller->state.placement.has_dictionary)
        load_finish(controller);
    if (store->machine.state == READY) dictionary_work(controller);
    controller_schedule_decisions(controller);
    if (store->machine.state == READY && controller->is_dictionary_due &&
        store->again_us <= controller->now_us) {
        decision_begin(controller);
        /* Even if nothing was written, there may be schema changes or replies to send. */
        if (store->machine.state == READY) dictionary_work(controller);
    }
    request_send(controller);
    if (store->machine.state == READY || controller->now_us < store->stalled_at_us) return;
    store->stalled_at_us = controller->now_us + STALL_AGAIN_US;
    dictionary_on_stalled(controller, controller->now_us - controller_scaled(controller, STALL_US));
}

uint64_t dictionary_store_deadline(const struct controller *controller) {
    const struct dictionary_store *store = controller->dictionary_store;
    if (store->machine.state == READY)
        return MIN(dictionary_deadline(controller),
                   controller->is_dictionary_due ? store->again_us : UINT64_MAX);
    bool may_send = has_request(store) && system_shard(controller) != NULL;
    return MIN(store->stalled_at_us, may_send ? store->again_us : UINT64_MAX);
}
