/* storage/txn/participant_cache.h: what a shard tells a SQL daemon so that the daemon can cache
 * locked rows (X18) and defer writes to them (X19).
 *
 *   (PARTICIPANT-CACHE-1) A reply lists a key only with a lock that the transaction holds after the
 *       scan has passed the key, and with the newest row that the transaction sees.
 *   (PARTICIPANT-CACHE-2) A lock is listed as exclusive only if the transaction counts as a writer
 *       of the table. A schema change therefore waits for the deferred writes too (V3).
 *   (PARTICIPANT-CACHE-3) The shard allows deferred writes only while memory and disks are far from
 *       full. The writes that it has allowed may use the reserves if that changes.
 */
#ifndef STORAGE_TXN_PARTICIPANT_CACHE_H
#define STORAGE_TXN_PARTICIPANT_CACHE_H

#include "storage/txn/run.h"

/* The locked rows that a reply offers to the SQL daemon's cache. A zeroed list accepts none. */
struct locked_rows {
    struct buffer packed;
    size_t bytes_max;
};

static inline struct locked_rows locked_rows_of(const struct run *run, uint32_t bytes_max) {
    return (struct locked_rows){buffer_of(run->out->arena), MIN(bytes_max, LOCKED_ROWS_BYTES_MAX)};
}
/* Lists the key and its row, unless the transaction has no lock on it or the row does not fit. */
void locked_rows_add(struct locked_rows *rows, const struct run *run, struct shard_table *table,
                     const struct fragment_key *key);
/* Returns how many bytes of writes a SQL daemon may buffer and send later without awaiting a reply.
 * It is 0 if memory or disk space is short, as such writes must not fail. */
uint32_t participant_deferred_bytes_max(const struct shard *shard);

#endif
