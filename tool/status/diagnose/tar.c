/* tar.c: the ustar format of POSIX.1-1988, compressed by zlib.
 *
 *     | header | contents, padded to a block | header | ... | two blocks of zeros |
 */
#include "tool/status/diagnose/tar.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <zlib.h>

#include "io/log.h"

enum { BLOCK_BYTES = 512 };

/* Numbers are octal text. */
struct tar_header {
    char name[TAR_NAME_BYTES_MAX], mode[8], user[8], group[8], size[12], time[12], checksum[8];
    char type, link[100], magic[6], version[2], rest[247];
};
static_assert(sizeof(struct tar_header) == BLOCK_BYTES, "ustar format");

static const uint8_t zeros[2 * BLOCK_BYTES];

static void tar_write(struct tar *tar, const void *bytes, size_t size) {
    if (tar->error == 0 && size > 0 && gzfwrite(bytes, size, 1, tar->stream) != 1)
        tar->error = errno != 0 ? errno : EIO;
}

struct tar tar_open(int fd, uint64_t time_s) {
    const struct tar tar = {.stream = gzdopen(fd, "wb"), .time_s = time_s};
    if (tar.stream == NULL) die_no_memory("an archive");
    return tar;
}

void tar_add(struct tar *tar, const char *name, struct slice contents) {
    CHECK(strlen(name) < TAR_NAME_BYTES_MAX && contents.size <= UINT32_MAX);
    struct tar_header header = {.mode = "0000600",
                                .user = "0000000",
                                .group = "0000000",
                                .type = '0',
                                .magic = "ustar",
                                .version = {'0', '0'}};
    memcpy(header.name, name, strlen(name));
    snprintf(header.size, sizeof header.size, "%011" PRIo32, (uint32_t)contents.size);
    snprintf(header.time, sizeof header.time, "%011" PRIo32, (uint32_t)tar->time_s);
    memset(header.checksum, ' ', sizeof header.checksum);
    uint32_t sum = 0;
    for (size_t i = 0; i < sizeof header; i++) sum += ((const uint8_t *)&header)[i];
    snprintf(header.checksum, sizeof header.checksum, "%06" PRIo32, sum & 0777777);
    tar_write(tar, &header, sizeof header);
    tar_write(tar, contents.data, contents.size);
    tar_write(tar, zeros, (BLOCK_BYTES - contents.size % BLOCK_BYTES) % BLOCK_BYTES);
}

int tar_close(struct tar *tar) {
    tar_write(tar, zeros, sizeof zeros);
    if (gzclose(tar->stream) != Z_OK && tar->error == 0) tar->error = errno != 0 ? errno : EIO;
    return tar->error;
}
