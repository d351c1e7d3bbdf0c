/* statement.c: runs a client's statements through MariaDB Connector/C.
 *
 * The connection is a sql_link, whose own calls offer neither prepared statements nor pipelining.
 * This file must not include row/, whose names of types clash with those of the library.
 *
 *   (BENCH-STATEMENT-1) A failure is CLIENT_ROLLED_BACK only if nothing can have committed. A
 *       connection that is lost under COMMIT, or under a statement outside a transaction, gives
 *       CLIENT_IN_DOUBT.
 */
#include "bench/workloads/statement.h"

#include <errmsg.h>
#include <mysql.h>
#include <mysqld_error.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/grow.h"
#include "base/text.h"
#include "io/log.h"

enum { PREPARED_MAX = 96, FIELDS_MAX = 16, FIELD_BYTES_MAX = 1100, QUOTED_BYTES_MAX = 160 };

struct prepared_cache {
    const char *patterns[PREPARED_MAX];
    MYSQL_STMT *handles[PREPARED_MAX];
    uint32_t count;
    /* All statements fetch their rows into these buffers, as text. */
    char fields[FIELDS_MAX][FIELD_BYTES_MAX];
    unsigned long sizes[FIELDS_MAX];
    my_bool nulls[FIELDS_MAX];
};

/* ---- replies ---- */

struct slice reply_bytes(const struct reply *reply, uint32_t row, uint32_t column) {
    if (row >= reply->row_count || column >= reply->column_count) return SLICE_EMPTY;
    return reply->fields[(size_t)row * reply->column_count + column];
}

const char *reply_text(const struct reply *reply, uint32_t row, uint32_t column) {
    const struct slice field = reply_bytes(reply, row, column);
    return field.data == NULL ? "" : (const char *)field.data;
}

int64_t reply_number(const struct reply *reply, uint32_t row, uint32_t column) {
    return strtoll(reply_text(reply, row, column), NULL, 10);
}

double reply_real(const struct reply *reply, uint32_t row, uint32_t column) {
    return strtod(reply_text(reply, row, column), NULL);
}

struct field_list {
    struct slice *fields;
    uint32_t count, capacity;
};

/* Appends a copy that ends with a NUL. `data` is NULL for SQL's NULL. */
static void field_add(struct arena *arena, struct field_list *list, const char *data, size_t size) {
    list->fields =
        array_grow(arena, list->fields, list->count, &list->capacity, sizeof *list->fields);
    list->fields[list->count++] =
        data == NULL ? SLICE_EMPTY : slice_of(arena_text(arena, slice_of(data, size)), size);
}

static struct reply reply_of(const struct field_list *list, uint32_t column_count) {
    return (struct reply){.fields = list->fields,
                          .row_count = list->count / column_count,
                          .column_count = column_count};
}

/* ---- errors ---- */

bool bench_error_is_transient(uint32_t number) {
    return number == ER_LOCK_DEADLOCK || number == ER_LOCK_WAIT_TIMEOUT || number == ER_CHECKREAD ||
           number == ER_TABLE_DEF_CHANGED || number == ER_NEED_REPREPARE;
}

static bool error_ends_connection(uint32_t number) {
    return number == CR_SERVER_GONE_ERROR || number == CR_SERVER_LOST ||
           number == CR_SERVER_LOST_EXTENDED || number == CR_SSL_CONNECTION_ERROR ||
           number == ER_SERVER_SHUTDOWN || number == ER_CONNECTION_KILLED ||
           number == ER_QUERY_INTERRUPTED || number == ER_ERROR_DURING_COMMIT;
}

static void statement_fail(struct client *client, uint32_t number, const char *error,
                           struct slice statement) {
    const bool is_lost = error_ends_connection(number);
    enum client_failure failure = CLIENT_FATAL;
    if (bench_error_is_transient(number)) failure = CLIENT_ROLLED_BACK;
    if (is_lost) failure = client->is_in_transaction ? CLIENT_ROLLED_BACK : CLIENT_IN_DOUBT;
    client_fail(client, failure, "%s (%u), in: %.*s", error, number,
                (int)MIN(statement.size, (size_t)QUOTED_BYTES_MAX), statement.data);
    client->link.error_number = number;
    if (!is_lost) return;
    bench_sql_disconnect(client);
    client_note_disconnection(client);
}

static struct reply text_fail(struct client *client, struct slice statement) {
    MYSQL *connection = client->link.connection;
    statement_fail(client, mysql_errno(connection), mysql_error(connection), statement);
    return (struct reply){0};
}

