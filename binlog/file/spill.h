/* spill.h: the append-only files in which a stream node keeps large transactions (S4c).
 *
 * The writer chooses the number of a file, and its first append creates it.
 *
 *   (BINLOG-SPILL-1) A checkpoint names every file that is not released, with its size, and is
 *       written after those bytes are synced. Recovery continues there, and removes all others.
 *   (BINLOG-SPILL-2) A released file is removed when neither recovery nor the other node's copy can
 *       use a checkpoint that names it.
 *   (BINLOG-SPILL-3) The number of a file that a checkpoint names determines its bytes, on all
 *       nodes of a stream. A copy is therefore right even if its source restarts meanwhile.
 */
#ifndef BINLOG_FILE_SPILL_H
#define BINLOG_FILE_SPILL_H

#include "binlog/file/files.h"

struct spill_range {
    uint64_t number, offset, size;
};

/* Copies the bytes, which then wait for the disk, also for a full one. */
void binlog_spill_append(struct binlog_files *files, uint64_t number, struct slice bytes);
/* Returns whether few enough bytes wait for the disk: in all files, or in one. */
bool binlog_spills_have_room(const struct binlog_files *files);
bool binlog_spill_has_room(const struct binlog_files *files, uint64_t number);
/* Returns BUSY until the bytes are in bytes_out. The writer repeats the call in each later step,
 * and makes no other read meanwhile. Returns CORRUPT if the file lacks the bytes. */
MUST_USE enum status binlog_spill_read(struct binlog_files *files, const struct spill_range *range,
                                       uint8_t *bytes_out);
/* Does nothing if there is no such file, or in the phase WAITING. */
void binlog_spill_release(struct binlog_files *files, uint64_t number);
/* Returns whether a further checkpoint would free a file. */
bool binlog_spills_await_checkpoint(const struct binlog_files *files);

#endif
