/* regexps.c: REGEXP_LIKE, REGEXP_INSTR, REGEXP_SUBSTR and REGEXP_REPLACE, implemented with ICU.
 *
 * The subject string and the pattern are converted to UTF-16 in the context's arena. ICU reports
 * positions in UTF-16 code units, which are converted back to characters. The collation decides
 * whether case matters, unless the match type 'c' or 'i' overrides it. A search has MySQL's default
 * limits on steps and on stack, and fails with ER_REGEXP_TIME_OUT (3699) or
 * ER_REGEXP_STACK_OVERFLOW (3698) beyond them.
 *
 *   (FUNCTION-REGEXPS-1) with_pattern frees ICU's objects on every path before the call returns.
 *       The exception is a pattern that is the same for all rows, which is compiled once and cached
 *       until the execution ends (regexps_close).
 *   (FUNCTION-REGEXPS-2) ICU calls back during a search. The callbacks yield to other fibers, and
 *       stop the search after KILL.
 *   (FUNCTION-REGEXPS-3) ICU does not call back during compilation, which can take seconds. One
 *       case-insensitive set such as [\p{Any}] takes about 10 ms, and (a|b)*(a|b)*... takes
 *       quadratic time. So only small patterns are compiled on the fiber, and all others on a
 *       helper thread (base/wait.h).
 *   (FUNCTION-REGEXPS-4) ICU allocates with malloc, partly on another thread, so its memory is
 *       charged to the connection by estimate. The compiled pattern is charged before compilation,
 *       and the backtracking stack as the search proceeds.
 *   (FUNCTION-REGEXPS-5) One step of ICU, such as a back reference, can read the whole subject, and
 *       ICU calls back only after 10,000 steps. So ICU receives a long subject in chunks, and the
 *       fiber can yield whenever ICU moves to another chunk. After KILL, every forward move lands
 *       at the end of the subject. ICU then soon reaches its callback, and any match that it
 *       reports is discarded.
 */
#include "base/meter.h"
#include "base/wait.h"
#include "base/yielding_copy.h"
#include "sql/function/private.h"

#include <unicode/uregex.h>
#include <unicode/ustring.h>
#include <unicode/utext.h>

#define REGEXP_TIME_LIMIT  32
#define REGEXP_STACK_BYTES 8000000
#define REGEXP_UNITS_MAX   (INT32_MAX / 4)
#define PATTERN_UNITS_MAX  (512 * 1024)
/* The most sets such as [\p{L}] that may include non-ASCII characters in one pattern. They are slow
 * to compile. */
#define PATTERN_SETS_MAX    1024
#define PATTERN_UNITS_SMALL 1024
#define PATTERN_UNIT_WORK   256
/* The estimated memory of a compiled pattern for each UTF-16 code unit (FUNCTION-REGEXPS-4). */
#define PATTERN_UNIT_BYTES 64
#define PATTERN_SET_BYTES  16384
#define STACK_STEP_BYTES   (REGEXP_STACK_BYTES / 8)
#define MATCH_CHARS        8 /* One match counts as much work as copying this many characters. */

/* A UTF-16 string, allocated in the arena. */
struct wide {
    UChar *units;
    int32_t size;
};

/* The estimated memory of a compiled pattern. It is charged to the connection, because ICU
 * allocates with malloc (FUNCTION-REGEXPS-4). */
struct charge {
    struct chunk_source *source;
    size_t pattern_bytes, stack_bytes;
};

struct search {
    const struct expr *expr;
    struct eval_context *context;
    struct wide text, pattern, replacement;
    URegularExpression *regex;
    /* The memory charge of the pattern. For a cached pattern, `charge` points into struct regexps.
     */
    struct charge own_charge, *charge;
    /* The optional arguments pos, occurrence and return_option. The position is in UTF-16 code
     * units from 0. */
    int64_t place, occurrence, returns_end;
    uint32_t flags;
};

/* ---- errors ---- */

