/* info_quotas.h: a SQL daemon's part of the table tessera.database_quotas. */
#ifndef SQL_CATALOG_MONITOR_INFO_QUOTAS_H
#define SQL_CATALOG_MONITOR_INFO_QUOTAS_H

#include "base/arena.h"

struct cluster;

/* Answers SQL_PEER_DATABASE_QUOTAS with this daemon's counters of each database that it names. */
void database_quotas_answer(const struct cluster *cluster, struct reader *question,
                            struct buffer *out);

#endif
