/* move_world.h: helpers for tests that move all buckets of one shard to another.
 *
 * The test plays the controller, which repeats its order, and the SQL daemon, which reports its
 * snapshots. The source's primary is on node 1. The target's and the system shard's are on node 0.
 */
#ifndef TESTS_UNIT_STORAGE_MOVE_MOVE_WORLD_H
#define TESTS_UNIT_STORAGE_MOVE_MOVE_WORLD_H

#include <criterion/criterion.h>

#include "storage/inspect.h"
#include "storage/move/private.h"
#include "tests/unit/storage/shard_world.h"

#define SECOND_US ((uint64_t)1000000)
#define TICK_US   50000

enum { SOURCE = 2, TARGET = 3, SHARD_COUNT = 3, ROWS = 40 };

struct move_world {
    struct shard_world *world;
    struct bucket_set buckets; /* the buckets that SOURCE owns at first */
    uint32_t ids[ROWS + 1];    /* Their keys. The last one has no row. */
    uint16_t from, to;         /* the order that is repeated, or zeros */
    uint64_t snapshot;         /* the one live snapshot, or 0 */
    /* Messages of this kind are lost. For IMPORT, that concerns only dropped_step. */
    uint8_t dropped_kind, dropped_step;
    struct ownership report; /* the source's last report, without its set */
};

static inline uint32_t move_bucket_of(struct move_world *test, uint32_t id) {
    return key_bucket(world_key(test->world, id));
}

static inline bool move_drops(struct shard_world *world, const struct message *message) {
    struct move_world *test = world->drops_argument;
    uint8_t kind = message->header.kind;
    if (kind == MESSAGE_OWNERSHIP && message->ownership.from_shard == SOURCE)
        test->report = message->ownership;
    return kind == test->dropped_kind &&
           (kind != MESSAGE_IMPORT || message->import.step == test->dropped_step);
}

static inline struct shard *move_primary(struct move_world *test, uint16_t shard) {
    int node = world_primary(test->world, shard);
    cr_assert_geq(node, 0);
    return world_shard(test->world, (uint32_t)node, shard);
}

static inline void move_write(struct move_world *test, uint16_t shard, enum write_kind kind,
                              uint32_t id, int32_t k) {
    const struct world_write write = {
        .shard = shard, .statement = 1, .kind = kind, .id = id, .k = k, .mode = COMMIT_AFTER};
    cr_assert_eq(world_write(test->world, &write), STATUS_OK);
}

/* Notes the buckets that SOURCE owns, and finds keys that lie in them. */
static inline void move_choose_ids(struct move_world *test) {
    test->buckets = ownership_owned(move_primary(test, SOURCE));
    for (uint32_t id = 1, count = 0; count <= ROWS; id++)
        if (bucket_set_has(&test->buckets, move_bucket_of(test, id))) test->ids[count++] = id;
}

/* Opens a cluster of two nodes, in which the source has ROWS rows whose k is their index. */
static inline void move_world_open(struct move_world *test, enum durability durability) {
    *test = (struct move_world){.world = world_open_durable(2, SHARD_COUNT, durability)};
    test->world->drops = move_drops;
    test->world->drops_argument = test;
    world_create_table(test->world);
    move_choose_ids(test);
    for (int32_t i = 0; i < ROWS; i++) move_write(test, SOURCE, WRITE_PUT, test->ids[i], i);
}

/* Runs the cluster, and repeats the order and the report of snapshots meanwhile. */
static inline void move_run_for(struct move_world *test, uint64_t us) {
    struct shard_world *world = test->world;
    for (uint64_t passed_us = 0; passed_us < us; passed_us += TICK_US) {
        struct message *live = world_request(world, MESSAGE_LIVE, SHARD_SYSTEM);
        struct buffer snapshots = buffer_of(&world->arena);
        if (test->snapshot != 0) pack_u64(&snapshots, test->snapshot);
        live->live = (struct live){WORLD_INCARNATION, LIVE_IS_ALL, buffer_slice(&snapshots),
                                   live->header.request_id};
        world_send(world, live);
        if (test->from != 0) {
            struct message *order = world_request(world, MESSAGE_MOVE_BUCKETS, test->from);
            order->header.from_node = WORLD_META;
            order->move_buckets =
                (struct move_buckets){test->to, bucket_set_encode(&world->arena, &test->buckets)};
            world_send(world, order);
        }
        world_run_for(world, TICK_US);
    }
}

