/* base/work_budget.h: how much work has been done on texts, and may there be more?
 *
 * Rows are no measure of work: one has 10 bytes, another 10 million, and a condition may read each
 * of them a thousand times. So whoever reads texts counts, in bytes that were looked at one by one:
 * 1 to 15 ns each. Nothing here knows the time, so a run can be repeated.
 *
 *   on a fiber      others run when a turn's work is done (WAIT-7); there is no limit
 *   in a shard      which cannot wait in the middle of a step, work is given up at a limit
 *
 * See NOTES: Effort.
 */
#ifndef BASE_WORK_BUDGET_H
#define BASE_WORK_BUDGET_H

#include "base/wait.h"

/* A zeroed one only counts. */
struct work_budget {
    struct waiter *waiter; /* or NULL */
    uint64_t spent;
    uint64_t limit; /* 0: none */
};

#define WORK_PER_ITEM 8 /* of one thing that is not text: an instruction, an aggregate */
/* Of bytes that are only copied, or compared as they are. */
static inline uint64_t work_of_copy(uint64_t bytes) { return bytes / 16; }

static inline bool work_budget_is_exhausted(const struct work_budget *work_budget) {
    return work_budget->limit != 0 && work_budget->spent > work_budget->limit;
}
/* Work that is done whatever the limit. */
static inline void work_budget_add(struct work_budget *work_budget, uint64_t bytes) {
    work_budget->spent += bytes;
    waiter_count(work_budget->waiter, bytes);
}
/* Before work that may be left. false: it has to be. */
MUST_USE static inline bool work_budget_spend(struct work_budget *work_budget, uint64_t bytes) {
    work_budget_add(work_budget, bytes);
    return !work_budget_is_exhausted(work_budget);
}

#endif
