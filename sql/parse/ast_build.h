/* sql/parse/ast_build.h: the parser's state, and the node constructors that grammar actions call.
 *
 * This header is private to sql/parse/. A function that appends to a list creates the list if it is
 * passed NULL, and returns it. No function here returns an error. A failure is recorded by
 * build_error or one of its wrappers, which sets p->is_failed, and the parser stops at the next
 * token. The function still returns a valid node, so actions need no error checks.
 */
#ifndef SQL_PARSE_AST_BUILD_H
#define SQL_PARSE_AST_BUILD_H

#include "row/mysql_error.h"
#include "sql/parse/lexer.h"
#include "sql/parse/lift.h"
#include "sql/parse/packed_rows.h"
#include "sql/parse/parse.h"

struct steps_parser;

/* A replacement in the SQL text of a stored program's statement, such as a ? for a variable name.
 * The `size` bytes at `from` are replaced by `text`. */
struct text_edit {
    const uint8_t *from;
    size_t size;
    struct slice text;
};
struct text_edits {
    struct text_edit *items;
    uint32_t count, capacity;
};

/* The state of one run of the parser. It lives on the caller's stack. */
struct parser {
    struct arena *arena;
    struct slice text;
    size_t offset; /* The offset in `text` at which the statement starts. */
    struct lexer lexer;
    struct lift lift;
    const uint8_t *end; /* The end of the last token that the parser has shifted. */
    /* For the last shifted token and for the lookahead token: the position among the literals that
     * the plan cache replaces by parameters, or AST_NOT_LIFTED for any other token. */
    uint32_t ordinal, ordinal_ahead;
    uint32_t parameter_count, literal_count;
    /* All user variable nodes share this list. It is NULL until the first variable is parsed. */
    struct ast_assigned_variables *assigned_variables;
    bool is_done, is_failed;
    uint8_t format_level; /* For these three, see struct parse_input. */
    uint8_t (*function_level)(struct slice name);
    bool was_accepted;
    struct parse_qualifiers *qualifiers; /* That of struct parse_input. */
    /* A synthetic first token that makes the grammar parse an expression, a type or a SET item. 0
     * for a statement. */
    uint16_t start;
    bool is_cancelled, is_packed_misplaced;
    uint32_t token_count; /* The tokens read since the fiber last yielded. */
    struct waiter *waiter;
    struct packed_walk packed_walk;
    struct ast_packed_runs packed;
    /* The number of VALUES rows that the grammar has accepted in packed form, that is as runs of
     * literals without syntax nodes. */
    uint32_t packed_row_count;
    struct parse_result *result;
    struct ast_statement *statement;
    struct ast_expr *expr;
    struct ast_type *type;
    struct ast_setting *setting;
    /* The next fields are used while parsing one statement or expression (a part) of a stored
     * program (ast_build_routine.c). Otherwise `routine` is NULL. */
    struct steps_parser *routine;
    const uint8_t *stop; /* Where this statement or expression ends, or NULL if it ends at a ';'. */
    const uint8_t *content_end; /* The end of the last token other than ';'. */
    struct text_edits edits;
    struct ast_fragment fragment;
    struct ast_targets targets; /* The variables of an INTO clause. */
    /* Grammar rules fill in the remaining fields as they are reduced. One copy suffices, because
     * these constructs do not nest. */
    struct slice written_table; /* The name of the last table, before it was folded. */
    enum ast_scope set_scope;   /* The last keyword such as GLOBAL in the list of a SET. */
    struct ast_insert *insert;
    struct ast_column *column;
    struct ast_key *key;
    struct ast_alter_table *alter_table;
    bool is_first; /* The FIRST or AFTER clause of a column in ALTER TABLE. */
    struct slice after;
    struct slice algorithm, lock; /* The options of CREATE INDEX and DROP INDEX. */
    struct ast_local_clauses local_clauses;
    struct ast_user user;
    struct ast_explain explain;
    struct ast_statement *explained;
    struct ast_identifiers options; /* The options of CHECK TABLE and similar statements. */
    struct slice channel;
    bool has_replaced, retain_current;
    struct slice replaced;
    bool show_full, show_has_like;
    struct slice show_schema, show_like;
    struct ast_expr *show_where;
};

