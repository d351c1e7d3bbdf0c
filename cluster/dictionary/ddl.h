/* cluster/dictionary/ddl.h: the part of the public interface that requests schema changes.
 *
 * cluster/cluster.h explains the common statuses.
 */
#ifndef CLUSTER_DICTIONARY_DDL_H
#define CLUSTER_DICTIONARY_DDL_H

#include "base/wait.h"
#include "row/table/table.h"
#include "wire/meta.h"
#include "wire/pack.h"

struct cluster;
struct schema;
struct spill_files;
struct table;

/* A schema change that waits for the caller to do its part. After DDL_REBUILD_TABLE or
 * DDL_EXCHANGE_PARTITION, the caller must copy the rows into a new table. After a DDL_ALTER_TABLE
 * that adds constraints, it must validate the existing rows. */
struct ddl_copying {
    uint64_t nonce;
    /* The id of the new table, which is a hidden table in the newest dictionary. */
    uint32_t copy_id;
    /* The daemon's registration number at the time when it requested the change. */
    uint32_t incarnation;
    uint32_t version; /* The dictionary version of the step that waits for the caller. */
    uint32_t wait_s;  /* This and the next field are as in struct ddl_change. */
    struct spill_files *spill_files;
};

/* A key that two rows have, so that a new unique index cannot be built. */
struct ddl_duplicate {
    struct arena *arena;     /* The caller sets this arena, which receives the two texts. */
    struct slice index_name; /* Empty unless a duplicate was found. */
    struct slice key;        /* The key's values as text, separated by '-'. */
};

struct ddl_rename {
    struct slice database, name, new_database, new_name;
};

/* A dictionary object, such as a table's triggers, that is renamed together with its table and gets
 * the new contents `object`. An empty `object` asserts that no object is called `name`, and the
 * change fails with OLD_SCHEMA if one is. If `name` is empty, no object is moved or checked. */
struct ddl_moved {
    struct slice name, new_name, object;
    uint8_t is_alone; /* The object is a view, so there is no table to rename. */
};

/* The account whose quota a change counts against, and the most bytes that this account and all
 * accounts may have in the dictionary afterwards. */
struct ddl_quota {
    struct slice owner; /* Empty for a change by the server itself, which has no limit. */
    uint64_t owner_bytes_max, all_bytes_max;
};

