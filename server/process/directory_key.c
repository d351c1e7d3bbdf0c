/* directory_key.c: stores a directory's random key under AES key wrap (RFC 3394).
 *
 *     data-key    | the wrapped key: 72 | u32 CRC-32C |
 *     encrypted   | SHA-256 of the key: 32 | u32 CRC-32C |
 *
 *   (DIRECTORY-KEY-1) Data files look damaged under a wrong key, and a daemon discards damaged
 *       files. So it opens none before it has verified the key.
 *   (DIRECTORY-KEY-2) `encrypted` is written before any data, and never changes. It exposes a
 *       `data-key` that is lost, or that comes from another directory with the same master key.
 *   (DIRECTORY-KEY-3) Only a directory without data gets a new key.
 */
#include "server/process/directory_key.h"

#include <dirent.h>
#include <fnmatch.h>
#include <limits.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/codec/crc32c.h"
#include "base/codec/hex.h"
#include "io/entropy.h"
#include "io/file.h"

#define KEY_FILE    "data-key"
#define MARKER_FILE "encrypted"
#define RESTORE_REMEDY                                                                             \
    "Nothing was changed. Restore the file from a copy of this directory. If another replica has " \
    "the data, you can move the directory away instead, and the daemon is rebuilt."

enum { WRAPPED_BYTES = DATA_KEY_BYTES + 8, CRC_BYTES = 4, LOCK_WAIT_MS = 10000 };
enum direction { DIRECTION_UNWRAP = 0, DIRECTION_WRAP = 1 };

static const char *path_of(const char *directory, const char *name, char path_out[PATH_MAX]) {
    if (snprintf(path_out, PATH_MAX, "%s/%s", directory, name) < PATH_MAX) return path_out;
    die("the path %s is too long. Move the data directory to a shorter path.", directory);
}

static bool record_write(const char *directory, const char *name, struct slice bytes) {
    char path[PATH_MAX];
    uint8_t record[WRAPPED_BYTES + CRC_BYTES];
    memcpy(record, bytes.data, bytes.size);
    store_le32(record + bytes.size, crc32c(0, bytes));
    enum status status =
        file_write(path_of(directory, name, path), slice_of(record, bytes.size + CRC_BYTES));
    if (status != STATUS_OK) log_error("cannot write %s: %s", path, file_status_text(status));
    return status == STATUS_OK;
}

static bool record_read(const char *directory, const char *name, uint8_t *bytes_out, size_t size) {
    char path[PATH_MAX];
    struct slice record = SLICE_EMPTY;
    enum status status = file_read_owned(path_of(directory, name, path), size + CRC_BYTES, &record);
    const bool is_intact = status == STATUS_OK && record.size == size + CRC_BYTES &&
                           load_le32(record.data + size) == crc32c(0, slice_of(record.data, size));
    if (is_intact)
        memcpy(bytes_out, record.data, size);
    else
        log_error("%s is %s, so the directory cannot be decrypted. " RESTORE_REMEDY, path,
                  status == STATUS_NOT_FOUND ? "missing" : "damaged or unreadable");
    free((void *)(uintptr_t)record.data);
    return is_intact;
}

/* Returns false if `input` was wrapped with another key. */
static bool wrap_run(const uint8_t *master, enum direction direction, struct slice input,
                     uint8_t output[WRAPPED_BYTES]) {
    EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
    int size = 0;
    if (cipher == NULL ||
        EVP_CipherInit_ex(cipher, EVP_aes_256_wrap(), NULL, master, NULL, direction) != 1)
        die("OpenSSL does not offer AES key wrap. Check its configuration.");
    const int result = EVP_CipherUpdate(cipher, output, &size, input.data, (int)input.size);
    EVP_CIPHER_CTX_free(cipher);
    ERR_clear_error();
    return result == 1 && size >= DATA_KEY_BYTES;
}

