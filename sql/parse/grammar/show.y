/* sql/parse/grammar/show.y: grammar rules for SHOW, EXPLAIN, LOCK TABLES and administration. */

/* ---- SHOW, DESCRIBE, EXPLAIN ---- */

statement ::= SHOW show(S). { build_statement(p, AST_SHOW, S); }
%type show {struct ast_show *}
%type show_flagged {struct ast_show *}
show(A) ::= DATABASES like_opt. { A = build_show(p, AST_SHOW_DATABASES); }
show(A) ::= show_flagged(A).
show(A) ::= show_flags show_flagged(S). { A = build_show_flags(p, S); }
show_flagged(A) ::= TABLES show_from like_opt. { A = build_show(p, AST_SHOW_TABLES); }
show_flagged(A) ::= COLUMNS from_word table_name(N) show_from like_opt. {
    A = build_show_table(p, AST_SHOW_COLUMNS, N); }
show_flagged(A) ::= index_word from_word table_name(N) show_from where_only. {
    A = build_show_table(p, AST_SHOW_INDEX, N); }
show_flagged(A) ::= PROCESSLIST. { A = build_show(p, AST_SHOW_PROCESSLIST); }
show_flagged(A) ::= TRIGGERS show_from like_opt. { A = build_show(p, AST_SHOW_TRIGGERS); }
show(A) ::= TABLE STATUS show_from like_opt. { A = build_show(p, AST_SHOW_TABLE_STATUS); }
show(A) ::= OPEN TABLES show_from like_opt. { A = build_show(p, AST_SHOW_OPEN_TABLES); }
show(A) ::= EVENTS show_from like_opt. { A = build_show(p, AST_SHOW_EVENTS); }
show(A) ::= STATUS like_opt. { A = build_show(p, AST_SHOW_STATUS); }
show(A) ::= VARIABLES like_opt. { A = build_show(p, AST_SHOW_VARIABLES); }
show(A) ::= scope(S) STATUS like_opt. { A = build_show(p, AST_SHOW_STATUS); A->scope = S; }
show(A) ::= scope(S) VARIABLES like_opt. { A = build_show(p, AST_SHOW_VARIABLES); A->scope = S; }
show(A) ::= WARNINGS limit_opt(L). { A = build_show_limit(p, AST_SHOW_WARNINGS, L); }
show(A) ::= ERRORS limit_opt(L). { A = build_show_limit(p, AST_SHOW_ERRORS, L); }
show(A) ::= IDENT(T) LP STAR RP WARNINGS. { A = build_show_count(p, &T, AST_SHOW_COUNT_WARNINGS); }
show(A) ::= IDENT(T) LP STAR RP ERRORS. { A = build_show_count(p, &T, AST_SHOW_COUNT_ERRORS); }
show(A) ::= ENGINES. { A = build_show(p, AST_SHOW_ENGINES); }
show(A) ::= STORAGE ENGINES. { A = build_show(p, AST_SHOW_ENGINES); }
show(A) ::= ENGINE engine_name(N) engine_what(W). { A = build_show(p, AST_SHOW_ENGINE); A->word = N; A->channel = W; }
show(A) ::= COLLATION like_opt. { A = build_show(p, AST_SHOW_COLLATION); }
show(A) ::= charset_word like_opt. { A = build_show(p, AST_SHOW_CHARSET); }
show(A) ::= GRANTS. { A = build_show(p, AST_SHOW_GRANTS); }
show(A) ::= GRANTS FOR account(U) grants_using(R). {
    A = build_show_account(p, AST_SHOW_GRANTS, U);
    if (R != NULL) A->roles = *R; }
show(A) ::= PRIVILEGES. { A = build_show(p, AST_SHOW_PRIVILEGES); }
show(A) ::= PLUGINS. { A = build_show(p, AST_SHOW_PLUGINS); }
show(A) ::= CREATE TABLE table_name(N). { A = build_show_table(p, AST_SHOW_CREATE_TABLE, N); }
show(A) ::= CREATE VIEW table_name(N). { A = build_show_table(p, AST_SHOW_CREATE_VIEW, N); }
show(A) ::= CREATE DATABASE if_not_exists(I) IDENT(N). {
    A = build_show_table(p, AST_SHOW_CREATE_DATABASE, build_name(p, NULL, &N));
    A->if_not_exists = I; }
