/* digests.c: hashes, checksums, AES encryption, random bytes and UUIDs.
 *
 * A hash covers the bytes that the argument has in its own character set. The AES functions use the
 * mode and key size that block_encryption_mode selects. Randomness comes from the session's
 * generator (context->random), which is cryptographically secure in a daemon (RANDOM-1).
 *
 *   (FUNCTION-DIGESTS-1) UUID returns a version 1 (time-based) UUID as defined in RFC 4122. The
 *       clock sequence and the node are random, and the node's multicast bit is set to show that it
 *       is not a hardware address.
 */
#include "sql/function/private.h"

#include "base/codec/cipher.h"
#include "base/codec/crc32c.h"
#include "base/codec/digest.h"
#include "base/codec/hex.h"
#include "base/codec/key_derivation.h"
#include "base/random.h"

static struct slice hex_text(struct slice bytes, struct arena *arena) {
    uint8_t *text = arena_alloc(arena, bytes.size * 2);
    hex_encode(bytes, HEX_LOWER, text);
    return slice_of(text, bytes.size * 2);
}

/* ---- digests ---- */

typedef void digest_function(struct slice bytes, struct waiter *waiter, uint8_t *out);

static struct value digest_value(const struct expr *expr, struct eval_context *context,
                                 digest_function *digest, struct slice text, size_t size) {
    uint8_t bytes[DIGEST_SHA512_BYTES];
    digest(text, context->waiter, bytes);
    return function_text_result(expr, hex_text(slice_of(bytes, size), context->arena));
}

static enum status resolve_md5(struct function_call *call) {
    function_bytes(call, 0, 1);
    function_type_ascii(call, DIGEST_MD5_BYTES * 2);
    return STATUS_OK;
}
static enum status resolve_sha1(struct function_call *call) {
    function_bytes(call, 0, 1);
    function_type_ascii(call, DIGEST_SHA1_BYTES * 2);
    return STATUS_OK;
}

static enum status eval_md5(const struct expr *expr, struct eval_context *context,
                            struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    *out = digest_value(expr, context, digest_md5_yielding, in.args[0].text, DIGEST_MD5_BYTES);
    return STATUS_OK;
}

static enum status eval_sha1(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    *out = digest_value(expr, context, digest_sha1_yielding, in.args[0].text, DIGEST_SHA1_BYTES);
    return STATUS_OK;
}

static const struct sha2 {
    int64_t bits;
    digest_function *digest;
    size_t size;
} sha2_kinds[] = {
    {224, digest_sha224_yielding, DIGEST_SHA224_BYTES},
    {256, digest_sha256_yielding, DIGEST_SHA256_BYTES},
    {0, digest_sha256_yielding, DIGEST_SHA256_BYTES},
    {384, digest_sha384_yielding, DIGEST_SHA384_BYTES},
    {512, digest_sha512_yielding, DIGEST_SHA512_BYTES},
};

static const struct sha2 *sha2_of(int64_t bits) {
    for (size_t i = 0; i < ARRAY_COUNT(sha2_kinds); i++) {
        if (sha2_kinds[i].bits == bits) return &sha2_kinds[i];
    }
    return NULL;
}

static enum status resolve_sha2(struct function_call *call) {
    int64_t bits;
    size_t size = DIGEST_SHA512_BYTES;
    if (function_constant_int(call->expr->args[1], &bits) && sha2_of(bits) != NULL) {
        size = sha2_of(bits)->size;
    }
    function_bytes(call, 0, 1);
    function_type_ascii(call, size * 2);
    return STATUS_OK;
}

static enum status eval_sha2(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "ti", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    const struct sha2 *kind = sha2_of(in.args[1].i);
    if (kind == NULL) {
        diagnostics_warn(context->diagnostics, CONDITION_WARNING, ER_WRONG_PARAMETERS_TO_NATIVE_FCT,
                         "sha2");
        return STATUS_OK;
    }
    *out = digest_value(expr, context, kind->digest, in.args[0].text, kind->size);
    return STATUS_OK;
}

static enum status resolve_crc32(struct function_call *call) {
    function_bytes(call, 0, 1);
    call->expr->type = column_type_bigint(COLUMN_UNSIGNED);
    call->expr->type.length = 10;
    call->expr->coercibility = COERCE_NUMERIC;
    return STATUS_OK;
}

