/* storage/move/retirement.h: decides when no transaction needs a retiring shard any more (E10).
 *
 * A shard that has left the configuration cannot be asked about a transaction. Other shards and the
 * SQL daemons therefore presume that it has committed nothing that they still wait for, and abort.
 * The primary of a retiring shard makes that presumption true before it lets the shard go:
 *
 *     waiting --no transaction, no commit of a live daemon--> asking --all shards asked--> ready
 *        ^                                                       |                           |
 *        '-------------- a new term, other buckets, or a commit that is needed --------------'
 *
 *   (RETIREMENT-1) The shard has no transaction, and its whole log is durable (DURABLE-1).
 *   (RETIREMENT-2) The low watermark of a live SQL daemon, the transaction number below which it
 *       needs no outcomes, has passed all of its commits here, so that the daemon and all
 *       participants know their outcomes (X5).
 *   (RETIREMENT-3) A dead daemon sends no low watermark. If the shard remembers commits of one, it
 *       asks every other shard for its undecided transactions of that daemon, and waits while one
 *       of those has committed here. Each participant had prepared before that commit, so one
 *       round finds them all. An XA branch that is prepared elsewhere delays nothing.
 *   (RETIREMENT-4) The nodes that build the binlog have finished with the shard's log (S6).
 */
#ifndef STORAGE_MOVE_RETIREMENT_H
#define STORAGE_MOVE_RETIREMENT_H

#include "storage/state/state.h"
#include "wire/step.h"

struct json_builder;

struct retirement *retirement_open(struct shard *shard);
/* Returns whether this replica is the primary of a retiring shard that no transaction needs. The
 * caller must check that the shard owns no bucket and takes part in no move. */
bool retirement_is_ready(const struct shard *shard);
/* Checks whether a retiring shard is still needed, and repeats an unanswered query to another
 * shard. Call it with each heartbeat. */
void retirement_on_beat(struct shard *shard, struct effects *out);
/* On a primary, tells a shard that is being removed about a transaction still undecided here. */
void retirement_on_query(struct shard *shard, const struct message *message, struct effects *out);
void retirement_on_undecided(struct shard *shard, const struct message *message,
                             struct effects *out);
/* Adds `retirement_waits_for` to a JSON object, if the shard is retiring and not ready. */
void retirement_describe(const struct shard *shard, struct json_builder *json);

#endif
