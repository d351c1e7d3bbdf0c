/* named_lock.c: the SQL daemon's side of named locks (GET_LOCK), rule X14.
 *
 * The system shard keeps a named lock until it is released or the controller declares the daemon
 * dead. The daemon therefore keeps a record, called a lock request, for every name that one of its
 * sessions holds or may have been granted. It repeats the RELEASE until that is acknowledged, even
 * after the session has ended.
 *
 *     pending --granted--> held --released--> releasing --acknowledged--> (freed)
 *       |  '--cancelled, or no reply in time----^   |
 *       ^----------------GET_LOCK again-------------'
 *
 * The system shard executes a daemon's messages in the order in which they were sent
 * (NAMED-LOCK-2), so the last message for a name determines the result.
 */
#include "cluster/txn/named_lock.h"

#include "base/hash.h"
#include "cluster/cluster_private.h"
#include "cluster/rpc/refusal.h"
#include "cluster/txn/committer.h"

#define RETRY_US 20000

struct name_claim {
    struct list_link link;       /* In the list `kept` or `releasing`. */
    struct list_link owner_link; /* In the owner's list, until the session ends. */
    struct name_claim *next_hash;
    struct named_lock_owner *owner; /* NULL after the session has ended. */
    /* Identifies the session's unresolved commits. It is never dereferenced. */
    const struct waiter *left_by;
    uint64_t owner_id;
    /* The number of GET_LOCK calls that are not yet released. 0 if the session is not the holder.
     */
    uint64_t count;
    bool is_releasing;
    struct rpc release;
    uint32_t name_size;
    uint8_t name[NAMED_LOCK_BYTES_MAX];
};

void name_claims_open(struct name_claims *claims, struct chunk_source *source) {
    pool_open(&claims->pool, source, sizeof(struct name_claim), NAMED_LOCKS_MAX);
    map_open(&claims->by_hash, source);
    list_open(&claims->kept);
    list_open(&claims->releasing);
}

void name_claims_close(struct name_claims *claims) {
    map_close(&claims->by_hash);
    pool_abandon(&claims->pool);
}

void named_lock_owner_open(struct named_lock_owner *owner, uint64_t id, struct waiter *waiter) {
    *owner = (struct named_lock_owner){.id = id, .waiter = waiter};
    list_open(&owner->claims);
}

/* ---- lock requests ---- */

static struct slice claim_name(const struct name_claim *claim) {
    return slice_of(claim->name, claim->name_size);
}

static uint64_t claim_hash(uint64_t owner_id, struct slice name) {
    return hash_bytes(name) + owner_id;
}

static struct name_claim *claim_find(const struct cluster *cluster, uint64_t owner_id,
                                     struct slice name) {
    struct name_claim *claim = map_find(&cluster->name_claims.by_hash, claim_hash(owner_id, name));
    while (claim != NULL && (claim->owner_id != owner_id || !slice_equal(claim_name(claim), name)))
        claim = claim->next_hash;
    return claim;
}

uint64_t cluster_named_lock_depth(const struct cluster *cluster,
                                  const struct named_lock_owner *owner, struct slice name) {
    const struct name_claim *claim = claim_find(cluster, owner->id, name);
    return claim == NULL ? 0 : claim->count;
}

/* Finds or creates the owner's lock request for the name, and cancels a release that is in
 * progress. Returns NULL if the daemon has too many lock requests. */
static struct name_claim *claim_keep(struct cluster *cluster, struct named_lock_owner *owner,
                                     struct slice name) {
    struct name_claims *claims = &cluster->name_claims;
    struct name_claim *claim = claim_find(cluster, owner->id, name);
    if (claim == NULL) {
        claim = pool_take(&claims->pool);
        if (claim == NULL) return NULL;
        claim->owner_id = owner->id;
        claim->release.owner = RPC_OF_NAMED_LOCK;
        claim->name_size = (uint32_t)name.size;
        memcpy(claim->name, name.data, name.size);
        claim->next_hash = map_put(&claims->by_hash, claim_hash(owner->id, name), claim);
    } else {
        rpc_forget(cluster, &claim->release);
        list_remove(&claim->link);
    }
    claim->is_releasing = false;
    list_push_last(&claims->kept, &claim->link);
    if (claim->owner == NULL) list_push_last(&owner->claims, &claim->owner_link);
    claim->owner = owner;
    return claim;
}

static void claim_free(struct cluster *cluster, struct name_claim *claim) {
    struct name_claims *claims = &cluster->name_claims;
    uint64_t hash = claim_hash(claim->owner_id, claim_name(claim));
    struct name_claim *first = map_remove(&claims->by_hash, hash), **at = &first;
    while (*at != claim) at = &(*at)->next_hash;
    *at = claim->next_hash;
    if (first != NULL) map_put(&claims->by_hash, hash, first);
    rpc_forget(cluster, &claim->release);
    list_remove(&claim->link);
    if (claim->owner != NULL) list_remove(&claim->owner_link);
    pool_give(&claims->pool, claim);
}