/* Feeds the tokens from `next` to the generated parser until the statement ends or an error occurs.
 * It is defined in grammar/feed.y. */
void grammar_run(struct parser *p, struct token (*next)(struct parser *));
/* Records that the parser has shifted the token, so that new nodes know where their source text
 * ends. */
void build_shifted(struct parser *p, const struct token *token);

#define build_new(p, type) arena_new((p)->arena, type)

/* ---- Errors ---- */

/* Records ER_PARSE_ERROR (1064), quoting the SQL text from the token on. */
void build_syntax_error(struct parser *p, const struct token *token);
/* Records ER_PARSE_ERROR (1064) for a statement that is nested too deeply. */
void build_stack_error(struct parser *p);
/* Records an error with a custom message. Only the first error of a parse is kept. */
void build_error(struct parser *p, uint16_t number, const char *format, ...) PRINTF_LIKE(3, 4);
/* Records an error with its standard message from mysql_error.def, filled in from the arguments. */
void build_mysql_error(struct parser *p, enum mysql_error number, ...);
/* Fails if the collation needs a higher format level than the cluster has. */
void build_check_collation(struct parser *p, struct slice name);
/* Returns the depth of a node whose deepest child has `depth`. Records an error if that exceeds
 * AST_DEPTH_MAX. */
uint16_t build_depth(struct parser *p, uint16_t depth);

/* ---- Lists, names and strings (ast_build.c) ---- */

/* The next structs are intermediate values that one grammar rule passes to another. A value above
 * 16 bytes is passed by pointer, to keep the entries of the parser's stack small. */
struct type_size {
    uint32_t length;
    uint16_t decimals;
    bool has_length, has_decimals;
};
struct key_name {
    struct slice name;
    enum ast_key_method method;
};
struct group_clause {
    struct ast_orders by;
    bool has_rollup;
};
struct json_answer {
    enum ast_json_on on;
    struct ast_expr *value;
};
struct aggregate_args {
    struct ast_exprs args;
    struct ast_orders order;
    bool is_distinct, has_separator;
    struct slice separator;
};

/* Appends a zeroed item to a list and returns the item. `list` must point to the list's fields
 * items, count and capacity, in that order. */
void *build_push(struct parser *p, void *list, size_t item_size);
/* Notes that the token begins one of the statement's local_clauses. */
void build_local_clause(struct parser *p, const struct token *token);
struct slice build_identifier(struct parser *p, const struct token *token);
/* Returns the name of a database, table or table alias as the tree stores it (NAME-CASE-1). */
struct slice build_folded(struct parser *p, struct slice name);
/* Returns the name of a database, alone or as a qualifier, and notes its place. */
struct slice build_qualifier(struct parser *p, const struct token *schema);
/* Works like build_name, but keeps the case of the stored program's own name. */
struct ast_name *build_program_name(struct parser *p, const struct token *schema,
                                    const struct token *object);
struct slice build_string(struct parser *p, const struct token *token);
struct slice build_at_name(struct parser *p, const struct token *token);
uint64_t build_number(struct parser *p, const struct token *token);
struct ast_name *build_name(struct parser *p, const struct token *schema,
                            const struct token *object);
struct ast_names *build_names(struct parser *p, struct ast_names *list,
                              const struct ast_name *name);
struct ast_identifiers *build_identifiers(struct parser *p, struct ast_identifiers *list,
                                          struct slice name);
struct ast_identifiers *build_identifiers_empty(struct parser *p);
struct slice build_upper(struct parser *p, struct slice text);
/* Appends the token's text, in upper case, to the list. */
struct ast_identifiers *build_words(struct parser *p, struct ast_identifiers *list,
                                    const struct token *token);
/* Returns the words joined by single spaces. */
struct slice build_joined_words(struct parser *p, const struct ast_identifiers *words);
/* Makes `node` the result of the parse, as a statement of the given enum ast_kind. */
void build_statement(struct parser *p, int kind, void *node);
/* Returns a statement node that is nested in another statement, as in EXPLAIN. */
struct ast_statement *build_inner(struct parser *p, int kind, void *node);

