/* pause_point.c: the pause points of the test build (base/pause_point.h).
 *
 * A test holds a point by creating an empty file of that name in the directory that
 * TESSERA_TEST_PAUSE_POINTS names. Work that arrives gives the file a size, and is held until the
 * test removes it.
 */
#include "base/pause_point.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

bool pause_point_is_held(const char *name) {
    const char *directory = getenv("TESSERA_TEST_PAUSE_POINTS");
    if (directory == NULL) return false;
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", directory, name);
    return truncate(path, 1) == 0;
}
