/* words.c: the keywords, numbers and patterns in the words of a command. */
#include <ctype.h>
#include <math.h>
#include <stdlib.h>

#include "sql/redis/private.h"

/* The longest text of a long double without an exponent is shorter than this. */
#define FLOAT_BYTES_MAX 5120

/* ---- integers ---- */

bool redis_take_integer(struct redis_group *group, struct slice word, int64_t *number_out) {
    if (redis_parse_integer(word, number_out)) return true;
    redis_reply_error(group, REDIS_INTEGER_ERROR);
    return false;
}

bool redis_parse_database(struct slice word, uint8_t *database_io) {
    int64_t number;
    if (!redis_parse_integer(word, &number) || number < 0 || number >= REDIS_DATABASE_COUNT)
        return false;
    *database_io = (uint8_t)number;
    return true;
}

bool redis_take_database(struct redis_group *group, struct slice word, uint8_t *database_out) {
    int64_t number;
    if (redis_parse_database(word, database_out)) return true;
    if (redis_take_integer(group, word, &number))
        redis_reply_error(group, "ERR DB index is out of range");
    return false;
}

struct slice redis_integer_text(struct redis_group *group, int64_t number) {
    char *text = arena_alloc(group->arena, TEXT_I64_BYTES_MAX);
    return slice_of(text, text_format_i64(text, number));
}

bool redis_add_integers(struct redis_group *group, int64_t a, int64_t b, int64_t *sum_out) {
    if (!__builtin_add_overflow(a, b, sum_out)) return true;
    redis_reply_error(group, "ERR increment or decrement would overflow");
    return false;
}

/* ---- floats ----
 *
 * Redis computes with long double and prints 17 decimals, which is why 0.1 plus 0.2 gives 0.3. */

bool redis_parse_float(struct slice word, long double *number_out) {
    char text[FLOAT_BYTES_MAX], *end;
    if (word.size == 0 || word.size >= sizeof text || isspace(word.data[0])) return false;
    memcpy(text, word.data, word.size);
    text[word.size] = '\0';
    *number_out = strtold(text, &end);
    const bool overflows = isinf(*number_out) && strpbrk(text, "iI") == NULL;
    return end == text + word.size && !isnan(*number_out) && !overflows;
}

bool redis_add_floats(struct redis_group *group, long double a, long double b,
                      struct slice *sum_out) {
    if (!isfinite(a + b)) {
        redis_reply_error(group, "ERR increment would produce NaN or Infinity");
        return false;
    }
    struct slice text = slice_of_text(arena_printf(group->arena, "%.17Lf", a + b));
    waiter_count(group->waiter, REDIS_ITEM_WORK * text.size);
    while (text.data[text.size - 1] == '0') text.size--;
    if (text.data[text.size - 1] == '.') text.size--;
    *sum_out = slice_equal(text, SLICE_LITERAL("-0")) ? SLICE_LITERAL("0") : text;
    return true;
}

/* ---- patterns ---- */

/* Consumes a class such as [^a-z] after its bracket. The end of the pattern also closes it. */
static bool class_matches(struct reader *pattern, uint8_t byte) {
    const bool is_negated = reader_left(pattern) > 0 && *pattern->at == '^';
    bool is_member = false;
    pattern->at += is_negated;
    while (reader_left(pattern) > 0) {
        uint8_t low = reader_u8(pattern), high = low;
        if (low == ']') break;
        if (low == '\\' && reader_left(pattern) > 0) {
            low = high = reader_u8(pattern);
        } else if (reader_left(pattern) >= 2 && *pattern->at == '-') {
            high = pattern->at[1];
            pattern->at += 2;
        }
        is_member |= byte >= MIN(low, high) && byte <= MAX(low, high);
    }
    return is_member != is_negated;
}

/* Consumes the element of the pattern that stands for one byte. */
static bool element_matches(struct reader *pattern, uint8_t byte) {
    if (reader_left(pattern) == 0) return false;
    const uint8_t first = reader_u8(pattern);
    if (first == '[') return class_matches(pattern, byte);
    if (first == '\\' && reader_left(pattern) > 0) return reader_u8(pattern) == byte;
    return first == '?' || first == byte;
}

/* A mismatch returns only to the last star, which bounds the work by the product of the sizes. */
bool redis_glob_matches(struct slice pattern, struct slice text, struct waiter *waiter) {
    struct reader rest = reader_of(pattern);
    const uint8_t *after_star = NULL;
    size_t at = 0, star_end = 0;
    while (!waiter_must_stop(waiter)) {
        const uint8_t *before = rest.at;
        if (reader_left(&rest) > 0 && *rest.at == '*') {
            after_star = ++rest.at;
            star_end = at;
            waiter_count(waiter, 1);
            continue;
        }
        if (at == text.size) return reader_left(&rest) == 0;
        const bool matches = element_matches(&rest, text.data[at++]);
        waiter_count(waiter, 4 + (uint64_t)(rest.at - before));
        if (matches) continue;
        if (after_star == NULL) return false;
        rest.at = after_star;
        at = ++star_end;
    }
    return false;
}
