/* column_client.c: the workload of instant column changes. The invariants are in the header. */
#include "sim/workload/column_client.h"

#define PAUSE_US_MAX   10000
#define HOLD_US_MAX    20000
#define PERMANENT_ROWS 60 /* Writers insert and delete the rows with up to twice this id. */
#define ADDED_MAX      3  /* The most added columns at a time. */
/* The value of the permanent column `body`. It is stored in parts for every thirtieth row. */
#define BODY "REPEAT(CHAR(65 + id %% 26), IF(id %% 30 = 0, 15000, 9))"

/* The kinds of added column. `written` is the value that writers give a row. */
static const struct kind {
    const char *type, *unwritten, *written;
} kinds[] = {
    {"DECIMAL(40) NOT NULL DEFAULT 5", "5", "id * 1000"},
    {"VARCHAR(99) DEFAULT 'new'", "'new'", "REPEAT('v', 20 + id % 50)"},
    {"MEDIUMBLOB", "NULL", "REPEAT('w', IF(id % 10 = 0, 16000 + id, 40))"},
};

static const struct kind *kind_of(uint32_t number) { return &kinds[number % ARRAY_COUNT(kinds)]; }

static struct history *history_of(const struct column_client *client) {
    return client->sql_client.options.common.history;
}

static uint32_t some_column(struct column_client *client) {
    const struct column_history *history = client->history;
    return (uint32_t)random_range(&client->sql_client.random, history->oldest, history->next);
}

static void hold(struct column_client *client) {
    sql_client_sleep(&client->sql_client, random_below(&client->sql_client.random, HOLD_US_MAX));
}

/* ---- Changing the columns ---- */

static const char *some_position(struct column_client *client) {
    static const char *const positions[] = {"", "FIRST", "AFTER id", "AFTER body"};
    return positions[random_below(&client->sql_client.random, ARRAY_COUNT(positions))];
}

static void drop_oldest(struct column_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    struct column_history *history = client->history;
    history->drop_count += sql_run(&answer, "ALTER TABLE shapes DROP c%u", history->oldest);
    history->oldest += answer.error == 0 || answer.error == ER_CANT_DROP_FIELD_OR_KEY;
}

static void change_columns(struct column_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    struct column_history *history = client->history;
    uint64_t choice = random_below(&client->sql_client.random, 10);
    if (choice == 0) {
        if (!sql_run(&answer, "CREATE INDEX by_filled ON shapes (filled)"))
            (void)sql_run(&answer, "DROP INDEX by_filled ON shapes");
    } else if (choice == 1) {
        (void)sql_run(&answer, "ALTER TABLE shapes MODIFY n INT %s", some_position(client));
    } else if (history->next - history->oldest == ADDED_MAX) {
        drop_oldest(client);
    } else {
        uint32_t number = history->next++;
        (void)sql_run(&answer, "ALTER TABLE shapes ADD c%u %s %s", number, kind_of(number)->type,
                      some_position(client));
    }
    history_of(client)->changes += answer.error == 0;
    hold(client);
}

/* ---- Writing ---- */

static bool insert_row(struct sql_client_answer *answer, uint32_t id) {
    return sql_run(answer,
                   "INSERT IGNORE INTO shapes SET id = %u, n = 0, twin = 0, code = -id, "
                   "filled = -1, body = " BODY,
                   id);
}

static bool write_rows(struct column_client *client, struct sql_client_answer *answer) {
    struct random *random = &client->sql_client.random;
    uint32_t id = (uint32_t)random_range(random, 1, 2 * PERMANENT_ROWS);
    uint32_t number = some_column(client);
    if (random_chance(random, 0.5))
        return sql_run(answer, "UPDATE shapes SET c%u = %s, filled = %u WHERE id BETWEEN %u AND %u",
                       number, kind_of(number)->written, number, id, id + 12);
    if (id <= PERMANENT_ROWS)
        return sql_run(answer, "UPDATE shapes SET n = n + 1, twin = twin - 1 WHERE id = %u", id);
    return random_chance(random, 0.6) ? insert_row(answer, id)
                                      : sql_run(answer, "DELETE FROM shapes WHERE id = %u", id);
}

/* Keeps some writes pending for a while, so that the shards' pass over the rows meets them, and
 * rolls some of them back. */
