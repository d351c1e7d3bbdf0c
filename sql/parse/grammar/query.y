/* sql/parse/grammar/query.y: grammar rules for SELECT, TABLE, VALUES, WITH and the FROM clause. */

/* ---- Statements ---- */

statement ::= query_statement(Q). { build_statement(p, AST_SELECT, Q); }
statement ::= insert(S). { build_statement_insert(p, S); }
statement ::= update(S). { build_statement(p, AST_UPDATE, S); }
statement ::= delete(S). { build_statement(p, AST_DELETE, S); }
%type query_statement {struct ast_query *}
query_statement(A) ::= query(Q). { A = build_query_top(p, Q, NULL); }
query_statement(A) ::= query(Q) into(I). { A = build_query_top(p, Q, I); }
query_statement(A) ::= query(Q) into(I) locks(L). { Q->locks = *L; A = build_query_top(p, Q, I); }

/* ---- Queries ---- */

%type query {struct ast_query *}
query(A) ::= body(B) order_opt(O) limit_opt(L) locks_opt(K). { A = build_query(p, B, O, L, K); }
query(A) ::= with(W) body(B) order_opt(O) limit_opt(L) locks_opt(K). {
    A = build_query(p, B, O, L, K);
    build_query_with(p, A, W); }

%type with {struct ast_with *}
with(A) ::= WITH(T) cte(C). { A = build_with(p, NULL, C); A->source.data = T.data; }
with(A) ::= WITH(T) RECURSIVE cte(C). { A = build_with(p, NULL, C); A->is_recursive = true; A->source.data = T.data; }
with(A) ::= with(A) COMMA cte(C). { build_with(p, A, C); }
%type cte {struct ast_cte *}
cte(A) ::= ident(N) ident_list_opt(C) AS query_parens(Q). {
    A = build_new(p, struct ast_cte);
    *A = (struct ast_cte){build_folded(p, N), *C, Q}; }

%type query_parens {struct ast_query *}
query_parens(A) ::= LP(T) query(Q) RP. { A = build_query_nested(p, Q); A->parens = T.data; }

%type body {struct ast_body *}
body(A) ::= primary_body(A).
body(A) ::= query_parens(Q). [NESTED_QUERY] { A = build_body_query(p, Q); }
body(A) ::= body(L) UNION set_all(M) body(R). { A = build_body_set(p, L, AST_SET_UNION, M, R); }
body(A) ::= body(L) EXCEPT set_all(M) body(R). { A = build_body_set(p, L, AST_SET_EXCEPT, M, R); }
body(A) ::= body(L) INTERSECT set_all(M) body(R). { A = build_body_set(p, L, AST_SET_INTERSECT, M, R); }
set_all(A) ::= . { A = 0; }
set_all(A) ::= DISTINCT. { A = 0; }
set_all(A) ::= ALL. { A = 1; }

%type primary_body {struct ast_body *}
primary_body(A) ::= select(S). { A = build_body_select(p, S); }
primary_body(A) ::= VALUES(T) row_values(R). { A = build_body_values(p, &T, R); }
primary_body(A) ::= TABLE(T) table_name(N). { A = build_body_table(p, &T, N); }

%type row_values {struct ast_rows *}
row_values(A) ::= ROW LP values_opt(V) RP. { A = build_rows(p, NULL, V); }
row_values(A) ::= row_values(A) COMMA ROW LP values_opt(V) RP. { build_rows(p, A, V); }

%type select {struct ast_select *}
select(A) ::= select_head(A) core_into(I) from_opt(F) where_opt(W) group_opt(G) having_opt(H) windows_opt(N). {
    A->into = I;
    A->from = *F;
    A->where = W;
    A->group_by = G->by;
    A->has_rollup = G->has_rollup;
    A->having = H;
    A->windows = *N; }
%type select_head {struct ast_select *}
select_head(A) ::= SELECT(T) hint(H) select_options(O) select_items(I). {
    A = build_new(p, struct ast_select);
    A->source.data = T.data;
    A->hints = H;
    A->options = O;
    A->items = *I; }
%type hint {struct slice}
hint(A) ::= . { A = SLICE_EMPTY; }
hint(A) ::= HINT(T). { A = slice_of(T.data + 3, T.size - 5); }

