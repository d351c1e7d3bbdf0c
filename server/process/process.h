/* server/process/process.h: starts, stops and inspects the processes of a deployment. */
#ifndef SERVER_PROCESS_PROCESS_H
#define SERVER_PROCESS_PROCESS_H

#include "server/process/deployment.h"

/* `tessera recover` locks this file in the cluster's directory. A storage daemon that starts
 * meanwhile is told only of its own host's controller, so that it cannot register elsewhere. */
#define PROCESS_RECOVERY_LOCK_FILE "recovering"

/* The destination of a child's stdout: the node's log, the parent's stdout, or /dev/null. Its
 * stderr always goes to the node's log. */
enum process_output { PROCESS_LOGS, PROCESS_INHERITS_STDOUT, PROCESS_SILENT };
/* The listening TCP sockets that a SQL daemon inherits. -1 means none. */
struct inherited_ports {
    int own;    /* The daemon's own port. */
    int shared; /* The port that all SQL daemons share. */
};
struct inherited {
    struct inherited_ports ports;
    enum process_output output;
};

/* Starts a node's daemon, with its output in the node's log, and returns its pid. */
int process_start(const struct deployment *deployment, const struct deployment_node *node,
                  const struct inherited_ports *ports);
/* Starts `tessera supervise NODE` and returns its pid. On failure it logs why and returns -1. */
int process_start_supervisor(const struct deployment *deployment,
                             const struct deployment_node *node, const struct inherited *inherited);
/* Replaces this process by the installed `tessera supervise NODE`. Its pid, children and pending
 * signals stay. If that fails, the function logs why and returns. */
void process_become_supervisor(const struct deployment *deployment,
                               const struct deployment_node *node);
/* Returns false after printing a message if the id is PID_HIDDEN. */
bool process_check_visible(int pid);
/* Sends the signal and waits for the process to exit. Returns false if it is still running after
 * the timeout. */
bool process_end(int pid, int signal_number, uint32_t timeout_ms);
/* Returns whether the process is stopped, as by SIGSTOP. */
bool process_is_paused(int pid);
/* Returns whether a SQL daemon or supervisor was started with --safe-mode. */
bool process_is_in_safe_mode(int pid);
/* Returns whether the process has exited or is exiting. The kernel needs some time to free a large
 * process, which holds its file locks meanwhile. */
bool process_is_ending(int pid);
/* Prints the end of a node's log to stderr. It also reports a full disk, because the daemon could
 * not log that. */
void process_show_log(const struct deployment *deployment, const struct deployment_node *node);
/* Returns the memory for rows that a storage or embedded daemon gets at its next start. */
uint64_t process_row_bytes(const struct deployment *deployment);

#endif
