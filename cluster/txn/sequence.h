/* cluster/txn/sequence.h: a SQL daemon's state for AUTO_INCREMENT counters and hidden row ids.
 *
 * The functions that statements call are in cluster/cluster.h. The rules are in sequence.c.
 */
#ifndef CLUSTER_TXN_SEQUENCE_H
#define CLUSTER_TXN_SEQUENCE_H

#include "base/map.h"
#include "cluster/rpc/rpc.h"

/* The topic of the CONSULT message by which a daemon announces its first draw (SEQUENCE-5). The
 * text is the revision of the sender's configuration, as a little-endian u64. */
#define SEQUENCE_TOPIC UINT8_MAX

struct sequences {
    struct map counters;      /* The key is the counter's name (SEQUENCE-3). */
    uint64_t sweep_cursor;    /* The search for counters of dropped tables continues here. */
    uint64_t turn;            /* Counts the turns of the loop. */
    uint64_t shared_revision; /* An older configuration may lack a daemon that draws. */
    bool is_only_daemon;      /* No other SQL daemon runs (SEQUENCE-5). */
    bool has_announced;       /* This incarnation has told the other daemons that it draws. */
};

/* The messages of the previous turn are sent, so no draw can join them any more. */
static inline void sequences_on_turn(struct sequences *sequences) { sequences->turn++; }
/* The request of a counter was answered or lost. */
void sequences_on_answer(struct cluster *cluster, struct rpc *rpc);
void sequences_on_configuration(struct cluster *cluster);
/* Another SQL daemon is about to draw for the first time. */
void sequences_on_announcement(struct cluster *cluster, struct slice text);
/* Drops all cached ranges and requests, because the daemon begins a new incarnation. */
void sequences_forget(struct cluster *cluster);

#endif