/* ---- Names that may be variables of a stored program (ast_build_routine.c) ---- */

/* Returns a parameter node if the name is a variable of the stored program, and otherwise `column`
 * itself. */
struct ast_expr *build_operand(struct parser *p, struct ast_expr *column);
struct ast_expr *build_limit_variable(struct parser *p, const struct token *name);
struct ast_into *build_into_variables(struct parser *p, const struct token *start,
                                      const struct ast_exprs *variables);
/* Adds an alias to the stored text of a select item that contains a variable. Replacing the
 * variable by ? would otherwise change the name of the result column. */
void build_keep_name(struct parser *p, const struct ast_select_item *item);

/* ---- Mapping keywords to enum values (ast_build_word.c) ---- */

int build_unit(const struct token *word);        /* Returns an enum ast_interval_unit. */
int build_type_word(const struct token *word);   /* Returns an enum ast_type_kind. */
int build_comparator(const struct token *word);  /* Returns an enum ast_expr_kind. */
int build_select_word(const struct token *word); /* Returns an enum ast_select_option. */
/* Returns the enum ast_option_kind of a table option, and records its clause if that is local. */
int build_option_word(struct parser *p, const struct token *word);

/* ---- Expressions (ast_build_expr.c) ---- */

struct ast_exprs *build_exprs(struct parser *p, struct ast_exprs *list, struct ast_expr *expr);
/* Sets the expression's source text to run from `start` to the last shifted token, and returns
 * `expr`. */
struct ast_expr *build_start_at(struct parser *p, struct ast_expr *expr, const uint8_t *start);
/* Turns a predicate into its NOT form, such as NOT LIKE, and returns it. */
struct ast_expr *build_not(struct ast_expr *expr);
/* Returns `left op right`. If `left` already has this operator, `right` is appended to it, so that
 * a long chain stays shallow (AST-1). */
struct ast_expr *build_chain(struct parser *p, int kind, struct ast_expr *left,
                             struct ast_expr *right);
struct ast_expr *build_unary(struct parser *p, int kind, const struct token *start,
                             struct ast_expr *arg);
struct ast_expr *build_postfix(struct parser *p, int kind, struct ast_expr *arg, int negated);
struct ast_expr *build_binary(struct parser *p, int kind, struct ast_expr *left,
                              struct ast_expr *right);
struct ast_expr *build_ternary(struct parser *p, int kind, struct ast_expr *x, struct ast_expr *y,
                               struct ast_expr *z);
struct ast_expr *build_like(struct parser *p, struct ast_expr *left, struct ast_expr *pattern,
                            struct ast_expr *escape);
/* Returns a node whose arguments are `first` followed by the items of `rest`. */
struct ast_expr *build_nary(struct parser *p, int kind, const struct token *start,
                            struct ast_expr *first, const struct ast_exprs *rest);
struct ast_expr *build_list_node(struct parser *p, int kind, const struct token *start,
                                 const struct ast_exprs *args);
struct ast_expr *build_in_list(struct parser *p, struct ast_expr *left,
                               const struct ast_exprs *list, int negated);
struct ast_expr *build_in_query(struct parser *p, struct ast_expr *left, struct ast_query *query,
                                int negated);
struct ast_expr *build_quantified(struct parser *p, int comparison, struct ast_expr *left,
                                  struct ast_query *query);
struct ast_expr *build_subquery(struct parser *p, int kind, const struct token *start,
                                struct ast_query *query);
struct ast_expr *build_interval(struct parser *p, int kind, struct ast_expr *left,
                                struct ast_expr *amount, int unit);
struct ast_expr *build_interval_call(struct parser *p, const struct token *name,
                                     struct ast_expr *left, struct ast_expr *amount, int unit);
