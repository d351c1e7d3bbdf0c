/* storage/node/disk_watch.h: the exchange of reports on full and stalled disks within a node group,
 * and the detection of a stall (D6, R10). The results are in storage/state/disks.h. */
#ifndef STORAGE_NODE_DISK_WATCH_H
#define STORAGE_NODE_DISK_WATCH_H

#include "wire/step.h"

struct json_builder;
struct store;

struct disk_watch {
    uint64_t sync_count; /* the syncs of the redo log at the previous heartbeat */
    /* After a stall of the store's own disk, the probes that must still succeed (DISK-WATCH-3). */
    uint32_t recovery_probes;
    bool was_troubled; /* the previous heartbeat had something to report */
};

void disk_watch_open(struct store *store);
/* Call it with each heartbeat that the store sends. */
void disk_watch_on_beat(struct store *store, struct effects *out);
void disk_watch_on_report(struct store *store, const struct message *message, struct effects *out);
/* Adopts the level of the store's own disk, and tells the other nodes at once if it has changed. */
void disk_watch_set_level(struct store *store, enum disk_level level, struct effects *out);
void disk_watch_describe(const struct store *store, struct json_builder *json);

#endif
