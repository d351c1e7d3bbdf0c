/* error.c: records a statement's error and warnings, and maps internal statuses to MySQL errors.
 *
 * A message is formatted once, into the statement's arena, and is truncated at MYSQL_ERROR_TEXT_MAX
 * bytes as in MySQL. A status from a lower layer carries no message, so the table status_errors
 * chooses the error for it.
 */
#include "sql/common/error.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/grow.h"
#include "base/utf8.h"
#include "sql/common/error_reason.h"

void diagnostics_open(struct diagnostics *diagnostics, struct arena *arena, uint32_t count_max) {
    *diagnostics = (struct diagnostics){.arena = arena, .count_max = count_max, .cause = STATUS_OK};
}

void diagnostics_clear(struct diagnostics *diagnostics) {
    diagnostics_open(diagnostics, diagnostics->arena, diagnostics->count_max);
}

/* Copies a message into the arena. Clients decode messages as UTF-8, so invalid bytes are written
 * as \xHH, as in MySQL. */
static struct slice copy_shown(struct arena *arena, struct slice message) {
    size_t valid = utf8_valid_size(message);
    if (valid == message.size) return arena_copy(arena, message);
    struct buffer text = buffer_of(arena);
    for (; valid < message.size; valid = utf8_valid_size(message)) {
        buffer_append(&text, slice_part(message, 0, valid));
        buffer_printf(&text, "\\x%02X", message.data[valid]);
        message = slice_part(message, valid + 1, message.size);
    }
    buffer_append(&text, message);
    return buffer_slice(&text);
}

static struct condition condition_of(struct diagnostics *diagnostics, enum condition_level level,
                                     enum mysql_error number, struct slice message) {
    struct condition condition = {.level = level,
                                  .number = (uint16_t)number,
                                  .message = copy_shown(diagnostics->arena, message)};
    memcpy(condition.sqlstate, mysql_error_sqlstate(number), sizeof condition.sqlstate);
    return condition;
}

/* Counts the condition, and stores it if the list has room (ERROR-2). */
static void diagnostics_add(struct diagnostics *diagnostics, const struct condition *condition) {
    diagnostics->warning_count++;
    diagnostics->error_count += condition->level == CONDITION_ERROR;
    if (diagnostics->count >= diagnostics->count_max) return;
    diagnostics->conditions =
        array_grow(diagnostics->arena, diagnostics->conditions, diagnostics->count,
                   &diagnostics->capacity, sizeof *diagnostics->conditions);
    diagnostics->conditions[diagnostics->count++] = *condition;
}

/* Sets the statement's error, unless it already has one (ERROR-1). */
static enum status diagnostics_set(struct diagnostics *diagnostics, enum mysql_error number,
                                   struct slice message) {
    if (diagnostics->error.number != 0) return STATUS_INVALID;
    diagnostics->error = condition_of(diagnostics, CONDITION_ERROR, number, message);
    diagnostics_add(diagnostics, &diagnostics->error);
    if (diagnostics->cause == STATUS_OK) diagnostics->cause = STATUS_INVALID;
    return STATUS_INVALID;
}

enum status diagnostics_error(struct diagnostics *diagnostics, enum mysql_error number, ...) {
    char text[MYSQL_ERROR_TEXT_MAX];
    va_list args;
    va_start(args, number);
    struct slice message = mysql_error_print_list(number, text, sizeof text, args);
    va_end(args);
    return diagnostics_set(diagnostics, number, message);
}

enum status diagnostics_error_text(struct diagnostics *diagnostics, enum mysql_error number,
                                   const char *format, ...) {
    char text[MYSQL_ERROR_TEXT_MAX];
    va_list args;
    va_start(args, format);
    int size = vsnprintf(text, sizeof text, format, args);
    va_end(args);
    CHECK(size >= 0);
    return diagnostics_set(diagnostics, number, slice_of(text, MIN((size_t)size, sizeof text - 1)));
}

