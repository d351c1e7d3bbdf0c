/* mysql_error.h: MySQL's error numbers, SQLSTATEs and messages.
 *
 * These live in row/ because sql/ raises errors and protocol/ sends them, and neither may include
 * the other. mysql_error.def has the list.
 */
#ifndef ROW_MYSQL_ERROR_H
#define ROW_MYSQL_ERROR_H

#include <stdarg.h>

#include "base/bytes.h"

#define E(name, number, sqlstate, text) name = (number),
enum mysql_error {
    ER_NONE = 0,
#include "row/mysql_error.def"
};
#undef E

/* MySQL truncates an error message to this many bytes, including the NUL. */
#define MYSQL_ERROR_TEXT_MAX ((size_t)512)

/* Returns the five-character SQLSTATE of an error, or "HY000" for an unknown number. */
const char *mysql_error_sqlstate(unsigned number);
/* Returns the printf format of an error's message, or "Unknown error" for an unknown number. */
const char *mysql_error_format(unsigned number);

/* Formats an error message into `memory` and returns it. A long message is truncated to `size` - 1
 * bytes, at a UTF-8 character boundary. The arguments must match the error's format in
 * mysql_error.def, and the compiler cannot check that. */
struct slice mysql_error_print(enum mysql_error error, char *memory, size_t size, ...);
struct slice mysql_error_print_list(enum mysql_error error, char *memory, size_t size,
                                    va_list args);

#endif
