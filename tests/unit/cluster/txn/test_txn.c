/* test_txn.c: transactions across several shards and nodes. */
#include <criterion/criterion.h>

#include "cluster/read.h"
#include "cluster/transaction.h"
#include "cluster/write.h"
#include "tests/unit/cluster/fixture_tables.h"

/* Four shards on two storage daemons, without backups. */
static const struct test_cluster_options wide = {
    .storage_nodes = 2, .replicas = 1, .shards_per_node = 2, .sql_nodes = 2};
/* Two storage daemons that hold replicas of the same shards. */
static const struct test_cluster_options twin = {
    .storage_nodes = 2, .replicas = 2, .shards_per_node = 1, .sql_nodes = 2};

static void create_plain(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_OK);
}
static void create_unique(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_UNIQUE) == STATUS_OK);
}

static void many_rows(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    for (int64_t i = 0; i < 500; i++)
        CHECK(test_cluster_insert(fiber, txn, table, i, 1000 - i) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    int64_t value;
    for (int64_t i = 0; i < 500; i += 50) {
        CHECK(test_cluster_get_now(fiber, table, i, &value) == STATUS_OK);
        CHECK(value == 1000 - i);
    }
}

static void scan_both(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    static struct test_cluster_rows rows;
    for (uint32_t index = 0; index < 2; index++) {
        struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
        CHECK(test_cluster_scan(fiber, txn, table, index, &rows) == STATUS_OK);
        CHECK(test_cluster_commit(txn) == STATUS_OK);
        CHECK(rows.count == 500);
        for (int64_t i = 0; i < 500; i++) CHECK(rows.ids[i] == (index == 0 ? i : 499 - i));
    }
}

Test(txn, a_commit_over_four_shards_is_seen_whole_and_scans_merge_in_index_order) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, many_rows, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, scan_both, NULL);
    test_cluster_close(test_cluster);
}

static void rows_as_usual(struct test_cluster_fiber *fiber, uint32_t limit,
                          struct test_cluster_rows *rows) {
    struct scan_spec how = {.table = test_cluster_table(fiber->cluster, "t"),
                            .order = SCAN_USUAL_ORDER,
                            .row_limit = limit};
    struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
    CHECK(test_cluster_scan_as(fiber, txn, &how, rows) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static void scan_few(struct test_cluster_fiber *fiber) {
    static struct test_cluster_rows rows;
    rows_as_usual(fiber, 0, &rows);
    CHECK(rows.count == 500);
    for (int64_t i = 0; i < 500; i++) CHECK(rows.ids[i] == i);
}

static void add_more_rows(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    for (int64_t i = 500; i < 16000; i++)
        CHECK(test_cluster_insert(fiber, txn, table, i, 1000 - i) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static void scan_many(struct test_cluster_fiber *fiber) {
    static struct test_cluster_rows rows;
    static bool is_there[16000];
    rows_as_usual(fiber, 0, &rows);
    CHECK(rows.count == 16000);
    for (uint32_t i = 0; i < rows.count; i++) {
        CHECK(rows.values[i] == 1000 - rows.ids[i] && !is_there[rows.ids[i]]);
        is_there[rows.ids[i]] = true;
    }
    rows_as_usual(fiber, 9, &rows);
    CHECK(rows.count == 9);
    for (int64_t i = 0; i < 9; i++) CHECK(rows.ids[i] == i);
}

Test(txn, unordered_rows_arrive_in_key_order_if_each_shard_replies_once) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, many_rows, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, scan_few, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, add_more_rows, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, scan_many, NULL);
    test_cluster_close(test_cluster);
}

static bool drops_the_first_completes(struct test_cluster *test_cluster,
                                      const struct message *message) {
    uint32_t *left = test_cluster->drops_argument;
    if (message->header.kind != MESSAGE_COMPLETE || *left == 0) return false;
    (*left)--;
    return true;
}

static void scan_behind_a_commit(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    for (int64_t i = 250; i < 270; i++)
        CHECK(test_cluster_update(fiber, txn, table, i, 0) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    scan_few(fiber);
}

Test(txn, unordered_rows_arrive_in_key_order_right_after_a_commit) {
    uint32_t lost = 4;
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, many_rows, NULL);
    test_cluster->drops = drops_the_first_completes;
    test_cluster->drops_argument = &lost;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, scan_behind_a_commit, NULL);
    cr_assert_eq(lost, 0);
    test_cluster_close(test_cluster);
}

static void unique_facts(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    int64_t value;
    for (int64_t i = 0; i < 20; i++)
        CHECK(test_cluster_insert_now(fiber, table, i, 100 + i) == STATUS_OK);
    CHECK(test_cluster_insert_now(fiber, table, 50, 105) == STATUS_DUPLICATE);
    CHECK(test_cluster_get_now(fiber, table, 50, &value) == STATUS_NOT_FOUND);
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    CHECK(test_cluster_update(fiber, txn, table, 5, 500) == STATUS_OK);
    CHECK(test_cluster_update(fiber, txn, table, 6, 107) == STATUS_DUPLICATE);
    CHECK(test_cluster_insert(fiber, txn, table, 50, 105) == STATUS_OK);
    CHECK(test_cluster_delete(fiber, txn, table, 7) == STATUS_OK);
    CHECK(test_cluster_update(fiber, txn, table, 6, 107) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    CHECK(test_cluster_get_now(fiber, table, 6, &value) == STATUS_OK);
    CHECK(value == 107);
    CHECK(test_cluster_insert_now(fiber, table, 51, 106) == STATUS_OK);
}

Test(txn, a_unique_index_holds_over_shards) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_unique, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, unique_facts, NULL);
    test_cluster_close(test_cluster);
}

