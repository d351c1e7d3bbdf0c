/* formats.c: DATE_FORMAT, TIME_FORMAT, STR_TO_DATE and GET_FORMAT.
 *
 * A format specifier such as %Y means the same in formatting and in parsing. Parsing collects the
 * fields in a struct date_scan and assembles the date at the end. A day of the year, or a week
 * together with a weekday, then determines the month and the day.
 *
 *   (FUNCTION-FORMATS-1) The argument of TIME_FORMAT has no date. Specifiers for the year, month
 *       and day numbers print zeros, and specifiers for names and weeks make the result NULL.
 */
#include "sql/function/private.h"

/* ---- formatting ---- */

struct format_fields {
    const struct expr *expr;
    struct eval_context *context;
    struct date_time t; /* For a TIME value, the hour may exceed 23. */
    bool is_time;       /* The value is a TIME and has no date (FUNCTION-FORMATS-1). */
    bool is_negative;
};

static struct format_fields fields_of(const struct temporal_arg *moment) {
    struct format_fields fields = {.is_time = moment->is_time};
    if (!moment->is_time) {
        fields.t = temporal_unpack(moment->packed);
        return fields;
    }
    fields.is_negative = moment->us < 0;
    uint64_t us = moment->us < 0 ? 0 - (uint64_t)moment->us : (uint64_t)moment->us;
    uint64_t seconds = us / (uint64_t)US_PER_SECOND;
    fields.t = (struct date_time){.hour = (uint32_t)(seconds / 3600),
                                  .minute = (uint32_t)(seconds / 60 % 60),
                                  .second = (uint32_t)(seconds % 60),
                                  .microsecond = (uint32_t)(us % (uint64_t)US_PER_SECOND)};
    return fields;
}

static void put(struct buffer *out, uint32_t digits, uint32_t number) {
    buffer_printf(out, "%0*u", (int)digits, (unsigned)number);
}

static void put_name(const struct format_fields *fields, enum locale_names names, uint32_t index,
                     struct buffer *out) {
    buffer_append(out, function_locale_name(fields->expr, fields->context, names, index));
}

static const char *ordinal_of(uint32_t day) {
    if (day >= 10 && day <= 19) return "th";
    switch (day % 10) {
    case 1: return "st";
    case 2: return "nd";
    case 3: return "rd";
    default: return "th";
    }
}

static uint32_t hour_of_twelve(uint32_t hour) { return (hour % 24 + 11) % 12 + 1; }

static const char *half_of(uint32_t hour) { return hour % 24 < 12 ? "AM" : "PM"; }

/* Appends a specifier that needs the calendar, such as a month name, weekday or week number.
 * Returns false if the value lacks the date fields for it. */
static bool format_calendar(const struct format_fields *fields, uint8_t letter,
                            struct buffer *out) {
    const struct date_time *t = &fields->t;
    bool needs_month = letter == 'M' || letter == 'b';
    if (fields->is_time || (needs_month ? t->month == 0 : t->month == 0 && t->year == 0)) {
        return false;
    }
    if (needs_month) {
        put_name(fields, letter == 'M' ? LOCALE_MONTHS : LOCALE_MONTHS_SHORT, t->month - 1, out);
        return true;
    }
    uint32_t weekday = temporal_weekday(temporal_day_number(t->year, t->month, t->day));
    uint32_t year, mode = letter == 'U' ? 0 : letter == 'u' ? 1 : (letter | 32) == 'v' ? 3 : 0;
    if (letter == 'V' || letter == 'X') mode = 2;
    if (letter == 'x') mode = 3;
    switch (letter) {
    case 'a': put_name(fields, LOCALE_DAYS_SHORT, weekday, out); return true;
    case 'W': put_name(fields, LOCALE_DAYS, weekday, out); return true;
    case 'w': put(out, 1, (weekday + 1) % 7); return true;
    case 'j': put(out, 3, t->month == 0 || t->day == 0 ? 0 : temporal_day_of_year(t)); return true;
    case 'X':
    case 'x':
        (void)temporal_week(t, mode, &year);
        put(out, 4, year);
        return true;
    default: put(out, 2, temporal_week(t, mode, &year)); return true;
    }
}

