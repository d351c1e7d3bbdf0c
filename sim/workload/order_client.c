/* order_client.c: the workload that locks in key order. The invariants are in order_client.h.
 */
#include "sim/workload/order_client.h"

#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "wire/step.h"

#define PAUSE_US_MAX  8000
#define HOLD_US_MAX   4000   /* The longest sleep between two statements of a transaction. */
#define WATCH_US_MAX  600000 /* The longest time for which an XA branch stays prepared. */
#define WATCH_REST_US 30000
#define KEY_END       160 /* The highest key in the table. */
#define SPAN_KEYS_MAX 40  /* The widest key range of one statement. */
#define LIST_STEP_MAX 8   /* The largest gap between two keys of a list. */

/* The keys from `low` to `high`, both included. */
struct span {
    uint32_t low, high;
};

static struct order_client *order_client_of(struct sql_client *sql_client) {
    return CONTAINER_OF(sql_client, struct order_client, sql_client);
}

/* ---- The check for deadlocks ---- */

/* Returns the table that a request reads or writes, or 0 for any other message. */
static uint32_t table_id_of(const struct message *message) {
    switch (message->header.kind) {
    case MESSAGE_READ: return message->read.table_id;
    case MESSAGE_WRITE: return message->write.table_id;
    case MESSAGE_CHANGE: return message->change.table_id;
    default: return 0;
    }
}

static bool reports_deadlock(const struct message *message) {
    switch (message->header.kind) {
    case MESSAGE_ROWS: return message->rows.status == STATUS_DEADLOCK;
    case MESSAGE_WRITTEN: return message->written.status == STATUS_DEADLOCK;
    default: return false;
    }
}

void order_history_on_step(struct order_history *history, struct history *verdict,
                           uint32_t sql_node, const struct message *message,
                           const struct effects *effects) {
    CHECK(sql_node < ORDER_SQL_NODES_MAX);
    uint64_t *ids = history->request_ids[sql_node];
    if (message != NULL && reports_deadlock(message) &&
        ids[message->header.request_id % ORDER_REQUESTS_MAX] == message->header.request_id)
        history_violation(verdict, FOUND_DEADLOCK,
                          "shard %u reported a deadlock although locks are taken in key order",
                          message->header.shard);
    for (uint32_t i = 0; i < effects->count; i++) {
        if (effects->list[i].kind != EFFECT_SEND) continue;
        const struct message *sent = effects->list[i].message;
        history->retract_count += sent->header.kind == MESSAGE_UNLOCK && sent->unlock.lock_round;
        uint64_t id = sent->header.request_id;
        if (table_id_of(sent) == 0) continue;
        ids[id % ORDER_REQUESTS_MAX] = table_id_of(sent) == history->table_id ? id : 0;
    }
}

/* ---- Statements that lock keys within a span ---- */

/* Appends a condition for up to four ranges of `column` within the span. */
static void append_ranges(struct buffer *text, struct random *random, struct span span,
                          const char *column) {
    const uint32_t step = (span.high - span.low) / 4 + 1;
    for (uint32_t low = span.low; low <= span.high; low += step + 1)
        buffer_printf(text, "%s%s BETWEEN %u AND %u", low == span.low ? "(" : " OR ", column, low,
                      low + (uint32_t)random_below(random, MIN(step, span.high - low + 1)));
    buffer_printf(text, ")");
}

/* Appends an index hint and a condition that the index serves: a range or a list of keys. Both
 * indexes have the same order. Without the hint, so small a table could be scanned as a whole. */
