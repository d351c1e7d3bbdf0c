/* test_feed.c: tests of all that the shards owe the binlog (S1 to S3, S6). The test plays the
 * stream nodes. */
#include <criterion/criterion.h>

#include "storage/log/redo.h"
#include "storage/move/retirement.h"
#include "tests/unit/storage/txn/two_shards.h"
#include "wire/annotation.h"

#define FIRST      NODE_STREAM_FIRST
#define SECOND     (NODE_STREAM_FIRST + 1)
#define RECORDS    2048
#define NOTE_BYTES 15000 /* About 35 updates of such a row fill a segment of the redo log. */

static void binlog_begin(struct shard_world *world) {
    world->binlog = (struct binlog_state){.stage = BINLOG_RUNNING,
                                          .generation = world->binlog.generation + 1,
                                          .limits = {.log_bytes = GIB},
                                          .member_count = 2,
                                          .members = {{FIRST, 1}, {SECOND, 1}}};
    world_publish(world);
}

static struct shard_world *world_with_binlog(uint32_t node_count) {
    struct shard_world *world = world_of_two(node_count);
    binlog_begin(world);
    return world;
}

static struct shard *primary_of(struct shard_world *world, uint16_t shard) {
    return world_shard(world, (uint32_t)world_primary(world, shard), shard);
}

static void commit_row(struct shard_world *world, struct world_write write) {
    write.statement = 1;
    write.mode = COMMIT_AFTER;
    cr_assert_eq(world_write(world, &write), STATUS_OK);
}

static void put(struct shard_world *world, uint16_t shard, uint32_t id, int32_t k) {
    commit_row(world, (struct world_write){.shard = shard, .kind = WRITE_PUT, .id = id, .k = k});
}

/* Updates one long row of shard 2 so often that several checkpoints are written. */
static void fill_log(struct shard_world *world) {
    for (int32_t k = 0; k < 180; k++)
        commit_row(world,
                   (struct world_write){
                       .shard = 2, .kind = WRITE_PUT, .id = 9, .k = k, .note_bytes = NOTE_BYTES});
}

/* ---- the stream nodes ---- */

static struct message *stream_request(struct shard_world *world, enum message_kind kind,
                                      uint16_t shard) {
    struct message *message = world_request(world, kind, shard);
    message->header.from_node = FIRST;
    message->header.from_incarnation = 1;
    message->header.term = message->header.to_incarnation = 0;
    return message;
}

static struct message *fetch_message(struct shard_world *world, uint16_t shard, uint64_t position) {
    struct message *message = stream_request(world, MESSAGE_LOG_FETCH, shard);
    message->log_fetch = (struct log_fetch){
        .binlog_id = world->binlog.generation, .position = position, .bytes_max = 100000};
    return message;
}

static struct log_records fetch(struct shard_world *world, uint16_t shard, uint64_t position) {
    const struct message *answer = world_ask(world, fetch_message(world, shard, position));
    cr_assert_not_null(answer);
    return answer->log_records;
}

static struct message *cover_message(struct shard_world *world, uint16_t shard, uint64_t snapshot) {
    struct message *message = stream_request(world, MESSAGE_LOG_COVER, shard);
    message->log_cover = (struct log_cover){world->binlog.generation, snapshot};
    return message;
}

static void release(struct shard_world *world, uint16_t member, uint64_t position) {
    struct buffer positions = buffer_of(&world->arena);
    pack_u16(&positions, 1);
    pack_u64(&positions, primary_of(world, 1)->log.appended + 1);
    pack_u16(&positions, 2);
    pack_u64(&positions, position);
    for (uint32_t i = 0; i < world->node_count; i++) {
        struct message *message = stream_request(world, MESSAGE_LOG_RELEASE, 1);
        message->header.shard = 0;
        message->header.from_node = member;
        message->header.to_node = (uint16_t)(WORLD_NODE_FIRST + i);
        message->log_release = (struct log_release){
            world->binlog.generation, member == FIRST ? SECOND : FIRST, buffer_slice(&positions)};
        world_send(world, message);
    }
    world_run(world);
}

