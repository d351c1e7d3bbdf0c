/* encoding.c: string lengths, character codes and encodings of strings and numbers.
 *
 * The functions include LENGTH, ASCII, HEX, TO_BASE64, CONV, FORMAT, SOUNDEX and WEIGHT_STRING. A
 * result that consists of digits is in the connection's character set. A decoded result, as from
 * UNHEX, is a binary string.
 */
#include "base/codec/base64.h"
#include "base/codec/hex.h"
#include "sql/function/private.h"

#include "base/wait.h"
#include "base/yielding_copy.h"
#include "row/text/words.h"

#include <ctype.h>

/* ---- lengths and codes ---- */

static enum status resolve_text_to_int(struct function_call *call) {
    struct expr **arg = &call->expr->args[0];
    bool has_set = coerce_is_text(*arg) || (*arg)->type.member_count > 0;
    if (!has_set) *arg = coerce_text(call->arena, *arg, COLLATION_UTF8MB4_BIN);
    enum status status = coerce_texts(call, 0, 1);
    function_type_int(call, 10);
    return status;
}

static enum status resolve_text_to_bigint(struct function_call *call) {
    enum status status = resolve_text_to_int(call);
    return status == STATUS_OK ? function_resolve_int(call) : status;
}

static enum status eval_char_length(const struct expr *expr, struct eval_context *context,
                                    struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    *out = value_of_int((int64_t)function_length(context, function_charset(expr), in.args[0].text));
    return STATUS_OK;
}

/* Evaluates LENGTH, the number of bytes in the string's own character set. Some character sets are
 * held in another encoding internally, so their size must be computed. */
static enum status eval_length(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    uint8_t charset = function_charset(expr);
    struct slice text = in.args[0].text, piece;
    size_t at = 0, size = charset_is_recoded(charset) ? 0 : text.size;
    while (charset_is_recoded(charset)) {
        piece = function_piece(context, charset, text, &at);
        if (piece.size == 0) break;
        size += charset_size(charset, piece);
    }
    *out = value_of_int((int64_t)size);
    return STATUS_OK;
}

static enum status eval_bit_length(const struct expr *expr, struct eval_context *context,
                                   struct value *out) {
    enum status status = eval_length(expr, context, out);
    if (status == STATUS_OK && !value_is_null(out)) *out = value_of_int(out->i * 8);
    return status;
}

/* Evaluates the argument and returns in *out the bytes of its first character. *result becomes 0,
 * or NULL for a NULL argument. */
static enum status read_first_char(const struct expr *expr, struct eval_context *context,
                                   struct slice *out, struct value *result) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, result);
    *out = SLICE_EMPTY;
    if (status != STATUS_OK || in.is_null) return status;
    uint8_t charset = function_charset(expr);
    struct slice text = in.args[0].text;
    *result = value_of_int(0);
    text.size = function_char_size(charset, text);
    return charset_convert(charset, CHARSET_BINARY, text, context->arena, out);
}

static enum status eval_ascii(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    struct slice bytes;
    enum status status = read_first_char(expr, context, &bytes, out);
    if (bytes.size > 0) *out = value_of_int(bytes.data[0]);
    return status;
}

/* Evaluates ORD, which reads the bytes of the first character as one big-endian number. */
static enum status eval_ord(const struct expr *expr, struct eval_context *context,
                            struct value *out) {
    struct slice bytes;
    enum status status = read_first_char(expr, context, &bytes, out);
    int64_t code = 0;
    for (size_t i = 0; i < bytes.size; i++) code = code << 8 | bytes.data[i];
    if (bytes.size > 0) *out = value_of_int(code);
    return status;
}

static enum status resolve_char(struct function_call *call) {
    function_type_bytes(call, (uint64_t)call->expr->arg_count * 4);
    return STATUS_OK;
}

/* Evaluates CHAR(n, ...). Each number contributes its big-endian bytes without leading zeros. NULL
 * arguments are skipped. */
