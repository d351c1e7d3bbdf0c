/* test_constraint.c: adding a foreign key to a table that has rows (meta/job/constraint.c).
 *
 * The tests check when the controller asks the requester to validate the rows, which transactions
 * it waits for first, and what remains if the validation fails or never ends. The foreign key is t
 * (value) -> p (id). No rows are really validated, because each test chooses the result.
 */
#include <criterion/criterion.h>

#include "cluster/dictionary.h"
#include "cluster/dictionary/ddl.h"
#include "cluster/table.h"
#include "cluster/topology.h"
#include "tests/unit/cluster/fixture_tables.h"

#define REQUESTER NODE_SQL_FIRST
#define OTHER     (NODE_SQL_FIRST + 1)
#define NO_KEY    (-1)

static const struct test_cluster_options wide = {
    .storage_nodes = 2, .replicas = 1, .shards_per_node = 1, .sql_nodes = 2};

struct adding {
    enum constraint_state state;
    uint16_t index_count; /* The number of indexes that are added with the foreign key, 0 or 1. */
    enum status proof;
    bool is_asked;
    enum status status; /* The result of the change, or BUSY while it is in progress. */
};

static const struct table_definition *child_at(struct test_cluster *test_cluster, uint16_t node) {
    return test_cluster_table(test_cluster_node(test_cluster, node)->cluster, "t")->definition;
}

static int key_state(struct test_cluster *test_cluster, uint16_t node) {
    const struct table_definition *child = child_at(test_cluster, node);
    return child->foreign_key_count == 0 ? NO_KEY : child->foreign_keys[0].state;
}

static void expect_ended(struct test_cluster *test_cluster, int state, uint16_t index_count) {
    cr_assert_eq(test_cluster_dictionary_count(test_cluster, "job"), 0);
    cr_assert_eq(key_state(test_cluster, OTHER), state);
    cr_assert_eq(child_at(test_cluster, OTHER)->index_count, 2 + index_count);
}

static struct table_definition with_key(const struct table_definition *old,
                                        const struct adding *adding, struct arena *arena) {
    static const uint16_t value = 1;
    struct slice *id = arena_new(arena, struct slice);
    struct foreign_key_definition *key = arena_new(arena, struct foreign_key_definition);
    struct index_definition *indexes = arena_array(arena, struct index_definition, 3);
    *id = SLICE_LITERAL("id");
    *key = (struct foreign_key_definition){.name = SLICE_LITERAL("key"),
                                           .database = TEST_CLUSTER_DATABASE,
                                           .table = SLICE_LITERAL("p"),
                                           .part_count = 1,
                                           .columns = &value,
                                           .parent_columns = id,
                                           .state = (uint8_t)adding->state};
    indexes[0] = old->indexes[0];
    indexes[1] = indexes[2] = old->indexes[1];
    indexes[2].name = key->name;
    indexes[2].id = 0;
    struct table_definition wanted = *old;
    wanted.foreign_keys = key;
    wanted.foreign_key_count = 1;
    wanted.indexes = indexes;
    wanted.index_count = 2 + adding->index_count;
    return wanted;
}

static void add_key(struct test_cluster_fiber *fiber) {
    struct adding *adding = fiber->argument;
    struct schema *schema = schema_hold(fiber->cluster);
    const struct table_definition wanted =
        with_key(test_cluster_table(fiber->cluster, "t")->definition, adding, &fiber->arena);
    struct ddl_copying proving;
    const struct ddl_change change = {.kind = DDL_ALTER_TABLE,
                                      .database = TEST_CLUSTER_DATABASE,
                                      .name = SLICE_LITERAL("t"),
                                      .definition = &wanted,
                                      .wait_s = fiber->test_cluster->ddl_wait_s,
                                      .based_on = schema_version(schema),
                                      .copying = &proving,
                                      .held = schema};
    enum status status = cluster_ddl(fiber->cluster, &fiber->waiter, &change);
    adding->is_asked = status == STATUS_BUSY;
    if (adding->is_asked) {
        cr_assert_eq(key_state(fiber->test_cluster, OTHER), CONSTRAINT_UNVALIDATED);
        cr_assert_eq(child_at(fiber->test_cluster, OTHER)->indexes[wanted.index_count - 1].state,
                     adding->index_count > 0 ? INDEX_BUILT : INDEX_PUBLIC);
        status = cluster_ddl_copied(fiber->cluster, &fiber->waiter, &proving, adding->proof);
    }
    adding->status = status;
}

