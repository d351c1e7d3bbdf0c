/* sql/parse/ast_print.h: prints a syntax tree as SQL text.
 *
 * The printed text is stored for views, defaults, CHECK constraints and generated columns, and is
 * also used by EXPLAIN and by tests. Parsing it gives an equal tree in every sql_mode except
 * ANSI_QUOTES and NO_BACKSLASH_ESCAPES. For that reason, the || of PIPES_AS_CONCAT is printed as a
 * call of CONCAT. As in MySQL's SHOW CREATE, identifiers are in backticks, keywords are in lower
 * case, and every operator is parenthesized.
 */
#ifndef SQL_PARSE_AST_PRINT_H
#define SQL_PARSE_AST_PRINT_H

#include "sql/parse/ast.h"

void ast_print_expr(struct buffer *out, const struct ast_expr *expr);
void ast_print_query(struct buffer *out, const struct ast_query *query);
/* Prints a data type as it appears in a column definition, including its character set and
 * collation. */
void ast_print_type(struct buffer *out, const struct ast_type *type);
/* Prints a statement. Queries, INSERT, REPLACE, UPDATE and DELETE are printed from the tree. Any
 * other statement is printed as its original SQL text. */
void ast_print_statement(struct buffer *out, const struct ast_statement *statement);
/* Prints a string literal, escaping quotes, backslashes and NUL bytes. */
void ast_print_string(struct buffer *out, struct slice text);

/* Prints an ORDER BY or GROUP BY list after the keywords in `word`. An empty list prints nothing.
 */
void ast_print_orders(struct buffer *out, const struct ast_orders *orders, const char *word);
/* Prints a window specification in parentheses, without its name. */
void ast_print_window(struct buffer *out, const struct ast_window *window);
/* Prints the ON EMPTY and ON ERROR clauses of JSON_VALUE or of a JSON_TABLE column. */
void ast_print_json_on(struct buffer *out, const struct ast_json_value *json);

#endif
