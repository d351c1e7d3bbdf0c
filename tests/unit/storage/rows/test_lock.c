/* test_lock.c: tests row locks, their wait queues, and local deadlock detection. */
#include <criterion/criterion.h>

#include "storage/rows/lock.h"
#include "tests/unit/storage/test_region.h"

enum { OWNER_COUNT = 12, CROWD = 2500 };

struct locks {
    struct region region;
    struct chunk_source chunks;
    struct arena arena;
    struct lock_table *table;
};

static void locks_open(struct locks *locks) {
    region_open(&locks->region, 8 << 20, 0);
    locks->chunks = region_chunks();
    arena_open(&locks->arena, &locks->chunks, 0);
    locks->table = lock_table_open(&locks->arena, &locks->region.memory, 2 * CROWD + 1);
}

static void locks_close(struct locks *locks) {
    lock_table_close(locks->table);
    cr_assert_eq(locks->region.memory.used_bytes, 0);
    arena_close(&locks->arena);
    region_close(&locks->region);
}

static enum lock_outcome acquire_at(struct locks *locks, uint32_t owner, uint64_t key,
                                    enum lock_mode mode, uint64_t now_us) {
    struct lock_request request = {.name = {7, key << 32},
                                   .owner = owner,
                                   .mode = mode,
                                   .now_us = now_us,
                                   .deadline_us = now_us + 100,
                                   .cookie = 1000 + owner};
    return lock_acquire(locks->table, &request);
}

static enum lock_outcome acquire(struct locks *locks, uint32_t owner, uint64_t key,
                                 enum lock_mode mode) {
    return acquire_at(locks, owner, key, mode, 0);
}

/* Queues a request that has to wait, and returns the victim of the cycle that it closes. */
static uint32_t victim_after(struct locks *locks, uint32_t owner, uint64_t key,
                             enum lock_mode mode) {
    cr_assert_eq(acquire(locks, owner, key, mode), LOCK_QUEUED);
    return lock_find_victim(locks->table, owner);
}

static void release(struct locks *locks, uint32_t owner) {
    cr_assert(lock_release_all(locks->table, owner, UINT32_MAX));
}

/* Returns the owner of the next queued grant, or -1 if there is none. */
static int granted(struct locks *locks) {
    struct lock_ended ended;
    if (!lock_grant_next(locks->table, &ended)) return -1;
    cr_assert_eq(ended.cookie, 1000 + ended.owner);
    return (int)ended.owner;
}

Test(lock, shared_locks_are_compatible_and_exclusive_locks_wait) {
    struct locks locks;
    locks_open(&locks);
    cr_assert_eq(acquire(&locks, 0, 1, LOCK_SHARED), LOCK_GRANTED);
    cr_assert_eq(acquire(&locks, 1, 1, LOCK_SHARED), LOCK_GRANTED);
    cr_assert_eq(acquire(&locks, 2, 1, LOCK_EXCLUSIVE), LOCK_QUEUED);
    cr_assert_eq(acquire(&locks, 3, 1, LOCK_SHARED), LOCK_QUEUED,
                 "it queues after the exclusive request");
    cr_assert_eq(acquire(&locks, 3 + 1, 2, LOCK_EXCLUSIVE), LOCK_GRANTED, "another key");
    release(&locks, 0);
    cr_assert_eq(granted(&locks), -1);
    release(&locks, 1);
    cr_assert_eq(granted(&locks), 2);
    cr_assert_eq(granted(&locks), -1);
    cr_assert_eq(lock_held(locks.table, (struct lock_name){7, 1ull << 32}, 2), LOCK_EXCLUSIVE);
    release(&locks, 2);
    cr_assert_eq(granted(&locks), 3);
    locks_close(&locks);
}

