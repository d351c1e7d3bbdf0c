/* sim/workload/order_client.h: simulated clients that lock rows in key order. They check rules X15
 * and X16, and lock escalation (X12a).
 *
 * All clients use one table, whose rows are spread over the shards. Rows with an even key always
 * exist, and rows with an odd key are inserted and deleted. Each statement of a transaction locks
 * only keys above those of the previous statement.
 *
 *   (ORDER-CLIENT-1) No request for the table ends in a deadlock, unless transactions spill (L11).
 *       SQL reports both a deadlock and a failover as ER_LOCK_DEADLOCK (1213), so the checker looks
 *       at the shards' replies.
 *   (ORDER-CLIENT-2) The rows that a locking scan has read do not change, and no row is added among
 *       them, until its transaction ends. No other transaction gets a conflicting lock on them. For
 *       a prepared transaction, this also holds across a failover. Steps are scaled down, so that a
 *       scan escalates its locks after a few rows (RANGE-LOCK-6).
 *   (ORDER-CLIENT-3) If the table has runs of ids, ranges of the primary key go only to some shards
 *       (K1). They return the same rows as a scan of all shards at the same snapshot.
 */
#ifndef SIM_WORKLOAD_ORDER_CLIENT_H
#define SIM_WORKLOAD_ORDER_CLIENT_H

#include "sim/workload/sql_client.h"

struct effects;
struct message;

/* The number of these clients in each SQL daemon. The first one runs long locking scans, and
 * the others lock rows in key order. */
#define ORDER_CLIENT_COUNT 3
#define ORDER_BRANCH_FIRST                                                                         \
    1000000 /* Lower numbers name the XA branches of sim/workload/xa_client.h. */
#define ORDER_SQL_NODES_MAX 2
/* A SQL daemon has fewer requests than this in flight, and the low bits of their ids differ
 * (RPC-1). The ids can therefore index an array. */
#define ORDER_REQUESTS_MAX 1024

struct order_history {
    uint32_t table_id; /* 0 until a client has seen the table */
    /* For each SQL daemon, the ids of its latest requests for the table. */
    uint64_t request_ids[ORDER_SQL_NODES_MAX][ORDER_REQUESTS_MAX];
    uint32_t branch_count;
    /* For each SQL daemon, the XA branch that its scanning client is using, or 0. */
    uint32_t watched_branches[ORDER_SQL_NODES_MAX];
    uint64_t commit_count;
    uint64_t retract_count; /* UNLOCK messages that released locks which were taken out of order. */
    /* The number of locking scans whose rows were rechecked while their XA branch was prepared.
     */
    uint64_t prepared_count;
    bool is_audited;
};

struct order_client {
    struct sql_client sql_client;
    struct order_history *history;
    uint32_t sql_node; /* The index of the client's SQL daemon. */
    /* The table's SHARD_RUN_LENGTH, or 0 for none. With it, statements also search for several
     * ranges at once, of which each shard gets only some. */
    uint32_t run_length;
    bool is_scanner;
    /* The last XA branch that XA RECOVER returned and that no client is using, or 0. */
    uint32_t abandoned_branch;
};

/* Starts a client. The caller must have set all members except `sql_client`. It overrides
 * `pause_us_max` and `turn` in `options`. */
void order_client_open(struct order_client *client, const struct sql_client_options *options);
/* Checks the replies that a SQL daemon receives for deadlocks (ORDER-CLIENT-1). Call it after every
 * step of the daemon. `message` is the received message, or NULL. */
void order_history_on_step(struct order_history *history, struct history *verdict,
                           uint32_t sql_node, const struct message *message,
                           const struct effects *effects);

#endif
