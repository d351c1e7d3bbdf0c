/* link_cut.c: cuts single links for seconds at a time. Most cuts are random. Three scenarios are
 * scripted, because random choice would hardly ever produce them. */
#include "sim/fault/link_cut.h"

#define CUT_US_MIN 300000
#define CUT_US_MAX 5000000
/* The clients need this long to create their tables and prepare some XA branches. */
#define WARM_UP_US 400000
/* The longest wait for the controller to declare a silent process dead. */
#define DETECTION_US 4500000
#define UNNOTICED_US 800000

void link_cuts_open(struct link_cuts *cuts, struct sim_cluster *sim_cluster) {
    *cuts = (struct link_cuts){.sim_cluster = sim_cluster};
    cuts->random = seed_stream(sim_cluster_options(sim_cluster)->seed, "link cut actions");
}

static void link_cut(struct link_cuts *cuts, uint32_t a, uint32_t b, uint64_t us) {
    struct sim *sim = sim_cluster_sim(cuts->sim_cluster);
    if (a == b) return;
    sim_cut(sim, a, b, SIM_CUT);
    sim_cut(sim, b, a, SIM_CUT);
    cuts->heal_at_us[MIN(a, b)][MAX(a, b)] = sim_now(sim) + us;
    cuts->count++;
}

/* Heals the links whose cut expires by `until_us`. A healed link gets a new connection, because TCP
 * never loses data in the middle of a stream. */
static void heal_until(struct link_cuts *cuts, uint64_t until_us) {
    struct sim *sim = sim_cluster_sim(cuts->sim_cluster);
    for (uint32_t a = 0; a < SIM_FEW_PROCESSES_MAX; a++) {
        for (uint32_t b = a + 1; b < SIM_FEW_PROCESSES_MAX; b++) {
            if (cuts->heal_at_us[a][b] == 0 || cuts->heal_at_us[a][b] > until_us) continue;
            cuts->heal_at_us[a][b] = 0;
            sim_cut(sim, a, b, SIM_HEAL);
            sim_cut(sim, b, a, SIM_HEAL);
            sim_break_link(sim, a, b);
        }
    }
}

void link_cuts_heal_all(struct link_cuts *cuts) { heal_until(cuts, UINT64_MAX); }

/* Returns the process of a random storage node from the non-empty bit set `stores`. */
static uint32_t some_process_of(struct link_cuts *cuts, uint64_t stores) {
    uint64_t skip = random_below(&cuts->random, (uint64_t)__builtin_popcountll(stores));
    for (; skip > 0; skip--) stores &= stores - 1;
    return sim_cluster_process_of_store(cuts->sim_cluster, (uint32_t)__builtin_ctzll(stores));
}

static uint32_t some_sql_node_process(struct link_cuts *cuts) {
    uint64_t sql_node =
        random_below(&cuts->random, sim_cluster_options(cuts->sim_cluster)->sql_node_count);
    return sim_cluster_process_of_sql_node(cuts->sim_cluster, (uint32_t)sql_node);
}

/* Makes the controller replace a primary without letting that primary learn of it. A storage node
 * that holds other shards misses the new configuration too, so it keeps asking the old primary for
 * the outcomes of XA branches. When the new primary is told to commit a branch, that node is also
 * cut off from the new primary and from the SQL daemon, so it misses the outcome (X13). */
static void depose_unnoticed(struct link_cuts *cuts) {
    struct sim_cluster *sim_cluster = cuts->sim_cluster;
    struct sim *sim = sim_cluster_sim(sim_cluster);
    uint32_t side = (uint32_t)random_below(&cuts->random, 2),
             deaths = sim_cluster_deaths(sim_cluster);
    uint64_t group = sim_cluster_group(sim_cluster, side),
             other_group = sim_cluster_group(sim_cluster, 1 - side);
    if (__builtin_popcountll(group) != 2 || other_group == 0) return;
    uint32_t deposed = some_process_of(cuts, group), requester = some_process_of(cuts, other_group);
    uint32_t successor = deposed;
    while (successor == deposed) successor = some_process_of(cuts, group);
    link_cut(cuts, deposed, successor, CUT_US_MAX);
    link_cut(cuts, deposed, sim_cluster_process_of_leader(sim_cluster), CUT_US_MAX);
    uint64_t end_us = sim_now(sim) + DETECTION_US;
    while (sim_cluster_deaths(sim_cluster) == deaths && sim_step(sim, end_us)) {}
    link_cut(cuts, requester, sim_cluster_process_of_leader(sim_cluster), CUT_US_MAX);
    const struct checker *checker = sim_cluster_checker(sim_cluster);
    uint64_t commits = checker->xa_commits;
    end_us = sim_now(sim) + UNNOTICED_US;
    while (checker->xa_commits == commits && sim_step(sim, end_us)) {}
    if (checker->xa_commits != commits) {
        uint32_t sql_node = checker->xa_commit_from - NODE_SQL_FIRST;
        link_cut(cuts, requester, successor, CUT_US_MAX);
        link_cut(cuts, requester, sim_cluster_process_of_sql_node(sim_cluster, sql_node),
                 CUT_US_MAX);
    }
    sim_run_for(sim_cluster_sim(cuts->sim_cluster), UNNOTICED_US);
    link_cuts_heal_all(cuts);
}

