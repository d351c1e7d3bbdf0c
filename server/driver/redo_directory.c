/* redo_directory.c: creates a store's redo/ directory.
 *
 * An empty marker file is created after redo/ is durable. A marker without redo/ thus means that
 * the log was deleted. No empty log is begun then, so recovery cannot list redo/ and reports
 * damage.
 */
#include "server/driver/redo_directory.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "io/disk/direct_write.h"
#include "io/file.h"
#include "io/ownership.h"

static void path_of(const char *directory, const char *name, char path_out[PATH_MAX]) {
    if (snprintf(path_out, PATH_MAX, "%s/%s", directory, name) < PATH_MAX) return;
    die("the path %s is too long. Move the data directory to a shorter path.", directory);
}

static void entries_check(const char *directory) {
    if (!ownership_check_entries(directory))
        die("cannot use the directory %s. Correct the problem in the previous line.", directory);
}

/* A write of a killed daemon could otherwise land on a batch of this one (DIRECT-WRITE-4). */
static void earlier_writes_await(const char *redo) {
    DIR *entries = opendir(redo);
    if (entries == NULL) return; /* Recovery reports it. */
    for (struct dirent *entry; (entry = readdir(entries)) != NULL;) {
        if (entry->d_name[0] == '.') continue;
        const int fd = ownership_open_at(dirfd(entries), redo, entry->d_name, O_RDONLY);
        if (fd < 0) continue;
        direct_write_await_earlier(fd);
        close(fd);
    }
    closedir(entries);
}

void redo_directory_prepare(const char *directory) {
    char redo[PATH_MAX], marker[PATH_MAX];
    path_of(directory, REDO_DIRECTORY, redo);
    path_of(directory, REDO_MARKER, marker);
    entries_check(directory);
    if (!file_exists(marker)) {
        if (directory_make(redo) != STATUS_OK) die_errno("cannot create %s", redo);
        directory_sync(directory);
        if (file_write(marker, SLICE_EMPTY) != STATUS_OK) die_errno("cannot write %s", marker);
    }
    /* An earlier process may have been killed before it could sync a rename in the directory. */
    directory_sync(directory);
    if (file_exists(redo)) entries_check(redo);
    earlier_writes_await(redo);
}