Test(lock, a_repeated_request_is_granted_and_an_upgrade_goes_first) {
    struct locks locks;
    locks_open(&locks);
    cr_assert_eq(acquire(&locks, 0, 1, LOCK_SHARED), LOCK_GRANTED);
    cr_assert_eq(acquire(&locks, 1, 1, LOCK_SHARED), LOCK_GRANTED);
    cr_assert_eq(acquire(&locks, 2, 1, LOCK_EXCLUSIVE), LOCK_QUEUED);
    cr_assert_eq(acquire(&locks, 0, 1, LOCK_SHARED), LOCK_GRANTED);
    cr_assert_eq(victim_after(&locks, 0, 1, LOCK_EXCLUSIVE), LOCK_NO_VICTIM);
    cr_assert_eq(victim_after(&locks, 1, 1, LOCK_EXCLUSIVE), 1, "two upgrades");
    release(&locks, 1);
    cr_assert_eq(granted(&locks), 0);
    cr_assert_eq(acquire(&locks, 0, 1, LOCK_EXCLUSIVE), LOCK_GRANTED);
    release(&locks, 0);
    cr_assert_eq(granted(&locks), 2);
    cr_assert_eq(acquire(&locks, 2, 1, LOCK_SHARED), LOCK_GRANTED, "X holds S, too");
    cr_assert_eq(lock_held(locks.table, (struct lock_name){7, 1ull << 32}, 2), LOCK_EXCLUSIVE);
    locks_close(&locks);
}

Test(lock, nowait_and_skip_locked_are_refused_at_once) {
    struct locks locks;
    locks_open(&locks);
    cr_assert_eq(acquire(&locks, 0, 1, LOCK_EXCLUSIVE), LOCK_GRANTED);
    struct lock_request request = {.name = {7, 1ull << 32}, .owner = 1, .mode = LOCK_SHARED};
    request.policy = WAIT_NOWAIT;
    cr_assert_eq(lock_acquire(locks.table, &request), LOCK_REFUSED);
    request.policy = WAIT_SKIP_LOCKED;
    cr_assert_eq(lock_acquire(locks.table, &request), LOCK_REFUSED);
    request.name.table_id = 8;
    cr_assert_eq(lock_acquire(locks.table, &request), LOCK_GRANTED, "another table");
    locks_close(&locks);
}

Test(lock, waits_end_at_their_deadlines_in_order) {
    struct locks locks;
    struct lock_ended ended;
    locks_open(&locks);
    cr_assert_eq(lock_deadline_next(locks.table), UINT64_MAX);
    cr_assert_eq(acquire_at(&locks, 0, 1, LOCK_EXCLUSIVE, 0), LOCK_GRANTED);
    cr_assert_eq(acquire_at(&locks, 1, 1, LOCK_EXCLUSIVE, 50), LOCK_QUEUED);
    cr_assert_eq(acquire_at(&locks, 2, 1, LOCK_SHARED, 20), LOCK_QUEUED);
    cr_assert_eq(acquire_at(&locks, 3, 1, LOCK_SHARED, 60), LOCK_QUEUED);
    cr_assert_eq(lock_deadline_next(locks.table), 120);
    cr_assert_not(lock_expire_next(locks.table, 119, &ended));
    cr_assert(lock_expire_next(locks.table, 155, &ended));
    cr_assert_eq(ended.owner, 2);
    cr_assert(lock_expire_next(locks.table, 155, &ended));
    cr_assert_eq(ended.owner, 1);
    cr_assert_not(lock_expire_next(locks.table, 155, &ended));
    release(&locks, 0);
    cr_assert_eq(granted(&locks), 3);
    locks_close(&locks);
}

Test(lock, a_cancelled_wait_unblocks_later_waiters) {
    struct locks locks;
    locks_open(&locks);
    cr_assert_eq(acquire(&locks, 0, 1, LOCK_SHARED), LOCK_GRANTED);
    cr_assert_eq(acquire(&locks, 1, 1, LOCK_EXCLUSIVE), LOCK_QUEUED);
    cr_assert_eq(acquire(&locks, 2, 1, LOCK_SHARED), LOCK_QUEUED);
    cr_assert(lock_cancel(locks.table, 1));
    cr_assert_not(lock_cancel(locks.table, 1));
    cr_assert_eq(granted(&locks), 2);
    cr_assert_eq(lock_count_of(locks.table, 1), 0);
    locks_close(&locks);
}

/* Requests that arrived during a failover run one after another before the shard fetches any
 * grants. A request can thus be cancelled after it was granted. */
