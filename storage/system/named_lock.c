/* named_lock.c: the replicated table of named locks (GET_LOCK), rule X14.
 *
 * Every change of a lock's holder is a record in the system shard's log, so a lock survives a
 * failover. Waiters exist only in the primary's memory, in arrival order, and their SQL daemons
 * repeat the requests to the next primary. A daemon counts nested GET_LOCKs itself, so all requests
 * are idempotent.
 *
 *   (NAMED-LOCK-1) The primary decides from `holder`, which includes unconfirmed records. A reply
 *       is therefore held until all records before it are confirmed. A reply that has no record of
 *       its own also waits for the backups to confirm that this is still the primary (T10).
 *   (NAMED-LOCK-2) The requests of one daemon run at most once, in the order of sending. A GET that
 *       the network delayed past its RELEASE would otherwise take a lock that is never freed.
 *   (NAMED-LOCK-3) A session that would wait for itself through named locks alone is refused (X10).
 *       A cycle that includes a row lock ends by a timeout, as in MySQL.
 *
 * named_lock_expel.c frees the locks of dead daemons.
 */
#include "base/hash.h"
#include "base/planted.h"
#include "storage/system/private.h"

/* A request that waits for its lock, or an answer that waits for the log. */
struct named_request {
    struct list_link link; /* in the lock's `waiters`, or in `answers` */
    struct message_header header;
    struct named_holder from;
    struct named_lock_entry *lock; /* the lock that the request waits for */
    struct deadline deadline;
    struct done answer;
    uint64_t position; /* the answer is sent when the log is applied up to here */
    enum answer_check leader_check;
};

/* The primary's record of one incarnation of a SQL daemon. */
struct named_daemon {
    struct list_link link;
    uint32_t incarnation;
    uint64_t sequence_max; /* the highest request number seen from this daemon (NAMED-LOCK-2) */
    struct map waiters;    /* maps a session to its waiting request, of which it has at most one */
};

void named_locks_open(struct named_locks *named, struct chunk_source *source) {
    CHECK(source != NULL);
    pool_open(&named->locks, source, sizeof(struct named_lock_entry), NAMED_LOCKS_MAX);
    pool_open(&named->requests, source, sizeof(struct named_request), 2 * NAMED_LOCKS_MAX);
    pool_open(&named->daemon_pool, source, sizeof(struct named_daemon), 2 * SQL_NODES_MAX);
    map_open(&named->by_hash, source);
    list_open(&named->held);
    list_open(&named->abandoned);
    list_open(&named->answers);
    list_open(&named->daemons);
    deadline_open(&named->deadlines, source);
    named->expel_at_us = UINT64_MAX;
}

void named_locks_close(struct named_locks *named) {
    LIST_EACH(link, &named->daemons)
    map_close(&CONTAINER_OF(link, struct named_daemon, link)->waiters);
    deadline_close(&named->deadlines);
    map_close(&named->by_hash);
    pool_abandon(&named->locks);
    pool_abandon(&named->requests);
    pool_abandon(&named->daemon_pool);
}

/* ---- the table ---- */

static struct slice name_of(const struct named_lock_entry *lock) {
    return slice_of(lock->name, lock->name_size);
}

static bool holder_equal(struct named_holder a, struct named_holder b) {
    return a.incarnation == b.incarnation && a.owner == b.owner;
}

static struct named_lock_entry *entry_find(const struct named_locks *named, struct slice name) {
    struct named_lock_entry *lock = map_find(&named->by_hash, hash_bytes(name));
    while (lock != NULL && !slice_equal(name_of(lock), name)) lock = lock->next_hash;
    return lock;
}

/* Adds an entry for a named lock, still without a holder. Returns NULL if the table is full. */
static struct named_lock_entry *entry_add(struct named_locks *named, struct slice name) {
    struct named_lock_entry *lock = pool_take(&named->locks);
    if (lock == NULL) return NULL;
    CHECK(name.size > 0 && name.size <= sizeof lock->name);
    memcpy(lock->name, name.data, name.size);
    lock->name_size = (uint32_t)name.size;
    lock->next_hash = map_put(&named->by_hash, hash_bytes(name), lock);
    list_open(&lock->waiters);
    list_push_last(&named->held, &lock->link);
    return lock;
}

