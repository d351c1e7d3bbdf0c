/* upgrade.c: checks and raises the cluster's data format version (format level), and leases the
 * right to restart nodes. The invariants are in upgrade.h. */
#include "base/planted.h"
#include "meta/core/context.h"
#include "meta/core/request.h"
#include "meta/member/membership.h"
#include "row/text/collation.h"
#include "wire/admin_command.h"

enum { RELEASE_BYTES_MAX = 40, RESTARTER_BYTES_MAX = 120, NAMES_BYTES_MAX = 300 };

/* ---- the data format version of a new or recovered cluster ---- */

void upgrade_form(struct controller *controller, struct decision *decision) {
    decision->proposed.format_level =
        format_range_running(controller->options.format_level_max).highest;
    decision->proposed.weights_version = COLLATION_WEIGHTS_VERSION;
    decision_put_level(decision);
}

void upgrade_decide_minimum(struct decision *decision) {
    if (decision->proposed.format_level >= FORMAT_LEVEL_RUNNING_MIN) return;
    decision->proposed.format_level = FORMAT_LEVEL_RUNNING_MIN;
    decision_put_level(decision);
}

void upgrade_rebuild(struct decision *decision, uint8_t level) {
    decision->proposed.format_level =
        MAX(decision->proposed.format_level, MAX(level, FORMAT_LEVEL_RUNNING_MIN));
    /* Our collation version must be the data's, because storage daemons refuse any other. */
    decision->proposed.weights_version = COLLATION_WEIGHTS_VERSION;
    decision_put_level(decision);
}

/* ---- refusing programs that cannot read the cluster's formats ---- */

/* Returns why the program of a registration cannot be part of the cluster, or NULL. */
static const char *program_obstacle(const struct placement *placement,
                                    const struct register_node *request, struct arena *arena) {
    struct format_range levels = {request->level_lowest, request->level_highest};
    bool has_level = format_range_has(levels, placement->format_level);
    if (has_level && request->weights_version == placement->weights_version) return NULL;
    const char *release = arena_text(arena, slice_part(request->release, 0, RELEASE_BYTES_MAX));
    if (has_level)
        return arena_printf(arena,
                            "the cluster's keys are built with version %u of the collation "
                            "weights, but this daemon's release %s has version %u. Install the "
                            "release that the cluster has run, and run `tessera start`.",
                            placement->weights_version, release, request->weights_version);
    return arena_printf(arena,
                        "the cluster has format level %u, but this daemon's release %s reads only "
                        "the levels %u to %u. %s",
                        placement->format_level, release, levels.lowest, levels.highest,
                        placement->format_level > levels.highest
                            ? "Install the newer release again, and run `tessera start`."
                            : "Install the release that the cluster has run.");
}

const char *upgrade_own_obstacle(struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    struct register_node own = {0};
    if (!placement->is_formed && placement->format_level == FORMAT_LEVEL) return NULL;
    register_describe_program(&own, controller->options.format_level_max);
    own.level_lowest = format_range_of_program().lowest; /* UPGRADE-5 */
    return program_obstacle(placement, &own, &controller->process_arena);
}

bool upgrade_admit(const struct placement *placement, struct pending_request *pending_request) {
    const struct register_node *request = &pending_request->message->register_node;
    const char *obstacle =
        program_obstacle(placement, request, &pending_request->pending_request_arena);
    if (obstacle != NULL && !PLANTED(ADMIT_OLD_PROGRAM)) {
        pending_request->status = STATUS_UNSUPPORTED;
        pending_request->action = NODE_ACTION_REFUSE;
        pending_request->reason = obstacle;
        return false;
    }
    return true;
}

void upgrade_note_program(struct controller *controller, const struct register_node *request) {
    struct member *member = member_of(controller, request->node);
    if (member != NULL)
        member->program = (struct member_program){request->nonce,
                                                  {request->level_lowest, request->level_highest}};
}

/* ---- raising the data format version after all nodes were upgraded ---- */

