/* server.h: the state that all sessions of one SQL daemon thread share. */
#ifndef SQL_SESSION_SERVER_H
#define SQL_SESSION_SERVER_H

#include "base/map.h"
#include "base/random.h"
#include "base/slice_map.h"
#include "sql/exec/exec.h"
#include "sql/session/quota.h"
#include "sql/session/tally.h"
#include "sql/session/variable.h"
#include "sql/sql.h"

#define SYSTEM_DATABASE SLICE_LITERAL("mysql")

struct account_list;
struct connection_counts;
struct deadlock_log;
struct digest_table;
struct event_scheduler;
struct info_row;
struct info_schema;
struct limit_list;
struct persisted_list;
struct plan_cache;
struct purger;
struct query_logs;
struct routine_cache;
struct routine_call;
struct script_cache;
struct waiting_call;
struct statement_metrics;
struct trigger_row;
struct routine_host;
struct table_lock_list;

/* The transaction counters of SHOW STATUS. */
struct transaction_counts {
    uint64_t commits, rollbacks, prepares, savepoints, savepoint_rollbacks;
    uint64_t tables_passed,
        tables_waited; /* Table accesses that needed no wait, and waits for table locks. */
};

/* The counters of SHOW STATUS. Each session has its own, and the global values are summed on
 * demand. All members must be uint64_t, because work_counts_add treats the struct as an array. */
struct work_counts {
    uint64_t questions;
    uint64_t shard_requests; /* The requests that have read or written rows in a shard. */
    uint64_t rows_examined;
    struct exec_counts executed;
    struct transaction_counts transactions;
    uint64_t tallies[TALLY_COUNT + 1]; /* Statement counts, indexed by enum tally. */
};
void work_counts_add(struct work_counts *sum, const struct work_counts *more);

/* The work of this daemon's purge of expired rows, for SHOW STATUS. */
struct purge_counts {
    uint64_t rows, passes, failed_batches;
};

/* The work of this daemon's Redis port, for SHOW STATUS and INFO. */
struct redis_counts {
    uint64_t commands;
    uint64_t hits, misses; /* The keys that reads have found, and those that were absent. */
    uint64_t expired_keys, evicted_keys; /* The keys that this daemon has purged and evicted. */
};

/* The memory for rows of all live storage daemons, when they last answered (resources.c). */
struct row_memory {
    uint64_t used_bytes, limit_bytes; /* They are 0 until then. */
    uint64_t asked_us;
};

struct sql_server {
    struct sql_server_options options;
    /* Only for shared data. A session allocates from session_source. */
    struct chunk_source *source;
    struct arena arena;
    uint64_t grown_us; /* When this daemon last made a table much larger, in wall_us. */
    uint64_t wall_us;
    struct sql_counters counters;
    struct random random;
    uint64_t uuid_short_last; /* The last value of UUID_SHORT(). */
    struct list sessions;     /* The oldest session is first. */
    struct map sessions_by_id;
    struct map sessions_by_waiter;  /* It is never iterated, because its keys are addresses. */
    struct deadlock_log *deadlocks; /* sql/catalog/monitor/deadlock_log.c */
    struct connection_counts *connection_counts;
    uint64_t statement_bytes_max, memory_bytes;
    uint64_t connections_bytes_max; /* global_connection_memory_limit */
    /* The counts of sessions that have ended or reset their counters. */
    struct work_counts flushed_counts;
    struct quotas quotas;
    struct row_memory row_memory;
    struct wait_total wait_totals[WAIT_REASON_COUNT]; /* The waits of all finished statements. */
    struct query_logs *logs; /* The slow, general and audit logs (sql/session/log/query_log.h). */

    /* The global variables that differ from their defaults (settings.c). */
    struct variable_store globals;
    bool keeps_history;               /* The variable tessera_history_seconds is not 0. */
    struct persisted_list *persisted; /* The values of SET PERSIST (sql/catalog/persisted.c). */
    bool is_read_only, is_super_read_only; /* The variables, for sql/query/read_only.h. */
    bool folds_names;               /* The cluster has lower_case_table_names = 1 (NAME-CASE-2). */
    struct system_zone system_zone; /* The meaning of SYSTEM (sql/catalog/system_zone.h). */
    bool has_stored_zone;           /* That zone is from the dictionary, and not the host's. */
    bool only_follows;              /* The dictionary has the object ONLY_FOLLOWS_NAME (S10). */
    struct list channel_runs;       /* sql/statement/replica/supervisor.c */
    struct plan_cache *plans;
    struct digest_table *digests;
    struct workload_log *workload;
    struct statement_metrics *metrics;
    uint64_t opened_ns;      /* The value of options.clock_ns when the server opened. */
    uint64_t session_serial; /* The number of sessions that have been opened. */
    struct account_list *accounts;
    struct limit_list *limits; /* The counters of accounts with limits (sql/catalog/limit.c). */
    /* The cluster's table locks, decoded (sql/query/table_lock_object.c). */
    struct table_lock_list *table_locks;
    /* The earliest time at which a session may search for deadlocks through metadata locks again
     * (sql/catalog/metadata_deadlock.c). */
    uint64_t deadlock_search_us;
    struct slice_map redis_leaders; /* The queues of writers (sql/redis/group_commit.c). */
    /* The session of sql/redis/sweeper.c or NULL, and its memory. They outlive its fiber. */
    struct session *sweeper_session;
    struct arena sweeper_arena;
    struct waiter *sweeper_waiter;   /* Its waiter while it sleeps, and otherwise NULL. */
    struct list redis_room_requests; /* The writers that wait for sql/redis/eviction.c. */
    struct redis_counts redis_counts;
    uint64_t redis_stored_bytes;  /* The size of the Redis port's tables at the last measurement. */
    struct script_cache *scripts; /* sql/catalog/script_cache.c */
    struct info_schema *info;
    /* Whether any database is READ ONLY in that dictionary version (sql/catalog/dictionary.c). */
    uint32_t databases_version;
    bool has_read_only_database;
    /* The replication tables and SOURCE_POS_WAIT (sql/statement/replica/status.c). */
    enum status (*channel_rows)(struct info_row *row);
    enum status (*wait_for_position)(struct session *session, const struct waiting_call *call,
                                     struct value *out);
    /* Calls a stored function from an expression (sql/routine/function.c). */
    enum status (*call_routine)(void *session, const struct routine_call *call, struct value *out);
    /* Fires the triggers of one row. It becomes exec_context.fire. */
    enum status (*fire)(void *session, const struct trigger_row *row);
    struct routine_cache *routines; /* Compiled stored programs (sql/routine/compile.c). */
    /* The callbacks through which a stored program runs its statements. */
    const struct routine_host *routine_host;
    struct purger *purger; /* sql/statement/purger.c */
    struct purge_counts purge_counts;
    struct event_scheduler *events; /* sql/statement/event_scheduler.c */
    struct waiter
        *events_waiter; /* The event scheduler's waiter while it sleeps, and otherwise NULL. */
};

#endif
