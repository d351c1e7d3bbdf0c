/* test_change.c: statements that fail halfway, by a refusal in one shard, a timeout or KILL. */
#include <criterion/criterion.h>

#include "cluster/transaction.h"
#include "cluster/write.h"
#include "tests/unit/cluster/fixture_tables.h"

#define ROW_COUNT 24

/* Four shards on two storage daemons, without backups. */
static const struct test_cluster_options wide = {
    .storage_nodes = 2, .replicas = 1, .shards_per_node = 2, .sql_nodes = 2};

static void set_up(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_OK);
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    for (int64_t i = 0; i < ROW_COUNT; i++)
        CHECK(test_cluster_insert_now(fiber, table, i, 100) == STATUS_OK);
}

static struct test_cluster *test_cluster_with_rows(void) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, set_up, NULL);
    return test_cluster;
}

/* Checks that the table has `count` rows, and that all rows with an id below `from` have `value`.
 */
static void expect_rows(struct test_cluster_fiber *fiber, int64_t from, int64_t value,
                        uint32_t count) {
    static struct test_cluster_rows rows;
    struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
    CHECK(test_cluster_scan(fiber, txn, test_cluster_table(fiber->cluster, "t"), 0, &rows) ==
          STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    CHECK(rows.count == count);
    for (uint32_t i = 0; i < rows.count; i++) CHECK(rows.ids[i] >= from || rows.values[i] == value);
}

/* Checks that the transaction is intact after a failed statement. It still sees its earlier writes,
 * and can continue and commit. */
static void go_on(struct test_cluster_fiber *fiber, struct txn *txn) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    int64_t value;
    CHECK(!txn_is_over(txn));
    CHECK(test_cluster_get(fiber, txn, table, 500, &value) == STATUS_OK);
    CHECK(test_cluster_get(fiber, txn, table, 2, &value) == STATUS_OK);
    CHECK(value == 100);
    CHECK(test_cluster_insert(fiber, txn, table, 501, 1) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

/* ---- refused ---- */

static void be_refused(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    /* Different ids make different shards refuse the change. */
    for (int64_t id = 0; id < ROW_COUNT; id += 5) {
        struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
        CHECK(test_cluster_insert(fiber, txn, table, 500, 1) == STATUS_OK);
        CHECK(test_cluster_update(fiber, txn, table, id, INT64_MAX) == STATUS_OK);
        CHECK(test_cluster_change_all(fiber, txn, table, 7) == STATUS_OUT_OF_RANGE);
        CHECK(test_cluster_update(fiber, txn, table, id, 100) == STATUS_OK);
        go_on(fiber, txn);
        txn = test_cluster_begin(fiber, TXN_EXPLICIT);
        CHECK(test_cluster_delete(fiber, txn, table, 500) == STATUS_OK);
        CHECK(test_cluster_delete(fiber, txn, table, 501) == STATUS_OK);
        CHECK(test_cluster_commit(txn) == STATUS_OK);
        expect_rows(fiber, ROW_COUNT, 100, ROW_COUNT);
    }
    struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
    uint64_t floor;
    CHECK(test_cluster_change_all(fiber, txn, table, INT64_MAX) == STATUS_OUT_OF_RANGE);
    txn_rollback(txn, &floor);
    expect_rows(fiber, ROW_COUNT, 100, ROW_COUNT);
}

Test(change, a_change_that_one_shard_refuses_undoes_its_statement_alone) {
    struct test_cluster *test_cluster = test_cluster_with_rows();
    test_cluster_call(test_cluster, NODE_SQL_FIRST, be_refused, NULL);
    test_cluster_close(test_cluster);
}

/* ---- lock wait timeouts ---- */

static void hold_row_5(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    uint64_t hold_us = *(const uint64_t *)fiber->argument;
    int64_t value;
    CHECK(test_cluster_lock(fiber, txn, table, 5, &value) == STATUS_OK);
    fiber->waiter.deadline_us = fiber->waiter.now_us + hold_us;
    CHECK(waiter_wait(&fiber->waiter, WAIT_DEADLINE) == WAIT_WOKEN);
    fiber->waiter.deadline_us = UINT64_MAX;
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static void wait_too_long(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    int64_t value;
    CHECK(test_cluster_insert(fiber, txn, table, 500, 1) == STATUS_OK);
    txn_set_lock_wait(txn, 100);
    CHECK(test_cluster_change_all(fiber, txn, table, 7) == STATUS_LOCK_TIMEOUT);
    CHECK(test_cluster_update(fiber, txn, table, 5, 7) == STATUS_LOCK_TIMEOUT);
    CHECK(test_cluster_delete(fiber, txn, table, 5) == STATUS_LOCK_TIMEOUT);
    CHECK(test_cluster_lock(fiber, txn, table, 5, &value) == STATUS_LOCK_TIMEOUT);
    CHECK(test_cluster_insert(fiber, txn, table, 5, 7) == STATUS_LOCK_TIMEOUT);
    go_on(fiber, txn);
    expect_rows(fiber, ROW_COUNT, 100, ROW_COUNT + 2);
}

Test(change, a_lock_timeout_undoes_its_statement_alone) {
    struct test_cluster *test_cluster = test_cluster_with_rows();
    uint64_t hold_us = 2000000;
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST + 1, hold_row_5, &hold_us);
    test_cluster_run_for(test_cluster, 50000);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, wait_too_long, NULL);
    test_cluster_run_fibers(test_cluster, 10000000);
    test_cluster_close(test_cluster);
}

/* ---- killed ---- */

struct killed_change {
    enum txn_kind kind;
    bool is_past, was_killed;
};

static void be_killed(struct test_cluster_fiber *fiber) {
    struct killed_change *victim = fiber->argument;
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, victim->kind);
    uint64_t floor;
    bool is_explicit = victim->kind == TXN_EXPLICIT;
    if (is_explicit) CHECK(test_cluster_insert(fiber, txn, table, 500, 1) == STATUS_OK);
    enum status status = test_cluster_change_all(fiber, txn, table, 7);
    victim->is_past = true;
    waiter_clear_cancel(&fiber->waiter);
    victim->was_killed = status == STATUS_CANCELLED;
    CHECK(status == STATUS_CANCELLED || status == STATUS_OK);
    if (is_explicit && victim->was_killed)
        go_on(fiber, txn);
    else if (victim->was_killed)
        txn_rollback(txn, &floor);
    else
        CHECK(test_cluster_commit(txn) == STATUS_OK);
    uint32_t more = is_explicit ? 1 + victim->was_killed : 0;
    expect_rows(fiber, ROW_COUNT, victim->was_killed ? 100 : 107, ROW_COUNT + more);
}