static enum status eval_char(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    struct buffer text = buffer_of(context->arena);
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        struct value value;
        uint64_t number;
        enum status status = expr_eval(expr->args[i], context, &value);
        if (status != STATUS_OK) return status;
        if (value_is_null(&value)) continue;
        status = operand_to_bits(expr->args[i], context, &value, &number);
        if (status != STATUS_OK) return status;
        uint32_t code = (uint32_t)number;
        for (int shift = 24; shift >= 0; shift -= 8) {
            if (code >> shift != 0 || shift == 0) {
                buffer_append_byte(&text, (uint8_t)(code >> shift));
            }
        }
    }
    *out = function_text_result(expr, buffer_slice(&text));
    return STATUS_OK;
}

/* ---- HEX and BASE64 ---- */

/* Returns whether HEX treats the argument as a number. A BIT column is a number, but a literal such
 * as X'41' is a string. */
static bool is_number_arg(const struct expr *arg) {
    if (arg->type.kind == COLUMN_BIT) return arg->coercibility != COERCE_LITERAL;
    return column_kind_is_numeric(arg->type.kind) || arg->type.kind == COLUMN_YEAR;
}

static enum status resolve_hex(struct function_call *call) {
    const struct expr *arg = call->expr->args[0];
    uint64_t length = is_number_arg(arg) ? 16 : 2 * (uint64_t)coerce_text_length(arg);
    if (coerce_is_text(arg)) length *= collation_charset(arg->type.collation)->bytes_per_char_max;
    if (!is_number_arg(arg)) function_bytes(call, 0, 1);
    function_type_ascii(call, length);
    return STATUS_OK;
}

static struct slice hex_of(struct slice bytes, struct eval_context *context) {
    uint8_t *text = arena_alloc(context->arena, bytes.size * 2);
    for (size_t i = 0; i < bytes.size; i += CHARS_PER_YIELD) {
        if (i > 0) expr_yield_now(context);
        hex_encode(slice_part(bytes, i, CHARS_PER_YIELD), HEX_UPPER, text + 2 * i);
    }
    return slice_of(text, bytes.size * 2);
}

static struct slice digits_of(uint64_t number, uint32_t base, struct arena *arena) {
    enum { DIGITS_MAX = 64 };
    uint8_t *memory = arena_alloc(arena, DIGITS_MAX), *end = memory + DIGITS_MAX, *at = end;
    do {
        uint32_t digit = (uint32_t)(number % base);
        *--at = (uint8_t)(digit < 10 ? '0' + digit : 'A' + digit - 10);
        number /= base;
    } while (number != 0);
    return slice_of(at, (size_t)(end - at));
}

static enum status eval_hex(const struct expr *expr, struct eval_context *context,
                            struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "v", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct slice text;
    uint64_t number;
    if (is_number_arg(expr->args[0])) {
        status = operand_to_bits(expr->args[0], context, &in.args[0].value, &number);
        if (status != STATUS_OK) return status;
        *out = function_text_result(expr, digits_of(number, 16, context->arena));
        return STATUS_OK;
    }
    status = function_text(context, &in.args[0].value, &text);
    if (status != STATUS_OK) return status;
    if (!function_fits_packet(expr, context, (uint64_t)text.size * 2)) return STATUS_OK;
    *out = function_text_result(expr, hex_of(text, context));
    return STATUS_OK;
}

static enum status resolve_unhex(struct function_call *call) {
    uint64_t length = (coerce_text_length(call->expr->args[0]) + UINT64_C(1)) / 2;
    enum status status = coerce_texts(call, 0, 1);
    function_type_bytes(call, length);
    return status;
}

