/* storage/replica/copy_fetch.h: collects the items of a full copy in a learner's memory, and its
 * sorted files on the learner's disk (R12). It takes the copy from COPY_RECEIVING to
 * COPY_LOADING. */
#ifndef STORAGE_REPLICA_COPY_FETCH_H
#define STORAGE_REPLICA_COPY_FETCH_H

#include "storage/log/checkpoint.h"
#include "storage/state/state.h"

void copy_fetch_on_part(struct shard *shard, const struct message *message, struct effects *out);
void copy_fetch_on_piece(struct shard *shard, const struct message *message, struct effects *out);
void copy_fetch_on_disk_done(struct shard *shard, const struct disk_done *done,
                             struct effects *out);
/* Sends the requests that are due, and frees the state of a copy that has ended. While
 * following->fetch is set, call it at the end of each turn, and at least once in a heartbeat. */
void copy_fetch_work(struct shard *shard, struct effects *out);
/* In COPY_LOADING, returns the next item, or END. A FILE item has the number of the local file. */
MUST_USE enum status copy_fetch_next_item(struct shard *shard, struct item *item_out);
/* Returns the files of an unfinished copy that are on the disk, or NULL (COPY-FETCH-2). */
const struct lsm_manifest *copy_fetch_files(const struct shard *shard);
uint64_t copy_fetch_received_bytes(const struct shard *shard);
void copy_fetch_describe(const struct shard *shard, struct json_builder *json);
/* Frees everything. No disk operation may be running. */
void copy_fetch_close(struct shard *shard);

#endif
