/* storage/txn/lock_report.h: a shard's reports on its transactions, locks and deadlocks. */
#ifndef STORAGE_TXN_LOCK_REPORT_H
#define STORAGE_TXN_LOCK_REPORT_H

#include "storage/system/wait_edges.h"
#include "storage/txn/participant.h"

/* A shard reports at most this many waits of one deadlock. */
#define DEADLOCK_SIDES_MAX 16

/* Answers LOCK_REPORT (wire/lock_report.h) with one page. */
void lock_report_on_request(struct shard *shard, const struct message *message,
                            struct effects *out);
/* Sends a description of one lock wait of a deadlock to the waiter's SQL daemon, for its list of
 * recent deadlocks. `victim` identifies the cycle. The wait must still exist in this shard. */
void lock_report_deadlock_side(struct shard *shard, const struct cycle_edge *victim,
                               const struct cycle_edge *edge, struct effects *out);
/* Reports each lock wait of the deadlock for which lock_find_victim has just chosen `victim`. */
void lock_report_local_deadlock(struct shard *shard, uint32_t requester, uint32_t victim,
                                struct effects *out);

#endif
