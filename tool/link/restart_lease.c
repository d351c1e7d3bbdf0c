/* restart_lease.c: takes, renews and releases the lease on restarts.
 *
 * The command blocks for long times, so a child process renews the lease. The child exits when its
 * pipe from the command closes. An interrupted command does not release the lease, because the
 * daemon that it has stopped last may still be draining.
 */
#include "tool/link/restart_lease.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "io/entropy.h"
#include "io/log.h"
#include "io/memory.h"
#include "tool/link/admin_request.h"

enum { RENEW_MS = 2000, RETRY_US = 250000, MARGIN_US = 2000000, REASON_BYTES_MAX = 256 };

static enum status lease_request(const struct restart_lease *lease, enum admin_command command,
                                 char reason_out[REASON_BYTES_MAX]) {
    struct heap heap;
    struct arena arena;
    heap_open(&heap);
    arena_open(&arena, &heap.source, 0);
    const struct admin request = {
        .command = (uint8_t)command, .number = lease->id, .name = slice_of_text(lease->holder)};
    const struct admin_result result = admin_request(lease->deployment, &request, &arena);
    snprintf(reason_out, REASON_BYTES_MAX, "%s", result.reason);
    arena_close(&arena);
    heap_close(&heap);
    return result.status;
}

static _Noreturn void lease_renew_until_closed(const struct restart_lease *lease, int fd) {
    char reason[REASON_BYTES_MAX];
    struct pollfd command = {.fd = fd, .events = POLLIN};
    while (poll(&command, 1, RENEW_MS) <= 0)
        if (lease_request(lease, ADMIN_LEASE_RESTARTS, reason) == STATUS_DUPLICATE) break;
    _exit(0);
}

static void lease_start_renewer(struct restart_lease *lease) {
    int fds[2];
    if (pipe2(fds, O_CLOEXEC) != 0) die_errno("cannot create a pipe");
    fflush(stdout);
    lease->renewer_pid = fork();
    if (lease->renewer_pid < 0) die_errno("cannot start a process");
    lease->renewer_fd = fds[1];
    close(fds[lease->renewer_pid == 0 ? 1 : 0]);
    if (lease->renewer_pid == 0) lease_renew_until_closed(lease, fds[0]);
}

bool restart_lease_take(struct restart_lease *lease, const struct deployment *deployment,
                        const char *command) {
    char reason[REASON_BYTES_MAX];
    const char *host = deployment->host.name;
    *lease = (struct restart_lease){.deployment = deployment, .id = entropy_u64() | 1};
    snprintf(lease->holder, sizeof lease->holder, "`%s` (pid %d%s%.100s)", command, (int)getpid(),
             host[0] == '\0' ? "" : " on ", host);
    enum status status = lease_request(lease, ADMIN_LEASE_RESTARTS, reason);
    uint64_t until_us = clock_monotonic_us() + ADMIN_LEASE_US + MARGIN_US;
    if (status == STATUS_DUPLICATE) printf("waiting, because %s, or was interrupted\n", reason);
    fflush(stdout);
    while (status == STATUS_DUPLICATE && clock_monotonic_us() < until_us) {
        usleep(RETRY_US);
        status = lease_request(lease, ADMIN_LEASE_RESTARTS, reason);
    }
    if (status == STATUS_OK)
        lease_start_renewer(lease);
    else
        log_error("nothing was restarted, because %s%s", reason,
                  status == STATUS_DUPLICATE ? ". Try again when it has finished." : "");
    return status == STATUS_OK;
}

bool restart_lease_confirm(const struct restart_lease *lease) {
    char reason[REASON_BYTES_MAX];
    enum status status = lease_request(lease, ADMIN_LEASE_RESTARTS, reason);
    if (status != STATUS_OK) log_error("the rolling restart ends early, because %s", reason);
    return status == STATUS_OK;
}

void restart_lease_give(struct restart_lease *lease) {
    char reason[REASON_BYTES_MAX];
    close(lease->renewer_fd);
    (void)waitpid(lease->renewer_pid, NULL, 0);
    (void)lease_request(lease, ADMIN_RELEASE_RESTARTS, reason);
}
