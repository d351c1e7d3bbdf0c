/* tool/join_client.c: the one request of a host that has no certificate yet.
 *
 * A controller that does not lead answers with the addresses of all controllers. The client then
 * asks each of them in turn. It may repeat the request freely (HOSTS-1).
 */
#include "server/tool/join_client.h"

#include <unistd.h>

#include "server/tool/daemon_link.h"
#include "wire/admin_command.h"

#define ATTEMPT_US 4000000
#define WAIT_US    15000000
#define RETRY_US   200000

enum { REPLY_BYTES_MAX = 64 * 1024 };

struct client {
    const struct token *token;
    struct arena *arena;
    struct message request;
    bool was_sent;
    const struct admin_reply *answer; /* The leader's reply, or NULL. */
    struct slice controllers;         /* The list of host_controllers that a standby has sent. */
};

/* Asks one controller. Returns the status with which the connection has failed, if it has. */
static enum status client_try(struct client *client, const char *endpoint) {
    struct daemon_link *link = NULL;
    struct message reply;
    enum status status =
        daemon_link_open_as_guest(endpoint, &client->token->authority, ATTEMPT_US, &link);
    if (status != STATUS_OK) return status;
    client->was_sent = true;
    status = daemon_link_send(link, &client->request);
    if (status == STATUS_OK) status = daemon_link_receive(link, REPLY_BYTES_MAX, &reply);
    if (status == STATUS_OK && reply.header.kind == MESSAGE_ADMIN_REPLY) {
        const struct admin_reply *answer = &message_copy(client->arena, &reply)->admin_reply;
        if (answer->status != STATUS_WRONG_PRIMARY && answer->status != STATUS_BUSY)
            client->answer = answer;
        else if (answer->payload.size > 0)
            client->controllers = answer->payload;
    }
    daemon_link_close(link);
    return STATUS_OK;
}

static void client_explain(const char *endpoint, enum status status) {
    if (status == STATUS_DENIED)
        log_error(
            "the server at %s does not belong to the cluster that has issued the token, so "
            "the token was not sent. Check the address, and copy the whole line that `tessera "
            "invite` prints.",
            endpoint);
    else
        log_error("no controller answers at %s. Check that `tessera status` on that host shows it "
                  "as reachable at this address, and that no firewall blocks the port.",
                  endpoint);
}

/* Asks until the leader has answered or the time is up. */
static void client_persist(struct client *client, const char *endpoint) {
    uint64_t until_us = clock_monotonic_us() + WAIT_US;
    while (client->answer == NULL && clock_monotonic_us() < until_us) {
        if (client->controllers.size == 0) (void)client_try(client, endpoint);
        for (uint16_t node = NODE_META_FIRST; node <= HOST_CONTROLLERS_MAX; node++) {
            struct slice other = host_controllers_entry(client->controllers, node);
            if (other.size > 0 && client->answer == NULL)
                (void)client_try(client, arena_text(client->arena, other));
        }
        if (client->answer == NULL) usleep(RETRY_US);
    }
}

enum join_outcome join_client_ask(const char *endpoint, const struct token *token,
                                  const struct host_record *host, struct arena *arena,
                                  struct join_grant *grant_out) {
    const struct join_request request = {slice_of(token->random, sizeof token->random), *host};
    struct client client = {.token = token, .arena = arena};
    client.request.header = (struct message_header){
        .kind = MESSAGE_ADMIN, .wire_version = WIRE_VERSION, .from_node = NODE_TOOL_FIRST};
    client.request.admin = (struct admin){.nonce = entropy_u64(),
                                          .command = ADMIN_JOIN,
                                          .payload = join_request_encode(&request, arena)};
    enum status status = client_try(&client, endpoint);
    if (!client.was_sent) {
        client_explain(endpoint, status);
        return JOIN_REFUSED;
    }
    client_persist(&client, endpoint);
    if (client.answer == NULL) {
        log_error(
            "the cluster at %s has no leading controller that answers, or runs another "
            "release. Check the port, and `tessera status` on that host. Then run this command "
            "again.",
            endpoint);
        return JOIN_UNKNOWN;
    }
    if (client.answer->status != STATUS_OK) {
        log_error("the cluster refuses this host: %s", arena_text(arena, client.answer->reason));
        return JOIN_REFUSED;
    }
    if (join_grant_decode(client.answer->payload, grant_out) == STATUS_OK) return JOIN_ADMITTED;
    log_error("the cluster's reply is unreadable. Install the cluster's release on this host.");
    return JOIN_UNKNOWN;
}