struct followed {
    struct record *records;
    uint32_t count;
};

/* Fetches a shard's whole log from the record `on`, and checks that it has no gap. */
static struct followed follow(struct shard_world *world, uint16_t shard) {
    struct followed log = {arena_array(&world->arena, struct record, RECORDS), 0};
    for (uint64_t next = 0; next <= primary_of(world, shard)->log.appended;) {
        struct log_records reply = fetch(world, shard, next);
        cr_assert(reply.status == STATUS_OK && reply.record_count > 0);
        cr_assert(reply.record_count == 1 || reply.records.size <= 100000);
        if (next == 0) next = reply.first_position;
        for (uint32_t i = 0; i < reply.record_count; i++) {
            cr_assert_lt(log.count, RECORDS);
            cr_assert_eq(record_next(&reply.records, NULL, &log.records[log.count]), STATUS_OK);
            cr_assert_eq(log.records[log.count++].position, next++);
        }
    }
    cr_assert(log.records[0].kind == RECORD_BINLOG && log.records[0].binlog.step == BINLOG_STEP_ON);
    return log;
}

static const struct record *last_of_kind(struct followed log, enum record_kind kind) {
    for (uint32_t i = log.count; i > 0; i--)
        if (log.records[i - 1].kind == kind) return &log.records[i - 1];
    cr_assert_fail("the log has no record of kind %d", (int)kind);
    return NULL;
}

/* Describes the row changes of a log, such as "+1 1>2 2>x" for an insert, an update and a delete.
 */
static const char *changes_of(struct shard_world *world, struct followed log) {
    struct buffer text = buffer_of(&world->arena);
    bool has_before = false;
    for (uint32_t i = 0; i < log.count; i++) {
        const struct record *record = &log.records[i];
        struct reader ops = reader_of(record->kind == RECORD_COMMIT    ? record->commit.ops
                                      : record->kind == RECORD_PREPARE ? record->prepare.ops
                                      : record->kind == RECORD_PART    ? record->part.ops
                                                                       : SLICE_EMPTY);
        for (struct record_op op; record_op_next(&ops, &op);) {
            if (op.kind == RECORD_OP_ANNOTATION) buffer_append(&text, op.row);
            if (record_op_is_lock(&op) || op.kind == RECORD_OP_ANNOTATION) continue;
            if (!has_before && text.size > 0) buffer_printf(&text, " ");
            if (!has_before && op.kind != RECORD_OP_BEFORE) buffer_printf(&text, "+");
            has_before = op.kind == RECORD_OP_BEFORE;
            if (op.kind == RECORD_OP_DELETE)
                buffer_printf(&text, "x");
            else
                buffer_printf(&text, has_before ? "%d>" : "%d",
                              (int)row_value(world->row, op.row, 1, &world->arena).i);
        }
    }
    buffer_append_byte(&text, 0);
    return (const char *)text.data;
}

/* ---- timestamps ---- */

Test(feed, commits_that_follow_each_other_have_rising_timestamps_and_a_wall_time) {
    struct shard_world *world = world_with_binlog(1);
    uint64_t previous = 0;
    for (uint32_t i = 0; i < 6; i++) {
        uint16_t shard = i % 3 == 0 ? 1 : 2;
        world_run_for(world, 1000000);
        uint64_t begun_us = world->now_us, wall_us = 0;
        put(world, shard, i, 0);
        uint64_t timestamp = last_of_kind(follow(world, shard), RECORD_COMMIT)->commit.timestamp;
        cr_assert_gt(timestamp, previous);
        previous = timestamp;
        const struct followed system = follow(world, 1);
        for (uint32_t j = 0; j < system.count; j++) {
            const struct record *record = &system.records[j];
            if (record->kind == RECORD_BINLOG && record->binlog.step == BINLOG_STEP_CLOCK &&
                record->binlog.timestamp <= timestamp)
                wall_us = record->binlog.wall_us;
        }
        cr_assert_eq(wall_us, begun_us);
    }
    struct message *request = world_request(world, MESSAGE_SNAPSHOT, SHARD_SYSTEM);
    request->snapshot = (struct snapshot){WORLD_INCARNATION, 1, 1, SLICE_EMPTY, .wants_floor = 1};
    uint64_t floor = world_ask(world, request)->header.timestamp_seen;
    cr_assert(floor > previous && floor <= world_snapshot(world));
    world_close(world);
}

