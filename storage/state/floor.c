/* floor.c: the rounds in which a storage daemon fetches floors. The invariants are in floor.h. */
#include "storage/state/floor.h"

#include "base/planted.h"
#include "base/timeout.h"
#include "storage/rows/version.h"

#define TIMEOUT_US 10000000
#define RETRY_US   20000
/* The most unanswered rounds of one daemon, and the number that all daemons share (FLOOR-2). */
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
    if (is_late || floors->retry_us == 0) floors->retry_us = store->now_us + RETRY_US;
    const struct configuration_shard *system =
        configuration_shard_find(store->configuration, SHARD_SYSTEM);
    if (system == NULL || system->primary == 0) return false;
    floors->begun++;
    /* from_shard stays 0, so the reply is addressed to the daemon and not to one of its shards. */
    struct message *fetch = effects_message(out, MESSAGE_FETCH);
    fetch->header.shard = SHARD_SYSTEM;
    fetch->header.from_node = store->options.node;
    fetch->header.from_incarnation = store->incarnation;
    fetch->header.to_node = system->primary;
    fetch->header.request_id = floors->begun;
    return system->primary == store->options.node;
}

bool floors_on_reply(struct store_common *store, const struct message *message) {
    struct floors *floors = store->floors;
    const uint64_t round = message->header.request_id;
    if (message->fenced.status != STATUS_OK || message->fenced.counter > TIMESTAMP_MAX)
        return false;
    if (round > floors->begun) return false;
    /* Even the value of a deposed primary is at most the true counter, so it does no harm. */
    floors->counter = MAX(floors->counter, message->fenced.counter);
    if (round <= floors->granted) return false;
    floors->granted = round;
    floors->retry_us = floors->granted < floors->wanted ? store->now_us + RETRY_US : 0;
    if (floors_have_new_commits(store)) store_want_turn_end(store);
    return true;
}
