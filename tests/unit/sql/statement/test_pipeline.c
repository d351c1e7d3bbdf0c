/* test_pipeline.c: counts the rounds of SELECTs that overlap, in the time of a simulated cluster.
 * tests/live/sql/test_pipelining.py compares their replies with those of serial execution. */
#include <criterion/criterion.h>

#include "sql/session/session.h"
#include "tests/unit/sql/session_world.h"

#define READ_COUNT 40

static struct session_world *world;
static struct arena arena;

static void expect(const char *text, const char *expected) {
    const char *answer = session_world_query(world, 0, text);
    cr_expect_str_eq(answer, expected, "%.200s gives %s, not %s", text, answer, expected);
}

static void open_world(void) {
    world = session_world_open();
    arena_open(&arena, sql_pool_source(session_world_pool(world)), 0);
    session_world_session(world, 0)->capabilities |= CLIENT_MULTI_STATEMENTS;
    expect("CREATE TABLE t (id INT PRIMARY KEY, a INT)", "ok 0");
    expect("INSERT t WITH RECURSIVE n (i) AS (SELECT 0 UNION SELECT i + 1 FROM n WHERE i < 999) "
           "SELECT i, 2 * i FROM n",
           "ok 1000");
}
static void close_world(void) {
    arena_close(&arena);
    session_world_close(world);
}
TestSuite(pipeline, .init = open_world, .fini = close_world, .timeout = 240);

struct reads {
    const char *text, *rows;
};

/* Returns a text of `count` reads by key, each followed by `suffix`. */
static struct reads reads_of(uint32_t count, const char *suffix) {
    struct buffer text = buffer_of(&arena), rows = buffer_of(&arena);
    for (uint32_t id = 0; id < count; id++) {
        buffer_printf(&text, "SELECT a FROM t WHERE id = %u %s;", id, suffix);
        buffer_printf(&rows, id == 0 ? "%u" : "\n%u", 2 * id);
    }
    return (struct reads){arena_text(&arena, buffer_slice(&text)),
                          arena_text(&arena, buffer_slice(&rows))};
}

static uint64_t duration_us_of(struct reads reads) {
    expect(reads.text, reads.rows);
    return session_world_duration_us(world);
}

Test(pipeline, plain_reads_take_one_round_after_the_snapshot) {
    const char *const beginnings[] = {"DO 0", "BEGIN", "COMMIT; SET autocommit = 0",
                                      "COMMIT; SET transaction_isolation = 'READ-COMMITTED'"};
    for (size_t i = 0; i < ARRAY_COUNT(beginnings); i++) {
        session_world_query(world, 0, beginnings[i]);
        cr_expect_leq(duration_us_of(reads_of(READ_COUNT, "")), 2 * SQL_POOL_ROUND_US_MAX,
                      "after %s", beginnings[i]);
    }
}

Test(pipeline, a_long_text_overlaps_in_groups) {
    cr_expect_leq(duration_us_of(reads_of(1000, "")), 2 * (1000 / 100) * SQL_POOL_ROUND_US_MAX);
}

Test(pipeline, reads_that_lock_or_have_effects_take_a_round_each) {
    const uint64_t serial_us = READ_COUNT * SQL_POOL_ROUND_US_MIN;
    cr_expect_geq(duration_us_of(reads_of(READ_COUNT, "FOR SHARE")), serial_us);
    cr_expect_geq(duration_us_of(reads_of(READ_COUNT, "AND (@x := a) >= 0")), serial_us);
    session_world_query(world, 0, "SET transaction_isolation = 'SERIALIZABLE'; BEGIN");
    cr_expect_geq(duration_us_of(reads_of(READ_COUNT, "")), serial_us);
}

Test(pipeline, a_kill_at_any_wait_discards_the_rest_of_the_text) {
    struct sql_pool *pool = session_world_pool(world);
    const struct reads reads = reads_of(6, "");
    for (uint32_t wait_count = 1; wait_count < 8; wait_count++) {
        sql_pool_cancel_at(pool, wait_count);
        const char *answer = session_world_query(world, 0, reads.text);
        sql_pool_cancel_at(pool, 0);
        const char *error = strstr(answer, "error");
        if (error != NULL) cr_expect_str_eq(error, "error 1317");
        cr_expect(strncmp(answer, reads.rows, error != NULL ? (size_t)(error - answer) : 99) == 0);
        cr_expect_not(session_has_queued(session_world_session(world, 0)));
        expect("SELECT a FROM t WHERE id = 50", "100");
    }
}

Test(pipeline, a_crash_of_the_storage_node_is_hidden_from_all_reads) {
    const struct reads reads = reads_of(6, "");
    for (uint32_t wait_count = 1; wait_count < 5; wait_count++) {
        sql_pool_crash_at(session_world_pool(world), POOL_STORE, wait_count);
        expect(reads.text, reads.rows);
    }
}
