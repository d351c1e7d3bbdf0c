/* server/driver/link_log.h: the log lines about connections between daemons that fail.
 *
 * A daemon reconnects several times a second, and a stranger may connect far more often. So each
 * subject gets at most one line a minute for each cause.
 */
#ifndef SERVER_DRIVER_LINK_LOG_H
#define SERVER_DRIVER_LINK_LOG_H

#include "base/check.h"

enum link_failure {
    LINK_FAILURE_NONE,           /* The connection has ended for a reason that needs no line. */
    LINK_FAILURE_UNACKNOWLEDGED, /* The next two end an open connection (link_health.h). */
    LINK_FAILURE_MUTE,
    LINK_FAILURE_NO_ADDRESS,    /* The host's name has never resolved. */
    LINK_FAILURE_NO_CONNECTION, /* The address is invalid or unreachable, or nothing listens. */
    LINK_FAILURE_NO_ANSWER,     /* The attempt to connect, or the handshake, has timed out. */
    LINK_FAILURE_RELEASE,       /* The other end does not speak this release's protocol. */
    LINK_FAILURE_SECRET,
    LINK_FAILURE_OTHER_NODE, /* The connecting end has expected another node at this address. */
    LINK_FAILURE_LARGE_PACKETS,
    LINK_FAILURE_FOREIGN, /* The next five are verdicts on a certificate (peer_keys.h). */
    LINK_FAILURE_EXPIRED,
    LINK_FAILURE_UNKNOWN_KEY,
    LINK_FAILURE_REMOVED,
    LINK_FAILURE_OTHER_HOST,
    LINK_FAILURE_REJECTED, /* The other end has closed the connection after the TLS handshake. */
    LINK_FAILURE_TAMPERED, /* A TLS record has failed its integrity check. */
    LINK_FAILURE_SENDER,   /* A message names another sender than the node at the other end. */
    LINK_FAILURE_COUNT
};

/* The state of the log for one node, or for all refused connections. It starts with all fields 0.
 */
struct link_log {
    uint64_t quiet_until_us[LINK_FAILURE_COUNT];
    /* The cause of the last failed attempt to connect, and how many in a row had that cause. */
    enum link_failure failure;
    uint32_t failure_count;
    uint64_t failing_since_us;
    bool is_reported; /* A line has said that the node is unreachable. */
};

/* Logs that this daemon has closed its open connection to the node `name`. */
void link_log_closed(struct link_log *log, const char *name, enum link_failure failure);
/* Counts a failed attempt to connect. Only repeated failures are logged, because a daemon that is
 * starting or exiting causes a few. */
void link_log_attempt(struct link_log *log, const char *name, enum link_failure failure);
void link_log_opened(struct link_log *log, const char *name);
/* Logs that this daemon has refused a connection from `host`. */
void link_log_refused(struct link_log *log, const char *host, enum link_failure failure);

#endif
