/* replica_state.c: reads and writes the entries of mysql.replica_state.
 *
 * A set of applied GTIDs is stored as
 *
 *   | u8 format | varint size | executed | purged |      both in the binary form of gtid.h
 */
#include "sql/catalog/replica_state.h"

#include "base/format_level.h"
#include "cluster/binlog/client.h"
#include "cluster/dictionary.h"
#include "cluster/dictionary/ddl.h"
#include "cluster/read.h"
#include "cluster/table.h"
#include "cluster/transaction.h"
#include "cluster/txn_options.h"
#include "cluster/write.h"
#include "row/table/dictionary_table.h"
#include "sql/catalog/binlog.h"

#define NAME_BYTES_MAX 1024

enum { STATE_NAME, STATE_VALUE, STATE_COLUMN_COUNT };

/* ---- the table ---- */

static const struct column_type name_type = {.kind = COLUMN_VARBINARY,
                                             .flags = COLUMN_NOT_NULL,
                                             .collation = COLLATION_BINARY,
                                             .length = NAME_BYTES_MAX};
static const struct column_type value_type = {
    .kind = COLUMN_LONGBLOB, .flags = COLUMN_NOT_NULL, .collation = COLLATION_BINARY};

static const struct table *table_of(const struct session *session) {
    return schema_table(session->schema, SYSTEM_DATABASE, REPLICA_STATE_TABLE_NAME);
}

static enum status create_table(struct session *session) {
    const struct column_definition columns[STATE_COLUMN_COUNT] = {
        {.name = SLICE_LITERAL("name"), .type = name_type},
        {.name = SLICE_LITERAL("value"), .type = value_type}};
    const struct index_part part = {.column = STATE_NAME};
    const struct index_definition primary = {
        .name = SLICE_LITERAL("PRIMARY"), .kind = INDEX_PRIMARY, .part_count = 1, .parts = &part};
    const struct table_definition definition = {
        .database = SYSTEM_DATABASE,
        .name = REPLICA_STATE_TABLE_NAME,
        .comment = SLICE_LITERAL("The progress of replication"),
        .collation = COLLATION_DEFAULT,
        .collation_weights_version = COLLATION_WEIGHTS_VERSION,
        .column_count = STATE_COLUMN_COUNT,
        .index_count = 1,
        .partition_part_count = 1,
        .columns = columns,
        .indexes = &primary};
    const struct ddl_change change = {.kind = DDL_CREATE_TABLE,
                                      .database = SYSTEM_DATABASE,
                                      .name = definition.name,
                                      .definition = &definition,
                                      .wait_s = session->settings->table_lock_wait_s};
    return cluster_ddl(session_cluster(session), session->waiter, &change);
}

enum status replica_state_create(struct session *session) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    if (table_of(session) != NULL) return STATUS_OK;
    enum status status = binlog_begin_following(session, DATA_IS_UNKNOWN);
    if (status != STATUS_OK) return status;
    status = create_table(session);
    session_renew_schema(session);
    if (table_of(session) != NULL) return STATUS_OK;
    /* Another daemon may have created the table in a version that has not arrived here yet. */
    bool may_repeat =
        status == STATUS_OK || status == STATUS_DUPLICATE || status == STATUS_UNKNOWN_OUTCOME;
    return diagnostics_status(diagnostics, may_repeat ? STATUS_LOCK_TIMEOUT : status);
}

/* ---- entries ---- */

struct replica_state replica_state_begin(struct session *session, struct arena *arena) {
    const struct txn_options options = {.isolation = ISOLATION_READ_COMMITTED,
                                        .lock_wait_ms = session->settings->lock_wait_ms};
    struct txn *txn = txn_open(session_cluster(session), session->waiter, &options);
    txn_begin_statement(txn);
    return (struct replica_state){session, txn, arena};
}

enum status replica_state_end(const struct replica_state *state, enum status status) {
    uint64_t floor;
    if (status == STATUS_OK) return txn_commit(state->txn, &floor);
    txn_rollback(state->txn, &floor);
    return status;
}

