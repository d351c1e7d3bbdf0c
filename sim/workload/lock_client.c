/* lock_client.c: the GET_LOCK workload and its checkers. The invariants are in lock_client.h.
 */
#include "sim/workload/lock_client.h"

#include "cluster/topology.h"

#define PAUSE_US_MAX 20000
#define WORK_US_MAX  30000 /* The longest sleep between a holder's read and its write. */
/* The limit on how often a client increments a counter between acquiring a named lock and releasing
 * it. */
#define ROUNDS_MAX 16
/* Each named lock guards this many counter rows, so that the writes under it go to several shards.
 */
#define COUNTER_ROWS 2

static struct lock_client *lock_client_of(struct sql_client *sql_client) {
    return CONTAINER_OF(sql_client, struct lock_client, sql_client);
}

static struct history *history_of(const struct lock_client *client) {
    return client->sql_client.options.common.history;
}

void lock_history_on_configuration(struct lock_history *history,
                                   const struct cluster_configuration *configuration) {
    history->live_count = 0;
    for (uint32_t i = 0; i < configuration->node_count; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        if (node->role == ROLE_SQL && node->is_live)
            history->live_incarnations[history->live_count++] = node->incarnation;
    }
}

static bool holder_is_live(const struct lock_history *history, const struct lock_holder *holder) {
    for (uint32_t i = 0; i < history->live_count; i++)
        if (history->live_incarnations[i] == holder->incarnation) return true;
    return false;
}

static struct lock_holder holder_of(const struct lock_client *client) {
    const struct sql_client_options *options = &client->sql_client.options;
    return (struct lock_holder){cluster_incarnation(options->common.cluster),
                                options->connection_id};
}

/* Records a grant, and checks that the lock has no other live holder (LOCK-CLIENT-1). A grant to a
 * daemon that was declared dead is ignored, because it may have been sent before that. */
static void note_granted(struct lock_client *client, uint32_t name, const struct lock_holder *own) {
    struct lock_history *history = client->history;
    struct lock_holder *holder = &history->holders[name];
    history->grant_count++;
    if (!holder_is_live(history, own)) return;
    if (holder_is_live(history, holder))
        history_violation(history_of(client), FOUND_TWICE,
                          "named lock %u has two holders, in incarnations %u and %u", name,
                          holder->incarnation, own->incarnation);
    *holder = *own;
}

static void note_released(struct lock_client *client, uint32_t name,
                          const struct lock_holder *own) {
    struct lock_holder *holder = &client->history->holders[name];
    if (holder->incarnation == own->incarnation && holder->connection_id == own->connection_id)
        *holder = (struct lock_holder){0};
}

/* Increments a counter that the lock guards. Checks that no other session wrote in between
 * (LOCK-CLIENT-2), and that the write fails if the lock was lost (LOCK-CLIENT-3). */
static void increment(struct lock_client *client, uint32_t name, const struct lock_holder *own) {
    struct sql_client *sql_client = &client->sql_client;
    struct sql_client_answer answer = sql_answer_new(sql_client);
    uint32_t row = name * COUNTER_ROWS + (uint32_t)random_below(&sql_client->random, COUNTER_ROWS);
    if (!sql_run(&answer, "SELECT value FROM guarded WHERE id = %u", row)) return;
    long value = (long)answer.numbers[0];
    sql_client_sleep(sql_client, random_below(&sql_client->random, WORK_US_MAX));
    bool is_lost = holder_of(client).incarnation != own->incarnation;
    if (!sql_run(&answer, "UPDATE guarded SET value = value + 1 WHERE id = %u AND value = %ld", row,
                 value))
        return;
    if (is_lost)
        history_violation(history_of(client), FOUND_TWICE,
                          "a session has lost named lock %u and still writes", name);
    if (answer.affected != 1)
        history_violation(history_of(client), FOUND_TWICE,
                          "another session wrote under named lock %u", name);
}

/* Calls a lock function that must return 1 to the lock's holder. `rest` is the SQL text after the
 * first argument. Returns false if the statement failed. */
static bool expect_held(struct lock_client *client, const char *function, uint32_t name,
                        const char *rest) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (!sql_run(&answer, "SELECT %s('name%u'%s", function, name, rest)) return false;
    if (answer.numbers[0] != 1)
        history_violation(history_of(client), FOUND_LOST,
                          "%s says that the holder of named lock %u does not hold it", function,
                          name);
    return true;
}

static void release(struct lock_client *client, uint32_t name) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    uint64_t way = random_below(&client->sql_client.random, 8);
    if (way < 6 && expect_held(client, "RELEASE_LOCK", name, ")")) return;
    if (way == 6 && sql_run(&answer, "DO RELEASE_ALL_LOCKS()")) return;
    /* This closes the session, which frees its locks. */
    (void)sql_run(&answer, "ROLLBACK RELEASE");
}

static void lock_and_work(struct lock_client *client) {
    struct random *random = &client->sql_client.random;
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    uint32_t name = (uint32_t)random_below(random, LOCK_CLIENT_NAMES);
    if (!sql_run(&answer, "SELECT GET_LOCK('name%u', %d)", name, (int)random_below(random, 2)))
        return;
    if (answer.numbers[0] != 1) return;
    const struct lock_holder own = holder_of(client);
    note_granted(client, name, &own);
    for (uint64_t rounds = random_below(random, ROUNDS_MAX); rounds > 0; rounds--)
        increment(client, name, &own);
    bool is_nested = random_chance(random, 0.2) && expect_held(client, "GET_LOCK", name, ", 0)");
    if (is_nested && !expect_held(client, "RELEASE_LOCK", name, ")"))
        (void)sql_run(&answer, "ROLLBACK RELEASE");
    note_released(client, name, &own);
    release(client, name);
}

static void make_tables(struct lock_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    struct buffer insert = buffer_of(&client->sql_client.arena);
    buffer_printf(&insert, "INSERT INTO guarded VALUES (0, 0)");
    for (uint32_t row = 1; row < LOCK_CLIENT_NAMES * COUNTER_ROWS; row++)
        buffer_printf(&insert, ", (%u, 0)", row);
    bool is_made =
        sql_run(&answer, "CREATE DATABASE IF NOT EXISTS locks") && sql_run(&answer, "USE locks") &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS guarded (id INT PRIMARY KEY, value INT)") &&
        sql_run(&answer, "SELECT id FROM guarded LIMIT 1");
    if (!is_made) return;
    client->sql_client.has_tables =
        answer.row_count > 0 || sql_run_text(&answer, buffer_slice(&insert));
}

/* Finishes the audit once all names are free (LOCK-CLIENT-4). A name that stays locked makes the
 * audit time out, which is a violation. */
static void audit(struct lock_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    for (uint32_t name = 0; name < LOCK_CLIENT_NAMES; name++)
        if (!sql_run(&answer, "SELECT IS_FREE_LOCK('name%u')", name) || answer.numbers[0] != 1)
            return;
    client->history->is_audited = true;
}

static void lock_turn(struct sql_client *sql_client) {
    struct lock_client *client = lock_client_of(sql_client);
    const struct workload_options *options = &sql_client->options.common;
    if (*options->phase == WORKLOAD_AUDIT) {
        if (options->audits && !client->history->is_audited) audit(client);
    } else if (sql_client->has_tables) {
        lock_and_work(client);
    } else {
        make_tables(client);
    }
}

void lock_client_open(struct lock_client *client, const struct sql_client_options *options,
                      struct lock_history *history) {
    *client = (struct lock_client){.history = history};
    sql_client_open_turns(&client->sql_client, options, lock_turn, PAUSE_US_MAX);
}
