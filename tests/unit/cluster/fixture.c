/* fixture.c: the deterministic driver of the test cluster, with its network, clock and fibers. */
#include "tests/unit/cluster/fixture.h"

#include <stdio.h>

#include "cluster/cluster.h"
#include "row/table/dictionary_table.h"
#include "storage/inspect.h"
#include "tests/unit/base/row_memory.h"
#include "tests/unit/storage/untimed_store.h"

struct test_cluster_node *test_cluster_node(struct test_cluster *test_cluster, uint16_t node) {
    for (uint32_t i = 0; i < test_cluster->node_count; i++)
        if (test_cluster->nodes[i].node == node) return &test_cluster->nodes[i];
    return NULL;
}

/* ---- messages ---- */

void test_cluster_post(struct test_cluster *test_cluster, const struct message *message) {
    const struct test_cluster_node *from =
        test_cluster_node(test_cluster, message->header.from_node);
    const struct test_cluster_node *to = test_cluster_node(test_cluster, message->header.to_node);
    if (from == NULL || to == NULL || !from->is_up || !to->is_up) return;
    if (test_cluster->drops != NULL && test_cluster->drops(test_cluster, message)) return;
    size_t size = message_size(message);
    struct test_cluster_message *posted = malloc(sizeof *posted + size);
    *posted = (struct test_cluster_message){.from = from->node,
                                            .to = to->node,
                                            .from_generation = from->generation,
                                            .to_generation = to->generation,
                                            .size = size};
    struct writer writer = writer_of(posted->frame, size);
    message_encode(&writer, message);
    CHECK(!writer.failed);
    *test_cluster->last = posted;
    test_cluster->last = &posted->next;
}

static void node_carry_out(struct test_cluster *test_cluster, struct test_cluster_node *node) {
    struct effects *effects = &node->effects;
    for (uint32_t i = 0; i < effects->count; i++) {
        if (effects->list[i].kind == EFFECT_SEND)
            test_cluster_post(test_cluster, effects->list[i].message);
        if (effects->list[i].kind == EFFECT_STOP) node->stopped = effects->list[i].stop_reason;
    }
    if (node->kind == TEST_CLUSTER_META) fake_store_take(&test_cluster->store, effects);
    if (node->kind == TEST_CLUSTER_STORE) fake_disk_take(node->disk, effects);
    node->deadline_us = MIN(node->deadline_us, effects->deadline_us);
    effects_clear(effects);
    arena_reset(&node->arena);
}

static void node_step(struct test_cluster *test_cluster, struct test_cluster_node *node,
                      struct event *event) {
    event->now_us = test_cluster->now_us;
    event->wall_offset_us = INT64_C(1700000000000000);
    event->busy_percent = node->busy_percent;
    if (!node->is_up || node->stopped != NULL) return;
    node->deadline_us = UINT64_MAX;
    switch (node->kind) {
    case TEST_CLUSTER_META: controller_step(node->controller, event, &node->effects); break;
    case TEST_CLUSTER_STORE: untimed_store_step(node->store, event, &node->effects); break;
    case TEST_CLUSTER_SQL: cluster_step(node->cluster, event, &node->effects); break;
    }
    node_carry_out(test_cluster, node);
}

static void node_step_message(struct test_cluster *test_cluster, struct test_cluster_node *node,
                              const struct message *message) {
    struct event event = {.kind = EVENT_MESSAGE, .message = message};
    node_step(test_cluster, node, &event);
}

static void node_tell_peer(struct test_cluster *test_cluster, struct test_cluster_node *node,
                           uint16_t other, enum peer_state state) {
    struct message message = {.header = {.kind = MESSAGE_PEER,
                                         .wire_version = WIRE_VERSION,
                                         .from_node = other,
                                         .to_node = node->node}};
    message.peer =
        (struct peer){other, test_cluster_node(test_cluster, other)->incarnation, (uint8_t)state};
    node_step_message(test_cluster, node, &message);
}

/* Prints a message to stderr. It is called if TEST_CLUSTER_TRACE is set in the environment. */
static void message_trace(struct test_cluster *test_cluster, const struct message *message) {
    struct arena arena;
    arena_open(&arena, &test_cluster->chunks.source, 0);
    struct buffer line = buffer_of(&arena);
    message_print(&line, message);
    fprintf(stderr, "%8.3f %.*s\n", (double)test_cluster->now_us / 1000, (int)line.size,
            (const char *)line.data);
    arena_close(&arena);
}

