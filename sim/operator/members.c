/* members.c: the actions and the final checks of sim/operator/members.h. */
#include "sim/operator/members.h"

#include <stdio.h>

#include "sim/fault/outage.h"

#define POLL_US     50000
#define FAILOVER_US 1500000
#define REGISTER_US 1500000
#define ANSWER_US   10000000
#define LOAD_US     1000000 /* The clients then rest, which saves time. */
#define RELEASE_US  5000000
#define DELAY_US    250000 /* The controller tells a node to erase within this time. */
#define SETTLE_US   60000000

static const struct sim_cluster_options *options_of(const struct members *members) {
    return sim_cluster_options(members->sim_cluster);
}

static const struct members_checker *seen_by(const struct members *members) {
    return sim_cluster_members(members->sim_cluster);
}

static uint32_t process_of(const struct members *members, uint32_t store) {
    return sim_cluster_process_of_store(members->sim_cluster, store);
}

static uint32_t host_of(const struct members *members, uint32_t store) {
    return options_of(members)->store_hosts[store];
}

void members_open(struct members *members, struct sim_cluster *sim_cluster) {
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    *members = (struct members){.sim_cluster = sim_cluster, .sim = sim_cluster_sim(sim_cluster)};
    members->random = seed_stream(options->seed, "members actions");
    if (options->has[FEATURE_ELASTIC]) return;
    for (uint32_t i = options->founder_count; i > 0 && i < options->store_count; i++) {
        members->unjoined |= BIT(host_of(members, i));
        sim_keep_down(members->sim, process_of(members, i));
    }
}

/* ---- actions ---- */

/* Sends a command to every controller, and returns its nonce. */
static uint64_t command_send(struct members *members, enum admin_command command, uint32_t number) {
    char host[16];
    snprintf(host, sizeof host, "h%u", number);
    struct message message = {.header = {.kind = MESSAGE_ADMIN,
                                         .wire_version = WIRE_VERSION,
                                         .from_node = NODE_TOOL_FIRST}};
    message.admin = (struct admin){.nonce = ++members->nonce,
                                   .command = (uint8_t)command,
                                   .number = number,
                                   .name = slice_of_text(host)};
    for (uint16_t node = NODE_META_FIRST; node <= HOST_CONTROLLERS_MAX; node++) {
        message.header.to_node = node;
        sim_inject(members->sim, &message);
    }
    return members->nonce;
}

/* Starts the host's processes, also those that were kept down or have exited for good. */
static void host_start(struct members *members, uint32_t host) {
    members->unjoined &= ~BIT(host);
    members->dead &= ~BIT(host);
    for (uint32_t process = 0; process < sim_cluster_process_count(members->sim_cluster);
         process++) {
        if (sim_cluster_host_of(members->sim_cluster, process) != host) continue;
        sim_allow_start(members->sim, process);
        if (sim_state(members->sim, process) == SIM_DOWN) sim_start(members->sim, process);
    }
}

void members_start_all(struct members *members) {
    for (uint32_t host = 0; host < options_of(members)->host_count; host++)
        host_start(members, host);
}

/* Returns whether the cluster has declared the host's storage nodes dead, and serves without them.
 */
static bool host_is_needless(const struct members *members, uint32_t host) {
    const struct members_checker *seen = seen_by(members);
    for (uint16_t i = 0; i < options_of(members)->store_count; i++) {
        if (host_of(members, i) != host) continue;
        if (seen->stores[i].is_live) return false;
        for (uint32_t k = 0; k < seen->shard_count; k++)
            if (configuration_replica_find(&seen->shards[k], NODE_STORAGE_FIRST + i) != NULL)
                return false;
    }
    return true;
}

/* Ends the host's storage nodes. They stay down unless they have the last copy of a shard. */
static void host_kill(struct members *members, uint32_t host) {
    for (uint32_t i = 0; i < options_of(members)->store_count; i++) {
        if (host_of(members, i) != host) continue;
        if (sim_state(members->sim, process_of(members, i)) != SIM_DOWN)
            sim_kill(members->sim, process_of(members, i));
        sim_keep_down(members->sim, process_of(members, i));
    }
    uint64_t end_us = sim_now(members->sim) + FAILOVER_US;
    while (!host_is_needless(members, host) && sim_now(members->sim) < end_us)
        outage_wait(members->sim_cluster, POLL_US);
    members->dead |= BIT(host);
    if (!host_is_needless(members, host)) host_start(members, host);
}

