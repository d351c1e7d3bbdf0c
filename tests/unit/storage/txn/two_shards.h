/* two_shards.h: helpers for transactions that write one row in each of two shards. Shard 1 is the
 * first participant. */
#ifndef TESTS_UNIT_STORAGE_TXN_TWO_SHARDS_H
#define TESTS_UNIT_STORAGE_TXN_TWO_SHARDS_H

#include "tests/unit/storage/shard_world.h"

static inline struct shard_world *world_of_two(uint32_t nodes) {
    struct shard_world *world = world_open(nodes, 2);
    CHECK(world_primary(world, 1) >= 0);
    CHECK(world_primary(world, 2) >= 0);
    world_create_table(world);
    return world;
}

MUST_USE static inline enum status world_put(struct shard_world *world, uint16_t shard,
                                             uint64_t txn, uint32_t id, int32_t k) {
    struct world_write write = {.shard = shard,
                                .txn = txn,
                                .request = 1,
                                .statement = 1,
                                .kind = WRITE_PUT,
                                .id = id,
                                .k = k};
    return world_write(world, &write);
}

static inline struct message *world_prepare_message(struct shard_world *world, uint16_t shard,
                                                    uint64_t txn) {
    static const uint8_t both[4] = {1, 0, 2, 0};
    struct message *message = world_request(world, MESSAGE_PREPARE, shard);
    message->prepare = (struct prepare){
        .incarnation = WORLD_INCARNATION, .txn_number = txn, .request_count = 1, .first_shard = 1};
    if (shard == 1) message->prepare.participants = slice_of(both, sizeof both);
    return message;
}

#endif
