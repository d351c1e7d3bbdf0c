/* http_head.c: parses the request line and the header fields of HTTP/1.1 (RFC 9112).
 *
 *   (HTTP-HEAD-1) A head whose body could be delimited in two ways is refused. A proxy in front of
 *       the server might otherwise see other requests than the server does (request smuggling).
 */
#include "base/codec/base64.h"
#include "base/codec/hex.h"
#include "base/text.h"
#include "protocol/http/http.h"

struct parser {
    struct http_head *head;
    bool is_old; /* The client speaks HTTP/1.0. */
    bool has_length, asks_to_close;
    const char *reason;
};

static enum http_code refuse(struct parser *parser, enum http_code code, const char *reason) {
    parser->reason = reason;
    return code;
}

/* Removes and returns the bytes before the first `separator`, and removes that too. Without one, it
 * takes all bytes. */
static struct slice take_until(struct slice *rest, uint8_t separator) {
    const uint8_t *found = rest->size == 0 ? NULL : memchr(rest->data, separator, rest->size);
    const size_t size = found == NULL ? rest->size : (size_t)(found - rest->data);
    const struct slice taken = slice_part(*rest, 0, size);
    *rest = slice_part(*rest, size + (found != NULL), rest->size);
    return taken;
}

static struct slice take_line(struct slice *rest) {
    struct slice line = take_until(rest, '\n');
    if (line.size > 0 && line.data[line.size - 1] == '\r') line.size--;
    return line;
}

static bool is_blank(uint8_t byte) { return byte == ' ' || byte == '\t'; }

static struct slice trim(struct slice text) {
    while (text.size > 0 && is_blank(text.data[0])) text = slice_part(text, 1, text.size);
    while (text.size > 0 && is_blank(text.data[text.size - 1])) text.size--;
    return text;
}

static bool has_control(struct slice text) {
    bool found = false;
    for (size_t i = 0; i < text.size; i++) found |= text.data[i] < ' ' && text.data[i] != '\t';
    return found;
}

static bool is_token(struct slice text) {
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] <= ' ' || text.data[i] >= 0x7f) return false;
    return text.size > 0;
}

/* ---- the request line ---- */

static enum http_method method_of(struct slice name) {
    if (slice_equal(name, SLICE_LITERAL("POST"))) return HTTP_POST;
    if (slice_equal(name, SLICE_LITERAL("GET"))) return HTTP_GET;
    if (slice_equal(name, SLICE_LITERAL("DELETE"))) return HTTP_DELETE;
    return slice_equal(name, SLICE_LITERAL("HEAD")) ? HTTP_HEAD : HTTP_OTHER_METHOD;
}

/* Removes the scheme and the host, with which the client of a proxy begins its target. */
static struct slice path_of(struct slice target) {
    size_t slash_count = 0;
    if (target.size == 0 || target.data[0] == '/') return target;
    for (size_t i = 0; i < target.size; i++)
        if (target.data[i] == '/' && ++slash_count == 3) return slice_part(target, i, target.size);
    return target;
}

static enum http_code read_request_line(struct parser *parser, struct slice line) {
    const bool is_printable = !has_control(line);
    const struct slice method = take_until(&line, ' ');
    struct slice target = take_until(&line, ' ');
    if (!is_printable || !is_token(method) || target.size == 0 ||
        !slice_equal(slice_part(line, 0, 5), SLICE_LITERAL("HTTP/")))
        return refuse(parser, HTTP_BAD_REQUEST, "the request line is not that of HTTP");
    parser->is_old = slice_equal(line, SLICE_LITERAL("HTTP/1.0"));
    if (!parser->is_old && !slice_equal(line, SLICE_LITERAL("HTTP/1.1")))
        return refuse(parser, HTTP_VERSION_NOT_SUPPORTED, "use HTTP/1.1");
    parser->head->method = method_of(method);
    parser->head->path = path_of(take_until(&target, '?'));
    parser->head->query = target;
    parser->head->keeps_alive = !parser->is_old;
    return HTTP_OK;
}

/* ---- header fields ---- */

static enum http_code read_length(struct parser *parser, struct slice value) {
    if (parser->has_length || text_parse_u64(value, &parser->head->body_bytes) != STATUS_OK)
        return refuse(parser, HTTP_BAD_REQUEST, "Content-Length must be one number");
    parser->has_length = true;
    return HTTP_OK;
}

static enum http_code read_transfer_encoding(struct parser *parser, struct slice value) {
    if (parser->head->is_chunked || parser->is_old || !slice_is_word(value, "chunked"))
        return refuse(parser, HTTP_NOT_IMPLEMENTED, "the only Transfer-Encoding is chunked");
    parser->head->is_chunked = true;
    return HTTP_OK;
}

static void read_connection(struct parser *parser, struct slice value) {
    while (value.size > 0) {
        const struct slice option = trim(take_until(&value, ','));
        parser->asks_to_close |= slice_is_word(option, "close");
        parser->head->keeps_alive |= slice_is_word(option, "keep-alive");
    }
}