struct transfers {
    uint32_t done, aborted;
    int64_t first;
};

static void set_up_accounts(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    for (int64_t i = 0; i < 10; i++)
        CHECK(test_cluster_insert_now(fiber, table, i, 100) == STATUS_OK);
}

static void transfer(struct test_cluster_fiber *fiber) {
    struct transfers *transfers = fiber->argument;
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    for (int64_t round = 0; round < 40; round++) {
        int64_t from = (transfers->first + round) % 10, to = (from + 1 + round % 9) % 10;
        struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
        int64_t a, b;
        uint64_t floor;
        enum status status = test_cluster_lock(fiber, txn, table, from, &a);
        if (status == STATUS_OK) status = test_cluster_lock(fiber, txn, table, to, &b);
        if (status == STATUS_OK) status = test_cluster_update(fiber, txn, table, from, a - 1);
        if (status == STATUS_OK) status = test_cluster_update(fiber, txn, table, to, b + 1);
        if (status == STATUS_OK)
            status = test_cluster_commit(txn);
        else
            txn_rollback(txn, &floor);
        CHECK(status == STATUS_OK || status == STATUS_DEADLOCK || status == STATUS_ABORTED ||
              status == STATUS_UNKNOWN_OUTCOME);
        if (status == STATUS_OK)
            transfers->done++;
        else
            transfers->aborted++;
    }
}

static void sum_accounts(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    static struct test_cluster_rows rows;
    struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
    CHECK(test_cluster_scan(fiber, txn, table, 0, &rows) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    int64_t sum = 0;
    for (uint32_t i = 0; i < rows.count; i++) sum += rows.values[i];
    CHECK(rows.count == 10);
    CHECK(sum == 1000);
}

Test(txn, concurrent_transfers_keep_the_sum_and_deadlocks_end) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    struct transfers transfers[4] = {{.first = 0}, {.first = 3}, {.first = 5}, {.first = 8}};
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, set_up_accounts, NULL);
    for (uint32_t i = 0; i < 4; i++)
        test_cluster_spawn(test_cluster, (uint16_t)(NODE_SQL_FIRST + i % 2), transfer,
                           &transfers[i]);
    test_cluster_run_fibers(test_cluster, 120000000);
    test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, sum_accounts, NULL);
    for (uint32_t i = 0; i < 4; i++) cr_assert_gt(transfers[i].done, 10);
    test_cluster_close(test_cluster);
}

/* Kills `victim` during the transfers and lets it restart and catch up. Then it kills the other
 * storage daemon. */
