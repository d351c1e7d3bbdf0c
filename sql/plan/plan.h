/* sql/plan/plan.h: query plans: trees of operators that are made once and executed many times.
 *
 * A plan is immutable, so the plan cache can share it between executions. Each execution
 * (sql/exec/exec.h) has its own operator state, its own arena, and its own "slots", an array with
 * one value for each column or computed value of the statement. Everything in a plan lives in the
 * plan's arena.
 *
 *   (SQL-PLAN-1) Operators pass rows through the slots. When `next` has returned a row, the slots
 *       that the node defines hold that row's values. A node lists them in `slots`, and an operator
 *       that stores rows (sort, hash join, grouping, lookup join) copies only those.
 *   - Conditions are evaluated as early as possible: in the shards if these can compute them, and
 *     otherwise in the lowest node at which all their slots are filled.
 *   (SQL-PLAN-2) The estimates `rows` and `cost` affect only the choice of a plan, never its
 *       result.
 */
#ifndef SQL_PLAN_PLAN_H
#define SQL_PLAN_PLAN_H

#include "cluster/read.h"
#include "sql/bind/bound.h"
#include "sql/plan/access.h"
#include "sql/plan/rule.h"
#include "sql/plan/shard_advice.h"

enum plan_kind {
    PLAN_ONCE,      /* one row without columns, as for SELECT 1 */
    PLAN_NEVER,     /* no rows, as for WHERE FALSE */
    PLAN_SCAN,      /* rows of a base table */
    PLAN_VIRTUAL,   /* rows of a virtual table */
    PLAN_DERIVED,   /* materializes a derived table or CTE; recursive if it has a `step` */
    PLAN_CTE_WORK,  /* in the step of a recursive CTE, the rows of the previous iteration */
    PLAN_CTE_REUSE, /* a further reference to a CTE, which reads the rows of its DERIVED node */
    PLAN_JSON,      /* rows of a JSON_TABLE */
    PLAN_VALUES,    /* VALUES ROW(..), .. */
    PLAN_LOOKUP,    /* index lookup join, with one request for a batch of outer rows */
    PLAN_HASH,      /* hash join, which builds its table from the inner side */
    PLAN_LOOP,      /* nested loop join over stored inner rows */
    PLAN_LATERAL,   /* lateral join, which runs its inner side again for each outer row */
    PLAN_FILTER,
    /* runs the joins of its input in the shards, for the GROUP or SORT above (shard_join.h) */
    PLAN_SHARD_JOIN,
    PLAN_APPLY,   /* lets the expressions above it run subqueries for each row */
    PLAN_GROUP,   /* aggregation, by hashing or in index order */
    PLAN_PROJECT, /* computes items into their slots */
    PLAN_DISTINCT,
    PLAN_SORT, /* sorts; with a limit it keeps only the first rows */
    PLAN_LIMIT,
    PLAN_SET,    /* UNION, EXCEPT, INTERSECT */
    PLAN_WINDOW, /* window functions; keeps the order of its input */
};

/* A hash join's Bloom filter on one column of a scan. The shards drop the rows whose value is
 * certainly not among the join's keys. */
struct plan_bloom_filter {
    uint32_t column;
    uint16_t collation; /* that in which the join compares strings */
    /* Refers to the slot (an element of the execution's array of values) in which the join stores
     * the filter before the scan begins. */
    struct expr *bloom_filter;
};

/* The monotonic function by which a table is partitioned, if partition pruning uses conditions on
 * its argument (plan/partition.c). */
enum plan_monotone {
    /* no such function: pruning uses key ranges over the partitioning columns themselves */
    MONOTONE_NOT,
    /* For the following values, the table is partitioned by this function of a date column, and
     * pruning uses key ranges over that column. */
    MONOTONE_YEAR,
    MONOTONE_DAYS,
    MONOTONE_SECONDS,
    MONOTONE_EPOCH, /* UNIX_TIMESTAMP */
};
struct plan_pruning {
    const struct access_path *path; /* NULL if the conditions allow no pruning */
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
    uint8_t reads_last; /* the last entry of each run is needed as well as the first */
    /* The column that MIN reads is nullable and has no condition, so its NULLs and its other values
     * are read as two ranges. */
    uint8_t splits_nulls;
};

