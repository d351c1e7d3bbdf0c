/* answer.c: the last packet of a statement's reply, and the recorder of result sets.
 *
 * A failed statement ends with an error. A successful one ends its result set, or sends an OK
 * packet if it had no result set. If a handler fails without leaving an error in the diagnostics,
 * the error is derived from its status. Only successful replies carry session tracking data.
 */
#include "sql/query/answer.h"

#include "cluster/lock_waits.h"
#include "sql/query/full_disk.h"
#include "sql/query/transaction.h"

uint16_t session_status_flags(const struct session *session) {
    uint16_t flags = transaction_flags(session);
    if (session->settings->sql_mode & SQL_MODE_NO_BACKSLASH_ESCAPES)
        flags |= RESULT_NO_BACKSLASH_ESCAPES;
    flags |= session->frame->answer->end_flags & RESULT_OUT_PARAMETERS;
    if (session->command->has_more_results || session->frame->answer->has_more)
        flags |= RESULT_MORE_RESULTS;
    return flags;
}

static uint16_t warning_count(const struct session *session) {
    return (uint16_t)MIN(session->frame->diagnostics->warning_count, (uint32_t)UINT16_MAX);
}

/* Replaces the error for an unreadable file by the one that its storage daemon has sent. */
static void name_damaged_file(struct session *session) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    if (diagnostics->cause != STATUS_DAMAGED || diagnostics->error.number != ER_ERROR_ON_READ)
        return;
    const char *text = cluster_read_failure(session_cluster(session));
    if (text[0] == '\0') return;
    diagnostics_clear(diagnostics);
    (void)!diagnostics_error_text(diagnostics, ER_ERROR_ON_READ, "%s", text);
    diagnostics->cause = STATUS_DAMAGED;
}

static void send_error(struct session *session, enum status status) {
    struct diagnostics *diagnostics = session->frame->diagnostics;
    if (diagnostics->error.number == 0) {
        enum status told = diagnostics_status(diagnostics, status);
        CHECK(told == status);
    }
    transaction_explain_failure(session);
    memory_explain_failure(session);
    full_disk_explain(session, diagnostics);
    name_damaged_file(session);
    const struct condition *error = &diagnostics->error;
    session->frame->sink->error(session->frame->sink, error->number, error->sqlstate,
                                error->message);
}

void answer_send(struct session *session, enum status status) {
    struct answer *answer = session->frame->answer;
    uint16_t flags = session_status_flags(session);
    if (status != STATUS_OK) {
        cluster_collect_interrupted_waits(session_cluster(session), session->waiter);
        send_error(session, status);
        session->frame->recall->row_count = -1;
        return;
    }
    if (answer->has_rows) transaction_note_sent_rows(session);
    track_transaction(session);
    if (answer->has_rows) {
        struct result_end end = {.status = (uint16_t)(flags | answer->end_flags),
                                 .warning_count = warning_count(session),
                                 .tracks = answer->tracks,
                                 .track_count = answer->track_count};
        session->frame->recall->row_count = -1;
        session->frame->sink->end(session->frame->sink, &end);
        return;
    }
    if (!answer->keeps_row_count)
        session->frame->recall->row_count = (int64_t)answer->affected_rows;
    struct result_ok ok = {.affected_rows = answer->affected_rows,
                           .last_insert_id = answer->last_insert_id,
                           .status = flags,
                           .warning_count = warning_count(session),
                           .info = answer->info,
                           .tracks = answer->tracks,
                           .track_count = answer->track_count};
    session->frame->sink->ok(session->frame->sink, &ok);
}

void answer_columns(struct session *session, const struct result_column *columns, uint32_t count) {
    session->frame->answer->has_rows = 1;
    session->frame->sink->columns(session->frame->sink, columns, count);
}

enum status answer_row(struct session *session, const struct value *values, uint32_t count) {
    CHECK(session->frame->answer->has_rows);
    enum status status = session->frame->sink->row(session->frame->sink, values, count);
    if (status == STATUS_FULL) return diagnostics_over_budget(session->frame->diagnostics);
    return status == STATUS_OK ? STATUS_OK
                               : diagnostics_status(session->frame->diagnostics, status);
}

