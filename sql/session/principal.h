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
 */
#ifndef SQL_SESSION_PRINCIPAL_H
#define SQL_SESSION_PRINCIPAL_H

#include "base/bytes.h"

struct account_name {
    struct slice user, host; /* The host is the account's pattern, not the client's address. */
};

enum principal_kind {
    PRINCIPAL_CLIENT,  /* The account that logged in, with the session's active roles. */
    PRINCIPAL_DEFINER, /* The definer of a stored program or a view, with its default roles. */
    PRINCIPAL_SYSTEM,  /* The server itself (PRINCIPAL-2). */
};

struct principal {
    enum principal_kind kind;
    /* The system principal carries the account that it works for. That name only appears in
     * CURRENT_USER() and in messages, and grants nothing. */
    struct account_name account;
};

/* User names are case sensitive and host names are not. */
static inline bool account_name_equal(const struct account_name *a, const struct account_name *b) {
    return slice_equal(a->user, b->user) && slice_equal_nocase(a->host, b->host);
}

static inline bool principal_is_system(const struct principal *principal) {
    return principal->kind == PRINCIPAL_SYSTEM;
}

/* Returns whether the principal is the given account. The system principal is no account. */
static inline bool principal_is_account(const struct principal *principal,
                                        const struct account_name *account) {
    return !principal_is_system(principal) && account_name_equal(&principal->account, account);
}

#endif
