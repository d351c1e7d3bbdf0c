/* sql/parse/grammar/table.y: grammar rules for DDL on tables, indexes, views and databases. */

/* ---- Tables ---- */

statement ::= CREATE temporary(T) TABLE if_not_exists(I) table_name(N) create_body(C). {
    C->is_temporary = T;
    C->if_not_exists = I;
    C->table = *N;
    build_statement(p, AST_CREATE_TABLE, C); }
statement ::= CREATE temporary(T) TABLE if_not_exists(I) table_name(N) CLONE table_name(S) as_of_opt(E). {
    if (T) build_mysql_error(p, ER_NOT_SUPPORTED_YET, "CREATE TEMPORARY TABLE .. CLONE");
    build_statement(p, AST_CLONE, build_clone(p, N, S, I, E)); }
temporary(A) ::= . { A = 0; }
temporary(A) ::= TEMPORARY. { A = 1; }

%type create_body {struct ast_create_table *}
create_body(A) ::= LIKE table_name(N). { A = build_create_like(p, N); }
create_body(A) ::= LP LIKE table_name(N) RP. { A = build_create_like(p, N); }
create_body(A) ::= LP table_elements(E) RP create_tail(T). { A = T; A->elements = *E; }
create_body(A) ::= create_set_left(B) order_opt(O) limit_opt(L) locks_opt(K). {
    A = build_create_select(p, build_query(p, B, O, L, K)); }
create_body(A) ::= create_tail(A).
/* CREATE TABLE t (query) UNION ... needs these separate rules, because the '(' after the table name
 * could also open the column list. */
%type create_set {struct ast_body *}
create_set(A) ::= create_set_left(L) UNION set_all(M) body(R). { A = build_body_set(p, L, AST_SET_UNION, M, R); }
create_set(A) ::= create_set_left(L) EXCEPT set_all(M) body(R). { A = build_body_set(p, L, AST_SET_EXCEPT, M, R); }
create_set(A) ::= create_set_left(L) INTERSECT set_all(M) body(R). { A = build_body_set(p, L, AST_SET_INTERSECT, M, R); }
%type create_set_left {struct ast_body *}
create_set_left(A) ::= query_parens(Q). { A = build_body_query(p, Q); }
create_set_left(A) ::= create_set(A).
%type create_tail {struct ast_create_table *}
create_tail(A) ::= table_options_opt(O) partitioning_opt(P) create_query(Q). {
    A = Q;
    A->options = *O;
    A->partitioning = P; }
%type create_query {struct ast_create_table *}
create_query(A) ::= . { A = build_new(p, struct ast_create_table); }
create_query(A) ::= create_duplicate(D) as_opt query(Q). {
    A = build_new(p, struct ast_create_table);
    A->duplicate = D;
    A->query = build_query_nested(p, Q); }
create_duplicate(A) ::= . { A = AST_DUPLICATE_UNSET; }
create_duplicate(A) ::= IGNORE. { A = AST_DUPLICATE_IGNORE; }
create_duplicate(A) ::= REPLACE. { A = AST_DUPLICATE_REPLACE; }

%type table_elements {struct ast_table_elements *}
table_elements(A) ::= table_element(A).
table_elements(A) ::= table_elements(A) COMMA table_element(E). { build_elements_merge(p, A, E); }
%type table_element {struct ast_table_elements *}
table_element(A) ::= column_definition(C). { A = build_element(p, C, NULL, NULL); }
table_element(A) ::= key_definition(K). { A = build_element(p, NULL, K, NULL); }
table_element(A) ::= check_definition(C). { A = build_element(p, NULL, NULL, C); }

%type constraint_name {struct slice}
constraint_name(A) ::= CONSTRAINT. { A = SLICE_EMPTY; }
constraint_name(A) ::= CONSTRAINT ident(N). { A = N; }
%type check_definition {struct ast_check *}
check_definition(A) ::= check_bare(A).
check_definition(A) ::= constraint_name(N) check_bare(C). { A = C; A->name = N; }
check_definition(A) ::= check_definition(A) ENFORCED. { A->enforced = AST_YES; }
check_definition(A) ::= check_definition(A) not ENFORCED. { A->enforced = AST_NO; }
%type check_bare {struct ast_check *}
check_bare(A) ::= CHECK LP expr(E) RP. { A = build_check(p, E); }

%type column_definition {struct ast_column *}
column_definition(A) ::= ident(N) column_body(B). { A = B; A->name = N; }
column_definition(A) ::= EMPTY_NAME column_body(B). { A = B; build_mysql_error(p, ER_WRONG_COLUMN_NAME, ""); }
%type column_body {struct ast_column *}
column_body(A) ::= type(T). { A = build_column_definition(p, T); }
column_body(A) ::= column_body(A) column_attribute.
%type collate_clause {struct slice}
collate_clause(A) ::= COLLATE collation_name(N). { A = N; }
column_attribute ::= NULL. { p->column->null = AST_NULL_ALLOWED; }
column_attribute ::= not NULL. { p->column->null = AST_NULL_REFUSED; }
column_attribute ::= DEFAULT column_default(E). { p->column->default_value = E; }
column_attribute ::= ON UPDATE now_call(E). { p->column->on_update = E; }
column_attribute ::= AUTO_INCREMENT. { p->column->is_auto_increment = true; }
column_attribute ::= SERIAL DEFAULT VALUE. {
    p->column->is_auto_increment = true;
    p->column->is_unique = true;
    p->column->null = AST_NULL_REFUSED; }
