/* sim/main.c: the command line of tessera-sim, which runs one seed or many.
 *
 * With --seeds, the seeds run in a child process, and the totals are kept in shared memory. A
 * failed CHECK ends only the child. It counts as a violation, and a new child continues with the
 * next seed. With --fault, the first violation ends the run at once.
 *
 * With --seed, one seed runs twice in the main process. Both runs must have the same trace hash,
 * which shows that the simulation is deterministic. docs/internals/debugging-a-seed.md has an
 * example.
 */
#include <getopt.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/version.h"
#include "sim/census.h"
#include "sim/core/planted_fault.h"
#include "sim/run.h"

#define PINS_BYTES_MAX 2048

static const struct {
    const char *name, *rules;
    enum found found;
    const char *pins, *description;
} faults[FAULT_COUNT] = {
    [FAULT_NONE] = {.name = "none", .pins = ""},
#define FAULT(id, name, rules, checker, features, description)                                     \
    [FAULT_##id] = {name, rules, FOUND_##checker, features, description},
#include "sim/core/planted_faults.def"
#undef FAULT
};

struct totals {
    struct seed_result sum;
    uint64_t seed; /* The seed that is running. */
    uint64_t seeds, violated;
};

/* The counters that are summed over all seeds. Each entry has a member of struct seed_result and
 * its label in the output. */
#define TOTALS_LIST(T)                                                                             \
    T(faults, "faults")                                                                            \
    T(death_notices, "deaths reported by the kernel")                                              \
    T(failovers, "failovers")                                                                      \
    T(recoveries, "recoveries")                                                                    \
    T(commits, "commits")                                                                          \
    T(aborts, "aborts")                                                                            \
    T(unknowns, "unknown outcomes")                                                                \
    T(reads, "reads")                                                                              \
    T(backup_reads, "backup reads")                                                                \
    T(contended_steps, "steps of contended quanta")                                                \
    T(snapshots, "snapshots")                                                                      \
    T(past_reads, "reads of the past")                                                             \
    T(past_refusals, "failed reads of the past")                                                   \
    T(undos, "undos")                                                                              \
    T(statements, "SQL statements")                                                                \
    T(errors, "SQL errors")                                                                        \
    T(changes, "schema changes")                                                                   \
    T(dropped_columns, "columns dropped")                                                          \
    T(variants, "table variants")                                                                  \
    T(migration_checks, "tables checked between migrations")                                       \
    T(resolved_changes, "schema changes in doubt resolved")                                        \
    T(job_crashes.concurrent_count, "crashes during concurrent jobs")                              \
    T(job_crashes.outage_count, "long outages during jobs")                                        \
    T(table_locks, "table locks")                                                                  \
    T(daemon_pauses, "paused daemons declared dead")                                               \
    T(comparisons, "index comparisons")                                                            \
    T(full_errors, "writes refused for lack of memory")                                            \
    T(evicted_keys, "Redis keys found evicted")                                                    \
    T(bookings, "range-locked inserts")                                                            \
    T(branches, "XA branches decided")                                                             \
    T(named_locks, "named locks granted")                                                          \
    T(ordered_commits, "commits in key order")                                                     \
    T(retractions, "lock rounds retracted")                                                        \
    T(prepared_scans, "prepared shared scans watched")                                             \
    T(link_cuts, "lasting link cuts")                                                              \
    T(cas_updates, "compare-and-set updates")                                                      \
    T(large_commits, "large commits")                                                              \
    T(large_rollbacks, "large rollbacks")                                                          \
    T(emptied, "tables emptied")                                                                   \
    T(checkpoints, "checkpoints")                                                                  \
    T(cold_reads, "cold rows read")                                                                \
    T(pieces_read, "redo reads for lagging replicas")                                              \
    T(commits_held, "commits throttled for lagging replicas")                                      \
    T(copies, "shard copies")                                                                      \
    T(copy_parts, "parts of shard copies")                                                         \
    T(copy_crashes[0], "crashes while receiving a copy")                                           \
    T(copy_crashes[1], "crashes while indexing a copy")                                            \
    T(copy_crashes[2], "crashes while persisting a copy")                                          \
    T(bit_flips, "flipped bits on disk")                                                           \
    T(wipes, "damaged disks replaced")                                                             \
    T(full_disks, "full disks")                                                                    \
    T(disk_refusals, "writes refused for a full disk")                                             \
    T(unfit_blocks, "checkpoint blocks that did not fit")                                          \
    T(stalled_disks, "stalled disks")                                                              \
    T(ranges_compared, "ranges compared between replicas")                                         \
    T(orphan_changes, "late writes of a dead controller")                                          \
    T(alone, "node groups restarted alone")                                                        \
    T(alone_undecided, "transactions in doubt in those groups")                                    \
    T(empty, "empty replicas restarted first")                                                     \
    T(mix_ups.stale, "old copies started first")                                                   \
    T(mix_ups.unrecognized, "old copies that no floor reveals")                                    \
    T(mix_ups.foreign, "foreign directories")                                                      \
    T(disasters.recovered, "placements rebuilt")                                                   \
    T(disasters.without, "of those without a replica")                                             \
    T(buckets.orders, "orders to move buckets")                                                    \
    T(buckets.cut_overs, "cut-overs")                                                              \
    T(buckets.moved, "buckets moved")                                                              \
    T(buckets.spanning_scans, "scans across a cut-over")                                           \
    T(buckets.spanning_transactions, "transactions held across one")                               \
    T(elastic.sizes, "changes of size")                                                            \
    T(elastic.created, "shards created")                                                           \
    T(elastic.retired, "shards retired")                                                           \
    T(elastic.late_outcomes, "of those with late outcomes")                                        \
    T(members.added, "members added")                                                              \
    T(upgrades.forward, "restarts into new programs")                                              \
    T(upgrades.back, "restarts into old programs")                                                 \
    T(upgrades.early_finishes, "upgrades finished under faults")                                   \
    T(upgrades.refusals, "old programs refused")                                                   \
    T(upgrades.new_requests, "requests of the new level")                                          \
    T(members.released, "members released")                                                        \
    T(members.erased, "directories erased")                                                        \
    T(members.live_hosts_removed, "live hosts removed")                                            \
    T(members.dead_hosts_removed, "dead hosts removed")                                            \
    T(members.refusals, "commands refused")                                                        \
    T(joins.joined, "hosts joined")                                                                \
    T(joins.repeated_joins, "of those at a later attempt")                                         \
    T(joins.strangers, "strangers refused")                                                        \
    T(joins.removed, "host records removed")                                                       \
    T(joins.voters_replaced, "voters replaced")                                                    \
    T(joins.rebuilt, "hosts rebuilt")                                                              \
    T(joins.reused_numbers, "node numbers reused")                                                 \
    T(joins.command_crashes, "crashes during a command")                                           \
    T(unequal.stopped, "dispensable hosts stopped")                                                \
    T(unequal.spared, "indispensable hosts spared")                                                \
    T(zones.lost, "zones lost")                                                                    \
    T(zones.cut_off, "zones cut off")                                                              \
    T(zones.nearest_reads, "nearest reads")                                                        \
    T(zones.stale_reads, "of those behind a commit")                                               \
    T(zones.calm_reads, "of those in calm periods")                                                \
    T(hosts, "hosts down")                                                                         \
    T(hosts_lost, "hosts lost permanently")                                                        \
    T(power_failures, "power failures that may lose commits")                                      \
    T(lost_tails, "replicas rebuilt after such a loss")                                            \
    T(restarts.orderly, "orderly restarts")                                                        \
    T(restarts.disturbed, "faults during a hand-over")                                             \
    T(planned.changes, "planned changes")                                                          \
    T(planned.long_transactions, "transactions held across them")                                  \
    T(partitions.partial, "hosts isolated")                                                        \
    T(partitions.silent_hosts, "silent power failures")                                            \
    T(elections.changes, "changes of the leading controller")                                      \
    T(elections.move_crashes, "crashes while the placement moves")                                 \
    T(elections.store_outages, "outages of the shared store")                                      \
    T(elections.hosts_lost, "power failures of the leader's host")                                 \
    T(binlogs.streams, "binlogs begun")                                                            \
    T(binlogs.transactions, "transactions in them")                                                \
    T(binlogs.rows, "row changes in them")                                                         \
    T(binlogs.statements, "statements in them")                                                    \
    T(binlogs.compared, "tables compared with the model")                                          \
    T(binlogs.whole, "of those with all rows known")                                               \
    T(binlogs.losses, "stream nodes that missed a log")                                            \
    T(binlogs.wipes, "stream nodes with a new disk")                                               \
    T(binlogs.pulses, "commits timed to the binlog")                                               \
    T(binlogs.hosts_lost, "hosts lost meanwhile")                                                  \
    T(binlogs.archived, "changes of the backup store by archivers")                                \
    T(events, "events")
#define TOTAL_ADD(member, words)   sum->member += result->member;
#define TOTAL_PRINT(member, words) printf("%llu %s, ", (unsigned long long)sum->member, words);

static void totals_add(struct totals *totals, const struct seed_result *result) {
    struct seed_result *sum = &totals->sum;
    totals->seeds++;
    TOTALS_LIST(TOTAL_ADD)
    for (uint32_t stage = 0; stage < JOB_STAGE_COUNT; stage++)
        for (uint32_t party = 0; party < PARTY_COUNT; party++)
            sum->job_crashes.counts[stage][party] += result->job_crashes.counts[stage][party];
    for (uint32_t step = 0; step < MOVE_STEP_COUNT; step++)
        for (uint32_t party = 0; party < MOVE_PARTY_COUNT; party++)
            sum->buckets.crashes[step][party] += result->buckets.crashes[step][party];
    if (result->found == FOUND_NOTHING) return;
    totals->violated++;
    printf("seed %llu: %s: %s\n", (unsigned long long)totals->seed, found_name(result->found),
           result->violation);
    fflush(stdout);
}

static void job_crashes_print(const struct job_crashes *crashes) {
    static const char *const stages[JOB_STAGE_COUNT] = {
        [JOB_SENDS] = "sends a definition",
        [JOB_DRAINS] = "waits for statements",
        [JOB_BACKFILLS] = "waits for the shards' work",
        [JOB_HANDS_OVER] = "waits for the requester's work",
        [JOB_ROLLS_BACK] = "rolls back"};
    for (uint32_t stage = 0; stage < JOB_STAGE_COUNT; stage++) {
        const uint64_t *counts = crashes->counts[stage];
        printf("crashes while a job %s: %llu of the controller, %llu of the requester, %llu of a "
               "primary\n",
               stages[stage], (unsigned long long)counts[PARTY_CONTROLLER],
               (unsigned long long)counts[PARTY_REQUESTER],
               (unsigned long long)counts[PARTY_PRIMARY]);
    }
}

static void move_crashes_print(const struct buckets_counts *buckets) {
    static const char *const steps[MOVE_STEP_COUNT] = {[STEP_ORDERED] = "the order",
                                                       [STEP_OFFERED] = "the offer",
                                                       [STEP_COPYING] = "a part of the copy",
                                                       [STEP_HOLDING] = "the request for READY",
                                                       [STEP_READY] = "READY",
                                                       [STEP_CEDED] = "CEDE",
                                                       [STEP_OWNED] = "OWN",
                                                       [STEP_REPORTED] = "the report",
                                                       [STEP_CREATED] = "the creation of a shard",
                                                       [STEP_RETIRING] = "the order to retire",
                                                       [STEP_RETIRED] = "the retirement"};
    for (uint32_t step = 0; step < MOVE_STEP_COUNT; step++) {
        const uint64_t *counts = buckets->crashes[step];
        printf("crashes after %s: %llu of the source, %llu of the target, %llu of the "
               "controller\n",
               steps[step], (unsigned long long)counts[MOVE_SOURCE],
               (unsigned long long)counts[MOVE_TARGET],
               (unsigned long long)counts[MOVE_CONTROLLER]);
    }
}

static void totals_print(const struct totals *totals) {
    const struct seed_result *sum = &totals->sum;
    if (sum->migration_checks > 0) job_crashes_print(&sum->job_crashes);
    if (sum->buckets.cut_overs > 0) move_crashes_print(&sum->buckets);
    printf("%llu seeds: ", (unsigned long long)totals->seeds);
    TOTALS_LIST(TOTAL_PRINT)
    printf("%llu violated\n", (unsigned long long)totals->violated);
}

/* ---- Many seeds ---- */

/* The totals of all children, in shared memory. */
static struct totals *shared_totals;

static bool is_over(uint64_t end) {
    return shared_totals->seed == end ||
           (planted_fault != FAULT_NONE && shared_totals->violated > 0);
}

/* Runs the remaining seeds in the child process, and then exits. */
static void run_some(uint64_t end, struct run_options options) {
    for (; !is_over(end); shared_totals->seed++) {
        options.seed = shared_totals->seed;
        struct seed_result result;
        run_seed(&options, &result);
        totals_add(shared_totals, &result);
    }
    exit(0); /* Unlike _exit, this lets LeakSanitizer run. */
}

/* Runs the remaining seeds in a new child process. Returns false if the child failed, in which case
 * shared_totals->seed is the seed that it was running. */
static bool run_child(uint64_t end, const struct run_options *options) {
    fflush(stdout);
    pid_t child = fork();
    if (child == 0) run_some(end, *options);
    int how;
    CHECK(child > 0 && waitpid(child, &how, 0) == child);
    return WIFEXITED(how) && WEXITSTATUS(how) == 0;
}

static void totals_add_broken(struct totals *totals, enum found looked_for) {
    bool counts = looked_for == FOUND_NOTHING || looked_for == FOUND_CHECK;
    struct seed_result broken = {.found = counts ? FOUND_CHECK : FOUND_NOTHING,
                                 .violation = "the simulator crashed"};
    totals_add(totals, &broken);
    totals->seed++;
}

static void run_range(uint64_t from, uint64_t count, const struct run_options *options) {
    shared_totals->seed = from;
    while (!is_over(from + count)) {
        if (run_child(from + count, options)) continue;
        /* The child finished all seeds and failed on exit, so a sanitizer has reported an error. */
        if (shared_totals->seed == from + count) exit(1);
        totals_add_broken(shared_totals, options->only);
    }
}

static int run_many(uint64_t from, uint64_t count, const struct run_options *options) {
    run_range(from, count, options);
    totals_print(shared_totals);
    const struct seed_result *sum = &shared_totals->sum;
    const bool is_faultless = seed_options_draw(from, options->pins).has[FEATURE_MIXED];
    bool counts = sum->commits > 0 && (is_faultless || (sum->faults > 0 && sum->recoveries > 0));
    if (!counts && shared_totals->seeds >= 20) {
        printf("the run fails, because it had no faults, no recoveries or no commits\n");
        return 1;
    }
    return shared_totals->violated > 0 ? 1 : 0;
}

/* ---- The search for a planted fault ---- */

/* Ends the child in the middle of its seed, because the rest cannot change the verdict. */
static void search_on_violation(const struct history *history) {
    struct seed_result result = {.found = history->found};
    snprintf(result.violation, sizeof result.violation, "%s", history->violation);
    totals_add(shared_totals, &result);
    _exit(0);
}

/* Looks the planted fault up in a file with lines of the form "NAME SEED". */
static bool recorded_seed_find(const char *path, uint64_t *seed_out) {
    FILE *file = fopen(path, "r");
    if (file == NULL) {
        fprintf(stderr, "tessera-sim: cannot read %s: %m.\n", path);
        exit(2);
    }
    const char *name = faults[planted_fault].name;
    const size_t size = strlen(name);
    char line[256];
    bool is_found = false;
    while (!is_found && fgets(line, sizeof line, file) != NULL)
        is_found = strncmp(line, name, size) == 0 && line[size] == ' ';
    fclose(file);
    if (is_found) *seed_out = strtoull(line + size, NULL, 10);
    return is_found;
}

static void run_recorded_seed(const char *path, const struct run_options *options) {
    uint64_t seed;
    if (!recorded_seed_find(path, &seed)) {
        printf("searching, because %s has no seed for this fault\n", path);
        return;
    }
    run_range(seed, 1, options);
    if (shared_totals->violated == 0)
        printf("searching, because seed %llu of %s no longer finds this fault\n",
               (unsigned long long)seed, path);
}

static int run_search(uint64_t from, uint64_t count, const char *recorded_path,
                      struct run_options options) {
    options.on_violation = search_on_violation;
    if (recorded_path != NULL) run_recorded_seed(recorded_path, &options);
    if (shared_totals->violated == 0) run_range(from, count, &options);
    const bool is_found = shared_totals->violated > 0;
    if (!is_found) totals_print(shared_totals);
    printf("planted fault %s: %s by its checker, %s\n", faults[planted_fault].name,
           is_found ? "found" : "NOT FOUND", found_name(options.only));
    return is_found ? 0 : 1;
}

/* ---- One seed ---- */

static void features_print(const struct run_options *options) {
    const struct sim_cluster_options drawn = seed_options_draw(options->seed, options->pins);
    printf("features:");
    for (int i = 0; i < FEATURE_COUNT; i++)
        if (drawn.has[i]) printf(" %s", feature_name((enum feature)i));
    printf("\n");
    fflush(stdout);
}

static int run_one(struct run_options options) {
    struct seed_result first, second;
    features_print(&options);
    run_seed(&options, &first);
    options.prints_events = false;
    run_seed(&options, &second);
    struct totals totals = {.seed = options.seed};
    totals_add(&totals, &first);
    totals_print(&totals);
    printf("trace %016llx, %s; %.3f s of virtual time\n", (unsigned long long)first.trace_hash,
           first.trace_hash == second.trace_hash ? "the same twice" : "NOT THE SAME TWICE",
           (double)first.virtual_us / 1e6);
    return first.found != FOUND_NOTHING || first.trace_hash != second.trace_hash;
}

/* ---- Options ---- */

static int no_such(const char *kind, const char *name) {
    fprintf(stderr, "tessera-sim: unknown %s \"%s\". `tessera-sim --help` lists them.\n", kind,
            name);
    exit(2);
}

static enum planted_fault fault_of(const char *name) {
    for (int i = 0; i < FAULT_COUNT; i++)
        if (strcmp(faults[i].name, name) == 0) return (enum planted_fault)i;
    return (enum planted_fault)no_such("fault", name);
}

static enum found found_of(const char *name) {
    for (int i = FOUND_NOTHING + 1; i < FOUND_KINDS; i++)
        if (strcmp(found_name((enum found)i), name) == 0) return (enum found)i;
    return (enum found)no_such("checker", name);
}

static const char *world_pins(const char *name) {
    const struct sim_world *world = sim_worlds;
    while (world->name != NULL && strcmp(world->name, name) != 0) world++;
    if (world->name == NULL) no_such("world", name);
    return world->pins;
}

/* Appends to the pins of the run, and exits if no seed can satisfy them. */
static void pins_add(char pins[PINS_BYTES_MAX], const char *more) {
    const size_t size = strlen(pins), room = PINS_BYTES_MAX - size;
    bool has[FEATURE_COUNT];
    if ((size_t)snprintf(pins + size, room, " %s", more) < room && features_draw(0, pins, has))
        return;
    fprintf(stderr, "tessera-sim: these features are unknown or exclude each other:%s\n", pins);
    exit(2);
}

static void print_worlds(void) {
    for (const struct sim_world *world = sim_worlds; world->name != NULL; world++)
        puts(world->name);
}

static const char usage[] =
    "Usage: tessera-sim [--seeds N] [--from SEED] [options]\n"
    "       tessera-sim --seed SEED [--trace] [options]\n"
    "       tessera-sim --census HOSTS ROWS_PER_HOST NAME:RATE:MILLISECONDS...\n"
    "\n"
    "Simulates a whole cluster in one thread, injects failures, and checks its guarantees.\n"
    "A seed determines a run completely. The exit status is 1 if a guarantee is violated.\n"
    "\n"
    "Options:\n"
    "  --seeds N       Run N seeds. Default: 100.\n"
    "  --from SEED     Start with this seed. Default: 1.\n"
    "  --seed SEED     Run one seed twice, and check that both runs have the same trace.\n"
    "  --trace         With --seed, print every event to stderr.\n"
    "  --with FEATURES Give every seed these features, and none of those with a \"-\" in front.\n"
    "                  It draws the others, unless their kind is excluded by -operators,\n"
    "                  -workloads, -variations, -faults or -scripts.\n"
    "  --world NAME    Like --with, for the features of this world.\n"
    "  --worlds        Print the names of all worlds and exit.\n"
    "  --fault NAME    Plant a known bug. The exit status is then 0 only if its checker finds it.\n"
    "  --recorded FILE With --fault, first try the seed in this file's line \"NAME SEED\".\n"
    "  --only CHECKER  Count only the violations that this checker finds.\n"
    "  --census HOSTS  Print as JSON what each daemon of so many hosts does for transactions and\n"
    "                  events, such as read_write:100:200. sim/census.h lists them.\n"
    "  --version       Print the version and exit.\n"
    "  -h, --help      Print this help and exit.\n";

static void print_help(void) {
    printf("%s\nFeatures:\n", usage);
    for (int i = 0; i < FEATURE_COUNT; i++) printf("  %s\n", feature_name((enum feature)i));
    printf("\nWorlds, each with its features:\n");
    for (const struct sim_world *world = sim_worlds; world->name != NULL; world++)
        printf("  %-22s %s\n", world->name, world->pins);
    printf("\nPlanted faults:\n");
    for (int i = FAULT_NONE + 1; i < FAULT_COUNT; i++)
        printf("  %s\n    %s\n    Breaks: %s. Checker: %s. Features: %s.\n", faults[i].name,
               faults[i].description, faults[i].rules, found_name(faults[i].found),
               faults[i].pins[0] == '\0' ? "none" : faults[i].pins);
    printf("\nCheckers:\n");
    for (int i = FOUND_NOTHING + 1; i < FOUND_KINDS; i++)
        printf("  %s\n", found_name((enum found)i));
}

/* Keeps malloc from returning memory to the kernel. A backup frees large buffers after each object,
 * and the next object would pay their page faults again. */
static void malloc_keep_memory(void) {
    (void)mallopt(M_MMAP_THRESHOLD, 32 << 20);
    (void)mallopt(M_TRIM_THRESHOLD, 1 << 30);
}

int main(int argc, char **argv) {
    static const struct option names[] = {
        {"seeds", required_argument, NULL, 'n'},    {"from", required_argument, NULL, 'f'},
        {"seed", required_argument, NULL, 's'},     {"fault", required_argument, NULL, 'p'},
        {"recorded", required_argument, NULL, 'r'}, {"only", required_argument, NULL, 'o'},
        {"world", required_argument, NULL, 'w'},    {"trace", no_argument, NULL, 't'},
        {"help", no_argument, NULL, 'h'},           {"version", no_argument, NULL, 'v'},
        {"with", required_argument, NULL, 'i'},     {"worlds", no_argument, NULL, 'l'},
        {"census", required_argument, NULL, 'c'},   {NULL, 0, NULL, 0}};
    uint64_t count = 100, from = 1;
    char pins[PINS_BYTES_MAX] = "";
    struct run_options options = {.pins = pins};
    const char *recorded_path = NULL;
    bool is_one = false;
    for (int name; (name = getopt_long(argc, argv, "h", names, NULL)) != -1;) {
        switch (name) {
        case 'n': count = strtoull(optarg, NULL, 10); break;
        case 'f': from = strtoull(optarg, NULL, 10); break;
        case 's':
            options.seed = strtoull(optarg, NULL, 10);
            is_one = true;
            break;
        case 'p':
            planted_fault = fault_of(optarg);
            options.only = faults[planted_fault].found;
            pins_add(pins, "-operators -workloads -variations -scripts");
            pins_add(pins, faults[planted_fault].pins);
            /* Eviction would only slow the search for any other fault. */
            if (strstr(pins, "evict") == NULL) pins_add(pins, "-eviction");
            /* The same holds for the history. */
            if (strstr(pins, "history") == NULL && strstr(pins, "restore-points") == NULL)
                pins_add(pins, "-restore-points");
            break;
        case 'r': recorded_path = optarg; break;
        case 'o': options.only = found_of(optarg); break;
        case 'w': pins_add(pins, world_pins(optarg)); break;
        case 'i': pins_add(pins, optarg); break;
        case 'l': print_worlds(); return 0;
        case 't': options.prints_events = true; break;
        case 'c': return census_run(strtoull(optarg, NULL, 10), argv + optind);
        case 'h': print_help(); return 0;
        case 'v': puts("tessera-sim " TESSERA_VERSION); return 0;
        default: fputs(usage, stderr); return 2;
        }
    }
    malloc_keep_memory();
    if (is_one) return run_one(options);
    shared_totals = mmap(NULL, sizeof *shared_totals, PROT_READ | PROT_WRITE,
                         MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    CHECK(shared_totals != MAP_FAILED);
    if (planted_fault != FAULT_NONE) return run_search(from, count, recorded_path, options);
    return run_many(from, count, &options);
}
