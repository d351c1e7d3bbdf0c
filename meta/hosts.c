/* hosts.c: records the first host of a cluster, issues tokens, and admits further hosts (N4d).
 *
 *   (HOSTS-1) A host is identified by its key. A repeated request to join gets the record that the
 *       first one has created, so `tessera join` can be interrupted and run again.
 *   (HOSTS-2) The placement holds only the SHA-256 of a token, so reading the configuration store
 *       admits no host. A request without a valid token learns at most the addresses of the
 *       controllers.
 *   (HOSTS-3) A new host gets storage and SQL node numbers above all that the placement knows, and
 *       the lowest controller number that no present host has.
 *   (HOSTS-4) Removing a host revokes all tokens, because that host may still know one.
 *   (HOSTS-5) A controller stops when it reads that its own key is removed. Its host may have been
 *       off at the removal, and etcd still admits it. Its node number proves nothing, because the
 *       successor has the same one.
 */
#include "meta/hosts.h"

#include "base/codec/digest.h"
#include "meta/controller_private.h"

static const char *text_of(struct decision *decision, struct slice text) {
    return arena_text(decision->arena, text);
}

static void refuse_malformed(struct pending_request *pending_request) {
    admin_refuse(pending_request, STATUS_INVALID,
                 "the controller cannot read the request. Use the tool of the cluster's release.");
}

static bool host_is_same(const struct host_record *a, const struct host_record *b) {
    return slice_equal(a->name, b->name) && slice_equal(a->address, b->address) &&
           a->port == b->port && a->is_witness == b->is_witness;
}

/* Refuses a request whose key the placement knows, unless it describes the same host. */
static bool known_host_check(struct decision *decision, struct pending_request *pending_request,
                             const struct host_record *known, const struct host_record *wanted) {
    if (known->is_removed)
        admin_refuse(pending_request, STATUS_DENIED,
                     "this host was removed from the cluster, so its key is locked out. To add the "
                     "machine again, run `tessera join` with an empty data directory.");
    else if (!host_is_same(known, wanted))
        admin_refuse(pending_request, STATUS_INVALID,
                     "the cluster knows this directory as the %s %s, at the address %s with the "
                     "cluster port %u. Give these values, or remove the host with `tessera leave` "
                     "and join with an empty data directory.",
                     known->is_witness ? "witness" : "host", text_of(decision, known->name),
                     text_of(decision, known->address), known->port);
    return pending_request->status == STATUS_OK;
}

/* ---- the first host ---- */

void hosts_decide_found(struct decision *decision, struct pending_request *pending_request) {
    const struct placement *proposed = &decision->proposed;
    struct reader reader = reader_of(pending_request->message->admin.payload);
    struct host_record wanted;
    host_read(&reader, &wanted);
    if (reader.failed || wanted.number != 1 || wanted.is_removed) {
        refuse_malformed(pending_request);
        return;
    }
    const struct host_record *known =
        host_of_key(proposed->hosts, proposed->host_count, wanted.key_fingerprint);
    /* No other host depends on the address or the key of the only host, so both may change. */
    if (proposed->host_count <= 1) {
        if (known == NULL || !host_is_same(known, &wanted)) decision_put_host(decision, &wanted);
    } else if (known == NULL) {
        admin_refuse(pending_request, STATUS_DENIED,
                     "the cluster knows another key for this host. Restore the host's "
                     "certificates, or replace the host with `tessera leave` and `tessera join`.");
    } else {
        (void)known_host_check(decision, pending_request, known, &wanted);
    }
}

/* ---- tokens ---- */

static const struct join_token *token_find(const struct placement *placement, struct slice hash) {
    for (uint32_t i = 0; i < placement->token_count; i++)
        if (digest_equal(slice_of(placement->tokens[i].hash, JOIN_TOKEN_HASH_BYTES), hash))
            return &placement->tokens[i];
    return NULL;
}

/* Expired tokens stay until their place is needed, so that a late host can be told the reason. */
static void token_add(struct decision *decision, struct slice hash, uint64_t expires_at_s) {
    struct placement *proposed = &decision->proposed;
    if (token_find(proposed, hash) != NULL) return;
    uint32_t place = proposed->token_count;
    if (place < JOIN_TOKENS_MAX) {
        proposed->token_count++;
    } else {
        place = 0;
        for (uint32_t i = 1; i < JOIN_TOKENS_MAX; i++)
            if (proposed->tokens[i].expires_at_s < proposed->tokens[place].expires_at_s) place = i;
    }
    memcpy(proposed->tokens[place].hash, hash.data, JOIN_TOKEN_HASH_BYTES);
    proposed->tokens[place].expires_at_s = expires_at_s;
    decision_put_tokens(decision);
}