Test(lock, a_request_cancelled_after_its_grant_leaves_no_lock) {
    struct locks locks;
    locks_open(&locks);
    cr_assert_eq(acquire(&locks, 1, 1, LOCK_EXCLUSIVE), LOCK_GRANTED);
    cr_assert_eq(acquire(&locks, 3, 2, LOCK_EXCLUSIVE), LOCK_GRANTED);
    cr_assert_eq(acquire(&locks, 2, 1, LOCK_EXCLUSIVE), LOCK_QUEUED);
    release(&locks, 1);
    cr_assert(!lock_cancel(locks.table, 2));
    cr_assert_eq(acquire(&locks, 2, 2, LOCK_EXCLUSIVE), LOCK_QUEUED);
    cr_assert_eq(granted(&locks), -1);
    release(&locks, 3);
    cr_assert_eq(granted(&locks), 2);
    release(&locks, 2);
    locks_close(&locks);
}

Test(lock, a_lock_is_released_alone_and_then_the_rest) {
    struct locks locks;
    locks_open(&locks);
    for (uint64_t key = 0; key < 100; key++)
        cr_assert_eq(acquire(&locks, 0, key, LOCK_EXCLUSIVE), LOCK_GRANTED);
    cr_assert_eq(acquire(&locks, 1, 50, LOCK_EXCLUSIVE), LOCK_QUEUED);
    struct lock_name name = {7, 50ull << 32};
    cr_assert_eq(lock_release_one(locks.table, name, 0), STATUS_OK);
    cr_assert_eq(lock_release_one(locks.table, name, 0), STATUS_NOT_FOUND);
    cr_assert_eq(granted(&locks), 1);
    cr_assert_eq(lock_count_of(locks.table, 0), 99);
    cr_assert_not(lock_release_all(locks.table, 0, 98));
    cr_assert(lock_release_all(locks.table, 0, 98));
    cr_assert_eq(lock_count(locks.table), 1);
    locks_close(&locks);
}

Test(lock, the_request_that_closes_a_cycle_of_any_length_is_refused) {
    struct locks locks;
    locks_open(&locks);
    for (uint32_t i = 0; i < OWNER_COUNT; i++)
        cr_assert_eq(acquire(&locks, i, i, LOCK_EXCLUSIVE), LOCK_GRANTED);
    for (uint32_t i = 0; i + 1 < OWNER_COUNT; i++)
        cr_assert_eq(acquire(&locks, i, i + 1, LOCK_EXCLUSIVE), LOCK_QUEUED);
    cr_assert_eq(victim_after(&locks, OWNER_COUNT - 1, 0, LOCK_SHARED), OWNER_COUNT - 1);
    locks_close(&locks);
}

Test(lock, a_cycle_over_a_queued_request_is_found) {
    struct locks locks;
    locks_open(&locks);
    cr_assert_eq(acquire(&locks, 0, 1, LOCK_SHARED), LOCK_GRANTED);
    cr_assert_eq(acquire(&locks, 2, 2, LOCK_EXCLUSIVE), LOCK_GRANTED);
    cr_assert_eq(acquire(&locks, 1, 1, LOCK_EXCLUSIVE), LOCK_QUEUED);
    cr_assert_eq(acquire(&locks, 0, 2, LOCK_SHARED), LOCK_QUEUED);
    /* Owner 2 queues after 1, which waits for 0, which waits for 2. */
    cr_assert_eq(victim_after(&locks, 2, 1, LOCK_SHARED), 2);
    locks_close(&locks);
}

Test(lock, a_queue_is_reported_with_its_holders_once_and_an_upgrade_apart) {
    struct locks locks;
    struct lock_waiting waits[4];
    locks_open(&locks);
    cr_assert_eq(acquire_at(&locks, 0, 1, LOCK_SHARED, 0), LOCK_GRANTED);
    cr_assert_eq(acquire_at(&locks, 1, 1, LOCK_SHARED, 0), LOCK_GRANTED);
    cr_assert_eq(acquire_at(&locks, 2, 1, LOCK_EXCLUSIVE, 10), LOCK_QUEUED);
    cr_assert_eq(acquire_at(&locks, 3, 1, LOCK_SHARED, 20), LOCK_QUEUED);
    cr_assert_eq(acquire_at(&locks, 1, 1, LOCK_EXCLUSIVE, 30), LOCK_QUEUED);
    cr_assert_not(lock_wait_of(locks.table, 0, &waits[0]));
    for (uint32_t i = 1; i < 4; i++) cr_assert(lock_wait_of(locks.table, i, &waits[i]));
    cr_assert(waits[1].is_first && waits[2].is_first && !waits[3].is_first);
    cr_assert(waits[1].queue != waits[2].queue && waits[2].queue == waits[3].queue);
    cr_assert_eq(waits[3].since_us, 20);
    uint32_t cursor = 0, holder;
    cr_assert(lock_holder_next(locks.table, 1, &cursor, &holder) && holder == 0);
    cr_assert_not(lock_holder_next(locks.table, 1, &cursor, &holder));
    cr_assert(lock_waits_for(locks.table, 3, 0) && lock_waits_for(locks.table, 3, 1));
    cr_assert_not(lock_waits_for(locks.table, 3, 2) || lock_waits_for(locks.table, 1, 1));
    locks_close(&locks);
}

