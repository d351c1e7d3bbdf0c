/* resources.h: the status variables that describe the memory of the storage daemons. */
#ifndef SQL_CATALOG_MONITOR_RESOURCES_H
#define SQL_CATALOG_MONITOR_RESOURCES_H

#include "sql/catalog/info_schema.h"

/* Emits the rows of SHOW STATUS about InnoDB's buffer pool and MyISAM's key cache. It asks the
 * storage daemons only if the query can select a row that needs them. */
MUST_USE enum status resources_emit_status(struct info_row *row);

#endif
