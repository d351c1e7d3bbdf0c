/* catalog/event_run.c: how does an event run once, when every SQL daemon knows that it is due?
 *
 * mysql.event_run has a row for each event: the last moment for which somebody ran it. To take a
 * run is to raise that moment to its own, in a transaction; the row's lock and the commit decide.
 *
 *   (EVENT-RUN-1) Moments only rise. Whoever comes later with the same one, or an earlier one, for
 *       its clock is behind or the commit's answer was lost to another, finds that it was taken.
 *   (EVENT-RUN-2) A run is taken before it begins. What a daemon has taken and not finished when it
 *       dies is not done again, as with MySQL; the next one is somebody else's.
 *   (EVENT-RUN-3) An attempt has a token: when the answer to its COMMIT is lost, it asks again and
 *       recognises its own row.
 *
 * No lease and no leader: nothing has to be renewed, handed over or fenced, and there is no message
 * while nothing is due. See NOTES: Events.
 */
#include "base/grow.h"
#include "row/temporal.h"
#include "row/text/collation.h"
#include "sql/catalog/event.h"

#define RUN_TABLE    SLICE_LITERAL("event_run")
#define LOCK_WAIT_MS 10000

enum { COLUMN_EVENT, COLUMN_DUE, COLUMN_STARTED, COLUMN_DAEMON, COLUMN_TOKEN, RUN_COLUMN_COUNT };

/* ---- the table ---- */

const struct table *event_run_table(const struct schema *schema) {
    const struct table *table = schema_table(schema, SYSTEM_DATABASE, RUN_TABLE);
    bool is_ours = table != NULL && table->definition->column_count == RUN_COLUMN_COUNT;
    return is_ours ? table : NULL;
}

static struct table_definition *definition_of(struct arena *arena) {
    static const char *const names[] = {"event", "due", "started", "daemon", "token"};
    struct table_definition *definition = arena_new(arena, struct table_definition);
    struct column_definition *columns =
        arena_array(arena, struct column_definition, RUN_COLUMN_COUNT);
    struct index_definition *primary = arena_new(arena, struct index_definition);
    struct index_part *part = arena_new(arena, struct index_part);
    for (uint32_t i = 0; i < RUN_COLUMN_COUNT; i++)
        columns[i] = (struct column_definition){
            .name = slice_of_text(names[i]),
            .type = column_type_bigint(COLUMN_NOT_NULL | COLUMN_UNSIGNED)};
    columns[COLUMN_DUE].type.kind = columns[COLUMN_STARTED].type.kind = COLUMN_DATETIME; /* UTC */
    columns[COLUMN_DUE].type.flags = columns[COLUMN_STARTED].type.flags = COLUMN_NOT_NULL;
    *part = (struct index_part){.column = COLUMN_EVENT};
    *primary = (struct index_definition){
        .name = SLICE_LITERAL("PRIMARY"), .kind = INDEX_PRIMARY, .part_count = 1, .parts = part};
    *definition = (struct table_definition){
        .database = SYSTEM_DATABASE,
        .name = RUN_TABLE,
        .comment = SLICE_LITERAL("Which moments of events were taken, and by whom"),
        .collation = COLLATION_DEFAULT,
        .collation_weights_version = COLLATION_WEIGHTS_VERSION,
        .column_count = RUN_COLUMN_COUNT,
        .index_count = 1,
        .partition_part_count = 1,
        .columns = columns,
        .indexes = primary};
    return definition;
}

enum status event_run_make_table(struct session *session) {
    if (event_run_table(session->schema) != NULL) return STATUS_OK;
    struct table_definition *definition = definition_of(session->frame->arena);
    definition->created_epoch_s = session->server->wall_us / 1000000;
    struct ddl_change change = {.kind = DDL_CREATE_TABLE,
                                .database = definition->database,
                                .name = definition->name,
                                .definition = definition};
    change.is_for_server = 1;
    enum status status = dictionary_change(session, &change);
    return status == STATUS_DUPLICATE ? STATUS_OK : status;
}

/* ---- rows ---- */

static struct value moment(int64_t epoch_s) { return event_time(NULL, epoch_s); }

