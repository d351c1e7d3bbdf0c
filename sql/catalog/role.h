/* role.h: the roles that an account has been granted, and those that a session has activated.
 *
 * A role is an account that was granted to another account. The grant is stored with the grantee. A
 * session's active roles are a string of names, in the format of CURRENT_ROLE() and
 * mandatory_roles. sql/catalog/README.md has the design.
 */
#ifndef SQL_CATALOG_ROLE_H
#define SQL_CATALOG_ROLE_H

#include "sql/catalog/account.h"
#include "sql/session/session.h"

/* Removes the first name from a comma-separated list of roles and returns it. Skips malformed
 * items. Returns false at the end of the list. */
bool role_list_next(struct slice *list, struct arena *arena, struct account_name *name_out);
/* Appends `user`@`host`. */
void role_put_name(struct buffer *out, struct slice user, struct slice host);

/* A list of roles. role_granted returns an account's granted and mandatory roles, sorted by name.
 */
struct role_set {
    struct account_role *items;
    uint32_t count;
};
struct role_set role_granted(const struct session *session, const struct account *account,
                             struct arena *arena);
void role_set_sort(struct role_set *set);
bool role_is_mandatory(const struct session *session, const struct account *role);

/* Activates the roles of a new session: the account's default roles, or all of its roles with
 * activate_all_roles_on_login. */
void role_open(struct session *session);
/* Returns the account that logged in, or NULL if it was dropped (PRINCIPAL-4). */
const struct account *role_client_account(const struct session *session);
/* Returns the account of the running principal, or NULL if it has none (PRINCIPAL-4). */
const struct account *role_own_account(struct session *session);
/* Activates roles that the principal's account has. A definer's roles stay active until its program
 * ends. */
void role_use(struct session *session, const struct role_set *set);
/* Returns the active roles as CURRENT_ROLE() prints them, or an empty slice if there are none. */
struct slice role_current(struct session *session);
/* Returns the client's account and its active roles. The result is valid until the list of accounts
 * changes. */
const struct holders *role_holders(struct session *session);
/* Returns the running principal's account and its active roles. */
struct holders role_holders_of_principal(struct session *session);
/* Returns a definer's account with the roles that a login would activate. `account` may be NULL. */
struct holders role_holders_of_definer(struct session *session, const struct account *account);
/* Appends to `holders` all roles that were granted to its accounts from index `from` on, directly
 * or through other roles, without duplicates. */
void role_add_inner(struct account_list *list, struct arena *arena, struct holders *holders,
                    uint32_t from);

#endif