/* Evaluates UNHEX. If the number of digits is odd, the first digit forms a byte by itself. */
static enum status eval_unhex(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct slice text = in.args[0].text;
    size_t size = (text.size + 1) / 2;
    uint8_t *bytes = arena_alloc_zeroed(context->arena, size);
    for (size_t i = 0; i < text.size; i++) {
        int digit = hex_value(text.data[i]);
        if (digit < 0) return function_report_bad_string(expr, context, text);
        size_t at = (i + text.size % 2) / 2;
        bytes[at] = (uint8_t)(bytes[at] << 4 | digit);
        waiter_count(context->waiter, 1);
    }
    *out = function_text_result(expr, slice_of(bytes, size));
    return STATUS_OK;
}

static enum status resolve_to_base64(struct function_call *call) {
    function_bytes(call, 0, 1);
    const struct expr *arg = call->expr->args[0];
    uint64_t bytes = (uint64_t)coerce_text_length(arg) *
                     collation_charset(arg->type.collation)->bytes_per_char_max;
    function_type_ascii(call, base64_lines_size(bytes));
    return STATUS_OK;
}

static enum status eval_to_base64(const struct expr *expr, struct eval_context *context,
                                  struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct slice bytes = in.args[0].text;
    if (!function_fits_packet(expr, context, base64_lines_size(bytes.size))) return STATUS_OK;
    struct buffer digits = buffer_of(context->arena);
    base64_lines_append(bytes, context->waiter, &digits);
    *out = function_text_result(expr, buffer_slice(&digits));
    return STATUS_OK;
}

static enum status resolve_from_base64(struct function_call *call) {
    uint64_t length = (uint64_t)coerce_text_length(call->expr->args[0]) * 3 / 4;
    enum status status = coerce_texts(call, 0, 1);
    function_type_bytes(call, length);
    return status;
}

static enum status eval_from_base64(const struct expr *expr, struct eval_context *context,
                                    struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct slice text = in.args[0].text;
    struct buffer bytes = buffer_of(context->arena);
    if (!base64_lines_decode(text, context->waiter, &bytes))
        return function_report_bad_string(expr, context, text);
    *out = function_text_result(expr, buffer_slice(&bytes));
    return STATUS_OK;
}

/* ---- CONV, BIN and OCT ---- */

/* Resolves CONV, BIN and OCT. They parse their argument as a string of digits, except that a BIT
 * column or a hexadecimal literal is taken as its numeric value whatever the source base is. */
static enum status resolve_conv(struct function_call *call) {
    if (call->expr->args[0]->type.kind != COLUMN_BIT) function_texts(call, 0, 1);
    function_type_ascii(call, 65); /* 64 binary digits and a sign */
    return STATUS_OK;
}

static int digit_of(uint8_t letter) {
    if (letter >= '0' && letter <= '9') return letter - '0';
    if (letter >= 'A' && letter <= 'Z') return letter - 'A' + 10;
    if (letter >= 'a' && letter <= 'z') return letter - 'a' + 10;
    return -1;
}

/* Parses the longest prefix of `text` that is a number in the given base, clamping it on overflow.
 * A negative base means that the number is signed. Returns false on overflow or without digits. */
static bool number_of(struct slice text, int64_t base, uint64_t *out) {
    size_t at = 0;
    bool is_signed = base < 0;
    uint64_t radix = (uint64_t)(is_signed ? -base : base), number = 0;
    while (at < text.size && (text.data[at] == ' ' || text.data[at] == '\t')) at++;
    bool is_negative = at < text.size && text.data[at] == '-';
    if (at < text.size && (is_negative || text.data[at] == '+')) at++;
    bool is_over = false;
    const size_t start = at;
    for (; at < text.size; at++) {
        int digit = digit_of(text.data[at]);
        if (digit < 0 || (uint64_t)digit >= radix) break;
        is_over = is_over || __builtin_mul_overflow(number, radix, &number) ||
                  __builtin_add_overflow(number, (uint64_t)digit, &number);
    }
    uint64_t number_max = is_signed ? (uint64_t)INT64_MAX + is_negative : UINT64_MAX;
    is_over |= number > number_max;
    if (is_over) number = is_negative && !is_signed ? 0 : number_max;
    *out = is_negative ? 0 - number : number;
    return !is_over && at > start;
}

