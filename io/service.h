/* io/service.h: the two protocols by which a process talks to systemd. Without systemd, the
 * functions do nothing and return false. */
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

#endif
