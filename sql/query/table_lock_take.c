/* table_lock_take.c: taking a table lock, which waits for the transactions that use the tables.
 *
 *   wait for the locks of other sessions
 *     |
 *     v
 *   seal --no conflicting use on any SQL daemon, no prepared branch in any shard--> granted
 *     ^ |
 *     | | some remain after a short time
 *     | v
 *   step back, and wait for the transactions that were there
 *
 * A sealed lock stops every transaction that has not used the tables yet. Such a transaction may
 * hold a row that one of the awaited transactions needs, and no deadlock detector sees that cycle.
 * So the seal is lifted after SEAL_US. That time doubles when several attempts have failed, so the
 * lock is granted in the end even if long transactions overlap all the time.
 *
 *   (TABLE-LOCK-TAKE-1) The dictionary orders all seals, so of two sessions with conflicting seals
 *       at least the later one sees the other. Neither is granted while it sees the other. The one
 *       with the higher name steps back at once.
 *   (TABLE-LOCK-TAKE-2) The SQL daemons are asked before the shards, because XA PREPARE hands a
 *       transaction over from its session to the shards.
 */
#include "sql/query/table_lock_private.h"

#include "sql/catalog/catalog.h"
#include "sql/catalog/sql_peer.h"

#define SEAL_US            50000u
#define SEAL_SHORT_COUNT   4u /* Failed attempts before the seal's duration starts to double. */
#define SEAL_DOUBLINGS_MAX 10u
#define ANSWER_MS          1000

struct taking {
    struct session *session;
    const struct table_lock_request *request;
    struct table_wait wait;
    /* The number of seals that ended while transactions still used the tables. */
    uint32_t failed_count;
    /* The prepared XA branch that last blocked the lock. Its txn_number is 0 if none did. */
    struct branch_table branch;
};

static const char *state_of(const struct taking *taking) {
    bool is_global = taking->request->tables[0].mode == TABLE_LOCK_ALL_READ;
    return is_global ? WAITING_FOR_GLOBAL : WAITING_FOR_TABLE;
}

/* ---- obstacles ---- */

static bool request_conflicts(const struct table_lock_request *request,
                              const struct table_lock *lock) {
    for (uint32_t i = 0; i < request->table_count; i++)
        if (table_accesses_conflict(&request->tables[i], &lock->access)) return true;
    return false;
}

static bool owner_is_lower(struct table_lock_owner a, struct table_lock_owner b) {
    return a.incarnation != b.incarnation ? a.incarnation < b.incarnation
                                          : a.session_id < b.session_id;
}

/* Returns the conflicting lock whose owner sorts first, or NULL. A session that has stored its own
 * request ignores requests that are only queued. */
static const struct table_lock *rival_of(const struct taking *taking) {
    struct session *session = taking->session;
    const struct table_lock *rival = NULL;
    for (const struct table_lock *lock = table_locks_of(session); lock != NULL; lock = lock->next) {
        if (!lock->is_sealed && session->table_locks->incarnation != 0) continue;
        if (table_lock_is_own(session, lock) || !request_conflicts(taking->request, lock)) continue;
        if (rival == NULL || owner_is_lower(lock->owner, rival->owner)) rival = lock;
    }
    return rival;
}

/* Returns OK if no SQL daemon has a conflicting table use that began before the dictionary version.
 * Returns BUSY if one has, or if one did not answer. */
static enum status ask_daemons(struct taking *taking, uint32_t before_version) {
    struct session *session = taking->session;
    struct arena *scratch = &session->table_locks->scratch;
    const struct table_use_question question = {taking->request->tables,
                                                taking->request->table_count, before_version,
                                                &session->table_uses};
    if (session->server->options.ignores_table_uses) return STATUS_OK;
    if (table_use_exists(session->server, &question)) return STATUS_BUSY;
    struct buffer text = buffer_of(scratch);
    table_use_encode(&question, &text);
    const struct peer_query_spec spec = {
        .topic = SQL_PEER_TABLE_USES, .text = buffer_slice(&text), .timeout_ms = ANSWER_MS};
    struct peer_query_answers answers;
    enum status status =
        cluster_query_peers(session_cluster(session), session->waiter, &spec, scratch, &answers);
    if (status == STATUS_OK && answers.count < answers.asked_count) status = STATUS_BUSY;
    for (uint32_t i = 0; status == STATUS_OK && i < answers.count; i++)
        if (answers.items[i].status != STATUS_OK) status = STATUS_BUSY;
    arena_reset(scratch);
    return status;
}

/* Returns a prepared XA branch that holds locks in the table, or NULL. The shards report the ids of
 * partitions and index tables, so all of those are compared. */
