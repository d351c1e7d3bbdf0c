/* sql/plan/plan.h: how a bound statement is computed: a tree of operators, made once, executed many
 * times.
 *
 * A plan is immutable and shared by all executions (plan cache): an execution (sql/exec/exec.h) has
 * its own slots, operators' state and arena. Everything in a plan lives in the plan's arena.
 *
 *   (SQL-PLAN-1) Operators hand rows on in the statement's slots: after `next` returned a row, the
 *       slots that the node defines have that row's values. A node names the slots that it defines
 *       in `slots`; what keeps rows (sort, hash, group, look-up join) copies just those.
 *   - Conditions are tried as low as possible: pushed to the fragments where they can be computed
 *     there, else in the first node that has all their slots.
 *   (SQL-PLAN-2) Estimates (rows, cost) only choose; nothing depends on them for correctness.
 */
#ifndef SQL_PLAN_PLAN_H
#define SQL_PLAN_PLAN_H

#include "sql/bind/bound.h"
#include "sql/plan/access.h"
#include "sql/plan/rule.h"

enum plan_kind {
    PLAN_ONCE,    /* one row without columns: SELECT 1 */
    PLAN_NEVER,   /* no row: WHERE FALSE, LIMIT 0 */
    PLAN_SCAN,    /* rows of a base table */
    PLAN_VIRTUAL, /* rows of a virtual table */
    PLAN_DERIVED, /* rows of a query, kept and given: derived tables, CTEs; with `step` recursive */
    PLAN_WORK,    /* in the step of a recursive CTE: rows of the round before */
    PLAN_AGAIN,   /* a CTE that is named once more: the rows that its first DERIVED keeps */
    PLAN_JSON,    /* rows of a JSON_TABLE */
    PLAN_VALUES,  /* VALUES ROW(..), .. */
    PLAN_LOOKUP,  /* join: for a batch of outer rows, the inner rows by key in one request */
    PLAN_HASH,    /* join: inner rows kept in a hash table by the equal columns */
    PLAN_LOOP,    /* join: inner rows kept, all compared */
    PLAN_EACH,    /* join: inner rows made anew for each outer row, which they read */
    PLAN_FILTER,
    PLAN_APPLY,   /* fills the slots of subqueries for each row */
    PLAN_GROUP,   /* aggregates; input in any order */
    PLAN_PROJECT, /* computes items into their slots */
    PLAN_DISTINCT,
    PLAN_SORT, /* with limit: keeps the first only */
    PLAN_LIMIT,
    PLAN_SET,    /* UNION, EXCEPT, INTERSECT */
    PLAN_WINDOW, /* window functions; rows stay in their order */
};

/* Rows whose column has none of the keys that a join is looking for are not brought. */
struct plan_bloom_filter {
    uint32_t column;
    struct expr *bloom_filter; /* the slot that the join fills before the scan begins */
};

/* What is read of one base table, and how. */
/* What conditions say of the columns that choose a row's partition (plan/partition.c). */
enum plan_monotone {
    MONOTONE_NOT, /* the path is about these columns */
    /* it is about a column, of which the partitions' expression is this, which never falls */
    MONOTONE_YEAR,
    MONOTONE_DAYS,
    MONOTONE_SECONDS,
    MONOTONE_EPOCH, /* UNIX_TIMESTAMP */
};
struct plan_pruning {
    const struct access_path *path; /* NULL: they say nothing */
    enum plan_monotone monotone;
};
struct plan_partitions {
    struct plan_pruning partitions, subpartitions;
};

/* A loose index scan (plan/loose_scan.c) reads only the ends of each run of index entries that are
 * equal in their first `prefix_count` parts. */
struct plan_loose_scan {
    uint32_t prefix_count;
    const struct access_path *suffix; /* the intervals of the parts after the prefix */
    uint64_t seeks_max;               /* after this many prefixes the rest is read in full */
    uint8_t reads_last;               /* the last entry of each run is needed as well */
    uint8_t splits_nulls; /* the part after those of `suffix` is aggregated and may be NULL */
};

