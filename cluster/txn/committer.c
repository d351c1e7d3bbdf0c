/* committer.c: commits or aborts a transaction in all its shards, with parallel commits (X3).
 *
 * committer.h has the state diagram. Each participant has at most one request in flight, which
 * depends on the committer's state:
 *
 *     committing  COMMIT
 *     preparing   PREPARE
 *     resolving   QUERY_OUTCOME, which lets an unprepared shard log an abort marker (X4)
 *     held        QUERY_OUTCOME to the first shard from time to time, without an abort marker,
 *                 because the XA branch may be decided through another SQL daemon
 *     syncing     the PREPARE, whose second reply waits until the prepare record is synced (D5),
 *                 or QUERY_OUTCOME if that reply is lost
 *     completing  COMPLETE with the commit timestamp
 *     aborting    ABORT, or COMPLETE with timestamp 0 if the shard may be prepared
 *
 * A refused COMMIT or PREPARE does not prove an abort, because the shard may have logged the record
 * before it lost its term (X7). The committer reports an abort only when a shard has logged that
 * outcome, or when the transaction wrote nothing.
 */
#include "cluster/txn/committer.h"

#include "base/backoff.h"
#include "base/planted.h"
#include "cluster/binlog/client.h"
#include "cluster/cluster_private.h"
#include "cluster/transaction.h"

#define RETRY_US      20000
#define HELD_US       500000
#define HELD_US_MAX   10000000
#define ABORT_WAIT_US 1000000
/* This many commits are prompt after a request has waited for a lazy one. If all commits conflict,
 * only one in this many thus delays a request by the time that it takes to expedite it. */
#define PROMPT_COMMIT_COUNT    32
#define PAIRED_SHARD_COUNT_MAX 16 /* The search for partners is quadratic. */

enum committer_state {
    COMMITTER_COMMITTING,
    COMMITTER_PREPARING,
    COMMITTER_RESOLVING,
    COMMITTER_HELD,
    COMMITTER_SYNCING,
    COMMITTER_COMPLETING,
    COMMITTER_ABORTING,
};
static const struct machine_state states[] = {
    [COMMITTER_COMMITTING] = {"committing", TO(COMMITTER_RESOLVING) | TO(COMMITTER_ABORTING)},
    [COMMITTER_PREPARING] = {"preparing", TO(COMMITTER_RESOLVING) | TO(COMMITTER_COMPLETING) |
                                              TO(COMMITTER_HELD) | TO(COMMITTER_SYNCING)},
    [COMMITTER_RESOLVING] = {"resolving", TO(COMMITTER_COMPLETING) | TO(COMMITTER_ABORTING) |
                                              TO(COMMITTER_HELD)},
    [COMMITTER_HELD] = {"held", TO(COMMITTER_COMPLETING) | TO(COMMITTER_ABORTING)},
    [COMMITTER_SYNCING] = {"syncing", TO(COMMITTER_COMPLETING) | TO(COMMITTER_ABORTING)},
    [COMMITTER_COMPLETING] = {"completing", 0},
    [COMMITTER_ABORTING] = {"aborting", 0},
};

/* ---- creating and freeing ---- */

/* Returns whether the shard's primary is on the same node as that of the system shard. */
static bool shard_is_beside_system(const struct cluster *cluster, uint16_t shard) {
    const struct route_shard *route = route_shard_find(&cluster->route, shard);
    const struct route_shard *system = route_shard_find(&cluster->route, SHARD_SYSTEM);
    return route != NULL && system != NULL && route->node == system->node;
}

/* Returns the shard whose prepare record will list all participants, or 0 if none has writes. It
 * also fetches the floor (T4), which is cheapest beside the system shard. */
static uint16_t txn_first_shard(const struct txn *txn) {
    uint16_t first = 0;
    for (uint32_t i = 0; i < txn->shard_count; i++) {
        const uint16_t shard = txn->shards[i].shard;
        if (!txn->shards[i].has_written) continue;
        if (txn->shard_count == 1 || shard_is_beside_system(txn->cluster, shard)) return shard;
        if (first == 0) first = shard;
    }
    return first;
}

/* Creates the coordinator for a commit or rollback, which takes over the transaction's number and
 * its list of shards. */
