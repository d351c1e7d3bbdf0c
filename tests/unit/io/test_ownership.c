/* test_ownership.c: tests of the checks on directories and files, as a single user.
 * tests/live/security/test_local_users.py has the tests that need a second user. */
#include <criterion/criterion.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "io/config_store.h"
#include "io/disk.h"
#include "io/file.h"
#include "io/ownership.h"
#include "io/socket.h"

static char directory[] = "/tmp/tessera-ownership-XXXXXX";

static void run(const char *command) { cr_assert_eq(system(command), 0, "%s", command); }

static void setup(void) {
    cr_assert_not_null(mkdtemp(directory));
    cr_assert_eq(chdir(directory), 0);
    cr_assert_not_null(freopen("/dev/null", "w", stderr));
    umask(022);
    run("mkdir data && printf precious >victim");
}

static void teardown(void) {
    char command[128];
    snprintf(command, sizeof command, "rm -r %s", directory);
    run(command);
}

TestSuite(ownership, .init = setup, .fini = teardown, .timeout = 60);

static void expect_victim_unchanged(void) { run("test \"$(cat victim)\" = precious"); }

static mode_t mode_of(const char *path) {
    struct stat facts;
    cr_assert_eq(lstat(path, &facts), 0);
    return facts.st_mode & 07777;
}

Test(ownership, a_directory_that_others_can_write_is_refused) {
    const mode_t modes[] = {0770, 0707, 01777};
    cr_assert(ownership_adopt("data"));
    for (size_t i = 0; i < ARRAY_COUNT(modes); i++) {
        cr_assert_eq(chmod("data", modes[i]), 0);
        cr_assert_not(ownership_adopt("data"));
        cr_assert_eq(directory_make("data"), STATUS_DENIED);
        cr_assert_eq(file_write("data/file", SLICE_LITERAL("x")), STATUS_DENIED);
    }
    run("rmdir data");
}

Test(ownership, a_parent_that_others_can_write_must_be_sticky) {
    run("chmod 777 data");
    cr_assert_not(ownership_adopt("data/a/b"));
    cr_assert_eq(directory_make("data/a/b"), STATUS_DENIED);
    cr_assert_not(file_exists("data/a"));
    run("chmod 1777 data");
    cr_assert_eq(directory_make("data/a/b"), STATUS_OK);
    cr_assert_eq(mode_of("data/a/b"), 0700);
}

Test(ownership, the_target_of_a_link_on_the_way_is_checked) {
    run("mkdir data/inner && ln -s data/../data/inner relative && ln -s \"$PWD/relative\" "
        "absolute");
    cr_assert(ownership_adopt("absolute/"));
    run("chmod 777 data");
    cr_assert_not(ownership_adopt("relative"));
    cr_assert_not(ownership_adopt("absolute/"));
}

Test(ownership, a_loop_of_links_ends) {
    run("ln -s a b && ln -s b a");
    cr_assert_eq(ownership_open_directory("a", DIRECTORY_MAY_BE_CREATED), -1);
    cr_assert_eq(errno, ELOOP);
}

Test(ownership, no_function_uses_an_unsafe_entry) {
    const char *const plants[] = {"ln -s ../victim data/file", "ln -s ../missing data/file",
                                  "ln victim data/file", "mkfifo data/file",
                                  "touch data/file && chmod 666 data/file"};
    for (size_t i = 0; i < ARRAY_COUNT(plants); i++) {
        struct slice bytes;
        int fd;
        run(plants[i]);
        cr_assert_not(ownership_check_entries("data"), "%s", plants[i]);
        cr_assert_eq(file_read_owned("data/file", 100, &bytes), STATUS_DENIED);
        cr_assert_eq(file_write("data/file", SLICE_LITERAL("x")), STATUS_DENIED);
        cr_assert_eq(file_lock("data/file", &fd, NULL), STATUS_DENIED);
        cr_assert_eq(socket_listen("unix:data/file", SOCKET_EVERYBODY, &fd), STATUS_DENIED);
        cr_assert_eq(ownership_open("data/file", O_WRONLY | O_CREAT), -1);
        cr_assert_eq(errno, EPERM);
        expect_victim_unchanged();
        cr_assert_not(file_exists("missing"));
        run("rm data/file");
    }
    cr_assert(ownership_check_entries("data"));
}

Test(ownership, a_link_in_the_place_of_the_temporary_file_is_replaced) {
    run("ln -s ../victim data/file.new");
    cr_assert_eq(file_write("data/file", SLICE_LITERAL("x")), STATUS_OK);
    expect_victim_unchanged();
    cr_assert_eq(mode_of("data/file"), 0600);
}

Test(ownership, a_linked_liveness_page_is_not_mapped) {
    run("mkdir other && ln -s ../other/page data/page");
    (void)liveness_hold("other/page");
    struct liveness_watcher *watcher = liveness_watcher_open(loop_open(), NULL, NULL);
    liveness_watch(watcher, "data/page", 1);
    run("test $(grep -c other/page /proc/$PPID/maps) = 1");
    liveness_watch(watcher, "other/page", 1);
    run("test $(grep -c other/page /proc/$PPID/maps) = 2");
}

static void job_done(struct disk_job *job) { (void)job; }

Test(ownership, the_disk_does_not_truncate_a_file_through_a_link) {
    run("truncate -s 16M large");
    struct loop *loop = loop_open();
    struct disk *disk = disk_open(loop, "data", NULL);
    run("ln -s ../large data/log && ln large data/log.new");
    struct disk_job job = {.kind = DISK_JOB_REMOVE, .name = "log", .done = job_done};
    disk_submit(disk, &job);
    disk_close(disk);
    loop_close(loop);
    run("rmdir data && test $(stat -c %s large) = 16777216");
}

Test(ownership, the_configuration_store_becomes_private) {
    struct loop *loop = loop_open();
    struct config_store *store;
    run("touch data/meta.sqlite && ln -s ../missing data/linked.sqlite");
    cr_assert_eq(config_store_open(loop, "data/linked.sqlite", &store), STATUS_DENIED);
    cr_assert_eq(config_store_open(loop, "data/meta.sqlite", &store), STATUS_OK);
    cr_assert_eq(mode_of("data/meta.sqlite"), 0600);
    cr_assert_eq(mode_of("data/meta.sqlite-wal"), 0600);
    config_store_close(store);
    loop_close(loop);
}
