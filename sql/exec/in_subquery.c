/* sql/exec/in_subquery.c: evaluates IN, ANY and ALL against a subquery that runs only once.
 *
 * The subquery's distinct rows are kept in two hash tables (row_set.h), one for the rows without
 * NULL and one for the rest. IN is true if the first table has a row that equals the operands.
 * Otherwise it is NULL if some row differs from the operands only where one side is NULL, and else
 * false. For ANY and ALL, only the least value, the greatest value and one NULL are kept and
 * compared.
 *
 *   (IN-SUBQUERY-1) A row found by hash is checked with the real comparison. Hashing only excludes
 *       rows that cannot be equal.
 *   (IN-SUBQUERY-2) Once no equal row exists, the first unknown comparison makes IN return NULL.
 *       Candidate rows are found through a column in which neither side has a NULL. All rows are
 *       compared only if there is no such column.
 *   (IN-SUBQUERY-3) ANY and ALL have one column, because the binder refuses more. So the
 *       comparisons with the least and the greatest value decide for all values between them.
 */
#include "sql/exec/in_subquery.h"

#include "sql/exec/row_set.h"

/* A hash index of all the subquery's rows on one column, built on first use. When IN finds no equal
 * row, it uses this to find the rows that differ only where one side is NULL (IN-SUBQUERY-2). */
struct column_index {
    struct row_set rows; /* each row has that column, and then the subquery's values */
    bool has_null, is_made;
};

struct member_set {
    const struct bound_subquery *subquery;
    /* The subquery's distinct rows without a NULL, and those with one. Each row holds the values
     * converted for comparison, and then the values as the subquery returned them. */
    struct row_set whole, with_null;
    struct column_index *indexes; /* one for each column */
    uint32_t *slots;
    struct value *values; /* scratch space for the current row */
};

enum status exec_row_truth(struct execution *execution, const struct bound_subquery *subquery,
                           int *truth_out) {
    *truth_out = 1;
    for (uint32_t i = 0; i < subquery->column_count && *truth_out != 0; i++) {
        int truth;
        enum status status = expr_truth(subquery->comparisons[i], execution->eval, &truth);
        if (status != STATUS_OK) return status;
        if (truth != 1) *truth_out = truth;
    }
    return STATUS_OK;
}

/* Evaluates one side of the comparison into set->values, and reports whether a value is NULL. */
static enum status side_eval(struct member_set *set, struct execution *execution,
                             struct expr **side, bool *has_null_out) {
    *has_null_out = false;
    for (uint32_t i = 0; i < set->subquery->column_count; i++) {
        enum status status = expr_eval(side[i], execution->eval, &set->values[i]);
        if (status != STATUS_OK) return status;
        if (value_is_null(&set->values[i])) *has_null_out = true;
    }
    return STATUS_OK;
}

/* ---- building the set ---- */

static struct member_set *set_open(struct execution *execution,
                                   const struct bound_subquery *subquery) {
    struct member_set *set = arena_new(execution->arena, struct member_set);
    uint32_t count = subquery->column_count;
    set->subquery = subquery;
    set->values = arena_array(execution->arena, struct value, 2 * count + 1);
    set->indexes = arena_array(execution->arena, struct column_index, count);
    set->slots = arena_array(execution->arena, uint32_t, count + 1);
    uint16_t *collations = arena_array(execution->arena, uint16_t, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        set->slots[i] = subquery->query->items[i].slot;
        collations[i] = subquery->comparisons[i]->collation;
    }
    const struct row_set_spec spec = {collations, count, 2 * count, ROW_SET_DISTINCT};
    row_set_open(&set->whole, execution, &spec);
    row_set_open(&set->with_null, execution, &spec);
    for (uint32_t i = 0; i < count; i++) {
        value_table_expect(&set->whole.memory, &subquery->operands[i]->type);
        value_table_expect(&set->whole.memory, &subquery->inner_columns[i]->type);
    }
    return set;
}

/* The least or the greatest value so far, for ANY and ALL (IN-SUBQUERY-3). */
struct end {
    /* the value converted for comparison, then the original; NULL before the first row */
    struct value values[2];
    struct arena *arena;
};
struct ends {
    struct end least, greatest;
};

