/* resources.h: the variables that describe the memory of the storage daemons. */
#ifndef SQL_CATALOG_MONITOR_RESOURCES_H
#define SQL_CATALOG_MONITOR_RESOURCES_H

#include "sql/catalog/info_schema.h"
#include "sql/session/session.h"

/* Reads any system variable, like binlog_variable_read. innodb_buffer_pool_size is the memory for
 * rows, or 0 while that is unknown. May suspend the fiber. */
MUST_USE enum status resources_read_variable(struct session *session, enum ast_scope scope,
                                             enum variable variable, struct value *value_out);

/* Returns a size of a transaction that fits easily into each storage daemon and into the binlog's
 * budget (S4d), or 0 if that is unknown. May suspend the fiber. */
uint64_t resources_transaction_bytes(struct session *session);
/* Returns the name of the storage daemon with the least room for data that cannot be evicted, or an
 * empty slice if none answers. The name is in the frame's arena. May suspend the fiber. */
struct slice resources_fullest_node(struct session *session);

/* Whether the statement has already waited in vain for a storage daemon. */
enum storage_health { STORAGE_MAY_ANSWER, STORAGE_IS_SILENT };
/* Emits the rows of SHOW STATUS about InnoDB's buffer pool and MyISAM's key cache. It asks the
 * storage daemons only if the query can select a row that needs them. */
MUST_USE enum status resources_emit_status(struct info_row *row, enum storage_health health);

#endif
