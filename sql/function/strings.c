/* strings.c: functions that build strings from strings, such as CONCAT, SUBSTRING and REPLACE.
 *
 * The resolvers convert all string arguments to the character set of the result (coerce_texts), so
 * the evaluators can cut and join plain bytes. Positions and lengths count characters of that set.
 * A result that is a short substring of an argument points into the argument and is not copied.
 */
#include "base/yielding_copy.h"
#include "row/text/backslash.h"
#include "row/text/substring.h"
#include "sql/function/private.h"

/* ---- result types ---- */

/* Returns the sum of the maximum lengths, in characters, of `count` arguments starting at `from`.
 */
static uint64_t lengths(const struct function_call *call, uint32_t from, uint32_t count) {
    uint64_t sum = 0;
    for (uint32_t i = from; i < from + count; i++) sum += coerce_text_length(call->expr->args[i]);
    return sum;
}

/* Resolves a function whose only string argument is the first, and whose result is equally long. */
static enum status resolve_like_first(struct function_call *call) {
    uint64_t length = lengths(call, 0, 1);
    enum status status = coerce_texts(call, 0, 1);
    function_type_derived(call, length);
    return status;
}

static enum status resolve_concat(struct function_call *call) {
    uint32_t count = call->expr->arg_count;
    uint64_t length = lengths(call, 0, count);
    enum status status = coerce_texts(call, 0, count);
    function_type_derived(call, length);
    return status;
}

static enum status resolve_concat_ws(struct function_call *call) {
    uint32_t count = call->expr->arg_count;
    uint64_t length = lengths(call, 1, count - 1);
    length += (uint64_t)coerce_text_length(call->expr->args[0]) * (count - 2);
    enum status status = coerce_texts(call, 0, count);
    function_type_derived(call, length);
    return status;
}

/* Resolves TRIM, LTRIM and RTRIM. The string to remove is converted to the first argument's
 * collation. */
static enum status resolve_trim(struct function_call *call) {
    uint64_t length = lengths(call, 0, 1);
    coerce_texts_like(call, 0, call->expr->arg_count);
    function_type_derived(call, length);
    return STATUS_OK;
}

/* Resolves LEFT, RIGHT, SUBSTRING and MID. A constant length argument bounds the length of the
 * result type. */
static enum status resolve_part(struct function_call *call) {
    struct expr *expr = call->expr;
    uint64_t length = lengths(call, 0, 1);
    bool is_substring = expr->function->kind == PROGRAM_SUBSTRING;
    int64_t constant;
    bool is_known = (!is_substring || expr->arg_count == 3) &&
                    function_constant_int(expr->args[expr->arg_count - 1], &constant);
    if (is_known) length = MIN(length, (uint64_t)MAX(constant, INT64_C(0)));
    enum status status = coerce_texts(call, 0, 1);
    function_type_derived(call, length);
    return status;
}

#define TEXT_LENGTH_UNKNOWN (UINT32_MAX / 4)

static enum status resolve_repeat(struct function_call *call) {
    int64_t count;
    uint64_t length = TEXT_LENGTH_UNKNOWN;
    if (function_constant_int(call->expr->args[1], &count)) {
        uint64_t each = lengths(call, 0, 1);
        uint64_t times = MIN((uint64_t)MAX(count, INT64_C(0)), (uint64_t)TEXT_LENGTH_UNKNOWN);
        length = MIN(each * times, (uint64_t)TEXT_LENGTH_UNKNOWN);
    }
    enum status status = coerce_texts(call, 0, 1);
    function_type_derived(call, length);
    return status;
}

static uint64_t constant_length(const struct expr *arg) {
    int64_t length;
    if (!function_constant_int(arg, &length)) return TEXT_LENGTH_UNKNOWN;
    return MIN((uint64_t)MAX(length, INT64_C(0)), (uint64_t)TEXT_LENGTH_UNKNOWN);
}

static enum status resolve_space(struct function_call *call) {
    function_type_ascii(call, constant_length(call->expr->args[0]));
    return STATUS_OK;
}

static enum status resolve_pad(struct function_call *call) {
    coerce_texts_like(call, 0, 1);
    coerce_text_argument(call, 2);
    function_type_derived(call, constant_length(call->expr->args[1]));
    return STATUS_OK;
}

/* Resolves INSERT(string, position, length, new). */
static enum status resolve_insert(struct function_call *call) {
    uint64_t length = lengths(call, 0, 1) + lengths(call, 3, 1);
    coerce_texts_like(call, 0, 1);
    coerce_text_argument(call, 3);
    function_type_derived(call, length);
    return STATUS_OK;
}

