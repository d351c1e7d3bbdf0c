/* rest_value.c: SQL values in the JSON of RonDB's REST interface, and its responses.
 *
 *     pk-read   {"code":200,"operationId":ID,"data":{COLUMN:VALUE}}
 *     batch     {"result":[{"code":200,"message":"OK","body":{"operationId":ID,"data":{..}}}]}
 *     scan      {"data":[{COLUMN:VALUE}],"rows":COUNT}
 */
#include "base/codec/base64.h"
#include "base/text.h"
#include "base/utf8.h"
#include "protocol/http/rest.h"
#include "row/json/json.h"
#include "row/type/temporal.h"
#include "row/type/vector.h"

/* A long binary value is encoded in pieces of this size, which is a multiple of 3. */
#define PIECE_BYTES ((size_t)48 * KIB)

enum rest_form rest_form_of(const struct column_type *type) {
    if (column_type_is_vector(type)) return REST_NUMBERS;
    return column_kind_is_string(type->kind) && !column_kind_is_text(type->kind) ? REST_BASE64
                                                                                 : REST_TEXT;
}

/* ---- values from the client ---- */

static const char *read_binary(const struct json *given, const struct column_type *type,
                               struct arena *arena, struct value *value_out) {
    struct slice bytes;
    if (given->kind != JSON_STRING || !base64_decode(given->text, arena, &bytes))
        return type->kind == COLUMN_BIT ? "a number, or a string in Base64" : "a string in Base64";
    *value_out = value_of_binary(bytes);
    return NULL;
}

static const char *read_timestamp(const struct json *given, struct value *value_out) {
    static const char expected[] = "a time in UTC from 1970 to 2038, as \"YYYY-MM-DD HH:MM:SS\"";
    const uint32_t flags = TEMPORAL_NO_ZERO_IN_DATE | TEMPORAL_NO_ZERO_DATE;
    struct temporal_parsed parsed;
    if (given->kind != JSON_STRING ||
        temporal_parse_date_time(given->text, FSP_MAX, flags, &parsed) != STATUS_OK)
        return expected;
    int64_t us = temporal_to_epoch_us(parsed.packed);
    if (parsed.offset_minutes != TEMPORAL_OFFSET_NONE)
        us -= parsed.offset_minutes * (60 * US_PER_SECOND);
    if (us < TIMESTAMP_US_MIN || us > TIMESTAMP_US_MAX) return expected;
    *value_out = value_of_temporal(VALUE_TIMESTAMP, us, FSP_MAX);
    return NULL;
}

/* A JSON column takes any value. SQL parses its text like that of any other client. */
static const char *read_document(const struct rest_request *request, const struct json *given,
                                 struct value *value_out) {
    struct buffer text = buffer_of(request->arena);
    struct json_writer writer = {
        .text = &text, .bytes_max = REST_RESPONSE_BYTES_MAX, .waiter = request->waiter};
    json_write(given, &writer);
    *value_out = value_of_string(buffer_slice(&text), COLLATION_DEFAULT);
    return writer.status == STATUS_OK ? NULL : "a shorter document";
}

/* The numbers pass through their text, so that they are rounded as by STRING_TO_VECTOR. */
static const char *read_vector(const struct rest_request *request, const struct json *given,
                               struct value *value_out) {
    struct buffer bytes = buffer_of(request->arena);
    struct value text;
    if (read_document(request, given, &text) != NULL ||
        vector_from_text(value_slice(&text), &bytes) != STATUS_OK)
        return "an array of 1 to 16,383 numbers in the range of FLOAT";
    *value_out = value_of_binary(buffer_slice(&bytes));
    return NULL;
}

