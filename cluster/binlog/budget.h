/* budget.h: recognizes a commit that the binlog's budget has refused (S4d). */
#ifndef CLUSTER_BINLOG_BUDGET_H
#define CLUSTER_BINLOG_BUDGET_H

#include "cluster/write.h"
#include "wire/binlog_budget.h"

/* Returns whether that was the failure of the last write, which included the commit (WRITE-3). */
static inline bool budget_has_refused(const struct txn *txn) {
    return txn_error(txn)->column == BINLOG_BUDGET_DETAIL;
}

#endif
