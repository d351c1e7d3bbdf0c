/* info_spatial.c: the tables of information_schema about spatial data. */
#include "sql/catalog/catalog.h"
#include "sql/catalog/info_schema.h"
#include "sql/expr/geometry/srs.h"

static enum status row_of_system(struct info_row *row, const struct srs *srs) {
    const uint32_t srid = srs->srid;
    info_literal(row, srs_name(srs));
    info_uint(row, srid);
    if (srid == 0) {
        info_nulls(row, 2);
    } else {
        info_literal(row, "EPSG");
        info_uint(row, srid);
    }
    info_literal(row, srs_definition(srs, row->arena));
    info_null(row);
    return info_emit(row);
}

enum status info_reference_systems(struct info_row *row) {
    enum status status = STATUS_OK;
    for (size_t i = 0; i < srs_count && status == STATUS_OK; i++)
        status = row_of_system(row, &srs_table[i]);
    return status;
}

enum status info_units_of_measure(struct info_row *row) {
    enum status status = STATUS_OK;
    for (size_t i = 0; status == STATUS_OK && i < srs_unit_count; i++) {
        info_literal(row, srs_units[i].name);
        info_literal(row, "LINEAR");
        info_double(row, srs_units[i].metres);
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
        info_literal(row, srs_name(srs_find(type->srid)));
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
