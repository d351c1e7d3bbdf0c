/* spatial_lines.c: the discrete Frechet and Hausdorff distances, which say how alike lines are.
 *
 * GEOS has both only in a plane, and its Hausdorff distance is symmetric, whereas MySQL's is
 * directed from the first argument to the second.
 */
#include <math.h>

#include "sql/expr/geometry/args.h"
#include "sql/expr/geometry/edge.h"
#include "sql/function/private.h"

/* This is the dynamic program of Eiter and Mannila (1994), with one row of its table. */
static double frechet(struct spatial_call *call, const struct geometry *a,
                      const struct geometry *b) {
    double *row = geometry_allocate(&call->work, b->count, sizeof *row), left = 0;
    for (uint32_t i = 0; i < a->count; i++) {
        double diagonal = i == 0 ? 0 : HUGE_VAL;
        left = HUGE_VAL;
        for (uint32_t j = 0; j < b->count && geometry_step(&call->work); j++) {
            const double above = i == 0 ? HUGE_VAL : row[j];
            const struct edge leash = {a->points[i], b->points[j]};
            left =
                fmax(edge_length(call->values[0].srs, &leash), fmin(diagonal, fmin(above, left)));
            row[j] = left;
            diagonal = above;
        }
    }
    return left;
}

static enum status eval_frechet(const struct expr *expr, struct eval_context *context,
                                struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    const struct geometry *a = &call.values[0].geometry, *b = &call.values[1].geometry;
    enum status status = spatial_read_args(&call, "mmt", out);
    if (status != STATUS_OK || call.in.is_null || spatial_has_empty_arg(&call)) return status;
    if (a->type != GEOMETRY_LINESTRING || b->type != GEOMETRY_LINESTRING)
        return spatial_not_implemented(&call, 2);
    return spatial_set_length(&call, frechet(&call, a, b), 2, out);
}

static double hausdorff(struct spatial_call *call, const struct geometry_paths *a,
                        const struct geometry_paths *b) {
    double farthest = 0;
    struct geometry_walk outer = {.work = &call->work, .paths = a};
    for (const struct coordinate *from, *to; (from = geometry_next(&outer)) != NULL;) {
        double nearest = HUGE_VAL;
        struct geometry_walk inner = {.work = &call->work, .paths = b};
        while (nearest > farthest && (to = geometry_next(&inner)) != NULL)
            nearest = fmin(nearest, edge_length(call->values[0].srs, &(struct edge){*from, *to}));
        farthest = fmax(farthest, nearest);
    }
    return farthest;
}

/* As in MySQL, the lines of a MULTILINESTRING are compared one by one. */
static double hausdorff_of_lines(struct spatial_call *call, const struct geometry_paths *a,
                                 const struct geometry_paths *b) {
    double farthest = 0;
    for (uint32_t i = 0; i < a->count; i++) {
        for (uint32_t j = 0; j < b->count && geometry_step(&call->work); j++) {
            const struct geometry_paths from = {.items = &a->items[i], .count = 1};
            const struct geometry_paths to = {.items = &b->items[j], .count = 1};
            farthest = fmax(farthest, hausdorff(call, &from, &to));
        }
    }
    return farthest;
}

static enum status eval_hausdorff(const struct expr *expr, struct eval_context *context,
                                  struct value *out) {
    struct spatial_call call = spatial_call_of(expr, context);
    enum status status = spatial_read_args(&call, "mmt", out);
    if (status != STATUS_OK || call.in.is_null || spatial_has_empty_arg(&call)) return status;
    /* MySQL measures from a single geometry to a MULTI one, whichever comes first. */
    const bool swaps = call.values[0].geometry.type > call.values[1].geometry.type;
    const struct geometry_paths *a = &call.values[swaps].paths, *b = &call.values[!swaps].paths;
    if (b->is_collection || a->dimension != b->dimension || a->dimension == 2 ||
        call.values[!swaps].geometry.type == GEOMETRY_POINT)
        return spatial_not_implemented(&call, 2);
    const double distance =
        a->dimension == 0 ? hausdorff(&call, a, b) : hausdorff_of_lines(&call, a, b);
    return spatial_set_length(&call, distance, 2, out);
}

static const struct function functions[] = {
    SPATIAL_FUNCTION("ST_FRECHETDISTANCE", 2, 3, "ggg", function_resolve_double, eval_frechet),
    SPATIAL_FUNCTION("ST_HAUSDORFFDISTANCE", 2, 3, "ggg", function_resolve_double, eval_hausdorff),
};
const struct function_list function_spatial_lines = {functions, ARRAY_COUNT(functions)};
