/* sql/parse/grammar/expression.y: grammar rules for expressions and data types. */

/* ---- Expressions ---- */

%type exprs {struct ast_exprs *}
exprs(A) ::= expr(E). { A = build_exprs(p, NULL, E); }
exprs(A) ::= exprs(A) COMMA expr(E). { build_exprs(p, A, E); }

%type expr {struct ast_expr *}
expr(A) ::= expr(L) OR expr(R). { A = build_chain(p, AST_EXPR_OR, L, R); }
expr(A) ::= expr(L) XOR expr(R). { A = build_chain(p, AST_EXPR_XOR, L, R); }
expr(A) ::= expr(L) AND expr(R). { A = build_chain(p, AST_EXPR_AND, L, R); }
expr(A) ::= NOT(T) expr(E). [NOT] { A = build_unary(p, AST_EXPR_NOT, &T, E); }
expr(A) ::= comparison(L) IS TRUE. [IS] { A = build_postfix(p, AST_EXPR_IS_TRUE, L, 0); }
expr(A) ::= comparison(L) IS not TRUE. [IS] { A = build_postfix(p, AST_EXPR_IS_TRUE, L, 1); }
expr(A) ::= comparison(L) IS FALSE. [IS] { A = build_postfix(p, AST_EXPR_IS_FALSE, L, 0); }
expr(A) ::= comparison(L) IS not FALSE. [IS] { A = build_postfix(p, AST_EXPR_IS_FALSE, L, 1); }
expr(A) ::= comparison(L) IS UNKNOWN. [IS] { A = build_postfix(p, AST_EXPR_IS_UNKNOWN, L, 0); }
expr(A) ::= comparison(L) IS not UNKNOWN. [IS] { A = build_postfix(p, AST_EXPR_IS_UNKNOWN, L, 1); }
expr(A) ::= comparison(A). [ASSIGN]

%type comparison {struct ast_expr *}
comparison(A) ::= comparison(L) IS NULL. [IS] { A = build_postfix(p, AST_EXPR_IS_NULL, L, 0); }
comparison(A) ::= comparison(L) IS not NULL. [IS] { A = build_postfix(p, AST_EXPR_IS_NULL, L, 1); }
comparison(A) ::= comparison(L) comparator(O) predicate(R). [EQ] { A = build_binary(p, O, L, R); }
comparison(A) ::= comparison(L) comparator(O) quantifier(Q) query_parens(S). [EQ] {
    A = build_quantified(p, O, L, S);
    A->subquery.quantifier = Q; }
comparison(A) ::= predicate(A). [ASSIGN]
comparator(A) ::= EQ|NULL_SAFE_EQ|NE|LT|LE|GT|GE(T). { A = build_comparator(&T); }
quantifier(A) ::= ANY. { A = AST_ANY; }
quantifier(A) ::= ALL. { A = AST_ALL; }

%type predicate {struct ast_expr *}
predicate(A) ::= term(L) IN query_parens(Q). { A = build_in_query(p, L, Q, 0); }
predicate(A) ::= term(L) not IN query_parens(Q). { A = build_in_query(p, L, Q, 1); }
predicate(A) ::= term(L) IN LP exprs(E) RP. { A = build_in_list(p, L, E, 0); }
predicate(A) ::= term(L) not IN LP exprs(E) RP. { A = build_in_list(p, L, E, 1); }
predicate(A) ::= term(L) MEMBER OF LP primary(R) RP. { A = build_binary(p, AST_EXPR_MEMBER_OF, L, R); }
predicate(A) ::= term(X) BETWEEN term(Y) AND predicate(Z). [BETWEEN] {
    A = build_ternary(p, AST_EXPR_BETWEEN, X, Y, Z); }
predicate(A) ::= term(X) not BETWEEN term(Y) AND predicate(Z). [BETWEEN] {
    A = build_not(build_ternary(p, AST_EXPR_BETWEEN, X, Y, Z)); }
