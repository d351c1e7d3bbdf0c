/* backup.h: the built-in procedures on which `tessera backup` and `tessera restore` rest (B1, B2).
 *
 *     mysql.tessera_backup_begin(lease_s)                     takes a snapshot, lists definitions
 *     mysql.tessera_backup_renew(cluster, snapshot, lease_s)  keeps it on this SQL daemon too
 *     mysql.tessera_backup_rows(cluster, snapshot, table_id, buckets, cursor, bytes_max)
 *     mysql.tessera_backup_end(cluster, snapshot)
 *     mysql.tessera_restore_item(progress, database, table, flags)  installs a definition
 *     mysql.tessera_restore_rows(database, table)             inserts rows that the client sends
 *     mysql.tessera_restore_table(database, table, row_count, checksum)  loads all rows in bulk
 *     mysql.tessera_restore_checksum(database, table)
 *     mysql.tessera_report_progress(kind, target, step, unit, done, total, gained, elapsed_us)
 *
 * The first four need BACKUP_ADMIN and SELECT on everything. The next four need the privileges of
 * CREATE, INSERT and SELECT for their object, and those that write also need INSERT on `mysql`. The
 * last one makes the connection a row of tessera.operations, and needs BACKUP_ADMIN, SUPER or
 * INSERT on `mysql`.
 * docs/internals/formats.md describes the results.
 */
#ifndef SQL_STATEMENT_BACKUP_H
#define SQL_STATEMENT_BACKUP_H

#include "cluster/kept/kept.h"
#include "row/text/collation.h"
#include "sql/statement/statement.h"

/* ---- backup.c ---- */

/* These two handle CALL. They pass the call of a stored procedure on to sql/routine/. */
statement_handler backup_authorize_call, backup_run_call;

/* Reports why a kept snapshot cannot be taken, renewed or read. */
MUST_USE enum status backup_refuse(struct session *session, enum status status);
/* Describes a result whose columns are binary strings, so that no character set applies. */
void backup_answer_columns(struct session *session, const char *const *names, uint32_t count);

/* ---- backup_list.c ---- */

/* Sends the snapshot's name and all definitions of session->schema, which must be the snapshot's
 * dictionary. It renews the lease meanwhile. */
MUST_USE enum status backup_list(struct session *session, const struct kept_name *name,
                                 uint32_t lease_ms);

/* ---- backup_rows.c ---- */

struct backup_read {
    struct kept_name name;
    uint32_t table_id;
    struct slice buckets, cursor;
    uint64_t bytes_max;
};
MUST_USE enum status backup_send_rows(struct session *session, const struct backup_read *read);
MUST_USE enum status backup_send_checksum(struct session *session, const struct table *table);

/* ---- restore_rows.c ---- */

struct bulk_load;
struct restore_sums {
    uint64_t row_count, checksum;
};

MUST_USE enum status restore_rows(struct session *session, const struct table *table);
/* Passes the rows that the client sends to a bulk load of the table. */
MUST_USE enum status restore_rows_in_bulk(struct session *session, const struct table *hidden,
                                          struct bulk_load *bulk, struct restore_sums *sums_out);
/* Asks the client for a file that has one item, and reads it into the frame's arena. */
MUST_USE enum status restore_receive(struct session *session, struct slice *bytes_out);
/* Returns whether an unfinished restore has created the table. */
bool restore_owns(const struct schema *schema, const struct table_definition *table);
/* Reports an error unless that is so. */
MUST_USE enum status restore_check_owner(struct session *session, const struct table *table);

/* ---- restore_table.c ---- */

MUST_USE enum status restore_table(struct session *session, const struct table *table,
                                   const struct restore_sums *expected);
/* Reports a status of cluster/bulk.h, unless it is OK. */
MUST_USE enum status restore_report_bulk(struct session *session, enum status status);

#endif
