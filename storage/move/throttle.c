/* throttle.c: slows the copying of buckets to another shard while either one serves clients.
 *
 * Each primary rates the pressure on it by its node's load and by the time in which its log is
 * confirmed. It compares that time with the fastest that it has seen, as LEDBAT does with the delay
 * of packets (RFC 6817), so a disk that is always slow does not count as pressure. The source
 * pauses after each chunk of rows, and adjusts the pause at intervals:
 *
 *     no clients     ->  no pause
 *     clients        ->  the pause halves, down to ROW_PAUSE_US_MIN for each row
 *     high pressure  ->  the pause doubles, up to ROW_PAUSE_US_MAX for each row
 *
 * The changes that follow the copy are never delayed, because that would only lengthen their queue.
 */
#include "storage/move/private.h"

#define CLIENT_RECENT_US  50000
#define BUSY_PERCENT_HIGH 80
#define LATENCY_SLACK_US  2000
#define ADJUST_US         100000
#define ROW_PAUSE_US_MIN  1u
#define ROW_PAUSE_US_MAX  16u

void throttle_begin_sample(struct shard *shard) {
    struct move_throttle *throttle = &shard->move->throttle;
    if (throttle->sample_position != 0 || shard->log.appended == shard->log.confirmed) return;
    throttle->sample_position = shard->log.appended;
    throttle->sample_us = shard->store->now_us;
}

void move_on_confirmed(struct shard *shard) {
    struct move_throttle *throttle = &shard->move->throttle;
    if (throttle->sample_position == 0 || shard->log.confirmed < throttle->sample_position) return;
    throttle->sample_position = 0;
    throttle->latency_us = shard->store->now_us - throttle->sample_us + 1;
    if (throttle->latency_us_min == 0 || throttle->latency_us < throttle->latency_us_min)
        throttle->latency_us_min = throttle->latency_us;
}

enum move_pressure throttle_pressure(const struct shard *shard) {
    const struct store_common *store = shard->store;
    const struct move_throttle *throttle = &shard->move->throttle;
    if (store->now_us >= store->client_rows_us + CLIENT_RECENT_US) return MOVE_PRESSURE_NONE;
    bool is_late = throttle->latency_us > 2 * throttle->latency_us_min + LATENCY_SLACK_US &&
                   store->now_us < throttle->sample_us + throttle->latency_us + ADJUST_US;
    bool is_high = is_late || store->busy_percent >= BUSY_PERCENT_HIGH;
    return is_high ? MOVE_PRESSURE_HIGH : MOVE_PRESSURE_SERVING;
}

uint64_t throttle_pause_us(struct move_throttle *throttle, enum move_pressure pressure,
                           uint32_t row_count, uint64_t now_us) {
    if (now_us >= throttle->adjust_us) {
        uint32_t pause_us = throttle->row_pause_us;
        pause_us = pressure == MOVE_PRESSURE_HIGH ? pause_us * 2 : pause_us / 2;
        throttle->row_pause_us = MIN(MAX(pause_us, ROW_PAUSE_US_MIN), ROW_PAUSE_US_MAX);
        throttle->adjust_us = now_us + ADJUST_US;
    }
    return pressure == MOVE_PRESSURE_NONE ? 0 : (uint64_t)throttle->row_pause_us * row_count;
}
