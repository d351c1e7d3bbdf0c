/* base/codec/compress.h: zlib and zstd compression from memory to memory.
 *
 * A compressor keeps the libraries' working memory between calls, and allocates it on first use.
 * zlib needs about 300 KB. zstd needs 100 KB to decompress and a megabyte or more to compress.
 * Connections therefore share one compressor for each thread.
 */
#ifndef BASE_COMPRESS_H
#define BASE_COMPRESS_H

#include "base/arena.h"
#include "base/status.h"

enum compress_method {
    COMPRESS_ZLIB, /* The zlib format (RFC 1950), with levels 1 to 9. */
    COMPRESS_ZSTD, /* One zstd frame, with levels 1 to 22. */
};

struct compressor;

struct compressor *compressor_open(struct chunk_source *source);
void compressor_close(struct compressor *compressor);

/* Returns the largest possible compressed size of `size` bytes. The size must not exceed
 * PACKET_BYTES_MAX. */
size_t compress_bound(enum compress_method method, size_t size);

/* The input, output and method of one compression or decompression. */
struct compress_job {
    enum compress_method method;
    int level; /* The compression level. It is clamped to the method's range. */
    struct slice in;
    uint8_t *out;
    size_t out_size; /* The capacity of `out`. */
};

/* Compresses the input. Returns STATUS_TOO_LARGE if the result does not fit into out_size, which
 * cannot happen with a capacity of compress_bound. */
MUST_USE enum status compressor_pack(struct compressor *compressor, const struct compress_job *job,
                                     size_t *size_out);
/* Decompresses the input. Returns STATUS_CORRUPT unless the input is exactly one complete stream or
 * frame, and STATUS_TOO_LARGE if the result exceeds out_size. */
MUST_USE enum status compressor_unpack(struct compressor *compressor,
                                       const struct compress_job *job, size_t *size_out);

/* Incremental zlib, for a long input between whose steps the caller wants to yield. Call
 * compressor_begin, and then compressor_step for as long as it returns STATUS_BUSY. The other
 * statuses are those of compressor_pack and compressor_unpack, but bytes may follow the stream. */
enum compress_direction { COMPRESS_PACK, COMPRESS_UNPACK };
void compressor_begin(struct compressor *compressor, enum compress_direction direction);
MUST_USE enum status compressor_step(struct compressor *compressor,
                                     enum compress_direction direction,
                                     const struct compress_job *job, size_t *size_out);

#endif
