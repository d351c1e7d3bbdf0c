/* stored.c: the main program of tessera-stored, the storage daemon, which holds replicas of shards.
 */
#include <limits.h>
#include <sched.h>
#include <unistd.h>

#include "io/log.h"
#include "server/driver/discard.h"
#include "server/machines.h"
#include "server/process/program.h"

/* The row cache shrinks this early, because the copies of a few wide rows arrive in one turn. */
#define HEADROOM_BYTES (12 * MIB)

static const char usage[] =
    "tessera-stored --data DIR --node NUMBER --meta ADDRESS --secret-file FILE [options]\n"
    "\n"
    "Runs a storage daemon. It stores rows and their redo log in DIR, and caches rows in memory.";

struct stored {
    struct daemon daemon;
    uint16_t node;
    struct store *store;
    struct driven *driven;
    struct resident_watch resident;
    cpu_set_t processors[16]; /* The CPU affinity from before the event loop was pinned. */
};

static bool stored_is_ready(void *context) {
    const struct stored *stored = context;
    return machines_store_serves(&stored->daemon, stored->node);
}

static void stored_on_turn(void *context) {
    struct stored *stored = context;
    struct resident_watch *watch = &stored->resident;
    if (resident_watch_poll(watch, clock_monotonic_us()))
        watch->is_pressed = store_set_resident(stored->store, watch->bytes, watch->budget_bytes);
}

static bool stored_drain(void *context, uint64_t until_us) {
    struct stored *stored = context;
    store_drain(stored->store, clock_monotonic_us(), until_us, driven_effects(stored->driven));
    driven_carry_out(stored->driven);
    return store_is_drained(stored->store);
}

/* Runs this program again in the same process, so that the daemon starts without its present files
 * whether or not it has a supervisor. If that fails, the next start discards them. */
static void stored_rebuild(const struct stored *stored, char **arguments) {
    char program[PATH_MAX];
    if (driver_stop_kind(stored->daemon.driver) == STOP_ERASE)
        discard_request_erasure(stored->daemon.options.data);
    else
        discard_request(stored->daemon.options.data);
    (void)sched_setaffinity(0, sizeof stored->processors, stored->processors);
    program_own_path(program);
    execv(program, arguments);
    log_error("cannot run %s again. Start this daemon to continue the rebuild.", program);
}

int main(int argument_count, char **arguments) {
    struct daemon_options options = {
        .node = NODE_STORAGE_FIRST, .name = "store1", .memory_bytes = GIB};
    struct setting settings[DAEMON_SETTING_COUNT];
    struct stored stored = {0};
    daemon_settings(&options, settings);
    struct program_options program = {.name = "tessera-stored",
                                      .group = "stored",
                                      .usage = usage,
                                      .settings = settings,
                                      .setting_count = ARRAY_COUNT(settings)};
    enum setting_outcome outcome = setting_read(&program, argument_count, arguments);
    if (outcome != SETTING_RUN) return outcome == SETTING_SHOWN ? 0 : 1;
    if (options.data == NULL || options.meta == NULL || options.secret_file == NULL)
        die("--data DIR, --meta ADDRESS and --secret-file FILE are required. See --help.");
    (void)sched_getaffinity(0, sizeof stored.processors, stored.processors);
    daemon_open(&stored.daemon, &options, ROLE_STORAGE);
    stored.node = (uint16_t)options.node;
    stored.store = machines_open_store(&stored.daemon, options.data, options.name, stored.node,
                                       &stored.driven);
    stored.daemon.drain = stored_drain;
    stored.daemon.on_turn = stored_on_turn;
    stored.resident.budget_bytes = MAX(options.memory_bytes, STORE_HELD_BYTES_MIN) - HEADROOM_BYTES;
    daemon_connect_controllers(&stored.daemon);
    int exit_status = daemon_run(&stored.daemon, stored_is_ready, &stored);
    daemon_finish(&stored.daemon);
    enum stop_kind kind = driver_stop_kind(stored.daemon.driver);
    if (exit_status != 0 && (kind == STOP_REBUILD || kind == STOP_ERASE))
        stored_rebuild(&stored, arguments);
    setting_close(&program);
    return exit_status;
}
