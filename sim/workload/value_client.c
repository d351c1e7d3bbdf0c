/* value_client.c: the workload of long values. Its invariant is in the header. */
#include "sim/workload/value_client.h"

enum { ROW_COUNT = 8, STEPS_MAX = 6, STEP_PAUSE_US_MAX = 60000, PAUSE_US_MAX = 60000 };

/* A body has up to 13 kB, in four sizes. A document is short, or has just over 8 KiB. */
#define BODY(n)     "REPEAT(MD5(" n "), 1 + " n " %% 4 * 140)"
#define DOCUMENT(m) "JSON_ARRAY(REPEAT(MD5(" m "), " m " %% 2 * 265), " m ")"

static uint32_t draw(struct sql_client *client, uint32_t count) {
    return (uint32_t)random_below(&client->random, count);
}

static const char *rows_draw(struct sql_client *client) {
    const uint32_t id = draw(client, ROW_COUNT);
    switch (draw(client, 4)) {
    case 0: return arena_printf(&client->arena, "id BETWEEN %u AND %u", id, id + 3);
    case 1: return arena_printf(&client->arena, "id IN (%u, %u)", id, id / 2);
    default: return arena_printf(&client->arena, "id = %u", id);
    }
}

/* There are few numbers, so that some writes leave a value as it is. */
static bool write_run(struct sql_client_answer *answer) {
    struct sql_client *client = answer->sql_client;
    const uint32_t n = draw(client, 8), m = draw(client, 4), id = draw(client, ROW_COUNT);
    const char *rows = rows_draw(client);
    switch (draw(client, 9)) {
    case 0: return sql_run(answer, "DELETE FROM pages WHERE %s", rows);
    case 1: return sql_run(answer, "UPDATE pages SET views = views + 1 WHERE %s", rows);
    case 2: return sql_run(answer, "UPDATE pages SET views = 0 WHERE body LIKE '%%c' AND %s", rows);
    case 3:
        return sql_run(answer, "UPDATE pages SET n = %u, body = " BODY("%u") " WHERE %s", n, n, n,
                       rows);
    case 4:
        return sql_run(answer, "UPDATE pages SET m = %u, doc = " DOCUMENT("m") " WHERE %s", m,
                       rows);
    case 5:
        return sql_run(answer,
                       "REPLACE pages VALUES (%u, 0, 2, " BODY("2") ", 1, " DOCUMENT(
                           "1") "), "
                                "(%u, 0, %u, " BODY("n") ", 3, " DOCUMENT("3") ")",
                       id, id, n);
    default:
        return sql_run(answer,
                       "REPLACE pages VALUES (%u, 0, %u, " BODY("n") ", %u, " DOCUMENT("m") ")", id,
                       n, m);
    }
}

/* VALUE-CLIENT-1 */
static bool read_run(struct sql_client_answer *answer) {
    static const char *const indexes[] = {"PRIMARY", "PRIMARY", "by_views", "by_body"};
    static const char *const locks[] = {"", "", "", "FOR SHARE", "FOR UPDATE"};
    struct sql_client *client = answer->sql_client;
    const char *const wrong[] = {
        "n > 7",
        "doc->'$[1]' <> m",
        "LENGTH(body) <> 32 + n % 4 * 4480",
        "SUBSTRING(body, 8961, 32) NOT IN ('', LEFT(body, 32))",
        "RIGHT(body, 32) <> LEFT(body, 32)",
        arena_printf(&client->arena, "body <> " BODY("n") " OR doc <> " DOCUMENT("m"))};
    const uint32_t index = draw(client, ARRAY_COUNT(indexes));
    const char *rows = index < 2 ? rows_draw(client) : index == 2 ? "views >= 0" : "body > ''";
    const char *condition = wrong[draw(client, ARRAY_COUNT(wrong))];
    if (!sql_run(answer, "SELECT id FROM pages FORCE INDEX (%s) WHERE %s AND (%s) %s",
                 indexes[index], rows, condition, locks[draw(client, ARRAY_COUNT(locks))]))
        return false;
    if (answer->row_count > 0)
        history_violation(sql_history(client), FOUND_LOST, "values: row %ld has %s",
                          (long)answer->numbers[0], condition);
    return true;
}

static bool step_run(struct sql_client_answer *answer) {
    return draw(answer->sql_client, 2) == 0 ? read_run(answer) : write_run(answer);
}

static void transaction_run(struct sql_client_answer *answer) {
    static const char *const levels[] = {"READ UNCOMMITTED", "READ COMMITTED", "REPEATABLE READ"};
    struct sql_client *client = answer->sql_client;
    const bool only_reads = draw(client, 2) == 0;
    bool is_open = sql_run(answer, "SET SESSION TRANSACTION ISOLATION LEVEL %s",
                           levels[draw(client, ARRAY_COUNT(levels))]) &&
                   sql_run(answer, "BEGIN") && step_run(answer) && sql_run(answer, "SAVEPOINT s");
    for (uint32_t left = 1 + draw(client, STEPS_MAX); is_open && left > 0; left--) {
        sql_client_sleep(client, draw(client, STEP_PAUSE_US_MAX));
        is_open = only_reads             ? read_run(answer)
                  : draw(client, 6) == 0 ? sql_run(answer, "ROLLBACK TO s")
                                         : step_run(answer);
    }
    if (!is_open || draw(client, 8) == 0 || !sql_run(answer, "COMMIT")) sql_roll_back(answer);
}

static void value_turn(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    if (*client->options.common.phase == WORKLOAD_AUDIT) return;
    if (!client->has_tables)
        client->has_tables =
            sql_run(&answer, "CREATE DATABASE IF NOT EXISTS wiki") &&
            sql_run(&answer, "USE wiki") && sql_run(&answer, "SET innodb_lock_wait_timeout = 1") &&
            sql_run(&answer,
                    "CREATE TABLE IF NOT EXISTS pages (id INT PRIMARY KEY, views INT, n INT, "
                    "body BLOB, m INT, doc JSON, KEY by_views (views), KEY by_body (body(8)))");
    else if (draw(client, 4) == 0)
        transaction_run(&answer);
    else
        (void)step_run(&answer);
}

void value_client_open(struct sql_client *client, const struct sql_client_options *options) {
    sql_client_open_turns(client, options, value_turn, PAUSE_US_MAX);
}
