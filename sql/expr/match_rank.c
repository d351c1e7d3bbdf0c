/* match_rank.c: matching and TF-IDF ranking of one row against a full-text search.
 *
 * A merge of the row's sorted word list with the search's sorted terms gives each term's number of
 * occurrences. The search tree is then evaluated. The signs have InnoDB's meaning:
 *
 *     sign   if the row has the word                  if the row lacks it
 *     none   the row matches                          other words decide
 *     +      other words decide                       the row does not match
 *     -      the row does not match                   other words decide
 *     > <    the row matches; relevance + 1, - 1      other words decide
 *     ~      relevance - 1, if an earlier word        other words decide
 *            without + has matched
 *
 * In a list with a +, a row must have all + words, and words without a sign only add relevance. The
 * relevance is the signs' adjustment, clamped to [-1, 1], plus occurrences * IDF * IDF for each
 * matched word. It is summed in single precision, as in InnoDB.
 *
 * A phrase is searched in the text columns, because the word list has no positions. That happens
 * only if the row has all indexed words of the phrase.
 */
#include <float.h>

#include "base/wait.h"
#include "row/text/collation.h"
#include "sql/expr/match_private.h"

/* ---- words ---- */

/* Sets query->counts from the row's word list. The list and the terms are both sorted by key, so
 * one merge pass is enough. */
static void count_terms(struct match_query *query, struct slice list) {
    struct key_list_reader reader = key_list_of(list);
    struct key_list_item item;
    uint32_t at = 0;
    memset(query->counts, 0, query->term_count * sizeof *query->counts);
    while (key_list_next(&reader, &item)) {
        uint32_t number = (uint32_t)MIN(item.number, (uint64_t)UINT32_MAX);
        while (at < query->word_count &&
               slice_compare(query->terms[query->sorted_terms[at]].key, item.key) < 0)
            at++;
        if (at < query->word_count &&
            slice_equal(query->terms[query->sorted_terms[at]].key, item.key))
            query->counts[query->sorted_terms[at]] = number;
        for (uint32_t i = query->word_count; i < query->term_count; i++)
            if (slice_has_prefix(item.key, query->terms[query->sorted_terms[i]].key))
                query->counts[query->sorted_terms[i]] += number;
        if (at == query->word_count && query->word_count == query->term_count) return;
    }
}

/* Returns whether comparing sort keys decides a prefix match exactly. With multi-level collations
 * or contractions it finds too many words, so the text must be checked again. */
static bool prefix_is_exact(uint16_t collation) {
    const struct collation *found = collation_find(collation);
    if (found->codes == CODES_THAI) return false;
    return found->order != COLLATION_ORDER_DUCET ||
           (found->levels == 1 && found->tailoring == NULL);
}

static enum status count_prefix(struct eval_context *context, struct match_query *query,
                                const struct match_row *row, uint32_t place) {
    const struct match_term *term = &query->terms[place];
    uint8_t charset = collation_charset(query->filter.collation)->id;
    uint32_t count = 0;
    for (uint32_t i = 0; i < row->text_count; i++) {
        struct word_reader reader = full_text_reader(&query->filter, row->texts[i]);
        struct word word;
        enum status status;
        while ((status = word_next(&reader, &word)) != STATUS_END) {
            if (status == STATUS_BUSY) {
                status = expr_yield(context);
                if (status != STATUS_OK) return status;
                continue;
            }
            /* An equal head may have another length, because of ligatures and contractions. */
            bool begins = false;
            for (uint32_t n = full_text_takes(&query->filter, &word) ? word.chars : 0;
                 n > 0 && !begins; n--)
                begins = collation_equal(
                    query->filter.collation, term->text,
                    slice_part(word.text, 0, charset_offset(charset, word.text, n)));
            waiter_count(context->waiter, word.text.size * FULL_TEXT_CHARS_MAX);
            count += begins;
        }
    }
    query->counts[place] = count;
    return STATUS_OK;
}

/* ---- phrases ---- */

/* A sliding window over the most recent words of the text, for phrase and proximity searches. */
struct window {
    const struct match_phrase *phrase;
    uint16_t collation;
    struct slice last[FULL_TEXT_PHRASE_MAX];
    uint64_t count;
    uint64_t *places; /* the latest word position of each term, from 1; 0 if not seen */
};

/* Returns whether the most recent words are exactly the phrase. */
static bool ends_with_phrase(const struct window *window) {
    const struct match_phrase *phrase = window->phrase;
    if (window->count < phrase->word_count) return false;
    for (uint32_t i = 0; i < phrase->word_count; i++) {
        uint64_t place = (window->count - 1 - i) % FULL_TEXT_PHRASE_MAX;
        struct slice word = phrase->words[phrase->word_count - 1 - i];
        if (!collation_equal(window->collation, window->last[place], word)) return false;
    }
    return true;
}

/* Records the next word, and returns whether all terms of a proximity search are now within the
 * last `distance` words. */
static bool has_all_near(struct window *window, const struct match_query *query,
                         struct slice word) {
    const struct match_phrase *phrase = window->phrase;
    bool is_term = false, has_all = true;
    for (uint32_t i = 0; i < phrase->term_count; i++) {
        if (collation_equal(window->collation, word, query->terms[phrase->terms[i]].text)) {
            window->places[i] = window->count;
            is_term = true;
        }
        has_all &= window->places[i] > 0 && window->count - window->places[i] < phrase->distance;
    }
    return is_term && has_all;
}

/* Searches the row's text columns for a phrase. An exact phrase must lie in one column, while a
 * proximity search may span columns. */
