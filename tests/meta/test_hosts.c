/* test_hosts.c: tests for host records, tokens and the admission of hosts. */
#include <criterion/criterion.h>

#include "base/codec/digest.h"
#include "tests/meta/meta_world.h"
#include "wire/admin_command.h"
#include "wire/join.h"

enum { NOW_S = 1000, EXPIRY_S = 2000 };
#define TOKEN SLICE_LITERAL("0123456789abcdef")

static struct meta_world world;

static const struct admin_reply *command(enum admin_command kind, uint64_t number,
                                         struct slice payload) {
    static uint64_t nonce;
    struct message message = {.header = {.kind = MESSAGE_ADMIN, .from_node = NODE_TOOL_FIRST}};
    message.admin = (struct admin){
        .nonce = ++nonce, .command = (uint8_t)kind, .number = number, .payload = payload};
    meta_world_send(&world, &message);
    cr_assert_eq(world.last[MESSAGE_ADMIN_REPLY].admin_reply.nonce, nonce);
    return &world.last[MESSAGE_ADMIN_REPLY].admin_reply;
}

static struct host_record host_at(const char *address, uint8_t key) {
    return (struct host_record){.name = slice_of_text(address),
                                .address = slice_of_text(address),
                                .port = HOST_PORT_DEFAULT,
                                .key_fingerprint = {key},
                                .nodes = {.sql_first = NODE_SQL_FIRST, .sql_count = 1}};
}

static uint8_t found(const char *address) {
    struct host_record host = host_at(address, 1);
    host.number = 1;
    host.nodes = (struct host_nodes){1, NODE_STORAGE_FIRST, 4, NODE_SQL_FIRST, 2};
    return command(ADMIN_FOUND, 0, host_encode(&host, &world.kept))->status;
}

static uint8_t invite(struct slice token, uint64_t expiry_s) {
    uint8_t hash[JOIN_TOKEN_HASH_BYTES];
    digest_sha256(&token, 1, hash);
    return command(ADMIN_INVITE, expiry_s, slice_of(hash, sizeof hash))->status;
}

static const struct admin_reply *join(struct slice token, uint64_t now_s, struct host_record host) {
    const struct join_request request = {token, host};
    return command(ADMIN_JOIN, now_s, join_request_encode(&request, &world.kept));
}

static struct join_grant admitted(struct host_record host) {
    const struct admin_reply *reply = join(TOKEN, NOW_S, host);
    struct join_grant grant;
    cr_assert_eq(reply->status, STATUS_OK);
    cr_assert_eq(join_grant_decode(arena_copy(&world.kept, reply->payload), &grant), STATUS_OK);
    return grant;
}

static bool is_refused(const struct admin_reply *reply, const char *reason) {
    return reply->status != STATUS_OK && reply->payload.size == 0 &&
           strstr(arena_text(&world.kept, reply->reason), reason) != NULL;
}

/* Opens a cluster with two node groups, whose first host has issued TOKEN. */
static void open_world(void) {
    meta_world_open(&world, 4, 2, DURABILITY_SYNC);
    world.options.join_access.secret = SLICE_LITERAL("secret");
    meta_world_restart(&world);
    for (uint16_t i = 0; i < 4; i++)
        meta_world_register(&world, NODE_STORAGE_FIRST + i, 100u + i, 0);
    cr_assert_eq(invite(TOKEN, EXPIRY_S), STATUS_INVALID);
    cr_assert_eq(found("10.0.0.1"), STATUS_OK);
    cr_assert_eq(invite(TOKEN, EXPIRY_S), STATUS_OK);
}

static void close_world(void) { meta_world_close(&world); }

TestSuite(hosts, .init = open_world, .fini = close_world);

Test(hosts, one_token_admits_several_hosts_with_new_numbers) {
    struct join_grant second = admitted(host_at("10.0.0.2", 2));
    meta_world_restart(&world);
    struct join_grant third = admitted(host_at("10.0.0.3", 3));
    cr_assert(slice_equal(second.access.secret, SLICE_LITERAL("secret")));
    cr_assert_eq(second.host.nodes.storage_first, NODE_STORAGE_FIRST + 4);
    cr_assert_eq(second.host.nodes.storage_count, 2);
    cr_assert_eq(second.host.nodes.sql_first, NODE_SQL_FIRST + 2);
    cr_assert_eq(third.host.nodes.storage_first, NODE_STORAGE_FIRST + 6);
    cr_assert_eq(third.host.nodes.sql_first, NODE_SQL_FIRST + 3);
    cr_assert(
        slice_equal(host_controllers_entry(third.controllers, 1), SLICE_LITERAL("10.0.0.1:7400")));
}

Test(hosts, a_repeated_join_gets_the_same_record) {
    struct join_grant first = admitted(host_at("10.0.0.2", 2));
    struct join_grant again = admitted(host_at("10.0.0.2", 2));
    cr_assert_eq(again.host.number, first.host.number);
    cr_assert_eq(world.configuration->host_count, 2);
    cr_assert(is_refused(join(TOKEN, NOW_S, host_at("10.0.0.9", 2)), "knows this directory"));
}

Test(hosts, a_wrong_expired_or_revoked_token_admits_no_host) {
    const struct host_record host = host_at("10.0.0.2", 2);
    cr_assert(is_refused(join(SLICE_LITERAL("fedcba9876543210"), NOW_S, host), "does not know"));
    cr_assert(is_refused(join(TOKEN, EXPIRY_S, host), "has expired"));
    cr_assert(is_refused(command(ADMIN_JOIN, NOW_S, SLICE_LITERAL("junk")), "cannot read"));
    cr_assert_eq(command(ADMIN_INVITE, 0, SLICE_EMPTY)->status, STATUS_OK);
    meta_world_restart(&world);
    cr_assert(is_refused(join(TOKEN, NOW_S, host), "revoked"));
}