predicate(A) ::= term(L) SOUNDS LIKE term(R). [SOUNDS] { A = build_binary(p, AST_EXPR_SOUNDS_LIKE, L, R); }
predicate(A) ::= term(L) LIKE primary(R) escape_opt(E). [LIKE] { A = build_like(p, L, R, E); }
predicate(A) ::= term(L) not LIKE primary(R) escape_opt(E). [LIKE] { A = build_not(build_like(p, L, R, E)); }
predicate(A) ::= term(L) REGEXP term(R). [REGEXP] { A = build_binary(p, AST_EXPR_REGEXP, L, R); }
predicate(A) ::= term(L) not REGEXP term(R). [REGEXP] { A = build_not(build_binary(p, AST_EXPR_REGEXP, L, R)); }
predicate(A) ::= term(A). [ASSIGN]
%type escape_opt {struct ast_expr *}
escape_opt(A) ::= . [ASSIGN] { A = NULL; }
escape_opt(A) ::= ESCAPE primary(E). [LIKE] { A = E; }

%type term {struct ast_expr *}
term(A) ::= term(L) PIPE term(R). { A = build_binary(p, AST_EXPR_BIT_OR, L, R); }
term(A) ::= term(L) AMPERSAND term(R). { A = build_binary(p, AST_EXPR_BIT_AND, L, R); }
term(A) ::= term(L) SHIFT_LEFT term(R). { A = build_binary(p, AST_EXPR_SHIFT_LEFT, L, R); }
term(A) ::= term(L) SHIFT_RIGHT term(R). { A = build_binary(p, AST_EXPR_SHIFT_RIGHT, L, R); }
term(A) ::= term(L) PLUS term(R). { A = build_chain(p, AST_EXPR_ADD, L, R); }
term(A) ::= term(L) MINUS term(R). { A = build_binary(p, AST_EXPR_SUBTRACT, L, R); }
term(A) ::= term(L) PLUS INTERVAL expr(E) unit(U). [PLUS] { A = build_interval(p, AST_EXPR_ADD_INTERVAL, L, E, U); }
term(A) ::= term(L) MINUS INTERVAL expr(E) unit(U). [PLUS] {
    A = build_interval(p, AST_EXPR_SUBTRACT_INTERVAL, L, E, U); }
term(A) ::= INTERVAL(T) expr(E) unit(U) PLUS term(R). [PLUS] {
    A = build_interval(p, AST_EXPR_ADD_INTERVAL, R, E, U);
    build_start_at(p, A, T.data); }
term(A) ::= term(L) STAR term(R). { A = build_chain(p, AST_EXPR_MULTIPLY, L, R); }
term(A) ::= term(L) SLASH term(R). { A = build_binary(p, AST_EXPR_DIVIDE, L, R); }
term(A) ::= term(L) DIV term(R). { A = build_binary(p, AST_EXPR_INTEGER_DIVIDE, L, R); }
term(A) ::= term(L) PERCENT term(R). { A = build_binary(p, AST_EXPR_MODULO, L, R); }
term(A) ::= term(L) MOD term(R). { A = build_binary(p, AST_EXPR_MODULO, L, R); }
term(A) ::= term(L) CARET term(R). { A = build_binary(p, AST_EXPR_BIT_XOR, L, R); }
term(A) ::= primary(A). [ASSIGN]

%type primary {struct ast_expr *}
primary(A) ::= column(C). { A = build_operand(p, C); }
primary(A) ::= literal(A).
primary(A) ::= parameter(A).
primary(A) ::= AT_NAME(T). [ASSIGN] { A = build_user_variable(p, &T); }
primary(A) ::= AT_NAME(T) ASSIGN expr(E). [ASSIGN] {
    struct ast_expr *variable = build_user_variable(p, &T);
    A = build_binary(p, AST_EXPR_ASSIGN, variable, E);
    build_sets_variable(p, variable);
    build_start_at(p, A, T.data); }
