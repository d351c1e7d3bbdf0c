/* storage/node/past.h: the store's copy of the restore points, and their disk space (H2, H6). */
#ifndef STORAGE_NODE_PAST_H
#define STORAGE_NODE_PAST_H

#include "wire/step.h"

struct json_builder;
struct store;

void store_past_open(struct store *store);
void store_past_close(struct store *store);
void store_past_on_horizon(struct store *store, const struct horizon *horizon);
/* Asks the system shard to give up restore points if they take too much. It also advances an
 * erasure. Call it after each measurement of the disk. */
void store_past_on_space(struct store *store, struct effects *out);
void store_past_describe(const struct store *store, struct json_builder *json);

#endif
