/* bind.h: the binder, which resolves the names, types and collations of a parsed statement. */
#ifndef SQL_BIND_BIND_H
#define SQL_BIND_BIND_H

#include "sql/bind/bound.h"
#include "sql/bind/placeholder.h"
#include "sql/parse/ast_expr.h"

struct ast_column;
struct ast_statement;
struct bind_input;

/* A view's WITH CHECK OPTION. These values are stored in the dictionary. */
enum bind_view_check { VIEW_CHECK_NONE, VIEW_CHECK_LOCAL, VIEW_CHECK_CASCADED };

struct bind_view {
    struct slice text;              /* the SQL text of the view's query */
    struct ast_identifiers columns; /* the view's column names, or empty to use the query's */
    struct slice database;          /* the default database for unqualified names in the text */
    struct slice user, host;        /* the definer, or empty for SQL SECURITY INVOKER */
    enum bind_view_check check;
    uint16_t collation;      /* the collation of its literals, or 0 for the connection's */
    uint8_t is_temptable;    /* ALGORITHM = TEMPTABLE */
    uint8_t is_merge_forced; /* ALGORITHM = MERGE */
};

/* A stored function. */
struct bind_routine {
    struct slice name; /* the name that evaluation passes in struct routine_call */
    struct column_type returns;
    const struct column_type *parameter_types; /* These live only until binding ends. */
    uint32_t parameter_count;
    uint8_t is_deterministic, may_use_tables;
};

/* The interface through which the binder looks up names. The server implements it over the
 * dictionary, and unit tests over a list. */
struct bind_catalog {
    /* authorize_table and authorize_function check the privileges on each table and stored function
     * that the statement itself names, before the name is looked up. A refusal leaves its error in
     * the diagnostics. They are NULL if the caller has no privileges to check. `privileges` is a
     * set of enum bound_privilege. */
    enum status (*authorize_table)(const struct bind_catalog *catalog, const struct ast_name *name,
                                   uint32_t privileges);
    enum status (*authorize_function)(const struct bind_catalog *catalog,
                                      const struct ast_name *name);
    /* Looks up a table, and sets either *base_out or *virtual_out. Returns STATUS_NOT_FOUND if
     * there is none. */
    enum status (*find_table)(const struct bind_catalog *catalog, struct slice schema,
                              struct slice name, const struct table **base_out,
                              const struct virtual_table **virtual_out);
    /* Looks up a table by name->table_id instead of by its name, and otherwise works like
     * find_table. This callback may be NULL if no name in the statement carries a table id. */
    enum status (*find_by_id)(const struct bind_catalog *catalog, const struct ast_name *name,
                              const struct table **base_out,
                              const struct virtual_table **virtual_out);
    /* Returns the session's temporary table with this name, or NULL. A temporary table hides a base
     * table or view of the same name. This callback may be NULL. */
    const struct table *(*find_temporary)(const struct bind_catalog *catalog, struct slice schema,
                                          struct slice name);
    /* Looks up a view's definition. Returns STATUS_NOT_FOUND if there is none. */
    enum status (*find_view)(const struct bind_catalog *catalog, struct slice schema,
                             struct slice name, struct bind_view *view_out);
    bool (*has_schema)(const struct bind_catalog *catalog, struct slice schema);
    /* Returns the current value and the type of @@name. The value is bound as a constant, so the
     * plan must not be cached. The binder reports STATUS_NOT_FOUND as ER_UNKNOWN_SYSTEM_VARIABLE
     * (1193). Any other failure must leave its error in the diagnostics. */
    enum status (*system_variable)(const struct bind_catalog *catalog, enum ast_scope scope,
                                   struct slice name, struct value *value_out,
                                   struct column_type *type_out);
    /* Looks up a stored function, or returns STATUS_NOT_FOUND. This callback may be NULL. */
    enum status (*find_function)(const struct bind_catalog *catalog, const struct ast_name *name,
                                 struct arena *arena, struct bind_routine *out);
    /* Returns the current type of @name, or STATUS_NOT_FOUND if it is not set. This callback may be
     * NULL. */
    enum status (*user_variable)(const struct bind_catalog *catalog, struct slice name,
                                 struct column_type *type_out);
    /* Returns the catalog of a past moment, or leaves an error in the diagnostics. It is NULL where
     * AS OF TIMESTAMP is not allowed. */
    enum status (*find_past)(const struct bind_input *input, const struct ast_expr *moment,
                             const struct bind_catalog **catalog_out);
};

/* No declared column has this name, because it ends with a space. */
#define BIND_ROW_ID_NAME SLICE_LITERAL("row id ")

