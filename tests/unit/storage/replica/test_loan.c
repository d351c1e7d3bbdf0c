/* test_loan.c: when a near backup answers a read by itself, and when a primary waits for it (T16,
 * T17). */
#include <criterion/criterion.h>

#include "storage/replica/loan.h"
#include "storage/txn/hot_keys.h"
#include "tests/unit/storage/shard_world.h"

enum { PRIMARY, BORROWER, THIRD };

static struct shard_world *world;
static uint32_t counts[256]; /* The messages of each kind. */
static uint64_t loan_us;     /* The first loan begins at this time. */
static uint16_t cut_node;    /* This node hears only the SQL daemon. */

static bool filter(struct shard_world *filtered, const struct message *message) {
    (void)filtered;
    const struct message_header *header = &message->header;
    counts[header->kind]++;
    const bool is_of_client = header->from_node == WORLD_DAEMON || header->to_node == WORLD_DAEMON;
    return cut_node != 0 && !is_of_client &&
           (header->from_node == cut_node || header->to_node == cut_node);
}

static struct message *near_read_message(uint32_t id, uint64_t snapshot) {
    struct message *read = world_read_message(world, 1, id, snapshot);
    read->header.to_node = WORLD_NODE_FIRST + BORROWER;
    read->header.to_incarnation = world->nodes[BORROWER].incarnation;
    read->read.flags = READ_AT_BACKUP;
    read->read.wait_policy = WAIT_NOWAIT;
    return read;
}

/* Unlike world_ask, this returns before the primary announces a commit to its backups. */
static const struct message *ask_now(struct message *request) {
    world_send(world, request);
    world_run_for(world, 1);
    return world_answer(world, request);
}

static void run_until(uint64_t since_loan_us) {
    world_run_for(world, loan_us + since_loan_us - world->now_us);
}

static int32_t result_of(struct message *read) {
    (void)ask_now(read);
    return world_read_result(world, read);
}

static int32_t near_read(uint32_t id, uint64_t snapshot) {
    return result_of(near_read_message(id, snapshot));
}

static struct message *put(uint32_t id, int32_t k) {
    struct message *write = world_write_message(
        world, &(struct world_write){
                   .shard = 1, .kind = WRITE_PUT, .id = id, .k = k, .mode = COMMIT_AFTER});
    (void)ask_now(write);
    return write;
}

/* Opens a cluster with the rows (1, 5) and (2, 6), in which the second node has just got a loan. */
static void open_with_loan(uint32_t node_count) {
    world = world_open(node_count, 1);
    world->drops = filter;
    world_publish(world);
    world_create_table(world);
    put(1, 5);
    put(2, 6);
    world_run_for(world, 3000000);
    loan_us = world->now_us;
    cr_assert_eq(near_read(1, 0), WORLD_REFUSED);
    cr_assert_eq(near_read(1, 0), 5);
    memset(counts, 0, sizeof counts);
}

static void close_world(void) { world_close(world); }
TestSuite(loan, .fini = close_world);

static void remove_from_sync(uint32_t node_index) {
    struct configuration_shard *shard = &world->shards[0];
    uint8_t kept_count = 0;
    for (uint32_t i = 0; i < shard->replica_count; i++)
        if (shard->replicas[i].node != WORLD_NODE_FIRST + node_index)
            shard->replicas[kept_count++] = shard->replicas[i];
    shard->replica_count = kept_count;
    shard->version++;
    world_publish(world);
}

static bool is_acknowledged(const struct message *write) {
    return world_answer(world, write) != NULL;
}

Test(loan, answers_reads_until_it_ends) {
    open_with_loan(2);
    cut_node = WORLD_NODE_FIRST + BORROWER;
    run_until(STORE_LEASE_US - 1000);
    cr_assert_eq(near_read(1, 0), 5);
    world_run_for(world, 2000);
    cr_assert_eq(near_read(1, 0), WORLD_REFUSED);
}

Test(loan, has_no_gaps_while_it_is_used_and_costs_nothing_afterwards) {
    open_with_loan(2);
    for (uint32_t i = 0; i < 200; i++) {
        world_run_for(world, 10000);
        cr_assert_eq(near_read(1, 0), 5);
    }
    cr_assert_leq(counts[MESSAGE_LOAN], 2000000 / (STORE_LEASE_US / 2) + 2);
    world_run_for(world, 2500000);
    memset(counts, 0, sizeof counts);
    world_run_for(world, 5000000);
    cr_assert_eq(counts[MESSAGE_LOAN] + counts[MESSAGE_APPEND], 0);
}

Test(loan, outlasts_the_pauses_of_a_sparse_reader) {
    open_with_loan(2);
    world_run_for(world, 3000000);
    cr_assert_eq(near_read(1, 0), WORLD_REFUSED);
    for (uint32_t i = 0; i < 3; i++) {
        world_run_for(world, 4000000);
        cr_assert_eq(near_read(1, 0), 5);
    }
}

