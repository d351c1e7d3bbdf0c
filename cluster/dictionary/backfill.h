/* cluster/dictionary/backfill.h: the chunked scan that fills one table from the rows of another.
 *
 * Each row of the source table determines at most one row of the target table, which is called its
 * derived row. The target is the index table of a new index (index_backfill.c), or the shadow table
 * of an online rebuild (sql/ddl/backfill.c). All writers must already maintain the
 * target, and the transactions that did not maintain it must have ended.
 *
 * A backfill consists of steps, each of which is one transaction. Those that take locks are short.
 * Its functions suspend the fiber. They return the first error of cluster/ or of a method that a
 * repetition cannot cure.
 */
#ifndef CLUSTER_DICTIONARY_BACKFILL_H
#define CLUSTER_DICTIONARY_BACKFILL_H

#include "base/arena.h"
#include "base/status.h"

struct backfill;
struct backfill_options;
struct write_spec;

struct backfill_methods {
    /* Sets the tables and the arena for a step. */
    enum status (*begin_step)(struct backfill *backfill);
    /* Frees the step's memory after its transaction has ended, or after `begin_step` has failed. */
    void (*end_step)(struct backfill *backfill);
    /* Is called at intervals, and returns an error if the work has become useless. May be NULL. */
    enum status (*check)(struct backfill *backfill);
    /* Computes a derived row in the step's arena. It is left empty if the row has none. */
    enum status (*derive)(struct backfill *backfill, struct slice row, uint32_t row_number,
                          struct slice *derived_out);
    /* Writes the derived rows that the target lacks. It must not wait for a lock. */
    enum status (*insert)(struct backfill *backfill, const struct write_spec *spec);
    /* Returns the error for a derived row whose key belongs to a different row of the target. */
    enum status (*report_duplicate)(struct backfill *backfill, struct slice derived);
};

/* The owner embeds this struct, sets the first group of fields, and zeroes the rest. */
struct backfill {
    const struct backfill_methods *methods;
    struct cluster *cluster;
    struct waiter *waiter;
    uint32_t wait_s;     /* The longest time for which one step is repeated. 0 means no limit. */
    bool needs_values;   /* Without this flag, `derive` may get a row without its long values. */
    uint64_t *row_count; /* The finished rows are added here, unless it is NULL. */

    /* These describe the current step. */
    const struct table *source, *target;
    struct arena *arena;
    struct txn *txn;
    bool is_committed;

    uint64_t floor; /* The session floor of the next transaction (T4). `begin_step` may raise it. */
    struct cluster_fault *fault; /* If not NULL, it receives the reason for a refusal. */
    uint32_t chunk_rows;         /* The size of the next chunk (BACKFILL-3). */
    uint32_t fresh_chunk_count; /* The latest chunks that have found no derived row (BACKFILL-4). */
};

/* Returns whether `insert` gets rows that the target may have already. It must then return
 * DUPLICATE or LOCK_NOWAIT without reporting an error (BACKFILL-4). */
bool backfill_is_optimistic(const struct backfill *backfill);

typedef enum status backfill_work(struct backfill *backfill, void *context);
/* Runs `work` in a new step, and then rolls the transaction back. The step is repeated after a lock
 * conflict or a failover. Returns LOCK_TIMEOUT if that has gone on for wait_s. */
MUST_USE enum status backfill_step(struct backfill *backfill, backfill_work *work, void *context);

/* A non-locking scan within a step. It returns each partition in primary key order. */
struct backfill_scan {
    const struct table *table;
    uint16_t partition; /* The first partition to read, and later the current one. */
    struct slice after; /* The scan begins after this key, or at the start if it is empty. */
    bool needs_values;  /* Without this flag, only the key columns of a row may be read. */
    bool reads_all;     /* `visit` will not stop the scan, so the scan may read ahead. */
    /* Is called for each row, and returns OK to continue. */
    enum status (*visit)(void *context, struct slice row);
    void *context;
};
/* Returns OK after the last row of the table, or the status that has stopped the scan. */
MUST_USE enum status backfill_scan_run(struct backfill *backfill, struct backfill_scan *scan);

