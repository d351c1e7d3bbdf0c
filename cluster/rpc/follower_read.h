/* cluster/rpc/follower_read.h: chooses the replica of a shard that serves a non-locking read.
 *
 * Reads go to the primary, unless a backup is nearer (T16, T17), or the primary is overloaded and
 * its backups are not (T11). Every reply carries the load of its node, so this needs neither extra
 * messages nor configuration.
 */
#ifndef CLUSTER_RPC_FOLLOWER_READ_H
#define CLUSTER_RPC_FOLLOWER_READ_H

#include "cluster/rpc/route.h"

struct cluster;

struct read_balancer {
    /* Maps a shard to its struct read_split, which says what fraction of its reads go to backups.
     * Only shards whose primary has been overloaded at some time have an entry. */
    struct map splits;
    struct {
        uint64_t heard_us;
        uint8_t busy_percent;
    } nodes[NODES_MAX]; /* by node_storage_index */
};

void read_balancer_open(struct read_balancer *read_balancer, struct chunk_source *source);
void read_balancer_close(struct read_balancer *read_balancer);
/* Records the load of the node that sent this reply. */
void read_balancer_note_load(struct read_balancer *read_balancer,
                             const struct message_header *header, uint64_t now_us);
/* Returns true and sets *backup_out if the next read of the shard should go to a backup. */
bool read_balancer_choose(struct cluster *cluster, uint16_t shard, struct route_shard *backup_out);
/* Sends all reads of the shard to its primary for a while, because a backup failed to serve one. */
void read_balancer_on_refusal(struct cluster *cluster, uint16_t shard);

#endif
