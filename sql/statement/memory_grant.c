/* memory_grant.c: admission control for statements with long values (M7).
 *
 * A statement asks for a grant before it allocates its first long value, and holds the grant to its
 * end. This is a counting semaphore over estimates, like the memory grants of SQL Server.
 *
 *     NONE --> WAITING --> RESERVED --after RESERVE_US--> LAPSED
 *
 *   (MEMORY-GRANT-1) A grant only decides when a statement goes on. The limits of
 *       sql/session/memory.h alone refuse memory, so a wait never ends in an error of its own.
 *   (MEMORY-GRANT-2) A statement waits only for holders, and a holder never waits here again.
 *   (MEMORY-GRANT-3) A holder may wait for a lock of a waiting session, which no deadlock detector
 *       sees. Sessions with locks therefore get a part of the memory for themselves, and pass
 *       holders that stand still.
 *   (MEMORY-GRANT-4) An account can reserve more than its share, because grants grow and waits
 *       end. An account that wants little therefore ignores the reservations of others.
 */
#include "sql/statement/memory_grant.h"

#include "sql/query/table_lock.h"
#include "sql/query/transaction.h"

enum {
    COPIES = 4,     /* of a value: in the packet, as a literal, converted, and in the row */
    COPIES_MIN = 2, /* No statement needs fewer. */
    /* A long report or a slow client must not keep memory from others that it does not use. */
    RESERVE_US = 10000000,
    STILL_US = 1000000, /* MEMORY-GRANT-3 */
    POLL_US = 100000,
    LITTLE_SHARE = 8, /* MEMORY-GRANT-4 */
};

static struct session *session_of(struct list_link *link) {
    return CONTAINER_OF(link, struct session, memory.grant.link);
}

static uint64_t daemon_limit(const struct session *session) {
    const struct quotas *quotas = session->quota.quotas;
    const uint64_t bytes = quotas->limits[QUOTA_MEMORY_BYTES].ordinary_max;
    return bytes - MIN(bytes, quotas->unmetered_bytes);
}

static uint64_t account_limit(const struct session *session) {
    const uint64_t share = session->quota.quotas->limits[QUOTA_MEMORY_BYTES].share;
    return MIN(daemon_limit(session), session->quota.is_administrator ? UINT64_MAX : share);
}

/* MEMORY-GRANT-3 */
static uint64_t limit_without_locks(const struct session *session) {
    return account_limit(session) / 4 * 3;
}

/* The largest reservation leaves some room for statements with shorter values. */
static uint64_t wanted_bytes(const struct session *session) {
    return MIN(COPIES * session->memory.grant.value_bytes, account_limit(session) / 3 * 2);
}

/* Sets the state, and keeps the sums of the account and of the daemon in step. */
static void grant_move(struct session *session, enum grant_state state) {
    struct memory_grant *grant = &session->memory.grant;
    struct quota_grants *sums[] = {&session->quota.account->grants, &session->quota.quotas->grants};
    const uint64_t bytes = state == GRANT_RESERVED ? wanted_bytes(session) : 0;
    for (size_t i = 0; i < ARRAY_COUNT(sums); i++) {
        sums[i]->reserved_bytes += bytes - grant->reserved_bytes;
        sums[i]->holder_count += (state >= GRANT_RESERVED) - (grant->state >= GRANT_RESERVED);
    }
    grant->reserved_bytes = bytes;
    grant->state = state;
}

/* ---- admission ---- */

static bool has_locks(const struct session *session) {
    const struct txn *txn = session->transaction->txn;
    return (txn != NULL && txn_has_locks(txn)) || table_lock_is_held(session);
}

/* Returns whether the holders of one account, or those of the daemon, let the session go on. */
static bool grants_admit(const struct quota_grants *grants, const struct session *session,
                         uint64_t used_bytes, uint64_t limit, uint64_t now_us) {
    if (grants->holder_count == 0) return true; /* MEMORY-GRANT-2 */
    const bool may_deadlock = now_us >= grants->active_us + STILL_US && has_locks(session);
    if (may_deadlock && grants->reserved_bytes == 0) return true;
    if (may_deadlock || grants->reserved_bytes == 0)
        return used_bytes + COPIES_MIN * session->memory.grant.value_bytes <= limit;
    return MAX(used_bytes, grants->reserved_bytes) + wanted_bytes(session) <= limit;
}

