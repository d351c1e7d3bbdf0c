/* sql/parse/grammar/account.y: grammar rules for accounts, roles, GRANT and REVOKE. */

/* ---- Accounts ---- */

%type account {struct ast_account *}
account(A) ::= ident_or_text(U). { A = build_account(p, U, NULL); }
account(A) ::= ident_or_text(U) AT_NAME(H). { A = build_account(p, U, &H); }
account(A) ::= CURRENT_USER. { A = build_account_current(p); }
account(A) ::= CURRENT_USER LP RP. { A = build_account_current(p); }
account(A) ::= USER_CALL LP RP. { A = build_account_current(p); }
%type accounts {struct ast_accounts *}
accounts(A) ::= account(U). { A = build_accounts(p, NULL, U); }
accounts(A) ::= accounts(A) COMMA account(U). { build_accounts(p, A, U); }

statement ::= CREATE USER if_not_exists(I) user_specs(U) user_roles user_options. {
    build_user(p, AST_CREATE_USER, U, I); }
statement ::= ALTER USER if_exists(I) user_specs(U) user_roles user_options. { build_user(p, AST_ALTER_USER, U, I); }
statement ::= DROP USER if_exists(I) accounts(U). { build_user_names(p, AST_DROP_USER, U, I); }
statement ::= CREATE ROLE if_not_exists(I) accounts(U). { build_user_names(p, AST_CREATE_ROLE, U, I); }
statement ::= DROP ROLE if_exists(I) accounts(U). { build_user_names(p, AST_DROP_ROLE, U, I); }
statement ::= RENAME USER rename_users(R). { build_statement(p, AST_RENAME_USER, R); }
%type rename_users {struct ast_rename_user *}
rename_users(A) ::= account(F) TO account(T). { A = build_rename_user(p, NULL, F, T); }
rename_users(A) ::= rename_users(A) COMMA account(F) TO account(T). { build_rename_user(p, A, F, T); }
%type user_specs {struct ast_user_specs *}
user_specs(A) ::= user_spec(U). { A = build_user_specs(p, NULL, U); }
user_specs(A) ::= user_specs(A) COMMA user_spec(U). { build_user_specs(p, A, U); }
%type user_spec {struct ast_user_spec *}
user_spec(A) ::= account(U). { A = build_user_spec(p, U); }
user_spec(A) ::= account(U) IDENTIFIED password(S). { A = S; A->account = *U; }
%type password {struct ast_user_spec *}
password(A) ::= BY secret(S). { A = S; }
password(A) ::= WITH ident_or_text(N). { A = build_secret(p, AST_PASSWORD_NONE, SLICE_EMPTY); A->plugin = N; }
password(A) ::= WITH ident_or_text(N) BY secret(S). { A = S; A->plugin = N; }
password(A) ::= WITH ident_or_text(N) AS password_hash(T). {
    A = build_secret(p, AST_PASSWORD_HASH, T);
    A->plugin = N; }
