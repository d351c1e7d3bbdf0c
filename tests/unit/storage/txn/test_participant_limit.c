/* test_participant_limit.c: tests of the requests that the memory budget delays or refuses. */
#include "tests/unit/storage/txn/bucket_world.h"

#include <criterion/criterion.h>

static struct shard_world *world;
static struct store_common *store;

static void open_world(void) {
    world = world_open(1, 1);
    world_create_table(world);
    store = primary_of(world, 1)->store;
}

static void close_world(void) { world_close(world); }
TestSuite(participant_limit, .init = open_world, .fini = close_world);

Test(participant_limit, no_row_is_too_heavy_for_an_older_format_level) {
    store->budget.row_weight_max = 1000;
    cr_assert_eq(ask(world, PUT(.id = 1, .note_bytes = 1000)), STATUS_FULL);
    ((struct cluster_configuration *)store->configuration)->format_level = FORMAT_LEVEL_0_10 - 1;
    cr_assert_eq(ask(world, PUT(.id = 1, .note_bytes = 1000)), STATUS_OK);
}