static void holder_note_active(const struct session *session, uint64_t at_us) {
    struct quota_grants *own = &session->quota.account->grants;
    struct quota_grants *all = &session->quota.quotas->grants;
    own->active_us = MAX(own->active_us, at_us);
    all->active_us = MAX(all->active_us, at_us);
}

/* Returns whether the waiting session has got its grant. */
static bool grant_try(struct session *session, uint64_t now_us) {
    struct memory_grant *grant = &session->memory.grant;
    const struct quota_account *account = session->quota.account;
    const struct quotas *quotas = session->quota.quotas;
    const uint64_t own_limit =
        has_locks(session) ? account_limit(session) : limit_without_locks(session);
    struct quota_grants all = quotas->grants;
    const uint64_t own_bytes = account->grants.reserved_bytes;
    if (own_bytes + wanted_bytes(session) <= daemon_limit(session) / LITTLE_SHARE)
        all.reserved_bytes = own_bytes; /* MEMORY-GRANT-4 */
    const bool is_admitted = now_us >= grant->until_us ||
                             (grants_admit(&account->grants, session,
                                           account->used[QUOTA_MEMORY_BYTES], own_limit, now_us) &&
                              grants_admit(&all, session, quotas->used[QUOTA_MEMORY_BYTES],
                                           daemon_limit(session), now_us));
    if (!is_admitted) return false;
    grant_move(session, GRANT_RESERVED);
    grant->until_us = now_us + RESERVE_US;
    holder_note_active(session, now_us);
    return true;
}

/* The oldest waiters choose first, but a smaller one may use what they cannot. */
static void queue_advance(struct quotas *quotas, uint64_t now_us) {
    quotas->grant_poll_us = now_us + POLL_US / 2;
    LIST_EACH(link, &quotas->grant_queue) {
        struct session *session = session_of(link);
        if (session->memory.grant.state == GRANT_WAITING) continue;
        holder_note_active(session, session->waiter->now_us);
        if (now_us >= session->memory.grant.until_us) grant_move(session, GRANT_LAPSED);
    }
    LIST_EACH(link, &quotas->grant_queue) {
        struct session *session = session_of(link);
        if (session->memory.grant.state == GRANT_WAITING && grant_try(session, now_us))
            waiter_wake(session->waiter);
    }
}

/* ---- a statement's grant ---- */

static void await_room(struct meter_owner *owner, struct waiter *waiter, size_t size) {
    struct session *session = CONTAINER_OF(owner, struct session, memory.owner);
    struct memory_grant *grant = &session->memory.grant;
    struct quotas *quotas = session->quota.quotas;
    if (waiter != session->waiter || !fiber_is_live(waiter->fiber)) return;
    grant->value_bytes = MAX(grant->value_bytes, size);
    if (grant->state != GRANT_NONE) {
        grant_move(session, grant->state); /* The reservation grows at once (MEMORY-GRANT-2). */
        return;
    }
    grant_move(session, GRANT_WAITING);
    grant->until_us = waiter->now_us + (uint64_t)session->settings->lock_wait_ms * 1000;
    list_push_last(&quotas->grant_queue, &grant->link);
    if (grant_try(session, waiter->now_us)) return;
    const uint64_t deadline_us = waiter->deadline_us;
    while (grant->state == GRANT_WAITING) {
        waiter->deadline_us = waiter->now_us + POLL_US;
        if (waiter_wait(waiter, WAIT_MEMORY) == WAIT_CANCELLED)
            memory_grant_release(session);
        else if (waiter->now_us >= quotas->grant_poll_us)
            queue_advance(quotas, waiter->now_us);
    }
    waiter->deadline_us = deadline_us;
}

void memory_grant_open(struct session *session) { session->memory.owner.await_room = await_room; }

void memory_grant_release(struct session *session) {
    struct memory_grant *grant = &session->memory.grant;
    if (grant->state == GRANT_NONE) return;
    const bool was_holder = grant->state != GRANT_WAITING;
    grant_move(session, GRANT_NONE);
    grant->value_bytes = 0;
    list_remove(&grant->link);
    if (was_holder) queue_advance(session->quota.quotas, session->waiter->now_us);
}
