/* sql/expr/geometry/shape.h: a geometry as a set of edges that can be searched by bounding box. */
#ifndef SQL_EXPR_GEOMETRY_SHAPE_H
#define SQL_EXPR_GEOMETRY_SHAPE_H

#include "sql/expr/geometry/edge.h"

enum element_kind {
    ELEMENT_POINT,    /* an isolated point; both ends of the edge are that point */
    ELEMENT_LINE_END, /* the first or last point of a line; both ends of the edge are that point */
    ELEMENT_LINE,     /* an edge of a line */
    ELEMENT_RING,     /* an edge of a polygon, directed so that the polygon is on its left */
};

struct element {
    struct edge edge;
    enum element_kind kind;
};

static inline bool element_is_edge(const struct element *element) {
    return element->kind >= ELEMENT_LINE;
}

struct shape {
    struct geometry_work *work;
    const struct srs *srs;
    struct element *elements; /* every vertex is the start of an element */
    size_t count;
    struct box *boxes; /* a binary tree with the root at 1 and the children of n at 2n and 2n + 1 */
    size_t leaf_count; /* a power of two */
    int dimension;
    int north_winding;  /* the number of polygons that contain the north pole */
    bool is_collection; /* Only in a collection may polygons overlap each other and lines. */
};

/* Builds the search tree of a geometry, which must not be empty. Returns false if the statement was
 * killed or memory ran out. */
MUST_USE bool shape_build(struct geometry_work *work, const struct srs *srs,
                          const struct geometry_paths *paths, struct shape *out);

struct shape_search {
    const struct shape *shape;
    struct box box;
    /* If this is not negative, `box` is a point, and the search finds the elements within this
     * distance of it. Set it with shape_search_reach. */
    double reach;
    /* A lower bound on the distance that one unit of x or y spans within the search radius. */
    struct coordinate scale;
    size_t node;    /* the next tree node to visit, or 0 at the end */
    size_t at, end; /* the remaining elements of the current leaf */
};

struct shape_search shape_search_of(const struct shape *shape, struct box box);
/* Turns a search for a point into a search within a radius. It can be called again with a smaller
 * radius. */
void shape_search_reach(struct shape_search *search, double reach);
/* Returns the next element that may intersect the search box. Some neighbours are returned too.
 * Returns NULL at the end, or if work->status is not OK. */
const struct element *shape_next(struct shape_search *search);

#endif
