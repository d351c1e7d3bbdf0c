/* etcd_files.c: the care of an etcd member's files. The invariants are in etcd_files.h. */
#include "tool/host/etcd_files.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "io/file.h"
#include "io/reserve.h"

#define DATABASE_FILE    ETCD_DATA_FOLDER "/member/snap/db"
#define DISCARDED_FOLDER "discarded"
#define OUTDATED_FILE    "outdated"
#define OUTDATED_PANIC   "panic: tocommit("

enum { DATABASE_BYTES = 16 << 20, RESERVE_BYTES = 4 << 20, RELEASED_BYTES = 256 << 10 };

static const char *path_of(const char *directory, const char *name, char path_out[PATH_MAX]) {
    snprintf(path_out, PATH_MAX, "%s/%s", directory, name);
    return path_out;
}

/* The size stays the same, so etcd notices nothing. A failure only leaves the file as it was. */
static void database_allocate(const char *directory) {
    char path[PATH_MAX];
    int fd = open(path_of(directory, DATABASE_FILE, path), O_WRONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0) return;
    (void)fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, DATABASE_BYTES);
    close(fd);
}

static void data_discard(const char *directory) {
    char data[PATH_MAX], discarded[PATH_MAX];
    if (!file_exists(path_of(directory, ETCD_DATA_FOLDER, data))) return;
    path_of(directory, DISCARDED_FOLDER, discarded);
    (void)directory_remove(discarded);
    if (rename(data, discarded) != 0) die_errno("cannot move %s to %s", data, discarded);
    log_warning("the data of this member was an old copy, and is now in %s. The member copies the "
                "placement from the others.",
                discarded);
}

void etcd_files_prepare(const char *directory) {
    char path[PATH_MAX];
    bool is_outdated = unlink(path_of(directory, OUTDATED_FILE, path)) == 0;
    /* An old copy may be all that the operator has left. */
    if (is_outdated && !file_exists(path_of(directory, ETCD_ALONE_FILE, path)))
        data_discard(directory);
    if (file_disk_is_full(directory))
        (void)reserve_release(directory, RELEASED_BYTES, 0);
    else
        (void)reserve_resize(directory, RESERVE_BYTES);
}

void etcd_files_on_line(const char *directory, const char *line) {
    char path[PATH_MAX];
    /* The second line says that etcd has replaced its database with the leader's. */
    if (strstr(line, "\"serving client traffic") != NULL ||
        strstr(line, "\"restored mvcc store") != NULL)
        database_allocate(directory);
    if (strncmp(line, OUTDATED_PANIC, sizeof OUTDATED_PANIC - 1) != 0) return;
    enum status status = file_write(path_of(directory, OUTDATED_FILE, path), SLICE_LITERAL("\n"));
    if (status != STATUS_OK) log_error("cannot write %s: %s", path, file_status_text(status));
}
