/* sql/parse/ast_query.h: syntax tree nodes for queries, INSERT, UPDATE, DELETE and LOAD DATA.
 *
 * ast.h states the conventions that all nodes follow.
 */
#ifndef SQL_PARSE_AST_QUERY_H
#define SQL_PARSE_AST_QUERY_H

#include "sql/parse/ast_expr.h"

/* ---- Queries ---- */

enum ast_hint_action { AST_HINT_USE, AST_HINT_FORCE, AST_HINT_IGNORE };
enum ast_hint_scope { AST_HINT_FOR_ALL, AST_HINT_FOR_JOIN, AST_HINT_FOR_ORDER, AST_HINT_FOR_GROUP };

struct ast_index_hint {
    enum ast_hint_action action;
    enum ast_hint_scope scope;
    struct ast_identifiers indexes; /* May be empty, as in USE INDEX (). */
};

struct ast_index_hints {
    struct ast_index_hint *items;
    uint32_t count, capacity;
};

enum ast_table_kind { AST_TABLE_NAMED, AST_TABLE_DERIVED, AST_TABLE_JOIN, AST_TABLE_JSON };
enum ast_join_kind {
    AST_JOIN_INNER,
    AST_JOIN_CROSS,
    AST_JOIN_STRAIGHT,
    AST_JOIN_LEFT,
    AST_JOIN_RIGHT
};

enum ast_json_column_kind {
    AST_JSON_ORDINALITY,
    AST_JSON_PATH,
    AST_JSON_EXISTS_PATH,
    AST_JSON_NESTED
};

struct ast_json_column;
struct ast_json_columns {
    struct ast_json_column **items;
    uint32_t count, capacity;
    uint16_t depth;
};

struct ast_json_column {
    enum ast_json_column_kind kind;
    struct slice name, path;
    struct ast_type *type;
    struct ast_json_value on;
    struct ast_json_columns nested;
};

/* One item of a FROM clause: a named table, a derived table, a join or a JSON_TABLE. */
struct ast_table_ref {
    enum ast_table_kind kind;
    uint16_t depth;
    struct slice source;
    struct slice alias;
    /* With PARSE_FOLD_NAMES, the alias or else the table's name as it was written. */
    struct slice label;
    /* The column names of a derived table, as in AS t (a, b). */
    struct ast_identifiers alias_columns;
    /* These fields belong to AST_TABLE_NAMED. */
    struct ast_name name;
    struct ast_identifiers partitions; /* The list in PARTITION (p0, p1). */
    struct ast_index_hints hints;
    struct ast_expr *as_of; /* The moment of AS OF TIMESTAMP, or NULL. */
    /* These fields belong to AST_TABLE_DERIVED. */
    struct ast_query *query;
    bool is_lateral;
    /* These fields belong to AST_TABLE_JOIN. A comma-separated list of tables is an ast_table_refs
     * instead. */
    enum ast_join_kind join;
    bool is_natural;
    bool is_parenthesised;
    struct ast_table_ref *left, *right;
    struct ast_expr *on;
    struct ast_identifiers using_columns;
    /* These fields belong to AST_TABLE_JSON: JSON_TABLE(json, json_path COLUMNS (json_columns)). */
    struct ast_expr *json;
    struct slice json_path;
    struct ast_json_columns json_columns;
};

/* A comma-separated list of tables. The comma is a cross join with lower precedence than JOIN. */
struct ast_table_refs {
    struct ast_table_ref **items;
    uint32_t count, capacity;
    uint16_t depth;
};

struct ast_select_item {
    struct ast_expr *expr;      /* NULL if the item is * or table.*. */
    struct slice schema, table; /* The qualifiers of an item such as table.*. */
    struct slice alias;
    bool has_alias;
    /* The SQL text of the expression, which names the column if there is no alias. */
    struct slice source;
};

struct ast_select_items {
    struct ast_select_item *items;
    uint32_t count, capacity;
    uint16_t depth;
};

enum ast_select_option {
    AST_SELECT_DISTINCT = 1 << 0,
    AST_SELECT_ALL = 1 << 1,
    AST_SELECT_HIGH_PRIORITY = 1 << 2,
    AST_SELECT_STRAIGHT_JOIN = 1 << 3,
    AST_SELECT_SMALL_RESULT = 1 << 4,
    AST_SELECT_BIG_RESULT = 1 << 5,
    AST_SELECT_BUFFER_RESULT = 1 << 6,
    AST_SELECT_NO_CACHE = 1 << 7,
    AST_SELECT_CALC_FOUND_ROWS = 1 << 8,
};