static struct committer *committer_open(struct txn *txn, enum committer_state first,
                                        struct committer_result *result) {
    struct cluster *cluster = txn->cluster;
    struct list_link *link = list_pop_first(&cluster->free_committers);
    struct committer *committer;
    if (link != NULL) {
        committer = CONTAINER_OF(link, struct committer, link);
    } else {
        committer = arena_new(&cluster->cluster_arena, struct committer);
        arena_open(&committer->committer_arena, cluster->options.source, 0);
    }
    struct arena arena = committer->committer_arena;
    *committer = (struct committer){.cluster = cluster,
                                    .incarnation = txn->incarnation,
                                    .shard_count = txn->shard_count,
                                    .result = result,
                                    .watch = result == NULL ? NULL : result->watch,
                                    .committer_arena = arena};
    machine_open(&committer->machine, states, (uint8_t)first);
    committer->annotation = annotation_encode(&txn->annotation, &committer->committer_arena);
    committer->shards =
        arena_array(&committer->committer_arena, struct committer_shard, txn->shard_count);
    memset(committer->shards, 0, txn->shard_count * sizeof *committer->shards);
    for (uint32_t i = 0; i < txn->shard_count; i++) {
        struct committer_shard *shard = &committer->shards[i];
        shard->committer = committer;
        shard->shard = txn->shards[i].shard;
        shard->request_count = txn->shards[i].request_count;
        shard->rpc.owner = RPC_OF_COMMITTER;
        shard->owes_position = committer->watch != NULL && txn->shards[i].has_written;
        if (shard->owes_position) committer->watch->missing_count++;
        txn->shards[i].claim = NULL; /* The transaction may close it before the committer ends. */
    }
    if (committer->watch != NULL) committer->watch->committer = committer;
    committer->first_shard = txn_first_shard(txn);
    committer->has_written = committer->first_shard != 0;
    low_watermark_move(&txn->watermark_entry, &committer->watermark_entry);
    txn->shard_count = 0;
    row_cache_clear(txn);
    list_push_last(&cluster->committers, &committer->link);
    return committer;
}

/* Changes the state of the result. It wakes the fiber even if the outcome is only in doubt, because
 * the fiber's timeout begins then. */
static void result_move(struct committer_result *result, enum result_state to) {
    CHECK(result->state < RESULT_CERTAIN && result->state < to);
    result->state = to;
    waiter_wake(result->waiter);
}

/* Reports the certain outcome to the waiting fiber, if there is one. A timestamp of 0 is an abort.
 */
static void committer_report(struct committer *committer, uint64_t timestamp) {
    struct cluster *cluster = committer->cluster;
    if (timestamp != 0) {
        cluster->commit_count++;
        cluster->timestamp_seen = MAX(cluster->timestamp_seen, timestamp);
    }
    struct committer_result *result = committer->result;
    committer->result = NULL;
    if (result == NULL) return;
    if (timestamp != 0 && committer->has_written)
        recent_commits_add(&cluster->recent_commits, result->waiter);
    result->timestamp = timestamp;
    result_move(result, RESULT_CERTAIN);
}

static void committer_free(struct committer *committer) {
    struct cluster *cluster = committer->cluster;
    CHECK(committer->result == NULL);
    if (committer->abort_waiter != NULL) waiter_wake(committer->abort_waiter);
    if (committer->watch != NULL) {
        committer->watch->committer = NULL;
        waiter_wake(committer->watch->waiter);
    }
    for (uint32_t i = 0; i < committer->shard_count; i++) {
        rpc_forget(cluster, &committer->shards[i].rpc);
        low_watermark_note_shard(cluster, committer->shards[i].shard);
    }
    low_watermark_remove(cluster, &committer->watermark_entry);
    list_remove(&committer->link);
    arena_reset(&committer->committer_arena);
    list_push_first(&cluster->free_committers, &committer->link);
}

void committers_close(struct cluster *cluster) {
    list_append(&cluster->free_committers, &cluster->committers);
    LIST_EACH(link, &cluster->free_committers)
    arena_close(&CONTAINER_OF(link, struct committer, link)->committer_arena);
}

void committers_leave(struct cluster *cluster, struct committer_result *result) {
    LIST_EACH(link, &cluster->committers) {
        struct committer *committer = CONTAINER_OF(link, struct committer, link);
        if (committer->result != result) continue;
        committer->result = NULL;
        committer->left_by = result->waiter;
    }
}

bool committers_have_left_commit(const struct cluster *cluster, const struct waiter *waiter) {
    LIST_EACH(link, &cluster->committers) {
        const struct committer *committer = CONTAINER_OF(link, struct committer, link);
        if (committer->left_by == waiter && committer->machine.state <= COMMITTER_RESOLVING)
            return true;
    }
    return false;
}

/* ---- requests ---- */

/* Packs the numbers of all participating shards in ascending order. One shard stores this list in
 * its prepare record, so that the outcome can be found without this daemon (X3). */
static struct slice committer_participants(const struct committer *committer) {
    struct buffer packed = buffer_of(committer->cluster->out->arena);
    uint32_t last = 0;
    for (uint32_t i = 0; i < committer->shard_count; i++) {
        uint32_t next = UINT32_MAX;
        for (uint32_t j = 0; j < committer->shard_count; j++)
            if (committer->shards[j].shard > last) next = MIN(next, committer->shards[j].shard);
        if (PLANTED(OMIT_PARTICIPANT) && i + 1 == committer->shard_count) break;
        pack_u16(&packed, (uint16_t)next);
        last = next;
    }
    return buffer_slice(&packed);
}

