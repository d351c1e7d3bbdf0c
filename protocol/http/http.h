/* protocol/http/http.h: the server side of HTTP/1.1 (RFC 9112), as a state machine without I/O.
 *
 * The driver passes in received bytes, and calls http_next. It sees each request twice. First it
 * gets the head, and either responds at once or asks for the body. So the body of a client that has
 * not authenticated is never buffered. Pipelined requests are answered one after the other.
 *
 * All memory comes from the chunk source given to http_open. The slices of a head and a body are
 * valid until http_end_response.
 */
#ifndef PROTOCOL_HTTP_HTTP_H
#define PROTOCOL_HTTP_HTTP_H

#include "base/arena.h"
#include "base/limits.h"

/* The default limits. The head is the request line and all header fields together. */
#define HTTP_HEAD_BYTES_MAX ((size_t)8 * KIB)
#define HTTP_BODY_BYTES_MAX ((size_t)4 * MIB)

struct http;

enum http_method { HTTP_GET, HTTP_HEAD, HTTP_POST, HTTP_DELETE, HTTP_OTHER_METHOD };

enum http_code {
    HTTP_OK = 200,
    HTTP_TEMPORARY_REDIRECT = 307,
    HTTP_BAD_REQUEST = 400,
    HTTP_UNAUTHORIZED = 401,
    HTTP_FORBIDDEN = 403,
    HTTP_NOT_FOUND = 404,
    HTTP_METHOD_NOT_ALLOWED = 405,
    HTTP_CONFLICT = 409,
    HTTP_CONTENT_TOO_LARGE = 413,
    HTTP_UNSUPPORTED_MEDIA_TYPE = 415,
    HTTP_TOO_MANY_REQUESTS = 429,
    HTTP_HEAD_TOO_LARGE = 431,
    HTTP_INTERNAL_ERROR = 500,
    HTTP_NOT_IMPLEMENTED = 501,
    HTTP_UNAVAILABLE = 503,
    HTTP_GATEWAY_TIMEOUT = 504,
    HTTP_VERSION_NOT_SUPPORTED = 505,
    HTTP_INSUFFICIENT_STORAGE = 507,
};

struct http_head {
    enum http_method method;
    struct slice path, query; /* Both are still percent-encoded. */
    struct slice fields;      /* All lines after the request line. */
    /* The values of the fields Authorization, X-API-KEY and Origin. An absent one is empty. */
    struct slice authorization, api_key, origin;
    /* The framing of the body. body_bytes is its Content-Length, and 0 if it is chunked. */
    uint64_t body_bytes;
    bool is_chunked;
    bool expects_continue; /* The client waits for "100 Continue" before it sends the body. */
    bool keeps_alive;      /* The client wants the connection to stay open after the response. */
};

struct http *http_open(struct chunk_source *source);
void http_close(struct http *http);
/* Replaces the default limits of a request, before the first byte is received. */
void http_set_limits(struct http *http, size_t head_bytes_max, size_t body_bytes_max);

/* Copies received bytes into the input. */
void http_receive(struct http *http, struct slice bytes);
/* Returns false while enough input is waiting for the current request to end. */
bool http_wants_bytes(const struct http *http);

enum http_step {
    HTTP_STEP_IDLE,    /* No byte of the next request has arrived. */
    HTTP_STEP_PARTIAL, /* The rest of a request has yet to arrive. */
    HTTP_STEP_HEAD,    /* A head has arrived. Call http_read_body, or respond. */
    HTTP_STEP_BODY,    /* The body that http_read_body asked for has arrived. Respond. */
    HTTP_STEP_CLOSE,   /* Send the unsent output, and close the socket. */
};
/* Consumes input until the driver has to act. It answers a malformed or oversized request itself.
 */
enum http_step http_next(struct http *http);
const struct http_head *http_head(const struct http *http);
void http_read_body(struct http *http);
struct slice http_body(const struct http *http);

#define HTTP_TEXT "text/plain; charset=utf-8"
#define HTTP_JSON "application/json"

struct http_response {
    enum http_code code;
    const char *content_type;
    const char *fields; /* Further header lines, each with its CRLF, or NULL. */
    struct slice body;
    bool closes; /* The connection closes after this response. */
};
/* To respond, call http_begin_response, pass all of response->body to http_add_to_response in any
 * number of pieces, and call http_end_response. An unread body of the request is then skipped. */
void http_begin_response(struct http *http, const struct http_response *response);
void http_add_to_response(struct http *http, struct slice piece);
void http_end_response(struct http *http);
/* Makes http_next return HTTP_STEP_CLOSE from now on. It may be called in any state. */
void http_abort(struct http *http);

/* Returns the bytes to send, which are valid until the next call on this connection. */
struct slice http_unsent(const struct http *http);
void http_sent(struct http *http, size_t size);

/* ---- http_head.c: functions without a connection ---- */

/* Parses a head, which ends with its empty line. The result points into `text`. Returns HTTP_OK, or
 * the code to respond with and a reason. */
enum http_code http_parse_head(struct slice text, struct http_head *head_out,
                               const char **reason_out);

/* Finds the value of the first header field with this name, regardless of case. */
MUST_USE bool http_find_field(const struct http_head *head, const char *name,
                              struct slice *value_out);

/* Returns whether the field Content-Type names the media type application/json. */
bool http_has_json(const struct http_head *head);

/* Parses the 1 to 16 hexadecimal digits of a chunk's size or a percent escape. */
MUST_USE bool http_parse_hex(struct slice digits, uint64_t *number_out);

enum { HTTP_PARAMETERS_MAX = 2 };
/* Matches a path against a pattern, in which each `*` stands for one segment. It stores those
 * segments, still encoded, in `parameters_out`. */
bool http_match_path(const char *pattern, struct slice path,
                     struct slice parameters_out[HTTP_PARAMETERS_MAX]);
/* Resolves the percent escapes of a segment. The result may point into it. */
struct slice http_decode_segment(struct slice segment, struct arena *arena);

struct http_login {
    struct slice user, password;
};
/* Reads "Authorization: Basic", or else "X-API-KEY: USER.PASSWORD". Returns false if the head has
 * neither in a valid form. */
MUST_USE bool http_read_login(const struct http_head *head, struct arena *arena,
                              struct http_login *login_out);

#endif
