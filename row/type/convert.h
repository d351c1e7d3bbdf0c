/* convert.h: conversion of a value to a column's type, as INSERT and UPDATE do it.
 *
 * The result is exactly the value that the column stores and later returns: rounded, truncated,
 * padded, and in the column's character set. With every status except UNSUPPORTED, the result is
 * the value that MySQL stores in non-strict mode or under IGNORE. In strict mode the caller turns
 * the status into an error.
 *
 *   - OK: the value is unchanged, or a number was rounded to the column's scale.
 *   - TRUNCATED: other characters followed a number or date, or an ENUM or SET has no such member.
 *     This is WARN_DATA_TRUNCATED (1265).
 *   - TOO_LARGE: a string was truncated to the column's length. This is ER_DATA_TOO_LONG (1406).
 *   - OUT_OF_RANGE: the value was clamped. This is ER_WARN_DATA_OUT_OF_RANGE (1264).
 *   - INVALID: the value is no number or date at all, or the column's character set lacks one of
 *     its characters. This is ER_TRUNCATED_WRONG_VALUE_FOR_FIELD (1366) or ER_TRUNCATED_WRONG_VALUE
 *     (1292).
 *
 * A VECTOR has no substitute for a wrong value, so the caller must fail in every mode. The status
 * is TOO_LARGE for too many dimensions, TRUNCATED for too few, and INVALID for any other fault.
 */
#ifndef ROW_TYPE_CONVERT_H
#define ROW_TYPE_CONVERT_H

#include "row/type/value.h"

struct convert_options {
    uint32_t temporal_flags; /* the SQL modes for dates (enum temporal_flag) */
    /* The statement's start time in the session's time zone. It supplies the date when a TIME is
     * converted to a DATE or DATETIME. */
    int64_t now_epoch_us;
    /* If not NULL, the calling fiber yields while a long string is converted. */
    struct waiter *waiter;
};

/* Converts `value` to `type` and returns OK, TRUNCATED, TOO_LARGE, OUT_OF_RANGE, INVALID or
 * UNSUPPORTED, as the top of this file explains. `options` may be NULL. NULL stays NULL, so the
 * caller must enforce NOT NULL. The caller also applies the session's time zone: a value for a
 * TIMESTAMP column must be a TIMESTAMP, NULL or a DATETIME in UTC. The result either borrows the
 * bytes of `value` or is allocated in `arena`. */
MUST_USE enum status value_convert(const struct value *value, const struct column_type *type,
                                   const struct convert_options *options, struct arena *arena,
                                   struct value *out);
/* Returns whether an ENUM or SET value of type `from` must be converted by member name
 * (value_named) before it is stored in a column of type `to`. A numeric column, or a column with
 * the same members, takes the member's number instead. value_convert cannot decide this, because it
 * does not see the source type. */
bool column_takes_names(const struct column_type *to, const struct column_type *from);
/* Prepares a value of type `from` for value_convert to type `to`. An ENUM or SET value is replaced
 * by its member names where column_takes_names requires that. */
static inline struct value value_for_column(const struct value *value,
                                            const struct column_type *from,
                                            const struct column_type *to, struct arena *arena) {
    return from->member_count > 0 && column_takes_names(to, from) ? value_named(value, from, arena)
                                                                  : *value;
}
/* Returns whether the column can store the value without conversion. row_encode applies this test
 * to every value and returns INVALID if it fails. It takes a VECTOR for a BLOB, because the stub
 * of a long row has only a prefix of the value. */
bool value_fits(const struct value *value, const struct column_type *type);
/* Works like value_fits for a value that a statement assigns. value_fits lets a DECIMAL UNSIGNED be
 * negative, because the rows of release 0.9.0 may have such values. */
static inline bool value_is_assignable(const struct value *value, const struct column_type *type) {
    if (value->kind == VALUE_DECIMAL && column_type_is_unsigned(type) &&
        value_decimal(value).negative)
        return false;
    return value_fits(value, type);
}
/* Returns the implicit default that an omitted NOT NULL column gets in non-strict mode: 0, '', the
 * zero date, or the first member of an ENUM. */
struct value column_type_zero(const struct column_type *type);
/* Returns the kind of value that the column holds, such as VALUE_UINT for INT UNSIGNED. */
enum value_kind column_type_value_kind(const struct column_type *type);

#endif