Test(feed, a_covered_snapshot_is_below_later_commits_and_needs_a_leader_check) {
    struct shard_world *world = world_with_binlog(2);
    uint64_t snapshot = world_ask(world, cover_message(world, 1, 0))->log_covered.snapshot;
    cr_assert_eq(world_ask(world, cover_message(world, 2, 0))->log_covered.status, STATUS_INVALID);
    uint32_t backup = 1 - (uint32_t)world_primary(world, 2);
    world_pause(world, backup);
    struct message *request = cover_message(world, 2, snapshot);
    cr_assert_null(world_ask(world, request));
    world_resume(world, backup);
    world_run(world);
    const struct log_covered covered = world_answer(world, request)->log_covered;
    cr_assert(covered.status == STATUS_OK &&
              covered.position == primary_of(world, 2)->log.appended);
    /* Only its first shard fetches a floor, so this PREPARE has nothing but the cover to go by. */
    cr_assert_eq(world_put(world, 2, 5, 2, 20), STATUS_OK);
    cr_assert_gt(world_ask(world, world_prepare_message(world, 2, 5))->prepared.timestamp,
                 snapshot);
    world_close(world);
}

/* ---- before-images ---- */

Test(feed, before_images_survive_a_failover_and_a_restart_and_end_with_the_binlog) {
    struct shard_world *world = world_of_two(2);
    put(world, 2, 1, 1);
    binlog_begin(world);
    put(world, 2, 1, 2);
    put(world, 2, 2, 7);
    world_depose(world, 2);
    world_run_for(world, 100000);
    commit_row(world, (struct world_write){.shard = 2, .kind = WRITE_DELETE, .id = 1});
    for (uint32_t i = 0; i < 2; i++) world_kill(world, i);
    for (uint32_t i = 0; i < 2; i++) world_start(world, i);
    world_run_for(world, 2000000);
    put(world, 2, 1, 3);
    put(world, 2, 2, 8);
    cr_assert_str_eq(changes_of(world, follow(world, 2)), "1>2 +7 2>x +3 7>8");
    cr_assert_eq(world_read(world, 2, 2, 0), 8);
    world->binlog.stage = BINLOG_ABSENT;
    world_publish(world);
    cr_assert_eq(fetch(world, 2, 0).status, STATUS_BUSY);
    put(world, 2, 2, 9);
    struct shard_log *log = &primary_of(world, 2)->log;
    struct record record;
    cr_assert_eq(record_decode(log_tail_record(&log->tail, log->appended), &record), STATUS_OK);
    cr_assert_eq(record.commit.op_count, 1);
    world_close(world);
}

Test(feed, a_before_image_may_end_a_part_and_so_may_the_annotation) {
    struct shard_world *world = world_with_binlog(2);
    for (uint32_t i = 0; i < 2; i++) world->nodes[i].store->common.options.part_bytes = 1;
    put(world, 2, 1, 1);
    put(world, 2, 2, 2);
    for (uint32_t id = 1; id <= 3; id++) {
        const struct world_write write = {2, 5, id, id, WRITE_PUT, .id = id, .k = 10 + (int32_t)id};
        cr_assert_eq(world_write(world, &write), STATUS_OK);
    }
    struct message *commit = world_request(world, MESSAGE_COMMIT, 2);
    commit->commit = (struct commit){WORLD_INCARNATION, 5, 3, SLICE_LITERAL("hint")};
    cr_assert_eq(world_ask(world, commit)->done.status, STATUS_OK);
    world_depose(world, 2);
    world_run_for(world, 100000);
    const struct followed log = follow(world, 2);
    cr_assert_str_eq(changes_of(world, log), "+1 +2hint 1>11 2>12 +13");
    cr_assert_eq(world_read(world, 2, 2, 0), 12);
    world_close(world);
}

