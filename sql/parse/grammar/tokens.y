/* sql/parse/grammar/tokens.y: the tokens, precedences and basic rules of the MySQL 8.4 grammar.
 *
 * The files in this folder form one LALR(1) grammar for the Lemon parser generator. The build
 * concatenates them in the order given in sql/parse/meson.build. Line numbers in Lemon's messages
 * refer to the concatenated file, grammar.y in the build directory.
 *
 * Actions only create and fill the nodes of sql/parse/ast.h. Any further logic belongs in a
 * function of sql/parse/ast_build.h. Names, types and privileges are left to the binder.
 *
 *   (TOKENS-1) A keyword that is not reserved falls back to IDENT wherever no rule accepts the
 *       keyword. Where both readings are possible, parse_refine in parse.c looks further ahead to
 *       choose. For example, ANY is a keyword only before '('.
 *   (TOKENS-2) A JOIN without a condition has lower precedence than JOIN and ON, so the parser
 *       first joins b to c in "a JOIN b JOIN c ON x". build_join_bare then rotates the tree so that
 *       it reads from left to right.
 *
 * Expressions have the same layers as in MySQL: expr (AND, OR, NOT, IS TRUE), comparison (=, IS
 * NULL), predicate (IN, LIKE, BETWEEN), term (arithmetic) and primary. Precedence decides only
 * within a layer. The rules that lead from one layer to the next have the precedence of ASSIGN, the
 * lowest operator, so the parser shifts an operator before it leaves a layer.
 *
 * A parenthesized query is the same nonterminal everywhere. NESTED_QUERY has higher precedence than
 * SUBQUERY, so "((select 1))" is a query in two pairs of parentheses and not a parenthesized
 * expression.
 */
%name Grammar
%token_prefix TOKEN_
%token_type {struct token}
%extra_context {struct parser *p}
%stack_size 1000
%start_symbol input
%default_type {int}

%include {
#include "sql/parse/ast_build.h"
#include "sql/parse/grammar.h"
}

%syntax_error { build_syntax_error(p, &TOKEN); }
%stack_overflow { build_stack_error(p); }

/* ---- Operator precedence, from lowest to highest ---- */

%nonassoc LOWEST.
%nonassoc INTO COMMA CHAR.
%left CONDITIONLESS_JOIN.
%left JOIN INNER CROSS STRAIGHT_JOIN NATURAL LEFT RIGHT ON USING.
%nonassoc SUBQUERY.
%nonassoc NESTED_QUERY.
%left UNION EXCEPT.
%left INTERSECT.
%right ASSIGN.
%left OR.
%left XOR.
%left AND.
%left BETWEEN CASE WHEN THEN ELSE.
%left EQ NULL_SAFE_EQ GE GT LE LT NE IS LIKE REGEXP IN MEMBER SOUNDS ESCAPE.
%left PIPE.
%left AMPERSAND.
%left SHIFT_LEFT SHIFT_RIGHT.
%left PLUS MINUS.
%left STAR SLASH PERCENT DIV MOD.
%left CARET.
%left CONCAT.
%left NEGATION TILDE.
%right NOT NOT_HIGH BANG.
%left BINARY COLLATE.
%left INTERVAL.
%left LP RP KEY.

/* RESERVED is a reserved word without a token of its own. ILLEGAL is input that the lexer rejects.
 */
%token RESERVED ILLEGAL.

/* An empty quoted identifier. It is valid only as a column alias, or as the value "" in SET under
 * ANSI_QUOTES. */
%token EMPTY_NAME.

/* These keywords are not reserved, so they act as identifiers where no rule accepts the keyword
 * (TOKENS-1). */
