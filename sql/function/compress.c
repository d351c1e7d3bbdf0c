/* compress.c: COMPRESS, UNCOMPRESS and UNCOMPRESSED_LENGTH, in MySQL's format.
 *
 *     | uncompressed size, 4 bytes, little-endian | zlib stream | '.' if it ends in a space |
 *
 * The '.' protects the value from columns that strip trailing spaces. An empty string compresses to
 * an empty string. Long strings are processed in steps, and the fiber yields between them.
 */
#include "base/codec/compress.h"
#include "sql/function/private.h"

#define HEAD_BYTES    4u
#define SIZE_MASK     0x3fffffffu
#define TRAILER_BYTES 1u /* Room for the trailing '.'. */

static enum status resolve_compress(struct function_call *call) {
    function_bytes(call, 0, 1);
    function_type_bytes(call, UINT32_MAX);
    return STATUS_OK;
}

static enum status resolve_length(struct function_call *call) {
    function_bytes(call, 0, 1);
    return function_resolve_int(call);
}

/* Compresses or decompresses the whole input, yielding between steps. Returns CANCELLED if the
 * statement is killed. */
static enum status run(struct eval_context *context, enum compress_direction direction,
                       const struct compress_job *job, size_t *size_out) {
    struct compressor *compressor = compressor_open(context->arena->source);
    enum status status, paused = STATUS_OK;
    compressor_begin(compressor, direction);
    do {
        status = compressor_step(compressor, direction, job, size_out);
        if (status == STATUS_BUSY) paused = expr_yield(context);
    } while (status == STATUS_BUSY && paused == STATUS_OK);
    compressor_close(compressor);
    return status == STATUS_BUSY ? STATUS_CANCELLED : status;
}

static enum status eval_compress(const struct expr *expr, struct eval_context *context,
                                 struct value *out) {
    struct function_input in;
    size_t size = 0;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct slice text = in.args[0].text;
    if (text.size == 0) {
        *out = function_text_result(expr, SLICE_EMPTY);
        return STATUS_OK;
    }
    size_t room = compress_bound(COMPRESS_ZLIB, text.size);
    if (!function_fits_packet(expr, context, text.size)) return STATUS_OK;
    uint8_t *packed = arena_alloc(context->arena, HEAD_BYTES + room + TRAILER_BYTES);
    struct compress_job job = {.in = text, .out = packed + HEAD_BYTES, .out_size = room};
    status = run(context, COMPRESS_PACK, &job, &size);
    if (status == STATUS_CANCELLED) return status;
    CHECK(status == STATUS_OK);
    store_le32(packed, (uint32_t)text.size & SIZE_MASK);
    size += HEAD_BYTES;
    if (packed[size - 1] == ' ') packed[size++] = '.';
    *out = function_text_result(expr, slice_of(packed, size));
    return STATUS_OK;
}

static void warn_corrupt_input(struct eval_context *context, enum status status) {
    enum mysql_error number =
        status == STATUS_TOO_LARGE ? ER_ZLIB_Z_BUF_ERROR : ER_ZLIB_Z_DATA_ERROR;
    diagnostics_warn(context->diagnostics, CONDITION_WARNING, number);
}

static enum status eval_uncompress(const struct expr *expr, struct eval_context *context,
                                   struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct slice packed = in.args[0].text;
    if (packed.size == 0) {
        *out = function_text_result(expr, SLICE_EMPTY);
        return STATUS_OK;
    }
    if (packed.size <= HEAD_BYTES) {
        warn_corrupt_input(context, STATUS_CORRUPT);
        return STATUS_OK;
    }
    size_t size = load_le32(packed.data) & SIZE_MASK;
    if (size > context->packet_bytes_max) {
        diagnostics_warn(context->diagnostics, CONDITION_WARNING, ER_TOO_BIG_FOR_UNCOMPRESS,
                         (int)MIN(context->packet_bytes_max, (uint64_t)INT32_MAX));
        return STATUS_OK;
    }
    if (!function_fits_packet(expr, context, size)) return STATUS_OK;
    struct compress_job job = {.in = slice_part(packed, HEAD_BYTES, packed.size),
                               .out = arena_alloc(context->arena, size),
                               .out_size = size};
    status = run(context, COMPRESS_UNPACK, &job, &size);
    if (status == STATUS_CANCELLED) return status;
    if (status != STATUS_OK) {
        warn_corrupt_input(context, status);
        return STATUS_OK;
    }
    *out = function_text_result(expr, slice_of(job.out, size));
    return STATUS_OK;
}

static enum status eval_uncompressed_length(const struct expr *expr, struct eval_context *context,
                                            struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct slice packed = in.args[0].text;
    if (packed.size > 0 && packed.size <= HEAD_BYTES) warn_corrupt_input(context, STATUS_CORRUPT);
    *out = value_of_int(packed.size <= HEAD_BYTES ? 0 : load_le32(packed.data) & SIZE_MASK);
    return STATUS_OK;
}

#define NULLABLE FUNCTION_ALWAYS_NULLABLE

static const struct function functions[] = {
    PURE_FUNCTION("COMPRESS", 1, 1, "s", NULLABLE, resolve_compress, eval_compress),
    PURE_FUNCTION("UNCOMPRESS", 1, 1, "s", NULLABLE, resolve_compress, eval_uncompress),
    PURE_FUNCTION("UNCOMPRESSED_LENGTH", 1, 1, "s", NULLABLE, resolve_length,
                  eval_uncompressed_length),
};
const struct function_list function_compress = {functions, ARRAY_COUNT(functions)};
