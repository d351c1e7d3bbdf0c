/* server/process/layout.h: how a machine is divided among the daemons of a cluster: how many there
 * are, what memory each has, and on which core it runs. */
#ifndef SERVER_PROCESS_LAYOUT_H
#define SERVER_PROCESS_LAYOUT_H

#include "server/process/deployment.h"

enum layout_binding {
    LAYOUT_BIND_WHOLE, /* if no number of daemons is asked for: the machine is this cluster's */
    LAYOUT_BIND,
    LAYOUT_BIND_NOT,
};

/* What was asked for; 0: what suits the machine. */
struct layout_wish {
    uint64_t storage, replicas, sql, memory_bytes;
    enum layout_binding binding;
    uint64_t shards; /* of each node group */
};

/* Why there are so many daemons of a kind, or shards, and not one more. */
enum layout_reason {
    LAYOUT_WISH,    /* they were asked for */
    LAYOUT_SMALL,   /* few cores: the smallest cluster, whose daemons take turns */
    LAYOUT_CORES,   /* each loop has a core */
    LAYOUT_MEMORY,  /* another one would leave too little for each */
    LAYOUT_PARTNER, /* there are too few of the other kind to keep more of them busy */
    LAYOUT_LIMIT,   /* as many as this program runs on one machine */
};

enum layout_placement {
    LAYOUT_BOUND,          /* each loop to a core of its own */
    LAYOUT_FREE_WISH,      /* the system places them: they may have neighbours */
    LAYOUT_FREE_FEW_CORES, /* the same: there is no core for each, or few cores */
    LAYOUT_FREE_QUOTA,     /* the same: time is what is short, not cores */
};

struct layout {
    uint64_t storage, replicas, sql;
    uint64_t shards; /* of each node group */
    enum layout_reason storage_reason, sql_reason, shards_reason;
    uint64_t memory_bytes;      /* of the cluster */
    uint64_t row_bytes;         /* of each storage daemon, indexes included */
    uint64_t statement_bytes;   /* of each SQL daemon */
    uint32_t loops, free_cores; /* that may be kept busy; that are left to everything else */
    enum layout_placement placement;
    /* LAYOUT_BOUND: places in topology.cores */
    uint16_t storage_cores[NODES_MAX], sql_cores[DEPLOYMENT_SQL_MAX];
};

/* The same answer for the same machine and wish, always. `topology` may know nothing but its
 * memory; then nobody is bound. */
void layout_make(const struct topology *topology, const struct layout_wish *wish,
                 struct layout *layout_out);

#endif
