/* http.c: the state machine of an HTTP/1.1 connection, and the framing of bodies (RFC 9112).
 *
 *               head          http_read_body        body
 *     +--> HEAD -----> ROUTING --------------> BODY -----> ANSWERING
 *     |                   |                      |             |
 *     |                   | response             | too large   | response
 *     |                   v                      |             |
 *     +--------------- SKIPPING <----------------+-------------+          any state --> CLOSED
 *      end of the body
 *
 *   (HTTP-1) The head and the body are copied out of the input, so bytes that arrive while the
 *       driver works on a request never move them.
 *   (HTTP-2) A body is buffered only after the driver has asked for it, and grows with the bytes
 *       that arrive, never with the size that the head claims.
 *   (HTTP-3) After an early response the body is read and discarded, even if the connection closes
 *       next. Closing with unread input resets a TCP connection, and the client might then lose the
 *       response.
 */
#include "protocol/http/http.h"

#include <stdio.h>

#include "base/machine.h"
#include "base/meter.h"
#include "base/text.h"
#include "protocol/buffer/buffer.h"

#define REASON_BYTES_MAX 80

enum { HEAD, ROUTING, BODY, ANSWERING, SKIPPING, CLOSED };

static const struct machine_state states[] = {
    [HEAD] = {"head", TO(ROUTING) | TO(CLOSED)},
    [ROUTING] = {"routing", TO(BODY) | TO(SKIPPING) | TO(CLOSED)},
    [BODY] = {"body", TO(ANSWERING) | TO(SKIPPING) | TO(CLOSED)},
    [ANSWERING] = {"answering", TO(SKIPPING) | TO(CLOSED)},
    [SKIPPING] = {"skipping", TO(HEAD) | TO(CLOSED)},
    [CLOSED] = {"closed", 0},
};

/* The part of the request's body that comes next in the input. */
enum framing { FRAME_NOTHING, FRAME_DATA, FRAME_CHUNK_SIZE, FRAME_CHUNK_END, FRAME_TRAILER };

struct http {
    struct machine machine;
    struct chunk_source *source;
    size_t head_bytes_max, body_bytes_max;
    struct input input;
    struct output output;
    struct output head_text, body; /* The copies of the current request (HTTP-1). */
    struct http_head head;
    enum framing framing;
    uint64_t data_bytes; /* The bytes of the body, or of its current chunk, that are still due. */
};

struct http *http_open(struct chunk_source *source) {
    struct http *http = source->take(source, sizeof *http);
    *http = (struct http){.source = source};
    http_set_limits(http, HTTP_HEAD_BYTES_MAX, HTTP_BODY_BYTES_MAX);
    machine_open(&http->machine, states, HEAD);
    input_open(&http->input, source);
    output_open(&http->output, source);
    output_open(&http->head_text, source);
    output_open(&http->body, source);
    return http;
}

void http_close(struct http *http) {
    input_close(&http->input);
    output_close(&http->output);
    output_close(&http->head_text);
    output_close(&http->body);
    http->source->give(http->source, http, sizeof *http);
}

void http_set_limits(struct http *http, size_t head_bytes_max, size_t body_bytes_max) {
    http->head_bytes_max = head_bytes_max;
    http->body_bytes_max = body_bytes_max;
}

void http_abort(struct http *http) {
    if (http->machine.state != CLOSED) machine_move(&http->machine, CLOSED);
}

/* ---- responses ---- */

static const char *code_text(enum http_code code) {
    switch (code) {
    case HTTP_OK: return "200 OK";
    case HTTP_TEMPORARY_REDIRECT: return "307 Temporary Redirect";
    case HTTP_BAD_REQUEST: return "400 Bad Request";
    case HTTP_UNAUTHORIZED: return "401 Unauthorized";
    case HTTP_FORBIDDEN: return "403 Forbidden";
    case HTTP_NOT_FOUND: return "404 Not Found";
    case HTTP_METHOD_NOT_ALLOWED: return "405 Method Not Allowed";
    case HTTP_CONFLICT: return "409 Conflict";
    case HTTP_CONTENT_TOO_LARGE: return "413 Content Too Large";
    case HTTP_UNSUPPORTED_MEDIA_TYPE: return "415 Unsupported Media Type";
    case HTTP_TOO_MANY_REQUESTS: return "429 Too Many Requests";
    case HTTP_HEAD_TOO_LARGE: return "431 Request Header Fields Too Large";
    case HTTP_INTERNAL_ERROR: return "500 Internal Server Error";
    case HTTP_NOT_IMPLEMENTED: return "501 Not Implemented";
    case HTTP_UNAVAILABLE: return "503 Service Unavailable";
    case HTTP_GATEWAY_TIMEOUT: return "504 Gateway Timeout";
    case HTTP_VERSION_NOT_SUPPORTED: return "505 HTTP Version Not Supported";
    case HTTP_INSUFFICIENT_STORAGE: return "507 Insufficient Storage";
    }
    UNREACHABLE();
}

static void put_text(struct http *http, const char *text) {
    output_bytes(&http->output, slice_of_text(text));
}