primary(A) ::= SYSTEM_VARIABLE(T). { A = build_system_variable(p, &T); }
primary(A) ::= primary(L) COLLATE collation_name(N). { A = build_collate(p, L, N); }
primary(A) ::= primary(L) CONCAT primary(R). { A = build_chain(p, AST_EXPR_CONCAT, L, R); }
primary(A) ::= PLUS(T) primary(E). [NEGATION] { A = E; build_start_at(p, A, T.data); }
primary(A) ::= MINUS(T) primary(E). [NEGATION] { A = build_unary(p, AST_EXPR_NEGATE, &T, E); }
primary(A) ::= TILDE(T) primary(E). [NEGATION] { A = build_unary(p, AST_EXPR_BIT_NOT, &T, E); }
primary(A) ::= BANG(T) primary(E). [BANG] { A = build_unary(p, AST_EXPR_NOT, &T, E); }
primary(A) ::= NOT_HIGH(T) primary(E). [BANG] { A = build_unary(p, AST_EXPR_NOT, &T, E); }
primary(A) ::= BINARY(T) primary(E). [BINARY] { A = build_unary(p, AST_EXPR_BINARY, &T, E); }
primary(A) ::= LP(T) expr(E) RP. { A = build_parens(p, &T, E); }
primary(A) ::= LP(T) expr(E) COMMA exprs(R) RP. { A = build_row(p, &T, E, R); }
primary(A) ::= ROW(T) LP expr(E) COMMA exprs(R) RP. { A = build_row(p, &T, E, R); }
primary(A) ::= query_parens(Q). [SUBQUERY] { A = build_subquery(p, AST_EXPR_SUBQUERY, NULL, Q); }
primary(A) ::= EXISTS(T) query_parens(Q). { A = build_subquery(p, AST_EXPR_EXISTS, &T, Q); }
primary(A) ::= LBRACE(T) IDENT(W) expr(E) RBRACE. { A = build_odbc(p, &T, &W, E); }
primary(A) ::= column(L) ARROW text(P). { A = build_arrow(p, AST_EXPR_JSON_EXTRACT, L, P); }
primary(A) ::= column(L) ARROW_TEXT text(P). { A = build_arrow(p, AST_EXPR_JSON_UNQUOTE, L, P); }
primary(A) ::= CASE(T) case_operand(O) whens(W) else_opt(E) END. { A = build_case(p, &T, O, W, E); }
primary(A) ::= CAST(T) LP expr(E) AS cast_type(Y) RP. { A = build_cast(p, &T, E, Y); }
primary(A) ::= CAST(T) LP expr(E) AS cast_type(Y) ARRAY RP. { A = build_cast(p, &T, E, Y); A->cast.is_array = true; }
primary(A) ::= CAST(T) LP expr(E) AT TIME zone_word text(Z) AS cast_type(Y) RP. { A = build_cast_zone(p, &T, E, Z, Y); }
zone_word ::= ZONE.
zone_word ::= ZONE INTERVAL.
primary(A) ::= CONVERT(T) LP expr(E) COMMA cast_type(Y) RP. { A = build_cast(p, &T, E, Y); }
primary(A) ::= CONVERT(T) LP expr(E) USING charset_name(N) RP. {
    A = build_unary(p, AST_EXPR_CONVERT_USING, &T, E);
    A->name = N; }
primary(A) ::= DEFAULT(T) LP column(C) RP. { A = build_unary(p, AST_EXPR_DEFAULT_OF, &T, C); }
primary(A) ::= VALUES(T) LP column(C) RP. { A = build_unary(p, AST_EXPR_VALUES_OF, &T, C); }
primary(A) ::= MATCH(T) match_columns(C) AGAINST LP term(E) match_mode(M) RP. {
    A = build_nary(p, AST_EXPR_MATCH, &T, E, C);
    A->match = M; }
primary(A) ::= call(A).

%type column {struct ast_expr *}
column(A) ::= IDENT(C). { A = build_column(p, NULL, NULL, &C); }
column(A) ::= IDENT(T) DOT IDENT(C). { A = build_column(p, NULL, &T, &C); }
column(A) ::= IDENT(S) DOT IDENT(T) DOT IDENT(C). { A = build_column(p, &S, &T, &C); }
column(A) ::= DOT IDENT(T) DOT IDENT(C). { A = build_column(p, NULL, &T, &C); }

%type parameter {struct ast_expr *}
parameter(A) ::= PARAMETER(T). { A = build_parameter(p, &T); }

