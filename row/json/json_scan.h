/* json_scan.h: skipping values in normalised JSON text without parsing them. */
#ifndef ROW_JSON_JSON_SCAN_H
#define ROW_JSON_JSON_SCAN_H

#include "base/bytes.h"
#include "base/work_budget.h"

/* A scan begins at next_at, where a value or a member starts. Its later fields begin as 0. */
struct json_scan {
    struct slice text;
    struct work_budget *work;
    size_t block_at, next_at; /* the offsets of the current block and of the next one */
    /* One bit for each bracket or comma of the block that is outside strings and not yet passed. */
    uint64_t brackets, commas;
    uint64_t in_string;  /* All bits are set if the next block begins in a string. */
    uint64_t is_escaped; /* 1 if the next block begins with an escaped byte */
    uint32_t depth_max;  /* the deepest nesting of the values that were skipped */
};

/* Skips one value or member, and returns the offset of the comma or closing bracket after it.
 * Returns the size of the text if there is none, or if the work budget is exhausted. */
size_t json_scan_next(struct json_scan *scan);

#endif
