/* bulk_client.c: the bulk workload and its checks. The invariants are in bulk_client.h. */
#include "sim/workload/bulk_client.h"

#include "base/hash.h"

#define PAUSE_US_MAX 8000
#define IDLE_US_MAX  600000
/* The most times that a client doubles the rows of its private table heap<n>. */
#define HEAP_ROWS_MAX    12
#define HEAP_BYTES_MAX   (2 * MIB) /* It is not doubled again, as eviction would set no limit. */
#define HEAP_PIECE_ROWS  200u
#define HEAP_PIECE_BYTES (128u << 10)
#define HEAP_TURN_US     5000000
#define DDL_BURST        12
/* Simulated steps take no time, so a client rests in proportion to the work that it has caused. */
#define REST_ROW_US       60u
#define REST_BYTES_PER_US 8u

static struct bulk_client *bulk_client_of(struct sql_client *sql_client) {
    return CONTAINER_OF(sql_client, struct bulk_client, sql_client);
}

static struct history *history_of(const struct bulk_client *client) {
    return client->sql_client.options.common.history;
}

/* ---- Large values (BULK-CLIENT-1) ---- */

/* Returns the size of the value that the write with the unique number `stamp` stores. Sizes are
 * log-uniform between 1 and `max`, so that tiny and huge values are both common. */
static uint32_t body_bytes(uint32_t stamp, uint32_t max) {
    uint64_t hash = hash_bytes(slice_of(&stamp, sizeof stamp));
    uint32_t bits = (uint32_t)(hash % (64 - (uint32_t)__builtin_clzll(max)));
    return MIN(max, (1u << bits) + (uint32_t)((hash >> 32) & ((1u << bits) - 1)));
}

/* Returns byte `at` of the value that the write with the unique number `stamp` stores. Bytes lie
 * between ']' and '|', so they need no escaping in SQL. Each has 5 random bits, so the value
 * compresses poorly. */
static uint8_t body_byte(uint32_t stamp, uint32_t at) {
    uint64_t word = hash_u64((uint64_t)stamp << 32 | at / 8);
    return (uint8_t)(']' + ((word >> (at % 8 * 8)) & 31));
}

static void body_append(struct buffer *text, uint32_t stamp, uint32_t size) {
    buffer_reserve(text, size + 8);
    for (uint32_t at = 0; at < size; at += 8) {
        uint64_t word = hash_u64((uint64_t)stamp << 32 | at / 8);
        word = (word & 0x1f1f1f1f1f1f1f1f) + 0x5d5d5d5d5d5d5d5d;
        memcpy(text->data + text->size + at, &word, sizeof word);
    }
    text->size += size;
}

/* Builds a statement from `format`. It replaces # by the row's id, $ by the unique number (stamp)
 * of the write in progress, and @ by the value that is derived from that number. */
static struct slice parcel_text(struct bulk_client *client, uint32_t id, const char *format) {
    uint32_t stamp = client->history->parcels[id].next;
    struct buffer text = buffer_of(&client->sql_client.arena);
    for (; *format != 0; format++) {
        if (*format == '#')
            buffer_printf(&text, "%u", id);
        else if (*format == '$')
            buffer_printf(&text, "%u", stamp);
        else if (*format == '@')
            body_append(&text, stamp, body_bytes(stamp, client->value_bytes_max));
        else
            buffer_append_byte(&text, (uint8_t)*format);
    }
    return buffer_slice(&text);
}

static uint32_t stamp_draw(struct bulk_client *client) { return ++client->history->stamp_count; }

/* Records that the write with the unique number `next` is about to be sent, so that the history
 * allows for it even if no reply comes (SQL-CLIENT-1). The number 0 stands for a DELETE. */
static void parcel_try(struct bulk_client *client, uint32_t id, uint32_t next) {
    struct bulk_parcel *parcel = &client->history->parcels[id];
    parcel->next = next;
    parcel->outcome = HISTORY_PENDING;
}

/* Records the outcome of a write. `answer` must belong to an autocommit statement or a COMMIT. */
static void parcel_settle(struct bulk_client *client, uint32_t id,
                          const struct sql_client_answer *answer) {
    struct bulk_parcel *parcel = &client->history->parcels[id];
    enum history_outcome outcome = sql_outcome_of(answer);
    parcel->outcome = (uint8_t)outcome;
    if (outcome == HISTORY_COMMITTED) parcel->stamp = parcel->next;
}

