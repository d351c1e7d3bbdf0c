/* server/process/process.h: starting and ending the daemons of a plan. */
#ifndef SERVER_PROCESS_PROCESS_H
#define SERVER_PROCESS_PROCESS_H

#include "server/process/deployment.h"

/* The text log in each node's directory. */
#define PROCESS_LOG_FILE "tessera.log"

/* Where stdout goes: to the node's log, as stderr does; to ours; nowhere. */
enum process_output { PROCESS_LOGS, PROCESS_SPEAKS, PROCESS_SILENT };
/* Listening sockets for clients, or -1. */
struct inherited_ports {
    int own;    /* the node's */
    int shared; /* of all SQL nodes */
};
struct inherited {
    struct inherited_ports ports;
    enum process_output output;
};

/* Starts the node's program, whose log is in the node's directory; its process number. */
int process_start(const struct deployment *deployment, const struct deployment_node *node,
                  const struct inherited_ports *ports);
/* Starts `tessera supervise NODE` and returns its pid. On failure it logs why and returns -1. */
int process_start_supervisor(const struct deployment *deployment,
                             const struct deployment_node *node, const struct inherited *inherited);
/* Sends the signal and waits until the process is gone; false: it is still there. */
bool process_end(int pid, int signal_number, uint32_t timeout_ms);
/* Stopped by SIGSTOP. */
bool process_is_paused(int pid);
/* Returns true for a SQL daemon or a keeper that was started with --safe-mode. */
bool process_is_in_safe_mode(int pid);
/* Killed, and still being taken apart: that takes a while with much memory. */
bool process_is_ending(int pid);
/* The last lines of the node's log, to stderr; and that the disk is full, which no log can say. */
void process_show_log(const struct deployment *deployment, const struct deployment_node *node);

#endif
