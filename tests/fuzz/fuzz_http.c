/* fuzz_http.c: fuzzes the HTTP machine and the REST requests. No bytes from a client may crash
 * them, and every response to a request that they accept must be valid JSON.
 *
 * The first byte of the input gives the size of the reads. One value of each operation is decoded
 * for a column of some type, and is sent back as the only column of its row.
 */
#include "protocol/http/rest.h"
#include "row/json/json.h"
#include "tests/unit/base/chunks.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const uint8_t kinds[] = {COLUMN_INT, COLUMN_VARBINARY, COLUMN_TIMESTAMP,
                                COLUMN_BIT, COLUMN_JSON,      COLUMN_BLOB};

static void echo(const struct rest_request *request, struct rest_operation *read) {
    struct arena *arena = request->arena;
    const bool writes = rest_verb_sets_columns(read->verb) && read->shape->columns.count > 0;
    const struct slice name = read->shape->key.items[0];
    struct column_type type = {.kind = kinds[name.size % ARRAY_COUNT(kinds)], .scale = 3};
    if (type.kind == COLUMN_BLOB) type = column_type_vector(0);
    struct rest_column *column = arena_new(arena, struct rest_column);
    struct value *value = arena_new(arena, struct value);
    CHECK(rest_read_value(request, writes ? read->values[0] : read->key[0], &type, value) == NULL ||
          value_is_null(value));
    *column = (struct rest_column){
        .name = name, .form = type.kind == COLUMN_BIT ? REST_BASE64 : rest_form_of(&type)};
    read->code = HTTP_OK;
    read->message = read->shape->table;
    read->columns = column;
    read->column_count = 1;
    read->row = value;
}

static void respond(struct http *http, enum http_code code, struct slice body) {
    http_begin_response(
        http, &(struct http_response){.code = code, .content_type = HTTP_TEXT, .body = body});
    http_add_to_response(http, body);
    http_end_response(http);
}

static void on_head(struct http *http, struct arena *arena) {
    const struct http_head *head = http_head(http);
    struct http_login login = {0};
    if (head->method == HTTP_POST && http_read_login(head, arena, &login))
        http_read_body(http);
    else
        respond(http, HTTP_UNAUTHORIZED, arena_copy(arena, head->path));
}

static void on_body(struct http *http, struct arena *arena) {
    struct rest_request request = {.arena = arena};
    struct slice path[HTTP_PARAMETERS_MAX], body;
    if (http_match_path("/0.1.0/*/*/scan", http_head(http)->path, path)) {
        struct rest_scan scan;
        const enum http_code code = rest_parse_scan(&request, path, http_body(http), &scan);
        respond(http, code, code == HTTP_OK ? scan.index : slice_of_text(request.reason));
        return;
    }
    enum http_code code = rest_parse(&request, http_head(http)->path, http_body(http));
    if (code != HTTP_OK) {
        respond(http, code, slice_of_text(request.reason));
        return;
    }
    for (uint32_t i = 0; i < request.operation_count; i++) echo(&request, &request.operations[i]);
    CHECK(rest_print_response(&request, &body) == HTTP_OK);
    struct json document;
    struct json_fault fault;
    CHECK(json_parse(body, arena, &document, &fault) == STATUS_OK);
    respond(http, HTTP_OK, body);
}

/* Answers all requests that have arrived. */
static void serve(struct http *http, struct arena *arena) {
    for (;;) {
        const enum http_step step = http_next(http);
        http_sent(http, http_unsent(http).size / 2);
        if (step != HTTP_STEP_HEAD && step != HTTP_STEP_BODY) break;
        (step == HTTP_STEP_HEAD ? on_head : on_body)(http, arena);
        arena_reset(arena);
    }
    CHECK(http_wants_bytes(http)); /* Otherwise the connection would hang. */
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size == 0) return 0;
    struct chunks chunks = chunks_open();
    struct http *http = http_open(&chunks.source);
    struct arena arena;
    const size_t read_size = (size_t)data[0] * data[0] + 1;
    arena_open(&arena, &chunks.source, 0);
    for (size_t at = 1; at < size; at += read_size) {
        http_receive(http, slice_part(slice_of(data, size), at, read_size));
        serve(http, &arena);
    }
    http_close(http);
    arena_close(&arena);
    return 0;
}
