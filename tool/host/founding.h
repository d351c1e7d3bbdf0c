/* tool/host/founding.h: decides when a declared host founds a cluster, and when it admits clients
 * (N8). The decisions do no I/O and remember nothing. run.c carries them out. */
#ifndef TOOL_HOST_FOUNDING_H
#define TOOL_HOST_FOUNDING_H

#include "row/json/json.h"

/* The state of a peer, as one probe of its controller's port has shown it. */
enum founding_peer {
    FOUNDING_PEER_SILENT,
    FOUNDING_PEER_EMPTY,    /* It has proved that it is empty and has the same declaration. */
    FOUNDING_PEER_STRANGER, /* It says that it is empty, but has another secret or list of peers. */
    FOUNDING_PEER_MEMBER,   /* A controller runs there. */
};

struct founding_step {
    enum { FOUNDING_WAIT, FOUNDING_FOUND, FOUNDING_JOIN } kind;
    uint32_t peer_index; /* The peer to wait for, or the one to join. */
};

/* Returns the next step of the empty host `own_index`, whose own entry is ignored. */
struct founding_step founding_decide(const enum founding_peer *peers, uint32_t peer_count,
                                     uint32_t own_index);

enum founding_stage {
    FOUNDING_AWAITS_LEADER,
    FOUNDING_AWAITS_ETCD,
    FOUNDING_AWAITS_REPLICAS, /* The cluster does not aim at the declared number of copies yet. */
    FOUNDING_AWAITS_COPIES,
    FOUNDING_IS_COMPLETE, /* The host may start its SQL daemons. */
};

/* Returns whether a daemon's status lists a SQL daemon, live or not. Only then can rows exist. */
bool founding_has_sql(const struct json *status);
/* Judges a cluster of several peers. `leader` is the reply to ADMIN_DESCRIBE, or NULL. */
enum founding_stage founding_stage_of(const struct json *leader, uint64_t replicas);

#endif
