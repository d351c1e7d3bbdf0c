/* roster.c: lists the daemons of all hosts, and sends requests to single ones. */
#include "tool/link/roster.h"

#include "base/grow.h"
#include "io/entropy.h"
#include "io/log.h"
#include "row/json/json_build.h"
#include "server/process/secret.h"
#include "tool/link/status_request.h"

/* Returns the status of the daemon of this host that has the newest configuration, or NULL. */
static const struct json *status_find(const struct deployment *deployment, struct arena *arena) {
    struct deployment_node nodes[DEPLOYMENT_NODES_MAX];
    const struct json *newest = NULL, *reply = NULL;
    for (uint32_t i = deployment_nodes(deployment, nodes); i-- > 0;)
        if (request_state(deployment, &nodes[i], arena, &reply) == STATUS_OK &&
            json_get_number(reply, "revision") > json_get_number(newest, "revision"))
            newest = reply;
    return newest;
}

static bool status_has_live(const struct json *status, uint16_t node) {
    const struct json *live = json_get(status, "live");
    for (uint32_t i = 0; i < json_array_length(live); i++)
        if (json_as_number(&live->items[i]) == node) return true;
    return false;
}

static void host_list_daemons(const struct roster *roster, const struct json *status,
                              struct roster_host *host) {
    const struct json *nodes = json_get(status, "nodes");
    uint32_t capacity = 0;
    for (uint32_t i = 0; i < json_array_length(nodes); i++) {
        const struct json *node = &nodes->items[i];
        const uint16_t number = (uint16_t)json_get_number(node, "node");
        if (!json_is_text(json_get(node, "host"), host->name)) continue;
        /* The other nodes of an embedded server are no processes of their own. */
        if (roster->deployment->is_embedded && !node_is_sql(number) && !node_is_stream(number))
            continue;
        host->daemons = array_grow(roster->arena, host->daemons, host->daemon_count, &capacity,
                                   sizeof *host->daemons);
        host->daemons[host->daemon_count++] =
            (struct roster_daemon){.name = json_get_text(node, "name", roster->arena),
                                   .address = json_get_text(node, "address", roster->arena),
                                   .node = number,
                                   .is_live = status_has_live(status, number)};
    }
}

bool roster_fetch(const struct deployment *deployment, struct arena *arena,
                  struct roster *roster_out) {
    const struct json *status = status_find(deployment, arena), *hosts = json_get(status, "hosts");
    if (status == NULL) {
        log_error("no daemon of this host is in contact with the cluster. See `tessera status`.");
        return false;
    }
    const uint32_t count = json_array_length(hosts);
    *roster_out = (struct roster){
        deployment, arena, arena_array(arena, struct roster_host, count + 1), MAX(count, 1u)};
    for (uint32_t i = 0; i < roster_out->host_count; i++) {
        struct roster_host *host = &roster_out->hosts[i];
        host->name = count == 0 ? "" : json_get_text(&hosts->items[i], "name", arena);
        host->is_own = count == 0 || strcmp(host->name, deployment->host.name) == 0;
        host_list_daemons(roster_out, status, host);
    }
    return true;
}

static enum status roster_exchange(const struct roster *roster, const struct roster_daemon *daemon,
                                   const struct message *query) {
    char path[DEPLOYMENT_PATH_BYTES_MAX], certificates[PATH_MAX];
    deployment_path(roster->deployment, NULL, "secret", path);
    const struct status_target target = {.address = daemon->address,
                                         .node = daemon->node,
                                         .secret = secret_read(path),
                                         .certificates = secret_certificates(path, certificates),
                                         .timeout_scale =
                                             roster->deployment->clients.timeout_scale};
    const struct arena_mark mark = arena_mark(roster->arena);
    const struct message *reply = NULL;
    enum status status = request_exchange(&target, query, roster->arena, &reply);
    if (status == STATUS_OK && reply->header.kind == MESSAGE_ADMIN_REPLY)
        status = (enum status)reply->admin_reply.status;
    arena_release(roster->arena, &mark);
    secret_free(target.secret);
    return status;
}

bool roster_reaches(const struct roster *roster, const struct roster_daemon *daemon) {
    const struct message query = {.header.kind = MESSAGE_STATUS_REQUEST};
    return roster_exchange(roster, daemon, &query) == STATUS_OK;
}

bool roster_host_is_down(const struct roster *roster, const struct roster_host *host) {
    const struct message query = {.header.kind = MESSAGE_STATUS_REQUEST};
    for (uint32_t i = 0; i < host->daemon_count; i++)
        if (host->daemons[i].is_live &&
            roster_exchange(roster, &host->daemons[i], &query) != STATUS_UNAVAILABLE)
            return false;
    return true;
}

enum status roster_command(const struct roster *roster, const struct roster_daemon *daemon,
                           const struct admin *command) {
    struct message query = {.header = {.kind = MESSAGE_ADMIN, .to_node = daemon->node},
                            .admin = *command};
    query.admin.nonce = entropy_u64();
    return roster_exchange(roster, daemon, &query);
}
