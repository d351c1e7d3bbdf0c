/* test_early_parents.c: inserts into tables with foreign keys that commit with their writes (X24,
 * FOREIGN-KEY-10, FOREIGN-KEY-11).
 *
 * The client is on another host than the primaries, and the cluster has several SQL daemons. Each
 * AUTO_INCREMENT value therefore takes a round trip. Consecutive ids lie in different shards.
 */
#include <criterion/criterion.h>
#include <stdarg.h>
#include <stdio.h>

#include "sim/core/sim.h"
#include "tests/unit/sql/session_world.h"

#define PARENT_COUNT 8
/* The processes of the storage node with the primaries, and of the client's SQL daemon. */
#define PRIMARY_PROCESS 1
#define CLIENT_PROCESS  4

enum { ANN, BOB };

static struct session_world *world;

static struct sim *sim(void) { return sql_pool_sim(session_world_pool(world)); }

/* Runs a statement, and lets the second phase of its commit end. Returns its round trips. */
__attribute__((format(printf, 3, 4))) static uint32_t expect(uint32_t session, const char *expected,
                                                             const char *format, ...) {
    char text[512];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    const char *answer = session_world_query(world, session, text);
    cr_assert_str_eq(answer, expected, "%s: %s", text, answer);
    sim_run_for(sim(), 4 * SQL_POOL_HOST_ROUND_US);
    return (uint32_t)((session_world_duration_us(world) + SQL_POOL_HOST_ROUND_US / 2) /
                      SQL_POOL_HOST_ROUND_US);
}

static void set_up(void) {
    world = session_world_open_hosts(
        &(struct sql_pool_hosts){.replica_count = 3, .prefers_first = true, .client_host = 1});
    expect(ANN, "ok 0", "SET tessera_shard_run_length = 1, innodb_lock_wait_timeout = 1");
    expect(ANN, "ok 0", "CREATE TABLE p (id INT PRIMARY KEY, code INT UNIQUE)");
    expect(ANN, "ok 0",
           "CREATE TABLE c (id INT AUTO_INCREMENT PRIMARY KEY, code INT UNIQUE, a INT, b INT, "
           "FOREIGN KEY (a) REFERENCES p (id), FOREIGN KEY (b) REFERENCES p (id))");
    for (int i = 1; i <= PARENT_COUNT; i++) expect(ANN, "ok 1", "INSERT p VALUES (%d, %d)", i, i);
    expect(ANN, "ok 1", "INSERT c (code, a) VALUES (1, 1)");
}

static void tear_down(void) { session_world_close(world); }

TestSuite(early_parents, .init = set_up, .fini = tear_down);

static void expect_next_id(const char *id) {
    expect(ANN, "ok 1", "INSERT c (a) VALUES (%d)", PARENT_COUNT);
    expect(ANN, id, "SELECT LAST_INSERT_ID()");
}

static void expect_no_locks(void) {
    expect(BOB, "8", "SELECT COUNT(*) FROM p FOR UPDATE NOWAIT");
    expect(BOB, "1", "SELECT COUNT(*) > 0 FROM c FOR UPDATE NOWAIT");
}

Test(early_parents, an_insert_takes_three_round_trips_wherever_its_parents_are) {
    /* After 64 ids, the system shard would need a round trip to reserve more (X11). */
    for (int i = 0; i < 3 * PARENT_COUNT; i++) {
        const int a = 1 + i / 3, b = 1 + i % PARENT_COUNT;
        cr_expect_eq(expect(ANN, "ok 1", "INSERT c VALUES (NULL, %d, %d, %d)", 2 + i, a, b), 3);
        cr_expect_eq(expect(ANN, "ok 1", "INSERT c (id, a) VALUES (0, %d)", b), 3);
    }
    cr_expect_eq(expect(ANN, "ok 1", "INSERT c (code) VALUES (0)"), 3);
    expect(BOB, "50|50", "SELECT COUNT(*), MAX(id) FROM c");
    expect_no_locks();
}