struct scan_goal;
struct plan_scan {
    const struct bound_table *bound;
    struct access_path *path;
    const struct plan_partitions *partitions; /* NULL: all are read, or there are none */
    struct slice program;                     /* pushed filter and outputs; empty: whole rows */
    struct expr **parameters; /* of the program, evaluated at the start of an execution */
    uint32_t parameter_count;
    const struct row_layout *output; /* of the rows that come back */
    const uint32_t *output_slots;    /* by column of the output, for row_scatter */
    struct bound_column **columns;   /* column i of the output fills the slot of columns[i] */
    uint32_t column_count;
    struct expr **filter; /* conjuncts that are tried here, row by row */
    uint32_t filter_count;
    enum scan_order order;
    uint8_t is_descending;
    struct expr *limit;           /* pushed, with the offset in it; or NULL */
    struct expr *offset_in_limit; /* added to it; or NULL */
    uint8_t is_whole_statement;   /* SCAN_WHOLE_STATEMENT */
    uint8_t is_one_enough;        /* of each position: a join only asks whether there is one */
    uint8_t is_gathered;          /* asked for many outer rows at once (plan/gather.c) */
    /* UPDATE, DELETE: the row's bytes go into this slot, so that whatever keeps rows keeps them
     * too; UINT32_MAX: not. */
    uint32_t row_slot;
    struct expr **pushed; /* conjuncts that the program tries */
    uint32_t pushed_count;
    /* Aggregates pushed: the program groups; output columns are group keys, then partial
     * aggregates. */
    uint8_t is_grouped;
    /* Top-n pushed: the program gives the first rows of each request's; how many, limit and offset
     * together, is its last parameter. */
    uint8_t is_top;
    struct expr *top_limit, *top_offset;
    /* (rewrite/first_rows.c) Its slot says how many rows are to be given, NULL: all. A scan that
     * has fewer leaves NULL there. NULL: it has no such slot. */
    const struct bound_column *trial;
    /* (sql/plan/bloom_filter.c) tried by the program, too */
    struct plan_bloom_filter *bloom_filters;
    uint32_t bloom_filter_count;
    const struct plan_loose_scan *loose; /* or NULL */
    /* The conditions for which the path was chosen, so that the planner can choose again when it
     * sees what consumes the rows. NULL: the path is final. Execution does not use this. */
    const struct scan_goal *want;
};

/* Where a scan with pushed aggregates leaves the partial results of one aggregate. */
struct plan_partial {
    uint32_t slot;
    uint32_t count_slot; /* AVG; UINT32_MAX: there is none */
};

enum plan_join_kind {
    JOIN_INNER,
    JOIN_LEFT,
    JOIN_SEMI, /* an outer row that has a match, once, without it */
    JOIN_ANTI, /* one that has none */
};

struct plan_join {
    enum plan_join_kind kind;
    struct expr **outer_keys, **inner_keys; /* HASH: equal pairs of one type */
    uint16_t *key_collations;
    uint8_t *is_null_safe; /* by key: it is of <=>, so NULL finds NULL */
    uint32_t key_count;
    /* HASH: by key, where its sieve is left; UINT32_MAX: none. NULL: none */
    uint32_t *bloom_filter_slots;
    struct expr **conditions; /* the rest of ON, over both sides */
    uint32_t condition_count;
    uint32_t hashed_count;   /* HASH: so many of the first of those are its pairs of keys */
    uint32_t decided_count;  /* LOOKUP: of those, what is true of all rows that the keys find */
    struct plan_node *apply; /* subqueries that the conditions read, run for each pair; or NULL */
    uint8_t keeps_order;     /* LOOKUP: its rows must come in the order of the outer ones */
    uint8_t is_automatic_index; /* HASH: the outer side is ONCE (plan/automatic_index.c) */
};

struct plan_group {
    struct expr **keys;
    uint32_t *key_slots;
    uint32_t key_count;
    const struct bound_aggregate *aggregates;
    uint32_t aggregate_count;
    uint8_t has_rollup, has_level;
    uint32_t level_slot; /* has_level: keys that are in force */
    const struct plan_partial
        *partials; /* one an aggregate, of a PLAN_SCAN that is_grouped; or NULL */
};

/* Functions over windows that have partition and order in common; the input is sorted by both. */
struct plan_window {
    struct expr **partition;
    uint32_t partition_count;
    const struct bound_order *order;
    uint32_t order_count;
    const struct bound_window_call **calls;
    uint32_t call_count;
};

