/* static_files.c: serves the pages, which are part of the program, and Debian's chart library.
 *
 * The pages thus always match the program's API, wherever it is installed. A path is only compared
 * with a list of names, so a request cannot name any other file.
 */
#include <stdlib.h>

#include "server/process/program.h"
#include "tool/console/embedded_files.h"
#include "tool/console/private.h"

#define CHART_LIBRARY_NAME "dygraph.min.js"
#define CHART_LIBRARY_PATH "/share/javascript/dygraphs/" CHART_LIBRARY_NAME
/* A developer sets this variable to a folder, to see changes of the pages without a new build. */
#define PAGES_VARIABLE "TESSERA_CONSOLE_PAGES"
#define FILE_BYTES_MAX ((size_t)4 * MIB)

static const char *content_type_of(const char *name) {
    static const char *const types[][2] = {{".html", "text/html; charset=utf-8"},
                                           {".js", "text/javascript; charset=utf-8"},
                                           {".css", "text/css; charset=utf-8"},
                                           {".svg", "image/svg+xml"}};
    const char *suffix = strrchr(name, '.');
    for (size_t i = 0; i < ARRAY_COUNT(types) && suffix != NULL; i++)
        if (strcmp(suffix, types[i][0]) == 0) return types[i][1];
    return "application/octet-stream";
}

static void file_send(struct exchange *exchange, const char *path, const char *missing_text) {
    struct slice bytes;
    if (file_read(path, FILE_BYTES_MAX, &bytes) != STATUS_OK) {
        exchange_fail(exchange, HTTP_NOT_FOUND, 0, missing_text);
        return;
    }
    exchange_reply(exchange, HTTP_OK, content_type_of(path), bytes);
    free((void *)(uintptr_t)bytes.data);
}

/* Sends the system's copy, or else the one that the binary tarball has beside the programs. */
static void chart_library_send(struct exchange *exchange) {
    char path[PATH_MAX] = "/usr" CHART_LIBRARY_PATH;
    if (!file_exists(path)) program_path(".." CHART_LIBRARY_PATH, path);
    file_send(exchange, path, "The chart library is missing. Run `apt install libjs-dygraphs`.");
}

void static_files_get(struct exchange *exchange, const char *path) {
    const char *name = strcmp(path, "/") == 0 ? "index.html" : path + (path[0] == '/');
    const char *folder = getenv(PAGES_VARIABLE);
    const struct embedded_file *file = embedded_pages;
    while (file->name != NULL && strcmp(file->name, name) != 0) file++;
    if (strcmp(name, CHART_LIBRARY_NAME) == 0)
        chart_library_send(exchange);
    else if (file->name == NULL)
        exchange_fail(exchange, HTTP_NOT_FOUND, 0, "The console has no such page.");
    else if (folder != NULL)
        file_send(exchange, arena_printf(&exchange->arena, "%s/%s", folder, file->name),
                  "The folder " PAGES_VARIABLE " lacks this file.");
    else
        exchange_reply(exchange, HTTP_OK, content_type_of(file->name), file->bytes);
}
