/* test_chain.c: tests of transactions that are logged in several PART records, across replicas,
 * restarts, failovers and checkpoints. */
#include <criterion/criterion.h>

#include "storage/inspect.h"
#include "storage/log/checkpoint.h"
#include "storage/lsm/manifest.h"
#include "storage/txn/chain.h"
#include "tests/unit/storage/shard_world.h"

#define ROWS 50 /* at 20 KB each, more than one record of this log can hold */

static void write_rows(struct shard_world *world, uint64_t txn, uint32_t first_id, int32_t k) {
    for (uint32_t i = 0; i < ROWS; i++) {
        struct world_write write = {.shard = 1,
                                    .txn = txn,
                                    .request = i + 1,
                                    .statement = 1,
                                    .kind = WRITE_PUT,
                                    .id = first_id + i,
                                    .k = k,
                                    .note_bytes = WORLD_NOTE_MAX};
        cr_assert_eq(world_write(world, &write), STATUS_OK);
    }
}

static struct message *prepare_message(struct shard_world *world, uint64_t txn) {
    static const uint8_t both[4] = {1, 0, 2, 0};
    struct message *message = world_request(world, MESSAGE_PREPARE, 1);
    message->prepare = (struct prepare){.incarnation = WORLD_INCARNATION,
                                        .txn_number = txn,
                                        .request_count = ROWS,
                                        .first_shard = 1,
                                        .participants = slice_of(both, sizeof both)};
    return message;
}

static uint64_t prepare(struct shard_world *world, uint64_t txn) {
    const struct message *answer = world_ask(world, prepare_message(world, txn));
    cr_assert(answer != NULL && answer->prepared.status == STATUS_OK);
    return answer->prepared.timestamp;
}

/* Drops the shards' inquiries about outcomes, so that they cannot finish a prepared transaction
 * themselves and only the test can complete it. */
static bool drops_inquiries(struct shard_world *world, const struct message *message) {
    (void)world;
    return message->header.kind == MESSAGE_INQUIRE;
}

static void complete(struct shard_world *world, uint64_t txn, uint64_t timestamp) {
    struct message *message = world_request(world, MESSAGE_COMPLETE, 1);
    message->complete = (struct complete){WORLD_INCARNATION, txn, timestamp};
    (void)world_ask(world, message);
}

static void expect_rows(struct shard_world *world, uint32_t first_id, int32_t k) {
    for (uint32_t i = 0; i < ROWS; i++) cr_assert_eq(world_read(world, 1, first_id + i, 0), k);
}

static uint64_t digest(struct shard_world *world, uint32_t node) {
    struct shard *shard = world_shard(world, node, 1);
    cr_assert(list_is_empty(&shard->chains->all));
    cr_assert_eq(shard->store->chain_bytes, 0);
    return inspect_fragment_digest(schema_find(&shard->schema, WORLD_TABLE)->fragment);
}

Test(chain, a_long_transaction_is_on_every_replica) {
    struct shard_world *world = world_open(2, 1);
    world_create_table(world);
    write_rows(world, 1, 100, 5);
    cr_assert_eq(world_commit(world, 1, 1, ROWS), STATUS_OK);
    world_run_for(world, 100000);
    cr_assert_eq(digest(world, 0), digest(world, 1));
    world_kill(world, (uint32_t)world_primary(world, 1));
    world_run_for(world, 2000000);
    expect_rows(world, 100, 5);
    world_close(world);
}

Test(chain, a_long_prepared_transaction_survives_restarts_and_failovers) {
    struct shard_world *world = world_open(2, 2);
    world_create_table(world);
    write_rows(world, 1, 100, 5);
    write_rows(world, 2, 300, 6);
    world->drops = drops_inquiries;
    uint64_t timestamp = MAX(prepare(world, 1), prepare(world, 2));
    for (uint32_t round = 0; round < 2; round++) {
        /* the configured primary, which may not be serving yet */
        uint32_t primary = world->shards[0].primary - WORLD_NODE_FIRST;
        world_kill(world, primary);
        world_run_for(world, 500000);
        world_start(world, primary);
        world_run_for(world, 500000);
    }
    complete(world, 1, timestamp);
    complete(world, 2, 0);
    world_run_for(world, 3000000);
    expect_rows(world, 100, 5);
    expect_rows(world, 300, WORLD_ABSENT);
    cr_assert_eq(world->shards[0].replica_count, 2);
    cr_assert_eq(digest(world, 0), digest(world, 1));
    world_close(world);
}

/* Crashes all nodes at successive points of the logging. The transaction must survive completely or
 * not at all. */
