/* sql/expr/full_text.h: which words of a text does a full-text index have, and which rows does a
 * search find?
 *
 * A row has its words in a hidden column, a list of keys (row/format/key_list.h) that
 * FULL_TEXT_KEYS makes when the row is written: each word's sort key and how often it stands there.
 * MATCH reads that list; the texts themselves only for phrases. See NOTES: Full-text search.
 *
 *   (FULL-TEXT-1) What an index takes (parser, sizes, stop words) is fixed when it is made and
 *       stands in its definition, so all SQL daemons agree, whatever they are set to.
 *   (FULL-TEXT-2) Searches are parsed once an execution, before it reads any row
 *       (sql/exec/match.c), and found by the number that the binder gave the MATCH. */
#ifndef SQL_EXPR_FULL_TEXT_H
#define SQL_EXPR_FULL_TEXT_H

#include "row/format/key_list.h"
#include "row/text/words.h"
#include "sql/expr/function.h"
#include "sql/expr/value_table.h"

#define FULL_TEXT_KEYS_MAX   65536 /* different words of one row: a shard takes them in one step */
#define FULL_TEXT_CHARS_MAX  84    /* of a word */
#define FULL_TEXT_PHRASE_MAX 128   /* words of a phrase */
#define FULL_TEXT_FUNCTION   "FULL_TEXT_KEYS"

/* ---- rules ---- */

/* Written as "plain 3 84 a about an ..": parser, sizes, stop words. No quote is in it. */
struct full_text_rules {
    enum word_parser parser;
    uint32_t chars_min, chars_max; /* NGRAM: both are n */
    struct slice stop_words;       /* each with a space before it */
};
void full_text_rules_print(const struct full_text_rules *rules, struct buffer *out);
/* Of a hidden column's expression; false: it is none of an index's. */
bool full_text_rules_of(struct slice expression, struct full_text_rules *out);
/* innodb_ft_default_stopword, as stop_words has them. */
extern const char *const full_text_stop_words;

/* Which words count. */
struct full_text_filter {
    struct full_text_rules rules;
    uint16_t collation;
    struct value_table stops;
};
void full_text_filter_open(struct full_text_filter *filter, const struct full_text_rules *rules,
                           uint16_t collation, struct arena *arena);
bool full_text_takes(const struct full_text_filter *filter, const struct word *word);
struct word_reader full_text_reader(const struct full_text_filter *filter, struct slice text);

/* ---- searches ---- */

enum match_mode { MATCH_NATURAL, MATCH_BOOLEAN };

/* A word of the search, each once. */
struct match_term {
    struct slice key;  /* of the index; of a prefix what the keys of its words begin with */
    struct slice text; /* of the search */
    uint32_t chars;
    uint8_t is_prefix; /* word* */
    uint64_t rows;     /* that have it */
    double weight;     /* log10(all rows / rows) */
};
struct match_node; /* sql/expr/match_private.h */
struct match_query {
    struct full_text_filter filter;
    struct arena *arena;
    struct match_term *terms;
    uint32_t term_count, term_capacity;
    struct value_table known; /* terms by text, and whether it is a prefix: row n is term n */
    struct value_table added; /* keys of match_add_key */
    uint32_t *rising;         /* terms in the order of their keys; prefixes behind all others */
    uint32_t word_count;      /* those that are no prefix */
    const struct match_node *root; /* NULL: finds nothing */
    uint32_t *counts;              /* of the row at hand, one a term */
    uint8_t is_ranked;             /* weights are known; else MATCH is 1 or 0 */
};
struct match_input {
    struct full_text_rules rules;
    uint16_t collation;
    enum match_mode mode;
    struct slice text; /* in the collation's character set */
};
/* Error 1064 for a boolean search that is none. */
MUST_USE enum status match_parse(struct eval_context *context, struct arena *arena,
                                 const struct match_input *input, struct match_query **out);
/* A word more by its key, which rows need not have: WITH QUERY EXPANSION. */
void match_add_key(struct match_query *query, struct slice key);
/* When all terms are there, and again when one is added. */
void match_arrange(struct match_query *query);
/* After `rows` of each term is known. */
void match_weigh(struct match_query *query, uint64_t all_rows);

/* A row: its list, and the texts that the list is made of, NULLs as empty ones. */
struct match_row {
    struct slice list;
    const struct slice *texts;
    uint32_t text_count;
};
/* *rank_out: relevance; a row that is not found has 0, and only such a one. */
MUST_USE enum status match_rank(struct eval_context *context, struct match_query *query,
                                const struct match_row *row, double *rank_out);

/* Terms of which each row that can be found has one at least: places in query->terms. With their
 * `rows` known, as few rows as possible. */
uint32_t match_cover(const struct match_query *query, struct arena *arena, uint32_t **terms_out);
/* Entries of the index that a term leads to: from lower to below upper. */
struct key_range match_range(const struct match_term *term, struct arena *arena);

/* FULL-TEXT-2 */
struct match_queries {
    struct match_query **items;
    uint32_t count;
};
bool expr_is_match(const struct expr *expr);
/* The search of a MATCH node. */
struct match_query *match_query_of(const struct expr *expr, const struct eval_context *context);

/* FULL_TEXT_KEYS and what else statements call by name. */
extern const struct function_list function_full_texts;

#endif
