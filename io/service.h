/* io/service.h: how a process talks to systemd or a container runtime. */
#ifndef IO_SERVICE_H
#define IO_SERVICE_H

#include <stdbool.h>

/* The environment variable that names the service manager's socket. Only the main process of a
 * service may use it, so it must not reach the children. */
#define SERVICE_NOTIFY_VARIABLE "NOTIFY_SOCKET"

/* Sends assignments such as "READY=1" to the service manager. */
void service_notify(const char *assignments);
/* Returns whether the descriptor is the service's stream to the journal. It allocates no memory. */
bool service_is_journal(int fd);
/* Makes this process and all its descendants copy their logs to its standard output. */
void service_collect_logs(void);
/* Returns whether the descriptor is that output, or the journal. It allocates no memory. */
bool service_takes_logs(int fd);

#endif
