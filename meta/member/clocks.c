/* clocks.c: computes the cluster time, which is the median of the hosts' wall clocks (X21).
 *
 * As in the Berkeley algorithm (Gusella and Zatti, 1989), the controller polls all clocks and sends
 * each node its correction. A node has read its clock between the request and the reply, which
 * bounds the difference from the controller's clock (Cristian, 1989).
 *
 *   (CLOCKS-1) Each host has one vote, however many daemons it runs.
 *   (CLOCKS-2) The time is set only when most hosts with a live node have voted.
 *   (CLOCKS-3) Where the votes leave a choice, the time runs on as before. Of two hosts, the one
 *       whose clock jumps is thus outvoted. Without an earlier time, the earliest choice is taken,
 *       because it makes no row expire too soon.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "meta/core/context.h"
#include "meta/core/event_log.h"
#include "meta/member/membership.h"
#include "row/json/json_build.h"

/* A node is told at once if its clock correction changes by more than this. */
#define URGENT_CHANGE_US 1000

static bool clocks_are_compared(const struct controller *controller) {
    return controller->clocks->own.wall_offset_us != 0;
}

/* ---- taking the median of the hosts' clocks ---- */

/* One clock measurement: a node's wall clock minus the controller's monotonic clock. */
struct reading {
    const struct meta_node *node;
    int64_t offset_us;
    int64_t *skew_us; /* Where to store the node's clock error. NULL if it was not measured. */
};

/* Returns the offset in the range that is nearest to the current one, so that the time does not
 * jump. Without a current one it returns the earliest, so that no row expires too soon. */
static int64_t choose_between(const struct clocks *clocks, int64_t low_us, int64_t high_us) {
    return clocks->offset_us == 0 ? low_us : MIN(MAX(clocks->offset_us, low_us), high_us);
}

static int offset_order(const void *a, const void *b) {
    const int64_t left = *(const int64_t *)a, right = *(const int64_t *)b;
    return (left > right) - (left < right);
}

static int64_t median_of(const struct clocks *clocks, int64_t *offsets_us, uint32_t count) {
    qsort(offsets_us, count, sizeof *offsets_us, offset_order);
    return choose_between(clocks, offsets_us[(count - 1) / 2], offsets_us[count / 2]);
}

static int host_order(const void *a, const void *b) {
    const struct reading *left = a, *right = b;
    const int order = slice_compare(left->node->host, right->node->host);
    return order != 0 ? order : left->node->node - right->node->node;
}

static struct reading reading_of(struct controller *controller, const struct meta_node *node) {
    struct clocks *clocks = controller->clocks;
    if (node->node == controller->options.node)
        return (struct reading){node, clocks->own.wall_offset_us, &clocks->own_skew_us};
    struct member *member = map_find(&controller->member_by_node, node->node);
    if (member == NULL || !member->clock.is_measured) return (struct reading){.node = node};
    struct member_clock *clock = &member->clock;
    const int64_t offset_us = choose_between(clocks, clock->wall_offset_us + clock->lead_us_min,
                                             clock->wall_offset_us + clock->lead_us_max);
    return (struct reading){node, offset_us, &clock->skew_us};
}

/* Lists the live nodes by host, and returns their count. Binlog writers take no part. */
static uint32_t readings_collect(struct controller *controller, struct reading *readings_out) {
    const struct placement *placement = &controller->state.placement;
    uint32_t count = 0;
    for (uint32_t i = 0; i < placement->node_count; i++)
        if (placement->nodes[i].is_live && placement->nodes[i].role != ROLE_STREAM)
            readings_out[count++] = reading_of(controller, &placement->nodes[i]);
    qsort(readings_out, count, sizeof *readings_out, host_order);
    return count;
}