/* Evaluates CRC32, the checksum of zip and Ethernet. */
static enum status eval_crc32(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    uint32_t sum = 0;
    for (size_t at = 0; at < in.args[0].text.size; at += WAIT_TURN_BYTES) {
        const struct slice piece = slice_part(in.args[0].text, at, WAIT_TURN_BYTES);
        sum = crc32_of_zip(sum, piece);
        waiter_count(context->waiter, piece.size);
    }
    *out = value_of_uint(sum);
    return STATUS_OK;
}

/* ---- AES ---- */

static enum status resolve_aes_encrypt(struct function_call *call) {
    function_bytes(call, 0, call->expr->arg_count);
    const struct expr *arg = call->expr->args[0];
    uint64_t bytes = (uint64_t)coerce_text_length(arg) *
                     collation_charset(arg->type.collation)->bytes_per_char_max;
    function_type_bytes(call, aes_padded_size(bytes));
    return STATUS_OK;
}

static enum status resolve_aes_decrypt(struct function_call *call) {
    function_bytes(call, 0, call->expr->arg_count);
    function_type_bytes(call, coerce_text_length(call->expr->args[0]));
    return STATUS_OK;
}

/* Derives an AES key of `size` bytes as MySQL does, by XORing the user's key into it cyclically. */
static void fold_key(struct eval_context *context, struct slice key, uint8_t *folded, size_t size) {
    memset(folded, 0, size);
    for (size_t i = 0; i < key.size; i++) {
        waiter_count(context->waiter, CHAR_WORK);
        folded[i % size] ^= key.data[i];
    }
}

/* Derives the key by the last three arguments: a method, a salt, and its info or iterations. */
static enum status derive_key(const struct expr *expr, struct eval_context *context,
                              const struct function_arg *args, uint8_t *key_out) {
    enum { OPTION_BYTES_END = 256, ITERATIONS_MIN = 1000 };
    for (uint32_t i = 3; i < expr->arg_count; i++)
        if (value_is_null(&args[i].value) || args[i].text.size >= OPTION_BYTES_END)
            return diagnostics_error(context->diagnostics, ER_AES_INVALID_KDF_OPTION_SIZE,
                                     OPTION_BYTES_END);
    const struct key_derivation input = {args[1].text, args[4].text, context->waiter};
    if (slice_equal(args[3].text, SLICE_LITERAL("hkdf"))) {
        key_derivation_hkdf(&input, args[5].text, key_out);
        return STATUS_OK;
    }
    if (!slice_equal(args[3].text, SLICE_LITERAL("pbkdf2_hmac")))
        return diagnostics_error(context->diagnostics, ER_AES_INVALID_KDF_NAME);
    uint64_t count = ITERATIONS_MIN;
    if ((expr->arg_count > 5 && operand_parse_integer(args[5].text, &count) != STATUS_OK) ||
        count < ITERATIONS_MIN || count > UINT16_MAX)
        return diagnostics_error(context->diagnostics, ER_AES_INVALID_KDF_ITERATIONS);
    key_derivation_pbkdf2(&input, (uint32_t)count, key_out);
    return expr_yield(context);
}

/* Evaluates the arguments of an AES function into *in, and sets up *cipher according to
 * block_encryption_mode. If the text or key is NULL, in->is_null is set and *cipher has no key. */
