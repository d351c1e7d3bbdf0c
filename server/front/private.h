/* server/front/private.h: the state that the files of server/front/ share. */
#ifndef SERVER_FRONT_PRIVATE_H
#define SERVER_FRONT_PRIVATE_H

#include "base/codec/compress.h"
#include "base/map.h"
#include "base/slice_map.h"
#include "io/memory.h"
#include "server/front/admission.h"
#include "server/front/client_tls.h"
#include "server/front/front.h"
#include "server/front/task.h"

struct rsa_pair;
struct worker;

#define FRONT_SCRATCH_BYTES ((size_t)64 * KIB)

struct shared_listener;
struct front_events;
struct readiness;

struct front {
    struct front_options options;
    struct tasks tasks;
    struct sql_server *server;
    struct spill_files *spill_files; /* NULL if there is no data directory. */
    struct log_files *log_files;     /* NULL if there is no data directory. */
    struct sql_counters *counters;
    struct client_tls tls;
    uint64_t refusal_log_us; /* No refused certificate is logged before this time. */
    struct worker *worker;
    struct rsa_pair *rsa;       /* NULL until the worker has loaded or generated it. */
    struct slice_map passwords; /* The cache of password digests for fast logins (password.c). */
    struct compressor *compressor;
    struct list listeners, connections, dirty;
    struct deadline_heap deadlines;  /* The login and idle timeouts of the connections. */
    struct waiter starter;           /* The waiter of the startup task. */
    struct front_events *events;     /* The event scheduler. NULL until the daemon is ready. */
    struct front_channels *channels; /* The replication channels. NULL until then, too. */
    /* The waiter of the task that answers the queries of other SQL daemons. */
    struct waiter sql_peers;
    struct waiter purger;  /* The waiter of the task that deletes expired rows. */
    struct waiter sweeper; /* That of the task that deletes the fields of deleted Redis hashes. */
    /* NULL if this daemon shares no port with others. */
    struct shared_listener *shared_listener;
    struct readiness *readiness; /* The state of the health check, GET /ready. */
    /* When to check for clients that were left to a less busy daemon, or UINT64_MAX. */
    uint64_t recheck_us;
    uint32_t connection_serial; /* The low bits of the last connection id. */
    uint64_t now_us;
    uint32_t connection_count;
    struct admission admission;
    struct resident_watch resident;
    struct spatial_engine *spatial_engine;
    bool is_ready;
    bool is_draining; /* FRONT-5 */
    uint8_t *scratch; /* A receive buffer of FRONT_SCRATCH_BYTES, shared by all connections. */
};

/* Returns an id for a new connection or event run. No other connection in the cluster has it
 * (FRONT-4). */
uint64_t front_next_connection_id(struct front *front);

#endif
