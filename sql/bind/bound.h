/* bound.h: the bound statement, in which names are resolved and expressions have types.
 *
 * The binder builds it from the syntax tree (sql/parse/ast.h), and the planner reads it. Everything
 * is allocated in one arena, which stays with the plan when the plan is cached. No pointer leads
 * back into the SQL text, except for the long literals and packed rows of plans that are not
 * cached.
 *
 * A slot is an index into the array of values that operators fill and expressions read. A query
 * block is one SELECT, an item is an entry of its select list, and an arm is an operand of UNION,
 * EXCEPT or INTERSECT. "Above the grouping" means evaluated after GROUP BY, once per group.
 *
 *   (BOUND-1) Only referenced columns have slots: bound_table.columns[c] is NULL for a column that
 *       the statement does not read. One numbering of slots covers the whole statement, including
 *       its subqueries, so a correlated subquery reads the outer row's slots directly.
 *   (BOUND-2) A subquery in an expression is an EXPR_SLOT node. Its bound_subquery lists the outer
 *       slots that it reads, and belongs to the query block that must run it. The planner turns it
 *       into a semi-join, an anti-join or an apply operator.
 *   (BOUND-3) Expressions above the grouping read group keys and aggregates from slots. A key that
 *       is a column of the block keeps its slot. A column that is functionally dependent on the
 *       keys becomes an ANY_VALUE aggregate with the column's slot. A subquery therefore finds an
 *       outer column in the same slot above and below the grouping.
 *   (BOUND-4) A select item that only reads a column or slot of its own block shares that slot.
 *       Every other item gets a new slot. So does a TIMESTAMP column, because it is converted to
 *       the session's time zone.
 *   (BOUND-5) Window functions are evaluated after HAVING. Window keys and arguments that need
 *       computing are computed once per row, before any window, into slots of their own
 *       (bound_select.window_items).
 *   - The ORDER BY of a query with one block reads that block's visible or hidden items through
 *     EXPR_SLOT nodes. With several arms it reads bound_query.items, into which each arm's items
 *     are copied by position.
 */
#ifndef SQL_BIND_BOUND_H
#define SQL_BIND_BOUND_H

#include "base/hash_index.h"
#include "row/table/access_mode.h"
#include "sql/expr/aggregate.h"

struct ast_index_hints;
struct ast_into;
struct ast_packed_runs;
struct bound_query;
struct bound_select;
struct json_table;
struct partition_set;
struct table;

/* ---- tables ---- */

/* The string that a column must equal, or the LIKE pattern that it must match, in its collation. */
struct virtual_text {
    struct slice text;
    bool is_pattern; /* The escape character of a pattern is the backslash. */
};

/* The consumer of a virtual table's rows. */
struct virtual_reader {
    void *session;
    enum status (*emit)(void *to, const struct value *values);
    void *to;
    uint64_t columns; /* Bit i is set if column i is read. Other columns may be given any value. */
    /* Returns whether a row with these values in the columns of the bit mask `known` could match
     * the query. The producer may skip rows that cannot. If this is NULL, all rows are wanted. */
    bool (*wants)(void *to, const struct value *values, uint64_t known);
    /* Returns whether the query limits a column to a string, so that the producer can seek it.
     * This function may be NULL. */
    bool (*limits)(void *to, uint32_t column, struct virtual_text *text_out);
};

/* A table whose rows the SQL daemon generates, as in information_schema and performance_schema. */
struct virtual_table {
    const struct table_definition *definition;
    /* Passes each row to reader->emit, and stops early if that fails. It may suspend the fiber. */
    enum status (*rows)(const struct virtual_table *table, const struct virtual_reader *reader);
    /* Alternative to `rows` for a stream that can be read only once: returns one row per call, and
     * STATUS_END after the last. It is NULL if `rows` is used. */
    enum status (*next)(const struct virtual_table *table, void *session, struct value *values);
    /* MySQL merges a view of this name into the query, which decides the labels of its columns. */
    bool is_mergeable_view;
};

struct bound_column {
    const struct bound_table *table;
    uint32_t column; /* position in the table definition, or in a derived table's select list */
    uint32_t slot;
    uint32_t reference_count; /* number of expression nodes that read the column */
    uint8_t is_input;         /* The scan computes a VIRTUAL column from this one. */
    struct expr_name name;
    struct column_type type;
};

