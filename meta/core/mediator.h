/* meta/core/mediator.h: the only calls that go up or across the layers of the controller.
 *
 * The files directly in meta/ implement them, so that a caller need not see the part that answers.
 */
#ifndef META_CORE_MEDIATOR_H
#define META_CORE_MEDIATOR_H

#include "meta/meta.h"

/* Makes a deposed leader drop all its requests and in-memory state, as a restart would. */
void controller_start_over(struct controller *controller);
/* Tells the election that a read of the configuration store begins. */
void controller_on_store_read(struct controller *controller);
/* Tells the dictionary that this standby is about to become the leader. */
void controller_on_elected(struct controller *controller);
/* Deposes this controller, because a later leader has written to the dictionary. */
void controller_on_fenced(struct controller *controller);
/* Forgets which dictionary version a node has, because it registers anew. */
void controller_on_registering(struct controller *controller, uint16_t node);
/* Sends the whole dictionary to a SQL daemon that has just registered. */
void controller_on_sql_registered(struct controller *controller, uint16_t node);
/* Tells the registered SQL daemons the version of the dictionary that has just been loaded. */
void controller_on_dictionary_loaded(struct controller *controller);
/* Returns whether the node's current process has registered with this leader. */
bool controller_has_registered(struct controller *controller, uint16_t node);
/* Returns the dictionary's version, or 0 while the dictionary is not loaded. */
uint32_t controller_dictionary_version(const struct controller *controller);
/* Returns whether the dictionary proves that the shard has never stored a table. */
bool controller_knows_empty(const struct controller *controller, uint16_t shard);
/* Returns whether a new shard has refused the table definitions that it was sent. */
bool controller_shard_load_fails(const struct controller *controller);

#endif
