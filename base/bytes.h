/* base/bytes.h: byte slices, and bounds-checked readers and writers of binary formats.
 *
 * A slice borrows its bytes and never owns them. A reader or writer never touches a byte outside
 * its range. The first attempt to do so sets `failed`, and later calls do nothing: a reader then
 * returns 0 or an empty slice. A caller therefore needs to check `failed` only once, at the end.
 */
#ifndef BASE_BYTES_H
#define BASE_BYTES_H

#include <string.h>

#include "base/check.h"

struct slice {
    const uint8_t *data; /* It may be NULL if the size is 0. */
    size_t size;         /* The size is in bytes. */
};

#define SLICE_EMPTY ((struct slice){NULL, 0})
/* Makes a slice of a string literal, without the terminating NUL. */
#define SLICE_LITERAL(text) ((struct slice){(const uint8_t *)(text), sizeof(text) - 1})

static inline struct slice slice_of(const void *data, size_t size) {
    return (struct slice){(const uint8_t *)data, size};
}
static inline struct slice slice_of_text(const char *text) {
    return (struct slice){(const uint8_t *)text, strlen(text)};
}
static inline bool slice_equal(struct slice a, struct slice b) {
    return a.size == b.size && (a.size == 0 || memcmp(a.data, b.data, a.size) == 0);
}
/* Compares as memcmp does, and returns a negative number, zero or a positive number. A prefix sorts
 * before the longer slice. */
static inline int slice_compare(struct slice a, struct slice b) {
    size_t common = MIN(a.size, b.size);
    int order = common == 0 ? 0 : memcmp(a.data, b.data, common);
    if (order != 0) return order;
    return (a.size > b.size) - (a.size < b.size);
}
/* Returns whether the slices are equal, ignoring the case of ASCII letters. */
bool slice_equal_nocase(struct slice a, struct slice b);
/* Like slice_equal_nocase, for a word that ends with a NUL. */
static inline bool slice_is_word(struct slice text, const char *word) {
    return slice_equal_nocase(text, slice_of_text(word));
}
static inline bool ascii_is_digit(uint8_t byte) { return byte >= '0' && byte <= '9'; }
static inline bool ascii_is_space(uint8_t byte) {
    return byte == ' ' || (byte >= '\t' && byte <= '\r');
}
/* Returns base + size. C17 leaves NULL + 0 undefined, and the pointer of an empty slice may be
 * NULL. */
static inline const uint8_t *bytes_after(const uint8_t *base, size_t size) {
    return size == 0 ? base : base + size;
}
/* Returns at most `size` bytes of the slice, starting at offset `from`. The offset must not exceed
 * the slice's size. */
static inline struct slice slice_part(struct slice slice, size_t from, size_t size) {
    CHECK(from <= slice.size);
    return (struct slice){bytes_after(slice.data, from), MIN(size, slice.size - from)};
}
static inline bool slice_has_prefix(struct slice text, struct slice prefix) {
    return slice_equal(slice_part(text, 0, prefix.size), prefix);
}
/* Returns the text without its trailing spaces. */
static inline struct slice slice_trim_end(struct slice text) {
    while (text.size > 0 && text.data[text.size - 1] == ' ') text.size--;
    return text;
}
/* Copies the bytes to `*at`, advances `*at` past them, and returns the copy. */
static inline struct slice slice_copy_to(uint8_t **at, struct slice bytes) {
    struct slice copy = slice_of(*at, bytes.size);
    if (bytes.size > 0) memcpy(*at, bytes.data, bytes.size);
    *at += bytes.size;
    return copy;
}

/* Unaligned loads and stores. Messages and files use little endian (le). Keys use big endian (be),
 * so that memcmp orders them. */
static inline uint16_t load_le16(const uint8_t *p) {
    uint16_t v;
    memcpy(&v, p, 2);
    return v;
}
static inline uint32_t load_le32(const uint8_t *p) {
    uint32_t v;
    memcpy(&v, p, 4);
    return v;
}
static inline uint64_t load_le64(const uint8_t *p) {
    uint64_t v;
    memcpy(&v, p, 8);
    return v;
}
static inline uint32_t load_le24(const uint8_t *p) {
    return (uint32_t)p[0] | (uint32_t)p[1] << 8 | (uint32_t)p[2] << 16;
}
static inline void store_le16(uint8_t *p, uint16_t v) { memcpy(p, &v, 2); }
static inline void store_le24(uint8_t *p, uint32_t v) {
    p[0] = (uint8_t)v;
    p[1] = (uint8_t)(v >> 8);
    p[2] = (uint8_t)(v >> 16);
}
static inline void store_le32(uint8_t *p, uint32_t v) { memcpy(p, &v, 4); }
static inline void store_le64(uint8_t *p, uint64_t v) { memcpy(p, &v, 8); }
static inline uint16_t load_be16(const uint8_t *p) { return __builtin_bswap16(load_le16(p)); }
static inline uint32_t load_be32(const uint8_t *p) { return __builtin_bswap32(load_le32(p)); }
static inline uint64_t load_be64(const uint8_t *p) { return __builtin_bswap64(load_le64(p)); }
static inline void store_be16(uint8_t *p, uint16_t v) { store_le16(p, __builtin_bswap16(v)); }
static inline void store_be32(uint8_t *p, uint32_t v) { store_le32(p, __builtin_bswap32(v)); }
static inline void store_be64(uint8_t *p, uint64_t v) { store_le64(p, __builtin_bswap64(v)); }
static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "loads and stores assume little endian");

/* Returns the first 8 bytes as a number that sorts as memcmp does (an abbreviated key). A shorter
 * slice is padded with zeros. */
