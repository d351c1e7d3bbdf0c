/* settled.c: finds the statements of a transaction whose writes its shards may overwrite (X9).
 *
 * A shard keeps a version of a row for each request, because a rollback or a read may go back to
 * the start of any statement. The SQL daemon knows the few statements at which that can still
 * happen, and calls them boundaries. The statements between two neighbouring boundaries are
 * settled: they are only seen or undone together.
 *
 *     newest savepoint    outer statement              a trigger's statement    the coming batch
 *           |                   |  earlier runs of the trigger  |                      |
 *                               \----------- settled ----------/
 *
 *   (SETTLED-1) A new boundary is never below the coming batch. Statements thus stay settled, and a
 *       request may carry an outdated range.
 *   (SETTLED-2) The batches of one call of txn_write or txn_change are undone separately. The range
 *       is therefore computed only before such a call.
 *   (SETTLED-3) Each request of a scan of points sees the writes before it, and may later fetch
 *       long values in that view. So nothing is settled after such a scan has opened.
 *   (SETTLED-4) Only the two newest savepoints are known, so no range begins before the older one.
 */
#include "cluster/cluster_private.h"
#include "cluster/scan/scan.h"
#include "cluster/txn/txn.h"

#define BOUNDARIES_MAX 32
#define STATEMENTS_MIN 3 /* A row has no version to spare before so many have finished. */

struct boundaries {
    uint32_t numbers[BOUNDARIES_MAX]; /* in ascending order */
    uint32_t count;
    uint32_t end; /* No statement from this one on is settled. */
};

static void boundary_add(struct boundaries *boundaries, uint32_t number) {
    if (boundaries->count == BOUNDARIES_MAX) {
        boundaries->end = MIN(boundaries->end, number);
        return;
    }
    uint32_t at = boundaries->count++;
    for (; at > 0 && boundaries->numbers[at - 1] > number; at--)
        boundaries->numbers[at] = boundaries->numbers[at - 1];
    boundaries->numbers[at] = number;
}

static void boundaries_find(const struct txn *txn, struct boundaries *boundaries) {
    boundaries->count = 0;
    boundaries->end = txn_coming_batch(txn);
    boundary_add(boundaries, txn->statement_first);
    boundary_add(boundaries, txn->newest_savepoint);
    if (txn_is_in_attempt(txn)) boundary_add(boundaries, txn->attempt_savepoint);
    for (uint32_t i = 0; i < txn->nesting_depth; i++)
        boundary_add(boundaries, txn->outer_statements[i]);
    LIST_EACH(link, &txn->scans) {
        const struct scan *scan = CONTAINER_OF(link, struct scan, txn_link);
        boundary_add(boundaries, scan->statement);
        if (scan->spec.position_kind != POSITION_RANGES) /* SETTLED-3 */
            boundaries->end = MIN(boundaries->end, scan->opened_batch);
    }
}

/* The widest range is the one that grows, as the runs of a trigger or of a loop do. */
void txn_settle_statements(struct txn *txn) {
    if (txn->statement <= STATEMENTS_MIN || txn->nesting_depth > TXN_OUTER_STATEMENTS_MAX) return;
    struct boundaries boundaries;
    boundaries_find(txn, &boundaries);
    uint32_t from = MAX(txn->previous_savepoint, 1u); /* Statements are numbered from 1. */
    txn->settled_from = txn->settled_below = 0;
    for (uint32_t i = 0; i <= boundaries.count; i++) {
        const uint32_t next = i < boundaries.count ? boundaries.numbers[i] : boundaries.end;
        const uint32_t below = MIN(next, boundaries.end);
        if (below > from && below - from > txn->settled_below - txn->settled_from) {
            txn->settled_from = from;
            txn->settled_below = below;
        }
        from = MAX(from, below);
    }
}

void txn_release_savepoints(struct txn *txn, uint32_t newest_kept) {
    txn->newest_savepoint = txn->previous_savepoint = newest_kept;
}
