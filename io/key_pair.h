/* io/key_pair.h: a private key and its X.509 certificate, as OpenSSL's objects. Only io/ uses it.
 *
 * All generated keys are P-256, which takes only a millisecond and so does not delay a start.
 */
#ifndef IO_KEY_PAIR_H
#define IO_KEY_PAIR_H

#include <openssl/x509v3.h>

#include "io/certificate.h"

#define KEY_PAIR_DAY_S (24 * INT64_C(3600))

/* Either field may be NULL. */
struct key_pair {
    EVP_PKEY *key;
    X509 *certificate;
};

void key_pair_free(struct key_pair *pair);

enum key_pair_part { KEY_PAIR_CERTIFICATE, KEY_PAIR_KEY };

/* Replaces one part of the pair with the first of its kind in a PEM text. Returns CORRUPT if there
 * is none. */
MUST_USE enum status key_pair_parse(struct key_pair *pair, enum key_pair_part part,
                                    struct slice text);
/* Works like key_pair_parse on a file, and can also return the statuses of file_read_owned. */
MUST_USE enum status key_pair_read(struct key_pair *pair, enum key_pair_part part,
                                   const char *directory, const char *name);
/* Reads both parts. Returns CORRUPT if they do not belong together. */
MUST_USE enum status key_pair_load(struct key_pair *pair, const char *directory,
                                   const char *certificate_name, const char *key_name);
/* Appends one part to `text` in PEM format. */
void key_pair_print(const struct key_pair *pair, enum key_pair_part part, BIO *text);
/* Replaces a file atomically. Returns the statuses of file_write. */
MUST_USE enum status key_pair_write(const struct key_pair *pair, enum key_pair_part part,
                                    const char *directory, const char *name);

/* Gives the pair a new key unless it has one. */
void key_pair_generate(struct key_pair *pair);

struct key_pair_subject {
    const char *name;
    const char *organization; /* It may be NULL, like the next two. */
    GENERAL_NAMES *addresses;
    const char *purposes; /* The extended key usage, such as "serverAuth". */
    int64_t lifetime_s;
    bool is_authority; /* The certificate is an intermediate authority's. */
};
/* Gives the pair a new certificate that `issuer` signs, and a key unless it has one. If `issuer` is
 * NULL, the result is a self-signed certificate authority. If `issuer` has only a key, the
 * authority still names itself as its issuer. The certificate is valid since yesterday, because the
 * clocks of hosts differ. Returns INVALID if a name is not allowed. */
MUST_USE enum status key_pair_certify(struct key_pair *pair, const struct key_pair_subject *subject,
                                      const struct key_pair *issuer);
/* Works like key_pair_certify for an authority whose name is derived from its key. So all hosts
 * arrive at the same name, and the pair needs only the public half of the key. */
MUST_USE enum status key_pair_certify_key(struct key_pair *pair, int64_t lifetime_s,
                                          const struct key_pair *issuer);
/* Gives a certificate a new serial number and lifetime, and signs it again. */
MUST_USE enum status key_pair_extend(X509 *certificate, int64_t lifetime_s,
                                     const struct key_pair *issuer);

struct fingerprint key_pair_fingerprint(const EVP_PKEY *key);

#endif