static void hosts_vote(struct clocks *clocks, const struct reading *readings, uint32_t count,
                       struct arena *arena) {
    int64_t *votes = arena_array(arena, int64_t, count + 1);
    int64_t *of_host = arena_array(arena, int64_t, count + 1);
    uint32_t host_count = 0, vote_count = 0, of_host_count = 0, agreeing_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (readings[i].skew_us != NULL) of_host[of_host_count++] = readings[i].offset_us;
        if (i + 1 < count && slice_equal(readings[i].node->host, readings[i + 1].node->host))
            continue;
        host_count++; /* Each host has one vote, however many daemons it runs. */
        if (of_host_count > 0) votes[vote_count++] = median_of(clocks, of_host, of_host_count);
        of_host_count = 0;
    }
    if (2 * vote_count <= host_count) return; /* A majority of the hosts must have voted. */
    clocks->offset_us = median_of(clocks, votes, vote_count);
    clocks->is_agreed = true;
    for (uint32_t i = 0; i < vote_count; i++)
        agreeing_count += imaxabs(votes[i] - clocks->offset_us) <= CLOCK_TOLERANCE_US;
    clocks->has_majority = host_count > 1 && 2 * agreeing_count > host_count;
}

/* ---- logging and listing wrong clocks ---- */

static const char *skew_text(int64_t skew_us, struct arena *arena) {
    return arena_printf(arena, "%jd s %s the cluster time", (imaxabs(skew_us) + 500000) / 1000000,
                        skew_us > 0 ? "ahead of" : "behind");
}

static void log_skew(struct controller *controller, const struct meta_node *node, int64_t skew_us) {
    struct arena *arena = controller->out->arena;
    const char *subject = arena_printf(arena, "the clock of the host of %.*s", (int)node->name.size,
                                       (const char *)node->name.data);
    if (skew_us == 0)
        event_log_print(controller, CLUSTER_EVENT_HOST, LOG_LEVEL_INFO,
                        arena_printf(arena, "%s agrees with the cluster time again", subject));
    else
        event_log_print(controller, CLUSTER_EVENT_HOST, LOG_LEVEL_WARNING,
                        arena_printf(arena, "%s is %s. Check its time synchronization.", subject,
                                     skew_text(skew_us, arena)));
}

/* Records which clocks are wrong, and logs a change once for each host. */
static void note_skews(struct controller *controller, const struct reading *readings,
                       uint32_t count) {
    const struct meta_node *logged = NULL;
    for (uint32_t i = 0; i < count; i++) {
        if (readings[i].skew_us == NULL) continue;
        const struct meta_node *node = readings[i].node;
        /* Compute the reading again, because it is rounded toward the cluster time, which has
         * changed. */
        int64_t skew_us = reading_of(controller, node).offset_us - controller->clocks->offset_us;
        if (imaxabs(skew_us) <= CLOCK_TOLERANCE_US) skew_us = 0;
        const bool has_changed = (skew_us == 0) != (*readings[i].skew_us == 0);
        *readings[i].skew_us = skew_us;
        if (!has_changed || (logged != NULL && slice_equal(logged->host, node->host))) continue;
        log_skew(controller, node, skew_us);
        logged = node;
    }
}

void clocks_agree(struct controller *controller) {
    if (!clocks_are_compared(controller)) return;
    struct arena *arena = controller->out->arena;
    struct reading *readings =
        arena_array(arena, struct reading, controller->state.placement.node_count + 1);
    const uint32_t count = readings_collect(controller, readings);
    hosts_vote(controller->clocks, readings, count, arena);
    if (controller->clocks->is_agreed) note_skews(controller, readings, count);
}

static void describe_skew(uint16_t node, int64_t skew_us, struct json_builder *list) {
    if (skew_us == 0) return;
    struct json_builder json = json_build_object(list->arena);
    json_add_number(&json, "node", node);
    json_add_text(&json, "skew", skew_text(skew_us, list->arena));
    json_add(list, NULL, &json.value);
}

