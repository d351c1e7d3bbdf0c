/* sql/ddl/database_quota.h: the quotas in the statements about databases and tables. */
#ifndef SQL_DDL_DATABASE_QUOTA_H
#define SQL_DDL_DATABASE_QUOTA_H

#include "sql/catalog/catalog.h"

bool ddl_option_is_quota(enum ast_option_kind kind);
/* Fails with ER_SPECIFIC_ACCESS_DENIED_ERROR (1227) unless the principal may change quotas. */
MUST_USE enum status ddl_quota_authorize(struct session *session);
/* Applies the quotas among the options of CREATE or ALTER DATABASE, if the principal may. */
MUST_USE enum status ddl_quota_options(struct session *session, struct slice database,
                                       const struct ast_options *options,
                                       struct database_quota *quota_io);
/* Appends the options in a feature comment, which MySQL ignores. */
void ddl_quota_print(struct database_quota quota, struct buffer *out);
/* Returns as database_quota_check_entries, for the indexes that an ALTER TABLE in place adds. */
MUST_USE enum status ddl_quota_check_indexes(struct session *session,
                                             const struct ddl_change *change, uint64_t *bytes_out);

#endif
