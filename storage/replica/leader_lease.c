/* leader_lease.c: the times of a primary's lease and of a replica's promises. leader_lease.h has
 * the rules. */
#include "storage/replica/leader_lease.h"

#include "base/format_level.h"
#include "base/planted.h"
#include "storage/replica/private.h"
#include "storage/state/state.h"

static_assert(STORE_LEASE_US <= STORE_PROMISE_US / 10 * 9, "two clocks may differ by a tenth");

struct leader_lease *leader_lease_open(struct shard *shard) {
    struct leader_lease *lease = arena_new(&shard->store->store_arena, struct leader_lease);
    if (!PLANTED(FORGET_PROMISE)) /* LEADER-LEASE-4 */
        lease->earlier_promise_until_us = shard->store->now_us + STORE_PROMISE_US;
    return lease;
}

/* Only a Unix socket proves that a daemon is on this host. A daemon without an address has not
 * started yet, or its host has been removed. */
bool leader_lease_spans_hosts(const struct cluster_configuration *configuration,
                              uint16_t own_node) {
    for (uint32_t i = 0; i < configuration->node_count; i++) {
        const uint16_t node = configuration->nodes[i].node;
        if (!node_is_storage(node) || node == own_node) continue;
        char buffer[HOST_ENDPOINT_BYTES];
        const struct slice address =
            configuration_node_address(configuration, own_node, node, buffer);
        if (address.size > 0 && !slice_has_prefix(address, SLICE_LITERAL("unix:"))) return true;
    }
    return false;
}

static bool peer_refuses_leases(const struct shard *shard) {
    for (uint32_t i = 0; shard_leads(shard) && i < shard->replication->peer_count; i++) {
        const struct replica_peer *peer = &shard->replication->peers[i];
        if (peer->refuses_leases && replica_requires(shard, peer->node, peer->incarnation))
            return true;
    }
    return false;
}

bool leader_lease_is_enabled(const struct shard *shard) {
    const struct store_common *store = shard->store;
    if (store->options.lease_us == 0 || store->configuration == NULL) return false;
    if (PLANTED(TRUST_GUEST_CLOCK)) return true;
    return !(store->options.clock_may_stop && store->spans_hosts) && !peer_refuses_leases(shard);
}

bool leader_lease_must_announce_none(const struct shard *shard) {
    const struct cluster_configuration *configuration = shard->store->configuration;
    return configuration != NULL && configuration->format_level >= FORMAT_LEVEL_0_12 &&
           !leader_lease_is_enabled(shard);
}

/* ---- the primary ---- */

bool leader_lease_use(struct shard *shard) {
    struct leader_lease *lease = shard->lease;
    uint64_t now_us = shard->store->now_us;
    if (PLANTED(JUDGE_BEFORE_PAUSE)) now_us = lease->wanted_until_us - LEASE_RENEWED_FOR_US;
    lease->wanted_until_us = shard->store->now_us + LEASE_RENEWED_FOR_US;
    return now_us < lease->until_us;
}

uint64_t leader_lease_renewal_deadline(const struct shard *shard) {
    const struct leader_lease *lease = shard->lease;
    if (lease->until_us == 0 || lease->round != 0) return UINT64_MAX;
    const uint64_t at_us = lease->until_us - shard->store->options.lease_us / 2;
    return at_us < lease->wanted_until_us ? at_us : UINT64_MAX;
}

/* Of several rounds in flight, the oldest one counts. That only shortens the lease
 * (LEADER-LEASE-1). */
void leader_lease_on_round_begun(struct shard *shard, uint64_t round) {
    struct leader_lease *lease = shard->lease;
    if (!leader_lease_is_enabled(shard)) {
        leader_lease_end(shard);
        return;
    }
    if (lease->round != 0) return;
    lease->round = round;
    lease->round_begun_us = shard->store->now_us;
}

