/* placeholder.h: the types of the ? placeholders of a prepared statement, and of their values.
 *
 * Many drivers send every value as text, so a value does not tell what it means. In
 * GREATEST(best, ?), '95' must be a number if `best` is one. PREPARE therefore derives a type for
 * each placeholder from its place, and each execution converts the client's values to those types.
 * The rules are those of the MySQL 8.4 manual, "PREPARE Statement".
 *
 *   PREPARE   statement --bind--> derived types --> the reply to the client
 *                                      |
 *   EXECUTE   values ------------> convert ----> plan cache, keyed by the kinds of the results
 *
 *   (PLACEHOLDER-1) A conversion loses no digits. If a value does not suit its derived type, such
 *       as 2.5 beside an integer, then all values of that execution keep their own types. MySQL
 *       prepares the statement again in that case.
 *   (PLACEHOLDER-2) An execution does not affect the types of later ones. MySQL keeps the types of
 *       its last preparation, so a pooled statement there may depend on an earlier request.
 */
#ifndef SQL_BIND_PLACEHOLDER_H
#define SQL_BIND_PLACEHOLDER_H

#include "row/type/value.h"

struct time_zone;

/* How the place of a placeholder uses its value. */
enum placeholder_use {
    /* The type decides how an operator or a function computes, so the value is converted to it. */
    PLACEHOLDER_OPERAND,
    /* The whole value is stored in a column or in a routine's parameter, which converts it. */
    PLACEHOLDER_STORED,
    /* The place casts a value of any type, as CAST and HOUR do. Only well-formed text is parsed. */
    PLACEHOLDER_CAST,
    /* The value counts rows, as in LIMIT. It must be an integer, or the text of one. */
    PLACEHOLDER_COUNT,
};

struct placeholder {
    /* The widest type of its family, without ENUM members. It is COLUMN_NULL until it is derived,
     * and the value then decides alone. */
    struct column_type type;
    uint8_t use; /* enum placeholder_use */
};

/* Returns a placeholder that has the family of `type`. `collation` applies if that type is NULL. */
struct placeholder placeholder_like(const struct column_type *type, enum placeholder_use use,
                                    uint16_t collation);

struct placeholder_context {
    struct arena *arena;          /* receives large decimals, strings and the returned types */
    const struct time_zone *zone; /* the session's zone, for a time that has an offset from UTC */
    /* The values are user variables. As in MySQL, a string is then no count of rows. */
    bool has_variables;
};

/* Converts the `count` values of one execution in place. It cannot fail: a string that does not
 * convert stays a string, and the statement reports it if it comes to read it. Returns NULL, or the
 * types to pass as bind_input.parameter_types if such a string or a NULL needs its derived type. */
const struct column_type *placeholders_convert(const struct placeholder *placeholders,
                                               struct value *values, uint32_t count,
                                               const struct placeholder_context *context);

#endif