select_options(A) ::= . { A = 0; }
select_options(A) ::= select_options(B) select_option(O). { A = build_select_option(p, B, O); }
select_option(A) ::= ALL|DISTINCT|HIGH_PRIORITY|STRAIGHT_JOIN|SQL_SMALL_RESULT|SQL_BIG_RESULT
        |SQL_BUFFER_RESULT|SQL_NO_CACHE|SQL_CALC_FOUND_ROWS(T). { A = build_select_word(&T); }

%type select_items {struct ast_select_items *}
select_items(A) ::= select_item(I). { A = build_select_items(p, NULL, I); }
select_items(A) ::= STAR(T). { A = build_select_items(p, NULL, build_star_item(p, &T, NULL, NULL)); }
select_items(A) ::= select_items(A) COMMA select_item(I). { build_select_items(p, A, I); }
%type select_item {struct ast_select_item *}
select_item(A) ::= expr(E). { A = build_select_item(p, E, NULL); }
select_item(A) ::= expr(E) select_alias(S). { A = build_select_item(p, E, &S); }
select_item(A) ::= IDENT(T) DOT STAR. { A = build_star_item(p, &T, NULL, &T); }
select_item(A) ::= IDENT(S) DOT IDENT(T) DOT STAR. { A = build_star_item(p, &S, &S, &T); }
%type select_alias {struct slice}
select_alias(A) ::= AS ident(N). { A = N; }
select_alias(A) ::= AS TEXT_STRING(T). { A = build_string(p, &T); }
select_alias(A) ::= AS EMPTY_NAME. { A = SLICE_EMPTY; }
select_alias(A) ::= ident(A).
select_alias(A) ::= TEXT_STRING(T). { A = build_string(p, &T); }

%type core_into {struct ast_into *}
core_into(A) ::= . [LOWEST] { A = NULL; }
core_into(A) ::= into(I). { A = I; }

%type into {struct ast_into *}
into(A) ::= INTO OUTFILE text(T) file_charset(C) file_fields(F) file_lines(L). {
    A = build_new(p, struct ast_into);
    A->kind = AST_INTO_OUTFILE;
    A->path = T;
    A->format = build_file_format(C, F, L); }
into(A) ::= INTO DUMPFILE text(T). { A = build_new(p, struct ast_into); A->kind = AST_INTO_DUMPFILE; A->path = T; }
into(A) ::= INTO(T) into_variables(V). { A = build_into_variables(p, &T, V); }
%type into_variables {struct ast_exprs *}
into_variables(A) ::= into_variable(E). { A = build_exprs(p, NULL, E); }
into_variables(A) ::= into_variables(A) COMMA into_variable(E). { build_exprs(p, A, E); }
%type into_variable {struct ast_expr *}
into_variable(A) ::= AT_NAME(T). { A = build_user_variable(p, &T); }
into_variable(A) ::= IDENT(T). { A = build_column(p, NULL, NULL, &T); }

%type file_charset {struct slice}
file_charset(A) ::= . { A = SLICE_EMPTY; }
file_charset(A) ::= charset_word charset_name(N). { A = N; }
%type file_fields {struct ast_file_format *}
file_fields(A) ::= . { A = NULL; }
file_fields(A) ::= COLUMNS file_field_list(B). { A = B; }
%type file_field_list {struct ast_file_format *}
file_field_list(A) ::= file_field(B). { A = B; }
file_field_list(A) ::= file_field_list(B) file_field(C). { A = build_file_merge(B, C); }
%type file_field {struct ast_file_format *}
file_field(A) ::= TERMINATED BY any_text(T). { A = build_file_part(p, FILE_FIELD_END, T); }
file_field(A) ::= OPTIONALLY ENCLOSED BY any_text(T). { A = build_file_part(p, FILE_OPTIONALLY_ENCLOSED, T); }
file_field(A) ::= ENCLOSED BY any_text(T). { A = build_file_part(p, FILE_ENCLOSED, T); }
file_field(A) ::= ESCAPED BY any_text(T). { A = build_file_part(p, FILE_ESCAPE, T); }
%type file_lines {struct ast_file_format *}
file_lines(A) ::= . { A = NULL; }
file_lines(A) ::= LINES file_line_list(B). { A = B; }
%type file_line_list {struct ast_file_format *}
file_line_list(A) ::= file_line(B). { A = B; }
file_line_list(A) ::= file_line_list(B) file_line(C). { A = build_file_merge(B, C); }
%type file_line {struct ast_file_format *}
file_line(A) ::= TERMINATED BY any_text(T). { A = build_file_part(p, FILE_LINE_END, T); }
file_line(A) ::= STARTING BY any_text(T). { A = build_file_part(p, FILE_LINE_START, T); }