static const struct {
    UErrorCode code;
    enum mysql_error number;
} regexp_errors[] = {
    {U_ILLEGAL_ARGUMENT_ERROR, ER_REGEXP_ILLEGAL_ARGUMENT},
    {U_REGEX_PROPERTY_SYNTAX, ER_REGEXP_ILLEGAL_ARGUMENT},
    {U_REGEX_INTERNAL_ERROR, ER_REGEXP_INTERNAL_ERROR},
    {U_REGEX_INVALID_FLAG, ER_REGEXP_INVALID_FLAG},
    {U_REGEX_NUMBER_TOO_BIG, ER_REGEX_NUMBER_TOO_BIG},
    {U_INDEX_OUTOFBOUNDS_ERROR, ER_REGEXP_INDEX_OUTOFBOUNDS_ERROR},
    {U_REGEX_BAD_ESCAPE_SEQUENCE, ER_REGEXP_BAD_ESCAPE_SEQUENCE},
    {U_REGEX_UNIMPLEMENTED, ER_REGEXP_UNIMPLEMENTED},
    {U_REGEX_MISMATCHED_PAREN, ER_REGEXP_MISMATCHED_PAREN},
    {U_REGEX_BAD_INTERVAL, ER_REGEXP_BAD_INTERVAL},
    {U_REGEX_MAX_LT_MIN, ER_REGEXP_MAX_LT_MIN},
    {U_REGEX_INVALID_BACK_REF, ER_REGEXP_INVALID_BACK_REF},
    {U_REGEX_LOOK_BEHIND_LIMIT, ER_REGEXP_LOOK_BEHIND_LIMIT},
    {U_REGEX_MISSING_CLOSE_BRACKET, ER_REGEXP_MISSING_CLOSE_BRACKET},
    {U_REGEX_INVALID_RANGE, ER_REGEXP_INVALID_RANGE},
    {U_REGEX_STACK_OVERFLOW, ER_REGEXP_STACK_OVERFLOW},
    {U_REGEX_TIME_OUT, ER_REGEXP_TIME_OUT},
    {U_REGEX_PATTERN_TOO_BIG, ER_REGEXP_PATTERN_TOO_BIG},
    {U_REGEX_INVALID_CAPTURE_GROUP_NAME, ER_REGEXP_INVALID_CAPTURE_GROUP_NAME},
};

/* Sets the MySQL error that corresponds to an ICU error code. */
static enum status report_icu_error(const struct search *search, UErrorCode code,
                                    const UParseError *where) {
    struct diagnostics *diagnostics = search->context->diagnostics;
    if (code == U_REGEX_STOPPED_BY_CALLER) return diagnostics_status(diagnostics, STATUS_CANCELLED);
    for (size_t i = 0; i < ARRAY_COUNT(regexp_errors); i++) {
        if (regexp_errors[i].code != code) continue;
        return diagnostics_error(diagnostics, regexp_errors[i].number);
    }
    bool has_place = code == U_REGEX_RULE_SYNTAX && where != NULL;
    return diagnostics_error(diagnostics, ER_REGEXP_RULE_SYNTAX,
                             has_place ? (unsigned)where->line : 0u,
                             has_place ? (unsigned)where->offset : 0u);
}

/* ---- conversion to and from UTF-16 ---- */

/* Each byte of a binary string is one character, which MySQL takes from latin1. */
static uint8_t charset_of(const struct search *search) {
    const uint8_t charset = function_charset(search->expr);
    return charset == CHARSET_BINARY ? CHARSET_LATIN1 : charset;
}

static enum status to_wide(const struct search *search, struct slice text, struct wide *out) {
    struct arena *arena = search->context->arena;
    uint8_t charset = charset_of(search);
    struct slice piece, utf8;
    size_t at = 0;
    if (text.size > REGEXP_UNITS_MAX)
        return report_icu_error(search, U_REGEX_PATTERN_TOO_BIG, NULL);
    *out = (struct wide){arena_alloc(arena, (text.size + 1) * sizeof *out->units), 0};
    while ((piece = function_piece(search->context, charset, text, &at)).size > 0) {
        int32_t left = (int32_t)text.size + 1 - out->size, size = 0;
        UErrorCode code = U_ZERO_ERROR;
        enum status status = charset_convert(charset, CHARSET_UTF8MB4, piece, arena, &utf8);
        CHECK(status == STATUS_OK || status == STATUS_TRUNCATED || status == STATUS_INVALID);
        u_strFromUTF8WithSub(out->units + out->size, left, &size, (const char *)utf8.data,
                             (int32_t)utf8.size, 0xfffd, NULL, &code);
        CHECK(U_SUCCESS(code));
        out->size += size;
    }
    return STATUS_OK;
}

#define UNITS_PER_YIELD WAIT_TURN_BYTES

/* Returns how many code units to process before the next yield. It never splits a surrogate pair.
 */
static int32_t piece_of(const UChar *units, int32_t size) {
    if (size <= UNITS_PER_YIELD) return size;
    return U16_IS_LEAD(units[UNITS_PER_YIELD - 1]) ? UNITS_PER_YIELD - 1 : UNITS_PER_YIELD;
}

