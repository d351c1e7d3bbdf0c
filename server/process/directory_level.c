/* directory_level.c: reads and writes the file that records the format level of a directory. */
#include "server/process/directory_level.h"

#include <dirent.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/format_level.h"
#include "base/version.h"
#include "io/file.h"
#include "row/text/collation.h"

enum { FILE_BYTES_MAX = 256 };

static void level_path(const char *directory, char path_out[PATH_MAX]) {
    snprintf(path_out, PATH_MAX, "%.4000s/format-level", directory);
}

bool directory_level_accept(const char *directory, uint64_t level) {
    const struct format_range range = format_range_of_program();
    char found[48] = "records no format level";
    if (format_range_has(range, level)) return true;
    if (level != 0) snprintf(found, sizeof found, "has format level %lu", (unsigned long)level);
    if (level > range.highest)
        log_error("%s was written by a newer version of Tessera. It %s, and these programs read "
                  "none above %u. Nothing was changed. Install the programs that wrote it.",
                  directory, found, range.highest);
    else
        log_error("%s was written by an older version of Tessera. It %s, and these programs need "
                  "level %u. Nothing was changed. To keep the data, run mysqldump while the "
                  "programs that wrote it serve, and load the dump into a new cluster. Otherwise "
                  "choose another --data, or run `tessera down` and delete the directory.",
                  directory, found, range.lowest);
    return false;
}

/* Returns whether a daemon has run in the directory. A new one need not be empty, because the
 * operator or the supervisor may have put files there. */
static bool directory_is_used(const char *directory) {
    static const char used[] = "@(pid|meta.sqlite|store|redo|sorted|checkpoint-*|log-0-*)";
    DIR *entries = opendir(directory);
    bool is_used = false;
    if (entries == NULL) return false;
    for (struct dirent *entry; !is_used && (entry = readdir(entries)) != NULL;)
        is_used = fnmatch(used, entry->d_name, FNM_EXTMATCH) == 0;
    closedir(entries);
    return is_used;
}

bool directory_level_check(const char *directory, uint8_t *level_out) {
    char path[PATH_MAX], *rest = NULL;
    struct slice text;
    *level_out = 0;
    level_path(directory, path);
    enum status status = file_read_owned(path, FILE_BYTES_MAX, &text);
    /* The directory of a stream node may appear or vanish at any moment. It has no level only if
     * the file is missing both before and after the directory is seen to be used. */
    if (status == STATUS_NOT_FOUND && !directory_is_used(directory)) return true;
    if (status == STATUS_NOT_FOUND) status = file_read_owned(path, FILE_BYTES_MAX, &text);
    if (status == STATUS_NOT_FOUND) return directory_level_accept(directory, 0);
    if (status != STATUS_OK) die("cannot read %s: %s", path, file_status_text(status));
    unsigned long level = strtoul((const char *)text.data, &rest, 10);
    unsigned long weights = strtoul(rest, NULL, 10);
    free((void *)(uintptr_t)text.data);
    if (level == 0 || weights == 0) {
        log_error("%s is damaged. Copy it from another daemon's directory. If these programs wrote "
                  "it, it held \"%d %d\".",
                  path, FORMAT_LEVEL, COLLATION_WEIGHTS_VERSION);
        return false;
    }
    if (!directory_level_accept(directory, level)) return false;
    *level_out = (uint8_t)level;
    if (weights == COLLATION_WEIGHTS_VERSION) return true;
    log_error("the keys in %s are built with version %lu of the collation weights, but this "
              "release " TESSERA_VERSION " has version %u. Nothing was changed. Install the "
              "release that wrote them, and run `tessera start`.",
              directory, weights, COLLATION_WEIGHTS_VERSION);
    return false;
}

bool directory_level_record(const char *directory, uint8_t level) {
    char path[PATH_MAX], text[32];
    level_path(directory, path);
    snprintf(text, sizeof text, "%u %u\n", level, COLLATION_WEIGHTS_VERSION);
    enum status status = file_write(path, slice_of_text(text));
    if (status != STATUS_OK) log_warning("cannot write %s: %s", path, file_status_text(status));
    return status == STATUS_OK;
}
