/* base64.c: the Base64 encoder and decoder for TO_BASE64, FROM_BASE64 and binary values in JSON. */
#include "sql/expr/base64.h"

#include <ctype.h>

#include "sql/expr/function_read.h"

#define BASE64_LINE_CHARS 76

static const char base64_letters[] =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

uint64_t base64_size(uint64_t bytes) {
    uint64_t chars = (bytes + 2) / 3 * 4;
    return chars == 0 ? 0 : chars + (chars - 1) / BASE64_LINE_CHARS;
}

struct slice base64_write(struct slice bytes, struct eval_context *context) {
    size_t size = (size_t)base64_size(bytes.size), chars = 0;
    uint8_t *text = arena_alloc(context->arena, size), *at = text;
    for (size_t i = 0; i < bytes.size; i += 3) {
        if (i % CHARS_PER_YIELD == 0 && i > 0) expr_yield_now(context);
        size_t left = MIN(bytes.size - i, (size_t)3);
        uint32_t three = (uint32_t)bytes.data[i] << 16;
        if (left > 1) three |= (uint32_t)bytes.data[i + 1] << 8;
        if (left > 2) three |= bytes.data[i + 2];
        if (chars > 0 && chars % BASE64_LINE_CHARS == 0) *at++ = '\n';
        *at++ = (uint8_t)base64_letters[three >> 18];
        *at++ = (uint8_t)base64_letters[three >> 12 & 63];
        *at++ = left > 1 ? (uint8_t)base64_letters[three >> 6 & 63] : '=';
        *at++ = left > 2 ? (uint8_t)base64_letters[three & 63] : '=';
        chars += 4;
    }
    CHECK((size_t)(at - text) == size);
    return slice_of(text, size);
}

static int base64_value(uint8_t letter) {
    const char *at = letter == '\0' ? NULL : strchr(base64_letters, letter);
    return at == NULL ? -1 : (int)(at - base64_letters);
}

bool base64_read(struct slice text, uint8_t *bytes, size_t *size_out,
                 struct eval_context *context) {
    uint32_t four = 0, chars = 0, pads = 0;
    *size_out = 0;
    for (size_t i = 0; i < text.size; i++) {
        uint8_t letter = text.data[i];
        if (i % CHARS_PER_YIELD == 0 && i > 0) expr_yield_now(context);
        if (letter == ' ' || (letter >= '\t' && letter <= '\r')) continue;
        int digit = base64_value(letter);
        bool is_pad = letter == '=' && chars >= 2;
        if ((digit < 0 && !is_pad) || (pads > 0 && !is_pad)) return false;
        pads += is_pad;
        four = four << 6 | (is_pad ? 0u : (uint32_t)digit);
        if (++chars < 4) continue;
        for (uint32_t at = 0; at < 3 - pads; at++) {
            bytes[(*size_out)++] = (uint8_t)(four >> (16 - 8 * at));
        }
        chars = four = 0;
        if (pads == 0) continue;
        for (i++; i < text.size; i++) {
            if (!isspace(text.data[i])) return false;
        }
    }
    return chars == 0;
}
