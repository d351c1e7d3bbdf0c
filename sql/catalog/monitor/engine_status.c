/* engine_status.c: the text of SHOW ENGINE INNODB STATUS.
 *
 * Tools such as pt-deadlock-logger parse this text with regular expressions, so it follows InnoDB's
 * wording. It has only the sections and lines that can be true here. Where InnoDB names the
 * tablespace and the page of a lock, it names the stored table and the shard.
 */
#include "sql/catalog/monitor/engine_status.h"

#include "row/format/branch_name.h"
#include "row/text/collation.h"
#include "row/type/temporal.h"
#include "sql/catalog/monitor/deadlock_log.h"
#include "sql/catalog/monitor/lock_survey.h"

#define TEXT_BYTES_MAX MIB /* No further transaction is listed after this size, as in InnoDB. */

static unsigned long long number_of(const struct value *value) { return session_row_number(value); }

/* Appends a user's text without its line breaks, so that it cannot forge a line of the status. */
static void put_flat(struct buffer *out, struct slice text) {
    for (size_t i = 0; i < text.size; i++)
        buffer_append_byte(out, text.data[i] < ' ' ? ' ' : text.data[i]);
}

static void put_rule(struct buffer *out, size_t size) {
    for (size_t i = 0; i < size; i++) buffer_append_byte(out, '-');
    buffer_append_byte(out, '\n');
}

static void put_heading(struct buffer *out, const char *heading) {
    put_rule(out, strlen(heading));
    buffer_printf(out, "%s\n", heading);
    put_rule(out, strlen(heading));
}

/* Prints the time in UTC, so that all sessions see one time for a deadlock. */
static void put_time(struct buffer *out, uint64_t wall_us) {
    int64_t packed;
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    if (temporal_from_epoch_us((int64_t)(wall_us - wall_us % US_PER_SECOND), &packed) != STATUS_OK)
        packed = 0;
    const struct value time = value_of_temporal(VALUE_DATETIME, packed, 0);
    buffer_append(out, value_text(&time, memory));
}

/* Appends the lines about the session that runs a transaction, and about its statement. */
static void put_session(struct buffer *out, const struct value *values) {
    if (number_of(&values[TRANSACTION_CONNECTION_ID]) == 0) return;
    buffer_printf(out, "MySQL thread id %llu, query id %llu ",
                  number_of(&values[TRANSACTION_CONNECTION_ID]),
                  number_of(&values[TRANSACTION_QUERY_ID]));
    put_flat(out, sql_peer_text(&values[TRANSACTION_HOST]));
    buffer_append_byte(out, ' ');
    put_flat(out, sql_peer_text(&values[TRANSACTION_USER]));
    buffer_append_byte(out, '\n');
    struct slice query = sql_peer_text(&values[TRANSACTION_QUERY]);
    if (query.size == 0) return;
    put_flat(out, query);
    buffer_append_byte(out, '\n');
}

struct printed_lock {
    uint64_t trx_id, table_id, shard;
    struct slice database, table, index, key;
    uint64_t mode, extent;
    bool is_waiting;
};

static void put_lock(struct buffer *out, const struct printed_lock *lock) {
    buffer_printf(out, "RECORD LOCKS space id %llu page no %llu n bits 0 index ",
                  (unsigned long long)lock->table_id, (unsigned long long)lock->shard);
    put_flat(out, lock->index);
    buffer_printf(out, " of table `");
    put_flat(out, lock->database);
    buffer_printf(out, "`.`");
    put_flat(out, lock->table);
    buffer_printf(out, "` trx id %llu %s", (unsigned long long)lock->trx_id,
                  lock->mode == LOCK_SHARED ? "lock mode S" : "lock_mode X");
    if (lock->extent == LOCK_EXTENT_RECORD) buffer_printf(out, " locks rec but not gap");
    if (lock->extent == LOCK_EXTENT_GAP || lock->extent == LOCK_EXTENT_INSERT)
        buffer_printf(out, " locks gap before rec");
    if (lock->extent == LOCK_EXTENT_INSERT) buffer_printf(out, " insert intention");
    buffer_printf(out, "%s\n", lock->is_waiting ? " waiting" : "");
    if (lock->key.size == 0) return;
    buffer_printf(out, "Record lock, key ");
    put_flat(out, lock->key);
    buffer_append_byte(out, '\n');
}

