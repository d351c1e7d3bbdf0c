/* io/certificate.h: the cluster's certificate authority (CA), and a host's key and certificate.
 *
 * A host keeps these PEM files in the folder CERTIFICATE_FOLDER of its data directory. The
 * parameter `directory` is always the path of that folder.
 *
 *     ca.pem, ca-key.pem   the CA, which is the same on all hosts
 *     host-key.pem         the host's P-256 key, which never changes and never leaves the host
 *     host-cert.pem        its certificate, for use as a TLS server and as a TLS client
 *
 * Every host has the CA's key, so it signs and renews its own certificate without asking another.
 * A certificate alone therefore admits no host. Daemons also require that the cluster configuration
 * lists the fingerprint of its key (server/driver/peer_keys.h).
 *
 * The functions that write can be repeated, and several processes may call them at once. They
 * return NOT_FOUND if a file that they need is missing, CORRUPT if it has the wrong contents, BUSY
 * if another process holds the folder's lock for too long, or a status of file_write.
 */
#ifndef IO_CERTIFICATE_H
#define IO_CERTIFICATE_H

#include "base/bytes.h"
#include "base/status.h"

#define CERTIFICATE_FOLDER             "certificates"
#define CERTIFICATE_AUTHORITY_FILE     "ca.pem"
#define CERTIFICATE_AUTHORITY_KEY_FILE "ca-key.pem"
#define CERTIFICATE_HOST_FILE          "host-cert.pem"
#define CERTIFICATE_HOST_KEY_FILE      "host-key.pem"
#define CERTIFICATE_LOCK_FILE          "lock"

#define CERTIFICATE_FINGERPRINT_BYTES   32
#define CERTIFICATE_AUTHORITY_BYTES_MAX 4096
#define CERTIFICATE_ADDRESSES_MAX       8

/* The SHA-256 digest of a public key in DER form (SubjectPublicKeyInfo), as in RFC 7469. It stays
 * the same when a certificate is renewed. */
struct fingerprint {
    uint8_t bytes[CERTIFICATE_FINGERPRINT_BYTES];
};

static inline bool fingerprint_equal(const struct fingerprint *a, const struct fingerprint *b) {
    return memcmp(a->bytes, b->bytes, sizeof a->bytes) == 0;
}

/* Returns the cause and the remedy of a failure, as the end of a message. */
const char *certificate_status_text(enum status status);

/* Creates the folder and a CA in it, unless it has one. If `client_directory` holds a CA that a SQL
 * daemon has generated for its clients, that CA is adopted, so the clients can keep their copy of
 * ca.pem. `client_directory` may be NULL. */
MUST_USE enum status certificate_authority_make(const char *directory,
                                                const char *client_directory);
/* Returns the CA's certificate and private key as one text of at most
 * CERTIFICATE_AUTHORITY_BYTES_MAX bytes, for a host that joins. The caller frees it. */
MUST_USE enum status certificate_authority_export(const char *directory, struct slice *text_out);
/* Stores the CA from such a text, in place of any other. Returns INVALID if the text is not a CA's
 * certificate with its key. */
MUST_USE enum status certificate_authority_import(const char *directory, struct slice text);
/* Returns such a text for a new CA, and writes no file. The caller frees it. */
MUST_USE enum status certificate_authority_generate(struct slice *text_out);
/* Works like certificate_authority_import, and signs the host's certificate with the new CA (N9).
 * If it is interrupted, certificate_renew completes the change. */
MUST_USE enum status certificate_authority_replace(const char *directory, struct slice text);

/* Creates the folder and the host's key, unless it has one. Returns the key's fingerprint. */
MUST_USE enum status certificate_host_key_make(const char *directory,
                                               struct fingerprint *fingerprint_out);

struct certificate_request {
    const char *host; /* The host's name, which becomes the common name. */
    /* IP addresses or DNS names, without ports. The certificate always names localhost, 127.0.0.1
     * and ::1 too. The first NULL ends the list. */
    const char *addresses[CERTIFICATE_ADDRESSES_MAX];
    int64_t lifetime_s; /* 0 means one year. Tests may give a negative time. */
};
/* Signs the host's key with the CA, and replaces the host's certificate. The certificate names the
 * cluster by the start of the CA's fingerprint. Returns INVALID if a name is empty, or an address
 * is neither an IP address nor a DNS name. */
MUST_USE enum status certificate_host_sign(const char *directory,
                                           const struct certificate_request *request);

struct certificate_facts {
    struct fingerprint key;
    /* Both times are seconds since 1970. A certificate is due for renewal when two thirds of its
     * lifetime have passed. */
    int64_t renew_at_s, expires_at_s;
};
/* Reads the certificate `name`, such as CERTIFICATE_HOST_FILE or CERTIFICATE_AUTHORITY_FILE. */
MUST_USE enum status certificate_inspect(const char *directory, const char *name,
                                         struct certificate_facts *facts_out);
/* Replaces the host's certificate, and the CA's, if it is due for renewal or not valid yet. The new
 * one has the same key and names. *is_renewed_out tells whether this call has replaced one. */
MUST_USE enum status certificate_renew(const char *directory, bool *is_renewed_out);

/* Provides server-cert.pem and server-key.pem for MySQL clients in `client_directory`, and ca.pem
 * with which they can verify the server. A certificate that the operator has put there is left
 * alone. A generated one is replaced when it is due for renewal, or has other names or another CA
 * than the host's certificate. If `directory` is NULL, only a missing certificate is generated. It
 * then names the loopback addresses, and has a CA of its own. */
MUST_USE enum status certificate_provide_for_clients(const char *client_directory,
                                                     const char *directory);

#endif
