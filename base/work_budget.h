/* base/work_budget.h: a deterministic measure of CPU work, with an optional limit.
 *
 * A row count is a poor measure of work. One row has 10 bytes and another 10 million, and a
 * condition may read each of them a thousand times. Code that reads strings therefore counts the
 * bytes that it examines one by one, each of which costs 1 to 15 ns. No clock is involved, so the
 * simulator can repeat a run.
 *
 * On a fiber there is no limit, and the count makes the fiber yield regularly (WAIT-7). A shard
 * cannot suspend in the middle of a step, so it sets a limit and abandons the work there.
 * base/README.md has the design.
 */
#ifndef BASE_WORK_BUDGET_H
#define BASE_WORK_BUDGET_H

#include "base/wait.h"

/* A zeroed budget counts, but never yields and has no limit. */
struct work_budget {
    struct waiter *waiter; /* The fiber that should yield, or NULL. */
    uint64_t spent;
    uint64_t limit; /* Zero means that there is no limit. */
};

/* The cost of one small operation, such as an instruction of a pushed-down program or adding a
 * value to an aggregate. One unit is the cost of examining one byte. */
#define WORK_PER_ITEM 8
/* Returns the cost of bytes that are only copied or compared with memcmp. */
static inline uint64_t work_of_copy(uint64_t bytes) { return bytes / 16; }

static inline bool work_budget_is_exhausted(const struct work_budget *work_budget) {
    return work_budget->limit != 0 && work_budget->spent > work_budget->limit;
}
/* Counts work that has to be done even if the budget's limit is already exceeded. */
static inline void work_budget_add(struct work_budget *work_budget, uint64_t bytes) {
    work_budget->spent += bytes;
    waiter_count(work_budget->waiter, bytes);
}
/* Counts work that is about to be done. Returns false if the budget is exhausted, and the caller
 * must then abandon the work. */
MUST_USE static inline bool work_budget_spend(struct work_budget *work_budget, uint64_t bytes) {
    work_budget_add(work_budget, bytes);
    return !work_budget_is_exhausted(work_budget);
}

#endif