struct ast_expr *build_collate(struct parser *p, struct ast_expr *arg, struct slice name);
struct ast_expr *build_parens(struct parser *p, const struct token *start, struct ast_expr *expr);
struct ast_expr *build_row(struct parser *p, const struct token *start, struct ast_expr *first,
                           const struct ast_exprs *rest);
struct ast_expr *build_odbc(struct parser *p, const struct token *start, const struct token *word,
                            struct ast_expr *expr);
struct ast_expr *build_arrow(struct parser *p, int kind, struct ast_expr *column,
                             struct slice path);
struct ast_expr *build_case(struct parser *p, const struct token *start, struct ast_expr *operand,
                            struct ast_exprs *whens, struct ast_expr *otherwise);
struct ast_expr *build_cast(struct parser *p, const struct token *start, struct ast_expr *arg,
                            struct ast_type *type);
struct ast_expr *build_cast_zone(struct parser *p, const struct token *start, struct ast_expr *arg,
                                 struct slice zone, struct ast_type *type);
struct ast_expr *build_column(struct parser *p, const struct token *schema,
                              const struct token *table, const struct token *column);
struct ast_expr *build_parameter(struct parser *p, const struct token *token);
struct ast_expr *build_default(struct parser *p, const struct token *token);
struct ast_expr *build_user_variable(struct parser *p, const struct token *token);
/* Records that the statement assigns a user variable. LOAD DATA passes NULL for all variables. */
void build_sets_variable(struct parser *p, const struct ast_expr *variable);
struct ast_expr *build_system_variable(struct parser *p, const struct token *token);
struct ast_expr *build_literal(struct parser *p, const struct token *token);
struct ast_expr *build_literal_word(struct parser *p, int kind, const struct token *token);
/* Returns a string literal that holds the keyword's text, as for ON in SET x = ON. */
struct ast_expr *build_word_literal(struct parser *p, const struct token *token);
struct ast_expr *build_introduced(struct parser *p, const struct token *charset,
                                  const struct token *token);
struct ast_expr *build_temporal(struct parser *p, int kind, const struct token *prefix,
                                const struct token *token);
struct ast_expr *build_call(struct parser *p, const struct token *schema, const struct token *name,
                            const struct ast_exprs *args);
struct ast_expr *build_call_named(struct parser *p, const struct token *name,
                                  const struct ast_exprs *args);
struct ast_expr *build_call_star(struct parser *p, const struct token *name,
                                 const struct token *star);
struct ast_expr *build_call_aggregate(struct parser *p, const struct token *name,
                                      const struct aggregate_args *args);
/* Returns the call of NOW in a column's DEFAULT or ON UPDATE clause. Any other function name is a
 * syntax error. */
struct ast_expr *build_now(struct parser *p, const struct token *name, struct ast_expr *digits);
struct ast_expr *build_over(struct parser *p, struct ast_expr *call, struct ast_window *window);
struct aggregate_args *build_aggregate(struct parser *p, const struct ast_orders *order);
struct ast_expr *build_trim(struct parser *p, const struct token *name, int side,
                            struct ast_expr *arg, struct ast_expr *removed);
struct json_answer *build_json_answer(struct parser *p, int on, struct ast_expr *value);
struct ast_json_value *build_json_on(struct parser *p, const struct json_answer *empty,
                                     const struct json_answer *error);

/* ---- Queries, INSERT, UPDATE and DELETE (ast_build_query.c) ---- */

struct ast_query *build_query(struct parser *p, struct ast_body *body,
                              const struct ast_orders *order, const struct ast_limit *limit,
                              const struct ast_locks *locks);
void build_query_with(struct parser *p, struct ast_query *query, struct ast_with *with);
struct ast_query *build_query_top(struct parser *p, struct ast_query *query, struct ast_into *into);
/* Checks that a subquery has no INTO clause, and returns it. */
struct ast_query *build_query_nested(struct parser *p, struct ast_query *query);
struct ast_with *build_with(struct parser *p, struct ast_with *list, const struct ast_cte *cte);
struct ast_body *build_body_select(struct parser *p, struct ast_select *select);
struct ast_body *build_body_values(struct parser *p, const struct token *start,
                                   struct ast_rows *rows);
