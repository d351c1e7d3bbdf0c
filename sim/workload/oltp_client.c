/* oltp_client.c: the OLTP workload and its checks. The invariants are in oltp_client.h. */
#include "sim/workload/oltp_client.h"

#include <stdio.h>

#define PAUSE_US_MAX  6000
#define BANK_ACCOUNTS 8
#define BANK_START    1000
#define KINDS         10
#define ADDED_COLUMNS 2
#define ROWS_TEXT_MAX 256
#define ROOMS         3
#define NIGHTS        12
#define RACKS         4
#define POSTS_AT_ONCE 4

static struct oltp_client *oltp_client_of(struct sql_client *sql_client) {
    return CONTAINER_OF(sql_client, struct oltp_client, sql_client);
}

/* ---- Codes (the unique keys of `goods`) ---- */

static struct oltp_code *code_at(struct oltp_client *client, uint32_t code) {
    CHECK(code < OLTP_CODES_MAX);
    return &client->history->codes[code];
}

/* Allocates a value for the unique column goods.code that was never used before. Returns false if
 * none is left. */
static bool code_draw(struct oltp_client *client, uint32_t *code_out) {
    struct oltp_history *history = client->history;
    if (history->code_count == OLTP_CODES_MAX) return false;
    *code_out = history->code_count++;
    /* Record the write as pending before it is sent, because it may commit even if no reply comes
     * (SQL-CLIENT-1). */
    history->codes[*code_out].outcome = HISTORY_PENDING;
    return true;
}

static void code_own(struct oltp_client *client, uint32_t code) {
    if (client->own_count < OLTP_OWN_MAX) {
        client->own[client->own_count++] = code;
    } else {
        client->own[random_below(&client->sql_client.random, OLTP_OWN_MAX)] = code;
    }
}

/* Picks a value of the unique column goods.code that this client has used. Returns false if it has
 * none, or if it does not know whether the row with the chosen value exists. */
static bool code_pick(struct oltp_client *client, uint32_t *code_out) {
    if (client->own_count == 0) return false;
    *code_out = client->own[random_below(&client->sql_client.random, client->own_count)];
    enum history_outcome outcome = (enum history_outcome)code_at(client, *code_out)->outcome;
    return outcome == HISTORY_COMMITTED || outcome == HISTORY_ABSENT;
}

static int some_kind(struct oltp_client *client) {
    return (int)random_below(&client->sql_client.random, KINDS);
}

/* ---- Statements on `goods` ---- */

static bool insert_code(struct sql_client_answer *answer, uint32_t code) {
    return sql_run(answer, "INSERT INTO goods (code, kind, amount) VALUES (%u, %d, %d)", code,
                   some_kind(oltp_client_of(answer->sql_client)),
                   some_kind(oltp_client_of(answer->sql_client)));
}

/* Checks OLTP-CLIENT-10. The probes are on only in phases without faults, in which no SQL daemon
 * can wrongly take itself for the only one and cache values (SEQUENCE-5). */
static void check_id_order(struct oltp_client *client, uint64_t id, uint64_t earlier_id) {
    struct history *history = sql_history(&client->sql_client);
    client->history->id_max = MAX(client->history->id_max, id);
    if (history->probes.is_on && id <= earlier_id)
        history_violation(history, FOUND_COUNT, "oltp: id %lu was given after id %lu",
                          (unsigned long)id, (unsigned long)earlier_id);
}

static void insert_one(struct oltp_client *client) {
    uint32_t code;
    if (!code_draw(client, &code)) return;
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    const uint64_t earlier_id = client->history->id_max;
    if (insert_code(&answer, code)) {
        code_at(client, code)->id = (int64_t)answer.last_insert_id;
        check_id_order(client, answer.last_insert_id, earlier_id);
    }
    code_at(client, code)->outcome = (uint8_t)sql_outcome_of(&answer);
    code_own(client, code);
    count_outcome(&client->sql_client, sql_outcome_of(&answer));
}