static bool test_cluster_deliver(struct test_cluster *test_cluster) {
    struct test_cluster_message *posted = test_cluster->first;
    if (posted == NULL) return false;
    test_cluster->first = posted->next;
    if (test_cluster->first == NULL) test_cluster->last = &test_cluster->first;
    struct test_cluster_node *to = test_cluster_node(test_cluster, posted->to),
                             *from = test_cluster_node(test_cluster, posted->from);
    if (to->is_up && to->generation == posted->to_generation &&
        from->generation == posted->from_generation) {
        struct message message;
        enum status status = message_decode(slice_of(posted->frame, posted->size), &message);
        CHECK(status == STATUS_OK);
        test_cluster->message_count++;
        if (getenv("TEST_CLUSTER_TRACE") != NULL) message_trace(test_cluster, &message);
        if (message.header.kind == MESSAGE_REGISTERED && message.registered.status == STATUS_OK)
            to->incarnation = message.registered.incarnation;
        node_step_message(test_cluster, to, &message);
    }
    free(posted);
    return true;
}

/* ---- nodes ---- */

static void node_open(struct test_cluster *test_cluster, struct test_cluster_node *node) {
    const struct test_cluster_options *options = &test_cluster->options;
    char name[32];
    snprintf(name, sizeof name, "node%u", node->node);
    arena_open(&node->arena, &node->chunks.source, 0);
    effects_open(&node->effects, &node->arena);
    node->is_up = true;
    node->generation++;
    node->stopped = NULL;
    node->incarnation = 0;
    node->deadline_us = UINT64_MAX;
    struct controller_options meta = {.node = node->node,
                                      .node_name = slice_of_text(name),
                                      .node_address = slice_of_text(name),
                                      .registration_nonce = ++test_cluster->nonce,
                                      .source = &node->chunks.source,
                                      .storage_node_count = (uint16_t)options->storage_nodes,
                                      .replica_count = (uint16_t)options->replicas,
                                      .shards_per_group =
                                          (uint16_t)(options->replicas * options->shards_per_node),
                                      .durability = options->durability,
                                      .dictionary_part_bytes = options->dictionary_part_bytes};
    struct store_options store = {.node = node->node,
                                  .node_name = slice_of_text(name),
                                  .node_address = slice_of_text(name),
                                  .registration_nonce = ++test_cluster->nonce,
                                  .memory = node->memory,
                                  .memory_bytes = TEST_CLUSTER_MEMORY,
                                  .source = &node->chunks.source,
                                  .log_segment_bytes = 1u << 20,
                                  .lease_us = STORE_LEASE_US,
                                  .seed = node->node};
    struct cluster_options sql = {.node = node->node,
                                  .node_name = slice_of_text(name),
                                  .node_address = slice_of_text(name),
                                  .registration_nonce = ++test_cluster->nonce,
                                  .source = &node->chunks.source,
                                  .seed = test_cluster->nonce,
                                  .row_bytes_max = test_cluster->options.row_bytes_max,
                                  .batch_rows = test_cluster->options.batch_rows,
                                  .prompt_commit_count = test_cluster->options.prompt_commit_count,
                                  .part_bytes = test_cluster->options.part_bytes};
    switch (node->kind) {
    case TEST_CLUSTER_META:
        node->controller = controller_open(&meta, test_cluster->now_us, &node->effects);
        break;
    case TEST_CLUSTER_STORE:
        row_memory_zero(node->memory, TEST_CLUSTER_MEMORY);
        node->store = store_open(&store, test_cluster->now_us, &node->effects);
        break;
    case TEST_CLUSTER_SQL:
        node->cluster = cluster_open(&sql, test_cluster->now_us, &node->effects);
        break;
    }
    node_carry_out(test_cluster, node);
}

void test_cluster_start(struct test_cluster *test_cluster, uint16_t number) {
    struct test_cluster_node *node = test_cluster_node(test_cluster, number);
    CHECK(!node->is_up);
    node_open(test_cluster, node);
    for (uint32_t i = 0; i < test_cluster->node_count; i++) {
        struct test_cluster_node *other = &test_cluster->nodes[i];
        if (other == node || !other->is_up) continue;
        node_tell_peer(test_cluster, other, node->node, PEER_OPEN);
        node_tell_peer(test_cluster, node, other->node, PEER_OPEN);
    }
}

static void node_forget(struct test_cluster_node *node) {
    if (node->controller != NULL) controller_close(node->controller);
    if (node->store != NULL) store_close(node->store);
    if (node->cluster != NULL) cluster_close(node->cluster);
    arena_close(&node->arena);
    node->controller = NULL;
    node->store = NULL;
    node->cluster = NULL;
    node->is_up = false;
    CHECK(node->chunks.out_bytes == 0); /* The node must have freed all its memory. */
}

