/* geometry/geojson.c: the reader and writer of GeoJSON.
 *
 * Both work on parsed JSON, so JSON_DEPTH_MAX bounds the reader's recursion. As in MySQL, names of
 * members are compared without regard to case, the values of "type" are not, and the "crs" member
 * of the 2008 specification gives the SRID.
 */
#include "sql/expr/geometry/geojson.h"

#include <float.h>
#include <math.h>

#include "base/text.h"
#include "sql/expr/geometry/measure.h"

#define CRS_SHORT_PREFIX   "EPSG:"
#define CRS_LONG_PREFIX    "urn:ogc:def:crs:EPSG::"
#define CRS_WGS84          "urn:ogc:def:crs:OGC:1.3:CRS84"
#define OBJECT_MEMBERS_MAX 4 /* type, coordinates or geometries, bbox, crs */

static const char *const type_names[] = {
    NULL,         "Point",           "LineString",   "Polygon",
    "MultiPoint", "MultiLineString", "MultiPolygon", "GeometryCollection"};

/* ---- writing ---- */

struct geojson_writer {
    struct geometry_work *work;
    struct geojson_format format;
};

/* Returns an empty array or object with room for `capacity` items. If memory has run out, its item
 * array is NULL, but geometry_step then returns false before the caller adds an item. */
static struct json list_of(struct geojson_writer *writer, enum json_kind kind, uint32_t capacity) {
    /* json_insert expects room up to the next power of two. */
    size_t room = 1;
    while (room < capacity) room *= 2;
    return (struct json){.kind = (uint8_t)kind,
                         .items = geometry_allocate(writer->work, room, sizeof(struct json))};
}

static void add_member(struct geojson_writer *writer, struct json *object, const char *name,
                       struct json value) {
    if (!geometry_step(writer->work)) return;
    value.key = slice_of_text(name);
    object->items[object->count++] = value;
    json_sort_members(object);
}

static struct json string_of(const char *text) {
    return (struct json){.kind = JSON_STRING, .text = slice_of_text(text)};
}

static double rounded(double number, uint32_t digits) {
    if (digits > DBL_MAX_10_EXP) return number;
    double power = pow(10, digits);
    return isfinite(number * power) ? rint(number * power) / power : number;
}

static struct json numbers_of(struct geojson_writer *writer, const double *numbers,
                              uint32_t count) {
    struct json array = list_of(writer, JSON_ARRAY, count);
    for (uint32_t i = 0; i < count && geometry_step(writer->work); i++)
        array.items[array.count++] =
            (struct json){.kind = JSON_DOUBLE, .d = rounded(numbers[i], writer->format.digits)};
    return array;
}

static struct json position_of(struct geojson_writer *writer, struct coordinate point) {
    return numbers_of(writer, (const double[]){point.x, point.y}, 2);
}

static struct json object_of(struct geojson_writer *writer, const struct geometry *geometry);

static struct json content_of(struct geojson_writer *writer, const struct geometry *geometry) {
    if (geometry->type == GEOMETRY_POINT) return position_of(writer, geometry->points[0]);
    struct json array = list_of(writer, JSON_ARRAY, geometry->count);
    for (uint32_t i = 0; i < geometry->count && geometry_step(writer->work); i++) {
        array.items[array.count++] =
            geometry->type == GEOMETRY_LINESTRING   ? position_of(writer, geometry->points[i])
            : geometry->type == GEOMETRY_COLLECTION ? object_of(writer, &geometry->parts[i])
                                                    : content_of(writer, &geometry->parts[i]);
    }
    return array;
}

static struct json object_of(struct geojson_writer *writer, const struct geometry *geometry) {
    struct json object = list_of(writer, JSON_OBJECT, OBJECT_MEMBERS_MAX);
    add_member(writer, &object, "type", string_of(type_names[geometry->type]));
    add_member(writer, &object,
               geometry->type == GEOMETRY_COLLECTION ? "geometries" : "coordinates",
               content_of(writer, geometry));
    if ((writer->format.options & GEOJSON_BOX) == 0) return object;
    const struct geometry_paths paths = geometry_flatten(writer->work, geometry);
    const struct box box = measure_extent(writer->work, &paths);
    const double corners[] = {box.low.x, box.low.y, box.high.x, box.high.y};
    if (paths.count > 0) add_member(writer, &object, "bbox", numbers_of(writer, corners, 4));
    return object;
}

static struct json crs_of(struct geojson_writer *writer, uint32_t srid) {
    const char *prefix =
        writer->format.options & GEOJSON_LONG_CRS ? CRS_LONG_PREFIX : CRS_SHORT_PREFIX;
    struct json crs = list_of(writer, JSON_OBJECT, 2), properties = list_of(writer, JSON_OBJECT, 1);
    add_member(writer, &properties, "name",
               string_of(arena_printf(writer->work->arena, "%s%u", prefix, (unsigned)srid)));
    add_member(writer, &crs, "type", string_of("name"));
    add_member(writer, &crs, "properties", properties);
    return crs;
}

