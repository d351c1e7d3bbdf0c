/* searches.c: functions that search and compare strings, such as LOCATE, FIELD and STRCMP.
 *
 * Positions count characters from 1, and 0 means "not found".
 *
 *   (FUNCTION-SEARCHES-1) A substring matches where an equally long run of bytes compares equal to
 *       it under the collation. MySQL does the same for multi-byte character sets. A match
 *       therefore always has the byte length of the substring.
 */
#include "base/work_budget.h"
#include "sql/function/private.h"

/* ---- finding ---- */

/* Sets *found_out to the byte offset of the first match of `what` in `text`, or to SIZE_MAX if
 * there is none (FUNCTION-SEARCHES-1). */
static enum status search(const struct expr *expr, struct eval_context *context, struct slice text,
                          struct slice what, size_t *found_out) {
    struct collation_search search;
    enum status found;
    collation_search_open(&search, expr->collation, text, what);
    search.waiter = context->waiter;
    while ((found = collation_search_step(&search, found_out)) == STATUS_BUSY) {
        enum status status = expr_yield(context);
        if (status != STATUS_OK) return status;
    }
    if (found == STATUS_END) *found_out = SIZE_MAX;
    return STATUS_OK;
}

/* Finds texts[1] in texts[0], starting at character `from`. *place_out is the character position of
 * the match, counted from 1, or 0 if there is none. */
static enum status find(const struct expr *expr, struct eval_context *context,
                        const struct slice texts[2], int64_t from, int64_t *place_out) {
    struct slice text = texts[0], what = texts[1];
    uint8_t charset = function_charset(expr);
    *place_out = 0;
    if (from < 1) return STATUS_OK;
    size_t chars = function_length(context, charset, text);
    if ((uint64_t)from > (uint64_t)chars + 1) return STATUS_OK;
    size_t start = function_offset(context, charset, text, (uint64_t)from - 1);
    *place_out = what.size == 0 ? from : 0;
    if (what.size == 0) return STATUS_OK;
    struct slice rest = slice_part(text, start, text.size);
    size_t found;
    enum status status = search(expr, context, rest, what, &found);
    if (status != STATUS_OK || found == SIZE_MAX) return status;
    *place_out = from + (int64_t)function_length(context, charset, slice_part(rest, 0, found));
    return STATUS_OK;
}

enum { TEXT_IS_SECOND, TEXT_IS_FIRST };

static enum status resolve_find(struct function_call *call) {
    coerce_texts_like(call, call->expr->function->variant == TEXT_IS_FIRST ? 0 : 1, 2);
    function_type_int(call, 10);
    return STATUS_OK;
}

/* In a SET column, FIND_IN_SET gives a member's place in the definition, and not in the value. */
static enum status resolve_find_in_set(struct function_call *call) {
    struct expr *list = call->expr->args[1];
    enum status status = coerce_texts_to_compare(call, 0, 2);
    if (call->ends_with_set_column) call->expr->args[1] = list;
    function_type_int(call, 10);
    return status;
}

static enum status eval_instr(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "tt", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    int64_t place;
    status = find(expr, context, (struct slice[]){in.args[0].text, in.args[1].text}, 1, &place);
    *out = value_of_int(place);
    return status;
}

/* Evaluates LOCATE(substring, string [, start]) and POSITION. */
static enum status eval_locate(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "tti", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    int64_t from = expr->arg_count == 3 ? in.args[2].i : 1;
    int64_t place;
    status = find(expr, context, (struct slice[]){in.args[1].text, in.args[0].text}, from, &place);
    *out = value_of_int(place);
    return status;
}

/* ---- lists ---- */

#define ITEM_CHARS 8 /* Each list item counts as much extra work as reading this many characters. */

/* Returns the place of a member in a SET's definition, or 0. As in MySQL, the collation plays no
 * part, and only ASCII letters may differ in case. */
