/* sql/bind/bound.h: a statement whose names are columns and whose expressions have types.
 *
 * The binder makes it from the tree of sql/parse/ast.h; the planner reads it. Everything lives in
 * one arena, which becomes the plan's when the plan is cached. Nothing points back into the
 * statement's text.
 *
 *   (BOUND-1) Only referenced columns have slots: bound_table.columns[c] is NULL for a column that
 *       nothing reads. Slots are numbered in one space per statement, subqueries included, so an
 *       inner query reads an outer row's slots.
 *   (BOUND-2) A subquery in an expression is an EXPR_SLOT node; its bound_subquery is in the list
 *       of the query block that must run it, with the outer slots it reads. Planning makes it a
 *       semi-join, anti-join, or apply.
 *   (BOUND-3) Expressions above the grouping read group keys and aggregates by their slots. A key
 *       that is a plain column keeps the column's slot, and so does a column that depends on the
 *       keys: it is an ANY_VALUE aggregate with that slot. So a subquery above the grouping reads
 *       outer columns as one below it does.
 *   (BOUND-4) An item that is a plain column (no TIMESTAMP) or slot of its own block has that
 *       slot; any other one of its own.
 *   (BOUND-5) Windows are above HAVING. Their keys and args that are more than a column are
 *       computed once a row, below all windows, into slots of their own: bound_select.window_items.
 *   - ORDER BY of a query reads items: each expr is an EXPR_SLOT of an item, visible or hidden, of
 *     the one arm, or of bound_query.items when there are several arms. Items of the arms go to
 *     bound_query.items by place.
 */
#ifndef SQL_BIND_BOUND_H
#define SQL_BIND_BOUND_H

#include "base/hash_index.h"
#include "cluster/cluster.h"
#include "sql/expr/aggregate.h"
#include "sql/parse/ast.h"

struct bound_query;
struct bound_select;
struct json_table;

/* ---- tables ---- */

/* To whom a virtual table's rows go. */
struct virtual_reader {
    void *session;
    enum status (*emit)(void *to, const struct value *values);
    void *to;
    uint64_t columns; /* bit i: column i is read; what is not may have any value */
    /* Could a row be asked for that has these values in the columns of `known`? Whoever makes rows
     * may leave the others out. NULL: all are. */
    bool (*wants)(void *to, const struct value *values, uint64_t known);
};

/* A table whose rows are made by the front end: information_schema, performance_schema. */
struct virtual_table {
    const struct table_definition *definition;
    /* Gives rows one after the other to `emit` until all are given or emit refuses; may suspend. */
    enum status (*rows)(const struct virtual_table *table, const struct virtual_reader *reader);
    /* Or one row a call, read once and not kept; END. NULL: `rows` gives them. */
    enum status (*next)(const struct virtual_table *table, void *session, struct value *values);
};

struct bound_column {
    const struct bound_table *table;
    uint32_t column; /* of the definition, or of the derived table's select list */
    uint32_t slot;
    uint32_t reference_count; /* nodes that read it */
    struct expr_name name;
    struct column_type type;
};

/* VIEW: a name whose tables stand in the statement; only the binder meets it (bind/view.c). */
enum bound_table_kind {
    BOUND_BASE,
    BOUND_VIRTUAL,
    BOUND_DERIVED,
    BOUND_CTE,
    BOUND_JSON,
    BOUND_VIEW
};
struct merged_view;
struct scope;

struct bound_cte {
    struct slice name;
    struct bound_query *query;
    uint8_t is_recursive;
    uint8_t is_open; /* while it is bound */
    uint32_t reference_count;
    uint32_t depth;             /* of queries in each other, with the CTEs that they read */
    const struct scope *around; /* while the statement is bound: the block that its WITH is in */
    const struct slice *column_names;
    struct hash_index name_index; /* on column_names */
};

/* A multi-valued index whose array a condition may search. */
struct bound_array {
    uint32_t index; /* place in definition->indexes */
    const struct expr *document;
    struct column_type element;
    const struct key_layout *keys; /* the index's, with an element in place of the array */
    const struct bound_array *next;
};

