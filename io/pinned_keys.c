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

/* Gives `signer` a self-signed authority's certificate with the name that belongs to `key`. */
static enum status authority_certify(struct key_pair *signer, const EVP_PKEY *key) {
    const struct fingerprint fingerprint = key_pair_fingerprint(key);
    char name[48] = "Tessera key ";
    for (size_t i = 0; i < 16; i++) snprintf(name + strlen(name), 3, "%02x", fingerprint.bytes[i]);
    const struct key_pair_subject subject = {.name = name, .lifetime_s = LIFETIME_S};
    return key_pair_certify(signer, &subject, NULL);
}

/* Appends the anchor of a key to `text`. It replaces the certificate of `signer`. */
static enum status anchor_print(struct key_pair *signer, struct slice encoded, BIO *text) {
    EVP_PKEY *key = d2i_PUBKEY(NULL, &encoded.data, (long)encoded.size);
    ERR_clear_error();
    if (key == NULL) return STATUS_OK;
    enum status status = authority_certify(signer, key);
    if (status == STATUS_OK) {
        X509 *anchor = signer->certificate;
        /* That identifier describes the signer's key. */
        X509_EXTENSION_free(
            X509_delete_ext(anchor, X509_get_ext_by_NID(anchor, NID_subject_key_identifier, -1)));
        if (X509_set_pubkey(anchor, key) != 1) die_no_memory("a certificate");
        status = key_pair_extend(anchor, LIFETIME_S, signer);
    }
    if (status == STATUS_OK) key_pair_print(signer, KEY_PAIR_CERTIFICATE, text);
    EVP_PKEY_free(key);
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
    enum status status = authority_certify(host, host->key);
    if (status == STATUS_OK) status = key_pair_certify(&leaf, &subject, host);
    if (status == STATUS_OK)
        status = key_pair_write(&leaf, KEY_PAIR_CERTIFICATE, directory, PINNED_CERTIFICATE_FILE);
    X509_free(leaf.certificate);
    GENERAL_NAMES_free(subject.addresses);
    return status;
}

enum status pinned_keys_write(const char *certificates, const struct slice *keys,
                              uint32_t key_count, const char *directory) {
    char path[PATH_MAX], *bytes = NULL;
    struct key_pair host = {0};
    BIO *text = BIO_new(BIO_s_mem());
    if (text == NULL) die_no_memory("a certificate");
    enum status status =
        key_pair_load(&host, certificates, CERTIFICATE_HOST_FILE, CERTIFICATE_HOST_KEY_FILE);
    if (status == STATUS_OK) status = certificate_write(&host, directory);
    for (uint32_t i = 0; i < key_count && status == STATUS_OK; i++)
        status = anchor_print(&host, keys[i], text);
    long size = BIO_get_mem_data(text, &bytes);
    snprintf(path, sizeof path, "%s/" PINNED_AUTHORITIES_FILE, directory);
    if (status == STATUS_OK) status = file_write(path, slice_of(bytes, (size_t)size));
    BIO_free(text);
    key_pair_free(&host);
    return status;
}
