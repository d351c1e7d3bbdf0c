/* sim/expiry_client.h: SQL clients that use a table with a time to live, under skewed clocks.
 *
 * These clients check rule X17. The clock of the second SQL daemon is ahead of the first one's, by
 * less than the purge's allowance. Every transaction makes the same change to the table `leases`,
 * whose rows expire, and to the ordinary table `twin`. One client alters `leases` meanwhile.
 *
 *   (EXPIRY-CLIENT-1) No read returns a row that had expired by the reader's clock when its
 *       transaction began, whichever index it uses.
 *   (EXPIRY-CLIENT-2) The two tables have the same rows among those that have not expired by the
 *       reader's clock. The purge has thus deleted no row that any daemon still shows.
 *   (EXPIRY-CLIENT-3) A transaction that repeats a read gets the same rows, although time passes.
 *   (EXPIRY-CLIENT-4) An insert is a duplicate exactly if a live row has one of its unique keys.
 *   (EXPIRY-CLIENT-5) After the faults have ended, the purge deletes every expired row.
 */
#ifndef SIM_EXPIRY_CLIENT_H
#define SIM_EXPIRY_CLIENT_H

#include "sim/sql_client.h"

#define EXPIRY_CLIENT_COUNT 4 /* The clients in each SQL daemon. */
#define EXPIRY_SKEW_US      150000
#define EXPIRY_ALLOWANCE_MS "200"

struct expiry_client {
    struct sql_client sql_client;
    uint64_t epoch_us; /* The wall clock of the client's daemon at the simulator's time 0. */
    bool *is_audited;
};

/* Starts a client, whose other fields the caller has set. It alters and audits the table if
 * options->common.makes_tables is set. Otherwise it writes and checks rows. */
void expiry_client_open(struct expiry_client *client, const struct sql_client_options *options);
/* Starts the fiber that runs the daemon's purge. */
void expiry_client_open_purger(struct sql_client *task, const struct sql_client_options *options);

#endif
