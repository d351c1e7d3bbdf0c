/* open_transactions.c: the transactions that the sessions of a SQL daemon have open, and the table
 * performance_schema.events_transactions_current.
 *
 * A transaction belongs to the session whose fiber has opened it. That also covers the internal
 * transactions of a statement such as ALTER TABLE, and those of the Redis and HTTP protocols.
 */
#include "sql/catalog/monitor/open_transactions.h"

#include "base/utf8.h"
#include "cluster/txn/lock_report.h"
#include "cluster/txn_options.h"
#include "sql/common/redact.h"
#include "sql/session/statement_record.h"

/* A transaction gets its number with its first lock. Until then its id is this bit and the
 * connection id. InnoDB also gives large temporary ids to transactions that have not written. */
#define TRX_ID_TEMPORARY   ((uint64_t)1 << 62)
#define PICOSECONDS_PER_US 1000000

static const char *isolation_name(enum isolation isolation) {
    switch (isolation) {
    case ISOLATION_READ_UNCOMMITTED: return "READ UNCOMMITTED";
    case ISOLATION_READ_COMMITTED: return "READ COMMITTED";
    case ISOLATION_REPEATABLE_READ: return "REPEATABLE READ";
    case ISOLATION_SERIALIZABLE: return "SERIALIZABLE";
    }
    UNREACHABLE();
}

static uint64_t flags_of(struct session *session, const struct txn_facts *facts) {
    uint64_t flags = 0;
    if (facts->has_begun) flags |= TRANSACTION_HAS_BEGUN;
    if (facts->has_snapshot) flags |= TRANSACTION_HAS_SNAPSHOT;
    if (facts->number != 0) flags |= TRANSACTION_IS_LOCKING;
    if (facts->is_read_only) flags |= TRANSACTION_IS_READ_ONLY;
    if (facts->is_autocommit) flags |= TRANSACTION_IS_AUTOCOMMIT;
    if (facts->is_rolled_back) flags |= TRANSACTION_IS_ROLLED_BACK;
    if (facts->is_internal) flags |= TRANSACTION_IS_INTERNAL;
    if (session == NULL) return flags;
    if (settings_read(session, AST_SCOPE_NONE, VARIABLE_unique_checks).u != 0)
        flags |= TRANSACTION_CHECKS_UNIQUE;
    if (session->settings->checks_foreign_keys) flags |= TRANSACTION_CHECKS_FOREIGN_KEYS;
    return flags;
}

/* Returns the running statement. For a CALL, that is the procedure's own statement. */
static struct slice query_of(const struct session *session, struct arena *arena) {
    const struct slice inner =
        slice_part(session->frame->procedure_text, 0, STATEMENT_TEXT_BYTES_MAX);
    if (inner.size == 0) return statement_record_text(session, STATEMENT_TEXT_BYTES_MAX, arena);
    return redact_passwords(slice_part(inner, 0, utf8_valid_size(inner)), arena);
}

void open_transaction_describe(struct session *session, const struct txn *txn, struct arena *arena,
                               struct value out[TRANSACTION_VALUE_COUNT]) {
    const struct txn_facts facts = txn_facts_of(txn);
    const uint64_t connection_id = session == NULL ? 0 : session->id;
    for (uint32_t i = 0; i < TRANSACTION_VALUE_COUNT; i++) out[i] = value_null();
    out[TRANSACTION_ID] =
        value_of_uint(facts.number != 0 ? trx_id_of(facts.incarnation, facts.number)
                                        : TRX_ID_TEMPORARY | connection_id);
    out[TRANSACTION_CONNECTION_ID] = value_of_uint(connection_id);
    out[TRANSACTION_AGE_US] = value_of_uint(facts.age_us);
    out[TRANSACTION_ROWS_WRITTEN] = value_of_uint(facts.rows_written);
    out[TRANSACTION_ISOLATION] =
        session_row_text(slice_of_text(isolation_name((enum isolation)facts.isolation)));
    out[TRANSACTION_FLAGS] = value_of_uint(flags_of(session, &facts));
    if (session == NULL) return;
    out[TRANSACTION_QUERY_ID] = value_of_uint(session->counts.questions);
    out[TRANSACTION_USER] = session_row_text(session->identity->user);
    out[TRANSACTION_HOST] = session_row_text(session->identity->host);
    out[TRANSACTION_DATABASE] = session_row_text(session_database(session));
    if (session->command->kind == COMMAND_SLEEPS) return;
    out[TRANSACTION_TABLES_IN_USE] = value_of_uint(session->pins.count);
    out[TRANSACTION_QUERY] = session_row_text(query_of(session, arena));
}

void open_transactions_list(struct session_list *list) {
    const struct cluster *cluster = list->server->options.cluster;
    const struct txn *txn = NULL;
    while ((txn = cluster_next_txn(cluster, txn)) != NULL && session_list_has_room(list)) {
        const struct txn_facts facts = txn_facts_of(txn);
        struct session *session = session_of_waiter(list->server, facts.waiter);
        /* An internal reader would have the same temporary id as its session's transaction. */
        if (facts.number == 0 && (facts.is_internal || session == NULL)) continue;
        if (session == NULL ? !list->viewer.sees_all : !viewer_sees(&list->viewer, session))
            continue;
        struct value values[TRANSACTION_VALUE_COUNT];
        open_transaction_describe(session, txn, list->out->arena, values);
        session_row_encode(values, TRANSACTION_VALUE_COUNT, list->out);
    }
}

/* The timers count from the start of the transaction, because the daemons have no common clock. */
static enum status emit_current(struct info_row *row, const struct value *values) {
    const uint64_t age_ps = session_row_number(&values[TRANSACTION_AGE_US]) * PICOSECONDS_PER_US;
    info_uint(row, session_row_number(&values[TRANSACTION_CONNECTION_ID]));
    info_nulls(row, 2); /* EVENT_ID and END_EVENT_ID */
    info_literal(row, "transaction");
    info_literal(row, "ACTIVE");
    info_uint(row, session_row_number(&values[TRANSACTION_ID]));
    info_nulls(row, 6); /* GTID to SOURCE */
    info_uint(row, 0);
    info_uint(row, age_ps);
    info_uint(row, age_ps);
    info_literal(row,
                 transaction_has(values, TRANSACTION_IS_READ_ONLY) ? "READ ONLY" : "READ WRITE");
    info_text_or_null(row, sql_peer_text(&values[TRANSACTION_ISOLATION]));
    info_literal(row, transaction_has(values, TRANSACTION_IS_AUTOCOMMIT) ? "YES" : "NO");
    info_nulls(row, 6); /* NUMBER_OF_SAVEPOINTS to NESTING_EVENT_TYPE */
    return info_emit(row);
}

enum status info_transactions_current(struct info_row *row) {
    const struct session_rows_query query = {SUBJECT_TRANSACTIONS, TRANSACTION_VALUE_COUNT,
                                             viewer_of(row->session)};
    struct session_rows rows;
    enum status status = session_rows_collect(row->session, &query, &rows);
    for (uint32_t i = 0; i < rows.count && status == STATUS_OK; i++) {
        const struct value *values = rows.items[i];
        const bool is_open = transaction_has(values, TRANSACTION_HAS_BEGUN) ||
                             !transaction_has(values, TRANSACTION_IS_AUTOCOMMIT);
        if (is_open && !transaction_has(values, TRANSACTION_IS_INTERNAL))
            status = emit_current(row, values);
    }
    return status;
}
