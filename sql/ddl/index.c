/* index.c: builds an index definition for CREATE TABLE, ALTER TABLE and CREATE INDEX.
 *
 * The limits and errors are those of InnoDB: a key has at most 16 parts and 3,072 bytes, and a TEXT
 * or BLOB column needs a prefix length. This file only describes the index. Lower layers store a
 * unique key as an index table plus an ordered index (cluster/dictionary/schema.h).
 *
 *   (DDL-INDEX-1) As in MySQL, every new foreign key brings an implicit index, which is dropped as
 *       soon as another key begins with the same parts. Of two equal implicit indexes the newer one
 *       stays. Keys get their names only after that, so a key may take the name of the index that
 *       it replaces.
 */
#include "sql/ddl/ddl.h"

#include "base/grow.h"
#include "row/table/implicit_index.h"
#include "sql/common/sql_mode.h"
#include "sql/ddl/replica.h"

#define FUNCTIONAL_NAME SLICE_LITERAL("functional_index")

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

/* ---- key parts ---- */

static enum status part_prefix(struct ddl_table *table, const struct column_definition *column,
                               uint32_t wanted, uint32_t *prefix_out) {
    const struct column_type *type = &column->type;
    bool is_blob = column_kind_is_blob(type->kind);
    *prefix_out = 0;
    if (type->kind == COLUMN_JSON)
        return diagnostics_error(table->diagnostics, ER_JSON_USED_AS_KEY,
                                 ddl_text(table, column->name));
    if (column_type_is_vector(type))
        return diagnostics_error(table->diagnostics, ER_NON_SCALAR_USED_AS_KEY,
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
    const struct column_type *type = &table->columns[place].type;
    const bool has_no_room =
        column_kind_is_string(type->kind) && !column_kind_is_blob(type->kind) && type->length == 0;
    if (ast->length == 0 && (ast->has_length || has_no_room) && !ddl_was_accepted(table))
        return diagnostics_error(table->diagnostics,
                                 ast->has_length ? ER_KEY_PART_0 : ER_WRONG_KEY_COLUMN,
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
    bool has_array = false;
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
        bool is_array = ast->expr != NULL && ast_is_array_cast(ast->expr);
        if (is_array) status = part_array(table, ast, parts, i, &type);
        has_array |= is_array;
        if (status != STATUS_OK) return status;
        bytes += column_type_key_bytes(&type, parts[i].prefix_chars);
    }
    /* Only the statement knows the type of an array's elements. key_fit checks all other keys. */
    if (has_array && bytes > KEY_BYTES_MAX)
        return diagnostics_error(table->diagnostics, ER_TOO_LONG_KEY, KEY_BYTES_MAX);
    *out = parts;
    return STATUS_OK;
}

/* ---- keys ---- */

/* Makes `parts` the primary key, and its columns NOT NULL. */
static enum status primary_add(struct ddl_table *table, const struct ast_key *key,
                               struct index_part *parts, struct slice comment) {
    if (table->primary.part_count > 0)
        return diagnostics_error(table->diagnostics, ER_MULTIPLE_PRI_KEY);
    if (key->visible == AST_NO)
        return diagnostics_error(table->diagnostics, ER_PK_INDEX_CANT_BE_INVISIBLE);
    for (uint32_t i = 0; i < key->parts.count; i++) {
        struct column_definition *column = &table->columns[parts[i].column];
        if (column->options & COLUMN_GENERATED_VIRTUAL)
            return diagnostics_error(table->diagnostics, ER_UNSUPPORTED_ACTION_ON_GENERATED_COLUMN,
                                     "Defining a virtual generated column as primary key");
        bool is_null =
            column->default_kind == DEFAULT_VALUE && column_type_is_nullable(&column->type);
        if (is_null && value_is_null(&column->default_value)) column->default_kind = DEFAULT_NONE;
        column->type.flags |= COLUMN_NOT_NULL;
    }
    table->primary = (struct index_definition){.name = SLICE_LITERAL("PRIMARY"),
                                               .kind = INDEX_PRIMARY,
                                               .names_btree = key->method == AST_KEY_BTREE,
                                               .names_hash = key->method == AST_KEY_HASH,
                                               .part_count = (uint16_t)key->parts.count,
                                               .parts = parts,
                                               .comment = comment};
    return STATUS_OK;
}

enum status ddl_index_check_name(struct ddl_table *table, struct slice given) {
    if (slice_is_word(given, "PRIMARY") ||
        (slice_is_word(given, "GEN_CLUST_INDEX") && ddl_reserves_names(table)))
        return diagnostics_error(table->diagnostics, ER_WRONG_NAME_FOR_INDEX,
                                 ddl_text(table, given));
    return ddl_name_fits(table->session, given);
}

static struct index_definition *index_push(struct ddl_table *table) {
    table->indexes = array_grow(table->arena, table->indexes, table->index_count,
                                &table->index_capacity, sizeof *table->indexes);
    return &table->indexes[table->index_count++];
}

/* Applies the option GLOBAL. A unique key is already sharded by its columns, and stays as it is. */
static enum status global_set(struct ddl_table *table, const struct ast_key *key,
                              struct index_definition *index) {
    if (!key->is_global || index->kind == INDEX_UNIQUE) return STATUS_OK;
    if (index->kind != INDEX_ORDERED || index_is_multi_valued(index))
        return diagnostics_unsupported(table->diagnostics,
                                       "GLOBAL on a FULLTEXT, SPATIAL or multi-valued index");
    index->is_global = 1;
    return STATUS_OK;
}

enum status ddl_index_add(struct ddl_table *table, const struct ast_key *key) {
    struct index_definition made = {.kind =
                                        key->kind == AST_KEY_UNIQUE ? INDEX_UNIQUE : INDEX_ORDERED};
    struct index_part *parts = NULL;
    if (key->kind != AST_KEY_FULLTEXT && key->word_rules.size > 0)
        return diagnostics_error(table->diagnostics, ER_WRONG_ARGUMENTS, "WORD_RULES");
    if (key->kind == AST_KEY_FOREIGN && key->is_global)
        return diagnostics_unsupported(table->diagnostics, "GLOBAL on a foreign key");
    if (key->kind == AST_KEY_FOREIGN) return ddl_foreign_key_add(table, key);
    enum status status = key->kind == AST_KEY_FULLTEXT    ? ddl_full_text_parts(table, key, &made)
                         : ddl_key_is_spatial(table, key) ? ddl_spatial_parts(table, key, &made)
                                                          : parts_make(table, key, &parts);
    made.comment = key->comment;
    if (status == STATUS_OK)
        status = ddl_comment_fit(table, ER_TOO_LONG_INDEX_COMMENT, key->name, &made.comment);
    if (status != STATUS_OK) return status;
    if (key->kind == AST_KEY_PRIMARY) return primary_add(table, key, parts, made.comment);
    /* Each foreign key may have added an implicit index that will not stay. */
    if (table->index_count >= 2 * INDEXES_MAX + table->foreign_key_count)
        return diagnostics_error(table->diagnostics, ER_TOO_MANY_KEYS, INDEXES_MAX);
    made.name = arena_copy(table->arena, key->name.size > 0 ? key->name : key->constraint);
    status = ddl_index_check_name(table, made.name);
    if (status != STATUS_OK) return status;
    made.is_invisible = key->visible == AST_NO;
    made.names_btree = key->method == AST_KEY_BTREE;
    made.names_hash = key->method == AST_KEY_HASH;
    if (parts != NULL) made.part_count = (uint16_t)key->parts.count;
    if (parts != NULL) made.parts = parts;
    status = global_set(table, key, &made);
    if (status == STATUS_OK) *index_push(table) = made;
    return status;
}

enum status ddl_index_add_implicit(struct ddl_table *table, const struct ast_key *key) {
    struct slice name = key->constraint.size > 0 ? key->constraint : key->name;
    struct index_part *parts;
    enum status status = parts_make(table, key, &parts);
    if (status == STATUS_OK) status = ddl_name_fits(table->session, name);
    if (status != STATUS_OK) return status;
    /* As in MySQL, the order of a part is accepted, but the index is always ascending. */
    for (uint32_t i = 0; i < key->parts.count; i++)
        parts[i] = (struct index_part){.column = parts[i].column};
    *index_push(table) = (struct index_definition){.name = arena_copy(table->arena, name),
                                                   .kind = INDEX_ORDERED,
                                                   .is_implicit = 1,
                                                   .part_count = (uint16_t)key->parts.count,
                                                   .parts = parts};
    return STATUS_OK;
}

/* ---- implicit indexes (DDL-INDEX-1) ---- */

static bool begins_with(const struct index_definition *key, const struct index_definition *index) {
    if (key->kind > INDEX_ORDERED || key->part_count < index->part_count) return false;
    return memcmp(key->parts, index->parts, index->part_count * sizeof *key->parts) == 0 &&
           !index_has_key_list(key);
}

/* Returns the key that makes the implicit index at `place` redundant, or NULL. */
static struct index_definition *replacement_of(struct ddl_table *table, uint32_t place) {
    const struct index_definition *index = &table->indexes[place];
    if (begins_with(&table->primary, index)) return &table->primary;
    for (uint32_t i = 0; i < table->index_count; i++) {
        struct index_definition *key = &table->indexes[i];
        bool is_preferred = !key->is_implicit || key->part_count > index->part_count || i > place;
        if (is_preferred && begins_with(key, index)) return key;
    }
    return NULL;
}

static void drop_redundant(struct ddl_table *table) {
    uint32_t count = 0;
    uint8_t *is_dropped = arena_alloc_zeroed(table->arena, table->index_count + 1);
    for (uint32_t i = 0; i < table->index_count; i++) {
        const struct index_definition *index = &table->indexes[i];
        struct index_definition *key = index->is_implicit ? replacement_of(table, i) : NULL;
        is_dropped[i] = key != NULL;
        /* A new index with the same entries takes over the old one instead of being built. */
        if (key != NULL && key->id == 0 && key->kind == INDEX_ORDERED && !key->is_global &&
            key->part_count == index->part_count)
            key->id = index->id;
    }
    for (uint32_t i = 0; i < table->index_count; i++)
        if (!is_dropped[i]) table->indexes[count++] = table->indexes[i];
    table->index_count = count;
}

/* An imported index becomes implicit only after it has replaced that of its foreign key. */
static void mark_imported(struct ddl_table *table) {
    for (uint32_t i = 0; i < table->index_count; i++) {
        struct index_definition *index = &table->indexes[i];
        if (index->kind != INDEX_ORDERED ||
            !slice_equal(index->comment, SLICE_LITERAL(IMPLICIT_INDEX_COMMENT)) ||
            !ddl_keeps_stale(table->session))
            continue;
        index->is_implicit = 1;
        index->comment = SLICE_EMPTY;
    }
}

/* A reordered foreign key (DDL-FOREIGN-KEY-2) needs its implicit index although the table declares
 * one for it, which often has the same name. The implicit one then gets a generated name. */
static void yield_names(struct ddl_table *table) {
    for (uint32_t i = 0; i < table->index_count; i++) {
        struct index_definition *index = &table->indexes[i];
        for (uint32_t j = 0; j < table->index_count && index->is_implicit && index->id == 0; j++)
            if (!table->indexes[j].is_implicit &&
                slice_equal_nocase(table->indexes[j].name, index->name))
                index->name = SLICE_EMPTY;
    }
}

/* ---- the final checks ---- */

static bool name_is_taken(const struct ddl_table *table, uint32_t place, struct slice name) {
    for (uint32_t i = 0; i < place; i++)
        if (slice_equal_nocase(table->indexes[i].name, name)) return true;
    return slice_equal_nocase(name, SLICE_LITERAL("PRIMARY"));
}

/* Names an unnamed key after its first column. The suffixes are _2, _3 and so on, as in MySQL. */
static enum status name_finish(struct ddl_table *table, uint32_t place) {
    struct index_definition *index = &table->indexes[place];
    if (index->is_implicit && index->id == 0 &&
        ddl_index_check_name(table, index->name) != STATUS_OK)
        return STATUS_INVALID;
    if (index->name.size > 0 && name_is_taken(table, place, index->name))
        return diagnostics_error(table->diagnostics, ER_DUP_KEYNAME, ddl_text(table, index->name));
    if (index->name.size > 0) return STATUS_OK;
    const struct index_part *first = &index->parts[index->kind == INDEX_INVERTED ? 1 : 0];
    struct slice wanted =
        ddl_part_is_expression(first) ? FUNCTIONAL_NAME : table->columns[first->column].name;
    index->name = wanted;
    for (uint32_t n = 2; name_is_taken(table, place, index->name); n++)
        index->name = slice_of_text(
            arena_printf(table->arena, "%s_%u", ddl_text(table, wanted), (unsigned)n));
    return STATUS_OK;
}

/* Adapts a key part to its column, whose type the statement may have changed. A prefix that no
 * longer applies is removed. Outside strict mode, a part of a non-unique key that is too long by
 * itself is shortened with a warning, as in MySQL. */
static enum status part_fit(struct ddl_table *table, const struct index_definition *key,
                            struct index_part *part) {
    const uint64_t strict = SQL_MODE_STRICT_TRANS_TABLES | SQL_MODE_STRICT_ALL_TABLES;
    const struct column_definition *column = &table->columns[part->column];
    const struct column_type *type = &column->type;
    bool has_prefix = column_kind_is_string(type->kind) &&
                      (column_kind_is_blob(type->kind) || part->prefix_chars < type->length);
    enum status status =
        part_prefix(table, column, has_prefix ? part->prefix_chars : 0, &part->prefix_chars);
    if (status != STATUS_OK || column_type_key_bytes(type, part->prefix_chars) <= KEY_BYTES_MAX ||
        key->kind != INDEX_ORDERED || (table->session->settings->sql_mode & strict) != 0)
        return status;
    part->prefix_chars = KEY_BYTES_MAX / collation_charset(type->collation)->bytes_per_char_max;
    diagnostics_warn(table->diagnostics, CONDITION_WARNING, ER_TOO_LONG_KEY, KEY_BYTES_MAX);
    return STATUS_OK;
}

static enum status key_fit(struct ddl_table *table, struct index_definition *key) {
    if (key->part_count == 0 || key->kind > INDEX_ORDERED || index_has_key_list(key))
        return STATUS_OK;
    struct index_part *parts = arena_array(table->arena, struct index_part, key->part_count);
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < key->part_count; i++) {
        parts[i] = key->parts[i];
        enum status status =
            ddl_part_is_expression(&parts[i]) ? STATUS_OK : part_fit(table, key, &parts[i]);
        if (status != STATUS_OK) return status;
        bytes +=
            column_type_key_bytes(&ddl_part_column(table, &parts[i])->type, parts[i].prefix_chars);
        /* An index with another prefix is a new index, so it needs new ids. */
        if (parts[i].prefix_chars != key->parts[i].prefix_chars)
            key->id = 0, key->index_table_id = 0;
    }
    key->parts = parts;
    if (bytes <= KEY_BYTES_MAX) return STATUS_OK;
    return diagnostics_error(table->diagnostics, ER_TOO_LONG_KEY, KEY_BYTES_MAX);
}

