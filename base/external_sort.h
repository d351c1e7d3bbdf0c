/* base/external_sort.h: a stable sort of byte strings that may exceed memory.
 *
 * A record is a key and a value, and records are ordered by slice_compare of their keys. Functions
 * that return a status pass on the errors of base/spill_files.h. After an error, the sort can only
 * be closed.
 */
#ifndef BASE_EXTERNAL_SORT_H
#define BASE_EXTERNAL_SORT_H

#include "base/arena.h"
#include "base/spill_files.h"
#include "base/wait.h"

#define EXTERNAL_SORT_FAN_IN_MAX 128

struct external_sort_options {
    struct arena *arena;       /* Nothing else may allocate from it until the sort is closed. */
    struct spill_files *files; /* If it is NULL, records beyond memory_bytes give FULL. */
    struct waiter *waiter;     /* The sort yields, and returns CANCELLED. It may be NULL. */
    size_t memory_bytes;
    uint32_t fan_in; /* This many runs are merged into one. 0 selects the maximum. */
};
struct sort_record {
    struct slice key, value;
};

struct external_sort;
struct external_sort *external_sort_open(const struct external_sort_options *options);
/* Adds a copy of the record. */
MUST_USE enum status external_sort_add(struct external_sort *sort, struct sort_record record);
/* Returns the next record, which is valid until the next call, or END. The first call ends the
 * input. */
MUST_USE enum status external_sort_next(struct external_sort *sort, struct sort_record *record_out);
/* Removes the files. The memory stays in the arena. */
void external_sort_close(struct external_sort *sort);

#endif
