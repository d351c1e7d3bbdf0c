/* sql/parse/grammar/session.y: grammar rules for SET, transactions, PREPARE, CALL and HANDLER. */

/* ---- Session ---- */

statement ::= SET set_items(S). { build_statement(p, AST_SET, S); p->set_scope = AST_SCOPE_NONE; }
%type set_items {struct ast_set *}
set_items(A) ::= set_item(I). { A = build_set(p, NULL, I); }
set_items(A) ::= set_items(A) COMMA set_item(I). { build_set(p, A, I); }
%type set_item {struct ast_setting *}
set_item(A) ::= AT_NAME(T) assign_word expr(E). { A = build_set_user(p, &T, E); }
set_item(A) ::= SYSTEM_VARIABLE(T) assign_word set_value(E). { A = build_set_system(p, &T, E); }
set_item(A) ::= set_scope(S) IDENT(N) assign_word set_value(E). {
    A = build_setting(p, NULL, &N, E);
    A->scope = build_set_scope(p, S); }
set_item(A) ::= set_scope(S) IDENT(B) DOT IDENT(N) assign_word set_value(E). {
    A = build_setting(p, &B, &N, E);
    A->scope = build_set_scope(p, S); }
set_item(A) ::= NAMES charset_name(C). { A = build_set_names(p, AST_SET_NAMES, C, SLICE_EMPTY); }
set_item(A) ::= NAMES charset_name(C) COLLATE collation_name(L). { A = build_set_names(p, AST_SET_NAMES, C, L); }
set_item(A) ::= NAMES DEFAULT. { A = build_set_names(p, AST_SET_NAMES, SLICE_EMPTY, SLICE_EMPTY); }
set_item(A) ::= charset_word charset_name(C). { A = build_set_names(p, AST_SET_CHARSET, C, SLICE_EMPTY); }
set_item(A) ::= charset_word DEFAULT. { A = build_set_names(p, AST_SET_CHARSET, SLICE_EMPTY, SLICE_EMPTY); }
set_scope(A) ::= . { A = AST_SCOPE_NONE; }
set_scope(A) ::= scope(A).
scope(A) ::= GLOBAL. { A = AST_SCOPE_GLOBAL; }
scope(A) ::= SESSION. { A = AST_SCOPE_SESSION; }
scope(A) ::= LOCAL. { A = AST_SCOPE_LOCAL; }
scope(A) ::= PERSIST. { A = AST_SCOPE_PERSIST; }
scope(A) ::= PERSIST_ONLY. { A = AST_SCOPE_PERSIST_ONLY; }
%type set_value {struct ast_expr *}
set_value(A) ::= expr(E). { A = build_set_value(p, E); }
set_value(A) ::= EMPTY_NAME(T). { A = build_word_literal(p, &T); }
set_value(A) ::= DEFAULT. { A = NULL; }
set_value(A) ::= ON(T). { A = build_word_literal(p, &T); }
set_value(A) ::= ALL(T). { A = build_word_literal(p, &T); }
set_value(A) ::= BINARY(T). { A = build_word_literal(p, &T); }
set_value(A) ::= ROW(T). { A = build_word_literal(p, &T); }
set_value(A) ::= SYSTEM(T). { A = build_word_literal(p, &T); }

statement ::= SET set_scope(S) TRANSACTION transaction_modes(M). { build_set_transaction(p, S, M); }
%type transaction_modes {struct ast_set_transaction *}
transaction_modes(A) ::= transaction_mode(A).
transaction_modes(A) ::= transaction_modes(A) COMMA transaction_mode(M). { build_modes_merge(p, A, M); }
%type transaction_mode {struct ast_set_transaction *}
transaction_mode(A) ::= ISOLATION LEVEL isolation(I). {
    A = build_new(p, struct ast_set_transaction);
    A->isolation = I; }
transaction_mode(A) ::= access_mode(M). { A = build_new(p, struct ast_set_transaction); A->access = M; }
access_mode(A) ::= READ WRITE. { A = AST_READ_WRITE; }
access_mode(A) ::= READ ONLY. { A = AST_READ_ONLY; }
isolation(A) ::= READ UNCOMMITTED. { A = AST_READ_UNCOMMITTED; }
isolation(A) ::= READ COMMITTED. { A = AST_READ_COMMITTED; }
isolation(A) ::= REPEATABLE READ. { A = AST_REPEATABLE_READ; }
isolation(A) ::= SERIALIZABLE. { A = AST_SERIALIZABLE; }

