/* cluster/txn/low_watermark.h: assigns transaction numbers, and tracks the unfinished ones (X5).
 *
 * A shard must remember a transaction's outcome while another participant may ask for it. The SQL
 * daemon therefore reports a low watermark, below which its transactions are finished. It reports
 * the next unused number as the watermark, and all unfinished transactions as exceptions. A single
 * long transaction thus does not hold back the others.
 *
 *   (LOW-WATERMARK-1) Transaction numbers rise. A transaction is in the list of unfinished ones,
 *       sorted by number, from its first locking or writing request until every participant has
 *       acknowledged its outcome.
 */
#ifndef CLUSTER_TXN_LOW_WATERMARK_H
#define CLUSTER_TXN_LOW_WATERMARK_H

#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "wire/configuration.h"

struct cluster;

struct watermark_entry {
    struct list_link link;
    uint64_t number;
    /* The transaction has sent a request to a shard that is no longer among its participants. The
     * request may still arrive, and only a watermark would then release its locks. */
    bool has_dropped_shard;
};

struct watermark_tracker {
    struct list open; /* The unfinished transactions (LOW-WATERMARK-1). */
    uint64_t next_number;
    uint64_t open_count;
    /* The shards that this daemon has used (struct watermark_shard), and those of them that wait
     * for a report, longest first (LOW-WATERMARK-2). */
    struct pool shards;
    struct map by_shard;
    struct list known, queue;
    /* When the shards must next be told which transactions have finished, or UINT64_MAX if there is
     * nothing new to report. */
    uint64_t report_at_us;
};

void low_watermark_open(struct watermark_tracker *low_watermark, struct chunk_source *source);
void low_watermark_close(struct watermark_tracker *low_watermark);
/* Assigns the next transaction number to `link`, tracks it as unfinished, and returns the number.
 */
uint64_t low_watermark_add(struct cluster *cluster, struct watermark_entry *link);
/* Hands a number and its place in the list over to another entry, as from a transaction to its
 * committer. */
void low_watermark_move(struct watermark_entry *from, struct watermark_entry *to);
/* Marks a transaction as finished. The caller must also call low_watermark_note_shard for each of
 * its participants. */
void low_watermark_remove(struct cluster *cluster, struct watermark_entry *link);
/* Schedules a report that lets the shard forget the outcome of a finished transaction. */
void low_watermark_note_shard(struct cluster *cluster, uint16_t id);
void low_watermark_on_deadline(struct cluster *cluster);
/* Schedules a report for each shard that may have missed the last one. Call it when a connection to
 * a node has opened, and with node 0 after a new configuration. */
void low_watermark_on_change(struct cluster *cluster, uint16_t connected_node);
/* Schedules a report for a shard that has refused a message without a request id. */
void low_watermark_on_refusal(struct cluster *cluster, uint16_t id);

#endif