void test_cluster_kill(struct test_cluster *test_cluster, uint16_t number) {
    struct test_cluster_node *node = test_cluster_node(test_cluster, number);
    CHECK(node->is_up);
    node_forget(node);
    node->generation++;
    if (node->kind == TEST_CLUSTER_META) fake_store_forget(&test_cluster->store);
    if (node->kind == TEST_CLUSTER_STORE) fake_disk_kill(node->disk);
    for (uint32_t i = 0; i < test_cluster->node_count; i++)
        if (test_cluster->nodes[i].is_up)
            node_tell_peer(test_cluster, &test_cluster->nodes[i], number, PEER_CLOSED);
}

void test_cluster_reconnect(struct test_cluster *test_cluster, uint16_t one, uint16_t other) {
    struct test_cluster_node *a = test_cluster_node(test_cluster, one),
                             *b = test_cluster_node(test_cluster, other);
    CHECK(a->is_up && b->is_up);
    /* Lose the messages in flight between the two nodes, by addressing them to the generation 0,
     * which no running node has. */
    for (struct test_cluster_message *posted = test_cluster->first; posted != NULL;
         posted = posted->next)
        if ((posted->from == one && posted->to == other) ||
            (posted->from == other && posted->to == one))
            posted->to_generation = 0;
    node_tell_peer(test_cluster, a, other, PEER_CLOSED);
    node_tell_peer(test_cluster, b, one, PEER_CLOSED);
    node_tell_peer(test_cluster, a, other, PEER_OPEN);
    node_tell_peer(test_cluster, b, one, PEER_OPEN);
}

static void test_cluster_add(struct test_cluster *test_cluster, uint16_t number,
                             enum test_cluster_kind kind) {
    struct test_cluster_node *node = &test_cluster->nodes[test_cluster->node_count++];
    *node = (struct test_cluster_node){.node = number, .kind = kind, .chunks = chunks_open()};
    if (kind != TEST_CLUSTER_STORE) return;
    node->memory = row_memory_open(TEST_CLUSTER_MEMORY);
    node->disk = fake_disk_open(number);
}

/* ---- the stored dictionary ---- */

const struct fragment *test_cluster_system_fragment(struct test_cluster *test_cluster,
                                                    uint32_t table_id) {
    const struct store *primary = NULL;
    uint32_t term = 0;
    struct arena arena;
    arena_open(&arena, &test_cluster->chunks.source, 0);
    for (uint32_t i = 0; i < test_cluster->node_count; i++) {
        const struct store *store = test_cluster->nodes[i].store;
        struct inspect_shard seen;
        for (uint32_t at = 0; store != NULL && inspect_shard_at(store, at, &arena, &seen); at++) {
            if (seen.shard != SHARD_SYSTEM || !seen.is_primary || seen.term < term) continue;
            primary = store;
            term = seen.term;
        }
    }
    arena_close(&arena);
    CHECK(primary != NULL);
    return inspect_fragment_of(primary, SHARD_SYSTEM, table_id);
}

uint32_t test_cluster_dictionary_count(struct test_cluster *test_cluster, const char *prefix) {
    const struct fragment *pairs = test_cluster_system_fragment(test_cluster, DICTIONARY_TABLE_ID);
    const struct slice wanted = slice_of_text(prefix);
    struct inspect_row row;
    uint32_t count = 0;
    for (struct slice after = SLICE_EMPTY; inspect_row_next(pairs, after, &row); after = row.key) {
        struct value values[PAIR_COLUMN_COUNT];
        if (row.versions[0].is_tombstone) continue;
        row_values(fragment_schema_of(pairs)->row, row.versions[0].row, NULL, values);
        struct slice name = slice_part(value_slice(&values[PAIR_NAME]), 0, wanted.size);
        count += values[PAIR_PIECE].u == 0 && slice_equal(name, wanted);
    }
    return count;
}

/* ---- running ---- */

static void fibers_run(struct test_cluster *test_cluster) {
    for (uint32_t i = 0; i < test_cluster->node_count; i++) {
        struct test_cluster_node *node = &test_cluster->nodes[i];
        if (node->kind == TEST_CLUSTER_SQL && node->is_up)
            cluster_bind(node->cluster, &node->effects, test_cluster->now_us);
    }
    wait_queue_run(&test_cluster->queue, test_cluster->now_us);
    for (uint32_t i = 0; i < test_cluster->node_count; i++)
        if (test_cluster->nodes[i].kind == TEST_CLUSTER_SQL && test_cluster->nodes[i].is_up)
            node_carry_out(test_cluster, &test_cluster->nodes[i]);
}