static bool key_store(const char *directory, const struct master_keys *masters,
                      const uint8_t *key) {
    uint8_t wrapped[WRAPPED_BYTES];
    const bool is_wrapped =
        wrap_run(masters->keys[0], DIRECTION_WRAP, slice_of(key, DATA_KEY_BYTES), wrapped);
    CHECK(is_wrapped);
    return record_write(directory, KEY_FILE, slice_of(wrapped, sizeof wrapped));
}

static bool key_load(const char *directory, const struct master_keys *masters,
                     uint8_t key_out[WRAPPED_BYTES]) {
    uint8_t wrapped[WRAPPED_BYTES], marker[DIGEST_SHA256_BYTES], digest[DIGEST_SHA256_BYTES];
    if (!record_read(directory, KEY_FILE, wrapped, sizeof wrapped) ||
        !record_read(directory, MARKER_FILE, marker, sizeof marker))
        return false;
    for (uint32_t i = 0; i < masters->count; i++) {
        if (!wrap_run(masters->keys[i], DIRECTION_UNWRAP, slice_of(wrapped, sizeof wrapped),
                      key_out))
            continue;
        digest_sha256(&(struct slice){key_out, DATA_KEY_BYTES}, 1, digest);
        if (memcmp(digest, marker, sizeof digest) == 0) return true;
        log_error("%s/" KEY_FILE " belongs to another directory. " RESTORE_REMEDY, directory);
        return false;
    }
    log_error("no master key in %s decrypts %s/" KEY_FILE ". Nothing was changed. Add the key that "
              "this directory last had as a further line, or name its place with --master-key.",
              masters->source, directory);
    return false;
}

static bool key_create(const char *directory, const struct master_keys *masters, uint8_t *key_out) {
    uint8_t digest[DIGEST_SHA256_BYTES];
    entropy_fill(key_out, DATA_KEY_BYTES);
    digest_sha256(&(struct slice){key_out, DATA_KEY_BYTES}, 1, digest);
    return key_store(directory, masters, key_out) &&
           record_write(directory, MARKER_FILE, slice_of(digest, sizeof digest));
}

static bool directory_has_data(const char *directory) {
    static const char pattern[] = "@(store|stream|redo|sorted|discarded|checkpoint-*|binlog*)";
    if (!file_exists(directory)) return false;
    DIR *entries = opendir(directory);
    bool is_found = false;
    if (entries == NULL) die_errno("cannot list %s", directory);
    for (struct dirent *entry; !is_found && (entry = readdir(entries)) != NULL;)
        is_found = fnmatch(pattern, entry->d_name, FNM_EXTMATCH) == 0;
    closedir(entries);
    return is_found;
}

bool directory_key_read_masters(const char *source, struct master_keys *masters_out) {
    if (master_keys_read(source, "tessera directories", masters_out)) return true;
    log_error("%s", masters_out->error);
    return false;
}

/* A key with neither marker nor data is left from a crash in key_create, and does not count. */
bool directory_key_exists(const char *directory) {
    char path[PATH_MAX];
    return file_exists(path_of(directory, MARKER_FILE, path)) ||
           (file_exists(path_of(directory, KEY_FILE, path)) && directory_has_data(directory));
}

bool directory_key_check(const char *directory, const struct master_keys *masters) {
    if (!directory_key_exists(directory)) {
        if (masters == NULL || !directory_has_data(directory)) return true;
        log_error("%s has data but no file " KEY_FILE ". Nothing was changed. If the data is "
                  "encrypted, restore the files `" KEY_FILE "` and `" MARKER_FILE "`. Otherwise "
                  "omit --master-key, because existing data cannot be encrypted in place.",
                  directory);
        return false;
    }
    if (masters == NULL) {
        log_error("%s is encrypted. Nothing was changed. Name its master key with --master-key.",
                  directory);
        return false;
    }
    uint8_t key[WRAPPED_BYTES];
    const bool is_loaded = key_load(directory, masters, key);
    explicit_bzero(key, sizeof key);
    return is_loaded;
}