static void count_known_hosts(struct members *members) {
    for (uint16_t i = 0; i < options_of(members)->store_count; i++)
        members->known_count +=
            host_of(members, i) == members->known_count && seen_by(members)->stores[i].is_listed;
}

void members_step(struct members *members) {
    const struct sim_cluster_options *options = options_of(members);
    if (options->founder_count == 0 || options->has_host_records || options->has[FEATURE_ELASTIC])
        return;
    uint32_t host = (uint32_t)random_range(&members->random, 1, options->host_count - 1u);
    uint64_t action = random_below(&members->random, 10);
    /* The controller numbers stream nodes by the hosts that it knows, so these join in order. */
    count_known_hosts(members);
    if (options->has[FEATURE_BINLOG]) host = MIN(host, MAX(members->known_count, 1u));
    if ((members->unjoined & BIT(host)) != 0) {
        host_start(members, host);
    } else if (action < 3) {
        members->replicas = (uint32_t)random_range(&members->random, 1, REPLICAS_MAX);
        (void)command_send(members, ADMIN_REPLICAS, members->replicas);
    } else if (action < 7) {
        if (action >= 5) host_kill(members, host);
        members->asked |= BIT(host);
        (void)command_send(members, ADMIN_LEAVE, host);
    } else if (action == 7) {
        (void)command_send(members, ADMIN_STAY, host);
    }
}

/* ---- the end ---- */

bool members_command(struct members *members, enum admin_command command, uint32_t number) {
    uint64_t end_us = sim_now(members->sim) + ANSWER_US, first_nonce = members->nonce + 1;
    while (seen_by(members)->reply_nonce < first_nonce && sim_now(members->sim) < end_us) {
        (void)command_send(members, command, number);
        outage_wait(members->sim_cluster, POLL_US);
    }
    if (seen_by(members)->reply_nonce < first_nonce)
        history_violation(sim_cluster_history(members->sim_cluster), FOUND_PROGRESS,
                          "no controller answers the operator");
    members->counts.refusals += seen_by(members)->reply_status != STATUS_OK;
    return seen_by(members)->reply_status == STATUS_OK;
}

static uint32_t members_on(const struct members *members, uint16_t group, uint32_t host) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < options_of(members)->store_count; i++)
        count += seen_by(members)->stores[i].group == group && host_of(members, i) == host;
    return count;
}

/* Returns whether a spare is on a host that the member's group uses less than the member's. */
static bool member_is_crowded(const struct members *members, uint32_t store) {
    const struct members_checker *seen = seen_by(members);
    uint16_t group = seen->stores[store].group;
    uint32_t crowding = members_on(members, group, host_of(members, store));
    for (uint32_t i = 0; i < options_of(members)->store_count; i++)
        if (seen->stores[i].is_live && seen->stores[i].group == 0 &&
            members_on(members, group, host_of(members, i)) + 1 < crowding)
            return true;
    return false;
}

static bool host_has_registered(const struct members *members, uint32_t host) {
    for (uint32_t i = 0; i < options_of(members)->store_count; i++)
        if (host_of(members, i) == host && (seen_by(members)->ever_listed & BIT(i)) != 0)
            return true;
    return false;
}

/* Returns whether the process runs a stream node that stands for one of a later host. These hosts
 * have no records, so their stream nodes are numbered in order, and shift when a host leaves.
 * A host whose storage nodes have never registered has no number, so the next host takes it. */
static bool is_renumbered(const struct members *members, uint32_t host, uint32_t process) {
    const struct binlog_state *binlog = &sim_cluster_configuration(members->sim_cluster)->binlog;
    if ((members->asked & (BIT(host) - 1)) == 0 && host_has_registered(members, host)) return false;
    for (uint32_t i = 0; i < binlog->member_count; i++)
        if (sim_cluster_process_of_stream(members->sim_cluster, binlog->members[i].node) == process)
            return true;
    return false;
}

static bool host_runs(const struct members *members, uint32_t host) {
    for (uint32_t process = 0; process < sim_cluster_process_count(members->sim_cluster); process++)
        if (sim_cluster_host_of(members->sim_cluster, process) == host &&
            sim_state(members->sim, process) != SIM_DOWN && !is_renumbered(members, host, process))
            return true;
    return false;
}

