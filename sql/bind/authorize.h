/* authorize.h: a privilege check of all tables that a statement names, without binding it. */
#ifndef SQL_BIND_AUTHORIZE_H
#define SQL_BIND_AUTHORIZE_H

#include "sql/bind/bind.h"

/* Passes each table to the catalog's authorize_table, which must be set, and returns the first
 * refusal. The binder stops at its first error, but MySQL reports a missing privilege on any table
 * before other errors. This function therefore only chooses the error of a statement that has
 * already failed. The binder's own checks decide what is allowed. */
MUST_USE enum status bind_authorize_tables(const struct bind_input *input,
                                           const struct ast_statement *statement);

#endif