static enum status read_row(const struct replica_state *state, const struct table *table,
                            enum lock_mode lock_mode, struct replica_entry *entry) {
    const struct value name = value_of_binary(entry->name);
    struct buffer key = buffer_of(state->arena), positions = buffer_of(state->arena);
    enum status status = key_of_values(table->index_keys[0], &name, 1, &key);
    if (status != STATUS_OK) return status;
    scan_add_point(&positions, buffer_slice(&key));
    const struct scan_spec spec = {.table = table,
                                   .position_kind = POSITION_POINTS,
                                   .positions = buffer_slice(&positions),
                                   .position_count = 1,
                                   .lock_mode = lock_mode};
    struct scan *scan;
    struct scan_batch batch;
    status = scan_open(state->txn, &spec, state->arena, &scan);
    if (status != STATUS_OK) return status;
    status = scan_next(scan, &batch);
    if (status == STATUS_OK) {
        entry->row = arena_copy(state->arena, batch.rows[0].bytes);
        const struct value value = row_value(table->layout, entry->row, STATE_VALUE, state->arena);
        entry->value = value_slice(&value);
    }
    scan_close(scan);
    return status;
}

enum status replica_state_read(const struct replica_state *state, struct slice name,
                               enum lock_mode lock_mode, struct replica_entry *entry_out) {
    const struct table *table = table_of(state->session);
    *entry_out = (struct replica_entry){.name = name};
    if (table == NULL) return STATUS_OK;
    /* A plain read may be part of a statement that selects gtid_executed. */
    if (lock_mode != LOCK_NONE) txn_begin_statement(state->txn);
    const struct txn_outer outer = txn_enter_statement(state->txn);
    enum status status = read_row(state, table, lock_mode, entry_out);
    txn_leave_statement(state->txn, &outer);
    /* A snapshot that is older than the table sees no entry. */
    bool is_absent =
        status == STATUS_END || (status == STATUS_OLD_SNAPSHOT && lock_mode == LOCK_NONE);
    return is_absent ? STATUS_OK : status;
}

enum status replica_state_write(const struct replica_state *state, struct replica_entry *entry_io,
                                struct slice value) {
    const struct table *table = table_of(state->session);
    if (value.size == 0 && entry_io->row.size == 0) return STATUS_OK;
    if (table == NULL) return STATUS_NOT_FOUND;
    struct row_write write = {.kind = ROW_DELETE, .old_row = entry_io->row};
    if (value.size > 0) {
        const struct value values[STATE_COLUMN_COUNT] = {value_of_binary(entry_io->name),
                                                         value_of_binary(value)};
        struct buffer bytes = buffer_of(state->arena);
        enum status encoded = row_encode(table->layout, values, &bytes, &write.row);
        if (encoded != STATUS_OK) return STATUS_TOO_LARGE;
        write.kind = entry_io->row.size > 0 ? ROW_UPDATE : ROW_INSERT;
    }
    const struct write_spec spec = {.table = table, .writes = &write, .count = 1};
    txn_await_sync(state->txn); /* The applier would go on after a lost batch (D5). */
    txn_begin_statement(state->txn);
    enum status status = txn_write(state->txn, &spec, state->arena);
    txn_end_statement(state->txn);
    entry_io->row = write.row;
    entry_io->value = value;
    return status == STATUS_DUPLICATE ? STATUS_LOCK_TIMEOUT : status;
}

enum status replica_state_put(const struct replica_state *state, struct slice name,
                              struct slice value) {
    struct replica_entry entry;
    enum status status = replica_state_read(state, name, LOCK_EXCLUSIVE, &entry);
    return status == STATUS_OK ? replica_state_write(state, &entry, value) : status;
}

/* ---- the dictionary's history ---- */

struct history_search {
    struct slice tag;
    uint64_t first_id, first_version;
    bool is_found;
};

static void search_row(struct history_search *search, const struct table *table, struct slice row,
                       struct arena *arena) {
    struct value values[HISTORY_COLUMN_COUNT];
    row_values(table->layout, row, arena, values);
    struct slice text = value_slice(&values[HISTORY_STATEMENT]);
    search->is_found |= slice_has_prefix(text, search->tag);
    search->first_id = MIN(search->first_id, values[HISTORY_ID].u);
    search->first_version = MIN(search->first_version, values[HISTORY_VERSION].u);
}

