/* sql/parse/normalise.h: computes a statement's plan cache key in one pass, without allocating.
 *
 * The key is the SQL text with each lifted literal replaced by a marker for its kind. A lifted
 * literal is one that the plan treats as a parameter. The key omits leading white space, the final
 * ';', and comments other than optimizer hints and those in select lists. Two texts with equal keys
 * and equal parse modes have the same syntax tree, apart from the values of their lifted literals.
 *
 *   (NORMALISE-1) Numbers, strings, and hexadecimal and bit literals are lifted in the WHERE, ON,
 *       SET, VALUES, ON DUPLICATE KEY UPDATE and LIMIT clauses of SELECT, INSERT, REPLACE, UPDATE
 *       and DELETE. They are not lifted in the places below.
 *   (NORMALISE-2) With PARSE_LIFT_LITERALS, parse_statement applies the same rules to the same
 *       tokens. The n-th literal of the list is therefore the literal node with ordinal n.
 *
 * These literals stay in the key:
 *   - those in select lists, because their text names the result column
 *   - those in GROUP BY, HAVING, ORDER BY and windows, because they may be column positions or must
 *     match other expressions
 *   - arguments of functions and of CAST, because they may determine the result type
 *   - those after COLLATE, ESCAPE, DATE, TIME, TIMESTAMP, INTERVAL, AS, '->', '->>' or a character
 *     set introducer
 *   - NULL, TRUE and FALSE
 */
#ifndef SQL_PARSE_NORMALISE_H
#define SQL_PARSE_NORMALISE_H

#include "sql/parse/ast.h"

/* A literal that was lifted, that is, replaced by a parameter in the plan cache's key. */
struct literal {
    /* An enum ast_literal_kind for a number, a string, or a hexadecimal or bit literal. */
    uint8_t kind;
    bool is_escaped;  /* The value differs from the bytes between the quotes. */
    uint64_t integer; /* The value of an INTEGER literal. */
    /* The literal as written, including quotes and escapes. literal_bytes decodes it. */
    struct slice text;
};

/* The output of parse_normalise. The caller provides and owns the two buffers. */
struct normalised {
    uint8_t *key;
    size_t key_capacity;
    struct literal *literals;
    uint32_t literal_capacity;
    size_t key_size; /* The length of the key, set by parse_normalise. */
    /* The numbers of literals that became parameters, and of ? placeholders. parse_normalise sets
     * both. */
    uint32_t literal_count, parameter_count;
};

/* Computes the plan cache key of `text`, and lists the literals that the key replaces by parameters
 * (the lifted literals). `mode` holds bits of enum parse_mode.
 *
 * Returns false if the statement cannot be cached, and the caller must then parse it. That happens
 * for statements other than queries and data changes, for multiple statements, executable comments
 * and lexical errors, and for buffers that are too small.
 */
bool parse_normalise(struct slice text, uint32_t mode, struct normalised *normalised);
/* Returns the text of the statement inside the text of an EXPLAIN. It is empty if there is none, or
 * if it may begin inside a version comment. */
struct slice parse_explained_text(struct slice explain, uint32_t mode);
/* Returns the decoded bytes of a literal that parse_normalise replaced by a parameter. The result
 * points into the SQL text if no decoding is needed, and otherwise into `arena`. */
struct slice literal_bytes(struct arena *arena, const struct literal *literal, uint32_t mode);

#endif
