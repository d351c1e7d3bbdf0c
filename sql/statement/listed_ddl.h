/* listed_ddl.h: lists a schema change in the history, between two restore points (H4). */
#ifndef SQL_STATEMENT_LISTED_DDL_H
#define SQL_STATEMENT_LISTED_DDL_H

#include "cluster/past/change.h"

struct ast_statement;
struct session;

struct listed_ddl {
    struct past_change change; /* Its `before` is 0 if the statement is not to be listed. */
    struct past_detail detail;
};
/* These surround the handler of a DDL statement whose privileges have been checked. */
struct listed_ddl listed_ddl_begin(struct session *session, const struct ast_statement *statement);
void listed_ddl_end(struct session *session, const struct listed_ddl *listed, enum status status);

#endif
