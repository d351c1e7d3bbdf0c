/* sql_api.c: /api/sql, which runs statements as the browser's account. README.md has the format.
 *
 *   (SQL-API-1) A reply has at most `rows_max` rows for each statement, and ROWS_BYTES_MAX of rows
 *       in all. Rows are printed as they arrive, so a larger result takes no more memory.
 *   (SQL-API-2) The rest of a result is read and discarded if more work follows on the connection.
 *       Otherwise the connection is closed, which cancels the statement.
 */
#include "base/codec/hex.h"
#include "base/text.h"
#include "tool/console/private.h"

#define ROWS_BYTES_MAX ((size_t)4 * MIB)

enum {
    STATEMENTS_MAX = 16,
    ROWS_DEFAULT = 1000,
    ROWS_MAX = 10000,
    TIMEOUT_S_DEFAULT = 30,
    TIMEOUT_S_MAX = 300,
};

struct sql_request {
    const struct json *statements;
    uint32_t statement_count;
    bool is_batch, stops_at_error;
    const char *database; /* NULL if none is selected. */
    uint64_t rows_max;
    struct buffer reply;  /* It stays empty if the database cannot be selected. */
    struct arena scratch; /* It is reset for each row. */
};

/* ---- on the job's thread ---- */

static void error_print(struct sql_job *job, struct sql_request *request) {
    const struct json_builder json =
        exchange_error_json(&request->scratch, job->link.error_number, sql_job_error_text(job));
    buffer_append(&request->reply, json_build_text(&json));
}

/* A binary string that is readable, such as most keys of Redis, is shown as text, unless it could
 * be mistaken for a hexadecimal literal. */
static bool is_shown_as_text(struct slice field, const struct sql_column *column) {
    if (!column->is_binary) return true;
    return strcmp(column->type, "bit") != 0 && !slice_has_prefix(field, SLICE_LITERAL("0x")) &&
           !hex_is_needed(field);
}

static void field_print(struct slice field, const struct sql_column *column, struct buffer *out) {
    if (field.data == NULL) {
        buffer_append_text(out, "null");
    } else if (is_shown_as_text(field, column)) {
        struct json_builder valid = json_build_array(out->arena);
        json_add_slice(&valid, NULL, field);
        json_print_string(valid.value.items[0].text, out);
    } else {
        buffer_append_text(out, "\"0x");
        hex_append(field, HEX_UPPER, out);
        buffer_append_text(out, "\"");
    }
}

/* Returns false, and prints nothing, if the row does not fit (SQL-API-1). */
static bool row_print(struct sql_request *request, const struct slice *fields,
                      const struct sql_column *columns, uint32_t count) {
    const size_t room = ROWS_BYTES_MAX - MIN(ROWS_BYTES_MAX, request->reply.size);
    arena_reset(&request->scratch);
    struct buffer row = buffer_of(&request->scratch);
    if (request->reply.data[request->reply.size - 1] != '[') buffer_append_text(&row, ",");
    for (uint32_t i = 0; i < count; i++) {
        if (row.size + fields[i].size > room) return false;
        buffer_append_text(&row, i == 0 ? "[" : ",");
        field_print(fields[i], &columns[i], &row);
    }
    buffer_append_text(&row, "]");
    if (row.size <= room) buffer_append(&request->reply, buffer_slice(&row));
    return row.size <= room;
}

/* Prints the members "columns" and "rows". Returns END after the last row, OK if rows are left, or
 * the link's failure. */
static enum status rows_print(struct sql_job *job, struct sql_request *request) {
    const uint32_t count = sql_link_column_count(&job->link);
    struct sql_column *columns = arena_array(&job->arena, struct sql_column, count);
    struct slice *fields = arena_array(&job->arena, struct slice, count);
    struct json_builder list = json_build_array(&request->scratch);
    for (uint32_t i = 0; i < count; i++) {
        struct json_builder json = json_build_object(&request->scratch);
        columns[i] = sql_link_column(&job->link, i);
        json_add_slice(&json, "name", columns[i].name);
        json_add_text(&json, "type", columns[i].type);
        json_add_bool(&json, "is_number", columns[i].is_number);
        json_add(&list, NULL, &json.value);
    }
    buffer_append_text(&request->reply, "\"columns\":");
    buffer_append(&request->reply, json_build_text(&list));
    buffer_append_text(&request->reply, ",\"rows\":[");
    enum status status = sql_link_next(&job->link, fields, count);
    for (uint64_t i = 0; status == STATUS_OK && i < request->rows_max; i++) {
        if (!row_print(request, fields, columns, count)) break;
        status = sql_link_next(&job->link, fields, count);
    }
    buffer_append_text(&request->reply, "]");
    return status;
}

static struct slice warnings_text(struct sql_link *link, struct arena *arena) {
    struct json_builder list = json_build_array(arena);
    struct slice fields[3];
    enum status status = sql_link_is_open(link) && sql_link_warning_count(link) > 0
                             ? sql_link_query(link, SLICE_LITERAL("SHOW WARNINGS LIMIT 64"))
                             : STATUS_END;
    while (status == STATUS_OK && (status = sql_link_next(link, fields, 3)) == STATUS_OK) {
        struct json_builder json = json_build_object(arena);
        uint64_t code = 0;
        (void)!text_parse_u64(fields[1], &code);
        json_add_slice(&json, "level", fields[0]);
        json_add_number(&json, "code", code);
        json_add_slice(&json, "message", fields[2]);
        json_add(&list, NULL, &json.value);
    }
    return json_build_text(&list);
}

