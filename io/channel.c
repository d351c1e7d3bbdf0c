/* channel.c: switches a Unix socket to shared-memory rings, which need no system calls under load.
 *
 * The accepting end passes three descriptors over the socket. One is a memory file with a ring for
 * each direction. The other two are doorbells, one eventfd for each end. A doorbell is written only
 * when its end sleeps, and is never read (LOOP-4).
 *
 *   (CHANNEL-1) The size of the memory file is sealed, so neither process can shrink it and make
 *       the other one fault.
 *   (CHANNEL-2) Nothing is sent on the socket after the switch, so it becomes readable only when
 *       the other end has gone. Data that is still in the ring is delivered before the end of the
 *       stream.
 *   (CHANNEL-3) Only the connecting end accepts descriptors, because any process may connect, and
 *       is not authenticated at that point.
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

/* The order of the passed descriptors. The two doorbells (eventfds) come first, indexed by the enum
 * channel_origin of the end that they wake, and then the memory file. */
enum { PASSED_MEMORY = 2, PASSED_COUNT };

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
    loop_ring_wake(&rings->in);
    loop_ring_wake(&rings->out);
}

/* ---- switching to shared memory ---- */

/* Maps the rings' memory file. Returns NULL unless it has the expected size and is sealed, so that
 * the other process cannot shrink it (CHANNEL-1). */
static uint8_t *rings_map(const struct socket_fds *passed) {
    struct stat facts;
    if (passed->count != PASSED_COUNT) return NULL;
    int fd = passed->fds[PASSED_MEMORY], seals = fcntl(fd, F_GET_SEALS);
    if (seals < 0 || (seals & SEALS) != SEALS) return NULL;
    if (fstat(fd, &facts) != 0 || facts.st_size != MEMORY_BYTES) return NULL;
    void *memory = mmap(NULL, MEMORY_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    return memory == MAP_FAILED ? NULL : memory;
}

/* Creates the rings' shared memory file and the two doorbells (eventfds that wake each end).
 * Returns the mapped memory, or NULL on failure. The caller closes the descriptors after a failure.
 */
static uint8_t *rings_create(struct socket_fds *passed_out) {
    int fd = memfd_create("tessera-rings", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    *passed_out = (struct socket_fds){.count = PASSED_COUNT, .fds[PASSED_MEMORY] = fd};
    for (int i = 0; i < PASSED_MEMORY; i++)
        passed_out->fds[i] = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    for (int i = 0; i < PASSED_COUNT; i++)
        if (passed_out->fds[i] < 0) return NULL;
    if (ftruncate(fd, MEMORY_BYTES) != 0 || fcntl(fd, F_ADD_SEALS, SEALS) != 0) return NULL;
    return rings_map(passed_out);
}

/* Switches the channel to rings. It takes ownership of the descriptors and of the mapping. */
static void rings_open(struct channel *channel, const struct socket_fds *passed, uint8_t *memory) {
    struct loop *loop = channel->socket.loop;
    size_t own = channel->origin, other = 1 - own;
    struct channel_rings *rings = channel->rings = calloc(1, sizeof *rings);
    if (rings == NULL) die_no_memory("a channel");
    close(passed->fds[PASSED_MEMORY]);
    rings->channel = channel;
    rings->memory = memory;
    rings->other_bell_fd = passed->fds[other];
    loop_ring_open(&rings->in, loop, rings_on_bytes);
    loop_ring_open(&rings->out, loop, rings_on_room);
    ring_open(&rings->in.ring, RING_READER, memory + own * ONE_WAY_BYTES, CHANNEL_RING_BYTES);
    ring_open(&rings->out.ring, RING_WRITER, memory + other * ONE_WAY_BYTES, CHANNEL_RING_BYTES);
    loop_doorbell_open(&rings->bell, loop, passed->fds[own], rings_on_bell);
    loop_ring_watch(&rings->in);
    /* The socket now carries no data, so it becomes readable only when the other end has gone
     * (CHANNEL-2). */
    loop_watch_want(&channel->socket, LOOP_READ);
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
    struct socket_fds passed;
    uint8_t *memory = rings_create(&passed);
    if (memory != NULL && socket_send_fds(channel->socket.fd, bytes, &passed) == STATUS_OK) {
        rings_open(channel, &passed, memory);
        return STATUS_OK;
    }
    if (memory != NULL) munmap(memory, MEMORY_BYTES);
    socket_fds_close(&passed);
    return STATUS_UNAVAILABLE;
}

static enum status channel_take_over(struct channel *channel, const struct socket_fds *passed) {
    uint8_t *memory = rings_map(passed);
    if (memory == NULL) {
        socket_fds_close(passed);
        return STATUS_END;
    }
    rings_open(channel, passed, memory);
    return STATUS_OK;
}

/* ---- opening, sending and receiving ---- */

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

/* Finishes a read or write on `ring`. It wakes the other end if necessary, and converts the status
 * to that of a socket. */
static enum status rings_moved(struct channel_rings *rings, struct ring *ring, enum status status) {
    if (status == STATUS_CORRUPT) return STATUS_END;
    if (status != STATUS_OK || !ring_must_wake(ring)) return status;
    return eventfd_write(rings->other_bell_fd, 1) == 0 ? STATUS_OK : STATUS_END;
}

static enum status rings_receive(struct channel_rings *rings, uint8_t *memory, size_t *size_out) {
    struct ring *ring = &rings->in.ring;
    /* Drain the ring before reporting the end (CHANNEL-2). */
    bool is_gone = !ring_is_ready(ring) &&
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
    /* The accepting end takes no file descriptors, because its peer may be any process and is not
     * authenticated yet (CHANNEL-3). */
    if (channel->origin == CHANNEL_ACCEPTED) return socket_receive(fd, memory, size, size_out);
    struct socket_fds passed;
    enum status status = socket_receive_fds(fd, memory, size, size_out, &passed);
    return status == STATUS_OK && passed.count > 0 ? channel_take_over(channel, &passed) : status;
}

enum status channel_send(struct channel *channel, struct slice bytes, size_t *size_out) {
    struct channel_rings *rings = channel->rings;
    if (rings == NULL) return socket_send(channel->socket.fd, bytes, size_out);
    return rings_moved(rings, &rings->out.ring, ring_write(&rings->out.ring, bytes, size_out));
}
