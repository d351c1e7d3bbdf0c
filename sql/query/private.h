/* sql/query/private.h: what the files on a query's way share. */
#ifndef SQL_QUERY_PRIVATE_H
#define SQL_QUERY_PRIVATE_H

#include "sql/catalog/catalog.h"
#include "sql/query/query.h"
#include "sql/session/plan_cache.h"

/* ---- entry.c ---- */

/* A plan that the session may execute, to be given back to the cache. */
MUST_USE enum status entry_open(struct session *session, const struct query *query,
                                struct plan_entry **entry_out);
struct bind_input query_bind_input(const struct query *query, struct arena *arena,
                                   const struct catalog *catalog);

/* ---- value.c ---- */

/* Two numbers for each RAND(n); never NULL. */
uint64_t *query_rand_states(struct arena *arena, uint32_t count);

/* The statement with the parameters of the session's current frame. */
struct query query_of_tree(const struct session *session, const struct ast_statement *ast);

#endif
