/* link_tool.c: the requests of the `tessera` command and of joining hosts, and their replies
 * (PEERS-10, PEERS-12). */
#include "row/json/json_build.h"
#include "server/driver/peers_private.h"
#include "wire/admin_command.h"

void link_answer_tool(struct link *link, const struct message *request) {
    struct peers *peers = link->peers;
    struct arena arena;
    arena_open(&arena, peers->options.source, 0);
    struct json_builder json = json_build_object(&arena);
    const bool is_command = request->header.kind == MESSAGE_ADMIN;
    if (!is_command)
        peers->options.describe(peers->options.context, &json);
    else if (peers->options.answer_tool != NULL)
        peers->options.answer_tool(peers->options.context, &request->admin, &json);
    struct message tell = {.header = {.kind = MESSAGE_STATUS_REPLY,
                                      .wire_version = WIRE_VERSION,
                                      .from_node = peers->options.node,
                                      .to_node = request->header.from_node,
                                      .request_id = request->header.request_id}};
    tell.status_reply.nonce = is_command ? request->admin.nonce : request->status_request.nonce;
    tell.status_reply.json = json_build_text(&json);
    link_encode(link, &tell);
    arena_close(&arena);
}

void link_take_command(struct link *link, struct message *message, uint64_t now_us) {
    struct peers *peers = link->peers;
    const uint8_t command = message->admin.command;
    if (command == ADMIN_FIND_BLOCKERS || command == ADMIN_KILL_BLOCKERS ||
        command == ADMIN_READ_WORKLOAD) {
        link_answer_tool(link, message);
        return;
    }
    if (link->tool_node == 0)
        link->tool_node =
            (uint16_t)(NODE_TOOL_FIRST + peers->tool_count++ % (NODE_TOOL_END - NODE_TOOL_FIRST));
    link->tool_nonce = message->admin.nonce;
    /* The controller has no wall clock, and the sender must not choose when its token expires. */
    if (message->admin.command == ADMIN_JOIN) message->admin.number = clock_wall_us() / 1000000;
    message->admin.origin = SLICE_EMPTY;
    if (link->machine.state == APPLIED)
        message->admin.origin = slice_of(link->handshake.binding, sizeof link->handshake.binding);
    else if (link->is_tcp)
        message->admin.origin =
            slice_of(link->certificate.key.bytes, CERTIFICATE_FINGERPRINT_BYTES);
    message->header.from_node = link->tool_node;
    peers->options.deliver(peers->options.context, message, now_us);
}

bool link_take_application(struct link *link, struct message *message, uint64_t now_us) {
    if (link->machine.state != APPLYING || message->header.kind != MESSAGE_ADMIN ||
        message->admin.command != ADMIN_JOIN)
        return false;
    machine_move(&link->machine, APPLIED);
    /* The header is rebuilt, because nothing that a guest says about the cluster is trusted. */
    message->header = (struct message_header){
        .kind = MESSAGE_ADMIN, .wire_version = WIRE_VERSION, .to_node = link->peers->options.node};
    link_take_command(link, message, now_us);
    return true;
}

void peers_send_to_tool(struct peers *peers, const struct message *message) {
    struct link *newest = NULL;
    LIST_EACH(place, &peers->strangers) {
        struct link *link = CONTAINER_OF(place, struct link, stranger);
        if (link->tool_node == message->header.to_node &&
            link->tool_nonce == message->admin_reply.nonce)
            newest = link;
    }
    if (newest != NULL) link_encode(newest, message);
}
