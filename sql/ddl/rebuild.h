/* rebuild.h: the interface between the parts of an online rebuild (V10).
 *
 * rebuild.c runs the statement and its cut-over, backfill.c inserts the missing images, and
 * reconcile.c finds the rows that still lack one. The old table's new version is called its
 * shadow table, and a row's image is the row in that new definition (sql/dml/image.h).
 *
 * A function that fails has put its error into the session's diagnostics, except for
 *     OLD_SCHEMA   the shadow table is stale or its load has failed, so the ALTER must start again
 *     UNSUPPORTED  a row needs a generated value, which only a blocking copy can give it
 */
#ifndef SQL_DDL_REBUILD_H
#define SQL_DDL_REBUILD_H

#include "cluster/dictionary/backfill.h"
#include "sql/ddl/ddl.h"
#include "sql/dml/image.h"
#include "sql/session/stage.h"

struct rebuild {
    struct backfill backfill; /* Its source is the old table, and its target is the shadow table. */
    struct session *session;
    uint64_t old_id, shadow_id;
    /* The first pass over the rows is running. Only that pass reports warnings and progress. */
    bool is_first_pass;
    struct image_maker *images;     /* It is valid during a step of the backfill. */
    struct diagnostics diagnostics; /* The warnings and errors of `images`. */
};

/* Returns the first value of the field `backfill`. */
struct backfill rebuild_backfill(struct session *session);
static inline struct rebuild *rebuild_of(struct backfill *backfill) {
    return CONTAINER_OF(backfill, struct rebuild, backfill);
}
/* Reports the status that a function of backfill.h has returned, as described above. */
MUST_USE enum status rebuild_report(const struct rebuild *rebuild, enum status status);

/* The shards may still be finishing the last writers when a table lock is granted. The holder of
 * the lock waits this long for them. */
#define SETTLE_US 20000u
/* Counts the rows of a locked table. Returns BUSY if its last writers have not ended by `until_us`.
 * No status comes with an error. */
MUST_USE enum status rebuild_count_settled(struct session *session, const struct table *table,
                                           uint64_t until_us, uint64_t *count_out);

/* Fills the shadow table by a bulk load, and takes the job on to its step COPY (V15). */
MUST_USE enum status rebuild_load_run(struct rebuild *rebuild, struct ddl_copying *copying);
/* Finds the rows without an image, and either backfills them or reports why they can have none. */
MUST_USE enum status reconcile_run(struct rebuild *rebuild);

#endif
