/* io/pinned_keys.h: certificates with which a program that knows only authorities, such as etcd or
 * a MySQL client, accepts exactly the hosts that have certain keys.
 *
 * The cluster's CA cannot do that, because every host has its key, and keeps it after a removal. So
 * each host acts as its own authority here. The parameter `certificates` is the host's folder of
 * io/certificate.h. The functions return the statuses that are described there.
 */
#ifndef IO_PINNED_KEYS_H
#define IO_PINNED_KEYS_H

#include "io/certificate.h"

#define PINNED_KEY_BYTES 91 /* A P-256 key in DER form (SubjectPublicKeyInfo). */

#define PINNED_AUTHORITIES_FILE "pinned-ca.pem"
#define PINNED_CERTIFICATE_FILE "pinned-cert.pem"

/* Gets the public half of the host's key. */
MUST_USE enum status pinned_keys_get_own(const char *certificates,
                                         uint8_t key_out[PINNED_KEY_BYTES]);
/* Writes a file of authorities that accepts the certificates which the holders of `keys` have
 * signed. These include a host's certificate for MySQL clients. An invalid key is left out. */
MUST_USE enum status pinned_keys_write_anchors(const char *certificates, const struct slice *keys,
                                               uint32_t key_count, const char *path);
/* Writes two files to `directory`. PINNED_CERTIFICATE_FILE is a certificate for the host's key and
 * addresses, which that key has signed. PINNED_AUTHORITIES_FILE accepts such certificates from the
 * holders of `keys`. An invalid key is left out. */
MUST_USE enum status pinned_keys_write(const char *certificates, const struct slice *keys,
                                       uint32_t key_count, const char *directory);

#endif
