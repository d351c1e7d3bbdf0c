/* directory_level.c: reads and writes the file that records the format level of a directory. */
#include "server/process/directory_level.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/format_level.h"
#include "base/version.h"
#include "row/text/collation.h"

enum { FILE_BYTES_MAX = 256 };

static void level_path(const char *directory, char path_out[PATH_MAX]) {
    snprintf(path_out, PATH_MAX, "%.4000s/" DIRECTORY_LEVEL_FILE, directory);
}

uint8_t directory_level_check(const char *directory) {
    char path[PATH_MAX], *rest = NULL;
    struct slice text;
    struct format_range range = format_range_of_program();
    level_path(directory, path);
    enum status status = file_read_owned(path, FILE_BYTES_MAX, &text);
    if (status == STATUS_NOT_FOUND) return FORMAT_LEVEL_FIRST;
    if (status != STATUS_OK) die("cannot read %s: %s", path, file_status_text(status));
    unsigned long level = strtoul((const char *)text.data, &rest, 10);
    unsigned long weights = strtoul(rest, NULL, 10);
    free((void *)(uintptr_t)text.data);
    if (format_range_has(range, level) && weights == COLLATION_WEIGHTS_VERSION)
        return (uint8_t)level;
    if (level == 0 || weights == 0)
        log_print(LOG_LEVEL_FATAL, "%s is damaged. Delete it, and run `tessera start`.", path);
    else if (!format_range_has(range, level))
        log_print(LOG_LEVEL_FATAL,
                  "%s has format level %lu, but this release " TESSERA_VERSION " reads only the "
                  "levels %u to %u. Nothing was changed. Install a release that reads level %lu, "
                  "and run `tessera start`.",
                  directory, level, range.lowest, range.highest, level);
    else
        log_print(LOG_LEVEL_FATAL,
                  "the keys in %s are built with version %lu of the collation weights, but this "
                  "release " TESSERA_VERSION " has version %u. Nothing was changed. Install the "
                  "release that wrote them, and run `tessera start`.",
                  directory, weights, COLLATION_WEIGHTS_VERSION);
    _exit(EXIT_REFUSED);
}

bool directory_level_record(const char *directory, uint8_t level) {
    char path[PATH_MAX], text[32];
    level_path(directory, path);
    snprintf(text, sizeof text, "%u %u\n", level, COLLATION_WEIGHTS_VERSION);
    enum status status = file_write(path, slice_of_text(text));
    if (status != STATUS_OK) log_warning("cannot write %s: %s", path, file_status_text(status));
    return status == STATUS_OK;
}

struct setting directory_level_setting(uint64_t *value) {
    return (struct setting){.name = "format-level",
                            .kind = SETTING_NUMBER,
                            .value = value,
                            .least = FORMAT_LEVEL_FIRST,
                            .greatest = format_range_of_program().highest,
                            .what = "NUMBER",
                            .help = "Create the cluster with a lower format level, so that an "
                                    "older release can run it too. Default: the highest."};
}
