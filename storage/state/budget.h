/* storage/state/budget.h: the division of a store's memory among its consumers.
 *
 *     | rows, indexes and locks | write buffers | block cache | log | long reads | the rest |
 *                84%                 2 x 1/32        1/24       1%       1/64
 *
 * The rest is for the sorting of flushes, compactions, messages, the holes of the heap, and the
 * rows that a backup applies before eviction catches up. The rows also give up the process_bytes of
 * store_options. They keep at least half of the budget, so a daemon with less than about 96 MiB can
 * exceed it. docs/internals/protocol/memory.md has the rules that keep a daemon within its budget.
 */
#ifndef STORAGE_STATE_BUDGET_H
#define STORAGE_STATE_BUDGET_H

#include "storage/storage.h"

struct fragment_schema;

struct store_budget {
    uint64_t total_bytes;
    uint64_t row_bytes;                             /* the limit of row memory (ROWS-MEMORY-1) */
    uint64_t write_buffer_bytes, redo_buffer_bytes; /* each of two */
    uint64_t block_cache_bytes;
    uint64_t tail_bytes;      /* the applied log that all shards together keep for lagging peers */
    uint64_t long_read_bytes; /* the state that all long reads keep between their steps (T13) */
    uint64_t unsent_bytes;    /* the messages in one link, above which reads wait (M2) */
    uint64_t unapplied_bytes; /* the large commits that all primaries log in one round (M2) */
    uint64_t waiting_ops_bytes; /* the operations of the WRITE requests that wait (M3) */
    uint64_t row_weight_max;    /* the limit of budget_row_weight (M4) */
};

/* Divides `total_bytes`, which must not exceed options->memory_bytes. Only the rows can shrink
 * while a store runs, so the other parts depend on the options alone. */
struct store_budget budget_divide(const struct store_options *options, uint64_t total_bytes);
/* Estimates the memory outside the row cache that the commit of a valid row takes at once (M4). */
uint64_t budget_row_weight(const struct fragment_schema *layout, struct slice key, struct slice row,
                           struct arena *arena);
/* Returns the part of that weight which is for index entries that `old_row` has too. */
uint64_t budget_kept_weight(const struct fragment_schema *layout, struct slice key,
                            struct slice row, struct slice old_row, struct arena *arena);

#endif