static void tokens_revoke(struct decision *decision) {
    if (decision->proposed.token_count == 0) return;
    decision->proposed.token_count = 0;
    decision_put_tokens(decision);
}

void hosts_decide_invite(struct controller *controller, struct decision *decision,
                         struct pending_request *pending_request) {
    const struct admin *request = &pending_request->message->admin;
    const struct host_record *own = host_of_node(
        decision->proposed.hosts, decision->proposed.host_count, controller->options.node);
    if (request->payload.size == 0) {
        tokens_revoke(decision);
    } else if (request->payload.size != JOIN_TOKEN_HASH_BYTES) {
        refuse_malformed(pending_request);
    } else if (own == NULL) {
        admin_refuse(pending_request, STATUS_INVALID,
                     "other hosts cannot reach this cluster. Run `tessera up --address` first.");
    } else {
        token_add(decision, request->payload, request->number);
        pending_request->payload = host_encode(own, &pending_request->pending_request_arena);
    }
}

static bool token_check(const struct placement *placement, struct pending_request *pending_request,
                        struct slice token) {
    uint8_t hash[JOIN_TOKEN_HASH_BYTES];
    digest_sha256(&token, 1, hash);
    const struct join_token *found = token_find(placement, slice_of(hash, sizeof hash));
    if (found != NULL && pending_request->message->admin.number < found->expires_at_s) return true;
    admin_refuse(pending_request, STATUS_DENIED,
                 "%s. Run `tessera invite` on a host of the cluster for a new one.",
                 found != NULL ? "the token has expired"
                               : "the cluster does not know this token, or has revoked it");
    return false;
}

/* ---- joining ---- */

/* Refuses a host whose name or ports a present host has. Two hosts may share an address. */
static bool host_is_distinct(struct decision *decision, struct pending_request *pending_request,
                             const struct host_record *host) {
    const struct placement *proposed = &decision->proposed;
    for (uint32_t i = 0; i < proposed->host_count; i++) {
        const struct host_record *other = &proposed->hosts[i];
        bool shares_ports = slice_equal(other->address, host->address) &&
                            other->port < host->port + host_port_count(&host->nodes) &&
                            host->port < other->port + host_port_count(&other->nodes);
        if (other->is_removed || (!shares_ports && !slice_equal(other->name, host->name))) continue;
        const char *name = text_of(decision, other->name);
        admin_refuse(pending_request, STATUS_INVALID,
                     "the host %s already has this %s. If this machine replaces it, run `tessera "
                     "leave %s` on a host of the cluster first. Otherwise choose another %s.",
                     name, shares_ports ? "address and these ports" : "name", name,
                     shares_ports ? "--address or --cluster-port" : "--name");
        return false;
    }
    return true;
}

static uint16_t controller_number_free(const struct placement *placement) {
    for (uint16_t node = NODE_META_FIRST; node <= HOST_CONTROLLERS_MAX; node++) {
        const struct host_record *host =
            host_of_node(placement->hosts, placement->host_count, node);
        if (host == NULL || host->is_removed) return node;
    }
    return 0;
}

/* Returns the first number from `first` on that is above all known nodes below `end` (HOSTS-3). */
static uint16_t node_number_free(const struct placement *placement, uint16_t first, uint16_t end) {
    for (uint16_t node = end; node > first; node--)
        if (placement_node(placement, node - 1) != NULL ||
            host_of_node(placement->hosts, placement->host_count, node - 1) != NULL)
            return node;
    return first;
}

static uint16_t group_count_of(const struct placement *placement) {
    uint16_t count = 1;
    for (uint32_t i = 0; i < placement->shard_count; i++)
        count = MAX(count, placement->shards[i].group);
    return count;
}

