/* spatial_workers.c: a pool of tessera-spatial processes, each of which serves one fiber at a time.
 *
 * A fiber takes a worker, exchanges one request and reply with it, and hands it to the first fiber
 * in the queue that may have it. A worker whose exchange was interrupted is killed.
 *
 * The worker's heap counts as memory of the statement. Its size cannot be foreseen, so a job that
 * exhausts it runs again with at least twice as much, as long as the statement has room.
 */
#include "server/front/spatial_workers.h"

#include <sched.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/meter.h"
#include "base/work_budget.h"
#include "io/log.h"
#include "io/socket.h"
#include "server/process/program.h"

#define WORKERS_MAX         4
#define ACCOUNT_WORKERS_MAX (WORKERS_MAX - 1)
#define HEAP_PER_INPUT_BYTE 8
#define HEAP_STEP_BYTES     (8 * MIB)
#define HEAP_BYTES_MAX      (16 * GIB)

struct spatial_worker {
    struct loop_watch watch; /* It is open while there is a process. */
    pid_t pid;               /* 0 if there is no process */
    enum status failure;     /* Unless it is OK, the process is ending for this reason. */
    struct waiter *owner;
};

struct spatial_workers {
    struct spatial_engine engine;
    struct loop *loop;
    cpu_set_t processors[16]; /* The CPU affinity from before the event loop was pinned. */
    struct spatial_worker workers[WORKERS_MAX];
    struct list queue; /* of struct claim, at most one for each fiber */
};

struct claim {
    struct list_link link;
    struct waiter *waiter;
    struct spatial_worker *worker; /* NULL until the claim is granted */
};

/* ---- processes ---- */

/* If the process has yet to end, its closed socket brings the loop here again. */
static void worker_reap(struct spatial_worker *worker, int wait_options) {
    const int fd = worker->watch.fd;
    int how = 0;
    kill(worker->pid, SIGKILL);
    if (waitpid(worker->pid, &how, wait_options) == 0) return;
    if (wait_options == WNOHANG &&
        (worker->failure == STATUS_OK || worker->failure == STATUS_UNAVAILABLE))
        log_warning("tessera-spatial (pid %d) has died with %s %d. The next call starts another.",
                    (int)worker->pid, WIFSIGNALED(how) ? "signal" : "exit status",
                    WIFSIGNALED(how) ? WTERMSIG(how) : WEXITSTATUS(how));
    loop_watch_close(&worker->watch);
    close(fd);
    worker->pid = 0;
    worker->failure = STATUS_OK;
}

/* A dying process closes its socket after it has freed its memory. It is reaped only then, so that
 * the loop does not wait for that. */
static void on_ready(struct loop_watch *watch, enum loop_interest what) {
    (void)what;
    struct spatial_worker *worker = CONTAINER_OF(watch, struct spatial_worker, watch);
    uint8_t unread[16 * KIB];
    size_t size;
    if (worker->owner != NULL) waiter_wake(worker->owner);
    if (worker->owner != NULL && worker->failure == STATUS_OK)
        loop_watch_want(watch, LOOP_NOTHING);
    else if (socket_receive(watch->fd, unread, sizeof unread, &size) == STATUS_END)
        worker_reap(worker, WNOHANG);
}

/* A worker inherits only these variables, because others may hold passwords and keys. */
static const char *const inherited[] = {
    "LD_LIBRARY_PATH=", "ASAN_OPTIONS=", "TSAN_OPTIONS=", "UBSAN_OPTIONS="};

static void environment_select(char **selected) {
    for (size_t i = 0; i < ARRAY_COUNT(inherited); i++) {
        char **variable = environ;
        while (*variable != NULL && strncmp(*variable, inherited[i], strlen(inherited[i])) != 0)
            variable++;
        if (*variable != NULL) *selected++ = *variable;
    }
    *selected = NULL;
}

