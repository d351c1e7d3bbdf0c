/* storage/move/private.h: the state of moves, and the functions that the files of this folder
 * share. */
#ifndef STORAGE_MOVE_PRIVATE_H
#define STORAGE_MOVE_PRIVATE_H

#include "storage/move/move.h"
#include "storage/state/message.h"
#include "wire/bucket_set.h"

/* The interval at which unanswered messages are repeated, and a source shows that it is alive. */
#define MOVE_REPEAT_US 100000
/* Either side gives a move up when the other has not taken part in it for this long. */
#define MOVE_SILENCE_US 3000000
/* The most steps that the target has not stored yet. */
#define MOVE_WINDOW_STEPS 64
/* One portion takes at most this share of a node's memory, unless it is a single bucket (E4). */
#define MOVE_MEMORY_SHARE 16

/* The state from the MOVE records. It is the same on all replicas at one log position. The owned
 * buckets are in shard->ownership. */
struct move_ledger {
    uint16_t source; /* the shard from which `importing` comes, or 0 if that set is empty */
    struct bucket_set importing;
    uint64_t ready_round; /* the undecided round for which `ready` is promised, or 0 */
    struct bucket_set ready;
    /* The CEDE record whose buckets the target is not known to own. Its bytes are empty if there is
     * none. */
    struct slice cession_bytes;
    struct record_move cession;
    struct arena cession_arena;
};

/* A pass over the rows of all tables that move. */
struct move_walk {
    uint32_t table_id; /* the table that is being passed, or a lower bound for the next one */
    bool is_done;
    struct fragment_walk rows;
    struct arena walk_arena;
};

struct move_purge {
    struct machine machine;
    struct bucket_set stale;   /* Rows of these buckets may be left on this replica. */
    struct bucket_set passing; /* the part of `stale` that the running pass removes */
    struct move_walk walk;
    uint64_t resume_us;
};

struct move_throttle {
    /* The log position whose confirmation is being timed, or 0, and when the timing began. */
    uint64_t sample_position, sample_us;
    uint64_t latency_us, latency_us_min; /* of the last sample and of the fastest, or 0 */
    uint32_t row_pause_us; /* the pause for each copied row while clients are served */
    uint64_t adjust_us;    /* when row_pause_us may change again */
};

/* The steps that a source has made and the target has not stored yet. */
struct move_stream {
    struct list steps; /* struct stream_step, in the order of their numbers */
    size_t queued_bytes;
    /* The numbers of the last step that was queued, sent, and stored by the target. */
    uint64_t queued, sent, stored;
    struct buffer rows; /* the rows of the next step */
    uint32_t row_count;
    struct arena rows_arena;
    uint64_t sent_us;   /* when the last message was sent */
    uint64_t heard_us;  /* when the target last answered without a complaint */
    uint64_t resume_us; /* Nothing is sent before this time, because the target has refused. */
    /* The last step that the target has refused because it lacks a table's definition, or 0. */
    uint64_t refused;
    enum status failure; /* If it is not OK, the stream is incomplete and the move must end. */
    enum move_pressure pressure; /* as the target last reported it */
    uint64_t ready_position;     /* as the target last reported it */
};

struct move_export {
    struct machine machine; /* enum export_state */
    /* The controller's order. It has lapsed if order_target is 0. */
    uint16_t order_target;
    struct bucket_set ordered;
    uint64_t order_until_us;
    uint32_t id_count;      /* the ids of moves and rounds that this term has used */
    uint32_t next_bucket;   /* where the choice of the next portion begins */
    uint32_t portion_max;   /* the most buckets that the next portion may have */
    uint64_t not_before_us; /* the earliest time for the next portion, slice of rows or round */
    enum move_obstacle obstacle;
    uint64_t bytes_sent;
    /* The present move. */
    uint16_t target;
    uint64_t move_id;
    struct bucket_set remaining; /* the buckets of the portion that are not ceded yet */
    struct move_stream stream;
    struct fragment_listener listener;
    struct move_walk walk;
    uint64_t copied_bytes;
    uint32_t copied_rows;   /* in the present slice */
    uint64_t history_start; /* the max commit timestamp at the end of the copy */
    uint32_t ceded_count;
    uint64_t advanced_us; /* when the copy or the last round ended */
    /* The present round of the cut-over. */
    uint64_t round, ready_step; /* its id, and the number of its READY step */
    struct bucket_set closed;
    uint64_t since_us; /* when the draining or the promising began */
    uint64_t drain_us; /* the earliest time for the next draining */
    uint32_t drain_failure_count, promise_failure_count;
    /* The ledger's cession. */
    uint64_t announce_us; /* when it is sent again, or 0 if it has not been sent */
    uint64_t taken_round; /* the last round that the target has confirmed */
};

struct move_import {
    /* The last move that this primary has begun to import. It goes on while is_open is set. */
    uint16_t source;
    uint64_t move_id;
    bool is_open;
    struct bucket_set buckets;
    uint64_t accepted, stored; /* as in the message IMPORTED */
    /* The log position and the size of each step after `stored`, by its number. */
    struct {
        uint64_t position;
        size_t bytes;
    } steps[MOVE_WINDOW_STEPS];
    size_t pending_bytes;    /* the sum of those sizes */
    uint64_t reserved_bytes; /* this move's part of store->import_reserved_bytes */
    uint64_t ready_position; /* of the last READY step's record, or 0 if it was refused */
    uint64_t heard_us;
};