/* One SELECT block. Its ORDER BY and LIMIT are in the enclosing ast_query. */
struct ast_select {
    struct slice source;
    uint32_t options;   /* Bits of enum ast_select_option. */
    struct slice hints; /* The content of the optimizer hint comment, or empty. */
    struct ast_select_items items;
    struct ast_table_refs from; /* Empty if there is no FROM clause, or if it names DUAL. */
    struct ast_expr *where;
    struct ast_orders group_by; /* The GROUP BY list, in which `descending` is never set. */
    bool has_rollup;
    struct ast_expr *having;
    struct ast_windows windows;
    struct ast_into *into; /* An INTO clause before FROM. The enclosing query points to it too. */
};

struct ast_rows {
    /* One list of values per row. The keyword DEFAULT is an AST_EXPR_DEFAULT node. */
    struct ast_exprs *items;
    uint32_t count, capacity;
    uint16_t depth;
};

/* Long INSERT statements store their plain literals in a packed form of 16 bytes each, without
 * expression nodes (sql/parse/packed_rows.h). */
#define AST_PACKED_DEFAULT 255 /* The `kind` of the keyword DEFAULT. */
struct ast_packed_literal {
    /* An enum ast_literal_kind other than the temporal ones, or AST_PACKED_DEFAULT. */
    uint8_t kind;
    uint8_t is_negative; /* The number has a minus sign, which is the byte just before `text`. */
    uint32_t size;
    const uint8_t *text; /* The same bytes that a literal node would have in its `text`. */
};

/* Consecutive rows of a VALUES list that consist only of literals and are equally long. */
struct ast_packed_run {
    struct ast_packed_literal *literals; /* The literals in row-major order. */
    uint32_t first_row; /* The position of the first row among all rows of the VALUES list. */
    uint32_t row_count, literal_count; /* `literal_count` is the number of literals per row. */
    struct slice source;               /* The SQL text of the rows. */
};

struct ast_packed_runs {
    struct ast_packed_run *items;
    uint32_t count, capacity;
};

enum ast_body_kind {
    AST_BODY_SELECT,
    AST_BODY_VALUES,
    AST_BODY_TABLE,
    AST_BODY_QUERY,
    AST_BODY_SET
};
enum ast_set_operator { AST_SET_FIRST, AST_SET_UNION, AST_SET_EXCEPT, AST_SET_INTERSECT };

struct ast_body;

/* One operand of UNION, EXCEPT or INTERSECT. */
struct ast_set_arm {
    /* The operator that combines this operand with the preceding ones, or AST_SET_FIRST for the
     * first operand. */
    enum ast_set_operator op;
    bool is_all; /* The operator has ALL, so duplicates are kept. */
    struct ast_body *body;
};

/* The body of a query, which is everything except WITH, ORDER BY, LIMIT and the locking clauses. */
struct ast_body {
    enum ast_body_kind kind;
    uint16_t depth;
    struct slice source;
    union {
        struct ast_select *select;
        struct ast_rows *rows;   /* The form VALUES ROW(...), ROW(...). */
        struct ast_name *table;  /* The form TABLE t. */
        struct ast_query *query; /* A query in parentheses. */
        struct {
            /* The operands, combined from left to right. INTERSECT has higher precedence, so it
             * forms a nested body. */
            struct ast_set_arm *arms;
            uint32_t arm_count;
        } set;
    };
};

struct ast_limit {
    struct ast_expr *count;  /* A literal or a parameter, or NULL if there is no LIMIT. */
    struct ast_expr *offset; /* NULL if there is no offset. */
};

enum ast_lock_strength { AST_LOCK_UPDATE, AST_LOCK_SHARE };
enum ast_lock_wait { AST_LOCK_WAIT, AST_LOCK_NOWAIT, AST_LOCK_SKIP_LOCKED };

struct ast_lock {
    enum ast_lock_strength strength;
    enum ast_lock_wait wait;
    struct ast_names tables; /* The tables in OF t1, t2. An empty list means all tables. */
    bool is_old_form;        /* The clause was written as LOCK IN SHARE MODE. */
};

struct ast_locks {
    struct ast_lock *items;
    uint32_t count, capacity;
};

/* The FIELDS and LINES clauses of LOAD DATA and INTO OUTFILE. Each has_ flag says whether the
 * statement specified that option. */
struct ast_file_format {
    struct slice charset;
    bool has_field_end, has_enclosed, is_optionally_enclosed, has_escape, has_line_start,
        has_line_end;
    struct slice field_end, enclosed, escape, line_start, line_end;
};

