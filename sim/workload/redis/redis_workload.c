/* redis_workload.c: the workload of Redis commands. The header has the invariants. */
#include "sim/workload/redis/redis_workload.h"

#include <inttypes.h>

#include "sim/workload/redis/redis_exchange.h"

#define PAUSE_US_MAX      8000
#define ACCOUNT_COUNT     4
#define HASH_PAUSE_US_MAX 30000

#define TRANSFER_SCRIPT "redis.call('DECRBY',ARGV[1],ARGV[3]);redis.call('INCRBY',ARGV[2],ARGV[3])"
#define TRANSFER_NAME   "d01354f28e929eb183118019dae63f06c1eff116"
#define COUNT_SCRIPT    "return(redis.call('INCR',KEYS[1]))"
/* It reads the accounts one at a time, so only a common snapshot gives the right sum. */
#define AUDIT_SCRIPT                                                                               \
    "return{redis.call('GET','a0'),redis.call('GET','a1'),"                                        \
    "redis.call('GET','a2'),redis.call('GET','a3')}"

static struct history *history_of(const struct redis_exchange *exchange) {
    return sql_history(exchange->client);
}

static struct redis_workload *own_of(struct sql_client *client) {
    return CONTAINER_OF(client, struct redis_workload, sql_client);
}

/* ---- Transfers ---- */

static void transfer(struct redis_exchange *exchange) {
    struct sql_client *client = exchange->client;
    const uint64_t amount = random_range(&client->random, 1, 100);
    redis_exchange_add(exchange, "MULTI");
    for (uint32_t i = 0; i < 2; i++)
        redis_exchange_add(exchange,
                           arena_printf(&client->arena, "%s a%" PRIu64 " %" PRIu64,
                                        i == 0 ? "DECRBY" : "INCRBY",
                                        random_below(&client->random, ACCOUNT_COUNT), amount));
    redis_exchange_add(exchange, "EXEC");
}

/* The script declares no key, so two transfers can deadlock, and one of them must run again. */
static void transfer_by_script(struct redis_exchange *exchange) {
    struct sql_client *client = exchange->client;
    const uint64_t amount = random_range(&client->random, 1, 100);
    const uint64_t from = random_below(&client->random, ACCOUNT_COUNT);
    redis_exchange_add(
        exchange, arena_printf(&client->arena,
                               "EVALSHA " TRANSFER_NAME " 0 a%" PRIu64 " a%" PRIu64 " %" PRIu64,
                               from, random_below(&client->random, ACCOUNT_COUNT), amount));
    /* The next transfer may have to fetch the script from another SQL daemon. */
    redis_exchange_add(exchange, amount % 8 == 0 ? "SCRIPT FLUSH" : "SCRIPT LOAD " TRANSFER_SCRIPT);
}

/* Overwrites all accounts without reading them (X23). */
static void reset_accounts(struct redis_exchange *exchange) {
    struct sql_client *client = exchange->client;
    const int64_t amount = (int64_t)random_range(&client->random, 1, 1000);
    redis_exchange_add(exchange,
                       arena_printf(&client->arena,
                                    "MSET a0 %" PRId64 " a1 %" PRId64 " a2 %" PRId64 " a3 %" PRId64,
                                    amount, 2 * amount, 4 * amount, -7 * amount));
}

