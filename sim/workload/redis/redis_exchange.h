/* redis_exchange.h: one pipeline of Redis commands, on a connection of its own. */
#ifndef SIM_WORKLOAD_REDIS_REDIS_EXCHANGE_H
#define SIM_WORKLOAD_REDIS_REDIS_EXCHANGE_H

#include "sim/workload/sql_client.h"

#define REDIS_EXCHANGE_COMMANDS_MAX    6
#define REDIS_EXCHANGE_WORDS_MAX       9
#define REDIS_EXCHANGE_SPLITTING_BYTES 17000 /* A field of this size makes a hash split. */

struct redis_exchange {
    struct redis_host host;
    struct sql_client *client;
    struct redis_command commands[REDIS_EXCHANGE_COMMANDS_MAX];
    uint32_t count;
    /* If set, it receives the replies, in one call or in several. */
    void (*check)(struct redis_exchange *exchange, const struct redis_item *items, size_t count);
    int64_t number; /* `check` may keep a number here between its calls. */
    /* The kind of the last item of the replies. It is REDIS_ERROR if there was no reply. */
    enum redis_item_kind last_kind;
};

/* Adds a command, whose words are separated by spaces. `line` must stay valid until the run. */
void redis_exchange_add(struct redis_exchange *exchange, const char *line);
/* Runs the commands on the client's session. */
void redis_exchange_run(struct redis_exchange *exchange);

#endif
