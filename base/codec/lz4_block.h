/* base/codec/lz4_block.h: LZ4's block format, which needs no state and little processor time. */
#ifndef BASE_LZ4_BLOCK_H
#define BASE_LZ4_BLOCK_H

#include "base/bytes.h"

/* Returns the compressed size, or 0 if it would exceed the capacity. */
size_t lz4_block_pack(struct slice plain, uint8_t *out, size_t capacity);
/* Returns whether the input decompresses to exactly `size` bytes. */
bool lz4_block_unpack(struct slice packed, uint8_t *out, size_t size);

#endif
