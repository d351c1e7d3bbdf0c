/* maxmemory_client.c: the workload of a Redis cache that evicts. The header has the invariants. */
#include "sim/workload/redis/maxmemory_client.h"

#include <inttypes.h>

#include "sim/workload/redis/redis_exchange.h"

#define PAUSE_US_MAX    10000
#define VOLATILE_US_MAX 10000 /* The longest time for which the key of a slot keeps its TTL. */
/* The keys without a TTL take up to a third of the quota. */
#define QUOTA_BYTES       120000
#define FILLER_BYTES      8000
#define FILLER_COUNT      1000
#define HASH_COUNT        3
#define HASH_FIELD_COUNT  3
#define AUDIT_WRITE_COUNT (2 * QUOTA_BYTES / FILLER_BYTES / MAXMEMORY_CLIENT_COUNT)
/* With the shorter TTL, the keys of the slots are the first choice of volatile-ttl. */
#define SLOT_TTL   "100000"
#define FILLER_TTL "200000"

static struct maxmemory_client *own_of(struct sql_client *client) {
    return CONTAINER_OF(client, struct maxmemory_client, sql_client);
}

static struct maxmemory_ledger *ledger_of(struct sql_client *client) {
    return &own_of(client)->history->ledgers[own_of(client)->index];
}

static void keep_integer(struct redis_exchange *exchange, const struct redis_item *items,
                         size_t count) {
    if (items[count - 1].kind == REDIS_INTEGER) exchange->number = items[count - 1].number;
}

/* Runs one command. The result has the kind of its reply, and the value of an integer. */
static struct redis_exchange run_command(struct sql_client *client, const char *line) {
    struct redis_exchange exchange = {
        .client = client, .check = keep_integer, .last_kind = REDIS_ERROR};
    if (session_must_close(client->session)) return exchange;
    redis_exchange_add(&exchange, line);
    redis_exchange_run(&exchange);
    return exchange;
}

static bool write_filler(struct sql_client *client, const char *name) {
    const char *line =
        arena_printf(&client->arena, "SET %s %0*u EX " FILLER_TTL, name, FILLER_BYTES, 0u);
    return run_command(client, line).last_kind == REDIS_STATUS;
}

/* ---- Keys that lose their TTL ---- */

static const char *slot_key(struct sql_client *client, uint32_t place) {
    return arena_printf(&client->arena, "kept:%u:%u:%u", own_of(client)->index, place,
                        ledger_of(client)->slots[place].serial);
}

/* Returns false if the read has failed. */
static bool check_slot(struct sql_client *client, uint32_t place) {
    if (!ledger_of(client)->slots[place].is_kept) return true;
    const char *key = slot_key(client, place);
    const enum redis_item_kind kind =
        run_command(client, arena_printf(&client->arena, "GET %s", key)).last_kind;
    if (kind == REDIS_NULL) /* MAXMEMORY-CLIENT-1 */
        history_violation(sql_history(client), FOUND_LOST,
                          "the Redis key %s is gone although it had no TTL", key);
    sql_history(client)->comparisons += kind != REDIS_ERROR;
    return kind != REDIS_ERROR;
}

/* Returns whether the key certainly exists without a TTL. */
static bool remove_ttl(struct sql_client *client, const char *key) {
    /* A plain SET does not read the key first, unlike the other two. */
    static const char *const commands[][2] = {{"PERSIST", ""}, {"SET", " 2 XX"}, {"SET", " 2"}};
    const char *const *command = commands[random_below(&client->random, ARRAY_COUNT(commands))];
    const struct redis_exchange reply =
        run_command(client, arena_printf(&client->arena, "%s %s%s", command[0], key, command[1]));
    sql_history(client)->evicted_keys +=
        reply.last_kind == REDIS_NULL || (reply.last_kind == REDIS_INTEGER && reply.number == 0);
    return reply.last_kind == REDIS_STATUS || reply.number == 1;
}

static void renew_slot(struct sql_client *client, uint32_t place) {
    struct maxmemory_slot *slot = &ledger_of(client)->slots[place];
    if (!check_slot(client, place)) return;
    slot->is_kept = false;
    const char *line = arena_printf(&client->arena, "DEL %s", slot_key(client, place));
    if (run_command(client, line).last_kind != REDIS_INTEGER) return;
    slot->serial++;
    const char *key = slot_key(client, place);
    line = arena_printf(&client->arena, "SET %s 1 EX " SLOT_TTL, key);
    if (run_command(client, line).last_kind != REDIS_STATUS) return;
    sql_client_sleep(client, random_below(&client->random, VOLATILE_US_MAX));
    slot->is_kept = remove_ttl(client, key);
}

/* ---- Split hashes ---- */

static void write_hash(struct sql_client *client, uint32_t hash) {
    struct redis_exchange exchange = {.client = client};
    redis_exchange_add(&exchange, "MULTI");
    redis_exchange_add(&exchange, arena_printf(&client->arena, "HSET hash:%u a 1 b %0*u c 1", hash,
                                               REDIS_EXCHANGE_SPLITTING_BYTES, 0u));
    redis_exchange_add(&exchange, arena_printf(&client->arena, "EXPIRE hash:%u " FILLER_TTL, hash));
    redis_exchange_add(&exchange, "EXEC");
    redis_exchange_run(&exchange);
}

