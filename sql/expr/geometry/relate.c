/* relate.c: topological relations (DE-9IM), intersection and distance of two geometries.
 *
 * The edges of both geometries divide the surface into vertices, pieces of edges and faces. Each of
 * these lies wholly in the interior, on the boundary or in the exterior of a geometry. Each face is
 * beside some piece, so it is enough to locate every vertex, and the middle and both sides of every
 * piece. Points are located by their winding number (Hormann and Agathos, "The Point in Polygon
 * Problem for Arbitrary Polygons", Computational Geometry, 2001).
 *
 * A computed point is rounded, so it is never tested for lying on an edge. A piece runs along an
 * edge if the original vertices are collinear.
 *
 * The boundary of lines follows the OGC's mod-2 rule, and a collection is the union of its parts.
 * As in MySQL, the result for a polygon that intersects itself is undefined.
 */
#include "sql/expr/geometry/relate.h"

#include <math.h>
#include <stdlib.h>

#include "base/grow.h"

/* An edge is cut into pieces where other edges meet it. Two cut positions that are closer than this
 * are the same point, computed in two ways. */
#define PIECE_LENGTH_MIN 1e-12
#define SAMPLE_STRIDE    64

enum location { LOCATION_EXTERIOR, LOCATION_BOUNDARY, LOCATION_INTERIOR };

/* The positions at which an edge is cut into pieces. The memory is reused from edge to edge. */
struct cuts {
    double *positions;
    uint32_t count, capacity;
};

/* How one geometry covers a piece of an edge and its two sides. */
struct cover {
    bool left, right; /* A polygon covers that side. */
    bool line;
};

static struct shape_search search_northwards(const struct shape *shape, struct coordinate point) {
    return shape_search_of(shape, (struct box){point, {point.x, HUGE_VAL}});
}

/* ---- pieces ---- */

static void cuts_add(struct geometry_work *work, struct cuts *cuts, double position) {
    if (!(position >= 0 && position <= 1)) return; /* an overflow gives NaN */
    cuts->positions =
        array_grow(work->arena, cuts->positions, cuts->count, &cuts->capacity, sizeof position);
    cuts->positions[cuts->count++] = position;
}

static void cuts_add_shape(struct cuts *cuts, const struct edge *edge, const struct shape *shape) {
    const struct srs *srs = shape->srs;
    struct shape_search search = shape_search_of(shape, edge_box(srs, edge));
    for (const struct element *element; (element = shape_next(&search)) != NULL;) {
        double position;
        if (edge_has_point(srs, edge, element->edge.from))
            cuts_add(shape->work, cuts, edge_position(srs, edge, element->edge.from));
        else if (edge_crosses(srs, edge, &element->edge, &position))
            cuts_add(shape->work, cuts, position);
    }
}

static int compare_positions(const void *a, const void *b) {
    double first = *(const double *)a, second = *(const double *)b;
    return (first > second) - (first < second);
}

/* Collects the positions at which an edge of `own` must be cut, so that each piece lies wholly
 * inside, outside or on the boundary of both shapes. */
static void cuts_make(struct cuts *cuts, const struct edge *edge, const struct shape *own,
                      const struct shape *other) {
    cuts->count = 0;
    cuts_add(own->work, cuts, 0);
    cuts_add(own->work, cuts, 1);
    cuts_add_shape(cuts, edge, other);
    if (own->is_collection && own != other) cuts_add_shape(cuts, edge, own);
    qsort(cuts->positions, cuts->count, sizeof *cuts->positions, compare_positions);
}

/* Sets *position_out to the middle of the piece of an edge between the cuts `end` - 1 and `end`.
 * Returns false if that piece has no length. */
static bool cuts_middle(const struct cuts *cuts, uint32_t end, double *position_out) {
    *position_out = (cuts->positions[end - 1] + cuts->positions[end]) / 2;
    return cuts->positions[end] - cuts->positions[end - 1] > PIECE_LENGTH_MIN;
}

static bool is_on_line_of(const struct srs *srs, const struct edge *edge, const struct edge *line) {
    return edge_offset(srs, line, edge->from) == 0 && edge_offset(srs, line, edge->to) == 0;
}

