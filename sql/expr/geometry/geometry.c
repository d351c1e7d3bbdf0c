/* geometry/geometry.c: the types of geometries, their work budget, and walks over their points. */
#include "sql/expr/geometry/geometry.h"

#include <math.h>

#include "base/grow.h"
#include "base/wait.h"
#include "base/yielding_copy.h"

/* Processing one point or edge (a step) is charged to the fiber's time slice like this many bytes
 * of string work (WAIT-7), because it may call trigonometric functions or format two numbers. */
#define STEP_BYTES 64

uint8_t geometry_type_of_parts(uint8_t type) {
    static const uint8_t parts[] = {[GEOMETRY_POLYGON] = GEOMETRY_LINESTRING,
                                    [GEOMETRY_MULTIPOINT] = GEOMETRY_POINT,
                                    [GEOMETRY_MULTILINESTRING] = GEOMETRY_LINESTRING,
                                    [GEOMETRY_MULTIPOLYGON] = GEOMETRY_POLYGON,
                                    [GEOMETRY_COLLECTION] = GEOMETRY_ANY};
    return parts[type];
}

bool geometry_type_accepts(uint8_t wanted, uint8_t given) {
    if (wanted == GEOMETRY_COLLECTION) return given >= GEOMETRY_MULTIPOINT;
    return wanted == GEOMETRY_ANY || wanted == given;
}

const char *geometry_type_name(uint8_t type) {
    static const char *const names[] = {"GEOMETRY",     "POINT",         "LINESTRING",
                                        "POLYGON",      "MULTIPOINT",    "MULTILINESTRING",
                                        "MULTIPOLYGON", "GEOMCOLLECTION"};
    return names[type];
}

/* ---- memory and time ---- */

bool geometry_step(struct geometry_work *work) {
    if (work->status != STATUS_OK) return false;
    if (arena_over_budget(work->arena)) work->status = STATUS_FULL;
    work->steps++;
    waiter_count(work->waiter, STEP_BYTES);
    if (waiter_must_stop(work->waiter)) work->status = STATUS_CANCELLED;
    return work->status == STATUS_OK;
}

void *geometry_allocate(struct geometry_work *work, size_t count, size_t item_bytes) {
    const size_t size = count * item_bytes;
    if (!arena_has_room(work->arena, size)) {
        work->status = STATUS_FULL;
        return NULL;
    }
    if (size <= YIELDING_COPY_CHUNK_BYTES) return arena_array_bytes(work->arena, count, item_bytes);
    uint8_t *bytes = arena_alloc(work->arena, size);
    for (size_t at = 0; at < size; at += YIELDING_COPY_CHUNK_BYTES) {
        memset(bytes + at, 0, MIN(size - at, YIELDING_COPY_CHUNK_BYTES));
        waiter_yield(work->waiter);
    }
    return bytes;
}

enum status geometry_work_error(const struct geometry_work *work, struct diagnostics *diagnostics) {
    if (work->status == STATUS_FULL) return diagnostics_over_budget(diagnostics);
    return diagnostics_status(diagnostics, work->status);
}

/* ---- the leaves of a tree ---- */

static void add_path(struct geometry_work *work, struct geometry_paths *paths,
                     const struct geometry *leaf, enum path_role role) {
    paths->items =
        array_grow(work->arena, paths->items, paths->count, &paths->capacity, sizeof *paths->items);
    paths->items[paths->count++] = (struct geometry_path){leaf->points, leaf->count, role};
    paths->dimension = MAX(paths->dimension, role == PATH_POINT ? 0 : role == PATH_LINE ? 1 : 2);
}

static void add_paths(struct geometry_work *work, struct geometry_paths *paths,
                      const struct geometry *geometry, uint32_t depth) {
    paths->depth = MAX(paths->depth, depth);
    if (geometry_type_has_points(geometry->type)) {
        add_path(work, paths, geometry, geometry->type == GEOMETRY_POINT ? PATH_POINT : PATH_LINE);
        return;
    }
    for (uint32_t i = 0; i < geometry->count && geometry_step(work); i++) {
        if (geometry->type == GEOMETRY_POLYGON)
            add_path(work, paths, &geometry->parts[i], i == 0 ? PATH_SHELL : PATH_HOLE);
        else
            add_paths(work, paths, &geometry->parts[i], depth + 1);
    }
}

struct geometry_paths geometry_flatten(struct geometry_work *work,
                                       const struct geometry *geometry) {
    struct geometry_paths paths = {.dimension = -1,
                                   .is_collection = geometry->type == GEOMETRY_COLLECTION};
    add_paths(work, &paths, geometry, 1);
    return paths;
}

struct coordinate *geometry_next(struct geometry_walk *walk) {
    if (walk->path == walk->paths->count || !geometry_step(walk->work)) return NULL;
    const struct geometry_path *path = &walk->paths->items[walk->path];
    struct coordinate *point = &path->points[walk->point++];
    if (walk->point == path->count) {
        walk->path++;
        walk->point = 0;
    }
    return point;
}

bool geometry_is_finite(struct geometry_work *work, const struct geometry_paths *paths) {
    struct geometry_walk walk = {.work = work, .paths = paths};
    for (struct coordinate *point; (point = geometry_next(&walk)) != NULL;)
        if (!isfinite(point->x) || !isfinite(point->y)) return false;
    return work->status == STATUS_OK;
}

static bool path_is_well_formed(const struct geometry_path *path) {
    if (path->role == PATH_POINT) return true;
    if (path->role == PATH_LINE) return path->count >= GEOMETRY_LINE_POINTS_MIN;
    return path->count >= GEOMETRY_RING_POINTS_MIN &&
           coordinate_equal(path->points[0], path->points[path->count - 1]);
}

bool geometry_is_well_formed(struct geometry_work *work, const struct geometry_paths *paths) {
    for (uint32_t i = 0; i < paths->count && geometry_step(work); i++)
        if (!path_is_well_formed(&paths->items[i])) return false;
    return paths->depth <= GEOMETRY_DEPTH_MAX && geometry_is_finite(work, paths);
}

void geometry_swap_axes(struct geometry_work *work, const struct geometry_paths *paths) {
    struct geometry_walk walk = {.work = work, .paths = paths};
    for (struct coordinate *point; (point = geometry_next(&walk)) != NULL;)
        *point = (struct coordinate){point->y, point->x};
}
