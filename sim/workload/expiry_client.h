/* sim/workload/expiry_client.h: SQL clients that use a table with a time to live, under skewed
 * clocks.
 *
 * These clients check the rules X17 and X21. The clock of the second SQL daemon is ahead, at times
 * by hours. Every transaction makes the same change to the table `leases`, whose rows expire, and
 * to the ordinary table `twin`. One client alters `leases` meanwhile.
 *
 *   (EXPIRY-CLIENT-1) No read returns a row that had expired by its daemon's cluster time when the
 *       transaction began, whichever index it uses.
 *   (EXPIRY-CLIENT-2) A snapshot has the same rows in both tables, among those that were live by
 *       the true time when it was taken. No wrong clock has thus hidden or deleted a row.
 *   (EXPIRY-CLIENT-3) A transaction that repeats a read gets the same rows, although time passes.
 *   (EXPIRY-CLIENT-4) An insert is a duplicate exactly if a live row has one of its unique keys.
 *   (EXPIRY-CLIENT-5) After the faults have ended, the purge deletes every expired row.
 *   (EXPIRY-CLIENT-6) A renewal fails if its row has expired when COMMIT is issued.
 *   (EXPIRY-CLIENT-7) A snapshot that has asked for its position in the binlog also shows the
 *       expired rows that are still stored (S7a).
 */
#ifndef SIM_WORKLOAD_EXPIRY_CLIENT_H
#define SIM_WORKLOAD_EXPIRY_CLIENT_H

#include "sim/workload/sql_client.h"

#define EXPIRY_CLIENT_COUNT 4 /* The clients in each SQL daemon. */
#define EXPIRY_ALLOWANCE_MS "200"

struct expiry_client {
    struct sql_client sql_client;
    const struct cluster *cluster;
    bool *is_audited;
};

/* Starts a client, whose other fields the caller has set. It alters and audits the table if
 * options->common.makes_tables is set. Otherwise it writes and checks rows. */
void expiry_client_open(struct expiry_client *client, const struct sql_client_options *options);
/* Returns how far the wrong clock is ahead. */
uint64_t expiry_client_skew_us(uint64_t now_us);
/* Starts the fiber that runs the daemon's purge. */
void expiry_client_open_purger(struct sql_client *task, const struct sql_client_options *options);

#endif
