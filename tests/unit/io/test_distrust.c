/* test_distrust.c: tests that cached pages are dropped after a failed fsync. They need a real disk,
 * because tmpfs has no pages that it could drop. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "io/distrust.h"
#include "io/file.h"

#define FILE_BYTES ((size_t)1 << 20)

static char directory[64], path[96], mark[96];

static void setup(void) {
    snprintf(directory, sizeof directory, "/var/tmp/tessera-distrust-XXXXXX");
    cr_assert_not_null(mkdtemp(directory));
    snprintf(path, sizeof path, "%s/log", directory);
    snprintf(mark, sizeof mark, "%s/unsynced", directory);
    uint8_t *bytes = calloc(1, FILE_BYTES);
    bytes[FILE_BYTES - 1] = 7;
    cr_assert_eq(file_write(path, slice_of(bytes, FILE_BYTES)), STATUS_OK);
    free(bytes);
}

static void teardown(void) {
    char command[128];
    snprintf(command, sizeof command, "rm -r %s", directory);
    cr_assert_eq(system(command), 0);
}

TestSuite(distrust, .init = setup, .fini = teardown);

static uint32_t pages_held(void) {
    unsigned char pages[FILE_BYTES / 4096];
    uint32_t held = 0;
    int fd = open(path, O_RDONLY);
    void *file = mmap(NULL, FILE_BYTES, PROT_READ, MAP_SHARED, fd, 0);
    cr_assert_eq(mincore(file, FILE_BYTES, pages), 0);
    for (size_t i = 0; i < sizeof pages; i++) held += pages[i] & 1;
    munmap(file, FILE_BYTES);
    close(fd);
    return held;
}

static int status_of_a_failed_sync(void) {
    int pid = fork(), status = 0;
    if (pid == 0) die_unsynced(directory, "as if a sync had failed");
    cr_assert_eq(waitpid(pid, &status, 0), pid);
    return WEXITSTATUS(status);
}

Test(distrust, files_are_read_from_memory_as_long_as_syncs_succeed) {
    cr_assert_gt(pages_held(), 0);
    directory_drop_unsynced_pages(directory, NULL);
    cr_assert_gt(pages_held(), 0);
}

Test(distrust, a_failed_sync_also_covers_the_subdirectory) {
    char subdirectory[80], moved[sizeof path];
    snprintf(subdirectory, sizeof subdirectory, "%s/redo", directory);
    snprintf(moved, sizeof moved, "%s/log", subdirectory);
    cr_assert_eq(directory_make(subdirectory), STATUS_OK);
    cr_assert_eq(rename(path, moved), 0);
    memcpy(path, moved, sizeof path);
    cr_assert_eq(status_of_a_failed_sync(), EXIT_UNSYNCED);
    cr_assert_gt(pages_held(), 0);
    directory_drop_unsynced_pages(directory, "redo");
    cr_assert_eq(pages_held(), 0);
}

Test(distrust, cached_pages_are_dropped_once_after_a_failed_sync) {
    struct slice bytes;
    cr_assert_eq(status_of_a_failed_sync(), EXIT_UNSYNCED);
    cr_assert(file_exists(mark));
    cr_assert_gt(pages_held(), 0);
    directory_drop_unsynced_pages(directory, NULL);
    cr_assert_eq(pages_held(), 0);
    cr_assert_not(file_exists(mark));
    cr_assert_eq(file_read(path, FILE_BYTES, &bytes), STATUS_OK);
    cr_assert_eq(bytes.data[FILE_BYTES - 1], 7);
    free((void *)(uintptr_t)bytes.data);
}
