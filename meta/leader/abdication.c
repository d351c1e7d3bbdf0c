/* abdication.c: approves planned changes of primary, and transfers leadership before an exit. The
 * invariants are in abdication.h. */
#include "base/planted.h"
#include "meta/core/context.h"
#include "meta/core/placement_store.h"
#include "meta/leader/election.h"
#include "meta/leader/timing.h"
#include "meta/member/membership.h"
#include "meta/member/zones.h"

/* How long the leader delays its exit for a planned change of primary, which takes up to 60 ms. */
#define PROMISE_US 150000

static bool controller_is_going(const struct controller *controller) {
    const struct meta_node *own =
        placement_node(&controller->state.placement, controller->options.node);
    return controller->election->abdication.is_stopping || controller->zones->must_abdicate ||
           (own != NULL && own->departure >= DEPARTURE_EXITING);
}

/* ---- approving the hand-over of a shard to another primary ---- */

enum status abdication_decide_check(struct controller *controller) {
    const struct abdication *abdication = &controller->election->abdication;
    if (abdication->is_stopping || abdication_is_ahead(controller) ||
        controller->now_us < abdication->voters_settled_us)
        return STATUS_BUSY;
    controller->placement_store->is_write_due = true;
    return STATUS_OK;
}

void abdication_on_approved(struct controller *controller) {
    controller->election->abdication.promised_until_us = controller->now_us + PROMISE_US;
}

void abdication_on_placement(struct controller *controller) {
    struct abdication *abdication = &controller->election->abdication;
    const struct placement *placement = &controller->state.placement;
    uint64_t voters = 0;
    for (uint32_t i = 0; i < placement->host_count; i++)
        if (placement->hosts[i].nodes.controller != 0 && !placement->hosts[i].is_removed)
            voters = voters << 16 | placement->hosts[i].number;
    /* Refuse planned changes of primary for a while, because etcd restarts with new members. */
    if (abdication->voters != 0 && voters != abdication->voters && placement->is_shared)
        abdication->voters_settled_us =
            controller->now_us + controller_scaled(controller, ELECTION_REQUEST_US);
    abdication->voters = voters;
}

/* ---- choosing the next leader ---- */

/* Returns a healthy standby that is not leaving and could be the next leader, or 0. */
static uint16_t nominee_of(const struct controller *controller) {
    if (!placement_store_is_shared(controller) || controller->election->abdication.has_nominated ||
        PLANTED(SKIP_NOMINATION))
        return 0;
    for (uint32_t i = 0; i < controller->member_count; i++) {
        const struct member *member = &controller->members[i];
        if (!node_is_controller(member->node) || !member->is_connected || !member->is_registered)
            continue;
        const struct meta_node *node = placement_node(&controller->state.placement, member->node);
        bool follows = member->vote.at_us != 0 && !member->vote.misses_leader &&
                       controller->now_us <
                           member->vote.at_us + controller_scaled(controller, LEADER_TIMEOUT_US);
        if (follows && node != NULL && node->is_live && node->departure == DEPARTURE_NONE)
            return member->node;
    }
    return 0;
}

bool abdication_is_ahead(const struct controller *controller) {
    return controller_epoch(controller) != 0 && controller_is_going(controller) &&
           nominee_of(controller) != 0;
}

static bool controller_owes_decision(const struct controller *controller) {
    return controller->now_us < controller->election->abdication.promised_until_us ||
           controller->operation_tag != 0;
}

void abdication_work(struct controller *controller) {
    if (!abdication_is_ahead(controller) || controller_owes_decision(controller)) return;
    uint16_t nominee = nominee_of(controller);
    controller->election->abdication.has_nominated = true;
    effects_log(
        controller->out, LOG_LEVEL_INFO,
        slice_of_text(arena_printf(controller->out->arena,
                                   "this controller passes the lead to controller %u", nominee)));
    election_nominate(controller, nominee);
}

uint64_t abdication_deadline(const struct controller *controller) {
    uint64_t at_us = controller->election->abdication.promised_until_us;
    return at_us > controller->now_us ? at_us : UINT64_MAX;
}

void controller_drain(struct controller *controller, uint64_t now_us, struct effects *out) {
    controller->election->abdication.is_stopping = true;
    effects_deadline(out, now_us);
}

bool controller_is_drained(const struct controller *controller) {
    return controller_epoch(controller) == 0 ||
           (!abdication_is_ahead(controller) && !controller_owes_decision(controller));
}

bool controller_is_flushed(const struct controller *controller) {
    for (uint32_t i = 0; i < controller->member_count; i++) {
        const struct member *member = &controller->members[i];
        if (member->directory.owes_floors && member->is_connected) return false;
    }
    if (election_is_standby(controller)) return true;
    return log_floors_deadline(controller) == UINT64_MAX && controller->operation_tag == 0;
}