enum status geojson_write(struct spatial_call *call, const struct spatial_value *value,
                          struct geojson_format format, struct json *out) {
    struct geojson_writer writer = {&call->work, format};
    *out = object_of(&writer, &value->geometry);
    if (value->srid != 0 && (format.options & (GEOJSON_SHORT_CRS | GEOJSON_LONG_CRS)) != 0)
        add_member(&writer, out, "crs", crs_of(&writer, value->srid));
    return spatial_status(call);
}

enum status geojson_of_value(const struct expr *expr, struct eval_context *context,
                             const struct value *value, struct json *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    enum status status = spatial_decode(&call, value, &call.values[0]);
    if (status != STATUS_OK) return status;
    return geojson_write(&call, &call.values[0],
                         (struct geojson_format){.digits = GEOJSON_DIGITS_MAX}, out);
}

/* ---- reading ---- */

static enum status refuse(const struct geojson_reader *reader) {
    return diagnostics_error(reader->call->context->diagnostics, ER_INVALID_GEOJSON_UNSPECIFIED,
                             spatial_name(reader->call));
}

static enum status refuse_type(const struct geojson_reader *reader, const char *member,
                               const char *type) {
    return diagnostics_error(reader->call->context->diagnostics, ER_INVALID_GEOJSON_WRONG_TYPE,
                             spatial_name(reader->call), member, type);
}

static const struct json *find_member(const struct json *object, const char *name) {
    for (uint32_t i = 0; i < object->count; i++)
        if (slice_is_word(object->items[i].key, name)) return &object->items[i];
    return NULL;
}

/* Finds a required member of a GeoJSON object, and checks that it has the JSON type `kind`. Where
 * an object is expected, JSON null is accepted too. */
static enum status read_member(const struct geojson_reader *reader, const struct json *object,
                               const char *name, enum json_kind kind, const struct json **out) {
    *out = find_member(object, name);
    if (*out == NULL)
        return diagnostics_error(reader->call->context->diagnostics,
                                 ER_INVALID_GEOJSON_MISSING_MEMBER, spatial_name(reader->call),
                                 name);
    if ((*out)->kind == kind || (kind == JSON_OBJECT && (*out)->kind == JSON_NULL))
        return STATUS_OK;
    return refuse_type(reader, name,
                       kind == JSON_OBJECT  ? "object"
                       : kind == JSON_ARRAY ? "array"
                                            : "string");
}

static enum status read_number(const struct geojson_reader *reader, const struct json *number,
                               double *out) {
    if (number->kind == JSON_DECIMAL)
        return text_parse_double(number->text, out) == STATUS_OK ? STATUS_OK : refuse(reader);
    if (number->kind != JSON_INT && number->kind != JSON_UINT && number->kind != JSON_DOUBLE)
        return refuse_type(reader, "array coordinate", "number");
    *out = number->kind == JSON_INT    ? (double)number->i
           : number->kind == JSON_UINT ? (double)number->u
                                       : number->d;
    return STATUS_OK;
}

static enum status read_position(const struct geojson_reader *reader, const struct json *array,
                                 struct coordinate *out) {
    if (array->kind != JSON_ARRAY || array->count < 2) return refuse(reader);
    if (array->count > 2 && !reader->drops_extra_dimensions)
        return diagnostics_error(reader->call->context->diagnostics, ER_DIMENSION_UNSUPPORTED,
                                 spatial_name(reader->call), (unsigned)array->count, 2u);
    enum status status = read_number(reader, &array->items[0], &out->x);
    return status == STATUS_OK ? read_number(reader, &array->items[1], &out->y) : status;
}

static enum status read_coordinates(const struct geojson_reader *reader, const struct json *array,
                                    uint8_t type, struct geometry *out) {
    struct geometry_work *work = &reader->call->work;
    if (array->kind != JSON_ARRAY || array->count == 0) return refuse(reader);
    *out = (struct geometry){.type = type, .count = type == GEOMETRY_POINT ? 1 : array->count};
    if (geometry_type_has_points(type))
        out->points = geometry_allocate(work, out->count, sizeof *out->points);
    else
        out->parts = geometry_allocate(work, out->count, sizeof *out->parts);
    for (uint32_t i = 0; i < out->count && geometry_step(work); i++) {
        const struct json *item = type == GEOMETRY_POINT ? array : &array->items[i];
        enum status status =
            geometry_type_has_points(type)
                ? read_position(reader, item, &out->points[i])
                : read_coordinates(reader, item, geometry_type_of_parts(type), &out->parts[i]);
        if (status != STATUS_OK) return status;
    }
    return spatial_status(reader->call);
}

static bool srid_after(struct slice name, struct slice prefix, uint64_t *out) {
    return slice_equal_nocase(slice_part(name, 0, prefix.size), prefix) &&
           text_parse_u64(slice_part(name, prefix.size, name.size), out) == STATUS_OK;
}

