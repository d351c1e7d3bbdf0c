/* machine_store.c: runs a storage node under the driver, with its directory, its row memory and a
 * random seed from the operating system. */
#include <stdlib.h>
#include <string.h>
#include <sys/sysinfo.h>

#include "io/entropy.h"
#include "io/file.h"
#include "io/host_load.h"
#include "io/log.h"
#include "server/driver/peers.h"
#include "server/machines.h"

#define COMPARE_PAUSE_US ((uint64_t)600 * 1000000)
/* The code, the buffers of connections, and what malloc retains for each thread, as measured. */
#define PROCESS_BYTES (36 * MIB)

/* Returns the reserve for the redo log (D6). A small disk gets a smaller one, so that most of it
 * stays usable. */
static uint64_t reserve_bytes_for(struct disk_identity disk) {
    return disk.total_bytes == 0 ? 16 * MIB : MAX(MIN(disk.total_bytes / 32, 16 * MIB), MIB);
}

/* Tests choose a variant through the environment, which reaches every daemon that they start. */
static bool tests_force_spills(void) {
    const char *value = getenv("TESSERA_TEST_SPILLS");
    return value != NULL && strcmp(value, "1") == 0;
}

/* Only eviction makes a transaction spill, so forced spills need one of the tests' modes. */
static enum eviction_mode eviction_mode_of_tests(void) {
    const char *mode = getenv("TESSERA_TEST_EVICTION");
    if (mode == NULL) return tests_force_spills() ? EVICT_ALWAYS : EVICT_WHEN_SHORT;
    if (strcmp(mode, "always") == 0) return EVICT_ALWAYS;
    return strcmp(mode, "random") == 0 ? EVICT_AT_RANDOM : EVICT_WHEN_SHORT;
}

static uint32_t host_idle_percent(void) {
    static struct host_load load; /* A process has one store. */
    return host_load_idle_percent(&load, "/proc/uptime", (uint32_t)get_nprocs());
}

static void step_store(void *machine, const struct event *event, struct effects *out) {
    if (store_wants_host_load(machine, event->now_us))
        store_set_host_load(machine, event->now_us, host_idle_percent());
    if (store_wants_wall_offset(machine, event->now_us))
        store_set_wall_offset(machine, event->now_us, clock_wall_us() - clock_monotonic_us());
    const uint64_t since_ns = store_wants_step_time(machine, event) ? clock_monotonic_ns() : 0;
    store_step(machine, event, out);
    if (since_ns != 0) store_set_step_time(machine, clock_monotonic_ns() - since_ns);
}
static size_t unsent_bytes(void *peers, uint16_t node) { return peers_unsent_bytes(peers, node); }
static struct scheduler *scheduler_of_store(void *machine) { return store_scheduler(machine); }
static bool store_wants_precision(const void *machine) { return store_holds_commits(machine); }
static void describe_store(const void *machine, struct json_builder *json) {
    store_describe(machine, json);
}

struct store *machines_open_store(struct daemon *daemon, const char *directory,
                                  const char *node_name, uint16_t node,
                                  struct driven **driven_out) {
    machines_make_directory(directory);
    struct driven *driven = machines_add(daemon, &(struct machine_options){
                                                     .node = node,
                                                     .name = "store",
                                                     .step = step_store,
                                                     .describe = describe_store,
                                                     .scheduler = scheduler_of_store,
                                                     .wants_precision = store_wants_precision,
                                                     .disk_directory = directory,
                                                 });
    size_t memory_bytes =
        daemon->options.memory_bytes / MEMORY_ALIGNMENT_BYTES * MEMORY_ALIGNMENT_BYTES;
    size_t spare_bytes =
        store_spare_bytes(memory_bytes) / MEMORY_ALIGNMENT_BYTES * MEMORY_ALIGNMENT_BYTES;
    if (memory_bytes < STORE_HELD_BYTES_MIN)
        log_print(LOG_LEVEL_WARNING,
                  "a storage daemon cannot stay within %zu MiB of memory, and may take about 100 "
                  "MiB under load. Raise --memory, or leave that much free on this host.",
                  (size_t)(memory_bytes / MIB));
    const struct disk_identity disk = disk_identity_of(directory);
    daemon->hypervisor = hypervisor_detect("/proc/cpuinfo");
    const struct store_options store_options = {
        .node = node,
        .node_name = slice_of_text(node_name),
        .node_address = daemon_address(daemon),
        .node_host = daemon_host(daemon),
        .timeout_scale = (uint32_t)daemon->options.timeout_scale,
        .lease_us = daemon->options.skips_leases ? 0 : STORE_LEASE_US,
        .clock_may_stop = daemon->hypervisor != HYPERVISOR_ABSENT && !daemon->options.trusts_clocks,
        .directory = slice_of_text(directory),
        .disk_id = disk.id,
        .disk_reserve_bytes = reserve_bytes_for(disk),
        .compare_pause_us = COMPARE_PAUSE_US,
        .registration_nonce = entropy_u64(),
        .memory = memory_reserve(memory_bytes + spare_bytes),
        .memory_bytes = memory_bytes,
        .memory_spare_bytes = spare_bytes,
        .process_bytes = PROCESS_BYTES,
        .discard_pages = memory_discard,
        .prefault_pages = memory_prefault,
        .unsent_bytes = unsent_bytes,
        .links = driver_peers(daemon->driver),
        .source = &daemon->heap.source,
        .step_rows = (uint32_t)daemon->options.batch_rows,
        .eviction_mode = eviction_mode_of_tests(),
        .spills_only_large = !tests_force_spills(),
        .pairs_writes = true,
        .seed = entropy_u64(),
    };
    struct store *store = store_open(&store_options, clock_monotonic_us(), driven_effects(driven));
    driven_start(driven, store);
    *driven_out = driven;
    return store;
}
