/* account.h: user accounts and roles, their grants, and each SQL daemon's list of them.
 *
 * An account is an object of the dictionary, named "account/user@host" in the database `mysql`. A
 * SQL daemon renews its list when it sees a newer dictionary version, which may move any account. A
 * pointer into the list is therefore valid only until the fiber waits or the list is renewed.
 * sql/catalog/README.md has the design.
 */
#ifndef SQL_CATALOG_ACCOUNT_H
#define SQL_CATALOG_ACCOUNT_H

#include "base/arena.h"
#include "base/status.h"

struct named_grant;
struct schema;

#define ACCOUNT_PREFIX SLICE_LITERAL("account/")

enum account_tls { ACCOUNT_TLS_NONE, ACCOUNT_TLS_ANY, ACCOUNT_TLS_X509, ACCOUNT_TLS_SPECIFIED };
/* What ACCOUNT_TLS_SPECIFIED demands, in the order of the columns of mysql.user. */
enum { ACCOUNT_CIPHER, ACCOUNT_ISSUER, ACCOUNT_SUBJECT, ACCOUNT_TLS_TEXT_COUNT };

struct account_database {
    struct slice pattern; /* A database name, with %, _ and \ as in LIKE. */
    uint64_t privileges;
};
struct account_column {
    struct slice name;
    uint64_t privileges;
};
struct account_table {
    struct slice database, table;
    struct slice grantor; /* The user@host that changed the grant last. It is empty if unknown. */
    uint64_t privileges;
    struct account_column *columns;
    uint32_t column_count;
};
struct account_routine {
    struct slice database, name, grantor;
    uint8_t kind; /* enum ast_routine_kind */
    uint64_t privileges;
};
enum account_role_flag {
    ACCOUNT_ROLE_GRANTED = 1,
    ACCOUNT_ROLE_ADMIN = 2, /* It was granted WITH ADMIN OPTION. */
    /* The role is activated at login, provided that it is still granted then. */
    ACCOUNT_ROLE_DEFAULT = 4,
    /* The role is named in the variable mandatory_roles. This flag is never stored. */
    ACCOUNT_ROLE_MANDATORY = 8,
};
struct account_role {
    struct slice user, host;
    uint8_t flags;
    /* The role's own account, or NULL if it does not exist. It is set only for the accounts in the
     * SQL daemon's account_list, and not in copies of them. */
    const struct account *account;
};
/* An entry of an account's password history. */
struct account_password {
    struct slice stored;
    uint64_t set_us;
};
/* The numeric attributes of an account. The order is stored in the dictionary, so new ones go at
 * the end. */
enum account_number {
    /* Resource limits, where 0 means unlimited. */
    ACCOUNT_QUERIES, /* This limit and the next two are per hour. */
    ACCOUNT_UPDATES,
    ACCOUNT_CONNECTIONS,
    ACCOUNT_USER_CONNECTIONS, /* Simultaneous connections. */
    ACCOUNT_FAILED_LOGINS,    /* The consecutive failures that lock the account. */
    /* How long failed logins lock the account. UINT64_MAX means until it is unlocked. */
    ACCOUNT_LOCK_DAYS,
    /* Password policies. Each stores its value plus one, and 0 means that the system variable
     * applies. */
    ACCOUNT_LIFETIME_DAYS,
    ACCOUNT_HISTORY,
    ACCOUNT_REUSE_DAYS,
    ACCOUNT_REQUIRES_CURRENT,
    ACCOUNT_PASSWORD_US, /* The time at which the password was set. */
    ACCOUNT_UNLOCKED_US, /* Failed logins before this time do not count. */
    ACCOUNT_ID,          /* Drawn at random by CREATE USER. Read it with account_id. */
    /* The dynamic privileges whose GRANT OPTION differs from the account's global GRANT OPTION.
     * Read it with account_grantable. */
    ACCOUNT_GRANT_EXCEPTIONS,
    ACCOUNT_NUMBER_COUNT
};
struct account {
    struct slice user, host; /* The host is a pattern. */
    /* The authentication plugin, and the password hash in that plugin's format. */
    struct slice plugin, stored;
    uint8_t is_locked, is_expired, is_role;
    uint8_t tls; /* enum account_tls */
    struct slice tls_texts[ACCOUNT_TLS_TEXT_COUNT];
    struct slice comment, attribute;
    uint64_t global;
    struct account_database *databases;
    struct account_table *tables;
    struct account_routine *routines;
    struct account_role *roles;
    struct named_grant *named; /* See named_grant.h. */
    uint32_t database_count, table_count, routine_count, role_count, named_count;
    uint64_t numbers[ACCOUNT_NUMBER_COUNT];
    struct slice second; /* The hash of the secondary password (RETAIN CURRENT PASSWORD). */
    /* The password history, oldest first, including the current one. */
    struct account_password *past;
    uint32_t past_count;
    uint64_t *walk; /* In an account_list, the last traversal that has visited the account. */
};

