/* sql/parse/steps/steps.h: the internal interface of the parser for stored programs.
 *
 * This recursive-descent parser wraps the generated one. It handles the control flow keywords
 * itself and compiles them into steps (sql/parse/ast_routine.h). It passes each embedded statement,
 * expression or data type to the grammar as a separate part of the SQL text.
 */
#ifndef SQL_PARSE_STEPS_STEPS_H
#define SQL_PARSE_STEPS_STEPS_H

#include "sql/parse/ast_build.h"

/* Parses a statement about a stored program, or a SIGNAL, RESIGNAL or GET DIAGNOSTICS. Returns true
 * if the statement is one of these, and then p holds the statement or an error. Otherwise p is
 * unchanged. */
bool parse_routine(struct parser *p, const struct token *first);
/* Does the same for the statements that control replication, and for BINLOG (steps/replica.c). */
bool parse_replica(struct parser *p, const struct token *first);
/* Does the same for the statements about tablespaces and log file groups (steps/tablespace.c). */
bool parse_tablespace(struct parser *p, const struct token *first);

/* ---- running the grammar on a part of the text (parse.c) ---- */

/* A part of a stored program's text, such as one statement or expression, that the generated parser
 * is to parse. It ends at `stop`, or at a ';' if `stop` is NULL. */
struct part_range {
    struct lexer lexer; /* The lexer, positioned before the part's first token. */
    const uint8_t *stop;
    uint16_t start; /* A start token such as TOKEN_EXPRESSION_START, or 0 for a statement. */
    struct steps_parser *routine;
};
/* Runs the generated parser over one statement, expression or type inside a stored program. The
 * result, or the failure, is left in `part`. */
void parse_part(struct parser *part, const struct parser *outer, const struct part_range *place);

/* Counts one token of work, and yields after every few thousand. The parse fails at that point if
 * the statement was killed or has exceeded its memory budget. */
void parse_count_token(struct parser *p);

/* ---- the parser's state ---- */

/* A name in scope. A later declaration hides an earlier one. `number` is the index of the variable,
 * cursor or condition that it names. */
struct steps_name {
    struct slice name;
    uint32_t number;
    uint32_t older; /* The next older name in the same hash bucket, or STEPS_NONE. */
};
struct steps_names {
    struct steps_name *items;
    uint32_t count, capacity;
    uint32_t *newest; /* The newest name in each hash bucket. NULL until the first name is added. */
};

/* An enclosing block or loop. LEAVE and ITERATE search this list from the innermost entry outward.
 */
struct steps_label {
    struct steps_label *outer;
    struct slice name; /* The label, or empty if the statement has none. */
    bool is_loop;
    /* This entry starts a handler's body, from which outer labels are invisible. */
    bool is_barrier;
    uint32_t start;
    /* The list of the jumps that LEAVE has emitted for this label, linked through their `target`.
     * They are patched when the labelled statement ends. */
    uint32_t leave;
};

struct steps_parser {
    struct parser *p;
    struct ast_routine *routine;
    struct lexer before; /* The lexer as it was before it read `token`. */
    struct token token;  /* The lookahead token. */
    struct steps_names variables, cursors, conditions;
    /* The conditions that have a handler, encoded as strings, to detect duplicates. */
    struct steps_names handled;
    /* The columns of a trigger's OLD row [0] and NEW row [1] that were used so far. */
    struct steps_names columns[2];
    struct ast_conditions declared_conditions;
    struct steps_label *label;
    uint32_t scope; /* The handler scope that new steps belong to. */
    uint32_t depth;
    bool has_return;
    /* The statement is a SIGNAL, RESIGNAL or GET DIAGNOSTICS outside a stored program. */
    bool is_alone;
};

#define STEPS_NONE UINT32_MAX

/* ---- tokens (steps.c) ---- */

void steps_next(struct steps_parser *r);
/* Returns whether the next token is this word, unquoted and in any letter case. */
bool steps_is(const struct steps_parser *r, const char *word);
/* Consumes the next token if it is this word, and returns whether it did. */
bool steps_take(struct steps_parser *r, const char *word);
/* Consumes the next token, which must be this word. Anything else is a syntax error. */
void steps_expect(struct steps_parser *r, const char *word);
/* Consumes a ';' or accepts the end of the text. Anything else is a syntax error. */
void steps_take_end(struct steps_parser *r);
void steps_syntax_error(struct steps_parser *r);
struct slice steps_take_name(struct steps_parser *r);
struct slice steps_take_text(struct steps_parser *r);
/* Consumes a name that may be qualified by a database, such as a or a.b. */
struct ast_name steps_take_object(struct steps_parser *r);
static inline bool steps_is_failed(const struct steps_parser *r) { return r->p->is_failed; }

