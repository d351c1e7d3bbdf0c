/* full_disk.h: the message of ER_RECORD_FILE_FULL (1114) for a full disk or a database's quota. */
#ifndef SQL_QUERY_FULL_DISK_H
#define SQL_QUERY_FULL_DISK_H

#include "sql/session/session.h"

/* Replaces the error for a full disk by one that names the disk, or the quota that has refused. It
 * must be called once for an error, before a client, a handler or a log gets to see it. */
void full_disk_explain(struct session *session, struct diagnostics *diagnostics);

#endif
