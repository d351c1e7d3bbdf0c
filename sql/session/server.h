/* sql/session/server.h: what the sessions of one SQL daemon thread share.
 */
#ifndef SQL_SESSION_SERVER_H
#define SQL_SESSION_SERVER_H

#include "base/map.h"
#include "base/random.h"
#include "sql/exec/exec.h"
#include "sql/session/quota.h"
#include "sql/session/tally.h"
#include "sql/session/variable.h"
#include "sql/sql.h"

#define SQL_VERSION     "8.4.3-tessera-0.1"
#define SYSTEM_DATABASE SLICE_LITERAL("mysql")

struct account_list;
struct event_scheduler;
struct info_schema;
struct limit_list;
struct persisted_list;
struct plan_cache;
struct routine_cache;
struct routine_call;
struct trigger_row;
struct routine_host;
struct table_lock_list;

/* For SHOW STATUS. */
struct transaction_counts {
    uint64_t commits, rollbacks, prepares, savepoints, savepoint_rollbacks;
    uint64_t tables_passed,
        tables_waited; /* a statement's tables, by whether LOCK TABLES held it up */
};

/* A session counts what it does for itself alone; the server's are added up when they are asked
 * for. Nothing but uint64_t. */
struct work_counts {
    uint64_t questions;
    struct exec_counts executed;
    struct transaction_counts transactions;
    uint64_t tallies[TALLY_COUNT + 1]; /* statements */
};
void work_counts_add(struct work_counts *sum, const struct work_counts *more);

struct sql_server {
    struct sql_server_options options;
    struct chunk_source *source; /* Only for what sessions share: see session_source. */
    struct arena arena;
    uint64_t wall_us;
    struct sql_counters counters;
    struct random random;
    struct list sessions; /* in the order of their opening */
    struct map sessions_by_id;
    uint64_t statement_bytes_max, memory_bytes;
    uint64_t connections_bytes_max; /* global_connection_memory_limit */
    struct work_counts handed_in;   /* by sessions that have ended, or begun to count anew */
    struct quotas quotas;

    struct variable_store globals;    /* settings.c: what differs from the list's defaults */
    struct persisted_list *persisted; /* catalog/persisted.c */
    struct plan_cache *plans;
    struct account_list *accounts;
    struct limit_list *limits;           /* catalog/limit.c */
    struct table_lock_list *table_locks; /* query/table_lock.c */
    struct info_schema *info;
    /* A stored function in an expression: routine/function.c. */
    enum status (*call_routine)(void *session, const struct routine_call *call, struct value *out);
    enum status (*fire)(void *session, const struct trigger_row *row); /* exec_context's */
    struct routine_cache *routines;                                    /* routine/compile.c */
    const struct routine_host *routine_host; /* what runs a stored program's statements */
    struct event_scheduler *events;          /* statement/event_plan.c */
    struct waiter
        *events_waiter; /* it sleeps until something is due or changes; NULL: it does not */
};

#endif
