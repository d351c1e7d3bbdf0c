/* cluster/txn/risk_private.h: the state by which a transaction finds out that it is risky (H4). */
#ifndef CLUSTER_TXN_RISK_PRIVATE_H
#define CLUSTER_TXN_RISK_PRIVATE_H

#include "base/bytes.h"
#include "base/status.h"

struct table;
struct txn;

struct written_table {
    uint32_t id;
    uint8_t writes; /* enum past_writes */
};

struct txn_risk {
    uint32_t risky_rows; /* The limit of the running statement, or 0 if it is not watched. */
    /* The rows that the running statement, and all successful ones, have updated or deleted. */
    uint64_t statement_rows, row_count;
    struct risk_label *label; /* The newest label in txn_arena, or NULL. */
    /* The tables that it has written. They move to txn_arena if they need more room. */
    struct written_table *tables, tables_inline[8];
    uint32_t table_count, table_capacity;
    bool has_allocated; /* txn_arena holds, or has held, labels or tables. */
};

/* Returns whether the running statement is risky once it has changed `row_count` further rows. */
static inline bool risk_is_reached(const struct txn_risk *risk, uint64_t row_count) {
    return risk->risky_rows != 0 && risk->statement_rows + row_count >= risk->risky_rows;
}
/* Notes that a table is about to be written, in the ways of enum past_writes. */
void risk_note_table(struct txn *txn, const struct table *table, uint8_t writes);
/* Removes the labels of the statements from this internal statement number on. */
void risk_undo_from(struct txn *txn, uint32_t statement);

#endif
