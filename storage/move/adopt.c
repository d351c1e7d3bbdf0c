/* adopt.c: the target's side of the two-phase transfer of buckets (E4a). The target logs its vote
 * (READY). It then logs OWN if the source has given the buckets up (CEDE), or else RESUME.
 *
 *     idle -> asking --yes--> fetching --counter--> owning --OWN is applied--> idle
 *               '-----no----> refused --RESUME is applied--> idle
 *
 * The machine follows the logged vote, so a new primary continues a transfer of its
 * predecessor in the same way.
 *
 *   (ADOPT-1) A READY target neither serves nor drops the rows until the source has decided.
 *   (ADOPT-2) The target reads the snapshot counter after it has learned of CEDE. Every snapshot
 *       that the source has served is below that value, so no later commit is visible to it (T2).
 *   (ADOPT-3) The target acknowledges a CEDE only from a log that has passed the round's READY. A
 *       deposed primary may know nothing of the round, and must not let the source forget it.
 */
#include "base/planted.h"
#include "storage/move/private.h"
#include "storage/system/system_shard.h"
#include "storage/txn/inherited_range.h"

#define FETCH_RETRY_US 20000
/* Reads of the cluster's timestamp counter use ids from here on, unlike those of failovers. */
#define FETCH_ID_FIRST ((uint64_t)1 << 63)

static const struct machine_state states[] = {
    [ADOPT_IDLE] = {"idle", TO(ADOPT_ASKING)},
    [ADOPT_ASKING] = {"asking", TO(ADOPT_REFUSED) | TO(ADOPT_FETCHING) | TO(ADOPT_IDLE)},
    [ADOPT_REFUSED] = {"refused", TO(ADOPT_IDLE)},
    [ADOPT_FETCHING] = {"fetching", TO(ADOPT_OWNING) | TO(ADOPT_IDLE)},
    [ADOPT_OWNING] = {"owning", TO(ADOPT_IDLE)},
};

void adopt_open(struct shard *shard) {
    struct move_adopt *adopt = &shard->move->adopt;
    machine_open(&adopt->machine, states, ADOPT_IDLE);
    machine_set_name(&adopt->machine, "adopt", shard->id);
    arena_open(&adopt->cession_arena, shard->store->options.source, 0);
    adopt->request_id = FETCH_ID_FIRST;
}

void adopt_end(struct shard *shard) {
    struct move_adopt *adopt = &shard->move->adopt;
    if (adopt->machine.state == ADOPT_IDLE) return;
    machine_move(&adopt->machine, ADOPT_IDLE);
    arena_close(&adopt->cession_arena);
    ownership_set_arriving(shard, &(struct bucket_set){0});
}

static void adopt_confirm(struct shard *shard, uint16_t source, uint64_t round,
                          struct effects *out) {
    struct message *message = move_message(shard, MESSAGE_CESSION_TAKEN, source, out);
    if (message != NULL) message->cession_taken = (struct cession_taken){shard->id, round};
}

/* Aligns the state machine with the applied MOVE records: ends a transfer round that they have
 * decided, and begins to wait for the source's decision after a new vote to take buckets. */
static void adopt_follow_ledger(struct shard *shard, struct effects *out) {
    struct move_adopt *adopt = &shard->move->adopt;
    const struct move_ledger *ledger = &shard->move->ledger;
    if (adopt->round != ledger->ready_round || adopt->source != ledger->source) {
        if (adopt->machine.state == ADOPT_OWNING)
            adopt_confirm(shard, adopt->source, adopt->round, out);
        adopt_end(shard);
    }
    if (adopt->machine.state != ADOPT_IDLE || ledger->ready_round == 0) return;
    machine_move(&adopt->machine, ADOPT_ASKING);
    adopt->source = ledger->source;
    adopt->round = ledger->ready_round;
    /* The source sends its decision by itself. A new primary may have missed it, so asks now. */
    adopt->ask_us = shard->store->now_us + (shard->move->import.is_open ? MOVE_REPEAT_US : 0);
    ownership_set_arriving(shard, &ledger->ready);
}

static bool cession_is_valid(const struct shard *shard, const struct cession *cession) {
    return cession->ready_position != 0 &&
           MAX(cession->max_commit_timestamp, cession->history_start) <= TIMESTAMP_MAX &&
           cession->ranges.size <= redo_record_bytes_max(shard->store->redo) - 4 * KIB &&
           inherited_range_list_is_valid(cession->ranges);
}

