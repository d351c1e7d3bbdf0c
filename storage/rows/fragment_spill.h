/* storage/rows/fragment_spill.h: moves the rows of large open transactions to disk (L11).
 *
 * A row with a pending version cannot be evicted. Spilling moves only the bytes of its versions to
 * the shard's LSM tree. The anchor, the version headers, the index entries and the lock stay in
 * memory, so every decision about visibility and conflicts is made as before.
 *
 * fragment_load brings the bytes back, and scans read them in place. No function here waits.
 * NOT_CACHED and DAMAGED have the meanings of fragment_cache.h.
 */
#ifndef STORAGE_ROWS_FRAGMENT_SPILL_H
#define STORAGE_ROWS_FRAGMENT_SPILL_H

#include "storage/rows/fragment.h"

struct fragment_spilling {
    uint64_t held_bytes_max; /* A transaction whose unspilled rows take no more is left alone. */
    uint32_t budget;         /* in rows; each call subtracts its work */
    uint64_t spilled_count;  /* Each call adds the rows that it has spilled. */
    /* These are set if rows remain that wait for room in the write buffer, or for a flush. */
    bool needs_room, needs_flush;
};
/* Spills the oldest writes of the largest undecided transaction. It must not run during a
 * request. */
void fragments_spill(struct fragments *fragments, struct fragment_spilling *spilling);
bool fragments_have_spilled(const struct fragments *fragments);
bool fragment_has_spilled(const struct fragment *fragment);
bool writer_has_spilled(const struct fragments *fragments, uint32_t writer);
/* Estimates the memory that a transaction's writes would keep if all their rows were spilled. The
 * writes before it became large do not count. */
uint64_t writer_kept_bytes(const struct fragments *fragments, uint32_t writer);

/* Loads the row that fragment_commit or fragment_undo would process next. Those functions stop at a
 * row that they cannot load. Returns OK, NOT_CACHED, DAMAGED or FULL. */
MUST_USE enum status writer_load_next(struct fragments *fragments, uint32_t writer);
/* Loads all rows of a transaction in one call, so it suits only small ones. */
MUST_USE enum status writer_load_all(struct fragments *fragments, uint32_t writer);
/* Completes a result of fragment_written_next whose row is spilled, and leaves that row on disk.
 * The bytes are valid until the step ends. Returns OK, NOT_CACHED or DAMAGED. */
MUST_USE enum status fragment_written_read(struct fragment_written *written, struct arena *scratch);
/* Reads a part of a before-image (S3) in the same way, even if the part is cold or its row's writer
 * has deleted it. The part of a dropped column may be gone, and is then empty. */
MUST_USE enum status fragment_read_part(const struct fragment *fragment, struct slice key,
                                        struct arena *scratch, struct slice *part_out);

#endif
