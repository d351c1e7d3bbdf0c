/* test_participant_load.c: tests for requests, log records and failovers that meet cold rows (L2,
 * L7). The table has the even ids, and k equals id. It is much larger than the block cache.
 */
#include <criterion/criterion.h>

#include "storage/lsm/cursor.h"
#include "storage/lsm/view.h"
#include "storage/rows/fragment_private.h"
#include "storage/rows/fragment_spill.h"
#include "storage/rows/intent.h"
#include "storage/state/rows.h"
#include "tests/unit/storage/txn/two_shards.h"

#define SECOND_US ((uint64_t)1000000)

enum { ROW_COUNT = 1200, ID_END = 2 * ROW_COUNT, NOTE_BYTES = 1000, ANN = 5, BOB = 6 };

static struct fragment *fragment_on(struct shard_world *world, uint32_t node) {
    return fragments_find(world_shard(world, node, 1)->fragments, WORLD_TABLE);
}

/* Repeats the write for `count` ids that lie `stride` apart. Each k is write.k plus the id. */
static struct message *write_many(struct shard_world *world, struct world_write write,
                                  uint32_t count, uint32_t stride) {
    write.shard = 1;
    write.request = write.statement = MAX(write.request, 1u);
    struct message *message = world_write_message(world, &write);
    struct buffer ops = buffer_of(&world->arena);
    for (uint32_t i = 0, id = write.id; i < count; i++, id += stride) {
        const struct slice row = world_row(world, id, write.k + (int32_t)id, write.note_bytes);
        pack_op(&ops,
                &(struct pack_op){.kind = write.kind, .key = world_key(world, id), .row = row});
    }
    message->write.op_count = count;
    message->write.ops = buffer_slice(&ops);
    return message;
}

static enum status status_of(const struct message *answer) {
    if (answer == NULL) return STATUS_TIMEOUT;
    if (answer->header.kind == MESSAGE_ROWS) return answer->rows.status;
    if (answer->header.kind == MESSAGE_PREPARED) return answer->prepared.status;
    return answer->header.kind == MESSAGE_WRITTEN ? answer->written.status : answer->done.status;
}

static void ask_ok(struct shard_world *world, struct message *request) {
    const enum status status = status_of(world_ask(world, request));
    cr_assert_eq(status, STATUS_OK, "%s", status_name(status));
}

static struct shard_world *world_with_rows(uint32_t node_count, uint32_t shard_count) {
    struct shard_world *world = world_open(node_count, shard_count);
    world_create_table(world);
    struct world_write write = {
        .kind = WRITE_INSERT, .note_bytes = NOTE_BYTES, .mode = COMMIT_AFTER};
    for (; write.id < ID_END; write.id += 200) ask_ok(world, write_many(world, write, 100, 2));
    return world;
}

/* From now on, the node evicts every row after each step. */
static void evict_always(struct shard_world *world, uint32_t node) {
    world->nodes[node].store->common.options.eviction_mode = EVICT_ALWAYS;
    world_shard(world, node, 1)->fragments->checks_loads = true;
    world_run_for(world, SECOND_US / 2);
    cr_assert_eq(fragment_resident_count(fragment_on(world, node)), 0);
}

static void hold_reads(struct shard_world *world, uint32_t node) {
    world->nodes[node].disk->holds_reads = true;
}

static void release_reads(struct shard_world *world, uint32_t node) {
    world->nodes[node].disk->holds_reads = false;
    world_run(world);
}

/* Completes the reads that are queued, and returns their number. Later ones are held. */
static uint32_t complete_reads(struct shard_world *world, uint32_t node) {
    const uint32_t count = world->nodes[node].disk->passed_read_count =
        world->nodes[node].disk->op_count;
    world_run_for(world, 100);
    return count;
}

/* Completes all reads, and returns how often the node has had to wait for the disk's latency. */
static uint32_t count_rounds(struct shard_world *world, uint32_t node) {
    uint32_t count = 0;
    while (complete_reads(world, node) > 0) count++;
    release_reads(world, node);
    return count;
}

/* Damages the first block of each large sorted file. */
static void damage_files(struct shard_world *world, uint32_t node) {
    struct fake_file *files = world->nodes[node].disk->files;
    for (uint32_t i = 0; i < FAKE_FILES_MAX; i++) {
        if (!files[i].is_visible || files[i].file.kind != DISK_SORTED ||
            files[i].now_bytes < 16 * KIB)
            continue;
        fake_disk_rot(&files[i], 0);
    }
}

