/* redis_workload.c: the workload of Redis commands. The header has the invariants. */
#include "sim/workload/redis_workload.h"

#include <inttypes.h>

#define PAUSE_US_MAX      8000
#define ACCOUNT_COUNT     4
#define COMMANDS_MAX      6
#define HASH_PAUSE_US_MAX 30000
#define SPLITTING_BYTES   17000 /* A field of this size makes a hash split. */
#define WORDS_MAX         (1 + 2 * ACCOUNT_COUNT)

#define TRANSFER_SCRIPT "redis.call('DECRBY',ARGV[1],ARGV[3]);redis.call('INCRBY',ARGV[2],ARGV[3])"
#define TRANSFER_NAME   "d01354f28e929eb183118019dae63f06c1eff116"
/* It reads the accounts one at a time, so only a common snapshot gives the right sum. */
#define AUDIT_SCRIPT                                                                               \
    "return{redis.call('GET','a0'),redis.call('GET','a1'),"                                        \
    "redis.call('GET','a2'),redis.call('GET','a3')}"

/* One pipeline on a connection of its own. */
struct exchange {
    struct redis_host host;
    struct redis_workload *client;
    struct redis_command commands[COMMANDS_MAX];
    uint32_t count;
    void (*check)(struct exchange *exchange, const struct redis_item *items, size_t count);
    int64_t floor; /* The highest INCR that was acknowledged before the next one was sent. */
};

static struct history *history_of(const struct exchange *exchange) {
    return exchange->client->sql_client.options.common.history;
}

/* Adds a command, whose words are separated by spaces. */
static void add(struct exchange *exchange, const char *line) {
    struct slice *words = arena_array(&exchange->client->sql_client.arena, struct slice, WORDS_MAX);
    uint32_t count = 0;
    for (; *line != '\0'; line += *line == ' ') {
        words[count] = slice_of(line, strcspn(line, " "));
        line += words[count++].size;
    }
    exchange->commands[exchange->count++] = (struct redis_command){words, count};
}

static enum status on_send(struct redis_host *host, const struct redis_item *items, size_t count) {
    struct exchange *exchange = CONTAINER_OF(host, struct exchange, host);
    for (size_t i = 0; i < count; i++) history_of(exchange)->errors += items[i].kind == REDIS_ERROR;
    if (exchange->check != NULL && count > 0) exchange->check(exchange, items, count);
    return STATUS_OK;
}

static struct session *on_session(struct redis_host *host) {
    return CONTAINER_OF(host, struct exchange, host)->client->sql_client.session;
}

static void run(struct exchange *exchange) {
    struct sql_client *client = &exchange->client->sql_client;
    exchange->host = (struct redis_host){.send = on_send, .session = on_session};
    struct redis_client *connection =
        redis_open(&(struct redis_options){.host = &exchange->host,
                                           .waiter = &client->waiter,
                                           .source = client->options.common.source});
    history_of(exchange)->statements += exchange->count;
    redis_execute(connection, exchange->commands, exchange->count);
    redis_close(connection);
}

/* ---- Transfers ---- */

static void transfer(struct exchange *exchange) {
    struct sql_client *client = &exchange->client->sql_client;
    const uint64_t amount = random_range(&client->random, 1, 100);
    add(exchange, "MULTI");
    for (uint32_t i = 0; i < 2; i++)
        add(exchange,
            arena_printf(&client->arena, "%s a%" PRIu64 " %" PRIu64, i == 0 ? "DECRBY" : "INCRBY",
                         random_below(&client->random, ACCOUNT_COUNT), amount));
    add(exchange, "EXEC");
}