statement ::= SET PASSWORD for_account(U) EQ text(T) password_tail. { build_set_password(p, U, &T); }
statement ::= SET PASSWORD for_account(U) TO RANDOM password_tail. { build_set_password(p, U, NULL); }
%type for_account {struct ast_account *}
for_account(A) ::= . { A = NULL; }
for_account(A) ::= FOR account(B). { A = B; }
password_tail ::= .
password_tail ::= password_tail REPLACE text(T). { p->replaced = T; p->has_replaced = true; }
password_tail ::= password_tail RETAIN CURRENT PASSWORD. { p->retain_current = true; }
statement ::= SET ROLE role_choice(R). { build_statement(p, AST_SET_ROLE, R); }
statement ::= SET DEFAULT ROLE role_choice(R) TO accounts(U). {
    R->accounts = *U;
    build_statement(p, AST_SET_DEFAULT_ROLE, R); }
%type role_choice {struct ast_set_role *}
role_choice(A) ::= DEFAULT. { A = build_role_choice(p, AST_ROLES_DEFAULT, NULL); }
role_choice(A) ::= NONE. { A = build_role_choice(p, AST_ROLES_NONE, NULL); }
role_choice(A) ::= ALL. { A = build_role_choice(p, AST_ROLES_ALL, NULL); }
role_choice(A) ::= ALL EXCEPT accounts(R). { A = build_role_choice(p, AST_ROLES_ALL_EXCEPT, R); }
role_choice(A) ::= accounts(R). { A = build_role_choice(p, AST_ROLES_LISTED, R); }

statement ::= USE ident(N). {
    struct ast_use *use = build_new(p, struct ast_use);
    use->database = build_folded(p, N);
    build_statement(p, AST_USE, use); }
statement ::= BEGIN work_opt. { build_statement(p, AST_BEGIN, build_new(p, struct ast_begin)); }
statement ::= START TRANSACTION start_modes(B). { build_statement(p, AST_BEGIN, B); }
statement ::= START TRANSACTION start_mode_list(B) as_of(E). {
    B->as_of = E;
    build_statement(p, AST_BEGIN, B); }
%type start_modes {struct ast_begin *}
start_modes(A) ::= . { A = build_new(p, struct ast_begin); }
start_modes(A) ::= start_mode_list(A).
%type start_mode_list {struct ast_begin *}
start_mode_list(A) ::= start_mode(A).
start_mode_list(A) ::= start_mode_list(A) COMMA start_mode(B). { build_begin_merge(p, A, B); }
%type start_mode {struct ast_begin *}
start_mode(A) ::= WITH CONSISTENT SNAPSHOT. { A = build_new(p, struct ast_begin); A->with_snapshot = true; }
start_mode(A) ::= access_mode(M). { A = build_new(p, struct ast_begin); A->access = M; }
work_opt ::= .
work_opt ::= WORK.
statement ::= COMMIT work_opt chain_opt(C) release_opt(R). { build_end(p, AST_COMMIT, C, R); }
statement ::= ROLLBACK work_opt chain_opt(C) release_opt(R). { build_end(p, AST_ROLLBACK, C, R); }
statement ::= ROLLBACK work_opt TO savepoint_opt ident(N). { build_savepoint(p, AST_ROLLBACK_TO, N); }
statement ::= SAVEPOINT ident(N). { build_savepoint(p, AST_SAVEPOINT, N); }
statement ::= RELEASE SAVEPOINT ident(N). { build_savepoint(p, AST_RELEASE_SAVEPOINT, N); }
savepoint_opt ::= .
savepoint_opt ::= SAVEPOINT.
chain_opt(A) ::= . { A = AST_UNSET; }
chain_opt(A) ::= AND CHAIN. { A = AST_YES; }
chain_opt(A) ::= AND NO CHAIN. { A = AST_NO; }
release_opt(A) ::= . { A = AST_UNSET; }
release_opt(A) ::= RELEASE. { A = AST_YES; }
release_opt(A) ::= NO RELEASE. { A = AST_NO; }

