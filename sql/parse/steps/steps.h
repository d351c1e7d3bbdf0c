/* sql/parse/steps/steps.h: what the routine*.c files share: the parser of stored programs.
 *
 * It stands around the generated one: it reads the words that give a program its structure, and
 * hands the statements and expressions between them over, each as a part of the text.
 */
#ifndef SQL_PARSE_STEPS_STEPS_H
#define SQL_PARSE_STEPS_STEPS_H

#include "sql/parse/ast_build.h"

/* True: the statement is about a stored program, and p->statement or the error says which. */
bool parse_routine(struct parser *p, const struct token *first);

/* ---- parts of the text (parse.c) ---- */

struct part_place {
    struct lexer lexer; /* before its first token */
    const uint8_t *stop;
    uint16_t start; /* TOKEN_EXPRESSION_START and kin; 0: a statement */
    struct steps_parser *routine;
};
/* Runs the grammar over it; what came of it, errors too, is in `part`. */
void parse_part(struct parser *part, const struct parser *outer, const struct part_place *place);

/* For each token that the grammar does not read: parsing gives way, and ends there beyond its
 * budget or when it is killed. */
void parse_count_token(struct parser *p);

/* ---- the parser ---- */

/* Names that can be seen: later ones hide earlier ones; `number` in the list of what they name. */
struct steps_name {
    struct slice name;
    uint32_t number;
    uint32_t older; /* the one before with the same hash, or STEPS_NONE */
};
struct steps_names {
    struct steps_name *items;
    uint32_t count, capacity;
    uint32_t *newest; /* by hash; NULL: there was none yet */
};

/* LEAVE and ITERATE look for theirs from the innermost outwards. */
struct steps_label {
    struct steps_label *outer;
    struct slice name; /* empty: only its jumps are wanted */
    bool is_loop;
    bool is_barrier; /* steps of a handler: nothing beyond is seen */
    uint32_t start;
    uint32_t leave; /* the last LEAVE's step: its target is the one before; patched at the end */
};

struct steps_parser {
    struct parser *p;
    struct ast_routine *routine;
    struct lexer before; /* as it was before `token` */
    struct token token;  /* the next one */
    struct steps_names variables, cursors, conditions;
    struct steps_names handled;    /* what handlers are for, as a text */
    struct steps_names columns[2]; /* of a trigger's OLD and NEW, that were named */
    struct ast_conditions declared_conditions;
    struct steps_label *label;
    uint32_t scope; /* of the steps that are made now */
    uint32_t depth;
    bool has_return;
    bool is_alone; /* SIGNAL and kin outside of a program */
};

#define STEPS_NONE UINT32_MAX

/* ---- tokens (steps.c) ---- */

void steps_next(struct steps_parser *r);
/* Is the next token this word, without quotes? */
bool steps_is(const struct steps_parser *r, const char *word);
/* Passes it if it is. */
bool steps_take(struct steps_parser *r, const char *word);
/* Passes it; anything else is a syntax error. */
void steps_expect(struct steps_parser *r, const char *word);
/* A ; or the text's end. */
void steps_take_end(struct steps_parser *r);
void steps_syntax_error(struct steps_parser *r);
struct slice steps_take_name(struct steps_parser *r);
struct slice steps_take_text(struct steps_parser *r);
/* a or a.b */
struct ast_name steps_take_object(struct steps_parser *r);
static inline bool steps_is_failed(const struct steps_parser *r) { return r->p->is_failed; }

/* ---- parts (steps/part.c) ---- */

/* Up to one of the words, which stays the next token; `words` ends with NULL, a ; or , always
 * ends it. */
struct ast_fragment steps_expression(struct steps_parser *r, const char *const *words);
/* One token: a literal or a variable. */
struct ast_fragment steps_simple_value(struct steps_parser *r);
/* One item of SET, up to a , or ; */
struct ast_fragment steps_setting(struct steps_parser *r);
/* Past its ; */
void steps_statement(struct steps_parser *r, struct parser *part);
/* The text of the part with its edits, behind `prefix`. */
struct slice steps_edited(const struct parser *part, const uint8_t *from, const char *prefix);
struct ast_type *steps_type(struct steps_parser *r, struct slice *source_out);
/* A variable or @variable. */
struct ast_target steps_target(struct steps_parser *r);
/* Of a trigger's row; made when it is first named. */
uint32_t steps_row_variable(struct steps_parser *r, struct slice row, struct slice column);

/* ---- names (steps/names.c) ---- */

/* The number of the newest of that name, or STEPS_NONE. */
uint32_t steps_find(const struct steps_names *names, struct slice name);
/* Is it one of those behind the first `from`? */
bool steps_is_declared(const struct steps_names *names, uint32_t from, struct slice name);
void steps_add_name(struct steps_parser *r, struct steps_names *names, struct slice name,
                    uint32_t number);
/* All but the first `count`. */
void steps_forget_names(struct steps_names *names, uint32_t count);

/* ---- steps (steps/body.c) ---- */

struct ast_step *steps_step(struct steps_parser *r, enum ast_step_kind kind);
static inline uint32_t steps_here(const struct steps_parser *r) { return r->routine->steps.count; }
/* One statement of the program, blocks too. */
void steps_body(struct steps_parser *r);
/* `handler` or AST_NO_HANDLER. */
uint32_t steps_new_scope(struct steps_parser *r, uint32_t outer, uint32_t handler);

/* ---- events (steps/event.c) ---- */

/* From ON SCHEDULE to DO, which is passed. */
void steps_event_create(struct steps_parser *r);
/* What ALTER EVENT changes; true: a body follows. */
bool steps_event_alter(struct steps_parser *r);

/* ---- declarations (steps/declare.c), conditions (steps/signal.c) ---- */

/* All DECLAREs of a block; patches of its EXIT handlers are in the handlers from *handlers_out
 * on. */
void steps_declare(struct steps_parser *r);
void steps_signal(struct steps_parser *r, enum ast_step_kind kind);
void steps_diagnostics(struct steps_parser *r);
/* SQLSTATE 'x', a number with `takes_number`, or a declared name. */
enum condition_form { CONDITION_OF_SIGNAL, CONDITION_OF_HANDLER };
struct ast_condition steps_condition_take(struct steps_parser *r, enum condition_form form);

#endif
