/* test_peers.c: tests TLS, the admission of hosts, and guests, on TCP links over loopback. */
#include <criterion/criterion.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>

#include "io/loop.h"
#include "io/memory.h"
#include "io/socket.h"
#include "server/driver/link_stream.h"
#include "server/driver/peer_keys.h"
#include "server/driver/peers.h"
#include "tool/link/daemon_link.h"
#include "wire/admin_command.h"
#include "wire/link_plan.h"

enum { CONTROLLER = 1, STORE = 12, HOST_COUNT = 2, TIMEOUT_US = 60000000 };

/* One process, without state machines. */
struct end {
    struct peers *peers;
    uint16_t node;
    uint32_t opened, closed, delivered, commands, outcomes;
    uint64_t received_bytes, last_number;
};

static char root[64], folders[HOST_COUNT][96], address[SOCKET_ADDRESS_BYTES_MAX];
static struct host_record hosts[HOST_COUNT];
static struct loop *loop;
static struct heap heap;
static struct end controller, store;
static const char secret[] = "the secret";

static void host_sign(uint32_t index, int64_t lifetime_s) {
    struct fingerprint key;
    const struct certificate_request request = {.host = "host", .lifetime_s = lifetime_s};
    cr_assert_eq(certificate_host_key_make(folders[index], &key), STATUS_OK);
    cr_assert_eq(certificate_host_sign(folders[index], &request), STATUS_OK);
    memcpy(hosts[index].key_fingerprint, key.bytes, sizeof key.bytes);
}

static void setup(void) {
    struct slice authority;
    snprintf(root, sizeof root, "/tmp/tessera-peers-XXXXXX");
    cr_assert_not_null(mkdtemp(root));
    for (uint16_t i = 0; i < HOST_COUNT; i++) {
        snprintf(folders[i], sizeof folders[i], "%s/%u", root, i);
        hosts[i] = (struct host_record){
            .number = i + 1,
            .name = SLICE_LITERAL("host"),
            .address = SLICE_LITERAL("127.0.0.1"),
            .port = 1,
            .nodes = {.controller = i == 0, .storage_first = 11 + i, .storage_count = 1}};
    }
    cr_assert_eq(certificate_authority_make(folders[0], NULL), STATUS_OK);
    cr_assert_eq(certificate_authority_export(folders[0], &authority), STATUS_OK);
    cr_assert_eq(certificate_authority_import(folders[1], authority), STATUS_OK);
    free((void *)(uintptr_t)authority.data);
    for (uint32_t i = 0; i < HOST_COUNT; i++) host_sign(i, 0);
    loop = loop_open();
    heap_open(&heap);
}

static void end_close(struct end *end) {
    if (end->peers != NULL) peers_close(end->peers);
    *end = (struct end){0};
}

static void teardown(void) {
    char command[96];
    end_close(&controller);
    end_close(&store);
    loop_close(loop);
    heap_close(&heap);
    snprintf(command, sizeof command, "rm -r %s", root);
    cr_assert_eq(system(command), 0);
}

TestSuite(peers, .init = setup, .fini = teardown, .timeout = 100);

/* Answers a command twice, first with a wrong nonce. */
static void end_answer(struct end *end, const struct message *message) {
    struct message reply = {.header = {.kind = MESSAGE_ADMIN_REPLY,
                                       .wire_version = WIRE_VERSION,
                                       .to_node = message->header.from_node}};
    end->commands++;
    end->last_number = message->admin.number;
    reply.admin_reply.nonce = message->admin.nonce + 1;
    peers_send(end->peers, &reply);
    reply.admin_reply.nonce = message->admin.nonce;
    peers_send(end->peers, &reply);
}

static void end_deliver(void *context, const struct message *message, uint64_t now_us) {
    struct end *end = context;
    (void)now_us;
    if (message->header.kind == MESSAGE_ADMIN) end_answer(end, message);
    end->outcomes += message->header.kind == MESSAGE_COMPLETE;
    if (message->header.kind != MESSAGE_BEAT) return;
    cr_assert_eq(message->beat.sequence, end->delivered++);
    end->received_bytes += message->beat.log_floors.size;
}

static void end_changed(void *context, uint16_t node, uint32_t incarnation, enum peer_state state) {
    struct end *end = context;
    (void)node;
    (void)incarnation;
    end->opened += state == PEER_OPEN;
    end->closed += state == PEER_CLOSED;
}

