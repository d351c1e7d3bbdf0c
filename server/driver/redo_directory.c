/* redo_directory.c: creates a store's redo/ directory, and moves old logs into it.
 *
 * Older versions keep the redo log in files named log-0-N in the store's directory. A store without
 * redo/, whether old or new, goes through four steps. Each is durable before the next one begins:
 *
 *   1. Create the directory redo.new.
 *   2. Write the guard file.
 *   3. Rename each log-0-N to redo.new/0-N.redo.
 *   4. Rename redo.new to redo.
 *
 * After a crash, the next start finds redo.new and repeats the steps. No step overwrites or removes
 * a file of the log.
 *
 *   (REDO-DIRECTORY-1) redo/ exists only if the move is complete. A log-0-N beside it was therefore
 *       put there later, for example by restoring an old backup. Only the operator knows which of
 *       the two logs is wanted, so the store refuses to start.
 *   (REDO-DIRECTORY-2) An older version does not look into redo/, so it would start with an empty
 *       log. But it refuses a directory with a checkpoint of store number 1, and the guard file has
 *       the name of such a checkpoint. This version ignores that name when it lists checkpoints.
 *   (REDO-DIRECTORY-3) If the guard file exists, then so does redo.new or redo/, unless the log was
 *       deleted. No empty log is begun then. Recovery cannot list redo/, and reports damage.
 */
#include "server/driver/redo_directory.h"

#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "io/io.h"

#define STAGING    REDO_DIRECTORY ".new"
#define GUARD      "checkpoint-1-00000000000000000000"
#define OLD_PREFIX "log-0-"
#define GUARD_TEXT                                                                                 \
    "This file is not a checkpoint. It makes older versions of Tessera refuse this directory,\n"   \
    "because they would not find the redo log in redo/. Do not remove it.\n"

enum { NUMBER_DIGITS = 20 };

static void path_of(const char *directory, const char *name, char path_out[PATH_MAX]) {
    if (snprintf(path_out, PATH_MAX, "%s/%s", directory, name) < PATH_MAX) return;
    die("the path %s is too long. Move the data directory to a shorter path.", directory);
}

static bool entry_exists(const char *directory, const char *name) {
    char path[PATH_MAX];
    path_of(directory, name, path);
    return file_exists(path);
}

/* Returns whether a directory entry is a redo log file of an older version. The shape is fixed by
 * scandir(3). */
static int is_old_log(const struct dirent *entry) {
    if (strncmp(entry->d_name, OLD_PREFIX, strlen(OLD_PREFIX)) != 0) return false;
    const char *number = entry->d_name + strlen(OLD_PREFIX);
    return strspn(number, "0123456789") == NUMBER_DIGITS && number[NUMBER_DIGITS] == '\0';
}

static _Noreturn void refuse_two_logs(const char *directory, const char *old, const char *moved) {
    die("%s holds two redo logs: %s of an older version, and %s/. An old copy was probably "
        "restored over this directory. Restore the copy into an empty directory, or move the files "
        "log-0-* away to keep the newer log.",
        directory, old, moved);
}

static void moved_name(const char *old, char name_out[DISK_NAME_BYTES_MAX]) {
    snprintf(name_out, DISK_NAME_BYTES_MAX, STAGING "/0-%.*s.redo", NUMBER_DIGITS,
             old + strlen(OLD_PREFIX));
}

static void move_log(const char *directory, const char *name) {
    char from[PATH_MAX], to[PATH_MAX], moved[DISK_NAME_BYTES_MAX];
    moved_name(name, moved);
    path_of(directory, name, from);
    path_of(directory, moved, to);
    if (rename(from, to) != 0) die_errno("cannot rename %s to %s", from, to);
}

/* Exits if moving any old log file would overwrite a file. All names are checked before the first
 * move, so that a refused directory stays as it was. */
static void check_no_log_is_moved(const char *directory, struct dirent **logs, int log_count) {
    for (int i = 0; i < log_count; i++) {
        char moved[DISK_NAME_BYTES_MAX];
        moved_name(logs[i]->d_name, moved);
        if (entry_exists(directory, moved)) refuse_two_logs(directory, logs[i]->d_name, STAGING);
    }
}

static void create_redo(const char *directory, struct dirent **logs, int log_count) {
    char staging[PATH_MAX], guard[PATH_MAX], redo[PATH_MAX];
    path_of(directory, STAGING, staging);
    path_of(directory, GUARD, guard);
    path_of(directory, REDO_DIRECTORY, redo);
    check_no_log_is_moved(directory, logs, log_count);
    if (directory_make(staging) != STATUS_OK) die_errno("cannot create %s", staging);
    directory_sync(directory);
    if (file_write(guard, SLICE_LITERAL(GUARD_TEXT)) != STATUS_OK)
        die_errno("cannot write %s", guard);
    for (int i = 0; i < log_count; i++) move_log(directory, logs[i]->d_name);
    directory_sync(staging);
    directory_sync(directory);
    if (rename(staging, redo) != 0) die_errno("cannot rename %s to %s", staging, redo);
    if (log_count > 0)
        log_info("moved the redo log from %s/" OLD_PREFIX "* to %s", directory, redo);
}

void redo_directory_prepare(const char *directory) {
    char redo[PATH_MAX];
    struct dirent **logs;
    path_of(directory, REDO_DIRECTORY, redo);
    if (!ownership_check_entries(directory))
        die("cannot use the directory %s. Correct the problem in the previous line.", directory);
    int log_count = scandir(directory, &logs, is_old_log, alphasort);
    if (log_count < 0) die_errno("cannot list %s", directory);
    /* The guard file shows that this directory once had a redo log (REDO-DIRECTORY-3). */
    if (log_count == 0 && !file_exists(redo) && entry_exists(directory, GUARD) &&
        !entry_exists(directory, STAGING)) {
        free(logs);
        return;
    }
    if (!file_exists(redo)) create_redo(directory, logs, log_count);
    /* A log file of an older version has appeared beside redo/, and only the operator knows which
     * log is wanted (REDO-DIRECTORY-1). */
    else if (log_count > 0)
        refuse_two_logs(directory, logs[0]->d_name, REDO_DIRECTORY);
    /* Make the rename of redo.new to redo durable. This runs at every start, because an earlier
     * process may have been killed right after the rename. */
    directory_sync(directory);
    if (!ownership_check_entries(redo))
        die("cannot use the directory %s. Correct the problem in the previous line.", redo);
    for (int i = 0; i < log_count; i++) free(logs[i]);
    free(logs);
}
