/* spatial.c: the rules for spatial columns and SPATIAL keys in CREATE and ALTER TABLE.
 *
 * While a table is edited, each SPATIAL key has the kind INDEX_SPATIAL, and its first part is the
 * spatial column. A key that has entries has a second part, which is its hidden column of cells
 * (row/table/spatial_key.h).
 *
 *   (DDL-SPATIAL-1) A new key gets entries if its column has an SRID, without which MySQL does not
 *       search it either, and if every SQL daemon can compute cells (FORMAT_LEVEL_0_12). Otherwise
 *       only its definition is kept, and a warning says so.
 *   (DDL-SPATIAL-2) An existing key without entries gets them only by FORCE, because any other
 *       ALTER TABLE would unexpectedly rebuild the table.
 */
#include "cluster/cluster.h"
#include "sql/common/quote.h"
#include "sql/ddl/ndb.h"
#include "sql/expr/geometry/cell.h"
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

static bool may_have_entries(const struct ddl_table *table, uint32_t place) {
    return (table->columns[place].type.flags & COLUMN_HAS_SRID) != 0 &&
           cluster_format_level(session_cluster(table->session)) >= FORMAT_LEVEL_0_12;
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
    if ((table->columns[place].type.flags & COLUMN_HAS_SRID) == 0)
        diagnostics_warn(table->diagnostics, CONDITION_WARNING, WARN_USELESS_SPATIAL_INDEX, name);
    else if (!may_have_entries(table, part->column))
        diagnostics_warn_text(table->diagnostics, WARN_USELESS_SPATIAL_INDEX,
                              "The spatial index on column '%s' will not be used by the query "
                              "optimizer since the upgrade of the cluster is unfinished. Run ALTER "
                              "TABLE .. FORCE after tessera upgrade --finish.",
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

/* ---- the hidden column of cells ---- */

static void set_parts(struct ddl_table *table, struct index_definition *key, uint16_t source,
                      uint16_t cell) {
    struct index_part *parts = arena_array(table->arena, struct index_part, 2);
    parts[0].column = source;
    parts[1].column = cell;
    key->kind = INDEX_SPATIAL;
    key->parts = parts;
    key->part_count = 2;
}

void ddl_spatial_keys_open(struct ddl_table *table, const struct table_definition *stored) {
    for (uint32_t i = 0; i < table->index_count; i++) {
        struct index_definition *key = &table->indexes[i];
        const uint16_t cell = key->parts[0].column;
        if (key->kind == INDEX_SPATIAL || !spatial_key_is(stored, key)) continue;
        set_parts(table, key, spatial_key_source(stored, cell), cell);
    }
}

void ddl_spatial_keys_renew(struct ddl_table *table) {
    for (uint32_t i = 0; i < table->index_count; i++)
        if (table->indexes[i].kind == INDEX_SPATIAL && table->indexes[i].part_count == 1)
            table->indexes[i].id = 0; /* DDL-SPATIAL-2 */
}

static void key_refresh(struct ddl_table *table, struct index_definition *key) {
    const uint16_t source = key->parts[0].column;
    if (key->part_count == 1) {
        if (key->id != 0 || !may_have_entries(table, source)) return; /* DDL-SPATIAL-1 */
        set_parts(table, key, source, (uint16_t)(EXPRESSION_PLACE + table->expression_count));
        ddl_expression_push(
            table, &(struct column_definition){.type = {.kind = COLUMN_BINARY,
                                                        .length = CELL_BYTES,
                                                        .collation = COLLATION_BINARY},
                                               .options = COLUMN_GENERATED_VIRTUAL | COLUMN_HIDDEN,
                                               .default_value = value_null(),
                                               .absent_value = value_null()});
    }
    struct column_definition *cell = &table->expressions[key->parts[1].column - EXPRESSION_PLACE];
    struct buffer text = buffer_of(table->arena);
    buffer_append_text(&text, CELL_FUNCTION "(");
    quote_name(&text, table->columns[source].name);
    buffer_append_byte(&text, ')');
    cell->default_text = buffer_slice(&text);
    cell->name = slice_of_text(arena_printf(table->arena, CELL_COLUMN_PREFIX "%u", source));
}

void ddl_spatial_keys_refresh(struct ddl_table *table) {
    uint32_t kept = 0;
    for (uint32_t i = 0; i < table->index_count; i++) {
        struct index_definition key = table->indexes[i];
        if (key.kind == INDEX_SPATIAL && ddl_part_is_expression(&key.parts[0])) continue;
        if (key.kind == INDEX_SPATIAL) key_refresh(table, &key);
        table->indexes[kept++] = key;
    }
    table->index_count = kept;
}

struct index_definition ddl_spatial_key_stored(struct index_definition index) {
    if (index.kind != INDEX_SPATIAL || index.part_count == 1) return index;
    index.kind = INDEX_ORDERED;
    index.part_count = 1;
    index.parts++;
    return index;
}