%fallback IDENT
    ACCOUNT ACTION ADMIN AFTER AGAINST ALGORITHM ALWAYS ANY ARRAY ASCII AT ATTRIBUTE AUTO_ID_CACHE
    AUTOEXTEND_SIZE AUTO_INCREMENT AVG_ROW_LENGTH BACKUP BEGIN BINLOG BIT BOOLEAN BTREE BUCKETS
    BYTE CASCADED CAST CHAIN CHANGED CHANNEL CHARSET CHECKSUM CIPHER CLONE COALESCE CODE COLLATION
    COLUMNS COLUMN_FORMAT COMMENT COMMIT COMMITTED COMPRESSION CONCURRENT CONNECTION CONSISTENT
    CURRENT DATA DATE DATETIME DATE_ADD DAY DEALLOCATE DEFINER DELAY_KEY_WRITE DIRECTORY DISABLE
    DISCARD DO DUMPFILE DUPLICATE ENABLE ENCRYPTION END ENFORCED ENGINE ENGINES ENGINE_ATTRIBUTE
    ENUM ERROR ERRORS ESCAPE EVENT EVENTS EXCHANGE EXCLUDE EXECUTE EXPANSION EXPIRE EXPORT EXTENDED
    EXTRACT FAILED_LOGIN_ATTEMPTS FAST FIRST FIXED FLUSH FOLLOWING FORMAT_EQ FULL GEOMETRY
    GEOMETRYCOLLECTION GET_FORMAT GLOBAL GRANTS HANDLER HASH HELP HISTOGRAM HISTORY HOSTS HOUR
    IDENTIFIED IMPORT INDEXES INSERT_METHOD INSTANCE INVISIBLE INVOKER ISOLATION ISSUER JSON
    JSON_VALUE KEY_BLOCK_SIZE LANGUAGE LAST LESS LEVEL LINESTRING LIST LOCAL LOCKED LOG LOGS
    MASTER MAX_CONNECTIONS_PER_HOUR MAX_QUERIES_PER_HOUR MAX_ROWS MAX_UPDATES_PER_HOUR
    MAX_CPU_PERCENT MAX_STORED_BYTES MAX_TRANSACTION_BYTES
    MAX_USER_CONNECTIONS MEDIUM MEMBER MICROSECOND MIGRATE MINUTE MIN_ROWS MODE MODIFY MONTH
    MULTILINESTRING MULTIPOINT MULTIPOLYGON MUTEX NAMES NATIONAL NCHAR NESTED NEVER NO NODEGROUP
    NONE NOWAIT NULLS NVARCHAR OFFSET OLD ONE ONLY OPEN OPTIONAL ORDINALITY OTHERS PACK_KEYS PARSER
    PARSE_TREE PARTIAL PARTITIONING PARTITIONS PASSWORD PASSWORD_LOCK_TIME PATH PERSIST
    PERSIST_ONLY PHASE PLUGINS POINT POLYGON POSITION PRECEDING PREPARE PRIVILEGES PROCESSLIST
    PROFILE PROFILES PROXY QUARTER QUERY QUICK RANDOM REBUILD RECOVER RELAYLOG REMOVE REORGANIZE
    REPAIR REPEATABLE REPLICA REPLICAS RESET RESPECT_NULLS RESTART RESUME RETAIN RETURNING REUSE
    ROLE ROLLBACK ROLLUP ROW_FORMAT RTREE SAVEPOINT SECOND SECONDARY SECONDARY_ENGINE
    SECONDARY_ENGINE_ATTRIBUTE SECURITY SERIAL SERIALIZABLE SESSION SHARD_KEY SHARD_RUN_LENGTH SHARE
    SHUTDOWN SIGNED SIMPLE WORD_RULES PLAIN_COMMENT AUTO CACHE LEAVES CONFLICTS FLASHBACK
    SKIP SLAVE SNAPSHOT SOUNDS SQL_BUFFER_RESULT SQL_NO_CACHE SRID START STATS_AUTO_RECALC
    STATS_PERSISTENT STATS_SAMPLE_PAGES STATUS STORAGE SUBJECT SUBPARTITION SUBPARTITIONS
    SUBSTRING SUSPEND TABLES TABLESPACE TABLE_CHECKSUM TEMPORARY TEXT THAN TIES TIME TIMESTAMP
    TIMESTAMPADD TIMESTAMPDIFF TRANSACTION TRIGGERS TRIM TRUNCATE TYPE UNBOUNDED UNCOMMITTED
    UNICODE UNKNOWN UPGRADE USER USER_CALL USE_FRM VALIDATION VALUE VARIABLES VECTOR VIEW VISIBLE
    WARNINGS WEEK WEIGHT_STRING WITHOUT WORK X509 XA XID XML YEAR ZONE.

