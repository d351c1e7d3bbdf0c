/* json_tags.c: reading and writing the type tags of a stored JSON document. */
#include "row/json/json_tags.h"

#define TAG_BYTES     5
#define TRAILER_BYTES 5
#define TRAILER_MARK  0x01

struct json_parts json_tags_split(struct slice stored) {
    const struct json_parts plain = {.text = stored};
    if (stored.size < TRAILER_BYTES || stored.data[stored.size - 1] != TRAILER_MARK) return plain;
    size_t end = stored.size - TRAILER_BYTES, text_size = load_le32(stored.data + end);
    if (text_size > end) return plain;
    return (struct json_parts){.text = slice_of(stored.data, text_size),
                               .tags = slice_of(stored.data + text_size, end - text_size)};
}

enum json_tag json_tags_take(struct slice *tags, size_t offset) {
    while (tags->size >= TAG_BYTES && load_le32(tags->data) <= offset) {
        const uint8_t *tag = tags->data;
        *tags = slice_of(tag + TAG_BYTES, tags->size - TAG_BYTES);
        if (load_le32(tag) == offset && tag[4] <= JSON_TAG_OPAQUE) return (enum json_tag)tag[4];
    }
    return JSON_TAG_NONE;
}

static size_t bytes_before(struct slice tags, size_t offset) {
    size_t low = 0, high = tags.size / TAG_BYTES;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (load_le32(tags.data + middle * TAG_BYTES) < offset)
            low = middle + 1;
        else
            high = middle;
    }
    return low * TAG_BYTES;
}

struct slice json_tags_between(struct slice tags, size_t from, size_t to) {
    if (tags.size == 0) return tags;
    tags = slice_part(tags, bytes_before(tags, from), tags.size);
    return slice_part(tags, 0, bytes_before(tags, to));
}

static void append_entry(struct buffer *out, size_t number, uint8_t last_byte) {
    uint8_t entry[TAG_BYTES];
    static_assert(TAG_BYTES == TRAILER_BYTES, "a tag and the trailer have one layout");
    store_le32(entry, (uint32_t)number);
    entry[4] = last_byte;
    buffer_append(out, slice_of(entry, sizeof entry));
}

void json_tags_add(struct buffer *tags, size_t offset, enum json_tag tag) {
    append_entry(tags, offset, (uint8_t)tag);
}

void json_tags_add_all(struct buffer *tags, size_t offset, struct slice more) {
    for (size_t at = 0; at + TAG_BYTES <= more.size; at += TAG_BYTES)
        append_entry(tags, offset + load_le32(more.data + at), more.data[at + 4]);
}

void json_tags_seal(struct buffer *text, struct slice tags) {
    if (tags.size == 0) return;
    size_t text_size = text->size;
    buffer_append(text, tags);
    append_entry(text, text_size, TRAILER_MARK);
}

size_t json_tags_sealed_size(struct slice tags) {
    return tags.size == 0 ? 0 : tags.size + TRAILER_BYTES;
}
