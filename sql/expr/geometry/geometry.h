/* sql/expr/geometry/geometry.h: geometries as trees, and their binary and text formats.
 *
 * A spatial value is a binary string in MySQL's internal format:
 *
 *   | SRID, 4 bytes, little endian | well-known binary (WKB), little endian |
 *
 * WKB and well-known text (WKT) are defined by OGC Simple Feature Access, part 1. In a geographic
 * system the stored x is always the longitude, whatever axis order the system declares.
 *
 * The readers take bytes from clients. They accept at most GEOMETRY_DEPTH_MAX levels of nesting,
 * take time and memory in proportion to the input, and yield to other statements as they go.
 */
#ifndef SQL_EXPR_GEOMETRY_GEOMETRY_H
#define SQL_EXPR_GEOMETRY_GEOMETRY_H

#include "row/type/type.h"
#include "sql/common/error.h"

#define GEOMETRY_DEPTH_MAX       64
#define GEOMETRY_SRID_BYTES      4
#define GEOMETRY_LINE_POINTS_MIN 2
#define GEOMETRY_RING_POINTS_MIN 4 /* a triangle, whose last point repeats the first */

struct coordinate {
    double x, y;
};

struct geometry {
    uint8_t type;   /* enum geometry_type */
    uint32_t count; /* number of points or parts; 0 only in a GEOMETRY_COLLECTION */
    union {
        struct coordinate *points; /* POINT and LINESTRING */
        struct geometry *parts;    /* other types; the rings of a POLYGON are LINESTRINGs */
    };
};

static inline bool coordinate_equal(struct coordinate a, struct coordinate b) {
    return a.x == b.x && a.y == b.y;
}
static inline bool geometry_type_has_points(uint8_t type) { return type <= GEOMETRY_LINESTRING; }
/* Returns the type of the parts of a POLYGON or a MULTI type, and GEOMETRY_ANY for a collection. */
uint8_t geometry_type_of_parts(uint8_t type);
/* Returns whether a value of type `given` may stand where `wanted` is declared. */
bool geometry_type_accepts(uint8_t wanted, uint8_t given);
/* Returns the name that ST_GeometryType gives. */
const char *geometry_type_name(uint8_t type);

/* ---- memory and time ---- */

/* The resources of one operation. After `status` has left OK, every loop in this folder ends early
 * and its result is meaningless, so the caller checks `status` before it uses a result. */
struct geometry_work {
    struct arena *arena;
    struct waiter *waiter; /* the fiber, or NULL if the operation must not yield */
    enum status
        status;     /* CANCELLED: the statement was killed. FULL: the arena's budget is spent. */
    uint64_t steps; /* about one for each point or edge processed */
};

/* Counts one step of work, about one point or edge, and yields the fiber now and then. Returns
 * false if the operation must end, because it was killed or ran out of memory. */
bool geometry_step(struct geometry_work *work);
/* Returns a zeroed array, or NULL when the budget has no room for it. */
void *geometry_allocate(struct geometry_work *work, size_t count, size_t item_bytes);
/* Raises the MySQL error for an operation that was killed or ran out of memory, as work->status
 * says. */
MUST_USE enum status geometry_work_error(const struct geometry_work *work,
                                         struct diagnostics *diagnostics);

/* ---- the leaves of a tree ---- */

enum path_role { PATH_POINT, PATH_LINE, PATH_SHELL, PATH_HOLE };

struct geometry_path {
    struct coordinate *points; /* shared with the tree */
    uint32_t count;
    enum path_role role;
};

/* The points, lines and rings of a geometry in their order, for code that ignores the nesting. */
struct geometry_paths {
    struct geometry_path *items;
    uint32_t count, capacity;
    uint32_t depth; /* nesting depth of the tree, not counting rings */
    int dimension;  /* the highest dimension of any path (0, 1 or 2), or -1 if there is no path */
    bool is_collection;
};

struct geometry_paths geometry_flatten(struct geometry_work *work, const struct geometry *geometry);

struct geometry_walk {
    struct geometry_work *work;
    const struct geometry_paths *paths;
    uint32_t path, point;
};
/* Returns the next vertex, or NULL at the end or if work->status is not OK. */
struct coordinate *geometry_next(struct geometry_walk *walk);

bool geometry_is_finite(struct geometry_work *work, const struct geometry_paths *paths);
/* Returns whether lines and rings have enough points, rings are closed, coordinates are finite and
 * the nesting is within its limit. It does not look for self-intersections. */
bool geometry_is_well_formed(struct geometry_work *work, const struct geometry_paths *paths);
void geometry_swap_axes(struct geometry_work *work, const struct geometry_paths *paths);

/* ---- formats; a reader returns false for malformed input, or if work->status is not OK ---- */

/* Reads MySQL's internal geometry format: an SRID and then well-known binary. As in MySQL, only its
 * structure is checked: rings may be open and coordinates need not be finite. */
MUST_USE bool geometry_decode(struct geometry_work *work, struct slice bytes, struct geometry *out,
                              uint32_t *srid_out);
struct slice geometry_encode(struct geometry_work *work, const struct geometry *geometry,
                             uint32_t srid);
/* These two parse well-known binary (WKB) and well-known text (WKT), and check only the syntax.
 * geometry_is_well_formed checks the rest. WKB may be big endian. */
MUST_USE bool geometry_read_wkb(struct geometry_work *work, struct slice bytes,
                                struct geometry *out);
MUST_USE bool geometry_read_wkt(struct geometry_work *work, struct slice text,
                                struct geometry *out);
/* Formats a geometry as well-known text. Its coordinates must be finite. */
struct slice geometry_write_wkt(struct geometry_work *work, const struct geometry *geometry);

#endif
