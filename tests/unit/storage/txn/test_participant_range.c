/* test_participant_range.c: tests that range locks block writes into a scanned range (X12). The
 * table has rows (id, k) and an index on k. */
#include "tests/unit/storage/shard_world.h"
#include "tests/unit/storage/test_table.h"

#include <criterion/criterion.h>

#include "storage/rows/range_lock.h"
#include "storage/txn/participant.h"

static struct shard_world *world_with_table(void) {
    struct shard_world *world = world_open(1, 1);
    cr_assert_eq(world_primary(world, 1), 0);
    world_create_table(world);
    return world;
}

static struct slice k_key(struct shard_world *world, int32_t k) {
    const struct table_definition *definition = test_definition(&world->arena, 2, INDEX_PUBLIC);
    const struct key_layout *layout =
        key_layout_of_index(definition, TEST_INDEX_K, world->row, KEY_INDEX_PARTS, &world->arena);
    struct value value = {.kind = VALUE_INT, .i = k};
    struct buffer key = buffer_of(&world->arena);
    cr_assert_eq(key_of_values(layout, &value, 1, &key), STATUS_OK);
    return buffer_slice(&key);
}

/* Returns a locking read of all rows with this k. */
static struct message *look(struct shard_world *world, uint64_t txn, uint32_t request, int32_t k) {
    struct message *read = world_read_message(world, 1, 0, 0);
    struct buffer positions = buffer_of(&world->arena);
    struct slice key = k_key(world, k);
    pack_range(&positions, &(struct pack_range){RANGE_UPPER_PREFIX, key, key});
    read->read.txn_number = txn;
    read->read.request_number = read->read.statement_number = request;
    read->read.index_id = 2;
    read->read.lock_mode = LOCK_EXCLUSIVE;
    read->read.position_kind = POSITION_RANGES;
    read->read.positions = buffer_slice(&positions);
    read->read.flags = READ_LOCK_RANGES;
    return read;
}

static void look_at(struct shard_world *world, uint64_t txn, uint32_t request, int32_t k) {
    const struct message *rows = world_ask(world, look(world, txn, request, k));
    cr_assert_not_null(rows);
    cr_assert_eq(rows->rows.status, STATUS_OK);
}

static struct message *write_of(struct shard_world *world, uint64_t txn, enum write_kind kind,
                                uint32_t id, int32_t k) {
    struct world_write write = {.shard = 1, .txn = txn, .kind = kind, .id = id, .k = k};
    if (txn == 0)
        write.mode = COMMIT_AFTER;
    else
        write.request = write.statement = 2;
    return world_write_message(world, &write);
}

/* Returns the status of a write's reply, or TIMEOUT if the write is still waiting. */
static enum status status_of(const struct message *answer) {
    return answer == NULL ? STATUS_TIMEOUT : (enum status)answer->written.status;
}

static enum status put(struct shard_world *world, enum write_kind kind, uint32_t id, int32_t k) {
    return status_of(world_ask(world, write_of(world, 0, kind, id, k)));
}

Test(participant_range, no_phantom_appears_before_the_transaction_ends) {
    struct shard_world *world = world_with_table();
    look_at(world, 5, 1, 50);
    struct message *late = write_of(world, 0, WRITE_INSERT, 1, 50);
    cr_assert_eq(status_of(world_ask(world, late)), STATUS_TIMEOUT);
    cr_assert_eq(put(world, WRITE_INSERT, 2, 49), STATUS_OK);
    cr_assert_eq(put(world, WRITE_INSERT, 3, 51), STATUS_OK);
    cr_assert_eq(world_commit(world, 1, 5, 1), STATUS_OK);
    world_run(world);
    cr_assert_eq(status_of(world_answer(world, late)), STATUS_OK);
    cr_assert_eq(lock_count(world_shard(world, 0, 1)->locks), 0);
    world_close(world);
}

Test(participant_range, without_the_flag_only_rows_are_locked) {
    struct shard_world *world = world_with_table();
    struct message *read = look(world, 5, 1, 50);
    read->read.flags = 0;
    cr_assert_not_null(world_ask(world, read));
    cr_assert_eq(put(world, WRITE_INSERT, 1, 50), STATUS_OK);
    world_close(world);
}

