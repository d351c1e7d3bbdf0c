/* test_seek.c: tests that statements about one table or account do not walk the dictionary. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "base/random.h"
#include "cluster/dictionary.h"
#include "sql/catalog/account.h"
#include "sql/session/plan_cache.h"
#include "sql/session/session.h"
#include "tests/unit/sql/session_world.h"

#define TABLE_COUNT   150
#define ACCOUNT_COUNT 300
#define LISTED_MAX    30

static struct session_world *world;

static void open_world(void) { world = session_world_open(); }
static void close_world(void) { session_world_close(world); }
TestSuite(seek, .init = open_world, .fini = close_world, .timeout = 240);

static const char *query(const char *form, uint32_t one, uint32_t other) {
    char text[512];
    (void)snprintf(text, sizeof text, form, one, other);
    return session_world_query(world, 0, text);
}

static void run(const char *form, uint32_t one, uint32_t other) {
    const char *answer = query(form, one, other);
    cr_assert(strstr(answer, "error") == NULL, "%s gives %s", form, answer);
}

static uint64_t listed(void) {
    return schema_counts(session_cluster(session_world_session(world, 0))).listed;
}

static void expect_seek(const char *text, const char *expected) {
    const uint64_t before = listed();
    const char *answer = session_world_query(world, 0, text);
    cr_expect(expected == NULL ? strstr(answer, "error") == NULL : strcmp(answer, expected) == 0,
              "%s gives %s", text, answer);
    cr_expect_leq(listed() - before, LISTED_MAX, "%s walks the dictionary", text);
}

#define FROM(view) "SELECT DISTINCT table_name FROM information_schema." view " WHERE "
#define ONE        "table_schema = DATABASE() AND table_name = 't7'"

Test(seek, no_plan_outlives_the_decoded_tables_that_it_points_to) {
    struct session *session = session_world_session(world, 0);
    for (uint32_t i = 0; i < 4100; i++) run("CREATE TABLE t%u (id INT PRIMARY KEY)", i, 0);
    run("INSERT t1 VALUES (%u)", 1, 0);
    run("SELECT COUNT(*) FROM information_schema.columns WHERE table_schema = 'test'", 0, 0);
    const uint64_t hits = plan_cache_counts(session->server->plans).hits;
    run("INSERT t1 VALUES (%u)", 2, 0);
    cr_assert_eq(schema_counts(session_cluster(session)).overflows, 1);
    cr_assert_eq(plan_cache_counts(session->server->plans).hits, hits);
}

Test(seek, a_query_that_names_a_table_seeks_it) {
    for (uint32_t i = 0; i < TABLE_COUNT; i++) {
        run("CREATE TABLE t%u (id INT PRIMARY KEY)", i, 0);
        run("CREATE VIEW v%u AS SELECT 1", i, 0);
        run("CREATE DATABASE d%u", i, 0);
    }
    run("CREATE TABLE a_b (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES t7 (id))", 0, 0);
    run("CREATE TRIGGER g BEFORE INSERT ON t7 FOR EACH ROW SET NEW.id = 1", 0, 0);
    expect_seek(FROM("tables") ONE, "t7");
    expect_seek(FROM("columns") ONE, "t7");
    expect_seek(FROM("statistics") ONE, "t7");
    expect_seek(FROM("partitions") ONE, "t7");
    expect_seek(FROM("key_column_usage") ONE, "t7");
    expect_seek(FROM("table_constraints") ONE, "t7");
    expect_seek(FROM("views") "'test' = table_schema AND table_name = 'v7  '", "v7");
    expect_seek(FROM("tables") "table_schema = 'test' AND table_name LIKE 't14_' LIMIT 1", "t140");
    expect_seek(FROM("tables") "table_schema = 'test' AND table_name = ''", "");
    expect_seek(FROM("referential_constraints") "constraint_schema = 'test' AND table_name = 'a_b'",
                "a_b");
    expect_seek(FROM("key_column_usage k JOIN information_schema.table_constraints c "
                     "USING (table_schema, table_name, constraint_name)") ONE,
                "t7");
    expect_seek("SELECT trigger_name FROM information_schema.triggers "
                "WHERE trigger_schema = 'test' AND event_object_table = 't7'",
                "g");
    expect_seek("SHOW TABLES LIKE 't1'", "t1");
    expect_seek("SHOW TABLES LIKE 'a\\_b'", "a_b");
    expect_seek("SHOW TABLES WHERE Tables_in_test = 'v2'", "v2");
    expect_seek("SHOW DATABASES LIKE 'd1'", "d1");
    expect_seek("SHOW TABLE STATUS LIKE 't1'", NULL);
    expect_seek("SHOW FULL COLUMNS FROM t1", NULL);
    expect_seek("SHOW INDEX FROM t1", NULL);
}

static void expect(const char *text, const char *expected) {
    cr_expect_str_eq(session_world_query(world, 0, text), expected, "%s", text);
}

Test(seek, other_comparisons_find_all_their_names) {
    run("CREATE TABLE Ab (id INT PRIMARY KEY)", 0, 0);
    run("CREATE TABLE `1` (id INT PRIMARY KEY)", 0, 0);
#define HERE FROM("tables") "table_schema = 'test' AND "
    expect(HERE "table_name = 'ab'", "");
    expect(HERE "table_name = 'ab' COLLATE utf8mb4_general_ci", "Ab");
    expect(HERE "table_name COLLATE utf8mb3_general_ci = 'ab'", "Ab");
    expect(HERE "table_name = 1.0", "1");
    expect(HERE "table_name IN ('x', 1.0)", "1");
    expect(HERE "table_name IN ('Ab', NULL)", "Ab");
    expect(HERE "table_name NOT IN ('1', 'x')", "Ab");
    expect(HERE "table_name NOT LIKE 'A%'", "1");
    expect(HERE "table_name LIKE '%b'", "Ab");
    expect(HERE "table_name LIKE '|Ab' ESCAPE '|'", "Ab");
    run("CREATE TABLE `é` (id INT PRIMARY KEY)", 0, 0);
    expect(HERE "table_name = CONVERT('é' USING latin1)", "é");
}

Test(seek, a_change_decodes_only_its_accounts) {
    for (uint32_t i = 0; i < ACCOUNT_COUNT; i++) run("CREATE USER u%u", i, 0);
    const struct account_list *list = session_world_session(world, 0)->server->accounts;
    run("SHOW GRANTS FOR u%u", 7, 0);
    /* Decoding the account again would undo this. */
    struct account *kept =
        (struct account *)account_list_find(list, SLICE_LITERAL("u7"), SLICE_LITERAL("%"));
    kept->comment = SLICE_LITERAL("kept");
    run("CREATE TABLE t (id INT PRIMARY KEY)", 0, 0);
    run("CREATE USER x", 0, 0);
    run("GRANT SELECT ON t TO x", 0, 0);
    run("DROP USER x", 0, 0);
    run("SHOW GRANTS FOR u%u", 7, 0);
    cr_assert(slice_equal(account_list_find(list, SLICE_LITERAL("u7"), SLICE_LITERAL("%"))->comment,
                          SLICE_LITERAL("kept")));
}

