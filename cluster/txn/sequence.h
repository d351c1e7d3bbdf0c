/* cluster/txn/sequence.h: a SQL daemon's state for AUTO_INCREMENT counters and hidden row ids.
 *
 * The functions that statements call are in cluster/counters.h. The rules are in sequence.c.
 */
#ifndef CLUSTER_TXN_SEQUENCE_H
#define CLUSTER_TXN_SEQUENCE_H

#include "base/map.h"
#include "cluster/rpc/rpc.h"

/* The topic of the PEER_QUERY by which a SQL daemon tells the others that it starts to allocate
 * AUTO_INCREMENT values, so that they stop caching values (SEQUENCE-5). The payload is the revision
 * of the sender's configuration, as a little-endian u64. */
#define SEQUENCE_TOPIC UINT8_MAX

struct sequences {
    /* Maps a table id to its struct counter. The key also has the bit of the counter's kind
     * (SEQUENCE-3). */
    struct map counters;
    uint64_t sweep_cursor; /* The search for counters of dropped tables continues here. */
    uint64_t turn;         /* Counts the iterations of the event loop. */
    /* The highest configuration revision at which another SQL daemon has announced itself. This
     * daemon's configuration may not list that daemon if it is older, so it then cannot prove that
     * this daemon is the only one. */
    uint64_t shared_revision;
    /* No other SQL daemon runs, so this one may cache ranges of values without disturbing their
     * order (SEQUENCE-5). */
    bool is_only_daemon;
    /* Since it last registered, this daemon has told the other SQL daemons that it allocates
     * values. */
    bool has_announced;
};

/* Begins a new iteration of the event loop. The SEQUENCE requests of the previous one have been
 * sent, so no statement can add its demand to them any more (SEQUENCE-1). */
static inline void sequences_on_turn(struct sequences *sequences) { sequences->turn++; }
/* Handles the reply to a SEQUENCE request, or its loss. */
void sequences_on_answer(struct cluster *cluster, struct rpc *rpc);
void sequences_on_configuration(struct cluster *cluster);
/* Discards the cached values, because another SQL daemon is about to allocate its first ones. */
void sequences_on_announcement(struct cluster *cluster, struct slice text);
/* Drops all cached AUTO_INCREMENT values and pending requests, because the daemon was declared dead
 * and registers again. */
void sequences_forget(struct cluster *cluster);

#endif