%type literal {struct ast_expr *}
literal(A) ::= number_literal(A).
literal(A) ::= TEXT_STRING(T). { A = build_literal(p, &T); }
literal(A) ::= NATIONAL_STRING(T). { A = build_literal(p, &T); }
literal(A) ::= HEX_STRING(T). { A = build_literal(p, &T); }
literal(A) ::= BIT_STRING(T). { A = build_literal(p, &T); }
literal(A) ::= INTRODUCER(C) TEXT_STRING(T). { A = build_introduced(p, &C, &T); }
literal(A) ::= INTRODUCER(C) HEX_STRING(T). { A = build_introduced(p, &C, &T); }
literal(A) ::= INTRODUCER(C) BIT_STRING(T). { A = build_introduced(p, &C, &T); }
literal(A) ::= NULL(T). { A = build_literal_word(p, AST_LITERAL_NULL, &T); }
literal(A) ::= TRUE(T). { A = build_literal_word(p, AST_LITERAL_TRUE, &T); }
literal(A) ::= FALSE(T). { A = build_literal_word(p, AST_LITERAL_FALSE, &T); }
literal(A) ::= DATE_PREFIX(K) TEXT_STRING(T). { A = build_temporal(p, AST_LITERAL_DATE, &K, &T); }
literal(A) ::= TIME_PREFIX(K) TEXT_STRING(T). { A = build_temporal(p, AST_LITERAL_TIME, &K, &T); }
literal(A) ::= TIMESTAMP_PREFIX(K) TEXT_STRING(T). { A = build_temporal(p, AST_LITERAL_TIMESTAMP, &K, &T); }
%type number_literal {struct ast_expr *}
number_literal(A) ::= INTEGER_NUMBER(T). { A = build_literal(p, &T); }
number_literal(A) ::= DECIMAL_NUMBER(T). { A = build_literal(p, &T); }
number_literal(A) ::= FLOAT_NUMBER(T). { A = build_literal(p, &T); }
%type signed_literal {struct ast_expr *}
signed_literal(A) ::= literal(A).
signed_literal(A) ::= PLUS number_literal(E). { A = E; }
signed_literal(A) ::= MINUS(T) number_literal(E). { A = build_unary(p, AST_EXPR_NEGATE, &T, E); }

%type case_operand {struct ast_expr *}
case_operand(A) ::= . { A = NULL; }
case_operand(A) ::= expr(A).
%type whens {struct ast_exprs *}
whens(A) ::= WHEN expr(W) THEN expr(T). { A = build_exprs(p, NULL, W); build_exprs(p, A, T); }
whens(A) ::= whens(A) WHEN expr(W) THEN expr(T). { build_exprs(p, A, W); build_exprs(p, A, T); }
%type else_opt {struct ast_expr *}
else_opt(A) ::= . { A = NULL; }
else_opt(A) ::= ELSE expr(E). { A = E; }

%type match_columns {struct ast_exprs *}
match_columns(A) ::= match_list(A).
match_columns(A) ::= LP match_list(B) RP. { A = B; }
%type match_list {struct ast_exprs *}
match_list(A) ::= column(C). { A = build_exprs(p, NULL, C); }
match_list(A) ::= match_list(A) COMMA column(C). { build_exprs(p, A, C); }
match_mode(A) ::= . { A = AST_MATCH_DEFAULT; }
match_mode(A) ::= IN NATURAL LANGUAGE MODE. { A = AST_MATCH_NATURAL; }
match_mode(A) ::= IN NATURAL LANGUAGE MODE WITH QUERY EXPANSION. { A = AST_MATCH_NATURAL_EXPANSION; }
match_mode(A) ::= IN BOOLEAN MODE. { A = AST_MATCH_BOOLEAN; }
match_mode(A) ::= WITH QUERY EXPANSION. { A = AST_MATCH_EXPANSION; }

/* Function calls. An ordinary function matches IDENT LP ... RP and needs no rule of its own. */
%type call {struct ast_expr *}
call(A) ::= plain_call(A).
call(A) ::= plain_call(C) nth_from(F) null_treatment(N) OVER over(W). {
    A = build_over(p, C, W);
    A->call.details->ignore_nulls = N;
    A->call.details->from_last = F; }
