/* private.h: declarations that only the files of sql/query share. */
#ifndef SQL_QUERY_PRIVATE_H
#define SQL_QUERY_PRIVATE_H

#include "sql/catalog/catalog.h"
#include "sql/exec/exec.h"
#include "sql/query/query.h"
#include "sql/session/plan_cache.h"

/* ---- entry.c ---- */

/* Finds or builds the plan of a statement that will run later, and returns whether the account may
 * run it. If *entry_out is set, the caller must release it. */
bool entry_plan_ahead(struct session *session, const struct query *query,
                      struct plan_entry **entry_out);
/* Plans the statement without the cache, and without the checks of entry_open. On success the
 * caller must release the entry, and may cache it if *is_cacheable_out is set. */
MUST_USE enum status entry_plan_again(struct session *session, const struct query *query,
                                      const struct plan_feedback *feedback,
                                      struct plan_entry **entry_out, bool *is_cacheable_out);
/* Returns whether the current statistics differ much from those that the plan was made with. */
bool entry_has_old_sizes(struct session *session, const struct plan_entry *entry);
/* Returns the cache key of a plan that replaces `entry` for the query's values only (REPLAN-4). It
 * is in the frame's arena, and empty if the values are too long. */
struct slice entry_exception_key(struct session *session, const struct query *query,
                                 const struct plan_entry *entry);
struct bind_input query_bind_input(const struct query *query, struct arena *arena,
                                   const struct catalog *catalog);

/* ---- query.c ---- */

struct queued_read;
/* Opens the first scan of a queued read in `txn`, with the memory of the current frame. */
void query_start_early(struct session *session, struct queued_read *read, struct txn *txn);

/* ---- replan.c ---- */

/* The state of a query that may be planned again while it runs. */
struct replan {
    struct exec_budget budget;
    struct session *session;
    const struct query *query;
    struct plan_feedback feedback;
    struct diagnostics diagnostics_before; /* The execution only appends to these. */
    bool has_new_statistics; /* The statement has fetched those of its small tables. */
};
/* Returns the budget for an execution of session->frame->entry, or NULL if it has none. The caller
 * has set `session` and `query`, and zeroed the other fields before the first execution. */
struct exec_budget *replan_begin(struct replan *replan);
/* Replaces session->frame->entry after an execution has exhausted its budget, and removes its
 * conditions from the diagnostics. On failure the old entry stays. */
MUST_USE enum status replan_switch(struct replan *replan);

/* ---- tool_lock.c ---- */

/* Checks that the principal may take the lock that this argument of GET_LOCK names. */
MUST_USE enum status tool_lock_authorize(struct session *session, const struct value *given);

/* ---- value.c ---- */

/* Allocates the zeroed state of `count` RAND(n) calls, two numbers each. Never returns NULL. */
uint64_t *query_rand_states(struct arena *arena, uint32_t count);

/* Returns a struct query for the syntax tree. Its parameters are those of the statement that the
 * session is running (session->frame). */
struct query query_of_tree(const struct session *session, const struct ast_statement *ast);

/* Returns whether the statement is an UPDATE of a setup table of performance_schema. */
bool setup_update_is(const struct session *session, const struct ast_statement *statement);
/* Runs a statement that was refused with `refused` because it writes to a virtual table, if
 * setup_update_is holds for it. Otherwise returns `refused`. */
MUST_USE enum status setup_update_run(struct session *session, const struct query *query,
                                      enum status refused);
/* Adds the plan's tables to session->pins. Returns OLD_SCHEMA if the plan is outdated. That status
 * comes with an error only in a nested statement, and otherwise with a newer dictionary (pin.c). */
MUST_USE enum status pin_accesses(struct session *session, const struct bound_statement *bound);

#endif