column_attribute ::= PRIMARY KEY. { p->column->is_primary = true; }
column_attribute ::= KEY. { p->column->is_primary = true; }
column_attribute ::= UNIQUE. [LOWEST] { p->column->is_unique = true; }
column_attribute ::= UNIQUE KEY. { p->column->is_unique = true; }
column_attribute ::= UNIQUE GLOBAL|LOCAL(T). { p->column->is_unique = true; build_local_clause(p, &T); }
column_attribute ::= UNIQUE KEY GLOBAL|LOCAL(T). { p->column->is_unique = true; build_local_clause(p, &T); }
column_attribute ::= COMMENT text(T). { p->column->has_comment = true; p->column->comment = T; }
column_attribute ::= collate_clause(C). { p->column->type->collation = p->column->collation = C; }
column_attribute ::= COLUMN_FORMAT column_format(W). { p->column->format = W; }
column_attribute ::= STORAGE column_format(W). { p->column->storage = W; }
column_attribute ::= VISIBLE. { p->column->visible = AST_YES; }
column_attribute ::= INVISIBLE. { p->column->visible = AST_NO; }
column_attribute ::= SRID number(N). { p->column->has_srid = true; p->column->srid = N; }
column_attribute ::= ENGINE_ATTRIBUTE equal_opt text.
column_attribute ::= SECONDARY_ENGINE_ATTRIBUTE equal_opt text.
column_attribute ::= not SECONDARY.
column_attribute ::= foreign_key(R). [LOWEST] { p->column->foreign_key = R; }
column_attribute ::= check_bare(C). { build_checks(p, &p->column->checks, C); }
column_attribute ::= constraint_name(N) check_bare(C). { C->name = N; build_checks(p, &p->column->checks, C); }
column_attribute ::= ENFORCED. { build_check_enforced(p, AST_YES); }
column_attribute ::= not ENFORCED. { build_check_enforced(p, AST_NO); }
column_attribute ::= generated_opt AS LP expr(E) RP. {
    p->column->generated = AST_GENERATED_VIRTUAL;
    p->column->generated_expr = E; }
column_attribute ::= VIRTUAL. { build_generated_kind(p, AST_GENERATED_VIRTUAL); }
column_attribute ::= STORED. { build_generated_kind(p, AST_GENERATED_STORED); }
generated_opt ::= .
generated_opt ::= GENERATED ALWAYS.
%type column_format {struct slice}
column_format(A) ::= ident(A).
column_format(A) ::= DEFAULT. { A = SLICE_LITERAL("DEFAULT"); }
%type column_default {struct ast_expr *}
column_default(A) ::= signed_literal(A).
column_default(A) ::= now_call(A).
column_default(A) ::= LP(T) expr(E) RP. { A = build_parens(p, &T, E); }
%type now_call {struct ast_expr *}
now_call(A) ::= NOW_WORD(F). { A = build_call(p, NULL, &F, NULL); }
now_call(A) ::= NOW_WORD(F) LP RP. { A = build_call(p, NULL, &F, NULL); }
now_call(A) ::= NOW_WORD(F) LP limit_value(E) RP. { A = build_call(p, NULL, &F, build_exprs(p, NULL, E)); }
now_call(A) ::= IDENT(F) LP RP. { A = build_now(p, &F, NULL); }
now_call(A) ::= IDENT(F) LP limit_value(E) RP. { A = build_now(p, &F, E); }

%type key_definition {struct ast_key *}
key_definition(A) ::= key_base(A).
key_definition(A) ::= constraint_name(N) constraint_key(K). { A = K; A->constraint = N; }
key_definition(A) ::= constraint_key(A).
key_definition(A) ::= key_definition(A) key_option.
%type key_base {struct ast_key *}
key_base(A) ::= key_kind(K) key_name(N) LP key_parts(P) RP. { A = build_key(p, K, N, P); }
key_kind(A) ::= key_word. { A = AST_KEY_INDEX; }
key_kind(A) ::= FULLTEXT key_word_opt. { A = AST_KEY_FULLTEXT; }
key_kind(A) ::= SPATIAL key_word_opt. { A = AST_KEY_SPATIAL; }
key_word_opt ::= .
key_word_opt ::= key_word.
%type constraint_key {struct ast_key *}
constraint_key(A) ::= PRIMARY KEY key_name(N) LP key_parts(P) RP. { A = build_key(p, AST_KEY_PRIMARY, N, P); }
constraint_key(A) ::= UNIQUE key_word_opt key_name(N) LP key_parts(P) RP. { A = build_key(p, AST_KEY_UNIQUE, N, P); }
constraint_key(A) ::= FOREIGN KEY key_name(N) LP key_parts(P) RP foreign_key(R). {
    A = build_key(p, AST_KEY_FOREIGN, N, P);
    A->foreign_key = R; }