%type from_opt {struct ast_table_refs *}
from_opt(A) ::= . { A = build_table_refs(p, NULL, NULL); }
from_opt(A) ::= FROM DUAL. { A = build_table_refs(p, NULL, NULL); }
from_opt(A) ::= FROM table_refs(B). { A = B; }
%type where_opt {struct ast_expr *}
where_opt(A) ::= . { A = NULL; }
where_opt(A) ::= WHERE expr(E). { A = E; }
%type having_opt {struct ast_expr *}
having_opt(A) ::= . { A = NULL; }
having_opt(A) ::= HAVING expr(E). { A = E; }

%type group_opt {struct group_clause *}
group_opt(A) ::= . { A = build_new(p, struct group_clause); }
group_opt(A) ::= GROUP BY exprs(E). { A = build_group(p, E); }
group_opt(A) ::= GROUP BY exprs(E) WITH_ROLLUP ROLLUP. { A = build_group(p, E); A->has_rollup = true; }

%type windows_opt {struct ast_windows *}
windows_opt(A) ::= . { A = build_new(p, struct ast_windows); }
windows_opt(A) ::= WINDOW named_windows(B). { A = B; }
%type named_windows {struct ast_windows *}
named_windows(A) ::= named_window(W). { A = build_windows(p, NULL, W); }
named_windows(A) ::= named_windows(A) COMMA named_window(W). { build_windows(p, A, W); }
%type named_window {struct ast_window *}
named_window(A) ::= ident(N) AS window_spec(W). { A = W; A->name = N; }
%type window_spec {struct ast_window *}
window_spec(A) ::= LP window_base(B) partition_opt(P) order_opt(O) frame_opt(F) RP. {
    A = build_window(p, P, O, F);
    A->base = B; }
%type window_base {struct slice}
window_base(A) ::= . { A = SLICE_EMPTY; }
window_base(A) ::= ident(A).
%type partition_opt {struct ast_exprs *}
partition_opt(A) ::= . { A = NULL; }
partition_opt(A) ::= PARTITION BY exprs(E). { A = E; }
%type frame_opt {struct ast_frame *}
frame_opt(A) ::= . { A = NULL; }
frame_opt(A) ::= frame_unit(U) frame_bound(S) exclusion_opt(X). { A = build_frame(p, U, S, NULL, X); }
frame_opt(A) ::= frame_unit(U) BETWEEN frame_bound(S) AND frame_bound(E) exclusion_opt(X). { A = build_frame(p, U, S, E, X); }
exclusion_opt(A) ::= . { A = 0; }
exclusion_opt(A) ::= EXCLUDE GROUP|TIES. { A = 1; }
exclusion_opt(A) ::= EXCLUDE CURRENT ROW. { A = 1; }
exclusion_opt(A) ::= EXCLUDE NO OTHERS. { A = 1; }
frame_unit(A) ::= ROWS. { A = AST_FRAME_ROWS; }
frame_unit(A) ::= RANGE. { A = AST_FRAME_RANGE; }
frame_unit(A) ::= GROUPS. { A = AST_FRAME_GROUPS; }
%type frame_bound {struct ast_bound *}
frame_bound(A) ::= UNBOUNDED PRECEDING. { A = build_bound(p, AST_BOUND_UNBOUNDED_PRECEDING, NULL); }
frame_bound(A) ::= UNBOUNDED FOLLOWING. { A = build_bound(p, AST_BOUND_UNBOUNDED_FOLLOWING, NULL); }
frame_bound(A) ::= CURRENT ROW. { A = build_bound(p, AST_BOUND_CURRENT_ROW, NULL); }
frame_bound(A) ::= frame_distance(D) frame_side(S). { A = build_bound(p, S, D); }
frame_bound(A) ::= INTERVAL expr(E) unit(U) frame_side(S). {
    A = build_bound(p, S, E);
    A->has_unit = true;
    A->unit = U; }
