/* sql/catalog/role.h: roles: which of them an account has, and which a session uses.
 *
 * A role is an account that was granted to another. What is granted is kept with who has it; what a
 * session uses is a text of names, as CURRENT_ROLE() gives it and mandatory_roles is written.
 * See NOTES: Accounts.
 */
#ifndef SQL_CATALOG_ROLE_H
#define SQL_CATALOG_ROLE_H

#include "sql/catalog/account.h"
#include "sql/session/session.h"

/* The first name of such a list, which is cut off from *list; false at its end. What is no name is
 * left out. */
bool role_list_next(struct slice *list, struct arena *arena, struct account_name *name_out);
void role_put_name(struct buffer *out, struct slice user, struct slice host); /* `user`@`host` */

/* All that were granted to the account, and those of mandatory_roles, by name. */
struct role_set {
    struct account_role *items;
    uint32_t count;
};
struct role_set role_granted(const struct session *session, const struct account *account,
                             struct arena *arena);
void role_set_sort(struct role_set *set);
bool role_is_mandatory(const struct session *session, const struct account *role);

/* A session begins: with its account's default roles, or all of them. */
void role_open(struct session *session);
/* Returns the account that logged in, or NULL if it was dropped (PRINCIPAL-4). */
const struct account *role_client_account(const struct session *session);
/* Returns the account of the running principal, or NULL if it has none (PRINCIPAL-4). */
const struct account *role_own_account(struct session *session);
/* Activates roles that the principal's account has. A definer's last until its program ends. */
void role_use(struct session *session, const struct role_set *set);
/* As CURRENT_ROLE() gives it; empty: none. */
struct slice role_current(struct session *session);
/* The client's account and its active roles, in the newest list. Valid until that changes. */
const struct holders *role_holders(struct session *session);
/* The running principal's account and its active roles. */
struct holders role_holders_of_principal(struct session *session);
/* Of a stored program's or a view's definer: its default roles count. */
struct holders role_holders_of_definer(struct session *session, const struct account *account);
/* Adds the roles of the roles, from place `from` on; those before are only not repeated. */
void role_add_inner(struct account_list *list, struct arena *arena, struct holders *holders,
                    uint32_t from);

#endif
