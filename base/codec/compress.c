/* compress.c: wrappers around zlib and zstd.
 *
 *   - The libraries allocate only from the compressor's chunk source. The source needs the size
 *     when memory is freed, so each allocation has a 16-byte header that records it.
 *   - A library context is created on first use and reset for each job. Later jobs allocate
 *     nothing, unless zstd needs more memory for a higher level or a larger input.
 *   - A hostile input cannot cause a large allocation. out_size bounds the output, and zstd needs
 *     no separate window because the whole output is contiguous.
 */
#define ZSTD_STATIC_LINKING_ONLY
#include "base/codec/compress.h"

#include <zlib.h>
#include <zstd.h>
#include <zstd_errors.h>

#include "base/limits.h"

struct compressor {
    struct chunk_source *source;
    z_stream deflate, inflate;
    bool deflate_is_open, inflate_is_open;
    Bytef nowhere; /* A dummy output, because zlib refuses NULL even with a capacity of 0. */
    ZSTD_CCtx *zstd_pack;
    ZSTD_DCtx *zstd_unpack;
};

struct piece_header {
    size_t size; /* The size includes this header. */
    uint64_t unused;
};
static_assert(sizeof(struct piece_header) == 16, "pieces are aligned to 16");

static void *piece_take(void *opaque, size_t size) {
    struct chunk_source *source = opaque;
    struct piece_header *header = source->take(source, sizeof(*header) + size);
    CHECK(header != NULL);
    header->size = sizeof(*header) + size;
    return header + 1;
}

static void piece_give(void *opaque, void *piece) {
    struct chunk_source *source = opaque;
    if (piece == NULL) return;
    struct piece_header *header = (struct piece_header *)piece - 1;
    source->give(source, header, header->size);
}

static void *zlib_take(void *opaque, uInt count, uInt each) {
    return piece_take(opaque, (size_t)count * each);
}

struct compressor *compressor_open(struct chunk_source *source) {
    CHECK(source != NULL);
    struct compressor *compressor = source->take(source, sizeof(*compressor));
    CHECK(compressor != NULL);
    *compressor = (struct compressor){.source = source};
    compressor->deflate = compressor->inflate =
        (z_stream){.zalloc = zlib_take, .zfree = piece_give, .opaque = source};
    return compressor;
}

void compressor_close(struct compressor *compressor) {
    if (compressor->deflate_is_open) deflateEnd(&compressor->deflate);
    if (compressor->inflate_is_open) inflateEnd(&compressor->inflate);
    ZSTD_freeCCtx(compressor->zstd_pack);
    ZSTD_freeDCtx(compressor->zstd_unpack);
    compressor->source->give(compressor->source, compressor, sizeof(*compressor));
}

size_t compress_bound(enum compress_method method, size_t size) {
    CHECK(size <= PACKET_BYTES_MAX);
    switch (method) {
    case COMPRESS_ZLIB: return compressBound(size);
    case COMPRESS_ZSTD: return ZSTD_COMPRESSBOUND(size);
    }
    UNREACHABLE();
}

/* Points the stream at the job's input and output. zlib's sizes have only 32 bits. */
static void zlib_set_buffers(struct compressor *compressor, z_stream *stream,
                             const struct compress_job *job) {
    CHECK(job->in.size <= UINT32_MAX);
    stream->next_in = (Bytef *)(uintptr_t)job->in.data;
    stream->avail_in = (uInt)job->in.size;
    stream->next_out = job->out_size > 0 ? job->out : &compressor->nowhere;
    stream->avail_out = (uInt)MIN(job->out_size, (size_t)UINT32_MAX);
}

static enum status zlib_pack(struct compressor *compressor, const struct compress_job *job,
                             size_t *size_out) {
    z_stream *stream = &compressor->deflate;
    int level = MAX(1, MIN(job->level, 9));
    if (!compressor->deflate_is_open) {
        int opened = deflateInit(stream, level);
        CHECK(opened == Z_OK);
        compressor->deflate_is_open = true;
    }
    int reset = deflateReset(stream);
    CHECK(reset == Z_OK);
    zlib_set_buffers(compressor, stream, job);
    if (deflateParams(stream, level, Z_DEFAULT_STRATEGY) != Z_OK) return STATUS_TOO_LARGE;
    if (deflate(stream, Z_FINISH) != Z_STREAM_END) return STATUS_TOO_LARGE;
    *size_out = stream->total_out;
    return STATUS_OK;
}

static enum status zlib_unpack(struct compressor *compressor, const struct compress_job *job,
                               size_t *size_out) {
    z_stream *stream = &compressor->inflate;
    if (!compressor->inflate_is_open) {
        int opened = inflateInit(stream);
        CHECK(opened == Z_OK);
        compressor->inflate_is_open = true;
    }
    int reset = inflateReset(stream);
    CHECK(reset == Z_OK);
    zlib_set_buffers(compressor, stream, job);
    int ended = inflate(stream, Z_FINISH);
    if (ended == Z_BUF_ERROR && stream->avail_out == 0) return STATUS_TOO_LARGE;
    if (ended != Z_STREAM_END || stream->avail_in > 0) return STATUS_CORRUPT;
    *size_out = stream->total_out;
    return STATUS_OK;
}

