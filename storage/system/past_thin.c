/* past_thin.c: chooses the restore points and the risky changes that the history gives up (H1).
 *
 * A point goes when its neighbours are closer than a fixed fraction of its age. A day has about
 * 400 points, and the error of a read is a small share of how far it goes back. The last point
 * before an idle time has a distant neighbour, so it stays for as long as it is the right answer.
 */
#include "storage/system/private.h"

#define GAP_US_MIN     1500000
#define DENSE_US       120000000 /* Younger points keep their distance of one second. */
#define AGE_PER_GAP    32
#define DROPS_KEPT     512u
#define DDL_ROW_WEIGHT 100

uint64_t past_now_us(const struct shard *shard) {
    const uint64_t agreed_us = node_clock_earliest_us(&shard->store->clock, shard->store->now_us);
    /* The wrong clock of one host must not expire the history (X21). */
    return MIN(agreed_us, store_wall_us(shard->store));
}

static uint64_t span_us(uint64_t from_us, uint64_t to_us) { return to_us - MIN(from_us, to_us); }

/* Neither a stream of small changes nor a batch job thus pushes a single mistake out. */
static double change_worth(const struct system_past *past, const struct past_change *change,
                           uint64_t now_us) {
    const uint64_t weight = change->row_count == 0 ? DDL_ROW_WEIGHT : change->row_count;
    double repeats = 0;
    for (uint32_t i = 0; i < past->change_count; i++)
        repeats += past->changes[i].series == change->series;
    return (double)weight / (double)(span_us(change->time_us, now_us) + GAP_US_MIN) /
           (repeats * repeats * repeats);
}

/* Forgets the excess changes, and marks the points of the others in `is_exact`. */
static struct slice changes_thin(const struct system_past *past, uint64_t now_us, bool *is_exact,
                                 struct arena *arena) {
    bool goes[PAST_CHANGES_MAX] = {0};
    double worths[PAST_CHANGES_MAX] = {0};
    struct buffer forgotten = buffer_of(arena);
    for (uint32_t i = 0; i < past->change_count && past->change_count > PAST_CHANGES_KEPT; i++)
        worths[i] = change_worth(past, &past->changes[i], now_us);
    for (uint32_t left = past->change_count; left > PAST_CHANGES_KEPT; left--) {
        uint32_t least = UINT32_MAX;
        for (uint32_t i = 0; i < past->change_count; i++)
            if (!goes[i] && (least == UINT32_MAX || worths[i] < worths[least])) least = i;
        goes[least] = true;
        buffer_append_le64(&forgotten, past->changes[least].id);
    }
    for (uint32_t i = 0; i < past->change_count; i++) {
        if (goes[i]) continue;
        is_exact[past_place(past, past->changes[i].before)] = true;
        is_exact[past_place(past, past->changes[i].after)] = true;
    }
    return buffer_slice(&forgotten);
}

static bool point_is_read(const struct shard *shard, const struct kept_point *kept) {
    return shard->store->now_us < kept->used_until_us ||
           horizon_has_reader(shard->system, kept->point.timestamp);
}

/* Returns the first point that has not expired. It is the one that serves the window's start. */
static uint32_t first_unexpired(const struct shard *shard, uint64_t window_us) {
    const struct system_past *past = &shard->system->past;
    const uint64_t now_us = past_now_us(shard);
    uint32_t first = 0;
    for (; now_us != 0 && first + 1 < past->point_count; first++) {
        const uint64_t next_us = past->points[first + 1].point.time_us;
        const bool is_misdated = span_us(now_us, next_us) > window_us;
        if (span_us(next_us, now_us) < window_us && !is_misdated) break;
    }
    return first;
}

void past_thin(struct shard *shard, uint64_t window_us, uint64_t below, struct record_past *record,
               struct arena *arena) {
    const struct system_past *past = &shard->system->past;
    const uint64_t now_us = past_now_us(shard);
    bool is_exact[PAST_POINTS_MAX] = {0};
    record->forgotten = changes_thin(past, now_us, is_exact, arena);
    for (uint32_t i = past->point_count, drop_count = 0; i-- > 0;)
        is_exact[i] |= past->points[i].point.precedes_drop && drop_count++ < DROPS_KEPT;
    const uint32_t first = first_unexpired(shard, window_us);
    struct buffer removed = buffer_of(arena);
    uint64_t previous_us = 0;
    for (uint32_t i = 0; i < past->point_count; i++) {
        const struct past_point *point = &past->points[i].point;
        bool is_spare = i < first;
        if (!is_spare && !is_exact[i] && i + 1 < past->point_count) {
            const uint64_t next_us = past->points[i + 1].point.time_us,
                           age_us = span_us(point->time_us, now_us);
            const uint64_t gap_us = age_us < DENSE_US ? GAP_US_MIN : age_us / AGE_PER_GAP;
            is_spare = next_us == point->time_us || span_us(previous_us, next_us) <= gap_us;
        }
        if (point->timestamp < below || (is_spare && !point_is_read(shard, &past->points[i])))
            buffer_append_le64(&removed, point->timestamp);
        else
            previous_us = point->time_us;
    }
    record->removed = buffer_slice(&removed);
}