void http_begin_response(struct http *http, const struct http_response *response) {
    char size[TEXT_U64_BYTES_MAX];
    if (http->machine.state == CLOSED) return;
    /* A client that still waits for "100 Continue" may or may not send its body. */
    if (response->closes || http->head.expects_continue) http->head.keeps_alive = false;
    put_text(http, "HTTP/1.1 ");
    put_text(http, code_text(response->code));
    put_text(http, "\r\nContent-Type: ");
    put_text(http, response->content_type);
    put_text(http, "\r\nContent-Length: ");
    output_bytes(&http->output, slice_of(size, text_format_u64(size, response->body.size)));
    put_text(http, "\r\nCache-Control: no-store\r\nConnection: ");
    put_text(http, http->head.keeps_alive ? "keep-alive\r\n" : "close\r\n");
    if (response->fields != NULL) put_text(http, response->fields);
    put_text(http, "\r\n");
}

void http_add_to_response(struct http *http, struct slice piece) {
    if (http->machine.state != CLOSED && http->head.method != HTTP_HEAD)
        output_bytes(&http->output, piece);
}

static void buffer_clear(struct output *buffer) {
    output_sent(buffer, output_whole(buffer).size);
    output_shrink(buffer);
}

void http_end_response(struct http *http) {
    if (http->machine.state == CLOSED) return;
    buffer_clear(&http->head_text);
    buffer_clear(&http->body);
    machine_move(&http->machine, http->head.expects_continue ? CLOSED : SKIPPING); /* HTTP-3 */
}

/* Writes a response whose body is one line. */
static void put_refusal(struct http *http, enum http_code code, const char *reason) {
    const struct http_response response = {
        .code = code, .content_type = HTTP_TEXT, .body = {.size = strlen(reason) + 1}};
    http_begin_response(http, &response);
    http_add_to_response(http, slice_of_text(reason));
    http_add_to_response(http, SLICE_LITERAL("\n"));
}

/* Closes the connection, because the start of the next request cannot be found. */
static void fail(struct http *http, enum http_code code, const char *reason) {
    http->head.keeps_alive = false;
    if (http->machine.state != SKIPPING) put_refusal(http, code, reason);
    machine_move(&http->machine, CLOSED);
}

struct slice http_unsent(const struct http *http) {
    return output_whole(&http->output);
}

void http_sent(struct http *http, size_t size) {
    output_sent(&http->output, size);
    if (http->machine.state != ANSWERING) output_shrink(&http->output);
}

/* ---- input ---- */

void http_receive(struct http *http, struct slice bytes) {
    if (http->machine.state == CLOSED || bytes.size == 0) return;
    memcpy(input_room(&http->input, bytes.size), bytes.data, bytes.size);
    input_added(&http->input, bytes.size);
}

/* The connection stops reading while this much input is buffered. A whole head always fits. */
static size_t ahead_bytes_max(const struct http *http) { return 2 * http->head_bytes_max; }

/* A closed connection goes on reading while it sends its last bytes (HTTP-3). */
bool http_wants_bytes(const struct http *http) {
    return http->machine.state == CLOSED || input_size(&http->input) < ahead_bytes_max(http);
}

static struct slice input_rest(const struct http *http) {
    return slice_of(bytes_after(http->input.data, http->input.start), input_size(&http->input));
}

/* Consumes the next line, and returns it with its end. Returns false if it has not arrived, or
 * exceeds `bytes_max`, which closes the connection. */
static bool take_line(struct http *http, size_t bytes_max, struct slice *line_out) {
    const struct slice rest = slice_part(input_rest(http), 0, bytes_max);
    const uint8_t *end = rest.size == 0 ? NULL : memchr(rest.data, '\n', rest.size);
    if (end == NULL && input_size(&http->input) > bytes_max) {
        char reason[REASON_BYTES_MAX];
        snprintf(reason, sizeof reason, "%s may have %zu KiB",
                 http->machine.state == HEAD ? "the request line and header fields"
                                             : "a line between chunks",
                 (size_t)(http->head_bytes_max / KIB));
        fail(http, HTTP_HEAD_TOO_LARGE, reason);
    }
    if (end == NULL) return false;
    *line_out = slice_part(rest, 0, (size_t)(end + 1 - rest.data));
    http->input.start += line_out->size;
    return true;
}

static bool is_empty_line(struct slice line) {
    return line.size == 1 || slice_equal(line, SLICE_LITERAL("\r\n"));
}

/* ---- the head ---- */

static void on_head(struct http *http) {
    struct http_head *head = &http->head;
    const char *reason;
    const enum http_code code = http_parse_head(output_whole(&http->head_text), head, &reason);
    if (code != HTTP_OK) {
        fail(http, code, reason);
        return;
    }
    http->data_bytes = head->body_bytes;
    http->framing = head->is_chunked       ? FRAME_CHUNK_SIZE
                    : head->body_bytes > 0 ? FRAME_DATA
                                           : FRAME_NOTHING;
    head->expects_continue &= http->framing != FRAME_NOTHING;
    machine_move(&http->machine, ROUTING);
}

