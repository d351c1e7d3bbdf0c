/* test_branch.c: tests of XA branches, which stay prepared until their transaction manager decides
 * (X13). */
#include "tests/unit/storage/txn/two_shards.h"

#include <criterion/criterion.h>

#define NAME SLICE_LITERAL("branch")

static enum status enter(struct shard_world *world, uint64_t txn, struct slice name) {
    struct message *message = world_request(world, MESSAGE_BRANCH, 1);
    message->branch = (struct branch){.incarnation = WORLD_INCARNATION,
                                      .txn_number = txn,
                                      .request_number = 1,
                                      .statement_number = 1,
                                      .name = name};
    const struct message *answer = world_ask(world, message);
    cr_assert_not_null(answer);
    return (enum status)answer->done.status;
}

static enum status prepare(struct shard_world *world, uint16_t shard, uint64_t txn) {
    struct message *message = world_prepare_message(world, shard, txn);
    message->prepare.branch = NAME;
    const struct message *answer = world_ask(world, message);
    cr_assert_not_null(answer);
    return (enum status)answer->prepared.status;
}

/* Returns a cluster in which row 2 of shard 2 is 20, and a prepared XA transaction (branch) changes
 * it to 21. */
static struct shard_world *world_with_branch(uint32_t nodes) {
    struct shard_world *world = world_of_two(nodes);
    struct world_write before = {.shard = 2,
                                 .request = 1,
                                 .statement = 1,
                                 .kind = WRITE_PUT,
                                 .id = 2,
                                 .k = 20,
                                 .mode = COMMIT_AFTER};
    cr_assert_eq(world_write(world, &before), STATUS_OK);
    cr_assert_eq(enter(world, 5, NAME), STATUS_OK);
    cr_assert_eq(world_put(world, 2, 5, 2, 21), STATUS_OK);
    cr_assert_eq(prepare(world, 1, 5), STATUS_OK);
    cr_assert_eq(prepare(world, 2, 5), STATUS_OK);
    return world;
}

static struct done decide(struct shard_world *world, uint64_t txn, uint8_t is_commit) {
    struct message *message = world_request(world, MESSAGE_DECIDE, 1);
    message->decide = (struct decide){WORLD_INCARNATION, txn, is_commit};
    const struct message *answer = world_ask(world, message);
    cr_assert_not_null(answer);
    return answer->done;
}

static size_t list_size(struct shard_world *world) {
    const struct message *answer = world_ask(world, world_request(world, MESSAGE_BRANCHES, 1));
    cr_assert_not_null(answer);
    cr_assert_eq(answer->branch_list.status, STATUS_OK);
    return answer->branch_list.list.size;
}

Test(branch, is_finished_only_by_its_transaction_manager) {
    struct shard_world *world = world_with_branch(2);
    world_run_for(world, 5000000);
    cr_assert_eq(list_size(world), 4 + 8 + 1 + NAME.size + 2 + 4 + 2);
    uint64_t before = world_snapshot(world);
    /* A snapshot read does not wait for the prepared XA branch, and sees the old value (BRANCH-3).
     */
    cr_assert_eq(world_read(world, 2, 2, before), 20);
    struct done done = decide(world, 5, 1);
    cr_assert_eq(done.status, STATUS_OK);
    cr_assert_gt(done.timestamp, 0);
    world_run_for(world, 100000);
    cr_assert_eq(world_read(world, 2, 2, 0), 21);
    cr_assert_eq(world_read(world, 2, 2, before), 20);
    cr_assert_eq(list_size(world), 0);
    /* a retry after a lost reply gets the same result */
    cr_assert_eq(decide(world, 5, 1).timestamp, done.timestamp);
    world_close(world);
}

Test(branch, is_rolled_back_everywhere) {
    struct shard_world *world = world_with_branch(1);
    struct done done = decide(world, 5, 0);
    cr_assert_eq(done.status, STATUS_OK);
    cr_assert_eq(done.timestamp, 0);
    world_run_for(world, 100000);
    cr_assert_eq(world_read(world, 2, 2, 0), 20);
    cr_assert_eq(decide(world, 6, 1).status, STATUS_NOT_FOUND);
    world_close(world);
}

Test(branch, has_a_name_of_its_own) {
    struct shard_world *world = world_with_branch(1);
    cr_assert_eq(enter(world, 6, NAME), STATUS_LOCK_NOWAIT);
    cr_assert_eq(enter(world, 7, SLICE_LITERAL("another")), STATUS_OK);
    cr_assert_eq(decide(world, 5, 1).status, STATUS_OK);
    world_run_for(world, 100000);
    cr_assert_eq(enter(world, 8, NAME), STATUS_OK);
    world_close(world);
}

/* The client was never told that the XA branch is prepared, so the shards abort it like any
 * half-prepared transaction whose SQL daemon is silent (BRANCH-1). */
Test(branch, is_an_orphan_if_prepared_in_only_one_shard) {
    struct shard_world *world = world_of_two(1);
    cr_assert_eq(enter(world, 5, NAME), STATUS_OK);
    cr_assert_eq(world_put(world, 2, 5, 2, 21), STATUS_OK);
    cr_assert_eq(prepare(world, 1, 5), STATUS_OK);
    world_run_for(world, 1000000); /* long enough for the shards to abort it themselves (X4) */
    cr_assert_eq(list_size(world), 0);
    cr_assert_eq(prepare(world, 2, 5), STATUS_ABORTED);
    struct done done = decide(world, 5, 1);
    cr_assert_eq(done.timestamp, 0);
    world_close(world);
}