static uint32_t member_place(const struct expr *expr, struct arena *arena, struct slice name) {
    const struct column_type *set = &expr->args[1]->type;
    const uint8_t from = collation_charset(set->collation)->id, to = function_charset(expr);
    uint32_t place = 0;
    for (uint32_t i = 0; i < set->member_count; i++) {
        struct slice member = set->members[i];
        if (from != to && charset_convert(from, to, member, arena, &member) != STATUS_OK) continue;
        if (slice_equal(member, name)) return i + 1;
        if (place == 0 && slice_equal_nocase(member, name)) place = i + 1;
    }
    return place;
}

static enum status find_member(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    struct slice name;
    bool is_null;
    *out = value_null();
    enum status status = function_read_text(expr->args[0], context, &name, &is_null);
    if (status == STATUS_OK && !is_null) status = expr_eval(expr->args[1], context, out);
    if (status != STATUS_OK || value_is_null(out)) return status;
    const uint32_t place = member_place(expr, context->arena, name);
    *out = value_of_int(place > 0 && (out->u & BIT(place - 1)) != 0 ? place : 0);
    return STATUS_OK;
}

static enum status eval_find_in_set(const struct expr *expr, struct eval_context *context,
                                    struct value *out) {
    if (expr->args[1]->type.kind == COLUMN_SET) return find_member(expr, context, out);
    struct function_input in;
    enum status status = function_read(expr, context, "tt", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct slice what = in.args[0].text, list = in.args[1].text;
    bool has_comma = what.size > 0 && memchr(what.data, ',', what.size) != NULL;
    struct work_budget work_budget = {.waiter = context->waiter};
    *out = value_of_int(0);
    if (list.size == 0 || has_comma) return STATUS_OK;
    for (int64_t index = 1;; index++) {
        const uint8_t *comma = list.size == 0 ? NULL : memchr(list.data, ',', list.size);
        size_t size = comma == NULL ? list.size : (size_t)(comma - list.data);
        const struct slice item = slice_part(list, 0, size);
        if (collation_compare_long(expr->collation, item, what, &work_budget) == 0) {
            *out = value_of_int(index);
            return STATUS_OK;
        }
        if (comma == NULL) return STATUS_OK;
        list = slice_part(list, size + 1, list.size);
        work_budget_add(&work_budget, ITEM_CHARS + size);
    }
}

/* Resolves FIELD. The arguments are compared as strings if all are strings, as numbers if all are
 * numbers, and otherwise as doubles. */
static enum status resolve_field(struct function_call *call) {
    struct expr *expr = call->expr;
    struct column_type number = column_type_double();
    bool is_text = true, is_number = true;
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        const struct column_type *type = &expr->args[i]->type;
        is_number = is_number && (column_kind_is_numeric(type->kind) || type->kind == COLUMN_NULL);
        is_text = is_text && !column_kind_is_numeric(type->kind);
    }
    if (is_text) coerce_texts_like(call, 0, expr->arg_count);
    for (uint32_t i = 0; i < expr->arg_count && !is_text && !is_number; i++) {
        expr->args[i] = coerce_cast(call->arena, expr->args[i], &number);
    }
    function_type_int(call, 3);
    return STATUS_OK;
}

static enum status eval_field(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    struct value what, item;
    *out = value_of_int(0);
    enum status status = expr_eval(expr->args[0], context, &what);
    if (status != STATUS_OK || value_is_null(&what)) return status;
    for (uint32_t i = 1; i < expr->arg_count; i++) {
        status = expr_eval(expr->args[i], context, &item);
        if (status != STATUS_OK) return status;
        if (value_compare_yielding(&what, &item, expr->collation, context->waiter) != 0) continue;
        *out = value_of_int((int64_t)i);
        return STATUS_OK;
    }
    return STATUS_OK;
}

/* ---- comparing ---- */

static enum status resolve_strcmp(struct function_call *call) {
    enum status status = coerce_texts_to_compare(call, 0, 2);
    function_type_int(call, 2);
    return status;
}

static enum status eval_strcmp(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "tt", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    int order = collation_compare_long(expr->collation, in.args[0].text, in.args[1].text,
                                       &(struct work_budget){.waiter = context->waiter});
    *out = value_of_int((order > 0) - (order < 0));
    return STATUS_OK;
}