static struct slice in_base(uint64_t number, int64_t base, struct arena *arena) {
    bool is_negative = base < 0 && (int64_t)number < 0;
    uint32_t radix = (uint32_t)(base < 0 ? -base : base);
    struct slice digits = digits_of(is_negative ? 0 - number : number, radix, arena);
    if (!is_negative) return digits;
    return slice_of_text(arena_printf(arena, "-%.*s", (int)digits.size, (const char *)digits.data));
}

static bool is_base(int64_t base) {
    return (base >= 2 && base <= 36) || (base <= -2 && base >= -36);
}

/* Converts the argument from bases[0] to bases[1]. An empty string leaves *out unchanged. */
static enum status change_base(const struct expr *expr, struct eval_context *context,
                               const struct function_arg *arg, const int64_t bases[2],
                               struct value *out) {
    if (arg->text.size == 0) return STATUS_OK;
    uint64_t number = arg->value.u;
    bool is_valid = arg->value.kind == VALUE_BIT || number_of(arg->text, bases[0], &number);
    *out = function_text_result(expr, in_base(number, bases[1], context->arena));
    return is_valid ? STATUS_OK : expr_report_truncated(context, "DECIMAL", &arg->value);
}

static enum status eval_conv(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "tii", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    int64_t from = in.args[1].i, to = in.args[2].i;
    if (!is_base(from) || !is_base(to)) return STATUS_OK;
    return change_base(expr, context, &in.args[0], (int64_t[]){from, to}, out);
}

static enum status eval_based(const struct expr *expr, struct eval_context *context, int64_t base,
                              struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    return change_base(expr, context, &in.args[0], (int64_t[]){10, base}, out);
}

static enum status eval_bin(const struct expr *expr, struct eval_context *context,
                            struct value *out) {
    return eval_based(expr, context, 2, out);
}
static enum status eval_oct(const struct expr *expr, struct eval_context *context,
                            struct value *out) {
    return eval_based(expr, context, 8, out);
}

/* ---- FORMAT ---- */

#define FORMAT_PLACES_MAX 30

/* The thousands separator (0 for none) and the decimal mark of each number style. */
static const char number_marks[][2] = {
    [NUMBERS_COMMA_POINT] = {',', '.'},  [NUMBERS_POINT_COMMA] = {'.', ','},
    [NUMBERS_SPACE_COMMA] = {' ', ','},  [NUMBERS_QUOTE_COMMA] = {'\'', ','},
    [NUMBERS_QUOTE_POINT] = {'\'', '.'}, [NUMBERS_PLAIN_COMMA] = {0, ','},
    [NUMBERS_PLAIN_POINT] = {0, '.'},    [NUMBERS_INDIAN] = {',', '.'},
};

static enum number_style style_of(struct eval_context *context, struct slice name) {
    const struct locale *locale = locale_find(name);
    if (locale == NULL)
        diagnostics_warn(context->diagnostics, CONDITION_WARNING, ER_UNKNOWN_LOCALE,
                         arena_text(context->arena, name));
    return locale_number_style(locale);
}

static enum status resolve_format(struct function_call *call) {
    uint64_t digits = coerce_text_length(call->expr->args[0]);
    function_type_ascii(call, digits + digits / 3 + FORMAT_PLACES_MAX + 2);
    const struct column_type number = column_type_bigint(COLUMN_UNSIGNED);
    if (call->expr->args[0]->type.kind == COLUMN_BIT)
        call->expr->args[0] = coerce_cast(call->arena, call->expr->args[0], &number);
    return STATUS_OK;
}

