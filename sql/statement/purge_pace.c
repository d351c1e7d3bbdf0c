/* purge_pace.c: the pauses between the passes of the purge, and its back pressure on writers.
 *
 *   (PURGE-PACE-1) Passes that find nothing take about 1% of a core, because the pause grows with
 *       the number of their requests and with the number of tables.
 *   (PURGE-PACE-2) The pause shrinks until a request finds ROWS_PER_REQUEST rows on average.
 *       A request examines about 1,000 rows. A table without an index on its expiry column thus has
 *       about 10% expired rows at a pass, and a table with one is purged almost continuously.
 *   (PURGE-PACE-3) The purge is behind while it finds full batches in a long pass, or in the pass
 *       after one. Writers may then add half as many rows as it deletes. The table therefore
 *       shrinks, and each pass takes half as long as the one before.
 */
#include "sql/statement/purge_pace.h"

#include "base/arena.h"

#define LONG_PASS_US         500000
#define PAUSE_US_MIN         100000
#define IDLE_PAUSE_US_MIN    1000000
#define PAUSE_US_MAX         60000000
#define PAUSE_US_PER_REQUEST 10000
#define ROWS_PER_REQUEST     100

void purge_pace_begin_pass(struct purge_pace *pace, uint64_t now_us) {
    *pace = (struct purge_pace){.pass_since_us = now_us,
                                .previous_since_us = pace->pass_since_us,
                                .window_since_us = now_us,
                                .was_long = pace->was_long};
}

static void work_add(struct purge_work *sum, const struct purge_work *more) {
    sum->rows += more->rows;
    sum->requests += more->requests;
    sum->batches += more->batches;
    sum->full_batches += more->full_batches;
}

uint64_t purge_pace_add_batch(struct purge_pace *pace, const struct purge_work *batch,
                              uint64_t now_us) {
    work_add(&pace->pass, batch);
    work_add(&pace->window, batch);
    const uint64_t window_us = now_us - pace->window_since_us;
    if (window_us < PURGE_WINDOW_US) return 0;
    const struct purge_work window = pace->window;
    pace->window = (struct purge_work){0};
    pace->window_since_us = now_us;
    const bool is_long = pace->was_long || now_us - pace->pass_since_us >= LONG_PASS_US;
    if (!is_long || 2 * window.full_batches <= window.batches) return 0;
    return window.rows * 1000000 / window_us / 2; /* PURGE-PACE-3 */
}

uint64_t purge_pace_end_pass(struct purge_pace *pace, uint64_t table_count, uint64_t now_us) {
    const struct purge_work *pass = &pace->pass;
    pace->was_long = now_us - pace->pass_since_us >= LONG_PASS_US;
    uint64_t pause_us = MAX(pass->requests, pass->batches * table_count) * PAUSE_US_PER_REQUEST;
    pause_us = MIN(MAX(pause_us, (uint64_t)IDLE_PAUSE_US_MIN), (uint64_t)PAUSE_US_MAX);
    if (pass->rows == 0) return pause_us; /* PURGE-PACE-1 */
    /* These rows have expired in the interval between the starts of the last two passes. */
    const uint64_t interval_us =
        MIN(pace->pass_since_us - pace->previous_since_us, (uint64_t)PAUSE_US_MAX);
    const uint64_t wanted_us = interval_us * pass->requests * ROWS_PER_REQUEST / pass->rows;
    return MAX(MIN(pause_us, wanted_us), (uint64_t)PAUSE_US_MIN); /* PURGE-PACE-2 */
}
