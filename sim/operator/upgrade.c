/* upgrade.c: the actions and the final checks of sim/operator/upgrade.h. */
#include "sim/operator/upgrade.h"

#include "sim/fault/outage.h"
#include "wire/admin_command.h"

#define POLL_US     50000
#define AWAY_US_MAX 100000
#define DEAD_US_MAX 800000
#define FINISH_US   15000000
#define REFUSE_US   10000000

enum release { PROGRAM_NEW, PROGRAM_OLD };

static uint32_t process_count(const struct upgrades *upgrades) {
    return sim_cluster_process_count(upgrades->sim_cluster);
}

static struct level_node *node_of(const struct upgrades *upgrades, uint32_t process) {
    const struct sim_cluster_options *options = sim_cluster_options(upgrades->sim_cluster);
    uint32_t sql_last = (uint32_t)options->store_count + options->sql_node_count;
    uint32_t node = process == 0                      ? NODE_META_FIRST
                    : process <= options->store_count ? NODE_STORAGE_FIRST + process - 1
                    : process <= sql_last ? NODE_SQL_FIRST + process - 1 - options->store_count
                                          : NODE_META_FIRST + process - sql_last;
    return &upgrades->checker->nodes[node];
}

void upgrades_open(struct upgrades *upgrades, struct sim_cluster *sim_cluster) {
    *upgrades = (struct upgrades){.sim_cluster = sim_cluster,
                                  .sim = sim_cluster_sim(sim_cluster),
                                  .checker = sim_cluster_levels(sim_cluster)};
    upgrades->random = seed_stream(sim_cluster_options(sim_cluster)->seed, "upgrade actions");
    if (upgrades->checker->history == NULL) return;
    for (uint32_t process = 0; process < process_count(upgrades); process++)
        node_of(upgrades, process)->has_old_installed = true;
}

/* ---- actions ---- */

static void wait_up_to(struct upgrades *upgrades, uint64_t us) {
    outage_wait(upgrades->sim_cluster, random_below(&upgrades->random, us));
}

static void finish_send(struct upgrades *upgrades) {
    struct message message = {.header = {.kind = MESSAGE_ADMIN,
                                         .wire_version = WIRE_VERSION,
                                         .from_node = NODE_TOOL_FIRST}};
    message.admin = (struct admin){.nonce = ++upgrades->nonce, .command = ADMIN_RAISE_LEVEL};
    for (uint16_t node = NODE_META_FIRST; node <= HOST_CONTROLLERS_MAX; node++) {
        message.header.to_node = node;
        sim_inject(upgrades->sim, &message);
    }
}

/* Installs a program, and ends the process unless it runs that one. */
static void process_install(struct upgrades *upgrades, uint32_t process, enum release program) {
    struct level_node *node = node_of(upgrades, process);
    node->has_old_installed = program == PROGRAM_OLD;
    if (node->runs_old == node->has_old_installed) return;
    if (sim_state(upgrades->sim, process) == SIM_UP) sim_kill(upgrades->sim, process);
    upgrades->counts.forward += program == PROGRAM_NEW;
    upgrades->counts.back += program == PROGRAM_OLD;
}

static void process_start(struct upgrades *upgrades, uint32_t process) {
    if (sim_state(upgrades->sim, process) == SIM_DOWN) sim_start(upgrades->sim, process);
}

/* Restarts all processes but `kept` into the new program. */
static void all_forward(struct upgrades *upgrades, uint32_t kept) {
    for (uint32_t process = 0; process < process_count(upgrades); process++) {
        if (process == kept) continue;
        process_install(upgrades, process, PROGRAM_NEW);
        if (sim_state(upgrades->sim, process) != SIM_DOWN) continue;
        wait_up_to(upgrades, AWAY_US_MAX);
        process_start(upgrades, process);
    }
}

void upgrades_step(struct upgrades *upgrades) {
    if (upgrades->checker->history == NULL) return;
    uint32_t process = (uint32_t)random_below(&upgrades->random, process_count(upgrades));
    uint64_t action = random_below(&upgrades->random, 4);
    all_forward(upgrades, action == 0 ? UINT32_MAX : process);
    if (action >= 2) process_install(upgrades, process, PROGRAM_OLD);
    /* The command meets an old program that is running, has just ended, or is declared dead. */
    if (action == 3) process_start(upgrades, process);
    wait_up_to(upgrades, random_chance(&upgrades->random, 0.3) ? 500 : DEAD_US_MAX);
    finish_send(upgrades);
    wait_up_to(upgrades, random_chance(&upgrades->random, 0.5) ? 500 : AWAY_US_MAX);
    process_start(upgrades, process);
}

/* ---- the end ---- */

void upgrades_finish(struct upgrades *upgrades) {
    struct level_checker *checker = upgrades->checker;
    if (checker->history == NULL) return;
    upgrades->counts.early_finishes = checker->level == FORMAT_LEVEL_ARTIFICIAL;
    uint64_t end_us = sim_now(upgrades->sim) + FINISH_US;
    do {
        all_forward(upgrades, UINT32_MAX);
        finish_send(upgrades);
        outage_wait(upgrades->sim_cluster, POLL_US);
    } while (checker->level != FORMAT_LEVEL_ARTIFICIAL && sim_now(upgrades->sim) < end_us);
    if (checker->level != FORMAT_LEVEL_ARTIFICIAL)
        history_violation(checker->history, FOUND_PROGRESS, "the upgrade cannot be finished");
    uint32_t process = (uint32_t)random_below(&upgrades->random, process_count(upgrades));
    process_install(upgrades, process, PROGRAM_OLD);
    process_start(upgrades, process);
    if (!outage_await_stop(upgrades->sim_cluster, process, REFUSE_US)) /* SIM-UPGRADE-2 */
        history_violation(checker->history, FOUND_LEVEL, "process %u runs an old program", process);
    all_forward(upgrades, UINT32_MAX);
    upgrades->counts.refusals = checker->refusal_count;
    upgrades->counts.new_requests = checker->new_request_count;
}