/* If the list of conditions is full, counts one more and returns true (ERROR-2). The caller then
 * saves the work of formatting a message. */
static bool is_only_counted(struct diagnostics *diagnostics) {
    if (diagnostics->count < diagnostics->count_max) return false;
    diagnostics->warning_count++;
    return true;
}

void diagnostics_warn(struct diagnostics *diagnostics, enum condition_level level,
                      enum mysql_error number, ...) {
    char text[MYSQL_ERROR_TEXT_MAX];
    if (is_only_counted(diagnostics)) return;
    va_list args;
    va_start(args, number);
    struct slice message = mysql_error_print_list(number, text, sizeof text, args);
    va_end(args);
    struct condition condition = condition_of(diagnostics, level, number, message);
    diagnostics_add(diagnostics, &condition);
}

void diagnostics_note_text(struct diagnostics *diagnostics, enum mysql_error number,
                           const char *text) {
    struct condition condition =
        condition_of(diagnostics, CONDITION_NOTE, number, slice_of_text(text));
    diagnostics_add(diagnostics, &condition);
}

void diagnostics_warn_text(struct diagnostics *diagnostics, enum mysql_error number,
                           const char *format, ...) {
    char text[MYSQL_ERROR_TEXT_MAX];
    if (is_only_counted(diagnostics)) return;
    va_list args;
    va_start(args, format);
    int size = vsnprintf(text, sizeof text, format, args);
    va_end(args);
    CHECK(size >= 0);
    struct slice message = slice_of(text, MIN((size_t)size, sizeof text - 1));
    struct condition condition = condition_of(diagnostics, CONDITION_WARNING, number, message);
    diagnostics_add(diagnostics, &condition);
}

/* The statuses that map to a MySQL error with its standard message. All other statuses go through
 * status_error_with_text. */
static const struct status_error {
    enum status status;
    enum mysql_error number;
} status_errors[] = {
    {STATUS_LOCK_TIMEOUT, ER_LOCK_WAIT_TIMEOUT},  {STATUS_LOCK_NOWAIT, ER_LOCK_NOWAIT},
    {STATUS_DEADLOCK, ER_LOCK_DEADLOCK},          {STATUS_ABORTED, ER_LOCK_DEADLOCK},
    {STATUS_CANCELLED, ER_QUERY_INTERRUPTED},     {STATUS_TIMEOUT, ER_QUERY_TIMEOUT},
    {STATUS_OLD_SCHEMA, ER_TABLE_DEF_CHANGED},    {STATUS_OLD_SNAPSHOT, ER_TABLE_DEF_CHANGED},
    {STATUS_UNKNOWN_OUTCOME, ER_SERVER_SHUTDOWN},
};

static enum mysql_error status_error(enum status status) {
    for (size_t i = 0; i < ARRAY_COUNT(status_errors); i++) {
        if (status_errors[i].status == status) return status_errors[i].number;
    }
    return ER_UNKNOWN_ERROR;
}

/* Returns the error number for a status that is reported with Tessera's own message. */
static enum mysql_error status_error_with_text(enum status status) {
    if (status == STATUS_DAMAGED) return ER_ERROR_ON_READ;
    if (status == STATUS_OUT_OF_RANGE) return ER_DATA_OUT_OF_RANGE;
    if (status == STATUS_TOO_LARGE) return ER_TOO_BIG_ROWSIZE;
    if (status == STATUS_UNSUPPORTED) return ER_NOT_SUPPORTED_YET;
    return ER_UNKNOWN_ERROR;
}

