/* lock_order.c: optimistic batching for statements that lock rows in several stages (X16).
 *
 * InnoDB takes one row through a whole statement before it locks the next. It joins the row, runs
 * its subqueries and writes it. Tessera takes a batch of rows through each stage, which saves round
 * trips but takes the same locks in another order. Other transactions can observe that order only
 * if the statement waits or fails. So a statement first runs in batches without waiting. At its
 * first conflict it releases its locks and restarts row by row.
 *
 *                            batch               conflict              restart
 *   RESTARTABLE -----------> OPTIMISTIC -------> CONFLICTED ---------> ROW_BY_ROW
 *        |                       |                                         |
 *        '-----------------------'--> BATCHED <----------------------------'
 *          a side effect, or many rows                  many rows
 *
 *   (LOCK-ORDER-1) While the statement is optimistic, all its requests belong to one round of
 *       tentative locks. So none of them waits, and one UNLOCK for each shard releases all their
 *       locks.
 *   (LOCK-ORDER-2) Only a restart releases that round. The scans, writes and lock attempts inside
 *       it keep the locks that they would otherwise release, because the statement would take them
 *       later anyway.
 *   (LOCK-ORDER-3) After a conflict every locking request fails, so no caller can hide the
 *       conflict.
 *   (LOCK-ORDER-4) A statement restarts once, and goes row by row for a bounded number of rows. A
 *       large statement therefore pays a bounded number of round trips for a conflict.
 */
#include "base/planted.h"
#include "cluster/transaction.h"
#include "cluster/txn/txn.h"

/* After this many locked rows and nested statements, a statement stops imitating InnoDB's lock
 * order and simply locks in batches and waits. That bounds the cost of running row by row, which
 * takes several round trips for each row. The limit is higher while the statement still locks in
 * batches without waiting (OPTIMISTIC), because it then also counts rows that it has only read
 * ahead. */
#define ROW_BY_ROW_STEPS_MAX 500
#define OPTIMISTIC_STEPS_MAX 4000

void txn_allow_restart(struct txn *txn) {
    if (!PLANTED(WAIT_IN_BATCH)) txn->lock_order = LOCK_ORDER_RESTARTABLE;
}

void txn_forbid_restart(struct txn *txn) {
    if (txn->lock_order == LOCK_ORDER_RESTARTABLE || txn->lock_order == LOCK_ORDER_OPTIMISTIC)
        txn->lock_order = LOCK_ORDER_BATCHED;
}

void txn_begin_optimistic_locking(struct txn *txn) {
    if (txn->lock_order != LOCK_ORDER_RESTARTABLE || txn_is_in_attempt(txn)) return;
    txn->optimistic_round = txn_next_lock_round(txn);
    txn->lock_order_steps = 0;
    txn->lock_order = LOCK_ORDER_OPTIMISTIC;
}

bool txn_is_optimistic(const struct txn *txn) { return txn->lock_order == LOCK_ORDER_OPTIMISTIC; }
bool txn_has_conflict(const struct txn *txn) { return txn->lock_order == LOCK_ORDER_CONFLICTED; }
bool txn_is_row_by_row(const struct txn *txn) { return txn->lock_order == LOCK_ORDER_ROW_BY_ROW; }

enum status txn_admit_wait(struct txn *txn) {
    if (txn_is_optimistic(txn)) txn->lock_order = LOCK_ORDER_CONFLICTED;
    return txn_has_conflict(txn) || txn->options.never_waits ? STATUS_LOCK_TIMEOUT : STATUS_OK;
}

void txn_count_lock_steps(struct txn *txn, uint32_t count) {
    if (!txn_is_optimistic(txn) && !txn_is_row_by_row(txn)) return;
    uint32_t count_max = txn_is_optimistic(txn) ? OPTIMISTIC_STEPS_MAX : ROW_BY_ROW_STEPS_MAX;
    txn->lock_order_steps += MIN(count, count_max);
    /* A large statement gives up InnoDB's lock order and locks in batches, to bound its round trips
     * (LOCK-ORDER-4). */
    if (txn->lock_order_steps >= count_max) txn->lock_order = LOCK_ORDER_BATCHED;
}

void txn_take_back_statement(struct txn *txn) {
    CHECK(txn_is_optimistic(txn) || txn_has_conflict(txn));
    uint32_t round = txn->optimistic_round;
    txn->lock_order = LOCK_ORDER_BATCHED;
    txn->optimistic_round = 0;
    txn_undo_from(txn, txn->statement_first);
    txn_retract_locks(txn, round);
}

void txn_lock_row_by_row(struct txn *txn) {
    txn->lock_order_steps = 0;
    txn->lock_order = LOCK_ORDER_ROW_BY_ROW;
}
