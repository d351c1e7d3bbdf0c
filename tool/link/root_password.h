/* tool/link/root_password.h: the generated password of root, which `tessera sql` uses. */
#ifndef TOOL_LINK_ROOT_PASSWORD_H
#define TOOL_LINK_ROOT_PASSWORD_H

#include "server/process/deployment.h"

/* An option file of the MySQL client in the cluster's directory, which holds the password. */
#define ROOT_PASSWORD_FILE "root.cnf"

/* Chooses a random password for a cluster whose daemons have never run. Returns the statuses of
 * file_write. */
MUST_USE enum status root_password_generate(const struct deployment *deployment);
/* Records root's new password if the cluster has the file. Returns false after printing a message.
 */
bool root_password_renew(const struct deployment *deployment, struct slice password);

#endif
