/* backup_lock.c: the backup lock, which any number of sessions may hold at once.
 *
 * Like a table lock, it is an object of the dictionary, so DDL finds it without a message. It is a
 * separate object, because it outlasts UNLOCK TABLES.
 *
 *   name:   backuplock/<incarnation>-<session>        bytes:  | u32 incarnation | u64 session |
 *
 *   (BACKUP-LOCK-1) A DDL statement checks the newest dictionary and marks its session without a
 *       wait in between. The lock's owner searches for such marks after all SQL daemons have the
 *       object. So at least one of the two sees the other (V4).
 *   (BACKUP-LOCK-2) DDL that waits for a backup lock has no table lock of its own, and DDL that
 *       waits for the global read lock has no mark. A dump can therefore take the two in either
 *       order.
 */
#include "sql/query/backup_lock.h"

#include <inttypes.h>

#include "cluster/dictionary/ddl.h"
#include "sql/catalog/metadata_lock.h"
#include "sql/query/table_lock_private.h"

#define PREFIX             "backuplock/"
#define WAITING_FOR_BACKUP "Waiting for backup lock"

static enum status change_object(struct session *session, enum ddl_kind kind,
                                 struct table_lock_owner owner) {
    struct arena *scratch = &session->table_locks->scratch;
    struct buffer name = buffer_of(scratch), bytes = buffer_of(scratch);
    buffer_printf(&name, PREFIX "%u-%" PRIu64, owner.incarnation, owner.session_id);
    buffer_append_le32(&bytes, owner.incarnation);
    buffer_append_le64(&bytes, owner.session_id);
    /* An abandoned request might still store the lock, so this waits for the controller's reply. */
    const struct ddl_change change = {
        .kind = kind,
        .database = SYSTEM_DATABASE,
        .name = buffer_slice(&name),
        .object = kind == DDL_PUT_OBJECT ? buffer_slice(&bytes) : SLICE_EMPTY,
        .waits_for_controller = kind == DDL_PUT_OBJECT,
        .ignores_kill = kind == DDL_DROP_OBJECT && owner.session_id == session->id};
    enum status status = cluster_ddl(session_cluster(session), session->waiter, &change);
    arena_reset(scratch);
    return status;
}

static bool is_abandoned(struct session *session, struct table_lock_owner owner) {
    return cluster_incarnation_is_over(session_cluster(session), owner.incarnation);
}

/* Finds the lock of another session, and prefers one whose SQL daemon is alive. */
static bool find_other(struct session *session, struct table_lock_owner *owner_out) {
    const struct schema *newest = schema_current(session_cluster(session));
    if (newest == NULL) newest = session->schema;
    struct schema_cursor cursor =
        schema_seek_object(newest, SYSTEM_DATABASE, SLICE_LITERAL(PREFIX));
    struct slice name, bytes;
    bool is_found = false;
    while (schema_next_object(newest, SYSTEM_DATABASE, &cursor, &name, &bytes) &&
           slice_has_prefix(name, SLICE_LITERAL(PREFIX))) {
        struct reader reader = reader_of(bytes);
        struct table_lock_owner owner = {.incarnation = reader_u32(&reader)};
        owner.session_id = reader_u64(&reader);
        if (owner.session_id == session->id && !is_abandoned(session, owner)) continue;
        *owner_out = owner;
        is_found = true;
        if (!is_abandoned(session, owner)) break;
    }
    return is_found;
}

bool backup_lock_is_taken(struct session *session) {
    struct table_lock_owner owner;
    return find_other(session, &owner) && !is_abandoned(session, owner);
}

static enum status wait_for_others(struct session *session, struct table_wait *wait) {
    struct table_lock_owner owner;
    enum status status = STATUS_OK;
    metadata_wait_begin(session, METADATA_WAIT_BACKUP, &(struct metadata_objects){0});
    while (status == STATUS_OK && find_other(session, &owner)) {
        if (is_abandoned(session, owner))
            (void)change_object(session, DDL_DROP_OBJECT, owner); /* The loop tries again. */
        else
            metadata_wait_set_blocker(session, owner.session_id);
        status = table_wait_sleep(session, wait, WAITING_FOR_BACKUP);
    }
    (void)metadata_wait_end(session);
    return status == STATUS_OK ? status : table_lock_refused(session, status);
}

enum status backup_lock_pass_ddl(struct session *session, const struct ast_statement *statement) {
    struct table_wait wait = table_wait_open(session);
    for (;;) {
        enum status status = wait_for_others(session, &wait);
        if (status == STATUS_OK) status = table_lock_pass_ddl(session, statement);
        if (status != STATUS_OK) return status;
        if (!backup_lock_is_taken(session)) break;
        table_lock_give_back(session); /* BACKUP-LOCK-2 */
    }
    session->table_uses.is_defining = 1; /* BACKUP-LOCK-1 */
    return STATUS_OK;
}

/* Returns BUSY if a session runs DDL, or if a SQL daemon does not answer. */
static enum status poll_definers(struct session *session) {
    struct arena *scratch = &session->table_locks->scratch;
    struct session_locks_list list;
    enum status status =
        metadata_locks_collect(session->server, session->waiter, NULL, scratch, &list);
    for (uint32_t i = 0; i < list.count && status == STATUS_OK; i++) {
        if (!list.items[i].is_defining) continue;
        metadata_wait_set_blocker(session, list.items[i].id);
        status = STATUS_BUSY;
    }
    if (status == STATUS_OK && list.answers.count < list.answers.asked_count) status = STATUS_BUSY;
    for (uint32_t i = 0; status == STATUS_OK && i < list.answers.count; i++)
        if (list.answers.items[i].status != STATUS_OK) status = STATUS_BUSY;
    arena_reset(scratch);
    return status;
}

bool backup_lock_release(struct session *session) {
    const struct table_lock_owner own = {session->table_locks->backup_incarnation, session->id};
    session->table_locks->backup_incarnation = 0;
    if (own.incarnation == 0) return true;
    while (own.incarnation == cluster_incarnation(session_cluster(session)) &&
           fiber_is_live(session->waiter->fiber) && session->waiter->cancel != CANCEL_SHUTDOWN) {
        enum status status = change_object(session, DDL_DROP_OBJECT, own);
        if (status == STATUS_OK || status == STATUS_NOT_FOUND) return true;
    }
    return false;
}

enum status lock_instance_run(struct session *session, const struct ast_statement *statement) {
    (void)statement;
    const struct table_lock_owner own = {cluster_incarnation(session_cluster(session)),
                                         session->id};
    struct table_wait wait = table_wait_open(session);
    if (session->table_locks->backup_incarnation != 0) return table_lock_check_kept(session);
    session->table_locks->backup_incarnation = own.incarnation;
    enum status status =
        own.incarnation == 0 ? STATUS_UNAVAILABLE : change_object(session, DDL_PUT_OBJECT, own);
    metadata_wait_begin(session, METADATA_WAIT_BACKUP, &(struct metadata_objects){0});
    while (status == STATUS_OK && (status = poll_definers(session)) == STATUS_BUSY)
        status = table_wait_sleep(session, &wait, WAITING_FOR_BACKUP);
    (void)metadata_wait_end(session);
    if (status == STATUS_OK) return STATUS_OK;
    (void)backup_lock_release(session);
    return table_lock_refused(session,
                              status == STATUS_UNKNOWN_OUTCOME ? STATUS_UNAVAILABLE : status);
}

enum status unlock_instance_run(struct session *session, const struct ast_statement *statement) {
    (void)statement;
    return backup_lock_release(session) ? STATUS_OK : table_lock_report_lost(session);
}
