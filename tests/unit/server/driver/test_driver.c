/* test_driver.c: tests the driver with small state machines on real sockets and disks. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "io/loop.h"
#include "io/memory.h"
#include "io/socket.h"
#include "server/driver/driver.h"
#include "server/driver/peer_auth.h"
#include "server/driver/peers.h"

enum { NODE_REQUESTER = 201, NODE_TOY = 11, BLOCK_BYTES = 8 };

/* A state machine that writes the number of each BEAT message to a file, and replies when that is
 * durable. */
struct toy {
    uint64_t blocks_found, written, opened, closed;
    uint8_t bytes[128][BLOCK_BYTES];
    struct message_header asked[128];
};

static const struct disk_file toy_file = {DISK_LOG, 1};

static void toy_on_message(struct toy *toy, const struct message *message, struct effects *out) {
    if (message->header.kind == MESSAGE_PEER) {
        toy->opened += message->peer.peer_state == PEER_OPEN;
        toy->closed += message->peer.peer_state == PEER_CLOSED;
    }
    if (message->header.kind != MESSAGE_BEAT) return;
    uint64_t number = message->beat.sequence;
    cr_assert_lt(number, 128);
    store_le64(toy->bytes[number], number);
    toy->asked[number] = message->header;
    effects_disk(out, &(struct disk_op){.kind = DISK_WRITE_SYNC,
                                        .tag = number,
                                        .file = toy_file,
                                        .offset = number * BLOCK_BYTES,
                                        .bytes = slice_of(toy->bytes[number], BLOCK_BYTES)});
}

static void toy_on_disk_done(struct toy *toy, const struct disk_done *done, struct effects *out) {
    if (done->kind == DISK_LIST && done->listed_count > 0)
        toy->blocks_found = done->listed[0].size / BLOCK_BYTES;
    if (done->kind != DISK_WRITE_SYNC) return;
    cr_assert_eq(done->status, STATUS_OK);
    toy->written++;
    struct message request = {.header = toy->asked[done->tag]};
    effects_answer(out, &request, MESSAGE_BEAT)->beat =
        (struct beat){.sequence = done->tag, .answer = 1};
}

static void toy_step(void *machine, const struct event *event, struct effects *out) {
    if (event->kind == EVENT_MESSAGE) toy_on_message(machine, event->message, out);
    if (event->kind == EVENT_DISK_DONE) toy_on_disk_done(machine, &event->disk_done, out);
}

/* A state machine that sends `wanted` BEAT messages when its peer connects, and counts the replies.
 */
struct requester {
    uint64_t wanted, answered, deadlines, deadline_us;
};

static void requester_step(void *machine, const struct event *event, struct effects *out) {
    struct requester *requester = machine;
    if (event->kind == EVENT_DEADLINE) requester->deadlines++;
    if (requester->deadlines == 0 && requester->deadline_us > 0)
        effects_deadline(out, requester->deadline_us);
    if (event->kind != EVENT_MESSAGE) return;
    const struct message *message = event->message;
    if (message->header.kind == MESSAGE_BEAT) requester->answered += message->beat.answer;
    if (message->header.kind != MESSAGE_PEER || message->peer.peer_state != PEER_OPEN) return;
    for (uint64_t i = 0; i < requester->wanted; i++) {
        struct message *beat = effects_message(out, MESSAGE_BEAT);
        beat->header.from_node = NODE_REQUESTER;
        beat->header.to_node = NODE_TOY;
        beat->beat.sequence = i;
    }
    requester->deadline_us = event->now_us + 1000;
    effects_deadline(out, requester->deadline_us);
}

struct world {
    char directory[64], address[128];
    struct loop *loop;
    struct heap heap;
};

static void world_open(struct world *world) {
    snprintf(world->directory, sizeof world->directory, "/tmp/tessera-driver-XXXXXX");
    cr_assert_not_null(mkdtemp(world->directory));
    snprintf(world->address, sizeof world->address, "unix:%s/socket", world->directory);
    world->loop = loop_open();
    heap_open(&world->heap);
}

static void world_close(struct world *world) {
    char command[128];
    loop_close(world->loop);
    cr_assert_eq(world->heap.out_bytes, 0);
    heap_close(&world->heap);
    snprintf(command, sizeof command, "rm -r %s", world->directory);
    cr_assert_eq(system(command), 0);
}

static struct driver *world_driver(struct world *world, uint16_t node, const char *secret) {
    return driver_open(&(struct driver_options){.loop = world->loop,
                                                .source = &world->heap.source,
                                                .node = node,
                                                .role = node == NODE_TOY ? ROLE_STORAGE : ROLE_SQL,
                                                .secret = slice_of_text(secret)});
}

static void toy_start(struct world *world, struct driver *driver, struct toy *toy) {
    struct driven *driven;
    const struct machine_options options = {
        .node = NODE_TOY, .step = toy_step, .name = "toy", .disk_directory = world->directory};
    cr_assert_eq(driver_add(driver, &options, &driven), STATUS_OK);
    effects_disk(driven_effects(driven), &(struct disk_op){.kind = DISK_LIST});
    driven_start(driven, toy);
}