%type key_name {struct key_name *}
key_name(A) ::= . { A = build_key_name(p, SLICE_EMPTY, AST_KEY_METHOD_UNSET); }
key_name(A) ::= USING key_method_word(M). { A = build_key_name(p, SLICE_EMPTY, M); }
key_name(A) ::= ident(N). { A = build_key_name(p, N, AST_KEY_METHOD_UNSET); }
key_name(A) ::= EMPTY_NAME. {
    A = build_key_name(p, SLICE_EMPTY, AST_KEY_METHOD_UNSET);
    build_mysql_error(p, ER_WRONG_NAME_FOR_INDEX, ""); }
key_name(A) ::= ident(N) key_method(M). { A = build_key_name(p, N, M); }
key_method(A) ::= USING key_method_word(M). { A = M; }
key_method(A) ::= TYPE key_method_word(M). { A = M; }
key_method_word(A) ::= BTREE. { A = AST_KEY_BTREE; }
key_method_word(A) ::= HASH. { A = AST_KEY_HASH; }
key_method_word(A) ::= RTREE. { A = AST_KEY_RTREE; }
key_option ::= key_method(M). { p->key->method = M; }
key_option ::= KEY_BLOCK_SIZE equal_opt number(N). { p->key->block_size = N; }
key_option ::= COMMENT text(T). { p->key->comment = T; }
key_option ::= WITH PARSER ident(N). { p->key->parser = N; }
key_option ::= WORD_RULES(T) equal_opt text(R). { p->key->word_rules = R; build_local_clause(p, &T); }
key_option ::= VISIBLE. { p->key->visible = AST_YES; }
key_option ::= INVISIBLE. { p->key->visible = AST_NO; }
key_option ::= GLOBAL(T). { p->key->is_global = true; build_local_clause(p, &T); }
key_option ::= LOCAL(T). { p->key->is_global = false; build_local_clause(p, &T); }
key_option ::= ENGINE_ATTRIBUTE equal_opt text.
key_option ::= SECONDARY_ENGINE_ATTRIBUTE equal_opt text.
%type key_parts {struct ast_key_parts *}
key_parts(A) ::= ordered_part(K). { A = build_key_parts(p, NULL, K); }
key_parts(A) ::= key_parts(A) COMMA ordered_part(K). { build_key_parts(p, A, K); }
%type ordered_part {struct ast_key_part *}
ordered_part(A) ::= key_part(A).
ordered_part(A) ::= key_part(A) ASC. { A->has_order = true; }
ordered_part(A) ::= key_part(A) DESC. { A->has_order = A->descending = true; }
%type key_part {struct ast_key_part *}
key_part(A) ::= ident(N). { A = build_key_part(p, N, 0); }
key_part(A) ::= ident(N) LP number(L) RP. { A = build_key_part(p, N, L); A->has_length = true; }
key_part(A) ::= LP expr(E) RP. { A = build_key_part(p, SLICE_EMPTY, 0); A->expr = E; }

%type foreign_key {struct ast_foreign_key *}
foreign_key(A) ::= REFERENCES table_name(N) ident_list_opt(C). [LOWEST] { A = build_foreign_key(p, N, C); }
foreign_key(A) ::= foreign_key(A) MATCH match_word(M). { A->match = M; }
foreign_key(A) ::= foreign_key(A) ON DELETE foreign_key_action(R). { A->on_delete = R; }
foreign_key(A) ::= foreign_key(A) ON UPDATE foreign_key_action(R). { A->on_update = R; }
match_word(A) ::= FULL. { A = AST_FOREIGN_KEY_MATCH_FULL; }
match_word(A) ::= PARTIAL. { A = AST_FOREIGN_KEY_MATCH_PARTIAL; }
match_word(A) ::= SIMPLE. { A = AST_FOREIGN_KEY_MATCH_SIMPLE; }
foreign_key_action(A) ::= RESTRICT. { A = AST_ACTION_RESTRICT; }
foreign_key_action(A) ::= CASCADE. { A = AST_ACTION_CASCADE; }
foreign_key_action(A) ::= SET NULL. { A = AST_ACTION_SET_NULL; }
foreign_key_action(A) ::= SET DEFAULT. { A = AST_ACTION_SET_DEFAULT; }
foreign_key_action(A) ::= NO ACTION. { A = AST_ACTION_NO_ACTION; }

%type table_options_opt {struct ast_options *}
table_options_opt(A) ::= . [LOWEST] { A = build_new(p, struct ast_options); }
table_options_opt(A) ::= table_options(A).
%type table_options {struct ast_options *}
table_options(A) ::= table_option(O). { A = build_options(p, NULL, O); }
table_options(A) ::= table_options(A) table_option(O). { build_options(p, A, O); }
table_options(A) ::= table_options(A) COMMA table_option(O). { build_options(p, A, O); }

%type table_option {struct ast_option *}
table_option(A) ::= text_option(K) equal_opt text(T). { A = build_option(p, K, T); }
table_option(A) ::= number_option(K) equal_opt option_number(N). { A = build_option_number(p, K, N); }
table_option(A) ::= word_option(K) equal_opt option_word(W). { A = build_option(p, K, W); }
table_option(A) ::= charset_option(A).
table_option(A) ::= UNION equal_opt LP RP. { A = build_option(p, AST_OPTION_UNION, SLICE_EMPTY); }
table_option(A) ::= UNION equal_opt LP table_names(N) RP. {
    A = build_option(p, AST_OPTION_UNION, SLICE_EMPTY);
    A->tables = *N; }