static const struct branch_table *branch_in_table(const struct table *table,
                                                  const struct branch_table_list *list) {
    struct stored_table stored = {0};
    while (table != NULL && table_next_stored(table->definition, &stored))
        for (uint32_t i = 0; i < list->count; i++)
            if (list->items[i].table_id == stored.id) return &list->items[i];
    return NULL;
}

static const struct branch_table *branch_in(const struct schema *schema,
                                            const struct table_access *access,
                                            const struct branch_table_list *list) {
    if (access->table.size > 0)
        return branch_in_table(schema_table(schema, access->database, access->table), list);
    const struct branch_table *branch = NULL;
    struct schema_cursor cursor = {0};
    struct slice name;
    while (branch == NULL && schema_next_table(schema, access->database, &cursor, &name))
        branch = branch_in_table(schema_table(schema, access->database, name), list);
    return branch;
}

enum branch_search { ANY_BRANCH, SAME_BRANCH };

/* Returns BUSY if a prepared XA branch holds locks in the requested tables, and OK if none does.
 * SAME_BRANCH considers only the branch that was found last. */
static enum status ask_shards(struct taking *taking, enum branch_search search) {
    struct session *session = taking->session;
    struct arena *scratch = &session->table_locks->scratch;
    const struct table_lock_request *request = taking->request;
    const struct branch_table *found = NULL;
    struct branch_table_list list;
    enum status status =
        cluster_branch_tables(session_cluster(session), session->waiter, scratch, &list);
    session_renew_schema(session);
    for (uint32_t i = 0; search == SAME_BRANCH && i < list.count; i++)
        if (list.items[i].incarnation == taking->branch.incarnation &&
            list.items[i].txn_number == taking->branch.txn_number)
            found = &list.items[i];
    for (uint32_t i = 0; search == ANY_BRANCH && list.count > 0 && i < request->table_count; i++)
        if (found == NULL && request->tables[i].mode != TABLE_LOCK_ALL_READ)
            found = branch_in(session->schema, &request->tables[i], &list);
    if (found != NULL) taking->branch = *found;
    arena_reset(scratch);
    return status == STATUS_OK && found != NULL ? STATUS_BUSY : status;
}

/* ---- the steps ---- */

static enum status wait_for_rivals(struct taking *taking) {
    enum status status = STATUS_OK;
    for (const struct table_lock *rival; status == STATUS_OK && (rival = rival_of(taking)) != NULL;)
        status = table_wait_for(taking->session, &taking->wait, rival);
    return status;
}

/* Stores the sealed lock, and polls for a limited time until nothing conflicts with it. Returns OK
 * if the lock is granted, LOCK_NOWAIT if another session's lock conflicts, and BUSY if transactions
 * still use the tables. */
static enum status seal(struct taking *taking) {
    struct session *session = taking->session;
    enum status status = table_lock_put(session, taking->request);
    const struct table_lock_owner own = {session->table_locks->incarnation, session->id};
    uint32_t doublings = taking->failed_count - MIN(taking->failed_count, SEAL_SHORT_COUNT);
    uint64_t until_us =
        session->waiter->now_us + ((uint64_t)SEAL_US << MIN(doublings, SEAL_DOUBLINGS_MAX));
    taking->wait.rest_us = table_wait_open(session).rest_us;
    while (status == STATUS_OK) {
        const struct table_lock *rival = rival_of(taking); /* TABLE-LOCK-TAKE-1 */
        if (rival != NULL && owner_is_lower(rival->owner, own)) return STATUS_LOCK_NOWAIT;
        status = rival != NULL ? STATUS_LOCK_NOWAIT : ask_daemons(taking, UINT32_MAX);
        if (status == STATUS_OK) status = ask_shards(taking, ANY_BRANCH); /* TABLE-LOCK-TAKE-2 */
        bool is_in_the_way = status == STATUS_BUSY || status == STATUS_LOCK_NOWAIT;
        if (!is_in_the_way || session->waiter->now_us >= until_us) return status;
        status = table_wait_rest(session, &taking->wait, state_of(taking));
    }
    return status;
}

/* Lets blocked transactions proceed again, and waits for the transactions that outlasted the seal.
 */