/* The script declares no key, so two transfers can deadlock, and one of them must run again. */
static void transfer_by_script(struct exchange *exchange) {
    struct sql_client *client = &exchange->client->sql_client;
    const uint64_t amount = random_range(&client->random, 1, 100);
    const uint64_t from = random_below(&client->random, ACCOUNT_COUNT);
    add(exchange, arena_printf(&client->arena,
                               "EVALSHA " TRANSFER_NAME " 0 a%" PRIu64 " a%" PRIu64 " %" PRIu64,
                               from, random_below(&client->random, ACCOUNT_COUNT), amount));
    /* The next transfer may have to fetch the script from another SQL daemon. */
    add(exchange, amount % 8 == 0 ? "SCRIPT FLUSH" : "SCRIPT LOAD " TRANSFER_SCRIPT);
}

/* Overwrites all accounts without reading them (X23). */
static void reset_accounts(struct exchange *exchange) {
    struct sql_client *client = &exchange->client->sql_client;
    const int64_t amount = (int64_t)random_range(&client->random, 1, 1000);
    add(exchange, arena_printf(&client->arena,
                               "MSET a0 %" PRId64 " a1 %" PRId64 " a2 %" PRId64 " a3 %" PRId64,
                               amount, 2 * amount, 4 * amount, -7 * amount));
}

static void check_sum(struct exchange *exchange, const struct redis_item *items, size_t count) {
    int64_t sum = 0, balance;
    if (items[0].kind != REDIS_ARRAY) return;
    for (size_t i = 1; i < count; i++)
        if (items[i].kind == REDIS_STRING && redis_parse_integer(items[i].text, &balance))
            sum += balance;
    history_of(exchange)->comparisons++;
    if (sum != 0) /* REDIS-WORKLOAD-1 */
        history_violation(history_of(exchange), FOUND_LOST, "a read finds the sum %" PRId64, sum);
}

/* ---- Counting ---- */

static void check_counts(struct exchange *exchange, const struct redis_item *items, size_t count) {
    struct redis_history *history = exchange->client->history;
    for (size_t i = 0; i < count; i++) {
        history->possible -= items[i].kind == REDIS_ERROR;
        if (items[i].kind != REDIS_INTEGER) continue;
        const int64_t number = items[i].number;
        if (number <= exchange->floor) /* REDIS-WORKLOAD-2 */
            history_loss(history_of(exchange), FOUND_LOST,
                         "INCR returns %" PRId64 " after %" PRId64, number, exchange->floor);
        if (number > history->possible) /* REDIS-WORKLOAD-3 */
            history_violation(history_of(exchange), FOUND_TWICE,
                              "%" PRId64 " INCRs have counted to %" PRId64, history->possible,
                              number);
        exchange->floor = number;
        history->acknowledged = MAX(history->acknowledged, number);
    }
}

static void count_up(struct exchange *exchange) {
    struct redis_workload *client = exchange->client;
    const uint64_t count = random_range(&client->sql_client.random, 1, COMMANDS_MAX);
    for (uint64_t i = 0; i < count; i++) add(exchange, "INCR counter");
    client->history->possible += (int64_t)count;
    exchange->floor = client->history->acknowledged;
    exchange->check = check_counts;
}

static void check_counter(struct exchange *exchange, const struct redis_item *items, size_t count) {
    int64_t number = 0;
    (void)count;
    if (items[0].kind == REDIS_ERROR) return;
    if (items[0].kind == REDIS_STRING) CHECK(redis_parse_integer(items[0].text, &number));
    if (number < exchange->floor) /* REDIS-WORKLOAD-4 */
        history_loss(history_of(exchange), FOUND_LOST, "GET returns %" PRId64 " after %" PRId64,
                     number, exchange->floor);
}

static void read_counter(struct redis_workload *client) {
    struct exchange exchange = {
        .client = client, .check = check_counter, .floor = client->history->acknowledged};
    if (session_must_close(client->sql_client.session)) return;
    add(&exchange, "GET counter");
    run(&exchange);
}

/* ---- Split hashes ---- */

