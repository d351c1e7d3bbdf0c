/* stream_nodes.c: starts the stream daemons that the controller wants on this host. */
#include "tool/host/stream_nodes.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/process/daemon.h"
#include "tool/host/start.h"
#include "tool/host/supervisor.h"
#include "tool/host/up.h"

enum { LOCK_LOOKS = 500, LOCK_LOOK_US = 10000 };

bool stream_nodes_are_watched_by(const struct deployment_node *node) {
    return node->role == ROLE_STORAGE && node->index == 0;
}

void stream_node_delete(const struct deployment *deployment, const struct deployment_node *node) {
    char path[DEPLOYMENT_PATH_BYTES_MAX], aside[DEPLOYMENT_PATH_BYTES_MAX];
    char aside_name[sizeof node->name + sizeof "deleted-"];
    snprintf(aside_name, sizeof aside_name, "deleted-%s", node->name);
    deployment_path(deployment, NULL, node->name, path);
    deployment_path(deployment, NULL, aside_name, aside);
    if (file_exists(aside)) up_remove_tree(aside); /* An earlier deletion was interrupted. */
    if (rename(path, aside) == 0)                  /* STREAM-NODES-3 */
        up_remove_tree(aside);
    else if (errno != ENOENT)
        up_remove_tree(path); /* A full disk may have no room for the new name. */
}

/* A short-lived child starts the supervisor, so that it is no child of this process. The child
 * waits for the supervisor's lock, by which a `tessera down` that follows finds it. */
static void supervisor_spawn(const struct deployment *deployment,
                             const struct deployment_node *node) {
    const struct inherited inherited = {{-1, -1}, PROCESS_SILENT};
    struct supervisor_view view = {0};
    fflush(stdout);
    int pid = fork();
    if (pid < 0) log_error("cannot start a process for %s. Run `tessera start`.", node->name);
    if (pid > 0) (void)waitpid(pid, NULL, 0);
    if (pid != 0) return;
    bool is_begun = start_begin(deployment, &(struct start){.node = *node}, START_NODE, &inherited);
    for (int i = 0; is_begun && view.pid == 0 && i < LOCK_LOOKS; i++) {
        usleep(LOCK_LOOK_US);
        supervisor_inspect(deployment, node, &view);
    }
    _exit(0);
}

static void stream_node_provide(const struct deployment *deployment, uint16_t number) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    struct deployment_node node = {.node = number, .role = ROLE_STREAM};
    struct supervisor_view view;
    deployment_name_node(&node);
    if (deployment_node_is_removed(deployment, &node)) {
        /* Its supervisor may have ended before it could delete the directory (STREAM-NODES-2). */
        supervisor_inspect(deployment, &node, &view);
        if (view.pid == 0) stream_node_delete(deployment, &node);
    }
    deployment_path(deployment, NULL, node.name, path);
    if (mkdir(path, 0700) == 0) supervisor_spawn(deployment, &node); /* STREAM-NODES-1 */
}

void stream_nodes_look(const struct deployment *deployment) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    struct deployment_node store;
    struct slice text;
    if (!deployment_find_role(deployment, ROLE_STORAGE, &store)) return;
    deployment_path(deployment, &store, STREAMS_FILE, path);
    if (!file_exists(path) || file_read_owned(path, STREAMS_FILE_BYTES, &text) != STATUS_OK) return;
    char *at = (char *)(uintptr_t)text.data;
    for (unsigned long number; node_is_stream(number = strtoul(at, &at, 10));)
        stream_node_provide(deployment, (uint16_t)number);
    free((void *)(uintptr_t)text.data);
}