/* One large group of owners shares row 1 and waits for row 2, which another large group shares. */
Test(lock, a_search_through_long_queues_is_linear_and_finds_no_false_deadlock) {
    struct locks locks;
    locks_open(&locks);
    for (uint32_t i = 0; i < 2 * CROWD; i++)
        cr_assert_eq(acquire(&locks, i, 1 + i / CROWD, LOCK_SHARED), LOCK_GRANTED);
    for (uint32_t i = 0; i < CROWD; i++)
        cr_assert_eq(acquire(&locks, i, 2, LOCK_EXCLUSIVE), LOCK_QUEUED);
    cr_assert_eq(acquire(&locks, 2 * CROWD, 3, LOCK_EXCLUSIVE), LOCK_GRANTED);
    cr_assert_eq(victim_after(&locks, 2 * CROWD, 1, LOCK_EXCLUSIVE), LOCK_NO_VICTIM);
    cr_assert_eq(lock_visit_count(locks.table), 2 * CROWD);
    cr_assert_eq(victim_after(&locks, CROWD, 3, LOCK_SHARED), CROWD);
    locks_close(&locks);
}

/* ---- random operations, checked against a brute-force model ---- */

enum { KEY_COUNT = 6 };

struct model {
    enum lock_mode held[OWNER_COUNT][KEY_COUNT];
    int waits_for[OWNER_COUNT]; /* the awaited key, or -1 */
    enum lock_mode wanted[OWNER_COUNT];
    uint64_t since[OWNER_COUNT];
};

static bool model_conflicts(const struct model *model, uint32_t owner, int key,
                            enum lock_mode mode) {
    for (uint32_t i = 0; i < OWNER_COUNT; i++) {
        if (i == owner || model->held[i][key] == LOCK_NONE) continue;
        if (mode == LOCK_EXCLUSIVE || model->held[i][key] == LOCK_EXCLUSIVE) return true;
    }
    return false;
}

/* Returns whether `from` waits for `target`, directly or through other waiting holders. */
static bool model_reaches(const struct model *model, uint32_t from, uint32_t target,
                          uint32_t depth) {
    int key = model->waits_for[from];
    if (key < 0 || depth > OWNER_COUNT) return false;
    for (uint32_t i = 0; i < OWNER_COUNT; i++) {
        if (i == from || model->held[i][key] == LOCK_NONE) continue;
        if (i == target || model_reaches(model, i, target, depth + 1)) return true;
    }
    return false;
}

static void model_take_grants(struct model *model, struct locks *locks) {
    for (int owner = granted(locks); owner >= 0; owner = granted(locks)) {
        int key = model->waits_for[owner];
        cr_assert(key >= 0);
        cr_assert_not(model_conflicts(model, (uint32_t)owner, key, model->wanted[owner]));
        model->held[owner][key] = model->wanted[owner];
        model->waits_for[owner] = -1;
    }
}

/* Checks that the table holds the model's locks and that no request waits needlessly. */
static void model_check(const struct model *model, struct locks *locks) {
    for (int key = 0; key < KEY_COUNT; key++) {
        bool has_blocked = false, has_waiter = false;
        for (uint32_t i = 0; i < OWNER_COUNT; i++) {
            enum lock_mode mode =
                lock_held(locks->table, (struct lock_name){7, (uint64_t)key << 32}, i);
            cr_assert_eq(mode, model->held[i][key]);
            if (model->waits_for[i] != key) continue;
            has_waiter = true;
            has_blocked |= model_conflicts(model, i, key, model->wanted[i]);
        }
        cr_assert(!has_waiter || has_blocked);
    }
    for (uint32_t i = 0; i < OWNER_COUNT; i++) cr_assert_not(model_reaches(model, i, i, 0));
}