%type secret {struct ast_user_spec *}
secret(A) ::= text(T). { A = build_secret(p, AST_PASSWORD_TEXT, T); }
secret(A) ::= RANDOM PASSWORD. { A = build_secret(p, AST_PASSWORD_RANDOM, SLICE_EMPTY); }
user_spec(A) ::= user_spec(A) REPLACE text(T). { A->has_replaced = true; A->replaced = T; }
user_spec(A) ::= user_spec(A) RETAIN CURRENT PASSWORD. { A->retain_current = true; }
user_spec(A) ::= user_spec(A) DISCARD OLD PASSWORD. { A->discard_old = true; }
%type password_hash {struct slice}
password_hash(A) ::= text(A).
password_hash(A) ::= HEX_STRING(T). { A = build_literal(p, &T)->literal.text; }
user_roles ::= .
user_roles ::= DEFAULT ROLE accounts(R). { p->user.default_roles = *R; }
user_roles ::= DEFAULT ROLE ALL. { p->user.default_role_all = true; }
user_roles ::= DEFAULT ROLE NONE. { p->user.default_role_none = true; }
user_options ::= .
user_options ::= user_options user_option.
user_option ::= REQUIRE NONE. { build_user_flag(p, AST_USER_REQUIRE_NONE); }
user_option ::= REQUIRE SSL. { build_user_flag(p, AST_USER_REQUIRE_SSL); }
user_option ::= REQUIRE X509. { build_user_flag(p, AST_USER_REQUIRE_X509); }
user_option ::= REQUIRE tls_list.
tls_list ::= tls_item.
tls_list ::= tls_list tls_item.
tls_list ::= tls_list AND tls_item.
tls_item ::= CIPHER text(T). { build_user_text(p, AST_USER_REQUIRE_CIPHER, T); }
tls_item ::= ISSUER text(T). { build_user_text(p, AST_USER_REQUIRE_ISSUER, T); }
tls_item ::= SUBJECT text(T). { build_user_text(p, AST_USER_REQUIRE_SUBJECT, T); }
user_option ::= WITH resource_list.
resource_list ::= resource.
resource_list ::= resource_list resource.
resource ::= MAX_QUERIES_PER_HOUR number(N). { build_user_number(p, AST_USER_MAX_QUERIES, N); }
resource ::= MAX_UPDATES_PER_HOUR number(N). { build_user_number(p, AST_USER_MAX_UPDATES, N); }
resource ::= MAX_CONNECTIONS_PER_HOUR number(N). { build_user_number(p, AST_USER_MAX_CONNECTIONS, N); }
resource ::= MAX_USER_CONNECTIONS number(N). { build_user_number(p, AST_USER_MAX_USER_CONNECTIONS, N); }
user_option ::= PASSWORD EXPIRE. { build_user_flag(p, AST_USER_PASSWORD_EXPIRE); }
user_option ::= PASSWORD EXPIRE DEFAULT. { build_user_flag(p, AST_USER_PASSWORD_EXPIRE_DEFAULT); }
user_option ::= PASSWORD EXPIRE NEVER. { build_user_flag(p, AST_USER_PASSWORD_EXPIRE_NEVER); }
user_option ::= PASSWORD EXPIRE INTERVAL number(N) DAY. { build_user_number(p, AST_USER_PASSWORD_EXPIRE_DAYS, N); }
user_option ::= PASSWORD HISTORY number(N). { build_user_number(p, AST_USER_PASSWORD_HISTORY, N); }
user_option ::= PASSWORD HISTORY DEFAULT. { build_user_flag(p, AST_USER_PASSWORD_HISTORY)->is_default = true; }
user_option ::= PASSWORD REUSE INTERVAL number(N) DAY. { build_user_number(p, AST_USER_PASSWORD_REUSE, N); }
user_option ::= PASSWORD REUSE INTERVAL DEFAULT. { build_user_flag(p, AST_USER_PASSWORD_REUSE)->is_default = true; }
user_option ::= PASSWORD REQUIRE CURRENT. { build_user_number(p, AST_USER_PASSWORD_REQUIRE_CURRENT, 1); }
user_option ::= PASSWORD REQUIRE CURRENT DEFAULT. {
    build_user_flag(p, AST_USER_PASSWORD_REQUIRE_CURRENT)->is_default = true; }
user_option ::= PASSWORD REQUIRE CURRENT OPTIONAL. { build_user_number(p, AST_USER_PASSWORD_REQUIRE_CURRENT, 0); }
user_option ::= FAILED_LOGIN_ATTEMPTS number(N). { build_user_number(p, AST_USER_FAILED_LOGINS, N); }
user_option ::= PASSWORD_LOCK_TIME number(N). { build_user_number(p, AST_USER_LOCK_DAYS, N); }
user_option ::= PASSWORD_LOCK_TIME UNBOUNDED. { build_user_number(p, AST_USER_LOCK_DAYS, UINT64_MAX); }
user_option ::= ACCOUNT LOCK. { build_user_flag(p, AST_USER_ACCOUNT_LOCK); }
user_option ::= ACCOUNT UNLOCK. { build_user_flag(p, AST_USER_ACCOUNT_UNLOCK); }
user_option ::= COMMENT text(T). { build_user_text(p, AST_USER_COMMENT, T); }
user_option ::= ATTRIBUTE text(T). { build_user_text(p, AST_USER_ATTRIBUTE, T); }

statement ::= GRANT privileges(P) ON grant_object(O) TO accounts(U) grant_options(W) grant_as(G). {
    struct ast_grant *grant = build_grant(p, AST_GRANT, P, O, U);
    grant->with_grant = W;
    grant->grantor = G; }
