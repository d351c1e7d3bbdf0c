/* storage/system/past.h: the system shard's list of restore points and of risky changes (H1).
 *
 *   (PAST-1) Every replica changes the list only by applying PAST records. The primary decides what
 *       goes, so that replicas of different releases cannot disagree.
 *   (PAST-2) A timestamp is held from the moment when it is chosen until its record is applied. The
 *       published list is complete only below the oldest hold.
 */
#ifndef STORAGE_SYSTEM_PAST_H
#define STORAGE_SYSTEM_PAST_H

#include "storage/log/checkpoint.h"
#include "storage/state/state.h"

#define PAST_HOLDS_MAX 128u
/* More changes can be listed while their records are on the way. */
#define PAST_CHANGES_KEPT 256u
#define PAST_CHANGES_MAX  (PAST_CHANGES_KEPT + 2 * PAST_HOLDS_MAX)

struct kept_point {
    struct past_point point;
    uint64_t used_until_us; /* A reader has just found it, and may not have reported it yet. */
};

struct past_hold {
    struct past_point point;
    uint64_t position;    /* That of its record, or 0 while it waits for a commit (H4). */
    uint32_t incarnation; /* The SQL daemon of that commit. */
    uint64_t since_us;
};

struct system_past {
    uint64_t serial, next_id;
    uint64_t erased; /* The serial of the last record that erases, or 0. */
    struct kept_point points[PAST_POINTS_MAX];    /* They ascend by timestamp. */
    struct past_change changes[PAST_CHANGES_MAX]; /* They ascend by id, and own their details. */
    uint32_t point_count, change_count;

    /* Only the primary uses the other fields. */
    struct past_hold holds[PAST_HOLDS_MAX];
    uint32_t hold_count;
    uint64_t position;   /* That of the last record. */
    uint64_t commit_us;  /* When a commit has last asked for its floor. */
    uint32_t owed_count; /* The periodic points that are still to follow that commit. */
    uint64_t due_us, release_us;
    /* A drop is committing until the dictionary has passed this version, or until this time. */
    uint32_t drop_follows;
    uint64_t drop_until_us;
    uint64_t paused_until_us; /* A disk has no room for new points until then (H6). */
};

/* ---- past_list.c: the replicated list ---- */

MUST_USE enum status past_apply(struct system_past *past, const struct record_past *record,
                                struct chunk_source *source);
void past_items(const struct system_past *past, struct buffer *items);
void past_forget(struct system_past *past, struct chunk_source *source);
/* Returns the index of the first point at or above a timestamp. */
uint32_t past_place(const struct system_past *past, uint64_t timestamp);
struct slice past_pack_points(const struct system_past *past, struct arena *arena);

/* ---- past_thin.c: the choice of what goes ---- */

/* Fills the record's lists of removals. It also removes all points below `below`. */
void past_thin(struct shard *shard, uint64_t window_us, uint64_t below, struct record_past *record,
               struct arena *arena);
/* Returns the time of day by which points expire. */
uint64_t past_now_us(const struct shard *shard);

/* ---- past.c: the primary ---- */

void past_take_over(struct shard *shard);
void past_note_commit(struct shard *shard);
/* Returns whether a risky transaction is committing, so that no two floors may be equal (H4). */
bool past_awaits_commit(const struct system_past *past);
/* Adds the restore points to a horizon. */
void past_publish(struct shard *shard, struct horizon *news_io);
/* Encodes the field `past` of a horizon. */
struct slice past_encode(struct shard *shard, struct effects *out);
void past_before_drop(struct shard *shard, struct effects *out);
void past_on_applied(struct shard *shard);
void past_on_request(struct shard *shard, const struct message *message, struct effects *out);
void past_on_trim(struct shard *shard, const struct message *message, struct effects *out);
void past_on_deadline(struct shard *shard, struct effects *out);

#endif