input ::= statement end.
input ::= EXPRESSION_START expr(E) END_OF_INPUT. { p->expr = E; }
input ::= TYPE_START type(T) END_OF_INPUT. { p->type = T; }
input ::= TYPE_START type(T) COLLATE collation_name(N) END_OF_INPUT. { p->type = T; T->collation = N; }
input ::= SETTING_START set_item(I) END_OF_INPUT. { p->setting = I; }
end ::= SEMICOLON.
end ::= END_OF_INPUT.

/* ---- Identifiers, literals and optional keywords ---- */
%type ident {struct slice}
ident(A) ::= IDENT(T). { A = build_identifier(p, &T); }
%type database_name {struct slice}
database_name(A) ::= IDENT(T). { A = build_qualifier(p, &T); }
%type ident_or_text {struct slice}
ident_or_text(A) ::= ident(A).
ident_or_text(A) ::= TEXT_STRING(T). { A = build_string(p, &T); }
%type text {struct slice}
text(A) ::= TEXT_STRING(T). { A = build_string(p, &T); }
%type any_text {struct slice}
any_text(A) ::= text(A).
any_text(A) ::= HEX_STRING(T). { A = build_literal(p, &T)->literal.text; }
any_text(A) ::= BIT_STRING(T). { A = build_literal(p, &T)->literal.text; }
%type number {uint64_t}
number(A) ::= INTEGER_NUMBER(T). { A = build_number(p, &T); }
number(A) ::= HEX_STRING(T). { A = build_number(p, &T); }
%type table_name {struct ast_name *}
table_name(A) ::= IDENT(T). { A = build_name(p, NULL, &T); }
table_name(A) ::= IDENT(S) DOT IDENT(T). { A = build_name(p, &S, &T); }
table_name(A) ::= EMPTY_NAME. { A = build_new(p, struct ast_name); build_mysql_error(p, ER_WRONG_TABLE_NAME, ""); }
table_name(A) ::= DOT IDENT(T). { A = build_name(p, NULL, &T); }
%type program_name {struct ast_name *}
program_name(A) ::= IDENT(T). { A = build_program_name(p, NULL, &T); }
program_name(A) ::= IDENT(S) DOT IDENT(T). { A = build_program_name(p, &S, &T); }
program_name(A) ::= EMPTY_NAME. { A = build_new(p, struct ast_name); build_mysql_error(p, ER_WRONG_TABLE_NAME, ""); }
program_name(A) ::= DOT IDENT(T). { A = build_program_name(p, NULL, &T); }
%type table_names {struct ast_names *}
table_names(A) ::= table_name(N). { A = build_names(p, NULL, N); }
table_names(A) ::= table_names(A) COMMA table_name(N). { build_names(p, A, N); }
%type idents {struct ast_identifiers *}
idents(A) ::= ident(I). { A = build_identifiers(p, NULL, I); }
idents(A) ::= idents(A) COMMA ident(I). { build_identifiers(p, A, I); }
%type ident_list_opt {struct ast_identifiers *}
ident_list_opt(A) ::= . { A = build_identifiers_empty(p); }
ident_list_opt(A) ::= LP idents(B) RP. { A = B; }
%type charset_name {struct slice}
charset_name(A) ::= ident_or_text(A).
charset_name(A) ::= BINARY. { A = SLICE_LITERAL("binary"); }

charset_word ::= CHAR SET.
charset_word ::= CHARSET.
%type collation_name {struct slice}
collation_name(A) ::= ident_or_text(A). { build_check_collation(p, A); }
collation_name(A) ::= BINARY. { A = SLICE_LITERAL("binary"); }

equal_opt ::= .
equal_opt ::= EQ.
assign_word ::= EQ.
assign_word ::= ASSIGN.
as_opt ::= .
as_opt ::= AS.

if_exists(A) ::= . { A = 0; }
if_exists(A) ::= IF EXISTS. { A = 1; }
if_not_exists(A) ::= . { A = 0; }
if_not_exists(A) ::= IF not EXISTS. { A = 1; }

not ::= NOT.
not ::= NOT_HIGH.
