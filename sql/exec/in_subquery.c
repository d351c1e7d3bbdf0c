/* sql/exec/in_subquery.c: evaluates IN, ANY and ALL against a subquery that runs only once.
 *
 * The subquery's distinct rows are kept in two hash tables, one for the rows without NULL and one
 * for the rest. IN is true if the first table has a row that equals the operands. Otherwise it is
 * NULL if some row differs from the operands only where one side is NULL, and else false. For ANY
 * and ALL, only the least value, the greatest value and one NULL are kept and compared.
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

/* A hash index of all the subquery's rows on one column, built on first use. When IN finds no equal
 * row, it uses this to find the rows that differ only where one side is NULL (IN-SUBQUERY-2). */
struct column_index {
    struct value_table rows; /* each entry points at that column of a row in the set's tables */
    bool has_null, is_made;
};

struct member_set {
    const struct bound_subquery *subquery;
    struct arena *arena;
    /* The subquery's distinct rows without a NULL, and those with one. Each row holds the values
     * converted for comparison, and then the values as the subquery returned them. */
    struct value_table whole, with_null;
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
    set->arena = exec_arena_open(execution);
    set->values = arena_array(execution->arena, struct value, 2 * count + 1);
    set->indexes = arena_array(execution->arena, struct column_index, count);
    set->slots = arena_array(execution->arena, uint32_t, count + 1);
    uint16_t *collations = arena_array(execution->arena, uint16_t, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        set->slots[i] = subquery->query->items[i].slot;
        collations[i] = subquery->comparisons[i]->collation;
    }
    value_table_open(&set->whole, set->arena, collations, count, 0);
    value_table_open(&set->with_null, set->arena, collations, count, 0);
    value_table_set_waiter(&set->whole, execution->context->waiter);
    value_table_set_waiter(&set->with_null, execution->context->waiter);
    for (uint32_t i = 0; i < count; i++) {
        value_table_expect(&set->whole, &subquery->operands[i]->type);
        value_table_expect(&set->whole, &subquery->inner_columns[i]->type);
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

static void table_add_once(struct value_table *table, const struct value *row) {
    uint64_t hash = value_table_hash(table, row);
    if (value_table_find(table, hash, row) == ROW_NONE)
        value_table_add(table, hash, row, 2 * table->key_count);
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
    if (has_null)
        table_add_once(&set->with_null, set->values);
    else if (ends != NULL)
        ends_widen(ends, set->values, set->whole.collations[0], set->whole.waiter);
    else
        table_add_once(&set->whole, set->values);
    return exec_yield(execution);
}

static enum status set_read(struct member_set *set, struct execution *execution, struct stage *root,
                            struct ends *ends) {
    enum status status;
    while ((status = stage_step(root, execution)) == STATUS_OK) {
        status = set_add(set, execution, ends);
        if (status != STATUS_OK) return status;
        exec_free_temporaries(execution);
    }
    return status == STATUS_END ? STATUS_OK : status;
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
    if (value_is_null(ends.least.values)) return status;
    table_add_once(&set->whole, ends.least.values);
    table_add_once(&set->whole, ends.greatest.values);
    return status;
}

/* ---- probing the set ---- */

/* Returns whether the result so far is final, so that no further row can change it. */
static bool is_decided(const struct member_set *set, int truth) {
    /* An equal row is looked for first, so an unknown comparison after that makes IN NULL for good.
     */
    if (set->subquery->kind == SUBQUERY_IN) return truth != 0;
    return truth == (set->subquery->kind == SUBQUERY_ANY);
}

/* Compares the operands with one stored row, and updates the result so far. */
static enum status row_compare(const struct member_set *set, struct execution *execution,
                               const struct value *row, int *truth_io) {
    uint32_t count = set->subquery->column_count;
    for (uint32_t i = 0; i < count; i++) execution->slots[set->slots[i]] = row[count + i];
    int truth;
    enum status status = exec_row_truth(execution, set->subquery, &truth);
    if (status != STATUS_OK) return status;
    if (truth < 0 || is_decided(set, truth)) *truth_io = truth;
    return exec_yield(execution);
}

static enum status compare_each(const struct member_set *set, struct execution *execution,
                                const struct value_table *table, int *truth_io) {
    enum status status = STATUS_OK;
    for (uint32_t row = 0; row < table->count && status == STATUS_OK; row++) {
        if (is_decided(set, *truth_io)) break;
        status = row_compare(set, execution, table->rows[row], truth_io);
    }
    return status;
}

/* Compares the left operands of IN with each row that the hash table finds for them. A hit is only
 * a candidate, so the real comparison decides (IN-SUBQUERY-1). The table's keys are the columns
 * from `first` on. */
static enum status compare_found(const struct member_set *set, struct execution *execution,
                                 const struct value_table *table, uint32_t first, int *truth_io) {
    const struct value *keys = set->values + first;
    enum status status = STATUS_OK;
    uint32_t row = value_table_find(table, value_table_hash(table, keys), keys);
    while (row != ROW_NONE) {
        status = row_compare(set, execution, table->rows[row] - first, truth_io);
        if (status != STATUS_OK || is_decided(set, *truth_io)) break;
        row = value_table_find_older(table, row, keys);
    }
    return status;
}

static enum status index_add(struct value_table *index, struct execution *execution,
                             const struct value_table *table, uint32_t column) {
    enum status status = STATUS_OK;
    for (uint32_t row = 0; row < table->count && status == STATUS_OK; row++) {
        struct value *key = table->rows[row] + column;
        value_table_add_placed(index, value_table_hash(index, key), key);
        status = exec_yield(execution);
    }
    return status;
}

static enum status index_make(struct member_set *set, struct execution *execution,
                              uint32_t column) {
    struct column_index *index = &set->indexes[column];
    if (index->is_made) return STATUS_OK;
    value_table_open(&index->rows, set->arena, &set->whole.collations[column], 1, 0);
    value_table_set_waiter(&index->rows, set->whole.waiter);
    value_table_expect(&index->rows, &set->subquery->operands[column]->type);
    value_table_expect(&index->rows, &set->subquery->inner_columns[column]->type);
    enum status status = index_add(&index->rows, execution, &set->whole, column);
    if (status == STATUS_OK) status = index_add(&index->rows, execution, &set->with_null, column);
    index->is_made = status == STATUS_OK;
    return status;
}

/* After IN has found no equal row, looks for a row whose comparison is unknown because of a NULL
 * (IN-SUBQUERY-2). If a left operand is NULL, the rows without NULL are candidates too, and `whole`
 * is their table. Otherwise `whole` is a null pointer. */
static enum status compare_unknown(struct member_set *set, struct execution *execution,
                                   const struct value_table *whole, int *truth_io) {
    for (uint32_t i = 0; i < set->subquery->column_count; i++) {
        if (set->indexes[i].has_null || value_is_null(&set->values[i])) continue;
        enum status status = index_make(set, execution, i);
        if (status != STATUS_OK) return status;
        return compare_found(set, execution, &set->indexes[i].rows, i, truth_io);
    }
    enum status status = compare_each(set, execution, &set->with_null, truth_io);
    if (status != STATUS_OK || whole == NULL) return status;
    return compare_each(set, execution, whole, truth_io);
}

static enum status truth_of_in(struct member_set *set, struct execution *execution, int *truth_io) {
    bool has_null;
    enum status status = side_eval(set, execution, set->subquery->operands, &has_null);
    if (status != STATUS_OK) return status;
    if (has_null) return compare_unknown(set, execution, &set->whole, truth_io);
    status = compare_found(set, execution, &set->whole, 0, truth_io);
    if (status != STATUS_OK || *truth_io != 0 || set->with_null.count == 0) return status;
    return compare_unknown(set, execution, NULL, truth_io);
}

enum status member_set_truth(struct member_set *set, struct execution *execution, int *truth_out) {
    *truth_out = set->subquery->kind == SUBQUERY_ALL ? 1 : 0;
    if (set->subquery->kind == SUBQUERY_IN) return truth_of_in(set, execution, truth_out);
    enum status status = compare_each(set, execution, &set->whole, truth_out);
    return status == STATUS_OK ? compare_each(set, execution, &set->with_null, truth_out) : status;
}
