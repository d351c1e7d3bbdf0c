/* sim/workload/backup_client.h: clients that read kept snapshots like a backup, beside writes and
 * DDL (B1).
 *
 * One client adds and drops columns of the table `accounts`, rebuilds it, and truncates, drops and
 * recreates the table `scratch`. Others transfer amounts between the accounts. On each SQL daemon,
 * one client takes a snapshot or joins the other daemon's, waits, and reads both tables in pieces.
 * Another one backs a table up and restores it beside the original (B2).
 *
 *   (BACKUP-CLIENT-1) The dictionary version that a snapshot was taken for is the one at the
 *       snapshot, so it has the same definitions as the dictionary's table there.
 *   (BACKUP-CLIENT-2) The pieces together have every account once, and the balances add up to 0.
 *       The added column and `scratch` show all or nothing of the statement that fills them.
 *   (BACKUP-CLIENT-3) A daemon that stays alive can read the tables of its snapshot while the lease
 *       lasts, whatever DDL has run since.
 *   (BACKUP-CLIENT-4) A snapshot that is abandoned ends by itself, and the dropped columns are then
 *       freed. sim_cluster_check_idle checks this.
 *   (BACKUP-CLIENT-5) A restore accepts every backup, and may repeat any step. Its copy has exactly
 *       the stored values of the snapshot, and takes new rows.
 */
#ifndef SIM_WORKLOAD_BACKUP_CLIENT_H
#define SIM_WORKLOAD_BACKUP_CLIENT_H

#include "cluster/kept/kept.h"
#include "sim/workload/sql_client.h"

#define BACKUP_ACCOUNT_COUNT 40

enum backup_role {
    BACKUP_CHANGER,
    BACKUP_WRITER,
    BACKUP_READER,
    BACKUP_RESTORER,
    BACKUP_ROLE_COUNT
};
enum backed_up_table { BACKUP_ACCOUNTS, BACKUP_SCRATCH, BACKUP_TABLE_COUNT };

struct backup_snapshot {
    struct kept_name name;
    /* The tables in the dictionary version of the snapshot. A missing one has the id 0. */
    uint32_t table_ids[BACKUP_TABLE_COUNT];
    uint64_t schema_versions[BACKUP_TABLE_COUNT];
};
struct backup_history {
    struct backup_snapshot last; /* The newest snapshot that any client has taken. */
    bool has_accounts;
    uint32_t copy_count; /* The restores that have begun. */
};

struct backup_client {
    struct sql_client sql_client;
    struct backup_history *history;
    enum backup_role role;
};

void backup_client_open(struct backup_client *client, const struct sql_client_options *options,
                        struct backup_history *history, enum backup_role role);
/* Runs one backup and restore (restore_client.c). */
void restore_client_turn(struct backup_client *client);

#endif
