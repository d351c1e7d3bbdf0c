/* partition_value.c: builds a list of partitions with their names, bounds and values.
 *
 *     VALUES LESS THAN (n), MAXVALUE         integers, compared with the expression's result
 *     VALUES IN (n, NULL, ..)
 *     with COLUMNS: (v, ..), (MAXVALUE, ..)  one value for each column, of that column's type
 *
 * Without COLUMNS, an integer is stored as written, even if the column cannot hold it. A date is
 * stored as its original string, because SHOW CREATE TABLE shows that. Values are compared as the
 * encoded keys that also route rows (row/table/partition.c), so collations apply.
 */
#include "row/table/partition.h"
#include "row/type/convert.h"
#include "row/type/temporal.h"
#include "sql/ddl/ndb.h"
#include "sql/expr/timezone.h"

/* The context for building one partition of a list. */
struct partition_builder {
    struct ddl_table *table;
    struct ddl_partitioning *partitioning;
    const struct ast_partition *ast; /* The partition being built. */
    bool is_last;
};

static enum status refuse(const struct ddl_table *table, enum mysql_error error) {
    return diagnostics_error(table->diagnostics, error);
}

static bool has_columns(const struct partition_builder *list) {
    return (list->partitioning->made.flags & PARTITIONING_COLUMNS) != 0;
}

static bool is_range(const struct partition_builder *list) {
    return list->partitioning->made.kind == PARTITION_BY_RANGE;
}

static const struct column_type *type_of(const struct partition_builder *list, uint32_t column) {
    const struct ddl_partitioning *partitioning = list->partitioning;
    if (partitioning->expression.size > 0) return &partitioning->type;
    int32_t place = ddl_table_find(list->table, partitioning->names[column]);
    CHECK(place >= 0);
    return &list->table->columns[place].type;
}

/* ---- one value ---- */

/* Checks a value for a partitioning without COLUMNS. It must be an integer or NULL. */
static enum status take_number(const struct partition_builder *list, struct value *value) {
    const struct ddl_table *table = list->table;
    bool is_number = value->kind == VALUE_INT || value->kind == VALUE_UINT;
    if (value_is_null(value)) return STATUS_OK;
    if (!is_number)
        return diagnostics_error(table->diagnostics, ER_VALUES_IS_NOT_INT_TYPE_ERROR,
                                 ddl_text(table, list->ast->name));
    bool is_below =
        value->kind == VALUE_INT && value->i < 0 && column_type_is_unsigned(type_of(list, 0));
    return is_below ? refuse(table, ER_PARTITION_CONST_DOMAIN_ERROR) : STATUS_OK;
}

/* Returns whether the conversion of `text` to `date` has dropped a time of day. */
static bool drops_time(const struct value *text, const struct value *date, struct arena *arena) {
    static const struct column_type datetime = {.kind = COLUMN_DATETIME};
    struct value whole;
    return date->kind == VALUE_DATE &&
           value_convert(text, &datetime, NULL, arena, &whole) == STATUS_OK && whole.i != date->i;
}

/* Checks a value for a COLUMNS partitioning. It must convert to the column's type without loss. */
static enum status take_column_value(const struct partition_builder *list, uint32_t column,
                                     struct value *value) {
    const struct column_type *type = type_of(list, column);
    struct arena *arena = list->table->arena;
    const struct zoned_conversion conversion = {.zone = list->table->session->settings->zone,
                                                .arena = arena};
    const struct convert_options as_stored = {.temporal_flags = TEMPORAL_STORED_BOUND};
    struct value converted, reread;
    /* A temporal or hexadecimal literal counts as a string. */
    if (value->kind == VALUE_DATE || value->kind == VALUE_TIME || value->kind == VALUE_DATETIME) {
        uint8_t *memory = arena_array(list->table->arena, uint8_t, VALUE_TEXT_BYTES_MAX);
        *value = value_of_string(value_text(value, memory), COLLATION_UTF8MB4_BIN);
    }
    bool is_text = value->kind == VALUE_STRING || value->kind == VALUE_BIT;
    bool is_number = value_is_number(value);
    bool is_of_kind = column_kind_is_integer(type->kind) ? is_number : is_text;
    if (value_is_null(value)) return STATUS_OK;
    enum status status =
        is_of_kind ? timezone_convert(&conversion, value, type, &converted) : STATUS_INVALID;
    if (status != STATUS_OK || drops_time(value, &converted, list->table->arena))
        return refuse(list->table, ER_WRONG_TYPE_COLUMN_VALUE_ERROR);
    if (!column_kind_is_temporal(type->kind)) *value = value_copy(&converted, arena);
    /* A date is stored as it was written, unless that has another meaning outside the session. */
    else if (value_convert(value, type, &as_stored, arena, &reread) != STATUS_OK ||
             reread.i != converted.i)
        *value = value_of_string(value_text(&converted, arena_alloc(arena, VALUE_TEXT_BYTES_MAX)),
                                 COLLATION_UTF8MB4_BIN);
    return STATUS_OK;
}

