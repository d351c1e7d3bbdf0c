/* tests/unit/sql/spill_memory.h: in-memory spill files that count their bytes and can run out of
 * space. */
#ifndef TESTS_UNIT_SQL_SPILL_MEMORY_H
#define TESTS_UNIT_SQL_SPILL_MEMORY_H

#include "base/spill_files.h"

struct spill_memory {
    struct spill_files files;
    /* Beyond `bytes_max`, a write that extends a file gives FULL. A limit of 0 means no limit. */
    uint64_t bytes_written, bytes_max;
    uint64_t bytes_read;
    uint32_t open_count, open_count_max;
    uint32_t cancel_period, call_count; /* Unless it is 0, one call in each period is CANCELLED. */
};
void spill_memory_open(struct spill_memory *memory);

#endif