static struct reply prepared_fail(struct client *client, MYSQL_STMT *handle, const char *pattern) {
    statement_fail(client, mysql_stmt_errno(handle), mysql_stmt_error(handle),
                   slice_of_text(pattern));
    return (struct reply){0};
}

/* ---- the connection ---- */

void bench_sql_disconnect(struct client *client) {
    struct prepared_cache *cache = client->prepared;
    /* With the connection closed first, closing its statements sends nothing. */
    sql_link_close(&client->link);
    while (cache != NULL && cache->count > 0) mysql_stmt_close(cache->handles[--cache->count]);
    client->is_in_transaction = false;
}

static bool session_configure(struct client *client) {
    const char *statement = client->bench->workload->session_statement;
    MYSQL *connection = client->link.connection;
    if (mysql_select_db(connection, client->bench->database) != 0 &&
        mysql_errno(connection) != ER_BAD_DB_ERROR)
        return false;
    return mysql_set_server_option(connection, MYSQL_OPTION_MULTI_STATEMENTS_ON) == 0 &&
           mysql_query(connection, "SET autocommit = 1") == 0 &&
           (statement == NULL || mysql_query(connection, statement) == 0);
}

bool bench_sql_connect(struct client *client) {
    const struct bench *bench = client->bench;
    struct sql_link *link = &client->link;
    if (!client_is_ok(client) || sql_link_is_open(link)) return client_is_ok(client);
    enum status status =
        sql_link_open(link, &bench->servers, client->address_index, bench->timeout_s);
    /* The other interfaces of a benchmark fire triggers too, so their results are comparable. */
    if (status == STATUS_OK) status = sql_link_allow_code(link, "triggers");
    if (status != STATUS_OK) {
        const bool may_pass = status == STATUS_UNAVAILABLE ||
                              error_ends_connection(link->error_number) ||
                              bench_error_is_transient(link->error_number);
        client_fail(client, may_pass ? CLIENT_ROLLED_BACK : CLIENT_FATAL,
                    "cannot connect to %s: %s",
                    bench->servers.addresses[client->address_index].name, link->error);
        client_note_disconnection(client);
        return false;
    }
    /* Nothing can commit here, just as inside a transaction (BENCH-STATEMENT-1). */
    client->is_in_transaction = true;
    if (!session_configure(client)) {
        text_fail(client, SLICE_LITERAL("the setup of the session"));
        bench_sql_disconnect(client);
    }
    client->is_in_transaction = false;
    return client_is_ok(client);
}

void bench_sql_abandon(struct client *client) {
    if (client->is_in_transaction && mysql_query(client->link.connection, "ROLLBACK") != 0) {
        bench_sql_disconnect(client);
        client_note_disconnection(client);
    }
    client->is_in_transaction = false;
}

/* ---- plain text ---- */

static struct reply text_receive(struct client *client, struct slice statement) {
    if (!client_is_ok(client)) return (struct reply){0};
    MYSQL *connection = client->link.connection;
    if (mysql_more_results(connection) ? mysql_next_result(connection) != 0
                                       : mysql_read_query_result(connection) != 0)
        return text_fail(client, statement);
    const uint32_t column_count = mysql_field_count(connection);
    if (column_count == 0) return (struct reply){.changed_count = mysql_affected_rows(connection)};
    MYSQL_RES *result = mysql_use_result(connection);
    if (result == NULL) return text_fail(client, statement);
    struct field_list list = {0};
    for (MYSQL_ROW row; (row = mysql_fetch_row(result)) != NULL;) {
        const unsigned long *sizes = mysql_fetch_lengths(result);
        for (uint32_t i = 0; i < column_count; i++)
            field_add(&client->arena, &list, row[i], sizes[i]);
    }
    mysql_free_result(result);
    if (mysql_errno(connection) != 0) return text_fail(client, statement);
    return reply_of(&list, column_count);
}

void bench_send(struct client *client, struct slice text) {
    if (bench_sql_connect(client) &&
        mysql_send_query(client->link.connection, (const char *)text.data, text.size) != 0)
        text_fail(client, text);
}

struct reply bench_receive(struct client *client) {
    if (!client_is_ok(client)) return (struct reply){0};
    /* Only sending clears the library's error, which may be that of an earlier reply. */
    ((MYSQL *)client->link.connection)->net.last_errno = 0;
    return text_receive(client, SLICE_LITERAL("a batch"));
}

struct reply bench_text_of(struct client *client, struct slice text) {
    bench_send(client, text);
    return text_receive(client, text);
}

struct reply bench_text(struct client *client, const char *format, ...) {
    char *text;
    va_list arguments;
    va_start(arguments, format);
    if (vasprintf(&text, format, arguments) < 0) die_no_memory("a statement");
    va_end(arguments);
    const struct reply reply = bench_text_of(client, slice_of_text(text));
    free(text);
    return reply;
}

