/* test_http.c: tests the framing of HTTP requests, and the limits on a client's bytes. */
#include <criterion/criterion.h>

#include "protocol/http/http.h"
#include "tests/unit/base/chunks.h"

struct world {
    struct chunks chunks;
    struct arena arena;
    struct http *http;
    struct buffer seen; /* One word for each step, and for each response's status code. */
};

static void world_open(struct world *world) {
    world->chunks = chunks_open();
    arena_open(&world->arena, &world->chunks.source, 0);
    world->http = http_open(&world->chunks.source);
    world->seen = buffer_of(&world->arena);
}

static void world_close(struct world *world) {
    http_close(world->http);
    arena_close(&world->arena);
    cr_expect_eq(world->chunks.out_bytes, 0);
}

static void note_output(struct world *world) {
    const struct slice output = http_unsent(world->http);
    const char *at = arena_text(&world->arena, output);
    for (; (at = strstr(at, "HTTP/1.1 ")) != NULL; at++)
        buffer_printf(&world->seen, "%.3s ", at + 9);
    http_sent(world->http, output.size);
}

static void respond(struct world *world, enum http_code code) {
    http_begin_response(world->http, &(struct http_response){code, .content_type = HTTP_TEXT});
    http_end_response(world->http);
}

/* Reads the body of each POST, refuses all other requests, and returns the last step. */
static enum http_step feed(struct world *world, struct slice bytes) {
    http_receive(world->http, bytes);
    for (;;) {
        const enum http_step step = http_next(world->http);
        note_output(world);
        if (step == HTTP_STEP_BODY) {
            buffer_printf(&world->seen, "[%s] ", arena_text(&world->arena, http_body(world->http)));
            respond(world, HTTP_OK);
        } else if (step != HTTP_STEP_HEAD) {
            return step;
        } else if (http_head(world->http)->method == HTTP_POST) {
            http_read_body(world->http);
        } else {
            respond(world, HTTP_UNAUTHORIZED);
        }
    }
}

/* The outcome must not depend on how the bytes are split into reads. */
static void expect_steps(const char *input, const char *expected) {
    static const char *const ends[] = {
        [HTTP_STEP_IDLE] = "idle", [HTTP_STEP_PARTIAL] = "partial", [HTTP_STEP_CLOSE] = "close"};
    const struct slice bytes = slice_of_text(input);
    for (size_t size = 1; size < 1000; size *= 7) {
        struct world world;
        enum http_step step = HTTP_STEP_IDLE;
        world_open(&world);
        for (size_t at = 0; at < bytes.size; at += size)
            step = feed(&world, slice_part(bytes, at, size));
        buffer_printf(&world.seen, "%s", ends[step]);
        cr_expect_str_eq(arena_text(&world.arena, buffer_slice(&world.seen)), expected, "%s: %s",
                         input, arena_text(&world.arena, buffer_slice(&world.seen)));
        world_close(&world);
    }
}

#define POST    "POST / HTTP/1.1\r\n"
#define CHUNKED POST "Transfer-Encoding: chunked\r\n\r\n"

Test(http, pipelined_requests_are_answered_in_order) {
    expect_steps(POST "content-LENGTH: 2\r\n\r\nab\r\n" CHUNKED "1;x=y\r\nc\r\nA\r\n0123456789\r\n"
                      "0\r\nTrailer: t\r\n\r\n" POST "\r\n",
                 "[ab] 200 [c0123456789] 200 [] 200 idle");
    expect_steps(POST "Content-Length: 2\r\n\r\na", "partial");
    expect_steps(POST, "partial");
}

Test(http, the_client_decides_whether_the_connection_stays) {
    expect_steps(POST "Connection: TE, close\r\n\r\n" POST "\r\n", "[] 200 close");
    expect_steps("POST / HTTP/1.0\n\n", "[] 200 close");
    expect_steps("POST / HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n", "[] 200 idle");
}

Test(http, the_body_of_a_refused_request_is_never_taken_for_a_request) {
    expect_steps("PUT / HTTP/1.1\r\nContent-Length: 19\r\n\r\n" POST "\r\n", "401 idle");
    expect_steps("PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n13\r\n" POST
                 "\r\n\r\n0\r\n\r\n",
                 "401 idle");
    expect_steps("PUT / HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\n",
                 "401 close");
    expect_steps(POST "Expect: 100-continue\r\nContent-Length: 1\r\n\r\na", "100 [a] 200 idle");
}

Test(http, ambiguous_framing_closes_the_connection) {
    expect_steps(POST "Content-Length: 1\r\nContent-Length: 2\r\n\r\nab", "400 close");
    expect_steps(POST "Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n", "400 close");
    expect_steps(POST "Content-Length : 1\r\n\r\na", "400 close");
    expect_steps(POST "Content-Length: +1\r\n\r\na", "400 close");
    expect_steps(POST "A: b\r\n Content-Length: 1\r\n\r\na", "400 close");
    expect_steps(POST "A: b\rContent-Length: 1\r\n\r\na", "400 close");
    expect_steps(POST "Transfer-Encoding: gzip, chunked\r\n\r\n", "501 close");
    expect_steps(CHUNKED "1\na\r\n", "400 close");
    expect_steps(CHUNKED "1\r\nab\r\n", "400 close");
    expect_steps(CHUNKED "10000000000000001\r\n", "400 close");
    expect_steps("PRI * HTTP/2.0\r\n\r\n", "505 close");
}

Test(http, oversized_requests_take_no_memory) {
    static uint8_t filler[64 * KIB];
    static const char *const heads[] = {
        POST "Content-Length: 4194305\r\n\r\n", CHUNKED "400001\r\n",
        "PUT / HTTP/1.1\r\nContent-Length: 4194305\r\n\r\n", POST "A: "};
    static const char *const codes[] = {"413 ", "413 ", "401 ", "431 "};
    for (size_t i = 0; i < ARRAY_COUNT(heads); i++) {
        struct world world;
        world_open(&world);
        feed(&world, slice_of_text(heads[i]));
        for (int k = 0; k < 64; k++) feed(&world, slice_of(filler, sizeof filler));
        cr_expect_lt(world.chunks.out_bytes, 2 * sizeof filler);
        cr_expect_str_eq(arena_text(&world.arena, buffer_slice(&world.seen)), codes[i]);
        world_close(&world);
    }
}

static const char *login_of(struct world *world, const char *authorization, const char *key) {
    const struct http_head head = {.authorization = slice_of_text(authorization),
                                   .api_key = slice_of_text(key)};
    struct http_login login;
    if (!http_read_login(&head, &world->arena, &login)) return "none";
    return arena_printf(&world->arena, "%s|%s", arena_text(&world->arena, login.user),
                        arena_text(&world->arena, login.password));
}

Test(http, credentials_are_split_at_the_first_separator) {
    struct world world;
    world_open(&world);
    cr_expect_str_eq(login_of(&world, "basic dS54OnA6cQ==", ""), "u.x|p:q");
    cr_expect_str_eq(login_of(&world, "Bearer x", "u.p.q"), "u|p.q");
    cr_expect_str_eq(login_of(&world, "Basic dTo=", ""), "u|");
    cr_expect_str_eq(login_of(&world, "Basic dQ==", ""), "none");
    cr_expect_str_eq(login_of(&world, "Basic dT=w", ""), "none");
    cr_expect_str_eq(login_of(&world, "", ""), "none");
    world_close(&world);
}
