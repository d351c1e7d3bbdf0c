/* test_jobs.c: schema changes that run side by side, and the ones that must not. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "cluster/dictionary.h"
#include "cluster/dictionary/ddl.h"
#include "cluster/table.h"
#include "meta/core/context.h"
#include "tests/unit/cluster/fixture_tables.h"

#define REQUESTER NODE_SQL_FIRST
#define OTHER     (NODE_SQL_FIRST + 1)
#define WAITS     STATUS_BUSY /* The status of a request that has no reply yet. */

static const struct test_cluster_options options = {
    .storage_nodes = 2, .replicas = 1, .shards_per_node = 1, .sql_nodes = 2};

/* A DDL request on the table `name`. CREATE copies the definition of the table "model". */
struct request {
    enum ddl_kind kind;
    const char *name;
    const char *parent;     /* CREATE adds a foreign key to this table. */
    const char *constraint; /* The name of that foreign key. */
    const char *new_name;
    struct ddl_change change; /* Further fields of the request. */
    enum status status;
};

static void add_foreign_key(struct table_definition *definition, const struct request *request,
                            struct arena *arena) {
    static const uint16_t value_column = 1;
    struct slice *id = arena_new(arena, struct slice);
    struct foreign_key_definition *key = arena_new(arena, struct foreign_key_definition);
    *id = SLICE_LITERAL("id");
    *key = (struct foreign_key_definition){
        .name = slice_of_text(request->constraint != NULL ? request->constraint : request->name),
        .database = TEST_CLUSTER_DATABASE,
        .table = slice_of_text(request->parent),
        .part_count = 1,
        .columns = &value_column,
        .parent_columns = id};
    definition->foreign_keys = key;
    definition->foreign_key_count = 1;
}

static void send_request(struct test_cluster_fiber *fiber) {
    struct request *request = fiber->argument;
    if (request->kind == DDL_ALTER_TABLE) {
        request->status = test_cluster_add_index(fiber, request->name, "more", TEST_CLUSTER_UNIQUE);
        return;
    }
    struct ddl_change change = request->change;
    struct table_definition definition = *test_cluster_table(fiber->cluster, "model")->definition;
    struct ddl_rename rename = {TEST_CLUSTER_DATABASE, slice_of_text(request->name),
                                TEST_CLUSTER_DATABASE, SLICE_EMPTY};
    change.kind = request->kind;
    change.database = TEST_CLUSTER_DATABASE;
    change.name = definition.name = rename.name;
    if (request->kind != DDL_PUT_OBJECT)
        change.based_on = schema_version(schema_current(fiber->cluster));
    if (request->parent != NULL) add_foreign_key(&definition, request, &fiber->arena);
    if (request->kind == DDL_CREATE_TABLE) change.definition = &definition;
    if (request->kind == DDL_RENAME_TABLE) {
        rename.new_name = slice_of_text(request->new_name);
        change.renames = &rename;
        change.rename_count = 1;
    }
    request->status = cluster_ddl(fiber->cluster, &fiber->waiter, &change);
}

/* Sends the request, and returns its status after some time. */
static enum status start(struct test_cluster *test_cluster, struct request *request) {
    request->status = WAITS;
    test_cluster_spawn(test_cluster, REQUESTER, send_request, request);
    test_cluster_run_for(test_cluster, 300000);
    return request->status;
}

static void create_tables(struct test_cluster_fiber *fiber) {
    static const char *const names[] = {"model", "t", "u", "p"};
    test_cluster_end_history(fiber);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        CHECK(test_cluster_create_table(fiber, names[i], TEST_CLUSTER_PLAIN) == STATUS_OK);
}

static struct test_cluster *open_tables(void) {
    struct test_cluster *test_cluster = test_cluster_open(&options);
    test_cluster_call(test_cluster, REQUESTER, create_tables, NULL);
    return test_cluster;
}

static void close_tables(struct test_cluster *test_cluster) {
    test_cluster_run_fibers(test_cluster, 1000000);
    test_cluster_close(test_cluster);
}

/* A statement that uses a table until its fiber is cancelled. */
struct statement {
    const char *table;
    enum pin_kind kind;
    struct test_cluster_fiber *fiber;
};

