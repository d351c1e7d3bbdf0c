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
 *   (GTID-NEXT-2) The GTID of a DDL statement is added just after it. A client that loses its
 *       connection in between must look whether the statement has taken effect.
 */
#include "sql/query/gtid_next.h"

#include "sql/catalog/replica_state.h"
#include "sql/query/transaction.h"

enum gtid_next_state { GTID_NEXT_OWNED, GTID_NEXT_SKIPS, GTID_NEXT_USED };

struct gtid_next {
    enum gtid_next_state state;
    struct gtid gtid;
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
    enum status status = replica_state_create(session);
    if (status == STATUS_OK) status = foreign_gtids_read(session, NULL, &executed, &purged);
    if (status != STATUS_OK) return status;
    struct chunk_source *source = session_source(session);
    if (session->gtid_next == NULL)
        session->gtid_next = source->take(source, sizeof *session->gtid_next);
    *session->gtid_next = (struct gtid_next){
        gtid_set_contains(&executed, &gtid) ? GTID_NEXT_SKIPS : GTID_NEXT_OWNED, gtid};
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
        gtid_print(&next->gtid, &text);
        return diagnostics_error(diagnostics, ER_GTID_NEXT_TYPE_UNDEFINED_GTID,
                                 arena_text(text.arena, buffer_slice(&text)));
    }
    if (use == GTID_NEXT_DDL && is_open)
        return diagnostics_error(diagnostics,
                                 ER_CANT_DO_IMPLICIT_COMMIT_IN_TRX_WHEN_GTID_NEXT_IS_SET);
    if (next->state == GTID_NEXT_OWNED) return STATUS_OK;
    if (use == GTID_NEXT_DDL || (!is_open && session->settings->is_autocommit))
        next->state = GTID_NEXT_USED;
    return STATUS_END;
}

/* Returns END if the GTID has been applied already (GTID-NEXT-1). */
static enum status add(const struct replica_state *state, const struct gtid *gtid) {
    struct applied_gtids gtids;
    enum status status = applied_gtids_read(state, FOREIGN_GTIDS_NAME, LOCK_EXCLUSIVE, &gtids);
    if (status != STATUS_OK) return status;
    if (gtid_set_contains(&gtids.executed, gtid)) return STATUS_END;
    gtid_set_add(&gtids.executed, gtid);
    return applied_gtids_write(state, &gtids);
}

enum status gtid_next_before_commit(struct session *session) {
    const struct gtid_next *next = session->gtid_next;
    const struct replica_state state = {session, session->transaction->txn, session->frame->arena};
    if (next->state != GTID_NEXT_OWNED) return STATUS_END;
    enum status status = add(&state, &next->gtid);
    return status == STATUS_END ? status : report(session, status);
}

void gtid_next_after_commit(struct session *session) { session->gtid_next->state = GTID_NEXT_USED; }

enum status gtid_next_record(struct session *session) {
    if (session->gtid_next->state == GTID_NEXT_OWNED) {
        const struct replica_state state = replica_state_begin(session, session->frame->arena);
        enum status status = replica_state_end(&state, add(&state, &session->gtid_next->gtid));
        if (status != STATUS_OK && status != STATUS_END) return report(session, status);
    }
    gtid_next_after_commit(session);
    return STATUS_OK;
}

/* ---- gtid_purged ---- */

static enum status refuse_purged(struct session *session, const char *reason) {
    return diagnostics_error(session->frame->diagnostics,
                             ER_CANT_SET_GTID_PURGED_DUE_SETS_CONSTRAINTS, reason);
}

enum purged_change { PURGED_REPLACE, PURGED_APPEND };

static enum status change_purged(const struct replica_state *state, const struct gtid_set *given,
                                 enum purged_change change) {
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
    status = change_purged(&state, &given, appends ? PURGED_APPEND : PURGED_REPLACE);
    return report(session, replica_state_end(&state, status));
}
