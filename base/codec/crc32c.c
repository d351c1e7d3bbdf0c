/* crc32c.c: CRC-32C, with one implementation for short records and one for long blocks.
 *
 * From 256 bytes on, the ISA-L library is fastest, because it uses carry-less multiplication where
 * the processor has it. For shorter inputs, a plain loop over the crc32 instruction of SSE 4.2 is
 * faster, so this file uses that loop if it can.
 */
#include "base/codec/crc32c.h"

#include <isa-l/crc.h>

enum { CRC32C_SHORT_BYTES_MAX = 255 };

#if defined(__x86_64__)
#include <nmmintrin.h>

static bool crc32c_has_instruction(void) { return __builtin_cpu_supports("sse4.2"); }

static __attribute__((target("sse4.2"))) uint32_t crc32c_short(uint32_t state, struct slice bytes) {
    const uint8_t *at = bytes.data;
    uint64_t wide = state;
#pragma GCC unroll 8
    for (size_t left = bytes.size / 8; left > 0; left--, at += 8)
        wide = _mm_crc32_u64(wide, load_le64(at));
    state = (uint32_t)wide;
    if (bytes.size & 4) state = _mm_crc32_u32(state, load_le32(at));
    if (bytes.size & 2) state = _mm_crc32_u16(state, load_le16(at + (bytes.size & 4)));
    if (bytes.size & 1) state = _mm_crc32_u8(state, at[bytes.size & 6]);
    return state;
}
#else
static bool crc32c_has_instruction(void) { return false; }

static uint32_t crc32c_short(uint32_t state, struct slice bytes) {
    (void)bytes;
    return state;
}
#endif

/* Calls ISA-L in parts, because its length is an int. It does not write to its input, so casting
 * const away is safe. It is not inlined, so that short inputs do not pay for its frame. */
__attribute__((noinline)) static uint32_t crc32c_long(uint32_t state, struct slice bytes) {
    while (bytes.size > 0) {
        struct slice part = slice_part(bytes, 0, (size_t)1 << 30);
        state = crc32_iscsi((unsigned char *)(uintptr_t)part.data, (int)part.size, state);
        bytes = slice_part(bytes, part.size, bytes.size);
    }
    return state;
}

uint32_t crc32c(uint32_t crc, struct slice bytes) {
    if (bytes.size <= CRC32C_SHORT_BYTES_MAX && crc32c_has_instruction())
        return ~crc32c_short(~crc, bytes);
    return ~crc32c_long(~crc, bytes);
}

uint32_t crc32_of_zip(uint32_t crc, struct slice bytes) {
    return crc32_gzip_refl(crc, bytes.data, bytes.size);
}
