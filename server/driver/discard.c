/* discard.c: moves a storage node's redo log, checkpoints and sorted files into discarded/.
 *
 *   1. The running daemon removes the folder of an earlier rebuild, and writes the file `discard`.
 *   2. The next start moves the files, syncs both directories, and then removes `discard`.
 *
 * After a crash during step 2, the next start moves the remaining files. So recovery never sees a
 * part of the old files, and no old file can return beside a new log.
 *
 * The files are kept because they may be the last copy of some rows if the other replicas fail
 * during the rebuild. They are deleted only if the disk has no room for a second copy.
 *
 * A node that has left its group (E1) writes the file `erase` instead, and its files are deleted.
 */
#include "server/driver/discard.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "io/file.h"
#include "io/sorted_files.h"
#include "server/driver/redo_directory.h"

#define REQUEST           "discard"
#define ERASE_REQUEST     "erase"
#define FOLDER            "discarded"
#define CHECKPOINT_PREFIX "checkpoint-"
#define REQUEST_TEXT      "At its next start, the daemon moves its data files to " FOLDER "/.\n"

static void path_of(const char *directory, const char *name, char path_out[PATH_MAX]) {
    if (snprintf(path_out, PATH_MAX, "%s/%s", directory, name) < PATH_MAX) return;
    die("the path %s is too long. Move the data directory to a shorter path.", directory);
}

static void folder_remove(const char *folder) {
    if (!directory_remove(folder)) die_errno("cannot remove %s", folder);
}

void discard_request(const char *directory) {
    char folder[PATH_MAX], request[PATH_MAX];
    path_of(directory, FOLDER, folder);
    path_of(directory, REQUEST, request);
    folder_remove(folder);
    enum status status = file_write(request, SLICE_LITERAL(REQUEST_TEXT));
    if (status != STATUS_OK) die("cannot write %s: %s", request, file_status_text(status));
}

void discard_request_erasure(const char *directory) {
    char folder[PATH_MAX], request[PATH_MAX];
    path_of(directory, FOLDER, folder);
    path_of(directory, ERASE_REQUEST, request);
    folder_remove(folder);
    /* The file is empty, so that it can be created on a full disk. */
    int fd = open(request, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0) die_errno("cannot create %s", request);
    close(fd);
    directory_sync(directory);
}

/* The shape is fixed by scandir(3). */
static int is_data(const struct dirent *entry) {
    return strcmp(entry->d_name, REDO_DIRECTORY) == 0 || strcmp(entry->d_name, REDO_MARKER) == 0 ||
           strcmp(entry->d_name, SORTED_DIRECTORY) == 0 ||
           strncmp(entry->d_name, CHECKPOINT_PREFIX, strlen(CHECKPOINT_PREFIX)) == 0;
}

static void data_move(const char *directory, const char *folder) {
    struct dirent **entries;
    int count = scandir(directory, &entries, is_data, alphasort);
    if (count < 0) die_errno("cannot list %s", directory);
    for (int i = 0; i < count; i++) {
        char from[PATH_MAX], to[PATH_MAX];
        path_of(directory, entries[i]->d_name, from);
        path_of(folder, entries[i]->d_name, to);
        if (rename(from, to) != 0) die_errno("cannot rename %s to %s", from, to);
        free(entries[i]);
    }
    free(entries);
}

/* Returns the size of the entries of a folder, without those of its subfolders. */
static uint64_t folder_bytes(const char *folder) {
    uint64_t bytes = 0;
    DIR *entries = opendir(folder);
    if (entries == NULL) return 0;
    for (struct dirent *entry; (entry = readdir(entries)) != NULL;) {
        struct stat about;
        if (fstatat(dirfd(entries), entry->d_name, &about, AT_SYMLINK_NOFOLLOW) == 0)
            bytes += (uint64_t)about.st_size;
    }
    closedir(entries);
    return bytes;
}

/* Returns whether the disk can hold the folder's files a second time, and as much again for their
 * growth. */
static bool disk_has_room(const char *folder) {
    char redo[PATH_MAX], sorted[PATH_MAX];
    struct statvfs disk;
    path_of(folder, REDO_DIRECTORY, redo);
    path_of(folder, SORTED_DIRECTORY, sorted);
    if (statvfs(folder, &disk) != 0) return true;
    return (uint64_t)disk.f_bavail * disk.f_frsize / 2 >=
           folder_bytes(folder) + folder_bytes(redo) + folder_bytes(sorted);
}

static void erase_if_requested(const char *directory) {
    char path[PATH_MAX], request[PATH_MAX];
    struct dirent **entries;
    path_of(directory, ERASE_REQUEST, request);
    if (!file_exists(request)) return;
    int count = scandir(directory, &entries, is_data, alphasort);
    if (count < 0) die_errno("cannot list %s", directory);
    for (int i = 0; i < count; i++) {
        path_of(directory, entries[i]->d_name, path);
        folder_remove(path);
        free(entries[i]);
    }
    free(entries);
    directory_sync(directory);
    if (unlink(request) != 0) die_errno("cannot remove %s", request);
    directory_sync(directory);
    log_info("deleted the rows of the group that this daemon has left");
}

void discard_if_requested(const char *directory) {
    char folder[PATH_MAX], request[PATH_MAX];
    erase_if_requested(directory);
    path_of(directory, FOLDER, folder);
    path_of(directory, REQUEST, request);
    if (!file_exists(request)) return;
    enum status status = directory_make(folder);
    if (status != STATUS_OK) die("cannot create %s: %s", folder, file_status_text(status));
    data_move(directory, folder);
    directory_sync(folder);
    directory_sync(directory);
    if (disk_has_room(folder)) {
        log_info("moved the old files to %s. Delete it once this daemon is in sync.", folder);
    } else {
        folder_remove(folder);
        log_warning("deleted the old files, because the disk has no room for a second copy");
    }
    if (unlink(request) != 0) die_errno("cannot remove %s", request);
    directory_sync(directory);
}
