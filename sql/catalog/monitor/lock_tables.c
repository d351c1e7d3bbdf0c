/* lock_tables.c: the virtual tables of transactions and row locks.
 *
 * They are information_schema.innodb_trx, data_locks and data_lock_waits of performance_schema, and
 * tessera.lock_waits. Each read of a table takes its own survey (lock_survey.h).
 */
#include "sql/catalog/monitor/lock_survey.h"

#include "row/format/branch_name.h"

#define ROW_WORK 1024 /* The cost of one row, for waiter_count. */

static enum status rows_of_survey(struct info_row *row,
                                  enum status (*emit_all)(struct info_row *,
                                                          struct lock_survey *)) {
    struct lock_survey survey;
    enum status status = lock_survey_take(row->session, &survey);
    if (status == STATUS_OK) status = emit_all(row, &survey);
    lock_survey_close(&survey);
    return status;
}

static enum status row_end(struct info_row *row) {
    waiter_count(row->session->waiter, ROW_WORK);
    return waiter_must_stop(row->session->waiter) ? STATUS_CANCELLED : info_emit(row);
}

static void add_lock_id(struct info_row *row, const struct surveyed_lock *lock) {
    info_literal(row, arena_printf(row->arena, "%llu:%016llx", (unsigned long long)lock->txn->id,
                                   (unsigned long long)lock->reported.lock_id));
}

static void add_mode(struct info_row *row, const struct surveyed_lock *lock) {
    info_literal(row, lock_mode_name((enum lock_mode)lock->reported.mode,
                                     (enum lock_extent)lock->reported.extent));
}

static void add_status(struct info_row *row, const struct surveyed_lock *lock) {
    info_literal(row, lock->reported.is_waiting ? "WAITING" : "GRANTED");
}

/* Adds the names of the database, table, partition, subpartition and index. */
static void add_place(struct info_row *row, const struct surveyed_lock *lock) {
    const struct lock_place *place = lock->place;
    const bool is_table = lock->reported.extent == LOCK_EXTENT_TABLE;
    const struct slice names[] = {
        place->database, place->table, place->partition, place->subpartition,
        is_table ? SLICE_EMPTY : lock_index_name(place, lock->reported.index_id)};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        const struct value name = session_row_text(names[i]);
        info_value(row, &name);
    }
}

static void add_text(struct info_row *row, const struct surveyed_txn *txn,
                     enum transaction_value which) {
    const struct value value = surveyed_txn_value(txn, which);
    info_text_or_null(row, sql_peer_text(&value));
}

static void add_wait_start(struct info_row *row, const struct lock_survey *survey,
                           const struct surveyed_lock *wanted) {
    info_time(row, survey->wall_us - MIN(survey->wall_us, wanted->reported.waited_us));
}

/* ---- information_schema.innodb_trx ---- */

static const char *state_name(const struct surveyed_txn *txn) {
    switch (txn->state) {
    case REPORTED_ACTIVE: return txn->wanted != NULL ? "LOCK WAIT" : "RUNNING";
    case REPORTED_PREPARED_BRANCH: return "RUNNING";
    case REPORTED_COMMITTING: return "COMMITTING";
    case REPORTED_ROLLING_BACK: return "ROLLING BACK";
    }
    UNREACHABLE();
}

/* Adds the columns from trx_isolation_level on. */
static void add_options(struct info_row *row, const struct surveyed_txn *txn) {
    const struct value *values = txn->values;
    add_text(row, txn, TRANSACTION_ISOLATION);
    if (txn->connection_id == 0) {
        info_nulls(row, 2);
    } else {
        info_int(row, transaction_has(values, TRANSACTION_CHECKS_UNIQUE));
        info_int(row, transaction_has(values, TRANSACTION_CHECKS_FOREIGN_KEYS));
    }
    info_null(row);    /* trx_last_foreign_key_error */
    info_int(row, 0);  /* trx_adaptive_hash_latched */
    info_uint(row, 0); /* trx_adaptive_hash_timeout */
    const bool is_plain_read = values != NULL &&
                               transaction_has(values, TRANSACTION_IS_AUTOCOMMIT) &&
                               !transaction_has(values, TRANSACTION_IS_LOCKING);
    info_int(row, is_plain_read ||
                      (values != NULL && transaction_has(values, TRANSACTION_IS_READ_ONLY)));
    info_int(row, is_plain_read);
    info_null(row); /* trx_schedule_weight, because queues are served in order of arrival */
}

