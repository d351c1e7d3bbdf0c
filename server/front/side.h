/* server/front/side.h: a background thread for long computations of statements that cannot yield
 * (base/wait.h). */
#ifndef SERVER_FRONT_SIDE_H
#define SERVER_FRONT_SIDE_H

#include "base/wait.h"

struct loop;

struct side_thread *side_open(struct loop *loop);
/* Stops the thread, after all fibers have ended. It waits for a computation that has started, and
 * drops the queued ones. */
void side_close(struct side_thread *thread);

#endif
