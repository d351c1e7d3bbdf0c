/* storage/state/rows.h: loading the rows that log records change (L2), and waiting for their
 * blocks (L7).
 *
 *   (STATE-ROWS-1) A record that waits continues at the change at which it has stopped. It thus
 *       needs only one resident row at a time, and finishes however fast rows are evicted.
 *   (STATE-ROWS-2) Each wait also requests the blocks for a step's worth of later changes, so that
 *       many reads are in flight although records are applied one by one.
 */
#ifndef STORAGE_STATE_ROWS_H
#define STORAGE_STATE_ROWS_H

#include "storage/state/state.h"

/* Returns the ticket for the blocks that were requested, and arranges a call of shard_on_tree. */
uint64_t shard_take_ticket(struct shard *shard);
/* Returns whether a ticket, which may be 0, is still unserved. If so, it arranges another call. */
bool shard_awaits_ticket(struct shard *shard, uint64_t ticket);

/* Returns how many rows a caller that must wait anyway should look ahead. */
uint32_t shard_prefetch_budget(const struct shard *shard);
/* These request blocks for one row, and for the rows that the operations of a record change. They
 * subtract their work from the budget, and set it to 0 when the block cache is full. */
void shard_prefetch_row(struct shard *shard, uint32_t table_id, struct slice key,
                        uint32_t *budget_io);
void shard_prefetch_ops(struct shard *shard, struct slice ops, uint32_t *budget_io);
/* Loads the rows that the operations after the first *done_bytes_io change, because they will soon
 * be needed. It skips those that it cannot load. Returns OK after the last, END after a step's
 * work, or NOT_CACHED, after which the caller must take a ticket. A call after OK loads nothing, so
 * a record that then waits for something else does not load its rows again in each turn. */
MUST_USE enum status shard_load_ops(struct shard *shard, struct slice ops, size_t *done_bytes_io);

/* Works like fragment_apply, but does without the previous version if that is damaged (R13). */
MUST_USE enum status shard_apply_image(struct shard *shard, struct fragment *fragment,
                                       const struct fragment_image *image);
/* Names the table that uses a key space, for a message. Returns NULL if none does. */
const char *shard_space_name(const struct shard *shard, uint64_t space, struct arena *arena);

/* Makes the next record wait for its blocks, and spends `budget` on the records after it. */
void shard_log_await_blocks(struct shard *shard, uint32_t budget);
/* Notes that the next record, or a failover, needs a damaged block. The shard reads that again from
 * time to time, until it succeeds or the daemon is rebuilt (R13). */
void shard_log_note_damage(struct shard *shard);
/* Returns whether one of these two waits goes on. */
static inline bool shard_log_is_waiting(struct shard *shard) {
    return shard->log.retry_us != 0 ||
           (shard->log.ticket != 0 && shard_awaits_ticket(shard, shard->log.ticket));
}

#endif
