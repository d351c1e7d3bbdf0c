/* test_retirement.c: tests of the conditions under which a shard may retire, and of the other
 * shards' behaviour afterwards (E10). Shard 2 retires. */
#include "storage/move/retirement.h"

#include <criterion/criterion.h>

#include "tests/unit/storage/txn/two_shards.h"

#define BEATS_US 500000

static struct shard *primary_of(struct shard_world *world, uint16_t shard) {
    return world_shard(world, (uint32_t)world_primary(world, shard), shard);
}

static void mark_retiring(struct shard_world *world) {
    world->shards[1].is_retiring = 1;
    world->shards[1].version++;
    world_publish(world);
}

static bool becomes_ready(struct shard_world *world) {
    world_run_for(world, BEATS_US);
    return retirement_is_ready(primary_of(world, 2));
}

/* Keeps shard 1 from learning any outcome. */
static bool drop_outcomes(struct shard_world *world, const struct message *message) {
    (void)world;
    const uint8_t kind = message->header.kind;
    return message->header.shard == 1 && (kind == MESSAGE_COMPLETE || kind == MESSAGE_INQUIRED);
}

static void prepare(struct shard_world *world, uint16_t shard, uint64_t txn) {
    cr_assert_eq(world_put(world, shard, txn, (uint32_t)(10 * txn + shard), 7), STATUS_OK);
    const struct message *answer = world_ask(world, world_prepare_message(world, shard, txn));
    cr_assert(answer != NULL && answer->prepared.status == STATUS_OK);
}

Test(retirement, a_shard_waits_for_its_transactions_and_then_for_the_low_watermark) {
    struct shard_world *world = world_of_two(2);
    cr_assert_not(becomes_ready(world), "the shard is not retiring");
    cr_assert_eq(world_put(world, 2, 5, 2, 20), STATUS_OK);
    mark_retiring(world);
    cr_assert_not(becomes_ready(world));
    cr_assert_eq(world_commit(world, 2, 5, 1), STATUS_OK);
    cr_assert_not(becomes_ready(world), "the SQL daemon may have lost the reply");
    struct message *report = world_request(world, MESSAGE_LOW_WATERMARK, 2);
    report->low_watermark = (struct low_watermark){WORLD_INCARNATION, 6, SLICE_EMPTY};
    world_send(world, report);
    cr_assert(becomes_ready(world));
    world_close(world);
}

Test(retirement, a_commit_of_a_dead_daemon_stays_while_it_is_undecided_elsewhere) {
    struct shard_world *world = world_of_two(2);
    world->drops = drop_outcomes;
    prepare(world, 1, 4); /* This one precedes the commit in the replies, and is of no concern. */
    prepare(world, 1, 5);
    prepare(world, 2, 5);
    world->daemon_is_ended = true;
    mark_retiring(world);
    cr_assert_not(becomes_ready(world));
    cr_assert_eq(primary_of(world, 2)->participants->pool.count, 0);
    world_depose(world, 2);
    cr_assert_not(becomes_ready(world));
    world->drops = NULL;
    cr_assert(becomes_ready(world));
    cr_assert_eq(primary_of(world, 1)->participants->pool.count, 0);
    world_close(world);
}

Test(retirement, a_retired_participant_counts_as_aborted_and_an_unknown_one_does_not) {
    struct shard_world *world = world_of_two(1);
    world->drops = drop_outcomes;
    prepare(world, 1, 5);
    world->shard_count = 1;
    world_publish(world); /* For all that this configuration says, shard 2 is a new one. */
    world_run_for(world, BEATS_US);
    cr_assert_eq(primary_of(world, 1)->participants->pool.count, 1);
    world->shard_id_max = 2;
    world_publish(world);
    world_run_for(world, BEATS_US);
    cr_assert_eq(primary_of(world, 1)->participants->pool.count, 0);
    cr_assert_eq(world_read(world, 1, 51, 0), WORLD_ABSENT);
    world_close(world);
}
