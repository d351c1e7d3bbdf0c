/* sim/config_store.h: a linearizable configuration store with delays and lost answers.
 */
#ifndef SIM_CONFIG_STORE_H
#define SIM_CONFIG_STORE_H

#include "sim/sim.h"

struct sim_config_store *sim_config_store_open(struct sim *sim);
void sim_config_store_close(struct sim_config_store *store);
void sim_config_store_submit(struct sim_config_store *store, uint16_t node, uint32_t generation,
                             const struct config_store_op *op);
/* The moment of the operation: it takes effect; done_out's pairs live until the next call. */
void sim_config_store_perform(struct sim_config_store *store, const struct sim_event *event,
                              struct config_store_done *done_out);
/* Its node died meanwhile; a change may take effect all the same. */
void sim_config_store_orphan(struct sim_config_store *store, const struct sim_event *event);

#endif
