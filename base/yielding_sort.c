/* yielding_sort.c: bottom-up merge sort.
 *
 * Runs of 1, 2, 4 and more items are merged from one array into the other until one run is left.
 * The sort has no recursion, so it can yield or stop between any two items.
 */
#include "base/yielding_sort.h"

#define COMPARISON_WORK 16 /* WAIT-7 */

struct merger {
    struct yielding_sort *sort;
    const void **to;
};

/* Merges the runs [start, middle) and [middle, end) into the same positions of merger->to. */
static enum status merge(struct merger *merger, uint32_t start, uint32_t middle, uint32_t end) {
    const struct yielding_sort *sort = merger->sort;
    uint32_t left = start, right = middle;
    for (uint32_t at = start; at < end; at++) {
        bool is_left = right == end;
        if (left < middle && right < end)
            is_left = sort->compare(sort->items[left], sort->items[right], sort->of) <= 0;
        merger->to[at] = sort->items[is_left ? left++ : right++];
        waiter_count(sort->waiter, COMPARISON_WORK);
        if (waiter_must_stop(sort->waiter)) return STATUS_CANCELLED;
    }
    return STATUS_OK;
}

enum status yielding_sort(struct yielding_sort *sort) {
    if (sort->count < 2) return STATUS_OK;
    struct merger merger = {.sort = sort};
    merger.to = arena_alloc(sort->arena, sort->count * sizeof *merger.to);
    for (uint64_t run = 1; run < sort->count; run *= 2) {
        for (uint64_t start = 0; start < sort->count; start += 2 * run) {
            uint64_t middle = MIN(start + run, (uint64_t)sort->count);
            uint64_t end = MIN(middle + run, (uint64_t)sort->count);
            enum status status = merge(&merger, (uint32_t)start, (uint32_t)middle, (uint32_t)end);
            if (status != STATUS_OK) return status;
        }
        const void **merged = merger.to;
        merger.to = sort->items;
        sort->items = merged;
    }
    return STATUS_OK;
}