static enum status read_cipher(const struct expr *expr, struct eval_context *context,
                               struct function_input *in, struct cipher *cipher) {
    struct value ignored;
    bool has_iv = expr->arg_count > 2;
    *cipher =
        (struct cipher){.mode = (enum cipher_mode)context->cipher_mode, .waiter = context->waiter};
    size_t key_bytes = MAX(context->cipher_key_bytes, (uint8_t)16);
    bool needs_iv = cipher->mode != CIPHER_ECB;
    if (needs_iv && !has_iv)
        return diagnostics_error(context->diagnostics, ER_WRONG_PARAMCOUNT_TO_NATIVE_FCT,
                                 function_name_lower(expr, context->arena));
    *in = (struct function_input){0};
    enum status status = function_read(expr, context, "t", in, &ignored);
    in->is_null = value_is_null(&in->args[0].value) || value_is_null(&in->args[1].value);
    if (status != STATUS_OK || in->is_null) return status;
    uint8_t *key = arena_alloc(context->arena, DERIVED_KEY_BYTES);
    if (expr->arg_count > 3)
        status = derive_key(expr, context, in->args, key);
    else
        fold_key(context, in->args[1].text, key, key_bytes);
    if (status != STATUS_OK) return status;
    cipher->key = slice_of(key, key_bytes);
    if (expr->arg_count == 3 && !needs_iv)
        diagnostics_warn(context->diagnostics, CONDITION_WARNING, WARN_OPTION_IGNORED, "IV");
    if (!needs_iv) return STATUS_OK;
    if (in->args[2].text.size < AES_BLOCK_BYTES)
        return diagnostics_error(context->diagnostics, ER_AES_INVALID_IV,
                                 function_name_lower(expr, context->arena),
                                 (unsigned)AES_BLOCK_BYTES);
    cipher->iv = in->args[2].text.data;
    return STATUS_OK;
}

static enum status eval_aes_encrypt(const struct expr *expr, struct eval_context *context,
                                    struct value *out) {
    struct function_input in;
    struct cipher cipher;
    *out = value_null();
    enum status status = read_cipher(expr, context, &in, &cipher);
    if (status != STATUS_OK || in.is_null) return status;
    size_t size = cipher_size(cipher.mode, in.args[0].text.size);
    uint8_t *bytes = arena_alloc(context->arena, size + 1);
    cipher_encrypt(&cipher, in.args[0].text, bytes);
    *out = function_text_result(expr, slice_of(bytes, size));
    return STATUS_OK;
}

/* Evaluates AES_DECRYPT. The result is NULL if decryption fails, which usually means a wrong key or
 * damaged input. */
static enum status eval_aes_decrypt(const struct expr *expr, struct eval_context *context,
                                    struct value *out) {
    struct function_input in;
    struct cipher cipher;
    size_t size;
    *out = value_null();
    enum status status = read_cipher(expr, context, &in, &cipher);
    if (status != STATUS_OK || in.is_null) return status;
    uint8_t *bytes = arena_alloc(context->arena, in.args[0].text.size + 1);
    if (cipher_decrypt(&cipher, in.args[0].text, bytes, &size) != STATUS_OK) return STATUS_OK;
    *out = function_text_result(expr, slice_of(bytes, size));
    return STATUS_OK;
}

/* ---- RANDOM_BYTES ---- */

#define RANDOM_BYTES_MAX 1024

static enum status resolve_random_bytes(struct function_call *call) {
    function_type_bytes(call, RANDOM_BYTES_MAX);
    return STATUS_OK;
}

static enum status eval_random_bytes(const struct expr *expr, struct eval_context *context,
                                     struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "i", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    int64_t size = in.args[0].i;
    if (size < 1 || size > RANDOM_BYTES_MAX) {
        return diagnostics_error(context->diagnostics, ER_DATA_OUT_OF_RANGE, "length",
                                 "random_bytes");
    }
    uint8_t *bytes = arena_alloc(context->arena, (size_t)size);
    random_bytes(context->random, bytes, (size_t)size);
    *out = function_text_result(expr, slice_of(bytes, (size_t)size));
    return STATUS_OK;
}

/* ---- UUIDs ----
 *
 *   xxxxxxxx-xxxx-1xxx-yxxx-nnnnnnnnnnnn
 *   time low |mid |high |clock sequence, node
 */

#define UUID_BYTES      16
#define UUID_TEXT_CHARS 36
/* The number of 100 ns ticks from the UUID epoch, 1582-10-15, to 1970-01-01. */
#define UUID_EPOCH_TICKS UINT64_C(0x01B21DD213814000)

static enum status resolve_uuid(struct function_call *call) {
    function_set_text(call, UUID_TEXT_CHARS, COLLATION_UTF8MB3_GENERAL_CI, COERCE_LITERAL);
    return STATUS_OK;
}

static struct slice uuid_text(const uint8_t *bytes, struct arena *arena) {
    struct slice hex = hex_text(slice_of(bytes, UUID_BYTES), arena);
    static const uint8_t ends[] = {8, 12, 16, 20, 32};
    struct buffer text = buffer_of(arena);
    size_t from = 0;
    for (size_t i = 0; i < ARRAY_COUNT(ends); i++) {
        if (i > 0) buffer_append_byte(&text, '-');
        buffer_append(&text, slice_part(hex, from, ends[i] - from));
        from = ends[i];
    }
    return buffer_slice(&text);
}

