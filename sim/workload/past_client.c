/* past_client.c: the workload of reads of the past. The invariants are in the header. */
#include "sim/workload/past_client.h"

#include "base/hash.h"
#include "cluster/past.h"
#include "cluster/transaction.h"
#include "sim/core/sim.h"

#define PAUSE_US_MAX     16000
#define CHANGE_US_MAX    200000
#define RECENT_POINTS    4
#define AUDIT_TRIES      12
#define AUDIT_RELEASE_US 300000
/* A disk that was full stops the history for five seconds (H6). */
#define AUDIT_PAUSE_US 700000

/* The value of row 1 is so long that the shards store it apart from the row. */
#define BODY    "CONCAT(REPEAT('x', IF(id = 1, 20000, 3)), n)"
#define REBUILD "ALTER TABLE cells FORCE, ALGORITHM = COPY"

static struct cluster *cluster_of(const struct past_client *client) {
    return client->sql_client.options.common.cluster;
}

static uint64_t wall_us_of(const struct past_client *client) {
    return (uint64_t)SIM_EPOCH_US + client->sql_client.waiter.now_us;
}

/* ---- The model ---- */

/* The change that leads to a state. */
struct step {
    enum { STEP_PUT, STEP_DELETE, STEP_RAISE_ALL } kind;
    uint32_t id;
};

static struct step step_to(int64_t state) {
    const uint64_t hash = hash_pair((uint64_t)state, 0), choice = hash % 8;
    return (struct step){choice == 0  ? STEP_RAISE_ALL
                         : choice < 3 ? STEP_DELETE
                                      : STEP_PUT,
                         1 + (uint32_t)(hash / 8 % (PAST_CELL_COUNT - 1))};
}

/* State 0 has no rows, and state 1 has only row 0. */
static void model_fill(int64_t state, int64_t cells_out[PAST_CELL_COUNT]) {
    memset(cells_out, 0, PAST_CELL_COUNT * sizeof *cells_out);
    for (int64_t next = 2; next <= state; next++) {
        const struct step step = step_to(next);
        for (uint32_t id = 1; step.kind == STEP_RAISE_ALL && id < PAST_CELL_COUNT; id++)
            cells_out[id] += cells_out[id] != 0;
        if (step.kind != STEP_RAISE_ALL) cells_out[step.id] = step.kind == STEP_PUT ? next : 0;
    }
    cells_out[0] = state;
}

/* ---- Writing and changing ---- */

static bool state_commit(struct past_client *client, int64_t number, const char *statement) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    struct past_state *state = &client->history->states[number];
    if (state->requested_us == 0) state->requested_us = wall_us_of(client);
    const bool is_committed = sql_run(&answer, "%s", statement);
    count_outcome(&client->sql_client, sql_outcome_of(&answer));
    if (is_committed && state->timestamp_max == 0)
        state->timestamp_max = cluster_timestamp_seen(cluster_of(client));
    return is_committed;
}

static bool make_table(struct past_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (!sql_run(&answer, "CREATE DATABASE IF NOT EXISTS past") || !sql_run(&answer, "USE past") ||
        !sql_run(&answer, "SET innodb_lock_wait_timeout = 1, lock_wait_timeout = 1"))
        return false;
    return client->history->states[1].timestamp_max != 0 ||
           (sql_run(&answer, "CREATE TABLE IF NOT EXISTS cells (id INT PRIMARY KEY, "
                             "n INT NOT NULL, body LONGTEXT, KEY by_n (n))") &&
            state_commit(client, 1,
                         "INSERT INTO cells (id, n, body) VALUES (0, 1, " BODY ") "
                         "ON DUPLICATE KEY UPDATE id = 0"));
}

static bool step_run(struct sql_client_answer *answer, int64_t state) {
    const struct step step = step_to(state);
    if (step.kind == STEP_RAISE_ALL)
        return sql_run(answer, "UPDATE cells SET n = n + 1, body = " BODY);
    return sql_run(answer, "UPDATE cells SET n = n + 1, body = " BODY " WHERE id = 0") &&
           (step.kind == STEP_DELETE
                ? sql_run(answer, "DELETE FROM cells WHERE id = %u", step.id)
                : sql_run(answer,
                          "INSERT INTO cells (id, n, body) VALUES (%u, %ld, " BODY ") "
                          "ON DUPLICATE KEY UPDATE n = VALUES(n), body = VALUES(body)",
                          step.id, (long)state));
}

