/* redis_link.c: connections of the Redis protocol, through hiredis.
 *
 * The socket does not block, and a client that waits for a reply goes on sending. A server may stop
 * reading while its replies are not read, so a client that only sent could wait for ever.
 */
#include "bench/workloads/redis_link.h"

#include <poll.h>
#include <stdarg.h>
#include <stdlib.h>

#include "io/log.h"

struct redis_link {
    redisContext *context;
    redisReply *reply; /* The last reply, or NULL. */
    bool has_unsent;
};

void redis_link_disconnect(struct client *client) {
    struct redis_link *link = client->key_connection;
    if (link == NULL) return;
    freeReplyObject(link->reply);
    redisFree(link->context);
    free(link);
    client->key_connection = NULL;
}

static void link_fail(struct client *client, enum client_failure failure, const char *reason) {
    const struct sql_address *address = &client->bench->servers.addresses[0];
    client_fail(client, failure, "%s:%u: %s", address->name, address->port, reason);
    redis_link_disconnect(client);
    client_note_disconnection(client);
}

void redis_link_append(struct client *client, const struct slice *words, uint32_t count) {
    struct redis_link *link = client->key_connection;
    if (!client_is_ok(client)) return;
    const char **texts = arena_array(&client->arena, const char *, count);
    size_t *sizes = arena_array(&client->arena, size_t, count);
    for (uint32_t i = 0; i < count; i++) {
        texts[i] = (const char *)words[i].data;
        sizes[i] = words[i].size;
    }
    if (redisAppendCommandArgv(link->context, (int)count, texts, sizes) != REDIS_OK)
        die_no_memory("a command");
    link->has_unsent = true;
}

void redis_link_flush(struct client *client) {
    struct redis_link *link = client->key_connection;
    int is_done = 0;
    if (!client_is_ok(client) || !link->has_unsent) return;
    if (redisBufferWrite(link->context, &is_done) == REDIS_OK)
        link->has_unsent = !is_done;
    else
        link_fail(client, CLIENT_IN_DOUBT, link->context->errstr);
}

/* Waits until the socket is ready, and then sends and receives what it can. */
static void link_exchange(struct client *client, struct redis_link *link) {
    struct pollfd wanted = {link->context->fd, link->has_unsent ? POLLIN | POLLOUT : POLLIN, 0};
    const int ready_count = poll(&wanted, 1, (int)client->bench->timeout_s * 1000);
    if (ready_count == 0)
        link_fail(client, CLIENT_IN_DOUBT, "the server does not answer");
    else if ((wanted.revents & ~POLLOUT) != 0 && redisBufferRead(link->context) != REDIS_OK)
        link_fail(client, CLIENT_IN_DOUBT, link->context->errstr);
    else if ((wanted.revents & POLLOUT) != 0)
        redis_link_flush(client);
}

/* These errors say that the server cannot serve at the moment. */
static bool error_is_transient(const char *error) {
    static const char *const codes[] = {"TRYAGAIN ", "LOADING ", "BUSY ", "CLUSTERDOWN ",
                                        "MASTERDOWN "};
    for (size_t i = 0; i < ARRAY_COUNT(codes); i++)
        if (strncmp(error, codes[i], strlen(codes[i])) == 0) return true;
    return false;
}

const redisReply *redis_link_receive(struct client *client) {
    while (client_is_ok(client)) {
        struct redis_link *link = client->key_connection;
        void *next = NULL;
        freeReplyObject(link->reply);
        link->reply = NULL;
        if (redisGetReplyFromReader(link->context, &next) != REDIS_OK) {
            link_fail(client, CLIENT_FATAL, link->context->errstr);
            return NULL;
        }
        const redisReply *reply = link->reply = next;
        if (reply == NULL)
            link_exchange(client, link);
        else if (reply->type != REDIS_REPLY_ERROR)
            return reply;
        else
            link_fail(client, error_is_transient(reply->str) ? CLIENT_IN_DOUBT : CLIENT_FATAL,
                      reply->str);
    }
    return NULL;
}

static const redisReply *link_call(struct client *client, const struct slice *words,
                                   uint32_t count) {
    redis_link_append(client, words, count);
    return redis_link_receive(client);
}

static void link_log_in(struct client *client) {
    const struct bench *bench = client->bench;
    const char *user = bench->servers.user, *password = bench->servers.password;
    if (user != NULL && user[0] != '\0')
        link_call(
            client,
            (struct slice[]){SLICE_LITERAL("AUTH"), slice_of_text(user), slice_of_text(password)},
            3);
    else if (password[0] != '\0')
        link_call(client, (struct slice[]){SLICE_LITERAL("AUTH"), slice_of_text(password)}, 2);
    /* This also waits until the connection is established. */
    const char *number = arena_printf(&client->arena, "%u", bench->redis_database);
    link_call(client, (struct slice[]){SLICE_LITERAL("SELECT"), slice_of_text(number)}, 2);
}

void redis_link_connect(struct client *client) {
    const struct sql_address *address = &client->bench->servers.addresses[0];
    if (!client_is_ok(client) || client->key_connection != NULL) return;
    struct redis_link *link = client->key_connection = calloc(1, sizeof *link);
    if (link != NULL) link->context = redisConnectNonBlock(address->name, address->port);
    if (link == NULL || link->context == NULL) die_no_memory("a connection");
    if (link->context->err != 0)
        link_fail(client, CLIENT_ROLLED_BACK, link->context->errstr);
    else
        link_log_in(client);
}

const redisReply *redis_link_call(struct client *client, const char *format, ...) {
    redis_link_connect(client);
    if (!client_is_ok(client)) return NULL;
    struct redis_link *link = client->key_connection;
    va_list arguments;
    va_start(arguments, format);
    if (redisvAppendCommand(link->context, format, arguments) != REDIS_OK)
        die_no_memory("a command");
    va_end(arguments);
    link->has_unsent = true;
    return redis_link_receive(client);
}
