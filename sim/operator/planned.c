/* planned.c: the changes and the checks of sim/operator/planned.h. */
#include "sim/operator/planned.h"

#include "sim/core/config_store.h"
#include "sim/fault/outage.h"
#include "wire/leader.h"

#define DELAY_US_MAX        100000
#define HISTORY_BLOCK_SCALE 8
#define POLL_US             20000
#define CHANGE_US_MAX       20000000
#define DRAIN_US            8000000
#define AWAY_US_MAX         200000
#define ELECTION_US         600000 /* The longest election of the shared store's own leader. */
#define HOLD_US_MAX         1500000
/* A process sends its last messages before it exits. */
#define LINGER_US 2000

enum { HOST_COUNT = 4, CONTROLLER_COUNT = 3, CHANGE_COUNT = 4 };

struct planned {
    struct members *members;
    struct sim_cluster *sim_cluster;
    struct sim *sim;
    struct history *history;
    struct random random;
    const char *change; /* The change that is under way, for messages. */
    uint64_t until_us;  /* When it must have finished (PLANNED-3). */
    uint64_t interruptions;
    uint32_t left_host; /* The host that has left, or 0. */
};

void planned_draw(struct sim_cluster_options *options) {
    uint32_t groups = options->has[FEATURE_TWO_GROUPS] ? 2 : 1;
    options->replica_count = 2;
    options->host_count = HOST_COUNT;
    options->founder_count = (uint16_t)(2 * groups);
    options->store_count = (uint16_t)(HOST_COUNT * groups);
    for (uint32_t i = 0; i < options->store_count; i++)
        options->store_hosts[i] = (uint8_t)(i / groups);
    options->shards_per_group = seed_range(options->seed, "shards", 1, 3);
    options->standby_count = CONTROLLER_COUNT - 1;
    options->has_external_store = seed_chance(options->seed, "external store", 0.25);
    options->sql_node_count = 2;
    options->client_count = MIN(options->client_count, 2);
    options->oltp_client_count = MIN(options->oltp_client_count, 1);
    options->dictionary_part_bytes = 0;
    /* The scaled-down limit of a learner's lag would make commits wait for it on purpose. */
    options->log_held_bytes = 0;
    /* A scaled-down block holds less than one row's history, so a scan of evicted rows would take a
     * disk read for each row, with or without a change. */
    if (options->has[FEATURE_RESTORE_POINTS]) options->sorted_block_bytes *= HISTORY_BLOCK_SCALE;
    options->faults =
        (struct sim_faults){.delay_us_min = 20,
                            .delay_us_max = 300,
                            .disk_us_min = 30,
                            .disk_us_max = seed_doubled(options->seed, "disk latency", 400, 2)};
}

/* ---- waiting ---- */

static void planned_wait(struct planned *planned, uint64_t us) {
    outage_wait(planned->sim_cluster, us);
}

/* Returns whether the present change may go on. */
static bool planned_has_time(struct planned *planned) {
    if (sim_now(planned->sim) >= planned->until_us)
        history_violation(planned->history, FOUND_PROGRESS, "%s does not finish", planned->change);
    return sim_now(planned->sim) < planned->until_us;
}

static void planned_begin(struct planned *planned, const char *change) {
    planned->change = change;
    planned->until_us = sim_now(planned->sim) + CHANGE_US_MAX;
}

/* Waits until the cluster is whole again, and checks what the clients have noticed. */
static void planned_end(struct planned *planned) {
    struct history *history = planned->history;
    do planned_wait(planned, POLL_US);
    while (!members_are_settled(planned->members) && planned_has_time(planned));
    if (history->interruptions != planned->interruptions) /* PLANNED-1 */
        history_violation(history, FOUND_HAND_OVER, "a client noticed %s: %s", planned->change,
                          history->interruption);
    if (history->probes.longest_us > DELAY_US_MAX) /* PLANNED-2 */
        history_violation(history, FOUND_DELAY, "%s took %lu us until %lu, around %s",
                          history->probes.longest, (unsigned long)history->probes.longest_us,
                          (unsigned long)history->probes.longest_end_us, planned->change);
}

