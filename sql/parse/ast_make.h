/* sql/parse/ast_make.h: constructors for the syntax trees of statements that the server runs
 * itself.
 *
 * For example, SET x = (SELECT ...) runs as a SELECT that is built around the client's expression.
 */
#ifndef SQL_PARSE_AST_MAKE_H
#define SQL_PARSE_AST_MAKE_H

#include "base/arena.h"
#include "sql/parse/ast.h"

/* Returns a reference to a column without a table qualifier. */
struct ast_expr *ast_make_column(struct arena *arena, struct slice name);
/* Appends an expression to a list. The list must have spare capacity. */
void ast_make_push(struct ast_exprs *list, struct ast_expr *expr);
/* Returns the query SELECT items FROM from WHERE where. An empty `items` means *, and `from` and
 * `where` may be NULL. */
struct ast_query *ast_make_select(struct arena *arena, const struct ast_exprs *items,
                                  const struct ast_name *from, struct ast_expr *where);
/* Wraps a query in a statement node. */
struct ast_statement *ast_make_query(struct arena *arena, struct ast_query *query);
/* Returns the statement INSERT INTO table (columns) query. The caller may then set is_replace or
 * is_ignore. */
struct ast_statement *ast_make_insert(struct arena *arena, const struct ast_name *table,
                                      const struct ast_exprs *columns, struct ast_query *query);
/* Returns the statement DELETE FROM table. */
struct ast_statement *ast_make_delete(struct arena *arena, const struct ast_name *table);

#endif