Test(feed, a_batch_that_cannot_be_taken_apart_commits_only_before_the_binlog) {
    struct shard_world *world = world_of_two(2);
    const uint8_t annotation[] = {ANNOTATION_INSEPARABLE, 0};
    for (uint32_t number = 5; number <= 6; number++) {
        cr_assert_eq(world_put(world, 2, number, 1, (int32_t)number), STATUS_OK);
        if (number == 6) binlog_begin(world);
        struct message *commit = world_request(world, MESSAGE_COMMIT, 2);
        commit->commit =
            (struct commit){WORLD_INCARNATION, number, 1, slice_of(annotation, sizeof annotation)};
        cr_assert_eq(world_ask(world, commit)->done.status,
                     number == 5 ? STATUS_OK : STATUS_ABORTED);
    }
    cr_assert_eq(world_read(world, 2, 1, 0), 5);
    world_close(world);
}

static bool drop_outcomes(struct shard_world *world, const struct message *message) {
    (void)world;
    return message->header.kind == MESSAGE_INQUIRED;
}

Test(feed, a_shard_is_ready_when_its_earlier_prepares_are_decided) {
    struct shard_world *world = world_of_two(2);
    world->drops = drop_outcomes;
    uint64_t timestamp = 0;
    for (uint16_t shard = 1; shard <= 2; shard++) {
        cr_assert_eq(world_put(world, shard, 5, shard, 20), STATUS_OK);
        const struct message *answer = world_ask(world, world_prepare_message(world, shard, 5));
        timestamp = MAX(timestamp, answer->prepared.timestamp);
    }
    binlog_begin(world);
    world_depose(world, 2);
    world_run_for(world, 300000);
    cr_assert_eq(last_of_kind(follow(world, 2), RECORD_BINLOG)->binlog.step, BINLOG_STEP_ON);
    world->drops = NULL;
    world_run_for(world, 3000000);
    const struct record_binlog ready = last_of_kind(follow(world, 2), RECORD_BINLOG)->binlog;
    cr_assert(ready.step == BINLOG_STEP_READY && ready.timestamp == timestamp);
    world_close(world);
}

/* ---- fetching ---- */

Test(feed, a_fetch_waits_until_a_record_is_durable_or_its_primary_steps_down) {
    struct shard_world *world = world_open_durable(2, 1, DURABILITY_REPLICATED);
    world_create_table(world);
    binlog_begin(world);
    world_run_for(world, 100000);
    const struct shard *primary = primary_of(world, 1);
    struct message *request = fetch_message(world, 1, primary->log.appended + 1);
    cr_assert_null(world_ask(world, request));
    const struct world_write write = {.shard = 1, .kind = WRITE_PUT, .mode = COMMIT_AFTER};
    struct message *commit = world_write_message(world, &write);
    world_send(world, commit);
    world_run_for(world, 1000);
    cr_assert(world_answer(world, commit) != NULL && world_answer(world, request) == NULL);
    world_run(world);
    cr_assert_gt(world_answer(world, request)->log_records.record_count, 0);
    request = fetch_message(world, 1, primary->log.appended + 1);
    world_send(world, request);
    world_run_for(world, LOG_FEED_WAIT_US + 1000);
    const struct log_records empty = world_answer(world, request)->log_records;
    cr_assert(empty.status == STATUS_OK && empty.record_count == 0 && !empty.is_final);
    request = fetch_message(world, 1, primary->log.appended + 1);
    world_send(world, request);
    world_depose(world, 1);
    world_run(world);
    cr_assert_eq(world_answer(world, request)->log_records.status, STATUS_WRONG_PRIMARY);
    world_close(world);
}