static struct slice to_text(const struct search *search, const UChar *units, int32_t size) {
    struct arena *arena = search->context->arena;
    struct buffer text = buffer_of(arena);
    buffer_reserve(&text, (size_t)size);
    while (size > 0) {
        int32_t piece = piece_of(units, size), bytes = 0;
        UErrorCode code = U_ZERO_ERROR;
        buffer_reserve(&text, (size_t)piece * 3 + 1);
        u_strToUTF8WithSub((char *)text.data + text.size, piece * 3 + 1, &bytes, units, piece,
                           0xfffd, NULL, &code);
        CHECK(U_SUCCESS(code));
        text.size += (size_t)bytes;
        units += piece;
        size -= piece;
        if (size > 0) expr_yield_now(search->context);
    }
    struct slice own;
    enum status status =
        charset_convert(CHARSET_UTF8MB4, charset_of(search), buffer_slice(&text), arena, &own);
    CHECK(status == STATUS_OK || status == STATUS_TRUNCATED || status == STATUS_INVALID);
    return own;
}

/* Converts a character position, counted from 1, to a code unit offset. The position just after the
 * last character is valid. Returns false for any position outside that range. */
static bool to_units(const struct search *search, int64_t place, int64_t *units_out) {
    const struct wide *text = &search->text;
    int32_t at = 0;
    if (place < 1) return false;
    for (int64_t i = 1; i < place; i++) {
        if (at >= text->size) return false;
        waiter_count(search->context->waiter, CHAR_WORK);
        U16_FWD_1(text->units, at, text->size);
    }
    *units_out = at;
    return true;
}

/* ---- flags ---- */

/* Applies the letters of the match_type argument. If letters contradict each other, the last one
 * wins. */
static enum status read_flags(struct search *search, struct slice letters) {
    for (size_t i = 0; i < letters.size; i++) {
        switch (letters.data[i]) {
        case 'c': search->flags &= ~(uint32_t)UREGEX_CASE_INSENSITIVE; break;
        case 'i': search->flags |= UREGEX_CASE_INSENSITIVE; break;
        case 'm': search->flags |= UREGEX_MULTILINE; break;
        case 'n': search->flags |= UREGEX_DOTALL; break;
        case 'u': search->flags |= UREGEX_UNIX_LINES; break;
        default:
            return diagnostics_error(search->context->diagnostics, ER_WRONG_ARGUMENTS,
                                     function_name_lower(search->expr, search->context->arena));
        }
    }
    return STATUS_OK;
}

static uint32_t flags_of_collation(uint16_t collation) {
    bool is_cased = !collation_equal(collation, SLICE_LITERAL("a"), SLICE_LITERAL("A"));
    return is_cased ? 0 : (uint32_t)UREGEX_CASE_INSENSITIVE;
}

/* ---- searching ---- */

typedef enum status search_function(struct search *search, struct value *out);

/* ICU calls this after every 10,000 steps of a match. It charges for stack growth and yields.
 * Returning false stops the search. */
static UBool U_CALLCONV on_match_steps(const void *context, int32_t steps) {
    (void)steps;
    const struct search *search = context;
    struct waiter *waiter = search->context->waiter;
    if (search->charge->stack_bytes < REGEXP_STACK_BYTES) {
        search->charge->stack_bytes += STACK_STEP_BYTES;
        meter_charge(search->charge->source, STACK_STEP_BYTES);
    }
    return waiter == NULL || waiter_wait(waiter, WAIT_YIELD) == WAIT_WOKEN;
}

/* ICU calls this after each start position that did not match. The work is counted by the pattern's
 * length, because ICU counts a literal string of any length as one step. */
static UBool U_CALLCONV on_next_place(const void *context, int64_t place) {
    const struct search *search = context;
    struct waiter *waiter = search->context->waiter;
    (void)place;
    waiter_count(waiter, MATCH_CHARS + (uint64_t)search->pattern.size);
    return waiter == NULL || waiter->cancel == CANCEL_NOT;
}

/* Installs the callbacks through which a search yields and can be killed (FUNCTION-REGEXPS-2). */
static void install_yield_callbacks(const struct search *search) {
    UErrorCode code = U_ZERO_ERROR;
    uregex_setMatchCallback(search->regex, on_match_steps, search, &code);
    uregex_setFindProgressCallback(search->regex, on_next_place, search, &code);
    CHECK(U_SUCCESS(code));
}

/* ---- long subjects (FUNCTION-REGEXPS-5) ---- */

