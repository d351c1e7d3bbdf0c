/* tests/unit/cluster/fixture.h: a test cluster of a controller, storage daemons and SQL daemons.
 *
 * The real state machines run in one thread, with fake_disk as the disk and fake_store as the
 * configuration store. Messages are encoded, decoded, and delivered in the order in which they were
 * sent. Time jumps to the next deadline when nothing else is left to do. Every test is therefore
 * deterministic. Set TEST_CLUSTER_TRACE in the environment to print every message.
 */
#ifndef TESTS_UNIT_CLUSTER_FIXTURE_H
#define TESTS_UNIT_CLUSTER_FIXTURE_H

#include "base/wait.h"
#include "cluster/pins.h"
#include "cluster/txn_options.h"
#include "meta/meta.h"
#include "storage/storage.h"
#include "tests/unit/base/chunks.h"
#include "tests/unit/meta/fake_store.h"
#include "tests/unit/storage/fake_disk.h"

#define TEST_CLUSTER_NODES_MAX  8
#define TEST_CLUSTER_FIBERS_MAX 48
#define TEST_CLUSTER_MEMORY     (48u << 20)

enum test_cluster_kind { TEST_CLUSTER_META, TEST_CLUSTER_STORE, TEST_CLUSTER_SQL };

struct test_cluster_node {
    uint16_t node;
    enum test_cluster_kind kind;
    bool is_up;
    struct controller *controller;
    struct store *store;
    struct cluster *cluster;
    /* The node's memory source, which also detects leaks when the node is killed. */
    struct chunks chunks;
    uint8_t *memory;
    struct fake_disk *disk;
    struct arena arena; /* Holds the node's effects. */
    struct effects effects;
    uint64_t deadline_us;
    uint32_t generation;
    /* The registration number (incarnation) that the controller gave the node, as read from the
     * REGISTERED message. */
    uint32_t incarnation;
    /* The load that the node's events report. A test sets it to simulate an overload. */
    uint8_t busy_percent;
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
    struct arena arena; /* Serves as the statement's arena. */
    struct schema_pins pins;
    bool is_done;
};

struct test_cluster_options {
    uint32_t storage_nodes, replicas, shards_per_node, sql_nodes;
    enum durability durability;
    uint32_t row_bytes_max, part_bytes, batch_rows; /* Passed on to struct cluster_options. */
    uint32_t prompt_commit_count;                   /* The same. */
    uint32_t dictionary_part_bytes;                 /* Passed on to struct controller_options. */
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
    /* If this is not NULL, it is called for every message, and the message is lost if it returns
     * true. */
    bool (*drops)(struct test_cluster *test_cluster, const struct message *message);
    void *drops_argument;
    uint32_t ddl_wait_s; /* How long ALTER TABLE waits for other transactions. 0 means no limit. */
};

/* Starts all nodes, and runs the cluster until every SQL daemon is ready. */
struct test_cluster *test_cluster_open(const struct test_cluster_options *options);
void test_cluster_close(struct test_cluster *test_cluster);
struct test_cluster_node *test_cluster_node(struct test_cluster *test_cluster, uint16_t node);
/* Crashes a node and closes its connections. Its disk and the configuration store survive. */
void test_cluster_kill(struct test_cluster *test_cluster, uint16_t node);
void test_cluster_start(struct test_cluster *test_cluster, uint16_t node);
/* Starts a further storage daemon, which begins as a spare. */
void test_cluster_add_store(struct test_cluster *test_cluster, uint16_t node);
/* Closes and reopens the connection between two live nodes, and loses the messages in flight. */
void test_cluster_reconnect(struct test_cluster *test_cluster, uint16_t one, uint16_t other);
/* Sends a message as if its from_node had sent it. */
void test_cluster_post(struct test_cluster *test_cluster, const struct message *message);
/* Returns the fragment of a table on the system shard's primary, or NULL if there is none. */
const struct fragment *test_cluster_system_fragment(struct test_cluster *test_cluster,
                                                    uint32_t table_id);
/* Returns how many keys of the stored dictionary (meta/state/state.h) begin with `prefix`. */
uint32_t test_cluster_dictionary_count(struct test_cluster *test_cluster, const char *prefix);
/* Starts `run` as a fiber on that SQL daemon. It executes while the cluster is being run. */
struct test_cluster_fiber *test_cluster_spawn(struct test_cluster *test_cluster, uint16_t sql_node,
                                              void (*run)(struct test_cluster_fiber *fiber),
                                              void *argument);
/* Runs the cluster until all fibers have finished. Fails the test if that takes more than
 * `limit_us` of simulated time. */
void test_cluster_run_fibers(struct test_cluster *test_cluster, uint64_t limit_us);
/* Discards the unfinished fibers. Call it before killing their SQL daemon. */
void test_cluster_abandon_fibers(struct test_cluster *test_cluster);
/* Starts `run` as a fiber, and runs the cluster until all fibers have finished. */
void test_cluster_call(struct test_cluster *test_cluster, uint16_t sql_node,
                       void (*run)(struct test_cluster_fiber *fiber), void *argument);
/* Runs the cluster until `count` more messages have been delivered. */
void test_cluster_run_messages(struct test_cluster *test_cluster, uint64_t count);
void test_cluster_run_for(struct test_cluster *test_cluster, uint64_t us);

#endif