static enum status find_phrase(struct eval_context *context, const struct match_query *query,
                               const struct match_phrase *phrase, const struct match_row *row,
                               bool *found_out) {
    struct window *window = arena_new(context->arena, struct window);
    window->phrase = phrase;
    window->collation = query->filter.collation;
    window->places = arena_alloc_zeroed(context->arena, phrase->term_count * sizeof(uint64_t));
    *found_out = false;
    for (uint32_t i = 0; i < row->text_count; i++) {
        struct word_reader reader = full_text_reader(&query->filter, row->texts[i]);
        struct word word;
        enum status status;
        if (phrase->distance == 0) window->count = 0;
        while ((status = word_next(&reader, &word)) != STATUS_END) {
            if (status == STATUS_BUSY || window->count % 4096 == 4095) {
                enum status paused = expr_yield(context);
                if (paused != STATUS_OK) return paused;
            }
            if (status == STATUS_BUSY) continue;
            window->last[window->count++ % FULL_TEXT_PHRASE_MAX] = word.text;
            *found_out = phrase->distance == 0 ? ends_with_phrase(window)
                                               : has_all_near(window, query, word.text);
            if (*found_out) return STATUS_OK;
        }
    }
    return STATUS_OK;
}

static enum status match_phrase(struct eval_context *context, const struct match_query *query,
                                struct match_node *node, const struct match_row *row) {
    const struct match_phrase *phrase = &node->phrase;
    node->is_found = phrase->term_count > 0;
    for (uint32_t i = 0; i < phrase->term_count; i++)
        node->is_found = node->is_found && query->counts[phrase->terms[i]] > 0;
    if (!node->is_found || phrase->word_count == 1) return STATUS_OK;
    return find_phrase(context, query, phrase, row, &node->is_found);
}

/* ---- evaluating the search tree ---- */

struct match_state {
    struct eval_context *context;
    struct match_query *query;
    const struct match_row *row;
};

static float clamped(float rank) { return rank > 1.0F ? 1.0F : rank < -1.0F ? -1.0F : rank; }

static enum status match_node(const struct match_state *state, struct match_node *node,
                              float *rank_out);

/* The combined result of a list's children so far. */
struct list_result {
    bool has_plus, has_all, has_any, has_minus;
    float rank;
};

static void list_result_add(struct list_result *verdict, struct match_node *node, float rank) {
    bool is_plus = node->sign == SIGN_PLUS, is_late = node->sign == SIGN_TILDE && !verdict->has_any;
    verdict->has_plus |= is_plus;
    verdict->has_all &= !is_plus || node->is_found;
    verdict->has_minus |= node->is_found && node->sign == SIGN_MINUS;
    if (is_late) node->is_found = false;
    if (!node->is_found) return;
    verdict->has_any |= !is_plus && node->sign != SIGN_MINUS;
    if (node->sign == SIGN_RAISE) rank += 1.0F;
    if (node->sign == SIGN_LOWER || node->sign == SIGN_TILDE) rank -= 1.0F;
    verdict->rank = clamped(verdict->rank + clamped(rank));
}

/* Matches the current row against a node of the search tree, and sets is_found in the node and its
 * descendants. *rank_out is the change in relevance that the operators >, < and ~ cause. */
static enum status match_node(const struct match_state *state, struct match_node *node,
                              float *rank_out) {
    struct list_result verdict = {.has_all = true};
    *rank_out = 0;
    if (node->kind == MATCH_WORD) {
        node->is_found = state->query->counts[node->term] > 0;
        return STATUS_OK;
    }
    if (node->kind == MATCH_PHRASE)
        return match_phrase(state->context, state->query, node, state->row);
    for (struct match_node *inner = node->first; inner != NULL; inner = inner->next) {
        float rank;
        enum status status = match_node(state, inner, &rank);
        if (status != STATUS_OK) return status;
        list_result_add(&verdict, inner, rank);
    }
    *rank_out = verdict.rank;
    node->is_found = !verdict.has_minus && (verdict.has_plus ? verdict.has_all : verdict.has_any);
    return STATUS_OK;
}

/* Adds a term's TF-IDF score, and clears its count so that a term that the search repeats counts
 * once. */
static void add_term(struct match_query *query, uint32_t term, float *rank) {
    double weight = query->terms[term].weight;
    *rank += (float)((double)query->counts[term] * weight * weight);
    query->counts[term] = 0;
}

static void add_ranks(struct match_query *query, const struct match_node *node, float *rank) {
    if (!node->is_found || node->sign == SIGN_MINUS) return;
    if (node->kind == MATCH_WORD) add_term(query, node->term, rank);
    for (uint32_t i = 0; i < node->phrase.term_count; i++)
        add_term(query, node->phrase.terms[i], rank);
    for (const struct match_node *inner = node->first; inner != NULL; inner = inner->next)
        add_ranks(query, inner, rank);
}

enum status match_rank(struct eval_context *context, struct match_query *query,
                       const struct match_row *row, double *rank_out) {
    struct match_node *root = (struct match_node *)(uintptr_t)query->root;
    const struct match_state state = {context, query, row};
    float rank;
    count_terms(query, row->list);
    for (uint32_t i = query->word_count; i < query->term_count; i++) {
        uint32_t place = query->sorted_terms[i];
        if (query->counts[place] == 0 || prefix_is_exact(query->filter.collation)) continue;
        enum status status = count_prefix(context, query, row, place);
        if (status != STATUS_OK) return status;
    }
    enum status status = match_node(&state, root, &rank);
    *rank_out = root->is_found ? 1 : 0;
    if (status != STATUS_OK || !root->is_found || !query->is_ranked) return status;
    add_ranks(query, root, &rank);
    *rank_out = rank != 0 ? (double)rank : (double)FLT_MIN;
    return STATUS_OK;
}
