/* server/driver/link_stream.h: the buffered bytes of a connection between two processes, which are
 * encrypted with TLS 1.3 if the connection is TCP.
 *
 *   (LINK-STREAM-1) Messages are buffered in clear, and encrypted when they are sent. So all
 *       messages of a turn share one TLS record and one system call.
 *   (LINK-STREAM-2) A handshake is sent in small packets. A path that drops large packets then
 *       fails in the probe that follows (PEERS-9), which tells the operator the true cause.
 *   (LINK-STREAM-3) The sender changes its key after 2^22 records, well within the limit of AES-GCM
 *       (RFC 8446, 5.5).
 */
#ifndef SERVER_DRIVER_LINK_STREAM_H
#define SERVER_DRIVER_LINK_STREAM_H

#include "base/bytes.h"
#include "base/status.h"

struct tls;

/* A buffer from malloc whose valid bytes are [start, end). */
struct stream_bytes {
    uint8_t *data;
    size_t start, end, capacity;
};

/* Returns room for at least `more` bytes after the end. */
uint8_t *stream_bytes_room(struct stream_bytes *bytes, size_t more);
static inline struct slice stream_bytes_held(const struct stream_bytes *bytes) {
    return slice_of(bytes_after(bytes->data, bytes->start), bytes->end - bytes->start);
}
/* Frees the buffer's memory, which may not come from malloc, and leaves the buffer empty. */
void stream_bytes_free(struct stream_bytes *bytes);
/* Frees the buffer's memory if it is large and empty. */
void stream_bytes_shrink(struct stream_bytes *bytes);

/* A new stream has all fields 0. Its owner sets `tls` for a TCP connection. */
struct link_stream {
    struct stream_bytes in, out; /* Both are in clear. */
    struct tls *tls;
    uint32_t record_count; /* The records that were sent with the present key. */
};

void link_stream_close(struct link_stream *stream);

/* Returns room in `in` for at least `size_min` bytes from the socket. */
static inline uint8_t *link_stream_room(struct link_stream *stream, size_t size_min,
                                        size_t *size_out) {
    uint8_t *room = stream_bytes_room(&stream->in, size_min);
    *size_out = stream->in.capacity - stream->in.end;
    return room;
}
/* Takes `size` bytes that were received into that room, and adds their clear text to `in`. Returns
 * CORRUPT if the peer does not speak TLS 1.3 or bytes were changed, and END if it has closed the
 * session. */
MUST_USE enum status link_stream_take(struct link_stream *stream, size_t size);

enum link_packets { LINK_PACKETS_FULL, LINK_PACKETS_SMALL /* LINK-STREAM-2 */ };
/* Encrypts and sends as much as the socket takes, up to about 1 MiB. The stream must have `tls`.
 * Returns BUSY if more can be sent when the socket is writable, and END if the peer has gone. */
MUST_USE enum status link_stream_send(struct link_stream *stream, int fd,
                                      enum link_packets packets);

#endif