Test(participant_range, one_of_two_transactions_that_scan_and_insert_is_refused) {
    struct shard_world *world = world_with_table();
    look_at(world, 5, 1, 50);
    look_at(world, 6, 1, 50);
    struct message *first = write_of(world, 5, WRITE_INSERT, 1, 50);
    cr_assert_eq(status_of(world_ask(world, first)), STATUS_TIMEOUT);
    struct message *second = write_of(world, 6, WRITE_INSERT, 2, 50);
    cr_assert_eq(status_of(world_ask(world, second)), STATUS_DEADLOCK);
    world_run(world);
    cr_assert_eq(status_of(world_answer(world, first)), STATUS_OK);
    cr_assert_eq(world_commit(world, 1, 5, 2), STATUS_OK);
    cr_assert_eq(world_read(world, 1, 2, 0), WORLD_ABSENT);
    world_close(world);
}

Test(participant_range, an_update_cannot_move_a_row_into_a_locked_range) {
    struct shard_world *world = world_with_table();
    cr_assert_eq(put(world, WRITE_INSERT, 1, 10), STATUS_OK);
    cr_assert_eq(put(world, WRITE_INSERT, 2, 50), STATUS_OK);
    look_at(world, 5, 1, 50);
    cr_assert_eq(put(world, WRITE_UPDATE, 1, 11), STATUS_OK);
    struct message *moved = write_of(world, 0, WRITE_UPDATE, 1, 50);
    cr_assert_eq(status_of(world_ask(world, moved)), STATUS_TIMEOUT);
    struct message *own = write_of(world, 5, WRITE_UPDATE, 2, 50);
    cr_assert_eq(status_of(world_ask(world, own)), STATUS_OK,
                 "an owner is not blocked by its own range");
    cr_assert_eq(world_commit(world, 1, 5, 2), STATUS_OK);
    world_run(world);
    cr_assert_eq(status_of(world_answer(world, moved)), STATUS_OK);
    world_close(world);
}

/* As in UPDATE .. ORDER BY k, id LIMIT 1, the range after the last returned row stays unlocked. */
Test(participant_range, a_limit_locks_the_range_up_to_its_last_row) {
    struct shard_world *world = world_with_table();
    cr_assert_eq(put(world, WRITE_INSERT, 10, 50), STATUS_OK);
    cr_assert_eq(put(world, WRITE_INSERT, 20, 50), STATUS_OK);
    struct message *read = look(world, 5, 1, 50);
    read->read.row_limit = 1;
    cr_assert_eq(world_ask(world, read)->rows.row_count, 1);
    cr_assert_eq(put(world, WRITE_INSERT, 15, 50), STATUS_OK);
    cr_assert_eq(put(world, WRITE_INSERT, 30, 50), STATUS_OK);
    cr_assert_eq(put(world, WRITE_INSERT, 5, 50), STATUS_TIMEOUT);
    world_close(world);
}

Test(participant_range, a_backward_limit_locks_the_range_down_to_its_last_row) {
    struct shard_world *world = world_with_table();
    cr_assert_eq(put(world, WRITE_INSERT, 10, 50), STATUS_OK);
    cr_assert_eq(put(world, WRITE_INSERT, 20, 50), STATUS_OK);
    struct message *read = look(world, 5, 1, 50);
    read->read.row_limit = 1;
    read->read.flags |= READ_DESCENDING;
    cr_assert_eq(world_ask(world, read)->rows.row_count, 1);
    cr_assert_eq(put(world, WRITE_INSERT, 15, 50), STATUS_OK);
    cr_assert_eq(put(world, WRITE_INSERT, 30, 50), STATUS_TIMEOUT);
    world_close(world);
}

/* A waiting insert must not hold its key, because the range's owner may insert the same key. */
Test(participant_range, the_key_of_a_row_that_waits_is_free) {
    struct shard_world *world = world_with_table();
    look_at(world, 5, 1, 50);
    struct message *late = write_of(world, 0, WRITE_INSERT, 1, 50);
    cr_assert_eq(status_of(world_ask(world, late)), STATUS_TIMEOUT);
    struct message *own = write_of(world, 5, WRITE_INSERT, 1, 50);
    cr_assert_eq(status_of(world_ask(world, own)), STATUS_OK);
    cr_assert_eq(world_commit(world, 1, 5, 2), STATUS_OK);
    world_run(world);
    cr_assert_eq(status_of(world_answer(world, late)), STATUS_DUPLICATE);
    world_close(world);
}