static void append_search(struct buffer *text, struct sql_client *sql_client, struct span span,
                          const char *set_clause) {
    struct random *random = &sql_client->random;
    if (order_client_of(sql_client)->run_length != 0 && random_chance(random, 0.5)) {
        buffer_printf(text, " FORCE INDEX (PRIMARY) %s WHERE ", set_clause);
        append_ranges(text, random, span, "id");
        return;
    }
    bool is_primary = random_chance(random, 0.7);
    buffer_printf(text, " FORCE INDEX (%s) %s WHERE %s", is_primary ? "PRIMARY" : "by_place",
                  set_clause, is_primary ? "id" : "place");
    if (random_chance(random, 0.5)) {
        buffer_printf(text, " BETWEEN %u AND %u", span.low, span.high);
        return;
    }
    for (uint32_t key = span.low; key <= span.high;) {
        buffer_printf(text, "%s%u", key == span.low ? " IN (" : ", ", key);
        key += (uint32_t)random_range(random, 1, LIST_STEP_MAX);
    }
    buffer_printf(text, ")");
}

/* Appends a VALUES clause with ascending keys, which are a multiple of `step` apart. */
static void append_rows(struct buffer *text, struct random *random, struct span span,
                        uint32_t step) {
    for (uint32_t key = span.low; key <= span.high;) {
        buffer_printf(text, "%s(%u, %u, 0)", key == span.low ? " VALUES " : ", ", key, key);
        key += step * (uint32_t)random_range(random, 1, LIST_STEP_MAX);
    }
}

/* Appends a statement that joins some rows with the rows just above them. It locks in key order
 * only if the join processes one outer row at a time (X16). */
static void append_join(struct buffer *text, struct random *random, struct span span) {
    bool is_update = random_chance(random, 0.5);
    buffer_printf(text,
                  "%s ladder a FORCE INDEX (PRIMARY) STRAIGHT_JOIN ladder b ON b.id = a.id + 2 %s "
                  "WHERE a.id IN (NULL",
                  is_update ? "UPDATE" : "SELECT b.id FROM",
                  is_update ? "SET a.value = a.value + 1, b.value = b.value + 1" : "");
    for (uint32_t key = span.low; key + 2 <= span.high;
         key += (uint32_t)random_range(random, 3, LIST_STEP_MAX))
        buffer_printf(text, ", %u", key);
    buffer_printf(text, ") %s", is_update ? "" : "FOR UPDATE");
}

/* Runs a random statement that locks keys within `span`, and returns whether it succeeded. The
 * statements cover every code path that locks in several shards: a scan (cluster/scan/lock_scan.c),
 * an update inside the shards (cluster/txn/change.c), a batch of writes (cluster/txn/write.c), an
 * upsert and a join. */
static bool lock_span(struct sql_client_answer *answer, struct span span) {
    struct random *random = &answer->sql_client->random;
    struct buffer text = buffer_of(&answer->sql_client->arena);
    uint64_t form = random_below(random, 12);
    if (form >= 10) {
        append_join(&text, random, span);
    } else if (form < 3) {
        buffer_printf(&text, "SELECT id FROM ladder");
        append_search(&text, answer->sql_client, span, "");
        if (form == 0) buffer_printf(&text, " LIMIT %u", (uint32_t)random_range(random, 1, 5));
        buffer_printf(&text, random_chance(random, 0.7) ? " FOR UPDATE" : " FOR SHARE");
    } else if (form < 6) {
        buffer_printf(&text, "UPDATE ladder");
        append_search(&text, answer->sql_client, span, "SET value = value + 1");
    } else if (form == 6) {
        buffer_printf(&text, "DELETE ladder FROM ladder");
        append_search(&text, answer->sql_client, span, "");
        buffer_printf(&text, " AND id %% 2 = 1");
    } else if (form == 7) {
        buffer_printf(&text, "INSERT INTO ladder");
        append_rows(&text, random, span, 1);
        buffer_printf(&text, " ON DUPLICATE KEY UPDATE value = value + 1");
    } else {
        buffer_printf(&text, "INSERT %s INTO ladder", form == 8 ? "IGNORE" : "");
        append_rows(&text, random, (struct span){span.low | 1, span.high}, 2);
    }
    return sql_run_text(answer, buffer_slice(&text));
}

/* ---- Transactions ---- */

