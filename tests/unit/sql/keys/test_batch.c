/* test_batch.c: tests key batches on a simulated cluster, against the SQL of a second session. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "cluster/topology.h"
#include "row/text/collation.h"
#include "sql/session/plan_cache.h"
#include "sql/session/session.h"
#include "tests/unit/sql/session_world.h"

enum { KEYS, SQL };

static struct session_world *world;
static struct session *session; /* The session that runs the batches. */
static struct arena arena;

static void sql(const char *text, const char *expected) {
    const char *answer = session_world_query(world, SQL, text);
    if (expected == NULL)
        cr_assert(strncmp(answer, "error", 5) != 0, "%s gives %s", text, answer);
    else
        cr_expect_str_eq(answer, expected, "%s gives %s, not %s", text, answer, expected);
}

static void open_world(void) {
    world = session_world_open();
    session = session_world_session(world, KEYS);
    arena_open(&arena, sql_pool_source(session_world_pool(world)), 0);
    sql("SET innodb_lock_wait_timeout = 1", NULL);
    sql("CREATE TABLE t (id INT PRIMARY KEY, a INT, b VARCHAR(5) DEFAULT 'd', CHECK (a < 100))",
        NULL);
    sql("CREATE TABLE u (x VARCHAR(9), y INT, v DOUBLE, PRIMARY KEY (x, y))", NULL);
    sql("INSERT INTO t VALUES (1,10,'one'),(2,20,'two'),(3,NULL,NULL)", NULL);
    sql("INSERT INTO u VALUES ('a',2,2.5),('a',1,1.5),('a',3,3.5),('b',1,4)", NULL);
}
static void close_world(void) {
    arena_close(&arena);
    session_world_close(world);
}
TestSuite(batch, .init = open_world, .fini = close_world, .timeout = 240);

/* ---- batches from text ---- */

/* Splits a list such as "a,b" at its commas. */
static struct slice *split(const char *list, uint32_t *count_out) {
    struct slice *items = arena_array(&arena, struct slice, strlen(list) + 1);
    for (*count_out = 0; *list != '\0'; list += *list == ',') {
        size_t size = strcspn(list, ",");
        items[(*count_out)++] = arena_copy(&arena, slice_of(list, size));
        list += size;
    }
    return items;
}

static const struct value *values(const char *list) {
    uint32_t count;
    const struct slice *texts = split(list, &count);
    struct value *items = arena_array(&arena, struct value, count);
    for (uint32_t i = 0; i < count; i++)
        items[i] = slice_equal(texts[i], SLICE_LITERAL("NULL"))
                       ? value_null()
                       : value_of_string(texts[i], COLLATION_BINARY);
    return items;
}

static struct key_target *target(const char *table, uint32_t key_count, const char *columns) {
    struct key_target *made = arena_new(&arena, struct key_target);
    *made = (struct key_target){
        .database = SLICE_LITERAL("test"), .table = slice_of_text(table), .key_count = key_count};
    if (columns != NULL) made->columns = split(columns, &made->column_count);
    return made;
}

static struct key_batch batch;

static void add(enum key_operation_kind kind, const struct key_target *of, const char *key,
                const char *columns) {
    if (batch.count == 0) batch.operations = arena_array(&arena, struct key_operation, 1000);
    batch.operations[batch.count++] = (struct key_operation){
        .kind = kind, .target = of, .key = values(key), .values = values(columns)};
}

static void print_result(const struct key_operation *operation, struct buffer *out) {
    if (operation->error != NULL) {
        buffer_printf(out, "error %u", operation->error->number);
        return;
    }
    if (operation->columns == NULL || operation->columns->count == 0 || operation->row_count == 0) {
        buffer_printf(out, "#%lu", (unsigned long)operation->row_count);
        return;
    }
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    for (uint64_t i = 0; i < operation->row_count * operation->columns->count; i++) {
        if (i > 0) buffer_append_byte(out, i % operation->columns->count == 0 ? '/' : '|');
        buffer_append(out, value_text(&operation->rows[i], memory));
    }
}

static uint64_t duration_us; /* The simulated time that the last batch has taken. */