static void model_acquire(struct model *model, struct locks *locks, struct random *random,
                          uint64_t now_us) {
    uint32_t owner = (uint32_t)random_below(random, OWNER_COUNT);
    int key = (int)random_below(random, KEY_COUNT);
    enum lock_mode mode = random_chance(random, 0.5) ? LOCK_SHARED : LOCK_EXCLUSIVE;
    if (model->waits_for[owner] >= 0) return;
    bool conflicts = model_conflicts(model, owner, key, mode);
    bool holds = model->held[owner][key] >= mode;
    switch (acquire_at(locks, owner, (uint64_t)key, mode, now_us)) {
    case LOCK_GRANTED:
        cr_assert(!conflicts || holds);
        model->held[owner][key] = MAX(model->held[owner][key], mode);
        return;
    case LOCK_QUEUED:
        cr_assert_not(holds);
        model->waits_for[owner] = key;
        model->wanted[owner] = mode;
        bool has_cycle = model_reaches(model, owner, owner, 0);
        cr_assert_eq(lock_find_victim(locks->table, owner), has_cycle ? owner : LOCK_NO_VICTIM);
        if (!has_cycle) return;
        cr_assert(lock_cancel(locks->table, owner));
        model->waits_for[owner] = -1;
        return;
    case LOCK_REFUSED:
    case LOCK_FULL: cr_assert_fail("the request was refused unexpectedly");
    }
}

Test(lock, random_operations_keep_the_invariants) {
    for (uint64_t seed = 1; seed <= 10; seed++) {
        struct locks locks;
        struct random random;
        struct model model = {0};
        locks_open(&locks);
        random_open(&random, seed);
        for (uint32_t i = 0; i < OWNER_COUNT; i++) model.waits_for[i] = -1;
        for (uint64_t step = 0; step < 5000; step++) {
            double dice = random_unit(&random);
            uint32_t owner = (uint32_t)random_below(&random, OWNER_COUNT);
            struct lock_ended ended;
            if (dice < 0.7) {
                model_acquire(&model, &locks, &random, step);
            } else if (dice < 0.9) {
                release(&locks, owner);
                memset(model.held[owner], 0, sizeof(model.held[owner]));
                model.waits_for[owner] = -1;
            } else if (dice < 0.95) {
                cr_assert_eq(lock_cancel(locks.table, owner), model.waits_for[owner] >= 0);
                model.waits_for[owner] = -1;
            } else if (lock_expire_next(locks.table, step, &ended)) {
                cr_assert(model.waits_for[ended.owner] >= 0);
                model.waits_for[ended.owner] = -1;
            }
            model_take_grants(&model, &locks);
            model_check(&model, &locks);
        }
        locks_close(&locks);
    }
}

Test(lock, the_table_grows_with_its_locks) {
    struct locks locks;
    locks_open(&locks);
    enum { COUNT = 50000 };
    for (uint64_t key = 0; key < COUNT; key++)
        cr_assert_eq(acquire(&locks, (uint32_t)(key % 2), key * 0x9e3779b9u, LOCK_EXCLUSIVE),
                     LOCK_GRANTED);
    for (uint64_t key = 0; key < COUNT; key++) {
        struct lock_name name = {7, key * 0x9e3779b9u << 32};
        cr_assert_eq(lock_held(locks.table, name, (uint32_t)(key % 2)), LOCK_EXCLUSIVE);
        cr_assert_eq(lock_held(locks.table, name, 2), LOCK_NONE);
    }
    cr_assert_eq(lock_count(locks.table), COUNT);
    locks_close(&locks);
}