static void requester_start(struct driver *driver, struct requester *requester) {
    struct driven *driven;
    const struct machine_options options = {
        .node = NODE_REQUESTER, .step = requester_step, .name = "asker"};
    cr_assert_eq(driver_add(driver, &options, &driven), STATUS_OK);
    driven_start(driven, requester);
}

Test(driver, machines_of_one_process_reach_each_other_and_their_disk) {
    struct world world;
    struct toy toy = {0};
    struct requester requester = {.wanted = 100};
    world_open(&world);
    struct driver *driver = world_driver(&world, NODE_REQUESTER, "secret");
    toy_start(&world, driver, &toy);
    requester_start(driver, &requester);
    while (requester.answered < requester.wanted || requester.deadlines == 0)
        driver_turn(driver, UINT64_MAX);
    cr_assert_eq(toy.written, 100);
    driver_close(driver);

    struct toy again = {.blocks_found = 7};
    driver = world_driver(&world, NODE_TOY, "secret");
    toy_start(&world, driver, &again);
    while (again.blocks_found == 7) driver_turn(driver, UINT64_MAX);
    cr_assert_eq(again.blocks_found, 100);
    driver_close(driver);
    world_close(&world);
}

static struct driver *toy_serve(struct world *world, struct toy *toy) {
    int fd;
    struct driver *driver = world_driver(world, NODE_TOY, "secret");
    cr_assert_eq(socket_listen(world->address, SOCKET_OWNER, &fd), STATUS_OK);
    peers_accept_on(driver_peers(driver), fd);
    toy_start(world, driver, toy);
    return driver;
}

Test(driver, machines_of_two_processes_reach_each_other_again_after_a_restart) {
    struct world world;
    struct toy toy = {0};
    struct requester requester = {.wanted = 50};
    world_open(&world);
    struct driver *asking = world_driver(&world, NODE_REQUESTER, "secret");
    requester_start(asking, &requester);
    peers_add(driver_peers(asking), NODE_TOY, slice_of_text(world.address));
    for (int start = 1; start <= 2; start++) {
        struct driver *serving = toy_serve(&world, &toy);
        while (requester.answered < (uint64_t)start * 50) {
            driver_turn(asking, clock_monotonic_us() + 500);
            driver_turn(serving, clock_monotonic_us() + 500);
        }
        cr_assert_eq(toy.opened, (uint64_t)start);
        cr_assert_eq(peers_connected(driver_peers(asking)).by_rings, 1);
        driver_close(serving);
    }
    driver_close(asking);
    world_close(&world);
}

Test(driver, a_wrong_secret_opens_no_peer) {
    struct world world;
    struct toy toy = {0};
    struct requester requester = {.wanted = 1};
    world_open(&world);
    struct driver *asking = world_driver(&world, NODE_REQUESTER, "Secret");
    requester_start(asking, &requester);
    struct driver *serving = toy_serve(&world, &toy);
    peers_add(driver_peers(asking), NODE_TOY, slice_of_text(world.address));
    for (int i = 0; i < 100; i++) {
        driver_turn(asking, clock_monotonic_us() + 500);
        driver_turn(serving, clock_monotonic_us() + 500);
    }
    cr_assert_eq(toy.opened, 0);
    cr_assert_eq(requester.answered, 0);
    driver_close(asking);
    driver_close(serving);
    world_close(&world);
}

static bool socket_is_closed(int fd) {
    uint8_t bytes[PEER_AUTH_FRAME_BYTES_MAX];
    size_t size;
    return socket_receive(fd, bytes, sizeof bytes, &size) == STATUS_END;
}

/* The number of unauthenticated connections is limited, and the oldest is closed first (PEERS-1).
 */
Test(driver, unauthenticated_connections_are_bounded_and_keep_no_peer_out) {
    struct world world;
    struct toy toy = {0};
    struct requester requester = {.wanted = 1};
    int fds[PEERS_STRANGERS_MAX + 10];
    world_open(&world);
    struct driver *serving = toy_serve(&world, &toy);
    for (size_t i = 0; i < ARRAY_COUNT(fds); i++) {
        cr_assert_eq(socket_connect(world.address, &fds[i]), STATUS_OK);
        driver_turn(serving, 0);
    }
    for (size_t i = 0; i < 10; i++) cr_assert(socket_is_closed(fds[i]), "stranger %zu", i);
    struct driver *asking = world_driver(&world, NODE_REQUESTER, "secret");
    requester_start(asking, &requester);
    peers_add(driver_peers(asking), NODE_TOY, slice_of_text(world.address));
    while (requester.answered == 0) {
        driver_turn(asking, clock_monotonic_us() + 500);
        driver_turn(serving, clock_monotonic_us() + 500);
    }
    for (size_t i = 0; i < ARRAY_COUNT(fds); i++) socket_close(fds[i]);
    driver_close(asking);
    driver_close(serving);
    world_close(&world);
}