/* Prints the statement's result, or else nothing. */
static enum status statement_run(struct sql_job *job, struct sql_request *request, uint32_t index) {
    struct sql_link *link = &job->link;
    const uint64_t began_us = clock_monotonic_us();
    const size_t size_before = request->reply.size;
    enum status status = sql_link_query(link, request->statements[index].text);
    if (status != STATUS_OK) return status;
    const uint64_t affected = sql_link_column_count(link) > 0 ? 0 : sql_link_affected_rows(link);
    buffer_append_text(&request->reply, "{");
    status = rows_print(job, request);
    const bool is_truncated = status == STATUS_OK;
    if (is_truncated && index + 1 == request->statement_count && !sql_link_has_more_results(link))
        sql_link_close(link); /* SQL-API-2 */
    else if (status == STATUS_OK || status == STATUS_END)
        status = sql_link_finish(link);
    if (status != STATUS_OK) {
        request->reply.size = size_before;
        return status;
    }
    buffer_printf(&request->reply,
                  ",\"is_truncated\":%s,\"affected_rows\":%lu,\"elapsed_us\":%lu,\"warnings\":",
                  is_truncated ? "true" : "false", (unsigned long)affected,
                  (unsigned long)(clock_monotonic_us() - began_us));
    buffer_append(&request->reply, warnings_text(link, &request->scratch));
    buffer_append_text(&request->reply, "}");
    return STATUS_OK;
}

static void statements_run(struct sql_job *job, struct sql_request *request) {
    if (request->is_batch) buffer_append_text(&request->reply, "{\"results\":[");
    for (uint32_t i = 0; i < request->statement_count; i++) {
        if (i > 0) buffer_append_text(&request->reply, ",");
        if (statement_run(job, request, i) == STATUS_OK) continue;
        error_print(job, request);
        if (request->stops_at_error) break;
    }
    if (request->is_batch) buffer_append_text(&request->reply, "]}");
}

static void request_run(struct sql_job *job) {
    struct sql_request *request = job->work;
    request->reply = buffer_of(&job->arena);
    arena_open(&request->scratch, &job->heap.source, 0);
    if (request->database == NULL || sql_link_use(&job->link, request->database) == STATUS_OK)
        statements_run(job, request);
    arena_close(&request->scratch);
}

/* ---- on the event loop ---- */

static void request_finish(struct sql_job *job) {
    const struct sql_request *request = job->work;
    struct web_login *login = logins_find_id(&job->console->logins, job->login_id);
    if (login != NULL && job->outcome == SQL_JOB_DENIED) login_remove(login);
    if (job->exchange == NULL) return;
    if (job->outcome != SQL_JOB_RAN)
        sql_job_reply_failure(job);
    else if (request->reply.size == 0)
        exchange_fail(job->exchange, HTTP_BAD_REQUEST, job->link.error_number,
                      sql_job_error_text(job));
    else
        exchange_reply_json(job->exchange, buffer_slice(&request->reply));
}

static bool is_absent(const struct json *value) {
    return value == NULL || value->kind == JSON_NULL;
}

/* Leaves the default in *number_io if the member is absent. Returns false if it is out of range. */
static bool bound_read(const struct json *value, uint64_t greatest, uint64_t *number_io) {
    if (!is_absent(value)) *number_io = json_as_number(value);
    return *number_io > 0 && *number_io <= greatest;
}

/* Returns NULL, or what is wrong with the body. */
static const char *request_read(struct sql_job *job, const struct json *body) {
    struct sql_request *request = job->work;
    const struct json *one = json_get(body, "sql"), *batch = json_get(body, "statements");
    const struct json *database = json_get(body, "database");
    const struct json *stops = json_get(body, "stops_at_error");
    const struct json *runs_code = json_get(body, "runs_stored_code");
    uint64_t timeout_s = TIMEOUT_S_DEFAULT;
    *request = (struct sql_request){.statement_count = one != NULL ? 1 : json_array_length(batch),
                                    .is_batch = one == NULL,
                                    .stops_at_error = stops != NULL && stops->kind == JSON_TRUE,
                                    .rows_max = ROWS_DEFAULT};
    if ((one != NULL && batch != NULL) || request->statement_count == 0 ||
        request->statement_count > STATEMENTS_MAX)
        return "The body must be a JSON object with either `sql`, or 1 to 16 `statements`.";
    request->statements = one != NULL ? one : batch->items;
    for (uint32_t i = 0; i < request->statement_count; i++)
        if (request->statements[i].kind != JSON_STRING) return "A statement must be a string.";
    if (!is_absent(database) && database->kind != JSON_STRING)
        return "`database` must be a string.";
    if (!is_absent(database) && database->text.size > 0)
        request->database = arena_text(&job->arena, database->text);
    if (!bound_read(json_get(body, "rows_max"), ROWS_MAX, &request->rows_max))
        return "`rows_max` must be a number from 1 to 10000.";
    if (!bound_read(json_get(body, "timeout_s"), TIMEOUT_S_MAX, &timeout_s))
        return "`timeout_s` must be a number from 1 to 300.";
    job->timeout_s = (uint32_t)timeout_s;
    job->runs_stored_code = runs_code != NULL && runs_code->kind == JSON_TRUE;
    return NULL;
}

void sql_api_run(struct exchange *exchange) {
    const struct web_login *login = login_api_find(exchange);
    if (login == NULL) {
        login_api_refuse(exchange);
        return;
    }
    struct sql_job *job = sql_job_open(exchange->console);
    job->credentials = login->credentials;
    job->login_id = login->id;
    job->work = arena_new(&job->arena, struct sql_request);
    job->run = request_run;
    job->finish = request_finish;
    const char *problem = request_read(job, exchange_json(exchange, &job->arena));
    if (problem == NULL) {
        (void)sql_job_start(job, exchange);
        return;
    }
    sql_job_close(job);
    exchange_fail(exchange, HTTP_BAD_REQUEST, 0, problem);
}
