/* wire/binlog_budget.h: how much a transaction may log ahead of the binlog (S4d). */
#ifndef WIRE_BINLOG_BUDGET_H
#define WIRE_BINLOG_BUDGET_H

#include "wire/binlog_state.h"

#define BINLOG_BUDGET_BYTES_MIN (16 * MIB)
#define BINLOG_BUDGET_BYTES_MAX (3 * GIB)
/* The error_detail of a WRITTEN message whose TOO_LARGE refuses the commit, and not a value. */
#define BINLOG_BUDGET_DETAIL UINT32_MAX

/* Returns how far a shard's log may grow beyond what the stream nodes have released (S4d). */
static inline uint64_t binlog_budget_bytes(const struct binlog_limits *limits) {
    return MAX(BINLOG_BUDGET_BYTES_MIN, MIN(limits->log_bytes, BINLOG_BUDGET_BYTES_MAX));
}

#endif
