/* protocol/mysql/packet.h: the buffers that split a byte stream into MySQL packets, and assemble
 * packets for sending. Only protocol/ uses this header. */
#ifndef PROTOCOL_MYSQL_PACKET_H
#define PROTOCOL_MYSQL_PACKET_H

#include "base/arena.h"
#include "base/limits.h"
#include "base/status.h"
#include "protocol/mysql/lenenc.h"

#define PACKET_HEADER_BYTES ((size_t)4)
/* An idle connection frees a buffer that is larger than this. */
#define BUFFER_IDLE_BYTES ((size_t)4096)

/* A buffer that grows takes a quarter more than it needs. */
#define INPUT_SPARE_DIVISOR 4

/* The buffer of received bytes. packet.c shows its layout. */
struct input {
    struct chunk_source *source;
    uint8_t *data;
    size_t capacity;
    size_t start, end; /* The range of bytes that have not been consumed. */
    /* For a packet that arrives in pieces of 16 MiB: the payload bytes at `start` whose piece
     * headers have already been removed. */
    size_t joined;
    /* An earlier buffer that is kept because the running command still points into it. */
    uint8_t *kept;
    size_t kept_capacity;
    /* A consumed payload must not move, because the running command points into it. */
    uint8_t is_pinned;
    bool drops_last_piece; /* packet_drop is discarding the last piece of a packet. */
    size_t drop_bytes;     /* The bytes of the current piece that packet_drop has yet to discard. */
};

void input_open(struct input *input, struct chunk_source *source);
void input_close(struct input *input);
static inline size_t input_size(const struct input *input) { return input->end - input->start; }
/* Returns space for `more` bytes at the end of the buffer. The caller then reports with input_added
 * how many it has written. */
uint8_t *input_room(struct input *input, size_t more);
void input_added(struct input *input, size_t size);
/* Pins the payload that was consumed last, so that it does not move until input_release. */
void input_pin(struct input *input);
void input_release(struct input *input);

/* Returns the received part of the next packet's payload. The packet's header must have arrived. */
struct slice packet_beginning(const struct input *input);
/* Discards the next packet as it arrives, without buffering it. Returns STATUS_END if more bytes
 * are needed, and STATUS_OK when the whole packet is gone. */
MUST_USE enum status packet_drop(struct input *input, uint8_t *sequence);

/* Says whether sequence numbers are checked. With compression they are not, because the compressed
 * packets have their own, and clients differ in how they number the inner ones. */
enum packet_order { PACKET_ORDER_CHECKED, PACKET_ORDER_ADOPTED };

/* Consumes the next packet and returns its payload, with its pieces of 16 MiB joined. *sequence is
 * the expected sequence number, and advances with each header. Returns
 *     STATUS_END          more bytes are needed
 *     STATUS_TOO_LARGE    the payload exceeds `bytes_max`; the header alone decides this
 *     STATUS_WRONG_ORDER  a header has the wrong sequence number
 */
MUST_USE enum status packet_take(struct input *input, size_t bytes_max, enum packet_order order,
                                 uint8_t *sequence, struct slice *payload_out);

/* The buffer of bytes to send. */
struct output {
    struct chunk_source *source;
    uint8_t *data;
    size_t capacity;
    size_t sent, size;  /* The range from `sent` to `size` has not been sent yet. */
    size_t packet_at;   /* The offset of the unfinished packet's header, or PACKET_NONE. */
    size_t null_map_at; /* The offset of the NULL bitmap of the unfinished binary row. */
    size_t column_index;
    /* The bytes of the long value in column column_index that have been written so far. */
    size_t value_at;
};
#define PACKET_NONE SIZE_MAX

void output_open(struct output *output, struct chunk_source *source);
void output_close(struct output *output);
void output_grow(struct output *output, size_t more);
/* Records that `size` more bytes have been sent. */
void output_sent(struct output *output, size_t size);
/* Frees the buffer if it is empty and large. */
void output_shrink(struct output *output);
/* Returns the complete packets that have not been sent. */
static inline struct slice output_whole(const struct output *output) {
    if (output->data == NULL) return SLICE_EMPTY;
    size_t end = output->packet_at == PACKET_NONE ? output->size : output->packet_at;
    return slice_of(output->data + output->sent, end - output->sent);
}

/* Returns space for `size` bytes. The caller then passes the end of what it has written to
 * output_wrote. */
static inline uint8_t *output_room(struct output *output, size_t size) {
    if (__builtin_expect(output->capacity - output->size < size, 0)) output_grow(output, size);
    return output->data + output->size;
}
static inline void output_wrote(struct output *output, const uint8_t *end) {
    output->size = (size_t)(end - output->data);
}

/* To send a packet, call packet_begin, write the payload, and call packet_end. packet_end fills in
 * the headers and advances *sequence. */
void packet_begin(struct output *output);
void packet_end(struct output *output, uint8_t *sequence);
/* Completes the full pieces of 16 MiB of the unfinished packet, so that they can be sent while the
 * rest is still being written. */
void packet_cut(struct output *output, uint8_t *sequence);
/* Removes the unfinished packet from the output. */
void packet_abandon(struct output *output);

static inline void output_u8(struct output *output, uint8_t value) {
    uint8_t *to = output_room(output, 1);
    *to = value;
    output->size += 1;
}
static inline void output_u16(struct output *output, uint16_t value) {
    store_le16(output_room(output, 2), value);
    output->size += 2;
}
static inline void output_u32(struct output *output, uint32_t value) {
    store_le32(output_room(output, 4), value);
    output->size += 4;
}
static inline void output_u64(struct output *output, uint64_t value) {
    store_le64(output_room(output, 8), value);
    output->size += 8;
}
static inline void output_bytes(struct output *output, struct slice bytes) {
    uint8_t *to = output_room(output, bytes.size);
    if (bytes.size > 0) memcpy(to, bytes.data, bytes.size);
    output->size += bytes.size;
}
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