static ZSTD_customMem zstd_memory(struct compressor *compressor) {
    return (ZSTD_customMem){piece_take, piece_give, compressor->source};
}

static enum status zstd_pack(struct compressor *compressor, const struct compress_job *job,
                             size_t *size_out) {
    if (compressor->zstd_pack == NULL)
        compressor->zstd_pack = ZSTD_createCCtx_advanced(zstd_memory(compressor));
    CHECK(compressor->zstd_pack != NULL);
    int level = MAX(1, MIN(job->level, ZSTD_maxCLevel()));
    size_t size = ZSTD_compressCCtx(compressor->zstd_pack, job->out, job->out_size, job->in.data,
                                    job->in.size, level);
    if (ZSTD_isError(size)) {
        CHECK(ZSTD_getErrorCode(size) == ZSTD_error_dstSize_tooSmall);
        return STATUS_TOO_LARGE;
    }
    *size_out = size;
    return STATUS_OK;
}

/* Returns whether the input is exactly one frame. ZSTD_decompressDCtx alone would also accept
 * further frames. */
static bool zstd_is_one_frame(struct slice in) {
    size_t frame_size = ZSTD_findFrameCompressedSize(in.data, in.size);
    return !ZSTD_isError(frame_size) && frame_size == in.size;
}

static enum status zstd_unpack(struct compressor *compressor, const struct compress_job *job,
                               size_t *size_out) {
    if (compressor->zstd_unpack == NULL)
        compressor->zstd_unpack = ZSTD_createDCtx_advanced(zstd_memory(compressor));
    CHECK(compressor->zstd_unpack != NULL);
    if (!zstd_is_one_frame(job->in)) return STATUS_CORRUPT;
    size_t size = ZSTD_decompressDCtx(compressor->zstd_unpack, job->out, job->out_size,
                                      job->in.data, job->in.size);
    if (ZSTD_isError(size)) {
        bool is_full = ZSTD_getErrorCode(size) == ZSTD_error_dstSize_tooSmall;
        return is_full ? STATUS_TOO_LARGE : STATUS_CORRUPT;
    }
    *size_out = size;
    return STATUS_OK;
}

enum status compressor_pack(struct compressor *compressor, const struct compress_job *job,
                            size_t *size_out) {
    CHECK(job->in.size <= PACKET_BYTES_MAX);
    switch (job->method) {
    case COMPRESS_ZLIB: return zlib_pack(compressor, job, size_out);
    case COMPRESS_ZSTD: return zstd_pack(compressor, job, size_out);
    }
    UNREACHABLE();
}

enum status compressor_unpack(struct compressor *compressor, const struct compress_job *job,
                              size_t *size_out) {
    if (job->in.size > PACKET_BYTES_MAX) return STATUS_TOO_LARGE;
    switch (job->method) {
    case COMPRESS_ZLIB: return zlib_unpack(compressor, job, size_out);
    case COMPRESS_ZSTD: return zstd_unpack(compressor, job, size_out);
    }
    UNREACHABLE();
}

/* ---- incremental zlib ---- */

#define STEP_BYTES ((size_t)16384)

static z_stream *stream_of(struct compressor *compressor, enum compress_direction direction) {
    return direction == COMPRESS_PACK ? &compressor->deflate : &compressor->inflate;
}

void compressor_begin(struct compressor *compressor, enum compress_direction direction) {
    z_stream *stream = stream_of(compressor, direction);
    bool packs = direction == COMPRESS_PACK;
    bool *is_open = packs ? &compressor->deflate_is_open : &compressor->inflate_is_open;
    int done;
    if (*is_open)
        done = packs ? deflateReset(stream) : inflateReset(stream);
    else
        done = packs ? deflateInit(stream, Z_DEFAULT_COMPRESSION) : inflateInit(stream);
    CHECK(done == Z_OK);
    *is_open = true;
}

enum status compressor_step(struct compressor *compressor, enum compress_direction direction,
                            const struct compress_job *job, size_t *size_out) {
    z_stream *stream = stream_of(compressor, direction);
    size_t read = stream->total_in, made = stream->total_out;
    size_t left = job->in.size - read, room = job->out_size - made;
    stream->next_in = (Bytef *)(uintptr_t)job->in.data + read;
    stream->avail_in = (uInt)MIN(left, STEP_BYTES);
    stream->next_out = room > 0 ? job->out + made : &compressor->nowhere;
    stream->avail_out = (uInt)MIN(room, 4 * STEP_BYTES);
    int flush = left <= STEP_BYTES ? Z_FINISH : Z_NO_FLUSH;
    int result = direction == COMPRESS_PACK ? deflate(stream, flush) : inflate(stream, Z_NO_FLUSH);
    *size_out = stream->total_out;
    if (result == Z_STREAM_END) return STATUS_OK;
    if (result != Z_OK && result != Z_BUF_ERROR) return STATUS_CORRUPT;
    bool has_moved = stream->total_in > read || stream->total_out > made;
    if (has_moved) return STATUS_BUSY;
    return room == 0 ? STATUS_TOO_LARGE : STATUS_CORRUPT;
}
