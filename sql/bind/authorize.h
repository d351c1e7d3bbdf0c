/* sql/bind/authorize.h: the check of all tables that a statement names, without binding it. */
#ifndef SQL_BIND_AUTHORIZE_H
#define SQL_BIND_AUTHORIZE_H

#include "sql/bind/bind.h"

/* The binder stops at the first fault, while MySQL reports the lack of a privilege on any table
 * before other faults. This passes the tables to the catalog's authorize_table, which must be set,
 * and returns the first refusal. It only chooses the error of a statement that has failed: the
 * binder's own checks decide what is allowed. */
MUST_USE enum status bind_authorize_tables(const struct bind_input *input,
                                           const struct ast_statement *statement);

#endif