static void parcel_send(struct bulk_client *client) {
    struct bulk_history *history = client->history;
    if (history->parcel_count == BULK_PARCELS_MAX) return;
    uint32_t id = history->parcel_count++;
    parcel_try(client, id, stamp_draw(client));
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    (void)sql_run_text(&answer, parcel_text(client, id, "INSERT INTO parcel VALUES (#, $, '@')"));
    parcel_settle(client, id, &answer);
    if (client->own_count < BULK_OWN_MAX)
        client->own[client->own_count++] = id;
    else
        client->own[random_below(&client->sql_client.random, BULK_OWN_MAX)] = id;
    count_outcome(&client->sql_client, sql_outcome_of(&answer));
}

/* Picks one of the client's own rows. Returns false if it has none, or if the outcome of the last
 * write to the chosen row is unknown. */
static bool parcel_pick(struct bulk_client *client, uint32_t *id_out) {
    if (client->own_count == 0) return false;
    *id_out = client->own[random_below(&client->sql_client.random, client->own_count)];
    uint8_t outcome = client->history->parcels[*id_out].outcome;
    return outcome == HISTORY_COMMITTED || outcome == HISTORY_ABSENT;
}

/* Reports a violation if a successful statement did not affect exactly `rows` rows (BULK-CLIENT-1).
 */
static void parcel_count_check(struct bulk_client *client, uint32_t id, uint64_t rows,
                               const struct sql_client_answer *answer) {
    if (sql_outcome_of(answer) != HISTORY_COMMITTED || answer->affected == rows) return;
    history_violation(history_of(client), FOUND_COUNT,
                      "bulk: a write to parcel %u affected %lu rows instead of %lu", id,
                      (unsigned long)answer->affected, (unsigned long)rows);
}

static void parcel_replace(struct bulk_client *client) {
    uint32_t id;
    if (!parcel_pick(client, &id)) return;
    if (client->history->parcels[id].stamp == 0) return;
    parcel_try(client, id, stamp_draw(client));
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    (void)sql_run_text(
        &answer, parcel_text(client, id, "UPDATE parcel SET stamp = $, body = '@' WHERE id = #"));
    parcel_settle(client, id, &answer);
    parcel_count_check(client, id, 1, &answer);
    count_outcome(&client->sql_client, sql_outcome_of(&answer));
}

static void parcel_remove(struct bulk_client *client) {
    uint32_t id;
    if (!parcel_pick(client, &id)) return;
    uint64_t rows = client->history->parcels[id].stamp != 0;
    parcel_try(client, id, 0);
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    (void)sql_run(&answer, "DELETE FROM parcel WHERE id = %u", id);
    parcel_settle(client, id, &answer);
    parcel_count_check(client, id, rows, &answer);
    count_outcome(&client->sql_client, sql_outcome_of(&answer));
}

static bool body_is_of(const struct bulk_client *client, uint32_t stamp, const int64_t *numbers) {
    uint32_t size = body_bytes(stamp, client->value_bytes_max);
    return numbers[1] == stamp && numbers[2] == size && numbers[3] == body_byte(stamp, 0) &&
           numbers[4] == body_byte(stamp, size - 1);
}

/* Compares a row of `parcel` with the history (BULK-CLIENT-1). `numbers` holds the row's id and
 * stamp, and the length, first byte and last byte of its value. It is NULL if the row was not
 * found. */
static void parcel_check(struct bulk_client *client, uint32_t id, const int64_t *numbers) {
    const struct bulk_parcel *parcel = &client->history->parcels[id];
    bool may_be_next = parcel->outcome == HISTORY_PENDING || parcel->outcome == HISTORY_IN_DOUBT;
    uint32_t stamps[2] = {parcel->stamp, may_be_next ? parcel->next : parcel->stamp};
    for (uint32_t i = 0; i < 2; i++) {
        if (stamps[i] == 0 && numbers == NULL) return;
        if (stamps[i] != 0 && numbers != NULL && body_is_of(client, stamps[i], numbers)) return;
    }
    if (numbers == NULL)
        history_violation(history_of(client), FOUND_LOST,
                          "bulk: parcel %u is missing, expected stamp %u", id, stamps[0]);
    else
        history_violation(history_of(client), FOUND_LOST,
                          "bulk: parcel %u has stamp %ld and %ld bytes, expected stamp %u", id,
                          (long)numbers[1], (long)numbers[2], stamps[0]);
}

