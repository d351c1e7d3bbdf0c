/* geodetic.c: coordinate transformations and geodesics, by PROJ. */
#include <geodesic.h>
#include <proj.h>
#include <stdlib.h>

#include "server/spatial/operations.h"

#define CACHED_MAX 8

/* PROJ needs milliseconds to prepare a transformation, and a statement repeats it for each row. */
static struct transformation {
    char *source, *target;
    PJ *steps;
} cache[CACHED_MAX];
static size_t prepared_count;

static void ignore_message(void *unused, int level, const char *message) {
    (void)unused, (void)level, (void)message;
}

/* Stored values have the longitude or the easting first, whatever their system declares. */
static PJ *prepare(const char *source, const char *target) {
    proj_context_set_enable_network(PJ_DEFAULT_CTX, 0);
    /* Without PROJ's database and grids, the definitions alone decide the result on every host. */
    proj_context_set_search_paths(PJ_DEFAULT_CTX, 1, (const char *[]){"/dev/null"});
    proj_log_func(PJ_DEFAULT_CTX, NULL, ignore_message);
    PJ *declared = proj_create_crs_to_crs(PJ_DEFAULT_CTX, source, target, NULL);
    if (declared == NULL) return NULL;
    PJ *steps = proj_normalize_for_visualization(PJ_DEFAULT_CTX, declared);
    proj_destroy(declared);
    return steps;
}

static PJ *find_transformation(const char *source, const char *target) {
    for (struct transformation *old = cache; old < cache + CACHED_MAX; old++)
        if (old->steps != NULL && strcmp(old->source, source) == 0 &&
            strcmp(old->target, target) == 0)
            return old->steps;
    struct transformation *made = &cache[prepared_count++ % CACHED_MAX];
    free(made->source);
    free(made->target);
    proj_destroy(made->steps);
    *made = (struct transformation){strdup(source), strdup(target), NULL};
    if (made->source != NULL && made->target != NULL) made->steps = prepare(source, target);
    return made->steps;
}

/* A point outside the domain of a projection becomes infinite, which the SQL layer refuses. */
static enum status transform(const struct spatial_job *job, PJ_XY *points, size_t count) {
    PJ *steps =
        find_transformation((const char *)job->inputs[1].data, (const char *)job->inputs[2].data);
    if (steps == NULL) return STATUS_UNSUPPORTED;
    for (size_t i = 0; i < count; i++)
        points[i] = proj_trans(steps, PJ_FWD, proj_coord(points[i].x, points[i].y, 0, 0)).xy;
    return STATUS_OK;
}

/* As in MySQL, the ring begins in the south and runs counterclockwise. */
static void circle(const struct geod_geodesic *earth, double radius, PJ_XY *points, size_t count) {
    const PJ_XY centre = points[0];
    for (size_t i = 0; i + 1 < count; i++)
        geod_direct(earth, centre.y, centre.x, 180 - 360 * (double)i / (double)(count - 1), radius,
                    &points[i].y, &points[i].x, NULL);
    points[count - 1] = points[0];
}

static void step(const struct geod_geodesic *earth, double fraction, PJ_XY *ends) {
    struct geod_geodesicline line;
    geod_inverseline(&line, earth, ends[0].y, ends[0].x, ends[1].y, ends[1].x, 0);
    geod_position(&line, fraction * line.s13, &ends[0].y, &ends[0].x, NULL);
}

enum status geodetic_run(struct spatial_job *job) {
    const struct spatial_request *request = &job->request;
    job->result = job->inputs[0];
    job->inputs[0] = (struct slice){0};
    PJ_XY *points = (void *)job->result.data;
    const size_t count = job->result.size / sizeof *points;
    if (request->operation == SPATIAL_TRANSFORM) return transform(job, points, count);
    struct geod_geodesic earth;
    geod_init(&earth, request->semi_major_m, request->flattening);
    if (request->operation == SPATIAL_GEODESIC_CIRCLE)
        circle(&earth, request->distance, points, count);
    else
        step(&earth, request->distance, points);
    return STATUS_OK;
}
