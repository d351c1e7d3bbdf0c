/* query.c: the sessions of `tessera import`, and helpers that build and run their statements. */
#include <stdarg.h>
#include <stdio.h>

#include "base/grow.h"
#include "io/log.h"
#include "tool/import/import.h"

/* A checksum of a large table that cannot be divided is a single statement. */
#define TIMEOUT_S (24 * 3600)
enum { RESULT_COLUMNS_MAX = 64, SHOWN_BYTES_MAX = 120 };

/* Both sides use UTC, so that no TIMESTAMP is ambiguous. A source session may have to wait long for
 * the target, in the middle of a result or between two. */
static const char *const session_settings[] = {
    [SIDE_SOURCE] = "SET time_zone = '+00:00', sql_mode = '', max_execution_time = 0, "
                    "transaction_isolation = 'REPEATABLE-READ', net_write_timeout = 86400, "
                    "wait_timeout = 2592000, sql_select_limit = 18446744073709551615, "
                    "sql_quote_show_create = 1, print_identified_with_as_hex = 1, autocommit = 1",
    /* The source may hold values that a strict mode would refuse. */
    [SIDE_TARGET] = "SET time_zone = '+00:00', max_execution_time = 0, foreign_key_checks = 0, "
                    "sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES', autocommit = 1, "
                    "transaction_isolation = 'REPEATABLE-READ', wait_timeout = 2592000, "
                    "restrict_fk_on_non_standard_key = 0",
};

static const char *side_name(const struct import_link *link) {
    return link->side == SIDE_SOURCE ? "MySQL" : "Tessera";
}

bool import_link_open(struct import_link *link, const struct sql_servers *servers, uint32_t index) {
    for (uint32_t i = 0; i < servers->count; i++)
        if (sql_link_open(&link->link, servers, (index + i) % servers->count, TIMEOUT_S) ==
            STATUS_OK)
            return import_run(link, "%s", session_settings[link->side]);
    log_error("cannot connect to %s: %s", side_name(link), link->link.error);
    return false;
}

bool import_link_report(const struct import_link *link, const char *statement) {
    /* Cut the statement before its first string, which may be a password. */
    const size_t size = MIN(strcspn(statement, "'\n"), (size_t)SHOWN_BYTES_MAX);
    log_error("%s failed in `%.*s%s`: %s", side_name(link), (int)size, statement,
              statement[size] != '\0' ? "..." : "", link->link.error);
    return false;
}

static PRINTF_LIKE(2, 0) const
    char *format_statement(struct arena *arena, const char *format, va_list arguments) {
    va_list copy;
    va_copy(copy, arguments);
    const int size = vsnprintf(NULL, 0, format, copy);
    va_end(copy);
    CHECK(size >= 0);
    char *text = arena_alloc(arena, (size_t)size + 1);
    vsnprintf(text, (size_t)size + 1, format, arguments);
    return text;
}

bool import_run(struct import_link *link, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    const char *statement = format_statement(link->arena, format, arguments);
    va_end(arguments);
    return sql_link_run(&link->link, slice_of_text(statement)) == STATUS_OK ||
           import_link_report(link, statement);
}

static bool rows_read(struct import_link *link, const char *statement, struct import_rows *rows) {
    struct slice fields[RESULT_COLUMNS_MAX];
    uint32_t cell_count = 0, capacity = 0;
    CHECK(rows->column_count <= RESULT_COLUMNS_MAX);
    *rows = (struct import_rows){.column_count = rows->column_count};
    enum status status = sql_link_query(&link->link, slice_of_text(statement));
    while (status == STATUS_OK &&
           (status = sql_link_next(&link->link, fields, rows->column_count)) == STATUS_OK) {
        for (uint32_t i = 0; i < rows->column_count; i++) {
            rows->cells =
                array_grow(link->arena, rows->cells, cell_count, &capacity, sizeof *rows->cells);
            rows->cells[cell_count++] = arena_text(link->arena, fields[i]);
        }
        rows->count++;
    }
    return status == STATUS_END || import_link_report(link, statement);
}

bool import_query(struct import_link *link, struct import_rows *rows_io, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    const char *statement = format_statement(link->arena, format, arguments);
    va_end(arguments);
    return rows_read(link, statement, rows_io);
}

bool import_value(struct import_link *link, const char **value_out, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    const char *statement = format_statement(link->arena, format, arguments);
    va_end(arguments);
    struct import_rows rows = {.column_count = 1};
    const bool is_read = rows_read(link, statement, &rows);
    *value_out = rows.count > 0 ? rows.cells[0] : "";
    return is_read;
}

void import_put_string(struct buffer *out, struct slice bytes) {
    buffer_reserve(out, 2 * bytes.size + 2);
    uint8_t *to = out->data + out->size;
    *to++ = '\'';
    for (size_t i = 0; i < bytes.size; i++) {
        const uint8_t byte = bytes.data[i];
        if (byte == '\'' || byte == '\\' || byte == '\0') *to++ = '\\';
        *to++ = byte == '\0' ? '0' : byte;
    }
    *to++ = '\'';
    out->size = (size_t)(to - out->data);
}

const char *import_string(struct arena *arena, const char *text) {
    struct buffer literal = buffer_of(arena);
    import_put_string(&literal, slice_of_text(text));
    return arena_text(arena, buffer_slice(&literal));
}

const char *import_name(struct arena *arena, const char *name) {
    struct buffer quoted = buffer_of(arena);
    sql_put_name(&quoted, slice_of_text(name));
    return arena_text(arena, buffer_slice(&quoted));
}

const char *import_full_name(struct arena *arena, const char *database, const char *name) {
    return arena_printf(arena, "%s.%s", import_name(arena, database), import_name(arena, name));
}
