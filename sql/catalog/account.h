/* sql/catalog/account.h: accounts: who may log in, and what each holds. See NOTES: Accounts.
 *
 * An account is an entry of the dictionary in database `mysql`, named "account/user@host". A
 * daemon's list is made again when the dictionary has a newer version; it is replaced whole, so
 * pointers into it are for the moment only.
 */
#ifndef SQL_CATALOG_ACCOUNT_H
#define SQL_CATALOG_ACCOUNT_H

#include "base/arena.h"
#include "base/status.h"
#include "cluster/cluster.h"

enum account_tls { ACCOUNT_TLS_NONE, ACCOUNT_TLS_ANY, ACCOUNT_TLS_X509 };

struct account_database {
    struct slice pattern; /* % and _ as in LIKE, \ escapes */
    uint64_t privileges;
};
struct account_column {
    struct slice name;
    uint64_t privileges;
};
struct account_table {
    struct slice database, table;
    uint64_t privileges;
    struct account_column *columns;
    uint32_t column_count;
};
struct account_routine {
    struct slice database, name;
    uint8_t kind; /* enum ast_routine_kind */
    uint64_t privileges;
};
enum account_role_flag {
    ACCOUNT_ROLE_GRANTED = 1,
    ACCOUNT_ROLE_ADMIN = 2,     /* and may be given on */
    ACCOUNT_ROLE_DEFAULT = 4,   /* active when a session begins, if it is granted then */
    ACCOUNT_ROLE_MANDATORY = 8, /* granted to everybody; never stored */
};
struct account_role {
    struct slice user, host;
    uint8_t flags;
    const struct account *account; /* in a list alone; NULL: there is none of that name */
};
/* A password that the account had. */
struct account_password {
    struct slice stored;
    uint64_t set_us;
};
/* What CREATE and ALTER USER say in numbers. Bits are stored in the dictionary: append only. */
enum account_number {
    /* 0: without a limit */
    ACCOUNT_QUERIES, /* an hour */
    ACCOUNT_UPDATES,
    ACCOUNT_CONNECTIONS,
    ACCOUNT_USER_CONNECTIONS, /* at once */
    ACCOUNT_FAILED_LOGINS,    /* one after the other, before it is locked */
    ACCOUNT_LOCK_DAYS,        /* UINT64_MAX: until it is unlocked */
    /* 0: as the system variable says; else the number and one */
    ACCOUNT_LIFETIME_DAYS,
    ACCOUNT_HISTORY,
    ACCOUNT_REUSE_DAYS,
    ACCOUNT_REQUIRES_CURRENT,
    ACCOUNT_PASSWORD_US,      /* when the password was set */
    ACCOUNT_UNLOCKED_US,      /* when failed logins were forgiven */
    ACCOUNT_ID,               /* drawn at random by CREATE USER; read it with account_id */
    ACCOUNT_GRANT_EXCEPTIONS, /* see account_grantable */
    ACCOUNT_NUMBER_COUNT
};
struct account {
    struct slice user, host; /* host: a pattern */
    struct slice plugin, stored;
    uint8_t is_locked, is_expired, is_role;
    uint8_t tls; /* enum account_tls */
    struct slice comment, attribute;
    uint64_t global;
    struct account_database *databases;
    struct account_table *tables;
    struct account_routine *routines;
    struct account_role *roles;
    uint32_t database_count, table_count, routine_count, role_count;
    uint64_t numbers[ACCOUNT_NUMBER_COUNT];
    struct slice second;           /* what is stored for RETAIN CURRENT PASSWORD */
    struct account_password *past; /* oldest first, with the one in use */
    uint32_t past_count;
    uint32_t place;               /* in its list */
    struct account *next_of_hash; /* account.c */
};

/* Tells the account from earlier and later ones of its name. It is never 0, not even for an account
 * that was created before ids were stored. */
static inline uint64_t account_id(const struct account *account) {
    return account->numbers[ACCOUNT_ID] | 1;
}

struct account_list;
struct account_list *account_list_open(struct arena *arena, struct chunk_source *source);
void account_list_close(struct account_list *list);
/* Reads the accounts of a version newer than the list's. */
void account_list_renew(struct account_list *list, const struct schema *schema);
uint32_t account_list_version(const struct account_list *list);
/* In the order in which logins look at them: most specific first. NULL past the last. */
const struct account *account_list_at(const struct account_list *list, uint32_t place);
/* Exactly this one, or NULL. */
const struct account *account_list_find(const struct account_list *list, struct slice user,
                                        struct slice host);
/* The one that a login of user from host is, or NULL. */
const struct account *account_list_match(const struct account_list *list, struct slice user,
                                         struct slice host);
/* Somebody has a password. */
bool account_list_has_password(const struct account_list *list);
/* Somebody has a role that is no account. */
bool account_list_has_lost_roles(const struct account_list *list);
/* A walk along roles: each account is new in it once. One at a time. */
void account_walk_begin(struct account_list *list);
bool account_walk_visit(struct account_list *list, const struct account *account);
bool account_walk_has(const struct account_list *list, const struct account *account);

/* Each dynamic privilege has its own GRANT OPTION. These get and set the privileges that have it.
 * Set them again after any change of `global`. */
uint64_t account_grantable(const struct account *account);
void account_set_grantable(struct account *account, uint64_t privileges);

/* Deep copy that may be changed. */
struct account *account_copy(const struct account *account, struct arena *arena);
struct slice account_object_name(struct slice user, struct slice host, struct arena *arena);
void account_encode(const struct account *account, struct buffer *out);
MUST_USE enum status account_decode(struct slice bytes, struct arena *arena, struct account *out);
/* Entries are added when there is none; in the arena. */
struct account_database *account_database_of(struct account *account, struct slice pattern,
                                             struct arena *arena);
struct account_table *account_table_of(struct account *account, struct slice database,
                                       struct slice table, struct arena *arena);
struct account_column *account_column_of(struct account_table *table, struct slice name,
                                         struct arena *arena);
struct account_routine *account_routine_of(struct account *account, struct slice database,
                                           uint8_t kind, struct slice name, struct arena *arena);
/* NULL: it has none. */
struct account_routine *account_routine_find(const struct account *account, struct slice database,
                                             uint8_t kind, struct slice name);
/* NULL: it has none. */
struct account_role *account_role_find(const struct account *account, struct slice user,
                                       struct slice host);
struct account_role *account_role_of(struct account *account, struct slice user, struct slice host,
                                     struct arena *arena);
/* Everything that `from` holds, but for its roles, which are added only if they may be given on. */
void account_add(struct account *account, const struct account *from, struct arena *arena);
/* Entries that hold nothing any more go. */
void account_tidy(struct account *account);

#endif