static struct message *locking_read(struct shard_world *world, uint64_t txn, uint32_t id) {
    struct message *message = world_read_message(world, 1, id, 0);
    message->read.txn_number = txn;
    message->read.request_number = message->read.statement_number = 1;
    message->read.lock_mode = LOCK_EXCLUSIVE;
    return message;
}

static struct message *with_range(struct shard_world *world, struct message *read, uint32_t first,
                                  uint32_t last) {
    struct buffer ranges = buffer_of(&world->arena);
    pack_range(&ranges, &(struct pack_range){0, world_key(world, first), world_key(world, last)});
    read->read.position_kind = POSITION_RANGES;
    read->read.positions = buffer_slice(&ranges);
    return read;
}

static struct message *roll_back(struct shard_world *world, uint32_t request, uint32_t statement) {
    struct message *message = world_request(world, MESSAGE_ROLL_BACK, 1);
    message->roll_back = (struct roll_back){WORLD_INCARNATION, ANN, request, statement};
    return message;
}

static void defer_update(struct shard_world *world, uint32_t request, uint32_t id) {
    const struct world_write write = {
        .txn = ANN, .request = request, .kind = WRITE_UPDATE, .id = id, .k = (int32_t)request};
    struct message *message = write_many(world, write, 1, 0);
    message->write.is_deferred = 1;
    world_send(world, message);
}

static bool failure_mentions(struct shard_world *world, const char *word) {
    const struct world_message *item = world->answers;
    while (item != NULL && item->message->header.kind != MESSAGE_READ_FAILED) item = item->next;
    if (item == NULL) return false;
    const struct slice text = item->message->read_failed.text;
    return strstr(arena_printf(&world->arena, "%.*s", (int)text.size, (const char *)text.data),
                  word) != NULL;
}

/* ---- requests ---- */

Test(participant_load, a_disk_wait_is_named_and_is_no_lock_conflict) {
    struct shard_world *world = world_with_rows(1, 1);
    evict_always(world, 0);
    hold_reads(world, 0);
    struct message *reads[5];
    for (uint32_t i = 0; i < ARRAY_COUNT(reads); i++)
        reads[i] = locking_read(world, 10 + i, 100 * i);
    reads[0]->read.lock_wait_ms = 1;
    reads[1]->read.wait_policy = reads[2]->read.wait_policy = WAIT_NOWAIT;
    reads[2]->read.lock_round = 1;
    with_range(world, reads[3], 300, 310)->read.wait_policy = WAIT_SKIP_LOCKED;
    reads[4] = with_range(world, world_read_message(world, 1, 0, 0), 400, 440); /* T8 */
    for (uint32_t i = 0; i < ARRAY_COUNT(reads); i++) cr_assert_null(world_ask(world, reads[i]));
    world_run_for(world, SECOND_US);
    cr_assert_eq(lock_count(world_shard(world, 0, 1)->locks), 0);
    release_reads(world, 0);
    for (int32_t i = 0; i < (int32_t)ARRAY_COUNT(reads); i++) {
        cr_assert_eq(world_read_result(world, reads[i]), 100 * i);
        cr_assert_eq(world_answer(world, reads[i])->rows.more, ROWS_MORE_NONE);
        cr_assert_eq(world_answer(world, reads[i])->rows.waits.data[0], LISTED_WAIT_DISK);
    }
    const struct world_write insert = {.shard = 1, .kind = WRITE_INSERT, .id = 2000};
    cr_assert_eq(world_write(world, &insert), STATUS_DUPLICATE);
    world_close(world);
}

Test(participant_load, a_disk_wait_can_be_cancelled_and_is_bounded) {
    struct shard_world *world = world_with_rows(1, 1);
    evict_always(world, 0);
    hold_reads(world, 0);
    struct message *write =
        write_many(world, (struct world_write){.txn = ANN, .kind = WRITE_PUT}, 9, 2);
    struct message *read = world_read_message(world, 1, 8, 0);
    cr_assert_null(world_ask(world, write));
    cr_assert_null(world_ask(world, read));
    ask_ok(world, roll_back(world, 2, 1));
    cr_assert_eq(status_of(world_answer(world, write)), STATUS_CANCELLED);
    cr_assert_eq(world_shard(world, 0, 1)->fragments->pin_counts.count, 0);
    world_run_for(world, 61 * SECOND_US);
    cr_assert_eq(status_of(world_answer(world, read)), STATUS_DAMAGED);
    cr_assert(failure_mentions(world, "has not completed a read"));
    world_close(world);
}

