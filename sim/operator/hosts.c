/* hosts.c: the commands and the scripted checks that hosts.h lists. */
#include "sim/operator/hosts.h"

#include "base/codec/digest.h"
#include "base/machine.h"
#include "sim/core/node_memory.h"
#include "sim/fault/outage.h"
#include "wire/admin_command.h"

#define POLL_US      50000
#define REPLY_US     150000
#define CRASH_US_MAX 4000 /* The controller needs about this long to store a decision. */
#define LOAD_US      40000
#define ANSWER_US    15000000
#define SETTLE_US    60000000
#define LEAVE_US     5000000 /* A host with few rows has exited by then, unless it must wait. */
#define EXIT_US      5000000
#define BINDING      SLICE_LITERAL("session")

enum { NOW_S = 1000, EXPIRY_S = 2000, STRANGER_KEY = 200, STEP_ACTIONS = 3 };

static struct sim_cluster *cluster_of(const struct hosts *hosts) {
    return hosts->model.sim_cluster;
}

static struct history *history_of(const struct hosts *hosts) {
    return sim_cluster_history(cluster_of(hosts));
}

static void run_for(struct hosts *hosts, uint64_t us) {
    outage_wait(cluster_of(hosts), us);
    host_model_update(&hosts->model);
}

void hosts_open(struct hosts *hosts, struct sim_cluster *sim_cluster) {
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    if (!options->has_host_records) return;
    *hosts = (struct hosts){.has_faults = true,
                            .unused_store_count = options->store_count - options->founder_count};
    hosts->random = seed_stream(options->seed, "hosts actions");
    host_model_open(&hosts->model, sim_cluster);
}

/* ---- commands ---- */

/* Sends a command to the leader. Returns the status of the reply, or UNAVAILABLE if none arrives.
 */
static enum status command_send(struct hosts *hosts, struct admin admin) {
    struct sim *sim = hosts->model.sim;
    const struct members_checker *seen = sim_cluster_members(cluster_of(hosts));
    uint32_t process = sim_cluster_process_of_leader(cluster_of(hosts));
    struct message message = {.header = {.kind = MESSAGE_ADMIN,
                                         .wire_version = WIRE_VERSION,
                                         .from_node = NODE_TOOL_FIRST,
                                         .to_node = sim_cluster_leader(cluster_of(hosts))}};
    message.admin = admin;
    message.admin.nonce = ++hosts->nonce;
    sim_inject(sim, &message);
    if (hosts->has_faults && random_chance(&hosts->random, 0.1)) {
        run_for(hosts, random_below(&hosts->random, CRASH_US_MAX));
        if (sim_state(sim, process) == SIM_UP) sim_kill(sim, process);
        hosts->counts.command_crashes++;
        run_for(hosts, random_below(&hosts->random, REPLY_US));
        if (sim_state(sim, process) == SIM_DOWN) sim_start(sim, process);
    }
    uint64_t end_us = sim_now(sim) + REPLY_US;
    while (seen->reply_nonce != hosts->nonce && sim_step(sim, end_us)) {}
    bool is_lost = hosts->has_faults && random_chance(&hosts->random, 0.25);
    return seen->reply_nonce != hosts->nonce || is_lost ? STATUS_UNAVAILABLE : seen->reply_status;
}

/* Holds the payload of one command. */
struct scratch {
    struct node_memory memory;
    struct arena arena;
};

static struct arena *scratch_open(struct scratch *scratch) {
    node_memory_open(&scratch->memory);
    arena_open(&scratch->arena, &scratch->memory.source, 0);
    return &scratch->arena;
}

static void found_send(struct hosts *hosts) {
    struct scratch scratch;
    struct slice record = host_encode(&hosts->model.hosts[0].record, scratch_open(&scratch));
    hosts->is_founded =
        command_send(hosts, (struct admin){.command = ADMIN_FOUND, .payload = record}) == STATUS_OK;
    arena_close(&scratch.arena);
}