/* Completes the record of a new host with its numbers. Returns false after a refusal. */
static bool host_number(const struct placement *placement, struct pending_request *pending_request,
                        struct host_record *host) {
    const uint16_t storage_end = NODE_STORAGE_FIRST + NODES_MAX;
    const uint16_t sql_end = NODE_SQL_FIRST + SQL_NODES_MAX;
    struct host_nodes *nodes = &host->nodes;
    host->number = (uint16_t)(placement->host_count + 1);
    nodes->controller = controller_number_free(placement);
    nodes->storage_first = node_number_free(placement, NODE_STORAGE_FIRST, storage_end);
    nodes->sql_first = node_number_free(placement, NODE_SQL_FIRST, sql_end);
    /* With one storage node for each node group, the host can hold a copy of all rows. */
    if (nodes->storage_count == 0) nodes->storage_count = group_count_of(placement);
    if (host->is_witness) nodes->storage_count = nodes->sql_count = 0;
    if (host->is_witness && nodes->controller == 0)
        admin_refuse(pending_request, STATUS_INVALID,
                     "the cluster has all the hosts that vote, so a witness would add nothing. "
                     "Omit --witness.");
    else if (host->number > HOSTS_MAX ||
             nodes->storage_first + nodes->storage_count > storage_end ||
             nodes->sql_first + nodes->sql_count > sql_end)
        admin_refuse(
            pending_request, STATUS_FULL,
            "the cluster has numbers left for only %u hosts, %u storage daemons and %u SQL "
            "daemons. Ask for fewer with --storage and --sql.",
            HOSTS_MAX - placement->host_count, storage_end - nodes->storage_first,
            sql_end - nodes->sql_first);
    else if (host->port + host_port_count(nodes) - 1 > UINT16_MAX)
        admin_refuse(pending_request, STATUS_INVALID,
                     "the host needs %u consecutive ports. Choose a lower --cluster-port.",
                     host_port_count(nodes));
    return pending_request->status == STATUS_OK;
}

static struct slice hosts_encode(const struct placement *placement, struct arena *arena) {
    size_t size = 0;
    for (uint32_t i = 0; i < placement->host_count; i++)
        size += host_encoded_size(&placement->hosts[i]);
    struct writer writer = writer_of(arena_alloc(arena, size), size);
    for (uint32_t i = 0; i < placement->host_count; i++) host_write(&writer, &placement->hosts[i]);
    return writer_written(&writer);
}

static void join_grant(const struct controller *controller, const struct placement *placement,
                       struct pending_request *pending_request, const struct host_record *host) {
    char controllers[HOST_CONTROLLERS_BYTES];
    const struct join_grant grant = {
        .host = *host,
        .durability = placement->durability,
        .replicas = placement->replicas_wanted,
        .controllers = host_controllers(placement->hosts, placement->host_count, controllers),
        .hosts = hosts_encode(placement, &pending_request->pending_request_arena),
        .access = controller->options.join_access,
    };
    pending_request->payload = join_grant_encode(&grant, &pending_request->pending_request_arena);
}

void hosts_decide_join(struct controller *controller, struct decision *decision,
                       struct pending_request *pending_request) {
    const struct placement *proposed = &decision->proposed;
    struct join_request request;
    if (join_request_decode(pending_request->message->admin.payload, &request) != STATUS_OK) {
        refuse_malformed(pending_request);
        return;
    }
    if (!token_check(proposed, pending_request, request.token)) return;
    const struct host_record *known =
        host_of_key(proposed->hosts, proposed->host_count, request.host.key_fingerprint);
    if (known != NULL) { /* HOSTS-1 */
        if (known_host_check(decision, pending_request, known, &request.host))
            join_grant(controller, proposed, pending_request, known);
        return;
    }
    if (!host_number(proposed, pending_request, &request.host)) return;
    if (!host_is_distinct(decision, pending_request, &request.host)) return;
    decision_put_host(decision, &request.host);
    moves_on_host_admitted(decision, &request.host);
    join_grant(controller, proposed, pending_request, &request.host);
}

struct slice hosts_list_controllers(struct controller *controller) {
    struct arena *arena = controller->out->arena;
    struct cluster_configuration *known = NULL;
    if (configuration_read(controller->election.configuration.configuration, arena, &known) !=
        STATUS_OK)
        return SLICE_EMPTY;
    return host_controllers(known->hosts, known->host_count,
                            arena_alloc(arena, HOST_CONTROLLERS_BYTES));
}

bool hosts_own_is_removed(const struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    const struct host_record *own =
        host_of_key(placement->hosts, placement->host_count, controller->options.host_key);
    return own != NULL && own->is_removed;
}

void hosts_mark_removed(struct decision *decision, struct slice name) {
    const struct host_record *host =
        host_named(decision->proposed.hosts, decision->proposed.host_count, name);
    if (host == NULL) return;
    struct host_record removed = *host;
    removed.is_removed = true;
    decision_put_host(decision, &removed);
    tokens_revoke(decision); /* HOSTS-4 */
}
