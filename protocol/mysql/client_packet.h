/* protocol/mysql/client_packet.h: the framing of MySQL packets in a client's buffers.
 *
 *     | payload size 3 | sequence number 1 | payload |
 *
 * A payload of 16 MiB - 1 bytes or more is cut into pieces of that size, and a shorter piece ends
 * it. The sequence numbers of replies are not checked, because they say nothing that the order of
 * the stream does not. libtessera uses this header, so nothing here may CHECK.
 */
#ifndef PROTOCOL_MYSQL_CLIENT_PACKET_H
#define PROTOCOL_MYSQL_CLIENT_PACKET_H

#include "base/bytes.h"
#include "base/limits.h"

#define PIECE_HEADER_BYTES ((size_t)4)

/* The first byte of a reply. */
enum { MARK_OK = 0x00, MARK_MORE = 0x01, MARK_END = 0xfe, MARK_ERROR = 0xff };

/* Returns the size of all headers but the first, for a payload of this size. */
static inline size_t client_packet_growth(size_t size) {
    return size / PACKET_PIECE_BYTES_MAX * PIECE_HEADER_BYTES;
}

/* Writes the headers of a packet, and advances *sequence. `packet` has room for one header, then
 * the payload of `size` bytes, and then room for client_packet_growth(size) bytes. */
static inline void client_packet_split(uint8_t *packet, size_t size, uint8_t *sequence) {
    const size_t last = size / PACKET_PIECE_BYTES_MAX;
    /* The pieces move from the last to the first, to make room for their headers. */
    for (size_t i = last + 1; i-- > 0;) {
        size_t piece = i == last ? size % PACKET_PIECE_BYTES_MAX : PACKET_PIECE_BYTES_MAX;
        uint8_t *header = packet + i * (PIECE_HEADER_BYTES + PACKET_PIECE_BYTES_MAX);
        uint8_t *to = header + PIECE_HEADER_BYTES;
        if (i > 0) memmove(to, to - i * PIECE_HEADER_BYTES, piece);
        store_le24(header, (uint32_t)piece);
        header[3] = (uint8_t)(*sequence + i);
    }
    *sequence = (uint8_t)(*sequence + last + 1);
}

enum packet_result { PACKET_TAKEN, PACKET_INCOMPLETE, PACKET_TOO_LARGE };

struct client_packet {
    struct slice payload;
    size_t end;             /* The offset in the input at which the next packet begins. */
    uint8_t reply_sequence; /* The sequence number of a reply to this packet. */
};

/* Finds the first packet between the offsets `begin` and `end`, and joins its pieces in place. */
static inline enum packet_result client_packet_join(uint8_t *input, size_t begin, size_t end,
                                                    size_t size_max, struct client_packet *out) {
    size_t at = begin, size = 0, piece;
    uint8_t sequence;
    do {
        if (end - at < PIECE_HEADER_BYTES) return PACKET_INCOMPLETE;
        piece = load_le24(input + at);
        sequence = input[at + 3];
        size += piece;
        if (size > size_max) return PACKET_TOO_LARGE;
        if (end - at - PIECE_HEADER_BYTES < piece) return PACKET_INCOMPLETE;
        at += PIECE_HEADER_BYTES + piece;
    } while (piece == PACKET_PIECE_BYTES_MAX);
    uint8_t *payload = input + begin + PIECE_HEADER_BYTES;
    for (size_t done = PACKET_PIECE_BYTES_MAX; done < size; done += PACKET_PIECE_BYTES_MAX)
        memmove(payload + done, payload + done + client_packet_growth(done),
                MIN(size - done, PACKET_PIECE_BYTES_MAX));
    *out = (struct client_packet){slice_of(payload, size), at, (uint8_t)(sequence + 1)};
    return PACKET_TAKEN;
}

/* Returns the number of an ERR packet, and at most 1 KiB of its message. */
static inline uint16_t client_packet_error(struct slice payload, struct slice *message_out) {
    enum { SQLSTATE_BYTES = 6 };
    struct reader reader = reader_of(payload);
    (void)reader_u8(&reader);
    const uint16_t number = reader_u16(&reader);
    if (reader_left(&reader) > 0 && *reader.at == '#') (void)reader_take(&reader, SQLSTATE_BYTES);
    *message_out = reader_take(&reader, MIN(reader_left(&reader), KIB));
    return number;
}

#endif