static inline void move_order(struct move_world *test, uint16_t from, uint16_t to, uint64_t us) {
    test->from = from;
    test->to = to;
    move_run_for(test, us);
}

/* Starts a move, and stops it after its copy with a snapshot that is older than one change. */
static inline void move_copy_only(struct move_world *test) {
    test->snapshot = world_snapshot(test->world);
    move_write(test, SOURCE, WRITE_PUT, test->ids[0], 0);
    move_order(test, SOURCE, TARGET, SECOND_US);
    cr_assert_eq(move_export_state(move_primary(test, SOURCE)), EXPORT_AGING);
}

/* Returns how many of the moving buckets the shard's primary owns. */
static inline uint32_t move_owned_count(struct move_world *test, uint16_t shard) {
    struct bucket_set owned = ownership_owned(move_primary(test, shard));
    bucket_set_intersect(&owned, &test->buckets);
    return bucket_set_count(&owned);
}

static inline const struct fragment *move_fragment(struct move_world *test, uint32_t node,
                                                   uint16_t shard) {
    return schema_find(&world_shard(test->world, node, shard)->schema, WORLD_TABLE)->fragment;
}

/* Asserts that every running replica of the shard stores so many rows, with correct indexes. */
static inline void move_assert_rows(struct move_world *test, uint16_t shard, uint64_t count) {
    for (uint32_t node = 0; node < test->world->node_count; node++) {
        if (test->world->nodes[node].store == NULL) continue;
        const struct fragment *fragment = move_fragment(test, node, shard);
        struct arena scratch;
        arena_open(&scratch, &test->world->chunks, 0);
        inspect_fragment_verify(fragment, &scratch);
        arena_close(&scratch);
        cr_assert_eq(fragment_row_count(fragment), count, "node %u, shard %u", node, shard);
    }
}

/* Asserts that `to` has all buckets and `count` rows, and that nothing is left of the move. */
static inline void move_assert_done(struct move_world *test, uint16_t from, uint16_t to,
                                    uint64_t count) {
    cr_assert_eq(move_owned_count(test, to), bucket_set_count(&test->buckets));
    cr_assert_eq(move_owned_count(test, from), 0);
    cr_assert(move_is_settled(move_primary(test, from)) && move_is_settled(move_primary(test, to)));
    move_assert_rows(test, from, 0);
    move_assert_rows(test, to, count);
}

static inline int32_t move_read(struct move_world *test, uint16_t shard, uint32_t index,
                                uint64_t snapshot) {
    struct message *request = world_read_message(test->world, shard, test->ids[index], snapshot);
    request->header.map_version = OWNERSHIP_UNSURE;
    (void)world_ask(test->world, request);
    return world_read_result(test->world, request);
}

/* Writes checkpoints if asked to, cuts the power of both nodes, and starts them again. */
enum move_restart { RESTART_FROM_LOG, RESTART_FROM_CHECKPOINT };
static inline void move_restart_all(struct move_world *test, enum move_restart from) {
    struct shard_world *world = test->world;
    for (uint32_t node = 0; node < 2 && from == RESTART_FROM_CHECKPOINT; node++) {
        uint64_t count = store_checkpoint_next(&world->nodes[node].store->common);
        store_want_checkpoint(&world->nodes[node].store->common);
        world->nodes[node].deadline_us = world->now_us;
        move_run_for(test, 2 * TICK_US);
        cr_assert_geq(store_checkpoint_count(&world->nodes[node].store->common), count);
    }
    for (uint32_t node = 0; node < 2; node++) world_power_off(world, node);
    for (uint32_t node = 0; node < 2; node++) world_start(world, node);
    world_run_for(world, SECOND_US);
}

#endif
