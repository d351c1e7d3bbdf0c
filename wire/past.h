/* wire/past.h: the messages and lists of the history, which keeps past states readable (H1).
 *
 * docs/internals/protocol/history.md has the rules. All of it needs FORMAT_LEVEL_0_12.
 */
#ifndef WIRE_PAST_H
#define WIRE_PAST_H

#include "base/limits.h"
#include "wire/message_field.h"

#define PAST_POINTS_MAX       2048u
#define PAST_DETAIL_BYTES_MAX (32 * KIB)

/* A restore point, which is a snapshot that the sorted files keep. */
struct past_point {
    uint64_t timestamp;
    uint64_t time_us;   /* The time of day. No commit in the snapshot was requested after it. */
    uint32_t version;   /* The dictionary has at least this version in the snapshot. */
    bool precedes_drop; /* The next change of the dictionary drops a table or a column. */
};
void past_point_pack(struct buffer *out, const struct past_point *point);
/* Returns false at the end of the list, and fails the reader if that is malformed. */
bool past_point_unpack(struct reader *reader, struct past_point *point_out);

/* A risky transaction or a schema change (H4). */
struct past_change {
    uint64_t id;
    uint64_t before, after; /* The timestamps of its two restore points. */
    uint64_t time_us;       /* The time of day just before it took effect. */
    uint64_t row_count;     /* The rows that it has updated or deleted. It is 0 for DDL. */
    uint32_t series; /* Repetitions of a statement have the same one, and are forgotten first. */
    struct slice detail; /* Only SQL daemons interpret it (cluster/past/change.c). */
};
void past_change_pack(struct buffer *out, const struct past_change *change);
bool past_change_unpack(struct reader *reader, struct past_change *change_out);

enum past_op {
    PAST_FIND = 1, /* Returns the newest point that is not after time_us, or OUT_OF_RANGE. */
    PAST_LIST = 2, /* Returns all points and changes. */
    /* Both return a point just before a change, whose timestamp identifies it in PAST_END. The
     * sender of the first must hold all locks of its transaction. */
    PAST_BEGIN_COMMIT = 3,
    PAST_BEGIN_DDL = 4,
    /* Lists `change`. Its `after` is the commit timestamp, or 0 for DDL. If the field is empty,
     * the change after `timestamp` has failed. */
    PAST_END = 5,
    PAST_ERASE = 6, /* Removes the points before time_us. */
};
/* PAST_REQUEST: SQL daemon -> system shard. The reply is PAST_REPLY. Its status is NOT_FOUND while
 * no history is kept. BUSY asks for a repetition with the reply's `position`, which names the log
 * record that the answer has to reflect. oldest_us is the oldest moment that PAST_FIND accepts. */
#define PAST_REQUEST_FIELDS(F)                                                                     \
    F(u8, op) F(u64, position) F(u64, timestamp) F(u64, time_us) F(bytes, change)
#define PAST_REPLY_FIELDS(F)                                                                       \
    F(u8, status) F(u64, position) F(u64, oldest_us) F(bytes, points) F(bytes, changes)

/* PAST_TRIM: storage daemon -> system shard. The daemon lacks room for the points below this
 * timestamp (H6). UINT64_MAX also stops new points for some seconds. It repeats the message. */
#define PAST_TRIM_FIELDS(F) F(u64, below)

/* PAST_RELEASE: system shard -> controller. No restore point needs the tables and columns that
 * were dropped up to this dictionary version. At most table_count_max of the later ones should
 * stay in the shards (H5). The system shard repeats it while the dictionary lists any drop. */
#define PAST_RELEASE_FIELDS(F) F(u32, version) F(u32, table_count_max)

MESSAGE_STRUCT(past_request, PAST_REQUEST_FIELDS)
MESSAGE_STRUCT(past_reply, PAST_REPLY_FIELDS)
MESSAGE_STRUCT(past_trim, PAST_TRIM_FIELDS)
MESSAGE_STRUCT(past_release, PAST_RELEASE_FIELDS)

#endif
