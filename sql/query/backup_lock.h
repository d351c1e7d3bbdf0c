/* backup_lock.h: LOCK INSTANCE FOR BACKUP, which keeps the DDL of other sessions waiting on all SQL
 * daemons while rows still change. The waits fail as those of table_lock.h do. */
#ifndef SQL_QUERY_BACKUP_LOCK_H
#define SQL_QUERY_BACKUP_LOCK_H

#include "sql/session/session.h"

statement_handler lock_instance_run, unlock_instance_run;
/* Does what table_lock_pass_ddl does, and also waits for the backup locks of other sessions. New
 * backup locks then wait until the caller clears session->table_uses.is_defining. */
MUST_USE enum status backup_lock_pass_ddl(struct session *session,
                                          const struct ast_statement *statement);
/* Returns whether another session holds the lock or waits for it. */
bool backup_lock_is_taken(struct session *session);
/* Releases the session's lock, if it has one. Returns false if the lock was lost before. */
bool backup_lock_release(struct session *session);

#endif
