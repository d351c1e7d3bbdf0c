/* machines.c: helpers for opening any state machine in a daemon. */
#include "server/machines.h"

#include "io/file.h"

void machines_make_directory(const char *directory) {
    enum status status = directory_make(directory);
    if (status != STATUS_OK)
        die("cannot create the directory %s: %s", directory, file_status_text(status));
}

struct driven *machines_add(struct daemon *daemon, const struct machine_options *options) {
    struct driven *driven;
    enum status status = driver_add(daemon->driver, options, &driven);
    if (status != STATUS_OK)
        die("cannot open %s: %s", options->store_path, file_status_text(status));
    return driven;
}

bool machines_store_serves(const struct daemon *daemon, uint16_t node) {
    const struct cluster_configuration *configuration = driver_configuration(daemon->driver);
    if (configuration == NULL || !driver_has_heard_leader(daemon->driver)) return false;
    const struct configuration_node *self = configuration_node_find(configuration, node);
    if (self == NULL || !self->is_live) return false;
    if (self->group == 0) return configuration_is_spare(configuration, node);
    uint32_t listed = 0;
    for (uint32_t i = 0; i < configuration->shard_count; i++) {
        const struct configuration_shard *shard = &configuration->shards[i];
        if (shard->group != self->group) continue;
        const struct configuration_replica *replica = configuration_replica_find(shard, node);
        if (replica == NULL || replica->incarnation != self->incarnation) return false;
        listed++;
    }
    return listed > 0;
}