struct bound_table {
    enum bound_table_kind kind;
    uint32_t number; /* unique in the statement, from 0, in order of appearance */
    struct slice schema, name, alias;
    const struct table *base;                  /* BASE */
    const struct virtual_table *virtual_table; /* VIRTUAL */
    struct bound_query *query;                 /* DERIVED */
    struct merged_view *view;                  /* VIEW, and DERIVED if is_see_through */
    struct bound_cte *cte;                     /* CTE */
    const struct json_table *json_table;       /* JSON: sql/expr/json/table.h */
    struct expr *document;                     /* JSON; may read tables before it in FROM */
    uint8_t is_lateral;
    uint8_t has_own_name;                   /* a table or view without AS */
    uint8_t is_nullable;                    /* on the inner side of an outer join */
    uint32_t column_count;                  /* all but the row id; names find the visible ones */
    uint32_t hidden_count;                  /* DERIVED: of these, the last (BIND-MATCH-3) */
    const struct slice *column_names;       /* DERIVED, VIEW, CTE, JSON */
    struct hash_index *name_index;          /* on column_names; NULL: they are searched in turn */
    const struct column_type *column_types; /* JSON */
    struct bound_column **columns;          /* BOUND-1 */
    const struct bound_array *arrays;       /* BASE */
    enum lock_mode lock_mode; /* FOR UPDATE, FOR SHARE, or of UPDATE and DELETE targets */
    enum wait_policy wait_policy;
    const struct partition_set *partitions; /* PARTITION (p0, ..) in FROM; NULL: all */
    const struct ast_index_hints *hints;    /* in FROM, and of optimizer hints */
    uint8_t stays;                          /* NO_MERGE */
    uint8_t was_merged;                     /* by the planner, which may have undone it since */
    uint8_t rules_off;                      /* of hints; enum hint_rule in sql/parse/hint.h */
    uint8_t is_see_through; /* DERIVED: a view that counts as the tables it reads (1443) */
};

/* Of the session alone, which may do all with it. */
static inline bool bound_is_temporary(const struct bound_table *table) {
    return table->base != NULL && (table->base->definition->options & TABLE_TEMPORARY) != 0;
}
/* NULL: no condition can use the index. */
const struct bound_array *bound_array_of(const struct bound_table *table, uint32_t index);
struct slice bound_column_name(const struct bound_table *table, uint32_t column);

enum bound_from_kind { FROM_TABLE, FROM_JOIN };
enum bound_join_kind {
    BOUND_INNER,
    BOUND_LEFT,
    BOUND_STRAIGHT
}; /* RIGHT is turned round, CROSS is INNER */
struct bound_from {
    enum bound_from_kind kind;
    struct bound_table *table; /* TABLE */
    enum bound_join_kind join; /* JOIN */
    struct bound_from *left, *right;
    struct expr **conditions; /* conjuncts of ON and USING */
    uint32_t condition_count;
    uint32_t merged_start,
        merged_count;     /* columns that USING or NATURAL made one: of the scope's */
    uint8_t is_exchanged; /* a RIGHT JOIN, its sides exchanged */
};

/* ---- subqueries ---- */

enum bound_subquery_kind {
    SUBQUERY_SCALAR,
    SUBQUERY_ROW,
    SUBQUERY_EXISTS,
    SUBQUERY_IN,
    SUBQUERY_ANY,
    SUBQUERY_ALL
};
struct bound_subquery {
    enum bound_subquery_kind kind;
    struct bound_query *query;
    uint32_t slot; /* of the result: value or truth (1, 0, NULL); ROW: the first of column_count */
    enum program_op comparison; /* ANY, ALL */
    struct expr *
        *operands; /* IN, ANY, ALL: left side, one a column; comparable with inner_columns */
    struct expr **inner_columns; /* the query's select items cast for the comparison */
    struct expr **comparisons;   /* IN, ANY, ALL: operands[i] <comparison> inner_columns[i] */
    uint32_t column_count;
    uint16_t collation;
    uint8_t is_correlated;
    uint32_t *outer_slots; /* that the query reads of the blocks around it */
    uint32_t outer_slot_count;
    /* The outer slots that it reads only through aliases of the select list. ONLY_FULL_GROUP_BY
     * checks those select items themselves. */
    uint32_t *alias_slots;
    uint32_t alias_slot_count;
};

/* ---- query blocks ---- */

/* Numbered as the wire numbers them. */
enum bound_origin_flag {
    ORIGIN_NOT_NULL = 1,
    ORIGIN_PRIMARY_KEY = 2,
    ORIGIN_UNIQUE_KEY = 4,
    ORIGIN_MULTIPLE_KEY = 8,
    ORIGIN_AUTO_INCREMENT = 512,
    ORIGIN_TIMESTAMP = 1024,
    ORIGIN_NO_DEFAULT = 4096,
    ORIGIN_ON_UPDATE_NOW = 8192,
    ORIGIN_KEY_PART = 16384,
};

