/* rebuild.h: the interface between the parts of an online rebuild (V10).
 *
 * rebuild.c runs the statement and its cut-over, backfill.c inserts the missing images, and
 * reconcile.c finds the rows that still lack one. The old table's new version is called its
 * shadow table, and a row's image is the row in that new definition (sql/dml/image.h).
 *
 * A function that fails has put its error into the session's diagnostics, except for
 *     OLD_SCHEMA   a writer has marked the shadow table as stale, so the ALTER must start again
 *     UNSUPPORTED  a row needs a generated value, which only a blocking copy can give it
 */
#ifndef SQL_DDL_REBUILD_H
#define SQL_DDL_REBUILD_H

#include "sql/ddl/ddl.h"
#include "sql/dml/image.h"
#include "sql/session/stage.h"

struct rebuild {
    struct session *session;
    uint64_t old_id, shadow_id;
    uint32_t partition_count; /* The old table's number of partitions, or 1 if it has none. */
    uint32_t chunk_rows;      /* The size of the next backfill transaction (DDL-BACKFILL-3). */
    /* The first pass over the rows is running. Only that pass reports warnings and progress. */
    bool is_first_pass;
};

/* A short piece of work in one transaction. It uses the newest dictionary version, so that a long
 * rebuild does not hold other schema changes back. Its memory is freed when it ends. */
struct rebuild_step {
    struct rebuild *rebuild;
    const struct table *old, *shadow;
    struct txn *txn; /* NULL after a commit. */
    struct image_maker *images;
    struct diagnostics diagnostics; /* The warnings and errors of `images`. */
    struct arena *arena;
};
typedef enum status rebuild_work(struct rebuild_step *step, void *context);
/* Runs `work` in a new step, and rolls back what it has not committed. `work` returns statuses of
 * cluster/ and of image_make unreported. It is repeated after a lock conflict or a failover, for at
 * most lock_wait_timeout. */
MUST_USE enum status rebuild_step_run(struct rebuild *rebuild, rebuild_work *work, void *context);
MUST_USE enum status rebuild_step_commit(struct rebuild_step *step);

/* A non-locking scan of one partition in primary key order. */
struct rebuild_scan {
    const struct table *table;
    uint16_t partition;
    struct slice after; /* The scan begins after this key, or at the start if it is empty. */
    bool needs_values;  /* Without this flag, only the key columns of a row may be read. */
    /* Is called for each row, and returns OK to continue. */
    enum status (*visit)(void *context, struct slice row);
    void *context;
};
/* Returns END after the last row. Otherwise it returns the status with which `visit` or cluster/
 * has stopped the scan, unreported. */
MUST_USE enum status rebuild_scan_run(struct rebuild_step *step, const struct rebuild_scan *scan);

/* The shards may still be finishing the last writers when a table lock is granted. The holder of
 * the lock waits this long for them. */
#define SETTLE_US 20000u
/* Counts the rows of a locked table. Returns BUSY if its last writers have not ended by `until_us`.
 * No status comes with an error. */
MUST_USE enum status rebuild_count_settled(struct session *session, const struct table *table,
                                           uint64_t until_us, uint64_t *count_out);

/* A row of the old table that may lack its image. */
struct backfill_key {
    struct slice key;
    uint32_t row_number; /* The row's position in the table, for messages such as "at row 3". */
    uint16_t partition;
    enum { BACKFILL_UNTRIED, BACKFILL_SKIPPED, BACKFILL_DONE } state;
};
struct backfill_keys {
    struct arena *arena;
    struct backfill_key *items;
    uint32_t count, capacity;
    size_t bytes;
};
void backfill_keys_add(struct backfill_keys *keys, const struct table *table, struct slice row,
                       const struct backfill_key *place);
/* Gives an image to each listed row that still exists and has none. */
MUST_USE enum status backfill_keys_run(struct rebuild *rebuild, struct backfill_keys *keys);
/* Gives an image to each row of the table that has none. */
MUST_USE enum status backfill_table(struct rebuild *rebuild);

/* Finds the rows without an image, and either backfills them or reports why they can have none. */
MUST_USE enum status reconcile_run(struct rebuild *rebuild);

#endif