/* Rounds the number to `places` decimal places and prints it without thousands separators. */
static enum status plain_digits(const struct expr *source, struct eval_context *context,
                                const struct value *number, uint8_t places, struct slice *out) {
    uint8_t *memory = arena_alloc(context->arena, VALUE_TEXT_BYTES_MAX);
    bool is_exact = number->kind == VALUE_INT || number->kind == VALUE_UINT ||
                    number->kind == VALUE_DECIMAL || number->kind == VALUE_YEAR;
    if (is_exact) {
        struct decimal decimal;
        enum status status = operand_to_decimal(source, context, number, &decimal);
        if (status != STATUS_OK) return status;
        status = decimal_round(&decimal, places, DECIMAL_HALF_AWAY, &decimal);
        *out = slice_of(memory, decimal_to_text(&decimal, memory));
        return STATUS_OK;
    }
    double wide;
    enum status status = operand_to_double(source, context, number, &wide);
    if (status != STATUS_OK) return status;
    struct value rounded = value_of_double(wide);
    if (value_round(&rounded, places, DECIMAL_HALF_AWAY, context->arena, &rounded) != STATUS_OK) {
        rounded = value_of_double(wide);
    }
    *out = slice_of(memory, double_to_text(rounded.d, places, memory));
    return STATUS_OK;
}

/* Returns whether a thousands separator follows a digit that has `left` more digits after it. The
 * Indian style groups by two after the last three digits, as in 12,34,567. */
static bool ends_group(enum number_style style, size_t left) {
    if (style == NUMBERS_INDIAN && left > 3) return left % 2 == 1;
    return left > 0 && left % 3 == 0;
}

static struct slice grouped(struct slice digits, enum number_style style, struct arena *arena) {
    char separator = number_marks[style][0], fraction = number_marks[style][1];
    struct buffer text = buffer_of(arena);
    size_t at = 0;
    if (digits.size > 0 && digits.data[0] == '-') buffer_append_byte(&text, digits.data[at++]);
    const uint8_t *point = memchr(digits.data, '.', digits.size);
    size_t end = point == NULL ? digits.size : (size_t)(point - digits.data);
    for (; at < end; at++) {
        buffer_append_byte(&text, digits.data[at]);
        if (separator != '\0' && ends_group(style, end - at - 1))
            buffer_append_byte(&text, (uint8_t)separator);
    }
    if (point != NULL) {
        buffer_append_byte(&text, (uint8_t)fraction);
        buffer_append(&text, slice_part(digits, end + 1, digits.size));
    }
    return buffer_slice(&text);
}

/* Evaluates FORMAT(number, places [, locale]). A NULL locale means en_US. */
static enum status eval_format(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "vit", &in, out);
    if (status != STATUS_OK) return status;
    if (value_is_null(&in.args[0].value) || value_is_null(&in.args[1].value)) return STATUS_OK;
    bool has_locale = expr->arg_count == 3 && !value_is_null(&in.args[2].value);
    enum number_style style = has_locale ? style_of(context, in.args[2].text) : NUMBERS_COMMA_POINT;
    uint8_t places = (uint8_t)MIN(MAX(in.args[1].i, INT64_C(0)), (int64_t)FORMAT_PLACES_MAX);
    struct slice digits;
    status = plain_digits(expr->args[0], context, &in.args[0].value, places, &digits);
    if (status == STATUS_OK) {
        *out = function_text_result(expr, grouped(digits, style, context->arena));
    }
    return status;
}

/* ---- SOUNDEX, WEIGHT_STRING ---- */

#define SOUNDEX_CHARS_MIN 4

static enum status resolve_soundex(struct function_call *call) {
    uint64_t length = coerce_text_length(call->expr->args[0]);
    enum status status = coerce_texts(call, 0, 1);
    function_type_derived(call, MAX(length, (uint64_t)SOUNDEX_CHARS_MIN));
    return status;
}

/* Returns the Soundex digit of an ASCII letter, or '0' for a letter that has none, such as a vowel.
 */
