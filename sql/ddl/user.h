/* user.h: helpers that the account statements share: finding and storing accounts, passwords and
 * roles. */
#ifndef SQL_DDL_USER_H
#define SQL_DDL_USER_H

#include "base/slice_map.h"
#include "sql/catalog/role.h"
#include "sql/ddl/ddl.h"

/* Returns the user and host that the statement names. A missing host is '%', and CURRENT_USER is
 * the account that the session currently runs as. */
void user_name(const struct session *session, const struct ast_account *ast, struct slice *user_out,
               struct slice *host_out);
/* Formats the account as 'user'@'host' in the statement's arena. */
const char *user_text(struct session *session, const struct ast_account *ast);
/* Returns whether `hash` is empty or has the format of the authentication plugin. */
bool password_is_hash_of(struct slice plugin, struct slice hash);
/* Fails with ER_WRONG_STRING_LENGTH (1470) if the user or the host name is too long. */
MUST_USE enum status user_check_lengths(struct session *session, const struct ast_account *ast);
/* Returns the account, or NULL if it does not exist. The pointer is valid until the daemon's list
 * of accounts is rebuilt for a newer dictionary version. */
const struct account *user_find(struct session *session, const struct ast_account *ast);
/* Lets other sessions run between two names of a statement, because it may have thousands. The list
 * of accounts may be rebuilt meanwhile. Fails with ER_QUERY_INTERRUPTED (1317) after a KILL. */
MUST_USE enum status user_yield(struct session *session);

/* ---- user_change.c ---- */

/* What a statement does to the session's duty to change its own password. */
enum password_demand { PASSWORD_DEMAND_KEPT, PASSWORD_DEMAND_ENDS, PASSWORD_DEMAND_BEGINS };
/* The changes of accounts that one attempt of a statement has collected. */
struct user_changes {
    struct session *session;
    struct slice_map by_name;
    /* Other dictionary changes that commit together with the accounts, such as a new routine. */
    struct dictionary_list list;
    enum password_demand password_demand;
    struct generated_password *generated;
    uint32_t generated_count, generated_capacity;
};
/* Collects the changes of a statement. It must not change anything else, because it may run again.
 */
typedef enum status user_statement(struct user_changes *changes,
                                   const struct ast_statement *statement);
/* Calls `collect` and stores its changes atomically. It returns once every SQL daemon uses them. */
MUST_USE enum status user_changes_run(struct session *session,
                                      const struct ast_statement *statement,
                                      user_statement *collect);
/* Returns the account as the changes so far leave it, or NULL. */
const struct account *user_changes_find(const struct user_changes *changes,
                                        const struct ast_account *ast);
/* Returns the copy of `account` that will be stored, or NULL if the statement has dropped it. */
struct account *user_changes_edit(struct user_changes *changes, const struct account *account);
/* Adds a new account, which must be in the frame's arena. */
void user_changes_add(struct user_changes *changes, struct account *account);
void user_changes_drop(struct user_changes *changes, const struct account *account);

/* ---- grant.c ---- */

/* Revokes all grants on a routine that is being dropped. */
void grant_forget_routine(struct user_changes *changes, struct slice database, uint8_t kind,
                          struct slice name);
/* Grants EXECUTE and ALTER ROUTINE on a new routine to its creator, unless it has them already. */
void grant_routine_to_creator(struct user_changes *changes, struct slice database, uint8_t kind,
                              struct slice name);

/* ---- grant_named.c ---- */

/* Returns whether the privilege is a dynamic one that privilege.def lacks. */
bool grant_named_is_dynamic(const struct session *session, const struct ast_privilege *privilege);
/* Returns whether the principal may grant all such privileges of a statement on *.*. */
bool grant_named_may_grant(struct session *session, const struct ast_grant *ast);
/* Applies a statement on *.* to the named grants, before `privileges` change in account->global. */
void grant_named_change_global(struct session *session, const struct ast_statement *statement,
                               uint64_t privileges, struct account *account);
MUST_USE enum status grant_named_check_proxy(struct session *session, const struct ast_grant *ast);
bool grant_named_holds_proxy(struct session *session, const struct ast_grant *ast,
                             const struct account *account);
void grant_named_change_proxy(struct session *session, const struct ast_statement *statement,
                              struct account *account);

/* ---- password.c ---- */

/* Replaces RANDOM PASSWORD in *spec_io by a new password, and keeps that for the reply. */
MUST_USE enum status password_generate(struct user_changes *changes, const struct account *account,
                                       struct ast_user_spec *spec_io);
/* Sends the generated passwords as the statement's result, if there are any. */
MUST_USE enum status password_send_generated(const struct user_changes *changes);

enum password_owner { PASSWORD_IS_OWN, PASSWORD_IS_OTHERS };
/* Applies the IDENTIFIED clause of CREATE USER or ALTER USER, or a SET PASSWORD, to *account.
 * Returns TOO_LARGE, without an error, if the password is longer than a login can carry. */
MUST_USE enum status password_put(struct session *session, struct account *account,
                                  const struct ast_user_spec *spec, enum password_owner owner);

/* ---- role.c ---- */

statement_handler role_grant_run; /* Runs GRANT and REVOKE of roles. */
/* Revokes the role from every account that has it. */
void role_forget(struct user_changes *changes, struct slice user, struct slice host);
bool role_is_granted(struct session *session, const struct account *role);
/* Sets the default roles of an existing account. `found` is its entry in the list of accounts, and
 * `account` is the copy to change. */
MUST_USE enum status role_put_default(struct session *session, const struct account *found,
                                      const struct ast_set_role *ast, struct account *account);
/* Grants the roles of CREATE USER .. DEFAULT ROLE to the new account, as default roles. */
MUST_USE enum status role_put_first(struct session *session, const struct ast_accounts *roles,
                                    struct account *account);
/* Fails with ER_UNKNOWN_AUTHID (3523). */
MUST_USE enum status role_refuse_unknown(struct session *session, const struct ast_account *ast);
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
