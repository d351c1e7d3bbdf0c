/* sql/common/error.h: the diagnostics area of a statement: its error, warnings and notes.
 *
 * Code in sql/ reports a failure in two steps. It records the MySQL error in the statement's
 * diagnostics, and then returns STATUS_INVALID, or the lower layer's status that caused the
 * failure. The session sends the recorded error to the client, and SHOW WARNINGS reads the list of
 * conditions.
 *
 *   (ERROR-1) A statement has at most one error. Later errors do not replace the first.
 *   (ERROR-2) At most max_error_count conditions are stored, but warning_count counts all of them.
 */
#ifndef SQL_COMMON_ERROR_H
#define SQL_COMMON_ERROR_H

#include "base/arena.h"
#include "base/status.h"
#include "row/mysql_error.h"

enum condition_level { CONDITION_NOTE, CONDITION_WARNING, CONDITION_ERROR };

struct condition {
    enum condition_level level;
    uint16_t number;
    char sqlstate[6];
    struct slice message;
    /* The other strings that SIGNAL has set, such as TABLE_NAME. Each is an enum ast_condition_item
     * as a u8, a size as a u16, and the bytes. */
    struct slice items;
};

struct diagnostics {
    struct arena *arena; /* Holds the conditions and their messages. */
    struct condition *conditions;
    uint32_t count, capacity, count_max;
    /* The number of notes, warnings and errors, including those that were not stored. */
    uint32_t warning_count;
    uint32_t error_count;
    struct condition error; /* The statement's error. Its number is 0 if there is none. */
    /* The status that made the statement fail, such as DEADLOCK or UNKNOWN_OUTCOME. */
    enum status cause;
    /* The number of the row that is being written, from 1, for messages such as "at row 3". */
    uint32_t row_number;
};

/* Initializes empty diagnostics that store at most `count_max` conditions. */
void diagnostics_open(struct diagnostics *diagnostics, struct arena *arena, uint32_t count_max);
/* Discards the error and all conditions. */
void diagnostics_clear(struct diagnostics *diagnostics);
/* Sets the statement's error. The arguments fill in the message format from mysql_error.def.
 * Returns STATUS_INVALID, so that a caller can write `return diagnostics_error(...)`. */
MUST_USE enum status diagnostics_error(struct diagnostics *diagnostics, enum mysql_error number,
                                       ...);
/* Works like diagnostics_error, but takes a custom message format. */
MUST_USE enum status diagnostics_error_text(struct diagnostics *diagnostics,
                                            enum mysql_error number, const char *format, ...)
    PRINTF_LIKE(3, 4);
/* Warns that a statement, clause or setting which is only advice was accepted without effect. */
void diagnostics_no_effect(struct diagnostics *diagnostics, const char *what);
/* Adds a note or a warning. The arguments fill in the message format from mysql_error.def. */
void diagnostics_warn(struct diagnostics *diagnostics, enum condition_level level,
                      enum mysql_error number, ...);
void diagnostics_note_text(struct diagnostics *diagnostics, enum mysql_error number,
                           const char *text);
/* Adds a warning with a custom message format. */
void diagnostics_warn_text(struct diagnostics *diagnostics, enum mysql_error number,
                           const char *format, ...) PRINTF_LIKE(3, 4);
/* Sets the MySQL error that corresponds to a lower layer's status, unless the statement already has
 * an error, and returns `status`. For example, DEADLOCK and ABORTED become ER_LOCK_DEADLOCK (1213),
 * and FULL becomes ER_RECORD_FILE_FULL (1114). */
MUST_USE enum status diagnostics_status(struct diagnostics *diagnostics, enum status status);
/* Sets ER_OUT_OF_SORTMEMORY (1038) for a statement that has exceeded its memory budget. */
MUST_USE enum status diagnostics_over_budget(struct diagnostics *diagnostics);
/* Adds a condition with any number and SQLSTATE, as SIGNAL does. A condition of level ERROR becomes
 * the statement's error, unless the statement already has one. */
void diagnostics_raise(struct diagnostics *diagnostics, const struct condition *condition);
/* Appends the conditions of `from`, copying their messages. The error of `from` becomes the
 * statement's error, unless the statement already has one. */
void diagnostics_join(struct diagnostics *diagnostics, const struct diagnostics *from);
/* Sets ER_NOT_SUPPORTED_YET (1235). `what` names the missing feature in the message. */
MUST_USE enum status diagnostics_unsupported(struct diagnostics *diagnostics, const char *what);
/* Sets ER_NOT_SUPPORTED_YET (1235) for a statement that exceeds a fixed limit. The message says
 * "more than <limit> <things>". */
MUST_USE enum status diagnostics_unsupported_count(struct diagnostics *diagnostics, uint32_t limit,
                                                   const char *things);

#endif
