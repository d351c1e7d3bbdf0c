/* lock_survey.h: the transactions, table locks and lock waits of the whole cluster.
 *
 * A survey joins what the shards know about locks with what the SQL daemons know about sessions.
 * Its parts are read at different moments, as those of InnoDB's tables are.
 */
#ifndef SQL_CATALOG_MONITOR_LOCK_SURVEY_H
#define SQL_CATALOG_MONITOR_LOCK_SURVEY_H

#include "cluster/txn/lock_report.h"
#include "row/table/access_mode.h"
#include "row/table/table.h"
#include "sql/catalog/monitor/open_transactions.h"

/* The names of a stored table. They are empty if the dictionary no longer has the table. */
struct lock_place {
    struct slice database, table, partition, subpartition;
    const struct table_definition *definition; /* NULL if the names are empty. */
    struct physical_table stored;
    bool shows_keys; /* lock_place_find sets it from lock_keys_are_visible. */
};
/* Finds a stored table, which normally belongs to the table base_table_id. Otherwise it searches
 * the dictionary and may yield. If `waiter` is NULL, that search gives up early instead. */
struct lock_place lock_place_of(const struct schema *schema, struct waiter *waiter,
                                uint32_t base_table_id, uint32_t table_id);
/* Works like lock_place_of for the session's statement, and caches the result in `places`. */
const struct lock_place *lock_place_find(struct session *session, struct map *places,
                                         uint32_t base_table_id, uint32_t table_id);
/* Returns the name of an index of the stored table, which is empty if the index is gone. */
struct slice lock_index_name(const struct lock_place *place, uint32_t index_id);
/* Returns a lock's mode as performance_schema.data_locks shows it. */
const char *lock_mode_name(enum lock_mode mode, enum lock_extent extent);
/* Keys are row data, so only a reader with SELECT on the whole table may see them. */
bool lock_keys_are_visible(struct session *session, struct slice database, struct slice table);

/* Works like cluster_lock_report, but requires PROCESS, and puts errors and warnings about missing
 * items into the diagnostics. */
MUST_USE enum status lock_reports_collect(struct session *session, enum lock_report_topic topic,
                                          struct lock_reports *reports_out);

struct surveyed_lock;
struct surveyed_txn {
    uint64_t id, connection_id;
    /* The row from its SQL daemon. It is NULL if no daemon has the transaction. */
    const struct value *values;
    uint64_t started_wall_us;
    enum reported_state state;
    struct slice branch; /* The name of a prepared XA branch, or empty. */
    uint64_t table_lock_count, row_lock_count, range_lock_count, lock_bytes, rows_written;
    const struct surveyed_lock *wanted; /* The request that has waited longest, or NULL. */
    bool is_lingering, is_blocker;
    bool is_shown; /* It is not set for a transaction that has ended during the survey. */
};

struct surveyed_lock {
    struct surveyed_txn *txn;
    const struct lock_place *place;
    struct reported_lock reported; /* Its data is empty unless the reader may see keys. */
    uint16_t shard;
    const struct surveyed_lock *blocked; /* For a blocking lock, the wanted one that it blocks. */
};
struct surveyed_locks {
    struct surveyed_lock **items;
    uint32_t count, capacity;
};

struct lock_survey {
    struct session *session;
    struct arena *arena;
    uint64_t wall_us; /* When the shards answered. */
    struct surveyed_txn **txns;
    uint32_t txn_count, txn_capacity;
    struct surveyed_locks table_locks, wanted_locks, blocking_locks;
    struct map txns_by_id, places_by_id, table_locks_by_id;
};
/* Takes a survey in the frame's arena, and suspends the fiber for that. Fails with
 * ER_SPECIFIC_ACCESS_DENIED_ERROR (1227) without PROCESS. The caller must close the survey in any
 * case. */
MUST_USE enum status lock_survey_take(struct session *session, struct lock_survey *survey_out);
void lock_survey_close(struct lock_survey *survey);

/* Completes a lock from another report. Returns false if its transaction is not shown. */
bool lock_survey_resolve(struct lock_survey *survey, const struct reported_lock *reported,
                         uint16_t shard, struct surveyed_lock *lock_out);
/* Returns whether both transactions of a blocking lock are shown. */
static inline bool surveyed_wait_is_shown(const struct surveyed_lock *blocking) {
    return blocking->txn->is_shown && blocking->blocked->txn->is_shown;
}
/* Returns a number that tells the lock from all others. */
uint64_t surveyed_lock_instance(const struct surveyed_lock *lock);
/* Returns one of the values from the transaction's SQL daemon, or NULL if no daemon has it. */
struct value surveyed_txn_value(const struct surveyed_txn *txn, enum transaction_value which);

#endif