static void process_exit(struct planned *planned, uint32_t process) {
    sim_pause(planned->sim, process);
    planned_wait(planned, LINGER_US);
    sim_resume(planned->sim, process);
    sim_kill(planned->sim, process);
}

static void process_return(struct planned *planned, uint32_t process) {
    planned_wait(planned, random_below(&planned->random, AWAY_US_MAX));
    sim_start(planned->sim, process);
}

/* ---- controllers ---- */

static void controller_act_drain(void *machine, uint64_t now_us, struct effects *out) {
    controller_drain(machine, now_us, out);
}

/* Stops the leading controller as SIGTERM does, and returns its process. */
static uint32_t leader_stop(struct planned *planned) {
    uint16_t node = sim_cluster_leader(planned->sim_cluster);
    uint32_t process = sim_cluster_process_of_controller(planned->sim_cluster, node);
    sim_act(planned->sim, node, controller_act_drain);
    while (!controller_is_drained(sim_machine_of(planned->sim, node)) && planned_has_time(planned))
        (void)sim_step(planned->sim, planned->until_us);
    process_exit(planned, process);
    return process;
}

/* Gives a controller that has returned the time to register and to vote. */
static void controller_return(struct planned *planned, uint32_t process) {
    process_return(planned, process);
    planned_wait(planned, 3 * LEADER_BEAT_US);
}

static void restart_leader(struct planned *planned) {
    planned_begin(planned, "the restart of the leading controller");
    controller_return(planned, leader_stop(planned));
    planned_end(planned);
}

/* ---- storage nodes ---- */

static const struct store *store_of(const struct planned *planned, uint32_t store) {
    return sim_machine_of(planned->sim, (uint16_t)(NODE_STORAGE_FIRST + store));
}

static bool some_hand_over_runs(const struct planned *planned) {
    for (uint32_t i = 0; i < sim_cluster_options(planned->sim_cluster)->store_count; i++)
        if (store_of(planned, i) != NULL && inspect_hand_over_of(store_of(planned, i)).state != 0)
            return true;
    return false;
}

/* Lets the shared store pause, as it does when its own leader restarts. A hand-over that the
 * controller has approved already would have to wait for it. */
static void shared_store_elect(struct planned *planned) {
    while (some_hand_over_runs(planned) && planned_has_time(planned))
        (void)sim_step(planned->sim, planned->until_us);
    sim_config_store_interrupt(sim_config_store_of(planned->sim),
                               sim_now(planned->sim) + random_below(&planned->random, ELECTION_US));
}

static void store_prepare(struct planned *planned, uint32_t store) {
    struct message message = {.header = {.kind = MESSAGE_RESTART,
                                         .wire_version = WIRE_VERSION,
                                         .to_node = (uint16_t)(NODE_STORAGE_FIRST + store)},
                              .restart = {.only_prepares = 1}};
    while (!store_is_prepared(store_of(planned, store)) && planned_has_time(planned)) {
        message.header.from_node = sim_cluster_leader(planned->sim_cluster);
        sim_inject(planned->sim, &message);
        planned_wait(planned, POLL_US);
    }
}

static void store_act_drain(void *machine, uint64_t now_us, struct effects *out) {
    store_drain(machine, now_us, now_us + DRAIN_US, out);
}

static void restart_store(struct planned *planned, uint32_t store) {
    uint32_t process = sim_cluster_process_of_store(planned->sim_cluster, store);
    uint64_t company = random_below(&planned->random, 5);
    planned_begin(planned, "the restart of a storage node");
    uint32_t controller = company == 0 ? leader_stop(planned) : 0;
    if (company == 1) shared_store_elect(planned);
    if (random_chance(&planned->random, 0.6)) store_prepare(planned, store);
    sim_act(planned->sim, (uint16_t)(NODE_STORAGE_FIRST + store), store_act_drain);
    while (!store_is_drained(store_of(planned, store)) && planned_has_time(planned))
        (void)sim_step(planned->sim, planned->until_us);
    process_exit(planned, process);
    if (company == 0) controller_return(planned, controller);
    process_return(planned, process);
    if (company == 1) planned_wait(planned, ELECTION_US);
    planned_end(planned);
}