nth_from(A) ::= . { A = 0; }
nth_from(A) ::= FROM_FIRST FIRST. { A = 0; }
nth_from(A) ::= FROM_FIRST LAST. { A = 1; }
null_treatment(A) ::= . { A = 0; }
null_treatment(A) ::= RESPECT_NULLS NULLS. { A = 0; }
null_treatment(A) ::= IGNORE_NULLS NULLS. { A = 1; }
%type over {struct ast_window *}
over(A) ::= ident(N). { A = build_new(p, struct ast_window); A->name = N; A->is_reference = true; }
over(A) ::= window_spec(A).

%type plain_call {struct ast_expr *}
plain_call(A) ::= IDENT(F) LP RP. { A = build_call(p, NULL, &F, NULL); }
plain_call(A) ::= IDENT(F) LP exprs(E) RP. { A = build_call(p, NULL, &F, E); }
plain_call(A) ::= IDENT(F) LP named_exprs(E) RP. { A = build_call_named(p, &F, E); }
plain_call(A) ::= IDENT(F) LP STAR(T) RP. { A = build_call_star(p, &F, &T); }
plain_call(A) ::= IDENT(F) LP ALL exprs(E) RP. { A = build_call(p, NULL, &F, E); }
plain_call(A) ::= IDENT(F) LP aggregate_args(G) RP. { A = build_call_aggregate(p, &F, G); }
plain_call(A) ::= IDENT(S) DOT IDENT(F) LP RP. { A = build_call(p, &S, &F, NULL); }
plain_call(A) ::= IDENT(S) DOT IDENT(F) LP exprs(E) RP. { A = build_call(p, &S, &F, E); }
plain_call(A) ::= function_word(F) LP RP. { A = build_call(p, NULL, &F, NULL); }
plain_call(A) ::= function_word(F) LP exprs(E) RP. { A = build_call(p, NULL, &F, E); }
plain_call(A) ::= MOD(F) LP expr(L) COMMA expr(R) RP. { A = build_start_at(p, build_binary(p, AST_EXPR_MODULO, L, R), F.data); }
plain_call(A) ::= INTERVAL_CALL(F) LP exprs(E) RP. { A = build_call(p, NULL, &F, E); }
plain_call(A) ::= CLOCK_WORD(F). { A = build_call(p, NULL, &F, NULL); }
plain_call(A) ::= CLOCK_WORD(F) LP RP. { A = build_call(p, NULL, &F, NULL); }
plain_call(A) ::= CLOCK_WORD(F) LP exprs(E) RP. { A = build_call(p, NULL, &F, E); }
plain_call(A) ::= NOW_WORD(F). { A = build_call(p, NULL, &F, NULL); }
plain_call(A) ::= NOW_WORD(F) LP RP. { A = build_call(p, NULL, &F, NULL); }
plain_call(A) ::= NOW_WORD(F) LP exprs(E) RP. { A = build_call(p, NULL, &F, E); }
plain_call(A) ::= CURRENT_USER(F). { A = build_call(p, NULL, &F, NULL); }
plain_call(A) ::= CURRENT_USER(F) LP RP. { A = build_call(p, NULL, &F, NULL); }
plain_call(A) ::= CHAR(F) LP exprs(E) RP. { A = build_call(p, NULL, &F, E); }
plain_call(A) ::= CHAR(F) LP exprs(E) USING charset_name(N) RP. {
    A = build_list_node(p, AST_EXPR_CHAR_USING, &F, E);
    A->name = N; }
plain_call(A) ::= DATE_ADD(F) LP expr(L) COMMA INTERVAL expr(E) unit(U) RP. {
    A = build_interval_call(p, &F, L, E, U); }
plain_call(A) ::= DATE_ADD(F) LP expr(L) COMMA expr(E) RP. { A = build_interval_call(p, &F, L, E, AST_UNIT_DAY); }
plain_call(A) ::= EXTRACT(F) LP unit(U) FROM expr(E) RP. {
    A = build_unary(p, AST_EXPR_EXTRACT, &F, E);
    A->unit = (uint8_t)U; }
