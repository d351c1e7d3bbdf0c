/* redis_exchange.c: runs the Redis commands of a simulated client, and passes on their replies. */
#include "sim/workload/redis/redis_exchange.h"

void redis_exchange_add(struct redis_exchange *exchange, const char *line) {
    struct slice *words =
        arena_array(&exchange->client->arena, struct slice, REDIS_EXCHANGE_WORDS_MAX);
    uint32_t count = 0;
    for (; *line != '\0'; line += *line == ' ') {
        words[count] = slice_of(line, strcspn(line, " "));
        line += words[count++].size;
    }
    exchange->commands[exchange->count++] = (struct redis_command){words, count};
}

static enum status on_send(struct redis_host *host, const struct redis_item *items, size_t count) {
    struct redis_exchange *exchange = CONTAINER_OF(host, struct redis_exchange, host);
    for (size_t i = 0; i < count; i++) {
        sql_history(exchange->client)->errors += items[i].kind == REDIS_ERROR;
        exchange->last_kind = items[i].kind;
    }
    if (exchange->check != NULL && count > 0) exchange->check(exchange, items, count);
    return STATUS_OK;
}

static struct session *on_session(struct redis_host *host) {
    return CONTAINER_OF(host, struct redis_exchange, host)->client->session;
}

void redis_exchange_run(struct redis_exchange *exchange) {
    struct sql_client *client = exchange->client;
    exchange->host = (struct redis_host){.send = on_send, .session = on_session};
    exchange->last_kind = REDIS_ERROR;
    struct redis_client *connection =
        redis_open(&(struct redis_options){.host = &exchange->host,
                                           .waiter = &client->waiter,
                                           .source = client->options.common.source});
    sql_history(client)->statements += exchange->count;
    redis_execute(connection, exchange->commands, exchange->count);
    redis_close(connection);
}
