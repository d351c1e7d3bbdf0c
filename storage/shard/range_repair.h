/* storage/shard/range_repair.h: the repair of a replica's damaged key ranges (R13). */
#ifndef STORAGE_SHARD_RANGE_REPAIR_H
#define STORAGE_SHARD_RANGE_REPAIR_H

#include "storage/state/state.h"

/* The state lives as long as the shard's rows. */
void range_repair_open(struct shard *shard);
void range_repair_close(struct shard *shard);
void range_repair_on_read(struct shard *shard, const struct message *message, struct effects *out);
void range_repair_on_rows(struct shard *shard, const struct message *message, struct effects *out);
/* Begins the work that is due, and gives up on silent peers. */
void range_repair_on_beat(struct shard *shard, struct effects *out);
/* Continues after a turn, a quantum or a disk operation of the trees. */
void range_repair_work(struct shard *shard, struct effects *out);
/* Returns whether the replica has a damaged file, or indexes that are not sound. */
bool range_repair_is_needed(const struct shard *shard);

#endif