void name_claims_lose(struct cluster *cluster) {
    struct name_claims *claims = &cluster->name_claims;
    list_append(&claims->kept, &claims->releasing);
    LIST_EACH(link, &claims->kept) {
        struct name_claim *claim = CONTAINER_OF(link, struct name_claim, link);
        if (claim->count > 0 && !claim->owner->has_lost) {
            claim->owner->has_lost = true;
            waiter_cancel(claim->owner->waiter, CANCEL_CONNECTION);
        }
        claim_free(cluster, claim);
    }
}

/* ---- messages ---- */

static void request_send(struct cluster *cluster, struct rpc *rpc, struct named_lock request) {
    struct message *message = rpc_to_shard(cluster, rpc, MESSAGE_NAMED_LOCK, SHARD_SYSTEM);
    request.incarnation = cluster->incarnation;
    request.sequence = ++cluster->name_claims.sequence;
    request.name = arena_copy(cluster->out->arena, request.name);
    message->named_lock = request;
}

/* Sends a NAMED_LOCK message and waits for its reply. If the message must be repeated, it waits
 * briefly and returns BUSY. */
static enum status request_run(struct cluster *cluster, struct rpc *rpc, struct named_lock request,
                               uint64_t until_us) {
    uint32_t incarnation = cluster->incarnation;
    request_send(cluster, rpc, request);
    enum status status = rpc_wait_until(cluster, rpc, until_us);
    if (status == STATUS_OK) status = rpc_status(rpc);
    /* A reply to an earlier incarnation of this daemon grants nothing. */
    if (status != STATUS_CANCELLED && incarnation != cluster->incarnation) status = STATUS_BUSY;
    if (status == STATUS_ABORTED) name_claims_lose(cluster);
    bool is_to_repeat = status == STATUS_BUSY || status == STATUS_ABORTED ||
                        refusal_of(status) == REFUSAL_ROUTE_ANEW;
    if (!is_to_repeat) return status;
    if (cluster->now_us >= until_us) return STATUS_UNAVAILABLE;
    status = cluster_wait_change(cluster, rpc->waiter, cluster->now_us + RETRY_US);
    return status == STATUS_OK ? STATUS_BUSY : status;
}

enum status cluster_named_lock_holder(struct cluster *cluster, struct waiter *waiter,
                                      struct slice name, uint64_t *owner_id_out) {
    const struct named_lock request = {.named_lock_kind = NAMED_LOCK_IS_USED, .name = name};
    uint64_t until_us = cluster->now_us + REQUEST_TIMEOUT_US;
    struct rpc rpc = {.owner = RPC_OF_FIBER, .waiter = waiter};
    enum status status;
    do {
        status = request_run(cluster, &rpc, request, until_us);
    } while (status == STATUS_BUSY);
    *owner_id_out = status == STATUS_OK ? rpc.answer.done.timestamp : 0;
    return status;
}

/* ---- releasing ---- */

/* Sends the RELEASE, unless the session was closed during a commit that is still unresolved. That
 * commit may yet succeed, so the next holder must not get the lock before its outcome is known. */
static void release_send(struct cluster *cluster, struct name_claim *claim) {
    if (claim->release.state == RPC_SENT) return;
    if (!committers_have_left_commit(cluster, claim->left_by))
        request_send(cluster, &claim->release,
                     (struct named_lock){.owner = claim->owner_id,
                                         .named_lock_kind = NAMED_LOCK_RELEASE,
                                         .name = claim_name(claim)});
    if (claim->release.state != RPC_SENT) cluster_retry_by(cluster, cluster->now_us + RETRY_US);
}

static void release_begin(struct cluster *cluster, struct name_claim *claim) {
    if (claim->is_releasing) return;
    claim->is_releasing = true;
    claim->left_by = claim->owner->waiter;
    list_remove(&claim->link);
    list_push_last(&cluster->name_claims.releasing, &claim->link);
    release_send(cluster, claim);
}

void name_claims_retry(struct cluster *cluster) {
    LIST_EACH(link, &cluster->name_claims.releasing)
    release_send(cluster, CONTAINER_OF(link, struct name_claim, link));
}

void name_claims_on_answer(struct cluster *cluster, struct rpc *rpc) {
    struct name_claim *claim = CONTAINER_OF(rpc, struct name_claim, release);
    enum status status = rpc->state == RPC_ANSWERED ? rpc_status(rpc) : STATUS_UNAVAILABLE;
    if (status == STATUS_ABORTED) {
        name_claims_lose(cluster);
    } else if (status == STATUS_OK) {
        if (claim->count > 0) waiter_wake(claim->owner->waiter);
        claim_free(cluster, claim);
    } else {
        cluster_retry_by(cluster, cluster->now_us + RETRY_US);
    }
}

/* Waits until the release of `name` is acknowledged, so that other daemons find the name free when
 * the statement returns. If that takes too long, the release continues in the background. */