static void format_clock(const struct format_fields *fields, uint8_t letter, struct buffer *out) {
    const struct date_time *t = &fields->t;
    switch (letter) {
    case 'f': put(out, 6, t->microsecond); return;
    case 'H': put(out, 2, t->hour); return;
    case 'k': put(out, 1, t->hour); return;
    case 'h':
    case 'I': put(out, 2, hour_of_twelve(t->hour)); return;
    case 'l': put(out, 1, hour_of_twelve(t->hour)); return;
    case 'i': put(out, 2, t->minute); return;
    case 'S':
    case 's': put(out, 2, t->second); return;
    case 'p': buffer_append_text(out, half_of(t->hour)); return;
    case 'r':
        buffer_printf(out, "%02u:%02u:%02u %s", (unsigned)hour_of_twelve(t->hour),
                      (unsigned)t->minute, (unsigned)t->second, half_of(t->hour));
        return;
    default: /* the specifier %T */
        buffer_printf(out, "%02u:%02u:%02u", (unsigned)t->hour, (unsigned)t->minute,
                      (unsigned)t->second);
    }
}

static bool format_letter(const struct format_fields *fields, uint8_t letter, struct buffer *out) {
    const struct date_time *t = &fields->t;
    switch (letter) {
    case 'M':
    case 'b':
    case 'a':
    case 'W':
    case 'w':
    case 'j':
    case 'U':
    case 'u':
    case 'V':
    case 'v':
    case 'X':
    case 'x': return format_calendar(fields, letter, out);
    case 'f':
    case 'H':
    case 'k':
    case 'h':
    case 'I':
    case 'l':
    case 'i':
    case 'S':
    case 's':
    case 'p':
    case 'r':
    case 'T': format_clock(fields, letter, out); return true;
    case 'Y': put(out, 4, t->year); return true;
    case 'y': put(out, 2, t->year % 100); return true;
    case 'm': put(out, 2, t->month); return true;
    case 'c': put(out, 1, t->month); return true;
    case 'd': put(out, 2, t->day); return true;
    case 'e': put(out, 1, t->day); return true;
    case 'D': buffer_printf(out, "%u%s", (unsigned)t->day, ordinal_of(t->day)); return true;
    default: buffer_append_byte(out, letter); return true;
    }
}

/* The longest output of one specifier. It is that of %r, "hh:mm:ss AM". */
#define FORMAT_LETTER_CHARS_MAX 11

bool function_format_temporal(const struct expr *expr, struct eval_context *context,
                              const struct temporal_arg *moment, struct slice format,
                              struct buffer *out) {
    struct format_fields fields = fields_of(moment);
    fields.expr = expr;
    fields.context = context;
    size_t size = out->size;
    if (fields.is_negative) buffer_append_byte(out, '-');
    for (size_t i = 0; i < format.size; i++) {
        if (format.data[i] != '%' || i + 1 == format.size)
            buffer_append_byte(out, format.data[i]);
        else if (!format_letter(&fields, format.data[++i], out))
            return false;
        waiter_count(context->waiter, FORMAT_LETTER_CHARS_MAX);
        if (out->size - size > KIB && !function_fits_packet(expr, context, out->size - size))
            return false;
    }
    return function_fits_packet(expr, context, out->size - size);
}

/* Converts the format string to the connection's character set, because the result is in that
 * character set. */
enum status function_resolve_format(struct function_call *call) {
    struct expr **args = call->expr->args;
    if (coerce_is_bytes(args[1]))
        args[1] = coerce_text_checked(call->arena, args[1], call->connection_collation,
                                      coerce_operation(call->expr));
    args[1] = coerce_text(call->arena, args[1], call->connection_collation);
    uint64_t length = (uint64_t)coerce_text_length(args[1]) * FORMAT_LETTER_CHARS_MAX;
    function_type_ascii(call, MIN(length, (uint64_t)UINT32_MAX / 4));
    return STATUS_OK;
}

static enum status format_result(const struct expr *expr, struct eval_context *context,
                                 const struct temporal_arg *moment, struct value *out) {
    struct slice format;
    bool is_null;
    enum status status = function_read_text(expr->args[1], context, &format, &is_null);
    if (status != STATUS_OK || is_null || format.size == 0) return status;
    struct buffer text = buffer_of(context->arena);
    if (function_format_temporal(expr, context, moment, format, &text)) {
        *out = function_text_result(expr, buffer_slice(&text));
    }
    return STATUS_OK;
}

static enum status eval_date_format(const struct expr *expr, struct eval_context *context,
                                    struct value *out) {
    struct temporal_arg moment;
    bool is_null;
    *out = value_null();
    enum status status =
        function_read_date_time(expr->args[0], context, ZERO_DATES_ALLOWED, &moment, &is_null);
    if (status != STATUS_OK || is_null) return status;
    return format_result(expr, context, &moment, out);
}