/* ---- recorder ---- */

static struct recorder *recorder_of(struct result_sink *sink) {
    return CONTAINER_OF(sink, struct recorder, sink);
}

/* Copies the names of ENUM and SET members. The type borrows them from the table's definition,
 * which may change before the recorded rows are read. */
static const struct slice *members_copy(struct arena *arena, const struct column_type *type) {
    if (type->member_count == 0) return NULL;
    struct slice *members = arena_array(arena, struct slice, type->member_count);
    for (uint32_t i = 0; i < type->member_count; i++)
        members[i] = arena_copy(arena, type->members[i]);
    return members;
}

static void recorder_columns(struct result_sink *sink, const struct result_column *columns,
                             uint32_t count) {
    struct recorder *recorder = recorder_of(sink);
    struct result_column *copies = arena_array(recorder->arena, struct result_column, count);
    for (uint32_t i = 0; i < count; i++) {
        copies[i] = columns[i];
        copies[i].schema = arena_copy(recorder->arena, columns[i].schema);
        copies[i].table = arena_copy(recorder->arena, columns[i].table);
        copies[i].original_table = arena_copy(recorder->arena, columns[i].original_table);
        copies[i].name = arena_copy(recorder->arena, columns[i].name);
        copies[i].original_name = arena_copy(recorder->arena, columns[i].original_name);
        copies[i].type.members = members_copy(recorder->arena, &columns[i].type);
    }
    recorder->columns = copies;
    recorder->column_count = count;
}

static enum status recorder_row(struct result_sink *sink, const struct value *values,
                                uint32_t count) {
    struct recorder *recorder = recorder_of(sink);
    if (recorder->row_count == recorder->row_max) {
        recorder->is_over = 1;
        return STATUS_OK;
    }
    if (arena_over_budget(recorder->arena)) return STATUS_FULL;
    if (recorder->row_count == recorder->row_capacity) {
        uint64_t capacity = MAX((uint64_t)16, 2 * recorder->row_capacity);
        struct value **rows = arena_array(recorder->arena, struct value *, capacity);
        if (recorder->row_count > 0)
            memcpy(rows, recorder->rows, recorder->row_count * sizeof(struct value *));
        recorder->rows = rows;
        recorder->row_capacity = capacity;
    }
    struct value *row = arena_array(recorder->arena, struct value, count);
    values_copy(values, count, row, recorder->arena);
    recorder->rows[recorder->row_count++] = row;
    return STATUS_OK;
}

static void recorder_end(struct result_sink *sink, const struct result_end *end) {
    (void)sink;
    (void)end;
}

static void recorder_ok(struct result_sink *sink, const struct result_ok *ok) {
    (void)sink;
    (void)ok;
}

/* Ignores the error, because the caller finds it in the session's diagnostics. */
static void recorder_error(struct result_sink *sink, uint16_t number, const char *sqlstate,
                           struct slice message) {
    (void)sink;
    (void)number;
    (void)sqlstate;
    (void)message;
}

static enum status recorder_infile_open(struct result_sink *sink, struct slice file_name) {
    (void)sink;
    (void)file_name;
    return STATUS_UNSUPPORTED;
}

static enum status recorder_infile_read(struct result_sink *sink, struct slice *piece_out) {
    (void)sink;
    *piece_out = SLICE_EMPTY;
    return STATUS_UNSUPPORTED;
}

void recorder_open(struct recorder *recorder, struct arena *arena, uint64_t row_max) {
    *recorder = (struct recorder){
        .sink = {.columns = recorder_columns,
                 .row = recorder_row,
                 .end = recorder_end,
                 .ok = recorder_ok,
                 .error = recorder_error,
                 .infile_open = recorder_infile_open,
                 .infile_read = recorder_infile_read},
        .arena = arena,
        .row_max = row_max,
    };
}
