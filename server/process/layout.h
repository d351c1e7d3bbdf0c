/* server/process/layout.h: sizes a cluster for a machine. It chooses the number of daemons, their
 * memory and their cores. */
#ifndef SERVER_PROCESS_LAYOUT_H
#define SERVER_PROCESS_LAYOUT_H

#include "server/process/deployment.h"

struct topology;

/* The memory that one storage daemon can use, because its handles have 32 bits. */
#define LAYOUT_ROW_BYTES_MAX (50 * GIB)
/* The largest default of a SQL daemon's --statement-memory. */
#define LAYOUT_STATEMENT_BYTES_MAX (2 * GIB)

enum layout_binding {
    /* Pin the daemons to cores unless the user gave their number. Without that number, the cluster
     * is assumed to have the machine to itself. */
    LAYOUT_BIND_WHOLE,
    LAYOUT_BIND,
    LAYOUT_BIND_NOT,
};

/* The user's options. A value of 0 lets layout_make choose. */
struct layout_options {
    uint64_t storage, replicas, sql, memory_bytes;
    enum layout_binding binding;
    uint64_t shards; /* The number of shards in each node group. */
};

/* The limit that has determined a number of daemons or shards. `tessera plan` prints it. */
enum layout_reason {
    LAYOUT_REQUESTED, /* The user gave the number. */
    LAYOUT_SMALL,     /* The machine has few cores, so it gets the smallest cluster. */
    LAYOUT_CORES,     /* There is one event loop for each core. */
    LAYOUT_MEMORY,    /* More daemons would each get too little memory. */
    LAYOUT_CAPACITY,  /* Fewer storage daemons could not use all of the memory. */
    /* More SQL daemons could not be kept busy by so few storage daemons, or the reverse. */
    LAYOUT_PARTNER,
    LAYOUT_LIMIT, /* This is the maximum for one machine. */
};

enum layout_placement {
    LAYOUT_BOUND,          /* Each event loop is pinned to its own core. */
    LAYOUT_FREE_REQUESTED, /* Not pinned, because the cluster may share the machine. */
    LAYOUT_FREE_FEW_CORES, /* Not pinned, because there are too few cores. */
    /* Not pinned, because a CPU quota allows fewer cores than the machine has. */
    LAYOUT_FREE_QUOTA,
};

struct layout {
    uint64_t storage, replicas, sql;
    uint64_t shards; /* The number of shards in each node group. */
    enum layout_reason storage_reason, sql_reason, shards_reason;
    uint64_t memory_bytes;    /* The memory of the whole cluster. */
    uint64_t row_bytes;       /* Each storage daemon's memory for rows and indexes. */
    uint64_t statement_bytes; /* Each SQL daemon's memory for connections and statements. */
    /* The number of cores for event loops, and the number left for other work. */
    uint32_t loops, free_cores;
    enum layout_placement placement;
    /* With LAYOUT_BOUND, each daemon's index in topology.cores. */
    uint16_t storage_cores[HOST_STORAGE_NODES_MAX], sql_cores[DEPLOYMENT_SQL_MAX];
};

/* Computes the layout. The result depends only on the arguments, so every process that starts a
 * daemon gets the same one. If `topology` has only the memory size, no daemon is pinned. */
void layout_make(const struct topology *topology, const struct layout_options *options,
                 struct layout *layout_out);

#endif