table_option(A) ::= SHARD_KEY(T) equal_opt shard_key_columns(C). {
    A = build_option(p, build_option_word(p, &T), SLICE_EMPTY);
    A->columns = *C; }
table_option(A) ::= START TRANSACTION. { A = build_option(p, AST_OPTION_START_TRANSACTION, SLICE_EMPTY); }
%type shard_key_columns {struct ast_identifiers *}
shard_key_columns(A) ::= DEFAULT. { A = build_new(p, struct ast_identifiers); }
shard_key_columns(A) ::= LP idents(C) RP. { A = C; }
%type charset_option {struct ast_option *}
charset_option(A) ::= charset_bare(A).
charset_option(A) ::= DEFAULT charset_bare(O). { A = O; }
%type charset_bare {struct ast_option *}
charset_bare(A) ::= charset_word equal_opt charset_name(N). { A = build_option(p, AST_OPTION_CHARSET, N); }
charset_bare(A) ::= COLLATE equal_opt collation_name(N). { A = build_option(p, AST_OPTION_COLLATE, N); }
text_option(A) ::= COMMENT|COMPRESSION|CONNECTION|ENCRYPTION|PASSWORD|ENGINE_ATTRIBUTE
        |SECONDARY_ENGINE_ATTRIBUTE(T). { A = build_option_word(p, &T); }
text_option(A) ::= DATA DIRECTORY. { A = AST_OPTION_DATA_DIRECTORY; }
text_option(A) ::= INDEX DIRECTORY. { A = AST_OPTION_INDEX_DIRECTORY; }
number_option(A) ::= AUTO_INCREMENT|MAX_ROWS|MIN_ROWS|AVG_ROW_LENGTH|CHECKSUM|TABLE_CHECKSUM|DELAY_KEY_WRITE
        |KEY_BLOCK_SIZE|PACK_KEYS|STATS_AUTO_RECALC|STATS_PERSISTENT|STATS_SAMPLE_PAGES
        |AUTO_ID_CACHE|PLAIN_COMMENT|SHARD_RUN_LENGTH(T). { A = build_option_word(p, &T); }
%type option_number {struct token}
option_number(A) ::= INTEGER_NUMBER|HEX_STRING|DEFAULT(T). { A = T; }
word_option(A) ::= ENGINE|ROW_FORMAT|TABLESPACE|STORAGE|SECONDARY_ENGINE|INSERT_METHOD
        |AUTOEXTEND_SIZE(T). { A = build_option_word(p, &T); }
%type option_word {struct slice}
option_word(A) ::= ident_or_text(A).
option_word(A) ::= INTEGER_NUMBER(T). { A = slice_of(T.data, T.size); }
option_word(A) ::= DEFAULT. { A = SLICE_LITERAL("DEFAULT"); }
option_word(A) ::= NULL. { A = SLICE_LITERAL("NULL"); }

%type partitioning_opt {struct ast_partitioning *}
partitioning_opt(A) ::= . { A = NULL; }
partitioning_opt(A) ::= partitioning(A).
%type partitioning {struct ast_partitioning *}
partitioning(A) ::= PARTITION BY partition_method(M) partition_count(C) subpartitioning(S) partition_list_opt(L). {
    M->count = C;
    A = build_new(p, struct ast_partitioning);
    *A = (struct ast_partitioning){*M, S, *L}; }
%type partition_method {struct ast_partition_method *}
partition_method(A) ::= hash_method(A).
partition_method(A) ::= RANGE LP expr(E) RP. { A = build_method(p, AST_PARTITION_RANGE, E, NULL); }
partition_method(A) ::= LIST LP expr(E) RP. { A = build_method(p, AST_PARTITION_LIST, E, NULL); }
partition_method(A) ::= RANGE COLUMNS LP idents(C) RP. { A = build_method(p, AST_PARTITION_RANGE, NULL, C); }
partition_method(A) ::= LIST COLUMNS LP idents(C) RP. { A = build_method(p, AST_PARTITION_LIST, NULL, C); }
%type hash_method {struct ast_partition_method *}
hash_method(A) ::= linear_opt(L) HASH LP expr(E) RP. {
    A = build_method(p, AST_PARTITION_HASH, E, NULL);
    A->is_linear = L; }
hash_method(A) ::= linear_opt(L) KEY partition_algorithm(G) LP hint_names(C) RP. {
    A = build_method(p, AST_PARTITION_KEY, NULL, C);
    A->is_linear = L;
    A->algorithm = G; }
linear_opt(A) ::= . { A = 0; }
linear_opt(A) ::= LINEAR. { A = 1; }
%type partition_algorithm {uint64_t}
partition_algorithm(A) ::= . { A = 0; }
partition_algorithm(A) ::= ALGORITHM EQ number(N). { A = N; }
%type partition_count {uint64_t}
partition_count(A) ::= . { A = 0; }
partition_count(A) ::= PARTITIONS number(N). { A = N == 0 ? AST_NO_PARTITIONS : N; }
%type subpartitioning {struct ast_partition_method *}
subpartitioning(A) ::= . { A = NULL; }
subpartitioning(A) ::= SUBPARTITION BY hash_method(M). { A = M; }
subpartitioning(A) ::= SUBPARTITION BY hash_method(M) SUBPARTITIONS number(N). {
    A = M;
    A->count = N == 0 ? AST_NO_PARTITIONS : N; }
