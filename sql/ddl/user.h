/* user.h: helpers that the account statements share: finding and storing accounts, passwords and
 * roles. */
#ifndef SQL_DDL_USER_H
#define SQL_DDL_USER_H

#include "sql/catalog/role.h"
#include "sql/ddl/ddl.h"

/* Returns the user and host that the statement names. A missing host is '%', and CURRENT_USER is
 * the account that the session currently runs as. */
void user_name(const struct session *session, const struct ast_account *ast, struct slice *user_out,
               struct slice *host_out);
/* Formats the account as 'user'@'host' in the statement's arena. */
const char *user_text(struct session *session, const struct ast_account *ast);
/* Fails with ER_WRONG_STRING_LENGTH (1470) if the user or the host name is too long. */
MUST_USE enum status user_check_lengths(struct session *session, const struct ast_account *ast);
/* Returns the account, or NULL if it does not exist. The pointer is valid until the daemon's list
 * of accounts is rebuilt for a newer dictionary version. */
const struct account *user_find(struct session *session, const struct ast_account *ast);
enum user_change { USER_IS_MADE, USER_IS_CHANGED };
/* Writes the account to the dictionary, and returns once every SQL daemon uses the change. Returns
 * OLD_SCHEMA, without an error, if another session has created or changed the account meanwhile.
 * The caller must then look it up again. */
MUST_USE enum status user_store(struct session *session, struct account *account,
                                enum user_change change);

/* ---- password.c ---- */

enum password_owner { PASSWORD_IS_OWN, PASSWORD_IS_OTHERS };
/* Applies the IDENTIFIED clause of CREATE USER or ALTER USER, or a SET PASSWORD, to *account.
 * Returns TOO_LARGE, without an error, if the password is longer than a login can carry. */
MUST_USE enum status password_put(struct session *session, struct account *account,
                                  const struct ast_user_spec *spec, enum password_owner owner);

/* ---- role.c ---- */

statement_handler role_grant_run; /* Runs GRANT and REVOKE of roles. */
/* Revokes the role from every account that has it. */
MUST_USE enum status role_forget(struct session *session, struct slice user, struct slice host);
bool role_is_granted(struct session *session, const struct account *role);
/* Sets the default roles of an existing account. `found` is its entry in the list of accounts, and
 * `account` is the copy to change. */
MUST_USE enum status role_put_default(struct session *session, const struct account *found,
                                      const struct ast_set_role *ast, struct account *account);
/* Grants the roles of CREATE USER .. DEFAULT ROLE to the new account, as default roles. */
MUST_USE enum status role_put_first(struct session *session, const struct ast_accounts *roles,
                                    struct account *account);
/* The data for SHOW GRANTS: a copy of the account that includes the privileges of the roles in use,
 * and the roles that are granted to it. */
struct role_shown {
    struct account *account;
    struct role_set plain, given; /* The roles without and with ADMIN OPTION. */
};
MUST_USE enum status role_show(struct session *session, const struct ast_show *show,
                               const struct account *found, struct role_shown *out);
/* Reports ER_ROLE_NOT_GRANTED (3530). */
MUST_USE enum status role_refuse_not_granted(struct session *session,
                                             const struct ast_account *role, struct slice user,
                                             struct slice host);

#endif