static void run_statement(struct test_cluster_fiber *fiber) {
    const struct statement *statement = fiber->argument;
    struct schema *schema = schema_hold(fiber->cluster);
    test_cluster_pin(fiber, statement->table, statement->kind);
    while (waiter_wait(&fiber->waiter, WAIT_CLUSTER) == WAIT_WOKEN) continue;
    test_cluster_unpin(fiber);
    schema_release(fiber->cluster, schema);
}

static void statement_begin(struct test_cluster *test_cluster, struct statement *statement) {
    statement->fiber = test_cluster_spawn(test_cluster, OTHER, run_statement, statement);
    test_cluster_run_for(test_cluster, 1000);
}

static void statement_end(struct test_cluster *test_cluster, struct statement *statement) {
    waiter_cancel(&statement->fiber->waiter, CANCEL_QUERY);
    test_cluster_run_for(test_cluster, 1000000);
}

static const struct meta_dictionary *dictionary_of(struct test_cluster *test_cluster) {
    return &test_cluster_node(test_cluster, NODE_META_FIRST)->controller->state.dictionary;
}

/* ---- waiting for statements ---- */

Test(jobs, a_statement_delays_only_the_change_of_its_own_table) {
    struct test_cluster *test_cluster = open_tables();
    struct statement slow = {"t", PIN_DEFINITION, NULL};
    struct request waiting = {.kind = DDL_ALTER_TABLE, .name = "t"};
    struct request others[] = {{.kind = DDL_ALTER_TABLE, .name = "u"},
                               {.kind = DDL_CREATE_TABLE, .name = "c", .parent = "p"},
                               {.kind = DDL_TRUNCATE_TABLE, .name = "c"},
                               {.kind = DDL_RENAME_TABLE, .name = "u", .new_name = "v"},
                               {.kind = DDL_DROP_TABLE, .name = "v"}};
    statement_begin(test_cluster, &slow);
    cr_assert_eq(start(test_cluster, &waiting), WAITS);
    for (size_t i = 0; i < ARRAY_COUNT(others); i++)
        cr_assert_eq(start(test_cluster, &others[i]), STATUS_OK, "request %zu", i);
    cr_assert_eq(dictionary_of(test_cluster)->drops.count, 0);
    cr_assert_eq(waiting.status, WAITS);
    statement_end(test_cluster, &slow);
    cr_assert_eq(waiting.status, STATUS_OK);
    close_tables(test_cluster);
}

Test(jobs, a_dropped_table_keeps_its_rows_for_a_statement_that_uses_it) {
    struct test_cluster *test_cluster = open_tables();
    struct statement slow = {"t", PIN_DEFINITION, NULL};
    struct request drop = {.kind = DDL_DROP_TABLE, .name = "t"};
    statement_begin(test_cluster, &slow);
    cr_assert_eq(start(test_cluster, &drop), STATUS_OK);
    cr_assert_eq(dictionary_of(test_cluster)->drops.count, 1);
    statement_end(test_cluster, &slow);
    cr_assert_eq(dictionary_of(test_cluster)->drops.count, 0);
    close_tables(test_cluster);
}

Test(jobs, a_new_child_waits_for_statements_that_delete_parents_but_not_for_readers) {
    for (enum pin_kind kind = PIN_DEFINITION; kind < PIN_KIND_COUNT; kind++) {
        struct test_cluster *test_cluster = open_tables();
        struct statement slow = {"p", kind, NULL};
        struct request child = {.kind = DDL_CREATE_TABLE, .name = "c", .parent = "p"};
        statement_begin(test_cluster, &slow);
        cr_assert_eq(start(test_cluster, &child), kind == PIN_CHILD_KEYS ? WAITS : STATUS_OK);
        statement_end(test_cluster, &slow);
        cr_assert_eq(child.status, STATUS_OK);
        close_tables(test_cluster);
    }
}