static void end_move(struct end *end, const struct value *row, struct waiter *waiter) {
    arena_reset(end->arena);
    values_copy_yielding(row, ARRAY_COUNT(end->values), end->values, end->arena, waiter);
}

static void ends_widen(struct ends *ends, const struct value *row, uint16_t collation,
                       struct waiter *waiter) {
    bool is_first = value_is_null(ends->least.values);
    if (is_first || value_compare_yielding(row, ends->least.values, collation, waiter) < 0)
        end_move(&ends->least, row, waiter);
    if (is_first || value_compare_yielding(row, ends->greatest.values, collation, waiter) > 0)
        end_move(&ends->greatest, row, waiter);
}

/* Adds the subquery's row in the slots to the set. If `ends` is not NULL, only the least and
 * greatest non-NULL values are kept. */
static enum status set_add(struct member_set *set, struct execution *execution, struct ends *ends) {
    bool has_null;
    enum status status = side_eval(set, execution, set->subquery->inner_columns, &has_null);
    if (status != STATUS_OK) return status;
    uint32_t count = set->subquery->column_count;
    for (uint32_t i = 0; i < count; i++) {
        set->values[count + i] = execution->slots[set->slots[i]];
        set->indexes[i].has_null |= value_is_null(&set->values[i]);
    }
    if (ends != NULL && !has_null)
        ends_widen(ends, set->values, set->whole.spec.collations[0], execution->context->waiter);
    else
        status = row_set_load(has_null ? &set->with_null : &set->whole, set->values);
    return status == STATUS_OK ? exec_yield(execution) : status;
}

static enum status set_read(struct member_set *set, struct execution *execution, struct stage *root,
                            struct ends *ends) {
    enum status status;
    while ((status = stage_step(root, execution)) == STATUS_OK) {
        status = set_add(set, execution, ends);
        if (status != STATUS_OK) return status;
        exec_free_temporaries(execution);
    }
    if (status == STATUS_END) status = row_set_finish_load(&set->whole);
    return status == STATUS_OK ? row_set_finish_load(&set->with_null) : status;
}

enum status member_set_make(struct execution *execution, const struct bound_subquery *subquery,
                            struct stage *root, struct member_set **out) {
    struct member_set *set = *out = set_open(execution, subquery);
    if (subquery->kind == SUBQUERY_IN) return set_read(set, execution, root, NULL);
    /* The binder allows only one column for ANY and ALL (IN-SUBQUERY-3). */
    CHECK(subquery->column_count == 1);
    struct ends ends = {.least.arena = exec_arena_open(execution),
                        .greatest.arena = exec_arena_open(execution)};
    enum status status = set_read(set, execution, root, &ends);
    if (status != STATUS_OK || value_is_null(ends.least.values)) return status;
    status = row_set_add(&set->whole, ends.least.values);
    return status == STATUS_OK ? row_set_add(&set->whole, ends.greatest.values) : status;
}

/* ---- probing the set ---- */

/* Returns whether the result so far is final, so that no further row can change it. */
static bool is_decided(const struct member_set *set, int truth) {
    /* An equal row is looked for first, so an unknown comparison after that makes IN NULL for good.
     */
    if (set->subquery->kind == SUBQUERY_IN) return truth != 0;
    return truth == (set->subquery->kind == SUBQUERY_ANY);
}

/* Compares the operands with one row of the subquery, and updates the result so far. */
static enum status row_compare(const struct member_set *set, struct execution *execution,
                               const struct value *row, int *truth_io) {
    uint32_t count = set->subquery->column_count;
    for (uint32_t i = 0; i < count; i++) execution->slots[set->slots[i]] = row[i];
    int truth;
    enum status status = exec_row_truth(execution, set->subquery, &truth);
    if (status != STATUS_OK) return status;
    if (truth < 0 || is_decided(set, truth)) *truth_io = truth;
    return exec_yield(execution);
}

/* Compares the left operands with each row that has these keys, or with all rows if `keys` is NULL.
 * A hit is only a candidate, so the real comparison decides (IN-SUBQUERY-1). */