Test(participant_load, a_write_larger_than_the_block_cache_loads_each_row_once) {
    struct shard_world *world = world_with_rows(1, 1);
    evict_always(world, 0);
    hold_reads(world, 0);
    const struct world_write update = {.txn = ANN, .kind = WRITE_UPDATE, .k = 1};
    struct message *write = write_many(world, update, ROW_COUNT / 4, 8);
    cr_assert_null(world_ask(world, write));
    cr_assert_lt(count_rounds(world, 0), 30);
    cr_assert_eq(status_of(world_answer(world, write)), STATUS_OK);
    cr_assert_eq(fragments_cache_totals(world_shard(world, 0, 1)->fragments).miss_count,
                 ROW_COUNT / 4);
    world_close(world);
}

static struct message *send_scattered_read(struct shard_world *world, uint32_t number) {
    struct buffer positions = buffer_of(&world->arena);
    for (uint32_t key = 0; key < 12; key++)
        pack_point(&positions, world_key(world, (number * 34 + key * 200) % ID_END));
    struct message *read = world_read_message(world, 1, 0, 0);
    read->read.positions = buffer_slice(&positions);
    world_send(world, read);
    return read;
}

/* The disk completes one read at a time, so the tickets alone would reorder the waiting requests.
 * Each client sends its next request as soon as it has an answer. */
Test(participant_load, no_request_starves_at_a_full_block_cache) {
    enum { CLIENT_COUNT = 40, READ_COUNT = 400 };
    struct shard_world *world = world_with_rows(1, 1);
    evict_always(world, 0);
    hold_reads(world, 0);
    struct message *reads[CLIENT_COUNT] = {0};
    uint32_t numbers[CLIENT_COUNT] = {0}, sent_count = 0, age_max = 0;
    while (sent_count < READ_COUNT) {
        for (uint32_t i = 0; i < CLIENT_COUNT; i++) {
            if (reads[i] == NULL || world_answer(world, reads[i]) != NULL)
                reads[i] = send_scattered_read(world, numbers[i] = sent_count++);
            age_max = MAX(age_max, sent_count - numbers[i]);
        }
        world->nodes[0].disk->passed_read_count = 1;
        world_run_for(world, 100);
    }
    cr_assert_leq(age_max, 4 * CLIENT_COUNT, "A request saw %u later ones", age_max);
    release_reads(world, 0);
    world_close(world);
}

Test(participant_load, the_keys_and_the_ranges_of_a_read_are_requested_together) {
    for (uint8_t kind = POSITION_POINTS; kind <= POSITION_RANGES; kind++) {
        struct shard_world *world = world_with_rows(1, 1);
        evict_always(world, 0);
        hold_reads(world, 0);
        struct buffer positions = buffer_of(&world->arena);
        for (uint32_t id = 0; id < ID_END; id += ID_END / 12) {
            const struct slice key = world_key(world, id);
            if (kind == POSITION_POINTS) pack_point(&positions, key);
            if (kind == POSITION_RANGES) pack_range(&positions, &(struct pack_range){0, key, key});
        }
        struct message *read = world_read_message(world, 1, 0, 0);
        read->read.position_kind = kind;
        read->read.positions = buffer_slice(&positions);
        cr_assert_null(world_ask(world, read));
        cr_assert_leq(count_rounds(world, 0), 5);
        cr_assert_eq(world_answer(world, read)->rows.row_count, 12);
        world_close(world);
    }
}

Test(participant_load, a_short_snapshot_scan_resumes_after_a_miss_and_is_cached_if_it_repeats) {
    enum { COUNT = 200 };
    for (uint8_t flags = 0; flags <= READ_DESCENDING; flags += READ_DESCENDING) {
        struct shard_world *world = world_with_rows(1, 1);
        evict_always(world, 0);
        world->nodes[0].store->common.options.eviction_mode = EVICT_WHEN_SHORT;
        world->nodes[0].store->common.budget.long_read_bytes = 4 * MIB;
        const struct shard *shard = world_shard(world, 0, 1);
        const uint64_t examined_before = shard->fragments->examined_count;
        struct message *read =
            with_range(world, world_read_message(world, 1, 0, world_snapshot(world)), 2, 2 * COUNT);
        read->read.flags = flags;
        hold_reads(world, 0);
        cr_assert_null(world_ask(world, read));
        count_rounds(world, 0);
        const struct rows *rows = &world_answer(world, read)->rows;
        cr_assert_eq(rows->row_count, COUNT, "%u rows, status %u", rows->row_count, rows->status);
        cr_assert_eq(shard->fragments->examined_count - examined_before, COUNT);
        cr_assert_lt(fragment_resident_count(fragment_on(world, 0)), COUNT / 4);
        read->header.request_id = ++world->request_id;
        ask_ok(world, read);
        cr_assert_gt(fragment_resident_count(fragment_on(world, 0)), COUNT / 2);
        world_close(world);
    }
}

