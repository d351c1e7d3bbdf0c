/* test_direct_write.c: tests that direct writes (LOOP-END-2) leave the same file as the thread,
 * and that a power failure would keep all that a synced write has promised.
 *
 * The linker replaces the ring by a fake one, which writes as late as it may. `durable` is what a
 * power failure would leave of the file.
 */
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/random.h"
#include "io/disk.h"
#include "io/disk/direct_write.h"

enum { FILE_BYTES = 1 << 20, EXTEND_BYTES = 96 << 10, SECTOR_BYTES = 512 };

static struct {
    bool refuses_direct, lacks_ring, is_writing;
    uint32_t declined_percent, direct_count, tried_count;
    int event_fd, fd;
    uint64_t offset, now_us, late_count;
    struct slice bytes;
} kernel;
static uint8_t durable[FILE_BYTES + 16], stored[sizeof durable], model[FILE_BYTES];
static struct random generator;
static char directory[64];
static uint32_t pending_count;

int __wrap_fdatasync(int fd);
uint64_t __wrap_clock_monotonic_us(void);
int __real_ownership_open_at(int directory_fd, const char *path, const char *name, int flags);
int __wrap_ownership_open_at(int directory_fd, const char *path, const char *name, int flags);
struct uring *__wrap_uring_open(int event_fd);
void __wrap_uring_close(struct uring *ring);
bool __wrap_uring_write(struct uring *ring, int fd, uint64_t offset, struct slice bytes);
bool __wrap_uring_take(struct uring *ring, int32_t *result_out);

uint64_t __wrap_clock_monotonic_us(void) { return kernel.now_us; }

int __wrap_fdatasync(int fd) { return pread(fd, durable, sizeof durable, 0) < 0 ? -1 : 0; }

int __wrap_ownership_open_at(int directory_fd, const char *path, const char *name, int flags) {
    errno = EINVAL;
    if ((flags & O_DIRECT) != 0 && kernel.refuses_direct) return -1;
    return __real_ownership_open_at(directory_fd, path, name, flags & ~O_DIRECT);
}

struct uring *__wrap_uring_open(int event_fd) {
    kernel.event_fd = event_fd;
    return kernel.lacks_ring ? NULL : (struct uring *)&kernel;
}

void __wrap_uring_close(struct uring *ring) { (void)ring; }

bool __wrap_uring_write(struct uring *ring, int fd, uint64_t offset, struct slice bytes) {
    (void)ring;
    cr_assert_not(kernel.is_writing);
    cr_assert_eq((offset | bytes.size | (uintptr_t)bytes.data) % DIRECT_PAGE_BYTES, 0);
    cr_assert_leq(offset + bytes.size, (uint64_t)lseek(fd, 0, SEEK_END));
    cr_assert_eq(fcntl(fd, F_GETFL) & O_DSYNC, O_DSYNC);
    kernel.tried_count++;
    kernel.is_writing = true;
    kernel.fd = fd;
    kernel.offset = offset;
    kernel.bytes = bytes;
    return eventfd_write(kernel.event_fd, 1) == 0;
}

bool __wrap_uring_take(struct uring *ring, int32_t *result_out) {
    (void)ring;
    kernel.is_writing = false;
    *result_out = -EAGAIN;
    if (random_below(&generator, 100) < kernel.declined_percent) return true;
    *result_out =
        (int32_t)pwrite(kernel.fd, kernel.bytes.data, kernel.bytes.size, (off_t)kernel.offset);
    memcpy(durable + kernel.offset, kernel.bytes.data, kernel.bytes.size);
    kernel.now_us += ++kernel.direct_count == kernel.late_count ? 3000 : 100;
    return true;
}

static void on_done(struct disk_job *job) {
    cr_assert_eq(job->status, STATUS_OK);
    pending_count--;
}

static void submit(struct disk *disk, struct disk_job *job) {
    job->done = on_done;
    snprintf(job->name, sizeof job->name, "log");
    pending_count++;
    disk_submit(disk, job);
}

static void await_jobs(struct loop *loop) {
    while (pending_count > 0) loop_turn(loop, UINT64_MAX);
}