Test(chain, a_crash_while_it_is_logged_leaves_all_or_nothing) {
    uint32_t whole = 0, nothing = 0;
    for (uint64_t messages = 1; messages < 200; messages += 1 + messages / 4) {
        struct shard_world *world = world_open(2, 1);
        world_create_table(world);
        write_rows(world, 1, 100, 5);
        struct message *commit = world_request(world, MESSAGE_COMMIT, 1);
        commit->commit = (struct commit){WORLD_INCARNATION, 1, ROWS, SLICE_EMPTY};
        world_send(world, commit);
        world_run_messages(world, messages);
        bool is_told = world_answer(world, commit) != NULL;
        uint32_t primary = (uint32_t)world_primary(world, 1);
        world_kill(world, primary);
        world_run_for(world, 2000000);
        int32_t first = world_read(world, 1, 100, 0);
        cr_assert(first == 5 || (first == WORLD_ABSENT && !is_told));
        expect_rows(world, 100, first);
        whole += first == 5;
        nothing += first == WORLD_ABSENT;
        world_start(world, primary);
        world_run_for(world, 4000000);
        cr_assert_eq(world->shards[0].replica_count, 2);
        cr_assert_eq(digest(world, 0), digest(world, 1));
        world_close(world);
    }
    cr_assert(whole > 0 && nothing > 0, "%u whole, %u nothing", whole, nothing);
}

Test(chain, a_checkpoint_holds_logged_but_undecided_transactions) {
    struct shard_world *world = world_open(1, 2);
    world_create_table(world);
    write_rows(world, 1, 100, 5);
    world->drops = drops_inquiries;
    uint64_t timestamp = prepare(world, 1);
    for (uint32_t i = 0; i < 300; i++) { /* write until the PART records are trimmed from the log */
        struct world_write write = {.shard = 1,
                                    .kind = WRITE_PUT,
                                    .id = i % 10,
                                    .k = 1,
                                    .note_bytes = WORLD_NOTE_MAX,
                                    .mode = COMMIT_AFTER};
        cr_assert_eq(world_write(world, &write), STATUS_OK);
        struct message *horizon = world_request(world, MESSAGE_HORIZON, 1);
        horizon->header.shard = 0;
        horizon->horizon.complete_below = world_shard(world, 0, 1)->times.max_commit_timestamp;
        world_send(world, horizon);
    }
    cr_assert_gt(store_checkpoint_count(&world->nodes[0].store->common), 2);
    world_kill(world, 0);
    world_start(world, 0);
    world_run_for(world, 50000);
    cr_assert_null(world->nodes[0].stopped, "%s", world->nodes[0].stopped);
    complete(world, 1, timestamp);
    world_run_for(world, 3000000);
    expect_rows(world, 100, 5);
    world_close(world);
}

static const struct chain *only_chain(struct shard_world *world, uint32_t node) {
    const struct list *all = &world_shard(world, node, 1)->chains->all;
    cr_assert(list_first(all) != NULL && list_first(all) == list_last(all));
    return CONTAINER_OF(list_first(all), struct chain, link);
}

Test(chain, only_a_replica_with_little_memory_spills_the_parts) {
    struct shard_world *world = world_open(2, 2);
    world_kill(world, 1);
    world->memory_bytes = 128 * MIB;
    world_start(world, 1);
    world_run_for(world, 3000000);
    world_create_table(world);
    write_rows(world, 1, 100, 5);
    world->drops = drops_inquiries;
    const uint64_t timestamp = prepare(world, 1);
    world_run_for(world, 500000);
    cr_assert_neq(only_chain(world, 0)->space, 0);
    cr_assert_eq(world->nodes[0].store->common.chain_bytes, 0);
    cr_assert_eq(only_chain(world, 1)->space, 0);
    complete(world, 1, timestamp);
    world_run_for(world, 500000);
    cr_assert_eq(digest(world, 0), digest(world, 1));
    world_close(world);
}

Test(chain, spilled_parts_leave_room_in_the_write_buffers_for_clients) {
    struct shard_world *world = world_open(1, 2);
    world_kill(world, 0);
    world->write_buffer_bytes = 440 * KIB; /* The rows would fill both buffers. */
    world_start(world, 0);
    world_run_for(world, 3000000);
    world_create_table(world);
    write_rows(world, 1, 100, 5);
    struct store_common *store = &world->nodes[0].store->common;
    scheduler_note_client(&store->scheduler);
    world->nodes[0].disk->holds_flushes = true;
    world->drops = drops_inquiries;
    struct message *request = prepare_message(world, 1);
    world_send(world, request);
    world_run_for(world, 300000);
    cr_assert_eq(lsm_pressure(store->lsm), LSM_PRESSED);
    cr_assert_null(world_answer(world, request));
    world->nodes[0].disk->holds_flushes = false;
    world_run_for(world, 100000);
    cr_assert_not_null(world_answer(world, request));
    complete(world, 1, world_answer(world, request)->prepared.timestamp);
    expect_rows(world, 100, 5);
    world_close(world);
}

