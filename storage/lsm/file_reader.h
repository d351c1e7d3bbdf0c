/* storage/lsm/file_reader.h: reads sorted files within a disk task, without the block cache. */
#ifndef STORAGE_LSM_FILE_READER_H
#define STORAGE_LSM_FILE_READER_H

#include "storage/lsm/sorted_block.h"

struct task_disk;

/* The bytes that were last read from a file. The caller sets the first two fields. */
struct file_window {
    struct task_disk *disk;
    uint64_t number;
    uint64_t offset;
    uint8_t *bytes;
    size_t size;
};
/* Unpacks a block. If the window lacks it, one read fetches it with all bytes up to `ahead_end`.
 * A fault may lie in the transfer or in a neighbour, so the block is read once more, alone, before
 * the result is DAMAGED. */
MUST_USE enum status file_window_load(struct file_window *window,
                                      const struct block_reference *reference, uint64_t ahead_end,
                                      struct sorted_block *block_out);
void file_window_clear(struct file_window *window);

/* Reads all entries of one file in order. */
struct file_reader {
    const struct sorted_file *file;
    struct file_window window;
    struct held_block {
        struct sorted_block *block;
        size_t memory_bytes;
        uint32_t next, count;
    } path[DEPTH_COUNT];
    uint64_t section_end;
    bool omits_holes; /* The caller sets it for a file whose holes are all filled. */
};
struct file_reader file_reader_of(const struct sorted_file *file, struct task_disk *disk);
/* The entry is valid until the next call, and its key is in `key`. Returns END, DAMAGED or
 * CANCELLED. */
MUST_USE enum status file_reader_next(struct file_reader *reader, struct buffer *key,
                                      struct file_entry *entry_out);
/* It also accepts a zeroed or closed reader. */
void file_reader_close(struct file_reader *reader);

#endif