const char *rest_read_value(const struct rest_request *request, const struct json *given,
                            const struct column_type *type, struct value *value_out) {
    static const struct column_type unknown = {.kind = COLUMN_NULL};
    if (type == NULL) type = &unknown;
    *value_out = (struct value){.kind = VALUE_NULL};
    if (given->kind == JSON_NULL) return NULL;
    const bool is_nested = given->kind == JSON_ARRAY || given->kind == JSON_OBJECT;
    if (type->kind == COLUMN_JSON || (type == &unknown && is_nested))
        return read_document(request, given, value_out);
    if (column_type_is_vector(type) && given->kind != JSON_STRING)
        return read_vector(request, given, value_out);
    if (is_nested) return "a number or a string";
    if (rest_form_of(type) != REST_TEXT ||
        (type->kind == COLUMN_BIT && (given->kind == JSON_STRING || given->kind == JSON_DECIMAL)))
        return read_binary(given, type, request->arena, value_out);
    if (type->kind == COLUMN_TIMESTAMP) return read_timestamp(given, value_out);
    switch (given->kind) {
    case JSON_FALSE:
    case JSON_TRUE: *value_out = value_of_int(given->kind == JSON_TRUE); break;
    case JSON_INT: *value_out = value_of_int(given->i); break;
    case JSON_UINT: *value_out = value_of_uint(given->u); break;
    case JSON_DOUBLE: *value_out = value_of_double(given->d); break;
    default: *value_out = value_of_string(given->text, COLLATION_DEFAULT); break;
    }
    return NULL;
}

/* ---- values for the client ---- */

static void put(struct json_writer *writer, const char *text) {
    buffer_append_text(writer->text, text);
}

static void put_string(struct json_writer *writer, struct slice text) {
    json_write(&(struct json){.kind = JSON_STRING, .text = text}, writer);
}

/* Returns whether the response may grow by `size` bytes. Otherwise the writer fails. */
static bool has_room(struct json_writer *writer, size_t size) {
    if (writer->status == STATUS_OK &&
        (writer->text->size + size > writer->bytes_max || arena_over_budget(writer->text->arena)))
        writer->status = STATUS_TOO_LARGE;
    return writer->status == STATUS_OK;
}

static void put_long(struct json_writer *writer, struct slice bytes,
                     void (*append)(struct slice, struct buffer *)) {
    for (size_t at = 0; at < bytes.size && has_room(writer, bytes.size - at); at += PIECE_BYTES) {
        const struct slice piece = slice_part(bytes, at, PIECE_BYTES);
        append(piece, writer->text);
        waiter_count(writer->waiter, piece.size);
    }
}

static void append_verbatim(struct slice bytes, struct buffer *out) { buffer_append(out, bytes); }

static void put_binary(struct json_writer *writer, struct slice bytes) {
    put(writer, "\"");
    put_long(writer, bytes, base64_append);
    put(writer, "\"");
}

static void put_float(struct json_writer *writer, float number) {
    char text[VALUE_TEXT_BYTES_MAX];
    buffer_append(writer->text, slice_of(text, text_format_whole_float(text, number)));
}

static void put_vector(struct json_writer *writer, struct slice vector) {
    put(writer, "[");
    for (size_t at = 0; at < vector.size && has_room(writer, 0); at += VECTOR_ELEMENT_SIZE) {
        float element;
        memcpy(&element, vector.data + at, sizeof element);
        if (at > 0) put(writer, ",");
        put_float(writer, element);
        waiter_count(writer->waiter, VALUE_TEXT_BYTES_MAX);
    }
    put(writer, "]");
}

static void put_value(struct json_writer *writer, const struct rest_column *column,
                      const struct value *value) {
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    switch ((enum value_kind)value->kind) {
    case VALUE_NULL: put(writer, "null"); return;
    case VALUE_FLOAT: put_float(writer, (float)value->d); return;
    case VALUE_INT:
    case VALUE_UINT:
    case VALUE_DOUBLE:
    case VALUE_DECIMAL: buffer_append(writer->text, value_text(value, memory)); return;
    /* The year 0 is shown as 0000, which is no number in JSON. */
    case VALUE_YEAR:
        buffer_append(writer->text, slice_of(memory, uint_to_text(value->u, memory)));
        return;
    case VALUE_JSON:
        put_long(writer, json_tags_split(value_slice(value)).text, append_verbatim);
        return;
    case VALUE_BIT: put_binary(writer, value_text(value, memory)); return;
    case VALUE_STRING:
    case VALUE_DATE:
    case VALUE_TIME:
    case VALUE_DATETIME:
    case VALUE_TIMESTAMP:
    case VALUE_ENUM:
    case VALUE_SET: break;
    }
    const struct slice text = value_text(value, memory);
    if (column->form == REST_NUMBERS && vector_is_valid(text))
        put_vector(writer, text);
    else
        (column->form == REST_TEXT ? put_string : put_binary)(writer, text);
}

