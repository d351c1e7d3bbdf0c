/* cpu_share.c: the token bucket of a share of the CPU. cpu_share.h states the invariants. */
#include "base/cpu_share.h"

#include "base/check.h"

/* One step that the operating system has interrupted must not stop a database for long. */
#define DEBT_US_MAX 2000000u
/* Work counts as recent for this long. It must exceed the latency of a client that already suffers,
 * because that client's requests would otherwise seem too rare to deserve protection. */
#define RECENT_US 250000u

uint64_t cpu_share_debt_us(const struct cpu_share *share, uint64_t now_us) {
    const uint64_t paid_until_us = share->paid_until_ns / 1000;
    return paid_until_us - MIN(paid_until_us, now_us + CPU_SHARE_BURST_US);
}

void cpu_demand_note(struct cpu_demand *demand, const struct cpu_share *share, uint64_t now_us) {
    /* A share that has just paid its debt is still at its limit (CPU-SHARE-2). */
    if (share != NULL && share->paid_until_ns / 1000 > now_us + CPU_SHARE_BURST_US / 2) return;
    if (share != demand->latest) demand->other_until_us = demand->latest_until_us;
    demand->latest = share;
    demand->latest_until_us = now_us + RECENT_US;
}

static uint64_t others_until_us(const struct cpu_demand *demand, const struct cpu_share *share) {
    return share == demand->latest ? demand->other_until_us : demand->latest_until_us;
}

bool cpu_demand_has_others(const struct cpu_demand *demand, const struct cpu_share *share,
                           uint64_t now_us) {
    return now_us < others_until_us(demand, share);
}

void cpu_share_charge(struct cpu_share *share, const struct cpu_demand *demand, uint64_t now_us,
                      uint64_t work_ns) {
    const uint64_t debt_us_max =
        cpu_demand_has_others(demand, share, now_us) ? DEBT_US_MAX : CPU_SHARE_BURST_US;
    const uint64_t paid_until_ns =
        MAX(share->paid_until_ns, now_us * 1000) + work_ns * 100 / share->percent;
    share->paid_until_ns = /* CPU-SHARE-3 */
        MIN(paid_until_ns, (now_us + CPU_SHARE_BURST_US + debt_us_max) * 1000);
    share->used_ns += work_ns;
}

uint64_t cpu_share_admit(struct cpu_share *share, const struct cpu_demand *demand,
                         uint64_t now_us) {
    uint64_t at_us = MIN(now_us + cpu_share_debt_us(share, now_us), others_until_us(demand, share));
    at_us = MIN(MAX(at_us, share->held_until_us), now_us + CPU_SHARE_PAUSE_US);
    if (at_us <= now_us) return now_us; /* CPU-SHARE-1 */
    share->delay_us += at_us - MIN(at_us, MAX(now_us, share->delayed_until_us));
    share->delayed_until_us = MAX(share->delayed_until_us, at_us);
    return at_us;
}