static void restart(struct shard_world *world) {
    world_power_off(world, 0);
    world_start(world, 0);
    world_run_for(world, 1000000);
}

Test(feed, the_log_is_kept_across_restarts_until_both_stream_nodes_release_it) {
    struct shard_world *world = world_with_binlog(1);
    fill_log(world);
    uint64_t middle = primary_of(world, 2)->log.appended;
    release(world, FIRST, middle);
    fill_log(world);
    restart(world);
    cr_assert_gt(primary_of(world, 2)->log.tail.first, middle);
    fill_log(world);
    cr_assert_gt(follow(world, 2).count, 3 * 180);
    release(world, FIRST, middle);
    release(world, SECOND, middle + 100);
    release(world, FIRST, middle);
    fill_log(world);
    restart(world);
    cr_assert_eq(fetch(world, 2, 0).status, STATUS_NOT_FOUND);
    const struct log_records kept = fetch(world, 2, middle);
    cr_assert(kept.status == STATUS_OK && kept.first_position == middle && kept.record_count > 0);
    world_close(world);
}

Test(feed, the_log_is_kept_for_a_stream_node_that_copies_an_older_checkpoint) {
    struct shard_world *world = world_with_binlog(1);
    const uint64_t copied = primary_of(world, 2)->log.appended;
    fill_log(world);
    release(world, SECOND, copied);
    release(world, FIRST, primary_of(world, 2)->log.appended);
    /* The first node now loses its disk, and the second moves on while the first copies. */
    release(world, SECOND, primary_of(world, 2)->log.appended);
    cr_assert_eq(shard_binlog_needed_position(primary_of(world, 2)), copied);
    fill_log(world);
    restart(world);
    cr_assert_eq(fetch(world, 2, copied).status, STATUS_OK);
    world_close(world);
}

Test(feed, the_log_is_kept_for_a_stream_node_that_only_the_other_one_knows) {
    struct shard_world *world = world_with_binlog(1);
    world->binlog.member_count = 1;
    world_publish(world);
    fill_log(world);
    release(world, FIRST, primary_of(world, 2)->log.appended);
    fill_log(world);
    restart(world);
    cr_assert_eq(fetch(world, 2, 0).status, STATUS_OK);
    world_close(world);
}

Test(feed, beyond_the_limit_the_oldest_log_is_dropped_and_commits_go_on) {
    struct shard_world *world = world_with_binlog(1);
    world->binlog.limits.log_bytes = 7 * MIB;
    world_publish(world);
    fill_log(world);
    restart(world); /* This world has no GC horizon, so only a restart frees the old versions. */
    fill_log(world);
    uint64_t recent = primary_of(world, 2)->log.appended;
    fill_log(world);
    restart(world);
    cr_assert_eq(fetch(world, 2, 0).status, STATUS_NOT_FOUND);
    cr_assert_gt(fetch(world, 2, recent).record_count, 0);
    world_close(world);
}

/* Sends the PREPARE of a transaction with several parts in shard 2, and 100 participants. */
static struct message *prepare_large(struct shard_world *world, uint32_t txn) {
    enum { ROWS = 60 };
    for (uint32_t i = 1; i <= ROWS; i++) {
        const struct world_write write = {
            2, txn, i, 1, WRITE_PUT, 100 * txn + i, .note_bytes = NOTE_BYTES};
        cr_assert_eq(world_write(world, &write), STATUS_OK);
    }
    struct buffer shards = buffer_of(&world->arena);
    for (uint16_t shard = 1; shard <= 100; shard++) pack_u16(&shards, shard);
    struct message *message = world_prepare_message(world, 2, txn);
    message->prepare.request_count = ROWS;
    message->prepare.participants = buffer_slice(&shards);
    world_send(world, message);
    world_run_for(world, 1000000);
    return message;
}