static void pin_late(struct test_cluster_fiber *fiber) {
    struct schema *schema = schema_hold(fiber->cluster);
    const struct table *t = test_cluster_table(fiber->cluster, "t");
    const struct table *u = test_cluster_table(fiber->cluster, "u");
    struct schema_pins pins = {.arena = &fiber->arena};
    cr_assert_eq(test_cluster_add_index(fiber, "t", "more", TEST_CLUSTER_PLAIN), STATUS_OK);
    cr_assert_not(schema_pin(fiber->cluster, &pins, t, PIN_DEFINITION));
    cr_assert(schema_pin(fiber->cluster, &pins, u, PIN_CHILD_KEYS));
    schema_unpin(fiber->cluster, &pins, 0);
    schema_release(fiber->cluster, schema);
}

Test(jobs, an_outdated_definition_gets_no_new_pin) {
    struct test_cluster *test_cluster = open_tables();
    test_cluster_call(test_cluster, REQUESTER, pin_late, NULL);
    close_tables(test_cluster);
}

/* ---- conflicts ---- */

/* Each request meets the unfinished job that creates the table c, whose parent is p. */
Test(jobs, a_request_that_overlaps_a_job_waits_for_it) {
    const struct {
        struct request request;
        enum status status;
    } cases[] = {
        {{.kind = DDL_CREATE_TABLE, .name = "c"}, STATUS_OLD_SCHEMA},
        {{.kind = DDL_RENAME_TABLE, .name = "t", .new_name = "c"}, STATUS_DUPLICATE},
        {{.kind = DDL_RENAME_TABLE, .name = "p", .new_name = "q"}, STATUS_OK},
        {{.kind = DDL_DROP_TABLE, .name = "c"}, STATUS_OK},
        {{.kind = DDL_DROP_TABLE, .name = "p"}, STATUS_OLD_SCHEMA},
        {{.kind = DDL_ALTER_TABLE, .name = "p"}, STATUS_OLD_SCHEMA},
        {{.kind = DDL_DROP_DATABASE, .name = ""}, STATUS_OK},
        {{.kind = DDL_ADD_OBJECT, .name = "view/c", .change.object = SLICE_LITERAL("a view")},
         STATUS_OLD_SCHEMA},
        {{.kind = DDL_CREATE_TABLE, .name = "d", .parent = "u", .constraint = "C"},
         STATUS_OLD_SCHEMA},
        {{.kind = DDL_PUT_OBJECT,
          .name = "lock",
          .change = {.object = SLICE_LITERAL("a lock"),
                     .locked_names = SLICE_LITERAL("\004test\001c")}},
         STATUS_OK},
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct test_cluster *test_cluster = open_tables();
        struct statement slow = {"p", PIN_CHILD_KEYS, NULL};
        struct request child = {.kind = DDL_CREATE_TABLE, .name = "c", .parent = "p"};
        struct request request = cases[i].request;
        statement_begin(test_cluster, &slow);
        cr_assert_eq(start(test_cluster, &child), WAITS);
        cr_assert_eq(start(test_cluster, &request), WAITS, "case %zu", i);
        statement_end(test_cluster, &slow);
        cr_assert_eq(child.status, STATUS_OK);
        cr_expect_eq(request.status, cases[i].status, "%s in case %zu", status_name(request.status),
                     i);
        close_tables(test_cluster);
    }
}

Test(jobs, a_child_is_checked_again_if_its_parent_was_dropped_meanwhile) {
    struct test_cluster *test_cluster = open_tables();
    struct statement slow = {"p", PIN_DEFINITION, NULL};
    struct request alter = {.kind = DDL_ALTER_TABLE, .name = "p"};
    struct request drop = {.kind = DDL_DROP_TABLE, .name = "p"};
    struct request child = {.kind = DDL_CREATE_TABLE, .name = "c", .parent = "p"};
    statement_begin(test_cluster, &slow);
    cr_assert_eq(start(test_cluster, &alter), WAITS);
    cr_assert_eq(start(test_cluster, &drop), WAITS);
    cr_assert_eq(start(test_cluster, &child), WAITS);
    statement_end(test_cluster, &slow);
    cr_assert_eq(drop.status, STATUS_OK);
    cr_assert_eq(child.status, STATUS_OLD_SCHEMA);
    close_tables(test_cluster);
}

