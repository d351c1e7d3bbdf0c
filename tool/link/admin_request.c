/* admin_request.c: finds the leading controller, and exchanges one ADMIN message with it. */
#include "tool/link/admin_request.h"

#include <stdio.h>
#include <unistd.h>

#include "base/backoff.h"
#include "io/entropy.h"
#include "io/file.h"
#include "row/json/json_build.h"
#include "server/process/secret.h"
#include "tool/link/status_request.h"

#define RETRY_US_MIN 100000
#define RETRY_US_MAX 1000000

/* A process that runs a controller. In an embedded server, the two have different numbers. */
struct contact {
    uint16_t controller, process;
    const char *address;
};

struct contacts {
    struct contact items[META_NODES_MAX];
    uint32_t count;
};

static void contacts_add(struct contacts *contacts, struct contact contact) {
    for (uint32_t i = 0; i < contacts->count; i++)
        if (contacts->items[i].controller == contact.controller) return;
    if (contacts->count < META_NODES_MAX) contacts->items[contacts->count++] = contact;
}

static struct contacts contacts_of_host(const struct deployment *deployment, struct arena *arena) {
    char list[HOST_CONTROLLERS_BYTES];
    const bool has_list = deployment_controllers(deployment, list);
    struct contacts contacts = {0};
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    uint32_t count = deployment_nodes(deployment, nodes);
    for (uint32_t i = 0; i < count; i++) {
        if (nodes[i].role != ROLE_META && !deployment->is_embedded) continue;
        char path[DEPLOYMENT_PATH_BYTES_MAX];
        /* The vote may have moved since the caller has read cluster.conf (E15). */
        deployment_path(deployment, NULL, nodes[i].name, path);
        if (has_list && !file_exists(path)) continue;
        deployment_socket(deployment, &nodes[i], "peer.sock", path);
        uint16_t controller = deployment->is_embedded ? NODE_META_FIRST : nodes[i].node;
        contacts_add(&contacts, (struct contact){controller, nodes[i].node,
                                                 arena_printf(arena, "unix:%s", path)});
    }
    if (!has_list) return contacts;
    for (uint16_t node = NODE_META_FIRST; node <= HOST_CONTROLLERS_MAX; node++) {
        struct slice address = host_controllers_entry(slice_of_text(list), node);
        if (address.size > 0)
            contacts_add(&contacts, (struct contact){node, node, arena_text(arena, address)});
    }
    return contacts;
}

/* Adds the controllers in the configuration of the first daemon of this host that has one. */
static void contacts_learn(struct contacts *contacts, const struct deployment *deployment,
                           struct arena *arena) {
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    uint32_t count = deployment_nodes(deployment, nodes);
    const struct json *known = NULL;
    for (uint32_t i = 0; i < count && known == NULL; i++) {
        const struct json *reply = NULL;
        if (request_state(deployment, &nodes[i], arena, &reply) == STATUS_OK)
            known = json_get(reply, "nodes");
    }
    for (uint32_t i = 0; i < json_array_length(known); i++) {
        const struct json *address = json_get(&known->items[i], "address");
        uint16_t node = (uint16_t)json_get_number(&known->items[i], "node");
        bool is_controller = json_get_number(&known->items[i], "role") == ROLE_META;
        if (is_controller && address != NULL && address->kind == JSON_STRING)
            contacts_add(contacts, (struct contact){node, node, arena_text(arena, address->text)});
    }
}

/* Returns whether the controller has given a final answer, and stores that in *result_out. */
static bool contact_ask(const struct contact *contact, struct status_target target,
                        const struct admin *request, struct arena *arena,
                        struct admin_result *result_out) {
    target.address = contact->address;
    target.node = contact->process;
    struct message message = {.header = {.kind = MESSAGE_ADMIN, .to_node = contact->controller}};
    message.admin = *request;
    const struct message *reply = NULL;
    if (request_exchange(&target, &message, arena, &reply) != STATUS_OK) return false;
    if (reply->header.kind != MESSAGE_ADMIN_REPLY || reply->admin_reply.nonce != request->nonce)
        return false;
    enum status status = (enum status)reply->admin_reply.status;
    if (status == STATUS_WRONG_PRIMARY || status == STATUS_BUSY) return false;
    *result_out = (struct admin_result){status, arena_text(arena, reply->admin_reply.reason),
                                        reply->admin_reply.payload};
    return true;
}

struct admin_result admin_request(const struct deployment *deployment, const struct admin *request,
                                  struct arena *arena) {
    char path[DEPLOYMENT_PATH_BYTES_MAX], certificates[PATH_MAX];
    if (deployment_is_removed(deployment))
        return (struct admin_result){
            .status = STATUS_DENIED,
            .reason = "this host has left its cluster. Run the command on another host."};
    deployment_path(deployment, NULL, "secret", path);
    struct slice secret = file_exists(path) ? secret_read(path) : SLICE_EMPTY;
    const struct status_target target = {.secret = secret,
                                         .certificates = secret_certificates(path, certificates)};
    struct admin numbered = *request;
    numbered.nonce = entropy_u64();
    struct admin_result result = {
        .status = STATUS_TIMEOUT,
        .reason = "no leading controller answers. Run `tessera status` to see which are down."};
    struct contacts contacts = contacts_of_host(deployment, arena);
    uint64_t until_us = clock_monotonic_us() + ADMIN_WAIT_US;
    bool is_answered = false;
    for (uint32_t round = 0; !is_answered && clock_monotonic_us() < until_us; round++) {
        if (round > 1)
            usleep((useconds_t)backoff_jitter(backoff_at(round - 2, RETRY_US_MIN, RETRY_US_MAX),
                                              entropy_u64()));
        if (round > 0) contacts_learn(&contacts, deployment, arena);
        for (uint32_t i = 0; i < contacts.count && !is_answered; i++)
            is_answered = contact_ask(&contacts.items[i], target, &numbered, arena, &result);
    }
    if (secret.size > 0) secret_free(secret);
    return result;
}

const struct json *admin_describe(const struct deployment *deployment, struct arena *arena) {
    const struct admin request = {.command = ADMIN_DESCRIBE};
    struct admin_result result = admin_request(deployment, &request, arena);
    struct json *json = arena_new(arena, struct json);
    struct json_fault fault;
    if (result.status != STATUS_OK) return NULL;
    return json_parse(result.payload, arena, json, &fault) == STATUS_OK ? json : NULL;
}
