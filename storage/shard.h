/* storage/shard.h: the machine of one shard: events in, its parts at work, effects out.
 *
 * state/ has what the parts share; replica/, system/ and txn/ are the parts. They know nothing of
 * each other but what is below them, and nothing of this: what must happen above them they note,
 * and shard_settle does it in the same step.
 */
#ifndef STORAGE_SHARD_H
#define STORAGE_SHARD_H

#include "storage/log/checkpoint.h"
#include "storage/state/message.h"
#include "storage/state/state.h"

/* ---- shard.c: its life, and events in ---- */

/* A shard with an empty log, before recovery fills it. */
struct shard *shard_open(struct store_common *store, uint16_t id);
void shard_close(struct shard *shard);
/* Forgets rows, schema, outcomes and log: a full copy or another checkpoint follows. */
void shard_forget(struct shard *shard);
/* Some of it, where others wait; true: what is left costs little. */
bool shard_empty(struct shard *shard);
/* A message for this shard. */
void shard_on_message(struct shard *shard, const struct message *message, struct effects *out);
/* A request of a SQL daemon, meta or another shard: refused, kept until it can be served, or handed
 * on. */
void shard_on_request(struct shard *shard, const struct message *message, struct effects *out);
/* A connection opened or closed, or a process is proved dead. */
void shard_on_peer(struct shard *shard, const struct peer *peer, struct effects *out);
/* This disk keeps the log up to `kept`; `synced` of it for sure. */
void shard_on_kept(struct shard *shard, uint64_t kept, uint64_t synced, struct effects *out);
/* The end of a turn: everything that was batched goes out (D2, T10). */
void shard_turn_end(struct shard *shard, struct effects *out);
uint64_t shard_deadline(const struct shard *shard);
void shard_on_deadline(struct shard *shard, struct effects *out);
/* What the parts have noted as due in the call that is over: confirmed records are applied, and
 * what waited for a round that is proven goes on. */
void shard_settle(struct shard *shard, struct effects *out);

/* ---- shard_role.c: primary, backup or learner ---- */

void shard_role_open(struct shard *shard);
/* A configuration that names, or no longer names, this replica (R2). */
void shard_on_configuration(struct shard *shard, const struct cluster_configuration *configuration,
                            struct effects *out);
/* A peer speaks of a later term: it is in force here, whatever the configuration says yet (R2). */
void shard_raise_term(struct shard *shard, uint32_t term, struct effects *out);
/* A request waits for the take-over to end (STORAGE-STATE-1). */
void shard_wait_for_role(struct shard *shard, const struct message *message, struct effects *out);
/* The record that begins this primary's term is confirmed. */
void shard_on_term_confirmed(struct shard *shard, struct effects *out);
/* A fresh C came with F: what a new primary waits for (T9), or commits for their floor (T4). */
void shard_on_fenced(struct shard *shard, const struct message *message, struct effects *out);
/* The system shard may have C and F now (T1): then its take-over goes on. */
void shard_on_time(struct shard *shard, struct effects *out);
/* RESTORING: some more of it. */
void shard_role_turn_end(struct shard *shard, struct effects *out);
uint64_t shard_role_deadline(const struct shard *shard);
void shard_role_on_deadline(struct shard *shard, struct effects *out);

/* ---- shard_service.c: what it does beside transactions ---- */

void shard_service_open(struct shard *shard);
void shard_service_close(struct shard *shard);
void shard_service_step_down(struct shard *shard, struct effects *out);
/* The live snapshots that this replica still has the history of. */
struct fragment_horizon shard_horizon(const struct shard *shard);
/* Work on drops, backfills and old versions; part of the turn's end. */
void shard_work(struct shard *shard, struct effects *out);
/* Some of what may go, goes: rows of dropped tables and old versions. A replica that serves nobody
 * keeps none of these, and says so by H (V1). false: nothing is left that may. */
bool shard_make_room(struct shard *shard);
/* The shards of a store share its memory: what this one lacks goes here or, when nothing is left
 * here, in another. false: nowhere. */
bool store_make_room(struct shard *shard);
void shard_on_schema(struct shard *shard, const struct message *message, struct effects *out);
void shard_on_schema_confirmed(struct shard *shard, struct log_waiter *waiter, struct effects *out);
void shard_on_statistics(struct shard *shard, const struct message *message, struct effects *out);
void shard_on_horizon(struct shard *shard, const struct message *message);
void shard_on_low_watermark(struct shard *shard, const struct message *message,
                            struct effects *out);
/* X5: incarnations that meta has ended and that have no transaction left here are ended in the
 * log. */
void shard_end_incarnations(struct shard *shard, const struct cluster_configuration *configuration,
                            struct effects *out);

/* ---- shard_log.c, shard_apply.c: from the log onto the rows ---- */

/* Applies what is confirmed, some a step; false: more is left. */
bool shard_log_apply(struct shard *shard, struct effects *out);
/* Recovery: a record or note of the own log. */
MUST_USE enum status shard_log_recover(struct shard *shard, const struct record *record,
                                       struct slice bytes);
/* One decoded record onto rows, outcomes, schema and counters: backups, recovery, a new primary.
 * FULL: no memory. END: a part of it is applied, call again with the same one. */
MUST_USE enum status shard_apply_record(struct shard *shard, const struct record *record,
                                        struct slice bytes);

/* ---- shard_items.c: the shard as items ---- */

struct shard_items; /* a scan */
/* Lives in `arena`, to which its resume key goes, too. */
struct shard_items *shard_items_begin(struct arena *arena, struct shard *shard);
/* As checkpoint_source's next (storage/log/checkpoint.h). */
MUST_USE enum status shard_items_next(struct shard_items *scan, struct buffer *items, size_t bytes);
MUST_USE enum status shard_apply_item(struct shard *shard, const struct item *item);
/* Reads the next part of every copy whose learner can take one; it leaves at the turn's end. */
void shard_read_copies(struct shard *shard, struct effects *out);
/* (BACKUP-6) What this replica has goes, some a turn, before it asks for a copy. */
void shard_leave(struct shard *shard, struct effects *out);
/* A part of the copy that this replica gets; the first replaces all that is here. */
MUST_USE enum status shard_take_part(struct shard *shard, const struct copy *copy,
                                     struct effects *out);

#endif