%type frame_distance {struct ast_expr *}
frame_distance(A) ::= number_literal(A).
frame_distance(A) ::= parameter(A).
frame_side(A) ::= PRECEDING. { A = AST_BOUND_PRECEDING; }
frame_side(A) ::= FOLLOWING. { A = AST_BOUND_FOLLOWING; }

%type order_opt {struct ast_orders *}
order_opt(A) ::= . { A = NULL; }
order_opt(A) ::= order(A).
%type order {struct ast_orders *}
order(A) ::= ORDER BY order_items(B). [LOWEST] { A = B; }
%type order_items {struct ast_orders *}
order_items(A) ::= expr(E) direction(D). { A = build_orders(p, NULL, E, D); }
order_items(A) ::= order_items(A) COMMA expr(E) direction(D). { build_orders(p, A, E, D); }
direction(A) ::= . { A = 0; }
direction(A) ::= ASC. { A = 0; }
direction(A) ::= DESC. { A = 1; }

%type limit_opt {struct ast_limit *}
limit_opt(A) ::= . { A = NULL; }
limit_opt(A) ::= LIMIT limit_value(C). { A = build_limit(p, C, NULL); }
limit_opt(A) ::= LIMIT limit_value(O) COMMA limit_value(C). { A = build_limit(p, C, O); }
limit_opt(A) ::= LIMIT limit_value(C) OFFSET limit_value(O). { A = build_limit(p, C, O); }
%type limit_value {struct ast_expr *}
limit_value(A) ::= INTEGER_NUMBER(T). { A = build_literal(p, &T); }
limit_value(A) ::= HEX_STRING(T). { A = build_literal(p, &T); }
limit_value(A) ::= parameter(A).
limit_value(A) ::= IDENT(T). { A = build_limit_variable(p, &T); }
%type limit_one_opt {struct ast_limit *}
limit_one_opt(A) ::= . { A = NULL; }
limit_one_opt(A) ::= LIMIT limit_value(C). { A = build_limit(p, C, NULL); }

%type locks_opt {struct ast_locks *}
locks_opt(A) ::= . { A = NULL; }
locks_opt(A) ::= locks(A).
%type locks {struct ast_locks *}
locks(A) ::= lock(L). { A = build_locks(p, NULL, L); }
locks(A) ::= locks(A) lock(L). { build_locks(p, A, L); }
%type lock {struct ast_lock *}
lock(A) ::= FOR lock_strength(S) lock_wait(W). { A = build_lock(p, S, W, NULL); }
lock(A) ::= FOR lock_strength(S) OF table_names(N) lock_wait(W). { A = build_lock(p, S, W, N); }
lock(A) ::= LOCK IN SHARE MODE. { A = build_lock(p, AST_LOCK_SHARE, AST_LOCK_WAIT, NULL); A->is_old_form = true; }
lock_strength(A) ::= UPDATE. { A = AST_LOCK_UPDATE; }
lock_strength(A) ::= SHARE. { A = AST_LOCK_SHARE; }
lock_wait(A) ::= . { A = AST_LOCK_WAIT; }
lock_wait(A) ::= NOWAIT. { A = AST_LOCK_NOWAIT; }
lock_wait(A) ::= SKIP LOCKED. { A = AST_LOCK_SKIP_LOCKED; }

/* ---- Tables of a query ---- */

%type table_refs {struct ast_table_refs *}
table_refs(A) ::= table_ref(R). { A = build_table_refs(p, NULL, R); }
table_refs(A) ::= table_refs(A) COMMA table_ref(R). { build_table_refs(p, A, R); }

%type table_ref {struct ast_table_ref *}
table_ref(A) ::= table_factor(A).
table_ref(A) ::= table_ref(L) join_word(J) table_ref(R) ON expr(E). [ON] { A = build_join_on(p, J, L, R, E); }
table_ref(A) ::= table_ref(L) join_word(J) table_ref(R) USING LP idents(C) RP. [USING] {
    A = build_join(p, J, L, R);
    A->using_columns = *C; }