static enum status resolve_replace(struct function_call *call) {
    uint64_t length = lengths(call, 0, 1);
    uint64_t new_length = lengths(call, 2, 1);
    if (new_length > 1) length = MIN(length * new_length, (uint64_t)TEXT_LENGTH_UNKNOWN);
    coerce_texts_like(call, 0, 3);
    function_type_derived(call, length);
    return STATUS_OK;
}

static enum status resolve_quote(struct function_call *call) {
    uint64_t length = lengths(call, 0, 1) * 2 + 2;
    enum status status = coerce_texts(call, 0, 1);
    function_type_derived(call, MAX(length, (uint64_t)4));
    return status;
}

enum { CHOOSES_ONE, CHOOSES_MANY };

/* Resolves ELT and MAKE_SET. The result of ELT is as long as the longest string, and that of
 * MAKE_SET as long as all strings joined with commas. */
static enum status resolve_chosen(struct function_call *call) {
    uint32_t count = call->expr->arg_count - 1;
    uint64_t length = 0;
    for (uint32_t i = 1; i <= count; i++) length = MAX(length, lengths(call, i, 1));
    if (call->expr->function->variant == CHOOSES_MANY) length = lengths(call, 1, count) + count - 1;
    enum status status = coerce_texts(call, 1, count);
    function_type_derived(call, length);
    return status;
}

#define SET_BITS 64

static enum status resolve_export_set(struct function_call *call) {
    struct expr *expr = call->expr;
    uint32_t texts = MIN(expr->arg_count - 1, 3u);
    uint64_t length = MAX(lengths(call, 1, 1), lengths(call, 2, 1)) * SET_BITS;
    length += (texts == 3 ? lengths(call, 3, 1) : 1) * (SET_BITS - 1);
    enum status status = coerce_texts(call, 1, texts);
    function_type_derived(call, length);
    return status;
}

/* ---- joining ---- */

/* Appends `part`, yielding periodically. Returns false if the result would exceed
 * max_allowed_packet or the statement's memory budget. */
static bool append_fits(const struct expr *expr, struct eval_context *context, struct buffer *text,
                        struct slice part) {
    if (!function_fits_packet(expr, context, (uint64_t)text->size + part.size)) return false;
    yielding_append(context->waiter, text, part);
    return true;
}

static enum status eval_concat(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    struct buffer text = buffer_of(context->arena);
    *out = value_null();
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        struct slice part;
        bool is_null;
        enum status status = function_read_text(expr->args[i], context, &part, &is_null);
        if (status != STATUS_OK || is_null) return status;
        if (!append_fits(expr, context, &text, part)) return STATUS_OK;
    }
    *out = function_text_result(expr, buffer_slice(&text));
    return STATUS_OK;
}

/* Joins the non-NULL arguments after the first with a separator. If `bits` is not NULL, only the
 * arguments whose bit is set are included. */
static enum status join(const struct expr *expr, struct eval_context *context, const uint64_t *bits,
                        struct slice separator, struct value *out) {
    struct buffer text = buffer_of(context->arena);
    bool is_first = true;
    for (uint32_t i = 1; i < expr->arg_count; i++) {
        bool is_chosen = bits == NULL || (i <= SET_BITS && (*bits >> (i - 1) & 1) != 0);
        struct slice part;
        bool is_null;
        if (!is_chosen) continue;
        enum status status = function_read_text(expr->args[i], context, &part, &is_null);
        if (status != STATUS_OK) return status;
        if (is_null) continue;
        if (!is_first && !append_fits(expr, context, &text, separator)) return STATUS_OK;
        is_first = false;
        if (!append_fits(expr, context, &text, part)) return STATUS_OK;
    }
    *out = function_text_result(expr, buffer_slice(&text));
    return STATUS_OK;
}

static enum status eval_concat_ws(const struct expr *expr, struct eval_context *context,
                                  struct value *out) {
    struct slice separator;
    bool is_null;
    *out = value_null();
    enum status status = function_read_text(expr->args[0], context, &separator, &is_null);
    if (status != STATUS_OK || is_null) return status;
    return join(expr, context, NULL, separator, out);
}

