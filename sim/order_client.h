/* sim/order_client.h: simulated clients that lock rows in key order, and the checkers of rules X15
 * and X16 and of lock escalation (X12).
 *
 * All clients use one table, whose rows are spread over the shards. Rows with an even key always
 * exist, and rows with an odd key are inserted and deleted. Each statement of a transaction locks
 * only keys above those of the statement before it.
 *
 *   (ORDER-CLIENT-1) No request for the table ends in a deadlock. SQL reports a deadlock and a
 *       fail-over alike as ER_LOCK_DEADLOCK (1213), so the checker looks at the shards' answers.
 *   (ORDER-CLIENT-2) The rows that a shared scan has read do not change, and no row is added among
 *       them, until its transaction ends. If it is prepared, this holds across a fail-over too.
 *       Steps are scaled down, so that a scan escalates after a few rows (RANGE-LOCK-6).
 */
#ifndef SIM_ORDER_CLIENT_H
#define SIM_ORDER_CLIENT_H

#include "sim/sql_client.h"

#define ORDER_CLIENT_COUNT 3 /* in each SQL daemon; the first one is the scanner */
#define ORDER_FRONTS_MAX   2
/* A SQL daemon has fewer requests under way. The low bits of their ids differ (RPC-1). */
#define ORDER_REQUESTS_MAX 1024

struct order_history {
    uint32_t table_id; /* 0: no client has seen the table yet */
    /* For each SQL daemon, the ids of its latest requests for the table. */
    uint64_t request_ids[ORDER_FRONTS_MAX][ORDER_REQUESTS_MAX];
    uint32_t branch_count;
    /* For each SQL daemon, the XA branch that its scanner is watching; 0: none. */
    uint32_t watched_branches[ORDER_FRONTS_MAX];
    uint64_t commit_count;
    uint64_t retract_count;  /* UNLOCK messages that took a round back */
    uint64_t prepared_count; /* shared scans that were watched in a prepared branch */
    bool is_audited;
};

struct order_client {
    struct sql_client sql_client;
    struct order_history *history;
    uint32_t front; /* the index of its SQL daemon */
    bool is_scanner;
    uint32_t abandoned_branch; /* the last one that XA RECOVER listed and no scanner watches */
};

/* The caller has set all members but the talker. Overrides the pause and the turn of `options`. */
void order_client_open(struct order_client *client, const struct sql_client_options *options);
/* Called with every step of a SQL daemon. `message` is the one that it has received, or NULL. */
void order_history_on_step(struct order_history *history, struct history *verdict, uint32_t front,
                           const struct message *message, const struct effects *effects);

#endif
