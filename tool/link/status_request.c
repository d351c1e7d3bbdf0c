/* status_request.c: sends one request to a daemon, and waits for its reply. */
#include "tool/link/status_request.h"

#include <stdio.h>

#include "base/timeout.h"
#include "io/entropy.h"
#include "io/file.h"
#include "server/process/secret.h"
#include "wire/admin_command.h"

#define ANSWER_BYTES_MAX ((size_t)16 * MIB)
/* A daemon on a busy machine may need a while, and a missing reply counts against its health. */
#define TIMEOUT_US 3000000

/* Exchanges one message, and closes the link. */
static enum status request_on(struct daemon_link *link, const struct message *query,
                              struct arena *arena, const struct message **reply_out) {
    struct message reply;
    enum status status = daemon_link_send(link, query);
    if (status == STATUS_OK) status = daemon_link_receive(link, ANSWER_BYTES_MAX, &reply);
    if (status == STATUS_OK) *reply_out = message_copy(arena, &reply);
    daemon_link_close(link);
    return status;
}

bool request_finds_empty_host(const struct status_target *target, struct arena *arena) {
    struct daemon_link *link = NULL;
    const struct message *reply;
    struct message probe = {.header = {.kind = MESSAGE_ADMIN}};
    probe.admin = (struct admin){.nonce = 1, .command = ADMIN_JOIN};
    return daemon_link_open_as_guest(target->address, NULL,
                                     timeout_scaled(target->timeout_scale, TIMEOUT_US),
                                     &link) == STATUS_OK &&
           request_on(link, &probe, arena, &reply) == STATUS_OK &&
           reply->header.kind == MESSAGE_ADMIN_REPLY &&
           reply->admin_reply.status == STATUS_NOT_FOUND;
}

enum status request_exchange(const struct status_target *target, const struct message *query,
                             struct arena *arena, const struct message **reply_out) {
    struct daemon_link *link = NULL;
    enum status status =
        daemon_link_open(target, timeout_scaled(target->timeout_scale, TIMEOUT_US), &link);
    return status == STATUS_OK ? request_on(link, query, arena, reply_out) : status;
}

enum status request_json(const struct status_target *target, const struct message *query,
                         struct arena *arena, const struct json **json_out) {
    const struct message *reply = NULL;
    enum status status = request_exchange(target, query, arena, &reply);
    if (status != STATUS_OK) return status;
    if (reply->header.kind != MESSAGE_STATUS_REPLY) return STATUS_CORRUPT;
    struct json *json = arena_new(arena, struct json);
    struct json_fault fault;
    if (json_parse(reply->status_reply.json, arena, json, &fault) != STATUS_OK)
        return STATUS_INVALID;
    *json_out = json;
    return STATUS_OK;
}

enum status request_status(const struct status_target *target, struct arena *arena,
                           const struct json **json_out) {
    const struct message query = {.header.kind = MESSAGE_STATUS_REQUEST};
    return request_json(target, &query, arena, json_out);
}

/* The caller frees the secret, unless it is empty. */
static struct status_target target_of(const struct deployment *deployment,
                                      const struct deployment_node *node, struct arena *arena) {
    char path[DEPLOYMENT_PATH_BYTES_MAX];
    deployment_socket(deployment, node, "peer.sock", path);
    struct status_target target = {.address = arena_printf(arena, "unix:%s", path),
                                   .node = node->node};
    deployment_path(deployment, NULL, "secret", path);
    if (file_exists(path)) target.secret = secret_read(path);
    return target;
}

enum status request_state(const struct deployment *deployment, const struct deployment_node *node,
                          struct arena *arena, const struct json **json_out) {
    const struct status_target target = target_of(deployment, node, arena);
    enum status status = request_status(&target, arena, json_out);
    if (target.secret.size > 0) secret_free(target.secret);
    return status;
}

enum status request_command(const struct deployment *deployment, const struct deployment_node *node,
                            const struct admin *command, struct arena *arena) {
    const struct status_target target = target_of(deployment, node, arena);
    struct message query = {.header = {.kind = MESSAGE_ADMIN, .to_node = node->node},
                            .admin = *command};
    const struct message *reply = NULL;
    query.admin.nonce = entropy_u64();
    enum status status = request_exchange(&target, &query, arena, &reply);
    if (target.secret.size > 0) secret_free(target.secret);
    if (status != STATUS_OK) return status;
    return reply->header.kind == MESSAGE_ADMIN_REPLY ? (enum status)reply->admin_reply.status
                                                     : STATUS_CORRUPT;
}
