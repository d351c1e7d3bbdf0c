/* binlog_budget.h: the error of a transaction that is too large for the binlog (S4d). */
#ifndef SQL_COMMON_BINLOG_BUDGET_H
#define SQL_COMMON_BINLOG_BUDGET_H

#include "sql/common/error.h"

MUST_USE static inline enum status binlog_budget_report(struct diagnostics *diagnostics) {
    return diagnostics_error(diagnostics, ER_BINLOG_LOGGING_IMPOSSIBLE,
                             "the stream daemons cannot take so large a transaction now, and it "
                             "was rolled back; see `tessera status`, or divide it");
}

#endif
