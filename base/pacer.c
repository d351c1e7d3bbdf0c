/* pacer.c: the slots of background work. The invariants are in pacer.h. */
#include "base/pacer.h"

#include "base/check.h"

#define SLOT_FIFTHS 2u
/* A chunk counts as lasting at least this long for each row. Client requests thus come between the
 * chunks of a slot even in the simulator, whose steps take no time. */
#define ROW_US_MIN 1u

#define LIGHT_REQUEST_US 8000u /* Light clients send fewer requests than one in this time. */
#define PROBE_PERIODS    8u

void pacer_begin_period(struct pacer *pacer, uint64_t wall_us) {
    const uint64_t period_us = pacer->period_us;
    /* A period without requests says nothing about the clients that come next. */
    const bool is_light =
        pacer->request_count > 0 && (uint64_t)pacer->request_count * LIGHT_REQUEST_US < period_us;
    const bool probes = wall_us / period_us % PROBE_PERIODS == 0; /* PACER-5 */
    pacer->demand = is_light && !probes ? PACER_LIGHT : PACER_HEAVY;
    pacer->request_count = 0;
    pacer->period_end_us = pacer->now_us + period_us - wall_us % period_us;
}

/* Returns the first time from `at_us` on that lies in a slot. */
static uint64_t slot_from(const struct pacer *pacer, uint64_t at_us) {
    const uint64_t period_us = pacer->period_us;
    uint64_t phase_us = at_us + period_us - pacer->period_end_us;
    if (phase_us >= period_us) phase_us %= period_us;
    return phase_us * 5 < period_us * SLOT_FIFTHS ? at_us : at_us + period_us - phase_us;
}

uint64_t pacer_yield_to_peer(struct pacer *pacer, uint32_t row_count) {
    const uint64_t end_us = pacer->now_us + (uint64_t)row_count * ROW_US_MIN;
    const uint64_t resume_us = slot_from(pacer, end_us);
    if (resume_us > MAX(end_us, pacer->paused_until_us)) {
        pacer->paused_us += resume_us - MAX(end_us, pacer->paused_until_us);
        pacer->paused_until_us = resume_us;
    }
    return resume_us;
}

uint64_t pacer_yield(struct pacer *pacer, uint32_t row_count) {
    return pacer_has_clients(pacer) ? pacer_yield_to_peer(pacer, row_count) : pacer->now_us;
}

uint64_t pacer_rest(const struct pacer *pacer, uint64_t begin_us) {
    if (!pacer_has_clients(pacer)) return pacer->now_us;
    const uint64_t rest_us = (pacer->now_us - begin_us) * (5 - SLOT_FIFTHS) / SLOT_FIFTHS;
    return slot_from(pacer, pacer->now_us + MIN(rest_us, (uint64_t)PACER_REST_US_MAX));
}

uint8_t pacer_remote_pause_ms(const struct pacer *pacer) {
    if (pacer->now_us >= pacer->requests_until_us || pacer->demand == PACER_LIGHT) return 0;
    const uint64_t pause_us = slot_from(pacer, pacer->now_us) - pacer->now_us;
    return (uint8_t)MIN((pause_us + 999) / 1000, (uint64_t)UINT8_MAX);
}