/* Returns how a storage node differs from the wanted state, or NULL. */
static const char *store_flaw(const struct members *members, uint16_t store) {
    const struct members_checker *seen = seen_by(members);
    const struct members_store *known = &seen->stores[store];
    const struct store *machine = sim_machine_of(members->sim, NODE_STORAGE_FIRST + store);
    if ((members->asked & BIT(host_of(members, store))) != 0) {
        if (known->is_listed) return "is not removed";
        return host_runs(members, host_of(members, store)) ? "is on a removed host that runs"
                                                           : NULL;
    }
    if (machine == NULL || !known->is_live) return "is down";
    uint64_t wanted = 0;
    for (uint32_t i = 0; i < seen->shard_count; i++) {
        const struct configuration_shard *shard = &seen->shards[i];
        if (shard->group != known->group) continue;
        wanted |= BIT(shard->shard);
        if (configuration_replica_find(shard, NODE_STORAGE_FIRST + store) == NULL)
            return "is not in sync";
        if (shard->replica_count != seen->replicas_wanted) return "is in a group of the wrong size";
    }
    if (inspect_shard_set(machine) != wanted) return "does not hold just the shards of its group";
    if (known->group == 0) return NULL;
    if (!inspect_is_in_sync(machine)) return "does not know that it is in sync";
    return member_is_crowded(members, store) ? "shares its host without need" : NULL;
}

bool members_are_settled(const struct members *members) {
    for (uint16_t store = 0; store < options_of(members)->store_count; store++)
        if (store_flaw(members, store) != NULL) return false;
    return true;
}

static void members_settle(struct members *members) {
    uint64_t began_us = sim_now(members->sim);
    for (uint16_t store = 0; store < options_of(members)->store_count;) {
        const char *flaw = store_flaw(members, store);
        if (flaw != NULL && sim_now(members->sim) > began_us + SETTLE_US) {
            history_violation(sim_cluster_history(members->sim_cluster), FOUND_MEMBERS,
                              "node %u %s", NODE_STORAGE_FIRST + store, flaw);
            return;
        }
        store = flaw == NULL ? store + 1 : 0;
        if (flaw != NULL) outage_wait(members->sim_cluster, POLL_US);
        if (sim_now(members->sim) > began_us + LOAD_US) sim_cluster_quiet(members->sim_cluster);
    }
}

/* Starts a host again. A storage node that has never registered stays down, because only the key of
 * a real host could tell it from a new one. */
static void host_return(struct members *members, uint32_t host) {
    host_start(members, host);
    for (uint32_t i = 0; i < options_of(members)->store_count; i++)
        if (host_of(members, i) == host && (seen_by(members)->ever_listed & BIT(i)) == 0)
            sim_kill(members->sim, process_of(members, i));
}

/* ---- erasing ---- */

/* Returns a random storage node that is in a group. */
static uint32_t some_member(struct members *members) {
    uint32_t count = options_of(members)->store_count;
    uint32_t store = (uint32_t)random_below(&members->random, count);
    for (uint32_t i = 0; i < count && seen_by(members)->stores[store].group == 0; i++)
        store = (store + 1) % count;
    return store;
}

static uint64_t member_set(const struct members *members) {
    uint64_t set = 0;
    for (uint32_t i = 0; i < options_of(members)->store_count; i++)
        if (seen_by(members)->stores[i].group != 0) set |= BIT(i);
    return set;
}

/* Asks for one replica fewer, waits until one of `stores` is released, and returns those. */
static uint64_t release_await(struct members *members, uint64_t stores) {
    uint64_t end_us = sim_now(members->sim) + RELEASE_US;
    (void)command_send(members, ADMIN_REPLICAS, seen_by(members)->replicas_wanted - 1);
    while ((stores & ~member_set(members)) == 0 && sim_step(members->sim, end_us)) {}
    return stores & ~member_set(members);
}

/* Lets the order to erase reach a released node only after its place is free again (MEMBERS-4). */
static void erase_late(struct members *members) {
    uint32_t replicas = seen_by(members)->replicas_wanted;
    uint64_t released = release_await(members, member_set(members));
    if (released == 0) return;
    uint32_t process = process_of(members, (uint32_t)__builtin_ctzll(released));
    if (sim_state(members->sim, process) != SIM_UP) return;
    sim_pause(members->sim, process);
    (void)members_command(members, ADMIN_REPLICAS, replicas);
    outage_wait(members->sim_cluster, DELAY_US);
    sim_resume(members->sim, process);
}

