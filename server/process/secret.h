/* server/process/secret.h: the file that holds the cluster's secret. */
#ifndef SERVER_PROCESS_SECRET_H
#define SERVER_PROCESS_SECRET_H

#include <limits.h>

#include "base/bytes.h"
#include "base/status.h"

/* `tessera reset-root` writes a new password for root to this file in a SQL daemon's directory. The
 * daemon applies and removes it when it starts. The file has the same form as the secret. */
#define SECRET_ROOT_PASSWORD_FILE "new-root-password"

/* `tessera run` writes the hash of its standing token to this file among the host's certificates.
 * The controller reads it at its start. */
#define SECRET_STANDING_TOKEN_FILE "standing-token"

/* Writes a new random secret unless the file exists. Returns the statuses of file_write. */
MUST_USE enum status secret_make(const char *path);
/* Works like secret_make for a cluster's secret. `master_key` is the value of --master-key, or
 * NULL. The secret records whether the cluster is encrypted. All daemons must have the same secret,
 * so none of them can store the rows of an encrypted cluster in plain text. */
MUST_USE enum status secret_make_for_cluster(const char *path, const char *master_key);
/* Returns a new secret in `text_out`, which says the same about encryption as `old`. */
enum { SECRET_TEXT_BYTES = 80, SECRET_FILE_BYTES_MAX = 4096 };
void secret_generate(struct slice old, char text_out[SECRET_TEXT_BYTES]);
/* Returns false after a message unless there is a master key exactly if the secret asks for one. */
bool secret_check_encryption(struct slice secret, const char *master_key);
/* Returns the secret without trailing newlines. The caller passes it to secret_free. Ends the
 * process with a message if the file is missing, empty, or readable by other users. */
struct slice secret_read(const char *path);
/* Returns the folder of certificates that lies beside the secret's file, in `path_out`. Returns
 * NULL if this host has no certificate there. */
const char *secret_certificates(const char *secret_path, char path_out[PATH_MAX]);
/* Wipes and frees the bytes. */
void secret_free(struct slice secret);

#endif