#define CHUNK_UNITS 2048

/* The chunks_ functions implement ICU's UText interface over a UTF-16 array. In the UText,
 * `context` points to the code units, `a` is their count, and `p` is the fiber's waiter. */
static int64_t U_CALLCONV chunks_length(UText *text) { return text->a; }

static UBool U_CALLCONV chunks_access(UText *text, int64_t index, UBool is_forward) {
    const UChar *units = text->context;
    struct waiter *waiter = (struct waiter *)(uintptr_t)text->p;
    waiter_count(waiter, CHUNK_UNITS);
    index = is_forward && waiter_must_stop(waiter) ? text->a : MAX(0, MIN(index, text->a));
    int64_t start = MAX(0, index - CHUNK_UNITS / 2), limit = MIN(text->a, index + CHUNK_UNITS / 2);
    if (start > 0 && U16_IS_TRAIL(units[start])) start--; /* Never split a surrogate pair. */
    if (limit < text->a && U16_IS_TRAIL(units[limit])) limit++;
    text->chunkContents = units + start;
    text->chunkNativeStart = start;
    text->chunkNativeLimit = limit;
    text->chunkLength = text->nativeIndexingLimit = (int32_t)(limit - start);
    text->chunkOffset = (int32_t)(index - start);
    return is_forward ? index < text->a : index > 0;
}

/* Copies a range of the subject to `to` (shape fixed by ICU). */
static int32_t U_CALLCONV chunks_extract(UText *text, int64_t start, int64_t limit, UChar *to,
                                         int32_t capacity, UErrorCode *code) {
    UText whole = UTEXT_INITIALIZER;
    utext_openUChars(&whole, text->context, text->a, code);
    int32_t size = U_FAILURE(*code) ? 0 : utext_extract(&whole, start, limit, to, capacity, code);
    utext_close(&whole);
    (void)chunks_access(text, limit, true);
    return size;
}

/* Makes a shallow clone of the UText. The code units need no copy, because they outlive the search.
 */
static UText *U_CALLCONV chunks_clone(UText *to, const UText *from, UBool is_deep,
                                      UErrorCode *code) {
    if (is_deep) *code = U_UNSUPPORTED_ERROR;
    to = utext_setup(to, 0, code);
    if (U_FAILURE(*code)) return to;
    to->pFuncs = from->pFuncs;
    to->context = from->context;
    to->a = from->a;
    to->p = from->p;
    (void)chunks_access(to, from->chunkNativeStart + from->chunkOffset, true);
    return to;
}

static enum status set_text(const struct search *search) {
    static const UTextFuncs chunks = {.tableSize = sizeof chunks,
                                      .clone = chunks_clone,
                                      .nativeLength = chunks_length,
                                      .access = chunks_access,
                                      .extract = chunks_extract};
    UErrorCode code = U_ZERO_ERROR;
    if (search->text.size <= 2 * CHUNK_UNITS) {
        uregex_setText(search->regex, search->text.units, search->text.size, &code);
    } else {
        UText text = UTEXT_INITIALIZER;
        utext_setup(&text, 0, &code);
        text.pFuncs = &chunks;
        text.context = search->text.units;
        text.a = search->text.size;
        text.p = search->context->waiter;
        uregex_setUText(search->regex, &text, &code); /* ICU keeps a clone. */
        utext_close(&text);
    }
    return U_FAILURE(code) ? report_icu_error(search, code, NULL) : STATUS_OK;
}

/* ---- compiling (FUNCTION-REGEXPS-3) ---- */

struct compilation {
    URegularExpression *regex;
    UErrorCode code;
    UParseError where;
    uint32_t flags;
    int32_t size;
    UChar units[];
};

static void compilation_run(void *bytes) {
    struct compilation *c = bytes;
    c->regex = uregex_open(c->units, c->size, c->flags, &c->where, &c->code);
}

static void compilation_drop(void *bytes) { uregex_close(((struct compilation *)bytes)->regex); }

/* Returns an upper bound on the number of sets in the pattern, such as [\p{L}], that include
 * non-ASCII characters. Those are slow to compile. A pattern without escapes, class names and
 * non-ASCII characters has none. */
static uint32_t wide_set_count(struct wide pattern) {
    uint32_t brackets = 0, properties = 0;
    bool is_ascii = true;
    for (int32_t i = 0; i < pattern.size; i++) {
        UChar unit = pattern.units[i], before = i > 0 ? pattern.units[i - 1] : 0;
        brackets += unit == '[';
        properties += before == '\\' && (unit == 'p' || unit == 'P');
        if (unit >= 0x80 || unit == '\\' || unit == ':') is_ascii = false;
    }
    return is_ascii ? 0 : brackets + properties;
}

