/* server/driver/liveness_monitor.h: what a process learns of its host's storage nodes without a
 * message: that one is dead, and what one that lives has pledged (wire/published_term.h). */
#ifndef SERVER_DRIVER_LIVENESS_MONITOR_H
#define SERVER_DRIVER_LIVENESS_MONITOR_H

#include "io/io.h"
#include "wire/configuration.h"
#include "wire/published_term.h"

/* The life page of a node is at its socket's path with this behind it. */
#define LIVENESS_SUFFIX ".alive"

struct liveness_monitor;

struct liveness_monitor_options {
    struct loop *loop;
    uint8_t role; /* of this process: only SQL daemons ask for witnesses */
    void *context;
    /* Called in the loop, once for each life that ends. NULL: nobody wants proofs of death. */
    void (*on_dead)(void *context, uint16_t node, uint32_t incarnation);
};

struct liveness_monitor *liveness_monitor_open(const struct liveness_monitor_options *options);
void liveness_monitor_close(struct liveness_monitor *liveness_monitor);
/* Of each newer configuration. */
void liveness_monitor_learn(struct liveness_monitor *liveness_monitor,
                            const struct cluster_configuration *configuration);
/* Whether the receiver of this VOUCH lives, and has pledged what it asks for. */
bool liveness_answer_leader_check(const struct liveness_monitor *liveness_monitor,
                                  const struct message *check_leader);

#endif
