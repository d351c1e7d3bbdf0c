/* geometry/engine.c: the conversions between geometries and the jobs of the spatial engine. */
#include "sql/expr/geometry/engine.h"

#include "base/yielding_copy.h"

struct spatial_job engine_job(const struct spatial_call *call, enum spatial_operation operation,
                              double distance) {
    const struct srs *srs = call->values[0].srs;
    return (struct spatial_job){.request = {.operation = operation,
                                            .distance = distance,
                                            .semi_major_m = srs->semi_major_m,
                                            .flattening = srs->flattening}};
}

struct slice engine_input(struct spatial_call *call, const struct geometry *geometry) {
    const struct slice bytes = geometry_encode(&call->work, geometry, 0);
    if (call->work.status != STATUS_OK) return SLICE_EMPTY;
    return slice_part(bytes, GEOMETRY_SRID_BYTES, bytes.size);
}

enum status engine_run(struct spatial_call *call, struct spatial_job *job) {
    struct eval_context *context = call->context;
    struct spatial_engine *engine = context->spatial_engine;
    if (call->work.status != STATUS_OK) return spatial_status(call);
    if (engine == NULL || context->waiter == NULL)
        return diagnostics_unsupported(context->diagnostics, spatial_name(call));
    const enum status status = engine->run_job(engine, context->waiter, context->arena, job);
    if (status == STATUS_INVALID) return spatial_invalid(call);
    if (status == STATUS_UNSUPPORTED)
        return diagnostics_error(context->diagnostics, ER_TRANSFORM_TARGET_SRS_NOT_SUPPORTED,
                                 call->values[0].srid);
    if (status == STATUS_UNAVAILABLE)
        return diagnostics_error_text(
            context->diagnostics, ER_GIS_UNKNOWN_ERROR,
            "The program tessera-spatial has died or cannot be started in function %s.",
            spatial_name(call));
    call->work.status = status;
    return spatial_status(call);
}

enum status engine_build(struct spatial_call *call, struct spatial_job *job,
                         struct spatial_value *out) {
    const enum status status = engine_run(call, job);
    if (status != STATUS_OK) return status;
    if (!geometry_read_wkb(&call->work, job->result, &out->geometry)) return spatial_invalid(call);
    return spatial_finish(call, out);
}

enum status engine_move(struct spatial_call *call, struct spatial_job *job,
                        const struct geometry_path *paths, uint32_t path_count) {
    struct buffer points = buffer_of(call->work.arena);
    for (uint32_t i = 0; i < path_count && geometry_step(&call->work); i++)
        yielding_append(call->work.waiter, &points,
                        slice_of(paths[i].points, paths[i].count * sizeof(struct coordinate)));
    job->inputs[0] = buffer_slice(&points);
    const enum status status = engine_run(call, job);
    if (status != STATUS_OK) return status;
    if (job->result.size != points.size) return spatial_invalid(call);
    const struct coordinate *moved = (const void *)job->result.data;
    for (uint32_t i = 0; i < path_count; i++)
        for (uint32_t p = 0; p < paths[i].count && geometry_step(&call->work); p++)
            paths[i].points[p] = *moved++;
    return spatial_status(call);
}
