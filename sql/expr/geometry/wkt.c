/* geometry/wkt.c: the reader and writer of well-known text.
 *
 * The reader is a recursive descent parser for MySQL's dialect. Only a collection can be EMPTY,
 * and the points of a MULTIPOINT are either all in parentheses or all bare.
 */
#include "base/grow.h"
#include "base/text.h"
#include "sql/expr/geometry/geometry.h"

static const char *keyword_of(uint8_t type) {
    return type == GEOMETRY_COLLECTION ? "GEOMETRYCOLLECTION" : geometry_type_name(type);
}

/* ---- reading ---- */

struct wkt_reader {
    struct geometry_work *work;
    struct slice text;
    size_t at;
    uint32_t depth;
};

/* Returns the byte at the position, or 0 at the end. */
static uint8_t current(const struct wkt_reader *reader) {
    return reader->at < reader->text.size ? reader->text.data[reader->at] : 0;
}

/* Skips white space and returns the next byte. */
static uint8_t peek(struct wkt_reader *reader) {
    while (ascii_is_space(current(reader)) && geometry_step(reader->work)) reader->at++;
    return current(reader);
}

static bool take(struct wkt_reader *reader, uint8_t symbol) {
    if (peek(reader) != symbol) return false;
    reader->at++;
    return true;
}

static bool take_keyword(struct wkt_reader *reader, const char *keyword) {
    struct slice word = slice_of_text(keyword);
    (void)peek(reader);
    if (!slice_equal_nocase(slice_part(reader->text, reader->at, word.size), word)) return false;
    reader->at += word.size;
    return true;
}

/* A sign ends the number unless it begins the number or its exponent: "1-2" is two numbers. */
static bool read_number(struct wkt_reader *reader, double *out) {
    (void)peek(reader);
    size_t from = reader->at;
    for (bool takes_sign = true; reader->at - from <= TEXT_PARSED_DOUBLE_BYTES_MAX; reader->at++) {
        uint8_t byte = current(reader);
        bool is_exponent = byte == 'e' || byte == 'E';
        bool is_sign = takes_sign && (byte == '+' || byte == '-');
        if (!is_exponent && !is_sign && byte != '.' && (byte < '0' || byte > '9')) break;
        takes_sign = is_exponent;
    }
    return text_parse_double(slice_part(reader->text, from, reader->at - from), out) == STATUS_OK;
}

static bool read_coordinate(struct wkt_reader *reader, struct coordinate *out) {
    return geometry_step(reader->work) && read_number(reader, &out->x) &&
           read_number(reader, &out->y);
}

static bool read_bare_point(struct wkt_reader *reader, struct geometry *out) {
    *out = (struct geometry){.type = GEOMETRY_POINT, .count = 1};
    out->points = arena_new(reader->work->arena, struct coordinate);
    return read_coordinate(reader, out->points);
}

static bool read_points(struct wkt_reader *reader, struct geometry *out) {
    uint32_t capacity = 0;
    do {
        out->points = array_grow(reader->work->arena, out->points, out->count, &capacity,
                                 sizeof *out->points);
        if (!read_coordinate(reader, &out->points[out->count++])) return false;
    } while (take(reader, ','));
    return true;
}

static bool read_body(struct wkt_reader *reader, uint8_t type, struct geometry *out);
static bool read_geometry(struct wkt_reader *reader, struct geometry *out);

static bool read_parts(struct wkt_reader *reader, struct geometry *out) {
    uint32_t capacity = 0;
    bool is_collection = out->type == GEOMETRY_COLLECTION;
    bool is_bare = out->type == GEOMETRY_MULTIPOINT && peek(reader) != '(';
    if (is_collection && peek(reader) == ')') return true;
    do {
        out->parts =
            array_grow(reader->work->arena, out->parts, out->count, &capacity, sizeof *out->parts);
        struct geometry *part = &out->parts[out->count++];
        bool is_read = is_collection ? read_geometry(reader, part)
                       : is_bare     ? read_bare_point(reader, part)
                                     : read_body(reader, geometry_type_of_parts(out->type), part);
        if (!is_read) return false;
    } while (take(reader, ','));
    return true;
}

static bool read_body(struct wkt_reader *reader, uint8_t type, struct geometry *out) {
    *out = (struct geometry){.type = type};
    if (type == GEOMETRY_COLLECTION && take_keyword(reader, "EMPTY")) return true;
    if (!take(reader, '(')) return false;
    bool is_read = type == GEOMETRY_POINT        ? read_bare_point(reader, out)
                   : type == GEOMETRY_LINESTRING ? read_points(reader, out)
                                                 : read_parts(reader, out);
    return is_read && take(reader, ')');
}

static bool read_geometry(struct wkt_reader *reader, struct geometry *out) {
    if (reader->depth == GEOMETRY_DEPTH_MAX || !geometry_step(reader->work)) return false;
    uint8_t type = GEOMETRY_POINT;
    while (type <= GEOMETRY_COLLECTION && !take_keyword(reader, keyword_of(type))) type++;
    if (type > GEOMETRY_COLLECTION ||
        (peek(reader) != '(' && !ascii_is_space(reader->text.data[reader->at - 1])))
        return false;
    reader->depth++;
    bool is_read = read_body(reader, type, out);
    reader->depth--;
    return is_read;
}

bool geometry_read_wkt(struct geometry_work *work, struct slice text, struct geometry *out) {
    struct wkt_reader reader = {.work = work, .text = text};
    return read_geometry(&reader, out) && peek(&reader) == 0 && reader.at == text.size;
}

/* ---- writing ---- */

static void write_number(struct buffer *out, double number) {
    char text[TEXT_DOUBLE_BYTES_MAX];
    buffer_append(out, slice_of(text, text_format_double(text, number)));
}

static void write_body(struct geometry_work *work, const struct geometry *geometry,
                       struct buffer *out) {
    if (geometry->count == 0) {
        buffer_append(out, SLICE_LITERAL(" EMPTY"));
        return;
    }
    for (uint32_t i = 0; i < geometry->count && geometry_step(work); i++) {
        buffer_append_byte(out, i == 0 ? '(' : ',');
        if (geometry_type_has_points(geometry->type)) {
            write_number(out, geometry->points[i].x);
            buffer_append_byte(out, ' ');
            write_number(out, geometry->points[i].y);
            continue;
        }
        if (geometry->type == GEOMETRY_COLLECTION)
            buffer_append_text(out, keyword_of(geometry->parts[i].type));
        write_body(work, &geometry->parts[i], out);
    }
    buffer_append_byte(out, ')');
}

struct slice geometry_write_wkt(struct geometry_work *work, const struct geometry *geometry) {
    struct buffer text = buffer_of(work->arena);
    buffer_append_text(&text, keyword_of(geometry->type));
    write_body(work, geometry, &text);
    return buffer_slice(&text);
}