static void restart_first_group(struct planned *planned) {
    const struct members_checker *seen = sim_cluster_members(planned->sim_cluster);
    for (uint32_t i = 0; i < sim_cluster_options(planned->sim_cluster)->store_count; i++)
        if (seen->stores[i].group == 1) restart_store(planned, i);
}

/* ---- SQL daemons ---- */

static uint32_t sql_node_stop(struct planned *planned, uint32_t sql_node) {
    uint32_t process = sim_cluster_process_of_sql_node(planned->sim_cluster, sql_node);
    while (!sim_cluster_drain_sql_node(planned->sim_cluster, sql_node) && planned_has_time(planned))
        (void)sim_step(planned->sim, planned->until_us);
    process_exit(planned, process);
    return process;
}

static void restart_sql_node(struct planned *planned) {
    uint32_t sql_node = planned->left_host == 1 ? 0 : (uint32_t)random_below(&planned->random, 2);
    planned_begin(planned, "the restart of a SQL daemon");
    process_return(planned, sql_node_stop(planned, sql_node));
    sim_cluster_work(planned->sim_cluster, sql_node);
    planned_wait(planned, AWAY_US_MAX);
    planned_end(planned);
}

/* ---- members ---- */

static void command(struct planned *planned, enum admin_command kind, uint32_t number) {
    if (!members_command(planned->members, kind, number))
        history_violation(planned->history, FOUND_MEMBERS, "%s is refused", planned->change);
    planned_end(planned);
}

static void change_replicas(struct planned *planned) {
    uint32_t before = sim_cluster_members(planned->sim_cluster)->replicas_wanted;
    planned_begin(planned, "a new number of replicas");
    command(planned, ADMIN_REPLICAS, before == 2 ? 3 : 2);
}

static void leave(struct planned *planned) {
    uint32_t host = sim_cluster_leader(planned->sim_cluster) - NODE_META_FIRST;
    planned->left_host = host == 0 ? 1 : host; /* The first host has the clients that audit. */
    planned_begin(planned, "the departure of a host");
    /* A real daemon drains when it is told to exit, but a simulated one would stop at once. */
    if (planned->left_host == 1) sim_keep_down(planned->sim, sql_node_stop(planned, 1));
    planned->members->asked |= BIT(planned->left_host);
    command(planned, ADMIN_LEAVE, planned->left_host);
}

static void planned_change(struct planned *planned) {
    switch (random_below(&planned->random, 8)) {
    case 0: restart_leader(planned); return;
    case 1: restart_sql_node(planned); return;
    case 2:
    case 3: change_replicas(planned); return;
    case 4:
        if (planned->left_host == 0) leave(planned);
        return;
    default: restart_first_group(planned); return;
    }
}

void planned_run(struct members *members, struct planned_counts *counts) {
    struct planned planned = {.members = members,
                              .sim_cluster = members->sim_cluster,
                              .sim = members->sim,
                              .history = sim_cluster_history(members->sim_cluster)};
    struct history_probes *probes = &planned.history->probes;
    planned.random = seed_stream(sim_cluster_options(planned.sim_cluster)->seed, "planned actions");
    sim_config_store_interrupt(sim_config_store_of(planned.sim), 0);
    members_start_all(members);
    planned_begin(&planned, "the start");
    planned_wait(&planned, 2 * ELECTION_US); /* The placement moves to the shared store. */
    planned.interruptions = planned.history->interruptions;
    planned_end(&planned);
    probes->is_on = true;
    for (uint32_t i = 0; i < CHANGE_COUNT && planned.history->found == FOUND_NOTHING; i++) {
        if (random_chance(&planned.random, 0.5)) {
            probes->hold_until_us =
                sim_now(planned.sim) + random_below(&planned.random, HOLD_US_MAX);
            planned_wait(&planned, POLL_US);
        }
        planned_change(&planned);
        counts->changes++;
    }
    while (probes->is_held && planned_has_time(&planned)) planned_wait(&planned, POLL_US);
    planned_wait(&planned, 2 * DELAY_US_MAX);
    planned_end(&planned);
    probes->is_on = false;
    counts->long_transactions = probes->held_count;
}