static enum status compile(struct search *search) {
    const struct wide pattern = search->pattern;
    struct waiter *waiter = search->context->waiter;
    uint32_t sets = pattern.size > PATTERN_UNITS_MAX ? UINT32_MAX : wide_set_count(pattern);
    if (sets > PATTERN_SETS_MAX) return report_icu_error(search, U_REGEX_PATTERN_TOO_BIG, NULL);
    struct arena *arena = search->context->arena;
    size_t estimate = (size_t)pattern.size * PATTERN_UNIT_BYTES + (size_t)sets * PATTERN_SET_BYTES;
    if (!arena_has_room(arena, estimate))
        return diagnostics_over_budget(search->context->diagnostics);
    search->own_charge = (struct charge){.source = arena->source, .pattern_bytes = estimate};
    search->charge = &search->own_charge;
    meter_charge(arena->source, estimate);
    size_t bytes = (size_t)pattern.size * sizeof(UChar), size = sizeof(struct compilation) + bytes;
    struct compilation *c = arena_alloc(arena, size);
    *c = (struct compilation){.flags = search->flags, .size = pattern.size};
    memcpy(c->units, pattern.units, bytes);
    const struct side_work work = {c, size, compilation_run, compilation_drop};
    if (sets <= 1 && pattern.size <= PATTERN_UNITS_SMALL) {
        waiter_count(waiter, sets * WAIT_TURN_BYTES + (uint64_t)pattern.size * PATTERN_UNIT_WORK);
        compilation_run(c);
    } else if (waiter_run_on_helper(waiter, &work) == WAIT_CANCELLED) {
        return report_icu_error(search, U_REGEX_STOPPED_BY_CALLER, NULL);
    }
    search->regex = c->regex;
    return U_FAILURE(c->code) ? report_icu_error(search, c->code, &c->where) : STATUS_OK;
}

static void close_regex(URegularExpression *regex, const struct charge *charge) {
    if (regex != NULL) uregex_close(regex);
    if (charge != NULL) meter_refund(charge->source, charge->pattern_bytes + charge->stack_bytes);
}

static enum status open_regex(struct search *search) {
    UErrorCode code = U_ZERO_ERROR;
    enum status status = compile(search);
    if (status != STATUS_OK) return status;
    uregex_setTimeLimit(search->regex, REGEXP_TIME_LIMIT, &code);
    uregex_setStackLimit(search->regex, REGEXP_STACK_BYTES, &code);
    install_yield_callbacks(search);
    return U_FAILURE(code) ? report_icu_error(search, code, NULL) : set_text(search);
}

/* ---- the cache of compiled patterns ---- */

#define REGEXPS_CACHED_MAX 8

struct regexps {
    struct {
        const struct expr *expr;
        URegularExpression *regex;
        struct charge charge;
    } items[REGEXPS_CACHED_MAX];
    uint32_t count;
};

struct regexps *regexps_open(struct arena *arena) {
    return arena_new(arena, struct regexps);
}

void regexps_close(struct regexps *regexps) {
    for (uint32_t i = 0; i < regexps->count; i++)
        close_regex(regexps->items[i].regex, &regexps->items[i].charge);
    regexps->count = 0;
}

/* Returns whether all arguments except the subject string are the same for every row. */
static bool is_constant(const struct expr *expr) {
    for (uint32_t i = 1; i < expr->arg_count; i++) {
        bool is_same = expr->args[i]->kind == EXPR_CONSTANT ||
                       (expr->args[i]->flags & EXPR_STATEMENT_CONSTANT) != 0;
        if (!is_same) return false;
    }
    return true;
}

/* Prepares the search with the call's cached pattern, or compiles the pattern if it is not cached.
 */
static enum status open_cached_regex(struct search *search, bool *is_kept_out) {
    struct regexps *regexps = search->context->regexps;
    *is_kept_out = false;
    for (uint32_t i = 0; regexps != NULL && i < regexps->count; i++) {
        if (regexps->items[i].expr != search->expr) continue;
        search->regex = regexps->items[i].regex;
        search->charge = &regexps->items[i].charge;
        *is_kept_out = true;
        install_yield_callbacks(search);
        return set_text(search);
    }
    return open_regex(search);
}

/* Adds the compiled pattern to the cache if it is constant and the cache has room. If this returns
 * false, the caller must close the pattern. */
