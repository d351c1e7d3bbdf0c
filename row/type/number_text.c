/* number_text.c: conversion between numbers and strings, by MySQL's rules.
 *
 * base/text.h does the basic formatting and parsing. This file adds what SQL needs: doubles with a
 * fixed number of decimal places, and strings that only begin with a number. The rest of such a
 * string causes a warning, not an error.
 */
#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/float_digits.h"
#include "base/text.h"
#include "row/type/value.h"

static_assert(INTEGER_TEXT_BYTES_MAX >= TEXT_I64_BYTES_MAX, "integers fit");
static_assert(VALUE_TEXT_BYTES_MAX >= TEXT_DOUBLE_BYTES_MAX, "doubles fit");

size_t uint_to_text(uint64_t integer, uint8_t *memory) {
    return text_format_u64((char *)memory, integer);
}
size_t int_to_text(int64_t integer, uint8_t *memory) {
    return text_format_i64((char *)memory, integer);
}

/* --- formatting doubles --- */

/* Returns the number of decimal places in the shortest representation of the number. An integer has
 * 0. */
static int places_of(double number) {
    return MAX(0, -float_digits_shortest(fabs(number)).exponent);
}

/* Prints a double with `scale` decimal places. If the scale exceeds a double's precision, the
 * shortest representation is padded with zeros, so that 0.1 does not show its binary rounding
 * error. */
static size_t fixed_to_text(double number, uint8_t scale, uint8_t *memory) {
    char text[VALUE_TEXT_BYTES_MAX];
    int wanted = MIN(scale, DECIMAL_SCALE_MAX);
    int places = number == 0 || wanted <= DBL_DIG ? wanted : MIN(places_of(number), wanted);
    int size = snprintf(text, sizeof(text), "%.*f", places, number);
    if (fabs(number) >= 0x1p53) { /* The integer part is padded with zeros in the same way. */
        const struct float_digits shortest = float_digits_shortest(fabs(number));
        size = number < 0;
        size += (int)text_format_u64(text + size, shortest.significand);
        for (int i = 0; i < shortest.exponent; i++) text[size++] = '0';
        places = 0;
    }
    CHECK(size > 0 && size + wanted - places + 1 < VALUE_TEXT_BYTES_MAX);
    if (places < wanted && places == 0) text[size++] = '.';
    for (; places < wanted; places++) text[size++] = '0';
    memcpy(memory, text, (size_t)size);
    return (size_t)size;
}

static double made_finite(double number, double max) {
    if (isnan(number)) return 0;
    return MAX(MIN(number, max), -max);
}

size_t double_to_text(double number, uint8_t scale, uint8_t *memory) {
    number = made_finite(number, DBL_MAX);
    if (scale < SCALE_NOT_FIXED) return fixed_to_text(number, scale, memory);
    return text_format_double((char *)memory, number);
}

/* Shortens printf's exponent notation, so that 1.20e-05 becomes 1.2e-5. Returns the new length. */
static size_t with_exponent(const char *text, uint8_t *memory) {
    const char *exponent = strchr(text, 'e');
    size_t digits = (size_t)(exponent - text);
    while (digits > 1 && memchr(text, '.', digits) != NULL &&
           (text[digits - 1] == '0' || text[digits - 1] == '.'))
        digits--;
    memcpy(memory, text, digits);
    return digits +
           (size_t)sprintf((char *)memory + digits, "e%ld", strtol(exponent + 1, NULL, 10));
}

size_t double_to_narrow_text(double number, size_t width, uint8_t *memory) {
    number = made_finite(number, DBL_MAX);
    const size_t whole = text_format_double((char *)memory, number);
    if (whole <= width || number == 0) return whole <= width ? whole : 0;
    char text[40];
    const size_t digits = text_format_u64(text, float_digits_shortest(fabs(number)).significand);
    for (int places = (int)digits - 1; places >= 0; places--) {
        int size = snprintf(text, sizeof(text), "%.*e", places, number);
        double rounded;
        if (text_parse_double(slice_of(text, (size_t)size), &rounded) != STATUS_OK) continue;
        size_t plain = text_format_double((char *)memory, rounded);
        if (plain <= width) return plain;
        size_t shorter = with_exponent(text, memory);
        if (shorter <= width) return shorter;
    }
    /* No significant digit fits. MySQL then rounds a fraction of at least 0.001, even to 0. */
    const int places = (int)width - (number < 0) - 2;
    if (places < 0 || fabs(number) < 0.001 || fabs(number) >= 1) return 0;
    const double power = pow(10, places);
    return text_format_double((char *)memory, rint(number * power) / power + 0.0);
}

size_t float_to_text(double number, uint8_t scale, uint8_t *memory) {
    number = made_finite(number, (double)FLT_MAX);
    if (scale < SCALE_NOT_FIXED) return fixed_to_text(number, scale, memory);
    return text_format_float((char *)memory, (float)number);
}

/* --- parsing numbers --- */

/* Returns the end of the longest number that starts at `at`. The caller has skipped leading spaces.
 */
