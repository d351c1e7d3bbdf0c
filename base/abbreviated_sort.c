/* abbreviated_sort.c: merge sort on abbreviated keys, in two passes.
 *
 * The first pass compares only the abbreviated keys. It picks each item by arithmetic instead of a
 * branch, because random keys defeat branch prediction, and a misprediction costs more than the
 * rest of the step. The second pass sorts each run of equal abbreviated keys by the full keys.
 */
#include "base/abbreviated_sort.h"

#include <string.h>

#include "base/work_budget.h"

struct sorted_run {
    const struct abbreviated_item *at, *end;
};

static void append_rest(struct sorted_run left, struct sorted_run right,
                        struct abbreviated_item *to) {
    while (left.at < left.end) *to++ = *left.at++;
    while (right.at < right.end) *to++ = *right.at++;
}

static void merge_by_abbreviations(struct sorted_run left, struct sorted_run right,
                                   struct abbreviated_item *to) {
    while (left.at < left.end && right.at < right.end) {
        size_t is_right = right.at->head < left.at->head;
        *to++ = left.at[(right.at - left.at) & -(ptrdiff_t)is_right];
        right.at += is_right;
        left.at += 1 - is_right;
    }
    append_rest(left, right, to);
}

static void merge_by_full_keys(struct sorted_run left, struct sorted_run right,
                               struct abbreviated_item *to, const struct full_key_order *order) {
    while (left.at < left.end && right.at < right.end) {
        bool is_right = order->compare(right.at->item, left.at->item, order->of) < 0;
        *to++ = is_right ? *right.at++ : *left.at++;
    }
    append_rest(left, right, to);
}

/* Sorts by the full keys, or by the abbreviated keys if `order` is NULL. */
static void merge_sort(struct abbreviated_item *items, struct abbreviated_item *spare, size_t count,
                       const struct full_key_order *order, struct waiter *waiter) {
    struct abbreviated_item *from = items, *to = spare;
    for (size_t run = 1; run < count; run *= 2) {
        for (size_t start = 0; start < count; start += 2 * run) {
            const struct sorted_run left = {from + start, from + MIN(start + run, count)};
            const struct sorted_run right = {left.end, from + MIN(start + 2 * run, count)};
            if (order == NULL)
                merge_by_abbreviations(left, right, to + start);
            else
                merge_by_full_keys(left, right, to + start, order);
        }
        struct abbreviated_item *merged = to;
        to = from;
        from = merged;
        waiter_count(waiter, order == NULL ? count : count * WORK_PER_ITEM);
    }
    if (from != items) memcpy(items, from, count * sizeof *items);
}

static bool abbreviations_ascend(const struct abbreviated_item *items, size_t count) {
    for (size_t i = 1; i < count; i++)
        if (items[i].head < items[i - 1].head) return false;
    return true;
}

void abbreviated_sort(struct abbreviated_item *items, struct abbreviated_item *spare, size_t count,
                      const struct full_key_order *order) {
    abbreviated_sort_yielding(items, spare, count, order, NULL);
}

void abbreviated_sort_yielding(struct abbreviated_item *items, struct abbreviated_item *spare,
                               size_t count, const struct full_key_order *order,
                               struct waiter *waiter) {
    if (!abbreviations_ascend(items, count)) merge_sort(items, spare, count, NULL, waiter);
    for (size_t start = 0, end; start < count; start = end) {
        for (end = start + 1; end < count && items[end].head == items[start].head;) end++;
        if (end - start > 1) merge_sort(items + start, spare, end - start, order, waiter);
    }
}