struct scan_goal;
struct scan_push;
struct plan_scan {
    const struct bound_table *bound;
    struct access_path *path;
    const struct plan_partitions *partitions; /* NULL if all are read or the table has none */
    /* the filter and projection that run in the shards; empty for whole rows */
    struct slice program;
    /* the parameters of the pushed-down program, evaluated when the scan starts */
    struct expr **parameters;
    uint32_t parameter_count;
    const struct row_layout *output; /* layout of the rows that the shards return */
    const uint32_t *output_slots;    /* the slot of each output column, for row_scatter */
    struct bound_column **columns;   /* column i of the output fills the slot of columns[i] */
    uint32_t column_count;
    struct expr **filter; /* conjuncts that the SQL daemon evaluates for each row */
    uint32_t filter_count;
    enum scan_order order;
    uint8_t is_descending;
    struct expr *limit;           /* the LIMIT that is pushed to the shards, or NULL */
    struct expr *offset_in_limit; /* the OFFSET, which is added to `limit`, or NULL */
    /* This is the statement's only scan, so under autocommit a read of one shard may need no
     * snapshot (SCAN_WHOLE_STATEMENT). */
    uint8_t is_whole_statement;
    uint8_t has_long_reads;    /* a request may last many steps if all rows are needed (T13) */
    uint8_t has_large_replies; /* as in scan_spec */
    uint8_t is_one_enough;     /* one row per key is enough, as for a semi-join */
    uint8_t is_gathered;       /* fetched for many runs of a subquery at once (plan/gather.c) */
    /* For UPDATE and DELETE, the slot that receives the whole stored row, so that it passes through
     * sorts and joins like any value. Otherwise UINT32_MAX. */
    uint32_t row_slot;
    struct expr **pushed; /* conjuncts that the program evaluates in the shards */
    uint32_t pushed_count;
    /* The shards aggregate. The output columns are the group keys, followed by the partial
     * aggregates. */
    uint8_t is_grouped;
    /* The shards sort, and each request returns only its first rows, or its first finished groups.
     * Their number, LIMIT plus OFFSET, is the program's last parameter. */
    uint8_t is_top;
    struct expr *top_limit, *top_offset;
    const struct scan_push *top; /* The sort of the rows, for compiling the program again. */
    /* The scan drives a join or a grouping that a LIMIT stops. Its
     * requests start small and grow (plan/presorted.c). */
    uint8_t is_streamed;
    double matching_rows; /* the estimated rows of the whole path that satisfy all conditions */
    /* Bloom filters of hash joins above, which the program also tests (sql/plan/bloom_filter.c). */
    struct plan_bloom_filter *bloom_filters;
    uint32_t bloom_filter_count;
    const struct plan_loose_scan *loose; /* NULL unless this is a loose index scan */
    /* The conditions for which the path was chosen, so that the planner can choose again when it
     * sees what consumes the rows. NULL: the path is final. Execution does not use this. */
    const struct scan_goal *want;
};

/* The slots in which a scan with pushed-down aggregates stores the partial result of one aggregate.
 */
struct plan_partial {
    uint32_t slot;
    uint32_t count_slot; /* the count of an AVG; otherwise UINT32_MAX */
};

enum plan_join_kind {
    JOIN_INNER,
    JOIN_LEFT,
    JOIN_SEMI, /* returns each outer row that has a match, once, without inner columns */
    JOIN_ANTI, /* returns each outer row that has no match, with NULL in the inner slots */
};

