/* rsa.c: an RSA key pair, stored in the same two files as in MySQL.
 *
 *   (RSA-1) All SQL daemons of a machine share one pair. One generates it under a file lock, and
 *       the others wait for that lock.
 */
#include "io/rsa.h"

#include <limits.h>
#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <stdio.h>
#include <stdlib.h>

#include "io/file.h"

struct rsa_pair {
    EVP_PKEY *key;
    BIO *public_text;
};

enum { RSA_BITS = 2048, RSA_FILE_BYTES_MAX = 65536, LOCK_TIMEOUT_MS = 10000 };

static EVP_PKEY *rsa_load(const char *path) {
    struct slice text;
    if (file_read_owned(path, RSA_FILE_BYTES_MAX, &text) != STATUS_OK) return NULL;
    BIO *bio = BIO_new_mem_buf(text.data, (int)text.size);
    EVP_PKEY *key = bio == NULL ? NULL : PEM_read_bio_PrivateKey(bio, NULL, NULL, NULL);
    BIO_free(bio);
    ERR_clear_error();
    free((void *)(uintptr_t)text.data);
    return key;
}

static enum status rsa_store(EVP_PKEY *key, const char *path) {
    BIO *bio = BIO_new(BIO_s_mem());
    if (bio == NULL) die_no_memory("a key");
    enum status status = STATUS_INVALID;
    if (PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) == 1) {
        char *text;
        long size = BIO_get_mem_data(bio, &text);
        status = file_write(path, slice_of(text, (size_t)size));
    }
    BIO_free(bio);
    return status;
}

static enum status rsa_pair_of(EVP_PKEY *key, struct rsa_pair **pair_out) {
    BIO *text = BIO_new(BIO_s_mem());
    if (key == NULL || text == NULL || PEM_write_bio_PUBKEY(text, key) != 1) {
        EVP_PKEY_free(key);
        BIO_free(text);
        ERR_clear_error();
        return STATUS_INVALID;
    }
    struct rsa_pair *pair = malloc(sizeof *pair);
    if (pair == NULL) die_no_memory("a key");
    *pair = (struct rsa_pair){.key = key, .public_text = text};
    *pair_out = pair;
    return STATUS_OK;
}

/* Generates and stores a pair. The private key is written last, so its presence implies that of the
 * public key. If the files cannot be written, the pair is still used until the process exits. */
static enum status rsa_pair_make(const char *private_path, const char *public_path,
                                 struct rsa_pair **pair_out) {
    enum status status = rsa_pair_of(EVP_RSA_gen(RSA_BITS), pair_out);
    if (status == STATUS_OK && (file_write(public_path, rsa_public_key(*pair_out)) != STATUS_OK ||
                                rsa_store((*pair_out)->key, private_path) != STATUS_OK))
        log_warning("cannot write the RSA key pair to %s, so the key will change at the next "
                    "start. Check the free space and the permissions of that directory.",
                    private_path);
    return status;
}

enum status rsa_pair_open(const char *directory, struct rsa_pair **pair_out) {
    char private_path[PATH_MAX], public_path[PATH_MAX], lock_path[PATH_MAX];
    int lock_fd = -1;
    if ((size_t)snprintf(private_path, sizeof private_path, "%s/private_key.pem", directory) >=
            sizeof private_path ||
        (size_t)snprintf(public_path, sizeof public_path, "%s/public_key.pem", directory) >=
            sizeof public_path ||
        (size_t)snprintf(lock_path, sizeof lock_path, "%s/private_key.lock", directory) >=
            sizeof lock_path)
        return STATUS_INVALID;
    EVP_PKEY *key = rsa_load(private_path);
    if (key != NULL) return rsa_pair_of(key, pair_out);
    /* Another daemon may be generating the pair (RSA-1). */
    bool is_locked = file_lock_wait(lock_path, LOCK_TIMEOUT_MS, &lock_fd) == STATUS_OK;
    key = rsa_load(private_path);
    enum status status = key != NULL ? rsa_pair_of(key, pair_out)
                                     : rsa_pair_make(private_path, public_path, pair_out);
    if (is_locked) file_unlock(lock_fd);
    return status;
}

void rsa_pair_close(struct rsa_pair *pair) {
    EVP_PKEY_free(pair->key);
    BIO_free(pair->public_text);
    free(pair);
}

struct slice rsa_public_key(const struct rsa_pair *pair) {
    char *text;
    long size = BIO_get_mem_data(pair->public_text, &text);
    return slice_of(text, (size_t)size);
}

enum status rsa_decrypt(const struct rsa_pair *pair, struct slice encrypted, void *memory,
                        size_t size, size_t *size_out) {
    uint8_t decrypted[RSA_BITS / 8];
    size_t decrypted_size = sizeof decrypted;
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new(pair->key, NULL);
    bool is_right = context != NULL && EVP_PKEY_decrypt_init(context) == 1 &&
                    EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_OAEP_PADDING) == 1 &&
                    encrypted.size == RSA_BITS / 8 &&
                    EVP_PKEY_decrypt(context, decrypted, &decrypted_size, encrypted.data,
                                     encrypted.size) == 1 &&
                    decrypted_size <= size;
    EVP_PKEY_CTX_free(context);
    ERR_clear_error();
    if (is_right) {
        memcpy(memory, decrypted, decrypted_size);
        *size_out = decrypted_size;
    }
    OPENSSL_cleanse(decrypted, sizeof decrypted);
    return is_right ? STATUS_OK : STATUS_DENIED;
}

enum status rsa_encrypt(struct slice public_key, struct slice bytes, void *memory, size_t size,
                        size_t *size_out) {
    BIO *pem = BIO_new_mem_buf(public_key.data, (int)MIN(public_key.size, (size_t)INT_MAX));
    EVP_PKEY *key = pem == NULL ? NULL : PEM_read_bio_PUBKEY(pem, NULL, NULL, NULL);
    EVP_PKEY_CTX *context = key == NULL ? NULL : EVP_PKEY_CTX_new(key, NULL);
    *size_out = size;
    bool is_done = context != NULL && (size_t)EVP_PKEY_get_size(key) <= size &&
                   EVP_PKEY_encrypt_init(context) == 1 &&
                   EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_OAEP_PADDING) == 1 &&
                   EVP_PKEY_encrypt(context, memory, size_out, bytes.data, bytes.size) == 1;
    EVP_PKEY_CTX_free(context);
    EVP_PKEY_free(key);
    BIO_free(pem);
    ERR_clear_error();
    return is_done ? STATUS_OK : STATUS_INVALID;
}