/* Has the controller declare a SQL daemon dead without letting the daemon learn of that. Most
 * storage nodes miss the new configuration too, so they keep accepting the daemon's writes (X14).
 */
static void declare_dead_unnoticed(struct link_cuts *cuts) {
    struct sim_cluster *sim_cluster = cuts->sim_cluster;
    struct sim *sim = sim_cluster_sim(sim_cluster);
    const struct lock_history *history = sim_cluster_lock_history(sim_cluster);
    uint32_t live_count = history->live_count;
    link_cut(cuts, some_sql_node_process(cuts), sim_cluster_process_of_leader(sim_cluster),
             CUT_US_MAX);
    uint64_t end_us = sim_now(sim) + DETECTION_US;
    while (history->live_count >= live_count && sim_step(sim, end_us)) {}
    for (uint32_t store = 0; store < sim_cluster_options(sim_cluster)->store_count; store++) {
        bool is_system =
            NODE_STORAGE_FIRST + store == sim_cluster_checker(sim_cluster)->system_node;
        if (random_chance(&cuts->random, is_system ? 0.1 : 0.9))
            link_cut(cuts, sim_cluster_process_of_store(sim_cluster, store),
                     sim_cluster_process_of_leader(sim_cluster), CUT_US_MAX);
    }
    sim_run_for(sim_cluster_sim(cuts->sim_cluster), UNNOTICED_US);
    link_cuts_heal_all(cuts);
}

/* Has the controller declare a storage node dead that goes on renewing its leases and loans. At
 * that moment, another member of its group restarts, so a new primary begins while they last (T15,
 * T16).
 */
static void restart_beside_suspect(struct link_cuts *cuts) {
    struct sim_cluster *sim_cluster = cuts->sim_cluster;
    struct sim *sim = sim_cluster_sim(sim_cluster);
    const uint64_t group = sim_cluster_group(sim_cluster, 0);
    if (__builtin_popcountll(group) < 2) return;
    sim_run_for(sim, WARM_UP_US);
    const uint32_t suspect = some_process_of(cuts, group), deaths = sim_cluster_deaths(sim_cluster);
    uint32_t restarted = suspect;
    while (restarted == suspect) restarted = some_process_of(cuts, group);
    link_cut(cuts, suspect, sim_cluster_process_of_leader(sim_cluster), CUT_US_MAX);
    const uint64_t end_us = sim_now(sim) + DETECTION_US;
    while (sim_cluster_deaths(sim_cluster) == deaths && sim_step(sim, end_us)) {}
    sim_kill(sim, restarted);
    sim_start(sim, restarted);
    sim_run_for(sim, UNNOTICED_US);
    link_cuts_heal_all(cuts);
}

void link_cuts_begin(struct link_cuts *cuts) {
    const struct sim_cluster_options *options = sim_cluster_options(cuts->sim_cluster);
    if (options->has[FEATURE_QUICK_RESTARTS]) restart_beside_suspect(cuts);
    if (!options->has[FEATURE_LINK_CUTS] ||
        !(options->has[FEATURE_XA] || options->has[FEATURE_NAMED_LOCKS]))
        return;
    sim_run_for(sim_cluster_sim(cuts->sim_cluster), WARM_UP_US);
    if (options->has[FEATURE_XA]) depose_unnoticed(cuts);
    if (options->has[FEATURE_NAMED_LOCKS] && random_chance(&cuts->random, 0.5))
        declare_dead_unnoticed(cuts);
}

void link_cuts_step(struct link_cuts *cuts) {
    struct random *random = &cuts->random;
    heal_until(cuts, sim_now(sim_cluster_sim(cuts->sim_cluster)));
    if (!sim_cluster_options(cuts->sim_cluster)->has[FEATURE_LINK_CUTS] ||
        !random_chance(random, 0.4))
        return;
    uint32_t a = (uint32_t)random_below(random, sim_cluster_process_count(cuts->sim_cluster));
    uint32_t b = (uint32_t)random_below(random, sim_cluster_process_count(cuts->sim_cluster));
    link_cut(cuts, a, b, random_range(random, CUT_US_MIN, CUT_US_MAX));
}
