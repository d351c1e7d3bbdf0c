/* risk.c: counts the rows that a transaction changes, and lists it in the history if they are many.
 *
 *     PAST_BEGIN_COMMIT --> commit --> log positions of all shards --> PAST_END
 *
 *   (RISK-1) A transaction without a label sends none of these requests.
 *   (RISK-2) The label is that of the statement which has changed the most rows. The earlier labels
 *       are kept for a rollback to a savepoint.
 */
#include "cluster/txn/risk.h"

#include "base/grow.h"
#include "cluster/cluster_private.h"
#include "cluster/transaction.h"
#include "cluster/txn/committer.h"
#include "row/table/dictionary_table.h"
#include "wire/past_level.h"

/* A commit does not wait long for a shard that is away, but a large one needs time to complete. */
#define POSITIONS_WAIT_US         2000000
#define POSITIONS_WAIT_US_PER_ROW 10

struct risk_label {
    struct past_label label;
    uint32_t statement;
    uint64_t row_count, rows_before; /* The rows of this statement, and of all earlier ones. */
    struct risk_label *previous;
};

/* ---- counting ---- */

void risk_note_table(struct txn *txn, const struct table *table, uint8_t writes) {
    struct txn_risk *risk = &txn->risk;
    const uint32_t id = (uint32_t)table->definition->id;
    if (!txn->options.is_of_client) return;
    for (uint32_t i = risk->table_count; i-- > 0;) {
        if (risk->tables[i].id != id) continue;
        risk->tables[i].writes |= writes;
        return;
    }
    if (risk->tables == NULL) {
        risk->tables = risk->tables_inline;
        risk->table_capacity = ARRAY_COUNT(risk->tables_inline);
    }
    risk->has_allocated |= risk->table_count == risk->table_capacity;
    risk->tables = array_grow(&txn->txn_arena, risk->tables, risk->table_count,
                              &risk->table_capacity, sizeof *risk->tables);
    risk->tables[risk->table_count++] = (struct written_table){id, writes};
}

static bool txn_can_be_listed(const struct txn *txn) {
    return txn->branch.size == 0 && past_level_has_history(cluster_format_level(txn->cluster));
}

void txn_watch_statement(struct txn *txn, uint32_t risky_rows) {
    txn->risk.risky_rows = txn_can_be_listed(txn) ? risky_rows : 0;
}

uint64_t txn_end_watch(struct txn *txn) {
    struct txn_risk *risk = &txn->risk;
    const uint64_t row_count = risk->risky_rows == 0 ? 0 : risk->statement_rows;
    const bool is_risky = risk_is_reached(risk, 0) || risk->row_count + row_count >= RISKY_TXN_ROWS;
    if (is_risky && (risk->label == NULL || row_count > risk->label->row_count)) return row_count;
    risk->row_count += row_count;
    return 0;
}

void txn_label(struct txn *txn, const struct past_label *label, uint64_t row_count) {
    struct txn_risk *risk = &txn->risk;
    struct arena *arena = &txn->txn_arena;
    if (!txn_can_be_listed(txn)) return;
    struct risk_label *added = arena_new(arena, struct risk_label);
    *added = (struct risk_label){.label = {arena_copy(arena, label->user),
                                           arena_copy(arena, label->host),
                                           arena_copy(arena, label->statement)},
                                 .statement = txn->statement_first,
                                 .row_count = row_count,
                                 .rows_before = risk->row_count,
                                 .previous = risk->label};
    risk->label = added;
    risk->has_allocated = true;
    risk->row_count += row_count;
}

void risk_undo_from(struct txn *txn, uint32_t statement) {
    struct txn_risk *risk = &txn->risk;
    for (; risk->label != NULL && risk->label->statement >= statement;
         risk->label = risk->label->previous)
        risk->row_count = risk->label->rows_before;
}

/* ---- the commit ---- */

/* The session still uses the tables, so they have the names under which they were written (V4). */
static void tables_describe(struct txn *txn, struct past_detail *detail) {
    const struct txn_risk *risk = &txn->risk;
    detail->tables = arena_array(&txn->txn_arena, struct past_changed_table, risk->table_count);
    for (uint32_t i = 0; i < risk->table_count; i++) {
        const struct table *table =
            schema_table_by_id(txn->cluster->schemas.newest, risk->tables[i].id);
        if (table == NULL || !table_is_published(table->definition)) continue;
        detail->tables[detail->table_count++] =
            (struct past_changed_table){risk->tables[i].id, risk->tables[i].writes,
                                        arena_copy(&txn->txn_arena, table->definition->database),
                                        arena_copy(&txn->txn_arena, table->definition->name)};
    }
}

struct commit_watch *risk_begin_commit(struct txn *txn) {
    if (txn->phase != TXN_PHASE_OPEN || !txn_has_written(txn)) return NULL;
    struct commit_watch *watch = arena_new(&txn->txn_arena, struct commit_watch);
    *watch = (struct commit_watch){
        .waiter = txn->waiter,
        .detail = {.label = txn->risk.label->label,
                   .positions =
                       arena_array(&txn->txn_arena, struct past_position, txn->shard_count)}};
    tables_describe(txn, &watch->detail);
    if (watch->detail.table_count == 0) return NULL;
    watch->change = past_change_begin(txn->cluster, txn->waiter, PAST_BEGIN_COMMIT);
    return watch->change.before == 0 ? NULL : watch;
}

/* A KILL does not end this wait, because the user who sends it may well need the undo. */
static void positions_await(struct commit_watch *watch, uint64_t until_us) {
    struct waiter *waiter = watch->waiter;
    const uint64_t deadline_before = waiter->deadline_us;
    enum cancel_cause cause = CANCEL_NOT;
    waiter->deadline_us = until_us;
    while (watch->committer != NULL && waiter->now_us < until_us &&
           waiter->cancel != CANCEL_SHUTDOWN) {
        cause = MAX(cause, waiter->cancel);
        waiter_clear_cancel(waiter);
        if (waiter_wait(waiter, WAIT_CLUSTER) == WAIT_CANCELLED) cause = MAX(cause, waiter->cancel);
    }
    waiter->deadline_us = deadline_before;
    if (cause != CANCEL_NOT && waiter->cancel == CANCEL_NOT) waiter_cancel(waiter, cause);
}

void risk_end_commit(struct txn *txn, struct commit_watch *watch, uint64_t timestamp) {
    const uint64_t wait_us = cluster_scaled(txn->cluster, POSITIONS_WAIT_US) +
                             txn->rows_written * POSITIONS_WAIT_US_PER_ROW;
    if (timestamp != 0) positions_await(watch, txn->waiter->now_us + wait_us);
    if (watch->committer != NULL) watch->committer->watch = NULL;
    watch->detail.kind = watch->missing_count == 0 ? PAST_OF_ROWS : PAST_OF_ROWS_IN_PART;
    watch->change.after = timestamp;
    watch->change.row_count = txn->risk.row_count;
    past_change_end(txn->cluster, txn->waiter, watch->change,
                    timestamp == 0 ? NULL : &watch->detail);
}
