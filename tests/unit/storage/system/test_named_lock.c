/* test_named_lock.c: the system shard's table of named locks (X14). */
#include "tests/unit/storage/shard_world.h"

#include <criterion/criterion.h>

#define OTHER_INCARNATION (WORLD_INCARNATION + 1)
#define WAITS             STATUS_TIMEOUT /* the request has no answer yet */
#define LONG_WAIT_MS      100000

static struct message *request_of(struct shard_world *world, enum named_lock_kind kind,
                                  uint64_t owner, const char *name, uint32_t wait_ms) {
    struct message *message = world_request(world, MESSAGE_NAMED_LOCK, SHARD_SYSTEM);
    message->named_lock = (struct named_lock){
        WORLD_INCARNATION, owner, (uint8_t)kind, wait_ms, slice_of_text(name), world->request_id};
    return message;
}

static enum status status_of(struct shard_world *world, const struct message *request) {
    const struct message *answer = world_answer(world, request);
    return answer == NULL ? WAITS : (enum status)answer->done.status;
}

static enum status run(struct shard_world *world, struct message *request) {
    world_send(world, request);
    world_run_for(world, 1000);
    return status_of(world, request);
}

static enum status get(struct shard_world *world, uint64_t owner, const char *name,
                       uint32_t wait_ms) {
    return run(world, request_of(world, NAMED_LOCK_GET, owner, name, wait_ms));
}

static void release(struct shard_world *world, uint64_t owner, const char *name) {
    cr_assert_eq(run(world, request_of(world, NAMED_LOCK_RELEASE, owner, name, 0)), STATUS_OK);
}

/* Returns the session that holds the lock, or 0 if it is free. */
static uint64_t holder_of(struct shard_world *world, const char *name) {
    struct message *request = request_of(world, NAMED_LOCK_IS_USED, 0, name, 0);
    enum status status = run(world, request);
    cr_assert(status == STATUS_OK || status == STATUS_NOT_FOUND);
    return world_answer(world, request)->done.timestamp;
}

Test(named_lock, is_passed_on_in_the_order_of_arrival) {
    struct shard_world *world = world_open(1, 1);
    cr_assert_eq(get(world, 1, "job", 0), STATUS_OK);
    cr_assert_eq(get(world, 1, "job", 0), STATUS_OK); /* a repeated GET is idempotent */
    cr_assert_eq(get(world, 2, "job", 0), STATUS_LOCK_TIMEOUT);
    release(world, 2, "job");
    cr_assert_eq(holder_of(world, "job"), 1);
    cr_assert_eq(get(world, 2, "job", LONG_WAIT_MS), WAITS);
    cr_assert_eq(get(world, 3, "job", LONG_WAIT_MS), WAITS);
    struct message *again = request_of(world, NAMED_LOCK_GET, 2, "job", LONG_WAIT_MS);
    cr_assert_eq(run(world, again), WAITS);
    release(world, 1, "job");
    cr_assert_eq(status_of(world, again), STATUS_OK);
    release(world, 2, "job");
    cr_assert_eq(holder_of(world, "job"), 3);
    release(world, 3, "job");
    cr_assert_eq(holder_of(world, "job"), 0);
    world_close(world);
}

Test(named_lock, a_session_that_would_wait_for_itself_is_refused) {
    static const char *const names[] = {"a", "b", "c"};
    struct shard_world *world = world_open(1, 1);
    for (uint64_t i = 0; i < 3; i++) cr_assert_eq(get(world, i + 1, names[i], 0), STATUS_OK);
    cr_assert_eq(get(world, 1, "b", LONG_WAIT_MS), WAITS);
    cr_assert_eq(get(world, 2, "c", LONG_WAIT_MS), WAITS);
    cr_assert_eq(get(world, 3, "a", LONG_WAIT_MS), STATUS_DEADLOCK);
    cr_assert_eq(get(world, 3, "b", LONG_WAIT_MS), STATUS_DEADLOCK);
    release(world, 3, "c");
    cr_assert_eq(get(world, 3, "a", LONG_WAIT_MS), WAITS);
    world_close(world);
}

Test(named_lock, an_abandoned_request_leaves_no_lock) {
    struct shard_world *world = world_open(1, 1);
    cr_assert_eq(get(world, 1, "job", 0), STATUS_OK);
    cr_assert_eq(get(world, 2, "job", LONG_WAIT_MS), WAITS);
    release(world, 2, "job");
    struct message *late = request_of(world, NAMED_LOCK_GET, 3, "job", 0);
    release(world, 3, "job");
    release(world, 1, "job");
    cr_assert_eq(run(world, late), STATUS_BUSY); /* its RELEASE has overtaken it (NAMED-LOCK-2) */
    cr_assert_eq(holder_of(world, "job"), 0);
    world_close(world);
}

Test(named_lock, survives_the_loss_of_the_primary) {
    struct shard_world *world = world_open(2, 1);
    cr_assert_eq(get(world, 1, "kept", 0), STATUS_OK);
    cr_assert_eq(get(world, 1, "freed", 0), STATUS_OK);
    release(world, 1, "freed");
    world_kill(world, (uint32_t)world_primary(world, SHARD_SYSTEM));
    world_run_for(world, 500000);
    cr_assert_eq(get(world, 2, "kept", 0), STATUS_LOCK_TIMEOUT);
    cr_assert_eq(get(world, 2, "freed", 0), STATUS_OK);
    world_close(world);
}

static bool drops_appends(struct shard_world *world, const struct message *message) {
    (void)world;
    return message->header.kind == MESSAGE_APPEND;
}

/* A primary that cannot reach its backup must answer nothing, because every reply needs a
 * replicated log record or a leader check (NAMED-LOCK-1). */
Test(named_lock, a_primary_that_is_cut_off_answers_nothing) {
    struct shard_world *world = world_open(2, 1);
    cr_assert_eq(get(world, 1, "old", 0), STATUS_OK);
    world->drops = drops_appends;
    cr_assert_eq(get(world, 1, "old", 0), WAITS);
    cr_assert_eq(run(world, request_of(world, NAMED_LOCK_IS_USED, 0, "new", 0)), WAITS);
    cr_assert_eq(get(world, 1, "new", 0), WAITS);
    world_close(world);
}

static bool drops_revisions(struct shard_world *world, const struct message *message) {
    (void)world;
    return message->header.kind == MESSAGE_HAS_REVISION;
}

Test(named_lock, is_freed_when_all_shards_have_fenced_its_dead_daemon) {
    struct shard_world *world = world_open(2, 2);
    cr_assert_eq(get(world, 1, "job", 0), STATUS_OK);
    struct message *next = request_of(world, NAMED_LOCK_GET, 2, "job", LONG_WAIT_MS);
    next->named_lock.incarnation = OTHER_INCARNATION;
    cr_assert_eq(run(world, next), WAITS);
    world->drops = drops_revisions;
    world->daemon_is_ended = true;
    world_depose(world, 2); /* only to publish a configuration that lists the SQL daemon as dead */
    world_run_for(world, 500000);
    cr_assert_eq(get(world, 1, "job", 0), STATUS_ABORTED);
    cr_assert_eq(status_of(world, next), WAITS);
    world->drops = NULL;
    world_run_for(world, 100000);
    cr_assert_eq(status_of(world, next), STATUS_OK);
    world_close(world);
}
