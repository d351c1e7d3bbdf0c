/* table_lock_object.c: table locks as objects of the dictionary, and waiting for them.
 *
 * Every SQL daemon has the dictionary, so a statement finds the locks of the whole cluster without
 * a message. While there are none, the search is a comparison of two version numbers.
 *
 *   name:   tablelock/<incarnation>-<session>
 *   bytes:  | incarnation | session | stage | table id and version, or ticket, by stage |
 *           then for each table | mode | database | table |
 *
 *   (TABLE-LOCK-OBJECT-1) The lock of a dead SQL daemon stays in force until a session that waits
 *       for it has removed it. That session first makes sure that all shards refuse the daemon,
 *       because a daemon that is only paused may still send writes that rely on the lock (V5).
 */
#include "cluster/cluster.h"
#include "cluster/xa.h"
#include "sql/query/table_lock_private.h"

#include "base/backoff.h"
#include "sql/catalog/metadata_lock.h"
#include "sql/catalog/quota.h"
#include "sql/catalog/routine.h"
#include "sql/query/transaction.h"

/* A LOCK TABLES with a larger object than this counts against the account's share of the
 * dictionary. Smaller ones are bounded by the number of connections, and need no owner record. */
#define UNCHARGED_BYTES_MAX KIB
#define SLEEP_US_MIN        1000
#define SLEEP_US_MAX        32000

void table_lock_open(struct session *session) {
    session->table_locks = arena_new(&session->arena, struct table_lock_holder);
    arena_open(&session->table_locks->scratch, session_source(session), 0);
    arena_open(&session->table_locks->arena, session_source(session), 0);
}

void table_lock_close(struct session *session) {
    arena_close(&session->table_locks->scratch);
    arena_close(&session->table_locks->arena);
}

/* ---- writing ---- */

static struct ddl_change change_of(struct session *session, enum ddl_kind kind,
                                   struct table_lock_owner owner) {
    struct arena *scratch = &session->table_locks->scratch;
    const char *name = arena_printf(scratch, TABLE_LOCK_PREFIX "%u-%llu", owner.incarnation,
                                    (unsigned long long)owner.session_id);
    return (struct ddl_change){
        .kind = kind, .database = SYSTEM_DATABASE, .name = slice_of_text(name)};
}

static struct slice encode_names(const struct table_lock_request *request, struct arena *arena) {
    size_t size = 0;
    for (uint32_t i = 0; i < request->table_count; i++)
        size += 20 + request->tables[i].database.size + request->tables[i].table.size;
    struct writer writer = writer_of(arena_alloc(arena, size + 1), size);
    for (uint32_t i = 0; i < request->table_count; i++) {
        writer_slice(&writer, request->tables[i].database);
        writer_slice(&writer, request->tables[i].table);
    }
    return writer_written(&writer);
}

static struct slice encode(struct table_lock_owner owner, const struct table_lock_request *request,
                           uint32_t ticket, struct arena *arena) {
    size_t size = 25;
    for (uint32_t i = 0; i < request->table_count; i++)
        size += 21 + request->tables[i].database.size + request->tables[i].table.size;
    struct writer writer = writer_of(arena_alloc(arena, size), size);
    writer_u32(&writer, owner.incarnation);
    writer_u64(&writer, owner.session_id);
    writer_u8(&writer, (uint8_t)request->stage);
    if (request->stage == LOCK_SEALED_UNTIL_CHANGE) {
        writer_u64(&writer, request->changed_table_id);
        writer_u32(&writer, request->changed_version);
    }
    if (request->stage == LOCK_RESERVED) writer_u32(&writer, ticket);
    for (uint32_t i = 0; i < request->table_count; i++) {
        writer_u8(&writer, (uint8_t)request->tables[i].mode);
        writer_slice(&writer, request->tables[i].database);
        writer_slice(&writer, request->tables[i].table);
    }
    CHECK(!writer.failed);
    return writer_written(&writer);
}