static enum status eval_make_set(const struct expr *expr, struct eval_context *context,
                                 struct value *out) {
    struct value bits;
    uint64_t chosen;
    *out = value_null();
    enum status status = expr_eval(expr->args[0], context, &bits);
    if (status != STATUS_OK || value_is_null(&bits)) return status;
    status = operand_to_bits(expr->args[0], context, &bits, &chosen);
    if (status != STATUS_OK) return status;
    return join(expr, context, &chosen, SLICE_LITERAL(","), out);
}

static enum status eval_export_set(const struct expr *expr, struct eval_context *context,
                                   struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "vttti", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    uint64_t bits;
    status = operand_to_bits(expr->args[0], context, &in.args[0].value, &bits);
    if (status != STATUS_OK) return status;
    struct slice separator = expr->arg_count > 3 ? in.args[3].text : SLICE_LITERAL(",");
    int64_t count = expr->arg_count > 4 ? in.args[4].i : SET_BITS;
    if (count < 0 || count > SET_BITS) count = SET_BITS;
    struct buffer text = buffer_of(context->arena);
    for (int64_t i = 0; i < count; i++) {
        if (i > 0 && !append_fits(expr, context, &text, separator)) return STATUS_OK;
        struct slice part = ((uint64_t)bits >> i & 1) != 0 ? in.args[1].text : in.args[2].text;
        if (!append_fits(expr, context, &text, part)) return STATUS_OK;
    }
    *out = function_text_result(expr, buffer_slice(&text));
    return status;
}

static enum status eval_elt(const struct expr *expr, struct eval_context *context,
                            struct value *out) {
    int64_t index;
    bool is_null;
    struct slice text;
    *out = value_null();
    enum status status = function_read_int(expr->args[0], context, &index, &is_null);
    if (status != STATUS_OK || is_null) return status;
    if (index < 1 || index >= (int64_t)expr->arg_count) return STATUS_OK;
    status = function_read_text(expr->args[index], context, &text, &is_null);
    if (status == STATUS_OK && !is_null) *out = function_text_result(expr, text);
    return status;
}

/* ---- substrings ---- */

#define SHARED_PART_BYTES_MAX 4096

/* Returns a substring of an argument as the result. A long one is copied, so that it counts against
 * the statement's memory budget now. Without the copy, thousands of substrings of one long string
 * would appear to cost nothing, until a query operator copied their row without checking the
 * budget. */
struct value function_text_part(const struct expr *expr, struct eval_context *context,
                                struct slice part) {
    if (part.size > SHARED_PART_BYTES_MAX)
        part = yielding_arena_copy(context->waiter, context->arena, part);
    return function_text_result(expr, part);
}

/* Evaluates LEFT, RIGHT and SUBSTRING. */
static enum status eval_part(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "tii", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    const struct text text = {in.args[0].text, function_charset(expr), context->waiter};
    const struct slice part = substring_of(&text, expr->function->kind - PROGRAM_LEFT, in.args[1].i,
                                           expr->arg_count == 3 ? in.args[2].i : INT64_MAX);
    *out = function_text_part(expr, context, part);
    return STATUS_OK;
}

/* Evaluates INSERT(string, position, length, new), which replaces a substring. A position outside
 * the string leaves it unchanged. */
static enum status eval_insert(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "tiit", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    uint8_t charset = function_charset(expr);
    struct slice text = in.args[0].text;
    int64_t place = in.args[1].i;
    size_t from =
        place < 1 ? text.size : function_offset(context, charset, text, (uint64_t)place - 1);
    if (from == text.size) {
        *out = function_text_result(expr, text);
        return STATUS_OK;
    }
    struct slice rest = slice_part(text, from, text.size);
    uint64_t count = in.args[2].i < 0 ? UINT64_MAX : (uint64_t)in.args[2].i;
    size_t cut = function_offset(context, charset, rest, count);
    struct buffer made = buffer_of(context->arena);
    if (!append_fits(expr, context, &made, slice_part(text, 0, from))) return STATUS_OK;
    if (!append_fits(expr, context, &made, in.args[3].text)) return STATUS_OK;
    if (!append_fits(expr, context, &made, slice_part(rest, cut, rest.size))) return STATUS_OK;
    *out = function_text_result(expr, buffer_slice(&made));
    return STATUS_OK;
}

/* ---- trimming ---- */

enum trim_side { TRIM_LEFT = 1, TRIM_RIGHT = 2 };

static bool starts_with(struct slice text, struct slice what) {
    return text.size >= what.size && memcmp(text.data, what.data, what.size) == 0;
}

