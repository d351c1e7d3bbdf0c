/* restore_rows.c: receives the bytes of a restore, and inserts the rows of one file (B2).
 *
 * The client sends the stream of backup_rows.c as it would send the file of LOAD DATA LOCAL. Each
 * chunk of rows runs as an INSERT whose rows sql/dml/stored_rows.c replaces, so that privileges,
 * table locks and schema changes apply as to any statement.
 *
 *   (RESTORE-ROWS-1) Such rows pass no trigger and no constraint. They are therefore accepted only
 *       for a table of an unfinished restore.
 *   (RESTORE-ROWS-2) As in LOAD DATA, all chunks are in one transaction, and the server reads all
 *       that the client sends before it replies (LOAD-2, LOAD-3).
 */
#include "base/hash.h"
#include "cluster/cluster.h"
#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "sql/ddl/ddl.h"
#include "sql/ddl/install.h"
#include "sql/dml/stored_rows.h"
#include "sql/query/transaction.h"
#include "sql/statement/backup.h"

#define CHUNK_ROWS  4096
#define CHUNK_BYTES (4 * MIB)

enum input_state { INPUT_UNREQUESTED, INPUT_OPEN, INPUT_ENDED };

struct restore {
    struct session *session;
    enum input_state input;
    /* A copy of the client's last packet, which itself is valid only until the fiber waits. */
    struct buffer packet;
    struct slice piece; /* The unread part of that copy. */
    uint64_t checksum;  /* Of the rows so far, in a bulk load (BACKUP-ROWS-1). */
};

/* ---- the client's bytes ---- */

/* Makes restore->piece non-empty, or returns END. */
static enum status input_fill(struct restore *restore) {
    struct result_sink *sink = restore->session->frame->sink;
    if (restore->piece.size > 0) return STATUS_OK;
    if (restore->input == INPUT_ENDED) return STATUS_END;
    if (restore->input == INPUT_UNREQUESTED) {
        if (sink->infile_open(sink, SLICE_LITERAL("rows")) != STATUS_OK)
            return diagnostics_error(restore->session->frame->diagnostics,
                                     ER_CLIENT_LOCAL_FILES_DISABLED);
        restore->input = INPUT_OPEN;
    }
    struct slice packet;
    enum status status = sink->infile_read(sink, &packet);
    if (status != STATUS_OK) return status;
    restore->packet.size = 0;
    buffer_append(&restore->packet, packet);
    restore->piece = buffer_slice(&restore->packet);
    if (packet.size > 0) return STATUS_OK;
    restore->input = INPUT_ENDED;
    return STATUS_END;
}

static struct slice input_take_some(struct restore *restore, size_t size) {
    const struct slice some = slice_part(restore->piece, 0, size);
    restore->piece = slice_part(restore->piece, some.size, restore->piece.size);
    return some;
}

/* Copies the next bytes into the frame's arena. Returns CORRUPT if there are too few. */
static enum status input_take(struct restore *restore, size_t size, struct slice *bytes_out) {
    struct frame *frame = restore->session->frame;
    if (size > ARENA_CHUNK_BYTES && !arena_has_room(frame->arena, size))
        return diagnostics_over_budget(frame->diagnostics);
    uint8_t *bytes = arena_alloc(frame->arena, size);
    for (size_t done = 0; done < size;) {
        enum status status = input_fill(restore);
        if (status != STATUS_OK) return status == STATUS_END ? STATUS_CORRUPT : status;
        const struct slice some = input_take_some(restore, size - done);
        memcpy(bytes + done, some.data, some.size);
        done += some.size;
    }
    *bytes_out = slice_of(bytes, size);
    return STATUS_OK;
}

/* RESTORE-ROWS-2 */
static void input_drain(struct restore *restore) {
    struct waiter *waiter = restore->session->waiter;
    if (restore->input != INPUT_OPEN) return;
    if (waiter->cancel == CANCEL_QUERY || waiter->cancel == CANCEL_TIMEOUT)
        waiter_clear_cancel(waiter);
    enum status status = STATUS_OK;
    while (status == STATUS_OK) {
        restore->piece = SLICE_EMPTY;
        status = input_fill(restore);
    }
    if (status != STATUS_END) restore->session->must_close = 1;
}

enum status restore_receive(struct session *session, struct slice *bytes_out) {
    struct restore restore = {.session = session, .packet = buffer_of(session->frame->arena)};
    struct buffer bytes = buffer_of(session->frame->arena);
    enum status status;
    while ((status = input_fill(&restore)) == STATUS_OK && bytes.size <= MESSAGE_BYTES_MAX)
        buffer_append(&bytes, input_take_some(&restore, restore.piece.size));
    input_drain(&restore);
    *bytes_out = buffer_slice(&bytes);
    if (status == STATUS_END) return STATUS_OK;
    return status == STATUS_OK ? install_refuse(session) : ddl_refused(session, status);
}