Test(early_parents, a_duplicate_wins_over_a_missing_parent_and_each_error_uses_one_id) {
    expect(ANN, "error 1452", "INSERT c (code, a) VALUES (2, 99)");
    expect(ANN, "error 1452", "INSERT c (code, a, b) VALUES (2, 1, 99)");
    expect(ANN, "error 1062", "INSERT c (code, a) VALUES (1, 99)");
    for (int a = 1; a <= PARENT_COUNT; a++)
        expect(ANN, "error 1062", "INSERT c (code, a) VALUES (1, %d)", a);
    expect_no_locks();
    expect_next_id("13");
    expect(BOB, "2", "SELECT COUNT(*) FROM c");
}

Test(early_parents, an_insert_waits_for_a_locked_parent_only_if_it_is_no_duplicate) {
    expect(BOB, "ok 0", "BEGIN");
    expect(BOB, "2", "SELECT id FROM p WHERE id = 2 FOR UPDATE");
    expect(ANN, "error 1062", "INSERT c (code, a) VALUES (1, 2)");
    cr_expect_lt(session_world_duration_us(world), 1000000);
    expect(ANN, "error 1205", "INSERT c (code, a) VALUES (2, 2)");
    expect(BOB, "ok 0", "COMMIT");
    expect_next_id("4");
}

Test(early_parents, an_insert_waits_for_a_locked_key_before_it_misses_its_parent) {
    expect(BOB, "ok 0", "BEGIN");
    expect(BOB, "ok 1", "INSERT c (code) VALUES (2)");
    expect(ANN, "error 1205", "INSERT c (code, a) VALUES (2, 99)");
    expect(ANN, "error 1205", "INSERT c (code, a) VALUES (2, 1)");
    expect(BOB, "ok 0", "ROLLBACK");
    expect_no_locks();
    expect_next_id("5");
}

Test(early_parents, the_generated_id_may_be_part_of_the_foreign_key) {
    expect(ANN, "ok 0",
           "CREATE TABLE d (id INT AUTO_INCREMENT PRIMARY KEY, "
           "FOREIGN KEY (id) REFERENCES p (id)) AUTO_INCREMENT = 8");
    expect(ANN, "ok 1", "INSERT p VALUES (0, 0)");
    expect(ANN, "ok 1", "INSERT d VALUES ()");
    expect(ANN, "error 1452", "INSERT d VALUES ()");
}

Test(early_parents, a_row_may_be_its_own_parent) {
    expect(ANN, "ok 0",
           "CREATE TABLE tree (id INT AUTO_INCREMENT PRIMARY KEY, up INT, "
           "FOREIGN KEY (up) REFERENCES tree (id))");
    expect(ANN, "ok 1", "INSERT tree (up) VALUES (1)");
    cr_expect_eq(expect(ANN, "ok 1", "INSERT tree (up) VALUES (1)"), 3);
    expect(ANN, "error 1452", "INSERT tree (up) VALUES (4)");
}

Test(early_parents, a_parent_may_be_found_by_any_index) {
    expect(ANN, "ok 0", "SET restrict_fk_on_non_standard_key = 0");
    expect(ANN, "ok 0",
           "CREATE TABLE d (id INT AUTO_INCREMENT PRIMARY KEY, code INT, a INT, "
           "FOREIGN KEY (code) REFERENCES p (code), FOREIGN KEY (a) REFERENCES c (a))");
    for (int code = 1; code <= PARENT_COUNT; code++)
        expect(ANN, "ok 1", "INSERT d (code, a) VALUES (%d, 1)", code);
    expect(ANN, "error 1452", "INSERT d (code, a) VALUES (99, 1)");
    expect(ANN, "error 1452", "INSERT d (code, a) VALUES (1, 2)");
    expect_no_locks();
}

Test(early_parents, ignore_and_several_rows_keep_their_results) {
    expect(ANN, "ok 0", "INSERT IGNORE c (a) VALUES (99)");
    expect(ANN, "error 1452", "INSERT c (a) VALUES (1), (99)");
    expect(BOB, "1", "SELECT COUNT(*) FROM c");
}