static void run_batch(void *is_done) {
    const uint64_t since_us = sql_pool_now_us(session_world_pool(world));
    *(bool *)is_done = session_run_keys(session, &batch);
    duration_us = sql_pool_now_us(session_world_pool(world)) - since_us;
}

/* Runs the operations that have been added, and returns their results. */
static const char *run(void) {
    struct buffer out = buffer_of(&arena);
    bool is_done;
    batch.arena = &arena;
    sql_pool_run(session_world_pool(world), run_batch, &is_done);
    if (!is_done) buffer_printf(&out, "failed %u", batch.error->number);
    for (uint32_t i = 0; i < batch.count && is_done; i++) {
        if (i > 0) buffer_append_byte(&out, ' ');
        print_result(&batch.operations[i], &out);
    }
    batch = (struct key_batch){0};
    return arena_text(&arena, buffer_slice(&out));
}

static void expect(const char *expected) {
    const char *answer = run();
    cr_expect_str_eq(answer, expected, "the batch gives %s, not %s", answer, expected);
}

static const char *number(uint32_t n) { return arena_printf(&arena, "%u", n); }

/* ---- reads ---- */

Test(batch, reads_return_the_rows_of_their_keys_in_any_order) {
    const struct key_target *all = target("t", 1, NULL);
    add(KEY_READ, all, "2", "");
    add(KEY_READ, target("u", 2, "v,x"), "A,1", "");
    add(KEY_READ, all, "9", "");
    add(KEY_READ, target("t", 1, "B,a,b"), "1", "");
    add(KEY_READ, all, "2", "");
    add(KEY_READ, all, "3", "");
    expect("2|20|two 1.5|a #0 one|10|one 2|20|two 3|NULL|NULL");
    add(KEY_READ, target("t", 1, ""), "1", "");
    add(KEY_READ, target("t", 1, ""), "7", "");
    expect("#1 #0");
}

Test(batch, the_keys_of_a_table_make_one_request_for_each_shard) {
    for (uint32_t i = 0; i < 300; i++) {
        add(KEY_READ, target("t", 1, i % 2 == 0 ? "a" : "b"), number(i), "");
        add(KEY_READ, target("u", 2, NULL), arena_printf(&arena, "k%u,%u", i, i), "");
    }
    uint64_t before = session->counts.shard_requests;
    cr_expect(strstr(run(), "failed") == NULL);
    uint64_t shard_count = cluster_configuration(session_cluster(session))->shard_count;
    cr_expect_leq(session->counts.shard_requests - before, 2 * shard_count);
}

Test(batch, the_reads_of_many_tables_take_one_round_after_the_snapshot) {
    for (uint32_t i = 0; i < 20; i++) {
        const char *name = arena_printf(&arena, "t%u", i);
        sql(arena_printf(&arena, "CREATE TABLE %s (id INT PRIMARY KEY) SELECT id FROM t", name),
            NULL);
        for (uint32_t id = 0; id < 10; id++) add(KEY_READ, target(name, 1, NULL), number(id), "");
    }
    cr_expect(strstr(run(), "e") == NULL);
    cr_expect_leq(duration_us, 2 * SQL_POOL_ROUND_US_MAX);
}

Test(batch, a_key_may_be_named_in_any_order_or_be_a_prefix) {
    struct key_target *named = target("u", 2, "v"), *prefix = target("u", 1, "y,v");
    struct key_target *wrong = target("u", 2, "v");
    uint32_t count;
    named->key_columns = split("y,X", &count);
    wrong->key_columns = split("y,y", &count);
    prefix->allows_prefix = true;
    add(KEY_READ, named, "3,a", "");
    add(KEY_READ, wrong, "3,3", "");
    add(KEY_READ, prefix, "b", "");
    add(KEY_READ, prefix, "a", "");
    add(KEY_READ, prefix, "b", "");
    add(KEY_READ, prefix, "c", "");
    add(KEY_READ, target("u", 1, "v"), "a", "");
    add(KEY_DELETE, prefix, "a", "");
    expect("3.5 error 1072 1|4 1|1.5/2|2.5/3|3.5 1|4 #0 error 1058 error 1058");
}

