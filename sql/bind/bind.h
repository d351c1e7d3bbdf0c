/* sql/bind/bind.h: from the parser's tree to the bound statement: names, types, collations.
 */
#ifndef SQL_BIND_BIND_H
#define SQL_BIND_BIND_H

#include "sql/bind/bound.h"

/* WITH CHECK OPTION; as stored. */
enum bind_view_check { VIEW_CHECK_NONE, VIEW_CHECK_LOCAL, VIEW_CHECK_CASCADED };

struct bind_view {
    struct slice text;              /* of its query */
    struct ast_identifiers columns; /* their names; none: the query's */
    struct slice database;          /* of names without one */
    struct slice user, host;        /* the definer; empty: SQL SECURITY INVOKER */
    enum bind_view_check check;
    uint16_t collation;   /* its literals'; 0: the connection's */
    uint8_t is_temptable; /* ALGORITHM = TEMPTABLE */
};

/* A stored function. */
struct bind_routine {
    struct slice name; /* that it is called by: struct routine_call */
    struct column_type returns;
    uint32_t parameter_count;
    uint8_t is_deterministic, may_use_tables;
};

/* Where names are looked up; sql/session implements it over the dictionary, tests over a list. */
struct bind_catalog {
    /* These two are called for each table and stored function that the statement itself names,
     * before the name is looked up. A refusal leaves its error in the diagnostics. They are NULL
     * if the caller has no privileges to check. `privileges` is a set of enum bound_privilege. */
    enum status (*authorize_table)(const struct bind_catalog *catalog, const struct ast_name *name,
                                   uint32_t privileges);
    enum status (*authorize_function)(const struct bind_catalog *catalog,
                                      const struct ast_name *name);
    /* One of the two is set on OK. NOT_FOUND. */
    enum status (*find_table)(const struct bind_catalog *catalog, struct slice schema,
                              struct slice name, const struct table **base_out,
                              const struct virtual_table **virtual_out);
    /* The same for a name that carries a table id. May be NULL if no name does. */
    enum status (*find_by_id)(const struct bind_catalog *catalog, const struct ast_name *name,
                              const struct table **base_out,
                              const struct virtual_table **virtual_out);
    /* A table of the session alone, which hides others of its name, or NULL. May be NULL. */
    const struct table *(*find_temporary)(const struct bind_catalog *catalog, struct slice schema,
                                          struct slice name);
    /* A view's query, or NOT_FOUND. */
    enum status (*find_view)(const struct bind_catalog *catalog, struct slice schema,
                             struct slice name, struct bind_view *view_out);
    bool (*has_schema)(const struct bind_catalog *catalog, struct slice schema);
    /* @@x: its value now and its type (a statement constant, so the plan is not to be cached).
     * NOT_FOUND: 1193; or another status with an error in the diagnostics. */
    enum status (*system_variable)(const struct bind_catalog *catalog, enum ast_scope scope,
                                   struct slice name, struct value *value_out,
                                   struct column_type *type_out);
    /* NOT_FOUND. May be NULL. */
    enum status (*find_function)(const struct bind_catalog *catalog, const struct ast_name *name,
                                 struct arena *arena, struct bind_routine *out);
    /* Of which type @x is now; NOT_FOUND: it is not set. May be NULL. */
    enum status (*user_variable)(const struct bind_catalog *catalog, struct slice name,
                                 struct column_type *type_out);
};

struct bind_input {
    struct arena *arena; /* of the bound statement */
    const struct bind_catalog *catalog;
    struct diagnostics *diagnostics;
    struct slice database; /* default; may be empty */
    uint32_t sql_mode;     /* enum sql_mode of sql/common/sql_mode.h */
    uint64_t inserted_id;  /* that `id IS NULL` asks for (sql_auto_is_null); 0: none */
    uint16_t connection_collation;
    uint8_t client_charset;      /* of the bytes in _x'..'; BINARY: as they stand there */
    int8_t quotient_places_more; /* than DECIMAL_DIV_INCREMENT: div_precision_increment */
    /* Types of lifted literals and ? as this execution has them: part of the plan cache's key. */
    const struct value *parameters;          /* NULL while preparing: types are guessed from use */
    uint32_t literal_count, parameter_count; /* lifted literals come first */
    /* Of the parameters, when they are variables with types of their own; COLUMN_NULL: as its
     * value. NULL: ? */
    const struct column_type *parameter_types;
    /* Of the caller's fiber, which gives way now and then; NULL: bound in one go. Meanwhile all
     * stays that the binder looks at: the dictionary's version is held by the statement, the tree
     * and the arena are the caller's, and no cache knows of the plan yet. */
    struct waiter *waiter;
};

/* SELECT and kin, INSERT, REPLACE, UPDATE, DELETE, VALUES, TABLE, DO. Errors are in the
 * diagnostics. */
MUST_USE enum status bind_statement(const struct bind_input *input,
                                    const struct ast_statement *statement,
                                    struct bound_statement **bound_out);
/* What becomes of a view in a statement: its rows are kept, or its tables are read and perhaps
 * changed (bind/view.c). */
enum bind_view_use { VIEW_IS_KEPT, VIEW_IS_MERGED, VIEW_IS_UPDATABLE };
/* For CREATE VIEW: also its text as it is to be kept, with names for its stars. */
MUST_USE enum status bind_view_made(const struct bind_input *input, const struct bind_view *view,
                                    struct slice *text_out, enum bind_view_use *use_out);
/* An expression alone (SET @x = .., DEFAULT (..), LIMIT ?, KILL expr); no tables in scope. Who
 * evaluates it gives its RAND(n) so many states. */
MUST_USE enum status bind_expression(const struct bind_input *input, const struct ast_expr *ast,
                                     struct expr **expr_out, uint32_t *rand_state_count_out);
/* A CHECK or generated column, kept as text, of a table that need not be there yet: as INSERT will
 * bind it. A column is read from the slot that has its place. */
MUST_USE enum status bind_row_expression(const struct bind_input *input,
                                         const struct table_definition *definition,
                                         struct slice text, struct expr **expr_out);
/* The elements' type of CAST(.. AS type ARRAY); 1235 for one that no index takes. */
MUST_USE enum status bind_array_type(const struct ast_type *ast, struct arena *arena,
                                     struct diagnostics *diagnostics, struct column_type *type_out);
/* 1235 for such a cast that is no key part. */
MUST_USE enum status bind_refuse_array(struct diagnostics *diagnostics);
/* The value of a literal: digits or the string's bytes in `text`, borrowed. For lifted ones: what
 * the parameter is. */
struct value bind_literal_value(enum ast_literal_kind kind, uint64_t integer, struct slice text,
                                uint16_t collation, struct arena *arena);
/* A column type as CREATE TABLE or CAST writes it. */
MUST_USE enum status bind_type(const struct ast_type *ast, uint16_t default_collation,
                               struct arena *arena, struct diagnostics *diagnostics,
                               struct column_type *type_out);

/* The same with the column's name in errors. */
MUST_USE enum status bind_column_type(const struct ast_column *column, uint16_t default_collation,
                                      struct arena *arena, struct diagnostics *diagnostics,
                                      struct column_type *type_out);

#endif