static bool ends_with(struct slice text, struct slice what) {
    return text.size >= what.size &&
           memcmp(text.data + text.size - what.size, what.data, what.size) == 0;
}

/* Removes repeated occurrences of `what` from the chosen ends of `text`. Comparing bytes suffices,
 * because one character's encoding never starts in the middle of another's. */
static struct slice trimmed(struct eval_context *context, struct slice text, struct slice what,
                            uint32_t sides) {
    if (what.size == 0) return text;
    while ((sides & TRIM_LEFT) != 0 && starts_with(text, what)) {
        text = slice_part(text, what.size, text.size);
        waiter_count(context->waiter, what.size);
    }
    while ((sides & TRIM_RIGHT) != 0 && ends_with(text, what)) {
        text.size -= what.size;
        waiter_count(context->waiter, what.size);
    }
    return text;
}

static enum status trim(const struct expr *expr, struct eval_context *context, uint32_t sides,
                        struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "tt", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct slice what = expr->arg_count == 2 ? in.args[1].text : SLICE_LITERAL(" ");
    struct slice text = trimmed(context, in.args[0].text, what, sides);
    *out = function_text_part(expr, context, text);
    return STATUS_OK;
}

static enum status eval_trim(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    return trim(expr, context, TRIM_LEFT | TRIM_RIGHT, out);
}
static enum status eval_ltrim(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    return trim(expr, context, TRIM_LEFT, out);
}
static enum status eval_rtrim(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    return trim(expr, context, TRIM_RIGHT, out);
}

/* ---- padding and repeating ---- */

static enum status append_padding(struct eval_context *context, uint8_t charset,
                                  struct buffer *text, struct slice pad, size_t chars) {
    size_t each = function_length(context, charset, pad);
    size_t size = chars / each * pad.size + function_offset(context, charset, pad, chars % each);
    yielding_reserve(context->waiter, text, size);
    enum status status = function_fill(context, text->data + text->size, size, pad);
    text->size += size;
    return status;
}

static enum status pad(const struct expr *expr, struct eval_context *context, enum trim_side side,
                       struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "tit", &in, out);
    if (status != STATUS_OK || in.is_null || in.args[1].i < 0) return status;
    uint8_t charset = function_charset(expr);
    struct slice text = in.args[0].text, filling = in.args[2].text;
    uint64_t wanted = (uint64_t)in.args[1].i, chars = function_length(context, charset, text);
    if (wanted <= chars) {
        text.size = function_offset(context, charset, text, wanted);
        *out = function_text_part(expr, context, text);
        return STATUS_OK;
    }
    if (filling.size == 0) {
        *out = function_text_result(expr, SLICE_EMPTY);
        return STATUS_OK;
    }
    uint32_t bytes_per_char = charset_find(charset)->bytes_per_char_max;
    uint64_t bytes = wanted > UINT32_MAX ? UINT64_MAX : wanted * bytes_per_char;
    if (!function_fits_packet(expr, context, bytes)) return STATUS_OK;
    struct buffer made = buffer_of(context->arena);
    if (side == TRIM_RIGHT) yielding_append(context->waiter, &made, text);
    status = append_padding(context, charset, &made, filling, (size_t)(wanted - chars));
    if (side == TRIM_LEFT && status == STATUS_OK) yielding_append(context->waiter, &made, text);
    *out = function_text_result(expr, buffer_slice(&made));
    return status;
}

static enum status eval_lpad(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    return pad(expr, context, TRIM_LEFT, out);
}
static enum status eval_rpad(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    return pad(expr, context, TRIM_RIGHT, out);
}

/* Returns `text` repeated `count` times. The size is checked against the limits before anything is
 * allocated (FUNCTION-READ-2). */
static enum status repeated(const struct expr *expr, struct eval_context *context,
                            struct slice text, int64_t count, struct value *out) {
    uint64_t times = (uint64_t)MAX(count, INT64_C(0));
    if (text.size == 0) times = 0;
    bool is_huge = times > UINT32_MAX;
    if (!function_fits_packet(expr, context, is_huge ? UINT64_MAX : times * text.size)) {
        return STATUS_OK;
    }
    size_t size = (size_t)times * text.size;
    uint8_t *memory = arena_alloc(context->arena, size);
    *out = function_text_result(expr, slice_of(memory, size));
    return function_fill(context, memory, size, text);
}

static enum status eval_repeat(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "ti", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    return repeated(expr, context, in.args[0].text, in.args[1].i, out);
}