struct move_adopt {
    struct machine machine; /* enum adopt_state */
    uint16_t source;
    uint64_t round;
    uint64_t ask_us;        /* when the question or the request for the counter is sent next */
    uint64_t request_id;    /* of the request for the counter */
    struct cession cession; /* valid from ADOPT_FETCHING on */
    struct arena cession_arena;
};

struct move {
    struct move_ledger ledger;
    struct move_purge purge;
    uint64_t wake_us; /* when move_work must run again */
    /* Only a primary uses the remaining fields. */
    uint64_t position; /* of the last MOVE record that it has appended (STORAGE-MOVE-2) */
    struct move_export export;
    struct move_import import;
    struct move_adopt adopt;
    struct move_throttle throttle;
    uint32_t reported_version;
    uint64_t report_us;                 /* when reported_version is reported again */
    uint64_t checked_revision;          /* a configuration that is known to have reported_version */
    uint64_t bucket_bytes, measured_us; /* the last result of move_bucket_bytes, and its time */
};

/* ---- move.c ---- */

/* Returns whether the time has come. If not, move_work runs again at that time. */
bool move_is_due(struct shard *shard, uint64_t at_us);
/* Emits a message to another shard's primary. Returns NULL if that shard has none. */
struct message *move_message(struct shard *shard, enum message_kind kind, uint16_t to_shard,
                             struct effects *out);
/* Returns the memory of the rows and indexes in an average bucket. */
uint64_t move_bucket_bytes(struct shard *shard);
/* Returns the memory that the smallest replica could still give to rows. */
uint64_t move_free_bytes(const struct shard *shard);

/* ---- ledger.c ---- */

void ledger_open(struct shard *shard);
void ledger_forget(struct shard *shard);
/* Returns whether the primary may append a MOVE record now (STORAGE-MOVE-2). If not, a turn ends
 * when it may. */
bool ledger_may_append(const struct shard *shard);
/* Appends a MOVE record. It fills in `buckets`, and the ownership after the step. */
void ledger_append(struct shard *shard, struct record_move step, const struct bucket_set *buckets,
                   struct effects *out);
/* Hides the rows of the importing and the stale buckets. */
void ledger_hide(struct shard *shard);

/* ---- walk.c ---- */

void walk_open(struct move_walk *walk, struct chunk_source *source);
/* Frees the memory of a pass, and returns to the first table. */
void walk_reset(struct move_walk *walk);
/* Gives the pass the budget for one slice of rows, and returns the number of those rows. */
uint32_t walk_renew(const struct shard *shard, struct move_walk *walk);
/* Finds the fragment in which the pass continues. Returns END after the last table, and BUSY if the
 * budget is used up. */
MUST_USE enum status walk_fragment(struct shard *shard, struct move_walk *walk,
                                   struct fragment **fragment_out);
void walk_end_fragment(struct move_walk *walk);

/* ---- purge.c ---- */

void purge_open(struct shard *shard);
void purge_forget(struct shard *shard);
void purge_add(struct shard *shard, const struct bucket_set *buckets);
/* Purges some rows, unless it is time to pause. */
void purge_work(struct shard *shard);
/* Purges some rows if any of these buckets is stale. Returns OK if none is, and otherwise END or
 * FULL. */
MUST_USE enum status purge_finish(struct shard *shard, const struct bucket_set *buckets);

/* ---- throttle.c ---- */

void throttle_begin_sample(struct shard *shard);
enum move_pressure throttle_pressure(const struct shard *shard);
/* Returns the pause after a slice of rows, under the higher pressure of the two shards. */
uint64_t throttle_pause_us(struct move_throttle *throttle, enum move_pressure pressure,
                           uint32_t row_count, uint64_t now_us);

/* ---- stream.c ---- */

void stream_open(struct shard *shard);
/* Frees all steps, and begins again at number 1. */
void stream_reset(struct shard *shard);
/* Queues a step after all rows so far, and returns its number. */
uint64_t stream_add_step(struct shard *shard, const struct import *step);
void stream_add_row(struct shard *shard, const struct record_row *row);
/* Returns whether the copy may add more rows. */
bool stream_has_room(const struct move_stream *stream);
/* Returns whether the target would store a further step promptly. */
bool stream_is_short(const struct move_stream *stream);
void stream_on_imported(struct shard *shard, const struct imported *reply);
void stream_send(struct shard *shard, struct effects *out);
/* Tells the target that the move has ended. */
void stream_send_end(struct shard *shard, struct effects *out);

/* ---- export.c ---- */

void export_open(struct shard *shard);
void export_step_down(struct shard *shard, struct effects *out);
void export_on_order(struct shard *shard, const struct move_buckets *order);
void export_on_imported(struct shard *shard, const struct imported *reply);
void export_work(struct shard *shard, struct effects *out);
/* Ends the present move. Its remaining buckets stay, and may be part of a later portion. */
void export_end(struct shard *shard, struct effects *out);
/* Returns the ordered buckets that the shard still owns. */
struct bucket_set export_wanted(const struct shard *shard);
uint64_t export_next_id(struct shard *shard);

/* ---- cut_over.c ---- */

/* Takes the next step in the states from EXPORT_AGING on. */
void cut_over_work(struct shard *shard, struct effects *out);
/* Tells the target of the ledger's cession, and logs SETTLE once it has taken the buckets. */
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
