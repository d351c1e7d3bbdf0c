/* base/cpu_share.h: limits a database to a share of an event loop's time, while others want it.
 *
 * A share is a token bucket in the form of the generic cell rate algorithm (ITU-T I.371). Work
 * moves paid_until ahead by its duration divided by the share. A share is in debt while that lies
 * more than CPU_SHARE_BURST_US ahead. The SQL daemons and the storage daemons use the same rules.
 *
 *   (CPU-SHARE-1) Work waits only while its share is in debt and other work has run recently.
 *   (CPU-SHARE-2) Work of a share at its limit does not count as other work. Two such shares would
 *       otherwise make each other wait on an idle daemon.
 *   (CPU-SHARE-3) Time that no other work wanted leaves almost no debt.
 */
#ifndef BASE_CPU_SHARE_H
#define BASE_CPU_SHARE_H

#include <stdbool.h>
#include <stdint.h>

#define CPU_SHARE_BURST_US 20000u
#define CPU_SHARE_PAUSE_US 20000u /* The longest pause before the demand is checked again. */

/* A zeroed struct with a percentage is a share without debt. */
struct cpu_share {
    uint8_t percent; /* From 1 to 100. */
    uint64_t paid_until_ns;
    uint64_t held_until_us; /* Work also waits until then, because another daemon has asked. */
    uint64_t used_ns;
    uint64_t delay_us, delayed_until_us; /* The total time in which some work has waited. */
};

/* The recent work of one event loop. A zeroed struct has seen none. */
struct cpu_demand {
    const struct cpu_share *latest; /* It is only compared. NULL stands for work without a share. */
    uint64_t latest_until_us;
    uint64_t other_until_us; /* For the work of all but `latest`. */
};

/* Notes that work of this share, which may be NULL, runs now. */
void cpu_demand_note(struct cpu_demand *demand, const struct cpu_share *share, uint64_t now_us);
bool cpu_demand_has_others(const struct cpu_demand *demand, const struct cpu_share *share,
                           uint64_t now_us);
/* Charges work that began at now_us. */
void cpu_share_charge(struct cpu_share *share, const struct cpu_demand *demand, uint64_t now_us,
                      uint64_t work_ns);
/* Returns the time until the share is out of debt. */
uint64_t cpu_share_debt_us(const struct cpu_share *share, uint64_t now_us);
/* Returns now_us if work of the share may run. Otherwise it counts a delay, and returns when the
 * caller must ask again, which is at most CPU_SHARE_PAUSE_US later. */
uint64_t cpu_share_admit(struct cpu_share *share, const struct cpu_demand *demand, uint64_t now_us);

#endif
