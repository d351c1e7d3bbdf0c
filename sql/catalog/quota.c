/* quota.c: the per-account limits on connections, prepared XA branches and dictionary bytes, which
 * hold across all SQL daemons. */
#include "sql/catalog/quota.h"

#include <stdio.h>

#include "cluster/database_quota.h"
#include "cluster/fault.h"
#include "cluster/rpc/sql_peer.h"
#include "cluster/xa.h"
#include "sql/catalog/account.h"
#include "sql/catalog/built_in.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/sql_peer.h"

#define LOGIN_TIMEOUT_MS 500

/* Counting the prepared XA branches queries every shard. After one count, an account therefore gets
 * credit for up to this many further XA PREPAREs that need no new count. */
#define BRANCH_CREDIT_MAX 63
/* The XA PREPAREs that all SQL daemons together admit without counting the branches again are at
 * most 1/8 of the remaining quota. */
#define BRANCH_CREDIT_DIVISOR 8

bool quota_is_administrator(const struct holders *holders) {
    uint64_t held = 0;
    for (uint32_t i = 0; i < holders->count; i++) held |= holders->items[i]->global;
    return (held & (PRIVILEGE(CONNECTION_ADMIN) | PRIVILEGE(SUPER))) != 0;
}

/* ---- the CPU ---- */

static bool has_only_monitoring(struct slice database) {
    return catalog_is_virtual(database) || slice_equal(database, SYS_DATABASE) ||
           slice_equal(database, TESSERA_DATABASE);
}

/* Takes the pattern for a plain name, which is how `_` is mostly meant. */
static struct slice limited_of_pattern(const struct cluster *cluster, struct slice pattern) {
    uint8_t name[256];
    size_t size = 0;
    for (size_t i = 0; i < pattern.size && size < sizeof name; i++) {
        if (pattern.data[i] == '\\' && i + 1 < pattern.size) i++;
        name[size++] = pattern.data[i];
    }
    return database_quota_cpu_name(cluster, slice_of(name, size));
}

/* Returns whether all grants of the account outside `shared` are in databases with a CPU quota.
 * If it has any, it sets *name_io to one of those. */
static bool has_only_limited(const struct cluster *cluster, const struct account *account,
                             struct slice shared, struct slice *name_io) {
    bool is_limited = (account->global & privilege_of_level(PRIVILEGE_DATABASE)) == 0;
    for (uint32_t i = 0; i < account->database_count && is_limited; i++) {
        if (has_only_monitoring(account->databases[i].pattern) ||
            slice_equal(account->databases[i].pattern, shared))
            continue;
        *name_io = limited_of_pattern(cluster, account->databases[i].pattern);
        is_limited = name_io->size > 0;
    }
    for (uint32_t i = 0; i < account->table_count && is_limited; i++) {
        if (has_only_monitoring(account->tables[i].database) ||
            slice_equal(account->tables[i].database, shared))
            continue;
        *name_io = database_quota_cpu_name(cluster, account->tables[i].database);
        is_limited = name_io->size > 0;
    }
    return is_limited;
}

struct slice quota_cpu_database(const struct session *session) {
    const struct slice database = session_database(session);
    if (database.size > 0 && !has_only_monitoring(database)) return database;
    return quota_confining_database(session, SLICE_EMPTY);
}

struct slice quota_confining_database(const struct session *session, struct slice shared) {
    const struct cluster *cluster = session->server->options.cluster;
    const struct account_name *own = &session->client.account;
    if (session->client.kind != PRINCIPAL_CLIENT || session->quota.is_administrator)
        return SLICE_EMPTY;
    const struct account *account =
        account_list_find(session->server->accounts, own->user, own->host);
    struct slice name = SLICE_EMPTY;
    bool is_limited = account != NULL && has_only_limited(cluster, account, shared, &name);
    /* Inactive roles count too, because SET ROLE would otherwise evade the quota. */
    for (uint32_t i = 0; is_limited && i < account->role_count; i++)
        if (account->roles[i].account != NULL)
            is_limited = has_only_limited(cluster, account->roles[i].account, shared, &name);
    return is_limited ? name : SLICE_EMPTY;
}

/* ---- connections ---- */

void quota_connections_answer(const struct sql_server *server, struct slice key,
                              struct buffer *out) {
    const struct quota_account *account = slice_map_find(&server->quotas.accounts, key);
    const struct value count =
        value_of_uint(account == NULL ? 0 : account->used[QUOTA_CONNECTIONS]);
    value_encode(&count, out);
}

/* Returns the account's connections on the other SQL daemons, and suspends the fiber. A daemon that
 * does not answer counts as having none. */
static uint64_t connections_elsewhere(struct session *session) {
    struct peer_query_answers answers;
    struct arena arena;
    uint64_t count = 0;
    const struct peer_query_spec spec = {.topic = SQL_PEER_QUOTA_CONNECTIONS,
                                         .text = session->quota.account->key,
                                         .timeout_ms = LOGIN_TIMEOUT_MS};
    arena_open(&arena, session_source(session), 0);
    enum status status =
        cluster_query_peers(session_cluster(session), session->waiter, &spec, &arena, &answers);
    for (uint32_t i = 0; status == STATUS_OK && i < answers.count; i++) {
        struct reader reader = reader_of(answers.items[i].text);
        const struct value said = value_decode(&reader, &arena);
        if (!reader.failed && said.kind == VALUE_UINT) count += said.u;
    }
    arena_close(&arena);
    return count;
}