static enum status step_back(struct taking *taking) {
    struct session *session = taking->session;
    struct table_lock_request queued = *taking->request;
    queued.stage = LOCK_QUEUED;
    queued.holds_lock = 1;
    taking->failed_count++;
    session->wait_state = state_of(taking);
    enum status status = queued.is_online ? STATUS_LOCK_NOWAIT : table_lock_put(session, &queued);
    if (status == STATUS_LOCK_NOWAIT)
        table_lock_drop(session);
    else if (status != STATUS_OK)
        return status;
    uint32_t version = schema_version(session->schema);
    for (;;) {
        status = ask_daemons(taking, version);
        if (status == STATUS_OK) status = ask_shards(taking, SAME_BRANCH);
        if (status != STATUS_BUSY) return status;
        status = table_wait_rest(session, &taking->wait, state_of(taking));
        if (status != STATUS_OK) return status;
    }
}

enum status table_lock_take(struct session *session, const struct table_lock_request *request) {
    struct taking taking = {session, request, table_wait_open(session), 0, {0}};
    enum status status;
    do {
        status = wait_for_rivals(&taking);
        if (status == STATUS_OK) status = seal(&taking);
        if (status == STATUS_LOCK_NOWAIT) {
            table_lock_drop(session);
            status = table_wait_rest(session, &taking.wait, state_of(&taking));
        } else if (status == STATUS_BUSY) {
            status = step_back(&taking);
        } else {
            break;
        }
    } while (status == STATUS_OK);
    session->table_locks->has_waited = session->wait_state != NULL;
    session->wait_state = NULL;
    bool is_lost =
        session->table_locks->incarnation != cluster_incarnation(session_cluster(session));
    if (status == STATUS_OK && is_lost) status = STATUS_UNAVAILABLE;
    if (status != STATUS_OK) table_lock_drop(session);
    return status;
}

/* ---- DDL ---- */

static bool holds_all(struct session *session, const struct ddl_lock *lock) {
    if (session->table_locks->incarnation != cluster_incarnation(session_cluster(session)))
        return false;
    for (uint32_t i = 0; i < lock->table_count; i++)
        if (table_lock_own_mode(session, &lock->tables[i]) != TABLE_LOCK_WRITE) return false;
    return true;
}

/* Takes the lock of a DDL statement. Returns OLD_SCHEMA if it had to wait, because the statement
 * must then check its change against the newer dictionary. The lock stays for that retry, unless
 * other DDL has changed the table first. */
static enum status take_for_ddl(struct session *session, const struct ddl_lock *lock) {
    struct table_lock_request request = {.tables = lock->tables,
                                         .table_count = lock->table_count,
                                         .stage = LOCK_SEALED,
                                         .is_online = lock->kind == DDL_LOCK_ONLINE};
    if (holds_all(session, lock)) return STATUS_OK;
    const struct table_access *first = &lock->tables[0];
    const struct table *table = schema_table(session->schema, first->database, first->table);
    if (lock->kind != DDL_LOCK_WHOLE && table != NULL) {
        request.stage = LOCK_SEALED_UNTIL_CHANGE;
        request.changed_table_id = table->definition->id;
        request.changed_version = (uint32_t)table->definition->schema_version;
    }
    table_lock_drop(session);
    enum status status = table_lock_take(session, &request);
    if (status != STATUS_OK) return status;
    bool is_checked = !session->table_locks->has_waited && holds_all(session, lock);
    return is_checked ? STATUS_OK : STATUS_OLD_SCHEMA;
}

/* Checks that the session's LOCK TABLES covers the DDL's tables. No wait is needed, because LOCK
 * TABLES .. WRITE has already waited for the open transactions. */
static enum status check_locked(struct session *session, const struct ddl_lock *lock) {
    enum status status = table_lock_check_kept(session);
    for (uint32_t i = 0; i < lock->table_count && status == STATUS_OK; i++)
        if (schema_table(session->schema, lock->tables[i].database, lock->tables[i].table) != NULL)
            status = table_lock_check_own(session, &lock->tables[i]);
    return status;
}

enum status table_lock_change(struct session *session, const struct ddl_lock *lock,
                              struct ddl_change *change) {
    const struct table_lock_holder *holder = session->table_locks;
    uint64_t until_us = table_wait_open(session).until_us;
    if (change->based_on == 0) change->based_on = schema_version(session->schema);
    change->holds_lock = 1;
    for (;;) {
        enum status status =
            holder->has_locks ? check_locked(session, lock) : take_for_ddl(session, lock);
        if (status == STATUS_OK) status = dictionary_change(session, change);
        if (status != STATUS_LOCK_NOWAIT) return status;
        /* Another schema change job blocks this change (DICTIONARY-8). The lock is released, and
         * the next attempt to take it waits for that job. */
        if (!holder->has_locks) table_lock_drop(session);
        if (session->waiter->now_us >= until_us) return STATUS_TIMEOUT;
    }
}