enum status replica_state_find_statement(const struct replica_state *state, struct slice tag,
                                         uint32_t since) {
    const struct table *table =
        schema_table(state->session->schema, SYSTEM_DATABASE, DICTIONARY_HISTORY_TABLE_NAME);
    if (table == NULL) return STATUS_END;
    struct history_search search = {tag, UINT64_MAX, UINT64_MAX, false};
    struct buffer positions = buffer_of(state->arena);
    scan_add_range(&positions, &(struct pack_range){.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE});
    const struct scan_spec spec = {.table = table,
                                   .position_kind = POSITION_RANGES,
                                   .positions = buffer_slice(&positions),
                                   .position_count = 1};
    struct scan *scan;
    struct scan_batch batch;
    txn_begin_statement(state->txn);
    enum status status = scan_open(state->txn, &spec, state->arena, &scan);
    if (status != STATUS_OK) return status;
    while ((status = scan_next(scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count; i++)
            search_row(&search, table, batch.rows[i].bytes, state->arena);
    scan_close(scan);
    txn_end_statement(state->txn);
    if (status != STATUS_END) return status;
    if (search.is_found) return STATUS_OK;
    bool has_lost_rows = search.first_id > 1 && search.first_id != UINT64_MAX;
    return has_lost_rows && search.first_version > since ? STATUS_END : STATUS_NOT_FOUND;
}

/* ---- sets of applied GTIDs ---- */

enum status applied_gtids_read(const struct replica_state *state, struct slice name,
                               enum lock_mode lock_mode, struct applied_gtids *gtids_out) {
    gtids_out->executed = gtids_out->purged = gtid_set_empty(state->arena);
    enum status status = replica_state_read(state, name, lock_mode, &gtids_out->entry);
    if (status != STATUS_OK) return status;
    if (gtids_out->entry.value.size == 0)
        return lock_mode == LOCK_EXCLUSIVE ? applied_gtids_write(state, gtids_out) : STATUS_OK;
    struct reader reader = reader_of(gtids_out->entry.value);
    uint8_t format = reader_u8(&reader);
    struct slice executed = reader_slice(&reader);
    if (reader.failed || format != FORMAT_LEVEL) return STATUS_CORRUPT;
    status = gtid_set_decode(executed, state->arena, &gtids_out->executed);
    if (status != STATUS_OK) return status;
    return gtid_set_decode(reader_take(&reader, reader_left(&reader)), state->arena,
                           &gtids_out->purged);
}

enum status applied_gtids_write(const struct replica_state *state, struct applied_gtids *gtids) {
    struct buffer executed = buffer_of(state->arena), value = buffer_of(state->arena);
    uint8_t head[11] = {FORMAT_LEVEL};
    gtid_set_encode(&gtids->executed, &executed);
    buffer_append(&value, slice_of(head, (size_t)(varint_write(head + 1, executed.size) - head)));
    buffer_append(&value, buffer_slice(&executed));
    gtid_set_encode(&gtids->purged, &value);
    return replica_state_write(state, &gtids->entry, buffer_slice(&value));
}

static enum status report(struct session *session, enum status status) {
    if (status == STATUS_UNKNOWN_OUTCOME) session_doubt(session);
    return status == STATUS_OK ? status : diagnostics_status(session->frame->diagnostics, status);
}

enum status foreign_gtids_read(struct session *session, struct txn *txn,
                               struct gtid_set *executed_out, struct gtid_set *purged_out) {
    struct arena *arena = session->frame->arena;
    const struct replica_state state = txn == NULL ? replica_state_begin(session, arena)
                                                   : (struct replica_state){session, txn, arena};
    struct applied_gtids gtids;
    enum status status = applied_gtids_read(&state, FOREIGN_GTIDS_NAME, LOCK_NONE, &gtids);
    if (txn == NULL) status = replica_state_end(&state, status);
    *executed_out = gtids.executed;
    *purged_out = gtids.purged;
    return report(session, status);
}

enum status foreign_gtids_reset(struct session *session) {
    enum status status = binlog_end_following(session);
    if (status != STATUS_OK) return status;
    const struct replica_state state = replica_state_begin(session, session->frame->arena);
    status = replica_state_put(&state, FOREIGN_GTIDS_NAME, SLICE_EMPTY);
    return report(session, replica_state_end(&state, status));
}

struct gtid_source own_gtid_source(struct session *session) {
    const struct binlog_state *binlog = cluster_binlog(session_cluster(session));
    struct server_identity identity;
    if (binlog != NULL) return gtid_source_of(binlog->uuid);
    return cluster_server_identity(session_cluster(session), &identity)
               ? gtid_source_of(identity.uuid)
               : (struct gtid_source){0};
}