/* BOUND_VIEW is an updatable view that was merged into an INSERT, UPDATE or DELETE
 * (sql/bind/view.c). Its base tables appear in the statement's FROM tree in its place, unless it is
 * a security barrier, which the planner merges. */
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
    uint8_t is_recursive, has_set_operation;
    uint8_t is_open;  /* The CTE's query is being bound, so a reference to it now is recursive. */
    uint8_t may_copy; /* A further reference gets a bound_cte of its own (sql/bind/cte.c). */
    uint32_t reference_count;
    uint32_t depth;             /* nesting depth of its query, counting the CTEs that it reads */
    const struct scope *around; /* the scope around its WITH clause; valid only during binding */
    const struct slice *column_names;
    struct hash_index name_index; /* hash index on column_names */
};

/* A multi-valued index that a JSON search in the statement's conditions may use. */
struct bound_array {
    uint32_t index; /* position in definition->indexes */
    const struct expr *document;
    struct column_type element;
    /* the index's key layout, with one array element in place of the array */
    const struct key_layout *keys;
    const struct bound_array *next;
};

/* The expressions of a table's VIRTUAL columns (sql/bind/virtual_column.c). */
struct bound_virtuals {
    struct expr **values; /* by position; NULL for a column that the statement does not compute */
    /* The expressions read column c from slot row_slot + c. It is UINT32_MAX if they read none. */
    uint32_t row_slot;
};

struct bound_table {
    enum bound_table_kind kind;
    uint32_t number; /* unique in the statement, counted from 0 in the order of binding */
    struct slice schema, name, alias;
    struct slice label; /* If it is not empty, a result's metadata has it in place of `alias`. */
    const struct table *base;                  /* for BOUND_BASE */
    const struct virtual_table *virtual_table; /* for BOUND_VIRTUAL */
    struct bound_query *query;                 /* for BOUND_DERIVED and BOUND_VIEW */
    struct merged_view *view; /* for BOUND_VIEW, and for a BOUND_DERIVED that is a mergeable view */
    struct bound_cte *cte;    /* for BOUND_CTE */
    const struct json_table *json_table; /* for BOUND_JSON (sql/expr/json/table.h) */
    struct expr *document; /* JSON_TABLE's input, which may read the tables before it in FROM */
    uint8_t is_lateral;
    uint8_t has_own_name; /* The table or view was named without an alias. */
    uint8_t is_nullable;  /* The table is on the null-extended side of an outer join. */
    /* number of columns, including hidden ones but not the generated row id */
    uint32_t column_count;
    /* The number of unnamed columns at the end of a derived table. They pass a base table's
     * columns on to the outer query (bind/hidden_column.c). */
    uint32_t hidden_count;
    const struct slice *column_names; /* NULL for base and virtual tables */
    struct hash_index *name_index;    /* hash index on column_names, or NULL for a linear search */
    const struct column_type *column_types; /* for BOUND_JSON */
    struct bound_column **columns; /* by position; NULL for a column that is not read (BOUND-1) */
    /* For each column, whether readers compute it. NULL if the table has no VIRTUAL column. */
    const uint8_t *is_computed;
    const struct bound_virtuals *virtuals; /* NULL if the statement needs no VIRTUAL column */
    const struct bound_array *arrays;      /* the usable multi-valued indexes of a base table */
    enum lock_mode lock_mode; /* set by FOR UPDATE and FOR SHARE, and for a table that is changed */
    enum wait_policy wait_policy;
    /* from PARTITION (p0, ..), or NULL for all partitions */
    const struct partition_set *partitions;
    const struct ast_index_hints *hints; /* index hints from FROM and from hint comments */
    uint8_t no_merge; /* A NO_MERGE hint forbids merging this derived table or view. */
    /* The planner has merged this derived table into the outer query at some point. The flag stays
     * set if the planner undoes the merge. */
    uint8_t was_merged;
    uint8_t rules_off; /* planner rules disabled by hints (enum hint_rule in sql/parse/hint.h) */
    /* This derived table stands for a view that MySQL would merge into the outer query. Locking
     * clauses and the check for ER_VIEW_PREVENT_UPDATE (1443) treat it as if the statement named
     * the view's base tables. */
    uint8_t is_mergeable_view;
    /* A subquery of an INSERT reads the target here, and sees the rows written so far. */
    uint8_t sees_statement;
};