/* ---- rows ---- */

/* A row that is cut short or too long becomes an empty one, which no table accepts. */
static enum status chunk_read(struct restore *restore, struct stored_rows *chunk) {
    const uint32_t count_max = cluster_batch_rows(session_cluster(restore->session), CHUNK_ROWS);
    enum status status = STATUS_OK;
    chunk->earlier_count += chunk->count;
    chunk->count = 0;
    for (size_t bytes = 0;
         status == STATUS_OK && chunk->count < count_max && bytes < CHUNK_BYTES;) {
        struct slice size, row = SLICE_EMPTY;
        if ((status = input_fill(restore)) != STATUS_OK) break;
        status = input_take(restore, sizeof(uint32_t), &size);
        if (status == STATUS_OK && load_le32(size.data) > ROW_BYTES_MAX) status = STATUS_CORRUPT;
        if (status == STATUS_OK) status = input_take(restore, load_le32(size.data), &row);
        chunk->rows[chunk->count++] = row;
        bytes += row.size;
        if (chunk->bulk != NULL) restore->checksum += hash_bytes(row);
    }
    const bool is_read = status == STATUS_OK || status == STATUS_END || status == STATUS_CORRUPT;
    return is_read ? STATUS_OK : ddl_refused(restore->session, status);
}

/* Runs an INSERT for each chunk, in the frame that the caller has pushed. */
static enum status chunks_insert(struct restore *restore, const struct ast_statement *insert,
                                 struct stored_rows *chunk) {
    struct session *session = restore->session;
    const struct query query = {.ast = insert, .is_lenient = 1, .is_own = 1, .stored = chunk};
    session->frame->loads_backup = true;
    frame_take_arena(session);
    enum status status = STATUS_OK;
    while (status == STATUS_OK && restore->input != INPUT_ENDED) {
        status = chunk_read(restore, chunk);
        if (status == STATUS_OK) status = query_run(session, &query);
        if (status == STATUS_OK) status = restore_report_bulk(session, *chunk->bulk_status);
        session->frame->answer->info = SLICE_EMPTY;
        arena_reset(session->frame->arena);
    }
    return status;
}

static enum status rows_insert(struct session *session, const struct table *table,
                               struct bulk_load *bulk, struct restore_sums *sums_out) {
    struct arena *arena = session->frame->arena;
    const struct parse_input input = {.text = SLICE_LITERAL("INSERT INTO t () VALUES ()")};
    struct parse_result parsed;
    struct transaction_span span;
    enum status status = parse_statement(arena, &input, &parsed);
    if (status != STATUS_OK) return query_parse_error(session, status, &parsed.error);
    parsed.statement->insert->table = catalog_name_of(table->definition, arena);
    struct restore restore = {.session = session, .packet = buffer_of(arena)};
    enum status bulk_status = STATUS_OK;
    struct stored_rows chunk = {.rows = arena_array(arena, struct slice, CHUNK_ROWS),
                                .bulk = bulk,
                                .bulk_status = &bulk_status};
    status = transaction_span_begin(session, &span);
    if (status == STATUS_OK) {
        /* No account has privileges on the hidden table of a bulk load. */
        (void)(bulk != NULL ? frame_push_system(session) : frame_push(session));
        status = chunks_insert(&restore, parsed.statement, &chunk);
        frame_pop(session);
        input_drain(&restore);
    }
    *sums_out = (struct restore_sums){chunk.earlier_count + chunk.count, restore.checksum};
    session->frame->answer->affected_rows = sums_out->row_count;
    return transaction_span_end(session, &span, status);
}

bool restore_owns(const struct schema *schema, const struct table_definition *table) {
    return table->restore_id != 0 && schema_table_by_id(schema, table->restore_id) != NULL;
}

enum status restore_check_owner(struct session *session, const struct table *table) {
    if (restore_owns(session->schema, table->definition)) return STATUS_OK; /* RESTORE-ROWS-1 */
    return diagnostics_error_text(session->frame->diagnostics, ER_WRONG_ARGUMENTS,
                                  "The table does not belong to an unfinished restore");
}

enum status restore_rows(struct session *session, const struct table *table) {
    struct restore_sums sums;
    const enum status status = restore_check_owner(session, table);
    return status == STATUS_OK ? rows_insert(session, table, NULL, &sums) : status;
}

enum status restore_rows_in_bulk(struct session *session, const struct table *hidden,
                                 struct bulk_load *bulk, struct restore_sums *sums_out) {
    const enum status status = rows_insert(session, hidden, bulk, sums_out);
    transaction_roll_back(session); /* Without autocommit, the empty transaction is still open. */
    return status;
}
