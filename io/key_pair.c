/* key_pair.c: generates, signs, reads and writes keys and X.509 certificates (RFC 5280).
 *
 * A function that fails clears the thread's queue of OpenSSL errors, because a TLS connection would
 * otherwise take them for its own.
 */
#include "io/key_pair.h"

#include <limits.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <stdlib.h>

#include "io/entropy.h"
#include "io/file.h"

enum { FILE_BYTES_MAX = 1 << 20 };

void key_pair_free(struct key_pair *pair) {
    EVP_PKEY_free(pair->key);
    X509_free(pair->certificate);
    *pair = (struct key_pair){0};
}

static enum status key_pair_fail(enum status status) {
    ERR_clear_error();
    return status;
}

enum status key_pair_parse(struct key_pair *pair, enum key_pair_part part, struct slice text) {
    char no_password[] = ""; /* Without it, OpenSSL would prompt on the terminal. */
    if (text.size == 0 || text.size > FILE_BYTES_MAX) return STATUS_CORRUPT;
    BIO *bio = BIO_new_mem_buf(text.data, (int)text.size);
    if (bio == NULL) die_no_memory("a certificate");
    if (part == KEY_PAIR_KEY) {
        EVP_PKEY_free(pair->key);
        pair->key = PEM_read_bio_PrivateKey(bio, NULL, NULL, no_password);
    } else {
        X509_free(pair->certificate);
        pair->certificate = PEM_read_bio_X509(bio, NULL, NULL, no_password);
    }
    BIO_free(bio);
    bool is_read = part == KEY_PAIR_KEY
                       ? pair->key != NULL
                       : pair->certificate != NULL && X509_get0_pubkey(pair->certificate) != NULL;
    return is_read ? STATUS_OK : key_pair_fail(STATUS_CORRUPT);
}

enum status key_pair_read(struct key_pair *pair, enum key_pair_part part, const char *directory,
                          const char *name) {
    char path[PATH_MAX];
    struct slice text;
    if ((size_t)snprintf(path, sizeof path, "%s/%s", directory, name) >= sizeof path)
        return STATUS_INVALID;
    enum status status = file_read_owned(path, FILE_BYTES_MAX, &text);
    if (status != STATUS_OK) return status;
    status = key_pair_parse(pair, part, text);
    void *bytes = (void *)(uintptr_t)text.data;
    explicit_bzero(bytes, text.size);
    free(bytes);
    return status;
}

enum status key_pair_load(struct key_pair *pair, const char *directory,
                          const char *certificate_name, const char *key_name) {
    enum status status = key_pair_read(pair, KEY_PAIR_CERTIFICATE, directory, certificate_name);
    if (status == STATUS_OK) status = key_pair_read(pair, KEY_PAIR_KEY, directory, key_name);
    if (status != STATUS_OK) return status;
    bool is_pair = X509_check_private_key(pair->certificate, pair->key) == 1;
    return is_pair ? STATUS_OK : key_pair_fail(STATUS_CORRUPT);
}

void key_pair_print(const struct key_pair *pair, enum key_pair_part part, BIO *text) {
    int written = part == KEY_PAIR_KEY
                      ? PEM_write_bio_PrivateKey(text, pair->key, NULL, NULL, 0, NULL, NULL)
                      : PEM_write_bio_X509(text, pair->certificate);
    if (written != 1) die_no_memory("a certificate");
}

enum status key_pair_write(const struct key_pair *pair, enum key_pair_part part,
                           const char *directory, const char *name) {
    char path[PATH_MAX], *text = NULL;
    if ((size_t)snprintf(path, sizeof path, "%s/%s", directory, name) >= sizeof path)
        return STATUS_INVALID;
    BIO *bio = BIO_new(BIO_s_mem());
    if (bio == NULL) die_no_memory("a certificate");
    key_pair_print(pair, part, bio);
    long size = BIO_get_mem_data(bio, &text);
    enum status status = file_write(path, slice_of(text, (size_t)size));
    BIO_free(bio);
    return status;
}

void key_pair_generate(struct key_pair *pair) {
    if (pair->key == NULL) pair->key = EVP_EC_gen("P-256");
    if (pair->key == NULL)
        die("cannot generate a P-256 key. Check OpenSSL's installation and openssl.cnf.");
}