struct ddl_change {
    enum ddl_kind kind;
    /* The text for the dictionary's history, or empty if the change gets no row there, and
     * the default database with which that text was run. */
    struct slice statement, current_database;
    /* The change's statement for the binlog, in the format of wire/meta.h. */
    struct slice logged;
    struct slice alter_details; /* For `logged`, how an ALTER TABLE converts its rows. */
    struct slice database, name;
    /* For DDL_LIST, the changes, which are made atomically. */
    const struct pack_change *parts;
    uint32_t part_count;
    /* For DDL_RENAME_TABLE, the renames, which are applied in order and atomically. For an ALTER
     * TABLE, its RENAME TO if it has one. */
    const struct ddl_rename *renames;
    const struct ddl_moved *moved; /* Parallel to `renames`, or NULL. */
    uint32_t rename_count;
    /* Receives the position in `renames` at which a rename was refused. It may be NULL. */
    uint32_t *refused_out;
    /* How long to wait for other changes, transactions and statements. 0 means no limit. */
    uint32_t wait_s;
    /* The new definition for CREATE TABLE and ALTER TABLE. New indexes have the id 0. */
    const struct table_definition *definition;
    /* For DDL_PUT_OBJECT and DDL_CREATE_DATABASE, the bytes to store. For DDL_DROP_TABLE, the name
     * of an object that is dropped in the same change if it exists. */
    struct slice object;
    uint32_t partitioned_id; /* For DDL_EXCHANGE_PARTITION, the id of the partitioned table. */
    uint16_t partition;      /* For DDL_EXCHANGE_PARTITION, the index of the partition. */
    uint32_t based_on;       /* The schema version with which the change was planned. */
    /* Receives the details of the row copy or validation that the caller must perform when
     * cluster_ddl returns BUSY. If it is NULL, cluster_ddl never returns BUSY. In either case it
     * backfills new unique indexes itself. */
    struct ddl_copying *copying;
    /* cluster_ddl adds the rows of its backfills to this counter while it runs. It may be NULL. */
    uint64_t *backfilled_rows;
    struct spill_files *spill_files; /* As in struct backfill_options. */
    /* The dictionary version to which the caller holds a reference, or NULL. cluster_ddl releases
     * it, so that a long wait does not keep that version in memory. */
    struct schema *held;
    /* The requesting session holds a table lock, for which an earlier schema change may be waiting.
     * This change therefore fails with LOCK_NOWAIT instead of queueing for long after other
     * changes. */
    uint8_t holds_lock;
    /* The change commits only after cluster_ddl has returned BUSY and the caller has continued it.
     * A change that adds a unique index or a constraint while others write needs this (V12).
     * The value DDL_CONFIRMS_LOAD also asks for a bulk load (V15). */
    uint8_t confirms;
    /* Receives the cause if a new unique index meets a duplicate. It may be NULL. */
    struct ddl_duplicate *duplicate_out;
    /* The call changes nothing, and returns OLD_SCHEMA once no other change is in its way. */
    uint8_t only_waits;
    /* For the object of a table lock, the locked tables in the format of wire/meta.h. The change
     * waits until no schema change job runs on them. */
    struct slice locked_names;
    uint8_t ignores_kill; /* KILL does not interrupt the change. Only a shutdown does. */
    /* Once the request is sent, the call waits for an unreachable controller without a limit. It
     * always does so for a change that relies on the caller's work or table lock (V11). */
    uint8_t waits_for_controller;
    struct ddl_quota quota;
    /* If the call returns DENIED, this receives the exceeded limit. It may be NULL. */
    enum ddl_excess *excess_out;
};
/* Requests a schema change from the controller, and suspends the fiber until it has taken effect on
 * every live SQL daemon, including this one. Returns OK or
 *     DUPLICATE           the object exists already
 *     NOT_FOUND           the object does not exist
 *     BUSY                the caller must copy or validate rows, then call cluster_ddl_copied
 *     TIMEOUT, CANCELLED  the change was not made, or is being rolled back
 *     UNAVAILABLE         the controller is unreachable, and the request was not sent
 *     UNKNOWN_OUTCOME     the request was sent, but then the controller stayed unreachable,
 *                         or this daemon shut down or was declared dead
 */
MUST_USE enum status cluster_ddl(struct cluster *cluster, struct waiter *waiter,
                                 const struct ddl_change *change);
/* Continues a change for which cluster_ddl returned BUSY. Pass OK as `outcome` if the rows were
 * copied or validated. Any other status makes the controller roll the change back, and the caller
 * reports that error to the client itself. The return values are those of cluster_ddl, and
 * another BUSY updates *copying. */
MUST_USE enum status cluster_ddl_copied(struct cluster *cluster, struct waiter *waiter,
                                        struct ddl_copying *copying, enum status outcome);

struct backfill_options {
    uint32_t wait_s;                 /* The longest wait for one locked row. 0 means no limit. */
    uint64_t *row_count;             /* The rows of the first pass are added here, unless NULL. */
    struct ddl_duplicate *duplicate; /* Receives the cause of DUPLICATE, unless NULL. */
    /* The entries are sorted in these files. If it is NULL, large tables take a slower way. */
    struct spill_files *spill_files;
};
/* Gives every row its entries in the table's uncommitted unique indexes, which all statements must
 * already maintain. Returns OK if those indexes were complete at some snapshot, DUPLICATE if two
 * rows have the same key, and TIMEOUT if a row stayed locked or writers kept entries missing. */
MUST_USE enum status cluster_backfill(struct cluster *cluster, struct waiter *waiter,
                                      const struct table *table,
                                      const struct backfill_options *options);

/* Work that a fiber does at intervals while it waits for the controller to make a schema change.
 * `run` may suspend the fiber. */
struct ddl_watch {
    void (*run)(void *context, struct waiter *waiter);
    void *context;
    uint32_t interval_ms;
};
void cluster_set_ddl_watch(struct cluster *cluster, const struct ddl_watch *watch);

struct owner_use {
    struct slice owner;
    uint64_t bytes;
};
struct dictionary_uses {
    struct owner_use *items;
    uint32_t count;
};
/* Asks the controller how many bytes each account has in the dictionary. The list is in `arena`.
 * Returns OK, CANCELLED, or UNAVAILABLE if the controller does not answer within a second. */
MUST_USE enum status cluster_dictionary_use(struct cluster *cluster, struct waiter *waiter,
                                            struct arena *arena, struct dictionary_uses *uses_out);

#endif