/* LONG-READ-4. The reads share the step in which their blocks arrive, and use it up. */
Test(participant_load, short_scans_that_have_waited_for_the_disk_do_not_become_long_work) {
    enum { STEP_ROWS = 8, READ_COUNT = 2 };
    const uint32_t last_ids[READ_COUNT] = {2, ID_END};
    struct shard_world *world = world_with_rows(1, 1);
    evict_always(world, 0);
    struct store_common *store = &world->nodes[0].store->common;
    store->options.eviction_mode = EVICT_WHEN_SHORT;
    store->budget.long_read_bytes = 4 * MIB;
    store->step_rows = store->options.step_rows = STEP_ROWS;
    store->options.long_read_pause_us = 60 * SECOND_US; /* A read that yields stays unanswered. */
    const uint64_t snapshot = world_snapshot(world);
    struct message *reads[READ_COUNT];
    hold_reads(world, 0);
    for (uint32_t i = 0; i < READ_COUNT; i++) {
        reads[i] = with_range(world, world_read_message(world, 1, 0, snapshot), 2, last_ids[i]);
        cr_assert_null(world_ask(world, reads[i]));
    }
    count_rounds(world, 0);
    for (uint32_t i = 0; i < READ_COUNT; i++) cr_assert_not_null(world_answer(world, reads[i]));
    world_close(world);
}

Test(participant_load, a_scan_that_stops_for_the_disk_locks_only_what_it_has_passed) {
    struct shard_world *world = world_with_rows(1, 1);
    evict_always(world, 0);
    struct message *read = with_range(world, locking_read(world, ANN, 0), 0, ID_END);
    read->read.flags = READ_LOCK_RANGES;
    const struct rows *rows = &world_ask(world, read)->rows;
    cr_assert_eq(rows->more, ROWS_MORE_DISK);
    uint32_t count = rows->row_count;
    struct world_write insert = {
        .shard = 1, .kind = WRITE_INSERT, .id = 2 * count - 1, .mode = COMMIT_AFTER};
    cr_assert_eq(world_write(world, &insert), STATUS_OK);
    insert.id -= 2;
    cr_assert_eq(world_write(world, &insert), STATUS_TIMEOUT);
    for (; rows->more != ROWS_MORE_NONE; count += rows->row_count) {
        read->header.request_id = ++world->request_id;
        read->read.request_number++;
        read->read.resume = rows->resume;
        rows = &world_ask(world, read)->rows;
    }
    cr_assert_eq(count, ROW_COUNT + 1);
    cr_assert_lt(read->read.request_number, 100);
    world_close(world);
}

Test(participant_load, a_long_locking_scan_leaves_its_rows_cold) {
    struct shard_world *world = world_with_rows(1, 1);
    evict_always(world, 0);
    const struct fragments *fragments = world_shard(world, 0, 1)->fragments;
    const uint64_t evicted_before = fragments_cache_totals(fragments).eviction_count;
    struct message *read = with_range(world, locking_read(world, ANN, 0), 0, ID_END);
    const struct rows *rows = &world_ask(world, read)->rows;
    uint32_t count = rows->row_count;
    for (; rows->more != ROWS_MORE_NONE; count += rows->row_count) {
        read->header.request_id = ++world->request_id;
        read->read.request_number++;
        read->read.resume = rows->resume;
        rows = &world_ask(world, read)->rows;
    }
    cr_assert_eq(count, ROW_COUNT);
    const uint64_t loaded_count = fragments_cache_totals(fragments).eviction_count -
                                  evicted_before + fragment_resident_count(fragment_on(world, 0));
    cr_assert_lt(loaded_count, ROW_COUNT / 2, "%lu", (unsigned long)loaded_count);
    cr_assert_null(world_ask(world, locking_read(world, BOB, ID_END - 2)));
    world_close(world);
}