plain_call(A) ::= POSITION(F) LP term(L) IN expr(R) RP. { A = build_start_at(p, build_binary(p, AST_EXPR_POSITION, L, R), F.data); }
plain_call(A) ::= SUBSTRING(F) LP exprs(E) RP. { A = build_call(p, NULL, &F, E); }
plain_call(A) ::= SUBSTRING(F) LP expr(S) FROM expr(X) RP. {
    A = build_call(p, NULL, &F, build_exprs(p, build_exprs(p, NULL, S), X)); }
plain_call(A) ::= SUBSTRING(F) LP expr(S) FROM expr(X) FOR expr(Y) RP. {
    A = build_call(p, NULL, &F, build_exprs(p, build_exprs(p, build_exprs(p, NULL, S), X), Y)); }
plain_call(A) ::= TRIM(F) LP expr(E) RP. { A = build_trim(p, &F, AST_TRIM_BOTH, E, NULL); }
plain_call(A) ::= TRIM(F) LP expr(R) FROM expr(E) RP. { A = build_trim(p, &F, AST_TRIM_BOTH, E, R); }
plain_call(A) ::= TRIM(F) LP trim_side(S) FROM expr(E) RP. { A = build_trim(p, &F, S, E, NULL); }
plain_call(A) ::= TRIM(F) LP trim_side(S) expr(R) FROM expr(E) RP. { A = build_trim(p, &F, S, E, R); }
plain_call(A) ::= TIMESTAMPADD(F) LP one_unit(U) COMMA expr(L) COMMA expr(R) RP. {
    A = build_start_at(p, build_interval(p, AST_EXPR_TIMESTAMP_ADD, L, R, U), F.data); }
plain_call(A) ::= TIMESTAMPDIFF(F) LP one_unit(U) COMMA expr(L) COMMA expr(R) RP. {
    A = build_start_at(p, build_interval(p, AST_EXPR_TIMESTAMP_DIFF, L, R, U), F.data); }
plain_call(A) ::= GET_FORMAT(F) LP format_word(W) COMMA expr(E) RP. {
    A = build_unary(p, AST_EXPR_GET_FORMAT, &F, E);
    A->name = slice_of(W.data, W.size); }
plain_call(A) ::= WEIGHT_STRING(F) LP expr(E) RP. { A = build_unary(p, AST_EXPR_WEIGHT_STRING, &F, E); }
plain_call(A) ::= WEIGHT_STRING(F) LP expr(E) AS cast_type(Y) RP. {
    A = build_unary(p, AST_EXPR_WEIGHT_STRING, &F, E);
    A->cast.type = Y; }
plain_call(A) ::= WEIGHT_STRING(F) LP expr(E) COMMA expr(X) COMMA expr(Y) COMMA expr(Z) RP. {
    A = build_call(p, NULL, &F, build_exprs(p, build_exprs(p, build_exprs(p, build_exprs(p, NULL, E), X), Y), Z)); }
plain_call(A) ::= JSON_VALUE(F) LP expr(L) COMMA expr(R) returning_opt(Y) json_on(O) RP. {
    A = build_binary(p, AST_EXPR_JSON_VALUE, L, R);
    build_start_at(p, A, F.data);
    A->cast.type = Y;
    A->cast.json = O; }
%type returning_opt {struct ast_type *}
returning_opt(A) ::= . { A = NULL; }
returning_opt(A) ::= RETURNING cast_type(Y). { A = Y; }
%type format_word {struct token}
format_word(A) ::= DATE|TIME|DATETIME|TIMESTAMP(T). { A = T; }
trim_side(A) ::= BOTH. { A = AST_TRIM_BOTH; }
trim_side(A) ::= LEADING. { A = AST_TRIM_LEADING; }
trim_side(A) ::= TRAILING. { A = AST_TRIM_TRAILING; }
%type function_word {struct token}
function_word(A) ::= IF|LEFT|RIGHT|REPLACE|INSERT|REPEAT|DATABASE|FUNCTION_WORD(T). { A = T; }