static enum status compare_found(const struct member_set *set, struct execution *execution,
                                 struct row_set *rows, const struct value *keys, int *truth_io) {
    const struct value *row;
    enum status status = STATUS_OK;
    row_set_search(rows, keys);
    while (status == STATUS_OK && !is_decided(set, *truth_io) &&
           (status = row_set_next(rows, &row)) == STATUS_OK)
        status = row_compare(set, execution, row + rows->spec.key_count, truth_io);
    return status == STATUS_END ? STATUS_OK : status;
}

static enum status index_add(struct row_set *index, struct execution *execution,
                             struct row_set *rows, uint32_t column) {
    const uint32_t count = rows->spec.key_count;
    struct value *entry = arena_array(execution->arena, struct value, 1 + count);
    const struct value *row;
    enum status status = STATUS_OK;
    row_set_search(rows, NULL);
    while (status == STATUS_OK && (status = row_set_next(rows, &row)) == STATUS_OK) {
        entry[0] = row[column];
        memcpy(entry + 1, row + count, count * sizeof *row);
        status = row_set_load(index, entry);
        if (status == STATUS_OK) status = exec_yield(execution);
    }
    return status == STATUS_END ? STATUS_OK : status;
}

static enum status index_make(struct member_set *set, struct execution *execution,
                              uint32_t column) {
    struct column_index *index = &set->indexes[column];
    if (index->is_made) return STATUS_OK;
    const struct row_set_spec spec = {&set->whole.spec.collations[column], 1,
                                      1 + set->subquery->column_count, ROW_SET_ALL};
    row_set_open(&index->rows, execution, &spec);
    value_table_expect(&index->rows.memory, &set->subquery->operands[column]->type);
    value_table_expect(&index->rows.memory, &set->subquery->inner_columns[column]->type);
    enum status status = index_add(&index->rows, execution, &set->whole, column);
    if (status == STATUS_OK) status = index_add(&index->rows, execution, &set->with_null, column);
    if (status == STATUS_OK) status = row_set_finish_load(&index->rows);
    index->is_made = status == STATUS_OK;
    return status;
}

/* After IN has found no equal row, looks for a row whose comparison is unknown because of a NULL
 * (IN-SUBQUERY-2). If a left operand is NULL, the rows without NULL are candidates too, and `whole`
 * is their table. Otherwise `whole` is a null pointer. */
static enum status compare_unknown(struct member_set *set, struct execution *execution,
                                   struct row_set *whole, int *truth_io) {
    for (uint32_t i = 0; i < set->subquery->column_count; i++) {
        if (set->indexes[i].has_null || value_is_null(&set->values[i])) continue;
        enum status status = index_make(set, execution, i);
        if (status != STATUS_OK) return status;
        return compare_found(set, execution, &set->indexes[i].rows, &set->values[i], truth_io);
    }
    enum status status = compare_found(set, execution, &set->with_null, NULL, truth_io);
    if (status != STATUS_OK || whole == NULL) return status;
    return compare_found(set, execution, whole, NULL, truth_io);
}

static enum status truth_of_in(struct member_set *set, struct execution *execution, int *truth_io) {
    bool has_null;
    enum status status = side_eval(set, execution, set->subquery->operands, &has_null);
    if (status != STATUS_OK) return status;
    if (has_null) return compare_unknown(set, execution, &set->whole, truth_io);
    status = compare_found(set, execution, &set->whole, set->values, truth_io);
    if (status != STATUS_OK || *truth_io != 0 || set->with_null.count == 0) return status;
    return compare_unknown(set, execution, NULL, truth_io);
}

enum status member_set_truth(struct member_set *set, struct execution *execution, int *truth_out) {
    *truth_out = set->subquery->kind == SUBQUERY_ALL ? 1 : 0;
    if (set->subquery->kind == SUBQUERY_IN) return truth_of_in(set, execution, truth_out);
    enum status status = compare_found(set, execution, &set->whole, NULL, truth_out);
    return status == STATUS_OK ? compare_found(set, execution, &set->with_null, NULL, truth_out)
                               : status;
}