static enum status status_report(struct diagnostics *diagnostics, enum status status) {
    /* InnoDB also uses ER_TABLE_DEF_CHANGED (1412) for missing history. */
    if (status == STATUS_SNAPSHOT_ENDED)
        return diagnostics_error_because(diagnostics, ER_TABLE_DEF_CHANGED, NULL,
                                         "The transaction is too old: %s", status_text(status));
    if (status == STATUS_FULL || status == STATUS_DISK_FULL)
        return diagnostics_error_because(diagnostics, ER_RECORD_FILE_FULL, NULL,
                                         "The cluster refused: %s", status_text(status));
    const enum mysql_error number = status_error(status);
    if (number != ER_UNKNOWN_ERROR) return diagnostics_error(diagnostics, number);
    return diagnostics_error_text(diagnostics, status_error_with_text(status),
                                  "The cluster refused: %s", status_text(status));
}

enum status diagnostics_status(struct diagnostics *diagnostics, enum status status) {
    CHECK(status != STATUS_OK && status != STATUS_END);
    if (status == STATUS_NO_DISTANCE)
        return diagnostics_error_text(diagnostics, ER_WRONG_ARGUMENTS,
                                      "Incorrect arguments to distance: %s", status_text(status));
    if (diagnostics->cause == STATUS_OK || diagnostics->cause == STATUS_INVALID) {
        diagnostics->cause = status;
    }
    const enum status set = status_report(diagnostics, status);
    CHECK(set == STATUS_INVALID);
    return status;
}

enum status diagnostics_over_budget(struct diagnostics *diagnostics) {
    return diagnostics_error_because(
        diagnostics, ER_OUT_OF_SORTMEMORY, NULL,
        "The statement needs more memory than the limit for one statement");
}

enum status diagnostics_unsupported(struct diagnostics *diagnostics, const char *what) {
    return diagnostics_error(diagnostics, ER_NOT_SUPPORTED_YET, what);
}

enum status diagnostics_unsupported_count(struct diagnostics *diagnostics, uint32_t limit,
                                          const char *things) {
    char what[128];
    snprintf(what, sizeof what, "more than %u %s", limit, things);
    return diagnostics_unsupported(diagnostics, what);
}

void diagnostics_raise(struct diagnostics *diagnostics, const struct condition *condition) {
    struct condition own = *condition;
    /* The first error wins (ERROR-1). */
    if (condition->level == CONDITION_ERROR && diagnostics->error.number != 0) return;
    own.message = copy_shown(diagnostics->arena, condition->message);
    if (own.items.size > 0) own.items = arena_copy(diagnostics->arena, condition->items);
    diagnostics_add(diagnostics, &own);
    if (condition->level != CONDITION_ERROR) return;
    diagnostics->error = own;
    if (diagnostics->cause == STATUS_OK) diagnostics->cause = STATUS_INVALID;
}

static struct condition condition_copy(struct arena *arena, struct condition condition) {
    condition.message = arena_copy(arena, condition.message);
    if (condition.items.size > 0) condition.items = arena_copy(arena, condition.items);
    return condition;
}

void diagnostics_join(struct diagnostics *diagnostics, const struct diagnostics *from) {
    bool has_error = false;
    for (uint32_t i = 0; i < from->count; i++) {
        struct condition condition = from->conditions[i];
        /* Conditions beyond the list's limit are only counted, so their messages need no copy
         * (ERROR-2). */
        bool is_kept = diagnostics->count < diagnostics->count_max;
        if (is_kept) condition = condition_copy(diagnostics->arena, condition);
        diagnostics_add(diagnostics, &condition);
        has_error |= condition.level == CONDITION_ERROR;
    }
    diagnostics->warning_count += from->warning_count - from->count;
    if (from->error.number == 0 || diagnostics->error.number != 0) return;
    if (!has_error) {
        diagnostics_raise(diagnostics, &from->error);
    } else {
        diagnostics->error = condition_copy(diagnostics->arena, from->error);
    }
    diagnostics->cause = from->cause;
}

void diagnostics_no_effect(struct diagnostics *diagnostics, const char *what) {
    diagnostics_warn_text(diagnostics, ER_NOT_SUPPORTED_YET, "%s has no effect in Tessera", what);
}