Test(batch, a_bad_name_or_key_fails_only_its_operation) {
    const struct key_target *t = target("t", 1, "a");
    sql("CREATE TABLE heap (a INT)", NULL);
    sql("CREATE VIEW w AS SELECT * FROM t", NULL);
    add(KEY_READ, target("missing", 1, NULL), "1", "");
    add(KEY_READ, target("heap", 1, NULL), "1", "");
    add(KEY_READ, target("w", 1, NULL), "1", "");
    add(KEY_READ, target("t", 1, "zz"), "1", "");
    add(KEY_READ, t, "1", "");
    expect("error 1146 error 1173 error 1347 error 1054 10");
    const char *const keys[] = {"abc", "1x", "1.5", "99999999999", "NULL", "2.0"};
    for (size_t i = 0; i < ARRAY_COUNT(keys); i++) add(KEY_READ, t, keys[i], "");
    add(KEY_DELETE, t, "0.6", "");
    expect("error 1366 error 1366 error 1366 error 1264 error 1048 20 error 1366");
}

Test(batch, values_of_all_types_read_as_they_do_in_sql) {
    sql("CREATE TABLE v (e ENUM('p','q'), ts TIMESTAMP(3), d DECIMAL(30,2), l CHAR(3) CHARSET "
        "latin1, j JSON, s SET('m','n'), big LONGBLOB, PRIMARY KEY (e, ts, d, l))",
        NULL);
    sql("ALTER TABLE v ADD twice DECIMAL(31,2) AS (d * 2) VIRTUAL", NULL);
    session_world_query(world, KEYS, "SET time_zone = '+02:00'");
    const char *key = "q,2024-01-01 02:00:00.5,12345678901234567890.5,\xc3\xa9";
    add(KEY_INSERT, target("v", 4, "j,s"), key, "[1],n");
    add(KEY_UPDATE, target("v", 4, "j"), key, "{\"a\":1}");
    add(KEY_READ, target("v", 4, "e,ts,l,j,s,twice"), key, "");
    expect("#1 #1 q|2024-01-01 02:00:00.500|\xc3\xa9|{\"a\": 1}|n|24691357802469135781.00");
    sql("SELECT UNIX_TIMESTAMP(ts), HEX(l) FROM v", "1704067200.500|E9");
    sql("UPDATE v SET big = REPEAT('x', 3000000)", NULL);
    add(KEY_READ, target("v", 4, "big"), key, "");
    cr_expect_eq(strlen(run()), 3000000);
    add(KEY_DELETE, target("v", 4, NULL), key, "");
    expect("#1");
}

Test(batch, results_beyond_the_budget_fail_the_batch) {
    sql("CREATE TABLE v (id INT PRIMARY KEY, big BLOB)", NULL);
    sql("INSERT INTO v VALUES (1, REPEAT('x', 60000))", NULL);
    for (uint32_t i = 0; i < 200; i++) add(KEY_READ, target("v", 1, NULL), "1", "");
    arena.budget_bytes = 2 * MIB;
    expect("failed 3170");
}

/* ---- writes ---- */

Test(batch, operations_take_effect_in_order) {
    const struct key_target *a = target("t", 1, "a"), *all = target("t", 1, NULL);
    add(KEY_INSERT, a, "4", "40");
    add(KEY_READ, all, "4", "");
    add(KEY_UPSERT, a, "4", "41");
    add(KEY_UPSERT, a, "0", "NULL");
    add(KEY_UPDATE, a, "1", "10");
    add(KEY_UPDATE, a, "8", "80");
    add(KEY_DELETE, a, "2", "");
    add(KEY_DELETE, a, "9", "");
    add(KEY_DELETE, a, "3", "");
    add(KEY_DELETE, a, "2", "");
    add(KEY_READ, all, "2", "");
    expect("#1 4|40|d #1 #1 #1 #0 #1 #0 #1 #0 #0");
    sql("SELECT * FROM t", "0|NULL|d\n1|10|one\n4|41|d");
}