static void entry_remove(struct named_locks *named, struct named_lock_entry *lock) {
    CHECK(list_is_empty(&lock->waiters));
    uint64_t hash = hash_bytes(name_of(lock));
    struct named_lock_entry *first = map_remove(&named->by_hash, hash), **at = &first;
    while (*at != lock) at = &(*at)->next_hash;
    *at = lock->next_hash;
    if (first != NULL) map_put(&named->by_hash, hash, first);
    list_remove(&lock->link);
    pool_give(&named->locks, lock);
}

/* ---- the log ---- */

static void entry_set_holder(struct shard *shard, struct named_lock_entry *lock,
                             struct named_holder holder, struct effects *out) {
    struct named_locks *named = &shard->system->named;
    struct record record = {.kind = RECORD_NAMED_LOCK,
                            .named_lock = {holder.incarnation, holder.owner, name_of(lock)}};
    lock->holder = holder;
    lock->position = named->position = replica_append(shard, &record, out);
    list_remove(&lock->link); /* it may be listed among the locks of dead SQL daemons */
    list_push_last(&named->held, &lock->link);
}

enum status named_lock_apply(struct shard *shard, struct slice name, struct named_holder holder) {
    struct named_locks *named = &shard->system->named;
    bool is_own_record = system_is_serving(shard);
    if (name.size == 0 || name.size > NAMED_LOCK_BYTES_MAX) return STATUS_CORRUPT;
    if (!is_own_record && PLANTED(FORGET_NAMED_LOCKS)) return STATUS_OK;
    struct named_lock_entry *lock = entry_find(named, name);
    if (lock == NULL) lock = entry_add(named, name);
    if (lock == NULL) return STATUS_CORRUPT; /* no primary logs more locks than its table holds */
    lock->applied_holder = holder;
    if (!is_own_record) lock->holder = holder;
    bool is_last_record = lock->position <= shard->log.applied + 1;
    if (holder.incarnation == 0 && is_last_record) entry_remove(named, lock);
    return STATUS_OK;
}

static void items_append_list(const struct list *list, struct buffer *items) {
    LIST_EACH(link, list) {
        const struct named_lock_entry *lock = CONTAINER_OF(link, struct named_lock_entry, link);
        const struct named_holder *holder = &lock->applied_holder;
        struct item item = {.kind = ITEM_NAMED_LOCK,
                            .named_lock = {holder->incarnation, holder->owner, name_of(lock)}};
        if (holder->incarnation != 0) item_append(items, &item);
    }
}

void named_lock_items(const struct named_locks *named, struct buffer *items) {
    items_append_list(&named->held, items);
    items_append_list(&named->abandoned, items);
}

void named_lock_forget(struct named_locks *named) {
    LIST_EACH(link, &named->held)
    entry_remove(named, CONTAINER_OF(link, struct named_lock_entry, link));
}

/* ---- answers ---- */

/* Queues a reply until all named lock records so far are confirmed (NAMED-LOCK-1). */
static void request_answer(struct named_locks *named, struct named_request *request,
                           enum status status, enum answer_check leader_check) {
    request->answer.status = (uint8_t)status;
    request->position = named->position;
    request->leader_check = leader_check;
    list_push_last(&named->answers, &request->link);
}

static bool answer_is_due(const struct shard *shard) {
    const struct list_link *link = list_first(&shard->system->named.answers);
    return link != NULL &&
           CONTAINER_OF(link, struct named_request, link)->position <= shard->log.applied;
}

static void answers_send(struct shard *shard, struct effects *out) {
    struct named_locks *named = &shard->system->named;
    while (answer_is_due(shard)) {
        struct named_request *request =
            CONTAINER_OF(list_pop_first(&named->answers), struct named_request, link);
        struct message asked = {.header = request->header}, answer;
        shard_answer_open(shard, &asked, MESSAGE_DONE, &answer);
        answer.done = request->answer;
        leader_check_answer(shard, &answer, request->leader_check, out);
        pool_give(&named->requests, request);
    }
}