static void end_create(struct end *end, uint16_t node, const char *certificates) {
    end_close(end);
    end->node = node;
    end->peers =
        peers_open(&(struct peers_options){.loop = loop,
                                           .source = &heap.source,
                                           .node = node,
                                           .role = node == CONTROLLER ? ROLE_META : ROLE_STORAGE,
                                           .secret = slice_of_text(secret),
                                           .certificates = certificates,
                                           .context = end,
                                           .deliver = end_deliver,
                                           .changed = end_changed});
}

static void end_listen(struct end *end, char address_out[SOCKET_ADDRESS_BYTES_MAX]) {
    int fd = socket_must_listen("127.0.0.1:0", SOCKET_OWNER);
    socket_bound_address(fd, address_out);
    peers_accept_on(end->peers, fd);
}

static void end_open(struct end *end, uint16_t node, const char *certificates) {
    end_create(end, node, certificates);
    if (end == &store)
        peers_add(end->peers, CONTROLLER, slice_of_text(address));
    else
        end_listen(end, address);
}

static void turn(void) {
    struct end *ends[] = {&controller, &store};
    uint64_t now_us = loop_turn(loop, clock_monotonic_us() + 500);
    for (size_t i = 0; i < ARRAY_COUNT(ends); i++) {
        if (ends[i]->peers == NULL) continue;
        peers_process_backlog(ends[i]->peers);
        if (peers_deadline_us(ends[i]->peers) <= now_us) peers_on_deadline(ends[i]->peers, now_us);
        peers_flush(ends[i]->peers);
    }
}

/* Returns whether the link opens. A handshake takes about ten turns. */
static bool connects(uint16_t node, const char *certificates) {
    uint32_t before = controller.opened;
    end_open(&store, node, certificates);
    for (int i = 0; i < 100 && (store.opened == 0 || controller.opened == before); i++) turn();
    cr_assert_eq(store.opened, controller.opened - before);
    return store.opened > 0;
}

static void controller_learn(uint64_t revision, uint32_t host_count) {
    peers_learn(controller.peers, &(struct cluster_configuration){.revision = revision,
                                                                  .hosts = hosts,
                                                                  .host_count = host_count});
}

static void store_send(uint16_t from_node, uint64_t sequence, struct slice bytes) {
    struct message message = {.header = {.kind = MESSAGE_BEAT,
                                         .wire_version = WIRE_VERSION,
                                         .from_node = from_node,
                                         .to_node = CONTROLLER}};
    message.beat = (struct beat){.sequence = sequence, .log_floors = bytes};
    peers_send(store.peers, &message);
}

Test(peers, messages_of_all_sizes_arrive_in_order_without_certificates) {
    static const uint8_t zeros[3 * MIB];
    uint64_t total = 0;
    end_open(&controller, CONTROLLER, NULL);
    cr_assert(connects(STORE, NULL));
    for (uint32_t i = 0; i < 44; i++) {
        size_t size = ((size_t)1 << (i % 22)) + i;
        store_send(STORE, i, slice_of(zeros, size));
        total += size;
    }
    while (controller.delivered < 44) turn();
    cr_assert_eq(controller.received_bytes, total);
}

/* Sends a lazy message from a loop that has not waited lately. */
static void store_send_lazy(void) {
    while (loop_busy_percent(loop) < 100) loop_turn(loop, 0);
    peers_send(store.peers, &(struct message){.header = {.kind = MESSAGE_COMPLETE,
                                                         .wire_version = WIRE_VERSION,
                                                         .from_node = STORE,
                                                         .to_node = CONTROLLER,
                                                         .scheduling = SCHEDULING_LAZY}});
    cr_assert_not(peers_has_work(store.peers));
}

Test(peers, a_lazy_message_goes_with_the_next_one_or_after_a_while_or_on_request) {
    end_open(&controller, CONTROLLER, NULL);
    cr_assert(connects(STORE, NULL));
    store_send_lazy();
    store_send(STORE, 0, SLICE_EMPTY);
    while (controller.delivered < 1) turn();
    cr_assert_eq(controller.outcomes, 1);
    store_send_lazy();
    cr_assert_leq(peers_deadline_us(store.peers), clock_monotonic_us() + 1000);
    while (controller.outcomes < 2) turn();
    store_send_lazy();
    peers_send(controller.peers, &(struct message){.header = {.kind = MESSAGE_EXPEDITE,
                                                              .wire_version = WIRE_VERSION,
                                                              .from_node = CONTROLLER,
                                                              .to_node = STORE}});
    peers_flush(controller.peers);
    while (!peers_has_work(store.peers)) loop_turn(loop, UINT64_MAX);
    peers_flush(store.peers);
    while (controller.outcomes < 3) loop_turn(loop, UINT64_MAX);
}

