/* array.c: binding of multi-valued indexes, whose key part is CAST(document AS type ARRAY).
 *
 * This cast is allowed only as a whole key part. A statement that writes a row evaluates it to get
 * the row's list of index keys. A statement that reads never sees that list, and its conditions
 * stay as they were written. The binder only attaches each index's document expression to the
 * table, and the planner compares it with the documents that the conditions search.
 */
#include "cluster/table.h"
#include "sql/bind/private.h"
#include "sql/expr/json/array_key.h"
#include "sql/expr/json/column.h"
#include "sql/parse/parse.h"

#define ELEMENT_CHARS_MAX 512 /* MySQL treats a longer element as a BLOB. */

enum status bind_refuse_array(struct diagnostics *diagnostics) {
    return diagnostics_unsupported(diagnostics,
                                   "Use of CAST( .. AS .. ARRAY) outside of functional index in "
                                   "CREATE(non-SELECT)/ALTER TABLE or in general expressions");
}

static const char *type_refusal(const struct ast_type *ast) {
    bool has_charset =
        ast->charset.size > 0 && !slice_equal_nocase(ast->charset, SLICE_LITERAL("binary"));
    if (has_charset || ast->is_national || ast->is_binary)
        return "specifying charset for multi-valued index";
    switch ((int)ast->kind) {
    case AST_TYPE_JSON: return "CAST-ing data to array of JSON";
    case AST_TYPE_FLOAT: return "CAST-ing data to array of FLOAT";
    case AST_TYPE_DOUBLE: return "CAST-ing data to array of DOUBLE";
    case AST_TYPE_YEAR: return "CAST-ing data to array of YEAR";
    case AST_TYPE_CHAR:
    case AST_TYPE_BINARY:
        if (!ast->has_length || ast->length > ELEMENT_CHARS_MAX)
            return "CAST-ing data to array of char/binary BLOBs";
    }
    return NULL;
}

/* String elements compare as JSON strings do: byte by byte, without padding. */
enum status bind_array_type(const struct ast_type *ast, struct arena *arena,
                            struct diagnostics *diagnostics, struct column_type *type_out) {
    const char *refusal = type_refusal(ast);
    if (refusal != NULL) return diagnostics_unsupported(diagnostics, refusal);
    enum status status =
        bind_cast_type(ast, COLLATION_UTF8MB4_0900_BIN, arena, diagnostics, type_out);
    if (status != STATUS_OK) return status;
    if (column_kind_is_string(type_out->kind))
        *type_out = column_type_varchar((uint32_t)ast->length, type_out->collation);
    type_out->flags |= COLUMN_NOT_NULL;
    return STATUS_OK;
}

/* ---- writing ---- */

enum status bind_array_keys(struct binder *binder, const struct table_definition *table,
                            const struct index_definition *index, struct expr **out) {
    const struct column_definition *list = &table->columns[index_list_column(index)];
    struct parse_input input = {.text = list->default_text, .mode = PARSE_NO_PARAMETERS};
    struct parse_result result;
    enum status status = parse_expression(binder->arena, &input, &result);
    if (status != STATUS_OK || result.expr->kind != AST_EXPR_CAST)
        return diagnostics_status(binder->diagnostics, STATUS_CORRUPT);
    struct json_column *element = arena_new(binder->arena, struct json_column);
    struct expr *cast = expr_new(binder->arena, EXPR_CALL, 1);
    element->name = bind_text(binder, index->name);
    cast->function = &json_array_cast;
    cast->eval = json_array_cast.eval;
    cast->json_column = element;
    cast->type = list->type;
    cast->flags = EXPR_NULLABLE;
    *out = cast;
    binder->is_stored_text = 1;
    status = bind_exprs(binder, result.expr->args, 1, cast->args);
    binder->is_stored_text = 0;
    if (status != STATUS_OK) return status;
    return bind_array_type(result.expr->cast.type, binder->arena, binder->diagnostics,
                           &element->type);
}

/* ---- reading ---- */

