/* exec/match.c: prepares the MATCH .. AGAINST searches before a statement reads its first row.
 *
 *     search string --parse--> terms --count the rows of each--> weights
 *          WITH QUERY EXPANSION: the words of the most relevant rows --> more terms, also counted
 *
 * A term's document frequency is a COUNT over its index entries, and several such counts run at
 * once. A search for one word whose relevance is not used needs no count. The total number of rows
 * comes from the shards' current statistics, which include uncommitted rows. InnoDB uses an
 * estimate too.
 */
#include "sql/exec/match.h"

#include "cluster/statistics.h"
#include "row/text/collation.h"
#include "sql/expr/full_text.h"

#define COUNTS_AT_ONCE 16
/* WITH QUERY EXPANSION takes the words of this many most relevant rows, like MySQL's
 * ft_query_expansion_limit. */
#define EXPANSION_ROWS_MAX 20
/* most words that expansion adds; each costs a request to every shard */
#define EXPANSION_WORDS_MAX 4096

struct searching {
    struct execution *execution;
    const struct bound_match *match;
    struct match_query *query;
    struct arena *arena;
    struct slice count_program;
    const struct row_layout *count_row;
};

static const struct table *table_of(const struct searching *searching) {
    return searching->match->table->base;
}

/* ---- document frequencies ---- */

static enum status make_count_program(struct searching *searching) {
    struct program_builder builder;
    struct buffer bytes = buffer_of(searching->arena);
    struct column_type type = column_type_bigint(0);
    struct program *program;
    const struct row_layout *layout = table_of(searching)->layout;
    program_builder_open(&builder, searching->arena, layout->column_count);
    program_begin(&builder, SECTION_OUTPUT);
    program_add_aggregate(&builder, AGGREGATE_COUNT_ROWS, OPERAND_NONE, &type);
    enum status status = program_builder_finish(&builder, &bytes);
    searching->count_program = buffer_slice(&bytes);
    if (status == STATUS_OK)
        status = program_open(searching->count_program, layout, searching->arena, &program);
    if (status == STATUS_OK) searching->count_row = program_output_layout(program);
    return status;
}

static enum status open_scan(struct searching *searching, const struct access_list *list,
                             struct slice program, struct scan **out) {
    struct access_positions positions;
    access_pack(list, searching->arena, &positions);
    const struct scan_spec spec = {.table = table_of(searching),
                                   .index = searching->match->index,
                                   .position_kind = positions.kind,
                                   .positions = positions.packed,
                                   .position_count = positions.count,
                                   .program = program,
                                   .order = SCAN_ANY_ORDER,
                                   .counting = SCAN_COUNTS_FOR_INDEX,
                                   .extent = SCAN_PART};
    return scan_open(searching->execution->context->txn, &spec, searching->arena, out);
}

static enum status open_count(struct searching *searching, const struct match_term *term,
                              struct scan **out) {
    struct key_range range = match_range(term, searching->arena);
    struct access_position position = {range.lower, range.upper, range.upper.size == 0};
    const struct access_list list = {.kind = ACCESS_RANGE, .items = &position, .count = 1};
    return open_scan(searching, &list, searching->count_program, out);
}

