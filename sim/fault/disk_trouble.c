/* disk_trouble.c: checks how a healthy cluster under load handles full and stalled disks.
 *
 * The random faults of sim/run.c also fill and stall disks, which shows that nothing is lost. These
 * checks are scripted because they demand progress, which other faults at the same time could
 * prevent.
 *
 *   (DISK-TROUBLE-1) While another program keeps a disk full, inserts are refused, so that
 *       the redo log never has to wait for space, whichever replica the disk belongs to (D6).
 *   (DISK-TROUBLE-2) All storage nodes can restart on full disks, and every shard gets a primary.
 *   (DISK-TROUBLE-3) Within STALL_LIMIT_US after a disk has stalled, no commit waits for it any
 *       longer (R10).
 *   (DISK-TROUBLE-4) While all disks are slow alike, no node proposes to give up a replica (R10).
 *   (DISK-TROUBLE-5) While only the flushes of a node hang, its full write buffers do not grow
 *       (L9), and after HANG_LIMIT_US no commit waits for it any longer (R10).
 *   (DISK-TROUBLE-6) A disk that stays full leaves the cluster no restore point (H6).
 *
 * At the end of the seed, all replicas must be in sync again (OUTAGE-3).
 */
#include "sim/fault/disk_trouble.h"

#include "sim/core/disk.h"
#include "sim/fault/outage.h"

#define FULL_US        1500000
#define RESTART_US     3000000
#define STALL_LIMIT_US 2000000
#define HANG_LIMIT_US  7000000
#define SLOW_US        1400000
#define SKEW_US_MAX    120000 /* Disks that are slow alike begin to stall this far apart. */
#define IN_FLIGHT_US   200000
#define POLL_US        50000
#define RECOVERY_US    700000

struct trouble {
    struct sim_cluster *sim_cluster;
    struct sim *sim;
    struct random random;
    uint32_t store_count;
    uint32_t victim; /* the storage node of a check that needs only one */
};

static uint32_t process_of(const struct trouble *trouble, uint32_t store) {
    return sim_cluster_process_of_store(trouble->sim_cluster, store);
}

static void inject_all(struct trouble *trouble, enum sim_disk_fault fault) {
    for (uint32_t i = 0; i < trouble->store_count; i++)
        sim_inject_disk_fault(trouble->sim, process_of(trouble, i), fault);
}

static void report(struct trouble *trouble, const char *text) {
    history_violation(sim_cluster_history(trouble->sim_cluster), FOUND_DISK, "%s", text);
}

/* Schema changes and named locks are never refused, so their clients can use up any reserve. */
static bool has_only_row_clients(const struct trouble *trouble) {
    const bool *has = sim_cluster_options(trouble->sim_cluster)->has;
    return !has[FEATURE_OLTP] && !has[FEATURE_BULK] && !has[FEATURE_DDL] &&
           !has[FEATURE_MIGRATIONS] && !has[FEATURE_COLUMNS] && !has[FEATURE_REBUILD] &&
           !has[FEATURE_NAMED_LOCKS] && !has[FEATURE_BACKUPS] && !has[FEATURE_VARIANTS] &&
           !has[FEATURE_HISTORY];
}

/* Returns the number of acknowledged inserts of the key-value workload. */
static uint32_t insert_count(const struct trouble *trouble) {
    const struct history *history = sim_cluster_history(trouble->sim_cluster);
    uint32_t count = 0;
    for (uint32_t i = 0; i < history->ledger_count; i++)
        count += history->ledger[i] == HISTORY_COMMITTED;
    return count;
}

/* DISK-TROUBLE-6. A daemon that writes nothing measures its disk only every two seconds. */
static void await_no_points(struct trouble *trouble) {
    const struct checker *checker = sim_cluster_checker(trouble->sim_cluster);
    const uint64_t end_us = sim_now(trouble->sim) + RESTART_US;
    while (checker->point_count > 0 && sim_now(trouble->sim) < end_us)
        sim_run_for(trouble->sim, POLL_US);
    if (checker->point_count > 0) report(trouble, "the history is kept although a disk is full");
}

static void keep_one_full(struct trouble *trouble) {
    uint64_t waits = sim_counts(trouble->sim)->space_waits;
    /* Prefer a node without primaries, which depends on other nodes to refuse the writes. */
    for (uint32_t i = 0; i < trouble->store_count; i++)
        if (!sim_cluster_is_primary(trouble->sim_cluster, i)) trouble->victim = i;
    sim_inject_disk_fault(trouble->sim, process_of(trouble, trouble->victim), SIM_DISK_STAYS_FULL);
    sim_run_for(trouble->sim, FULL_US / 3);
    uint32_t inserts = insert_count(trouble);
    sim_run_for(trouble->sim, FULL_US / 6);
    bool is_one_group =
        sim_cluster_options(trouble->sim_cluster)->replica_count == trouble->store_count;
    if (is_one_group && insert_count(trouble) > inserts)
        report(trouble, "inserts succeed although the disk of an in-sync replica is full");
    sim_run_for(trouble->sim, FULL_US / 2);
    if (sim_counts(trouble->sim)->space_waits > waits && has_only_row_clients(trouble))
        report(trouble, "a full disk has used up its reserve, so its redo log has stopped");
    await_no_points(trouble);
}

