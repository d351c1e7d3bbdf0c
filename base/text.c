/* text.c: the number formats of MySQL's text protocol.
 *
 * MySQL prints a double with the fewest digits that parse back to the same value. float_digits.c
 * finds those digits, and this file arranges them.
 *
 *   (TEXT-1) Let the value be d1.d2..dn * 10^e. It is printed without an exponent if -15 <= e <=
 *       14, or if e is larger and digits remain after the decimal point. Otherwise it is printed as
 *       d1[.d2..dn]e[-]E, without leading zeros in E.
 */
#include "base/text.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>

#include "base/float_digits.h"

enum { PLAIN_EXPONENT_MIN = -15, PLAIN_EXPONENT_MAX = 14 };

static const char digit_pairs[] = "00010203040506070809101112131415161718192021222324"
                                  "25262728293031323334353637383940414243444546474849"
                                  "50515253545556575859606162636465666768697071727374"
                                  "75767778798081828384858687888990919293949596979899";

size_t text_format_u64(char out[static TEXT_U64_BYTES_MAX], uint64_t value) {
    char digits[TEXT_U64_BYTES_MAX];
    size_t at = sizeof(digits);
    for (; value >= 100; value /= 100) {
        at -= 2;
        memcpy(digits + at, digit_pairs + 2 * (value % 100), 2);
    }
    if (value >= 10) {
        at -= 2;
        memcpy(digits + at, digit_pairs + 2 * value, 2);
    } else {
        digits[--at] = (char)('0' + value);
    }
    memcpy(out, digits + at, sizeof(digits) - at);
    return sizeof(digits) - at;
}

size_t text_format_i64(char out[static TEXT_I64_BYTES_MAX], int64_t value) {
    char digits[TEXT_U64_BYTES_MAX];
    uint64_t magnitude = value < 0 ? -(uint64_t)value : (uint64_t)value;
    size_t sign = value < 0, length = text_format_u64(digits, magnitude);
    out[0] = '-';
    memcpy(out + sign, digits, length);
    return sign + length;
}

/* The decimal digits and exponent of a finite, positive number. */
struct decimal_digits {
    char digits[TEXT_U64_BYTES_MAX]; /* Trailing zeros are removed. */
    int count;
    int exponent; /* The power of ten of the first digit. */
};

static struct decimal_digits digits_of(struct float_digits number) {
    struct decimal_digits digits;
    digits.count = (int)text_format_u64(digits.digits, number.significand);
    digits.exponent = number.exponent + digits.count - 1;
    return digits;
}

static void put_zeros(struct writer *out, int count) {
    for (; count > 0; count--) writer_u8(out, '0');
}

static void put_plain(struct writer *out, const struct decimal_digits *digits) {
    int whole = digits->exponent + 1; /* The number of digits before the decimal point. */
    if (whole <= 0) {
        writer_bytes(out, SLICE_LITERAL("0."));
        put_zeros(out, -whole);
        writer_bytes(out, slice_of(digits->digits, (size_t)digits->count));
        return;
    }
    int leading = MIN(whole, digits->count);
    writer_bytes(out, slice_of(digits->digits, (size_t)leading));
    put_zeros(out, whole - leading);
    if (digits->count == leading) return;
    writer_u8(out, '.');
    writer_bytes(out, slice_of(digits->digits + leading, (size_t)(digits->count - leading)));
}

static void put_scientific(struct writer *out, const struct decimal_digits *digits) {
    writer_u8(out, (uint8_t)digits->digits[0]);
    if (digits->count > 1) writer_u8(out, '.');
    writer_bytes(out, slice_of(digits->digits + 1, (size_t)(digits->count - 1)));
    writer_u8(out, 'e');
    char exponent[TEXT_I64_BYTES_MAX];
    writer_bytes(out, slice_of(exponent, text_format_i64(exponent, digits->exponent)));
}