uint64_t bench_count_rows(struct client *client, struct slice query) {
    bench_send(client, query);
    if (!client_is_ok(client)) return 0;
    MYSQL *connection = client->link.connection;
    MYSQL_RES *result =
        mysql_read_query_result(connection) == 0 ? mysql_use_result(connection) : NULL;
    uint64_t count = 0;
    while (result != NULL && mysql_fetch_row(result) != NULL) count++;
    mysql_free_result(result);
    if (mysql_errno(connection) != 0) text_fail(client, query);
    return count;
}

void bench_begin(struct client *client) {
    if (!bench_sql_connect(client)) return;
    client->is_in_transaction = true;
    bench_text_of(client, SLICE_LITERAL("BEGIN"));
}

bool bench_commit(struct client *client) {
    if (!client_is_ok(client)) return false;
    client->is_in_transaction = false; /* BENCH-STATEMENT-1 */
    bench_text_of(client, SLICE_LITERAL("COMMIT"));
    return client_is_ok(client);
}

void bench_roll_back(struct client *client) {
    bench_text_of(client, SLICE_LITERAL("ROLLBACK"));
    if (client_is_ok(client)) client->is_in_transaction = false;
}

/* ---- patterns ---- */

/* Returns the letter that ends the placeholder at `percent`. */
static const char *placeholder_end(const char *percent) { return strpbrk(percent, "dfs"); }

static void argument_print(struct client *client, const struct bench_argument *argument,
                           struct buffer *out) {
    if (argument->kind == ARGUMENT_NUMBER) {
        buffer_reserve(out, TEXT_I64_BYTES_MAX);
        out->size += text_format_i64((char *)out->data + out->size, argument->number);
    } else if (argument->kind == ARGUMENT_DECIMAL) {
        buffer_append_text(out, argument->text);
    } else {
        const size_t size = strlen(argument->text);
        buffer_append_byte(out, '\'');
        buffer_reserve(out, 2 * size + 1);
        out->size += mysql_real_escape_string(client->link.connection,
                                              (char *)out->data + out->size, argument->text, size);
        buffer_append_byte(out, '\'');
    }
}

/* Replaces each placeholder by its argument, or by a question mark if `arguments` is NULL. */
static struct slice pattern_expand(struct client *client, const char *pattern,
                                   const struct bench_argument *arguments) {
    struct buffer text = buffer_of(&client->arena);
    for (const char *percent; (percent = strchr(pattern, '%')) != NULL;) {
        buffer_append(&text, slice_of(pattern, (size_t)(percent - pattern)));
        if (arguments == NULL)
            buffer_append_byte(&text, '?');
        else
            argument_print(client, arguments++, &text);
        pattern = placeholder_end(percent) + 1;
    }
    buffer_append_text(&text, pattern);
    return buffer_slice(&text);
}

/* ---- prepared statements ---- */

static bool prepared_bind_result(struct prepared_cache *cache, MYSQL_STMT *handle) {
    MYSQL_BIND binds[FIELDS_MAX];
    const uint32_t count = mysql_stmt_field_count(handle);
    CHECK(count <= FIELDS_MAX);
    for (uint32_t i = 0; i < count; i++)
        binds[i] = (MYSQL_BIND){.buffer_type = MYSQL_TYPE_STRING,
                                .buffer = cache->fields[i],
                                .buffer_length = FIELD_BYTES_MAX,
                                .length = &cache->sizes[i],
                                .is_null = &cache->nulls[i]};
    return count == 0 || mysql_stmt_bind_result(handle, binds) == 0;
}

/* Returns NULL after a failure. */
static MYSQL_STMT *prepared_find(struct client *client, const char *pattern) {
    if (client->prepared == NULL)
        client->prepared = arena_new(&client->lasting_arena, struct prepared_cache);
    struct prepared_cache *cache = client->prepared;
    for (uint32_t i = 0; i < cache->count; i++)
        if (cache->patterns[i] == pattern) return cache->handles[i];
    CHECK(cache->count < PREPARED_MAX);
    const struct slice text = pattern_expand(client, pattern, NULL);
    MYSQL_STMT *handle = mysql_stmt_init(client->link.connection);
    if (handle == NULL) die_no_memory("a prepared statement");
    if (mysql_stmt_prepare(handle, (const char *)text.data, text.size) != 0 ||
        !prepared_bind_result(cache, handle)) {
        prepared_fail(client, handle, pattern);
        mysql_stmt_close(handle);
        return NULL;
    }
    cache->patterns[cache->count] = pattern;
    return cache->handles[cache->count++] = handle;
}