/* Other transactions keep locking the range. The writer's lock wait timeout of 1 s covers all of
 * these waits together. */
Test(participant_range, waiting_for_several_ranges_in_turn_obeys_the_timeout) {
    struct shard_world *world = world_with_table();
    look_at(world, 100, 1, 50);
    struct message *late = write_of(world, 0, WRITE_INSERT, 1, 50);
    cr_assert_eq(status_of(world_ask(world, late)), STATUS_TIMEOUT);
    for (uint64_t txn = 101; txn < 108; txn++) {
        cr_assert_null(world_answer(world, late), "%lu", (unsigned long)txn);
        look_at(world, txn, 1, 50);
        world_run_for(world, 100000);
        cr_assert_eq(world_commit(world, 1, txn - 1, 1), STATUS_OK);
    }
    world_run_for(world, 400000);
    cr_assert_eq(status_of(world_answer(world, late)), STATUS_LOCK_TIMEOUT);
    cr_assert_eq(world_commit(world, 1, 107, 1), STATUS_OK);
    cr_assert_eq(lock_count(world_shard(world, 0, 1)->locks), 0);
    world_close(world);
}

Test(participant_range, each_position_returns_one_row_if_that_suffices) {
    struct shard_world *world = world_with_table();
    static const int32_t values[] = {50, 50, 50, 60, 70, 70};
    for (uint32_t id = 0; id < ARRAY_COUNT(values); id++)
        cr_assert_eq(put(world, WRITE_INSERT, id + 1, values[id]), STATUS_OK);
    struct message *read = look(world, 0, 1, 50);
    struct buffer positions = buffer_of(&world->arena);
    for (int32_t k = 50; k <= 80; k += 10) {
        struct slice key = k_key(world, k);
        pack_range(&positions, &(struct pack_range){RANGE_UPPER_PREFIX, key, key});
    }
    read->read.positions = buffer_slice(&positions);
    read->read.lock_mode = LOCK_NONE;
    read->read.flags = 0;
    cr_expect_eq(world_ask(world, read)->rows.row_count, 6);
    read->read.flags = READ_ONE_OF_EACH;
    cr_expect_eq(world_ask(world, read)->rows.row_count, 3);
    world_close(world);
}

/* ---- escalation (RANGE-LOCK-6) ---- */

enum { LOOKUPS_A_REQUEST = 200 };

/* Looks up the ids from `first` on with shared locks, as a join inside an UPDATE or INSERT ..
 * SELECT does. */
static struct message *look_up(struct shard_world *world, uint64_t txn, uint32_t request,
                               uint32_t first) {
    struct message *read = world_read_message(world, 1, 0, 0);
    struct buffer points = buffer_of(&world->arena);
    for (uint32_t i = 0; i < LOOKUPS_A_REQUEST; i++)
        pack_point(&points, world_key(world, first + i));
    read->read.txn_number = txn;
    read->read.request_number = read->read.statement_number = request;
    read->read.lock_mode = LOCK_SHARED;
    read->read.positions = buffer_slice(&points);
    read->read.flags = READ_LOCK_RANGES;
    return read;
}

/* Sends the requests with these numbers. Request n looks up the ids from 200 * n on. */
static void look_up_all(struct shard_world *world, uint64_t txn, uint32_t first, uint32_t last) {
    for (uint32_t request = first; request <= last; request++) {
        const struct message *rows =
            world_ask(world, look_up(world, txn, request, request * LOOKUPS_A_REQUEST));
        cr_assert_not_null(rows);
        cr_assert_eq(rows->rows.status, STATUS_OK);
        cr_assert_eq(rows->rows.more, ROWS_MORE_NONE);
    }
}

