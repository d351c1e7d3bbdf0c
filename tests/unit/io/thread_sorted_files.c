/* thread_sorted_files.c: a pool of threads writes, reads and removes more sorted files than the
 * process may have descriptors. */
#include <sched.h>
#include <stdlib.h>
#include <sys/resource.h>

#include "io/file.h"
#include "io/sorted_files.h"
#include "io/worker.h"

enum { THREADS = 4, FILES = 150, DESCRIPTORS = 48 };

static struct sorted_files *files;
static struct worker_job jobs[FILES];
static cpu_set_t all_processors;
static uint32_t done_count;

/* Each file contains its own number. */
static enum status read_back(uint64_t number) {
    uint8_t bytes[2 * sizeof number];
    size_t size = sizeof bytes;
    enum status status = sorted_files_read(files, number, 0, bytes, &size);
    if (status == STATUS_OK)
        CHECK(slice_equal(slice_of(bytes, size), slice_of(&number, sizeof number)));
    return status;
}

static void job_run(struct worker_job *job) {
    const uint64_t number = (uint64_t)(job - jobs);
    cpu_set_t processors;
    CHECK(sched_getaffinity(0, sizeof processors, &processors) == 0);
    CHECK(CPU_EQUAL(&processors, &all_processors));
    CHECK(sorted_files_write(files, number, 0, slice_of(&number, sizeof number), 0) == STATUS_OK);
    CHECK(read_back(number) == STATUS_NOT_FOUND);
    CHECK(sorted_files_publish(files, number) == STATUS_OK);
    for (uint64_t other = 0; other < FILES; other++) CHECK(read_back(other) != STATUS_CORRUPT);
    CHECK(read_back(number) == STATUS_OK);
    if (number % 2 == 0) return;
    sorted_files_remove(files, number);
    CHECK(read_back(number) == STATUS_NOT_FOUND);
}

static void job_done(struct worker_job *job) {
    (void)job;
    done_count++;
}

static void pin_this_thread(void) {
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET(sched_getcpu(), &one);
    CHECK(sched_getaffinity(0, sizeof all_processors, &all_processors) == 0);
    CHECK(sched_setaffinity(0, sizeof one, &one) == 0);
}

int main(void) {
    char directory[] = "/tmp/tessera-sorted-XXXXXX";
    CHECK(mkdtemp(directory) != NULL);
    CHECK(setrlimit(RLIMIT_NOFILE, &(struct rlimit){DESCRIPTORS, DESCRIPTORS}) == 0);
    files = sorted_files_open(directory);
    /* These bytes would show in the later file of that number, unless the restart removes them. */
    CHECK(sorted_files_write(files, 0, 0, SLICE_LITERAL("left by a crash"), 0) == STATUS_OK);
    sorted_files_close(files);
    files = sorted_files_open(directory);
    struct loop *loop = loop_open();
    struct worker *pool = worker_open_pool(loop, THREADS, NULL);
    pin_this_thread();
    for (uint32_t i = 0; i < FILES; i++) {
        jobs[i] = (struct worker_job){.run = job_run, .done = job_done};
        worker_submit(pool, &jobs[i]);
    }
    worker_close(pool);
    CHECK(done_count == FILES);
    loop_close(loop);
    sorted_files_close(files);
    return directory_remove(directory) ? 0 : 1;
}