table_ref(A) ::= table_ref(L) join_word(J) table_ref(R). [CONDITIONLESS_JOIN] { A = build_join_bare(p, J, L, R); }
table_ref(A) ::= table_ref(L) outer_word(J) table_ref(R) ON expr(E). [ON] { A = build_join_on(p, J, L, R, E); }
table_ref(A) ::= table_ref(L) outer_word(J) table_ref(R) USING LP idents(C) RP. [USING] {
    A = build_join(p, J, L, R);
    A->using_columns = *C; }
table_ref(A) ::= table_ref(L) NATURAL natural_word(J) table_factor(R). [JOIN] {
    A = build_join(p, J, L, R);
    A->is_natural = true; }
join_word(A) ::= JOIN. { A = AST_JOIN_INNER; }
join_word(A) ::= INNER JOIN. { A = AST_JOIN_INNER; }
join_word(A) ::= CROSS JOIN. { A = AST_JOIN_CROSS; }
join_word(A) ::= STRAIGHT_JOIN. { A = AST_JOIN_STRAIGHT; }
outer_word(A) ::= LEFT outer_opt JOIN. { A = AST_JOIN_LEFT; }
outer_word(A) ::= RIGHT outer_opt JOIN. { A = AST_JOIN_RIGHT; }
natural_word(A) ::= JOIN. { A = AST_JOIN_INNER; }
natural_word(A) ::= INNER JOIN. { A = AST_JOIN_INNER; }
natural_word(A) ::= LEFT outer_opt JOIN. { A = AST_JOIN_LEFT; }
natural_word(A) ::= RIGHT outer_opt JOIN. { A = AST_JOIN_RIGHT; }
outer_opt ::= .
outer_opt ::= OUTER.

%type table_factor {struct ast_table_ref *}
table_factor(A) ::= table_name(N) partitions_opt(P) table_alias(S) index_hints(H). {
    A = build_table_named(p, N, P, S);
    A->hints = *H; }
table_factor(A) ::= table_name(N) partitions_opt(P) as_of(E) table_alias(S) index_hints(H). {
    A = build_table_named(p, N, P, S);
    A->as_of = E;
    A->hints = *H; }
/* TiDB puts the alias first. */
table_factor(A) ::= table_name(N) partitions_opt(P) given_alias(S) as_of(E) index_hints(H). {
    A = build_table_named(p, N, P, S);
    A->as_of = E;
    A->hints = *H; }
table_factor(A) ::= query_parens(Q) derived_alias(S) ident_list_opt(C). { A = build_table_derived(p, Q, S, C); }
table_factor(A) ::= LATERAL query_parens(Q) derived_alias(S) ident_list_opt(C). {
    A = build_table_derived(p, Q, S, C);
    A->is_lateral = true; }
table_factor(A) ::= LP table_refs(R) RP. { A = build_table_parens(p, R); }
table_factor(A) ::= LBRACE ident table_ref(R) RBRACE. { A = R; }
table_factor(A) ::= JSON_TABLE(T) LP expr(E) COMMA text(P) COLUMNS LP json_columns(C) RP RP table_alias(S). {
    A = build_table_json(p, &T, E, S);
    A->json_path = P;
    A->json_columns = *C; }
%type table_alias {struct slice}
table_alias(A) ::= . { A = SLICE_EMPTY; }
table_alias(A) ::= given_alias(A).
%type given_alias {struct slice}
given_alias(A) ::= ident(A).
given_alias(A) ::= AS ident_or_text(B). { A = B; }
%type as_of {struct ast_expr *}
as_of(A) ::= AS OF TIMESTAMP|TIMESTAMP_PREFIX expr(E). { A = E; }
%type as_of_opt {struct ast_expr *}
as_of_opt(A) ::= . { A = NULL; }
as_of_opt(A) ::= as_of(A).
%type derived_alias {struct slice}
derived_alias(A) ::= . [SUBQUERY] { A = SLICE_EMPTY; }
derived_alias(A) ::= ident(A).
derived_alias(A) ::= AS ident_or_text(B). { A = B; }
%type partitions_opt {struct ast_identifiers *}
partitions_opt(A) ::= . { A = build_identifiers_empty(p); }
partitions_opt(A) ::= PARTITION LP idents(B) RP. { A = B; }

