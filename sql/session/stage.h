/* stage.h: the stage and the progress of a session's schema change.
 *
 * The process list and performance_schema.events_stages_current show them. The statement only
 * counts the rows that it has done. The reader of those tables computes the estimate from the
 * table's statistics (stage_estimate), so an unobserved change sends no message for it.
 */
#ifndef SQL_SESSION_STAGE_H
#define SQL_SESSION_STAGE_H

#include "row/table/table.h"

struct session;

enum stage_kind {
    STAGE_NONE,
    STAGE_ALTER,       /* The controller changes a definition, and no row is read. */
    STAGE_BUILD_INDEX, /* The shards and this daemon backfill new indexes. */
    STAGE_VALIDATE,    /* The rows are checked against new constraints. */
    STAGE_COPY,   /* The rows are copied into a new table, with or without concurrent writes. */
    STAGE_COMMIT, /* The rows are done, and the controller makes the change public. */
    STAGE_UNDO,   /* FLASHBACK TRANSACTION restores rows. */
    STAGE_COUNT
};

/* The progress that a backup, restore or import has last reported over this connection. The
 * operation is shown in tessera.operations until the connection ends. */
struct progress_report {
    char kind[33], target[256], step[33], unit[33];
    uint64_t done, total;
    /* This run of the command has completed `gained` of the `done` units, in `elapsed_us`. */
    uint64_t gained, elapsed_us;
    uint64_t wall_us;  /* When the report arrived. */
    bool is_cancelled; /* KILL QUERY has named the connection, so the next report fails. */
};

struct session_stage {
    enum stage_kind kind;
    uint64_t serial; /* The number of stages that the session has begun. */
    uint64_t since_wall_us;
    /* The table that the statement changes, or 0, and its schema version when the stage began. */
    uint64_t table_id, table_version;
    /* How often the stage reads each row of the table. For STAGE_UNDO, the expected rows. */
    uint32_t pass_count;
    uint64_t rows_done; /* This count omits the rows that the shards backfill on their own. */
    struct progress_report *report; /* NULL unless the client has sent one. */
};

void session_stage_open(struct session *session);
/* Adds the end of a reported operation to the workload log, because it ends with its session. */
void session_stage_close(struct session *session);
/* Adds the start of the operation to the workload log, after its first report. */
void session_stage_note_report(struct session *session);
/* Begins a stage that reads each row of `table` once. `table` is NULL if the stage reads no rows.
 * The stage lasts until the next one begins or the DDL statement ends. */
void session_stage_begin(struct session *session, enum stage_kind kind,
                         const struct table_definition *table);
/* Begins the stage for an ALTER TABLE in place. `wanted` is the new definition, in which the new
 * indexes have the id 0. */
void session_stage_begin_alter(struct session *session, const struct table_definition *wanted);
/* Counts rows that the stage has finished. */
void session_stage_add(struct session *session, uint64_t row_count);
void session_stage_end(struct session *session);

/* Returns MySQL's name for the stage in the process list. */
const char *stage_state(enum stage_kind kind);
/* Returns the name of MySQL's instrument for the stage in performance_schema. */
const char *stage_instrument(enum stage_kind kind);

#endif
