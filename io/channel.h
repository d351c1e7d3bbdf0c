/* io/channel.h: a bidirectional byte stream to another process, over a socket or shared memory.
 *
 * Every channel begins as a socket. On a Unix socket, the accepting end may hand over a pair of
 * shared-memory rings (io/ring.h). All data then goes through the rings, and the socket only
 * signals that the other end has gone. The functions for sending and receiving work the same in
 * both cases.
 */
#ifndef IO_CHANNEL_H
#define IO_CHANNEL_H

#include "base/limits.h"
#include "io/loop.h"

#define CHANNEL_RING_BYTES (256 * KIB) /* The capacity in each direction. */

enum channel_origin { CHANNEL_ACCEPTED, CHANNEL_CONNECTED };

/* One end of a channel. It is embedded in its owner, and must not move while it is open. */
struct channel {
    struct loop_watch socket;
    enum channel_origin origin;
    struct channel_rings *rings; /* NULL while the data goes through the socket. */
    void (*ready)(struct channel *channel, enum loop_interest what);
};

/* Opens a channel that takes ownership of `fd`. `ready` is called like the callback of a
 * loop_watch, and may close the channel. It is not called before channel_want. */
void channel_open(struct channel *channel, struct loop *loop, int fd, enum channel_origin origin,
                  void (*ready)(struct channel *channel, enum loop_interest what));
void channel_close(struct channel *channel);
/* Selects the events for which `ready` is called, as bits of enum loop_interest. With rings,
 * LOOP_READ is always selected. */
void channel_want(struct channel *channel, unsigned interest);

/* Sends a short message together with new rings, and switches the channel to them. The socket must
 * be drained in both directions, and the other end must send nothing until it has this message.
 * Returns STATUS_UNAVAILABLE if the socket is not a Unix socket or resources are short. Nothing was
 * sent then, and the channel stays a socket. */
MUST_USE enum status channel_hand_over(struct channel *channel, struct slice bytes);
static inline bool channel_has_rings(const struct channel *channel) {
    return channel->rings != NULL;
}

/* These work like socket_receive and socket_send, and also return STATUS_END for a corrupt ring.
 * With rings, the receive buffer must have at least CHANNEL_RING_BYTES. */
MUST_USE enum status channel_receive(struct channel *channel, uint8_t *memory, size_t size,
                                     size_t *size_out);
MUST_USE enum status channel_send(struct channel *channel, struct slice bytes, size_t *size_out);

#endif
