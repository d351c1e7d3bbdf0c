/* storage/move/move.h: a shard's part in moves of buckets, as their source or target (E4, E5).
 *
 * README.md describes the design. Message handlers mostly just record their input. All decisions
 * are made at the end of a turn, in move_work.
 *
 *   (STORAGE-MOVE-1) A MOVE record counts as stored only once it is synced (REDO-5). A step that a
 *       replica has applied is therefore durable in every durability mode, and may be told to
 *       others.
 *   (STORAGE-MOVE-2) A primary appends a MOVE record only after it has applied the previous one. So
 *       it decides from the same state as the replicas that apply the record.
 *   (STORAGE-MOVE-3) A bucket has at most one owner. The target logs that it takes the bucket (OWN)
 *       only after the source has applied the record that gives it up (CEDE). The source remembers
 *       that CEDE until the target has applied OWN.
 *   (STORAGE-MOVE-4) The rows that a replica has of an importing bucket all come from the present
 *       move.
 */
#ifndef STORAGE_MOVE_MOVE_H
#define STORAGE_MOVE_MOVE_H

#include "storage/log/checkpoint.h"
#include "storage/state/state.h"
#include "wire/step.h"

struct json_builder;

/* The states of a primary that sends buckets. Their order matters, because the code compares them.
 *
 *     idle -> offering -> copying -> aging -> following -> draining -> promising -> ceding
 *                                                 ^            |           |          |
 *                                                 '------------'-----------'----------'
 *
 * Every state but `ceding` may also abort the move, and return to `idle`.
 */
enum export_state {
    EXPORT_IDLE,
    EXPORT_OFFERING,  /* The target has not yet said which buckets it takes. */
    EXPORT_COPYING,   /* Sends the existing rows and, from now on, every committed change. */
    EXPORT_AGING,     /* Waits for the end of all snapshots that are older than the copy. */
    EXPORT_FOLLOWING, /* Streams changes until the next attempt to transfer ownership. */
    EXPORT_DRAINING,  /* Blocks new transactions on the buckets, so that they become unused. */
    EXPORT_PROMISING, /* Blocks the unused buckets until the target votes to take them. */
    EXPORT_CEDING,    /* Has logged the transfer (CEDE), and waits until that is applied. */
};

/* The states of the target's primary during one attempt (a round) to transfer bucket ownership. */
enum adopt_state {
    ADOPT_IDLE,
    ADOPT_ASKING,   /* Has voted to take the buckets, and waits for the source's decision. */
    ADOPT_REFUSED,  /* The source has aborted the transfer, which is not logged here yet. */
    ADOPT_FETCHING, /* The source has committed. Waits to read the cluster's timestamp counter. */
    ADOPT_OWNING,   /* Has read the counter, and waits until its new ownership is logged. */
};

/* ---- move.c: events and reports ---- */

void move_open(struct shard *shard);
void move_close(struct shard *shard);
/* Forgets the logged progress of bucket moves, before the shard's rows are replaced. */
void move_forget(struct shard *shard);
void move_step_down(struct shard *shard, struct effects *out);
/* Handles the messages of wire/bucket_move.h and wire/bucket_transfer.h. Only a serving primary
 * acts on them. */
void move_on_message(struct shard *shard, const struct message *message, struct effects *out);
/* Handles the system shard's reply with the cluster's timestamp counter. Returns false if another
 * module sent the request. */
bool move_on_counter(struct shard *shard, const struct message *message);
/* Does a bounded amount of all work that is due. Every replica calls it at the end of a turn. */
void move_work(struct shard *shard, struct effects *out);
/* Continues the copy and the purge, while the blocks that they have requested are cached. */
void move_on_tree(struct shard *shard);
/* Returns whether the shard takes no part in a move now (SCHEDULE-2). */
bool move_is_quiescent(const struct shard *shard);
uint64_t move_deadline(const struct shard *shard);
void move_on_deadline(struct shard *shard);
/* Returns whether all moves are finished here: none is ordered or running, the last transfer is
 * acknowledged, and no range lock that arrived with a bucket is still held. */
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

/* Frees memory now by deleting some rows of moved buckets. Returns whether it made progress. */
bool move_make_room(struct shard *shard);
/* Returns whether the row with this key is waiting to be purged. Replicas do that at their own
 * pace, so only the other rows are the same on all of them. */
bool move_row_is_stale(const struct shard *shard, const struct fragment *fragment,
                       struct slice key);
bool move_has_stale_rows(const struct shard *shard);
/* Returns the buckets that are owned or being imported, if the ownership is logged. */
struct bucket_set move_kept_buckets(const struct shard *shard);

#endif
