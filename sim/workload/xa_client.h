/* sim/workload/xa_client.h: simulated clients of XA transactions, and the checkers of rule X13.
 *
 * Each XA branch moves money between two rows of `purse` and inserts its own number into `journal`.
 * Every SQL daemon has four clients:
 *   - The application prepares branches.
 *   - The manager commits or rolls back the branches of all daemons, some only after a second.
 *   - The reader takes snapshots while branches are prepared.
 *   - The watcher reads the branches that are being committed.
 *
 *   (XA-CLIENT-1) Every snapshot contains each branch entirely or not at all, and is repeatable.
 *   (XA-CLIENT-2) A branch is visible to every read that starts after XA COMMIT has returned OK. It
 *       is never visible before a client has sent XA COMMIT, or if a client was told of a rollback.
 *   (XA-CLIENT-3) When XA COMMIT or XA ROLLBACK has returned OK, the branch's rows are unlocked.
 *   (XA-CLIENT-4) XA RECOVER lists every prepared branch. A branch that it has omitted, or that XA
 *       COMMIT did not find, has ended and is never listed again.
 *   (XA-CLIENT-5) After failovers and restarts, each prepared branch and each dictionary entry
 *       still belongs to the account that created it.
 */
#ifndef SIM_WORKLOAD_XA_CLIENT_H
#define SIM_WORKLOAD_XA_CLIENT_H

#include "sim/workload/sql_client.h"

#define XA_BRANCHES_MAX 2000

enum xa_role { XA_MANAGER, XA_APPLICATION, XA_READER, XA_WATCHER, XA_ROLE_COUNT };

/* The history of one XA branch. The ticks come from a logical clock that orders the clients'
 * observations, and 0 means that the event has not happened. */
struct xa_branch {
    uint64_t prepared_tick; /* When XA PREPARE returned OK. */
    uint64_t ended_tick;    /* When a reply first showed that the branch is no longer prepared. */
    uint64_t decide_at_us; /* The transaction managers do not decide the branch before this time. */
    uint32_t first_row;    /* The first of the two rows of `purse` that the branch updates. */
    /* The branch's outcome, which is HISTORY_COMMITTED, HISTORY_ABSENT, or HISTORY_NONE while no
     * client knows it. */
    enum history_outcome outcome;
    bool is_commit_sent, is_rollback_sent;
};

struct xa_history {
    struct xa_branch branches[XA_BRANCHES_MAX];
    uint32_t branch_count;
    uint64_t tick;
    /* XA COMMIT and XA ROLLBACK statements of the managers that returned OK. */
    uint64_t decided_count;
    bool is_audited;
};

struct xa_client {
    struct sql_client sql_client;
    struct xa_history *history;
    enum xa_role role;
    /* The branches that the last XA RECOVER or the last scan of `journal` returned. */
    bool is_listed[XA_BRANCHES_MAX];
};

/* Starts an XA client. It overrides `pause_us_max` and `turn` in `options`. */
void xa_client_open(struct xa_client *client, const struct sql_client_options *options,
                    struct xa_history *history, enum xa_role role);

#endif