static struct slice row_of(const struct event_runs *runs, const struct event_run *run) {
    const struct value values[RUN_COLUMN_COUNT] = {
        [COLUMN_EVENT] = value_of_uint(run->event),
        [COLUMN_DUE] = moment(run->due_s),
        [COLUMN_STARTED] = moment(run->started_s),
        [COLUMN_DAEMON] = value_of_uint(run->incarnation),
        [COLUMN_TOKEN] = value_of_uint(run->token),
    };
    struct buffer bytes = buffer_of(runs->arena);
    struct slice row;
    enum status status = row_encode(runs->table->layout, values, &bytes, &row);
    CHECK(status == STATUS_OK); /* until the year 9999 */
    return row;
}

static struct event_run run_of(const struct event_runs *runs, struct slice row) {
    struct value values[RUN_COLUMN_COUNT];
    row_values(runs->table->layout, row, runs->arena, values);
    return (struct event_run){.event = values[COLUMN_EVENT].u,
                              .due_s = temporal_to_epoch_us(values[COLUMN_DUE].i) / US_PER_SECOND,
                              .started_s =
                                  temporal_to_epoch_us(values[COLUMN_STARTED].i) / US_PER_SECOND,
                              .incarnation = (uint32_t)values[COLUMN_DAEMON].u,
                              .token = values[COLUMN_TOKEN].u};
}

/* ---- reading ---- */

/* One row by its key, or none: END. It is in the arena. */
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

enum status event_run_last(const struct event_runs *runs, uint64_t event,
                           struct event_run *last_out) {
    struct txn *txn = begin(runs);
    struct slice row;
    uint64_t floor;
    enum status status = find_row(runs, txn, event, LOCK_NONE, &row);
    if (status == STATUS_OK) *last_out = run_of(runs, row);
    txn_rollback(txn, &floor);
    return status == STATUS_END ? STATUS_NOT_FOUND : status;
}

static enum status read_all(const struct event_runs *runs, struct scan *scan,
                            struct event_run **items_out, uint32_t *count_out) {
    struct scan_batch batch;
    uint32_t capacity = 0;
    enum status status;
    while ((status = scan_next(scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count; i++) {
            *items_out =
                array_grow(runs->arena, *items_out, *count_out, &capacity, sizeof **items_out);
            (*items_out)[(*count_out)++] = run_of(runs, batch.rows[i].bytes);
        }
    return status == STATUS_END ? STATUS_OK : status;
}

enum status event_run_all(const struct event_runs *runs, struct event_run **items_out,
                          uint32_t *count_out) {
    struct buffer range = buffer_of(runs->arena);
    const struct pack_range all = {.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE};
    struct txn *txn = begin(runs);
    struct scan *scan;
    uint64_t floor;
    *items_out = NULL;
    *count_out = 0;
    scan_add_range(&range, &all);
    const struct scan_spec spec = {.table = runs->table,
                                   .position_kind = POSITION_RANGES,
                                   .positions = buffer_slice(&range),
                                   .position_count = 1};
    enum status status = scan_open(txn, &spec, runs->arena, &scan);
    if (status == STATUS_OK) {
        status = read_all(runs, scan, items_out, count_out);
        scan_close(scan);
    }
    txn_rollback(txn, &floor);
    return status;
}

/* ---- taking ---- */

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
    if (last_out->token == wanted->token) return STATUS_OK;   /* EVENT-RUN-3 */
    if (last_out->due_s >= wanted->due_s) return STATUS_BUSY; /* EVENT-RUN-1 */
    const struct row_write update = {
        .kind = ROW_UPDATE, .row = row_of(runs, wanted), .old_row = old};
    return write_row(runs, txn, &update);
}

enum status event_run_take(const struct event_runs *runs, const struct event_run *wanted,
                           struct event_run *last_out) {
    struct txn *txn = begin(runs);
    uint64_t floor;
    *last_out = (struct event_run){0};
    enum status status = raise_row(runs, txn, wanted, last_out);
    if (status == STATUS_OK) return txn_commit(txn, &floor);
    txn_rollback(txn, &floor);
    return status == STATUS_DUPLICATE ? STATUS_LOCK_TIMEOUT : status; /* another has just begun */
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
