/* scan_unique.c: the locking read of one unique key, whose row may be in any shard (SCAN-12).
 *
 *     try all shards without waiting --blocked--> release all locks --> wait in that one shard
 *                ^                                                             |
 *                +------------------- the row has lost the key ----------------+
 */
#include "cluster/cluster_private.h"
#include "cluster/scan/index_lookup.h"
#include "cluster/scan/scan.h"
#include "cluster/txn/absent.h"

/* Reads and locks the row with the scan's unique key. It asks the shard of the part `only`, or all
 * shards if that is NULL. Returns NOT_FOUND if no row came back. */
static enum status unique_key_read(struct scan *scan, const struct scan_part *only,
                                   enum wait_policy wait_policy) {
    scan->spec.wait_policy = wait_policy;
    scan->locking.lock_round = scan->txn->attempt_round;
    scan->locking.blocked = NULL;
    for (uint32_t i = 0; i < scan->part_count; i++) {
        scan->parts[i]->resume = SLICE_EMPTY;
        scan->parts[i]->state = only == NULL || only == scan->parts[i] ? PART_IDLE : PART_DONE;
    }
    enum status status = scan_await_parts(scan);
    scan->spec.wait_policy = WAIT_TIMEOUT;
    for (uint32_t i = 0; i < scan->part_count && status == STATUS_OK; i++)
        if (scan->parts[i]->state == PART_FULL) return STATUS_OK;
    return status == STATUS_OK ? STATUS_NOT_FOUND : status;
}

/* Tries to lock the row with the scan's unique key without waiting for it. It waits only for the
 * key's entry in the internal table that enforces uniqueness. Returns NOT_FOUND with
 * locking.blocked set if another transaction has locked the row. */
static enum status unique_key_try(struct scan *scan) {
    enum status status = unique_key_read(scan, NULL, WAIT_NOWAIT);
    if (status != STATUS_NOT_FOUND || scan->locking.blocked != NULL || !scan->locks_absent_key)
        return status;
    bool is_there;
    const struct absent_key key = scan_absent_key(&scan->spec);
    status = absent_lock(scan->txn, &key, scan->arena, &is_there);
    if (status != STATUS_OK) return scan_fail(scan, status);
    return is_there ? unique_key_read(scan, NULL, WAIT_NOWAIT) : STATUS_NOT_FOUND;
}

/* Works like unique_key_try, but first asks only the shard that the index table names
 * (INDEX-LOOKUP-5). A range lock needs all shards in any case. */
static enum status unique_key_try_guess(struct scan *scan) {
    const struct split_spec key = scan_split_spec(&scan->spec);
    uint16_t shard;
    if (scan->part_count == 1 || (scan->spec.flags & READ_LOCK_RANGES) != 0)
        return unique_key_try(scan);
    enum status status = index_lookup_guess(scan->txn, &key, scan->arena, &shard);
    if (status == STATUS_CANCELLED) return scan_fail(scan, status);
    for (uint32_t i = 0; i < scan->part_count && status == STATUS_OK; i++) {
        if (scan->parts[i]->shard != shard) continue;
        status = unique_key_read(scan, scan->parts[i], WAIT_NOWAIT);
        if (status != STATUS_NOT_FOUND || scan->locking.blocked != NULL) return status;
    }
    return unique_key_try(scan);
}

enum status scan_lock_unique_key(struct scan *scan) {
    struct txn *txn = scan->txn;
    uint64_t until_us = txn->cluster->now_us + (uint64_t)txn->options.lock_wait_ms * 1000;
    txn_begin_attempt(txn);
    enum status status = unique_key_try_guess(scan);
    const struct scan_part *waited = NULL;
    while (status == STATUS_NOT_FOUND && scan->locking.blocked != NULL) {
        status = txn_admit_wait(txn);
        if (status != STATUS_OK) break;
        bool is_same_part = waited == scan->locking.blocked;
        waited = scan->locking.blocked;
        txn_restart_attempt(txn);
        /* A row that the filter rejects stays locked. The shard must return that row, or the scan
         * would take it for deleted and give up its place in the lock's queue. */
        scan->keeps_program |= (scan->spec.flags & READ_RELEASE_FILTERED) == 0;
        status = unique_key_read(scan, waited, WAIT_TIMEOUT);
        /* The row that the scan waited for was deleted, or the filter has rejected it. Release its
         * lock and try again. After a second wait in the same shard the lock is kept, because scans
         * that all reject the row would otherwise pass its lock around forever. */
        if (status == STATUS_NOT_FOUND && !is_same_part) txn_restart_attempt(txn);
        if (status == STATUS_NOT_FOUND) status = unique_key_try(scan);
        bool is_late = txn->options.lock_wait_ms != 0 && txn->cluster->now_us > until_us;
        if (status == STATUS_NOT_FOUND && scan->locking.blocked != NULL && is_late)
            status = scan_fail(scan, STATUS_LOCK_TIMEOUT);
    }
    txn_end_attempt(txn);
    scan->locking.lock_round = 0;
    scan->locks_unique_key = scan->locks_absent_key = false;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}