/* ---- a first shard whose primary may have been replaced ---- */

static bool drops_appends_of_first(struct shard_world *world, const struct message *message) {
    (void)world;
    return message->header.kind == MESSAGE_APPEND && message->header.shard == 1;
}

/* A reader may skip the rows of a prepared XA branch only on the promise of the shard that decides
 * it. That shard's primary must pass a leader check first, so here the read gets no answer
 * (BRANCH-3). */
Test(branch, readers_do_not_skip_a_branch_on_the_reply_of_an_unconfirmed_primary) {
    struct shard_world *world = world_with_branch(2);
    world_run_for(world, 1000000);
    /* Discard one snapshot. The XA branch is already known to commit above it, so a read at that
     * snapshot would not ask shard 1. */
    (void)world_snapshot(world);
    struct message *read = world_read_message(world, 2, 2, world_snapshot(world));
    world->drops = drops_appends_of_first;
    world_send(world, read);
    world_run_for(world, 50000);
    cr_assert_eq(world_read_result(world, read), WORLD_NO_ANSWER);
    world_close(world);
}

/* The decision for an XA branch exists only once the replicas have confirmed its log record, so no
 * other shard may learn of it earlier (BRANCH-4). */
Test(branch, an_unconfirmed_decision_reaches_no_participant) {
    struct shard_world *world = world_with_branch(2);
    world_run_for(world, 1000000);
    uint32_t primary = (uint32_t)world_primary(world, 1);
    world->drops = drops_appends_of_first;
    struct message *commit = world_request(world, MESSAGE_DECIDE, 1);
    commit->decide = (struct decide){WORLD_INCARNATION, 5, 1};
    world_send(world, commit);
    world_run_for(world, 50000);
    world_kill(world, primary);
    world->drops = NULL;
    world_run_for(world, 1000000);
    cr_assert_gt(list_size(world), 0);
    cr_assert_eq(decide(world, 5, 0).timestamp, 0);
    world_run_for(world, 100000);
    cr_assert_eq(world_read(world, 2, 2, 0), 20);
    world_close(world);
}

/* Makes the backup of shard 1 report no sync above a position, as if its disk were slow. */
static bool holds_back_syncs(struct shard_world *world, const struct message *message) {
    if (message->header.kind != MESSAGE_CONFIRM || message->header.shard != 1) return false;
    struct confirm *confirm = (struct confirm *)&message->confirm;
    confirm->synced_position = MIN(confirm->synced_position, *(uint64_t *)world->drops_argument);
    return false;
}

/* DURABLE-6 */
Test(branch, a_decision_is_not_applied_before_it_is_synced) {
    struct shard_world *world = world_open_durable(2, 2, DURABILITY_REPLICATED);
    world_create_table(world);
    cr_assert_eq(enter(world, 5, NAME), STATUS_OK);
    cr_assert_eq(world_put(world, 2, 5, 2, 21), STATUS_OK);
    for (uint16_t shard = 1; shard <= 2; shard++) {
        struct message *message = world_prepare_message(world, shard, 5);
        message->prepare.branch = NAME;
        world_send(world, message);
    }
    world_run_for(world, 1000000);
    const struct shard *first = world_shard(world, (uint32_t)world_primary(world, 1), 1);
    uint64_t before = first->log.appended;
    world->drops = holds_back_syncs;
    world->drops_argument = &before;
    struct message *commit = world_request(world, MESSAGE_DECIDE, 1);
    commit->decide = (struct decide){WORLD_INCARNATION, 5, 1};
    world_send(world, commit);
    world_run_for(world, 50000);
    cr_assert_gt(first->log.appended, before);
    cr_assert_eq(first->log.applied, before);
    world->drops = NULL;
    world_run_for(world, 300000);
    cr_assert_neq(world_answer(world, commit)->done.timestamp, 0);
    cr_assert_eq(world_read(world, 2, 2, 0), 21);
    world_close(world);
}

/* An XA branch is listed as prepared until the replicas have confirmed the record of its decision
 * (BRANCH-4). */
Test(branch, is_listed_until_its_decision_is_confirmed) {
    struct shard_world *world = world_with_branch(2);
    world_run_for(world, 1000000);
    world->drops = drops_appends_of_first;
    struct message *commit = world_request(world, MESSAGE_DECIDE, 1);
    commit->decide = (struct decide){WORLD_INCARNATION, 5, 1};
    world_send(world, commit);
    struct message *list = world_request(world, MESSAGE_BRANCHES, 1);
    cr_assert_null(world_ask(world, list), "the list is made now, and waits for a leader check");
    world->drops = NULL;
    world_run_for(world, 300000);
    cr_assert_gt(world_answer(world, list)->branch_list.list.size, 0);
    world_close(world);
}

Test(branch, two_daemons_that_complete_it_at_once_both_get_an_answer) {
    struct shard_world *world = world_with_branch(2);
    struct message *completes[2];
    for (int i = 0; i < 2; i++) {
        completes[i] = world_request(world, MESSAGE_COMPLETE, 2);
        completes[i]->complete = (struct complete){WORLD_INCARNATION, 5, 0};
        world_send(world, completes[i]);
    }
    world_run_for(world, 100000);
    for (int i = 0; i < 2; i++) cr_assert_not_null(world_answer(world, completes[i]));
    world_close(world);
}
