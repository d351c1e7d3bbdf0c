/* rest_reads.c: runs the reads of a REST request (protocol/http/rest.h) as one key batch.
 *
 *   (REST-READS-1) All reads of a request are one batch without locks, so they see one snapshot
 *       (KEY-BATCH-2), and count as one query against the account's limits.
 *   (REST-READS-2) A value is decoded only after its table was described to this account. So even
 *       the error for a bad value reveals nothing about a table without privileges.
 */
#include "server/front/rest_reads.h"

#include "protocol/http/rest.h"
#include "row/text/collation.h"

/* What the reads of one shape have in common. */
struct source {
    struct key_target target;
    const struct key_error *error; /* The reason why the table cannot be read, or NULL. */
    /* The type of each named key column. It is NULL for a name that the batch will refuse. */
    const struct column_type **key_types;
    /* The columns to print, and the result columns from which they were derived. */
    struct rest_column *columns;
    uint32_t column_count;
    const struct key_columns *derived_from;
};

struct run {
    const struct http_call *call;
    struct rest_request request;
    struct source *sources; /* One for each shape. */
    struct key_batch batch;
};

static struct slice error_text(struct arena *arena, const struct key_error *error) {
    return slice_of_text(arena_printf(arena, "ERROR %u: %.*s", error->number,
                                      (int)error->message.size, (const char *)error->message.data));
}

static void read_fail(struct run *run, struct rest_read *read, const struct key_error *error) {
    read->code = http_route_code(error->number, HTTP_BAD_REQUEST);
    read->message = error_text(run->call->arena, error);
}

/* ---- from reads to operations ---- */

/* Finds a key column as table_find_column does, which prefers a name that differs only in case. */
static const struct column_type *key_type(const struct key_table *table, struct slice name) {
    const struct key_column *key = table->key.items;
    for (uint32_t i = 0; i < table->key.count; i++)
        if (slice_equal_nocase(key[i].name, name)) return &key[i].type;
    for (uint32_t i = 0; i < table->key.count; i++)
        if (collation_equal(COLLATION_UTF8MB3_GENERAL_CI, key[i].name, name)) return &key[i].type;
    return NULL;
}

static void source_open(struct run *run, struct source *source, const struct rest_shape *shape) {
    struct connection *connection = run->call->connection;
    struct arena *arena = run->call->arena;
    struct key_table table;
    source->target =
        (struct key_target){.database = shape->database,
                            .table = shape->table,
                            .columns = shape->columns.count == 0 ? NULL : shape->columns.items,
                            .column_count = shape->columns.count,
                            .key_count = shape->key.count,
                            .key_columns = shape->key.items,
                            .keeps_timestamps = true};
    source->key_types = arena_array(arena, const struct column_type *, shape->key.count);
    source->error = session_describe_keys(connection->session, &source->target, arena, &table);
    waiter_count(&connection->waiter, KIB);
    if (source->error != NULL) return;
    for (uint32_t i = 0; i < MIN(shape->key.count, table.key.count); i++)
        source->key_types[i] = key_type(&table, shape->key.items[i]);
    waiter_count(&connection->waiter, table.columns.count * sizeof(struct key_column));
}

/* Returns the read's key, or NULL after it has set the read's error. */
static const struct value *key_decode(struct run *run, const struct source *source,
                                      struct rest_read *read) {
    struct arena *arena = run->call->arena;
    struct value *key = arena_array(arena, struct value, source->target.key_count);
    for (uint32_t i = 0; i < source->target.key_count; i++) {
        if (source->key_types[i] == NULL) continue;
        const char *expected = rest_read_value(read->key[i], source->key_types[i], arena, &key[i]);
        if (expected == NULL) continue;
        read->code = HTTP_BAD_REQUEST;
        read->message =
            slice_of_text(arena_printf(arena, "the value for column '%s' must be %s",
                                       arena_text(arena, read->shape->key.items[i]), expected));
        return NULL;
    }
    return key;
}

/* Adds an operation to the batch and leaves the read's code at HTTP_OK, or else sets its error. */
static void read_prepare(struct run *run, struct rest_read *read) {
    struct source *source = &run->sources[read->shape->index];
    if (source->key_types == NULL) source_open(run, source, read->shape);
    if (source->error != NULL) { /* REST-READS-2 */
        read_fail(run, read, source->error);
        return;
    }
    read->code = HTTP_OK;
    const struct value *key = key_decode(run, source, read);
    if (key == NULL) return;
    run->batch.operations[run->batch.count++] =
        (struct key_operation){.kind = KEY_READ, .target = &source->target, .key = key};
}