static MYSQL_BIND bind_of(const struct bench_argument *argument) {
    if (argument->kind == ARGUMENT_NUMBER)
        return (MYSQL_BIND){.buffer_type = MYSQL_TYPE_LONGLONG,
                            .buffer = (void *)(uintptr_t)&argument->number};
    return (MYSQL_BIND){.buffer_type = argument->kind == ARGUMENT_DECIMAL ? MYSQL_TYPE_NEWDECIMAL
                                                                          : MYSQL_TYPE_STRING,
                        .buffer = (void *)(uintptr_t)argument->text,
                        .buffer_length = strlen(argument->text)};
}

static struct reply prepared_fetch(struct client *client, MYSQL_STMT *handle, const char *pattern) {
    const struct prepared_cache *cache = client->prepared;
    const uint32_t column_count = mysql_stmt_field_count(handle);
    if (column_count == 0) return (struct reply){.changed_count = mysql_stmt_affected_rows(handle)};
    struct field_list list = {0};
    int outcome;
    /* No right value is too long for its buffer, so a truncated one fails the workload's check. */
    while ((outcome = mysql_stmt_fetch(handle)) == 0 || outcome == MYSQL_DATA_TRUNCATED)
        for (uint32_t i = 0; i < column_count; i++)
            field_add(&client->arena, &list, cache->nulls[i] ? NULL : cache->fields[i],
                      MIN(cache->sizes[i], (unsigned long)FIELD_BYTES_MAX));
    if (outcome != MYSQL_NO_DATA) return prepared_fail(client, handle, pattern);
    return reply_of(&list, column_count);
}

struct reply bench_query_with(struct client *client, const char *pattern,
                              const struct bench_argument *arguments, uint32_t count) {
    CHECK(count <= STATEMENT_ARGUMENTS_MAX);
    if (!bench_sql_connect(client)) return (struct reply){0};
    if (client->bench->api != API_PREPARED)
        return bench_text_of(client, pattern_expand(client, pattern, arguments));
    MYSQL_STMT *handle = prepared_find(client, pattern);
    if (handle == NULL) return (struct reply){0};
    MYSQL_BIND binds[STATEMENT_ARGUMENTS_MAX];
    for (uint32_t i = 0; i < count; i++) binds[i] = bind_of(&arguments[i]);
    if (mysql_stmt_bind_param(handle, binds) != 0 || mysql_stmt_execute(handle) != 0)
        return prepared_fail(client, handle, pattern);
    return prepared_fetch(client, handle, pattern);
}

static struct reply query_with_list(struct client *client, const char *pattern, va_list list) {
    struct bench_argument arguments[STATEMENT_ARGUMENTS_MAX];
    uint32_t count = 0;
    for (const char *at = pattern; (at = strchr(at, '%')) != NULL;) {
        CHECK(count < STATEMENT_ARGUMENTS_MAX);
        struct bench_argument *argument = &arguments[count++];
        at = placeholder_end(at);
        if (*at == 's') {
            *argument = (struct bench_argument){ARGUMENT_STRING, 0, va_arg(list, const char *)};
        } else if (*at == 'f') {
            const char *digits = arena_printf(&client->arena, "%.2f", va_arg(list, double));
            *argument = (struct bench_argument){ARGUMENT_DECIMAL, 0, digits};
        } else if (at[-1] == 'l') {
            *argument = (struct bench_argument){ARGUMENT_NUMBER, va_arg(list, long), NULL};
        } else {
            *argument = (struct bench_argument){ARGUMENT_NUMBER, va_arg(list, int), NULL};
        }
    }
    return bench_query_with(client, pattern, arguments, count);
}

struct reply bench_query(struct client *client, const char *pattern, ...) {
    va_list list;
    va_start(list, pattern);
    const struct reply reply = query_with_list(client, pattern, list);
    va_end(list);
    return reply;
}

struct reply bench_query_row(struct client *client, const char *pattern, ...) {
    va_list list;
    va_start(list, pattern);
    const struct reply reply = query_with_list(client, pattern, list);
    va_end(list);
    client_expect(client, reply.row_count == 1, "%u rows instead of one from: %s", reply.row_count,
                  pattern);
    return reply;
}

void bench_change_row(struct client *client, const char *pattern, ...) {
    va_list list;
    va_start(list, pattern);
    const struct reply reply = query_with_list(client, pattern, list);
    va_end(list);
    client_expect(client, reply.changed_count == 1, "%lu rows instead of one were changed by: %s",
                  (unsigned long)reply.changed_count, pattern);
}