/* Commits a long transaction while the write buffers of one replica are full (L9). */
static void commit_at_full_buffers(uint32_t node) {
    struct shard_world *world = world_open(2, 2);
    world_create_table(world);
    write_rows(world, 1, 100, 5);
    struct shard *shard = world_shard(world, node, 1);
    world->nodes[node].disk->holds_flushes = true;
    static const uint8_t filler[KIB];
    struct lsm_entry entry = {{lsm_space_create(shard->tree), slice_of(filler, 8), 8},
                              {.timestamp = 1, .value = slice_of(filler, sizeof filler)}};
    while (lsm_pressure(shard->store->lsm) != LSM_STALLED) {
        entry.version.position++;
        lsm_append(shard->tree, &entry);
    }
    world->drops = drops_inquiries;
    struct message *request = prepare_message(world, 1);
    world_send(world, request);
    world_run_for(world, 300000);
    cr_assert(list_is_empty(&shard->chains->all));
    world->nodes[node].disk->holds_flushes = false;
    world_run_for(world, 1000000);
    cr_assert_not_null(world_answer(world, request));
    complete(world, 1, world_answer(world, request)->prepared.timestamp);
    world_run_for(world, 500000);
    expect_rows(world, 100, 5);
    cr_assert_eq(digest(world, 0), digest(world, 1));
    world_close(world);
}

Test(chain, a_primary_with_full_write_buffers_logs_no_first_part) { commit_at_full_buffers(0); }
Test(chain, a_backup_with_full_write_buffers_applies_no_first_part) { commit_at_full_buffers(1); }

/* CHAIN-5 */
Test(chain, a_named_key_space_stays_until_the_manifest_is_captured) {
    struct shard_world *world = world_open(1, 2);
    world_create_table(world);
    write_rows(world, 1, 100, 5);
    world->drops = drops_inquiries;
    prepare(world, 1);
    struct shard *shard = world_shard(world, 0, 1);
    struct shard_items *scan = shard_items_begin(&world->arena, shard);
    struct buffer items = buffer_of(&world->arena);
    for (struct item item = {0}; item.kind != ITEM_PREPARED; items.size = 0) {
        cr_assert_eq(shard_items_next(scan, &items, 1), STATUS_OK);
        struct slice rest = buffer_slice(&items);
        cr_assert_eq(item_next(&rest, &item), STATUS_OK);
        cr_assert_neq(item.kind, ITEM_PART);
    }
    complete(world, 1, 0);
    world_run_for(world, 10000000);
    while (shard_items_next(scan, &items, SIZE_MAX) != STATUS_END) world_run_for(world, 100000);
    struct lsm_manifest *manifest = shard_items_take_manifest(scan);
    cr_assert_gt(lsm_manifest_bytes(manifest), ROWS * WORLD_NOTE_MAX / 2);
    lsm_manifest_release(manifest);
    shard_items_end(scan);
    world_run_for(world, 20000000);
    cr_assert_lt(lsm_disk_usage(shard->store->lsm).live_bytes, WORLD_NOTE_MAX);
    world_close(world);
}

/* The restarted backup may find the chain growing, complete or partly applied in its checkpoint. */
Test(chain, a_backup_restarts_at_any_point_of_a_spilled_transaction) {
    for (uint64_t messages = 2; messages < 40; messages += 3) {
        struct shard_world *world = world_open(2, 1);
        world_create_table(world);
        write_rows(world, 1, 100, 5);
        const uint32_t backup = 1 - (uint32_t)world_primary(world, 1);
        struct message *commit = world_request(world, MESSAGE_COMMIT, 1);
        commit->commit = (struct commit){WORLD_INCARNATION, 1, ROWS, SLICE_EMPTY};
        world_send(world, commit);
        world_run_messages(world, messages);
        store_want_checkpoint(&world->nodes[backup].store->common);
        world_run_messages(world, 4);
        world_kill(world, backup);
        world_start(world, backup);
        world_run_for(world, 4000000);
        cr_assert_eq(world->shards[0].replica_count, 2);
        world_kill(world, 1 - backup);
        world_run_for(world, 2000000);
        expect_rows(world, 100, 5);
        world_close(world);
    }
}