show(A) ::= CREATE PROCEDURE program_name(N). { A = build_show_table(p, AST_SHOW_CREATE_PROCEDURE, N); }
show(A) ::= CREATE FUNCTION program_name(N). { A = build_show_table(p, AST_SHOW_CREATE_FUNCTION, N); }
show(A) ::= CREATE TRIGGER program_name(N). { A = build_show_table(p, AST_SHOW_CREATE_TRIGGER, N); }
show(A) ::= CREATE EVENT program_name(N). { A = build_show_table(p, AST_SHOW_CREATE_EVENT, N); }
show(A) ::= CREATE USER account(U). { A = build_show_account(p, AST_SHOW_CREATE_USER, U); }
show(A) ::= BINARY LOGS. { A = build_show(p, AST_SHOW_BINARY_LOGS); }
show(A) ::= BINARY LOG STATUS. { A = build_show(p, AST_SHOW_BINARY_LOG_STATUS); }
show(A) ::= BINLOG EVENTS log_name(N) log_position(X) limit_opt(L). {
    A = build_show_limit(p, AST_SHOW_BINLOG_EVENTS, L);
    A->word = N;
    A->number = X; }
show(A) ::= RELAYLOG EVENTS log_name(N) log_position(X) limit_opt(L) channel_opt(C). {
    A = build_show_limit(p, AST_SHOW_RELAYLOG_EVENTS, L);
    A->word = N;
    A->number = X;
    A->channel = C; }
show(A) ::= REPLICAS. { A = build_show(p, AST_SHOW_REPLICAS); }
/* MySQL 8.4 removed this spelling, but pt-online-schema-change before 3.7 fails without it. */
show(A) ::= SLAVE HOSTS. { A = build_show(p, AST_SHOW_REPLICAS); }
show(A) ::= REPLICA STATUS channel_opt(C). { A = build_show(p, AST_SHOW_REPLICA_STATUS); A->channel = C; }
/* This one is removed too, but Debian 12's mysqld_exporter knows no other. */
show(A) ::= SLAVE STATUS channel_opt(C). {
    A = build_show(p, AST_SHOW_REPLICA_STATUS);
    A->channel = C;
    A->has_old_names = true; }
show(A) ::= PROCEDURE STATUS like_opt. { A = build_show(p, AST_SHOW_PROCEDURE_STATUS); }
show(A) ::= FUNCTION STATUS like_opt. { A = build_show(p, AST_SHOW_FUNCTION_STATUS); }
show(A) ::= PROCEDURE CODE program_name(N). { A = build_show_table(p, AST_SHOW_PROCEDURE_CODE, N); }
show(A) ::= FUNCTION CODE program_name(N). { A = build_show_table(p, AST_SHOW_FUNCTION_CODE, N); }
show(A) ::= PROFILES. { A = build_show(p, AST_SHOW_PROFILES); }
show(A) ::= PROFILE profile_types profile_query(Q) limit_opt(L). {
    A = build_show_limit(p, AST_SHOW_PROFILE, L);
    A->number = Q; }
show(A) ::= PARSE_TREE explainable. { A = build_show_tree(p); }