%type partition_list_opt {struct ast_partitions *}
partition_list_opt(A) ::= . [LOWEST] { A = build_new(p, struct ast_partitions); }
partition_list_opt(A) ::= LP partition_list(L) RP. { A = L; }
%type partition_list {struct ast_partitions *}
partition_list(A) ::= partition(D). { A = build_partitions(p, NULL, D); }
partition_list(A) ::= partition_list(A) COMMA partition(D). { build_partitions(p, A, D); }
%type partition {struct ast_partition *}
partition(A) ::= PARTITION ident(N) partition_values(V) partition_options(O) subpartitions_opt(S). {
    A = V;
    A->name = N;
    A->options = *O;
    A->subpartitions = *S; }
%type partition_values {struct ast_partition *}
partition_values(A) ::= . { A = build_new(p, struct ast_partition); }
partition_values(A) ::= VALUES LESS THAN MAXVALUE. { A = build_partition_max(p); }
partition_values(A) ::= VALUES LESS THAN LP bounds(B) RP. {
    A = build_new(p, struct ast_partition);
    A->has_less_than = true;
    A->values = *build_rows(p, NULL, B); }
partition_values(A) ::= VALUES IN LP bounds(B) RP. { A = build_partition_in(p, B); }
%type bounds {struct ast_exprs *}
bounds(A) ::= bound(E). { A = build_exprs(p, NULL, E); }
bounds(A) ::= bounds(A) COMMA bound(E). { build_exprs(p, A, E); }
%type bound {struct ast_expr *}
bound(A) ::= term(A).
bound(A) ::= MAXVALUE. { A = NULL; }
%type partition_options {struct ast_options *}
partition_options(A) ::= . { A = build_new(p, struct ast_options); }
partition_options(A) ::= partition_options(A) partition_option(O). { build_options(p, A, O); }
%type partition_option {struct ast_option *}
partition_option(A) ::= TABLESPACE(T) equal_opt ident(W). { A = build_option(p, AST_OPTION_TABLESPACE, W); build_local_clause(p, &T); }
partition_option(A) ::= storage_opt ENGINE(T) equal_opt ident_or_text(W). {
    A = build_option(p, AST_OPTION_ENGINE, W);
    build_local_clause(p, &T); }
partition_option(A) ::= COMMENT equal_opt text(T). { A = build_option(p, AST_OPTION_COMMENT, T); }
partition_option(A) ::= DATA DIRECTORY equal_opt text(T). { A = build_option(p, AST_OPTION_DATA_DIRECTORY, T); }
partition_option(A) ::= INDEX DIRECTORY equal_opt text(T). { A = build_option(p, AST_OPTION_INDEX_DIRECTORY, T); }
partition_option(A) ::= MAX_ROWS equal_opt option_number(N). { A = build_option_number(p, AST_OPTION_MAX_ROWS, N); }
partition_option(A) ::= MIN_ROWS equal_opt option_number(N). { A = build_option_number(p, AST_OPTION_MIN_ROWS, N); }
partition_option(A) ::= NODEGROUP equal_opt option_number(N). { A = build_option_number(p, AST_OPTION_NODEGROUP, N); }
storage_opt ::= .
storage_opt ::= STORAGE(T). { build_local_clause(p, &T); }
%type subpartitions_opt {struct ast_partitions *}
subpartitions_opt(A) ::= . { A = build_new(p, struct ast_partitions); }
subpartitions_opt(A) ::= LP subpartition_list(L) RP. { A = L; }
%type subpartition_list {struct ast_partitions *}
subpartition_list(A) ::= subpartition(D). { A = build_partitions(p, NULL, D); }
subpartition_list(A) ::= subpartition_list(A) COMMA subpartition(D). { build_partitions(p, A, D); }
%type subpartition {struct ast_partition *}
subpartition(A) ::= SUBPARTITION ident_or_text(N) partition_options(O). {
    A = build_new(p, struct ast_partition);
    A->name = N;
    A->options = *O; }

/* ---- ALTER TABLE ---- */
statement ::= alter_table_head alter_list_opt partitioning_opt(P). {
    build_alter_partitioning(p, P);
    build_statement(p, AST_ALTER_TABLE, p->alter_table); }
statement ::= alter_table_head alter_list_opt REMOVE PARTITIONING. {
    build_alter(p, AST_ALTER_REMOVE_PARTITIONING);
    build_statement(p, AST_ALTER_TABLE, p->alter_table); }
alter_table_head ::= ALTER TABLE table_name(N). { build_alter_table(p, N); }
alter_list_opt ::= .
alter_list_opt ::= alter_list.
alter_list ::= alter.
alter_list ::= alter_list COMMA alter.

column_opt ::= .
column_opt ::= COLUMN.
alter ::= ADD column_opt column_definition(C) column_place. { build_alter_column(p, AST_ALTER_ADD_COLUMN, C); }
alter ::= ADD column_opt LP table_elements(E) RP. { build_alter_elements(p, E); }
alter ::= ADD key_definition(K). { build_alter(p, AST_ALTER_ADD_KEY)->key = K; }
alter ::= ADD check_definition(C). { build_alter(p, AST_ALTER_ADD_CHECK)->check = C; }
alter ::= MODIFY column_opt column_definition(C) column_place. { build_alter_column(p, AST_ALTER_MODIFY_COLUMN, C); }
alter ::= CHANGE column_opt ident(N) column_definition(C) column_place. {
    build_alter_column(p, AST_ALTER_CHANGE_COLUMN, C)->name = N; }
