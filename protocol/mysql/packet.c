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
 *   (PACKET-1) A pinned payload never moves. If the buffer must grow or be compacted meanwhile, the
 *       unconsumed bytes go to a new buffer, and the old one is kept until input_release.
 *   (PACKET-2) The size and the sequence number are checked as soon as the header has arrived.
 *   (PACKET-3) The buffer grows with the bytes that have arrived, and never by the size that a
 *       header claims. A client therefore cannot reserve memory without sending data.
 *
 * An outgoing payload is written after a gap for its header, which packet_end fills in. A payload
 * of 16 MiB or more is moved apart afterwards to insert the further headers. That case is rare, so
 * the copy is acceptable.
 */
#include "protocol/mysql/packet.h"

#define INPUT_BYTES_MIN  ((size_t)1024)
#define OUTPUT_BYTES_MIN ((size_t)2048)
/* Up to this size the output buffer grows fourfold, and beyond it twofold. */
#define OUTPUT_BYTES_FEW ((size_t)32768)

void input_open(struct input *input, struct chunk_source *source) {
    *input = (struct input){.source = source};
}

static void input_give_kept(struct input *input) {
    if (input->kept != NULL) input->source->give(input->source, input->kept, input->kept_capacity);
    input->kept = NULL;
}

static void input_give_data(struct input *input) {
    if (input->data != NULL) input->source->give(input->source, input->data, input->capacity);
    input->data = NULL;
    input->capacity = input->start = input->end = 0;
}

void input_close(struct input *input) {
    input_give_kept(input);
    input_give_data(input);
}

/* Tries to grow the buffer without copying it, because copying a long packet would block the other
 * connections. Returns false if the caller has to copy. */
static bool input_widen(struct input *input, size_t capacity) {
    struct chunk_source *source = input->source;
    if (input->is_pinned || input->data == NULL || source->widen == NULL) return false;
    /* Most of the buffer is already consumed, so copying the rest is better. */
    if (input->start > input_size(input)) return false;
    uint8_t *data = source->widen(source, input->data, input->capacity, input->start + capacity);
    if (data == NULL) return false;
    input->data = data;
    input->capacity = input->start + capacity;
    return true;
}

/* Moves the unconsumed bytes to a larger buffer. The old buffer is kept if it contains a pinned
 * payload, which the running command still points into (PACKET-1). */
static void input_move(struct input *input, size_t needed) {
    size_t live = input_size(input);
    /* Grow by the bytes that arrive, never by the size that a header claims (PACKET-3). */
    size_t capacity = MAX(INPUT_BYTES_MIN, needed + needed / INPUT_SPARE_DIVISOR);
    if (input_widen(input, capacity)) return;
    uint8_t *data = input->source->take(input->source, capacity);
    if (live > 0) memcpy(data, input->data + input->start, live);
    if (input->is_pinned && input->kept == NULL && input->data != NULL) {
        input->kept = input->data;
        input->kept_capacity = input->capacity;
    } else if (input->data != NULL) {
        input->source->give(input->source, input->data, input->capacity);
    }
    input->data = data;
    input->capacity = capacity;
    input->start = 0;
    input->end = live;
}

uint8_t *input_room(struct input *input, size_t more) {
    if (input->capacity - input->end >= more) return input->data + input->end;
    size_t needed = input_size(input) + more;
    /* A pinned payload in this buffer must not move, because the running command points into it
     * (PACKET-1). */
    bool is_fixed = input->is_pinned && input->kept == NULL;
    bool is_cheap = input_size(input) <= PACKET_PIECE_BYTES_MAX;
    if (!is_fixed && is_cheap && needed <= input->capacity) {
        memmove(input->data, input->data + input->start, input_size(input));
        input->end = input_size(input);
        input->start = 0;
    } else {
        input_move(input, needed);
    }
    CHECK(input->capacity - input->end >= more);
    return input->data + input->end;
}

void input_added(struct input *input, size_t size) {
    CHECK(size <= input->capacity - input->end);
    input->end += size;
}

void input_pin(struct input *input) {
    CHECK(!input->is_pinned);
    input->is_pinned = 1;
}

void input_release(struct input *input) {
    input->is_pinned = 0;
    input_give_kept(input);
    if (input->start != input->end) return;
    input->start = input->end = 0;
    if (input->capacity > BUFFER_IDLE_BYTES) input_give_data(input);
}

/* Removes the header of a complete piece, so that its payload directly follows that of the earlier
 * pieces. */
static void packet_join(struct input *input, size_t piece_size) {
    uint8_t *header = input->data + input->start + input->joined;
    if (input->joined == 0) {
        input->start += PACKET_HEADER_BYTES;
    } else {
        uint8_t *piece = header + PACKET_HEADER_BYTES;
        memmove(header, piece, (size_t)(input->data + input->end - piece));
        input->end -= PACKET_HEADER_BYTES;
    }
    input->joined += piece_size;
    CHECK(input->start + input->joined <= input->end);
}

enum status packet_take(struct input *input, size_t bytes_max, enum packet_order order,
                        uint8_t *sequence, struct slice *payload_out) {
    for (;;) {
        size_t left = input_size(input) - input->joined;
        if (left < PACKET_HEADER_BYTES) return STATUS_END;
        const uint8_t *header = input->data + input->start + input->joined;
        size_t piece_size = load_le24(header);
        /* The header alone shows a wrong sequence number (PACKET-2). */
        if (order == PACKET_ORDER_CHECKED && header[3] != *sequence) return STATUS_WRONG_ORDER;
        if (input->joined + piece_size > bytes_max) return STATUS_TOO_LARGE;
        if (left - PACKET_HEADER_BYTES < piece_size) return STATUS_END;
        *sequence = (uint8_t)(header[3] + 1);
        packet_join(input, piece_size);
        if (piece_size == PACKET_PIECE_BYTES_MAX) continue;
        *payload_out = slice_of(input->data + input->start, input->joined);
        input->start += input->joined;
        input->joined = 0;
        return STATUS_OK;
    }
}