/* Fills in the random part of the token with this number, and returns a session for it. */
static struct join_session token_session(uint64_t token, uint8_t bytes_out[JOIN_TOKEN_BYTES]) {
    struct join_session session = {.binding = BINDING};
    const struct slice bytes = slice_of(bytes_out, JOIN_TOKEN_BYTES);
    memset(bytes_out, 0, JOIN_TOKEN_BYTES);
    store_le64(bytes_out, token);
    digest_sha256(&bytes, 1, session.token_hash);
    return session;
}

/* Asks for a token unless the operator has one. Returns whether the operator then has one. */
static bool token_get(struct hosts *hosts) {
    if (hosts->token != 0) return true;
    uint8_t bytes[JOIN_TOKEN_BYTES];
    uint64_t token = hosts->nonce + 1;
    const struct join_session session = token_session(token, bytes);
    const struct admin invite = {.command = ADMIN_INVITE,
                                 .number = EXPIRY_S,
                                 .payload = slice_of(session.token_hash, JOIN_TOKEN_HASH_BYTES)};
    if (command_send(hosts, invite) == STATUS_OK) hosts->token = token;
    return hosts->token != 0;
}

static enum status join_send(struct hosts *hosts, const struct host_record *record, uint64_t token,
                             uint64_t now_s) {
    struct scratch scratch;
    uint8_t bytes[JOIN_TOKEN_BYTES];
    const struct join_session session = token_session(token, bytes);
    join_token_mask(&session, bytes);
    const struct join_request request = {.masked_token = slice_of(bytes, sizeof bytes),
                                         .host = *record};
    const struct admin join = {.command = ADMIN_JOIN,
                               .number = now_s,
                               .payload = join_request_encode(&request, scratch_open(&scratch)),
                               .origin = BINDING};
    enum status status = command_send(hosts, join);
    arena_close(&scratch.arena);
    return status;
}

/* Makes one attempt to join (SIM-HOSTS-1). */
static void join_try(struct hosts *hosts, struct model_host *host) {
    if (!token_get(hosts) || host->stage != HOST_JOINING) return;
    bool has_record = host->record.number != 0;
    enum status status = join_send(hosts, &host->record, hosts->token, NOW_S);
    if (status == STATUS_DENIED) hosts->token = 0; /* A removal has revoked it. */
    if (status == STATUS_DENIED || status == STATUS_UNAVAILABLE || host->stage != HOST_JOINING)
        return;
    if (has_record && status != STATUS_OK)
        history_violation(history_of(hosts), FOUND_ADMISSION,
                          "%s has a record, but its repeated request to join is refused",
                          host->name);
    host->stage = status == STATUS_OK ? HOST_GRANTED : HOST_REFUSED;
    hosts->counts.joined += status == STATUS_OK;
    hosts->counts.repeated_joins += has_record;
    host_model_update(&hosts->model);
}

static enum status leave_send(struct hosts *hosts, struct model_host *host) {
    if (!host->is_leaving) host->known_token = hosts->token;
    host->is_leaving = true;
    host_model_update(&hosts->model);
    return command_send(hosts, (struct admin){.command = ADMIN_LEAVE, .name = host->record.name});
}

/* Sends one of the requests that must be refused (SIM-HOSTS-2). */
static void intrude(struct hosts *hosts, const struct model_host *host) {
    struct host_record record = host->record;
    bool is_removed = host->stage == HOST_REMOVED;
    bool has_old_token = is_removed && host->known_token != 0;
    const struct admin revoke = {.command = ADMIN_INVITE,
                                 .origin =
                                     slice_of(record.key_fingerprint, HOST_FINGERPRINT_BYTES)};
    if (is_removed && command_send(hosts, revoke) == STATUS_OK)
        history_violation(history_of(hosts), FOUND_ADMISSION, "the removed host %s is obeyed",
                          host->name);
    if (!has_old_token && !token_get(hosts)) return;
    if (has_old_token || !is_removed) {
        record.name = record.address = SLICE_LITERAL("stranger");
        record.key_fingerprint[0] = STRANGER_KEY;
        record.number = 0;
        record.is_witness = false;
    }
    hosts->counts.strangers++;
    if (join_send(hosts, &record, has_old_token ? host->known_token : hosts->token,
                  is_removed ? NOW_S : EXPIRY_S) == STATUS_OK)
        history_violation(history_of(hosts), FOUND_ADMISSION,
                          "a host has joined with a token or a key that is no longer valid");
}

