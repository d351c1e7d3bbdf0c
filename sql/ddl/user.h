/* sql/ddl/user.h: what user.c and grant.c share: finding and storing accounts for statements about
 * them. */
#ifndef SQL_DDL_USER_H
#define SQL_DDL_USER_H

#include "sql/catalog/role.h"
#include "sql/ddl/ddl.h"

/* An absent host is '%'; CURRENT_USER is the session's account. */
void user_name(const struct session *session, const struct ast_account *ast, struct slice *user_out,
               struct slice *host_out);
/* 'user'@'host' in the statement's arena. */
const char *user_text(struct session *session, const struct ast_account *ast);
/* Fails with ER_WRONG_STRING_LENGTH (1470) if the user or the host name is too long. */
MUST_USE enum status user_check_lengths(struct session *session, const struct ast_account *ast);
/* Borrowed until the list is renewed; NULL when there is none. */
const struct account *user_find(struct session *session, const struct ast_account *ast);
/* Returns when every SQL daemon knows it. OLD_SCHEMA, without an error: another session has changed
 * the account since it was found, and this one is to look again. */
enum user_change { USER_IS_MADE, USER_IS_CHANGED };
MUST_USE enum status user_store(struct session *session, struct account *account,
                                enum user_change change);

/* ---- password.c ---- */

enum password_owner { PASSWORD_IS_OWN, PASSWORD_IS_OTHERS };
/* IDENTIFIED .. of CREATE and ALTER USER, SET PASSWORD. Returns TOO_LARGE without an error if the
 * password is longer than a login can carry. */
MUST_USE enum status password_put(struct session *session, struct account *account,
                                  const struct ast_user_spec *spec, enum password_owner owner);

/* ---- role.c ---- */

statement_handler role_grant_run; /* GRANT and REVOKE of roles */
/* Takes the role from everybody who has it. */
MUST_USE enum status role_forget(struct session *session, struct slice user, struct slice host);
bool role_is_granted(struct session *session, const struct account *role);
/* DEFAULT ROLE of an account that is there, `found` in the list, or of one that is made. */
MUST_USE enum status role_put_default(struct session *session, const struct account *found,
                                      const struct ast_set_role *ast, struct account *account);
MUST_USE enum status role_put_first(struct session *session, const struct ast_accounts *roles,
                                    struct account *account);
/* What SHOW GRANTS is about: the account with all that its used roles hold, and its own roles. */
struct role_shown {
    struct account *account;
    struct role_set plain, given; /* given: WITH ADMIN OPTION */
};
MUST_USE enum status role_show(struct session *session, const struct ast_show *show,
                               const struct account *found, struct role_shown *out);
/* 3530 */
MUST_USE enum status role_refuse_not_granted(struct session *session,
                                             const struct ast_account *role, struct slice user,
                                             struct slice host);

#endif