/* ---- waiters ---- */

static struct named_daemon *daemon_find(const struct named_locks *named, uint32_t incarnation) {
    LIST_EACH(link, &named->daemons) {
        struct named_daemon *daemon = CONTAINER_OF(link, struct named_daemon, link);
        if (daemon->incarnation == incarnation) return daemon;
    }
    return NULL;
}

/* Finds or creates the record of a SQL daemon's incarnation. Returns NULL if there are too many
 * daemons. */
static struct named_daemon *daemon_of(struct named_locks *named, uint32_t incarnation) {
    struct named_daemon *daemon = daemon_find(named, incarnation);
    if (daemon != NULL) return daemon;
    daemon = pool_take(&named->daemon_pool);
    if (daemon == NULL) return NULL;
    daemon->incarnation = incarnation;
    map_open(&daemon->waiters, named->by_hash.source);
    list_push_last(&named->daemons, &daemon->link);
    return daemon;
}

static struct named_request *waiter_find(const struct named_locks *named,
                                         struct named_holder session) {
    const struct named_daemon *daemon = daemon_find(named, session.incarnation);
    return daemon == NULL ? NULL : map_find(&daemon->waiters, session.owner);
}

static void waiter_end(struct named_locks *named, struct named_request *waiter, enum status status,
                       enum answer_check leader_check) {
    map_remove(&daemon_find(named, waiter->from.incarnation)->waiters, waiter->from.owner);
    deadline_disarm(&named->deadlines, &waiter->deadline);
    list_remove(&waiter->link);
    request_answer(named, waiter, status, leader_check);
}

/* Refuses all waiting requests of the daemon with UNAVAILABLE, which makes it retry them. */
static void daemon_end_waiters(struct named_locks *named, struct named_daemon *daemon) {
    struct map waiters = daemon->waiters;
    uint64_t cursor = 0;
    map_open(&daemon->waiters, waiters.source); /* a map must not change during a walk */
    for (struct named_request *waiter; (waiter = map_next(&waiters, &cursor, NULL)) != NULL;)
        waiter_end(named, waiter, STATUS_UNAVAILABLE, ANSWER_NOW);
    map_close(&waiters);
}

static void daemon_remove(struct named_locks *named, struct named_daemon *daemon) {
    daemon_end_waiters(named, daemon);
    list_remove(&daemon->link);
    pool_give(&named->daemon_pool, daemon);
}

void named_lock_pass_on(struct shard *shard, struct named_lock_entry *lock, struct effects *out) {
    struct list_link *link = list_first(&lock->waiters);
    if (link == NULL) {
        entry_set_holder(shard, lock, (struct named_holder){0}, out);
        return;
    }
    struct named_request *waiter = CONTAINER_OF(link, struct named_request, link);
    entry_set_holder(shard, lock, waiter->from, out);
    waiter_end(&shard->system->named, waiter, STATUS_OK, ANSWER_NOW);
}

/* Returns whether waiting for the lock would close a cycle (NAMED-LOCK-3). A session waits for one
 * lock at a time, so the search follows a single chain. */
static bool would_wait_for_itself(const struct named_locks *named,
                                  const struct named_lock_entry *lock,
                                  struct named_holder session) {
    for (uint32_t steps = 0; steps < NAMED_LOCKS_MAX; steps++) {
        if (holder_equal(lock->holder, session)) return true;
        const struct named_request *waiter = waiter_find(named, lock->holder);
        if (waiter == NULL) break;
        lock = waiter->lock;
    }
    return false;
}

/* Queues a request for a lock. A request that repeats an earlier one after a broken connection
 * keeps its place in the queue. */
