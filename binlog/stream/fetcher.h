/* fetcher.h: the stream node's side of wire/log_feed.h. It fetches the log of every shard for the
 * merger, obtains the covers that close timestamps (S2), and releases the logs (S6).
 *
 *   (FETCHER-1) Every reply states a fact that no failover changes. A late or repeated one is
 *       therefore used if it fits, and a request is simply sent again when in doubt.
 *   (FETCHER-2) Covers are requested only while a timestamp is wanted, and the snapshot is renewed
 *       at most every FETCHER_ROUND_US. An idle cluster gets none.
 *   (FETCHER-3) While the merger holds more than window_bytes, the fetcher reads only the shards
 *       with the lowest bound, and only if the merger has nothing to return. So a stalled shard or
 *       a slow disk stops the others, whose logs wait on the storage nodes. No shard is read while
 *       the writes of spill files are behind.
 *   (FETCHER-4) A shard may retire unread while a node is down. That is a gap, unless the shard
 *       never had buckets. A stream that has not begun yet begins above a later snapshot.
 */
#ifndef BINLOG_STREAM_FETCHER_H
#define BINLOG_STREAM_FETCHER_H

#include "binlog/file/files.h"
#include "binlog/stream/merger.h"

#define FETCHER_ROUND_US 10000

struct fetcher_options {
    struct chunk_source *source;
    struct binlog_files *files; /* It has the configuration, and sends the messages. */
    struct merger *merger;
    uint64_t window_bytes;
};

struct fetcher;

/* The fetcher follows the stream of the present configuration, from the merger's positions. */
struct fetcher *fetcher_open(const struct fetcher_options *options);
void fetcher_close(struct fetcher *fetcher);

/* Handles a message, and ignores those that are not for the fetcher. */
void fetcher_on_message(struct fetcher *fetcher, const struct message *message, uint64_t now_us);
/* Lets the merger advance if it has got something. Call it at each deadline, so that all replies of
 * a turn share the work. */
void fetcher_advance(struct fetcher *fetcher);
/* Returns the lowest timestamp at which the stream may begin (FETCHER-4), or 0 if none is known. */
uint64_t fetcher_fresh_snapshot(const struct fetcher *fetcher);
/* Sends the requests that are due, and sets a deadline. `wanted` is the timestamp to close. */
void fetcher_drive(struct fetcher *fetcher, uint64_t wanted, uint64_t now_us, struct effects *out);

/* Why a node cannot continue the stream. */
struct stream_failure {
    const char *reason; /* It is NULL if there is no failure. */
    bool is_defect;     /* Only a bug or damaged data explains it, and no limit does. */
};
/* The text lives as long as the fetcher. */
struct stream_failure fetcher_failure(const struct fetcher *fetcher);

/* What the fetcher has given to the merger since the last checkpoint began. */
struct fetcher_unsaved {
    uint64_t bytes;
    bool has_finished_shard; /* That shard cannot retire before the next checkpoint. */
};
struct fetcher_unsaved fetcher_unsaved(const struct fetcher *fetcher);
/* The first notes that a checkpoint has saved the merger. The second notes that this checkpoint is
 * durable, so that the logs are released up to its positions. */
void fetcher_on_saved(struct fetcher *fetcher);
void fetcher_on_durable(struct fetcher *fetcher);

#endif
