/* sql/bind/private.h: what the bind_*.c files share: the binder, scopes of names, and who binds
 * what.
 *
 * A scope is the tables that the names of one query block, INSERT or UPDATE may mean. Scopes are
 * linked twice: `outer` is where a name is looked for next, `parent` is the block around; they
 * differ for derived tables, which do not see their neighbours.
 *   (SQL-BIND-1) A column gets its slot when the first expression names it.
 *   (SQL-BIND-2) A name found in another block's scope is an outer reference: every subquery
 *       between the two lists its slot.
 */
#ifndef SQL_BIND_PRIVATE_H
#define SQL_BIND_PRIVATE_H

#include "sql/bind/bind.h"
#include "sql/common/sql_mode.h"
#include "sql/common/stack.h"
#include "sql/expr/coerce.h"
#include "sql/expr/node.h"
#include "sql/parse/parse.h"

#define BIND_NODE_EFFORT (WAIT_TURN_BYTES / 2048) /* of binding one node (base/effort.h) */

/* Where in the statement; for texts of errors and for what is allowed. */
enum clause {
    CLAUSE_FIELDS,
    CLAUSE_WHERE,
    CLAUSE_ON,
    CLAUSE_GROUP,
    CLAUSE_HAVING,
    CLAUSE_ORDER,
    CLAUSE_VALUES,
    CLAUSE_PARTITION, /* of a window; and its ORDER BY: */
    CLAUSE_WINDOW_ORDER,
};

/* A column of the result of NATURAL or USING: one name for both sides. */
struct merged_column {
    struct slice name;
    struct bound_table *left,
        *right; /* left is the one that it reads; of an outer join the outer side */
    uint32_t left_column, right_column;
};

/* What becomes of the views in FROM (bind/view.c). */
enum scope_views { VIEWS_ARE_KEPT, VIEWS_ARE_MERGED, VIEWS_ARE_INSIDE_OUTER_JOIN };

struct scope {
    struct scope *outer, *parent;
    struct bound_select *select;     /* NULL: no block (INSERT's values, a lone expression) */
    struct bound_subquery *subquery; /* whose query the block belongs to, or NULL */
    struct bound_query *query;
    struct bound_table **tables;
    uint32_t table_count;
    struct merged_column *merged;
    uint32_t merged_count;
    enum clause clause;
    /* outer slots of `query` and `subquery` before an aggregate's args (bind/call.c) */
    uint32_t query_outer_mark, subquery_outer_mark;
    uint32_t aggregate_depth;     /* inside the args of an aggregate */
    uint8_t allows_aggregates;    /* the clause does */
    uint8_t is_grouping_known;    /* the block's items are bound: names may mean them */
    const struct ast_select *ast; /* of `select`, once its items are being bound */
    const struct expr **chained;  /* results of subqueries that others read by an alias */
    uint32_t chained_count;
    uint32_t alias_read_count; /* how often this block has named an alias of a block around it */
    const struct ast_windows *window_asts; /* WINDOW w AS (..), and the same bound: */
    struct bound_window **named_windows;
    struct dependence *dependence; /* on its group keys, once it was asked for (bind/group.c) */
    /* Indexes on the lists of `select`, for finding a name or an expression that is there. */
    struct hash_index item_names, item_exprs, group_keys, aggregates, window_calls, window_items;
    uint32_t written_window_count; /* named ones and those after OVER */
    const char *window_name;       /* whose specification is being bound; or NULL */
    uint32_t window_depth;         /* inside the args of a window function */
    struct bound_insert *insert;   /* VALUES(c), row alias */
    const struct ast_insert *insert_ast;
    struct bound_table *hidden_target; /* INSERT's table: its columns mean the new row's */
    enum scope_views views; /* of a statement that changes rows, or of a view in one: merged */
};

