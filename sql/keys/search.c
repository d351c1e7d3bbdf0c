/* search.c: prints a KEY_SEARCH as a parameterized SELECT, and runs it.
 *
 *     SELECT columns FROM t FORCE INDEX (i) WHERE (range OR range) AND filter ORDER BY .. LIMIT ?
 *
 * A range is written in the form from which the planner derives it again. The columns in which both
 * bounds agree become equalities. For the other columns, the bound (a, b) >= (1, 2) becomes
 *
 *     a >= 1 AND (a > 1 OR a = 1 AND b >= 2)
 *
 * SQL's comparison of rows would not do, because it finds no row with a NULL.
 */
#include "sql/keys/private.h"

#include "base/grow.h"
#include "row/text/collation.h"
#include "sql/catalog/privilege.h"
#include "sql/common/quote.h"

struct printer {
    struct session *session;
    struct arena *arena;
    const struct key_search *search;
    const struct table_definition *table;
    const struct column_definition *index_columns[INDEX_PART_COUNT_MAX];
    struct buffer text;
    struct value *values;
    uint32_t value_count, value_capacity;
};

static void put(struct printer *printer, const char *text) {
    buffer_append_text(&printer->text, text);
}

static void put_parameter(struct printer *printer, const struct value *value) {
    printer->values = array_grow(printer->arena, printer->values, printer->value_count,
                                 &printer->value_capacity, sizeof *printer->values);
    printer->values[printer->value_count++] = *value;
    put(printer, "?");
}

static void put_test(struct printer *printer, const struct column_definition *column,
                     enum key_test test, const struct value *value) {
    static const char *const operators[] = {
        [KEY_IS_EQUAL] = "=",       [KEY_IS_NOT_EQUAL] = "<>",
        [KEY_IS_LESS] = "<",        [KEY_IS_AT_MOST] = "<=",
        [KEY_IS_GREATER] = ">",     [KEY_IS_AT_LEAST] = ">=",
        [KEY_IS_NULL] = " IS NULL", [KEY_IS_NOT_NULL] = " IS NOT NULL"};
    quote_name(&printer->text, column->name);
    put(printer, operators[test]);
    if (test < KEY_IS_NULL) put_parameter(printer, value);
}

/* ---- names and values ---- */

/* The privilege is checked first, because the errors for a value would reveal the column's type. */
static enum status find_column(const struct printer *printer, const struct slice *name,
                               const struct column_definition **column_out) {
    const struct key_target *target = &printer->search->target;
    const struct ast_name table = {.schema = target->database, .object = target->table};
    const enum status status =
        privilege_check_columns(printer->session, PRIVILEGE(SELECT), &table, name, 1);
    if (status != STATUS_OK) return status;
    const int32_t column = table_find_column(printer->table, *name);
    waiter_count(printer->session->waiter, printer->table->column_count);
    if (column < 0)
        return diagnostics_error(printer->session->frame->diagnostics, ER_BAD_FIELD_ERROR,
                                 arena_text(printer->arena, *name), "where clause");
    *column_out = &printer->table->columns[column];
    return STATUS_OK;
}

static enum status find_index_columns(struct printer *printer) {
    const struct key_search *search = printer->search;
    struct diagnostics *diagnostics = printer->session->frame->diagnostics;
    const char *name = arena_text(printer->arena, search->index);
    const int32_t found = table_find_index(printer->table, search->index);
    const struct index_definition *index = &printer->table->indexes[MAX(found, 0)];
    if (found < 0 || index->state != INDEX_PUBLIC || index->is_invisible)
        return diagnostics_error(diagnostics, ER_KEY_DOES_NOT_EXITS, name,
                                 arena_text(printer->arena, search->target.table));
    if (index_has_key_list(index))
        return diagnostics_unsupported(diagnostics, "a scan of a FULLTEXT or multi-valued index");
    for (uint32_t i = 0; i < search->index_column_count; i++) {
        const struct column_definition *column = NULL;
        const enum status status = find_column(printer, &search->index_columns[i], &column);
        if (status != STATUS_OK) return status;
        if (i >= index->part_count || column != &printer->table->columns[index->parts[i].column])
            return diagnostics_error_text(
                diagnostics, ER_KEY_COLUMN_DOES_NOT_EXITS,
                "Column '%s' is not column %u of index '%s'; name its leading columns in order",
                arena_text(printer->arena, search->index_columns[i]), i + 1, name);
        printer->index_columns[i] = column;
    }
    return STATUS_OK;
}

