/* test_gathering.c: tests when commits wait for each other, with clients that commit in a loop. */
#include <criterion/criterion.h>

#include "storage/state/gathering.h"

enum { START_US = 1000000, TICK_US = 50, COMMIT_COUNT = 1000 };

struct load {
    uint64_t client_count, age_us;
    uint32_t idle_percent, shard_count;
    bool has_other_records;
};

struct result {
    uint64_t batch_count, wait_us_max;
};

static void commit(struct commit_gathering *gathering, const struct load *load, uint64_t number,
                   uint64_t now_us) {
    for (uint32_t i = 0; i < MAX(load->shard_count, 1u); i++) {
        gathering_hurry(gathering);
        gathering_on_commit(gathering, number, now_us - load->age_us, now_us);
        gathering_allow(gathering);
    }
    if (load->has_other_records) gathering_hurry(gathering);
}

static struct result run(struct load load) {
    struct commit_gathering gathering = {0};
    struct result result = {0};
    uint64_t number = 0, first_us = 0;
    for (uint64_t now_us = START_US; number < COMMIT_COUNT || first_us != 0; now_us += TICK_US) {
        if (number < COMMIT_COUNT && (now_us - START_US) % (load.age_us / load.client_count) == 0) {
            commit(&gathering, &load, ++number, now_us);
            if (first_us == 0) first_us = now_us;
        }
        if (gathering_wants_host_load(&gathering, now_us))
            gathering_set_host_load(&gathering, now_us, load.idle_percent);
        (void)gathering_decide(&gathering, now_us);
        gathering_end_turn(&gathering, now_us);
        if (gathering_holds_disk(&gathering, now_us) || first_us == 0) continue;
        result.batch_count++;
        result.wait_us_max = MAX(result.wait_us_max, now_us - first_us);
        first_us = 0;
    }
    return result;
}

Test(gathering, many_clients_of_a_crowded_host_share_batches) {
    const struct result result = run((struct load){.client_count = 20, .age_us = 4000});
    cr_assert_lt(result.batch_count, COMMIT_COUNT / 3);
    cr_assert_leq(result.wait_us_max, 2000);
}

Test(gathering, old_transactions_do_not_lengthen_the_wait_further) {
    const struct result result = run((struct load){.client_count = 1000, .age_us = 100000});
    cr_assert(result.wait_us_max > 0 && result.wait_us_max <= GATHERING_US_MAX);
}

Test(gathering, a_few_clients_never_wait_however_many_shards_they_use) {
    for (uint64_t count = 1; count <= 5; count++) {
        const struct load load = {.client_count = count, .age_us = 3000, .shard_count = 16};
        cr_assert_eq(run(load).wait_us_max, 0);
    }
}

Test(gathering, nothing_waits_on_a_host_with_idle_processors) {
    const struct load load = {.client_count = 20, .age_us = 4000, .idle_percent = 40};
    cr_assert_eq(run(load).wait_us_max, 0);
}

Test(gathering, any_other_record_takes_the_batch_along) {
    const struct load load = {.client_count = 20, .age_us = 4000, .has_other_records = true};
    cr_assert_eq(run(load).wait_us_max, 0);
}

/* Logs a PREPARE that has a partner, ends the turn, and returns whether the disk waits. */
static bool prepare_waits(struct commit_gathering *gathering, uint64_t txn_number) {
    gathering_hurry(gathering);
    gathering_allow(gathering);
    pairing_on_prepare(&gathering->pairing, txn_number, START_US);
    cr_assert_not(gathering_decide(gathering, START_US) || gathering->has_held, "it is sent");
    gathering_end_turn(gathering, START_US);
    return gathering_holds_disk(gathering, START_US);
}

Test(pairing, the_disk_waits_for_the_record_of_the_partner) {
    struct commit_gathering gathering = {0};
    cr_assert(prepare_waits(&gathering, 7));
    cr_assert(prepare_waits(&gathering, 7), "a second shard of the same commit waits too");
    cr_assert_not(gathering_holds_disk(&gathering, START_US + PAIRING_US_MAX));
    gathering_hurry(&gathering);
    gathering_end_turn(&gathering, START_US);
    cr_assert_not(gathering_holds_disk(&gathering, START_US));
}

Test(pairing, nothing_waits_for_a_record_that_has_arrived_or_behind_another_commit) {
    struct commit_gathering gathering = {0};
    pairing_on_arrival(&gathering.pairing, 7);
    pairing_on_arrival(&gathering.pairing, 8);
    cr_assert_not(prepare_waits(&gathering, 7));
    cr_assert(prepare_waits(&gathering, 9));
    cr_assert_not(prepare_waits(&gathering, 10));
}
