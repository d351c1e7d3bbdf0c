/* server/front/private.h: what the files of the SQL side share. */
#ifndef SERVER_FRONT_PRIVATE_H
#define SERVER_FRONT_PRIVATE_H

#include "base/codec/compress.h"
#include "base/map.h"
#include "base/slice_map.h"
#include "protocol/protocol.h"
#include "server/front/admission.h"
#include "server/front/front.h"
#include "server/front/task.h"

#define FRONT_SCRATCH_BYTES ((size_t)64 * KIB)
#define SERVER_VERSION      "8.4.3-tessera-0.1"

struct shared_listener;
struct front_events;

struct front {
    struct front_options options;
    struct tasks tasks;
    struct sql_server *server;
    struct spill_files *spill_files; /* or NULL */
    struct sql_counters *counters;
    struct tls_context *tls;
    struct worker *worker;
    struct rsa_pair *rsa;       /* NULL until it is made */
    struct slice_map passwords; /* the fast-path cache, see credential.c */
    struct compressor *compressor;
    struct list listeners, connections, dirty;
    struct deadline_heap deadlines; /* of idle and silent connections */
    struct waiter starter;          /* of the task that gets us ready */
    struct front_events *events;    /* NULL until it is ready */
    struct waiter sql_peers;        /* of the task that answers other SQL daemons */
    /* NULL: this daemon has its clients for itself */
    struct shared_listener *shared_listener;
    uint64_t look_again_us;     /* at clients who may be somebody else's; UINT64_MAX: none */
    uint32_t connection_serial; /* of the last one: front_next_connection_id */
    uint64_t now_us;
    uint32_t connection_count;
    struct admission admission;
    bool is_ready;
    uint8_t *scratch; /* FRONT_SCRATCH_BYTES */
};

/* For a new connection or a run of an event: no other of the cluster has it now. */
uint64_t front_next_connection_id(struct front *front);

#endif
