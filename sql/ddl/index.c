/* index.c: builds an index definition for CREATE TABLE, ALTER TABLE and CREATE INDEX.
 *
 * The limits and errors are those of InnoDB: a key has at most 16 parts and 3,072 bytes, and a TEXT
 * or BLOB column needs a prefix length. This file only describes the index. Lower layers store a
 * unique key as an index table plus an ordered index (cluster/dictionary/schema.h).
 */
#include "sql/ddl/ddl.h"

#include "base/grow.h"
#define INDEX_COMMENT_CHARS_MAX 1024
#define FUNCTIONAL_NAME         SLICE_LITERAL("functional_index")

bool ddl_index_has_expression(const struct index_definition *index) {
    for (uint32_t i = 0; i < index->part_count; i++)
        if (ddl_part_is_expression(&index->parts[i])) return true;
    return false;
}

const struct column_definition *ddl_part_column(const struct ddl_table *table,
                                                const struct index_part *part) {
    if (!ddl_part_is_expression(part)) return &table->columns[part->column];
    return &table->expressions[part->column - EXPRESSION_PLACE];
}

static bool name_is_taken(const struct ddl_table *table, struct slice name) {
    for (uint32_t i = 0; i < table->index_count; i++)
        if (slice_equal_nocase(table->indexes[i].name, name)) return true;
    return false;
}

/* The suffixes are _2, _3 and so on, as in MySQL. The name PRIMARY always counts as taken. */
struct slice ddl_index_name(const struct ddl_table *table, struct slice wanted) {
    struct slice name = wanted;
    bool is_primary = slice_equal_nocase(wanted, SLICE_LITERAL("PRIMARY"));
    for (uint32_t n = 2; is_primary || name_is_taken(table, name); n++) {
        is_primary = false;
        struct buffer buffer = buffer_of(table->arena);
        buffer_append(&buffer, wanted);
        buffer_printf(&buffer, "_%u", (unsigned)n);
        name = buffer_slice(&buffer);
    }
    return name;
}

/* ---- key parts ---- */

static enum status part_prefix(struct ddl_table *table, const struct column_definition *column,
                               uint32_t wanted, uint32_t *prefix_out) {
    const struct column_type *type = &column->type;
    bool is_blob = column_kind_is_blob(type->kind);
    *prefix_out = 0;
    if (type->kind == COLUMN_JSON)
        return diagnostics_error(table->diagnostics, ER_JSON_USED_AS_KEY,
                                 ddl_text(table, column->name));
    if (wanted == 0) {
        if (!is_blob) return STATUS_OK;
        return diagnostics_error(table->diagnostics, ER_BLOB_KEY_WITHOUT_LENGTH,
                                 ddl_text(table, column->name));
    }
    bool is_too_long = !is_blob && wanted > type->length;
    if (!column_kind_is_string(type->kind) || is_too_long)
        return diagnostics_error(table->diagnostics, ER_WRONG_SUB_KEY);
    if (is_blob || wanted < type->length) *prefix_out = wanted;
    return STATUS_OK;
}

static enum status part_make(struct ddl_table *table, const struct ast_key *key,
                             const struct ast_key_part *ast, struct index_part *out) {
    *out = (struct index_part){.flags = ast->descending ? INDEX_PART_DESCENDING : 0};
    if (ast->expr != NULL) {
        if (key->kind == AST_KEY_PRIMARY)
            return diagnostics_error(table->diagnostics, ER_FUNCTIONAL_INDEX_PRIMARY_KEY);
        struct slice name = key->name.size > 0 ? key->name : FUNCTIONAL_NAME;
        return ddl_expression_add(table, ast->expr, name, &out->column);
    }
    int32_t place = ddl_table_find(table, ast->column);
    if (place < 0)
        return diagnostics_error(table->diagnostics, ER_KEY_COLUMN_DOES_NOT_EXITS,
                                 ddl_text(table, ast->column));
    out->column = (uint16_t)place;
    return part_prefix(table, &table->columns[place], ast->length, &out->prefix_chars);
}

/* Checks the multi-valued key part `at`, which is CAST(.. AS type ARRAY), and returns the type of
 * its elements. */
static enum status part_array(struct ddl_table *table, const struct ast_key_part *ast,
                              struct index_part *parts, uint32_t at, struct column_type *type_out) {
    struct diagnostics *diagnostics = table->diagnostics;
    if (ast->has_order)
        return diagnostics_error(diagnostics, ER_WRONG_USAGE, "multi-valued index",
                                 "explicit index order");
    for (uint32_t i = 0; i < at; i++)
        if (parts[i].flags & INDEX_PART_ARRAY)
            return diagnostics_unsupported(diagnostics,
                                           "more than one multi-valued key part per index");
    parts[at].flags = INDEX_PART_ARRAY;
    enum status status = bind_array_type(ast->expr->cast.type, table->arena, diagnostics, type_out);
    if (status != STATUS_OK || column_type_key_bytes(type_out, 0) > 0) return status;
    return diagnostics_error(diagnostics, ER_WRONG_KEY_COLUMN_FUNCTIONAL_INDEX,
                             ddl_text(table, ddl_part_column(table, &parts[at])->default_text));
}

