/* server/driver/liveness_monitor.h: observes the storage daemons of this host through shared
 * memory.
 *
 * Without any message, a process can learn that such a daemon has died, and which term a live one
 * has published for a shard (wire/published_term.h).
 */
#ifndef SERVER_DRIVER_LIVENESS_MONITOR_H
#define SERVER_DRIVER_LIVENESS_MONITOR_H

#include "wire/configuration.h"
#include "wire/published_term.h"

struct loop;

/* The path of a node's liveness page, which is the mapped file that shows whether the node is
 * alive, is that of its Unix socket plus this suffix. */
#define LIVENESS_SUFFIX ".alive"

struct liveness_monitor;

struct liveness_monitor_options {
    struct loop *loop;
    uint16_t node; /* This process's node number. */
    /* This process's role. Only SQL daemons read the terms that backups publish in shared memory.
     */
    uint8_t role;
    void *context;
    /* Called on the loop's thread, once for each incarnation (one run of a storage daemon) that
     * dies. If it is NULL, deaths are not watched. */
    void (*on_dead)(void *context, uint16_t node, uint32_t incarnation);
};

struct liveness_monitor *liveness_monitor_open(const struct liveness_monitor_options *options);
void liveness_monitor_close(struct liveness_monitor *liveness_monitor);
/* Starts to observe the local storage daemons of a new configuration. Call it for each
 * configuration. */
void liveness_monitor_learn(struct liveness_monitor *liveness_monitor,
                            const struct cluster_configuration *configuration);
/* A CHECK_LEADER message asks a backup to confirm a primary's term. Returns whether that backup is
 * alive and has published the term in shared memory. The message then does not have to be sent. */
bool liveness_answer_leader_check(const struct liveness_monitor *liveness_monitor,
                                  const struct message *check_leader);

#endif