void adopt_on_cession(struct shard *shard, const struct cession *cession, struct effects *out) {
    struct move_adopt *adopt = &shard->move->adopt;
    if (cession->is_ceded && !cession_is_valid(shard, cession)) return;
    adopt_follow_ledger(shard, out);
    if (adopt->machine.state == ADOPT_IDLE || cession->from_shard != adopt->source ||
        cession->round != adopt->round) {
        /* A repeated commit decision. If our READY vote is applied and the round is over, we have
         * taken the buckets already, so acknowledge again (ADOPT-3). */
        if (cession->is_ceded && shard->log.applied >= cession->ready_position)
            adopt_confirm(shard, cession->from_shard, cession->round, out);
        return;
    }
    if (adopt->machine.state != ADOPT_ASKING) return;
    machine_move(&adopt->machine, cession->is_ceded ? ADOPT_FETCHING : ADOPT_REFUSED);
    adopt->cession = *cession;
    adopt->cession.ranges = arena_copy(&adopt->cession_arena, cession->ranges);
    adopt->request_id += 2; /* stays even, because odd ids mark a new primary's reads */
    adopt->ask_us = 0;
}

/* ---- the snapshot counter (ADOPT-2) ---- */

static void adopt_take_counter(struct shard *shard, uint64_t counter) {
    /* Treat all snapshots issued so far as served, because the source may have served them.
     * `counter` itself is not issued yet, and commit timestamps must not exceed it (T3). */
    if (counter > 0) times_raise_max_read(&shard->times, counter - 1);
    machine_move(&shard->move->adopt.machine, ADOPT_OWNING);
    store_want_turn_end(shard->store);
}

bool move_on_counter(struct shard *shard, const struct message *message) {
    const struct move_adopt *adopt = &shard->move->adopt;
    if (message->header.request_id < FETCH_ID_FIRST) return false;
    if (adopt->machine.state == ADOPT_FETCHING && message->header.request_id == adopt->request_id &&
        message->fenced.status == STATUS_OK && message->fenced.counter <= TIMESTAMP_MAX)
        adopt_take_counter(shard, message->fenced.counter);
    return true;
}

static void adopt_fetch(struct shard *shard, struct effects *out) {
    struct move_adopt *adopt = &shard->move->adopt;
    bool is_skipped = PLANTED(SKIP_COUNTER);
    if (shard->system != NULL || is_skipped) {
        adopt_take_counter(shard, is_skipped ? 0 : system_floor(shard, out));
        return;
    }
    if (!move_is_due(shard, adopt->ask_us)) return;
    adopt->ask_us = shard->store->now_us + FETCH_RETRY_US;
    (void)move_is_due(shard, adopt->ask_us);
    struct message *fetch = move_message(shard, MESSAGE_FETCH, SHARD_SYSTEM, out);
    if (fetch == NULL) return;
    fetch->header.request_id = adopt->request_id;
    fetch->fetch.from_shard = shard->id;
}

/* ---- learning and logging the source's decision ---- */

static void adopt_ask(struct shard *shard, struct effects *out) {
    struct move_adopt *adopt = &shard->move->adopt;
    /* A shard is removed only after its transfers are acknowledged, so this one was aborted. */
    if (configuration_shard_is_retired(shard->store->configuration, adopt->source)) {
        machine_move(&adopt->machine, ADOPT_REFUSED);
        return;
    }
    if (!move_is_due(shard, adopt->ask_us)) return;
    adopt->ask_us = shard->store->now_us + MOVE_REPEAT_US;
    (void)move_is_due(shard, adopt->ask_us);
    struct message *message = move_message(shard, MESSAGE_QUERY_CESSION, adopt->source, out);
    if (message != NULL) message->query_cession = (struct query_cession){shard->id, adopt->round};
}

static void adopt_log(struct shard *shard, struct effects *out) {
    const struct move_adopt *adopt = &shard->move->adopt;
    struct record_move step = {
        .step = MOVE_STEP_RESUME, .peer = adopt->source, .round = adopt->round};
    if (adopt->machine.state == ADOPT_OWNING) {
        step.step = MOVE_STEP_OWN;
        step.max_commit_timestamp = adopt->cession.max_commit_timestamp;
        step.history_start = adopt->cession.history_start;
        step.ranges = adopt->cession.ranges;
    }
    ledger_append(shard, step, &shard->move->ledger.ready, out);
}

void adopt_work(struct shard *shard, struct effects *out) {
    const struct machine *machine = &shard->move->adopt.machine;
    adopt_follow_ledger(shard, out);
    if (machine->state == ADOPT_ASKING) adopt_ask(shard, out);
    if (machine->state == ADOPT_FETCHING) adopt_fetch(shard, out);
    bool is_decided = machine->state == ADOPT_REFUSED || machine->state == ADOPT_OWNING;
    /* This logs only once: appending is blocked until the record is applied and ends the round. */
    if (is_decided && ledger_may_append(shard)) adopt_log(shard, out);
}