static enum status eval_space(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "i", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    return repeated(expr, context, SLICE_LITERAL(" "), in.args[0].i, out);
}

/* ---- transforming ---- */

static enum status change_case(const struct expr *expr, struct eval_context *context,
                               enum letter_case to, struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct slice text = in.args[0].text, piece;
    size_t at = 0;
    piece = function_piece(context, function_charset(expr), text, &at);
    struct slice changed = collation_change_case(expr->collation, piece, to, context->arena);
    if (at == text.size) { /* The string fits in one piece, which is the usual case. */
        *out = function_text_result(expr, changed);
        return STATUS_OK;
    }
    struct buffer whole = buffer_of(context->arena);
    buffer_reserve(&whole, text.size);
    while (piece.size > 0) {
        buffer_append(&whole, collation_change_case(expr->collation, piece, to, context->arena));
        piece = function_piece(context, function_charset(expr), text, &at);
    }
    *out = function_text_result(expr, buffer_slice(&whole));
    return STATUS_OK;
}

static enum status eval_upper(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    return change_case(expr, context, LETTER_UPPER, out);
}
static enum status eval_lower(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    return change_case(expr, context, LETTER_LOWER, out);
}

static enum status eval_reverse(const struct expr *expr, struct eval_context *context,
                                struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct slice text = in.args[0].text;
    uint8_t *memory = arena_alloc(context->arena, text.size), *at = memory + text.size;
    while (text.size > 0) {
        size_t size = function_char_size(function_charset(expr), text);
        at -= size;
        memcpy(at, text.data, size);
        text = slice_part(text, size, text.size);
        waiter_count(context->waiter, CHAR_WORK);
    }
    *out = function_text_result(expr, slice_of(memory, in.args[0].text.size));
    return STATUS_OK;
}

/* Evaluates REPLACE. As in MySQL, the search is case-sensitive whatever the collation is. */
static enum status eval_replace(const struct expr *expr, struct eval_context *context,
                                struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "ttt", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct slice text = in.args[0].text, what = in.args[1].text;
    struct buffer made = buffer_of(context->arena);
    size_t found;
    while (what.size > 0 && (found = function_find_bytes(context, text, what)) != SIZE_MAX) {
        waiter_count(context->waiter, found + what.size + in.args[2].text.size);
        if (!append_fits(expr, context, &made, slice_part(text, 0, found))) return STATUS_OK;
        if (!append_fits(expr, context, &made, in.args[2].text)) return STATUS_OK;
        text = slice_part(text, found + what.size, text.size);
    }
    bool is_changed = text.size != in.args[0].text.size;
    if (is_changed && !append_fits(expr, context, &made, text)) return STATUS_OK;
    *out = function_text_result(expr, is_changed ? buffer_slice(&made) : text);
    return STATUS_OK;
}

/* Evaluates QUOTE, which returns a SQL string literal. Quotes, backslashes, NUL and Control-Z are
 * escaped with a backslash. A NULL argument gives the unquoted word NULL. */
static enum status eval_quote(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "t", &in, out);
    if (status != STATUS_OK) return status;
    if (value_is_null(&in.args[0].value)) {
        *out = function_text_result(expr, SLICE_LITERAL("NULL"));
        return STATUS_OK;
    }
    struct buffer made = buffer_of(context->arena);
    /* A character that a client would receive as a backslash must be escaped too. */
    const struct slice text = backslash_replace(
        in.args[0].text, backslash_substitute(expr->type.collation, COLLATION_DEFAULT),
        (struct charset_work){context->arena, context->waiter});
    buffer_reserve(&made, text.size + 2);
    buffer_append_byte(&made, '\'');
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.data[i];
        waiter_count(context->waiter, CHAR_WORK);
        bool is_special = byte == '\'' || byte == '\\' || byte == '\0' || byte == 0x1a;
        if (is_special) buffer_append_byte(&made, '\\');
        if (byte == '\0') byte = '0';
        if (byte == 0x1a) byte = 'Z';
        buffer_append_byte(&made, byte);
    }
    buffer_append_byte(&made, '\'');
    *out = function_text_result(expr, buffer_slice(&made));
    return STATUS_OK;
}

/* ---- the list ---- */

#define ANY FUNCTION_ARGS_ANY

