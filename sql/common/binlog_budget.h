/* binlog_budget.h: the error of a transaction that is too large for the binlog (S4c). */
#ifndef SQL_COMMON_BINLOG_BUDGET_H
#define SQL_COMMON_BINLOG_BUDGET_H

#include "sql/common/error.h"

MUST_USE static inline enum status binlog_budget_report(struct diagnostics *diagnostics) {
    return diagnostics_error(diagnostics, ER_BINLOG_LOGGING_IMPOSSIBLE,
                             "the transaction is too large and was rolled back; divide it");
}

#endif