static void fail_over_at(uint64_t messages, uint16_t victim) {
    struct test_cluster *test_cluster = test_cluster_open(&twin);
    struct transfers transfers[2] = {{.first = 0}, {.first = 5}};
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, set_up_accounts, NULL);
    for (uint32_t i = 0; i < 2; i++)
        test_cluster_spawn(test_cluster, (uint16_t)(NODE_SQL_FIRST + i), transfer, &transfers[i]);
    test_cluster_run_messages(test_cluster, messages);
    test_cluster_kill(test_cluster, victim);
    test_cluster_run_fibers(test_cluster, 120000000);
    test_cluster_call(test_cluster, NODE_SQL_FIRST + 1, sum_accounts, NULL);
    cr_assert_gt(transfers[0].done + transfers[1].done, 40);
    test_cluster_start(test_cluster, victim);
    test_cluster_run_for(test_cluster, 10000000);
    test_cluster_kill(test_cluster, (uint16_t)(2 * NODE_STORAGE_FIRST + 1 - victim));
    test_cluster_call(test_cluster, NODE_SQL_FIRST, sum_accounts, NULL);
    test_cluster_close(test_cluster);
}

Test(txn, a_failover_loses_nothing_that_was_acknowledged) {
    for (uint64_t messages = 100; messages < 800; messages += 97)
        fail_over_at(messages, (uint16_t)(NODE_STORAGE_FIRST + messages % 2));
}

static void hold_a_lock(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    int64_t value;
    CHECK(test_cluster_lock(fiber, txn, table, 1, &value) == STATUS_OK);
    fiber->waiter.deadline_us = fiber->waiter.now_us + 400000;
    CHECK(waiter_wait(&fiber->waiter, WAIT_DEADLINE) == WAIT_WOKEN);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    fiber->waiter.deadline_us = UINT64_MAX;
}

