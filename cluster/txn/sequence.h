/* cluster/txn/sequence.h: a SQL daemon's state for AUTO_INCREMENT counters and hidden row ids.
 *
 * The functions that statements call are in cluster/cluster.h. The rules are in sequence.c.
 */
#ifndef CLUSTER_TXN_SEQUENCE_H
#define CLUSTER_TXN_SEQUENCE_H

#include "base/map.h"
#include "cluster/rpc/rpc.h"

/* The topic of the PEER_QUERY by which a daemon announces that it starts to allocate values
 * (SEQUENCE-5). The payload is the revision of the sender's configuration, as a little-endian u64.
 */
#define SEQUENCE_TOPIC UINT8_MAX

struct sequences {
    struct map counters;   /* Maps a counter's name (SEQUENCE-3) to its struct counter. */
    uint64_t sweep_cursor; /* The search for counters of dropped tables continues here. */
    uint64_t turn;         /* Counts the turns of the event loop. */
    /* The highest configuration revision that another daemon has announced. An older configuration
     * cannot prove that this daemon is the only one. */
    uint64_t shared_revision;
    bool is_only_daemon; /* No other SQL daemon runs (SEQUENCE-5). */
    bool has_announced;  /* This incarnation has told the other daemons that it allocates values. */
};

/* Begins a new turn of the event loop. The requests of the previous turn have been sent, so no
 * statement can join them any more (SEQUENCE-1). */
static inline void sequences_on_turn(struct sequences *sequences) { sequences->turn++; }
/* Handles the reply to a SEQUENCE request, or its loss. */
void sequences_on_answer(struct cluster *cluster, struct rpc *rpc);
void sequences_on_configuration(struct cluster *cluster);
/* Discards the cached values, because another SQL daemon is about to allocate its first ones. */
void sequences_on_announcement(struct cluster *cluster, struct slice text);
/* Drops all cached ranges and requests, because the daemon begins a new incarnation. */
void sequences_forget(struct cluster *cluster);

#endif