static int spawn(int fd, pid_t *pid_out) {
    char path[PATH_MAX], protocol[] = SPATIAL_PROTOCOL;
    program_path("tessera-spatial", path);
    char *const arguments[] = {path, protocol, NULL};
    char *environment[ARRAY_COUNT(inherited) + 1];
    environment_select(environment);
    posix_spawn_file_actions_t actions;
    int error = posix_spawn_file_actions_init(&actions);
    if (error != 0) return error;
    error = posix_spawn_file_actions_adddup2(&actions, fd, STDIN_FILENO);
    if (error == 0) error = posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
    if (error == 0) error = posix_spawn(pid_out, path, &actions, NULL, arguments, environment);
    posix_spawn_file_actions_destroy(&actions);
    return error;
}

static enum status worker_start(struct spatial_workers *pool, struct spatial_worker *worker) {
    while (worker->failure != STATUS_OK)
        if (waiter_wait(worker->owner, WAIT_WORKER) != WAIT_WOKEN) return STATUS_CANCELLED;
    if (worker->pid != 0) return STATUS_OK;
    int fds[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, fds) != 0)
        return STATUS_UNAVAILABLE;
    const int error = spawn(fds[1], &worker->pid);
    close(fds[1]);
    if (error != 0) {
        log_warning("cannot start tessera-spatial: %s", strerror(error));
        close(fds[0]);
        return STATUS_UNAVAILABLE;
    }
    (void)sched_setaffinity(worker->pid, sizeof pool->processors, pool->processors);
    loop_watch_open(&worker->watch, pool->loop, fds[0], on_ready);
    return STATUS_OK;
}

/* ---- one exchange ---- */

static enum status transfer(struct spatial_worker *worker, enum loop_interest direction,
                            struct slice bytes) {
    while (bytes.size > 0) {
        size_t size = 0;
        const int fd = worker->watch.fd;
        const enum status status = direction == LOOP_WRITE
                                       ? socket_send(fd, bytes, &size)
                                       : socket_receive(fd, (void *)bytes.data, bytes.size, &size);
        if (status == STATUS_END) return STATUS_UNAVAILABLE;
        if (status == STATUS_BUSY) {
            loop_watch_want(&worker->watch, direction);
            if (waiter_wait(worker->owner, WAIT_WORKER) != WAIT_WOKEN) return STATUS_CANCELLED;
            continue;
        }
        waiter_count(worker->owner, work_of_copy(size));
        bytes = slice_part(bytes, size, bytes.size);
    }
    return STATUS_OK;
}

static enum status exchange(struct spatial_worker *worker, struct arena *arena,
                            struct spatial_job *job, struct spatial_reply *reply) {
    enum status status = transfer(worker, LOOP_WRITE, slice_of(&job->request, sizeof job->request));
    for (size_t i = 0; i < SPATIAL_INPUTS_MAX && status == STATUS_OK; i++)
        status = transfer(worker, LOOP_WRITE, job->inputs[i]);
    if (status == STATUS_OK) status = transfer(worker, LOOP_READ, slice_of(reply, sizeof *reply));
    if (status != STATUS_OK) return status;
    if (reply->status == STATUS_FULL || !arena_has_room(arena, reply->size)) return STATUS_FULL;
    /* An exploited worker could send any number. */
    if (reply->status != STATUS_OK && reply->status != STATUS_INVALID &&
        reply->status != STATUS_UNSUPPORTED)
        return STATUS_UNAVAILABLE;
    job->result = slice_of(arena_alloc(arena, reply->size), reply->size);
    return transfer(worker, LOOP_READ, job->result);
}

/* ---- the queue ---- */