/* An unauthenticated connection may send only short frames (PEERS-1). */
Test(driver, an_unauthenticated_peer_cannot_announce_a_long_frame) {
    struct world world;
    struct toy toy = {0};
    uint8_t size_bytes[4];
    size_t sent;
    int fd;
    world_open(&world);
    struct driver *serving = toy_serve(&world, &toy);
    cr_assert_eq(socket_connect(world.address, &fd), STATUS_OK);
    store_le32(size_bytes, PEER_AUTH_FRAME_BYTES_MAX + 1);
    cr_assert_eq(socket_send(fd, slice_of(size_bytes, sizeof size_bytes), &sent), STATUS_OK);
    for (int i = 0; i < 10; i++) driver_turn(serving, 0);
    cr_assert(socket_is_closed(fd));
    socket_close(fd);
    driver_close(serving);
    world_close(&world);
}

/* A state machine that is never idle, because it sends itself a new message for each one that it
 * gets. */
struct chatterer {
    uint64_t said_bytes;
};

static void chatterer_step(void *machine, const struct event *event, struct effects *out) {
    struct chatterer *chatterer = machine;
    uint8_t words[1000] = {7};
    if (event->kind != EVENT_MESSAGE) return;
    const struct message *heard = event->message;
    /* The bytes must be intact even if they come from the previous turn. */
    if (heard->header.kind == MESSAGE_STATUS_REPLY)
        cr_assert_eq(heard->status_reply.json.data[0], 7);
    struct message *next = effects_message(out, MESSAGE_STATUS_REPLY);
    next->header.to_node = heard->header.to_node;
    next->status_reply.json = arena_copy(out->arena, slice_of(words, sizeof words));
    chatterer->said_bytes += sizeof words;
}

Test(driver, a_busy_machine_takes_no_more_memory_and_starves_no_deadline) {
    struct world world;
    struct requester other = {0};
    struct chatterer chatterer = {0};
    struct driven *driven;
    const struct machine_options options = {
        .node = NODE_TOY, .step = chatterer_step, .name = "chatterer"};
    world_open(&world);
    struct driver *driver = world_driver(&world, NODE_REQUESTER, "secret");
    requester_start(driver, &other);
    cr_assert_eq(driver_add(driver, &options, &driven), STATUS_OK);
    driven_start(driven, &chatterer); /* Its first message is the PEER_OPEN of the other machine. */
    for (int i = 0; i < 60; i++) driver_turn(driver, UINT64_MAX);
    cr_assert_gt(chatterer.said_bytes, 0);
    cr_assert_lt(world.heap.out_bytes, chatterer.said_bytes / 4);
    cr_assert_eq(other.deadlines, 1);
    driver_close(driver);
    world_close(&world);
}

/* Continues long work from its deadline, in steps that each outlast a turn. */
static void long_work_step(void *machine, const struct event *event, struct effects *out) {
    out->deadline_us = event->now_us;
    if (event->kind != EVENT_DEADLINE) return;
    while (clock_monotonic_us() < event->now_us + 3000) {}
    ++*(uint32_t *)machine;
}

Test(driver, the_sockets_are_served_between_any_two_long_steps) {
    struct world world;
    struct driven *driven;
    uint32_t step_count = 0;
    world_open(&world);
    struct driver *driver = world_driver(&world, NODE_TOY, "secret");
    const struct machine_options options = {
        .node = NODE_TOY, .step = long_work_step, .name = "long work"};
    cr_assert_eq(driver_add(driver, &options, &driven), STATUS_OK);
    driven_effects(driven)->deadline_us = clock_monotonic_us();
    driven_start(driven, &step_count);
    for (int i = 0; i < 10; i++) driver_turn(driver, 0);
    cr_assert_eq(step_count, 10);
    driver_close(driver);
    world_close(&world);
}

/* Answers each BEAT after half a millisecond of work. */
static void slow_step(void *machine, const struct event *event, struct effects *out) {
    if (event->kind != EVENT_MESSAGE || event->message->header.kind != MESSAGE_BEAT) return;
    while (clock_monotonic_us() < event->now_us + 500) {}
    effects_answer(out, event->message, MESSAGE_BEAT)->beat.answer = 1;
    ++*(uint64_t *)machine;
}

/* A connection's backlog must not delay the replies to its first messages (PEERS-7). */
Test(driver, the_first_answers_leave_before_a_long_queue_is_worked_off) {
    struct world world;
    struct requester requester = {.wanted = 100};
    struct driven *driven;
    uint64_t served = 0;
    world_open(&world);
    struct driver *asking = world_driver(&world, NODE_REQUESTER, "secret");
    struct driver *serving = world_driver(&world, NODE_TOY, "secret");
    const struct machine_options options = {.node = NODE_TOY, .step = slow_step, .name = "slow"};
    cr_assert_eq(driver_add(serving, &options, &driven), STATUS_OK);
    driven_start(driven, &served);
    peers_accept_on(driver_peers(serving), socket_must_listen(world.address, SOCKET_OWNER));
    requester_start(asking, &requester);
    peers_add(driver_peers(asking), NODE_TOY, slice_of_text(world.address));
    while (requester.answered < requester.wanted) {
        driver_turn(asking, 0);
        driver_turn(serving, 0);
        cr_assert_leq(served, requester.answered + 10);
    }
    driver_close(asking);
    driver_close(serving);
    world_close(&world);
}