struct plan_join {
    enum plan_join_kind kind;
    struct expr **outer_keys, **inner_keys; /* the two sides of each equality of a hash join */
    uint16_t *key_collations;
    uint8_t *is_null_safe; /* for each key, whether it is from <=>, so that NULL matches NULL */
    uint32_t key_count;
    /* For each key of a hash join, the slot that receives its Bloom filter, or UINT32_MAX. The
     * pointer is NULL if the join builds no filters. */
    uint32_t *bloom_filter_slots;
    struct expr **conditions; /* the conditions that are evaluated for each pair of rows */
    uint32_t condition_count;
    uint32_t hashed_count; /* In a hash join, the number of leading conditions that are its keys. */
    /* In a lookup join, the number of conditions that the lookup keys already guarantee. */
    uint32_t decided_count;
    struct plan_node *apply; /* subqueries of the conditions, run for each pair, or NULL */
    /* In a lateral join, the scans that are fetched for many outer rows at once (plan/gather.c). */
    struct plan_node **gathered;
    uint32_t gathered_count;
    uint8_t keeps_order; /* a lookup join must keep the order of its outer rows */
    /* If a lookup's path is more than one key, the most outer rows that share a request. */
    uint32_t range_batch_rows;
    /* The join is an automatic index for a correlated subquery. Its hash table is kept between the
     * runs of the subquery, and its outer side is a PLAN_ONCE that gives one row per run
     * (plan/automatic_index.c). */
    uint8_t is_automatic_index;
    /* The outer side of this lateral join has at most one row (rewrite/constant_table.c). */
    uint8_t has_constant_input;
};

static inline bool plan_join_has_bloom_filter(const struct plan_join *join) {
    for (uint32_t i = 0; join->bloom_filter_slots != NULL && i < join->key_count; i++)
        if (join->bloom_filter_slots[i] != UINT32_MAX) return true;
    return false;
}

struct group_finisher;
struct plan_shard_join;
struct plan_group {
    struct expr **keys;
    uint32_t *key_slots;
    uint32_t key_count;
    const struct bound_aggregate *aggregates;
    uint32_t aggregate_count;
    uint8_t has_rollup, has_level;
    uint32_t level_slot; /* with has_level, receives the number of keys that are not rolled up */
    /* One entry per aggregate if the scan below aggregates in the shards, or else NULL. A DISTINCT
     * aggregate has no partial result. The shards group by its arguments instead. */
    const struct plan_partial *partials;
    /* Unless it locks, the scan below returns the partial results of each group one after the
     * other, and within a group those with equal DISTINCT arguments. */
    uint8_t is_ordered;
    /* The input is sorted by these columns, which are equal in all rows of a group. The operator
     * returns its groups whenever they change (PRESORTED-2). */
    struct expr **run_keys;
    uint32_t run_key_count;
    /* Not NULL if the shards can finish groups (plan/group_order.c). Execution does not use it. */
    struct group_finisher *finisher;
    /* The joins below if they may run in the shards and give partial aggregates, or else NULL. */
    const struct plan_shard_join *shard_join;
};

/* Window functions that share PARTITION BY and ORDER BY. The input is sorted by both. */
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
    /* The subquery's scans that are fetched for many outer rows at once (plan/gather.c). */
    struct plan_node **gathered;
    uint32_t gathered_count;
    /* The subquery is volatile, and runs for each row even if it is not correlated. */
    uint8_t always_runs;
    uint8_t runs_early; /* It runs before its result is read (APPLY-4). */
    uint8_t is_quiet;   /* plan_subquery_is_quiet holds. This is set only with runs_early. */
    uint8_t may_try;    /* A run that raises an error or a warning can be discarded. */
    /* A row reads the subquery if it passes `guards`, and `reader` then does. `reader` is NULL if
     * that cannot be predicted (SUBQUERY-REACH-1). */
    struct expr **guards, *reader;
    uint32_t guard_count;
};

struct plan_set_arm {
    enum bound_arm_operator op;
    uint8_t is_all;
    struct plan_query *plan;
};

/* A one-time filter: conditions that do not depend on the node's rows. They are evaluated once,
 * before the first row, and if one is not true the node reads nothing. */
struct plan_gate {
    struct expr **conditions;
    uint32_t count;
    uint8_t is_shut; /* a condition is known to be false at planning, so the node is PLAN_NEVER */
};

