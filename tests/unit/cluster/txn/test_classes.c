/* test_classes.c: the class of a batch of writes, and its division beside clients (WRITE-16). */
#include <criterion/criterion.h>

#include "cluster/transaction.h"
#include "cluster/txn/txn.h"
#include "cluster/write.h"
#include "tests/unit/cluster/fixture_tables.h"

enum { FLOW = 9, MANY = 8000 };

struct trial {
    uint32_t row_count;
    bool is_contended, has_duplicates;
    enum status status;
    struct txn_error error;
    uint32_t stored_count, ops_max, in_flight, in_flight_max, request_count;
    uint8_t scheduling;
};

static bool watch(struct test_cluster *test_cluster, const struct message *message) {
    struct trial *trial = test_cluster->drops_argument;
    trial->in_flight -= message->header.kind == MESSAGE_WRITTEN;
    if (message->header.kind != MESSAGE_WRITE) return false;
    trial->request_count++;
    trial->in_flight++;
    trial->in_flight_max = MAX(trial->in_flight_max, trial->in_flight);
    trial->ops_max = MAX(trial->ops_max, message->write.op_count);
    trial->scheduling = message->header.scheduling;
    return false;
}

static void insert_rows(struct test_cluster_fiber *fiber) {
    struct trial *trial = fiber->argument;
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_UNIQUE) == STATUS_OK);
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct row_write *writes = arena_array(&fiber->arena, struct row_write, trial->row_count);
    for (uint32_t i = 0; i < trial->row_count; i++)
        writes[i] = (struct row_write){.row = test_cluster_row(fiber, table, i, i)};
    if (trial->has_duplicates) {
        writes[700].row = test_cluster_row(fiber, table, 700, 3);
        writes[701].row = test_cluster_row(fiber, table, 4, 701);
    }
    fiber->test_cluster->drops = watch;
    fiber->test_cluster->drops_argument = trial;
    if (trial->is_contended) scheduler_note_client(&fiber->waiter.queue->scheduler);
    waiter_set_role(&fiber->waiter, WAITER_CLIENT, FLOW);
    struct txn *txn = txn_open(fiber->cluster, &fiber->waiter,
                               &(struct txn_options){.kind = TXN_EXPLICIT, .is_of_client = true});
    txn_begin_statement(txn);
    const struct write_spec spec = {.table = table, .writes = writes, .count = trial->row_count};
    trial->status = txn_write(txn, &spec, &fiber->arena);
    trial->error = *txn_error(txn);
    struct test_cluster_rows *rows = arena_new(&fiber->arena, struct test_cluster_rows);
    CHECK(test_cluster_scan(fiber, txn, table, 0, rows) == STATUS_OK);
    trial->stored_count = rows->count;
    CHECK(test_cluster_commit(txn) == STATUS_OK);
}

static struct trial run(struct trial trial) {
    struct test_cluster *test_cluster = test_cluster_open(&(struct test_cluster_options){
        .storage_nodes = 1, .replicas = 1, .shards_per_node = 2, .sql_nodes = 1});
    test_cluster_call(test_cluster, NODE_SQL_FIRST, insert_rows, &trial);
    test_cluster_close(test_cluster);
    return trial;
}

Test(classes, a_short_batch_is_interactive_and_stays_whole) {
    const struct trial trial = run((struct trial){.row_count = 200, .is_contended = true});
    cr_assert_eq(trial.scheduling, SCHEDULING_INTERACTIVE);
    cr_assert_eq(trial.request_count, 4);
}

Test(classes, a_large_batch_is_long_and_is_sent_at_once_without_clients) {
    const struct trial trial = run((struct trial){.row_count = MANY});
    cr_assert_eq(trial.scheduling, SCHEDULING_LONG + FLOW);
    cr_assert_eq(trial.ops_max, 1000);
    cr_assert_eq(trial.in_flight_max, trial.request_count);
}

Test(classes, beside_clients_it_has_small_requests_and_a_window) {
    const struct trial trial = run((struct trial){.row_count = MANY, .is_contended = true});
    cr_assert_eq(trial.stored_count, MANY);
    cr_assert_eq(trial.ops_max, SMALL_REQUEST_OPS);
    cr_assert_gt(trial.in_flight_max, 16);
    cr_assert_lt(trial.in_flight_max, trial.request_count / 2);
}

Test(classes, the_error_does_not_depend_on_the_division) {
    for (int i = 0; i < 2; i++) {
        const struct trial trial =
            run((struct trial){.row_count = MANY, .is_contended = i == 1, .has_duplicates = true});
        cr_assert_eq(trial.status, STATUS_DUPLICATE);
        cr_assert_eq(trial.error.op, 700);
        cr_assert_eq(trial.error.index, 1);
        cr_assert_eq(trial.stored_count, 0);
    }
}
