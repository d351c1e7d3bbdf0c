/* cluster/database_quota.h: the quotas of databases, and their use as this SQL daemon knows it.
 *
 * docs/internals/quotas.md has the design. cluster/cluster.h explains the common statuses.
 *
 * txn_write and bulk_load_add return DISK_FULL, and write nothing, if the rows would exceed a
 * quota. The transaction stays open. The client gets ER_RECORD_FILE_FULL (1114) with the text of
 * database_quota_explain. A write that deletes or shrinks rows is never refused for lack of room.
 */
#ifndef CLUSTER_DATABASE_QUOTA_H
#define CLUSTER_DATABASE_QUOTA_H

#include "base/status.h"
#include "base/wait.h"

struct change_spec;
struct cluster;
struct cpu_quota;
struct json_builder;
struct schema;
struct table;
struct table_definition;
struct txn;

/* The limits of one database. The value 0 means that there is no such limit. */
struct database_quota {
    /* The keys and values of all committed rows and index entries, uncompressed, in one replica. */
    uint64_t stored_bytes_max;
    uint64_t transaction_bytes_max; /* The rows that one transaction inserts or updates. */
    uint8_t cpu_percent_max;        /* The share of the time of each SQL and storage daemon. */
};
static inline bool database_quota_equal(struct database_quota a, struct database_quota b) {
    return a.stored_bytes_max == b.stored_bytes_max &&
           a.transaction_bytes_max == b.transaction_bytes_max &&
           a.cpu_percent_max == b.cpu_percent_max;
}
static inline bool database_quota_is_set(struct database_quota quota) {
    return !database_quota_equal(quota, (struct database_quota){0});
}

/* The stored options of a database have its quota, if it has one, after this many bytes. */
#define DATABASE_QUOTA_OFFSET 4
#define DATABASE_QUOTA_BYTES  17
void database_quota_encode(struct database_quota quota, struct buffer *options);
/* Returns no limits if the options have no quota, or a malformed one. */
struct database_quota database_quota_decode(struct slice options);
struct database_quota database_quota_of(const struct schema *schema, struct slice database);

/* ---- the use ---- */

struct database_use {
    struct database_quota quota;
    /* The sum that the shards last reported. It falls as soon as they have applied a delete. */
    uint64_t stored_bytes;
    /* The growth by this daemon's writes that stored_bytes may lack, committed or not. A write is
     * refused if stored_bytes + pending_bytes + its own growth exceeds the limit. */
    uint64_t pending_bytes;
    /* When the last complete measurement began, on the clock of waiter.now_us. It is 0 before the
     * first. A measurement begins every 2 s, and every 100 ms while this daemon writes. */
    uint64_t measured_us;
    /* The writes that this daemon has refused for each of the two limits. */
    uint64_t size_refusal_count, transaction_refusal_count;
    /* The time that this daemon has spent on the database, and for which it has held it back. They
     * are counted only under a CPU quota. */
    uint64_t sql_cpu_us, sql_delay_us;
    uint64_t storage_cpu_us, storage_delay_us; /* The same, summed over the storage daemons. */
};
/* Returns false if the database has no quota in the newest dictionary. It never waits, and costs
 * one hash lookup. */
bool database_quota_use(const struct cluster *cluster, struct slice database,
                        struct database_use *use_out);
/* Suspends the fiber until a measurement has ended that began after the call, but for at most a
 * second. Returns OK, CANCELLED, NOT_FOUND if the database has no quota, or TIMEOUT. *use_out is
 * set after OK and TIMEOUT. Concurrent callers share a measurement. */
MUST_USE enum status database_quota_measure(struct cluster *cluster, struct waiter *waiter,
                                            struct slice database, struct database_use *use_out);
/* Suspends the fiber for at most a second, and returns the part of stored_bytes that these tables
 * have. It leaves out the shards that do not answer, and the tables that exceed one request. */
uint64_t database_quota_measure_tables(struct cluster *cluster, struct waiter *waiter,
                                       const struct table *const *tables, uint32_t count);
/* Adds the member "database_quotas" to the daemon's status report, if any database has a quota. */
void database_quota_describe(const struct cluster *cluster, struct json_builder *json);

/* ---- refusals ---- */

/* Estimates the entries of those indexes of `pending` that have no id yet, from the table's sample
 * rows. The estimate is 0 without a size limit. Returns OK if the database has room for them, and
 * otherwise DISK_FULL or CANCELLED. It may suspend the fiber. */
MUST_USE enum status database_quota_check_entries(struct cluster *cluster, struct waiter *waiter,
                                                  const struct table *table,
                                                  const struct table_definition *pending,
                                                  uint64_t *bytes_out);
/* Measures the table's database. Returns DISK_FULL if it is above its limit, OK or CANCELLED. */
MUST_USE enum status database_quota_check_size(struct cluster *cluster, struct waiter *waiter,
                                               const struct table *table);
/* Returns whether a change must not be pushed down, because a quota needs the sizes of its rows.
 * No row grows by more than row_growth_max bytes. */
bool txn_quota_needs_rows(struct txn *txn, const struct change_spec *spec, uint64_t row_growth_max);
struct quota_message {
    char text[512];
};
/* Returns whether a quota has refused this fiber since the last call, and if so the message. */
bool database_quota_explain(struct cluster *cluster, const struct waiter *waiter,
                            struct quota_message *message_out);
/* Returns whether database_quota_explain would return true. */
bool database_quota_has_refused(struct cluster *cluster, const struct waiter *waiter);
/* Exempts a fiber that copies rows which another cluster has accepted, until it is forgotten. */
void database_quota_exempt(struct cluster *cluster, const struct waiter *waiter);

/* ---- shares of the CPU ---- */

/* Returns whether any database has a CPU quota. */
bool database_quota_divides_cpu(const struct cluster *cluster);
/* Returns the cluster's own copy of the name if the database has a CPU quota, and otherwise an
 * empty slice. It is valid until the next cluster_step. */
struct slice database_quota_cpu_name(const struct cluster *cluster, struct slice name);
/* Returns the share of the first database with a CPU quota whose tables the fiber has used, or else
 * that of `default_database`, or NULL. It is valid until the next cluster_step. */
struct cpu_quota *database_quota_of_cpu(const struct cluster *cluster, const struct waiter *waiter,
                                        struct slice default_database);
/* Makes a database the first one that the fiber has used, provided that it has a CPU quota. */
void database_quota_set_payer(struct cluster *cluster, const struct waiter *waiter,
                              struct slice name);
/* Forgets the share, the refusal and the exemption of a fiber that has ended. */
void database_quota_forget(struct cluster *cluster, const struct waiter *waiter);

#endif
