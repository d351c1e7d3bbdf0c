/* packet.c: the framing of MySQL packets.
 *
 *     | payload size 3 | sequence number 1 | payload |
 *
 * A payload of 16 MiB - 1 bytes or more is cut into pieces of that size, and a shorter piece ends
 * it. The sequence numbers of replies are not checked, because they say nothing that the order of
 * the stream does not.
 */
#include "client/codec.h"
#include "protocol/mysql/protocol.h"

#define HEADER_BYTES    ((size_t)4)
#define PIECE_BYTES_MAX ((size_t)0xffffff)

void tessera_packet_begin(struct stream *stream) {
    stream->packet_at = stream->output.size;
    vector_zeros(&stream->output, HEADER_BYTES);
}

void tessera_packet_begin_command(struct stream *stream, uint8_t command) {
    stream->sequence = 0;
    tessera_packet_begin(stream);
    vector_integer(&stream->output, command, 1);
}

void tessera_packet_end(struct stream *stream) {
    struct vector *output = &stream->output;
    if (output->failed) return;
    size_t size = output->size - stream->packet_at - HEADER_BYTES;
    size_t last = size / PIECE_BYTES_MAX;
    if (vector_push(output, last * HEADER_BYTES) == NULL) return;
    /* The pieces move from the last to the first, to make room for their headers. */
    uint8_t *packet = output->data + stream->packet_at;
    for (size_t i = last + 1; i-- > 0;) {
        size_t piece = i == last ? size % PIECE_BYTES_MAX : PIECE_BYTES_MAX;
        uint8_t *header = packet + i * (HEADER_BYTES + PIECE_BYTES_MAX);
        if (i > 0) memmove(header + HEADER_BYTES, header + HEADER_BYTES - i * HEADER_BYTES, piece);
        store_le24(header, (uint32_t)piece);
        header[3] = (uint8_t)(stream->sequence + i);
    }
    stream->sequence = (uint8_t)(stream->sequence + last + 1);
}

void tessera_packet_query(struct stream *stream, const char *sql) {
    tessera_packet_begin_command(stream, COMMAND_QUERY);
    vector_text(&stream->output, sql);
    tessera_packet_end(stream);
}

enum packet_result tessera_packet_take(struct stream *stream, size_t size_max,
                                       struct slice *payload_out) {
    const struct vector *input = &stream->input;
    size_t at = stream->consumed, size = 0, piece;
    uint8_t sequence;
    do {
        if (input->size - at < HEADER_BYTES) return PACKET_INCOMPLETE;
        piece = load_le24(input->data + at);
        sequence = input->data[at + 3];
        size += piece;
        if (size > size_max) return PACKET_TOO_LARGE;
        if (input->size - at - HEADER_BYTES < piece) return PACKET_INCOMPLETE;
        at += HEADER_BYTES + piece;
    } while (piece == PIECE_BYTES_MAX);
    uint8_t *payload = input->data + stream->consumed + HEADER_BYTES;
    for (size_t joined = PIECE_BYTES_MAX; joined < size; joined += PIECE_BYTES_MAX) {
        size_t header_bytes = joined / PIECE_BYTES_MAX * HEADER_BYTES;
        memmove(payload + joined, payload + joined + header_bytes,
                MIN(size - joined, PIECE_BYTES_MAX));
    }
    stream->consumed = at;
    stream->sequence = (uint8_t)(sequence + 1);
    *payload_out = slice_of(payload, size);
    return PACKET_TAKEN;
}
