/* liveness_monitor.c: watches the liveness pages (io/liveness.h) of local storage daemons.
 *
 * A storage daemon that listens on a Unix socket is on this host, unless a host record says
 * otherwise. Its page is next to that socket. The monitor opens the page once for each incarnation
 * in a configuration. By then the page may belong to a later incarnation. That is harmless, because
 * the later one's death implies the earlier one's.
 */
#include "server/driver/liveness_monitor.h"

#include <stdlib.h>

#include "io/liveness.h"
#include "io/log.h"
#include "io/socket.h"

enum { PATH_BYTES_MAX = SOCKET_ADDRESS_BYTES_MAX + sizeof LIVENESS_SUFFIX };

struct liveness_monitor {
    struct liveness_monitor_options options;
    struct liveness_watcher *watcher;         /* NULL if the options have no on_dead callback. */
    uint32_t watched_incarnations[NODES_MAX]; /* by node_storage_index */
};

static void liveness_monitor_on_dead(void *context, uint64_t tag) {
    const struct liveness_monitor_options *options = &((struct liveness_monitor *)context)->options;
    options->on_dead(options->context, (uint16_t)(tag >> 32), (uint32_t)tag);
}

struct liveness_monitor *liveness_monitor_open(const struct liveness_monitor_options *options) {
    struct liveness_monitor *liveness_monitor = calloc(1, sizeof *liveness_monitor);
    if (liveness_monitor == NULL) die_no_memory("the liveness monitor");
    liveness_monitor->options = *options;
    if (options->on_dead != NULL)
        liveness_monitor->watcher =
            liveness_watcher_open(options->loop, liveness_monitor, liveness_monitor_on_dead);
    return liveness_monitor;
}

void liveness_monitor_close(struct liveness_monitor *liveness_monitor) {
    if (liveness_monitor->watcher != NULL) liveness_watcher_close(liveness_monitor->watcher);
    free(liveness_monitor);
}

/* Computes the path of a node's liveness page, which is the mapped file that shows whether the node
 * is alive. Returns false if the address is not a Unix socket, because the node may then be on
 * another host. */
static bool page_path(struct slice address, char path_out[PATH_BYTES_MAX]) {
    const struct slice prefix = SLICE_LITERAL("unix:");
    if (address.size <= prefix.size || address.size >= SOCKET_ADDRESS_BYTES_MAX) return false;
    if (!slice_has_prefix(address, prefix)) return false;
    memcpy(path_out, address.data + prefix.size, address.size - prefix.size);
    memcpy(path_out + address.size - prefix.size, LIVENESS_SUFFIX, sizeof LIVENESS_SUFFIX);
    return true;
}

static void liveness_monitor_watch(struct liveness_monitor *liveness_monitor,
                                   const struct configuration_node *node) {
    uint32_t *watched = &liveness_monitor->watched_incarnations[node_storage_index(node->node)];
    char path[PATH_BYTES_MAX];
    if (*watched == node->incarnation || !page_path(node->address, path)) return;
    *watched = node->incarnation;
    liveness_watch(liveness_monitor->watcher, path, (uint64_t)node->node << 32 | node->incarnation);
}

void liveness_monitor_learn(struct liveness_monitor *liveness_monitor,
                            const struct cluster_configuration *configuration) {
    if (liveness_monitor->watcher == NULL) return;
    for (uint32_t i = 0; i < configuration->node_count; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        bool is_remote = configuration_remote_host(configuration, liveness_monitor->options.node,
                                                   node->node) != NULL;
        if (node_is_storage(node->node) && node->is_live && !is_remote)
            liveness_monitor_watch(liveness_monitor, node);
    }
}
