/* tool/status/diagnose/tar.h: writes a few regular files as a gzip-compressed tar archive. */
#ifndef TOOL_STATUS_DIAGNOSE_TAR_H
#define TOOL_STATUS_DIAGNOSE_TAR_H

#include "base/bytes.h"

enum { TAR_NAME_BYTES_MAX = 100 };

struct tar {
    void *stream;
    uint64_t time_s; /* The time of all its files. */
    int error;       /* The errno of the first write that has failed, or 0. */
};

/* Takes ownership of the descriptor. */
struct tar tar_open(int fd, uint64_t time_s);
/* The name must be shorter than TAR_NAME_BYTES_MAX. */
void tar_add(struct tar *tar, const char *name, struct slice contents);
/* Ends the archive and closes its descriptor. Returns tar->error. */
int tar_close(struct tar *tar);

#endif