static struct slice shard_annotation(const struct committer_shard *shard) {
    const struct committer *committer = shard->committer;
    if (committer->annotation.size == 0 || shard->shard != committer->first_shard)
        return SLICE_EMPTY;
    return arena_copy(committer->cluster->out->arena, committer->annotation);
}

/* Turns a COMMIT or PREPARE that was just queued into the participant's last WRITE, which carries
 * it (X24). The RPC still expects the reply to the COMMIT or PREPARE. */
static void shard_attach_write(const struct committer_shard *shard, struct message *message) {
    const struct committer *committer = shard->committer;
    CHECK(committer->writes != NULL);
    const struct message *write = &committer->writes[shard - committer->shards];
    if (write->write.request_number == 0) return; /* The shard has only locks. */
    const bool is_commit = shard->rpc.kind == MESSAGE_COMMIT;
    const size_t size = is_commit ? commit_size(&message->commit) : prepare_size(&message->prepare);
    uint8_t *bytes = arena_alloc(committer->cluster->out->arena, size);
    struct writer writer = writer_of(bytes, size);
    if (is_commit)
        commit_encode(&writer, &message->commit);
    else
        prepare_encode(&writer, &message->prepare);
    txn_copy_write(write, message);
    message->write.commit_mode = is_commit ? COMMIT_BY_COMMIT : COMMIT_BY_PREPARE;
    message->write.carried = slice_of(bytes, size);
}

static struct claim *shard_claim(const struct committer_shard *shard) {
    const struct committer *committer = shard->committer;
    return claim_find(committer->cluster, committer->watermark_entry.number, shard->shard);
}

/* Returns whether another daemon of the shard's node group leads a participant (D2). */
static bool shard_has_partner(const struct committer_shard *shard) {
    const struct committer *committer = shard->committer;
    const struct route *route = &committer->cluster->route;
    const struct route_shard *own = route_shard_find(route, shard->shard);
    if (own == NULL || committer->shard_count > PAIRED_SHARD_COUNT_MAX) return false;
    for (uint32_t i = 0; i < committer->shard_count; i++) {
        const struct route_shard *other = route_shard_find(route, committer->shards[i].shard);
        if (other != NULL && other->is_reachable && other->node != own->node &&
            other->configured->group == own->configured->group)
            return true;
    }
    return false;
}

static void shard_send_prepare(struct committer_shard *shard) {
    struct committer *committer = shard->committer;
    struct claim *claim = shard_claim(shard);
    struct message *message =
        claim_rpc(committer->cluster, claim, &shard->rpc, MESSAGE_PREPARE, shard->shard);
    const bool needs_list =
        shard->shard == committer->first_shard || cluster_binlog(committer->cluster) != NULL;
    message->prepare = (struct prepare){
        .incarnation = committer->incarnation,
        .txn_number = committer->watermark_entry.number,
        .request_count = shard->request_count,
        .first_shard = committer->first_shard,
        .is_lazy = committer->is_lazy && shard_has_partner(shard) ? PREPARE_LAZY_PAIRED
                                                                  : committer->is_lazy,
        .participants = needs_list ? committer_participants(committer) : SLICE_EMPTY,
        .branch = arena_copy(committer->cluster->out->arena, committer->branch),
        .annotation = shard_annotation(shard),
    };
    if (committer->branch.size > 0)
        message->prepare.branch_owner =
            arena_copy(committer->cluster->out->arena, committer->branch_owner);
    shard->was_prepare_sent = true;
    if (committer->carries_writes) shard_attach_write(shard, message);
    claim_keep(claim, message);
}

static void shard_send_end(struct committer_shard *shard, uint64_t timestamp) {
    struct committer *committer = shard->committer;
    /* During an abort, a prepared shard needs COMPLETE with timestamp 0, and an unprepared one
     * needs ABORT. A PREPARE may have been lost, so the shard's state is unknown. It refuses the
     * wrong message, so switch after each refusal. */
    bool assume_prepared = shard->was_prepare_sent;
    if (shard->refusal_count % 2 == 1) assume_prepared = !assume_prepared;
    if (timestamp != 0 || assume_prepared) {
        struct message *message =
            rpc_to_shard(committer->cluster, &shard->rpc, MESSAGE_COMPLETE, shard->shard);
        message->complete =
            (struct complete){committer->incarnation, committer->watermark_entry.number, timestamp};
        if (committer->is_lazy && timestamp != 0) message->header.scheduling = SCHEDULING_LAZY;
    } else {
        struct message *message =
            rpc_to_shard(committer->cluster, &shard->rpc, MESSAGE_ABORT, shard->shard);
        message->abort = (struct abort){committer->incarnation, committer->watermark_entry.number};
    }
}

