/* sql/parse/ast_account.h: syntax tree nodes for statements on accounts, roles and privileges.
 *
 * ast.h states the conventions that all nodes follow.
 */
#ifndef SQL_PARSE_AST_ACCOUNT_H
#define SQL_PARSE_AST_ACCOUNT_H

#include "sql/parse/ast_table.h"

enum ast_password_kind {
    AST_PASSWORD_NONE,
    AST_PASSWORD_TEXT,
    AST_PASSWORD_HASH,
    AST_PASSWORD_RANDOM
};

struct ast_user_spec {
    struct ast_account account;
    struct slice plugin;
    enum ast_password_kind password_kind;
    struct slice password; /* The password or its hash, as password_kind says. */
    bool has_replaced;     /* The statement has REPLACE 'current password'. */
    struct slice replaced;
    bool retain_current, discard_old;
};

struct ast_user_specs {
    struct ast_user_spec *items;
    uint32_t count, capacity;
};

enum ast_user_option_kind {
    AST_USER_REQUIRE_NONE,
    AST_USER_REQUIRE_SSL,
    AST_USER_REQUIRE_X509,
    AST_USER_REQUIRE_CIPHER,
    AST_USER_REQUIRE_ISSUER,
    AST_USER_REQUIRE_SUBJECT,
    AST_USER_MAX_QUERIES,
    AST_USER_MAX_UPDATES,
    AST_USER_MAX_CONNECTIONS,
    AST_USER_MAX_USER_CONNECTIONS,
    AST_USER_PASSWORD_EXPIRE,
    AST_USER_PASSWORD_EXPIRE_DEFAULT,
    AST_USER_PASSWORD_EXPIRE_NEVER,
    AST_USER_PASSWORD_EXPIRE_DAYS,
    AST_USER_PASSWORD_HISTORY,
    AST_USER_PASSWORD_REUSE,
    AST_USER_PASSWORD_REQUIRE_CURRENT,
    AST_USER_FAILED_LOGINS,
    AST_USER_LOCK_DAYS,
    AST_USER_ACCOUNT_LOCK,
    AST_USER_ACCOUNT_UNLOCK,
    AST_USER_COMMENT,
    AST_USER_ATTRIBUTE,
};

struct ast_user_option {
    enum ast_user_option_kind kind;
    uint64_t number;
    bool is_default; /* The value is DEFAULT, as in PASSWORD HISTORY DEFAULT. */
    struct slice text;
};

struct ast_user_options {
    struct ast_user_option *items;
    uint32_t count, capacity;
};

/* A CREATE USER, ALTER USER, DROP USER, CREATE ROLE or DROP ROLE statement. */
struct ast_user {
    bool if_exists; /* IF EXISTS, or IF NOT EXISTS in a CREATE statement. */
    struct ast_user_specs users;
    struct ast_accounts default_roles; /* The DEFAULT ROLE clause of CREATE USER or ALTER USER. */
    bool default_role_all, default_role_none;
    struct ast_user_options options;
};

struct ast_rename_user {
    struct ast_accounts from, to;
};

/* One privilege or one role in the list of a GRANT or REVOKE statement. */
struct ast_privilege {
    struct slice name; /* The privilege in upper case with single spaces, such as "CREATE VIEW". */
    /* The words of `name` in their original case, because a single word may turn out to be a role
     * name. */
    struct slice written;
    struct ast_account role;
    bool is_role;
    struct ast_identifiers columns;
};

struct ast_privileges {
    struct ast_privilege *items;
    uint32_t count, capacity;
};

enum ast_grant_level {
    AST_GRANT_GLOBAL,
    AST_GRANT_DATABASE,
    AST_GRANT_TABLE,
    AST_GRANT_FUNCTION,
    AST_GRANT_PROCEDURE,
    AST_GRANT_ROLE,
    AST_GRANT_PROXY
};

struct ast_grant {
    bool if_exists, ignore_unknown_user; /* Only REVOKE has these options. */
    bool is_all;                         /* The list is ALL [PRIVILEGES]. */
    struct ast_privileges privileges;
    enum ast_grant_level level;
    bool current_database; /* The object is *, which means the current database. */
    /* The object after ON. At the database level only `schema` is set, and it is a pattern. */
    struct ast_name object;
    struct ast_account proxy;
    struct ast_accounts accounts; /* The accounts after TO or FROM. */
    bool everything; /* The statement is REVOKE ALL PRIVILEGES, GRANT OPTION FROM ... */
    bool with_grant; /* WITH GRANT OPTION, or WITH ADMIN OPTION for roles. */
    /* The clause AS account WITH ROLE, whose `accounts` has that one account, or NULL. */
    struct ast_set_role *grantor;
};

enum ast_role_choice {
    AST_ROLES_DEFAULT,
    AST_ROLES_NONE,
    AST_ROLES_ALL,
    AST_ROLES_ALL_EXCEPT,
    AST_ROLES_LISTED
};

struct ast_set_role {
    enum ast_role_choice choice;
    struct ast_accounts roles;
    struct ast_accounts accounts; /* The accounts after SET DEFAULT ROLE ... TO. */
};

struct ast_set_password {
    bool has_account;
    struct ast_account account;
    bool is_random;
    struct slice password;
    bool has_replaced;
    struct slice replaced;
    bool retain_current;
};

#endif
