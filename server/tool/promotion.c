/* tool/promotion.c: adds the nodes metaN and etcdN to a running host. promotion.h has the idea. */
#include "server/tool/promotion.h"

#include <sys/wait.h>
#include <unistd.h>

#include "server/tool/start.h"

bool promotion_is_watched_by(const struct deployment *deployment,
                             const struct deployment_node *node) {
    return deployment->host.is_joined && deployment->meta == 0 && node->role == ROLE_STORAGE &&
           node->index == 0;
}

/* Returns the number of the controller that the cluster expects on this host, or 0. */
static uint16_t controller_expected(const struct deployment *deployment) {
    char list[HOST_CONTROLLERS_BYTES], own[HOST_ENDPOINT_BYTES];
    host_endpoint(slice_of_text(deployment->host.address),
                  (uint32_t)deployment->host.port + HOST_PORT_CONTROLLER, own);
    if (!deployment_controllers(deployment, list)) return 0;
    for (uint16_t node = NODE_META_FIRST; node <= HOST_CONTROLLERS_MAX; node++)
        if (slice_equal(host_controllers_entry(slice_of_text(list), node), slice_of_text(own)))
            return node;
    return 0;
}

/* A short-lived child starts the supervisors, so that they are no children of this one. */
static void voter_nodes_start(const struct deployment *deployment) {
    const struct inherited inherited = {{-1, -1}, PROCESS_SILENT};
    struct start starts[2] = {0};
    int pid = fork();
    if (pid < 0) log_error("cannot start a process for the controller. Run `tessera start`.");
    if (pid > 0) (void)waitpid(pid, NULL, 0);
    if (pid != 0) return;
    uint32_t count = deployment_find_role(deployment, ROLE_META, &starts[0].node);
    count += deployment_etcd_node(deployment, &starts[1].node);
    for (uint32_t i = 0; i < count; i++)
        (void)start_begin(deployment, &starts[i], start_need(deployment, &starts[i].node),
                          &inherited);
    _exit(0);
}

void promotion_look(struct deployment *deployment) {
    struct deployment promoted;
    uint16_t controller = controller_expected(deployment);
    /* `tessera up` may have changed other options since the supervisor has read the file. */
    if (controller == 0 || deployment_read(deployment->directory, &promoted) != STATUS_OK) return;
    promoted.meta = 1;
    promoted.host.first_meta = controller;
    if (deployment_write(&promoted) != STATUS_OK) return;
    deployment->meta = promoted.meta;
    deployment->host.first_meta = controller;
    log_info("this host takes the place of a voter that has left, and starts meta%u", controller);
    voter_nodes_start(&promoted);
}
