/* sql/session/quota.h: the accounting that divides shared resources among accounts.
 *
 *   | the share of one account |        |         |
 *   |<-------- for all ordinary accounts ------->| reserve |
 *   |<------------------------ total --------------------->|
 *
 * Each SQL daemon counts what its own sessions hold, so taking a resource needs no message.
 * sql/catalog/quota.h covers the resources that belong to the whole cluster.
 *
 *   (QUOTA-1) Use is charged to the login account of a session, and an event's to its definer. A
 *       DEFINER routine therefore never spends the share of its author.
 *   (QUOTA-2) An administrator (CONNECTION_ADMIN or SUPER) has no share. Only the total limits an
 *       administrator, and ordinary accounts cannot take the last part of it.
 *   (QUOTA-3) A session gives back everything that it still holds when it closes.
 */
#ifndef SQL_SESSION_QUOTA_H
#define SQL_SESSION_QUOTA_H

#include "base/list.h"
#include "base/slice_map.h"
#include "sql/session/frame.h"
#include "sql/session/variable.h"

struct session;
struct sql_server;

/* The resources that are divided among accounts. The variable tessera_account_max_<name> sets how
 * much of each one account may use (its share). */
enum quota_resource {
    QUOTA_CONNECTIONS,
    QUOTA_MEMORY_BYTES,
    QUOTA_TEMPORARY_BYTES, /* The rows and definitions of temporary tables. */
    QUOTA_SPILL_BYTES,
    QUOTA_SPILL_FILES,
    QUOTA_PREPARED_STATEMENTS,
    QUOTA_NAMED_LOCKS,
    QUOTA_RUNNING_EVENTS,
    QUOTA_DIGESTS, /* The summaries of statements, which the table of digests holds. */
    /* XA branches and dictionary bytes outlive sessions, so their use is read from the cluster when
     * it is needed. */
    QUOTA_XA_BRANCHES,
    QUOTA_DICTIONARY_BYTES,
    QUOTA_RESOURCE_COUNT,
};
#define QUOTA_DAEMON_RESOURCE_COUNT ((uint32_t)QUOTA_XA_BRANCHES)
#define QUOTA_UNLIMITED             ((uint64_t)INT64_MAX)

struct quota_limits {
    uint64_t share; /* The limit of one ordinary account. */
    /* The limit on the use of all accounts together, for requests of an ordinary account. */
    uint64_t ordinary_max;
    uint64_t total;
};

/* The sum of some sessions' memory grants (M7). */
struct quota_grants {
    uint64_t reserved_bytes;
    uint64_t active_us; /* When one of the holders was last seen to run. */
    uint32_t holder_count;
};

/* The resources that one account uses on this SQL daemon. The entry exists while a session or a
 * running event (struct quota_holder) refers to it. */
struct quota_account {
    struct arena arena; /* This struct itself is allocated in the arena. */
    struct slice key;
    uint64_t key_hash;
    struct account_name name;
    uint64_t used[QUOTA_DAEMON_RESOURCE_COUNT];
    uint32_t holder_count;
    /* The number of XA PREPAREs that the account may begin before sql/catalog/quota.c counts the
     * cluster's prepared branches again. */
    uint32_t branch_credit;
    uint64_t branches_begun, branches_ended;
    struct quota_grants grants;
};

struct quotas {
    struct quota_limits limits[QUOTA_RESOURCE_COUNT];
    uint64_t totals[QUOTA_RESOURCE_COUNT]; /* The values given to quota_set_total. */
    uint64_t used[QUOTA_DAEMON_RESOURCE_COUNT];
    uint64_t
        unmetered_bytes; /* The memory that connections leave to the rest of the process (M1). */
    struct slice_map accounts; /* Maps an account's key to its struct quota_account. */
    struct quota_grants grants;
    struct list grant_queue; /* The sessions that hold or await a grant, oldest first. */
    uint64_t grant_poll_us;  /* When a waiting session next examines that queue. */
};