/* Returns 1 if `other` runs along the edge at the position, -1 if it runs against it, or 0. */
static int direction_along(const struct srs *srs, const struct edge *edge, double position,
                           const struct edge *other) {
    if (!is_on_line_of(srs, other, edge) && !is_on_line_of(srs, edge, other)) return 0;
    double from = edge_position(srs, edge, other->from), to = edge_position(srs, edge, other->to);
    return (from < position && position < to) - (to < position && position < from);
}

static struct cover cover_of(const struct shape *shape, const struct edge *edge, double position) {
    const struct srs *srs = shape->srs;
    const struct coordinate middle = edge_point_at(srs, edge, position);
    int winding = shape->north_winding, left_minus_right = 0;
    bool is_on_line = false;
    struct shape_search search = search_northwards(shape, middle);
    for (const struct element *element; (element = shape_next(&search)) != NULL;) {
        if (!element_is_edge(element)) continue;
        int direction = direction_along(srs, edge, position, &element->edge);
        if (element->kind == ELEMENT_LINE)
            is_on_line |= direction != 0;
        else if (direction != 0)
            left_minus_right += direction;
        else
            winding += edge_winding(srs, &element->edge, middle);
    }
    /* The edges that run along this piece were left out of the winding number. It is therefore that
     * of the area just north of the piece, or just east of it if the piece runs north or south. */
    double width = edge_width(srs, edge);
    bool is_of_left = width > 0 || (width == 0 && edge->to.y < edge->from.y);
    int left = is_of_left ? winding : winding + left_minus_right;
    return (struct cover){
        .left = (left > 0), .right = (left > left_minus_right), .line = is_on_line};
}

static enum location location_of_cover(struct cover cover) {
    if (cover.left != cover.right) return LOCATION_BOUNDARY;
    return cover.left || cover.line ? LOCATION_INTERIOR : LOCATION_EXTERIOR;
}

/* ---- points ---- */

/* Returns whether a collection's polygons cover all sides of a point on a ring. Such a point is in
 * the collection's interior and not on its boundary. */
static bool is_surrounded(const struct shape *shape, struct coordinate point, struct cuts *cuts) {
    struct shape_search search = shape_search_of(shape, box_of_point(point));
    for (const struct element *element; (element = shape_next(&search)) != NULL;) {
        const struct edge *edge = &element->edge;
        if (element->kind != ELEMENT_RING || !edge_has_point(shape->srs, edge, point)) continue;
        double at = edge_position(shape->srs, edge, point), middle;
        cuts_make(cuts, edge, shape, shape);
        for (uint32_t i = 1; i < cuts->count; i++) {
            bool is_adjacent = cuts->positions[i - 1] < at + PIECE_LENGTH_MIN &&
                               cuts->positions[i] > at - PIECE_LENGTH_MIN;
            if (is_adjacent && cuts_middle(cuts, i, &middle) &&
                !cover_of(shape, edge, middle).right)
                return false;
        }
    }
    return true;
}

static enum location locate(const struct shape *shape, struct coordinate point, struct cuts *cuts) {
    uint32_t hits[ELEMENT_RING + 1] = {0};
    int winding = shape->north_winding;
    struct shape_search search = shape->dimension == 2
                                     ? search_northwards(shape, point)
                                     : shape_search_of(shape, box_of_point(point));
    for (const struct element *element; (element = shape_next(&search)) != NULL;) {
        hits[element->kind] += edge_has_point(shape->srs, &element->edge, point);
        if (element->kind == ELEMENT_RING)
            winding += edge_winding(shape->srs, &element->edge, point);
    }
    if (hits[ELEMENT_RING] > 0)
        return shape->is_collection && is_surrounded(shape, point, cuts) ? LOCATION_INTERIOR
                                                                         : LOCATION_BOUNDARY;
    if (winding > 0) return LOCATION_INTERIOR;
    if (hits[ELEMENT_LINE_END] % 2 == 1) return LOCATION_BOUNDARY;
    return hits[ELEMENT_LINE] + hits[ELEMENT_POINT] > 0 ? LOCATION_INTERIOR : LOCATION_EXTERIOR;
}

/* ---- the relation ---- */

/* The state of a walk over the vertices and edges of the geometry `own`, which locates them
 * relative to `other`. relation.meets_exterior[0] says that some of `own` is outside `other`. */
struct walk {
    const struct shape *own, *other;
    struct cuts cuts;
    struct spatial_relation relation;
};

