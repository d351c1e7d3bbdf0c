/* cluster/cluster.h: the handle of the SQL daemon's client library for the storage cluster.
 *
 * The library gives sql/ tables, transactions, scans and writes, and hides shards, replicas and
 * failovers. It routes requests, maintains unique indexes, fetches snapshots, coordinates commits,
 * and retries requests after a failover. cluster/README.md describes the design, and lists the
 * other public headers.
 *
 * Each thread of a SQL daemon has one struct cluster, called the handle. The event loop drives it
 * as a state machine through cluster_step (wire/step.h). Statements call it from fibers. A function
 * that takes a waiter or a transaction may queue requests and suspend its fiber until the replies
 * arrive. Such a function returns CANCELLED if the statement is killed while it waits.
 *
 * These statuses have the same meaning in all functions of the library:
 *
 *     DEADLOCK, ABORTED   The transaction was rolled back: ER_LOCK_DEADLOCK (1213).
 *     UNKNOWN_OUTCOME     A commit is in doubt. The caller must close the connection (X7).
 *     OLD_SCHEMA          The table has changed. The caller must plan the statement again.
 *     OLD_SNAPSHOT,       The snapshot cannot read the table any more:
 *     SNAPSHOT_ENDED      ER_TABLE_DEF_CHANGED (1412).
 *     UNAVAILABLE         A shard or the controller could not be reached in time.
 *     FULL                Memory is exhausted: ER_RECORD_FILE_FULL (1114).
 *     DISK_FULL           The disk of a replica is full: ER_RECORD_FILE_FULL (1114).
 */
#ifndef CLUSTER_CLUSTER_H
#define CLUSTER_CLUSTER_H

#include "base/status.h"
#include "base/wait.h"

struct cluster;
struct effects;
struct event;
struct json_builder;
struct table;

struct cluster_options {
    uint16_t node;
    struct slice node_name, node_address, node_host;
    uint64_t registration_nonce;
    struct chunk_source *source;
    uint64_t seed; /* It seeds hash tables, so no client may learn it. */
    /* Returns secure random numbers (RANDOM-1). If it is NULL, all numbers derive from `seed`. */
    uint64_t (*entropy)(void);
    /* Tests set these two to small values. A row that is longer than row_bytes_max is stored as a
     * stub, which is the row without its long values. Those values are stored separately, in parts
     * of at most part_bytes. 0 selects the defaults of row/format/stub.h. */
    uint32_t row_bytes_max, part_bytes;
    /* Tests set this to limit batches of writes, lookups and returned rows to about this many rows,
     * so that small tables take the code paths of large ones. 0 selects the normal sizes. */
    uint32_t batch_rows;
    /* Tests lower the memory for copies of fully replicated tables. 0 selects 64 MiB. */
    uint32_t copy_bytes_max;
    /* How many commits are not lazy after a request has waited for one (X22). Tests lower it, so
     * that requests often meet lazy commits. 0 selects the normal number. */
    uint32_t prompt_commit_count;
    /* Tests set this to make an arbitrary replica count as the nearest, even on one host (T16). */
    bool ignores_distance;
    uint8_t format_level_max; /* Tests set this to stand in for another release. */
    uint32_t timeout_scale;   /* The factor for all failure timeouts (N7). 0 means 1. */
};
/* Creates the handle and queues its registration with the controller in `out`. */
struct cluster *cluster_open(const struct cluster_options *options, uint64_t now_us,
                             struct effects *out);
void cluster_close(struct cluster *cluster);
void cluster_step(struct cluster *cluster, const struct event *event, struct effects *out);
/* Sets the current time, and the output queue (`out`) that collects the messages that fibers send.
 * The event loop must call this in each iteration before it runs fibers. */
void cluster_bind(struct cluster *cluster, struct effects *out, uint64_t now_us);
/* Returns whether statements may run. That requires a registration with the controller, a primary
 * for every shard, and a current data dictionary. */
bool cluster_is_ready(const struct cluster *cluster);
/* Returns whether the shards know the outcome of every commit, rollback and release of a named lock
 * that this daemon has begun. An exit before that leaves locks behind until a timeout ends them. */
bool cluster_is_settled(const struct cluster *cluster);
/* Tells the controller that this daemon exits, so that no schema change and no lock waits for the
 * failure detector. The caller must send the message and then stop stepping the handle. */
void cluster_announce_exit(struct cluster *cluster);
/* Suspends the fiber until cluster_is_ready holds. Returns UNAVAILABLE after timeout_us. */
MUST_USE enum status cluster_wait_ready(struct cluster *cluster, struct waiter *waiter,
                                        uint64_t timeout_us);
/* Checks that statements could run now, by a request to the primary of every shard. It suspends the
 * fiber for at most the scaled timeout_ms. Returns OK, or UNAVAILABLE with the first shard that
 * failed, which is 0 if the daemon has no configuration or dictionary yet. */
MUST_USE enum status cluster_probe(struct cluster *cluster, struct waiter *waiter,
                                   uint32_t timeout_ms, uint16_t *shard_out);
/* Suspends the fiber until the dictionary, the configuration or a connection changes, or until
 * `deadline_us`. Returns OK in all these cases, or CANCELLED. */
MUST_USE enum status cluster_wait_change(struct cluster *cluster, struct waiter *waiter,
                                         enum wait_reason reason, uint64_t deadline_us);
/* Returns `usual_rows`, or the smaller batch size that a test has set in the option batch_rows. */
uint32_t cluster_batch_rows(const struct cluster *cluster, uint32_t usual_rows);
/* Returns the shard of the row with this primary key. A bucket move may change it at any time. */
uint16_t cluster_shard_of_key(const struct cluster *cluster, const struct table *table,
                              struct slice key);
void cluster_describe(const struct cluster *cluster, struct json_builder *json);
/* Returns the cluster's format level as far as this daemon knows it. The level never falls, so the
 * daemon may use everything that belongs to it (E7). */
uint8_t cluster_format_level(const struct cluster *cluster);
#endif
