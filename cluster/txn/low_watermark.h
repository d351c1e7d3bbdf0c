/* cluster/txn/low_watermark.h: transaction numbers, and which of them are over everywhere (X5).
 *
 *   (LOW-WATERMARK-1) Numbers rise; what has one is in the list, in the order of numbers, from its
 *       first locking or writing request until every participant has acknowledged its outcome.
 *   - The mark is the next number, its exceptions are the list. */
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
    struct list open; /* LOW-WATERMARK-1 */
    uint64_t next_number;
    uint64_t open_count;
    uint64_t report_at_us; /* UINT64_MAX: nothing to report */
};

void low_watermark_open(struct watermark_tracker *low_watermark);
uint64_t low_watermark_add(struct cluster *cluster, struct watermark_entry *link);
/* The number goes on in another object. */
void low_watermark_move(struct watermark_entry *from, struct watermark_entry *to);
void low_watermark_remove(struct cluster *cluster, struct watermark_entry *link);
void low_watermark_on_deadline(struct cluster *cluster);
/* A shard has a new primary or connection: it may have missed the last one. */
void low_watermark_on_configuration(struct cluster *cluster);

#endif
