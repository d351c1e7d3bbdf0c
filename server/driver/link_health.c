/* link_health.c: decides when a TCP connection needs a heartbeat, and when it has failed. The
 * invariants are in link_health.h. */
#include "server/driver/link_health.h"

#include "base/timeout.h"

enum { IDLE_TICKS = 2, LARGE_HEARTBEAT_US = 5 * LINK_TICK_US };

static void link_health_read_delivery(struct link_health *health, int fd) {
    if (!health->has_sent && !health->delivery.has_pending) return;
    const struct socket_delivery now = socket_delivery(fd);
    /* A full receive window means that the peer's process is not reading. Its host is fine. */
    bool is_stuck = now.has_pending && !now.is_window_full &&
                    now.acknowledged_bytes == health->delivery.acknowledged_bytes;
    health->unacknowledged_ticks = is_stuck ? health->unacknowledged_ticks + 1 : 0;
    health->delivery = now;
}

bool link_health_rests(struct link_health *health) {
    if (health->unused_ticks < LINK_REST_TICKS) health->unused_ticks++;
    return health->unused_ticks == LINK_REST_TICKS && !health->has_sent &&
           !health->delivery.has_pending;
}

enum link_verdict link_health_tick(struct link_health *health, int fd, uint64_t now_us) {
    link_health_read_delivery(health, fd);
    health->mute_ticks = health->has_received || health->is_on_demand ? 0 : health->mute_ticks + 1;
    health->idle_ticks = health->has_sent ? 1 : health->idle_ticks + 1;
    health->has_sent = health->has_received = false;
    if (health->unacknowledged_ticks >=
        timeout_scaled(health->timeout_scale, LINK_UNACKNOWLEDGED_TICKS))
        return LINK_UNACKNOWLEDGED;
    if (health->mute_ticks >= timeout_scaled(health->timeout_scale, LINK_MUTE_TICKS))
        return LINK_MUTE;
    if (health->is_on_demand) return LINK_FINE; /* LINK-HEALTH-6 */
    if (now_us >= health->large_heartbeat_us && !health->delivery.is_window_full) {
        health->large_heartbeat_us = (now_us / LARGE_HEARTBEAT_US + 1) * LARGE_HEARTBEAT_US;
        return LINK_WANTS_LARGE_HEARTBEAT;
    }
    bool is_idle = health->idle_ticks >= IDLE_TICKS && !health->delivery.has_pending;
    return is_idle ? LINK_WANTS_HEARTBEAT : LINK_FINE;
}