static enum http_code read_field(struct parser *parser, struct slice line) {
    struct http_head *head = parser->head;
    struct slice value = line;
    const struct slice name = take_until(&value, ':');
    /* This also refuses a folded line, and a space before the colon (HTTP-HEAD-1). */
    if (name.size == line.size || !is_token(name) || has_control(value))
        return refuse(parser, HTTP_BAD_REQUEST, "a header field is malformed");
    value = trim(value);
    if (slice_is_word(name, "content-length")) return read_length(parser, value);
    if (slice_is_word(name, "transfer-encoding")) return read_transfer_encoding(parser, value);
    if (slice_is_word(name, "content-encoding") && !slice_is_word(value, "identity"))
        return refuse(parser, HTTP_UNSUPPORTED_MEDIA_TYPE, "send the body without compression");
    if (slice_is_word(name, "connection")) read_connection(parser, value);
    if (slice_is_word(name, "authorization")) head->authorization = value;
    if (slice_is_word(name, "x-api-key")) head->api_key = value;
    if (slice_is_word(name, "origin")) head->origin = value;
    if (slice_is_word(name, "expect"))
        head->expects_continue = !parser->is_old && slice_is_word(value, "100-continue");
    return HTTP_OK;
}

enum http_code http_parse_head(struct slice text, struct http_head *head_out,
                               const char **reason_out) {
    struct parser parser = {.head = head_out};
    *head_out = (struct http_head){0};
    enum http_code code = read_request_line(&parser, take_line(&text));
    head_out->fields = text;
    for (struct slice line; code == HTTP_OK && (line = take_line(&text)).size > 0;)
        code = read_field(&parser, line);
    if (code == HTTP_OK && parser.has_length && head_out->is_chunked) /* HTTP-HEAD-1 */
        code = refuse(&parser, HTTP_BAD_REQUEST, "give Content-Length or Transfer-Encoding");
    head_out->keeps_alive &= !parser.asks_to_close;
    *reason_out = parser.reason;
    return code;
}

bool http_find_field(const struct http_head *head, const char *name, struct slice *value_out) {
    for (struct slice rest = head->fields, line; (line = take_line(&rest)).size > 0;) {
        if (!slice_is_word(take_until(&line, ':'), name)) continue;
        *value_out = trim(line);
        return true;
    }
    return false;
}

/* ---- paths and credentials ---- */

bool http_match_path(const char *pattern, struct slice path,
                     struct slice parameters_out[HTTP_PARAMETERS_MAX]) {
    size_t at = 0, count = 0;
    for (; *pattern != '\0'; pattern++) {
        if (*pattern == '*') {
            struct slice rest = slice_part(path, at, path.size);
            CHECK(count < HTTP_PARAMETERS_MAX);
            parameters_out[count] = take_until(&rest, '/');
            at += parameters_out[count++].size;
        } else if (at == path.size || path.data[at++] != (uint8_t)*pattern) {
            return false;
        }
    }
    return at == path.size;
}

bool http_has_json(const struct http_head *head) {
    struct slice type;
    return http_find_field(head, "content-type", &type) &&
           slice_is_word(trim(take_until(&type, ';')), HTTP_JSON);
}

bool http_parse_hex(struct slice digits, uint64_t *number_out) {
    *number_out = 0;
    for (size_t i = 0; i < digits.size; i++) {
        const int digit = hex_value(digits.data[i]);
        if (digit < 0) return false;
        *number_out = *number_out << 4 | (uint64_t)digit;
    }
    return digits.size > 0 && digits.size <= 16;
}

struct slice http_decode_segment(struct slice segment, struct arena *arena) {
    if (segment.size == 0 || memchr(segment.data, '%', segment.size) == NULL) return segment;
    struct buffer decoded = buffer_of(arena);
    for (size_t i = 0; i < segment.size; i++) {
        uint64_t byte;
        const bool is_escape = segment.data[i] == '%' && i + 2 < segment.size &&
                               http_parse_hex(slice_part(segment, i + 1, 2), &byte);
        buffer_append_byte(&decoded, is_escape ? (uint8_t)byte : segment.data[i]);
        if (is_escape) i += 2;
    }
    return buffer_slice(&decoded);
}

static bool login_split(struct slice text, uint8_t separator, struct http_login *login_out) {
    login_out->password = text;
    login_out->user = take_until(&login_out->password, separator);
    return login_out->user.size < text.size;
}

bool http_read_login(const struct http_head *head, struct arena *arena,
                     struct http_login *login_out) {
    struct slice rest = head->authorization, pair;
    if (!slice_is_word(take_until(&rest, ' '), "basic"))
        return login_split(head->api_key, '.', login_out);
    return base64_decode(trim(rest), arena, &pair) && login_split(pair, ':', login_out);
}