/* Checks the reply of EXEC to HLEN, which reads the header, and HKEYS, which reads the fields. */
static void check_hash(struct redis_exchange *exchange, const struct redis_item *items,
                       size_t count) {
    if (count < 3 || items[1].kind != REDIS_INTEGER || items[2].kind != REDIS_ARRAY) return;
    const int64_t length = items[1].number, found = items[2].number;
    sql_history(exchange->client)->comparisons++;
    if (found != length || (found != 0 && found != HASH_FIELD_COUNT)) /* MAXMEMORY-CLIENT-2 */
        history_violation(sql_history(exchange->client), FOUND_LOST,
                          "a hash of %u fields has the length %" PRId64 " and %" PRId64 " fields",
                          HASH_FIELD_COUNT, length, found);
}

static void read_hash(struct sql_client *client, uint32_t hash) {
    struct redis_exchange exchange = {.client = client, .check = check_hash};
    redis_exchange_add(&exchange, "MULTI");
    redis_exchange_add(&exchange, arena_printf(&client->arena, "HLEN hash:%u", hash));
    redis_exchange_add(&exchange, arena_printf(&client->arena, "HKEYS hash:%u", hash));
    redis_exchange_add(&exchange, "EXEC");
    redis_exchange_run(&exchange);
}

/* ---- The audit ---- */

static const char *audit_key(struct sql_client *client, uint32_t number) {
    return arena_printf(&client->arena, "audit:%u:%u", own_of(client)->index, number);
}

/* Returns false if a read has failed. */
static bool check_evictions(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    if (!sql_run(&answer, "SELECT COUNT(*) FROM redis.keyspace WHERE name LIKE 'audit:%%'"))
        return false;
    /* The quota is soft, so no smaller number is certainly wrong (MAXMEMORY-CLIENT-4). */
    if (answer.numbers[0] == AUDIT_WRITE_COUNT * MAXMEMORY_LEDGER_COUNT)
        history_violation(sql_history(client), FOUND_OWNER,
                          "all %" PRId64 " Redis keys of the audit exist, although %u fit",
                          answer.numbers[0], QUOTA_BYTES / FILLER_BYTES);
    return true;
}

/* Returns false if a command has failed. The next call then continues. */
static bool audit(struct sql_client *client) {
    uint32_t *count = &ledger_of(client)->audit_write_count;
    for (; *count < AUDIT_WRITE_COUNT; (*count)++) /* MAXMEMORY-CLIENT-3 */
        if (!write_filler(client, audit_key(client, *count))) return false;
    for (uint32_t place = 0; place < MAXMEMORY_SLOT_COUNT; place++)
        if (!check_slot(client, place)) return false;
    return check_evictions(client);
}

bool maxmemory_is_audited(const struct maxmemory_history *history) {
    for (uint32_t i = 0; i < MAXMEMORY_LEDGER_COUNT; i++)
        if (!history->ledgers[i].is_audited) return false;
    return true;
}

/* ---- The client ---- */

static bool choose_policy(struct sql_client *client) {
    const char *line = random_chance(&client->random, 0.5)
                           ? "CONFIG SET maxmemory-policy volatile-ttl"
                           : "CONFIG SET maxmemory-policy volatile-random";
    return run_command(client, line).last_kind == REDIS_STATUS;
}

static bool configure(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    return sql_run(&answer, "CREATE DATABASE IF NOT EXISTS redis") &&
           sql_run(&answer, "ALTER DATABASE redis MAX_STORED_BYTES = %u", QUOTA_BYTES) &&
           choose_policy(client);
}

static void use_cache(struct sql_client *client) {
    struct random *random = &client->random;
    const uint64_t choice = random_below(random, 100);
    if (choice == 0)
        (void)choose_policy(client);
    else if (choice < 40)
        renew_slot(client, (uint32_t)random_below(random, MAXMEMORY_SLOT_COUNT));
    else if (choice < 50)
        write_hash(client, (uint32_t)random_below(random, HASH_COUNT));
    else if (choice < 65)
        read_hash(client, (uint32_t)random_below(random, HASH_COUNT));
    else
        (void)write_filler(client, arena_printf(&client->arena, "filler:%" PRIu64,
                                                random_below(random, FILLER_COUNT)));
}

static void maxmemory_turn(struct sql_client *client) {
    struct maxmemory_history *history = own_of(client)->history;
    struct sql_client_answer answer = sql_answer_new(client);
    if (!client->has_tables) {
        client->has_tables = sql_run(&answer, "SET innodb_lock_wait_timeout = 1");
    } else if (!history->is_configured) {
        if (configure(client)) history->is_configured = true;
    } else if (*client->options.common.phase != WORKLOAD_AUDIT) {
        use_cache(client);
    } else if (!ledger_of(client)->is_audited) {
        ledger_of(client)->is_audited = audit(client);
    } else if (history->has_second_left && own_of(client)->index < MAXMEMORY_CLIENT_COUNT) {
        own_of(client)->index += MAXMEMORY_CLIENT_COUNT;
    }
}

void maxmemory_client_open(struct maxmemory_client *client,
                           const struct sql_client_options *options,
                           struct maxmemory_history *history, uint32_t index) {
    CHECK(index < MAXMEMORY_LEDGER_COUNT);
    client->history = history;
    client->index = index;
    sql_client_open_turns(&client->sql_client, options, maxmemory_turn, PAUSE_US_MAX);
}
