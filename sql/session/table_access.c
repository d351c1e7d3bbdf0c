/* table_access.c: conflicts between accesses, and sorted sets of accesses. */
#include "sql/session/table_access.h"

#include <stdlib.h>

bool table_accesses_conflict(const struct table_access *a, const struct table_access *b) {
    if (a->mode != TABLE_LOCK_WRITE && b->mode != TABLE_LOCK_WRITE) return false;
    return a->mode == TABLE_LOCK_ALL_READ || b->mode == TABLE_LOCK_ALL_READ ||
           table_access_overlaps(a, b);
}

struct table_access table_access_copy(const struct table_access *access, struct arena *arena) {
    return (struct table_access){arena_copy(arena, access->database),
                                 arena_copy(arena, access->table), access->mode};
}

int table_access_compare(const void *a, const void *b) {
    const struct table_access *first = a, *second = b;
    int order = slice_compare(first->database, second->database);
    return order != 0 ? order : slice_compare(first->table, second->table);
}

uint32_t table_accesses_sort(struct table_access *items, uint32_t count) {
    uint32_t kept_count = 0;
    if (count > 1) qsort(items, count, sizeof *items, table_access_compare);
    for (uint32_t i = 0; i < count; i++) {
        if (kept_count > 0 && table_access_compare(&items[kept_count - 1], &items[i]) == 0)
            items[kept_count - 1].mode = MAX(items[kept_count - 1].mode, items[i].mode);
        else
            items[kept_count++] = items[i];
    }
    return kept_count;
}

/* Returns the first access that does not sort before `wanted`, if it overlaps `wanted`. */
static const struct table_access *seek(const struct table_access *items, uint32_t count,
                                       const struct table_access *wanted) {
    uint32_t low = 0, high = count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (table_access_compare(&items[middle], wanted) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low < count && table_access_overlaps(&items[low], wanted) ? &items[low] : NULL;
}

const struct table_access *table_accesses_find(const struct table_access *items, uint32_t count,
                                               const struct table_access *wanted) {
    const struct table_access *first =
        seek(items, count, &(struct table_access){.database = wanted->database});
    if (first == NULL || wanted->table.size == 0) return first;
    const struct table_access *same = seek(items, count, wanted);
    if (first->table.size > 0) return same;
    return same != NULL && same->mode > first->mode ? same : first;
}
