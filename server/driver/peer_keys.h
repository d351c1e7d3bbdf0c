/* server/driver/peer_keys.h: this host's identity on TCP links, and the hosts that it admits (N4).
 *
 * A process without certificates encrypts its links too, with a self-signed certificate. It admits
 * every peer here, and relies on the secret alone (peer_auth.h). The rules apply to a process with
 * certificates (io/certificate.h):
 *
 *   (PEER-KEYS-1) A peer needs a valid certificate from the cluster's CA. Its key must be that of a
 *       host record which is not removed, and the record must have the node number that it claims.
 *       So the secret, the CA's key and an old certificate are of no use to a removed host.
 *   (PEER-KEYS-2) The daemons save the records in the file PEER_KEYS_FILE beside the certificates.
 *       A restarted daemon and the tool thus refuse a removed host before they have a
 *       configuration.
 *   (PEER-KEYS-3) `tessera join` writes that file before a daemon starts. Without it, a process
 *       admits any certificate from the CA, so that it can reach a controller and get the records.
 *   (PEER-KEYS-4) A daemon renews the certificates when they are due, and reloads them every hour.
 *       Open links stay open, because TLS checks a certificate only in the handshake. A thread does
 *       the work on files, so that a slow disk does not stall the event loop.
 *   (PEER-KEYS-5) With the records, the daemons save PEER_KEYS_ANCHORS_FILE. A MySQL client that
 *       trusts this file instead of the CA accepts the present hosts and no removed one.
 *   (PEER-KEYS-6) While the secret is being replaced, the CA may be too. A recorded key then needs
 *       no certificate from this host's CA, because TLS proves that the peer has the key (N9).
 */
#ifndef SERVER_DRIVER_PEER_KEYS_H
#define SERVER_DRIVER_PEER_KEYS_H

#include "server/driver/link_log.h"
#include "wire/configuration.h"

struct loop;
struct tls;
struct tls_context;
struct tls_peer;

#define PEER_KEYS_FILE         "hosts"
#define PEER_KEYS_ANCHORS_FILE "hosts.pem"
/* The node number of a peer that has not named itself yet, or is a tool. */
#define PEER_KEYS_ANY_NODE 0

struct peer_keys;

/* Reads the folder `directory`, which is NULL for a process without certificates. A daemon passes
 * its event loop. The tool passes NULL, and then never writes to the folder. Returns the statuses
 * of io/certificate.h. */
MUST_USE enum status peer_keys_open(const char *directory, struct loop *loop,
                                    struct peer_keys **keys_out);
void peer_keys_close(struct peer_keys *keys);
bool peer_keys_has_certificates(const struct peer_keys *keys);
/* Returns the context for a new link. It is valid until the event loop runs again. */
struct tls_context *peer_keys_context(struct peer_keys *keys);

/* Returns the certificate of the peer of an established link, for peer_keys_judge. */
struct tls_peer peer_keys_identify(const struct peer_keys *keys, const struct tls *tls,
                                   struct slice secret);
/* Returns the reason to refuse a peer as this node, or LINK_FAILURE_NONE. */
enum link_failure peer_keys_judge(const struct peer_keys *keys, const struct tls_peer *peer,
                                  uint16_t node);
/* Adopts the host records of a configuration, unless it has none or is older than the saved ones.
 * Returns true if they have changed, and the open links have to be judged again. */
bool peer_keys_learn(struct peer_keys *keys, const struct cluster_configuration *configuration);

/* Saves the records that a joining host has received, which are encoded one after the other. Any
 * configuration that has their latest host counts as newer. Returns CORRUPT if they are malformed,
 * or a status of file_write. */
MUST_USE enum status peer_keys_save_first(const char *directory, struct slice records);
/* Returns whether the folder has saved exactly these records. */
bool peer_keys_are_saved(const char *directory, struct slice records);

/* Makes a reload of the certificates due. The second function returns true until one succeeds. */
void peer_keys_reload(struct peer_keys *keys);
bool peer_keys_is_reloading(const struct peer_keys *keys);
/* Starts the work on files that is due. Returns when to call it again, or UINT64_MAX for never.
 * Call it also after peer_keys_learn has returned true. */
uint64_t peer_keys_maintain(struct peer_keys *keys, uint64_t now_us);

#endif