static enum status take_value(const struct partition_builder *list, const struct ast_expr *ast,
                              uint32_t column, struct value *out) {
    enum status status = ddl_partition_check_value(list->table, ast);
    if (status == STATUS_OK) status = query_eval(list->table->session, ast, out);
    if (status != STATUS_OK) return status;
    *out = value_copy(out, list->table->arena);
    if (value_is_null(out) && is_range(list))
        return refuse(list->table, ER_NULL_IN_VALUES_LESS_THAN);
    return has_columns(list) ? take_column_value(list, column, out) : take_number(list, out);
}

/* ---- the values of a partition ---- */

/* Stores the bound of VALUES LESS THAN. The parser represents MAXVALUE as a NULL item. The stored
 * bound ends before the first MAXVALUE, because later columns cannot affect a comparison. */
static enum status take_bound(const struct partition_builder *list, const struct ast_exprs *row,
                              struct partition_definition *out) {
    uint32_t column_count = list->partitioning->made.column_count;
    bool is_bare_max = row->count == 1 && row->items[0] == NULL;
    /* MySQL's parser knows the number of columns only in PARTITION BY, not in ADD PARTITION. */
    if (row->count < column_count && has_columns(list) && list->partitioning->made.count == 0)
        return diagnostics_error_text(list->table->diagnostics, ER_PARSE_ERROR,
                                      "Inconsistency in usage of column lists for partitioning");
    if (row->count != column_count && !(is_bare_max && !has_columns(list)))
        return has_columns(list)
                   ? refuse(list->table, ER_PARTITION_COLUMN_LIST_ERROR)
                   : diagnostics_error(list->table->diagnostics, ER_TOO_MANY_VALUES_ERROR, "RANGE");
    struct value *values = arena_array(list->table->arena, struct value, column_count);
    for (uint32_t i = 0; i < row->count && row->items[i] != NULL; i++) {
        enum status status = take_value(list, row->items[i], i, &values[i]);
        if (status != STATUS_OK) return status;
        out->value_count++;
    }
    out->values = values;
    bool is_early = out->value_count == 0 && !list->is_last && !has_columns(list);
    return is_early ? refuse(list->table, ER_PARTITION_MAXVALUE_ERROR) : STATUS_OK;
}

/* Moves NULL to the front of a VALUES IN list, where MySQL shows it. */
static void null_first(struct value *values, uint32_t count) {
    for (uint32_t i = 1; i < count; i++) {
        if (!value_is_null(&values[i])) continue;
        memmove(values + 1, values, i * sizeof *values);
        values[0] = value_null();
        return; /* A second NULL is refused later as a duplicate. */
    }
}

/* MySQL finds the faults of a single value in its parser. */
static enum status check_listed(const struct partition_builder *list, const struct ast_exprs *row) {
    const uint32_t column_count = list->partitioning->made.column_count;
    const char *fault = NULL;
    if (row->items[0] == NULL)
        fault = "Cannot use MAXVALUE as value in VALUES IN";
    else if (row->count > KEY_PARTS_MAX)
        fault = "A row in VALUES IN has more values than a partitioning can have columns";
    else if (row->count == 1 && row == list->ast->values.items && row->items[0]->is_parenthesised &&
             !ddl_was_accepted(list->table))
        fault = "Row expressions in VALUES IN only allowed for multi-field column partitioning";
    if (fault != NULL)
        return diagnostics_error_text(list->table->diagnostics, ER_PARSE_ERROR, "%s", fault);
    if (row->count == column_count) return STATUS_OK;
    return refuse(list->table, column_count == 1 ? ER_ROW_SINGLE_PARTITION_FIELD_ERROR
                                                 : ER_PARTITION_COLUMN_LIST_ERROR);
}