static void note_shared(struct walk *walk, int dimension) {
    walk->relation.intersects = true;
    walk->relation.shared_dimension = MAX(walk->relation.shared_dimension, dimension);
}

static void visit_vertex(struct walk *walk, struct coordinate vertex) {
    enum location there = locate(walk->other, vertex, &walk->cuts);
    walk->relation.meets_exterior[0] |= there == LOCATION_EXTERIOR;
    walk->relation.intersects |= there != LOCATION_EXTERIOR;
    if (there != LOCATION_INTERIOR || walk->relation.shared_dimension >= 0) return;
    if (locate(walk->own, vertex, &walk->cuts) == LOCATION_INTERIOR) note_shared(walk, 0);
}

static void visit_piece(struct walk *walk, const struct element *element, double middle) {
    struct spatial_relation *relation = &walk->relation;
    struct cover own = {.left = element->kind == ELEMENT_RING,
                        .line = element->kind == ELEMENT_LINE};
    if (walk->own->is_collection) own = cover_of(walk->own, &element->edge, middle);
    const struct cover other = cover_of(walk->other, &element->edge, middle);
    const enum location there = location_of_cover(other);
    relation->intersects |= there != LOCATION_EXTERIOR;
    relation->meets_exterior[0] |=
        there == LOCATION_EXTERIOR || (own.left && !other.left) || (own.right && !other.right);
    relation->meets_exterior[1] |= (other.left && !own.left) || (other.right && !own.right);
    if (there == LOCATION_INTERIOR && location_of_cover(own) == LOCATION_INTERIOR)
        note_shared(walk, 1);
    if ((own.left && other.left) || (own.right && other.right)) note_shared(walk, 2);
}

static bool has_line_end_on(const struct shape *shape, const struct edge *a, const struct edge *b) {
    struct shape_search search = shape_search_of(shape, edge_box(shape->srs, a));
    for (const struct element *element; (element = shape_next(&search)) != NULL;) {
        if (element->kind == ELEMENT_LINE_END &&
            edge_has_point(shape->srs, a, element->edge.from) &&
            edge_has_point(shape->srs, b, element->edge.from))
            return true;
    }
    return false;
}

/* Records where an edge crosses the other geometry's edges. Two lines that cross share an interior
 * point, unless a third line ends there. That end is a vertex, so visit_vertex handles it. */
static void visit_crossings(struct walk *walk, const struct element *own) {
    const struct srs *srs = walk->own->srs;
    struct shape_search search = shape_search_of(walk->other, edge_box(srs, &own->edge));
    for (const struct element *other;
         walk->relation.shared_dimension < 0 && (other = shape_next(&search)) != NULL;) {
        double position;
        if (!edge_crosses(srs, &own->edge, &other->edge, &position)) continue;
        walk->relation.intersects = true;
        if (own->kind != ELEMENT_LINE || other->kind != ELEMENT_LINE) continue;
        if (!has_line_end_on(walk->own, &own->edge, &other->edge) &&
            !has_line_end_on(walk->other, &own->edge, &other->edge))
            note_shared(walk, 0);
    }
}

static struct spatial_relation walk_shape(const struct shape *own, const struct shape *other) {
    struct walk walk = {.own = own, .other = other, .relation = {.shared_dimension = -1}};
    /* A line or polygon always sticks out of a set of points. The rest of the relation is found by
     * the second walk, which goes over those points. */
    if (own->dimension > 0 && other->dimension == 0) {
        walk.relation.meets_exterior[0] = true;
        return walk.relation;
    }
    for (size_t i = 0; i < own->count && geometry_step(own->work); i++) {
        const struct element *element = &own->elements[i];
        visit_vertex(&walk, element->edge.from);
        if (!element_is_edge(element)) continue;
        visit_crossings(&walk, element);
        cuts_make(&walk.cuts, &element->edge, own, other);
        for (uint32_t end = 1; end < walk.cuts.count && geometry_step(own->work); end++) {
            double middle;
            if (cuts_middle(&walk.cuts, end, &middle)) visit_piece(&walk, element, middle);
        }
    }
    return walk.relation;
}

