/* tests/unit/storage/shard_world.h: a small deterministic cluster for unit tests of storage/. It
 * has real stores on fake disks and a minimal controller, and the test plays one SQL daemon.
 *
 * Messages are delivered in the order of sending, unless the test drops them or pauses a node.
 * Simulated time advances to the next deadline only when nothing else can happen.
 */
#ifndef TESTS_UNIT_STORAGE_SHARD_WORLD_H
#define TESTS_UNIT_STORAGE_SHARD_WORLD_H

#include "storage/node/store_private.h"
#include "storage/txn/participant.h"
#include "tests/unit/storage/fake_disk.h"
#include "wire/meta.h"
#include "wire/pack.h"

#define WORLD_NODES_MAX   4
#define WORLD_SHARDS_MAX  4
#define WORLD_NODE_FIRST  11
#define WORLD_META        1
#define WORLD_DAEMON      201
#define WORLD_INCARNATION 1000
#define WORLD_TABLE       77
#define WORLD_MEMORY      ((size_t)8 << 20)
#define WORLD_NOTE_MAX    20000

struct world_node {
    struct store *store; /* NULL while the node is down */
    struct fake_disk *disk;
    void *memory;
    size_t region_bytes; /* of `memory` */
    uint32_t incarnation;
    uint64_t deadline_us;
    uint64_t touched_max; /* the most allocations and frees of row memory in one step */
    const char *stopped;
    bool is_paused, is_registered;
    struct world_message *held, **held_last; /* the messages that wait while the node is paused */
};

struct world_message {
    struct world_message *next;
    struct arena arena;
    struct message *message;
};

struct shard_world {
    bool withholds_quanta; /* No store runs a job that waits in its scheduler. */
    struct chunk_source chunks;
    struct arena arena; /* lives as long as the test */
    struct random random;
    uint64_t now_us;
    uint32_t node_count, shard_count;
    struct world_node nodes[WORLD_NODES_MAX];
    struct world_message *first, **last;
    struct world_message *answers; /* the replies that the SQL daemon has received, newest first */
    uint64_t request_id;
    uint64_t delivered_count;
    /* The state of the minimal controller. */
    uint64_t revision;
    uint32_t next_incarnation;
    uint8_t format_level;
    struct configuration_shard shards[WORLD_SHARDS_MAX];
    enum durability durability;
    uint16_t shard_id_max;
    struct binlog_state binlog; /* The test plays its members too. */
    uint16_t dead_stream_node;  /* a member that the configuration lists as dead, or 0 */
    uint8_t replicas_wanted;    /* 0 stands for node_count */
    bool is_formed, daemon_is_ended, is_verbose;
    /* An optional filter that sees each message. It returns true to drop the message. */
    bool (*drops)(struct shard_world *world, const struct message *message);
    void *drops_argument;
    uint32_t log_segment_bytes;
    size_t memory_bytes, memory_spare_bytes,
        write_buffer_bytes;                        /* take effect at a node's next start */
    uint32_t table_count, transaction_count;       /* take effect at a node's next start */
    void (*adjust)(struct store_options *options); /* optional; runs at each start of a node */
    struct row_layout *row;
    struct key_layout *primary;
    uint64_t nonce;
    uint64_t fresh_txn_count; /* transaction numbers that world_fresh_txn has returned */
};

/* Makes the clusters that this test opens begin at the format level of 0.9.0, as in an upgrade.
 * Each test has its own process. */
void world_use_old_format(void);
/* Opens a cluster with the `sync` durability mode. */
struct shard_world *world_open(uint32_t node_count, uint32_t shard_count);
struct shard_world *world_open_durable(uint32_t node_count, uint32_t shard_count,
                                       enum durability durability);
/* Opens a cluster of one node with the given redo segment size. No checkpoint is due before a
 * segment is full. */