static enum status take_listed(const struct partition_builder *list,
                               struct partition_definition *out) {
    const struct ast_rows *rows = &list->ast->values;
    uint32_t column_count = list->partitioning->made.column_count;
    struct value *values =
        arena_array(list->table->arena, struct value, (size_t)rows->count * column_count);
    for (uint32_t i = 0; i < rows->count; i++) {
        const struct ast_exprs *row = &rows->items[i];
        enum status status = check_listed(list, row);
        for (uint32_t c = 0; c < column_count && status == STATUS_OK; c++)
            status = take_value(list, row->items[c], c, &values[out->value_count++]);
        if (status != STATUS_OK) return status;
    }
    out->values = values;
    if (!has_columns(list)) null_first(values, out->value_count);
    return STATUS_OK;
}

static enum status report_values(const struct partition_builder *list, enum mysql_error error,
                                 enum partition_kind of) {
    bool is_of_range = of == PARTITION_BY_RANGE;
    return diagnostics_error(list->table->diagnostics, error, is_of_range ? "RANGE" : "LIST",
                             is_of_range ? "LESS THAN" : "IN");
}

static enum status take_values(const struct partition_builder *list,
                               struct partition_definition *out) {
    const struct ast_partition *ast = list->ast;
    enum partition_kind kind = (enum partition_kind)list->partitioning->made.kind;
    if (ast->has_less_than && kind != PARTITION_BY_RANGE)
        return report_values(list, ER_PARTITION_WRONG_VALUES_ERROR, PARTITION_BY_RANGE);
    if (ast->has_in && kind != PARTITION_BY_LIST)
        return report_values(list, ER_PARTITION_WRONG_VALUES_ERROR, PARTITION_BY_LIST);
    if (kind < PARTITION_BY_RANGE) return STATUS_OK;
    if (!ast->has_less_than && !ast->has_in)
        return report_values(list, ER_PARTITION_REQUIRES_VALUES_ERROR, kind);
    return is_range(list) ? take_bound(list, &ast->values.items[0], out) : take_listed(list, out);
}

/* ---- partitions ---- */

static enum status take_option(const struct partition_builder *list,
                               const struct ast_option *option, struct partition_definition *out) {
    switch ((int)option->kind) {
    case AST_OPTION_COMMENT: out->comment = arena_copy(list->table->arena, option->value); break;
    case AST_OPTION_ENGINE: return ddl_engine_of_partition(list->table, option->value);
    case AST_OPTION_TABLESPACE: return ddl_storage_check_tablespace(list->table, option->value);
    /* These options are hints for sizing and placement, which the cluster decides by itself. */
    case AST_OPTION_MAX_ROWS:
    case AST_OPTION_MIN_ROWS:
    case AST_OPTION_NODEGROUP: break;
    default: return diagnostics_unsupported(list->table->diagnostics, "this partition option");
    }
    return STATUS_OK;
}

/* Checks the name and applies the options of a partition or subpartition. */
static enum status take_name_and_options(const struct partition_builder *list,
                                         const struct ast_partition *ast,
                                         struct partition_definition *out) {
    struct ddl_table *table = list->table;
    if (ast->name.size == 0 || ast->name.data[ast->name.size - 1] == ' ')
        return diagnostics_error(table->diagnostics, ER_WRONG_PARTITION_NAME,
                                 ddl_text(table, ast->name));
    enum status status = ddl_name_fits(table->session, ast->name);
    for (uint32_t i = 0; i < ast->options.count && status == STATUS_OK; i++)
        status = take_option(list, &ast->options.items[i], out);
    return status;
}

/* Turns `item`, a copy of its partition, into subpartition `number`. Subpartitions that the
 * statement does not list are named p0sp0, p0sp1 and so on. */
static enum status take_subpartition(const struct partition_builder *list, uint32_t number,
                                     struct partition_definition *item) {
    const struct ast_partitions *listed = &list->ast->subpartitions;
    struct ddl_table *table = list->table;
    if (listed->count == 0) {
        item->sub_name = slice_of_text(
            arena_printf(table->arena, "%ssp%u", ddl_text(table, item->name), (unsigned)number));
        return ddl_name_fits(table->session, item->sub_name);
    }
    list->partitioning->sub->made.flags &=
        (uint8_t) ~(PARTITIONING_COUNTED | PARTITIONING_COUNT_OMITTED);
    item->sub_name = arena_copy(table->arena, listed->items[number]->name);
    return take_name_and_options(list, listed->items[number], item);
}

