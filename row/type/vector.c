/* vector.c: the validity check and the text form of vectors. */
#include "row/type/vector.h"

#include <math.h>
#include <stdlib.h>

/* The parser does not yield. This leaves 64 bytes for each element of the longest vector. */
#define TEXT_BYTES_MAX MIB

static float element_at(const uint8_t *bytes) {
    float element;
    memcpy(&element, bytes, sizeof element);
    return element;
}

bool vector_is_valid(struct slice bytes) {
    bool is_valid = vector_size_is_valid(bytes.size);
    for (size_t at = 0; is_valid && at < bytes.size; at += VECTOR_ELEMENT_SIZE)
        is_valid = isfinite(element_at(bytes.data + at));
    return is_valid;
}

static const char *skip_spaces(const char *at) {
    while (ascii_is_space((uint8_t)*at)) at++;
    return at;
}

enum status vector_from_text(struct slice text, struct buffer *out) {
    if (text.size > TEXT_BYTES_MAX) return STATUS_TOO_LARGE;
    const char *start = arena_text(out->arena, text), *at = skip_spaces(start);
    if (*at != '[') return STATUS_INVALID;
    uint32_t count = 0;
    do {
        char *end;
        const float element = strtof(at + 1, &end); /* A double would be rounded twice. */
        if (end == at + 1 || !isfinite(element)) return STATUS_INVALID;
        if (++count > VECTOR_DIMENSION_COUNT_MAX) return STATUS_TOO_LARGE;
        buffer_append(out, slice_of(&element, sizeof element));
        at = skip_spaces(end);
    } while (*at == ',');
    return *at == ']' && skip_spaces(at + 1) == start + text.size ? STATUS_OK : STATUS_INVALID;
}

void vector_to_text(struct slice vector, struct buffer *out) {
    for (size_t at = 0; at < vector.size; at += VECTOR_ELEMENT_SIZE)
        buffer_printf(out, "%c%.5e", at == 0 ? '[' : ',', (double)element_at(vector.data + at));
    buffer_append_byte(out, ']');
}