Test(loan, a_commit_that_is_not_applied_touches_only_its_key_and_the_ranges) {
    open_with_loan(2);
    cr_assert(is_acknowledged(put(1, 7)));
    cr_assert_eq(near_read(1, 0), WORLD_REFUSED);
    cr_assert_eq(near_read(2, 0), 6);
    struct message *scan = near_read_message(2, 0);
    struct buffer ranges = buffer_of(&world->arena);
    pack_range(&ranges,
               &(struct pack_range){.lower = world_key(world, 2), .flags = RANGE_UPPER_NONE});
    scan->read.position_kind = POSITION_RANGES;
    scan->read.positions = buffer_slice(&ranges);
    cr_assert_eq(result_of(scan), WORLD_REFUSED);
    world_run_for(world, REPLICA_TELL_US);
    cr_assert_eq(near_read(1, 0), 7);
    scan->header.request_id = ++world->request_id;
    cr_assert_eq(result_of(scan), 6);
}

Test(loan, a_prepared_transaction_touches_its_key_after_its_record_is_applied) {
    open_with_loan(2);
    const struct world_write write = {
        .shard = 1, .txn = 9, .request = 1, .statement = 1, .kind = WRITE_PUT, .id = 1, .k = 7};
    cr_assert_eq(world_write(world, &write), STATUS_OK);
    struct message *prepare = world_request(world, MESSAGE_PREPARE, 1);
    prepare->prepare = (struct prepare){
        .incarnation = WORLD_INCARNATION, .txn_number = 9, .request_count = 1, .first_shard = 2};
    cr_assert_eq(message_status(world_ask(world, prepare)), STATUS_OK);
    world_run_for(world, REPLICA_TELL_US);
    const struct shard_log *log = &world_shard(world, BORROWER, 1)->log;
    cr_assert_eq(log->applied, log->appended);
    cr_assert_eq(near_read(1, 0), WORLD_REFUSED);
    cr_assert_eq(near_read(2, 0), 6);
}

static bool drop_announcements(struct shard_world *filtered, const struct message *message) {
    (void)filtered;
    return message->header.kind == MESSAGE_APPEND && message->append.record_count == 0;
}

Test(loan, a_schema_change_that_is_not_applied_touches_every_read) {
    open_with_loan(2);
    world->drops = drop_announcements;
    cr_assert_eq(world_change_schema(world, SCHEMA_DROP, WORLD_TABLE, 2), STATUS_OK);
    cr_assert_eq(near_read(1, 0), WORLD_REFUSED);
}

Test(loan, a_commit_waits_for_a_borrower_that_does_not_know_of_its_removal) {
    open_with_loan(2);
    cut_node = WORLD_NODE_FIRST + BORROWER;
    remove_from_sync(BORROWER);
    const struct message *write = put(1, 7);
    run_until(STORE_PROMISE_US - 1000);
    cr_assert_not(is_acknowledged(write));
    world_run_for(world, 2000);
    cr_assert(is_acknowledged(write));
}

static bool drop_joins(struct shard_world *filtered, const struct message *message) {
    (void)filtered;
    return message->header.kind == MESSAGE_JOIN;
}

Test(loan, a_removed_borrower_returns_its_loan) {
    open_with_loan(2);
    world->drops = drop_joins;
    remove_from_sync(BORROWER);
    cr_assert(is_acknowledged(put(1, 7)));
    cr_assert_eq(near_read(1, 0), WORLD_REFUSED);
}

Test(loan, ends_when_the_borrower_exits) {
    open_with_loan(2);
    world_kill(world, BORROWER);
    cr_assert(is_acknowledged(put(1, 7)));
}

Test(loan, a_new_primary_waits_for_a_removed_borrower_of_one_that_has_exited) {
    open_with_loan(3);
    cut_node = WORLD_NODE_FIRST + BORROWER;
    remove_from_sync(BORROWER);
    world_kill(world, PRIMARY);
    run_until(STORE_PROMISE_US - 1000);
    const struct shard *successor = world_shard(world, THIRD, 1);
    cr_assert(shard_leads(successor) && !shard_is_primary(successor));
    world_run_for(world, 2000);
    cr_assert(shard_is_primary(successor));
}

Test(loan, a_borrower_in_sync_does_not_delay_a_failover) {
    open_with_loan(3);
    world_kill(world, PRIMARY);
    world_run(world);
    cr_assert_geq(world_primary(world, 1), 0);
}

static bool drop_configurations(struct shard_world *filtered, const struct message *message) {
    (void)filtered;
    return message->header.from_node == WORLD_META &&
           message->header.to_node == WORLD_NODE_FIRST + BORROWER;
}