/* A view whose tables stand in the statement (bind/view.c). */
struct merged_view {
    const struct bind_input *input;        /* for names inside of it */
    const struct bound_security *security; /* as whom its tables are read */
    struct scope scope;                    /* its FROM, as it was written */
    const struct bound_select *select;     /* its block: items, tables, conditions */
    const struct ast_expr *where;          /* or NULL */
    const struct bound_table *target;      /* the one of its tables that the statement changes */
    enum bind_view_check check;
    uint8_t is_temptable;
};

/* WITH: names of common tables, innermost first. */
struct cte_scope {
    struct cte_scope *outer;
    struct bound_cte **ctes;
    uint32_t count;
    const struct ast_with *ast;
    struct hash_index names;
};

/* A query block and its hint comment (bind/hint.c). */
struct bind_block {
    struct bound_select *select;
    struct slice hints, name; /* QB_NAME, or select#n */
    const uint8_t *source;    /* where it begins */
    uint32_t number;          /* n, in the order of the text */
};

/* The expression of a generated column that an index has, for the next condition, too
 * (bind/generated.c). */
struct bind_computed {
    const struct bound_table *table;
    uint32_t column;
    const struct ast_expr *ast; /* NULL: it cannot be read */
    const struct expr *expr;    /* over the table's columns, once the statement reads them all */
};

/* What the select lists of a view's text stand for when it is made (BIND-VIEW-5). */
struct view_stars {
    struct ast_query *query;
    struct view_items {
        const struct ast_select *select;
        struct ast_select_item *items;
        uint32_t count;
    } * lists;
    uint32_t count;
};

struct binder {
    const struct bind_input *input;
    struct arena *arena;
    struct diagnostics *diagnostics;
    struct bound_statement *statement;
    struct scope *scope;
    struct cte_scope *ctes;
    uint32_t view_depth;
    const struct bound_security *security; /* of the view that is being bound */
    uint32_t select_depth;                 /* blocks that are being bound */
    uint8_t names_a_target;    /* what is named is written, not read: no SELECT privilege */
    uint8_t target_privileges; /* needed on a table that is named while names_a_target is set */
    uint8_t is_stored_text;    /* of a table: may call internal functions, but no stored ones */
    struct bound_table *named; /* that the last column's name meant: a view's is of its tables */
    uint32_t named_column;
    /* The nodes that the text has, and the nodes of the bound trees, in which aliases, columns of
     * views and repeated operands are written out (bind_admit). */
    uint64_t written_count, expanded_count;
    uint32_t query_depth; /* of the deepest query that the current one contains or reads so far */
    uint32_t view_count, inner_view_count; /* references in the statement itself, and in views */
    struct hash_index accesses, matches;   /* on the lists of `statement` */
    struct bind_block *blocks;
    uint32_t block_count;
    struct bind_computed *computed;
    uint32_t computed_count;
    uint8_t has_hints;        /* of some block */
    struct view_stars *stars; /* NULL: no view is made */
};

/* ---- bind.c ---- */

void binder_open(struct binder *binder, const struct bind_input *input);

/* One more item at the end of an array in the arena that has room for the next power of two;
 * zeroed. */
void *bind_push_bytes(struct arena *arena, void *items, uint32_t *count, size_t each);
#define BIND_PUSH(arena, items, count)                                                             \
    ((__typeof__(*(items)))bind_push_bytes((arena), (items), (count), sizeof **(items)))
uint32_t bind_new_slot(struct binder *binder);
/* Counts `step_count` steps of a search or a walk, and yields when a turn's work is done. The next
 * bind_pause notices a KILL. */
static inline void bind_count(const struct binder *binder, uint64_t step_count) {
    waiter_count(binder->input->waiter, step_count * (BIND_NODE_EFFORT / 16));
}
/* Called for every node. It yields now and then, and fails if the statement was killed or has used
 * up its stack or memory. */
MUST_USE enum status bind_pause(struct binder *binder);
/* Measures a new use of an expression, and refuses one that is too deep or too large to be walked.
 * `expanded_before` is binder->expanded_count from before its arguments were bound. */