Test(lock, an_owner_lists_its_locks_on_unwritten_rows) {
    struct locks locks;
    locks_open(&locks);
    for (uint64_t key = 1; key <= 3; key++)
        cr_assert_eq(acquire(&locks, 0, key, key == 2 ? LOCK_SHARED : LOCK_EXCLUSIVE),
                     LOCK_GRANTED);
    cr_assert_eq(acquire(&locks, 1, 4, LOCK_SHARED), LOCK_GRANTED);
    lock_note_written(locks.table, (struct lock_name){7, 3ull << 32}, 0);
    /* owner 0 does not hold this lock */
    lock_note_written(locks.table, (struct lock_name){7, 4ull << 32}, 0);
    uint32_t cursor = 0;
    struct lock_held held;
    for (uint64_t key = 3; key >= 1; key--) {
        cr_assert(lock_held_next(locks.table, 0, &cursor, &held));
        cr_assert_eq(held.name.key_hash, key << 32);
        cr_assert_eq(held.mode, key == 2 ? LOCK_SHARED : LOCK_EXCLUSIVE);
        cr_assert_eq(held.is_written, key == 3);
    }
    cr_assert_not(lock_held_next(locks.table, 0, &cursor, &held));
    cr_assert_not(lock_held_next(locks.table, 0, &cursor, &held), "the cursor stays at the end");
    release(&locks, 0);
    release(&locks, 1);
    locks_close(&locks);
}

/* An uncontended lock must take only 32 bytes, because a large transaction holds millions of them.
 */
Test(lock, an_uncontended_lock_is_one_allocation) {
    struct locks locks;
    locks_open(&locks);
    uint64_t bytes = locks.region.memory.used_bytes;
    for (uint64_t key = 1; key <= 100; key++)
        cr_assert_eq(acquire(&locks, 0, key, LOCK_EXCLUSIVE), LOCK_GRANTED);
    cr_assert_eq(locks.region.memory.used_bytes - bytes, 100 * 32);
    release(&locks, 0);
    cr_assert_eq(locks.region.memory.used_bytes, bytes);
    locks_close(&locks);
}

/* A large prepare record is built over many steps, so the iteration over an owner's locks must
 * survive requests by others (LOCK-7). */
Test(lock, the_locks_of_an_owner_are_listed_while_other_requests_arrive) {
    struct locks locks;
    locks_open(&locks);
    for (uint64_t key = 1; key <= 3; key++)
        cr_assert_eq(acquire(&locks, 0, key, LOCK_EXCLUSIVE), LOCK_GRANTED);
    uint32_t cursor = 0;
    struct lock_held held;
    for (uint64_t key = 3; key >= 1; key--) {
        cr_assert(lock_held_next(locks.table, 0, &cursor, &held));
        cr_assert_eq(held.name.key_hash, key << 32);
        cr_assert_eq(acquire(&locks, (uint32_t)key, key, LOCK_SHARED), LOCK_QUEUED);
    }
    cr_assert_not(lock_held_next(locks.table, 0, &cursor, &held));
    release(&locks, 0);
    for (int owner = 3; owner >= 1; owner--) {
        cr_assert_eq(granted(&locks), owner);
        release(&locks, (uint32_t)owner);
    }
    locks_close(&locks);
}

Test(lock, waits_still_end_after_the_table_has_grown) {
    struct locks locks;
    struct lock_ended ended;
    locks_open(&locks);
    cr_assert_eq(acquire(&locks, 0, 1, LOCK_EXCLUSIVE), LOCK_GRANTED);
    cr_assert_eq(acquire_at(&locks, 1, 1, LOCK_EXCLUSIVE, 10), LOCK_QUEUED);
    cr_assert_eq(acquire_at(&locks, 2, 1, LOCK_EXCLUSIVE, 20), LOCK_QUEUED);
    lock_table_grow(locks.table, &locks.arena, 4 * CROWD);
    cr_assert_eq(acquire_at(&locks, 4 * CROWD - 1, 1, LOCK_EXCLUSIVE, 30), LOCK_QUEUED);
    cr_assert(lock_expire_next(locks.table, 110, &ended));
    cr_assert_eq(ended.owner, 1);
    cr_assert(lock_release_all(locks.table, 0, 10));
    cr_assert(lock_grant_next(locks.table, &ended));
    cr_assert_eq(ended.owner, 2);
    cr_assert_eq(lock_deadline_next(locks.table), 130);
    locks_close(&locks);
}

/* ---- locks that are released before the transaction ends ---- */

