/* statement.c: runs a KEY_STATEMENT or a KEY_SEARCH, and copies its rows into the results. */
#include "sql/keys/private.h"

static enum status make_query(struct session *session, const struct key_operation *operation,
                              struct query *query_out) {
    const struct key_statement *statement = operation->statement;
    struct arena *arena = session->frame->arena;
    if (!query_normalise(session, statement->text, arena, query_out))
        return diagnostics_unsupported(session->frame->diagnostics,
                                       "this statement in a batch of keys");
    CHECK(query_out->parameter_count == statement->value_count);
    const uint32_t literal_count = query_out->literal_count;
    struct value *values = arena_array(arena, struct value, literal_count + statement->value_count);
    for (uint32_t i = 0; i < literal_count; i++) values[i] = query_out->parameters[i];
    for (uint32_t i = 0; i < statement->value_count; i++)
        values[literal_count + i] = operation->values[i];
    query_out->parameters = values;
    return STATUS_OK;
}

static enum status run_text(struct session *session, const struct key_operation *operation) {
    struct query query;
    const enum status status = make_query(session, operation, &query);
    return status == STATUS_OK ? query_run(session, &query) : status;
}

static enum status keep_rows(struct key_run *run, const struct recorder *recorder,
                             struct key_operation *operation) {
    const uint32_t width = recorder->column_count;
    enum status status = key_check_room(run, recorder->arena->used_bytes);
    if (status != STATUS_OK) return status;
    struct key_column *items = arena_array(run->arena, struct key_column, width);
    for (uint32_t i = 0; i < width; i++) {
        items[i].name = arena_copy(run->arena, recorder->columns[i].name);
        items[i].type = recorder->columns[i].type;
        items[i].type.members = NULL;
        items[i].type.member_count = 0;
    }
    struct key_columns *columns = arena_new(run->arena, struct key_columns);
    *columns = (struct key_columns){items, width};
    struct value *rows = arena_array(run->arena, struct value, recorder->row_count * width);
    for (uint64_t at = 0; at < recorder->row_count; at++) {
        struct value *row = &rows[at * width];
        values_copy_yielding(recorder->rows[at], width, row, run->arena, run->session->waiter);
        for (uint32_t i = 0; i < width; i++)
            row[i] = key_present_value(run, &row[i], &recorder->columns[i].type);
        waiter_count(run->session->waiter, width * sizeof *row);
    }
    operation->columns = columns;
    operation->rows = rows;
    operation->row_count = recorder->row_count;
    return STATUS_OK;
}

enum status key_run_statement(struct key_run *run, struct key_span rest, uint32_t *count_out) {
    struct session *session = run->session;
    struct key_operation *operation = rest.items;
    struct recorder recorder;
    *count_out = 1;
    key_step_begin(run);
    const struct answer *answer = session->frame->answer;
    recorder_open(&recorder, session->frame->arena, UINT64_MAX);
    session->frame->sink = &recorder.sink;
    enum status status = key_begin_only_statement(run, (struct key_span){operation, 1});
    if (status == STATUS_OK)
        status = operation->kind == KEY_SEARCH ? key_search_run(session, operation->search)
                                               : run_text(session, operation);
    if (status != STATUS_OK)
        status = key_fail(run, operation, status);
    else if (answer->has_rows)
        status = keep_rows(run, &recorder, operation);
    else
        operation->row_count = answer->affected_rows;
    frame_pop(session);
    return status;
}