static void shard_send_commit(struct committer_shard *shard) {
    struct committer *committer = shard->committer;
    struct claim *claim = shard_claim(shard);
    struct message *message =
        claim_rpc(committer->cluster, claim, &shard->rpc, MESSAGE_COMMIT, shard->shard);
    message->commit = (struct commit){committer->incarnation, committer->watermark_entry.number,
                                      shard->request_count, shard_annotation(shard)};
    if (committer->carries_writes) shard_attach_write(shard, message);
    claim_keep(claim, message);
}

static void shard_query_outcome(struct committer_shard *shard) {
    struct committer *committer = shard->committer;
    struct message *message =
        rpc_to_shard(committer->cluster, &shard->rpc, MESSAGE_QUERY_OUTCOME, shard->shard);
    uint8_t place_abort_marker = committer->machine.state != COMMITTER_HELD;
    message->query_outcome =
        (struct query_outcome){committer->incarnation, committer->watermark_entry.number,
                               committer->first_shard, place_abort_marker};
}

static void shard_send_held(struct committer_shard *shard) {
    struct committer *committer = shard->committer;
    if (shard->shard != committer->first_shard) return;
    if (committer->cluster->now_us >= committer->retry_at_us)
        shard_query_outcome(shard);
    else
        cluster_retry_by(committer->cluster, committer->retry_at_us);
}

/* Sends the request that this participant needs in the current state. It does nothing if a request
 * is in flight or the participant has nothing left to do. */
static void shard_send(struct committer_shard *shard) {
    struct committer *committer = shard->committer;
    if (shard->rpc.state == RPC_SENT || shard->is_acknowledged) return;
    switch ((enum committer_state)committer->machine.state) {
    case COMMITTER_COMMITTING: shard_send_commit(shard); break;
    case COMMITTER_PREPARING:
        if (shard->has_replied) return;
        shard_send_prepare(shard);
        break;
    case COMMITTER_RESOLVING:
        if (committer->branch.size > 0 && shard->is_prepared) return;
        shard_query_outcome(shard);
        break;
    case COMMITTER_HELD: shard_send_held(shard); break;
    case COMMITTER_SYNCING:
        if (shard->is_durable) return;
        shard_query_outcome(shard);
        break;
    case COMMITTER_COMPLETING: shard_send_end(shard, committer->timestamp); break;
    case COMMITTER_ABORTING: shard_send_end(shard, 0); break;
    }
    if (shard->rpc.state == RPC_LOST)
        cluster_retry_by(committer->cluster, committer->cluster->now_us + RETRY_US);
}

static void committer_send_all(struct committer *committer) {
    for (uint32_t i = 0; i < committer->shard_count; i++) shard_send(&committer->shards[i]);
}

static void committer_doubt(struct committer *committer) {
    struct committer_result *result = committer->result;
    if (result == NULL || result->state == RESULT_IN_DOUBT) return;
    result->doubt_since_us = committer->cluster->now_us;
    result_move(result, RESULT_IN_DOUBT);
}

/* Changes the committer's state, abandons the requests of the old state, and sends those of the new
 * one. While it syncs, the PREPAREs stay open for their second replies. */
static void committer_move(struct committer *committer, enum committer_state to) {
    machine_move(&committer->machine, (uint8_t)to);
    if (to == COMMITTER_RESOLVING) committer_doubt(committer);
    for (uint32_t i = 0; i < committer->shard_count && to != COMMITTER_SYNCING; i++)
        rpc_forget(committer->cluster, &committer->shards[i].rpc);
    committer_send_all(committer);
}

/* Handles a COMMIT or PREPARE that could not be sent at all, because the shard's primary was
 * unreachable. No later event reports such a loss. */
static void committer_check_lost(struct committer *committer) {
    bool is_commit = committer->machine.state == COMMITTER_COMMITTING;
    if (!is_commit && committer->machine.state != COMMITTER_PREPARING) return;
    for (uint32_t i = 0; i < committer->shard_count; i++) {
        if (committer->shards[i].rpc.state != RPC_LOST) continue;
        if (is_commit && !committer->has_written) {
            committer_report(committer, 0);
            committer_move(committer, COMMITTER_ABORTING);
        } else {
            committer_move(committer, COMMITTER_RESOLVING);
        }
        return;
    }
}

/* ---- replies ---- */

/* Returns whether the bool at this offset of struct committer_shard is set for every participant.
 */