static enum status emit_txn(struct info_row *row, const struct lock_survey *survey,
                            const struct surveyed_txn *txn) {
    const uint64_t lock_count = txn->table_lock_count + txn->row_lock_count + txn->range_lock_count;
    const struct value tables_in_use = surveyed_txn_value(txn, TRANSACTION_TABLES_IN_USE);
    info_uint(row, txn->id);
    info_literal(row, state_name(txn));
    info_time(row, txn->started_wall_us);
    if (txn->wanted != NULL) {
        add_lock_id(row, txn->wanted);
        add_wait_start(row, survey, txn->wanted);
    } else {
        info_nulls(row, 2);
    }
    info_uint(row, txn->rows_written + (lock_count > 0 ? 1 : 0)); /* trx_weight (X10) */
    info_uint(row, txn->connection_id);
    add_text(row, txn, TRANSACTION_QUERY);
    info_text_or_null(row, txn->state == REPORTED_PREPARED_BRANCH ? SLICE_LITERAL("XA PREPARED")
                                                                  : SLICE_EMPTY);
    info_uint(row, session_row_number(&tables_in_use));
    info_uint(row, txn->table_lock_count);
    info_uint(row, lock_count);
    info_uint(row, txn->lock_bytes);
    info_uint(row, txn->row_lock_count);
    info_uint(row, txn->rows_written);
    info_uint(row, 0); /* trx_concurrency_tickets */
    add_options(row, txn);
    return row_end(row);
}

static enum status emit_txns(struct info_row *row, struct lock_survey *survey) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < survey->txn_count && status == STATUS_OK; i++)
        if (survey->txns[i]->is_shown) status = emit_txn(row, survey, survey->txns[i]);
    return status;
}

enum status info_innodb_trx(struct info_row *row) { return rows_of_survey(row, emit_txns); }

/* ---- performance_schema.data_locks and data_lock_waits ---- */

/* Adds ENGINE_LOCK_ID, ENGINE_TRANSACTION_ID, THREAD_ID and EVENT_ID. */
static void add_owner(struct info_row *row, const struct surveyed_lock *lock) {
    add_lock_id(row, lock);
    info_uint(row, lock->txn->id);
    if (lock->txn->connection_id != 0)
        info_uint(row, lock->txn->connection_id);
    else
        info_null(row);
    info_null(row);
}

/* Emits a lock unless `emitted` has it. A range is locked in many shards, and a blocking lock is
 * reported with each of its waiters. */
static enum status emit_lock(struct info_row *row, const struct surveyed_lock *lock,
                             struct map *emitted) {
    const uint64_t instance = surveyed_lock_instance(lock);
    if (!lock->txn->is_shown || map_put(emitted, instance, lock->txn) != NULL) return STATUS_OK;
    info_literal(row, "INNODB");
    add_owner(row, lock);
    add_place(row, lock);
    info_uint(row, instance);
    info_literal(row, lock->reported.extent == LOCK_EXTENT_TABLE ? "TABLE" : "RECORD");
    add_mode(row, lock);
    add_status(row, lock);
    const struct value data = session_row_text(lock->reported.data);
    info_value(row, &data);
    return row_end(row);
}

