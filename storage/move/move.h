/* storage/move/move.h: a shard's part in moves of buckets, as their source or target (E4, E5).
 *
 * README.md describes the design. Messages only note what they say. All decisions are made at the
 * end of a turn, in move_work.
 *
 *   (STORAGE-MOVE-1) A MOVE record counts as stored only once it is synced (REDO-5). A step that a
 *       replica has applied is therefore durable in every durability mode, and may be told to
 *       others.
 *   (STORAGE-MOVE-2) A primary appends a MOVE record only after it has applied the previous one. So
 *       it decides from the same state as the replicas that apply the record.
 *   (STORAGE-MOVE-3) A bucket has at most one owner. The target logs OWN only for a CEDE that the
 *       source has applied, and the source remembers that CEDE until the target has applied OWN.
 *   (STORAGE-MOVE-4) The rows that a replica has of an importing bucket all come from the present
 *       move.
 */
#ifndef STORAGE_MOVE_MOVE_H
#define STORAGE_MOVE_MOVE_H

#include "storage/log/checkpoint.h"
#include "storage/state/state.h"
#include "wire/step.h"

struct json_builder;

/* The states of a source's primary. Their order matters, because the code compares them.
 *
 *     idle -> offering -> copying -> aging -> following -> draining -> promising -> ceding
 *                                                 ^            |           |          |
 *                                                 '------------'-----------'----------'
 *
 * Every state but `ceding` may also give the portion up, and return to `idle`.
 */
enum export_state {
    EXPORT_IDLE,
    EXPORT_OFFERING,  /* The target has not yet said which buckets it takes. */
    EXPORT_COPYING,   /* The rows are sent, and from here on also their changes. */
    EXPORT_AGING,     /* A live snapshot may be older than the copy. */
    EXPORT_FOLLOWING, /* The next round of the cut-over is not due yet. */
    EXPORT_DRAINING,  /* Newcomers are held, so that buckets become free. */
    EXPORT_PROMISING, /* Some buckets are closed, and the target's READY is awaited. */
    EXPORT_CEDING,    /* CEDE is appended, but not applied yet. */
};

/* The states of a target's primary in one round of the cut-over. */
enum adopt_state {
    ADOPT_IDLE,
    ADOPT_ASKING,   /* READY is applied, and the source's decision is unknown. */
    ADOPT_REFUSED,  /* The source has given the round up, which is not logged yet. */
    ADOPT_FETCHING, /* The source has ceded, and the snapshot counter is awaited. */
    ADOPT_OWNING,   /* The counter has arrived, and OWN is not applied yet. */
};

/* ---- move.c: events and reports ---- */

void move_open(struct shard *shard);
void move_close(struct shard *shard);
/* Discards the state that the log has left, before the shard's rows are replaced. */
void move_forget(struct shard *shard);
void move_step_down(struct shard *shard, struct effects *out);
/* Handles the messages of wire/bucket_move.h and wire/bucket_transfer.h. Only a serving primary
 * acts on them. */
void move_on_message(struct shard *shard, const struct message *message, struct effects *out);
/* Handles a FENCED message if it answers a request of this module. Returns whether it does. */
bool move_on_counter(struct shard *shard, const struct message *message);
/* Does a bounded amount of all work that is due. Every replica calls it at the end of a turn. */
void move_work(struct shard *shard, struct effects *out);
/* Measures the latency of the log. A primary calls it when the confirmed position has advanced. */
void move_on_confirmed(struct shard *shard);
/* Returns whether the shard takes no part in a move now (SCHEDULE-2). */
bool move_is_at_rest(const struct shard *shard);
uint64_t move_deadline(const struct shard *shard);
void move_on_deadline(struct shard *shard);
/* Returns whether the primary takes part in no move, and owes no other shard an answer. */
bool move_is_settled(const struct shard *shard);
enum export_state move_export_state(const struct shard *shard);
enum adopt_state move_adopt_state(const struct shard *shard);
/* Returns whether the replica's log says that it imports buckets. */
bool move_is_importing(const struct shard *shard);
void move_describe(const struct shard *shard, struct json_builder *json);

/* ---- ledger.c: log records and checkpoint items ---- */

/* These return FULL if memory is lacking, and END if the caller must pass the record again. */
MUST_USE enum status move_apply_step(struct shard *shard, const struct record *record,
                                     struct slice bytes);
MUST_USE enum status move_apply_import(struct shard *shard, const struct record *record);
void move_items(const struct shard *shard, struct buffer *items);
MUST_USE enum status move_apply_item(struct shard *shard, const struct item_move *item);

/* ---- purge.c: deleting the rows of buckets that the shard has given up ---- */

/* Purges some rows without a pause. Returns whether more can be purged now. */
bool move_make_room(struct shard *shard);
/* Returns whether the row with this key is waiting to be purged. Replicas do that at their own
 * pace, so only the other rows are the same on all of them. */
bool move_row_is_stale(const struct shard *shard, const struct fragment *fragment,
                       struct slice key);
bool move_has_stale_rows(const struct shard *shard);

#endif