static bool certificate_add(X509 *certificate, X509 *issuer, int kind, const char *value) {
    X509V3_CTX context;
    if (value == NULL) return true;
    X509V3_set_ctx(&context, issuer, certificate, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, kind, value);
    bool is_added = extension != NULL && X509_add_ext(certificate, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    return is_added;
}

static bool certificate_name(X509 *certificate, const char *field, const char *value) {
    if (value == NULL) return true;
    int size = (int)strnlen(value, ub_common_name);
    return X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), field, MBSTRING_ASC,
                                      (const unsigned char *)value, size, -1, 0) == 1;
}

static bool certificate_describe(X509 *made, const struct key_pair_subject *subject, X509 *issuer) {
    bool is_authority = made == issuer || subject->is_authority;
    return X509_set_version(made, X509_VERSION_3) == 1 &&
           certificate_name(made, "O", subject->organization) &&
           certificate_name(made, "CN", subject->name) &&
           X509_set_issuer_name(made, X509_get_subject_name(issuer)) == 1 &&
           certificate_add(made, issuer, NID_basic_constraints,
                           is_authority ? "critical,CA:TRUE" : "critical,CA:FALSE") &&
           certificate_add(made, issuer, NID_key_usage,
                           is_authority ? "critical,digitalSignature,keyCertSign,cRLSign"
                                        : "critical,digitalSignature") &&
           certificate_add(made, issuer, NID_subject_key_identifier, "hash") &&
           certificate_add(made, issuer, NID_authority_key_identifier,
                           made == issuer ? NULL : "keyid") &&
           certificate_add(made, issuer, NID_ext_key_usage, subject->purposes) &&
           (subject->addresses == NULL ||
            X509_add1_ext_i2d(made, NID_subject_alt_name, subject->addresses, 0, 0) == 1);
}

enum status key_pair_certify(struct key_pair *pair, const struct key_pair_subject *subject,
                             const struct key_pair *issuer) {
    key_pair_generate(pair);
    X509_free(pair->certificate);
    pair->certificate = X509_new();
    if (pair->certificate == NULL) die_no_memory("a certificate");
    if (issuer == NULL) issuer = pair;
    X509 *named = issuer->certificate != NULL ? issuer->certificate : pair->certificate;
    if (X509_set_pubkey(pair->certificate, pair->key) != 1 ||
        !certificate_describe(pair->certificate, subject, named))
        return key_pair_fail(STATUS_INVALID);
    return key_pair_extend(pair->certificate, subject->lifetime_s, issuer);
}

enum status key_pair_certify_key(struct key_pair *pair, int64_t lifetime_s,
                                 const struct key_pair *issuer) {
    const struct fingerprint fingerprint = key_pair_fingerprint(pair->key);
    char name[48] = "Tessera key ";
    for (size_t i = 0; i < 16; i++) snprintf(name + strlen(name), 3, "%02x", fingerprint.bytes[i]);
    const struct key_pair_subject subject = {
        .name = name, .lifetime_s = lifetime_s, .is_authority = true};
    return key_pair_certify(pair, &subject, issuer);
}

enum status key_pair_extend(X509 *certificate, int64_t lifetime_s, const struct key_pair *issuer) {
    bool is_signed =
        ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate), entropy_u64() >> 1) == 1 &&
        X509_gmtime_adj(X509_getm_notBefore(certificate), -KEY_PAIR_DAY_S) != NULL &&
        X509_gmtime_adj(X509_getm_notAfter(certificate), lifetime_s) != NULL &&
        X509_sign(certificate, issuer->key, EVP_sha256()) != 0;
    return is_signed ? STATUS_OK : key_pair_fail(STATUS_INVALID);
}

struct fingerprint key_pair_fingerprint(const EVP_PKEY *key) {
    struct fingerprint fingerprint = {0};
    unsigned char *encoded = NULL;
    int size = i2d_PUBKEY(key, &encoded);
    if (size <= 0 ||
        EVP_Digest(encoded, (size_t)size, fingerprint.bytes, NULL, EVP_sha256(), NULL) != 1)
        die_no_memory("a fingerprint");
    OPENSSL_free(encoded);
    return fingerprint;
}