MUST_USE enum status bind_admit(struct binder *binder, struct expr *expr, uint64_t expanded_before);
/* Describes an array for base/hash_index.h. The key is at the start of each item, unless the caller
 * sets key_offset. */
struct hashed_list bind_list(const struct binder *binder, const void *items, size_t item_bytes,
                             uint32_t count, uint64_t (*hash)(const void *key));
/* Parses text from the dictionary, and yields meanwhile. */
static inline struct parse_input bind_parse_input(const struct binder *binder, struct slice text) {
    return (struct parse_input){
        .text = text, .mode = PARSE_NO_PARAMETERS, .waiter = binder->input->waiter};
}
struct slice bind_copy(struct binder *binder, struct slice text);
const char *bind_text(struct binder *binder, struct slice text);
const char *bind_clause_name(const struct binder *binder);
void bind_need(struct binder *binder, const struct bound_table *table, uint32_t privileges);
/* For one of its columns, which may do instead of the table. */
void bind_need_column(struct binder *binder, const struct bound_table *table, uint32_t column,
                      uint32_t privileges);
/* Its columns were not named one by one, but meant as a whole: errors are about the table. */
/* Notes SELECT on the table, and on the tables behind it if it is a merged view. */
void bind_need_rows(struct binder *binder, const struct bound_table *named);
/* Notes that the tables in scope were searched in vain for a column that was to be read. */
void bind_need_unknown(struct binder *binder, const struct ast_expr *column);
void bind_need_whole(struct binder *binder, const struct bound_table *table, uint32_t privileges);
/* Places that a quotient has more than what is divided: div_precision_increment. */
uint32_t bind_quotient_places(const struct binder *binder);
struct function_call bind_call_of(struct binder *binder, struct expr *expr);

/* ---- hint.c ---- */

void bind_note_block(struct binder *binder, struct bound_select *select, struct slice hints,
                     const uint8_t *source);
/* When all blocks are bound. */
MUST_USE enum status bind_hint_comments(struct binder *binder);

/* ---- check.c ---- */

/* The scope in which a name is a column of the row in the making: VALUES nodes, whose slots begin
 * at row.new_row_slot. */
struct row_scope {
    struct scope scope;
    struct bound_insert row;
    struct bind_input input; /* BIND-CHECK-1 */
    const struct bind_input *outer;
};
void row_scope_open(struct binder *binder, struct row_scope *own, struct bound_table *table);
void row_scope_close(struct binder *binder, struct row_scope *own);

/* All that the table enforces. */
MUST_USE enum status bind_checks(struct binder *binder, struct bound_table *table,
                                 struct bound_checks *out);
/* Only those that an UPDATE of these columns can break. */
MUST_USE enum status bind_target_checks(struct binder *binder, struct bound_target *target);

/* ---- expr.c: any expression; literal.c, operator.c, call.c: parts of it ---- */

MUST_USE enum status bind_expr(struct binder *binder, const struct ast_expr *ast,
                               struct expr **out);
MUST_USE enum status bind_exprs(struct binder *binder, struct ast_expr *const *list, uint32_t count,
                                struct expr **out);
/* As a condition: splits ANDs into the list. */
MUST_USE enum status bind_condition(struct binder *binder, const struct ast_expr *ast,
                                    struct expr ***list, uint32_t *count);
MUST_USE enum status bind_scalar(struct binder *binder,
                                 const struct expr *expr); /* 1241 for rows */
MUST_USE enum status bind_literal_expr(struct binder *binder, const struct ast_expr *ast,
                                       struct expr **out);
MUST_USE enum status bind_parameter(struct binder *binder, uint32_t ordinal, struct expr **out);
MUST_USE enum status bind_operator(struct binder *binder, const struct ast_expr *ast,
                                   struct expr **out);
/* args are bound; makes the node. */
MUST_USE enum status bind_compare(struct binder *binder, enum program_op op, struct expr *left,
                                  struct expr *right, struct expr **out);
