/* server/spatial/operations.h: the jobs of tessera-spatial. The caller frees each job's result. */
#ifndef SERVER_SPATIAL_OPERATIONS_H
#define SERVER_SPATIAL_OPERATIONS_H

#include "sql/common/spatial_engine.h"

/* Runs an operation before SPATIAL_TRANSFORM with GEOS. */
MUST_USE enum status planar_run(struct spatial_job *job);
/* Runs any other operation with PROJ. A zero byte must follow each input. */
MUST_USE enum status geodetic_run(struct spatial_job *job);

#endif