static void waiter_begin(struct shard *shard, struct named_request *request,
                         struct named_lock_entry *lock, uint32_t wait_ms) {
    struct named_locks *named = &shard->system->named;
    struct named_request *earlier = waiter_find(named, request->from);
    if (earlier != NULL && earlier->lock == lock)
        list_insert_after(&earlier->link, &request->link);
    else
        list_push_last(&lock->waiters, &request->link);
    if (earlier != NULL) waiter_end(named, earlier, STATUS_CANCELLED, ANSWER_NOW);
    request->lock = lock;
    map_put(&daemon_find(named, request->from.incarnation)->waiters, request->from.owner, request);
    if (wait_ms != UINT32_MAX)
        deadline_arm(&named->deadlines, &request->deadline,
                     shard->store->now_us + (uint64_t)wait_ms * 1000);
}

/* ---- requests ---- */

static void on_get(struct shard *shard, struct named_request *request, const struct named_lock *ask,
                   struct effects *out) {
    struct named_locks *named = &shard->system->named;
    struct named_lock_entry *lock = entry_find(named, ask->name);
    if (lock == NULL) lock = entry_add(named, ask->name);
    bool is_taken = lock != NULL && lock->holder.incarnation != 0;
    if (is_taken && ask->wait_ms != 0 && !would_wait_for_itself(named, lock, request->from)) {
        waiter_begin(shard, request, lock, ask->wait_ms);
        return;
    }
    struct named_request *earlier = waiter_find(named, request->from);
    if (earlier != NULL) waiter_end(named, earlier, STATUS_CANCELLED, ANSWER_NOW);
    if (lock == NULL) {
        request_answer(named, request, STATUS_FULL, ANSWER_AFTER_CHECK);
    } else if (!is_taken) {
        entry_set_holder(shard, lock, request->from, out);
        request_answer(named, request, STATUS_OK, ANSWER_NOW);
    } else if (holder_equal(lock->holder, request->from)) {
        request_answer(named, request, STATUS_OK, ANSWER_AFTER_CHECK);
    } else {
        request_answer(named, request, ask->wait_ms == 0 ? STATUS_LOCK_TIMEOUT : STATUS_DEADLOCK,
                       ANSWER_AFTER_CHECK);
    }
}

static void on_release(struct shard *shard, struct named_request *request, struct slice name,
                       struct effects *out) {
    struct named_locks *named = &shard->system->named;
    struct named_lock_entry *lock = entry_find(named, name);
    struct named_request *waiter = waiter_find(named, request->from);
    if (waiter != NULL && waiter->lock == lock)
        waiter_end(named, waiter, STATUS_CANCELLED, ANSWER_NOW);
    bool is_holder = lock != NULL && holder_equal(lock->holder, request->from);
    if (is_holder) named_lock_pass_on(shard, lock, out);
    request_answer(named, request, STATUS_OK, is_holder ? ANSWER_NOW : ANSWER_AFTER_CHECK);
}

static void on_is_used(struct named_locks *named, struct named_request *request,
                       struct slice name) {
    const struct named_lock_entry *lock = entry_find(named, name);
    bool is_used = lock != NULL && lock->holder.incarnation != 0;
    if (is_used) request->answer.timestamp = lock->holder.owner;
    request_answer(named, request, is_used ? STATUS_OK : STATUS_NOT_FOUND, ANSWER_AFTER_CHECK);
}

/* Returns OK if the request is to run, END if it is a duplicate of the last one, or a refusal. */
static enum status request_admit(struct shard *shard, const struct message *message) {
    const struct named_lock *ask = &message->named_lock;
    if (ask->name.size == 0 || ask->name.size > NAMED_LOCK_BYTES_MAX || ask->incarnation == 0 ||
        ask->named_lock_kind < NAMED_LOCK_GET || ask->named_lock_kind > NAMED_LOCK_IS_USED)
        return STATUS_INVALID;
    if (named_lock_daemon_is_dead(shard, ask->incarnation)) return STATUS_ABORTED;
    struct named_daemon *daemon = daemon_of(&shard->system->named, ask->incarnation);
    if (daemon == NULL || ask->sequence < daemon->sequence_max)
        return STATUS_BUSY; /* a later request has overtaken this one (NAMED-LOCK-2) */
    if (ask->sequence == daemon->sequence_max) return STATUS_END;
    daemon->sequence_max = ask->sequence;
    return STATUS_OK;
}

