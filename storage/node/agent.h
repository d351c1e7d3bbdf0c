/* storage/node/agent.h: a storage daemon's membership in the cluster: registration with the
 * controller, configuration updates, and heartbeats.
 *
 *     recovering -> registering -> recording -> registering -> serving
 *
 *   (AGENT-1) After recovery, the daemon registers and describes its directory. It repeats that
 *       every second until it is admitted. It also registers whenever its connection to the
 *       controller reopens, so that a restarted controller learns where to send configurations. The
 *       nonce stays the same, so the controller answers with the same incarnation, the number that
 *       identifies this run of the daemon.
 *   (AGENT-2) The daemon accepts a configuration only if its revision is higher than the previous
 *       one. It then writes the revision to the redo log (R6).
 *   (AGENT-3) If a configuration gives this node a later incarnation than its own, another process
 *       has replaced it, and this process stops.
 *   (AGENT-4) Heartbeats go to the controller and to the other nodes of the node group every
 *       AGENT_BEAT_US. The daemon reports a peer to the controller if the peer is silent for
 *       AGENT_SUSPECT_US, or if its process is known to be dead.
 *   (AGENT-5) The daemon ignores a configuration that arrives before the REGISTERED reply. It
 *       therefore keeps registering until it has a configuration, which the controller sends after
 *       every registration.
 *   (AGENT-6) The first reply tells the daemon to record its incarnation (DIRECTORY-1). It then
 *       registers again, and only the second reply lets it serve. A daemon with a stale, damaged or
 *       empty directory may have to wait instead, and asks again after each new configuration.
 *   (AGENT-7) All shards of a daemon belong to one node group. It drops them by deleting all its
 *       files and starting again, which it does only when the controller says so (E1).
 */
#ifndef STORAGE_NODE_AGENT_H
#define STORAGE_NODE_AGENT_H

#include "base/arena.h"
#include "base/machine.h"
#include "wire/configuration.h"
#include "wire/step.h"
#include "wire/unreached.h"

struct store;

#define AGENT_PEERS_MAX        GROUP_NODES_MAX
#define AGENT_BEAT_US          100000
#define AGENT_SUSPECT_US       300000
#define AGENT_REGISTER_US      1000000
#define AGENT_REASON_BYTES_MAX 1024

struct agent_peer {
    uint16_t node;
    uint32_t incarnation;
    uint64_t heard_us;
    /* When this node last reported the peer to the controller as possibly dead. It is 0 if the peer
     * is not suspected. */
    uint64_t suspected_us;
};

struct agent {
    struct machine machine;
    uint64_t revision;                           /* the revision of the current configuration */
    struct cluster_configuration *configuration; /* lives in one of `arenas`, which alternate */
    struct arena arenas[2];
    uint32_t arena_used;
    /* when the next registration and heartbeat are due; UINT64_MAX means never */
    uint64_t register_us, beat_us;
    struct agent_peer peers[AGENT_PEERS_MAX];
    uint32_t peer_count;
    struct unreached_tracker unreached;
    /* Why the controller does not admit the daemon yet, or empty, and the revision of the
     * configuration at that time (AGENT-6). */
    char wait_reason[AGENT_REASON_BYTES_MAX];
    uint64_t wait_revision;
};

void agent_open(struct agent *agent, struct store *store);
void agent_close(struct agent *agent);
/* Starts the registration with the controller. Call it when recovery has finished or failed. */
void agent_begin(struct store *store, struct effects *out);
/* Tracks which controller leads, and registers with a new one. Call it before dispatching a message
 * from or about a controller. Returns false if the message must be dropped (N3). */
bool agent_follow_leader(struct store *store, const struct message *message, struct effects *out);
/* Handles a message for the node itself, which is addressed as shard 0. */
void agent_on_message(struct store *store, const struct message *message, struct effects *out);
void agent_on_deadline(struct store *store, struct effects *out);
uint64_t agent_deadline(const struct store *store);
/* Continues the registration once this run's number (incarnation) is synced to disk (AGENT-6). */
void agent_on_log_moved(struct store *store, struct effects *out);
/* Emits a message from this node itself to another node. */
struct message *agent_message(struct store *store, enum message_kind kind, uint16_t to_node,
                              struct effects *out);
/* Returns another live node of this node group, or NULL. */
struct agent_peer *agent_peer_find(struct agent *agent, uint16_t node);

#endif
