/* import_rows.c: receives the rows of `tessera import` for a bulk load (L12).
 *
 *     upload: | size | piece | size | piece | .. | 0 |     A size has 4 bytes, little-endian.
 *
 * A piece is a part of an INSERT's VALUES list, or the events Format_description, Table_map and
 * Write_rows. It runs as a statement on the hidden table, so the code of INSERT or of the applier
 * computes its rows. Only their destination differs (sql/dml/fill.h).
 *
 *   (IMPORT-ROWS-1) A client library ends its upload normally when it cannot read a file, so the
 *       load fails without the final 0.
 *   (IMPORT-ROWS-2) No account has privileges on the hidden table, so the statements run without
 *       checks. Their values must therefore be literals.
 *   (IMPORT-ROWS-3) The load is refused if its result could differ from that of transactions. It
 *       cannot fire a trigger, check a foreign key, resolve a duplicate, or say which value it has
 *       changed to fit.
 */
#include "cluster/table.h"
#include "sql/catalog/routine.h"
#include "sql/common/engine.h"
#include "sql/ddl/ddl.h"
#include "sql/dml/fill.h"
#include "sql/dml/replay.h"
#include "sql/query/transaction.h"
#include "sql/statement/backup.h"
#include "sql/statement/bulk_table.h"
#include "sql/statement/upload.h"

struct import {
    enum status (*run_piece)(struct session *session, const struct import *import,
                             struct slice piece);
    struct slice head, shown_table;
    struct ast_name hidden;
};

static enum status report_damage(struct session *session) {
    return diagnostics_error_text(session->frame->diagnostics, ER_WRONG_ARGUMENTS,
                                  "The rows of the bulk load are incomplete or damaged");
}

static enum status text_parse(struct session *session, struct slice text,
                              struct ast_statement **statement_out) {
    const struct parse_input input = {
        .text = text, .mode = session->settings->parse_mode, .waiter = session->waiter};
    struct parse_result parsed = {0};
    const enum status status = parse_single_statement(session->frame->arena, &input, &parsed);
    *statement_out = parsed.statement;
    return status == STATUS_OK ? STATUS_OK : query_parse_error(session, status, &parsed.error);
}

/* ---- values ---- */

static bool is_literal(const struct ast_expr *value) {
    if (value->kind == AST_EXPR_NEGATE) value = value->args[0];
    return value->kind == AST_EXPR_LITERAL || value->kind == AST_EXPR_DEFAULT;
}

/* IMPORT-ROWS-2 and IMPORT-ROWS-3 */
static bool is_plain(const struct ast_insert *insert) {
    for (uint32_t i = 0; i < insert->rows.count; i++)
        for (uint32_t k = 0; k < insert->rows.items[i].count; k++)
            if (!is_literal(insert->rows.items[i].items[k])) return false;
    return !insert->is_replace && !insert->is_ignore && insert->query == NULL &&
           insert->on_duplicate.count == 0 && insert->hints.size == 0;
}

static enum status values_parse(struct session *session, struct slice head, struct slice rows,
                                struct ast_statement **statement_out) {
    struct buffer text = buffer_of(session->frame->arena);
    buffer_reserve(&text, head.size + rows.size);
    buffer_append(&text, head);
    buffer_append(&text, rows);
    const enum status status =
        text_parse(session, statement_in_utf8(session, buffer_slice(&text)), statement_out);
    if (status != STATUS_OK) return status;
    if ((*statement_out)->kind == AST_INSERT && is_plain((*statement_out)->insert))
        return STATUS_OK;
    return bulk_table_refuse(session, "of anything but a plain INSERT of literals");
}

/* A dump of MariaDB has the bytes of BLOBs in text literals, and values for generated columns. */
static bool has_changed_value(const struct diagnostics *diagnostics) {
    uint32_t harmless_count = 0;
    for (uint32_t i = 0; i < diagnostics->count; i++)
        harmless_count +=
            diagnostics->conditions[i].number == ER_INVALID_CHARACTER_STRING ||
            diagnostics->conditions[i].number == ER_NON_DEFAULT_VALUE_FOR_GENERATED_COLUMN;
    return diagnostics->warning_count > harmless_count;
}

static enum status values_run(struct session *session, const struct import *import,
                              struct slice piece) {
    struct ast_statement *statement;
    if (piece.size > settings_read(session, AST_SCOPE_SESSION, VARIABLE_max_allowed_packet).u)
        return bulk_table_refuse(session, "of a row above max_allowed_packet");
    enum status status = values_parse(session, import->head, piece, &statement);
    if (status != STATUS_OK) return status;
    statement->insert->table = import->hidden;
    status = query_run(session, &(struct query){.ast = statement,
                                                .parse_mode = session->settings->parse_mode,
                                                .is_own = 1});
    if (status != STATUS_OK || !has_changed_value(session->frame->diagnostics)) return status;
    return bulk_table_refuse(session, "of rows that cause warnings");
}

/* ---- events ---- */

static bool events_decode(struct slice piece, struct replay_event *event_out) {
    static const uint8_t types[] = {BINLOG_FORMAT_DESCRIPTION, BINLOG_TABLE_MAP, BINLOG_WRITE_ROWS};
    struct binlog_decoder decoder = {0};
    struct binlog_event events[ARRAY_COUNT(types)];
    for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
        struct slice bytes;
        if (binlog_next_event(&piece, &bytes) != STATUS_OK ||
            binlog_decode(&decoder, bytes, &events[i]) != STATUS_OK ||
            events[i].header.type != types[i])
            return false;
    }
    *event_out = (struct replay_event){.table_map = events[1].body, .rows = events[2].rows};
    return piece.size == 0;
}