struct plan_apply {
    struct bound_subquery *subquery;
    struct plan_query *plan;
    struct plan_node **gathered; /* its scans that many rows ask together (plan/gather.c) */
    uint32_t gathered_count;
    uint8_t uses_variables; /* it runs for each row, even if it reads nothing of the row */
};

struct plan_set_arm {
    enum bound_arm_operator op;
    uint8_t is_all;
    struct plan_query *plan;
};

/* Conditions that read none of the node's rows: they are tried once, before the first one, and when
 * one fails nothing is read. */
struct plan_gate {
    struct expr **conditions;
    uint32_t count;
    uint8_t is_shut; /* planning knows that one fails: the node is a NEVER */
};

struct plan_node {
    enum plan_kind kind;
    struct plan_node *input, *inner; /* inner: right side of joins */
    uint32_t *slots;                 /* (SQL-PLAN-1) that the node and its inputs define */
    uint32_t slot_count;
    double rows, cost; /* SQL-PLAN-2 */
    uint8_t is_hasty;  /* who reads it may stop soon: it asks for few rows at first */
    struct plan_gate gate;
    union {
        struct plan_scan *scan; /* SCAN, and the inner side of LOOKUP */
        struct {
            const struct bound_table *table; /* VIRTUAL, DERIVED, JSON */
            const struct plan_node *above;   /* VIRTUAL: the conditions on its rows, or NULL */
        };
        struct plan_join *join;
        struct {
            struct expr **conditions;
            uint32_t condition_count;
        } filter;
        struct {
            struct plan_apply *items;
            uint32_t count;
            uint8_t is_first; /* once, before the input's first row */
        } apply;
        struct plan_group *group;
        struct {
            const struct bound_item *items;
            uint32_t count;
            uint32_t hidden_count; /* DISTINCT: items behind those, of the first of equal rows */
            uint8_t keeps_order;   /* DISTINCT: ORDER BY counts on that of its input */
        } project;
        struct {
            const struct bound_order *order;
            uint32_t order_count;
            struct expr *limit, *offset; /* top-n: NULL keeps all */
            uint8_t is_distinct; /* of rows that are equal in all of `order`, only the first */
            const struct bound_column *trial; /* that of a scan below; or NULL */
            /* The trial's scan has the order of only so many first keys (SORT-2). 0: of all. */
            uint32_t trial_key_count;
        } sort;
        struct {
            struct expr *limit, *offset;
            uint8_t counts_all;   /* SQL_CALC_FOUND_ROWS */
            uint8_t keeps_offset; /* rows of the offset pass, too: a LIMIT above counts them */
        } limit;
        struct {
            struct plan_set_arm *arms;
            uint32_t arm_count;
            const struct bound_item *items;
            uint32_t item_count;
            uint8_t is_of_one_table; /* the planner's own: ranges of a table's indexes */
        } set;
        struct {
            struct expr ***rows;
            uint32_t row_count;
        } values;
        struct plan_window *window;
    };
    /* DERIVED: the query; of a recursive CTE the seed, and what is repeated over the rows of the
     * round before. */
    struct plan_query *query, *step;
    const uint16_t *collations; /* DERIVED: by column, for DISTINCT */
    struct expr *step_limit,
        *step_offset;              /* DERIVED with step: rows that are made and given; NULL: all */
    uint8_t is_distinct;           /* DERIVED with step: UNION DISTINCT */
    uint8_t is_correlated;         /* DERIVED: reads slots of other tables or blocks */
    const struct plan_node *owner; /* WORK, AGAIN: the DERIVED */
    uint32_t depth;                /* of the operators below it in the same query */
    uint32_t number;               /* place of the operator's state in an execution */
};

static inline bool plan_is_automatic_index(const struct plan_node *node) {
    return node->kind == PLAN_HASH && node->join->is_automatic_index;
}

/* A query: its operators and what it returns. */
struct plan_query {
    struct plan_node *root;
    const struct bound_item *items;
    uint32_t item_count;
    const struct bound_query *bound;
};

