/* server/front/spatial_workers.h: the processes that run GEOS and PROJ for a SQL daemon. */
#ifndef SERVER_FRONT_SPATIAL_WORKERS_H
#define SERVER_FRONT_SPATIAL_WORKERS_H

#include "io/loop.h"
#include "sql/common/spatial_engine.h"

/* Starts no process yet. */
struct spatial_engine *spatial_workers_open(struct loop *loop);
/* Kills the workers. All fibers that use them must have ended or been abandoned. */
void spatial_workers_close(struct spatial_engine *engine);

#endif
