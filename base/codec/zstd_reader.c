/* zstd_reader.c: zstd's streaming decompression, with memory from an arena. */
#define ZSTD_STATIC_LINKING_ONLY
#include "base/codec/zstd_reader.h"

#include <zstd.h>

struct zstd_reader {
    ZSTD_DCtx *context;
    ZSTD_inBuffer in;
    bool is_in_frame;
};

static void *take(void *arena, size_t size) { return arena_alloc(arena, size); }

static void give(void *arena, void *piece) {
    (void)arena;
    (void)piece;
}

struct zstd_reader *zstd_reader_open(struct slice packed, struct arena *arena) {
    struct zstd_reader *reader = arena_new(arena, struct zstd_reader);
    reader->context = ZSTD_createDCtx_advanced((ZSTD_customMem){take, give, arena});
    CHECK(reader->context != NULL);
    reader->in = (ZSTD_inBuffer){packed.data, packed.size, 0};
    return reader;
}

enum status zstd_reader_read(struct zstd_reader *reader, uint8_t *out, size_t size) {
    ZSTD_outBuffer filled = {out, size, 0};
    while (filled.pos < size) {
        size_t read_before = reader->in.pos, filled_before = filled.pos;
        if (!reader->is_in_frame && read_before == reader->in.size)
            return filled.pos == 0 ? STATUS_END : STATUS_CORRUPT;
        size_t hint = ZSTD_decompressStream(reader->context, &filled, &reader->in);
        bool is_stuck = hint != 0 && reader->in.pos == read_before && filled.pos == filled_before;
        if (ZSTD_isError(hint) || is_stuck) return STATUS_CORRUPT;
        reader->is_in_frame = hint != 0;
    }
    return STATUS_OK;
}