static bool committer_all(const struct committer *committer, size_t flag_offset) {
    for (uint32_t i = 0; i < committer->shard_count; i++)
        if (!*((const bool *)&committer->shards[i] + flag_offset)) return false;
    return true;
}
#define COMMITTER_ALL(committer, flag)                                                             \
    committer_all(committer, offsetof(struct committer_shard, flag))

static void committer_complete(struct committer *committer, uint64_t timestamp) {
    CHECK(timestamp != 0);
    committer->timestamp = timestamp;
    committer_move(committer, COMMITTER_COMPLETING);
    if (COMMITTER_ALL(committer, is_acknowledged)) committer_free(committer);
}

static void committer_committed(struct committer *committer, uint64_t timestamp) {
    committer_report(committer, timestamp);
    committer_complete(committer, timestamp);
}

static void committer_aborted(struct committer *committer) {
    committer_report(committer, 0);
    committer->cluster->abort_count++;
    committer_move(committer, COMMITTER_ABORTING);
    if (COMMITTER_ALL(committer, is_acknowledged)) committer_free(committer);
}

/* Returns the commit timestamp, which is the largest proposal of all participants (T3). */
static uint64_t committer_maximum(const struct committer *committer) {
    uint64_t maximum = 0;
    for (uint32_t i = 0; i < committer->shard_count; i++)
        maximum = MAX(maximum, committer->shards[i].timestamp);
    return maximum;
}

static bool shard_said_ok(const struct committer_shard *shard) {
    const struct rpc *rpc = &shard->rpc;
    return rpc->state == RPC_ANSWERED && rpc->answer.header.kind == rpc->answer_kind &&
           rpc_status(rpc) == STATUS_OK;
}

/* Passes TOO_LARGE or DISK_FULL on to the waiting fiber, so that the client does not retry a
 * transaction that does not fit into the log. */
static void committer_note_reason(struct committer *committer,
                                  const struct committer_shard *shard) {
    if (committer->result == NULL || shard->rpc.state != RPC_ANSWERED) return;
    enum status status = rpc_status(&shard->rpc);
    if (status == STATUS_TOO_LARGE || status == STATUS_DISK_FULL)
        committer->result->reason = status;
}

/* Gives the watch the log position from a successful DONE. */
static void shard_note_position(struct committer_shard *shard) {
    struct commit_watch *watch = shard->committer->watch;
    const uint64_t position = shard->rpc.answer.done.position;
    if (watch == NULL || !shard->owes_position || position == 0) return;
    watch->detail.positions[watch->detail.position_count++] =
        (struct past_position){shard->shard, position};
    watch->missing_count--;
    shard->owes_position = false;
}

static void on_commit_answer(struct committer *committer, struct committer_shard *shard) {
    if (!shard_said_ok(shard)) {
        committer_note_reason(committer, shard);
        if (committer->has_written && !PLANTED(PRESUME_ABORT))
            committer_move(committer, COMMITTER_RESOLVING);
        /* The shard has not confirmed that it kept the transaction's locks. The transaction wrote
         * nothing, so it is safe to report an abort without asking for the outcome (X6). */
        else
            committer_aborted(committer);
        return;
    }
    shard_note_position(shard);
    if (committer->awaits_sync) { /* A shard reports an outcome only from a durable record. */
        committer_move(committer, COMMITTER_RESOLVING);
        return;
    }
    shard->is_acknowledged = true;
    shard->timestamp = shard->rpc.answer.done.timestamp;
    if (!COMMITTER_ALL(committer, is_acknowledged)) return;
    committer_report(committer, MAX(committer_maximum(committer), (uint64_t)1));
    committer_free(committer);
}

/* Reports to the fiber that the XA branch is prepared, and starts to wait for the decision of the
 * transaction manager. */
static void committer_held(struct committer *committer) {
    struct committer_result *result = committer->result;
    committer->result = NULL;
    committer->rpc_retry_delay_us = HELD_US;
    committer->retry_at_us = committer->cluster->now_us + HELD_US;
    committer_move(committer, COMMITTER_HELD);
    if (result == NULL) return;
    recent_commits_add(&committer->cluster->recent_commits, result->waiter);
    result->timestamp = 1;
    result_move(result, RESULT_CERTAIN);
}

static void committer_all_prepared(struct committer *committer) {
    if (committer->branch.size > 0) {
        committer_held(committer);
    } else if (COMMITTER_ALL(committer, is_durable)) {
        committer_committed(committer, committer_maximum(committer));
    } else if (committer->awaits_sync) {
        committer_doubt(committer);
        committer_move(committer, COMMITTER_SYNCING);
    } else { /* The client does not wait for the disks, but the shards must (COMMITTER-2). */
        committer_report(committer, committer_maximum(committer));
        committer_move(committer, COMMITTER_SYNCING);
    }
}

/* Completes a commit whose prepare records have become durable. */
static void committer_synced(struct committer *committer, uint64_t timestamp) {
    if (committer->awaits_sync) committer_report(committer, timestamp);
    committer_complete(committer, timestamp);
}