show_flags ::= FULL. { p->show_full = true; }
show_flags ::= EXTENDED.
show_flags ::= EXTENDED FULL. { p->show_full = true; }
from_word ::= FROM.
from_word ::= IN.
show_from ::= .
show_from ::= from_word database_name(N). { p->show_schema = N; }
like_opt ::= .
like_opt ::= LIKE text(T). { p->show_has_like = true; p->show_like = T; }
like_opt ::= WHERE expr(E). { p->show_where = E; }
where_only ::= .
where_only ::= WHERE expr(E). { p->show_where = E; }
index_word ::= INDEX.
index_word ::= INDEXES.
index_word ::= KEYS_WORD.
%type engine_name {struct slice}
engine_name(A) ::= ident_or_text(A).
engine_name(A) ::= ALL. { A = SLICE_LITERAL("ALL"); }
%type engine_what {struct slice}
engine_what(A) ::= STATUS. { A = SLICE_LITERAL("STATUS"); }
engine_what(A) ::= MUTEX. { A = SLICE_LITERAL("MUTEX"); }
engine_what(A) ::= LOGS. { A = SLICE_LITERAL("LOGS"); }
%type grants_using {struct ast_accounts *}
grants_using(A) ::= . { A = NULL; }
grants_using(A) ::= USING accounts(R). { A = R; }
%type log_name {struct slice}
log_name(A) ::= . { A = SLICE_EMPTY; }
log_name(A) ::= IN text(T). { A = T; }
%type log_position {uint64_t}
log_position(A) ::= . { A = 0; }
log_position(A) ::= FROM number(N). { A = N; }
%type channel_opt {struct slice}
channel_opt(A) ::= . { A = SLICE_EMPTY; }
channel_opt(A) ::= FOR CHANNEL ident_or_text(N). { A = N; }
profile_types ::= .
profile_types ::= profile_type_list.
profile_type_list ::= profile_type.
profile_type_list ::= profile_type_list COMMA profile_type.
profile_type ::= IDENT.
profile_type ::= IDENT IDENT.
profile_type ::= ALL.
%type profile_query {uint64_t}
profile_query(A) ::= . { A = 0; }
profile_query(A) ::= FOR QUERY number(N). { A = N; }

explain_word ::= EXPLAIN.
explain_word ::= DESC.
statement ::= explain_word table_name(N). { build_describe(p, N, NULL); }
statement ::= explain_word table_name(N) ident_or_text(C). { build_describe(p, N, &C); }
statement ::= explain_word explain_options explainable. { build_explain(p, 0); }
statement ::= explain_word explain_options FOR DATABASE database_name(N) explainable. {
    p->explain.schema = N;
    build_explain(p, 0); }
statement ::= explain_word explain_options FOR CONNECTION number(N). { build_explain(p, N); }
explain_options ::= explain_into.
explain_options ::= explain_format explain_into.
explain_options ::= ANALYZE. { p->explain.is_analyze = true; }
explain_options ::= ANALYZE explain_format explain_into. { p->explain.is_analyze = true; }
explain_format ::= FORMAT_EQ EQ ident_or_text(N). { p->explain.format_name = N; }
explain_into ::= .
explain_into ::= INTO AT_NAME(T). { p->explain.into = build_at_name(p, &T); }
explainable ::= query_statement(Q). { p->explained = build_inner(p, AST_SELECT, Q); }
explainable ::= insert(S). { p->explained = build_inner(p, S->is_replace ? AST_REPLACE : AST_INSERT, S); }
explainable ::= update(S). { p->explained = build_inner(p, AST_UPDATE, S); }
explainable ::= delete(S). { p->explained = build_inner(p, AST_DELETE, S); }

/* ---- Administration ---- */

statement ::= KILL expr(E). { build_kill(p, 0, E); }
statement ::= KILL CONNECTION expr(E). { build_kill(p, 0, E); }
statement ::= KILL QUERY expr(E). { build_kill(p, 1, E); }

statement ::= FLUSH binlog_opt(B) flush_items(F). { F->no_write_to_binlog = B; build_statement(p, AST_FLUSH, F); }
statement ::= FLUSH binlog_opt(B) table_word flush_tables(F). {
    F->no_write_to_binlog = B;
    build_statement(p, AST_FLUSH, F); }
%type flush_tables {struct ast_flush *}
flush_tables(A) ::= . { A = build_flush_tables(p, NULL); }
flush_tables(A) ::= WITH READ LOCK. { A = build_flush_tables(p, NULL); A->with_read_lock = true; }
flush_tables(A) ::= table_names(N). { A = build_flush_tables(p, N); }
flush_tables(A) ::= table_names(N) WITH READ LOCK. { A = build_flush_tables(p, N); A->with_read_lock = true; }
flush_tables(A) ::= table_names(N) FOR EXPORT. { A = build_flush_tables(p, N); A->for_export = true; }
%type flush_items {struct ast_flush *}
flush_items(A) ::= flush_item(W). { A = build_flush(p, NULL, W); }
flush_items(A) ::= flush_items(A) COMMA flush_item(W). { build_flush(p, A, W); }
%type flush_item {struct ast_identifiers *}
flush_item(A) ::= IDENT(T). { A = build_words(p, NULL, &T); }
flush_item(A) ::= RESERVED(T). { A = build_words(p, NULL, &T); } /* For FLUSH OPTIMIZER_COSTS. */
flush_item(A) ::= BINARY(T) LOGS(L). { A = build_words(p, build_words(p, NULL, &T), &L); }
flush_item(A) ::= IDENT(T) LOGS(L) channel_opt(C). {
    A = build_words(p, build_words(p, NULL, &T), &L);
    p->channel = C; }