/* Returns an id that distinguishes the account from earlier and later ones of the same name. It is
 * never 0. */
static inline uint64_t account_id(const struct account *account) {
    return account->numbers[ACCOUNT_ID] | 1;
}

/* This value of is_locked also takes all privileges from the account's open sessions, views and
 * stored programs (R16). ACCOUNT LOCK and ACCOUNT UNLOCK both replace it. */
#define ACCOUNT_SUSPENDED 2

/* Returns whether Tessera has the account's plugin. Otherwise every login is refused. */
bool account_is_verifiable(const struct account *account);

struct account_list;
struct account_list *account_list_open(struct arena *arena, struct chunk_source *source);
void account_list_close(struct account_list *list);
/* Decodes the changed accounts if `schema` is newer than the list. That invalidates all pointers
 * into the list. */
void account_list_renew(struct account_list *list, const struct schema *schema);
uint32_t account_list_version(const struct account_list *list);
/* Sorts accounts into the order in which a login tries them, the most specific host first. */
void accounts_sort(struct account **accounts, uint32_t count);
/* Returns the account at an index, or NULL past the end. */
const struct account *account_list_at(const struct account_list *list, uint32_t place);
/* Returns the account with exactly this user and host pattern, or NULL. */
const struct account *account_list_find(const struct account_list *list, struct slice user,
                                        struct slice host);
/* Works like account_list_find, but returns NULL for a suspended account. */
const struct account *account_list_find_active(const struct account_list *list, struct slice user,
                                               struct slice host);
/* Returns the first account that matches a login of `user` from `host`, or NULL. */
const struct account *account_list_match(const struct account_list *list, struct slice user,
                                         struct slice host);
/* Returns whether any account has a password. */
bool account_list_has_password(const struct account_list *list);
/* Returns whether any account refers to a role that does not exist. */
bool account_list_has_lost_roles(const struct account_list *list);
/* These keep the set of visited accounts for a traversal of the role graph. account_walk_visit
 * returns true on the first visit. A list supports one traversal at a time. */
void account_walk_begin(struct account_list *list);
bool account_walk_visit(struct account_list *list, const struct account *account);
bool account_walk_has(const struct account_list *list, const struct account *account);

/* Each dynamic privilege has its own GRANT OPTION. These functions get and set the mask of the
 * dynamic privileges that the account may grant. Set it again after any change of account.global,
 * because it is stored relative to that field. */
uint64_t account_grantable(const struct account *account);
void account_set_grantable(struct account *account, uint64_t privileges);

/* Returns a deep copy that the caller may change. */
struct account *account_copy(const struct account *account, struct arena *arena);
struct slice account_object_name(struct slice user, struct slice host, struct arena *arena);
void account_encode(const struct account *account, struct buffer *out);
MUST_USE enum status account_decode(struct slice bytes, struct arena *arena, struct account *out);
/* Each account_*_of function returns the matching grant entry. If there is none, it adds an empty
 * one in `arena`, which invalidates pointers to the other entries of that kind. */
struct account_database *account_database_of(struct account *account, struct slice pattern,
                                             struct arena *arena);
struct account_table *account_table_of(struct account *account, struct slice database,
                                       struct slice table, struct arena *arena);
struct account_column *account_column_of(struct account_table *table, struct slice name,
                                         struct arena *arena);
struct account_routine *account_routine_of(struct account *account, struct slice database,
                                           uint8_t kind, struct slice name, struct arena *arena);
/* Returns the account's grant on a routine, or NULL. */
struct account_routine *account_routine_find(const struct account *account, struct slice database,
                                             uint8_t kind, struct slice name);
/* Returns the account's entry for a role, or NULL. */
struct account_role *account_role_find(const struct account *account, struct slice user,
                                       struct slice host);
struct account_role *account_role_of(struct account *account, struct slice user, struct slice host,
                                     struct arena *arena);
/* Adds all privileges of `from` to the account. Of its roles, adds only the admin options. */
void account_add(struct account *account, const struct account *from, struct arena *arena);
/* Removes the grant entries that have become empty. */
void account_tidy(struct account *account);

#endif
