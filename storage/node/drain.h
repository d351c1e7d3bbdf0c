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
 */
#ifndef STORAGE_NODE_DRAIN_H
#define STORAGE_NODE_DRAIN_H

#include "wire/step.h"

struct store;

struct drain {
    uint64_t urgent_us;  /* when changes of primary stop waiting for large transactions (DRAIN-2) */
    uint64_t until_us;   /* when the daemon exits in any case */
    uint64_t next_us;    /* when to poll the shards' progress next */
    bool has_controller; /* whether the connection to the controller is open */
};

/* Before a rolling restart, passes primary roles to backups but keeps running (DRAIN-4). */
void drain_on_restart(struct store *store, const struct message *message);
uint64_t drain_deadline(const struct store *store);
void drain_on_deadline(struct store *store, struct effects *out);

#endif
