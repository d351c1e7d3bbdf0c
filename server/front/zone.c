/* zone.c: loads a time zone file by name. The name comes from a client, so it must not lead out of
 * /usr/share/zoneinfo. */
#include "server/front/zone.h"

#include <stdio.h>
#include <stdlib.h>

#include "io/file.h"

enum { ZONE_NAME_BYTES_MAX = 64, ZONE_FILE_BYTES_MAX = 1 << 20 };

/* Returns whether a time zone name is safe to use in a path. Dots are refused, which rules out
 * "..". */
static bool zone_name_is_legal(struct slice name) {
    if (name.size == 0 || name.size > ZONE_NAME_BYTES_MAX || name.data[0] == '/') return false;
    for (size_t i = 0; i < name.size; i++) {
        uint8_t c = name.data[i];
        bool is_alphanumeric =
            (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
        if (!is_alphanumeric && c != '/' && c != '_' && c != '-' && c != '+') return false;
    }
    return true;
}

enum status zone_read(void *context, struct slice name, struct arena *arena,
                      struct slice *bytes_out) {
    (void)context;
    char path[128] = "/etc/localtime";
    struct slice bytes;
    const bool is_index = slice_equal(name, SLICE_LITERAL("tzdata.zi"));
    if (!slice_equal(name, SLICE_LITERAL("SYSTEM"))) {
        if (!is_index && !zone_name_is_legal(name)) return STATUS_NOT_FOUND;
        snprintf(path, sizeof path, "/usr/share/zoneinfo/%.*s", (int)name.size,
                 (const char *)name.data);
    }
    if (file_read(path, ZONE_FILE_BYTES_MAX, &bytes) != STATUS_OK) return STATUS_NOT_FOUND;
    *bytes_out = arena_copy(arena, bytes);
    free((void *)(uintptr_t)bytes.data);
    return is_index || slice_has_prefix(*bytes_out, SLICE_LITERAL("TZif")) ? STATUS_OK
                                                                           : STATUS_NOT_FOUND;
}