/* ---- LATEST DETECTED DEADLOCK ---- */

static void put_side_lock(struct session *session, struct buffer *out, const struct value *side,
                          enum side_value which) {
    const bool is_wanted = which == SIDE_WANTED;
    const struct printed_lock lock = {
        .trx_id = number_of(&side[is_wanted ? SIDE_TRX_ID : SIDE_BLOCKING_TRX_ID]),
        .table_id = number_of(&side[SIDE_TABLE_ID]),
        .shard = number_of(&side[SIDE_SHARD]),
        .database = sql_peer_text(&side[SIDE_DATABASE]),
        .table = sql_peer_text(&side[SIDE_TABLE]),
        .index = sql_peer_text(&side[SIDE_INDEX]),
        .key = deadlock_side_key(session, side, which),
        .mode = number_of(&side[which] + SIDE_LOCK_MODE),
        .extent = number_of(&side[which] + SIDE_LOCK_EXTENT),
        .is_waiting = is_wanted};
    put_lock(out, &lock);
}

/* Prints the side `at` under `number`. */
static void put_side(struct session *session, struct buffer *out, const struct deadlock *deadlock,
                     uint32_t at, uint32_t number) {
    const struct value *side = deadlock->sides[at], *values = &side[SIDE_TRANSACTION];
    const struct value *blocked =
        deadlock->sides[(at + deadlock->side_count - 1) % deadlock->side_count];
    buffer_printf(out, "*** (%u) TRANSACTION:\nTRANSACTION %llu, ACTIVE %llu sec\n", number,
                  number_of(&side[SIDE_TRX_ID]),
                  number_of(&values[TRANSACTION_AGE_US]) / US_PER_SECOND);
    /* pt-mysql-summary would count "undo log entries" here towards the open transactions. */
    buffer_printf(out, "LOCK WAIT, %llu row(s) modified\n",
                  number_of(&values[TRANSACTION_ROWS_WRITTEN]));
    put_session(out, values);
    if (number_of(&blocked[SIDE_BLOCKING_TRX_ID]) == number_of(&side[SIDE_TRX_ID])) {
        buffer_printf(out, "\n*** (%u) HOLDS THE LOCK(S):\n", number);
        put_side_lock(session, out, blocked, SIDE_BLOCKING);
    }
    buffer_printf(out, "\n*** (%u) WAITING FOR THIS LOCK TO BE GRANTED:\n", number);
    put_side_lock(session, out, side, SIDE_WANTED);
    buffer_append_byte(out, '\n');
}

/* The victim comes last, where InnoDB prints the transaction that has closed the cycle. */
static void put_deadlock(struct session *session, struct buffer *out,
                         const struct deadlock *deadlock) {
    put_heading(out, "LATEST DETECTED DEADLOCK");
    put_time(out, number_of(&deadlock->sides[0][SIDE_WALL_US]));
    buffer_append_byte(out, '\n');
    for (uint32_t number = 1; number <= deadlock->side_count; number++)
        put_side(session, out, deadlock, number % deadlock->side_count, number);
    buffer_printf(out, "*** WE ROLL BACK TRANSACTION (%u)\n", deadlock->side_count);
}

/* ---- TRANSACTIONS ---- */

static void put_wait(struct buffer *out, const struct surveyed_lock *wanted) {
    const struct reported_lock *reported = &wanted->reported;
    buffer_printf(out, "------- TRX HAS BEEN WAITING %llu SEC FOR THIS LOCK TO BE GRANTED:\n",
                  (unsigned long long)(reported->waited_us / US_PER_SECOND));
    put_lock(out, &(struct printed_lock){wanted->txn->id, reported->table_id, wanted->shard,
                                         wanted->place->database, wanted->place->table,
                                         lock_index_name(wanted->place, reported->index_id),
                                         reported->data, reported->mode, reported->extent, true});
    buffer_printf(out, "------------------\n");
}

