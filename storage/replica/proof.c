/* proof.c: the queue of held answers, in the order of their rounds.
 *
 *   held in this turn (round 0) --turn end: round n begins--> round n --confirmed by all--> sent
 *
 *   (PROOF-1) An answer held while round n is under way waits for round n + 1: the proof is asked
 *       for after the request arrived.
 *   (PROOF-2) The fence known when a round begins is proven when it ends (T9).
 *   (PROOF-3) While a backup is silent, answers pile up. Beyond what the queue takes, in numbers or
 *       bytes, who asks is told BUSY at once, and asks again.
 *   (PROOF-4) Who asks the listed backups himself needs no round, unless somebody else is required:
 *       that one may be listed by now, and lead.
 */
#include "storage/replica/proof.h"

#include "storage/replica/replica.h"
#include "storage/state/message.h"

#define PROOF_HELD_MAX       65536
#define PROOF_HELD_BYTES_MAX ((size_t)64 * MIB) /* then no further one is held */

struct proof_held {
    struct list_link link;
    uint64_t round; /* 0: not begun */
    struct arena held_arena;
    struct message *answer;
    size_t bytes;
};

struct proof {
    struct chunk_source *source;
    struct pool pool;
    struct list held;     /* by rising round, those without one last */
    size_t held_bytes;    /* PROOF-3 */
    struct list waiters;  /* the same, of struct proof_waiter */
    uint64_t round_begun; /* last one, and the fence known then */
    uint64_t round_fence;
    bool is_wanted;
};

struct proof *proof_open(struct shard *shard) {
    struct proof *proof = arena_new(&shard->store->store_arena, struct proof);
    proof->source = shard->store->options.source;
    pool_open(&proof->pool, proof->source, sizeof(struct proof_held), PROOF_HELD_MAX);
    list_open(&proof->held);
    list_open(&proof->waiters);
    return proof;
}

void proof_close(struct proof *proof) {
    LIST_EACH(link, &proof->held)
    arena_close(&CONTAINER_OF(link, struct proof_held, link)->held_arena);
    pool_abandon(&proof->pool);
}

bool proof_is_trivial(struct shard *shard) {
    CHECK(shard_leads(shard));
    if (store_has_fault(shard->store, FAULT_SERVE_UNCONFIRMED)) return true;
    if (!replica_is_alone(shard)) return false;
    times_prove_fence(&shard->times, shard->times.fence_known);
    return true;
}

static void proof_want(struct shard *shard) {
    shard->proof->is_wanted = true;
    store_want_turn_end(shard->store);
}

/* Says no to whom the answer was for. */
static void proof_refuse(struct shard *shard, const struct message_header *answer,
                         enum status status, struct effects *out) {
    if (answer->kind == MESSAGE_INQUIRED) return; /* the asking shard repeats its question */
    struct message request = {.header = *answer};
    request.header.from_node = answer->to_node;
    request.header.to_node = answer->from_node;
    request.header.from_incarnation = answer->to_incarnation;
    request.header.to_incarnation = answer->from_incarnation;
    shard_refuse_kind(shard, &request, (enum message_kind)answer->kind, status, out);
}

/* Its slices are copied. */
static void proof_hold(struct shard *shard, const struct message *answer, struct effects *out) {
    CHECK(shard_leads(shard));
    struct proof *proof = shard->proof;
    struct proof_held *held =
        proof->held_bytes < PROOF_HELD_BYTES_MAX ? pool_take(&proof->pool) : NULL;
    if (held == NULL) { /* PROOF-3 */
        proof_refuse(shard, &answer->header, STATUS_BUSY, out);
        return;
    }
    arena_open(&held->held_arena, proof->source, 0);
    held->answer = message_copy(&held->held_arena, answer);
    held->bytes = message_size(answer);
    proof->held_bytes += held->bytes;
    list_push_last(&proof->held, &held->link);
    proof_want(shard);
}

void proof_answer(struct shard *shard, const struct message *answer, enum answer_proof proof,
                  struct effects *out) {
    CHECK(answer->header.to_node != 0);
    bool is_witnessed = answer->header.is_witnessed && replica_requires_listed_only(shard);
    if (proof == ANSWER_PROVEN && !proof_is_trivial(shard) && !is_witnessed) { /* PROOF-4 */
        proof_hold(shard, answer, out);
        return;
    }
    *effects_message(out, (enum message_kind)answer->header.kind) = *answer;
}

/* 0: none. */
static uint32_t term_vouched(const struct shard *shard) {
    return shard->role.state == SHARD_BACKUP ? shard->term : 0;
}