struct bound_item {
    struct expr *expr; /* NULL in bound_query.items of several arms */
    struct column_type type;
    uint8_t is_nullable;
    uint8_t is_read_by_subquery; /* its value varies, and a later item's subquery reads its slot */
    uint8_t coercibility;        /* without `expr`: of what the arms give */
    struct slice name;           /* of the result column */
    uint32_t slot;               /* where the block leaves it */
    /* Origin of a plain column, for metadata; empty otherwise. */
    struct slice origin_schema, origin_table, origin_alias, origin_column;
    uint16_t origin_flags; /* enum bound_origin_flag */
};

/* Where a frame begins or ends, seen from the current row. */
struct bound_edge {
    uint8_t kind;          /* enum ast_bound_kind */
    uint8_t has_unit;      /* the distance is an INTERVAL */
    uint8_t unit;          /* enum interval_unit */
    struct expr *distance; /* PRECEDING, FOLLOWING: statement constant; rows, or of the key */
    /* RANGE with a distance: the order key that far from the current row's, and where it is kept;
     * then of any row: does it lie beyond? (Of rows whose keys are not NULL.) */
    struct expr *limit;
    uint32_t limit_slot;
    struct expr *is_outside;
};

/* Which rows a window function sees. Its keys are slots or constants (BOUND-5). */
struct bound_window {
    const char *name; /* for messages */
    struct expr **partition;
    uint32_t partition_count;
    struct bound_order *order;
    uint32_t order_count;
    uint8_t unit;      /* enum ast_frame_unit */
    uint8_t has_frame; /* one was written */
    struct bound_edge start, end;
};

/* A window function: an aggregate, or one of those that look at the row's place (enum window_kind);
 * its args are slots or constants, too. */
struct bound_window_call {
    const struct bound_window *window;
    struct bound_aggregate function;
    uint32_t item; /* of the select list, from 1: for messages */
};

/* Semi-joins that hints leave out. */
enum bound_semijoin { SEMIJOIN_FIRSTMATCH = 1, SEMIJOIN_MATERIALIZATION = 2 };
/* JOIN_ORDER, JOIN_PREFIX, JOIN_SUFFIX: these tables, one after the other; before or behind all. */
enum bound_order_kind { ORDER_IN_TURN, ORDER_FIRST, ORDER_LAST };
struct bound_join_order {
    enum bound_order_kind kind;
    struct bound_table **tables;
    uint32_t table_count;
};

struct bound_select {
    struct bound_from *from;     /* NULL: no table, one row */
    struct bound_table **tables; /* all of `from`, left to right */
    uint32_t table_count;
    struct expr **where; /* conjuncts */
    uint32_t where_count;
    uint8_t is_grouped; /* GROUP BY or aggregates */
    uint8_t has_rollup;
    uint8_t has_level; /* somebody asks GROUPING(): keys that are in force, in level_slot */
    uint32_t level_slot;
    struct expr **group;   /* group keys */
    uint32_t *group_slots; /* where their values are above the grouping */
    uint32_t group_count;
    struct bound_aggregate *aggregates;
    uint32_t aggregate_count;
    struct expr **having; /* conjuncts */
    uint32_t having_count;
    /* Of the select list: what HAVING names and is another value each time; computed before it. */
    struct bound_item *having_items;
    uint32_t having_item_count;
    struct bound_window **windows;
    struct bound_window_call *window_calls;
    uint32_t window_count, window_call_count;
    struct bound_item *window_items; /* (BOUND-5) what is computed below the windows */
    uint32_t window_item_count;
    struct bound_item *items;
    uint32_t item_count; /* what the client sees; hidden ones for ORDER BY follow */
    uint32_t hidden_item_count;
    uint8_t is_distinct;
    uint32_t options; /* enum ast_select_option */
    /* Subqueries by where they are needed: for each row of `from` (WHERE, ON, select list of an
     * ungrouped block, args of aggregates), above the grouping (HAVING, select list of a grouped
     * block), or above the windows: what compares their results. */
    struct bound_subquery **row_subqueries, **group_subqueries, **window_subqueries;
    uint32_t row_subquery_count, group_subquery_count, window_subquery_count;
    struct bound_join_order *join_orders;
    uint32_t join_order_count;
    uint8_t semijoins_off; /* enum bound_semijoin: of the subquery that the block is */
};