Test(jobs, a_waiting_drop_of_a_database_keeps_new_jobs_out_of_it) {
    struct test_cluster *test_cluster = open_tables();
    struct statement slow = {"t", PIN_DEFINITION, NULL};
    struct request alter = {.kind = DDL_ALTER_TABLE, .name = "t"};
    struct request drop = {.kind = DDL_DROP_DATABASE, .name = ""};
    struct request create = {.kind = DDL_CREATE_TABLE, .name = "c"};
    statement_begin(test_cluster, &slow);
    cr_assert_eq(start(test_cluster, &alter), WAITS);
    cr_assert_eq(start(test_cluster, &drop), WAITS);
    cr_assert_eq(start(test_cluster, &create), WAITS);
    statement_end(test_cluster, &slow);
    cr_assert_eq(drop.status, STATUS_OK);
    cr_assert_eq(create.status, STATUS_NOT_FOUND);
    close_tables(test_cluster);
}

Test(jobs, a_requester_gives_up_its_lock_and_waits_without_it) {
    struct test_cluster *test_cluster = open_tables();
    struct statement slow = {"t", PIN_DEFINITION, NULL};
    struct request alter = {.kind = DDL_ALTER_TABLE, .name = "t"};
    struct request locked = {.kind = DDL_DROP_TABLE, .name = "t", .change.holds_lock = 1};
    struct request other = {.kind = DDL_DROP_TABLE, .name = "u", .change.holds_lock = 1};
    struct request waiting = {.kind = DDL_DROP_TABLE, .name = "t", .change.only_waits = 1};
    statement_begin(test_cluster, &slow);
    cr_assert_eq(start(test_cluster, &alter), WAITS);
    cr_assert_eq(start(test_cluster, &locked), STATUS_LOCK_NOWAIT);
    cr_assert_eq(start(test_cluster, &other), STATUS_OK);
    cr_assert_eq(start(test_cluster, &waiting), WAITS);
    statement_end(test_cluster, &slow);
    cr_assert_eq(waiting.status, STATUS_OLD_SCHEMA);
    cr_assert_not_null(
        dictionary_table(dictionary_of(test_cluster), TEST_CLUSTER_DATABASE, SLICE_LITERAL("t")));
    close_tables(test_cluster);
}

/* ---- limits and restarts ---- */

static struct request child_of(const char *owner, char name[8], uint32_t number) {
    snprintf(name, 8, "c%u", number % 1000);
    return (struct request){.kind = DDL_CREATE_TABLE,
                            .name = name,
                            .parent = "p",
                            .change.quota = {slice_of_text(owner), UINT64_MAX, UINT64_MAX}};
}

Test(jobs, one_account_gets_half_of_the_slots_and_all_jobs_survive_a_restart) {
    struct test_cluster *test_cluster = open_tables();
    struct statement slow = {"p", PIN_CHILD_KEYS, NULL};
    struct request children[META_JOBS_MAX / 2 + 4];
    char names[ARRAY_COUNT(children)][8];
    struct request other = {.kind = DDL_CREATE_TABLE, .name = "other"};
    statement_begin(test_cluster, &slow);
    for (uint32_t i = 0; i < ARRAY_COUNT(children); i++) {
        children[i] = child_of("ann", names[i], i);
        cr_assert_eq(start(test_cluster, &children[i]), WAITS);
    }
    cr_assert_eq(dictionary_of(test_cluster)->job_count, META_JOBS_MAX / 2);
    cr_assert_eq(start(test_cluster, &other), STATUS_OK);
    test_cluster_kill(test_cluster, NODE_META_FIRST);
    test_cluster_start(test_cluster, NODE_META_FIRST);
    test_cluster_run_for(test_cluster, 1000000);
    cr_assert_eq(dictionary_of(test_cluster)->job_count, META_JOBS_MAX / 2);
    statement_end(test_cluster, &slow);
    for (uint32_t i = 0; i < META_JOBS_MAX / 2; i++) cr_assert_eq(children[i].status, STATUS_OK);
    cr_assert_eq(dictionary_of(test_cluster)->job_count, 0);
    close_tables(test_cluster);
}

static bool drops_schema(struct test_cluster *test_cluster, const struct message *message) {
    (void)test_cluster;
    return message->header.kind == MESSAGE_SCHEMA;
}

