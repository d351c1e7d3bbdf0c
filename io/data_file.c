/* data_file.c: encryption of files with AES-256-XTS (IEEE 1619, NIST SP 800-38E).
 *
 * The data unit is a sector of 4 KiB, and its tweak is its number and the file's id. A counter mode
 * would repeat its nonces, because redo segments are recycled. XTS does not authenticate, so the
 * checksums inside the files find damage as they do without encryption.
 *
 *     plain    | block | block | part |
 *     stored   | block | block | part, padded | filler |      always 16 bytes longer
 *
 *   (DATA-FILE-1) Only whole blocks of 16 bytes are encrypted, without ciphertext stealing. Each
 *       block then depends only on its own bytes and its place. A disk tears writes between blocks,
 *       so a torn write leaves each plain byte either old or new.
 *   (DATA-FILE-2) A write that covers a part of a block stores the other bytes again. Both versions
 *       of the block hold them, so an unaligned append cannot endanger synced bytes.
 *   (DATA-FILE-3) The plain size is the stored size less 16. Whichever size a crash or a full disk
 *       leaves, all plain bytes thus lie in whole blocks, and no header needs an update.
 *   (DATA-FILE-4) The kernel does not copy a block atomically. So a read that ends inside a block
 *       excludes a write that begins inside one. Batches of the redo log are aligned and never
 *       wait.
 */
#include "io/data_file.h"

#include <errno.h>
#include <openssl/evp.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#include "io/log.h"

enum { BLOCK_BYTES = 16, SECTOR_BYTES = 4096, TRANSFER_BYTES_MAX = 256 << 10 };
enum direction { DIRECTION_DECRYPT = 0, DIRECTION_ENCRYPT = 1 };

static EVP_CIPHER *xts; /* It is NULL without encryption. */
static uint8_t data_key[DATA_KEY_BYTES];
static pthread_mutex_t partial_block_mutex = PTHREAD_MUTEX_INITIALIZER; /* DATA-FILE-4 */

void data_file_set_key(const uint8_t key[DATA_KEY_BYTES]) {
    CHECK(xts == NULL);
    xts = EVP_CIPHER_fetch(NULL, "AES-256-XTS", NULL);
    if (xts == NULL) die("OpenSSL does not offer AES-256-XTS. Check its configuration.");
    memcpy(data_key, key, sizeof data_key);
}

bool data_file_is_encrypted(void) { return xts != NULL; }

uint64_t data_file_size(uint64_t stored_size) {
    return xts == NULL ? stored_size : stored_size - MIN(stored_size, (uint64_t)BLOCK_BYTES);
}

static uint64_t block_floor(uint64_t offset) { return offset - offset % BLOCK_BYTES; }
static uint64_t block_ceiling(uint64_t offset) { return block_floor(offset + BLOCK_BYTES - 1); }

/* A buffer for a range of a file, with room for the filler. It begins at the start of a sector,
 * because OpenSSL cannot begin inside a data unit. */
struct window {
    struct data_file file;
    uint64_t start;
    uint8_t *bytes;
};

static struct window window_open(struct data_file file, uint64_t offset, uint64_t end) {
    struct window window = {.file = file, .start = offset - offset % SECTOR_BYTES};
    window.bytes = calloc(1, end - window.start + BLOCK_BYTES);
    if (window.bytes == NULL) die_no_memory("the encryption of a file");
    return window;
}

static uint8_t *window_at(const struct window *window, uint64_t offset) {
    return window->bytes + (offset - window->start);
}

/* Encrypts or decrypts all blocks that begin before `end`, in place. */
static void window_convert(struct window *window, uint64_t end, enum direction direction) {
    EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
    bool is_good =
        cipher != NULL && EVP_CipherInit_ex(cipher, xts, NULL, data_key, NULL, direction) == 1;
    for (uint64_t at = window->start; is_good && at < end; at += SECTOR_BYTES) {
        uint8_t tweak[BLOCK_BYTES], *sector = window_at(window, at);
        int size = (int)MIN(block_ceiling(end) - at, (uint64_t)SECTOR_BYTES);
        store_le64(tweak, at / SECTOR_BYTES);
        store_le64(tweak + 8, window->file.id);
        is_good = EVP_CipherInit_ex(cipher, NULL, NULL, NULL, tweak, direction) == 1 &&
                  EVP_CipherUpdate(cipher, sector, &size, sector, size) == 1;
    }
    if (!is_good) die_no_memory("a cipher");
    EVP_CIPHER_CTX_free(cipher);
}

