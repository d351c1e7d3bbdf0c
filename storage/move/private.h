/* storage/move/private.h: the state of moves, and the functions that the files of this folder
 * share. */
#ifndef STORAGE_MOVE_PRIVATE_H
#define STORAGE_MOVE_PRIVATE_H

#include "storage/move/move.h"
#include "storage/state/message.h"
#include "wire/bucket_set.h"

/* The interval of retransmissions, and of the source's keepalive messages. */
#define MOVE_REPEAT_US 100000
/* Either shard aborts a move when the other has been silent for this long. */
#define MOVE_SILENCE_US 3000000
/* The send window: the most messages to a move's target that may be unacknowledged. */
#define MOVE_WINDOW_STEPS 64
/* A portion is an eighth of its shard, or a sixteenth of a node's memory if that is more (E4). */
#define MOVE_SHARD_SHARE  8
#define MOVE_MEMORY_SHARE 16
/* The memory that a row takes besides its key and its bytes, without secondary indexes. */
#define MOVE_ROW_OVERHEAD_BYTES 48
/* A pass that has met a damaged block tries it again after this time. */
#define MOVE_DAMAGED_US 1000000

/* The logged progress of bucket moves. It is the same on all replicas at one log position. The
 * owned buckets are in shard->ownership. */
struct move_ledger {
    uint16_t source; /* the shard from which `importing` comes, or 0 if that set is empty */
    struct bucket_set importing;
    uint64_t ready_round; /* the id of the undecided transfer of the `ready` buckets, or 0 */
    struct bucket_set ready;
    /* The last CEDE record, by which this shard gave buckets away. It is kept for retransmission
     * until the target confirms that it owns them, and is empty otherwise. */
    struct slice cession_bytes;
    struct record_move cession;
    struct arena cession_arena;
};

/* A resumable scan over all tables whose rows are distributed by bucket. */
struct move_walk {
    uint32_t table_id; /* the table being scanned, or a lower bound for the next one */
    bool is_done;
    struct fragment_walk rows;
    struct arena walk_arena;
};

struct move_purge {
    struct machine machine;
    struct bucket_set stale;   /* buckets no longer owned or imported, but not yet deleted */
    struct bucket_set passing; /* the subset of `stale` that the running scan deletes */
    struct bucket_set unsaved; /* buckets whose purge no checkpoint has yet (PURGE-6) */
    struct move_walk walk;
    uint64_t position;        /* that of the last MOVE record after which buckets were stale */
    uint64_t generation;      /* the flush for which the purge waits, or 0 */
    uint64_t tombstone_count; /* those that it has put into memory since the last one (PURGE-4) */
    uint64_t resume_us;
    /* The store_checkpoint_count that ends the wait of `unsaved`, or 0, and its next check. */
    uint64_t checkpoint_count, poll_us;
};

/* The numbered messages (steps) with rows or commands that a move's target has not stored yet. */
struct move_stream {
    struct list steps; /* struct stream_step, in the order of their numbers */
    size_t queued_bytes;
    /* The numbers of the last step that was queued, sent, and stored by the target. */
    uint64_t queued, sent, stored;
    struct buffer rows; /* rows collected for the next IMPORT message */
    uint32_t row_count;
    struct arena rows_arena;
    uint64_t sent_us;   /* when the last message was sent */
    uint64_t heard_us;  /* when the target last replied OK or acknowledged more steps */
    uint64_t resume_us; /* the end of the backoff after the target rejected a step */
    /* The last step that the target has refused because it lacks a table's definition, or 0. */
    uint64_t refused;
    enum status failure;    /* If it is not OK, the stream is incomplete and the move must end. */
    uint64_t copy_sequence; /* the last message that has rows of the copy */
    bool target_has_clients;
    uint64_t ready_position; /* log position of the target's vote to take the buckets, or 0 */
};

