/* sql/function/private.h: what functions of dates, times and patterns share.
 *
 * What all functions share is in sql/expr/function_read.h.
 */
#ifndef SQL_FUNCTION_PRIVATE_H
#define SQL_FUNCTION_PRIVATE_H

#include "row/type/temporal.h"
#include "sql/expr/function_read.h"
#include "sql/expr/locale.h"
#include "sql/function/function.h"

/* Does the pattern match somewhere? Both are utf8mb4. */
MUST_USE enum status function_regexp_finds(struct eval_context *context, struct slice pattern,
                                           struct slice text, bool *finds_out);

/* ---- dates and times ---- */

/* What of a date may be zero. */
enum function_date_need {
    DATE_AS_IT_IS, /* month and day may be 0: YEAR() and its like only look */
    DATE_BY_MODE,  /* what sql_mode allows */
    DATE_WHOLE,    /* a real day: there is no counting from another */
};
/* A point in time, or a time of its own where that was read. */
struct function_moment {
    int64_t packed; /* temporal_pack */
    int64_t us;     /* TIME, when is_time */
    uint8_t fsp;    /* digits of a fraction that were given */
    bool has_time;  /* a time was given */
    bool is_time;   /* and no date */
};
/* A value that is not NULL as a date-time. False, and warning 1292: it is none. */
bool function_moment_of(struct eval_context *context, const struct value *value,
                        enum function_date_need need, struct function_moment *out);
/* Of DATE_FORMAT and its kin: args[1] is a pattern, the result a text. */
MUST_USE enum status function_resolve_format(struct function_call *call);
/* One arg as a date-time; a TIME is one of today. What is none is NULL and warning 1292. */
MUST_USE enum status function_read_moment(const struct expr *arg, struct eval_context *context,
                                          enum function_date_need need, struct function_moment *out,
                                          bool *is_null_out);
/* One arg as a time of day or length of time, microseconds; a date-time's time counts. */
MUST_USE enum status function_read_time(const struct expr *arg, struct eval_context *context,
                                        int64_t *us_out, bool *is_null_out);
/* As the one or the other: what has a date is a date-time. */
MUST_USE enum status function_read_either(const struct expr *arg, struct eval_context *context,
                                          struct function_moment *out, bool *is_null_out);
/* Digits of a fraction that the arg's values have at most. */
uint8_t function_fsp_of(const struct expr *arg);
/* Result type DATE, TIME(fsp), DATETIME(fsp). */
void function_type_temporal(struct function_call *call, enum column_kind kind, uint8_t fsp);
/* The value in the expression's type, cut to its fsp; a TIME out of range is clamped with warning
 * 1292. */
struct value function_date_time_result(const struct expr *expr, int64_t packed);
struct value function_time_result(const struct expr *expr, struct eval_context *context,
                                  int64_t us);
/* `packed` or `us` (TIME_FORMAT) as the format says; false: a part that is asked for is not there,
 * NULL. The text is appended. */
bool function_format_moment(const struct expr *expr, struct eval_context *context,
                            const struct function_moment *moment, struct slice format,
                            struct buffer *out);
/* A name of the session's locale in the result's character set. */
struct slice function_locale_name(const struct expr *expr, struct eval_context *context,
                                  enum locale_names names, uint32_t index);

/* As function_text_result, for a part of an argument (strings.c). */
struct value function_text_part(const struct expr *expr, struct eval_context *context,
                                struct slice part);

#endif
