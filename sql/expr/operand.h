/* operand.h: conversion of evaluated operands to numbers and truth values, with MySQL's reports.
 *
 * Each function takes a value and the expression `source` that produced it. A failed conversion
 * adds a warning and gives the nearest value. If expr_is_strict, the warning is an error, and the
 * function returns STATUS_INVALID.
 *
 *   (OPERAND-1) Code that evaluates expressions converts values through this header, a cast node or
 *       sql/function/date_args.c. tests/lint/tidy.py rejects other calls of the conversions in
 *       row/type/, whose status is easy to test and then forget.
 *   (OPERAND-2) Shards cannot report a failed conversion, so none that may fail is pushed down.
 */
#ifndef SQL_EXPR_OPERAND_H
#define SQL_EXPR_OPERAND_H

#include "sql/expr/expr.h"

/* Returns whether the operand is a string or JSON, which must be parsed to give a number or a date.
 */
static inline bool operand_is_parsed(const struct expr *source) {
    return column_kind_is_string(source->type.kind) || source->type.kind == COLUMN_JSON;
}

/* The `operation` of a call that computes a date or time but returns a string, as DATE_ADD does for
 * a string. MySQL converts the date and not the string, so '2024-01-31' gives 20240131. */
#define OPERAND_TIME_TEXT UINT16_MAX
/* Returns the date or time that such a call has computed, and any other value unchanged. */
struct value operand_as_time(const struct expr *source, const struct value *value);
/* Returns a JSON string with a UTC offset as a plain string if `type` is temporal, because MySQL
 * applies the offset when it stores the value, but not when it casts it. Returns an empty time as
 * 00:00:00, and any other value unchanged. */
struct value operand_as_stored(const struct value *value, const struct column_type *type);

/* These three convert a non-NULL value. An integer that does not fit is clamped. */
MUST_USE enum status operand_to_int(const struct expr *source, struct eval_context *context,
                                    const struct value *value, int64_t *out);
MUST_USE enum status operand_to_double(const struct expr *source, struct eval_context *context,
                                       const struct value *value, double *out);
MUST_USE enum status operand_to_decimal(const struct expr *source, struct eval_context *context,
                                        const struct value *value, struct decimal *out);
/* Converts a non-NULL value to 64 bits, with a negative number in two's complement. */
MUST_USE enum status operand_to_bits(const struct expr *source, struct eval_context *context,
                                     const struct value *value, uint64_t *out);
/* Sets *out to 1, 0, or -1 for NULL. `source` may be NULL. */
MUST_USE enum status operand_to_truth(const struct expr *source, struct eval_context *context,
                                      const struct value *value, int *out);

/* Returns whether the value is an unsigned integer, for a caller that has an error of its own. */
MUST_USE bool operand_is_uint(const struct value *value, uint64_t *out);

/* These report nothing. Use them only for a value that is already a number, or to derive a type
 * from a constant that is converted again at execution. */
int64_t operand_to_int_quiet(const struct value *value);
double operand_to_double_quiet(const struct value *value);
struct decimal operand_to_decimal_quiet(const struct value *value);
uint64_t operand_to_bits_quiet(const struct value *value);

/* Parses the leading integer of a string into 64 bits, with a negative number in two's complement.
 * Returns INVALID if there are no digits, and TRUNCATED if other characters follow them. An
 * overflow gives UINT64_MAX or INT64_MIN, and OUT_OF_RANGE. */
MUST_USE enum status operand_parse_integer(struct slice text, uint64_t *out);
/* Returns whether the value is a string that is empty or has only spaces. */
bool operand_is_blank(const struct value *value);
/* Returns whether a string has only white space and at most one minus sign. A cast refuses it as a
 * TIME, but a column stores 00:00:00 without a warning. */
bool operand_is_empty_time(const struct value *value);
/* Reports ER_INVALID_JSON_VALUE_FOR_CAST (3156) for a document that is no value of this kind. */
MUST_USE enum status operand_report_json(const struct expr *source, struct eval_context *context,
                                         enum column_kind target);

#endif