/* ---- from operations to results ---- */

/* A named column is printed under the client's spelling. Without names, the key is left out. */
static void source_derive_columns(struct source *source, const struct key_columns *found,
                                  struct arena *arena) {
    const struct slice *names = source->target.columns;
    source->derived_from = found;
    source->columns = arena_array(arena, struct rest_column, found->count);
    source->column_count = 0;
    for (uint32_t i = 0; i < found->count; i++) {
        const struct key_column *column = &found->items[i];
        if (names == NULL && column->is_key) continue;
        source->columns[source->column_count++] =
            (struct rest_column){.name = names == NULL ? column->name : names[i],
                                 .place = i,
                                 .is_binary = rest_type_is_binary(&column->type)};
    }
}

static void read_finish(struct run *run, struct rest_read *read,
                        const struct key_operation *operation) {
    struct source *source = &run->sources[read->shape->index];
    if (operation->error != NULL) {
        read_fail(run, read, operation->error);
    } else if (operation->row_count == 0) {
        read->code = HTTP_NOT_FOUND;
        read->message = SLICE_LITERAL("Not Found");
    } else {
        if (source->derived_from != operation->columns)
            source_derive_columns(source, operation->columns, run->call->arena);
        read->message = SLICE_LITERAL("OK");
        read->columns = source->columns;
        read->column_count = source->column_count;
        read->row = operation->rows;
    }
}

/* ---- requests ---- */

/* (fiber) Gives each read its result, and returns false if the batch as a whole has failed. */
static bool run_reads(struct run *run) {
    const struct http_call *call = run->call;
    const struct rest_request *request = &run->request;
    const char *description =
        arena_printf(call->arena, "POST %s", arena_text(call->arena, call->head->path));
    run->sources = arena_array(call->arena, struct source, request->shape_count);
    run->batch = (struct key_batch){
        .operations = arena_array(call->arena, struct key_operation, request->read_count),
        .arena = call->arena,
        .description = slice_of_text(description)};
    /* Beyond the memory limit no further read is added, and the request fails. */
    for (uint32_t i = 0; i < request->read_count && !arena_over_budget(call->arena); i++)
        read_prepare(run, &request->reads[i]);
    if (!session_run_keys(call->connection->session, &run->batch)) return false; /* REST-READS-1 */
    const struct key_operation *operation = run->batch.operations;
    for (uint32_t i = 0; i < request->read_count; i++)
        if (request->reads[i].code == HTTP_OK) read_finish(run, &request->reads[i], operation++);
    return true;
}

static struct http_response answer(struct run *run, enum http_code code) {
    struct arena *arena = run->call->arena;
    struct rest_request *request = &run->request;
    struct http_response response = {.code = HTTP_OK, .content_type = HTTP_JSON};
    if (code != HTTP_OK) return http_route_line(arena, code, request->reason);
    if (!run_reads(run))
        return http_route_line(arena, http_route_code(run->batch.error->number, HTTP_UNAVAILABLE),
                               arena_text(arena, error_text(arena, run->batch.error)));
    const struct rest_read *first = &request->reads[0];
    if (!request->is_batch && first->code != HTTP_OK && !arena_over_budget(arena))
        return http_route_line(arena, first->code, arena_text(arena, first->message));
    code = rest_print_response(request, &response.body);
    return code == HTTP_OK ? response : http_route_line(arena, code, request->reason);
}

static struct run run_of(const struct http_call *call) {
    struct connection *connection = call->connection;
    return (struct run){.call = call,
                        .request = {.arena = call->arena,
                                    .waiter = &connection->waiter,
                                    .seed = connection->front->admission.seed}};
}

struct http_response rest_reads_answer_one(const struct http_call *call) {
    struct run run = run_of(call);
    return answer(&run, rest_parse_read(&run.request, call->parameters, call->body));
}

struct http_response rest_reads_answer_batch(const struct http_call *call) {
    struct run run = run_of(call);
    return answer(&run, rest_parse_batch(&run.request, call->body));
}