enum status table_lock_put(struct session *session, const struct table_lock_request *request) {
    struct table_lock_holder *holder = session->table_locks;
    struct cluster *cluster = session_cluster(session);
    const struct table_lock_owner owner = {cluster_incarnation(cluster), session->id};
    bool had_object = holder->incarnation != 0;
    if (owner.incarnation == 0 || (had_object && holder->incarnation != owner.incarnation))
        return STATUS_UNAVAILABLE;
    struct ddl_change change = change_of(session, DDL_PUT_OBJECT, owner);
    const bool reserves = request->stage == LOCK_RESERVED, was_reserved = holder->ticket != 0;
    holder->ticket = reserves ? schema_version(session->schema) : 0;
    change.object = encode(owner, request, holder->ticket, &holder->scratch);
    /* A lock waits for the jobs on its tables, unless it is a step of the session's own job. A
     * reservation grants nothing, so it need not wait either. */
    if (!session->has_job && !reserves)
        change.locked_names = encode_names(request, &holder->scratch);
    change.wait_s = session->settings->table_lock_wait_s;
    change.holds_lock = request->holds_lock || was_reserved;
    /* Wait for the controller's reply instead of giving up, because an abandoned request might
     * still store the lock. */
    change.waits_for_controller = 1;
    enum ddl_excess excess = DDL_EXCEEDS_NOTHING;
    change.excess_out = &excess;
    if (request->kind == METADATA_EXPLICIT && change.object.size > UNCHARGED_BYTES_MAX)
        change.quota = quota_of_dictionary(session);
    change.held = session->schema;
    session->schema = NULL;
    holder->incarnation = owner.incarnation;
    metadata_wait_hold(
        session, &(struct metadata_objects){request->kind, request->tables, request->table_count});
    enum status status = cluster_ddl(cluster, session->waiter, &change);
    session->schema = schema_hold(cluster);
    arena_reset(&holder->scratch);
    /* It is unknown whether the lock was stored, so it counts as not granted. */
    if (status == STATUS_UNKNOWN_OUTCOME) return STATUS_UNAVAILABLE;
    if (status != STATUS_OK && !had_object) holder->incarnation = 0;
    return excess == DDL_EXCEEDS_NOTHING ? status : quota_refuse_dictionary(session, excess);
}

/* Removes the session's table locks from the dictionary. No other session removes the locks of a
 * live SQL daemon, so this function waits for the controller without a time limit. If the
 * controller declares this daemon dead, that ends the wait too. */
bool table_lock_drop(struct session *session) {
    struct table_lock_holder *holder = session->table_locks;
    struct cluster *cluster = session_cluster(session);
    const struct table_lock_owner owner = {holder->incarnation, session->id};
    enum status status = STATUS_UNAVAILABLE;
    while (status != STATUS_OK && status != STATUS_NOT_FOUND && owner.incarnation != 0 &&
           owner.incarnation == cluster_incarnation(cluster) &&
           session->waiter->cancel != CANCEL_SHUTDOWN) {
        struct ddl_change change = change_of(session, DDL_DROP_OBJECT, owner);
        change.ignores_kill = 1;
        status = cluster_ddl(cluster, session->waiter, &change);
        arena_reset(&holder->scratch);
    }
    holder->incarnation = holder->ticket = 0;
    metadata_wait_hold(session, &(struct metadata_objects){0});
    if (session->schema != NULL && owner.incarnation != 0) session_renew_schema(session);
    return owner.incarnation == 0 || status == STATUS_OK || status == STATUS_NOT_FOUND;
}

/* ---- waiting ---- */

struct table_wait table_wait_open(const struct session *session) {
    uint64_t limit_us = (uint64_t)session->settings->table_lock_wait_s * 1000000;
    uint64_t now_us = session->waiter->now_us;
    if (session->transaction->never_waits) limit_us = 0;
    return (struct table_wait){now_us + limit_us, now_us + METADATA_DEADLOCK_US, SLEEP_US_MIN};
}