struct plan_node {
    enum plan_kind kind;
    struct plan_node *input, *inner; /* `inner` is the right side of a join */
    /* the elements of the execution's array of values that make up a row of this node (SQL-PLAN-1)
     */
    uint32_t *slots;
    uint32_t slot_count;
    double rows, cost;      /* estimates, which affect only the choice of a plan (SQL-PLAN-2) */
    uint8_t may_stop_early; /* its consumer may stop early, so it starts with small batches */
    struct plan_gate gate;
    /* If `sorted_by` is not NULL, the node puts its rows into the order of the first `sorted_count`
     * keys of that ORDER BY, and a sort above relies on it (plan/presorted.c). */
    const struct bound_order *sorted_by;
    uint32_t sorted_count;
    union {
        /* for a SCAN node, including the one on the inner side of a lookup join */
        struct plan_scan *scan;
        struct {
            const struct bound_table *table; /* the table of a VIRTUAL, DERIVED or JSON node */
            /* for a virtual table, the FILTER above it, whose conditions it uses to skip rows
             * early; or NULL */
            const struct plan_node *above;
        };
        struct plan_join *join;
        const struct plan_shard_join *shard_join;
        struct {
            struct expr **conditions;
            uint32_t condition_count;
        } filter;
        struct {
            struct plan_apply *items;
            uint32_t count;
            uint8_t is_first; /* the subqueries run once, before the input's first row */
        } apply;
        struct plan_group *group;
        struct {
            const struct bound_item *items;
            uint32_t count;
            /* For DISTINCT, the number of further items that are not compared. They keep the values
             * of the first of the equal rows. */
            uint32_t hidden_count;
            uint8_t keeps_order; /* DISTINCT must keep the order of its input, for ORDER BY */
        } project;
        struct {
            const struct bound_order *order;
            uint32_t order_count;
            struct expr *limit, *offset; /* for a top-N sort; NULL keeps all rows */
            uint8_t is_distinct;         /* keep only the first of rows with equal sort keys */
            /* The number of leading sort keys by which the input is already ordered, unless
             * exec_is_presorted finds otherwise. */
            uint32_t presorted_count;
        } sort;
        struct {
            struct expr *limit, *offset;
            uint8_t counts_all;   /* count the rows after the LIMIT too (SQL_CALC_FOUND_ROWS) */
            uint8_t keeps_offset; /* also return the OFFSET rows, which a LIMIT above skips */
        } limit;
        struct {
            struct plan_set_arm *arms;
            uint32_t arm_count;
            const struct bound_item *items;
            uint32_t item_count;
            uint8_t is_of_one_table; /* an index merge, not a UNION in the SQL text */
            /* The arms are plans of the same tables, and their gates let only one of them run. */
            uint8_t is_choice;
        } set;
        struct {
            struct expr ***rows;
            uint32_t row_count;
        } values;
        struct plan_window *window;
    };
    /* For DERIVED, the query to materialize. In a recursive CTE, `query` is the seed, and `step` is
     * repeated over the rows of the previous iteration. */
    struct plan_query *query, *step;
    const uint16_t *collations; /* DERIVED: each column's collation, for UNION DISTINCT */
    struct expr *step_limit, *step_offset; /* LIMIT and OFFSET of a recursive CTE, or NULL */
    uint8_t is_distinct;                   /* the recursive CTE uses UNION DISTINCT */
    /* for a DERIVED node, its query reads columns of other tables or of enclosing queries */
    uint8_t is_correlated;
    /* for a reference to a CTE (CTE_WORK or CTE_REUSE), the DERIVED node that computes its rows */
    const struct plan_node *owner;
    uint32_t depth;  /* height of the operator tree below it, within the same query */
    uint32_t number; /* index of the operator's state in an execution */
};

/* Returns the scan of a SCAN node or of a lookup join, and NULL for any other node. */
static inline struct plan_scan *plan_scan_of(const struct plan_node *node) {
    if (node->kind == PLAN_LOOKUP) return node->inner->scan;
    return node->kind == PLAN_SCAN ? node->scan : NULL;
}

static inline bool plan_is_automatic_index(const struct plan_node *node) {
    return node->kind == PLAN_HASH && node->join->is_automatic_index;
}

/* Returns whether the node is a sort that usually passes its rows on unchanged. */
static inline bool plan_is_presorted(const struct plan_node *node) {
    return node->kind == PLAN_SORT && node->sort.order_count > 0 &&
           node->sort.presorted_count == node->sort.order_count;
}

/* The plan of one query: its root operator and its result columns. */
struct plan_query {
    struct plan_node *root;
    const struct bound_item *items;
    uint32_t item_count;
    const struct bound_query *bound;
};

