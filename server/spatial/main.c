/* main.c: tessera-spatial, the worker process that runs GEOS and PROJ for a SQL daemon.
 *
 * Its standard input is a socket, on which it answers one request after the other.
 * sql/expr/geometry/README.md has the design.
 */
#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/limits.h"
#include "server/process/setting.h"
#include "server/spatial/operations.h"
#include "server/spatial/sandbox.h"

#define NICENESS       5
#define OWN_HEAP_BYTES (8 * MIB) /* for the libraries' data, and for small jobs */

static struct rlimit inherited_heap;

/* Makes the daemons go first when processors or memory are short. A core file would hold data. */
static bool prepare_process(void) {
    (void)!nice(NICENESS);
    FILE *score = fopen("/proc/self/oom_score_adj", "w");
    if (score != NULL) {
        fputs("1000", score);
        fclose(score);
    }
    return getrlimit(RLIMIT_DATA, &inherited_heap) == 0 && prctl(PR_SET_DUMPABLE, 0) == 0 &&
           prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && fcntl(STDIN_FILENO, F_SETFL, 0) == 0 &&
           dup2(STDIN_FILENO, STDOUT_FILENO) >= 0;
}

static bool read_inputs(struct spatial_job *job) {
    for (size_t i = 0; i < SPATIAL_INPUTS_MAX; i++) {
        const size_t size = job->request.input_sizes[i];
        void *bytes = calloc(size + 1, 1);
        job->inputs[i] = slice_of(bytes, size);
        if (bytes == NULL || fread(bytes, 1, size, stdin) != size) return false;
    }
    return true;
}

static enum status run_in_heap(struct spatial_job *job) {
    struct rlimit heap = inherited_heap;
    /* The sanitizers' shadow memory exceeds any limit. */
    if (!sanitize_address && !sanitize_thread)
        heap.rlim_cur = MIN(heap.rlim_cur, OWN_HEAP_BYTES + job->request.heap_bytes);
    if (setrlimit(RLIMIT_DATA, &heap) != 0) return STATUS_UNAVAILABLE;
    errno = 0;
    const enum status status =
        job->request.operation < SPATIAL_TRANSFORM ? planar_run(job) : geodetic_run(job);
    /* A library may report a failed allocation as another error, or go on with a coarser method. */
    const bool is_full = errno == ENOMEM || job->result.size > UINT32_MAX;
    return setrlimit(RLIMIT_DATA, &inherited_heap) != 0 || is_full ? STATUS_FULL : status;
}

static bool answer(struct spatial_job *job) {
    const enum status status = run_in_heap(job);
    const struct spatial_reply reply = {status,
                                        status == STATUS_OK ? (uint32_t)job->result.size : 0};
    fwrite(&reply, sizeof reply, 1, stdout);
    if (reply.size > 0) fwrite(job->result.data, 1, reply.size, stdout);
    return fflush(stdout) == 0 && !ferror(stdout);
}

static int serve(void) {
    if (!prepare_process() || !sandbox_enter()) {
        fputs("tessera-spatial: cannot confine itself. It runs only where the kernel and the "
              "container allow seccomp filters.\n",
              stderr);
        return 1;
    }
    for (bool goes_on = true; goes_on;) {
        struct spatial_job job = {0};
        goes_on = fread(&job.request, sizeof job.request, 1, stdin) == 1 && read_inputs(&job) &&
                  answer(&job);
        for (size_t i = 0; i < SPATIAL_INPUTS_MAX; i++) free((void *)job.inputs[i].data);
        free((void *)job.result.data);
        if (job.request.heap_bytes + job.result.size > 64 * KIB) malloc_trim(0);
    }
    return 0;
}

int main(int argc, char **argv) {
    /* The exit handlers of LeakSanitizer and of a profiling build would fail in the sandbox. */
    if (argc == 2 && strcmp(argv[1], SPATIAL_PROTOCOL) == 0) _exit(serve());
    if (argc == 2 && strcmp(argv[1], "--version") == 0) {
        setting_print_version("tessera-spatial");
        return 0;
    }
    const bool wants_help =
        argc == 2 && (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0);
    fputs("Usage: tessera-spatial PROTOCOL\n\n"
          "Computes spatial functions for a tessera-sqld of the same release, which starts it.\n",
          wants_help ? stdout : stderr);
    return wants_help ? 0 : 2;
}
