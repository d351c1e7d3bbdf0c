/* backup.h: the built-in procedures of `tessera backup`, `restore` and `import` (B1, B2).
 *
 *     mysql.tessera_backup_begin(lease_s)                     takes a snapshot, lists definitions
 *     mysql.tessera_backup_renew(cluster, snapshot, lease_s)  keeps it on this SQL daemon too
 *     mysql.tessera_backup_rows(cluster, snapshot, table_id, buckets, cursor, bytes_max)
 *     mysql.tessera_backup_end(cluster, snapshot)
 *     mysql.tessera_backup_done()                             records that a backup exists
 *     mysql.tessera_restore_item(progress, database, table, flags)  installs a definition
 *     mysql.tessera_restore_rows(database, table)             inserts rows that the client sends
 *     mysql.tessera_restore_table(database, table, row_count, checksum)  loads all rows in bulk
 *     mysql.tessera_restore_checksum(database, table)
 *     mysql.tessera_import_values(head)             loads the rows of an INSERT in bulk
 *     mysql.tessera_import_events(database, table)  loads row events in bulk
 *     mysql.tessera_report_progress(kind, target, step, unit, done, total, gained, elapsed_us)
 *
 * The first five need BACKUP_ADMIN and SELECT on everything. The next four need the privileges of
 * CREATE, INSERT and SELECT for their object, and those that write also need INSERT on `mysql`. The
 * two of an import need ALTER, CREATE and INSERT, and events also the privilege of BINLOG. The
 * last one makes the connection a row of tessera.operations, and needs BACKUP_ADMIN, SUPER or
 * INSERT on `mysql`.
 * docs/internals/formats.md describes the results.
 */
#ifndef SQL_STATEMENT_BACKUP_H
#define SQL_STATEMENT_BACKUP_H

#include "cluster/kept/kept.h"
#include "row/table/backup_item.h"
#include "row/text/collation.h"
#include "sql/statement/statement.h"

struct stored_rows;

/* ---- backup.c ---- */

/* These two handle CALL. They pass the call of a stored procedure on to sql/routine/. */
statement_handler backup_authorize_call, backup_run_call;

/* Takes a snapshot, and makes its dictionary the session's. It reports no error. */
MUST_USE enum status backup_take(struct session *session, uint32_t lease_ms,
                                 struct kept_name *name_out);
/* Reports why a kept snapshot cannot be taken, renewed or read. */
MUST_USE enum status backup_refuse(struct session *session, enum status status);
/* Describes a result whose columns are binary strings, so that no character set applies. */
void backup_answer_columns(struct session *session, const char *const *names, uint32_t count);

/* ---- backup_list.c ---- */

/* Sends the snapshot's name and all definitions of session->schema, which must be the snapshot's
 * dictionary. It renews the lease meanwhile. */
MUST_USE enum status backup_list(struct session *session, const struct kept_name *name,
                                 uint32_t lease_ms);

/* Returns whether a backup has the table. */
bool backup_lists_table(const struct table_definition *definition);
/* Describes such a table with its counters, in the frame's arena. The snapshot must be older. */
MUST_USE enum status backup_describe_table(struct session *session, const struct table *table,
                                           struct backup_item *item_out);

/* ---- backup_rows.c ---- */

struct backup_read {
    struct kept_name name;
    uint32_t table_id;
    struct slice buckets, cursor;
    uint64_t bytes_max;
};
MUST_USE enum status backup_send_rows(struct session *session, const struct backup_read *read);
struct backup_visitor {
    /* Gets each row in the layout of the backup, and must not allocate from the frame's arena. Any
     * result but OK ends the pass. */
    enum status (*visit_row)(void *context, struct slice row);
    void *context;
};
/* Passes over all rows that a table had at a snapshot. */
MUST_USE enum status backup_visit_rows(struct session *session, const struct kept_name *name,
                                       uint32_t table_id, const struct backup_visitor *visitor);
/* Does the same for a table of the present, or one from past_table. */
MUST_USE enum status backup_visit_table(struct session *session, const struct table *table,
                                        const struct backup_visitor *visitor);
MUST_USE enum status backup_send_checksum(struct session *session, const struct table *table);

/* ---- restore_rows.c ---- */

struct restore_sums {
    uint64_t row_count, checksum;
};

MUST_USE enum status restore_rows(struct session *session, const struct table *table);
/* Inserts one chunk of rows in a transaction of its own, and checks no privilege. */
MUST_USE enum status restore_chunk(struct session *session, const struct table *table,
                                   const struct stored_rows *chunk);
/* Fills an empty table with all its rows, by a bulk load. */
MUST_USE enum status restore_table(struct session *session, const struct table *table,
                                   const struct restore_sums *expected);
/* Asks the client for a file that has one item, and reads it into the frame's arena. */
MUST_USE enum status restore_receive(struct session *session, struct slice *bytes_out);
/* Returns whether an unfinished restore has created the table. */
bool restore_owns(const struct schema *schema, const struct table_definition *table);

/* ---- import_rows.c ---- */

/* `head` is "INSERT .. VALUES" in the client's character set. This returns its table's name. */
MUST_USE enum status import_name_table(struct session *session, struct slice head,
                                       struct ast_name *name_out);
/* These fill an empty table with the rows that the client sends, by a bulk load. */
MUST_USE enum status import_values(struct session *session, const struct table *table,
                                   struct slice head);
MUST_USE enum status import_events(struct session *session, const struct table *table);

#endif