/* The plan of an UPDATE or DELETE. sql/dml/dml.h takes the assignments from the bound statement. */
struct plan_modify {
    const struct bound_modify *bound;
    struct plan_node *source; /* returns the rows to change, each target's in row_slots[target] */
    uint32_t *row_slots;
    /* For each target and assignment, the subqueries that the value reads, or NULL. */
    struct plan_node ***applies;
    /* for each target and condition of WITH CHECK OPTION, the subqueries that it reads, or NULL */
    struct plan_node ***view_applies;
    /* The source could read a changed row again, so all rows are read before any is written. */
    uint8_t moves_rows;
    uint8_t takes_keys;         /* a unique key value may be removed, which can affect child rows */
    uint8_t writes_may_wait;    /* a write may need more locks than that of the row that was read */
    struct plan_change *change; /* the statement in a form that the shards run, or NULL */
};

/* An UPDATE or DELETE that the shards run by themselves (txn_change). It is used only in strict
 * mode and without IGNORE, because only the SQL daemon can produce warnings. */
struct plan_change {
    struct plan_gate gate;
    const struct bound_table *bound;
    struct access_path *path;
    /* the partitions to change; NULL if all may be affected or the table has none */
    const struct plan_partitions *partitions;
    struct slice program;
    struct expr **parameters;
    uint32_t parameter_count;
    struct expr *limit; /* the statement's LIMIT, or NULL */
    /* The UPDATE assigns an indexed column of a table that has child tables. The executor must not
     * push it down if a foreign key references that column. */
    bool assigns_parent_index;
};

/* The size that a table had at planning. The plan is made again when the size has changed a lot
 * (plan/size.c). */
struct plan_size {
    const struct table *table;
    uint64_t rows;
    uint8_t is_known; /* false if there were no statistics and ASSUMED_TABLE_ROWS was assumed */
};

/* The amounts that one execution adds to MySQL's status counters, such as Select_scan
 * (plan/reads.c). All are 0 for a lookup by unique key. */
struct plan_reads {
    uint32_t scans, ranges, full_joins, range_joins;
    uint32_t table_scans; /* the scans for which MySQL sets NO_INDEX_USED */
    uint32_t kept_tables; /* intermediate results that MySQL would count as temporary tables */
    struct shard_advice_list advice; /* for the statement's digest, if it uses several shards */
    /* The tables with their indexes, the join methods and the sorts, in the order of execution, as
     * in "full scan of orders, items using PRIMARY, lookup join, sort". It has no values, so it
     * differs only if the plan does. No step is added once it has PLAN_OUTLINE_BYTES. */
    struct slice outline;
};
#define PLAN_OUTLINE_BYTES 250

/* The planner's estimate of the work of one execution (plan/budget.c). */
struct plan_estimate {
    /* The rows that the shards examine and the operators pass on, plus WORK_OF_REQUEST for each
     * request. It is 0 for a lookup by unique key, and unless the statement is a plain query. */
    double work;
    bool has_budget;  /* The statement may be planned again while it runs (BUDGET-1). */
    uint64_t shape;   /* a hash of the operators, their tables and their indexes */
    bool stops_early; /* `work` assumes that a LIMIT ends a scan long before its last row */
};
#define WORK_OF_REQUEST 20

/* A table's conditions whose selectivity has affected the plan. The plan cache reuses the plan only
 * for values that give a similar selectivity (RANGE-3). */
struct plan_filter {
    struct bound_table *table;
    struct expr **conjuncts;
    uint32_t conjunct_count;
};