enum status ddl_indexes_finish(struct ddl_table *table) {
    drop_redundant(table);
    if (table->definition.is_ndb) yield_names(table);
    mark_imported(table);
    if (table->index_count > INDEXES_MAX)
        return diagnostics_error(table->diagnostics, ER_TOO_MANY_KEYS, INDEXES_MAX);
    enum status status = key_fit(table, &table->primary);
    for (uint32_t i = 0; i < table->index_count && status == STATUS_OK; i++) {
        status = name_finish(table, i);
        if (status == STATUS_OK) status = key_fit(table, &table->indexes[i]);
    }
    return status;
}

/* The key of a GLOBAL index's table goes on with the primary key, and has the limits of any key. */
static enum status global_check(struct ddl_table *table, const struct table_definition *definition,
                                const struct index_definition *index) {
    struct index_part rest[INDEX_PART_COUNT_MAX];
    const uint32_t count = index->part_count + table_global_key_rest(definition, index, rest);
    uint64_t bytes = 0;
    if (count > KEY_PARTS_MAX)
        return diagnostics_error(table->diagnostics, ER_TOO_MANY_KEY_PARTS, KEY_PARTS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        const struct index_part *part =
            i < index->part_count ? &index->parts[i] : &rest[i - index->part_count];
        bytes += column_type_key_bytes(&definition->columns[part->column].type, part->prefix_chars);
    }
    if (bytes > KEY_BYTES_MAX)
        return diagnostics_error(table->diagnostics, ER_TOO_LONG_KEY, KEY_BYTES_MAX);
    return STATUS_OK;
}

enum status ddl_global_indexes_check(struct ddl_table *table,
                                     const struct table_definition *definition) {
    enum status status = STATUS_OK;
    for (uint32_t i = 1; i < definition->index_count && status == STATUS_OK; i++)
        if (definition->indexes[i].is_global)
            status = global_check(table, definition, &definition->indexes[i]);
    return status;
}
