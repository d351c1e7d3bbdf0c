/* tool/host/start.h: starts nodes and waits until they serve, for `tessera up` and `tessera
 * start`. */
#ifndef TOOL_HOST_START_H
#define TOOL_HOST_START_H

#include "server/process/deployment.h"
#include "server/process/process.h"

struct start {
    struct deployment_node node;
    /* The supervisor that this command has spawned, or 0 if another process started the node. */
    int supervisor_pid;
    bool was_running; /* The daemon was already running and only lacked a supervisor. */
    bool serves;
};

/* The processes that a node still needs: none, only a supervisor, or a supervisor and a daemon. */
enum start_need { START_NOTHING, START_SUPERVISOR, START_NODE };
/* Returns the processes that the node needs. A supervisor that is waiting to restart its daemon is
 * stopped, so that the new start happens without that delay. */
enum start_need start_need(const struct deployment *deployment, const struct deployment_node *node);
/* Spawns a supervisor, unless `need` is START_NOTHING. Returns false after printing a message if
 * that fails. */
bool start_begin(const struct deployment *deployment, struct start *start, enum start_need need,
                 const struct inherited *inherited);
/* Returns whether the supervisor that start_begin has spawned still runs. */
bool start_has_supervisor(const struct start *start);
/* Waits until that supervisor holds its lock file or has exited. supervisor_end finds a supervisor
 * through that lock, so it would miss one that is starting. */
void start_await_supervisor(const struct deployment *deployment, const struct start *start);

/* Blocks SIGINT and SIGTERM, so that only starts_await receives them. */
void starts_hold_signals(void);
void starts_release_signals(void);
enum start_outcome {
    START_SERVES,      /* All nodes serve. */
    START_ENDED,       /* The node *failed_out exited before it was ready. */
    START_LATE,        /* The node *failed_out is running but was not ready in time. */
    START_INTERRUPTED, /* SIGINT or SIGTERM has arrived. */
};
/* Waits until all nodes serve, one fails, or none has made progress for the deployment's
 * start_timeout_s. Meanwhile it prints what the nodes are waiting for. */
enum start_outcome starts_await(const struct deployment *deployment, struct start *starts,
                                uint32_t count, const struct start **failed_out);
/* Calls start_begin for a node that inherits no port and no output, such as the console. */
bool start_begin_service(const struct deployment *deployment, struct start *start);
/* Starts the archiver if the host has a backup schedule, and does not wait for it. */
bool start_archiver(const struct deployment *deployment);
/* Removes the standing token, which admits hosts only while `tessera run` has its secret (N8). */
void start_withdraw_token(const struct deployment *deployment);
/* Kills the nodes that start_begin has started. Daemons that were already running are left alone.
 */
void starts_undo(const struct deployment *deployment, const struct start *starts, uint32_t count);

#endif