void leader_lease_on_round_confirmed(struct shard *shard, uint64_t round) {
    struct leader_lease *lease = shard->lease;
    if (!leader_lease_is_enabled(shard)) leader_lease_end(shard); /* LEADER-LEASE-7 */
    if (lease->round == 0 || round < lease->round) return;
    if (PLANTED(LEASE_FROM_REPLY)) lease->round_begun_us = shard->store->now_us;
    lease->until_us = lease->round_begun_us + shard->store->options.lease_us;
    lease->granting_round = lease->round;
    lease->round = 0;
}

void leader_lease_end(struct shard *shard) { shard->lease->until_us = shard->lease->round = 0; }

/* ---- promises ---- */

static bool holder_is(const struct lease_holder *holder, uint16_t node, uint32_t incarnation) {
    return holder->node == node && holder->incarnation == incarnation;
}

void leader_lease_promise(struct shard *shard, const struct message_header *append) {
    struct leader_lease *lease = shard->lease;
    if (append->term != lease->holder.term) {
        lease->earlier_promise_until_us =
            MAX(lease->earlier_promise_until_us, lease->promise_until_us);
        lease->holder = (struct lease_holder){.node = append->from_node,
                                              .incarnation = append->from_incarnation,
                                              .term = append->term};
    }
    /* The APPENDs of a process may arrive after the news of its exit. */
    lease->promise_until_us =
        lease->holder.has_exited ? 0 : shard->store->now_us + STORE_PROMISE_US;
}

void leader_lease_on_exit(struct shard *shard, uint16_t node, uint32_t incarnation) {
    struct leader_lease *lease = shard->lease;
    if (!holder_is(&lease->holder, node, incarnation)) return;
    lease->holder.has_exited = true;
    lease->promise_until_us = 0;
    store_want_turn_end(shard->store); /* A new primary may now confirm its term. */
}

void leader_lease_on_term_accepted(struct shard *shard, uint16_t node, uint32_t incarnation) {
    if (holder_is(&shard->lease->holder, node, incarnation)) shard->lease->promise_until_us = 0;
}

/* A daemon leaves its group only after each shard has a primary that serves (E1). */
static bool group_has_other_member(const struct shard *shard) {
    const struct cluster_configuration *configuration = shard->store->configuration;
    for (uint32_t i = 0; i < configuration->node_count; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        if (node->group == shard->configured.group && node->node != shard->store->options.node)
            return true;
    }
    return false;
}

static bool holder_seems_dead(const struct shard *shard) {
    const struct configuration_node *node =
        configuration_node_find(shard->store->configuration, shard->lease->holder.node);
    return node != NULL && !node->is_live;
}

void leader_lease_take_over(struct shard *shard) {
    struct leader_lease *lease = shard->lease;
    CHECK(lease->until_us == 0 && lease->round == 0); /* LEADER-LEASE-2 */
    if (lease->holder.term != 0 &&
        shard_log_term(shard, shard->log.confirmed) >= lease->holder.term)
        lease->earlier_promise_until_us = 0; /* LEADER-LEASE-4 */
    if (PLANTED(TRUST_SUSPICION) && holder_seems_dead(shard)) lease->promise_until_us = 0;
    const bool may_have_holder = shard->term > 1 && group_has_other_member(shard);
    if (!may_have_holder || PLANTED(SERVE_DURING_PROMISE))
        lease->promise_until_us = lease->earlier_promise_until_us = 0;
}

bool leader_lease_await_promises(struct shard *shard) {
    if (leader_lease_promise_deadline(shard) <= shard->store->now_us)
        shard->lease->promise_until_us = shard->lease->earlier_promise_until_us = 0;
    return leader_lease_promise_deadline(shard) != UINT64_MAX;
}

uint64_t leader_lease_promise_deadline(const struct shard *shard) {
    const uint64_t until_us =
        MAX(shard->lease->promise_until_us, shard->lease->earlier_promise_until_us);
    return until_us == 0 ? UINT64_MAX : until_us;
}