Test(participant_load, a_granted_lock_stays_while_its_row_is_loaded) {
    struct shard_world *world = world_with_rows(1, 1);
    ask_ok(world, locking_read(world, ANN, 8));
    struct message *first = with_range(world, locking_read(world, BOB, 0), 8, 8);
    struct message *second = locking_read(world, BOB + 1, 8);
    cr_assert_null(world_ask(world, first));
    cr_assert_null(world_ask(world, second));
    evict_always(world, 0);
    cr_assert_eq(world_commit(world, 1, ANN, 1), STATUS_OK);
    cr_assert_eq(world_read_result(world, first), 8);
    cr_assert_null(world_answer(world, second));
    world_close(world);
}

Test(participant_load, a_write_that_waits_for_a_lock_pins_no_row) {
    struct shard_world *world = world_with_rows(1, 1);
    evict_always(world, 0);
    ask_ok(world, locking_read(world, ANN, 80));
    struct message *write =
        write_many(world, (struct world_write){.txn = BOB, .kind = WRITE_UPDATE}, 100, 8);
    cr_assert_null(world_ask(world, write));
    ask_ok(world, world_read_message(world, 1, 2, 0));
    cr_assert_eq(fragment_resident_count(fragment_on(world, 0)), 0);
    cr_assert_eq(world_commit(world, 1, ANN, 1), STATUS_OK);
    cr_assert_eq(status_of(world_answer(world, write)), STATUS_OK);
    world_close(world);
}

Test(participant_load, inserts_load_no_row_after_their_first_duplicate) {
    struct shard_world *world = world_with_rows(1, 1);
    evict_always(world, 0);
    const struct world_write insert = {.txn = ANN, .kind = WRITE_INSERT, .id = 1};
    const struct message *answer = world_ask(world, write_many(world, insert, 300, 7));
    cr_assert_eq(status_of(answer), STATUS_DUPLICATE);
    cr_assert_eq(answer->written.error_detail, 1);
    cr_assert_lt(fragments_cache_totals(world_shard(world, 0, 1)->fragments).miss_count, 10);
    world_close(world);
}

Test(participant_load, reads_rollbacks_and_commits_queue_after_a_deferred_write) {
    struct shard_world *world = world_with_rows(1, 1);
    ask_ok(world, locking_read(world, ANN, 8));
    evict_always(world, 0);
    hold_reads(world, 0);
    defer_update(world, 2, 8);
    struct message *read = locking_read(world, ANN, 8);
    read->read.lock_mode = LOCK_NONE;
    read->read.request_number = 2;
    cr_assert_null(world_ask(world, read));
    for (uint32_t request = 3; request <= 5; request++) defer_update(world, request, 8);
    defer_update(world, 3, 8); /* a duplicate */
    struct message *undo = roll_back(world, 6, 5);
    cr_assert_null(world_ask(world, undo));
    cr_assert_eq(world_commit(world, 1, ANN, 6), STATUS_TIMEOUT);
    release_reads(world, 0);
    cr_assert_eq(world_read_result(world, read), 8 + 2);
    cr_assert_eq(status_of(world_answer(world, undo)), STATUS_OK);
    cr_assert_eq(world_read(world, 1, 8, 0), 8 + 4);
    world_close(world);
}

Test(participant_load, a_damaged_block_fails_only_its_keys_and_names_its_file) {
    struct shard_world *world = world_with_rows(1, 1);
    evict_always(world, 0);
    damage_files(world, 0);
    uint32_t failed_count = 0;
    for (uint32_t id = 0; id < ID_END; id += 10) {
        const int32_t k = world_read(world, 1, id, 0);
        failed_count += k == WORLD_REFUSED;
        cr_assert(k == WORLD_REFUSED || k == (int32_t)id);
    }
    cr_assert(failed_count > 0 && failed_count < ID_END / 10 / 2);
    cr_assert(failure_mentions(world, ".sorted of store") && failure_mentions(world, "backup"));
    cr_assert_eq(world_put(world, 1, ANN, 0, 1), STATUS_DAMAGED);
    struct message *scan = with_range(world, world_read_message(world, 1, 0, 0), 0, 100);
    cr_assert_eq(status_of(world_ask(world, scan)), STATUS_DAMAGED);
    cr_assert_null(world->nodes[0].stopped);
    world_close(world);
}