/* Kills the statement after each number of messages, starting at `from`. The transaction's earlier
 * insert needs fewer messages than that, so the kill always hits the statement under test. */
static void kill_at_every_message(enum txn_kind kind, uint64_t from, uint64_t hold_us) {
    uint32_t killed_count = 0, done_count = 0;
    for (uint64_t messages = from; done_count < 2; messages++) {
        struct test_cluster *test_cluster = test_cluster_with_rows();
        struct killed_change victim = {.kind = kind};
        if (hold_us > 0) {
            test_cluster_spawn(test_cluster, NODE_SQL_FIRST + 1, hold_row_5, &hold_us);
            test_cluster_run_for(test_cluster, 10000);
        }
        struct test_cluster_fiber *fiber =
            test_cluster_spawn(test_cluster, NODE_SQL_FIRST, be_killed, &victim);
        test_cluster_run_messages(test_cluster, messages);
        if (!victim.is_past) waiter_cancel(&fiber->waiter, CANCEL_QUERY);
        test_cluster_run_fibers(test_cluster, 10000000);
        killed_count += victim.was_killed;
        done_count += !victim.was_killed;
        test_cluster_close(test_cluster);
    }
    cr_assert_gt(killed_count, 2);
}

Test(change, a_statement_killed_at_any_message_leaves_its_transaction_whole) {
    kill_at_every_message(TXN_EXPLICIT, 8, 0);
    kill_at_every_message(TXN_EXPLICIT, 8, 30000);
}

Test(change, an_autocommit_statement_killed_at_any_message_is_done_whole_or_not_at_all) {
    kill_at_every_message(TXN_AUTOCOMMIT, 1, 0);
    kill_at_every_message(TXN_AUTOCOMMIT, 1, 30000);
}

/* ---- SERIALIZABLE ---- */

struct doctor {
    int64_t id, other;
    enum status status;
};

/* One half of the classic write skew example. A doctor goes off call only if the other doctor is
 * still on call. */
static void leave(struct test_cluster_fiber *fiber) {
    struct doctor *doctor = fiber->argument;
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn_options options = {.isolation = ISOLATION_SERIALIZABLE, .lock_wait_ms = 1000};
    struct txn *txn = txn_open(fiber->cluster, &fiber->waiter, &options);
    int64_t own = 0, others = 0;
    uint64_t floor;
    enum status status = test_cluster_get(fiber, txn, table, doctor->id, &own);
    if (status == STATUS_OK) status = test_cluster_get(fiber, txn, table, doctor->other, &others);
    if (status == STATUS_OK && others > 0)
        status = test_cluster_update(fiber, txn, table, doctor->id, 0);
    if (status == STATUS_OK)
        status = test_cluster_commit(txn);
    else
        txn_rollback(txn, &floor);
    CHECK(status == STATUS_OK || status == STATUS_DEADLOCK);
    doctor->status = status;
}

