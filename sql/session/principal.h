/* sql/session/principal.h: the principal, on whose authority a statement runs.
 *
 * session_principal() is the only source for privilege checks, CURRENT_USER(), default definers
 * and "my own account" in account statements. The login identity (session->identity) serves only
 * USER(), the process list and resource accounting.
 *
 *   (PRINCIPAL-1) Every frame has a principal. A new frame inherits the one below it.
 *   (PRINCIPAL-2) The system principal runs only statements that the server has built itself, on
 *       behalf of a statement whose privileges were already checked. Their tables are not checked
 *       again. It holds no privileges, so any other check fails for it.
 *   (PRINCIPAL-3) A statement reads a stored view or starts a stored program only if its frame's
 *       `stored_code` allows that. The default allows nothing, because another account may have
 *       put its code under a name that the server or the tool uses. The system principal cannot
 *       even name a view or a function, because its catalog resolves only table ids.
 *   (PRINCIPAL-4) A session belongs to the account that logged in, not to its name. After DROP USER
 *       or RENAME USER it holds nothing, even if another account takes the name.
 */
#ifndef SQL_SESSION_PRINCIPAL_H
#define SQL_SESSION_PRINCIPAL_H

#include "sql/session/variable.h"

struct account_name {
    struct slice user, host; /* The host is the account's pattern, not the client's address. */
};

enum principal_kind {
    PRINCIPAL_CLIENT,  /* The account that logged in, with the session's active roles. */
    PRINCIPAL_DEFINER, /* The definer of a stored program or a view, with its default roles. */
    /* The server itself, for statements that it builds, such as the row copy of ALTER TABLE
     * (PRINCIPAL-2). */
    PRINCIPAL_SYSTEM,
    /* The server, while it creates or cleans the tables of the Redis port. Its statements use names
     * and are checked, and it has privileges only on the database `redis`. */
    PRINCIPAL_REDIS,
};

struct principal {
    enum principal_kind kind;
    /* The principal's account. For the system principal, which is the server itself, this is the
     * account whose statement it works for. That name then only appears in CURRENT_USER() and in
     * messages, and grants nothing. */
    struct account_name account;
    /* The random id of the client's account, which tells it from a later account of the same name
     * (PRINCIPAL-4). It is set only for PRINCIPAL_CLIENT. */
    uint64_t account_id;
    bool is_dropped; /* The client's account was gone when its privileges were last resolved. */

    /* The roles that SET ROLE has activated, as CURRENT_ROLE() prints them. A definer uses its
     * default roles until then. Only catalog/role.c writes them. */
    bool has_set_roles;
    struct kept_value roles;
    struct arena *arena; /* Holds the roles, and lives as long as the principal. */
};

/* User names are case sensitive and host names are not. */
static inline bool account_name_equal(const struct account_name *a, const struct account_name *b) {
    return slice_equal(a->user, b->user) && slice_equal_nocase(a->host, b->host);
}

static inline bool principal_is_system(const struct principal *principal) {
    return principal->kind == PRINCIPAL_SYSTEM;
}

/* Returns whether the principal is the given account. It returns false for every account if the
 * principal is the server itself, or a session whose account was dropped. */
static inline bool principal_is_account(const struct principal *principal,
                                        const struct account_name *account) {
    return !principal_is_system(principal) && principal->kind != PRINCIPAL_REDIS &&
           !principal->is_dropped && account_name_equal(&principal->account, account);
}

/* Returns the name of the account whose sessions the principal may see and kill as its own. For the
 * server itself, or a session whose account was dropped, the name is empty and matches no account.
 */
static inline struct account_name principal_owner(const struct principal *principal) {
    return principal_is_account(principal, &principal->account) ? principal->account
                                                                : (struct account_name){0};
}

#endif