/* Gives the claim a free worker, unless its account has its share already. */
static bool claim_grant(struct spatial_workers *pool, struct claim *claim) {
    struct spatial_worker *idle = NULL;
    uint32_t held_count = 0;
    for (size_t i = WORKERS_MAX; i-- > 0;) {
        const struct waiter *owner = pool->workers[i].owner;
        if (owner == NULL) idle = &pool->workers[i];
        held_count += owner != NULL && owner->entry.flow == claim->waiter->entry.flow;
    }
    if (idle == NULL || held_count >= ACCOUNT_WORKERS_MAX) return false;
    idle->owner = claim->waiter;
    claim->worker = idle;
    return true;
}

/* Returns NULL if the statement is killed while it waits. */
static struct spatial_worker *worker_take(struct spatial_workers *pool, struct waiter *waiter) {
    struct claim claim = {.waiter = waiter};
    if (claim_grant(pool, &claim)) return claim.worker;
    list_push_last(&pool->queue, &claim.link);
    while (claim.worker == NULL && waiter_wait(waiter, WAIT_WORKER) == WAIT_WOKEN) continue;
    list_remove(&claim.link);
    return claim.worker;
}

static void worker_give(struct spatial_workers *pool, struct spatial_worker *worker) {
    worker->owner = NULL;
    if (worker->pid != 0) loop_watch_want(&worker->watch, LOOP_READ);
    LIST_EACH(link, &pool->queue) {
        struct claim *claim = CONTAINER_OF(link, struct claim, link);
        if (claim->worker == NULL && claim_grant(pool, claim)) waiter_wake(claim->waiter);
    }
}

static enum status run_once(struct spatial_workers *pool, struct waiter *waiter,
                            struct arena *arena, struct spatial_job *job) {
    struct spatial_reply reply = {0};
    struct spatial_worker *worker = worker_take(pool, waiter);
    if (worker == NULL) return STATUS_CANCELLED;
    meter_charge(arena->source, job->request.heap_bytes);
    enum status status = worker_start(pool, worker);
    if (status == STATUS_OK) status = exchange(worker, arena, job, &reply);
    if (status != STATUS_OK && worker->pid != 0) {
        worker->failure = status;
        kill(worker->pid, SIGKILL);
    }
    meter_refund(arena->source, job->request.heap_bytes);
    worker_give(pool, worker);
    return status == STATUS_OK ? (enum status)reply.status : status;
}

static enum status run_job(struct spatial_engine *engine, struct waiter *waiter,
                           struct arena *arena, struct spatial_job *job) {
    struct spatial_request *request = &job->request;
    for (size_t i = 0; i < SPATIAL_INPUTS_MAX; i++) {
        if (job->inputs[i].size > UINT32_MAX) return STATUS_FULL;
        request->input_sizes[i] = (uint32_t)job->inputs[i].size;
        request->heap_bytes += HEAP_PER_INPUT_BYTE * job->inputs[i].size;
    }
    enum status status = STATUS_FULL;
    while (status == STATUS_FULL && request->heap_bytes <= HEAP_BYTES_MAX &&
           !arena_over_budget(arena) && arena_has_room(arena, request->heap_bytes)) {
        status = run_once(CONTAINER_OF(engine, struct spatial_workers, engine), waiter, arena, job);
        request->heap_bytes = 2 * request->heap_bytes + HEAP_STEP_BYTES;
    }
    return status;
}

struct spatial_engine *spatial_workers_open(struct loop *loop) {
    struct spatial_workers *pool = calloc(1, sizeof *pool);
    if (pool == NULL) die_no_memory("the spatial workers");
    pool->engine.run_job = run_job;
    pool->loop = loop;
    (void)sched_getaffinity(0, sizeof pool->processors, pool->processors);
    list_open(&pool->queue);
    return &pool->engine;
}

void spatial_workers_close(struct spatial_engine *engine) {
    struct spatial_workers *pool = CONTAINER_OF(engine, struct spatial_workers, engine);
    for (size_t i = 0; i < WORKERS_MAX; i++)
        if (pool->workers[i].pid != 0) worker_reap(&pool->workers[i], 0);
    free(pool);
}
