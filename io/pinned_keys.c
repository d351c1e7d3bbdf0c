/* pinned_keys.c: turns public keys into trust anchors (RFC 5280, section 6.1.1).
 *
 * A verifier uses only the name and the public key of an anchor, and does not check the anchor's
 * own signature. So a host can make the anchor of another host without that host's private key. The
 * name is derived from the key, so that both hosts arrive at the same one.
 */
#include "io/pinned_keys.h"

#include <limits.h>
#include <openssl/err.h>
#include <stdio.h>

#include "io/file.h"
#include "io/key_pair.h"

/* Trust ends when a key leaves the list, so these certificates need not expire. */
#define LIFETIME_S (36500 * KEY_PAIR_DAY_S)

enum status pinned_keys_get_own(const char *certificates, uint8_t key_out[PINNED_KEY_BYTES]) {
    struct key_pair host = {0};
    enum status status =
        key_pair_read(&host, KEY_PAIR_KEY, certificates, CERTIFICATE_HOST_KEY_FILE);
    if (status == STATUS_OK && i2d_PUBKEY(host.key, NULL) != PINNED_KEY_BYTES)
        status = STATUS_CORRUPT;
    if (status == STATUS_OK && i2d_PUBKEY(host.key, &key_out) <= 0) status = STATUS_CORRUPT;
    key_pair_free(&host);
    return status;
}

/* Appends the anchor of a key to `text`, unless the key is invalid. */
static enum status anchor_print(const struct key_pair *signer, struct slice encoded, BIO *text) {
    struct key_pair anchor = {.key = d2i_PUBKEY(NULL, &encoded.data, (long)encoded.size)};
    ERR_clear_error();
    if (anchor.key == NULL) return STATUS_OK;
    enum status status = key_pair_certify_key(&anchor, LIFETIME_S, signer);
    if (status == STATUS_OK) key_pair_print(&anchor, KEY_PAIR_CERTIFICATE, text);
    key_pair_free(&anchor);
    return status;
}

enum status pinned_keys_write_anchors(const char *certificates, const struct slice *keys,
                                      uint32_t key_count, const char *path) {
    char *bytes = NULL;
    struct key_pair signer = {0};
    BIO *text = BIO_new(BIO_s_mem());
    if (text == NULL) die_no_memory("a certificate");
    enum status status =
        key_pair_read(&signer, KEY_PAIR_KEY, certificates, CERTIFICATE_HOST_KEY_FILE);
    for (uint32_t i = 0; i < key_count && status == STATUS_OK; i++)
        status = anchor_print(&signer, keys[i], text);
    long size = BIO_get_mem_data(text, &bytes);
    if (status == STATUS_OK) status = file_write(path, slice_of(bytes, (size_t)size));
    BIO_free(text);
    key_pair_free(&signer);
    return status;
}

/* Writes the host's certificate. It replaces the certificate of `host`. */
static enum status certificate_write(struct key_pair *host, const char *directory) {
    const struct key_pair_subject subject = {
        .name = "Tessera host",
        .addresses = X509_get_ext_d2i(host->certificate, NID_subject_alt_name, NULL, NULL),
        .purposes = "serverAuth,clientAuth",
        .lifetime_s = LIFETIME_S};
    struct key_pair leaf = {.key = host->key};
    enum status status = key_pair_certify_key(host, LIFETIME_S, NULL);
    if (status == STATUS_OK) status = key_pair_certify(&leaf, &subject, host);
    if (status == STATUS_OK)
        status = key_pair_write(&leaf, KEY_PAIR_CERTIFICATE, directory, PINNED_CERTIFICATE_FILE);
    X509_free(leaf.certificate);
    GENERAL_NAMES_free(subject.addresses);
    return status;
}

enum status pinned_keys_write(const char *certificates, const struct slice *keys,
                              uint32_t key_count, const char *directory) {
    char path[PATH_MAX];
    struct key_pair host = {0};
    enum status status =
        key_pair_load(&host, certificates, CERTIFICATE_HOST_FILE, CERTIFICATE_HOST_KEY_FILE);
    if (status == STATUS_OK) status = certificate_write(&host, directory);
    key_pair_free(&host);
    snprintf(path, sizeof path, "%s/" PINNED_AUTHORITIES_FILE, directory);
    return status == STATUS_OK ? pinned_keys_write_anchors(certificates, keys, key_count, path)
                               : status;
}
