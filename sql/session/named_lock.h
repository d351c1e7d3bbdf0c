/* sql/session/named_lock.h: GET_LOCK and its family, and SLEEP.
 */
#ifndef SQL_SESSION_NAMED_LOCK_H
#define SQL_SESSION_NAMED_LOCK_H

#include "sql/expr/expr.h"

struct session;

void named_lock_open(struct session *session);
MUST_USE enum status named_lock_call(void *session, const struct waiting_call *call,
                                     struct value *out);
void named_lock_release_all(struct session *session);

#endif