/* Returns a world in which Bob has inserted and spilled all rows, and counts his requests. */
static struct shard_world *world_with_spilled_rows(uint32_t *request_count_out) {
    struct shard_world *world = world_open(1, 1);
    world_create_table(world);
    evict_always(world, 0);
    struct world_write write = {.txn = BOB, .kind = WRITE_INSERT, .note_bytes = NOTE_BYTES};
    for (write.request = 1; write.id < ID_END; write.id += 200, write.request++)
        ask_ok(world, write_many(world, write, 100, 2));
    world_run_for(world, SECOND_US);
    cr_assert(fragments_have_spilled(world_shard(world, 0, 1)->fragments));
    *request_count_out = write.request - 1;
    return world;
}

/* FRAGMENT-SPILL-3 */
Test(participant_load, a_transaction_with_damaged_intents_aborts_and_releases_its_locks) {
    uint32_t request_count;
    struct shard_world *world = world_with_spilled_rows(&request_count);
    damage_files(world, 0);
    cr_assert_eq(world_commit(world, 1, BOB, request_count), STATUS_ABORTED);
    world_run_for(world, SECOND_US);
    ask_ok(world, locking_read(world, 10, ID_END - 2));
    cr_assert_eq(fragment_row_count(fragment_on(world, 0)), 0);
    world_close(world);
}

/* Damages the first block of each file that begins in this key space. */
static void damage_space(struct shard_world *world, uint64_t space) {
    const struct lsm_view view = lsm_tree_view(world_shard(world, 0, 1)->tree);
    struct fake_file *files = world->nodes[0].disk->files;
    for (const struct sorted_run *run = view.runs; run < view.runs + view.run_count; run++)
        for (uint32_t i = 0; i < run->count; i++)
            for (uint32_t k = 0; k < FAKE_FILES_MAX; k++)
                if (files[k].is_visible && files[k].file.kind == DISK_SORTED &&
                    files[k].file.number == run->files[i]->number &&
                    full_key_space(run->files[i]->first_key) == space)
                    fake_disk_rot(&files[k], 0);
}

/* PARTICIPANT-STAMP-3 */
Test(participant_load, a_damaged_intent_fails_the_requests_for_its_row_and_no_others) {
    uint32_t request_count;
    struct shard_world *world = world_with_spilled_rows(&request_count);
    struct message *prepare = world_prepare_message(world, 1, BOB);
    prepare->prepare.request_count = request_count;
    const uint64_t timestamp = world_ask(world, prepare)->prepared.timestamp;
    damage_space(world, table_intents_space(fragment_on(world, 0)->intents, 0));
    struct message *complete = world_request(world, MESSAGE_COMPLETE, 1);
    complete->complete = (struct complete){WORLD_INCARNATION, BOB, timestamp};
    ask_ok(world, complete);
    for (uint64_t txn = 10; txn < 12; txn++) {
        struct message *waiter = locking_read(world, txn, 0);
        world_send(world, waiter);
        world_run_for(world, 3 * SECOND_US / 2);
        cr_assert_eq(status_of(world_answer(world, waiter)), STATUS_DAMAGED);
    }
    cr_assert(failure_mentions(world, "restart"));
    ask_ok(world, locking_read(world, 12, ID_END - 2));
    struct world_write write = {.kind = WRITE_INSERT, .id = ID_END, .mode = COMMIT_AFTER};
    ask_ok(world, write_many(world, write, 1, 0));

    world_kill(world, 0);
    world_start(world, 0);
    world_run_for(world, 3 * SECOND_US);
    cr_assert_eq(fragment_row_count(fragment_on(world, 0)), ROW_COUNT + 1);
    world_close(world);
}

Test(participant_load, a_spilled_commit_replaces_damaged_rows) {
    struct shard_world *world = world_with_rows(1, 1);
    evict_always(world, 0);
    struct world_write write = {.txn = BOB, .kind = WRITE_UPDATE, .k = 1, .note_bytes = NOTE_BYTES};
    for (write.request = 1; write.id < ID_END; write.id += 200, write.request++)
        ask_ok(world, write_many(world, write, 100, 2));
    world_run_for(world, SECOND_US);
    cr_assert_eq(fragment_resident_count(fragment_on(world, 0)), 0);
    damage_space(world, fragment_on(world, 0)->indexes[0].space);
    cr_assert_eq(world_commit(world, 1, BOB, write.request - 1), STATUS_OK);
    world_run_for(world, 3 * SECOND_US);
    cr_assert_not(fragments_have_spilled(world_shard(world, 0, 1)->fragments));
    cr_assert_eq(fragment_index_health(fragment_on(world, 0)), INDEXES_STALE);
    uint8_t table_id[sizeof(uint32_t)];
    store_le32(table_id, WORLD_TABLE);
    struct message *sizes = world_request(world, MESSAGE_SIZES, 1);
    sizes->sizes.table_ids = slice_of(table_id, sizeof table_id);
    cr_assert_eq(world_ask(world, sizes)->sizes_reply.status, STATUS_DAMAGED);
    for (int32_t id = 0; id < ID_END; id += 2)
        cr_assert_eq(world_read(world, 1, (uint32_t)id, 0), id + 1);
    world_close(world);
}

