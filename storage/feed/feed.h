/* storage/feed/feed.h: a shard's service to the stream nodes, which turn the logs of all shards
 * into the binlog (S2, S3, S6). wire/log_feed.h states what they may rely on.
 *
 *   (FEED-1) Nothing here delays a commit. A stream node costs a shard one held request and at most
 *       one piece of the redo log in memory, however far behind it is.
 *   (FEED-2) A backup cannot tell which records are durable. It serves a record only up to a
 *       position that the primary has called durable, and only if its own record there has the same
 *       term. The two logs are then equal up to that position (BACKUP-REPLICA-1).
 */
#ifndef STORAGE_FEED_FEED_H
#define STORAGE_FEED_FEED_H

#include "storage/log/checkpoint.h"
#include "storage/state/state.h"
#include "wire/step.h"

struct json_builder;

/* ---- switch.c: turning the binlog on and off ---- */

/* Logs the BINLOG records that turn the binlog on or off as the configuration demands. A new
 * primary must call it before any request, so that no commit lacks before-images (LOG-FEED-2). */
void feed_switch(struct shard *shard, struct effects *out);
void feed_apply_record(struct shard *shard, const struct record *record);
/* These save and restore the shard's binlog state in a checkpoint or a full copy. */
void feed_items(const struct shard *shard, struct buffer *items);
MUST_USE enum status feed_apply_item(struct shard *shard, const struct item_binlog *item);
/* Adds the shard's part in the binlog to a JSON object, unless the binlog is off. */
void feed_describe(const struct shard *shard, struct json_builder *json);

/* ---- feed.c: the requests of stream nodes, which build the binlog from the shards' logs ---- */

/* Frees shard->feed, which exists only once a stream node has asked for log records. */
void feed_close(struct shard *shard);
/* Refuses the waiting requests for log records, because this replica stops being the primary. */
void feed_step_down(struct shard *shard, struct effects *out);
void feed_on_fetch(struct shard *shard, const struct message *message, struct effects *out);
/* On a primary, forces later transactions to commit above the given timestamp,
 * and replies with the end of the log, up to which the stream node must read (S2). */
void feed_on_cover(struct shard *shard, const struct message *message, struct effects *out);
/* The following functions require that shard->feed is not NULL. feed_serve answers the held
 * requests that can be answered. Call it when the log has become more durable, after each event of
 * the redo log, and at feed_deadline. */
void feed_serve(struct shard *shard, struct effects *out);
uint64_t feed_deadline(const struct shard *shard);
/* Returns whether no disk read is in flight. */
bool feed_is_quiescent(const struct shard *shard);

#endif
