/* test_participant_scope.c: tests that a shard serves only the buckets that it owns (E3). */
#include "tests/unit/storage/txn/bucket_world.h"

#include <criterion/criterion.h>

#include "row/format/stub.h"

enum { ROW_COUNT = 10, GONE = 3, KEPT = 4, TARGET = 7 };

static struct shard_world *world_with_rows(uint32_t node_count, uint32_t row_count) {
    struct shard_world *world = world_open(node_count, 1);
    world_create_table(world);
    for (uint32_t id = 1; id <= row_count; id++)
        cr_assert_eq(ask(world, PUT(.id = id, .k = (int32_t)id)), STATUS_OK);
    return world;
}

/* Cedes the bucket of the row GONE on every replica, and leaves the row stored. */
static void cede(struct shard_world *world) {
    const struct bucket_set gone = set_of(world, GONE);
    for (uint32_t node = 0; node < world->node_count; node++) {
        struct shard *shard = world_shard(world, node, 1);
        struct bucket_set owned = ownership_owned(shard);
        bucket_set_subtract(&owned, &gone);
        ownership_set(shard, &owned, 1);
        ownership_set_hidden(shard, &gone);
        ownership_note_ceded(shard, &gone, TARGET);
    }
    poke(world, 1);
}

static struct message *at_version(struct message *request, uint32_t version) {
    request->header.map_version = version;
    return request;
}

static struct message *for_set(struct shard_world *world, struct message *read,
                               struct bucket_set set) {
    read->read.buckets = bucket_set_encode(&world->arena, &set);
    return at_version(read, OWNERSHIP_UNSURE);
}

static uint32_t row_count_of(struct shard_world *world, struct message *read) {
    cr_assert_eq(ask(world, read), STATUS_OK);
    return world_answer(world, read)->rows.row_count;
}

Test(participant_scope, a_refusal_names_the_owned_buckets_and_the_new_owner) {
    struct shard_world *world = world_with_rows(1, ROW_COUNT);
    cede(world);
    struct message *scan = scan_of(world, 1, 0);
    cr_assert_eq(ask(world, scan), STATUS_OLD_MAP);
    struct reader owners = reader_of(world_answer(world, scan)->rows.owners);
    struct bucket_set owned, ceded, gone = set_of(world, GONE);
    cr_assert_eq(reader_u32(&owners), 1);
    bucket_set_read(&owners, &owned);
    cr_assert_eq(reader_u16(&owners), TARGET);
    bucket_set_read(&owners, &ceded);
    cr_assert(!owners.failed && reader_left(&owners) == 0);
    cr_assert_eq(bucket_set_count(&owned), BUCKET_COUNT - 1);
    cr_assert(bucket_set_equals(&ceded, &gone) && !bucket_set_overlaps(&owned, &gone));
    world_close(world);
}

Test(participant_scope, no_index_shows_or_locks_a_hidden_row) {
    struct shard_world *world = world_with_rows(1, ROW_COUNT);
    cede(world);
    cr_assert_eq(row_count_of(world, at_version(scan_of(world, 1, 0), 1)), ROW_COUNT - 1);
    cr_assert_eq(row_count_of(world, at_version(scan_of(world, 1, 2), 1)), ROW_COUNT - 1);
    cr_assert_eq(row_count_of(world, at_version(world_read_message(world, 1, GONE, 0), 1)), 0);
    struct message *dirty = at_version(scan_of(world, 1, 0), 1);
    dirty->read.is_dirty = 1;
    cr_assert_eq(row_count_of(world, dirty), ROW_COUNT - 1);
    struct message *scan = at_version(locking(scan_of(world, 1, 2), 5, 1), 1);
    scan->read.flags = 0;
    cr_assert_eq(row_count_of(world, scan), ROW_COUNT - 1);
    cr_assert_eq(lock_count(primary_of(world, 1)->locks), ROW_COUNT - 1);
    world_close(world);
}

