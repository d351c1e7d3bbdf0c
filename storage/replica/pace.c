/* pace.c: write throttling while a learner cannot catch up, or while compactions fall behind.
 *
 * If clients write faster than a learner receives, the learner never gets in sync. The primary then
 * delays the confirmation of commits. It releases all waiting commits together, and then waits for
 * a time that is proportional to the bytes that were logged, so light writers notice little. The
 * delay per MiB is adjusted at each measurement:
 *
 *     a learner gains too slowly  ->  the delay grows by half, within limits
 *     all learners gain quickly   ->  the delay shrinks by an eighth
 *     there is no learner         ->  no delay
 *
 *   (REPLICA-PACE-1) A learner gains too slowly if closing its largest lag at the current rate
 *       would take more than PACE_LOOKS measurements. A copy is too slow if the log retained for it
 *       has reached half of the limit.
 *   (REPLICA-PACE-2) Throttling delays a commit by at most PACE_US_MAX.
 *   (REPLICA-PACE-3) The delay per MiB, in microseconds, is at least the cube of the largest
 *       backlog among the replicas that commits wait for (L9). A backlog of 20% thus allows 125 MiB
 *       a second, and one of 100% allows 1 MiB. Writers settle at the rate that the disk sustains.
 *
 * Leader checks (T10) are never throttled.
 */
#include "storage/log/redo.h"
#include "storage/replica/private.h"

#define PACE_LOOK_US 250000
/* A learner should be able to catch up within this many measurements, which take half a minute. */
#define PACE_LOOKS        120
#define PACE_US_A_MIB_MIN 10000
#define PACE_US_A_MIB_MAX 1000000
#define PACE_US_MAX       100000
#define PACE_RECORD_BYTES 1024 /* the fixed cost that is charged for each record */

enum pace_gain { GAIN_FAST, GAIN_ENOUGH, GAIN_TOO_LITTLE };

static enum pace_gain learner_gain(const struct shard *shard, struct replica_peer *peer) {
    uint64_t before = peer->distance, has = MIN(replica_has(peer), shard->log.appended);
    peer->distance = shard->log.appended - has;
    peer->distance_max = MAX(peer->distance_max, peer->distance);
    uint64_t wanted = peer->distance_max / PACE_LOOKS + 1;
    if (before == 0 || peer->distance <= REPLICA_LAG_MAX) return GAIN_ENOUGH;
    if (peer->distance + wanted > before) return GAIN_TOO_LITTLE;
    return peer->distance + 4 * wanted > before ? GAIN_ENOUGH : GAIN_FAST;
}

static enum pace_gain copy_gain(const struct shard *shard, const struct replica_peer *peer) {
    uint64_t held_bytes = redo_held_bytes_max(shard->store->redo);
    bool is_late = peer->gap.is_open && gap_distance(shard, peer) > held_bytes / 2;
    return is_late ? GAIN_TOO_LITTLE : GAIN_ENOUGH;
}

static void pace_set(struct replica_pace *pace, enum pace_gain worst) {
    uint64_t us_a_mib = pace->us_a_mib;
    if (worst == GAIN_TOO_LITTLE)
        us_a_mib = MIN(MAX(us_a_mib * 3 / 2, PACE_US_A_MIB_MIN), PACE_US_A_MIB_MAX);
    else if (worst == GAIN_FAST)
        us_a_mib -= us_a_mib / 8;
    pace->us_a_mib = us_a_mib;
}

void pace_look(struct shard *shard) {
    struct replica_pace *pace = &shard->replication->pace;
    uint32_t look_us = shard->store->options.pace_look_us;
    if (shard->store->now_us < pace->look_us) return;
    pace->look_us = shard->store->now_us + (look_us == 0 ? PACE_LOOK_US : look_us);
    enum pace_gain worst = GAIN_FAST;
    bool is_any = false;
    for (uint32_t i = 0; i < shard->replication->peer_count; i++) {
        struct replica_peer *peer = &shard->replication->peers[i];
        bool is_copying = peer->machine.state == REPLICA_COPYING;
        if (peer->is_closed || (!is_copying && peer->machine.state != REPLICA_CATCHING)) continue;
        enum pace_gain gain = is_copying ? copy_gain(shard, peer) : learner_gain(shard, peer);
        worst = MAX(worst, gain);
        is_any = true;
    }
    if (is_any)
        pace_set(pace, worst);
    else
        pace->us_a_mib = 0;
}

void pace_on_append(struct shard *shard, size_t record_bytes) {
    shard->replication->pace.bytes += record_bytes + PACE_RECORD_BYTES;
}

bool pace_admits(struct shard *shard) {
    struct replica_pace *pace = &shard->replication->pace;
    uint64_t now_us = shard->store->now_us;
    if (now_us < pace->open_us) {
        if (!pace->is_holding) shard->replication->hold_count++;
        pace->is_holding = true;
        return false;
    }
    pace->is_holding = false;
    const uint64_t backlog = replica_backlog_percent(shard);
    const uint64_t us_a_mib = MAX(pace->us_a_mib, backlog * backlog * backlog); /* REPLICA-PACE-3 */
    pace->open_us = now_us + MIN(pace->bytes * us_a_mib / MIB, PACE_US_MAX);
    pace->bytes = 0;
    return true;
}

uint64_t pace_deadline(const struct shard *shard) {
    const struct replica_pace *pace = &shard->replication->pace;
    return pace->is_holding ? pace->open_us : UINT64_MAX;
}

void pace_release(struct shard *shard) {
    CHECK(shard->store->now_us >= shard->replication->pace.open_us);
    shard->replication->pace.is_holding = false;
    store_want_turn_end(shard->store); /* replica_turn_end then confirms the waiting commits */
}