static void write_in_transaction(struct column_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    bool is_written = sql_run(&answer, "BEGIN") && write_rows(client, &answer);
    if (random_chance(&client->sql_client.random, 0.3)) hold(client);
    if (!is_written || random_chance(&client->sql_client.random, 0.2)) {
        sql_roll_back(&answer);
        return;
    }
    (void)sql_run(&answer, "COMMIT");
    count_outcome(&client->sql_client, sql_outcome_of(&answer));
}

/* ---- Checking ---- */

/* Checks COLUMN-CLIENT-1 through one index, and returns whether the rows could be read. */
static bool check_permanent(struct column_client *client, const char *index, const char *range) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (!sql_run(&answer,
                 "SELECT SUM(id <= %u), SUM(NOT (n <=> -twin AND code <=> -id AND body <=> " BODY
                 ")) FROM shapes FORCE INDEX (%s) WHERE %s",
                 PERMANENT_ROWS, index, range))
        return false;
    history_of(client)->comparisons++;
    if (answer.numbers[0] != PERMANENT_ROWS || answer.numbers[1] != 0)
        history_violation(history_of(client), FOUND_LOST,
                          "columns: index %s has %ld permanent rows, and %ld rows are damaged",
                          index, (long)answer.numbers[0], (long)answer.numbers[1]);
    return true;
}

/* Checks COLUMN-CLIENT-2, and returns false if the column may exist but could not be read. */
static bool check_added(struct column_client *client, uint32_t number) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    const struct kind *kind = kind_of(number);
    if (!sql_run(
            &answer,
            "SELECT COUNT(*) FROM shapes WHERE NOT (c%u <=> %s OR c%u <=> %s AND filled <> %u)",
            number, kind->written, number, kind->unwritten, number))
        return answer.error == ER_BAD_FIELD_ERROR;
    if (answer.numbers[0] != 0)
        history_violation(history_of(client), FOUND_LOST, "columns: c%u is wrong in %ld rows",
                          number, (long)answer.numbers[0]);
    return true;
}

static bool check_all(struct column_client *client) {
    bool is_read = check_permanent(client, "PRIMARY", "id > 0") &&
                   check_permanent(client, "twin", "twin <= 0") &&
                   check_permanent(client, "code", "code < 0");
    for (uint32_t number = client->history->oldest; number < client->history->next; number++)
        is_read = is_read && check_added(client, number);
    return is_read;
}

/* ---- The client ---- */

static void make_table(struct column_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    bool is_made =
        sql_run(&answer, "CREATE DATABASE IF NOT EXISTS instant") &&
        sql_run(&answer, "USE instant") &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS shapes (id INT PRIMARY KEY, n INT, twin INT, "
                         "code INT, filled INT, body MEDIUMBLOB, KEY (twin), UNIQUE (code))") &&
        sql_run(&answer, "SELECT COUNT(*) FROM shapes WHERE id <= %u", PERMANENT_ROWS);
    if (is_made && answer.numbers[0] < PERMANENT_ROWS)
        is_made = sql_run(&answer,
                          "INSERT IGNORE INTO shapes (id, n, twin, code, filled, body) "
                          "WITH RECURSIVE ids (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM ids "
                          "WHERE id < %u) SELECT id, 0, 0, -id, -1, " BODY " FROM ids",
                          PERMANENT_ROWS);
    client->sql_client.has_tables = is_made;
}

static void column_turn(struct sql_client *sql_client) {
    struct column_client *client = CONTAINER_OF(sql_client, struct column_client, sql_client);
    const struct workload_options *options = &sql_client->options.common;
    bool is_audit = *options->phase == WORKLOAD_AUDIT;
    if (is_audit && (!options->audits || client->history->is_audited)) return;
    if (!sql_client->has_tables)
        make_table(client);
    else if (is_audit)
        client->history->is_audited = check_all(client);
    else if (options->makes_tables)
        change_columns(client);
    else if (random_chance(&sql_client->random, 0.1))
        (void)check_all(client);
    else
        write_in_transaction(client);
}

void column_client_open(struct column_client *client, const struct sql_client_options *options,
                        struct column_history *history) {
    *client = (struct column_client){.history = history};
    sql_client_open_turns(&client->sql_client, options, column_turn, PAUSE_US_MAX);
}