static const char *activity_of(const struct surveyed_txn *txn) {
    switch (txn->state) {
    case REPORTED_ACTIVE: return txn->wanted != NULL ? "waiting" : "running";
    case REPORTED_PREPARED_BRANCH: return "prepared as XA ";
    case REPORTED_COMMITTING: return "committing";
    case REPORTED_ROLLING_BACK: return "rolling back";
    }
    UNREACHABLE();
}

static void put_txn(struct buffer *out, const struct surveyed_txn *txn, uint64_t wall_us) {
    const bool is_branch = txn->state == REPORTED_PREPARED_BRANCH;
    const uint64_t age_us = wall_us - MIN(wall_us, txn->started_wall_us);
    /* pt-mysql-summary finds the age only if a comma follows it. */
    buffer_printf(out, "---TRANSACTION %llu, ACTIVE %s%llu sec, %s", (unsigned long long)txn->id,
                  is_branch ? "(PREPARED) " : "", (unsigned long long)(age_us / US_PER_SECOND),
                  activity_of(txn));
    if (is_branch) put_flat(out, branch_name_text(txn->branch, out->arena));
    buffer_printf(out, "\n%s%llu lock struct(s), heap size %llu, %llu row lock(s)",
                  txn->wanted != NULL ? "LOCK WAIT " : "",
                  (unsigned long long)txn->table_lock_count + txn->row_lock_count +
                      txn->range_lock_count,
                  (unsigned long long)txn->lock_bytes, (unsigned long long)txn->row_lock_count);
    if (txn->rows_written > 0)
        buffer_printf(out, ", undo log entries %llu", (unsigned long long)txn->rows_written);
    buffer_append_byte(out, '\n');
    if (txn->values != NULL) put_session(out, txn->values);
    if (txn->wanted != NULL) put_wait(out, txn->wanted);
}

static void put_transactions(struct buffer *out, const struct lock_survey *survey) {
    uint32_t snapshot_count = 0;
    bool is_cut = false;
    put_heading(out, "TRANSACTIONS");
    buffer_printf(out, "LIST OF TRANSACTIONS FOR EACH SESSION:\n");
    for (uint32_t i = 0; i < survey->txn_count; i++) {
        const struct surveyed_txn *txn = survey->txns[i];
        if (!txn->is_shown) continue;
        snapshot_count +=
            txn->values != NULL && transaction_has(txn->values, TRANSACTION_HAS_SNAPSHOT);
        is_cut = out->size >= TEXT_BYTES_MAX;
        if (!is_cut) put_txn(out, txn, survey->session->server->wall_us);
    }
    if (is_cut) buffer_printf(out, "... truncated...\n");
    put_heading(out, "ROW OPERATIONS");
    buffer_printf(out, "%u read views open inside InnoDB\n", snapshot_count);
}

enum status engine_status_text(struct session *session, struct slice *text_out) {
    struct buffer out = buffer_of(session->frame->arena);
    struct deadlock *deadlocks;
    uint32_t deadlock_count;
    enum status status = deadlocks_collect(session, 1, &deadlocks, &deadlock_count);
    if (status != STATUS_OK) return status;
    buffer_printf(&out, "\n=====================================\n");
    put_time(&out, session->server->wall_us);
    buffer_printf(&out, " INNODB MONITOR OUTPUT\n=====================================\n");
    if (deadlock_count > 0) put_deadlock(session, &out, &deadlocks[0]);
    struct lock_survey survey;
    status = lock_survey_take(session, &survey);
    if (status == STATUS_OK) put_transactions(&out, &survey);
    lock_survey_close(&survey);
    buffer_printf(&out, "----------------------------\nEND OF INNODB MONITOR OUTPUT\n"
                        "============================\n");
    /* A statement may have ill-formed bytes, which become '?'. */
    (void)!charset_convert(CHARSET_UTF8MB4, CHARSET_UTF8MB3, buffer_slice(&out), out.arena,
                           text_out);
    return status;
}
