/* channel.c: how do two processes of one host talk without system calls?
 *
 *   accepted end  --socket: first bytes, with a memory file and two bells-->  connected end
 *   memory:       | ring to the accepted end | ring to the connected end |
 *
 * A bell is an eventfd. It is rung only for an end that sleeps, and never read (LOOP-4).
 *
 *   (CHANNEL-1) The memory is sealed at its size: nobody can take pages away under the other.
 *   (CHANNEL-2) Behind the hand-over the socket is silent. When it is readable the other end is
 *       gone; what that wrote into the ring before is received first, as from a socket.
 *   (CHANNEL-3) Only who connected takes descriptors: anybody may connect, and is nobody yet.
 */
#include "io/channel.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/file.h"
#include "io/socket.h"

#define ONE_WAY_BYTES (RING_HEAD_BYTES + CHANNEL_RING_BYTES)
#define MEMORY_BYTES  (2 * ONE_WAY_BYTES)
#define SEALS         (F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL)

/* What is handed over: the bells, by the origin of who hears them, then the memory. */
enum { GIFT_MEMORY = 2, GIFT_COUNT };

struct channel_rings {
    struct channel *channel;
    uint8_t *memory;
    struct loop_ring in, out;
    struct loop_watch bell;
    int other_bell_fd;
};

static void channel_on_socket(struct loop_watch *watch, enum loop_interest what) {
    struct channel *channel = CONTAINER_OF(watch, struct channel, socket);
    channel->ready(channel, what);
}

static void rings_on_bytes(struct loop_ring *in) {
    struct channel *channel = CONTAINER_OF(in, struct channel_rings, in)->channel;
    channel->ready(channel, LOOP_READ);
}

static void rings_on_room(struct loop_ring *out) {
    struct channel *channel = CONTAINER_OF(out, struct channel_rings, out)->channel;
    channel->ready(channel, LOOP_WRITE);
}

static void rings_on_bell(struct loop_watch *bell, enum loop_interest what) {
    (void)what;
    struct channel_rings *rings = CONTAINER_OF(bell, struct channel_rings, bell);
    loop_ring_rouse(&rings->in);
    loop_ring_rouse(&rings->out);
}

/* ---- the hand-over ---- */

