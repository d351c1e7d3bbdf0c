/* test_clocks.c: tests for the agreement on the cluster time, and for wire/node_clock.c. */
#include <criterion/criterion.h>

#include "tests/unit/meta/meta_world.h"
#include "wire/node_clock.h"

#define EPOCH_US INT64_C(1700000000000000)
#define HOURS_US INT64_C(7200000000)
#define TICK_US  10000

static struct meta_world world;
static struct node_clock clocks[ARRAY_COUNT(world.sql_beats)];
static int64_t skews_us[3];
/* One digit for each SQL daemon, which is its host. The controller is on host 0. */
static const char *hosts;

static int host_of(uint32_t daemon) { return hosts[daemon] - '0'; }

/* The hosts have booted at different times. */
static uint64_t monotonic_us(uint32_t daemon) {
    return world.now_us + (uint64_t)host_of(daemon) * 987654321;
}

static uint64_t true_us(void) { return EPOCH_US + world.now_us; }
static uint64_t wall_us(uint32_t daemon) { return true_us() + (uint64_t)skews_us[host_of(daemon)]; }

static void answer_beat(uint32_t daemon) {
    const struct beat beat = world.sql_beats[daemon];
    struct message answer = {
        .header = {.kind = MESSAGE_BEAT, .from_node = (uint16_t)(NODE_SQL_FIRST + daemon)}};
    if (beat.sequence == 0) return;
    world.sql_beats[daemon].sequence = 0;
    clocks[daemon].wall_offset_us = (int64_t)(wall_us(daemon) - monotonic_us(daemon));
    node_clock_on_beat(&clocks[daemon], &beat, monotonic_us(daemon));
    answer.beat = node_clock_answer(&clocks[daemon], &beat, monotonic_us(daemon));
    meta_world_send(&world, &answer);
}

static void pass(uint64_t us) {
    world.wall_offset_us = EPOCH_US + skews_us[0];
    for (uint64_t passed_us = 0; passed_us < us; passed_us += TICK_US) {
        meta_world_pass(&world, TICK_US);
        for (uint32_t i = 0; hosts[i] != '\0'; i++) answer_beat(i);
    }
}

static void register_all(void) {
    static const char *const names[] = {"", "h1", "h2"};
    world.wall_offset_us = EPOCH_US + skews_us[0];
    for (uint32_t i = 0; hosts[i] != '\0'; i++) {
        world.host = names[host_of(i)];
        cr_assert_neq(meta_world_register(&world, (uint16_t)(NODE_SQL_FIRST + i), 100 + i, 0), 0);
    }
    pass(3 * TICK_US);
}

static void open_hosts(const char *of_daemons) {
    hosts = of_daemons;
    meta_world_open(&world, 2, 2, DURABILITY_SYNC);
    register_all();
}

static void close_hosts(void) { meta_world_close(&world); }
TestSuite(clocks, .fini = close_hosts);

/* Lets three seconds pass, in which the true time must be within the bounds of every daemon. */
static void expect_true_time(void) {
    for (uint32_t tick = 0; tick < 3000000 / TICK_US; tick++) {
        for (uint32_t i = 0; hosts[i] != '\0'; i++) {
            const uint64_t earliest_us = node_clock_earliest_us(&clocks[i], monotonic_us(i));
            cr_assert(earliest_us <= true_us() && true_us() <= earliest_us + 3 * TICK_US);
            cr_assert_geq(node_clock_latest_us(&clocks[i], monotonic_us(i)) + TICK_US, true_us());
        }
        pass(TICK_US);
    }
}

Test(clocks, two_hosts_outvote_any_third_however_many_daemons_it_has) {
    open_hosts("012222222");
    for (uint32_t i = 0; i < 6; i++) {
        const uint32_t host = i / 2;
        skews_us[host] = i % 2 == 0 ? HOURS_US : -HOURS_US;
        expect_true_time();
        cr_assert_eq(node_clock_correct_us(&clocks[host], monotonic_us(host), wall_us(host)),
                     node_clock_earliest_us(&clocks[host], monotonic_us(host)));
        skews_us[host] = 0;
        expect_true_time();
    }
    cr_assert(meta_world_has_noted(&world, "meta1 is 7200 s ahead of the cluster time"));
    cr_assert(meta_world_has_noted(&world, "n203 is 7200 s behind the cluster time"));
    cr_assert(meta_world_has_noted(&world, "n203 agrees with the cluster time again"));
    cr_assert_not(meta_world_has_noted(&world, "host of n204"));
}

Test(clocks, of_two_hosts_the_one_that_jumps_is_wrong_also_for_a_new_controller) {
    open_hosts("01");
    for (uint32_t i = 0; i < 4; i++) {
        skews_us[i / 2] = i % 2 == 0 ? HOURS_US : -HOURS_US;
        expect_true_time();
        meta_world_restart(&world);
        register_all();
        expect_true_time();
        skews_us[i / 2] = 0;
        expect_true_time();
    }
}

Test(clocks, two_hosts_that_start_apart_take_the_earlier_time_and_correct_no_clock) {
    skews_us[0] = HOURS_US;
    open_hosts("01");
    expect_true_time();
    cr_assert_eq(node_clock_correct_us(&clocks[0], monotonic_us(0), wall_us(0)), wall_us(0));
}

Test(clocks, a_single_host_follows_its_clock_but_settles_only_on_a_lasting_jump) {
    open_hosts("0");
    skews_us[0] = HOURS_US;
    pass(10000000);
    cr_assert_eq(node_clock_earliest_us(&clocks[0], world.now_us), wall_us(0));
    cr_assert_eq(node_clock_settled_us(&clocks[0], world.now_us), true_us());
    pass(CLOCK_SETTLE_US);
    cr_assert_eq(node_clock_settled_us(&clocks[0], world.now_us), wall_us(0));
}

Test(clocks, the_time_goes_back_only_by_a_large_step) {
    open_hosts("0");
    skews_us[0] = -CLOCK_TOLERANCE_US / 2;
    for (uint32_t tick = 0; tick < 4000000 / TICK_US; tick++) {
        const uint64_t before_us = node_clock_earliest_us(&clocks[0], world.now_us);
        pass(TICK_US);
        cr_assert_geq(node_clock_earliest_us(&clocks[0], world.now_us), before_us);
    }
    skews_us[0] = -HOURS_US;
    pass(3000000);
    cr_assert_eq(node_clock_earliest_us(&clocks[0], world.now_us), wall_us(0));
}