static enum lock_mode held(const struct locks *locks, uint32_t owner, uint64_t key) {
    return lock_held(locks->table, (struct lock_name){7, key << 32}, owner);
}

static void take(struct locks *locks, uint32_t owner, uint64_t key, enum lock_mode mode) {
    cr_assert_eq(acquire(locks, owner, key, mode), LOCK_GRANTED);
}

static void retract(struct locks *locks, uint32_t owner, uint32_t lock_round) {
    uint32_t budget = UINT32_MAX;
    cr_assert(lock_retract(locks->table, owner, lock_round, &budget));
}

static void release_unneeded(struct locks *locks, uint32_t owner, uint64_t key) {
    lock_release_unneeded(locks->table, (struct lock_name){7, key << 32}, owner);
}

Test(lock, a_retraction_releases_only_the_new_locks_of_the_latest_round) {
    struct locks locks;
    locks_open(&locks);
    take(&locks, 0, 1, LOCK_EXCLUSIVE);
    lock_enter_round(locks.table, 0, 1);
    take(&locks, 0, 2, LOCK_EXCLUSIVE);
    lock_enter_round(locks.table, 0, 2);
    take(&locks, 0, 3, LOCK_EXCLUSIVE);
    /* entering the same lock round again must change nothing */
    lock_enter_round(locks.table, 0, 2);
    for (uint64_t key = 1; key <= 4; key++) take(&locks, 0, key, LOCK_EXCLUSIVE);
    cr_assert_eq(acquire(&locks, 1, 3, LOCK_SHARED), LOCK_QUEUED);
    retract(&locks, 0, 1);
    cr_assert_eq(lock_count_of(locks.table, 0), 4, "round 1 is final");
    retract(&locks, 0, 2);
    for (uint64_t key = 1; key <= 4; key++)
        cr_assert_eq(held(&locks, 0, key), key <= 2 ? LOCK_EXCLUSIVE : LOCK_NONE);
    cr_assert_eq(granted(&locks), 1);
    take(&locks, 0, 5, LOCK_EXCLUSIVE);
    retract(&locks, 0, 2);
    cr_assert_eq(held(&locks, 0, 5), LOCK_EXCLUSIVE, "the round ends with its retraction");
    locks_close(&locks);
}

Test(lock, a_retracted_upgrade_is_shared_again) {
    struct locks locks;
    locks_open(&locks);
    for (uint64_t key = 1; key <= 3; key++) take(&locks, 0, key, LOCK_SHARED);
    lock_enter_round(locks.table, 0, 1);
    take(&locks, 0, 4, LOCK_SHARED);
    for (uint64_t key = 2; key <= 4; key++) take(&locks, 0, key, LOCK_EXCLUSIVE);
    cr_assert_eq(acquire(&locks, 1, 2, LOCK_SHARED), LOCK_QUEUED);
    cr_assert_eq(acquire(&locks, 2, 2, LOCK_EXCLUSIVE), LOCK_QUEUED);
    retract(&locks, 0, 1);
    for (uint64_t key = 1; key <= 3; key++) cr_assert_eq(held(&locks, 0, key), LOCK_SHARED);
    cr_assert_eq(held(&locks, 0, 4), LOCK_NONE, "it was tentative before its upgrade");
    cr_assert_eq(granted(&locks), 1);
    cr_assert_eq(granted(&locks), -1);
    release_unneeded(&locks, 0, 3);
    cr_assert_eq(held(&locks, 0, 3), LOCK_SHARED, "an earlier request relies on it");
    locks_close(&locks);
}

Test(lock, a_retraction_keeps_to_its_budget_while_others_ask_for_its_locks) {
    enum { KEYS = 100, BUDGET = 7 };
    struct locks locks;
    locks_open(&locks);
    for (uint64_t key = 0; key < KEYS; key += 2) take(&locks, 0, key, LOCK_SHARED);
    lock_enter_round(locks.table, 0, 1);
    for (uint64_t key = 0; key < KEYS; key++) take(&locks, 0, key, LOCK_EXCLUSIVE);
    uint32_t calls = 1, budget = BUDGET;
    for (; !lock_retract(locks.table, 0, 1, &budget); calls++, budget = BUDGET) {
        cr_assert_eq(budget, 0);
        /* Request the very lock at which the interrupted lock_retract will continue. Its handle
         * must stay valid although the lock gets a second owner (LOCK-7). */
        uint64_t next_key = KEYS - 1 - calls * BUDGET;
        cr_assert_eq(acquire(&locks, calls, next_key, LOCK_SHARED), LOCK_QUEUED);
    }
    cr_assert_eq(calls * BUDGET - budget, KEYS);
    cr_assert_eq(lock_wait_count(locks.table), 0);
    for (uint64_t key = 0; key < KEYS; key++)
        cr_assert_eq(held(&locks, 0, key), key % 2 == 0 ? LOCK_SHARED : LOCK_NONE);
    locks_close(&locks);
}