#define PARCEL_COLUMNS "SELECT id, stamp, LENGTH(body), ORD(LEFT(body, 1)), ORD(RIGHT(body, 1)) "

static void parcel_look(struct bulk_client *client) {
    uint32_t id;
    if (!parcel_pick(client, &id)) return;
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    /* No value contains '~', so this condition is always true, but it has to read the whole value.
     */
    const char *full_read = id % 2 == 0 ? " AND body NOT LIKE '%~%'" : "";
    if (!sql_run(&answer, PARCEL_COLUMNS "FROM parcel WHERE id = %u%s", id, full_read)) return;
    history_of(client)->reads++;
    parcel_check(client, id, answer.row_count > 0 ? answer.numbers : NULL);
}

/* ---- Large transactions (BULK-CLIENT-2) ---- */

/* Reads the table `crowd` and checks that all of its rows have the same value in `wave`, which
 * every update raises in all rows together (BULK-CLIENT-2). Returns false if the read or the check
 * failed. */
static bool crowd_look(struct bulk_client *client, struct sql_client_answer *answer,
                       int64_t *wave_out) {
    if (!sql_run(answer, "SELECT COUNT(*), MIN(wave), MAX(wave) FROM crowd")) return false;
    history_of(client)->snapshots++;
    const int64_t *numbers = answer->numbers;
    *wave_out = numbers[1];
    client->has_crowd = numbers[0] > 0;
    if (numbers[0] == 0 || (numbers[0] == client->crowd_rows && numbers[1] == numbers[2]))
        return true;
    history_violation(history_of(client), FOUND_SNAPSHOT,
                      "bulk: `crowd` has %ld of %u rows, with waves %ld to %ld", (long)numbers[0],
                      client->crowd_rows, (long)numbers[1], (long)numbers[2]);
    return false;
}

/* Updates all rows once or twice more after a savepoint, and rolls back to it, which keeps the
 * transaction's first update. The read that follows at once must not see any of the undone changes.
 * The snapshot is taken beforehand, because waiting for it would give the undo time to finish. */
static bool crowd_undo_half(struct bulk_client *client, struct sql_client_answer *answer) {
    static const char change[] = "UPDATE crowd SET wave = wave + 1000, pad = REPEAT('z', 20)";
    int64_t wave;
    bool is_whole = crowd_look(client, answer, &wave) && sql_run(answer, "SAVEPOINT half") &&
                    sql_run(answer, change);
    if (is_whole && random_chance(&client->sql_client.random, 0.3))
        is_whole = sql_run(answer, "SAVEPOINT more") && sql_run(answer, change) &&
                   sql_run(answer, "ROLLBACK TO more");
    return is_whole && sql_run(answer, "ROLLBACK TO half") && crowd_look(client, answer, &wave);
}

/* Updates all rows of `crowd` in one transaction, and commits or rolls back. It does nothing until
 * the client has seen rows in the table (BULK-CLIENT-6). */
static void crowd_move(struct bulk_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    struct random *random = &client->sql_client.random;
    int64_t wave;
    if (!client->has_crowd && (!crowd_look(client, &answer, &wave) || !client->has_crowd)) return;
    sql_client_sleep(&client->sql_client, (uint64_t)client->crowd_rows * REST_ROW_US);
    bool is_whole =
        sql_run(&answer, "BEGIN") && sql_run(&answer, "UPDATE crowd SET wave = wave + 1");
    if (is_whole && random_chance(random, 0.3)) is_whole = crowd_undo_half(client, &answer);
    if (!is_whole || random_chance(random, 0.3)) {
        client->history->large_rollbacks += is_whole;
        sql_roll_back(&answer);
        return;
    }
    (void)sql_run(&answer, "COMMIT");
    client->history->large_commits += sql_outcome_of(&answer) == HISTORY_COMMITTED;
    count_outcome(&client->sql_client, sql_outcome_of(&answer));
}

/* Reads the table `crowd` twice in one transaction, with a long sleep in between, and checks that
 * both reads see the same data (BULK-CLIENT-5). */