/* ---- random actions ---- */

static uint32_t stage_count(const struct hosts *hosts, enum host_stage stage) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < hosts->model.host_count; i++)
        count += hosts->model.hosts[i].stage == stage;
    return count;
}

static void host_add(struct hosts *hosts) {
    /* Some hosts and one storage node are kept for the scripted checks. */
    if (hosts->model.host_count + 4 >= HOST_MODEL_HOSTS_MAX) return;
    if (stage_count(hosts, HOST_JOINING) > 1 || stage_count(hosts, HOST_GRANTED) > 3) return;
    struct model_host *host = host_model_add(&hosts->model);
    host->record.is_witness = hosts->unused_store_count == 1 || random_chance(&hosts->random, 0.2);
    hosts->unused_store_count -= !host->record.is_witness;
    join_try(hosts, host);
}

static void act(struct hosts *hosts) {
    struct host_model *model = &hosts->model;
    struct model_host *host = &model->hosts[random_below(&hosts->random, model->host_count)];
    bool is_present = host->record.number != 0 && host->stage != HOST_REMOVED;
    uint64_t action = random_below(&hosts->random, 20);
    if (action < 5) {
        host_add(hosts);
    } else if (action < 8 && is_present) {
        /* The cluster can do without a host only while etcd has all its members. */
        if (action == 7 && __builtin_popcount(model->working_members) == HOST_CONTROLLERS_MAX)
            host_model_stop(model, host);
        (void)leave_send(hosts, host);
    } else if (action == 8) {
        uint64_t replicas = random_range(&hosts->random, 1, 3);
        (void)command_send(hosts, (struct admin){.command = ADMIN_REPLICAS, .number = replicas});
    } else if (action == 9 && model->broken_members == 0) {
        model->broken_members = (uint32_t)BIT(random_range(&hosts->random, 1, 3));
    } else if (action < 13) {
        model->broken_members = 0;
    } else if (action == 13) {
        intrude(hosts, host);
    } else if (action < 16 && host->is_off) {
        host_model_start(model, host);
    }
    host_model_update(model);
}

static void joins_repeat(struct hosts *hosts) {
    for (uint32_t i = 0; i < hosts->model.host_count; i++) {
        struct model_host *host = &hosts->model.hosts[i];
        if (host->stage == HOST_JOINING && random_chance(&hosts->random, 0.6))
            join_try(hosts, host);
    }
}

void hosts_step(struct hosts *hosts) {
    struct sim_cluster *sim_cluster = cluster_of(hosts);
    if (sim_cluster == NULL || sim_cluster_options(sim_cluster)->has[FEATURE_ZONES]) return;
    /* The clients work in short bursts, because the changes of hosts take many seconds. */
    for (uint32_t i = 0; i < sim_cluster_options(sim_cluster)->sql_node_count; i++)
        sim_cluster_work(sim_cluster, i);
    run_for(hosts, random_below(&hosts->random, LOAD_US));
    sim_cluster_quiet(sim_cluster);
    if (!hosts->is_founded) found_send(hosts);
    if (!hosts->is_founded) return;
    joins_repeat(hosts);
    for (uint32_t i = 0; i < STEP_ACTIONS; i++) act(hosts);
}

/* ---- the end ---- */

/* Lets time pass, unless the wait that began at `began_us` has lasted too long. */
static bool answer_await(struct hosts *hosts, uint64_t began_us) {
    run_for(hosts, POLL_US);
    if (sim_now(hosts->model.sim) < began_us + ANSWER_US) return true;
    history_violation(history_of(hosts), FOUND_PROGRESS, "no controller answers the operator");
    return false;
}

