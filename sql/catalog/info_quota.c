/* info_quota.c: the tables ACCOUNT_RESOURCE_USAGE and PREPARED_XA_BRANCHES of information_schema.
 *
 * Each SQL daemon reports the counters of its own sessions, and the reading daemon adds them up.
 * The shards list the prepared XA branches, and the controller reports the dictionary's size. A
 * daemon that does not answer in time is left out, because an administrator needs these tables most
 * when the cluster is in trouble.
 */
#include "cluster/rpc/sql_peer.h"
#include "cluster/xa.h"
#include "row/format/branch_name.h"
#include "row/text/collation.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/quota.h"
#include "sql/catalog/role.h"
#include "sql/catalog/sql_peer.h"

struct usage {
    struct account_name name;
    uint64_t sum[QUOTA_RESOURCE_COUNT];
    uint64_t daemon_max[QUOTA_DAEMON_RESOURCE_COUNT];
};

struct usage_table {
    struct arena *arena;
    struct slice_map by_account; /* Maps an account's key to its struct usage. */
};

static struct usage *usage_of(struct usage_table *table, const struct account_name *name) {
    struct slice key = quota_account_key(name, table->arena);
    struct usage *usage = slice_map_find(&table->by_account, key);
    if (usage != NULL) return usage;
    usage = arena_new(table->arena, struct usage);
    usage->name = *name;
    slice_map_put(&table->by_account, key, usage);
    return usage;
}

/* Encodes the resource use of the accounts on this SQL daemon. Each item has four values: user,
 * host, resource and amount. */
void quota_use_answer(const struct sql_server *server, struct buffer *out) {
    const struct quota_account *account;
    uint32_t cursor = 0;
    while ((account = slice_map_next(&server->quotas.accounts, &cursor, NULL)) != NULL) {
        for (enum quota_resource resource = 0; resource < QUOTA_DAEMON_RESOURCE_COUNT; resource++) {
            if (account->used[resource] == 0) continue;
            const struct value values[] = {
                value_of_binary(account->name.user), value_of_binary(account->name.host),
                value_of_uint(resource), value_of_uint(account->used[resource])};
            for (size_t i = 0; i < ARRAY_COUNT(values); i++) value_encode(&values[i], out);
        }
    }
}

static void add_report(struct usage_table *table, struct slice report) {
    struct reader reader = reader_of(report);
    while (reader_left(&reader) > 0) {
        struct value values[4];
        for (size_t i = 0; i < ARRAY_COUNT(values); i++)
            values[i] = value_decode(&reader, table->arena);
        if (reader.failed) return;
        const struct account_name name = {sql_peer_text(&values[0]), sql_peer_text(&values[1])};
        uint64_t resource = values[2].u, amount = values[3].u;
        if (resource >= QUOTA_DAEMON_RESOURCE_COUNT) continue;
        struct usage *usage = usage_of(table, &name);
        usage->sum[resource] += amount;
        usage->daemon_max[resource] = MAX(usage->daemon_max[resource], amount);
    }
}

static enum status add_daemons(struct usage_table *table, struct session *session) {
    struct buffer own = buffer_of(table->arena);
    struct peer_query_answers answers;
    quota_use_answer(session->server, &own);
    add_report(table, buffer_slice(&own));
    enum status status = sql_peers_query(session, SQL_PEER_QUOTA_USE, SLICE_EMPTY, &answers);
    for (uint32_t i = 0; status == STATUS_OK && i < answers.count; i++)
        add_report(table, answers.items[i].text);
    if (status == STATUS_OK) sql_peers_warn(session, &answers);
    return status;
}

static void add_owned(struct usage_table *table, struct slice owner, enum quota_resource resource,
                      uint64_t amount) {
    const struct account_name name = quota_account_name(owner);
    if (owner.size > 0) usage_of(table, &name)->sum[resource] += amount;
}