alter ::= DROP column_opt ident(N) drop_behaviour. { build_alter(p, AST_ALTER_DROP_COLUMN)->name = N; }
alter ::= DROP FOREIGN KEY ident(N). { build_alter(p, AST_ALTER_DROP_FOREIGN)->name = N; }
alter ::= DROP PRIMARY KEY. { build_alter(p, AST_ALTER_DROP_PRIMARY); }
alter ::= DROP key_word ident(N). { build_alter(p, AST_ALTER_DROP_KEY)->name = N; }
alter ::= DROP CHECK ident(N). { build_alter(p, AST_ALTER_DROP_CHECK)->name = N; }
alter ::= DROP CONSTRAINT ident(N). { build_alter(p, AST_ALTER_DROP_CONSTRAINT)->name = N; }
alter ::= DISABLE KEYS_WORD. { build_alter(p, AST_ALTER_DISABLE_KEYS); }
alter ::= ENABLE KEYS_WORD. { build_alter(p, AST_ALTER_ENABLE_KEYS); }
alter ::= ALTER column_opt ident(N) SET DEFAULT alter_default(E). {
    struct ast_alter *alter = build_alter(p, AST_ALTER_SET_DEFAULT);
    alter->name = N;
    alter->default_value = E; }
alter ::= ALTER column_opt ident(N) DROP DEFAULT. { build_alter(p, AST_ALTER_DROP_DEFAULT)->name = N; }
alter ::= ALTER column_opt ident(N) SET visibility(V). { build_alter_flag(p, AST_ALTER_SET_VISIBLE, N, V); }
alter ::= ALTER INDEX ident(N) visibility(V). { build_alter_flag(p, AST_ALTER_KEY_VISIBLE, N, V); }
alter ::= ALTER CHECK ident(N) enforcement(V). { build_alter_flag(p, AST_ALTER_CHECK_ENFORCED, N, V); }
alter ::= ALTER CONSTRAINT ident(N) enforcement(V). { build_alter_flag(p, AST_ALTER_CHECK_ENFORCED, N, V); }
alter ::= RENAME COLUMN ident(O) TO ident(N). { build_alter_rename(p, AST_ALTER_RENAME_COLUMN, O, N); }
alter ::= RENAME key_word ident(O) TO ident(N). { build_alter_rename(p, AST_ALTER_RENAME_KEY, O, N); }
alter ::= RENAME rename_word table_name(N). { build_alter(p, AST_ALTER_RENAME_TABLE)->table = *N; }
alter ::= CONVERT TO charset_word charset_name(C) collate_opt(L). { build_alter_convert(p, C, L); }
alter ::= CONVERT TO charset_word DEFAULT collate_opt(L). { build_alter_convert(p, SLICE_EMPTY, L); }
alter ::= alter_options.
alter ::= FORCE. { build_alter(p, AST_ALTER_FORCE); }
alter ::= order(O). { build_alter(p, AST_ALTER_ORDER_BY)->order = *O; }
alter ::= ALGORITHM(T) equal_opt option_word(W). { p->alter_table->algorithm = W; build_local_clause(p, &T); }
alter ::= LOCK(T) equal_opt option_word(W). { p->alter_table->lock = W; build_local_clause(p, &T); }
alter ::= WITH VALIDATION. { p->alter_table->validation = AST_YES; }
alter ::= WITHOUT VALIDATION. { p->alter_table->validation = AST_NO; }
alter ::= DISCARD TABLESPACE. { build_alter(p, AST_ALTER_DISCARD_TABLESPACE); }
alter ::= IMPORT TABLESPACE. { build_alter(p, AST_ALTER_IMPORT_TABLESPACE); }
alter ::= ADD PARTITION binlog_opt LP partition_list(L) RP. {
    build_alter(p, AST_ALTER_ADD_PARTITIONS)->partitions = *L; }
alter ::= ADD PARTITION binlog_opt PARTITIONS number(N). { build_alter(p, AST_ALTER_ADD_PARTITIONS)->number = N; }
alter ::= DROP PARTITION idents(N). [LOWEST] { build_alter(p, AST_ALTER_DROP_PARTITIONS)->names = *N; }
alter ::= TRUNCATE PARTITION partition_names(N). { build_alter(p, AST_ALTER_TRUNCATE_PARTITIONS)->names = *N; }
alter ::= COALESCE PARTITION binlog_opt number(N). { build_alter(p, AST_ALTER_COALESCE_PARTITION)->number = N; }
alter ::= REORGANIZE PARTITION binlog_opt. { build_alter(p, AST_ALTER_REORGANIZE_PARTITIONS); }
alter ::= REORGANIZE PARTITION binlog_opt idents(N) INTO LP partition_list(L) RP. {
    struct ast_alter *alter = build_alter(p, AST_ALTER_REORGANIZE_PARTITIONS);
    alter->names = *N;
    alter->partitions = *L; }
alter ::= EXCHANGE PARTITION ident(N) WITH TABLE table_name(T) exchange_check(V). {
    struct ast_alter *alter = build_alter_flag(p, AST_ALTER_EXCHANGE_PARTITION, N, V);
    alter->table = *T; }
