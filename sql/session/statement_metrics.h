/* statement_metrics.h: the sums over all statements of a SQL daemon that /metrics shows.
 *
 * Prometheus takes a counter that falls for a restart. Unlike the sums by digest, these are
 * therefore never reset.
 */
#ifndef SQL_SESSION_STATEMENT_METRICS_H
#define SQL_SESSION_STATEMENT_METRICS_H

#include "sql/session/statement_record.h"

struct arena;
struct json_builder;
struct statement_metrics;

struct statement_metrics *statement_metrics_open(struct arena *arena);
/* Counts a finished statement. */
void statement_metrics_add(struct statement_metrics *metrics,
                           const struct statement_record *record);
/* Adds the sums to a status report. */
void statement_metrics_describe(const struct statement_metrics *metrics, struct json_builder *json);

#endif