/* The quota has room for one table, which is not in the dictionary while the shards are silent. */
Test(jobs, an_unpublished_table_counts_against_the_quota) {
    struct test_cluster *test_cluster = open_tables();
    const struct ddl_quota quota = {SLICE_LITERAL("ann"), 1000, UINT64_MAX};
    struct request first = {.kind = DDL_CREATE_TABLE, .name = "a", .change.quota = quota};
    struct request second = {.kind = DDL_CREATE_TABLE, .name = "b", .change.quota = quota};
    struct request drop = {.kind = DDL_DROP_TABLE, .name = "a"};
    test_cluster->drops = drops_schema;
    cr_assert_eq(start(test_cluster, &first), WAITS);
    cr_assert_eq(start(test_cluster, &second), STATUS_DENIED);
    test_cluster->drops = NULL;
    test_cluster_run_fibers(test_cluster, 10000000);
    cr_assert_eq(first.status, STATUS_OK);
    cr_assert_eq(start(test_cluster, &drop), STATUS_OK);
    cr_assert_eq(start(test_cluster, &second), STATUS_OK);
    close_tables(test_cluster);
}

static bool drops_reply(struct test_cluster *test_cluster, const struct message *message) {
    (void)test_cluster;
    return message->header.kind == MESSAGE_DDL_DONE && message->header.to_node == REQUESTER;
}

static void change_often(struct test_cluster_fiber *fiber) {
    const struct ddl_change change = {.kind = DDL_PUT_OBJECT,
                                      .database = TEST_CLUSTER_DATABASE,
                                      .name = SLICE_LITERAL("view/v"),
                                      .object = SLICE_LITERAL("a view")};
    for (uint32_t i = 0; i < 500; i++)
        CHECK(cluster_ddl(fiber->cluster, &fiber->waiter, &change) == STATUS_OK);
}

Test(jobs, a_lost_reply_is_repeated_after_many_other_changes) {
    struct test_cluster *test_cluster = open_tables();
    struct request create = {.kind = DDL_CREATE_TABLE, .name = "c"};
    test_cluster->drops = drops_reply;
    cr_assert_eq(start(test_cluster, &create), WAITS);
    const struct test_cluster_fiber *busy =
        test_cluster_spawn(test_cluster, OTHER, change_often, NULL);
    while (!busy->is_done) test_cluster_run_for(test_cluster, 100000);
    test_cluster->drops = NULL;
    test_cluster_reconnect(test_cluster, NODE_META_FIRST, REQUESTER);
    test_cluster_run_fibers(test_cluster, 10000000);
    cr_assert_eq(create.status, STATUS_OK);
    close_tables(test_cluster);
}

/* Loses the first DDL request, and keeps a copy of it in `drops_argument`. */
static bool delays_request(struct test_cluster *test_cluster, const struct message *message) {
    if (message->header.kind != MESSAGE_DDL) return false;
    struct message *late = test_cluster->drops_argument;
    *late = (struct message){.header = message->header};
    late->ddl = (struct ddl){.ddl_kind = DDL_DROP_TABLE,
                             .nonce = message->ddl.nonce,
                             .database = TEST_CLUSTER_DATABASE,
                             .name = SLICE_LITERAL("t")};
    test_cluster->drops = NULL;
    return true;
}

Test(jobs, a_request_that_arrives_after_its_cancellation_changes_nothing) {
    struct test_cluster *test_cluster = open_tables();
    struct request drop = {.kind = DDL_DROP_TABLE, .name = "t"};
    struct message late;
    test_cluster->drops = delays_request;
    test_cluster->drops_argument = &late;
    struct test_cluster_fiber *fiber =
        test_cluster_spawn(test_cluster, REQUESTER, send_request, &drop);
    test_cluster_run_for(test_cluster, 1000);
    waiter_cancel(&fiber->waiter, CANCEL_QUERY);
    test_cluster_run_fibers(test_cluster, 1000000);
    cr_assert_eq(drop.status, STATUS_CANCELLED);
    test_cluster_post(test_cluster, &late);
    test_cluster_run_for(test_cluster, 1000000);
    cr_assert_eq(start(test_cluster, &drop), STATUS_OK);
    close_tables(test_cluster);
}