/* The same scan for a caller that pulls the rows, at the snapshot of any transaction. It ignores
 * `visit`. The cursor lies in the step's arena. */
struct backfill_cursor *backfill_cursor_open(struct backfill *backfill, struct backfill_scan *scan,
                                             struct txn *txn);
/* Returns a row that is valid until the next call, or END. */
MUST_USE enum status backfill_cursor_next(struct backfill_cursor *cursor, struct slice *row_out);
void backfill_cursor_close(struct backfill_cursor *cursor);

/* A row of the source whose derived row may be missing. */
struct backfill_key {
    struct slice key;
    struct slice derived; /* BACKFILL_FROM_SOURCE does not use it. */
    uint32_t row_number;  /* The row's position in the table, for messages such as "at row 3". */
    uint16_t partition;
    enum { BACKFILL_UNTRIED, BACKFILL_SKIPPED, BACKFILL_DONE } state;
};
enum backfill_action {
    BACKFILL_FROM_SOURCE, /* Lock each row that still exists, and insert its derived row. */
    BACKFILL_DELETE_KEY,  /* Lock each row, and delete the target's row with the key `derived`. */
    /* These two neither read nor lock the source, and need a target without partitions. */
    BACKFILL_INSERT_GIVEN, /* Insert `derived` if its key is free. This suspends BACKFILL-2. */
    BACKFILL_DELETE_GIVEN, /* Delete `derived` if the target has exactly that row. */
};
struct backfill_keys {
    struct arena *arena;
    enum backfill_action action;
    struct backfill_key *items;
    uint32_t count, capacity;
    size_t bytes;
};
/* Appends the key of the row that `scan` is visiting. */
void backfill_keys_add(struct backfill_keys *keys, const struct backfill_scan *scan,
                       struct slice row, uint32_t row_number);

/* Returns whether the list has reached the size that a backfill keeps in memory. */
bool backfill_keys_are_full(const struct backfill *backfill, const struct backfill_keys *keys);
/* Performs the list's action. The list is in the key order of the table that the action reads
 * first. After OK, none of its transactions is in doubt. */
MUST_USE enum status backfill_keys_run(struct backfill *backfill, struct backfill_keys *keys);
/* Inserts the missing derived rows of all rows. */
MUST_USE enum status backfill_table(struct backfill *backfill);

/* ---- bulk loads, which come before any writer maintains the target (V15) ---- */

/* Returns whether a target should begin with a bulk load, which pays only for a large source. */
bool backfill_wants_load(struct cluster *cluster, struct waiter *waiter,
                         const struct table *source);
/* Makes the next derived row in `arena`, or returns END. */
typedef enum status backfill_supply(void *context, struct arena *arena, struct slice *derived_out);
/* Fills the unused target within a step. It returns the errors of `supply`, CANCELLED, DISK_FULL,
 * or OLD_SCHEMA if the schema change must start again without a bulk load. */
MUST_USE enum status backfill_load(struct backfill *backfill, backfill_supply *supply,
                                   void *context);
/* Turns a status for which backfill_step would repeat its work into OLD_SCHEMA. */
MUST_USE enum status backfill_forbid_repeat(enum status status);
/* Returns a number that changes when a shard may have lost a commit that a snapshot has seen (D5).
 */
uint64_t backfill_loss_mark(const struct cluster *cluster);

/* Says whether the entries that an index table has already may be those of a bulk load. */
enum entries_origin { ENTRIES_MAINTAINED, ENTRIES_LOADED };
/* Works like cluster_backfill. An index in the state INDEX_LOADING is only loaded, and ABORTED then
 * means that the schema change must start again without a bulk load. */
MUST_USE enum status index_backfill_run(struct cluster *cluster, struct waiter *waiter,
                                        const struct table *table,
                                        const struct backfill_options *options,
                                        enum entries_origin origin);

#endif
