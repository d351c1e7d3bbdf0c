/* gathering.c: decides how long a batch of commits waits. The invariants are in gathering.h. */
#include "storage/state/gathering.h"

#include "base/planted.h"

#define SAMPLE_US_MAX  20000 /* A longer age or gap counts as this, so that it is soon forgotten. */
#define SAMPLE_COUNT   32
#define EXPECTED_COUNT 3
#define HOST_LOAD_US   100000
/* The kernel cannot fill the processors completely with threads that keep waking each other. */
#define CROWDED_IDLE_PERCENT 25

static void average_add(uint64_t *average_us_io, uint64_t sample_us) {
    *average_us_io =
        ((SAMPLE_COUNT - 1) * *average_us_io + MIN(sample_us, (uint64_t)SAMPLE_US_MAX)) /
        SAMPLE_COUNT;
}

void gathering_on_commit(struct commit_gathering *gathering, uint64_t txn_number,
                         uint64_t opened_us, uint64_t now_us) {
    /* One client's PREPAREs in many shards must not look like many clients. */
    if (txn_number == gathering->txn_number) return;
    average_add(&gathering->age_us, now_us - opened_us);
    average_add(&gathering->gap_us, now_us - gathering->commit_us);
    gathering->commit_us = now_us;
    gathering->txn_number = txn_number;
}

/* Returns the time to leave between two batches on a crowded host (GATHERING-1). */
static uint64_t gathering_pause_us(const struct commit_gathering *gathering) {
    const uint64_t pause_us = MIN(gathering->age_us / 2, (uint64_t)GATHERING_US_MAX);
    return pause_us >= EXPECTED_COUNT * gathering->gap_us ? pause_us : 0;
}

bool gathering_wants_host_load(const struct commit_gathering *gathering, uint64_t now_us) {
    return gathering->patient_count > 0 && now_us >= gathering->host_due_us &&
           gathering_pause_us(gathering) > 0;
}

void gathering_set_host_load(struct commit_gathering *gathering, uint64_t now_us,
                             uint32_t idle_percent) {
    gathering->host_due_us = now_us + HOST_LOAD_US;
    gathering->crowded_until_us =
        idle_percent <= CROWDED_IDLE_PERCENT ? now_us + 2 * HOST_LOAD_US : 0;
}

uint64_t gathering_deadline(const struct commit_gathering *gathering) {
    if (gathering->patient_count == 0) return UINT64_MAX;
    if (PLANTED(GATHER_FOR_EVER) && gathering->has_held) return UINT64_MAX;
    if (gathering->reason_count > gathering->patient_count) return 0; /* GATHERING-3 */
    if (gathering->is_forced) return gathering->sent_us + GATHERING_US_MAX;
    if (gathering->sent_us >= gathering->crowded_until_us) return 0; /* GATHERING-2 */
    return gathering->sent_us + gathering_pause_us(gathering);
}

bool gathering_decide(struct commit_gathering *gathering, uint64_t now_us) {
    const bool has_held = gathering->has_held;
    gathering->has_held = gathering_holds(gathering, now_us);
    gathering->gathered_count += gathering->has_held && !has_held;
    if (!gathering->has_held && gathering->patient_count > 0) gathering->sent_us = now_us;
    return has_held && !gathering->has_held;
}

static bool awaits_partner(const struct commit_gathering *gathering, uint64_t now_us) {
    return now_us < gathering->pairing.until_us &&
           gathering->reason_count == gathering->patient_count; /* PAIRING-2 */
}

void gathering_end_turn(struct commit_gathering *gathering, uint64_t now_us) {
    if (!awaits_partner(gathering, now_us)) pairing_end(&gathering->pairing);
    if (!gathering->has_held) gathering->reason_count = gathering->patient_count = 0;
}

bool gathering_holds_disk(const struct commit_gathering *gathering, uint64_t now_us) {
    return gathering_holds(gathering, now_us) || awaits_partner(gathering, now_us);
}
