/* sim/link_cut.c: lasting cuts of single links, at random and in two combinations that random
 * choice would hardly ever produce. See link_cut.h. */
#include "sim/link_cut.h"

#define META_PROCESS  0
#define CUT_US_MIN    300000
#define CUT_US_MAX    5000000
#define DEPOSED_US    1500000 /* meta replaces a silent storage node well within this time */
#define DEAD_FRONT_US 5000000 /* and declares a silent SQL daemon dead within this time */

void link_cuts_open(struct link_cuts *cuts, struct town *town) {
    *cuts = (struct link_cuts){.town = town};
    random_open(&cuts->random, town_options(town)->seed ^ 0x11c07);
}

static void link_cut(struct link_cuts *cuts, uint32_t a, uint32_t b, uint64_t us) {
    struct sim *sim = town_sim(cuts->town);
    if (a == b) return;
    sim_cut(sim, a, b, SIM_CUT);
    sim_cut(sim, b, a, SIM_CUT);
    cuts->heal_at_us[MIN(a, b)][MAX(a, b)] = sim_now(sim) + us;
    cuts->count++;
}

/* TCP does not lose a part of a stream, so a healed link starts with a new connection. */
static void heal_until(struct link_cuts *cuts, uint64_t until_us) {
    struct sim *sim = town_sim(cuts->town);
    for (uint32_t a = 0; a < SIM_PROCESSES_MAX; a++) {
        for (uint32_t b = a + 1; b < SIM_PROCESSES_MAX; b++) {
            if (cuts->heal_at_us[a][b] == 0 || cuts->heal_at_us[a][b] > until_us) continue;
            cuts->heal_at_us[a][b] = 0;
            sim_cut(sim, a, b, SIM_HEAL);
            sim_cut(sim, b, a, SIM_HEAL);
            sim_break_link(sim, a, b);
        }
    }
}

void link_cuts_heal_all(struct link_cuts *cuts) { heal_until(cuts, UINT64_MAX); }

static void run_and_heal(struct link_cuts *cuts, uint64_t us) {
    struct sim *sim = town_sim(cuts->town);
    uint64_t end_us = sim_now(sim) + us;
    while (sim_step(sim, end_us)) {}
    heal_until(cuts, end_us);
}

static uint32_t some_store(struct link_cuts *cuts) {
    return (uint32_t)random_below(&cuts->random, town_options(cuts->town)->store_count);
}

static uint32_t some_front_process(struct link_cuts *cuts) {
    uint64_t front = random_below(&cuts->random, town_options(cuts->town)->front_count);
    return town_process_of_front(cuts->town, (uint32_t)front);
}

/* One storage node is replaced and does not learn of it. A node of the other group keeps its own
 * shards but misses the news too, so it goes on asking the deposed primary. */
static void depose_unnoticed(struct link_cuts *cuts) {
    struct town *town = cuts->town;
    uint32_t deposed = some_store(cuts), asker = some_store(cuts);
    uint64_t group = town_group(town, 0);
    if ((group & BIT(deposed)) == 0) group = town_group(town, 1);
    if ((group & BIT(deposed)) == 0 || (group & BIT(asker)) != 0) return;
    deposed = town_process_of_store(town, deposed);
    asker = town_process_of_store(town, asker);
    for (uint32_t store = 0; store < town_options(town)->store_count; store++) {
        uint32_t successor = town_process_of_store(town, store);
        if ((group & BIT(store)) == 0 || successor == deposed) continue;
        link_cut(cuts, deposed, successor, DEPOSED_US);
        link_cut(cuts, asker, successor, DEPOSED_US);
    }
    link_cut(cuts, deposed, META_PROCESS, DEPOSED_US);
    link_cut(cuts, asker, META_PROCESS, DEPOSED_US);
    if (random_chance(&cuts->random, 0.7))
        link_cut(cuts, asker, some_front_process(cuts), DEPOSED_US);
    run_and_heal(cuts, DEPOSED_US);
}

/* A SQL daemon is declared dead and does not learn of it. Often a storage node misses the news too,
 * so it goes on accepting the daemon's writes. */
static void declare_dead_unnoticed(struct link_cuts *cuts) {
    link_cut(cuts, some_front_process(cuts), META_PROCESS, DEAD_FRONT_US);
    if (random_chance(&cuts->random, 0.7))
        link_cut(cuts, town_process_of_store(cuts->town, some_store(cuts)), META_PROCESS,
                 DEAD_FRONT_US);
    run_and_heal(cuts, DEAD_FRONT_US);
}

void link_cuts_step(struct link_cuts *cuts) {
    const struct town_options *options = town_options(cuts->town);
    struct random *random = &cuts->random;
    heal_until(cuts, sim_now(town_sim(cuts->town)));
    if (!options->has_link_cuts) return;
    if (options->has_xa_clients && random_chance(random, 0.4)) {
        depose_unnoticed(cuts);
    } else if (options->has_lock_clients && random_chance(random, 0.1)) {
        declare_dead_unnoticed(cuts);
    } else if (random_chance(random, 0.4)) {
        uint32_t a = (uint32_t)random_below(random, town_process_count(cuts->town));
        uint32_t b = (uint32_t)random_below(random, town_process_count(cuts->town));
        link_cut(cuts, a, b, random_range(random, CUT_US_MIN, CUT_US_MAX));
    }
}