struct move_export {
    struct machine machine; /* enum export_state */
    /* The controller's command to move `ordered` to the shard order_target (0 if none). */
    uint16_t order_target;
    struct bucket_set ordered;
    uint64_t order_until_us;
    uint32_t id_count;      /* a counter that generates the ids of moves and transfer rounds */
    uint32_t next_bucket;   /* the round-robin cursor for choosing the next buckets to move */
    uint32_t portion_max;   /* the most buckets that the next move may copy together */
    uint64_t not_before_us; /* delays the next move, chunk of copied rows or transfer round */
    enum move_obstacle obstacle;
    uint64_t bytes_sent;
    /* The move in progress, which covers one portion of the ordered buckets. */
    uint16_t target;
    uint64_t move_id;
    struct bucket_set remaining; /* the buckets of this move that the shard still owns */
    struct move_stream stream;
    struct fragment_listener listener;
    struct move_walk walk;
    uint64_t copied_bytes, copied_bytes_max;
    uint32_t copied_rows;   /* rows sent by the current chunk of the scan */
    uint64_t history_start; /* newest commit when the copy ended; older snapshots must end first */
    uint32_t ceded_count;
    uint64_t advanced_us; /* when the copy or the last transfer finished; detects stalls */
    /* The current round, which is one attempt to give the blocked buckets `closed` to the
     * target. */
    uint64_t round, ready_step; /* its id, and the number of the message that asks for a vote */
    struct bucket_set closed;
    uint64_t since_us; /* when the wait for snapshots, transactions or the vote began */
    uint64_t drain_us; /* when new transactions may next be blocked to free busy buckets */
    uint32_t drain_failure_count, promise_failure_count;
    /* The delivery of the commit decision (ledger.cession) to the target. */
    uint64_t announce_us; /* when it is sent again, or 0 if it has not been sent */
    uint64_t taken_round; /* the last ownership transfer that the target has acknowledged */
};

struct move_import {
    /* The last move that this primary has begun to import. It goes on while is_open is set. */
    uint16_t source;
    uint64_t move_id;
    bool is_open;
    struct bucket_set buckets;
    uint64_t accepted, stored; /* numbers of the source's last logged and last applied message */
    /* The log position and size of each unapplied IMPORT message, by sequence number. */
    struct {
        uint64_t position;
        size_t bytes;
    } steps[MOVE_WINDOW_STEPS];
    size_t pending_bytes;    /* the sum of those sizes */
    uint64_t ready_position; /* log position of the last vote to take buckets, or 0 after a no */
    uint64_t heard_us;
    bool lacks_memory;
    uint64_t lacking_turn; /* the turn of eviction since which it does */
};

struct move_adopt {
    struct machine machine; /* enum adopt_state */
    uint16_t source;
    uint64_t round;
    uint64_t ask_us;     /* when to ask again for the source's decision or the snapshot counter */
    uint64_t request_id; /* identifies the pending request for the snapshot counter */
    struct cession cession; /* the source's commit decision; valid from ADOPT_FETCHING on */
    struct arena cession_arena;
};

struct move {
    struct move_ledger ledger;
    struct move_purge purge;
    uint64_t wake_us; /* when move_work must run again */
    /* Only a primary uses the remaining fields. */
    uint64_t position; /* the log position of the last MOVE record appended (STORAGE-MOVE-2) */
    struct move_export export;
    struct move_import import;
    struct move_adopt adopt;
    uint32_t reported_version;
    uint64_t report_us;        /* when to report the owned buckets to the controller again */
    uint64_t checked_revision; /* a configuration revision that already shows reported_version */
    uint64_t bucket_bytes, measured_us; /* the last result of move_bucket_bytes, and its time */
};

/* ---- move.c ---- */

/* Returns whether `at_us` has passed. If not, it schedules move_work for that time. */
bool move_is_due(struct shard *shard, uint64_t at_us);
/* Emits a message to another shard's primary. Returns NULL if that shard has none. */
struct message *move_message(struct shard *shard, enum message_kind kind, uint16_t to_shard,
                             struct effects *out);
/* Returns the size of the rows and indexes in an average bucket. */
uint64_t move_bucket_bytes(struct shard *shard);

/* ---- ledger.c ---- */

void ledger_open(struct shard *shard);
void ledger_forget(struct shard *shard);
/* Returns whether the primary may append a MOVE record: the previous one is applied
 * (STORAGE-MOVE-2), and no change of primary has paused the shard. move_work runs when that
 * changes. */
