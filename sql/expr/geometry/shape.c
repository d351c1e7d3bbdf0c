/* geometry/shape.c: a packed R-tree over the edges of one geometry.
 *
 * Consecutive edges of a path are near each other, so the leaves take them in their order and
 * nothing is sorted. Building the tree takes linear time. Many parts in random order make the boxes
 * overlap, and a search then approaches a scan.
 */
#include "sql/expr/geometry/shape.h"

#include <math.h>

#include "sql/expr/geometry/measure.h"

#define LEAF_ELEMENTS 4
/* The box of an edge on an ellipsoid is computed, so it gets a margin for rounding errors. */
#define BOX_MARGIN_DEGREES 1e-9
/* One degree of a meridian or of the equator is at least this long on Earth. */
#define DEGREE_METRES_MIN 110000.0

/* Maps the longitude -180 to 180. Both are the same meridian, and equal vertices must have equal
 * coordinates to be recognized. */
static struct coordinate canonical(const struct shape *shape, struct coordinate point) {
    if (srs_is_geographic(shape->srs) && point.x == -180) point.x = 180;
    return point;
}

static void add_point(struct shape *shape, struct coordinate point, enum element_kind kind) {
    point = canonical(shape, point);
    shape->elements[shape->count++] = (struct element){{point, point}, kind};
}

static void add_path(struct shape *shape, const struct geometry_path *path) {
    const size_t count_before = shape->count;
    const bool is_ring = path->role == PATH_SHELL || path->role == PATH_HOLE;
    bool is_reversed = false;
    if (is_ring) {
        struct ring_measure ring = measure_ring_direction(shape->work, shape->srs, path);
        is_reversed = (ring.area < 0) == (path->role == PATH_SHELL);
        if (ring.has_north_pole) shape->north_winding += path->role == PATH_SHELL ? 1 : -1;
    }
    for (uint32_t i = 1; i < path->count && geometry_step(shape->work); i++) {
        struct coordinate from = canonical(shape, path->points[i - 1]),
                          to = canonical(shape, path->points[i]);
        if (coordinate_equal(from, to)) continue;
        struct edge edge = is_reversed ? (struct edge){to, from} : (struct edge){from, to};
        shape->elements[shape->count++] =
            (struct element){edge, is_ring ? ELEMENT_RING : ELEMENT_LINE};
    }
    if (shape->count == count_before) {
        add_point(shape, path->points[0], ELEMENT_POINT);
        return;
    }
    shape->dimension = MAX(shape->dimension, is_ring ? 2 : 1);
    if (is_ring) return;
    add_point(shape, path->points[0], ELEMENT_LINE_END);
    add_point(shape, path->points[path->count - 1], ELEMENT_LINE_END);
}

static struct box leaf_box(const struct shape *shape, size_t leaf) {
    struct box box = box_empty();
    for (size_t i = leaf * LEAF_ELEMENTS; i < MIN((leaf + 1) * LEAF_ELEMENTS, shape->count); i++) {
        const struct box more = edge_box(shape->srs, &shape->elements[i].edge);
        box_extend(&box, &more);
    }
    if (srs_is_geographic(shape->srs)) {
        box.low.y -= BOX_MARGIN_DEGREES;
        box.high.y += BOX_MARGIN_DEGREES;
    }
    return box;
}

static void build_tree(struct shape *shape) {
    shape->leaf_count = 1;
    while (shape->leaf_count * LEAF_ELEMENTS < shape->count) shape->leaf_count *= 2;
    shape->boxes = geometry_allocate(shape->work, 2 * shape->leaf_count, sizeof *shape->boxes);
    for (size_t node = 2 * shape->leaf_count - 1; node > 0 && geometry_step(shape->work); node--) {
        if (node >= shape->leaf_count) {
            shape->boxes[node] = leaf_box(shape, node - shape->leaf_count);
            continue;
        }
        shape->boxes[node] = shape->boxes[2 * node];
        box_extend(&shape->boxes[node], &shape->boxes[2 * node + 1]);
    }
}

bool shape_build(struct geometry_work *work, const struct srs *srs,
                 const struct geometry_paths *paths, struct shape *out) {
    *out = (struct shape){.work = work, .srs = srs, .is_collection = paths->is_collection};
    size_t capacity = 0;
    for (uint32_t i = 0; i < paths->count; i++)
        capacity += (size_t)paths->items[i].count + (paths->items[i].role == PATH_LINE);
    out->elements = geometry_allocate(work, capacity, sizeof *out->elements);
    for (uint32_t i = 0; i < paths->count && geometry_step(work); i++)
        add_path(out, &paths->items[i]);
    build_tree(out);
    return work->status == STATUS_OK;
}

struct shape_search shape_search_of(const struct shape *shape, struct box box) {
    return (struct shape_search){.shape = shape, .box = box, .reach = -1, .node = 1};
}

void shape_search_reach(struct shape_search *search, double reach) {
    search->reach = reach;
    search->scale = (struct coordinate){1, 1};
    if (!srs_is_geographic(search->shape->srs)) return;
    double latitude_max = MIN(fabs(search->box.low.y) + reach / DEGREE_METRES_MIN, 90.0);
    search->scale =
        (struct coordinate){DEGREE_METRES_MIN * cos(latitude_max * M_PI / 180), DEGREE_METRES_MIN};
}

static double distance_outside(double number, double low, double high) {
    return number < low ? low - number : number > high ? number - high : 0;
}

static bool search_hits(const struct shape_search *search, const struct box *box) {
    if (search->reach < 0) return box_intersects(box, &search->box);
    if (box->low.x > box->high.x) return false; /* an unused node */
    struct box point = search->box;
    if (srs_is_geographic(search->shape->srs)) box_move_near(&point, box);
    double x = search->scale.x * distance_outside(point.low.x, box->low.x, box->high.x);
    double y = search->scale.y * distance_outside(point.low.y, box->low.y, box->high.y);
    return x * x + y * y <= search->reach * search->reach;
}

const struct element *shape_next(struct shape_search *search) {
    const struct shape *shape = search->shape;
    while (geometry_step(shape->work)) {
        if (search->at < search->end) return &shape->elements[search->at++];
        size_t node = search->node;
        if (node == 0) break;
        bool is_hit = search_hits(search, &shape->boxes[node]);
        if (is_hit && node < shape->leaf_count) {
            search->node = 2 * node;
            continue;
        }
        if (is_hit) {
            search->at = (node - shape->leaf_count) * LEAF_ELEMENTS;
            search->end = MIN(search->at + LEAF_ELEMENTS, shape->count);
        }
        while (node % 2 == 1) node /= 2; /* climb until there is a right sibling */
        search->node = node == 0 ? 0 : node + 1;
    }
    return NULL;
}