static enum status emit_locks(struct info_row *row, struct lock_survey *survey) {
    const struct surveyed_locks *lists[] = {&survey->table_locks, &survey->wanted_locks,
                                            &survey->blocking_locks};
    struct lock_reports held;
    struct map emitted;
    map_open(&emitted, session_source(row->session));
    enum status status = lock_reports_collect(row->session, LOCK_REPORT_HELD, &held);
    for (size_t list = 0; list < ARRAY_COUNT(lists); list++)
        for (uint32_t i = 0; i < lists[list]->count && status == STATUS_OK; i++)
            status = emit_lock(row, lists[list]->items[i], &emitted);
    struct report_item item;
    struct surveyed_lock lock;
    for (uint16_t shard; status == STATUS_OK && lock_reports_next(&held, &item, &shard);)
        if (item.kind == REPORT_ITEM_HELD_LOCK &&
            lock_survey_resolve(survey, &item.lock, shard, &lock))
            status = emit_lock(row, &lock, &emitted);
    map_close(&emitted);
    return status;
}

enum status info_data_locks(struct info_row *row) { return rows_of_survey(row, emit_locks); }

static enum status emit_lock_waits(struct info_row *row, struct lock_survey *survey) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < survey->blocking_locks.count && status == STATUS_OK; i++) {
        const struct surveyed_lock *blocking = survey->blocking_locks.items[i];
        if (!surveyed_wait_is_shown(blocking)) continue;
        info_literal(row, "INNODB");
        add_owner(row, blocking->blocked);
        info_uint(row, surveyed_lock_instance(blocking->blocked));
        add_owner(row, blocking);
        info_uint(row, surveyed_lock_instance(blocking));
        status = row_end(row);
    }
    return status;
}

enum status info_data_lock_waits(struct info_row *row) {
    return rows_of_survey(row, emit_lock_waits);
}

/* ---- tessera.lock_waits ---- */

static void add_side(struct info_row *row, const struct surveyed_lock *lock) {
    const struct surveyed_txn *txn = lock->txn;
    info_text_or_null(row, lock->reported.data);
    add_lock_id(row, lock);
    add_mode(row, lock);
    if (lock->blocked != NULL) add_status(row, lock);
    info_uint(row, txn->id);
    info_uint(row, txn->connection_id);
    add_text(row, txn, TRANSACTION_USER);
    add_text(row, txn, TRANSACTION_QUERY);
    info_time(row, txn->started_wall_us);
    info_uint(row, txn->row_lock_count);
    info_uint(row, txn->rows_written);
}

/* Adds the blocker's XID, and the statement that ends the blocker. */
static void add_remedy(struct info_row *row, const struct surveyed_txn *txn) {
    const bool is_branch = txn->state == REPORTED_PREPARED_BRANCH;
    const struct slice xid = is_branch ? branch_name_text(txn->branch, row->arena) : SLICE_EMPTY;
    info_text_or_null(row, xid);
    if (is_branch)
        info_literal(row, arena_printf(row->arena, "XA ROLLBACK %s", arena_text(row->arena, xid)));
    else if (txn->connection_id != 0)
        info_literal(row,
                     arena_printf(row->arena, "KILL %llu", (unsigned long long)txn->connection_id));
    else
        info_null(row);
}

static enum status emit_joined_waits(struct info_row *row, struct lock_survey *survey) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < survey->blocking_locks.count && status == STATUS_OK; i++) {
        const struct surveyed_lock *blocking = survey->blocking_locks.items[i];
        const struct surveyed_lock *wanted = blocking->blocked;
        if (!surveyed_wait_is_shown(blocking)) continue;
        add_wait_start(row, survey, wanted);
        info_uint(row, wanted->reported.waited_us);
        info_uint(row, wanted->shard);
        add_place(row, wanted);
        add_side(row, wanted);
        add_side(row, blocking);
        add_remedy(row, blocking->txn);
        status = row_end(row);
    }
    return status;
}

enum status info_lock_waits(struct info_row *row) { return rows_of_survey(row, emit_joined_waits); }
