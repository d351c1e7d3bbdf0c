/* rest_call.c: the columns, values and errors of a REST request, between JSON and a key batch. */
#include "server/front/rest_call.h"

#include "row/text/collation.h"

struct rest_request rest_call_request(const struct http_call *call) {
    return (struct rest_request){.arena = call->arena,
                                 .waiter = &call->connection->waiter,
                                 .seed = call->connection->front->admission.seed};
}

struct key_batch rest_call_batch(const struct http_call *call) {
    const char *description =
        arena_printf(call->arena, "%s %s", call->head->method == HTTP_DELETE ? "DELETE" : "POST",
                     arena_text(call->arena, call->head->path));
    return (struct key_batch){.arena = call->arena, .description = slice_of_text(description)};
}

/* Works like table_find_column, which prefers a name that differs only in case. */
const struct key_column *rest_call_column(const struct http_call *call,
                                          const struct key_columns *columns, struct slice name) {
    waiter_count(&call->connection->waiter, 8 * (size_t)columns->count);
    for (uint32_t i = 0; i < columns->count; i++)
        if (slice_equal_nocase(columns->items[i].name, name)) return &columns->items[i];
    for (uint32_t i = 0; i < columns->count; i++)
        if (collation_equal(COLLATION_UTF8MB3_GENERAL_CI, columns->items[i].name, name))
            return &columns->items[i];
    return NULL;
}

const char *rest_call_decode(const struct rest_request *request, const struct key_column *column,
                             const struct json *given, struct value *value_out) {
    const char *expected =
        rest_read_value(request, given, column == NULL ? NULL : &column->type, value_out);
    if (expected == NULL) return NULL;
    if (column == NULL) return arena_printf(request->arena, "the value must be %s", expected);
    return arena_printf(request->arena, "the value for column '%s' must be %s",
                        arena_text(request->arena, column->name), expected);
}

const char *rest_call_error_text(const struct http_call *call, const struct key_error *error) {
    return arena_printf(call->arena, "ERROR %u: %.*s", error->number, (int)error->message.size,
                        (const char *)error->message.data);
}

struct http_response rest_call_error(const struct http_call *call, const struct key_error *error,
                                     enum http_code otherwise) {
    return http_route_line(call->arena, http_route_code(error->number, otherwise),
                           rest_call_error_text(call, error));
}
