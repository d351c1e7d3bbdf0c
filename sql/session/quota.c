/* quota.c: the limits of each shared resource, and the table of the accounts that use them.
 *
 * A share whose variable is 0 follows the total: it is three quarters of what ordinary accounts may
 * use together. Most servers have one application, which should get most of the machine, and the
 * last quarter keeps the other accounts in service. An administrator who raises max_connections or
 * the daemon's memory then need not raise a second variable.
 */
#include "sql/session/quota.h"

#include "base/hash.h"
#include "sql/session/digest_table.h"
#include "sql/session/session.h"

/* One part in this many of each resource is reserved for administrators. */
#define RESERVE_DIVISOR 16
/* Administrators may open this many connections beyond max_connections. MySQL allows one. */
#define RESERVED_CONNECTIONS 8
/* A resource of at most this many units is too small to reserve a part for administrators, so its
 * limit works as in MySQL. */
#define UNDIVIDED_MAX 16

/* The limit on the prepared XA branches of all ordinary accounts. Each branch counts against the
 * open transactions of its shards (TXN_COUNT_MAX). Even if all these branches are in one shard,
 * that shard can still open a transaction for each connection (CONNECTIONS_MAX). */
#define ORDINARY_BRANCHES_MAX 16384

#define SHARE_PREFIX "tessera_account_max_"

static const enum variable share_variables[QUOTA_RESOURCE_COUNT] = {
    [QUOTA_CONNECTIONS] = VARIABLE_tessera_account_max_connections,
    [QUOTA_MEMORY_BYTES] = VARIABLE_tessera_account_max_memory_bytes,
    [QUOTA_TEMPORARY_BYTES] = VARIABLE_tessera_account_max_temporary_bytes,
    [QUOTA_SPILL_BYTES] = VARIABLE_tessera_account_max_spill_bytes,
    [QUOTA_SPILL_FILES] = VARIABLE_tessera_account_max_spill_files,
    [QUOTA_PREPARED_STATEMENTS] = VARIABLE_tessera_account_max_prepared_statements,
    [QUOTA_NAMED_LOCKS] = VARIABLE_tessera_account_max_named_locks,
    [QUOTA_RUNNING_EVENTS] = VARIABLE_tessera_account_max_running_events,
    [QUOTA_DIGESTS] = VARIABLE_tessera_account_max_digests,
    [QUOTA_XA_BRANCHES] = VARIABLE_tessera_account_max_xa_branches,
    [QUOTA_DICTIONARY_BYTES] = VARIABLE_tessera_account_max_dictionary_bytes,
};

const char *quota_share_name(enum quota_resource resource) {
    return variable_info(share_variables[resource])->name;
}

const char *quota_resource_name(enum quota_resource resource) {
    return quota_share_name(resource) + strlen(SHARE_PREFIX);
}

/* ---- limits ---- */

static struct quota_limits with_reserve(uint64_t total) {
    uint64_t reserve = total > UNDIVIDED_MAX ? total / RESERVE_DIVISOR : 0;
    return (struct quota_limits){.ordinary_max = total - reserve, .total = total};
}

/* Returns limits that restrict only ordinary accounts, to `ordinary_max` together. Administrators
 * need no quota for such a resource, because the cluster enforces a higher limit of its own. */
static struct quota_limits with_open_reserve(uint64_t ordinary_max) {
    return (struct quota_limits){.ordinary_max = ordinary_max, .total = QUOTA_UNLIMITED};
}

/* Returns the limits on all accounts together. The caller adds the limit of a single account. */
static struct quota_limits totals_of(const struct sql_server *server,
                                     enum quota_resource resource) {
    uint64_t given = server->quotas.totals[resource];
    switch (resource) {
    case QUOTA_CONNECTIONS: {
        uint64_t total = settings_global(server, VARIABLE_max_connections).u + RESERVED_CONNECTIONS;
        total = MAX(MIN(total, given), (uint64_t)RESERVED_CONNECTIONS + 1);
        return (struct quota_limits){.ordinary_max = total - RESERVED_CONNECTIONS, .total = total};
    }
    case QUOTA_MEMORY_BYTES:
    case QUOTA_TEMPORARY_BYTES:
    case QUOTA_SPILL_BYTES:
    case QUOTA_SPILL_FILES: return with_reserve(given);
    case QUOTA_PREPARED_STATEMENTS:
        return with_reserve(settings_global(server, VARIABLE_max_prepared_stmt_count).u);
    case QUOTA_NAMED_LOCKS: return with_open_reserve(with_reserve(given).ordinary_max);
    case QUOTA_RUNNING_EVENTS: return with_reserve(SQL_EVENT_RUNS_MAX);
    case QUOTA_DIGESTS: return with_reserve(DIGESTS_MAX);
    case QUOTA_XA_BRANCHES: return with_open_reserve(ORDINARY_BRANCHES_MAX);
    case QUOTA_DICTIONARY_BYTES:
        return with_open_reserve(settings_global(server, VARIABLE_tessera_max_dictionary_bytes).u);
    case QUOTA_RESOURCE_COUNT: break;
    }
    UNREACHABLE();
}

