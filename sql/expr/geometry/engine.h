/* sql/expr/geometry/engine.h: calls of GEOS and PROJ. They suspend the fiber, and raise errors. */
#ifndef SQL_EXPR_GEOMETRY_ENGINE_H
#define SQL_EXPR_GEOMETRY_ENGINE_H

#include "sql/common/spatial_engine.h"
#include "sql/expr/geometry/args.h"

/* Returns a job in the reference system of the call's first argument. */
struct spatial_job engine_job(const struct spatial_call *call, enum spatial_operation operation,
                              double distance);
struct slice engine_input(struct spatial_call *call, const struct geometry *geometry);
MUST_USE enum status engine_run(struct spatial_call *call, struct spatial_job *job);
/* Runs a job whose result is a geometry, and sets the geometry and the paths of *out. */
MUST_USE enum status engine_build(struct spatial_call *call, struct spatial_job *job,
                                  struct spatial_value *out);
/* Runs a job that replaces points. */
MUST_USE enum status engine_move(struct spatial_call *call, struct spatial_job *job,
                                 const struct geometry_path *paths, uint32_t path_count);

#endif