/* An ENUM or a SET is compared by its number, because that is its order in an index. */
static enum status convert(const struct printer *printer, const struct column_definition *column,
                           const struct value *given, struct value *out) {
    *out = *given;
    if (value_is_null(given)) return STATUS_OK;
    if (column->type.kind == COLUMN_JSON)
        return diagnostics_unsupported(printer->session->frame->diagnostics,
                                       "comparing a JSON column in a scan");
    const enum status status = key_convert_value(printer->session, column, given, out);
    if (status != STATUS_OK) return status;
    *out = out->kind == VALUE_ENUM || out->kind == VALUE_SET ? value_of_uint(out->u)
                                                             : key_parameter(printer->session, out);
    return STATUS_OK;
}

/* ---- ranges ---- */

/* One side of a range, with converted values. */
struct side {
    struct value values[INDEX_PART_COUNT_MAX];
    uint32_t count;
    bool is_inclusive;
    enum key_test strict, loose; /* The comparison that excludes the value, and the other one. */
    uint32_t first;              /* The columns before this one are equal on both sides. */
    bool first_is_not_null;      /* The other side excludes NULL from the column `first`. */
};

/* Compares a column of the index with its value in the order of the index, where NULL is first. */
static void put_part(struct printer *printer, const struct side *side, uint32_t part,
                     enum key_test test) {
    const struct column_definition *column = printer->index_columns[part];
    const struct value *value = &side->values[part];
    if (value_is_null(value) && (test == KEY_IS_AT_LEAST || test == KEY_IS_LESS)) {
        put(printer, test == KEY_IS_AT_LEAST ? "TRUE" : "FALSE");
    } else if (value_is_null(value)) {
        put_test(printer, column, test == KEY_IS_GREATER ? KEY_IS_NOT_NULL : KEY_IS_NULL, NULL);
    } else if ((test == KEY_IS_LESS || test == KEY_IS_AT_MOST) &&
               column_type_is_nullable(&column->type) &&
               !(part == side->first && side->first_is_not_null)) {
        put(printer, "(");
        put_test(printer, column, KEY_IS_NULL, NULL);
        put(printer, " OR ");
        put_test(printer, column, test, value);
        put(printer, ")");
    } else {
        put_test(printer, column, test, value);
    }
}

static void put_side(struct printer *printer, const struct side *side) {
    if (side->count == side->first) {
        put(printer, side->count == 0 || side->is_inclusive ? "TRUE" : "FALSE");
        return;
    }
    if (side->count > side->first + 1) {
        put_part(printer, side, side->first, side->loose);
        put(printer, " AND ");
    }
    for (uint32_t last = side->first; last < side->count; last++) {
        put(printer, last == side->first ? "(" : " OR ");
        for (uint32_t part = side->first; part < last; part++) {
            put_part(printer, side, part, KEY_IS_EQUAL);
            put(printer, " AND ");
        }
        const bool includes = side->is_inclusive && last + 1 == side->count;
        put_part(printer, side, last, includes ? side->loose : side->strict);
    }
    put(printer, ")");
}

static enum status side_convert(const struct printer *printer, const struct key_search_bound *bound,
                                struct side *side) {
    CHECK(bound->count <= printer->search->index_column_count);
    side->count = bound->count;
    side->is_inclusive = bound->is_inclusive;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < bound->count && status == STATUS_OK; i++)
        status = convert(printer, printer->index_columns[i], &bound->values[i], &side->values[i]);
    return status;
}

static enum status put_range(struct printer *printer, const struct key_search_bound bounds[2]) {
    struct side lower = {.strict = KEY_IS_GREATER, .loose = KEY_IS_AT_LEAST};
    struct side upper = {.strict = KEY_IS_LESS, .loose = KEY_IS_AT_MOST};
    enum status status = side_convert(printer, &bounds[0], &lower);
    if (status == STATUS_OK) status = side_convert(printer, &bounds[1], &upper);
    if (status != STATUS_OK) return status;
    uint32_t first = 0;
    for (; first < MIN(lower.count, upper.count); first++) {
        if (value_compare_total(&lower.values[first], &upper.values[first],
                                printer->index_columns[first]->type.collation) != 0)
            break;
        put_part(printer, &lower, first, KEY_IS_EQUAL);
        put(printer, " AND ");
    }
    lower.first = upper.first = first;
    upper.first_is_not_null = first < lower.count && !value_is_null(&lower.values[first]);
    put_side(printer, &lower);
    put(printer, " AND ");
    put_side(printer, &upper);
    return STATUS_OK;
}

/* ---- filters ---- */

static enum status put_leaf(struct printer *printer, const struct key_filter *filter) {
    const struct column_definition *column = NULL;
    struct value value;
    enum status status = find_column(printer, &filter->column, &column);
    if (status == STATUS_OK) status = convert(printer, column, &filter->value, &value);
    if (status == STATUS_OK) put_test(printer, column, filter->test, &value);
    return status;
}