/* Runs a transaction of up to four statements, each of which locks higher keys than the last. */
static void lock_ascending(struct order_client *client) {
    struct sql_client *sql_client = &client->sql_client;
    struct random *random = &sql_client->random;
    struct sql_client_answer answer = sql_answer_new(sql_client);
    if (random_chance(random, 0.2))
        (void)sql_run(&answer, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED");
    bool is_whole = sql_run(&answer, "BEGIN");
    uint32_t low = (uint32_t)random_below(random, KEY_END);
    for (uint64_t left = random_range(random, 1, 4); is_whole && left > 0 && low < KEY_END;
         left--) {
        uint32_t high = low + (uint32_t)random_range(random, 1, SPAN_KEYS_MAX >> (left % 2 * 3));
        is_whole = lock_span(&answer, (struct span){low, MIN(high, KEY_END)}) ||
                   answer.error == ER_DUP_ENTRY;
        low = high + 1 + (uint32_t)random_below(random, 4);
        sql_client_sleep(sql_client, random_below(random, HOLD_US_MAX));
    }
    if (!is_whole || random_chance(random, 0.2)) {
        sql_roll_back(&answer);
        return;
    }
    client->history->commit_count += sql_run(&answer, "COMMIT");
    count_outcome(sql_client, sql_outcome_of(&answer));
}

/* A summary of the rows in a key range, from which a change is detected. Values only rise, so no
 * two updates cancel each other. */
struct span_sums {
    int64_t count, keys, values;
};

struct watched_scan {
    struct span span;
    bool is_by_primary_key, is_exclusive;
    bool lists_keys;       /* Whether it names each key instead of the range. */
    struct span_sums sums; /* The sums that the locking scan returned. */
};

static bool sum_span(struct sql_client_answer *answer, const struct watched_scan *scan,
                     const char *lock, struct span_sums *sums_out) {
    struct buffer text = buffer_of(&answer->sql_client->arena);
    buffer_printf(
        &text,
        "SELECT COUNT(*), CAST(SUM(id) AS SIGNED), CAST(SUM(value) AS SIGNED) FROM ladder "
        "FORCE INDEX %s %s",
        scan->is_by_primary_key ? "(PRIMARY) WHERE id" : "(by_place) WHERE place",
        scan->lists_keys ? "IN (" : "BETWEEN ");
    for (uint32_t key = scan->span.low; scan->lists_keys && key < scan->span.high; key++)
        buffer_printf(&text, "%u, ", key);
    if (!scan->lists_keys) buffer_printf(&text, "%u AND ", scan->span.low);
    buffer_printf(&text, "%u%s %s", scan->span.high, scan->lists_keys ? ")" : "", lock);
    if (!sql_run_text(answer, buffer_slice(&text))) return false;
    *sums_out = (struct span_sums){answer->numbers[0], answer->numbers[1], answer->numbers[2]};
    return true;
}

/* Reads the rows of a locking scan again, and checks that they have not changed (ORDER-CLIENT-2).
 * Returns false if the read failed. */
static bool check_unchanged(struct sql_client_answer *answer, const struct watched_scan *scan,
                            const char *lock) {
    struct span_sums now;
    if (!sum_span(answer, scan, lock, &now)) return false;
    if (memcmp(&now, &scan->sums, sizeof now) != 0)
        history_violation(answer->sql_client->options.common.history, FOUND_SHARED_LOCK,
                          "keys %u to %u changed from %ld rows (sum %ld) to %ld rows (sum %ld)",
                          scan->span.low, scan->span.high, (long)scan->sums.count,
                          (long)scan->sums.values, (long)now.count, (long)now.values);
    return true;
}

/* Checks that another transaction gets no conflicting lock on the scanned rows (ORDER-CLIENT-2). */
static void check_locked(struct sql_client_answer *answer, struct watched_scan scan) {
    const char *lock = scan.is_exclusive ? "FOR SHARE SKIP LOCKED" : "FOR UPDATE SKIP LOCKED";
    struct span_sums locked;
    scan.is_by_primary_key = random_chance(&answer->sql_client->random, 0.5);
    scan.lists_keys = false;
    if (sum_span(answer, &scan, lock, &locked) && locked.count > 0)
        history_violation(answer->sql_client->options.common.history, FOUND_SHARED_LOCK,
                          "%s got %ld of the locked keys %u to %u", lock, (long)locked.count,
                          scan.span.low, scan.span.high);
}

/* Keeps checking the scanned rows while the XA branch is prepared. XA PREPARE has detached the
 * session from the branch, so its non-locking reads see every later commit. */
static void watch_prepared(struct order_client *client, const struct watched_scan *scan) {
    struct sql_client *sql_client = &client->sql_client;
    struct sql_client_answer answer = sql_answer_new(sql_client);
    uint64_t until_us = sql_client->waiter.now_us + random_below(&sql_client->random, WATCH_US_MAX);
    client->history->prepared_count++;
    while (sql_client->waiter.now_us < until_us && !session_must_close(sql_client->session)) {
        sql_client_sleep(sql_client, WATCH_REST_US);
        if (check_unchanged(&answer, scan, "")) check_locked(&answer, *scan);
    }
}

/* Runs a locking scan inside an XA branch, and prepares the branch. The branch also updates a row
 * above the scan, because only a transaction that writes logs its locks. */
static void scan_in_branch(struct order_client *client) {
    struct sql_client *sql_client = &client->sql_client;
    struct random *random = &sql_client->random;
    struct sql_client_answer answer = sql_answer_new(sql_client);
    uint32_t low = (uint32_t)random_below(random, KEY_END / 2);
    struct watched_scan scan = {.span = {low, low + (uint32_t)random_below(random, KEY_END / 2)},
                                .is_by_primary_key = random_chance(random, 0.6)};
    if (random_chance(random, 0.4)) scan.span.high = KEY_END - 2; /* Its locks may escalate. */
    scan.is_exclusive = random_chance(random, 0.4);
    scan.lists_keys = random_chance(random, 0.3);
    const char *lock = scan.is_exclusive ? "FOR UPDATE" : "FOR SHARE";
    uint32_t branch = ORDER_BRANCH_FIRST + client->history->branch_count++;
    if (!sql_run(&answer, "XA START '%u', '', %u", branch, branch)) return;
    client->history->watched_branches[client->sql_node] = branch;
    bool is_whole = sum_span(&answer, &scan, lock, &scan.sums);
    sql_client_sleep(sql_client, random_below(random, 4 * HOLD_US_MAX));
    is_whole = is_whole && check_unchanged(&answer, &scan, lock) &&
               sql_run(&answer, "UPDATE ladder SET value = value + 1 WHERE id = %u",
                       (scan.span.high + 2) & ~1u);
    is_whole = sql_run(&answer, "XA END '%u', '', %u", branch, branch) && is_whole;
    is_whole = is_whole && sql_run(&answer, "XA PREPARE '%u', '', %u", branch, branch);
    if (is_whole && random_chance(random, 0.2)) watch_prepared(client, &scan);
    (void)sql_run(&answer, "XA %s '%u', '', %u", is_whole ? "COMMIT" : "ROLLBACK", branch, branch);
    client->history->watched_branches[client->sql_node] = 0;
}

static void note_returned_branch(struct sql_client *sql_client, const int64_t *numbers) {
    struct order_client *client = order_client_of(sql_client);
    if (numbers[0] < ORDER_BRANCH_FIRST) return;
    for (uint32_t sql_node = 0; sql_node < ORDER_SQL_NODES_MAX; sql_node++)
        if (client->history->watched_branches[sql_node] == numbers[0]) return;
    client->abandoned_branch = (uint32_t)numbers[0];
}

/* Rolls back one branch that a crash or an error has left prepared. Returns true if none is left.
 */
static bool roll_back_abandoned(struct order_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    answer.visit = note_returned_branch;
    client->abandoned_branch = 0;
    if (!sql_run(&answer, "XA RECOVER")) return false;
    uint32_t branch = client->abandoned_branch;
    if (branch != 0) (void)sql_run(&answer, "XA ROLLBACK '%u', '', %u", branch, branch);
    return branch == 0;
}

/* Reads some ranges twice in one statement, once routed and once from all shards (ORDER-CLIENT-3).
 */
static void compare_routed(struct sql_client *sql_client) {
    static const char sum[] = "SELECT CAST(SUM(id + 1000 * value + 1) AS SIGNED) FROM ladder";
    struct sql_client_answer answer = sql_answer_new(sql_client);
    struct buffer text = buffer_of(&sql_client->arena);
    const uint32_t low = (uint32_t)random_below(&sql_client->random, KEY_END);
    const struct span span = {low, low + (uint32_t)random_below(&sql_client->random, KEY_END / 2)};
    struct random same = sql_client->random;
    buffer_printf(&text, "SELECT (%s FORCE INDEX (PRIMARY) WHERE ", sum);
    append_ranges(&text, &sql_client->random, span, "id");
    buffer_printf(&text, "), (%s WHERE ", sum);
    append_ranges(&text, &same, span, "id + 0");
    buffer_printf(&text, ")");
    if (sql_run_text(&answer, buffer_slice(&text)) && answer.numbers[0] != answer.numbers[1])
        history_violation(sql_client->options.common.history, FOUND_ROUTING,
                          "ranges in the keys %u to %u have the sum %ld, but %ld in all shards",
                          span.low, span.high, (long)answer.numbers[0], (long)answer.numbers[1]);
}

/* ---- The client ---- */

static void note_table_id(struct order_client *client) {
    struct cluster *cluster = client->sql_client.options.common.cluster;
    struct schema *schema = schema_hold(cluster);
    const struct table *table =
        schema_table(schema, SLICE_LITERAL("ordered"), SLICE_LITERAL("ladder"));
    if (table != NULL) client->history->table_id = (uint32_t)table->definition->id;
    schema_release(cluster, schema);
}

static void make_tables(struct order_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    struct buffer insert = buffer_of(&client->sql_client.arena);
    buffer_printf(&insert, "INSERT INTO ladder VALUES (0, 0, 0)");
    for (uint32_t key = 2; key <= KEY_END; key += 2)
        buffer_printf(&insert, ", (%u, %u, 0)", key, key);
    const char *option =
        client->run_length == 0
            ? ""
            : arena_printf(&client->sql_client.arena, " SHARD_RUN_LENGTH = %u", client->run_length);
    bool is_made = sql_run(&answer, "CREATE DATABASE IF NOT EXISTS ordered") &&
                   sql_run(&answer, "USE ordered") &&
                   sql_run(&answer,
                           "CREATE TABLE IF NOT EXISTS ladder (id INT PRIMARY KEY, "
                           "place INT NOT NULL, value INT NOT NULL, KEY by_place (place))%s",
                           option) &&
                   sql_run(&answer, "SET innodb_lock_wait_timeout = 1") &&
                   sql_run(&answer, "SELECT id FROM ladder LIMIT 1");
    if (!is_made) return;
    note_table_id(client);
    client->sql_client.has_tables =
        answer.row_count > 0 || sql_run_text(&answer, buffer_slice(&insert));
}

static void order_turn(struct sql_client *sql_client) {
    struct order_client *client = order_client_of(sql_client);
    const struct workload_options *options = &sql_client->options.common;
    if (*options->phase == WORKLOAD_AUDIT) {
        if (options->audits && !client->history->is_audited)
            client->history->is_audited = roll_back_abandoned(client);
    } else if (!sql_client->has_tables) {
        make_tables(client);
    } else if (client->run_length != 0 && random_chance(&sql_client->random, 0.2)) {
        compare_routed(sql_client);
    } else if (!client->is_scanner) {
        lock_ascending(client);
    } else if (roll_back_abandoned(client)) {
        scan_in_branch(client);
    }
}

void order_client_open(struct order_client *client, const struct sql_client_options *options) {
    CHECK(client->sql_node < ORDER_SQL_NODES_MAX);
    /* Forget the branch that was in use when the daemon crashed. */
    client->history->watched_branches[client->sql_node] = 0;
    sql_client_open_turns(&client->sql_client, options, order_turn, PAUSE_US_MAX);
}
