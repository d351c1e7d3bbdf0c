/* purge_batch.h: deletes one batch of a table's expired rows (X17). */
#ifndef SQL_DML_PURGE_BATCH_H
#define SQL_DML_PURGE_BATCH_H

#include "cluster/expiry/expiry.h"
#include "sql/exec/exec.h"

enum purge_kind {
    /* The batch waits for no lock and skips locked rows. It does not run under read_only. */
    PURGE_IN_BACKGROUND,
    PURGE_FOR_ALTER, /* The batch waits for locks, because it must leave no expired row. */
};

struct purge_batch {
    enum purge_kind kind;
    uint16_t shard;
    /* The batch deletes the rows that had expired at `time_us` less `allowance_us`. */
    uint64_t time_us, allowance_us;
    struct expired_cursor from;
    struct arena *arena; /* It receives the entry of the cursor `until`. */

    /* The results, which count only if the batch's transaction commits. */
    struct expired_cursor until;
    uint32_t deleted_count, request_count;
    bool is_full; /* The batch has found as many expired rows as it can hold. */
};

/* Deletes expired rows in place of the rows of context->plan, which must be a DELETE of one table.
 * No trigger fires, because the rows are absent already. Errors go to the diagnostics. */
MUST_USE enum status dml_purge(struct exec_context *context, struct purge_batch *batch);

#endif
