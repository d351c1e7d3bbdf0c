/* test_rsa.c: tests that the server decrypts a password that was encrypted with its public key. */
#include <criterion/criterion.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "io/file.h"
#include "io/rsa.h"

/* Encrypts as a MySQL client does, with RSA-OAEP and the public key in `pem`. */
static size_t encrypt(struct slice pem, const char *text, uint8_t out[256]) {
    size_t size = 256;
    BIO *bio = BIO_new_mem_buf(pem.data, (int)pem.size);
    EVP_PKEY *key = PEM_read_bio_PUBKEY(bio, NULL, NULL, NULL);
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new(key, NULL);
    cr_assert_eq(EVP_PKEY_encrypt_init(context), 1);
    cr_assert_eq(EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_OAEP_PADDING), 1);
    cr_assert_eq(EVP_PKEY_encrypt(context, out, &size, (const unsigned char *)text, strlen(text)),
                 1);
    EVP_PKEY_CTX_free(context);
    EVP_PKEY_free(key);
    BIO_free(bio);
    return size;
}

Test(rsa, a_pair_is_made_once_and_decrypts_what_clients_encrypt) {
    char directory[] = "/tmp/tessera-rsa-XXXXXX", command[64];
    struct rsa_pair *pair, *again;
    uint8_t encrypted[256], decrypted[256];
    size_t size = 0;
    cr_assert_not_null(mkdtemp(directory));
    cr_assert_eq(rsa_pair_open(directory, &pair), STATUS_OK);
    cr_assert_eq(rsa_pair_open(directory, &again), STATUS_OK);
    cr_assert(slice_equal(rsa_public_key(pair), rsa_public_key(again)));
    size_t encrypted_size = encrypt(rsa_public_key(pair), "lovelace", encrypted);
    cr_assert_eq(
        rsa_decrypt(again, slice_of(encrypted, encrypted_size), decrypted, sizeof decrypted, &size),
        STATUS_OK);
    cr_assert(slice_equal(slice_of(decrypted, size), SLICE_LITERAL("lovelace")));
    encrypted[0] ^= 1;
    cr_assert_eq(
        rsa_decrypt(pair, slice_of(encrypted, encrypted_size), decrypted, sizeof decrypted, &size),
        STATUS_DENIED);
    cr_assert_eq(rsa_decrypt(pair, SLICE_LITERAL("short"), decrypted, sizeof decrypted, &size),
                 STATUS_DENIED);
    rsa_pair_close(pair);
    rsa_pair_close(again);
    snprintf(command, sizeof command, "rm -r %s", directory);
    cr_assert_eq(system(command), 0);
}

Test(rsa, processes_that_start_together_have_one_pair) {
    char directory[] = "/tmp/tessera-rsa-XXXXXX", command[64], path[64];
    struct rsa_pair *pair;
    struct slice other;
    int ended;
    cr_assert_not_null(mkdtemp(directory));
    snprintf(path, sizeof path, "%s/other", directory);
    pid_t pid = fork();
    cr_assert_geq(pid, 0);
    enum status status = rsa_pair_open(directory, &pair);
    if (pid == 0 && status == STATUS_OK) status = file_write(path, rsa_public_key(pair));
    if (pid == 0) _exit((int)status);
    cr_assert_eq(status, STATUS_OK);
    cr_assert_eq(waitpid(pid, &ended, 0), pid);
    cr_assert(WIFEXITED(ended) && WEXITSTATUS(ended) == STATUS_OK);
    cr_assert_eq(file_read(path, 65536, &other), STATUS_OK);
    cr_assert(slice_equal(other, rsa_public_key(pair)));
    free((void *)(uintptr_t)other.data);
    rsa_pair_close(pair);
    snprintf(command, sizeof command, "rm -r %s", directory);
    cr_assert_eq(system(command), 0);
}
