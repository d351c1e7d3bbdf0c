/* base/effort.h: how much work has been done on texts, and may there be more?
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
#ifndef BASE_EFFORT_H
#define BASE_EFFORT_H

#include "base/wait.h"

/* A zeroed one only counts. */
struct effort {
    struct waiter *waiter; /* or NULL */
    uint64_t spent;
    uint64_t limit; /* 0: none */
};

#define EFFORT_ITEM 8 /* of one thing that is not text: an instruction, an aggregate */
/* Of bytes that are only copied, or compared as they are. */
static inline uint64_t effort_of_copy(uint64_t bytes) { return bytes / 16; }

static inline bool effort_is_over(const struct effort *effort) {
    return effort->limit != 0 && effort->spent > effort->limit;
}
/* Work that is done whatever the limit. */
static inline void effort_add(struct effort *effort, uint64_t bytes) {
    effort->spent += bytes;
    waiter_count(effort->waiter, bytes);
}
/* Before work that may be left. false: it has to be. */
MUST_USE static inline bool effort_spend(struct effort *effort, uint64_t bytes) {
    effort_add(effort, bytes);
    return !effort_is_over(effort);
}

#endif
