/* redo_directory.c: creates a store's redo/ directory.
 *
 * An empty marker file is created after redo/ is durable. A marker without redo/ thus means that
 * the log was deleted. No empty log is begun then, so recovery cannot list redo/ and reports
 * damage.
 */
#include "server/driver/redo_directory.h"

#include <limits.h>
#include <stdio.h>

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
}
