/* test_number_limits.c: the ends of the counters that number statements and requests. Each test
 * moves a counter close to its end, because counting there would take hours. */
#include <criterion/criterion.h>

#include "cluster/cluster_private.h"
#include "cluster/txn.h"
#include "tests/cluster/realm_tables.h"

#define NUMBERS_LEFT 20

static void create_table(struct realm_fiber *fiber) {
    CHECK(realm_create_table(fiber, "t", REALM_PLAIN) == STATUS_OK);
}

static void run_with_table(void (*run)(struct realm_fiber *fiber)) {
    const struct realm_options one_shard = {
        .storage_nodes = 1, .replicas = 1, .shards_per_node = 1, .sql_nodes = 1};
    struct realm *realm = realm_open(&one_shard);
    realm_call(realm, NODE_SQL_FIRST, create_table, NULL);
    realm_call(realm, NODE_SQL_FIRST, run, NULL);
    realm_close(realm);
}

/* Returns a transaction that has inserted row 0. */
static struct txn *begin_with_row(struct realm_fiber *fiber) {
    struct txn *txn = realm_begin(fiber, TXN_EXPLICIT);
    CHECK(realm_insert(fiber, txn, realm_table(fiber->cluster, "t"), 0, 1) == STATUS_OK);
    return txn;
}

/* The transaction has ended by itself, and has left neither row 0 nor its lock. */
static void expect_rolled_back(struct realm_fiber *fiber, struct txn *txn) {
    CHECK(txn_is_over(txn));
    CHECK(realm_insert_now(fiber, realm_table(fiber->cluster, "t"), 0, 2) == STATUS_OK);
    CHECK(realm_commit(txn) == STATUS_ABORTED);
}

static void use_up_statement_numbers(struct realm_fiber *fiber) {
    const struct table *table = realm_table(fiber->cluster, "t");
    struct txn *txn = begin_with_row(fiber);
    txn->statement = UINT32_MAX - NUMBERS_LEFT;
    enum status status = STATUS_OK;
    int64_t id = 1;
    for (; id <= NUMBERS_LEFT && status == STATUS_OK; id++)
        status = realm_insert(fiber, txn, table, id, 1);
    CHECK(status == STATUS_ABORTED && id > NUMBERS_LEFT / 2);
    expect_rolled_back(fiber, txn);
}

Test(number_limits, a_transaction_without_statement_numbers_is_rolled_back) {
    run_with_table(use_up_statement_numbers);
}

/* The shard has not counted along and would refuse the request too, so the request must not be
 * sent at all. */
static void write_without_request_number(struct realm_fiber *fiber) {
    struct txn *txn = begin_with_row(fiber);
    struct txn_shard *entry = &txn->shards[0];
    entry->request_count = UINT32_MAX;
    CHECK(txn_shard_touch(txn, entry->shard, &entry) == STATUS_ABORTED);
    expect_rolled_back(fiber, txn);
}

static void undo_without_request_number(struct realm_fiber *fiber) {
    struct txn *txn = begin_with_row(fiber);
    txn->shards[0].request_count = UINT32_MAX;
    CHECK(txn_fail_statement(txn) == STATUS_ABORTED);
    expect_rolled_back(fiber, txn);
}

static void unlock_without_request_number(struct realm_fiber *fiber) {
    struct txn *txn = begin_with_row(fiber);
    txn->shards[0].request_count = UINT32_MAX;
    txn_unlock_rows(txn, txn->shards[0].shard, 0, SLICE_EMPTY);
    expect_rolled_back(fiber, txn);
}

Test(number_limits, a_transaction_without_request_numbers_is_rolled_back) {
    run_with_table(write_without_request_number);
    run_with_table(undo_without_request_number);
    run_with_table(unlock_without_request_number);
}

/* Id 0 would mean that the request wants no answer. */
static void wrap_request_ids(struct realm_fiber *fiber) {
    struct cluster *cluster = fiber->cluster;
    struct ask ask = {.waiter = &fiber->waiter};
    cluster->asks.sequence = UINT64_MAX;
    struct message *message = ask_shard(cluster, &ask, MESSAGE_ROLL_BACK, SHARD_SYSTEM);
    message->roll_back = (struct roll_back){cluster_incarnation(cluster), 1, 1, 1};
    CHECK(ask.id >= cluster->asks.slot_count); /* with any slot, the id would not be 0 */
    CHECK(ask_wait(cluster, &ask) == STATUS_OK);
    CHECK(realm_commit(begin_with_row(fiber)) == STATUS_OK);
}

Test(number_limits, request_ids_wrap_around_and_skip_zero) { run_with_table(wrap_request_ids); }
