/* quota.h: the quotas that need accounts, the dictionary or other SQL daemons.
 *
 * sql/session/quota.h has the rules of quotas. Prepared XA branches and dictionary objects outlive
 * sessions and restarts. Each is therefore stored with the key of its account (quota_account_key),
 * in its shard or in the controller.
 */
#ifndef SQL_CATALOG_QUOTA_H
#define SQL_CATALOG_QUOTA_H

#include "cluster/dictionary/ddl.h"
#include "sql/session/session.h"

/* Returns whether the account or one of its active roles (`holders`) has CONNECTION_ADMIN or SUPER,
 * which exempts it from the per-account limits (QUOTA-2). */
bool quota_is_administrator(const struct holders *holders);

/* Returns the database whose CPU quota pays for work that uses no table. It is the default database
 * if that is an ordinary one. Otherwise it is one of the account's databases if they all have such
 * a quota. */
struct slice quota_cpu_database(const struct session *session);
/* Returns one of the account's databases if they all have a CPU quota, or else an empty slice.
 * Grants in the database `shared` do not count. The name is valid until the fiber suspends. */
struct slice quota_confining_database(const struct session *session, struct slice shared);

/* Admits one more prepared XA branch of the session's account, or puts an error into the
 * diagnostics. May suspend the fiber. After OK the caller prepares the branch and then calls
 * quota_branch_end. */
MUST_USE enum status quota_branch_begin(struct session *session);
void quota_branch_end(struct session *session);

/* Returns the account that the session's dictionary changes are charged to, and the limits in bytes
 * that the controller enforces for them. */
struct ddl_quota quota_of_dictionary(const struct session *session);
/* Fails with ER_USER_LIMIT_REACHED (1226) for a request that the controller has refused. */
MUST_USE enum status quota_refuse_dictionary(struct session *session, enum ddl_excess excess);

/* Answers SQL_PEER_QUOTA_USE with the use of each account at this daemon. */
void quota_use_answer(const struct sql_server *server, struct buffer *out);
/* Answers SQL_PEER_QUOTA_CONNECTIONS for the account with this key. */
void quota_connections_answer(const struct sql_server *server, struct slice key,
                              struct buffer *out);

#endif
