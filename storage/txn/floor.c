/* floor.c: the rounds in which a storage daemon fetches floors. The invariants are in floor.h. */
#include "storage/txn/floor.h"

#include "base/planted.h"
#include "base/timeout.h"
#include "storage/rows/version.h"

#define TIMEOUT_US 10000000
#define RETRY_US   20000
#define BACKOFF_US 1000000 /* FLOOR-3 */
/* The most unanswered rounds of one daemon, and the number that all daemons share (FLOOR-4). */
#define ROUNDS_IN_FLIGHT_MAX 4u
#define CLUSTER_ROUNDS       256u

uint64_t floors_timeout_us(const struct store_common *store) {
    return timeout_scaled(store->options.timeout_scale, TIMEOUT_US);
}

uint64_t floors_request(struct store_common *store) {
    struct floors *floors = store->floors;
    if (PLANTED(JOIN_FLOOR_ROUND) && floors->begun > floors->granted) return floors->begun;
    floors->wanted = floors->begun + 1;
    floors->wanted_us = store->now_us;
    store_want_turn_end(store);
    return floors->wanted;
}

static struct message *message_to_system(const struct store_common *store, enum message_kind kind,
                                         uint16_t node, struct effects *out) {
    struct message *message = effects_message(out, kind);
    message->header.shard = SHARD_SYSTEM;
    message->header.from_node = store->options.node;
    message->header.from_incarnation = store->incarnation;
    message->header.to_node = node;
    return message;
}

/* Asks the backups whether the primary is current, and tells the primary so in `fetch`. */
static void floors_check_leader(const struct store_common *store, struct message *fetch,
                                struct effects *out) {
    const struct configuration_shard *system = &store->floors->system;
    fetch->header.caller_checks_leader = 1;
    fetch->header.term = system->term;
    fetch->header.config_version = system->version;
    for (uint32_t i = 0; i < system->replica_count; i++) {
        const struct configuration_replica *backup = &system->replicas[i];
        if (backup->node == system->primary) continue;
        struct message *check = message_to_system(store, MESSAGE_CHECK_LEADER, backup->node, out);
        check->header.to_incarnation = backup->incarnation;
        check->header.term = system->term;
        check->check_leader.round = store->floors->begun;
    }
}

/* Forgets the replies of an earlier configuration of the system shard (FLOOR-2). */
static void floors_follow(struct floors *floors, const struct configuration_shard *system) {
    if (system->term == floors->system.term && system->version == floors->system.version) return;
    floors->system = *system;
    floors->first_round = floors->begun;
    floors->answered = 0;
    memset(floors->confirmed, 0, sizeof floors->confirmed);
}

/* With this many unanswered rounds, further commits wait for a reply or for RETRY_US. */
static uint32_t rounds_in_flight_max(const struct cluster_configuration *configuration) {
    const uint32_t share = CLUSTER_ROUNDS / MAX(configuration->node_count, 1u);
    return MIN(MAX(share, 1u), ROUNDS_IN_FLIGHT_MAX);
}

/* Returns whether a round should begin for commits that have none yet. */
static bool floors_have_new_commits(const struct store_common *store) {
    const struct floors *floors = store->floors;
    if (floors->wanted <= floors->begun) return false;
    return floors->retry_us == 0 ||
           floors->begun < floors->granted + rounds_in_flight_max(store->configuration);
}

bool floors_fetch(struct store_common *store, struct effects *out) {
    struct floors *floors = store->floors;
    const bool is_late = store->now_us >= floors_deadline(floors);
    if (!is_late && !floors_have_new_commits(store)) return false;
    if (store->now_us > floors->wanted_us + floors_timeout_us(store)) { /* All have aborted. */
        floors->wanted = floors->retry_us = 0;
        return false;
    }
    if (is_late && floors->answered > floors->granted) /* A backup is silent (FLOOR-3). */
        floors->backoff_until_us = store->now_us + BACKOFF_US;
    if (is_late || floors->retry_us == 0) floors->retry_us = store->now_us + RETRY_US;
    const struct configuration_shard *system =
        configuration_shard_find(store->configuration, SHARD_SYSTEM);
    if (system == NULL || system->primary == 0) return false;
    floors->begun++;
    floors_follow(floors, system);
    /* from_shard stays 0, so the reply is addressed to the daemon and not to one of its shards. */
    struct message *fetch = message_to_system(store, MESSAGE_FETCH, system->primary, out);
    fetch->header.request_id = floors->begun;
    if (!is_late && store->now_us >= floors->backoff_until_us)
        floors_check_leader(store, fetch, out);
    return system->primary == store->options.node;
}

/* Returns the last round that the primary has answered and all backups have confirmed. */
static uint64_t floors_checked_round(const struct floors *floors) {
    uint64_t round = floors->answered;
    for (uint32_t i = 0; i < floors->system.replica_count; i++) {
        if (floors->system.replicas[i].node != floors->system.primary)
            round = MIN(round, floors->confirmed[i]);
    }
    return round;
}

static void floors_on_fenced(struct floors *floors, const struct message *message) {
    const uint64_t round = message->header.request_id;
    if (message->fenced.status != STATUS_OK || message->fenced.counter > TIMESTAMP_MAX) return;
    if (round > floors->begun) return;
    /* Even the value of a deposed primary is at most the true counter, so it does no harm. */
    floors->counter = MAX(floors->counter, message->fenced.counter);
    if (!message->header.caller_checks_leader)
        floors->granted = MAX(floors->granted, round);
    else if (round >= floors->first_round)
        floors->answered = MAX(floors->answered, round);
}

static void floors_on_leader_checked(struct floors *floors, const struct message *message) {
    const uint64_t round = message->leader_checked.round;
    if (message->leader_checked.status != STATUS_OK) return;
    if (round > floors->begun || round < floors->first_round) return;
    for (uint32_t i = 0; i < floors->system.replica_count; i++) {
        if (floors->system.replicas[i].node == message->header.from_node)
            floors->confirmed[i] = MAX(floors->confirmed[i], round);
    }
}

bool floors_on_reply(struct store_common *store, const struct message *message) {
    struct floors *floors = store->floors;
    const uint64_t granted_before = floors->granted;
    if (message->header.kind == MESSAGE_FENCED)
        floors_on_fenced(floors, message);
    else
        floors_on_leader_checked(floors, message);
    floors->granted = MAX(floors->granted, floors_checked_round(floors));
    if (floors->granted == granted_before) return false;
    floors->retry_us = floors->granted < floors->wanted ? store->now_us + RETRY_US : 0;
    if (floors_have_new_commits(store)) store_want_turn_end(store);
    return true;
}