/* Inserts three rows, usually in different shards, and then commits or rolls back. */
static void insert_some(struct oltp_client *client) {
    uint32_t codes[3];
    for (uint32_t i = 0; i < 3; i++)
        if (!code_draw(client, &codes[i])) return;
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    bool is_whole = sql_run(&answer, "BEGIN");
    for (uint32_t i = 0; i < 3 && is_whole; i++) {
        is_whole = insert_code(&answer, codes[i]);
        code_at(client, codes[i])->id = (int64_t)answer.last_insert_id;
    }
    /* One shard refuses the duplicate, and the others must undo their part of it (X9). */
    if (is_whole && random_chance(&client->sql_client.random, 0.3))
        is_whole = !insert_code(&answer, codes[0]) && answer.error == ER_DUP_ENTRY;
    enum history_outcome outcome = HISTORY_ABSENT;
    if (is_whole && random_chance(&client->sql_client.random, 0.8)) {
        (void)sql_run(&answer, "COMMIT");
        outcome = sql_outcome_of(&answer);
    } else {
        sql_roll_back(&answer);
    }
    for (uint32_t i = 0; i < 3; i++) {
        code_at(client, codes[i])->outcome = (uint8_t)outcome;
        code_own(client, codes[i]);
    }
    count_outcome(&client->sql_client, outcome);
}

/* Inserts a row whose value in the unique column `code` exists already, which must fail
 * (OLTP-CLIENT-2). */
static void insert_again(struct oltp_client *client) {
    uint32_t code;
    if (!code_pick(client, &code) || code_at(client, code)->outcome != HISTORY_COMMITTED) return;
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (!insert_code(&answer, code)) return;
    history_loss(client->sql_client.options.common.history, FOUND_GHOST,
                 "oltp: unique code %u was inserted twice", code);
}

static void upsert(struct oltp_client *client) {
    uint32_t code;
    if (!code_pick(client, &code) || code_at(client, code)->outcome != HISTORY_COMMITTED) return;
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    (void)sql_run(
        &answer,
        "INSERT INTO goods (code, kind, amount) VALUES (%u, 1, 1) ON DUPLICATE KEY UPDATE "
        "amount = amount + 1, kind = %d",
        code, some_kind(client));
}

/* Changes the unique key of a row. The row keeps its primary key. */
static void rename_code(struct oltp_client *client) {
    uint32_t code, other;
    if (!code_pick(client, &code) || code_at(client, code)->outcome != HISTORY_COMMITTED) return;
    if (!code_draw(client, &other)) return;
    struct oltp_code *from = code_at(client, code), *to = code_at(client, other);
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    /* Record the write as pending before it is sent, because it may commit even if no reply comes
     * (SQL-CLIENT-1). */
    from->outcome = HISTORY_PENDING;
    (void)sql_run(&answer, "UPDATE goods SET code = %u WHERE code = %u", other, code);
    enum history_outcome outcome = sql_outcome_of(&answer);
    if (outcome == HISTORY_COMMITTED && answer.affected != 1) {
        history_loss(client->sql_client.options.common.history, FOUND_COUNT,
                     "oltp: UPDATE of code %u affected %lu rows instead of 1", code,
                     (unsigned long)answer.affected);
    }
    from->outcome = outcome == HISTORY_COMMITTED ? HISTORY_ABSENT
                    : outcome == HISTORY_ABSENT  ? HISTORY_COMMITTED
                                                 : HISTORY_IN_DOUBT;
    to->outcome = (uint8_t)outcome;
    to->id = from->id;
    if (outcome != HISTORY_ABSENT) from->id = 0;
    code_own(client, other);
    count_outcome(&client->sql_client, outcome);
}

static void delete_code(struct oltp_client *client) {
    uint32_t code;
    if (!code_pick(client, &code) || code_at(client, code)->outcome != HISTORY_COMMITTED) return;
    struct oltp_code *gone = code_at(client, code);
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    /* Record the write as pending before it is sent, because it may commit even if no reply comes
     * (SQL-CLIENT-1). */
    gone->outcome = HISTORY_PENDING;
    if (random_chance(&client->sql_client.random, 0.5))
        (void)sql_run(&answer, "DELETE FROM goods WHERE code = %u", code);
    else
        (void)sql_run(&answer, "DELETE FROM goods WHERE id = %ld", (long)gone->id);
    enum history_outcome outcome = sql_outcome_of(&answer);
    if (outcome == HISTORY_COMMITTED && answer.affected != 1) {
        history_loss(client->sql_client.options.common.history, FOUND_COUNT,
                     "oltp: DELETE of code %u affected %lu rows instead of 1", code,
                     (unsigned long)answer.affected);
    }
    gone->outcome = outcome == HISTORY_COMMITTED ? HISTORY_ABSENT
                    : outcome == HISTORY_ABSENT  ? HISTORY_COMMITTED
                                                 : HISTORY_IN_DOUBT;
    count_outcome(&client->sql_client, outcome);
}