static void create_both(struct test_cluster_fiber *fiber) {
    CHECK(test_cluster_create_table(fiber, "p", TEST_CLUSTER_PLAIN) == STATUS_OK);
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_OK);
}

static struct test_cluster *open_both(void) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    test_cluster_call(test_cluster, REQUESTER, create_both, NULL);
    return test_cluster;
}

static void close_both(struct test_cluster *test_cluster) {
    test_cluster_run_fibers(test_cluster, 0);
    test_cluster_close(test_cluster);
}

static struct adding unvalidated(uint16_t index_count) {
    return (struct adding){
        .state = CONSTRAINT_UNVALIDATED, .index_count = index_count, .status = STATUS_BUSY};
}

Test(constraint, is_public_only_after_validation) {
    for (uint16_t index_count = 0; index_count < 2; index_count++) {
        struct test_cluster *test_cluster = open_both();
        struct adding adding = unvalidated(index_count);
        uint64_t from_us = test_cluster->now_us;
        test_cluster_call(test_cluster, REQUESTER, add_key, &adding);
        cr_assert(adding.is_asked && adding.status == STATUS_OK);
        cr_assert_lt(test_cluster->now_us - from_us, 10000, "no step waits for a timer");
        expect_ended(test_cluster, CONSTRAINT_PUBLIC, index_count);
        close_both(test_cluster);
    }
}

Test(constraint, is_dropped_with_its_index_if_validation_fails) {
    for (uint16_t index_count = 0; index_count < 2; index_count++) {
        struct test_cluster *test_cluster = open_both();
        struct adding adding = unvalidated(index_count);
        adding.proof = STATUS_INVALID;
        test_cluster_call(test_cluster, REQUESTER, add_key, &adding);
        cr_assert_eq(adding.status, STATUS_DUPLICATE);
        expect_ended(test_cluster, NO_KEY, 0);
        close_both(test_cluster);
    }
}

/* Checks every dictionary version that a SQL daemon receives. A new foreign key must not be fully
 * in force before its index is built, because enforcing it searches that index (CONSTRAINT-1). */
Test(constraint, without_validation_is_not_public_before_its_index) {
    for (enum constraint_state state = CONSTRAINT_UNUSED; state <= CONSTRAINT_TRUSTED; state++) {
        struct test_cluster *test_cluster = open_both();
        struct adding adding = {.state = state, .index_count = 1, .status = STATUS_BUSY};
        bool was_unused_with_index = false;
        test_cluster_spawn(test_cluster, REQUESTER, add_key, &adding);
        for (uint32_t i = 0; i < 1000 && adding.status == STATUS_BUSY; i++) {
            test_cluster_run_messages(test_cluster, 1);
            const struct table_definition *child = child_at(test_cluster, OTHER);
            uint8_t index_state = child->index_count == 3 ? child->indexes[2].state : UINT8_MAX;
            cr_assert_eq(index_state == INDEX_PUBLIC,
                         key_state(test_cluster, OTHER) == CONSTRAINT_PUBLIC);
            was_unused_with_index |=
                index_state == INDEX_BUILT && key_state(test_cluster, OTHER) == CONSTRAINT_UNUSED;
        }
        cr_assert(!adding.is_asked && adding.status == STATUS_OK);
        cr_assert_eq(was_unused_with_index, state == CONSTRAINT_UNUSED);
        expect_ended(test_cluster, CONSTRAINT_PUBLIC, 1);
        close_both(test_cluster);
    }
}

/* ---- transactions that began before the change ---- */

struct writing {
    const char *table;
    int64_t first_id;
};

/* Writes to all shards, and keeps the transaction open until the fiber is cancelled. Then it
 * commits. */
