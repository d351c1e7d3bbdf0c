/* io/data_file.h: reads and writes of the files that hold rows, which may be encrypted.
 *
 * Offsets and sizes are those of the plain bytes, and need no alignment. Without a key, the
 * functions are just pread(2) and pwrite(2). With one, a writer's descriptor must be readable too,
 * a file has one writer at a time, and bytes that were never written have arbitrary values.
 */
#ifndef IO_DATA_FILE_H
#define IO_DATA_FILE_H

#include <sys/types.h>

#include "base/bytes.h"

enum { DATA_KEY_BYTES = 64 };

struct data_file {
    int fd;
    uint64_t id; /* It makes equal bytes look different in each file, and must never change. */
    bool is_read_while_written; /* Another thread may read old bytes during an append. */
};

/* Encrypts all data files of this process from now on. The key belongs to the process, so that no
 * caller can forget to pass it. Call this once, before any thread uses such a file. */
void data_file_set_key(const uint8_t key[DATA_KEY_BYTES]);
bool data_file_is_encrypted(void);
/* Returns the number of plain bytes in a file whose size on the disk is `stored_size`. */
uint64_t data_file_size(uint64_t stored_size);
/* These may transfer fewer bytes than requested. They return -1 and set errno on failure. */
ssize_t data_file_read(struct data_file file, uint64_t offset, uint8_t *bytes_out, size_t size);
ssize_t data_file_write(struct data_file file, uint64_t offset, struct slice bytes);
/* Gives the bytes that a write of whole pages inside an encrypted file would store. */
void data_file_encrypt(struct data_file file, uint64_t offset, struct slice pages,
                       uint8_t *stored_out);

#endif
