/* event_run.c: ensures that each run of an event happens on at most one SQL daemon.
 *
 * mysql.event_run has a row for each event, with the latest due time that was claimed. A daemon
 * claims a run by raising that time in a transaction, so the row lock and the commit choose one
 * winner. There is no lease and no leader, so nothing has to be renewed or fenced, and no message
 * is sent while no event is due. This file also accesses mysql.event_attempt.
 *
 *   (EVENT-RUN-1) The stored due time only rises. A daemon that tries the same time or an earlier
 *       one, for example because its clock is slow, finds that the run was claimed.
 *   (EVENT-RUN-2) A run is claimed before it begins. As in MySQL, a run that dies with its daemon
 *       is not repeated. Any daemon may claim the next one.
 *   (EVENT-RUN-3) Each claim has a random token. If the reply to its commit is lost, the daemon
 *       tries again and recognises its own row by that token.
 */
#include "base/grow.h"
#include "cluster/read.h"
#include "cluster/table.h"
#include "cluster/topology.h"
#include "cluster/transaction.h"
#include "cluster/txn_options.h"
#include "cluster/write.h"
#include "row/type/temporal.h"
#include "sql/catalog/event.h"
#include "sql/catalog/system_table.h"

#define LOCK_WAIT_MS 10000

const struct table *event_run_table(const struct schema *schema) {
    return system_table_find(schema, SYSTEM_EVENT_RUN);
}

/* ---- rows ---- */

static struct value utc_datetime(int64_t epoch_s) { return event_time(NULL, epoch_s); }

static struct slice row_of_values(const struct event_runs *runs, const struct value *values) {
    struct buffer bytes = buffer_of(runs->arena);
    struct slice row;
    enum status status = row_encode(runs->table->layout, values, &bytes, &row);
    /* The values fit their columns as long as the times are before the year 10000. */
    CHECK(status == STATUS_OK);
    return row;
}

static struct slice row_of(const struct event_runs *runs, const struct event_run *run) {
    const struct value values[RUN_COLUMN_COUNT] = {
        [RUN_EVENT] = value_of_uint(run->event),
        [RUN_DUE] = utc_datetime(run->due_s),
        [RUN_STARTED] = utc_datetime(run->started_s),
        [RUN_DAEMON] = value_of_uint(run->incarnation),
        [RUN_TOKEN] = value_of_uint(run->token),
    };
    return row_of_values(runs, values);
}

static struct event_run run_of(const struct event_runs *runs, struct slice row) {
    struct value values[RUN_COLUMN_COUNT];
    row_values(runs->table->layout, row, runs->arena, values);
    return (struct event_run){.event = values[RUN_EVENT].u,
                              .due_s = temporal_to_epoch_us(values[RUN_DUE].i) / US_PER_SECOND,
                              .started_s =
                                  temporal_to_epoch_us(values[RUN_STARTED].i) / US_PER_SECOND,
                              .incarnation = (uint32_t)values[RUN_DAEMON].u,
                              .token = values[RUN_TOKEN].u};
}

/* ---- reading ---- */

/* Reads one event's row into the arena. Returns END if there is none. */
static enum status find_row(const struct event_runs *runs, struct txn *txn, uint64_t event,
                            enum lock_mode lock_mode, struct slice *row_out) {
    const struct value id = value_of_uint(event);
    struct buffer key = buffer_of(runs->arena), positions = buffer_of(runs->arena);
    enum status status = key_of_values(runs->table->index_keys[0], &id, 1, &key);
    if (status != STATUS_OK) return status;
    scan_add_point(&positions, buffer_slice(&key));
    const struct scan_spec spec = {.table = runs->table,
                                   .position_kind = POSITION_POINTS,
                                   .positions = buffer_slice(&positions),
                                   .position_count = 1,
                                   .lock_mode = lock_mode};
    struct scan *scan;
    struct scan_batch batch;
    status = scan_open(txn, &spec, runs->arena, &scan);
    if (status != STATUS_OK) return status;
    status = scan_next(scan, &batch);
    if (status == STATUS_OK) *row_out = arena_copy(runs->arena, batch.rows[0].bytes);
    scan_close(scan);
    return status;
}

static struct txn *begin(const struct event_runs *runs) {
    const struct txn_options options = {.isolation = ISOLATION_READ_COMMITTED,
                                        .lock_wait_ms = LOCK_WAIT_MS};
    struct txn *txn = txn_open(runs->cluster, runs->waiter, &options);
    txn_begin_statement(txn);
    return txn;
}

