/* server/process/secret.h: the file that holds the cluster's secret. */
#ifndef SERVER_PROCESS_SECRET_H
#define SERVER_PROCESS_SECRET_H

#include <limits.h>

#include "base/bytes.h"
#include "base/status.h"

/* `tessera reset-root` writes a new password for root to this file in a SQL daemon's directory. The
 * daemon applies and removes it when it starts. The file has the same form as the secret. */
#define SECRET_ROOT_PASSWORD_FILE "new-root-password"

/* Writes a new random secret unless the file exists. Returns the statuses of file_write. */
MUST_USE enum status secret_make(const char *path);
/* Returns the secret without trailing newlines. The caller passes it to secret_free. Ends the
 * process with a message if the file is missing, empty, or readable by other users. */
struct slice secret_read(const char *path);
/* Returns the folder of certificates that lies beside the secret's file, in `path_out`. Returns
 * NULL if this host has no certificate there. */
const char *secret_certificates(const char *secret_path, char path_out[PATH_MAX]);
/* Wipes and frees the bytes. */
void secret_free(struct slice secret);

#endif
