/* branch_name.c: prints and normalises the name of an XA branch. */
#include "row/format/branch_name.h"

#include "base/bytes.h"
#include "base/codec/hex.h"

struct slice branch_name_text(struct slice name, struct arena *arena) {
    struct reader reader = reader_of(name);
    uint64_t format = reader_u64(&reader);
    uint8_t gtrid_size = reader_u8(&reader);
    struct slice parts[2] = {reader_take(&reader, gtrid_size)};
    parts[1] = reader_take(&reader, reader_left(&reader));
    struct buffer text = buffer_of(arena);
    for (size_t part = 0; part < ARRAY_COUNT(parts); part++) {
        buffer_append(&text, SLICE_LITERAL("X'"));
        hex_append(parts[part], HEX_UPPER, &text);
        buffer_append(&text, SLICE_LITERAL("',"));
    }
    buffer_printf(&text, "%llu", (unsigned long long)format);
    return buffer_slice(&text);
}

struct slice branch_name_identity(struct slice name, struct arena *arena) {
    if (name.size <= sizeof(uint64_t)) return name;
    struct buffer identity = buffer_of(arena);
    buffer_append_le64(&identity, 1);
    buffer_append(&identity, slice_part(name, sizeof(uint64_t), name.size));
    return buffer_slice(&identity);
}