enum ast_into_kind { AST_INTO_OUTFILE, AST_INTO_DUMPFILE, AST_INTO_VARIABLES };

struct ast_into {
    enum ast_into_kind kind;
    struct slice path;
    struct ast_file_format format;
    /* USER_VARIABLE nodes, or COLUMN nodes for the local variables of a stored program. */
    struct ast_exprs variables;
};

struct ast_cte {
    struct slice name;
    struct ast_identifiers columns;
    struct ast_query *query;
};

struct ast_with {
    struct slice source;
    bool is_recursive;
    struct ast_cte *items;
    uint32_t count, capacity;
    uint16_t depth;
};

struct ast_query {
    uint16_t depth;
    struct slice source;   /* The SQL text without enclosing parentheses. */
    const uint8_t *parens; /* The enclosing '(' in the SQL text, or NULL if there is none. */
    struct ast_with *with;
    struct ast_body *body;
    struct ast_orders order;
    struct ast_limit limit;
    struct ast_locks locks;
    struct ast_into *into;
};

/* ---- INSERT, UPDATE, DELETE and LOAD DATA ---- */

enum ast_priority {
    AST_PRIORITY_NORMAL,
    AST_PRIORITY_LOW,
    AST_PRIORITY_HIGH,
    AST_PRIORITY_DELAYED
};

struct ast_assignment {
    struct ast_expr *target; /* A COLUMN node. In LOAD DATA it may also be a USER_VARIABLE node. */
    struct ast_expr *value;  /* The new value, which may be an AST_EXPR_DEFAULT node. */
};

struct ast_assignments {
    struct ast_assignment *items;
    uint32_t count, capacity;
};

/* An INSERT or REPLACE statement. */
struct ast_insert {
    bool is_replace, is_ignore;
    bool is_load; /* The query reads the file of LOAD DATA. No SQL text sets this. */
    /* The query supplies the values of the generated columns in the list. No SQL text sets this. */
    bool copies_generated;
    enum ast_priority priority;
    struct slice hints;
    struct ast_name table;
    struct ast_identifiers partitions;
    bool has_columns; /* The statement has a column list, which may be empty. */
    /* COLUMN nodes from the column list, or from the targets of INSERT ... SET. */
    struct ast_exprs columns;
    /* The rows that were parsed as expressions, in order. INSERT ... SET has one such row. */
    struct ast_rows rows;
    /* The rows that consist only of literals. Each run records its position in the VALUES list. */
    struct ast_packed_runs packed;
    /* The source query of INSERT ... SELECT or INSERT ... TABLE, or NULL. */
    struct ast_query *query;
    struct slice row_alias; /* The alias in VALUES (...) AS row_alias (column_aliases). */
    struct ast_identifiers column_aliases;
    struct ast_assignments on_duplicate;
};

/* An UPDATE statement. It is a multi-table UPDATE if `tables` has several tables or a join. */
struct ast_update {
    bool is_ignore;
    enum ast_priority priority;
    struct slice hints;
    struct ast_with *with;
    struct ast_table_refs tables;
    struct ast_assignments set;
    struct ast_expr *where;
    struct ast_orders order;
    struct ast_limit limit;
};

struct ast_delete {
    bool is_ignore, is_quick, is_multi;
    enum ast_priority priority;
    struct slice hints;
    struct ast_with *with;
    /* In a multi-table DELETE, the tables or aliases from which rows are deleted. */
    struct ast_names targets;
    struct ast_table_refs tables; /* In a single-table DELETE, this is one AST_TABLE_NAMED. */
    struct ast_expr *where;
    struct ast_orders order;
    struct ast_limit limit;
};

enum ast_load_duplicate { AST_LOAD_FAIL, AST_LOAD_IGNORE, AST_LOAD_REPLACE };

struct ast_load {
    bool is_xml, is_local;
    enum ast_priority priority; /* LOW for LOW_PRIORITY, and HIGH for CONCURRENT. */
    enum ast_load_duplicate duplicate;
    struct slice path;
    struct ast_name table;
    struct ast_identifiers partitions;
    struct ast_file_format format;
    struct slice row_tag; /* The tag in ROWS IDENTIFIED BY, for LOAD XML. */
    uint64_t ignore_lines;
    struct ast_exprs targets; /* COLUMN or USER_VARIABLE nodes. An empty list means all columns. */
    struct ast_assignments set;
};

/* Returns the name of a result column by MySQL's rules. That is the alias if there is one, the name
 * of a plain column, the value of a string literal, or else the expression's SQL text. The result
 * lives as long as the tree. */
struct slice ast_select_item_name(const struct ast_select_item *item);

#endif
