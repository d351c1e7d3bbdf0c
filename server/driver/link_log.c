/* link_log.c: the texts and the rate limit of the log lines about failed connections. */
#include "server/driver/link_log.h"

#include "io/log.h"
#include "io/loop.h"

#define QUIET_US 60000000
/* Daemons start in any order, so an address may be without a listener for this long. */
#define ABSENCE_US 3000000

enum { ATTEMPTS_MIN = 3 };

static const char *link_failure_text(enum link_failure failure) {
    switch (failure) {
    case LINK_FAILURE_UNACKNOWLEDGED:
        return "its host has acknowledged nothing in time. Check that host and the network.";
    case LINK_FAILURE_MUTE:
        return "it has sent nothing for too long. Check whether its process is stopped.";
    case LINK_FAILURE_NO_ADDRESS: return "its name does not resolve. Check the name, and DNS.";
    case LINK_FAILURE_NO_CONNECTION:
        return "nothing accepts connections there. Check that it runs, and its address.";
    case LINK_FAILURE_NO_ANSWER:
        return "it does not answer. Check its address, its host and the network.";
    case LINK_FAILURE_RELEASE:
        return "it is another release of Tessera, or another program. Check the address, and run "
               "the same release on all hosts.";
    case LINK_FAILURE_SECRET:
        return "it has another secret, or something between the hosts intercepts TLS. Give all "
               "daemons of the cluster the same --secret-file.";
    case LINK_FAILURE_OTHER_NODE:
        return "it expects another daemon at this address. Check its --meta, and each --listen.";
    case LINK_FAILURE_LARGE_PACKETS:
        return "small packets arrive, but large ones do not. Check the MTU of both hosts and of "
               "the network between them.";
    case LINK_FAILURE_FOREIGN:
        return "it has no certificate from this cluster's CA. Check the address, or add its host "
               "with `tessera join`.";
    case LINK_FAILURE_EXPIRED:
        return "its certificate has expired or is not valid yet. Check the clocks of both hosts.";
    case LINK_FAILURE_UNKNOWN_KEY:
        return "its key belongs to no host that this daemon knows. Unless its host is joining just "
               "now, find out who has the CA's key.";
    case LINK_FAILURE_REMOVED:
        return "its host has been removed from the cluster. Run `tessera down` there.";
    case LINK_FAILURE_OTHER_HOST:
        return "its number belongs to another host than its key. Check its --node and its "
               "address.";
    case LINK_FAILURE_REJECTED:
        return "it rejects this host's certificate, or is another release of Tessera. This host "
               "may have been removed. The log of the daemon there has the cause.";
    case LINK_FAILURE_TAMPERED:
        return "encrypted bytes were changed on the way. Check the network between the hosts.";
    case LINK_FAILURE_SENDER:
        return "it has sent a message in the name of another daemon. Check what runs on that host.";
    case LINK_FAILURE_NONE:
    case LINK_FAILURE_COUNT: break;
    }
    UNREACHABLE();
}

static bool link_log_admits(struct link_log *log, enum link_failure failure) {
    uint64_t now_us = clock_monotonic_us();
    if (failure == LINK_FAILURE_NONE || now_us < log->quiet_until_us[failure]) return false;
    log->quiet_until_us[failure] = now_us + QUIET_US;
    return true;
}

void link_log_closed(struct link_log *log, const char *name, enum link_failure failure) {
    if (!link_log_admits(log, failure)) return;
    log->is_reported = true;
    log_warning("closed the connection to %s: %s", name, link_failure_text(failure));
}

void link_log_attempt(struct link_log *log, const char *name, enum link_failure failure) {
    uint64_t now_us = clock_monotonic_us();
    if (log->failure_count == 0 || failure != log->failure) {
        log->failure = failure;
        log->failure_count = 0;
        log->failing_since_us = now_us;
    }
    if (++log->failure_count < ATTEMPTS_MIN) return;
    if (failure == LINK_FAILURE_NO_CONNECTION && now_us < log->failing_since_us + ABSENCE_US)
        return;
    if (!link_log_admits(log, failure)) return;
    log->is_reported = true;
    /* The accepting end does not tell a stranger why it refuses, so only its log has the cause. */
    if (failure == LINK_FAILURE_SECRET)
        log_error("%s rejects this daemon, probably because it has another secret, or because the "
                  "address belongs to another daemon. The log of the daemon there has the cause.",
                  name);
    else
        log_warning("cannot connect to %s: %s", name, link_failure_text(failure));
}

void link_log_opened(struct link_log *log, const char *name) {
    if (log->is_reported) log_info("connected to %s", name);
    log->is_reported = false;
    log->failure_count = 0;
}

void link_log_refused(struct link_log *log, const char *host, enum link_failure failure) {
    if (link_log_admits(log, failure))
        log_warning("refused a connection from %s: %s", host, link_failure_text(failure));
}
