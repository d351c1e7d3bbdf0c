/* bucket_world.h: helpers for tests that change the buckets of a shard by direct calls, as
 * storage/move/ would. The table has rows (id, k) and an index on k. */
#ifndef TESTS_UNIT_STORAGE_TXN_BUCKET_WORLD_H
#define TESTS_UNIT_STORAGE_TXN_BUCKET_WORLD_H

#include "tests/unit/storage/test_table.h"
#include "tests/unit/storage/txn/two_shards.h"

/* The status that status_of returns for a request that has no reply yet. */
#define WAITING STATUS_TIMEOUT

static inline struct shard *primary_of(struct shard_world *world, uint16_t shard) {
    return world_shard(world, (uint32_t)world_primary(world, shard), shard);
}

/* Gives the primary a step, so that it acts on a direct call. */
static inline void poke(struct shard_world *world, uint16_t shard) {
    CHECK(world_ask(world, world_request(world, MESSAGE_STATISTICS, shard)) != NULL);
}

static inline uint32_t bucket_of(struct shard_world *world, uint32_t id) {
    return key_bucket(world_key(world, id));
}

static inline struct bucket_set set_of(struct shard_world *world, uint32_t id) {
    struct bucket_set set = {0};
    bucket_set_add(&set, bucket_of(world, id));
    return set;
}

MUST_USE static inline enum status status_of(struct shard_world *world,
                                             const struct message *request) {
    const struct message *answer = world_answer(world, request);
    if (answer == NULL) return WAITING;
    switch (answer->header.kind) {
    case MESSAGE_ROWS: return (enum status)answer->rows.status;
    case MESSAGE_WRITTEN: return (enum status)answer->written.status;
    case MESSAGE_STATISTICS_REPLY: return (enum status)answer->statistics_reply.status;
    default: return (enum status)answer->done.status;
    }
}

MUST_USE static inline enum status ask(struct shard_world *world, struct message *request) {
    world_ask(world, request);
    return status_of(world, request);
}

/* Returns a PUT in the transaction. With the transaction 0, it commits at once. */
static inline struct message *put_of(struct shard_world *world, struct world_write write) {
    write.kind = WRITE_PUT;
    write.statement = write.request;
    write.shard = write.shard == 0 ? 1 : write.shard;
    write.mode = write.txn == 0 ? COMMIT_AFTER : COMMIT_NO;
    return world_write_message(world, &write);
}
#define PUT(...) put_of(world, (struct world_write){__VA_ARGS__})

/* Returns a read of all rows through the index. */
static inline struct message *scan_of(struct shard_world *world, uint16_t shard,
                                      uint16_t index_id) {
    struct message *read = world_read_message(world, shard, 0, 0);
    struct buffer positions = buffer_of(&world->arena);
    pack_range(&positions, &(struct pack_range){.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE});
    read->read.index_id = index_id;
    read->read.position_kind = POSITION_RANGES;
    read->read.positions = buffer_slice(&positions);
    return read;
}

/* Turns a read into a request of the transaction that locks rows and ranges. */
static inline struct message *locking(struct message *read, uint64_t txn, uint32_t request) {
    read->read.txn_number = txn;
    read->read.request_number = read->read.statement_number = request;
    read->read.lock_mode = LOCK_EXCLUSIVE;
    read->read.flags = READ_LOCK_RANGES;
    return read;
}

#endif