enum bound_arm_operator { ARM_FIRST, ARM_UNION, ARM_EXCEPT, ARM_INTERSECT };
struct bound_arm {
    enum bound_arm_operator op;
    uint8_t is_all;
    struct bound_select *select; /* one of these three */
    struct bound_query *query;
    struct expr ***rows; /* VALUES ROW(..): row_count lists of column_count */
    uint32_t row_count;
};

struct bound_query {
    struct bound_arm *arms; /* one: a plain block */
    uint32_t arm_count;
    uint32_t column_count;
    /* names and types of the result; with one plain arm the block's own. With several, types are
     * common ones, and so are those of the arms' items (they are cast) */
    struct bound_item *items;
    struct bound_order *order;
    uint32_t order_count;
    struct expr *limit, *offset; /* statement constants or NULL */
    struct bound_cte **ctes;
    uint32_t cte_count;
    const struct ast_into *into;
    uint8_t is_correlated;
    /* that it reads of the blocks around (LATERAL; a subquery's are in its own list, too) */
    uint32_t *outer_slots;
    uint32_t outer_slot_count;
};

/* ---- changes ---- */

/* A CHECK that is enforced, over a row that is to be written. */
struct bound_check {
    const struct check_definition *definition;
    struct expr *condition; /* reads column c in the slot bound_checks.row_slot + c */
    uint32_t *columns;      /* that it reads */
    uint32_t column_count;
};
struct bound_checks {
    struct bound_check *items;
    uint32_t count;
    uint32_t all_count; /* with those of columns that only a trigger changes, behind the others */
    uint32_t row_slot;
};

/* What one column of a row to be written gets. */
struct bound_assignment {
    uint32_t column;    /* of the definition */
    struct expr *value; /* EXPR_DEFAULT: the column's default */
};

/* What is computed of a row that is written, once all its other columns are known. */
struct bound_generated {
    struct bound_assignment *columns; /* in the order in which they are computed */
    uint32_t count;
    struct bound_assignment *all; /* the table's, for rows that a trigger may have changed */
    uint32_t all_count;
    uint32_t row_slot; /* the expressions read visible column c as row_slot + c; UINT32_MAX: none */
};

/* WITH CHECK OPTION of the view that a row is written through: what has to be true when the slots
 * of the columns hold the row as it will be. */
struct bound_view_check {
    struct slice schema, view; /* empty: no view */
    struct bound_assignment
        *conditions; /* of no column: values that subqueries may have to run for */
    uint32_t count;
};

struct bound_insert {
    struct bound_table *table; /* that gets the rows */
    struct bound_table *named; /* the same, or a view of it */
    uint8_t is_replace, is_ignore;
    uint32_t *columns; /* which column each value goes to */
    uint32_t column_count;
    struct expr ***rows; /* VALUES and SET: the rows that are not packed, in their order */
    uint32_t row_count;  /* all */
    /* Rows of literals, each run with its place among all rows. They are the tree's, so a plan with
     * them is never kept. */
    const struct ast_packed_runs *packed;
    struct bound_query *query; /* INSERT .. SELECT */
    /* Columns that get no value: their default, or 1364 in strict mode. Expression defaults are
     * bound here, by column; NULL elsewhere. */
    struct expr **default_expressions;
    struct bound_generated generated; /* also of a row that ON DUPLICATE KEY UPDATE changes */
    /* VALUES(c), the row alias, and names in VALUES (..) read new_row_slot + c; UINT32_MAX: nothing
     * does. */
    uint32_t new_row_slot;
    struct bound_assignment *on_duplicate;
    uint32_t on_duplicate_count;
    uint8_t names_source;  /* on_duplicate reads columns of the query's tables */
    uint8_t hides_counter; /* `named` is a view without the table's AUTO_INCREMENT column */
    struct bound_checks checks;
    struct bound_view_check view_check;
    struct bound_subquery **subqueries;
    uint32_t subquery_count;
};

struct bound_target {
    struct bound_table *table;
    struct bound_assignment *assignments; /* UPDATE */
    uint32_t assignment_count;
    struct bound_checks checks; /* UPDATE: those that name what may change */
    struct bound_view_check view_check;
    const struct bound_table *named; /* as bound_insert.named */
    struct bound_generated generated;
};