statement ::= XA xa(X). { build_statement(p, AST_XA, X); }
%type xa {struct ast_xa *}
xa(A) ::= xa_start xid(X) xa_join(J). { A = build_xa(X, AST_XA_START); A->is_join = J == 1; A->is_resume = J == 2; }
xa(A) ::= END xid(X). { A = build_xa(X, AST_XA_END); }
xa(A) ::= END xid(X) SUSPEND. { A = build_xa(X, AST_XA_END); A->is_suspend = true; }
xa(A) ::= END xid(X) SUSPEND FOR MIGRATE. { A = build_xa(X, AST_XA_END); A->is_suspend = A->for_migrate = true; }
xa(A) ::= PREPARE xid(X). { A = build_xa(X, AST_XA_PREPARE); }
xa(A) ::= COMMIT xid(X). { A = build_xa(X, AST_XA_COMMIT); }
xa(A) ::= COMMIT xid(X) ONE PHASE. { A = build_xa(X, AST_XA_COMMIT); A->one_phase = true; }
xa(A) ::= ROLLBACK xid(X). { A = build_xa(X, AST_XA_ROLLBACK); }
xa(A) ::= RECOVER. { A = build_xa(build_new(p, struct ast_xa), AST_XA_RECOVER); }
xa(A) ::= RECOVER CONVERT XID. { A = build_xa(build_new(p, struct ast_xa), AST_XA_RECOVER); A->convert_xid = true; }
xa_start ::= START.
xa_start ::= BEGIN.
xa_join(A) ::= . { A = 0; }
xa_join(A) ::= JOIN. { A = 1; }
xa_join(A) ::= RESUME. { A = 2; }
%type xid {struct ast_xa *}
xid(A) ::= any_text(G). { A = build_xid(p, G, SLICE_EMPTY, 1); }
xid(A) ::= any_text(G) COMMA any_text(B). { A = build_xid(p, G, B, 1); }
xid(A) ::= any_text(G) COMMA any_text(B) COMMA number(N). { A = build_xid(p, G, B, N); }

statement ::= PREPARE ident(N) FROM text(T). { build_prepare(p, AST_PREPARE, N)->text = T; }
statement ::= PREPARE ident(N) FROM AT_NAME(V). {
    struct ast_prepare *prepare = build_prepare(p, AST_PREPARE, N);
    prepare->from_variable = true;
    prepare->text = build_at_name(p, &V); }
statement ::= EXECUTE ident(N). { build_prepare(p, AST_EXECUTE, N); }
statement ::= EXECUTE ident(N) USING at_names(V). { build_prepare(p, AST_EXECUTE, N)->variables = *V; }
%type at_names {struct ast_identifiers *}
at_names(A) ::= AT_NAME(T). { A = build_identifiers(p, NULL, build_at_name(p, &T)); }
at_names(A) ::= at_names(A) COMMA AT_NAME(T). { build_identifiers(p, A, build_at_name(p, &T)); }
statement ::= DEALLOCATE PREPARE ident(N). { build_prepare(p, AST_DEALLOCATE, N); }
statement ::= DROP PREPARE ident(N). { build_prepare(p, AST_DEALLOCATE, N); }
statement ::= DO select_items(E). { build_do(p, E); }
statement ::= CALL program_name(N). { build_call_statement(p, N, NULL); }
statement ::= CALL program_name(N) LP RP. { build_call_statement(p, N, NULL); }
statement ::= CALL program_name(N) LP exprs(E) RP. { build_call_statement(p, N, E); }

/* ---- HANDLER ---- */

statement ::= HANDLER table_name(N) OPEN table_alias(S). {
    struct ast_table_handler *handler = build_handler(p, AST_HANDLER_OPEN, N);
    handler->alias = build_folded(p, S); }
statement ::= HANDLER table_name(N) IDENT(C). {
    build_handler(p, AST_HANDLER_CLOSE, N);
    build_handler_word(p, &C, "CLOSE"); }
statement ::= HANDLER table_name(N) READ handler_read(R) where_opt(W) limit_opt(L). {
    build_handler_read(p, N, R, W, L); }
%type handler_read {struct ast_table_handler *}
handler_read(A) ::= handler_way(W). { A = build_handler_way(p, SLICE_EMPTY, W); }
handler_read(A) ::= ident(I) handler_way(W). { A = build_handler_way(p, I, W); }
handler_read(A) ::= ident(I) handler_compare(C) LP exprs(E) RP. {
    A = build_handler_way(p, I, AST_HANDLER_KEY);
    A->compare = (enum ast_expr_kind)C;
    A->values = *E; }
handler_way(A) ::= FIRST. { A = AST_HANDLER_FIRST; }
handler_way(A) ::= LAST. { A = AST_HANDLER_LAST; }
handler_way(A) ::= IDENT(T). { A = build_handler_step(p, &T); }
handler_compare(A) ::= EQ. { A = AST_EXPR_EQUAL; }
handler_compare(A) ::= LE. { A = AST_EXPR_LESS_EQUAL; }
handler_compare(A) ::= GE. { A = AST_EXPR_GREATER_EQUAL; }
handler_compare(A) ::= LT. { A = AST_EXPR_LESS; }
handler_compare(A) ::= GT. { A = AST_EXPR_GREATER; }