/* Checks the reply of EXEC to HLEN and HKEYS. */
static void check_fields(struct exchange *exchange, const struct redis_item *items, size_t count) {
    if (count < 3 || items[1].kind != REDIS_INTEGER || items[2].kind != REDIS_ARRAY) return;
    history_of(exchange)->comparisons++;
    if (items[1].number != items[2].number) /* REDIS-WORKLOAD-5 */
        history_violation(history_of(exchange), FOUND_LOST,
                          "HKEYS finds %" PRId64 " of %" PRId64 " fields", items[2].number,
                          items[1].number);
}

static void hash_turn(struct sql_client *client) {
    struct exchange exchange = {.client = CONTAINER_OF(client, struct redis_workload, sql_client)};
    struct arena *arena = &client->arena;
    const unsigned choice = (unsigned)random_below(&client->random, 40);
    const unsigned key = (unsigned)random_below(&client->random, 2);
    const unsigned field = (unsigned)random_below(&client->random, 4);
    if (*client->options.common.phase == WORKLOAD_AUDIT) return;
    if (choice < 4) {
        add(&exchange, arena_printf(arena, "DEL h%u", key));
        add(&exchange, arena_printf(arena, "HSET h%u kept 1 f0 %0*u", key, SPLITTING_BYTES, 0u));
    } else if (choice == 4) {
        add(&exchange, arena_printf(arena, "SET h%u string", key));
    } else if (choice < 7) {
        add(&exchange, arena_printf(arena, "COPY h%u h%u REPLACE", key, 1 - key));
    } else if (choice < 10) {
        add(&exchange, arena_printf(arena, "RENAME h%u h%u", key, 1 - key));
    } else if (choice < 26) {
        add(&exchange,
            arena_printf(arena, choice % 2 == 0 ? "HSET h%u f%u 1" : "HDEL h%u f%u", key, field));
    } else {
        add(&exchange, "MULTI");
        add(&exchange, arena_printf(arena, "HLEN h%u", key));
        add(&exchange, arena_printf(arena, "HKEYS h%u", key));
        add(&exchange, "EXEC");
        exchange.check = check_fields;
    }
    run(&exchange);
}

void redis_workload_open_hashes(struct redis_workload *client,
                                const struct sql_client_options *options) {
    sql_client_open_turns(&client->sql_client, options, hash_turn, HASH_PAUSE_US_MAX);
}

static void sweeper_run(struct fiber *fiber, void *argument) {
    struct sql_client *task = argument;
    (void)fiber;
    sql_server_sweep_redis(task->options.server, &task->waiter);
}

void redis_workload_open_sweeper(struct sql_client *task,
                                 const struct sql_client_options *options) {
    sql_client_open_task(task, options, sweeper_run);
}

/* ---- The client ---- */

static void redis_turn(struct sql_client *client) {
    struct exchange exchange = {.client = CONTAINER_OF(client, struct redis_workload, sql_client)};
    struct sql_client_answer answer = sql_answer_new(client);
    const uint64_t choice = random_below(&client->random, 18);
    if (*client->options.common.phase == WORKLOAD_AUDIT) return;
    if (!client->has_tables) {
        client->has_tables = sql_run(&answer, "SET innodb_lock_wait_timeout = 1");
        return;
    }
    if (choice == 0) {
        const uint64_t id =
            exchange.client->first_id + random_below(&client->random, REDIS_WORKLOAD_COUNT);
        (void)sql_run(&answer, "KILL QUERY %" PRIu64, id);
        return;
    }
    if (choice < 4) {
        (choice == 1 ? transfer_by_script : transfer)(&exchange);
    } else if (choice < 13) {
        count_up(&exchange);
    } else if (choice < 15) {
        reset_accounts(&exchange);
    } else {
        add(&exchange, choice == 15 ? "EVAL_RO " AUDIT_SCRIPT " 0" : "MGET a0 a1 a2 a3");
        exchange.check = check_sum;
    }
    run(&exchange);
    if (exchange.check == check_counts) read_counter(exchange.client);
}

void redis_workload_open(struct redis_workload *client, const struct sql_client_options *options) {
    sql_client_open_turns(&client->sql_client, options, redis_turn, PAUSE_US_MAX);
}