/* Returns false if more input is needed. */
static bool read_head_line(struct http *http) {
    struct slice line;
    const size_t size = output_whole(&http->head_text).size;
    if (!take_line(http, http->head_bytes_max - size, &line)) return false;
    /* Old clients send an empty line after a body. */
    if (size == 0 && is_empty_line(line)) return true;
    output_bytes(&http->head_text, line);
    if (is_empty_line(line)) on_head(http);
    return true;
}

const struct http_head *http_head(const struct http *http) { return &http->head; }

/* ---- the body ---- */

/* Responds at once, and returns false, if the body cannot grow by `size` bytes. */
static bool body_has_room(struct http *http, uint64_t size) {
    const size_t held = output_whole(&http->body).size;
    if (size > http->body_bytes_max - held) {
        char reason[REASON_BYTES_MAX];
        snprintf(reason, sizeof reason, "the body may have %zu MiB; split the batch",
                 (size_t)(http->body_bytes_max / MIB));
        put_refusal(http, HTTP_CONTENT_TOO_LARGE, reason);
    } else if (held + size > ahead_bytes_max(http) && !meter_has_room(http->source, size)) {
        put_refusal(http, HTTP_UNAVAILABLE, "the body exceeds a memory limit; split the batch");
    } else {
        return true;
    }
    http_end_response(http);
    return false;
}

void http_read_body(struct http *http) {
    if (http->machine.state == CLOSED) return;
    machine_move(&http->machine, BODY);
    if (!body_has_room(http, http->data_bytes) || !http->head.expects_continue) return;
    put_text(http, "HTTP/1.1 100 Continue\r\n\r\n");
    http->head.expects_continue = false;
}

struct slice http_body(const struct http *http) {
    return output_whole(&http->body);
}

static bool read_data(struct http *http) {
    const struct slice piece = slice_part(input_rest(http), 0, http->data_bytes);
    if (piece.size == 0) return false;
    /* Other connections of the account may have taken the room that there was at the head. */
    if (http->machine.state == BODY && body_has_room(http, piece.size))
        output_bytes(&http->body, piece); /* HTTP-2 */
    http->input.start += piece.size;
    http->data_bytes -= piece.size;
    if (http->data_bytes == 0)
        http->framing = http->head.is_chunked ? FRAME_CHUNK_END : FRAME_NOTHING;
    return true;
}

/* Reads a line without its CRLF. Returns false if it is malformed. */
static bool on_chunk_line(struct http *http, struct slice line) {
    if (http->framing != FRAME_CHUNK_SIZE) {
        if (line.size > 0) return http->framing == FRAME_TRAILER;
        http->framing = http->framing == FRAME_TRAILER ? FRAME_NOTHING : FRAME_CHUNK_SIZE;
        return true;
    }
    const uint8_t *extension = memchr(line.data, ';', line.size);
    if (extension != NULL) line.size = (size_t)(extension - line.data);
    if (!http_parse_hex(line, &http->data_bytes)) return false;
    http->framing = http->data_bytes == 0 ? FRAME_TRAILER : FRAME_DATA;
    if (http->machine.state == BODY) (void)body_has_room(http, http->data_bytes);
    return true;
}

/* Returns false if more input is needed. */
static bool read_body_part(struct http *http) {
    struct slice line;
    if (http->framing == FRAME_DATA) return read_data(http);
    if (!take_line(http, http->head_bytes_max, &line)) return false;
    /* Proxies disagree on whether a bare LF ends such a line, so only CRLF is accepted. */
    if (line.size < 2 || line.data[line.size - 2] != '\r' ||
        !on_chunk_line(http, slice_part(line, 0, line.size - 2)))
        fail(http, HTTP_BAD_REQUEST, "a chunk of the body is malformed");
    return true;
}

static void on_body_end(struct http *http) {
    if (http->machine.state == BODY) {
        machine_move(&http->machine, ANSWERING);
        return;
    }
    machine_move(&http->machine, http->head.keeps_alive ? HEAD : CLOSED);
    http->head = (struct http_head){0};
}

/* Consumes one line or one piece of data. Returns false if it needs input or the driver. */
static bool advance(struct http *http) {
    if (http->machine.state == HEAD) return read_head_line(http);
    if (http->machine.state != BODY && http->machine.state != SKIPPING) return false;
    if (http->framing != FRAME_NOTHING) return read_body_part(http);
    on_body_end(http);
    return true;
}

enum http_step http_next(struct http *http) {
    while (advance(http)) continue;
    if (http->machine.state == ROUTING) return HTTP_STEP_HEAD;
    if (http->machine.state == ANSWERING) return HTTP_STEP_BODY;
    if (http->machine.state == CLOSED) return HTTP_STEP_CLOSE;
    if (http->machine.state != HEAD || input_size(&http->input) > 0 ||
        output_whole(&http->head_text).size > 0)
        return HTTP_STEP_PARTIAL;
    input_release(&http->input);
    return HTTP_STEP_IDLE;
}