statement ::= ALTER INSTANCE instance_action(W). { build_statement(p, AST_ALTER_INSTANCE, build_flush(p, NULL, W)); }
statement ::= ALTER INSTANCE instance_action(W) NO(T) ROLLBACK(R) ON ERROR. {
    build_words(p, build_words(p, W, &T), &R);
    build_statement(p, AST_ALTER_INSTANCE, build_flush(p, NULL, W)); }
statement ::= ALTER INSTANCE ENABLE|DISABLE(T) IDENT(E) IDENT(O). {
    struct ast_identifiers *words = build_words(p, build_words(p, build_words(p, NULL, &T), &E), &O);
    build_statement(p, AST_ALTER_INSTANCE, build_flush(p, NULL, words)); }
%type instance_action {struct ast_identifiers *}
instance_action(A) ::= IDENT(T) IDENT(O) channel_opt(C). {
    A = build_words(p, build_words(p, NULL, &T), &O);
    p->channel = C; }
statement ::= RESET reset_items(F). { build_statement(p, AST_RESET, F); }
statement ::= RESET PERSIST. { build_reset_persist(p, 0, SLICE_EMPTY); }
statement ::= RESET PERSIST if_exists(I) ident(N). { build_reset_persist(p, I, N); }
%type reset_items {struct ast_flush *}
reset_items(A) ::= reset_item(W). { A = build_flush(p, NULL, W); }
reset_items(A) ::= reset_items(A) COMMA reset_item(W). { build_flush(p, A, W); }
%type reset_item {struct ast_identifiers *}
reset_item(A) ::= REPLICA(T) channel_opt. { A = build_words(p, NULL, &T); }
reset_item(A) ::= REPLICA(T) ALL(L) channel_opt. { A = build_words(p, build_words(p, NULL, &T), &L); }
reset_item(A) ::= BINARY(T) LOGS AND IDENT. { A = build_words(p, NULL, &T); }

statement ::= PURGE BINARY LOGS TO text(T). { build_purge(p, T, NULL); }
statement ::= PURGE BINARY LOGS BEFORE expr(E). { build_purge(p, SLICE_EMPTY, E); }
statement ::= PURGE HISTORY. { build_purge_history(p, NULL); }
statement ::= PURGE HISTORY BEFORE expr(E). { build_purge_history(p, E); }

statement ::= ANALYZE binlog_opt(B) table_word table_names(N). { build_maintain(p, AST_ANALYZE_TABLE, N, B); }
statement ::= update_histogram histogram_renewal.
statement ::= update_histogram(M) WITH INTEGER_NUMBER(T) BUCKETS histogram_renewal. {
    M->has_buckets = true;
    M->buckets = build_number(p, &T); }
statement ::= update_histogram(M) USING DATA text(T). { M->has_data = true; M->data = T; }
%type update_histogram {struct ast_maintain *}
update_histogram(A) ::= ANALYZE binlog_opt(B) table_word table_names(N) UPDATE HISTOGRAM ON idents(C). {
    A = build_maintain(p, AST_ANALYZE_TABLE, N, B);
    A->update_histogram = true;
    A->columns = *C; }
histogram_renewal ::= .
histogram_renewal ::= AUTO|MANUAL UPDATE.
statement ::= ANALYZE binlog_opt(B) table_word table_names(N) DROP HISTOGRAM ON idents(C). {
    struct ast_maintain *maintain = build_maintain(p, AST_ANALYZE_TABLE, N, B);
    maintain->drop_histogram = true;
    maintain->columns = *C; }
statement ::= OPTIMIZE binlog_opt(B) table_word table_names(N). { build_maintain(p, AST_OPTIMIZE_TABLE, N, B); }
statement ::= CHECK table_word table_names(N) maintain_options. { build_maintain(p, AST_CHECK_TABLE, N, 0); }
statement ::= CHECKSUM table_word table_names(N) maintain_options. { build_maintain(p, AST_CHECKSUM_TABLE, N, 0); }
statement ::= REPAIR binlog_opt(B) table_word table_names(N) maintain_options. {
    build_maintain(p, AST_REPAIR_TABLE, N, B); }
