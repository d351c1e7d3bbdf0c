/* sql/session/encryption.h: whether the cluster's data is encrypted at rest. */
#ifndef SQL_SESSION_ENCRYPTION_H
#define SQL_SESSION_ENCRYPTION_H

#include "sql/session/settings.h"

/* The daemon sets default_table_encryption when it starts, and nothing can change it. The answer
 * holds for all tables on all hosts, because the daemons of a cluster cannot differ in this. */
static inline bool encryption_is_on(const struct sql_server *server) {
    return settings_global(server, VARIABLE_default_table_encryption).i != 0;
}

#endif