const char *table_wait_state(const struct table_access *object) {
    enum ast_routine_kind kind;
    struct slice name;
    if (object->mode == TABLE_LOCK_ALL_READ) return WAITING_FOR_GLOBAL_LOCK;
    if (!routine_of_lock_name(object->table, &kind, &name)) return WAITING_FOR_TABLE;
    return kind == AST_FUNCTION ? "Waiting for stored function metadata lock"
                                : "Waiting for stored procedure metadata lock";
}

/* Returns whether another session can be waiting for this one. Most statements that wait for a
 * table lock hold nothing, so they are in no deadlock and need not search for one. */
static bool holds_something(const struct session *session) {
    return session->table_uses.count > 0 || session->table_locks->incarnation != 0 ||
           session->table_locks->backup_incarnation != 0 ||
           !list_is_empty(&session->lock_owner.requests);
}

/* Sleeps during a wait for a table lock. The statement releases its dictionary version meanwhile,
 * so that a long wait does not keep that version in memory. A statement in a trigger or stored
 * function has to keep the version. */
enum status table_wait_sleep(struct session *session, struct table_wait *wait, const char *state) {
    struct cluster *cluster = session_cluster(session);
    struct waiter *waiter = session->waiter;
    bool renews = session->schema != NULL && !session->transaction->is_running;
    if (waiter->now_us >= wait->until_us) return STATUS_TIMEOUT;
    if (renews) {
        schema_release(cluster, session->schema);
        session->schema = NULL;
    }
    session->wait_state = state;
    if (waiter->now_us >= wait->search_us && holds_something(session))
        metadata_deadlock_search(session->server, waiter);
    uint64_t until_us = MIN(wait->until_us, waiter->now_us + wait->sleep_us);
    enum status status = cluster_wait_change(cluster, waiter, WAIT_METADATA_LOCK, until_us);
    wait->sleep_us = backoff_next(wait->sleep_us, SLEEP_US_MIN, SLEEP_US_MAX);
    if (renews) session->schema = schema_hold(cluster);
    bool is_victim = session->metadata_wait->verdict == VERDICT_VICTIM;
    return status == STATUS_OK && is_victim ? STATUS_DEADLOCK : status;
}

/* Removes the table lock of a dead SQL daemon (TABLE-LOCK-OBJECT-1). That daemon may only be paused
 * and could still send writes, so all shards are queried first, which makes sure that they refuse
 * it. Returns false if a shard has long been out of reach. Other failures need no handling, because
 * the caller then finds the lock again and retries. */
static bool remove_abandoned(struct session *session, struct table_lock_owner owner) {
    struct cluster *cluster = session_cluster(session);
    struct arena *scratch = &session->table_locks->scratch;
    struct branch_table_list unused;
    const struct ddl_change change = change_of(session, DDL_DROP_OBJECT, owner);
    const enum status status =
        cluster_branch_tables(cluster, session->waiter, USERS_BRANCHES, scratch, &unused);
    if (status == STATUS_OK) (void)!cluster_ddl(cluster, session->waiter, &change);
    arena_reset(scratch);
    return status != STATUS_UNAVAILABLE;
}

enum status table_wait_for(struct session *session, struct table_wait *wait,
                           const struct table_lock *lock) {
    const char *state = table_wait_state(&lock->access);
    bool is_abandoned =
        cluster_incarnation_is_over(session_cluster(session), lock->owner.incarnation);
    metadata_wait_set_blocker(session, is_abandoned ? 0 : lock->owner.session_id);
    if (is_abandoned && !remove_abandoned(session, lock->owner)) return STATUS_UNAVAILABLE;
    return table_wait_sleep(session, wait, state);
}

enum status table_lock_refused(struct session *session, enum status status) {
    if (status == STATUS_DEADLOCK) transaction_lose_deadlock(session);
    if (status == STATUS_TIMEOUT)
        return diagnostics_error(session->frame->diagnostics, ER_LOCK_WAIT_TIMEOUT);
    return diagnostics_status(session->frame->diagnostics, status);
}
