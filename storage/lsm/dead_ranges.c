/* dead_ranges.c: a small set of key ranges, with least-recently-used replacement. */
#include "storage/lsm/dead_ranges.h"

/* A prefix sorts before its key, so a long key makes a range end early. */
static void key_set(struct dead_key *key, struct slice bytes) {
    key->size = (uint8_t)MIN(bytes.size, (size_t)DEAD_KEY_BYTES_MAX);
    memcpy(key->bytes, bytes.data, key->size);
}

static void range_widen(struct dead_range *range, struct slice lower, struct slice upper) {
    if (lower.size <= DEAD_KEY_BYTES_MAX && slice_compare(lower, dead_key_slice(&range->lower)) < 0)
        key_set(&range->lower, lower);
    if (slice_compare(upper, dead_key_slice(&range->upper)) > 0) key_set(&range->upper, upper);
}

static struct dead_range *range_take(struct dead_ranges *ranges) {
    if (ranges->count < DEAD_RANGES_MAX) return &ranges->list[ranges->count++];
    struct dead_range *oldest = ranges->list;
    for (uint32_t i = 1; i < ranges->count; i++)
        if (ranges->list[i].use < oldest->use) oldest = &ranges->list[i];
    return oldest;
}

const struct dead_range *dead_ranges_add(struct dead_ranges *ranges, struct slice lower,
                                         struct slice upper, enum dead_range_need need) {
    struct dead_range *joined = NULL;
    for (uint32_t i = 0; i < ranges->count; i++) {
        struct dead_range *range = &ranges->list[i];
        if (slice_compare(dead_key_slice(&range->upper), lower) < 0 ||
            slice_compare(upper, dead_key_slice(&range->lower)) < 0)
            continue;
        if (joined == NULL) {
            joined = range;
            continue;
        }
        range_widen(joined, dead_key_slice(&range->lower), dead_key_slice(&range->upper));
        ranges->list[i--] = ranges->list[--ranges->count];
    }
    if (joined == NULL) {
        if (need == DEAD_RANGE_KNOWN || lower.size > DEAD_KEY_BYTES_MAX) return NULL;
        joined = range_take(ranges);
        key_set(&joined->lower, lower);
        key_set(&joined->upper, lower);
    }
    range_widen(joined, lower, upper);
    joined->use = ++ranges->use_count;
    return joined;
}

void dead_ranges_cut(struct dead_ranges *ranges, struct slice full_key) {
    for (struct dead_range *range = ranges->list; range < ranges->list + ranges->count; range++)
        if (slice_compare(full_key, dead_key_slice(&range->upper)) < 0 &&
            slice_compare(dead_key_slice(&range->lower), full_key) <= 0)
            key_set(&range->upper, full_key);
}