/* Updates the indexed column `kind` in up to five rows, which may belong to any client. */
static void update_kinds(struct oltp_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    int kind = some_kind(client);
    (void)sql_run(&answer,
                  "UPDATE goods SET amount = amount + 1, kind = %d WHERE kind = %d LIMIT 5",
                  some_kind(client), kind);
    count_outcome(&client->sql_client, sql_outcome_of(&answer));
}

/* Looks up one of the client's rows by id or by code, and compares it with the history
 * (OLTP-CLIENT-1). */
static void look_up(struct oltp_client *client) {
    struct history *history = client->sql_client.options.common.history;
    uint32_t code;
    if (!code_pick(client, &code)) return;
    const struct oltp_code *have = code_at(client, code);
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    bool by_id = have->id != 0 && random_chance(&client->sql_client.random, 0.5);
    bool is_read =
        by_id ? sql_run(&answer, "SELECT id, code FROM goods WHERE id = %ld", (long)have->id)
              : sql_run(&answer, "SELECT id, code FROM goods WHERE code = %u", code);
    if (!is_read) return;
    history->reads++;
    bool is_there = answer.row_count == 1 && answer.numbers[1] == code;
    if (answer.row_count > 1) {
        history_violation(history, FOUND_GHOST, "oltp: unique code %u has %lu rows", code,
                          (unsigned long)answer.row_count);
    } else if (have->outcome == HISTORY_COMMITTED && (!is_there || answer.numbers[0] != have->id)) {
        history_loss(history, FOUND_LOST,
                     "oltp: code %u was acknowledged with id %ld but is missing", code,
                     (long)have->id);
    } else if (have->outcome == HISTORY_ABSENT && is_there) {
        history_loss(history, FOUND_GHOST, "oltp: code %u exists after an abort or a delete", code);
    }
}

/* ---- Checks of whole tables in one snapshot ---- */

struct sums {
    int64_t count, ids, amounts;
};

/* Sums up `goods` with the index hint and condition in `how`. Returns false if the query failed,
 * for example because the index has been dropped. */
static bool sum_goods(struct sql_client_answer *answer, const char *how, struct sums *sums_out) {
    if (!sql_run(
            answer,
            "SELECT COUNT(*), CAST(SUM(id) AS SIGNED), CAST(SUM(amount) AS SIGNED) FROM goods %s",
            how))
        return false;
    *sums_out = (struct sums){answer->numbers[0], answer->numbers[1], answer->numbers[2]};
    return true;
}

/* Checks within one snapshot that every index agrees with the table (OLTP-CLIENT-3), and that the
 * added columns have their default value (OLTP-CLIENT-6). */
static void compare_indexes(struct oltp_client *client) {
    static const char *const ways[] = {
        "FORCE INDEX (by_kind) WHERE kind >= 0", "FORCE INDEX (code) WHERE code >= 0",
        "FORCE INDEX (by_amount) WHERE amount >= 0", "FORCE INDEX (code_kind) WHERE code >= 0"};
    struct history *history = client->sql_client.options.common.history;
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    struct sums all, some;
    bool is_read = sql_run(&answer, "BEGIN") && sum_goods(&answer, "", &all);
    /* ER_LOCK_DEADLOCK ends the transaction, and a later statement would get a new snapshot. */
    for (uint32_t i = 0; is_read && answer.error != ER_LOCK_DEADLOCK && i < ARRAY_COUNT(ways);
         i++) {
        if (!sum_goods(&answer, ways[i], &some)) continue;
        history->comparisons++;
        if (some.count == all.count && some.ids == all.ids && some.amounts == all.amounts) continue;
        history_violation(history, FOUND_INDEX,
                          "oltp: %s has %ld rows (sums %ld, %ld), the table %ld (%ld, %ld)",
                          ways[i], (long)some.count, (long)some.ids, (long)some.amounts,
                          (long)all.count, (long)all.ids, (long)all.amounts);
    }
    for (int i = 0; is_read && answer.error != ER_LOCK_DEADLOCK && i < ADDED_COLUMNS; i++) {
        if (!sum_goods(&answer, i == 0 ? "WHERE added0 = 5" : "WHERE added1 = 5", &some)) continue;
        if (some.count == all.count) continue;
        history_violation(history, FOUND_INDEX,
                          "oltp: added column %d has its default in %ld of %ld rows", i,
                          (long)some.count, (long)all.count);
    }
    history->snapshots += is_read;
    sql_roll_back(&answer);
}

