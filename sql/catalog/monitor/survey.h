/* survey.h: the status reports of the cluster's nodes, for the generators of virtual tables. */
#ifndef SQL_CATALOG_MONITOR_SURVEY_H
#define SQL_CATALOG_MONITOR_SURVEY_H

#include "cluster/monitor/node_status.h"
#include "row/json/json_build.h"
#include "sql/catalog/info_schema.h"
#include "sql/session/session.h"

#define SURVEY_CONTROLLERS ROLE_BIT(ROLE_META)
#define SURVEY_STORAGE     ROLE_BIT(ROLE_STORAGE)
#define SURVEY_ALL         UINT32_MAX

struct survey {
    const struct cluster_configuration *configuration;
    /* Parallel to configuration->nodes. A reply is NULL if the node was not asked or is silent. */
    const struct json **replies;
};
/* Asks the live nodes of these roles, and warns about each one that does not answer. It checks no
 * privilege. An error is in the diagnostics. */
MUST_USE enum status survey_take(struct info_row *row, uint32_t roles, struct survey *survey_out);
/* The same for a table of `tessera`, which needs the privilege PROCESS. */
MUST_USE enum status survey_take_for_process(struct info_row *row, uint32_t roles,
                                             struct survey *survey_out);
/* Returns the reply of the node with this number, or NULL. */
const struct json *survey_reply(const struct survey *survey, uint64_t node);

/* These add a column with a node's name, and with a JSON number or string. All add NULL for
 * something that is missing. */
void info_node_name(struct info_row *row, const struct survey *survey, uint64_t node);
void info_json(struct info_row *row, const struct json *value);

#endif