static enum status parts_make(struct ddl_table *table, const struct ast_key *key,
                              struct index_part **out) {
    uint64_t bytes = 0;
    if (key->parts.count > KEY_PARTS_MAX)
        return diagnostics_error(table->diagnostics, ER_TOO_MANY_KEY_PARTS, KEY_PARTS_MAX);
    struct index_part *parts = arena_array(table->arena, struct index_part, key->parts.count);
    for (uint32_t i = 0; i < key->parts.count; i++) {
        const struct ast_key_part *ast = &key->parts.items[i];
        enum status status = part_make(table, key, ast, &parts[i]);
        if (status != STATUS_OK) return status;
        const struct column_definition *column = ddl_part_column(table, &parts[i]);
        for (uint32_t j = 0; j < i; j++)
            if (parts[j].column == parts[i].column)
                return diagnostics_error(table->diagnostics, ER_DUP_FIELDNAME,
                                         ddl_text(table, column->name));
        struct column_type type = column->type;
        if (ast->expr != NULL && ast_is_array_cast(ast->expr))
            status = part_array(table, ast, parts, i, &type);
        if (status != STATUS_OK) return status;
        bytes += column_type_key_bytes(&type, parts[i].prefix_chars);
    }
    if (bytes > KEY_BYTES_MAX)
        return diagnostics_error(table->diagnostics, ER_TOO_LONG_KEY, KEY_BYTES_MAX);
    *out = parts;
    return STATUS_OK;
}

/* ---- keys ---- */

/* Makes `parts` the primary key, and its columns NOT NULL. A column that was explicitly declared
 * NULL is refused. */
static enum status primary_add(struct ddl_table *table, const struct ast_key *key,
                               struct index_part *parts) {
    if (table->primary.part_count > 0)
        return diagnostics_error(table->diagnostics, ER_MULTIPLE_PRI_KEY);
    if (key->visible == AST_NO)
        return diagnostics_error(table->diagnostics, ER_PK_INDEX_CANT_BE_INVISIBLE);
    for (uint32_t i = 0; i < key->parts.count; i++) {
        struct column_definition *column = &table->columns[parts[i].column];
        if (column->options & COLUMN_GENERATED_VIRTUAL)
            return diagnostics_error(table->diagnostics, ER_UNSUPPORTED_ACTION_ON_GENERATED_COLUMN,
                                     "Defining a virtual generated column as primary key");
        bool said_null = parts[i].column < 64 && (table->explicit_null >> parts[i].column & 1) != 0;
        bool is_null =
            column->default_kind == DEFAULT_VALUE && column_type_is_nullable(&column->type);
        if (said_null) return diagnostics_error(table->diagnostics, ER_PRIMARY_CANT_HAVE_NULL);
        if (is_null && value_is_null(&column->default_value)) column->default_kind = DEFAULT_NONE;
        column->type.flags |= COLUMN_NOT_NULL;
    }
    table->primary = (struct index_definition){.name = SLICE_LITERAL("PRIMARY"),
                                               .kind = INDEX_PRIMARY,
                                               .names_btree = key->method == AST_KEY_BTREE,
                                               .part_count = (uint16_t)key->parts.count,
                                               .parts = parts,
                                               .comment = arena_copy(table->arena, key->comment)};
    return STATUS_OK;
}

static enum status index_name(struct ddl_table *table, const struct ast_key *key,
                              struct slice *name_out) {
    struct slice given = key->name.size > 0 ? key->name : key->constraint;
    if (given.size == 0) {
        const struct ast_key_part *first = &key->parts.items[0];
        *name_out = ddl_index_name(table, first->expr != NULL ? FUNCTIONAL_NAME : first->column);
        return STATUS_OK;
    }
    if (slice_equal_nocase(given, SLICE_LITERAL("PRIMARY")))
        return diagnostics_error(table->diagnostics, ER_WRONG_NAME_FOR_INDEX,
                                 ddl_text(table, given));
    if (name_is_taken(table, given))
        return diagnostics_error(table->diagnostics, ER_DUP_KEYNAME, ddl_text(table, given));
    *name_out = given;
    return ddl_name_fits(table->session, given);
}

static struct index_definition *index_push(struct ddl_table *table) {
    table->indexes = array_grow(table->arena, table->indexes, table->index_count,
                                &table->index_capacity, sizeof *table->indexes);
    return &table->indexes[table->index_count++];
}

enum status ddl_index_add(struct ddl_table *table, const struct ast_key *key) {
    struct index_definition made = {.kind =
                                        key->kind == AST_KEY_UNIQUE ? INDEX_UNIQUE : INDEX_ORDERED};
    struct index_part *parts = NULL;
    if (key->kind == AST_KEY_FOREIGN) return ddl_foreign_key_add(table, key);
    enum status status = key->kind == AST_KEY_FULLTEXT    ? ddl_full_text_parts(table, key, &made)
                         : ddl_key_is_spatial(table, key) ? ddl_spatial_parts(table, key, &made)
                                                          : parts_make(table, key, &parts);
    if (status != STATUS_OK) return status;
    if (charset_length(CHARSET_UTF8MB4, key->comment) > INDEX_COMMENT_CHARS_MAX)
        return diagnostics_error(table->diagnostics, ER_TOO_LONG_INDEX_COMMENT,
                                 ddl_text(table, key->name),
                                 (unsigned long)INDEX_COMMENT_CHARS_MAX);
    if (key->kind == AST_KEY_PRIMARY) return primary_add(table, key, parts);
    if (table->index_count == INDEXES_MAX)
        return diagnostics_error(table->diagnostics, ER_TOO_MANY_KEYS, INDEXES_MAX);
    status = index_name(table, key, &made.name);
    if (status != STATUS_OK) return status;
    made.name = arena_copy(table->arena, made.name);
    made.is_invisible = key->visible == AST_NO;
    made.names_btree = key->method == AST_KEY_BTREE;
    made.comment = arena_copy(table->arena, key->comment);
    if (parts != NULL) made.part_count = (uint16_t)key->parts.count;
    if (parts != NULL) made.parts = parts;
    *index_push(table) = made;
    return STATUS_OK;
}