static enum status put_filters(struct printer *printer) {
    const struct key_search *search = printer->search;
    /* The nodes above the current one, each with the number of operands that remain. */
    struct key_filter *open = arena_array(printer->arena, struct key_filter, search->filter_count);
    uint32_t depth = 0;
    for (uint32_t i = 0; i < search->filter_count; i++) {
        const struct key_filter *filter = &search->filters[i];
        if (filter->test >= KEY_AND) {
            put(printer, filter->test == KEY_NAND || filter->test == KEY_NOR ? "NOT(" : "(");
            open[depth++] = *filter;
            continue;
        }
        const enum status status = put_leaf(printer, filter);
        if (status != STATUS_OK) return status;
        for (; depth > 0 && --open[depth - 1].operand_count == 0; depth--) put(printer, ")");
        if (depth == 0) break;
        const enum key_test joint = open[depth - 1].test;
        put(printer, joint == KEY_AND || joint == KEY_NAND ? " AND " : " OR ");
    }
    return STATUS_OK;
}

/* ---- the statement ---- */

static void put_source(struct printer *printer) {
    const struct key_search *search = printer->search;
    put(printer, search->target.columns == NULL ? "SELECT *" : "SELECT ");
    for (uint32_t i = 0; i < search->target.column_count; i++) {
        if (i > 0) put(printer, ",");
        quote_name(&printer->text, search->target.columns[i]);
    }
    put(printer, " FROM ");
    key_print_table(&printer->text, &search->target);
    if (search->index.size == 0) return;
    put(printer, " FORCE INDEX(");
    quote_name(&printer->text, search->index);
    put(printer, ")");
}

static enum status put_statement(struct printer *printer) {
    const struct key_search *search = printer->search;
    enum status status = search->index.size == 0 ? STATUS_OK : find_index_columns(printer);
    put_source(printer);
    for (uint32_t i = 0; i < search->range_count && status == STATUS_OK; i++) {
        put(printer, i == 0 ? " WHERE (" : " OR ");
        status = put_range(printer, &search->bounds[2 * (size_t)i]);
    }
    if (search->range_count > 0) put(printer, ")");
    if (search->filter_count > 0) put(printer, search->range_count > 0 ? " AND " : " WHERE ");
    if (status == STATUS_OK) status = put_filters(printer);
    if (status != STATUS_OK) return status;
    for (uint32_t i = 0; i < search->index_column_count && search->order != KEY_ANY_ORDER; i++) {
        put(printer, i == 0 ? " ORDER BY " : ",");
        quote_name(&printer->text, printer->index_columns[i]->name);
        if (search->order == KEY_DESCENDING) put(printer, " DESC");
    }
    const struct value limit = value_of_uint(search->limit);
    put(printer, " LIMIT ");
    put_parameter(printer, &limit);
    return STATUS_OK;
}

static enum status print_and_run(struct printer *printer) {
    const enum status status = put_statement(printer);
    if (status != STATUS_OK) return status;
    const struct query query = {.text = buffer_slice(&printer->text),
                                .key = buffer_slice(&printer->text),
                                .parse_mode = printer->session->settings->parse_mode,
                                .parameters = printer->values,
                                .parameter_count = printer->value_count};
    return query_run(printer->session, &query);
}

static enum status print_and_run_in_utc(struct printer *printer) {
    struct session *session = printer->session;
    const struct value utc = value_of_string(SLICE_LITERAL("+00:00"), COLLATION_DEFAULT);
    struct value own = settings_read(session, AST_SCOPE_NONE, VARIABLE_time_zone);
    own = value_copy(&own, printer->arena);
    enum status status = settings_put(session, VARIABLE_time_zone, &utc);
    if (status != STATUS_OK) return status;
    status = print_and_run(printer);
    const enum status restored = settings_put(session, VARIABLE_time_zone, &own);
    return status == STATUS_OK ? restored : status;
}

static bool has_timestamp(const struct table_definition *table) {
    for (uint32_t i = 0; i < table->column_count; i++)
        if (table->columns[i].type.kind == COLUMN_TIMESTAMP) return true;
    return false;
}

enum status key_search_run(struct session *session, const struct key_search *search) {
    const struct table *table = NULL;
    const enum status status = key_find_table(session, &search->target, &table);
    if (status != STATUS_OK) return status;
    struct printer printer = {.session = session,
                              .arena = session->frame->arena,
                              .search = search,
                              .table = table->definition,
                              .text = buffer_of(session->frame->arena)};
    return session->settings->zone != NULL && has_timestamp(printer.table)
               ? print_and_run_in_utc(&printer)
               : print_and_run(&printer);
}