MUST_USE enum status bind_cast(struct binder *binder, const struct ast_expr *ast,
                               struct expr **out);
/* CONVERT(a USING x), BINARY a. */
MUST_USE enum status bind_convert(struct binder *binder, struct expr *arg, uint16_t collation,
                                  struct expr **out);
enum program_op bind_comparison_op(enum ast_expr_kind kind);
/* Numbers that are bound, in arithmetic. */
struct expr *bind_arithmetic_of(struct binder *binder, enum arithmetic_op op, struct expr **args,
                                uint32_t count);
/* bind/type.c: the type after AS in CAST. */
MUST_USE enum status bind_cast_type(const struct ast_type *ast, uint16_t default_collation,
                                    struct arena *arena, struct diagnostics *diagnostics,
                                    struct column_type *type_out);
MUST_USE enum status bind_collate(struct binder *binder, const struct ast_expr *ast,
                                  struct expr **out);
MUST_USE enum status bind_call(struct binder *binder, const struct ast_expr *ast,
                               struct expr **out);
/* A function by name with args that are bound. */
MUST_USE enum status bind_function(struct binder *binder, const char *name, struct expr **args,
                                   uint32_t arg_count, struct expr **out);
MUST_USE enum status bind_call_syntax(struct binder *binder, const struct ast_expr *ast,
                                      struct expr **out);
struct expr *bind_constant_int(struct binder *binder, int64_t number);
struct expr *bind_constant_text(struct binder *binder, const char *text);

/* ---- bind/scope.c: names ---- */

void scope_open(struct binder *binder, struct scope *scope, struct scope *outer);
void scope_close(struct binder *binder, struct scope *scope);
/* The column of the table as an expression; gives it its slot (SQL-BIND-1). */
struct expr *bind_column_of(struct binder *binder, struct bound_table *table, uint32_t column);
MUST_USE enum status bind_column(struct binder *binder, const struct ast_expr *ast,
                                 struct expr **out);
/* VALUES(c): the new row's column, of the scope's INSERT. */
struct expr *bind_new_row_column(struct binder *binder, struct scope *scope, uint32_t column);
/* The same for a column that an expression names. That needs SELECT, since it can reveal the
 * column's default. */
struct expr *bind_read_new_row(struct binder *binder, struct scope *scope, uint32_t column);
/* By the name that INSERT's table or view has for it; -1: none. */
int32_t bind_find_new_column(const struct scope *scope, struct slice name);
/* By name among the table's visible columns; -1: none. */
int32_t bound_find_column(const struct bound_table *table, struct slice name);
/* 1054 with the name as it was written. */
MUST_USE enum status bind_tell_unknown(struct binder *binder, const struct ast_expr *ast);
/* Keys of groups and windows have a TIMESTAMP as it is stored: the same by the session's clock. */
struct expr *bind_by_clock(struct binder *binder, struct expr *key);
/* The item of the select list that a name means, or -1. As in MySQL it is the first with that name
 * that is no plain column; two different columns before it are ambiguous (count_out 2). */
int32_t bind_named_item(struct binder *binder, struct scope *scope, struct slice name,
                        uint32_t *count_out);
/* Every subquery between the scope and where it is `found` reads that slot (SQL-BIND-2). */
void bind_note_outer(struct binder *binder, const struct scope *found, uint32_t slot);
/* A query reads of the blocks around it what an arm in parentheses does. */
void bind_inherit_outer(struct binder *binder, struct bound_query *query,
                        const struct bound_query *arm);
/* The name as written: a.b.c */
const char *bind_column_text(struct binder *binder, const struct ast_expr *ast);
/* Do the schema and table of a qualified name mean this table? */
bool bind_table_is(const struct bound_table *table, struct slice schema, struct slice name);
/* NULL: none. */
struct bound_table *scope_find_table(const struct scope *scope, struct slice schema,
                                     struct slice name);

/* ---- bind/from.c ---- */

/* Names of a derived table's or a CTE's columns: the list's, or the query's items'; none may stand
 * twice. */
