/* show_private.h: the declarations that the files of the SHOW statements share. */
#ifndef SQL_STATEMENT_SHOW_PRIVATE_H
#define SQL_STATEMENT_SHOW_PRIVATE_H

#include "cluster/table.h"
#include "sql/statement/statement.h"

struct show_column {
    const char *name;
    uint32_t source; /* The index of the column in the source table. */
};
enum show_variant { SHOW_FULL = 1, SHOW_GLOBAL = 2 };
enum show_flag {
    SHOW_IN_DATABASE = 1,
    SHOW_IN_TABLE = 2,
    SHOW_NAMES_DATABASE = 4, /* The first column's title ends with the database's name. */
};
struct show_list {
    enum ast_show_kind kind;
    uint32_t variant; /* enum show_variant */
    const char *source_database, *source;
    const struct show_column *columns;
    uint32_t column_count, flags;
};
/* Returns the description of a SHOW statement, or NULL if it does not list a virtual table. */
const struct show_list *show_list_of(const struct ast_show *show);
MUST_USE enum status show_list_run(struct session *session, const struct ast_show *show,
                                   const struct show_list *list);
struct result_column show_result_column(const struct table_definition *definition, uint32_t place);

/* A column of a SHOW statement that sends its rows itself. */
struct text_column {
    const char *name;
    uint8_t kind; /* COLUMN_VARCHAR, COLUMN_INT or COLUMN_BIGINT */
    uint32_t length;
};
void show_send_columns(struct session *session, const struct text_column *list, uint32_t count);
/* Evaluates a LIMIT clause, which may be absent. */
MUST_USE enum status show_limits(struct session *session, const struct ast_limit *limit,
                                 uint64_t *offset_out, uint64_t *count_out);

/* ---- binlog_statements.c ---- */

MUST_USE enum status show_binary_log_status(struct session *session);
MUST_USE enum status show_binary_logs(struct session *session);
MUST_USE enum status show_binlog_events(struct session *session, const struct ast_show *show);
/* Sends the columns of SHOW BINLOG EVENTS, which SHOW RELAYLOG EVENTS has too. */
void show_event_columns(struct session *session);
MUST_USE enum status show_replicas(struct session *session);

#endif