static enum status add_cluster(struct usage_table *table, struct session *session) {
    struct cluster *cluster = session_cluster(session);
    struct prepared_branches branches;
    struct dictionary_uses uses = {0};
    enum status status =
        cluster_branches_at_once(cluster, session->waiter, table->arena, &branches);
    if (status != STATUS_OK) return status;
    for (uint32_t i = 0; i < branches.count; i++)
        add_owned(table, branches.items[i].owner, QUOTA_XA_BRANCHES, 1);
    status = cluster_dictionary_use(cluster, session->waiter, table->arena, &uses);
    for (uint32_t i = 0; i < uses.count; i++)
        add_owned(table, uses.items[i].owner, QUOTA_DICTIONARY_BYTES, uses.items[i].bytes);
    return status == STATUS_UNAVAILABLE ? STATUS_OK : status;
}

static enum status emit_usage(struct info_row *row, const struct usage *usage) {
    const struct sql_server *server = row->session->server;
    const struct holders holders = role_holders_of_definer(
        row->session, account_list_find(server->accounts, usage->name.user, usage->name.host));
    bool has_share = !quota_is_administrator(&holders);
    enum status status = STATUS_OK;
    for (enum quota_resource resource = 0; resource < QUOTA_RESOURCE_COUNT && status == STATUS_OK;
         resource++) {
        if (usage->sum[resource] == 0) continue;
        bool is_per_daemon =
            resource < QUOTA_DAEMON_RESOURCE_COUNT && resource != QUOTA_CONNECTIONS;
        info_text(row, usage->name.user);
        info_text(row, usage->name.host);
        info_literal(row, quota_resource_name(resource));
        info_uint(row, usage->sum[resource]);
        if (is_per_daemon)
            info_uint(row, usage->daemon_max[resource]);
        else
            info_null(row);
        if (has_share)
            info_uint(row, server->quotas.limits[resource].share);
        else
            info_null(row);
        info_literal(row, is_per_daemon ? "DAEMON" : "CLUSTER");
        status = info_emit(row);
    }
    return status;
}

enum status info_account_resource_usage(struct info_row *row) {
    struct session *session = row->session;
    uint64_t overseeing = PRIVILEGE(PROCESS) | PRIVILEGE(CONNECTION_ADMIN) | PRIVILEGE(SUPER);
    bool sees_all = (privilege_global(session) & overseeing) != 0;
    struct usage_table table = {.arena = row->arena};
    slice_map_open(&table.by_account, session_source(session), session->server->options.seed);
    const struct usage *own = usage_of(&table, &session->quota.account->name), *usage;
    enum status status = add_daemons(&table, session);
    if (status == STATUS_OK) status = add_cluster(&table, session);
    uint32_t cursor = 0;
    while (status == STATUS_OK &&
           (usage = slice_map_next(&table.by_account, &cursor, NULL)) != NULL)
        if (sees_all || usage == own) status = emit_usage(row, usage);
    slice_map_close(&table.by_account);
    return status;
}

enum status info_prepared_xa_branches(struct info_row *row) {
    struct session *session = row->session;
    struct prepared_branches list;
    bool sees_all = (privilege_global(session) & PRIVILEGE(XA_RECOVER_ADMIN)) != 0;
    enum status status =
        cluster_branches(session_cluster(session), session->waiter, SLICE_EMPTY, row->arena, &list);
    for (uint32_t i = 0; status == STATUS_OK && i < list.count; i++) {
        const struct prepared_branch *branch = &list.items[i];
        if (!sees_all && !slice_equal(branch->owner, session->quota.account->key)) continue;
        const struct account_name owner = quota_account_name(branch->owner);
        if (branch->owner.size == 0) {
            info_nulls(row, 2);
        } else {
            info_text(row, owner.user);
            info_text(row, owner.host);
        }
        info_text(row, branch_name_text(branch->name, row->arena));
        status = info_emit(row);
    }
    return status;
}