static void check_sum(struct redis_exchange *exchange, const struct redis_item *items,
                      size_t count) {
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

static struct redis_counter *counter_of(struct redis_workload *client) {
    return &client->history->counters[client->counter];
}

static void add_for_counter(struct redis_exchange *exchange, const char *command) {
    struct sql_client *client = exchange->client;
    redis_exchange_add(
        exchange, arena_printf(&client->arena, "%s counter%u", command, own_of(client)->counter));
}

/* The exchange's `number` is the highest INCR that was acknowledged before the next command. */
static void check_counts(struct redis_exchange *exchange, const struct redis_item *items,
                         size_t count) {
    struct redis_counter *history = counter_of(own_of(exchange->client));
    for (size_t i = 0; i < count; i++) {
        history->possible -= items[i].kind == REDIS_ERROR;
        if (items[i].kind != REDIS_INTEGER) continue;
        const int64_t number = items[i].number;
        if (number <= exchange->number) /* REDIS-WORKLOAD-2 */
            history_loss(history_of(exchange), FOUND_LOST,
                         "INCR returns %" PRId64 " after %" PRId64, number, exchange->number);
        if (number > history->possible) /* REDIS-WORKLOAD-3 */
            history_violation(history_of(exchange), FOUND_TWICE,
                              "%" PRId64 " INCRs have counted to %" PRId64, history->possible,
                              number);
        exchange->number = number;
        history->acknowledged = MAX(history->acknowledged, number);
    }
}

static void count_up(struct redis_exchange *exchange, unsigned counter) {
    struct redis_workload *client = own_of(exchange->client);
    const bool is_script = random_below(&client->sql_client.random, 4) == 0;
    client->counter = counter;
    const uint64_t count = random_range(&client->sql_client.random, 1, REDIS_EXCHANGE_COMMANDS_MAX);
    for (uint64_t i = 0; i < count; i++)
        add_for_counter(exchange, is_script ? "EVAL " COUNT_SCRIPT " 1" : "INCR");
    counter_of(client)->possible += (int64_t)count;
    exchange->number = counter_of(client)->acknowledged;
    exchange->check = check_counts;
}

static void check_counter(struct redis_exchange *exchange, const struct redis_item *items,
                          size_t count) {
    int64_t number = 0;
    (void)count;
    if (items[0].kind == REDIS_ERROR) return;
    if (items[0].kind == REDIS_STRING) CHECK(redis_parse_integer(items[0].text, &number));
    if (number < exchange->number) /* REDIS-WORKLOAD-4 */
        history_loss(history_of(exchange), FOUND_LOST, "GET returns %" PRId64 " after %" PRId64,
                     number, exchange->number);
}

static void read_counter(struct redis_workload *client) {
    struct redis_exchange exchange = {.client = &client->sql_client,
                                      .check = check_counter,
                                      .number = counter_of(client)->acknowledged};
    if (session_must_close(client->sql_client.session)) return;
    add_for_counter(&exchange, "GET");
    redis_exchange_run(&exchange);
}

/* The clients of a shared commit wake in one turn, so their next writes meet in a shard's queue. */
static void count_elsewhere(struct redis_workload *client) {
    struct sql_client *sql = &client->sql_client;
    struct redis_exchange exchange = {.client = sql};
    if (session_must_close(sql->session)) return;
    count_up(&exchange, (unsigned)random_range(&sql->random, 1, REDIS_COUNTER_COUNT - 1));
    redis_exchange_run(&exchange);
}

/* ---- Split hashes ---- */

/* Checks the reply of EXEC to HLEN and HKEYS. */
static void check_fields(struct redis_exchange *exchange, const struct redis_item *items,
                         size_t count) {
    /* No client puts a header back here, so the refusal of SPLIT-HASH-5 means a lost hash. */
    if (count > 0 && items[0].kind == REDIS_ERROR &&
        text_mentions(items[0].text, "may lack fields"))
        history_violation(history_of(exchange), FOUND_LOST, "a split hash has lost its owner");
    if (count < 3 || items[1].kind != REDIS_INTEGER || items[2].kind != REDIS_ARRAY) return;
    history_of(exchange)->comparisons++;
    if (items[1].number != items[2].number) /* REDIS-WORKLOAD-5 */
        history_violation(history_of(exchange), FOUND_LOST,
                          "HKEYS finds %" PRId64 " of %" PRId64 " fields", items[2].number,
                          items[1].number);
}

/* Checks the reply of EXEC to some command, DBSIZE and KEYS. */
static void check_size(struct redis_exchange *exchange, const struct redis_item *items,
                       size_t count) {
    if (count < 4 || items[2].kind != REDIS_INTEGER || items[3].kind != REDIS_ARRAY) return;
    history_of(exchange)->comparisons++;
    if (items[2].number != items[3].number) /* REDIS-WORKLOAD-6 */
        history_violation(history_of(exchange), FOUND_LOST,
                          "DBSIZE counts %" PRId64 " of %" PRId64 " keys", items[2].number,
                          items[3].number);
}

static void hash_turn(struct sql_client *client) {
    struct redis_exchange exchange = {.client = client};
    struct arena *arena = &client->arena;
    const unsigned choice = (unsigned)random_below(&client->random, 40);
    const unsigned key = (unsigned)random_below(&client->random, 2);
    const unsigned field = (unsigned)random_below(&client->random, 4);
    if (*client->options.common.phase == WORKLOAD_AUDIT) return;
    if (choice < 4) {
        redis_exchange_add(&exchange, arena_printf(arena, "DEL h%u", key));
        redis_exchange_add(&exchange, arena_printf(arena, "HSET h%u kept 1 f0 %0*u", key,
                                                   REDIS_EXCHANGE_SPLITTING_BYTES, 0u));
    } else if (choice == 4) {
        redis_exchange_add(&exchange, arena_printf(arena, "SET h%u string", key));
    } else if (choice < 7) {
        redis_exchange_add(&exchange, arena_printf(arena, "COPY h%u h%u REPLACE", key, 1 - key));
    } else if (choice < 10) {
        redis_exchange_add(&exchange, arena_printf(arena, "RENAME h%u h%u", key, 1 - key));
    } else if (choice < 26) {
        redis_exchange_add(
            &exchange,
            arena_printf(arena, choice % 2 == 0 ? "HSET h%u f%u 1" : "HDEL h%u f%u", key, field));
    } else if (choice >= 37) {
        redis_exchange_add(&exchange, "MULTI");
        redis_exchange_add(&exchange, field > 0 ? "PING" : key == 0 ? "SET z 1 PX 20" : "DEL z");
        redis_exchange_add(&exchange, "DBSIZE");
        redis_exchange_add(&exchange, "KEYS *");
        redis_exchange_add(&exchange, "EXEC");
        exchange.check = check_size;
    } else {
        redis_exchange_add(&exchange, "MULTI");
        redis_exchange_add(&exchange, arena_printf(arena, "HLEN h%u", key));
        redis_exchange_add(&exchange, arena_printf(arena, "HKEYS h%u", key));
        redis_exchange_add(&exchange, "EXEC");
        exchange.check = check_fields;
    }
    redis_exchange_run(&exchange);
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
    struct redis_exchange exchange = {.client = client};
    struct sql_client_answer answer = sql_answer_new(client);
    const uint64_t choice = random_below(&client->random, 18);
    if (*client->options.common.phase == WORKLOAD_AUDIT) return;
    if (!client->has_tables) {
        client->has_tables = sql_run(&answer, "SET innodb_lock_wait_timeout = 1");
        return;
    }
    if (choice == 0) {
        const uint64_t id =
            own_of(client)->first_id + random_below(&client->random, REDIS_WORKLOAD_COUNT);
        (void)sql_run(&answer, "KILL QUERY %" PRIu64, id);
        return;
    }
    if (choice < 4) {
        (choice == 1 ? transfer_by_script : transfer)(&exchange);
    } else if (choice < 13) {
        count_up(&exchange, 0);
    } else if (choice < 15) {
        reset_accounts(&exchange);
    } else {
        redis_exchange_add(&exchange,
                           choice == 15 ? "EVAL_RO " AUDIT_SCRIPT " 0" : "MGET a0 a1 a2 a3");
        exchange.check = check_sum;
    }
    redis_exchange_run(&exchange);
    if (exchange.check != check_counts) return;
    if (choice >= 8) count_elsewhere(own_of(client));
    read_counter(own_of(client));
}

void redis_workload_open(struct redis_workload *client, const struct sql_client_options *options) {
    sql_client_open_turns(&client->sql_client, options, redis_turn, PAUSE_US_MAX);
}
