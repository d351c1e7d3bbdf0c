/* sql/expr/geometry/geojson.h: conversion between geometries and GeoJSON (RFC 7946). */
#ifndef SQL_EXPR_GEOMETRY_GEOJSON_H
#define SQL_EXPR_GEOMETRY_GEOJSON_H

#include "row/json/json.h"
#include "sql/expr/geometry/args.h"

/* The bits of the third argument of ST_AsGeoJSON. */
enum geojson_option { GEOJSON_BOX = 1, GEOJSON_SHORT_CRS = 2, GEOJSON_LONG_CRS = 4 };
#define GEOJSON_OPTIONS_MAX 7
#define GEOJSON_DIGITS_MAX  UINT32_MAX /* Coordinates are not rounded. */

struct geojson_format {
    uint32_t digits;  /* digits after the decimal point */
    uint32_t options; /* enum geojson_option */
};

MUST_USE enum status geojson_write(struct spatial_call *call, const struct spatial_value *value,
                                   struct geojson_format format, struct json *out);
/* Converts a spatial argument of a JSON function or of a CAST. */
MUST_USE enum status geojson_of_value(const struct expr *expr, struct eval_context *context,
                                      const struct value *value, struct json *out);

struct geojson_reader {
    struct spatial_call *call;
    bool drops_extra_dimensions; /* otherwise a third coordinate is an error */
    uint32_t srid;               /* replaced by the SRID in the document's "crs", if it has one */
    bool ignores_crs;            /* The call gives the SRID. */
};

/* Converts a GeoJSON document to a geometry. A Feature without a geometry gives the type
 * GEOMETRY_ANY. */
MUST_USE enum status geojson_read(struct geojson_reader *reader, const struct json *document,
                                  struct geometry *out);

#endif