/* Commits the next state. Returns its number, or 0 after an error. */
static int64_t write_next(struct past_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    const bool is_locked = sql_run(&answer, "BEGIN") &&
                           sql_run(&answer, "SELECT n FROM cells WHERE id = 0 FOR UPDATE");
    const int64_t state = answer.numbers[0] + 1;
    if (is_locked && state < PAST_STATES_MAX && step_run(&answer, state))
        return state_commit(client, state, "COMMIT") ? state : 0;
    sql_roll_back(&answer);
    return 0;
}

static void change_table(struct past_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    struct random *random = &client->sql_client.random;
    switch (random_below(random, 3)) {
    case 0:
        if (!sql_run(&answer, "ALTER TABLE cells ADD extra BIGINT NOT NULL DEFAULT 7 FIRST"))
            (void)sql_run(&answer, "ALTER TABLE cells DROP extra");
        break;
    case 1:
        if (!sql_run(&answer, "CREATE INDEX by_both ON cells (n, id)"))
            (void)sql_run(&answer, "DROP INDEX by_both ON cells");
        break;
    default:
        (void)sql_run(&answer, "ALTER TABLE cells MODIFY n %s NOT NULL",
                      random_chance(random, 0.5) ? "INT" : "BIGINT");
    }
    sql_history(&client->sql_client)->changes += answer.error == 0;
}

static void change_window(struct past_client *client) {
    static const char *const statements[] = {
        "SET GLOBAL tessera_history_seconds = 0", "SET GLOBAL tessera_history_seconds = 1",
        "SET GLOBAL tessera_history_seconds = 1", "SET GLOBAL tessera_history_seconds = 2",
        "PURGE HISTORY BEFORE NOW(6) - INTERVAL 0.3 SECOND"};
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    (void)sql_run(&answer, "%s",
                  statements[random_below(&client->sql_client.random, ARRAY_COUNT(statements))]);
}

static void change(struct past_client *client) {
    struct random *random = &client->sql_client.random;
    if (client->history->has_short_window && random_chance(random, 0.2))
        change_window(client);
    else
        change_table(client);
    sql_client_sleep(&client->sql_client, random_below(random, CHANGE_US_MAX));
}

/* ---- Reading ---- */

static void cell_visit(struct sql_client *sql_client, const int64_t *numbers) {
    struct past_client *client = CONTAINER_OF(sql_client, struct past_client, sql_client);
    if (numbers[0] < 0 || numbers[0] >= PAST_CELL_COUNT || client->cells[numbers[0]] != 0 ||
        numbers[1] <= 0 || numbers[2] != 1)
        client->has_bad_row = true;
    else
        client->cells[numbers[0]] = numbers[1];
}

/* Returns the end of a SELECT that finds all rows by scan, by index or by key. */
static const char *access_draw(struct past_client *client) {
    static const char *const accesses[] = {
        "", "ORDER BY id DESC", "FORCE INDEX (by_n) WHERE n > 0",
        "WHERE id IN (0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19,20,21,22,23)"};
    static_assert(PAST_CELL_COUNT == 24, "the last access lists all ids");
    return accesses[random_below(&client->sql_client.random, ARRAY_COUNT(accesses))];
}

/* Fills client->cells, and returns whether the read has succeeded. */
static bool cells_read(struct past_client *client, uint64_t moment_us) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    const char *as_of =
        arena_printf(&client->sql_client.arena, "AS OF TIMESTAMP FROM_UNIXTIME(%lu.%06lu)",
                     (unsigned long)(moment_us / 1000000), (unsigned long)(moment_us % 1000000));
    const bool has_transaction = random_chance(&client->sql_client.random, 0.3);
    memset(client->cells, 0, sizeof client->cells);
    client->has_bad_row = false;
    answer.visit = cell_visit;
    bool is_read = !has_transaction || sql_run(&answer, "START TRANSACTION READ ONLY %s", as_of);
    if (is_read && has_transaction) /* The point may go meanwhile. */
        sql_client_sleep(&client->sql_client,
                         random_below(&client->sql_client.random, CHANGE_US_MAX));
    is_read = is_read && sql_run(&answer, "SELECT id, n, body = " BODY " FROM cells %s %s",
                                 has_transaction ? "" : as_of, access_draw(client));
    if (has_transaction) sql_roll_back(&answer);
    struct history *history = sql_history(&client->sql_client);
    *(is_read ? &history->past_reads : &history->past_refusals) += 1;
    return is_read;
}

