/* bytes.c: the functions of readers and writers that are too long to be inline.
 *
 * A varint stores seven bits in each byte, lowest first. The high bit says that another byte
 * follows. Only the shortest encoding of a value is legal, so that equal messages consist of equal
 * bytes. The reader therefore refuses a redundant zero byte at the end, and any bit beyond the
 * 64th.
 */
#include "base/bytes.h"

enum { VARINT_BYTES_MAX = 10 };

static uint8_t lower_ascii(uint8_t byte) {
    return byte >= 'A' && byte <= 'Z' ? (uint8_t)(byte + ('a' - 'A')) : byte;
}

bool slice_equal_nocase(struct slice a, struct slice b) {
    if (a.size != b.size) return false;
    for (size_t i = 0; i < a.size; i++)
        if (lower_ascii(a.data[i]) != lower_ascii(b.data[i])) return false;
    return true;
}

uint64_t reader_varint_slow(struct reader *reader) {
    uint64_t value = 0;
    for (unsigned i = 0; i < VARINT_BYTES_MAX && reader->at < reader->end; i++) {
        uint8_t byte = *reader->at++;
        bool is_too_big = i == VARINT_BYTES_MAX - 1 && byte > 1;
        bool is_padded = i > 0 && byte == 0;
        if (is_too_big || is_padded) break;
        value |= (uint64_t)(byte & 0x7f) << (7 * i);
        if ((byte & 0x80) == 0) return value;
    }
    reader_fail(reader);
    return 0;
}

void writer_varint(struct writer *writer, uint64_t value) {
    uint8_t *at = writer_take(writer, varint_size(value));
    if (at != NULL) varint_write(at, value);
}

void writer_slice(struct writer *writer, struct slice slice) {
    const size_t prefix_size = slice.size < 0x80 ? 1 : varint_size(slice.size);
    uint8_t *at = writer_take(writer, prefix_size + slice.size);
    if (at == NULL) return;
    at = varint_write(at, slice.size);
    if (slice.size > 0) memcpy(at, slice.data, slice.size);
}