Test(batch, writes_share_a_commit_but_fail_separately) {
    const struct key_target *ab = target("t", 1, "a,b");
    for (int is_atomic = 1; is_atomic >= 0; is_atomic--) {
        add(KEY_INSERT, ab, "5", "5,x");
        add(KEY_INSERT, ab, "1", "5,x");
        add(KEY_INSERT, ab, "6", "500,x");
        add(KEY_INSERT, ab, "z", "5,x");
        add(KEY_INSERT, ab, "7", "five,x");
        add(KEY_INSERT, ab, "8", "5,too long");
        add(KEY_INSERT, ab, "9", "NULL,NULL");
        batch.is_atomic = is_atomic;
        expect(is_atomic ? "failed 1062"
                         : "#1 error 1062 error 3819 error 1366 error 1366 error 1406 #1");
        sql("SELECT id FROM t WHERE id > 3", is_atomic ? "" : "5\n9");
    }
}

Test(batch, many_upserts_share_their_requests_and_their_plan) {
    const struct key_target *v = target("u", 2, "v");
    uint64_t requests = 0, misses = 0;
    for (uint32_t round = 0; round < 3; round++) {
        for (uint32_t i = 0; i < 100; i++)
            add(KEY_UPSERT, v, arena_printf(&arena, "k,%u", i), i % 3 == round ? "NULL" : "7");
        requests = session->counts.shard_requests;
        misses = plan_cache_counts(session->server->plans).misses;
        cr_expect(strstr(run(), "e") == NULL);
    }
    cr_expect_lt(session->counts.shard_requests - requests, 20);
    cr_expect_eq(plan_cache_counts(session->server->plans).misses, misses);
    sql("SELECT COUNT(*), SUM(v) FROM u WHERE x = 'k'", "100|469");
}

Test(batch, an_upsert_never_changes_the_row_of_another_key) {
    sql("CREATE TABLE m (id INT PRIMARY KEY, mail CHAR(9) UNIQUE, n INT NOT NULL)", NULL);
    sql("INSERT INTO m VALUES (1, 'a', 1)", NULL);
    add(KEY_UPSERT, target("m", 1, "mail,n"), "2", "a,2");
    add(KEY_UPSERT, target("m", 1, "mail,n"), "3", "c,3");
    add(KEY_UPSERT, target("m", 1, "mail"), "3", "d");
    add(KEY_UPSERT, target("m", 1, "mail"), "4", "e");
    expect("error 1062 #1 #1 error 1364");
    sql("SELECT * FROM m ORDER BY id", "1|a|1\n3|d|3");
}

Test(batch, writes_obey_foreign_keys_and_fire_triggers) {
    sql("CREATE TABLE c (id INT PRIMARY KEY, p INT, n INT, FOREIGN KEY (p) REFERENCES t (id))",
        NULL);
    sql("CREATE TRIGGER g BEFORE INSERT ON c FOR EACH ROW SET NEW.n = NEW.id * 2", NULL);
    const struct key_target *c = target("c", 1, "p"), *t = target("t", 1, NULL);
    add(KEY_INSERT, c, "1", "1");
    add(KEY_INSERT, c, "2", "77");
    add(KEY_DELETE, t, "1", "");
    add(KEY_DELETE, t, "2", "");
    expect("#1 error 1452 error 1451 #1");
    sql("SELECT * FROM c", "1|1|2");
}

Test(batch, read_only_refuses_the_writes_and_serves_the_reads) {
    sql("SET GLOBAL super_read_only = ON", NULL);
    add(KEY_UPSERT, target("t", 1, "a"), "1", "11");
    add(KEY_READ, target("t", 1, "a"), "1", "");
    expect("error 1290 10");
}

Test(batch, global_settings_do_not_change_a_batch) {
    sql("SET GLOBAL autocommit = 0, GLOBAL sql_mode = '', GLOBAL sql_select_limit = 1", NULL);
    session_world_reconnect(world, KEYS);
    session = session_world_session(world, KEYS);
    add(KEY_UPDATE, target("t", 1, "b"), "1", "too long");
    expect("error 1406");
    add(KEY_STATEMENT, NULL, "", "1");
    batch.operations->statement =
        &(struct key_statement){SLICE_LITERAL("SELECT id FROM test.t WHERE id > ? AND id < 9"), 1};
    expect("2/3");
    add(KEY_UPDATE, target("t", 1, "b"), "1", "new");
    expect("#1");
    sql("SELECT b FROM t WHERE id = 1 FOR UPDATE NOWAIT", "new");
}

/* ---- transactions ---- */

static void roll_back(void *unused) {
    (void)unused;
    session_roll_back_keys(session);
}