void named_lock_on_request(struct shard *shard, const struct message *message,
                           struct effects *out) {
    struct named_locks *named = &shard->system->named;
    const struct named_lock *ask = &message->named_lock;
    enum status status = request_admit(shard, message);
    if (status == STATUS_END) return;
    /* Requests that may wait can fill only half of the request pool, so that there is always room
     * for the RELEASE request of a lock's holder. */
    bool has_room = ask->wait_ms == 0 || named->requests.count < NAMED_LOCKS_MAX;
    struct named_request *request =
        status == STATUS_OK && has_room ? pool_take(&named->requests) : NULL;
    if (request == NULL) {
        shard_refuse(shard, message, status == STATUS_OK ? STATUS_BUSY : status, out);
        return;
    }
    request->header = message->header;
    request->from = (struct named_holder){ask->incarnation, ask->owner};
    switch ((enum named_lock_kind)ask->named_lock_kind) {
    case NAMED_LOCK_GET: on_get(shard, request, ask, out); break;
    case NAMED_LOCK_RELEASE: on_release(shard, request, ask->name, out); break;
    case NAMED_LOCK_IS_USED: on_is_used(named, request, ask->name); break;
    }
    answers_send(shard, out);
}

/* ---- time, daemons and roles ---- */

uint64_t named_lock_deadline(const struct shard *shard) {
    const struct named_locks *named = &shard->system->named;
    if (answer_is_due(shard)) return shard->store->now_us;
    return MIN(named->expel_at_us, deadline_earliest_us(&named->deadlines));
}

void named_lock_on_deadline(struct shard *shard, struct effects *out) {
    struct named_locks *named = &shard->system->named;
    struct deadline *deadline;
    while ((deadline = deadline_pop(&named->deadlines, shard->store->now_us)) != NULL)
        waiter_end(named, CONTAINER_OF(deadline, struct named_request, deadline),
                   STATUS_LOCK_TIMEOUT, ANSWER_AFTER_CHECK);
    if (shard->store->now_us >= named->expel_at_us) named_lock_expel(shard, out);
    answers_send(shard, out);
}

void named_lock_on_disconnect(struct named_locks *named, uint32_t incarnation) {
    struct named_daemon *daemon = daemon_find(named, incarnation);
    if (daemon != NULL) daemon_end_waiters(named, daemon);
}

void named_lock_on_configuration(struct shard *shard) {
    struct named_locks *named = &shard->system->named;
    LIST_EACH(link, &named->daemons) {
        struct named_daemon *daemon = CONTAINER_OF(link, struct named_daemon, link);
        if (named_lock_daemon_is_dead(shard, daemon->incarnation)) daemon_remove(named, daemon);
    }
    named_lock_find_abandoned(shard);
}

/* Refuses all requests, and resets each lock's holder to the one that the applied part of the log
 * names. The unconfirmed records stay in the log, and this replica applies them later if the next
 * primary keeps them. */
void named_lock_step_down(struct shard *shard, struct effects *out) {
    struct named_locks *named = &shard->system->named;
    LIST_EACH(link, &named->daemons)
    daemon_remove(named, CONTAINER_OF(link, struct named_daemon, link));
    LIST_EACH(link, &named->answers) {
        struct named_request *request = CONTAINER_OF(link, struct named_request, link);
        struct message asked = {.header = request->header};
        shard_refuse(shard, &asked, STATUS_WRONG_PRIMARY, out);
        list_remove(link);
        pool_give(&named->requests, request);
    }
    list_append(&named->held, &named->abandoned);
    LIST_EACH(link, &named->held) {
        struct named_lock_entry *lock = CONTAINER_OF(link, struct named_lock_entry, link);
        lock->holder = lock->applied_holder;
        lock->position = 0;
        if (lock->holder.incarnation == 0) entry_remove(named, lock);
    }
    named->position = 0;
    named->expel_at_us = UINT64_MAX;
}
