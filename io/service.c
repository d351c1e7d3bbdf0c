/* service.c: readiness notifications as in sd_notify(3), and the variable JOURNAL_STREAM of
 * systemd.exec(5). Both protocols are stable and a few lines long, so libsystemd is not needed. */
#include "io/service.h"

#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "io/log.h"

#define LOG_STREAM_VARIABLE "TESSERA_LOG_STREAM"

void service_notify(const char *assignments) {
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const char *path = getenv(SERVICE_NOTIFY_VARIABLE);
    if (path == NULL || path[0] == '\0' || strlen(path) >= sizeof address.sun_path) return;
    memcpy(address.sun_path, path, strlen(path));
    if (path[0] == '@') address.sun_path[0] = '\0'; /* The name is in the abstract namespace. */
    socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(path));
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || sendto(fd, assignments, strlen(assignments), MSG_NOSIGNAL,
                         (const struct sockaddr *)(const void *)&address, size) < 0)
        log_warning("cannot notify the service manager at %s: %s", path, strerror(errno));
    if (fd >= 0) close(fd);
}

static bool variable_names(const char *variable, int fd) {
    const char *stream = getenv(variable); /* Its form is DEVICE:INODE. */
    struct stat facts;
    char *colon;
    if (stream == NULL || fstat(fd, &facts) != 0) return false;
    return strtoull(stream, &colon, 10) == facts.st_dev && *colon == ':' &&
           strtoull(colon + 1, NULL, 10) == facts.st_ino;
}

bool service_is_journal(int fd) { return variable_names("JOURNAL_STREAM", fd); }

void service_collect_logs(void) {
    char stream[48];
    struct stat facts;
    if (fstat(STDOUT_FILENO, &facts) != 0 || dup2(STDOUT_FILENO, STDERR_FILENO) < 0)
        die_errno("cannot log to the standard output");
    snprintf(stream, sizeof stream, "%llu:%llu", (unsigned long long)facts.st_dev,
             (unsigned long long)facts.st_ino);
    if (setenv(LOG_STREAM_VARIABLE, stream, 1) != 0) die_no_memory("the environment");
}

bool service_takes_logs(int fd) {
    return service_is_journal(fd) || variable_names(LOG_STREAM_VARIABLE, fd);
}
