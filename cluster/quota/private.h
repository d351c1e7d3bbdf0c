/* cluster/quota/private.h: the state of the quotas of databases, for the files inside cluster/.
 *
 *   (CLUSTER-QUOTA-1) Each byte by which this daemon's writes have grown a database is in
 *       open_bytes, in ended_bytes or in the last measurement. It may briefly be in two of them.
 *       The exception is a commit that a shard had not applied yet when it was measured.
 *   (CLUSTER-QUOTA-2) A write is refused for lack of room only after it has waited for a newer
 *       measurement. Deleted rows and aborted transactions therefore cause no refusal. After a
 *       refusal, the same transaction does not wait again for QUOTA_BUSY_INTERVAL_US.
 *   (CLUSTER-QUOTA-3) Without a quota in the dictionary, a statement pays only a few comparisons.
 */
#ifndef CLUSTER_QUOTA_PRIVATE_H
#define CLUSTER_QUOTA_PRIVATE_H

#include "base/deadline.h"
#include "base/map.h"
#include "base/scheduler.h"
#include "base/slice_map.h"
#include "cluster/database_quota.h"

struct quota_round;
struct rpc;
struct table;
struct write_spec;

/* A database that has a quota. It is freed with its last reference, so it may outlive its quota. */
struct limited_database {
    struct list_link link; /* In database_quotas.all. */
    uint32_t ref_count;
    struct slice name; /* Its bytes follow the struct. */
    struct database_quota quota;
    uint64_t stored_bytes, measured_us;
    uint64_t open_bytes;  /* The growth by open transactions. */
    uint64_t ended_bytes; /* The growth by ended ones that no measurement is known to have. */
    uint64_t size_refusal_count, transaction_refusal_count;
    struct cpu_quota cpu;
    uint64_t storage_cpu_us, storage_delay_us;

    struct quota_round *round; /* The measurement in progress, or NULL. */
    struct deadline due;       /* The next one. It is not armed during a measurement. */
    uint64_t begun_us;         /* When the last one began. */
    uint64_t rest_until_us;    /* None begins earlier, which bounds the cost of many tables. */
    uint64_t interval_us;      /* The wanted time from the last one to the next. */
    uint64_t ended_count;      /* The measurements that have ended, complete or not. */
    struct list waiters;
};

struct measure_waiter {
    struct list_link link;
    struct waiter *waiter;
};

enum quota_refusal { REFUSED_NOTHING, REFUSED_SIZE, REFUSED_TRANSACTION };

/* A fiber that has met a quota. It holds a reference to each database that it names. */
struct quota_fiber {
    struct limited_database *payer; /* The database whose share of the CPU it uses, or NULL. */
    struct limited_database *refuser;
    enum quota_refusal refusal;
    bool is_exempt;
};

struct database_quotas {
    struct slice_map by_name; /* The databases that have a quota in the newest dictionary. */
    struct list all;
    uint32_t cpu_count; /* Those of by_name that have a CPU quota. */
    struct map fibers;  /* By the address of the waiter, so its order must decide nothing. */
    struct deadline_heap due;
};

/* ---- databases.c ---- */

void database_quotas_open(struct cluster *cluster);
void database_quotas_close(struct cluster *cluster);
/* Reads the quotas from a new version of the dictionary. */
void database_quotas_renew(struct cluster *cluster);
void limited_database_release(struct cluster *cluster, struct limited_database *database);
struct database_use limited_database_use(const struct limited_database *database);
/* Returns the fiber's entry, which it creates if needed. */
struct quota_fiber *quota_fiber_of(struct cluster *cluster, const struct waiter *waiter);
/* Notes that the fiber uses the table. Returns the table's database if that has a quota which
 * applies to the fiber, and otherwise NULL. */
struct limited_database *database_quotas_enter(struct cluster *cluster, const struct waiter *waiter,
                                               const struct table *table);

/* ---- measure.c ---- */

#define QUOTA_BUSY_INTERVAL_US 100000
/* Has the next measurement begin `interval_us` after the last one, unless it is due earlier. */
void quota_measure_within(struct cluster *cluster, struct limited_database *database,
                          uint64_t interval_us);
/* Returns as database_quota_measure. The caller must hold a reference to the database. */
MUST_USE enum status quota_measure_await(struct cluster *cluster, struct waiter *waiter,
                                         struct limited_database *database);
void quota_measure_on_deadline(struct cluster *cluster);
void quota_measure_on_answer(struct cluster *cluster, struct rpc *rpc);
/* Ends the database's measurements. */
void quota_measure_stop(struct cluster *cluster, struct limited_database *database);

/* ---- admit.c ---- */

typedef enum status quota_writer(struct txn *txn, const struct write_spec *spec, void *context);
/* Calls `writer` if the quota of the table's database admits the writes, and charges them. */
MUST_USE enum status quota_write(struct txn *txn, const struct write_spec *spec,
                                 quota_writer *writer, void *context);
/* Refunds the current statement if the undo from this internal statement number covers it. */
void quota_undo_from(struct txn *txn, uint32_t statement);
/* Leaves the transaction's growth to the next measurement, because its writes are over. */
void quota_end_txn(struct txn *txn);

#endif
