/* relay.c: splits batches into transactions, and joins those that take two commits (relay.h). */
#include "binlog/stream/relay.h"

#include "base/grow.h"

void relay_open(struct relay *relay, struct stream_schema *schema, struct arena *txn_arena) {
    *relay = (struct relay){.schema = schema, .txn_arena = txn_arena};
    arena_open(&relay->relay_arena, txn_arena->source, 0);
    relay->statement = relay->branch = buffer_of(&relay->relay_arena);
}

void relay_close(struct relay *relay) { arena_close(&relay->relay_arena); }

static void txns_clear(struct relay *relay) {
    relay->txns = NULL;
    relay->txn_count = relay->txn_capacity = 0;
}

static void txns_add(struct relay *relay, const struct render_txn *txn) {
    relay->txns = array_grow(relay->txn_arena, relay->txns, relay->txn_count, &relay->txn_capacity,
                             sizeof *txn);
    relay->txns[relay->txn_count++] = *txn;
}

/* ---- statements ---- */

static struct stream_statement *statement_take(struct relay *relay) {
    struct stream_statement *statement = arena_new(relay->txn_arena, struct stream_statement);
    const enum status status = stream_statement_decode(
        arena_copy(relay->txn_arena, buffer_slice(&relay->statement)), statement);
    CHECK(status == STATUS_OK); /* The same bytes were decoded before they were held. */
    relay->statement.size = 0;
    return statement;
}

/* RELAY-1 */
static void statement_release(struct relay *relay) {
    const struct stream_statement *statement = statement_take(relay);
    txns_add(relay, &(struct render_txn){.origin.server_id = statement->origin.server_id,
                                         .statement = &statement->query});
}

static void statement_hold(struct relay *relay, const struct stream_statement *statement) {
    buffer_append(&relay->statement, statement->bytes);
    relay->statement_gtid = statement->origin.gtid;
    relay->table_id = statement->table_id;
}

void relay_statement(struct relay *relay, const struct stream_statement *statement) {
    struct render_txn txn = {.origin = statement->origin, .statement = &statement->query};
    txn.origin.precedes_rows = false;
    txns_clear(relay);
    if (relay->statement.size > 0) statement_release(relay);
    if (statement->origin.precedes_rows && statement->origin.gtid.number != 0)
        statement_hold(relay, statement);
    else
        txns_add(relay, &txn);
}

/* ---- rows ---- */

static bool changes_held_table(const struct relay *relay, const struct render_txn *txn) {
    if (txn->source != NULL) return map_find(&txn->source->tables, relay->table_id) != NULL;
    const struct stream_table *table = stream_schema_find_defined(relay->schema, relay->table_id);
    for (size_t i = 0; table != NULL && i < txn->change_count; i++)
        if (txn->changes[i].table == table->rendered) return true;
    return false;
}

static void rows_add(struct relay *relay, struct render_txn *txn) {
    if (relay->statement.size > 0 && gtid_equal(&relay->statement_gtid, &txn->origin.gtid)) {
        txn->statement = &statement_take(relay)->query;
        txn->origin.precedes_rows = true;
    }
    if (relay->statement.size > 0 && changes_held_table(relay, txn)) statement_release(relay);
    txns_add(relay, txn);
}

/* Gives the transaction the journal's writes of one step, which begin at *at_io. */
static void writes_take(const struct relay *relay, const struct decoded_journal *journal,
                        uint32_t step, uint32_t *at_io, struct render_txn *txn) {
    uint32_t end = *at_io;
    while (end < journal->write_count && journal->writes[end].step == step) end++;
    struct render_change *list = arena_array(relay->txn_arena, struct render_change, end - *at_io);
    for (; *at_io < end; ++*at_io) {
        const struct journal_write *write = &journal->writes[*at_io];
        struct stream_table *table = stream_schema_find_defined(relay->schema, write->table_id);
        if (table == NULL) continue;
        list[txn->change_count++] = (struct render_change){
            .table = changes_render_table(table), .before = write->before, .after = write->after};
    }
    txn->changes = list;
    txn->keeps_order = true;
}

void relay_rows(struct relay *relay, const struct annotated *annotated,
                const struct changes *changes) {
    const struct decoded_journal *journal = &annotated->journal;
    txns_clear(relay);
    if (journal->steps[0].branch.size > 0) {
        relay->branch.size = 0;
        buffer_append(&relay->branch, journal->steps[0].branch);
        relay->branch_origin = journal->steps[0].origin;
        return;
    }
    for (uint32_t step = 0, at = 0; step < journal->step_count; step++) {
        struct render_txn txn = {.origin = journal->steps[step].origin,
                                 .session_state = journal->steps[step].session_state};
        if (journal->write_count > 0) {
            writes_take(relay, journal, step, &at, &txn);
        } else if (step == 0) { /* JOURNAL-1 */
            txn.changes = changes->list;
            txn.change_count = changes->count;
            txn.source = changes->source;
        }
        if (relay->branch.size > 0 &&
            slice_equal(annotated->branch, buffer_slice(&relay->branch))) {
            txn.origin = relay->branch_origin;
            relay->branch.size = 0;
        }
        rows_add(relay, &txn);
    }
}

/* ---- checkpoints ---- */

void relay_save(const struct relay *relay, struct buffer *out) {
    buffer_append_sized(out, buffer_slice(&relay->branch));
    binlog_origin_encode(&relay->branch_origin, out);
    buffer_append_sized(out, buffer_slice(&relay->statement));
    buffer_append_varint(out, relay->table_id);
}

void relay_load(struct relay *relay, struct reader *reader) {
    struct stream_statement statement = {0};
    buffer_append(&relay->branch, reader_slice(reader));
    relay->branch_origin = binlog_origin_decode(reader);
    const struct slice bytes = reader_slice(reader);
    if (bytes.size > 0 && stream_statement_decode(bytes, &statement) != STATUS_OK)
        reader_fail(reader);
    statement.table_id = (uint32_t)reader_varint(reader);
    statement_hold(relay, &statement);
}