/* ---- responses ---- */

static void put_row(struct json_writer *writer, const struct rest_column *columns, uint32_t count,
                    const struct value *row) {
    put(writer, "{");
    for (uint32_t i = 0; i < count; i++) {
        if (i > 0) put(writer, ",");
        put_string(writer, columns[i].name);
        put(writer, ":");
        put_value(writer, &columns[i], &row[columns[i].place]);
    }
    put(writer, "}");
}

static void put_data(struct json_writer *writer, const struct rest_operation *operation) {
    put(writer, "\"operationId\":");
    put_string(writer, operation->id);
    put(writer, ",\"data\":");
    put_row(writer, operation->columns, operation->code == HTTP_OK ? operation->column_count : 0,
            operation->row);
}

static void put_result(struct json_writer *writer, const struct rest_operation *operation) {
    uint8_t memory[INTEGER_TEXT_BYTES_MAX];
    put(writer, "{\"code\":");
    buffer_append(writer->text, slice_of(memory, uint_to_text(operation->code, memory)));
    put(writer, ",\"message\":");
    /* A message that quotes a value may have been cut inside a character. */
    put_string(writer, slice_part(operation->message, 0, utf8_valid_size(operation->message)));
    put(writer, ",\"body\":{");
    put_data(writer, operation);
    put(writer, "}}");
}

static enum http_code finish(struct rest_request *request, struct json_writer *writer,
                             struct slice *body_out) {
    *body_out = buffer_slice(writer->text);
    if (has_room(writer, 0)) return HTTP_OK;
    const bool is_cancelled = writer->status == STATUS_CANCELLED;
    request->reason = is_cancelled ? "the request was interrupted"
                                   : "the response exceeds 256 MiB or a memory limit; read fewer "
                                     "rows or columns at a time";
    return is_cancelled ? HTTP_UNAVAILABLE : HTTP_CONTENT_TOO_LARGE;
}

enum http_code rest_print_response(struct rest_request *request, struct slice *body_out) {
    struct buffer text = buffer_of(request->arena);
    struct json_writer writer = {
        .text = &text, .bytes_max = REST_RESPONSE_BYTES_MAX, .waiter = request->waiter};
    put(&writer, request->is_batch ? "{\"result\":[" : "{\"code\":200,");
    for (uint32_t i = 0; i < request->operation_count && has_room(&writer, 0); i++) {
        if (i > 0) put(&writer, ",");
        (request->is_batch ? put_result : put_data)(&writer, &request->operations[i]);
    }
    put(&writer, request->is_batch ? "]}\n" : "}\n");
    return finish(request, &writer, body_out);
}

enum http_code rest_print_rows(struct rest_request *request, const struct rest_rows *rows,
                               struct slice *body_out) {
    struct buffer text = buffer_of(request->arena);
    struct json_writer writer = {
        .text = &text, .bytes_max = REST_RESPONSE_BYTES_MAX, .waiter = request->waiter};
    put(&writer, "{\"data\":[");
    for (uint64_t i = 0; i < rows->row_count && has_room(&writer, 0); i++) {
        if (i > 0) put(&writer, ",");
        put_row(&writer, rows->columns, rows->column_count, &rows->values[i * rows->column_count]);
    }
    buffer_printf(&text, "],\"rows\":%llu}\n", (unsigned long long)rows->row_count);
    return finish(request, &writer, body_out);
}
