/* gtid_next.c: transactions that a client runs under the GTID of another server.
 *
 * An operator skips a transaction of the source by committing an empty one under its GTID. The
 * output of mysqlbinlog runs every transaction that way.
 *
 *     AUTOMATIC --SET--> OWNED --commit--> USED --SET--> ..
 *               --SET--> SKIPS --end of the transaction--> USED      the GTID was applied before
 *
 *   (GTID-NEXT-1) The GTID is added in the transaction that it stands for. If two sessions own the
 *       same GTID, the second to commit is rolled back.
 *   (GTID-NEXT-2) The GTID of a DDL or XA statement is added just after it. A client that loses its
 *       connection in between must look whether the statement has taken effect.
 */
#include "sql/query/gtid_next.h"

#include "binlog/format/journal.h"
#include "cluster/transaction.h"
#include "sql/catalog/binlog.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/replica_state.h"
#include "sql/query/transaction.h"

/* original_commit_timestamp has this value while it is not set. */
#define COMMIT_US_UNSET ((uint64_t)1 << 55)

enum gtid_next_state { GTID_NEXT_OWNED, GTID_NEXT_SKIPS, GTID_NEXT_USED };

struct gtid_next {
    enum gtid_next_state state;
    struct binlog_origin origin;
};

static enum status report(struct session *session, enum status status) {
    if (status == STATUS_UNKNOWN_OUTCOME) session_doubt(session);
    return status == STATUS_OK ? status : diagnostics_status(session->frame->diagnostics, status);
}

static bool is_own(struct session *session, const struct gtid_source *source) {
    const struct gtid_source own = own_gtid_source(session);
    return memcmp(own.uuid, source->uuid, GTID_UUID_BYTES) == 0;
}

static enum status refuse_type(struct session *session, const char *name) {
    return diagnostics_error(session->frame->diagnostics, ER_WRONG_TYPE_FOR_VAR, name);
}

/* ---- gtid_next ---- */

void gtid_next_forget(struct session *session) {
    struct chunk_source *source = session_source(session);
    if (session->gtid_next == NULL) return;
    source->give(source, session->gtid_next, sizeof *session->gtid_next);
    session->gtid_next = NULL;
}

static enum status own(struct session *session, struct slice text) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    struct gtid_set executed, purged;
    struct gtid gtid;
    if (gtid_parse(text, &gtid) != STATUS_OK)
        return diagnostics_error(diagnostics, ER_MALFORMED_GTID_SPECIFICATION,
                                 arena_text(session->frame->arena, text));
    if (is_own(session, &gtid.source))
        return diagnostics_unsupported(
            diagnostics, "gtid_next with this cluster's own UUID; use mysqlbinlog --skip-gtids");
    enum status status = gtid.source.tag[0] == '\0'
                             ? STATUS_OK
                             : privilege_check_global(session, PRIVILEGE(TRANSACTION_GTID_TAG));
    if (status == STATUS_OK) status = replica_state_create(session);
    if (status == STATUS_OK) status = foreign_gtids_read(session, NULL, &executed, &purged);
    if (status != STATUS_OK) return status;
    struct chunk_source *source = session_source(session);
    if (session->gtid_next == NULL)
        session->gtid_next = source->take(source, sizeof *session->gtid_next);
    *session->gtid_next = (struct gtid_next){
        gtid_set_contains(&executed, &gtid) ? GTID_NEXT_SKIPS : GTID_NEXT_OWNED, {.gtid = gtid}};
    return STATUS_OK;
}

enum status gtid_next_set(struct session *session, const struct value *value) {
    if (value->kind != VALUE_STRING) return refuse_type(session, "gtid_next");
    if (session->transaction->txn != NULL)
        return diagnostics_error(session->frame->diagnostics,
                                 ER_VARIABLE_NOT_SETTABLE_IN_TRANSACTION, "gtid_next");
    struct slice text = value_slice(value);
    bool is_automatic = slice_equal_nocase(text, SLICE_LITERAL("AUTOMATIC")) ||
                        slice_equal_nocase(text, SLICE_LITERAL("ANONYMOUS"));
    enum status status = is_automatic ? STATUS_OK : own(session, text);
    if (is_automatic) gtid_next_forget(session);
    return status == STATUS_OK ? settings_put(session, VARIABLE_gtid_next, value) : status;
}

enum status gtid_next_admit(struct session *session, enum gtid_next_use use) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    struct gtid_next *next = session->gtid_next;
    bool is_open = session->transaction->txn != NULL;
    if (use == GTID_NEXT_OTHER) return STATUS_OK;
    if (next->state == GTID_NEXT_USED) {
        struct buffer text = buffer_of(session->frame->arena);
        gtid_print(&next->origin.gtid, &text);
        return diagnostics_error(diagnostics, ER_GTID_NEXT_TYPE_UNDEFINED_GTID,
                                 arena_text(text.arena, buffer_slice(&text)));
    }
    if (use >= GTID_NEXT_DDL && is_open)
        return diagnostics_error(diagnostics,
                                 ER_CANT_DO_IMPLICIT_COMMIT_IN_TRX_WHEN_GTID_NEXT_IS_SET);
    if (next->state == GTID_NEXT_OWNED) return STATUS_OK;
    if (use >= GTID_NEXT_DDL || (!is_open && session->settings->is_autocommit))
        next->state = GTID_NEXT_USED;
    return STATUS_END;
}

static struct binlog_origin *origin_of(struct session *session) {
    const uint64_t commit_us =
        settings_read(session, AST_SCOPE_SESSION, VARIABLE_original_commit_timestamp).u;
    struct binlog_origin *origin = &session->gtid_next->origin;
    origin->commit_us = commit_us < COMMIT_US_UNSET ? commit_us : 0;
    return origin;
}

