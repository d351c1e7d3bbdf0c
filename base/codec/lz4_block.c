/* lz4_block.c: wrappers around the LZ4 library. */
#include "base/codec/lz4_block.h"

#include <lz4.h>

size_t lz4_block_pack(struct slice plain, uint8_t *out, size_t capacity) {
    CHECK(MAX(plain.size, capacity) <= LZ4_MAX_INPUT_SIZE);
    return (size_t)LZ4_compress_default((const char *)plain.data, (char *)out, (int)plain.size,
                                        (int)capacity);
}

bool lz4_block_unpack(struct slice packed, uint8_t *out, size_t size) {
    CHECK(MAX(packed.size, size) <= LZ4_MAX_INPUT_SIZE);
    return LZ4_decompress_safe((const char *)packed.data, (char *)out, (int)packed.size,
                               (int)size) == (int)size;
}