static void on_prepared(struct committer *committer, struct committer_shard *shard) {
    shard->has_replied = true;
    if (!shard_said_ok(shard)) {
        committer_note_reason(committer, shard);
        /* The refusal of a write is common, and the statement will need the same rows again. A
         * shard that is still preparing would refuse the outcome, and keep its locks until a retry.
         */
        const bool awaits_others = committer->carries_writes && shard->rpc.state == RPC_ANSWERED &&
                                   !COMMITTER_ALL(committer, has_replied);
        if (!awaits_others) committer_move(committer, COMMITTER_RESOLVING);
        return;
    }
    if (committer->result != NULL) {
        committer->result->rows.matched += shard->rpc.answer.prepared.matched;
        committer->result->rows.changed += shard->rpc.answer.prepared.changed;
    }
    shard->is_prepared = true;
    shard->is_durable = shard->rpc.answer.prepared.is_durable != 0;
    shard->timestamp = shard->rpc.answer.prepared.timestamp;
    if (!shard->is_durable) rpc_reopen(committer->cluster, &shard->rpc);
    if (PLANTED(ANSWER_FIRST_PREPARED)) committer_report(committer, shard->timestamp);
    if (COMMITTER_ALL(committer, is_prepared))
        committer_all_prepared(committer);
    else if (COMMITTER_ALL(committer, has_replied))
        committer_move(committer, COMMITTER_RESOLVING);
}

/* Handles the second reply to a PREPARE. Its loss or a refusal puts nothing in doubt, because the
 * participant is prepared. The committer then asks for the sync with QUERY_OUTCOME. */
static void on_prepared_again(struct committer *committer, struct committer_shard *shard) {
    if (shard_said_ok(shard)) {
        shard->is_durable = shard->rpc.answer.prepared.is_durable != 0;
        if (!shard->is_durable) rpc_reopen(committer->cluster, &shard->rpc); /* a duplicate */
    }
    if (committer->machine.state != COMMITTER_SYNCING) return;
    if (COMMITTER_ALL(committer, is_durable))
        committer_synced(committer, committer_maximum(committer));
    else
        shard_send(shard);
}

/* Schedules another query for the outcome. A prepared XA branch uses exponential backoff, because
 * it may stay undecided for days. */
static void committer_retry_later(struct committer *committer) {
    struct cluster *cluster = committer->cluster;
    if (committer->machine.state != COMMITTER_HELD) {
        cluster_retry_by(cluster, cluster->now_us + RETRY_US);
        return;
    }
    committer->rpc_retry_delay_us =
        backoff_next(committer->rpc_retry_delay_us, HELD_US, HELD_US_MAX);
    committer->retry_at_us = cluster->now_us + committer->rpc_retry_delay_us;
    cluster_retry_by(cluster, committer->retry_at_us);
}

static void on_outcome(struct committer *committer, struct committer_shard *shard) {
    const struct outcome *outcome = &shard->rpc.answer.outcome;
    bool is_outcome =
        shard->rpc.state == RPC_ANSWERED && shard->rpc.answer.header.kind == MESSAGE_OUTCOME;
    if (is_outcome && outcome->state == OUTCOME_COMMITTED) {
        shard->is_acknowledged = true;
        if (committer->result != NULL)
            committer->result->rows =
                (struct change_result){outcome->matched, outcome->changed, outcome->matched};
        committer_committed(committer, MAX(outcome->timestamp, (uint64_t)1));
    } else if (is_outcome && outcome->state == OUTCOME_ABORTED) {
        shard->is_acknowledged = true;
        committer_aborted(committer);
    } else if (is_outcome && outcome->state == OUTCOME_PREPARED && committer->branch.size > 0 &&
               committer->machine.state == COMMITTER_RESOLVING) {
        shard->is_prepared = true;
        if (COMMITTER_ALL(committer, is_prepared)) committer_held(committer);
    } else {
        committer_retry_later(committer);
    }
}

/* Handles a participant's report on the prepare record of an acknowledged commit. An abort means
 * that a power failure has lost the record, so the commit is lost in all shards (D5). */
static void on_synced(struct committer *committer, struct committer_shard *shard) {
    const struct outcome *outcome = &shard->rpc.answer.outcome;
    bool is_outcome =
        shard->rpc.state == RPC_ANSWERED && shard->rpc.answer.header.kind == MESSAGE_OUTCOME;
    if (is_outcome && outcome->state == OUTCOME_ABORTED) {
        shard->is_acknowledged = true;
        committer_aborted(committer);
    } else if (is_outcome && outcome->state == OUTCOME_COMMITTED) {
        shard->is_acknowledged = true;
        committer_synced(committer, MAX(outcome->timestamp, (uint64_t)1));
    } else if (is_outcome && outcome->state == OUTCOME_PREPARED) {
        shard->is_durable = true;
        shard->timestamp = outcome->timestamp;
        if (COMMITTER_ALL(committer, is_durable))
            committer_synced(committer, committer_maximum(committer));
    } else {
        committer_retry_later(committer);
    }
}