MUST_USE enum status bind_column_names(struct binder *binder, const struct bound_query *query,
                                       const struct ast_identifiers *list, struct hash_index *index,
                                       const struct slice **out);

MUST_USE enum status bind_from(struct binder *binder, const struct ast_table_refs *refs,
                               struct bound_from **out);
/* Checks `privileges` on a table that the statement itself names; 0 means SELECT or UPDATE. */
MUST_USE enum status bind_authorize(struct binder *binder, const struct ast_name *written,
                                    uint32_t privileges);
/* These return the privileges that bind_authorize checks on the statement's targets. */
uint8_t bind_insert_privileges(const struct ast_insert *ast);
uint8_t bind_update_privileges(const struct ast_update *ast);
/* The session's own table that the name means, or NULL. */
const struct table *bind_temporary(const struct binder *binder, const struct ast_name *name);
MUST_USE enum status bind_named_table(struct binder *binder, const struct ast_name *name,
                                      struct slice alias, struct bound_table **out);

/* ---- bind/match.c ---- */

MUST_USE enum status bind_match(struct binder *binder, const struct ast_expr *ast,
                                struct expr **out);
/* Of these conditions only the truth counts. */
void bind_note_match_conditions(struct binder *binder, struct expr *const *conditions,
                                uint32_t count);
/* ORDER BY relevance for a block that has no order (BIND-MATCH-2); NULL: it gets none. */
const struct ast_orders *bind_match_order(struct binder *binder, const struct ast_select *ast,
                                          const struct bound_select *select);

/* ---- bind/json.c ---- */

MUST_USE enum status bind_json_value(struct binder *binder, const struct ast_expr *ast,
                                     struct expr **out);
/* Fills a new table with what JSON_TABLE says. */
MUST_USE enum status bind_json_table(struct binder *binder, const struct ast_table_ref *ref,
                                     struct bound_table *table);

/* ---- bind/query.c, bind/select.c, bind/group.c, bind/subquery.c ---- */

/* Where a query stands. */
struct query_context {
    struct bound_subquery *owner; /* whose query it is, or NULL */
    struct scope *outer;          /* whose names it sees, or NULL */
    struct bound_cte *cte;        /* that it defines, or NULL */
    struct merged_view *view;     /* whose block it is, if that may become the statement's */
    const struct ast_identifiers *cte_columns;
};
MUST_USE enum status bind_query(struct binder *binder, const struct ast_query *ast,
                                const struct query_context *context, struct bound_query **out);
MUST_USE enum status bind_limit(struct binder *binder, const struct ast_expr *ast,
                                struct expr **out);
/* WITH before UPDATE and DELETE, too: opens the scope, which the caller closes by binder->ctes =
 * scope->outer. */
/* Searches one WITH clause, as far as it is bound. Returns NULL if it lacks the name. */
struct bound_cte *bind_find_cte(struct binder *binder, struct cte_scope *scope, struct slice name);
MUST_USE enum status bind_with(struct binder *binder, const struct ast_with *with,
                               struct scope *outer, struct cte_scope *scope);
struct select_context {
    const struct ast_select *ast;
    const struct ast_orders *order; /* that applies to this block alone, or NULL */
    const struct ast_locks *locks;
    struct bound_query *query; /* gets the order */
    const struct query_context *at;
};
MUST_USE enum status bind_select(struct binder *binder, const struct select_context *context,
                                 struct bound_select **out);
/* ORDER BY of UPDATE and DELETE, and anything else that is ordered by expressions of the scope. */
MUST_USE enum status bind_order(struct binder *binder, const struct ast_orders *ast,
                                struct bound_order **order_out, uint32_t *count_out);
/* Is it a position, ORDER BY 2? Then its number, from 1. */
bool bind_ordinal(const struct ast_expr *ast, uint64_t *number_out);
/* Of a query's column, for who reads it: a literal gives way to a table's collation, also from a
 * derived table, and COLLATE has its way. */
