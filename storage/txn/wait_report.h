/* storage/txn/wait_report.h: a shard's side of the deadlock detector in the system shard (X10). The
 * shard reports its lock waits, confirms the edges of a cycle, and ends the victim. */
#ifndef STORAGE_TXN_WAIT_REPORT_H
#define STORAGE_TXN_WAIT_REPORT_H

#include "storage/txn/participant.h"

#define WAIT_REPORT_US 20000 /* only waits that are at least this old are reported */

void wait_report_open(struct wait_report *report, struct arena *arena, uint32_t slot_count);
/* Schedules a report, because a lock wait has begun. */
void wait_report_want(struct shard *shard);
/* Sends the next portion of this shard's lock waits to the deadlock detector, if a report is due.
 */
void wait_report_on_deadline(struct shard *shard, struct effects *out);
uint64_t wait_report_deadline(const struct shard *shard);
/* Confirms a cycle's edges in this shard. If they all still exist, it forwards the cycle to the
 * next shard or aborts the victim. */
void wait_report_on_victim(struct shard *shard, const struct message *message, struct effects *out);

#endif