alter ::= maintain_word(W) PARTITION binlog_opt partition_names(N) maintain_options. {
    struct ast_alter *alter = build_alter(p, AST_ALTER_MAINTAIN_PARTITIONS);
    alter->names = *N;
    alter->word = slice_of(W.data, W.size); }
alter_options ::= table_option(O). { build_alter(p, AST_ALTER_OPTION)->option = *O; }
alter_options ::= alter_options table_option(O). { build_alter(p, AST_ALTER_OPTION)->option = *O; }
%type maintain_word {struct token}
maintain_word(A) ::= ANALYZE|CHECK|OPTIMIZE|REBUILD|REPAIR(T). { A = T; }
rename_word ::= .
rename_word ::= TO.
rename_word ::= AS.
rename_word ::= EQ.
column_place ::= . { p->is_first = false; p->after = SLICE_EMPTY; }
column_place ::= FIRST. { p->is_first = true; p->after = SLICE_EMPTY; }
column_place ::= AFTER ident(N). { p->is_first = false; p->after = N; }
drop_behaviour ::= .
drop_behaviour ::= RESTRICT.
drop_behaviour ::= CASCADE.
%type alter_default {struct ast_expr *}
alter_default(A) ::= signed_literal(A).
alter_default(A) ::= LP(T) expr(E) RP. { A = build_parens(p, &T, E); }
visibility(A) ::= VISIBLE. { A = AST_YES; }
visibility(A) ::= INVISIBLE. { A = AST_NO; }
enforcement(A) ::= ENFORCED. { A = AST_YES; }
enforcement(A) ::= not ENFORCED. { A = AST_NO; }
exchange_check(A) ::= . { A = AST_UNSET; }
exchange_check(A) ::= WITH VALIDATION. { A = AST_YES; }
exchange_check(A) ::= WITHOUT VALIDATION. { A = AST_NO; }
%type collate_opt {struct slice}
collate_opt(A) ::= . { A = SLICE_EMPTY; }
collate_opt(A) ::= COLLATE equal_opt collation_name(N). { A = N; }
%type partition_names {struct ast_identifiers *}
partition_names(A) ::= ALL. { A = build_identifiers_empty(p); }
partition_names(A) ::= idents(A). [LOWEST]
binlog_opt(A) ::= . { A = 0; }
binlog_opt(A) ::= NO_WRITE_TO_BINLOG. { A = 1; }
binlog_opt(A) ::= LOCAL. { A = 1; }

statement ::= DROP temporary(T) table_word if_exists(I) table_names(N) drop_behaviour. {
    struct ast_drop *drop = build_drop(p, N, I);
    drop->is_temporary = T;
    build_statement(p, AST_DROP_TABLE, drop); }
table_word ::= TABLE.
table_word ::= TABLES.
statement ::= TRUNCATE table_opt table_name(N). {
    build_statement(p, AST_TRUNCATE, build_drop(p, build_names(p, NULL, N), 0)); }
table_opt ::= .
table_opt ::= TABLE.
statement ::= RENAME table_word rename_list(R). { build_statement(p, AST_RENAME_TABLE, R); }
%type rename_list {struct ast_rename *}
rename_list(A) ::= table_name(F) TO table_name(T). { A = build_rename(p, NULL, F, T); }
rename_list(A) ::= rename_list(A) COMMA table_name(F) TO table_name(T). { build_rename(p, A, F, T); }

/* ---- Indexes, views, databases ---- */

statement ::= create_index_head(K) ON table_name(N) LP key_parts(P) RP create_index_tail. {
    build_create_index(p, K, N, P); }
%type create_index_head {struct ast_key *}
create_index_head(A) ::= CREATE index_kind(K) INDEX key_name(N). { A = build_index_head(p, K, N); }
index_kind(A) ::= . { A = AST_KEY_INDEX; }
index_kind(A) ::= UNIQUE. { A = AST_KEY_UNIQUE; }
index_kind(A) ::= FULLTEXT. { A = AST_KEY_FULLTEXT; }
index_kind(A) ::= SPATIAL. { A = AST_KEY_SPATIAL; }
create_index_tail ::= .
create_index_tail ::= create_index_tail key_option.
create_index_tail ::= create_index_tail index_online.
index_online ::= ALGORITHM(T) equal_opt option_word(W). { p->algorithm = W; build_local_clause(p, &T); }
index_online ::= LOCK(T) equal_opt option_word(W). { p->lock = W; build_local_clause(p, &T); }
statement ::= DROP INDEX ident(I) ON table_name(N) drop_index_tail. { build_drop_index(p, I, N); }
drop_index_tail ::= .
drop_index_tail ::= drop_index_tail index_online.

statement ::= CREATE or_replace(R) view_algorithm(G) definer_opt(D) view_security(S) VIEW view(V). {
    V->or_replace = R;
    build_view(V, G, D);
    V->security = S;
    build_statement(p, AST_CREATE_VIEW, V); }
statement ::= ALTER view_algorithm(G) definer_opt(D) view_security(S) VIEW view(V). {
    build_view(V, G, D);
    V->security = S;
    build_statement(p, AST_ALTER_VIEW, V); }