/* ---- the log ---- */

Test(participant_load, a_backup_reads_the_rows_of_many_records_together) {
    struct shard_world *world = world_with_rows(2, 1);
    evict_always(world, 1);
    hold_reads(world, 1);
    struct world_write update = {.kind = WRITE_UPDATE, .k = 1, .mode = COMMIT_AFTER};
    for (; update.id < ID_END; update.id += ID_END / 20)
        ask_ok(world, write_many(world, update, 1, 0));
    const struct shard_log *log = &world_shard(world, 1, 1)->log;
    cr_assert_lt(log->applied, log->confirmed);
    cr_assert_leq(count_rounds(world, 1), 8);
    cr_assert_eq(log->applied, log->confirmed);
    update.id = 2;
    ask_ok(world, write_many(world, update, ROW_COUNT / 2, 4)); /* a chain of PART records */
    world_run_for(world, SECOND_US / 4);
    cr_assert_eq(fragment_row_count(fragment_on(world, 1)), ROW_COUNT);
    struct message *read = world_read_message(world, 1, 6, world_snapshot(world));
    read->read.flags = READ_AT_BACKUP;
    read->header.to_node = WORLD_NODE_FIRST + 1;
    read->header.to_incarnation = 0;
    ask_ok(world, read);
    cr_assert_eq(world_read_result(world, read), 7);
    world_close(world);
}

Test(participant_load, a_new_primary_restores_a_prepared_transaction_on_cold_rows) {
    struct shard_world *world = world_with_rows(2, 2);
    evict_always(world, 1);
    const struct world_write update = {.txn = ANN, .kind = WRITE_UPDATE, .k = 1};
    ask_ok(world, write_many(world, update, ROW_COUNT / 4, 8));
    cr_assert_eq(world_put(world, 2, ANN, 1, 1), STATUS_OK);
    ask_ok(world, world_prepare_message(world, 1, ANN));
    ask_ok(world, world_prepare_message(world, 2, ANN));
    world_kill(world, 0);
    world_run_for(world, SECOND_US);
    for (int32_t id = 0; id < ID_END; id += 200)
        cr_assert_eq(world_read(world, 1, (uint32_t)id, 0), id + 1);
    cr_assert_eq(fragment_row_count(fragment_on(world, 1)), ROW_COUNT);
    world_close(world);
}

/* A record that waits for room after its rows are loaded is tried again in each turn. */
Test(participant_load, the_rows_of_a_record_are_loaded_only_once) {
    struct shard_world *world = world_with_rows(2, 1);
    evict_always(world, 1);
    struct buffer ops = buffer_of(&world->arena);
    for (uint32_t id = 0; id < ID_END; id += 2) {
        const struct record_op op = {
            .kind = RECORD_OP_DELETE, .table_id = WORLD_TABLE, .key = world_key(world, id)};
        record_op_append(&ops, &op);
    }
    struct shard *shard = world_shard(world, 1, 1);
    size_t done_bytes = 0;
    while (shard_load_ops(shard, buffer_slice(&ops), &done_bytes) != STATUS_OK)
        world_run_for(world, SECOND_US / 10);
    cr_assert_eq(shard_load_ops(shard, buffer_slice(&ops), &done_bytes), STATUS_OK);
    world_close(world);
}

