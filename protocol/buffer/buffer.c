/* buffer.c: the growth and compaction of a connection's input and output buffers.
 *
 *   (BUFFER-1) A pinned payload never moves. If the buffer must grow or be compacted meanwhile, the
 *       unconsumed bytes go to a new buffer, and the old one is kept until input_release.
 *   (BUFFER-2) The buffer grows with the bytes that have arrived, and never by the size that a
 *       header claims. A client therefore cannot reserve memory without sending data.
 */
#include "protocol/buffer/buffer.h"

#include "base/limits.h"

#define INPUT_BYTES_MIN  ((size_t)1024)
#define OUTPUT_BYTES_MIN ((size_t)2048)
/* With more unconsumed bytes, the input buffer grows instead of moving them to its start. */
#define INPUT_COMPACT_BYTES_MAX (16 * MIB - 1)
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
 * payload, which the running command still points into (BUFFER-1). */
static void input_move(struct input *input, size_t needed) {
    size_t live = input_size(input);
    /* Grow by the bytes that arrive, never by the size that a header claims (BUFFER-2). */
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
     * (BUFFER-1). */
    bool is_fixed = input->is_pinned && input->kept == NULL;
    bool is_cheap = input_size(input) <= INPUT_COMPACT_BYTES_MAX;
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

void output_open(struct output *output, struct chunk_source *source) {
    *output = (struct output){.source = source, .unfinished_at = OUTPUT_ALL_FINISHED};
}

void output_close(struct output *output) {
    if (output->data != NULL) output->source->give(output->source, output->data, output->capacity);
    output->data = NULL;
    output->capacity = output->size = output->sent = 0;
    output->unfinished_at = OUTPUT_ALL_FINISHED;
}

/* Moves the unsent bytes to the start of `data`, and adjusts the offsets. */
static void output_rebase(struct output *output, uint8_t *data) {
    size_t live = output->size - output->sent;
    if (live > 0) memmove(data, output->data + output->sent, live);
    if (output->unfinished_at != OUTPUT_ALL_FINISHED) output->unfinished_at -= output->sent;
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
        CHECK(output->unfinished_at == OUTPUT_ALL_FINISHED);
        output_close(output);
    }
}