/* Compares the daemon's list with one that has decoded the same dictionary at once. */
static void expect_list_is_current(void) {
    struct session *session = session_world_session(world, 0);
    struct schema *schema = schema_hold(session_cluster(session));
    struct account_list *kept = session->server->accounts;
    struct arena arena;
    arena_open(&arena, session_source(session), 0);
    struct account_list *fresh = account_list_open(&arena, session_source(session));
    account_list_renew(fresh, schema);
    account_list_renew(kept, schema);
    uint32_t count = 0;
    for (const struct account *wanted; (wanted = account_list_at(fresh, count)) != NULL; count++) {
        const struct account *account = account_list_at(kept, count);
        cr_assert(account != NULL &&
                  account == account_list_find(kept, wanted->user, wanted->host));
        cr_assert(account_id(account) == account_id(wanted) && account->global == wanted->global);
        cr_assert_eq(account->role_count, wanted->role_count);
        for (const struct account_role *role = account->roles;
             role < account->roles + account->role_count; role++)
            cr_assert_eq(role->account, account_list_find(kept, role->user, role->host));
    }
    cr_assert_null(account_list_at(kept, count));
    cr_assert_eq(account_list_has_password(kept), account_list_has_password(fresh));
    cr_assert_eq(account_list_has_lost_roles(kept), account_list_has_lost_roles(fresh));
    account_list_close(fresh);
    arena_close(&arena);
    schema_release(session_cluster(session), schema);
}

Test(seek, the_list_of_accounts_follows_random_changes) {
    static const char *const changes[] = {
        "CREATE USER u%u, u%u@h",          "CREATE USER u%u, u%u@'h%%'",
        "CREATE USER 'u%u@', 'u%u@h'@h",   "DROP USER IF EXISTS u%u, u%u@h",
        "RENAME USER u%u TO u%u@h",        "GRANT u%u TO u%u",
        "GRANT RELOAD ON *.* TO u%u, u%u", "ALTER USER u%u IDENTIFIED BY '%u'",
        "ALTER USER u%u DEFAULT ROLE u%u",
    };
    struct random random;
    random_open(&random, 1);
    for (uint32_t i = 0; i < 1500; i++) {
        (void)query(changes[random_below(&random, ARRAY_COUNT(changes))],
                    (uint32_t)random_below(&random, 10 + i / 8),
                    (uint32_t)random_below(&random, 10 + i / 8));
        expect_list_is_current();
    }
}