Test(change, rows_read_by_a_serializable_transaction_do_not_change_until_it_ends) {
    struct test_cluster *test_cluster = test_cluster_with_rows();
    struct doctor doctors[2] = {{.id = 3, .other = 4}, {.id = 4, .other = 3}};
    for (uint32_t i = 0; i < 2; i++)
        test_cluster_spawn(test_cluster, (uint16_t)(NODE_SQL_FIRST + i), leave, &doctors[i]);
    test_cluster_run_fibers(test_cluster, 10000000);
    cr_assert((doctors[0].status == STATUS_OK) != (doctors[1].status == STATUS_OK));
    test_cluster_close(test_cluster);
}

/* ---- lost replies ---- */

static const struct test_cluster_options single = {
    .storage_nodes = 1, .replicas = 1, .shards_per_node = 1, .sql_nodes = 1};

static bool lose_first_written(struct test_cluster *test_cluster, const struct message *message) {
    bool *is_lost = test_cluster->drops_argument;
    if (*is_lost || message->header.kind != MESSAGE_WRITTEN) return false;
    *is_lost = true;
    return true;
}

static void change_and_believe(struct test_cluster_fiber *fiber) {
    struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
    struct change_result result;
    CHECK(test_cluster_change_rows(fiber, txn, test_cluster_table(fiber->cluster, "t"), 1,
                                   &result) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    CHECK(result.matched == ROW_COUNT && result.changed == ROW_COUNT);
    expect_rows(fiber, ROW_COUNT, 101, ROW_COUNT);
}

enum loss { LOSS_OF_CONNECTION, LOSS_OF_NODE };

static void lose_answer(enum loss loss) {
    bool is_lost = false;
    struct test_cluster *test_cluster = test_cluster_open(&single);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, set_up, NULL);
    test_cluster->drops_argument = &is_lost;
    test_cluster->drops = lose_first_written;
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, change_and_believe, NULL);
    while (!is_lost) test_cluster_run_messages(test_cluster, 1);
    if (loss == LOSS_OF_NODE) {
        test_cluster_kill(test_cluster, NODE_STORAGE_FIRST);
        test_cluster_start(test_cluster, NODE_STORAGE_FIRST);
    } else {
        test_cluster_reconnect(test_cluster, NODE_SQL_FIRST, NODE_STORAGE_FIRST);
    }
    test_cluster_run_fibers(test_cluster, 20000000);
    test_cluster_close(test_cluster);
}

/* The count of affected rows must be reported even if the reply is lost, because a client that does
 * a compare-and-set with UPDATE relies on it. */
Test(change, a_commit_whose_reply_is_lost_still_reports_its_row_count) {
    lose_answer(LOSS_OF_CONNECTION);
    lose_answer(LOSS_OF_NODE);
}

/* ---- lost unlocks (X15) ---- */

#define HOLD_US 2000000

/* Drops the UNLOCK messages to all shards except the one in which a write has met a lock. */
static bool lose_other_unlocks(struct test_cluster *test_cluster, const struct message *message) {
    uint16_t *locked_shard = test_cluster->drops_argument;
    const struct message_header *header = &message->header;
    if (header->kind == MESSAGE_WRITTEN && message->written.status == STATUS_LOCK_NOWAIT)
        *locked_shard = header->shard;
    return header->kind == MESSAGE_UNLOCK && header->request_id == 0 &&
           header->shard != *locked_shard;
}

static void update_from_row_5(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct row_write writes[ROW_COUNT - 5];
    for (uint32_t i = 0; i < ARRAY_COUNT(writes); i++)
        writes[i] = (struct row_write){.kind = ROW_UPDATE,
                                       .row = test_cluster_row(fiber, table, 5 + i, 7),
                                       .old_row = test_cluster_row(fiber, table, 5 + i, 100)};
    const struct write_spec spec = {.table = table, .writes = writes, .count = ARRAY_COUNT(writes)};
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    uint64_t since_us = fiber->waiter.now_us, floor;
    txn_begin_statement(txn);
    CHECK(txn_write(txn, &spec, &fiber->arena) == STATUS_ABORTED);
    CHECK(fiber->waiter.now_us - since_us < HOLD_US / 2);
    txn_rollback(txn, &floor);
    expect_rows(fiber, ROW_COUNT, 100, ROW_COUNT);
}

Test(change, a_batch_does_not_wait_for_a_row_while_later_rows_may_be_locked) {
    struct test_cluster *test_cluster = test_cluster_with_rows();
    uint64_t hold_us = HOLD_US;
    uint16_t locked_shard = 0;
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST + 1, hold_row_5, &hold_us);
    test_cluster_run_for(test_cluster, 50000);
    test_cluster->drops_argument = &locked_shard;
    test_cluster->drops = lose_other_unlocks;
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, update_from_row_5, NULL);
    test_cluster_run_fibers(test_cluster, 10000000);
    test_cluster_close(test_cluster);
}