/* UPDATE and DELETE; more than one table in `from` is the multi-table form. */
struct bound_modify {
    uint8_t is_delete, is_ignore;
    struct bound_select *source; /* from, where, subqueries; no items */
    struct bound_target *targets;
    uint32_t target_count;
    struct bound_subquery **set_subqueries; /* in assigned values: run when it is their turn */
    uint32_t set_subquery_count;
    struct bound_cte **ctes;
    uint32_t cte_count;
    struct bound_order *order;
    uint32_t order_count;
    struct expr *limit;
};

/* ---- the statement ---- */

/* As whom a view reads. */
struct bound_security {
    struct slice schema, view; /* the outermost one: errors name nothing inside */
    struct slice user, host;   /* empty: who runs the statement */
};

static inline bool bound_has_definer(const struct bound_security *security) {
    return security != NULL && security->user.size + security->host.size > 0;
}

/* A stored function that the statement calls, and for which it needs EXECUTE. */
struct bound_call {
    const struct bound_security *security; /* NULL if the call is not inside a view. */
    struct slice schema, name;
};

/* For sql/privilege: what the statement needs. */
struct bound_access {
    const struct bound_security *security; /* NULL: the statement names the table itself */
    struct slice schema, table;
    const struct table *base; /* NULL for a view or a virtual table */
    /* enum privilege bits: SELECT, INSERT, UPDATE, DELETE, ... (sql/catalog/privilege.h) */
    uint32_t privileges;
    uint32_t whole;                  /* those for which columns were meant as a whole, as by * */
    uint8_t *columns;                /* those that each column needs; NULL: none was named */
    const struct bound_table *named; /* whose columns they are */
    struct slice unknown_column;     /* Binding failed because the table lacks this column. */
};
enum bound_privilege {
    NEED_SELECT = 1,
    NEED_INSERT = 2,
    NEED_UPDATE = 4,
    NEED_DELETE = 8,
};

/* A search of MATCH .. AGAINST, which is the same for all rows (sql/bind/match.c). */
struct bound_match {
    const struct bound_table *table;
    uint32_t index;                      /* place in definition->indexes */
    uint8_t mode;                        /* enum match_mode */
    uint8_t expands;                     /* WITH QUERY EXPANSION */
    struct expr *against;                /* in the columns' character set */
    uint32_t use_count, condition_count; /* where only the truth counts; else relevance does, too */
};

enum bound_kind { BOUND_QUERY, BOUND_INSERT, BOUND_MODIFY };
struct bound_statement {
    /* The operators in its expressions, outside VALUES. They bound the work for one row. */
    uint64_t operator_count;
    enum bound_kind kind;
    union {
        struct bound_query *query;
        struct bound_insert *insert;
        struct bound_modify *modify;
    };
    uint32_t slot_count, table_count;
    uint32_t parameter_count; /* lifted literals first, then ? */
    struct column_type
        *parameter_types;          /* what the binder made of each; KIND NULL: whatever comes */
    struct bound_access *accesses; /* none for a session's own tables */
    uint32_t access_count;
    struct bound_call *calls;
    const struct bound_security **definer_views; /* with SQL SECURITY DEFINER, at any depth */
    uint32_t call_count, definer_view_count;
    const struct table **temporaries; /* that it reads or writes */
    uint32_t temporary_count;
    /* no user variables assigned, no RAND ...: the plan may be cached in any case */
    uint8_t is_deterministic;
    uint8_t has_routine;  /* calls stored functions, or has triggers: statements run inside it */
    uint8_t has_triggers; /* of the tables that it changes, for the kinds of change that it makes */
    uint8_t has_delete_triggers;
    uint8_t has_table_routine;     /* calls a stored function that may use tables */
    uint8_t assigns_variables;     /* has @x := .. */
    uint8_t has_ungrouped_columns; /* it reads some, and ONLY_FULL_GROUP_BY is off */
    uint8_t locks_for_update;      /* FOR UPDATE locks a table that other sessions see */
    uint8_t is_for_values;         /* of the parameters, as they are now: not to be kept */
    uint32_t rand_state_count;
    uint32_t in_set_count; /* long lists of IN (sql/expr/in_set.h) */
    struct bound_match *matches;
    uint32_t match_count;
};

#endif