static void be_killed_in_a_lock_wait(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    int64_t value;
    CHECK(test_cluster_insert(fiber, txn, table, 50, 500) == STATUS_OK);
    CHECK(test_cluster_update(fiber, txn, table, 1, 111) == STATUS_CANCELLED);
    waiter_clear_cancel(&fiber->waiter);
    CHECK(!txn_is_over(txn));
    CHECK(test_cluster_get(fiber, txn, table, 50, &value) == STATUS_OK);
    CHECK(test_cluster_insert(fiber, txn, table, 51, 510) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
    uint64_t floor;
    CHECK(test_cluster_insert(fiber, txn, table, 1, 1) == STATUS_CANCELLED);
    txn_rollback(txn, &floor);
    waiter_clear_cancel(&fiber->waiter);
    CHECK(test_cluster_get_now(fiber, table, 51, &value) == STATUS_OK);
}

/* The test cancels the fiber in the same way as KILL QUERY. */
Test(txn, a_statement_killed_in_a_lock_wait_leaves_its_transaction_whole) {
    static const struct test_cluster_options *all[] = {&wide, &twin};
    for (uint32_t i = 0; i < ARRAY_COUNT(all); i++) {
        struct test_cluster *test_cluster = test_cluster_open(all[i]);
        test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
        test_cluster_call(test_cluster, NODE_SQL_FIRST, set_up_accounts, NULL);
        test_cluster_spawn(test_cluster, NODE_SQL_FIRST, hold_a_lock, NULL);
        test_cluster_run_for(test_cluster, 50000);
        struct test_cluster_fiber *victim =
            test_cluster_spawn(test_cluster, NODE_SQL_FIRST, be_killed_in_a_lock_wait, NULL);
        test_cluster_run_for(test_cluster, 50000);
        waiter_cancel(&victim->waiter, CANCEL_QUERY);
        test_cluster_run_for(test_cluster, 50000);
        waiter_cancel(&victim->waiter, CANCEL_QUERY);
        test_cluster_run_fibers(test_cluster, 10000000);
        test_cluster_close(test_cluster);
    }
}

struct many_inserts {
    int64_t next;
    uint32_t done;
};

/* Inserts batches of eight new rows, which span both shards. */
static void insert_many(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct many_inserts *inserts = fiber->argument;
    for (uint32_t round = 0; round < 40; round++) {
        struct row_write writes[8];
        for (uint32_t i = 0; i < 8; i++)
            writes[i] = (struct row_write){
                .kind = ROW_INSERT, .row = test_cluster_row(fiber, table, inserts->next++, 1)};
        struct write_spec spec = {.table = table,
                                  .writes = writes,
                                  .count = ARRAY_COUNT(writes),
                                  .extent = WRITE_WHOLE_STATEMENT};
        struct txn *txn = test_cluster_begin(fiber, TXN_AUTOCOMMIT);
        uint64_t floor;
        txn_begin_statement(txn);
        enum status status = txn_write(txn, &spec, &fiber->arena);
        CHECK(status != STATUS_DUPLICATE);
        if (status != STATUS_OK)
            txn_rollback(txn, &floor);
        else if (test_cluster_commit(txn) == STATUS_OK)
            inserts->done++;
        arena_reset(&fiber->arena);
    }
}

/* One shard accepts its rows while the other refuses. The accepted rows must be undone before the
 * retry, which would otherwise find them as duplicates. */
Test(txn, a_write_interrupted_by_a_failover_does_not_conflict_with_itself) {
    for (uint64_t messages = 30; messages < 330; messages += 7) {
        struct test_cluster *test_cluster = test_cluster_open(&twin);
        struct many_inserts inserts = {.next = 1};
        test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
        test_cluster_spawn(test_cluster, NODE_SQL_FIRST, insert_many, &inserts);
        test_cluster_run_messages(test_cluster, messages);
        test_cluster_kill(test_cluster, (uint16_t)(NODE_STORAGE_FIRST + messages % 2));
        test_cluster_run_fibers(test_cluster, 120000000);
        cr_assert_gt(inserts.done, 30);
        test_cluster_close(test_cluster);
    }
}

/* ---- locks that are released while the shard is otherwise idle ---- */

static void hold_until_closed(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    uint64_t floor;
    int64_t value;
    CHECK(test_cluster_lock(fiber, txn, table, 1, &value) == STATUS_OK);
    fiber->waiter.deadline_us = fiber->waiter.now_us + 5000000;
    CHECK(waiter_wait(&fiber->waiter, WAIT_DEADLINE) == WAIT_WOKEN);
    fiber->waiter.deadline_us = UINT64_MAX;
    txn_rollback(txn, &floor);
}

static void wait_for_row(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    txn_set_lock_wait(txn, 4000);
    CHECK(test_cluster_update(fiber, txn, table, 1, 7) == STATUS_OK);
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

/* The shard must release the locks without help from the controller and without any further request
 * (X10). */
Test(txn, locks_of_a_closed_connection_pass_to_waiters_at_once) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, set_up_accounts, NULL);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST + 1, hold_until_closed, NULL);
    test_cluster_run_for(test_cluster, 100000);
    struct test_cluster_fiber *row =
        test_cluster_spawn(test_cluster, NODE_SQL_FIRST, wait_for_row, NULL);
    test_cluster_run_for(test_cluster, 100000);
    test_cluster_kill(test_cluster, NODE_META_FIRST);
    cr_assert(!row->is_done);
    for (uint16_t i = 0; i < wide.storage_nodes; i++)
        test_cluster_reconnect(test_cluster, NODE_SQL_FIRST + 1,
                               (uint16_t)(NODE_STORAGE_FIRST + i));
    test_cluster_run_for(test_cluster, 100000);
    cr_assert(row->is_done);
    test_cluster_run_fibers(test_cluster, 10000000);
    test_cluster_close(test_cluster);
}

struct row_reader {
    enum lock_mode mode;
    uint32_t lock_wait_ms, hold_ms;
    enum status expected;
    bool is_there;
};

static void lock_as_told(struct test_cluster_fiber *fiber) {
    struct row_reader *reader = fiber->argument;
    struct txn_options options = {.isolation = ISOLATION_SERIALIZABLE,
                                  .lock_wait_ms = reader->lock_wait_ms};
    struct txn *txn = txn_open(fiber->cluster, &fiber->waiter, &options);
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    uint64_t floor;
    int64_t value;
    enum status status = reader->mode == LOCK_SHARED
                             ? test_cluster_get(fiber, txn, table, 1, &value)
                             : test_cluster_lock(fiber, txn, table, 1, &value);
    CHECK(status == reader->expected);
    reader->is_there = true;
    fiber->waiter.deadline_us = fiber->waiter.now_us + reader->hold_ms * 1000;
    CHECK(waiter_wait(&fiber->waiter, WAIT_DEADLINE) == WAIT_WOKEN);
    fiber->waiter.deadline_us = UINT64_MAX;
    txn_rollback(txn, &floor);
}