static void restart_all_full(struct trouble *trouble) {
    inject_all(trouble, SIM_DISK_FILLS);
    sim_run_for(trouble->sim, random_below(&trouble->random, FULL_US / 2));
    for (uint32_t i = 0; i < trouble->store_count; i++)
        sim_kill(trouble->sim, process_of(trouble, i));
    inject_all(trouble, SIM_DISK_FILLS);
    for (uint32_t i = 0; i < trouble->store_count; i++)
        sim_start(trouble->sim, process_of(trouble, i));
    uint64_t end_us = sim_now(trouble->sim) + RESTART_US;
    while (!sim_cluster_has_primaries(trouble->sim_cluster) && sim_now(trouble->sim) < end_us)
        sim_run_for(trouble->sim, POLL_US);
    if (sim_now(trouble->sim) >= end_us)
        report(trouble, "a shard has no primary after a restart on full disks");
    sim_run_for(trouble->sim, FULL_US / 2);
}

static void stall_one(struct trouble *trouble) {
    uint64_t waits = sim_counts(trouble->sim)->stall_waits,
             end_us = sim_now(trouble->sim) + SLOW_US;
    sim_inject_disk_fault(trouble->sim, process_of(trouble, trouble->victim), SIM_DISK_STALLS);
    while (sim_counts(trouble->sim)->stall_waits == waits)
        if (!sim_step(trouble->sim, end_us)) return; /* Nothing is written to that disk. */
    sim_run_for(trouble->sim, STALL_LIMIT_US);
    if (!sim_cluster_can_spare(trouble->sim_cluster, trouble->victim))
        report(trouble, "commits still wait for a disk that has stalled for 2 s");
}

static void slow_all(struct trouble *trouble) {
    uint64_t removals = sim_cluster_checker(trouble->sim_cluster)->removals_proposed;
    for (uint32_t round = 0; round < 2; round++) {
        for (uint32_t i = 0; i < trouble->store_count; i++) {
            uint32_t store = (trouble->victim + i) % trouble->store_count;
            sim_inject_disk_fault(trouble->sim, process_of(trouble, store), SIM_DISK_STALLS);
            sim_run_for(trouble->sim, random_below(&trouble->random, SKEW_US_MAX));
        }
        sim_run_for(trouble->sim, SLOW_US);
        inject_all(trouble, SIM_DISK_RESUMES);
        sim_run_for(trouble->sim, POLL_US);
    }
    if (sim_cluster_checker(trouble->sim_cluster)->removals_proposed > removals)
        report(trouble, "a replica was to be given up although all disks were slow alike");
}

static uint64_t buffered_bytes(const struct trouble *trouble) {
    const struct store *machine =
        sim_machine_of(trouble->sim, (uint16_t)(NODE_STORAGE_FIRST + trouble->victim));
    struct inspect_store store;
    return machine != NULL && inspect_store(machine, &store) ? store.buffered_bytes : 0;
}

static void hang_flushes(struct trouble *trouble) {
    const struct sim_cluster_options *options = sim_cluster_options(trouble->sim_cluster);
    const uint64_t end_us = sim_now(trouble->sim) + SLOW_US;
    const uint64_t limit_bytes = 2 * (uint64_t)options->write_buffer_bytes;
    sim_disk_stall_flushes(sim_disk_of(trouble->sim, process_of(trouble, trouble->victim)));
    while (buffered_bytes(trouble) < limit_bytes)
        if (!sim_step(trouble->sim, end_us)) return;
    /* A primary still applies the PART records that it has logged while there was room (L9). */
    sim_run_for(trouble->sim, IN_FLIGHT_US);
    const uint64_t full_bytes = buffered_bytes(trouble);
    sim_run_for(trouble->sim, SLOW_US - IN_FLIGHT_US);
    if (buffered_bytes(trouble) > MAX(full_bytes, limit_bytes) + limit_bytes) {
        report(trouble, "the write buffers grow although they are full");
        return;
    }
    if (options->replica_count == 1) return;
    sim_run_for(trouble->sim, HANG_LIMIT_US - SLOW_US);
    if (!sim_cluster_can_spare(trouble->sim_cluster, trouble->victim))
        report(trouble, "commits still wait for a node whose flushes have hung for 7 s");
}

void disk_trouble_run(struct sim_cluster *sim_cluster, uint64_t seed) {
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    struct trouble trouble = {.sim_cluster = sim_cluster,
                              .sim = sim_cluster_sim(sim_cluster),
                              .store_count = options->store_count};
    trouble.random = seed_stream(seed, "disk trouble actions");
    if (!outage_await_in_sync(sim_cluster)) return;
    sim_run_for(trouble.sim,
                6 * POLL_US); /* Proposals from the time of the faults end meanwhile. */
    if (!outage_await_in_sync(sim_cluster)) return;
    trouble.victim = (uint32_t)random_below(&trouble.random, trouble.store_count);
    switch (random_below(&trouble.random, options->replica_count > 1 ? 4 : 2)) {
    case 0: keep_one_full(&trouble); break;
    case 1: restart_all_full(&trouble); break;
    case 2: stall_one(&trouble); break;
    default: slow_all(&trouble); break;
    }
    inject_all(&trouble, SIM_DISK_HAS_ROOM);
    inject_all(&trouble, SIM_DISK_RESUMES);
    sim_run_for(trouble.sim, RECOVERY_US);
    if (options->write_buffer_bytes == 0 || !random_chance(&trouble.random, 0.5) ||
        !outage_await_in_sync(sim_cluster))
        return;
    hang_flushes(&trouble);
    inject_all(&trouble, SIM_DISK_RESUMES);
    sim_run_for(trouble.sim, RECOVERY_US);
}