static bool cache_regex(struct search *search) {
    struct regexps *regexps = search->context->regexps;
    bool may_keep =
        regexps != NULL && regexps->count < REGEXPS_CACHED_MAX && is_constant(search->expr);
    if (!may_keep) return false;
    regexps->items[regexps->count].expr = search->expr;
    regexps->items[regexps->count].charge = search->own_charge;
    regexps->items[regexps->count++].regex = search->regex;
    return true;
}

/* Runs `function` with the compiled pattern, and then either caches the pattern or frees it
 * (FUNCTION-REGEXPS-1). */
static enum status with_pattern(struct search *search, search_function *function,
                                struct value *out) {
    bool is_kept;
    enum status status = open_cached_regex(search, &is_kept);
    if (status == STATUS_OK) status = function(search, out);
    if (status == STATUS_OK && !is_kept) is_kept = cache_regex(search);
    if (!is_kept) close_regex(search->regex, search->charge);
    return status;
}

/* Returns whether ICU found a match. After KILL, it sets an error code and returns false, because
 * ICU may have skipped a part of the subject (FUNCTION-REGEXPS-5). */
static bool has_found(const struct search *search, UBool answer, UErrorCode *code) {
    if (!waiter_must_stop(search->context->waiter)) return answer != 0;
    *code = U_REGEX_STOPPED_BY_CALLER;
    return false;
}

/* Finds the requested occurrence of the pattern, starting at the requested position. */
static enum status find(struct search *search, bool *is_found_out) {
    UErrorCode code = U_ZERO_ERROR;
    *is_found_out =
        has_found(search, uregex_find(search->regex, (int32_t)search->place, &code), &code);
    for (int64_t i = 1; i < search->occurrence && *is_found_out && U_SUCCESS(code); i++) {
        waiter_count(search->context->waiter, MATCH_CHARS + (uint64_t)search->pattern.size);
        *is_found_out = has_found(search, uregex_findNext(search->regex, &code), &code);
    }
    return U_FAILURE(code) ? report_icu_error(search, code, NULL) : STATUS_OK;
}

static enum status search_like(struct search *search, struct value *out) {
    bool is_found;
    enum status status = find(search, &is_found);
    if (status == STATUS_OK) *out = value_of_int(is_found);
    return status;
}

enum status function_regexp_finds(struct eval_context *context, struct slice pattern,
                                  struct slice text, bool *finds_out) {
    static const struct expr utf8 = {.collation = COLLATION_UTF8MB4_BIN};
    struct search search = {.expr = &utf8, .context = context, .occurrence = 1};
    enum status status = to_wide(&search, text, &search.text);
    if (status == STATUS_OK) status = to_wide(&search, pattern, &search.pattern);
    if (status == STATUS_OK) status = open_regex(&search);
    if (status == STATUS_OK) status = find(&search, finds_out);
    close_regex(search.regex, search.charge);
    return status;
}

static int64_t count_chars(const struct search *search, int32_t size) {
    const UChar *units = search->text.units;
    int64_t count = 0;
    while (size > 0) {
        int32_t piece = piece_of(units, size);
        count += u_countChar32(units, piece);
        units += piece;
        size -= piece;
        if (size > 0) expr_yield_now(search->context);
    }
    return count;
}

static enum status search_instr(struct search *search, struct value *out) {
    bool is_found;
    UErrorCode code = U_ZERO_ERROR;
    enum status status = find(search, &is_found);
    if (status != STATUS_OK) return status;
    *out = value_of_int(0);
    if (!is_found) return STATUS_OK;
    int32_t at = search->returns_end != 0 ? uregex_end(search->regex, 0, &code)
                                          : uregex_start(search->regex, 0, &code);
    *out = value_of_int(count_chars(search, at) + 1);
    return STATUS_OK;
}

static enum status search_substr(struct search *search, struct value *out) {
    bool is_found;
    UErrorCode code = U_ZERO_ERROR;
    enum status status = find(search, &is_found);
    if (status != STATUS_OK || !is_found) return status;
    int32_t from = uregex_start(search->regex, 0, &code);
    int32_t to = uregex_end(search->regex, 0, &code);
    struct slice part = to_text(search, search->text.units + from, to - from);
    *out = function_text_result(search->expr, part);
    return STATUS_OK;
}

/* Appends the text before the current match and then the replacement. In the replacement, $1 and
 * ${name} refer to capture groups, and a backslash escapes the next character. */