static void release_await(struct cluster *cluster, struct named_lock_owner *owner,
                          struct slice name, uint64_t until_us) {
    struct waiter *waiter = owner->waiter;
    uint64_t deadline_before = waiter->deadline_us;
    waiter->deadline_us = MIN(deadline_before, until_us);
    while (claim_find(cluster, owner->id, name) != NULL && cluster->now_us < until_us)
        if (waiter_wait(waiter, WAIT_CLUSTER) == WAIT_CANCELLED) break;
    waiter->deadline_us = deadline_before;
    struct name_claim *claim = claim_find(cluster, owner->id, name);
    if (claim != NULL) claim->count = 0;
}

enum status cluster_named_lock_release(struct cluster *cluster, struct named_lock_owner *owner,
                                       struct slice name) {
    struct name_claim *claim = claim_find(cluster, owner->id, name);
    if (owner->has_lost) return STATUS_CANCELLED;
    if (claim == NULL || claim->count == 0) {
        uint64_t holder_id;
        enum status status = cluster_named_lock_holder(cluster, owner->waiter, name, &holder_id);
        if (status != STATUS_OK) return status;
        return holder_id == owner->id ? STATUS_NOT_FOUND : STATUS_DENIED;
    }
    if (claim->count > 1) {
        claim->count--;
        return STATUS_OK;
    }
    release_begin(cluster, claim);
    release_await(cluster, owner, name, cluster->now_us + REQUEST_TIMEOUT_US);
    return owner->has_lost ? STATUS_CANCELLED : STATUS_OK;
}

enum status cluster_named_lock_release_all(struct cluster *cluster, struct named_lock_owner *owner,
                                           uint64_t *count_out) {
    uint64_t until_us = cluster->now_us + REQUEST_TIMEOUT_US;
    *count_out = 0;
    LIST_EACH(link, &owner->claims) {
        struct name_claim *claim = CONTAINER_OF(link, struct name_claim, owner_link);
        *count_out += claim->count;
        release_begin(cluster, claim);
    }
    for (struct list_link *link; (link = list_first(&owner->claims)) != NULL;) {
        struct name_claim *claim = CONTAINER_OF(link, struct name_claim, owner_link);
        if (claim->count == 0) {
            list_remove(link);
            claim->owner = NULL;
            continue;
        }
        /* Copy the name, because the lock request is freed during the wait. */
        uint8_t name[NAMED_LOCK_BYTES_MAX];
        memcpy(name, claim->name, claim->name_size);
        release_await(cluster, owner, slice_of(name, claim->name_size), until_us);
    }
    return owner->has_lost ? STATUS_CANCELLED : STATUS_OK;
}

void cluster_named_lock_forget(struct cluster *cluster, struct named_lock_owner *owner) {
    LIST_EACH(link, &owner->claims) {
        struct name_claim *claim = CONTAINER_OF(link, struct name_claim, owner_link);
        release_begin(cluster, claim);
        list_remove(link);
        claim->owner = NULL;
        claim->count = 0;
    }
}

/* ---- acquiring ---- */

static uint32_t wait_ms_left(const struct cluster *cluster, uint32_t wait_ms, uint64_t since_us) {
    if (wait_ms == UINT32_MAX) return wait_ms;
    return wait_ms - (uint32_t)MIN((cluster->now_us - since_us) / 1000, wait_ms);
}

/* Even a session that holds the lock asks the system shard, because its daemon may have been
 * declared dead without knowing it. */
enum status cluster_named_lock_get(struct cluster *cluster, struct named_lock_owner *owner,
                                   struct slice name, uint32_t wait_ms) {
    CHECK(name.size > 0 && name.size <= NAMED_LOCK_BYTES_MAX);
    struct named_lock request = {
        .owner = owner->id, .named_lock_kind = NAMED_LOCK_GET, .name = name};
    struct rpc rpc = {.owner = RPC_OF_FIBER, .waiter = owner->waiter};
    uint64_t since_us = cluster->now_us;
    uint64_t until_us = since_us + (uint64_t)wait_ms * 1000 + REQUEST_TIMEOUT_US;
    if (wait_ms == UINT32_MAX) until_us = UINT64_MAX;
    enum status status = STATUS_BUSY;
    struct name_claim *claim = NULL;
    while (status == STATUS_BUSY || claim == NULL) {
        if (owner->has_lost || status == STATUS_CANCELLED) return STATUS_CANCELLED;
        if (status == STATUS_UNAVAILABLE) return status;
        if (claim_keep(cluster, owner, name) == NULL) return STATUS_FULL;
        request.wait_ms = wait_ms_left(cluster, wait_ms, since_us);
        status = request_run(cluster, &rpc, request, until_us);
        /* It is NULL if the daemon was declared dead during the wait. */
        claim = claim_find(cluster, owner->id, name);
    }
    if (status == STATUS_OK)
        claim->count++;
    else if (claim->count > 0)
        return status;
    else if (status == STATUS_CANCELLED || status == STATUS_UNAVAILABLE)
        release_begin(cluster, claim); /* The system shard may have granted the lock. */
    else
        claim_free(cluster, claim);
    return status;
}
