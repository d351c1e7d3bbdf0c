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
#include "wire/configuration.h"

struct cluster;

struct watermark_entry {
    struct list_link link;
    uint64_t number;
};

struct watermark_tracker {
    struct list open; /* The unfinished transactions (LOW-WATERMARK-1). */
    uint64_t next_number;
    uint64_t open_count;
    /* When the shards must next be told which transactions have finished, or UINT64_MAX if there is
     * nothing new to report. */
    uint64_t report_at_us;
};

void low_watermark_open(struct watermark_tracker *low_watermark);
/* Assigns the next transaction number to `link`, tracks it as unfinished, and returns the number.
 */
uint64_t low_watermark_add(struct cluster *cluster, struct watermark_entry *link);
/* Hands a number and its place in the list over to another entry, as from a transaction to its
 * committer. */
void low_watermark_move(struct watermark_entry *from, struct watermark_entry *to);
/* Marks a transaction as finished, and schedules a report that lets the shards forget its outcome.
 */
void low_watermark_remove(struct cluster *cluster, struct watermark_entry *link);
void low_watermark_on_deadline(struct cluster *cluster);
/* Schedules a report of the finished transactions, because a shard with a new primary or connection
 * may have missed the last one. */
void low_watermark_on_configuration(struct cluster *cluster);

#endif
