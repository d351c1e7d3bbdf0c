/* up_ports.c: chooses and binds the ports for clients, before a daemon starts (TOOL-UP-1). */
#include <stdlib.h>
#include <unistd.h>

#include "tool/host/up_state.h"

int up_port_bind(const struct deployment *deployment, uint64_t *port_io) {
    char address[SOCKET_ADDRESS_BYTES_MAX];
    int fd;
    deployment_listen_address(deployment, *port_io, address);
    enum status status = socket_listen(address, SOCKET_EVERYBODY, &fd);
    if (status != STATUS_OK) {
        log_error("cannot listen on %s: %s%s", address, socket_listen_status_text(status),
                  status == STATUS_BUSY ? " --port 0 picks a free port." : "");
        return -1;
    }
    socket_bound_address(fd, address);
    *port_io = strtoul(strrchr(address, ':') + 1, NULL, 10);
    return fd;
}

/* Returns whether no SQL daemon is running yet. A running one already holds the shared port. */
static bool up_starts_all_sql(const struct up *up) {
    for (uint32_t i = up->node_count - (uint32_t)up->deployment.sql; i < up->node_count; i++)
        if (up->needs[i] != START_NODE &&
            !deployment_node_is_removed(&up->deployment, &up->nodes[i]))
            return false;
    return true;
}

/* Assigns the ports. A single SQL daemon gets --port itself. Several daemons share it, and each
 * also gets one of the following ports. */
static void up_choose_ports(struct up *up) {
    struct deployment *deployment = &up->deployment;
    uint32_t first_sql = up->node_count - (uint32_t)deployment->sql;
    uint64_t first = up->port == 0 ? 0 : up->port + (deployment->sql > 1);
    if (up_starts_all_sql(up)) deployment->port = deployment->sql > 1 ? up->port : 0;
    for (uint64_t i = 0; i < deployment->sql; i++)
        if (up->needs[first_sql + i] == START_NODE)
            deployment->ports[i] = first == 0 ? 0 : first + i;
}

bool up_bind_ports(struct up *up) {
    uint32_t first_sql = up->node_count - (uint32_t)up->deployment.sql;
    bool is_shared =
        up->deployment.sql > 1 && (up->is_new || up->gave_port || up->deployment.port != 0);
    if (up->is_new || up->gave_port) up_choose_ports(up);
    for (uint64_t i = 0; i < up->deployment.sql; i++) up->port_fds[i] = -1;
    up->shared_port_fd = -1;
    if (up->deployment.clients.skips_networking) return true;
    if (is_shared && up_starts_all_sql(up)) {
        up->shared_port_fd = up_port_bind(&up->deployment, &up->deployment.port);
        if (up->shared_port_fd < 0) return false;
    }
    for (uint64_t i = 0; i < up->deployment.sql; i++) {
        /* A SQL daemon that is already running has its port open, so skip it. */
        if (up->needs[first_sql + i] != START_NODE) continue;
        up->port_fds[i] = up_port_bind(&up->deployment, &up->deployment.ports[i]);
        if (up->port_fds[i] < 0) return false;
    }
    /* The kernel may have picked the ports. */
    for (uint64_t i = 0; i < up->deployment.sql; i++)
        up->nodes[first_sql + i].port = up->deployment.ports[i];
    return true;
}

void up_release_ports(struct up *up) {
    for (uint64_t i = 0; i < up->deployment.sql; i++) {
        if (up->port_fds[i] >= 0) close(up->port_fds[i]);
        up->port_fds[i] = -1;
    }
    if (up->shared_port_fd >= 0) close(up->shared_port_fd);
    up->shared_port_fd = -1;
}
