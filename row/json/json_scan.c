/* json_scan.c: a SIMD scanner for the brackets and commas of JSON text.
 *
 * Each block of 64 bytes is turned into bit masks. A prefix XOR of the unescaped quotes gives the
 * bytes in strings, so only the brackets and commas outside them are visited. The method is from
 * Langdale and Lemire, "Parsing Gigabytes of JSON per Second" (2019).
 */
#include "row/json/json_scan.h"

#define BLOCK_BYTES   64
#define CHARGED_BYTES 1024 /* The work budget is charged once for this much text. */

typedef int8_t byte_vector __attribute__((vector_size(16)));

/* Returns one bit for each byte of a comparison's result. */
#if defined(__SSE2__)
#include <emmintrin.h>
static inline uint64_t bits_of(byte_vector matches) {
    return (uint32_t)_mm_movemask_epi8((__m128i)matches);
}
#else
static inline uint64_t bits_of(byte_vector matches) {
    const uint64_t tops = UINT64_C(0x8080808080808080), gather = UINT64_C(0x0002040810204081);
    const uint8_t *bytes = (const uint8_t *)&matches;
    return (load_le64(bytes) & tops) * gather >> 56 |
           (load_le64(bytes + 8) & tops) * gather >> 56 << 8;
}
#endif

/* Returns the bytes of the block that follow an escaping backslash. */
static uint64_t escaped_bytes(struct json_scan *scan, const uint8_t *block) {
    uint64_t escaped = scan->is_escaped, backslashes = 0;
    for (size_t at = 0; at < BLOCK_BYTES; at += sizeof(byte_vector)) {
        byte_vector bytes;
        memcpy(&bytes, block + at, sizeof bytes);
        backslashes |= bits_of(bytes == '\\') << at;
    }
    scan->is_escaped = 0;
    for (backslashes &= ~escaped; backslashes != 0;) {
        const uint64_t first = backslashes & -backslashes;
        escaped |= first << 1;
        scan->is_escaped = first >> 63;
        backslashes &= ~(first | first << 1);
    }
    return escaped;
}

static inline bool read_block(struct json_scan *scan) {
    const size_t start = scan->next_at;
    if (start >= scan->text.size) return false;
    if (start % CHARGED_BYTES >= CHARGED_BYTES - BLOCK_BYTES &&
        !work_budget_spend(scan->work, 2 * work_of_copy(CHARGED_BYTES)))
        return false;
    const uint8_t *block = scan->text.data + start;
    uint8_t padded[BLOCK_BYTES];
    if (scan->text.size - start < BLOCK_BYTES)
        block = memcpy(memset(padded, 0, sizeof padded), block, scan->text.size - start);
    uint64_t quotes = 0, brackets = 0, commas = 0;
    byte_vector backslashes = {0};
#pragma GCC unroll 4
    for (size_t at = 0; at < BLOCK_BYTES; at += sizeof(byte_vector)) {
        byte_vector bytes;
        memcpy(&bytes, block + at, sizeof bytes);
        const byte_vector folded = bytes | ('[' ^ '{'); /* Square brackets become braces. */
        quotes |= bits_of(bytes == '"') << at;
        brackets |= bits_of((folded == '{') | (folded == '}')) << at;
        commas |= bits_of(bytes == ',') << at;
        backslashes |= bytes == '\\';
    }
    if ((bits_of(backslashes) | scan->is_escaped) != 0) quotes &= ~escaped_bytes(scan, block);
#pragma GCC unroll 6
    for (uint32_t shift = 1; shift < BLOCK_BYTES; shift *= 2) quotes ^= quotes << shift;
    const uint64_t strings = quotes ^ scan->in_string;
    scan->in_string = -(strings >> 63);
    scan->brackets = brackets & ~strings;
    scan->commas = commas & ~strings;
    scan->block_at = start;
    scan->next_at = start + BLOCK_BYTES;
    return true;
}

size_t json_scan_next(struct json_scan *scan) {
    for (uint32_t depth = 0;;) {
        const uint64_t marks = scan->brackets | (depth == 0 ? scan->commas : 0);
        if (marks == 0) {
            if (!read_block(scan)) return scan->text.size;
            continue;
        }
        const size_t at = scan->block_at + (size_t)__builtin_ctzll(marks);
        const uint64_t later = marks ^ -marks; /* the bits above the lowest mark */
        scan->brackets &= later;
        scan->commas &= later;
        const bool opens = (scan->text.data[at] | ('[' ^ '{')) == '{';
        if (!opens && depth == 0) return at;
        depth += opens ? 1 : UINT32_MAX;
        scan->depth_max = MAX(scan->depth_max, depth);
    }
}
