/* info_spatial.c: the tables of information_schema about spatial data.
 *
 * They list only the reference systems and the units that the spatial functions accept.
 */
#include "sql/catalog/catalog.h"
#include "sql/catalog/info_schema.h"
#include "sql/expr/geometry/srs.h"

static enum status row_of_system(struct info_row *row, uint32_t srid) {
    info_literal(row, srs_name(srid, row->arena));
    info_uint(row, srid);
    if (srid == 0) {
        info_nulls(row, 2);
    } else {
        info_literal(row, "EPSG");
        info_uint(row, srid);
    }
    info_literal(row, srs_definition(srid, row->arena));
    info_null(row);
    return info_emit(row);
}

enum status info_reference_systems(struct info_row *row) {
    const struct srs *srs;
    enum status status = STATUS_OK;
    for (size_t i = 0; (srs = srs_at(i)) != NULL; i++)
        for (uint32_t srid = srs->srid_first; srid <= srs->srid_last && status == STATUS_OK; srid++)
            status = row_of_system(row, srid);
    return status;
}

enum status info_units_of_measure(struct info_row *row) {
    const struct srs_unit *unit;
    enum status status = STATUS_OK;
    for (size_t i = 0; status == STATUS_OK && (unit = srs_unit_at(i)) != NULL; i++) {
        info_literal(row, unit->name);
        info_literal(row, "LINEAR");
        info_double(row, unit->metres);
        info_literal(row, "");
        status = info_emit(row);
    }
    return status;
}

static enum status row_of_column(struct info_row *row, const struct table_definition *definition,
                                 uint32_t place) {
    const struct column_type *type = &definition->columns[place].type;
    if (!column_type_is_spatial(type)) return STATUS_OK;
    info_table_name(row, definition->database, definition->name);
    info_text(row, definition->columns[place].name);
    if ((type->flags & COLUMN_HAS_SRID) != 0 && srs_find(type->srid) != NULL) {
        info_literal(row, srs_name(type->srid, row->arena));
        info_uint(row, type->srid);
    } else {
        info_nulls(row, 2);
    }
    info_literal(row, column_type_name(type));
    return info_emit(row);
}

enum status info_geometry_columns(struct info_row *row) {
    return info_each_column(row, row_of_column);
}
