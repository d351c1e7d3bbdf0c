/* sort_key.c: reads the sort keys that collation.c writes (COLLATION-1, COLLATION-2). */
#include "row/text/sort_key.h"

#include "row/text/collation_private.h"

static size_t size_of_bytes(struct slice bytes, uint8_t mask) {
    for (size_t at = 0; at + 2 <= bytes.size; at++)
        if (bytes.data[at] == mask && bytes.data[at + 1] == mask) return at + 2;
    return 0;
}

size_t collation_sort_key_size(uint16_t id, struct slice bytes, uint8_t mask) {
    const struct collation *collation = collation_find(id);
    if (sort_key_is_bytes(collation)) return size_of_bytes(bytes, mask);
    size_t at = 0;
    for (uint32_t level = 1; level <= collation->levels; level++, at++) {
        const struct weight_code *code = sort_key_code(collation, level);
        const uint8_t terminator = sort_key_terminator(collation, code);
        while (at < bytes.size && (bytes.data[at] ^ mask) != terminator)
            at += 1u + code->trail_bytes[bytes.data[at] ^ mask];
        if (at >= bytes.size) return 0;
    }
    return at;
}

int32_t sort_key_next_weight(const struct collation *collation, uint32_t level,
                             struct reader *key) {
    const struct weight_code *code = sort_key_code(collation, level);
    const uint8_t lead = reader_u8(key);
    int32_t offset = 0;
    for (uint32_t i = 0; i < code->trail_bytes[lead]; i++) offset = offset << 8 | reader_u8(key);
    if (key->failed || lead == sort_key_terminator(collation, code)) return WEIGHT_END;
    return code->firsts[lead] + offset;
}

void sort_key_guess_text(uint16_t id, struct slice key, uint8_t mask, struct buffer *out) {
    const struct collation *collation = collation_find(id);
    if (key.size == 0) return;
    buffer_reserve(out, key.size);
    uint8_t *to = out->data + out->size;
    if (sort_key_is_bytes(collation)) {
        for (size_t at = 0; at < key.size; at++) {
            const uint8_t byte = key.data[at] ^ mask;
            if (byte == 0 && (++at == key.size || key.data[at] == mask)) break;
            *to++ = byte;
        }
    } else {
        const uint8_t *characters = sort_key_code(collation, 1)->characters;
        for (size_t at = 0; at < key.size && characters[key.data[at] ^ mask] != 0; at++)
            *to++ = characters[key.data[at] ^ mask];
    }
    out->size = (size_t)(to - out->data);
}