uint8_t bind_item_coercibility(const struct bound_item *item);
void bind_finish_item(struct binder *binder, struct bound_item *item);
/* Above the grouping: replaces group keys by their slots and checks the rest. `number`: of the
 * expression in its list, from 1. */
MUST_USE enum status bind_lift(struct binder *binder, struct bound_select *select,
                               struct expr **expr, const char *list, uint32_t number);
/* Keeps the results of the block's chained subqueries that run below the grouping for the readers
 * above it. */
MUST_USE enum status bind_lift_chained(struct binder *binder, struct bound_select *select);
/* Returns true if the subquery reads the outer slot only through aliases of the select list. */
bool bind_reads_by_alias(const struct bound_subquery *subquery, uint32_t slot);
/* Returns the first group key of the scope's block that is alike and is no column, or -1. */
int32_t bind_find_key(struct binder *binder, struct scope *scope, const struct expr *expr);
/* Hashes the arguments of a struct bound_aggregate. */
uint64_t bind_hash_aggregate(const void *aggregate);
/* A group key's value above the grouping. */
struct expr *bind_key_slot(struct binder *binder, const struct bound_select *select, uint32_t key);
struct bound_aggregate *bind_add_aggregate(struct binder *binder, struct scope *scope,
                                           const struct bound_aggregate *aggregate);

/* ---- bind/window.c ---- */

/* WINDOW w AS (..): before the select list, which names them. */
MUST_USE enum status bind_windows(struct binder *binder, const struct ast_windows *ast);
/* f(..) OVER .. */
MUST_USE enum status bind_window_call(struct binder *binder, const struct ast_expr *ast,
                                      const struct function *function, struct expr **out);
/* Does the expression read a result of the block's window functions? */
bool bind_reads_window(const struct bound_select *select, const struct expr *expr);
/* When the block is bound and it is known whether it is grouped (BOUND-5). */
MUST_USE enum status bind_finish_windows(struct binder *binder, struct bound_select *select);

/* ---- bind/change.c, bind/modify.c ---- */

MUST_USE enum status bind_insert(struct binder *binder, const struct ast_insert *ast);
MUST_USE enum status bind_update(struct binder *binder, const struct ast_update *ast);
MUST_USE enum status bind_delete(struct binder *binder, const struct ast_delete *ast);
/* 1288; `what`: the statement. */
MUST_USE enum status bind_tell_not_updatable(struct binder *binder, const struct bound_table *table,
                                             const char *what);
/* The value that a column is set to. DEFAULT is the column's expression when it has one. */
MUST_USE enum status bind_assigned(struct binder *binder, const struct bound_table *table,
                                   uint32_t column, const struct ast_expr *ast, struct expr **out);
/* A generated column takes DEFAULT only (3105). */
MUST_USE enum status bind_check_generated(struct binder *binder, const struct bound_table *table,
                                          uint32_t column, const struct expr *value);
/* In a block without groups all subqueries are those of its rows. */
void bind_join_subqueries(struct binder *binder, struct bound_select *source);
/* An expression that the dictionary keeps as text. */
MUST_USE enum status bind_stored_text(struct binder *binder, struct slice text, struct expr **out);
/* DO a, b: a query without tables whose rows nobody sees. */
MUST_USE enum status bind_do(struct binder *binder, const struct ast_exprs *exprs);

/* Takes an ast that is ANY, IN, EXISTS or a query in parentheses. */
MUST_USE enum status bind_subquery(struct binder *binder, const struct ast_expr *ast,
                                   struct expr **out);

/* ---- bind/generated.c ---- */

/* The table's generated columns, or those that read a column whose byte in `changed` is set. */
MUST_USE enum status bind_generated(struct binder *binder, struct bound_table *table,
                                    uint8_t *changed, struct bound_generated *out);
/* The generated column that an index has for the expression; the expression itself when there is
 * none, or where no index matters. */
struct expr *bind_indexed(struct binder *binder, struct expr *expr);
/* The expression of a generated column, or what it casts to an array, over the table's own columns;
 * NULL: the statement does not read them. */
