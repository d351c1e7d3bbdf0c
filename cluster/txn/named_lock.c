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

#include "base/grow.h"
#include "base/hash.h"
#include "cluster/cluster_private.h"
#include "cluster/named_locks.h"
#include "cluster/rpc/refusal.h"
#include "cluster/txn/committer.h"

#define RETRY_US 20000

struct name_request {
    struct list_link link;       /* In the list `kept` or `releasing`. */
    struct list_link owner_link; /* In the owner's list, until the session ends. */
    struct name_request *next_hash;
    struct named_lock_owner *owner; /* NULL after the session has ended. */
    /* The waiter of the session that released the lock. It is used to find a commit of that session
     * whose outcome is still unknown, which delays the release. It is never dereferenced. */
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

void name_requests_open(struct name_requests *requests, struct chunk_source *source) {
    pool_open(&requests->pool, source, sizeof(struct name_request), NAMED_LOCKS_MAX);
    map_open(&requests->by_hash, source);
    list_open(&requests->kept);
    list_open(&requests->releasing);
}

void name_requests_close(struct name_requests *requests) {
    map_close(&requests->by_hash);
    pool_abandon(&requests->pool);
}

void named_lock_owner_open(struct named_lock_owner *owner, uint64_t id, struct waiter *waiter) {
    *owner = (struct named_lock_owner){.id = id, .waiter = waiter};
    list_open(&owner->requests);
}

/* ---- lock requests ---- */

static struct slice name_request_name(const struct name_request *lock) {
    return slice_of(lock->name, lock->name_size);
}

uint32_t named_lock_owner_names(const struct named_lock_owner *owner, struct arena *arena,
                                struct slice **names_out) {
    struct slice *names = NULL;
    uint32_t count = 0, capacity = 0;
    LIST_EACH(link, &owner->requests) {
        const struct name_request *lock = CONTAINER_OF(link, struct name_request, owner_link);
        if (lock->count == 0) continue;
        names = array_grow(arena, names, count, &capacity, sizeof *names);
        names[count++] = name_request_name(lock);
    }
    *names_out = names;
    return count;
}

static uint64_t name_request_hash(uint64_t owner_id, struct slice name) {
    return hash_bytes(name) + owner_id;
}

static struct name_request *name_request_find(const struct cluster *cluster, uint64_t owner_id,
                                              struct slice name) {
    struct name_request *lock =
        map_find(&cluster->name_requests.by_hash, name_request_hash(owner_id, name));
    while (lock != NULL &&
           (lock->owner_id != owner_id || !slice_equal(name_request_name(lock), name)))
        lock = lock->next_hash;
    return lock;
}

uint64_t cluster_named_lock_depth(const struct cluster *cluster,
                                  const struct named_lock_owner *owner, struct slice name) {
    const struct name_request *lock = name_request_find(cluster, owner->id, name);
    return lock == NULL ? 0 : lock->count;
}

/* Finds or creates the owner's lock request for the name, and cancels a release that is in
 * progress. Returns NULL if the daemon has too many lock requests. */
static struct name_request *name_request_keep(struct cluster *cluster,
                                              struct named_lock_owner *owner, struct slice name) {
    struct name_requests *requests = &cluster->name_requests;
    struct name_request *lock = name_request_find(cluster, owner->id, name);
    if (lock == NULL) {
        lock = pool_take(&requests->pool);
        if (lock == NULL) return NULL;
        lock->owner_id = owner->id;
        lock->release.owner = RPC_OF_NAMED_LOCK;
        lock->name_size = (uint32_t)name.size;
        memcpy(lock->name, name.data, name.size);
        lock->next_hash = map_put(&requests->by_hash, name_request_hash(owner->id, name), lock);
    } else {
        rpc_forget(cluster, &lock->release);
        list_remove(&lock->link);
    }
    lock->is_releasing = false;
    list_push_last(&requests->kept, &lock->link);
    if (lock->owner == NULL) list_push_last(&owner->requests, &lock->owner_link);
    lock->owner = owner;
    return lock;
}

static void name_request_free(struct cluster *cluster, struct name_request *lock) {
    struct name_requests *requests = &cluster->name_requests;
    uint64_t hash = name_request_hash(lock->owner_id, name_request_name(lock));
    struct name_request *first = map_remove(&requests->by_hash, hash), **at = &first;
    while (*at != lock) at = &(*at)->next_hash;
    *at = lock->next_hash;
    if (first != NULL) map_put(&requests->by_hash, hash, first);
    rpc_forget(cluster, &lock->release);
    list_remove(&lock->link);
    if (lock->owner != NULL) list_remove(&lock->owner_link);
    pool_give(&requests->pool, lock);
}

void name_requests_lose(struct cluster *cluster) {
    struct name_requests *requests = &cluster->name_requests;
    list_append(&requests->kept, &requests->releasing);
    LIST_EACH(link, &requests->kept) {
        struct name_request *lock = CONTAINER_OF(link, struct name_request, link);
        if (lock->count > 0 && !lock->owner->has_lost) {
            lock->owner->has_lost = true;
            waiter_cancel(lock->owner->waiter, CANCEL_CONNECTION);
        }
        name_request_free(cluster, lock);
    }
}

/* ---- messages ---- */

static void request_send(struct cluster *cluster, struct rpc *rpc, struct named_lock request) {
    struct message *message = rpc_to_shard(cluster, rpc, MESSAGE_NAMED_LOCK, SHARD_SYSTEM);
    request.incarnation = cluster->incarnation;
    request.sequence = ++cluster->name_requests.sequence;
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
    /* If this daemon was declared dead during the wait, the reply grants no lock, so the request
     * must be repeated. */
    if (status != STATUS_CANCELLED && incarnation != cluster->incarnation) status = STATUS_BUSY;
    if (status == STATUS_ABORTED) name_requests_lose(cluster);
    bool is_to_repeat =
        status == STATUS_BUSY || status == STATUS_ABORTED || refusal_of(status) == REFUSAL_REROUTE;
    if (!is_to_repeat) return status;
    if (cluster->now_us >= until_us) return STATUS_UNAVAILABLE;
    status = cluster_wait_change(cluster, rpc->waiter, WAIT_FAILOVER, cluster->now_us + RETRY_US);
    return status == STATUS_OK ? STATUS_BUSY : status;
}

enum status cluster_named_lock_holder(struct cluster *cluster, struct waiter *waiter,
                                      struct slice name, uint64_t *owner_id_out) {
    const struct named_lock request = {.named_lock_kind = NAMED_LOCK_IS_USED, .name = name};
    uint64_t until_us = cluster->now_us + cluster_scaled(cluster, REQUEST_TIMEOUT_US);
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
static void release_send(struct cluster *cluster, struct name_request *lock) {
    if (lock->release.state == RPC_SENT) return;
    if (!committers_have_left_commit(cluster, lock->left_by))
        request_send(cluster, &lock->release,
                     (struct named_lock){.owner = lock->owner_id,
                                         .named_lock_kind = NAMED_LOCK_RELEASE,
                                         .name = name_request_name(lock)});
    if (lock->release.state != RPC_SENT) cluster_retry_by(cluster, cluster->now_us + RETRY_US);
}

static void release_begin(struct cluster *cluster, struct name_request *lock) {
    if (lock->is_releasing) return;
    lock->is_releasing = true;
    lock->left_by = lock->owner->waiter;
    list_remove(&lock->link);
    list_push_last(&cluster->name_requests.releasing, &lock->link);
    release_send(cluster, lock);
}

void name_requests_retry(struct cluster *cluster) {
    LIST_EACH(link, &cluster->name_requests.releasing)
    release_send(cluster, CONTAINER_OF(link, struct name_request, link));
}

void name_requests_on_answer(struct cluster *cluster, struct rpc *rpc) {
    struct name_request *lock = CONTAINER_OF(rpc, struct name_request, release);
    enum status status = rpc->state == RPC_ANSWERED ? rpc_status(rpc) : STATUS_UNAVAILABLE;
    if (status == STATUS_ABORTED) {
        name_requests_lose(cluster);
    } else if (status == STATUS_OK) {
        if (lock->count > 0) waiter_wake(lock->owner->waiter);
        name_request_free(cluster, lock);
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
    while (name_request_find(cluster, owner->id, name) != NULL && cluster->now_us < until_us)
        if (waiter_wait(waiter, WAIT_USER_LOCK) == WAIT_CANCELLED) break;
    waiter->deadline_us = deadline_before;
    struct name_request *lock = name_request_find(cluster, owner->id, name);
    if (lock != NULL) lock->count = 0;
}

enum status cluster_named_lock_release(struct cluster *cluster, struct named_lock_owner *owner,
                                       struct slice name) {
    struct name_request *lock = name_request_find(cluster, owner->id, name);
    if (owner->has_lost) return STATUS_CANCELLED;
    if (lock == NULL || lock->count == 0) {
        uint64_t holder_id;
        enum status status = cluster_named_lock_holder(cluster, owner->waiter, name, &holder_id);
        if (status != STATUS_OK) return status;
        return holder_id == owner->id ? STATUS_NOT_FOUND : STATUS_DENIED;
    }
    if (lock->count > 1) {
        lock->count--;
        return STATUS_OK;
    }
    release_begin(cluster, lock);
    release_await(cluster, owner, name,
                  cluster->now_us + cluster_scaled(cluster, REQUEST_TIMEOUT_US));
    return owner->has_lost ? STATUS_CANCELLED : STATUS_OK;
}

enum status cluster_named_lock_release_all(struct cluster *cluster, struct named_lock_owner *owner,
                                           uint64_t *count_out) {
    uint64_t until_us = cluster->now_us + cluster_scaled(cluster, REQUEST_TIMEOUT_US);
    *count_out = 0;
    LIST_EACH(link, &owner->requests) {
        struct name_request *lock = CONTAINER_OF(link, struct name_request, owner_link);
        *count_out += lock->count;
        release_begin(cluster, lock);
    }
    for (struct list_link *link; (link = list_first(&owner->requests)) != NULL;) {
        struct name_request *lock = CONTAINER_OF(link, struct name_request, owner_link);
        if (lock->count == 0) {
            list_remove(link);
            lock->owner = NULL;
            continue;
        }
        /* Copy the name, because the lock request is freed during the wait. */
        uint8_t name[NAMED_LOCK_BYTES_MAX];
        memcpy(name, lock->name, lock->name_size);
        release_await(cluster, owner, slice_of(name, lock->name_size), until_us);
    }
    return owner->has_lost ? STATUS_CANCELLED : STATUS_OK;
}

void cluster_named_lock_forget(struct cluster *cluster, struct named_lock_owner *owner) {
    LIST_EACH(link, &owner->requests) {
        struct name_request *lock = CONTAINER_OF(link, struct name_request, owner_link);
        release_begin(cluster, lock);
        list_remove(link);
        lock->owner = NULL;
        lock->count = 0;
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
    uint64_t until_us =
        since_us + (uint64_t)wait_ms * 1000 + cluster_scaled(cluster, REQUEST_TIMEOUT_US);
    if (wait_ms == UINT32_MAX) until_us = UINT64_MAX;
    enum status status = STATUS_BUSY;
    struct name_request *lock = NULL;
    while (status == STATUS_BUSY || lock == NULL) {
        if (owner->has_lost || status == STATUS_CANCELLED) return STATUS_CANCELLED;
        if (status == STATUS_UNAVAILABLE) return status;
        if (name_request_keep(cluster, owner, name) == NULL) return STATUS_FULL;
        request.wait_ms = wait_ms_left(cluster, wait_ms, since_us);
        status = request_run(cluster, &rpc, request, until_us);
        /* The lookup returns NULL if the daemon was declared dead during the wait, because that
         * drops all its lock requests. */
        lock = name_request_find(cluster, owner->id, name);
    }
    if (status == STATUS_OK)
        lock->count++;
    else if (lock->count > 0)
        return status;
    /* No reply arrived, but the system shard may have granted the lock, so release it. */
    else if (status == STATUS_CANCELLED || status == STATUS_UNAVAILABLE)
        release_begin(cluster, lock);
    else
        name_request_free(cluster, lock);
    return status;
}