static void read_around_idle(struct bulk_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    int64_t before, after;
    bool is_whole = sql_run(&answer, "BEGIN") && crowd_look(client, &answer, &before);
    if (is_whole)
        sql_client_sleep(&client->sql_client,
                         random_below(&client->sql_client.random, IDLE_US_MAX));
    is_whole = is_whole && crowd_look(client, &answer, &after);
    if (is_whole && before != after)
        history_violation(history_of(client), FOUND_SNAPSHOT,
                          "bulk: an idle transaction saw wave %ld, then %ld", (long)before,
                          (long)after);
    sql_roll_back(&answer);
}

/* ---- Compare-and-set (BULK-CLIENT-3) ---- */

/* Reads a row of `prize`, and checks that its last writer was not told that its update had failed
 * (BULK-CLIENT-3). */
static void prize_look(struct bulk_client *client, int prize) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (!sql_run(&answer, "SELECT version, token FROM prize WHERE id = %d", prize)) return;
    client->versions[prize] = answer.numbers[0];
    int64_t token = answer.numbers[1];
    if (token == 0 || client->history->tokens[token] != HISTORY_ABSENT) return;
    history_violation(history_of(client), FOUND_COUNT,
                      "bulk: compare-and-set %ld changed prize %d but reported failure",
                      (long)token, prize);
}

static void prize_try(struct bulk_client *client) {
    struct bulk_history *history = client->history;
    int prize = (int)random_below(&client->sql_client.random, BULK_PRIZES);
    if (history->token_count + 1 == BULK_TOKENS_MAX) return;
    uint32_t token = ++history->token_count;
    /* Record the write as pending before it is sent, because it may commit even if no reply comes
     * (SQL-CLIENT-1). */
    history->tokens[token] = HISTORY_PENDING;
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    (void)sql_run(
        &answer,
        "UPDATE prize SET version = version + 1, token = %u WHERE id = %d AND version = %ld", token,
        prize, (long)client->versions[prize]);
    enum history_outcome outcome = sql_outcome_of(&answer);
    /* The client trusts the count of affected rows, so a wrong count shows up as a violation. */
    if (outcome == HISTORY_COMMITTED && answer.affected == 0) outcome = HISTORY_ABSENT;
    history->tokens[token] = (uint8_t)outcome;
    history->cas_updates += outcome == HISTORY_COMMITTED;
    count_outcome(&client->sql_client, outcome);
    if (outcome == HISTORY_COMMITTED)
        client->versions[prize]++;
    else
        prize_look(client, prize);
}

/* ---- Filling and emptying tables (BULK-CLIENT-4) ---- */

/* Returns whether the turn that began at `start_us` should end early, because it is slow and the
 * audit waits for it. Each part of a long value costs a round trip, so on a slow network a whole
 * turn can take longer than the audit may (RUN-1). */
static bool heap_is_overdue(const struct bulk_client *client, uint64_t start_us) {
    return *client->sql_client.options.common.phase != WORKLOAD_BUSY &&
           client->sql_client.waiter.now_us > start_us + HEAP_TURN_US;
}

/* Doubles the rows of the client's table until an INSERT fails, the table is large or the turn is
 * overdue. Returns the number of rows. */
static uint64_t heap_fill(struct bulk_client *client, struct sql_client_answer *answer,
                          uint64_t start_us) {
    const uint32_t row_bytes = body_bytes(client->heap, client->value_bytes_max);
    uint64_t rows = 1;
    if (!sql_run(answer, "INSERT INTO heap%u VALUES (0, REPEAT('h', %u))", client->heap, row_bytes))
        return 0;
    for (uint32_t i = 0; i < HEAP_ROWS_MAX && rows * row_bytes < HEAP_BYTES_MAX; i++, rows *= 2) {
        if (heap_is_overdue(client, start_us)) break;
        if (!sql_run(answer, "INSERT INTO heap%u SELECT id + %lu, body FROM heap%u", client->heap,
                     (unsigned long)rows, client->heap))
            break;
    }
    return rows;
}

/* Deletes all rows in small transactions, because the rows of each must fit into memory (L2).
 * While other transactions hold the memory, only small ones are admitted (ROWS-MEMORY-6). The
 * client then splits its DELETE as the error advises, and that of a single row must succeed. An
 * overdue turn truncates the rest. */