/* Returns the highest format version that the node's running process reads, or 0 if unknown. */
static uint8_t node_level(struct controller *controller, const struct meta_node *node) {
    if (node->node == controller->options.node)
        return format_range_running(controller->options.format_level_max).highest;
    const struct member *member = member_of(controller, node->node);
    bool is_known = member != NULL && member->program.nonce == node->nonce;
    return node->is_live && is_known && member->is_connected ? member->program.levels.highest : 0;
}

/* Returns the names of the nodes that read formats up to version `level`, like "store2, sql2". */
static const char *names_at(struct controller *controller, const struct decision *decision,
                            uint8_t level) {
    struct buffer names = buffer_of(decision->arena);
    for (uint32_t i = 0; i < decision->proposed.node_count; i++) {
        const struct meta_node *node = &decision->proposed.nodes[i];
        if (node->departure == DEPARTURE_REMOVED || node_level(controller, node) != level) continue;
        if (names.size > NAMES_BYTES_MAX) {
            buffer_printf(&names, " and more");
            break;
        }
        buffer_printf(&names, "%s%s", names.size == 0 ? "" : ", ",
                      arena_text(decision->arena, slice_part(node->name, 0, IDENTIFIER_BYTES_MAX)));
    }
    return arena_text(decision->arena, buffer_slice(&names));
}

void upgrade_decide_raise(struct controller *controller, struct decision *decision,
                          struct pending_request *pending_request) {
    struct placement *proposed = &decision->proposed;
    uint8_t lowest = UINT8_MAX, highest = 0;
    for (uint32_t i = 0; i < proposed->node_count; i++) {
        if (proposed->nodes[i].departure == DEPARTURE_REMOVED) continue;
        uint8_t level = node_level(controller, &proposed->nodes[i]);
        if (level == 0 && PLANTED(RAISE_WHILE_DOWN)) continue;
        lowest = MIN(lowest, level);
        highest = MAX(highest, level);
    }
    if (highest <= proposed->format_level && lowest != 0) return;
    if (lowest == 0) {
        admin_refuse(pending_request, STATUS_UNAVAILABLE,
                     "the format level stays %u, because these daemons are down and could come "
                     "back with the old programs: %s. Start them, or remove their host with "
                     "`tessera leave`.",
                     proposed->format_level, names_at(controller, decision, 0));
    } else if (lowest < highest) {
        admin_refuse(pending_request, STATUS_UNSUPPORTED,
                     "the format level stays %u, because these daemons do not read level %u: %s. "
                     "Install the new programs on their hosts, and run `tessera upgrade`.",
                     proposed->format_level, highest, names_at(controller, decision, lowest));
    } else {
        proposed->format_level = lowest;
        decision_put_level(decision);
    }
}

/* ---- the lease that allows only one rolling restart at a time ---- */

void upgrade_decide_lease(struct controller *controller, struct decision *decision,
                          struct pending_request *pending_request) {
    const struct admin *request = &pending_request->message->admin;
    struct placement *proposed = &decision->proposed;
    if (controller->lease_until_us == 0)
        controller->lease_until_us = controller->now_us + ADMIN_LEASE_US;
    bool is_held = proposed->restarter != 0 && controller->now_us < controller->lease_until_us;
    if (is_held && proposed->restarter != request->number) {
        admin_refuse(pending_request, STATUS_DUPLICATE, "%s is restarting the daemons",
                     arena_text(decision->arena, proposed->restarter_name));
        return;
    }
    controller->lease_until_us = controller->now_us + ADMIN_LEASE_US;
    if (proposed->restarter == request->number) return;
    proposed->restarter = request->number;
    proposed->restarter_name = slice_part(request->name, 0, RESTARTER_BYTES_MAX);
    decision_put_restarter(decision);
}

void upgrade_decide_release(struct decision *decision, struct pending_request *pending_request) {
    struct placement *proposed = &decision->proposed;
    if (proposed->restarter != pending_request->message->admin.number) return;
    proposed->restarter = 0;
    proposed->restarter_name = SLICE_EMPTY;
    decision_put_restarter(decision);
}
