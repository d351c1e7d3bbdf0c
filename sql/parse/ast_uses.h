/* sql/parse/ast_uses.h: lists the tables and routines that a stored program or a view names.
 *
 * Names are not resolved, because a program may name a table that exists only when it runs. So the
 * list also has built-in functions and common table expressions, and it may repeat a name.
 */
#ifndef SQL_PARSE_AST_USES_H
#define SQL_PARSE_AST_USES_H

#include "base/wait.h"
#include "sql/parse/ast.h"

enum ast_use_kind { AST_USE_TABLE, AST_USE_FUNCTION, AST_USE_PROCEDURE };
enum ast_change {
    AST_INSERTS = 1 << AST_ON_INSERT,
    AST_UPDATES = 1 << AST_ON_UPDATE,
    AST_DELETES = 1 << AST_ON_DELETE,
    AST_LOCKS_FOR_UPDATE = AST_DELETES << 1,
};

struct ast_object_use {
    enum ast_use_kind kind;
    struct slice schema, name;
    uint32_t changes; /* Bits of enum ast_change. A table without any is only read. */
};

struct ast_uses {
    struct arena *arena;
    struct waiter *waiter; /* The walk yields on it. */
    struct ast_object_use *items;
    uint32_t count, capacity;
};

void ast_uses_of_routine(struct ast_uses *uses, const struct ast_routine *routine);
/* `changes` applies to the tables in the query's own FROM clause, as a write to a view does. */
void ast_uses_of_query(struct ast_uses *uses, const struct ast_query *query, uint32_t changes);

#endif
