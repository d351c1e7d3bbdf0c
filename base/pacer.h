/* base/pacer.h: the division of a storage daemon's time between clients and background work.
 *
 * This is time-division multiplexing. While clients are active, background work runs only in the
 * first two fifths of each period, which are called its slot:
 *
 *     | slot     | clients alone | slot     | clients alone |
 *
 * The pacer needs no estimate of costs, and does not ask whether processors, disks or the network
 * are scarce. The clients' part is more than half, because work that began in a slot ends later.
 *
 *   (PACER-1) Without clients, background work never pauses.
 *   (PACER-2) Periods begin at multiples of the wall time. A commit passes through several daemons,
 *       so it is fast only if they all pause together. Clocks that differ cost only throughput.
 *   (PACER-3) A pause ends with the period. The work then does a chunk even if it wakes after the
 *       slot, so neither clients nor a crowded machine can starve it.
 *   (PACER-4) A task that cannot be interrupted is followed by a rest in the same proportion.
 *   (PACER-5) Clients that send few requests even when they are alone do not wait for the daemon,
 *       so they gain nothing from pauses. Work then pauses only in every eighth period, which shows
 *       whether that is still so.
 */
#ifndef BASE_PACER_H
#define BASE_PACER_H

#include <stdbool.h>
#include <stdint.h>

#define PACER_CLIENT_US   50000u /* Clients count as active for this long after a request. */
#define PACER_REST_US_MAX 10000000u

/* The demand of the clients, as the last period has shown it (PACER-5). */
enum pacer_demand {
    PACER_HEAVY, /* Work pauses in this period. */
    PACER_LIGHT, /* It does not. */
};

struct pacer {
    uint64_t period_us, now_us, period_end_us;
    uint64_t requests_until_us; /* Clients of this daemon are active until then. */
    uint64_t clients_until_us;  /* The same, including the clients of its shards' primaries. */
    uint64_t paused_us;         /* The total time in which some work has awaited a slot. */
    uint64_t paused_until_us;   /* The end of the last pause in that total. */
    uint32_t request_count;     /* The requests and replicated commits of this period. */
    enum pacer_demand demand;
};

void pacer_begin_period(struct pacer *pacer, uint64_t wall_us);
/* Sets the time for all following calls. now_us + wall_offset_us is the wall time. */
static inline void pacer_advance(struct pacer *pacer, uint64_t now_us, uint64_t wall_offset_us) {
    pacer->now_us = now_us;
    if (now_us >= pacer->period_end_us) pacer_begin_period(pacer, now_us + wall_offset_us);
}
static inline void pacer_on_request(struct pacer *pacer) {
    pacer->request_count++;
    pacer->requests_until_us = pacer->clients_until_us = pacer->now_us + PACER_CLIENT_US;
}
static inline void pacer_on_replicated_commit(struct pacer *pacer) {
    pacer->request_count++;
    pacer->clients_until_us = pacer->now_us + PACER_CLIENT_US;
}
static inline bool pacer_has_clients(const struct pacer *pacer) {
    return pacer->now_us < pacer->clients_until_us && pacer->demand != PACER_LIGHT;
}

/* Returns when work may continue that has just processed `row_count` rows. With 0 rows, that is
 * the present time throughout a slot, so work can use blocks as soon as they arrive (L7). */
uint64_t pacer_yield(struct pacer *pacer, uint32_t row_count);
/* Like pacer_yield, for work that burdens another daemon which is known to have clients. */
uint64_t pacer_yield_to_peer(struct pacer *pacer, uint32_t row_count);
/* Returns when the next task may begin, after one that began at `begin_us` has ended (PACER-4). */
uint64_t pacer_rest(const struct pacer *pacer, uint64_t begin_us);
/* Returns the pause for background work that a SQL daemon drives. Replicated commits cause none,
 * because they may be those of that work. */
uint8_t pacer_remote_pause_ms(const struct pacer *pacer);

#endif