/* Checks that the sum of all bank accounts is unchanged (OLTP-CLIENT-4). */
static void sum_bank(struct oltp_client *client) {
    struct history *history = client->sql_client.options.common.history;
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (!sql_run(&answer, "SELECT COUNT(*), CAST(SUM(money) AS SIGNED) FROM bank")) return;
    history->snapshots++;
    bool is_whole = answer.numbers[0] == 0 || (answer.numbers[0] == BANK_ACCOUNTS &&
                                               answer.numbers[1] == BANK_ACCOUNTS * BANK_START);
    if (!is_whole) {
        history_violation(history, FOUND_SNAPSHOT,
                          "oltp: a snapshot of %ld bank accounts sums to %ld",
                          (long)answer.numbers[0], (long)answer.numbers[1]);
    }
}

static void pay(struct oltp_client *client) {
    int from = (int)random_below(&client->sql_client.random, BANK_ACCOUNTS);
    int to = (from + 1 + (int)random_below(&client->sql_client.random, BANK_ACCOUNTS - 1)) %
             BANK_ACCOUNTS;
    int sum = (int)random_range(&client->sql_client.random, 1, 20);
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    bool is_whole = sql_run(&answer, "BEGIN");
    if (random_chance(&client->sql_client.random, 0.5))
        is_whole =
            is_whole && sql_run(&answer, "SELECT money FROM bank WHERE id = %d FOR UPDATE", from);
    is_whole =
        is_whole && sql_run(&answer, "UPDATE bank SET money = money - %d WHERE id = %d", sum, from);
    bool has_paid = is_whole && answer.affected == 1;
    is_whole =
        is_whole && sql_run(&answer, "UPDATE bank SET money = money + %d WHERE id = %d", sum, to);
    if (!is_whole || !has_paid || answer.affected != 1) {
        sql_roll_back(&answer);
        return;
    }
    (void)sql_run(&answer, "COMMIT");
    count_outcome(&client->sql_client, sql_outcome_of(&answer));
}

/* ---- A permanent foreign key (OLTP-CLIENT-7) ---- */

/* Inserts a review for one of the client's rows. If that row was deleted, the foreign key must
 * reject the review. */
static void review(struct oltp_client *client) {
    uint32_t code;
    if (!code_pick(client, &code) || code_at(client, code)->id == 0) return;
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    (void)sql_run(&answer, "INSERT INTO reviews (good) VALUES (%ld)",
                  (long)code_at(client, code)->id);
    count_outcome(&client->sql_client, sql_outcome_of(&answer));
}

/* These inserts commit with their writes (X24), and race with change_topic. */
static void post(struct oltp_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    for (int i = 0; i < POSTS_AT_ONCE; i++)
        if (!sql_run(&answer, "INSERT INTO posts (topic) VALUES (%u)", client->history->topic))
            return;
}

static void change_topic(struct oltp_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    const uint32_t old = client->history->topic;
    if (sql_run(&answer, "INSERT IGNORE INTO topics VALUES (%u)", old + 1) &&
        sql_run(&answer, "DELETE FROM topics WHERE id = %u", old))
        client->history->topic = MAX(client->history->topic, old + 1);
}

static void look_for_orphans(struct oltp_client *client) {
    struct history *history = client->sql_client.options.common.history;
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (!sql_run(&answer, "SELECT COUNT(*), (SELECT COUNT(*) FROM posts LEFT JOIN topics "
                          "ON topics.id = topic WHERE topics.id IS NULL) "
                          "FROM reviews LEFT JOIN goods ON goods.id = good WHERE goods.id IS NULL"))
        return;
    history->snapshots++;
    if (answer.numbers[0] != 0 || answer.numbers[1] != 0)
        history_violation(history, FOUND_SNAPSHOT,
                          "oltp: %ld reviews and %ld posts have no parent row",
                          (long)answer.numbers[0], (long)answer.numbers[1]);
}

