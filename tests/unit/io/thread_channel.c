/* thread_channel.c: a stress test of a ring and of a channel, with a thread at each end.
 *
 * Every byte must arrive once and in order, and a lost wakeup would make the test hang.
 * ThreadSanitizer identifies memory by address, and the ends of a channel map their rings at
 * different addresses. So it can detect races only in the test of the bare ring.
 */
#include <pthread.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include "base/random.h"
#include "io/channel.h"

enum { CAPACITY = 64, RING_STREAM_BYTES = 400000, PERIOD = 251, ROUNDS = 4000 };

static uint8_t pattern[CHANNEL_RING_BYTES + PERIOD];

static struct slice stream_at(size_t at, size_t size) {
    return slice_of(pattern + at % PERIOD, size);
}

static void side_by_side(void *(*run)(void *), void *one, void *other) {
    pthread_t thread;
    CHECK(pthread_create(&thread, NULL, run, one) == 0);
    run(other);
    CHECK(pthread_join(thread, NULL) == 0);
}

/* ---- a bare ring ---- */

static int bells[2];

static void *ring_main(void *argument) {
    struct ring *ring = argument;
    uint8_t got[CAPACITY];
    for (size_t at = 0, size; at < RING_STREAM_BYTES; at += size) {
        struct slice next = stream_at(at, MIN(1 + at % 37, RING_STREAM_BYTES - at));
        enum status status =
            ring->role == RING_WRITER ? ring_write(ring, next, &size) : ring_read(ring, got, &size);
        if (status == STATUS_BUSY) {
            eventfd_t count;
            if (ring_may_sleep(ring)) CHECK(eventfd_read(bells[ring->role], &count) == 0);
            ring_stay_awake(ring);
            continue;
        }
        CHECK(status == STATUS_OK);
        if (ring->role == RING_READER) CHECK(slice_equal(slice_of(got, size), stream_at(at, size)));
        if (ring_must_wake(ring)) CHECK(eventfd_write(bells[1 - ring->role], 1) == 0);
    }
    return NULL;
}

static void through_a_ring(void) {
    static _Alignas(128) uint8_t memory[RING_HEAD_BYTES + CAPACITY];
    struct ring ends[2];
    for (enum ring_role role = RING_WRITER; role <= RING_READER; role++) {
        ring_open(&ends[role], role, memory, CAPACITY);
        bells[role] = eventfd(0, 0);
    }
    side_by_side(ring_main, &ends[0], &ends[1]);
}

/* ---- a channel, on which both ends send and receive the same amount in each round ---- */

struct endpoint {
    struct loop *loop;
    struct channel channel;
    size_t due, sent, received;
    uint8_t got[CHANNEL_RING_BYTES];
};

static void endpoint_send(struct endpoint *endpoint) {
    size_t size = MIN(endpoint->due - endpoint->sent, (size_t)CHANNEL_RING_BYTES);
    CHECK(channel_send(&endpoint->channel, stream_at(endpoint->sent, size), &size) != STATUS_END);
    endpoint->sent += size;
    channel_want(&endpoint->channel,
                 endpoint->sent < endpoint->due ? LOOP_READ | LOOP_WRITE : LOOP_READ);
}

static void endpoint_on_ready(struct channel *channel, enum loop_interest what) {
    struct endpoint *endpoint = CONTAINER_OF(channel, struct endpoint, channel);
    size_t size = 0;
    if (what == LOOP_WRITE) {
        endpoint_send(endpoint);
        return;
    }
    CHECK(channel_receive(channel, endpoint->got, sizeof endpoint->got, &size) != STATUS_END);
    CHECK(slice_equal(slice_of(endpoint->got, size), stream_at(endpoint->received, size)));
    endpoint->received += size;
}

static void *endpoint_main(void *argument) {
    struct endpoint *endpoint = argument;
    struct random random;
    random_open(&random, 1);
    while (!channel_has_rings(&endpoint->channel)) loop_turn(endpoint->loop, UINT64_MAX);
    for (int round = 0; round < ROUNDS; round++) {
        if (round == ROUNDS / 2) loop_allow_spinning(endpoint->loop);
        endpoint->due +=
            2 + random_u64(&random) % (round % 200 == 0 ? 4 * CHANNEL_RING_BYTES : 200);
        endpoint_send(endpoint);
        while (MIN(endpoint->sent, endpoint->received) < endpoint->due)
            loop_turn(endpoint->loop, UINT64_MAX);
    }
    return NULL;
}

static void through_a_channel(void) {
    static struct endpoint endpoints[2];
    int fds[2];
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) == 0);
    for (enum channel_origin i = CHANNEL_ACCEPTED; i <= CHANNEL_CONNECTED; i++) {
        endpoints[i].loop = loop_open();
        channel_open(&endpoints[i].channel, endpoints[i].loop, fds[i], i, endpoint_on_ready);
        channel_want(&endpoints[i].channel, LOOP_READ);
    }
    CHECK(channel_hand_over(&endpoints[CHANNEL_ACCEPTED].channel, stream_at(0, 1)) == STATUS_OK);
    endpoints[CHANNEL_ACCEPTED].sent = 1;
    side_by_side(endpoint_main, &endpoints[0], &endpoints[1]);
    for (int i = 0; i < 2; i++) {
        channel_close(&endpoints[i].channel);
        loop_close(endpoints[i].loop);
    }
}

int main(void) {
    for (size_t i = 0; i < sizeof pattern; i++) pattern[i] = (uint8_t)(i % PERIOD);
    through_a_ring();
    through_a_channel();
    printf("%d bytes through a ring, %d rounds through a channel\n", RING_STREAM_BYTES, ROUNDS);
    return 0;
}
