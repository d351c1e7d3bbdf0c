/* context.c: addresses the controller's messages, and schedules changes of its stored state. */
#include "meta/core/context.h"

#include "base/planted.h"
#include "base/timeout.h"

struct message *controller_message(struct controller *controller, enum message_kind kind,
                                   uint16_t to_node) {
    struct message *message = effects_message(controller->out, kind);
    message->header.from_node = controller->options.node;
    message->header.from_incarnation = controller->incarnation;
    message->header.to_node = to_node;
    message->header.controller_epoch = controller->epoch;
    return message;
}

struct message *controller_message_to_shard(struct controller *controller, enum message_kind kind,
                                            const struct configuration_shard *shard) {
    struct message *message = controller_message(controller, kind, shard->primary);
    message->header.shard = shard->shard;
    message->header.to_incarnation = shard->primary_incarnation;
    message->header.term = shard->term;
    message->header.config_version = shard->version;
    return message;
}

void controller_push_configuration(struct controller *controller, uint16_t node) {
    struct message *message = controller_message(controller, MESSAGE_CONFIGURATION, node);
    const struct placement *placement = &controller->state.placement;
    message->configuration.revision = placement->revision;
    message->configuration.configuration = placement_encode(placement, controller->out->arena);
}

void controller_schedule_decisions(struct controller *controller) {
    controller->is_placement_due |= controller->is_decision_wanted;
    controller->is_dictionary_due |= controller->is_decision_wanted;
    controller->is_decision_wanted = false;
}

uint32_t controller_epoch(const struct controller *controller) { return controller->epoch; }

uint64_t controller_scaled(const struct controller *controller, uint64_t timeout_us) {
    if (PLANTED(UNSCALED_ELECTION)) return timeout_us;
    return timeout_scaled(controller->options.timeout_scale, timeout_us);
}