struct ast_body *build_body_table(struct parser *p, const struct token *start,
                                  struct ast_name *name);
struct ast_body *build_body_query(struct parser *p, struct ast_query *query);
struct ast_body *build_body_set(struct parser *p, struct ast_body *left, int op, int is_all,
                                struct ast_body *right);
struct ast_rows *build_rows(struct parser *p, struct ast_rows *list, const struct ast_exprs *row);
/* Records the position within VALUES of the latest run of packed rows (rows of literals that have
 * no syntax nodes). The run follows all rows of `list` and all earlier runs. */
struct ast_rows *build_packed_rows(struct parser *p, struct ast_rows *list);
int build_select_option(struct parser *p, int options, int option);
struct ast_select_item *build_select_item(struct parser *p, struct ast_expr *expr,
                                          const struct slice *alias);
/* Returns the select item * or table.*. `schema` and `table` are NULL if they were not written. */
struct ast_select_item *build_star_item(struct parser *p, const struct token *start,
                                        const struct token *schema, const struct token *table);
struct ast_select_items *build_select_items(struct parser *p, struct ast_select_items *list,
                                            const struct ast_select_item *item);
struct group_clause *build_group(struct parser *p, const struct ast_exprs *exprs);
struct ast_windows *build_windows(struct parser *p, struct ast_windows *list,
                                  struct ast_window *window);
struct ast_window *build_window(struct parser *p, const struct ast_exprs *partition,
                                const struct ast_orders *order, struct ast_frame *frame);
struct ast_frame *build_frame(struct parser *p, int unit, const struct ast_bound *start,
                              const struct ast_bound *end, int is_excluding);
struct ast_bound *build_bound(struct parser *p, int kind, struct ast_expr *distance);
struct ast_orders *build_orders(struct parser *p, struct ast_orders *list, struct ast_expr *expr,
                                int descending);
struct ast_limit *build_limit(struct parser *p, struct ast_expr *count, struct ast_expr *offset);
struct ast_lock *build_lock(struct parser *p, int strength, int wait,
                            const struct ast_names *tables);
struct ast_locks *build_locks(struct parser *p, struct ast_locks *list,
                              const struct ast_lock *lock);
enum file_part {
    FILE_FIELD_END,
    FILE_ENCLOSED,
    FILE_OPTIONALLY_ENCLOSED,
    FILE_ESCAPE,
    FILE_LINE_START,
    FILE_LINE_END,
};
struct ast_file_format *build_file_part(struct parser *p, enum file_part part, struct slice text);
struct ast_file_format build_file_format(struct slice charset, const struct ast_file_format *fields,
                                         const struct ast_file_format *lines);
struct ast_file_format *build_file_merge(struct ast_file_format *format,
                                         const struct ast_file_format *more);

struct ast_table_refs *build_table_refs(struct parser *p, struct ast_table_refs *list,
                                        struct ast_table_ref *ref);
struct ast_table_ref *build_table_named(struct parser *p, const struct ast_name *name,
                                        const struct ast_identifiers *partitions,
                                        struct slice alias);
struct ast_table_ref *build_table_derived(struct parser *p, struct ast_query *query,
                                          struct slice alias,
                                          const struct ast_identifiers *columns);
struct ast_table_ref *build_table_json(struct parser *p, const struct token *start,
                                       struct ast_expr *json, struct slice alias);
struct ast_table_ref *build_table_parens(struct parser *p, const struct ast_table_refs *refs);
struct ast_table_ref *build_join(struct parser *p, int join, struct ast_table_ref *left,
                                 struct ast_table_ref *right);
struct ast_table_ref *build_join_bare(struct parser *p, int join, struct ast_table_ref *left,
                                      struct ast_table_ref *right);
struct ast_table_ref *build_join_on(struct parser *p, int join, struct ast_table_ref *left,
                                    struct ast_table_ref *right, struct ast_expr *on);
struct ast_index_hints *build_index_hints(struct parser *p, struct ast_index_hints *list,
                                          const struct ast_index_hint *hint);
