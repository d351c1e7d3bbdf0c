/* packet.c: the packet framing of the MySQL protocol.
 *
 * packet: | size: 3 bytes | sequence: 1 | size bytes |
 *
 * A payload of 16 MiB - 1 bytes or more is sent in pieces of exactly that size, followed by a
 * shorter piece, which may be empty.
 *
 * Received bytes collect in one buffer. The payload of a single piece is returned in place. For a
 * packet of several pieces, the bytes after each inner header are moved over that header, so that
 * the payload is contiguous too:
 *
 *      start          + joined                             end
 *   ...| payload so far | header | piece ...                 |
 *
 *   (PACKET-1) The size and the sequence number are checked as soon as the header has arrived.
 *
 * An outgoing payload is written after a gap for its header, which packet_end fills in. A payload
 * of 16 MiB or more is moved apart afterwards to insert the further headers. That case is rare, so
 * the copy is acceptable.
 */
#include "protocol/mysql/packet.h"

/* Removes the header of a complete piece, so that its payload directly follows that of the earlier
 * pieces. */
static void packet_join(struct packet_input *input, size_t piece_size) {
    uint8_t *header = input->bytes.data + input->bytes.start + input->joined;
    if (input->joined == 0) {
        input->bytes.start += PACKET_HEADER_BYTES;
    } else {
        uint8_t *piece = header + PACKET_HEADER_BYTES;
        memmove(header, piece, (size_t)(input->bytes.data + input->bytes.end - piece));
        input->bytes.end -= PACKET_HEADER_BYTES;
    }
    input->joined += piece_size;
    CHECK(input->bytes.start + input->joined <= input->bytes.end);
}

enum status packet_take(struct packet_input *input, size_t bytes_max, enum packet_order order,
                        uint8_t *sequence, struct slice *payload_out) {
    for (;;) {
        size_t left = input_size(&input->bytes) - input->joined;
        if (left < PACKET_HEADER_BYTES) return STATUS_END;
        const uint8_t *header = input->bytes.data + input->bytes.start + input->joined;
        size_t piece_size = load_le24(header);
        /* The header alone shows a wrong sequence number (PACKET-1). */
        if (order == PACKET_ORDER_CHECKED && header[3] != *sequence) return STATUS_WRONG_ORDER;
        if (input->joined + piece_size > bytes_max) return STATUS_TOO_LARGE;
        if (left - PACKET_HEADER_BYTES < piece_size) return STATUS_END;
        *sequence = (uint8_t)(header[3] + 1);
        packet_join(input, piece_size);
        if (piece_size == PACKET_PIECE_BYTES_MAX) continue;
        *payload_out = slice_of(input->bytes.data + input->bytes.start, input->joined);
        input->bytes.start += input->joined;
        input->joined = 0;
        return STATUS_OK;
    }
}

struct slice packet_beginning(const struct packet_input *input) {
    const struct slice bytes =
        slice_of(input->bytes.data + input->bytes.start, input_size(&input->bytes));
    return input->joined > 0 ? bytes : slice_part(bytes, PACKET_HEADER_BYTES, bytes.size);
}

enum status packet_drop(struct packet_input *input, uint8_t *sequence) {
    input->bytes.start += input->joined;
    input->joined = 0;
    for (;;) {
        size_t size = MIN(input->drop_bytes, input_size(&input->bytes));
        input->bytes.start += size;
        input->drop_bytes -= size;
        if (input->drop_bytes == 0 && input->drops_last_piece) {
            input->drops_last_piece = false;
            return STATUS_OK;
        }
        if (input->drop_bytes > 0 || input_size(&input->bytes) < PACKET_HEADER_BYTES) {
            input_release(&input->bytes);
            return STATUS_END;
        }
        const uint8_t *header = input->bytes.data + input->bytes.start;
        input->drop_bytes = load_le24(header);
        input->drops_last_piece = input->drop_bytes < PACKET_PIECE_BYTES_MAX;
        *sequence = (uint8_t)(header[3] + 1);
        input->bytes.start += PACKET_HEADER_BYTES;
    }
}

void packet_begin(struct output *output) {
    CHECK(output->unfinished_at == OUTPUT_ALL_FINISHED);
    (void)output_room(output, PACKET_HEADER_BYTES);
    output->unfinished_at = output->size;
    output->size += PACKET_HEADER_BYTES;
}

void packet_abandon(struct output *output) {
    if (output->unfinished_at != OUTPUT_ALL_FINISHED) output->size = output->unfinished_at;
    output->unfinished_at = OUTPUT_ALL_FINISHED;
}

static void header_write(uint8_t *header, size_t size, uint8_t sequence) {
    CHECK(size <= PACKET_PIECE_BYTES_MAX);
    store_le24(header, (uint32_t)size);
    header[3] = sequence;
}

/* Splits a long payload into pieces of 16 MiB. To make room for their headers, piece i moves up by
 * i header sizes. The last piece moves first, so that none is overwritten. */
void packet_cut(struct output *output, uint8_t *sequence) {
    CHECK(output->unfinished_at != OUTPUT_ALL_FINISHED);
    size_t size = output->size - output->unfinished_at - PACKET_HEADER_BYTES;
    size_t full = size / PACKET_PIECE_BYTES_MAX;
    if (full == 0) return;
    (void)output_room(output, full * PACKET_HEADER_BYTES);
    uint8_t *header = output->data + output->unfinished_at, *payload = header + PACKET_HEADER_BYTES;
    for (size_t i = full; i > 0; i--) {
        size_t from = i * PACKET_PIECE_BYTES_MAX;
        memmove(payload + from + i * PACKET_HEADER_BYTES, payload + from,
                MIN(PACKET_PIECE_BYTES_MAX, size - from));
    }
    for (size_t i = 0; i < full; i++, header += PACKET_HEADER_BYTES + PACKET_PIECE_BYTES_MAX)
        header_write(header, PACKET_PIECE_BYTES_MAX, (*sequence)++);
    output->unfinished_at = (size_t)(header - output->data);
    output->size += full * PACKET_HEADER_BYTES;
}

void packet_end(struct output *output, uint8_t *sequence) {
    CHECK(output->unfinished_at != OUTPUT_ALL_FINISHED);
    if (output->size - output->unfinished_at >= PACKET_PIECE_BYTES_MAX)
        packet_cut(output, sequence);
    size_t size = output->size - output->unfinished_at - PACKET_HEADER_BYTES;
    header_write(output->data + output->unfinished_at, size, (*sequence)++);
    output->unfinished_at = OUTPUT_ALL_FINISHED;
}