void clocks_describe(const struct controller *controller, struct json_builder *json) {
    struct json_builder list = json_build_array(json->arena);
    describe_skew(controller->options.node, controller->clocks->own_skew_us, &list);
    for (uint32_t i = 0; i < controller->member_count; i++)
        if (controller->members[i].is_connected)
            describe_skew(controller->members[i].node, controller->members[i].clock.skew_us, &list);
    json_add(json, "wrong_clocks", &list.value);
}

/* ---- measuring the nodes' clocks and sending corrections ---- */

/* Returns what the node must add to its monotonic clock to get the cluster time, or 0 if that is
 * unknown. The result errs toward an earlier time. */
static int64_t offset_for(const struct clocks *clocks, const struct member_clock *clock) {
    return clocks->is_agreed && clock->is_measured ? clocks->offset_us - clock->lead_us_max : 0;
}

struct beat clocks_request(struct controller *controller, struct member *member) {
    struct member_clock *clock = &member->clock;
    struct beat beat = {.sequence = controller->now_us};
    if (!clocks_are_compared(controller)) return beat;
    clock->told_offset_us = offset_for(controller->clocks, clock);
    beat.wants_clocks = 1;
    beat.time_offset_us = (uint64_t)clock->told_offset_us;
    beat.time_error_us = (uint64_t)(clock->lead_us_max - clock->lead_us_min);
    beat.time_has_majority = controller->clocks->has_majority;
    return beat;
}

static void send_request(struct controller *controller, struct member *member) {
    const struct beat beat = clocks_request(controller, member);
    controller_message(controller, MESSAGE_BEAT, member->node)->beat = beat;
}

void clocks_on_registered(struct controller *controller, struct member *member) {
    if (clocks_are_compared(controller)) send_request(controller, member);
}

static void measure(const struct controller *controller, const struct meta_node *node,
                    const struct beat *answer, struct member_clock *clock) {
    int64_t low_us = (int64_t)(answer->monotonic_us - controller->now_us);
    int64_t high_us = (int64_t)(answer->monotonic_us - answer->sequence);
    const int64_t drift_us =
        (int64_t)((controller->now_us - clock->measured_us) / CLOCK_DRIFT_PARTS);
    const int64_t old_low_us = clock->lead_us_min - drift_us;
    const int64_t old_high_us = clock->lead_us_max + drift_us;
    if (slice_equal(node->host, controller->options.node_host) && low_us <= CLOCK_TOLERANCE_US &&
        high_us >= -CLOCK_TOLERANCE_US) {
        low_us = high_us = 0; /* The processes of one machine share their monotonic clock. */
    } else if (clock->is_measured && old_low_us <= high_us && low_us <= old_high_us) {
        /* Intersect with the earlier bounds, so that one slow reply costs no precision. */
        low_us = MAX(low_us, old_low_us);
        high_us = MIN(high_us, old_high_us);
    }
    clock->is_measured = true;
    clock->measured_us = controller->now_us;
    clock->lead_us_min = low_us;
    clock->lead_us_max = high_us;
    clock->wall_offset_us = (int64_t)answer->wall_offset_us;
}

void clocks_on_answer(struct controller *controller, struct member *member,
                      const struct beat *answer) {
    struct clocks *clocks = controller->clocks;
    const struct meta_node *node = placement_node(&controller->state.placement, member->node);
    if (node == NULL || answer->wall_offset_us == 0 || answer->sequence > controller->now_us)
        return;
    const bool is_first = !member->clock.is_measured;
    measure(controller, node, answer, &member->clock);
    if (clocks->offset_us == 0 && answer->time_offset_us != 0)
        clocks->offset_us = (int64_t)answer->time_offset_us + member->clock.lead_us_min;
    if (!is_first) return;
    clocks_agree(controller);
    for (uint32_t i = 0; i < controller->member_count; i++) {
        struct member *other = &controller->members[i];
        const int64_t offset_us = offset_for(clocks, &other->clock);
        if (other->is_connected && offset_us != 0 &&
            imaxabs(offset_us - other->clock.told_offset_us) > URGENT_CHANGE_US)
            send_request(controller, other);
    }
}
