/* protocol/buffer/buffer.h: the input and output buffers of a connection, for all protocols. */
#ifndef PROTOCOL_BUFFER_BUFFER_H
#define PROTOCOL_BUFFER_BUFFER_H

#include "base/arena.h"

/* An idle connection frees a buffer that is larger than this. */
#define BUFFER_IDLE_BYTES ((size_t)4096)

/* A buffer that grows takes a quarter more than it needs. */
#define INPUT_SPARE_DIVISOR 4

/* The buffer of received bytes. */
struct input {
    struct chunk_source *source;
    uint8_t *data;
    size_t capacity;
    size_t start, end; /* The range of bytes that have not been consumed. */
    /* An earlier buffer that is kept because the running command still points into it. */
    uint8_t *kept;
    size_t kept_capacity;
    /* A consumed payload must not move, because the running command points into it. */
    uint8_t is_pinned;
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

/* The buffer of bytes to send. */
struct output {
    struct chunk_source *source;
    uint8_t *data;
    size_t capacity;
    size_t sent, size; /* The range from `sent` to `size` has not been sent yet. */
    /* The offset of a message that is still being written, and so must not be sent yet. */
    size_t unfinished_at;
};
#define OUTPUT_ALL_FINISHED SIZE_MAX /* unfinished_at if there is no such message. */

void output_open(struct output *output, struct chunk_source *source);
void output_close(struct output *output);
void output_grow(struct output *output, size_t more);
/* Records that `size` more bytes have been sent. */
void output_sent(struct output *output, size_t size);
/* Frees the buffer if it is empty and large. */
void output_shrink(struct output *output);
/* Returns the finished bytes that have not been sent. */
static inline struct slice output_whole(const struct output *output) {
    if (output->data == NULL) return SLICE_EMPTY;
    size_t end =
        output->unfinished_at == OUTPUT_ALL_FINISHED ? output->size : output->unfinished_at;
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

#endif