void hosts_found(struct hosts *hosts) {
    uint64_t began_us = sim_now(hosts->model.sim);
    while (!hosts->is_founded && answer_await(hosts, began_us)) found_send(hosts);
}

void hosts_command(struct hosts *hosts, const struct admin *command) {
    uint64_t began_us = sim_now(hosts->model.sim);
    enum status status = STATUS_UNAVAILABLE;
    while (status == STATUS_UNAVAILABLE && answer_await(hosts, began_us))
        status = command_send(hosts, *command);
    if (status != STATUS_OK)
        history_violation(history_of(hosts), FOUND_ADMISSION,
                          "the command %u is refused with status %u", command->command, status);
}

void hosts_join(struct hosts *hosts, struct model_host *host) {
    uint64_t began_us = sim_now(hosts->model.sim);
    while (host->stage == HOST_JOINING && answer_await(hosts, began_us)) join_try(hosts, host);
}

static void leave_complete(struct hosts *hosts, struct model_host *host) {
    uint64_t began_us = sim_now(hosts->model.sim);
    enum status status = STATUS_UNAVAILABLE;
    while (status == STATUS_UNAVAILABLE && answer_await(hosts, began_us))
        status = leave_send(hosts, host);
    host->is_leaving = status == STATUS_OK || host->stage == HOST_REMOVED;
    host->may_exit &= host->is_leaving;
}

/* SIM-HOSTS-5 */
static bool has_needless_vacancy(const struct host_model *model) {
    uint32_t present_count = 0, voter_count = 0;
    for (uint32_t i = 0; i < model->host_count; i++) {
        const struct model_host *host = &model->hosts[i];
        if (host->record.number == 0 || host->stage == HOST_REMOVED) continue;
        present_count++;
        voter_count += host->record.nodes.controller != 0;
    }
    return voter_count < MIN(present_count, (uint32_t)HOST_CONTROLLERS_MAX);
}

/* Returns how the cluster differs from the wanted state, or NULL (SIM-HOSTS-3). */
static const char *cluster_flaw(const struct hosts *hosts) {
    const struct host_model *model = &hosts->model;
    const struct members_checker *seen = sim_cluster_members(cluster_of(hosts));
    uint64_t nodes = 0;
    for (uint32_t i = 0; i < model->host_count; i++)
        if (model->hosts[i].is_leaving && model->hosts[i].stage != HOST_REMOVED)
            return "a host that was to leave is not removed";
    for (uint16_t node = NODE_META_FIRST; node < NODE_STORAGE_FIRST + MEMBERS_STORES_MAX; node++)
        if (host_model_owner(model, node) != NULL) nodes |= BIT(node);
    if ((model->listed_nodes & ~nodes) != 0) return "a node of a removed host is still listed";
    if (has_needless_vacancy(model)) return "no running host succeeds a voter that has left";
    if (model->live_nodes != nodes) return "a node of a present host is not live";
    if (!model->is_shared && __builtin_popcount(model->working_members) == HOST_CONTROLLERS_MAX)
        return "the placement has not moved to etcd";
    for (uint32_t i = 0; i < seen->shard_count; i++)
        if (seen->shards[i].replica_count != seen->replicas_wanted)
            return "a shard does not have the wanted number of replicas";
    return NULL;
}

static bool settle(struct hosts *hosts) {
    uint64_t end_us = sim_now(hosts->model.sim) + SETTLE_US;
    while (cluster_flaw(hosts) != NULL && sim_now(hosts->model.sim) < end_us)
        run_for(hosts, POLL_US);
    const char *flaw = cluster_flaw(hosts);
    if (flaw != NULL) history_violation(history_of(hosts), FOUND_MEMBERS, "%s", flaw);
    return flaw == NULL;
}

/* Adds hosts until three vote. The first one brings a spare storage node if any is left. */
static bool voters_fill(struct hosts *hosts) {
    struct host_model *model = &hosts->model;
    while (settle(hosts)) {
        bool is_full = __builtin_popcount(model->working_members) == HOST_CONTROLLERS_MAX;
        if (is_full && hosts->unused_store_count == 0) return true;
        struct model_host *host = host_model_add(model);
        if (host == NULL) return false;
        host->record.is_witness = hosts->unused_store_count == 0;
        hosts->unused_store_count = 0;
        hosts_join(hosts, host);
    }
    return false;
}

