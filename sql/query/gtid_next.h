/* gtid_next.h: SET gtid_next and SET GLOBAL gtid_purged, by which a client adds the GTIDs of
 * another server to those that the cluster has applied. */
#ifndef SQL_QUERY_GTID_NEXT_H
#define SQL_QUERY_GTID_NEXT_H

#include "sql/session/session.h"

/* Both suspend the fiber and report their errors. */
MUST_USE enum status gtid_next_set(struct session *session, const struct value *value);
MUST_USE enum status gtid_purged_set(struct session *session, const struct value *value);

/* Returns the session to gtid_next = AUTOMATIC. */
void gtid_next_forget(struct session *session);

/* The remaining functions may be called only while session->gtid_next is not NULL. */

/* The last one stands for CREATE TABLE .. SELECT. */
enum gtid_next_use { GTID_NEXT_OTHER, GTID_NEXT_DML, GTID_NEXT_DDL, GTID_NEXT_DDL_AND_ROWS };
/* Runs before a statement. Returns END if the statement must be skipped, because the cluster has
 * applied the GTID already. */
MUST_USE enum status gtid_next_admit(struct session *session, enum gtid_next_use use);
/* Between these two calls, the GTID is the origin of the session's DDL. */
void gtid_next_begin_ddl(struct session *session, enum gtid_next_use use);
static inline void gtid_next_end_ddl(struct session *session) { session->origin = NULL; }
/* Returns whether a commit is only a part of such a statement, and must not take the GTID. */
bool gtid_next_is_in_ddl(const struct session *session);
/* Notes the server id of the row events that a BINLOG statement applies under the GTID. */
void gtid_next_note_server(struct session *session, uint32_t server_id);
/* Tells the binlog that the next commit of this prepared XA branch has the GTID. */
MUST_USE enum status gtid_next_announce(struct session *session, struct slice branch);
/* Adds the GTID to the applied ones in the session's transaction, which is about to commit. Returns
 * END if it is among them already. The caller must then roll back, and report no error. */
MUST_USE enum status gtid_next_before_commit(struct session *session);
/* Notes that this transaction has committed, or was skipped. */
void gtid_next_after_commit(struct session *session);
/* Adds the GTID after a DDL or XA statement, or after a COMMIT without a transaction. */
MUST_USE enum status gtid_next_record(struct session *session);

#endif
