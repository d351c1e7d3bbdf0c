/* server/front/client_tls.h: the certificate that a SQL daemon shows to clients, and its reloading.
 *
 * The SQL daemons of a host share one port and one folder of certificates, so a client cannot
 * choose which of them runs ALTER INSTANCE RELOAD TLS. That daemon therefore writes a random number
 * to the file `reloaded` in the folder. Each daemon reads the file before a handshake, and reloads
 * too if the number has changed.
 */
#ifndef SERVER_FRONT_CLIENT_TLS_H
#define SERVER_FRONT_CLIENT_TLS_H

#include "base/check.h"

struct tls;
struct tls_context;
struct waiter;

struct client_tls {
    const char *directory, *host_directory; /* The arguments of tls_context_open. */
    struct tls_context *context;            /* NULL while TLS is disabled. */
    uint64_t stamp;                         /* The number in the file at the last load, or 0. */
};

/* Loads the certificate. If that fails, it logs the cause and leaves TLS disabled. */
void client_tls_open(struct client_tls *tls, const char *directory, const char *host_directory);
void client_tls_close(struct client_tls *tls);
/* Returns whether clients can use TLS. Once true, that stays true. */
bool client_tls_is_enabled(struct client_tls *tls);
/* Starts a session with the current certificate. TLS must be enabled. */
struct tls *client_tls_accept(struct client_tls *tls);
/* Loads the files again, and makes the other daemons of this host do so. Open sessions continue.
 * Returns NULL, or the cause of a failure. If the files cannot be used, the old certificate
 * stays. The fiber waits while the helper thread does the work. */
const char *client_tls_reload(struct client_tls *tls, struct waiter *waiter);

#endif