/* Runs the controller of a removed host in the place of its successor. The nodes refuse its key,
 * but it can read the placement (SIM-HOSTS-4). */
static void removed_voter_return(struct hosts *hosts, const struct model_host *removed) {
    struct sim_cluster *sim_cluster = cluster_of(hosts);
    struct sim *sim = hosts->model.sim;
    uint16_t node = removed->record.nodes.controller;
    uint32_t process = sim_cluster_process_of_controller(sim_cluster, node);
    sim_kill(sim, process);
    hosts->model.owners[process] = NULL;
    for (uint32_t other = 0; other < sim_cluster_process_count(sim_cluster); other++)
        if (other != process) sim_sever(sim, process, other);
    sim_cluster_assign_host(sim_cluster, node, &removed->record);
    sim_start(sim, process);
    if (!outage_await_stop(sim_cluster, process, EXIT_US)) {
        history_violation(history_of(hosts), FOUND_ADMISSION,
                          "the controller of the removed host %s keeps running", removed->name);
        sim_kill(sim, process);
    }
    sim_rejoin_all(sim);
    host_model_update(&hosts->model);
}

/* Removes a host that votes, often while another member of etcd is broken (SIM-HOSTS-4). */
static void voter_replace(struct hosts *hosts) {
    struct host_model *model = &hosts->model;
    uint16_t node = (uint16_t)random_range(&hosts->random, 1, HOST_CONTROLLERS_MAX);
    struct model_host *host = host_model_owner(model, node);
    if (random_chance(&hosts->random, 0.5))
        model->broken_members = (uint32_t)BIT(node % HOST_CONTROLLERS_MAX + 1);
    model->is_calm = true;
    (void)token_get(hosts);
    leave_complete(hosts, host);
    if (model->broken_members != 0) run_for(hosts, LEAVE_US);
    model->broken_members = 0;
    host_model_update(model);
    if (!settle(hosts) || host->stage != HOST_REMOVED) return;
    intrude(hosts, host);
    if (!voters_fill(hosts)) return;
    hosts->counts.voters_replaced++;
    removed_voter_return(hosts, host);
    (void)settle(hosts);
}

/* Returns whether the host has all in-sync replicas of some shard. */
static bool host_has_last_copy(const struct hosts *hosts, const struct model_host *host) {
    const struct members_checker *seen = sim_cluster_members(cluster_of(hosts));
    for (uint32_t i = 0; i < seen->shard_count; i++) {
        uint32_t own_count = 0;
        for (uint32_t k = 0; k < seen->shards[i].replica_count; k++)
            own_count += host_nodes_have(&host->record.nodes, seen->shards[i].replicas[k].node);
        if (own_count > 0 && own_count == seen->shards[i].replica_count) return true;
    }
    return false;
}

/* Asks for the place of a host with a new key until it is granted, or `wait_us` have passed. */
static bool successor_join(struct hosts *hosts, const struct model_host *host, uint64_t wait_us) {
    const uint64_t end_us = sim_now(hosts->model.sim) + wait_us;
    struct host_record record = host->record;
    record.key_fingerprint[1]++;
    while (!token_get(hosts) || join_send(hosts, &record, hosts->token, NOW_S) != STATUS_OK) {
        if (sim_now(hosts->model.sim) >= end_us) return false;
        run_for(hosts, POLL_US);
    }
    return true;
}