/* ---- A foreign key that is added under load (OLTP-CLIENT-9) ---- */

/* Inserts a box or deletes a rack, and keeps the transaction open for a while. Either statement can
 * leave a box without its rack while the foreign key does not exist. */
static void change_racks(struct oltp_client *client) {
    struct random *random = &client->sql_client.random;
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    int rack = (int)random_below(random, RACKS);
    bool is_whole = sql_run(&answer, "BEGIN");
    if (random_chance(random, 0.7))
        is_whole = is_whole && sql_run(&answer, "INSERT INTO boxes (rack) VALUES (%d)", rack);
    else
        is_whole = is_whole && sql_run(&answer, "DELETE FROM racks WHERE id = %d", rack);
    for (uint64_t i = random_below(random, 30); is_whole && i > 0; i--)
        is_whole = sql_run(&answer, "SELECT COUNT(*) FROM bank");
    if (is_whole)
        (void)sql_run(&answer, "COMMIT");
    else
        sql_roll_back(&answer);
}

/* Adds the foreign key, checks it repeatedly, and drops it. Only the client whose ALTER TABLE
 * succeeded drops the key, so the key stays in force during that client's checks. */
static void add_foreign_key(struct oltp_client *client) {
    struct history *history = client->sql_client.options.common.history;
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    (void)sql_run(
        &answer,
        "DELETE boxes FROM boxes LEFT JOIN racks ON racks.id = rack WHERE racks.id IS NULL");
    (void)sql_run(&answer, "INSERT IGNORE INTO racks VALUES (%d)",
                  (int)random_below(&client->sql_client.random, RACKS));
    if (!sql_run(
            &answer,
            "ALTER TABLE boxes ADD CONSTRAINT on_rack FOREIGN KEY (rack) REFERENCES racks (id)"))
        return;
    history->changes++;
    for (int i = 0; i < 20; i++) {
        if (!sql_run(&answer,
                     "SELECT COUNT(*) FROM boxes WHERE rack NOT IN (SELECT id FROM racks)"))
            break;
        if (answer.numbers[0] != 0)
            history_violation(history, FOUND_SNAPSHOT, "oltp: %ld boxes have no parent row",
                              (long)answer.numbers[0]);
    }
    (void)sql_run(&answer, "ALTER TABLE boxes DROP FOREIGN KEY on_rack");
}

/* ---- Range locks (OLTP-CLIENT-8) ---- */

static int some_night(struct oltp_client *client) {
    return (int)random_below(&client->sql_client.random, NIGHTS);
}

/* Begins a transaction, and returns whether the room is free for the night. The read locks the gap,
 * so the room stays free until the transaction ends. It looks up one night or a range, with FOR
 * UPDATE, with FOR SHARE, or as a plain read under SERIALIZABLE. */
static bool ask_for_night(struct sql_client_answer *answer, int room, int night) {
    struct random *random = &answer->sql_client->random;
    bool is_serializable = random_chance(random, 0.2);
    if (is_serializable) (void)sql_run(answer, "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE");
    if (!sql_run(answer, "BEGIN")) return false;
    const char *lock = is_serializable              ? ""
                       : random_chance(random, 0.2) ? "FOR SHARE"
                                                    : "FOR UPDATE";
    bool is_heard =
        random_chance(random, 0.7)
            ? sql_run(answer, "SELECT id FROM stays WHERE room = %d AND night = %d %s", room, night,
                      lock)
            : sql_run(answer, "SELECT id FROM stays WHERE room = %d AND night BETWEEN %d AND %d %s",
                      room, night, night + (int)random_below(random, 3), lock);
    return is_heard && answer->row_count == 0;
}

/* Books a free room for a night, either with an INSERT or by moving an existing booking. */
static void book(struct oltp_client *client) {
    int room = (int)random_below(&client->sql_client.random, ROOMS), night = some_night(client);
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    bool is_booked = ask_for_night(&answer, room, night);
    if (is_booked && random_chance(&client->sql_client.random, 0.3)) {
        is_booked =
            sql_run(&answer, "UPDATE stays SET night = %d WHERE room = %d AND night = %d LIMIT 1",
                    night, room, some_night(client));
        is_booked = is_booked && answer.affected == 1;
    } else if (is_booked) {
        is_booked =
            sql_run(&answer, "INSERT INTO stays (room, night) VALUES (%d, %d)", room, night);
    }
    if (!is_booked) {
        sql_roll_back(&answer);
        return;
    }
    (void)sql_run(&answer, "COMMIT");
    client->sql_client.options.common.history->bookings +=
        sql_outcome_of(&answer) == HISTORY_COMMITTED;
    count_outcome(&client->sql_client, sql_outcome_of(&answer));
}