bool directory_key_obtain(const char *directory, const struct master_keys *masters,
                          uint8_t key_out[DATA_KEY_BYTES]) {
    uint8_t key[WRAPPED_BYTES];
    const bool has_key =
        directory_key_exists(directory)
            ? key_load(directory, masters, key)
            : directory_key_check(directory, masters) && key_create(directory, masters, key);
    if (has_key) memcpy(key_out, key, DATA_KEY_BYTES);
    explicit_bzero(key, sizeof key);
    return has_key;
}

bool directory_key_install(const char *directory, const struct master_keys *masters) {
    uint8_t key[DATA_KEY_BYTES];
    const bool has_key = directory_key_obtain(directory, masters, key);
    if (has_key) data_file_set_key(key);
    explicit_bzero(key, sizeof key);
    return has_key;
}

bool directory_key_rewrap(const char *directory, const struct master_keys *masters,
                          bool *has_changed_io) {
    char path[PATH_MAX];
    uint8_t key[WRAPPED_BYTES], before[WRAPPED_BYTES];
    int lock_fd;
    /* Two rotations at once could rename each other's unfinished file. */
    enum status status =
        file_lock_wait(path_of(directory, KEY_FILE ".lock", path), LOCK_WAIT_MS, &lock_fd);
    if (status != STATUS_OK) {
        log_error("cannot lock %s: %s", path, file_status_text(status));
        return false;
    }
    const bool is_done = record_read(directory, KEY_FILE, before, sizeof before) &&
                         key_load(directory, masters, key) && key_store(directory, masters, key);
    if (is_done &&
        !wrap_run(masters->keys[0], DIRECTION_UNWRAP, slice_of(before, sizeof before), key))
        *has_changed_io = true;
    explicit_bzero(key, sizeof key);
    file_unlock(lock_fd);
    return is_done;
}

static bool record_copy(const char *from, const char *to, const char *name, size_t size) {
    uint8_t bytes[WRAPPED_BYTES];
    return record_read(from, name, bytes, size) && record_write(to, name, slice_of(bytes, size));
}

bool directory_key_copy(const char *from, const char *to) {
    if (!directory_key_exists(from) || !directory_has_data(to)) return true;
    return record_copy(from, to, KEY_FILE, WRAPPED_BYTES) &&
           record_copy(from, to, MARKER_FILE, DIGEST_SHA256_BYTES);
}

/* ---- fingerprints ---- */

/* These keys are derived for no other purpose, so a part of one may be shown. */
static bool fingerprints_read(const char *source, struct master_keys *keys_out) {
    if (master_keys_read(source, "tessera fingerprint", keys_out)) return true;
    log_error("%s", keys_out->error);
    return false;
}

static void fingerprint_format(const uint8_t *key, char text_out[KEY_FINGERPRINT_TEXT_BYTES]) {
    hex_encode(slice_of(key, KEY_FINGERPRINT_TEXT_BYTES / 2), HEX_LOWER, text_out);
    text_out[KEY_FINGERPRINT_TEXT_BYTES - 1] = '\0';
}

bool directory_key_fingerprint(const char *source, char text_out[KEY_FINGERPRINT_TEXT_BYTES]) {
    struct master_keys keys;
    if (!fingerprints_read(source, &keys)) return false;
    fingerprint_format(keys.keys[0], text_out);
    master_keys_wipe(&keys);
    return true;
}

bool directory_key_has_fingerprint(const char *source, const char *text) {
    struct master_keys keys;
    char own[KEY_FINGERPRINT_TEXT_BYTES];
    bool is_found = false;
    if (source == NULL) {
        log_error("the cluster is encrypted. Put its master key on this host, and name it with "
                  "--master-key.");
        return false;
    }
    if (!fingerprints_read(source, &keys)) return false;
    for (uint32_t i = 0; i < keys.count && !is_found; i++) {
        fingerprint_format(keys.keys[i], own);
        is_found = strcmp(own, text) == 0;
    }
    master_keys_wipe(&keys);
    if (!is_found)
        log_error(
            "%s lacks the master key of the other hosts. Copy that key here. If you have a token "
            "from before a rotation of the key, run `tessera invite` again.",
            source);
    return is_found;
}