statement ::= GRANT privileges(P) TO accounts(U) grant_admin(W). {
    build_grant(p, AST_GRANT, P, NULL, U)->with_grant = W; }
statement ::= GRANT PROXY ON account(X) TO accounts(U) grant_options(W). {
    build_grant_proxy(p, AST_GRANT, X, U)->with_grant = W; }
statement ::= REVOKE if_exists(I) privileges(P) ON grant_object(O) FROM accounts(U) ignore_unknown(K). {
    build_revoke_flags(build_grant(p, AST_REVOKE, P, O, U), I, K); }
statement ::= REVOKE if_exists(I) privileges(P) FROM accounts(U) ignore_unknown(K). {
    build_revoke_flags(build_grant(p, AST_REVOKE, P, NULL, U), I, K); }
statement ::= REVOKE if_exists(I) PROXY ON account(X) FROM accounts(U) ignore_unknown(K). {
    build_revoke_flags(build_grant_proxy(p, AST_REVOKE, X, U), I, K); }
ignore_unknown(A) ::= . { A = 0; }
ignore_unknown(A) ::= IGNORE UNKNOWN USER. { A = 1; }
grant_options(A) ::= . { A = 0; }
grant_options(A) ::= WITH GRANT OPTION. { A = 1; }
%type grant_as {struct ast_set_role *}
grant_as(A) ::= . { A = NULL; }
grant_as(A) ::= AS account(U) grant_roles(R). { A = R; A->accounts = *build_accounts(p, NULL, U); }
%type grant_roles {struct ast_set_role *}
grant_roles(A) ::= . { A = build_role_choice(p, AST_ROLES_NONE, NULL); }
grant_roles(A) ::= WITH ROLE role_choice(R). { A = R; }
grant_admin(A) ::= . { A = 0; }
grant_admin(A) ::= WITH ADMIN OPTION. { A = 1; }
%type privileges {struct ast_privileges *}
privileges(A) ::= privilege(R). { A = build_privileges(p, NULL, R); }
privileges(A) ::= privileges(A) COMMA privilege(R). { build_privileges(p, A, R); }
%type privilege {struct ast_privilege *}
privilege(A) ::= privilege_words(W). { A = build_privilege(p, W); }
privilege(A) ::= privilege_words(W) LP idents(C) RP. { A = build_privilege(p, W); A->columns = *C; }
privilege(A) ::= ident_or_text(U) AT_NAME(H). { A = build_privilege_role(p, build_account(p, U, &H)); }
privilege(A) ::= TEXT_STRING(T). { A = build_privilege_role(p, build_account(p, build_string(p, &T), NULL)); }
%type privilege_words {struct ast_identifiers *}
privilege_words(A) ::= privilege_word(T). { A = build_identifiers(p, NULL, build_identifier(p, &T)); }
privilege_words(A) ::= privilege_words(A) privilege_word(T). { build_identifiers(p, A, build_identifier(p, &T)); }
%type privilege_word {struct token}
privilege_word(A) ::= IDENT(A). [LOWEST]
privilege_word(A) ::= ALL|ALTER|CREATE|DATABASES|DELETE|DROP|GRANT|INDEX|INSERT|LOCK|OPTION|REFERENCES|SELECT
        |SHOW|TRIGGER|UPDATE|USAGE(T). { A = T; }
%type grant_object {struct ast_grant *}
grant_object(A) ::= object_word(W) STAR. { A = build_grant_object(p, W, NULL, NULL); A->current_database = true; }
grant_object(A) ::= object_word(W) STAR DOT STAR. { A = build_grant_object(p, W, NULL, NULL); }
grant_object(A) ::= object_word(W) IDENT(S) DOT STAR. { A = build_grant_object(p, W, &S, NULL); }
grant_object(A) ::= object_word(W) IDENT(T). { A = build_grant_object(p, W, NULL, &T); }
grant_object(A) ::= object_word(W) IDENT(S) DOT IDENT(T). { A = build_grant_object(p, W, &S, &T); }
object_word(A) ::= . { A = AST_GRANT_TABLE; }
object_word(A) ::= TABLE. { A = AST_GRANT_TABLE; }
object_word(A) ::= FUNCTION. { A = AST_GRANT_FUNCTION; }
object_word(A) ::= PROCEDURE. { A = AST_GRANT_PROCEDURE; }
