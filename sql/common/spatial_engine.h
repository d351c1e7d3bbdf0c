/* sql/common/spatial_engine.h: the requests that the SQL layer sends to GEOS and PROJ.
 *
 * The libraries run in worker processes (sql/expr/geometry/README.md). A request and its reply
 * never leave the host, so they travel as these structs:
 *
 *   | struct spatial_request | inputs |        | struct spatial_reply | result |
 */
#ifndef SQL_COMMON_SPATIAL_ENGINE_H
#define SQL_COMMON_SPATIAL_ENGINE_H

#include "base/arena.h"
#include "base/status.h"
#include "base/wait.h"

/* During an upgrade a daemon may start a newer worker, so any change here needs a new number. */
#define SPATIAL_PROTOCOL      "1"
#define SPATIAL_INPUTS_MAX    3
#define SPATIAL_CIRCLE_POINTS 32 /* the default for the round parts of a buffer */

enum spatial_operation {
    /* The inputs and the result of these are well-known binary. */
    SPATIAL_DIFFERENCE,
    SPATIAL_INTERSECTION,
    SPATIAL_SYMMETRIC_DIFFERENCE,
    SPATIAL_UNION,
    SPATIAL_BUFFER,
    SPATIAL_CONVEX_HULL,
    SPATIAL_SIMPLIFY,
    /* The result of these is one byte, 0 or 1. */
    SPATIAL_IS_SIMPLE,
    SPATIAL_IS_VALID,
    /* The first input of these is an array of points (x, y), and the result replaces it. */
    SPATIAL_TRANSFORM,       /* The other inputs define the source and the target system. */
    SPATIAL_GEODESIC_CIRCLE, /* It gives a ring of radius `distance` around the first point. */
    SPATIAL_GEODESIC_STEP,   /* It moves point 0 by the fraction `distance` towards point 1. */
};

struct spatial_request {
    uint32_t operation; /* enum spatial_operation */
    uint32_t input_sizes[SPATIAL_INPUTS_MAX];
    uint64_t heap_bytes; /* The worker may allocate this much beyond its own small heap. */
    double distance;
    double semi_major_m, flattening;
    /* The points in a full circle of a buffer. 0 means flat ends, mitred joins or square points. */
    double end_points, join_points, circle_points;
    double miter_limit;
};

struct spatial_reply {
    uint32_t status; /* enum status */
    uint32_t size;
};

struct spatial_job {
    struct spatial_request request; /* The engine sets input_sizes and heap_bytes. */
    struct slice inputs[SPATIAL_INPUTS_MAX];
    struct slice result;
};

struct spatial_engine {
    /* (fiber) Runs the job, and allocates its result in the arena. Returns
     *   INVALID      the library has rejected the geometries
     *   UNSUPPORTED  PROJ lacks the projection
     *   FULL         the arena has no room for the worker's heap or the result
     *   UNAVAILABLE  the worker has died or cannot start
     *   CANCELLED    the statement was killed */
    enum status (*run_job)(struct spatial_engine *engine, struct waiter *waiter,
                           struct arena *arena, struct spatial_job *job);
};

#endif
