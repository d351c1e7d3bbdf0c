/* named_lock.c: SLEEP, GET_LOCK and the other named lock functions.
 *
 * Named locks live in the cluster's system shard, so they exclude sessions of all SQL daemons. An
 * owner's id has the daemon's node number in its upper 16 bits and the connection id in the rest. A
 * session releases all of its locks when it ends or is reset.
 */
#include "sql/session/named_lock.h"

#include "cluster/rpc/sql_peer.h"
#include "row/table/backup_item.h"
#include "row/text/collation.h"
#include "sql/expr/function.h"
#include "sql/session/metadata_wait.h"
#include "sql/session/plan_cache.h"
#include "sql/session/session.h"

#define LOCK_NAME_CHARS_MAX 64
#define FOREVER_MS          UINT32_MAX
#define OWNER_ID_BITS       48

static_assert(4 * LOCK_NAME_CHARS_MAX <= NAMED_LOCK_BYTES_MAX, "every name fits in a request");

void named_lock_open(struct session *session) {
    uint64_t id = (uint64_t)session->server->options.node << OWNER_ID_BITS | session->id;
    named_lock_owner_open(&session->lock_owner, id, session->waiter);
}

/* Returns whether an interruption ends only the SLEEP call. As in MySQL, SLEEP then returns 1 if
 * the statement reads no table. A statement that reads tables fails instead. */
static bool interrupts_only_sleep(const struct session *session) {
    enum cancel_cause cause = session->waiter->cancel;
    bool is_statement = cause == CANCEL_QUERY || cause == CANCEL_TIMEOUT;
    return is_statement && session->frame->entry != NULL &&
           session->frame->entry->bound->access_count +
                   session->frame->entry->bound->temporary_count ==
               0;
}

static enum status call_sleep(struct session *session, const struct waiting_call *call,
                              struct value *out) {
    double seconds = 0;
    struct waiter *waiter = session->waiter;
    /* A string that is not a number means 0 seconds. */
    bool is_null = value_is_null(&call->args[0]);
    bool is_wrong =
        is_null || value_to_double(&call->args[0], &seconds) == STATUS_OUT_OF_RANGE || seconds < 0;
    if (is_wrong)
        return diagnostics_error(session->frame->diagnostics, ER_WRONG_ARGUMENTS, "sleep");
    uint64_t until_us = waiter->now_us + (uint64_t)(MIN(seconds, 1e9) * 1e6);
    uint64_t before = waiter->deadline_us;
    *out = value_of_int(0);
    while (waiter->now_us < until_us) {
        waiter->deadline_us = until_us;
        enum wait_result result = waiter_wait(waiter, WAIT_DEADLINE);
        waiter->deadline_us = before;
        if (result == WAIT_WOKEN) continue;
        *out = value_of_int(1);
        if (interrupts_only_sleep(session)) {
            waiter_clear_cancel(waiter);
            return STATUS_OK;
        }
        return diagnostics_status(session->frame->diagnostics, STATUS_CANCELLED);
    }
    return STATUS_OK;
}

/* A lock name is cut to this many bytes before it is checked. That is more than any legal name has,
 * and more than an error message shows. */
#define LOCK_NAME_BYTES_SHOWN 1024

enum status named_lock_name(struct session *session, const struct value *arg,
                            struct slice *name_out) {
    struct arena *arena = session->frame->arena;
    struct slice name = value_is_null(arg)
                            ? SLICE_EMPTY
                            : value_text(arg, arena_alloc(arena, VALUE_TEXT_BYTES_MAX));
    name = charset_piece(CHARSET_UTF8MB4, name, 0, LOCK_NAME_BYTES_SHOWN);
    size_t chars = charset_length(CHARSET_UTF8MB4, name);
    if (chars == 0 || chars > LOCK_NAME_CHARS_MAX)
        return diagnostics_error(session->frame->diagnostics, ER_USER_LOCK_WRONG_NAME,
                                 arena_text(arena, name));
    *name_out = charset_lower_name(name, arena);
    return STATUS_OK;
}

/* Takes a named lock and charges it to the account's quota once, however often the session takes
 * it. The number of named locks that the cluster can hold is divided evenly among the SQL daemons,
 * so that each can enforce its part without messages. */
static enum status lock_take(struct session *session, struct slice name, uint32_t wait_ms) {
    struct cluster *cluster = session_cluster(session);
    struct sql_server *server = session->server;
    bool is_new = cluster_named_lock_depth(cluster, &session->lock_owner, name) == 0;
    uint64_t total = NAMED_LOCKS_MAX / cluster_sql_daemon_count(cluster);
    if (total != server->quotas.totals[QUOTA_NAMED_LOCKS])
        quota_set_total(server, QUOTA_NAMED_LOCKS, total);
    enum status status = is_new ? quota_take(session, QUOTA_NAMED_LOCKS, 1) : STATUS_OK;
    if (status != STATUS_OK) return status;
    const struct table_access object = {.table = name, .mode = TABLE_LOCK_WRITE};
    metadata_wait_begin(session, METADATA_WAIT_NAME,
                        &(struct metadata_objects){METADATA_NAMED, &object, 1});
    if (is_new) session->wait_state = "User lock";
    status = cluster_named_lock_get(cluster, &session->lock_owner, name, wait_ms);
    if (metadata_wait_end(session) && status == STATUS_CANCELLED &&
        session->waiter->cancel == CANCEL_NOT)
        status = STATUS_DEADLOCK;
    if (status != STATUS_OK && is_new) quota_give(&session->quota, QUOTA_NAMED_LOCKS, 1);
    return status;
}