static enum status append_match(struct search *search, struct wide *made, int32_t capacity,
                                int32_t *needed_out) {
    UErrorCode code = U_ZERO_ERROR;
    UChar *at = made->units + made->size;
    int32_t left = capacity - made->size;
    *needed_out = uregex_appendReplacement(search->regex, search->replacement.units,
                                           search->replacement.size, &at, &left, &code);
    if (U_FAILURE(code) && code != U_BUFFER_OVERFLOW_ERROR)
        return report_icu_error(search, code, NULL);
    made->size = (int32_t)MIN((int64_t)made->size + *needed_out, (int64_t)capacity);
    return STATUS_OK;
}

/* Appends the subject's code units in [from, to) unchanged, as far as they fit. Returns the length
 * of the whole range. */
static int32_t append_kept(const struct search *search, struct wide *made, int32_t capacity,
                           int32_t from, int32_t to) {
    int32_t fitting = MIN(to - from, capacity - made->size);
    yielding_copy(search->context->waiter, (uint8_t *)(made->units + made->size),
                  slice_of(search->text.units + from, (size_t)fitting * sizeof(UChar)));
    made->size += fitting;
    return to - from;
}

/* Performs the replacement into a buffer of `capacity` code units. *needed_out is the size of the
 * full result, so the caller can retry if the buffer was too small. Occurrence 0 replaces all
 * matches. */
static enum status replace_once(struct search *search, struct wide *made, int32_t capacity,
                                int64_t *needed_out) {
    UErrorCode code = U_ZERO_ERROR;
    int32_t more = 0, copied = 0;
    *needed_out = 0;
    uregex_reset(search->regex, 0, &code);
    uregex_setRegion(search->regex, (int32_t)search->place, search->text.size, &code);
    /* ^ must match only at the start of the subject, not at the start position. */
    uregex_useAnchoringBounds(search->regex, 0, &code);
    uregex_useTransparentBounds(search->regex, 1, &code);
    for (int64_t number = 1; has_found(search, uregex_findNext(search->regex, &code), &code);
         number++) {
        waiter_count(search->context->waiter, MATCH_CHARS + (size_t)more);
        /* ICU would copy only the text after the previous match, so the text up to the end of a
         * match that is not replaced has to be copied here. */
        int32_t from = copied;
        copied = uregex_end(search->regex, 0, &code);
        if (search->occurrence != 0 && number != search->occurrence) {
            *needed_out += append_kept(search, made, capacity, from, copied);
            continue;
        }
        enum status status = append_match(search, made, capacity, &more);
        if (status != STATUS_OK) return status;
        *needed_out += more;
        if (search->occurrence != 0 || *needed_out > REGEXP_UNITS_MAX) break;
    }
    if (U_FAILURE(code)) return report_icu_error(search, code, NULL);
    *needed_out += append_kept(search, made, capacity, copied, search->text.size);
    return STATUS_OK;
}

static enum status search_replace(struct search *search, struct value *out) {
    struct arena *arena = search->context->arena;
    int64_t capacity = MAX(search->text.size + search->replacement.size, 64) * INT64_C(2), needed;
    for (uint32_t attempt = 0; attempt < 2; attempt++) {
        if (!function_fits_packet(search->expr, search->context, (uint64_t)capacity / 2)) break;
        if (capacity > REGEXP_UNITS_MAX)
            return report_icu_error(search, U_REGEX_PATTERN_TOO_BIG, NULL);
        struct wide made = {arena_alloc(arena, (size_t)capacity * sizeof(UChar)), 0};
        enum status status = replace_once(search, &made, (int32_t)capacity, &needed);
        if (status != STATUS_OK) return status;
        if (needed <= capacity) {
            *out = function_text_result(search->expr, to_text(search, made.units, made.size));
            return STATUS_OK;
        }
        capacity = needed;
    }
    return STATUS_OK;
}

/* ---- evaluation ---- */

/* The positions of a function's arguments. A position of 0 means that the function lacks that
 * argument. */
struct regexp_shape {
    const char *shape; /* The argument types, as function_read takes them. */
    uint8_t replacement, place, occurrence, returns_end, flags;
    search_function *search;
};