/* Makes both ends SQL daemons of a large cluster, whose other nodes have no address. */
static void ends_open_on_demand(struct configuration_node nodes[LINK_MESH_NODES_MAX + 1]) {
    static char addresses[2][SOCKET_ADDRESS_BYTES_MAX];
    struct end *ends[] = {&controller, &store};
    for (uint16_t i = 0; i <= LINK_MESH_NODES_MAX; i++)
        nodes[i] = (struct configuration_node){
            .node = NODE_SQL_FIRST + i, .role = ROLE_SQL, .is_live = 1, .incarnation = 1};
    for (uint16_t i = 0; i < 2; i++) {
        end_create(ends[i], NODE_SQL_FIRST + i, NULL);
        end_listen(ends[i], addresses[i]);
        nodes[i].address = slice_of_text(addresses[i]);
    }
}

static void end_learn(struct end *end, struct configuration_node *nodes) {
    peers_learn(end->peers, &(struct cluster_configuration){.node_count = LINK_MESH_NODES_MAX + 1,
                                                            .nodes = nodes});
}

static void end_send(struct end *from, uint16_t to_node, uint64_t sequence) {
    struct message message = {.header = {.kind = MESSAGE_BEAT,
                                         .wire_version = WIRE_VERSION,
                                         .from_node = from->node,
                                         .from_incarnation = 1,
                                         .to_node = to_node}};
    message.beat.sequence = sequence;
    peers_send(from->peers, &message);
}

/* PEERS-13, PEERS-14 */
Test(peers, a_link_opens_on_demand_and_loses_nothing_if_both_ends_open_it) {
    struct configuration_node nodes[LINK_MESH_NODES_MAX + 1];
    for (uint32_t head_start = 0; head_start < 12; head_start++) {
        struct end *first = head_start % 2 == 0 ? &controller : &store;
        struct end *second = head_start % 2 == 0 ? &store : &controller;
        ends_open_on_demand(nodes);
        end_learn(first, nodes);
        end_learn(second, nodes);
        for (int i = 0; i < 20; i++) turn();
        cr_assert_eq(first->opened + second->opened, 0);
        end_send(first, second->node, 0);
        for (uint32_t i = 0; i < head_start / 2; i++) turn();
        end_send(second, first->node, 0);
        end_send(first, second->node, 1);
        while ((first->delivered < 1 || second->delivered < 2) &&
               first->closed + second->closed == 0)
            turn();
        cr_assert_eq(first->closed + second->closed, 0, "head start %u", head_start);
        cr_assert(first->opened == 1 && second->opened == 1);
    }
}

/* PEERS-13 */
Test(peers, a_link_on_demand_closes_when_the_peer_has_restarted_or_is_gone) {
    struct configuration_node nodes[LINK_MESH_NODES_MAX + 1];
    ends_open_on_demand(nodes);
    end_learn(&store, nodes);
    end_send(&store, controller.node, 0);
    while (controller.delivered == 0) turn();
    nodes[0].incarnation = 2;
    end_learn(&store, nodes);
    turn();
    cr_assert_eq(store.closed, 1);
    end_close(&controller);
    end_send(&store, NODE_SQL_FIRST, 0);
    while (store.closed == 1) turn();
    cr_assert_eq(store.opened, 1);
}

/* PEERS-11 */
Test(peers, a_message_in_the_name_of_another_node_closes_the_link) {
    end_open(&controller, CONTROLLER, NULL);
    cr_assert(connects(STORE, NULL));
    store_send(STORE + 1, 0, SLICE_EMPTY);
    while (controller.closed == 0) turn();
    cr_assert_eq(controller.delivered, 0);
}

/* PEER-KEYS-1 and PEER-KEYS-3 */
Test(peers, a_host_needs_a_certificate_and_a_record_with_its_key_and_node) {
    end_open(&controller, CONTROLLER, folders[0]);
    cr_assert_not(connects(STORE, NULL));
    cr_assert(connects(STORE, folders[1]));
    controller_learn(1, 1);
    cr_assert_not(connects(STORE, folders[1]));
    controller_learn(2, 2);
    cr_assert(connects(STORE, folders[1]));
    cr_assert_not(connects(STORE - 1, folders[1]));
}