/* A session, or a run of an event, as a user of resources. */
struct quota_holder {
    struct quotas *quotas;
    struct quota_account *account;
    uint64_t held[QUOTA_DAEMON_RESOURCE_COUNT];
    /* No per-account limit applies to an administrator, only the totals (QUOTA-2).
     * sql/catalog/role.c keeps this current. */
    bool is_administrator;
};

/* ---- the daemon ---- */

/* Opens the daemon's quotas, with every total at QUOTA_UNLIMITED. The global variables must be
 * open. */
void quotas_open(struct sql_server *server);
void quotas_close(struct quotas *quotas);
/* Sets how much of a resource exists. quota.c derives from it the reserve for administrators and
 * the default limit of one account. */
void quota_set_total(struct sql_server *server, enum quota_resource resource, uint64_t total);
/* Computes the limits again after a global variable has changed. */
void quotas_renew(struct sql_server *server);
/* Returns the resource's name, such as "named_locks". */
const char *quota_resource_name(enum quota_resource resource);
/* Returns the name of the variable that limits one account's use of the resource. */
const char *quota_share_name(enum quota_resource resource);
/* Returns the account's key in `arena`: the user, a zero byte, and the host in lower case. The
 * shards and the controller store these keys. */
struct slice quota_account_key(const struct account_name *name, struct arena *arena);
/* Returns the account of a key. The name borrows the key's bytes. */
struct account_name quota_account_name(struct slice key);

/* ---- holders ---- */

void quota_holder_open(struct quota_holder *holder, struct quotas *quotas,
                       const struct account_name *account);
/* Gives back all resources that the session or event run still holds (QUOTA-3). */
void quota_holder_close(struct quota_holder *holder);

enum quota_verdict {
    QUOTA_FITS,
    QUOTA_EXCEEDS_SHARE,
    /* For an ordinary account, the total excludes the reserve for administrators. */
    QUOTA_EXCEEDS_TOTAL,
};
/* The amounts that would be in use if a request were granted. */
struct quota_demand {
    uint64_t of_account, of_all;
    bool is_administrator;
};
static inline enum quota_verdict quota_check_demand(const struct quota_limits *limits,
                                                    struct quota_demand demand) {
    if (demand.is_administrator)
        return demand.of_all > limits->total ? QUOTA_EXCEEDS_TOTAL : QUOTA_FITS;
    if (demand.of_all > limits->ordinary_max) return QUOTA_EXCEEDS_TOTAL;
    return demand.of_account > limits->share ? QUOTA_EXCEEDS_SHARE : QUOTA_FITS;
}

/* Checks whether the holder may take `amount` more. With 0 it checks whether a limit is exceeded
 * already. */
static inline enum quota_verdict quota_check(const struct quota_holder *holder,
                                             enum quota_resource resource, uint64_t amount) {
    const struct quota_demand demand = {holder->account->used[resource] + amount,
                                        holder->quotas->used[resource] + amount,
                                        holder->is_administrator};
    return quota_check_demand(&holder->quotas->limits[resource], demand);
}

/* Counts `amount` even beyond the limits, for a caller that has checked or cannot refuse. */
static inline void quota_charge(struct quota_holder *holder, enum quota_resource resource,
                                uint64_t amount) {
    holder->held[resource] += amount;
    holder->account->used[resource] += amount;
    holder->quotas->used[resource] += amount;
}

static inline void quota_give(struct quota_holder *holder, enum quota_resource resource,
                              uint64_t amount) {
    CHECK(amount <= holder->held[resource]);
    holder->held[resource] -= amount;
    holder->account->used[resource] -= amount;
    holder->quotas->used[resource] -= amount;
}

/* Puts ER_USER_LIMIT_REACHED (1226) into the session's diagnostics and returns its status. The
 * message names the variable that sets the account's limit, or the resource if all accounts
 * together have exhausted it. */
MUST_USE enum status quota_refuse(struct session *session, enum quota_resource resource,
                                  enum quota_verdict verdict);
/* Charges the session if `amount` fits, and refuses otherwise. */
MUST_USE enum status quota_take(struct session *session, enum quota_resource resource,
                                uint64_t amount);

#endif
