/* Facts of how SQL daemons come by the dictionary when pushes are lost or late. */
#include <criterion/criterion.h>

#include "tests/cluster/realm_tables.h"

static const struct realm_options wide = {
    .storage_nodes = 2, .replicas = 1, .shards_per_node = 1, .sql_nodes = 2};

static void create_database(struct realm_fiber *fiber) {
    const char *name = fiber->argument;
    struct ddl_change change = {.kind = DDL_CREATE_DATABASE, .database = slice_of_text(name)};
    CHECK(cluster_ddl(fiber->cluster, &fiber->waiter, &change) == STATUS_OK);
}

/* The first push to the second daemon. */
static bool lose_a_push(struct realm *realm, const struct message *message) {
    bool *is_lost = realm->drops_argument;
    if (*is_lost || message->header.kind != MESSAGE_DICTIONARY) return false;
    *is_lost = message->header.to_node == NODE_SQL_FIRST + 1;
    return *is_lost;
}

/* Simulator seed 3084: it said its old version after each push that followed, which meta took for a
 * late report. */
Test(dictionary, a_daemon_that_missed_a_push_gets_the_whole_dictionary) {
    struct realm *realm = realm_open(&wide);
    bool is_lost = false;
    realm->drops_argument = &is_lost;
    realm->drops = lose_a_push;
    realm_spawn(realm, NODE_SQL_FIRST, create_database, (void *)(uintptr_t) "one");
    realm_spawn(realm, NODE_SQL_FIRST, create_database, (void *)(uintptr_t) "two");
    realm_run_fibers(realm, 2000000);
    cr_assert(is_lost);
    struct cluster *cluster = realm_node(realm, NODE_SQL_FIRST + 1)->cluster;
    struct schema *schema = schema_hold(cluster);
    cr_assert(schema_has_database(schema, SLICE_LITERAL("one")));
    cr_assert(schema_has_database(schema, SLICE_LITERAL("two")));
    schema_release(cluster, schema);
    realm_close(realm);
}

struct late {
    const struct message *messages[16];
    uint32_t count;
    struct arena arena;
};

/* All that meta says to the second SQL daemon, but for changes of the dictionary. */
static bool make_late(struct realm *realm, const struct message *message) {
    struct late *late = realm->drops_argument;
    const struct message_header *header = &message->header;
    if (header->from_node != NODE_META_FIRST || header->to_node != NODE_SQL_FIRST + 1) return false;
    if (header->kind == MESSAGE_DICTIONARY && message->dictionary.from_version != 0) return false;
    CHECK(late->count < ARRAY_COUNT(late->messages));
    late->messages[late->count++] = message_copy(&late->arena, message);
    return true;
}

/* Simulator seed 8553: it could not ask for the whole yet, and then took the older one for all. */
Test(dictionary, a_push_that_overtakes_the_registration_is_made_up_for) {
    struct realm *realm = realm_open(&wide);
    struct realm_node *second = realm_node(realm, NODE_SQL_FIRST + 1);
    struct late late = {0};
    arena_open(&late.arena, &realm->chunks.source, 0);
    realm_kill(realm, second->node);
    realm->drops_argument = &late;
    realm->drops = make_late;
    realm_start(realm, second->node);
    realm_run_for(realm, 5000);
    realm_spawn(realm, NODE_SQL_FIRST, create_database, (void *)(uintptr_t) "one");
    realm_run_for(realm, 5000);
    realm->drops = NULL;
    for (uint32_t i = 0; i < late.count; i++) {
        const struct event event = {
            .now_us = realm->now_us, .kind = EVENT_MESSAGE, .message = late.messages[i]};
        cluster_step(second->cluster, &event, &second->effects);
    }
    realm_run_fibers(realm, 3000000);
    arena_close(&late.arena);
    realm_close(realm);
}