Test(participant_range, very_many_shared_lookups_lock_a_range_instead_of_each_key) {
    struct shard_world *world = world_with_table();
    const struct lock_table *locks = world_shard(world, 0, 1)->locks;
    cr_assert_eq(put(world, WRITE_INSERT, 15000, 1), STATUS_OK);
    cr_assert_eq(put(world, WRITE_INSERT, 15001, 1), STATUS_OK);
    look_up_all(world, 5, 1, 10);
    cr_assert_eq(put(world, WRITE_UPDATE, 15000, 2), STATUS_OK, "it escalated too early");
    look_up_all(world, 5, 11, 100);
    cr_assert_leq(lock_count(locks), 5000);
    struct message *late[] = {write_of(world, 0, WRITE_UPDATE, 15000, 3),
                              write_of(world, 0, WRITE_DELETE, 15001, 0),
                              write_of(world, 0, WRITE_INSERT, 15002, 3)};
    for (size_t i = 0; i < ARRAY_COUNT(late); i++)
        cr_assert_eq(status_of(world_ask(world, late[i])), STATUS_TIMEOUT, "write %zu", i);
    cr_assert_eq(world_commit(world, 1, 5, 100), STATUS_OK);
    world_run(world);
    for (size_t i = 0; i < ARRAY_COUNT(late); i++)
        cr_assert_eq(status_of(world_answer(world, late[i])), STATUS_OK, "write %zu", i);
    cr_assert_eq(lock_count(locks), 0);
    world_close(world);
}

Test(participant_range, an_escalated_lookup_waits_for_a_row_that_is_being_written) {
    struct shard_world *world = world_with_table();
    look_at(world, 6, 1, 50);
    cr_assert_eq(status_of(world_ask(world, write_of(world, 6, WRITE_INSERT, 15000, 1))),
                 STATUS_OK);
    look_up_all(world, 5, 1, 30);
    struct message *read = look_up(world, 5, 31, 15000);
    cr_assert_null(world_ask(world, read));
    cr_assert_eq(world_commit(world, 1, 6, 2), STATUS_OK);
    world_run(world);
    cr_assert_eq(world_read_result(world, read), 1);
    world_close(world);
}

/* Returns a read of one row without a wait, as the first request of a new transaction. */
static struct message *lock_of(struct shard_world *world, uint32_t id, enum lock_mode mode) {
    struct message *read = world_read_message(world, 1, id, 0);
    read->read.txn_number = world_fresh_txn(world);
    read->read.request_number = read->read.statement_number = 1;
    read->read.lock_mode = (uint8_t)mode;
    read->read.wait_policy = WAIT_NOWAIT;
    return read;
}

static void make_implicit(struct shard_world *world, uint64_t txn, uint32_t id) {
    struct shard *shard = world_shard(world, 0, 1);
    const uint32_t slot = participant_find(shard, (struct writer_id){WORLD_INCARNATION, txn})->slot;
    const struct lock_name name = {WORLD_TABLE, key_hash(world_key(world, id))};
    cr_assert(lock_allow_implicit(shard->locks, WORLD_TABLE, slot));
    lock_make_implicit(shard->locks, name, slot);
    cr_assert_eq(lock_held(shard->locks, name, slot), LOCK_NONE);
}

/* Lets the transaction hold the name of a row's lock, as if it had a key with the same hash. */
static uint32_t collide(struct shard_world *world, uint64_t txn, uint32_t id) {
    struct shard *shard = world_shard(world, 0, 1);
    const struct lock_request request = {
        .name = {WORLD_TABLE, key_hash(world_key(world, id))},
        .owner = participant_find(shard, (struct writer_id){WORLD_INCARNATION, txn})->slot,
        .mode = LOCK_EXCLUSIVE};
    cr_assert_eq(lock_acquire(shard->locks, &request), LOCK_GRANTED);
    return request.owner;
}

static struct shard_world *world_with_implicit_lock(void) {
    struct shard_world *world = world_with_table();
    cr_assert_eq(put(world, WRITE_INSERT, 1, 10), STATUS_OK);
    const struct world_write write = {1, 5, 1, 1, WRITE_UPDATE, .id = 1, .k = 11};
    cr_assert_eq(world_write(world, &write), STATUS_OK);
    make_implicit(world, 5, 1);
    return world;
}

Test(participant_range, a_pending_version_locks_its_row) {
    struct shard_world *world = world_with_implicit_lock();
    cr_assert_eq(world_ask(world, lock_of(world, 1, LOCK_SHARED))->rows.status, STATUS_LOCK_NOWAIT);
    struct message *probe = lock_of(world, 1, LOCK_SHARED), *skip = look(world, 6, 1, 10);
    probe->read.lock_flags = READ_PROBE;
    cr_assert_eq(world_ask(world, probe)->rows.more, ROWS_MORE_LOCKED);
    skip->read.wait_policy = WAIT_SKIP_LOCKED;
    skip->read.flags = 0;
    cr_assert_not_null(world_ask(world, skip));
    cr_assert_eq(world_read_result(world, skip), WORLD_ABSENT);
    struct message *duplicate = write_of(world, 0, WRITE_INSERT, 1, 12),
                   *scan = look(world, 7, 1, 11);
    scan->read.lock_mode = LOCK_SHARED;
    cr_assert_null(world_ask(world, duplicate));
    cr_assert_null(world_ask(world, scan));
    cr_assert_eq(put(world, WRITE_INSERT, 2, 12), STATUS_OK);
    cr_assert_eq(world_commit(world, 1, 5, 1), STATUS_OK);
    world_run(world);
    cr_assert_eq(status_of(world_answer(world, duplicate)), STATUS_DUPLICATE);
    cr_assert_eq(world_read_result(world, scan), 11);
    world_close(world);
}