/* Reads the stored bytes of a range if it is to be decrypted, and otherwise writes them. */
static bool window_transfer(struct window *window, uint64_t at, uint64_t end,
                            enum direction direction) {
    while (at < end) {
        const ssize_t count =
            direction == DIRECTION_DECRYPT
                ? pread(window->file.fd, window_at(window, at), end - at, (off_t)at)
                : pwrite(window->file.fd, window_at(window, at), end - at, (off_t)at);
        if (count == 0) errno = EIO;
        if (count <= 0 && errno != EINTR) return false;
        if (count > 0) at += (uint64_t)count;
    }
    return true;
}

/* Reads the plain bytes from `offset` to `end`, which the file must have. The range may be
 * empty. */
static bool range_read(struct data_file file, uint64_t offset, uint64_t end, uint8_t *bytes_out) {
    if (offset >= end) return true;
    struct window window = window_open(file, offset, end);
    const bool locks = file.is_read_while_written && end % BLOCK_BYTES != 0;
    if (locks) pthread_mutex_lock(&partial_block_mutex);
    const bool is_read =
        window_transfer(&window, block_floor(offset), block_ceiling(end), DIRECTION_DECRYPT);
    if (locks) pthread_mutex_unlock(&partial_block_mutex);
    if (is_read) {
        window_convert(&window, end, DIRECTION_DECRYPT);
        memcpy(bytes_out, window_at(&window, offset), end - offset);
    }
    free(window.bytes);
    return is_read;
}

/* Returns where a transfer ends. A long one is cut at the end of a sector. */
static uint64_t transfer_end(uint64_t offset, size_t size) {
    return offset + MIN(size, TRANSFER_BYTES_MAX - offset % SECTOR_BYTES);
}

ssize_t data_file_read(struct data_file file, uint64_t offset, uint8_t *bytes_out, size_t size) {
    if (xts == NULL) return pread(file.fd, bytes_out, size, (off_t)offset);
    const off_t stored_size = lseek(file.fd, 0, SEEK_END);
    if (stored_size < 0) return -1;
    const uint64_t end = MIN(transfer_end(offset, size), data_file_size((uint64_t)stored_size));
    if (end <= offset) return 0;
    return range_read(file, offset, end, bytes_out) ? (ssize_t)(end - offset) : -1;
}

ssize_t data_file_write(struct data_file file, uint64_t offset, struct slice bytes) {
    if (xts == NULL || bytes.size == 0)
        return pwrite(file.fd, bytes.data, bytes.size, (off_t)offset);
    const off_t stored_size = lseek(file.fd, 0, SEEK_END);
    if (stored_size < 0) return -1;
    const uint64_t size = data_file_size((uint64_t)stored_size);
    const uint64_t first = block_floor(offset), end = transfer_end(offset, bytes.size);
    struct window window = window_open(file, offset, end);
    /* Keep the other bytes of the first and the last block (DATA-FILE-2). */
    bool is_good = range_read(file, first, MIN(offset, size), window_at(&window, first)) &&
                   range_read(file, end, MIN(block_ceiling(end), size), window_at(&window, end));
    if (is_good) {
        const bool locks = file.is_read_while_written && first != offset;
        const uint64_t stored_end = end > size ? end + BLOCK_BYTES : block_ceiling(end);
        memcpy(window_at(&window, offset), bytes.data, end - offset);
        window_convert(&window, end, DIRECTION_ENCRYPT);
        if (locks) pthread_mutex_lock(&partial_block_mutex);
        is_good = window_transfer(&window, first, stored_end, DIRECTION_ENCRYPT);
        if (locks) pthread_mutex_unlock(&partial_block_mutex);
    }
    free(window.bytes);
    return is_good ? (ssize_t)(end - offset) : -1;
}

void data_file_encrypt(struct data_file file, uint64_t offset, struct slice pages,
                       uint8_t *stored_out) {
    CHECK(xts != NULL && offset % SECTOR_BYTES == 0 && pages.size % SECTOR_BYTES == 0);
    struct window window = {.file = file, .start = offset, .bytes = stored_out};
    memcpy(stored_out, pages.data, pages.size);
    window_convert(&window, offset + pages.size, DIRECTION_ENCRYPT);
}