/* Lets a host that votes return with an empty directory (SIM-HOSTS-7). */
static void voter_rebuild(struct hosts *hosts) {
    struct host_model *model = &hosts->model;
    uint16_t node = (uint16_t)random_range(&hosts->random, 1, HOST_CONTROLLERS_MAX);
    struct model_host *host = host_model_owner(model, node);
    hosts->token = 0; /* A removal may have revoked it. */
    if (successor_join(hosts, host, 0))
        history_violation(history_of(hosts), FOUND_ADMISSION, "%s is replaced while it runs",
                          host->name);
    host_model_stop(model, host);
    run_for(hosts, REPLY_US); /* The leader may still be storing a change of an in-sync set. */
    const bool is_needed = host_has_last_copy(hosts, host);
    const bool is_replaced = successor_join(hosts, host, is_needed ? EXIT_US : ANSWER_US);
    if (is_replaced == host_has_last_copy(hosts, host))
        history_violation(history_of(hosts), FOUND_ADMISSION, "%s %s", host->name,
                          is_replaced ? "is replaced although it has the last copy of a shard"
                                      : "cannot return with an empty directory");
    if (is_replaced) host_model_wipe(model, host);
    hosts->counts.rebuilt += is_replaced;
    host_model_start(model, host);
}

/* Uses up the low storage numbers with a host that never starts. Returns false if that fails. */
static bool numbers_exhaust(struct hosts *hosts) {
    struct host_model *model = &hosts->model;
    uint32_t unused = NODE_STORAGE_FIRST;
    for (uint32_t i = 0; i < model->host_count; i++) {
        const struct host_nodes *nodes = &model->hosts[i].record.nodes;
        unused = MAX(unused, (uint32_t)nodes->storage_first + nodes->storage_count);
    }
    struct model_host *host = host_model_add(model);
    if (host == NULL || !token_get(hosts)) return false;
    host->stage = HOST_REFUSED;
    host->record.nodes.storage_first = NODE_STORAGE_FIRST;
    host->record.nodes.storage_count =
        (uint16_t)(NODE_STORAGE_FIRST + NODE_STORAGE_LOW_COUNT - unused);
    return join_send(hosts, &host->record, hosts->token, NOW_S) == STATUS_OK;
}

/* Adds a host that can only get the number of a removed one, and gives it rows (SIM-HOSTS-6). */
static void number_reuse(struct hosts *hosts) {
    struct host_model *model = &hosts->model;
    struct sim_cluster *sim_cluster = cluster_of(hosts);
    if (model->host_count + 2 > HOST_MODEL_HOSTS_MAX || cluster_flaw(hosts) != NULL) return;
    if (!numbers_exhaust(hosts)) return;
    for (uint16_t i = 0; i < sim_cluster_options(sim_cluster)->store_count; i++)
        if (host_model_owner(model, NODE_STORAGE_FIRST + i) == NULL)
            sim_inject_disk_fault(model->sim, sim_cluster_process_of_store(sim_cluster, i),
                                  SIM_DISK_IS_NEW);
    struct model_host *host = host_model_add(model);
    hosts_join(hosts, host);
    run_for(hosts, POLL_US);
    if (host->stage != HOST_GRANTED || !settle(hosts)) return;
    hosts->counts.reused_numbers++;
    uint64_t replicas = MIN(sim_cluster_members(sim_cluster)->replicas_wanted + 1, 3u);
    (void)command_send(hosts, (struct admin){.command = ADMIN_REPLICAS, .number = replicas});
    run_for(hosts, POLL_US);
    (void)settle(hosts);
}

void hosts_finish(struct hosts *hosts) {
    struct host_model *model = &hosts->model;
    hosts->has_faults = false;
    model->broken_members = 0;
    sim_cluster_quiet(cluster_of(hosts));
    for (uint32_t i = 0; i < model->host_count; i++) host_model_start(model, &model->hosts[i]);
    hosts_found(hosts);
    for (uint32_t i = 0; i < model->host_count; i++) hosts_join(hosts, &model->hosts[i]);
    for (uint32_t i = 0; i < model->host_count; i++)
        if (model->hosts[i].is_leaving) leave_complete(hosts, &model->hosts[i]);
    if (voters_fill(hosts)) {
        voter_rebuild(hosts);
        if (settle(hosts)) voter_replace(hosts);
    }
    number_reuse(hosts);
    hosts->counts.removed = stage_count(hosts, HOST_REMOVED);
}
