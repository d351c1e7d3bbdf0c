/* sim/operator/binlog.h: the world `binlog`, in which stream nodes follow the cluster (S1 to S7).
 *
 * The stream nodes follow all workloads that a seed has drawn, and also the clients of
 * sim/workload/shop_client.h. Every host runs a stream node, which the faults strike like any
 * process. An operator turns the binlog on under load, and in some seeds turns it off and on again,
 * or replaces the disk of a stream node. A reader follows each stream node through wire/binlog.h,
 * and asks where each sampled snapshot lies. At the end, the model applies the bytes
 * (sim/workload/binlog_model.h), and archivers upload them (sim/workload/archivers.h).
 *
 *   (BINLOG-1) A position has the same byte on every stream node and at all times. A snapshot has
 *       the same number of transactions before it.
 *   (BINLOG-2) A stream node gives up its files only if a shard's log is gone, which needs a
 *       replica that was built by a copy, a full disk, or a shard that has retired while the node
 *       was dead (S6a). The stream ends only after that, or by a command.
 *   (BINLOG-3) After the faults, every member has the whole stream.
 *   (BINLOG-4) Without faults, a reader has a lone commit within 100 ms of its acknowledgement.
 *       When a host fails under load, it has a commit within a second.
 */
#ifndef SIM_OPERATOR_BINLOG_H
#define SIM_OPERATOR_BINLOG_H

#include "sim/cluster/log_gaps.h"

#define BINLOG_FILES_MAX 4096

struct binlog_counts {
    uint64_t streams, losses, wipes;
    uint64_t transactions, rows, statements;
    uint64_t compared, whole; /* Samples that the model has checked, and those of whole tables. */
    uint64_t pulses, hosts_lost;
    uint64_t archived; /* The changes of the backup store. */
};

/* A requester that keeps one read and one search for a snapshot under way at one stream node. */
struct binlog_reader {
    bool has_saved_spill; /* The last checkpoint that its node has written names a spill file. */
    uint32_t file;
    uint64_t offset;
    bool is_at_end;
    uint32_t sample; /* It has located all samples before this one. */
    uint64_t read_id, read_us, locate_id, locate_us; /* The requests, and when to repeat them. */
    uint32_t loss_count;
};

struct binlogs {
    struct sim_cluster *sim_cluster;
    struct random random;
    struct chunk_source source;
    struct arena stream_arena;
    uint32_t generation; /* The stream that is being read, or 0. */
    const char *uuid;
    struct buffer *files;
    uint32_t file_count;
    /* For each sample, 0 if it has no place in this stream, or 1 + the transactions before it. */
    uint64_t *places;
    struct binlog_reader readers[SIM_CLUSTER_STREAMS_MAX];
    struct log_gaps gaps;
    uint64_t dismissed; /* The stream nodes that have exited because they were no members. */
    uint64_t request_id, poll_us;
    /* The operator's plans. A time of 0 stands for never. */
    uint64_t on_us, off_us, wipe_us, command_us;
    bool may_begin_empty;      /* The binlog was turned on before a client had used a table. */
    uint32_t ended_generation; /* The stream that the operator has turned off. */
    uint64_t pulse_us_max;     /* The longest wait for a pulse since it was last reset. */
    uint64_t pulse_goal;       /* The count of pulses that is awaited. */
    struct binlog_counts counts;
};

/* Adds the stream nodes and the clients to the drawn options. */
void binlogs_draw(struct sim_cluster_options *options);

/* These do nothing if the cluster has no stream nodes. `binlogs` must not move. */
void binlogs_open(struct binlogs *binlogs, struct sim_cluster *sim_cluster);
void binlogs_close(struct binlogs *binlogs);
/* May aim a fault at a stream node. Call it between two other faults. */
void binlogs_step(struct binlogs *binlogs);
/* Waits for the stream after the faults have stopped, and checks BINLOG-4. */
void binlogs_settle(struct binlogs *binlogs);
/* Checks BINLOG-3 after the audit, and runs the model. */
void binlogs_finish(struct binlogs *binlogs);

#endif