static void on_end_answer(struct committer *committer, struct committer_shard *shard) {
    if (shard_said_ok(shard)) {
        shard_note_position(shard);
        shard->is_acknowledged = true;
        if (COMMITTER_ALL(committer, is_acknowledged)) committer_free(committer);
        return;
    }
    if (shard->rpc.state == RPC_ANSWERED && rpc_status(&shard->rpc) == STATUS_WRONG_ORDER)
        shard->refusal_count++;
    cluster_retry_by(committer->cluster, committer->cluster->now_us + RETRY_US);
}

void committer_on_answer(struct rpc *rpc) {
    struct committer_shard *shard = CONTAINER_OF(rpc, struct committer_shard, rpc);
    struct committer *committer = shard->committer;
    if (committer_shard_awaits_sync(shard)) {
        on_prepared_again(committer, shard);
        return;
    }
    /* The wait for a new primary counts towards the time for which the outcome may be in doubt. */
    if (rpc_is_parked(rpc) && committer->result != NULL) {
        committer_doubt(committer);
        committer->result->doubt_since_us = MIN(committer->result->doubt_since_us, rpc->parked_us);
    }
    switch ((enum committer_state)committer->machine.state) {
    case COMMITTER_COMMITTING: on_commit_answer(committer, shard); return;
    case COMMITTER_PREPARING: on_prepared(committer, shard); return;
    case COMMITTER_RESOLVING:
    case COMMITTER_HELD: on_outcome(committer, shard); return;
    case COMMITTER_SYNCING: on_synced(committer, shard); return;
    case COMMITTER_COMPLETING:
    case COMMITTER_ABORTING: on_end_answer(committer, shard); return;
    }
    UNREACHABLE();
}

/* Frees a committer whose outcome this daemon will never learn. */
static void committer_give_up(struct committer *committer) {
    struct committer_result *result = committer->result;
    committer->result = NULL;
    if (result != NULL) result_move(result, RESULT_LOST);
    committer_free(committer);
}

/* Counts the retired participants as having acknowledged. Returns whether the shard that records
 * the outcome is among them. */
static bool committer_skip_retired(struct committer *committer) {
    bool has_first = false;
    for (uint32_t i = 0; i < committer->shard_count; i++) {
        struct committer_shard *shard = &committer->shards[i];
        if (route_shard_find(&committer->cluster->route, shard->shard) != NULL) continue;
        shard->is_acknowledged = true;
        has_first |= shard->shard == committer->first_shard;
    }
    return has_first;
}

/* Sends the requests that are due. A retired shard answers none, but it would not have retired if
 * it had committed the transaction of a live daemon (REROUTE-3). */
static void committer_resume(struct committer *committer) {
    const enum committer_state state = (enum committer_state)committer->machine.state;
    if (state == COMMITTER_RESOLVING && committer_skip_retired(committer)) {
        if (committer->incarnation == committer->cluster->incarnation)
            committer_aborted(committer);
        else
            committer_give_up(committer);
        return;
    }
    if (state == COMMITTER_COMPLETING || state == COMMITTER_ABORTING) {
        (void)committer_skip_retired(committer);
        if (COMMITTER_ALL(committer, is_acknowledged)) {
            committer_free(committer);
            return;
        }
    }
    committer_send_all(committer);
}

void committers_on_deadline(struct cluster *cluster) {
    LIST_EACH(link, &cluster->committers)
    committer_resume(CONTAINER_OF(link, struct committer, link));
}

void committers_on_decided(struct cluster *cluster, uint32_t incarnation, uint64_t txn_number) {
    LIST_EACH(link, &cluster->committers) {
        struct committer *committer = CONTAINER_OF(link, struct committer, link);
        bool is_it = committer->machine.state == COMMITTER_HELD &&
                     committer->incarnation == incarnation &&
                     committer->watermark_entry.number == txn_number;
        if (!is_it) continue;
        committer->retry_at_us = 0;
        committer_send_all(committer);
        return;
    }
}

/* Passes an EXPEDITE on to the participants whose syncs the commit still needs. */
static void committer_expedite(struct committer *committer, uint16_t from_shard) {
    struct cluster *cluster = committer->cluster;
    committer->is_lazy = false;
    for (uint32_t i = 0; i < committer->shard_count; i++) {
        const struct committer_shard *shard = &committer->shards[i];
        const struct route_shard *route = route_shard_find(&cluster->route, shard->shard);
        if (shard->is_durable || shard->shard == from_shard) continue;
        if (route == NULL || !route->is_reachable) continue;
        cluster_message_to_shard(cluster, MESSAGE_EXPEDITE, route)->expedite =
            (struct expedite){committer->incarnation, committer->watermark_entry.number};
    }
}