Test(early_parents, an_insert_of_parents_commits_with_its_writes_or_writes_nothing) {
    cr_expect_eq(expect(ANN, "ok 3", "INSERT p VALUES (11, 11), (12, 12), (13, 13)"), 2);
    expect(ANN, "error 1062", "INSERT p VALUES (14, 14), (15, 1), (16, 16)");
    expect(ANN, "error 1451", "REPLACE p VALUES (1, 20)");
    expect(BOB, "11", "SELECT COUNT(*) FROM p");
}

Test(early_parents, a_killed_insert_reports_whether_it_has_written) {
    char count[16];
    int row_count = 1;
    for (uint32_t i = 0; i < 8 * PARENT_COUNT; i++) {
        char text[64];
        snprintf(text, sizeof text, "INSERT c (a) VALUES (%u)", 1 + i % PARENT_COUNT);
        sql_pool_cancel_at(session_world_pool(world), 1 + i / PARENT_COUNT);
        const char *answer = session_world_query(world, ANN, text);
        sql_pool_cancel_at(session_world_pool(world), 0);
        if (strcmp(answer, "ok 1") == 0)
            row_count++;
        else
            cr_assert_str_eq(answer, "error 1317");
        snprintf(count, sizeof count, "%d", row_count);
        expect(BOB, count, "SELECT COUNT(*) FROM c");
        expect_no_locks();
    }
    cr_expect(row_count > 1 && row_count <= 8 * PARENT_COUNT);
}

struct watch {
    enum { COMMIT_AWAITED, COMMIT_SENT, COMMIT_LOST } stage;
    uint64_t last_reader, last_writer; /* The transactions of the last READ and the last WRITE. */
};

/* Breaks the connection while the first write with a commit is on its way. */
static void lose_first_commit(void *context, uint16_t node, const struct message *received,
                              const struct effects *effects) {
    struct watch *watch = context;
    (void)node;
    (void)received;
    if (watch->stage == COMMIT_SENT) {
        watch->stage = COMMIT_LOST;
        sim_break_link(sim(), PRIMARY_PROCESS, CLIENT_PROCESS);
    }
    for (uint32_t i = 0; i < effects->count; i++) {
        if (effects->list[i].kind != EFFECT_SEND) continue;
        const struct message *sent = effects->list[i].message;
        if (sent->header.kind == MESSAGE_READ) watch->last_reader = sent->read.txn_number;
        if (sent->header.kind != MESSAGE_WRITE) continue;
        watch->last_writer = sent->write.txn_number;
        if (watch->stage == COMMIT_AWAITED && sent->write.commit_mode != COMMIT_NO)
            watch->stage = COMMIT_SENT;
    }
}

Test(early_parents, the_transaction_that_repeats_an_aborted_insert_locks_the_parent_again) {
    for (int a = 1; a <= PARENT_COUNT; a++) {
        struct watch watch = {0};
        sim_observe(sim(), lose_first_commit, &watch);
        expect(ANN, "ok 1", "INSERT c (a) VALUES (%d)", a);
        sim_observe(sim(), NULL, NULL);
        cr_expect_eq(watch.stage, COMMIT_LOST);
        cr_expect_eq(watch.last_reader, watch.last_writer, "parent %d is not locked", a);
        sim_run_for(sim(), 10 * SQL_POOL_HOST_ROUND_US);
        /* These inserts pay off the table's debt of aborts (WRITE-COMMIT-3). */
        for (int i = 0; i < 32; i++)
            expect(ANN, "ok 1", "INSERT c (code) VALUES (%d)", 100 * a + i);
    }
    expect(BOB, "9", "SELECT COUNT(a) FROM c");
    expect_no_locks();
}

Test(early_parents, an_abort_loses_no_write_of_a_stored_function) {
    expect(ANN, "ok 0",
           "CREATE FUNCTION f(n INT) RETURNS INT DETERMINISTIC "
           "BEGIN INSERT p VALUES (n, n); RETURN 1; END");
    for (int i = 0; i < PARENT_COUNT; i++) {
        struct watch watch = {0};
        sim_observe(sim(), lose_first_commit, &watch);
        expect(ANN, "ok 1", "INSERT c (a) VALUES (f(%d))", 100 + i);
        sim_observe(sim(), NULL, NULL);
    }
    expect(BOB, "16|9", "SELECT COUNT(*), (SELECT COUNT(*) FROM c) FROM p");
}
