/* server/process/credentials.h: the replacement of a host's secret and CA (N9). */
#ifndef SERVER_PROCESS_CREDENTIALS_H
#define SERVER_PROCESS_CREDENTIALS_H

#include "server/process/daemon.h"

/* Writes the secret's file, and the CA unless `authority` is empty. `certificates` is the host's
 * folder or NULL. Returns INVALID if a text is unfit, or a status of io/certificate.h. */
MUST_USE enum status credentials_store(const char *secret_path, const char *certificates,
                                       struct slice secret, struct slice authority);
/* Handles ADMIN_SET_CREDENTIALS, and returns the status for its reply. */
MUST_USE enum status credentials_obey(struct daemon *daemon, const struct admin *command);

#endif