Test(batch, a_kept_transaction_holds_its_locks_also_on_missing_keys) {
    const struct key_target *a = target("t", 1, "a");
    add(KEY_READ_FOR_UPDATE, a, "7", "");
    add(KEY_READ_FOR_UPDATE, a, "1", "");
    add(KEY_READ_FOR_UPDATE, a, "1", "");
    batch.keeps_transaction = true;
    expect("#0 10 10");
    sql("SELECT a FROM t WHERE id = 1 FOR UPDATE NOWAIT", "error 3572");
    sql("INSERT INTO t (id) VALUES (7)", "error 1205");
    sql("UPDATE t SET a = 21 WHERE id = 2", "ok 1");
    add(KEY_UPDATE, a, "1", "11");
    expect("#1");
    sql("SELECT a FROM t WHERE id = 1 FOR UPDATE NOWAIT", "11");
    add(KEY_DELETE, a, "1", "");
    batch.keeps_transaction = true;
    expect("#1");
    sql_pool_run(session_world_pool(world), roll_back, NULL);
    sql("SELECT a FROM t WHERE id = 1 FOR UPDATE NOWAIT", "11");
}

Test(batch, the_batches_of_a_transaction_read_one_snapshot) {
    add(KEY_READ, target("t", 1, "a"), "1", "");
    batch.keeps_transaction = true;
    expect("10");
    sql("UPDATE t SET a = 21 WHERE id = 2", "ok 1");
    add(KEY_READ, target("t", 1, "a"), "2", "");
    expect("20");
    add(KEY_READ, target("t", 1, "a"), "2", "");
    expect("21");
}

Test(batch, a_table_lock_stops_a_batch) {
    session_world_query(world, KEYS, "SET lock_wait_timeout = 1");
    sql("LOCK TABLES u WRITE", NULL);
    add(KEY_READ, target("t", 1, "a"), "1", "");
    add(KEY_READ, target("u", 2, "v"), "a,1", "");
    expect("failed 1205");
    sql("UNLOCK TABLES", NULL);
    sql("DROP TABLE t", NULL);
}

Test(batch, a_kill_at_any_wait_leaves_nothing_behind) {
    struct sql_pool *pool = session_world_pool(world);
    for (uint32_t wait_count = 1;; wait_count++) {
        add(KEY_READ, target("t", 1, "a"), "1", "");
        add(KEY_READ, target("u", 2, "v"), "a,1", "");
        add(KEY_UPSERT, target("u", 2, "v"), "z,1", "1");
        add(KEY_DELETE, target("t", 1, NULL), "1", "");
        add(KEY_DELETE, target("t", 1, NULL), "2", "");
        sql_pool_cancel_at(pool, wait_count);
        const char *answer = run();
        sql_pool_cancel_at(pool, 0);
        if (strcmp(answer, "10 1.5 #1 #1 #1") == 0 || session_is_in_doubt(session)) break;
        cr_assert_str_eq(answer, "failed 1317");
        sql("SELECT COUNT(*) FROM t, u FOR UPDATE", "12");
    }
}

Test(batch, a_crash_of_the_storage_node_before_the_commit_repeats_the_batch) {
    struct sql_pool *pool = session_world_pool(world);
    for (uint32_t wait_count = 1; wait_count <= 4; wait_count++) {
        add(KEY_READ, target("t", 1, "a"), "1", "");
        add(KEY_INSERT, target("t", 1, "a"), number(10 + wait_count), "1");
        add(KEY_INSERT, target("u", 2, "v"), arena_printf(&arena, "z,%u", wait_count), "1");
        add(KEY_READ, target("u", 2, "v"), "a,1", "");
        sql_pool_crash_at(pool, POOL_STORE, wait_count);
        expect("10 #1 #1 1.5");
    }
    sql("SELECT COUNT(*) FROM t, u WHERE id = y + 10 AND x = 'z'", "4");
}

/* ---- privileges ---- */

static void open_as_user(void) {
    const struct session_options options = {.waiter = sql_pool_waiter(session_world_pool(world)),
                                            .connection_id = 77,
                                            .user = SLICE_LITERAL("ann"),
                                            .host = SLICE_LITERAL("localhost"),
                                            .account_user = SLICE_LITERAL("ann"),
                                            .account_host = SLICE_LITERAL("%"),
                                            .collation_id = COLLATION_DEFAULT};
    session = session_open(session->server, &options);
}