/* Evaluates UUID, which builds a time-based UUID with a random node (FUNCTION-DIGESTS-1). */
static enum status eval_uuid(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    uint8_t bytes[UUID_BYTES];
    random_bytes(context->random, bytes, sizeof bytes);
    uint64_t ticks = UUID_EPOCH_TICKS + (uint64_t)eval_clock_us(context) * 10 + bytes[0] % 10;
    store_be32(bytes, (uint32_t)ticks);
    store_be16(bytes + 4, (uint16_t)(ticks >> 32));
    store_be16(bytes + 6, (uint16_t)(0x1000 | (ticks >> 48 & 0x0fff)));
    bytes[8] = (uint8_t)(0x80 | (bytes[8] & 0x3f));
    bytes[10] |= 1;
    *out = function_text_result(expr, uuid_text(bytes, context->arena));
    return STATUS_OK;
}

/* Evaluates UUID_SHORT. The top byte identifies the SQL daemon. The other 56 bits are a counter
 * that never lags behind the clock, at 16 counts per microsecond. So a restarted daemon continues
 * above its earlier values, unless the clock was set back by more than the time it was down. */
static enum status eval_uuid_short(const struct expr *expr, struct eval_context *context,
                                   struct value *out) {
    (void)expr;
    uint64_t *last = context->uuid_short_last;
    uint64_t daemon = *last >> UUID_SHORT_COUNTER_BITS << UUID_SHORT_COUNTER_BITS;
    *last = MAX(*last + 1, daemon + (uint64_t)eval_clock_us(context) * 16);
    *out = value_of_uint(*last);
    return STATUS_OK;
}

/* Parses a UUID of 32 hexadecimal digits. It may have the four usual hyphens, and in that form it
 * may be enclosed in braces. */
static bool uuid_parse(struct slice text, uint8_t *bytes) {
    bool is_braced =
        text.size == UUID_TEXT_CHARS + 2 && text.data[0] == '{' && text.data[text.size - 1] == '}';
    if (is_braced) text = slice_part(text, 1, UUID_TEXT_CHARS);
    bool has_hyphens = text.size == UUID_TEXT_CHARS;
    if (!has_hyphens && text.size != UUID_BYTES * 2) return false;
    size_t digits = 0;
    for (size_t i = 0; i < text.size; i++) {
        bool is_hyphen_place = has_hyphens && (i == 8 || i == 13 || i == 18 || i == 23);
        if (is_hyphen_place) {
            if (text.data[i] != '-') return false;
            continue;
        }
        int digit = hex_value(text.data[i]);
        if (digit < 0) return false;
        bytes[digits / 2] = (uint8_t)(bytes[digits / 2] << 4 | digit);
        digits++;
    }
    return digits == UUID_BYTES * 2;
}

static enum status resolve_is_uuid(struct function_call *call) {
    function_texts(call, 0, 1);
    return function_resolve_bool(call);
}

static enum status eval_is_uuid(const struct expr *expr, struct eval_context *context,
                                struct value *out) {
    struct function_input in;
    uint8_t bytes[UUID_BYTES] = {0};
    enum status status = function_read(expr, context, "t", &in, out);
    if (status == STATUS_OK && !in.is_null) {
        *out = value_of_int(uuid_parse(in.args[0].text, bytes));
    }
    return status;
}

static enum status resolve_uuid_to_bin(struct function_call *call) {
    function_texts(call, 0, 1);
    function_type_bytes(call, UUID_BYTES);
    return STATUS_OK;
}

static enum status report_invalid_uuid(const struct expr *expr, struct eval_context *context,
                                       struct slice text) {
    return diagnostics_error(context->diagnostics, ER_WRONG_VALUE_FOR_TYPE, "string",
                             expr_text_shown(context->arena, text),
                             function_name_lower(expr, context->arena));
}

/* Moves the most significant parts of the UUID's timestamp to the front, so that consecutive UUIDs
 * are adjacent in an index. */