/* PEER-KEYS-3 */
Test(peers, a_host_that_has_just_joined_refuses_a_removed_one) {
    struct arena arena;
    arena_open(&arena, &heap.source, 0);
    hosts[0].is_removed = true;
    struct slice records = host_encode(&hosts[0], &arena);
    cr_assert_eq(peer_keys_save_first(folders[1], slice_part(records, 0, records.size - 1)),
                 STATUS_CORRUPT);
    cr_assert_eq(peer_keys_save_first(folders[1], records), STATUS_OK);
    arena_close(&arena);
    end_open(&controller, CONTROLLER, folders[0]);
    cr_assert_not(connects(STORE, folders[1]));
}

Test(peers, the_records_of_a_join_outrank_the_configuration_of_an_old_copy) {
    struct arena arena;
    arena_open(&arena, &heap.source, 0);
    hosts[0].serial = 1;
    hosts[1].serial = 2;
    cr_assert_eq(peer_keys_save_first(folders[0], host_encode(&hosts[1], &arena)), STATUS_OK);
    arena_close(&arena);
    end_open(&controller, CONTROLLER, folders[0]);
    controller_learn(7, 1);
    cr_assert(connects(STORE, folders[1]));
    hosts[1].is_removed = true;
    controller_learn(8, 2);
    cr_assert_not(connects(STORE, folders[1]));
}

Test(peers, a_host_refuses_a_controller_without_a_certificate) {
    end_open(&controller, CONTROLLER, NULL);
    cr_assert_not(connects(STORE, folders[1]));
}

/* PEER-KEYS-2 */
Test(peers, a_removed_host_loses_its_link_and_stays_out_after_a_restart) {
    end_open(&controller, CONTROLLER, folders[0]);
    controller_learn(5, 2);
    cr_assert(connects(STORE, folders[1]));
    hosts[1].is_removed = true;
    controller_learn(6, 2);
    while (controller.closed == 0 || store.closed == 0) turn();
    for (bool is_saved = false; !is_saved; turn()) {
        struct peer_keys *keys;
        struct tls_peer peer = {.trust = TLS_TRUST_SIGNED};
        memcpy(peer.key.bytes, hosts[1].key_fingerprint, sizeof peer.key.bytes);
        cr_assert_eq(peer_keys_open(folders[0], NULL, &keys), STATUS_OK);
        is_saved = peer_keys_judge(keys, &peer, STORE) == LINK_FAILURE_REMOVED;
        peer_keys_close(keys);
    }
    end_open(&controller, CONTROLLER, folders[0]);
    cr_assert_not(connects(STORE, folders[1]));
    hosts[1].is_removed = false;
    controller_learn(5, 2); /* An older configuration does not let it back in. */
    cr_assert_not(connects(STORE, folders[1]));
}

static int64_t expiry_s(void) {
    struct certificate_facts facts;
    cr_assert_eq(certificate_inspect(folders[1], CERTIFICATE_HOST_FILE, &facts), STATUS_OK);
    return facts.expires_at_s - time(NULL);
}

/* PEER-KEYS-4 */
Test(peers, a_certificate_is_renewed_at_the_start_and_while_its_link_stays_open) {
    const int64_t day_s = 24 * INT64_C(3600);
    end_open(&controller, CONTROLLER, folders[0]);
    controller_learn(1, 2);
    host_sign(1, -60);
    cr_assert(connects(STORE, folders[1]));
    /* A certificate is valid since yesterday, so this one is due in two seconds. */
    host_sign(1, day_s / 2 + 3);
    cr_assert(connects(STORE, folders[1]));
    while (expiry_s() < day_s) turn();
    store_send(STORE, 0, SLICE_EMPTY);
    while (controller.delivered == 0) turn();
    cr_assert_eq(store.closed, 0);
}

/* ---- the tool, which blocks and so runs in a thread ---- */

struct visit {
    const struct fingerprint *authority; /* NULL unless the tool is a guest. */
    const char *certificates;
    uint8_t command;
    size_t payload_size;
    enum status open_status, statuses[2];
    atomic_bool is_over;
};

static enum status visit_ask(const struct visit *visit, struct daemon_link *link) {
    static const uint8_t zeros[8192];
    struct message message = {.header.kind = MESSAGE_ADMIN};
    message.admin = (struct admin){
        .nonce = 7, .command = visit->command, .payload = slice_of(zeros, visit->payload_size)};
    enum status status = daemon_link_send(link, &message);
    if (status == STATUS_OK) status = daemon_link_receive(link, sizeof zeros, &message);
    return status == STATUS_OK && message.admin_reply.nonce != 7 ? STATUS_CORRUPT : status;
}

