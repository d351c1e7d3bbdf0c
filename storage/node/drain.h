/* storage/node/drain.h: the orderly stop of a storage daemon, which gives up its roles before it
 * exits.
 *
 *     each shard:  primary --hand-over (E2)--> backup --RESIGN--> not in sync
 *
 *   (DRAIN-1) The daemon keeps a role that no other node can take. If a shard has no successor, or
 *       the controller is away, there is nothing to wait for. So when a whole cluster stops, its
 *       replicas stay in sync, and any of them can start it again (R5). The daemon does
 *       wait for an election if the cluster has several controllers.
 *   (DRAIN-2) Hand-overs wait for large transactions and old snapshots until shortly before the
 *       deadline. They then give those up, and save all other transactions.
 *   (DRAIN-3) A draining daemon is no successor, and does not ask to join an in-sync set.
 *   (DRAIN-4) A rolling restart first lets the daemon prepare. It then hands over without a time
 *       limit and is no successor, but stays in sync. So a long wait costs no redundancy, and the
 *       daemon simply goes on if the command is interrupted.
 *   (DRAIN-5) Before the whole cluster stops, the daemon seals its logs instead (E16). Its shards
 *       get no further message, so they neither confirm a record nor learn of a confirmation.
 */
#ifndef STORAGE_NODE_DRAIN_H
#define STORAGE_NODE_DRAIN_H

#include "wire/step.h"

struct store;

struct drain {
    uint64_t urgent_us;  /* when changes of primary stop waiting for large transactions (DRAIN-2) */
    uint64_t until_us;   /* when the daemon exits in any case */
    uint64_t next_us;    /* when to poll the shards' progress next */
    uint64_t sealed_us;  /* when the order to seal the logs arrived, or 0 (DRAIN-5) */
    bool has_controller; /* whether the connection to the controller is open */
};

/* Prepares for a rolling restart (DRAIN-4), or for the stop of the cluster (DRAIN-5). */
void drain_on_restart(struct store *store, const struct message *message);
/* Returns whether the logs are sealed and synced. */
bool drain_is_sealed(const struct store *store);
uint64_t drain_deadline(const struct store *store);
void drain_on_deadline(struct store *store, struct effects *out);

#endif