static enum status fence(void) {
    struct message *request = world_request(world, MESSAGE_BRANCH_TABLES, 1);
    request->branch_tables.revision =
        world_shard(world, PRIMARY, 1)->store->configuration->revision;
    return message_status(ask_now(request));
}

Test(loan, a_shard_confirms_a_configuration_only_when_no_borrower_lacks_it) {
    open_with_loan(2);
    cr_assert_eq(fence(), STATUS_OK);
    world->drops = drop_configurations;
    world_publish(world);
    for (uint32_t i = 0; fence() != STATUS_OK; i++) {
        cr_assert_lt(i, 20);
        (void)near_read(1, 0);
        world_run_for(world, 10000);
    }
    cr_assert_eq(near_read(1, 0), WORLD_REFUSED);
    world_run_for(world, 2 * STORE_PROMISE_US);
    for (uint32_t i = 0; i < 2; i++) cr_assert_eq(near_read(1, 0), WORLD_REFUSED);
    world->drops = NULL;
    world_publish(world);
    world_run_for(world, STORE_PROMISE_US);
    (void)near_read(1, 0);
    cr_assert_eq(near_read(1, 0), 5);
    cr_assert_eq(fence(), STATUS_OK);
}

Test(loan, the_primary_counts_the_borrowers_reads_among_its_hot_keys) {
    open_with_loan(2);
    for (uint32_t i = 0; i < 2000; i++) cr_assert_eq(near_read(1, 0), 5);
    struct buffer items = buffer_of(&world->arena);
    hot_keys_report(world_shard(world, PRIMARY, 1), &items);
    cr_assert_gt(items.size, 0);
}

static bool drop_own_index_requests(struct shard_world *filtered, const struct message *message) {
    (void)filtered;
    return message->header.kind == MESSAGE_READ_INDEX &&
           message->header.from_node == WORLD_NODE_FIRST + BORROWER;
}

Test(loan, a_snapshot_brings_its_read_index) {
    open_with_loan(2);
    world->drops = drop_own_index_requests;
    put(1, 7);
    struct message *request = world_request(world, MESSAGE_SNAPSHOT, SHARD_SYSTEM);
    struct buffer backups = buffer_of(&world->arena);
    pack_u16(&backups, 1);
    pack_u16(&backups, WORLD_NODE_FIRST + BORROWER);
    request->snapshot = (struct snapshot){.incarnation = WORLD_INCARNATION,
                                          .count = 1,
                                          .sequence = request->header.request_id,
                                          .backups = buffer_slice(&backups)};
    const uint64_t snapshot = ask_now(request)->snapshot_reply.snapshot;
    cr_assert_eq(near_read(1, snapshot), WORLD_REFUSED);
    cr_assert_eq(near_read(2, snapshot), 6);
    put(1, 8);
    cr_assert_eq(near_read(1, snapshot), 7); /* A later write does not touch the snapshot. */
    cr_assert_eq(near_read(1, world_snapshot(world)), WORLD_NO_ANSWER);
}

Test(loan, a_backup_asks_once_for_an_index_that_it_lacks) {
    open_with_loan(2);
    const uint64_t snapshot = world_snapshot(world);
    cr_assert_eq(near_read(1, snapshot), 5);
    cr_assert_eq(near_read(2, snapshot), 6);
    cr_assert_eq(counts[MESSAGE_READ_INDEX], 1);
}

Test(loan, a_backup_asks_the_next_primary_for_an_index_that_it_has_asked_for_before) {
    open_with_loan(3);
    const uint64_t snapshot = world_snapshot(world);
    world->drops = drop_own_index_requests;
    cr_assert_eq(near_read(1, snapshot), WORLD_NO_ANSWER);
    world->drops = NULL;
    world->shards[0].primary = WORLD_NODE_FIRST + THIRD;
    world->shards[0].primary_incarnation = world->nodes[THIRD].incarnation;
    world->shards[0].term++;
    world_publish(world);
    cr_assert_eq(near_read(1, snapshot), 5);
}

static bool raise_term_of_index_requests(struct shard_world *filtered,
                                         const struct message *message) {
    (void)filtered;
    if (message->header.kind == MESSAGE_READ_INDEX) ((struct message *)message)->header.term++;
    return false;
}

Test(loan, a_read_is_refused_at_once_if_the_primary_does_not_know_its_term_yet) {
    open_with_loan(2);
    world->drops = raise_term_of_index_requests;
    cr_assert_eq(near_read(1, world_snapshot(world)), WORLD_REFUSED);
}

Test(loan, a_read_whose_index_is_lost_is_refused) {
    open_with_loan(2);
    world->drops = drop_own_index_requests;
    struct message *read = near_read_message(1, world_snapshot(world));
    cr_assert_eq(result_of(read), WORLD_NO_ANSWER);
    world_run_for(world, 100000);
    cr_assert_eq(world_read_result(world, read), WORLD_REFUSED);
}
