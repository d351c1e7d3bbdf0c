/* sql/catalog/quota.h: the quotas of sql/session/quota.h, as far as they need accounts, the
 * dictionary or other daemons. */
#ifndef SQL_CATALOG_QUOTA_H
#define SQL_CATALOG_QUOTA_H

#include "sql/session/session.h"

/* Tells whether an account with these roles is exempt from shares (QUOTA-2). */
bool quota_is_administrator(const struct holders *holders);
/* Answers FELLOW_QUOTA_USE with the use of each account at this daemon. */
void quota_use_answer(const struct sql_server *server, struct buffer *out);

#endif