enum status event_run_read(const struct event_runs *runs, struct txn *txn, uint64_t event,
                           struct event_run *last_out) {
    struct slice row;
    const enum status status = find_row(runs, txn, event, LOCK_NONE, &row);
    if (status == STATUS_OK) *last_out = run_of(runs, row);
    return status == STATUS_END ? STATUS_NOT_FOUND : status;
}

enum status event_run_last(const struct event_runs *runs, uint64_t event,
                           struct event_run *last_out) {
    struct txn *txn = begin(runs);
    uint64_t floor;
    const enum status status = event_run_read(runs, txn, event, last_out);
    txn_rollback(txn, &floor);
    return status;
}

struct row_list {
    struct slice *items; /* The array is allocated in the arena. */
    uint32_t count, capacity;
};

static enum status read_range(const struct event_runs *runs, struct txn *txn,
                              const struct pack_range *range, enum lock_mode lock_mode,
                              struct row_list *rows_out) {
    struct buffer positions = buffer_of(runs->arena);
    struct scan *scan;
    struct scan_batch batch;
    *rows_out = (struct row_list){0};
    scan_add_range(&positions, range);
    const struct scan_spec spec = {.table = runs->table,
                                   .position_kind = POSITION_RANGES,
                                   .positions = buffer_slice(&positions),
                                   .position_count = 1,
                                   .lock_mode = lock_mode};
    enum status status = scan_open(txn, &spec, runs->arena, &scan);
    if (status != STATUS_OK) return status;
    while ((status = scan_next(scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count; i++) {
            rows_out->items = array_grow(runs->arena, rows_out->items, rows_out->count,
                                         &rows_out->capacity, sizeof *rows_out->items);
            rows_out->items[rows_out->count++] = arena_copy(runs->arena, batch.rows[i].bytes);
        }
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

enum status event_run_all(const struct event_runs *runs, struct event_run **items_out,
                          uint32_t *count_out) {
    const struct pack_range all = {.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE};
    struct txn *txn = begin(runs);
    struct row_list rows;
    uint64_t floor;
    enum status status = read_range(runs, txn, &all, LOCK_NONE, &rows);
    txn_rollback(txn, &floor);
    *items_out = arena_array(runs->arena, struct event_run, rows.count + 1);
    *count_out = rows.count;
    for (uint32_t i = 0; i < rows.count; i++) (*items_out)[i] = run_of(runs, rows.items[i]);
    return status;
}

/* ---- claiming runs ---- */

static enum status write_row(const struct event_runs *runs, struct txn *txn,
                             const struct row_write *write) {
    const struct write_spec spec = {.table = runs->table, .writes = write, .count = 1};
    txn_begin_statement(txn);
    return txn_write(txn, &spec, runs->arena);
}

static enum status raise_row(const struct event_runs *runs, struct txn *txn,
                             const struct event_run *wanted, struct event_run *last_out) {
    struct slice old;
    enum status status = find_row(runs, txn, wanted->event, LOCK_EXCLUSIVE, &old);
    if (status == STATUS_END) {
        const struct row_write insert = {.kind = ROW_INSERT, .row = row_of(runs, wanted)};
        return write_row(runs, txn, &insert);
    }
    if (status != STATUS_OK) return status;
    *last_out = run_of(runs, old);
    /* The row has our token, so an earlier try of this claim has committed although its reply was
     * lost (EVENT-RUN-3). */
    if (last_out->token == wanted->token) return STATUS_OK;
    /* Another daemon has claimed this run or a later one (EVENT-RUN-1). */
    if (last_out->due_s >= wanted->due_s) return STATUS_BUSY;
    const struct row_write update = {
        .kind = ROW_UPDATE, .row = row_of(runs, wanted), .old_row = old};
    return write_row(runs, txn, &update);
}

enum status event_run_claim(const struct event_runs *runs, const struct event_run *wanted,
                            struct event_run *last_out) {
    struct txn *txn = begin(runs);
    uint64_t floor;
    *last_out = (struct event_run){0};
    enum status status = raise_row(runs, txn, wanted, last_out);
    if (status == STATUS_OK) return txn_commit(txn, &floor);
    txn_rollback(txn, &floor);
    /* A duplicate key means that another daemon has just inserted the row for the event's first
     * run. The caller retries after LOCK_TIMEOUT, and then finds that row. */
    return status == STATUS_DUPLICATE ? STATUS_LOCK_TIMEOUT : status;
}

enum status event_run_forget(const struct event_runs *runs, uint64_t event) {
    struct txn *txn = begin(runs);
    struct slice old;
    uint64_t floor;
    enum status status = find_row(runs, txn, event, LOCK_EXCLUSIVE, &old);
    if (status == STATUS_OK) {
        const struct row_write delete = {.kind = ROW_DELETE, .old_row = old};
        status = write_row(runs, txn, &delete);
    }
    if (status == STATUS_OK) return txn_commit(txn, &floor);
    txn_rollback(txn, &floor);
    return status == STATUS_END ? STATUS_OK : status;
}

/* ---- attempts ---- */

static struct slice attempt_row(const struct event_runs *runs,
                                const struct event_attempt *attempt) {
    const struct value values[ATTEMPT_COLUMN_COUNT] = {
        [ATTEMPT_EVENT] = value_of_uint(attempt->event),
        [ATTEMPT_TOKEN] = value_of_uint(attempt->token),
        [ATTEMPT_DAEMON] = value_of_uint(attempt->incarnation),
        [ATTEMPT_DIED] = value_of_uint(attempt->has_died),
    };
    return row_of_values(runs, values);
}

/* Decodes a row of mysql.event_attempt. A SQL daemon cannot record its own death, so has_died is
 * also derived from the cluster's configuration. */
static struct event_attempt attempt_of(const struct event_runs *runs, struct slice row) {
    struct value values[ATTEMPT_COLUMN_COUNT];
    row_values(runs->table->layout, row, runs->arena, values);
    uint32_t incarnation = (uint32_t)values[ATTEMPT_DAEMON].u;
    return (struct event_attempt){.event = values[ATTEMPT_EVENT].u,
                                  .token = values[ATTEMPT_TOKEN].u,
                                  .incarnation = incarnation,
                                  .has_died =
                                      values[ATTEMPT_DIED].u != 0 ||
                                      cluster_incarnation_is_over(runs->cluster, incarnation)};
}

/* Reads an event's rows in mysql.event_attempt. There are few, because only a run that is under way
 * or whose daemon died has a row. */
static enum status read_attempts(const struct event_runs *runs, struct txn *txn, uint64_t event,
                                 enum lock_mode lock_mode, struct row_list *rows_out) {
    const struct value id = value_of_uint(event);
    struct buffer key = buffer_of(runs->arena);
    *rows_out = (struct row_list){0};
    enum status status = key_of_values(runs->table->index_keys[0], &id, 1, &key);
    if (status != STATUS_OK) return status;
    const struct pack_range range = {RANGE_UPPER_PREFIX, buffer_slice(&key), buffer_slice(&key)};
    return read_range(runs, txn, &range, lock_mode, rows_out);
}

static enum status finish(struct txn *txn, enum status status) {
    uint64_t floor;
    if (status == STATUS_OK) return txn_commit(txn, &floor);
    txn_rollback(txn, &floor);
    return status;
}

enum status event_attempt_deaths(const struct event_runs *runs, uint64_t event,
                                 uint32_t *count_out) {
    struct txn *txn = begin(runs);
    struct row_list rows;
    enum status status = finish(txn, read_attempts(runs, txn, event, LOCK_NONE, &rows));
    uint32_t *dead = arena_array(runs->arena, uint32_t, rows.count + 1), count = 0;
    for (uint32_t i = 0; i < rows.count; i++) {
        const struct event_attempt attempt = attempt_of(runs, rows.items[i]);
        uint32_t place = 0;
        while (place < count && dead[place] != attempt.incarnation) place++;
        if (attempt.has_died && place == count) dead[count++] = attempt.incarnation;
    }
    *count_out = count;
    return status;
}

enum status event_attempt_begin(const struct event_runs *runs,
                                const struct event_attempt *attempt) {
    struct txn *txn = begin(runs);
    const struct row_write insert = {.kind = ROW_INSERT, .row = attempt_row(runs, attempt)};
    enum status status = finish(txn, write_row(runs, txn, &insert));
    /* A duplicate key means that an earlier try of this insert has committed. */
    return status == STATUS_DUPLICATE ? STATUS_OK : status;
}

enum status event_attempt_end(const struct event_runs *runs, const struct event_attempt *attempt) {
    struct txn *txn = begin(runs);
    struct row_list rows;
    enum status status = read_attempts(runs, txn, attempt->event, LOCK_EXCLUSIVE, &rows);
    for (uint32_t i = 0; i < rows.count && status == STATUS_OK; i++) {
        const struct event_attempt found = attempt_of(runs, rows.items[i]);
        bool is_own = found.token == attempt->token;
        struct row_write write = {.kind = ROW_DELETE, .old_row = rows.items[i]};
        if (attempt->has_died) {
            write.kind = ROW_UPDATE;
            write.row = attempt_row(runs, attempt);
        }
        if (is_own || (found.has_died && !attempt->has_died)) status = write_row(runs, txn, &write);
    }
    return finish(txn, status);
}
