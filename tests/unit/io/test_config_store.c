/* test_config_store.c: tests for the failures of the configuration store's SQLite database.
 * tests/unit/server/driver/test_config_store.c has the tests that apply to etcd too. */
#include <criterion/criterion.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "io/config_store.h"
#include "io/file.h"

struct asked {
    struct config_job job;
    int done_count;
};

struct world {
    char directory[64], path[96];
    struct loop *loop;
    struct config_store *store;
};

static void world_open(struct world *world) {
    snprintf(world->directory, sizeof world->directory, "/tmp/tessera-config-XXXXXX");
    cr_assert_not_null(mkdtemp(world->directory));
    snprintf(world->path, sizeof world->path, "%s/meta.sqlite", world->directory);
    world->loop = loop_open();
    cr_assert_eq(config_store_open(world->loop, world->path, &world->store), STATUS_OK);
}

static void world_close(struct world *world) {
    char command[128];
    config_store_close(world->store);
    loop_close(world->loop);
    snprintf(command, sizeof command, "rm -r %s", world->directory);
    cr_assert_eq(system(command), 0);
}

static void on_done(struct config_job *job, const struct config_pair *pairs, uint32_t pair_count) {
    (void)pairs;
    (void)pair_count;
    CONTAINER_OF(job, struct asked, job)->done_count++;
}

static enum status ask(struct world *world, struct asked *asked) {
    asked->job.done = on_done;
    config_store_submit(world->store, &asked->job);
    while (asked->done_count == 0) loop_turn(world->loop, UINT64_MAX);
    return asked->job.status;
}

static enum status change(struct world *world, const char *key, const char *value,
                          uint64_t expected) {
    struct config_pair pair = {slice_of_text(key), slice_of_text(value), expected};
    struct asked asked = {.job = {.kind = CONFIG_CHANGE, .pairs = &pair, .pair_count = 1}};
    return ask(world, &asked);
}

Test(config_store, a_file_that_is_not_a_database_is_refused) {
    struct world world;
    struct config_store *store;
    char path[128];
    world_open(&world);
    snprintf(path, sizeof path, "%s/text", world.directory);
    cr_assert_eq(file_write(path, SLICE_LITERAL("this is not a database, it is a longer text")),
                 STATUS_OK);
    cr_assert_eq(config_store_open(world.loop, path, &store), STATUS_CORRUPT);
    cr_assert_eq(config_store_open(world.loop, world.path, &store), STATUS_BUSY);
    world_close(&world);
}

/* ---- injected disk failures ---- */

static sqlite3_vfs *real_vfs;
static sqlite3_io_methods methods;
static bool sync_fails, has_no_room;
static int (*real_sync)(sqlite3_file *file, int flags);
static int (*real_write)(sqlite3_file *file, const void *bytes, int size, sqlite3_int64 offset);

static int file_sync(sqlite3_file *file, int flags) {
    return sync_fails ? SQLITE_IOERR_FSYNC : real_sync(file, flags);
}

static int file_put(sqlite3_file *file, const void *bytes, int size, sqlite3_int64 offset) {
    return has_no_room ? SQLITE_FULL : real_write(file, bytes, size, offset);
}

/* Opens a file whose sync and write the test can make fail. Shape fixed by SQLite. */
static int file_open(sqlite3_vfs *vfs, const char *name, sqlite3_file *file, int flags, int *out) {
    (void)vfs;
    int outcome = real_vfs->xOpen(real_vfs, name, file, flags, out);
    if (outcome != SQLITE_OK) return outcome;
    methods = *file->pMethods;
    real_sync = methods.xSync;
    if (real_sync == file_sync) return SQLITE_CORRUPT;
    methods.xSync = file_sync;
    real_write = methods.xWrite;
    methods.xWrite = file_put;
    file->pMethods = &methods;
    return SQLITE_OK;
}

static void disk_may_fail(void) {
    static sqlite3_vfs vfs;
    real_vfs = sqlite3_vfs_find(NULL);
    vfs = *real_vfs;
    vfs.zName = "failing";
    vfs.xOpen = file_open;
    sqlite3_vfs_register(&vfs, 1);
}

Test(config_store, a_change_fails_on_a_full_disk_and_succeeds_later) {
    struct world world;
    disk_may_fail();
    world_open(&world);
    cr_assert_eq(change(&world, "node/1", "one", 0), STATUS_OK);
    has_no_room = true;
    cr_assert_eq(change(&world, "node/1", "two", 1), STATUS_FULL);
    cr_assert_eq(change(&world, "node/1", "two", 1), STATUS_FULL);
    has_no_room = false;
    cr_assert_eq(change(&world, "node/1", "two", 1), STATUS_OK);
    world_close(&world);
}

/* A failed sync must never be retried (D3). */
Test(config_store, a_failed_sync_ends_the_process, .exit_code = EXIT_UNSYNCED) {
    struct world world;
    char command[128];
    disk_may_fail();
    world_open(&world);
    cr_assert_eq(change(&world, "node/1", "one", 0), STATUS_OK);
    /* The store keeps its files open. */
    snprintf(command, sizeof command, "rm -r %s", world.directory);
    cr_assert_eq(system(command), 0);
    sync_fails = true;
    (void)change(&world, "node/1", "two", 1);
}
