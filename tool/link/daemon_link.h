/* tool/link/daemon_link.h: a blocking connection from the command-line tool to a daemon.
 *
 * It has the same handshake as a link between daemons, and uses TLS if the address is TCP. The
 * functions print nothing, and several threads may use a link each.
 */
#ifndef TOOL_LINK_DAEMON_LINK_H
#define TOOL_LINK_DAEMON_LINK_H

#include "io/tls.h"
#include "wire/message.h"

struct status_target {
    const char *address; /* The address at which the daemon accepts other daemons. */
    uint16_t node;
    struct slice secret; /* Empty if the secret's file is missing. */
    /* The folder with this host's certificates (io/certificate.h), or NULL if it has none. */
    const char *certificates;
    uint64_t timeout_scale; /* The factor for the timeout of a request (N7). 0 means 1. */
};

struct daemon_link;

/* Connects and authenticates. This and all later calls on the link fail with TIMEOUT once
 * `timeout_us` has passed. They can also fail with UNAVAILABLE or CORRUPT. It returns NOT_FOUND if
 * the secret is empty, DENIED if either end refuses the other's secret or certificate, and INVALID
 * if the daemon runs another release. A daemon that is exiting can also cause DENIED or INVALID. */
MUST_USE enum status daemon_link_open(const struct status_target *target, uint64_t timeout_us,
                                      struct daemon_link **link_out);
/* Connects to a controller without a secret or a certificate. The link may then send one ADMIN_JOIN
 * command. Returns DENIED unless the CA with the fingerprint `authority` has signed the
 * controller's certificate, or `authority` is NULL. */
MUST_USE enum status daemon_link_open_as_guest(const char *address,
                                               const struct fingerprint *authority,
                                               uint64_t timeout_us, struct daemon_link **link_out);
/* Takes over an accepted TCP connection as the other end of such a link. */
MUST_USE enum status daemon_link_accept_guest(int fd, struct tls_context *context,
                                              uint64_t timeout_us, struct daemon_link **link_out);
/* Gets the channel binding of a link over TCP. */
void daemon_link_binding(const struct daemon_link *link, uint8_t binding_out[TLS_BINDING_BYTES]);
void daemon_link_close(struct daemon_link *link);

/* Sends a message, after filling in the sender and the wire version. */
MUST_USE enum status daemon_link_send(struct daemon_link *link, const struct message *message);
/* Receives a message of at most `size_max` bytes. It is valid until the next call on the link. */
MUST_USE enum status daemon_link_receive(struct daemon_link *link, size_t size_max,
                                         struct message *message_out);

#endif