or_replace(A) ::= . { A = 0; }
or_replace(A) ::= OR REPLACE. { A = 1; }
%type view_algorithm {struct slice}
view_algorithm(A) ::= . { A = SLICE_EMPTY; }
view_algorithm(A) ::= ALGORITHM EQ ident(N). { A = N; }
%type definer_opt {struct ast_account *}
definer_opt(A) ::= . { A = NULL; }
definer_opt(A) ::= DEFINER EQ account(B). { A = B; }
view_security(A) ::= . { A = AST_VIEW_SECURITY_ABSENT; }
view_security(A) ::= SQL SECURITY DEFINER. { A = AST_VIEW_DEFINER; }
view_security(A) ::= SQL SECURITY INVOKER. { A = AST_VIEW_INVOKER; }
%type view {struct ast_create_view *}
view(A) ::= table_name(N) ident_list_opt(C) AS query(Q) view_check(K). {
    A = build_new(p, struct ast_create_view);
    A->name = *N;
    A->columns = *C;
    if (Q->into != NULL) build_mysql_error(p, ER_VIEW_SELECT_CLAUSE, "INTO");
    A->query = Q;
    A->check = K; }
view_check(A) ::= . { A = AST_VIEW_CHECK_NONE; }
view_check(A) ::= WITH CHECK OPTION. { A = AST_VIEW_CHECK_CASCADED; }
view_check(A) ::= WITH CASCADED CHECK OPTION. { A = AST_VIEW_CHECK_CASCADED; }
view_check(A) ::= WITH LOCAL CHECK OPTION. { A = AST_VIEW_CHECK_LOCAL; }
statement ::= DROP VIEW if_exists(I) table_names(N) drop_behaviour. {
    build_statement(p, AST_DROP_VIEW, build_drop(p, N, I)); }

statement ::= CREATE DATABASE if_not_exists(I) database_name(N) database_options(O). {
    build_statement(p, AST_CREATE_DATABASE, build_database(p, N, O, I)); }
statement ::= CREATE DATABASE if_not_exists(I) database_name(N) CLONE database_name(S) as_of_opt(E). {
    const struct ast_name target = {.schema = N}, source = {.schema = S};
    build_statement(p, AST_CLONE, build_clone(p, &target, &source, I, E)); }

statement ::= FLASHBACK TABLE table_name(N). { build_flashback(p, N, N); }
statement ::= FLASHBACK TABLE table_name(N) TO table_name(T). { build_flashback(p, N, T); }
statement ::= FLASHBACK DATABASE database_name(N). {
    const struct ast_name name = {.schema = N};
    build_flashback(p, &name, &name); }
statement ::= FLASHBACK DATABASE database_name(N) TO database_name(T). {
    const struct ast_name source = {.schema = N}, target = {.schema = T};
    build_flashback(p, &source, &target); }
statement ::= FLASHBACK TRANSACTION expr(E). { build_undo(p, E, false); }
statement ::= FLASHBACK TRANSACTION expr(E) SKIP CONFLICTS. { build_undo(p, E, true); }
statement ::= ALTER DATABASE database_name(N) database_option_list(O). {
    build_statement(p, AST_ALTER_DATABASE, build_database(p, N, O, 0)); }
statement ::= ALTER DATABASE database_option_list(O). {
    build_statement(p, AST_ALTER_DATABASE, build_database(p, SLICE_EMPTY, O, 0)); }
statement ::= DROP DATABASE if_exists(I) database_name(N). {
    build_statement(p, AST_DROP_DATABASE, build_database(p, N, NULL, I)); }
statement ::= CREATE DATABASE if_not_exists EMPTY_NAME database_options. { build_mysql_error(p, ER_WRONG_DB_NAME, ""); }
statement ::= DROP DATABASE if_exists EMPTY_NAME. { build_mysql_error(p, ER_WRONG_DB_NAME, ""); }
%type database_options {struct ast_options *}
database_options(A) ::= . { A = build_new(p, struct ast_options); }
database_options(A) ::= database_option_list(A).
%type database_option_list {struct ast_options *}
database_option_list(A) ::= database_option(O). { A = build_options(p, NULL, O); }
database_option_list(A) ::= database_option_list(A) database_option(O). { build_options(p, A, O); }
%type database_option {struct ast_option *}
database_option(A) ::= charset_option(A).
database_option(A) ::= ENCRYPTION equal_opt text(T). { A = build_option(p, AST_OPTION_ENCRYPTION, T); }
database_option(A) ::= DEFAULT ENCRYPTION equal_opt text(T). { A = build_option(p, AST_OPTION_ENCRYPTION, T); }
database_option(A) ::= READ ONLY equal_opt option_number(N). { A = build_option_number(p, AST_OPTION_READ_ONLY, N); }
database_option(A) ::= quota_option(K) equal_opt option_word(W). { A = build_option(p, K, W); }
%type quota_option {int}
quota_option(A) ::= MAX_STORED_BYTES(T). { A = AST_OPTION_MAX_STORED_BYTES; build_local_clause(p, &T); }
quota_option(A) ::= MAX_TRANSACTION_BYTES(T). { A = AST_OPTION_MAX_TRANSACTION_BYTES; build_local_clause(p, &T); }
quota_option(A) ::= MAX_CPU_PERCENT(T). { A = AST_OPTION_MAX_CPU_PERCENT; build_local_clause(p, &T); }