/* Arguments with aliases, as in f(1 AS a). MySQL accepts them only for loadable functions. */
%type named_exprs {struct ast_exprs *}
named_exprs(A) ::= exprs(A) select_alias.
named_exprs(A) ::= named_exprs(A) COMMA expr(E). { build_exprs(p, A, E); }
named_exprs(A) ::= named_exprs(A) COMMA expr(E) select_alias. { build_exprs(p, A, E); }

%type aggregate_args {struct aggregate_args *}
aggregate_args(A) ::= exprs(E) aggregate_tail(T). { A = T; A->args = *E; }
aggregate_args(A) ::= DISTINCT exprs(E). { A = build_aggregate(p, NULL); A->args = *E; A->is_distinct = true; }
aggregate_args(A) ::= DISTINCT exprs(E) aggregate_tail(T). { A = T; A->args = *E; A->is_distinct = true; }
%type aggregate_tail {struct aggregate_args *}
aggregate_tail(A) ::= order(O). { A = build_aggregate(p, O); }
aggregate_tail(A) ::= order(O) SEPARATOR text(S). {
    A = build_aggregate(p, O);
    A->has_separator = true;
    A->separator = S; }
aggregate_tail(A) ::= SEPARATOR text(S). { A = build_aggregate(p, NULL); A->has_separator = true; A->separator = S; }

unit(A) ::= one_unit(U). { A = U; }
unit(A) ::= SECOND_MICROSECOND|MINUTE_MICROSECOND|MINUTE_SECOND|HOUR_MICROSECOND|HOUR_SECOND
        |HOUR_MINUTE|DAY_MICROSECOND|DAY_SECOND|DAY_MINUTE|DAY_HOUR|YEAR_MONTH(T). {
    A = build_unit(&T); }
one_unit(A) ::= MICROSECOND|SECOND|MINUTE|HOUR|DAY|WEEK|MONTH|QUARTER|YEAR(T). {
    A = build_unit(&T); }

/* ---- Data types ---- */

%type length_opt {struct type_size}
length_opt(A) ::= . { A = (struct type_size){0}; }
length_opt(A) ::= LP number(N) RP. { A = build_type_size(N); }
%type precision_opt {struct type_size}
precision_opt(A) ::= length_opt(A).
precision_opt(A) ::= LP number(N) COMMA number(D) RP. { A = build_type_precision(p, N, D); }

%type type {struct ast_type *}
type(A) ::= type_word(K) precision_opt(S). { A = build_type(p, K, S); }
type(A) ::= DOUBLE precision_opt(S). { A = build_type(p, AST_TYPE_DOUBLE, S); }
type(A) ::= DOUBLE PRECISION precision_opt(S). { A = build_type(p, AST_TYPE_DOUBLE, S); }
type(A) ::= CHAR length_opt(S). { A = build_type(p, AST_TYPE_CHAR, S); }
type(A) ::= CHAR VARYING length_opt(S). { A = build_type(p, AST_TYPE_VARCHAR, S); }
type(A) ::= national_char length_opt(S). { A = build_type_national(p, AST_TYPE_CHAR, S); }
type(A) ::= national_varchar length_opt(S). { A = build_type_national(p, AST_TYPE_VARCHAR, S); }
type(A) ::= BINARY length_opt(S). { A = build_type(p, AST_TYPE_BINARY, S); }
type(A) ::= LONG. [LOWEST] { A = build_type(p, AST_TYPE_MEDIUMTEXT, (struct type_size){0}); }
type(A) ::= LONG VARBINARY. { A = build_type(p, AST_TYPE_MEDIUMBLOB, (struct type_size){0}); }
type(A) ::= LONG VARCHAR. { A = build_type(p, AST_TYPE_MEDIUMTEXT, (struct type_size){0}); }
type(A) ::= LONG CHAR VARYING. { A = build_type(p, AST_TYPE_MEDIUMTEXT, (struct type_size){0}); }
type(A) ::= ENUM LP members(V) RP. { A = build_type_values(p, AST_TYPE_ENUM, V); }
type(A) ::= SET LP members(V) RP. { A = build_type_values(p, AST_TYPE_SET, V); }
type(A) ::= SERIAL. { A = build_type(p, AST_TYPE_SERIAL, (struct type_size){0}); }
type(A) ::= VECTOR(T) length_opt(S). { A = build_type_vector(p, &T, S); }
/* The binlog has this form, with all but the first word in a comment that MySQL ignores. */
type(A) ::= BLOB(T) VECTOR length_opt(S). { A = build_type_vector(p, &T, S); }
type(A) ::= type(A) UNSIGNED. { A->is_unsigned = true; }
type(A) ::= type(A) SIGNED.
type(A) ::= type(A) ZEROFILL. { A->is_zerofill = true; }
type(A) ::= type(A) charset_word charset_name(N). { A->charset = N; }
type(A) ::= type(A) BINARY. { A->is_binary = true; }
type(A) ::= type(A) BYTE. { build_type_byte(A); }
type(A) ::= type(A) ASCII. { A->charset = SLICE_LITERAL("latin1"); }
type(A) ::= type(A) UNICODE. { A->charset = SLICE_LITERAL("ucs2"); }

