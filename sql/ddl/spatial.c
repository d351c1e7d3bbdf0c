/* spatial.c: the rules for spatial columns and SPATIAL keys in CREATE and ALTER TABLE.
 *
 * A SPATIAL key is checked as MySQL checks it and is kept in the definition, so that schemas and
 * dumps move between the two servers unchanged. No R-tree is built, and a warning says so.
 */
#include "sql/ddl/ndb.h"
#include "sql/expr/geometry/srs.h"

enum status ddl_spatial_srid(struct ddl_table *table, uint64_t srid, struct column_type *type) {
    if (srid > UINT32_MAX)
        return diagnostics_error(table->diagnostics, ER_DATA_OUT_OF_RANGE, "SRID", "SRID");
    if (!column_type_is_spatial(type))
        return diagnostics_error(table->diagnostics, ER_WRONG_USAGE, "SRID", "non-geometry column");
    if (srs_find((uint32_t)srid) == NULL)
        return diagnostics_error(table->diagnostics, ER_SRS_NOT_FOUND, (unsigned)srid);
    type->flags |= COLUMN_HAS_SRID;
    type->srid = (uint32_t)srid;
    return STATUS_OK;
}

bool ddl_key_is_spatial(const struct ddl_table *table, const struct ast_key *key) {
    for (uint32_t i = 0; i < key->parts.count; i++) {
        const struct ast_key_part *part = &key->parts.items[i];
        int32_t place = part->expr == NULL ? ddl_table_find(table, part->column) : -1;
        if (place >= 0 && column_type_is_spatial(&table->columns[place].type)) return true;
    }
    return key->kind == AST_KEY_SPATIAL || key->method == AST_KEY_RTREE;
}

static enum status check_column(const struct ddl_table *table,
                                const struct column_definition *column) {
    if (!column_type_is_spatial(&column->type))
        return diagnostics_error(table->diagnostics, ER_SPATIAL_MUST_HAVE_GEOM_COL);
    if (column->options & COLUMN_GENERATED_VIRTUAL)
        return diagnostics_error(table->diagnostics, ER_UNSUPPORTED_ACTION_ON_GENERATED_COLUMN,
                                 "Spatial index on virtual generated column");
    if (column_type_is_nullable(&column->type))
        return diagnostics_error(table->diagnostics, ER_SPATIAL_CANT_HAVE_NULL);
    return STATUS_OK;
}

static enum status check_syntax(struct diagnostics *diagnostics, const struct ast_key *key) {
    const struct ast_key_part *part = &key->parts.items[0];
    if (key->kind == AST_KEY_PRIMARY || key->kind == AST_KEY_UNIQUE)
        return diagnostics_error(diagnostics, ER_SPATIAL_UNIQUE_INDEX);
    if (key->parts.count > 1) return diagnostics_error(diagnostics, ER_TOO_MANY_KEY_PARTS, 1);
    if (part->expr != NULL) return diagnostics_error(diagnostics, ER_SPATIAL_FUNCTIONAL_INDEX);
    if (part->length > 0) return diagnostics_error(diagnostics, ER_WRONG_SUB_KEY);
    if (part->has_order)
        return diagnostics_error(diagnostics, ER_WRONG_USAGE, "spatial/fulltext/hash index",
                                 "explicit index order");
    if (key->method == AST_KEY_BTREE || key->method == AST_KEY_HASH)
        return diagnostics_error(diagnostics, ER_INDEX_TYPE_NOT_SUPPORTED_FOR_SPATIAL_INDEX,
                                 key->method == AST_KEY_BTREE ? "BTREE" : "HASH");
    return STATUS_OK;
}

enum status ddl_spatial_parts(struct ddl_table *table, const struct ast_key *key,
                              struct index_definition *index) {
    const struct ast_key_part *first = &key->parts.items[0];
    const int32_t place = first->expr == NULL ? ddl_table_find(table, first->column) : -1;
    /* As in MySQL, a virtual column is the first fault to be reported. */
    const bool is_virtual =
        place >= 0 && (table->columns[place].options & COLUMN_GENERATED_VIRTUAL) != 0;
    enum status status = is_virtual ? STATUS_OK : check_syntax(table->diagnostics, key);
    if (status != STATUS_OK) return status;
    const char *name = ddl_text(table, first->column);
    if (place < 0) return diagnostics_error(table->diagnostics, ER_KEY_COLUMN_DOES_NOT_EXITS, name);
    status = check_column(table, &table->columns[place]);
    if (status != STATUS_OK) return status;
    struct index_part *part = arena_new(table->arena, struct index_part);
    part->column = (uint16_t)place;
    *index = (struct index_definition){.kind = INDEX_SPATIAL, .part_count = 1, .parts = part};
    diagnostics_warn_text(table->diagnostics, WARN_USELESS_SPATIAL_INDEX,
                          "The spatial index on column '%s' will not be used by the query "
                          "optimizer since Tessera keeps only its definition.",
                          name);
    return STATUS_OK;
}

enum status ddl_spatial_check_change(const struct ddl_table *table, uint32_t place,
                                     const struct column_definition *to) {
    const struct column_type *from = &table->columns[place].type;
    bool keeps_srid =
        ((from->flags ^ to->type.flags) & COLUMN_HAS_SRID) == 0 && from->srid == to->type.srid;
    if (keeps_srid || !column_type_is_spatial(&to->type)) return STATUS_OK;
    for (uint32_t i = 0; i < table->index_count; i++)
        if (table->indexes[i].kind == INDEX_SPATIAL && table->indexes[i].parts[0].column == place)
            return diagnostics_error(table->diagnostics, ER_CANNOT_ALTER_SRID_DUE_TO_INDEX,
                                     ddl_text(table, to->name));
    return STATUS_OK;
}

static enum status check_key(const struct ddl_table *table, const struct index_definition *key) {
    if (key->kind == INDEX_SPATIAL)
        return check_column(table, &table->columns[key->parts[0].column]);
    for (uint32_t i = 0; i < key->part_count; i++)
        if (column_type_is_spatial(&ddl_part_column(table, &key->parts[i])->type))
            return diagnostics_error(table->diagnostics, key->kind == INDEX_ORDERED
                                                             ? ER_WRONG_SUB_KEY
                                                             : ER_SPATIAL_UNIQUE_INDEX);
    return STATUS_OK;
}

enum status ddl_spatial_check(const struct ddl_table *table) {
    const bool is_partitioned = table->partitioning != NULL && !ddl_has_shard_clause(table);
    for (uint32_t i = 0; i < table->column_count && is_partitioned; i++)
        if (column_type_is_spatial(&table->columns[i].type))
            return diagnostics_error(table->diagnostics, ER_CHECK_NOT_IMPLEMENTED, "GEOMETRY");
    enum status status = check_key(table, &table->primary);
    for (uint32_t i = 0; i < table->index_count && status == STATUS_OK; i++)
        status = check_key(table, &table->indexes[i]);
    return status;
}
