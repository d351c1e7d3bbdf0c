/* membership.c: a stream node's registration, its configuration and its reports to the controller.
 *
 * The node registers every second until it has an incarnation and a configuration, and again with
 * each new leader or connection. A node that was declared dead just goes on, because it holds no
 * locks and decides nothing.
 */
#include "binlog/file/private.h"

#define REGISTER_US 1000000
#define REPORT_US   100000

const struct cluster_configuration *binlog_files_configuration(const struct binlog_files *files) {
    return files->membership.incarnation == 0 ? NULL : files->membership.configuration;
}

struct message *binlog_files_message(struct binlog_files *files, enum message_kind kind,
                                     uint16_t to_node) {
    struct message *message = effects_message(files->out, kind);
    message->header.from_node = files->options.node;
    message->header.from_incarnation = files->membership.incarnation;
    message->header.to_node = to_node;
    return message;
}

bool binlog_files_is_dismissed(const struct binlog_files *files) {
    return files->membership.is_removed ||
           (files->machine.state == FILES_EMPTY && files->generation == 0);
}

static void membership_register(struct binlog_files *files) {
    const struct binlog_files_options *options = &files->options;
    struct message *message =
        binlog_files_message(files, MESSAGE_REGISTER, files->membership.leader.node);
    message->register_node = (struct register_node){.node = options->node,
                                                    .role = ROLE_STREAM,
                                                    .nonce = options->registration_nonce,
                                                    .name = options->node_name,
                                                    .address = options->node_address,
                                                    .host = options->node_host};
    register_describe_program(&message->register_node, 0);
    files->membership.register_at_us = files->now_us + REGISTER_US;
}

void membership_open(struct binlog_files *files) {
    struct membership *membership = &files->membership;
    leader_open(&membership->leader, files->options.timeout_scale);
    arena_open(&membership->arena, files->options.source, 0);
    arena_open(&membership->previous_arena, files->options.source, 0);
    membership_register(files);
    effects_deadline(files->out, membership->register_at_us);
}

void membership_close(struct binlog_files *files) {
    arena_close(&files->membership.arena);
    arena_close(&files->membership.previous_arena);
}

static void on_registered(struct binlog_files *files, const struct registered *registered) {
    struct membership *membership = &files->membership;
    if (registered->nonce != files->options.registration_nonce) return;
    if (registered->status == STATUS_UNSUPPORTED) {
        effects_stop_as(files->out, STOP_REFUSED,
                        arena_text(&files->node_arena, registered->reason));
        return;
    }
    membership->is_removed = registered->action == NODE_ACTION_REMOVED;
    if (registered->status != STATUS_OK || registered->incarnation == 0) {
        membership->register_at_us = files->now_us + REGISTER_US;
        return;
    }
    membership->incarnation = registered->incarnation;
    if (membership->configuration != NULL &&
        membership->configuration->revision >= registered->revision)
        membership->register_at_us = UINT64_MAX;
}

/* Returns whether the configuration is a new one. */
static bool on_configuration(struct binlog_files *files, const struct configuration *pushed) {
    struct membership *membership = &files->membership;
    struct cluster_configuration *configuration = membership->configuration;
    struct arena arena;
    if (configuration != NULL && pushed->revision <= configuration->revision) return false;
    arena_open(&arena, files->options.source, 0);
    if (configuration_read(pushed->configuration, &arena, &configuration) != STATUS_OK) {
        arena_close(&arena);
        return false;
    }
    arena_close(&membership->previous_arena);
    membership->previous_arena = membership->arena;
    membership->arena = arena;
    membership->configuration = configuration;
    membership->report_at_us = 0;
    /* The controller forgets a node that is dead and no member, and must then admit it anew. */
    const struct configuration_node *self =
        configuration_node_find(configuration, files->options.node);
    if (self == NULL || self->incarnation != membership->incarnation)
        membership->register_at_us = MIN(membership->register_at_us, files->now_us + REGISTER_US);
    return true;
}

bool membership_on_message(struct binlog_files *files, const struct message *message) {
    struct leader *leader = &files->membership.leader;
    const enum leader_news news = leader_on_message(leader, message, files->now_us, files->out);
    if (news == LEADER_CHANGED) membership_register(files);
    if (news == LEADER_DROP || news == LEADER_RESIGNED) return false;
    const bool is_of_controller = node_is_controller(message->header.from_node);
    switch (message->header.kind) {
    case MESSAGE_PEER:
        if (message->peer.node == leader->node && message->peer.peer_state == PEER_OPEN)
            membership_register(files);
        return true;
    case MESSAGE_REGISTERED:
        if (is_of_controller) on_registered(files, &message->registered);
        return false;
    case MESSAGE_CONFIGURATION:
        return is_of_controller && on_configuration(files, &message->configuration);
    case MESSAGE_BEAT:
        if (!message->beat.answer)
            binlog_files_message(files, MESSAGE_BEAT, message->header.from_node)->beat =
                (struct beat){.sequence = message->beat.sequence, .answer = 1};
        return false;
    }
    return true;
}

static enum binlog_holding holding_of(const struct binlog_files *files) {
    const enum files_state state = (enum files_state)files->machine.state;
    if (state == FILES_ERASING || state == FILES_EMPTY || state == FILES_COPYING ||
        state == FILES_FOUNDING)
        return BINLOG_HOLDS_NOTHING;
    bool follows = state == FILES_WRITING && files->has_closed;
    return follows && files->checkpoints.durable_last_file != 0 ? BINLOG_HOLDS_FILES
                                                                : BINLOG_HOLDS_UNKNOWN;
}

static void report_work(struct binlog_files *files) {
    struct membership *membership = &files->membership;
    if (files->machine.state == FILES_OPENING || files->generation == 0) return;
    const struct binlog_state *binlog = files_binlog(files);
    const enum binlog_holding holding = holding_of(files);
    const bool has_files = binlog_member_find(binlog, files->options.node)->has_files;
    const bool has_failed =
        binlog->stage == BINLOG_STARTING && files->failed_generation == files->generation;
    if (holding != (has_files || has_failed ? BINLOG_HOLDS_NOTHING : BINLOG_HOLDS_FILES) &&
        files->retention.first_file <= binlog->first_file)
        return;
    if (files->now_us >= membership->report_at_us) {
        membership->report_at_us = files->now_us + REPORT_US;
        binlog_files_message(files, MESSAGE_BINLOG_REPORT, membership->leader.node)->binlog_report =
            (struct binlog_report){files->generation, (uint8_t)holding,
                                   files->retention.first_file};
    }
    effects_deadline(files->out, membership->report_at_us);
}

void membership_work(struct binlog_files *files) {
    if (files->now_us >= files->membership.register_at_us) membership_register(files);
    effects_deadline(files->out, files->membership.register_at_us);
    report_work(files);
}