static enum status read_count(struct searching *searching, struct scan *scan, uint64_t *rows_out) {
    struct scan_batch batch;
    enum status status;
    *rows_out = 0;
    while ((status = scan_next(scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count; i++)
            *rows_out +=
                row_value(searching->count_row, batch.rows[i].bytes, 0, searching->arena).u;
    return status == STATUS_END ? STATUS_OK : status;
}

/* Counts the rows of the terms from `from` up to `to`. Their requests run concurrently. */
static enum status count_some(struct searching *searching, uint32_t from, uint32_t to) {
    struct scan *scans[COUNTS_AT_ONCE];
    uint32_t opened = 0;
    enum status status = STATUS_OK;
    for (uint32_t i = from; i < to && status == STATUS_OK; i++) {
        status = open_count(searching, &searching->query->terms[i], &scans[opened]);
        if (status == STATUS_OK) opened++;
    }
    for (uint32_t i = 0; i < opened; i++) {
        if (status == STATUS_OK)
            status = read_count(searching, scans[i], &searching->query->terms[from + i].rows);
        scan_close(scans[i]);
    }
    return status == STATUS_OK ? exec_yield(searching->execution)
                               : exec_report_failure(searching->execution, status);
}

static enum status count_terms(struct searching *searching, uint32_t from) {
    enum status status = STATUS_OK;
    uint32_t count = searching->query->term_count;
    for (uint32_t i = from; i < count && status == STATUS_OK; i += COUNTS_AT_ONCE)
        status = count_some(searching, i, MIN(i + COUNTS_AT_ONCE, count));
    return status;
}

static enum status weigh(struct searching *searching) {
    struct exec_context *context = searching->execution->context;
    enum status status =
        cluster_statistics_refresh(context->cluster, context->waiter, table_of(searching));
    if (status != STATUS_OK) return exec_report_failure(searching->execution, status);
    const struct table_statistics *statistics =
        cluster_statistics(context->cluster, table_of(searching));
    match_weigh(searching->query, statistics == NULL ? 0 : statistics->rows);
    return STATUS_OK;
}

/* ---- WITH QUERY EXPANSION ---- */

/* The most relevant rows so far, best first. `lists` holds the words of each. */
struct best_rows {
    struct slice lists[EXPANSION_ROWS_MAX];
    double ranks[EXPANSION_ROWS_MAX];
    uint32_t count;
};

static void best_add(struct best_rows *best, struct slice list, double rank, struct arena *arena) {
    uint32_t at = best->count;
    while (at > 0 && best->ranks[at - 1] < rank) at--;
    if (at == EXPANSION_ROWS_MAX) return;
    uint32_t moved = MIN(best->count, EXPANSION_ROWS_MAX - 1u) - at;
    memmove(&best->lists[at + 1], &best->lists[at], moved * sizeof best->lists[0]);
    memmove(&best->ranks[at + 1], &best->ranks[at], moved * sizeof best->ranks[0]);
    best->lists[at] = arena_copy(arena, list);
    best->ranks[at] = rank;
    best->count = MIN(best->count + 1, (uint32_t)EXPANSION_ROWS_MAX);
}

static struct slice text_of(const struct searching *searching, struct slice row, uint32_t part) {
    const struct table *table = table_of(searching);
    const struct index_definition *index = &table->definition->indexes[searching->match->index];
    struct value value =
        row_value(table->layout, row, index->parts[part].column, searching->execution->eval->arena);
    return value_is_null(&value) ? SLICE_EMPTY : value_slice(&value);
}

static enum status judge_row(struct searching *searching, struct slice row,
                             struct best_rows *best) {
    struct slice texts[INDEX_PART_COUNT_MAX];
    const struct table_definition *definition = table_of(searching)->definition;
    uint32_t count = definition->indexes[searching->match->index].part_count - 1u;
    for (uint32_t i = 0; i < count; i++) texts[i] = text_of(searching, row, i + 1);
    const struct match_row own = {text_of(searching, row, 0), texts, count};
    double rank;
    enum status status = match_rank(searching->execution->eval, searching->query, &own, &rank);
    if (status == STATUS_OK && rank != 0) best_add(best, own.list, rank, searching->arena);
    exec_free_temporaries(searching->execution);
    return status == STATUS_OK ? exec_yield(searching->execution) : status;
}

static enum status find_best(struct searching *searching, struct best_rows *best) {
    struct access_list list;
    struct scan *scan;
    struct scan_batch batch;
    access_of_search(searching->query, searching->arena, &list);
    if (list.count == 0) return STATUS_OK;
    enum status status = open_scan(searching, &list, SLICE_EMPTY, &scan);
    if (status != STATUS_OK) return exec_report_failure(searching->execution, status);
    enum status judged = STATUS_OK;
    while (judged == STATUS_OK && (status = scan_next(scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count && judged == STATUS_OK; i++)
            judged = judge_row(searching, batch.rows[i].bytes, best);
    scan_close(scan);
    if (judged != STATUS_OK) return judged;
    return status == STATUS_END ? STATUS_OK : exec_report_failure(searching->execution, status);
}

static enum status expand(struct searching *searching) {
    struct best_rows *best = arena_new(searching->arena, struct best_rows);
    enum status status = find_best(searching, best);
    uint32_t before = searching->query->term_count;
    if (status != STATUS_OK) return status;
    for (uint32_t i = 0; i < best->count; i++) {
        struct key_list_reader words = key_list_of(best->lists[i]);
        struct key_list_item word;
        while (searching->query->term_count < before + EXPANSION_WORDS_MAX &&
               key_list_next(&words, &word))
            match_add_key(searching->query, word.key);
    }
    if (searching->query->term_count >= before + EXPANSION_WORDS_MAX)
        diagnostics_warn_text(searching->execution->eval->diagnostics, ER_NOT_SUPPORTED_YET,
                              "Query expansion has stopped at %u words, so rows may be missing",
                              EXPANSION_WORDS_MAX);
    match_sort_terms(searching->query);
    status = count_terms(searching, before);
    return status == STATUS_OK ? weigh(searching) : status;
}

/* ---- all searches of a statement ---- */

static enum status parse(struct searching *searching, const struct value *text) {
    const struct table_definition *definition = table_of(searching)->definition;
    const struct index_definition *index = &definition->indexes[searching->match->index];
    struct match_input input = {
        .collation = definition->columns[index->parts[1].column].type.collation,
        .mode = (enum match_mode)searching->match->mode,
        .text =
            value_is_null(text) ? SLICE_EMPTY : arena_copy(searching->arena, value_slice(text))};
    bool is_index =
        full_text_rules_of(definition->columns[index->parts[0].column].default_text, &input.rules);
    /* The text cannot be invalid, because ddl/full_text.c generated it when the index was created.
     */
    CHECK(is_index);
    return match_parse(searching->execution->eval, searching->arena, &input, &searching->query);
}

static enum status open_search(struct searching *searching, const struct value *text) {
    const struct bound_match *match = searching->match;
    enum status status = parse(searching, text);
    if (status != STATUS_OK || searching->query->term_count == 0) return status;
    bool is_ranked = match->use_count > match->condition_count || match->expands;
    if (!is_ranked && searching->query->term_count == 1) return STATUS_OK;
    status = make_count_program(searching);
    if (status != STATUS_OK) return exec_report_failure(searching->execution, status);
    status = count_terms(searching, 0);
    if (status == STATUS_OK && is_ranked) status = weigh(searching);
    return status == STATUS_OK && match->expands ? expand(searching) : status;
}

/* Returns the prepared search of an earlier, identical MATCH if it can be reused, or else NULL. */
static struct match_query *find_same(const struct bound_statement *bound, uint32_t place,
                                     const struct value *texts,
                                     struct match_query *const *queries) {
    const struct bound_match *own = &bound->matches[place];
    for (uint32_t i = 0; i < place; i++) {
        const struct bound_match *other = &bound->matches[i];
        bool is_same = other->table->base == own->table->base && other->index == own->index &&
                       other->mode == own->mode && other->expands == own->expands &&
                       value_compare_total(&texts[i], &texts[place], COLLATION_BINARY) == 0;
        bool is_enough = queries[i]->is_ranked || own->use_count == own->condition_count;
        if (is_same && is_enough) return queries[i];
    }
    return NULL;
}

enum status exec_matches_open(struct execution *execution) {
    const struct bound_statement *bound = execution->context->plan->bound;
    struct arena *arena = execution->arena;
    struct match_queries *all = arena_new(arena, struct match_queries);
    struct value *texts = arena_array(arena, struct value, bound->match_count);
    *all = (struct match_queries){.items =
                                      arena_array(arena, struct match_query *, bound->match_count)};
    execution->eval->matches = all;
    for (uint32_t i = 0; i < bound->match_count; i++) {
        struct searching searching = {
            .execution = execution, .match = &bound->matches[i], .arena = arena};
        enum status status = expr_eval(bound->matches[i].against, execution->eval, &texts[i]);
        if (status != STATUS_OK) return status;
        texts[i] = value_copy(&texts[i], arena);
        searching.query = find_same(bound, i, texts, all->items);
        if (searching.query == NULL) status = open_search(&searching, &texts[i]);
        if (status != STATUS_OK) return status;
        all->items[all->count++] = searching.query;
    }
    return STATUS_OK;
}