Test(hosts, many_tokens_replace_those_that_expire_first) {
    for (uint64_t i = 0; i < 40; i++)
        cr_assert_eq(invite(slice_of(&i, sizeof i), NOW_S + i), STATUS_OK);
    cr_assert_eq(admitted(host_at("10.0.0.2", 2)).host.number, 2);
}

Test(hosts, names_ports_and_numbers_must_be_free) {
    struct host_record host = host_at("10.0.0.1", 2);
    host.name = SLICE_LITERAL("other");
    host.port += 8;
    cr_assert(is_refused(join(TOKEN, NOW_S, host), "address and these ports"));
    host.port++;
    cr_assert_eq(admitted(host).host.number, 2);
    host = host_at("10.0.0.3", 3);
    host.name = SLICE_LITERAL("other");
    cr_assert(is_refused(join(TOKEN, NOW_S, host), "already has this name"));
    host = host_at("10.0.0.3", 3);
    host.nodes.storage_first = NODE_STORAGE_FIRST;
    host.nodes.storage_count = NODES_MAX;
    cr_assert(is_refused(join(TOKEN, NOW_S, host), "numbers left"));
}

Test(hosts, the_first_three_hosts_vote) {
    struct host_record witness = host_at("10.0.0.3", 3);
    witness.is_witness = true;
    cr_assert_eq(admitted(host_at("10.0.0.2", 2)).host.nodes.controller, 2);
    const struct host_nodes nodes = admitted(witness).host.nodes;
    cr_assert_eq(nodes.controller, 3);
    cr_assert_eq(nodes.storage_count + nodes.sql_count, 0);
    cr_assert_eq(admitted(host_at("10.0.0.4", 4)).host.nodes.controller, 0);
    witness = host_at("10.0.0.5", 5);
    witness.is_witness = true;
    cr_assert(is_refused(join(TOKEN, NOW_S, witness), "Omit --witness"));
}

static void remove_second_host(void) {
    struct message message = {.header = {.kind = MESSAGE_ADMIN, .from_node = NODE_TOOL_FIRST}};
    message.admin = (struct admin){.command = ADMIN_LEAVE, .name = SLICE_LITERAL("10.0.0.2")};
    meta_world_send(&world, &message);
    cr_assert(world.configuration->hosts[1].is_removed);
}

Test(hosts, a_successor_gets_only_the_name_and_the_controller_of_a_removed_host) {
    const struct host_nodes removed = admitted(host_at("10.0.0.2", 2)).host.nodes;
    remove_second_host();
    cr_assert(is_refused(join(TOKEN, NOW_S, host_at("10.0.0.2", 3)), "revoked"));
    cr_assert_eq(invite(TOKEN, EXPIRY_S), STATUS_OK);
    cr_assert(is_refused(join(TOKEN, NOW_S, host_at("10.0.0.2", 2)), "locked out"));
    const struct host_nodes successor = admitted(host_at("10.0.0.2", 3)).host.nodes;
    cr_assert_eq(successor.controller, removed.controller);
    cr_assert_eq(successor.storage_first, removed.storage_first + removed.storage_count);
    cr_assert_eq(successor.sql_first, removed.sql_first + removed.sql_count);
}

Test(hosts, the_controller_of_a_removed_host_stops) {
    admitted(host_at("10.0.0.2", 2));
    remove_second_host();
    world.options.host_key[0] = 2;
    meta_world_restart(&world);
    cr_assert_not_null(world.stopped);
}

Test(hosts, only_a_single_host_may_change_its_address) {
    cr_assert_eq(found("10.0.0.7"), STATUS_OK);
    admitted(host_at("10.0.0.2", 2));
    cr_assert_eq(found("10.0.0.7"), STATUS_OK);
    cr_assert_eq(found("10.0.0.8"), STATUS_INVALID);
}

Test(hosts, only_other_hosts_use_the_network_address_of_a_node) {
    char buffer[HOST_ENDPOINT_BYTES];
    uint16_t remote = admitted(host_at("10.0.0.2", 2)).host.nodes.sql_first;
    const struct cluster_configuration *configuration = world.configuration;
    const uint16_t store = NODE_STORAGE_FIRST + 1;
    cr_assert(slice_equal(configuration_node_address(configuration, NODE_SQL_FIRST, store, buffer),
                          configuration_node_find(configuration, store)->address));
    cr_assert(slice_equal(configuration_node_address(configuration, remote, store, buffer),
                          SLICE_LITERAL("10.0.0.1:7404")));
}

Test(hosts, a_list_of_controllers_may_have_gaps_and_commas_in_paths) {
    const struct slice list = SLICE_LITERAL(",unix:/a,b/peer.sock,[::1]:7400");
    cr_assert_eq(host_controllers_entry(list, 1).size, 0);
    cr_assert(slice_equal(host_controllers_entry(list, 2), SLICE_LITERAL("unix:/a,b/peer.sock")));
    cr_assert(slice_equal(host_controllers_entry(list, 3), SLICE_LITERAL("[::1]:7400")));
    cr_assert_eq(host_controllers_entry(SLICE_EMPTY, 1).size, 0);
}