static void write_and_stay(struct test_cluster_fiber *fiber) {
    const struct writing *writing = fiber->argument;
    struct schema *schema = schema_hold(fiber->cluster);
    const struct table *table = test_cluster_table(fiber->cluster, writing->table);
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    for (int64_t id = writing->first_id; id < writing->first_id + 10; id++)
        cr_assert_eq(test_cluster_insert(fiber, txn, table, id, 1), STATUS_OK);
    schema_release(fiber->cluster, schema);
    while (waiter_wait(&fiber->waiter, WAIT_CLUSTER) == WAIT_WOKEN) continue;
    waiter_clear_cancel(&fiber->waiter);
    cr_assert_eq(test_cluster_commit(txn), STATUS_OK);
}

static struct test_cluster_fiber *begin(struct test_cluster *test_cluster,
                                        void (*run)(struct test_cluster_fiber *), void *argument) {
    struct test_cluster_fiber *fiber = test_cluster_spawn(test_cluster, OTHER, run, argument);
    test_cluster_run_for(test_cluster, 100000);
    return fiber;
}

static void end(struct test_cluster *test_cluster, struct test_cluster_fiber *fiber) {
    waiter_cancel(&fiber->waiter, CANCEL_QUERY);
    test_cluster_run_for(test_cluster, 100000);
}

static struct test_cluster_fiber *request(struct test_cluster *test_cluster,
                                          struct adding *adding) {
    struct test_cluster_fiber *fiber = test_cluster_spawn(test_cluster, REQUESTER, add_key, adding);
    test_cluster_run_for(test_cluster, 100000);
    return fiber;
}

/* The validation waits for the first writer, and for the second, which began while the first was
 * open. It does not wait for the third, and blocks none of them (CONSTRAINT-2, CONSTRAINT-3). */
Test(constraint, is_validated_after_earlier_writers_and_their_overlapping_writers) {
    static const char *const tables[] = {"t", "p"};
    for (uint32_t i = 0; i < 4; i++) {
        struct test_cluster *test_cluster = open_both();
        struct adding adding = unvalidated(0);
        struct writing writings[] = {{tables[i % 2], 0}, {tables[i / 2], 100}, {"t", 200}};
        struct test_cluster_fiber *first = begin(test_cluster, write_and_stay, &writings[0]);
        request(test_cluster, &adding);
        cr_assert_eq(key_state(test_cluster, OTHER), CONSTRAINT_UNVALIDATED);
        struct test_cluster_fiber *second = begin(test_cluster, write_and_stay, &writings[1]);
        cr_assert(!adding.is_asked);
        end(test_cluster, first);
        struct test_cluster_fiber *third = begin(test_cluster, write_and_stay, &writings[2]);
        cr_assert(!adding.is_asked);
        end(test_cluster, second);
        cr_assert_eq(adding.status, STATUS_OK);
        end(test_cluster, third);
        expect_ended(test_cluster, CONSTRAINT_PUBLIC, 0);
        close_both(test_cluster);
    }
}

/* Pins the table t until the fiber is cancelled, like a slow statement. */
static void use_table(struct test_cluster_fiber *fiber) {
    struct schema *schema = schema_hold(fiber->cluster);
    test_cluster_pin(fiber, "t", PIN_DEFINITION);
    while (waiter_wait(&fiber->waiter, WAIT_CLUSTER) == WAIT_WOKEN) continue;
    test_cluster_unpin(fiber);
    schema_release(fiber->cluster, schema);
}

/* The change is killed or times out while it waits for a transaction or a statement, which
 * continues. */
Test(constraint, is_removed_before_its_cancellation_is_reported) {
    for (uint32_t i = 0; i < 8; i++) {
        struct test_cluster *test_cluster = open_both();
        struct adding adding = unvalidated(i % 2);
        struct writing writing = {"p", 0};
        test_cluster->ddl_wait_s = i / 2 % 2;
        struct test_cluster_fiber *slow =
            begin(test_cluster, i < 4 ? write_and_stay : use_table, &writing);
        struct test_cluster_fiber *requester = request(test_cluster, &adding);
        cr_assert_eq(adding.status, STATUS_BUSY);
        if (test_cluster->ddl_wait_s == 0) waiter_cancel(&requester->waiter, CANCEL_QUERY);
        for (uint32_t n = 0; n < 100000 && adding.status == STATUS_BUSY; n++)
            test_cluster_run_messages(test_cluster, 1);
        cr_assert_eq(adding.status,
                     test_cluster->ddl_wait_s == 0 ? STATUS_CANCELLED : STATUS_TIMEOUT,
                     "%s in case %u", status_name(adding.status), i);
        cr_assert_eq(key_state(test_cluster, REQUESTER), NO_KEY);
        end(test_cluster, slow);
        expect_ended(test_cluster, NO_KEY, 0);
        close_both(test_cluster);
    }
}