static const uint8_t *number_end(const uint8_t *at, const uint8_t *end) {
    if (at < end && (*at == '-' || *at == '+')) at++;
    const uint8_t *digits = at;
    while (at < end && ascii_is_digit(*at)) at++;
    size_t count = (size_t)(at - digits);
    if (at < end && *at == '.') {
        at++;
        while (at < end && ascii_is_digit(*at)) at++;
        count = (size_t)(at - digits) - 1;
    }
    if (count == 0) return digits;
    if (at < end && (*at == 'e' || *at == 'E')) {
        const uint8_t *exponent = at + 1;
        if (exponent < end && (*exponent == '-' || *exponent == '+')) exponent++;
        if (exponent < end && ascii_is_digit(*exponent)) {
            while (exponent < end && ascii_is_digit(*exponent)) exponent++;
            at = exponent;
        }
    }
    return at;
}

static bool has_digit(const uint8_t *at, const uint8_t *end) {
    while (at < end && !ascii_is_digit(*at)) at++;
    return at < end;
}

#define DIGITS_KEPT 800 /* further digits cannot change a double */

/* Parses a number that has too many digits for text_parse_double. It keeps the first DIGITS_KEPT
 * characters and adds the count of dropped integer digits to the exponent. */
static enum status long_double_of(const uint8_t *at, const uint8_t *end, double *out) {
    char text[DIGITS_KEPT + 64];
    const uint8_t *mark = at;
    while (mark < end && *mark != 'e' && *mark != 'E') mark++;
    const uint8_t *point = memchr(at, '.', (size_t)(mark - at));
    size_t kept = MIN(DIGITS_KEPT, (size_t)(mark - at));
    memcpy(text, at, kept);
    const uint8_t *whole_end = point == NULL ? mark : point;
    int64_t left_out = whole_end > at + kept ? whole_end - (at + kept) : 0;
    int64_t exponent = 0;
    if (mark < end) {
        struct slice digits = slice_of(mark + 1, MIN((size_t)(end - mark - 1), 12));
        if (text_to_int(digits, &exponent) != STATUS_OK) exponent = 0;
    }
    int size =
        snprintf(text + kept, sizeof(text) - kept, "e%lld", (long long)(left_out + exponent));
    return text_parse_double(slice_of(text, kept + (size_t)size), out);
}

enum status text_to_double(struct slice text, double *out) {
    const uint8_t *at = text.data, *end = text.data + text.size;
    *out = 0;
    while (at < end && ascii_is_space(*at)) at++;
    const uint8_t *stop = number_end(at, end);
    if (!has_digit(at, stop)) return STATUS_INVALID;
    enum status status = text_parse_double(slice_of(at, (size_t)(stop - at)), out);
    if (status == STATUS_TOO_LARGE) status = long_double_of(at, stop, out);
    if (status != STATUS_OK) return status;
    while (stop < end && ascii_is_space(*stop)) stop++;
    return stop == end ? STATUS_OK : STATUS_TRUNCATED;
}

/* Tries the fast path for a string of 1 to 18 digits. Returns false for any other string. */
static bool text_plain_uint(const uint8_t *at, const uint8_t *end, uint64_t *out) {
    uint64_t integer = 0;
    if (at == end || end - at > 18) return false;
    for (; at < end; at++) {
        if (!ascii_is_digit(*at)) return false;
        integer = integer * 10 + (uint64_t)(*at - '0');
    }
    *out = integer;
    return true;
}

/* Parses a number that will be rounded to an integer, so that it may have any number of places. */
static enum status text_to_unrounded(struct slice text, struct decimal *out) {
    const enum status status = decimal_from_text(text, out);
    if (status != STATUS_TRUNCATED) return status;
    const uint8_t *at = text.data, *end = text.data + text.size;
    while (at < end && ascii_is_space(*at)) at++;
    at = number_end(at, end);
    while (at < end && ascii_is_space(*at)) at++;
    return at == end ? STATUS_OK : status;
}

enum status text_to_int(struct slice text, int64_t *out) {
    const uint8_t *end = text.data + text.size;
    uint64_t magnitude;
    bool negative = text.size > 0 && text.data[0] == '-';
    if (text_plain_uint(text.data + negative, end, &magnitude)) {
        *out = negative ? -(int64_t)magnitude : (int64_t)magnitude;
        return STATUS_OK;
    }
    struct decimal decimal;
    enum status read = text_to_unrounded(text, &decimal);
    enum status rounded = decimal_to_int(&decimal, out);
    if (rounded == STATUS_OUT_OF_RANGE || read == STATUS_OUT_OF_RANGE) return STATUS_OUT_OF_RANGE;
    return read;
}

enum status text_to_uint(struct slice text, uint64_t *out) {
    if (text_plain_uint(text.data, text.data + text.size, out)) return STATUS_OK;
    struct decimal decimal;
    enum status read = text_to_unrounded(text, &decimal);
    enum status rounded = decimal_to_uint(&decimal, out);
    if (rounded == STATUS_OUT_OF_RANGE || read == STATUS_OUT_OF_RANGE) return STATUS_OUT_OF_RANGE;
    return read;
}
