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
#include "io/io.h"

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

struct talker {
    struct loop *loop;
    struct channel channel;
    size_t due, sent, received;
    uint8_t got[CHANNEL_RING_BYTES];
};

static void talker_send(struct talker *talker) {
    size_t size = MIN(talker->due - talker->sent, (size_t)CHANNEL_RING_BYTES);
    CHECK(channel_send(&talker->channel, stream_at(talker->sent, size), &size) != STATUS_END);
    talker->sent += size;
    channel_want(&talker->channel, talker->sent < talker->due ? LOOP_READ | LOOP_WRITE : LOOP_READ);
}

static void talker_on_ready(struct channel *channel, enum loop_interest what) {
    struct talker *talker = CONTAINER_OF(channel, struct talker, channel);
    size_t size = 0;
    if (what == LOOP_WRITE) {
        talker_send(talker);
        return;
    }
    CHECK(channel_receive(channel, talker->got, sizeof talker->got, &size) != STATUS_END);
    CHECK(slice_equal(slice_of(talker->got, size), stream_at(talker->received, size)));
    talker->received += size;
}

static void *talker_main(void *argument) {
    struct talker *talker = argument;
    struct random random;
    random_open(&random, 1);
    while (!channel_has_rings(&talker->channel)) loop_turn(talker->loop, UINT64_MAX);
    for (int round = 0; round < ROUNDS; round++) {
        if (round == ROUNDS / 2) loop_allow_spinning(talker->loop);
        talker->due += 2 + random_u64(&random) % (round % 200 == 0 ? 4 * CHANNEL_RING_BYTES : 200);
        talker_send(talker);
        while (MIN(talker->sent, talker->received) < talker->due)
            loop_turn(talker->loop, UINT64_MAX);
    }
    return NULL;
}

static void through_a_channel(void) {
    static struct talker talkers[2];
    int fds[2];
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) == 0);
    for (enum channel_origin i = CHANNEL_ACCEPTED; i <= CHANNEL_CONNECTED; i++) {
        talkers[i].loop = loop_open();
        channel_open(&talkers[i].channel, talkers[i].loop, fds[i], i, talker_on_ready);
        channel_want(&talkers[i].channel, LOOP_READ);
    }
    CHECK(channel_hand_over(&talkers[CHANNEL_ACCEPTED].channel, stream_at(0, 1)) == STATUS_OK);
    talkers[CHANNEL_ACCEPTED].sent = 1;
    side_by_side(talker_main, &talkers[0], &talkers[1]);
    for (int i = 0; i < 2; i++) {
        channel_close(&talkers[i].channel);
        loop_close(talkers[i].loop);
    }
}

int main(void) {
    for (size_t i = 0; i < sizeof pattern; i++) pattern[i] = (uint8_t)(i % PERIOD);
    through_a_ring();
    through_a_channel();
    printf("%d bytes through a ring, %d rounds through a channel\n", RING_STREAM_BYTES, ROUNDS);
    return 0;
}