static inline uint64_t slice_abbreviate(struct slice slice) {
    const uint8_t *at = slice.data;
    size_t size = slice.size;
    if (size >= 8) return load_be64(at);
    if (size >= 4) /* Two overlapping loads cover 4 to 7 bytes. */
        return (uint64_t)load_be32(at) << 32 | (uint64_t)load_be32(at + size - 4) << 8 * (8 - size);
    if (size == 0) return 0;
    return (uint64_t)at[0] << 56 | (uint64_t)at[size / 2] << (56 - size / 2 * 8) |
           (uint64_t)at[size - 1] << 8 * (8 - size);
}

struct reader {
    const uint8_t *at, *end;
    bool failed; /* A read went past the end, or reader_fail was called. */
};

static inline struct reader reader_of(struct slice slice) {
    return (struct reader){slice.data, bytes_after(slice.data, slice.size), false};
}
static inline size_t reader_left(const struct reader *reader) {
    return (size_t)(reader->end - reader->at);
}
static inline void reader_fail(struct reader *reader) {
    reader->failed = true;
    reader->at = reader->end;
}
/* Consumes the next `size` bytes and returns them. If there are too few, the reader fails and the
 * result is empty. */
static inline struct slice reader_take(struct reader *reader, size_t size) {
    if (size > reader_left(reader)) {
        reader_fail(reader);
        return SLICE_EMPTY;
    }
    struct slice taken = {reader->at, size};
    reader->at = bytes_after(reader->at, size);
    return taken;
}
static inline uint8_t reader_u8(struct reader *r) {
    struct slice s = reader_take(r, 1);
    return s.size == 1 ? s.data[0] : 0;
}
static inline uint16_t reader_u16(struct reader *r) {
    struct slice s = reader_take(r, 2);
    return s.size == 2 ? load_le16(s.data) : 0;
}
static inline uint32_t reader_u24(struct reader *r) {
    struct slice s = reader_take(r, 3);
    return s.size == 3 ? load_le24(s.data) : 0;
}
static inline uint32_t reader_u32(struct reader *r) {
    struct slice s = reader_take(r, 4);
    return s.size == 4 ? load_le32(s.data) : 0;
}
static inline uint64_t reader_u64(struct reader *r) {
    struct slice s = reader_take(r, 8);
    return s.size == 8 ? load_le64(s.data) : 0;
}
/* Reads an unsigned LEB128 number of at most 10 bytes. Only the shortest encoding of a number is
 * accepted. */
uint64_t reader_varint_slow(struct reader *reader);
static inline uint64_t reader_varint(struct reader *reader) {
    bool is_one_byte = reader->at != reader->end && *reader->at < 0x80;
    return is_one_byte ? *reader->at++ : reader_varint_slow(reader);
}
/* Reads a varint length, and then that many bytes. */
static inline struct slice reader_slice(struct reader *reader) {
    uint64_t size = reader_varint(reader);
    return reader_take(reader, size);
}
/* Reads a 32-bit length, and then that many bytes. */
static inline struct slice reader_slice32(struct reader *reader) {
    return reader_take(reader, reader_u32(reader));
}

/* Writes into a fixed range of memory that it does not own. For output that grows, use struct
 * buffer (base/arena.h). */
struct writer {
    uint8_t *start, *at, *end;
    bool failed; /* A write did not fit. */
};

static inline struct writer writer_of(void *memory, size_t size) {
    uint8_t *start = memory;
    return (struct writer){start, start, size == 0 ? start : start + size, false};
}
static inline struct slice writer_written(const struct writer *w) {
    return (struct slice){w->start, (size_t)(w->at - w->start)};
}
/* Advances by `size` bytes and returns their start, for the caller to fill. If they do not fit, the
 * writer fails and the result is NULL. */
static inline uint8_t *writer_take(struct writer *w, size_t size) {
    if (w->failed || size > (size_t)(w->end - w->at)) {
        w->failed = true;
        return NULL;
    }
    uint8_t *taken = w->at;
    if (size > 0) w->at += size;
    return taken;
}
static inline void writer_u8(struct writer *w, uint8_t v) {
    uint8_t *p = writer_take(w, 1);
    if (p != NULL) *p = v;
}
static inline void writer_u16(struct writer *w, uint16_t v) {
    uint8_t *p = writer_take(w, 2);
    if (p != NULL) store_le16(p, v);
}
static inline void writer_u32(struct writer *w, uint32_t v) {
    uint8_t *p = writer_take(w, 4);
    if (p != NULL) store_le32(p, v);
}
static inline void writer_u64(struct writer *w, uint64_t v) {
    uint8_t *p = writer_take(w, 8);
    if (p != NULL) store_le64(p, v);
}
static inline void writer_bytes(struct writer *w, struct slice s) {
    uint8_t *p = writer_take(w, s.size);
    if (p != NULL && s.size > 0) memcpy(p, s.data, s.size);
}
/* Writes a varint and returns the address after it. The caller provides varint_size(value) bytes.
 */
static inline uint8_t *varint_write(uint8_t *at, uint64_t value) {
    for (; value >= 0x80; value >>= 7) *at++ = (uint8_t)(value | 0x80);
    *at = (uint8_t)value;
    return at + 1;
}
void writer_varint(struct writer *writer, uint64_t value);
void writer_slice(struct writer *writer, struct slice slice);
/* Returns the number of bytes in the varint of the value, from 1 to 10. */
static inline size_t varint_size(uint64_t value) {
    return value == 0 ? 1 : (70 - (size_t)__builtin_clzll(value)) / 7;
}

#endif
