/* base/spill_files.h: the interface to temporary files, for rows that exceed a statement's memory.
 *
 * server/ implements the files as unlinked files in the daemon's data directory, and tests
 * implement them in memory. A file has one user, whose fiber may be suspended in a read or write.
 * If that fiber is cancelled, the call may return CANCELLED, and has then changed nothing. A file
 * disappears when it is closed or when the process exits.
 */
#ifndef BASE_SPILL_FILES_H
#define BASE_SPILL_FILES_H

#include "base/bytes.h"
#include "base/status.h"

/* One call reads or writes at most this many bytes, so that it does not delay other statements for
 * long. */
#define SPILL_PIECE_BYTES_MAX ((size_t)1 << 20)
#define SPILL_PIECES_MAX      32

struct spill_file;

struct spill_piece {
    uint64_t offset;
    struct slice bytes;
};
/* Returns the size that a file of `size` bytes has after the pieces are written. */
static inline uint64_t spill_size_after(uint64_t size, const struct spill_piece *pieces,
                                        uint32_t count) {
    for (uint32_t i = 0; i < count; i++) size = MAX(size, pieces[i].offset + pieces[i].bytes.size);
    return size;
}

struct spill_files {
    /* Creates an empty file. Returns FULL if no file can be created. */
    MUST_USE enum status (*open)(struct spill_files *files, struct spill_file **file_out);
    /* Writes at most SPILL_PIECES_MAX pieces, which may leave holes. Returns FULL if the file may
     * not grow, and it is then intact. If the disk fails a write, all later calls return FULL. */
    MUST_USE enum status (*write)(struct spill_files *files, struct spill_file *file,
                                  const struct spill_piece *pieces, uint32_t count);
    /* Reads `size` bytes at `offset`, all of which must have been written before. Returns CORRUPT
     * if they cannot be read. */
    MUST_USE enum status (*read)(struct spill_files *files, struct spill_file *file,
                                 uint64_t offset, uint8_t *to, size_t size);
    void (*close)(struct spill_files *files, struct spill_file *file);
    /* Returns how many bytes all spill files together may currently hold. If this pointer is NULL,
     * there is no limit. */
    uint64_t (*capacity)(struct spill_files *files);
    uint64_t count_max; /* How many files may be open at once, or 0 for no limit. */
};

#endif
