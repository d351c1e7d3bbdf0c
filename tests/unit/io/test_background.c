/* test_background.c: tests of io/background.c. The linker replaces some system calls, so the
 * results do not depend on the machine's load. */
#include <criterion/criterion.h>
#include <errno.h>
#include <sched.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/scheduler.h"
#include "io/background.h"
#include "io/file.h"
#include "io/sorted_files.h"

enum { WORK_US = 1000000, PIECE_US = 20 };

static uint64_t wall_us, cpu_us;
static uint64_t wakeup_us; /* The wait for the processor after each sleep. */
static uint64_t sleep_count;

int fake_clock(clockid_t clock, struct timespec *time_out) __asm__("__wrap_clock_gettime");
int fake_clock(clockid_t clock, struct timespec *time_out) {
    const uint64_t us = clock == CLOCK_THREAD_CPUTIME_ID ? cpu_us : wall_us;
    *time_out = (struct timespec){(time_t)(us / 1000000), (long)(us % 1000000 * 1000)};
    return 0;
}

int fake_sleep(useconds_t us) __asm__("__wrap_usleep");
int fake_sleep(useconds_t us) {
    wall_us += us + wakeup_us;
    sleep_count++;
    return 0;
}

static int writeback_error;
static off_t written_back_bytes, piece_bytes_max;

int fake_write_back(int fd, off_t offset, off_t size,
                    unsigned flags) __asm__("__wrap_sync_file_range");
int fake_write_back(int fd, off_t offset, off_t size, unsigned flags) {
    cr_assert(offset == 0 && size == 0 && flags != 0);
    const off_t end = lseek(fd, 0, SEEK_END);
    piece_bytes_max = MAX(piece_bytes_max, end - written_back_bytes);
    written_back_bytes = end;
    errno = writeback_error;
    return writeback_error == 0 ? 0 : -1;
}

/* Returns the share of the time for which the work ran, in percent. */
static uint64_t work(enum background_pace pace) {
    const uint64_t begin_us = wall_us;
    sleep_count = 0;
    background_begin(pace);
    for (uint32_t i = 0; i < WORK_US / PIECE_US; i++) {
        wall_us += PIECE_US;
        cpu_us += PIECE_US;
        background_yield(pace);
    }
    return 100 * WORK_US / (wall_us - begin_us);
}

Test(background, only_a_yielding_thread_sleeps_after_each_quantum) {
    cr_assert_eq(work(BACKGROUND_RESTING), 40);
    wall_us += WORK_US;
    cr_assert_eq(work(BACKGROUND_YIELDING), 99);
    cr_assert_eq(sleep_count, WORK_US / SCHEDULER_QUANTUM_US);
    cr_assert_eq(work(BACKGROUND_UNPACED), 100);
}

Test(background, a_thread_keeps_its_share_if_each_sleep_costs_a_time_slice) {
    wakeup_us = 4000;
    const uint64_t percent = work(BACKGROUND_YIELDING);
    cr_assert(percent == 19 || percent == 20);
    cr_assert_eq(work(BACKGROUND_BACKING_OFF), 8);
    cr_assert_eq(work(BACKGROUND_RESTING), 8);
}

Test(background, a_thread_backs_off_only_while_it_wakes_late) {
    wakeup_us = 300;
    cr_assert_eq(work(BACKGROUND_BACKING_OFF), 12);
    cr_assert_eq(work(BACKGROUND_YIELDING), 39);
    wakeup_us = 60;
    cr_assert_geq(work(BACKGROUND_BACKING_OFF), 75);
}

Test(background, urgent_work_gets_its_policy_back) {
    const int policy = sched_getscheduler(0);
    background_yield(BACKGROUND_YIELDING);
    cr_assert_eq(sched_getscheduler(0), policy == SCHED_OTHER ? SCHED_BATCH : policy);
    background_yield(BACKGROUND_UNPACED);
    cr_assert_eq(sched_getscheduler(0), policy);
}

Test(background, a_yielding_thread_writes_a_sorted_file_back_in_small_pieces) {
    static uint8_t bytes[300001];
    char directory[] = "/tmp/tessera-background-XXXXXX";
    cr_assert_not_null(mkdtemp(directory));
    struct sorted_files *files = sorted_files_open(directory);
    background_begin(BACKGROUND_YIELDING);
    for (size_t i = 0; i < 3; i++)
        cr_assert_eq(
            sorted_files_write(files, 1, i * sizeof bytes, slice_of(bytes, sizeof bytes), 0),
            STATUS_OK);
    cr_assert_eq(piece_bytes_max, 128 << 10);
    cr_assert_eq(written_back_bytes, 6 * piece_bytes_max);
    sorted_files_close(files);
    cr_assert(directory_remove(directory));
}

Test(background, a_later_sync_does_not_hide_a_failed_writeback) {
    char path[] = "/tmp/tessera-background-XXXXXX";
    const int fd = mkstemp(path);
    cr_assert_eq(unlink(path), 0);
    writeback_error = EIO;
    cr_assert_not(background_write_back(fd, 0));
    writeback_error = ENOSYS;
    cr_assert(background_write_back(fd, 0));
    close(fd);
}
