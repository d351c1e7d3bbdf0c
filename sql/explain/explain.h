/* sql/explain/explain.h: EXPLAIN and EXPLAIN ANALYZE. */
#ifndef SQL_EXPLAIN_EXPLAIN_H
#define SQL_EXPLAIN_EXPLAIN_H

#include "base/check.h"
#include "base/status.h"

struct exec_context;
struct exec_result;

enum explain_format { EXPLAIN_TRADITIONAL, EXPLAIN_TREE, EXPLAIN_JSON };
/* Sends the description of context->plan to context->sink as a result set, without running the
 * plan. */
MUST_USE enum status explain_plan(struct exec_context *context, enum explain_format format,
                                  struct exec_result *result_out);
/* Runs the query, discards its rows, and sends the plan as a tree with each operator's measured
 * rows, time and requests. */
MUST_USE enum status explain_analyze(struct exec_context *context, struct exec_result *result_out);

#endif