/* Sends the same command twice. Shape fixed by pthread. */
static void *visit_run(void *argument) {
    struct visit *visit = argument;
    struct daemon_link *link = NULL;
    const struct status_target target = {address, CONTROLLER, slice_of_text(secret),
                                         visit->certificates, 1};
    visit->open_status =
        visit->authority == NULL
            ? daemon_link_open(&target, TIMEOUT_US, &link)
            : daemon_link_open_as_guest(address, visit->authority, TIMEOUT_US, &link);
    for (int i = 0; i < 2; i++)
        visit->statuses[i] = link == NULL ? visit->open_status : visit_ask(visit, link);
    if (link != NULL) daemon_link_close(link);
    visit->is_over = true;
    return NULL;
}

static void expect_visit(struct visit *visit, enum status first, enum status second) {
    pthread_t thread;
    cr_assert_eq(pthread_create(&thread, NULL, visit_run, visit), 0);
    while (!visit->is_over) turn();
    pthread_join(thread, NULL);
    cr_assert_str_eq(status_text(visit->statuses[0]), status_text(first));
    cr_assert_str_eq(status_text(visit->statuses[1]), status_text(second));
}

/* PEERS-10 */
Test(peers, the_tool_needs_the_certificate_of_an_admitted_host) {
    end_open(&controller, CONTROLLER, folders[0]);
    controller_learn(1, 2);
    expect_visit(&(struct visit){.certificates = folders[1]}, STATUS_OK, STATUS_OK);
    expect_visit(&(struct visit){0}, STATUS_DENIED, STATUS_DENIED);
    hosts[1].is_removed = true;
    controller_learn(2, 2);
    expect_visit(&(struct visit){.certificates = folders[1]}, STATUS_DENIED, STATUS_DENIED);
    cr_assert_eq(controller.commands, 2);
}

/* PEERS-12 */
Test(peers, a_guest_may_send_one_short_request_to_join_and_nothing_else) {
    struct certificate_facts facts;
    const struct fingerprint *right = &facts.key, wrong = {{1}};
    const enum status closed = STATUS_UNAVAILABLE;
    cr_assert_eq(certificate_inspect(folders[0], CERTIFICATE_AUTHORITY_FILE, &facts), STATUS_OK);
    end_open(&controller, CONTROLLER, folders[0]);
    expect_visit(&(struct visit){.authority = right, .command = ADMIN_JOIN}, STATUS_OK, closed);
    cr_assert_geq(controller.last_number + 100, (uint64_t)time(NULL));
    expect_visit(&(struct visit){.authority = right, .command = ADMIN_INVITE}, closed, closed);
    expect_visit(&(struct visit){.authority = right, .command = ADMIN_JOIN, .payload_size = 5000},
                 closed, closed);
    expect_visit(&(struct visit){.authority = &wrong}, STATUS_DENIED, STATUS_DENIED);
    cr_assert_eq(controller.commands, 1);
}

/* ---- the stream ---- */

static enum status stream_carry(struct link_stream *from, const int fds[2],
                                struct link_stream *to) {
    size_t size = 0, got = 0;
    cr_assert_eq(link_stream_send(from, fds[0], LINK_PACKETS_FULL), STATUS_OK);
    uint8_t *room = link_stream_room(to, 65536, &size);
    cr_assert_eq(socket_receive(fds[1], room, size, &got), STATUS_OK);
    return link_stream_take(to, got);
}

/* LINK-STREAM-3 */
Test(peers, a_stream_continues_after_it_has_changed_its_key) {
    struct tls_context *context;
    int fds[2];
    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    cr_assert_eq(tls_context_open_for_links(NULL, &context), STATUS_OK);
    struct link_stream client = {.tls = tls_connect(context)}, server = {.tls = tls_open(context)};
    cr_assert_eq(stream_carry(&client, fds, &server), STATUS_OK);
    cr_assert_eq(stream_carry(&server, fds, &client), STATUS_OK);
    for (uint8_t i = 0; i < 3; i++) {
        client.record_count = i == 1 ? UINT32_MAX / 2 : 0;
        *stream_bytes_room(&client.out, 1) = i;
        client.out.end++;
        cr_assert_eq(stream_carry(&client, fds, &server), STATUS_OK);
        cr_assert_leq(client.record_count, 1);
    }
    cr_assert(slice_equal(stream_bytes_held(&server.in), SLICE_LITERAL("\0\1\2")));
    link_stream_close(&client);
    link_stream_close(&server);
    tls_context_close(context);
    socket_close(fds[0]);
    socket_close(fds[1]);
}
