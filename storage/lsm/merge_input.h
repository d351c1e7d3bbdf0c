/* storage/lsm/merge_input.h: the entries of a write buffer and of several runs, as one stream. */
#ifndef STORAGE_LSM_MERGE_INPUT_H
#define STORAGE_LSM_MERGE_INPUT_H

#include "storage/lsm/merge.h"
#include "storage/lsm/sorted_block.h"

struct merge_input;

/* Uses only the task's chunks and inputs, and borrows them. */
struct merge_input *merge_input_open(const struct merge_task *task, struct task_disk *disk,
                                     struct arena *arena);
void merge_input_close(struct merge_input *input);
/* Returns the entries that are not shadowed, in the order of SORTED-FILE-2, and then END. An entry
 * is valid until the next call, and its has_older is not set. Returns DAMAGED or CANCELLED. */
MUST_USE enum status merge_input_next(struct merge_input *input, struct file_entry *entry_out);
/* Returns the number of the file that has caused DAMAGED, or 0. */
uint64_t merge_input_damaged(const struct merge_input *input);
/* Estimates whether the key space that has just begun has so many bytes before compression. */
bool merge_input_space_reaches(const struct merge_input *input, uint64_t bytes);

#endif
