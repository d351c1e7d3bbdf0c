/* session.c: small operations on a session: its database, dictionary version and counters. */
#include "sql/session/session.h"

#include "cluster/dictionary.h"
#include "cluster/transaction.h"
#include "row/text/collation.h"
#include "row/text/name_case.h"
#include "sql/common/quote.h"
#include "sql/dml/hold.h"

struct slice session_fold_name(const struct session *session, struct slice name,
                               struct arena *arena) {
    return session->server->folds_names ? name_fold(name, arena) : name;
}

void session_set_database(struct session *session, struct slice name) {
    struct value value = value_of_string(name, COLLATION_UTF8MB4_BIN);
    kept_value_set(&session->database, &session->arena, &value);
    /* The new name has overwritten the old one's memory, so the frame's slices are stale. */
    session->frame->database = session->frame->selected = session_database(session);
}

void session_renew_schema(struct session *session) {
    struct cluster *cluster = session_cluster(session);
    if (session->schema != NULL) schema_release(cluster, session->schema);
    session->schema = schema_hold(cluster);
}

void session_quote_name(const struct session *session, struct buffer *out, struct slice name) {
    if (!session->settings->quote_names)
        buffer_append(out, name);
    else
        quote_name_with(out, name, session->settings->sql_mode & SQL_MODE_ANSI_QUOTES ? '"' : '`');
}

void work_counts_add(struct work_counts *sum, const struct work_counts *more) {
    enum { COUNT = sizeof *sum / sizeof(uint64_t) };
    uint64_t sums[COUNT], mores[COUNT];
    memcpy(sums, sum, sizeof sums);
    memcpy(mores, more, sizeof mores);
    for (uint32_t i = 0; i < COUNT; i++) sums[i] += mores[i];
    memcpy(sum, sums, sizeof sums);
}

void session_flush_counts(struct session *session) {
    work_counts_add(&session->server->flushed_counts, &session->counts);
    session->counts = (struct work_counts){0};
    statement_record_rebase(session);
}

enum status session_stop_holding(struct session *session) {
    const enum status status = session->hold == NULL ? STATUS_OK : dml_hold_stop(session->hold);
    return status == STATUS_OK ? status : diagnostics_status(session->frame->diagnostics, status);
}

enum status session_note_side_effect(struct session *session) {
    const enum status status = session_stop_holding(session);
    if (status == STATUS_OK && session->restartable_txn != NULL)
        txn_forbid_restart(session->restartable_txn);
    return status;
}

bool session_must_restart(const struct session *session) {
    if (session->hold != NULL && session->hold->state == HOLD_FAILED) return true;
    return session->restartable_txn != NULL && txn_has_conflict(session->restartable_txn);
}
