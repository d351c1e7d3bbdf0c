/* geometry/wkb.c: the reader and writer of well-known binary and of MySQL's internal format.
 *
 *   geometry    | byte order, 1 byte | type, 4 bytes | body |
 *   POINT       | x, 8 bytes | y, 8 bytes |
 *   LINESTRING  | count, 4 bytes | bodies of points |
 *   POLYGON     | count, 4 bytes | bodies of linestrings |
 *   others      | count, 4 bytes | geometries |
 */
#include "sql/expr/geometry/geometry.h"

#define WKB_BIG_ENDIAN     0
#define WKB_LITTLE_ENDIAN  1
#define WKB_POINT_BYTES    16
#define WKB_COUNT_BYTES    4
#define WKB_HEADER_BYTES   5
#define WKB_PART_BYTES_MIN (WKB_HEADER_BYTES + WKB_COUNT_BYTES) /* an empty collection */

/* ---- reading ---- */

struct wkb_reader {
    struct geometry_work *work;
    struct reader bytes;
    bool accepts_big_endian;
    bool is_big_endian; /* the byte order of the latest geometry header */
    uint32_t depth;
};

static uint32_t read_u32(struct wkb_reader *reader) {
    uint32_t number = reader_u32(&reader->bytes);
    return reader->is_big_endian ? __builtin_bswap32(number) : number;
}

static double read_double(struct wkb_reader *reader) {
    uint64_t bits = reader_u64(&reader->bytes);
    if (reader->is_big_endian) bits = __builtin_bswap64(bits);
    double number;
    memcpy(&number, &bits, sizeof number);
    return number;
}

/* Reads `count` points. The count comes from untrusted input, so it is checked against the
 * remaining bytes before memory is allocated for it. */
static bool read_points(struct wkb_reader *reader, uint32_t count, struct geometry *out) {
    if (count > reader_left(&reader->bytes) / WKB_POINT_BYTES) return false;
    out->count = count;
    out->points = geometry_allocate(reader->work, count, sizeof *out->points);
    for (uint32_t i = 0; i < count && geometry_step(reader->work); i++) {
        out->points[i].x = read_double(reader);
        out->points[i].y = read_double(reader);
    }
    return reader->work->status == STATUS_OK;
}

static bool read_line(struct wkb_reader *reader, uint32_t count_min, struct geometry *out) {
    uint32_t count = read_u32(reader);
    out->type = GEOMETRY_LINESTRING;
    return count >= count_min && read_points(reader, count, out);
}

static bool read_geometry(struct wkb_reader *reader, uint8_t wanted, struct geometry *out);

static bool read_parts(struct wkb_reader *reader, struct geometry *out) {
    out->count = read_u32(reader);
    if (out->count == 0) return out->type == GEOMETRY_COLLECTION;
    if (out->count > reader_left(&reader->bytes) / WKB_PART_BYTES_MIN) return false;
    out->parts = geometry_allocate(reader->work, out->count, sizeof *out->parts);
    for (uint32_t i = 0; i < out->count; i++) {
        if (!geometry_step(reader->work)) return false;
        bool is_read =
            out->type == GEOMETRY_POLYGON
                ? read_line(reader, GEOMETRY_RING_POINTS_MIN, &out->parts[i])
                : read_geometry(reader, geometry_type_of_parts(out->type), &out->parts[i]);
        if (!is_read) return false;
    }
    return true;
}

static bool read_geometry(struct wkb_reader *reader, uint8_t wanted, struct geometry *out) {
    uint8_t order = reader_u8(&reader->bytes);
    reader->is_big_endian = order == WKB_BIG_ENDIAN && reader->accepts_big_endian;
    if (order != WKB_LITTLE_ENDIAN && !reader->is_big_endian) return false;
    uint32_t type = read_u32(reader);
    if (type < GEOMETRY_POINT || type > GEOMETRY_COLLECTION) return false;
    *out = (struct geometry){.type = (uint8_t)type};
    if (!geometry_type_accepts(wanted, out->type) || reader->depth == GEOMETRY_DEPTH_MAX)
        return false;
    if (type == GEOMETRY_POINT) return read_points(reader, 1, out);
    if (type == GEOMETRY_LINESTRING) return read_line(reader, GEOMETRY_LINE_POINTS_MIN, out);
    reader->depth++;
    bool is_read = read_parts(reader, out);
    reader->depth--;
    return is_read;
}

static bool read_whole(struct wkb_reader *reader, struct geometry *out) {
    return read_geometry(reader, GEOMETRY_ANY, out) && !reader->bytes.failed &&
           reader_left(&reader->bytes) == 0;
}

bool geometry_read_wkb(struct geometry_work *work, struct slice bytes, struct geometry *out) {
    struct wkb_reader reader = {
        .work = work, .bytes = reader_of(bytes), .accepts_big_endian = true};
    return read_whole(&reader, out);
}

bool geometry_decode(struct geometry_work *work, struct slice bytes, struct geometry *out,
                     uint32_t *srid_out) {
    struct wkb_reader reader = {.work = work, .bytes = reader_of(bytes)};
    *srid_out = reader_u32(&reader.bytes);
    return read_whole(&reader, out);
}

/* ---- writing ---- */

static size_t body_size(struct geometry_work *work, const struct geometry *geometry) {
    size_t size = geometry->type == GEOMETRY_POINT ? 0 : WKB_COUNT_BYTES;
    if (geometry_type_has_points(geometry->type))
        return size + (size_t)geometry->count * WKB_POINT_BYTES;
    for (uint32_t i = 0; i < geometry->count && geometry_step(work); i++) {
        if (geometry->type != GEOMETRY_POLYGON) size += WKB_HEADER_BYTES;
        size += body_size(work, &geometry->parts[i]);
    }
    return size;
}

static void write_header(struct writer *writer, const struct geometry *geometry) {
    writer_u8(writer, WKB_LITTLE_ENDIAN);
    writer_u32(writer, geometry->type);
}

static void write_body(struct geometry_work *work, struct writer *writer,
                       const struct geometry *geometry) {
    static_assert(sizeof(struct coordinate) == WKB_POINT_BYTES, "a point is copied as it is");
    if (geometry->type != GEOMETRY_POINT) writer_u32(writer, geometry->count);
    for (uint32_t i = 0; i < geometry->count && geometry_step(work); i++) {
        if (geometry_type_has_points(geometry->type)) {
            writer_bytes(writer, slice_of(&geometry->points[i], WKB_POINT_BYTES));
            continue;
        }
        if (geometry->type != GEOMETRY_POLYGON) write_header(writer, &geometry->parts[i]);
        write_body(work, writer, &geometry->parts[i]);
    }
}

struct slice geometry_encode(struct geometry_work *work, const struct geometry *geometry,
                             uint32_t srid) {
    size_t size = GEOMETRY_SRID_BYTES + WKB_HEADER_BYTES + body_size(work, geometry);
    uint8_t *bytes = geometry_allocate(work, size, 1);
    if (bytes == NULL) return SLICE_EMPTY;
    struct writer writer = writer_of(bytes, size);
    writer_u32(&writer, srid);
    write_header(&writer, geometry);
    write_body(work, &writer, geometry);
    return writer_written(&writer);
}