static size_t put_digits(char *out, const struct decimal_digits *digits, double signed_value) {
    struct writer writer = writer_of(out, TEXT_DOUBLE_BYTES_MAX);
    if (signbit(signed_value)) writer_u8(&writer, '-');
    /* Choose between the plain and the scientific form as MySQL does (TEXT-1). */
    bool is_plain =
        digits->exponent >= PLAIN_EXPONENT_MIN &&
        (digits->exponent <= PLAIN_EXPONENT_MAX || digits->count > digits->exponent + 1);
    if (is_plain)
        put_plain(&writer, digits);
    else
        put_scientific(&writer, digits);
    CHECK(!writer.failed);
    return writer_written(&writer).size;
}

size_t text_format_double(char out[static TEXT_DOUBLE_BYTES_MAX], double value) {
    CHECK(isfinite(value));
    double magnitude = fabs(value);
    if (magnitude < 1e15 && magnitude == (double)(int64_t)magnitude) {
        out[0] = '-';
        size_t sign = signbit(value) != 0;
        return sign + text_format_u64(out + sign, (uint64_t)magnitude);
    }
    const struct decimal_digits digits = digits_of(float_digits_shortest(magnitude));
    return put_digits(out, &digits, value);
}

size_t text_format_float(char out[static TEXT_DOUBLE_BYTES_MAX], float value) {
    CHECK(isfinite(value));
    if (value == 0) return text_format_double(out, (double)value);
    const struct decimal_digits digits = digits_of(float_digits_of_float(fabsf(value)));
    return put_digits(out, &digits, (double)value);
}

enum status text_parse_u64(struct slice text, uint64_t *value_out) {
    if (text.size == 0) return STATUS_INVALID;
    uint64_t value = 0;
    bool overflows = false;
    for (size_t i = 0; i < text.size; i++) {
        unsigned digit = (unsigned)text.data[i] - '0';
        if (digit > 9) return STATUS_INVALID;
        overflows |= __builtin_mul_overflow(value, 10, &value);
        overflows |= __builtin_add_overflow(value, digit, &value);
    }
    *value_out = overflows ? UINT64_MAX : value;
    return overflows ? STATUS_OUT_OF_RANGE : STATUS_OK;
}

enum status text_parse_i64(struct slice text, int64_t *value_out) {
    bool is_negative = text.size > 0 && text.data[0] == '-';
    bool is_signed = is_negative || (text.size > 0 && text.data[0] == '+');
    uint64_t magnitude = 0, limit = (uint64_t)INT64_MAX + is_negative;
    enum status status = text_parse_u64(slice_part(text, is_signed, text.size), &magnitude);
    if (status == STATUS_INVALID) return status;
    if (magnitude > limit) {
        magnitude = limit;
        status = STATUS_OUT_OF_RANGE;
    }
    *value_out = (int64_t)(is_negative ? -magnitude : magnitude);
    return status;
}

static size_t skip_digits(struct slice text, size_t at) {
    while (at < text.size && text.data[at] >= '0' && text.data[at] <= '9') at++;
    return at;
}

static size_t skip_sign(struct slice text, size_t at) {
    return at < text.size && (text.data[at] == '+' || text.data[at] == '-') ? at + 1 : at;
}

/* Checks the syntax first, because strtod would also accept hexadecimal, "inf" and "nan". */
static bool is_double(struct slice text) {
    size_t start = skip_sign(text, 0), at = skip_digits(text, start), digit_count = at - start;
    if (at < text.size && text.data[at] == '.') {
        size_t fraction = at + 1;
        at = skip_digits(text, fraction);
        digit_count += at - fraction;
    }
    if (digit_count == 0) return false;
    if (at < text.size && (text.data[at] | 0x20) == 'e') {
        size_t exponent = skip_sign(text, at + 1);
        at = skip_digits(text, exponent);
        if (at == exponent) return false;
    }
    return at == text.size;
}

enum status text_parse_double(struct slice text, double *value_out) {
    if (text.size > TEXT_PARSED_DOUBLE_BYTES_MAX) return STATUS_TOO_LARGE;
    if (!is_double(text)) return STATUS_INVALID;
    char copy[TEXT_PARSED_DOUBLE_BYTES_MAX + 1];
    memcpy(copy, text.data, text.size);
    copy[text.size] = '\0';
    double value = strtod(copy, NULL);
    *value_out = isinf(value) ? copysign(DBL_MAX, value) : value;
    return isinf(value) ? STATUS_OUT_OF_RANGE : STATUS_OK;
}
