/* sql/expr/geometry/shape.h: a geometry as a set of edges that can be searched by bounding box. */
#ifndef SQL_EXPR_GEOMETRY_SHAPE_H
#define SQL_EXPR_GEOMETRY_SHAPE_H

#include "sql/expr/geometry/edge.h"

enum element_kind {
    ELEMENT_POINT,    /* an isolated point; both ends of the edge are that point */
    ELEMENT_LINE_END, /* the first or last point of a line, in the same form */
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
    bool is_collection; /* so its polygons may overlap each other and its lines */
};

/* The paths must not be empty. Returns false when the work has ended. */
MUST_USE bool shape_build(struct geometry_work *work, const struct srs *srs,
                          const struct geometry_paths *paths, struct shape *out);

struct shape_search {
    const struct shape *shape;
    struct box box;
    /* If it is not negative, the search finds what lies within this distance of the box, which is a
     * point. Set it with shape_search_reach. */
    double reach;
    struct coordinate scale; /* the least distance that one unit of x or y has within the reach */
    size_t node;             /* the next one to look at; 0 at the end */
    size_t at, end;          /* the remaining elements of the current leaf */
};

struct shape_search shape_search_of(const struct shape *shape, struct box box);
/* Turns a search for a point into a search around it. It can be called again with less reach. */
void shape_search_reach(struct shape_search *search, double reach);
/* Returns each element that intersects the box, and some of their neighbours. Returns NULL at the
 * end and when the work has ended. */
const struct element *shape_next(struct shape_search *search);

#endif
