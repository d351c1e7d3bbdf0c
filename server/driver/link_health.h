/* server/driver/link_health.h: heartbeats and failure detection for one TCP connection (N5).
 *
 * The main evidence is TCP's acknowledgements and not the peer's replies. A kernel acknowledges
 * even while its process is stalled, so an overloaded peer keeps its connections, whereas a host
 * without power or a broken path loses them within a second. A heartbeat only gives the peer's
 * kernel something to acknowledge.
 *
 *   (LINK-HEALTH-1) A small heartbeat is sent after each tick in which nothing was sent, so a busy
 *       connection carries none.
 *   (LINK-HEALTH-2) Twice a second, a heartbeat fills a whole packet. It exposes a path that drops
 *       only large packets, which is known as a path MTU black hole (RFC 2923). All links of a
 *       host do that at the same time, so that clients do not wait for one failure after another.
 *   (LINK-HEALTH-3) Time is counted in ticks that this process has executed. A stall of this
 *       process or of its machine counts as one tick, however long it lasts.
 *   (LINK-HEALTH-4) A peer that acknowledges but sends nothing gets LINK_MUTE_TICKS. This bounds
 *       the wait for a stopped process, or for one behind a proxy that acknowledges in its place.
 *   (LINK-HEALTH-5) A link rests when it has carried no message of a state machine for
 *       LINK_REST_TICKS, and its bytes are acknowledged. Resting links take turns, so that about
 *       LINK_RESTING_PER_TICK of them are examined in a tick however many there are (N6).
 *   (LINK-HEALTH-6) A link that opens on demand has no heartbeats, because no report depends on it.
 *       It fails when a message stays unacknowledged.
 */
#ifndef SERVER_DRIVER_LINK_HEALTH_H
#define SERVER_DRIVER_LINK_HEALTH_H

#include "base/limits.h"
#include "io/socket.h"

#define LINK_TICK_US 100000
/* This leaves time for two retransmissions, which Linux sends after 200 and 600 ms. */
#define LINK_UNACKNOWLEDGED_TICKS 9
#define LINK_MUTE_TICKS           100
#define LINK_REST_TICKS           20
#define LINK_RESTING_PER_TICK     32
static_assert(
    (NODES_MAX + SQL_NODES_MAX) / LINK_RESTING_PER_TICK < LINK_MUTE_TICKS / 2,
    "a resting link has heartbeats often enough for a peer that examines it in each tick");

/* A new connection starts with all fields 0. */
struct link_health {
    /* The owner sets these when it sends or receives bytes, and each tick clears them. */
    bool has_sent, has_received;
    bool is_on_demand;               /* The owner sets it. */
    uint32_t timeout_scale;          /* The owner sets it. */
    uint32_t unused_ticks;           /* The owner clears it for each message of a state machine. */
    struct socket_delivery delivery; /* The kernel's last report. */
    uint32_t unacknowledged_ticks, mute_ticks, idle_ticks;
    uint64_t large_heartbeat_us; /* When the next one is due. */
};

enum link_verdict {
    LINK_FINE,
    LINK_WANTS_HEARTBEAT,
    LINK_WANTS_LARGE_HEARTBEAT,
    LINK_UNACKNOWLEDGED, /* The connection must be closed, because sent bytes do not arrive. */
    LINK_MUTE,           /* The connection must be closed, because the peer sends nothing. */
};
/* Counts a tick, and returns whether the link rests and link_health_tick may be left out. */
bool link_health_rests(struct link_health *health);
/* Examines the socket `fd`. Call it every LINK_TICK_US, and do not make up for missed calls. */
enum link_verdict link_health_tick(struct link_health *health, int fd, uint64_t now_us);

#endif