struct plan_bundle;
struct plan {
    const struct bound_statement *bound;
    enum bound_kind kind;
    struct plan_query *query; /* of a SELECT, or the source of INSERT .. SELECT */
    /* the result columns of a SELECT (exec_describe), or NULL if each execution derives them */
    const struct result_column *columns;
    struct plan_modify *modify;
    const struct plan_bundle *bundle; /* the scans that share a request (bundle.h), or NULL */
    struct plan_node *values_apply;   /* the subqueries of an INSERT's VALUES, or NULL */
    struct plan_node **on_duplicate;  /* subqueries of each ON DUPLICATE KEY UPDATE assignment */
    /* subqueries of each condition of an INSERT's view_check and view_filter */
    struct plan_node **view_applies, **filter_applies;
    uint8_t blind_upsert; /* enum upsert_mode: how an INSERT may overwrite rows unread (X23) */
    uint32_t node_count, slot_count; /* slot_count includes the slots that the planner added */
    uint8_t locks_rows;              /* at least one scan locks rows */
    /* After it has locked one row, the statement may lock a related one, through a join, a
     * subquery, a stored program or a write. Locking rows in batches then takes the locks in
     * another order than InnoDB does, so the statement restarts row by row if it meets a lock
     * (X16). */
    uint8_t has_lock_steps;
    uint64_t rules_used; /* the rules that fired, as bits of enum plan_rule */
    struct plan_reads reads;
    struct plan_estimate estimate;
    /* the sizes of the tables at planning; empty for a lookup by unique key, whose plan never
     * changes */
    struct plan_size *sizes;
    uint32_t size_count;
    /* The plan's choices depended on the values in these key ranges, guards, filters, constants
     * and bands. `classes` holds a coarse estimate for each of them, in this order. The plan is
     * reused only for values that give the same classes (plan/range.c). */
    const struct access_path **ranges;
    uint32_t range_count;
    struct expr_guards guards;
    struct plan_filter *filters;
    uint32_t filter_count;
    const struct expr **constants; /* Their class says whether they raise a condition (RANGE-4). */
    uint32_t constant_count;
    struct access_band *bands;
    uint32_t band_count;
    bool has_views; /* A class says whether the plan lacks the views' barriers (BARRIER-4). */
    /* If not NULL, the plan also depended on the size of this LIMIT. The last entry of `classes` is
     * its order of magnitude at planning (FIRST-ROWS-3). */
    const struct expr *limit, *offset;
    uint8_t *classes;
    uint32_t class_count;
    bool counts_ranges; /* The classes may come from index dives (RANGE-5). */
};

/* The observations of an execution that has exceeded its budget, which guide the next plan. */
struct plan_feedback {
    const struct access_observation *observations; /* indexed by bound_table.number */
    uint32_t observation_count;
    bool expects_late_rows; /* It has not found the rows of a LIMIT early (BUDGET-2). */
};

struct range_counter;
struct plan_input {
    struct arena *arena;   /* receives the plan; the bound statement lives there too */
    struct arena *sets;    /* scratch memory for planning; NULL means `arena` */
    struct waiter *waiter; /* lets long planning yield and be killed; may be NULL */
    struct diagnostics *diagnostics;
    const struct bound_statement *bound;
    /* Returns a table's statistics, or NULL if there are none. It may wait for them. */
    const struct table_statistics *(*statistics)(void *context, const struct table *table);
    /* Requests a table's statistics without waiting, so that several requests can overlap. May be
     * NULL. */
    const struct table_statistics *(*statistics_request)(void *context, const struct table *table);
    /* Works like `statistics`, but always waits briefly for missing ones. It may be NULL. */
    const struct table_statistics *(*statistics_await)(void *context, const struct table *table);
    void *statistics_context;
    struct range_counter *counter; /* Supplies the sizes of rare values. It may be NULL. */
    /* Supplies the values of literals and parameters, for estimates only. Errors and warnings of
     * such evaluations are discarded. NULL if there are no values yet. */
    struct eval_context *eval;
    uint64_t rules_off;            /* the disabled rules, as bits of enum plan_rule */
    uint8_t is_serializable;       /* The isolation level may make plain reads lock their rows. */
    struct plan_feedback feedback; /* zeroed unless the statement is planned again */
    /* The account may read all tables of the statement's views by itself (BARRIER-4). */
    bool reads_view_tables;
    uint8_t format_level; /* The cluster's level, which limits the instructions of programs. */
};
/* Plans a bound statement. The plan is allocated in input->arena. Errors are reported in
 * input->diagnostics, for example ER_NOT_SUPPORTED_YET (1235) if no operator implements a
 * construct. */
MUST_USE enum status plan_statement(const struct plan_input *input, struct plan **plan_out);
/* Returns whether a table has grown or shrunk so much that the statement should be planned again.
 */
bool plan_is_outgrown(const struct plan *plan, const struct plan_input *input);
/* Computes coarse size classes for the plan's key ranges, guards and LIMIT, with the
 * literals and parameters in `input`. If they differ from plan->classes, another plan may be
 * better. */
void plan_classify(const struct plan *plan, const struct plan_input *input,
                   struct slice *classes_out);

#endif