void committers_on_expedite(struct cluster *cluster, const struct message *message) {
    cluster->undisturbed_count = 0;
    LIST_EACH(link, &cluster->committers) {
        struct committer *committer = CONTAINER_OF(link, struct committer, link);
        if (committer->watermark_entry.number != message->expedite.txn_number) continue;
        if (committer->is_lazy) committer_expedite(committer, message->header.shard);
        return;
    }
}

void committers_forget(struct cluster *cluster) {
    LIST_EACH(link, &cluster->committers)
    committer_give_up(CONTAINER_OF(link, struct committer, link));
}

/* ---- entry points ---- */

static bool cluster_defers_syncs(const struct cluster *cluster) {
    const struct cluster_configuration *configuration = cluster->route.configuration;
    return configuration == NULL || configuration->durability == DURABILITY_REPLICATED;
}

/* Counts a two-phase commit, and returns whether it is lazy (COMMITTER-3). */
static bool cluster_next_is_lazy(struct cluster *cluster) {
    const uint32_t count = cluster->options.prompt_commit_count;
    return ++cluster->undisturbed_count > (count == 0 ? PROMPT_COMMIT_COUNT : count);
}

void committer_commit(struct txn *txn, struct committer_result *result) {
    committer_commit_with_writes(txn, NULL, result);
}

void committer_commit_with_writes(struct txn *txn, const struct message *writes,
                                  struct committer_result *result) {
    bool has_written = txn_has_written(txn);
    bool is_one = txn->shard_count == 1 || !has_written;
    struct committer *committer =
        committer_open(txn, is_one ? COMMITTER_COMMITTING : COMMITTER_PREPARING, result);
    committer->awaits_sync =
        has_written && txn->options.awaits_sync && cluster_defers_syncs(committer->cluster);
    committer->is_lazy = !is_one && !committer->awaits_sync && committer->watch == NULL &&
                         cluster_next_is_lazy(committer->cluster);
    committer->carries_writes = writes != NULL;
    committer->writes = writes;
    committer_send_all(committer);
    committer->writes = NULL;
    committer_check_lost(committer);
}

void committer_hold(struct txn *txn, struct committer_result *result) {
    struct committer *committer = committer_open(txn, COMMITTER_PREPARING, result);
    committer->branch = arena_copy(&committer->committer_arena, txn->branch);
    committer->branch_owner = arena_copy(&committer->committer_arena, txn->branch_owner);
    committer->first_shard = txn->branch_shard;
    committer->has_written = true;
    committer_send_all(committer);
    committer_check_lost(committer);
}

void committer_resolve(struct txn *txn, struct committer_result *result) {
    struct committer *committer = committer_open(txn, COMMITTER_RESOLVING, result);
    committer->has_written = true;
    committer->first_shard = committer->shards[0].shard;
    committer_doubt(committer);
    committer_send_all(committer);
}

void committer_abort(struct txn *txn) {
    txn_close_claims(txn);
    struct committer *committer = committer_open(txn, COMMITTER_ABORTING, NULL);
    committer_send_all(committer);
}

static struct committer *committer_of_abort(const struct txn *txn) {
    LIST_EACH(link, &txn->cluster->committers) {
        struct committer *committer = CONTAINER_OF(link, struct committer, link);
        if (committer->watermark_entry.number == txn->watermark_entry.number &&
            committer->machine.state == COMMITTER_ABORTING)
            return committer;
    }
    return NULL;
}

void committer_await_abort(struct txn *txn, uint64_t extra_us) {
    struct waiter *waiter = txn->waiter;
    const uint64_t deadline_before = waiter->deadline_us;
    bool may_wait = true;
    waiter->deadline_us = txn->cluster->now_us + ABORT_WAIT_US + extra_us;
    /* The committer frees itself, so it is looked up again after each wait. */
    for (struct committer *committer; (committer = committer_of_abort(txn)) != NULL;) {
        committer->abort_waiter = may_wait ? waiter : NULL;
        if (!may_wait) break;
        may_wait =
            waiter_wait(waiter, WAIT_CLUSTER) == WAIT_WOKEN && waiter->now_us < waiter->deadline_us;
    }
    waiter->deadline_us = deadline_before;
}

bool committers_are_idle(const struct cluster *cluster) {
    LIST_EACH(link, &cluster->committers) {
        if (CONTAINER_OF(link, struct committer, link)->machine.state != COMMITTER_HELD)
            return false;
    }
    return true;
}