static void leave(struct oltp_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    int night = some_night(client);
    (void)sql_run(&answer, "DELETE FROM stays WHERE night BETWEEN %d AND %d", night, night + 2);
    count_outcome(&client->sql_client, sql_outcome_of(&answer));
}

static void look_for_doubles(struct oltp_client *client) {
    struct history *history = client->sql_client.options.common.history;
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (!sql_run(&answer, "SELECT COUNT(*), COUNT(DISTINCT room, night) FROM stays")) return;
    history->snapshots++;
    if (answer.numbers[0] != answer.numbers[1])
        history_violation(history, FOUND_TWICE, "oltp: %ld bookings share %ld room nights",
                          (long)answer.numbers[0], (long)answer.numbers[1]);
}

/* ---- The schema ---- */

static void change_schema(struct oltp_client *client) {
    static const char *const changes[] = {
        "CREATE INDEX by_amount ON goods (amount)",
        "DROP INDEX by_amount ON goods",
        "CREATE UNIQUE INDEX code_kind ON goods (code, kind)",
        "DROP INDEX code_kind ON goods",
        "ALTER TABLE goods ADD COLUMN added0 INT NOT NULL DEFAULT 5",
        "ALTER TABLE goods ADD COLUMN added1 INT NOT NULL DEFAULT 5",
    };
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (sql_run(&answer, "%s",
                changes[random_below(&client->sql_client.random, ARRAY_COUNT(changes))]))
        client->sql_client.options.common.history->changes++;
}

static void make_tables(struct oltp_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    char rows[ROWS_TEXT_MAX] = "";
    for (int i = 0; i < BANK_ACCOUNTS; i++) {
        size_t size = strlen(rows);
        snprintf(rows + size, sizeof rows - size, "%s(%d, %d)", i > 0 ? ", " : "", i, BANK_START);
    }
    /* With runs of ids, such small tables would each be in one shard (K2). */
    bool is_made =
        sql_run(&answer, "SET tessera_shard_run_length = 1") &&
        sql_run(&answer, "CREATE DATABASE IF NOT EXISTS market") &&
        sql_run(&answer, "USE market") &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS goods (id BIGINT AUTO_INCREMENT PRIMARY KEY, "
                         "code INT NOT NULL, kind INT NOT NULL, amount INT NOT NULL, "
                         "UNIQUE KEY code (code), KEY by_kind (kind))") &&
        sql_run(&answer,
                "CREATE TABLE IF NOT EXISTS bank (id INT PRIMARY KEY, money INT NOT NULL)") &&
        sql_run(&answer,
                "CREATE TABLE IF NOT EXISTS reviews (id BIGINT AUTO_INCREMENT PRIMARY KEY, "
                "good BIGINT, FOREIGN KEY (good) REFERENCES goods (id) ON DELETE CASCADE)") &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS topics (id INT PRIMARY KEY)") &&
        sql_run(&answer,
                "CREATE TABLE IF NOT EXISTS posts (id BIGINT AUTO_INCREMENT PRIMARY KEY, "
                "topic INT, FOREIGN KEY (topic) REFERENCES topics (id) ON DELETE CASCADE)") &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS stays (id BIGINT AUTO_INCREMENT PRIMARY KEY, "
                         "room INT NOT NULL, night INT NOT NULL, KEY (room, night))") &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS racks (id INT PRIMARY KEY)") &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS boxes (id BIGINT AUTO_INCREMENT PRIMARY KEY, "
                         "rack INT, KEY (rack))");
    if (!is_made) return;
    (void)sql_run(&answer, "INSERT INTO bank VALUES %s", rows);
    client->sql_client.has_tables = answer.error == 0 || answer.error == ER_DUP_ENTRY;
}

/* ---- The audit ---- */