/* Returns the number of the state that was read, or -1 after a violation (PAST-CLIENT-1). */
static int64_t cells_check(struct past_client *client, uint64_t moment_us) {
    struct history *history = sql_history(&client->sql_client);
    const int64_t state = client->cells[0];
    int64_t expected[PAST_CELL_COUNT];
    model_fill(MIN(state, (int64_t)PAST_STATES_MAX - 1), expected);
    if (client->has_bad_row || memcmp(expected, client->cells, sizeof expected) != 0) {
        history_violation(history, FOUND_PAST, "the rows at %lu us differ from state %ld",
                          (unsigned long)(moment_us - SIM_EPOCH_US), (long)state);
        return -1;
    }
    const uint64_t requested_us = client->history->states[state].requested_us;
    if (state > 0 && (requested_us == 0 || requested_us > moment_us)) /* PAST-CLIENT-2 */
        history_violation(history, FOUND_PAST, "the rows at %lu us show the later state %ld",
                          (unsigned long)(moment_us - SIM_EPOCH_US), (long)state);
    return state;
}

/* Returns the timestamp of the point that serves a moment, or 0. */
static uint64_t point_at(const struct past_list *list, uint64_t moment_us) {
    for (uint32_t i = list->point_count; i-- > 0;)
        if (list->points[i].time_us <= moment_us) return list->points[i].timestamp;
    return 0;
}

static bool list_read(struct past_client *client, struct past_list *list_out) {
    return past_list(cluster_of(client), &client->sql_client.waiter, &client->sql_client.arena,
                     list_out) == STATUS_OK &&
           list_out->point_count > 0;
}

static void read_some_point(struct past_client *client) {
    struct random *random = &client->sql_client.random;
    struct past_list list;
    if (!list_read(client, &list)) return;
    const uint32_t count = random_chance(random, 0.5)
                               ? list.point_count
                               : MIN(list.point_count, (uint32_t)RECENT_POINTS);
    const uint64_t moment_us =
        list.points[list.point_count - 1 - random_below(random, count)].time_us;
    const uint64_t timestamp = point_at(&list, moment_us);
    if (!cells_read(client, moment_us)) return;
    const int64_t state = cells_check(client, moment_us);
    /* An older point has served the read if this one was thinned out in the meantime. */
    if (state < 0 || !list_read(client, &list) || point_at(&list, moment_us) != timestamp) return;
    for (int64_t later = state + 1; later < PAST_STATES_MAX; later++) {
        const struct past_state *missed = &client->history->states[later];
        if (missed->requested_us == 0) return;
        if (missed->timestamp_max != 0 && missed->timestamp_max <= timestamp) /* PAST-CLIENT-2 */
            history_violation(sql_history(&client->sql_client), FOUND_PAST,
                              "restore point %lu has state %ld, but %ld was committed before it",
                              (unsigned long)timestamp, (long)state, (long)later);
    }
}

/* PAST-CLIENT-3. Each rebuild takes a restore point, and drops the table that it shows. */
static void audit(struct past_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (client->history->has_short_window &&
        !sql_run(&answer, "SET GLOBAL tessera_history_seconds = DEFAULT"))
        return;
    const int64_t state = write_next(client);
    if (state == 0 || !sql_run(&answer, REBUILD)) return;
    const uint64_t moment_us = wall_us_of(client);
    if (write_next(client) == 0 || !sql_run(&answer, REBUILD)) return;
    sql_client_sleep(&client->sql_client, AUDIT_RELEASE_US);
    client->history->is_audited =
        cells_read(client, moment_us) && cells_check(client, moment_us) == state;
    /* The operator goes on moving buckets, and each move shortens the history (H2). */
    client->history->is_audited |= sql_history(&client->sql_client)->expects_bucket_moves;
    if (client->history->is_audited) return;
    sql_client_sleep(&client->sql_client, AUDIT_PAUSE_US);
    if (++client->history->audit_count < AUDIT_TRIES) return;
    history_violation(sql_history(&client->sql_client), FOUND_PAST,
                      "state %ld cannot be read after a rebuild, although nothing fails",
                      (long)state);
    client->history->is_audited = true;
}

/* ---- The client ---- */

static void past_turn(struct sql_client *sql_client) {
    struct past_client *client = CONTAINER_OF(sql_client, struct past_client, sql_client);
    const bool is_audit = *sql_client->options.common.phase == WORKLOAD_AUDIT;
    if (is_audit && (!sql_client->options.common.audits || client->history->is_audited)) return;
    if (!sql_client->has_tables)
        sql_client->has_tables = make_table(client);
    else if (is_audit)
        audit(client);
    else if (client->role == PAST_WRITER)
        (void)write_next(client);
    else if (client->role == PAST_CHANGER)
        change(client);
    else
        read_some_point(client);
}

void past_client_open(struct past_client *client, const struct sql_client_options *options,
                      struct past_history *history, enum past_role role) {
    *client = (struct past_client){.history = history, .role = role};
    sql_client_open_turns(&client->sql_client, options, past_turn, PAUSE_US_MAX);
}