Test(participant_scope, a_pushed_delete_leaves_hidden_rows_alone) {
    struct shard_world *world = world_with_rows(1, ROW_COUNT);
    cede(world);
    for (uint32_t version = 0; version <= 1; version++) {
        struct message *change = at_version(world_request(world, MESSAGE_CHANGE, 1), version);
        change->change = (struct change){.incarnation = WORLD_INCARNATION,
                                         .txn_number = 5,
                                         .request_number = version + 1,
                                         .table_id = WORLD_TABLE,
                                         .change_kind = CHANGE_DELETE,
                                         .position_kind = POSITION_RANGES,
                                         .positions = scan_of(world, 1, 0)->read.positions};
        cr_assert_eq(ask(world, change), version == 0 ? STATUS_OLD_MAP : STATUS_OK);
        cr_assert_eq(world_answer(world, change)->written.changed, version * (ROW_COUNT - 1));
    }
    world_close(world);
}

Test(participant_scope, a_set_must_be_owned_and_limits_the_rows) {
    struct shard_world *world = world_with_rows(1, ROW_COUNT);
    cr_assert_eq(row_count_of(world, for_set(world, scan_of(world, 1, 2), set_of(world, GONE))), 1);
    cede(world);
    cr_assert_eq(row_count_of(world, for_set(world, scan_of(world, 1, 2), set_of(world, KEPT))), 1);
    cr_assert_eq(ask(world, for_set(world, scan_of(world, 1, 2), set_of(world, GONE))),
                 STATUS_OLD_MAP);
    struct message *damaged = for_set(world, scan_of(world, 1, 0), set_of(world, KEPT));
    damaged->read.buckets.size--;
    cr_assert_eq(ask(world, damaged), STATUS_CORRUPT);
    cr_assert_eq(ask(world, at_version(scan_of(world, 1, 0), OWNERSHIP_UNSURE)), STATUS_INVALID);
    world_close(world);
}

Test(participant_scope, keys_name_their_buckets_and_a_refusal_is_counted) {
    struct shard_world *world = world_with_rows(1, ROW_COUNT);
    cede(world);
    cr_assert_eq(world_read(world, 1, KEPT, 0), KEPT);
    cr_assert_eq(ask(world, world_read_message(world, 1, GONE, 0)), STATUS_OLD_MAP);
    cr_assert_eq(ask(world, PUT(.txn = 5, .request = 1, .id = GONE)), STATUS_OLD_MAP);
    cr_assert_eq(ask(world, at_version(PUT(.txn = 5, .request = 2, .id = GONE), 1)),
                 STATUS_OLD_MAP);
    cr_assert_eq(ask(world, PUT(.txn = 5, .request = 3, .id = KEPT)), STATUS_OK);
    cr_assert_eq(world_commit(world, 1, 5, 3), STATUS_OK);
    world_close(world);
}

Test(participant_scope, the_parts_of_a_long_value_have_the_bucket_of_their_row) {
    struct shard_world *world = world_with_rows(1, 0);
    const struct shard_table *table = schema_find(&primary_of(world, 1)->schema, WORLD_TABLE);
    struct buffer key = buffer_of(&world->arena);
    stub_part_key(&(struct stub){.tag = 9}, world_key(world, GONE), &(struct stub_part){0}, &key);
    cr_assert_eq(fragment_bucket_of(table->layout, buffer_slice(&key)), bucket_of(world, GONE));
    world_close(world);
}

Test(participant_scope, a_scan_that_waits_across_a_cut_over_is_checked_again) {
    struct shard_world *world = world_with_rows(1, ROW_COUNT);
    cr_assert_eq(ask(world, PUT(.txn = 5, .request = 1, .id = 1)), STATUS_OK);
    struct message *scan = locking(scan_of(world, 1, 0), 6, 1);
    cr_assert_eq(ask(world, scan), WAITING);
    cede(world);
    cr_assert_eq(world_commit(world, 1, 5, 1), STATUS_OK);
    cr_assert_eq(status_of(world, scan), STATUS_OLD_MAP);
    world_close(world);
}