static enum status events_run(struct session *session, const struct import *import,
                              struct slice piece) {
    struct ast_statement *statement;
    struct replay_event event;
    if (!events_decode(piece, &event)) return report_damage(session);
    enum status status = text_parse(session, SLICE_LITERAL("REPLACE t () VALUES ()"), &statement);
    if (status != STATUS_OK) return status;
    statement->insert->table = import->hidden;
    struct binlog_journal journal = journal_of(session->frame->arena);
    const struct replay replay = {.events = &event,
                                  .count = 1,
                                  .journal = &journal,
                                  .locators = arena_new(session->frame->arena, struct locators)};
    locators_open(replay.locators, session_source(session), 0);
    status = query_run(
        session,
        &(struct query){.ast = statement, .is_own = 1, .is_lenient = 1, .replay = &replay});
    locators_close(replay.locators);
    return status;
}

/* ---- the load ---- */

/* Returns END at the final 0. */
static enum status piece_read(struct client_upload *upload, struct slice *piece_out) {
    struct slice size;
    enum status status = upload_take(upload, sizeof(uint32_t), &size);
    if (status == STATUS_OK && load_le32(size.data) == 0) return STATUS_END;
    if (status == STATUS_OK) status = upload_take(upload, load_le32(size.data), piece_out);
    if (status == STATUS_CORRUPT) return report_damage(upload->session); /* IMPORT-ROWS-1 */
    return status == STATUS_OK ? STATUS_OK : ddl_refused(upload->session, status);
}

/* Each piece has diagnostics of its own, so that its warnings are freed with it. */
static enum status pieces_run(struct client_upload *upload, const struct import *import,
                              struct bulk_load *load) {
    struct session *session = upload->session;
    struct frame *outer = session->frame, *frame = frame_push_system(session);
    struct dml_fill fill = dml_fill_of_bulk(load);
    fill.shown_table = import->shown_table;
    struct diagnostics diagnostics;
    struct answer answer = {0};
    frame_take_arena(session);
    frame->fill = &fill;
    frame->diagnostics = &diagnostics;
    frame->answer = &answer;
    enum status status = STATUS_OK;
    while (status == STATUS_OK) {
        struct slice piece = SLICE_EMPTY;
        arena_reset(frame->arena);
        diagnostics_open(&diagnostics, frame->arena, UINT16_MAX);
        status = piece_read(upload, &piece);
        if (status == STATUS_OK) status = import->run_piece(session, import, piece);
        if (status == STATUS_OK) status = bulk_table_report(session, fill.bulk_status);
    }
    if (diagnostics.error.number != 0) diagnostics_raise(outer->diagnostics, &diagnostics.error);
    frame_pop(session);
    return status == STATUS_END ? STATUS_OK : status;
}

static enum status table_fill(struct session *session, const struct table *hidden,
                              struct bulk_load *load, const void *context) {
    struct import import = *(const struct import *)context;
    struct client_upload upload = upload_of(session);
    struct transaction_span span;
    import.hidden = catalog_name_of(hidden->definition, session->frame->arena);
    enum status status = transaction_span_begin(session, &span);
    if (status == STATUS_OK) status = pieces_run(&upload, &import, load);
    upload_drain(&upload);
    return transaction_span_end(session, &span, status);
}

/* IMPORT-ROWS-3 */
static enum status table_admit(struct session *session, const struct table *table) {
    const struct table_definition *definition = table->definition;
    if (slice_equal(definition->database, SYSTEM_DATABASE) ||
        temporary_find(session, definition->database, definition->name) != NULL)
        return bulk_table_refuse(session, "into a system table or a temporary table");
    if (table_has_triggers(session, definition->database, definition->name))
        return bulk_table_refuse(session, "into a table with triggers");
    if (engine_counter_group_index(definition) >= 0)
        return bulk_table_refuse(session, "into a table that counts within groups");
    if (table_has_rings(definition))
        return bulk_table_refuse(session, "into a table with MAX_ROWS_PER_PK");
    if (definition->foreign_key_count > 0 && session->settings->checks_foreign_keys)
        return bulk_table_refuse(session, "that checks foreign keys");
    return STATUS_OK;
}

enum status import_name_table(struct session *session, struct slice head,
                              struct ast_name *name_out) {
    struct ast_statement *statement;
    const enum status status = values_parse(session, head, SLICE_LITERAL("()"), &statement);
    if (status != STATUS_OK) return status;
    *name_out = statement->insert->table;
    if (name_out->schema.size == 0) name_out->schema = session->frame->database;
    return STATUS_OK;
}

static enum status import_run(struct session *session, const struct table *table,
                              struct import import) {
    import.shown_table = arena_copy(session->frame->arena, table->definition->name);
    return bulk_table_load(session, table, &(struct bulk_source){table_admit, table_fill, &import});
}

enum status import_values(struct session *session, const struct table *table, struct slice head) {
    return import_run(session, table, (struct import){.run_piece = values_run, .head = head});
}

enum status import_events(struct session *session, const struct table *table) {
    return import_run(session, table, (struct import){.run_piece = events_run});
}
