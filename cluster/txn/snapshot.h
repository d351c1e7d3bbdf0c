/* cluster/txn/snapshot.h: timestamps from the system shard, and which of them are still read at.
 *
 *   ticket: idle -> waiting -> asked -> given
 *
 *   (SNAPSHOT-1) One SNAPSHOT is on its way at a time. Who comes while it is under way waits for
 *       the next: the answer may have been read before he came (T1). Who comes in the turn that
 *       sent it joins it.
 *   - So all that was given is known, and a report that lists what lives is complete up to the last
 *     one given (V1).
 *   (SNAPSHOT-3) A report counts when it is acknowledged: a new system primary moves X only once
 *       everybody has reported to it, and who is idle has nothing new to say later.
 *   (SNAPSHOT-4) When no ask is under way, a report covers all that was ever given, also what was
 *       lost with its connection. Until one has said so, there is something to report.
 *   (SNAPSHOT-2) An answer of a system term below the last one reported to is dropped (V1).
 */
#ifndef CLUSTER_TXN_SNAPSHOT_H
#define CLUSTER_TXN_SNAPSHOT_H

#include "base/list.h"
#include "cluster/rpc/rpc.h"

struct txn;

enum ticket_state { TICKET_IDLE, TICKET_WAITING, TICKET_ASKED, TICKET_GIVEN };
struct ticket {
    struct list_link link; /* WAITING or ASKED */
    enum ticket_state state;
    struct txn *txn;
};

struct snapshots {
    struct list waiting, asked;
    struct rpc rpc;
    struct message *unsent; /* of this turn: may still be joined (SNAPSHOT-1) */
    struct list live;       /* transactions with a snapshot, rising */
    uint64_t retry_at_us;   /* nothing is asked before: the last ask was refused */
    uint64_t last_given;
    uint64_t sequence;      /* of the last SNAPSHOT or LIVE */
    uint32_t reported_term; /* of the system shard */
    uint64_t reported_below, reported_count, reported_first;
    uint64_t reported_id;  /* of the last ask, if no answer to it can come any more; 0 */
    uint64_t report_at_us; /* UINT64_MAX: nothing to report */
    struct rpc report;     /* the last one */
};

void snapshots_open(struct snapshots *snapshots);
/* The transaction's fiber is woken when its snapshot has come. */
void snapshot_request(struct cluster *cluster, struct ticket *ticket);
void snapshot_cancel(struct ticket *ticket);
void snapshot_on_answer(struct cluster *cluster);
/* The transaction reads at its snapshot no more. */
void snapshot_drop(struct cluster *cluster, struct txn *txn);
/* Messages of the turn before are gone. */
void snapshot_on_turn(struct cluster *cluster);
void snapshot_on_configuration(struct cluster *cluster);
/* The system shard has taken the last report, or not. */
void snapshot_on_reported(struct cluster *cluster);
void snapshot_on_deadline(struct cluster *cluster);
/* A new incarnation: everything asked for is lost. */
void snapshot_forget(struct cluster *cluster);

#endif
