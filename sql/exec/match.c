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

#include "base/yielding_copy.h"
#include "cluster/statistics.h"
#include "cluster/txn_options.h"
#include "row/text/collation.h"
#include "sql/expr/full_text.h"
#include "sql/expr/timezone.h"

#define COUNTS_AT_ONCE 16
/* WITH QUERY EXPANSION takes the words of this many most relevant rows, like MySQL's
 * ft_query_expansion_limit. */
#define EXPANSION_ROWS_MAX 20
/* most words that expansion adds; each costs a request to every shard */
#define EXPANSION_WORDS_MAX 4096

struct searching {
    struct execution *execution;
    const struct bound_match *match;
    const struct table *table;
    const struct index_definition *index;
    struct match_query *query;
    struct arena *arena;
    struct slice count_program;
    const struct row_layout *count_row;
    struct txn *txn;    /* It counts and expands, and sees no own changes of the table. */
    struct txn *newest; /* If the table has such changes, it reads at a new snapshot. */
    struct best_rows *best;
};

/* ---- document frequencies ---- */

static enum status make_count_program(struct searching *searching) {
    struct program_builder builder;
    struct buffer bytes = buffer_of(searching->arena);
    struct column_type type = column_type_bigint(0);
    struct program *program;
    const struct row_layout *layout = searching->table->layout;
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

static enum status open_scan(struct searching *searching, struct txn *txn,
                             const struct access_list *list, struct slice program,
                             struct scan **out) {
    struct access_positions positions;
    access_pack(list, searching->arena, &positions);
    const struct scan_spec spec = {.table = searching->table,
                                   .index = searching->match->index,
                                   .position_kind = positions.kind,
                                   .positions = positions.packed,
                                   .position_count = positions.count,
                                   .program = program,
                                   .order = SCAN_ANY_ORDER,
                                   .counting = SCAN_COUNTS_FOR_INDEX,
                                   .extent = SCAN_PART};
    return scan_open(txn, &spec, searching->arena, out);
}

static enum status open_count(struct searching *searching, const struct match_term *term,
                              struct scan **out) {
    struct key_range range = match_range(term, searching->arena);
    struct access_position position = {range.lower, range.upper, range.upper.size == 0};
    const struct access_list list = {.kind = ACCESS_RANGE, .items = &position, .count = 1};
    return open_scan(searching, searching->txn, &list, searching->count_program, out);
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
    if (searching->table->past != NULL) /* The weights need the number of rows. */
        return diagnostics_unsupported(context->eval->diagnostics, "MATCH with AS OF TIMESTAMP");
    enum status status =
        cluster_statistics_recount(context->cluster, context->waiter, searching->table);
    if (status != STATUS_OK) return exec_report_failure(searching->execution, status);
    const struct table_statistics *statistics =
        cluster_statistics(context->cluster, searching->table);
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
    struct value value =
        row_value(searching->table->layout, row, searching->index->parts[part].column,
                  searching->execution->eval->arena);
    return value_is_null(&value) ? SLICE_EMPTY : value_slice(&value);
}

static enum status judge_rows(struct searching *searching, const struct scan_batch *batch) {
    struct slice texts[INDEX_PART_COUNT_MAX] = {0};
    enum status status = STATUS_OK;
    for (uint32_t r = 0; r < batch->count && status == STATUS_OK; r++) {
        const uint32_t count = searching->index->part_count;
        for (uint32_t i = 0; i < count; i++) texts[i] = text_of(searching, batch->rows[r].bytes, i);
        const struct match_row own = {texts[0], texts + 1, count - 1};
        double rank;
        status = match_rank(searching->execution->eval, searching->query, &own, &rank);
        if (status != STATUS_OK) return status;
        if (rank != 0) best_add(searching->best, own.list, rank, searching->arena);
        exec_free_temporaries(searching->execution);
        status = exec_yield(searching->execution);
    }
    return status;
}

static enum status scan_candidates(struct searching *searching, struct txn *txn,
                                   enum status (*judge)(struct searching *,
                                                        const struct scan_batch *)) {
    struct access_list list;
    struct scan *scan;
    struct scan_batch batch;
    access_of_search(searching->query, searching->arena, &list);
    if (list.count == 0) return STATUS_OK;
    enum status status = open_scan(searching, txn, &list, SLICE_EMPTY, &scan);
    if (status != STATUS_OK) return exec_report_failure(searching->execution, status);
    enum status judged = STATUS_OK;
    while (judged == STATUS_OK && (status = scan_next(scan, &batch)) == STATUS_OK)
        judged = judge(searching, &batch);
    scan_close(scan);
    if (judged != STATUS_OK) return judged;
    return status == STATUS_END ? STATUS_OK : exec_report_failure(searching->execution, status);
}

static enum status expand(struct searching *searching) {
    struct best_rows *best = searching->best = arena_new(searching->arena, struct best_rows);
    enum status status = scan_candidates(searching, searching->txn, judge_rows);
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

/* ---- uncommitted rows (FULL-TEXT-3) ---- */

static bool has_same_texts(const struct searching *searching, struct slice a, struct slice b) {
    struct waiter *waiter = searching->execution->context->waiter;
    for (uint32_t i = 1; i < searching->index->part_count; i++)
        if (!yielding_equal(waiter, text_of(searching, a, i), text_of(searching, b, i)))
            return false;
    return true;
}

/* Sets is_seen[i] if `reader` sees row i of `own` with the same texts. */
static enum status mark_seen(struct searching *searching, struct txn *reader,
                             const struct scan_batch *own, bool *is_seen) {
    struct arena *arena = searching->execution->eval->arena;
    struct buffer points = buffer_of(arena), key = buffer_of(arena);
    struct scan_spec spec = {.table = searching->table, .position_kind = POSITION_POINTS};
    uint32_t *places = arena_array(arena, uint32_t, own->count);
    for (uint32_t i = 0; i < own->count; i++, key.size = 0) {
        if (is_seen[i]) continue;
        key_of_row(spec.table->index_keys[0], own->rows[i].bytes, &key);
        scan_add_point(&points, buffer_slice(&key));
        places[spec.position_count++] = i;
    }
    if (spec.position_count == 0) return STATUS_OK;
    spec.positions = buffer_slice(&points);
    struct scan *scan;
    enum status status = scan_open(reader, &spec, arena, &scan);
    if (status != STATUS_OK) return status;
    for (struct scan_batch batch; (status = scan_next(scan, &batch)) == STATUS_OK;)
        for (uint32_t i = 0; i < batch.count; i++) {
            const uint32_t at = places[batch.rows[i].ordinal];
            is_seen[at] = has_same_texts(searching, own->rows[at].bytes, batch.rows[i].bytes);
        }
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

static void hide_row(struct searching *searching, struct slice row) {
    const struct table *table = searching->table;
    const struct index_part *parts = table_primary(table->definition)->parts;
    const struct eval_context *eval = searching->execution->eval;
    struct value_table *hidden = &searching->query->hidden;
    struct value *key = arena_array(eval->arena, struct value, hidden->key_count);
    for (uint32_t i = 0; i < hidden->key_count; i++) {
        key[i] = row_value(table->layout, row, parts[i].column, eval->arena);
        if (key[i].kind == VALUE_TIMESTAMP) key[i] = timezone_to_local(eval->zone, &key[i]);
    }
    value_table_add(hidden, value_table_hash(hidden, key), key, hidden->key_count);
}

/* An UPDATE of other columns may have brought committed texts that are newer than the snapshot. */
static enum status hide_rows(struct searching *searching, const struct scan_batch *batch) {
    struct execution *execution = searching->execution;
    bool *is_seen = arena_alloc_zeroed(execution->eval->arena, batch->count * sizeof(bool));
    enum status status = mark_seen(searching, searching->txn, batch, is_seen);
    if (status == STATUS_OK) status = mark_seen(searching, searching->newest, batch, is_seen);
    if (status != STATUS_OK) return exec_report_failure(execution, status);
    for (uint32_t i = 0; i < batch->count; i++)
        if (!is_seen[i]) hide_row(searching, batch->rows[i].bytes);
    exec_free_temporaries(execution);
    return exec_yield(execution);
}

static enum status hide_uncommitted(struct searching *searching) {
    const struct exec_context *context = searching->execution->context;
    const struct txn_options options = {.isolation = ISOLATION_REPEATABLE_READ};
    const uint32_t count = table_primary(searching->table->definition)->part_count;
    uint16_t *collations = arena_array(searching->arena, uint16_t, count);
    for (uint32_t i = 0; i < count; i++) collations[i] = COLLATION_BINARY;
    value_table_open(&searching->query->hidden, searching->arena, collations, count, 0);
    searching->newest = txn_open(context->cluster, context->waiter, &options);
    txn_begin_statement(searching->newest);
    const enum status status = scan_candidates(searching, context->txn, hide_rows);
    txn_rollback(searching->newest, &(uint64_t){0});
    return status;
}

/* ---- all searches of a statement ---- */

static enum status parse(struct searching *searching, const struct value *text) {
    const struct table_definition *definition = searching->table->definition;
    const struct index_definition *index = searching->index;
    struct match_input input = {
        .collation = definition->columns[index->parts[1].column].type.collation,
        .mode = (enum match_mode)searching->match->mode,
        .text =
            value_is_null(text) ? SLICE_EMPTY : arena_copy(searching->arena, value_slice(text))};
    bool is_index =
        full_text_rules_of(definition->columns[index->parts[0].column].default_text, &input.rules);
    CHECK(is_index); /* ddl/full_text.c has generated the text. */
    return match_parse(searching->execution->eval, searching->arena, &input, &searching->query);
}

static enum status prepare(struct searching *searching, const struct value *text) {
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

static enum status open_search(struct searching *searching, const struct value *text) {
    struct txn *own = searching->txn = searching->execution->context->txn;
    if (!txn_may_have_written(own, searching->table->definition->id))
        return prepare(searching, text);
    enum status status = txn_take_snapshot(own);
    if (status != STATUS_OK) return exec_report_failure(searching->execution, status);
    searching->txn = txn_open_reader(own);
    status = prepare(searching, text);
    if (status == STATUS_OK) status = hide_uncommitted(searching);
    txn_rollback(searching->txn, &(uint64_t){0});
    return status;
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
        searching.table = searching.match->table->base;
        searching.index = &searching.table->definition->indexes[searching.match->index];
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
