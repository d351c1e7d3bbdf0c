/* geometry/gnomonic.c: noding on an ellipsoid, followed by a gnomonic projection.
 *
 * A vertex that lies on an edge would miss the projected edge, if only by a rounding error. So all
 * points that two edges share become vertices of both first, which is called noding.
 */
#include "sql/expr/geometry/gnomonic.h"

#include "base/grow.h"
#include "base/yielding_sort.h"
#include "sql/expr/geometry/shape.h"

/* The first pass makes overlapping edges equal, so that a third edge crosses them at one point. */
enum noding_pass { NODE_VERTICES, NODE_CROSSINGS, NODING_PASS_COUNT };

struct cut {
    double position;
    struct coordinate point;
};

static int cut_compare(const void *a, const void *b, void *unused) {
    (void)unused;
    const struct cut *first = a, *second = b;
    return (first->position > second->position) - (first->position < second->position);
}

static bool is_before(struct coordinate a, struct coordinate b) {
    return a.x != b.x ? a.x < b.x : a.y < b.y;
}

static struct edge ordered(struct edge edge) {
    return is_before(edge.from, edge.to) ? edge : (struct edge){edge.to, edge.from};
}

/* The result has the same bits for any order and direction of the edges. */
static bool crossing_of(const struct srs *srs, struct edge a, struct edge b,
                        struct coordinate *out) {
    const struct edge edges[] = {ordered(a), ordered(b)};
    const bool first = is_before(edges[0].from, edges[1].from);
    double position;
    if (!edge_crosses(srs, &edges[first], &edges[!first], &position)) return false;
    *out = edge_point_at(srs, &edges[first], position);
    return true;
}

/* Returns the cuts of an edge in their order. */
static struct yielding_sort cuts_of(const struct shape *shape, struct edge edge,
                                    enum noding_pass pass) {
    struct geometry_work *work = shape->work;
    struct yielding_sort cuts = {
        .compare = cut_compare, .arena = work->arena, .waiter = work->waiter};
    uint32_t capacity = 0;
    struct shape_search search = shape_search_of(shape, edge_box(shape->srs, &edge));
    for (const struct element *other; (other = shape_next(&search)) != NULL;) {
        struct coordinate point = other->edge.from;
        const bool meets = pass == NODE_VERTICES
                               ? edge_has_point(shape->srs, &edge, point)
                               : crossing_of(shape->srs, edge, other->edge, &point);
        if (!meets || coordinate_equal(point, edge.from) || coordinate_equal(point, edge.to))
            continue;
        struct cut *cut = arena_new(work->arena, struct cut);
        *cut = (struct cut){edge_position(shape->srs, &edge, point), point};
        cuts.items = array_grow(work->arena, cuts.items, cuts.count, &capacity, sizeof *cuts.items);
        cuts.items[cuts.count++] = cut;
    }
    if (cuts.count > 1 && yielding_sort(&cuts) != STATUS_OK) work->status = STATUS_CANCELLED;
    return cuts;
}

static void node_line(const struct shape *shape, struct geometry *line, enum noding_pass pass) {
    struct buffer points = buffer_of(shape->work->arena);
    for (uint32_t i = 0; i < line->count && geometry_step(shape->work); i++) {
        struct coordinate last = line->points[i];
        buffer_append(&points, slice_of(&last, sizeof last));
        if (i + 1 == line->count) break;
        const struct yielding_sort cuts =
            cuts_of(shape, (struct edge){last, line->points[i + 1]}, pass);
        for (uint32_t c = 0; c < cuts.count && geometry_step(shape->work); c++) {
            const struct coordinate point = ((const struct cut *)cuts.items[c])->point;
            if (!coordinate_equal(point, last))
                buffer_append(&points, slice_of(&point, sizeof point));
            last = point;
        }
    }
    line->points = (void *)points.data;
    line->count = (uint32_t)(points.size / sizeof *line->points);
}

static void node(const struct shape *shape, struct geometry *geometry, enum noding_pass pass) {
    if (geometry->type == GEOMETRY_LINESTRING) node_line(shape, geometry, pass);
    if (geometry_type_has_points(geometry->type)) return;
    for (uint32_t i = 0; i < geometry->count && geometry_step(shape->work); i++)
        node(shape, &geometry->parts[i], pass);
}

/* Gives the points of the 180th meridian and each pole a single pair of coordinates. */
static void make_canonical(struct geometry_work *work, const struct geometry_paths *paths) {
    struct geometry_walk walk = {.work = work, .paths = paths};
    for (struct coordinate *point; (point = geometry_next(&walk)) != NULL;) {
        if (point->x == -180) point->x = 180;
        if (point->y == 90 || point->y == -90) point->x = 0;
    }
}

bool gnomonic_project(struct gnomonic *map, struct geometry *geometry) {
    static const uint16_t collation = COLLATION_BINARY;
    struct geometry_work *work = map->work;
    struct geometry_paths paths = geometry_flatten(work, geometry);
    make_canonical(work, &paths);
    for (enum noding_pass pass = 0; pass < NODING_PASS_COUNT && paths.count > 0; pass++) {
        struct shape shape;
        if (shape_build(work, map->srs, &paths, &shape)) node(&shape, geometry, pass);
        paths = geometry_flatten(work, geometry);
    }
    struct geometry_walk walk = {.work = work, .paths = &paths};
    map->plane = tangent_plane_amid(map->srs, walk);
    value_table_open(&map->originals, work->arena, &collation, 1, sizeof(struct coordinate));
    value_table_set_waiter(&map->originals, work->waiter);
    for (struct coordinate *point; (point = geometry_next(&walk)) != NULL;) {
        const struct coordinate original = *point;
        if (!tangent_plane_project(map->srs, &map->plane, point)) return false;
        const struct value key = value_of_binary(slice_of(point, sizeof *point));
        const uint64_t hash = value_table_hash(&map->originals, &key);
        if (value_table_find(&map->originals, hash, &key) != ROW_NONE) continue;
        const uint32_t row = value_table_add(&map->originals, hash, &key, 1);
        *(struct coordinate *)value_table_note(&map->originals, row) = original;
    }
    return true;
}

void gnomonic_restore(const struct gnomonic *map, const struct geometry_paths *paths) {
    const struct value_table *originals = &map->originals;
    struct geometry_walk walk = {.work = map->work, .paths = paths};
    for (struct coordinate *point; (point = geometry_next(&walk)) != NULL;) {
        const struct value key = value_of_binary(slice_of(point, sizeof *point));
        const uint32_t row = value_table_find(originals, value_table_hash(originals, &key), &key);
        *point = row == ROW_NONE ? tangent_plane_restore(map->srs, &map->plane, *point)
                                 : *(const struct coordinate *)value_table_note(originals, row);
    }
}
