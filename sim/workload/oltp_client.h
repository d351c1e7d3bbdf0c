/* sim/workload/oltp_client.h: the OLTP workload, which checks SQL transactions, indexes and
 * constraints.
 *
 * Its SQL clients use these tables:
 *
 *     goods    It has an AUTO_INCREMENT id, a unique `code` and an indexed `kind`. Indexes and
 *              columns are added and dropped under load.
 *     bank     Transfers move money between its rows, so their sum is constant.
 *     reviews  Each row refers to `goods` by a foreign key with ON DELETE CASCADE.
 *     posts    Each row refers to `topics` in the same way. All clients post to one topic, which
 *              is often deleted meanwhile.
 *     stays    Each row books a room for a night. There is no unique key, so only the range lock
 *              of a preceding read prevents a double booking.
 *     boxes    Each row refers to `racks` by a foreign key that is added and dropped under load.
 *
 * Each code belongs to one client, and only that client inserts, renames or deletes its row. The
 * owner therefore knows whether the row exists, although other clients update its other columns.
 *
 *   (OLTP-CLIENT-1) An acknowledged code exists, with the id that the client was given. An aborted
 *       or deleted code does not. This holds for lookups by either key and for the final scan.
 *   (OLTP-CLIENT-2) An INSERT of an existing code fails, and leaves nothing in its transaction.
 *   (OLTP-CLIENT-3) Within one snapshot, every index returns the same rows as the table (V2).
 *   (OLTP-CLIENT-4) The bank has the same sum in every snapshot.
 *   (OLTP-CLIENT-5) No two rows get the same LAST_INSERT_ID.
 *   (OLTP-CLIENT-6) An added column has its default value in every row.
 *   (OLTP-CLIENT-7) No snapshot has a review or a post without its parent row.
 *   (OLTP-CLIENT-8) No room is booked twice for the same night (X12).
 *   (OLTP-CLIENT-9) While the foreign key exists, every box has its rack.
 *   (OLTP-CLIENT-10) Without faults, an INSERT gets a larger id than all that have ended before it
 *       began, on any SQL daemon (X11). */
#ifndef SIM_WORKLOAD_OLTP_CLIENT_H
#define SIM_WORKLOAD_OLTP_CLIENT_H

#include "sim/workload/sql_client.h"

#define OLTP_CODES_MAX 8000
#define OLTP_OWN_MAX   32

struct oltp_code {
    /* An enum history_outcome. HISTORY_COMMITTED means that the row exists, and HISTORY_ABSENT that
     * it does not. */
    uint8_t outcome;
    bool is_seen; /* True if the final audit's scan of the table has returned the row. */
    int64_t id;   /* The row's AUTO_INCREMENT id, or 0 if the client does not know it. */
};

struct oltp_history {
    struct oltp_code codes[OLTP_CODES_MAX];
    uint32_t code_count;
    uint64_t id_max; /* The largest id that an autocommit INSERT has returned. */
    uint32_t topic;  /* The id of the topic to which the clients post. */
    bool is_audited;
};

struct oltp_client {
    struct sql_client sql_client;
    struct oltp_history *history;
    /* Some of the values of the unique column goods.code that only this client inserts and deletes.
     */
    uint32_t own[OLTP_OWN_MAX], own_count;
};

/* Starts an OLTP client. It overrides `pause_us_max` and `turn` in `options`. */
void oltp_client_open(struct oltp_client *client, const struct sql_client_options *options,
                      struct oltp_history *history);

#endif
