/* io/sorted_files.h: the folder of a storage daemon's sorted files, which are written once and then
 * only read. Every byte of these files passes through sorted_files_read and sorted_files_write.
 *
 * All functions block. Any thread may call them, but only one at a time may write, publish or
 * remove a given file. A failed write or sync ends the process (D3), unless the disk is full.
 */
#ifndef IO_SORTED_FILES_H
#define IO_SORTED_FILES_H

#include "base/bytes.h"
#include "base/status.h"

#define SORTED_DIRECTORY "sorted"
#define SORTED_SUFFIX    ".sorted"

struct sorted_files;

/* Creates the folder in a node's directory if necessary, and removes its unpublished files. */
struct sorted_files *sorted_files_open(const char *directory);
void sorted_files_close(struct sorted_files *files);
/* Reads *size_io bytes of a published file, or fewer at its end. Returns NOT_FOUND for a missing
 * file, and CORRUPT for an unreadable one. */
MUST_USE enum status sorted_files_read(struct sorted_files *files, uint64_t number, uint64_t offset,
                                       uint8_t *bytes_out, size_t *size_io);
/* Writes to an unpublished file, and creates it if necessary. The file keeps a descriptor until it
 * is published or removed. Returns FULL if less than reserve_kept_bytes would stay in the
 * reserve. */
MUST_USE enum status sorted_files_write(struct sorted_files *files, uint64_t number,
                                        uint64_t offset, struct slice bytes,
                                        uint64_t reserve_kept_bytes);
/* Syncs a written file and gives it its name durably. Returns FULL or NOT_FOUND. */
MUST_USE enum status sorted_files_publish(struct sorted_files *files, uint64_t number);
/* Removes a file, whether it is published or not. */
void sorted_files_remove(struct sorted_files *files, uint64_t number);

#endif
