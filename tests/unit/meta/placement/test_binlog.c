/* test_binlog.c: tests for the controller's choice of stream nodes, and for the stages of a stream.
 */
#include <criterion/criterion.h>

#include "tests/unit/meta/meta_world.h"
#include "wire/admin_command.h"

enum { HOST_COUNT = 3, ONE = NODE_STREAM_FIRST, TWO, THREE, TICK_US = 100000 };

static const char *const hosts[HOST_COUNT] = {"a", "b", "c"};
static struct meta_world world;
static bool is_silent[NODE_NUMBER_END];

static const struct binlog_state *binlog(void) { return &world.configuration->binlog; }

static void open_world(void) {
    meta_world_open(&world, HOST_COUNT, HOST_COUNT, DURABILITY_SYNC);
    world.options.stream_gone_ms = 5000;
    meta_world_restart(&world);
    for (uint16_t i = 0; i < HOST_COUNT; i++) {
        world.host = hosts[i];
        meta_world_register(&world, NODE_STORAGE_FIRST + i, 100u + i, 0);
    }
    meta_world_serve_dictionary(&world);
}

static void close_world(void) { meta_world_close(&world); }

TestSuite(binlog, .init = open_world, .fini = close_world);

static enum status command(struct admin admin) {
    const struct message message = {.header = {.kind = MESSAGE_ADMIN, .from_node = NODE_TOOL_FIRST},
                                    .admin = admin};
    meta_world_send(&world, &message);
    return (enum status)world.last[MESSAGE_ADMIN_REPLY].admin_reply.status;
}

static void stream_start(uint16_t node) {
    struct register_node request = {
        .node = node, .role = ROLE_STREAM, .nonce = node, .host = slice_of_text(hosts[node - ONE])};
    register_describe_program(&request, 0);
    meta_world_peer(&world, node, PEER_OPEN);
    cr_assert_eq(meta_world_present(&world, &request)->status, STATUS_OK);
}

static void report(uint16_t node, enum binlog_holding holding, uint32_t first_file) {
    const struct message message = {
        .header = {.kind = MESSAGE_BINLOG_REPORT,
                   .from_node = node,
                   .from_incarnation = meta_world_incarnation(&world, node)},
        .binlog_report = {binlog()->generation, (uint8_t)holding, first_file}};
    meta_world_send(&world, &message);
}

static void stream_kill(uint16_t node) {
    is_silent[node] = true;
    meta_world_peer(&world, node, PEER_DEAD);
}

static void pass_seconds(uint32_t seconds) {
    for (uint32_t tick = 0; tick < 10 * seconds; tick++) {
        meta_world_pass(&world, TICK_US);
        const struct cluster_configuration *configuration = world.configuration;
        for (uint32_t i = 1; i < configuration->node_count; i++) {
            const struct configuration_node *node = &configuration->nodes[i];
            const struct message beat = {
                .header = {.kind = MESSAGE_BEAT,
                           .from_node = node->node,
                           .from_incarnation = node->incarnation},
                .beat = {.answer = 1, .capacity_bytes = node->role == ROLE_STORAGE ? GIB : 0}};
            if (node->is_live && !is_silent[node->node]) meta_world_send(&world, &beat);
        }
    }
}

static void run_on_two_hosts(void) {
    cr_assert_eq(command((struct admin){.command = ADMIN_BINLOG_ON}), STATUS_OK);
    cr_assert(binlog()->stage == BINLOG_STARTING && binlog()->member_count == 1);
    stream_start(ONE);
    report(ONE, BINLOG_HOLDS_FILES, 0);
    cr_assert(binlog()->stage == BINLOG_RUNNING && binlog()->members[1].node == TWO);
    stream_start(TWO);
    report(TWO, BINLOG_HOLDS_FILES, 0);
}

Test(binlog, the_state_survives_a_restart_and_the_first_file_only_rises) {
    run_on_two_hosts();
    report(TWO, BINLOG_HOLDS_FILES, 9);
    report(ONE, BINLOG_HOLDS_FILES, 4);
    meta_world_restart(&world);
    world.configuration = NULL;
    stream_start(ONE);
    cr_assert(binlog()->first_file == 9 && binlog()->members[1].has_files);
}

Test(binlog, a_stream_ends_only_when_no_member_has_the_files) {
    run_on_two_hosts();
    const struct binlog_state before = *binlog();
    report(ONE, BINLOG_HOLDS_NOTHING, 0);
    cr_assert_eq(binlog()->generation, 1);
    report(TWO, BINLOG_HOLDS_NOTHING, 0);
    cr_assert(binlog()->generation == 2 && binlog()->member_count == 1);
    cr_assert_arr_neq(binlog()->uuid, before.uuid, BINLOG_UUID_BYTES);
}

Test(binlog, a_dead_member_is_replaced_unless_it_has_the_last_copy) {
    run_on_two_hosts();
    stream_kill(ONE);
    pass_seconds(3);
    cr_assert_not_null(binlog_member_find(binlog(), ONE));
    pass_seconds(4);
    cr_assert(binlog()->members[0].node == TWO && binlog()->members[1].node == THREE);
    cr_assert_null(configuration_node_find(world.configuration, ONE));
    stream_kill(TWO);
    pass_seconds(20);
    cr_assert(binlog()->generation == 1 && binlog_member_find(binlog(), TWO)->has_files);
}

Test(binlog, a_leaving_host_keeps_the_last_copy_until_another_has_one) {
    run_on_two_hosts();
    report(ONE, BINLOG_HOLDS_NOTHING, 0);
    pass_seconds(1);
    cr_assert_eq(command((struct admin){.command = ADMIN_REPLICAS, .number = 2}), STATUS_OK);
    cr_assert_eq(command((struct admin){.command = ADMIN_LEAVE, .name = SLICE_LITERAL("b")}),
                 STATUS_OK);
    pass_seconds(5);
    cr_assert_not_null(binlog_member_find(binlog(), TWO));
    report(ONE, BINLOG_HOLDS_FILES, 0);
    cr_assert(binlog()->generation == 1 && binlog_member_find(binlog(), TWO) == NULL);
    cr_assert_not_null(binlog_member_find(binlog(), THREE));
}

Test(binlog, the_size_of_a_file_changes_only_with_the_stream) {
    uint8_t payload[BINLOG_LIMITS_BYTES];
    struct writer writer = writer_of(payload, sizeof payload);
    binlog_limits_write(&writer, &(struct binlog_limits){.file_bytes = MIB});
    const struct admin resize = {.command = ADMIN_BINLOG_ON, .payload = writer_written(&writer)};
    run_on_two_hosts();
    cr_assert_eq(command(resize), STATUS_INVALID);
    cr_assert_eq(command((struct admin){.command = ADMIN_BINLOG_OFF}), STATUS_OK);
    cr_assert(!binlog_is_on(binlog()) && binlog()->member_count == 0);
    cr_assert_eq(command(resize), STATUS_OK);
    cr_assert(binlog()->generation == 2 && binlog()->limits.file_bytes == MIB);
}