static void close_session(void *unused) {
    (void)unused;
    session_close(session);
}

static void describe(void *name) {
    struct key_table table;
    const struct key_error *error =
        session_describe_keys(session, target(name, 0, NULL), &arena, &table);
    if (strcmp(name, "t") != 0) {
        cr_expect(error != NULL && error->number == ER_TABLEACCESS_DENIED_ERROR);
        return;
    }
    cr_assert_null(error);
    cr_expect(table.columns.count == 2 && table.key.count == 1);
    cr_expect(slice_equal(table.key.items[0].name, SLICE_LITERAL("id")));
}

Test(batch, an_account_gets_only_what_it_was_granted) {
    struct sql_pool *pool = session_world_pool(world);
    sql("CREATE USER ann WITH MAX_QUERIES_PER_HOUR 10", NULL);
    sql("GRANT SELECT (id, a), UPDATE (a) ON t TO ann", NULL);
    open_as_user();
    add(KEY_READ, target("t", 1, "a"), "1", "");
    add(KEY_READ, target("t", 1, "b"), "1", "");
    add(KEY_READ, target("t", 1, "zz"), "1", "");
    add(KEY_READ, target("t", 1, NULL), "1", "");
    add(KEY_READ, target("u", 1, NULL), "1", "");
    add(KEY_READ, target("missing", 1, NULL), "1", "");
    expect("10 error 1143 error 1143 error 1142 error 1142 error 1142");
    add(KEY_UPDATE, target("t", 1, "a"), "1", "11");
    add(KEY_UPDATE, target("t", 1, "b"), "1", "x");
    add(KEY_INSERT, target("t", 1, "a"), "8", "8");
    add(KEY_DELETE, target("t", 1, NULL), "1", "");
    add(KEY_DELETE, target("t", 1, NULL), "9", "");
    expect("#1 error 1143 error 1142 error 1142 error 1142");
    sql_pool_run(pool, describe, "t");
    sql_pool_run(pool, describe, "u");
    sql_pool_run(pool, describe, "missing");
    sql("REVOKE SELECT (id) ON t FROM ann", NULL);
    add(KEY_READ, target("t", 1, "a"), "1", "");
    expect("error 1143");
    add(KEY_READ, target("t", 1, "a"), "1", "");
    batch.query_count = 10;
    expect("failed 1226");
    sql_pool_run(pool, close_session, NULL);
}

Test(batch, roles_count_while_they_are_active_and_granted) {
    sql("CREATE ROLE reader, writer", NULL);
    sql("GRANT SELECT (id, a) ON t TO reader", NULL);
    sql("GRANT ALL ON test.* TO writer", NULL);
    sql("CREATE USER ann", NULL);
    sql("GRANT reader, writer TO ann", NULL);
    sql("SET DEFAULT ROLE reader TO ann", NULL);
    open_as_user();
    add(KEY_READ, target("t", 1, "a"), "1", "");
    add(KEY_READ, target("t", 1, "b"), "1", "");
    add(KEY_READ_FOR_UPDATE, target("t", 1, "a"), "1", "");
    add(KEY_UPSERT, target("t", 1, "a"), "1", "11");
    expect("10 error 1143 error 1142 error 1142");
    sql("REVOKE reader FROM ann", NULL);
    add(KEY_READ, target("t", 1, "a"), "1", "");
    expect("error 1142");
    sql_pool_run(session_world_pool(world), close_session, NULL);
}

Test(batch, writes_count_against_the_updates_per_hour) {
    sql("CREATE USER ann WITH MAX_UPDATES_PER_HOUR 2", NULL);
    sql("GRANT ALL ON test.* TO ann", NULL);
    open_as_user();
    for (uint32_t id = 1; id <= 3; id++) add(KEY_UPDATE, target("t", 1, "a"), number(id), "5");
    add(KEY_READ, target("t", 1, "a"), "3", "");
    expect("#1 #1 error 1226 NULL");
    sql_pool_run(session_world_pool(world), close_session, NULL);
}
