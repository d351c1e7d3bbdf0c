/* test_channel.c: tests for channels, with both ends in one event loop. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "io/channel.h"
#include "io/socket.h"

#define RINGS_BYTES (2 * (RING_HEAD_BYTES + CHANNEL_RING_BYTES))

struct end {
    struct channel channel;
    size_t received, rooms;
    bool has_ended;
};

static struct loop *loop;
static struct end accepted, connected;
static uint8_t bytes[CHANNEL_RING_BYTES + 1];

static void on_ready(struct channel *channel, enum loop_interest what) {
    struct end *end = CONTAINER_OF(channel, struct end, channel);
    size_t size = 0;
    if (what == LOOP_WRITE) {
        end->rooms++;
        channel_want(channel, LOOP_READ);
        return;
    }
    enum status status = channel_receive(channel, bytes, sizeof bytes, &size);
    if (status == STATUS_OK) end->received += size;
    if (status != STATUS_END) return;
    end->has_ended = true;
    channel_close(channel);
}

static void ends_open(void) {
    int fds[2];
    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    loop = loop_open();
    channel_open(&accepted.channel, loop, fds[0], CHANNEL_ACCEPTED, on_ready);
    channel_open(&connected.channel, loop, fds[1], CHANNEL_CONNECTED, on_ready);
    channel_want(&accepted.channel, LOOP_READ);
    channel_want(&connected.channel, LOOP_READ);
}

static void ends_close(void) {
    if (!accepted.has_ended) channel_close(&accepted.channel);
    if (!connected.has_ended) channel_close(&connected.channel);
    loop_close(loop);
}

TestSuite(channel, .init = ends_open, .fini = ends_close);

static void hand_over(void) {
    cr_assert_eq(channel_hand_over(&accepted.channel, SLICE_LITERAL("hello")), STATUS_OK);
    while (connected.received < 5) loop_turn(loop, UINT64_MAX);
    cr_assert(channel_has_rings(&connected.channel));
}

static size_t send_some(struct end *end, size_t size) {
    size_t sent;
    cr_assert_neq(channel_send(&end->channel, slice_of(bytes, size), &sent), STATUS_END);
    return sent;
}

/* Sends hand-made ring descriptors with the given seals, as a faulty peer could. */
static struct socket_fds give(struct end *from, int seals) {
    struct socket_fds passed = {
        {eventfd(0, EFD_NONBLOCK), eventfd(0, EFD_NONBLOCK), memfd_create("x", MFD_ALLOW_SEALING)},
        3};
    cr_assert(ftruncate(passed.fds[2], RINGS_BYTES) == 0 &&
              fcntl(passed.fds[2], F_ADD_SEALS, seals) == 0);
    cr_assert_eq(socket_send_fds(from->channel.socket.fd, SLICE_LITERAL("x"), &passed), STATUS_OK);
    loop_turn(loop, UINT64_MAX);
    return passed;
}
#define SEALED (F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL)

Test(channel, a_full_ring_tells_when_it_has_room) {
    hand_over();
    cr_assert_eq(send_some(&connected, sizeof bytes), CHANNEL_RING_BYTES);
    cr_assert_eq(send_some(&connected, 1), 0);
    channel_want(&connected.channel, LOOP_READ | LOOP_WRITE);
    while (connected.rooms == 0) loop_turn(loop, UINT64_MAX);
    cr_assert_eq(accepted.received, CHANNEL_RING_BYTES);
}

Test(channel, a_ring_still_delivers_after_a_long_idle_time) {
    hand_over();
    for (size_t count = 1; count <= 3; count++) {
        for (int i = 0; i < 4; i++) loop_turn(loop, clock_monotonic_us() + 3000);
        send_some(&connected, 1);
        loop_turn(loop, UINT64_MAX);
        cr_assert_eq(accepted.received, count);
    }
}

Test(channel, the_last_bytes_come_before_the_end) {
    hand_over();
    send_some(&connected, 100);
    channel_close(&connected.channel);
    connected.has_ended = true;
    while (!accepted.has_ended) loop_turn(loop, UINT64_MAX);
    cr_assert_eq(accepted.received, 100);
}

Test(channel, only_a_sleeping_end_is_woken) {
    struct socket_fds passed = give(&accepted, SEALED);
    eventfd_t rung;
    for (int i = 0; i < 10; i++) send_some(&connected, 1);
    cr_assert(eventfd_read(passed.fds[CHANNEL_ACCEPTED], &rung) == 0 && rung == 1);
}

Test(channel, a_damaged_ring_is_a_closed_connection) {
    struct socket_fds passed = give(&accepted, SEALED);
    cr_assert(channel_has_rings(&connected.channel));
    /* Corrupt the position of a ring. */
    cr_assert_eq(pwrite(passed.fds[2], "\x50", 1, RINGS_BYTES / 2), 1);
    cr_assert_eq(eventfd_write(passed.fds[CHANNEL_CONNECTED], 1), 0);
    while (!accepted.has_ended) loop_turn(loop, UINT64_MAX);
    cr_assert_eq(connected.received, 1);
}

Test(channel, memory_that_may_shrink_is_refused) {
    give(&accepted, F_SEAL_GROW);
    cr_assert(connected.has_ended);
}

Test(channel, the_connecting_end_cannot_pass_rings) {
    give(&connected, SEALED);
    cr_assert(accepted.received == 1 && !channel_has_rings(&accepted.channel));
}