maintain_options ::= .
maintain_options ::= maintain_options maintain_option(T). { build_words(p, &p->options, &T); }
%type maintain_option {struct token}
maintain_option(A) ::= QUICK|FAST|MEDIUM|EXTENDED|CHANGED|USE_FRM(T). { A = T; }
maintain_option(A) ::= FOR UPGRADE(T). { A = T; }

statement ::= CACHE INDEX cached_tables(M) IN key_cache(C). { M->key_cache = C; build_statement(p, AST_CACHE_INDEX, M); }
statement ::= CACHE INDEX cached_partitions(M) IN key_cache(C). { M->key_cache = C; build_statement(p, AST_CACHE_INDEX, M); }
statement ::= LOAD INDEX INTO CACHE preloaded_tables(M). { build_statement(p, AST_LOAD_INDEX, M); }
statement ::= LOAD INDEX INTO CACHE cached_partitions(M) leaves_opt. { build_statement(p, AST_LOAD_INDEX, M); }
%type cached_tables {struct ast_maintain *}
cached_tables(A) ::= table_name(N) cached_indexes(I). { A = build_cached_table(p, NULL, N, I); }
cached_tables(A) ::= cached_tables(A) COMMA table_name(N) cached_indexes(I). { build_cached_table(p, A, N, I); }
%type preloaded_tables {struct ast_maintain *}
preloaded_tables(A) ::= table_name(N) cached_indexes(I) leaves_opt. { A = build_cached_table(p, NULL, N, I); }
preloaded_tables(A) ::= preloaded_tables(A) COMMA table_name(N) cached_indexes(I) leaves_opt. {
    build_cached_table(p, A, N, I); }
%type cached_partitions {struct ast_maintain *}
cached_partitions(A) ::= table_name(N) PARTITION LP partition_names(P) RP cached_indexes(I). {
    A = build_cached_table(p, NULL, N, I);
    A->partitions = P; }
%type cached_indexes {struct ast_identifiers *}
cached_indexes(A) ::= . { A = build_identifiers_empty(p); }
cached_indexes(A) ::= key_word LP hint_names(N) RP. { A = N; }
%type key_cache {struct slice}
key_cache(A) ::= ident(A).
key_cache(A) ::= DEFAULT. { A = SLICE_LITERAL("default"); }
leaves_opt ::= .
leaves_opt ::= IGNORE LEAVES.

statement ::= LOCK table_word table_locks(L). { build_statement(p, AST_LOCK_TABLES, L); }
statement ::= UNLOCK table_word. { build_statement(p, AST_UNLOCK_TABLES, NULL); }
statement ::= LOCK INSTANCE FOR BACKUP. { build_statement(p, AST_LOCK_INSTANCE, NULL); }
statement ::= UNLOCK INSTANCE. { build_statement(p, AST_UNLOCK_INSTANCE, NULL); }
%type table_locks {struct ast_lock_tables *}
table_locks(A) ::= table_lock(L). { A = build_table_locks(p, NULL, L); }
table_locks(A) ::= table_locks(A) COMMA table_lock(L). { build_table_locks(p, A, L); }
%type table_lock {struct ast_table_lock *}
table_lock(A) ::= table_name(N) table_alias(S) READ. { A = build_table_lock(p, N, S); }
table_lock(A) ::= table_name(N) table_alias(S) READ LOCAL. { A = build_table_lock(p, N, S); A->is_local = true; }
table_lock(A) ::= table_name(N) table_alias(S) WRITE. { A = build_table_lock(p, N, S); A->is_write = true; }
table_lock(A) ::= table_name(N) table_alias(S) LOW_PRIORITY WRITE. {
    A = build_table_lock(p, N, S);
    A->is_write = A->is_low_priority = true; }
statement ::= HELP ident_or_text(T). { build_help(p, T); }
statement ::= SHUTDOWN. { build_statement(p, AST_SHUTDOWN, NULL); }
statement ::= RESTART. { build_statement(p, AST_RESTART, NULL); }