static void truncate_parent(struct test_cluster_fiber *fiber) {
    struct schema *schema = schema_hold(fiber->cluster);
    const struct ddl_change change = {.kind = DDL_TRUNCATE_TABLE,
                                      .database = TEST_CLUSTER_DATABASE,
                                      .name = SLICE_LITERAL("p"),
                                      .based_on = schema_version(schema),
                                      .held = schema};
    *(enum status *)fiber->argument = cluster_ddl(fiber->cluster, &fiber->waiter, &change);
}

Test(constraint, is_seen_by_a_concurrent_truncate_of_its_parent) {
    struct test_cluster *test_cluster = open_both();
    struct adding adding = unvalidated(1);
    struct writing writing = {"t", 0};
    enum status truncated = STATUS_BUSY;
    struct test_cluster_fiber *slow = begin(test_cluster, write_and_stay, &writing);
    request(test_cluster, &adding);
    cr_assert_eq(key_state(test_cluster, OTHER), NO_KEY);
    begin(test_cluster, truncate_parent, &truncated);
    end(test_cluster, slow);
    cr_assert_eq(adding.status, STATUS_OK);
    cr_assert_eq(truncated, STATUS_OLD_SCHEMA);
    close_both(test_cluster);
}

/* ---- crashes ---- */

#define MESSAGES_MAX 100 /* This exceeds the number of messages that the change needs. */

Test(constraint, survives_a_controller_crash_at_any_message) {
    for (uint64_t messages = 1; messages < MESSAGES_MAX; messages += 3) {
        struct test_cluster *test_cluster = open_both();
        struct adding adding = unvalidated(1);
        adding.proof = messages % 2 == 0 ? STATUS_OK : STATUS_INVALID;
        test_cluster_spawn(test_cluster, REQUESTER, add_key, &adding);
        test_cluster_run_messages(test_cluster, messages);
        test_cluster_kill(test_cluster, NODE_META_FIRST);
        test_cluster_run_for(test_cluster, 300000);
        test_cluster_start(test_cluster, NODE_META_FIRST);
        test_cluster_run_fibers(test_cluster, 60000000);
        test_cluster_run_for(test_cluster, 1000000);
        bool is_made = adding.proof == STATUS_OK;
        cr_assert(adding.is_asked);
        cr_assert_eq(adding.status == STATUS_OK, is_made, "after %d", (int)messages);
        expect_ended(test_cluster, is_made ? CONSTRAINT_PUBLIC : NO_KEY, is_made);
        close_both(test_cluster);
    }
}

Test(constraint, is_completed_after_a_long_outage_of_the_controller) {
    struct test_cluster *test_cluster = open_both();
    struct adding adding = unvalidated(1);
    struct writing writing = {"p", 0};
    struct test_cluster_fiber *slow = begin(test_cluster, write_and_stay, &writing);
    request(test_cluster, &adding);
    test_cluster_kill(test_cluster, NODE_META_FIRST);
    end(test_cluster, slow);
    test_cluster_run_for(test_cluster, 60000000);
    cr_assert_eq(adding.status, STATUS_BUSY);
    test_cluster_start(test_cluster, NODE_META_FIRST);
    test_cluster_run_fibers(test_cluster, 10000000);
    cr_assert_eq(adding.status, STATUS_OK);
    expect_ended(test_cluster, CONSTRAINT_PUBLIC, 1);
    close_both(test_cluster);
}

Test(constraint, is_validated_or_removed_if_its_requester_dies) {
    uint32_t made_count = 0, gone_count = 0;
    for (uint64_t messages = 1; messages < MESSAGES_MAX; messages += 3) {
        struct test_cluster *test_cluster = open_both();
        struct adding adding = unvalidated(1);
        test_cluster_spawn(test_cluster, REQUESTER, add_key, &adding);
        test_cluster_run_messages(test_cluster, messages);
        test_cluster_abandon_fibers(test_cluster);
        test_cluster_kill(test_cluster, REQUESTER);
        test_cluster_run_for(test_cluster, 3000000);
        bool is_made = key_state(test_cluster, OTHER) != NO_KEY;
        cr_assert(adding.is_asked || !is_made);
        expect_ended(test_cluster, is_made ? CONSTRAINT_PUBLIC : NO_KEY, is_made);
        made_count += is_made;
        gone_count += !is_made;
        close_both(test_cluster);
    }
    cr_assert(made_count > 0 && gone_count > 0);
}

