/* base/spill_files.h: the interface to temporary files, for rows that exceed a statement's memory.
 *
 * server/ implements the files as unlinked files in the daemon's data directory, and tests
 * implement them in memory. A file has one writer, which only appends, and it can be read at any
 * offset. A file disappears when it is closed or when the process exits.
 */
#ifndef BASE_SPILL_FILES_H
#define BASE_SPILL_FILES_H

#include "base/bytes.h"
#include "base/status.h"

/* One call reads or writes at most this many bytes, so that it does not delay other statements for
 * long. */
#define SPILL_PIECE_BYTES_MAX ((size_t)1 << 20)

struct spill_file;

struct spill_files {
    /* Creates an empty file. Returns FULL if no file can be created. */
    MUST_USE enum status (*open)(struct spill_files *files, struct spill_file **file_out);
    /* Appends at most SPILL_PIECE_BYTES_MAX bytes. Returns FULL if there is no disk space. */
    MUST_USE enum status (*append)(struct spill_files *files, struct spill_file *file,
                                   struct slice bytes);
    /* Reads `size` bytes at `offset`, all of which must have been appended before. Returns CORRUPT
     * if they cannot be read. */
    MUST_USE enum status (*read)(struct spill_files *files, struct spill_file *file,
                                 uint64_t offset, uint8_t *to, size_t size);
    void (*close)(struct spill_files *files, struct spill_file *file);
    /* Returns how many bytes all spill files together may currently hold. If this pointer is NULL,
     * there is no limit. */
    uint64_t (*capacity)(struct spill_files *files);
};

#endif