static enum status read_crs(struct geojson_reader *reader, const struct json *object) {
    const struct json *crs = find_member(object, "crs"), *type, *properties, *name;
    if (reader->ignores_crs || crs == NULL || crs->kind == JSON_NULL) return STATUS_OK;
    if (crs->kind != JSON_OBJECT) return refuse_type(reader, "crs", "object");
    enum status status = read_member(reader, crs, "type", JSON_STRING, &type);
    if (status == STATUS_OK)
        status = read_member(reader, crs, "properties", JSON_OBJECT, &properties);
    if (status == STATUS_OK) status = read_member(reader, properties, "name", JSON_STRING, &name);
    if (status != STATUS_OK) return status;
    uint64_t srid = SRID_WGS84;
    bool is_known = slice_equal_nocase(name->text, SLICE_LITERAL(CRS_WGS84)) ||
                    srid_after(name->text, SLICE_LITERAL(CRS_SHORT_PREFIX), &srid) ||
                    srid_after(name->text, SLICE_LITERAL(CRS_LONG_PREFIX), &srid);
    if (!slice_equal_nocase(type->text, SLICE_LITERAL("name")) || !is_known || srid > UINT32_MAX)
        return refuse(reader);
    reader->srid = (uint32_t)srid;
    return STATUS_OK;
}

static enum status read_object(const struct geojson_reader *reader, const struct json *object,
                               struct geometry *out);

static enum status read_collection(const struct geojson_reader *reader, const struct json *object,
                                   const char *member, struct geometry *out) {
    const struct json *array;
    enum status status = read_member(reader, object, member, JSON_ARRAY, &array);
    if (status != STATUS_OK) return status;
    *out = (struct geometry){.type = GEOMETRY_COLLECTION};
    out->parts = geometry_allocate(&reader->call->work, array->count, sizeof *out->parts);
    for (uint32_t i = 0; i < array->count && geometry_step(&reader->call->work); i++) {
        if (array->items[i].kind != JSON_OBJECT) return refuse_type(reader, member, "object array");
        status = read_object(reader, &array->items[i], &out->parts[out->count]);
        if (status != STATUS_OK) return status;
        if (out->parts[out->count].type != GEOMETRY_ANY) out->count++;
    }
    return spatial_status(reader->call);
}

static enum status read_feature(const struct geojson_reader *reader, const struct json *object,
                                struct geometry *out) {
    const struct json *geometry, *properties;
    *out = (struct geometry){.type = GEOMETRY_ANY};
    enum status status = read_member(reader, object, "geometry", JSON_OBJECT, &geometry);
    if (status == STATUS_OK)
        status = read_member(reader, object, "properties", JSON_OBJECT, &properties);
    if (status != STATUS_OK || geometry->kind == JSON_NULL) return status;
    return read_object(reader, geometry, out);
}

static enum status read_object(const struct geojson_reader *reader, const struct json *object,
                               struct geometry *out) {
    const struct json *name, *coordinates;
    struct geojson_reader nested = *reader;
    enum status status = read_crs(&nested, object);
    if (status == STATUS_OK) status = read_member(reader, object, "type", JSON_STRING, &name);
    if (status != STATUS_OK) return status;
    if (nested.srid != reader->srid)
        return diagnostics_error(reader->call->context->diagnostics,
                                 ER_INVALID_GEOJSON_CRS_NOT_TOP_LEVEL, spatial_name(reader->call));
    if (slice_equal(name->text, SLICE_LITERAL("Feature"))) return read_feature(reader, object, out);
    if (slice_equal(name->text, SLICE_LITERAL("FeatureCollection")))
        return read_collection(reader, object, "features", out);
    for (uint8_t type = GEOMETRY_POINT; type <= GEOMETRY_COLLECTION; type++) {
        if (!slice_equal(name->text, slice_of_text(type_names[type]))) continue;
        if (type == GEOMETRY_COLLECTION) return read_collection(reader, object, "geometries", out);
        status = read_member(reader, object, "coordinates", JSON_ARRAY, &coordinates);
        return status == STATUS_OK ? read_coordinates(reader, coordinates, type, out) : status;
    }
    return refuse(reader);
}

enum status geojson_read(struct geojson_reader *reader, const struct json *document,
                         struct geometry *out) {
    if (document->kind != JSON_OBJECT) return refuse(reader);
    enum status status = read_crs(reader, document);
    if (status == STATUS_OK) status = read_object(reader, document, out);
    if (status != STATUS_OK || out->type == GEOMETRY_ANY) return status;
    const struct geometry_paths paths = geometry_flatten(&reader->call->work, out);
    bool is_well_formed = geometry_is_well_formed(&reader->call->work, &paths);
    status = spatial_status(reader->call);
    return status != STATUS_OK || is_well_formed ? status : refuse(reader);
}
