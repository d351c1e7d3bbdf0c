/* test_disk_watch.c: tests of which waits for a processor make a store slow (DISK-WATCH-8). */
#include "tests/unit/storage/shard_world.h"

#include <criterion/criterion.h>

enum { WAIT_US = 50000, SAMPLE_COUNT = 64 };

struct load {
    bool has_long_work, has_clients, is_core_crowded;
};

/* Returns the average wait of a store that always runs WAIT_US late. */
static uint64_t average_wait_us(struct load load) {
    static struct store store;
    static struct scheduler_entry scan = {.work_class = WORK_LONG};
    struct scheduler *scheduler = &store.common.scheduler;
    scheduler_open(scheduler);
    scheduler->is_core_crowded = load.is_core_crowded;
    if (load.has_long_work) scheduler_push(scheduler, &scan);
    for (uint32_t i = 0; i < SAMPLE_COUNT; i++) {
        if (load.has_clients) scheduler_note_client(scheduler);
        store.disk_watch.cpu_sample_at_us = store.common.now_us;
        scheduler_advance(scheduler, store.common.now_us += WAIT_US);
        disk_watch_sample_cpu(&store);
    }
    return store.disk_watch.cpu_wait_us;
}

Test(disk_watch, waits_on_a_crowded_core_count_without_long_work) {
    cr_assert_gt(average_wait_us((struct load){.is_core_crowded = true}), WAIT_US / 2);
}

Test(disk_watch, long_work_does_not_hide_waits_if_yields_return_promptly) {
    const struct load load = {.has_long_work = true, .has_clients = true};
    cr_assert_gt(average_wait_us(load), WAIT_US / 2);
}

Test(disk_watch, long_work_explains_waits_on_a_crowded_core) {
    const struct load load = {.has_long_work = true, .has_clients = true, .is_core_crowded = true};
    cr_assert_eq(average_wait_us(load), 0);
}

Test(disk_watch, long_work_that_never_yields_explains_waits) {
    cr_assert_eq(average_wait_us((struct load){.has_long_work = true}), 0);
}