static enum status eval_time_format(const struct expr *expr, struct eval_context *context,
                                    struct value *out) {
    struct temporal_arg moment = {.is_time = true, .has_time = true};
    bool is_null;
    *out = value_null();
    enum status status = function_read_time(expr->args[0], context, &moment.us, &is_null);
    if (status != STATUS_OK || is_null) return status;
    return format_result(expr, context, &moment, out);
}

/* ---- parsing ---- */

struct date_scan {
    struct slice text;
    size_t at;
    struct date_time t;
    /* Each of these fields is 0 unless STR_TO_DATE's input gave it. The weekday counts from 1 for
     * Monday. */
    uint32_t day_of_year, week, week_year, weekday;
    uint8_t week_letter, week_year_letter; /* the specifiers that gave them */
    /* `has_half` means that AM or PM was read. `is_twelve` means that the hour is on a 12-hour
     * clock. */
    bool has_half, is_afternoon, is_twelve;
};

static bool scan_number(struct date_scan *scan, uint32_t digits_max, uint32_t *out) {
    size_t start = scan->at;
    *out = 0;
    while (scan->at < scan->text.size && scan->at - start < digits_max) {
        uint8_t letter = scan->text.data[scan->at];
        if (letter < '0' || letter > '9') break;
        *out = *out * 10 + (uint32_t)(letter - '0');
        scan->at++;
    }
    return scan->at > start;
}

static bool scan_word(struct date_scan *scan, struct slice wanted) {
    struct slice there = slice_part(scan->text, scan->at, wanted.size);
    if (!slice_equal_nocase(wanted, there)) return false;
    scan->at += wanted.size;
    return true;
}