static bool test_cluster_do_something(struct test_cluster *test_cluster) {
    if (!wait_queue_is_empty(&test_cluster->queue)) {
        fibers_run(test_cluster);
        return true;
    }
    if (test_cluster_deliver(test_cluster)) return true;
    struct event event = {0};
    struct test_cluster_node *meta = test_cluster_node(test_cluster, NODE_META_FIRST);
    if (meta->is_up && fake_store_next(&test_cluster->store, &event)) {
        node_step(test_cluster, meta, &event);
        return true;
    }
    for (uint32_t i = 0; i < test_cluster->node_count; i++) {
        struct test_cluster_node *node = &test_cluster->nodes[i];
        if (node->kind != TEST_CLUSTER_STORE || !node->is_up) continue;
        struct arena arena;
        arena_open(&arena, &test_cluster->chunks.source, 0);
        bool is_done = fake_disk_next(node->disk, &arena, &event);
        if (is_done) node_step(test_cluster, node, &event);
        arena_close(&arena);
        if (is_done) return true;
    }
    return false;
}

static uint64_t test_cluster_next_deadline(const struct test_cluster *test_cluster) {
    uint64_t at_us = UINT64_MAX;
    for (uint32_t i = 0; i < test_cluster->node_count; i++)
        if (test_cluster->nodes[i].is_up && test_cluster->nodes[i].stopped == NULL)
            at_us = MIN(at_us, test_cluster->nodes[i].deadline_us);
    for (uint32_t i = 0; i < test_cluster->fiber_count; i++)
        if (!test_cluster->fibers[i].is_done)
            at_us = MIN(at_us, test_cluster->fibers[i].waiter.deadline_us);
    return at_us;
}

/* Advances time to the next deadline. If that is after until_us, it stops at until_us and returns
 * false. */
static bool test_cluster_pass_time(struct test_cluster *test_cluster, uint64_t until_us) {
    uint64_t at_us = MAX(test_cluster_next_deadline(test_cluster), test_cluster->now_us);
    if (at_us > until_us) {
        test_cluster->now_us = until_us;
        return false;
    }
    test_cluster->now_us = at_us;
    for (uint32_t i = 0; i < test_cluster->fiber_count; i++)
        if (!test_cluster->fibers[i].is_done && test_cluster->fibers[i].waiter.deadline_us <= at_us)
            waiter_wake(&test_cluster->fibers[i].waiter);
    for (uint32_t i = 0; i < test_cluster->node_count; i++) {
        struct test_cluster_node *node = &test_cluster->nodes[i];
        struct event event = {.kind = EVENT_DEADLINE};
        if (node->is_up && node->deadline_us <= at_us) node_step(test_cluster, node, &event);
    }
    return true;
}

void test_cluster_run_for(struct test_cluster *test_cluster, uint64_t us) {
    uint64_t until_us = test_cluster->now_us + us;
    while (test_cluster->now_us < until_us)
        if (!test_cluster_do_something(test_cluster) &&
            !test_cluster_pass_time(test_cluster, until_us))
            return;
}

void test_cluster_run_messages(struct test_cluster *test_cluster, uint64_t count) {
    uint64_t until = test_cluster->message_count + count;
    while (test_cluster->message_count < until)
        if (!test_cluster_do_something(test_cluster))
            test_cluster_pass_time(test_cluster, UINT64_MAX);
}

static bool fibers_are_done(const struct test_cluster *test_cluster) {
    for (uint32_t i = 0; i < test_cluster->fiber_count; i++)
        if (!test_cluster->fibers[i].is_done) return false;
    return true;
}

void test_cluster_run_fibers(struct test_cluster *test_cluster, uint64_t limit_us) {
    uint64_t until_us = test_cluster->now_us + limit_us;
    while (!fibers_are_done(test_cluster)) {
        bool goes_on = test_cluster_do_something(test_cluster) ||
                       test_cluster_pass_time(test_cluster, until_us);
        CHECK(goes_on); /* This fails if the fibers do not finish in time. */
    }
    for (uint32_t i = 0; i < test_cluster->fiber_count; i++) {
        arena_close(&test_cluster->fibers[i].arena);
        free(test_cluster->fibers[i].stack);
    }
    test_cluster->fiber_count = 0;
}

