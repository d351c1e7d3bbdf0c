/* tool/host/temporary_server.h: a server or cluster that lasts only as long as one command.
 *
 *     the command --fork--> the watcher --fork, exec--> the server, in a new private directory
 *
 *   (TEMPORARY-SERVER-1) The watcher ends the server and removes the directory when the command
 *       ends, even by SIGKILL. The directory may hold the decrypted rows of a backup.
 *   (TEMPORARY-SERVER-2) If the host runs out of memory, the kernel kills this server first.
 */
#ifndef TOOL_HOST_TEMPORARY_SERVER_H
#define TOOL_HOST_TEMPORARY_SERVER_H

#include "server/process/deployment.h"

enum { TEMPORARY_ARGUMENTS_MAX = 12 };

struct temporary_options {
    const char *purpose; /* One word for the name of the directory. */
    /* An installed program and its arguments, which end at the first NULL. It also gets --data. */
    const char *arguments[TEMPORARY_ARGUMENTS_MAX];
    /* The server is ready when it holds this lock file of its directory, with this status line. */
    const char *lock_file, *ready_status;
};

struct temporary_server {
    char directory[DEPLOYMENT_PATH_BYTES_MAX];
    int watcher_pid; /* 0 once the process is reaped. */
};

/* Returns the directory in which temporary servers get theirs: $TMPDIR, or else /tmp. */
const char *temporary_server_parent(void);
/* Starts the server, and waits until it is ready. The caller must have no other thread. Returns
 * false after a message. temporary_server_stop must follow in either case. */
bool temporary_server_start(struct temporary_server *server,
                            const struct temporary_options *options);
void temporary_server_stop(struct temporary_server *server);

#endif
