/* fuzz_hand_over.c: fuzzes what a new primary restores after a hand-over (storage/txn/carry.h).
 *
 * The input is logged for a backup as the open transactions, and that backup becomes the primary.
 * The restored transactions are then used and ended. The shard must keep serving throughout.
 */
#include "storage/txn/carry.h"
#include "tests/unit/storage/shard_world.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { ROW_COUNT = 4, TXN_FIRST = 5, TXN_COUNT = 3, INPUT_BYTES_MAX = 65536, SETTLE_US = 20000 };

static void carry_over(struct shard_world *world, struct slice bytes) {
    const struct configuration_replica successor = {WORLD_NODE_FIRST + 1,
                                                    world->nodes[1].incarnation};
    struct shard *shard = world_shard(world, 0, 1);
    struct effects effects;
    effects_open(&effects, &world->arena);
    (void)carry_log(shard, &successor, bytes, &effects);
    store_want_turn_end(shard->store);
    world->nodes[0].deadline_us = world->now_us;
    world_run_for(world, SETTLE_US);
    world_depose(world, 1);
    world_run_for(world, SETTLE_US);
    CHECK(world_primary(world, 1) == 1);
}

/* Writes once more, rolls back to a savepoint, and commits, as far as the transaction exists. */
static void txn_finish(struct shard_world *world, uint64_t number) {
    const struct shard_txn *txn =
        participant_find(world_shard(world, 1, 1), (struct writer_id){WORLD_INCARNATION, number});
    if (txn == NULL) return;
    uint32_t request = txn->request_count + 1;
    const struct world_write write = {.shard = 1,
                                      .txn = number,
                                      .request = request,
                                      .statement = 100,
                                      .kind = WRITE_PUT,
                                      .id = (uint32_t)number - TXN_FIRST + 1};
    (void)world_ask(world, world_write_message(world, &write));
    struct message *message = world_request(world, MESSAGE_ROLL_BACK, 1);
    message->roll_back =
        (struct roll_back){WORLD_INCARNATION, number, request + 1, number == TXN_FIRST ? 2 : 100};
    (void)world_ask(world, message);
    message = world_request(world, MESSAGE_COMMIT, 1);
    message->commit = (struct commit){WORLD_INCARNATION, number, request + 1, SLICE_EMPTY};
    (void)world_ask(world, message);
}

static void rows_write(struct shard_world *world) {
    for (uint32_t id = 1; id <= ROW_COUNT; id++) {
        const struct world_write write = {.shard = 1,
                                          .request = 1,
                                          .statement = 1,
                                          .kind = WRITE_PUT,
                                          .id = id,
                                          .mode = COMMIT_AFTER};
        (void)world_ask(world, world_write_message(world, &write));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size > INPUT_BYTES_MAX) return 0;
    struct shard_world *world = world_open(2, 1);
    world_create_table(world);
    rows_write(world);
    carry_over(world, slice_of(data, size));
    for (uint64_t number = TXN_FIRST; number < TXN_FIRST + TXN_COUNT; number++)
        txn_finish(world, number);
    rows_write(world);
    world_run_for(world, SETTLE_US);
    for (uint32_t id = 1; id <= ROW_COUNT; id++) (void)world_read(world, 1, id, 0);
    CHECK(world->nodes[0].stopped == NULL && world->nodes[1].stopped == NULL);
    world_close(world);
    return 0;
}
