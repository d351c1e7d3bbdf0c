/* sql/plan/cost.h: what does a way to join cost?
 *
 * The unit is a row that a scan brings. What counts is first of all a request to a node, then a key
 * that is looked up, then rows. The figures only choose (SQL-PLAN-2).
 */
#ifndef SQL_PLAN_COST_H
#define SQL_PLAN_COST_H

#include "sql/plan/access.h"

#define COST_REQUEST 150.0 /* there and back, for all who take part in it */
#define COST_KEY     6.0   /* one of many keys in a request */
#define COST_RUN     10.0  /* a subquery that finds its rows here */
#define COST_HASHED  1.0   /* a row that asks a table */
#define COST_KEPT    1.5   /* one that is kept in it */
#define COST_WIDER   0.3   /* and for each further table that it has columns of */
#define COST_PAIR    0.3   /* two rows that are compared */
#define COST_LOCKED  10.0  /* a row that is locked though it may not be in question: others wait */

#define SAMPLE_ROWS_FEW 16 /* fewer rows of a sample say nothing */

#define FIRST_MATCH_ROWS  8.0  /* that a semi-join gets for a key at most: one from each shard */
#define GATHERED_ROWS_MAX 64.0 /* of a key that a subquery looks up for each row */

/* How many times less must it be to read something as a whole than to ask about each outer row? How
 * many rows there are outside is guessed more than known. */
#define OUTWEIGHS 2

/* Rows looked up by keys that outer rows bring: `once`, and `each` for an outer row. */
struct lookup_cost {
    double once, each;
};
struct lookup_cost cost_lookup(const struct access_path *path);
/* The inner side is read once, at `inner_cost`, and kept. */
double cost_hash(double outer_rows, double inner_rows, double inner_cost);
double cost_loop(double outer_rows, double inner_rows, double inner_cost);

/* How many values a column has among `rows` rows of its table, as far as indexes tell. */
double distinct_values(const struct table *table, const struct table_statistics *statistics,
                       uint32_t column, double rows);
/* No index counts the column's values and the sample has none twice: distinct_values is an upper
 * bound, and all that is known is that there are hardly fewer than DISTINCT_OPEN_MIN. */
#define DISTINCT_OPEN_MIN 500.0
bool distinct_is_open(const struct table *table, const struct table_statistics *statistics,
                      uint32_t column);
bool column_is_unique(const struct table *table, uint32_t column);
/* The share of rows that satisfy a condition about which no index says anything. */
double selectivity_guess(const struct expr *condition);

#endif