Test(participant_load, a_late_answer_about_a_half_restored_branch_is_ignored) {
    struct shard_world *world = world_with_rows(2, 2);
    evict_always(world, 1);
    const struct world_write update = {.txn = ANN, .kind = WRITE_UPDATE, .k = 1};
    ask_ok(world, write_many(world, update, ROW_COUNT / 4, 8));
    struct message *prepare = world_prepare_message(world, 1, ANN);
    prepare->prepare.first_shard = 2;
    prepare->prepare.participants = SLICE_EMPTY;
    prepare->prepare.branch = SLICE_LITERAL("xid");
    ask_ok(world, prepare);
    hold_reads(world, 1);
    world_kill(world, 0);
    world_run_for(world, SECOND_US / 2);
    for (uint8_t state = OUTCOME_PREPARED; state <= OUTCOME_ABORTED; state++) {
        struct message *answer = world_request(world, MESSAGE_INQUIRED, 1);
        answer->inquired = (struct inquired){WORLD_INCARNATION, ANN, 2, state, 1 << 30, {0}};
        world_send(world, answer);
        world_run(world);
        cr_assert_eq(world_shard(world, 1, 1)->role.state, SHARD_RESTORING);
    }
    release_reads(world, 1);
    world_run_for(world, 5 * SECOND_US);
    cr_assert_eq(world_read(world, 1, 200, 0), 200); /* Shard 2 has never prepared it. */
    world_close(world);
}

Test(participant_load, a_slow_disk_of_the_successor_aborts_no_transaction) {
    struct shard_world *world = world_with_rows(2, 1);
    evict_always(world, 1);
    hold_reads(world, 1);
    const struct world_write update = {.txn = ANN, .kind = WRITE_UPDATE, .k = 1};
    ask_ok(world, write_many(world, update, 20, 100));
    struct message *message = world_request(world, MESSAGE_HAND_OVER, 1);
    message->header.from_node = WORLD_META;
    message->hand_over = (struct hand_over){WORLD_NODE_FIRST + 1, world->nodes[1].incarnation, 0};
    cr_assert_null(world_ask(world, message));
    cr_assert_gt(world->nodes[1].disk->op_count, 1);
    cr_assert_eq(world_primary(world, 1), 0);
    cr_assert_eq(world_read(world, 1, 2, 0), 2); /* The successor loads before the pause. */
    world_run_for(world, SECOND_US / 2);
    cr_assert_eq(world_shard(world, 1, 1)->role.state, SHARD_RESTORING);
    cr_assert_leq(count_rounds(world, 1), 8);
    cr_assert_eq(world_commit(world, 1, ANN, 1), STATUS_OK);
    cr_assert_eq(world_read(world, 1, 1900, 0), 1901);
    cr_assert_eq(fragment_row_count(fragment_on(world, 1)), ROW_COUNT);
    world_close(world);
}

static struct shard_world *world_updated_over_damaged_backup(void) {
    struct shard_world *world = world_with_rows(2, 1);
    evict_always(world, 1);
    damage_files(world, 1);
    const struct world_write update = {.kind = WRITE_UPDATE, .k = 1, .mode = COMMIT_AFTER};
    ask_ok(world, write_many(world, update, 1, 0));
    world_run_for(world, 3 * SECOND_US);
    return world;
}

Test(participant_load, a_backup_that_needs_a_damaged_block_repairs_it_and_stays_in_sync) {
    struct shard_world *world = world_updated_over_damaged_backup();
    cr_assert_eq(world->shards[0].replica_count, 2);
    world_kill(world, 0);
    world_run_for(world, SECOND_US);
    for (int32_t id = 0; id < ID_END; id += 2)
        cr_assert_eq(world_read(world, 1, (uint32_t)id, 0), MAX(id, 1));
    world_close(world);
}

/* DISK-WATCH-5 */
Test(participant_load, a_primary_whose_reads_hang_is_replaced_only_by_one_whose_reads_work) {
    struct shard_world *world = world_with_rows(2, 1);
    for (uint32_t node = 0; node < 2; node++) evict_always(world, node);
    for (uint32_t node = 0; node < 2; node++) hold_reads(world, node);
    cr_assert_eq(world_read(world, 1, 2, 0), WORLD_NO_ANSWER);
    world_run_for(world, 2 * SECOND_US);
    fragment_prefetch(fragment_on(world, 1), world_key(world, 2));
    world_run_for(world, 8 * SECOND_US);
    cr_assert(world_primary(world, 1) == 0 && world->shards[0].replica_count == 2);
    release_reads(world, 1);
    world_run_for(world, 3 * SECOND_US);
    cr_assert(world_primary(world, 1) == 1 && world->shards[0].replica_count == 1);
    cr_assert_eq(world_read(world, 1, 2, 0), 2);
    release_reads(world, 0);
    world_run_for(world, 3 * SECOND_US);
    cr_assert_eq(world->shards[0].replica_count, 2);
    world_close(world);
}