Test(participant_scope, a_request_for_an_arriving_bucket_is_held_for_a_while) {
    struct shard_world *world = world_with_rows(1, ROW_COUNT);
    struct shard *shard = primary_of(world, 1);
    const struct bucket_set all = ownership_owned(shard), gone = set_of(world, GONE), none = {0};
    cede(world);
    ownership_set_arriving(shard, &gone);
    struct message *early = PUT(.id = GONE);
    cr_assert_eq(ask(world, early), WAITING);
    cr_assert_eq(world_read(world, 1, KEPT, 0), KEPT);
    world_run_for(world, 110000);
    cr_assert_eq(status_of(world, early), STATUS_OLD_MAP);
    struct message *read = world_read_message(world, 1, GONE, 0);
    cr_assert_eq(ask(world, read), WAITING);
    ownership_set(shard, &all, 2);
    poke(world, 1);
    cr_assert_eq(status_of(world, read), WAITING);
    ownership_set_arriving(shard, &none);
    poke(world, 1);
    cr_assert_eq(world_read_result(world, read), GONE);
    cr_assert_eq(shard->ownership.quiet_version, 2);
    world_close(world);
}

Test(participant_scope, a_backup_hides_rows_and_leaves_refusals_to_the_primary) {
    struct shard_world *world = world_with_rows(2, ROW_COUNT);
    cede(world);
    for (uint32_t version = 0; version <= 1; version++) {
        struct message *scan = at_version(scan_of(world, 1, 0), version);
        scan->read.flags = READ_AT_BACKUP;
        scan->header.to_node = WORLD_NODE_FIRST + 1;
        scan->header.to_incarnation = world->nodes[1].incarnation;
        world_send(world, scan);
        world_run_for(world, 20000);
        cr_assert_eq(status_of(world, scan), version == 0 ? STATUS_BUSY : STATUS_OK);
        cr_assert_eq(world_answer(world, scan)->rows.row_count, version * (ROW_COUNT - 1));
    }
    world_close(world);
}

static struct message *exact_count(struct shard_world *world, uint32_t version) {
    struct message *count = at_version(world_request(world, MESSAGE_STATISTICS, 1), version);
    count->statistics = (struct statistics){.table_id = WORLD_TABLE, .wants_exact_rows = 1};
    world_ask(world, count);
    return count;
}

/* Imports go on changing hidden rows after the counting scan has begun. */
Test(participant_scope, an_exact_count_leaves_hidden_rows_out) {
    enum { LARGE = 2500 };
    struct shard_world *world = world_with_rows(1, LARGE);
    struct shard *shard = primary_of(world, 1);
    uint64_t owned_count = 0;
    for (uint32_t id = 1; id <= LARGE; id++)
        owned_count += bucket_of(world, id) != bucket_of(world, GONE);
    cede(world);
    cr_assert_eq(status_of(world, exact_count(world, 0)), STATUS_OLD_MAP);
    cr_assert_eq(status_of(world, exact_count(world, 1)), STATUS_BUSY);
    uint32_t later = LARGE + 1;
    while (bucket_of(world, later) != bucket_of(world, GONE)) later++;
    struct fragment *fragment = schema_find(&shard->schema, WORLD_TABLE)->fragment;
    struct fragment_image image = {.key = fragment_key_of(world_key(world, later)),
                                   .row = world_row(world, later, 1, 0),
                                   .timestamp = shard->times.max_commit_timestamp,
                                   .position = shard->log.applied};
    cr_assert_eq(fragment_apply(fragment, &image), STATUS_OK);
    for (uint32_t round = 0; round < 2; round++) {
        world_run_for(world, 20000);
        const struct message *count = exact_count(world, 1);
        cr_assert_eq(status_of(world, count), STATUS_OK);
        cr_assert_eq(world_answer(world, count)->statistics_reply.rows, owned_count);
        image.key = fragment_key_of(world_key(world, GONE));
        image.is_delete = true;
        cr_assert_eq(fragment_apply(fragment, &image), STATUS_OK);
    }
    world_close(world);
}
