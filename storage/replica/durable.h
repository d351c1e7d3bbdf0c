/* storage/replica/durable.h: messages that may be sent only when a log record is durable (D5).
 *
 * A record is durable when every required replica has synced it. With `sync` durability that is
 * true of every confirmed record, unless DURABLE-5 applies. With `replicated` durability, a
 * power failure may lose a confirmed record, and other shards must not act on it until it is
 * synced.
 *
 *   (DURABLE-1) A shard reports an outcome, or a PREPARE on which a decision may be based, only
 *       from a durable record.
 *   (DURABLE-2) The primary's own sync is not enough, because a backup may succeed it and lose
 *       power afterwards. For the same reason, a learner joins the in-sync set only when it has
 *       synced every record that may have been reported as durable.
 *   (DURABLE-3) Only messages wait, except under DURABLE-6. The confirmed position advances as
 *       before, so a commit in one shard never waits behind such a record.
 *   (DURABLE-4) A learner applies only durable records. The choice of a primary (R5) ignores its
 *       log after a power failure, so it would otherwise hold commits that the shard has lost, and
 *       need a copy (BACKUP-REPLICA-7).
 *   (DURABLE-5) While a primary lacks the second copy that its commits need, further records do not
 *       count as durable, in either mode (R18). Only an abort may be reported from them.
 *   (DURABLE-6) The decision to commit an XA branch is confirmed only when it is synced. A lost
 *       decision is made again at another timestamp, so no reader may have seen it.
 */
#ifndef STORAGE_REPLICA_DURABLE_H
#define STORAGE_REPLICA_DURABLE_H

#include "storage/replica/leader_check.h"

struct durable;

struct durable *durable_open(struct shard *shard);
void durable_close(struct durable *durable);
/* Returns whether the primary's log is durable up to `position`. */
bool durable_covers(const struct shard *shard, uint64_t position);
/* Makes all replicas sync the records appended so far at once, instead of within 10 ms. The request
 * travels with the last record, so call this in the step that appends it. */
void durable_sync_early(struct shard *shard);
/* Does the same in a later step, unless the record at `position` needs it no more. */
void durable_expedite(struct shard *shard, uint64_t position);
/* Lets the PART record that was just appended be confirmed without waiting for a periodic sync. */
void durable_confirm_early(struct shard *shard);
/* Keeps the record that was just appended unconfirmed until it is synced (DURABLE-6). */
void durable_hold_decision(struct shard *shard);
/* Sends a copy of the message once the log is durable up to `position`. If too many wait, a reply
 * becomes a BUSY refusal, and a commit decision for another shard (COMPLETE) is dropped. */
void durable_send(struct shard *shard, const struct message *message, uint64_t position,
                  enum answer_check check, struct effects *out);
/* Sends the waiting messages whose records have become durable. */
void durable_send_covered(struct shard *shard, struct effects *out);
/* Refuses the waiting replies with WRONG_PRIMARY, so that their senders ask the next primary. */
void durable_step_down(struct shard *shard, struct effects *out);

#endif
