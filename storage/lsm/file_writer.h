/* storage/lsm/file_writer.h: writes sorted files, one after the other, within a disk task. */
#ifndef STORAGE_LSM_FILE_WRITER_H
#define STORAGE_LSM_FILE_WRITER_H

#include "storage/lsm/sorted_block.h"

struct file_writer;
struct task_disk;

struct file_writer *file_writer_open(struct task_disk *disk, uint32_t block_bytes,
                                     struct arena *arena);
/* Makes the index pages have a row_summary for each block, or repeat its only entry
 * (SORTED-BLOCK-2). That needs FORMAT_LEVEL_0_10. */
void file_writer_summarize(struct file_writer *writer);
/* Begins a file. Returns its growing description. */
struct sorted_file *file_writer_begin(struct file_writer *writer, uint64_t number);
/* Adds the next entry in the order of SORTED-FILE-2. The caller sets has_newer, but not has_older.
 * The statuses are those of the disk. */
MUST_USE enum status file_writer_add(struct file_writer *writer, const struct file_entry *entry);
/* Records the expiry of the row that was added last. */
void file_writer_note_expiry(struct file_writer *writer, struct lsm_expiry expiry);
/* Publishes a file that has entries, and appends its description for reader_slice. */
MUST_USE enum status file_writer_finish(struct file_writer *writer, struct buffer *descriptions);

#endif