static enum status check_place(struct search *search, const struct function_input *in,
                               const struct regexp_shape *shape) {
    const struct expr *expr = search->expr;
    bool has_place = shape->place != 0 && shape->place < expr->arg_count;
    bool is_inside = !has_place || to_units(search, in->args[shape->place].i, &search->place);
    if (!is_inside) return report_icu_error(search, U_INDEX_OUTOFBOUNDS_ERROR, NULL);
    /* REGEXP_REPLACE defaults to all occurrences. */
    search->occurrence = shape->replacement != 0 ? 0 : 1;
    if (shape->occurrence != 0 && shape->occurrence < expr->arg_count) {
        int64_t least = search->occurrence;
        search->occurrence = MAX(in->args[shape->occurrence].i, least);
    }
    if (shape->returns_end == 0 || shape->returns_end >= expr->arg_count) return STATUS_OK;
    search->returns_end = in->args[shape->returns_end].i;
    if (search->returns_end == 0 || search->returns_end == 1) return STATUS_OK;
    return diagnostics_error(search->context->diagnostics, ER_WRONG_ARGUMENTS,
                             function_name_lower(expr, search->context->arena));
}

static enum status run(const struct expr *expr, struct eval_context *context,
                       const struct regexp_shape *shape, struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, shape->shape, &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct search search = {.expr = expr, .context = context};
    search.flags = flags_of_collation(expr->collation);
    if (in.args[1].text.size == 0) return report_icu_error(&search, U_ILLEGAL_ARGUMENT_ERROR, NULL);
    status = to_wide(&search, in.args[0].text, &search.text);
    if (status == STATUS_OK) status = to_wide(&search, in.args[1].text, &search.pattern);
    if (status == STATUS_OK && shape->replacement != 0) {
        status = to_wide(&search, in.args[shape->replacement].text, &search.replacement);
    }
    if (status == STATUS_OK && shape->flags < expr->arg_count) {
        status = read_flags(&search, in.args[shape->flags].text);
    }
    if (status == STATUS_OK) status = check_place(&search, &in, shape);
    return status == STATUS_OK ? with_pattern(&search, shape->search, out) : status;
}

static enum status eval_like(const struct expr *expr, struct eval_context *context,
                             struct value *out) {
    static const struct regexp_shape shape = {.shape = "ttt", .flags = 2, .search = search_like};
    return run(expr, context, &shape, out);
}

static enum status eval_instr(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    static const struct regexp_shape shape = {.shape = "ttiiit",
                                              .place = 2,
                                              .occurrence = 3,
                                              .returns_end = 4,
                                              .flags = 5,
                                              .search = search_instr};
    return run(expr, context, &shape, out);
}

static enum status eval_substr(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    static const struct regexp_shape shape = {
        .shape = "ttiit", .place = 2, .occurrence = 3, .flags = 4, .search = search_substr};
    return run(expr, context, &shape, out);
}

static enum status eval_replace(const struct expr *expr, struct eval_context *context,
                                struct value *out) {
    static const struct regexp_shape shape = {.shape = "tttiit",
                                              .replacement = 2,
                                              .place = 3,
                                              .occurrence = 4,
                                              .flags = 5,
                                              .search = search_replace};
    return run(expr, context, &shape, out);
}

/* ---- types ---- */

static enum status resolve_like(struct function_call *call) {
    enum status status = coerce_texts_to_compare(call, 0, 2);
    return status == STATUS_OK ? function_resolve_bool(call) : status;
}

static enum status resolve_instr(struct function_call *call) {
    enum status status = coerce_texts_to_compare(call, 0, 2);
    function_type_int(call, 10);
    return status;
}

static enum status resolve_substr(struct function_call *call) {
    uint32_t length = coerce_text_length(call->expr->args[0]);
    enum status status = coerce_texts_to_compare(call, 0, 2);
    function_type_derived(call, length);
    return status;
}

#define REPLACED_CHARS_MAX 16777215

static enum status resolve_replace(struct function_call *call) {
    enum status status = coerce_texts_to_compare(call, 0, 2);
    if (status == STATUS_OK) coerce_text_argument(call, 2);
    function_type_derived(call, REPLACED_CHARS_MAX);
    return status;
}

static const struct function functions[] = {
    PURE_FUNCTION("REGEXP_INSTR", 2, 6, "ssiiis", 0, resolve_instr, eval_instr),
    PURE_FUNCTION("REGEXP_LIKE", 2, 3, "sss", FUNCTION_IS_BOOLEAN, resolve_like, eval_like),
    PURE_FUNCTION("REGEXP_REPLACE", 3, 6, "sssiis", FUNCTION_ALWAYS_NULLABLE, resolve_replace,
                  eval_replace),
    PURE_FUNCTION("REGEXP_SUBSTR", 2, 5, "ssiis", FUNCTION_ALWAYS_NULLABLE, resolve_substr,
                  eval_substr),
};
const struct function_list function_regexps = {functions, ARRAY_COUNT(functions)};