struct ast_json_column *build_json_column(struct parser *p, int kind, struct slice name);
struct ast_json_columns *build_json_columns(struct parser *p, struct ast_json_columns *list,
                                            struct ast_json_column *column);

struct ast_insert *build_insert(struct parser *p, const struct ast_name *table,
                                const struct ast_identifiers *partitions, struct slice hints);
void build_insert_set(struct parser *p, struct ast_insert *insert,
                      const struct ast_assignments *set);
void build_insert_query(struct parser *p, struct ast_insert *insert, struct ast_query *query);
void build_statement_insert(struct parser *p, struct ast_insert *insert);
struct ast_assignments *build_assignments(struct parser *p, struct ast_assignments *list,
                                          struct ast_expr *target, struct ast_expr *value);
void build_delete_single(struct parser *p, struct ast_delete *delete, struct ast_table_ref *table);
void build_delete_multi(struct ast_delete *delete, const struct ast_names *targets,
                        const struct ast_table_refs *tables);
void build_delete_tail(struct ast_delete *delete, struct ast_expr *where,
                       const struct ast_orders *order, const struct ast_limit *limit);

/* ---- Tables, indexes, views, databases (ast_build_table.c) ---- */

struct type_size build_type_size(uint64_t length);
struct type_size build_type_precision(struct parser *p, uint64_t length, uint64_t decimals);
struct ast_type *build_type(struct parser *p, int kind, struct type_size size);
struct ast_type *build_type_national(struct parser *p, int kind, struct type_size size);
struct ast_type *build_type_vector(struct parser *p, const struct token *start,
                                   struct type_size size);
struct ast_type *build_type_values(struct parser *p, int kind,
                                   const struct ast_identifiers *values);
/* Applies the attribute BYTE, which turns a character type into its binary type. CHAR(n) BYTE is
 * BINARY(n). */
void build_type_byte(struct ast_type *type);
struct ast_create_table *build_create_like(struct parser *p, const struct ast_name *like);
struct ast_clone *build_clone(struct parser *p, const struct ast_name *target,
                              const struct ast_name *source, int if_not_exists,
                              struct ast_expr *as_of);
void build_flashback(struct parser *p, const struct ast_name *source,
                     const struct ast_name *target);
void build_undo(struct parser *p, struct ast_expr *id, int skips_conflicts);
void build_purge_history(struct parser *p, struct ast_expr *before);
struct ast_create_table *build_create_select(struct parser *p, struct ast_query *query);
struct ast_table_elements *build_element(struct parser *p, struct ast_column *column,
                                         struct ast_key *key, const struct ast_check *check);
void build_elements_merge(struct parser *p, struct ast_table_elements *list,
                          const struct ast_table_elements *more);
struct ast_column *build_column_definition(struct parser *p, struct ast_type *type);
struct ast_check *build_check(struct parser *p, struct ast_expr *expr);
void build_checks(struct parser *p, struct ast_checks *list, const struct ast_check *check);
void build_check_enforced(struct parser *p, int enforced);
void build_generated_kind(struct parser *p, int kind);
struct ast_key *build_key(struct parser *p, int kind, const struct key_name *name,
                          const struct ast_key_parts *parts);
struct ast_key *build_index_head(struct parser *p, int kind, const struct key_name *name);
struct key_name *build_key_name(struct parser *p, struct slice name, int method);
struct ast_key_part *build_key_part(struct parser *p, struct slice column, uint64_t length);
struct ast_key_parts *build_key_parts(struct parser *p, struct ast_key_parts *list,
                                      const struct ast_key_part *part);
struct ast_foreign_key *build_foreign_key(struct parser *p, const struct ast_name *table,
                                          const struct ast_identifiers *columns);
struct ast_option *build_option(struct parser *p, int kind, struct slice value);
struct ast_option *build_option_number(struct parser *p, int kind, struct token number);
struct ast_options *build_options(struct parser *p, struct ast_options *list,
                                  const struct ast_option *option);
struct ast_partition_method *build_method(struct parser *p, int kind, struct ast_expr *expr,
                                          const struct ast_identifiers *columns);