/* NULL: it is not what is handed over (CHANNEL-1). */
static uint8_t *gift_map(const struct socket_gift *gift) {
    struct stat facts;
    if (gift->count != GIFT_COUNT) return NULL;
    int fd = gift->fds[GIFT_MEMORY], seals = fcntl(fd, F_GET_SEALS);
    if (seals < 0 || (seals & SEALS) != SEALS) return NULL;
    if (fstat(fd, &facts) != 0 || facts.st_size != MEMORY_BYTES) return NULL;
    void *memory = mmap(NULL, MEMORY_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    return memory == MAP_FAILED ? NULL : memory;
}

/* Its memory; NULL: the system has not all that it takes. */
static uint8_t *gift_make(struct socket_gift *gift_out) {
    int fd = memfd_create("tessera-rings", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    *gift_out = (struct socket_gift){.count = GIFT_COUNT, .fds[GIFT_MEMORY] = fd};
    for (int i = 0; i < GIFT_MEMORY; i++) gift_out->fds[i] = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    for (int i = 0; i < GIFT_COUNT; i++)
        if (gift_out->fds[i] < 0) return NULL;
    if (ftruncate(fd, MEMORY_BYTES) != 0 || fcntl(fd, F_ADD_SEALS, SEALS) != 0) return NULL;
    return gift_map(gift_out);
}

/* The gift and its memory are the channel's from now on. */
static void rings_open(struct channel *channel, const struct socket_gift *gift, uint8_t *memory) {
    struct loop *loop = channel->socket.loop;
    size_t own = channel->origin, other = 1 - own;
    struct channel_rings *rings = channel->rings = calloc(1, sizeof *rings);
    if (rings == NULL) die_no_memory("a channel");
    close(gift->fds[GIFT_MEMORY]);
    rings->channel = channel;
    rings->memory = memory;
    rings->other_bell_fd = gift->fds[other];
    loop_ring_open(&rings->in, loop, rings_on_bytes);
    loop_ring_open(&rings->out, loop, rings_on_room);
    ring_open(&rings->in.ring, RING_READER, memory + own * ONE_WAY_BYTES, CHANNEL_RING_BYTES);
    ring_open(&rings->out.ring, RING_WRITER, memory + other * ONE_WAY_BYTES, CHANNEL_RING_BYTES);
    loop_bell_open(&rings->bell, loop, gift->fds[own], rings_on_bell);
    loop_ring_watch(&rings->in);
    loop_watch_want(&channel->socket, LOOP_READ); /* CHANNEL-2 */
}

static void rings_close(struct channel_rings *rings) {
    loop_ring_ignore(&rings->in);
    loop_ring_ignore(&rings->out);
    loop_watch_close(&rings->bell);
    close(rings->bell.fd);
    close(rings->other_bell_fd);
    munmap(rings->memory, MEMORY_BYTES);
    free(rings);
}

enum status channel_hand_over(struct channel *channel, struct slice bytes) {
    CHECK(channel->origin == CHANNEL_ACCEPTED && channel->rings == NULL);
    if (!socket_is_unix(channel->socket.fd)) return STATUS_UNAVAILABLE;
    struct socket_gift gift;
    uint8_t *memory = gift_make(&gift);
    if (memory != NULL && socket_send_gift(channel->socket.fd, bytes, &gift) == STATUS_OK) {
        rings_open(channel, &gift, memory);
        return STATUS_OK;
    }
    if (memory != NULL) munmap(memory, MEMORY_BYTES);
    socket_gift_close(&gift);
    return STATUS_UNAVAILABLE;
}

static enum status channel_take_over(struct channel *channel, const struct socket_gift *gift) {
    uint8_t *memory = gift_map(gift);
    if (memory == NULL) {
        socket_gift_close(gift);
        return STATUS_END;
    }
    rings_open(channel, gift, memory);
    return STATUS_OK;
}

/* ---- life and bytes ---- */

void channel_open(struct channel *channel, struct loop *loop, int fd, enum channel_origin origin,
                  void (*ready)(struct channel *channel, enum loop_interest what)) {
    *channel = (struct channel){.origin = origin, .ready = ready};
    loop_watch_open(&channel->socket, loop, fd, channel_on_socket);
}

void channel_close(struct channel *channel) {
    if (channel->rings != NULL) rings_close(channel->rings);
    loop_watch_close(&channel->socket);
    socket_close(channel->socket.fd);
}

void channel_want(struct channel *channel, unsigned interest) {
    if (channel->rings == NULL)
        loop_watch_want(&channel->socket, interest);
    else if (interest & LOOP_WRITE)
        loop_ring_watch(&channel->rings->out);
    else
        loop_ring_ignore(&channel->rings->out);
}

/* What a read or write of `ring` said, as a socket would say it. */
static enum status rings_moved(struct channel_rings *rings, struct ring *ring, enum status status) {
    if (status == STATUS_CORRUPT) return STATUS_END;
    if (status != STATUS_OK || !ring_must_wake(ring)) return status;
    return eventfd_write(rings->other_bell_fd, 1) == 0 ? STATUS_OK : STATUS_END;
}

static enum status rings_receive(struct channel_rings *rings, uint8_t *memory, size_t *size_out) {
    struct ring *ring = &rings->in.ring;
    bool is_gone = !ring_is_ready(ring) && /* CHANNEL-2 */
                   socket_receive(rings->channel->socket.fd, memory, 1, size_out) != STATUS_BUSY;
    enum status status = rings_moved(rings, ring, ring_read(ring, memory, size_out));
    return status == STATUS_BUSY && is_gone ? STATUS_END : status;
}

enum status channel_receive(struct channel *channel, uint8_t *memory, size_t size,
                            size_t *size_out) {
    if (channel->rings != NULL) {
        CHECK(size >= CHANNEL_RING_BYTES);
        return rings_receive(channel->rings, memory, size_out);
    }
    int fd = channel->socket.fd;
    if (channel->origin == CHANNEL_ACCEPTED) /* CHANNEL-3 */
        return socket_receive(fd, memory, size, size_out);
    struct socket_gift gift;
    enum status status = socket_receive_gift(fd, memory, size, size_out, &gift);
    return status == STATUS_OK && gift.count > 0 ? channel_take_over(channel, &gift) : status;
}

enum status channel_send(struct channel *channel, struct slice bytes, size_t *size_out) {
    struct channel_rings *rings = channel->rings;
    if (rings == NULL) return socket_send(channel->socket.fd, bytes, size_out);
    return rings_moved(rings, &rings->out.ring, ring_write(&rings->out.ring, bytes, size_out));
}
