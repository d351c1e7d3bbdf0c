/* history_end.c: erases the history, so that the checks of an idle cluster expect no dropped data.
 *
 * The system shard repeats PAST_RELEASE each second while the dictionary lists a drop. A longer
 * silence therefore shows that the shards have freed all dropped tables and columns.
 */
#include "sim/fault/history_end.h"

#define SILENCE_US 1100000
#define ROUNDS_MAX 20

/* Sends what a daemon sends when the history exceeds its share of the disk (H6). */
static void store_act_trim(void *machine, uint64_t now_us, struct effects *out) {
    const struct message trim = {.header = {.kind = MESSAGE_PAST_TRIM,
                                            .from_node = NODE_STORAGE_FIRST,
                                            .shard = SHARD_SYSTEM},
                                 .past_trim.below = UINT64_MAX - 1};
    store_step(machine, &(struct event){.now_us = now_us, .kind = EVENT_MESSAGE, .message = &trim},
               out);
}

static void trim_all(struct sim_cluster *sim_cluster) {
    struct sim *sim = sim_cluster_sim(sim_cluster);
    for (uint32_t i = 0; i < sim_cluster_options(sim_cluster)->store_count; i++)
        if (sim_state(sim, sim_cluster_process_of_store(sim_cluster, i)) == SIM_UP &&
            sim_cluster_leads(sim_cluster, i))
            sim_act(sim, (uint16_t)(NODE_STORAGE_FIRST + i), store_act_trim);
}

void history_end_run(struct sim_cluster *sim_cluster) {
    const struct checker *checker = sim_cluster_checker(sim_cluster);
    uint64_t release_count = 0;
    for (uint32_t round = 0; checker->release_count > release_count; round++) {
        if (round == ROUNDS_MAX) {
            history_violation(sim_cluster_history(sim_cluster), FOUND_REST,
                              "a drop is still listed long after the history was erased");
            return;
        }
        release_count = checker->release_count;
        trim_all(sim_cluster);
        sim_run_for(sim_cluster_sim(sim_cluster), SILENCE_US);
    }
}