struct ast_partitions *build_partitions(struct parser *p, struct ast_partitions *list,
                                        struct ast_partition *partition);
struct ast_partition *build_partition_max(struct parser *p);
struct ast_partition *build_partition_in(struct parser *p, const struct ast_exprs *values);
void build_alter_table(struct parser *p, const struct ast_name *table);
struct ast_alter *build_alter(struct parser *p, int kind);
struct ast_alter *build_alter_column(struct parser *p, int kind, struct ast_column *column);
void build_alter_elements(struct parser *p, const struct ast_table_elements *elements);
struct ast_alter *build_alter_flag(struct parser *p, int kind, struct slice name, int flag);
void build_alter_rename(struct parser *p, int kind, struct slice from, struct slice to);
void build_alter_convert(struct parser *p, struct slice charset, struct slice collation);
void build_alter_partitioning(struct parser *p, struct ast_partitioning *partitioning);
struct ast_drop *build_drop(struct parser *p, const struct ast_names *names, int if_exists);
struct ast_rename *build_rename(struct parser *p, struct ast_rename *list,
                                const struct ast_name *from, const struct ast_name *to);
void build_create_index(struct parser *p, struct ast_key *key, const struct ast_name *table,
                        const struct ast_key_parts *parts);
void build_drop_index(struct parser *p, struct slice name, const struct ast_name *table);
void build_view(struct ast_create_view *view, struct slice algorithm,
                const struct ast_account *definer);
struct ast_database *build_database(struct parser *p, struct slice name,
                                    const struct ast_options *options, int if_exists);

/* ---- Accounts, session, SHOW, administration (ast_build_session.c) ---- */

struct ast_account *build_account(struct parser *p, struct slice user, const struct token *host);
struct ast_account *build_account_current(struct parser *p);
struct ast_accounts *build_accounts(struct parser *p, struct ast_accounts *list,
                                    const struct ast_account *account);
void build_user(struct parser *p, int kind, const struct ast_user_specs *users, int if_exists);
void build_user_names(struct parser *p, int kind, const struct ast_accounts *accounts,
                      int if_exists);
struct ast_user_spec *build_user_spec(struct parser *p, const struct ast_account *account);
struct ast_user_spec *build_secret(struct parser *p, int kind, struct slice secret);
struct ast_user_specs *build_user_specs(struct parser *p, struct ast_user_specs *list,
                                        const struct ast_user_spec *spec);
struct ast_user_option *build_user_flag(struct parser *p, int kind);
void build_user_text(struct parser *p, int kind, struct slice text);
void build_user_number(struct parser *p, int kind, uint64_t number);
struct ast_rename_user *build_rename_user(struct parser *p, struct ast_rename_user *list,
                                          const struct ast_account *from,
                                          const struct ast_account *to);
struct ast_privilege *build_privilege(struct parser *p, const struct ast_identifiers *words);
struct ast_privilege *build_privilege_role(struct parser *p, const struct ast_account *role);
struct ast_privileges *build_privileges(struct parser *p, struct ast_privileges *list,
                                        const struct ast_privilege *privilege);
struct ast_grant *build_grant_object(struct parser *p, int level, const struct token *schema,
                                     const struct token *object);
/* Builds a GRANT or REVOKE statement. `object` is NULL if there is no ON clause, as when roles are
 * granted. */
struct ast_grant *build_grant(struct parser *p, int kind, const struct ast_privileges *privileges,
                              struct ast_grant *object, const struct ast_accounts *accounts);
struct ast_grant *build_grant_proxy(struct parser *p, int kind, const struct ast_account *proxy,
                                    const struct ast_accounts *accounts);
void build_revoke_flags(struct ast_grant *grant, int if_exists, int ignore_unknown);
struct ast_set *build_set(struct parser *p, struct ast_set *list,
                          const struct ast_setting *setting);
struct ast_setting *build_set_user(struct parser *p, const struct token *name,
                                   struct ast_expr *value);
struct ast_setting *build_set_system(struct parser *p, const struct token *name,
                                     struct ast_expr *value);
