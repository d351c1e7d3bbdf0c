/* bench/workloads/statement.h: the SQL statements of a benchmark's client.
 *
 * The functions connect when they need to, and report problems with client_fail. They do nothing
 * while the client has a failure. Replies live in the client's arena.
 */
#ifndef BENCH_WORKLOADS_STATEMENT_H
#define BENCH_WORKLOADS_STATEMENT_H

#include "bench/workloads/client.h"

enum { STATEMENT_ARGUMENTS_MAX = 64 };

struct reply {
    const struct slice *fields; /* The values as text, row by row. A NULL has no `data`. */
    uint32_t row_count, column_count;
    uint64_t changed_count; /* The rows that a statement without a result has changed. */
};

/* These return a value of a reply. One that is missing or NULL counts as empty or 0. */
struct slice reply_bytes(const struct reply *reply, uint32_t row, uint32_t column);
const char *reply_text(const struct reply *reply, uint32_t row, uint32_t column);
int64_t reply_number(const struct reply *reply, uint32_t row, uint32_t column);
double reply_real(const struct reply *reply, uint32_t row, uint32_t column);

/* ---- statements with parameters ---- */

/* A pattern is a statement with %d, %ld, %.2f (a DECIMAL) or %s (a string, without quotes) in place
 * of each parameter. It runs as a prepared statement under API_PREPARED, and as text otherwise. The
 * client finds a prepared statement by the address of its pattern, so the pattern must not move or
 * change. */
struct reply bench_query(struct client *client, const char *pattern, ...) PRINTF_LIKE(2, 3);
/* These also expect that the statement returns one row, or that it changes one row. */
struct reply bench_query_row(struct client *client, const char *pattern, ...) PRINTF_LIKE(2, 3);
void bench_change_row(struct client *client, const char *pattern, ...) PRINTF_LIKE(2, 3);

struct bench_argument {
    enum { ARGUMENT_NUMBER, ARGUMENT_DECIMAL, ARGUMENT_STRING } kind;
    int64_t number;
    const char *text; /* A string, or the digits of a DECIMAL. */
};
/* Works like bench_query, with an argument for each parameter of the pattern. */
struct reply bench_query_with(struct client *client, const char *pattern,
                              const struct bench_argument *arguments, uint32_t count);

void bench_begin(struct client *client);
/* Returns whether the transaction has certainly committed. */
bool bench_commit(struct client *client);
void bench_roll_back(struct client *client);

/* ---- plain text ---- */

/* Runs the text that printf makes of the arguments. */
struct reply bench_text(struct client *client, const char *format, ...) PRINTF_LIKE(2, 3);
struct reply bench_text_of(struct client *client, struct slice text);
/* Runs a query, and counts its rows without keeping them. */
uint64_t bench_count_rows(struct client *client, struct slice query);
/* Sends one or more statements outside a transaction, without waiting. Their replies must be read
 * in order, with one call of bench_receive for each statement up to the first that fails. */
void bench_send(struct client *client, struct slice text);
struct reply bench_receive(struct client *client);

/* ---- the connection ---- */

/* Connects unless the client is connected. A new connection uses the benchmark's database if that
 * exists. Returns whether the client has no failure. */
bool bench_sql_connect(struct client *client);
void bench_sql_disconnect(struct client *client);
/* Rolls an open transaction back, although the client has a failure. */
void bench_sql_abandon(struct client *client);
/* Returns whether a server's error means that the statement had no effect and may be repeated. */
bool bench_error_is_transient(uint32_t number);

#endif