Test(feed, a_large_transaction_waits_for_the_stream_nodes_or_is_refused) {
    struct shard_world *world = world_with_binlog(1);
    world->binlog.limits.log_bytes = 16 * MIB;
    world_publish(world);
    for (int i = 0; i < 2; i++) {
        fill_log(world);
        restart(world);
    }
    const struct message *request = prepare_large(world, 2);
    put(world, 2, 1, 1);
    cr_assert_null(world_answer(world, request));
    world_run_for(world, 600000000);
    cr_assert_eq(world_answer(world, request)->prepared.status, STATUS_TOO_LARGE);
    request = prepare_large(world, 3);
    for (uint16_t member = FIRST; member <= SECOND; member++) {
        cr_assert_null(world_answer(world, request));
        release(world, member, primary_of(world, 2)->log.appended + 1);
        world_run_for(world, 100000);
    }
    cr_assert_eq(world_answer(world, request)->prepared.status, STATUS_OK);
    world_close(world);
}

/* Gives node 0, the backup of shard 2, an empty disk, so that it needs a full copy. */
static void rebuild_backup(struct shard_world *world) {
    world_kill(world, 0);
    fake_disk_close(world->nodes[0].disk);
    world->nodes[0].disk = fake_disk_open(99);
    world->nodes[0].disk->in_order = true;
    world_run_for(world, 2000000);
    struct shard *primary = primary_of(world, 2);
    log_tail_reset(&primary->log.tail, primary->log.appended);
    world->nodes[1].store->common.options.log_gap_bytes = 1;
    world_start(world, 0);
    world_run_for(world, 4000000);
}

Test(feed, a_backup_serves_the_records_that_a_copied_primary_lacks) {
    struct shard_world *world = world_with_binlog(2);
    put(world, 2, 1, 1);
    rebuild_backup(world);
    cr_assert_eq(world->shards[1].replica_count, 2, "a repair does not wait for the binlog");
    world_depose(world, 2);
    world_run_for(world, 100000);
    const struct log_records lacking = fetch(world, 2, 0);
    cr_assert_eq(lacking.status, STATUS_NOT_FOUND);
    for (uint32_t wrong = 0; wrong <= 1; wrong++) {
        struct message *request = fetch_message(world, 2, 0);
        request->header.to_node = WORLD_NODE_FIRST + 1;
        request->log_fetch.durable_position = lacking.durable_position;
        request->log_fetch.durable_term = lacking.durable_term + wrong;
        const struct log_records reply = world_ask(world, request)->log_records;
        cr_assert_eq(reply.status, wrong ? STATUS_BUSY : STATUS_OK);
        cr_assert_eq(reply.record_count > 0, !wrong);
    }
    put(world, 2, 1, 2); /* The copy has brought the switch along. */
    cr_assert(shard_has_binlog(primary_of(world, 2)));
    cr_assert_eq(primary_of(world, 2)->binlog.applied.on_position, lacking.first_position);
    world_close(world);
}

Test(feed, a_replica_is_replaced_only_when_its_successor_has_the_unreleased_log) {
    struct shard_world *world = world_with_binlog(2);
    world->replicas_wanted = 1;
    world->dead_stream_node = SECOND;
    put(world, 2, 1, 1);
    rebuild_backup(world);
    cr_assert_eq(world->shards[1].replica_count, 1);
    release(world, FIRST, primary_of(world, 2)->log.appended + 1);
    world_run_for(world, 100000);
    cr_assert_eq(world->shards[1].replica_count, 2);
    world_close(world);
}

Test(feed, a_shard_retires_when_the_live_stream_nodes_have_finished_with_it) {
    struct shard_world *world = world_with_binlog(1);
    world->shards[1].is_retiring = 1;
    world->shards[1].version++;
    world_publish(world);
    release(world, FIRST, LOG_FEED_FINISHED);
    world_run_for(world, 500000);
    cr_assert_not(retirement_is_ready(primary_of(world, 2)));
    world->dead_stream_node = SECOND;
    world_publish(world);
    world_run_for(world, 500000);
    cr_assert(retirement_is_ready(primary_of(world, 2)));
    world_close(world);
}
