/* dml.h: executes INSERT, REPLACE, UPDATE and DELETE. */
#ifndef SQL_DML_DML_H
#define SQL_DML_DML_H

#include "base/bytes.h"
#include "base/status.h"

struct arena;
struct column_definition;
struct column_type;
struct table_definition;
struct diagnostics;
struct eval_context;
struct exec_context;
struct exec_result;
struct value;

/* Executes the plan of an INSERT, REPLACE, UPDATE or DELETE. Errors go to the diagnostics. */
MUST_USE enum status dml_statement(struct exec_context *context, struct exec_result *result_out);

/* Converts a value to the type of a stored program's variable, by the rules for a column of that
 * name. A value that does not fit is an error in strict mode and a warning otherwise. The result is
 * allocated in the evaluation arena. */
MUST_USE enum status dml_assign(struct eval_context *eval, const struct column_definition *variable,
                                const struct value *given, struct value *out);

/* Returns what a column or variable of the type `to` gets for a value of a select list. As in
 * MySQL, a BIT value becomes decimal digits in every string type but TEXT and BLOB. */
struct value dml_selected_form(const struct value *value, const struct column_type *to);

/* Reports ER_DUP_ENTRY (1062) for a key whose values are already printed. */
MUST_USE enum status dml_duplicate_key_error(struct diagnostics *diagnostics, struct slice key,
                                             struct slice table, struct slice index);

/* Returns whether a generated column or a CHECK constraint may depend on the time zone. */
bool dml_reads_zone(const struct table_definition *table, struct arena *arena);

#endif
