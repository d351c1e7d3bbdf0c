/* protocol/mysql/packet.h: splits received bytes into MySQL packets, and assembles packets for
 * sending. */
#ifndef PROTOCOL_MYSQL_PACKET_H
#define PROTOCOL_MYSQL_PACKET_H

#include "base/limits.h"
#include "base/status.h"
#include "protocol/buffer/buffer.h"
#include "protocol/mysql/lenenc.h"

#define PACKET_HEADER_BYTES ((size_t)4)

/* The received bytes, and the progress within the next packet. packet.c shows the layout. */
struct packet_input {
    struct input bytes;
    /* For a packet that arrives in pieces of 16 MiB: the payload bytes at bytes.start whose piece
     * headers have already been removed. */
    size_t joined;
    bool drops_last_piece; /* packet_drop is discarding the last piece of a packet. */
    size_t drop_bytes;     /* The bytes of the current piece that packet_drop has yet to discard. */
};

/* Returns the received part of the next packet's payload. The packet's header must have arrived. */
struct slice packet_beginning(const struct packet_input *input);
/* Discards the next packet as it arrives, without buffering it. Returns STATUS_END if more bytes
 * are needed, and STATUS_OK when the whole packet is gone. */
MUST_USE enum status packet_drop(struct packet_input *input, uint8_t *sequence);

/* Says whether sequence numbers are checked. With compression they are not, because the compressed
 * packets have their own, and clients differ in how they number the inner ones. */
enum packet_order { PACKET_ORDER_CHECKED, PACKET_ORDER_ADOPTED };

/* Consumes the next packet and returns its payload, with its pieces of 16 MiB joined. *sequence is
 * the expected sequence number, and advances with each header. Returns
 *     STATUS_END          more bytes are needed
 *     STATUS_TOO_LARGE    the payload exceeds `bytes_max`; the header alone decides this
 *     STATUS_WRONG_ORDER  a header has the wrong sequence number
 */
MUST_USE enum status packet_take(struct packet_input *input, size_t bytes_max,
                                 enum packet_order order, uint8_t *sequence,
                                 struct slice *payload_out);

/* To send a packet, call packet_begin, write the payload, and call packet_end. packet_end fills in
 * the headers and advances *sequence. */
void packet_begin(struct output *output);
void packet_end(struct output *output, uint8_t *sequence);
/* Completes the full pieces of 16 MiB of the unfinished packet, so that they can be sent while the
 * rest is still being written. */
void packet_cut(struct output *output, uint8_t *sequence);
/* Removes the unfinished packet from the output. */
void packet_abandon(struct output *output);

static inline void output_text_nul(struct output *output, struct slice text) {
    output_bytes(output, text);
    output_u8(output, 0);
}
static inline void output_lenenc(struct output *output, uint64_t value) {
    output_wrote(output, lenenc_write(output_room(output, LENENC_BYTES_MAX), value));
}
static inline void output_lenenc_slice(struct output *output, struct slice bytes) {
    uint8_t *to = lenenc_write(output_room(output, LENENC_BYTES_MAX + bytes.size), bytes.size);
    if (bytes.size > 0) memcpy(to, bytes.data, bytes.size);
    output_wrote(output, to + bytes.size);
}

#endif
