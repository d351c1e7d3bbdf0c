/* sql/exec/exec.h: running a plan: one execution on its session's fiber, rows into the sink.
 *
 *   (SQL-EXEC-1) An operator's next gives ROW (the slots have it), END, or an error that is in the
 *       diagnostics.
 *   (SQL-EXEC-2) After each batch (STEP of rows) an operator looks at the clock of the last resume
 *       and yields after 1 ms; it looks at the arena's budget; both in exec_yield.
 *   (SQL-EXEC-3) Whatever ends an execution, exec_end closes every scan.
 */
#ifndef SQL_EXEC_EXEC_H
#define SQL_EXEC_EXEC_H

#include "sql/common/spill.h"
#include "sql/plan/plan.h"
#include "sql/sql.h"

struct exec_copy;

/* A row that a statement changes, for the triggers of its table. */
struct trigger_row {
    const struct table *table;
    enum ast_trigger_time time;
    enum ast_trigger_event event;
    const struct value *old; /* by column; NULL: INSERT */
    struct value *new;       /* NULL: DELETE; BEFORE may change it, in `arena` */
    struct arena *arena;
};

/* What SHOW STATUS tells of all executions: Select_scan, Sort_rows, .. */
struct exec_counts {
    uint64_t scans, ranges, full_joins, range_joins;
    uint64_t sort_scans, sort_ranges, sort_rows, sort_merges;
    uint64_t kept_tables, tables_on_disk, files;
    uint64_t keys_read, whole_reads; /* keys and ranges, and whole indexes, that scans ask for */
    uint64_t rows_inserted, rows_updated, rows_deleted;
};

/* The AUTO_INCREMENT values that a statement has drawn while it could restart (X16). The restart
 * uses them again, so that a lock wait leaves no gap in the ids. Further ranges are not kept. */
struct id_memo {
    struct id_range {
        uint64_t table_id, next, end;
    } ranges[8];
    uint32_t count;
    bool is_replayed; /* the statement has restarted */
};

struct exec_context {
    const struct plan *plan;
    struct txn *txn;
    struct exec_copy *copy; /* an INSERT .. SELECT of ALTER TABLE writes through it; else NULL */
    struct cluster *cluster;
    const struct schema *schema; /* that the plan was made with */
    struct waiter *waiter;
    /* Runs the triggers; NULL: no table that is changed has any. */
    enum status (*fire)(void *session, const struct trigger_row *row);
    struct arena *arena; /* the execution's; dies after the reply */
    struct result_sink *sink;
    struct eval_context *eval; /* slots are set by exec; the rest by the session */
    uint32_t capabilities;     /* FOUND_ROWS */
    uint16_t result_status;    /* flags for the end of the result, from the session */
    uint8_t is_autocommit;     /* a single request may commit with itself */
    uint8_t may_restart;      /* the sink must see no row while the statement is optimistic (X16) */
    uint8_t statement_extent; /* the statement is all of its transaction */
    uint64_t row_limit;       /* sql_select_limit */
    uint64_t cte_rounds_max;  /* cte_max_recursion_depth */
    uint64_t safe_updates;    /* sql_safe_updates */
    uint8_t checks_foreign_keys; /* foreign_key_checks */
    /* Has the account some privilege on the table? What errors say of others depends on it. */
    bool (*may_see)(void *session, const struct table_definition *table);
    uint64_t auto_increment_increment, auto_increment_offset;
    uint8_t no_auto_value_on_zero;
    uint64_t insert_id;              /* SET insert_id: first value to use; 0: none */
    struct id_memo *id_memo;         /* NULL: the statement will not restart, and has not */
    struct spill_files *spill_files; /* NULL: statements over their memory fail */
    uint64_t keep_bytes;             /* what one operator keeps in memory before it writes files */
    struct exec_arena *arenas;       /* the execution's own; see exec_abandon */
    uint64_t held_bytes;             /* in all of them, at the last pause */
    struct spill *spills;
    struct exec_counts *counts; /* of the server; NULL: nobody counts */
    struct measure *measures;   /* EXPLAIN ANALYZE (measure.h); else NULL */
    uint64_t (*clock_ns)(void); /* for them; NULL: the waiter's time */
};

/* What the session makes of it: OK packet, FOUND_ROWS, ROW_COUNT, LAST_INSERT_ID. */
struct exec_result {
    uint64_t affected_rows, found_rows;
    uint64_t last_insert_id; /* for the OK packet */
    uint64_t generated_id;   /* first generated one, 0: none: LAST_INSERT_ID() */
    uint8_t has_rows;        /* columns and rows went to the sink; the session sends end */
    uint64_t rows_sent;
    struct slice info; /* "Records: 3  Duplicates: 0  Warnings: 0" */
};
/* A query: columns and rows go to the sink, not the end. Errors are in the diagnostics. Changes are
 * run by sql/dml/dml.h. */
MUST_USE enum status exec_query(struct exec_context *context, struct exec_result *result_out);
/* Gives back what an execution held when its fiber was forgotten in its middle. */
void exec_abandon(struct exec_context *context);
/* Result columns without executing: for prepared statements. */
void exec_describe(const struct plan *plan, struct arena *arena,
                   const struct result_column **columns_out, uint32_t *count_out);

#endif
