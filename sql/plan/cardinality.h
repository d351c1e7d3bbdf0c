/* sql/plan/cardinality.h: estimates of the distinct values in the results of operators. */
#ifndef SQL_PLAN_CARDINALITY_H
#define SQL_PLAN_CARDINALITY_H

#include "sql/plan/private.h"

/* Returns the column of a base table whose values `expr` has, perhaps through derived tables and
 * CTEs. Returns NULL if the values are computed. */
const struct expr *cardinality_origin(const struct expr *expr);
/* Estimates the distinct values of a base table's column, without any condition. */
double cardinality_of_column(struct planner *planner, const struct expr *column);
/* Estimates how many integers lie between the least and the greatest value of a column, or returns
 * INFINITY. This bounds the distinct values, also if the sample is too small to repeat any. */
double cardinality_span(const struct table *table, const struct table_statistics *statistics,
                        uint32_t column);
/* Estimates the distinct values that a column or slot has in the rows of `node`. */
double cardinality_in(struct planner *planner, const struct plan_node *node,
                      const struct expr *column);
/* Set the estimated rows of a GROUP and of a DISTINCT from the distinct values of their keys. */
void cardinality_set_groups(struct planner *planner, struct plan_node *grouped);
void cardinality_set_distinct(struct planner *planner, struct plan_node *distinct);

#endif
