/* copy.h: adapts the DDL of a table to a copy that stands beside it under another name. */
#ifndef SQL_STATEMENT_REPLICA_COPY_H
#define SQL_STATEMENT_REPLICA_COPY_H

#include "sql/parse/ast.h"
#include "sql/session/session.h"

/* Takes the text of a statement of this kind, which has the name `copy` already, and replaces it by
 * the text to run, in the frame's arena. Returns END if the statement does not concern the copy. */
MUST_USE enum status copy_adapt_statement(struct session *session, const struct ast_name *copy,
                                          enum ast_kind kind, struct slice *text_io);

#endif
