/* sim/core/config_store.h: a simulated configuration store, in which the controller keeps its
 * state. The store is linearizable, but its replies can be late or lost. It has both places of enum
 * config_store_place. The remote one, which models etcd, can also be out of reach. */
#ifndef SIM_CORE_CONFIG_STORE_H
#define SIM_CORE_CONFIG_STORE_H

#include "sim/core/sim.h"

struct sim_config_store *sim_config_store_open(struct sim *sim);
void sim_config_store_close(struct sim_config_store *store);
/* Replaces the contents of `to` by a copy of those of `from`. */
void sim_config_store_copy(struct sim_config_store *to, const struct sim_config_store *from);
/* Does the same for STORE_OWN alone. */
void sim_config_store_copy_own(struct sim_config_store *to, const struct sim_config_store *from);
/* Makes STORE_OWN the remote place, instead of STORE_SHARED. */
void sim_config_store_make_external(struct sim_config_store *store);
/* Makes the remote place unreachable for all controllers until this time. */
void sim_config_store_interrupt(struct sim_config_store *store, uint64_t until_us);
/* Makes the remote place unreachable for one controller, or for none if `node` is 0. */
void sim_config_store_cut(struct sim_config_store *store, uint16_t node);
bool sim_config_store_has_moved(const struct sim_config_store *store);
/* Copies an operation and queues the event at which it will take effect. */
void sim_config_store_submit(struct sim_config_store *store, uint16_t node, uint32_t generation,
                             const struct config_store_op *op);
/* Performs the operation of an event that is due, and fills in the reply. The pairs in *done_out
 * are valid until the next call. */
void sim_config_store_perform(struct sim_config_store *store, const struct sim_event *event,
                              struct config_store_done *done_out);
/* Handles an operation whose node has died since it was submitted. A change may still take effect.
 */
void sim_config_store_orphan(struct sim_config_store *store, const struct sim_event *event);

#endif