static void uncharge_all(struct session *session) {
    quota_give(&session->quota, QUOTA_NAMED_LOCKS, session->quota.held[QUOTA_NAMED_LOCKS]);
}

static enum status call_get_lock(struct session *session, const struct waiting_call *call,
                                 struct slice name, struct value *out) {
    double seconds = 0;
    if (!value_is_null(&call->args[1]) && value_to_double(&call->args[1], &seconds) != STATUS_OK)
        seconds = 0;
    bool is_forever = seconds < 0 || seconds * 1000 > FOREVER_MS;
    uint32_t wait_ms = is_forever ? FOREVER_MS : (uint32_t)(seconds * 1000);
    enum status status = lock_take(session, name, wait_ms);
    *out = value_of_int(status == STATUS_OK);
    if (status == STATUS_OK || status == STATUS_LOCK_TIMEOUT) return STATUS_OK;
    if (status == STATUS_DEADLOCK)
        return diagnostics_error(session->frame->diagnostics, ER_USER_LOCK_DEADLOCK);
    return diagnostics_status(session->frame->diagnostics, status);
}

static enum status call_release(struct session *session, struct slice name, struct value *out) {
    bool is_last =
        cluster_named_lock_depth(session_cluster(session), &session->lock_owner, name) == 1;
    if (is_last && session->quota.held[QUOTA_NAMED_LOCKS] > 0)
        quota_give(&session->quota, QUOTA_NAMED_LOCKS, 1);
    enum status status =
        cluster_named_lock_release(session_cluster(session), &session->lock_owner, name);
    *out = value_of_int(status == STATUS_OK);
    if (status == STATUS_NOT_FOUND) *out = value_null();
    bool is_answer = status == STATUS_OK || status == STATUS_NOT_FOUND || status == STATUS_DENIED;
    if (is_answer) return STATUS_OK;
    return diagnostics_status(session->frame->diagnostics, status);
}

enum question { IS_FREE, IS_USED };

static enum status call_question(struct session *session, struct slice name, enum question question,
                                 struct value *out) {
    uint64_t holder = 0;
    enum status status =
        cluster_named_lock_holder(session_cluster(session), session->waiter, name, &holder);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND)
        return diagnostics_status(session->frame->diagnostics, status);
    bool is_used = status == STATUS_OK;
    uint64_t id = holder & (((uint64_t)1 << OWNER_ID_BITS) - 1);
    if (question == IS_FREE)
        *out = value_of_int(!is_used);
    else
        *out = is_used ? value_of_uint(id) : value_null();
    return STATUS_OK;
}

static enum status call_release_all(struct session *session, struct value *out) {
    uint64_t count;
    enum status status =
        cluster_named_lock_release_all(session_cluster(session), &session->lock_owner, &count);
    uncharge_all(session);
    *out = value_of_uint(count);
    return status == STATUS_OK ? STATUS_OK
                               : diagnostics_status(session->frame->diagnostics, status);
}

enum status named_lock_call(void *context, const struct waiting_call *call, struct value *out) {
    struct session *session = context;
    const uint8_t id = call->function->id;
    struct slice name;
    const enum status noted = session_note_side_effect(session);
    if (noted != STATUS_OK) return noted;
    if (id == BUILTIN_SLEEP) return call_sleep(session, call, out);
    if (id == BUILTIN_RELEASE_ALL_LOCKS) return call_release_all(session, out);
    enum status status = named_lock_name(session, &call->args[0], &name);
    if (status != STATUS_OK) return status;
    if (id == BUILTIN_GET_LOCK) return call_get_lock(session, call, name, out);
    if (id == BUILTIN_RELEASE_LOCK) return call_release(session, name, out);
    if (id == BUILTIN_IS_FREE_LOCK) return call_question(session, name, IS_FREE, out);
    if (id == BUILTIN_IS_USED_LOCK) return call_question(session, name, IS_USED, out);
    return diagnostics_unsupported(session->frame->diagnostics, call->function->name);
}

bool named_lock_is_of_archiver(const struct session *session) {
    if (session->quota.held[QUOTA_NAMED_LOCKS] != 1) return false;
    struct arena arena;
    struct slice *names;
    arena_open(&arena, session_source(session), 0);
    const bool is_archiver = named_lock_owner_names(&session->lock_owner, &arena, &names) == 1 &&
                             slice_has_prefix(names[0], SLICE_LITERAL(ARCHIVER_LOCK_PREFIX));
    arena_close(&arena);
    return is_archiver;
}

/* An archiver never releases its lock, and may lose it at any time (ARCHIVER-1). */
bool named_lock_delays_restart(const struct session *session) {
    return !list_is_empty(&session->lock_owner.requests) && !named_lock_is_of_archiver(session);
}

void named_lock_release_all(struct session *session) {
    cluster_named_lock_forget(session_cluster(session), &session->lock_owner);
    uncharge_all(session);
}