/* ---- a SQL daemon that is declared dead but keeps running (V5) ---- */

static bool is_between_meta_and_other(struct test_cluster *test_cluster,
                                      const struct message *message) {
    (void)test_cluster;
    uint16_t from = message->header.from_node, to = message->header.to_node;
    return (from == OTHER && to == NODE_META_FIRST) || (from == NODE_META_FIRST && to == OTHER);
}

static bool keeps_the_death_secret(struct test_cluster *test_cluster,
                                   const struct message *message) {
    bool is_news = message->header.kind == MESSAGE_CONFIGURATION &&
                   message->header.to_node == NODE_STORAGE_FIRST;
    return is_news || is_between_meta_and_other(test_cluster, message);
}

/* Plans an insert, and executes the old plan after the fiber is cancelled. */
static void insert_later(struct test_cluster_fiber *fiber) {
    struct schema *schema = schema_hold(fiber->cluster);
    test_cluster_pin(fiber, "t", PIN_DEFINITION);
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    struct txn *txn = test_cluster_begin(fiber, TXN_EXPLICIT);
    while (waiter_wait(&fiber->waiter, WAIT_CLUSTER) == WAIT_WOKEN) continue;
    waiter_clear_cancel(&fiber->waiter);
    enum status inserted = test_cluster_insert(fiber, txn, table, 1, 1),
                committed = test_cluster_commit(txn);
    *(enum status *)fiber->argument = inserted != STATUS_OK ? inserted : committed;
    test_cluster_unpin(fiber);
    schema_release(fiber->cluster, schema);
}

static void add_key_unobserved(struct test_cluster_fiber *fiber) {
    struct adding *adding = fiber->argument;
    const struct table_definition wanted =
        with_key(test_cluster_table(fiber->cluster, "t")->definition, adding, &fiber->arena);
    struct ddl_copying proving;
    const struct ddl_change change = {.kind = DDL_ALTER_TABLE,
                                      .database = TEST_CLUSTER_DATABASE,
                                      .name = SLICE_LITERAL("t"),
                                      .definition = &wanted,
                                      .copying = &proving};
    adding->is_asked = cluster_ddl(fiber->cluster, &fiber->waiter, &change) == STATUS_BUSY;
    adding->status = cluster_ddl_copied(fiber->cluster, &fiber->waiter, &proving, STATUS_OK);
}

Test(constraint, is_validated_after_all_shards_fence_a_dead_daemon) {
    for (uint32_t rejoins = 0; rejoins < 2; rejoins++) {
        struct test_cluster *test_cluster = open_both();
        struct adding adding = unvalidated(0);
        enum status inserted = STATUS_BUSY;
        struct test_cluster_fiber *paused = begin(test_cluster, insert_later, &inserted);
        uint32_t incarnation = cluster_incarnation(paused->cluster);
        test_cluster->drops = keeps_the_death_secret;
        test_cluster_spawn(test_cluster, REQUESTER, add_key_unobserved, &adding);
        test_cluster_run_for(test_cluster, 10000000);
        cr_assert(cluster_incarnation_is_over(test_cluster_node(test_cluster, REQUESTER)->cluster,
                                              incarnation));
        cr_assert_not(adding.is_asked);

        test_cluster->drops = rejoins ? NULL : is_between_meta_and_other;
        test_cluster_reconnect(test_cluster, NODE_META_FIRST, NODE_STORAGE_FIRST);
        test_cluster_reconnect(test_cluster, NODE_META_FIRST, OTHER);
        test_cluster_run_for(test_cluster, 3000000);
        cr_assert_eq(cluster_incarnation(paused->cluster) != incarnation, rejoins);
        end(test_cluster, paused);
        cr_assert_eq(inserted, STATUS_ABORTED);
        cr_assert(adding.is_asked && adding.status == STATUS_OK);
        close_both(test_cluster);
    }
}
