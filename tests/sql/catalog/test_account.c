/* test_account.c: tests of reading accounts and routines in an older format (ACCOUNT-4). */
#include <criterion/criterion.h>

#include "sql/catalog/account.h"
#include "tests/sql/session_world.h"

#define ACCOUNT_NAME SLICE_LITERAL("account/ann@%")

static struct session_world *world;

static void expect_answer(const char *statement, const char *start) {
    const char *answer = session_world_query(world, 0, statement);
    cr_assert(strncmp(answer, start, strlen(start)) == 0, "%s: %s", statement, answer);
}

/* Stores the object again, after `age` has changed its bytes and returned their new size. */
static void rewrite(struct slice database, struct slice name,
                    size_t (*age)(uint8_t *bytes, size_t size)) {
    struct sql_pool *pool = session_world_pool(world);
    struct cluster *cluster = sql_pool_cluster(pool);
    struct schema *schema = schema_hold(cluster);
    struct slice stored;
    uint8_t bytes[1024];
    CHECK(schema_object(schema, database, name, &stored) && stored.size <= sizeof bytes);
    memcpy(bytes, stored.data, stored.size);
    const struct ddl_change change = {.kind = DDL_PUT_OBJECT,
                                      .database = database,
                                      .name = name,
                                      .object = slice_of(bytes, age(bytes, stored.size))};
    schema_release(cluster, schema);
    CHECK(cluster_ddl(cluster, sql_pool_waiter(pool), &change) == STATUS_OK);
}

static size_t age_routine(uint8_t *bytes, size_t size) {
    bytes[0] = 1;
    return size;
}

/* Removes the numbers from ACCOUNT_ID on. An empty second password and history follow them. */
static size_t age_account(uint8_t *bytes, size_t size) {
    const size_t tail_size = 4 + 8, removed_size = 8 * (ACCOUNT_NUMBER_COUNT - ACCOUNT_ID);
    uint8_t *count = bytes + size - tail_size - 8 * ACCOUNT_NUMBER_COUNT - 8;
    CHECK(load_le64(count) == ACCOUNT_NUMBER_COUNT);
    store_le64(count, ACCOUNT_ID);
    memset(bytes + size - tail_size - removed_size, 0, tail_size);
    return size - removed_size;
}

static void age_dictionary(void *unused) {
    (void)unused;
    rewrite(SLICE_LITERAL("test"), SLICE_LITERAL("procedure/p"), age_routine);
    rewrite(SLICE_LITERAL("test"), SLICE_LITERAL("function/f"), age_routine);
    rewrite(SLICE_LITERAL("mysql"), ACCOUNT_NAME, age_account);
}

static void open_old_world(const char *grant) {
    world = session_world_open();
    expect_answer("CREATE USER ann", "ok");
    expect_answer("CREATE DEFINER = ann PROCEDURE p() DO 1", "ok");
    expect_answer("CREATE DEFINER = ann FUNCTION f() RETURNS INT DETERMINISTIC RETURN 7", "ok");
    expect_answer(grant, "ok");
    sql_pool_run(session_world_pool(world), age_dictionary, NULL);
}

static void close_world(void) { session_world_close(world); }

TestSuite(account, .fini = close_world);

Test(account, old_routines_run_until_the_grant_is_revoked) {
    open_old_world("GRANT CREATE ROUTINE ON test.* TO ann");
    expect_answer("CALL p()", "ok");
    expect_answer("ALTER FUNCTION f COMMENT 'changed'", "ok");
    expect_answer("SELECT f()", "7");
    expect_answer("REVOKE EXECUTE ON PROCEDURE p FROM ann", "ok");
    expect_answer("CALL p()", "error 1370");
    expect_answer("SELECT f()", "7");
}

Test(account, an_old_account_gets_nothing_on_a_new_routine) {
    open_old_world("GRANT CREATE ROUTINE ON test.* TO ann");
    expect_answer("DROP PROCEDURE p", "ok");
    expect_answer("CREATE DEFINER = ann PROCEDURE p() DO 1", "ok");
    expect_answer("CALL p()", "error 1370");
}

Test(account, the_implicit_grant_adds_to_a_stored_one) {
    open_old_world("GRANT ALTER ROUTINE ON FUNCTION f TO ann");
    expect_answer("SELECT f()", "7");
    expect_answer("REVOKE EXECUTE ON FUNCTION f FROM ann", "ok");
    expect_answer("SELECT f()", "error 1370");
}

Test(account, a_grant_on_the_database_replaces_the_implicit_one) {
    open_old_world("GRANT ALL ON test.* TO ann");
    expect_answer("CALL p()", "ok");
    expect_answer("REVOKE ALL ON test.* FROM ann", "ok");
    expect_answer("CALL p()", "error 1370");
}