static void assert_durable(uint64_t size) {
    char path[128];
    snprintf(path, sizeof path, "%s/log", directory);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    cr_assert_eq(pread(fd, stored, size, 0), (ssize_t)size);
    cr_assert_arr_eq(stored, durable, size, "a power failure would lose a promised byte");
    close(fd);
}

/* Appends batches as the redo log does: zeros lie ahead of them, and fill each new page. */
static void append_batches(struct loop *loop, struct disk *disk) {
    static const uint8_t zeros[EXTEND_BYTES];
    for (uint64_t at = 0, file_bytes = 0; at < FILE_BYTES - 2 * EXTEND_BYTES;) {
        const uint64_t size = SECTOR_BYTES * (1 + random_below(&generator, 10));
        const uint64_t rest = -(at + size) % DIRECT_PAGE_BYTES;
        const bool syncs = random_below(&generator, 10) > 0;
        for (uint64_t i = 0; i < size; i++) model[at + i] = (uint8_t)random_below(&generator, 256);
        struct disk_job extension,
            batch = {.kind = syncs ? DISK_JOB_WRITE_SYNC : DISK_JOB_WRITE,
                     .offset = at,
                     .bytes = slice_of(model + at,
                                       size + (size + rest >= DIRECT_PAGE_BYTES ? rest : 0))};
        file_bytes = MAX(file_bytes, at + batch.bytes.size);
        submit(disk, &batch);
        at += size;
        if (file_bytes - at < EXTEND_BYTES / 2) {
            extension = (struct disk_job){.kind = DISK_JOB_WRITE,
                                          .offset = file_bytes,
                                          .bytes = slice_of(zeros, EXTEND_BYTES)};
            submit(disk, &extension);
            file_bytes += EXTEND_BYTES;
        }
        await_jobs(loop);
        if (syncs) assert_durable(at);
    }
}

static void run(uint64_t seed) {
    char command[96];
    random_open(&generator, seed);
    snprintf(directory, sizeof directory, "/tmp/tessera-direct-XXXXXX");
    cr_assert_not_null(mkdtemp(directory));
    struct loop *loop = loop_open();
    struct disk *disk = disk_open(loop, directory, NULL);
    append_batches(loop, disk);
    struct disk_job read = {.kind = DISK_JOB_READ, .size = FILE_BYTES - 2 * EXTEND_BYTES};
    submit(disk, &read);
    await_jobs(loop);
    cr_assert_eq(read.size_read, read.size);
    cr_assert_arr_eq(read.read_bytes, model, read.size);
    free(read.read_bytes);
    disk_close(disk);
    loop_close(loop);
    snprintf(command, sizeof command, "rm -r %s", directory);
    cr_assert_eq(system(command), 0);
}

Test(direct_write, synced_appends_are_durable) {
    run(1);
    cr_assert_gt(kernel.direct_count, 0);
}

Test(direct_write, encrypted_appends_are_durable_and_readable) {
    data_file_set_key((const uint8_t[DATA_KEY_BYTES]){1, [40] = 2});
    run(2);
    cr_assert_gt(kernel.direct_count, 0);
    cr_assert_arr_neq(durable, model, SECTOR_BYTES);
}

Test(direct_write, the_thread_repeats_declined_writes) {
    kernel.declined_percent = 20;
    run(3);
    cr_assert_gt(kernel.tried_count, kernel.direct_count);
}

Test(direct_write, a_file_system_that_declines_all_is_seldom_asked) {
    kernel.declined_percent = 100;
    run(4);
    cr_assert(kernel.tried_count > 0 && kernel.tried_count <= 8);
}

/* Only direct writes advance the clock, so the rest never ends. */
Test(direct_write, the_thread_takes_over_after_a_late_write) {
    kernel.late_count = 20;
    run(7);
    cr_assert_eq(kernel.direct_count, 20);
}

Test(direct_write, the_thread_does_all_without_o_direct) {
    kernel.refuses_direct = true;
    run(5);
    cr_assert_eq(kernel.tried_count, 0);
}

Test(direct_write, the_thread_does_all_without_a_ring) {
    kernel.lacks_ring = true;
    run(6);
    cr_assert_eq(kernel.tried_count, 0);
}