struct shard_world *world_open_logged(uint32_t shard_count, uint32_t log_segment_bytes);
void world_close(struct shard_world *world);
/* world_run runs until nothing is left to do at the current time. world_run_for also advances the
 * time by `us`. */
void world_run(struct shard_world *world);
void world_run_for(struct shard_world *world, uint64_t us);
/* Runs until `count` messages are delivered, or nothing happens for a second. */
void world_run_messages(struct shard_world *world, uint64_t count);

struct shard *world_shard(struct shard_world *world, uint32_t node_index, uint16_t shard);
/* Returns the index of the node that serves as the shard's primary, or -1. */
int world_primary(struct shard_world *world, uint16_t shard);
/* Kills the node's process and tells the controller. The node's disk survives. */
void world_kill(struct shard_world *world, uint32_t node_index);
void world_power_off(struct shard_world *world, uint32_t node_index);
/* Tells the other nodes that their connections to this node have reopened. */
void world_connect(struct shard_world *world, uint32_t node_index);
/* Suspends the node. Messages to it wait until world_resume. */
void world_pause(struct shard_world *world, uint32_t node_index);
void world_resume(struct shard_world *world, uint32_t node_index);
void world_start(struct shard_world *world, uint32_t node_index);

/* Sends the configuration to all nodes, after a test has changed it. */
void world_publish(struct shard_world *world);

/* Makes another in-sync replica the primary, although the old one is still alive. */
void world_depose(struct shard_world *world, uint16_t shard);

/* Creates a request from the SQL daemon to a shard's primary, with its header filled in. */
struct message *world_request(struct shard_world *world, enum message_kind kind, uint16_t shard);
/* Sends the request and runs the cluster. Returns the reply, or NULL if the request is still
 * waiting. */
const struct message *world_ask(struct shard_world *world, struct message *request);
void world_send(struct shard_world *world, struct message *request);
/* Returns the reply to the request, or NULL if none has arrived. */
const struct message *world_answer(struct shard_world *world, const struct message *request);

void world_create_table(struct shard_world *world);
/* Creates or drops a table in shard 1, with the definition that world_create_table uses. */
MUST_USE enum status world_change_schema(struct shard_world *world, enum schema_change change,
                                         uint32_t table_id, uint32_t version);
struct slice world_key(struct shard_world *world, uint32_t id);
struct slice world_row(struct shard_world *world, uint32_t id, int32_t k, uint32_t note_bytes);

/* One operation of a transaction. The caller numbers the requests of a transaction. If `txn` is 0,
 * the write is the first request of a new transaction, whose number is above all that tests use. */
struct world_write {
    uint16_t shard;
    uint64_t txn;
    uint32_t request, statement;
    enum write_kind kind;
    uint32_t id;
    int32_t k;
    uint32_t note_bytes; /* the size of the random `note` column; at most WORLD_NOTE_MAX */
    enum commit_mode mode;
    uint32_t weight;
};
/* Returns an unused transaction number, above all that tests choose themselves. */
uint64_t world_fresh_txn(struct shard_world *world);
struct message *world_write_message(struct shard_world *world, const struct world_write *write);
MUST_USE enum status world_write(struct shard_world *world, const struct world_write *write);
/* world_read returns the row's column k, or one of these values. */
#define WORLD_ABSENT    INT32_MIN
#define WORLD_NO_ANSWER (INT32_MIN + 1)
#define WORLD_REFUSED   (INT32_MIN + 2)
int32_t world_read(struct shard_world *world, uint16_t shard, uint32_t id, uint64_t snapshot);
struct message *world_read_message(struct shard_world *world, uint16_t shard, uint32_t id,
                                   uint64_t snapshot);
int32_t world_read_result(struct shard_world *world, const struct message *request);
MUST_USE enum status world_commit(struct shard_world *world, uint16_t shard, uint64_t txn,
                                  uint32_t requests);
uint64_t world_snapshot(struct shard_world *world);

#endif
