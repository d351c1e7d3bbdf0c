/* sql/parse/packed_rows.h: a fast path for the rows of plain literals in INSERT ... VALUES.
 *
 * A bulk INSERT of one megabyte has tens of thousands of rows, which nearly always contain only
 * literals. Such rows bypass the grammar. They go from the lexer directly into an array with 16
 * bytes per literal, and the grammar sees each run of them as one PACKED_ROWS token. A row with
 * anything else, such as an expression, a parameter or DATE '...', is parsed normally. Both kinds
 * of rows may be mixed in one list.
 */
#ifndef SQL_PARSE_PACKED_ROWS_H
#define SQL_PARSE_PACKED_ROWS_H

#include "sql/parse/ast.h"
#include "sql/parse/lexer.h"

/* The position of the token stream relative to the VALUES list. */
enum packed_state {
    PACKED_START,           /* Before the statement's first token. */
    PACKED_NOWHERE,         /* The statement is not an INSERT or REPLACE, or packing is disabled. */
    PACKED_OUTSIDE,         /* In an INSERT or REPLACE, but outside its VALUES list. */
    PACKED_ROW,             /* A row may begin at the next token. */
    PACKED_AFTER_ROW_START, /* Inside a row that the grammar is parsing, or just after any row. */
};

struct packed_walk {
    enum packed_state place;
    uint32_t depth; /* The number of open parentheses. */
    /* The unused rest of the current memory block for literals. It has space for `room` more
     * literals. */
    struct ast_packed_literal *block;
    uint32_t room;
};

/* Tracks where the token stream is relative to the VALUES list. Call it for each token that is
 * passed to the grammar. */
void packed_rows_follow(struct packed_walk *walk, uint16_t kind);
/* Reads consecutive VALUES rows that consist only of literals and have equal length, until the
 * current memory block is full, and advances the lexer past the last of them. Returns false, with
 * the lexer unchanged, if no such row starts here. The caller must set the run's first_row. */
bool packed_rows_take(struct arena *arena, struct packed_walk *walk, struct lexer *lexer,
                      struct ast_packed_run *run_out);
/* Returns the total number of rows in the VALUES list, packed or not. */
uint32_t packed_rows_count(const struct ast_insert *insert);

#endif
