/* sql/exec/exec.h: the executor, which runs a plan on its session's fiber and sends the rows.
 *
 *   (SQL-EXEC-1) An operator's `next` returns STATUS_OK with a row in the slots, STATUS_END, or an
 *       error that it has reported in the diagnostics.
 *   (SQL-EXEC-2) Every loop over rows calls exec_yield. After at most EXEC_YIELD_ROWS rows, that
 *       checks the memory budget and KILL, and counts the rows as work (WAIT-7).
 *   (SQL-EXEC-3) However an execution ends, execution_close closes every scan.
 */
#ifndef SQL_EXEC_EXEC_H
#define SQL_EXEC_EXEC_H

#include "base/spill_files.h"
#include "sql/parse/ast.h"

struct access_observation;
struct cluster;
struct eval_context;
struct dml_fill;
struct dml_hold;
struct exec_copy;
struct plan;
struct plan_node;
struct result_column;
struct result_sink;
struct scan;
struct schema;
struct table;
struct table_definition;
struct txn;
struct txn_work;
struct value;
struct waiter;

/* A row that a statement changes, as it is passed to the table's triggers. */
struct trigger_row {
    const struct table *table;
    enum ast_trigger_time time;
    enum ast_trigger_event event;
    const struct value *old; /* the old values by column; NULL for INSERT */
    struct value *new;       /* NULL for DELETE; a BEFORE trigger may change it, using `arena` */
    struct arena *arena;
};

/* The server-wide counters behind SHOW STATUS, such as Select_scan and Sort_rows. */
struct exec_counts {
    uint64_t scans, ranges, full_joins, range_joins;
    uint64_t sort_scans, sort_ranges, sort_rows, sort_merges;
    uint64_t kept_tables, tables_on_disk, files;
    uint64_t table_scans;            /* as in struct plan_reads */
    uint64_t keys_read, whole_reads; /* keys and ranges requested, and full index scans */
    uint64_t rows_inserted, rows_updated, rows_deleted;
    uint64_t replans; /* executions that were given up for another plan */
};

/* The AUTO_INCREMENT values that a statement has reserved. A statement that locks rows in batches
 * is undone and restarted if it meets another transaction's lock (X16). The restart uses the same
 * values, so that it leaves no gap in the ids. Only the first eight ranges are kept. */
struct id_memo {
    struct id_range {
        uint64_t table_id, next, end;
    } ranges[8];
    uint32_t count;
    bool is_replayed; /* the statement has restarted */
};

/* The first scan of a query, which was opened before the query runs (exec/scan.c). */
struct early_scan {
    const struct plan_node *node;
    struct scan *scan; /* NULL if there is none, or once an execution has taken it over */
};

/* The work after which a query's plan is reviewed, in the unit of struct plan_estimate. */
struct exec_budget {
    const struct txn_work *shard_work;       /* the session's counters */
    uint64_t work_before;                    /* what these had counted before the execution */
    uint64_t row_count;                      /* the rows that the operators have processed */
    struct access_observation *observations; /* indexed by bound_table.number */
    uint64_t work_max;
    /* Raises work_max, or else sets is_exhausted. It may suspend the fiber. */
    void (*review)(struct exec_budget *budget, uint64_t work);
    bool is_exhausted; /* The execution fails, without having sent anything to its sink. */
};
/* Returns the work that has been done since work_before was set. */
uint64_t exec_budget_work(const struct exec_budget *budget);

