/* match_private.h: the tree of a full-text search, built by match.c and read by match_rank.c. */
#ifndef SQL_EXPR_MATCH_PRIVATE_H
#define SQL_EXPR_MATCH_PRIVATE_H

#include "sql/expr/full_text.h"

enum match_kind { MATCH_WORD, MATCH_PHRASE, MATCH_LIST };
enum match_sign { SIGN_NONE, SIGN_PLUS, SIGN_MINUS, SIGN_RAISE, SIGN_LOWER, SIGN_TILDE };

struct match_phrase {
    struct slice *words; /* all words in order, including those that are not indexed */
    uint32_t word_count;
    uint32_t *terms; /* the indexed words, as positions in match_query.terms */
    uint32_t term_count;
    uint32_t distance; /* 0 for an exact phrase, else the span in words that must hold all terms */
};
struct match_node {
    enum match_kind kind;
    enum match_sign sign;
    uint32_t term;              /* for MATCH_WORD: position in match_query.terms */
    struct match_phrase phrase; /* for MATCH_PHRASE */
    struct match_node *first;   /* for MATCH_LIST: the first child */
    struct match_node *last, *next;
    bool is_found; /* The current row matches this node. */
};

#endif
