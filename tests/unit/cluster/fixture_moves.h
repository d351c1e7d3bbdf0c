/* tests/unit/cluster/fixture_moves.h: moves of buckets in a test cluster with two SQL daemons.
 *
 * The first SQL daemon runs the statements under test. The second only observes the configuration,
 * so that a test can tell when a move has ended even if it keeps that from the first.
 */
#ifndef TESTS_UNIT_CLUSTER_FIXTURE_MOVES_H
#define TESTS_UNIT_CLUSTER_FIXTURE_MOVES_H

#include "cluster/read.h"
#include "cluster/table.h"
#include "cluster/transaction.h"
#include "tests/unit/cluster/fixture_tables.h"
#include "wire/bucket_set.h"

/* Controls and counts the messages of a test cluster that concern moves. */
struct test_moves {
    bool hides_configuration; /* The first SQL daemon gets no configuration. */
    bool delays_rows;         /* The messages between the source and the target are lost. */
    uint32_t refusal_count;   /* The replies with OLD_MAP. */
    uint32_t prepare_count, commit_count, snapshot_count; /* The requests of these kinds. */
};
/* Makes `moves` the test cluster's filter of messages. */
void test_moves_watch(struct test_moves *moves, struct test_cluster *test_cluster);
struct test_moves *test_moves_of(const struct test_cluster_fiber *fiber);

void test_moves_sleep(struct test_cluster_fiber *fiber, uint64_t us);
/* Asks the controller to give the buckets to the shard `target`, and returns at once. */
void test_moves_order(struct test_cluster_fiber *fiber, const struct bucket_set *buckets,
                      uint16_t target);
/* Waits until the configuration gives all the buckets to `target`. */
void test_moves_await(struct test_cluster_fiber *fiber, const struct bucket_set *buckets,
                      uint16_t target);
/* Orders a move, and waits for its end. */
void test_moves_run(struct test_cluster_fiber *fiber, const struct bucket_set *buckets,
                    uint16_t target);
/* Makes the storage daemon of a shard without backups leave, and waits until the shard has retired.
 */
void test_moves_retire(struct test_cluster_fiber *fiber, uint16_t shard);
/* Returns every `step`-th bucket from `first` on. */
struct bucket_set test_moves_every(uint32_t first, uint32_t step);
/* Returns the buckets of the rows with the ids from `first` to `end` - 1. */
struct bucket_set test_moves_buckets_of(struct test_cluster_fiber *fiber, const struct table *table,
                                        int64_t first, int64_t end);

#endif
