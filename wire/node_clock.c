/* node_clock.c: a node's copy of the cluster time (X21). The header has the invariants. */
#include "wire/node_clock.h"

void node_clock_on_beat(struct node_clock *clock, const struct beat *beat, uint64_t now_us) {
    if (beat->time_offset_us == 0) return;
    const uint64_t old_us = node_clock_earliest_us(clock, now_us);
    const uint64_t new_us = now_us + beat->time_offset_us;
    if (old_us != 0 && new_us > node_clock_latest_us(clock, now_us) + CLOCK_TOLERANCE_US) {
        clock->settled_offset_us = (int64_t)(node_clock_settled_us(clock, now_us) - now_us);
        clock->settles_at_us = now_us + CLOCK_SETTLE_US; /* NODE-CLOCK-2 */
    }
    const bool was_wrong = old_us > new_us + beat->time_error_us + CLOCK_TOLERANCE_US;
    clock->time_us_min = was_wrong ? 0 : old_us; /* NODE-CLOCK-1 */
    clock->offset_us = (int64_t)beat->time_offset_us;
    clock->error_us = beat->time_error_us;
    clock->has_majority = beat->time_has_majority != 0;
    clock->told_us = now_us;
}

struct beat node_clock_answer(const struct node_clock *clock, const struct beat *request,
                              uint64_t now_us) {
    struct beat answer = {.sequence = request->sequence, .answer = 1};
    if (!request->wants_clocks) return answer;
    answer.monotonic_us = now_us;
    answer.wall_offset_us = (uint64_t)clock->wall_offset_us;
    answer.time_offset_us = (uint64_t)clock->offset_us;
    return answer;
}

uint64_t node_clock_earliest_us(const struct node_clock *clock, uint64_t now_us) {
    return clock->offset_us == 0 ? 0 : MAX(now_us + (uint64_t)clock->offset_us, clock->time_us_min);
}

uint64_t node_clock_latest_us(const struct node_clock *clock, uint64_t now_us) {
    /* A node without an error shares the controller's monotonic clock, so it cannot drift. */
    const uint64_t age_us = clock->error_us == 0 ? 0 : now_us - MIN(now_us, clock->told_us);
    return node_clock_earliest_us(clock, now_us) + clock->error_us + age_us / CLOCK_DRIFT_PARTS;
}

uint64_t node_clock_settled_us(const struct node_clock *clock, uint64_t now_us) {
    const uint64_t time_us = node_clock_earliest_us(clock, now_us);
    if (now_us >= clock->settles_at_us) return time_us;
    return MIN(time_us, now_us + (uint64_t)clock->settled_offset_us);
}

uint64_t node_clock_correct_us(const struct node_clock *clock, uint64_t now_us, uint64_t wall_us) {
    if (!clock->has_majority) return wall_us;
    const uint64_t time_us = node_clock_earliest_us(clock, now_us);
    const bool is_wrong = wall_us + CLOCK_TOLERANCE_US < time_us ||
                          wall_us > node_clock_latest_us(clock, now_us) + CLOCK_TOLERANCE_US;
    return is_wrong ? time_us : wall_us;
}
