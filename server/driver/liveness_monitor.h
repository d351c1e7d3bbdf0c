/* server/driver/liveness_monitor.h: learns through shared memory that a storage daemon of this host
 * has died, without any message.
 */
#ifndef SERVER_DRIVER_LIVENESS_MONITOR_H
#define SERVER_DRIVER_LIVENESS_MONITOR_H

#include "wire/configuration.h"

struct loop;

/* The path of a node's liveness page, which is the mapped file that shows whether the node is
 * alive, is that of its Unix socket plus this suffix. */
#define LIVENESS_SUFFIX ".alive"

struct liveness_monitor;

struct liveness_monitor_options {
    struct loop *loop;
    uint16_t node; /* This process's node number. */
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

#endif