%type members {struct ast_identifiers *}
members(A) ::= any_text(T). { A = build_identifiers(p, NULL, T); }
members(A) ::= members(A) COMMA any_text(T). { build_identifiers(p, A, T); }

national_char ::= NCHAR.
national_char ::= NATIONAL CHAR.
national_varchar ::= NVARCHAR.
national_varchar ::= NATIONAL VARCHAR.
national_varchar ::= NATIONAL CHAR VARYING.
national_varchar ::= NCHAR VARCHAR.
national_varchar ::= NCHAR VARYING.

type_word(A) ::= TINYINT|SMALLINT|MEDIUMINT|INT|BIGINT|FIXED|DECIMAL|FLOAT|BIT|BOOLEAN|DATE|TIME
        |DATETIME|TIMESTAMP|YEAR|VARCHAR|VARBINARY|TINYTEXT|TEXT|MEDIUMTEXT|LONGTEXT|TINYBLOB|MEDIUMBLOB
        |LONGBLOB|JSON|GEOMETRY|POINT|LINESTRING|POLYGON|MULTIPOINT|MULTILINESTRING|MULTIPOLYGON
        |GEOMETRYCOLLECTION(T). { A = build_type_word(&T); }
type_word(A) ::= BLOB(T). { A = build_type_word(&T); }

%type cast_type {struct ast_type *}
cast_type(A) ::= cast_word(K) precision_opt(S). { A = build_type(p, K, S); }
cast_type(A) ::= cast_char(A).
cast_type(A) ::= national_char length_opt(S). { A = build_type_national(p, AST_TYPE_CHAR, S); }
cast_type(A) ::= SIGNED int_opt. { A = build_type(p, AST_TYPE_SIGNED, (struct type_size){0}); }
cast_type(A) ::= UNSIGNED int_opt. { A = build_type(p, AST_TYPE_UNSIGNED, (struct type_size){0}); }
int_opt ::= .
int_opt ::= INT.
%type cast_char {struct ast_type *}
cast_char(A) ::= CHAR length_opt(S). { A = build_type(p, AST_TYPE_CHAR, S); }
cast_char(A) ::= cast_char(A) charset_word charset_name(N). { A->charset = N; }
cast_char(A) ::= cast_char(A) BINARY. { A->is_binary = true; }
cast_char(A) ::= cast_char(A) BYTE. { build_type_byte(A); }
cast_char(A) ::= cast_char(A) ASCII. { A->charset = SLICE_LITERAL("latin1"); }
cast_char(A) ::= cast_char(A) UNICODE. { A->charset = SLICE_LITERAL("ucs2"); }
cast_word(A) ::= DOUBLE(T). { A = build_type_word(&T); }
cast_word(A) ::= DOUBLE PRECISION. { A = AST_TYPE_DOUBLE; }
cast_word(A) ::= BINARY|DATE|TIME|DATETIME|YEAR|DECIMAL|FLOAT|JSON|POINT|LINESTRING|POLYGON|MULTIPOINT
        |MULTILINESTRING|MULTIPOLYGON|GEOMETRYCOLLECTION(T). { A = build_type_word(&T); }
