/* stream_node.h: the state machine of a stream node, which writes the cluster's binlog (S6).
 *
 *     shards --> fetcher --> merger --> changes --> renderer --> files --> SQL daemons
 *
 * Like a store, it turns events into effects (wire/step.h). README.md has the design.
 */
#ifndef BINLOG_STREAM_STREAM_NODE_H
#define BINLOG_STREAM_STREAM_NODE_H

#include "binlog/file/files.h"
#include "binlog/stream/merger.h"

#define STREAM_MEMORY_BYTES_DEFAULT (4 * GIB)

/* Every number that is 0 selects its default. */
struct stream_node_options {
    struct binlog_files_options files;
    /* The most bytes of log that the node holds in memory. Large transactions go to files long
     * before that (S4c). If the others exceed it, the node gives up its copy of the stream. */
    uint64_t memory_bytes;
    /* Tests set these. The node reads ahead by window_bytes (FETCHER-3), and takes a checkpoint at
     * most every checkpoint_us. */
    uint64_t window_bytes, checkpoint_us;
};

struct stream_node;

/* The options are copied. */
struct stream_node *stream_node_open(const struct stream_node_options *options, uint64_t now_us,
                                     struct effects *out);
void stream_node_step(struct stream_node *node, const struct event *event, struct effects *out);

/* Ends the node's fiber, if it has one. The simulator calls this before it frees the memory. */
void stream_node_abandon(struct stream_node *node);

struct binlog_files *stream_node_files(const struct stream_node *node);

struct stream_node_state {
    /* The files have every transaction up to this timestamp. It is 0 if the node is not writing. */
    uint64_t written_timestamp;
    uint64_t begin_timestamp; /* The stream has the commits above this timestamp. */
    uint64_t held_bytes;      /* The log that has been fetched and is not written yet. */
    /* A shard that keeps a wanted timestamp from being closed, or 0. */
    uint16_t awaited_shard;
    /* How often this process has given up its files, and how often a defect was the cause. */
    uint32_t loss_count, defect_count;
};
struct stream_node_state stream_node_state(const struct stream_node *node);
/* Adds the members of the node's status to an open JSON object. */
void stream_node_describe(const struct stream_node *node, struct json_builder *json);

#endif
