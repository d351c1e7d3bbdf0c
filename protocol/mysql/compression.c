/* compression.c: the compression layer of the MySQL protocol, with zlib or zstd.
 *
 *     compressed packet: | size 3 | sequence 1 | uncompressed size 3 | size bytes |
 *
 * The payload is a part of the stream of ordinary packets, cut at any byte. An uncompressed size of
 * 0 means that the payload is not compressed, which is used for data that is short or does not
 * shrink.
 *
 *   (COMPRESSION-1) The sequence numbers count compressed packets, from 0 for each command. A
 *       number of 0 is always accepted, because a client may pipeline its next command.
 *   - A packet is decompressed only when the input holds no whole ordinary packet. The decompressed
 *     input is therefore bounded by one packet and 16 MiB.
 */
#include "protocol/mysql/connection.h"

#define COMPRESSION_HEADER_BYTES   ((size_t)7)
#define COMPRESSION_BYTES_MIN      ((size_t)50) /* MySQL does not compress shorter data either. */
#define COMPRESSION_PIECE_BYTES    ((size_t)MIB)
#define COMPRESSION_ZLIB_LEVEL     6
#define COMPRESSION_ZSTD_LEVEL     3
#define COMPRESSION_ZSTD_LEVEL_MAX 22

static_assert(COMPRESSION_PIECE_BYTES <= PACKET_PIECE_BYTES_MAX, "sizes have three bytes");

static enum compress_method compression_method(const struct protocol *protocol) {
    CHECK(protocol->compression != COMPRESSION_NONE);
    return protocol->compression == COMPRESSION_ZLIB ? COMPRESS_ZLIB : COMPRESS_ZSTD;
}

static int compression_level(const struct protocol *protocol) {
    if (protocol->compression == COMPRESSION_ZLIB) return COMPRESSION_ZLIB_LEVEL;
    int level = protocol->zstd_level;
    return level >= 1 && level <= COMPRESSION_ZSTD_LEVEL_MAX ? level : COMPRESSION_ZSTD_LEVEL;
}

static enum status unpack(struct protocol *protocol, struct slice packed, size_t size) {
    struct compress_job job = {
        .method = compression_method(protocol),
        .in = packed,
        .out = input_room(&protocol->input.bytes, size),
        .out_size = size,
    };
    size_t unpacked = 0;
    enum status status = compressor_unpack(protocol->options.compressor, &job, &unpacked);
    if (status != STATUS_OK || unpacked != size) return STATUS_CORRUPT;
    input_added(&protocol->input.bytes, size);
    return STATUS_OK;
}

enum status compression_take(struct protocol *protocol) {
    struct input *from = &protocol->compressed;
    if (input_size(from) < COMPRESSION_HEADER_BYTES) return STATUS_END;
    const uint8_t *header = from->data + from->start;
    size_t size = load_le24(header), unpacked_size = load_le24(header + 4);
    if (header[3] != protocol->compression_sequence && header[3] != 0)
        return STATUS_WRONG_ORDER; /* The sequence number is wrong (COMPRESSION-1). */
    if (input_size(from) - COMPRESSION_HEADER_BYTES < size) return STATUS_END;
    struct slice bytes = slice_of(header + COMPRESSION_HEADER_BYTES, size);
    enum status status = STATUS_OK;
    if (unpacked_size != 0) {
        status = unpack(protocol, bytes, unpacked_size);
    } else if (size > 0) {
        memcpy(input_room(&protocol->input.bytes, size), bytes.data, size);
        input_added(&protocol->input.bytes, size);
    }
    protocol->compression_sequence = (uint8_t)(header[3] + 1);
    from->start += COMPRESSION_HEADER_BYTES + size;
    if (from->start == from->end) input_release(from);
    return status;
}

/* Appends the bytes to the output as one compressed packet. */
static void compression_piece(struct protocol *protocol, struct slice piece) {
    struct output *to = &protocol->compressed_out;
    size_t bound = MAX(compress_bound(compression_method(protocol), piece.size), piece.size);
    uint8_t *header = output_room(to, COMPRESSION_HEADER_BYTES + bound);
    struct compress_job job = {
        .method = compression_method(protocol),
        .level = compression_level(protocol),
        .in = piece,
        .out = header + COMPRESSION_HEADER_BYTES,
        .out_size = bound,
    };
    size_t size = piece.size, unpacked_size = 0;
    if (piece.size >= COMPRESSION_BYTES_MIN) {
        enum status status = compressor_pack(protocol->options.compressor, &job, &size);
        if (status == STATUS_OK && size < piece.size) unpacked_size = piece.size;
    }
    if (unpacked_size == 0) {
        size = piece.size;
        memcpy(job.out, piece.data, size);
    }
    store_le24(header, (uint32_t)size);
    header[3] = protocol->compression_sequence++;
    store_le24(header + 4, (uint32_t)unpacked_size);
    to->size += COMPRESSION_HEADER_BYTES + size;
}

void compression_output(struct protocol *protocol) {
    struct output *from = &protocol->output;
    for (;;) {
        struct slice whole = output_whole(from);
        if (whole.size == 0) return;
        struct slice piece = slice_part(whole, 0, COMPRESSION_PIECE_BYTES);
        compression_piece(protocol, piece);
        output_sent(from, piece.size);
    }
}