static bool heap_delete(struct bulk_client *client, struct sql_client_answer *answer,
                        uint64_t start_us) {
    const uint32_t row_bytes = body_bytes(client->heap, client->value_bytes_max);
    uint32_t limit = MIN(HEAP_PIECE_ROWS, HEAP_PIECE_BYTES / row_bytes);
    while (!heap_is_overdue(client, start_us)) {
        answer->judged_error = limit > 1 ? ER_RECORD_FILE_FULL : 0;
        bool is_done = sql_run(answer, "DELETE FROM heap%u LIMIT %u", client->heap, limit);
        answer->judged_error = 0;
        if (answer->refusal != NULL && limit > 1)
            limit /= 2;
        else if (!is_done || answer->affected == 0)
            return is_done;
    }
    return sql_run(answer, "TRUNCATE TABLE heap%u", client->heap);
}

/* Empties the client's table with TRUNCATE or DELETE, and checks that no row is left
 * (BULK-CLIENT-4). */
static void heap_empty(struct bulk_client *client, struct sql_client_answer *answer,
                       uint64_t start_us) {
    bool is_emptied = random_chance(&client->sql_client.random, 0.5)
                          ? sql_run(answer, "TRUNCATE TABLE heap%u", client->heap)
                          : heap_delete(client, answer, start_us);
    client->history->emptied += is_emptied;
    if (!is_emptied || !sql_run(answer, "SELECT COUNT(*) FROM heap%u", client->heap)) return;
    if (answer->numbers[0] != 0)
        history_violation(history_of(client), FOUND_GHOST,
                          "bulk: table heap%u was emptied but has %ld rows", client->heap,
                          (long)answer->numbers[0]);
}

static void heap_make(struct bulk_client *client, struct sql_client_answer *answer) {
    uint32_t heap = ++client->history->heap_count;
    /* Vary the key size, so that rows and old versions compete for each size class of row memory.
     */
    bool is_made =
        sql_run(answer, "CREATE TABLE heap%u (id %s PRIMARY KEY, body MEDIUMBLOB NOT NULL%s)", heap,
                heap % 2 == 0 ? "INT" : "DECIMAL(20)",
                heap % 3 == 0 ? ", UNIQUE KEY parts (id, body(20))" : "");
    if (is_made) client->heap = heap;
}

static void heap_use(struct bulk_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (client->heap == 0) {
        heap_make(client, &answer);
        return;
    }
    const uint64_t start_us = client->sql_client.waiter.now_us;
    const uint64_t rows = heap_fill(client, &answer, start_us);
    const uint64_t bytes = rows * body_bytes(client->heap, client->value_bytes_max);
    sql_client_sleep(&client->sql_client, MAX(rows * REST_ROW_US, bytes / REST_BYTES_PER_US));
    heap_empty(client, &answer, start_us);
    if (!random_chance(&client->sql_client.random, 0.3)) return;
    if (sql_run(&answer, "DROP TABLE heap%u", client->heap)) client->heap = 0;
}

/* Creates, truncates and drops tables in a burst of schema changes. */
static void heap_churn(struct bulk_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    for (uint32_t i = 0; i < DDL_BURST; i++) {
        if (client->heap == 0) heap_make(client, &answer);
        if (client->heap == 0) return;
        if (random_chance(&client->sql_client.random, 0.5))
            (void)sql_run(&answer, "TRUNCATE TABLE heap%u", client->heap);
        else if (sql_run(&answer, "DROP TABLE heap%u", client->heap))
            client->heap = 0;
        history_of(client)->changes += answer.error == 0;
    }
}

/* ---- Setup and audit ---- */

/* Loads `crowd` in one transaction. The table stays empty if that transaction exceeds a limit. */
static void crowd_fill(struct bulk_client *client, struct sql_client_answer *answer) {
    if (!sql_run(answer, "SELECT COUNT(*) FROM crowd") || answer->numbers[0] > 0) return;
    bool is_whole =
        sql_run(answer, "BEGIN") && sql_run(answer, "INSERT INTO crowd VALUES (0, 0, 'pad')");
    for (uint32_t rows = 1; is_whole && rows < client->crowd_rows; rows *= 2)
        is_whole =
            sql_run(answer, "INSERT INTO crowd SELECT id + %u, wave, pad FROM crowd WHERE id < %u",
                    rows, client->crowd_rows - rows);
    if (!is_whole || !sql_run(answer, "COMMIT")) sql_roll_back(answer);
}