Test(participant_range, a_pending_version_goes_before_the_locks_and_ranges_of_others) {
    struct shard_world *world = world_with_implicit_lock();
    look_at(world, 6, 1, 50);
    cr_assert_eq(range_lock_rows(world_shard(world, 0, 1)->locks, WORLD_TABLE, world_key(world, 0),
                                 world_key(world, 9), collide(world, 6, 1)),
                 STATUS_OK);
    struct message *late = write_of(world, 6, WRITE_UPDATE, 1, 20);
    cr_assert_null(world_ask(world, late));
    struct message *deferred = write_of(world, 5, WRITE_UPDATE, 1, 11);
    deferred->write.is_deferred = true;
    world_send(world, deferred);
    const enum write_kind kinds[] = {WRITE_UPDATE, WRITE_DELETE, WRITE_INSERT, WRITE_INSERT};
    for (uint32_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        const struct world_write own = {1, 5, 3 + i, 3 + i, kinds[i], .id = 1, .k = 12};
        cr_assert_eq(world_write(world, &own), i < 3 ? STATUS_OK : STATUS_DUPLICATE, "%u", i);
    }
    cr_assert_eq(world_commit(world, 1, 5, 6), STATUS_OK);
    world_run(world);
    cr_assert_eq(status_of(world_answer(world, late)), STATUS_OK);
    world_close(world);
}

/* ---- waits for uncommitted entries (PARTICIPANT-ENTRY-3) ---- */

/* Transaction 5 updates row 1 in a statement that has only this request. */
static void set_k(struct shard_world *world, uint32_t request, int32_t k) {
    const struct world_write write = {1, 5, request, request, WRITE_UPDATE, 1, .k = k};
    cr_assert_eq(world_write(world, &write), STATUS_OK);
}

static void undo_from(struct shard_world *world, uint32_t request, uint32_t statement) {
    struct message *undo = world_request(world, MESSAGE_ROLL_BACK, 1);
    undo->roll_back = (struct roll_back){WORLD_INCARNATION, 5, request, statement};
    cr_assert_eq(world_ask(world, undo)->done.status, STATUS_OK);
}

static uint64_t wait_id_of(struct shard_world *world, uint64_t txn) {
    const struct shard *shard = world_shard(world, 0, 1);
    const struct writer_id id = {WORLD_INCARNATION, txn};
    struct lock_waiting wait;
    return lock_wait_of(shard->locks, participant_find(shard, id)->slot, &wait) ? wait.wait_id : 0;
}

Test(participant_range, only_the_undo_of_its_entry_takes_a_scan_out_of_the_queue) {
    struct shard_world *world = world_with_table();
    cr_assert_eq(put(world, WRITE_INSERT, 1, 10), STATUS_OK);
    set_k(world, 1, 50);
    set_k(world, 2, 50);
    struct message *new_key = look(world, 6, 1, 50), *old_key = look(world, 7, 1, 10);
    cr_assert_null(world_ask(world, new_key));
    cr_assert_null(world_ask(world, old_key));
    const uint64_t new_wait = wait_id_of(world, 6), old_wait = wait_id_of(world, 7);
    undo_from(world, 3, 2);
    cr_assert_eq(wait_id_of(world, 6), new_wait);
    undo_from(world, 4, 1);
    cr_assert_not_null(world_answer(world, new_key));
    cr_assert_eq(world_answer(world, new_key)->rows.row_count, 0);
    cr_assert_eq(wait_id_of(world, 7), old_wait);
    cr_assert_eq(world_commit(world, 1, 5, 4), STATUS_OK);
    cr_assert_eq(world_answer(world, old_key)->rows.row_count, 1);
    world_close(world);
}
