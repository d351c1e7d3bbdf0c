/* blocking_calls.c: a library for LD_PRELOAD that reports blocking calls on an event loop (N7).
 *
 * A call is on a loop if its thread calls epoll_wait both before and after it, which leaves out the
 * start and the exit of a daemon. Reports go to stderr, which is the daemon's log.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define NEXT(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))

static _Thread_local const char *blocked_in;
static _Thread_local bool is_loop;

int epoll_wait(int fd, struct epoll_event *events, int count, int timeout_ms) {
    const bool is_daemon = strncmp(program_invocation_short_name, "tessera-", 8) == 0;
    if (is_daemon && !is_loop) dprintf(STDERR_FILENO, "the event loop is watched\n");
    if (is_loop && blocked_in != NULL)
        dprintf(STDERR_FILENO, "the event loop has blocked in %s\n", blocked_in);
    is_loop = is_daemon;
    blocked_in = NULL;
    return epoll_pwait(fd, events, count, timeout_ms, NULL);
}

int getaddrinfo(const char *name, const char *port, const struct addrinfo *hints,
                struct addrinfo **found_out) {
    const bool is_numeric =
        name == NULL || strchr(name, ':') != NULL || name[strspn(name, "0123456789.")] == '\0';
    if (!is_numeric && (hints == NULL || (hints->ai_flags & AI_NUMERICHOST) == 0))
        blocked_in = __func__;
    return NEXT(getaddrinfo)(name, port, hints, found_out);
}

int fsync(int fd) {
    blocked_in = __func__;
    return NEXT(fsync)(fd);
}

int fdatasync(int fd) {
    blocked_in = __func__;
    return NEXT(fdatasync)(fd);
}

int usleep(useconds_t us) {
    blocked_in = __func__;
    return NEXT(usleep)(us);
}

int nanosleep(const struct timespec *time, struct timespec *left_out) {
    blocked_in = __func__;
    return NEXT(nanosleep)(time, left_out);
}

int poll(struct pollfd *fds, nfds_t count, int timeout_ms) {
    if (timeout_ms != 0) blocked_in = __func__;
    return NEXT(poll)(fds, count, timeout_ms);
}

int eventfd_read(int fd, eventfd_t *count_out) {
    blocked_in = __func__;
    return NEXT(eventfd_read)(fd, count_out);
}

int pthread_cond_wait(pthread_cond_t *condition, pthread_mutex_t *mutex) {
    blocked_in = __func__;
    return NEXT(pthread_cond_wait)(condition, mutex);
}

int pthread_join(pthread_t thread, void **result_out) {
    blocked_in = __func__;
    return NEXT(pthread_join)(thread, result_out);
}
