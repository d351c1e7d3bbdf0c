/* tool/host/foreground.h: a `tessera up` that stays in the foreground, such as a service. */
#ifndef TOOL_HOST_FOREGROUND_H
#define TOOL_HOST_FOREGROUND_H

#include "io/file.h"
#include "server/process/deployment.h"

/* The file in the cluster's directory that the foreground process locks. */
#define FOREGROUND_LOCK_FILE "foreground"
/* The file that `tessera run` locks while it holds the SQL daemons back. Its status line is the
 * reason, which continues the word "waiting". */
#define WAITING_LOCK_FILE "waiting"

/* Makes this process the cluster's foreground process. Returns false after printing a message. */
bool foreground_claim(const struct deployment *deployment);
/* Serves the requests of other commands until SIGINT or SIGTERM, and then stops the cluster. Call
 * it after foreground_claim. `starter_pid` is a child that is still starting the host, or 0. The
 * cluster also stops if that child fails. Returns the exit status. */
int foreground_run(const struct deployment *deployment, int starter_pid);

/* ---- for other commands ---- */

/* Returns the id of the cluster's foreground process, or 0 if it has none. */
int foreground_pid(const struct deployment *deployment);
/* Returns whether `tessera run` still holds the SQL daemons of this directory back, and why. */
bool foreground_is_waiting(const char *directory, char reason_out[FILE_STATUS_BYTES_MAX]);
/* Lets the foreground process start the node's supervisor, and returns the supervisor's pid. On
 * failure it logs why and returns -1. */
int foreground_start_supervisor(const struct deployment *deployment,
                                const struct deployment_node *node);
/* Makes the foreground process exit, if there is one. */
void foreground_end(const struct deployment *deployment);

#endif