void gtid_next_begin_ddl(struct session *session, enum gtid_next_use use) {
    session->gtid_next->origin.precedes_rows = use == GTID_NEXT_DDL_AND_ROWS;
    session->origin = origin_of(session);
}

bool gtid_next_is_in_ddl(const struct session *session) {
    return session->origin != NULL && !session->origin->precedes_rows;
}

void gtid_next_note_server(struct session *session, uint32_t server_id) {
    session->gtid_next->origin.server_id = server_id;
}

/* Puts the origin into the transaction's annotation, and adds the GTID unless it is only announced
 * for a branch. Returns END if the GTID has been applied already (GTID-NEXT-1). */
static enum status add(const struct replica_state *state, struct slice branch) {
    const struct journal_step step = {.origin = *origin_of(state->session), .branch = branch};
    struct binlog_journal journal = journal_of(state->arena);
    struct applied_gtids gtids;
    enum status status = applied_gtids_read(state, FOREIGN_GTIDS_NAME, LOCK_EXCLUSIVE, &gtids);
    if (status != STATUS_OK) return status;
    if (gtid_set_contains(&gtids.executed, &step.origin.gtid)) return STATUS_END;
    if (branch.size == 0) gtid_set_add(&gtids.executed, &step.origin.gtid);
    journal_add_step(&journal, &step);
    txn_set_journal(state->txn, journal_encode(&journal));
    return applied_gtids_write(state, &gtids);
}

static enum status add_alone(struct session *session, struct slice branch) {
    if (session->gtid_next->state != GTID_NEXT_OWNED) return STATUS_OK;
    const struct replica_state state = replica_state_begin(session, session->frame->arena);
    if (session->is_unlogged) txn_set_unlogged(state.txn);
    const enum status status = replica_state_end(&state, add(&state, branch));
    return status == STATUS_END ? STATUS_OK : report(session, status);
}

enum status gtid_next_announce(struct session *session, struct slice branch) {
    return add_alone(session, branch);
}

enum status gtid_next_before_commit(struct session *session) {
    const struct gtid_next *next = session->gtid_next;
    const struct replica_state state = {session, session->transaction->txn, session->frame->arena};
    if (next->state != GTID_NEXT_OWNED) return STATUS_END;
    enum status status = add(&state, SLICE_EMPTY);
    return status == STATUS_END ? status : report(session, status);
}

void gtid_next_after_commit(struct session *session) { session->gtid_next->state = GTID_NEXT_USED; }

enum status gtid_next_record(struct session *session) {
    const enum status status = add_alone(session, SLICE_EMPTY);
    if (status == STATUS_OK) gtid_next_after_commit(session);
    return status;
}

/* ---- gtid_purged ---- */

static enum status refuse_purged(struct session *session, const char *reason) {
    return diagnostics_error(session->frame->diagnostics,
                             ER_CANT_SET_GTID_PURGED_DUE_SETS_CONSTRAINTS, reason);
}

enum purged_change { PURGED_REPLACE, PURGED_APPEND };

/* *is_first_out tells whether these are the cluster's first GTIDs of other servers. */
static enum status change_purged(const struct replica_state *state, const struct gtid_set *given,
                                 enum purged_change change, bool *is_first_out) {
    struct applied_gtids gtids;
    enum status status = applied_gtids_read(state, FOREIGN_GTIDS_NAME, LOCK_EXCLUSIVE, &gtids);
    if (status != STATUS_OK) return status;
    if (change == PURGED_REPLACE && !gtid_set_is_subset(&gtids.purged, given))
        return refuse_purged(state->session, "the new value must be a superset of the old value");
    const struct gtid_set added =
        change == PURGED_REPLACE ? gtid_set_subtract(given, &gtids.purged, state->arena) : *given;
    if (gtid_set_intersects(&added, &gtids.executed))
        return refuse_purged(state->session,
                             "the added gtid set must not overlap with @@GLOBAL.GTID_EXECUTED");
    *is_first_out = gtids.executed.count == 0 && added.count > 0;
    gtids.executed = gtid_set_union(&gtids.executed, &added, state->arena);
    gtids.purged = gtid_set_union(&gtids.purged, &added, state->arena);
    return applied_gtids_write(state, &gtids);
}

enum status gtid_purged_set(struct session *session, const struct value *value) {
    struct arena *arena = session->frame->arena;
    if (value->kind != VALUE_STRING) return refuse_type(session, "gtid_purged");
    struct slice text = value_slice(value);
    while (text.size > 0 && text.data[0] <= ' ') text = slice_part(text, 1, text.size);
    bool appends = text.size > 0 && text.data[0] == '+';
    struct gtid_set given;
    if (gtid_set_parse(slice_part(text, appends, text.size), arena, &given) != STATUS_OK)
        return diagnostics_error(session->frame->diagnostics, ER_MALFORMED_GTID_SET_SPECIFICATION,
                                 arena_text(arena, text));
    for (uint32_t i = 0; i < given.count; i++)
        if (is_own(session, &given.ranges[i].source))
            return refuse_purged(session,
                                 "the added gtid set must not overlap with @@GLOBAL.GTID_EXECUTED");
    enum status status = replica_state_create(session);
    if (status != STATUS_OK) return status;
    const struct replica_state state = replica_state_begin(session, arena);
    bool is_first = false;
    status = change_purged(&state, &given, appends ? PURGED_APPEND : PURGED_REPLACE, &is_first);
    status = report(session, replica_state_end(&state, status));
    return status == STATUS_OK && is_first ? binlog_begin_following(session, DATA_IS_LOADED)
                                           : status;
}