/* Returns whether the table is a temporary table. Those need no privilege checks. */
bool bound_is_temporary(const struct bound_table *table);
/* Returns the entry for a multi-valued index, or NULL if no condition can use that index. */
const struct bound_array *bound_array_of(const struct bound_table *table, uint32_t index);
/* Returns whether the table's index hints let the statement search the index with this name. */
bool bound_hints_allow(const struct bound_table *table, struct slice index);
struct slice bound_column_name(const struct bound_table *table, uint32_t column);

enum bound_from_kind { FROM_TABLE, FROM_JOIN };
enum bound_join_kind {
    BOUND_INNER,
    BOUND_LEFT,
    BOUND_STRAIGHT
}; /* A RIGHT JOIN becomes a LEFT JOIN with swapped sides. A CROSS JOIN is an inner join. */
struct bound_from {
    enum bound_from_kind kind;
    struct bound_table *table; /* for FROM_TABLE */
    enum bound_join_kind join; /* for FROM_JOIN, like the fields below */
    struct bound_from *left, *right;
    struct expr **conditions; /* conjuncts of ON and USING */
    uint32_t condition_count;
    uint32_t merged_start,
        /* the range of scope.merged that holds this join's USING or NATURAL columns */
        merged_count;
    uint8_t is_swapped; /* The join was written as a RIGHT JOIN, and its sides were swapped. */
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
enum bound_effect {
    EFFECT_ROUTINE = 1,  /* a call of a stored function */
    EFFECT_VOLATILE = 2, /* a call of a function such as RAND or SLEEP, but not SYSDATE */
};
struct bound_subquery {
    enum bound_subquery_kind kind;
    struct bound_query *query;
    /* Receives the result: a value, or 1, 0 or NULL for a predicate. A row subquery fills
     * column_count consecutive slots. */
    uint32_t slot;
    enum program_op comparison; /* the operator of IN, ANY and ALL */
    struct expr *
        *operands; /* the left side of IN, ANY or ALL, one per column, cast for the comparison */
    struct expr **inner_columns; /* the subquery's select items, cast for the comparison */
    struct expr **comparisons; /* for IN, ANY and ALL: operands[i] compared with inner_columns[i] */
    uint32_t column_count;
    uint16_t collation;
    uint8_t is_correlated;
    /* The statement changes a user variable or a table that the subquery reads, so the same outer
     * values may give another result. */
    uint8_t is_volatile;
    uint8_t effects;       /* the calls in the subquery, as bits of enum bound_effect */
    uint32_t *outer_slots; /* slots of enclosing query blocks that the subquery reads */
    uint32_t outer_slot_count;
    /* The outer slots that the subquery reads only inside ANY_VALUE, or through aliases of the
     * outer select list, whose items are checked themselves. ONLY_FULL_GROUP_BY exempts them. */
    uint32_t *exempt_slots;
    uint32_t exempt_slot_count;
};

/* ---- query blocks ---- */

/* Column flags of a result set. The values are those of the MySQL protocol. */
enum bound_origin_flag {
    ORIGIN_NOT_NULL = 1,
    ORIGIN_PRIMARY_KEY = 2,
    ORIGIN_UNIQUE_KEY = 4,
    ORIGIN_MULTIPLE_KEY = 8,
    ORIGIN_BINARY = 128,
    ORIGIN_AUTO_INCREMENT = 512,
    ORIGIN_TIMESTAMP = 1024,
    ORIGIN_NO_DEFAULT = 4096,
    ORIGIN_ON_UPDATE_NOW = 8192,
    ORIGIN_KEY_PART = 16384,
};

/* The facts that a select item's column definition has beyond its type (description.c). They are
 * reported to the client, and have no effect on evaluation. */
struct bound_description {
    uint32_t length;     /* The length in characters, or 0 if it is that of the type. */
    uint8_t is_computed; /* MySQL would not read the value from a base or temporary table. */
    uint8_t is_nullable; /* MySQL reports the item as nullable, even if it is never NULL. */
};

struct bound_item {
    struct expr *expr; /* NULL in the result items of a set operation */
    struct column_type type;
    uint8_t is_nullable;
    /* The item is not deterministic, and a subquery in a later item reads its value from its slot.
     */
    uint8_t is_read_by_subquery;
    uint8_t is_deferred; /* The planner lets a read of the slot compute it (sql/expr/deferred.h). */
    /* The collation coercibility that is common to all operands of a set operation. It is used only
     * if `expr` is NULL. */
    uint8_t coercibility;
    struct slice name; /* name of the result column */
    uint32_t slot;     /* slot that receives the item's value */
    /* The source of a plain column, for the result set's metadata. These are empty for other items.
     */
    struct slice origin_schema, origin_table, origin_alias, origin_column;
    /* The same source as clients are told it. It ends at the first view, because the reader of a
     * view may have no privilege on its tables. */
    struct slice shown_schema, shown_table, shown_column;
    uint16_t origin_flags; /* enum bound_origin_flag */
    struct bound_description description;
};

/* The start or the end of a window frame, relative to the current row. */
struct bound_frame_edge {
    uint8_t kind;     /* enum ast_bound_kind */
    uint8_t has_unit; /* The distance is an INTERVAL. */
    uint8_t unit;     /* enum interval_unit */
    /* The n of n PRECEDING or n FOLLOWING, which is constant during one execution. It counts rows
     * for ROWS, and is a difference of order keys for RANGE. */
    struct expr *distance;
    /* These three serve a RANGE frame with a distance. `limit` computes the current row's order key
     * moved by the distance, and is stored in `limit_slot`. `is_outside` then tests whether another
     * row's non-NULL key lies beyond that limit. */
    struct expr *limit;
    uint32_t limit_slot;
    struct expr *is_outside;
};

/* A window specification. After binding, its keys are constants or read slots, because key
 * expressions are computed once per row before any window (BOUND-5). */
struct bound_window {
    const char *name; /* for error messages */
    struct expr **partition;
    uint32_t partition_count;
    struct bound_order *order;
    uint32_t order_count;
    uint8_t unit;      /* enum ast_frame_unit */
    uint8_t has_frame; /* The SQL text has a frame clause. */
    struct bound_frame_edge start, end;
};

/* A call of a window function: an aggregate with OVER, or a ranking or navigation function (enum
 * window_kind). After binding, its arguments are slots or constants. */
struct bound_window_call {
    const struct bound_window *window;
    struct bound_aggregate function;
    uint32_t item; /* position in the select list, from 1, for error messages; 0 in ORDER BY */
};

/* Semi-join strategies that optimizer hints can disable. */
enum bound_semijoin { SEMIJOIN_FIRSTMATCH = 1, SEMIJOIN_MATERIALIZATION = 2 };
/* The hints JOIN_ORDER, JOIN_PREFIX and JOIN_SUFFIX. Each fixes the relative order of its tables.
 * The last two also place them before or after all other tables. */
enum bound_order_kind { ORDER_IN_TURN, ORDER_FIRST, ORDER_LAST };
struct bound_join_order {
    enum bound_order_kind kind;
    struct bound_table **tables;
    uint32_t table_count;
};

struct bound_select {
    struct bound_from *from;     /* NULL without FROM, in which case there is one input row */
    struct bound_table **tables; /* all tables of `from`, in the order of the SQL text */
    uint32_t table_count;
    struct expr **where; /* conjuncts of WHERE */
    uint32_t where_count;
    /* The block is part of a view that runs with a definer's privileges. Expressions from outside
     * the block must not reveal the rows that it removes (sql/plan/barrier.c). */
    uint8_t is_barrier;
    uint8_t is_grouped; /* The block has GROUP BY or aggregates. */
    uint8_t has_rollup;
    /* GROUPING() is called, so level_slot must hold the number of keys that are not rolled up. */
    uint8_t has_level;
    uint32_t level_slot;
    struct expr **group;   /* group keys */
    uint32_t *group_slots; /* the slot of each key's value after grouping */
    uint32_t group_count;
    struct bound_aggregate *aggregates;
    uint32_t aggregate_count;
    struct expr **having; /* conjuncts of HAVING */
    uint32_t having_count;
    /* Non-deterministic select items that HAVING names by their alias. They are computed once,
     * before HAVING, so that the filter and the result row see the same value. */
    struct bound_item *having_items;
    uint32_t having_item_count;
    struct bound_window **windows;
    struct bound_window_call *window_calls;
    uint32_t window_count, window_call_count;
    /* The keys and arguments of window functions that are expressions. They are computed once per
     * row, before any window is evaluated (BOUND-5). */
    struct bound_item *window_items;
    uint32_t window_item_count;
    struct bound_item *items;
    /* number of items that the client sees; hidden items for ORDER BY follow them */
    uint32_t item_count;
    uint32_t hidden_item_count;
    uint8_t is_distinct;
    uint32_t options; /* enum ast_select_option */
    /* The block's subqueries, by the stage that runs them. Row subqueries run for each row of FROM
     * (WHERE, ON, arguments of aggregates, the select list of an ungrouped block). Group subqueries
     * run for each group (HAVING, the select list of a grouped block). Window subqueries run last,
     * because their left operand is the result of a window function. */
    struct bound_subquery **row_subqueries, **group_subqueries, **window_subqueries;
    uint32_t row_subquery_count, group_subquery_count, window_subquery_count;
    struct bound_join_order *join_orders;
    uint32_t join_order_count;
    /* The semi-join strategies that hints have disabled for this block when it is a subquery (enum
     * bound_semijoin). */
    uint8_t semijoins_off;
    /* The columns of USING and NATURAL. Only the binder reads them. */
    struct merged_column *merged;
    uint32_t merged_count;
};

enum bound_arm_operator { ARM_FIRST, ARM_UNION, ARM_EXCEPT, ARM_INTERSECT };
struct bound_arm {
    enum bound_arm_operator op;
    uint8_t is_all;
    struct bound_select *select; /* Exactly one of select, query and rows is set. */
    struct bound_query *query;
    struct expr ***rows; /* for VALUES ROW(..): row_count lists of column_count expressions */
    uint32_t row_count;
};

struct bound_query {
    struct bound_arm *arms; /* operands of the set operations; a simple query has one */
    uint32_t arm_count;
    uint32_t column_count;
    /* Names and types of the result columns. A query of one SELECT shares that SELECT's items. In a
     * set operation each column has the common type of the operands (arms), and their items are
     * cast to it. */
    struct bound_item *items;
    struct bound_order *order;
    uint32_t order_count;
    struct expr *limit, *offset; /* NULL if absent, otherwise constant during one execution */
    struct bound_cte **ctes;
    uint32_t cte_count;
    const struct ast_into *into;
    uint8_t is_correlated;
    /* Slots of enclosing query blocks that this query reads, as a LATERAL derived table does. For a
     * subquery they are also listed in its bound_subquery. */
    uint32_t *outer_slots;
    uint32_t outer_slot_count;
};

/* ---- INSERT, UPDATE and DELETE ---- */

/* An enforced CHECK constraint, bound over the row that is about to be written. */
struct bound_check {
    const struct check_definition *definition;
    struct expr *condition; /* reads column c from slot bound_checks.row_slot + c */
    uint32_t *columns;      /* positions of the columns that the condition reads */
    uint32_t column_count;
};
struct bound_checks {
    struct bound_check *items;
    uint32_t count;
    /* The first `count` items can be violated by the statement's own assignments. The others, up to
     * all_count, can be violated only if a trigger changes the row. */
    uint32_t all_count;
    uint32_t row_slot;
};

/* The value that is assigned to one column of a written row. */
struct bound_assignment {
    uint32_t column;    /* position in the table definition */
    struct expr *value; /* An EXPR_DEFAULT node stands for the column's default. */
};

/* The generated columns of a written row. They are computed after all other columns are known. */
struct bound_generated {
    /* the generated columns that the statement affects, in the order of evaluation */
    struct bound_assignment *columns;
    uint32_t count;
    /* all generated columns, for a row that a trigger may have changed */
    struct bound_assignment *all;
    uint32_t all_count;
    /* The generated columns' expressions read column c of the row from slot row_slot + c.
     * UINT32_MAX means that they read no column. */
    uint32_t row_slot;
};

/* The WITH CHECK OPTION of the view through which a row is written. The executor puts the new row
 * into the columns' slots, and all conditions must then be true. */
struct bound_view_check {
    struct slice schema, view; /* empty if the statement writes a table directly */
    /* The WHERE conditions of the views. They are stored as assignments so that their subqueries
     * run as those of assigned values do. The `column` field is unused. */
    struct bound_assignment *conditions;
    uint32_t count;
};

struct bound_insert {
    struct bound_table *table; /* the base table that receives the rows */
    struct bound_table *named; /* the table or view that the statement names */
    uint8_t is_replace, is_ignore;
    uint8_t is_load;   /* The query reads the file of LOAD DATA. */
    uint32_t *columns; /* the target column of each value */
    uint32_t column_count;
    /* The rows of VALUES or SET, in order, except for the rows of literals that are in `packed`. */
    struct expr ***rows;
    uint32_t row_count; /* number of rows, including those in `packed` */
    /* Runs of rows that consist only of literals, in the parser's compact form. They belong to the
     * syntax tree, so a plan that has them is never cached. */
    const struct ast_packed_runs *packed;
    struct bound_query *query; /* the query of INSERT .. SELECT, or NULL */
    /* The bound DEFAULT (expression) of each column, or NULL for a column that has none. An omitted
     * column without any default raises ER_NO_DEFAULT_FOR_FIELD (1364) in strict mode. */
    struct expr **default_expressions;
    struct bound_generated generated; /* also used for a row that ON DUPLICATE KEY UPDATE changes */
    /* VALUES(c), the row alias, and column names inside VALUES (..) read column c of the new row
     * from slot new_row_slot + c. UINT32_MAX means that the statement has no such reference. */
    uint32_t new_row_slot;
    struct bound_assignment *on_duplicate;
    uint32_t on_duplicate_count;
    /* ON DUPLICATE KEY UPDATE reads columns of the tables of INSERT .. SELECT. */
    uint8_t reads_source_columns;
    uint8_t reads_target; /* A subquery reads the table that receives the rows. */
    /* `named` is a view that omits the AUTO_INCREMENT column, so LAST_INSERT_ID() is not set. */
    uint8_t hides_auto_increment;
    struct bound_checks checks;
    struct bound_view_check view_check;
    /* the conditions that a stored row must satisfy before `on_duplicate` reads it (BIND-VIEW-6) */
    struct bound_view_check view_filter;
    struct bound_subquery **subqueries;
    uint32_t subquery_count;
    uint8_t *substitutes; /* the backslash_substitute for each column of `query`, or NULL */
};

struct bound_target {
    struct bound_table *table;
    struct bound_assignment *assignments; /* empty for DELETE */
    uint32_t assignment_count;
    struct bound_checks checks; /* the CHECK constraints of an UPDATE */
    struct bound_view_check view_check;
    const struct bound_table *named; /* the table or view that the statement names */
    struct bound_generated generated;
};

/* An UPDATE or a DELETE. In the multi-table form, `source` has more than one table. */
struct bound_modify {
    uint8_t is_delete, is_ignore;
    struct bound_select *source; /* FROM, WHERE and their subqueries, without a select list */
    struct bound_target *targets;
    uint32_t target_count;
    /* Subqueries in the values of SET. Each runs just before its own assignment, because it must
     * see the results of the earlier assignments. */
    struct bound_subquery **set_subqueries;
    uint32_t set_subquery_count;
    struct bound_cte **ctes;
    uint32_t cte_count;
    struct bound_order *order;
    uint32_t order_count;
    struct expr *limit;
};

/* ---- the statement ---- */

/* The security context of a view: the account whose privileges apply to the view's tables. */
struct bound_security {
    /* the outermost view, which errors name so that they reveal nothing inside it */
    struct slice schema, view;
    struct slice user, host; /* the definer, or empty for the account that runs the statement */
};

static inline bool bound_has_definer(const struct bound_security *security) {
    return security != NULL && security->user.size + security->host.size > 0;
}

/* A stored function that the statement calls, and for which it needs EXECUTE. */
struct bound_call {
    const struct bound_security *security; /* NULL if the call is not inside a view. */
    struct slice schema, name;
};

/* The privileges that the statement needs on one table or view, in one security context. They are
 * checked after binding. */
struct bound_access {
    const struct bound_security *security; /* NULL if the statement names the table directly */
    struct slice schema, table;
    const struct table *base; /* NULL for a view or a virtual table */
    /* A set of enum bound_privilege, whose bits are those of enum privilege
     * (sql/catalog/privilege.h). */
    uint32_t privileges;
    uint32_t whole;   /* privileges needed on all columns at once, as by SELECT * */
    uint8_t *columns; /* the privileges needed on each column, or NULL if no column is named */
    const struct bound_table *named; /* the table whose column positions index `columns` */
    struct slice unknown_column;     /* Binding failed because the table lacks this column. */
};
enum bound_privilege {
    NEED_SELECT = 1,
    NEED_INSERT = 2,
    NEED_UPDATE = 4,
    NEED_DELETE = 8,
};

/* One full-text search, MATCH .. AGAINST. It is the same for all rows (sql/bind/match.c). */
struct bound_match {
    const struct bound_table *table;
    uint32_t index;       /* position of the FULLTEXT index in definition->indexes */
    uint8_t mode;         /* enum match_mode */
    uint8_t expands;      /* WITH QUERY EXPANSION */
    struct expr *against; /* the search string, in the character set of the indexed columns */
    /* The number of MATCH calls that use this search, and how many of them are a whole condition,
     * which only tests whether a row matches. If the two differ, some call needs the relevance
     * value, so it must be computed. */
    uint32_t use_count, condition_count;
};

enum bound_kind { BOUND_QUERY, BOUND_INSERT, BOUND_MODIFY };
struct bound_statement {
    /* The number of operators in the expressions outside VALUES. The executor uses it to estimate
     * the work per row, and so how often to yield. */
    uint64_t operator_count;
    enum bound_kind kind;
    union {
        struct bound_query *query;
        struct bound_insert *insert;
        struct bound_modify *modify;
    };
    uint32_t slot_count, table_count;
    /* The number of parameters: first the literals that the plan cache replaced by parameters, then
     * the ? placeholders. */
    uint32_t parameter_count;
    struct bound_access *accesses; /* needed privileges; temporary tables have no entry */
    uint32_t access_count;
    struct bound_call *calls;
    /* all views with SQL SECURITY DEFINER, at any depth */
    const struct bound_security **definer_views;
    uint32_t call_count, definer_view_count;
    const struct table **temporaries; /* temporary tables that the statement reads or writes */
    uint32_t temporary_count;
    /* This is cleared if the statement uses a user or system variable. Functions such as RAND() do
     * not clear it. */
    uint8_t is_deterministic;
    uint8_t has_routine;  /* Stored functions or triggers run other statements inside this one. */
    uint8_t has_triggers; /* A changed table has triggers for the kind of change that is made. */
    uint8_t has_delete_triggers;
    uint8_t has_table_routine; /* The statement calls a stored function that may use tables. */
    /* It calls a function that waits, reads the session's state, or differs from call to call. */
    uint8_t has_volatile_call;
    uint8_t assigns_variables; /* The statement contains @x := value. */
    /* ONLY_FULL_GROUP_BY is off, and a grouped block reads a column that is not a group key. */
    uint8_t has_ungrouped_columns;
    uint8_t locks_for_update;   /* FOR UPDATE locks a table that is not temporary. */
    uint8_t has_locking_clause; /* FOR UPDATE or FOR SHARE applies to some table. */
    /* The binding depends on the current parameter values, so the plan must not be cached. */
    uint8_t depends_on_values;
    uint8_t counts_found_rows; /* The first SELECT has SQL_CALC_FOUND_ROWS. */
    uint32_t rand_state_count;
    uint32_t in_set_count; /* number of long IN lists that are hashed (sql/expr/in_set.h) */
    struct bound_match *matches;
    uint32_t match_count;
    /* The casts of the string literals that are compared with dates (OPERATOR-3). */
    struct expr **compared_dates;
    uint32_t compared_date_count;
};

#endif