/* ---- SUBSTRING_INDEX ---- */

static enum status resolve_substring_index(struct function_call *call) {
    uint32_t length = coerce_text_length(call->expr->args[0]);
    coerce_texts_like(call, 0, 2);
    function_type_derived(call, length);
    return STATUS_OK;
}

/* Returns the byte offset of the *count_io-th occurrence of the delimiter, or SIZE_MAX if there are
 * fewer. *count_io is decremented for each occurrence found. */
static size_t nth_place(struct eval_context *context, struct slice text, struct slice mark,
                        int64_t *count_io) {
    size_t at = 0;
    for (;;) {
        size_t found = function_find_bytes(context, slice_part(text, at, text.size), mark);
        if (found == SIZE_MAX) return SIZE_MAX;
        if (--*count_io == 0) return at + found;
        at += found + mark.size;
        waiter_count(context->waiter, ITEM_CHARS + found);
    }
}

/* Returns the part of `text` before the count-th delimiter. For a negative count, returns the part
 * after the -count-th delimiter from the end. Delimiters are matched from the left in both cases,
 * as in MySQL, which matters if they overlap. */
static struct slice cut_at(struct eval_context *context, struct slice text, struct slice mark,
                           int64_t count) {
    if (mark.size == 0 || count == 0) return SLICE_EMPTY;
    int64_t left = count > 0 ? count : INT64_MAX;
    size_t place = nth_place(context, text, mark, &left);
    if (count > 0) return place == SIZE_MAX ? text : slice_part(text, 0, place);
    int64_t nth = INT64_MAX - left + count + 1;
    if (nth <= 0) return text;
    place = nth_place(context, text, mark, &nth);
    return slice_part(text, place + mark.size, text.size);
}

static struct slice reversed(struct eval_context *context, struct slice text) {
    uint8_t *bytes = arena_alloc(context->arena, text.size);
    for (size_t i = 0; i < text.size; i++) {
        bytes[i] = text.data[text.size - 1 - i];
        waiter_count(context->waiter, 1);
    }
    return slice_of(bytes, text.size);
}

static enum status eval_substring_index(const struct expr *expr, struct eval_context *context,
                                        struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "tti", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    int64_t count = MAX(in.args[2].i, -INT64_MAX);
    struct slice part = in.args[0].text, mark = in.args[1].text;
    /* In a single-byte character set, MySQL matches overlapping delimiters from the right. */
    if (count < 0 && mark.size > 1 && collation_charset(expr->collation)->bytes_per_char_max == 1) {
        size_t size =
            cut_at(context, reversed(context, part), reversed(context, mark), -count).size;
        part = slice_part(part, part.size - size, size);
    } else {
        part = cut_at(context, part, mark, count);
    }
    *out = function_text_part(expr, context, part);
    return STATUS_OK;
}

static const struct function functions[] = {
    PURE_FUNCTION("FIELD", 2, FUNCTION_ARGS_ANY, "|c", FUNCTION_TAKES_NULL | FUNCTION_NEVER_NULL,
                  resolve_field, eval_field),
    PURE_FUNCTION("FIND_IN_SET", 2, 2, "ss", 0, resolve_find_in_set, eval_find_in_set,
                  .id = BUILTIN_FIND_IN_SET),
    PURE_FUNCTION("INSTR", 2, 2, "ss", 0, resolve_find, eval_instr, .variant = TEXT_IS_FIRST),
    PURE_FUNCTION("LOCATE", 2, 3, "ssi", 0, resolve_find, eval_locate, .variant = TEXT_IS_SECOND),
    PURE_FUNCTION("POSITION", 2, 2, "ss", 0, resolve_find, eval_locate, .variant = TEXT_IS_SECOND),
    PURE_FUNCTION("STRCMP", 2, 2, "cc", 0, resolve_strcmp, eval_strcmp),
    PURE_FUNCTION("SUBSTRING_INDEX", 3, 3, "ssi", FUNCTION_BUILDS_DATES, resolve_substring_index,
                  eval_substring_index),
};
const struct function_list function_searches = {functions, ARRAY_COUNT(functions)};
