/* storage/state/binlog.h: what one replica of a shard knows about the cluster's binlog (S3, S6).
 *
 * The primary follows the configuration by logging BINLOG records (storage/feed/switch.c), and all
 * replicas apply them. Any stage may also change to `off`, or to `on` for another binlog:
 *
 *     off --> on --the transactions that logged before `on` have ended--> ready
 */
#ifndef STORAGE_STATE_BINLOG_H
#define STORAGE_STATE_BINLOG_H

#include "wire/binlog_state.h"

struct shard;

enum shard_binlog_stage { SHARD_BINLOG_OFF, SHARD_BINLOG_ON, SHARD_BINLOG_READY };

/* Whether the binlog is on, as of some log position. All fields are 0 while it is off. */
struct binlog_switch {
    enum shard_binlog_stage stage;
    uint64_t binlog_id;
    uint64_t on_position; /* the log position of the record that turned the binlog on */
};

/* How much of the log one stream node (a process that writes the binlog) still needs, as of its
 * last LOG_RELEASE message. It is kept only in memory (LOG-FEED-5). */
struct binlog_release {
    uint16_t node;
    uint64_t binlog_id;
    uint64_t position; /* The first position that the node may still fetch. */
    /* The lowest position of all stream nodes when that message arrived. The node may since have
     * lost its files, and be copying a checkpoint of the other node that is this old (S6a). */
    uint64_t fallback_position;
};

struct shard_binlog {
    struct binlog_switch applied;
    /* Like `applied`, but including unapplied records. It is off except on a serving primary. */
    struct binlog_switch appended;
    struct binlog_release releases[BINLOG_MEMBERS_MAX];
};

/* Records that a binlog writer (stream node) needs no log record before `position`. It ignores a
 * node that is no member of the configuration's binlog. */
void shard_binlog_release(struct shard *shard, uint16_t node, uint64_t position);
/* Returns the first log position that any binlog writer may still fetch, or 0 without a binlog. */
uint64_t shard_binlog_kept_position(const struct shard *shard);
/* Returns the first log position that a live binlog writer may still fetch. A dead node does not
 * count, because it can copy the binlog from a live one. If none is live, the node that is furthest
 * ahead counts. Returns LOG_FEED_FINISHED if the configuration has no binlog. */
uint64_t shard_binlog_needed_position(const struct shard *shard);
bool shard_binlog_has_live_member(const struct shard *shard);
/* Returns whether a stream node lags by more than half of the log that is kept for it (S4d). */
bool shard_binlog_is_far_behind(const struct shard *shard);

#endif
