/* server/process/secret.h: the file that holds the cluster's secret. */
#ifndef SERVER_PROCESS_SECRET_H
#define SERVER_PROCESS_SECRET_H

#include "io/io.h"

/* Writes a new random secret unless the file exists. Returns the statuses of file_write. */
MUST_USE enum status secret_make(const char *path);
/* Returns the secret without trailing newlines. The caller passes it to secret_free. Ends the
 * process with a message if the file is missing, empty, or readable by other users. */
struct slice secret_read(const char *path);
/* Wipes and frees the bytes. */
void secret_free(struct slice secret);

#endif
