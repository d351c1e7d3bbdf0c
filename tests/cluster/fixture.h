/* tests/cluster/fixture.h: a whole pool in one thread: controller, storage nodes, SQL daemons with
 * fibers.
 *
 * The machines are the real ones, the disk is fake_disk, the configuration store fake_store.
 * Messages are encoded and decoded, delivered in the order in which they were sent; time moves to
 * the next deadline when nothing else is left to do. So every test is deterministic.
 */
#ifndef TESTS_CLUSTER_FIXTURE_H
#define TESTS_CLUSTER_FIXTURE_H

#include "base/wait.h"
#include "cluster/cluster.h"
#include "meta/meta.h"
#include "storage/storage.h"
#include "tests/base/chunks.h"
#include "tests/meta/fake_store.h"
#include "tests/storage/fake_disk.h"

#define TEST_CLUSTER_NODES_MAX  8
#define TEST_CLUSTER_FIBERS_MAX 16
#define TEST_CLUSTER_MEMORY     (48u << 20)

enum test_cluster_kind { TEST_CLUSTER_META, TEST_CLUSTER_STORE, TEST_CLUSTER_SQL };

struct test_cluster_node {
    uint16_t node;
    enum test_cluster_kind kind;
    bool is_up;
    struct controller *controller;
    struct store *store;
    struct cluster *cluster;
    struct chunks chunks; /* its memory: a crash takes all back */
    uint8_t *memory;
    struct fake_disk *disk;
    struct arena arena; /* of its effects */
    struct effects effects;
    uint64_t deadline_us;
    uint32_t generation;
    uint32_t incarnation; /* as meta said; drivers know it from what passes by */
    uint8_t busy_percent; /* that it is told to be */
    const char *stopped;
};

struct test_cluster_message {
    struct test_cluster_message *next;
    uint16_t from, to;
    uint32_t from_generation, to_generation;
    size_t size;
    uint8_t frame[];
};

struct test_cluster_fiber {
    struct fiber fiber;
    struct waiter waiter;
    uint8_t *stack;
    void (*run)(struct test_cluster_fiber *fiber);
    struct test_cluster *test_cluster;
    struct cluster *cluster;
    void *argument;
    struct arena arena; /* the statement's */
    bool is_done;
};

struct test_cluster_options {
    uint32_t storage_nodes, replicas, shards_per_node, sql_nodes;
    enum durability durability;
    uint32_t row_bytes_max, part_bytes; /* of struct cluster_options */
    uint32_t dictionary_part_bytes;     /* of struct controller_options */
};

struct test_cluster {
    struct test_cluster_options options;
    struct chunks chunks;
    uint64_t now_us;
    struct test_cluster_node nodes[TEST_CLUSTER_NODES_MAX];
    uint32_t node_count;
    struct test_cluster_message *first, **last;
    struct fake_store store;
    struct wait_queue queue;
    struct test_cluster_fiber fibers[TEST_CLUSTER_FIBERS_MAX];
    uint32_t fiber_count;
    uint64_t nonce, message_count;
    /* Messages for which this is true are lost; NULL: none. */
    bool (*drops)(struct test_cluster *test_cluster, const struct message *message);
    void *drops_argument;
    uint32_t ddl_wait_s; /* of ALTERs: how long they wait for others; 0: without an end */
};

/* Opens and starts everything; runs until every SQL daemon is ready. */
struct test_cluster *test_cluster_open(const struct test_cluster_options *options);
void test_cluster_close(struct test_cluster *test_cluster);
struct test_cluster_node *test_cluster_node(struct test_cluster *test_cluster, uint16_t node);
/* Forgets the machine; its connections close. Disk and configuration store stay. */
void test_cluster_kill(struct test_cluster *test_cluster, uint16_t node);
void test_cluster_start(struct test_cluster *test_cluster, uint16_t node);
/* Their connection closes, what is on its way is lost, and it opens again: nobody has died. */
void test_cluster_reconnect(struct test_cluster *test_cluster, uint16_t one, uint16_t other);
/* A fiber on that SQL daemon; it runs with the pool. */
struct test_cluster_fiber *test_cluster_spawn(struct test_cluster *test_cluster, uint16_t sql_node,
                                              void (*run)(struct test_cluster_fiber *fiber),
                                              void *argument);
/* Until the fibers are done; CHECKs that this takes less than `limit_us` of the pool's time. */
void test_cluster_run_fibers(struct test_cluster *test_cluster, uint64_t limit_us);
/* Forgets the fibers that are not done: their daemon is about to be killed. */
void test_cluster_abandon_fibers(struct test_cluster *test_cluster);
/* Spawns, and runs it to its end. */
void test_cluster_call(struct test_cluster *test_cluster, uint16_t sql_node,
                       void (*run)(struct test_cluster_fiber *fiber), void *argument);
/* Until so many more messages were delivered. */
void test_cluster_run_messages(struct test_cluster *test_cluster, uint64_t count);
void test_cluster_run_for(struct test_cluster *test_cluster, uint64_t us);

#endif