/* INSERT, UPDATE, DELETE (sql/dml/dml.h reads the bound statement for the rest). */
struct plan_modify {
    const struct bound_modify *bound;
    struct plan_node *source; /* rows to change, each target's bytes in row_slots[target] */
    uint32_t *row_slots;
    struct plan_node ***applies; /* by target and assignment: subqueries of the value, or NULL */
    struct plan_node ***view_applies; /* the same of bound_target.view_check */
    /* a changed row could be met again by the source: all are read before any is written */
    uint8_t moves_rows;
    uint8_t takes_keys;         /* a value of a unique key may go, and children with it */
    uint8_t writes_may_wait;    /* a write needs other locks than that of the row that was read */
    struct plan_change *change; /* the whole statement as one request to the fragments; or NULL */
};

/* UPDATE and DELETE where the rows are (txn_change). Only for statements in strict mode without
 * IGNORE: warnings are made where the rows are read. */
struct plan_change {
    struct plan_gate gate;
    const struct bound_table *bound;
    struct access_path *path;
    const struct plan_partitions *partitions; /* as a scan's */
    struct slice program;
    struct expr **parameters;
    uint32_t parameter_count;
    struct expr *limit; /* or NULL */
};

/* What the plan was made for: it is outgrown when a table is no longer about as large. */
struct plan_size {
    const struct table *table;
    uint64_t rows;
    uint8_t is_known; /* else ROWS_SUPPOSED */
};

/* How often it reads in which way (plan/reads.c); all 0 for whole keys. */
struct plan_reads {
    uint32_t scans, ranges, full_joins, range_joins;
    uint32_t kept_tables; /* of what it makes on the way */
};

/* A table whose conditions decided, by what they leave of it, whether an index is skipped through.
 */
struct plan_skipping {
    struct bound_table *table;
    struct expr **conjuncts;
    uint32_t conjunct_count;
};

struct plan {
    const struct bound_statement *bound;
    enum bound_kind kind;
    struct plan_query *query; /* QUERY; also INSERT .. SELECT's */
    struct plan_modify *modify;
    struct plan_query **subquery_plans; /* of INSERT's expressions; NULL: one of those below */
    struct plan_node **on_duplicate;    /* as plan_modify.applies */
    struct plan_node **view_applies;    /* of INSERT's view_check */
    uint32_t node_count, slot_count; /* more than the bound statement's: see plan_scan.row_slot */
    uint8_t locks_rows;              /* a scan of it has a lock mode */
    /* After a row is read, a later step may lock another row: a join, a subquery, a stored program
     * or a write. Batches then change the order of the locks (X16). */
    uint8_t has_lock_steps;
    uint64_t rules_used; /* bits of enum plan_rule */
    struct plan_reads reads;
    struct plan_size *sizes; /* none when there was nothing to choose: whole keys of one table */
    uint32_t size_count;
    /* Ranges that were weighed, patterns that decided what is pushed, tables that may be skipped
     * through, and the classes that their values had, in this order (plan/range.c). */
    const struct access_path **ranges;
    uint32_t range_count;
    struct expr_patterns patterns;
    struct plan_skipping *skippings;
    uint32_t skipping_count;
    const struct expr *limit, *offset; /* (FIRST-ROWS-3) has the last class; NULL: none */
    uint8_t *classes;
    uint32_t class_count;
};

struct plan_input {
    struct arena *arena;   /* the plan's; the bound statement lives there too */
    struct arena *sets;    /* for what planning alone needs; NULL: the plan's */
    struct waiter *waiter; /* gives way now and then; NULL: never */
    struct diagnostics *diagnostics;
    const struct bound_statement *bound;
    /* Row counts for costs; may answer NULL. */
    const struct table_statistics *(*statistics)(void *context, const struct table *table);
    /* Where that waits for them: the same without waiting, to send the question; or NULL. */
    const struct table_statistics *(*statistics_request)(void *context, const struct table *table);
    void *statistics_context;
    /* Values of literals and ?, for estimates alone: what evaluating says is not kept. NULL: there
     * are none. */
    struct eval_context *eval;
    uint64_t rules_off; /* bits of enum plan_rule */
};
/* Errors (1235 for what no operator does yet) are in the diagnostics. */
MUST_USE enum status plan_statement(const struct plan_input *input, struct plan **plan_out);
/* Tables have grown or shrunk so much since that it is worth to plan anew. */
bool plan_is_outgrown(const struct plan *plan, const struct plan_input *input);
/* The classes of the plan's ranges and patterns with these values: if they are not plan->classes,
 * another plan may be better. */
void plan_weigh(const struct plan *plan, const struct plan_input *input, struct slice *classes_out);

#endif