static char sound_of(uint8_t letter) {
    static const char sounds[] = "01230120022455012623010202";
    if (letter >= 'a' && letter <= 'z') return sounds[letter - 'a'];
    if (letter >= 'A' && letter <= 'Z') return sounds[letter - 'A'];
    return '0';
}

/* MySQL takes all multi-byte characters from U+00C0 on for letters. */
static bool begins_with_letter(uint8_t charset, struct slice text) {
    uint32_t size;
    if (text.data[0] < 0x80) return isalpha(text.data[0]) != 0;
    if (charset_find(charset)->bytes_per_char_max > 1) return text.data[0] >= 0xc3;
    return word_char_at(charset, text.data, text.data + text.size, &size);
}

/* Evaluates SOUNDEX: the first letter, followed by the digits of the other letters without repeats.
 * As in MySQL, the result is not cut at four characters. Letters outside ASCII have no digit. */
static enum status eval_soundex(const struct expr *expr, struct eval_context *context,
                                struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct buffer made = buffer_of(context->arena);
    struct slice text = in.args[0].text;
    uint32_t char_count = 0;
    char last = '0';
    for (size_t i = 0; i < text.size; i++) {
        uint8_t letter = text.data[i];
        waiter_count(context->waiter, CHAR_WORK);
        if (!begins_with_letter(function_charset(expr), slice_part(text, i, text.size))) continue;
        char sound = letter < 0x80 ? sound_of(letter) : '0';
        if (made.size == 0) {
            size_t size =
                function_char_size(function_charset(expr), slice_part(text, i, text.size));
            buffer_append(&made, slice_part(text, i, size));
            if (letter < 0x80) made.data[0] = (uint8_t)toupper(letter);
            i += size - 1;
        } else if (sound != '0' && sound != last) {
            buffer_append_byte(&made, (uint8_t)sound);
        } else {
            if (sound != '0') last = sound;
            continue;
        }
        char_count++;
        last = sound;
    }
    for (; char_count > 0 && char_count < SOUNDEX_CHARS_MIN; char_count++)
        buffer_append_byte(&made, '0');
    *out = function_text_result(expr, buffer_slice(&made));
    return STATUS_OK;
}

static enum status resolve_weight_string(struct function_call *call) {
    const struct expr *arg = call->expr->args[0];
    uint64_t length = call->expr->arg_count > 1 ? UINT32_MAX : coerce_text_length(arg);
    if (coerce_is_bit_literal(arg)) coerce_texts_like(call, 0, 1);
    function_type_bytes(call, MIN(length * 16, (uint64_t)UINT32_MAX));
    if (coerce_is_text(arg)) call->expr->coercibility = arg->coercibility;
    return STATUS_OK;
}

static struct slice weights_of(struct eval_context *context, uint16_t collation,
                               struct slice text) {
    if (collation == COLLATION_BINARY) return text;
    struct buffer key = buffer_of(context->arena);
    struct weights_reader reader = {.text = text, .collation = collation};
    while (collation_weights(&reader, &key)) expr_yield_now(context);
    return buffer_slice(&key);
}

static uint64_t size_argument(const struct function_arg *arg) {
    return MIN((uint64_t)arg->i, (uint64_t)UINT32_MAX);
}

/* Evaluates WEIGHT_STRING(string [, bytes, characters, flags]), which is NULL for other types. The
 * string is cut or padded to `characters`, and the result is cut to `bytes`. 0 means no limit. */