%type index_hints {struct ast_index_hints *}
index_hints(A) ::= . { A = build_new(p, struct ast_index_hints); }
index_hints(A) ::= index_hints(A) index_hint(H). { build_index_hints(p, A, H); }
%type index_hint {struct ast_index_hint *}
index_hint(A) ::= hint_action(X) key_word hint_scope(S) LP hint_names(N) RP. {
    A = build_new(p, struct ast_index_hint);
    *A = (struct ast_index_hint){X, S, *N}; }
hint_action(A) ::= USE. { A = AST_HINT_USE; }
hint_action(A) ::= FORCE. { A = AST_HINT_FORCE; }
hint_action(A) ::= IGNORE. { A = AST_HINT_IGNORE; }
hint_scope(A) ::= . { A = AST_HINT_FOR_ALL; }
hint_scope(A) ::= FOR JOIN. { A = AST_HINT_FOR_JOIN; }
hint_scope(A) ::= FOR ORDER BY. { A = AST_HINT_FOR_ORDER; }
hint_scope(A) ::= FOR GROUP BY. { A = AST_HINT_FOR_GROUP; }
%type hint_names {struct ast_identifiers *}
hint_names(A) ::= . { A = build_identifiers_empty(p); }
hint_names(A) ::= hint_name(N). { A = build_identifiers(p, NULL, N); }
hint_names(A) ::= hint_names(A) COMMA hint_name(N). { build_identifiers(p, A, N); }
%type hint_name {struct slice}
hint_name(A) ::= ident(A).
hint_name(A) ::= PRIMARY. { A = SLICE_LITERAL("PRIMARY"); }
key_word ::= KEY.
key_word ::= INDEX.

%type json_columns {struct ast_json_columns *}
json_columns(A) ::= json_column(C). { A = build_json_columns(p, NULL, C); }
json_columns(A) ::= json_columns(A) COMMA json_column(C). { build_json_columns(p, A, C); }
%type json_column {struct ast_json_column *}
json_column(A) ::= ident(N) FOR ORDINALITY. { A = build_json_column(p, AST_JSON_ORDINALITY, N); }
json_column(A) ::= ident(N) json_type(T) PATH text(P) json_table_on(O). {
    A = build_json_column(p, AST_JSON_PATH, N);
    A->type = T;
    A->path = P;
    A->on = *O; }
json_column(A) ::= ident(N) json_type(T) EXISTS PATH text(P). {
    A = build_json_column(p, AST_JSON_EXISTS_PATH, N);
    A->type = T;
    A->path = P; }
json_column(A) ::= NESTED path_opt text(P) COLUMNS LP json_columns(C) RP. {
    A = build_json_column(p, AST_JSON_NESTED, SLICE_EMPTY);
    A->path = P;
    A->nested = *C; }
path_opt ::= .
path_opt ::= PATH.
%type json_type {struct ast_type *}
json_type(A) ::= type(A).
json_type(A) ::= type(A) collate_clause(C). { A->collation = C; }
%type json_on {struct ast_json_value *}
json_on(A) ::= . { A = build_new(p, struct ast_json_value); }
json_on(A) ::= json_answer(X) ON EMPTY. { A = build_json_on(p, X, NULL); }
json_on(A) ::= json_answer(X) ON ERROR. { A = build_json_on(p, NULL, X); }
json_on(A) ::= json_answer(X) ON EMPTY json_answer(Y) ON ERROR. { A = build_json_on(p, X, Y); }
%type json_table_on {struct ast_json_value *}
json_table_on(A) ::= json_on(A).
json_table_on(A) ::= json_answer(Y) ON ERROR json_answer(X) ON EMPTY. { A = build_json_on(p, X, Y); }
%type json_answer {struct json_answer *}
json_answer(A) ::= NULL. { A = build_json_answer(p, AST_JSON_ON_NULL, NULL); }
json_answer(A) ::= ERROR. { A = build_json_answer(p, AST_JSON_ON_ERROR, NULL); }
json_answer(A) ::= DEFAULT signed_literal(E). { A = build_json_answer(p, AST_JSON_ON_DEFAULT, E); }