void test_cluster_abandon_fibers(struct test_cluster *test_cluster) {
    for (uint32_t i = 0; i < test_cluster->fiber_count; i++) {
        struct test_cluster_fiber *fiber = &test_cluster->fibers[i];
        waiter_close(&fiber->waiter);
        if (fiber_is_live(&fiber->fiber)) fiber_abandon(&fiber->fiber);
        arena_close(&fiber->arena);
        free(fiber->stack);
    }
    test_cluster->fiber_count = 0;
}

static void fiber_entry(struct fiber *fiber, void *argument) {
    (void)fiber;
    struct test_cluster_fiber *own = argument;
    own->run(own);
    own->is_done = true;
}

struct test_cluster_fiber *test_cluster_spawn(struct test_cluster *test_cluster, uint16_t sql_node,
                                              void (*run)(struct test_cluster_fiber *fiber),
                                              void *argument) {
    CHECK(test_cluster->fiber_count < TEST_CLUSTER_FIBERS_MAX);
    struct test_cluster_fiber *fiber = &test_cluster->fibers[test_cluster->fiber_count++];
    *fiber =
        (struct test_cluster_fiber){.run = run,
                                    .test_cluster = test_cluster,
                                    .cluster = test_cluster_node(test_cluster, sql_node)->cluster,
                                    .argument = argument,
                                    .stack = malloc(FIBER_STACK_BYTES)};
    arena_open(&fiber->arena, &test_cluster->chunks.source, 0);
    fiber_open(&fiber->fiber, fiber->stack, FIBER_STACK_BYTES, fiber_entry, fiber);
    waiter_open(&fiber->waiter, &test_cluster->queue, &fiber->fiber);
    waiter_wake(&fiber->waiter);
    return fiber;
}

void test_cluster_call(struct test_cluster *test_cluster, uint16_t sql_node,
                       void (*run)(struct test_cluster_fiber *fiber), void *argument) {
    test_cluster_spawn(test_cluster, sql_node, run, argument);
    test_cluster_run_fibers(test_cluster, 60000000);
}

static void fiber_wait_ready(struct test_cluster_fiber *fiber) {
    enum status status = cluster_wait_ready(fiber->cluster, &fiber->waiter, 20000000);
    CHECK(status == STATUS_OK);
}

void test_cluster_add_store(struct test_cluster *test_cluster, uint16_t node) {
    test_cluster_add(test_cluster, node, TEST_CLUSTER_STORE);
    test_cluster_start(test_cluster, node);
}

struct test_cluster *test_cluster_open(const struct test_cluster_options *options) {
    struct test_cluster *test_cluster = calloc(1, sizeof *test_cluster);
    test_cluster->options = *options;
    test_cluster->chunks = chunks_open();
    test_cluster->now_us = 1000000;
    test_cluster->last = &test_cluster->first;
    fake_store_open(&test_cluster->store);
    wait_queue_open(&test_cluster->queue);
    test_cluster_add(test_cluster, NODE_META_FIRST, TEST_CLUSTER_META);
    for (uint32_t i = 0; i < options->storage_nodes; i++)
        test_cluster_add(test_cluster, (uint16_t)(NODE_STORAGE_FIRST + i), TEST_CLUSTER_STORE);
    for (uint32_t i = 0; i < options->sql_nodes; i++)
        test_cluster_add(test_cluster, (uint16_t)(NODE_SQL_FIRST + i), TEST_CLUSTER_SQL);
    for (uint32_t i = 0; i < test_cluster->node_count; i++)
        test_cluster_start(test_cluster, test_cluster->nodes[i].node);
    for (uint32_t i = 0; i < options->sql_nodes; i++)
        test_cluster_spawn(test_cluster, (uint16_t)(NODE_SQL_FIRST + i), fiber_wait_ready, NULL);
    test_cluster_run_fibers(test_cluster, 30000000);
    return test_cluster;
}

void test_cluster_close(struct test_cluster *test_cluster) {
    for (uint32_t i = 0; i < test_cluster->node_count; i++) {
        struct test_cluster_node *node = &test_cluster->nodes[i];
        if (node->is_up) node_forget(node);
        if (node->disk != NULL) fake_disk_close(node->disk);
        if (node->memory != NULL) row_memory_close(node->memory, TEST_CLUSTER_MEMORY);
    }
    while (test_cluster->first != NULL) {
        struct test_cluster_message *next = test_cluster->first->next;
        free(test_cluster->first);
        test_cluster->first = next;
    }
    fake_store_close(&test_cluster->store);
    CHECK(test_cluster->chunks.out_bytes == 0);
    free(test_cluster);
}