static const struct key_layout *keys_of(const struct table_definition *table,
                                        const struct bound_array *array, struct arena *arena) {
    const struct index_definition *index = &table->indexes[array->index];
    struct column_type *types = arena_array(arena, struct column_type, index->part_count);
    struct key_part parts[INDEX_PART_COUNT_MAX];
    for (uint16_t i = 0; i < index->part_count; i++) {
        const struct index_part *part = &index->parts[i];
        types[i] =
            part->flags & INDEX_PART_ARRAY ? array->element : table->columns[part->column].type;
        parts[i] = (struct key_part){i, part->flags, part->prefix_chars};
    }
    return key_layout_of_parts(row_layout_of_types(types, index->part_count, arena), parts,
                               index->part_count, arena);
}

static void array_add(struct binder *binder, struct bound_table *table, uint32_t index) {
    const struct table_definition *definition = table->base->definition;
    if (bound_array_of(table, index) != NULL) return;
    const struct bind_computed *cast =
        bind_computed_of(binder, table, index_list_column(&definition->indexes[index]));
    if (cast == NULL || cast->ast->kind != AST_EXPR_CAST) return;
    struct bound_array *array = arena_new(binder->arena, struct bound_array);
    *array = (struct bound_array){.index = index, .document = cast->expr, .next = table->arrays};
    enum status status =
        bind_array_type(cast->ast->cast.type, binder->arena, binder->diagnostics, &array->element);
    if (status != STATUS_OK) return;
    array->keys = keys_of(definition, array, binder->arena);
    table->arrays = array;
}

static const struct expr *first_column(const struct expr *expr) {
    const struct expr *column = expr->kind == EXPR_COLUMN ? expr : NULL;
    for (uint32_t i = 0; i < expr->arg_count && column == NULL; i++)
        column = first_column(expr->args[i]);
    return column;
}

/* Returns the base table that a JSON document comes from, or NULL. It looks through derived tables
 * and CTEs, because the planner may merge them. */
static struct bound_table *table_of(const struct expr *document) {
    while (document != NULL) {
        const struct expr *column = first_column(document);
        if (column == NULL || column->table == NULL) return NULL;
        const struct bound_table *table = column->table;
        if (table->kind == BOUND_BASE) return (struct bound_table *)(uintptr_t)table;
        bool is_cte = table->kind == BOUND_CTE && !table->cte->is_open;
        if (!is_cte && table->kind != BOUND_DERIVED) return NULL;
        document = (is_cte ? table->cte->query : table->query)->items[column->column].expr;
    }
    return NULL;
}

static bool has_parameter(const struct expr *expr) {
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (has_parameter(expr->args[i])) return true;
    return expr->kind == EXPR_PARAMETER;
}

/* `document` is the JSON expression that a condition searches. The plan cache has replaced its
 * literals by parameters. Returns it with those literals put back, if that makes it equal to the
 * expression of a multi-valued index. The literals' values decide whether an index applies, so the
 * plan is not cached even if these values match no index. */
static struct expr *document_for(struct binder *binder, struct bound_table *table,
                                 struct expr *document) {
    const struct table_definition *definition = table->base->definition;
    /* A temporary table keeps one index entry per row, so it has no index on array elements. */
    if (bound_is_temporary(table)) return document;
    for (uint32_t i = 1; i < definition->index_count; i++)
        if (index_is_multi_valued(&definition->indexes[i])) array_add(binder, table, i);
    if (table->arrays != NULL && has_parameter(document)) binder->statement->depends_on_values = 1;
    for (const struct bound_array *array = table->arrays; array != NULL; array = array->next) {
        struct expr *constant = bind_with_values(binder, document, array->document);
        if (json_array_is_same(array->document, constant)) return constant;
    }
    return document;
}

void bind_array_search(struct binder *binder, struct expr *call) {
    const struct scope *scope = binder->scope;
    if (scope == NULL || (scope->clause != CLAUSE_WHERE && scope->clause != CLAUSE_ON)) return;
    for (uint32_t i = 0; i < 2; i++) {
        if (json_array_search(call, i) == ARRAY_SEARCH_NONE) continue;
        struct bound_table *table = table_of(call->args[i]);
        if (table != NULL) call->args[i] = document_for(binder, table, call->args[i]);
    }
}