struct slice packet_beginning(const struct input *input) {
    const struct slice bytes = slice_of(input->data + input->start, input_size(input));
    return input->joined > 0 ? bytes : slice_part(bytes, PACKET_HEADER_BYTES, bytes.size);
}

enum status packet_drop(struct input *input, uint8_t *sequence) {
    input->start += input->joined;
    input->joined = 0;
    for (;;) {
        size_t size = MIN(input->drop_bytes, input_size(input));
        input->start += size;
        input->drop_bytes -= size;
        if (input->drop_bytes == 0 && input->drops_last_piece) {
            input->drops_last_piece = false;
            return STATUS_OK;
        }
        if (input->drop_bytes > 0 || input_size(input) < PACKET_HEADER_BYTES) {
            input_release(input);
            return STATUS_END;
        }
        const uint8_t *header = input->data + input->start;
        input->drop_bytes = load_le24(header);
        input->drops_last_piece = input->drop_bytes < PACKET_PIECE_BYTES_MAX;
        *sequence = (uint8_t)(header[3] + 1);
        input->start += PACKET_HEADER_BYTES;
    }
}

void output_open(struct output *output, struct chunk_source *source) {
    *output = (struct output){.source = source, .packet_at = PACKET_NONE};
}

void output_close(struct output *output) {
    if (output->data != NULL) output->source->give(output->source, output->data, output->capacity);
    output->data = NULL;
    output->capacity = output->size = output->sent = 0;
    output->packet_at = PACKET_NONE;
}

/* Moves the unsent bytes to the start of `data`, and adjusts the offsets. */
static void output_rebase(struct output *output, uint8_t *data) {
    size_t live = output->size - output->sent;
    if (live > 0) memmove(data, output->data + output->sent, live);
    if (output->packet_at != PACKET_NONE) output->packet_at -= output->sent;
    if (output->null_map_at != PACKET_NONE)
        output->null_map_at -= MIN(output->null_map_at, output->sent);
    output->size = live;
    output->sent = 0;
}

void output_grow(struct output *output, size_t more) {
    size_t needed = output->size - output->sent + more;
    if (needed <= output->capacity / 2) {
        output_rebase(output, output->data);
        return;
    }
    size_t capacity = MAX(OUTPUT_BYTES_MIN, output->capacity);
    while (capacity < needed) capacity *= capacity < OUTPUT_BYTES_FEW ? 4 : 2;
    uint8_t *data = output->source->take(output->source, capacity);
    output_rebase(output, data);
    if (output->data != NULL) output->source->give(output->source, output->data, output->capacity);
    output->data = data;
    output->capacity = capacity;
}

void output_sent(struct output *output, size_t size) {
    CHECK(size <= output_whole(output).size);
    output->sent += size;
    if (output->sent == output->size) output->sent = output->size = 0;
}

void output_shrink(struct output *output) {
    if (output->size == output->sent && output->capacity > BUFFER_IDLE_BYTES) {
        CHECK(output->packet_at == PACKET_NONE);
        output_close(output);
    }
}

void packet_begin(struct output *output) {
    CHECK(output->packet_at == PACKET_NONE);
    (void)output_room(output, PACKET_HEADER_BYTES);
    output->packet_at = output->size;
    output->size += PACKET_HEADER_BYTES;
}

void packet_abandon(struct output *output) {
    if (output->packet_at != PACKET_NONE) output->size = output->packet_at;
    output->packet_at = PACKET_NONE;
}

static void header_write(uint8_t *header, size_t size, uint8_t sequence) {
    CHECK(size <= PACKET_PIECE_BYTES_MAX);
    store_le24(header, (uint32_t)size);
    header[3] = sequence;
}

/* Splits a long payload into pieces of 16 MiB. To make room for their headers, piece i moves up by
 * i header sizes. The last piece moves first, so that none is overwritten. */
void packet_cut(struct output *output, uint8_t *sequence) {
    CHECK(output->packet_at != PACKET_NONE);
    size_t size = output->size - output->packet_at - PACKET_HEADER_BYTES;
    size_t full = size / PACKET_PIECE_BYTES_MAX;
    if (full == 0) return;
    (void)output_room(output, full * PACKET_HEADER_BYTES);
    uint8_t *header = output->data + output->packet_at, *payload = header + PACKET_HEADER_BYTES;
    for (size_t i = full; i > 0; i--) {
        size_t from = i * PACKET_PIECE_BYTES_MAX;
        memmove(payload + from + i * PACKET_HEADER_BYTES, payload + from,
                MIN(PACKET_PIECE_BYTES_MAX, size - from));
    }
    for (size_t i = 0; i < full; i++, header += PACKET_HEADER_BYTES + PACKET_PIECE_BYTES_MAX)
        header_write(header, PACKET_PIECE_BYTES_MAX, (*sequence)++);
    output->packet_at = (size_t)(header - output->data);
    output->size += full * PACKET_HEADER_BYTES;
}

void packet_end(struct output *output, uint8_t *sequence) {
    CHECK(output->packet_at != PACKET_NONE);
    if (output->size - output->packet_at >= PACKET_PIECE_BYTES_MAX) packet_cut(output, sequence);
    size_t size = output->size - output->packet_at - PACKET_HEADER_BYTES;
    header_write(output->data + output->packet_at, size, (*sequence)++);
    output->packet_at = PACKET_NONE;
}
