/* cluster/txn/lock_report.h: the reports that show transactions and locks to
 * administrators. wire/lock_report.h describes the items of a report. */
#ifndef CLUSTER_TXN_LOCK_REPORT_H
#define CLUSTER_TXN_LOCK_REPORT_H

#include "base/status.h"
#include "base/wait.h"
#include "wire/lock_report.h"

struct cluster;
struct message;
struct txn;

struct lock_report_page;
struct lock_reports {
    bool is_cut;           /* Items were omitted, because there are too many. */
    uint32_t silent_count; /* The shards that did not send all of their pages. */
    uint16_t silent_shard; /* The first of them. */
    uint64_t wait_count;   /* For LOCK_REPORT_WAIT_COUNT, the requests that wait for a lock. */
    /* The pages that lock_reports_next has yet to read. */
    struct lock_report_page *pages;
    uint32_t page_count;
};
/* Collects the reports of all shards in `arena`, up to about 16 MiB. It suspends the fiber, and
 * waits at most a second for each page. Returns OK, CANCELLED, or UNAVAILABLE without a
 * configuration. */
MUST_USE enum status cluster_lock_report(struct cluster *cluster, struct waiter *waiter,
                                         enum lock_report_topic topic, struct arena *arena,
                                         struct lock_reports *reports_out);
/* Takes the next item from the reports. Returns false after the last. */
bool lock_reports_next(struct lock_reports *reports, struct report_item *item_out,
                       uint16_t *shard_out);

struct txn_facts {
    const struct waiter *waiter; /* The fiber that runs the transaction. */
    uint32_t incarnation;
    uint64_t number; /* It is 0 until the transaction requests a lock. */
    uint64_t age_us, rows_written;
    uint8_t isolation; /* enum isolation */
    bool is_read_only, is_autocommit, has_snapshot;
    bool is_internal;    /* It lacks the option is_of_client. */
    bool has_begun;      /* It has read, locked or written rows, or has taken a snapshot. */
    bool is_rolled_back; /* Its session has not ended it yet. */
};
struct txn_facts txn_facts_of(const struct txn *txn);
/* Iterates over this daemon's open transactions. Pass NULL first. Returns NULL after the last. The
 * fiber must not wait in between. */
const struct txn *cluster_next_txn(const struct cluster *cluster, const struct txn *txn);

/* A wait of this daemon that a shard has found on a cycle (DEADLOCK_SIDE). */
struct deadlocked_wait {
    uint64_t deadlock_id;
    uint16_t shard;
    bool is_victim;
    struct reported_lock wanted, blocking;
    const struct txn *txn; /* It is NULL if the wait has already ended. */
};
/* `on_wait` runs outside any fiber, so it must not wait. */
struct deadlock_listener {
    void (*on_wait)(void *context, const struct deadlocked_wait *wait);
    void *context;
};
void cluster_set_deadlock_listener(struct cluster *cluster,
                                   const struct deadlock_listener *listener);
/* Passes a DEADLOCK_SIDE to the listener. Only cluster_step calls it. */
void lock_report_on_deadlock_side(struct cluster *cluster, const struct message *message);

#endif
