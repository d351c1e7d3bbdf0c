/* server/front/result.h: the result sink that encodes a session's results as MySQL packets. */
#ifndef SERVER_FRONT_RESULT_H
#define SERVER_FRONT_RESULT_H

#include "protocol/mysql/protocol.h"
#include "sql/sql.h"

struct connection;

enum result_form {
    RESULT_TEXT,       /* COM_QUERY */
    RESULT_BINARY,     /* COM_STMT_EXECUTE */
    RESULT_FETCHED,    /* COM_STMT_FETCH, which sends only rows */
    RESULT_FIELD_LIST, /* COM_FIELD_LIST, which sends only column definitions */
    RESULT_KEPT,       /* Nothing is sent, and an error is saved in struct result. */
};

struct result {
    struct result_sink sink;
    struct connection *connection;
    enum result_form form;
    struct arena *arena; /* The arena of the running command. */
    struct column_type *types;
    uint32_t column_count, type_capacity;
    bool has_open_columns; /* The packet that ends the column definitions is not written yet. */
    uint32_t reply_count;  /* The number of OK, error and end-of-rows replies since result_begin. */
    /* The error that was saved and not sent because `form` is RESULT_KEPT, or 0. */
    uint16_t error_number;
    struct slice error_message;
};

void result_open(struct result *result, struct connection *connection);
void result_begin(struct result *result, enum result_form form, struct arena *arena);
/* Converts a result column to the column definition of the MySQL protocol. */
struct reply_column result_definition(const struct session *session,
                                      const struct result_column *column);

#endif