struct spatial_relation relate_shapes(const struct shape *a, const struct shape *b) {
    if (!srs_is_geographic(a->srs) && !box_intersects(&a->boxes[1], &b->boxes[1]))
        return (struct spatial_relation){.shared_dimension = -1, .meets_exterior = {true, true}};
    const struct spatial_relation first = walk_shape(a, b), second = walk_shape(b, a);
    return (struct spatial_relation){
        .intersects = first.intersects || second.intersects,
        .shared_dimension = MAX(first.shared_dimension, second.shared_dimension),
        .meets_exterior = {first.meets_exterior[0] || second.meets_exterior[1],
                           first.meets_exterior[1] || second.meets_exterior[0]}};
}

/* ---- intersection and distance ---- */

static bool has_vertex_in(const struct shape *own, const struct shape *other) {
    struct cuts cuts = {0};
    /* A polygon around a pole reaches beyond the box of its edges. */
    bool is_bounded = other->dimension < 2 || !srs_is_geographic(other->srs);
    struct shape_search search = shape_search_of(own, is_bounded ? other->boxes[1] : own->boxes[1]);
    for (const struct element *element; (element = shape_next(&search)) != NULL;)
        if (locate(other, element->edge.from, &cuts) != LOCATION_EXTERIOR) return true;
    return false;
}

static bool has_crossing(const struct shape *a, const struct shape *b) {
    for (size_t i = 0; i < a->count && geometry_step(a->work); i++) {
        const struct edge *edge = &a->elements[i].edge;
        struct shape_search search = shape_search_of(b, edge_box(a->srs, edge));
        double position;
        for (const struct element *element; (element = shape_next(&search)) != NULL;)
            if (edge_crosses(a->srs, edge, &element->edge, &position)) return true;
    }
    return false;
}

bool relate_intersects(const struct shape *a, const struct shape *b) {
    if (has_vertex_in(a, b) || has_vertex_in(b, a)) return true;
    return a->dimension > 0 && b->dimension > 0 && has_crossing(a, b);
}

static double nearest_to_point(const struct shape *shape, struct coordinate point, double best) {
    struct shape_search search = shape_search_of(shape, box_of_point(point));
    shape_search_reach(&search, best);
    for (const struct element *element; (element = shape_next(&search)) != NULL;) {
        double distance = edge_distance(shape->srs, &element->edge, point);
        if (distance < search.reach) shape_search_reach(&search, distance);
    }
    return search.reach;
}

/* Returns the least distance from a vertex of `own` to `other`, by branch and bound. A sample of
 * the vertices goes first, because it gives a tight bound early. */
static double nearest_to_vertices(const struct shape *own, const struct shape *other, double best) {
    size_t stride = 1;
    while (stride * SAMPLE_STRIDE < own->count) stride *= SAMPLE_STRIDE;
    for (; stride > 0; stride /= SAMPLE_STRIDE)
        for (size_t i = 0; i < own->count && geometry_step(own->work); i += stride)
            best = nearest_to_point(other, own->elements[i].edge.from, best);
    return best;
}

/* Returns the distance between two geometries. Two edges that do not cross are nearest at an end of
 * one of them, so it is enough to measure from the vertices. */
double relate_distance(const struct shape *a, const struct shape *b) {
    if (relate_intersects(a, b)) return 0;
    double best = HUGE_VAL;
    if (a->dimension == 0 || b->dimension > 0) best = nearest_to_vertices(a, b, best);
    return a->dimension > 0 ? nearest_to_vertices(b, a, best) : best;
}

/* ---- boxes ---- */

/* Returns whether the interiors of two intervals intersect. The interior of an interval excludes
 * its ends, unless the interval is a single point. */
static bool interiors_meet(double a_low, double a_high, double b_low, double b_high) {
    if (a_low == a_high && b_low == b_high) return a_low == b_low;
    return a_low < b_high && b_low < a_high;
}

static bool box_sticks_out(const struct box *box, const struct box *of) {
    return box->low.x < of->low.x || box->high.x > of->high.x || box->low.y < of->low.y ||
           box->high.y > of->high.y;
}

struct spatial_relation relate_boxes(const struct box *a, const struct box *b) {
    bool shares = interiors_meet(a->low.x, a->high.x, b->low.x, b->high.x) &&
                  interiors_meet(a->low.y, a->high.y, b->low.y, b->high.y);
    return (struct spatial_relation){
        .intersects = box_intersects(a, b),
        .shared_dimension = shares ? 2 : -1,
        .meets_exterior = {box_sticks_out(a, b), box_sticks_out(b, a)}};
}