struct ast_setting *build_setting(struct parser *p, const struct token *base,
                                  const struct token *name, struct ast_expr *value);
/* Returns the scope of a variable that SET names without @@. As in MySQL, a keyword such as GLOBAL
 * also holds for the later variables of the list that have none. */
enum ast_scope build_set_scope(struct parser *p, int scope);
struct ast_setting *build_set_names(struct parser *p, int kind, struct slice charset,
                                    struct slice collation);
/* Converts a bare name on the right of SET into a string literal, as in SET sql_mode = ANSI. */
struct ast_expr *build_set_value(struct parser *p, struct ast_expr *value);
void build_set_transaction(struct parser *p, int scope, struct ast_set_transaction *modes);
void build_modes_merge(struct parser *p, struct ast_set_transaction *modes,
                       const struct ast_set_transaction *more);
void build_set_password(struct parser *p, const struct ast_account *account,
                        const struct slice *password);
struct ast_set_role *build_role_choice(struct parser *p, int choice,
                                       const struct ast_accounts *roles);
void build_begin_merge(struct parser *p, struct ast_begin *begin, const struct ast_begin *more);
void build_end(struct parser *p, int kind, int chain, int release);
void build_savepoint(struct parser *p, int kind, struct slice name);
struct ast_xa *build_xid(struct parser *p, struct slice gtrid, struct slice bqual, uint64_t format);
struct ast_xa *build_xa(struct ast_xa *xa, int kind);
struct ast_prepare *build_prepare(struct parser *p, int kind, struct slice name);
void build_do(struct parser *p, const struct ast_select_items *items);
void build_call_statement(struct parser *p, const struct ast_name *name,
                          const struct ast_exprs *args);
struct ast_show *build_show(struct parser *p, int kind);
struct ast_show *build_show_flags(struct parser *p, struct ast_show *show);
struct ast_show *build_show_table(struct parser *p, int kind, const struct ast_name *name);
struct ast_show *build_show_limit(struct parser *p, int kind, const struct ast_limit *limit);
struct ast_show *build_show_count(struct parser *p, const struct token *word, int kind);
struct ast_show *build_show_account(struct parser *p, int kind, const struct ast_account *account);
struct ast_show *build_show_tree(struct parser *p);
void build_describe(struct parser *p, const struct ast_name *table, const struct slice *column);
void build_explain(struct parser *p, uint64_t connection);
void build_kill(struct parser *p, int only_query, struct ast_expr *connection);
void build_purge(struct parser *p, struct slice file, struct ast_expr *before);
struct ast_flush *build_flush(struct parser *p, struct ast_flush *list,
                              const struct ast_identifiers *words);
struct ast_flush *build_flush_tables(struct parser *p, const struct ast_names *tables);
struct ast_table_handler *build_handler(struct parser *p, int kind, const struct ast_name *table);
/* Records a syntax error unless the token is the given word. */
void build_handler_word(struct parser *p, const struct token *token, const char *word);
/* Maps NEXT or PREV to its enum value. */
int build_handler_step(struct parser *p, const struct token *token);
struct ast_table_handler *build_handler_way(struct parser *p, struct slice index, int way);
void build_handler_read(struct parser *p, const struct ast_name *table,
                        struct ast_table_handler *read, struct ast_expr *where,
                        const struct ast_limit *limit);
void build_reset_persist(struct parser *p, int if_exists, struct slice name);
/* Adds a table to CACHE INDEX or LOAD INDEX. `maintain` is NULL for the first one. */
struct ast_maintain *build_cached_table(struct parser *p, struct ast_maintain *maintain,
                                        const struct ast_name *table,
                                        const struct ast_identifiers *indexes);
struct ast_maintain *build_maintain(struct parser *p, int kind, const struct ast_names *tables,
                                    int binlog);
struct ast_lock_tables *build_table_locks(struct parser *p, struct ast_lock_tables *list,
                                          const struct ast_table_lock *lock);
struct ast_table_lock *build_table_lock(struct parser *p, const struct ast_name *table,
                                        struct slice alias);
void build_help(struct parser *p, struct slice topic);

#endif
