/* join_client.c: the one request of a host that has no certificate yet.
 *
 * A controller that does not lead answers with the addresses of all controllers. The client then
 * asks each of them in turn. It may repeat the request freely (HOSTS-1).
 */
#include "tool/members/join_client.h"

#include <unistd.h>

#include "base/codec/digest.h"
#include "io/entropy.h"
#include "io/log.h"
#include "tool/link/daemon_link.h"
#include "wire/admin_command.h"

#define ATTEMPT_US 4000000
#define WAIT_US    15000000
#define RETRY_US   200000

enum { REPLY_BYTES_MAX = 128 * 1024 };

struct client {
    const struct invite_token *token;
    struct arena *arena;
    struct join_request request;
    uint8_t proof[JOIN_PROOF_BYTES]; /* The proof that a grant in the latest session must have. */
    bool was_sent;
    const struct admin_reply *answer; /* The leader's reply, or NULL. */
    struct slice controllers;         /* The list of host_controllers that a standby has sent. */
};

/* Sends the request, with the token masked for this session (JOIN-1). */
static enum status client_send(struct client *client, struct daemon_link *link) {
    uint8_t binding[TLS_BINDING_BYTES], masked[JOIN_TOKEN_BYTES];
    const struct slice token = slice_of(client->token->random, JOIN_TOKEN_BYTES);
    struct join_session session = {.binding = slice_of(binding, sizeof binding)};
    struct join_request request = client->request;
    daemon_link_binding(link, binding);
    digest_sha256(&token, 1, session.token_hash);
    memcpy(masked, token.data, sizeof masked);
    join_token_mask(&session, masked);
    join_grant_prove(&session, client->proof);
    request.masked_token = slice_of(masked, sizeof masked);
    struct message message = {.header = {.kind = MESSAGE_ADMIN}};
    message.admin = (struct admin){.nonce = entropy_u64(),
                                   .command = ADMIN_JOIN,
                                   .payload = join_request_encode(&request, client->arena)};
    return daemon_link_send(link, &message);
}

/* Asks one controller. Returns the status with which the connection has failed, if it has. */
static enum status client_try(struct client *client, const char *endpoint) {
    struct daemon_link *link = NULL;
    struct message reply;
    enum status status =
        daemon_link_open_as_guest(endpoint, token_authority(client->token), ATTEMPT_US, &link);
    if (status != STATUS_OK) return status;
    client->was_sent = true;
    status = client_send(client, link);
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

enum join_outcome join_client_ask(const char *endpoint, const struct invite_token *token,
                                  const struct join_request *request, struct arena *arena,
                                  struct join_grant *grant_out) {
    struct client client = {.token = token, .arena = arena, .request = *request};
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
    if (join_grant_decode(client.answer->payload, grant_out) != STATUS_OK)
        log_error("the cluster's reply is unreadable. Install the cluster's release on this host.");
    else if (!digest_equal(grant_out->proof, slice_of(client.proof, sizeof client.proof)))
        log_error("the server that has answered does not know the token, so it only poses as the "
                  "cluster. It may be a removed host. The token is still secret. Check the address "
                  "%s, and the network on the way to it.",
                  endpoint);
    else
        return JOIN_ADMITTED;
    return JOIN_UNKNOWN;
}