struct bind_input {
    struct arena *arena; /* receives the bound statement */
    const struct bind_catalog *catalog;
    struct diagnostics *diagnostics;
    struct slice database; /* the default database, which may be empty */
    uint32_t sql_mode;     /* enum sql_mode of sql/common/sql_mode.h */
    uint64_t inserted_id;  /* the id that `id IS NULL` finds under sql_auto_is_null, or 0 */
    uint16_t connection_collation;
    uint8_t format_level; /* the cluster's level, or table_rules_level for a table's own text */
    int8_t quotient_places_more; /* div_precision_increment minus DECIMAL_DIV_INCREMENT */
    uint8_t is_expression;       /* The query computes a value for SET or for a stored program. */
    bool defines_view;           /* The statement is the query of a view that is being created. */
    bool folds_names;            /* The cluster has lower_case_table_names = 1. */
    bool shows_row_id;           /* BIND_ROW_ID_NAME names the hidden primary key of a table. */
    /* The values of the parameters in this execution: ? placeholders, and literals that the plan
     * cache replaced by parameters. Their types are part of the plan cache's key. */
    const struct value *parameters; /* NULL during PREPARE */
    /* Literals that became parameters precede the ? placeholders. */
    uint32_t literal_count, parameter_count;
    /* The types of the placeholders, as a stored program declares its variables or as
     * placeholders_convert returns them. If this is NULL, or a type is COLUMN_NULL, the value
     * decides the type. */
    const struct column_type *parameter_types;
    /* During PREPARE, this array receives the derived types of the placeholders. The caller zeroes
     * it. It is NULL at all other times. */
    struct placeholder *placeholders;
    /* The caller's fiber, which yields during long binding, or NULL to bind without yielding. Other
     * fibers cannot change the binder's data meanwhile: the statement keeps its version of the data
     * dictionary alive, the caller owns the syntax tree and the arena, and the plan is not in a
     * cache yet. */
    struct waiter *waiter;
};

/* Binds a SELECT, VALUES, TABLE, DO, INSERT, REPLACE, UPDATE or DELETE. An error is left in the
 * diagnostics. *bound_out is set even then, and lists the privileges needed so far. */
MUST_USE enum status bind_statement(const struct bind_input *input,
                                    const struct ast_statement *statement,
                                    struct bound_statement **bound_out);
/* How a view can be used: only materialized, merged into a query, or also written through
 * (sql/bind/view.c). */
enum bind_view_use { VIEW_IS_KEPT, VIEW_IS_MERGED, VIEW_IS_UPDATABLE };
/* Binds the definition of a new view in the database input->database. Returns the text to store,
 * with qualified names (sql/bind/qualify.c), and how the view can be used. */
MUST_USE enum status bind_new_view(const struct bind_input *input, const struct bind_view *view,
                                   struct slice *text_out, enum bind_view_use *use_out);
/* Binds a standalone expression without tables or subqueries, as in SET @x = .. or KILL expr. The
 * caller must provide *rand_state_count_out states for RAND(n) when it evaluates the result. */
MUST_USE enum status bind_expression(const struct bind_input *input, const struct ast_expr *ast,
                                     struct expr **expr_out, uint32_t *rand_state_count_out);
/* Binds the stored text of a CHECK constraint or generated column as INSERT would. The table need
 * not exist yet. The bound expression reads column c from index c of the array of values (the
 * slots) that it is evaluated with. */
MUST_USE enum status bind_row_expression(const struct bind_input *input,
                                         const struct table_definition *definition,
                                         struct slice text, struct expr **expr_out);
/* The stored expressions that a new row of a table needs. Default expressions read column c from
 * the slot defaults_slot + c, which is UINT32_MAX if they read no column. */
struct bound_row {
    struct expr **defaults; /* for each column; NULL if it has no default expression */
    uint32_t defaults_slot, slot_count;
    struct bound_generated generated;
    struct bound_checks checks;
};
/* Binds the table's default expressions, generated columns and CHECK constraints as INSERT would.
 * input->catalog is not used. `changed` is NULL, or marks the columns that an update sets. The
 * generated columns that depend on those are then marked too. */
MUST_USE enum status bind_row_of_table(const struct bind_input *input, const struct table *base,
                                       uint8_t *changed, struct bound_row *row_out);
/* Removes a column from those that a write computes, because the writer supplies its value. */
void bind_generated_omit(struct bound_generated *generated, uint32_t column);
/* Resolves the element type of CAST(.. AS type ARRAY). Raises ER_NOT_SUPPORTED_YET (1235) for a
 * type that a multi-valued index cannot hold. */
MUST_USE enum status bind_array_type(const struct ast_type *ast, struct arena *arena,
                                     struct diagnostics *diagnostics, struct column_type *type_out);
/* Raises ER_NOT_SUPPORTED_YET (1235) for a cast to an array outside an index definition. */
MUST_USE enum status bind_refuse_array(struct diagnostics *diagnostics);
/* Returns the value of a literal. `text` holds its digits or its bytes, and the result may borrow
 * from it. This function also makes the values of the literals that the plan cache replaces by
 * parameters. */
struct value bind_literal_value(enum ast_literal_kind kind, uint64_t integer, struct slice text,
                                uint16_t collation, struct arena *arena);
/* Returns the type, with its NOT NULL flag, that CREATE TABLE .. SELECT gives to a select item. */
struct column_type bind_table_type(const struct bound_item *item);
/* Resolves a column type as it is written in CREATE TABLE, and checks its limits. */
MUST_USE enum status bind_type(const struct ast_type *ast, uint16_t default_collation,
                               struct arena *arena, struct diagnostics *diagnostics,
                               struct column_type *type_out);

struct bind_column_rules {
    uint16_t default_collation;
    bool is_strict; /* Otherwise an ENUM or a SET may have equal members. */
};

/* Works like bind_type, and names the column in error messages. */
MUST_USE enum status bind_column_type(const struct ast_column *column,
                                      struct bind_column_rules rules, struct arena *arena,
                                      struct diagnostics *diagnostics,
                                      struct column_type *type_out);

#endif