static void make_tables(struct bulk_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    bool is_made =
        sql_run(&answer, "CREATE DATABASE IF NOT EXISTS depot") && sql_run(&answer, "USE depot") &&
        sql_run(&answer,
                "CREATE TABLE IF NOT EXISTS parcel (id INT PRIMARY KEY, stamp INT NOT NULL, "
                "body MEDIUMBLOB NOT NULL, KEY by_stamp (stamp))") &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS crowd (id INT PRIMARY KEY, wave INT NOT NULL, "
                         "pad VARCHAR(100) NOT NULL, KEY by_wave (wave))") &&
        sql_run(&answer,
                "CREATE TABLE IF NOT EXISTS prize (id INT PRIMARY KEY, version INT NOT NULL, "
                "token INT NOT NULL)");
    if (!is_made) return;
    for (int i = 0; i < BULK_PRIZES; i++)
        (void)sql_run(&answer, "INSERT INTO prize VALUES (%d, 0, 0)", i);
    crowd_fill(client, &answer);
    client->sql_client.has_tables = true;
}

static void audit_parcel(struct sql_client *sql_client, const int64_t *numbers) {
    struct bulk_client *client = bulk_client_of(sql_client);
    if (numbers[0] < 0 || numbers[0] >= client->history->parcel_count) {
        history_violation(history_of(client), FOUND_GHOST,
                          "bulk: parcel %ld exists but was never inserted", (long)numbers[0]);
        return;
    }
    client->history->parcels[numbers[0]].is_seen = true;
    parcel_check(client, (uint32_t)numbers[0], numbers);
}

static void audit(struct bulk_client *client) {
    struct bulk_history *history = client->history;
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    int64_t wave;
    for (uint32_t id = 0; id < history->parcel_count; id++) history->parcels[id].is_seen = false;
    answer.visit = audit_parcel;
    if (!sql_run(&answer, PARCEL_COLUMNS "FROM parcel")) return;
    answer.visit = NULL;
    for (uint32_t id = 0; id < history->parcel_count; id++)
        if (!history->parcels[id].is_seen) parcel_check(client, id, NULL);
    for (int prize = 0; prize < BULK_PRIZES; prize++) prize_look(client, prize);
    history->is_audited = crowd_look(client, &answer, &wave);
}

/* ---- The client ---- */

static void run_random_action(struct bulk_client *client) {
    static void (*const writes[])(struct bulk_client * client) = {parcel_send, parcel_replace,
                                                                  parcel_replace, parcel_remove};
    static void (*const actions[])(struct bulk_client * client) = {
        parcel_send,      parcel_send, parcel_replace, parcel_replace, parcel_remove,
        parcel_look,      prize_try,   prize_try,      prize_try,      crowd_move,
        read_around_idle, heap_use,    heap_churn};
    if (client->only_writes)
        writes[random_below(&client->sql_client.random, ARRAY_COUNT(writes))](client);
    else
        actions[random_below(&client->sql_client.random, ARRAY_COUNT(actions))](client);
}

static void bulk_turn(struct sql_client *sql_client) {
    struct bulk_client *client = bulk_client_of(sql_client);
    const struct workload_options *options = &sql_client->options.common;
    bool audits = *options->phase == WORKLOAD_AUDIT;
    if (audits && (!options->audits || client->history->is_audited)) return;
    if (!sql_client->has_tables)
        make_tables(client);
    else if (audits)
        audit(client);
    else
        run_random_action(client);
}

void bulk_client_open(struct bulk_client *client, const struct bulk_options *options) {
    *client = (struct bulk_client){.history = options->history,
                                   .value_bytes_max = options->value_bytes_max,
                                   .crowd_rows = options->crowd_rows,
                                   .only_writes = options->only_writes};
    struct sql_client_options sql_client = options->sql_client;
    sql_client.pause_us_max = PAUSE_US_MAX;
    sql_client.turn = bulk_turn;
    sql_client_open(&client->sql_client, &sql_client);
}