const struct bind_computed *bind_computed_of(struct binder *binder, struct bound_table *table,
                                             uint32_t column);
/* The statement's expression with the values that its parameters have now, where `own` has
 * constants of the same value: then the plan is for these values alone. */
struct expr *bind_with_values(struct binder *binder, struct expr *expr, const struct expr *own);
/* bind/array.c: what a row that is written has in the list of a multi-valued index. */
MUST_USE enum status bind_array_keys(struct binder *binder, const struct table_definition *table,
                                     const struct index_definition *index, struct expr **out);
/* When the call searches an array, its table gets to know its multi-valued indexes. */
void bind_array_search(struct binder *binder, struct expr *call);
/* Of an UPDATE's target, when all its assignments are known. */
MUST_USE enum status bind_target_generated(struct binder *binder, struct bound_target *target);

/* ---- bind/view.c ---- */

/* `table` has its names and kind BASE; it becomes DERIVED or VIEW, without column names yet. */
MUST_USE enum status bind_view(struct binder *binder, const struct bind_view *found,
                               struct bound_table *table);
/* How many tables FROM has for the name. */
uint32_t bind_table_weight(const struct bound_table *table);
/* The view's FROM; its conditions and subqueries are the block's now. */
struct bound_from *bind_view_from(struct binder *binder, const struct bound_table *table);
/* The block's tables are those of the scope, and for a view those behind it. */
void bind_take_tables(struct binder *binder, struct bound_select *select);
struct expr *bind_view_column(struct binder *binder, const struct bound_table *table,
                              uint32_t column);
/* Gives an UPDATE or DELETE of one table the ORDER BY of the outermost view that has one. */
void bind_view_order(struct binder *binder, const struct bound_table *table,
                     struct bound_modify *modify);
/* A column of the named table is read; `expr`: what it is. */
void bind_need_read(struct binder *binder, const struct bound_table *named, uint32_t column,
                    const struct expr *expr);
/* `target` is changed through the name. */
void bind_need_target(struct binder *binder, const struct bound_table *named,
                      const struct bound_table *target, uint32_t privileges);
/* So is its column, which has a name of its own in the named table. */
struct column_place {
    const struct bound_table *table;
    uint32_t column;
};
void bind_need_written(struct binder *binder, struct column_place named, struct column_place target,
                       uint32_t privileges);
/* The column of a table that the expression is, with COLLATE or without; NULL: it is none. */
const struct expr *bind_stored_column(const struct expr *expr);
/* The same of a view's column. */
const struct expr *bind_view_item(const struct bound_table *named, uint32_t column);
/* 1393 when another table was changed through the same view. */
MUST_USE enum status bind_view_target(struct binder *binder, const struct bound_table *named,
                                      const struct bound_table *target);
/* 1393 when the value reads another of the view's tables than the one that is changed. */
MUST_USE enum status bind_view_reads(struct binder *binder, const struct bound_table *named,
                                     const struct expr *value);
/* All columns are columns of tables, and none is there twice. */
bool bind_view_is_insertable(const struct bound_table *named);
/* What WITH CHECK OPTION asks for, with the subqueries that it needs. */
MUST_USE enum status bind_view_check(struct binder *binder, const struct bound_table *named,
                                     struct bound_view_check *check,
                                     struct bound_subquery ***subqueries, uint32_t *subquery_count);

/* ---- bind/target.c ---- */

/* The table or see-through view by which a subquery reads the table; NULL: none does. */
const struct bound_table *bind_find_reader(const struct bound_table *target,
                                           struct bound_subquery *const *subqueries,
                                           uint32_t count);

/* 1093 or 1443 when a subquery reads the table that the statement changes by that name. */
MUST_USE enum status bind_check_target(struct binder *binder, const struct bound_table *named,
                                       const struct bound_table *target,
                                       struct bound_subquery *const *subqueries, uint32_t count);

#endif
