/* sim/cluster/log_gaps.h: decides whether a stream node had a reason to give up its files
 * (BINLOG-2).
 *
 * A replica may lack the records from before its last full copy of a shard, and those from before
 * its disk was last full (S6a). Every replica that has denied the stream node a record needs one of
 * these reasons, for that shard and that position.
 */
#ifndef SIM_CLUSTER_LOG_GAPS_H
#define SIM_CLUSTER_LOG_GAPS_H

#include "sim/cluster/sim_cluster.h"

struct log_gaps {
    struct store_gaps {
        uint64_t kept_from[SIM_SHARDS_MAX]; /* The node may lack the positions below these. */
        uint64_t full_us; /* When its disk was last full, or 0 once kept_from covers that time. */
    } stores[SIM_FEW_PROCESSES_MAX];
    struct stream_gaps {
        struct watched_fetch {
            uint64_t request_id, position;
            bool is_wrongly_denied;
        } fetches[SIM_SHARDS_MAX];  /* The newest request for each shard. */
        uint64_t generation;        /* The stream that the node last fetched records for. */
        uint32_t missed_generation; /* A shard of this stream retired while the node was dead. */
    } streams[SIM_CLUSTER_STREAMS_MAX];
};

/* Call this after every step of any node. */
void log_gaps_observe(struct log_gaps *gaps, struct sim_cluster *sim_cluster, uint16_t node,
                      const struct message *message, const struct effects *effects);
/* Returns whether a stream node may give up its files in the step that has just been observed. */
bool log_gaps_explain(const struct log_gaps *gaps, const struct sim_cluster *sim_cluster,
                      uint16_t node, const struct message *message);

#endif