bool ledger_may_append(const struct shard *shard);
/* Appends `step` as a MOVE record, adding `buckets` and the resulting set of owned buckets. */
void ledger_append(struct shard *shard, struct record_move step, const struct bucket_set *buckets,
                   struct effects *out);
/* Hides from readers the buckets that are being imported or purged (PURGE-6). */
void ledger_hide(struct shard *shard);

/* ---- walk.c ---- */

void walk_open(struct move_walk *walk, struct chunk_source *source);
/* Frees the scan's memory, and rewinds it to the first table. */
void walk_reset(struct move_walk *walk);
/* Refills the scan's work budget for one more chunk. */
void walk_renew(struct move_walk *walk, uint32_t rows);
/* Finds the fragment in which the scan continues. Returns END after the last table, and BUSY if the
 * budget is used up. */
MUST_USE enum status walk_fragment(struct shard *shard, struct move_walk *walk,
                                   struct fragment **fragment_out);
void walk_end_fragment(struct move_walk *walk);

/* ---- purge.c ---- */

void purge_open(struct shard *shard);
void purge_forget(struct shard *shard);
void purge_add(struct shard *shard, const struct bucket_set *buckets);
/* Deletes the next chunk of rows of moved buckets, unless the purge is pausing. */
void purge_work(struct shard *shard);
/* Returns OK if no old rows of these buckets remain. Otherwise it deletes a chunk of rows, and
 * returns END (call again), FULL, NOT_CACHED or DAMAGED. */
MUST_USE enum status purge_finish(struct shard *shard, const struct bucket_set *buckets);

/* ---- stream.c ---- */

void stream_open(struct shard *shard);
/* Frees all queued messages, and restarts the sequence numbers at 1. */
void stream_reset(struct shard *shard);
/* Queues the buffered rows and then the message `step`. Returns its sequence number. */
uint64_t stream_add_step(struct shard *shard, const struct import *step);
void stream_add_row(struct shard *shard, const struct record_row *row);
/* Returns whether the send queue has room for more of the moving buckets' existing rows. */
bool stream_takes_copy(const struct shard *shard);
/* Returns whether the backlog is so small that the target would store a new message promptly. */
bool stream_is_short(const struct move_stream *stream);
void stream_on_imported(struct shard *shard, const struct imported *reply);
void stream_send(struct shard *shard, struct effects *out);
void stream_send_end(struct shard *shard, struct effects *out);

/* ---- export.c ---- */

void export_open(struct shard *shard);
void export_step_down(struct shard *shard, struct effects *out);
void export_on_order(struct shard *shard, const struct move_buckets *order);
void export_on_imported(struct shard *shard, const struct imported *reply);
/* Copies the next chunk of rows, if a copy is running and may go on. */
void export_copy(struct shard *shard);
void export_work(struct shard *shard, struct effects *out);
/* Ends the current move. Buckets that were not transferred stay here, and may be retried. */
void export_end(struct shard *shard, struct effects *out);
/* Returns the buckets that the controller wants moved and that the shard still owns. */
struct bucket_set export_wanted(const struct shard *shard);
uint64_t export_next_id(struct shard *shard);

/* ---- cut_over.c ---- */

/* Advances the transfer of ownership, which follows the copy (EXPORT_AGING and later states). */
void cut_over_work(struct shard *shard, struct effects *out);
/* Repeats to the target that the buckets are now its own, and logs its acknowledgement. */
void cut_over_announce(struct shard *shard, struct effects *out);
void cut_over_on_query(struct shard *shard, const struct query_cession *query, struct effects *out);

/* ---- blocker.c ---- */

void blocker_describe(const struct shard *shard, struct json_builder *json);

/* ---- import.c ---- */

void import_on_step(struct shard *shard, const struct message *message, struct effects *out);
void import_work(struct shard *shard, struct effects *out);
void import_close(struct shard *shard);

/* ---- adopt.c ---- */

void adopt_open(struct shard *shard);
void adopt_end(struct shard *shard);
void adopt_on_cession(struct shard *shard, const struct cession *cession, struct effects *out);
void adopt_work(struct shard *shard, struct effects *out);

#endif
