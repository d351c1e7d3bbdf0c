/* program.c: finds the installed programs, and tells whether this process still runs one of them.
 *
 * The link /proc/self/exe follows the running file. Its text gains " (deleted)" when a package
 * replaces that file, and changes when someone moves the old programs aside. The path that was
 * passed to execve(2) is therefore preferred. The tool passes absolute paths to all its children.
 */
#include "server/process/program.h"

#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/log.h"

#define SELF    "/proc/self/exe"
#define DELETED " (deleted)"

/* Gets the path that a link such as /proc/self/exe names, even if that file has been replaced. */
static bool program_read_link(const char *link, char path_out[PATH_MAX]) {
    memset(path_out, 0, PATH_MAX);
    if (readlink(link, path_out, PATH_MAX - 1) < 0) return false;
    char *mark = strstr(path_out, DELETED);
    if (mark != NULL && strcmp(mark, DELETED) == 0) *mark = '\0';
    return true;
}

void program_own_path(char path_out[PATH_MAX]) {
    const char *started_as = (const char *)getauxval(AT_EXECFN);
    if (started_as != NULL && started_as[0] == '/' && realpath(started_as, path_out) != NULL)
        return;
    if (!program_read_link(SELF, path_out))
        die_errno("cannot read " SELF ", which locates the daemons' programs");
}

void program_path(const char *name, char path_out[PATH_MAX]) {
    char own[PATH_MAX];
    program_own_path(own);
    if (snprintf(path_out, PATH_MAX, "%.3000s/%s", dirname(own), name) >= PATH_MAX)
        die("the path of %s is too long. Install Tessera in a shorter path.", name);
}

enum likeness { FILE_IS_UNKNOWN, FILE_IS_OWN, FILE_IS_OTHER };

/* The device is not compared, because an overlay file system may report two for one file. */
static enum likeness program_compare(const char *path) {
    struct stat own, other;
    if (stat(SELF, &own) != 0 || stat(path, &other) != 0) return FILE_IS_UNKNOWN;
    bool is_same = own.st_ino == other.st_ino && own.st_size == other.st_size &&
                   own.st_mtime == other.st_mtime;
    return is_same ? FILE_IS_OWN : FILE_IS_OTHER;
}

bool program_is_replaced(void) {
    char path[PATH_MAX];
    program_own_path(path);
    return program_compare(path) == FILE_IS_OTHER;
}

bool program_is_run_by(int pid) {
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/exe", pid);
    return program_compare(path) == FILE_IS_OWN;
}

bool program_has_other_path(int pid) {
    char link[64], own[PATH_MAX], other[PATH_MAX];
    snprintf(link, sizeof link, "/proc/%d/exe", pid);
    program_own_path(own);
    return program_read_link(link, other) && strcmp(own, other) != 0;
}