/* Ends the storage nodes in the set. Returns whether the controller then declares them dead. */
static bool stores_kill(struct members *members, uint64_t stores) {
    uint64_t end_us = sim_now(members->sim) + RELEASE_US;
    uint32_t count = options_of(members)->store_count;
    for (uint32_t i = 0; i < count; i++)
        if ((stores & BIT(i)) != 0 && sim_state(members->sim, process_of(members, i)) == SIM_UP)
            sim_kill(members->sim, process_of(members, i));
    for (uint32_t i = 0; i < count; i++)
        while ((stores & BIT(i)) != 0 && seen_by(members)->stores[i].is_live)
            if (!sim_step(members->sim, end_us)) return false;
    return true;
}

/* Releases a node while it is down, and starts it while its old group is down (MEMBERS-5). */
static void erase_unserved(struct members *members) {
    const struct members_checker *seen = seen_by(members);
    uint32_t store = some_member(members), process = process_of(members, store);
    uint64_t others = 0, before = member_set(members);
    uint16_t group = seen->stores[store].group;
    bool is_released = stores_kill(members, BIT(store)) && release_await(members, BIT(store)) != 0;
    for (uint32_t i = 0; i < options_of(members)->store_count; i++)
        if (seen->stores[i].group == group) others |= BIT(i);
    if (is_released && stores_kill(members, others)) {
        sim_start(members->sim, process);
        outage_wait(members->sim_cluster, DELAY_US);
        if ((seen->erased & BIT(store)) != 0)
            history_violation(sim_cluster_history(members->sim_cluster), FOUND_COPIES,
                              "node %u has erased its rows while no replica serves group %u",
                              NODE_STORAGE_FIRST + store, group);
    }
    for (uint32_t i = 0; i < options_of(members)->store_count; i++)
        if (((before | others) & BIT(i)) != 0 &&
            sim_state(members->sim, process_of(members, i)) == SIM_DOWN)
            sim_start(members->sim, process_of(members, i));
}

/* Runs the scripted checks of erasing, each of which needs a replica that can go. */
static void erasures_check(struct members *members) {
    sim_cluster_quiet(members->sim_cluster);
    if (seen_by(members)->replicas_wanted == 1) {
        if (!members_command(members, ADMIN_REPLICAS, 2)) return;
        outage_wait(members->sim_cluster, POLL_US);
        members_settle(members);
    }
    if (seen_by(members)->replicas_wanted == 1 || !members_are_settled(members)) return;
    if (random_chance(&members->random, 0.5))
        erase_late(members);
    else
        erase_unserved(members);
    members_settle(members);
}

void members_finish(struct members *members) {
    const struct members_checker *seen = seen_by(members);
    uint32_t host_count = options_of(members)->host_count;
    outage_wait(members->sim_cluster, REGISTER_US);
    for (uint32_t host = 1; host < host_count; host++)
        if ((members->asked & BIT(host)) != 0 && !members_command(members, ADMIN_LEAVE, host))
            members->asked &= ~BIT(host);
    for (uint32_t host = 1; host < host_count; host++)
        if ((members->asked & BIT(host)) == 0) host_start(members, host);
    bool is_set =
        members->replicas != 0 && members_command(members, ADMIN_REPLICAS, members->replicas);
    members_settle(members);
    if (is_set && seen->replicas_wanted != members->replicas)
        history_violation(sim_cluster_history(members->sim_cluster), FOUND_MEMBERS,
                          "the cluster has %u replicas instead of %u", seen->replicas_wanted,
                          members->replicas);
    members->counts.dead_hosts_removed = (uint64_t)__builtin_popcountll(members->dead);
    members->counts.live_hosts_removed =
        (uint64_t)__builtin_popcountll(members->asked & ~members->dead);
    for (uint32_t host = 1; host < host_count; host++) host_return(members, host); /* MEMBERS-3 */
    members_settle(members);
    erasures_check(members);
    members->counts.added = seen->added_count;
    members->counts.released = seen->released_count;
    members->counts.erased = seen->erased_count;
}