/* Builds one partition. It fills one item, or one item for each subpartition. */
static enum status take_partition(const struct partition_builder *list,
                                  struct partition_definition *items) {
    const struct partitioning *sub = list->partitioning->made.sub;
    uint32_t listed = list->ast->subpartitions.count;
    if (listed > 0 && sub == NULL) return refuse(list->table, ER_SUBPARTITION_ERROR);
    if (listed > 0 && listed != sub->count)
        return refuse(list->table, ER_PARTITION_WRONG_NO_SUBPART_ERROR);
    struct partition_definition partition = {.name =
                                                 arena_copy(list->table->arena, list->ast->name)};
    enum status status = take_name_and_options(list, list->ast, &partition);
    if (status == STATUS_OK) status = take_values(list, &partition);
    items[0] = partition;
    for (uint32_t i = 0; sub != NULL && i < sub->count && status == STATUS_OK; i++) {
        items[i] = partition;
        status = take_subpartition(list, i, &items[i]);
    }
    return status;
}

enum status ddl_partitions_make(struct ddl_table *table, const struct ast_partitions *ast,
                                struct ddl_partitioning *partitioning) {
    size_t width = partitioning_width(&partitioning->made), count = ast->count * width;
    if (count > PARTITION_COUNT_MAX) return refuse(table, ER_TOO_MANY_PARTITIONS_ERROR);
    struct partition_definition *items =
        arena_array(table->arena, struct partition_definition, count);
    for (uint32_t i = 0; i < ast->count; i++) {
        const struct partition_builder list = {table, partitioning, ast->items[i],
                                               i + 1 == ast->count};
        enum status status = take_partition(&list, &items[i * width]);
        if (status != STATUS_OK) return status;
    }
    partitioning->made.items = items;
    partitioning->made.count = (uint16_t)count;
    return STATUS_OK;
}

/* ---- checking the whole list ---- */

static enum status same_name(const struct ddl_table *table, struct slice name) {
    return diagnostics_error(table->diagnostics, ER_SAME_NAME_PARTITION, ddl_text(table, name));
}

/* Checks that no two partitions or subpartitions have the same name. */
static enum status check_names(const struct ddl_table *table,
                               const struct partitioning *partitioning) {
    const struct partition_definition *items = partitioning->items;
    for (uint32_t i = 0; i < partitioning->count; i += partitioning_width(partitioning))
        if (partition_find(partitioning, items[i].name) != (int32_t)i ||
            partition_find_sub(partitioning, items[i].name) != PARTITION_NONE)
            return same_name(table, items[i].name);
    for (uint32_t i = 0; partitioning->sub != NULL && i < partitioning->count; i++)
        if (partition_find_sub(partitioning, items[i].sub_name) != (int32_t)i)
            return same_name(table, items[i].sub_name);
    return STATUS_OK;
}

/* Builds the routing rule for rows that consist of only the partitioning columns. It is used to
 * compare the partitions' values. */
static const struct partition_rule *rule_of(struct ddl_table *table,
                                            const struct ddl_partitioning *partitioning) {
    const struct partition_builder list = {
        .table = table, .partitioning = (struct ddl_partitioning *)(uintptr_t)partitioning};
    uint32_t count = partitioning->made.column_count;
    struct column_type *types = arena_array(table->arena, struct column_type, count);
    uint16_t *columns = arena_array(table->arena, uint16_t, count);
    for (uint32_t i = 0; i < count; i++) {
        types[i] = *type_of(&list, i);
        columns[i] = (uint16_t)i;
    }
    struct partitioning *own = arena_new(table->arena, struct partitioning);
    *own = partitioning->made;
    own->columns = columns;
    return partition_rule_of_level(own, row_layout_of_types(types, count, table->arena),
                                   table->arena);
}

enum status ddl_partitions_check(struct ddl_table *table,
                                 const struct ddl_partitioning *partitioning) {
    enum status status = check_names(table, &partitioning->made);
    if (status != STATUS_OK || partitioning->made.kind < PARTITION_BY_RANGE) return status;
    if (partition_rule_is_unambiguous(rule_of(table, partitioning))) return STATUS_OK;
    return refuse(table, partitioning->made.kind == PARTITION_BY_RANGE
                             ? ER_RANGE_NOT_INCREASING_ERROR
                             : ER_MULTIPLE_DEF_CONST_IN_LIST_PART_ERROR);
}