static void swap_in(uint8_t *bytes) {
    uint8_t low[6];
    memcpy(low, bytes, sizeof low);
    memmove(bytes, bytes + 6, 2);
    memcpy(bytes + 2, low + 4, 2);
    memcpy(bytes + 4, low, 4);
}

/* Reverses swap_in, restoring the standard byte order of a UUID. */
static void swap_out(uint8_t *bytes) {
    uint8_t high[4];
    memcpy(high, bytes, sizeof high);
    memmove(bytes, bytes + 4, 4);
    memcpy(bytes + 4, high + 2, 2);
    memcpy(bytes + 6, high, 2);
}

static enum status eval_uuid_to_bin(const struct expr *expr, struct eval_context *context,
                                    struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "ti", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    uint8_t *bytes = arena_alloc_zeroed(context->arena, UUID_BYTES);
    if (!uuid_parse(in.args[0].text, bytes))
        return report_invalid_uuid(expr, context, in.args[0].text);
    if (expr->arg_count == 2 && in.args[1].i != 0) swap_in(bytes);
    *out = function_text_result(expr, slice_of(bytes, UUID_BYTES));
    return STATUS_OK;
}

static enum status resolve_bin_to_uuid(struct function_call *call) {
    function_bytes(call, 0, 1);
    function_type_ascii(call, UUID_TEXT_CHARS);
    return STATUS_OK;
}

static enum status eval_bin_to_uuid(const struct expr *expr, struct eval_context *context,
                                    struct value *out) {
    struct function_input in;
    uint8_t bytes[UUID_BYTES];
    enum status status = function_read(expr, context, "ti", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    if (in.args[0].text.size != UUID_BYTES) {
        return report_invalid_uuid(expr, context, hex_text(in.args[0].text, context->arena));
    }
    memcpy(bytes, in.args[0].text.data, sizeof bytes);
    if (expr->arg_count == 2 && in.args[1].i != 0) swap_out(bytes);
    *out = function_text_result(expr, uuid_text(bytes, context->arena));
    return STATUS_OK;
}

#define NULLABLE FUNCTION_ALWAYS_NULLABLE
#define VOLATILE (FUNCTION_NOT_DETERMINISTIC | FUNCTION_IN_DEFAULT)

static const struct function functions[] = {
    SCALAR_FUNCTION("AES_DECRYPT", 2, 6, "ssssss",
                    NULLABLE | FUNCTION_TAKES_NULL | FUNCTION_READS_SETTINGS, resolve_aes_decrypt,
                    eval_aes_decrypt),
    SCALAR_FUNCTION("AES_ENCRYPT", 2, 6, "ssssss", FUNCTION_TAKES_NULL | FUNCTION_READS_SETTINGS,
                    resolve_aes_encrypt, eval_aes_encrypt),
    PURE_FUNCTION("BIN_TO_UUID", 1, 2, "si", 0, resolve_bin_to_uuid, eval_bin_to_uuid),
    PURE_FUNCTION("CRC32", 1, 1, "s", 0, resolve_crc32, eval_crc32),
    PURE_FUNCTION("IS_UUID", 1, 1, "s", FUNCTION_IS_BOOLEAN, resolve_is_uuid, eval_is_uuid),
    PURE_FUNCTION("MD5", 1, 1, "s", 0, resolve_md5, eval_md5),
    SCALAR_FUNCTION("RANDOM_BYTES", 1, 1, "i", VOLATILE, resolve_random_bytes, eval_random_bytes),
    PURE_FUNCTION("SHA", 1, 1, "s", 0, resolve_sha1, eval_sha1),
    PURE_FUNCTION("SHA1", 1, 1, "s", 0, resolve_sha1, eval_sha1),
    PURE_FUNCTION("SHA2", 2, 2, "si", NULLABLE, resolve_sha2, eval_sha2),
    SCALAR_FUNCTION("UUID", 0, 0, "", VOLATILE | FUNCTION_NEVER_NULL, resolve_uuid, eval_uuid),
    SCALAR_FUNCTION("UUID_SHORT", 0, 0, "", VOLATILE | FUNCTION_NEVER_NULL,
                    function_resolve_unsigned, eval_uuid_short),
    PURE_FUNCTION("UUID_TO_BIN", 1, 2, "si", 0, resolve_uuid_to_bin, eval_uuid_to_bin),
};
const struct function_list function_digests = {functions, ARRAY_COUNT(functions)};
