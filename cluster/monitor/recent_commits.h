/* cluster/monitor/recent_commits.h: counts the writing transactions that this daemon's sessions
 * have committed in the last ten minutes. `tessera status` derives its advice on zones from that.
 */
#ifndef CLUSTER_MONITOR_RECENT_COMMITS_H
#define CLUSTER_MONITOR_RECENT_COMMITS_H

#include "base/wait.h"

enum { RECENT_COMMITS_MINUTES = 10, RECENT_COMMITS_MINUTE_US = 60000000 };

/* A ring with one slot for each minute. A zeroed one is empty. */
struct recent_commits {
    struct recent_minute {
        uint64_t minute, count;
    } slots[RECENT_COMMITS_MINUTES];
};

/* Maintenance, such as the removal of expired rows, is left out because no client waits for it. */
static inline void recent_commits_add(struct recent_commits *recent, const struct waiter *waiter) {
    const uint64_t minute = waiter->now_us / RECENT_COMMITS_MINUTE_US;
    struct recent_minute *slot = &recent->slots[minute % RECENT_COMMITS_MINUTES];
    if (slot->minute < minute) *slot = (struct recent_minute){.minute = minute};
    slot->count += waiter->role != WAITER_MAINTENANCE;
}

static inline uint64_t recent_commits_count(const struct recent_commits *recent, uint64_t now_us) {
    uint64_t count = 0;
    for (uint32_t i = 0; i < RECENT_COMMITS_MINUTES; i++)
        if (recent->slots[i].minute + RECENT_COMMITS_MINUTES > now_us / RECENT_COMMITS_MINUTE_US)
            count += recent->slots[i].count;
    return count;
}

#endif