/* Checks a login against the limits on connections. The other SQL daemons are polled for this
 * account's connections only if all accounts together have more connections than one account may
 * have (its share). Below that no account can exceed its share, so the usual login sends no
 * message. */
bool session_admit(struct session *session, uint64_t connection_count,
                   struct sql_refusal *refusal) {
    struct quota_holder *holder = &session->quota;
    const struct quota_limits limits = session->server->quotas.limits[QUOTA_CONNECTIONS];
    struct quota_demand demand = {.of_all = connection_count,
                                  .is_administrator = holder->is_administrator};
    struct cluster_reason reason;
    /* The account may have been dropped or changed without this daemon's knowledge (N5). */
    if (!holder->is_administrator && cluster_is_cut_off(session_cluster(session), &reason)) {
        refusal->error = ER_SERVER_OFFLINE_MODE;
        snprintf(refusal->text, sizeof refusal->text,
                 "Only administrators can log in because %s; connect to another host", reason.text);
        return false;
    }
    if (quota_check_demand(&limits, demand) != QUOTA_FITS) {
        refusal->error = ER_CON_COUNT_ERROR;
        mysql_error_print(ER_CON_COUNT_ERROR, refusal->text, sizeof refusal->text);
        return false;
    }
    /* Charge the connection before any wait, so that concurrent logins count each other. */
    quota_charge(holder, QUOTA_CONNECTIONS, 1);
    demand.of_account = holder->account->used[QUOTA_CONNECTIONS];
    if (quota_check_demand(&limits, demand) == QUOTA_FITS && !holder->is_administrator &&
        connection_count > limits.share)
        demand.of_account += connections_elsewhere(session);
    if (quota_check_demand(&limits, demand) == QUOTA_FITS) return true;
    refusal->error = ER_USER_LIMIT_REACHED;
    mysql_error_print(ER_USER_LIMIT_REACHED, refusal->text, sizeof refusal->text,
                      arena_text(&session->arena, holder->account->name.user),
                      quota_share_name(QUOTA_CONNECTIONS), (long)limits.share);
    return false;
}

/* ---- prepared XA branches ---- */

/* Counts the cluster's prepared XA branches, and suspends the fiber. If the quota allows one more,
 * the account gets credit for a part of its remaining quota: that many XA PREPAREs are admitted
 * without another count. The credit shrinks to one branch near the limit, so the limit is exact
 * unless another daemon still has older credit. */
static enum status branches_count(struct session *session) {
    struct quota_account *account = session->quota.account;
    struct cluster *cluster = session_cluster(session);
    uint64_t ended_before = account->branches_ended;
    struct prepared_branches list;
    struct arena arena;
    arena_open(&arena, session_source(session), 0);
    enum status status = cluster_branches_at_once(cluster, session->waiter, &arena, &list);
    /* The list may lack the branches that this daemon was preparing meanwhile. */
    uint64_t in_flight = account->branches_begun - ended_before + 1;
    struct quota_demand demand = {.of_account = in_flight, .of_all = in_flight + list.count};
    for (uint32_t i = 0; i < list.count; i++)
        demand.of_account += slice_equal(list.items[i].owner, account->key);
    arena_close(&arena);
    if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
    const struct quota_limits *limits = &session->server->quotas.limits[QUOTA_XA_BRANCHES];
    enum quota_verdict verdict = quota_check_demand(limits, demand);
    if (verdict != QUOTA_FITS) return quota_refuse(session, QUOTA_XA_BRANCHES, verdict);
    uint64_t room = MIN(limits->share - demand.of_account, limits->ordinary_max - demand.of_all);
    room /= BRANCH_CREDIT_DIVISOR * cluster_sql_daemon_count(cluster);
    account->branch_credit = 1 + (uint32_t)MIN(room, (uint64_t)BRANCH_CREDIT_MAX);
    return STATUS_OK;
}

enum status quota_branch_begin(struct session *session) {
    struct quota_account *account = session->quota.account;
    if (!session->quota.is_administrator) {
        enum status status = account->branch_credit > 0 ? STATUS_OK : branches_count(session);
        if (status != STATUS_OK) return status;
        account->branch_credit--;
    }
    account->branches_begun++;
    return STATUS_OK;
}

void quota_branch_end(struct session *session) { session->quota.account->branches_ended++; }

/* ---- the dictionary ---- */

struct ddl_quota quota_of_dictionary(const struct session *session) {
    const struct quota_limits *limits = &session->server->quotas.limits[QUOTA_DICTIONARY_BYTES];
    struct slice owner = session->quota.account->key;
    if (session->quota.is_administrator)
        return (struct ddl_quota){owner, limits->total, limits->total};
    return (struct ddl_quota){owner, limits->share, limits->ordinary_max};
}

enum status quota_refuse_dictionary(struct session *session, enum ddl_excess excess) {
    if (excess == DDL_EXCEEDS_MEMORY)
        return diagnostics_error_text(
            session->frame->diagnostics, ER_USER_LIMIT_REACHED,
            "User '%s' has exceeded its share of the storage daemons' memory for "
            "'dictionary_bytes'. "
            "Drop some of its tables, views or routines, or raise --memory",
            arena_text(session->frame->arena, session->quota.account->name.user));
    return quota_refuse(session, QUOTA_DICTIONARY_BYTES,
                        excess == DDL_EXCEEDS_SHARE ? QUOTA_EXCEEDS_SHARE : QUOTA_EXCEEDS_TOTAL);
}