void proof_pledge(struct shard *shard, struct effects *out) {
    uint32_t term = term_vouched(shard);
    if (term == shard->pledged_term) return;
    if (term == 0 && store_has_fault(shard->store, FAULT_KEEP_PLEDGE)) return;
    shard->pledged_term = term;
    effects_pledge(out, &(struct pledge){shard->id, shard->store->incarnation, term});
}

void proof_on_vouch(struct shard *shard, const struct message *message, struct effects *out) {
    bool is_in_force = message->header.term != 0 && message->header.term == term_vouched(shard);
    if (is_in_force || store_has_fault(shard->store, FAULT_FALSE_WITNESS))
        shard_answer(shard, message, MESSAGE_VOUCHED, out)->vouched.round = message->vouch.round;
    else
        shard_refuse(shard, message, STATUS_OLD_TERM, out);
}

void proof_witness_own(const struct store_common *store, struct message *request) {
    const struct configuration_shard *asked =
        configuration_shard_find(store->configuration, request->header.shard);
    if (asked == NULL || asked->replica_count != 2 || asked->primary == store->options.node) return;
    const struct configuration_replica *own =
        configuration_replica_find(asked, store->options.node);
    if (own == NULL || own->incarnation != store->incarnation) return;
    request->header.is_witnessed = 1;
    request->header.term = asked->term;
    request->header.config_version = asked->version;
}

void proof_wait(struct shard *shard, struct proof_waiter *waiter) {
    CHECK(shard_leads(shard));
    waiter->round = 0;
    list_push_last(&shard->proof->waiters, &waiter->link);
    proof_want(shard);
}

bool proof_wants_round(const struct shard *shard) { return shard->proof->is_wanted; }

void proof_on_round_begun(struct shard *shard, uint64_t round) {
    struct proof *proof = shard->proof;
    CHECK(round > proof->round_begun);
    proof->is_wanted = false;
    proof->round_begun = round;
    proof->round_fence = shard->times.fence_known; /* PROOF-2 */
    for (struct list_link *link = list_last(&proof->held); link != NULL;) {
        struct proof_held *held = CONTAINER_OF(link, struct proof_held, link);
        if (held->round != 0) break;
        held->round = round;
        link = link->previous == &proof->held.head ? NULL : link->previous;
    }
    LIST_EACH(link, &proof->waiters) {
        struct proof_waiter *waiter = CONTAINER_OF(link, struct proof_waiter, link);
        if (waiter->round == 0) waiter->round = round;
    }
}

static void proof_let_go(struct proof *proof, struct proof_held *held) {
    CHECK(list_holds(&held->link) && proof->held_bytes >= held->bytes);
    proof->held_bytes -= held->bytes;
    list_remove(&held->link);
    arena_close(&held->held_arena);
    pool_give(&proof->pool, held);
}

static void proof_send(struct proof *proof, struct proof_held *held, struct effects *out) {
    struct message *copy = message_copy(out->arena, held->answer);
    *effects_message(out, (enum message_kind)copy->header.kind) = *copy;
    proof_let_go(proof, held);
}

void proof_send_proven(struct shard *shard, struct effects *out) {
    struct proof *proof = shard->proof;
    uint64_t round = shard->replication->round_proven;
    if (round >= proof->round_begun) times_prove_fence(&shard->times, proof->round_fence);
    LIST_EACH(link, &proof->held) {
        struct proof_held *held = CONTAINER_OF(link, struct proof_held, link);
        if (held->round == 0 || held->round > round) break; /* PROOF-1 */
        proof_send(proof, held, out);
    }
}

struct proof_waiter *proof_next_proven(struct shard *shard) {
    struct list_link *link = list_first(&shard->proof->waiters);
    if (link == NULL) return NULL;
    struct proof_waiter *waiter = CONTAINER_OF(link, struct proof_waiter, link);
    if (waiter->round == 0 || waiter->round > shard->replication->round_proven) return NULL;
    list_remove(link);
    return waiter;
}

void proof_step_down(struct shard *shard, struct effects *out) {
    struct proof *proof = shard->proof;
    LIST_EACH(link, &proof->held) {
        struct proof_held *held = CONTAINER_OF(link, struct proof_held, link);
        proof_refuse(shard, &held->answer->header, STATUS_WRONG_PRIMARY, out);
        proof_let_go(proof, held);
    }
    LIST_EACH(link, &proof->waiters) list_remove(link); /* the participants end them */
    *proof = (struct proof){
        .source = proof->source, .pool = proof->pool, .round_begun = proof->round_begun};
    list_open(&proof->held);
    list_open(&proof->waiters);
}