Test(lock, the_next_transaction_of_an_owner_begins_outside_any_round) {
    struct locks locks;
    locks_open(&locks);
    take(&locks, 0, 1, LOCK_EXCLUSIVE);
    lock_enter_round(locks.table, 0, 1);
    release(&locks, 0);
    lock_enter_round(locks.table, 0, 1);
    take(&locks, 0, 2, LOCK_EXCLUSIVE);
    retract(&locks, 0, 1);
    cr_assert_eq(lock_count(locks.table), 0);
    locks_close(&locks);
}

Test(lock, an_unneeded_lock_is_released_only_if_it_was_asked_for_once) {
    struct locks locks;
    locks_open(&locks);
    for (uint64_t key = 1; key <= 3; key++) take(&locks, 0, key, LOCK_SHARED);
    take(&locks, 0, 2, LOCK_SHARED);
    take(&locks, 0, 3, LOCK_EXCLUSIVE);
    take(&locks, 1, 4, LOCK_EXCLUSIVE);
    cr_assert_eq(acquire(&locks, 2, 1, LOCK_EXCLUSIVE), LOCK_QUEUED);
    for (uint64_t key = 1; key <= 5; key++) release_unneeded(&locks, 0, key);
    cr_assert_eq(held(&locks, 0, 1), LOCK_NONE);
    cr_assert_eq(held(&locks, 0, 2), LOCK_SHARED);
    cr_assert_eq(held(&locks, 0, 3), LOCK_EXCLUSIVE);
    cr_assert_eq(held(&locks, 1, 4), LOCK_EXCLUSIVE, "the lock of another owner");
    cr_assert_eq(granted(&locks), 2);
    locks_close(&locks);
}

Test(lock, a_rejected_row_loses_only_the_upgrade_of_its_last_request) {
    struct locks locks;
    locks_open(&locks);
    for (uint64_t key = 1; key <= 3; key++) {
        take(&locks, 0, key, LOCK_SHARED);
        take(&locks, 0, key, LOCK_EXCLUSIVE);
    }
    take(&locks, 0, 2, LOCK_EXCLUSIVE);
    lock_note_written(locks.table, (struct lock_name){7, (uint64_t)3 << 32}, 0);
    cr_assert_eq(acquire(&locks, 1, 1, LOCK_SHARED), LOCK_QUEUED);
    for (uint64_t key = 1; key <= 3; key++)
        lock_release_rejected(locks.table, (struct lock_name){7, key << 32}, 0);
    cr_assert_eq(held(&locks, 0, 1), LOCK_SHARED);
    cr_assert_eq(granted(&locks), 1);
    cr_assert_eq(held(&locks, 0, 2), LOCK_EXCLUSIVE, "an earlier request relies on it");
    cr_assert_eq(held(&locks, 0, 3), LOCK_EXCLUSIVE, "the row is written");
    locks_close(&locks);
}

Test(lock, a_release_within_a_round_does_not_change_what_is_tentative) {
    struct locks locks;
    locks_open(&locks);
    for (uint64_t key = 1; key <= 2; key++) take(&locks, 0, key, LOCK_EXCLUSIVE);
    lock_enter_round(locks.table, 0, 1);
    for (uint64_t key = 3; key <= 5; key++) take(&locks, 0, key, LOCK_EXCLUSIVE);
    release_unneeded(&locks, 0, 4);
    retract(&locks, 0, 1);
    for (uint64_t key = 1; key <= 5; key++)
        cr_assert_eq(held(&locks, 0, key), key <= 2 ? LOCK_EXCLUSIVE : LOCK_NONE);
    locks_close(&locks);
}
