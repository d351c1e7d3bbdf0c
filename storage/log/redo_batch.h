/* storage/log/redo_batch.h: the batch, which is the unit of atomic writing in the redo log.
 *
 * A segment file holds a sequence of batches, each starting at a multiple of 512 bytes:
 *
 *     batch: | header, 64 bytes | records | zeros up to the next multiple of 512 |
 *
 * The LSN of a batch is segment number * segment size + file offset. Segment numbers only increase,
 * but files are recycled. A file's name therefore does not identify its segment, and stale batches
 * may lie after the current ones.
 *
 *   - Two batches never share a 512-byte sector, so a torn write cannot damage an earlier batch.
 *   (REDO-BATCH-1) A batch is valid only at the LSN that its header names, and only if its epoch is
 *       not lower than the previous batch's. The epoch counts the starts of the store, and the
 *       first batch of an epoch is synced before a second one is written. Recovery therefore never
 *       mistakes the leftovers of an earlier run for the log.
 *   (REDO-BATCH-2) `follows` is the LSN at which the previous batch ended. It equals the batch's
 *       own LSN, except in the first batch of a segment.
 *   (REDO-BATCH-3) Everything below `synced_lsn` was durable when the batch was written. An invalid
 *       batch below the synced_lsn of any later batch is therefore damage. Otherwise it is the torn
 *       tail of a crash.
 */
#ifndef STORAGE_LOG_REDO_BATCH_H
#define STORAGE_LOG_REDO_BATCH_H

#include "base/bytes.h"
#include "base/status.h"

#define BATCH_HEADER_BYTES 64
#define BATCH_SECTOR_BYTES 512

struct batch {
    uint64_t lsn;           /* where the batch begins (REDO-BATCH-1) */
    uint64_t follows;       /* where the previous batch ended (REDO-BATCH-2) */
    uint64_t synced_lsn;    /* durable end of the log at the time of writing (REDO-BATCH-3) */
    uint32_t epoch;         /* the run of the store that wrote it (REDO-BATCH-1) */
    uint32_t payload_bytes; /* total size of the records */
    uint32_t record_count;
};

static inline uint64_t batch_align(uint64_t bytes) {
    return (bytes + BATCH_SECTOR_BYTES - 1) / BATCH_SECTOR_BYTES * BATCH_SECTOR_BYTES;
}
/* Returns the size of the batch on disk, including header and padding. */
static inline uint64_t batch_bytes(const struct batch *batch) {
    return batch_align(BATCH_HEADER_BYTES + (uint64_t)batch->payload_bytes);
}
static inline uint64_t batch_end(const struct batch *batch) {
    return batch->lsn + batch_bytes(batch);
}

/* Writes the header, with its checksums, and the padding around the records that are already in
 * `bytes`. `bytes` must have batch_bytes(batch) bytes. */
void batch_seal(const struct batch *batch, uint8_t *bytes);
/* Decodes a batch header from at least BATCH_HEADER_BYTES untrusted bytes. Returns CORRUPT if they
 * are not a valid header. Returns UNSUPPORTED for an intact header of another format, and then only
 * the LSN in *batch_out is meaningful. */
MUST_USE enum status batch_read_header(struct slice bytes, struct batch *batch_out);
/* Returns whether the checksum of the batch's records is correct. `bytes` must hold at least the
 * header and the records. */
bool batch_is_intact(const struct batch *batch, struct slice bytes);

#endif
