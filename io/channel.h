/* io/channel.h: a stream of bytes to another process and back, by a socket or by shared memory.
 *
 * Every channel begins as a socket. On a unix socket the end that accepted may hand over a pair of
 * rings; from then on bytes take these, and the socket only tells that the other end is gone. Who
 * sends and receives sees no difference.
 */
#ifndef IO_CHANNEL_H
#define IO_CHANNEL_H

#include "base/limits.h"
#include "io/loop.h"

#define CHANNEL_RING_BYTES (256 * KIB) /* each way */

enum channel_origin { CHANNEL_ACCEPTED, CHANNEL_CONNECTED };

/* Lives in its owner; must not move while it is open. */
struct channel {
    struct loop_watch socket;
    enum channel_origin origin;
    struct channel_rings *rings; /* NULL: bytes take the socket */
    void (*ready)(struct channel *channel, enum loop_interest what);
};

/* The socket is the channel's from now on. `ready` is called as a loop_watch's is, and may close
 * the channel. Nothing is wanted yet. */
void channel_open(struct channel *channel, struct loop *loop, int fd, enum channel_origin origin,
                  void (*ready)(struct channel *channel, enum loop_interest what));
void channel_close(struct channel *channel);
/* Bits of enum loop_interest; with rings, LOOP_READ is among them. */
void channel_want(struct channel *channel, unsigned interest);

/* Sends `bytes`, which are few, and rings with them. Each end has received all that the other has
 * sent so far, and the other end sends no more before it has these. UNAVAILABLE: nothing
 * was sent and the channel stays a socket: it is no unix socket, or there is no memory. */
MUST_USE enum status channel_hand_over(struct channel *channel, struct slice bytes);
static inline bool channel_has_rings(const struct channel *channel) {
    return channel->rings != NULL;
}

/* As socket_receive and socket_send; END also for a ring that is damaged. With rings, `size` is
 * CHANNEL_RING_BYTES at least. */
MUST_USE enum status channel_receive(struct channel *channel, uint8_t *memory, size_t size,
                                     size_t *size_out);
MUST_USE enum status channel_send(struct channel *channel, struct slice bytes, size_t *size_out);

#endif
