/* secret.c: creates and reads the cluster's secret, which is 32 random bytes in hexadecimal. */
#include "server/process/secret.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "io/certificate.h"
#include "io/entropy.h"
#include "io/file.h"

#define ENCRYPTED_PREFIX "encrypted-"

enum { SECRET_BYTES = 32 };
static_assert(sizeof ENCRYPTED_PREFIX + 2 * SECRET_BYTES <= SECRET_TEXT_BYTES, "the text fits");

void secret_generate(struct slice old, char text_out[SECRET_TEXT_BYTES]) {
    uint8_t random[SECRET_BYTES];
    const bool is_encrypted = slice_has_prefix(old, SLICE_LITERAL(ENCRYPTED_PREFIX));
    char *digits = stpcpy(text_out, is_encrypted ? ENCRYPTED_PREFIX : "");
    entropy_fill(random, sizeof random);
    for (size_t i = 0; i < SECRET_BYTES; i++) snprintf(digits + 2 * i, 3, "%02x", random[i]);
}

static enum status secret_write(const char *path, const char *prefix) {
    char text[SECRET_TEXT_BYTES];
    if (file_exists(path)) return STATUS_OK;
    secret_generate(slice_of_text(prefix), text);
    return file_write(path, slice_of_text(text));
}

enum status secret_make(const char *path) { return secret_write(path, ""); }

enum status secret_make_for_cluster(const char *path, const char *master_key) {
    return secret_write(path, master_key == NULL ? "" : ENCRYPTED_PREFIX);
}

bool secret_check_encryption(struct slice secret, const char *master_key) {
    const bool is_encrypted = slice_has_prefix(secret, SLICE_LITERAL(ENCRYPTED_PREFIX));
    if (is_encrypted == (master_key != NULL)) return true;
    if (is_encrypted)
        log_error("the cluster is encrypted. Name its master key with --master-key.");
    else
        log_error("the cluster was created without encryption: its secret does not begin with "
                  "\"" ENCRYPTED_PREFIX "\". Omit --master-key. To encrypt the data, restore a "
                  "backup into a new cluster that has this option.");
    return false;
}

struct slice secret_read(const char *path) {
    struct slice secret;
    struct stat facts;
    enum status status = file_read_owned(path, SECRET_FILE_BYTES_MAX, &secret);
    if (status != STATUS_OK)
        die("cannot read the secret in %s: %s", path, file_status_text(status));
    if (stat(path, &facts) != 0) die_errno("cannot read the secret in %s", path);
    if ((facts.st_mode & (S_IRGRP | S_IROTH)) != 0)
        die("refusing %s: other users can read it. Run `chmod 600` on it, and replace the secret "
            "if they may have done so.",
            path);
    while (secret.size > 0 && secret.data[secret.size - 1] == '\n') secret.size--;
    if (secret.size == 0)
        die("the secret in %s is empty. Restore the file, or remove it while the cluster is down.",
            path);
    return secret;
}

const char *secret_certificates(const char *secret_path, char path_out[PATH_MAX]) {
    const char *slash = strrchr(secret_path, '/');
    int size = slash == NULL ? 0 : (int)(slash + 1 - secret_path);
    if (snprintf(path_out, PATH_MAX, "%.*s" CERTIFICATE_FOLDER "/" CERTIFICATE_HOST_FILE, size,
                 secret_path) >= PATH_MAX ||
        !file_exists(path_out))
        return NULL;
    path_out[size + sizeof CERTIFICATE_FOLDER - 1] = '\0';
    return path_out;
}

void secret_free(struct slice secret) {
    void *bytes = (void *)(uintptr_t)secret.data;
    explicit_bzero(bytes, secret.size);
    free(bytes);
}