static enum status eval_weight_string(const struct expr *expr, struct eval_context *context,
                                      struct value *out) {
    enum { FLAG_PAD_TO_BYTES = 0x80 };
    struct function_input in = {0};
    enum status status = function_read(expr, context, "ti", &in, out);
    if (status != STATUS_OK || in.is_null || !coerce_is_text(expr->args[0])) return status;
    const struct collation *collation = collation_find(expr->args[0]->type.collation);
    const uint64_t bytes = size_argument(&in.args[1]), chars = size_argument(&in.args[2]);
    struct slice text = in.args[0].text, pad = SLICE_LITERAL("\0");
    if (chars > 0) text.size = function_offset(context, collation->charset, text, chars);
    struct slice key = weights_of(context, collation->id, text);
    uint64_t size = key.size;
    if (collation->pad_space) pad = weights_of(context, collation->id, SLICE_LITERAL(" "));
    if (collation->pad_space && chars > 0)
        size += (chars - function_length(context, collation->charset, text)) * pad.size;
    if (bytes > 0 && (size > bytes || (in.args[3].i & FLAG_PAD_TO_BYTES) != 0)) size = bytes;
    if (!function_fits_packet(expr, context, size)) return STATUS_OK;
    uint8_t *memory = arena_alloc(context->arena, size);
    key = slice_part(key, 0, size);
    yielding_copy(context->waiter, memory, key);
    *out = function_text_result(expr, slice_of(memory, size));
    return function_fill(context, memory + key.size, size - key.size, pad);
}

#define NULLABLE FUNCTION_ALWAYS_NULLABLE

static const struct function functions[] = {
    PURE_FUNCTION("ASCII", 1, 1, "s", 0, resolve_text_to_int, eval_ascii),
    PURE_FUNCTION("BIN", 1, 1, "k", NULLABLE, resolve_conv, eval_bin),
    PURE_FUNCTION("BIT_LENGTH", 1, 1, "s", 0, resolve_text_to_bigint, eval_bit_length),
    PURE_FUNCTION("CHAR", 1, FUNCTION_ARGS_ANY, "|i", FUNCTION_TAKES_NULL, resolve_char, eval_char),
    PURE_FUNCTION("CHARACTER_LENGTH", 1, 1, "b", 0, resolve_text_to_int, eval_char_length,
                  .kind = PROGRAM_LENGTH, .variant = LENGTH_IN_CHARS),
    PURE_FUNCTION("CHAR_LENGTH", 1, 1, "b", 0, resolve_text_to_int, eval_char_length,
                  .kind = PROGRAM_LENGTH, .variant = LENGTH_IN_CHARS),
    PURE_FUNCTION("CONV", 3, 3, "kii", NULLABLE, resolve_conv, eval_conv),
    PURE_FUNCTION("FORMAT", 2, 3, "nis", FUNCTION_TAKES_NULL, resolve_format, eval_format),
    PURE_FUNCTION("FROM_BASE64", 1, 1, "s", NULLABLE, resolve_from_base64, eval_from_base64),
    PURE_FUNCTION("HEX", 1, 1, "s", 0, resolve_hex, eval_hex),
    PURE_FUNCTION("LENGTH", 1, 1, "s", 0, resolve_text_to_int, eval_length, .kind = PROGRAM_LENGTH),
    PURE_FUNCTION("OCT", 1, 1, "k", NULLABLE, resolve_conv, eval_oct),
    PURE_FUNCTION("OCTET_LENGTH", 1, 1, "s", 0, resolve_text_to_int, eval_length,
                  .kind = PROGRAM_LENGTH),
    PURE_FUNCTION("ORD", 1, 1, "b", 0, resolve_text_to_bigint, eval_ord),
    PURE_FUNCTION("SOUNDEX", 1, 1, "s", 0, resolve_soundex, eval_soundex),
    PURE_FUNCTION("TO_BASE64", 1, 1, "s", 0, resolve_to_base64, eval_to_base64),
    PURE_FUNCTION("UNHEX", 1, 1, "s", NULLABLE, resolve_unhex, eval_unhex),
    PURE_FUNCTION("WEIGHT_STRING", 1, 4, "ssss", NULLABLE, resolve_weight_string,
                  eval_weight_string),
};
const struct function_list function_encoding = {functions, ARRAY_COUNT(functions)};
