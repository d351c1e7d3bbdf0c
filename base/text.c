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

/* The number of bits gives the number of digits up to one, as in Warren, "Hacker's Delight". */
static size_t count_digits(uint64_t value) {
    static const uint64_t powers[TEXT_U64_BYTES_MAX] = {0,
                                                        10U,
                                                        100U,
                                                        1000U,
                                                        10000U,
                                                        100000U,
                                                        1000000U,
                                                        10000000U,
                                                        100000000U,
                                                        1000000000U,
                                                        10000000000U,
                                                        100000000000U,
                                                        1000000000000U,
                                                        10000000000000U,
                                                        100000000000000U,
                                                        1000000000000000U,
                                                        10000000000000000U,
                                                        100000000000000000U,
                                                        1000000000000000000U,
                                                        10000000000000000000U};
    const size_t estimate = (size_t)(64 - __builtin_clzll(value | 1)) * 1233 >> 12;
    return estimate + (value >= powers[estimate]);
}

static inline void put_pair(char *out, uint32_t pair) { memcpy(out, digit_pairs + 2 * pair, 2); }

/* Writes the digits of `value` and returns their number. The pairs of a block of eight digits do
 * not depend on each other, so the processor computes them in parallel. */
static size_t put_number(char *out, uint64_t value) {
    const size_t count = count_digits(value);
    char *at = out + count;
    for (; value >= 100000000; value /= 100000000) {
        const uint32_t block = (uint32_t)(value % 100000000);
        const uint32_t high = block / 10000, low = block % 10000;
        at -= 8;
        put_pair(at, high / 100);
        put_pair(at + 2, high % 100);
        put_pair(at + 4, low / 100);
        put_pair(at + 6, low % 100);
    }
    uint32_t rest = (uint32_t)value;
    for (; rest >= 100; rest /= 100) put_pair(at -= 2, rest % 100);
    if (rest >= 10)
        put_pair(out, rest);
    else
        out[0] = (char)('0' + rest);
    return count;
}

size_t text_format_u64(char out[static TEXT_U64_BYTES_MAX], uint64_t value) {
    return put_number(out, value);
}

size_t text_format_i64(char out[static TEXT_I64_BYTES_MAX], int64_t value) {
    if (value >= 0) return put_number(out, (uint64_t)value);
    out[0] = '-';
    return 1 + put_number(out + 1, -(uint64_t)value);
}

/* Writes the digits with a decimal point after the first `whole` of them, and returns the size. */
static size_t put_with_point(char *out, uint64_t significand, size_t whole) {
    const size_t count = put_number(out + 1, significand);
    char moved = '.';
    for (size_t i = whole; i > 0; i--) {
        const char digit = out[i];
        out[i] = moved;
        moved = digit;
    }
    out[0] = moved;
    return count + (count > whole);
}

/* Chooses between the plain and the scientific form as MySQL does (TEXT-1). */
static size_t put_magnitude(char *out, struct float_digits number) {
    const int first = number.exponent + (int)count_digits(number.significand) - 1;
    if (first < PLAIN_EXPONENT_MIN || (first > PLAIN_EXPONENT_MAX && number.exponent >= 0)) {
        size_t size = put_with_point(out, number.significand, 1);
        out[size++] = 'e';
        if (first < 0) out[size++] = '-';
        return size + put_number(out + size, (uint64_t)abs(first));
    }
    if (number.exponent >= 0) {
        const size_t count = put_number(out, number.significand);
        memset(out + count, '0', (size_t)number.exponent);
        return count + (size_t)number.exponent;
    }
    if (first >= 0) return put_with_point(out, number.significand, (size_t)first + 1);
    const size_t leading = (size_t)(1 - first);
    memset(out, '0', leading);
    out[1] = '.';
    return leading + put_number(out + leading, number.significand);
}

static size_t put_digits(char *out, struct float_digits number, double signed_value) {
    const size_t sign = signbit(signed_value) != 0;
    out[0] = '-';
    return sign + put_magnitude(out + sign, number);
}

size_t text_format_double(char out[static TEXT_DOUBLE_BYTES_MAX], double value) {
    CHECK(isfinite(value));
    double magnitude = fabs(value);
    if (magnitude < 1e15 && magnitude == (double)(int64_t)magnitude) {
        out[0] = '-';
        size_t sign = signbit(value) != 0;
        return sign + text_format_u64(out + sign, (uint64_t)magnitude);
    }
    return put_digits(out, float_digits_shortest(magnitude), value);
}

size_t text_format_float(char out[static TEXT_DOUBLE_BYTES_MAX], float value) {
    CHECK(isfinite(value));
    if (value == 0) return text_format_double(out, (double)value);
    return put_digits(out, float_digits_of_float(fabsf(value)), (double)value);
}

size_t text_format_whole_float(char out[static TEXT_DOUBLE_BYTES_MAX], float value) {
    value = isnan(value) ? 0 : MAX(MIN(value, FLT_MAX), -FLT_MAX);
    if (value == 0) return text_format_double(out, (double)value);
    return put_digits(out, float_digits_identifying(fabsf(value)), (double)value);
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

bool text_mentions(struct slice text, const char *word) {
    const struct slice wanted = slice_of_text(word);
    for (size_t at = 0; at + wanted.size <= text.size; at++)
        if (slice_equal_nocase(slice_part(text, at, wanted.size), wanted)) return true;
    return false;
}