/* ---- parts that the grammar parses (steps/part.c) ---- */

/* Parses an expression that ends at ';', ',', ')' or one of `words`, and leaves that token
 * unconsumed. `words` is terminated by NULL. */
struct ast_fragment steps_expression(struct steps_parser *r, const char *const *words);
/* Parses an expression of a single token, which is a literal or a variable. */
struct ast_fragment steps_simple_value(struct steps_parser *r);
/* Parses one assignment of a SET statement, up to the next ',' or ';'. */
struct ast_fragment steps_setting(struct steps_parser *r);
/* Parses an ordinary SQL statement into `part`, and consumes its ';'. */
void steps_statement(struct steps_parser *r, struct parser *part);
/* Returns `prefix` followed by the SQL text that `part` has parsed, from `from` on. The parser's
 * edits are applied: variables become ?, select items keep their names through aliases, and INTO is
 * removed. */
struct slice steps_edited(const struct parser *part, const uint8_t *from, const char *prefix);
struct ast_type *steps_type(struct steps_parser *r, struct slice *source_out);
/* Parses an assignment target, which is a local variable or a user variable. */
struct ast_target steps_target(struct steps_parser *r);
/* Returns the number of the variable for NEW.column or OLD.column, creating it on first use.
 * Returns STEPS_NONE outside a trigger, or if `row` is neither NEW nor OLD. */
uint32_t steps_row_variable(struct steps_parser *r, struct slice row, struct slice column);

/* ---- the symbol table (steps/names.c) ---- */

/* Returns the number of the innermost declaration of the name, or STEPS_NONE. */
uint32_t steps_find(const struct steps_names *names, struct slice name);
/* Returns whether the name is declared at index `from` or later. Callers pass the index at which
 * the current block begins. */
bool steps_is_declared(const struct steps_names *names, uint32_t from, struct slice name);
void steps_add_name(struct steps_parser *r, struct steps_names *names, struct slice name,
                    uint32_t number);
/* Removes all names but the first `count`, at the end of a block. */
void steps_forget_names(struct steps_names *names, uint32_t count);

/* ---- emitting steps (steps/body.c) ---- */

struct ast_step *steps_step(struct steps_parser *r, enum ast_step_kind kind);
static inline uint32_t steps_here(const struct steps_parser *r) { return r->routine->steps.count; }
/* Parses one statement of the program, which may be a compound statement, and emits its steps. */
void steps_body(struct steps_parser *r);
/* Adds a handler scope and returns its number. `handler` is the handler whose body contains the
 * scope, or AST_NO_HANDLER. */
uint32_t steps_new_scope(struct steps_parser *r, uint32_t outer, uint32_t handler);

/* Parses a statement about a tablespace or log file group, and consumes its ';'. Returns NULL, and
 * consumes nothing, if another statement follows (steps/tablespace.c). */
struct ast_statement *steps_tablespace(struct steps_parser *r);

/* ---- events (steps/event.c) ---- */

/* Parses the clauses of CREATE EVENT from ON SCHEDULE through DO. */
void steps_event_create(struct steps_parser *r);
/* Parses the clauses of ALTER EVENT. Returns whether a new body follows. */
bool steps_event_alter(struct steps_parser *r);
/* Parses ALTER EVENT, DROP EVENT or DROP TRIGGER in a program, whose variables it does not see.
 * Returns NULL and consumes nothing if another statement follows (steps.c). */
struct ast_statement *steps_change_statement(struct steps_parser *r);

/* ---- declarations (steps/declare.c), conditions (steps/signal.c) ---- */

/* Parses all DECLARE statements at the start of a block. The caller must set the `exit` of the new
 * handlers when it reaches the end of the block. */
void steps_declare(struct steps_parser *r);
void steps_signal(struct steps_parser *r, enum ast_step_kind kind);
void steps_diagnostics(struct steps_parser *r);
/* The context of a condition value. Both accept SQLSTATE 'x' or a declared name. A handler also
 * accepts an error number or a class such as SQLEXCEPTION. */
enum condition_form { CONDITION_OF_SIGNAL, CONDITION_OF_HANDLER };
struct ast_condition steps_condition_take(struct steps_parser *r, enum condition_form form);

#endif