struct exec_context {
    const struct plan *plan;
    struct txn *txn;
    struct exec_copy *copy; /* the writer of an ALTER TABLE that copies rows; otherwise NULL */
    struct dml_fill *fill;  /* the writer of a CREATE TABLE .. SELECT, or NULL (sql/dml/fill.h) */
    /* The hold that the statement owns, or to which it adds its row, or NULL (sql/dml/hold.h). */
    struct dml_hold *hold;
    struct cluster *cluster;
    const struct schema *schema; /* the schema version that the plan was made for */
    struct waiter *waiter;
    /* Runs the triggers for one row. NULL if no changed table has triggers. */
    enum status (*fire)(void *session, const struct trigger_row *row);
    struct arena *arena; /* the execution's memory, which is freed after the reply to the client */
    struct result_sink *sink;
    /* the context of expressions; the executor sets eval->slots, and the session sets the other
     * fields */
    struct eval_context *eval;
    /* the client's capability flags, of which CLIENT_FOUND_ROWS changes the count of affected rows
     */
    uint32_t capabilities;
    /* the statement runs under autocommit, so a single write request may also carry the commit */
    uint8_t is_autocommit;
    /* The statement may be undone and restarted if it meets a lock while it locks rows in batches
     * (X16). No row may reach `sink` while that is still possible. */
    uint8_t may_restart;
    uint8_t ignores_row_counts;     /* as in struct query */
    uint8_t statement_extent;       /* the statement is the whole transaction */
    uint64_t row_limit;             /* the variable sql_select_limit */
    uint64_t cte_rounds_max;        /* the variable cte_max_recursion_depth */
    uint64_t safe_updates;          /* the variable sql_safe_updates */
    uint32_t sql_mode;              /* the variable sql_mode */
    uint8_t checks_foreign_keys;    /* the variable foreign_key_checks */
    uint8_t has_old_timestamps;     /* a NULL for a TIMESTAMP NOT NULL means the current time */
    uint8_t explains_shards;        /* the variable tessera_explain_shards */
    struct binlog_journal *journal; /* receives the writes of an applier's batch (S9), or NULL */
    /* Returns whether the account has any privilege on the table. Error messages reveal details of
     * other tables only if it has. */
    bool (*may_see)(void *session, const struct table_definition *table);
    /* Returns the session's settings for the binlog (S4b). */
    struct session_state (*state_of)(void *session);
    uint64_t auto_increment_increment, auto_increment_offset;
    uint8_t no_auto_value_on_zero;
    uint64_t insert_id;      /* the first AUTO_INCREMENT value, from SET insert_id; 0 if unset */
    struct id_memo *id_memo; /* NULL if the statement cannot restart and has not restarted */
    struct spill_files *spill_files; /* if NULL, a statement that exceeds its memory fails */
    uint64_t keep_bytes;             /* the memory that one operator may use before it spills */
    struct exec_arena *arenas; /* the arenas that the execution opened, which exec_abandon frees */
    /* the bytes in all arenas of the execution at the last check of the memory budget */
    uint64_t held_bytes;
    struct spill *spills;
    struct exec_pages *pages;      /* the results of exec_pages_open, which exec_abandon frees */
    struct early_scan *early_scan; /* the first scan, if exec_start_early has opened it; or NULL */
    struct exec_counts *counts;    /* the server's counters, or NULL */
    struct exec_budget *budget;    /* NULL if there is none, and once a row has been sent */
    /* For EXPLAIN, the work after which an earlier plan for these values was given up, or 0. */
    uint64_t replaced_work;
    struct measure *measures;   /* one per node for EXPLAIN ANALYZE (measure.h); otherwise NULL */
    uint64_t (*clock_ns)(void); /* the clock for `measures`; NULL uses the waiter's time */
};

/* The outcome of a statement. The session uses it for the OK packet, FOUND_ROWS(), ROW_COUNT() and
 * LAST_INSERT_ID(). */
struct exec_result {
    uint64_t affected_rows, found_rows;
    uint64_t last_insert_id; /* the insert id that the OK packet reports */
    uint64_t generated_id;   /* the first generated id, for LAST_INSERT_ID(); 0 if none */
    uint8_t has_rows;        /* a result set was started, which the session must end */
    bool has_used_insert_id; /* a row has taken the value of SET insert_id */
    uint64_t rows_sent;
    struct slice info; /* the OK packet's text, such as "Records: 3 Duplicates: 0 Warnings: 0" */
};
/* Runs a query and sends its columns and rows to context->sink. The caller ends the result set.
 * Errors are reported in the diagnostics. INSERT, UPDATE and DELETE are run by sql/dml/dml.h. */
MUST_USE enum status exec_query(struct exec_context *context, struct exec_result *result_out);
/* Opens the scan with which the query begins, so that its requests leave now. It does nothing if
 * the plan has no such scan, or if anything fails or warns. The scan lives in context->arena, and a
 * later execution with the same plan, parameters, time and snapshot takes it over. */
void exec_start_early(struct exec_context *context, struct early_scan *early_out);
/* Frees an execution's arenas and spill files. It also works if the execution's fiber was discarded
 * in the middle of the statement. */
void exec_abandon(struct exec_context *context);
/* Returns the result columns of a plan without running it, as a prepared statement needs. */
void exec_describe(const struct plan *plan, struct arena *arena,
                   const struct result_column **columns_out, uint32_t *count_out);

#endif