static struct quota_limits limits_of(const struct sql_server *server,
                                     enum quota_resource resource) {
    struct quota_limits limits = totals_of(server, resource);
    limits.share = settings_global(server, share_variables[resource]).u;
    if (limits.share == 0)
        limits.share = MAX(limits.ordinary_max - limits.ordinary_max / 4,
                           MIN(limits.ordinary_max, (uint64_t)UNDIVIDED_MAX));
    return limits;
}

void quotas_renew(struct sql_server *server) {
    struct quotas *quotas = &server->quotas;
    uint64_t branch_share = quotas->limits[QUOTA_XA_BRANCHES].share;
    for (enum quota_resource resource = 0; resource < QUOTA_RESOURCE_COUNT; resource++)
        quotas->limits[resource] = limits_of(server, resource);
    if (quotas->limits[QUOTA_XA_BRANCHES].share == branch_share) return;
    struct quota_account *account;
    uint32_t cursor = 0;
    while ((account = slice_map_next(&quotas->accounts, &cursor, NULL)) != NULL)
        account->branch_credit = 0;
}

void quota_set_total(struct sql_server *server, enum quota_resource resource, uint64_t total) {
    server->quotas.totals[resource] = MIN(total, QUOTA_UNLIMITED);
    server->quotas.limits[resource] = limits_of(server, resource);
}

void quotas_open(struct sql_server *server) {
    struct quotas *quotas = &server->quotas;
    list_open(&quotas->grant_queue);
    slice_map_open(&quotas->accounts, server->source, server->options.seed);
    for (enum quota_resource resource = 0; resource < QUOTA_RESOURCE_COUNT; resource++)
        quota_set_total(server, resource, QUOTA_UNLIMITED);
}

void quotas_close(struct quotas *quotas) {
    CHECK(quotas->accounts.count == 0);
    slice_map_close(&quotas->accounts);
}

/* ---- holders ---- */

struct slice quota_account_key(const struct account_name *name, struct arena *arena) {
    struct buffer key = buffer_of(arena);
    buffer_append(&key, name->user);
    buffer_append_byte(&key, 0);
    for (size_t i = 0; i < name->host.size; i++) {
        uint8_t byte = name->host.data[i];
        buffer_append_byte(&key, byte >= 'A' && byte <= 'Z' ? (uint8_t)(byte - 'A' + 'a') : byte);
    }
    return buffer_slice(&key);
}

struct account_name quota_account_name(struct slice key) {
    size_t host_at = key.size;
    while (host_at > 0 && key.data[host_at - 1] != 0) host_at--;
    if (host_at == 0) return (struct account_name){key, SLICE_EMPTY};
    return (struct account_name){slice_part(key, 0, host_at - 1),
                                 slice_part(key, host_at, key.size)};
}

static struct quota_account *account_find_or_add(struct quotas *quotas,
                                                 const struct account_name *name) {
    struct arena arena;
    arena_open(&arena, quotas->accounts.source, 0);
    struct slice key = quota_account_key(name, &arena);
    struct quota_account *account = slice_map_find(&quotas->accounts, key);
    if (account != NULL) {
        arena_close(&arena);
        return account;
    }
    account = arena_new(&arena, struct quota_account);
    account->arena = arena;
    account->key = key;
    account->key_hash = hash_bytes(key);
    account->name = quota_account_name(key);
    slice_map_put(&quotas->accounts, key, account);
    return account;
}

void quota_holder_open(struct quota_holder *holder, struct quotas *quotas,
                       const struct account_name *account) {
    *holder =
        (struct quota_holder){.quotas = quotas, .account = account_find_or_add(quotas, account)};
    holder->account->holder_count++;
}

void quota_holder_close(struct quota_holder *holder) {
    struct quota_account *account = holder->account;
    for (enum quota_resource resource = 0; resource < QUOTA_DAEMON_RESOURCE_COUNT; resource++)
        quota_give(holder, resource, holder->held[resource]);
    holder->account = NULL;
    if (--account->holder_count > 0) return;
    slice_map_remove(&holder->quotas->accounts, account->key);
    struct arena arena = account->arena;
    arena_close(&arena);
}

enum status quota_refuse(struct session *session, enum quota_resource resource,
                         enum quota_verdict verdict) {
    const struct quota_limits *limits = &session->server->quotas.limits[resource];
    struct arena *arena = session->frame->arena;
    const char *name = quota_share_name(resource);
    uint64_t limit = limits->share;
    if (verdict == QUOTA_EXCEEDS_TOTAL) {
        name = arena_printf(arena, "%s of all accounts", quota_resource_name(resource));
        limit = session->quota.is_administrator ? limits->total : limits->ordinary_max;
    }
    return diagnostics_error(session->frame->diagnostics, ER_USER_LIMIT_REACHED,
                             arena_text(arena, session->quota.account->name.user), name,
                             (long)limit);
}

enum status quota_take(struct session *session, enum quota_resource resource, uint64_t amount) {
    enum quota_verdict verdict = quota_check(&session->quota, resource, amount);
    if (verdict != QUOTA_FITS) return quota_refuse(session, resource, verdict);
    quota_charge(&session->quota, resource, amount);
    return STATUS_OK;
}