static const struct function functions[] = {
    PURE_FUNCTION("CONCAT", 1, ANY, "|s", FUNCTION_TAKES_NULL | FUNCTION_BUILDS_DATES,
                  resolve_concat, eval_concat),
    PURE_FUNCTION("CONCAT_WS", 2, ANY, "|s", FUNCTION_TAKES_NULL | FUNCTION_BUILDS_DATES,
                  resolve_concat_ws, eval_concat_ws),
    PURE_FUNCTION("ELT", 2, ANY, "i|s", FUNCTION_TAKES_NULL | FUNCTION_ALWAYS_NULLABLE,
                  resolve_chosen, eval_elt, .variant = CHOOSES_ONE),
    PURE_FUNCTION("EXPORT_SET", 3, 5, "isssi", 0, resolve_export_set, eval_export_set),
    PURE_FUNCTION("INSERT", 4, 4, "biib", 0, resolve_insert, eval_insert),
    PURE_FUNCTION("LCASE", 1, 1, "s", 0, resolve_like_first, eval_lower, .kind = PROGRAM_LOWER,
                  .leakproof = LEAKPROOF_ON_STRING),
    PURE_FUNCTION("LEFT", 2, 2, "bi", FUNCTION_BUILDS_DATES, resolve_part, eval_part,
                  .kind = PROGRAM_LEFT),
    PURE_FUNCTION("LOWER", 1, 1, "s", 0, resolve_like_first, eval_lower, .kind = PROGRAM_LOWER,
                  .leakproof = LEAKPROOF_ON_STRING),
    PURE_FUNCTION("LPAD", 3, 3, "bib", FUNCTION_ALWAYS_NULLABLE | FUNCTION_BUILDS_DATES,
                  resolve_pad, eval_lpad),
    PURE_FUNCTION("LTRIM", 1, 2, "ss", FUNCTION_BUILDS_DATES, resolve_trim, eval_ltrim),
    PURE_FUNCTION("MAKE_SET", 2, ANY, "i|s", FUNCTION_TAKES_NULL, resolve_chosen, eval_make_set,
                  .variant = CHOOSES_MANY),
    PURE_FUNCTION("MID", 2, 3, "bii", FUNCTION_BUILDS_DATES, resolve_part, eval_part,
                  .kind = PROGRAM_SUBSTRING),
    PURE_FUNCTION("QUOTE", 1, 1, "s", FUNCTION_TAKES_NULL | FUNCTION_NEVER_NULL, resolve_quote,
                  eval_quote),
    PURE_FUNCTION("REPEAT", 2, 2, "si", FUNCTION_ALWAYS_NULLABLE, resolve_repeat, eval_repeat),
    PURE_FUNCTION("REPLACE", 3, 3, "sss", FUNCTION_BUILDS_DATES, resolve_replace, eval_replace),
    PURE_FUNCTION("REVERSE", 1, 1, "b", 0, resolve_like_first, eval_reverse),
    PURE_FUNCTION("RIGHT", 2, 2, "bi", FUNCTION_BUILDS_DATES, resolve_part, eval_part,
                  .kind = PROGRAM_RIGHT),
    PURE_FUNCTION("RPAD", 3, 3, "bib", FUNCTION_ALWAYS_NULLABLE | FUNCTION_BUILDS_DATES,
                  resolve_pad, eval_rpad),
    PURE_FUNCTION("RTRIM", 1, 2, "ss", FUNCTION_BUILDS_DATES, resolve_trim, eval_rtrim),
    PURE_FUNCTION("SPACE", 1, 1, "i", FUNCTION_ALWAYS_NULLABLE, resolve_space, eval_space),
    PURE_FUNCTION("SUBSTR", 2, 3, "bii", FUNCTION_BUILDS_DATES, resolve_part, eval_part,
                  .kind = PROGRAM_SUBSTRING),
    PURE_FUNCTION("SUBSTRING", 2, 3, "bii", FUNCTION_BUILDS_DATES, resolve_part, eval_part,
                  .kind = PROGRAM_SUBSTRING),
    PURE_FUNCTION("TRIM", 1, 2, "ss", FUNCTION_BUILDS_DATES, resolve_trim, eval_trim),
    PURE_FUNCTION("UCASE", 1, 1, "s", 0, resolve_like_first, eval_upper, .kind = PROGRAM_UPPER,
                  .leakproof = LEAKPROOF_ON_STRING),
    PURE_FUNCTION("UPPER", 1, 1, "s", 0, resolve_like_first, eval_upper, .kind = PROGRAM_UPPER,
                  .leakproof = LEAKPROOF_ON_STRING),
};
const struct function_list function_strings = {functions, ARRAY_COUNT(functions)};