static int is_letter(int letter) {
    return (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z');
}
static int is_digit(int letter) { return letter >= '0' && letter <= '9'; }

/* Reads an English month or day name, or an unambiguous prefix of one. Returns its index from 1, or
 * 0 if no name matches. */
static uint32_t scan_name(struct date_scan *scan, enum locale_names names, uint32_t count) {
    size_t size = 0;
    while (scan->at + size < scan->text.size && is_letter(scan->text.data[scan->at + size])) size++;
    struct slice word = slice_part(scan->text, scan->at, size);
    uint32_t found = 0, found_count = 0;
    for (uint32_t i = 0; i < count && size > 0; i++) {
        struct slice name = locale_name(NULL, names, i);
        if (!slice_equal_nocase(word, slice_part(name, 0, size))) continue;
        found = i + 1;
        found_count = name.size == size ? 1 : found_count + 1;
        if (name.size == size) break;
    }
    scan->at += size;
    return found_count == 1 ? found : 0;
}

static bool scan_fraction(struct date_scan *scan) {
    size_t start = scan->at;
    if (!scan_number(scan, FSP_MAX, &scan->t.microsecond)) return false;
    for (size_t digits = scan->at - start; digits < FSP_MAX; digits++) scan->t.microsecond *= 10;
    return true;
}

static bool scan_year(struct date_scan *scan, uint32_t digits_max, uint32_t *year) {
    size_t start = scan->at;
    if (!scan_number(scan, digits_max, year)) return false;
    if (scan->at - start <= 2) *year += *year < 70 ? 2000 : 1900;
    return true;
}

/* Reads a day with an ordinal suffix, such as "22nd". The two letters are skipped without being
 * checked. */
static bool scan_ordinal(struct date_scan *scan) {
    bool is_there = scan_number(scan, 2, &scan->t.day);
    scan->at = MIN(scan->at + 2, scan->text.size);
    return is_there;
}

/* Reads AM or PM, which is valid only after an hour on a 12-hour clock. */
static bool scan_half(struct date_scan *scan) {
    if (!scan->is_twelve) return false;
    scan->has_half = true;
    scan->is_afternoon = scan_word(scan, SLICE_LITERAL("PM"));
    return scan->is_afternoon || scan_word(scan, SLICE_LITERAL("AM"));
}

static bool scan_pattern(struct date_scan *scan, struct slice pattern);

static bool scan_clock(struct date_scan *scan, uint8_t letter) {
    switch (letter) {
    case 'H':
    case 'k': return scan_number(scan, 2, &scan->t.hour);
    case 'h':
    case 'I':
    case 'l': scan->is_twelve = true; return scan_number(scan, 2, &scan->t.hour);
    case 'i': return scan_number(scan, 2, &scan->t.minute);
    case 'S':
    case 's': return scan_number(scan, 2, &scan->t.second);
    case 'f': return scan_fraction(scan);
    case 'p': return scan_half(scan);
    case 'r': return scan_pattern(scan, SLICE_LITERAL("%I:%i:%S %p"));
    default: return scan_pattern(scan, SLICE_LITERAL("%H:%i:%S"));
    }
}

static bool scan_week(struct date_scan *scan, uint8_t letter) {
    switch (letter) {
    case 'U':
    case 'V':
    case 'u':
    case 'v':
        scan->week_letter = letter;
        return scan_number(scan, 2, &scan->week) && scan->week <= 53 &&
               (scan->week > 0 || letter == 'U' || letter == 'u');
    case 'X':
    case 'x': scan->week_year_letter = letter; return scan_number(scan, 4, &scan->week_year);
    case 'a': scan->weekday = scan_name(scan, LOCALE_DAYS_SHORT, 7); break;
    case 'W': scan->weekday = scan_name(scan, LOCALE_DAYS, 7); break;
    default: /* %w counts from 0 for Sunday. */
        if (!scan_number(scan, 1, &scan->weekday) || scan->weekday > 6) return false;
        if (scan->weekday == 0) scan->weekday = 7;
    }
    return scan->weekday >= 1 && scan->weekday <= 7;
}

static void skip_while(struct date_scan *scan, int (*is_member)(int letter)) {
    while (scan->at < scan->text.size && is_member(scan->text.data[scan->at]) != 0) scan->at++;
}

static int is_space(int letter) { return letter == ' ' || (letter >= '\t' && letter <= '\r'); }
static int is_mark(int letter) {
    return letter > ' ' && letter < 0x7f && !is_letter(letter) && !is_digit(letter);
}

static bool scan_letter(struct date_scan *scan, uint8_t letter) {
    switch (letter) {
    case 'Y': return scan_year(scan, 4, &scan->t.year);
    case 'y': return scan_year(scan, 2, &scan->t.year);
    case 'm':
    case 'c': return scan_number(scan, 2, &scan->t.month);
    case 'M':
    case 'b':
        scan->t.month = scan_name(scan, letter == 'M' ? LOCALE_MONTHS : LOCALE_MONTHS_SHORT, 12);
        return scan->t.month != 0;
    case 'd':
    case 'e': return scan_number(scan, 2, &scan->t.day);
    case 'D': return scan_ordinal(scan);
    case 'j': return scan_number(scan, 3, &scan->day_of_year);
    case 'a':
    case 'W':
    case 'w':
    case 'U':
    case 'u':
    case 'V':
    case 'v':
    case 'X':
    case 'x': return scan_week(scan, letter);
    case '.': skip_while(scan, is_mark); return true;
    case '@': skip_while(scan, is_letter); return true;
    case '#': skip_while(scan, is_digit); return true;
    case '%':
        if (scan->at >= scan->text.size || scan->text.data[scan->at] != '%') return false;
        scan->at++;
        return true;
    case 'H':
    case 'k':
    case 'h':
    case 'I':
    case 'l':
    case 'i':
    case 'S':
    case 's':
    case 'f':
    case 'p':
    case 'r':
    case 'T': return scan_clock(scan, letter);
    default: return false;
    }
}

/* Matches the input against a format string. If the input ends early, the remaining fields stay 0.
 * %r and %T call this function again with a fixed format, so the recursion is one level deep. */
static bool scan_pattern(struct date_scan *scan, struct slice pattern) {
    for (size_t i = 0; i < pattern.size && scan->at < scan->text.size; i++) {
        uint8_t letter = pattern.data[i];
        skip_while(scan, is_space);
        if (scan->at >= scan->text.size) break;
        if (is_space(letter)) continue;
        if (letter == '%' && i + 1 < pattern.size) {
            if (!scan_letter(scan, pattern.data[++i])) return false;
        } else if (scan->text.data[scan->at++] != letter) {
            return false;
        }
    }
    return true;
}

/* Computes the date from a week number and a weekday. The year of %V must come from %X, that of
 * %v from %x, and that of %U or %u from %Y. */
static bool date_from_week(struct date_scan *scan) {
    const uint8_t letter = scan->week_letter;
    if (scan->week_year_letter != (letter == 'V' ? 'X' : letter == 'v' ? 'x' : 0)) return false;
    uint32_t year = scan->week_year_letter != 0 ? scan->week_year : scan->t.year;
    int64_t first = temporal_day_number(year, 1, 1);
    uint32_t weekday = temporal_weekday(first); /* The weekday of January 1st, with 0 for Monday. */
    int64_t day;
    if (letter == 'u' || letter == 'v') { /* ISO weeks start on Monday. */
        day = first - weekday + (weekday <= 3 ? 0 : 7);
        day += ((int64_t)scan->week - 1) * 7 + scan->weekday - 1;
    } else {
        uint32_t sunday = (weekday + 1) % 7; /* The days since the last Sunday. */
        day = first - sunday + (sunday == 0 ? 0 : 7);
        day += ((int64_t)scan->week - 1) * 7 + scan->weekday % 7;
    }
    if (day <= 0) return false;
    struct date_time t = temporal_unpack(temporal_from_day_number(day));
    scan->t.year = t.year;
    scan->t.month = t.month;
    scan->t.day = t.day;
    return true;
}

static bool complete_date(struct date_scan *scan) {
    if (scan->day_of_year > 0) {
        int64_t day = temporal_day_number(scan->t.year, 1, 1) + scan->day_of_year - 1;
        struct date_time t = temporal_unpack(temporal_from_day_number(day));
        scan->t.year = t.year;
        scan->t.month = t.month;
        scan->t.day = t.day;
        return t.year != 0;
    }
    if (scan->week_letter != 0 && scan->weekday > 0) return date_from_week(scan);
    return true;
}

/* Completes the date and time from the parsed fields. Returns false if a field is out of range. */
static bool complete_fields(struct date_scan *scan) {
    struct date_time *t = &scan->t;
    if (scan->is_twelve || scan->has_half) {
        if (t->hour == 0 || t->hour > 12) return false;
        t->hour = t->hour % 12 + (scan->is_afternoon ? 12 : 0);
    }
    if (!complete_date(scan)) return false;
    return t->month <= 12 && t->day <= 31 && t->hour <= 23 && t->minute <= 59 && t->second <= 59;
}

/* Resolves STR_TO_DATE. For a constant format, the specifiers decide between DATE, TIME and
 * DATETIME. Otherwise the result is DATETIME(6). */
static enum status resolve_str_to_date(struct function_call *call) {
    struct expr **args = call->expr->args;
    uint16_t collation = call->connection_collation;
    args[0] = coerce_text(call->arena, args[0], collation);
    args[1] = coerce_text(call->arena, args[1], collation);
    bool is_known = args[1]->kind == EXPR_CONSTANT && args[1]->value.kind == VALUE_STRING;
    if (!is_known) {
        function_type_temporal(call, COLUMN_DATETIME, FSP_MAX);
        return STATUS_OK;
    }
    bool has_date = false, has_time = false, has_fraction = false;
    struct slice pattern = value_slice(&args[1]->value);
    for (size_t i = 0; i + 1 < pattern.size; i++) {
        if (pattern.data[i] != '%') continue;
        uint8_t letter = pattern.data[++i];
        has_fraction = has_fraction || letter == 'f';
        has_date = has_date || strchr("YymcMbdeDjaWwUuVvXx", letter) != NULL;
        has_time = has_time || strchr("HkhIliSsfprT", letter) != NULL;
    }
    enum column_kind kind = !has_time ? COLUMN_DATE : has_date ? COLUMN_DATETIME : COLUMN_TIME;
    function_type_temporal(call, kind, has_fraction ? FSP_MAX : 0);
    return STATUS_OK;
}

static const char *result_word(const struct expr *expr) {
    if (expr->type.kind == COLUMN_DATE) return "date";
    return expr->type.kind == COLUMN_TIME ? "time" : "datetime";
}

static enum status report_parse_failure(const struct expr *expr, struct eval_context *context,
                                        struct slice text) {
    return expr_warn_or_fail(context, ER_WRONG_VALUE_FOR_TYPE,
                             expr->type.kind == COLUMN_TIME ? "time" : "datetime",
                             expr_text_shown(context->arena, text), "str_to_date");
}

static enum status report_trailing_text(const struct expr *expr, struct eval_context *context,
                                        const struct date_scan *scan) {
    for (size_t i = scan->at; i < scan->text.size; i++) {
        if (is_space(scan->text.data[i])) continue;
        struct value text = value_of_binary(scan->text);
        return expr_report_truncated(context, result_word(expr), &text);
    }
    return STATUS_OK;
}

static enum status eval_str_to_date(const struct expr *expr, struct eval_context *context,
                                    struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "tt", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct date_scan scan = {.text = in.args[0].text};
    bool is_read = scan_pattern(&scan, in.args[1].text) && complete_fields(&scan);
    if (!is_read) return report_parse_failure(expr, context, in.args[0].text);
    const struct date_time *t = &scan.t;
    if (expr->type.kind == COLUMN_TIME) {
        status = report_trailing_text(expr, context, &scan);
        if (status != STATUS_OK) return status;
        int64_t seconds = ((int64_t)t->hour * 60 + t->minute) * 60 + t->second;
        return function_time_result(expr, context, seconds * US_PER_SECOND + t->microsecond, out);
    }
    int64_t packed = temporal_pack(t);
    /* For this function, NO_ZERO_DATE forbids each zero part, even the year. */
    const bool has_zero = t->year == 0 || t->month == 0 || t->day == 0;
    if (!temporal_date_legal(packed, context->temporal_flags) ||
        (has_zero && context->temporal_flags & TEMPORAL_NO_ZERO_DATE)) {
        return report_parse_failure(expr, context, in.args[0].text);
    }
    *out = function_date_time_result(expr, packed);
    return report_trailing_text(expr, context, &scan);
}

/* ---- GET_FORMAT ---- */

static const struct {
    const char *type, *name, *pattern;
} named_patterns[] = {
    {"DATE", "USA", "%m.%d.%Y"},
    {"DATE", "JIS", "%Y-%m-%d"},
    {"DATE", "ISO", "%Y-%m-%d"},
    {"DATE", "EUR", "%d.%m.%Y"},
    {"DATE", "INTERNAL", "%Y%m%d"},
    {"DATETIME", "USA", "%Y-%m-%d %H.%i.%s"},
    {"DATETIME", "JIS", "%Y-%m-%d %H:%i:%s"},
    {"DATETIME", "ISO", "%Y-%m-%d %H:%i:%s"},
    {"DATETIME", "EUR", "%Y-%m-%d %H.%i.%s"},
    {"DATETIME", "INTERNAL", "%Y%m%d%H%i%s"},
    {"TIME", "USA", "%h:%i:%s %p"},
    {"TIME", "JIS", "%H:%i:%s"},
    {"TIME", "ISO", "%H:%i:%s"},
    {"TIME", "EUR", "%H.%i.%s"},
    {"TIME", "INTERNAL", "%H%i%s"},
};

static enum status resolve_get_format(struct function_call *call) {
    function_type_ascii(call, 17);
    return STATUS_OK;
}

/* Evaluates GET_FORMAT(type, standard). The type TIMESTAMP has the same formats as DATETIME. */
static enum status eval_get_format(const struct expr *expr, struct eval_context *context,
                                   struct value *out) {
    struct function_input in;
    enum status status = function_read(expr, context, "tt", &in, out);
    if (status != STATUS_OK || in.is_null) return status;
    struct slice type = in.args[0].text;
    if (slice_equal_nocase(type, SLICE_LITERAL("TIMESTAMP"))) type = SLICE_LITERAL("DATETIME");
    for (size_t i = 0; i < ARRAY_COUNT(named_patterns); i++) {
        bool is_it = slice_is_word(type, named_patterns[i].type) &&
                     slice_is_word(in.args[1].text, named_patterns[i].name);
        if (!is_it) continue;
        *out = function_text_result(expr, slice_of_text(named_patterns[i].pattern));
        return STATUS_OK;
    }
    return STATUS_OK;
}

#define NULLABLE FUNCTION_ALWAYS_NULLABLE

static const struct function functions[] = {
    SCALAR_FUNCTION("DATE_FORMAT", 2, 2, "ms",
                    NULLABLE | FUNCTION_READS_SETTINGS | FUNCTION_BUILDS_DATES |
                        FUNCTION_FORMATS_DATE,
                    function_resolve_format, eval_date_format),
    PURE_FUNCTION("GET_FORMAT", 2, 2, "ss", NULLABLE, resolve_get_format, eval_get_format),
    PURE_FUNCTION("STR_TO_DATE", 2, 2, "ss", NULLABLE, resolve_str_to_date, eval_str_to_date),
    PURE_FUNCTION("TIME_FORMAT", 2, 2, "hs", NULLABLE | FUNCTION_FORMATS_DATE,
                  function_resolve_format, eval_time_format),
};
const struct function_list function_formats = {functions, ARRAY_COUNT(functions)};