Test(txn, a_waiter_that_times_out_unblocks_later_waiters) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    struct row_reader readers[] = {{LOCK_SHARED, 1000, 5000, STATUS_OK, false},
                                   {LOCK_EXCLUSIVE, 300, 1, STATUS_LOCK_TIMEOUT, false},
                                   {LOCK_SHARED, 4000, 1, STATUS_OK, false}};
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, set_up_accounts, NULL);
    for (uint32_t i = 0; i < ARRAY_COUNT(readers); i++) {
        test_cluster_spawn(test_cluster, NODE_SQL_FIRST, lock_as_told, &readers[i]);
        test_cluster_run_for(test_cluster, 20000);
    }
    cr_assert(readers[0].is_there && !readers[1].is_there && !readers[2].is_there);
    test_cluster_run_for(test_cluster, 400000);
    cr_assert(readers[1].is_there);
    cr_assert(readers[2].is_there);
    test_cluster_run_fibers(test_cluster, 10000000);
    test_cluster_close(test_cluster);
}

/* A single shard. Its log records are limited to half a segment. */
static const struct test_cluster_options single = {
    .storage_nodes = 1, .replicas = 1, .shards_per_node = 1, .sql_nodes = 1};

static void write_much(struct test_cluster_fiber *fiber) {
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    enum { BATCH = 1000 };
    static struct row_write writes[BATCH];
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    for (int64_t first = 0; first < 20 * BATCH; first += BATCH) {
        for (uint32_t i = 0; i < BATCH; i++)
            writes[i] = (struct row_write){.kind = ROW_INSERT,
                                           .row = test_cluster_row(fiber, table, first + i, 1)};
        struct write_spec spec = {.table = table, .writes = writes, .count = BATCH};
        txn_begin_statement(txn);
        CHECK(txn_write(txn, &spec, &fiber->arena) == STATUS_OK);
        arena_reset(&fiber->arena);
    }
    CHECK(test_cluster_commit(txn) == STATUS_OK);
    int64_t value;
    CHECK(test_cluster_get_now(fiber, table, 7, &value) == STATUS_OK && value == 1);
    CHECK(test_cluster_get_now(fiber, table, 20 * BATCH - 1, &value) == STATUS_OK && value == 1);
}

Test(txn, a_transaction_larger_than_a_record_commits) {
    struct test_cluster *test_cluster = test_cluster_open(&single);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
    test_cluster_call(test_cluster, NODE_SQL_FIRST, write_much, NULL);
    test_cluster_close(test_cluster);
}

struct rollback_watch {
    bool loses_aborts;
    uint32_t abort_count, done_count;
};

static bool watch_rollback(struct test_cluster *test_cluster, const struct message *message) {
    struct rollback_watch *watch = test_cluster->drops_argument;
    watch->abort_count += message->header.kind == MESSAGE_ABORT;
    watch->done_count += message->header.kind == MESSAGE_DONE && watch->abort_count > 0;
    return watch->loses_aborts && message->header.kind == MESSAGE_ABORT;
}

static void roll_back_and_wait(struct test_cluster_fiber *fiber) {
    const struct rollback_watch *watch = fiber->argument;
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    for (int64_t id = 0; id < 50; id++)
        CHECK(test_cluster_insert(fiber, txn, table, id, id) == STATUS_OK);
    uint64_t floor, from_us = fiber->waiter.now_us;
    txn_abort_and_wait(txn);
    CHECK(watch->abort_count >= 4);
    CHECK(watch->loses_aborts || watch->done_count == watch->abort_count);
    CHECK(fiber->waiter.now_us - from_us < 2000000);
    txn_rollback(txn, &floor);
}

Test(txn, a_rollback_waits_for_its_shards_but_not_forever) {
    for (int loses_aborts = 0; loses_aborts < 2; loses_aborts++) {
        struct rollback_watch watch = {.loses_aborts = loses_aborts};
        struct test_cluster *test_cluster = test_cluster_open(&wide);
        test_cluster_call(test_cluster, NODE_SQL_FIRST, create_plain, NULL);
        test_cluster->drops = watch_rollback;
        test_cluster->drops_argument = &watch;
        test_cluster_call(test_cluster, NODE_SQL_FIRST, roll_back_and_wait, &watch);
        test_cluster_close(test_cluster);
    }
}
