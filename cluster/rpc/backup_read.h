/* cluster/rpc/backup_read.h: which replica of a shard is asked for a plain read.
 *
 * The primary, unless it is read more than it can serve and its backups have time (T11). Every
 * answer says how busy its node is; nobody is asked for that, and nothing is configured.
 */
#ifndef CLUSTER_RPC_BACKUP_READ_H
#define CLUSTER_RPC_BACKUP_READ_H

#include "cluster/rpc/route.h"

struct spread {
    struct map shares; /* by shard: those that were hot at some time */
    struct {
        uint64_t heard_us;
        uint8_t busy_percent;
    } nodes[NODE_SQL_FIRST];
};

void spread_open(struct spread *spread, struct chunk_source *source);
void spread_close(struct spread *spread);
/* A message came. */
void spread_hear(struct spread *spread, const struct message_header *header, uint64_t now_us);
/* True: this read is for that backup. */
bool spread_choose(struct cluster *cluster, uint16_t shard, struct route_shard *backup_out);
/* A backup did not answer a read: the primary gets all for a while. */
void spread_on_refusal(struct cluster *cluster, uint16_t shard);

#endif