/* Compares one row of the final scan with the history (OLTP-CLIENT-1). */
static void audit_row(struct sql_client *sql_client, const int64_t *numbers) {
    struct oltp_history *history = oltp_client_of(sql_client)->history;
    struct history *run_history = sql_client->options.common.history;
    int64_t id = numbers[0], code = numbers[1];
    if (code < 0 || code >= history->code_count) {
        history_violation(run_history, FOUND_GHOST,
                          "oltp audit: code %ld exists but was never inserted", (long)code);
        return;
    }
    struct oltp_code *have = &history->codes[code];
    if (have->outcome == HISTORY_ABSENT) {
        history_loss(run_history, FOUND_GHOST,
                     "oltp audit: code %ld exists after an abort or a delete", (long)code);
    } else if (have->is_seen) {
        history_violation(run_history, FOUND_GHOST, "oltp audit: code %ld exists twice",
                          (long)code);
    } else if (have->outcome == HISTORY_COMMITTED && have->id != id) {
        history_loss(run_history, FOUND_LOST,
                     "oltp audit: code %ld has id %ld, but its INSERT returned %ld", (long)code,
                     (long)id, (long)have->id);
    }
    have->is_seen = true;
}

/* Checks that the final scan returned every row of `goods` whose write was acknowledged
 * (OLTP-CLIENT-1), and that no two rows were given the same AUTO_INCREMENT id (OLTP-CLIENT-5). */
static void audit_codes(struct oltp_client *client) {
    const struct oltp_history *history = client->history;
    struct history *run_history = client->sql_client.options.common.history;
    for (uint32_t code = 0; code < history->code_count; code++) {
        const struct oltp_code *have = &history->codes[code];
        if (have->outcome != HISTORY_COMMITTED) continue;
        if (!have->is_seen) {
            history_loss(run_history, FOUND_LOST,
                         "oltp audit: code %u was acknowledged but is missing", code);
        }
        for (uint32_t other = 0; other < code; other++) {
            if (history->codes[other].outcome != HISTORY_COMMITTED ||
                history->codes[other].id != have->id)
                continue;
            history_loss(run_history, FOUND_COUNT,
                         "oltp audit: codes %u and %u were both given id %ld", other, code,
                         (long)have->id);
        }
    }
}

static void audit(struct oltp_client *client) {
    struct oltp_history *history = client->history;
    for (uint32_t i = 0; i < history->code_count; i++) history->codes[i].is_seen = false;
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    answer.visit = audit_row;
    if (!sql_run(&answer, "SELECT id, code FROM goods ORDER BY id")) return;
    audit_codes(client);
    compare_indexes(client);
    sum_bank(client);
    look_for_orphans(client);
    look_for_doubles(client);
    history->is_audited = true;
}

/* ---- The client ---- */

static void run_random_action(struct oltp_client *client) {
    static void (*const actions[])(struct oltp_client * client) = {
        insert_one,  insert_one, insert_some, insert_again,     upsert,       rename_code,
        delete_code, look_up,    look_up,     look_up,          update_kinds, sum_bank,
        pay,         pay,        insert_one,  delete_code,      insert_one,   compare_indexes,
        review,      review,     review,      look_for_orphans, book,         book,
        book,        book,       leave,       look_for_doubles, change_racks, add_foreign_key,
        post,        post,       post,        change_topic,     change_topic,
    };
    bool changes = client->sql_client.options.common.makes_tables &&
                   random_chance(&client->sql_client.random, 0.15);
    if (changes)
        change_schema(client);
    else
        actions[random_below(&client->sql_client.random, ARRAY_COUNT(actions))](client);
}

static void oltp_turn(struct sql_client *sql_client) {
    struct oltp_client *client = oltp_client_of(sql_client);
    const struct workload_options *options = &client->sql_client.options.common;
    bool audits = *options->phase == WORKLOAD_AUDIT;
    if (audits && (!options->audits || client->history->is_audited)) return;
    if (!sql_client->has_tables)
        make_tables(client);
    else if (audits)
        audit(client);
    else
        run_random_action(client);
}

void oltp_client_open(struct oltp_client *client, const struct sql_client_options *options,
                      struct oltp_history *history) {
    *client = (struct oltp_client){.history = history};
    sql_client_open_turns(&client->sql_client, options, oltp_turn, PAUSE_US_MAX);
}
